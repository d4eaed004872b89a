//! A message about changes of alarms. `wording` writes its text.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::record::{Alarm, State, word};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Event {
    Raised,
    Escalated,
    /// Its severity or description has changed.
    Changed,
    /// Sent only to systems that track alarms.
    Acknowledged,
    Cleared,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Change {
    pub(super) event: Event,
    pub(super) alarm: Alarm,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Notice {
    /// The same for the same changes, so that receivers can drop a repeat.
    pub(super) id: String,
    pub(super) changes: Vec<Change>,
    /// Empty until it is worded. They are stored with it, so that a retry is the same although titles have changed.
    #[serde(default)]
    pub(super) subject: String,
    #[serde(default)]
    pub(super) text: String,
}

impl Change {
    /// The end of an alarm that has no record which says so.
    pub(super) fn ended(alarm: &Alarm, now_s: i64) -> Self {
        Self { event: Event::Cleared, alarm: Alarm { state: State::Cleared, cleared_s: now_s, ..alarm.clone() } }
    }

    fn identity(&self) -> String {
        let Self { event, alarm } = self;
        // Other events happen once each time that an alarm is raised or returns. A work order has no time of its return.
        let version = if *event == Event::Changed || alarm.work_order.is_some() { alarm.version } else { 0 };
        format!("{} {} {} {} {version}\n", word(event), alarm.name, alarm.raised_s, alarm.last_cleared_s)
    }
}

impl Notice {
    pub(super) fn new(changes: Vec<Change>) -> Self {
        let identities: String = changes.iter().map(Change::identity).collect();
        let id = format!("{:016x}", xxh3_64(identities.as_bytes()));
        Self { id, changes, subject: String::new(), text: String::new() }
    }

    /// The change that reports the beginning of an outage of the cluster.
    pub(super) fn raised_outage(&self) -> Option<&Change> {
        self.changes.iter().find(|change| change.event == Event::Raised && change.alarm.name == Alarm::OUTAGE)
    }
}

/// RFC 3339, for the programs that receive it.
pub(super) fn time(seconds: i64) -> String {
    prost_types::Timestamp { seconds, nanos: 0 }.to_string()
}

#[cfg(test)]
mod tests {
    use super::super::test_harness::{alarm, raised};
    use super::*;

    #[test]
    fn the_id_depends_on_the_changes_and_not_on_members_or_notes() {
        let later = Alarm { member_count: 7, note: "on my way".to_owned(), version: 9, ..alarm("a") };
        assert_eq!(raised([alarm("a")]).id, raised([later]).id);
        assert_ne!(raised([alarm("a")]).id, raised([Alarm { raised_s: 9, ..alarm("a") }]).id);
        assert_ne!(raised([alarm("a")]).id, raised([Alarm { last_cleared_s: 9, ..alarm("a") }]).id, "it has returned");
    }
}
