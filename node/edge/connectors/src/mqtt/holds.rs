//! The latest desired values of one device, or their releases (notices that return the device to local control), and
//! whether each has been published. Pure.
//!
//! Each attribute has only its latest value or release, so an older value is never sent after its release.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::Value;

use crate::mapping::DownRules;

/// Minimum lifetime of a message with desired values. Such a message normally expires when its values are due to be
/// repeated, but never sooner than this.
const VALIDITY_MIN: Duration = Duration::from_secs(30);
/// Lifetime of the first message for a value that a person has set and that the device already reports. The cluster
/// does not repeat such a value, so the message must not expire. All other messages get a short lifetime, or they would
/// change a device that comes back long after their values have ended.
const PERSONS_VALIDITY: Duration = Duration::from_hours(365 * 24);

/// The desired value of an attribute, or its release: the notice that the value has ended and the device is back under
/// local control.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Hold {
    pub(super) attribute: String,
    pub(super) value: Value,
    pub(super) until: Option<Timestamp>,
    pub(super) is_released: bool,
    pub(super) is_persons: bool,
    /// Whether it is an emergency value that stops a machine. An override on site does not hold that back.
    pub(super) is_emergency_stop: bool,
    /// Whether the device's last report had this value.
    pub(super) is_reported: bool,
}

/// The two types of MQTT message about desired values: a notice that values have ended (`Release`), or the values in
/// force. A device has at most one message of each type in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    Release,
    Values,
}

/// The content of one MQTT message to a device: desired values, or notices that such values have ended.
#[derive(Debug, PartialEq)]
pub(super) struct Draft {
    pub(super) holds: Vec<Hold>,
    /// When the message expires, or `None` if it never does.
    pub(super) deadline: Option<Timestamp>,
    /// The earliest end time of the values in the message.
    pub(super) until: Option<Timestamp>,
}

#[derive(Default)]
pub(super) struct Holds {
    entries: BTreeMap<String, Entry>,
}

struct Entry {
    hold: Hold,
    progress: Progress,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Progress {
    New,
    /// The value was published before, and is due to be published again.
    Repeated,
    InFlight {
        repeat_at: Timestamp,
    },
    /// The broker has acknowledged the message.
    Taken {
        at: Timestamp,
        repeat_at: Timestamp,
    },
}

impl Hold {
    fn subject(&self) -> Subject {
        if self.is_released { Subject::Release } else { Subject::Values }
    }

    /// Returns whether a device that received `earlier` must receive this too. If a service has only extended the end
    /// time of its value, the device needs a new message only if messages state that time.
    fn must_resend_after(&self, earlier: &Self, rules: DownRules) -> bool {
        let end_matters = self.is_released || self.is_persons || rules.states_end;
        self.value != earlier.value
            || self.is_released != earlier.is_released
            || self.is_persons != earlier.is_persons
            || (self.is_emergency_stop && !earlier.is_emergency_stop)
            || (end_matters && self.until != earlier.until)
    }
}

impl Entry {
    fn is_due(&self) -> bool {
        matches!(self.progress, Progress::New | Progress::Repeated)
    }

    /// Returns whether the message may still be queued in the network, because the device has sent nothing since it was
    /// published.
    fn may_wait(&self, last_seen_at: Option<Timestamp>) -> bool {
        match self.progress {
            Progress::Taken { at, .. } => last_seen_at.is_none_or(|last_seen_at| last_seen_at <= at),
            Progress::InFlight { .. } => true,
            Progress::New | Progress::Repeated => false,
        }
    }
}

impl Holds {
    /// Applies desired values that have arrived from the cluster, and returns whether anything changed. Attributes that
    /// they do not mention stay as they are.
    pub(super) fn update(&mut self, holds: Vec<Hold>, rules: DownRules, now: Timestamp) -> bool {
        // If the next repeat is more than one interval away, the clock has jumped back, so repeat now.
        let is_due = |repeat_at: Timestamp| repeat_at <= now || repeat_at > now + rules.repeat_after;
        let mut has_changes = false;
        for hold in holds {
            let known = self.entries.get(&hold.attribute).filter(|known| !hold.must_resend_after(&known.hold, rules));
            has_changes |= known.is_none();
            let progress = match known.map_or(Progress::New, |known| known.progress) {
                Progress::Taken { repeat_at, .. } if !hold.is_released && is_due(repeat_at) => Progress::Repeated,
                progress => progress,
            };
            self.entries.insert(hold.attribute.clone(), Entry { hold, progress });
        }
        has_changes
    }

    /// The attributes whose last value the device may still follow, because the broker has not taken a release for them.
    pub(super) fn unreleased(&self) -> impl Iterator<Item = &str> {
        let is_released = |hold: &&Hold| hold.is_released && self.is_taken(&hold.attribute);
        let holds = self.entries.values().map(|entry| &entry.hold);
        holds.filter(move |hold| !is_released(hold)).map(|hold| hold.attribute.as_str())
    }

    /// The values that are in force.
    pub(super) fn values(&self) -> impl Iterator<Item = &Hold> {
        self.of(Subject::Values).map(|entry| &entry.hold)
    }

    /// Keeps only the entries (desired values and notices of their end) that satisfy `is_kept`.
    pub(super) fn retain(&mut self, is_kept: impl Fn(&Hold) -> bool) {
        self.entries.retain(|_, entry| is_kept(&entry.hold));
    }

    /// Makes all values due, as if they had never been sent.
    pub(super) fn renew_values(&mut self) {
        self.of_mut(Subject::Values).for_each(|entry| entry.progress = Progress::New);
    }

    /// Makes all messages due again that may still have been queued, since the broker may have lost them.
    pub(super) fn renew_waiting(&mut self, last_seen_at: Option<Timestamp>) {
        let waiting = self.entries.values_mut().filter(|entry| entry.may_wait(last_seen_at));
        waiting.for_each(|entry| entry.progress = Progress::New);
    }

    pub(super) fn is_due(&self, subject: Subject) -> bool {
        self.of(subject).any(Entry::is_due)
    }

    /// Returns whether a return to local control, or a new value that a person has set, is waiting to be sent. These go
    /// before the values of services.
    pub(super) fn is_urgent(&self, subject: Subject) -> bool {
        self.of(subject).any(|it| it.progress == Progress::New && (it.hold.is_released || it.hold.is_persons))
    }

    /// Returns whether a value or release that satisfies `may_go` is due.
    pub(super) fn has_due(&self, subject: Subject, may_go: impl Fn(&Hold) -> bool) -> bool {
        self.of(subject).any(|entry| entry.is_due() && may_go(&entry.hold))
    }

    pub(super) fn is_taken(&self, attribute: &str) -> bool {
        self.entries.get(attribute).is_some_and(|entry| matches!(entry.progress, Progress::Taken { .. }))
    }

    /// Returns whether a published message of the type `subject` may still be queued in the network, on its way to the
    /// device.
    pub(super) fn may_wait(&self, subject: Subject, last_seen_at: Option<Timestamp>) -> bool {
        self.of(subject).any(|entry| entry.may_wait(last_seen_at))
    }

    /// Forgets the values whose end has passed, and returns the attributes of those that were never sent.
    pub(super) fn remove_ended(&mut self, now: Timestamp) -> Vec<String> {
        let has_ended = |hold: &Hold| !hold.is_released && hold.until.is_some_and(|until| until <= now);
        let unsent = self.entries.values().filter(|entry| entry.progress == Progress::New && has_ended(&entry.hold));
        let unsent = unsent.map(|entry| entry.hold.attribute.clone()).collect();
        self.retain(|hold| !has_ended(hold));
        unsent
    }

    /// Returns the message that is due for `subject`, and marks it as in flight. A message with values contains all
    /// values that are in force.
    pub(super) fn take(
        &mut self,
        subject: Subject,
        last_seen_at: Option<Timestamp>,
        rules: DownRules,
        now: Timestamp,
    ) -> Option<Draft> {
        if !self.is_due(subject) {
            return None;
        }
        let mut draft = Draft { holds: Vec::new(), deadline: None, until: None };
        if subject == Subject::Values {
            let is_sent_once = self.is_urgent(subject) && self.of(subject).all(|entry| entry.hold.is_reported);
            let validity = if is_sent_once { PERSONS_VALIDITY } else { rules.repeat_after.max(VALIDITY_MIN) };
            draft.until = self.of(subject).filter_map(|entry| entry.hold.until).min();
            draft.deadline = Some(draft.until.unwrap_or(Timestamp::MAX).min(now + validity));
        }
        let repeat_at = draft.deadline.unwrap_or(Timestamp::MAX).min(now + rules.repeat_after);
        for entry in self.of_mut(subject) {
            let would_be_replaced = rules.replaces && entry.may_wait(last_seen_at);
            if subject == Subject::Values || entry.is_due() || would_be_replaced {
                entry.progress = Progress::InFlight { repeat_at };
                draft.holds.push(entry.hold.clone());
            }
        }
        Some(draft)
    }

    /// Records the broker's answer to the message in flight. Values that changed in the meantime remain due.
    pub(super) fn settle(&mut self, subject: Subject, is_taken: bool, now: Timestamp) {
        for entry in self.of_mut(subject) {
            if let Progress::InFlight { repeat_at } = entry.progress {
                entry.progress = if is_taken { Progress::Taken { at: now, repeat_at } } else { Progress::New };
            }
        }
        // After a release (the notice that a desired value has ended), send the remaining values again. The release may
        // have returned the whole device to local control, or replaced its queued messages.
        if subject == Subject::Release && is_taken {
            self.renew_values();
        }
    }

    fn of(&self, subject: Subject) -> impl Iterator<Item = &Entry> {
        self.entries.values().filter(move |entry| entry.hold.subject() == subject)
    }

    fn of_mut(&mut self, subject: Subject) -> impl Iterator<Item = &mut Entry> {
        self.entries.values_mut().filter(move |entry| entry.hold.subject() == subject)
    }
}

#[cfg(test)]
mod tests;
