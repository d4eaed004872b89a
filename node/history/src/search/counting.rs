//! Reads as much before and after a span as the rule for counters needs, so that use does not depend on the span.

use std::ops::Range;

use kvarter_conventions::counter::{MEMORY_US, Source};

use super::{NEIGHBOUR_DISTANCE_MAX_US, Search, SearchError};
use crate::row::{Event, Row};
use crate::summary::{Aggregation, Found, Query, Tally};

/// Most meters have risen within this time before any reading: a day.
const USUAL_PAUSE_US: i64 = 24 * 3_600 * 1_000_000;
/// The first look beyond the next reading: an hour. Each further one is twice as long.
const FIRST_LOOK_US: i64 = 3_600 * 1_000_000;

impl Search<'_> {
    /// A tally that has the rows up to `before`, the last one before the span. `None`: the series is no counter.
    pub(super) fn begin_tally<'b>(
        &self,
        query: Query,
        borders_us: &'b [i64],
        before: Option<&Row>,
    ) -> Result<Option<Tally<'b>>, SearchError> {
        if query.aggregation != Aggregation::Counter {
            return Ok(None);
        }
        let empty = || Tally::new(query, borders_us, self.counted_by);
        let mut tally = empty();
        let Some(before) = before.filter(|row| row.event == Event::Reported) else { return Ok(Some(tally)) };
        if self.counted_by == Source::Program {
            tally.push(before);
            return Ok(Some(tally));
        }
        // The rule's memory ends at the last rise, so a meter that has paused for longer is read again from earlier.
        for pause_us in [USUAL_PAUSE_US, NEIGHBOUR_DISTANCE_MAX_US] {
            let risen_us = before.time_us.saturating_sub(pause_us);
            tally = empty();
            self.feed(&mut tally, risen_us.saturating_sub(MEMORY_US)..query.from_us)?;
            if tally.settled_until_us() >= Some(risen_us) && tally.has_risen() {
                break;
            }
        }
        Ok(Some(tally))
    }

    /// Reads on from `after`, the first reading after the span, until the span is settled. Adds the use to `found`.
    pub(super) fn finish_tally(
        &self,
        query: Query,
        tally: Option<Tally<'_>>,
        after: Option<&Row>,
        mut found: Found,
    ) -> Result<Found, SearchError> {
        let Some(mut tally) = tally else { return Ok(found) };
        if let Some(after) = after {
            tally.push(after);
            let end_us = after.time_us.saturating_add(NEIGHBOUR_DISTANCE_MAX_US);
            let mut from_us = after.time_us;
            let mut look_us = FIRST_LOOK_US;
            while from_us < end_us && tally.settled_until_us().is_some_and(|settled_us| settled_us < query.until_us) {
                let until_us = from_us.saturating_add(look_us).min(end_us);
                self.feed(&mut tally, from_us..until_us)?;
                from_us = until_us;
                look_us *= 2;
            }
        }
        tally.share_out(&mut found.points);
        Ok(found)
    }

    fn feed(&self, tally: &mut Tally<'_>, span: Range<i64>) -> Result<(), SearchError> {
        self.scan(span, |row| {
            tally.push(&row);
            Ok(())
        })
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::counter::Mark;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::{Point, Series, Shelf, Value};

    const HOUR_US: i64 = 3_600_000_000;
    const HOURS: i64 = 20 * 24;

    /// Lamps that use 7 kWh in each of 14 hours a day, with a fault from the hour `begin` on.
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
        };
        (0..=HOURS).map(row).collect()
    }

    fn query(from_us: i64, until_us: i64, points_max: usize) -> Query {
        let aggregation = Aggregation::Counter;
        Query { from_us, until_us, now_us: HOURS * HOUR_US, points_max, aggregation, minimum: None, maximum: None }
    }

    fn total(points: &[Point]) -> f64 {
        points.iter().filter_map(|point| point.increase).sum()
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(28) })]

        #[test]
        fn use_depends_neither_on_the_span_nor_on_its_parts(
            fault in 0..7_u8,
            begin in 240..300_i64,
            hours in 1..100_i64,
            offset in -2..3_i64,
            points_max in 1..100_usize,
        ) {
            let dir = tempfile::tempdir().unwrap();
            let shelf = Shelf::open(dir.path()).unwrap();
            let series = Series { device: "a/cabinet", attribute: "energyConsumed" };
            let rows = cabinet(fault, begin, hours);
            let search = Search::new(&shelf, rows, series, &|| false).counted_by(Source::meter("KWH"));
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
