//! Exchanges what each node knows of its own links and replicas. `health.rs` evaluates these reports.
//!
//! A probe and its answer each carry the sender's report, so one working direction suffices. They also carry the
//! reports of the nodes that the sender can call and the receiver cannot. A report is passed on only once.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::Peers;
use super::known::Known;
use crate::clock::to_millis;
use crate::{NodeId, wire};

/// How long a report is used. One that is passed on waits for two rounds of probes, each of which may take a timeout.
const REPORT_AGE_MAX: Duration = Duration::from_secs(4);

/// The reports of the nodes that are known to run.
pub(crate) type HealthReports = BTreeMap<NodeId, Arc<wire::HealthReport>>;

/// The newest sign that a peer runs.
#[derive(Clone)]
pub(super) struct ReceivedReport {
    made_at: Instant,
    report: Arc<wire::HealthReport>,
}

impl Known {
    /// Returns the peer's report while it shows that the peer runs. One from before this node's link to the peer failed
    /// does not, since the peer may have stopped.
    fn current_report(&self) -> Option<ReceivedReport> {
        let received = self.report.lock().clone()?;
        let is_outdated = self.link.lock().failed_at().is_some_and(|failed_at| received.made_at <= failed_at);
        (!is_outdated && received.made_at.elapsed() < REPORT_AGE_MAX).then_some(received)
    }

    fn keep_report(&self, made_at: Instant, report: wire::HealthReport) {
        // A node whose disk has gone back in time sends no reports.
        self.link.lock().is_reverted = false;
        let mut kept = self.report.lock();
        if kept.as_ref().is_none_or(|kept| kept.made_at <= made_at) {
            *kept = Some(ReceivedReport { made_at, report: Arc::new(report) });
        }
    }

    /// The nodes that the peer cannot call, according to its last report.
    fn unreached(&self) -> Vec<NodeId> {
        let Some(report) = self.report.lock().clone().map(|received| received.report) else { return Vec::new() };
        report.links.iter().filter(|link| !link.works).map(|link| NodeId(link.to)).collect()
    }

    /// The peer's report for a third node, if this node gets it from the peer itself.
    fn report_to_pass_on(&self) -> Option<wire::HealthReport> {
        if !self.link.lock().works() {
            return None;
        }
        let ReceivedReport { made_at, report } = self.current_report()?;
        Some(wire::HealthReport { age_ms: to_millis(made_at.elapsed()), ..Arc::unwrap_or_clone(report) })
    }
}

impl Peers {
    /// Sets what this node reports about its replicas, ordered by shard.
    pub(crate) fn set_replicas(&self, replicas: Vec<wire::ReplicaReport>) {
        *self.replicas.write() = replicas;
    }

    fn own_health(&self) -> wire::HealthReport {
        let node = self.own.node();
        let stalled = self.is_stalled(node);
        let replicas = self.replicas.read().clone();
        let known = self.known.read();
        let links = known.iter().filter_map(|(to, peer)| peer.link.lock().report(*to, self.begun)).collect();
        let uptime_ms = to_millis(self.begun.elapsed());
        wire::HealthReport { node: node.0, age_ms: 0, uptime_ms, stalled, links, replicas }
    }

    /// The reports for a probe of `node`, or for the answer to its probe.
    pub(super) fn reports_for(&self, node: NodeId) -> wire::ProbeReports {
        let own = Some(self.own_health());
        let known = self.known.read();
        let unreached = known.get(&node).map(Known::unreached).unwrap_or_default();
        let passed_on = unreached.iter().filter_map(|other| known.get(other)?.report_to_pass_on()).collect();
        wire::ProbeReports { own, passed_on }
    }

    /// Records the reports in a probe from `node`, or in its answer to a probe.
    pub(super) fn on_reports(&self, node: NodeId, reports: Option<wire::ProbeReports>) {
        let wire::ProbeReports { own, passed_on } = reports.unwrap_or_default();
        let now = Instant::now();
        let known = self.known.read();
        if let Some((peer, own)) = known.get(&node).zip(own) {
            peer.keep_report(now, own);
        }
        for report in passed_on {
            if let Some(peer) = known.get(&NodeId(report.node))
                && let Some(made_at) = now.checked_sub(Duration::from_millis(report.age_ms))
            {
                peer.keep_report(made_at, report);
            }
        }
    }

    /// Returns the reports of all nodes that are known to run, including this one.
    pub(crate) fn health_reports(&self) -> HealthReports {
        let own = (self.own.node(), Arc::new(self.own_health()));
        let known = self.known.read();
        let others = known.iter().filter_map(|(node, peer)| Some((*node, peer.current_report()?.report)));
        others.chain([own]).collect()
    }

    /// Whether `node` is known to run, although this node may be unable to call it.
    pub(crate) fn is_running(&self, node: NodeId) -> bool {
        self.is_reachable(node) || self.known.read().get(&node).is_some_and(|peer| peer.current_report().is_some())
    }

    /// The current report of the peer `node`. There is none if it is down or cut off.
    pub(crate) fn report_of(&self, node: NodeId) -> Option<Arc<wire::HealthReport>> {
        Some(self.known.read().get(&node)?.current_report()?.report)
    }

    /// Whether the direct calls of `from` to `to` are answered. Without a report of `from`, that is assumed while it
    /// answers this node. A node can call itself.
    pub(crate) fn can_call(&self, from: NodeId, to: NodeId) -> bool {
        if from == to || from == self.own.node() {
            return from == to || self.is_reachable(to);
        }
        self.report_of(from).map_or_else(|| self.is_reachable(from), |report| report.working_link(to).is_some())
    }

    /// Whether the two nodes can call each other directly.
    pub(crate) fn are_linked(&self, one: NodeId, other: NodeId) -> bool {
        self.can_call(one, other) && self.can_call(other, one)
    }

    /// Whether the direct calls of `from` to `to` are answered within `round_trip_max`. A link whose round trip is
    /// unknown is assumed to be fast enough.
    pub(crate) fn can_call_within(&self, from: NodeId, to: NodeId, round_trip_max: Duration) -> bool {
        self.can_call(from, to) && self.round_trip_between(from, to).is_none_or(|time| time <= round_trip_max)
    }

    fn round_trip_between(&self, from: NodeId, to: NodeId) -> Option<Duration> {
        if from == self.own.node() {
            return self.known.read().get(&to).map(|peer| peer.link.lock().shortest_round_trip());
        }
        let report = self.report_of(from)?;
        report.working_link(to).map(|link| Duration::from_millis(link.round_trip_ms))
    }
}

impl wire::HealthReport {
    pub(crate) fn working_link(&self, to: NodeId) -> Option<&wire::LinkReport> {
        self.links.iter().find(|link| link.to == to.0 && link.works)
    }
}
