//! A small town with each sort of part, from an empty cluster to its first changes.
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use kvarter_api::DeviceName;
use kvarter_api::v1::{AuditOutcome, GetTwinHistoryRequest, ListAuditEntriesRequest, NoteBackupRequest};
use kvarter_local::Signal;
use kvarter_records::Record;
use kvarter_records::kinds::{self, part};
use serde_json::{Value as Json, json};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{FILE, Server, Town};
use crate::connectors::provider::Provider;
use crate::notifications::Webhooks;
use crate::test_harness::TIMEOUT;

/// By name, each with the role that it needs beside `part`.
const PARTS: [(&str, &str); 8] = [
    ("archive", "reader"),
    ("backup", "backup"),
    ("bins", "gateway"),
    ("lamps", "gateway"),
    ("market", "gateway"),
    ("notifier", "notifier"),
    ("portal", "portal"),
    ("posts", "gateway"),
];
const PRICE: u32 = 77;
const POSTS: &str = "[connect.posts]\nsource = 'http'\nlisten = '127.0.0.1:0'\nkind = 'probe'\ndistrict = 'street'";
const STORES: &str = "\
[portal]
listen = '127.0.0.1:0'
photos = 'photos'
shared = true

[archive]
dir = 'archive'
segment_age = '2s'
shared = true

[backup]
place = 'backups'
key_file = 'backup-encryption.key'
every = '10s'
shared = true";

#[tokio::test(flavor = "multi_thread")]
async fn a_pilot_runs_from_one_file_with_the_least_rights() {
    let town = Town::start().await;
    let mut tasks = JoinSet::new();
    let webhooks = Webhooks::start(town.dir.path(), &mut tasks).await;
    webhooks.is_repaired.store(true, Ordering::Relaxed);
    let provider = Provider::prices(&town.path("provider")).await;
    provider.offer(PRICE);
    std::fs::write(town.path("backup-encryption.key"), "the key of backups that exist only during a test").unwrap();
    let lasting = lasting_tables(&town, &provider);
    let lamps = town.mqtt_source("lamps", "luminaire");
    town.write(&[&lasting, POSTS, &lamps]);

    let missing = [("backup", "critical"), ("receivers", "critical")];
    expect_diagnosis(&town, 2, &missing).await;
    Box::pin(enrol(&town)).await;
    town.write(&[&lasting.replace("waste_container", "waste_bin")]);
    expect_fault(&town, "there is no kind `waste_bin`; did you mean `waste_container`?").await;
    town.write(&[&lasting, POSTS, &lamps]);

    let mut server = town.start_server("kv1");
    expect_running(&town, &PARTS.map(|(name, _)| name)).await;
    Box::pin(use_each_part(&town, &server, &webhooks)).await;
    Box::pin(change_the_file(&town, &server, &lasting, &lamps)).await;
    Box::pin(prune_lamps(&town)).await;
    Box::pin(expect_no_trace_of_renewals(&town)).await;
    Box::pin(expect_verified_backup(&town)).await;
    crate::backups::expect_alarm(&town.cluster, "the public portal runs in the process", true).await;

    let passed = ["roles", "rights", "receivers"].map(|check| (check, "ok"));
    expect_diagnosis(&town, 1, &[passed.as_slice(), &[("backup", "warning"), ("rehearsal", "warning")]].concat()).await;
    let rehearsal = NoteBackupRequest { rehearsed: true, ..NoteBackupRequest::default() };
    let is_noted = async || town.cluster.client().note_backup_outcome(rehearsal.clone()).await.ok();
    town.cluster.eventually("a rehearsal is noted", is_noted).await;
    expect_diagnosis(&town, 1, &[("rehearsal", "ok")]).await;
    server.signal(Signal::TERM);
    assert!(timeout(TIMEOUT, server.process.wait()).await.expect("it ends").unwrap().success());
}

async fn expect_verified_backup(town: &Town) {
    let name = DeviceName::new("city", "part-backup").unwrap();
    let verified = async || {
        let twin = town.cluster.client().twin(&name, Duration::ZERO).await.ok()?.twin?;
        Record::<kinds::Part>::of(&twin).time(part::VERIFIED_AT)
    };
    town.cluster.eventually("the part has verified a backup", verified).await;
}

/// Those that no reload changes. The notifier's are its own file, below `[notifier]`.
fn lasting_tables(town: &Town, provider: &Provider) -> String {
    let receivers = std::fs::read_to_string(town.path("receivers.toml")).unwrap();
    let notifier =
        receivers.replace("[receiver]", "[notifier.receiver]").replace("[heartbeat]", "[notifier.heartbeat]");
    let url = provider.url();
    let prices = format!(
        "[connect.market]\nsource = 'prices'\narea = 'DK1'\nurl = '{url}'\npoll_every = 2\ndistrict = 'street'"
    );
    [town.mqtt_source("bins", "waste_container"), prices, notifier, STORES.to_owned()].join("\n\n")
}

async fn enrol(town: &Town) {
    expect_fault(town, "kvarter edge enrol").await;
    let planned = town.enrol("--dry-run").await;
    assert!(!town.path("secrets").exists() && roles(town).await.is_empty(), "a dry run has changed something");
    assert_eq!(town.enrol("--yes").await["changes"], planned["changes"]);

    let least = PARTS.iter().flat_map(|(name, role)| [format!("{name}: {role}"), format!("{name}: part")]);
    let least: BTreeSet<String> = least.collect();
    assert_eq!(roles(town).await, least);
    let is_valid = async || (town.json("edge check").await.0 == 0).then_some(());
    town.cluster.eventually("`edge check` finds no fault", is_valid).await;
    assert_eq!(town.enrol("--yes").await["changes"], json!([]));
}

async fn use_each_part(town: &Town, server: &Server, webhooks: &Webhooks) {
    town.publish("bins", "bin-1", &json!({ "fillingLevel": 0.5, "status": "burning" })).await;
    webhooks.wait_for(&town.cluster, "raised burning").await;
    expect_lamp_power(town, 1.0).await;
    expect_value(town, "street/prices", "price", PRICE.into()).await;
    post(town, server, "posts", "/devices/probe-1", r#"{"value": 2}"#).await;
    expect_value(town, "street/probe-1", "value", 2.0).await;
    post(town, server, "portal", "/open311/v2/requests.json", "service_code=lamp&lat=56.15&long=10.21").await;

    let is_archived = async || {
        let facts = town.command("history cat archive").output().await.unwrap().stdout;
        String::from_utf8_lossy(&facts).contains("street/bin-1").then_some(())
    };
    town.cluster.eventually("the archive has the bin", is_archived).await;
    let is_backed_up = async || {
        let mut check = town.command("check-backup backups --key-file backup-encryption.key --complete");
        let is_noted = town.cluster.client().cluster_status().await.ok()?.latest_backup.is_some();
        (is_noted && check.output().await.unwrap().status.success()).then_some(())
    };
    town.cluster.eventually("a complete backup", is_backed_up).await;
}

/// Adds a source, and then removes one and changes another, first with a fault.
async fn change_the_file(town: &Town, server: &Server, lasting: &str, lamps: &str) {
    let school = town.mqtt_source("school", "probe");
    town.write(&[lasting, POSTS, lamps, &school]);
    expect_fault(town, "the cluster refuses its token").await;
    town.enrol("--yes").await;
    assert_eq!(reload(town, server, "reloaded ").await, [""; 0]);
    town.publish("school", "room-1", &json!({ "value": 3 })).await;
    expect_value(town, "street/room-1", "value", 3.0).await;

    let slower_posts = format!("{POSTS}\nrate_max = 100");
    let line = town.write(&[lasting, &slower_posts, &format!("{school}\ncolour = 'red'")]);
    assert_eq!(reload(town, server, "the reload is refused").await, [""; 0]);
    assert!(server.log().contains(&format!("{FILE}:{line}: school: there is no key `colour`")));
    expect_lamp_power(town, 4.0).await;

    town.write(&[lasting, &slower_posts, &school]);
    assert_eq!(reload(town, server, "reloaded ").await, ["lamps: stops", "posts: restarts"]);
}

async fn prune_lamps(town: &Town) {
    let has_stopped = async || {
        let needless = town.enrol("--yes").await["needless"].clone();
        (needless != json!([])).then_some(needless)
    };
    let needless = town.cluster.eventually("`lamps` has stopped, and is needless", has_stopped).await;
    let steps: Vec<&str> = needless.as_array().unwrap().iter().filter_map(Json::as_str).collect();
    assert!(steps.iter().all(|step| step.contains("-lamps")), "{steps:?}");
    assert!(steps.iter().any(|step| step.contains("client:edge-lamps the role gateway")), "{steps:?}");
    assert!(roles(town).await.contains("lamps: gateway"), "it is pruned without --prune");

    assert_eq!(town.enrol("--yes --prune").await["changes"], needless);
    assert!(!roles(town).await.iter().any(|role| role.starts_with("lamps")), "the roles of `lamps` remain");
    expect_running(town, &["archive", "backup", "bins", "market", "notifier", "portal", "posts", "school"]).await;
}

/// The write that sets a part's status also renews its lease.
async fn expect_no_trace_of_renewals(town: &Town) {
    let name = "districts/city/devices/part-bins";
    let events_of = async |attribute: &str| {
        let request = GetTwinHistoryRequest { name: name.into(), attribute: attribute.into(), ..Default::default() };
        town.cluster.client().twin_history(request).await.ok().map(|history| history.events.len())
    };
    town.cluster.eventually("history has the status", async || events_of("status").await.filter(|it| *it > 0)).await;
    assert_eq!(town.cluster.eventually("history answers", async || events_of("renewals").await).await, 0);

    let request = ListAuditEntriesRequest {
        twins: vec![name.to_owned()],
        method: "PatchDesired".to_owned(),
        outcome: AuditOutcome::Done.into(),
        ..ListAuditEntriesRequest::default()
    };
    let listed = async || town.cluster.client().audit_entries(request.clone()).await.ok();
    assert_eq!(town.cluster.eventually("the audit log answers", listed).await.entries, Vec::new());
}

/// Sends SIGHUP, and waits for `outcome` in the log. Returns what all reloads so far did to parts that were running.
async fn reload(town: &Town, server: &Server, outcome: &str) -> Vec<String> {
    let count = || server.log().matches(outcome).count();
    let before = count();
    server.signal(Signal::HUP);
    town.wait_until(outcome, || count() > before).await;
    let log = server.log();
    let changes = log.lines().filter_map(|line| Some(line.split_once(", since ")?.0));
    changes.filter(|change| change.ends_with(": stops") || change.ends_with(": restarts")).map(str::to_owned).collect()
}

/// Those of all parts, such as `bins: gateway`.
async fn roles(town: &Town) -> BTreeSet<String> {
    let bindings =
        town.cluster.eventually("the bindings", async || town.cluster.client().bindings("").await.ok()).await;
    let of_parts = bindings.iter().filter_map(|it| Some((it.subject.strip_prefix("client:edge-")?, &it.role)));
    of_parts.map(|(part, role)| format!("{part}: {role}")).collect()
}

/// Repeats a request to the part until it is accepted. Each start of the part has another port.
async fn post(town: &Town, server: &Server, part: &str, path: &str, body: &'static str) {
    let http = reqwest::Client::builder().no_proxy().timeout(TIMEOUT).build().unwrap();
    let form = if body.starts_with('{') { "application/json" } else { "application/x-www-form-urlencoded" };
    let is_accepted = async || {
        let log = server.log();
        let (url, _) = log.rsplit_once(&format!("{part}: listening on "))?.1.split_once('\n')?;
        let request = http.post(format!("{url}{path}")).header("content-type", form).body(body);
        request.send().await.ok()?.status().is_success().then_some(())
    };
    town.cluster.eventually(&format!("{part} accepts {path}"), is_accepted).await;
}

async fn expect_lamp_power(town: &Town, power: f64) {
    town.publish("lamps", "lamp-1", &json!({ "dimmingLevel": 50, "activePower": power })).await;
    expect_value(town, "street/lamp-1", "activePower", power).await;
}

async fn expect_value(town: &Town, twin: &str, attribute: &str, value: f64) {
    let is_stored = async || (town.cluster.read(twin).await?.value(attribute)?.number()? == value).then_some(());
    town.cluster.eventually(&format!("{twin} has {attribute}={value}"), is_stored).await;
}

/// These are all parts, and each runs on `kv1`.
async fn expect_running(town: &Town, names: &[&str]) {
    let expected: Vec<Json> = names.iter().map(|name| json!([name, "running", ["kv1"]])).collect();
    let are_shown = async || {
        let parts = town.parts().await?;
        let shown: Vec<Json> = parts.iter().map(|it| json!([it["name"], it["status"], it["servers"]])).collect();
        (shown == expected).then_some(())
    };
    town.cluster.eventually(&format!("`cluster status` shows that {names:?} run"), are_shown).await;
}

async fn expect_fault(town: &Town, cause: &str) {
    let is_named = async || {
        let (code, outcome) = town.json("edge check").await;
        assert_eq!(code, 1, "{outcome}");
        outcome["faults"].to_string().contains(cause).then_some(())
    };
    town.cluster.eventually(&format!("`edge check` says: {cause}"), is_named).await;
}

/// `expected` are checks, each with the status of one of its findings.
async fn expect_diagnosis(town: &Town, exit_code: i32, expected: &[(&str, &str)]) {
    let is_found = async || {
        let (code, diagnosis) = town.json("doctor").await;
        let findings = diagnosis["findings"].as_array().unwrap();
        let has =
            |(check, status): &(&str, &str)| findings.iter().any(|it| it["check"] == *check && it["status"] == *status);
        (code == exit_code && expected.iter().all(has)).then_some(())
    };
    town.cluster.eventually(&format!("`doctor` exits with {exit_code}, and finds {expected:?}"), is_found).await;
}
