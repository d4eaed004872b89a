//! Which changes the meta group's leader accepts, and their results.

use proptest::prelude::*;

use super::decide::{Decision, decide};
use super::*;
use crate::FailureDomain;
use crate::page::PageContent as _;

fn identity(node: u64, disk: u128) -> wire::Identity {
    wire::Identity {
        node,
        disk: disk.to_be_bytes().to_vec().into(),
        zone: "zone".to_owned(),
        peer_address: format!("host-{node}:1"),
        api_address: format!("host-{node}:2"),
        ..wire::Identity::default()
    }
}

fn admitted(node: u64, disk: u128) -> Change {
    Change::Admitted(wire::NodeAdmitted { node: Some(identity(node, disk)), replaces: 0 })
}

fn placed(shard: u32, replicas: &[u64], replaces: u64) -> Change {
    Change::Placed(wire::ReplicasPlaced { shard, replicas: replicas.to_vec(), replaces })
}

fn leaving(node: u64) -> Change {
    Change::Leaving(wire::NodeLeaving { node })
}

fn removed(node: u64) -> Change {
    Change::Removed(wire::NodeRemoved { node })
}

fn settled(shard: u32, version: u64) -> Change {
    Change::Settled(wire::ReplicasSettled { shard, version })
}

/// Returns a cluster with three nodes and one shard that is not moving.
fn formed() -> MetaView {
    let mut view = MetaView::default();
    let shard = wire::ShardPlaced { shard: 1, replicas: vec![1, 2, 3], ..wire::ShardPlaced::default() };
    let formed = wire::ClusterFormed {
        cluster: 7u128.to_be_bytes().to_vec().into(),
        nodes: (1..=3).map(|node| identity(node, u128::from(node))).collect(),
        shards: vec![shard],
        replication_factor: 3,
        ..wire::ClusterFormed::default()
    };
    assert!(change(&mut view, Change::Formed(formed)).unwrap());
    view
}

/// Requests `change`, and returns whether it was applied, or the reason for its refusal.
fn change(view: &mut MetaView, change: Change) -> Result<bool, String> {
    match decide(view, change).map_err(|status| status.message().to_owned())? {
        Decision::Answer(_) => Ok(false),
        Decision::Commit(change) => {
            view.apply(&wire::MetaChange { change: Some(change) });
            Ok(true)
        }
    }
}

#[test]
fn a_node_id_and_a_disk_are_admitted_only_once_and_only_as_a_pair() {
    let mut view = formed();
    assert_eq!(change(&mut view, admitted(4, 4)), Ok(true));
    assert_eq!(change(&mut view, admitted(4, 4)), Ok(false), "repeating it changes nothing");
    assert!(change(&mut view, admitted(2, 99)).unwrap_err().contains("must join under a new id"));
    assert!(change(&mut view, admitted(5, 2)).unwrap_err().contains("is node-2's"));
    assert_eq!(view.nodes.len(), 4);
}

#[test]
fn a_removed_id_never_comes_back_nor_does_its_disk() {
    let mut view = formed();
    change(&mut view, admitted(4, 4)).unwrap();
    assert_eq!(change(&mut view, leaving(2)), Ok(true));
    assert_eq!(change(&mut view, leaving(2)), Ok(false));
    assert_eq!(change(&mut view, removed(2)), Ok(false), "it has a replica");
    assert_eq!(change(&mut view, placed(1, &[1, 4, 3], 0)), Ok(true));
    assert_eq!(change(&mut view, removed(2)), Ok(false), "it may have a replica still");
    assert_eq!(view.shards[&ShardId(1)].leaving, [NodeId(2)]);
    assert_eq!(change(&mut view, settled(1, 0)), Ok(false), "that was the placement before");
    assert_eq!(change(&mut view, settled(1, 1)), Ok(true));
    assert_eq!(change(&mut view, removed(2)), Ok(true));
    assert_eq!(change(&mut view, leaving(2)), Ok(false), "it is gone already");
    assert!(change(&mut view, admitted(2, 2)).unwrap_err().contains("removed"));
    assert!(change(&mut view, admitted(2, 99)).unwrap_err().contains("removed"));
    assert!(change(&mut view, admitted(5, 2)).unwrap_err().contains("is node-2's"));
}

#[test]
fn a_node_may_not_leave_if_too_few_would_remain_for_the_replicas() {
    let mut view = formed();
    let refused = change(&mut view, leaving(3)).unwrap_err();
    assert!(
        refused.contains("2 nodes would be left, but each shard needs 3: let another node join first"),
        "{refused}"
    );
    change(&mut view, admitted(4, 4)).unwrap();
    assert_eq!(change(&mut view, leaving(3)), Ok(true));
    assert!(change(&mut view, leaving(1)).is_err());
    assert!(change(&mut view, leaving(9)).unwrap_err().contains("no node-9"));
}

#[test]
fn a_placement_is_accepted_only_if_it_was_planned_on_the_current_one() {
    let mut view = formed();
    change(&mut view, admitted(4, 4)).unwrap();
    assert_eq!(change(&mut view, placed(1, &[4, 2, 3], 0)), Ok(true));
    assert_eq!(change(&mut view, placed(1, &[1, 4, 3], 0)), Ok(false));
    for nonsense in [placed(1, &[], 1), placed(1, &[4, 4], 1), placed(1, &[9], 1), placed(2, &[1], 0)] {
        assert_eq!(change(&mut view, nonsense), Ok(false));
    }
    // The move is reversed before it is complete, so both nodes may have data.
    assert_eq!(change(&mut view, placed(1, &[1, 2, 3], 1)), Ok(true));
    let record = &view.shards[&ShardId(1)];
    assert_eq!((record.leaving.as_slice(), record.phase, record.version), ([NodeId(4)].as_slice(), Phase::Moving, 2));
}

#[test]
fn changing_only_the_preferred_leader_starts_no_move() {
    let mut view = formed();
    assert_eq!(change(&mut view, placed(1, &[3, 1, 2], 0)), Ok(true));
    let record = &view.shards[&ShardId(1)];
    assert_eq!((record.replicas[0], record.phase), (NodeId(3), Phase::Settled));
}

#[test]
fn a_cluster_without_a_stored_replication_factor_derives_it_from_its_shards() {
    let view = MetaView { replication_factor: 0, ..formed() };
    assert_eq!(view.replication_factor(), 3);
    assert_eq!(view.shards[&ShardId(1)].phase, Phase::Settled);
}

fn changes() -> impl Strategy<Value = Change> {
    prop_oneof![
        (1..7u64, 1..7u128).prop_map(|(node, disk)| admitted(node, disk)),
        (1..7u64).prop_map(leaving),
        (1..7u64).prop_map(removed),
        (prop::collection::vec(1..7u64, 0..4), 0..6u64).prop_map(|(replicas, replaces)| placed(1, &replicas, replaces)),
        (0..6u64).prop_map(|version| settled(1, version)),
    ]
}

proptest! {
    #[test]
    fn no_order_of_changes_loses_a_replica_or_brings_an_id_back(asked in prop::collection::vec(changes(), 0..60)) {
        let mut view = formed();
        let mut gone = std::collections::BTreeSet::new();
        for ask in asked {
            let before = view.clone();
            // A refusal changes nothing.
            if change(&mut view, ask).is_err() {
                prop_assert_eq!(&view, &before);
            }
            gone.extend(before.nodes.keys().copied().filter(|node| !view.nodes.contains_key(node)));
            prop_assert!(gone.iter().all(|node| !view.nodes.contains_key(node)));
            let shard = &view.shards[&ShardId(1)];
            prop_assert!(!shard.replicas.is_empty() && shard.replicas.iter().chain(&shard.leaving).all(|node| view.nodes.contains_key(node)));
            let mut bytes = Vec::new();
            Arc::new(view.clone()).encode(&mut bytes);
            prop_assert_eq!(MetaView::decode(bytes.into()).unwrap(), view.clone());
        }
    }

    #[test]
    fn hostile_bytes_decode_to_a_state_or_an_error(bytes: Vec<u8>) {
        drop(MetaView::decode(bytes.clone().into()));
        if let Ok(change) = MetaState::decode(&bytes.into()) {
            formed().apply(&change);
        }
    }
}

#[test]
fn a_change_that_could_be_applied_only_in_part_is_neither_accepted_nor_decoded() {
    let nameless = wire::Identity { disk: bytes::Bytes::new(), ..identity(1, 1) };
    let formed = wire::ClusterFormed {
        cluster: 7u128.to_be_bytes().to_vec().into(),
        nodes: vec![nameless.clone()],
        ..wire::ClusterFormed::default()
    };
    assert!(change(&mut MetaView::default(), Change::Formed(formed.clone())).is_err());
    let admitted = Change::Admitted(wire::NodeAdmitted { node: Some(nameless), replaces: 0 });
    for damaged in [Change::Formed(formed), admitted] {
        let payload = wire::MetaChange { change: Some(damaged) }.encode_to_vec().into();
        assert!(MetaState::decode(&payload).is_err());
    }
    // A change with the unknown protobuf field 99, as a future version might write it, must not decode.
    let unknown = MetaState::decode(&vec![0x9a, 0x06, 0x00].into()).unwrap_err();
    assert_eq!(unknown.reason, "a change of an unknown type");
    assert!(MetaState::decode(&bytes::Bytes::new()).is_ok());
}

fn raised(version: u32, nodes: &[u64]) -> Change {
    Change::VersionRaised(wire::VersionRaised { version, nodes: nodes.to_vec() })
}

#[test]
fn the_version_rises_once_every_member_supports_the_higher_one() {
    let mut view = formed();
    assert_eq!(view.version(), 1);
    let knows = |versions: [Option<u32>; 3]| move |node: NodeId| versions[usize::try_from(node.0).unwrap() - 1];
    assert_eq!(view.next_version(knows([Some(3), Some(2), Some(4)])), Some(2));
    assert_eq!(view.next_version(knows([Some(2), Some(1), Some(2)])), None, "one would not understand");
    assert_eq!(view.next_version(knows([Some(2), None, Some(2)])), None, "one has not told");
    assert_eq!(change(&mut view, raised(2, &[1, 2])), Ok(false), "the members were others when it was asked");
    assert_eq!(change(&mut view, raised(2, &[1, 2, 3])), Ok(true));
    assert_eq!(change(&mut view, raised(2, &[1, 2, 3])), Ok(false));
    let mut bytes = Vec::new();
    Arc::new(view.clone()).encode(&mut bytes);
    assert_eq!(MetaView::decode(bytes.into()).unwrap().version(), 2);
}

#[test]
fn a_held_version_rises_only_after_the_hold_is_removed() {
    let hold = |content| {
        let documents = vec![wire::Document { key: HOLD_DOCUMENT.to_owned(), content }];
        Change::Documents(wire::DocumentsPut { documents, expected_version: None })
    };
    let mut view = formed();
    change(&mut view, raised(9, &[1, 2, 3])).unwrap();
    change(&mut view, hold(Some(Bytes::new()))).unwrap();
    assert_eq!(view.next_version(|_| Some(10)), None);
    assert_eq!(change(&mut view, raised(10, &[1, 2, 3])), Ok(false), "it was planned before the hold");
    change(&mut view, hold(None)).unwrap();
    assert_eq!(view.next_version(|_| Some(10)), Some(10));
}

#[test]
fn the_manual_lists_the_highest_version() {
    let page = include_str!("../../../node/docs/compatibility.md");
    let row = |version: u32| page.lines().find(|line| line.starts_with(&format!("| {version} |")));
    assert!(row(VERSION_MAX).is_some() && row(VERSION_MAX + 1).is_none());
}

#[test]
fn a_new_node_that_does_not_support_the_cluster_version_is_refused() {
    let mut view = formed();
    assert_eq!(change(&mut view, raised(2, &[1, 2, 3])), Ok(true));
    let refusal = change(&mut view, admitted(4, 4)).unwrap_err();
    assert_eq!(refusal, "node-4 supports cluster version 1, the cluster has 2: upgrade it");
    let newer = wire::Identity { version: 2, ..identity(4, 4) };
    assert_eq!(change(&mut view, Change::Admitted(wire::NodeAdmitted { node: Some(newer), replaces: 0 })), Ok(true));
}

fn named(name: &str, disk: u128, replaces_silent: bool) -> Change {
    let node = wire::Identity { name: name.to_owned(), version: VERSION_MAX, replaces_silent, ..identity(0, disk) };
    Change::Admitted(wire::NodeAdmitted { node: Some(node), replaces: 0 })
}

#[test]
fn a_named_node_is_assigned_an_id_and_replaces_a_lost_node_of_that_name() {
    let mut view = formed();
    assert_eq!(change(&mut view, named("blue", 10, false)), Ok(true));
    assert_eq!(change(&mut view, named("blue", 10, false)), Ok(false), "the same disk is the same node");
    assert_eq!(view.named("blue").unwrap().id, NodeId(4));

    assert_eq!(change(&mut view, named("blue", 11, false)), Ok(true), "the one before had nothing to lose");
    assert!(view.nodes[&NodeId(4)].is_leaving);
    assert_eq!(view.named("blue").unwrap().id, NodeId(5));

    change(&mut view, placed(1, &[1, 2, 5], 0)).unwrap();
    let refused = change(&mut view, named("blue", 12, false)).unwrap_err();
    assert!(refused.contains("as node-5") && refused.contains("node lost blue"), "{refused}");
    assert_eq!(change(&mut view.clone(), named("blue", 12, true)), Ok(true), "it was silent for long enough");
    let lost = |node| Change::Lost(wire::NodeLost { node });
    assert!(change(&mut view, lost(1)).unwrap_err().contains("no name"));
    assert_eq!(change(&mut view, lost(5)), Ok(true));
    assert_eq!(change(&mut view, named("blue", 12, false)), Ok(true));
    assert!(view.nodes[&NodeId(5)].is_leaving && view.nodes[&NodeId(6)].name == "blue");
    let mut bytes = Vec::new();
    Arc::new(view.clone()).encode(&mut bytes);
    assert_eq!(MetaView::decode(bytes.into()).unwrap(), view);
}

#[test]
fn a_member_that_reports_its_location_is_updated_and_no_longer_marked_as_lost() {
    let mut view = formed();
    change(&mut view, named("blue", 10, false)).unwrap();
    change(&mut view, Change::Lost(wire::NodeLost { node: 4 })).unwrap();
    let described = |disk| {
        let node = wire::Identity { zone: "north".to_owned(), ..identity(4, disk) };
        Change::Described(wire::NodeDescribed { node: Some(node) })
    };
    assert!(change(&mut view, described(9)).is_err(), "another disk says nothing of this node");
    assert_eq!(change(&mut view, described(10)), Ok(true));
    assert_eq!(change(&mut view, described(10)), Ok(false));
    let node = &view.nodes[&NodeId(4)];
    assert_eq!((node.name.as_str(), node.zone.as_str(), node.is_lost), ("blue", "north", false));
}

fn moved(node: u64, zone: &str, machine: &str) -> Change {
    let node = wire::Identity { zone: zone.to_owned(), machine: machine.to_owned(), ..identity(node, node.into()) };
    Change::Described(wire::NodeDescribed { node: Some(node) })
}

#[test]
fn a_machine_name_is_stored() {
    let mut view = formed();
    assert_eq!(change(&mut view, moved(1, "north", "worker")), Ok(true));
    let mut bytes = Vec::new();
    Arc::new(view).encode(&mut bytes);
    assert_eq!(MetaView::decode(bytes.into()).unwrap().nodes[&NodeId(1)].machine, "worker");
}

#[test]
fn a_machine_or_zone_that_holds_a_majority_of_replicas_is_reported() {
    let mut view = formed();
    for (zones, machines, expected) in [
        (["default"; 3], [""; 3], None),
        (["a", "b", "c"], ["x", "y", "z"], None),
        (["a", "b", "b"], ["x", "y", "z"], Some(FailureDomain::Zone("b".to_owned()))),
        (["a", "b", "b"], ["x", "y", "y"], Some(FailureDomain::Machine("y".to_owned()))),
    ] {
        for ((node, zone), machine) in (1..).zip(zones).zip(machines) {
            change(&mut view, moved(node, zone, machine)).unwrap();
        }
        assert_eq!(view.concentration(ShardId(1)), expected);
        assert_eq!(view.concentration(ShardId::META), expected);
    }
    change(&mut view, placed(1, &[2], 0)).unwrap();
    assert_eq!(view.concentration(ShardId(1)), None, "a single replica");
}

#[test]
fn the_replication_factor_only_rises() {
    let raised = |factor| Change::ReplicationRaised(wire::ReplicationRaised { factor });
    let mut view = formed();
    assert_eq!(view.next_replication_factor(|node| if node == NodeId(2) { 4 } else { 5 }), Some(4));
    assert_eq!([change(&mut view, raised(2)), change(&mut view, raised(4))], [Ok(false), Ok(true)]);
    assert_eq!(view.replication_factor(), 4);
}
