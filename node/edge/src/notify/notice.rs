//! A message about changes of alarms, and its text for people.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::incidents::{INCIDENT, MESSAGE};
use crate::record::{Alarm, State, word};

/// Changes that a text describes; it counts the others.
const DESCRIBED_MAX: usize = 30;
/// Size of a text, without its last line. Slack recommends at most 4,000 characters, and Teams accepts 28 KB.
const TEXT_BYTES_MAX: usize = 3_900;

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

    fn headline(&self) -> String {
        if let Some(order) = &self.alarm.work_order {
            let event = match (self.event, &*order.status) {
                (Event::Cleared, "open" | "acknowledged") => "reassigned or removed",
                (Event::Cleared, status) => status,
                (Event::Raised, _) => "to do",
                _ => "changed",
            };
            return format!("work order {event}: {}", self.alarm.summary());
        }
        format!("{} {}: {}", word(&self.event), word(&self.alarm.severity), self.alarm.summary())
    }

    fn lines(&self) -> String {
        format!("{}\n  {}\n", self.headline(), self.details())
    }

    fn details(&self) -> String {
        let alarm = &self.alarm;
        let raised = time(alarm.raised_s);
        if let Some(order) = &alarm.work_order {
            let place = order.location.as_ref().map(|location| format!(", at {location}")).unwrap_or_default();
            return format!("{} of {raised}{place}", alarm.name);
        }
        match alarm.state {
            State::Cleared => format!("from {raised} to {}", time(alarm.cleared_s)),
            State::Active | State::Escalated if alarm.rule == INCIDENT => {
                format!("since {raised}; to take the lead: kvarter incident take {}", alarm.name)
            }
            State::Active | State::Escalated if alarm.has_record() && alarm.rule != MESSAGE => {
                format!("since {raised}; to acknowledge it: kvarter alarm acknowledge {}", alarm.name)
            }
            _ => format!("since {raised}"),
        }
    }
}

impl Notice {
    pub(super) fn new(changes: Vec<Change>) -> Self {
        let identities: String = changes.iter().map(Change::identity).collect();
        Self { id: format!("{:016x}", xxh3_64(identities.as_bytes())), changes }
    }

    /// How many of the first `changes` a text describes; at least one.
    pub(super) fn described(changes: &[Change]) -> usize {
        let mut bytes = 0;
        let fits = |change: &&Change| {
            bytes += change.lines().len();
            bytes <= TEXT_BYTES_MAX
        };
        changes.iter().take(DESCRIBED_MAX).take_while(fits).count().max(1)
    }

    pub(super) fn subject(&self) -> String {
        if let [change] = &self.changes[..] {
            return change.headline();
        }
        let counts = [Event::Raised, Event::Escalated, Event::Changed, Event::Cleared].map(|event| {
            let count = self.changes.iter().filter(|change| change.event == event).count();
            (count > 0).then(|| format!("{count} {}", word(&event)))
        });
        let topic = if self.has_work_orders() { "work orders" } else { "alarms" };
        format!("{topic}: {}", counts.into_iter().flatten().collect::<Vec<_>>().join(", "))
    }

    fn has_work_orders(&self) -> bool {
        self.changes.iter().any(|change| change.alarm.work_order.is_some())
    }

    /// Plain text: a line for each of the first changes, followed by an indented one with its details.
    pub(super) fn text(&self) -> String {
        let described = Self::described(&self.changes);
        let text: String = self.changes.iter().take(described).map(Change::lines).collect();
        match self.changes.len().saturating_sub(described) {
            0 => text,
            more => format!("{text}and {more} more: kvarter alarm list --all\n"),
        }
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
    fn many_changes_are_one_short_text_that_counts_the_rest() {
        let notice = raised((0..1_000).map(|number| alarm(&format!("a{number}"))));
        assert_eq!(notice.subject(), "alarms: 1000 raised");
        let text = notice.text();
        assert!(text.len() < 4_000 && text.ends_with("and 970 more: kvarter alarm list --all\n"), "{text}");
    }

    #[test]
    fn the_id_depends_on_the_changes_and_not_on_members_or_notes() {
        let later = Alarm { member_count: 7, note: "on my way".to_owned(), version: 9, ..alarm("a") };
        assert_eq!(raised([alarm("a")]).id, raised([later]).id);
        assert_ne!(raised([alarm("a")]).id, raised([Alarm { raised_s: 9, ..alarm("a") }]).id);
        assert_ne!(raised([alarm("a")]).id, raised([Alarm { last_cleared_s: 9, ..alarm("a") }]).id, "it has returned");
    }

    #[test]
    fn a_message_names_the_first_members() {
        let members = ["a/1", "a/2", "a/3", "a/4"].map(str::to_owned).to_vec();
        let text = raised([Alarm { member_count: 4, members, ..alarm("a") }]).text();
        assert!(text.contains("quay/pump and 4 devices behind it (a/1, a/2, a/3, …): is blocked"), "{text}");
    }

    #[test]
    fn a_description_cannot_add_lines() {
        let forged = Alarm { description: "ok\r\ncleared high: dike".to_owned(), ..alarm("a") };
        assert_eq!(raised([forged]).text().lines().count(), 2);
    }
}
