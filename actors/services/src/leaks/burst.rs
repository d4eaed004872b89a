//! Finds a burst: a zone's inflow stays above that of its recent days for hours on end.
//!
//! The reference is a median of the last week, so it follows seasons and needs no leak-free weeks. Irrigation, holidays
//! and wrong readings raise only some hours, while a burst raises all.

use kvarter_control::{LocalDays, mean, median};
use kvarter_conventions::time::{DAY_H, WEEK_H};
use prost::Message;

use super::night::DEVIATION_MIN_M3_H;
use super::series::{DAY_SLOTS, Day, WEEK_SLOTS};

/// The last day, and the two weeks with which it is compared.
const KEPT_HOURS: usize = DAY_SLOTS + 2 * WEEK_SLOTS;

/// The baseline flow of an hour is the median of so many days. With the lesser number, one of them may be unusual.
pub(super) const DAYS: usize = 7;
const DAYS_MIN: usize = 3;

/// A smaller share of the zone's mean flow is no burst, since the weather moves its use by as much.
pub(super) const FLOW_SHARE_MIN: f64 = 0.06;

/// The flow of a known leak needs so many hours, before a further one can be distinguished from it.
const KNOWN_HOURS_MIN: usize = 3;

/// A further burst adds at least this share to that flow, which varies with the pressure.
pub(super) const FURTHER_SHARE_MIN: f64 = 1.0 / 3.0;

/// The last hours are a burst if their excess is above both limits.
struct Window {
    hours: usize,
    /// Hours that may be below the limit, or missing.
    exceptions: usize,
    /// Of the zone's mean flow.
    share_min: f64,
    /// In median differences between an hour and the same hour a day before.
    score_min: f64,
}

/// The larger a burst, the sooner it is found. Tuned on the year 2021 of ten real zones; see the service's page.
const WINDOWS: [Window; 3] = [
    Window { hours: 4, exceptions: 0, share_min: 0.25, score_min: 5.0 },
    Window { hours: 12, exceptions: 1, share_min: FLOW_SHARE_MIN, score_min: 2.0 },
    Window { hours: 24, exceptions: 5, share_min: FLOW_SHARE_MIN, score_min: 1.5 },
];

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Burst {
    /// Local hours since 1970.
    #[prost(int64, tag = "1")]
    pub(super) first_hour: i64,
    #[prost(double, tag = "2")]
    pub(super) flow_m3_h: f64,
    // Earlier versions have used tag 3.
    /// The excess of earlier leaks, to which it adds.
    #[prost(double, tag = "4")]
    pub(super) known_m3_h: f64,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct RecentFlows {
    /// By hours before `hour`, without the influence of pumps and tanks; not a number where there was no reading.
    #[prost(float, repeated, tag = "1")]
    flows_m3_h: Vec<f32>,
    /// Local hours since 1970.
    #[prost(int64, tag = "2")]
    hour: i64,
    #[prost(uint64, tag = "3")]
    added_hours: u64,
}

impl RecentFlows {
    /// Whether it has existed for long enough to find a burst.
    pub(super) fn has_learnt(&self) -> bool {
        self.added_hours > (WEEK_SLOTS + DAY_SLOTS) as u64
    }

    /// Takes the whole day that ends with `hour`, since the zeros of a dead meter are discarded afterwards.
    #[expect(clippy::cast_possible_truncation, reason = "meters have fewer than seven digits")]
    pub(super) fn add(&mut self, day: &Day, hour: i64) {
        // No time passes when the clocks are turned back.
        let passed = usize::try_from(hour - self.hour).unwrap_or(0).min(KEPT_HOURS);
        self.hour = hour;
        self.added_hours += 1;
        self.flows_m3_h.resize(KEPT_HOURS, f32::NAN);
        self.flows_m3_h.rotate_right(passed);
        self.flows_m3_h[..passed].fill(f32::NAN);
        for (flow_m3_h, (reading, explained)) in
            self.flows_m3_h.iter_mut().zip(day.readings.iter().zip(&day.explained).rev())
        {
            *flow_m3_h = reading.map_or(f32::NAN, |reading| (reading - explained) as f32);
        }
    }

    /// The flows up to the newest one of the last day, since a logger may deliver them hours later.
    pub(super) fn until_newest(&self) -> Self {
        let delay_h = (0..DAY_SLOTS).find(|ago| self.flow_m3_h(*ago).is_some()).unwrap_or(0);
        Self { flows_m3_h: self.flows_m3_h[delay_h..].to_vec(), hour: self.hour - delay_h as i64, ..*self }
    }

    /// `known_since` is the first hour of a leak that is known already. A burst then has to add to its flow.
    pub(super) fn burst(
        &self,
        known_since: Option<i64>,
        unobserved_variance: f64,
        days: LocalDays<'_>,
    ) -> Option<Burst> {
        let latest_m3_h = self.excess_m3_h(0, days).filter(|excess_m3_h| *excess_m3_h > 0.0)?;
        let mean_m3_h = self.mean_m3_h()?;
        let has_whole_week = (WEEK_SLOTS + DAY_SLOTS..KEPT_HOURS).any(|ago| self.flow_m3_h(ago).is_some());
        if !has_whole_week || WINDOWS.iter().all(|window| latest_m3_h <= window.share_min * mean_m3_h) {
            return None;
        }
        let noise_m3_h = self.noise_m3_h()?.hypot(unobserved_variance.sqrt());
        let excesses_m3_h: Vec<Option<f64>> = (0..2 * DAY_SLOTS).map(|ago| self.excess_m3_h(ago, days)).collect();
        WINDOWS.iter().find_map(|window| {
            let (inside, before) = excesses_m3_h.split_at(window.hours);
            let known_m3_h = match known_since {
                Some(since) => known_flow_m3_h(before, self.hour + 1 - since - window.hours as i64)?,
                None => 0.0,
            };
            let flow_min_m3_h = (window.share_min * mean_m3_h).max(window.score_min * noise_m3_h);
            let limit_m3_h = known_m3_h + flow_min_m3_h.max(FURTHER_SHARE_MIN * known_m3_h);
            let is_high = |excess: &Option<f64>| excess.is_some_and(|excess_m3_h| excess_m3_h > limit_m3_h);
            if inside.iter().filter(|excess| !is_high(excess)).count() > window.exceptions {
                return None;
            }
            let flow_m3_h = median(inside.iter().flatten().copied())? - known_m3_h;
            Some(Burst {
                first_hour: self.hour - hours_since_rise(&excesses_m3_h, known_m3_h + flow_m3_h / 2.0),
                flow_m3_h,
                known_m3_h,
            })
        })
    }

    /// The mean flow in the two weeks before the last day, without its sign.
    pub(super) fn mean_m3_h(&self) -> Option<f64> {
        mean((DAY_SLOTS..KEPT_HOURS).filter_map(|ago| self.flow_m3_h(ago))).map(f64::abs)
    }

    /// Whether the last day has no reading.
    pub(super) fn is_silent(&self) -> bool {
        (0..DAY_SLOTS).all(|ago| self.flow_m3_h(ago).is_none())
    }

    /// The flow in a local hour, m³/h.
    pub(super) fn at(&self, hour: i64) -> Option<f64> {
        self.flow_m3_h(usize::try_from(self.hour - hour).ok()?)
    }

    /// The known flows in a local hour and at the same time on earlier days, the latest first, m³/h.
    pub(super) fn daily_from(&self, hour: i64) -> impl Iterator<Item = f64> {
        (0..).take(KEPT_HOURS / DAY_SLOTS).filter_map(move |days| self.at(hour - days * DAY_H))
    }

    /// Of the last half day. It fades within days, as a lasting flow enters the medians.
    pub(super) fn median_excess_m3_h(&self, days: LocalDays<'_>) -> Option<f64> {
        median((0..DAY_SLOTS / 2).filter_map(|ago| self.excess_m3_h(ago, days)))
    }

    fn flow_m3_h(&self, ago: usize) -> Option<f64> {
        self.flows_m3_h.get(ago).copied().filter(|flow_m3_h| flow_m3_h.is_finite()).map(f64::from)
    }

    /// A use that the same weekday had in both weeks before is part of the baseline, too. A holiday counts as a
    /// Sunday.
    fn baseline_m3_h(&self, ago: usize, days: LocalDays<'_>) -> Option<f64> {
        let earlier_days = || (ago + DAY_SLOTS..KEPT_HOURS).step_by(DAY_SLOTS);
        let flows = || earlier_days().filter_map(|ago| self.flow_m3_h(ago));
        flows().nth(DAYS_MIN - 1)?;
        let daily_m3_h = median(flows().take(DAYS))?;
        let hour_of_week = |ago: usize| days.pattern_hour(self.hour - ago as i64).rem_euclid(WEEK_H);
        let own_hour = hour_of_week(ago);
        let alike = earlier_days().filter(|earlier| hour_of_week(*earlier) == own_hour);
        let weekly_m3_h = alike.filter_map(|ago| self.flow_m3_h(ago)).reduce(f64::min).unwrap_or(daily_m3_h);
        Some(daily_m3_h.max(weekly_m3_h))
    }

    fn excess_m3_h(&self, ago: usize, days: LocalDays<'_>) -> Option<f64> {
        Some(self.flow_m3_h(ago)? - self.baseline_m3_h(ago, days)?)
    }

    /// The median difference between an hour and the same hour a day before.
    pub(super) fn noise_m3_h(&self) -> Option<f64> {
        let difference = |ago| Some((self.flow_m3_h(ago)? - self.flow_m3_h(ago + DAY_SLOTS)?).abs());
        Some(median((DAY_SLOTS..KEPT_HOURS).filter_map(difference))?.max(DEVIATION_MIN_M3_H))
    }
}

/// The excess that a leak had in the last day of so many hours. The excesses have the latest first.
fn known_flow_m3_h(excesses_m3_h: &[Option<f64>], hours: i64) -> Option<f64> {
    let hours = usize::try_from(hours).ok().filter(|hours| *hours >= KNOWN_HOURS_MIN)?;
    Some(median(excesses_m3_h.iter().take(hours.min(DAY_SLOTS)).flatten().copied())?.max(0.0))
}

/// The age of the hour that best divides the excesses into earlier ones below a level, and later ones above it.
fn hours_since_rise(excesses_m3_h: &[Option<f64>], level_m3_h: f64) -> i64 {
    let sums = excesses_m3_h.iter().scan(0, |sum, excess| {
        *sum += excess.map_or(0, |excess_m3_h| if excess_m3_h > level_m3_h { 1 } else { -1 });
        Some(*sum)
    });
    (0..).zip(sums).min_by_key(|(_, sum)| -*sum).map_or(0, |(ago, _)| ago)
}
