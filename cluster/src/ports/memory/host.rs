//! The simulated machine of one node in a test: a disk, a clock, seeded randomness and a connection to a
//! [`MemoryNetwork`].
//!
//! All nodes run on the test's thread, usually in tokio's paused time. They share one runtime, so ending a simulated
//! process cannot drop its tasks. It only cuts them off from the network and the disk. Shut the node down afterwards.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use xxhash_rust::xxh3::xxh3_64;

use super::network::MemoryTransport;
use super::{MemoryNetwork, MemoryStorage, SimulatedClock};
use crate::ports::{Execution, Ports, Random};
use crate::{ClusterConfig, InitialNode, NodeId, TlsIdentity, VERSION_MAX, Who};

/// A host's port is this plus its number.
const PORT_BASE: u64 = 7410;

/// The simulated machine of one node. Changes to its fields take effect when the next process starts.
pub struct SimulatedHost {
    pub disk: MemoryStorage,
    pub clock: Arc<SimulatedClock>,
    /// The port on which the host's node listens for peers.
    pub port: u16,
    random: Arc<HashedCounter>,
    transport: MemoryTransport,
}

impl SimulatedHost {
    /// A host with an empty disk. `number` identifies it in `network`, and is its seed and the id of its node.
    pub fn new(network: &MemoryNetwork, number: u64, clock: SimulatedClock) -> Self {
        Self {
            disk: MemoryStorage::new(),
            clock: Arc::new(clock),
            port: u16::try_from(PORT_BASE + number).expect("a test has few hosts"),
            random: HashedCounter::seeded(number),
            transport: MemoryTransport {
                network: network.clone(),
                host: number,
                process_end: CancellationToken::new(),
            },
        }
    }

    /// Reseeds the host's randomness. Hosts with equal seeds generate equal disk and cluster ids.
    pub fn set_seed(&mut self, seed: u64) {
        self.random = HashedCounter::seeded(seed);
    }

    /// Returns the simulated clock, randomness, network and disk for the host's current process.
    pub fn ports(&self) -> Ports {
        Ports {
            clock: self.clock.clone(),
            random: self.random.clone(),
            transport: Arc::new(self.transport.clone()),
            execution: Execution::CallersRuntime,
            storage: Arc::new(self.disk.clone()),
        }
    }

    pub fn peer_address(&self) -> String {
        format!("localhost:{}", self.port)
    }

    /// Returns the entry for this host's node in [`ClusterConfig::initial`].
    pub fn initial_node(&self) -> InitialNode {
        InitialNode { id: NodeId(self.transport.host), peer_address: self.peer_address() }
    }

    /// Returns settings for this host's node. If the node is not one of `initial`, it joins the cluster through them.
    pub fn config(&self, initial: Vec<InitialNode>, shards: u32, tls: TlsIdentity) -> ClusterConfig {
        let number = self.transport.host;
        ClusterConfig {
            who: Who::Id(NodeId(number)),
            version_max: VERSION_MAX,
            zone: format!("zone-{number}"),
            machine: String::new(),
            data_dir: "/data".into(),
            peer_listen: SocketAddr::from((Ipv4Addr::LOCALHOST, self.port)),
            peer_address: self.peer_address(),
            api_address: format!("localhost:{number}"),
            join: initial.iter().map(|node| node.peer_address.clone()).collect(),
            initial,
            restore_from: None,
            replace_silent_after: None,
            first_documents: Vec::new(),
            shards,
            replication_factor: 3,
            tls,
            heartbeat: Duration::from_millis(150),
            election_timeout_min: Duration::from_millis(500),
            election_timeout_max: Duration::from_secs(1),
            retention_bytes: 1 << 30,
            retention_entries: 1_000_000,
            retention_age: Duration::from_hours(1),
            disk_free_min_percent: 5,
            ballast_bytes: 1 << 20,
            sync_timeout: Duration::from_secs(3),
        }
    }

    /// Ends a process whose node has shut down: its connections close.
    pub fn exit(&mut self) {
        std::mem::take(&mut self.transport.process_end).cancel();
    }

    /// Kills the process. The next process finds everything that this one has written, synced or not.
    pub fn kill(&mut self) {
        self.disk = self.disk.kill();
        self.exit();
    }

    /// Like [`Self::kill`], but `seed` decides what is left of unsynced data.
    pub fn cut_power(&mut self, seed: u64) {
        self.disk = self.disk.crash(seed);
        self.exit();
    }
}

struct HashedCounter(AtomicU64);

impl HashedCounter {
    fn seeded(seed: u64) -> Arc<Self> {
        Arc::new(Self(AtomicU64::new(seed << 32)))
    }
}

impl Random for HashedCounter {
    fn next_u64(&self) -> u64 {
        xxh3_64(&self.0.fetch_add(1, Ordering::Relaxed).to_le_bytes())
    }
}
