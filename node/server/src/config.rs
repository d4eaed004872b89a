//! Settings of a node: a TOML file, overridden by the environment, checked before anything starts.
//!
//! `config/sample.toml` documents every key. It is also the schema for names, types and defaults, so a key that is not
//! in the sample does not exist. `document` reads and merges, `limits` has the ranges.

mod document;
mod families;
mod grant;
mod limits;
mod of_server;
mod sizes;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kvarter_access::Binding;
use kvarter_actors::{CityConfig, TimeZone};
use kvarter_cluster::{ClusterConfig, InitialNode, NodeId, TlsIdentity, VERSION_MAX, Who};
use kvarter_conventions::text::decode_file;
use kvarter_conventions::time::HOUR;
use kvarter_page::OidcConfig;
use serde::{Deserialize, Serialize};

pub use kvarter_resolver::address;
pub use of_server::settings_of_server;

/// Every key with its meaning and default, as TOML.
pub const SAMPLE: &str = include_str!("config/sample.toml");

/// Upper limit on `city.linger_ms`, the time for which a shard delays readings in order to batch them. With a longer
/// delay, the shard would take itself for overloaded and refuse further readings.
const LINGER_MS_MAX: u64 = 50;

/// Why settings are refused. The message names the key, its location in the file, and what is allowed.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("{file}: {reason}", file = file.display())]
    NotReadable { file: PathBuf, reason: std::io::Error },
    #[error("{place}: {reason}")]
    NotToml { place: String, reason: String },
    #[error("{place}: unknown key `{key}`{hint}")]
    UnknownKey { place: String, key: String, hint: String },
    #[error("{place}: `{key}` is {found}, expected {expected}")]
    WrongType { place: String, key: String, found: String, expected: &'static str },
    #[error("`{key}` is missing: set it in the file or with {variable}")]
    Missing { key: &'static str, variable: String },
    #[error("`{key}` is {value}, but must be {allowed}")]
    OutOfRange { key: &'static str, value: String, allowed: String },
    #[error("`access.grants` has `{text}`: {reason}")]
    Grant { text: String, reason: String },
    #[error("conflicting settings: {0}")]
    Unfit(String),
}

/// Settings of a node, complete and checked.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Config {
    /// The node's id, or 0 if the node is identified by `name` instead.
    pub id: u64,
    /// The node's name, or empty if the node is identified by `id` instead.
    pub name: String,
    pub zone: String,
    /// File whose content overrides `zone`. Empty if there is none.
    pub zone_file: PathBuf,
    /// Identifies the machine on which this node runs, so that the cluster can tell which nodes share one. Empty if
    /// unknown.
    pub machine: String,
    pub data_dir: PathBuf,
    pub peer: Endpoint,
    pub api: Endpoint,
    pub admin: Admin,
    pub page: Page,
    pub tls: TlsFiles,
    pub access: Access,
    pub oidc: OidcConfig,
    pub cluster: Cluster,
    pub retention: Retention,
    pub history: History,
    pub audit: Audit,
    pub disk: Disk,
    pub city: CitySettings,
    pub telemetry: Telemetry,
    pub drill: Drill,
}

/// Where a port listens, and the `host:port` under which others reach it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Endpoint {
    pub listen: SocketAddr,
    pub address: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Admin {
    pub listen: SocketAddr,
}

/// Settings of the web page that the node serves to browsers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Page {
    /// The `ip:port` on which the web interface listens. If empty, this node serves no web interface.
    pub listen: String,
    /// The address at which browsers reach the web interface. If empty, the host of the API's address is used.
    pub address: String,
    /// Addresses and networks of the proxies whose `X-Forwarded-For` header is trusted.
    pub proxies: Vec<String>,
    /// Whether to serve plain HTTP without TLS.
    pub plain: bool,
    /// PEM file with the web interface's TLS certificate. If empty, the node's own certificate is used.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// GeoJSON file with streets and buildings for the map. Empty if there is none.
    pub map: PathBuf,
    /// Public address of the portal to which citizens send reports. If empty, the web interface only links to citizens'
    /// photos instead of showing them.
    pub portal_url: String,
    /// Directory from which the web interface's files are read during development. If empty, the built-in files are
    /// used.
    pub files: PathBuf,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TlsFiles {
    pub ca: PathBuf,
    pub certificate: PathBuf,
    pub key: PathBuf,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Access {
    /// Role bindings of the form `ROLE=SUBJECT`. Those for a gateway or a vendor can be followed by options.
    pub grants: Vec<String>,
    pub calls_per_second: u32,
    pub readings_per_second: u32,
    pub streams_max: usize,
}

impl Access {
    pub(crate) fn bindings(&self) -> Result<Vec<Binding>, ConfigError> {
        let binding =
            |text: &String| grant::parse(text).map_err(|reason| ConfigError::Grant { text: text.clone(), reason });
        self.grants.iter().map(binding).collect()
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cluster {
    pub initial: Vec<Initial>,
    pub join: Vec<String>,
    /// Location of the backup to restore when the cluster is first formed. Empty if there is none.
    pub restore_from: String,
    /// The point in time to restore. If empty, the newest backup is used.
    pub restore_at: String,
    pub restore_holds_orders: bool,
    pub expects_backups: bool,
    /// How long a new node waits before it replaces an unreachable node of the same name. With 0, only an operator can
    /// allow that.
    pub replace_silent_minutes: u64,
    pub shards: u32,
    pub replication_factor: usize,
    pub heartbeat_ms: u64,
    pub election_timeout_min_ms: u64,
    pub election_timeout_max_ms: u64,
    pub drain_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Initial {
    pub id: u64,
    pub peer_address: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Retention {
    pub bytes: u64,
    pub hours: u64,
    /// A retention time for tests, which replaces `hours` unless it is 0.
    pub seconds: u64,
    pub entries: u64,
}

impl Retention {
    fn age(&self) -> Duration {
        Duration::from_secs(if self.seconds > 0 { self.seconds } else { self.hours * HOUR.as_secs() })
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// How many days of history to keep. With 0, no history is kept.
    pub days: u64,
    /// With 0, only the disk limits the size. The same holds for `summary_bytes`.
    pub bytes: u64,
    pub hourly_days: u64,
    pub daily_days: u64,
    pub summary_bytes: u64,
    pub file_rows: usize,
    /// Directory or object store URL to which finished history files are copied. If empty, they are not copied.
    pub copy_to: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Audit {
    pub days: u32,
    pub bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Disk {
    pub free_min_percent: u8,
    pub ballast_bytes: u64,
    pub sync_timeout_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CitySettings {
    pub linger_ms: u64,
    pub inbox_requests_max: usize,
    pub district_devices_max: usize,
    pub device_actors_max: usize,
    pub stream_age_max_hours: u64,
    pub time_zone: String,
    /// The town's name. This, `language`, `currency` and `exchange_rate` are only initial values: they are stored in
    /// the cluster if it has none yet. An empty text or 0 means not set.
    pub title: String,
    pub language: String,
    pub currency: String,
    pub exchange_rate: f64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Telemetry {
    /// The OTLP collector for traces and metrics. If empty, they are not exported.
    pub otlp_endpoint: String,
    pub trace_ratio: f64,
    pub log_format: LogFormat,
    pub log_filter: String,
}

/// Faults that the program injects into itself for drills.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Drill {
    /// For drills: the code for a device panics while its twin reports exactly this number. 0 disables this fault.
    pub poison_number: f64,
    /// While this file exists, the API and all actors hang. If empty, this is off.
    pub hang_file: PathBuf,
}

impl Drill {
    /// Returns the number that triggers an injected panic when a device reports it, or `None` if this fault is
    /// disabled.
    pub(crate) fn poison(&self) -> Option<f64> {
        (self.poison_number != 0.0).then_some(self.poison_number)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    Human,
    Json,
}

impl Config {
    /// Reads `file`, if given, and overrides it with `environment` (names and values of variables).
    pub fn load(file: Option<&Path>, environment: impl Iterator<Item = (String, String)>) -> Result<Self, ConfigError> {
        let Some(file) = file else { return Self::from_text("", "", environment)?.in_its_zone() };
        let text = read(file)?;
        let mut config = Self::from_text(&text, &file.display().to_string(), environment)?;
        config.resolve_paths(file.parent().unwrap_or(Path::new("")));
        config.in_its_zone()
    }

    /// Parses and validates the settings in `text`. `source` is the name used for that text in error messages.
    pub fn from_text(
        text: &str,
        source: &str,
        environment: impl Iterator<Item = (String, String)>,
    ) -> Result<Self, ConfigError> {
        Self::from_document(document::merge(text, source, environment)?)
    }

    /// This function is not generic, so that the large deserializer is compiled only in this crate.
    fn from_document(merged: toml::Table) -> Result<Self, ConfigError> {
        limits::check(&merged)?;
        let config = merged.try_into::<Self>().map_err(|error| ConfigError::Unfit(error.message().to_owned()))?;
        limits::check_together(&config)?;
        config.access.bindings()?;
        Ok(config)
    }

    fn resolve_paths(&mut self, base: &Path) {
        for path in [&mut self.data_dir, &mut self.tls.ca, &mut self.tls.certificate, &mut self.tls.key] {
            *path = base.join(&*path);
        }
        let page = &mut self.page;
        let optional = [&mut self.zone_file, &mut page.certificate, &mut page.key, &mut page.map, &mut page.files];
        let of_oidc = [&mut self.oidc.client_secret_file, &mut self.oidc.ca];
        for path in optional.into_iter().chain(of_oidc).filter(|path| !path.as_os_str().is_empty()) {
            *path = base.join(&*path);
        }
    }

    /// Overrides `zone` with the content of `zone_file`, if that file exists and is not empty.
    fn in_its_zone(mut self) -> Result<Self, ConfigError> {
        if !self.zone_file.as_os_str().is_empty() && self.zone_file.exists() {
            let zone = read(&self.zone_file)?;
            if !zone.trim().is_empty() {
                zone.trim().clone_into(&mut self.zone);
            }
        }
        Ok(self)
    }

    pub fn who(&self) -> Who {
        if self.name.is_empty() { Who::Id(NodeId(self.id)) } else { Who::Name(self.name.clone()) }
    }

    pub(crate) fn drain_max(&self) -> Duration {
        Duration::from_millis(self.cluster.drain_ms)
    }

    /// Builds the settings for the cluster layer. `restore_from` is the directory of the backup from which a new
    /// cluster starts.
    pub(crate) fn for_cluster(&self, tls: TlsIdentity, restore_from: Option<PathBuf>) -> ClusterConfig {
        let initial = self.cluster.initial.iter();
        ClusterConfig {
            who: self.who(),
            version_max: VERSION_MAX,
            zone: self.zone.clone(),
            machine: self.machine.clone(),
            data_dir: self.data_dir.clone(),
            peer_listen: self.peer.listen,
            peer_address: self.peer.address.clone(),
            api_address: self.api.address.clone(),
            initial: initial
                .map(|one| InitialNode { id: NodeId(one.id), peer_address: one.peer_address.clone() })
                .collect(),
            join: self.cluster.join.clone(),
            restore_from,
            replace_silent_after: Some(self.cluster.replace_silent_minutes)
                .filter(|minutes| *minutes > 0)
                .map(|minutes| Duration::from_secs(minutes * 60)),
            shards: self.cluster.shards,
            first_documents: vec![crate::access::first_document()],
            replication_factor: self.cluster.replication_factor,
            tls,
            heartbeat: Duration::from_millis(self.cluster.heartbeat_ms),
            election_timeout_min: Duration::from_millis(self.cluster.election_timeout_min_ms),
            election_timeout_max: Duration::from_millis(self.cluster.election_timeout_max_ms),
            retention_bytes: self.retention.bytes,
            retention_entries: self.retention.entries,
            retention_age: self.retention.age(),
            disk_free_min_percent: self.disk.free_min_percent,
            ballast_bytes: self.disk.ballast_bytes,
            sync_timeout: Duration::from_millis(self.disk.sync_timeout_ms),
        }
    }

    pub(crate) fn for_city(&self) -> CityConfig {
        CityConfig {
            linger_max: Duration::from_millis(self.city.linger_ms.min(LINGER_MS_MAX)),
            district_devices_max: self.city.district_devices_max,
            device_actors_max: self.city.device_actors_max,
            inbox_requests_max: self.city.inbox_requests_max,
            stream_age_max: Duration::from_secs(self.city.stream_age_max_hours * HOUR.as_secs()),
            // This is how old unread log entries can get. The log keeps entries that a service has not read yet for
            // twice the retention time, plus the time until the next retention check.
            facts_age_max: self.retention.age() * 5 / 2,
            // The fallback is never used, since the time zone was validated when the settings were read.
            time_zone: TimeZone::get(&self.city.time_zone).unwrap_or(TimeZone::UTC),
            services: kvarter_services::all(),
            poison: self.drill.poison(),
        }
    }
}

fn read(file: &Path) -> Result<String, ConfigError> {
    std::fs::read(file)
        .and_then(decode_file)
        .map_err(|reason| ConfigError::NotReadable { file: file.to_owned(), reason })
}

#[cfg(test)]
mod tests;
