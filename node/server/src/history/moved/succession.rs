//! Searches the rows of several devices that have had one name as one series. Pure.
//!
//! Where the readings pass from one device to another, the search must see a retirement. Otherwise it would count the
//! difference between two meters as use. The stored retirements are not enough: a successor may report under another
//! name before it takes over, and imported readings may have any time.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_conventions::DeviceId;
use kvarter_conventions::time::DAY_US;
use kvarter_history::{Event, Found, Row, Search, SearchError, Value};

/// A meter counts as being in use between two readings that are at most this far apart.
const PAUSE_MAX_US: i64 = 2 * DAY_US;

/// Runs `find` on `rows`, in which the rows of earlier bearers come first. `is_counter` says whether it computes use.
pub(super) fn search<T>(
    mut rows: Vec<Row>,
    is_counter: bool,
    find: impl FnOnce(Search<'_>) -> Result<(Found, T), SearchError>,
) -> Result<(Found, T), SearchError> {
    if rows.iter().any(|row| row.device_id != rows[0].device_id) {
        if is_counter {
            drop_overlaps(&mut rows);
        }
        rows = separated(rows);
    }
    let (mut found, rest) = find(Search::of_excerpts(&mut rows))?;
    found.events.retain(|row| row.event != Event::Retired || row.value != Value::None);
    found.events.iter_mut().filter(|row| row.event == Event::Moved).for_each(|row| row.event = Event::Retired);
    Ok((found, rest))
}

/// Drops the readings that a meter has made while an earlier one was still in use. Readings that alternate between two
/// meters would show no use at all.
fn drop_overlaps(rows: &mut Vec<Row>) {
    let mut order: Vec<Option<DeviceId>> = Vec::new();
    let mut times_us = BTreeMap::<_, Vec<i64>>::new();
    for reading in rows.iter().filter(|row| row.event == Event::Reported) {
        if !order.contains(&reading.device_id) {
            order.push(reading.device_id);
        }
        times_us.entry(reading.device_id).or_default().push(reading.time_us);
    }
    times_us.values_mut().for_each(|times_us| times_us.sort_unstable());
    let is_in_use = |device: &Option<DeviceId>, time_us: i64| {
        let times_us = &times_us[device];
        let (before, after) = times_us.split_at(times_us.partition_point(|other_us| *other_us <= time_us));
        before.last().zip(after.first()).is_some_and(|(before_us, after_us)| after_us - before_us <= PAUSE_MAX_US)
    };
    rows.retain(|row| {
        let mut earlier = order.iter().take_while(|device| **device != row.device_id);
        row.event != Event::Reported || !earlier.any(|device| is_in_use(device, row.time_us))
    });
}

/// Sorts `rows`, and inserts a retirement without a value wherever the readings pass to another device. A stored
/// retirement becomes a move, which ends no value, if another device has reported since. [`search`] reverts both changes
/// in its result.
fn separated(mut rows: Vec<Row>) -> Vec<Row> {
    rows.sort_by_key(|row| row.time_us);
    let mut separated = Vec::with_capacity(rows.len());
    let mut reporting = None;
    for mut row in rows {
        let is_of_other = reporting.is_some_and(|device_id| device_id != row.device_id);
        match row.event {
            Event::Reported => {
                if is_of_other {
                    separated.push(Row { event: Event::Retired, value: Value::None, who: Arc::default(), ..row });
                }
                reporting = Some(row.device_id);
            }
            Event::Retired if is_of_other => row.event = Event::Moved,
            _ => {}
        }
        separated.push(row);
    }
    separated
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::HOUR_US;
    use kvarter_history::{Aggregation, Query};

    use super::*;

    #[test]
    fn a_successor_that_reports_before_it_takes_over_adds_neither_its_count_nor_its_early_use() {
        let row = |id: u64, hour: i64, event: Event, value: Value| Row {
            time_us: hour * HOUR_US,
            event,
            value,
            who: "".into(),
            device_id: DeviceId::from_message(id),
            stated: None,
        };
        let reading =
            |id: u64, hour: i64| row(id, hour, Event::Reported, Value::Number((id * 100) as f64 + hour as f64));
        let mut rows: Vec<Row> = (0..=10).map(|hour| reading(1, hour)).collect();
        rows.push(row(1, 15, Event::Retired, Value::Text("meter".into())));
        rows.extend((5..=20).map(|hour| reading(2, hour)));
        let query = Query {
            from_us: 0,
            until_us: 21 * HOUR_US,
            now_us: 21 * HOUR_US,
            points_max: 1,
            aggregation: Aggregation::Counter,
            minimum: None,
            maximum: None,
            stale_after_us: None,
        };
        let (found, ()) = search(rows, true, |search| Ok((search.summarize(query)?, ()))).unwrap();
        assert_eq!(found.points[0].increase, Some(20.0));
        assert_eq!(
            Vec::from_iter(found.events.iter().map(|row| (row.event, row.time_us))),
            [(Event::Retired, 15 * HOUR_US)]
        );
    }
}
