//! Registers a single device by hand.

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Device, Point, RegistrationOutcome};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::text::Encoding;
use kvarter_conventions::{DRILL_LABEL, drill_district_warning};
use kvarter_import::value::{self, parse_kind_name};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_records::conversion::device_settings;
use serde_json::json;

use super::bind::{added, parse_address};
use super::connector::NamedConnector;
use super::settings::SettingOptions;
use super::{change, references, shared_euis, show};
use crate::call::succeed_if;
use crate::query::label;

/// A device to register.
#[derive(Debug, clap::Args)]
pub(crate) struct Registration {
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_parser = crate::device_name::parse)]
    device: DeviceName,
    /// Kind of the device: see `kvarter kind list`
    #[arg(long, value_parser = parse_kind_name)]
    kind: String,
    /// Place of the device, e.g. 56.15,10.21
    #[arg(long, value_name = "LAT,LON", value_parser = value::parse_place, allow_hyphen_values = true)]
    at: Option<Point>,
    /// A label of your choice, e.g. street=Algade; repeat it for more
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
    /// Display name, e.g. Bøgevej 12
    #[arg(long)]
    title: Option<String>,
    #[command(flatten)]
    settings: SettingOptions,
    /// Bind the device to this connector, as DISTRICT/NAME: see `kvarter twin bind --help`
    #[arg(long, value_name = "CONNECTOR", value_parser = crate::device_name::parse_connector)]
    connector: Option<DeviceName>,
    /// The id in the device's messages, such as its DevEUI, or its OPC UA or BACnet tag. By default, an id follows from
    /// the device's sensor or name, and a tag from its label `tag`
    #[arg(long, value_name = "ID", value_parser = parse_address, requires = "connector")]
    address: Option<String>,
    /// Encoding of a CSV file in @FILE, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    encoding: Encoding,
    /// Properties to set, e.g. capacity=500
    #[arg(value_name = "PROPERTY=VALUE", value_parser = value::parse_assignment)]
    properties: Vec<(String, String)>,
}

impl Registration {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let connector = NamedConnector::find_permitted(self.connector.as_ref(), client).await?;
        if let Some(connector) = &connector {
            added::check_is_free(&self.device, connector, client).await?;
        }
        let mut device = Device {
            name: self.device.to_string(),
            kind: self.kind,
            location: self.at,
            labels: self.labels.into_iter().collect(),
            title: self.title,
            ..device_settings::to_public(self.settings.0)
        };
        let mut warnings = Vec::new();
        let mut assignments = String::new();
        if !self.properties.is_empty() {
            let kind = client.kind(&device.kind).await?;
            let zone = time::zone_for(&kind.attributes, client).await?;
            for (name, typed) in self.properties {
                let value = change::read_value(&kind, &name, &typed, &zone, self.encoding)?;
                assignments += &format!(", {}", show::assignment(&kind, &name, &value, &zone));
                device.properties.insert(name, value);
            }
            let values = device.properties.iter().map(|(name, value)| (name.as_str(), value));
            warnings = references::warnings(&self.device, &kind, values, references::Spelling::Typed, client).await?;
        }
        if !device.labels.contains_key(DRILL_LABEL) {
            warnings.extend(drill_district_warning(self.device.district()));
        }
        let answer = client.register(vec![device]).await?.pop().context("the node's answer has no outcome")?;
        ensure!(answer.outcome() != RegistrationOutcome::Rejected, "{}", answer.error);
        if answer.reuses_name {
            warnings.extend(references::reuse_warning(&self.device, client).await);
        }
        warnings.extend(shared_euis::warnings(&[(self.device.clone(), None)], client).await);
        let outcome = if answer.outcome() == RegistrationOutcome::Registered { "registered" } else { "unchanged" };
        let mut text = format!("{} is {outcome}{assignments}", self.device.short());
        text.extend(warnings.iter().map(|warning| format!("\nwarning: {warning}")));
        let mut json = json!({ "device": self.device.as_str(), "outcome": outcome, "warnings": warnings });
        let Some(connector) = connector else { return Ok(output.print(&json, text)?) };
        let bound = added::bind_one(&self.device, self.address.unwrap_or_default(), &connector, client).await?;
        json["bindings"] = bound.json();
        output.print(&json, format!("{text}\n{bound}"))?;
        succeed_if(bound.is_success())
    }
}
