//! Computes the results of a formula for a span of time, from the history of its inputs.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use kvarter_actors::formula::{Formula, Input, Program, Term, Total, WindowFunction};
use kvarter_conventions::time::{HOUR_US, to_micros};

use super::{Evaluation, TotalKey, finished};
use crate::device::Device;
use crate::directory::DeviceIndex;
use crate::kept::KeptHours;
use crate::sample::{ResultQuality, Sample};
use crate::series::{self, Hours, Series};

/// A series that has to be read from history.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Need {
    pub device: DeviceIndex,
    pub attribute: String,
    /// Whether the use in each hour is needed, and not the readings.
    pub is_use: bool,
}

/// What history has of the inputs of some devices.
pub struct Inputs {
    /// The times of the wanted results.
    pub(super) results: Range<i64>,
    /// The span whose readings are needed, besides the last one before it.
    pub span: Range<i64>,
    /// The hours whose use is needed.
    pub hours: Hours,
    pub(super) offset_us: i64,
    pub(super) now_us: i64,
    /// For each need, which the reader fills: its readings, or a sample for each hour whose use is known. Use is preceded
    /// by any sample at or before the first hour's begin if the counter has an earlier reading.
    pub series: BTreeMap<Need, Series>,
    /// The summaries of released totals, by the device and the name of their series. The reader fills them too.
    pub kept: BTreeMap<(DeviceIndex, String), KeptHours>,
    /// The spans in which the readings of a device are erased.
    pub erased: BTreeMap<DeviceIndex, Vec<Range<i64>>>,
    /// Readings up to this time may have expired.
    pub expired_until_us: Option<i64>,
    /// Up to this time, only daily summaries of the inputs may remain.
    pub only_days_until_us: Option<i64>,
}

pub(super) struct Pass<'a> {
    evaluation: &'a Evaluation,
    inputs: &'a Inputs,
    common: BTreeMap<TotalKey, Rc<Series>>,
}

impl Evaluation {
    /// What the results of `subjects` within `results` need. Hours begin `offset_us` after those of UTC.
    pub fn inputs_for(&self, subjects: &[DeviceIndex], results: Range<i64>, offset_us: i64, now_us: i64) -> Inputs {
        let program = &self.formula().program;
        // An hour's result also takes other values from before its end.
        let reach_us = to_micros(program.reach()) + i64::from(program.is_hourly);
        let span = results.start - reach_us..results.end;
        let hours = Hours::ending_in(&(span.start..span.end.min(now_us + 1)), offset_us);
        let (mut series, mut kept) = (BTreeMap::new(), BTreeMap::new());
        let mut add_kept = |device: DeviceIndex, formula: &Formula| {
            if formula.document.is_released {
                kept.insert((device, formula.document.kept_series()), KeptHours::default());
            }
        };
        let selected = subjects.iter().filter(|subject| self.gives_results(self.formula(), **subject));
        selected.clone().for_each(|subject| add_kept(*subject, self.formula()));
        let mut walk = self.walk(|device, term: &Term, _| {
            series.extend(Need::of(device, term).map(|need| (need, Series::new())));
            term.input().iter().flat_map(|input| &input.formula).for_each(|formula| add_kept(device, formula));
        });
        selected.for_each(|subject| walk.subject(*subject, &(span.start - HOUR_US..span.end)));
        let (erased, expired_until_us, only_days_until_us) = Default::default();
        Inputs { results, span, hours, offset_us, now_us, series, kept, erased, expired_until_us, only_days_until_us }
    }

    /// The results of each of `subjects`, preceded by the sample that holds when their span begins.
    pub fn past(&self, subjects: &[DeviceIndex], inputs: &Inputs) -> Vec<Series> {
        let mut pass = Pass::new(self, inputs);
        let Range { start, end } = inputs.results;
        let of_subject = |subject: &DeviceIndex| {
            let mut series = pass.formula(self.formula(), *subject);
            let end_us =
                self.directory.device(*subject).life.retired_us().map_or(end, |retired_us| end.min(retired_us));
            series.truncate(series.partition_point(|sample| sample.time_us < end_us));
            series.drain(..series.partition_point(|sample| sample.time_us < start).saturating_sub(1));
            series
        };
        subjects.iter().map(of_subject).collect()
    }
}

impl Need {
    /// `None`: `term` reads no history of `device` itself.
    pub(crate) fn of(device: DeviceIndex, term: &Term) -> Option<Self> {
        let stored = term.input().filter(|input| input.formula.is_none() && !input.attribute.property)?;
        Some(need(device, stored, matches!(term, Term::Use(_))))
    }
}

impl<'a> Pass<'a> {
    pub(super) fn new(evaluation: &'a Evaluation, inputs: &'a Inputs) -> Self {
        Self { evaluation, inputs, common: BTreeMap::new() }
    }

    fn formula(&mut self, formula: &Formula, device: DeviceIndex) -> Series {
        if !self.evaluation.gives_results(formula, device) {
            return Series::new();
        }
        let computed = self.computed(formula, device);
        if formula.document.is_released {
            self.evaluation.with_kept(formula, device, computed, self.inputs)
        } else {
            computed
        }
    }

    /// The results that follow from the inputs that history has now.
    pub(super) fn computed(&mut self, formula: &Formula, device: DeviceIndex) -> Series {
        let mut series = self.program(&formula.program, device);
        series.iter_mut().for_each(|sample| *sample = finished(formula, *sample));
        series
    }

    fn program(&mut self, program: &Program, device: DeviceIndex) -> Series {
        let hours = self.inputs.hours;
        let aligned = |term: &Term| {
            let series = self.term(term, device);
            let is_by_hour = term.is_hourly() && series.len() == hours.count;
            if program.is_hourly && !is_by_hour { Rc::new(series::by_hour(&series, hours)) } else { series }
        };
        let terms: Vec<Rc<Series>> = program.terms.iter().map(aligned).collect();
        if terms.is_empty() {
            return vec![Sample::of_program(program, &[], i64::MIN)];
        }
        series::combined(program, &terms.iter().map(|term| &term[..]).collect::<Vec<_>>())
    }

    fn term(&mut self, term: &Term, device: DeviceIndex) -> Rc<Series> {
        Rc::new(match term {
            Term::Total(total) => return self.total(total, device),
            Term::Window(function, length, inner) => {
                let mut series =
                    series::window(*function, to_micros(*length), &self.program(inner, device), inner.is_hourly);
                if inner.is_hourly {
                    series.truncate(self.inputs.hours.count);
                } else if *function == WindowFunction::Lasting {
                    // The time of a `for` is not over while readings for it may still arrive.
                    let known_until_us = self.evaluation.known_until_us(device, self.inputs.now_us);
                    for early in series.iter_mut().filter(|it| it.is_reading && it.time_us > known_until_us) {
                        *early = Sample::without_value(early.time_us, ResultQuality::Pending);
                    }
                }
                series
            }
            Term::Value(input) | Term::Use(input) => match (self.evaluation.source(input, device), &input.formula) {
                (None, _) => vec![Sample::without_value(i64::MIN, ResultQuality::Missing)],
                (Some(source), Some(formula)) => self.formula(formula, source),
                (Some(source), None) if matches!(term, Term::Use(_)) => self.hourly_use(input, source),
                (Some(source), None) => self.readings(input, source),
            },
        })
    }

    fn total(&mut self, total: &Total, device: DeviceIndex) -> Rc<Series> {
        if let Some(known) = self.common.get(&TotalKey::of(total)) {
            return Rc::clone(known);
        }
        let span = &self.inputs.span;
        let members = self.evaluation.members(total, device).iter();
        let members: Vec<_> =
            members.filter(|it| it.span.start < span.end && span.start - HOUR_US < it.span.end).collect();
        let series = Rc::new(series::total(total, members.len(), &mut |index| {
            let member = members[index];
            let series = self.program(&total.program, member.device);
            series::contribution(&series, &member.span, member.sign, total.program.is_hourly)
        }));
        self.common.extend(total.reference.is_none().then(|| (TotalKey::of(total), Rc::clone(&series))));
        series
    }

    fn readings(&self, input: &Input, index: DeviceIndex) -> Series {
        let device = self.evaluation.directory.device(index);
        if input.attribute.property {
            let missing = Sample::without_value(i64::MIN, ResultQuality::Missing);
            return vec![device.value(input.attribute.number).unwrap_or(missing)];
        }
        let mut series = series::held(self.stored(index, input, false), device.holds_for_us(input));
        series.iter_mut().for_each(|sample| sample.households = device.is_personal.into());
        // The last value before an erased span would otherwise stand in for the erased ones.
        for span in self.inputs.erased.get(&index).into_iter().flatten() {
            let place = series.partition_point(|sample| sample.time_us < span.start);
            if place > 0 && series.get(place).is_none_or(|next| next.time_us > span.start) {
                series.insert(place, Sample::without_value(span.start, ResultQuality::Missing));
            }
        }
        if series.first().is_none_or(|first| first.time_us > device.registered_us()) {
            series.insert(0, Sample::without_value(device.registered_us(), ResultQuality::Missing));
        }
        series
    }

    fn hourly_use(&self, input: &Input, index: DeviceIndex) -> Series {
        let device = self.evaluation.directory.device(index);
        let known = self.stored(index, input, true);
        let erased_us = self.inputs.erased.get(&index).into_iter().flatten().map(|span| span.start);
        let expected_from_us =
            erased_us.chain(known.first().map(|it| it.time_us)).fold(device.registered_us(), i64::min);
        let pending_after_us = pending_after_us(device, input, self.inputs.now_us);
        let of_hour = |end_us: i64| match series::at(known, end_us) {
            sample if sample.is_reading => Sample { households: device.is_personal.into(), ..sample },
            _ if end_us > pending_after_us => Sample::without_value(end_us, ResultQuality::Pending),
            _ if end_us > expected_from_us => Sample::without_value(end_us, ResultQuality::Missing),
            _ => Sample::without_value(end_us, ResultQuality::Absent),
        };
        self.inputs.hours.ends_us().map(of_hour).collect()
    }

    fn stored(&self, device: DeviceIndex, input: &Input, is_use: bool) -> &[Sample] {
        self.inputs.series.get(&need(device, input, is_use)).map_or(&[], Vec::as_slice)
    }
}

impl Evaluation {
    /// The time up to which the readings of `device` have arrived, as far as they will.
    fn known_until_us(&self, device: DeviceIndex, now_us: i64) -> i64 {
        (now_us - self.delay_us(device)).max(self.newest_us(device).unwrap_or(i64::MIN))
    }

    /// How old the readings of the inputs of `device` may be when they arrive.
    pub(crate) fn delay_us(&self, device: DeviceIndex) -> i64 {
        let sources = self.inputs(device).into_iter().map(|(source, _)| source).chain([device]);
        sources.map(|source| self.directory.device(source).delay_us).max().unwrap_or(0)
    }
}

/// The time of a counter's last reading, unless the next is overdue.
pub(crate) fn pending_after_us(device: &Device, counter: &Input, now_us: i64) -> i64 {
    let last = device.value(counter.attribute.number).filter(|_| device.overdue_us(counter) > Some(now_us));
    last.map_or(i64::MAX, |last| last.time_us)
}

fn need(device: DeviceIndex, input: &Input, is_use: bool) -> Need {
    Need { device, attribute: input.attribute.name.clone(), is_use }
}
