//! Observes the nodes' resources over time.
use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_local::LocalCluster;
use serde::Serialize;

use super::Usage;

/// Resources that one node used between two observations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(crate) struct UsagePoint {
    /// Time of the second observation.
    pub at_s: f64,
    /// Mean number of busy processors.
    pub processors: f64,
    pub resident_bytes: u64,
    pub written_bytes_per_s: f64,
}

/// Observes the nodes repeatedly.
#[derive(Clone, Debug)]
pub(crate) struct UsageWatch {
    cluster: LocalCluster,
    /// By node: its process, and time and result of the last observation.
    last: BTreeMap<u64, (u32, Duration, Usage)>,
    points: BTreeMap<u64, Vec<UsagePoint>>,
}

impl UsageWatch {
    pub(crate) fn new(cluster: LocalCluster) -> Self {
        Self { cluster, last: BTreeMap::new(), points: BTreeMap::new() }
    }

    /// A node that is down, or was restarted since, gets no point for this observation.
    pub(crate) fn sample(&mut self, at: Duration) {
        for node in self.cluster.nodes().unwrap_or_default() {
            let Ok(usage) = Usage::of(node.pid) else { continue };
            let last = self.last.insert(node.id, (node.pid, at, usage));
            if let Some((_, before, used)) = last.filter(|(pid, before, _)| *pid == node.pid && *before < at) {
                self.points.entry(node.id).or_default().push(point(before, &used, at, &usage));
            }
        }
    }

    /// By id of the node.
    pub(crate) fn points(self) -> BTreeMap<u64, Vec<UsagePoint>> {
        self.points
    }
}

fn point(before: Duration, used: &Usage, at: Duration, usage: &Usage) -> UsagePoint {
    let seconds = (at - before).as_secs_f64();
    let written = usage.written_bytes.saturating_sub(used.written_bytes) as f64;
    UsagePoint {
        at_s: at.as_secs_f64(),
        processors: usage.cpu.saturating_sub(used.cpu).as_secs_f64() / seconds,
        resident_bytes: usage.resident_bytes,
        written_bytes_per_s: written / seconds,
    }
}

#[cfg(test)]
mod tests {
    use kvarter_local::NodeProcess;

    use super::*;

    #[test]
    fn use_is_reported_for_each_second() {
        let (s, kib) = (Duration::from_secs, 1_024);
        let used = Usage { cpu: s(3), resident_bytes: kib, anonymous_bytes: 0, written_bytes: 10 * kib };
        let usage = Usage { cpu: s(6), resident_bytes: 2 * kib, anonymous_bytes: 0, written_bytes: 14 * kib };
        let point = point(s(10), &used, s(12), &usage);
        let expected =
            UsagePoint { at_s: 12.0, processors: 1.5, resident_bytes: 2 * kib, written_bytes_per_s: 2_048.0 };
        assert_eq!(point, expected);
    }

    #[test]
    fn the_first_sample_of_a_process_gives_no_usage_yet() {
        let dir = tempfile::tempdir().unwrap();
        let cluster = LocalCluster::at(&dir.path().join(LocalCluster::FILE));
        cluster.write(&[NodeProcess { id: 1, pid: std::process::id(), ..NodeProcess::default() }]).unwrap();
        let mut watch = UsageWatch::new(cluster);
        watch.sample(Duration::ZERO);
        assert!(watch.clone().points().is_empty());
        watch.sample(Duration::from_secs(1));
        assert_eq!(watch.points()[&1].len(), 1);
    }
}
