//! The result of a run, as one JSON object for programs.
use std::collections::BTreeMap;

use kvarter_simulator::{FileTally, PlayReport};
use serde::Serialize;

use super::metrics::ClusterMetrics;

/// `readings_*`, `ack_*` and `errors` cover this run; `devices`, `commands_*` and `services` the cluster since it was
/// formed.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Summary {
    /// Nodes that answered.
    nodes: u64,
    shards: u64,
    shards_with_leader: u64,
    devices: u64,
    readings_sent: u64,
    readings_stored: u64,
    readings_late: u64,
    readings_duplicate: u64,
    readings_rejected: u64,
    /// How many of the sent readings were from sensors; the others are reports of lamps.
    sensor_readings: u64,
    /// The expected outcomes of the sensors' readings from a replay's files, in a new cluster; empty for the town.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    files: Vec<FileTally>,
    /// Time from sending a reading to its acknowledgement.
    ack_p50_ms: f64,
    ack_p99_ms: f64,
    commands_issued: u64,
    commands_succeeded: u64,
    /// The headline value of each kind of service.
    services: BTreeMap<String, f64>,
    /// Processes that failed and streams that were lost.
    errors: u64,
}

impl Summary {
    /// `failures` counts failed processes.
    pub(super) fn new(cluster: &ClusterMetrics, play: &PlayReport, failures: u64) -> Self {
        let headlines = cluster.services.iter().flatten();
        Self {
            nodes: cluster.nodes,
            shards: cluster.shards,
            shards_with_leader: cluster.shards_with_leader,
            devices: cluster.devices,
            readings_sent: play.readings_sent,
            readings_stored: play.readings_stored,
            readings_late: play.readings_late,
            readings_duplicate: play.readings_duplicate,
            readings_rejected: play.readings_rejected,
            sensor_readings: play.sensor_readings,
            files: play.expected.clone(),
            ack_p50_ms: play.ack_p50_ms,
            ack_p99_ms: play.ack_p99_ms,
            commands_issued: cluster.commands_issued,
            commands_succeeded: cluster.commands_succeeded,
            services: headlines.map(|(name, headline)| (name.clone(), headline.value)).collect(),
            errors: failures + play.errors,
        }
    }

    /// Reasons why the run failed; empty if it succeeded.
    pub(super) fn faults(&self) -> Vec<String> {
        let mut faults = Vec::new();
        let outcomes = self.readings_stored + self.readings_late + self.readings_duplicate + self.readings_rejected;
        if outcomes != self.readings_sent {
            faults.push(format!("{} readings were sent, but {outcomes} have an outcome", self.readings_sent));
        }
        if self.readings_sent == 0 {
            faults.push("no reading was sent".to_owned());
        }
        if self.shards == 0 || self.shards_with_leader != self.shards {
            faults.push(format!("{} of {} shards have a leader", self.shards_with_leader, self.shards));
        }
        faults
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(sent: u64, outcomes: u64) -> Summary {
        let formed = Summary { shards: 16, shards_with_leader: 16, ..Summary::default() };
        Summary { readings_sent: sent, readings_stored: outcomes, ..formed }
    }

    #[test]
    fn every_reading_needs_an_outcome() {
        assert!(summary(10, 10).faults().is_empty());
        assert_eq!(summary(10, 9).faults(), ["10 readings were sent, but 9 have an outcome"]);
    }

    #[test]
    fn a_cluster_without_leaders_is_a_fault() {
        let summary = Summary { shards_with_leader: 15, ..summary(10, 10) };
        assert_eq!(summary.faults(), ["15 of 16 shards have a leader"]);
    }
}
