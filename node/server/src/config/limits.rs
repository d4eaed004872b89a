//! Which values settings may have, individually and in combination.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use kvarter_actors::{TITLE_BYTES_MAX, TimeZone};
use toml::{Table, Value};
use tracing_subscriber::EnvFilter;

use super::{Config, ConfigError, document};
use crate::backup;

/// The minimum and maximum of each numeric setting.
const RANGES: [(&str, i64, i64); 33] = [
    ("access.calls_per_second", 10, 1_000_000),
    ("access.readings_per_second", 1_000, 100_000_000),
    ("access.streams_max", 2, 1_000_000),
    ("oidc.session_hours", 1, 24 * 30),
    ("cluster.shards", 1, 1024),
    ("cluster.replication_factor", 1, 7),
    ("cluster.heartbeat_ms", 10, 10_000),
    ("cluster.election_timeout_min_ms", 50, 60_000),
    ("cluster.election_timeout_max_ms", 100, 120_000),
    ("cluster.drain_ms", 0, 600_000),
    ("cluster.replace_silent_minutes", 0, 60 * 24 * 366),
    ("retention.bytes", 64 << 20, 1 << 50),
    ("retention.hours", 1, 24 * 366 * 100),
    ("retention.seconds", 0, 3_600),
    ("retention.entries", 10_000, 1_000_000_000),
    ("history.days", 0, 366 * 100),
    ("history.bytes", 0, 1 << 50),
    ("history.hourly_days", 0, 366 * 100),
    ("history.daily_days", 0, 3_660),
    ("history.summary_bytes", 0, 1 << 50),
    ("history.file_rows", 100, 10_000_000),
    ("audit.days", 1, 366 * 100),
    ("audit.bytes", 64 << 20, 1 << 50),
    ("disk.free_min_percent", 0, 50),
    ("disk.ballast_bytes", 0, 1 << 40),
    ("disk.sync_timeout_ms", 2_000, 600_000),
    ("city.linger_ms", 0, 1_000),
    ("city.inbox_requests_max", 16, 1_000_000),
    ("city.district_devices_max", 1, 1_000_000),
    ("city.device_actors_max", 1, 10_000_000),
    ("city.stream_age_max_hours", 1, 24 * 366),
    ("city.exchange_rate", 0, 1_000_000_000),
    ("telemetry.trace_ratio", 0, 1),
];

/// A rule for a text setting: its key, a description of the allowed values, and the function that checks them.
type TextRule = (&'static str, &'static str, fn(&str) -> bool);

const SOCKET: &str = "ip:port, e.g. [::]:7400";
const POINTER: &str = "a JSON pointer, e.g. \"/email\"";
const OPTIONAL_POINTER: &str = "empty, or a JSON pointer, e.g. \"/realm_access/roles\"";
const NOT_EMPTY: &str = "a text that is not empty";

const TEXTS: [TextRule; 28] = [
    ("name", "of letters, digits and hyphens, with at least one letter", is_name),
    ("peer.address", "host:port", is_address),
    ("api.address", "host:port", is_address),
    ("peer.listen", SOCKET, is_socket),
    ("api.listen", SOCKET, is_socket),
    ("admin.listen", SOCKET, is_socket),
    ("page.listen", "empty, or ip:port, e.g. [::]:7403", |text| text.is_empty() || is_socket(text)),
    ("page.address", "empty, or [https://]host[:port] without a path", |text| {
        text.is_empty() || kvarter_page::origin_of(text, "https").is_some()
    }),
    ("oidc.issuer", "empty, or an address with https://", |text| {
        text.is_empty() || kvarter_outbound::is_safe_address(text)
    }),
    ("oidc.scopes", "scopes with spaces between them, including openid", |text| {
        text.split(' ').any(|scope| scope == "openid")
    }),
    ("oidc.name_claim", POINTER, |text| text.starts_with('/')),
    ("oidc.account_claim", POINTER, |text| text.starts_with('/')),
    ("oidc.groups_claim", OPTIONAL_POINTER, |text| text.is_empty() || text.starts_with('/')),
    ("oidc.roles_claim", OPTIONAL_POINTER, |text| text.is_empty() || text.starts_with('/')),
    ("zone", NOT_EMPTY, |text| !text.is_empty()),
    ("machine", "at most 255 bytes long, without control characters", |text| {
        text.len() <= 255 && !text.contains(char::is_control)
    }),
    ("data_dir", NOT_EMPTY, |text| !text.is_empty()),
    ("tls.ca", NOT_EMPTY, |text| !text.is_empty()),
    ("tls.certificate", NOT_EMPTY, |text| !text.is_empty()),
    ("tls.key", NOT_EMPTY, |text| !text.is_empty()),
    ("cluster.restore_at", "empty, or a time such as 2026-12-18T21:30:00Z", |text| {
        text.is_empty() || backup::moment(text).is_ok()
    }),
    ("city.time_zone", "a name of the IANA time zone database, e.g. \"Europe/Copenhagen\"", |text| {
        TimeZone::get(text).is_ok()
    }),
    ("city.title", "at most 128 bytes long", |text| text.len() <= TITLE_BYTES_MAX),
    ("city.language", "empty, or the tag of a language, e.g. \"da\"", |text| {
        text.len() <= 35 && text.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '-')
    }),
    ("city.currency", "empty, or three capitals, e.g. \"DKK\"", |text| {
        text.is_empty() || text.len() == 3 && text.bytes().all(|letter| letter.is_ascii_uppercase())
    }),
    ("telemetry.log_format", "\"human\" or \"json\"", |text| matches!(text, "human" | "json")),
    ("telemetry.otlp_endpoint", "empty, or http://host:port or https://host:port of a collector", |text| {
        text.is_empty() || text.strip_prefix("http://").or(text.strip_prefix("https://")).is_some_and(is_address)
    }),
    ("telemetry.log_filter", "directives such as info,h2=warn", |text| EnvFilter::try_new(text).is_ok()),
];

/// Checks each value of a complete document on its own.
pub(super) fn check(merged: &Table) -> Result<(), ConfigError> {
    let name = document::at(merged, "name").and_then(Value::as_str).unwrap_or_default();
    let id = if name.is_empty() { ("id", 1, 65_535) } else { ("id", 0, 0) };
    for (key, least, greatest) in RANGES.into_iter().chain([id]) {
        let (is_within, value) = match document::at(merged, key) {
            Some(Value::Integer(value)) => ((least..=greatest).contains(value), value.to_string()),
            Some(Value::Float(value)) => ((least as f64..=greatest as f64).contains(value), value.to_string()),
            _ => (false, "not a number".to_owned()),
        };
        if !is_within {
            return Err(ConfigError::OutOfRange { key, value, allowed: format!("{least} to {greatest}") });
        }
    }
    for (key, allowed, is_allowed) in TEXTS {
        let text = document::at(merged, key).and_then(Value::as_str).unwrap_or_default();
        if !is_allowed(text) {
            return Err(ConfigError::OutOfRange { key, value: format!("\"{text}\""), allowed: allowed.to_owned() });
        }
    }
    Ok(())
}

/// Checks combinations of values.
pub(super) fn check_together(config: &Config) -> Result<(), ConfigError> {
    let cluster = &config.cluster;
    let unfit = |reason: String| Err(ConfigError::Unfit(reason));
    if cluster.election_timeout_min_ms < 2 * cluster.heartbeat_ms {
        return unfit(format!(
            "`cluster.election_timeout_min_ms` is {}, but must be at least twice `cluster.heartbeat_ms` ({})",
            cluster.election_timeout_min_ms, cluster.heartbeat_ms
        ));
    }
    if cluster.election_timeout_max_ms <= cluster.election_timeout_min_ms {
        return unfit("`cluster.election_timeout_max_ms` must be above `cluster.election_timeout_min_ms`".to_owned());
    }
    for (key, bytes) in
        [("history.bytes", config.history.bytes), ("history.summary_bytes", config.history.summary_bytes)]
    {
        if (1..64 << 10).contains(&bytes) {
            return Err(ConfigError::OutOfRange {
                key,
                value: bytes.to_string(),
                allowed: "0, or at least 64KiB".to_owned(),
            });
        }
    }
    let page = &config.page;
    let is_loopback = page.listen.parse::<SocketAddr>().is_ok_and(|listen| listen.ip().is_loopback());
    if page.plain && !is_loopback {
        return unfit("`page.plain` is only allowed if `page.listen` is a loopback address".to_owned());
    }
    if page.certificate.as_os_str().is_empty() != page.key.as_os_str().is_empty() {
        return unfit("`page.certificate` and `page.key` must be set together".to_owned());
    }
    if !page.portal_url.is_empty() && kvarter_page::origin_of(&page.portal_url, "https").is_none() {
        return unfit("`page.portal_url` must be an address without a path, such as https://tip.example".to_owned());
    }
    if let Err(text) = kvarter_page::Proxies::parse(&page.proxies) {
        return unfit(format!("\"{text}\" in `page.proxies` must be an IP address, or a network such as 10.0.0.0/24"));
    }
    if config.oidc.issuer.is_empty() != config.oidc.client_id.is_empty() {
        return unfit("`oidc.issuer` and `oidc.client_id` must be set together".to_owned());
    }
    if !matches!(config.city.currency.as_str(), "" | "EUR" | "DKK") && config.city.exchange_rate == 0.0 {
        return unfit("`city.currency` needs `city.exchange_rate`, the value of one euro in it".to_owned());
    }
    if !config.name.is_empty() {
        if !cluster.initial.is_empty() || cluster.join.is_empty() {
            let reason = "a node with a `name` needs all nodes in `cluster.join`, and an empty `cluster.initial`";
            return unfit(reason.to_owned());
        }
        return check_join(cluster);
    }
    let ids: BTreeSet<_> = cluster.initial.iter().map(|node| node.id).collect();
    if ids.len() != cluster.initial.len() {
        return unfit("`cluster.initial` has an id twice".to_owned());
    }
    if !ids.contains(&config.id) && cluster.join.is_empty() {
        return unfit(format!(
            "node {} is not in `cluster.initial`, so it has to join: name members in `cluster.join`, as host:port",
            config.id
        ));
    }
    check_join(cluster)?;
    match cluster.initial.iter().find(|node| !is_address(&node.peer_address)) {
        Some(node) => unfit(format!("`peer_address` of node {} in `cluster.initial` must be host:port", node.id)),
        None => Ok(()),
    }
}

fn check_join(cluster: &super::Cluster) -> Result<(), ConfigError> {
    match cluster.join.iter().find(|address| !is_address(address)) {
        Some(address) => Err(ConfigError::Unfit(format!("\"{address}\" in `cluster.join` must be host:port"))),
        None => Ok(()),
    }
}

/// Whether `text` is a valid node name. A name needs a letter, so that it cannot be mistaken for an id.
fn is_name(text: &str) -> bool {
    let is_part = |character: char| character.is_ascii_alphanumeric() || matches!(character, '-' | '.');
    text.is_empty() || text.len() <= 253 && text.chars().all(is_part) && text.chars().any(|it| it.is_ascii_alphabetic())
}

fn is_socket(text: &str) -> bool {
    text.parse::<SocketAddr>().is_ok()
}

fn is_address(text: &str) -> bool {
    text.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0))
}
