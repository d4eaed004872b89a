//! Decides the next change of a group's membership by its leader.

use std::collections::BTreeSet;

use crate::NodeId;

/// A group, as its leader knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    pub(crate) leader: NodeId,
    /// The sets of voters. There is more than one during a membership change (joint consensus).
    pub(crate) voters: Vec<BTreeSet<NodeId>>,
    pub(crate) learners: BTreeSet<NodeId>,
    /// Members that answer and are nearly up to date; includes the leader.
    pub(crate) caught_up: BTreeSet<NodeId>,
    /// The members of `caught_up` that may be handed the leadership.
    pub(crate) successors: BTreeSet<NodeId>,
}

/// The target membership of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Goal {
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
}

/// One change of a group's membership. Each is safe by itself, so any amount of time may pass before the next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The group has its target membership.
    Settled,
    /// Nothing can be done until a member has caught up, or has become fit to lead.
    Wait,
    /// Completes a change that an earlier leader began.
    FinishChange,
    AddLearner(NodeId),
    /// Adds, removes or replaces one voter. A node that loses its vote stays as learner.
    SetVoters(BTreeSet<NodeId>),
    RemoveLearner(NodeId),
    /// Hands the leadership to this voter, because the current leader is to lose its vote.
    HandOver(NodeId),
}

/// The next step from `group` to `goal`.
///
/// A voter is removed only together with the addition of one that has caught up, or if the goal has fewer voters. So
/// the number of reachable voters never shrinks, except down to the size of the goal, and a dead voter can be replaced.
pub(crate) fn next_step(group: &Group, goal: &Goal) -> Step {
    let voters = match group.voters.as_slice() {
        [voters] => voters,
        [.., last] if !last.contains(&group.leader) => {
            // The change removes the leader. Hand over first if possible, since completing the change would cause an
            // election.
            let next = last.intersection(&group.successors).next().copied();
            return next.map_or(Step::FinishChange, Step::HandOver);
        }
        _ => return Step::FinishChange,
    };
    let wanted = || goal.voters.iter().chain(&goal.learners).copied();
    if let Some(missing) = wanted().find(|node| !voters.contains(node) && !group.learners.contains(node)) {
        return Step::AddLearner(missing);
    }
    if *voters == goal.voters {
        let surplus = group.learners.iter().copied().find(|node| !goal.learners.contains(node));
        return surplus.map_or(Step::Settled, Step::RemoveLearner);
    }
    let risen = goal.voters.iter().copied().find(|node| !voters.contains(node) && group.caught_up.contains(node));
    // Remove unreachable voters first: they only make the quorum larger.
    let mut leavers: Vec<NodeId> = voters.difference(&goal.voters).copied().collect();
    leavers.sort_by_key(|node| (group.caught_up.contains(node), *node));
    let leaver = leavers.iter().copied().find(|node| *node != group.leader);
    let is_rising = goal.voters.iter().any(|node| !voters.contains(node));
    let mut next = voters.clone();
    match (risen, leaver) {
        (Some(risen), Some(leaver)) => {
            next.insert(risen);
            next.remove(&leaver);
        }
        // Only the leader is left to remove. If no voter can take over yet, add the new one first.
        (Some(risen), None) if leavers.is_empty() || successor(group, goal, voters).is_none() => {
            next.insert(risen);
        }
        (None, _) if is_rising => return Step::Wait,
        (None, Some(leaver)) => {
            next.remove(&leaver);
        }
        (_, None) => return successor(group, goal, voters).map_or(Step::Wait, Step::HandOver),
    }
    Step::SetVoters(next)
}

/// The voter that takes over when the leader leaves.
fn successor(group: &Group, goal: &Goal, voters: &BTreeSet<NodeId>) -> Option<NodeId> {
    let mut candidates = goal.voters.intersection(voters).copied();
    candidates.find(|node| *node != group.leader && group.successors.contains(node))
}
