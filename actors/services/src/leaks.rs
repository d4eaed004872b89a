//! Leaks in a water network: finds them, says where they are, and proposes the valves to close. It closes none.
//!
//! Each hour, `comparison` compares the last day of each gauge with its usual week (`series`). A large or lasting rise
//! of a zone's night flow (`alarm`, `night`, `steady`) is a leak. With a map of the pipes (`survey`, `network`), the pattern
//! of all gauges finds it sooner, and places it (`fit`). `drift` keeps drifting gauges from looking like a leak.

mod alarm;
mod cholesky;
mod comparison;
mod drift;
mod elimination;
mod fit;
mod imported;
mod network;
mod night;
mod noise;
mod series;
mod steady;
mod survey;

use std::time::Duration;

use kvarter_control::kinds::leaks::text;
use kvarter_control::kinds::{self, WaterGauge, WaterPipe, leaks, water_gauge, water_pump, water_tank};
use kvarter_control::{AttributeKey, Kind as _, Reading, Scope, Service, Time, Twin, Unstored, first_of};
use prost::Message;

use crate::names::first_few;
use crate::work_orders::{order_work, withdraw_work};
use comparison::Record;
use fit::Leak;
use imported::Imported;
use network::Network;
use series::{DAY_H, Hour, Series};
use survey::Survey;

const HOUR_US: i64 = 3_600_000_000;

/// Further gauges are not used, nor further pumps and tanks: the effort grows with their square.
const GAUGES_MAX: usize = 100;
const INFLUENCES_MAX: usize = 12;

/// Names that fit into the text of a work order, and into the attribute `leftOut`.
const NAMES_MAX: usize = 25;

/// Standard deviations at which a leak is found, and below which it is over.
const FOUND_SCORE: f64 = 5.5;
const OVER_SCORE: f64 = 3.0;

/// The place of a leak is corrected for this long, hours.
const PLACED_H: i64 = DAY_H;

/// The flow of a leak that lasts this long is learnt as a new use, hours.
const ACCEPTED_H: i64 = 14 * DAY_H;

#[derive(Message)]
pub(crate) struct Leaks {
    /// Local hours since 1970, as are the next two: the last one that was evaluated.
    #[prost(int64, tag = "1")]
    hour: i64,
    /// The first and the last one with the latest leak.
    #[prost(int64, tag = "2")]
    first_hour: i64,
    #[prost(int64, tag = "3")]
    last_hour: i64,
    /// The pipe or gauge of its work order, and the text.
    #[prost(string, tag = "4")]
    device: String,
    #[prost(string, tag = "5")]
    task: String,
    #[prost(message, required, tag = "6")]
    network: Unstored<Network>,
}

impl Service for Leaks {
    type Kind = kinds::Leaks;
    type Item = Record;
    const PERIOD: Duration = Duration::from_hours(1);
    const RUNS_WITH: &[&str] = &[WaterGauge::NAME, WaterPipe::NAME];
    const SENSORS: &[AttributeKey] = &[water_gauge::PRESSURE.key, water_gauge::INFLOW.key];
    const READS: &[AttributeKey] =
        &[water_gauge::PRESSURE.key, water_gauge::INFLOW.key, water_pump::FLOW.key, water_tank::LEVEL.key];
    const LEARNS_FROM_IMPORTS: bool = true;

    fn on_reading(&mut self, reading: &Reading<'_>, record: &mut Record) {
        if let Some(value) = reading.value().number() {
            record.hours.add(hour_of(reading.observed), value);
        }
    }

    fn on_import(&mut self, reading: &Reading<'_>, record: &mut Record) {
        record.imported.get_or_insert_with(Imported::default).add(reading);
    }

    fn finish_import(&mut self, scope: &mut Scope<'_, Self>) {
        imported::learn(scope);
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        // After such a gap it would forget its nights, and withdraw its work order for lack of readings.
        if self.hour > 0 && scope.local_hour(scope.now) > self.hour + DAY_H && !scope.is_time_confirmed() {
            return;
        }
        let was_leaking = self.is_leaking();
        let gauges = used_gauges(scope);
        if let Some(limit) = gauge_limit(scope) {
            scope.report_problem(text::at_limit(limit));
        }
        let hour = self.begin_hour(scope.local_hour(scope.now) - 1);
        let survey = Survey::new(&scope.twins(), &gauges);
        if !survey.left_out.is_empty() {
            scope.report_problem(text::incomplete_map(first_few(&survey.left_out)));
        }
        self.network.0.update(&survey.pipes, &survey.gauges, survey.nodes.len());
        let comparison = comparison::compare(scope, &gauges, &self.network.0, hour);
        let score_min = if was_leaking { OVER_SCORE } else { FOUND_SCORE };
        let fit = fit::fit(&self.network.0, comparison.deviations, score_min);
        for gauge in fit.faulty_gauges {
            scope.fall_back(gauges[gauge], text::DISAGREES);
        }

        if fit.leak.is_some() || comparison.rising_zone.is_some() {
            self.last_hour = self.hour;
            if !was_leaking {
                self.first_hour = self.hour;
            }
        }
        if let Some(leak) = fit.leak
            && self.hour <= self.first_hour + PLACED_H
        {
            self.place(leak, &survey);
        } else if let Some((zone, excess_m3_h)) = comparison.rising_zone
            && !was_leaking
        {
            zone.name().clone_into(&mut self.device);
            self.task = text::night_flow(excess_m3_h);
        }
        self.keep_work_order(scope);
    }

    fn report_status(&self, scope: &mut Scope<'_, Self>) {
        let gauges = used_gauges(scope);
        let mut survey = Survey::new(&scope.twins(), &gauges);
        let pipes = survey.pipes.len() + survey.closed_pipes;
        let nodes = survey.nodes.len();
        let placed = survey.gauges.iter().filter(|gauge| gauge.node.is_some()).count();
        let days = days_to_learn(scope, &gauges);
        let accepted = match pipes {
            0 => text::NO_PIPES.to_owned(),
            _ => text::accepted(pipes, nodes, placed),
        };
        let progress = match days {
            _ if gauges.is_empty() => text::NEEDS_GAUGES.to_owned(),
            0 => text::SEARCHING.to_owned(),
            1 => text::NEEDS_A_DAY.to_owned(),
            _ => text::needs_days(days),
        };
        scope.report_learning(if days > 0 { &progress } else { "" });
        let summary: Vec<String> = [accepted, progress].into_iter().chain(gauge_limit(scope)).collect();
        for gauge in scope.twins::<WaterGauge>().iter().skip(GAUGES_MAX) {
            survey.left_out.push(text::beyond_limit(gauge.name(), GAUGES_MAX));
        }
        scope.report(leaks::NETWORK, &summary.join("; "));
        scope.report(leaks::LEFT_OUT, &first_of(&survey.left_out, NAMES_MAX));
        scope.report_count(leaks::PIPES, pipes);
        scope.report_count(leaks::NODES, nodes);
        scope.report_count(leaks::GAUGES, placed);
        scope.report_count(leaks::DAYS_TO_LEARN, days);
    }
}

impl Leaks {
    fn is_leaking(&self) -> bool {
        self.last_hour == self.hour && self.hour > 0
    }

    /// Moves on to the local hour that has just ended.
    fn begin_hour(&mut self, number: i64) -> Hour {
        if self.last_hour > number {
            self.last_hour = number - 1;
        }
        let had_no_leak = number - DAY_H > self.last_hour;
        let is_new_use = self.last_hour > self.first_hour + ACCEPTED_H;
        let hour = Hour { number, previous: self.hour, learns: had_no_leak || is_new_use };
        self.hour = number;
        hour
    }

    fn place(&mut self, leak: Leak, survey: &Survey<'_>) {
        let network = &self.network.0;
        survey.twins[network.pipe_at(leak.node)].name().clone_into(&mut self.device);
        self.task = text::leak(leak.flow_m3_h, &survey.nodes[leak.node], leak.score, FOUND_SCORE);
        let valves: Vec<&str> =
            network.valves_around(leak.node).iter().map(|pipe| survey.twins[*pipe].name()).collect();
        if !valves.is_empty() {
            self.task = text::with_valves(&self.task, first_of(&valves, NAMES_MAX));
        }
    }

    fn keep_work_order(&self, scope: &mut Scope<'_, Self>) {
        let order = format!("leak-{}", self.first_hour);
        let is_leaking = self.is_leaking();
        match (scope.find::<WaterPipe>(&self.device), scope.find::<WaterGauge>(&self.device)) {
            (Some(pipe), _) if is_leaking => order_work(scope, &order, pipe, &self.task),
            (_, Some(gauge)) if is_leaking => order_work(scope, &order, gauge, &self.task),
            _ => withdraw_work(scope, &order),
        }
        scope.report(leaks::LEAKS, is_leaking.into());
        scope.report(leaks::WORK_ORDER, if is_leaking { &order } else { "" });
        scope.report(leaks::HOURS_KNOWN, if is_leaking { (self.hour - self.first_hour).max(0) } else { 0 });
    }
}

/// Whole hours since 1970.
fn hour_of(time: Time) -> i64 {
    time.0 / HOUR_US
}

fn used_gauges<'a>(scope: &Scope<'a, Leaks>) -> Vec<Twin<'a, WaterGauge>> {
    scope.twins().into_iter().take(GAUGES_MAX).collect()
}

/// What to say if there are more gauges than it uses.
fn gauge_limit(scope: &Scope<'_, Leaks>) -> Option<String> {
    let gauges = scope.twins::<WaterGauge>().len();
    (gauges > GAUGES_MAX).then(|| text::too_many_gauges(GAUGES_MAX, gauges))
}

/// Until the first gauge is evaluated.
fn days_to_learn(scope: &Scope<'_, Leaks>, gauges: &[Twin<'_, WaterGauge>]) -> usize {
    let series = gauges.iter().filter_map(|gauge| scope.item(*gauge)?.series.first());
    series.map(Series::days_to_learn).min().unwrap_or_else(|| Series::default().days_to_learn())
}

/// The other gauges measure pressure.
fn is_inflow(gauge: Twin<'_, WaterGauge>) -> bool {
    gauge.observed(water_gauge::INFLOW).is_some()
}

#[cfg(test)]
pub(crate) mod tests;
