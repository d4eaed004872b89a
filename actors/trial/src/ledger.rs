//! The stored state of a running trial: turns the readings of meters and the periods of the service into blocks.
//!
//! Time is the service's event time. Readings may be ahead of it or behind it.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_control::{Correction, Time};
use kvarter_conventions::{Calendar, Point};
use prost::Message;

use crate::account::{Account, Amounts, Day, TimeMean};
use crate::meter::{Increase, Meter};
use crate::open_blocks::OpenBlocks;
use crate::prices::{Rates, RecentRates};
use crate::{Arm, Carrier, Mark, Marks, Sample, TrialPlan, calendar, sum};

/// A block waits this long after its end for the next rise of each counter, which shows that it was not stuck. Some
/// meters send their readings once a day.
const WAIT: Duration = Duration::from_hours(26);

/// After a longer time without a decision, the devices may have been under the wrong control for much of a block.
const PAUSE_MAX: Duration = Duration::from_hours(2);

/// A longer step of time counts only once the cluster has confirmed it.
const UNCONFIRMED_STEP_MAX: Duration = Duration::from_hours(24);

/// Danish degree days count below this outdoor temperature, °C.
const HEATING_BASE_C: f64 = 17.0;

/// What holds when the service decides.
#[derive(Default)]
pub(crate) struct Observation<'a> {
    pub(crate) now: Time,
    pub(crate) marks: Marks,
    pub(crate) rates: Rates,
    pub(crate) outdoor_c: Option<f64>,
    /// W/m².
    pub(crate) sunshine: Option<f64>,
    /// As in [`TrialPlan::baseline`].
    pub(crate) baseline: Option<&'a str>,
    /// The service's own totals.
    pub(crate) gains: Amounts,
    pub(crate) unlit_share: Option<f64>,
    /// In the order of the plan.
    pub(crate) side_effects: Vec<Option<f64>>,
}

#[derive(Clone, PartialEq, Message)]
pub struct Ledger {
    /// The trial's record, `{district}/trial-{service}-{number}`.
    #[prost(string, tag = "1")]
    pub record: String,
    /// The beginning of the first block, microseconds since 1970.
    #[prost(sint64, tag = "2")]
    begin_us: i64,
    /// The time of the last observation; 0: none.
    #[prost(sint64, tag = "3")]
    now_us: i64,
    /// One for each block of the plan.
    #[prost(message, repeated, tag = "4")]
    accounts: Vec<Account>,
    /// This many of them take no more readings. The first block of a pair is added up again with the second.
    #[prost(uint32, tag = "5")]
    closed: u32,
    #[prost(btree_map = "string, message", tag = "6")]
    meters: BTreeMap<String, Meter>,
    #[prost(message, required, tag = "7")]
    rates: RecentRates,
    #[prost(string, tag = "8")]
    baseline: String,
    /// The last of [`Observation::gains`].
    #[prost(message, required, tag = "9")]
    gains: Amounts,
}

impl Ledger {
    /// `begin` is a local noon. Without a `place`, the length of the night is unknown.
    pub(crate) fn new(plan: &TrialPlan, begin: Time, zone: &TimeZone, town: &Calendar, place: Option<Point>) -> Self {
        let blocks = calendar::blocks(plan, begin, zone);
        Self {
            begin_us: begin.0,
            accounts: blocks.iter().map(|block| Account::new(block, plan, zone, town, place)).collect(),
            baseline: plan.baseline.clone(),
            ..Self::default()
        }
    }

    /// The beginning of the last period that it has counted.
    pub fn last_observed(&self) -> Time {
        Time(self.now_us)
    }

    /// Whether only a jump of the clocks leads to `time`. Periods and readings of such a time must not be counted.
    pub fn doubts(&self, time: Time, confirmed: Time) -> bool {
        !time.is_confirmed_by(confirmed) && time.since(Time(self.now_us)) > UNCONFIRMED_STEP_MAX
    }

    /// Continues at `clock` if it has counted a later time. The open blocks between the two are left out.
    pub fn correct_times(&mut self, clock: Time) {
        let counted = self.meters.values().map(Meter::read_until).fold(Time(self.now_us), Time::max);
        if !counted.is_ahead_of(clock) {
            return;
        }
        let mut begin = self.open_from();
        for account in &mut self.accounts[self.closed as usize..] {
            if begin < counted && clock < account.end() {
                account.mark(Mark::Interrupted);
            }
            begin = account.end();
        }
        let mut correction = Correction::new(clock);
        correction.restart(&mut self.now_us);
        correction.nested(&mut self.meters);
        correction.nested(&mut self.rates);
    }

    pub(crate) fn fits(&self, plan: &TrialPlan) -> bool {
        self.accounts.len() == 2 * usize::from(plan.pairs) && self.closed as usize <= self.accounts.len()
    }

    pub(crate) fn begin(&self) -> Time {
        Time(self.begin_us)
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.now_us >= self.begin_us
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.closed as usize == self.accounts.len()
    }

    pub(crate) fn closed(&self) -> &[Account] {
        &self.accounts[..self.closed as usize]
    }

    /// `None` before and after the trial.
    pub(crate) fn arm_at(&self, plan: &TrialPlan, time: Time) -> Option<Arm> {
        self.block_at(time).map(|block| plan.arm(block))
    }

    fn block_at(&self, time: Time) -> Option<usize> {
        let block = self.accounts.partition_point(|account| account.end() <= time);
        (time >= self.begin() && block < self.accounts.len()).then_some(block)
    }

    /// Adds a counter to the sum, unless it is in it.
    pub(crate) fn add_meter(&mut self, name: &str, carrier: Carrier) {
        self.meters.entry(name.to_owned()).or_insert_with(|| Meter::new(carrier));
    }

    /// A reading from the meter's twin, for a counter that has had none. The twin may be ahead of the feed.
    pub(crate) fn on_first_reading(&mut self, plan: &TrialPlan, name: &str, reading: Sample) {
        if self.meters.get(name).is_some_and(|meter| meter.read_until() == Time::default()) {
            self.on_reading(plan, name, reading);
        }
    }

    /// Ignores counters that were not added.
    pub(crate) fn on_reading(&mut self, plan: &TrialPlan, name: &str, reading: Sample) {
        let begin = self.open_from();
        let Some(meter) = self.meters.get_mut(name) else { return };
        let first = self.closed as usize;
        let open = OpenBlocks { plan, rates: &self.rates, first, begin, accounts: &self.accounts[first..] };
        for increase in meter.on_reading(plan, reading) {
            meter.has_lost_day = false;
            open.book(meter, increase);
        }
    }

    /// The counters that give no data now: they are silent or stand still, or their last increase could not be used.
    pub(crate) fn faulty_meters(&self, plan: &TrialPlan) -> Vec<&str> {
        let is_old = |time: Time| Time(self.now_us).since(time) > WAIT;
        let is_faulty = |meter: &Meter| {
            let is_unknown = |increase: &Increase| increase.energy_kwh.is_none();
            let is_stuck = is_old(meter.settled_until()) && meter.pending(plan).iter().any(is_unknown);
            meter.has_lost_day || is_stuck || is_old(meter.read_until())
        };
        self.meters.iter().filter(|(_, meter)| is_faulty(meter)).map(|(name, _)| name.as_str()).collect()
    }

    /// The counters that could not measure some day of the closed blocks.
    pub(crate) fn meters_with_lost_days(&self) -> Vec<&str> {
        self.meters.iter().filter(|(_, meter)| meter.has_failed).map(|(name, _)| name.as_str()).collect()
    }

    /// Whether blocks with this [`Observation::baseline`] are left out.
    pub(crate) fn is_other_baseline(&self, baseline: &str) -> bool {
        !self.baseline.is_empty() && baseline != self.baseline
    }

    /// Ignores a time that is not later than the last one.
    pub(crate) fn observe(&mut self, plan: &TrialPlan, observation: &Observation<'_>) {
        let (last, now) = (Time(self.now_us), observation.now);
        if now <= last {
            return;
        }
        self.now_us = now.0;
        self.mark_pause(last.max(self.begin()), now);
        self.rates.observe(now, observation.rates);
        let gained = observation.gains.combine(self.gains, |total, before| Some(total? - before?));
        self.gains = observation.gains.combine(self.gains, Option::or);
        if let Some(block) = self.block_at(now) {
            self.mark(block, observation);
            add_means(&mut self.accounts[block], observation, now.since(last).min(PAUSE_MAX), gained);
        }
        self.close_blocks(plan, now);
    }

    fn mark_pause(&mut self, from: Time, until: Time) {
        if until.since(from) <= PAUSE_MAX {
            return;
        }
        let mut begin = self.open_from();
        for account in &mut self.accounts[self.closed as usize..] {
            if until.min(account.end()).since(from.max(begin)) > PAUSE_MAX / 2 {
                account.mark(Mark::Interrupted);
            }
            begin = account.end();
        }
    }

    fn mark(&mut self, block: usize, observation: &Observation<'_>) {
        let account = &mut self.accounts[block];
        observation.marks.iter().for_each(|mark| account.mark(mark));
        match observation.baseline {
            Some(baseline) if self.baseline.is_empty() => baseline.clone_into(&mut self.baseline),
            Some(baseline) if baseline != self.baseline => account.mark(Mark::OtherBaseline),
            Some(_) | None => {}
        }
    }

    fn close_blocks(&mut self, plan: &TrialPlan, now: Time) {
        let settled = self.meters.values().map(Meter::settled_until).min().unwrap_or_default();
        while let Some(account) = self.accounts.get(self.closed as usize) {
            let is_read = settled >= account.end();
            if now < account.end() || !is_read && now.since(account.end()) < WAIT {
                break;
            }
            self.close_block(plan);
        }
        self.rates.forget_before(settled.max(self.open_from()).min(now));
    }

    fn close_block(&mut self, plan: &TrialPlan) {
        let block = self.closed as usize;
        let accounts = &self.accounts[block..=block];
        let closing = OpenBlocks { plan, rates: &self.rates, first: block, begin: self.open_from(), accounts };
        for meter in self.meters.values_mut() {
            meter.pending(plan).into_iter().for_each(|increase| closing.book(meter, increase));
        }
        let dead_before = self.begin().plus_seconds(-WAIT.as_secs_f64());
        let pair = &mut self.accounts[block - block % 2..=block];
        let ends: Vec<Time> = pair.iter().flat_map(|account| &account.days).map(Day::end).collect();
        let mut meters: Vec<&mut Meter> = self.meters.values_mut().collect();
        for meter in &mut meters {
            let read_days = ends.partition_point(|end| *end <= meter.read_until());
            (read_days..ends.len()).for_each(|index| meter.day_mut(index).is_lost = true);
        }
        sum::add_up(pair, &mut meters, dead_before);
        if pair.len() == 2 {
            self.meters.values_mut().for_each(|meter| meter.forget_days(ends.len()));
        }
        self.closed += 1;
    }

    /// The beginning of the first block that is not closed.
    fn open_from(&self) -> Time {
        self.closed().last().map_or(self.begin(), Account::end)
    }
}

fn add_means(account: &mut Account, observation: &Observation<'_>, elapsed: Duration, gained: Amounts) {
    let seconds = elapsed.as_secs_f32();
    if let Some(day) = account.days.iter_mut().find(|day| observation.now < day.end()) {
        day.heating_k.add(observation.outdoor_c.map(|outdoor_c| (HEATING_BASE_C - outdoor_c).max(0.0)), seconds);
        day.sunshine.add(observation.sunshine, seconds);
        day.price.add(observation.rates.electricity, seconds);
    }
    if observation.now <= account.measured_from() {
        return;
    }
    account.unlit.add(observation.unlit_share, seconds);
    account.side_effects.resize(observation.side_effects.len(), TimeMean::default());
    for (mean, value) in account.side_effects.iter_mut().zip(&observation.side_effects) {
        mean.add(*value, seconds);
    }
    let sum = |sum: Option<f64>, gained: Option<f64>| gained.map(|gained| gained + sum.unwrap_or(0.0)).or(sum);
    account.estimated = account.estimated.combine(gained, sum);
}

#[cfg(test)]
mod tests;
