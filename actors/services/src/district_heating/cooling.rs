//! Finds the installations that return their water too warm, and keeps work orders for the worst.
//!
//! Each return is compared with the median of the sound installations that draw heat at the same time. This needs
//! neither the plant nor the weather. A finding ends only when the installation draws heat and cools it well again, so
//! it outlasts a summer, a silent meter, and neighbours that get the same defect.

use kvarter_control::kinds::district_heating::text;
use kvarter_control::kinds::{HeatMeter, district_heating, heat_meter};
use kvarter_control::{Scope, Time, Twin, median, record_name};
use prost::Message;

use super::DistrictHeating;
use crate::rate::Rate;
use crate::work_orders::{closed_as, name_new_order, order_work, withdraw_work};

/// An installation cools badly if its return is this much warmer than the median of the sound ones, kelvin.
const BAD_K: f64 = 9.0;

/// An installation is sound again when its excess is below this, kelvin. The margin keeps its order from coming and going.
const SOUND_K: f64 = BAD_K / 2.0;

/// The installation's own return must also fall by this much, kelvin: warmer neighbours do not show a repair. Assumed.
const FALL_MIN_K: f64 = 3.0;

/// A colder supply is water that stands in the pipe, °C. Even low-temperature networks deliver more.
const SUPPLY_MIN_C: f64 = 45.0;

/// Standing water cools to the temperature of the room, which is at most this, °C.
const ROOM_MAX_C: f64 = 30.0;

/// Readings before an installation is evaluated: a day and a half of hourly ones.
const READINGS_MIN: u32 = 36;

/// The weight of an hourly reading. The unit of time is a tenth of a day, so that a repair shows within days.
const READING_SPAN: f64 = 10.0 / 24.0;

/// Only the worst get a work order: a crew cannot visit more at a time.
const ORDERS_MAX: usize = 10;

type Meter<'a> = Twin<'a, HeatMeter>;

/// What a meter has shown while its installation drew heat.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Installation {
    #[prost(message, required, tag = "1")]
    return_c: Rate,
    #[prost(uint32, tag = "2")]
    readings: u32,
    /// How much warmer its return is than that of the sound installations. States of earlier versions lack it.
    #[prost(message, optional, tag = "3")]
    excess_k: Option<Rate>,
    /// While it cools badly: its highest mean return since that was found, °C.
    #[prost(double, optional, tag = "4")]
    bad_return_c: Option<f64>,
    /// Identifies the last reading, so that none counts twice. Microseconds since 1970.
    #[prost(sint64, tag = "5")]
    observed_us: i64,
    /// The name of its present or next work order. Empty until a person has closed the first one.
    #[prost(string, tag = "6")]
    order: String,
}

impl Installation {
    fn observe(&mut self, sample: Sample, median_c: f64) {
        if self.excess_k.is_none() {
            // Earlier versions also counted readings while the heat was off.
            *self = Self::default();
        }
        self.return_c.observe(sample.return_c * READING_SPAN, READING_SPAN);
        self.excess_k.get_or_insert_default().observe((sample.return_c - median_c) * READING_SPAN, READING_SPAN);
        self.readings = self.readings.saturating_add(1);
        self.observed_us = sample.observed.0;

        let Some(excess_k) = self.settled_excess_k() else { return };
        let return_c = self.return_c.mean;
        self.bad_return_c = match self.bad_return_c {
            None => (excess_k > BAD_K).then_some(return_c),
            Some(bad_c) if excess_k < SOUND_K && return_c < bad_c - FALL_MIN_K => None,
            Some(bad_c) => Some(bad_c.max(return_c)),
        };
    }

    /// `None` until it has enough readings.
    fn settled_excess_k(&self) -> Option<f64> {
        if self.readings >= READINGS_MIN { self.excess_k?.known() } else { None }
    }

    fn is_bad(&self) -> bool {
        self.bad_return_c.is_some()
    }
}

/// The latest return temperature of an installation that draws heat.
#[derive(Clone, Copy)]
struct Sample {
    return_c: f64,
    observed: Time,
}

impl Sample {
    fn of(meter: Meter<'_>) -> Option<Self> {
        let return_c = meter.return_temperature()?;
        let observed = meter.observed(heat_meter::RETURN_TEMPERATURE)?;
        let is_warm = meter.forward_temperature().map_or(return_c > ROOM_MAX_C, |supply_c| supply_c >= SUPPLY_MIN_C);
        (is_warm && meter.flow() != Some(0.0)).then_some(Self { return_c, observed })
    }
}

struct Customer<'a> {
    meter: Meter<'a>,
    installation: Installation,
    sample: Option<Sample>,
}

impl Customer<'_> {
    fn first_order(&self) -> String {
        record_name(&format!("cooling {}", self.meter.stable_name()))
    }

    fn order(&self) -> String {
        if self.installation.order.is_empty() { self.first_order() } else { self.installation.order.clone() }
    }
}

pub(super) fn check(scope: &mut Scope<'_, DistrictHeating>) {
    let mut customers = Vec::new();
    for meter in scope.twins::<HeatMeter>() {
        let installation = scope.item(meter).cloned().unwrap_or_default();
        customers.push(Customer { meter, installation, sample: Sample::of(meter) });
    }
    compare_returns(scope, &mut customers);
    order_repairs(scope, &customers);
}

/// Adds each new reading to its installation.
fn compare_returns(scope: &mut Scope<'_, DistrictHeating>, customers: &mut [Customer<'_>]) {
    let sound = customers.iter().filter(|customer| !customer.installation.is_bad());
    let sound_c: Vec<f64> = sound.filter_map(|customer| Some(customer.sample?.return_c)).collect();
    let Some(median_c) = median(sound_c.iter().copied()) else { return };
    for Customer { meter, installation, sample } in customers {
        let Some(sample) = *sample else { continue };
        let is_alone = sound_c.len() == 1 && !installation.is_bad();
        if !is_alone && sample.observed.0 != installation.observed_us {
            installation.observe(sample, median_c);
            scope.store(*meter, installation.clone());
        }
    }
}

fn order_repairs(scope: &mut Scope<'_, DistrictHeating>, customers: &[Customer<'_>]) {
    let mut evaluated: Vec<_> =
        customers.iter().filter_map(|customer| Some((customer, customer.installation.settled_excess_k()?))).collect();
    if evaluated.is_empty() {
        return;
    }
    evaluated.sort_by(|(_, one_k), (_, other_k)| other_k.total_cmp(one_k));
    let mut due = 0;
    for (customer, excess_k) in evaluated {
        let order = customer.order();
        let is_closed = closed_as(scope, &order).is_some();
        if excess_k > BAD_K && !is_closed {
            due += 1;
            if due <= ORDERS_MAX {
                order_work(scope, &order, customer.meter, &text::poor_cooling(excess_k));
            }
        } else if excess_k < SOUND_K && !customer.installation.is_bad() {
            withdraw_work(scope, &order);
            if is_closed {
                let order = name_new_order(scope, &customer.first_order());
                scope.store(customer.meter, Installation { order, ..customer.installation.clone() });
            }
        }
    }
    if due > ORDERS_MAX {
        scope.report_problem(text::too_many_orders(ORDERS_MAX, due));
    }
    let bad = customers.iter().filter(|customer| customer.installation.is_bad()).count();
    scope.report_count(district_heating::BAD_INSTALLATIONS, bad);
}

#[cfg(test)]
mod tests;
