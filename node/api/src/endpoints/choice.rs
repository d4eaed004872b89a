//! Decides which node is called next. Pure; the caller provides the time.

use std::time::Duration;

use tokio::time::Instant;

use super::EndpointId;

/// A node that failed is avoided for this long, as long as others are available.
const REST: Duration = Duration::from_secs(2);

/// An address that is no node's own may be a load balancer's, which fails briefly whenever a node stops. It is given up
/// when it has only failed for this long.
const GONE_AFTER: Duration = Duration::from_secs(5);

/// Time until a learned node that could not be reached is tested again.
const PROBE_PAUSE: Duration = Duration::from_secs(60);

/// Which node is next: one stays preferred as long as it works, and nodes that failed are avoided for a while.
#[derive(Debug)]
pub(super) struct Choice {
    configured: usize,
    preferred: usize,
    next_turn: usize,
    /// The configured ones first.
    nodes: Vec<Standing>,
}

/// What is known of one node.
#[derive(Clone, Copy, Debug)]
struct Standing {
    /// Configured nodes need no test, and count as reached.
    reach: Reach,
    /// `None`: it has not failed since it last answered.
    failed_at: Option<Instant>,
    /// The cluster has a node with this address. A load balancer is no member.
    is_member: bool,
    /// From then on, a failure shows that an address which is no member is gone.
    trusted_until: Option<Instant>,
}

impl Standing {
    fn new(reach: Reach) -> Self {
        Self { reach, failed_at: None, is_member: false, trusted_until: None }
    }

    fn seems_gone(&self) -> bool {
        !self.is_member && self.failed_at.is_some() && self.failed_at >= self.trusted_until
    }

    fn resting_since(&self, now: Instant) -> Option<Instant> {
        self.failed_at.filter(|failed_at| now < *failed_at + REST)
    }

    fn is_reached_member(&self) -> bool {
        self.is_member && self.reach == Reach::Reached
    }
}

/// Whether a node can be reached at the address that another node gave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reach {
    Probing,
    Reached,
    /// Addresses inside a cluster often do not work from outside.
    Unreached {
        until: Instant,
    },
}

impl Choice {
    pub(super) fn new(nodes: usize, first: usize) -> Self {
        Self {
            configured: nodes,
            preferred: first,
            next_turn: first,
            nodes: vec![Standing::new(Reach::Reached); nodes],
        }
    }

    pub(super) fn pick(&mut self, now: Instant) -> EndpointId {
        self.preferred = self.rested_from(self.preferred, now);
        EndpointId(self.preferred)
    }

    pub(super) fn take_turn(&mut self, now: Instant) -> EndpointId {
        let turn = self.rested_from(self.next_turn, now);
        self.next_turn = turn + 1;
        EndpointId(turn)
    }

    pub(super) fn fail(&mut self, id: EndpointId, now: Instant) {
        self.nodes[id.0].failed_at = Some(now);
        self.nodes[id.0].trusted_until.get_or_insert(now + GONE_AFTER);
    }

    pub(super) fn succeed(&mut self, id: EndpointId) {
        self.nodes[id.0].failed_at = None;
        self.nodes[id.0].trusted_until = None;
    }

    /// Adds a learned node after all others. Its test connection is under way.
    pub(super) fn add_learned(&mut self) {
        self.nodes.push(Standing::new(Reach::Probing));
    }

    /// A node that has left the cluster counts as failed, so that no call has to wait for it first.
    pub(super) fn set_members(&mut self, members: &[EndpointId], now: Instant) {
        for (index, node) in self.nodes.iter_mut().enumerate() {
            let is_member = members.contains(&EndpointId(index));
            if node.is_member && !is_member {
                node.failed_at = Some(now);
                node.trusted_until = Some(now);
            }
            node.is_member = is_member;
        }
    }

    pub(super) fn reached_members(&self) -> impl Iterator<Item = EndpointId> {
        (0..self.nodes.len()).filter(|index| self.nodes[*index].is_reached_member()).map(EndpointId)
    }

    /// Whether the caller must test a learned node now.
    pub(super) fn begin_probe(&mut self, id: EndpointId, now: Instant) -> bool {
        let reach = &mut self.nodes[id.0].reach;
        let is_due = matches!(reach, Reach::Unreached { until } if *until <= now);
        if is_due {
            *reach = Reach::Probing;
        }
        is_due
    }

    pub(super) fn end_probe(&mut self, id: EndpointId, is_reached: bool, now: Instant) {
        self.nodes[id.0].reach =
            if is_reached { Reach::Reached } else { Reach::Unreached { until: now + PROBE_PAUSE } };
    }

    pub(super) fn is_fit(&self, id: EndpointId, now: Instant) -> bool {
        let node = &self.nodes[id.0];
        node.reach == Reach::Reached && node.resting_since(now).is_none()
    }

    /// The first node from `start` that did not fail recently; if all did, the one that failed first. Learned members
    /// get their turn when all configured nodes have failed.
    fn rested_from(&self, start: usize, now: Instant) -> usize {
        let is_learned = |index: usize| index >= self.configured;
        let has_members = self.reached_members().next().is_some();
        // A balancer knows which nodes are ready, while the address of a pod changes with each restart.
        let has_balancer = matches!(self.nodes[..self.configured], [only] if !only.is_member && !only.seems_gone());
        let has_learned = self.reached_members().any(|id| is_learned(id.0));
        let rank = |index: &usize| {
            let node = &self.nodes[*index];
            let seems_gone = has_members && node.seems_gone();
            // An attempt can take as long as a rest, so two silent nodes would otherwise get all turns.
            let failed_at = if has_learned { node.failed_at } else { None };
            (node.resting_since(now), seems_gone, failed_at, is_learned(*index))
        };
        let count = self.nodes.len();
        let in_turn = (0..count).map(|step| (start + step) % count);
        let usable =
            in_turn.filter(|index| !is_learned(*index) || !has_balancer && self.nodes[*index].is_reached_member());
        usable.min_by_key(rank).expect("there is at least one endpoint")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_failed_node_is_skipped_and_its_replacement_stays_preferred() {
        let mut choice = Choice::new(3, 1);
        assert_eq!(choice.pick(Instant::now()), EndpointId(1));
        choice.fail(EndpointId(1), Instant::now());
        assert_eq!(choice.pick(Instant::now()), EndpointId(2));
        tokio::time::advance(REST * 2).await;
        assert_eq!(choice.pick(Instant::now()), EndpointId(2), "a node that works stays preferred");
    }

    #[tokio::test(start_paused = true)]
    async fn when_all_nodes_failed_the_one_that_failed_first_is_tried() {
        let mut choice = Choice::new(3, 0);
        for node in [2, 0, 1] {
            choice.fail(EndpointId(node), Instant::now());
            tokio::time::advance(REST / 8).await;
        }
        assert_eq!(choice.pick(Instant::now()), EndpointId(2));
    }

    #[tokio::test(start_paused = true)]
    async fn streams_are_spread_over_the_nodes_that_work() {
        let mut choice = Choice::new(3, 2);
        choice.fail(EndpointId(0), Instant::now());
        let turns: Vec<_> = (0..4).map(|_| choice.take_turn(Instant::now()).0).collect();
        assert_eq!(turns, [2, 1, 2, 1]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_learned_member_is_tried_after_silent_nodes_and_before_former_members() {
        let mut choice = Choice::new(3, 0);
        choice.add_learned();
        choice.end_probe(EndpointId(3), true, Instant::now());
        choice.set_members(&[0, 1, 2, 3].map(EndpointId), Instant::now());
        choice.set_members(&[1, 2, 3].map(EndpointId), Instant::now());
        for expected in [1, 2, 3, 1].map(EndpointId) {
            tokio::time::advance(REST).await;
            assert_eq!(choice.pick(Instant::now()), expected);
            choice.fail(expected, Instant::now());
        }
    }

    #[test]
    fn a_balancer_is_given_up_only_when_it_keeps_failing() {
        let start = Instant::now();
        let mut choice = Choice::new(1, 0);
        choice.add_learned();
        choice.end_probe(EndpointId(1), true, start);
        choice.set_members(&[EndpointId(1)], start);
        for (now, expected) in [(start, 0), (start + REST, 0), (start + GONE_AFTER, 1)] {
            choice.fail(EndpointId(0), now);
            assert_eq!(choice.pick(now), EndpointId(expected));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_learned_node_is_usable_only_after_a_probe_and_stays_out_of_the_rotation() {
        let mut choice = Choice::new(1, 0);
        let learned = EndpointId(1);
        choice.add_learned();
        assert!(!choice.is_fit(learned, Instant::now()), "it is being probed");
        choice.end_probe(learned, false, Instant::now());
        assert!(!choice.begin_probe(learned, Instant::now()), "it was probed a moment ago");
        tokio::time::advance(PROBE_PAUSE).await;
        assert!(choice.begin_probe(learned, Instant::now()));
        assert!(!choice.begin_probe(learned, Instant::now()), "one probe at a time");
        choice.end_probe(learned, true, Instant::now());
        assert!(choice.is_fit(learned, Instant::now()));
        choice.fail(learned, Instant::now());
        assert!(!choice.is_fit(learned, Instant::now()), "it rests");
        assert_eq!([choice.pick(Instant::now()), choice.take_turn(Instant::now())], [EndpointId(0); 2]);
    }
}
