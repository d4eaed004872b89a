//! Backups of towns whose upgrade was held below cluster version 12: the restored town keeps its hold, and serves once
//! the upgrade is finished.

use std::path::Path;

use kvarter_actors::Kind;
use kvarter_cluster::{MetaBackup, VERSION_MAX};
use serde_json::Value;

use super::{Reopened, releases, unpack};
use crate::test_harness::kvarter;

const LIST: &str = "twin list --kind luminaire";

/// Adds what an older program stores for a hold whose second step, the kind's retirement, was interrupted.
fn add_hold(backups: &Path) {
    let hold = Kind::from_yaml("{name: upgrade_hold, description: '', source: '', attributes: []}").unwrap();
    for piece in std::fs::read_dir(backups.join("shard-0")).unwrap() {
        let path = piece.unwrap().path();
        let mut meta = MetaBackup::decode(std::fs::read(&path).unwrap().into()).unwrap();
        meta.documents.insert(hold.document_key(), hold.to_document());
        std::fs::write(path, meta.encode()).unwrap();
    }
}

/// Rewrites the manifests as releases without checksums wrote them, so that the backup still restores with a hold added.
fn remove_checksums(backups: &Path) {
    for entry in std::fs::read_dir(backups.join("manifests")).unwrap() {
        let path = entry.unwrap().path();
        let mut manifest: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
        manifest.as_object_mut().unwrap().retain(|key, _| key != "checksum" && key != "number");
        for piece in manifest["shards"]["0"].as_array_mut().unwrap() {
            piece.as_object_mut().unwrap().remove("checksum");
        }
        std::fs::write(path, format!("{manifest:#}\n")).unwrap();
    }
}

/// All that a failing command prints.
async fn failure(city: &Reopened, command: &str) -> String {
    let output = kvarter().args(command.split(' ')).current_dir(&city.dir).output().await.unwrap();
    assert!(!output.status.success(), "{command}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_old_hold_lasts_across_restarts_and_the_town_serves_once_it_is_finished() {
    for (release, version, has_checksums) in [("b6e6a86c", 9, false), ("0.2.0", 11, true)] {
        let dir = tempfile::tempdir().unwrap();
        let backups = dir.path().join("saved");
        unpack(&releases().join(release).join("backup.tar.gz"), &backups).await;
        if has_checksums {
            remove_checksums(&backups);
        }
        add_hold(&backups);
        let arguments = "restore saved --data .kvarter/dev --nodes 1".split(' ');
        let restored = kvarter().args(arguments).current_dir(&dir).output().await.unwrap();
        assert!(restored.status.success(), "{restored:?}");
        let (_, dir) = Reopened::start_in(dir, &["--idle"]).await.stop_and_keep().await;

        let city = Reopened::start_in(dir, &["--idle"]).await;
        let printed = failure(&city, LIST).await;
        assert!(printed.contains("is held") && printed.contains("kvarter cluster upgrade finish"), "{printed}");
        let status = city.run("cluster status").await.remove(0);
        assert_eq!(status["cluster_version"], version);
        assert_eq!(status["upgrade_held"], true);

        assert_eq!(city.run("cluster upgrade finish").await[0]["cluster_version"], VERSION_MAX);
        assert!(!city.run(LIST).await.is_empty());
        assert!(city.client.kind("pump").await.unwrap().safe_state.is_empty(), "the stored kinds are renewed");
        city.run("role grant part client:bins").await;
        assert_eq!(city.run("cluster status").await[0]["upgrade_held"], false);
        city.stop().await;
    }
}
