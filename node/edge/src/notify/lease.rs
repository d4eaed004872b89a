//! Decides which of several notifiers delivers to a receiver, by a record of the kind `receiver` in the cluster.
//!
//! The holder renews the record, and notes in it what it has delivered or why it fails. The cluster raises alarms from
//! that. Where the record cannot be used, every notifier delivers: a duplicate is better than a lost alarm.

use std::collections::BTreeMap;

use kvarter_api::v1::{ErrorReason, PatchDesiredRequest, Priority, Twin};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_kit::mail::host_name;
use kvarter_kit::{printable, time};
use kvarter_model::CITY;
use kvarter_records::kinds::receiver::Status;
use kvarter_records::kinds::{self, receiver};
use kvarter_records::{Change, Kind as _, Record, new_record, patch, set};

use super::channel::Outcome;
use super::receiver::Receiver;
use crate::record::records;

const RENEWAL_S: i64 = 5;
/// With a poll and a call to a lost node, another notifier delivers within 30 s.
const LEASE_S: i64 = 20;
/// After this time another notifier tries a receiver that fails, since the cause may be the holder's own network.
const FAILING_TURN_S: i64 = 60;
/// Capacity of the record for texts.
const NAME_BYTES_MAX: usize = 200;
const ERROR_BYTES_MAX: usize = 600;
const PROBLEM_BYTES_MAX: usize = 250;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Holder,
    /// Another notifier has delivered all changes up to the snapshot with this digest.
    Standby {
        delivered: String,
    },
}

/// The content of a receiver's record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Lease {
    version: u64,
    /// `Removed`: the last holder's configuration no longer has the receiver. `None` before the first holder.
    status: Option<Status>,
    notifier: String,
    acquired_s: i64,
    renewed_s: i64,
    delivered: String,
    error: String,
    wants: String,
    selection_problem: String,
}

/// What a notifier stores about a receiver besides its lease, if the cluster has the attributes for that.
#[derive(Clone, Copy)]
pub(super) struct Announcement<'a> {
    /// Empty if the selection is sound. `None` until it has been checked.
    pub(super) selection_problem: Option<&'a str>,
    /// The notifier's role hides some alarms from it, so other notifiers must not rely on its receivers.
    pub(super) has_scope: bool,
}

/// The leases by the last part of their records' names.
pub(super) async fn leases(client: &Client) -> Result<BTreeMap<String, Lease>, ApiError> {
    let named = |twin: &Twin| (Record::<kinds::Receiver>::of(twin).local_name().to_owned(), Lease::of(twin));
    Ok(records(client, kinds::Receiver::NAME).await?.iter().map(named).collect())
}

impl Lease {
    fn of(twin: &Twin) -> Self {
        let content = Record::of(twin);
        Self {
            version: twin.version,
            status: content.get(receiver::STATUS),
            notifier: content.text(receiver::NOTIFIER).to_owned(),
            acquired_s: content.whole(receiver::ACQUIRED_AT).unwrap_or(0),
            renewed_s: content.whole(receiver::RENEWED_AT).unwrap_or(0),
            delivered: content.text(receiver::DELIVERED).to_owned(),
            error: content.text(receiver::ERROR).to_owned(),
            wants: content.text(receiver::WANTS).to_owned(),
            selection_problem: content.text(receiver::SELECTION_PROBLEM).to_owned(),
        }
    }

    pub(super) fn is_held_by(&self, notifier: &str) -> bool {
        self.status == Some(Status::Served) && self.notifier == notifier
    }

    pub(super) fn was_last_held_by(&self, notifier: &str) -> bool {
        self.status != Some(Status::Removed) && self.notifier == notifier
    }

    /// The lease as `notifier` should write it now; `None` if it belongs to another.
    fn next(&self, notifier: &str, outcome: &Outcome, now_s: i64) -> Option<Self> {
        let mut next = self.clone();
        if self.is_held_by(notifier) {
            next.note(outcome);
        } else if self.is_available(now_s) {
            next.status = Some(Status::Served);
            next.notifier = notifier.to_owned();
            next.acquired_s = now_s;
        } else {
            return None;
        }
        if next != *self || (now_s - self.renewed_s).abs() >= RENEWAL_S {
            next.renewed_s = now_s;
        }
        Some(next)
    }

    fn is_available(&self, now_s: i64) -> bool {
        // A holder whose clock is ahead must not block the others.
        let is_expired = (now_s - self.renewed_s).abs() > LEASE_S;
        let has_had_its_turn = !self.error.is_empty() && (now_s - self.acquired_s).abs() > FAILING_TURN_S;
        self.status != Some(Status::Served) || is_expired || has_had_its_turn
    }

    fn note(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Delivered(digest) => {
                self.delivered.clone_from(digest);
                self.error.clear();
            }
            // The first error stays: each new text would be another message to all other receivers.
            Outcome::Failed(error) if self.error.is_empty() => self.error = printable(error, ERROR_BYTES_MAX),
            Outcome::Failed(_) | Outcome::Unknown => {}
        }
    }

    /// Acquires or renews the lease if `notifier` may, and returns its role.
    pub(super) async fn maintain(
        &self,
        client: &Client,
        receiver: &Receiver,
        notifier: &str,
        outcome: &Outcome,
        announcement: Option<Announcement<'_>>,
    ) -> Result<Role, ApiError> {
        let standby = Role::Standby { delivered: self.delivered.clone() };
        let Some(next) = self.next(notifier, outcome, time::of(client.clock()).as_second()) else { return Ok(standby) };
        let announced = announcement.map(|announcement| self.changes(receiver, announcement)).unwrap_or_default();
        if next == *self && announced.is_empty() {
            return Ok(Role::Holder);
        }
        // The cluster moves the address to a personal attribute, and removes addresses from the error.
        let values = [
            set(receiver::STATUS, Status::Served),
            set(receiver::RECEIVER, &printable(&receiver.to_string(), NAME_BYTES_MAX)),
            set(receiver::NOTIFIER, &next.notifier),
            set(receiver::HOST, &host_name()),
            set(receiver::ACQUIRED_AT, next.acquired_s),
            set(receiver::RENEWED_AT, next.renewed_s),
            set(receiver::DELIVERED, &next.delivered),
            set(receiver::ERROR, &next.error),
        ];
        match self.write(client, &receiver.record, values.into_iter().chain(announced).collect()).await {
            Ok(()) => Ok(Role::Holder),
            Err(error) if error.reason() == Some(ErrorReason::VersionConflict) => Ok(standby),
            Err(error) => Err(error),
        }
    }

    /// The values of `announcement` that the record does not have yet.
    fn changes(&self, receiver: &Receiver, announcement: Announcement<'_>) -> Vec<Change> {
        let mut changes = Vec::new();
        let wants = if announcement.has_scope { String::new() } else { receiver.wants().encode() };
        if wants != self.wants {
            changes.push(set(receiver::WANTS, &wants));
        }
        let problem = announcement.selection_problem.map(|problem| printable(problem, PROBLEM_BYTES_MAX));
        if let Some(problem) = problem.filter(|problem| *problem != self.selection_problem) {
            changes.push(set(receiver::SELECTION_PROBLEM, &problem));
        }
        changes
    }

    /// Gives up the lease.
    pub(super) async fn end(
        &self,
        client: &Client,
        record: &str,
        status: Status,
        outcome: &Outcome,
    ) -> Result<(), ApiError> {
        let mut last = self.clone();
        last.note(outcome);
        let values = [set(receiver::STATUS, status), set(receiver::DELIVERED, &last.delivered)];
        self.write(client, record, values.into()).await
    }

    /// Fails if the record has changed since it was read.
    async fn write(&self, client: &Client, record: &str, values: Vec<Change>) -> Result<(), ApiError> {
        let priority = Priority::Unspecified.into();
        let request = PatchDesiredRequest { priority, if_version: self.version, ..patch(&full_name(record), values) };
        client.patch_desired(request).await.map(drop)
    }
}

/// Creates the records of `receivers`, without a holder.
pub(super) async fn register(client: &Client, receivers: &[&Receiver]) -> anyhow::Result<()> {
    let device = |receiver: &&Receiver| new_record::<kinds::Receiver>(&full_name(&receiver.record), []);
    client.register_all(receivers.iter().map(device).collect()).await??;
    Ok(())
}

fn full_name(record: &str) -> String {
    DeviceName::in_full(&format!("{CITY}/{record}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held_by_a() -> Lease {
        Lease::default().next("a", &Outcome::Unknown, 1_000).unwrap()
    }

    #[test]
    fn a_notifier_with_a_scope_withdraws_the_selections_of_its_receivers() {
        let table = "[[receiver]]\nname = 'a'\nwebhook = 'https://a.example'\nsystems = ['water']";
        let config = super::super::test_harness::config(table);
        let receiver = &config.receivers[0];
        let lease = Lease { wants: receiver.wants().encode(), ..held_by_a() };
        let changes = |has_scope| lease.changes(receiver, Announcement { selection_problem: None, has_scope });
        assert!(changes(false).is_empty());
        assert_eq!(changes(true), [set(receiver::WANTS, "")]);
    }

    #[test]
    fn another_notifier_takes_over_when_the_lease_expires_or_is_released() {
        let lease = held_by_a();
        assert_eq!(lease.next("b", &Outcome::Unknown, 1_020), None);
        assert!(lease.next("b", &Outcome::Unknown, 1_021).unwrap().is_held_by("b"));
        let released = Lease { status: Some(Status::Released), ..lease };
        assert!(released.next("b", &Outcome::Unknown, 1_001).unwrap().is_held_by("b"));
    }

    #[test]
    fn a_holder_of_an_earlier_release_keeps_its_lease_also_after_a_slow_poll() {
        let (renewal_s, poll_s, slow_call_s) = (10, 2, 3);
        assert_eq!(held_by_a().next("b", &Outcome::Unknown, 1_000 + renewal_s + poll_s + 2 * slow_call_s), None);
    }

    #[test]
    fn the_holder_writes_only_to_renew_or_to_report() {
        let lease = held_by_a();
        assert_eq!(lease.next("a", &Outcome::Unknown, 1_004).unwrap(), lease);
        assert_eq!(lease.next("a", &Outcome::Unknown, 1_005).unwrap().renewed_s, 1_005);
        assert_eq!(lease.next("a", &Outcome::Delivered("1f".to_owned()), 1_001).unwrap().delivered, "1f");
    }

    #[test]
    fn notifiers_take_turns_at_a_failing_receiver_and_the_error_stays_until_one_succeeds() {
        let failing = held_by_a().next("a", &Outcome::Failed("503".to_owned()), 1_055).unwrap();
        assert_eq!(failing.next("b", &Outcome::Unknown, 1_060), None);
        let taken = failing.next("b", &Outcome::Unknown, 1_061).unwrap();
        let taken = taken.next("b", &Outcome::Failed("504".to_owned()), 1_070).unwrap();
        assert_eq!((&*taken.error, taken.next("a", &Outcome::Unknown, 1_071)), ("503", None));
        assert_eq!(taken.next("b", &Outcome::Delivered("1f".to_owned()), 1_072).unwrap().error, "");
    }
}
