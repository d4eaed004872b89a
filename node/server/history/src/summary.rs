//! Summarises the rows of a series as points. Pure; its memory depends on the number of points, not of rows.
//!
//! A value holds from its reading until the next one, the retirement of the device, or the present, but no longer than
//! its [`Validity`] allows. Uncertain values and numbers outside of the attribute's range count in no summary.

mod bearing;
mod part;
mod periods;
mod tally;
mod validity;

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

pub use bearing::Bearing;
use kvarter_conventions::counter::Mark;
use kvarter_conventions::{DeviceId, ErasedSpans};
use part::{Balance, Part};
pub(crate) use periods::Periods;
pub(crate) use tally::{Tally, count};
pub(crate) use validity::Validity;

use crate::row::{Event, Role, Row, Stated, Value};
use crate::search::SearchError;

/// Limits for the number and the total size of the events in an answer. The oldest events are dropped until the rest
/// fit.
const EVENTS_MAX: usize = 10_000;
const EVENTS_BYTES_MAX: usize = 2 << 20;
/// Limit for the texts of all points together. With the events, an answer then stays below the 16 MiB of a message
/// between nodes.
const TEXTS_BYTES_MAX: usize = 8 << 20;

/// How the values within one point's time span are summarised.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Aggregation {
    /// The time-weighted mean.
    Mean,
    /// For levels in decibels: the time-weighted mean of their energy.
    Decibel,
    /// For angles in degrees: the time-weighted circular mean. `minimum` is the attribute's smallest valid value. If it
    /// is -1, a reading of -1 means that the direction is unknown. If it is below -1, such as -180, the results range
    /// from `minimum` upwards instead of from 0.
    Direction { minimum: f64 },
    /// For a counter: the mean, and also [`Point::increase`] and [`Point::marks`].
    Counter,
    /// For a total that may also fall: the mean, and also [`Point::increase`]. The total changes only at its readings,
    /// and is never reset.
    Balance,
    /// For discrete states: the mean, and also [`Point::states`].
    State,
}

#[derive(Clone, Copy, Debug)]
pub struct Query {
    pub from_us: i64,
    /// The exclusive end of the span. It must be after `from_us`.
    pub until_us: i64,
    pub now_us: i64,
    /// Maximum number of points in the answer. It must be at least 1.
    pub points_max: usize,
    pub aggregation: Aggregation,
    /// The valid range of the attribute. Readings outside of it count in no summary.
    pub minimum: Option<f64>,
    pub maximum: Option<f64>,
    /// The age at which a value becomes stale and stops counting. `None`: never. It does not apply to counters and
    /// balances.
    pub stale_after_us: Option<i64>,
}

impl Query {
    pub(crate) fn validity(&self) -> Validity {
        Validity::of(self.aggregation, self.stale_after_us)
    }

    /// Whether a reading counts in summaries.
    pub(crate) fn trusts(&self, reading: &Row) -> bool {
        !reading.is_uncertain() && !self.is_out_of_range(&reading.value)
    }

    /// Whether `row` ends the previous value, although it counts in no summary itself.
    pub(crate) fn is_value_ended_by(&self, row: &Row) -> bool {
        self.validity().is_ended_by(row, self.trusts(row))
    }

    /// Returns the start of the part with this index, when the span is divided into `points_max` equal parts.
    pub(crate) fn part_start_us(&self, index: u128) -> i64 {
        let width_us = u128::from(self.until_us.abs_diff(self.from_us));
        let offset_us = u64::try_from((index * width_us).div_ceil(self.points_max as u128)).expect("within the span");
        self.from_us.saturating_add_unsigned(offset_us)
    }

    fn is_out_of_range(&self, value: &Value) -> bool {
        let Some(number) = value.number() else { return false };
        self.minimum.is_some_and(|minimum| number < minimum) || self.maximum.is_some_and(|maximum| number > maximum)
    }
}

/// One point of a search result: a single reading, or the summary of the readings in a part of the queried time span.
#[derive(Clone, Debug, PartialEq)]
pub struct Point {
    /// When the last reading was observed, and its value.
    pub time_us: i64,
    pub value: Value,
    /// The minimum, mean and maximum in the point's time span. They include the last value from before the span, which
    /// applies until the first reading or until it is stale. They are 0 if there is no numeric value.
    pub minimum: f64,
    pub mean: f64,
    pub maximum: f64,
    /// Number of readings that the point summarises.
    pub count: u64,
    /// The time span that the point summarises. For a counter, it is the span to which its increase belongs.
    pub from_us: i64,
    pub until_us: i64,
    /// The change of a counter or another running total in this span. `None` for other series, or if the change is
    /// unknown.
    pub increase: Option<f64>,
    /// The anomalies of a counter in this span, such as a reset or an overflow.
    pub marks: BTreeSet<Mark>,
    /// How long the series had each value, in the order in which the values first appeared. Empty for a single reading.
    pub states: Vec<State>,
    /// Whether the point is a single reading of uncertain quality.
    pub is_uncertain: bool,
    /// Whether the point is a single reading outside of the attribute's range. [`Found::mark_out_of_range`] sets it.
    pub is_out_of_range: bool,
    /// If the point is a single reading that was imported in bulk, the id of that import.
    pub import: Option<String>,
    /// Whether the point is a single counter reading that follows a gap: its value does not include what was consumed
    /// since the previous reading.
    pub is_after_gap: bool,
    /// Whether the point is a single counter reading up to which the supplier has estimated the consumption.
    pub is_estimated: bool,
    /// Whether that estimate is part of a longer, measured amount that agrees with it.
    pub is_confirmed: bool,
    /// Whether the point is a single reading that was delivered as a correction.
    pub is_correction: bool,
    /// Whether the point is a single count that an import has summed without stating the use.
    pub is_summed: bool,
    /// If the point is a single count, the use that a supplier has stated up to it.
    pub stated: Option<Stated>,
    /// The device that reported `value`.
    pub device_id: Option<DeviceId>,
}

/// How long the series had one particular value within a point's time span.
#[derive(Clone, Debug, PartialEq)]
pub struct State {
    /// The value. If a point has too many different values, [`Value::None`] stands for all further ones.
    pub value: Value,
    pub duration_us: i64,
}

/// The result of a search: the points and events of one series in a time span.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Found {
    /// The last good reading before the span, unless an untrusted one has ended it. It may be stale.
    pub initial: Option<Point>,
    /// The points, sorted by time. Each reading is a point of its own if there are few enough. Parts of the span
    /// without readings have no point.
    pub points: Vec<Point>,
    /// The rows that are not readings, such as desired values, commands and retirements, sorted by time.
    pub events: VecDeque<Row>,
    /// Number of older events that were left out to limit the size of the answer.
    pub events_omitted: u64,
    /// Numbers of readings that count in no summary, because they are out of range or of uncertain quality.
    pub out_of_range: u64,
    pub uncertain: u64,
    /// The time at which the next page of readings begins, if there is one.
    pub next_us: Option<i64>,
    /// For a search that summarises given periods: whether all the data had at least hourly resolution. It is false if
    /// some of the data survives only as daily summaries.
    pub has_all_hours: bool,
    /// For a page of readings: the times whose readings have been replaced by summaries, in ascending order.
    pub summarised: Vec<Summarised>,
}

/// The time that a stored summary covers. Other readings within it count in no answer.
#[derive(Clone, Debug, PartialEq)]
pub struct Summarised {
    /// The times of the first and the last of the summarised readings.
    pub first_us: i64,
    pub last_us: i64,
    pub import: Option<String>,
}

impl Summarised {
    pub(crate) fn of(row: &Row) -> Option<Self> {
        Some(Self { first_us: row.time_us, last_us: row.covers_until_us()?, import: row.import().map(str::to_owned) })
    }
}

impl Found {
    /// Marks the points whose value is outside of the range that `query` states.
    pub fn mark_out_of_range(&mut self, query: Query) {
        for point in &mut self.points {
            point.is_out_of_range = query.is_out_of_range(&point.value);
        }
    }

    /// Marks the first count after each erased span as following a gap. The points must be all readings since `from_us`.
    pub fn mark_erased_gaps(&mut self, mut from_us: i64, erased: &ErasedSpans) {
        for point in self.points.iter_mut().filter(|point| !point.is_uncertain && !point.is_out_of_range) {
            let ends_span = |span: &Range<i64>| (from_us..=point.time_us).contains(&span.end);
            point.is_after_gap |= point.stated.is_none() && erased.of(point.device_id, "").iter().any(ends_span);
            from_us = point.time_us + 1;
        }
    }

    fn count_untrusted(&mut self, reading: &Row) {
        if reading.is_uncertain() {
            self.uncertain += 1;
        } else {
            self.out_of_range += 1;
        }
    }
}

/// Summarises the time from the first of `readings` to the last. `readings` must not be empty. Also returns for how
/// many microseconds of that time a value held.
pub(crate) fn of_readings(readings: &[Row], aggregation: Aggregation, validity: Validity) -> (Point, f64) {
    let mut part = Part::new(i64::MIN..i64::MAX, &readings[0], aggregation);
    for pair in readings.windows(2) {
        part.hold(&pair[0], pair[1].time_us.min(validity.end_us(&pair[0])));
    }
    readings.iter().for_each(|reading| part.add(reading, None));
    let held_us = part.weight_us;
    (part.finish(), held_us)
}

pub(crate) struct Summarizer {
    query: Query,
    found: Found,
    /// A point for each reading. It becomes `None` once there are too many readings, or a row is a stored summary.
    singles: Option<Points>,
    parts: Points,
    open: Option<Part>,
    /// The end of the time span of the last finished point in `parts`.
    closed_us: i64,
    /// The latest reading, whose value holds until the next one.
    held: Option<Row>,
    /// The time beyond which `held` does not hold, even without a next reading.
    valid_until_us: i64,
    balance: Balance,
    events_bytes: usize,
}

impl Summarizer {
    /// Begins a summary for `query`. `before` is the last reading or retirement before the span.
    pub(crate) fn new(query: Query, before: Option<Row>) -> Self {
        let balance = Balance::new(query.aggregation, before.as_ref());
        let initial = before.filter(|row| row.event == Event::Reported && query.trusts(row));
        Self {
            query,
            found: Found { initial: initial.as_ref().map(Point::of), ..Found::default() },
            // A query for one point never returns a single reading. It gets a summary of the whole span, which also
            // counts the last value from before the span.
            singles: (query.points_max > 1).then(Points::default),
            parts: Points::default(),
            open: None,
            closed_us: query.from_us,
            valid_until_us: initial.as_ref().map_or(i64::MIN, |row| query.validity().end_us(row)),
            held: initial,
            balance,
            events_bytes: 0,
        }
    }

    /// Adds the next row of the span. Rows must be pushed in the order of time.
    pub(crate) fn push(&mut self, row: Row) -> Result<(), SearchError> {
        match row.event {
            Event::Reported => return self.push_reading(row),
            Event::Retired => {
                self.end_held(row.time_us);
                self.balance.set(&row);
            }
            Event::Replaced => return Ok(()),
            Event::Desired | Event::Released | Event::Command | Event::Moved => {}
        }
        self.push_event(row);
        Ok(())
    }

    /// Returns the result. For a counter, `next` is the first reading after the span.
    pub(crate) fn finish(mut self, next: Option<&Row>) -> Result<Found, SearchError> {
        if let (Some(open), Some(held), Some(_)) = (&mut self.open, &self.held, next) {
            open.cover_count(held.time_us..self.query.until_us);
        }
        self.end_held(self.query.now_us);
        self.close()?;
        self.found.points = self.singles.unwrap_or(self.parts).points;
        Ok(self.found)
    }

    fn push_reading(&mut self, reading: Row) -> Result<(), SearchError> {
        self.push_single(&reading)?;
        if !self.query.trusts(&reading) {
            self.found.count_untrusted(&reading);
            if self.query.is_value_ended_by(&reading) {
                self.valid_until_us = self.valid_until_us.min(reading.time_us);
            }
            return Ok(());
        }
        let held_until_us = reading.time_us.min(self.valid_until_us);
        if let Some(open) = &mut self.open
            && open.span.end <= reading.time_us
        {
            if let Some(held) = &self.held {
                open.hold(held, held_until_us);
                open.cover_count(held.time_us..open.span.end);
            }
            self.close()?;
        }
        let query = self.query;
        let open = self.open.get_or_insert_with(|| Part::around(&reading, query));
        if let Some(held) = &self.held {
            open.hold(held, held_until_us);
            // Time buckets without readings get no point, so this one also takes the counter's increase during the
            // empty buckets just before it.
            open.cover_count(held.time_us.max(self.closed_us)..reading.time_us);
        } else if let Some(stated) = reading.stated {
            open.cover_count(stated.start_us.max(self.closed_us)..reading.time_us);
        }
        open.add(&reading, self.balance.change_to(&reading));
        self.balance.set(&reading);
        self.valid_until_us = query.validity().end_us(&reading);
        self.held = Some(reading);
        Ok(())
    }

    fn push_single(&mut self, reading: &Row) -> Result<(), SearchError> {
        self.singles
            .take_if(|singles| singles.points.len() == self.query.points_max || reading.role() != Role::Reading);
        let Some(singles) = &mut self.singles else { return Ok(()) };
        let mut point = Point::of(reading);
        let from_us = self.held.as_ref().map(|held| held.time_us).or(reading.stated.map(|stated| stated.start_us));
        let from_us = from_us.map_or(reading.time_us, |from_us| from_us.max(self.query.from_us));
        if self.query.trusts(reading) {
            point.increase = self.balance.change_to(reading);
            if point.increase.is_some() || self.query.aggregation == Aggregation::Counter {
                point.from_us = from_us;
            }
        }
        singles.push(point)
    }

    fn end_held(&mut self, until_us: i64) {
        if let (Some(held), Some(open)) = (self.held.take(), &mut self.open) {
            open.hold(&held, until_us.min(self.valid_until_us));
        }
    }

    fn close(&mut self) -> Result<(), SearchError> {
        let Some(part) = self.open.take() else { return Ok(()) };
        self.closed_us = part.span.end;
        self.parts.push(part.finish())
    }

    fn push_event(&mut self, event: Row) {
        self.events_bytes += event.bytes();
        self.found.events.push_back(event);
        while self.found.events.len() > EVENTS_MAX || self.events_bytes > EVENTS_BYTES_MAX {
            self.events_bytes -= self.found.events.pop_front().map_or(0, |oldest| oldest.bytes());
            self.found.events_omitted += 1;
        }
    }
}

impl Point {
    pub(crate) fn of(reading: &Row) -> Self {
        let number = reading.value.number().unwrap_or(0.0);
        Self {
            time_us: reading.time_us,
            value: reading.value.clone(),
            minimum: number,
            mean: number,
            maximum: number,
            count: 1,
            from_us: reading.time_us,
            until_us: reading.time_us,
            increase: None,
            marks: BTreeSet::new(),
            states: Vec::new(),
            is_uncertain: reading.is_uncertain(),
            is_out_of_range: false,
            import: reading.import().map(str::to_owned),
            is_after_gap: reading.is_after_gap(),
            is_estimated: reading.is_estimated(),
            is_confirmed: reading.interval().is_some_and(|interval| interval.is_confirmed),
            is_correction: reading.is_correction(),
            is_summed: reading.is_summed(),
            stated: reading.stated,
            device_id: reading.device_id,
        }
    }
}

/// A list of points that limits the total size of their texts, so that they fit into an answer.
#[derive(Default)]
struct Points {
    points: Vec<Point>,
    texts_bytes: usize,
}

impl Points {
    fn push(&mut self, point: Point) -> Result<(), SearchError> {
        let values = point.states.iter().map(|state| &state.value).chain([&point.value]);
        self.texts_bytes += values.map(Value::text_bytes).sum::<usize>();
        self.points.push(point);
        if self.texts_bytes > TEXTS_BYTES_MAX { Err(SearchError::AnswerTooLarge) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests;
