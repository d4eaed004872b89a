//! Adds an hour to the records of gauges, pumps and tanks, and compares each gauge's last day with its baseline.

mod late;

use std::collections::BTreeMap;

use kvarter_control::kinds::leaks::text;
use kvarter_control::kinds::{WaterGauge, WaterPump, WaterTank, water_gauge};
use kvarter_control::{LocalDays, Scope, Twin, mean, median};
use kvarter_conventions::time::DAY_H;
use prost::Message;

use super::alarm::LEAK_SCORE;
use super::burst::{Burst, RecentFlows};
use super::drift::{self, Drift};
use super::fit::Deviation;
use super::imported::Imported;
use super::network::Network;
use super::night::{self, Nights};
use super::noise::{self, Noise};
use super::regularity::Regularity;
use super::series::{self, Day, Hour, Series};
use super::steady::{self, SteadyFlow};
use super::suspicion::{self, REPAIRED_SHARE, Suspicion};
use super::{INFLUENCES_MAX, Leaks, days_to_learn, hour_of, is_inflow};
use crate::change::{Means, Rise};
use crate::rate::Rate;
use late::Late;

/// A gauge is evaluated if so many hours of its last day are known.
const KNOWN_HOURS_MIN: usize = 18;

/// The standard deviation of an irregular zone's use, in mean deviations. It is 1.25 for normal noise, but seasons begin
/// suddenly.
const IRREGULAR_FACTOR: f64 = 2.0;

/// What is stored for a gauge, or for a pump or tank, whose influence on the gauges is taken out.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Record {
    #[prost(message, required, tag = "1")]
    pub(super) hours: Means,
    /// A pump has a second one, its flow times the inflow: it lowers pressures more while much is used.
    #[prost(message, repeated, tag = "2")]
    pub(super) series: Vec<Series>,
    /// Variance of an hour.
    #[prost(message, required, tag = "3")]
    noise: Rate,
    #[prost(message, required, tag = "4")]
    legacy_night_residuals: Rate,
    #[prost(message, required, tag = "5")]
    night_flow: Rise,
    #[prost(message, optional, tag = "6")]
    pub(super) imported: Option<Imported>,
    /// A gauge has it once it is evaluated.
    #[prost(message, optional, tag = "7")]
    drift: Option<Drift>,
    /// By how much the last night's flow was above the baseline, before any repair.
    #[prost(double, tag = "8")]
    night_excess_m3_h: f64,
    /// The part of `noise` that it does not share with other gauges.
    #[prost(message, optional, tag = "9")]
    own_noise: Option<Rate>,
    #[prost(message, optional, tag = "10")]
    nights: Option<Nights>,
    #[prost(message, optional, tag = "11")]
    steady_flow: Option<SteadyFlow>,
    #[prost(message, optional, tag = "12")]
    recent_flows: Option<RecentFlows>,
    #[prost(message, optional, tag = "13")]
    regularity: Option<Regularity>,
    /// Hours until the last day of a meter has no suspected leak.
    #[prost(int64, tag = "14")]
    suspected_h: i64,
    #[prost(message, optional, boxed, tag = "15")]
    late: Option<Box<Late>>,
    /// What is left of `night_excess_m3_h`, if the last night looked like a repair.
    #[prost(double, optional, tag = "16")]
    remaining_excess_m3_h: Option<f64>,
}

/// The device of a [`Record`].
#[derive(Clone, Copy)]
pub(super) enum Sensor<'a> {
    Gauge(Twin<'a, WaterGauge>),
    Pump(Twin<'a, WaterPump>),
    Tank(Twin<'a, WaterTank>),
}

impl<'a> Sensor<'a> {
    /// The pumps and tanks that have ever had a reading.
    pub(super) fn influences(scope: &Scope<'a, Leaks>) -> Vec<Self> {
        let pumps = scope.all().into_iter().map(Self::Pump);
        let tanks = scope.all().into_iter().map(Self::Tank);
        pumps.chain(tanks).filter(|sensor| sensor.record(scope).is_some()).collect()
    }

    pub(super) fn record(self, scope: &Scope<'a, Leaks>) -> Option<&'a Record> {
        match self {
            Self::Gauge(twin) => scope.item(twin),
            Self::Pump(twin) => scope.item(twin),
            Self::Tank(twin) => scope.item(twin),
        }
    }

    pub(super) fn store(self, scope: &mut Scope<'_, Leaks>, record: Record) {
        match self {
            Self::Gauge(twin) => scope.store(twin, record),
            Self::Pump(twin) => scope.store(twin, record),
            Self::Tank(twin) => scope.store(twin, record),
        }
    }

    fn is_out_of_service(self) -> bool {
        match self {
            Self::Gauge(twin) => twin.is_out_of_service(),
            Self::Pump(twin) => twin.is_out_of_service(),
            Self::Tank(twin) => twin.is_out_of_service(),
        }
    }

    /// An hour's value for each of [`Record::series`], from its own mean and the inflow of all zones.
    pub(super) fn values(self, own: Option<f64>, inflow_m3_h: Option<f64>) -> Vec<Option<f64>> {
        match self {
            Self::Pump(_) => vec![own, own.zip(inflow_m3_h).map(|(own, inflow)| own * inflow)],
            Self::Gauge(_) | Self::Tank(_) => vec![own],
        }
    }
}

#[derive(Default)]
pub(super) struct Comparison<'a> {
    /// For the gauges on the map that have enough readings.
    pub(super) deviations: Vec<Deviation>,
    /// For each irregular zone on the map: the standard deviation that its use adds, by gauge.
    pub(super) irregular_uses: Vec<Vec<f64>>,
    pub(super) zones: Vec<Zone<'a>>,
    /// A pump or a tank is out of service, or a gauge on the map that has measured within the last day.
    pub(super) has_repair: bool,
    /// The gauges on the map that have too few readings to be evaluated.
    pub(super) missing_gauges: u32,
    /// The last evaluated local hour of each meter whose readings arrive late. Its entry in `zones` does not count.
    pub(super) late_hours: BTreeMap<&'a str, i64>,
}

/// What the inflow of a zone shows in an hour.
pub(super) struct Zone<'a> {
    pub(super) meter: Twin<'a, WaterGauge>,
    pub(super) is_on_map: bool,
    /// One that is not known yet.
    pub(super) burst: Option<Burst>,
    pub(super) recent: RecentFlows,
    /// See [`RecentFlows::median_excess_m3_h`].
    pub(super) excess_m3_h: Option<f64>,
    /// For as long as the night flow of a regular zone is too high.
    pub(super) night_excess_m3_h: Option<f64>,
}

/// Only the meters whose readings arrive late change the `suspicions`, since they have many hours to follow at once.
pub(super) fn compare<'a>(
    scope: &mut Scope<'a, Leaks>,
    gauges: &[Twin<'a, WaterGauge>],
    network: &Network,
    suspicions: &mut Vec<Suspicion>,
    hour: Hour,
) -> Comparison<'a> {
    let mut sensors: Vec<_> = gauges.iter().copied().map(Sensor::Gauge).collect();
    sensors.extend(used_influences(scope));
    let mut records = add_hour(scope, &sensors, gauges, network, hour);
    let all_series: Vec<&Series> = records.iter().flat_map(|record| &record.series).collect();
    let days = series::unexplained(&all_series, gauges.len(), hour.number, scope.days());

    let has_learnt = days_to_learn(scope, gauges) == 0;
    let has_repair = sensors[gauges.len()..].iter().any(|influence| influence.is_out_of_service());
    let mut comparison = Comparison { has_repair, ..Comparison::default() };
    for (index, (gauge, day)) in gauges.iter().copied().zip(&days).enumerate() {
        let record = &mut records[index];
        let is_on_map = network.is_on_map(index);
        if is_inflow(gauge) {
            let own_hour = Hour { learns: record.learns(is_on_map, hour), ..hour };
            comparison.zones.push(record.evaluate_zone(gauge, is_on_map, day, suspicions, own_hour, scope.days()));
        }
        if is_on_map && let Some(share) = record.irregular_share() {
            comparison.irregular_uses.push(network.effects_of_use(index, IRREGULAR_FACTOR * share));
        }
        let deviation = noise::of(index, &days, network).and_then(|noise| record.deviation(index, day, &noise));
        if is_on_map {
            comparison.has_repair |= gauge.is_out_of_service() && day.hours.iter().any(Option::is_some);
            comparison.missing_gauges += u32::from(deviation.is_none());
        }
        match deviation {
            Some(deviation) if is_on_map => comparison.deviations.push(deviation),
            None if has_learnt => name_unused(scope, gauge),
            _ => {}
        }
    }
    let known = |record: &Record| record.drift.unwrap_or_else(Drift::unknown);
    let mut drifts: Vec<Drift> = records[..gauges.len()].iter().map(known).collect();
    let needs_pressures = suspicions.iter().any(Suspicion::rests_on_pressures);
    for drift in &mut drifts {
        drift.hold_allowance(needs_pressures);
    }
    drift::correct(network, &mut drifts, &mut comparison.deviations, hour);
    for deviation in &comparison.deviations {
        records[deviation.gauge].drift.get_or_insert_default();
    }
    for (record, drift) in records.iter_mut().zip(drifts) {
        record.drift = record.drift.and(Some(drift));
    }
    for (gauge, record) in gauges.iter().zip(&mut records) {
        if let Some(late_hour) = record.late.as_mut().and_then(|late| late.catch_up(*gauge, suspicions, scope)) {
            comparison.late_hours.insert(gauge.name(), late_hour);
        }
    }
    for (sensor, record) in sensors.into_iter().zip(records) {
        sensor.store(scope, record);
    }
    comparison
}

fn used_influences<'a>(scope: &mut Scope<'a, Leaks>) -> Vec<Sensor<'a>> {
    let mut influences = Sensor::influences(scope);
    if influences.len() > INFLUENCES_MAX {
        scope.report_problem_in_any_mode(text::too_many_influences(INFLUENCES_MAX, influences.len()));
        influences.truncate(INFLUENCES_MAX);
    }
    influences
}

/// Returns the records of the `sensors` with the hour that has ended.
fn add_hour<'a>(
    scope: &mut Scope<'a, Leaks>,
    sensors: &[Sensor<'a>],
    gauges: &[Twin<'a, WaterGauge>],
    network: &Network,
    hour: Hour,
) -> Vec<Record> {
    let ended = hour_of(scope.now) - 1;
    let meters = gauges.iter().copied().filter(|gauge| is_inflow(*gauge));
    let inflow_m3_h: Option<f64> = meters.map(|meter| scope.item(meter)?.mean(ended)).sum();
    let mut records = Vec::new();
    let mut values = Vec::new();
    for sensor in sensors {
        let mut record = sensor.record(scope).cloned().unwrap_or_default();
        let own = sensor.values(record.mean(ended), inflow_m3_h);
        record.imported = record.imported.and_then(Imported::aged);
        record.series.resize(own.len(), Series::default());
        if matches!(sensor, Sensor::Gauge(_)) {
            record.add_late_hours(ended, hour);
            record.series[0].discard_zeros();
        }
        record.hours.retain(&(ended..=ended + DAY_H));
        records.push(record);
        values.extend(own);
    }
    let learns: Vec<bool> =
        (0..gauges.len()).map(|gauge| records[gauge].learns(network.is_on_map(gauge), hour)).collect();
    let mut all_series: Vec<&mut Series> = records.iter_mut().flat_map(|record| &mut record.series).collect();
    if all_series.iter().any(|series| series.has_learnt_other_than(values.len() - gauges.len())) {
        scope.report_loss(text::LEARNS_ANEW);
    }
    series::add_hour(&mut all_series, gauges.len(), &values, hour, scope.days(), |index| {
        learns.get(index).copied().unwrap_or(hour.learns)
    });
    records
}

/// A gauge whose readings have failed is named by the guard of inputs.
fn name_unused(scope: &mut Scope<'_, Leaks>, gauge: Twin<'_, WaterGauge>) {
    if gauge.pressure().or(gauge.inflow()).is_some() {
        scope.fall_back(gauge, text::LACKS_READINGS);
    } else if !is_inflow(gauge) && gauge.observed(water_gauge::PRESSURE).is_none() {
        scope.fall_back(gauge, text::NEVER_REPORTED);
    }
}

/// The highest and the lowest value count as the next ones, so that one wrong reading is no leak.
fn winsorised_mean(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    let [_, low, .., high, _] = values[..] else { return None };
    mean(values.into_iter().map(|value| value.max(low).min(high)))
}

impl Record {
    /// The mean of an hour since 1970.
    fn mean(&self, hour: i64) -> Option<f64> {
        self.hours.of(hour).map(|(mean, _)| mean)
    }

    /// Adds the hours whose readings came after they were evaluated. `hour` is `ended` in local time.
    fn add_late_hours(&mut self, ended: i64, hour: Hour) {
        for ago in 1..DAY_H {
            if let Some(mean) = self.mean(ended - ago) {
                self.series[0].fill(hour.number - ago, mean);
            }
        }
    }

    /// Also learns the gauge's noise.
    fn deviation(&mut self, gauge: usize, day: &Day, noise: &Noise) -> Option<Deviation> {
        let known: Vec<f64> = day.hours.iter().flatten().copied().collect();
        if known.len() < KNOWN_HOURS_MIN {
            return None;
        }
        self.noise.observe(noise.total / DAY_H as f64, 1.0 / DAY_H as f64);
        let own_noise = self.own_noise.get_or_insert_default();
        own_noise.observe(noise.own / DAY_H as f64, 1.0 / DAY_H as f64);
        let hours = known.len() as f64;
        let own = own_noise.mean.min(self.noise.mean);
        let shared = ((self.noise.mean - own) / hours).sqrt();
        Some(Deviation {
            gauge,
            mean: winsorised_mean(known)?,
            variance: own / hours + day.unobserved_variance,
            shared,
        })
    }

    /// A leak keeps the meter of its zone from learning, and on the map all gauges, since it moves their pressures.
    fn learns(&self, is_on_map: bool, hour: Hour) -> bool {
        if is_on_map { hour.learns } else { self.suspected_h == 0 }
    }

    fn irregular_share(&self) -> Option<f64> {
        self.regularity?.irregular_share()
    }

    fn evaluate_zone<'a>(
        &mut self,
        meter: Twin<'a, WaterGauge>,
        is_on_map: bool,
        day: &Day,
        suspicions: &[Suspicion],
        hour: Hour,
        days: LocalDays<'_>,
    ) -> Zone<'a> {
        let is_followed_in = |hour| suspicions.iter().any(|one| meter.is(&one.meter) && !one.is_accepted(hour));
        let has_leak = is_followed_in(hour.number);
        self.suspected_h = if has_leak { DAY_H } else { (self.suspected_h - 1).max(0) };
        if self.night_flow.is_found() && !has_leak && is_followed_in(hour.previous) {
            self.accept_flow(day);
        } else if hour.number > hour.previous {
            self.evaluate_inflow(day, hour, has_leak, days);
        }
        // A leak in another zone moves pumps and tanks beyond what was learnt, so their correction alone proves nothing.
        let has_leak_elsewhere = !has_leak && !suspicions.is_empty();
        let is_within_correction = day.explained.iter().any(|explained| -explained > self.night_excess_m3_h);
        // In the first days after an upgrade, only the night flow can show a leak.
        let finds_bursts = self.recent_flows.as_ref().is_some_and(RecentFlows::has_learnt);
        if (finds_bursts && self.irregular_share().is_some())
            || (has_leak_elsewhere && self.night_flow.is_found() && is_within_correction)
        {
            self.night_flow = Rise::default();
        }
        if hour.learns && !has_leak && !self.night_flow.is_found() && hour.number % DAY_H == steady::LAST_HOUR {
            self.regularity.get_or_insert_default().learn(day);
        }
        let recent = self.recent_flows.get_or_insert_default();
        recent.add(day, hour.number);
        let known_since = suspicion::known_since(suspicions, meter, hour.number);
        let latest_excess_m3_h = self.remaining_excess_m3_h.unwrap_or(self.night_excess_m3_h).max(0.0);
        Zone {
            meter,
            is_on_map,
            burst: recent.until_newest().burst(known_since, day.unobserved_variance, days),
            recent: recent.clone(),
            excess_m3_h: if has_leak { recent.median_excess_m3_h(days) } else { None },
            night_excess_m3_h: self.night_flow.is_found().then_some(latest_excess_m3_h),
        }
    }

    /// Adds the extra flow of the last day to the baseline, so that it is not found again.
    fn accept_flow(&mut self, day: &Day) {
        self.series[0].shift(median(day.hours.iter().flatten().copied()).unwrap_or_default());
        self.nights = None;
        self.night_flow = Rise::default();
    }

    fn evaluate_inflow(&mut self, day: &Day, hour: Hour, has_leak: bool, days: LocalDays<'_>) {
        if hour.number % DAY_H == night::END_HOUR {
            self.evaluate_night(day, Hour { learns: !has_leak, ..hour }, days);
        }
        if let Some(excess) = self.steady_flow.get_or_insert_default().evaluate(day, hour) {
            self.night_excess_m3_h = excess.flow_m3_h;
            self.remaining_excess_m3_h = None;
            self.night_flow.observe(excess.score);
            self.night_flow.confirm();
        }
    }

    fn evaluate_night(&mut self, day: &Day, hour: Hour, days: LocalDays<'_>) {
        let learnt = self.nights.get_or_insert_default();
        // The night of a holiday is evaluated as that of a Sunday. A copy does that, so that nothing is learnt from it.
        let mut copy = (!days.is_regular_hour(hour.number)).then(|| learnt.clone());
        let nights = copy.as_mut().unwrap_or(learnt);
        let today = days.pattern_day(hour.number.div_euclid(DAY_H));
        let alarm = nights.alarm(day, today, hour.learns);
        let Some(excess) = nights.evaluate(day, today, hour.learns).or(alarm) else { return };
        let has_fallen = excess.flow_m3_h < REPAIRED_SHARE * self.night_excess_m3_h;
        let is_repaired = self.night_flow.is_found() && has_fallen && excess.score < LEAK_SCORE;
        self.night_flow.observe(if is_repaired && alarm.is_none() { 0.0 } else { excess.score });
        self.remaining_excess_m3_h = is_repaired.then_some(excess.flow_m3_h);
        if !is_repaired {
            self.night_excess_m3_h = excess.flow_m3_h;
        }
        if alarm.is_some() {
            self.night_flow.confirm();
        }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_control::test_harness::Harness;
    use kvarter_control::{Service, kinds};

    use super::*;

    /// Evaluates nine days of an irregular zone whose night flow is too high.
    #[derive(Message)]
    struct IrregularZone {
        #[prost(int64, repeated, tag = "1")]
        counted_hours: Vec<i64>,
    }

    impl Service for IrregularZone {
        type Kind = kinds::Leaks;
        type Item = ();
        const RUNS_WITH: &[&str] = Leaks::RUNS_WITH;

        fn decide(&mut self, scope: &mut Scope<'_, Self>) {
            let day = Day {
                hours: vec![Some(10.0); 24],
                readings: vec![Some(50.0); 24],
                explained: vec![0.0; 24],
                influence_variance: 0.0,
                unobserved_variance: 0.0,
            };
            let mut record = Record::default();
            record.regularity.get_or_insert_default().learn(&day);
            record.night_flow.confirm();
            for number in 0..9 * DAY_H {
                let hour = Hour { number, previous: number, learns: false };
                let zone = record.evaluate_zone(scope.all()[0], false, &day, &[], hour, LocalDays::WITHOUT_HOLIDAYS);
                self.counted_hours.extend(zone.night_excess_m3_h.map(|_| number));
            }
        }
    }

    #[test]
    fn the_night_flow_of_an_irregular_zone_counts_until_bursts_can_be_found() {
        let mut town = Harness::new::<IrregularZone>();
        town.register::<WaterGauge>("east", None);
        town.run();
        assert_eq!(town.service::<IrregularZone>().counted_hours, Vec::from_iter(0..=8 * DAY_H));
    }
}
