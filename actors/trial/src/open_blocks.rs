//! Spreads an increase of a counter over the days of the blocks that still take readings.

use std::time::Duration;

use kvarter_control::Time;

use crate::account::Account;
use crate::meter::{Increase, Meter};
use crate::prices::RecentRates;
use crate::{Quantity, TrialPlan};

/// An increase is spread evenly over its time. If that is longer than this for each measured day, it is a gap, whose
/// energy may go to the wrong block or get the wrong price.
const SPREAD_MAX: Duration = Duration::from_hours(3);

/// A meter with such gaps is faulty, whether or not the others make up for it.
const GAP_MAX: Duration = Duration::from_hours(12);

pub(crate) struct OpenBlocks<'a> {
    pub(crate) plan: &'a TrialPlan,
    pub(crate) rates: &'a RecentRates,
    /// The index in the plan, and the beginning, of the first of `accounts`.
    pub(crate) first: usize,
    pub(crate) begin: Time,
    pub(crate) accounts: &'a [Account],
}

impl OpenBlocks<'_> {
    pub(crate) fn book(&self, meter: &mut Meter, increase: Increase) {
        let Increase { from, until, energy_kwh } = increase;
        let carrier = meter.carrier();
        let is_short = until.since(from) <= SPREAD_MAX * self.plan.measured_days.into();
        let days = self.accounts.iter().flat_map(|account| account.days.iter().map(move |day| (account, day)));
        let closed_days = self.first % 2 * self.plan.block_days() as usize;
        let mut day_begin = self.begin;
        for (index, (account, day)) in (closed_days..).zip(days) {
            if day_begin >= until || energy_kwh == Some(0.0) {
                break;
            }
            let begin = from.max(day_begin);
            let end = until.min(day.end());
            day_begin = day.end();
            if begin >= end {
                continue;
            }
            let Some(energy_kwh) = energy_kwh else {
                meter.day_mut(index).is_lost = true;
                meter.has_lost_day = true;
                continue;
            };
            let share = end.since(begin).div_duration_f64(until.since(from));
            meter.day_mut(index).add(self.rates.value(carrier, share * energy_kwh, begin, end));
            let is_inside = from >= account.measured_from() && until <= account.end();
            let is_certain = is_short || is_inside && self.plan.main == Quantity::Energy;
            if !is_certain {
                meter.day_mut(index).in_gaps_kwh += energy_kwh;
                meter.has_lost_day |= until.since(from) > GAP_MAX;
            }
        }
    }
}
