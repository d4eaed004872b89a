//! Tests of the attributes that only one component of Kvarter may write, so that even an admin is refused.

use super::rounds::{record, setting};
use super::*;
use crate::message::PatchDesired;

const NAME: &str = "city/record";

/// Sends `request` as a person. Returns the error, or an empty string if the request is accepted.
fn error(shard: &mut Shard, request: Request) -> String {
    match shard.ask_as("client:anna", None, request) {
        Reply::Failure(failure) => failure.message,
        Reply::DevicesRegistered(registered) => registered.outcomes[0].error.clone(),
        _ => String::new(),
    }
}

fn edit(shard: &Shard, content: &str) -> Request {
    let if_version = shard.state.device_named(NAME).unwrap().version();
    Request::PatchDesired(PatchDesired { if_version, ..setting(NAME, content) })
}

#[test]
fn a_value_that_its_program_would_ignore_is_refused() {
    for (kind, status, ignored, effective) in [
        ("receiver", "status=served", "receiver=duty (new@example.org)", "receiver="),
        ("part", "status=running", "server=kv2", "status=removed"),
        ("incident", "status=open", "playbook=other", "stage=4"),
        ("incident_step", "status=waiting", "status=done", "decision=skip"),
        ("tour", "status=underway", "assignedTo=a/truck", "status=cancelled"),
        ("job", "status=open", "assignedTo=a/van", "quantity=2"),
    ] {
        let mut shard = Shard::with(kind, &[NAME]);
        shard.patch(PatchDesired { priority: Priority::Service.to_message(), ..setting(NAME, status) });
        for request in [edit(&shard, ignored), register([record(NAME, kind, ignored)])] {
            assert!(error(&mut shard, request).contains("would have no effect"), "{kind}");
            assert_eq!(shard.facts.facts, []);
        }
        let request = edit(&shard, effective);
        assert_eq!(error(&mut shard, request), "", "{kind}");
    }
}

#[test]
fn the_notifier_and_the_edge_write_their_records_with_a_persons_credential() {
    for (kind, lease) in [("receiver", "receiver=duty,delivered=1f"), ("part", "server=kv1,leaseHolder=1f")] {
        let mut shard = Shard::with(kind, &[NAME]);
        let request = edit(&shard, lease);
        assert_eq!(error(&mut shard, request), "", "{kind}");
    }
    for content in ["renewedAt=5", "status=waiting,sort=portal,renewedAt=5"] {
        let enrolment = register([record(NAME, "part", content)]);
        assert_eq!(error(&mut Shard::with("part", &[NAME]), enrolment), "");
    }
}
