//! The command-line options that all connectors share, and the twin name, labels and role that are derived from them.
//! Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::DeviceName;
use kvarter_api::v1::{AccessScope, Point};
use kvarter_conventions::{NAME_PART_BYTES_MAX, name_part};
use kvarter_kit::parse_duration;
use kvarter_kit::part::Grant;
use kvarter_records::lookup::CONNECTOR_LABEL;

use crate::bindings::Owner;
use crate::connector::{CITY, Description, Kinds, plain_kind};
use crate::health;
use crate::key_error::suspect;
use crate::naming::{Naming, Template};

#[derive(Debug, clap::Args)]
pub(crate) struct CommonArguments {
    /// District of the devices, and of the connector's own twin
    #[arg(long, global = true)]
    district: Option<String>,
    /// Name of the connector's twin; each running connector needs its own. Default: from the source and the kind
    #[arg(long, global = true)]
    name: Option<String>,
    /// A label for the connector's twin and the devices that it registers, e.g. vendor=lumen; repeat it for more
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = label, global = true)]
    labels: Vec<(String, String)>,
    /// Place of new devices whose messages have none, e.g. 56.15,10.21
    #[arg(long, value_name = "LAT,LON", value_parser = place, allow_hyphen_values = true, global = true)]
    pub(crate) at: Option<Point>,
    /// Refuse the messages of devices that are not registered, instead of registering them
    #[arg(long, global = true)]
    no_register: bool,
    /// Find devices by the value of this label, such as `serial`, instead of by name or DevEUI. Implies --no-register
    #[arg(long, value_name = "LABEL", global = true)]
    pub(crate) id_label: Option<String>,
    /// For simulations: use this machine's clock also if it differs from the cluster's time, and raise no alarm
    #[arg(long, global = true)]
    pub(crate) own_clock: bool,
}

fn label(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write NAME=VALUE, e.g. vendor=lumen")?;
    Ok((name.to_owned(), value.to_owned()))
}

fn place(text: &str) -> Result<Point, String> {
    let degrees = |text: &str, bound: f64| text.trim().parse().ok().filter(|degrees: &f64| degrees.abs() <= bound);
    let point = text.split_once(',').and_then(|(latitude, longitude)| {
        Some(Point { latitude: degrees(latitude, 90.0)?, longitude: degrees(longitude, 180.0)? })
    });
    point.ok_or_else(|| "write latitude,longitude in degrees, e.g. 56.15,10.21".to_owned())
}

pub(crate) fn positive_duration(text: &str) -> Result<Duration, String> {
    let duration = parse_duration(text)?;
    if duration.is_zero() { Err("it must be longer than 0s".to_owned()) } else { Ok(duration) }
}

impl CommonArguments {
    pub(crate) fn district(&self) -> Option<String> {
        self.district.as_deref().map(name_part)
    }

    /// The district of the connector's twin.
    pub(crate) fn home(&self) -> String {
        self.district().unwrap_or_else(|| CITY.to_owned())
    }

    fn name(&self, description: &Description) -> String {
        name_part(self.name.as_ref().unwrap_or(&description.name))
    }

    fn registers(&self, description: &Description) -> bool {
        !self.no_register && self.id_label.is_none() && description.served_kinds.is_empty()
    }

    /// Returns the name of the connector's own twin. `server` is given if several servers run the same connector, so
    /// that each server gets a twin with its own counters and status.
    pub(crate) fn twin(&self, description: &Description, server: Option<&str>) -> anyhow::Result<DeviceName> {
        let knows_districts = self.district.is_some() || description.has_districts || self.id_label.is_some();
        ensure!(knows_districts, "say where the devices are: --district NAME");
        let name = twin_name(self.name(description), description.device.as_deref(), server);
        DeviceName::new(&self.home(), &name).context(suspect(&["district", "name"], "--district or --name"))
    }

    /// Returns the labels for the connector's twin and for the devices that the connector registers.
    pub(crate) fn labels(&self, description: &Description) -> BTreeMap<String, String> {
        let mut labels: BTreeMap<_, _> = self.labels.iter().cloned().collect();
        labels.insert(CONNECTOR_LABEL.to_owned(), self.name(description));
        labels
    }

    /// Returns the name by which bindings know the connector. Unlike its twin's, it is the same on all servers.
    pub(crate) fn connector(&self, description: &Description) -> anyhow::Result<DeviceName> {
        DeviceName::new(&self.home(), &self.name(description))
            .context(suspect(&["district", "name"], "--district or --name"))
    }

    pub(crate) fn naming(&self, owner: Owner, description: &Description, kinds: Kinds) -> Naming {
        let registers = self.registers(description);
        let template = Template { labels: self.labels(description), location: self.at, registers };
        Naming::new(owner, self.district(), description, self.id_label.clone(), kinds, template)
    }

    /// Returns the `gateway` role that the connector needs for its devices and its own twins. The role is not limited
    /// to devices with the connector's label, because devices that were imported from a list would lack that label.
    pub(crate) fn gateway_grant(&self, description: &Description) -> Grant {
        let mut districts = BTreeSet::new();
        if !description.has_districts
            && let Some(district) = self.district()
        {
            districts.insert(district);
            districts.extend(description.also_in.iter().map(String::as_str).map(name_part));
        }
        let mut kinds: BTreeSet<_> = description.served_kinds.iter().cloned().collect();
        // Limit the role to the connector's device kind only if that kind is fixed, or if the connector registers
        // devices. Otherwise, one mapping file may serve imported devices of several kinds.
        if (description.has_fixed_kind || self.registers(description))
            && let Some(kind) = &description.kind
        {
            kinds.insert(plain_kind(kind));
        }
        if !kinds.is_empty() {
            kinds.insert(health::KIND.to_owned());
            kinds.extend(description.further_kind.map(str::to_owned));
        }
        grant("gateway", &Vec::from_iter(districts), &Vec::from_iter(kinds))
    }
}

/// Builds a grant of `role` for these districts and kinds. An empty list means all districts or all kinds.
pub(crate) fn grant(role: &'static str, districts: &[String], kinds: &[String]) -> Grant {
    let districts = districts.iter().map(|district| format!("districts/{district}")).collect();
    Grant { role, scope: AccessScope { districts, kinds: kinds.to_vec(), ..AccessScope::default() } }
}

/// Returns the name of the connector's twin within its district: `{name}-{server}` if `server` is given. Otherwise it
/// is `name`, or `{name}-connector` if the `device` that the connector reports to already has that name.
fn twin_name(mut name: String, device: Option<&str>, server: Option<&str>) -> String {
    if let Some(server) = server {
        name.truncate(NAME_PART_BYTES_MAX.saturating_sub(server.len() + 1));
        return name_part(&format!("{name}-{server}"));
    }
    let is_taken = device.is_some_and(|device| name_part(device) == name);
    if is_taken { format!("{name}-connector") } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_twin_of_a_connector_gets_a_suffix_if_its_device_has_the_same_name() {
        let twin = |name: &str, device| twin_name(name.to_owned(), device, None);
        assert_eq!(twin("prices", Some("Prices")), "prices-connector");
        assert_eq!(twin("market", Some("prices")), "market");
        assert_eq!(twin("prices", None), "prices");
    }

    #[test]
    fn each_server_has_its_own_twin_however_long_the_name_is() {
        assert_eq!(twin_name("ocpp".to_owned(), None, Some("KV1")), "ocpp-kv1");
        assert!(twin_name("x".repeat(NAME_PART_BYTES_MAX), None, Some("kv1")).ends_with("x-kv1"));
    }
}
