//! The metric for the duration of commands, as measured by the leaders of their shards.

use super::instruments::Instruments;
use super::timing::Timing;

pub(super) const DURATION: Timing = Timing {
    name: "kvarter.command.duration",
    description: "Time from issuing a command until it ends, in shards that this node leads, without drills",
    // The buckets range from milliseconds, for a wired device, to an hour, for a device that listens only that often.
    boundaries_s: &[0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 300.0, 900.0, 3_600.0],
    label: "state",
    values: &["succeeded", "failed", "expired", "cancelled"],
};

pub(super) fn observe(show: &Instruments<'_>) {
    let record = DURATION.recorder(show.meter);
    show.city.observe_commands(move |end| record(end.took, end.state));
}
