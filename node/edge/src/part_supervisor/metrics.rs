//! The metrics of one part in this process. Unlike its twin, they do not need the cluster.

use opentelemetry::metrics::{Counter, Gauge};
use opentelemetry::{KeyValue, global};

pub(super) struct PartMetrics {
    part: [KeyValue; 1],
    running: Gauge<u64>,
    starts: Counter<u64>,
    failures: Counter<u64>,
}

impl PartMetrics {
    pub(super) fn new(part: &str) -> Self {
        let meter = global::meter("kvarter");
        let part = [KeyValue::new("kvarter.part", part.to_owned())];
        let counter = |name: &'static str, description: &'static str| {
            let counter = meter.u64_counter(name).with_description(description).build();
            // A rate misses the first event of a series that does not begin at zero.
            counter.add(0, &part);
            counter
        };
        Self {
            running: meter
                .u64_gauge("kvarter.edge.part.running")
                .with_description("1 while the part runs in this process")
                .build(),
            starts: counter("kvarter.edge.part.starts", "Starts of the part in this process"),
            failures: counter("kvarter.edge.part.failures", "Times that the part failed or hung in this process"),
            part,
        }
    }

    pub(super) fn set_running(&self, is_running: bool) {
        self.running.record(is_running.into(), &self.part);
    }

    pub(super) fn on_start(&self) {
        self.starts.add(1, &self.part);
    }

    pub(super) fn on_failure(&self) {
        self.failures.add(1, &self.part);
    }
}
