//! The audit log has changes and denials, and survives the node that recorded them.
use std::time::Duration;

use kvarter_api::v1::{Attachment, AuditEntry, AuditOutcome, ErrorReason, ListAuditEntriesRequest};
use kvarter_api::{GatewayOptions, GatewayStream};
use serde_json::Value;

use super::{Program, device, name, register, run};
use crate::test_harness::ProcessCluster;

fn described(entry: &AuditEntry) -> String {
    format!("{} {} {}", entry.subject, entry.method, entry.objects.join(" "))
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_and_denials_are_listed_after_their_node_is_killed() {
    let mut cluster = ProcessCluster::start().await;
    register(cluster.client(), [device("harbour/own", "luminaire", "a"), device("harbour/foreign", "luminaire", "b")])
        .await;
    run(&cluster, "twin set harbour/own dimmingLevel=30 --for 2h").await;
    run(&cluster, "twin set harbour/foreign dimmingLevel=40 --for 2h").await;
    // No device answers, so the command fails after its first wave.
    let bulk = "command send-all set_level level=20 --kind luminaire --label vendor=a --for 1h --timeout 1s";
    cluster.program(&Vec::from_iter(bulk.split(' '))).output().await.expect("it runs");

    let own = run(&cluster, "audit --label vendor=a --json").await;
    let own: Vec<Value> = own.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let done: Vec<_> = own.iter().filter(|entry| entry["outcome"] == "DONE").collect();
    let methods: Vec<_> = done.iter().map(|entry| &entry["method"]).collect();
    assert_eq!(methods, ["BatchRegisterDevices", "PatchDesired", "IssueCommands"]);
    assert_eq!(done[1]["summary"], "dimmingLevel=30 priority=operator for 2h");
    assert_eq!((&done[2]["subject"], &done[2]["address"]), (&"client:dev".into(), &"127.0.0.1".into()));

    let vendor = Program::add(&cluster, "vendor", &["gateway --label vendor=a"]).await.at(&cluster, 1);
    let foreign = name("harbour/foreign");
    let missing = name("harbour/missing");
    for twin in [&foreign, &missing] {
        assert!(vendor.twin(twin, Duration::ZERO).await.expect_err("not visible").is_not_found());
    }
    assert_eq!(vendor.retire(&foreign).await.expect_err("no engineer").reason(), Some(ErrorReason::Forbidden));
    vendor.register(vec![device("harbour/foreign", "luminaire", "a")]).await.expect("an answer for each device");
    let (stream, _events) = GatewayStream::open(&vendor, GatewayOptions::default()).await.expect("a stream");
    let attachment = Attachment { device: foreign.to_string(), ..Attachment::default() };
    stream.attach(vec![attachment]).await.expect("sent");

    // The alarm needs these denials on one node.
    let stranger = Program::add(&cluster, "stranger", &[]).await.at(&cluster, 2);
    for _ in 0..40 {
        stranger.kinds().await.expect_err("no role");
    }
    let is_named = async || run(&cluster, "alarm list").await.contains("client:stranger").then_some(());
    cluster.eventually("an alarm names the caller with many denials", is_named).await;

    // No search has asked node 1 for these entries: node 2 copies them by itself.
    let is_copied = async || {
        let files = std::fs::read_dir(cluster.data_dir(2).join("audit")).ok()?;
        let text: String = files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect();
        text.contains(&format!(r#""method":"Connect","objects":["{foreign}"],"outcome":"denied"}}"#)).then_some(())
    };
    cluster.eventually("node 2 has the last denial", is_copied).await;
    drop(stream);
    cluster.kill(1).await;

    let denied = ListAuditEntriesRequest {
        outcome: AuditOutcome::Denied.into(),
        subject: "client:vendor".to_owned(),
        ..ListAuditEntriesRequest::default()
    };
    let page = cluster.only(2).audit_entries(denied).await.expect("a page");
    let expected = ["GetTwin", "RetireDevice", "BatchRegisterDevices", "Connect"];
    let expected = expected.map(|method| format!("client:vendor {method} {foreign}"));
    let about_twins = page.entries.iter().filter(|entry| !entry.objects.is_empty());
    assert_eq!(about_twins.clone().map(described).collect::<Vec<_>>(), expected);
    assert!(about_twins.into_iter().all(|entry| entry.node == 1 && !entry.credential.is_empty()));
    assert!(matches!(&page.warnings[..], [warning] if warning.contains("does not answer")), "{:?}", page.warnings);

    let grants = ListAuditEntriesRequest { method: "GrantRole".to_owned(), ..ListAuditEntriesRequest::default() };
    let page = cluster.only(2).audit_entries(grants).await.expect("a page");
    assert_eq!(described(&page.entries[0]), "client:dev GrantRole client:vendor");
    assert_eq!(page.entries[0].summary, "role=gateway vendor=a");

    let incomplete = cluster.program(&["audit", "--csv"]).output().await.expect("it runs");
    assert!(String::from_utf8_lossy(&incomplete.stdout).contains("client:vendor"));
    assert!(String::from_utf8_lossy(&incomplete.stderr).starts_with("incomplete: ") && !incomplete.status.success());
}
