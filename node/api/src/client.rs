//! A client of the cluster. It finds a working node, keeps deadlines, and repeats what is safe to repeat.
//!
//! Any node answers, and forwards a call in one hop if another one leads the shard. Responses name the leader, so that
//! the next call can go there directly (`routing`).

mod access;
mod answers;
mod audit;
mod availability;
mod bindings;
mod bulk;
mod call;
mod calls;
mod cluster;
mod commands;
mod formulas;
mod gate;
mod history;
mod imports;
mod kinds;
mod members;
mod moves;
mod open_data;
mod orders;
mod rotas;
mod routing;
mod schedules;
mod sensors;
mod services;
mod subscription;
mod town;
mod town_settings;
mod trace;
mod trials;
mod twins;
mod warnings;
mod watch;
mod waves;

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use futures::future::BoxFuture;
use tokio::task::JoinSet;
use tokio::time::Instant;

pub use bulk::RefusedDevice;
pub use history::HistoryStream;
pub use services::{headline, headline_text, shown_decimals};
pub use subscription::Subscription;
pub use twins::{TwinPages, TwinSelection};
pub use watch::CommandWatch;
pub use waves::CommandWaves;

use crate::backoff::Failures;
use crate::clock::ClusterClock;
use crate::config::{ClientConfig, TlsIdentity};
use crate::endpoints::dialer::StreamSource;
use crate::endpoints::{ConnectError, Endpoints};
use crate::entropy::Entropy;
use crate::routes::Routes;

/// A client of the cluster. Clones share their connections.
#[derive(Clone)]
pub struct Client {
    shared: Arc<Shared>,
}

struct Shared {
    config: ClientConfig,
    endpoints: Endpoints,
    routes: Mutex<Routes>,
    /// Test connections to nodes that responses named, at most one for each, and the task of `members`.
    probes: Mutex<JoinSet<()>>,
    entropy: Entropy,
    town: town::Town,
    clock: ClusterClock,
    /// Whether it may write.
    gate: OnceLock<tokio::sync::watch::Receiver<bool>>,
    has_written: AtomicBool,
}

impl Client {
    /// Creates a client, and returns when at least one node can be reached. Tries all endpoints repeatedly within
    /// `config.deadline`. Must be called on a tokio runtime.
    pub async fn connect(config: ClientConfig) -> Result<Self, ConnectError> {
        Self::reach_any_node(Self::new(config, None)?).await
    }

    /// For tests and drills: like [`Client::connect`], with a stream from `open` in place of each TCP connection.
    #[doc(hidden)]
    pub async fn connect_with<S: hyper::rt::Read + hyper::rt::Write + Send + Unpin + 'static>(
        config: ClientConfig,
        open: impl Fn(&str) -> std::io::Result<S> + Send + Sync + 'static,
    ) -> Result<Self, ConnectError> {
        Self::reach_any_node(Self::new(config, Some(&StreamSource::new(open)))?).await
    }

    fn reach_any_node(client: Self) -> BoxFuture<'static, Result<Self, ConnectError>> {
        Box::pin(async move {
            let give_up = Instant::now() + client.config().deadline;
            let mut failures = Failures::default();
            loop {
                let id = client.endpoints().pick();
                match client.endpoints().dial(id).await {
                    Ok(_) => return Ok(client),
                    Err(source) => {
                        client.endpoints().failed(id);
                        let pause = failures.add(client.entropy(), None);
                        if Instant::now() + pause >= give_up {
                            let endpoint = client.endpoints().address(id).to_string();
                            return Err(ConnectError::Unreachable { endpoint, source });
                        }
                        tokio::time::sleep(pause).await;
                    }
                }
            }
        })
    }

    /// A client with the same configuration that calls only the node at `address` (`host:port`). Makes no connection
    /// yet.
    pub fn only(&self, address: &str) -> Result<Self, ConnectError> {
        let endpoints = vec![address.to_owned()];
        self.derive(ClientConfig { endpoints, routes_to_leaders: false, ..self.config().clone() })
    }

    /// A client with the same configuration that shares no connection with this one. Makes no connection yet.
    #[must_use]
    pub fn separate(&self) -> Self {
        // Only a client within a node cannot be made again, and it has no connections.
        self.derive(self.config().clone()).unwrap_or_else(|_within| self.clone())
    }

    fn derive(&self, config: ClientConfig) -> Result<Self, ConnectError> {
        let config = ClientConfig { tls: self.endpoints().tls(), ..config };
        let derived = Self::new(config, self.endpoints().streams().as_ref())?;
        derived.keep_to_town(&self.town());
        Ok(derived)
    }

    /// Uses `tls`, such as a renewed certificate, for new connections of this client and all its clones. Current calls
    /// and streams keep their connections until these end; gateway streams then resume with the new identity. An
    /// invalid identity is refused, and the previous one stays in use. Must be called on a tokio runtime.
    ///
    /// The common name must stay the same, because gateway streams belong to it.
    pub fn renew(&self, tls: TlsIdentity) -> Result<(), ConnectError> {
        self.endpoints().renew(tls, self.config())
    }

    fn new(config: ClientConfig, streams: Option<&StreamSource>) -> Result<Self, ConnectError> {
        let entropy = Entropy::new(config.seed);
        let endpoints = Endpoints::new(&config, streams, |count| entropy.below(count))?;
        Ok(Self::of(config, endpoints, entropy).following_members())
    }

    /// A client within a node. It calls `api` without a connection, and `api` knows who its caller is. It cannot open
    /// gateway streams.
    #[doc(hidden)]
    pub fn within(api: tonic::service::Routes) -> Self {
        Self::within_with_seed(api, None)
    }

    /// For simulations: like [`Client::within`], with `seed` as in [`ClientConfig::seed`].
    #[doc(hidden)]
    pub fn within_with_seed(api: tonic::service::Routes, seed: Option<u64>) -> Self {
        let nobody = TlsIdentity::with_token(Vec::new(), "");
        let config = ClientConfig { routes_to_leaders: false, seed, ..ClientConfig::new(Vec::new(), nobody) };
        let endpoints = Endpoints::within(api, &config);
        let entropy = Entropy::new(config.seed);
        let client = Self::of(config, endpoints, entropy);
        // The nodes check each other's clocks.
        client.clock().keep_machine_time();
        client
    }

    fn of(config: ClientConfig, endpoints: Endpoints, entropy: Entropy) -> Self {
        let town = town::Town::default();
        let shared = Shared {
            config,
            endpoints,
            routes: Mutex::default(),
            probes: Mutex::default(),
            entropy,
            town,
            clock: ClusterClock::default(),
            gate: OnceLock::new(),
            has_written: AtomicBool::new(false),
        };
        Self { shared: Arc::new(shared) }
    }

    /// The configuration with which this client was created. Its TLS identity may have been renewed since.
    pub fn config(&self) -> &ClientConfig {
        &self.shared.config
    }

    /// The cluster's time, once a call has been answered.
    pub fn clock(&self) -> &ClusterClock {
        &self.shared.clock
    }

    /// Whether a node has accepted a writing call of this client or of one of its clones.
    #[doc(hidden)]
    pub fn has_written(&self) -> bool {
        self.shared.has_written.load(Ordering::Relaxed)
    }

    pub(crate) fn endpoints(&self) -> &Endpoints {
        &self.shared.endpoints
    }

    pub(crate) fn entropy(&self) -> &Entropy {
        &self.shared.entropy
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("endpoints", &self.config().endpoints).finish_non_exhaustive()
    }
}
