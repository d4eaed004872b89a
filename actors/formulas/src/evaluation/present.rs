//! Computes the newest result of a formula from the last values of twins. Use and windows need history instead.

use std::collections::BTreeMap;
use std::ops::Range;

use fnv::FnvHashMap;
use kvarter_actors::formula::{Formula, Input, InputSource, Program, Term, Total};

use super::{Evaluation, TotalKey, finished};
use crate::directory::DeviceIndex;
use crate::members::Member;
use crate::sample::{ResultQuality, Sample, Tally};
use crate::series::NOTHING;

/// Programs with up to this many terms are evaluated without an allocation.
const TERMS_ON_STACK: usize = 4;

/// Remembers the totals that are the same for all devices, and what their members contribute.
#[derive(Default)]
pub(crate) struct CommonTotals {
    newest_us: FnvHashMap<TotalKey, Option<i64>>,
    samples: FnvHashMap<(TotalKey, i64), Sample>,
    /// By the index of the device, for totals whose members use only their own values. Few members of a large total change
    /// between two results.
    members: BTreeMap<TotalKey, Vec<Option<MemberValue>>>,
}

#[derive(Clone)]
struct MemberValue {
    newest_us: Option<i64>,
    /// The times at which the member has `sample`.
    holds_us: Range<i64>,
    sample: Sample,
}

impl CommonTotals {
    /// Forgets all that depends on the `changed` devices.
    pub(crate) fn forget(&mut self, changed: &[DeviceIndex]) {
        self.newest_us.clear();
        self.samples.clear();
        for members in self.members.values_mut() {
            for device in changed {
                members.get_mut(device.0).map(Option::take);
            }
        }
    }
}

impl Evaluation {
    pub(crate) fn needs_history(&self) -> bool {
        self.formula().program.has(|term| matches!(term, Term::Use(_) | Term::Window(..)))
    }

    /// The time of the newest reading among the inputs of `subject`.
    pub(crate) fn newest_us(&self, subject: DeviceIndex) -> Option<i64> {
        self.newest_of(&self.formula().program, subject, &mut CommonTotals::default())
    }

    /// The time of the newest input of each of `subjects`. Subjects whose inputs have no reading are left out.
    pub fn newest_times_us(&self, subjects: &[DeviceIndex]) -> BTreeMap<DeviceIndex, i64> {
        let mut common = CommonTotals::default();
        subjects
            .iter()
            .filter_map(|it| Some((*it, self.newest_of(&self.formula().program, *it, &mut common)?)))
            .collect()
    }

    /// The result of `subject` at the time of the newest reading among its inputs, if there is one.
    pub(crate) fn present(&self, subject: DeviceIndex, common: &mut CommonTotals) -> Option<Sample> {
        let time_us = self.newest_of(&self.formula().program, subject, common)?;
        Some(self.formula_at(self.formula(), subject, time_us, common))
    }

    fn newest_of(&self, program: &Program, device: DeviceIndex, common: &mut CommonTotals) -> Option<i64> {
        let newest = |term: &Term| match term {
            Term::Value(input) | Term::Use(input) => {
                let source = self.source(input, device)?;
                match &input.formula {
                    Some(formula) if !self.gives_results(formula, source) => None,
                    Some(formula) => self.newest_of(&formula.program, source, common),
                    None => self.directory.device(source).value(input.attribute.number).map(|it| it.time_us),
                }
            }
            Term::Window(.., inner) => self.newest_of(inner, device, common),
            Term::Total(total) => {
                if let Some(known) = common.newest_us.get(&TotalKey::of(total)) {
                    return *known;
                }
                let mut newest_us = None;
                self.visit_members(total, device, common, |member, known, common| {
                    let own_us =
                        known.map_or_else(|| self.newest_of(&total.program, member.device, common), |it| it.newest_us);
                    newest_us = own_us.filter(|it| member.span.contains(it)).max(newest_us);
                });
                common.newest_us.extend(total.reference.is_none().then_some((TotalKey::of(total), newest_us)));
                newest_us
            }
        };
        program.terms.iter().filter_map(newest).max().filter(|time_us| *time_us > i64::MIN)
    }

    fn formula_at(&self, formula: &Formula, device: DeviceIndex, time_us: i64, common: &mut CommonTotals) -> Sample {
        if !self.gives_results(formula, device) {
            return NOTHING.held_until(time_us);
        }
        finished(formula, self.program_at(&formula.program, device, time_us, common))
    }

    fn program_at(&self, program: &Program, device: DeviceIndex, time_us: i64, common: &mut CommonTotals) -> Sample {
        let (mut on_stack, mut on_heap) = ([NOTHING; TERMS_ON_STACK], Vec::new());
        let samples = on_stack.get_mut(..program.terms.len()).unwrap_or_else(|| {
            on_heap.resize(program.terms.len(), NOTHING);
            &mut on_heap
        });
        for (sample, term) in samples.iter_mut().zip(&program.terms) {
            *sample = match term {
                Term::Value(input) => self.input_at(input, device, time_us, common),
                Term::Total(total) => self.total_at(total, device, time_us, common),
                Term::Use(_) | Term::Window(..) => NOTHING,
            };
        }
        Sample::of_program(program, samples, time_us)
    }

    fn input_at(&self, input: &Input, device: DeviceIndex, time_us: i64, common: &mut CommonTotals) -> Sample {
        let missing = Sample::without_value(time_us, ResultQuality::Missing);
        let Some(source) = self.source(input, device) else { return missing };
        if let Some(formula) = &input.formula {
            return self.formula_at(formula, source, time_us, common);
        }
        let source = self.directory.device(source);
        match source.value(input.attribute.number) {
            Some(property) if input.attribute.property => property,
            // A former member has readings that are newer than the result.
            Some(last) if last.time_us > time_us => missing,
            Some(last) if source.holds_for_us(input).is_some_and(|age_us| time_us - last.time_us > age_us) => missing,
            Some(last) => Sample { households: source.is_personal.into(), ..last },
            None if time_us < source.registered_us() && !input.attribute.property => NOTHING,
            None => missing,
        }
    }

    fn total_at(&self, total: &Total, device: DeviceIndex, time_us: i64, common: &mut CommonTotals) -> Sample {
        let key = (TotalKey::of(total), time_us);
        if let Some(known) = common.samples.get(&key) {
            return *known;
        }
        let mut tally = Tally::default();
        self.visit_members(total, device, common, |member, known, common| {
            if member.span.contains(&time_us) {
                let held = known.filter(|it| it.holds_us.contains(&time_us)).map(|it| it.sample.held_until(time_us));
                let sample = held.unwrap_or_else(|| self.program_at(&total.program, member.device, time_us, common));
                tally = tally.and(Tally::of(&sample, member.sign), total.function);
            }
        });
        let sample = tally.sample(total, time_us);
        common.samples.extend(total.reference.is_none().then_some((key, sample)));
        sample
    }

    /// Calls `visit` with each member of `total`, and with its value if that is remembered.
    fn visit_members(
        &self,
        total: &Total,
        device: DeviceIndex,
        common: &mut CommonTotals,
        mut visit: impl FnMut(&Member, Option<&MemberValue>, &mut CommonTotals),
    ) {
        let members = self.members(total, device);
        let reads_others = |term: &Term| term.input().is_none_or(|input| input.source != InputSource::Own);
        if total.reference.is_some() || total.program.has(reads_others) {
            return members.iter().for_each(|member| visit(member, None, common));
        }
        let mut values = common.members.remove(&TotalKey::of(total)).unwrap_or_default();
        // Members are in the order of their devices.
        values.resize(members.last().map_or(0, |last| last.device.0 + 1), None);
        for member in members {
            let value =
                values[member.device.0].get_or_insert_with(|| self.member_value(&total.program, member.device, common));
            visit(member, Some(value), common);
        }
        common.members.insert(TotalKey::of(total), values);
    }

    /// The value from the newest reading of a member on, until the next of its inputs becomes stale.
    fn member_value(&self, program: &Program, index: DeviceIndex, common: &mut CommonTotals) -> MemberValue {
        let device = self.directory.device(index);
        let newest_us = self.newest_of(program, index, common);
        let from_us = device.registered_us().max(newest_us.unwrap_or(i64::MIN));
        let mut until_us = i64::MAX;
        program.visit(&mut |term| {
            let stale_us = |input: &Input| {
                let last = device.value(input.attribute.number).filter(|_| input.formula.is_none())?;
                Some(last.time_us.saturating_add(device.holds_for_us(input)?) + 1)
            };
            until_us =
                term.input().and_then(stale_us).filter(|it| *it > from_us).map_or(until_us, |it| it.min(until_us));
        });
        MemberValue { newest_us, holds_us: from_us..until_us, sample: self.program_at(program, index, from_us, common) }
    }
}
