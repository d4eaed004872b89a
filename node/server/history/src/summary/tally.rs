//! Turns the counter readings in and around a queried time span into consumption, with `kvarter_conventions::counter`,
//! and gives each point of the result its share. Pure.

use std::collections::BTreeSet;
use std::ops::Range;

use kvarter_conventions::ErasedSpans;
use kvarter_conventions::counter::{Counter, LOOKAHEAD, Mark, Source, Step};
use kvarter_conventions::time::DAY_US;

use super::bearing::BearingFinder;
use super::{Bearing, Point, Query};
use crate::row::{Event, Role, Row};

/// If a counter stands still or has no readings for longer than this, its consumption can be computed only with the
/// readings of the days before.
const PLAIN_STEP_MAX_US: i64 = DAY_US;

pub(crate) struct Tally<'a> {
    query: Query,
    /// The times that divide the queried span into buckets, one for each point of the result. They are ignored while
    /// the result has a point for every reading.
    borders_us: &'a [i64],
    source: Source,
    counter: Counter,
    stretches: Vec<Stretch>,
    course: Course,
    /// The times whose consumption the supplier has estimated, in ascending order.
    estimates_us: Vec<Range<i64>>,
    /// The count of the last reading, if that has stated use.
    stated_count: Option<f64>,
    erased: &'a ErasedSpans,
    bearing: BearingFinder,
}

/// Statistics about how a counter has changed up to the end of the queried span. They show whether older readings are
/// needed to compute its consumption.
#[derive(Clone, Copy, Default)]
struct Course {
    rises: usize,
    fastest_per_us: f64,
    was_rising: bool,
    /// Whether the counter rose twice in a row before the queried span. That rules out a meter that reports often but
    /// updates its value only rarely.
    has_risen_twice: bool,
    has_doubt: bool,
}

impl Course {
    fn add(&mut self, step: Step, query: Query) {
        // Ignore changes after the queried span, unless the counter was standing still: the next rise may then include
        // consumption from within the span.
        if step.from_us >= query.until_us && self.was_rising {
            return;
        }
        let duration_us = step.until_us.saturating_sub(step.from_us);
        let per_us = step.amount.unwrap_or(0.0) / duration_us as f64;
        let is_rising = per_us > 0.0;
        if step.until_us <= query.from_us {
            self.rises += usize::from(is_rising);
            self.has_risen_twice |= is_rising && self.was_rising;
        } else {
            // A fast rise after a pause is doubtful: the counter may have caught up after standing still.
            self.has_doubt |= !self.was_rising && per_us > 2.0 * self.fastest_per_us;
        }
        self.has_doubt |= step.mark.is_some() || duration_us > PLAIN_STEP_MAX_US;
        if self.was_rising {
            self.fastest_per_us = self.fastest_per_us.max(per_us);
        }
        self.was_rising = is_rising;
    }
}

/// Consecutive changes of a counter that fall into the same time bucket of the result, and so are added up.
struct Stretch {
    sum: Step,
    marks: BTreeSet<Mark>,
    /// The end of the time bucket. A change of the counter that ends later is not added to this sum.
    border_us: i64,
}

impl<'a> Tally<'a> {
    pub(crate) fn new(query: Query, borders_us: &'a [i64], source: Source) -> Self {
        Self {
            query,
            borders_us,
            source,
            counter: Counter::new(source),
            stretches: Vec::new(),
            course: Course::default(),
            estimates_us: Vec::new(),
            stated_count: None,
            erased: ErasedSpans::NONE,
            bearing: BearingFinder::default(),
        }
    }

    pub(crate) fn around(self, erased: &'a ErasedSpans) -> Self {
        Self { erased, ..self }
    }

    /// Whether `row` is a plain count, and some of the time since the previous one is erased.
    fn follows_erasure(&self, row: &Row) -> bool {
        let is_erased = |from_us: i64| self.erased.overlaps(row.device_id, "", from_us..row.time_us);
        row.stated.is_none() && self.counter.read_until_us().is_some_and(is_erased)
    }

    /// Adds the next row. Rows must be pushed in the order of time.
    pub(crate) fn push(&mut self, row: &Row) {
        match row.event {
            Event::Reported if self.query.trusts(row) => {
                if row.is_estimated() {
                    self.note_estimate(row);
                }
                let steps = match row.value.number() {
                    Some(count) if self.follows_erasure(row) => self.counter.push_after_gap(row.time_us, count),
                    // An import has let its counts lead up to this one, although the time between them had use too.
                    Some(count) if row.stated.is_none() && !row.is_summed() && self.stated_count == Some(count) => {
                        self.counter.push_after_gap(row.time_us, count)
                    }
                    _ => count(&mut self.counter, row),
                };
                self.stated_count = row.stated.and(row.value.number());
                self.bearing.add(row, &self.counter, &steps, self.query.from_us);
                steps.into_iter().for_each(|step| self.add(step));
            }
            Event::Retired => self.end_counter(),
            _ => {}
        }
    }

    /// Returns the time up to which the computed consumption is final, whatever readings follow. Returns `None` if the
    /// device has no reading so far.
    pub(crate) fn settled_until_us(&self) -> Option<i64> {
        self.counter.settled_until_us()
    }

    pub(crate) fn into_bearing(self) -> Bearing {
        self.bearing.found
    }

    /// Whether the counter has risen before the queried span. Suspicious changes that await confirmation by further
    /// readings do not count.
    pub(crate) fn has_risen(&self) -> bool {
        self.course.rises > 0
    }

    /// Whether the counter has risen steadily and without anomalies. If so, loading older readings would not change the
    /// consumption computed for the queried span.
    pub(crate) fn is_plain(&self) -> bool {
        let mut course = self.course;
        self.counter.pending().into_iter().for_each(|step| course.add(step, self.query));
        course.rises > LOOKAHEAD && course.has_risen_twice && !course.has_doubt
    }

    /// Sets each point's consumption (`increase`) and anomalies (`marks`), for the time that the point covers.
    pub(crate) fn share_out(&mut self, points: &mut [Point]) {
        self.end_counter();
        for point in points.iter_mut().filter(|point| point.from_us < point.until_us) {
            let span = point.from_us..point.until_us;
            for stretch in self.stretches_in(&span) {
                point.increase = sum(point.increase, stretch.sum.amount_in(&span));
                point.marks.extend(&stretch.marks);
            }
            let next = self.estimates_us.partition_point(|estimate| estimate.end <= span.start);
            if self.estimates_us.get(next).is_some_and(|estimate| estimate.start < span.end) {
                point.marks.insert(Mark::Estimated);
            }
        }
    }

    /// Marks each past period as incomplete if the meter's readings cover only a part of it. Call this after
    /// [`Self::share_out`] has set the consumption of the periods.
    pub(crate) fn mark_partial(&self, periods: &mut [Point]) {
        if self.source == Source::Program {
            return;
        }
        for period in
            periods.iter_mut().filter(|period| period.increase.is_some() && period.until_us <= self.query.now_us)
        {
            let span = period.from_us..period.until_us;
            let shared_us = |it: &Stretch| it.sum.until_us.min(span.end) - it.sum.from_us.max(span.start);
            if self.stretches_in(&span).map(shared_us).sum::<i64>() < span.end - span.start {
                period.marks.insert(Mark::Missing);
            }
        }
    }

    fn stretches_in(&self, span: &Range<i64>) -> impl Iterator<Item = &Stretch> {
        let first = self.stretches.partition_point(|stretch| stretch.sum.until_us <= span.start);
        self.stretches[first..].iter().take_while(|stretch| stretch.sum.from_us < span.end)
    }

    /// Notes that the consumption up to `reading` is estimated.
    fn note_estimate(&mut self, reading: &Row) {
        let until_us = reading.time_us;
        let from_us = self.counter.read_until_us().max(reading.stated.map(|stated| stated.start_us));
        let Some(from_us) = from_us.filter(|from_us| *from_us < until_us) else { return };
        match self.estimates_us.last_mut() {
            Some(last) if last.end == from_us => last.end = until_us,
            _ => self.estimates_us.push(from_us..until_us),
        }
    }

    fn end_counter(&mut self) {
        self.counter.pending().into_iter().for_each(|step| self.add(step));
        self.counter = Counter::new(self.source);
    }

    fn add(&mut self, step: Step) {
        self.course.add(step, self.query);
        if step.until_us <= self.query.from_us || step.from_us >= self.query.until_us {
            return;
        }
        let has_too_many_readings = self.stretches.len() > self.query.points_max;
        match self.stretches.last_mut() {
            Some(last) if has_too_many_readings && step.until_us <= last.border_us => {
                last.sum.until_us = step.until_us;
                last.sum.amount = sum(last.sum.amount, step.amount);
                last.marks.extend(step.mark);
            }
            _ => {
                let next = self.borders_us.partition_point(|border_us| *border_us <= step.from_us);
                let border_us = self.borders_us.get(next).copied().unwrap_or(i64::MAX);
                self.stretches.push(Stretch { sum: step, marks: step.mark.into_iter().collect(), border_us });
            }
        }
    }
}

/// Passes a valid reading to `counter`, and returns the amounts of consumption that later readings can no longer
/// change.
pub(crate) fn count(counter: &mut Counter, reading: &Row) -> Vec<Step> {
    match (reading.value.number(), reading.role()) {
        (Some(count), _) if let Some(stated) = reading.stated => {
            counter.push_use(stated.start_us..reading.time_us, stated.amount, count)
        }
        (Some(count), Role::Last(_)) => counter.push_last_of_several(reading.time_us, count),
        (Some(count), _) if reading.is_after_gap() => counter.push_after_gap(reading.time_us, count),
        (Some(count), _) if reading.is_summed() => counter.push_stated(reading.time_us, count),
        (Some(count), _) => counter.push(reading.time_us, count),
        (None, _) => Vec::new(),
    }
}

/// Adds the amounts that are known. Returns `None` only if both are unknown.
fn sum(one: Option<f64>, other: Option<f64>) -> Option<f64> {
    one.into_iter().chain(other).reduce(|one, other| one + other)
}
