//! Old files are merged and expire, and what remains is read for many devices at once.

use std::fmt::Write as _;

use super::*;

/// Two schools and a house, which use 1, 2 and 3 kWh an hour in November 2025. The second school's meter is exchanged.
fn readings() -> String {
    let mut text = "device,time,totalActiveEnergyImport\n".to_owned();
    for hour in 0..=30 * 24 {
        let time = Timestamp { seconds: 1_761_955_200 + hour * 3_600, nanos: 0 };
        let exchange = if hour > 20 * 24 { 5_000 } else { 0 };
        for (device, count) in [("school-1", hour), ("school-2", 2 * hour + exchange), ("house", 3 * hour)] {
            writeln!(text, "quay/{device},{time},{}", 1_000 + count).unwrap();
        }
    }
    text
}

/// The rows of an export of that month without the ids of devices, and its remarks.
async fn november(cluster: &ProcessCluster, options: &str) -> (Vec<String>, String) {
    let common = "twin history --kind electricity_meter totalActiveEnergyImport --csv --by month --time-zone UTC";
    let line = format!("{common} --from 2025-11-01 --to 2025-12-01 {options}");
    let output = cluster.program(&Vec::from_iter(line.split_whitespace())).output().await.unwrap();
    let without_id = |row: &str| row.rsplit_once(",dev_").map_or(row, |(rest, _)| rest).to_owned();
    let rows = String::from_utf8(output.stdout).unwrap().lines().skip(1).map(without_id).collect();
    (rows, String::from_utf8(output.stderr).unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn selected_and_declared_meters_keep_their_use_and_marks_after_expiry_and_a_restore_until_they_are_removed() {
    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "history", "file_rows", 300);
        set(settings, "history", "bytes", "64KiB");
    })
    .await;
    for (name, label) in [("quay/school-1", "use=school"), ("quay/school-2", "use=school"), ("quay/house", "use=home")]
    {
        cluster.command(&["twin", "register", name, "--kind", "electricity_meter", "--label", label]).await;
    }
    assert!(cluster.command(&["summaries", "add", "quay/school-1"]).await.contains("people: 1 device"));
    cluster.command(&["twin", "declare", "not-personal", "quay/school-2"]).await;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("readings.csv");
    std::fs::write(&file, readings()).unwrap();
    cluster.command(&["import", "readings", file.to_str().unwrap()]).await;
    let schools = ["quay/school-1,2025-11,720,720,720,", "quay/school-2,2025-11,1438,720,720,jump"];
    let sums = ["home,2025-11,2160,2160,2160,2160,1,,720,1", "school,2025-11,2158,1079,720,1438,2,jump,720,2"];
    assert_eq!(november(&cluster, "--label use=school").await.0, schools);
    assert_eq!(november(&cluster, "--group label:use").await.0, sums);

    let mut sensors = Sensors::connect(cluster.client()).await;
    let has_expired = async || {
        for _ in 0..10 {
            sensors.report().await;
        }
        let (rows, remarks) = november(&cluster, "").await;
        (rows.len() == 2 && remarks.contains("only summaries by hour remain")).then_some(rows)
    };
    assert_eq!(cluster.eventually("only the schools' summaries remain", has_expired).await, schools);
    let show = ["twin", "history", "quay/school-1", "totalActiveEnergyImport", "--from", "2025-11-01", "--json"];
    let names_summaries = async || cluster.json(&show).await["hours_until_time"].is_string().then_some(());
    cluster.eventually("JSON has the end of the summaries", names_summaries).await;

    let place = dir.path().join("backups");
    let to = place.to_str().unwrap();
    cluster.succeed(&["backup", to, "--unencrypted"]).await;
    drop(cluster);
    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "cluster", "restore_from", to);
        set(settings, "history", "file_rows", 300);
        set(settings, "history", "bytes", "64KiB");
    })
    .await;
    let has_rows = async |rows: &[&str]| (november(&cluster, "--label use=school").await.0 == rows).then_some(());
    cluster.eventually("the summaries are restored", async || has_rows(&schools).await).await;
    cluster.succeed(&["summaries", "remove", "quay/school-2", "--yes"]).await;
    // The backup may come from a replica that still had some of the readings, which only further ones push out.
    let mut sensors = sensors.reconnect(cluster.client()).await;
    let is_deleted = async || {
        for _ in 0..10 {
            sensors.report().await;
        }
        has_rows(&schools[..1]).await
    };
    cluster.eventually("the summaries are deleted", is_deleted).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn merged_files_are_repaired_and_restored_and_repeat_nothing_in_the_object_store() {
    let dir = tempfile::tempdir().unwrap();
    let store = dir.path().join("store");
    let mut cluster = ProcessCluster::start_with(|settings| {
        set(settings, "history", "file_rows", 100);
        set(settings, "history", "copy_to", store.display().to_string());
        set(settings, "retention", "seconds", 1);
    })
    .await;
    let mut sensors = Sensors::connect(cluster.client()).await;
    let own = |cluster: &ProcessCluster| ranges(&cluster.data_dir(1).join("history"), 1);
    let has_files = async || {
        sensors.report().await;
        (own(&cluster).len() > 30).then_some(())
    };
    cluster.eventually("there are files to merge", has_files).await;
    let place = dir.path().join("backups");
    let to = place.to_str().unwrap();
    cluster.succeed(&["backup", to, "--unencrypted"]).await;
    let merged =
        cluster.eventually("they are merged", async || Some(own(&cluster)).filter(|files| files.len() < 30)).await;

    cluster.kill(1).await;
    std::fs::write(merged.values().next().unwrap(), "damaged").unwrap();
    cluster.bring_back(&[1]).await;
    let is_repaired = async || (files(&cluster.data_dir(1).join("history/shard-00001"), "damaged") == 0).then_some(());
    cluster.eventually("the merged file is copied", is_repaired).await;
    let folder = store.join(cluster.client().cluster_status().await.unwrap().cluster);
    let copied: Vec<_> = ranges(&folder, 1).into_keys().collect();
    assert!(copied.len() > 24 && copied.is_sorted_by(|one, next| one.1 + 1 == next.0), "{copied:?}");

    cluster.succeed(&["backup", to, "--unencrypted"]).await;
    let export = ["twin", "history", "--kind", "probe", "--csv", "--since", "2000-01-01"];
    let expected = cluster.command(&export).await;
    assert!(expected.lines().count() > 500);
    drop((sensors, cluster));
    let cluster = ProcessCluster::start_with(|settings| set(settings, "cluster", "restore_from", to)).await;
    cluster.eventually("all is restored", async || (cluster.succeed(&export).await == expected).then_some(())).await;
}
