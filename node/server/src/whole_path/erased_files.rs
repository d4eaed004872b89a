//! Tests that erased readings leave the disks and `history.copy_to` in time, and that an alarm names the exceptions.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kvarter_actors::erasures::{NamePeriod, ReadingErasure};
use kvarter_api::v1::{Reading, reading};
use kvarter_cluster::{ShardId, Storage as _};
use kvarter_conventions::time::{DAY_US, HOUR_US, SECOND_US};
use kvarter_conventions::{DeviceId, DeviceName};
use kvarter_history::{Search, SegmentStore, Series};
use tokio::time::sleep;

use super::TestGateway;
use super::erasures::erase;
use super::names::{ADMIN, COUNTER, NAME, Town};
use super::test_harness::SimulatedNode;
use crate::api::microseconds;
use crate::history::folder;
use crate::test_harness::TestNode;

/// The old meter of the [`Town`] has one reading under this name, in the first file of the district's shard.
const FIRST: &str = "quay/first";
/// A node checks the copy again after this time at the latest, if its passes are short.
const NEXT_PASS: Duration = Duration::from_mins(11);

/// Starts a town whose nodes each copy history to their own disk, and keep the log for a minute.
async fn start(nodes: u64) -> Town {
    let mut town = Box::pin(Town::start(nodes)).await;
    for _ in 0..nodes {
        let mut machine = town.cluster.cut_power(0).await;
        machine.config.history.copy_to = machine.dir.path().join("copy").display().to_string();
        machine.config.retention.seconds = 60;
        town.cluster.restart(machine).await;
    }
    sleep(Duration::from_secs(15)).await;
    town
}

fn shard(node: &SimulatedNode) -> ShardId {
    node.city.shard_of("quay").unwrap()
}

/// Returns the path of the node's own file with the reading of [`FIRST`].
fn own_file(node: &SimulatedNode) -> PathBuf {
    let files = fs::read_dir(TestNode::history_dir(node.machine.dir.path(), shard(node))).unwrap();
    files.map(|file| file.unwrap().path()).find(|path| readings(path, FIRST) > 0).unwrap()
}

/// Returns the path of a file in this cluster's folder of the node's copy, and creates its directory.
fn in_copy(node: &SimulatedNode, shard: ShardId, name: &str) -> PathBuf {
    let cluster = format!("{:032x}", node.city.cluster().meta().cluster.unwrap().0);
    let dir = Path::new(&node.machine.config.history.copy_to).join(cluster).join(folder(shard));
    fs::create_dir_all(&dir).unwrap();
    dir.join(name)
}

fn readings(file: &Path, device: &str) -> usize {
    let dir = tempfile::tempdir().unwrap();
    fs::copy(file, dir.path().join("1-2.parquet")).unwrap();
    let store = SegmentStore::open(dir.path()).unwrap();
    let series = Series { device, attribute: COUNTER };
    Search::new(&store, Vec::new(), series, &|| false).page(0..i64::MAX).map_or(0, |page| page.points.len())
}

/// Tells whether the node's Raft log and its checkpoints have this `number`.
fn log_and_checkpoints_have(node: &SimulatedNode, number: f64) -> [bool; 2] {
    let needle = number.to_le_bytes();
    let disk = node.machine.host.disk.copy();
    let dir = &node.machine.config.data_dir;
    let in_database = |name: &str| {
        let database = disk.open_database(&dir.join(name)).unwrap();
        database.tree_names().iter().any(|tree| {
            database.tree(tree).unwrap().scan(&[]).any(|it| it.unwrap().1.windows(8).any(|bytes| bytes == needle))
        })
    };
    [disk.damage(&dir.join("log"), &needle).unwrap() > 0, in_database("state") || in_database("state.second")]
}

/// Records an erasure of the old meter, as if an admin had asked for it `age_us` ago.
async fn record_erasure(town: &Town, age_us: i64) {
    let now_us = town.now_us();
    let erasure = ReadingErasure {
        id: DeviceId::to_message(town.old.parse().ok()),
        end_us: now_us,
        erased_us: now_us - age_us,
        names: vec![NamePeriod { name: FIRST.to_owned(), ..Default::default() }],
        ..Default::default()
    };
    let cluster = town.cluster.nodes[0].city.cluster();
    let content = erasure.added_to(&cluster.meta().documents).unwrap();
    cluster.put_documents(vec![(erasure.document_key(), Some(content.into()))], None).await.unwrap();
    sleep(Duration::from_secs(20)).await;
}

#[tokio::test(start_paused = true)]
async fn an_erased_value_leaves_the_log_and_the_checkpoints_of_a_quiet_shard() {
    const SECRET: f64 = 510.123_456_789;
    let town = start(1).await;
    let node = &town.cluster.nodes[0];
    let name = DeviceName::in_full(NAME);
    let catalog = node.city.catalog().borrow().clone();
    let attribute = catalog.kind("water_meter").unwrap().attribute_named(COUNTER).unwrap().number.to_message();
    let value = Some(reading::Value::Number(SECRET));
    let reading = Reading { alias: 0, attribute, observed_us: town.now_us(), value };
    TestGateway::connect(town.api(ADMIN), vec![name.clone()]).await.report(&[reading]).await;
    assert!(log_and_checkpoints_have(node, SECRET)[0]);
    sleep(Duration::from_secs(90)).await;
    assert!(log_and_checkpoints_have(node, SECRET)[1]);

    let erased = erase(town.api(ADMIN), &name, [None, None]).await.unwrap();
    assert!(microseconds(erased.files_clean_time.unwrap()) <= town.now_us() + 30 * DAY_US);
    sleep(node.city.cluster().scrubbed_within()).await;
    assert_eq!(log_and_checkpoints_have(node, SECRET), [false, false]);
}

#[tokio::test(start_paused = true)]
async fn a_renamed_copy_is_named_until_it_can_be_listed_and_then_loses_the_readings() {
    let town = start(1).await;
    let node = &town.cluster.nodes[0];
    let renamed = Path::new(&node.machine.config.history.copy_to).join("old").join(folder(shard(node)));
    fs::create_dir_all(&renamed).unwrap();
    let [file, unfinished, unreadable] = ["a.parquet", "b.parquet#1", "c.parquet"].map(|name| renamed.join(name));
    for path in [&file, &unfinished] {
        fs::copy(own_file(node), path).unwrap();
    }
    std::os::unix::fs::symlink(&unreadable, &unreadable).unwrap();

    erase(town.api(ADMIN), &town.old, [None, None]).await.unwrap();
    sleep(Duration::from_secs(20)).await;
    assert_eq!(node.files_not_erased(), ["old"]);

    fs::remove_file(unreadable).unwrap();
    sleep(NEXT_PASS).await;
    assert_eq!((readings(&file, FIRST), unfinished.exists(), node.files_not_erased()), (0, false, Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_the_store_does_not_replace_is_kept_and_named_and_clean_files_are_not_read_again() {
    let town = start(1).await;
    let node = &town.cluster.nodes[0];
    let original = fs::read(own_file(node)).unwrap();
    let replaced = in_copy(node, shard(node), "replaced.parquet");
    // Not even root can replace this file, since its temporary name is too long.
    let refused_name = format!("{}.parquet", "x".repeat(247));
    let refused = in_copy(node, shard(node), &refused_name);
    let unfinished = in_copy(node, shard(node), "interrupted.parquet#1");
    for path in [&replaced, &refused, &unfinished] {
        fs::write(path, &original).unwrap();
    }
    // Not even root can list a link to itself.
    let foreign = Path::new(&node.machine.config.history.copy_to).join("lost+found");
    std::os::unix::fs::symlink(&foreign, &foreign).unwrap();
    // The alarm names each such file that a pass reads.
    fs::write(in_copy(node, ShardId(9), "other-shard.parquet"), "unreadable").unwrap();

    erase(town.api(ADMIN), &town.old, [None, None]).await.unwrap();
    sleep(Duration::from_secs(20)).await;
    let named = node.files_not_erased();
    assert!(matches!(&named[..], [name] if name.ends_with(&refused_name)), "{named:?}");
    assert_eq!(fs::read(&refused).unwrap(), original);
    assert_eq!((readings(&replaced, FIRST), unfinished.exists()), (0, false));

    let moved = in_copy(node, shard(node), "moved.parquet");
    fs::rename(&refused, &moved).unwrap();
    sleep(NEXT_PASS).await;
    assert_eq!((readings(&moved, FIRST), node.files_not_erased()), (0, Vec::new()));

    // The footer of this file has the span of the first erasure, and not that of the second.
    let mut damaged = original;
    damaged[10] ^= 1;
    fs::write(&replaced, damaged).unwrap();
    sleep(NEXT_PASS).await;
    let year_ago_us = town.now_us() - 365 * DAY_US;
    erase(town.api(ADMIN), &town.new, [Some(year_ago_us), Some(year_ago_us + SECOND_US)]).await.unwrap();
    sleep(Duration::from_secs(20)).await;
    assert_eq!(node.files_not_erased(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_does_not_lead_cleans_its_own_copy_after_14_days() {
    for (age_us, kept_count) in [(14 * DAY_US - HOUR_US, 2), (14 * DAY_US + HOUR_US, 0)] {
        let town = start(3).await;
        let copy = |node: &SimulatedNode| {
            let path = in_copy(node, shard(node), "copied.parquet");
            fs::copy(own_file(node), &path).unwrap();
            path
        };
        let copies = Vec::from_iter(town.cluster.nodes.iter().map(copy));
        record_erasure(&town, age_us).await;
        assert_eq!(copies.iter().map(|path| readings(path, FIRST)).sum::<usize>(), kept_count);
    }
}

#[tokio::test(start_paused = true)]
async fn a_damaged_file_is_kept_and_named_until_the_operator_deletes_it() {
    let town = start(1).await;
    let node = &town.cluster.nodes[0];
    let path = own_file(node);
    fs::write(&path, "unreadable").unwrap();
    record_erasure(&town, 40 * DAY_US).await;
    let damaged = path.with_added_extension("damaged");
    assert_eq!(node.files_not_erased(), [damaged.display().to_string()]);
    fs::remove_file(damaged).unwrap();
    sleep(Duration::from_secs(10)).await;
    assert_eq!(node.files_not_erased(), [""; 0]);
}
