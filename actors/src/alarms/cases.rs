//! Some alarms cover several cases, such as all overdue reports. Such an alarm is raised again when a new case is
//! added, so that operators notice it.

use std::collections::BTreeMap;

use kvarter_control::{Scope, kinds};
use prost::Message;

use super::records::Alarm;
use super::{Alarms, Run};
use crate::message::Condition;

/// How many cases (such as overdue reports) an alarm condition covered when the alarm service last ran.
#[derive(Clone, PartialEq, Message)]
pub(super) struct CaseCounts {
    #[prost(int64, repeated, tag = "1")]
    counts: Vec<i64>,
}

impl Run<'_, '_> {
    /// Raises an active alarm again if it covers more cases (such as overdue reports) than before, and updates the
    /// `known` counts. The record of such an alarm is written here, so it is removed from `active` and `conditions`.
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
