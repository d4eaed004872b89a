//! Tests of what a cluster stores for backups and restores.

use kvarter_actors::kind_changes::KindChanges;
use kvarter_actors::recovery::{BACKUP_KEY_UNCONFIRMED, DELETION_KEEPS_FAILING, PORTAL_CANNOT_DELETE};
use kvarter_actors::{Kind, Writes};
use kvarter_api::v1::{NoteBackupRequest, NotePortalStoreRequest};
use kvarter_conventions::time::HOUR_US;
use kvarter_testing::eventually;
use prost::Message as _;
use tokio::time::Instant;

use super::HOUR_END_US;
use super::test_harness::SimulatedCluster;
use crate::api::timestamp;
use crate::backup::{deletions, latest, precautions};

#[tokio::test(start_paused = true)]
async fn a_backup_dated_in_the_future_does_not_hide_later_backup_results() {
    let town = SimulatedCluster::start(1, Instant::now(), &[]).await;
    let cluster = town.nodes[0].city.cluster();
    let future = timestamp(2 * HOUR_END_US).encode_to_vec();
    cluster.put_documents(vec![("backup/latest".to_owned(), Some(future.into()))], None).await.unwrap();
    eventually("the wrong date", async || latest::latest_us(&cluster.meta())).await;

    latest::note(cluster, &NoteBackupRequest { failed: true, ..Default::default() }).await.unwrap();
    eventually("the failure", async || latest::failed_us(&cluster.meta())).await;
    let success = NoteBackupRequest { begin_time: Some(timestamp(HOUR_END_US)), ..Default::default() };
    latest::note(cluster, &success).await.unwrap();
    eventually("the success", async || latest::latest_us(&cluster.meta()).filter(|it| *it == HOUR_END_US)).await;
}

#[tokio::test(start_paused = true)]
async fn a_deletion_keeps_failing_from_its_second_failure_until_it_succeeds() {
    let town = SimulatedCluster::start(1, Instant::now(), &[]).await;
    let cluster = town.nodes[0].city.cluster();
    let first_us = cluster.ports().clock.now().0 - 100;
    let steps = [
        (Some(true), Some(first_us), false),
        (Some(true), Some(first_us), true),
        (None, Some(first_us), true),
        (Some(false), None, false),
    ];
    for (began_us, (deletion_failed, since_us, keeps_failing)) in (first_us..).zip(steps) {
        let outcome =
            NoteBackupRequest { begin_time: Some(timestamp(began_us)), deletion_failed, ..Default::default() };
        latest::note(cluster, &outcome).await.unwrap();
        eventually("the backup", async || latest::latest_us(&cluster.meta()).filter(|it| *it == began_us)).await;
        assert_eq!(deletions::undeleted_us(&cluster.meta()), since_us);
        assert_eq!(cluster.meta().documents.contains_key(DELETION_KEEPS_FAILING), keeps_failing);
    }
}

#[tokio::test(start_paused = true)]
async fn a_deletion_that_is_postponed_for_six_hours_counts_as_one_that_keeps_failing() {
    let town = SimulatedCluster::start(1, Instant::now(), &[]).await;
    let cluster = town.nodes[0].city.cluster();
    let first_us = cluster.ports().clock.now().0 - 20 * HOUR_US;
    let steps = [(0, true, false), (5, true, false), (6, true, true), (7, false, false), (14, true, false)];
    for (hour, deletion_postponed, keeps_failing) in steps {
        let began_us = first_us + hour * HOUR_US;
        let begin_time = Some(timestamp(began_us));
        let deletion_failed = (!deletion_postponed).then_some(false);
        let outcome = NoteBackupRequest { begin_time, deletion_failed, deletion_postponed, ..Default::default() };
        latest::note(cluster, &outcome).await.unwrap();
        eventually("the backup", async || latest::latest_us(&cluster.meta()).filter(|it| *it == began_us)).await;
        assert_eq!(deletions::postponed_us(&cluster.meta()).is_some(), deletion_postponed, "hour {hour}");
        assert_eq!(deletions::undeleted_us(&cluster.meta()), keeps_failing.then_some(first_us), "hour {hour}");
        assert_eq!(cluster.meta().documents.contains_key(DELETION_KEEPS_FAILING), keeps_failing, "hour {hour}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_deletion_in_one_place_hides_no_failure_in_another_that_is_still_used() {
    let town = SimulatedCluster::start(1, Instant::now(), &[]).await;
    let cluster = town.nodes[0].city.cluster();
    let first_us = cluster.ports().clock.now().0 - 1_000 * HOUR_US;
    // The second backup to `a` ends after a backup to `b` that has begun later.
    let steps = [(0, "a", false), (2, "b", false), (1, "a", true), (3, "b", true), (900, "b", false)];
    for (hour, place, keeps_failing) in steps {
        let began_us = first_us + hour * HOUR_US;
        let outcome = NoteBackupRequest {
            begin_time: Some(timestamp(began_us)),
            deletion_failed: Some(place == "a"),
            place_id: place.to_owned(),
            ..Default::default()
        };
        latest::note(cluster, &outcome).await.unwrap();
        eventually("the record of the deletion", async || {
            let meta = cluster.meta();
            let is_alarm = meta.documents.keys().any(|key| key.starts_with(DELETION_KEEPS_FAILING));
            (latest::latest_us(&meta) >= Some(began_us) && is_alarm == keeps_failing).then_some(())
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_failed_deletions_of_a_portal_are_recorded_until_its_own_store_deletes_again() {
    let town = SimulatedCluster::start(1, Instant::now(), &[]).await;
    let cluster = town.nodes[0].city.cluster();
    let steps = [("a", true, "a"), ("b", true, "ab"), ("b", false, "a"), ("a", false, "")];
    for (place, deletions_fail, failing) in steps {
        let report = NotePortalStoreRequest { place_id: place.to_owned(), deletions_fail };
        deletions::note_portal_store(cluster, &report).await.unwrap();
        eventually("the record of the stores", async || {
            let meta = cluster.meta();
            let noted: String =
                meta.documents.keys().filter_map(|key| key.strip_prefix(PORTAL_CANNOT_DELETE)).collect();
            (noted == failing).then_some(())
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_stays_unconfirmed_whatever_other_backups_are_taken_until_its_own_copy_is_confirmed() {
    let town = SimulatedCluster::start(1, Instant::now(), &[]).await;
    let cluster = town.nodes[0].city.cluster();
    let first_us = cluster.ports().clock.now().0 - 1_000 * HOUR_US;
    let unconfirmed_after = async |hour: i64, key_id: &str| {
        let began_us = first_us + hour * HOUR_US;
        let begin_time = Some(timestamp(began_us));
        let outcome = NoteBackupRequest { begin_time, key_id: key_id.to_owned(), ..Default::default() };
        latest::note(cluster, &outcome).await.unwrap();
        eventually("the backup", async || latest::latest_us(&cluster.meta()).filter(|it| *it == began_us)).await;
        cluster.meta().documents.keys().filter_map(|key| key.strip_prefix(BACKUP_KEY_UNCONFIRMED)).collect::<String>()
    };
    assert_eq!(unconfirmed_after(0, "a").await, "a");
    assert_eq!(unconfirmed_after(1, "b").await, "ab");
    assert!(!precautions::confirm_key(cluster, "c").await.unwrap());
    assert!(precautions::confirm_key(cluster, "b").await.unwrap());
    cluster.catch_up_meta().await;
    assert_eq!(unconfirmed_after(2, "b").await, "a");
    assert_eq!(unconfirmed_after(900, "a").await, "a");
    assert_eq!(unconfirmed_after(901, "").await, "a");
}

#[tokio::test(start_paused = true)]
async fn a_change_of_a_kind_is_recorded_with_what_it_replaced() {
    let town = SimulatedCluster::start(1, Instant::now(), &[]).await;
    let city = &town.nodes[0].city;
    let first = Kind::from_yaml("{name: fountain, description: first, source: '', attributes: []}").unwrap();
    let second = Kind { description: "second".to_owned(), ..first.clone() };
    for kind in [&first, &second, &second] {
        city.put_kind(kind.clone(), Writes::default()).await.unwrap();
    }
    let changes = KindChanges::of(&city.cluster().meta().documents).changes;
    let replaced: Vec<_> = changes.into_iter().map(|change| change.before).collect();
    assert_eq!(replaced, [None, Some(first.to_document())]);
}
