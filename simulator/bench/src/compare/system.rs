//! The operations of a compared system, the same for both.
use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_simulator::wall_clock;

use crate::load::course::Writer;
use crate::load::recorder::Group;
use crate::load::{Ledger, Payload};
use crate::resources::Usage;

/// A running system of three nodes.
pub(crate) trait System {
    type Writer: Writer;
    const NAME: &'static str;

    fn pids(&self) -> anyhow::Result<Vec<u32>>;

    /// Resources used by all processes together.
    fn usage(&self) -> anyhow::Result<Usage> {
        let mut sum = Usage::default();
        for pid in self.pids()? {
            let usage = Usage::of(pid)?;
            sum.cpu += usage.cpu;
            sum.resident_bytes += usage.resident_bytes;
            sum.anonymous_bytes += usage.anonymous_bytes;
            sum.written_bytes += usage.written_bytes;
        }
        Ok(sum)
    }

    /// Connects clients, and registers their devices.
    async fn writers(&mut self, clients: &Clients) -> anyhow::Result<Vec<Self::Writer>>;

    /// Kills the node that leads most groups without warning, and returns the groups that it led.
    async fn kill_leader(&mut self) -> anyhow::Result<BTreeSet<Group>>;

    /// Stops all nodes in order; their data remains.
    async fn pause(&mut self) -> anyhow::Result<()>;

    /// Starts all nodes with their data. Returns once writes through every node are acknowledged.
    async fn resume(&mut self) -> anyhow::Result<()>;
}

/// Clients that write concurrently. Each has its own devices, which form one district.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Clients {
    pub(crate) count: usize,
    /// Devices of all clients together; at least one each.
    pub(crate) devices: usize,
    pub(crate) payload: Payload,
    /// Prefix of the districts' names.
    pub(crate) prefix: String,
    /// Time limit of one request.
    pub(crate) request_timeout: Duration,
    /// Whether etcd's clients only connect to the leader.
    pub(crate) leader_only: bool,
    pub(crate) first_observed_us: i64,
}

impl Clients {
    /// Longer than etcd's own limit for a request.
    pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

    pub(crate) fn new(count: usize, devices: usize, payload: Payload) -> Self {
        Self {
            count,
            devices: devices.max(count),
            payload,
            prefix: format!("compare-{count}"),
            request_timeout: Self::REQUEST_TIMEOUT,
            leader_only: false,
            first_observed_us: wall_clock().as_microsecond(),
        }
    }

    /// One client with one device, to check whether a system accepts writes.
    pub(crate) fn probe() -> Self {
        Self { prefix: "probe".to_owned(), request_timeout: Duration::from_secs(1), ..Self::new(1, 1, Payload::Number) }
    }

    /// The record of what the devices of client `number` send.
    pub(crate) fn ledger(&self, number: usize) -> Ledger {
        Ledger::new(self.devices_of(number).collect(), self.first_observed_us)
    }

    /// Names of the devices of client `number`.
    pub(crate) fn devices_of(&self, number: usize) -> impl Iterator<Item = String> + '_ {
        let of_client = (number..self.devices).step_by(self.count);
        of_client.map(move |device| format!("districts/{}-{number}/devices/d-{device}", self.prefix))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_device_has_one_client() {
        let clients = Clients::new(7, 100, Payload::Number);
        let names: BTreeSet<String> =
            (0..7).flat_map(|number| clients.devices_of(number).collect::<Vec<_>>()).collect();
        assert_eq!(names.len(), 100);
        assert!(clients.devices_of(6).all(|name| name.starts_with("districts/compare-7-6/devices/")));
    }
}
