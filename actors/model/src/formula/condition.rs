//! Conditions about present values, which alarm rules and schedules write in the language of formulas.

use std::ops::Range;
use std::sync::Arc;

use super::check::{self, Names};
use super::{Formula, FormulaError, Program, Term, syntax};
use crate::Kind;
use crate::message::NamedDevice;

/// The name by which a condition calls the further device with this `index`. The index is its [`super::InputSource::Named`].
pub fn condition_sensor(index: usize) -> String {
    format!("sensor/{index}")
}

/// The bytes before the dot of each name in `text` that has one, in their order.
pub fn owner_spans(text: &str) -> Result<Vec<Range<usize>>, FormulaError> {
    Ok(syntax::parse(text)?.owners().into_iter().map(|owner| owner.span.clone()).collect())
}

impl Kind {
    /// Reads a condition about a device of this kind, and about further devices of the kinds `others`.
    pub(crate) fn condition(&self, text: &str, others: &[Arc<Self>]) -> Result<Program, String> {
        let checked = syntax::parse(text).and_then(|tree| check::check(&tree, self, &OtherDevices(others)));
        let (program, r#type) = checked.map_err(|error| error.problem)?;
        r#type.require_boolean()?;
        if program.terms.is_empty() || program.has(|term| !matches!(term, Term::Value(_))) {
            return Err(
                "a condition compares present values; for use, windows and totals, write a formula with `kvarter \
                        formula put`"
                    .to_owned(),
            );
        }
        Ok(program)
    }
}

struct OtherDevices<'a>(&'a [Arc<Kind>]);

impl Names for OtherDevices<'_> {
    fn kind(&self, name: &str) -> Option<Arc<Kind>> {
        self.0.iter().find(|kind| kind.name == name).cloned()
    }

    fn device(&self, written: &str) -> Option<NamedDevice> {
        let (index, kind) = self.0.iter().enumerate().find(|(index, _)| condition_sensor(*index) == written)?;
        Some(NamedDevice { id: index as u64, kind: kind.name.clone(), ..NamedDevice::default() })
    }

    fn formula(&self, _: &str, _: &str) -> Option<Result<Arc<Formula>, String>> {
        None
    }
}
