//! The node's web page: its port, its certificate, and the information that nodes exchange so that a session is valid
//! on all of them.

mod admission;
pub(crate) mod provider;

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use futures::StreamExt as _;
use kvarter_actors::{DEVICE_SETTINGS, DeviceSetting, SettingFormat, SettingStorage};
use kvarter_cluster::{Cluster, NodeId, PortTls, TlsIdentity, TlsRefused};
use kvarter_conventions::time::SECOND_US;
use kvarter_languages::Languages;
use kvarter_page::{
    Links, Neighbour, Nodes, Page, PageConfig, Provider, ProviderError, Proxies, WriteExport, origin_of,
};
use parking_lot::Mutex;
use serde_json::json;
use tokio::net::TcpListener;
use tokio_stream::wrappers::TcpListenerStream;
use tokio_util::sync::CancellationToken;

use self::admission::PolicyAdmission;
use crate::access::Access;
use crate::access::expiry::Expiry;
use crate::api::accepted;
use crate::audit::Audit;
use crate::config::{self, Config};
use crate::tls::{RELOAD_INTERVAL, TlsError, read};

/// Name of the file, in the node's data directory, that records which login links have been used.
const USED_LINKS_FILE: &str = "used-links.json";

/// What the page needs for the form of a setting.
fn setting_form(setting: &DeviceSetting) -> serde_json::Value {
    let mut form = match setting.format {
        SettingFormat::Seconds { .. } => json!({ "format": "seconds" }),
        SettingFormat::Integer { min, max } => json!({ "format": "integer", "min": min, "max": max }),
        SettingFormat::Hours => json!({ "format": "hours" }),
    };
    if let SettingStorage::Field(field) = setting.storage {
        form["field"] = field.into();
    }
    form["name"] = setting.name.into();
    form["buttonText"] = setting.button_text.trim_start_matches("page-").into();
    form["inputText"] = setting.input_text.trim_start_matches("page-").into();
    form
}

/// The information that the nodes publish about their web pages, such as their session signing keys.
struct Neighbours {
    cluster: Arc<Cluster>,
    /// The last information received from each node. A restarting node publishes nothing at first, and this keeps the
    /// sessions that it has signed valid meanwhile.
    last_announced: Mutex<BTreeMap<NodeId, Neighbour>>,
}

impl Nodes for Neighbours {
    fn own(&self) -> u64 {
        self.cluster.node().0
    }

    fn neighbours(&self) -> Vec<Neighbour> {
        let mut last_announced = self.last_announced.lock();
        let neighbour_of = |node: &NodeId| {
            let current: Option<Neighbour> = serde_json::from_slice(&self.cluster.notice(*node)).ok();
            let is_reachable = current.is_some() && self.cluster.is_reachable(*node);
            last_announced.extend(current.map(|neighbour| (*node, neighbour)));
            Some(Neighbour { node: node.0, is_reachable, ..last_announced.get(node)?.clone() })
        };
        self.cluster.meta().nodes.keys().filter_map(neighbour_of).collect()
    }

    fn announce(&self, own: &Neighbour) {
        self.cluster.set_notice(serde_json::to_vec(own).expect("plain texts").into());
    }

    fn cookie_name(&self) -> String {
        // Name the cookie after the id of the installation (town), which survives a restore from a backup, unlike the
        // cluster's id. Browsers then stay logged in.
        format!("kvarter-{:.8}", crate::backup::town::id(&self.cluster.meta()))
    }

    fn now(&self) -> i64 {
        self.cluster.ports().clock.now().0 / SECOND_US
    }

    fn confirmed(&self) -> i64 {
        self.cluster.confirmed_time().0 / SECOND_US
    }
}

/// The TCP port of the node's web page, bound but not yet served.
pub(crate) struct PagePort {
    listener: TcpListener,
    pub(crate) links: Arc<Links>,
    admission: Arc<PolicyAdmission>,
    provider: Option<Result<Provider, ProviderError>>,
    /// The page's TLS configuration, or `None` if it serves plain HTTP.
    pub(crate) tls: Option<Arc<PageTls>>,
    config: config::Page,
}

impl PagePort {
    /// Binds the page's port. Returns `None` if the page is disabled or the port cannot be opened. That failure is only
    /// logged, because a node without a page can still serve its city.
    pub(crate) fn open(
        config: &Config,
        identity: &TlsIdentity,
        cluster: &Arc<Cluster>,
        access: &Access,
        audit: &Audit,
        provider: Option<Result<Provider, ProviderError>>,
    ) -> Result<Option<Self>, TlsError> {
        let used_links = config.data_dir.join(USED_LINKS_FILE);
        let admission = PolicyAdmission {
            access: access.clone(),
            audit: audit.clone(),
            cluster: Arc::clone(cluster),
            ca: config.tls.ca.clone(),
        };
        let (api_address, config) = (&config.api.address, config.page.clone());
        if config.listen.is_empty() {
            return Ok(None);
        }
        let (bound, listener) = match listen(&config.listen) {
            Ok(bound) => bound,
            Err(error) => {
                tracing::error!(listen = config.listen, %error, "there is no page: see `page.listen`");
                return Ok(None);
            }
        };
        let host = api_address.rsplit_once(':').map_or(&**api_address, |(host, _port)| host);
        let address =
            if config.address.is_empty() { format!("{host}:{}", bound.port()) } else { config.address.clone() };
        let Some(origin) = origin_of(&address, if config.plain { "http" } else { "https" }) else {
            tracing::error!(address, "there is no page, since browsers cannot open this address: set `page.address`");
            return Ok(None);
        };
        let neighbours = Neighbours { cluster: Arc::clone(cluster), last_announced: Mutex::default() };
        let links = Links::new(&identity.key_pem, origin, used_links, Arc::new(neighbours));
        let tls = (!config.plain)
            .then(|| PageTls::new(&config, identity, access.uses().expiry.clone()))
            .transpose()?
            .map(Arc::new);
        Ok(Some(Self { listener, links: Arc::new(links), admission: Arc::new(admission), provider, tls, config }))
    }

    /// Serves browsers and HTTP clients until `stop`, if there is a page. The page calls `api` on their behalf.
    pub(crate) async fn serve(
        port: Option<Self>,
        api: Router,
        write_export: WriteExport,
        languages: Languages,
        stop: CancellationToken,
    ) {
        let Some(Self { listener, links, admission, provider, tls, config }) = port else { return };
        let given = |file: PathBuf| Some(file).filter(|file| !file.as_os_str().is_empty());
        let config = PageConfig {
            api,
            write_export,
            admission,
            provider,
            proxies: Proxies::parse(&config.proxies).expect("the settings were checked"),
            is_plain: config.plain,
            descriptors: kvarter_api::FILE_DESCRIPTOR_SET,
            map: given(config.map),
            portal: origin_of(&config.portal_url, "https"),
            units: kvarter_conventions::unit_symbols().collect(),
            device_settings: DEVICE_SETTINGS.iter().map(setting_form).collect(),
            files: given(config.files),
            languages,
        };
        let page = Page::new(config, links);
        let connections = TcpListenerStream::new(listener).filter_map(accepted);
        match tls {
            Some(tls) => {
                let encrypted = Arc::clone(&tls.port).accept_all(connections);
                let addressed = encrypted.filter_map(|connection| async {
                    let connection = connection.ok()?;
                    let peer = connection.get_ref().0.peer_addr().ok()?;
                    Some((connection, peer.ip()))
                });
                page.serve(addressed, stop).await;
            }
            None => {
                let addressed = connections.filter_map(|connection| async {
                    let peer = connection.peer_addr().ok()?;
                    Some((connection, peer.ip()))
                });
                page.serve(addressed, stop).await;
            }
        }
    }
}

/// Opens the port of `page.listen`. Also returns the address that it got, since the port may be 0.
fn listen(address: &str) -> io::Result<(SocketAddr, TcpListener)> {
    let address: SocketAddr = address.parse().map_err(io::Error::other)?;
    let listener = kvarter_resolver::listener::listen(address)?;
    Ok((listener.local_addr()?, listener))
}

/// The TLS certificate that browsers see: either a separate one for the page, or the node's own.
pub(crate) struct PageTls {
    port: Arc<PortTls>,
    certificate: PathBuf,
    key: PathBuf,
    expiry: Expiry,
}

impl PageTls {
    fn new(config: &config::Page, node: &TlsIdentity, expiry: Expiry) -> Result<Self, TlsError> {
        let port = Arc::new(PortTls::for_browsers(node)?);
        let tls = Self { port, certificate: config.certificate.clone(), key: config.key.clone(), expiry };
        if tls.has_own_files() {
            tls.load(None)?;
        }
        Ok(tls)
    }

    fn has_own_files(&self) -> bool {
        !self.certificate.as_os_str().is_empty()
    }

    /// Switches to the node's renewed certificate, unless the page has its own.
    pub(crate) fn renew(&self, node: &TlsIdentity) -> Result<(), TlsRefused> {
        if self.has_own_files() { Ok(()) } else { self.port.renew(node) }
    }

    /// Reloads the web page's TLS certificate and key whenever their files change. Does nothing if the page uses the
    /// node's certificate.
    pub(crate) async fn follow(tls: Option<Arc<Self>>) {
        let Some(tls) = tls.filter(|tls| tls.has_own_files()) else { return };
        let mut last: Result<TlsIdentity, String> = Err(String::new());
        loop {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            let tls = Arc::clone(&tls);
            let in_use = last.clone().ok();
            let Ok(loaded) = tokio::task::spawn_blocking(move || tls.load(in_use.as_ref())).await else { return };
            let loaded = loaded.map_err(|error| error.to_string());
            if loaded != last
                && let Err(error) = &loaded
            {
                tracing::error!(error, "the page keeps its old certificate");
            }
            last = loaded;
        }
    }

    fn load(&self, in_use: Option<&TlsIdentity>) -> Result<TlsIdentity, TlsError> {
        let own =
            TlsIdentity { ca_pem: Vec::new(), certificate_pem: read(&self.certificate)?, key_pem: read(&self.key)? };
        if in_use != Some(&own) {
            self.port.renew(&own)?;
            self.expiry.set_page(&own.certificate_pem);
        }
        Ok(own)
    }
}
