//! The keys of a mapping file; `node/docs/reference/point-mappings.md` describes them.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value as Json;

use crate::plant::one_or_more::{Keys, OneOrMore};

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct File {
    pub(super) format: Option<String>,
    pub(super) kind: Option<String>,
    pub(super) model: Option<String>,
    pub(super) poll_s: Option<f64>,
    pub(super) timeout_s: Option<f64>,
    pub(super) attributes: BTreeMap<String, RuleKeys>,
    pub(super) down: DownKeys,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "keys such as {point: …}")]
pub(super) struct RuleKeys {
    #[serde(alias = "node", alias = "object")]
    pub(super) point: Option<String>,
    pub(super) factor: Option<f64>,
    pub(super) offset: Option<f64>,
    pub(super) unit: Option<String>,
    pub(super) round: bool,
    pub(super) bit: Option<u32>,
    pub(super) values: BTreeMap<String, Json>,
    pub(super) r#else: Option<Json>,
    pub(super) optional: Option<bool>,
    pub(super) down: OneOrMore<TargetKeys>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct TargetKeys {
    #[serde(alias = "node", alias = "object")]
    pub(super) point: Option<String>,
    pub(super) factor: Option<f64>,
    pub(super) offset: Option<f64>,
    pub(super) unit: Option<String>,
    pub(super) values: BTreeMap<String, Json>,
    pub(super) take: Option<Json>,
    pub(super) release: Option<Json>,
    pub(super) read_back: Option<bool>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct DownKeys {
    pub(super) control: OneOrMore<ControlKeys>,
    #[serde(alias = "heartbeat")]
    pub(super) watchdog: Option<WatchdogKeys>,
    pub(super) accept_no_heartbeat: bool,
    pub(super) offered: Option<OfferKeys>,
    pub(super) writes_per_day: Option<u32>,
    pub(super) outage_max_s: Option<u32>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct ControlKeys {
    #[serde(alias = "node", alias = "object")]
    pub(super) point: Option<String>,
    pub(super) take: Option<Json>,
    pub(super) release: Option<Json>,
    pub(super) read_back: Option<bool>,
    pub(super) first: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "keys such as {point: …}")]
pub(super) struct WatchdogKeys {
    #[serde(alias = "node", alias = "object")]
    pub(super) point: Option<String>,
    pub(super) value: Option<String>,
    pub(super) every_s: Option<f64>,
    pub(super) timeout_s: Option<u32>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "keys such as {point: …}")]
pub(super) struct OfferKeys {
    #[serde(alias = "node", alias = "object")]
    pub(super) point: Option<String>,
    pub(super) bit: Option<u32>,
    pub(super) value: Option<Json>,
}

impl Keys for TargetKeys {
    const EXPECTED: &str = "keys such as {point: …}, or {} to write the point that is read";
}

impl Keys for ControlKeys {
    const EXPECTED: &str = "keys such as {point: …}";
}
