//! Measures how much a burst is still losing, in the hours of the day in which its zone uses least.
//!
//! Weekdays and weather move those hours least, so they also show a small leak that a repair has left. Their usual flow
//! is taken once, from the days before the burst, and never learns the leak. The latest hours are measured against the
//! same days. They are less exact, but show a repair long before the next night does.

use std::collections::BTreeMap;

use kvarter_control::median;
use kvarter_conventions::time::DAY_H;
use prost::Message;

use super::burst::{Burst, DAYS, FLOW_SHARE_MIN, FURTHER_SHARE_MIN, RecentFlows};

/// The number of quiet hours. More would include the morning's use. A night counts if most of them are known.
const HOURS: usize = 4;

/// The present loss is the median of so many hours, so that one wrong reading does not move it.
pub(super) const LATEST_H: i64 = 3;

#[derive(Clone, PartialEq, Message)]
pub(super) struct QuietHours {
    /// The flow without the burst, by local hour of the day.
    #[prost(btree_map = "int64, double", tag = "1")]
    usual_m3_h: BTreeMap<i64, f64>,
    /// A smaller loss cannot be distinguished from the zone's use, or from its earlier leaks.
    #[prost(double, tag = "2")]
    pub(super) tolerance_m3_h: f64,
    /// Like `usual_m3_h`, for all hours of the day. Empty in states of earlier versions.
    #[prost(btree_map = "int64, double", tag = "3")]
    usual_day_m3_h: BTreeMap<i64, f64>,
}

impl QuietHours {
    pub(super) fn before(burst: Burst, recent: &RecentFlows) -> Option<Self> {
        let usual = |hour: i64| Some((hour, median(recent.daily_from(hour).take(DAYS))?));
        let mut hours: Vec<(i64, f64)> = (burst.first_hour - DAY_H..burst.first_hour).filter_map(usual).collect();
        hours.sort_by(|one, other| one.1.total_cmp(&other.1));
        let quiet = hours.get(..HOURS)?;
        let changes = |hour| recent.daily_from(hour).zip(recent.daily_from(hour).skip(1));
        let changes_m3_h = quiet.iter().flat_map(|(hour, _)| changes(*hour)).map(|(one, other)| (one - other).abs());
        let noise_m3_h = median(changes_m3_h).unwrap_or_default();
        let with_known = |(hour, flow_m3_h): &(i64, f64)| (hour.rem_euclid(DAY_H), flow_m3_h + burst.known_m3_h);
        Some(Self {
            usual_m3_h: quiet.iter().map(with_known).collect(),
            usual_day_m3_h: hours.iter().map(with_known).collect(),
            tolerance_m3_h: noise_m3_h
                .max(FLOW_SHARE_MIN * recent.mean_m3_h()?)
                .max(FURTHER_SHARE_MIN * burst.known_m3_h),
        })
    }

    /// The extra flow in the day that ends with the local `hour`. `later` belongs to a later burst in the zone, which
    /// accounts for all flow above its own usual one.
    pub(super) fn loss_m3_h(&self, recent: &RecentFlows, hour: i64, later: Option<&Self>) -> Option<f64> {
        let excess = |(quiet, usual_m3_h): (&i64, &f64)| {
            let latest = hour - (hour - quiet).rem_euclid(DAY_H);
            Some(recent.at(latest)? - usual_m3_h)
        };
        let excesses_m3_h: Vec<f64> = self.usual_m3_h.iter().filter_map(excess).collect();
        if excesses_m3_h.len() <= HOURS / 2 {
            return None;
        }
        self.own_part_m3_h(median(excesses_m3_h.into_iter())?, later)
    }

    /// The extra flow in the latest known hours of the last day, without those before `burst`. It is never negative.
    /// `hour` and `later` are as in [`Self::loss_m3_h`].
    pub(super) fn latest_loss_m3_h(
        &self,
        burst: Burst,
        recent: &RecentFlows,
        hour: i64,
        later: Option<&Self>,
    ) -> Option<f64> {
        let excess = |hour: i64| Some(recent.at(hour)? - self.usual_day_m3_h.get(&hour.rem_euclid(DAY_H))?);
        let hours = (burst.first_hour.max(hour + 1 - DAY_H)..=hour).rev();
        let latest = hours.filter_map(excess).take(usize::try_from(LATEST_H).ok()?);
        Some(self.own_part_m3_h(median(latest)?, later)?.max(0.0))
    }

    fn own_part_m3_h(&self, excess_m3_h: f64, later: Option<&Self>) -> Option<f64> {
        let Some(later) = later else { return Some(excess_m3_h) };
        Some(excess_m3_h.min(later.level_m3_h()? - self.level_m3_h()?))
    }

    fn level_m3_h(&self) -> Option<f64> {
        median(self.usual_m3_h.values().copied())
    }
}
