//! Runs the rule for counters over the rows in and around a span, and gives each point its share of the use. Pure.

use std::collections::BTreeSet;

use kvarter_conventions::counter::{Counter, Mark, Source, Step};

use super::{Point, Query};
use crate::row::{Event, Row};

pub(crate) struct Tally<'a> {
    query: Query,
    /// Where points may begin, unless each reading has its own.
    borders_us: &'a [i64],
    source: Source,
    counter: Counter,
    stretches: Vec<Stretch>,
    has_risen: bool,
}

/// Consecutive steps without a border between them.
struct Stretch {
    sum: Step,
    marks: BTreeSet<Mark>,
}

impl<'a> Tally<'a> {
    pub(crate) fn new(query: Query, borders_us: &'a [i64], source: Source) -> Self {
        Self { query, borders_us, source, counter: Counter::new(source), stretches: Vec::new(), has_risen: false }
    }

    /// Takes rows in the order of time.
    pub(crate) fn push(&mut self, row: &Row) {
        match (row.event, row.value.number()) {
            (Event::Reported, Some(count)) if self.query.trusts(row) => {
                self.counter.push(row.time_us, count).into_iter().for_each(|step| self.add(step));
            }
            (Event::Retired, _) => self.end_counter(),
            _ => {}
        }
    }

    /// Later rows change nothing before this time. `None`: the device has no reading so far.
    pub(crate) fn settled_until_us(&self) -> Option<i64> {
        self.counter.settled_until_us()
    }

    /// Whether any use was settled, also before the span.
    pub(crate) fn has_risen(&self) -> bool {
        self.has_risen
    }

    /// Sets the increase and the marks of each point, for the time that it covers.
    pub(crate) fn share_out(mut self, points: &mut [Point]) {
        self.end_counter();
        for point in points.iter_mut().filter(|point| point.from_us < point.until_us) {
            let span = point.from_us..point.until_us;
            let first = self.stretches.partition_point(|stretch| stretch.sum.until_us <= span.start);
            for stretch in self.stretches[first..].iter().take_while(|stretch| stretch.sum.from_us < span.end) {
                point.increase = sum(point.increase, stretch.sum.amount_in(&span));
                point.marks.extend(&stretch.marks);
            }
        }
    }

    fn end_counter(&mut self) {
        self.counter.pending().into_iter().for_each(|step| self.add(step));
        self.counter = Counter::new(self.source);
    }

    fn add(&mut self, step: Step) {
        self.has_risen |= step.amount > Some(0.0);
        if step.until_us <= self.query.from_us || step.from_us >= self.query.until_us {
            return;
        }
        let has_too_many_readings = self.stretches.len() > self.query.points_max;
        let next_border = self.borders_us.partition_point(|border_us| *border_us < step.until_us);
        let border_us = self.borders_us[next_border - 1];
        match self.stretches.last_mut() {
            Some(last) if has_too_many_readings && last.sum.from_us >= border_us => {
                last.sum.until_us = step.until_us;
                last.sum.amount = sum(last.sum.amount, step.amount);
                last.marks.extend(step.mark);
            }
            _ => self.stretches.push(Stretch { sum: step, marks: step.mark.into_iter().collect() }),
        }
    }
}

/// Of those that are known.
fn sum(one: Option<f64>, other: Option<f64>) -> Option<f64> {
    one.into_iter().chain(other).reduce(|one, other| one + other)
}
