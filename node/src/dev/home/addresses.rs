//! Loopback ports of the nodes: chosen on the first start, and kept.
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};

use kvarter_cluster::Random;
use serde::{Deserialize, Serialize};

/// Below the ports that systems assign to outgoing connections (from 32768 on Linux), which could take the port of a
/// node that is down.
const PORTS: std::ops::Range<u16> = 20_000..30_000;
const ATTEMPTS_MAX: u32 = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeAddresses {
    /// The public API.
    pub api: SocketAddr,
    /// For the other nodes.
    pub peer: SocketAddr,
    /// Probes and metrics, plain HTTP.
    pub admin: SocketAddr,
    /// The page for browsers, plain HTTP. Clusters of older programs have no address for it.
    #[serde(default = "any_port")]
    pub page: SocketAddr,
}

fn any_port() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, 0).into()
}

impl NodeAddresses {
    pub(super) fn all(&self) -> [SocketAddr; 4] {
        [self.api, self.peer, self.admin, self.page]
    }
}

/// Keeps other clusters on this machine from choosing the ports of a node that is still starting, or is down. The UDP
/// port with the same number is the lock: it leaves the TCP port to the node, and ends with this process.
#[derive(Default)]
pub struct Reservation(Vec<UdpSocket>);

impl Reservation {
    /// Returns false if the address is reserved already.
    pub(super) fn add(&mut self, address: SocketAddr) -> bool {
        let Ok(lock) = UdpSocket::bind(address) else { return false };
        self.0.push(lock);
        true
    }
}

/// Chooses and reserves free ports for `nodes` nodes.
pub(super) fn choose(
    nodes: usize,
    random: &dyn Random,
    reservation: &mut Reservation,
) -> io::Result<Vec<NodeAddresses>> {
    let mut next = || free_address(random, reservation);
    (0..nodes).map(|_| Ok(NodeAddresses { api: next()?, peer: next()?, admin: next()?, page: next()? })).collect()
}

/// The first of `nodes`' addresses on which something else listens. Addresses that exist only in a launcher's namespace
/// cannot be checked here and count as free.
pub(super) fn occupied(nodes: &[NodeAddresses]) -> Option<SocketAddr> {
    let is_taken = |address: &SocketAddr| match TcpListener::bind(address) {
        Ok(_) => false,
        Err(error) => error.kind() != io::ErrorKind::AddrNotAvailable,
    };
    nodes.iter().flat_map(NodeAddresses::all).find(is_taken)
}

/// Chooses and reserves a loopback address on which nothing listens.
pub fn free_address(random: &dyn Random, reservation: &mut Reservation) -> io::Result<SocketAddr> {
    let width = u64::from(PORTS.end - PORTS.start);
    for _ in 0..ATTEMPTS_MAX {
        let offset = u16::try_from(random.next_u64() % width).expect("the range has fewer ports than 2^16");
        let port = PORTS.start + offset;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        if reservation.add(address) && TcpListener::bind(address).is_ok() {
            return Ok(address);
        }
    }
    Err(io::Error::new(io::ErrorKind::AddrInUse, format!("no free port in {PORTS:?}")))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::atomic::{AtomicU64, Ordering};

    use kvarter_cluster::Ports;

    use super::*;

    #[derive(Default)]
    struct Counting(AtomicU64);

    impl Random for Counting {
        fn next_u64(&self) -> u64 {
            self.0.fetch_add(1, Ordering::Relaxed)
        }
    }

    #[test]
    fn two_clusters_that_draw_the_same_numbers_get_different_ports_before_either_listens() {
        let mut reservations = [Reservation::default(), Reservation::default()];
        let nodes =
            reservations.each_mut().map(|reservation| choose(3, &Counting::default(), reservation).unwrap()).concat();
        let ports: BTreeSet<_> = nodes.iter().flat_map(NodeAddresses::all).collect();
        assert_eq!(ports.len(), 24);
        assert!(ports.iter().all(|address| address.ip().is_loopback() && PORTS.contains(&address.port())));
    }

    #[test]
    fn an_occupied_port_is_detected() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let occupied_address = listener.local_addr().unwrap();
        let mut reservation = Reservation::default();
        let mut nodes = choose(2, &*Ports::system().random, &mut reservation).unwrap();
        nodes[1].peer = occupied_address;
        assert_eq!(occupied(&nodes), Some(occupied_address));
    }
}
