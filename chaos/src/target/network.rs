//! A network in the runner's process, which can cut, hold back and delay connections without root.
//!
//! The drill's own clients always use it. The nodes of a throw-away cluster do so through `proxies`, and other
//! programs through a [`Proxy`].
mod proxies;
mod proxy;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use kvarter_api::{Client, ClientConfig, ConnectError};
use kvarter_local::LocalCluster;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, duplex, split};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use crate::stage::CutOff;
pub(crate) use proxy::Proxy;

const PACKET_BYTES_MAX: usize = 16 << 10;
/// On their way in one direction of a connection. Then the sender waits.
const PACKETS_MAX: usize = 1_024;

#[derive(Clone, Default)]
pub(crate) struct Network {
    conditions: watch::Sender<Vec<Arc<Condition>>>,
    /// Addresses that are called in the place of others.
    routes: BTreeMap<String, String>,
    /// The nodes that call each other through proxies.
    proxied: Option<LocalCluster>,
    tasks: Arc<Mutex<JoinSet<()>>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Caller {
    Node(u64),
    Gateway,
    Client,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Impairment {
    /// Nothing passes between these nodes and the others. Connections stay open, and continue afterwards.
    Partition(Vec<u64>, CutOff),
    /// What these nodes send and receive is late.
    Delay(Vec<u64>, Duration),
    /// The connections of gateways end, and so do new ones.
    GatewaysOffline,
}

struct Condition {
    impairment: Impairment,
    hits: AtomicU64,
}

impl Condition {
    fn new(impairment: Impairment) -> Arc<Self> {
        Arc::new(Self { impairment, hits: AtomicU64::new(0) })
    }

    fn hit(&self) {
        self.hits.fetch_add(1, Ordering::Relaxed);
    }
}

/// An impairment, which ends when this is dropped.
pub(crate) struct Impaired<'a> {
    network: &'a Network,
    condition: Arc<Condition>,
}

/// One connection.
struct ProxiedConnection {
    caller: Caller,
    /// The called node, if the network knows the nodes.
    node: Option<u64>,
    conditions: watch::Receiver<Vec<Arc<Condition>>>,
}

impl Network {
    pub(super) fn routed(routes: BTreeMap<String, String>) -> Self {
        Self { routes, ..Self::default() }
    }

    pub(crate) fn has_proxies(&self) -> bool {
        self.proxied.is_some()
    }

    pub(super) async fn connect(&self, caller: Caller, config: ClientConfig) -> Result<Client, ConnectError> {
        let network = self.clone();
        let nodes = self.proxied.as_ref().and_then(|cluster| cluster.nodes().ok()).unwrap_or_default();
        let open = move |address: &str| {
            let node = nodes.iter().find(|node| node.api_address == address).map(|node| node.id);
            let link = ProxiedConnection { caller, node, conditions: network.conditions.subscribe() };
            let address = network.routes.get(address).map_or(address, String::as_str);
            let (near, far) = duplex(4 * PACKET_BYTES_MAX);
            network.spawn(link.carry(far, address.to_owned()));
            Ok(TokioIo::new(near))
        };
        Client::connect_with(config, open).await
    }

    fn spawn(&self, connection: impl Future<Output = ()> + Send + 'static) {
        let mut tasks = self.tasks.lock();
        while tasks.try_join_next().is_some() {}
        tasks.spawn(connection);
    }

    pub(crate) fn impair(&self, impairment: Impairment) -> Impaired<'_> {
        let condition = Condition::new(impairment);
        self.conditions.send_modify(|all| all.push(Arc::clone(&condition)));
        Impaired { network: self, condition }
    }
}

impl Impaired<'_> {
    /// The packets that it has held back or delayed, or the connections that it has ended.
    pub(crate) fn hits(&self) -> u64 {
        self.condition.hits.load(Ordering::Relaxed)
    }
}

impl Drop for Impaired<'_> {
    fn drop(&mut self) {
        self.network.conditions.send_modify(|all| all.retain(|other| !Arc::ptr_eq(other, &self.condition)));
    }
}

impl ProxiedConnection {
    /// Connects the caller's `stream` with `address`, until either side ends.
    async fn carry(self, stream: impl AsyncRead + AsyncWrite, address: String) {
        let carrying = async {
            let called = TcpStream::connect(&address).await?;
            called.set_nodelay(true)?;
            let (from_called, to_called) = called.into_split();
            let (from_caller, to_caller) = split(stream);
            tokio::select! {
                ended = self.forward(from_caller, to_called) => ended,
                ended = self.forward(from_called, to_caller) => ended,
            }
        };
        let is_cut =
            |all: &Vec<Arc<Condition>>| self.affecting(all).any(|it| it.impairment == Impairment::GatewaysOffline);
        let mut conditions = self.conditions.clone();
        if is_cut(&conditions.borrow()) {
            return;
        }
        tokio::select! {
            biased;
            Ok(all) = conditions.wait_for(is_cut) => self.affecting(&all).for_each(Condition::hit),
            ended = carrying => tracing::debug!(address, ?ended, "a connection has ended"),
        }
    }

    async fn forward(&self, mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
        let (packets_tx, mut packets_rx) = mpsc::channel(PACKETS_MAX);
        let reading = async move {
            let mut buffer = vec![0; PACKET_BYTES_MAX];
            while let Ok(count @ 1..) = from.read(&mut buffer).await {
                packets_tx.send((self.admit(), buffer[..count].to_vec())).await.map_err(io::Error::other)?;
            }
            Ok(())
        };
        let writing = async {
            while let Some((due, packet)) = packets_rx.recv().await {
                // A timer would add its resolution to every packet.
                if due > Instant::now() {
                    sleep_until(due).await;
                }
                self.wait_until_connected().await;
                to.write_all(&packet).await?;
            }
            // The end of a connection does not cross a partition either.
            self.wait_until_connected().await;
            Ok(())
        };
        tokio::try_join!(reading, writing).map(drop)
    }

    /// Counts a packet, and returns when it is due.
    fn admit(&self) -> Instant {
        let mut due = Instant::now();
        for condition in self.affecting(&self.conditions.borrow()) {
            condition.hit();
            if let Impairment::Delay(_, delay) = condition.impairment {
                due += delay;
            }
        }
        due
    }

    async fn wait_until_connected(&self) {
        let is_partition = |condition: &Condition| matches!(condition.impairment, Impairment::Partition(..));
        drop(self.conditions.clone().wait_for(|all| !self.affecting(all).any(is_partition)).await);
    }

    fn affecting<'a>(&self, all: &'a [Arc<Condition>]) -> impl Iterator<Item = &'a Condition> {
        all.iter().map(Arc::as_ref).filter(|condition| self.is_affected_by(&condition.impairment))
    }

    fn is_affected_by(&self, impairment: &Impairment) -> bool {
        let is_called = |nodes: &[u64]| self.node.is_some_and(|node| nodes.contains(&node));
        match (impairment, self.caller) {
            (Impairment::Partition(nodes, _), Caller::Node(caller)) => nodes.contains(&caller) != is_called(nodes),
            (Impairment::Partition(nodes, from), _) => *from == CutOff::Everybody && is_called(nodes),
            (Impairment::Delay(nodes, _), Caller::Node(caller)) => nodes.contains(&caller) || is_called(nodes),
            (Impairment::Delay(nodes, _), _) => is_called(nodes),
            (Impairment::GatewaysOffline, caller) => caller == Caller::Gateway,
        }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::SECOND;

    use super::*;

    /// How long a packet to node 2 takes, if the impairment lasts for five seconds.
    async fn transit_s(caller: Caller, impairment: Impairment) -> u64 {
        let network = Network::default();
        let link = ProxiedConnection { caller, node: Some(2), conditions: network.conditions.subscribe() };
        let impaired = network.impair(impairment);
        let begin = Instant::now();
        let forwarding = async {
            let mut arrived = Vec::new();
            link.forward(&b"hello"[..], &mut arrived).await.unwrap();
            assert_eq!(arrived, b"hello");
            begin.elapsed().as_secs()
        };
        let healing = async {
            sleep_until(begin + 5 * SECOND).await;
            drop(impaired);
        };
        tokio::join!(forwarding, healing).0
    }

    #[tokio::test(start_paused = true)]
    async fn a_partition_holds_back_only_what_crosses_it() {
        for (nodes, expected_s) in [(vec![1], 5), (vec![2], 5), (vec![3], 0), (vec![1, 2], 0)] {
            assert_eq!(transit_s(Caller::Node(1), Impairment::Partition(nodes, CutOff::Peers)).await, expected_s);
        }
        assert_eq!(transit_s(Caller::Client, Impairment::Partition(vec![2], CutOff::Peers)).await, 0);
        assert_eq!(transit_s(Caller::Client, Impairment::Partition(vec![2], CutOff::Everybody)).await, 5);
    }

    #[tokio::test(start_paused = true)]
    async fn a_delay_applies_to_the_links_of_its_nodes() {
        for (node, expected_s) in [(1, 1), (2, 1), (3, 0)] {
            assert_eq!(transit_s(Caller::Node(1), Impairment::Delay(vec![node], SECOND)).await, expected_s);
        }
    }
}
