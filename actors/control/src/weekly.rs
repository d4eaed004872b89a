//! The typical week of an attribute: its mean value in each hour, and the standard deviation. Pure.
//!
//! A holiday gets the values of a Sunday, and its readings are not learnt.

use jiff::tz::TimeZone;
use kvarter_conventions::time::{HOUR_US, SECOND_US};
use prost::Message;

use crate::{LocalDays, Time};

const HOURS: usize = 7 * 24;

/// Each value counts for at least one part in this many of its hour, so old ones are forgotten over some months.
const MEMORY: u8 = 40;

/// Hours are local time in the city, with summer time.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct WeeklyProfile {
    #[prost(uint32, tag = "1")]
    attribute: u32,
    /// One for each hour of the week, starting with the first hour of 1970.
    #[prost(float, repeated, tag = "2")]
    means: Vec<f32>,
    #[prost(float, repeated, tag = "3")]
    variances: Vec<f32>,
    /// Number of values so far, up to [`MEMORY`].
    #[prost(bytes = "vec", tag = "4")]
    counts: Vec<u8>,
    /// IANA name of the time zone of these hours; empty: UTC.
    #[prost(string, tag = "5")]
    time_zone: String,
}

/// The typical value of an attribute at some time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Typical {
    pub mean: f64,
    /// Two thirds of all values are closer to the mean.
    pub deviation: f64,
}

impl WeeklyProfile {
    /// That of `attribute` in `profiles`, or a new one.
    pub(crate) fn of(profiles: &mut Vec<Self>, attribute: u32) -> &mut Self {
        let index = profiles.iter().position(|profile| profile.attribute == attribute).unwrap_or_else(|| {
            profiles.push(Self { attribute, ..Self::default() });
            profiles.len() - 1
        });
        &mut profiles[index]
    }

    pub(crate) fn is_of(&self, attribute: u32) -> bool {
        self.attribute == attribute
    }

    /// From now on the profile has the hours of `time_zone`.
    pub(crate) fn observe(&mut self, value: f64, at: Time, time_zone: &TimeZone, days: LocalDays<'_>) {
        let local_hour = local_us(at, time_zone).div_euclid(HOUR_US);
        if !days.is_regular_hour(local_hour) {
            return;
        }
        let hour = hour_of(local_hour);
        // It may be new, or from another program.
        self.means.resize(HOURS, 0.0);
        self.variances.resize(HOURS, 0.0);
        self.counts.resize(HOURS, 0);
        self.move_to(time_zone, at);
        self.counts[hour] = self.counts[hour].saturating_add(1).min(MEMORY);
        #[expect(clippy::cast_possible_truncation, reason = "seven digits are more than is usual")]
        let (value, share) = (value as f32, 1.0 / f32::from(self.counts[hour]));
        let off = value - self.means[hour];
        self.means[hour] += share * off;
        self.variances[hour] = (1.0 - share) * (self.variances[hour] + share * off * off);
    }

    /// Shifts the hours to another time zone, by the difference in local time at `at`.
    fn move_to(&mut self, time_zone: &TimeZone, at: Time) {
        let name = time_zone.iana_name().filter(|name| *name != "UTC").unwrap_or_default();
        if self.time_zone != name {
            let ahead_us = local_us(at, time_zone) - local_us(at, &self.time_zone());
            let hours = hour_of((ahead_us + HOUR_US / 2).div_euclid(HOUR_US));
            self.means.rotate_right(hours);
            self.variances.rotate_right(hours);
            self.counts.rotate_right(hours);
            name.clone_into(&mut self.time_zone);
        }
    }

    fn time_zone(&self) -> TimeZone {
        if self.time_zone.is_empty() { TimeZone::UTC } else { TimeZone::get(&self.time_zone).unwrap_or(TimeZone::UTC) }
    }

    /// Interpolated between the middles of two hours; `None` when one has no values.
    pub(crate) fn at(&self, at: Time, days: LocalDays<'_>) -> Option<Typical> {
        let since_middle_us = local_us(at, &self.time_zone()).saturating_sub(HOUR_US / 2);
        #[expect(clippy::cast_precision_loss, reason = "an hour has few microseconds")]
        let share = since_middle_us.rem_euclid(HOUR_US) as f64 / HOUR_US as f64;
        let before = since_middle_us.div_euclid(HOUR_US);
        let hours = [before, before + 1].map(|hour| hour_of(days.pattern_hour(hour)));
        let between = |of: &[f32]| {
            let [before, after] = hours.map(|hour| of.get(hour).copied().map(f64::from));
            Some(before? * (1.0 - share) + after? * share)
        };
        let is_known = hours.iter().all(|hour| self.counts.get(*hour).is_some_and(|n| *n > 0));
        let typical =
            || Some(Typical { mean: between(&self.means)?, deviation: between(&self.variances)?.max(0.0).sqrt() });
        typical().filter(|_| is_known)
    }
}

/// Local time in a time zone, microseconds since the start of 1970 in local time.
pub(crate) fn local_us(at: Time, time_zone: &TimeZone) -> i64 {
    let moment = jiff::Timestamp::from_microsecond(at.0).unwrap_or_default();
    at.0.saturating_add(i64::from(time_zone.to_offset(moment).seconds()) * SECOND_US)
}

/// Index in its week of an hour since 1970.
fn hour_of(hour: i64) -> usize {
    usize::try_from(hour.rem_euclid(7 * 24)).expect("below the hours of a week")
}

#[cfg(test)]
mod tests {
    use jiff::civil::{Date, date};

    use super::*;

    const PLAIN: LocalDays<'static> = LocalDays::WITHOUT_HOLIDAYS;

    fn copenhagen() -> TimeZone {
        TimeZone::get("Europe/Copenhagen").unwrap()
    }

    fn at(hours: f64) -> Time {
        #[expect(clippy::cast_possible_truncation, reason = "few hours")]
        Time((hours * HOUR_US as f64) as i64)
    }

    /// The time this many minutes after midnight in Copenhagen; of two such times, the first.
    fn on(date: Date, minutes: i8) -> Time {
        let shown = date.at(minutes / 60, minutes % 60, 0, 0);
        Time(shown.to_zoned_datetime(copenhagen()).unwrap().timestamp().as_microsecond())
    }

    /// 100 from eight to nine o'clock in Copenhagen, otherwise 10, for eight weeks until `until`.
    fn mornings(until: Date, time_zone: &TimeZone) -> WeeklyProfile {
        let mut profile = WeeklyProfile::default();
        for hour in (1..=8 * 7 * 24).rev() {
            let at = Time(on(until, 0).0 - hour * HOUR_US + HOUR_US / 2);
            let is_morning = local_us(at, &copenhagen()).div_euclid(HOUR_US).rem_euclid(24) == 8;
            profile.observe(if is_morning { 100.0 } else { 10.0 }, at, time_zone, PLAIN);
        }
        profile
    }

    /// The values at half past seven, eight and nine.
    fn forenoon(profile: &WeeklyProfile, date: Date) -> [f64; 3] {
        [7, 8, 9].map(|hour| profile.at(Time(on(date, 0).0 + hour * HOUR_US + HOUR_US / 2), PLAIN).unwrap().mean)
    }

    #[test]
    fn the_typical_value_is_the_mean_of_that_hour_in_earlier_weeks() {
        let mut profile = WeeklyProfile::default();
        for week in 0..8 {
            for hour in 0..HOURS {
                let (is_noon, stray) = (hour % 24 == 12, if week % 2 == 0 { 2.0 } else { -2.0 });
                let value = if is_noon { 100.0 } else { 10.0 } + stray;
                profile.observe(value, at((week * HOURS + hour) as f64 + 0.5), &TimeZone::UTC, PLAIN);
            }
        }
        let noon = profile.at(at((20 * HOURS + 36) as f64 + 0.5), PLAIN).unwrap();
        assert!((noon.mean - 100.0).abs() < 0.1 && (noon.deviation - 2.0).abs() < 0.1, "{noon:?}");
        let after = profile.at(at((20 * HOURS + 37) as f64), PLAIN).unwrap();
        assert!((after.mean - 55.0).abs() < 0.1, "half way to the next hour: {after:?}");
    }

    #[test]
    fn an_hour_without_readings_has_no_typical_value() {
        let mut profile = WeeklyProfile::default();
        assert_eq!(profile.at(at(0.5), PLAIN), None);
        profile.observe(4.0, at(0.5), &TimeZone::UTC, PLAIN);
        assert_eq!(profile.at(at(0.7), PLAIN), None);
        assert_eq!(profile.at(at(0.5), PLAIN), None);
        profile.observe(6.0, at(1.5), &TimeZone::UTC, PLAIN);
        assert_eq!(profile.at(at(1.0), PLAIN).map(|typical| typical.mean), Some(5.0));
    }

    #[test]
    fn the_profile_follows_local_time_across_a_clock_change() {
        // Summer time starts on 29 March and ends on 25 October.
        for changed in [date(2026, 3, 29), date(2026, 10, 25)] {
            for days_after in [-6, 1, 6] {
                let day = changed + jiff::Span::new().days(days_after);
                let typical = forenoon(&mornings(changed, &copenhagen()), day);
                assert!(typical[1] > 99.0 && typical[0].max(typical[2]) < 11.0, "{day}: {typical:?}");
            }
            let of_utc = forenoon(&mornings(changed, &TimeZone::UTC), changed + jiff::Span::new().days(1));
            assert!(of_utc[1] < 11.0, "without the city's time zone it is an hour off: {of_utc:?}");
        }
    }

    #[test]
    fn a_repeated_local_hour_uses_the_same_slot_and_a_skipped_hour_is_left_out() {
        let mut profile = WeeklyProfile::default();
        // Each hour of a week, starting on a Monday, has its own value.
        for hour in 0..=HOURS {
            let at = Time(on(date(2026, 6, 1), 0).0 + i64::try_from(hour).unwrap() * HOUR_US);
            profile.observe(hour as f64, at, &copenhagen(), PLAIN);
        }
        let typical = |at: Time| profile.at(at, PLAIN).unwrap().mean;
        let sunday = 6.0 * 24.0;
        let first = on(date(2026, 10, 25), 90);
        let shown = [0, 1, 2, 3].map(|hours| typical(Time(first.0 + hours * HOUR_US)) - sunday);
        assert_eq!(shown, [1.0, 2.0, 2.0, 3.0]);
        let last = on(date(2026, 3, 29), 90);
        let shown = [0, 1, 2].map(|hours| typical(Time(last.0 + hours * HOUR_US)) - sunday);
        assert_eq!(shown, [1.0, 3.0, 4.0]);
    }

    #[test]
    fn a_profile_without_a_time_zone_is_migrated_once() {
        for changed in [date(2026, 1, 12), date(2026, 7, 13)] {
            let mut profile = mornings(changed, &TimeZone::UTC);
            // As stored by the older program.
            assert_eq!(profile.time_zone, "");
            let before = forenoon(&profile, changed);
            for minutes in [0, 30] {
                profile.observe(10.0, on(changed, minutes), &copenhagen(), PLAIN);
                assert_eq!((forenoon(&profile, changed), &*profile.time_zone), (before, "Europe/Copenhagen"));
            }
            // A node with another time zone leads for a while.
            let learnt = profile.clone();
            profile.move_to(&TimeZone::get("America/New_York").unwrap(), on(changed, 40));
            assert_eq!(forenoon(&profile, changed), before);
            profile.move_to(&copenhagen(), on(changed, 50));
            assert_eq!(profile, learnt);
        }
    }

    #[test]
    fn a_holiday_is_expected_to_be_like_a_sunday_and_is_not_learnt() {
        let calendar = kvarter_conventions::Calendar::of_country("DK");
        let days = LocalDays(&calendar);
        let mut profile = WeeklyProfile::default();
        let (sunday, easter_monday, monday) = (date(2026, 3, 22), date(2026, 4, 6), date(2026, 4, 13));
        for (date, value) in [(sunday, 10.0), (date(2026, 3, 23), 100.0), (easter_monday, 4.0)] {
            profile.observe(value, on(date, 30), &copenhagen(), days);
            profile.observe(value, on(date, 90), &copenhagen(), days);
        }
        let typical = [easter_monday, monday].map(|date| profile.at(on(date, 60), days).unwrap().mean);
        assert_eq!(typical, [10.0, 100.0]);
    }
}
