//! Reads enough rows before and after a span for the counter rule (`kvarter_conventions::counter`), which turns meter
//! readings into consumption. That way the result does not depend on the span that was asked for.

use std::ops::Range;

use kvarter_conventions::counter::{MEMORY_US, NEIGHBOUR_DISTANCE_MAX_US, Source};
use kvarter_conventions::time::{DAY_US, HOUR_US};

use super::{Search, SearchError};
use crate::row::{Event, Row};
use crate::summary::{Aggregation, Query, Tally};

/// How long a meter typically stands still at most. Most meters rise at least once a day.
pub(super) const TYPICAL_PAUSE_US: i64 = DAY_US;
/// How far to read ahead at first, beyond the first reading after the span. Each further read covers twice as much
/// time.
const FIRST_WINDOW_US: i64 = HOUR_US;

impl<'a> Search<'a> {
    /// Visits the rows of the span, and for a counter also computes its consumption. `before` and `after` are the
    /// nearest rows outside of the span.
    pub(super) fn scan_and_tally<'b>(
        &self,
        query: Query,
        borders_us: &'b [i64],
        [before, after]: [Option<&Row>; 2],
        mut visit: impl FnMut(&Row) -> Result<(), SearchError>,
    ) -> Result<Option<Tally<'b>>, SearchError>
    where
        'a: 'b,
    {
        let span = query.from_us..query.until_us;
        if query.aggregation != Aggregation::Counter {
            return self.scan(span, visit).map(|()| None);
        }
        let mut tally = Tally::new(query, borders_us, self.counted_by).around(self.erased);
        let mut unread_past = None;
        match before.filter(|row| row.event == Event::Reported) {
            None => {}
            Some(before) if self.counted_by == Source::Program => tally.push(before),
            // For a long span, read all the earlier readings that anomaly detection may need before scanning the span.
            // That costs less than finding out later that they are needed, and scanning the span again.
            Some(before) if span.end.saturating_sub(span.start) > MEMORY_US => {
                tally = self.tally_past(query, borders_us, before)?
            }
            Some(before) => {
                self.feed(&mut tally, before.time_us.saturating_sub(TYPICAL_PAUSE_US)..span.start)?;
                unread_past = Some(before);
            }
        }
        self.scan(span.clone(), |row| {
            tally.push(row);
            visit(row)
        })?;
        self.settle(&mut tally, query, after)?;
        if let Some(before) = unread_past
            && !tally.is_plain()
        {
            tally = self.tally_past(query, borders_us, before)?;
            self.feed(&mut tally, span)?;
            self.settle(&mut tally, query, after)?;
        }
        Ok(Some(tally))
    }

    /// Returns a tally that has been fed the counter's past: all readings before the queried span that can affect the
    /// detection of anomalies in it. `before` is the last reading before the span.
    fn tally_past<'b>(&self, query: Query, borders_us: &'b [i64], before: &Row) -> Result<Tally<'b>, SearchError>
    where
        'a: 'b,
    {
        let since = |risen_us: i64| {
            let mut tally = Tally::new(query, borders_us, self.counted_by).around(self.erased);
            self.feed(&mut tally, risen_us.saturating_sub(MEMORY_US)..query.from_us).map(|()| tally)
        };
        let risen_us = before.time_us.saturating_sub(TYPICAL_PAUSE_US);
        let tally = since(risen_us)?;
        if tally.settled_until_us() >= Some(risen_us) && tally.has_risen() {
            return Ok(tally);
        }
        // Anomaly detection needs the readings of the days before the meter last rose. The readings so far show no
        // confirmed rise, so read again from further back.
        since(before.time_us.saturating_sub(NEIGHBOUR_DISTANCE_MAX_US))
    }

    /// Feeds `tally` from `after`, the first reading after the span, until later readings can no longer change the
    /// consumption within the span.
    fn settle(&self, tally: &mut Tally<'_>, query: Query, after: Option<&Row>) -> Result<(), SearchError> {
        let Some(after) = after else { return Ok(()) };
        tally.push(after);
        let end_us = after.time_us.saturating_add(NEIGHBOUR_DISTANCE_MAX_US);
        let mut from_us = after.time_us;
        let mut window_us = FIRST_WINDOW_US;
        while from_us < end_us && tally.settled_until_us().is_some_and(|settled_us| settled_us < query.until_us) {
            let until_us = from_us.saturating_add(window_us).min(end_us);
            self.feed(tally, from_us..until_us)?;
            from_us = until_us;
            window_us *= 2;
        }
        Ok(())
    }

    fn feed(&self, tally: &mut Tally<'_>, span: Range<i64>) -> Result<(), SearchError> {
        self.scan(span, |row| {
            tally.push(row);
            Ok(())
        })
    }
}

#[cfg(test)]
mod tests {
    use std::ops::RangeInclusive;

    use kvarter_conventions::counter::Mark;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::{Bearing, Point, SegmentStore, Series, Value};

    const HOURS: i64 = 20 * 24;

    /// Returns hourly meter readings of lamps that use 7 kWh in each of 14 hours a day. The meter has the given `fault`
    /// from the hour `begin` on.
    fn cabinet(fault: u8, begin: i64, hours: i64) -> Vec<Row> {
        let count = |hour: i64| 5e3 + (hour / 24 * 98 + (hour % 24).min(14) * 7) as f64;
        let shown = |hour: i64| match fault {
            _ if hour < begin => count(hour),
            0 => count(hour) - count(begin),
            1 => count(hour) + 400.0,
            2 => count(hour) - 3e3,
            3 => count(begin.max(hour / 24 * 24)),
            _ if hour >= begin + hours => count(hour),
            4 => 0.0,
            5 => 9e6,
            _ => count(begin),
        };
        let row = |hour: i64| Row {
            time_us: hour * HOUR_US,
            event: Event::Reported,
            value: Value::Number(shown(hour)),
            who: "".into(),
            device_id: None,
            stated: None,
        };
        (0..=HOURS).map(row).collect()
    }

    fn query(from_us: i64, until_us: i64, points_max: usize) -> Query {
        let aggregation = Aggregation::Counter;
        Query {
            from_us,
            until_us,
            now_us: HOURS * HOUR_US,
            points_max,
            aggregation,
            minimum: None,
            maximum: None,
            stale_after_us: None,
        }
    }

    fn total(points: &[Point]) -> f64 {
        points.iter().filter_map(|point| point.increase).sum()
    }

    /// The use in each of the `hours` and whether it is a standstill, as the `rows` up to the hour `last` show them.
    fn by_hour(rows: &[Row], last: i64, hours: Range<i64>) -> (Vec<(f64, bool)>, Bearing) {
        let mut rows = Vec::from_iter(rows.iter().filter(|row| row.time_us <= last * HOUR_US).cloned());
        let search = Search::of_excerpts(&mut rows).counted_by(Source::meter("KWH"));
        let borders_us = Vec::from_iter((hours.start..=hours.end).map(|hour| hour * HOUR_US));
        let query = query(hours.start * HOUR_US, hours.end * HOUR_US, 1);
        let (found, bearing) = search.periods_with_bearing(query, &borders_us).unwrap();
        let uses = found.points.iter().map(|it| (it.increase.unwrap_or(0.0), it.marks.contains(&Mark::Still)));
        (uses.collect(), bearing)
    }

    #[test]
    fn reading_one_day_before_the_span_is_enough_unless_the_meter_has_a_fault() {
        let borders_us = [24 * HOUR_US, 48 * HOUR_US];
        for (fault, begin) in (0..7).map(|fault| (fault, 28)).chain([(0, HOURS)]) {
            let mut tally = Tally::new(query(borders_us[0], borders_us[1], 1), &borders_us, Source::meter("KWH"));
            cabinet(fault, begin, 5).iter().for_each(|row| tally.push(row));
            assert_eq!(tally.is_plain(), begin == HOURS, "{fault}");
        }
    }

    #[test]
    fn a_past_period_in_which_the_readings_begin_or_end_is_marked() {
        let dir = tempfile::tempdir().unwrap();
        let store = SegmentStore::open(dir.path()).unwrap();
        let series = Series { device: "a/cabinet", attribute: "energyConsumed" };
        let rows = cabinet(0, HOURS, 0)[5..60].to_vec();
        let search = Search::new(&store, rows, series, &|| false).counted_by(Source::meter("KWH"));
        let borders_us = [0, 24, 48, 72].map(|hour| hour * HOUR_US);
        for (now_hour, expected) in [(72, [true, false, true]), (60, [true, false, false])] {
            let query = Query { now_us: now_hour * HOUR_US, ..query(0, borders_us[3], 1) };
            let days = search.summarize_periods(query, &borders_us).unwrap().points;
            assert_eq!(Vec::from_iter(days.iter().map(|day| day.marks.contains(&Mark::Missing))), expected);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(28) })]

        #[test]
        fn moving_a_device_to_a_new_name_changes_no_summary(
            fault in 0..7_u8,
            begin in 240..300_i64,
            hours in 1..100_i64,
            moved in 230..330_usize,
            from in 220..340_i64,
        ) {
            let mut rows = cabinet(fault, begin, hours);
            let borders_us = [from, from + 5, from + 24].map(|hour| hour * HOUR_US + 1);
            for aggregation in [Aggregation::Counter, Aggregation::Mean, Aggregation::Balance] {
                let query = Query { aggregation, ..query(borders_us[0], borders_us[2], 1) };
                let mut joined = Vec::new();
                // Split the rows as renaming the device does, with one reading stored under both names.
                for mut of_name in [rows[moved..].to_vec(), rows[..=moved].to_vec()] {
                    let search = Search::of_excerpts(&mut of_name);
                    joined.extend(search.excerpt(search.needed_span(query).unwrap()).unwrap().events);
                }
                let summary = |rows: &mut Vec<Row>| {
                    let search = Search::of_excerpts(rows).counted_by(Source::meter("KWH"));
                    search.summarize_periods(query, &borders_us).unwrap()
                };
                prop_assert_eq!(summary(&mut joined), summary(&mut rows));
            }
        }

        #[test]
        fn a_reading_changes_earlier_use_only_where_its_bearing_says_so(
            fault in 0..7_u8,
            begin in 240..300_i64,
            hours in 1..100_i64,
        ) {
            // For a week after a meter has turned to daily renewals, the hours of its use depend on the queried span.
            let rows = cabinet(fault, if fault == 3 { 0 } else { begin }, hours);
            for hour in [begin, begin + 30, begin + hours].into_iter().flat_map(|first| first..first + 8) {
                let (_, bearing) = by_hour(&rows, hour, hour - 1..hour);
                let [before, after] = [hour - 1, hour].map(|last| by_hour(&rows, last, 200..hour - 1).0);
                let changed = before.iter().zip(&after).position(|(before, after)| before != after);
                if let Some(changed_us) = changed.map(|index| (200 + index as i64) * HOUR_US) {
                    let is_revised = |it: &RangeInclusive<i64>| it.contains(&changed_us) && *it.end() == hour * HOUR_US;
                    prop_assert!(bearing.open_from_us.is_some_and(|it| it <= changed_us), "{hour}: {bearing:?}");
                    prop_assert!(bearing.revised_us.as_ref().is_some_and(is_revised), "{hour}: {bearing:?}");
                }
            }
        }

        #[test]
        fn consumption_depends_neither_on_the_queried_span_nor_on_how_it_is_divided(
            fault in 0..7_u8,
            begin in 240..300_i64,
            hours in 1..100_i64,
            offset in -2..3_i64,
            points_max in 1..100_usize,
        ) {
            let dir = tempfile::tempdir().unwrap();
            let store = SegmentStore::open(dir.path()).unwrap();
            let series = Series { device: "a/cabinet", attribute: "energyConsumed" };
            let rows = cabinet(fault, begin, hours);
            let search = Search::new(&store, rows, series, &|| false).counted_by(Source::meter("KWH"));
            let borders_us = [0, begin + offset, begin + hours + offset, HOURS].map(|hour| hour * HOUR_US);
            let all = search.summarize_periods(query(0, HOURS * HOUR_US, 1), &borders_us).unwrap().points;
            for (point, span) in all.iter().zip(borders_us.windows(2)) {
                let alone = search.summarize_periods(query(span[0], span[1], 1), span).unwrap().points;
                prop_assert!((total(&alone) - point.increase.unwrap_or(0.0)).abs() < 1e-6, "{alone:?} {point:?}");
                prop_assert_eq!(&alone[0].marks, &point.marks);
            }
            let parts = search.summarize(query(0, HOURS * HOUR_US, points_max)).unwrap().points;
            prop_assert!((total(&parts) - total(&all)).abs() < 1e-6);
            let is_complete = all.iter().flat_map(|point| &point.marks).copied().all(Mark::is_complete);
            let missing = (20.0 * 98.0 - total(&all)).round();
            prop_assert!(missing == 0.0 || missing == 7.0 && !is_complete, "{all:?}");
        }
    }
}
