//! The progress of a play, and its final result.
use jiff::Timestamp;
use kvarter_api::StreamTotals;
use serde::Serialize;

use crate::city::charging::ChargingMetrics;
use crate::city::light::LightMetrics;
use crate::clock::write_time;
use crate::latency::LatencySummary;
use crate::replay::FileTally;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct PlayStatus {
    /// Everything observed before this time has been measured.
    pub simulated: Timestamp,
    pub totals: StreamTotals,
    /// Readings of sensors, and below, of lamps.
    pub sensor_readings: u64,
    pub lamp_readings: u64,
    /// From passing a batch to its stream until its acknowledgement.
    pub latency: LatencySummary,
    /// Commands that devices executed, and desired values that they adopted.
    pub commands_executed: u64,
    /// Commands and desired values that a device neither followed nor answered.
    pub commands_ignored: u64,
    /// Those that a device could not follow.
    pub commands_failed: u64,
    /// Deliveries that were too late or from a deposed leader.
    pub deliveries_refused: u64,
    /// Number of lost connections.
    pub disconnects: u64,
    /// Streams that failed, and devices that could not be attached again.
    pub errors: u64,
}

/// The result of a play. `readings_stored + readings_late + readings_duplicate + readings_rejected +
/// readings_unanswered` is `readings_sent`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct PlayReport {
    #[serde(serialize_with = "write_time")]
    pub simulated_until: Timestamp,
    pub readings_sent: u64,
    pub readings_stored: u64,
    pub readings_late: u64,
    pub readings_duplicate: u64,
    pub readings_rejected: u64,
    /// Sent, but without an outcome at the end of the time limit.
    pub readings_unanswered: u64,
    pub sensor_readings: u64,
    pub lamp_readings: u64,
    pub ack_p50_ms: f64,
    pub ack_p99_ms: f64,
    pub commands_executed: u64,
    pub commands_failed: u64,
    pub commands_ignored: u64,
    pub deliveries_refused: u64,
    pub disconnects: u64,
    pub errors: u64,
    /// Why streams failed.
    pub failures: Vec<String>,
    /// The outcomes that a complete replay of the files must have in a new cluster.
    pub expected: Vec<FileTally>,
    /// By district, for a world that records them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub light: Vec<LightMetrics>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub charging: Vec<ChargingMetrics>,
}

impl PlayReport {
    pub(super) fn new(
        status: &PlayStatus,
        failures: Vec<String>,
        expected: Vec<FileTally>,
        (light, charging): (Vec<LightMetrics>, Vec<ChargingMetrics>),
    ) -> Self {
        let PlayStatus { totals, latency, .. } = status;
        Self {
            simulated_until: status.simulated,
            readings_sent: totals.sent,
            readings_stored: totals.stored,
            readings_late: totals.late,
            readings_duplicate: totals.duplicate,
            readings_rejected: totals.rejected,
            readings_unanswered: totals.sent - totals.acknowledged,
            sensor_readings: status.sensor_readings,
            lamp_readings: status.lamp_readings,
            ack_p50_ms: latency.p50_ms,
            ack_p99_ms: latency.p99_ms,
            commands_executed: status.commands_executed,
            commands_failed: status.commands_failed,
            commands_ignored: status.commands_ignored,
            deliveries_refused: status.deliveries_refused,
            disconnects: status.disconnects,
            errors: status.errors,
            failures,
            expected,
            light,
            charging,
        }
    }

    /// Whether the outcomes match the expected ones. Reports of lamps must all be stored.
    pub fn is_as_expected(&self) -> bool {
        let sum = |of: fn(&FileTally) -> u64| self.expected.iter().map(of).sum::<u64>();
        let stored = sum(|tally| tally.stored) + self.lamp_readings;
        stored == self.readings_stored
            && sum(|tally| tally.late) == self.readings_late
            && sum(|tally| tally.duplicate) == self.readings_duplicate
            && self.readings_rejected == 0
            && self.readings_unanswered == 0
    }
}
