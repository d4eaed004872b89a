//! Who was on duty. Each time is judged by the plan that was in force then, so an edit never changes the past.

use std::ops::Range;

use jiff::tz::TimeZone;
use kvarter_control::Time;

use super::{DutyShift, Rota};

/// A rota as it was from one edit to the next.
#[derive(Debug)]
pub struct Revision {
    pub since: Time,
    /// `None` while the rota was removed or invalid. All receivers were notified then.
    pub rota: Option<Rota>,
}

/// The shifts of `span`, which begin no earlier than the first of the `revisions`. Those must be in the order of time.
pub fn past_shifts(revisions: &[Revision], span: &Range<Time>, zone: &TimeZone) -> Vec<DutyShift> {
    let mut shifts: Vec<DutyShift> = Vec::new();
    for (index, revision) in revisions.iter().enumerate() {
        let end = revisions.get(index + 1).map_or(span.end, |next| next.since.min(span.end));
        let in_force = revision.since.max(span.start)..end;
        if in_force.is_empty() {
            continue;
        }
        let of_revision = match &revision.rota {
            Some(rota) => rota.shifts(in_force, zone),
            None => vec![DutyShift { span: in_force, call_order: Vec::new(), is_swapped: false }],
        };
        for shift in of_revision {
            match shifts.last_mut() {
                Some(last) if last.call_order == shift.call_order && last.is_swapped == shift.is_swapped => {
                    last.span.end = shift.span.end;
                }
                _ => shifts.push(shift),
            }
        }
    }
    shifts
}
