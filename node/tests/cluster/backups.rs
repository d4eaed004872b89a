//! A town that continues in another cluster from its backup, and how long its backups are kept.
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use futures::FutureExt as _;
use kvarter_api::{Delivery, DeviceName, Gateway};
use kvarter_cluster::Ports;
use kvarter_conventions::time::DAY_US;
use kvarter_records::conversion::timestamp;
use kvarter_server::backup::{Vault, VerificationPace, Verifier};
use serde_json::{Value as Json, json};
use tokio::time::timeout;

use crate::access::run;
use crate::sensors::Sensors;
use crate::test_harness::{ProcessCluster, TIMEOUT, kvarter, set};

/// The readings of the first sensor, and the warnings about gaps.
async fn history(cluster: &ProcessCluster, sensors: &Sensors) -> (Json, Json) {
    let history = run(cluster, &format!("twin history {} value --since 3h --json", sensors.devices()[0].short())).await;
    let history: Json = serde_json::from_str(&history).unwrap();
    (history["points"].clone(), history["warnings"].clone())
}

/// Flips a bit in each piece of state and in the content of each file. That keeps their lengths, which backups check.
fn damage(folder: &Path) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        if name == "manifests" || name.starts_with("list-") {
            continue;
        }
        if path.is_dir() {
            damage(&path);
        } else {
            let mut content = std::fs::read(&path).unwrap();
            content[0] ^= 1;
            std::fs::write(&path, content).unwrap();
        }
    }
}

async fn expect_no_reuse_of_damaged_objects(cluster: &ProcessCluster, town: &str) {
    let place = tempfile::tempdir().unwrap();
    let to = place.path().to_str().unwrap();
    run(cluster, &format!("backup {to} --unencrypted")).await;
    damage(place.path());
    let pace = VerificationPace { every: Duration::MAX, bytes_per_second: 1 << 30 };
    let mut verifier = Verifier::new(Vault::open(to, None).unwrap(), pace);
    while verifier.record().is_none() || verifier.is_reading() {
        verifier.step(town, 0).await.unwrap();
    }
    assert!(!verifier.record().unwrap().damaged.is_empty());

    run(cluster, &format!("backup {to} --unencrypted")).await;
    assert!(kvarter().args(["check-backup", to, "--complete"]).output().await.unwrap().status.success());
    verifier.step(town, 0).await.unwrap();
    assert_eq!(verifier.record().unwrap().damaged.first(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_by_hand_keeps_what_the_regular_ones_keep() {
    let place = tempfile::tempdir().unwrap();
    let to = place.path().to_str().unwrap();
    let cluster = ProcessCluster::start().await;
    let status = cluster.client().cluster_status().await.unwrap();
    // Adds three old backups in the format of an earlier release, takes a backup, and counts those of them that stay.
    let kept_after = async |options: &str| {
        let now_us = Ports::system().clock.now().0;
        std::fs::create_dir_all(place.path().join("manifests")).unwrap();
        let paths = [40, 45, 50].map(|age_days| {
            let began_us = (now_us / DAY_US - age_days) * DAY_US;
            let manifest = json!({"format": 1, "cluster": status.cluster, "began_us": began_us, "shards": {}});
            let path = place.path().join(format!("manifests/{began_us:020}.json"));
            std::fs::write(&path, manifest.to_string()).unwrap();
            path
        });
        run(&cluster, &format!("backup {to} --unencrypted {options}")).await;
        paths.iter().filter(|path| path.exists()).count()
    };
    assert_eq!(kept_after("--keep-days 60").await, 3);
    assert_eq!(kept_after("").await, 3);
    assert_eq!(kept_after("--keep-days 30").await, 1);
    assert_eq!(kept_after("").await, 1);
    assert_eq!(kept_after("--keep 100").await, 3);
    assert_eq!(kept_after("").await, 3);
    assert_eq!(kept_after("--full --keep-days 0").await, 0);
    assert_eq!(kept_after("").await, 3, "no period is recorded");
    assert_eq!(kept_after("--regular").await, 1);
}

/// The files and directories at and below `path` to which other users have any access.
fn open_to_others(path: &Path) -> Vec<PathBuf> {
    let below = std::fs::read_dir(path).into_iter().flatten().flat_map(|entry| open_to_others(&entry.unwrap().path()));
    let is_open = path.metadata().is_ok_and(|found| found.mode() & 0o007 != 0);
    below.chain(is_open.then(|| path.to_owned())).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_destination_is_encrypted_and_private_and_has_an_alarm_until_a_copy_of_its_key_is_confirmed() {
    let dir = tempfile::tempdir().unwrap();
    let place = dir.path().join("backups");
    let to = place.to_str().unwrap();
    let cluster = ProcessCluster::single().await;
    let refusal = async |arguments: &[&str]| {
        let output = cluster.program(arguments).output().await.unwrap();
        assert!(!output.status.success(), "{arguments:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    assert!(refusal(&["backup", to]).await.contains("--unencrypted"));
    let key = cluster.file("backup.key", &"a".repeat(32));
    cluster.command(&["backup", to, "--key-file", &key]).await;
    assert_eq!(open_to_others(&place), Vec::<PathBuf>::new());
    assert_eq!(open_to_others(&cluster.data_dir(1).join("audit")), Vec::<PathBuf>::new());

    expect_alarm(&cluster, "only on the servers", true).await;
    let wrong = cluster.file("wrong.key", &"b".repeat(32));
    assert!(refusal(&["confirm-backup-key", &wrong]).await.contains("no backup of this town has used that key"));
    cluster.command(&["confirm-backup-key", &key]).await;
    expect_alarm(&cluster, "only on the servers", false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unencrypted_destination_of_an_earlier_release_keeps_working_with_an_alarm_until_encryption_is_declined() {
    let place = tempfile::tempdir().unwrap();
    let to = place.path().to_str().unwrap();
    let cluster = ProcessCluster::single().await;
    let id = cluster.client().cluster_status().await.unwrap().cluster;
    let began_us = Ports::system().clock.now().0 - DAY_US;
    let manifest = json!({"format": 1, "cluster": id, "began_us": began_us, "shards": {}});
    std::fs::create_dir(place.path().join("manifests")).unwrap();
    std::fs::write(place.path().join(format!("manifests/{began_us:020}.json")), manifest.to_string()).unwrap();

    cluster.command(&["backup", to]).await;
    expect_alarm(&cluster, "are not encrypted", true).await;
    cluster.command(&["backup", to, "--unencrypted"]).await;
    cluster.command(&["backup", to]).await;
    expect_alarm(&cluster, "are not encrypted", false).await;
}

pub(crate) async fn expect_alarm(cluster: &ProcessCluster, text: &str, is_active: bool) {
    let is_so = async || (cluster.succeed(&["alarm", "list"]).await.contains(text) == is_active).then_some(());
    cluster.eventually(&format!("`{text}` is among the alarms: {is_active}"), is_so).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_town_has_its_state_history_and_audit_log_and_steers_once_it_is_confirmed() {
    let place = tempfile::tempdir().unwrap();
    let to = place.path().to_str().unwrap();
    let cluster = ProcessCluster::start().await;
    let mut sensors = Sensors::connect(cluster.client()).await;
    sensors.report().await;
    run(&cluster, "twin register quay/pump --kind pump").await;
    run(&cluster, "twin set quay/pump speed=30").await;
    run(&cluster, "twin register quay/spare --kind pump").await;
    run(&cluster, "twin set quay/spare speed=80").await;
    let link = run(&cluster, "link create --crew roads --portal https://town.example").await;
    run(&cluster, &format!("backup {to} --unencrypted")).await;
    sensors.report().await;
    let second: Json =
        serde_json::from_str(&run(&cluster, &format!("backup {to} --unencrypted --json")).await).unwrap();
    assert_eq!((&second["states"], &second["complete"]), (&1.into(), &true.into()), "only the meta group: {second}");
    // The node that answers may learn of the backup later.
    let latest = async || Some(cluster.client().cluster_status().await.unwrap().latest_backup?.to_string());
    cluster.eventually("the backup is known", async || latest().await.filter(|latest| second["time"] == *latest)).await;
    let before = cluster.client().cluster_status().await.unwrap();
    assert!(before.cluster_version >= 10, "{before:?}");
    let readings = history(&cluster, &sensors).await;
    assert_eq!(readings.0.as_array().map(Vec::len), Some(2));
    let chosen = timestamp(Ports::system().clock.now().0);
    let observed = SystemTime::try_from(chosen).unwrap() - Duration::from_mins(10);
    // It was observed before the chosen time, and arrives after it.
    let late = vec![("value".to_owned(), 99.0.into())];
    let (gateway, _deliveries) = Gateway::open(cluster.client()).await.unwrap();
    gateway.add_one(&sensors.devices()[0]).await.unwrap();
    gateway.report(&sensors.devices()[0], observed, late).await.unwrap();
    cluster.eventually("it has arrived", async || (history(&cluster, &sensors).await != readings).then_some(())).await;
    run(&cluster, "twin set quay/spare speed=0").await;
    run(&cluster, "twin take-out quay/spare --note impeller --for 2d --keep all").await;
    run(&cluster, &format!("link revoke {}", link.trim())).await;
    run(&cluster, &format!("backup {to} --unencrypted")).await;
    Box::pin(expect_no_reuse_of_damaged_objects(&cluster, &before.town)).await;
    drop((gateway, cluster));
    assert!(kvarter().args(["check-backup", to, "--complete"]).output().await.unwrap().status.success());

    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "cluster", "restore_from", to);
        set(settings, "cluster", "restore_at", chosen.to_string());
    })
    .await;
    let pump = DeviceName::new("quay", "pump").unwrap();
    let (gateway, mut deliveries) = Gateway::open(cluster.client()).await.unwrap();
    gateway.add_one(&pump).await.unwrap();
    sensors.check_twins(cluster.client()).await;
    let after = cluster.client().cluster_status().await.unwrap();
    assert!(after.town == before.town && after.cluster != before.cluster && after.unconfirmed_restore().is_some());
    cluster.eventually("history is back", async || (history(&cluster, &sensors).await == readings).then_some(())).await;
    assert!(run(&cluster, "audit --twin quay/pump").await.contains("speed=30"));
    let is_revoked = async || run(&cluster, "twin list --kind link --json").await.contains("revoked").then_some(());
    cluster.eventually("the link is revoked again", is_revoked).await;
    let alarm = async || run(&cluster, "alarm list").await.contains("steers no device").then_some(());
    cluster.eventually("an alarm says that it waits", alarm).await;
    assert!(deliveries.next().now_or_never().is_none(), "a device is steered before the confirmation");
    assert_eq!(cluster.client().twin(&pump, Duration::ZERO).await.unwrap().twin.unwrap().desired.len(), 1);

    run(&cluster, "restore confirm").await;
    let delivery = timeout(TIMEOUT, deliveries.next()).await.unwrap().unwrap();
    assert!(
        matches!(&delivery, Delivery::Desired { settings, .. } if settings[0].value == 30.0.into()),
        "{delivery:?}"
    );
    let spare = DeviceName::new("quay", "spare").unwrap();
    let spare = cluster.client().twin(&spare, Duration::ZERO).await.unwrap().twin.unwrap();
    assert_eq!(spare.out_of_service.unwrap().note, "impeller", "the repair began after the chosen time");
    assert_eq!(spare.desired[0].value, Some(0.0.into()));
}
