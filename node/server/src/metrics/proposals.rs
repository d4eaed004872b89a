//! Metrics about Raft proposals and log syncs: their durations and the proposals' outcomes, for all shards of a node
//! together.

use kvarter_actors::ProposalOutcome;

use super::instruments::Instruments;
use super::timing::Timing;

/// Histogram buckets in seconds, from a sync on a good disk up to the timeout after which a proposal's outcome is
/// unknown.
const BOUNDARIES: [f64; 14] =
    [0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.0, 2.0, 4.0];

pub(super) const DURATION: Timing = Timing {
    name: "kvarter.proposal.duration",
    description: "Time from proposing an entry until it is committed and applied on this node, or fails",
    boundaries_s: &BOUNDARIES,
    label: "outcome",
    values: &["committed", "not_leader", "unknown"],
};

pub(super) fn observe(show: &Instruments<'_>) {
    let Instruments { meter, city } = show;
    let description = "Entries that this node proposed and whose outcome is pending";
    show.gauge("kvarter.proposals.pending", description, |city| super::one(city.proposals_pending() as u64));
    let record = DURATION.recorder(meter);
    city.observe_proposals(move |end| record(end.took, name(end.outcome)));
    let synced = meter
        .f64_histogram("kvarter.log.sync.duration")
        .with_unit("s")
        .with_description("Time to write and sync one batch of log entries for all Raft groups of the node")
        .with_boundaries(BOUNDARIES.to_vec())
        .build();
    city.cluster().observe_syncs(move |took| synced.record(took.as_secs_f64(), &[]));
}

fn name(outcome: ProposalOutcome) -> &'static str {
    match outcome {
        ProposalOutcome::Committed => "committed",
        ProposalOutcome::NotLeader => "not_leader",
        ProposalOutcome::Unknown => "unknown",
    }
}
