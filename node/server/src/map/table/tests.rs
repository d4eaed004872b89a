//! Tests of how the answers of shards change a map's rows, and of what watchers receive.

use kvarter_actors::message::DeviceIdentity;

use super::*;

fn read(devices: &[(u32, MapState)], new: &[&str], next: Option<u32>) -> MapRead {
    MapRead {
        devices: devices.iter().map(|(device, _)| *device).collect(),
        latitudes: vec![561_500_000; devices.len()],
        longitudes: vec![102_100_000; devices.len()],
        states: devices.iter().map(|(_, state)| *state as u32).collect(),
        levels: vec![50; devices.len()],
        recorded: vec![false; devices.len()],
        described: new.iter().map(|name| DeviceIdentity { name: (*name).into(), kind: "lamp".into() }).collect(),
        next,
        ..MapRead::default()
    }
}

#[test]
fn watchers_receive_new_changed_and_removed_devices() {
    use MapState::{Gone, NoContact, Normal};
    let (mut table, mut changed) = (Table::default(), Vec::new());
    table.take(ShardId(1), 0, &read(&[(0, Normal), (1, Normal)], &["a/0", "a/1"], None), &mut changed);
    // Device number 0 of this shard was retired earlier.
    table.take(ShardId(2), 0, &read(&[(1, Normal)], &["b/1"], None), &mut changed);
    assert_eq!(changed, [0, 1, 2]);
    let all = &table.complete()[0];
    assert_eq!(
        (&*all.names, &all.kinds[..], &all.kind_names[..]),
        ("a/0\na/1\nb/1\n", &[0, 0, 0][..], &["lamp".to_owned()][..])
    );

    changed.clear();
    table.take(ShardId(1), 0, &read(&[(1, NoContact), (2, Normal)], &["a/2"], None), &mut changed);
    assert_eq!(changed, [0, 1, 3]);
    let changes = table.update(&changed, 3);
    assert_eq!(changes.states, [Gone, NoContact, Normal].map(i32::from));
    assert_eq!((&*changes.names, changes.new_from), ("a/2\n", 3));
    let only_old = table.update(&[1], 4);
    assert_eq!((&*only_old.names, only_old.kinds.len()), ("", 0));
}

#[test]
fn an_old_device_that_comes_into_the_scope_is_described_in_the_next_round() {
    let (mut table, mut changed) = (Table::default(), Vec::new());
    let both = [(0, MapState::Normal), (1, MapState::Normal)];
    table.take(ShardId(1), 0, &read(&both[1..], &["a/1"], None), &mut changed);
    table.take(ShardId(1), 0, &read(&both, &[], None), &mut changed);
    assert_eq!(table.shards[&ShardId(1)].described_from(), 0);
    table.take(ShardId(1), 0, &read(&both, &["a/0", "a/1"], None), &mut changed);
    assert_eq!((&*table.complete()[0].names, table.shards[&ShardId(1)].described_from()), ("a/1\na/0\n", 2));
}

#[test]
fn devices_that_a_partial_answer_lacks_stay_as_they_are() {
    let (mut table, mut changed) = (Table::default(), Vec::new());
    let all = [0, 1, 2].map(|device| (device, MapState::Normal));
    table.take(ShardId(1), 0, &read(&all, &["a/0", "a/1", "a/2"], None), &mut changed);
    changed.clear();
    let partial = MapRead { is_partial: true, ..read(&[(1, MapState::NoContact)], &[], None) };
    table.take(ShardId(1), 0, &partial, &mut changed);
    assert_eq!((changed, table.gone()), (vec![1], 0));
}

#[tokio::test(start_paused = true)]
async fn a_memo_is_kept_only_while_the_rows_match_its_answer() {
    let (mut table, mut changed) = (Table::default(), Vec::new());
    let mut take = |from, device, new: &[&str], next| {
        let page = MapRead { memo: "memo".into(), ..read(&[(device, MapState::Normal)], new, next) };
        table.take(ShardId(1), from, &page, &mut changed);
        table.shards[&ShardId(1)].memos.keys().copied().collect::<Vec<_>>()
    };
    assert_eq!(take(0, 1, &["a/1"], Some(5)), [0]);
    assert_eq!(take(5, 5, &["a/5"], None), [0, 5]);
    assert_eq!(take(0, 0, &[], Some(5)), [5], "a device has no row yet");
    assert_eq!(take(0, 0, &["a/0"], None), [0], "one page has replaced both");
    table.lose(ShardId(1), &mut changed);
    tokio::time::advance(FAILING_MAX).await;
    table.lose(ShardId(1), &mut changed);
    assert!(table.shards[&ShardId(1)].memos.is_empty());
}

#[tokio::test(start_paused = true)]
async fn one_failed_read_after_a_long_pause_does_not_put_a_shard_out_of_contact() {
    let (mut table, mut changed) = (Table::default(), Vec::new());
    for new in [&["a/0"][..], &[]] {
        table.take(ShardId(1), 0, &read(&[(0, MapState::Normal)], new, None), &mut changed);
        tokio::time::advance(FAILING_MAX * 2).await;
        table.lose(ShardId(1), &mut changed);
        assert_eq!(table.rows[0].state, MapState::Normal);
    }
    tokio::time::advance(FAILING_MAX).await;
    table.lose(ShardId(1), &mut changed);
    assert_eq!(table.rows[0].state, MapState::NoContact);
}

#[test]
fn a_page_does_not_affect_devices_beyond_its_end() {
    let (mut table, mut changed) = (Table::default(), Vec::new());
    let all = [(0, MapState::Normal), (1, MapState::Normal), (2, MapState::Normal)];
    table.take(ShardId(1), 0, &read(&all, &["a/0", "a/1", "a/2"], None), &mut changed);
    changed.clear();
    table.take(ShardId(1), 0, &read(&all[..1], &[], Some(1)), &mut changed);
    assert_eq!(changed, [0; 0]);
    table.take(ShardId(1), 1, &read(&all[2..], &[], None), &mut changed);
    assert_eq!(changed, [1]);
}

#[test]
fn a_renamed_device_gets_one_new_row() {
    let (mut table, mut changed) = (Table::default(), Vec::new());
    let both = [(0, MapState::Normal), (1, MapState::Normal)];
    table.take(ShardId(1), 0, &read(&both, &["a/0", "a/1"], None), &mut changed);
    let renamed = [(0, DeviceIdentity { name: "a/well".into(), kind: "lamp".into() })].into();
    let after = MapRead { renamed, ..read(&both, &[], None) };
    table.take(ShardId(1), 0, &after, &mut changed);
    table.take(ShardId(1), 0, &after, &mut changed);
    let all = &table.complete()[0];
    assert_eq!(all.names, "a/0\na/1\na/well\n");
    assert_eq!(all.states, [MapState::Gone, MapState::Normal, MapState::Normal].map(i32::from));
}
