//! Property tests of the planner. A simulation without time carries out the planner's decisions until there are no
//! more.

use proptest::prelude::*;

use super::*;

/// A plan that has not ended after this many steps never will. No valid plan comes close.
const STEPS_MAX: usize = 2_000;

prop_compose! {
    /// Nodes in a few zones, some of them leaving or unreachable, with shards placed on them at random.
    fn layouts()(
        nodes in prop::collection::vec((0..4u8, prop::option::of(0..2u8), prop::bool::weighted(0.2), prop::bool::weighted(0.9)), 1..9),
        shards in prop::collection::vec(prop::collection::vec(any::<prop::sample::Index>(), 1..5), 1..20),
        replication_factor in 1..5usize,
        phases in prop::collection::vec(0..10u8, 20),
        weights in prop::collection::vec(1..5u64, 20),
    ) -> Layout {
        let sites = (1..).map(NodeId).zip(nodes.iter().map(|(zone, machine, is_leaving, may_receive)| Site {
            zone: format!("zone-{zone}"),
            machine: machine.map_or_else(String::new, |machine| format!("machine-{zone}-{machine}")),
            is_leaving: *is_leaving,
            may_receive: *may_receive,
        }));
        let record = |picks: &Vec<prop::sample::Index>, phase: u8| {
            let mut replicas = Vec::new();
            for pick in picks {
                let picked = NodeId(pick.index(nodes.len()) as u64 + 1);
                if !replicas.contains(&picked) && replicas.len() < replication_factor {
                    replicas.push(picked);
                }
            }
            let phase = if phase == 0 { Phase::Moving } else { Phase::Settled };
            ShardRecord { replicas, leaving: Vec::new(), phase, version: 0 }
        };
        let shards = shards.iter().zip(phases).map(|(picks, phase)| record(picks, phase));
        let (shards, weights) = ((1..).map(ShardId).zip(shards), (1..).map(ShardId).zip(weights));
        Layout { sites: sites.collect(), shards: shards.collect(), weights: weights.collect(), replication_factor }
    }
}

/// Follows the plan to its end; each move is completed before the next is planned. Returns the number of steps.
fn follow(layout: &mut Layout, mut check: impl FnMut(&Layout, ShardId, &[NodeId])) -> usize {
    for record in layout.shards.values_mut() {
        record.phase = Phase::Settled;
    }
    for steps in 0..STEPS_MAX {
        let Some((shard, replicas)) = next_placement(layout) else { return steps };
        check(layout, shard, &replicas);
        layout.shards.get_mut(&shard).unwrap().replicas = replicas;
    }
    panic!("the plan does not end: {layout:?}");
}

fn pairs_in_a_zone(layout: &Layout) -> usize {
    layout
        .shards
        .values()
        .flat_map(|shard| shard.replicas.iter().map(|node| layout.neighbours(*node, &shard.replicas)))
        .sum()
}

proptest! {
    #[test]
    fn one_replica_moves_at_a_time_and_only_to_a_node_that_may_receive_it(mut layout in layouts()) {
        follow(&mut layout, |layout, shard, replicas| {
            let before = set(&layout.shards[&shard].replicas);
            let after = set(replicas);
            assert_eq!(after.len(), replicas.len(), "no node twice");
            let (gone, come) = (before.difference(&after).count(), after.difference(&before).collect::<Vec<_>>());
            assert!(gone <= 1 && come.len() <= 1);
            assert!(come.iter().all(|node| !layout.sites[node].is_leaving && layout.sites[node].may_receive));
            let wanted = layout.replication_factor.min(layout.staying().count());
            assert!(after.len() >= before.len().min(wanted), "{before:?} to {after:?}");
        });
    }

    #[test]
    fn a_finished_plan_has_evacuated_added_and_spread_replicas_as_far_as_possible(mut layout in layouts()) {
        follow(&mut layout, |_, _, _| {});
        let wanted = layout.replication_factor.min(layout.staying().count());
        let receivers: Vec<_> = layout.receivers().collect();
        for (shard, record) in &layout.shards {
            let has_free_node = receivers.iter().any(|node| !record.replicas.contains(node));
            let is_left = record.replicas.iter().any(|node| !layout.stays(*node));
            prop_assert!(!is_left || !has_free_node, "{shard}: {record:?}");
            prop_assert!(record.replicas.len() >= wanted || !has_free_node, "{shard}: {record:?}");
            let is_crowded = record.replicas.iter().any(|node| layout.neighbours(*node, &record.replicas) > 0);
            let free = receivers.iter().find(|node| {
                !record.replicas.contains(node) && layout.neighbours(**node, &record.replicas) == 0
            });
            prop_assert!(!is_crowded || free.is_none(), "{shard}: {record:?} has room on {free:?}");
        }
    }

    #[test]
    fn in_one_zone_node_loads_differ_by_at_most_the_heaviest_shard(mut layout in layouts()) {
        for site in layout.sites.values_mut() {
            *site = Site { zone: "one".to_owned(), machine: String::new(), may_receive: true, ..site.clone() };
        }
        follow(&mut layout, |_, _, _| {});
        let heaviest = layout.shards.keys().map(|shard| layout.weight(*shard)).max().unwrap_or(0);
        let loads: Vec<_> = layout.staying().map(|node| layout.load(node)).collect();
        if let (Some(least), Some(most)) = (loads.iter().min(), loads.iter().max()) {
            prop_assert!(most - least <= heaviest, "{loads:?}");
        }
    }

    #[test]
    fn in_one_zone_loads_are_even_at_the_end(layout in layouts()) {
        let mut layout = Layout { weights: BTreeMap::new(), ..layout };
        for site in layout.sites.values_mut() {
            *site = Site { zone: "one".to_owned(), machine: String::new(), may_receive: true, ..site.clone() };
        }
        follow(&mut layout, |_, _, _| {});
        let loads: Vec<_> = layout.staying().map(|node| layout.load(node)).collect();
        if let (Some(least), Some(most)) = (loads.iter().min(), loads.iter().max()) {
            prop_assert!(most - least <= 1, "{loads:?}");
        }
        for record in layout.shards.values() {
            let leads: Vec<_> = record.replicas.iter().map(|node| layout.leads(*node)).collect();
            prop_assert!(leads.iter().all(|others| leads[0] <= others + 1), "{leads:?}");
        }
    }

    #[test]
    fn in_one_zone_replicas_and_voters_end_on_as_many_machines_as_possible(mut layout in layouts()) {
        for (node, site) in &mut layout.sites {
            let machine = format!("machine-{}", node.0 / 2);
            *site = Site { zone: "one".to_owned(), machine, is_leaving: false, may_receive: true };
        }
        follow(&mut layout, |_, _, _| {});
        let machines = |nodes: &BTreeSet<NodeId>| nodes.iter().map(|node| layout.machine(*node)).collect::<BTreeSet<_>>().len();
        let all = machines(&layout.staying().collect());
        let shards = layout.shards.values().map(|record| set(&record.replicas));
        for group in shards.chain([meta_voters(&layout, &BTreeSet::new())]) {
            prop_assert_eq!(machines(&group), all.min(group.len()));
        }
    }

    #[test]
    fn balancing_never_puts_more_replicas_of_a_shard_into_one_zone(mut layout in layouts()) {
        layout.sites.values_mut().for_each(|site| (site.is_leaving, site.may_receive) = (false, true));
        follow(&mut layout, |layout, shard, replicas| {
            let mut after = layout.clone();
            let grows = replicas.len() > layout.shards[&shard].replicas.len();
            after.shards.get_mut(&shard).unwrap().replicas = replicas.to_vec();
            assert!(grows || pairs_in_a_zone(&after) <= pairs_in_a_zone(layout));
        });
    }

    #[test]
    fn few_shards_move_at_a_time_but_a_move_to_a_leaving_node_may_be_redirected(layout in layouts()) {
        let is_turned = |shard: &ShardRecord| shard.phase == Phase::Moving && shard.replicas.iter().any(|node| !layout.stays(*node));
        if let Some((shard, _)) = next_placement(&layout) {
            let moving = layout.shards.values().filter(|shard| shard.phase == Phase::Moving).count();
            prop_assert!(is_turned(&layout.shards[&shard]) || moving < plan::MOVES_MAX);
        }
    }

    #[test]
    fn meta_voters_are_odd_in_number_spread_over_zones_and_stable(layout in layouts(), voters in prop::collection::btree_set(1..9u64, 0..6)) {
        let voters: BTreeSet<_> = voters.into_iter().map(NodeId).collect();
        let chosen = meta_voters(&layout, &voters);
        prop_assert!(chosen.len() <= 2 || chosen.len() % 2 == 1, "{chosen:?}");
        prop_assert!(chosen.iter().all(|node| layout.stays(*node)));
        prop_assert!(chosen.iter().all(|node| voters.contains(node) || layout.sites[node].may_receive));
        prop_assert_eq!(&meta_voters(&layout, &chosen), &chosen, "who was chosen stays chosen");
        // The voters must cover as many zones as possible.
        let zones = |nodes: &BTreeSet<NodeId>| nodes.iter().map(|node| layout.zone(*node)).collect::<BTreeSet<_>>().len();
        let candidates = layout.sites.iter().filter(|(node, site)| !site.is_leaving && (site.may_receive || voters.contains(node)));
        let candidates: BTreeSet<_> = candidates.map(|(node, _)| *node).collect();
        prop_assert_eq!(zones(&chosen), zones(&candidates).min(chosen.len()));
    }
}

/// A simulated group that executes its leader's steps at once.
#[derive(Clone, Debug)]
struct ObedientGroup {
    group: Group,
    alive: BTreeSet<NodeId>,
    /// A node that may win an election, but must not be handed a leadership.
    unfit: Option<NodeId>,
}

impl ObedientGroup {
    fn start(voters: &BTreeSet<NodeId>, dead: Option<NodeId>, unfit: Option<NodeId>) -> Option<Self> {
        let alive: BTreeSet<_> = (1..10).map(NodeId).filter(|node| Some(*node) != dead).collect();
        let leader = *voters.intersection(&alive).next()?;
        let caught_up = voters.intersection(&alive).copied().collect();
        let (voters, learners, successors) = (vec![voters.clone()], BTreeSet::new(), BTreeSet::new());
        let mut obedient = Self { group: Group { leader, voters, learners, caught_up, successors }, alive, unfit };
        obedient.find_successors();
        Some(obedient)
    }

    fn find_successors(&mut self) {
        let successors = self.group.caught_up.iter().copied().filter(|node| Some(*node) != self.unfit);
        self.group.successors = successors.collect();
    }

    fn voters(&self) -> BTreeSet<NodeId> {
        self.group.voters.iter().flatten().copied().collect()
    }

    fn has_quorum(&self) -> bool {
        self.group.voters.iter().all(|voters| voters.intersection(&self.alive).count() * 2 > voters.len())
    }

    /// Executes `step`. If `is_cut`, a change of voters stops halfway, in joint consensus. Returns `false` if there was
    /// nothing left to do.
    fn take(&mut self, step: Step, is_cut: bool) -> bool {
        match step {
            Step::Settled => return false,
            Step::Wait => {
                let learners = self.group.learners.intersection(&self.alive);
                let next = learners.copied().find(|node| !self.group.caught_up.contains(node));
                match next {
                    Some(next) => drop(self.group.caught_up.insert(next)),
                    None if self.unfit.is_none() => return false,
                    None => self.unfit = None,
                }
                self.find_successors();
            }
            Step::FinishChange => {
                let last = self.group.voters.pop().unwrap();
                let gone: Vec<_> = self.voters().difference(&last).copied().collect();
                self.group.learners.extend(gone);
                self.group.learners.retain(|node| !last.contains(node));
                if !last.contains(&self.group.leader) {
                    self.group.leader = *last.intersection(&self.group.caught_up).next().unwrap();
                }
                self.group.voters = vec![last];
            }
            Step::AddLearner(learner) => assert!(self.group.learners.insert(learner)),
            Step::RemoveLearner(learner) => assert!(self.group.learners.remove(&learner)),
            Step::HandOver(to) => {
                assert!(self.voters().contains(&to) && self.group.successors.contains(&to));
                self.group.leader = to;
            }
            Step::SetVoters(voters) => {
                assert!(voters.contains(&self.group.leader), "a leader never takes its own vote away");
                self.group.voters.push(voters);
                if !is_cut {
                    return self.take(Step::FinishChange, false);
                }
            }
        }
        true
    }
}

fn voter_sets() -> impl Strategy<Value = BTreeSet<NodeId>> {
    prop::collection::btree_set((1..10u64).prop_map(NodeId), 1..6)
}

proptest! {
    #[test]
    fn a_group_reaches_its_target_membership_despite_interruptions_and_leader_changes(
        voters in voter_sets(),
        wanted in voter_sets(),
        learners in prop::collection::btree_set((1..10u64).prop_map(NodeId), 0..3),
        dead in prop::option::of((1..10u64).prop_map(NodeId)),
        unfit in prop::option::of((1..10u64).prop_map(NodeId)),
        cuts in prop::collection::vec((any::<bool>(), any::<prop::sample::Index>()), 40),
    ) {
        // A dead node may be replaced, but cannot be added.
        let dead = dead.filter(|dead| !wanted.contains(dead) && voters.len() > 2);
        let goal = Goal { learners: learners.into_iter().filter(|node| !wanted.contains(node) && Some(*node) != dead).collect(), voters: wanted };
        let Some(mut obedient) = ObedientGroup::start(&voters, dead, unfit) else { return Ok(()) };
        let live = |obedient: &ObedientGroup, voters: &BTreeSet<NodeId>| voters.intersection(&obedient.alive).count();
        let least = live(&obedient, &voters).min(goal.voters.len());
        let mut cuts = cuts.into_iter();
        let mut steps = 0;
        loop {
            let step = next_step(&obedient.group, &goal);
            let cut = cuts.next().filter(|(is_cut, _)| *is_cut);
            if !obedient.take(step, cut.is_some()) {
                break;
            }
            prop_assert!(obedient.has_quorum(), "{obedient:?}");
            prop_assert!(obedient.group.voters.iter().all(|voters| live(&obedient, voters) >= least), "{obedient:?}");
            if let Some((_, successor)) = cut {
                // Another leader continues from the current state.
                let electable: Vec<_> = obedient.voters().intersection(&obedient.group.caught_up).copied().collect();
                obedient.group.leader = *successor.get(&electable);
            }
            steps += 1;
            prop_assert!(steps < 200, "{obedient:?} does not reach {goal:?}");
        }
        prop_assert_eq!(&obedient.group.voters, &vec![goal.voters.clone()]);
        prop_assert_eq!(&obedient.group.learners, &goal.learners);
    }
}

#[test]
fn a_dead_voter_is_replaced_before_a_live_one() {
    let voters: BTreeSet<_> = [1, 2, 3].map(NodeId).into();
    let caught_up: BTreeSet<_> = [1, 2, 4].map(NodeId).into();
    let successors = caught_up.clone();
    let group = Group { leader: NodeId(1), voters: vec![voters], learners: [NodeId(4)].into(), caught_up, successors };
    let goal = Goal::replicas(&[1, 4].map(NodeId));
    assert_eq!(next_step(&group, &goal), Step::SetVoters([1, 2, 4].map(NodeId).into()));
}

#[test]
fn a_leader_that_must_leave_waits_for_a_voter_that_may_lead() {
    let voters: BTreeSet<_> = [1, 2, 3].map(NodeId).into();
    let (caught_up, successors) = (voters.clone(), [1, 3].map(NodeId).into());
    let mut group = Group { leader: NodeId(1), voters: vec![voters], learners: BTreeSet::new(), caught_up, successors };
    let goal = Goal::replicas(&[2, 3].map(NodeId));
    assert_eq!(next_step(&group, &goal), Step::HandOver(NodeId(3)));
    group.successors.remove(&NodeId(3));
    assert_eq!(next_step(&group, &goal), Step::Wait);
}
