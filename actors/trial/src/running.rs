//! A trial as a service's instance runs it: reads the twins for the ledger, and returns the values for the record.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_control::kinds::trial::{BEGIN, BLOCKS, RESULT};
use kvarter_control::kinds::{buildings, electricity_price, weather};
use kvarter_control::{
    AttributeKey, BASELINE, Context, Decisions, DistrictPrice, GAIN_METRICS, PRICE_AGE_MAX_S, Quality, Time, TwinId,
    Twins, Value, first_of, includes_tariffs, mean, tariffs_in_price,
};
use kvarter_conventions::last_part;
use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::time::as_f64::HOUR_S;

use crate::account::Amounts;
use crate::analysis::analyse;
use crate::ledger::Observation;
use crate::prices::Rates;
use crate::record::encode_blocks;
use crate::{Arm, Carrier, Counter, Ledger, Mark, Marks, Sample, TrialPlan, calendar};

/// Older weather says little about the present one.
const WEATHER_AGE_MAX_S: f64 = 6.0 * HOUR_S;

/// Meters that a problem or a result names. Both are short texts.
const NAMED_METERS: usize = 3;

pub struct RunningTrial {
    pub plan: TrialPlan,
    /// To be stored with the service's state.
    pub ledger: Ledger,
    /// For each renamed meter, by its present name: its name in the plan and the ledger. Both are without the district.
    pub renamed: BTreeMap<String, String>,
}

impl RunningTrial {
    /// It begins at the next local noon, or at `begin` if its record has that already. The twins of `ctx` are as for
    /// [`Self::on_decision`], and the first of the kinds `steered` that has a location gives the length of the night.
    pub fn start(record: &str, plan: TrialPlan, begin: Option<Time>, ctx: &Context<'_>, steered: &[&str]) -> Self {
        let begin = begin.unwrap_or_else(|| calendar::next_noon(ctx.now, ctx.time_zone));
        let mut devices = steered.iter().flat_map(|kind| ctx.twins.of_kind(kind));
        let place = devices.find_map(|device| ctx.twins.identity(device).location);
        let mut ledger = Ledger::new(&plan, begin, ctx.time_zone, ctx.calendar, place);
        record.clone_into(&mut ledger.record);
        Self { plan, ledger, renamed: BTreeMap::new() }
    }

    /// Continues from a stored ledger. `None`: that is not of this plan.
    pub fn resume(plan: TrialPlan, ledger: Ledger) -> Option<Self> {
        ledger.fits(&plan).then_some(Self { plan, ledger, renamed: BTreeMap::new() })
    }

    /// The kinds whose twins a trial with this plan reads.
    pub fn kinds(plan: &TrialPlan) -> impl Iterator<Item = &str> {
        let counted = plan.counters.iter().map(|counter| counter.kind.as_str());
        counted.chain([weather::TEMPERATURE.key.kind]).chain(DistrictPrice::KINDS)
    }

    pub fn runs_baseline(&self, now: Time) -> bool {
        self.ledger.arm_at(&self.plan, now) == Some(Arm::Baseline)
    }

    /// A good reading of a counter of a twin, under its name in the plan.
    pub fn on_reading(&mut self, twin: &str, attribute: &str, reading: Sample) {
        self.ledger.on_reading(&self.plan, &meter_name(twin, attribute), reading);
    }

    /// Counts a period, once. `ctx` must list the twins of [`Self::kinds`]. `marks`: what only the cluster knows.
    pub fn on_decision(&mut self, ctx: &Context<'_>, decisions: &Decisions, mut marks: Marks) {
        if self.ledger.doubts(ctx.now, ctx.confirmed) {
            return;
        }
        if !self.ledger.has_begun() {
            self.plan.counters.clone().iter().for_each(|counter| self.add_meters(ctx.twins, counter));
        }
        if decisions.has_released {
            marks.add(Mark::Released);
        }
        let metric = |name: &str| decisions.metrics.get(name)?.as_ref().number();
        let [energy_kwh, eur, co2_kg] = GAIN_METRICS.map(metric);
        let measured_c = current_mean(ctx, weather::TEMPERATURE.key, WEATHER_AGE_MAX_S);
        let sunshine = current_mean(ctx, weather::SOLAR_RADIATION.key, WEATHER_AGE_MAX_S);
        self.ledger.observe(
            &self.plan,
            &Observation {
                now: ctx.now,
                marks,
                rates: rates(ctx),
                outdoor_c: measured_c.or_else(|| ctx.forecast.temperatures.at(ctx.now.seconds())),
                sunshine: sunshine.or_else(|| ctx.forecast.solar_radiation.at(ctx.now.seconds())),
                baseline: decisions.metrics.get(BASELINE).and_then(Value::text),
                gains: Amounts { energy_kwh, eur, co2_kg },
                unlit_share: decisions.unlit_share,
                side_effects: self.plan.side_effects.iter().map(|name| metric(name)).collect(),
            },
        );
    }

    /// A named twin counts even if it is silent, unless the plan has another counter of it: few meters have them all.
    fn add_meters(&mut self, twins: &dyn Twins, counter: &Counter) {
        let carrier = Carrier::of(&counter.kind, &counter.attribute);
        let is_first = self.plan.counters.iter().find(|other| other.kind == counter.kind) == Some(counter);
        if is_first {
            for twin in &counter.twins {
                self.ledger.add_meter(&meter_name(twin, &counter.attribute), carrier);
            }
        }
        for id in twins.of_kind(&counter.kind) {
            let present = last_part(twins.identity(id).name);
            let twin = self.renamed.get(present).map_or(present, String::as_str);
            if counter.selects(twin)
                && let Some(reading) = sample(twins, id, &counter.attribute)
            {
                let name = meter_name(twin, &counter.attribute);
                self.ledger.add_meter(&name, carrier);
                self.ledger.on_first_reading(&self.plan, &name, reading);
            }
        }
    }

    /// Why it loses data now, for the service's alarm.
    pub fn problems(&self, decisions: &Decisions) -> Vec<String> {
        let mut problems = Vec::new();
        if self.ledger.is_complete() {
            return problems;
        }
        let twins = self.twins_of(self.ledger.faulty_meters(&self.plan));
        if !twins.is_empty() {
            problems.push(text::trial_lacks_meters(first_of(&twins, NAMED_METERS)));
        }
        let baseline = decisions.metrics.get(BASELINE).and_then(Value::text);
        if baseline.is_some_and(|baseline| self.ledger.is_other_baseline(baseline)) {
            problems.push(text::TRIAL_HAS_OTHER_BASELINE.to_owned());
        }
        problems
    }

    /// The derived attributes of its record. There is a result only after the last block.
    pub fn report(&self) -> Vec<(&'static str, Value)> {
        let mut values = vec![BEGIN.with(self.ledger.begin().0 / SECOND_US)];
        if self.ledger.has_begun() {
            values.push(BLOCKS.with(&encode_blocks(self.ledger.closed())));
        }
        if self.ledger.is_complete() {
            let mut result = analyse(&self.plan, self.ledger.closed());
            let faulty = self.twins_of(self.ledger.meters_with_lost_days());
            result.faulty_meter_count = faulty.len();
            result.faulty_meters = faulty.into_iter().take(NAMED_METERS).map(str::to_owned).collect();
            values.push(RESULT.with(&serde_json::to_string(&result).expect("it has no maps")));
        }
        values
    }

    /// The present names of the twins of sorted [`meter_name`]s, without their district.
    fn twins_of<'a>(&'a self, meters: Vec<&'a str>) -> Vec<&'a str> {
        let present = |twin| self.renamed.iter().find(|(_, known)| *known == twin).map_or(twin, |(it, _)| it.as_str());
        let mut twins: Vec<&str> =
            meters.into_iter().filter_map(|meter| meter.split(' ').next()).map(present).collect();
        twins.dedup();
        twins
    }
}

fn meter_name(twin: &str, attribute: &str) -> String {
    format!("{} {attribute}", last_part(twin))
}

fn sample(twins: &dyn Twins, id: TwinId, attribute: &str) -> Option<Sample> {
    let reported = twins.reported(id, attribute).filter(|reported| reported.quality == Quality::Good)?;
    Some(Sample { time: reported.observed, value: reported.value.number()? })
}

fn current(ctx: &Context<'_>, id: TwinId, key: AttributeKey, age_max_s: f64) -> Option<f64> {
    let sample = sample(ctx.twins, id, key.name)?;
    (ctx.now.since(sample.time).as_secs_f64() <= age_max_s).then_some(sample.value)
}

/// The mean of the district's twins that have a recent value.
fn current_mean(ctx: &Context<'_>, key: AttributeKey, age_max_s: f64) -> Option<f64> {
    mean(ctx.twins.of_kind(key.kind).into_iter().filter_map(|id| current(ctx, id, key, age_max_s)))
}

fn rates(ctx: &Context<'_>) -> Rates {
    let forecast = ctx.forecast;
    let now_s = ctx.now.seconds();
    let market = DistrictPrice::of(ctx.twins, ctx.service).twin();
    let of_market = |key| current(ctx, market?, key, PRICE_AGE_MAX_S);
    let own_price = of_market(electricity_price::PRICE.key);
    let source = market.filter(|_| own_price.is_some());
    let is_included = source.is_some_and(|id| includes_tariffs(ctx.twins, id));
    let unearned = source.map_or(0.0, |id| tariffs_in_price(ctx.twins, id, ctx.now));
    let price = forecast.price_at(now_s, own_price);
    let co2_key = electricity_price::CO2_INTENSITY.key;
    let own_co2 = of_market(co2_key).or_else(|| current_mean(ctx, co2_key, PRICE_AGE_MAX_S));
    let clock = ctx.time_zone.to_datetime(Timestamp::from_microsecond(ctx.now.0).unwrap_or_default());
    let tariff = forecast.tariffs.at(f64::from(clock.hour()) + f64::from(clock.minute()) / 60.0);
    Rates {
        electricity: price.map(|price| if is_included { price } else { price + tariff }),
        heat: heat_price(ctx),
        export: price.map(|price| forecast.export_pay(price - unearned)),
        co2: forecast.co2_at(now_s, own_co2),
    }
}

/// The service's setting, if it has that.
fn heat_price(ctx: &Context<'_>) -> Option<f64> {
    let name = buildings::HEAT_PRICE.key.name;
    let service = ctx.twins.find(ctx.service)?;
    let default = || ctx.twins.default_value(ctx.twins.identity(service).kind, name);
    ctx.twins.desired(service, name).in_force.or_else(default)?.number()
}

#[cfg(test)]
mod tests {
    use kvarter_control::kinds::{Buildings, ElectricityPrice};
    use kvarter_control::test_harness::Harness;
    use kvarter_control::{Scope, Service, Tariffs};

    use super::{electricity_price, rates};

    #[derive(Clone, PartialEq, prost::Message)]
    struct Idle {}

    impl Service for Idle {
        type Kind = Buildings;
        type Item = ();
        const RUNS_WITH: &[&str] = &[];

        fn decide(&mut self, _scope: &mut Scope<'_, Self>) {}
    }

    #[test]
    fn a_tariff_in_the_price_is_paid_once_and_is_not_earned_by_exports() {
        let mut district = Harness::new::<Idle>();
        district.forecast.tariffs = Tariffs::decode("[0,50]");
        district.forecast.export_share = 1.0;
        district.register::<ElectricityPrice>("market", None);
        district.report("market", electricity_price::PRICE, 200.0);
        let quarters = format!("[{},200,50]", district.now.seconds());
        district.report("market", electricity_price::QUARTER_PRICES, &quarters);
        let rates = rates(&district.context());
        assert_eq!((rates.electricity, rates.export), (Some(200.0), Some(150.0)));
    }
}
