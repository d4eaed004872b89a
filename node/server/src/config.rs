//! Settings of a node: a TOML file, overridden by the environment, checked before anything starts.
//!
//! `config/sample.toml` documents every key. It is also the schema for names, types and defaults, so a key that is not
//! in the sample does not exist. `document` reads and merges, `limits` has the ranges.

mod document;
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
use kvarter_conventions::time::HOUR;
use kvarter_page::OidcConfig;
use serde::{Deserialize, Serialize};

pub use of_server::{address, settings_of_server};

/// Every key with its meaning and default, as TOML.
pub const SAMPLE: &str = include_str!("config/sample.toml");

/// A shard that delays readings longer refuses further ones, as if it were overloaded.
const LINGER_MS_MAX: u64 = 50;

/// Why settings are refused. The text names the key, its place in the file, and what is allowed.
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
    /// 0 if the node has a name.
    pub id: u64,
    /// Empty if the node has an id.
    pub name: String,
    pub zone: String,
    /// Empty: none.
    pub zone_file: PathBuf,
    /// Empty: unknown.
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

/// The page for browsers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Page {
    /// Empty: this node serves none.
    pub listen: String,
    /// Empty: the host of the API's address.
    pub address: String,
    /// Addresses and networks whose `X-Forwarded-For` counts.
    pub proxies: Vec<String>,
    /// Without TLS.
    pub plain: bool,
    /// Empty: the node's own.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// Empty: none.
    pub map: PathBuf,
    /// Empty: citizens' photos are only links.
    pub portal_url: String,
    /// Empty: the built-in ones.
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
    /// Each is `ROLE=SUBJECT`; that of a gateway or a vendor can have options after it.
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
    /// Empty: none.
    pub restore_from: String,
    /// Empty: the newest.
    pub restore_at: String,
    pub restore_holds_orders: bool,
    /// 0: never.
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
    /// Replaces `hours`, unless it is 0.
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
    /// 0: none is kept.
    pub days: u64,
    pub bytes: u64,
    pub hourly_days: u64,
    pub daily_days: u64,
    pub summary_bytes: u64,
    pub file_rows: usize,
    /// Directory or URL of an object store. Empty: files are copied nowhere.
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
    /// This and the next three fill records that are missing. Empty or 0: not set.
    pub title: String,
    pub language: String,
    pub currency: String,
    pub exchange_rate: f64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Telemetry {
    /// Empty: no export.
    pub otlp_endpoint: String,
    pub trace_ratio: f64,
    pub log_format: LogFormat,
    pub log_filter: String,
}

/// Faults that the program injects into itself for drills.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Drill {
    /// 0: none.
    pub poison_number: f64,
    /// Empty: none.
    pub hang_file: PathBuf,
}

impl Drill {
    /// The number on which code for devices panics.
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

    /// Reads `text`; `source` names it in errors.
    pub fn from_text(
        text: &str,
        source: &str,
        environment: impl Iterator<Item = (String, String)>,
    ) -> Result<Self, ConfigError> {
        let merged = document::merge(text, source, environment)?;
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

    /// Applies the zone from `zone_file`.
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

    /// `restore_from` is the directory of the backup with which a new cluster begins.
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
            // Entries that a service has yet to read stay in the log for twice as long, plus the time until the next
            // check.
            facts_age_max: self.retention.age() * 5 / 2,
            // Checked when the settings were read.
            time_zone: TimeZone::get(&self.city.time_zone).unwrap_or(TimeZone::UTC),
            services: kvarter_services::all(),
            poison: self.drill.poison(),
        }
    }
}

fn read(file: &Path) -> Result<String, ConfigError> {
    std::fs::read_to_string(file).map_err(|reason| ConfigError::NotReadable { file: file.to_owned(), reason })
}

#[cfg(test)]
mod tests;
