//! All receivers and rotas of a town, with what each of them selects.
//!
//! A notifier stores the [`Wants`] of its receivers in their records, without addresses. `ListRotas` returns them, so nodes
//! and the other notifiers build the same [`Roster`].

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use kvarter_api::v1::{AlarmReceiver, AlarmSelection, ListRotasResponse, ListTwinsRequest, StoredRota, TwinFilter};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::{Selection, Sort, severity_rank};

/// What a receiver's configuration asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Wants {
    /// The lowest severity of alarms.
    pub severity: String,
    /// It gets work orders instead of alarms.
    pub work_orders: bool,
    /// The [`crew_digest`] of the only crew whose work orders it gets. Empty: any crew.
    pub crew_digest: String,
    pub selection: Selection,
}

#[derive(Debug)]
pub struct Roster {
    /// By the receivers' names.
    pub(super) members: BTreeMap<String, Member>,
    pub(super) teams: Vec<Team>,
    /// The field `system` of the kinds that set it.
    pub(super) kind_systems: BTreeMap<String, String>,
    /// Time between two escalations, seconds. 0: unknown.
    pub(super) interval_s: i64,
}

#[derive(Debug)]
pub(super) struct Member {
    pub(super) wants: Wants,
    pub(super) is_working: bool,
}

/// A rota with its coming shifts.
#[derive(Debug)]
pub(super) struct Team {
    pub(super) name: String,
    pub(super) receivers: Vec<String>,
    pub(super) selection: Selection,
    /// When each shift begins, in seconds since 1970, and its call order.
    pub(super) shifts: Vec<(i64, Vec<String>)>,
}

impl Wants {
    /// An empty or damaged text gives the default, whose empty severity marks it as unknown.
    pub fn parse(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("it has only texts and flags")
    }

    /// Whether its severity or its crew admits a case, whatever its selection says.
    pub(super) fn accepts(&self, sort: Sort<'_>) -> bool {
        match sort {
            Sort::Alarm { severity } => severity_rank(severity) >= severity_rank(&self.severity),
            Sort::WorkOrder { crew } => self.crew_digest.is_empty() || self.crew_digest == crew_digest(crew),
        }
    }
}

impl Roster {
    pub fn new(listed: &ListRotasResponse) -> Self {
        Self {
            members: listed.receivers.iter().map(|receiver| (receiver.name.clone(), Member::of(receiver))).collect(),
            teams: listed.rotas.iter().filter_map(Team::of).collect(),
            kind_systems: listed.kind_systems.clone(),
            interval_s: listed.escalate_after.map_or(0, |interval| interval.seconds),
        }
    }

    /// Replaces what the cluster has stored about a receiver. A notifier knows its own receivers before the cluster does.
    pub fn set_receiver(&mut self, name: &str, wants: Wants, is_working: bool) {
        self.members.insert(name.to_owned(), Member { wants, is_working });
    }

    /// Whether it matters for any receiver which devices an alarm is about.
    pub fn has_selections(&self) -> bool {
        self.members.values().any(|member| !member.wants.selection.is_empty())
            || self.teams.iter().any(|team| !team.selection.is_empty())
    }

    pub fn has_rotas(&self) -> bool {
        !self.teams.is_empty()
    }
}

impl Member {
    /// Nobody relies on a receiver whose settings are unknown, since it might not want the alarm.
    fn of(receiver: &AlarmReceiver) -> Self {
        let wants = Wants {
            severity: receiver.severity.clone(),
            work_orders: receiver.work_orders,
            crew_digest: receiver.crew_digest.clone(),
            selection: selection_from_public(receiver.selection.clone()),
        };
        Self { wants, is_working: receiver.served && receiver.error.is_empty() && !receiver.severity.is_empty() }
    }
}

impl Team {
    fn of(stored: &StoredRota) -> Option<Self> {
        let rota = stored.rota.as_ref()?;
        let shifts = stored.shifts.iter().map(|it| (it.begin_time.unwrap_or_default().seconds, it.call_order.clone()));
        Some(Self {
            name: rota.name.clone(),
            receivers: rota.receivers.clone(),
            selection: selection_from_public(rota.selection.clone()),
            shifts: shifts.collect(),
        })
    }

    /// Empty in a gap, and for a rota without shifts.
    pub(super) fn call_order(&self, now_s: i64) -> &[String] {
        let shift = self.shifts.iter().rfind(|(begin_s, _)| *begin_s <= now_s).or(self.shifts.first());
        shift.map(|(_, call_order)| call_order.as_slice()).unwrap_or_default()
    }
}

/// Stands for the name of a crew, which may be that of a person. Like `link::is_same_crew`, it ignores case and outer spaces.
pub fn crew_digest(crew: &str) -> String {
    let hash = digest(&SHA256, crew.trim().to_lowercase().as_bytes());
    HEXLOWER.encode(&hash.as_ref()[..3])
}

/// Asks for one twin that has all of a selection's `labels`. There is none if the answer has neither a twin nor a next page.
pub fn label_search(labels: &BTreeMap<String, String>) -> ListTwinsRequest {
    let filter = Some(TwinFilter { labels: labels.clone(), ..TwinFilter::default() });
    ListTwinsRequest { parent: "districts/-".to_owned(), page_size: 1, filter, ..ListTwinsRequest::default() }
}

pub fn selection_from_public(public: Option<AlarmSelection>) -> Selection {
    let AlarmSelection { systems, kinds, districts, labels, rest } = public.unwrap_or_default();
    Selection { systems, kinds, districts, labels, rest }
}

/// `None` if it selects everything.
pub fn selection_to_public(selection: Selection) -> Option<AlarmSelection> {
    if selection.is_empty() {
        return None;
    }
    let Selection { systems, kinds, districts, labels, rest } = selection;
    Some(AlarmSelection { systems, kinds, districts, labels, rest })
}
