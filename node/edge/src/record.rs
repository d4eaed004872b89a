//! An alarm as people and programs see it, read from its record in the city.

use std::collections::BTreeSet;
use std::sync::Arc;

use kvarter_api::v1::Twin;
use kvarter_api::{ApiError, Client, DistrictName, TwinSelection};
use kvarter_kit::or_empty;
use kvarter_kit::time::{self, now};
use kvarter_model::CITY;
use kvarter_records::Record;
pub use kvarter_records::alarm::State;
use kvarter_records::kinds::{self, alarm};
use kvarter_records::routing::{Concern, Origin};
use kvarter_records::rows::alarm::Members;
use serde::{Deserialize, Serialize};

const ALARM: &str = "alarm";
/// Members that the summary of an alarm names.
const NAMED_MEMBERS_MAX: usize = 3;

/// From the least important.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    #[default]
    Informational,
    Low,
    Medium,
    High,
    Critical,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Alarm {
    /// Last part of its record's name.
    pub name: String,
    /// Name of the rule that raised it.
    pub(super) rule: String,
    pub severity: Severity,
    pub state: State,
    /// The device, gateway or node that is the cause.
    pub source: String,
    /// The source under which the alarm was raised; empty unless the source has been renamed or moved since.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) first_source: String,
    /// The permanent id of the source; empty if that is no device.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) device_id: String,
    pub description: String,
    /// Seconds since 1970, like all times here.
    pub raised_s: i64,
    /// 0 while it stands.
    pub(super) cleared_s: i64,
    /// Devices with the same cause, and the names of the first of them.
    pub(super) member_count: u64,
    pub(super) members: Vec<String>,
    pub(super) note: String,
    /// The name of the first alarm with the same cause; empty if there is no earlier one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) same_cause_as: String,
    /// Only in messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) related: Option<Related>,
    /// When it was last cleared, also if it has returned since.
    #[serde(skip)]
    pub(super) last_cleared_s: i64,
    #[serde(skip)]
    pub(super) routing: Routing,
    /// What its record says about its devices.
    #[serde(skip)]
    pub(super) origin: Arc<Origin>,
    /// Its devices, as selections see them. Empty until the notifier has looked them up.
    #[serde(skip)]
    pub(super) concern: Arc<Concern>,
    /// The receivers whose selections do not admit it.
    #[serde(skip)]
    pub(super) unselected: BTreeSet<String>,
    /// The receivers that need not get it: the unselected ones, and those that are off duty.
    #[serde(skip)]
    pub(super) spared: BTreeSet<String>,
    /// No working receiver admits it, so all receivers get it.
    #[serde(skip)]
    pub(super) goes_to_all: bool,
    /// Of an outage: why the last call has failed.
    #[serde(skip)]
    pub(super) call_error: Option<String>,
    /// Of its record.
    #[serde(skip)]
    pub version: u64,
    /// The notifier sends work orders in the form of alarms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) work_order: Option<WorkDetails>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct WorkDetails {
    pub(crate) status: String,
    /// 0 without a date.
    pub(super) due_s: i64,
    /// `LATITUDE,LONGITUDE`
    pub(crate) location: Option<String>,
    /// Its title and description. `None` in the ledgers of earlier releases.
    pub(crate) task: Option<String>,
    #[serde(default)]
    pub(crate) inaccessible: bool,
    /// Personal data, which are neither sent nor stored.
    #[serde(skip)]
    pub(crate) crew: String,
}

/// The other active alarms with the same cause.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Related {
    pub(super) count: usize,
    /// The first of them.
    pub(super) alarms: Vec<Alarm>,
}

/// How incidents affect the delivery of an alarm.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Routing {
    /// The one that it has joined, if any.
    pub(crate) incident: String,
    /// It belongs to an open incident, or may yet.
    pub(super) is_muted: bool,
    /// The only receiver that gets it.
    pub(super) addressee: Option<String>,
}

impl Alarm {
    /// Names of the alarms that the notifier raises itself. No record has an underscore in its name.
    pub(super) const OUTAGE: &'static str = kvarter_conventions::alarm::OUTAGE;
    pub(super) const SAMPLE: &'static str = "notifier_test";

    /// An alarm that is raised now, outside of the cluster.
    pub(crate) fn local(name: &str, severity: Severity, source: &str, description: String) -> Self {
        Self {
            name: name.to_owned(),
            rule: name.to_owned(),
            severity,
            source: source.to_owned(),
            description,
            raised_s: now().as_second(),
            ..Self::default()
        }
    }

    /// `None` if the record is no complete alarm.
    pub fn of(twin: &Twin, now_s: i64) -> Option<Self> {
        let content = Record::<kinds::Alarm>::of(twin);
        let text = |attribute| content.text(attribute).to_owned();
        let number = |attribute| content.whole::<f64>(attribute).unwrap_or(0);
        let severity = <Severity as clap::ValueEnum>::from_str(content.variant(alarm::SEVERITY), true).ok()?;
        let raised_s = number(alarm::RAISED_AT);
        let state = content.state(now_s);
        Some(Self {
            name: content.local_name().to_owned(),
            rule: text(alarm::RULE),
            severity,
            state,
            source: text(alarm::ALERT_SOURCE),
            first_source: text(alarm::FIRST_SOURCE),
            device_id: text(alarm::DEVICE_ID),
            description: text(alarm::DESCRIPTION),
            raised_s,
            cleared_s: if state == State::Cleared { number(alarm::CLEARED_AT) } else { 0 },
            member_count: content.whole(alarm::MEMBER_COUNT).unwrap_or(0).try_into().unwrap_or_default(),
            members: content.rows::<Members>(None).into_iter().map(|row| row.member).collect(),
            note: text(alarm::NOTE),
            same_cause_as: text(alarm::SAME_CAUSE_AS),
            related: None,
            last_cleared_s: number(alarm::CLEARED_AT),
            routing: Routing { incident: text(alarm::INCIDENT), ..Routing::default() },
            origin: Arc::new(Origin::of_alarm(twin)),
            concern: Arc::default(),
            unselected: BTreeSet::new(),
            spared: BTreeSet::new(),
            goes_to_all: false,
            call_error: None,
            version: twin.version,
            work_order: None,
        })
    }

    pub(super) fn is_unacknowledged(&self) -> bool {
        matches!(self.state, State::Active | State::Escalated)
    }

    pub(super) fn has_record(&self) -> bool {
        ![Self::OUTAGE, Self::SAMPLE].contains(&&*self.name)
    }

    /// The name of the first alarm with its cause, which may be its own.
    pub(super) fn group(&self) -> &str {
        if self.same_cause_as.is_empty() { &self.name } else { &self.same_cause_as }
    }

    pub(super) fn named_members(&self) -> &[String] {
        &self.members[..self.members.len().min(NAMED_MEMBERS_MAX)]
    }

    /// One line for the terminal, such as `harbour/cabinet-3 and 1 device behind it (harbour/lamp-9): reports nothing`.
    pub fn summary(&self) -> String {
        // The cause of a node's complaint is the beginning of its text.
        if self.rule == "cluster" {
            return self.description.replace(char::is_control, " ");
        }
        let named = self.named_members();
        let more = if self.member_count > named.len() as u64 { ", …" } else { "" };
        let members = if named.is_empty() { String::new() } else { format!(" ({}{more})", named.join(", ")) };
        let Self { source, description, .. } = self;
        let line = match (self.rule.as_str(), self.member_count) {
            // Its source is an attribute, and its description continues that sentence and names the first device.
            ("missing_input", 0 | 1) => format!("{source} {description}"),
            ("missing_input", count) => format!("{source} {description}; {count} devices lack it{members}"),
            ("hold_ended_early", _) | (_, 0) => format!("{source}{members}: {description}"),
            (_, 1) => format!("{source} and 1 device behind it{members}: {description}"),
            (_, count) => format!("{source} and {count} devices behind it{members}: {description}"),
        };
        let first = &self.same_cause_as;
        let group = if first.is_empty() { String::new() } else { format!(" (same cause as {first})") };
        format!("{line}{group}").replace(char::is_control, " ")
    }
}

/// All alarms, cleared ones of the last weeks included: those first that need somebody most.
pub async fn alarms(client: &Client) -> Result<Vec<Alarm>, ApiError> {
    let twins = records(client, ALARM).await?;
    let now_s = time::of(client.clock()).as_second();
    let mut alarms: Vec<_> = twins.iter().filter_map(|twin| Alarm::of(twin, now_s)).collect();
    alarms.sort_by_key(|alarm| (alarm.state, std::cmp::Reverse((alarm.severity, alarm.raised_s))));
    Ok(alarms)
}

/// The city's records of a kind.
pub async fn records(client: &Client, kind: &str) -> Result<Vec<Twin>, ApiError> {
    let selection = TwinSelection {
        district: DistrictName::from_typed(CITY).ok(),
        kind: Some(kind.to_owned()),
        ..TwinSelection::default()
    };
    or_empty(client.twins(selection).collect().await)
}

/// The name of a variant, as in JSON.
pub fn word(variant: &impl serde::Serialize) -> String {
    serde_json::json!(variant).as_str().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_of_a_missing_input_is_a_sentence() {
        let source = "level from the connector a/radio";
        let alarm = Alarm::local("missing_input", Severity::Medium, source, "never arrives".to_owned());
        let summary = |members: &[&str]| {
            let members: Vec<String> = members.iter().map(ToString::to_string).collect();
            Alarm { member_count: members.len() as u64, members, ..alarm.clone() }.summary()
        };
        assert_eq!(summary(&["a/one"]), format!("{source} never arrives"));
        assert_eq!(summary(&["a/one", "a/two"]), format!("{source} never arrives; 2 devices lack it (a/one, a/two)"));
    }
}
