//! Adds up the gains (savings, for example of energy) that external services report with each step, which is one round
//! of their decisions. Only a step that controls devices saves anything.
//!
//! A service reports either what it has gained in this step, or its own running totals. Both are converted to
//! [`Amounts`]. In automatic mode they are added to the achieved totals. Otherwise the service only gives advice, and
//! they are added to the totals of possible savings.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::{GAIN_METRICS, POSSIBLE_GAIN_METRICS, Value};
use kvarter_conventions::counter::RESTART_SHARE;

use crate::kind::{Attribute, Kind, Mode, ValueType};
use crate::message::{PatchDesired, RefusedPart, ServiceProgram, StepService};
use crate::twins::decide::services::{Metrics, metric};
use crate::twins::decide::{Decider, accept_desired};
use crate::{DesiredValue, TwinRef};

/// Amounts that a service has saved (gains), keyed by the metric names in [`GAIN_METRICS`].
type Amounts = BTreeMap<String, f64>;

/// Which of the desired values and commands that a service has just requested took effect. The savings that the service
/// claims, for example of energy, are counted only for those.
pub(super) struct Effect<'s> {
    /// The devices for which the service's desired values or commands were refused, or are overridden by a person.
    unsteered: BTreeSet<&'s str>,
    /// Whether to ignore the savings that the service reports as a whole, and not for a specific device. They may stem
    /// from a desired value or command that did not take effect.
    is_doubtful: bool,
}

impl Effect<'_> {
    /// Whether to count a saving, for example of energy, that the service reports for `device`. An empty `device` means
    /// that the saving is not attributed to any one device.
    fn counts(&self, device: &str) -> bool {
        if device.is_empty() { !self.is_doubtful } else { !self.unsteered.contains(device) }
    }
}

impl Decider<'_> {
    pub(super) fn effect_of<'s>(&self, step: &'s StepService, refused: &[RefusedPart]) -> Effect<'s> {
        let patched = step.wishes.iter().map(|patch| patch.name.as_str());
        let devices: Vec<&str> = patched.chain(step.commands.iter().map(|command| command.name.as_str())).collect();
        let overridden = step.wishes.iter().filter(|patch| self.is_overridden(patch));
        let mut unsteered: BTreeSet<&str> = overridden.map(|patch| patch.name.as_str()).collect();
        let mut has_mistake = false;
        for part in refused {
            let Some(device) = devices.get(part.place as usize) else { continue };
            unsteered.insert(device);
            has_mistake |= !part.transient;
        }
        let steers_none = !devices.is_empty() && devices.iter().all(|device| unsteered.contains(device));
        Effect { unsteered, is_doubtful: has_mistake || steers_none }
    }

    fn is_overridden(&self, patch: &PatchDesired) -> bool {
        let Some(twin) = self.scratch.device_named(&patch.name) else { return false };
        let Some(kind) = self.catalog.kind(twin.kind()) else { return false };
        let accepted = patch.set.iter().filter_map(|named| accept_desired(kind, named, &patch.name).ok());
        let mut held = accepted.flat_map(|(attribute, _)| twin.twin.desired_values.wanted(attribute.number));
        held.any(DesiredValue::is_order)
    }

    /// Adds the savings (for example of energy) that an external service reports in `step` to its totals, and appends
    /// the new totals to `metrics`.
    pub(super) fn count_gains(
        &mut self,
        step: &StepService,
        kind: &Kind,
        mode: Mode,
        effect: &Effect<'_>,
        metrics: &mut Metrics,
    ) {
        let Some(record) = self.scratch.service(&step.name) else { return };
        let Some(twin) = self.scratch.device_named(&step.name) else { return };
        let mut program = record.program.clone();
        let claimed = take_totals(kind, metrics);
        let mut is_advice = mode != Mode::Automatic;
        let mut amounts = Amounts::new();
        if claimed.is_empty() {
            let counted = step.gains.iter().filter(|gain| effect.counts(&gain.device));
            for (name, amount) in counted.flat_map(|gain| &gain.amounts) {
                *amounts.entry(name.clone()).or_default() += amount;
            }
            // Remember if the service only gave advice in this step and controlled nothing, so that the next totals it
            // reports do not count as real savings. Its first step is exempt: that step only registers the service's
            // twin, whose mode could not be set earlier.
            program.has_unreported_advice |= is_advice && program.step > 1;
        } else {
            // If the service only gave advice in any step since it last reported totals, their whole increase counts as
            // a possible saving and not a real one, because the increase cannot be split by step.
            is_advice |= program.has_unreported_advice;
            if !effect.is_doubtful {
                amounts = increases(&claimed, &program, kind, twin);
            }
            program.has_unreported_advice = false;
            program.totals.extend(claimed);
        }
        let totals = if is_advice { POSSIBLE_GAIN_METRICS } else { GAIN_METRICS };
        for (name, total) in GAIN_METRICS.into_iter().zip(totals) {
            if let Some((total, amount)) = kind.attribute_named(total).zip(amounts.get(name))
                && metric(metrics, total).is_none()
            {
                metrics.push((total.number, value_of(total, stored(twin, total) + amount)));
            }
        }
        if program != record.program {
            self.store_program(&step.name, program);
        }
    }
}

/// Removes the running totals of savings (for example of energy) from the `metrics` that an external service reports,
/// and returns those totals.
fn take_totals(kind: &Kind, metrics: &mut Metrics) -> Amounts {
    let mut totals = Amounts::new();
    for total in GAIN_METRICS.into_iter().filter_map(|name| kind.attribute_named(name)) {
        let amount = metric(metrics, total).and_then(|value| value.as_ref().number());
        totals.extend(amount.map(|amount| (total.name.clone(), amount)));
        metrics.retain(|(number, _)| *number != total.number);
    }
    totals
}

fn increases(claimed: &Amounts, program: &ServiceProgram, kind: &Kind, twin: TwinRef<'_>) -> Amounts {
    let increase = |(name, total): (&String, &f64)| {
        let achieved = stored(twin, kind.attribute_named(name)?);
        // If the total that the service last reported is not recorded, use the value in its twin: earlier releases
        // stored the reported total there unchanged.
        let last = program.totals.get(name).copied().unwrap_or(achieved);
        // Detect an external service that has restarted and counts from zero again. Its earlier total included savings
        // from advice that was never applied, so subtracting that total would record a loss.
        let has_restarted = last > achieved && (0.0..=RESTART_SHARE * last).contains(total);
        Some((name.clone(), if has_restarted { *total } else { total - last }))
    };
    claimed.iter().filter_map(increase).collect()
}

fn stored(twin: TwinRef<'_>, total: &Attribute) -> f64 {
    twin.reported_attribute(total.number).and_then(|it| it.value.as_ref().number()).unwrap_or(0.0)
}

#[expect(clippy::cast_possible_truncation, reason = "it is a sum of integers")]
fn value_of(attribute: &Attribute, total: f64) -> Value {
    if attribute.value_type == ValueType::Integer { Value::Integer(total as i64) } else { Value::Number(total) }
}
