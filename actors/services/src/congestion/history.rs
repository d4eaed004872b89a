//! The latest jams of a road. They are stored in the list `jams` of its sensor.

use std::time::Duration;

use kvarter_control::{READING_LEAD_MAX_S, Time};
use kvarter_conventions::time::as_f64::DAY_S;

use super::detector::JAM_END;
use crate::clock::LocalClock;

/// Enough for both rush hours of the working days that are compared.
const JAMS_KEPT: usize = 24;
const DAYS_COMPARED: u32 = 14;
/// A jam that begins up to this much before or after that of an earlier day is at the same time of day.
const SAME_TIME: Duration = Duration::from_hours(1);

#[derive(Clone, Copy)]
pub(super) struct JamSpan {
    pub(super) detected: Time,
    last_slow: Time,
    pub(super) lowest_kmh: f64,
}

/// The oldest first.
#[derive(Default)]
pub(super) struct History(Vec<JamSpan>);

impl History {
    pub(super) fn read(cells: &[serde_json::Value]) -> Self {
        let time = |cell: &serde_json::Value| Some(Time::default().plus_seconds(cell.as_f64()?));
        let jam = |[detected, last_slow, lowest]: &[serde_json::Value; 3]| {
            Some(JamSpan { detected: time(detected)?, last_slow: time(last_slow)?, lowest_kmh: lowest.as_f64()? })
        };
        Self(cells.as_chunks().0.iter().filter_map(jam).collect())
    }

    pub(super) fn to_list(&self) -> String {
        let row = |jam: &JamSpan| {
            format!(
                "{:.0},{:.0},{:.0}",
                jam.detected.seconds().floor(),
                jam.last_slow.seconds().floor(),
                jam.lowest_kmh
            )
        };
        format!("[{}]", self.0.iter().map(row).collect::<Vec<_>>().join(","))
    }

    /// Without the jams that a wrong clock has dated later.
    pub(super) fn until(mut self, now: Time) -> Self {
        self.0.retain(|jam| !jam.last_slow.is_ahead_of(now.plus_seconds(READING_LEAD_MAX_S)));
        self
    }

    pub(super) fn latest(&self) -> Option<JamSpan> {
        self.0.last().copied()
    }

    pub(super) fn add_slow_report(&mut self, at: Time, kmh: f64) {
        self.add(JamSpan { detected: at, last_slow: at, lowest_kmh: kmh });
    }

    /// `newer` replaces the jams from its first one on.
    pub(super) fn continued_by(mut self, newer: &Self) -> Self {
        if let Some(first) = newer.0.first() {
            self.0.retain(|jam| jam.detected < first.detected);
        }
        newer.0.iter().for_each(|jam| self.add(*jam));
        self
    }

    /// On how many of the days before `at` there was a jam at that time of day. A working day is compared with
    /// working days, and a weekend or a holiday with other days off.
    pub(super) fn days_with_jam(&self, at: Time, local_clock: LocalClock<'_>) -> u32 {
        let is_day_off = local_clock.is_day_off(at.seconds());
        let had_jam = |days: u32| {
            let then = at.plus_seconds(-DAY_S * f64::from(days));
            let is_then =
                |jam: &JamSpan| jam.detected.since(then) <= SAME_TIME && then.since(jam.last_slow) <= SAME_TIME;
            self.0.iter().any(is_then) && local_clock.is_day_off(then.seconds()) == is_day_off
        };
        (1..=DAYS_COMPARED).map(|days| u32::from(had_jam(days))).sum()
    }

    /// Extends the latest jam, unless that has ended.
    fn add(&mut self, jam: JamSpan) {
        match self.0.last_mut() {
            Some(latest) if jam.detected.since(latest.last_slow) <= JAM_END => {
                latest.last_slow = latest.last_slow.max(jam.last_slow);
                latest.lowest_kmh = latest.lowest_kmh.min(jam.lowest_kmh);
            }
            _ => self.0.push(jam),
        }
        if self.0.len() > JAMS_KEPT {
            self.0.remove(0);
        }
    }
}
