//! Evaluates one formula for the devices of a [`Directory`]. This file finds the inputs of each device; `present` computes
//! from the twins' last values, and `past` from history. `losses` handles the hours in which released totals have lost inputs.

mod losses;
mod past;
mod present;

use std::collections::{BTreeMap, BTreeSet};

use fnv::FnvHashMap;
use kvarter_actors::formula::{Formula, Input, InputSource, Program, RELEASED_HOUSEHOLDS_MIN, Term, Total};
use kvarter_conventions::district_of_short;

pub(crate) use self::past::pending_after_us;
pub use self::past::{Inputs, Need};
pub(crate) use self::present::CommonTotals;
use crate::device::Device;
use crate::directory::{DeviceIndex, Directory, is_subject};
use crate::members::{Member, Owner, References};
use crate::sample::{ResultQuality, Sample};

/// Identifies a total by its address, which is fixed while the directory holds the formula.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TotalKey(usize);

impl TotalKey {
    fn of(total: &Total) -> Self {
        Self(std::ptr::from_ref(total).addr())
    }
}

pub struct Evaluation {
    pub(crate) directory: Directory,
    members: BTreeMap<TotalKey, BTreeMap<Owner, Vec<Member>>>,
    /// For each reference that an input follows: the present target of each device.
    targets: BTreeMap<String, FnvHashMap<DeviceIndex, DeviceIndex>>,
}

/// Finds the inputs that results depend on. A total that is the same for all devices is visited only once.
pub(crate) struct Walk<'a, F> {
    evaluation: &'a Evaluation,
    seen: BTreeSet<TotalKey>,
    /// Gets each device that is asked for a stored or computed value, with the term, and whether the term is part of such a
    /// common total.
    found: F,
}

impl Evaluation {
    pub fn new(directory: Directory) -> Self {
        let mut evaluation = Self { directory, members: BTreeMap::new(), targets: BTreeMap::new() };
        evaluation.link();
        evaluation
    }

    pub fn directory(&self) -> &Directory {
        &self.directory
    }

    pub fn formula(&self) -> &Formula {
        &self.directory.formula
    }

    /// Finds members and the targets of references again, after devices have changed.
    pub(crate) fn link(&mut self) {
        let Self { directory, members, targets } = self;
        targets.clear();
        let mut references = None;
        directory.formula.program.visit(&mut |term| match term {
            Term::Total(total) => {
                let references = references.get_or_insert_with(|| References::new(directory));
                members.insert(TotalKey::of(total), references.members(total));
            }
            Term::Value(Input { source: InputSource::Reference(reference), .. })
            | Term::Use(Input { source: InputSource::Reference(reference), .. }) => {
                let references = references.get_or_insert_with(|| References::new(directory));
                let target = |(index, device): (DeviceIndex, &Device)| {
                    let last_us = device.life.retired_us().map_or(i64::MAX, |retired_us| retired_us - 1);
                    let target = references.target(device, reference, last_us)?;
                    let district = district_of_short(directory.device(target).name());
                    (district == district_of_short(device.name())).then_some((index, target))
                };
                targets.insert(reference.clone(), directory.devices().filter_map(target).collect());
            }
            _ => {}
        });
    }

    /// The device that has `input` for `device`.
    fn source(&self, input: &Input, device: DeviceIndex) -> Option<DeviceIndex> {
        let source = match &input.source {
            InputSource::Own => return Some(device),
            InputSource::Reference(reference) => *self.targets.get(reference)?.get(&device)?,
            InputSource::Named(id) => self.directory.with_id(*id)?,
        };
        (self.directory.device(source).life.kind == input.kind).then_some(source)
    }

    fn members(&self, total: &Total, device: DeviceIndex) -> &[Member] {
        let owner = total.reference.is_some().then_some(device);
        self.members.get(&TotalKey::of(total)).and_then(|members| members.get(&owner)).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn gives_results(&self, formula: &Formula, device: DeviceIndex) -> bool {
        is_subject(formula, self.directory.device(device))
    }

    pub(crate) fn walk<F>(&self, found: F) -> Walk<'_, F> {
        Walk { evaluation: self, seen: BTreeSet::new(), found }
    }

    /// The stored attributes that the results of `subject` depend on now, each with its device.
    pub fn inputs(&self, subject: DeviceIndex) -> Vec<(DeviceIndex, &Input)> {
        let mut inputs = Vec::new();
        let mut seen = BTreeSet::new();
        let mut walk = self.walk(|device, term, _| {
            let input = Term::input(term).filter(|input| input.formula.is_none());
            let is_registered = self.directory.device(device).address.is_some();
            if let Some(input) = input.filter(|input| is_registered && seen.insert((device, input.attribute.number))) {
                inputs.push((device, input));
            }
        });
        walk.subject(subject, &(i64::MAX - 1..i64::MAX));
        inputs
    }
}

impl<'a, F: FnMut(DeviceIndex, &'a Term, bool)> Walk<'a, F> {
    /// Visits the inputs of `subject`, with those of the members that it has had during `span`.
    pub(crate) fn subject(&mut self, subject: DeviceIndex, span: &std::ops::Range<i64>) {
        self.program(&self.evaluation.formula().program, subject, span, false);
    }

    fn program(&mut self, program: &'a Program, device: DeviceIndex, span: &std::ops::Range<i64>, is_common: bool) {
        for term in &program.terms {
            match term {
                Term::Value(input) | Term::Use(input) => {
                    let Some(source) = self.evaluation.source(input, device) else { continue };
                    (self.found)(source, term, is_common);
                    if let Some(formula) = input.formula.as_ref().filter(|it| self.evaluation.gives_results(it, source))
                    {
                        self.program(&formula.program, source, span, is_common);
                    }
                }
                Term::Window(.., inner) => self.program(inner, device, span, is_common),
                Term::Total(total) if total.reference.is_some() || self.seen.insert(TotalKey::of(total)) => {
                    let members = self.evaluation.members(total, device).iter();
                    for member in members.filter(|it| it.span.start < span.end && span.start < it.span.end) {
                        self.program(&total.program, member.device, span, is_common || total.reference.is_none());
                    }
                }
                Term::Total(_) => {}
            }
        }
    }
}

/// Rounds a result to nine decimals, which hides the errors of binary fractions. A result of a released formula loses its
/// value if it tells of too few households.
fn finished(formula: &Formula, mut sample: Sample) -> Sample {
    if !(1e-9..1e-4).contains(&sample.value.abs()) && sample.value.abs() < 1e6 {
        sample.value = (sample.value * 1e9).round() / 1e9 + 0.0;
    }
    if !formula.document.is_released {
        return sample;
    }
    if (1..RELEASED_HOUSEHOLDS_MIN).contains(&sample.households.into()) {
        return Sample { value: 0.0, quality: sample.quality.max(ResultQuality::Missing), households: 0, ..sample };
    }
    Sample { households: 0, ..sample }
}
