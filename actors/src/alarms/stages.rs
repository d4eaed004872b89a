//! One rise of water is one alarm: its rules are stages, and the alarm of a device has the highest that is met.

use std::collections::BTreeMap;

use kvarter_control::Scope;
use kvarter_control::kinds;

use super::records::Alarm;
use super::{Alarms, Run};
use crate::message::Condition;

/// The rules of `flood_level` and `basin`, from the first warning to the flood.
const STAGES: [&str; 4] = ["rising", "rising_fast", "high_water", "flood"];

fn stage(rule: &str) -> Option<usize> {
    STAGES.iter().position(|stage| *stage == rule)
}

/// The rule itself, or the first one if it is a stage.
pub(super) fn first_stage(rule: &str) -> &str {
    stage(rule).map_or(rule, |_| STAGES[0])
}

impl Run<'_, '_> {
    /// Leaves at most one stage for each cause in `conditions`. An alarm that gets another stage is written here, and
    /// taken out of `active`.
    pub(super) fn change_stages(
        &mut self,
        city: &mut Scope<'_, Alarms>,
        active: &mut Vec<Alarm<'_>>,
        conditions: &mut BTreeMap<String, Condition>,
    ) {
        let mut staged: Vec<Alarm<'_>> = active.iter().copied().filter(|it| stage(it.rule()).is_some()).collect();
        staged.sort_by_key(|alarm| stage(alarm.rule()));
        let alarms: BTreeMap<&str, Alarm<'_>> = staged.into_iter().map(|alarm| (alarm.cause(), alarm)).collect();
        let current = |condition: &Condition| alarms.get(&*condition.cause).and_then(|alarm| stage(alarm.rule()));

        // A stage that the alarm has reached counts without its delay.
        let (reached, further): (BTreeMap<_, _>, BTreeMap<_, _>) = conditions
            .extract_if(.., |_, condition| stage(&condition.rule).is_some())
            .partition(|(_, condition)| stage(&condition.rule) <= current(condition));
        let mut met = self.due(further);
        met.extend(reached.into_values());
        met.sort_by_key(|condition| stage(&condition.rule));
        let highest: BTreeMap<String, Condition> = met.into_iter().map(|it| (it.cause.clone(), it)).collect();

        for condition in highest.into_values() {
            let is_higher = stage(&condition.rule) > current(&condition);
            let other = alarms.get(&*condition.cause).copied().filter(|alarm| alarm.rule() != condition.rule);
            // People have shelved a lower stage, and must still learn of a higher one.
            let is_muted = |alarm: &Alarm<'_>| alarm.is_shelved(self.now_s) || alarm.is_acknowledged_ahead(self.now_s);
            let Some(alarm) = other.filter(|alarm| !(is_higher && is_muted(alarm))) else {
                let key = super::key(&condition.rule, &condition.cause);
                conditions.insert(key, Condition { lasting_s: 0, ..condition });
                continue;
            };
            // Without evidence that its stage is over, the alarm keeps it.
            if is_higher || self.clear_after_s(alarm).is_some() {
                city.keep_record::<kinds::Alarm>(alarm.name(), None, &alarm.at_stage(&condition, self.now_s));
                active.retain(|other| other.name() != alarm.name());
            }
        }
    }
}
