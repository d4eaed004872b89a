//! The gains of external services. Only a step that steers devices saves anything.

use kvarter_control::{GAIN_METRICS, POSSIBLE_GAIN_METRICS, Value};

use crate::AttributeNumber;
use crate::decide::Decider;
use crate::decide::services::{Figures, figure};
use crate::kind::{Attribute, Kind, Mode, ValueType};
use crate::message::{RefusedPart, StepService};

/// A program's total that falls to this share has begun again.
const RESTART_SHARE: f64 = 0.1;

/// The totals to which the gain of a step is added.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum GainAccount {
    Achieved,
    Possible,
    /// All its desired values and commands were refused.
    Neither,
}

impl GainAccount {
    pub(super) fn of(step: &StepService, mode: Mode, refused: &[RefusedPart]) -> Self {
        let changes = step.wishes.len() + step.commands.len();
        let mut places: Vec<_> = refused.iter().map(|part| part.place as usize).filter(|it| *it < changes).collect();
        places.dedup();
        if changes > 0 && places.len() == changes {
            Self::Neither
        } else if mode == Mode::Automatic {
            Self::Achieved
        } else {
            Self::Possible
        }
    }
}

impl Decider<'_> {
    /// Puts the new totals into `figures`. A program reports either what it has gained in this step, or its own totals.
    pub(super) fn count_gains(&mut self, step: &StepService, kind: &Kind, account: GainAccount, figures: &mut Figures) {
        let Some(record) = self.scratch.service(&step.name) else { return };
        let mut program = record.program.clone();
        let twin = self.scratch.device_named(&step.name);
        let stored = |total: &Attribute| {
            twin.and_then(|twin| twin.reported_attribute(total.number)?.value.as_ref().number()).unwrap_or(0.0)
        };
        let mut totals = GAIN_METRICS.into_iter().filter_map(|name| kind.attribute_named(name));
        let reports_totals = totals.any(|total| figure(figures, total).is_some());
        // Nothing tells which part of such a total was advice.
        let covers_advice = reports_totals && program.has_unreported_advice;
        program.has_unreported_advice = !reports_totals
            && step.gains.is_empty()
            && (program.has_unreported_advice || account != GainAccount::Achieved);
        let account = if covers_advice && account == GainAccount::Achieved { GainAccount::Possible } else { account };
        for (name, possible_name) in GAIN_METRICS.into_iter().zip(POSSIBLE_GAIN_METRICS) {
            let Some(achieved) = kind.attribute_named(name) else { continue };
            let claimed = figure(figures, achieved).and_then(|claimed| claimed.as_ref().number());
            figures.retain(|(number, _)| *number != achieved.number);
            let mut unachieved = program.unachieved.get(name).copied().unwrap_or(0.0);
            let last_claimed = stored(achieved) + unachieved;
            let added = match (claimed, step.gains.get(name)) {
                // Otherwise its earlier advice would count as a loss.
                (Some(claimed), _) if unachieved > 0.0 && (0.0..=RESTART_SHARE * last_claimed).contains(&claimed) => {
                    unachieved = -stored(achieved);
                    program.unachieved.insert(name.to_owned(), unachieved);
                    claimed
                }
                (Some(claimed), _) => claimed - last_claimed,
                (None, Some(added)) => *added,
                (None, None) => continue,
            };
            if claimed.is_some() && account != GainAccount::Achieved {
                program.unachieved.insert(name.to_owned(), unachieved + added);
            }
            let total = match account {
                GainAccount::Achieved => Some(achieved),
                GainAccount::Possible => kind.attribute_named(possible_name),
                GainAccount::Neither => None,
            };
            if let Some(total) = total
                && figure(figures, total).is_none()
            {
                figures.push(total_of(total, stored(total) + added));
            }
        }
        if program != record.program {
            self.store_program(&step.name, Some(program));
        }
    }
}

fn total_of(attribute: &Attribute, total: f64) -> (AttributeNumber, Value) {
    #[expect(clippy::cast_possible_truncation, reason = "it is a difference of two integers")]
    let value =
        if attribute.value_type == ValueType::Integer { Value::Integer(total as i64) } else { Value::Number(total) };
    (attribute.number, value)
}
