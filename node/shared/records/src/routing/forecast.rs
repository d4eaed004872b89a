//! How routing changes while an alarm waits for an acknowledgement: escalations and handovers.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_schedule::rota::RECEIVERS_MAX;

use super::{Case, Roster, Verdict};

/// Time for the cluster to mark an alarm as escalated, so that the next receiver gets one message and not two, seconds.
const ESCALATION_MARGIN_S: i64 = 20;
/// An alarm that begins further in the future shows a wrong clock, seconds.
const AHEAD_MAX_S: i64 = 60;

/// An alarm that nobody has acknowledged. Times are seconds since 1970.
#[derive(Clone, Copy, Debug)]
pub struct Waiting {
    pub since_s: i64,
    /// When the cluster marks it as escalated. `None`: that is not known.
    pub escalates_s: Option<i64>,
}

impl Roster {
    /// Time between two escalations, seconds. 0: unknown.
    pub fn interval_s(&self) -> i64 {
        self.interval_s
    }

    /// How many receivers of a rota an alarm has reached after the first. With a wrong clock, it reaches all.
    pub fn escalations(&self, waiting: Option<Waiting>, now_s: i64) -> usize {
        let Some(Waiting { since_s, escalates_s }) = waiting else { return 0 };
        let age_s = now_s.saturating_sub(since_s);
        if age_s < -AHEAD_MAX_S || self.interval_s <= 0 {
            return usize::MAX;
        }
        let by_age = usize::try_from((age_s - ESCALATION_MARGIN_S) / self.interval_s).unwrap_or(0);
        by_age.max(usize::from(escalates_s.is_some_and(|escalates_s| escalates_s <= now_s)))
    }

    /// For each receiver: the first time from `from_s` on at which it is told, and why. A receiver that is not told within
    /// the roster's shifts has no time, and the reason that applies at `from_s`.
    pub fn forecast(
        &self,
        case: Case<'_>,
        waiting: Option<Waiting>,
        from_s: i64,
    ) -> BTreeMap<&str, (Option<i64>, Verdict<'_>)> {
        let mut outlook = BTreeMap::new();
        for time_s in self.turning_points(waiting, from_s) {
            for (name, verdict) in self.route(case, self.escalations(waiting, time_s), time_s) {
                let (told_s, known) = outlook.entry(name).or_insert((None::<i64>, verdict));
                if told_s.is_none() && verdict.is_told() {
                    *told_s = Some(time_s);
                    *known = verdict;
                }
            }
        }
        outlook
    }

    /// `from_s`, and each later time at which the routing can change.
    fn turning_points(&self, waiting: Option<Waiting>, from_s: i64) -> BTreeSet<i64> {
        let mut times = BTreeSet::from([from_s]);
        times.extend(self.teams.iter().flat_map(|team| &team.shifts).map(|(begin_s, _)| *begin_s));
        if let Some(Waiting { since_s, escalates_s }) = waiting {
            times.extend(escalates_s);
            let steps = (1_i64..).take(RECEIVERS_MAX);
            times.extend(steps.map(|step| since_s.saturating_add(step * self.interval_s + ESCALATION_MARGIN_S)));
        }
        times.split_off(&from_s)
    }
}
