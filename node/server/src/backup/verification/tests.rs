//! Verifications of backups in a directory, with damage, outages, restarts and newer backups.

use kvarter_conventions::time::{DAY, DAY_US};

use super::*;
use crate::backup::test_harness::TestPlace;

/// At this rate each object takes a minute or more, so a step reads exactly one.
const PACE: VerificationPace = VerificationPace { every: DAY, bytes_per_second: 1 << 10 };

impl TestPlace {
    fn verifier(&self) -> Verifier {
        Verifier::new(Vault::open_plain(self.directory.path().to_str().unwrap()).unwrap(), PACE)
    }

    fn flip_a_bit(&self, name: &str) {
        let mut content = std::fs::read(self.path(name)).unwrap();
        content[0] ^= 1;
        std::fs::write(self.path(name), content).unwrap();
    }
}

/// Does all the work that is due, and returns the record.
async fn settle(verifier: &mut Verifier, now_us: i64) -> VerificationRecord {
    loop {
        verifier.step("t", now_us).await.unwrap();
        if !verifier.is_reading() {
            return verifier.record().unwrap().clone();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_verification_keeps_to_its_rate_and_its_interval() {
    let backups = TestPlace::new();
    backups.store_backup(1, &["a.jpg", "b.jpg"]).await;
    let mut verifier = backups.verifier();
    let began = Instant::now();
    let record = settle(&mut verifier, 10).await;
    assert_eq!(began.elapsed().as_secs(), 3 * REQUEST_BYTES / PACE.bytes_per_second);
    assert_eq!((record.verified_us, record.damaged.len()), (Some(10), 0));
    assert_eq!(record.due_us(DAY), DAY_US + 10);
    assert_eq!(settle(&mut backups.verifier(), DAY_US).await.verified_us, Some(10));
    assert_eq!(settle(&mut verifier, 9 * DAY_US).await.verified_us, Some(9 * DAY_US));

    // The clock was ahead, and has been corrected.
    verifier.step("t", 20).await.unwrap();
    assert_eq!(verifier.record().unwrap().due_us(DAY), 20);
    assert_eq!(settle(&mut verifier, 20).await.verified_us, Some(20));
}

#[tokio::test(start_paused = true)]
async fn a_verification_ends_although_each_step_has_a_new_server_and_a_newer_backup() {
    let backups = TestPlace::new();
    let mut verified = Vec::new();
    for now_us in 1..=3 {
        backups.store_backup(now_us, &["a.jpg", "b.jpg"]).await;
        let mut verifier = backups.verifier();
        verifier.step("t", now_us).await.unwrap();
        let record = verifier.record().unwrap();
        verified.push((record.verified_us, record.due_us(DAY)));
    }
    assert_eq!(verified, [(None, 1), (None, 1), (Some(3), DAY_US + 3)]);
}

#[tokio::test(start_paused = true)]
async fn objects_that_are_deleted_with_their_backup_are_no_damage() {
    let backups = TestPlace::new();
    let (_, expired) = backups.store_backup(1, &["a.jpg", "b.jpg"]).await;
    let mut verifier = backups.verifier();
    verifier.step("t", 1).await.unwrap();
    backups.store_backup(2, &["c.jpg"]).await;
    for name in expired {
        backups.vault.delete(&name).await.unwrap();
    }
    let record = settle(&mut verifier, 2).await;
    assert_eq!((record.verified_us, record.damaged.len(), record.unsound.len()), (Some(2), 0, 0));
}

#[tokio::test(start_paused = true)]
async fn damage_to_any_object_lasts_until_a_sound_backup_has_been_read() {
    for index in 0..4 {
        let backups = TestPlace::new();
        backups.store_backup(1, &[]).await;
        let name = backups.store_backup(2, &["a.jpg"]).await.1.remove(index);
        backups.flip_a_bit(&name);
        for _start in 0..2 {
            assert_eq!(Vec::from_iter(settle(&mut backups.verifier(), 2).await.damaged), [name.as_str()]);
        }
        backups.store_backup(3, &["a.jpg"]).await;
        let record = settle(&mut backups.verifier(), 3).await;
        assert!(record.damaged.is_empty() && record.verified_us.is_some(), "{name}: {record:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_replacement_that_is_damaged_too_does_not_end_the_damage() {
    let backups = TestPlace::new();
    let mut verifier = backups.verifier();
    for now_us in 1..=2 {
        let piece = backups.store_backup(now_us, &[]).await.1.remove(2);
        backups.flip_a_bit(&piece);
        assert_eq!(Vec::from_iter(settle(&mut verifier, now_us).await.damaged), [piece]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_damaged_file_that_one_backup_leaves_out_is_not_reused_by_a_later_one() {
    let backups = TestPlace::new();
    let photo = backups.store_backup(1, &["a.jpg"]).await.1.remove(3);
    backups.flip_a_bit(&photo);
    let mut verifier = backups.verifier();
    settle(&mut verifier, 1).await;
    backups.store_backup(2, &[]).await;
    let record = settle(&mut verifier, 2).await;
    assert!(record.damaged.is_empty() && record.unsound.contains(&photo), "{record:?}");
}

#[tokio::test(start_paused = true)]
async fn a_store_that_fails_or_has_lost_its_mount_is_no_damage() {
    let backups = TestPlace::new();
    let photo = backups.store_backup(1, &["a.jpg"]).await.1.remove(3);
    let mut verifier = backups.verifier();
    verifier.step("t", 1).await.unwrap();

    let elsewhere = tempfile::tempdir().unwrap();
    let unmounted = elsewhere.path().join("backups");
    std::fs::rename(backups.directory.path(), &unmounted).unwrap();
    verifier.step("t", 1).await.unwrap_err();
    assert!(!backups.directory.path().exists(), "something was written without the mount");
    std::fs::rename(&unmounted, backups.directory.path()).unwrap();

    // Opening a link to itself fails with another error than opening a missing file.
    let kept = elsewhere.path().join("photo");
    std::fs::rename(backups.path(&photo), &kept).unwrap();
    std::os::unix::fs::symlink(backups.path(&photo), backups.path(&photo)).unwrap();
    verifier.step("t", 1).await.unwrap_err();
    let record = verifier.record().unwrap();
    assert_eq!((record.verified_us, record.damaged.len()), (None, 0));

    std::fs::rename(&kept, backups.path(&photo)).unwrap();
    let record = settle(&mut verifier, 2).await;
    assert_eq!((record.verified_us, record.damaged.len()), (Some(2), 0));
}
