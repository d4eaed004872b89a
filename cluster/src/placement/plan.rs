//! Decides which shard gets which replicas next.

use super::{Layout, with};
use crate::meta::Phase;
use crate::{NodeId, ShardId};

/// Maximum number of shards that move at a time. Each move copies a state over the network and the disks, so more would
/// slow down all clients.
pub(super) const MOVES_MAX: usize = 2;

/// Returns the next shard whose placement should change, and its new replicas. It changes one replica at a time, or
/// only the preferred leader.
///
/// Necessary changes come first: leaving nodes lose their replicas, and missing replicas are added. Improvements
/// follow: separate zones, separate machines, even loads, and evenly distributed preferred leaders. Each change
/// strictly improves its own goal and worsens no earlier goal, so repeated planning terminates.
pub(crate) fn next_placement(layout: &Layout) -> Option<(ShardId, Vec<NodeId>)> {
    let placed = evacuate(layout);
    if placed.is_some() || layout.is_busy() {
        return placed;
    }
    grow(layout)
        .or_else(|| spread(layout))
        .or_else(|| separate(layout))
        .or_else(|| balance(layout))
        .or_else(|| even_leaders(layout))
}

/// Returns the best node for an additional replica: one whose zone and machine have the fewest of `replicas`, and among
/// those the least loaded.
fn receiver(layout: &Layout, replicas: &[NodeId]) -> Option<NodeId> {
    layout
        .receivers()
        .filter(|node| !replicas.contains(node))
        .min_by_key(|node| (layout.crowding(*node, replicas), layout.load(*node), *node))
}

/// Returns the number of replicas that each shard should have.
fn wanted(layout: &Layout) -> usize {
    layout.replication_factor.min(layout.staying().count())
}

/// Moves a replica away from a leaving node. This also applies to a shard that is already moving, since the leaving
/// node may be the move's target.
fn evacuate(layout: &Layout) -> Option<(ShardId, Vec<NodeId>)> {
    let mut movable = layout.shards.iter().filter(|(_, shard)| match shard.phase {
        Phase::Founding => false,
        Phase::Moving => true,
        Phase::Settled => !layout.is_busy(),
    });
    movable.find_map(|(shard, record)| {
        let leaver = *record.replicas.iter().find(|node| !layout.stays(**node))?;
        let others: Vec<_> = record.replicas.iter().copied().filter(|node| *node != leaver).collect();
        if let Some(receiver) = receiver(layout, &others) {
            return Some((*shard, with(&record.replicas, leaver, receiver)));
        }
        (others.len() >= wanted(layout)).then_some((*shard, others))
    })
}

fn grow(layout: &Layout) -> Option<(ShardId, Vec<NodeId>)> {
    let mut short = layout.settled().filter(|(_, record)| record.replicas.len() < wanted(layout));
    short.find_map(|(shard, record)| {
        let receiver = receiver(layout, &record.replicas)?;
        Some((shard, record.replicas.iter().copied().chain([receiver]).collect()))
    })
}

/// Moves a replica from a zone with several replicas of its shard to a zone with none.
fn spread(layout: &Layout) -> Option<(ShardId, Vec<NodeId>)> {
    layout.settled().find_map(|(shard, record)| {
        let crowded = record.replicas.iter().copied().filter(|node| layout.neighbours(*node, &record.replicas) > 0);
        let giver = crowded.max_by_key(|node| (layout.load(*node), *node))?;
        let receiver = receiver(layout, &record.replicas)?;
        let is_alone = layout.neighbours(receiver, &record.replicas) == 0;
        is_alone.then(|| (shard, with(&record.replicas, giver, receiver)))
    })
}

/// If several replicas of a shard are on one machine, moves one of them to a node where fewer of the shard's other
/// replicas share its zone or machine.
fn separate(layout: &Layout) -> Option<(ShardId, Vec<NodeId>)> {
    layout.settled().find_map(|(shard, record)| {
        let crowding = |node: NodeId| layout.crowding(node, &record.replicas);
        let mut crowded = record.replicas.iter().copied().filter(|node| crowding(*node).on_machine > 0);
        crowded.find_map(|giver| {
            let others: Vec<_> = record.replicas.iter().copied().filter(|node| *node != giver).collect();
            let receiver = receiver(layout, &others)?;
            let is_better = layout.crowding(receiver, &others) < crowding(giver);
            is_better.then(|| (shard, with(&record.replicas, giver, receiver)))
        })
    })
}

/// Evens out the load: moves a replica to a node whose load then stays below the source's previous load. It never puts
/// more replicas of a shard into one zone or machine.
fn balance(layout: &Layout) -> Option<(ShardId, Vec<NodeId>)> {
    let mut pairs: Vec<(u64, NodeId, NodeId)> = Vec::new();
    for giver in layout.staying() {
        for receiver in layout.receivers() {
            let surplus = layout.load(giver).saturating_sub(layout.load(receiver));
            if surplus >= 2 {
                pairs.push((surplus, giver, receiver));
            }
        }
    }
    pairs.sort_by_key(|(surplus, giver, receiver)| (std::cmp::Reverse(*surplus), *giver, *receiver));
    pairs.into_iter().find_map(|(surplus, giver, receiver)| {
        let moves = layout.settled().filter_map(|(shard, record)| {
            let is_possible = record.replicas.contains(&giver) && !record.replicas.contains(&receiver);
            let replicas = with(&record.replicas, giver, receiver);
            let is_as_apart = layout.crowding(receiver, &replicas) <= layout.crowding(giver, &record.replicas);
            (is_possible && is_as_apart && layout.weight(shard) < surplus).then_some((shard, replicas))
        });
        // Choose the shard whose move makes the loads of the two nodes most equal.
        moves.min_by_key(|(shard, _)| (surplus.abs_diff(2 * layout.weight(*shard)), *shard))
    })
}

/// Makes another replica the preferred leader of a shard, if that spreads the leaders' load more evenly over the nodes.
/// Larger shards count as more load.
fn even_leaders(layout: &Layout) -> Option<(ShardId, Vec<NodeId>)> {
    layout.settled().find_map(|(shard, record)| {
        let leader = *record.replicas.first()?;
        let fewest = record.replicas.iter().copied().min_by_key(|node| (layout.leads(*node), *node))?;
        if layout.leads(leader) <= layout.leads(fewest) + layout.weight(shard) {
            return None;
        }
        let others = record.replicas.iter().copied().filter(|node| *node != fewest);
        Some((shard, [fewest].into_iter().chain(others).collect()))
    })
}
