//! A town of cluster version 9 whose upgrade is held: it keeps its version and its formats until the upgrade is finished.

use std::path::Path;

use kvarter_actors::Kind;
use kvarter_cluster::{MetaBackup, VERSION_MAX};

use super::{Reopened, releases, unpack};
use crate::test_harness::kvarter;

const FINISH: &str = "kvarter cluster upgrade finish";
const NEED_VERSION_10: [&str; 2] = [
    "role grant part client:bins",
    "schedule put village-0/night --kind luminaire --hours 01:00..05:00 --set dimmingLevel=30",
];

/// Adds what the older program stores for a hold whose second step, the kind's retirement, was interrupted.
pub(super) fn add_hold(backups: &Path) {
    let hold = Kind::from_yaml("{name: upgrade_hold, description: '', source: '', attributes: []}").unwrap();
    for piece in std::fs::read_dir(backups.join("shard-0")).unwrap() {
        let path = piece.unwrap().path();
        let mut meta = MetaBackup::decode(std::fs::read(&path).unwrap().into()).unwrap();
        meta.documents.insert(hold.document_key(), hold.to_document());
        std::fs::write(path, meta.encode()).unwrap();
    }
}

/// All that a failing command prints.
pub(super) async fn failure(city: &Reopened, command: &str) -> String {
    let output = kvarter().args(command.split(' ')).current_dir(&city.dir).output().await.unwrap();
    assert!(!output.status.success(), "{command}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_held_cluster_keeps_its_version_across_restarts_until_the_upgrade_is_finished() {
    let dir = tempfile::tempdir().unwrap();
    unpack(&releases().join("b6e6a86c/backup.tar.gz"), &dir.path().join("saved")).await;
    add_hold(&dir.path().join("saved"));
    let restore = kvarter().args("restore saved --data .kvarter/dev --nodes 1".split(' ')).current_dir(&dir).output();
    let restored = restore.await.unwrap();
    assert!(restored.status.success(), "{restored:?}");
    let city = Reopened::start_in(dir, &["--idle"]).await;
    city.run("twin set village-0/luminaire-0 dimmingLevel=40").await;
    let (_, dir) = city.stop_and_keep().await;

    let city = Reopened::start_in(dir, &["--idle"]).await;
    for command in NEED_VERSION_10.into_iter().chain(["doctor"]) {
        let printed = failure(&city, command).await;
        assert!(printed.contains("is held") && printed.contains(FINISH), "{command}: {printed}");
    }
    city.run("backup held --unencrypted").await;
    let status = city.run("cluster status").await.remove(0);
    assert_eq!(status["cluster_version"], 9);
    assert_eq!(status["upgrade_held"], true);
    assert_eq!(status["nodes"][0]["release"], env!("CARGO_PKG_VERSION"));
    assert!(!city.client.kind("pump").await.unwrap().safe_state.is_empty(), "stored kinds are not merged");

    assert_eq!(city.run("cluster upgrade finish").await[0]["cluster_version"], VERSION_MAX);
    for command in NEED_VERSION_10 {
        city.run(command).await;
    }
    assert_eq!(city.run("cluster status").await[0]["upgrade_held"], false);
    city.stop().await;
}
