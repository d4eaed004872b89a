//! An alarm that stands for several cases, such as overdue reports, is raised again for a further one.

use std::collections::BTreeMap;

use kvarter_control::{Scope, kinds};
use prost::Message;

use super::records::Alarm;
use super::{Alarms, Run};
use crate::message::Condition;

/// The last `case_counts` of a condition.
#[derive(Clone, PartialEq, Message)]
pub(super) struct CaseCounts {
    #[prost(int64, repeated, tag = "1")]
    counts: Vec<i64>,
}

impl Run<'_, '_> {
    /// Updates the `known` counts. An alarm that is raised again is written here, and taken out of `active` and `conditions`.
    pub(super) fn raise_further_cases(
        &self,
        city: &mut Scope<'_, Alarms>,
        known: &mut BTreeMap<String, CaseCounts>,
        active: &mut Vec<Alarm<'_>>,
        conditions: &mut BTreeMap<String, Condition>,
    ) {
        conditions.retain(|key, condition| {
            if condition.case_counts.is_empty() {
                return true;
            }
            let before = known.insert(key.clone(), CaseCounts { counts: condition.case_counts.clone() });
            let before = before.map(|before| before.counts).unwrap_or_default();
            let has_risen = condition.case_counts.iter().zip(before).any(|(now, before)| *now > before);
            if has_risen && let Some(index) = active.iter().position(|alarm| alarm.key() == *key) {
                let content = super::records::raised_again(condition, self.now_s);
                city.keep_record::<kinds::Alarm>(active.remove(index).name(), None, &content);
                return false;
            }
            true
        });
    }
}
