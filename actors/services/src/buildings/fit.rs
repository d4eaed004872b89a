//! Fits a building's heat balance to its metered electricity, two hours at a time, by least squares without negative factors.

use kvarter_control::kinds::Building;
use kvarter_control::kinds::building::{ENERGY_CONSUMED, TEMPERATURE};
use kvarter_control::{Time, Twin, UNOBSERVED_MAX, stored_times};
use kvarter_conventions::counter::{Counter, Mark, Source};
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};
use prost::Message;

use super::balance::{AIR, BalanceStep, HeatBalance, TERMS, Temperatures, efficiency};
use super::heating::ABOVE_OUTDOOR_MIN_K;
use super::size;
use super::ventilation::fans_kw;

/// An hour that is so long ago counts a third of the last one: four weeks of heating.
const MEMORY_H: f64 = 28.0 * 24.0;

/// A fit is used after so many hours of heating weather.
const EVIDENCE_MIN_H: f64 = 72.0;

/// A sample ends after two hours, with the next reading of the counter if there is one. Readings may come a little early.
/// In a shorter one, the thermometer's noise makes the fit underestimate the heat in rooms and air.
const SAMPLE_MIN_H: f64 = 1.75;

/// Above this indoor temperature people open windows, which no term describes. Assumed.
const INDOOR_MAX_C: f64 = 24.0;

/// A fit with a shorter time constant has not seen the building cool, hours. Even light buildings have more. Assumed.
const TIME_CONSTANT_MIN_H: f64 = 5.0;

/// People bring heat just when the air takes it, so readings hardly tell the two apart. The factor of the air therefore
/// leans towards that of a typical plant, kW/K for each kW of its fans: 1.8 kW for 1 m³/s, 70 % heat recovery, and a
/// heat pump that gives three times what it draws. Assumed.
const PRIOR_AIR_PER_K: f64 = 1.2 / 1.8 * 0.3 / 3.0;

/// The weight of that assumption beside the readings. With less, a few stale readings can double the factor. Tuned.
const PRIOR_AIR_WEIGHT: f64 = 0.2;

/// Passes over all factors after each sample. Each search begins where the last one has ended.
const PASSES: usize = 100;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Fit {
    /// For each term, the sums of its products with all terms and with the heat: the normal equations.
    #[prost(double, repeated, tag = "1")]
    products: Vec<f64>,
    #[prost(double, repeated, tag = "2")]
    factors: Vec<f64>,
    #[prost(double, tag = "3")]
    evidence_h: f64,
    /// The highest `heatPumpPower`, or mean of a sample.
    #[prost(double, tag = "4")]
    power_max_kw: f64,
    #[prost(message, optional, tag = "5")]
    sample: Option<Sample>,
    /// When the counter last had more than the building can draw, seconds since 1970.
    #[prost(double, optional, tag = "6")]
    jumped_s: Option<f64>,
    /// The [`Counter`] of `energyConsumed` at the ends of samples. Empty if the heat pump has always had its own meter.
    #[prost(bytes = "vec", tag = "7")]
    counter: Vec<u8>,
}

stored_times!(Fit { sample: discard, jumped_s: restart });

/// The sums since the last sample ended.
#[derive(Clone, PartialEq, Message)]
struct Sample {
    #[prost(double, repeated, tag = "1")]
    terms: Vec<f64>,
    #[prost(double, tag = "2")]
    hours: f64,
    /// By `heatPumpPower`; `None` once that was missing.
    #[prost(double, optional, tag = "3")]
    heat_pump_kwh: Option<f64>,
    #[prost(double, tag = "4")]
    fans_kwh: f64,
    /// `energyConsumed` at the beginning.
    #[prost(double, optional, tag = "5")]
    counter_kwh: Option<f64>,
    /// When the counter was last read, seconds since 1970.
    #[prost(double, optional, tag = "6")]
    counted_s: Option<f64>,
    /// The present [`Temperatures`].
    #[prost(double, tag = "7")]
    rooms_c: f64,
    #[prost(double, tag = "8")]
    walls_behind_k: f64,
    /// Seconds since 1970.
    #[prost(double, tag = "9")]
    begin_s: f64,
}

stored_times!(Sample { counted_s: forget, begin_s: forget });

impl Fit {
    pub(super) fn balance(&self) -> Option<HeatBalance> {
        let factors = self.factors.as_slice().try_into().ok()?;
        let balance = HeatBalance { factors, power_max_kw: self.power_max_kw, follows_carnot: true };
        (self.evidence_h >= EVIDENCE_MIN_H && balance.time_constant_h() >= TIME_CONSTANT_MIN_H).then_some(balance)
    }

    /// Whether the counter has more than the building can draw, for the second time in a day. After a single jump it was
    /// replaced, and only the present sample is lost.
    pub(super) fn keeps_jumping(&mut self, building: Twin<'_, Building>, step: BalanceStep, now: Time) -> bool {
        if self.sample.take_if(|sample| sample.has_counted_too_much(building, step)).is_none() {
            return false;
        }
        let before_s = self.jumped_s.replace(now.seconds());
        before_s.is_some_and(|before_s| now.seconds() - before_s < DAY_S)
    }

    /// `step` is `None` while the weather or the time since the last decision is unknown.
    pub(super) fn observe(
        &mut self,
        building: Twin<'_, Building>,
        indoor_c: Option<f64>,
        step: Option<BalanceStep>,
        now: Time,
    ) {
        self.power_max_kw = self.power_max_kw.max(building.heat_pump_power().unwrap_or(0.0));
        let sample = self.sample.take();
        let Some((indoor_c, step)) = indoor_c.zip(step) else { return };
        let Some(mut sample) = sample.filter(|sample| !sample.is_behind(building, step)) else {
            // The counter's last reading is from before this sample.
            self.sample = Some(Sample { counter_kwh: None, ..Sample::begin(building, indoor_c, 0.0, now) });
            return;
        };
        let is_counted = sample.add(building, indoor_c, step);
        if sample.hours >= SAMPLE_MIN_H && (is_counted || building.energy_consumed().is_none()) {
            let is_heating_weather = (step.outdoor_c + ABOVE_OUTDOOR_MIN_K..INDOOR_MAX_C).contains(&indoor_c);
            let mark = if sample.heat_pump_kwh.is_none() { self.mark_count(building, now) } else { None };
            if let Some(energy_kwh) = sample.heating_kwh(building).filter(|_| is_heating_weather && mark.is_none()) {
                self.learn(&sample, energy_kwh, step.outdoor_c);
                let prior_air_kw_k = size::fan_rating_kw(building).map(|rating_kw| PRIOR_AIR_PER_K * rating_kw);
                (0..PASSES).for_each(|_| self.improve(prior_air_kw_k));
            }
            sample = Sample::begin(building, indoor_c, sample.walls_behind_k, now);
            sample.counter_kwh.take_if(|_| mark == Some(Mark::Unconfirmed));
        }
        self.sample = Some(sample);
    }

    /// Gives the present count to the rule for counters. `None`: it follows from the last one by plain use.
    fn mark_count(&mut self, building: Twin<'_, Building>, now: Time) -> Option<Mark> {
        let source = Source::meter("KWH");
        // It begins anew after the clocks were set back.
        let stored = Counter::from_bytes(source, &self.counter).filter(|stored| stored.read_until_us() < Some(now.0));
        let mut counter = stored.unwrap_or_else(|| Counter::new(source));
        let mut steps = counter.push(now.0, building.energy_consumed()?);
        steps.extend(counter.pending());
        self.counter = counter.to_bytes();
        steps.last()?.mark
    }

    fn learn(&mut self, sample: &Sample, energy_kwh: f64, outdoor_c: f64) {
        self.products.resize(TERMS * (TERMS + 1), 0.0);
        self.factors.resize(TERMS, 0.0);
        self.evidence_h += sample.hours;
        self.power_max_kw = self.power_max_kw.max(energy_kwh / sample.hours);
        let kept = (-sample.hours / MEMORY_H).exp();
        let heat_kwh = energy_kwh * efficiency(outdoor_c);
        for (row, term) in self.products.chunks_mut(TERMS + 1).zip(&sample.terms) {
            for (product, other) in row.iter_mut().zip(sample.terms.iter().chain([&heat_kwh])) {
                *product = kept * *product + term * other;
            }
        }
    }

    /// Gives each factor in turn its best value beside the others (Gauss and Seidel).
    fn improve(&mut self, prior_air_kw_k: Option<f64>) {
        for (index, row) in self.products.chunks(TERMS + 1).enumerate().filter(|(index, row)| row[*index] > 0.0) {
            let explained: f64 = row.iter().zip(&self.factors).map(|(product, factor)| product * factor).sum();
            let mut best = self.factors[index] + (row[TERMS] - explained) / row[index];
            if let (AIR, Some(prior)) = (index, prior_air_kw_k) {
                best = (best + PRIOR_AIR_WEIGHT * prior) / (1.0 + PRIOR_AIR_WEIGHT);
            }
            self.factors[index] = best.max(0.0);
        }
    }
}

impl Sample {
    fn begin(building: Twin<'_, Building>, rooms_c: f64, walls_behind_k: f64, now: Time) -> Self {
        Self {
            terms: vec![0.0; TERMS],
            heat_pump_kwh: Some(0.0),
            counter_kwh: building.energy_consumed(),
            counted_s: building.observed(ENERGY_CONSUMED).map(Time::seconds),
            rooms_c,
            walls_behind_k,
            begin_s: now.seconds(),
            ..Self::default()
        }
    }

    /// Whether the readings are from well after this step: the service is catching up, or had released the building. The
    /// rooms have then warmed or cooled with energy that the sample lacks.
    fn is_behind(&self, building: Twin<'_, Building>, step: BalanceStep) -> bool {
        let end_s = self.begin_s + (self.hours + step.hours) * HOUR_S;
        building.observed(TEMPERATURE).is_some_and(|observed| observed.seconds() - end_s > UNOBSERVED_MAX.as_secs_f64())
    }

    /// Whether its counter has more energy than the building can draw.
    fn has_counted_too_much(&self, building: Twin<'_, Building>, step: BalanceStep) -> bool {
        let hours = (self.hours + step.hours).max(1.0);
        let is_too_much = |counted_kwh: f64| counted_kwh > size::heating_max_kw(building) * hours;
        let needs_counter = self.heat_pump_kwh.is_none() || building.heat_pump_power().is_none();
        needs_counter && self.counted_kwh(building).is_some_and(is_too_much)
    }

    /// Returns whether the counter was read in this step.
    fn add(&mut self, building: Twin<'_, Building>, indoor_c: f64, step: BalanceStep) -> bool {
        let air = building.air_flow().unwrap_or(0.0) / 100.0;
        let mut temperatures = Temperatures { rooms_c: self.rooms_c, walls_behind_k: self.walls_behind_k };
        for (sum, term) in self.terms.iter_mut().zip(step.terms(&mut temperatures, indoor_c, air)) {
            *sum += term;
        }
        self.rooms_c = temperatures.rooms_c;
        self.walls_behind_k = temperatures.walls_behind_k;
        self.hours += step.hours;
        self.heat_pump_kwh = self.heat_pump_kwh.zip(building.heat_pump_power()).map(|(kwh, kw)| kwh + kw * step.hours);
        self.fans_kwh += fans_kw(building, air).unwrap_or(0.0) * step.hours;
        let counted_s = building.observed(ENERGY_CONSUMED).map(Time::seconds);
        let is_counted = counted_s != self.counted_s;
        self.counted_s = counted_s;
        is_counted
    }

    /// The heat pump's own meter comes first, since the counter includes the fans.
    fn heating_kwh(&self, building: Twin<'_, Building>) -> Option<f64> {
        self.heat_pump_kwh.or_else(|| Some(self.counted_kwh(building)? - self.fans_kwh))
    }

    /// A counter that has run backwards was replaced.
    fn counted_kwh(&self, building: Twin<'_, Building>) -> Option<f64> {
        let counted_kwh = building.energy_consumed()? - self.counter_kwh?;
        (counted_kwh >= 0.0).then_some(counted_kwh)
    }
}
