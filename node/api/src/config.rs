//! Configuration of a client: the nodes, its identity, and its timeouts.

use std::fmt;
use std::time::Duration;

use crate::v1::Criticality;

/// How to reach a cluster.
#[derive(Clone, Debug)]
pub struct ClientConfig {
    /// `host:port` of the public API of some nodes, at least one. Any node answers for the whole cluster; with several,
    /// the client works while one is down. The address of a TCP load balancer is enough.
    pub endpoints: Vec<String>,
    /// Certificates expire: replace it at run time with [`Client::renew`](crate::Client::renew).
    pub tls: TlsIdentity,
    /// Time for a whole call with its retries (10 s).
    pub deadline: Duration,
    /// Time for one attempt of a call, so that time is left for another node if one hangs (3 s).
    pub attempt_deadline: Duration,
    /// Maximum number of attempts of one call (8).
    pub attempts_max: u32,
    /// Time to make one connection, including its TLS handshake (2 s).
    pub connect_deadline: Duration,
    /// Time within which a lost stream must be resumed; otherwise it fails (60 s).
    pub resume_deadline: Duration,
    /// If no reading of a gateway stream is acknowledged for this long while some wait, the stream moves to another
    /// node: its own may be cut off from the cluster (10 s). The time doubles after each node that acknowledged nothing
    /// either, and begins again when devices are attached.
    pub silence_max: Duration,
    /// A connection that received nothing for this long is probed (500 ms).
    ///
    /// A node answers probes even when its shards are busy, so both keep-alive times can be short: they only limit how
    /// long a stopped node goes unnoticed. [`ClientConfig::silence_max`] is the limit for shards that are slow or have
    /// no leader.
    pub keep_alive_interval: Duration,
    /// A connection is closed if a probe is not answered within this time (1 s). A client that is itself suspended for
    /// longer also loses its connections, and makes new ones.
    pub keep_alive_deadline: Duration,
    /// Seed of the pauses between attempts and of the ids of commands; `None`: random. Two clients with the same seed
    /// generate the same ids, so use seeds only in simulations.
    pub seed: Option<u64>,
    /// Send calls for one district to the last known leader of its shard, and move gateway streams to the node that
    /// leads most of their devices' shards (yes). This includes nodes that are not in `endpoints`, if they can be
    /// reached and their certificates are valid. The client then also asks for the cluster's nodes every 10 to 20 s, and
    /// continues with them when those in `endpoints` have failed or were replaced.
    pub routes_to_leaders: bool,
    /// Criticality of this client's work. It can lower that of calls, and sets that of readings on gateway streams.
    /// `Unspecified`: the default of each request.
    pub criticality: Criticality,
}

impl ClientConfig {
    /// With the default values given at each field.
    pub fn new(endpoints: Vec<String>, tls: TlsIdentity) -> Self {
        Self {
            endpoints,
            tls,
            deadline: Duration::from_secs(10),
            attempt_deadline: Duration::from_secs(3),
            attempts_max: 8,
            connect_deadline: Duration::from_secs(2),
            resume_deadline: Duration::from_secs(60),
            silence_max: Duration::from_secs(10),
            keep_alive_interval: Duration::from_millis(500),
            keep_alive_deadline: Duration::from_secs(1),
            seed: None,
            routes_to_leaders: true,
            criticality: Criticality::Unspecified,
        }
    }
}

/// The client's certificate or token, and the authority that it trusts. Connections always use TLS.
#[derive(Clone)]
pub struct TlsIdentity {
    /// Certificate of the authority that signed the nodes' certificates, PEM.
    pub ca_pem: Vec<u8>,
    /// The client's certificate, PEM; its subject is `CN=client:{name}`. Empty: the client has a token.
    pub certificate_pem: Vec<u8>,
    /// The client's secret: the private key of the certificate, PEM, or else its token.
    pub key_pem: Vec<u8>,
    /// The name that the nodes' certificates must have. Empty: the host in the node's address.
    pub domain: String,
}

impl TlsIdentity {
    /// The identity of a client that has a token from `kvarter client add` instead of a certificate.
    pub fn with_token(ca_pem: Vec<u8>, token: &str) -> Self {
        Self { ca_pem, certificate_pem: Vec::new(), key_pem: token.trim().into(), domain: String::new() }
    }

    /// `None` also for a secret that cannot be a token. That identity is then refused for lack of a certificate.
    pub(crate) fn token(&self) -> Option<&[u8]> {
        let is_token = !self.key_pem.is_empty() && self.key_pem.iter().all(u8::is_ascii_graphic);
        (is_token && self.certificate_pem.is_empty()).then_some(&self.key_pem)
    }

    /// The name that the certificate of the node at `address` (`host:port`) must have.
    pub fn name_at<'a>(&'a self, address: &'a str) -> &'a str {
        if !self.domain.is_empty() {
            return &self.domain;
        }
        let host = address.rsplit_once(':').map_or(address, |(host, _port)| host);
        host.trim_start_matches('[').trim_end_matches(']')
    }
}

impl fmt::Debug for TlsIdentity {
    /// Leaves the key out.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsIdentity").field("domain", &self.domain).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tls_server_name_is_the_called_host_unless_one_is_configured() {
        let identity = |domain: &str| TlsIdentity {
            ca_pem: Vec::new(),
            certificate_pem: Vec::new(),
            key_pem: Vec::new(),
            domain: domain.to_owned(),
        };
        let called = ["kv1.example:7400", "10.0.0.1:7400", "[::1]:7400"];
        assert_eq!(called.map(|address| identity("").name_at(address).to_owned()), ["kv1.example", "10.0.0.1", "::1"]);
        assert_eq!(identity("kvarter").name_at("10.0.0.1:7400"), "kvarter");
    }
}
