//! Decides which receivers get an alarm or a work order. Pure.
//!
//! The notifier calls [`Roster::route`] at each poll. A node answers "who would be told, and when?" with
//! [`Roster::forecast`], which calls the same function for the times to come. So there is only one set of rules:
//!
//! 1. Each device of an alarm is matched on its own, and a selection admits the alarm if it matches any of them.
//! 2. A device that no selection takes belongs to the rest.
//! 3. In a rota that admits the alarm, the receiver on duty gets it, and one more with each escalation.
//! 4. If no working receiver admits an alarm, every receiver whose severity admits it gets it.
//!
//! Deliberately not here: what a receiver has already got. The notifier's ledgers know that.

mod concern;
mod forecast;
mod roster;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub use kvarter_api::v1::RoutingReason as Reason;
pub use kvarter_model::kind::{SEVERITIES, severity_rank};
pub use kvarter_model::selection::{Selection, SelectionError};

pub use self::concern::{Concern, Origin};
use self::concern::{Match, Subject};
pub use self::forecast::Waiting;
use self::roster::{Member, Team};
pub use self::roster::{Roster, Wants, crew_digest, label_search, selection_from_public, selection_to_public};

/// An alarm or a work order, as far as it matters for routing.
#[derive(Clone, Copy)]
pub struct Case<'a> {
    pub sort: Sort<'a>,
    pub concern: &'a Concern,
    /// The receiver whose own failure the alarm reports. Reaching only that one is not enough.
    pub about_receiver: Option<&'a str>,
}

/// Whether a case is an alarm or a work order, with what receivers filter it by.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Sort<'a> {
    Alarm {
        severity: &'a str,
    },
    /// `crew` is empty while the order is not assigned.
    WorkOrder {
        crew: &'a str,
    },
}

/// What routing has decided for one receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verdict<'r> {
    pub reason: Reason,
    /// The rota through which it is told.
    pub rota: Option<&'r str>,
}

/// One way in which alarms reach a receiver: through one of its rotas, or directly if it is in none.
struct Path<'r> {
    name: &'r str,
    member: &'r Member,
    team: Option<&'r Team>,
}

impl Case<'_> {
    fn is_alarm(self) -> bool {
        matches!(self.sort, Sort::Alarm { .. })
    }
}

impl Verdict<'_> {
    pub fn is_told(self) -> bool {
        matches!(self.reason, Reason::Selected | Reason::Everything | Reason::Rest | Reason::Cluster | Reason::Fallback)
    }
}

impl Roster {
    /// The verdict for each receiver of the case's sort, by its name. `escalations` counts how many receivers of a rota the
    /// alarm has reached after the first; see [`Roster::escalations`].
    pub fn route(&self, case: Case<'_>, escalations: usize, now_s: i64) -> BTreeMap<&str, Verdict<'_>> {
        let paths = self.paths(case.is_alarm());
        let selecting = self.selecting(&paths, case);
        let needs_fallback = case.is_alarm() && !selecting.iter().any(|path| path.reaches(case));
        let mut verdicts = BTreeMap::new();
        for path in &paths {
            let mut own = selecting.iter().filter(|other| other.name == path.name).peekable();
            let direct = |reason| Verdict { reason, rota: None };
            let verdict = if !needs_fallback && own.peek().is_none() {
                direct(Reason::NotSelected)
            } else if !path.member.wants.accepts(case.sort) {
                direct(if case.is_alarm() { Reason::Severity } else { Reason::OtherCrew })
            } else if needs_fallback {
                direct(Reason::Fallback)
            } else {
                let called = own.find(|other| other.is_called(&selecting, case, escalations, now_s));
                called.map_or(direct(Reason::OffDuty), |other| other.verdict(case))
            };
            verdicts.insert(path.name, verdict);
        }
        verdicts
    }

    /// A warning if a receiver with a selection accepts a lower severity than every receiver of the rest. By the fallback,
    /// that receiver then gets the minor alarms of all other owners.
    pub fn rest_warning(&self) -> Option<String> {
        let mut paths = self.paths(true);
        paths.retain(|path| !path.member.wants.severity.is_empty());
        paths.sort_by_key(Path::severity_rank);
        let rest = paths.iter().find(|path| path.takes_rest())?;
        let owner = paths.iter().find(|path| path.has_only_criteria())?;
        let (rest_name, owner_name) = (rest.name, owner.name);
        let (higher, lower) = (&rest.member.wants.severity, &owner.member.wants.severity);
        (rest.severity_rank() > owner.severity_rank()).then(|| {
            format!(
                "{rest_name} gets the rest only from the severity {higher}, so less severe alarms that nobody selects \
                 can go to {owner_name}, even off duty: set severity = \"{lower}\" for {rest_name} in edge.toml"
            )
        })
    }

    /// The paths of alarms, or else those of work orders.
    fn paths(&self, of_alarms: bool) -> Vec<Path<'_>> {
        let mut paths = Vec::new();
        for (name, member) in self.members.iter().filter(|(_, member)| member.wants.work_orders != of_alarms) {
            let count = paths.len();
            let teams = self.teams.iter().filter(|team| team.receivers.contains(name));
            paths.extend(teams.map(|team| Path { name, member, team: Some(team) }));
            if paths.len() == count {
                paths.push(Path { name, member, team: None });
            }
        }
        paths
    }

    /// The paths whose selections match at least one of the case's devices.
    fn selecting<'p, 'r>(&self, paths: &'p [Path<'r>], case: Case<'_>) -> Vec<&'p Path<'r>> {
        if case.concern.is_about_cluster {
            return paths.iter().collect();
        }
        let nothing = Subject::nothing();
        let mut subjects: Vec<&Subject> = case.concern.subjects.iter().collect();
        if subjects.is_empty() {
            subjects.push(&nothing);
        }
        let is_taken = |subject: &Subject| {
            paths.iter().any(|path| {
                path.has_only_criteria()
                    && path.member.wants.accepts(case.sort)
                    && self.matches(path, subject) == Match::Yes
            })
        };
        let rest: Vec<&Subject> = subjects.iter().copied().filter(|subject| !is_taken(subject)).collect();
        let selects = |path: &&Path<'_>| {
            let offered = if path.takes_rest() { &rest } else { &subjects };
            offered.iter().any(|subject| self.matches(path, subject) != Match::No)
        };
        paths.iter().filter(selects).collect()
    }

    fn matches(&self, path: &Path<'_>, subject: &Subject) -> Match {
        let matches = path.selections().map(|selection| subject.matches(selection, &self.kind_systems));
        matches.min().unwrap_or(Match::Yes)
    }
}

impl<'r> Path<'r> {
    /// The receiver's selection and that of its rota. A device has to match both.
    fn selections(&self) -> impl Iterator<Item = &'r Selection> {
        std::iter::once(&self.member.wants.selection).chain(self.team.map(|team| &team.selection))
    }

    fn severity_rank(&self) -> usize {
        severity_rank(&self.member.wants.severity)
    }

    fn takes_rest(&self) -> bool {
        self.selections().any(|selection| selection.rest)
    }

    /// Whether it selects certain devices, which are then not part of the rest.
    fn has_only_criteria(&self) -> bool {
        !self.takes_rest() && self.selections().any(|selection| !selection.is_empty())
    }

    fn reaches(&self, case: Case<'_>) -> bool {
        self.member.is_working && self.member.wants.accepts(case.sort) && case.about_receiver != Some(self.name)
    }

    /// Whether it is this receiver's turn. A receiver that the alarm cannot reach is still tried, but does not count.
    /// Shifts do not apply to work orders.
    fn is_called(&self, selecting: &[&Path<'_>], case: Case<'_>, escalations: usize, now_s: i64) -> bool {
        let Some(team) = self.team else { return true };
        if !case.is_alarm() {
            return true;
        }
        let is_reachable = |name: &str| {
            let is_of_team = |path: &Path<'_>| path.team.is_some_and(|other| std::ptr::eq(other, team));
            selecting.iter().any(|path| path.name == name && is_of_team(path) && path.reaches(case))
        };
        let call_order = team.call_order(now_s);
        let last = call_order.iter().enumerate().filter(|(_, name)| is_reachable(name.as_str())).nth(escalations);
        last.is_none_or(|(index, _)| call_order[..=index].iter().any(|name| name == self.name))
    }

    fn verdict(&self, case: Case<'_>) -> Verdict<'r> {
        let reason = if case.concern.is_about_cluster {
            Reason::Cluster
        } else if self.takes_rest() {
            Reason::Rest
        } else if self.has_only_criteria() {
            Reason::Selected
        } else {
            Reason::Everything
        };
        Verdict { reason, rota: self.team.map(|team| team.name.as_str()) }
    }
}
