//! `kvarter twin bind`: gives devices to a connector, changes an address, or removes bindings.
//!
//! [`added`] binds the devices of `twin register` and `twin import`, and [`outcomes`] words the results of all three.

pub(super) mod added;
pub(super) mod outcomes;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _, Write as _};
use std::time::Duration;

use anyhow::ensure;
use clap::ArgGroup;
use kvarter_api::v1::{
    BindDevicesRequest, BindingState, DeviceAddress, KindClass, TakeOutOfServiceRequest, Twin, TwinFilter,
};
use kvarter_api::{ApiError, Client, DeviceName, DistrictName, TwinSelection};
use kvarter_kit::output::{self, Output};
use kvarter_kit::{counted, or_empty};
use tokio::time::{Instant, sleep};

use self::outcomes::Outcomes;
use super::connector::{self, NamedConnector};
use crate::call::succeed_if;
use crate::query::{Query, matches};

/// A running connector notices a successor, and stops, within a few seconds.
const STOP_WAIT_MAX: Duration = Duration::from_secs(30);
const POLL_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(group(ArgGroup::new("new_owner").args(["connector", "client", "none"]).required(true).multiple(true)))]
#[command(after_help = "\
Examples:
  kvarter twin bind quay/bin-7 --connector city/lorawan --address 24E124136B324566
  kvarter twin bind quay/pump-1 --connector quay/scada --address Station1.Pump1
  kvarter twin bind quay/pump-1 --connector quay/pumps --level site=mill
  kvarter twin bind --station quay/pump-1 --connector quay/scada --dry-run
  kvarter twin bind --from quay/pumps --connector quay/scada                 replace a connector
  kvarter twin bind --from quay/pumps --connector quay/scada --old-is-stopped
  kvarter twin bind --from quay/pumps --connector quay/pumps --client client:pumps    change only its client
  kvarter twin bind --kind luminaire --label vendor=lumen --client client:lumen       for a vendor's gateway
  kvarter twin bind quay/bin-7 --none

A device is bound to one connector. Only that connector can report for it and gets its desired values and commands, \
also after the device has moved. A connector binds the unbound devices that it finds, so you need this command \
mainly to change a binding. A connector's name is DISTRICT/NAME, from its --district (default: city) and its --name; \
the name of its twin works too. `kvarter twin get` shows a binding, and `kvarter twin list --connector` lists a \
connector's devices. A selection leaves the devices of other connectors and clients alone, unless you add \
--from or --station.

Start the new connector first. If a device can be steered, its old connector stops before the new one takes over, and its \
holds continue. The command waits up to 30 s for that. If the old connector cannot confirm that it has stopped, stop it \
yourself, and add --old-is-stopped; otherwise both could steer the plant. To withdraw a change that is still waiting, \
bind the device to its present connector.

A first binding needs the role `engineer`. A change, a held device, and --station also need `operator`. It is safe to repeat. The exit \
code is 1 if a device is refused or still waiting.")]
pub(crate) struct Bind {
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_name = "DEVICE", value_parser = crate::device_name::parse)]
    #[arg(conflicts_with_all = ["Query", "from", "station"], required_unless_present_any = ["Query", "from", "station"])]
    devices: Vec<DeviceName>,
    /// The connector that gets the devices, as DISTRICT/NAME
    #[arg(long, value_name = "CONNECTOR", value_parser = crate::device_name::parse_connector)]
    connector: Option<DeviceName>,
    /// The id in the messages of one device, such as its DevEUI, or its OPC UA or BACnet tag. Default: it stays. A new
    /// id follows from the device's sensor or name, and a new tag from its label `tag`
    #[arg(long, value_name = "ID", value_parser = parse_address, conflicts_with_all = ["Query", "from", "station"])]
    address: Option<String>,
    /// A named level of the devices' MQTT topic, such as site=mill for the topic sites/{site}/{device}. Repeatable.
    /// Default: the levels stay
    #[arg(long = "level", value_name = "NAME=VALUE", value_parser = parse_level, requires = "connector")]
    levels: Vec<(String, String)>,
    /// The client that gets the rights to the devices, e.g. client:lumen. Default: the one that runs the connector.
    /// Without --connector, every gateway of this client may serve them
    #[arg(long, value_name = "NAME", value_parser = parse_client)]
    client: Option<String>,
    /// Remove the bindings, so that the next connector that finds a device binds it
    #[arg(long, conflicts_with_all = ["connector", "client", "address", "old_is_stopped"])]
    none: bool,
    /// Only devices that are bound to this connector
    #[arg(long, value_name = "CONNECTOR", value_parser = crate::device_name::parse_connector)]
    from: Option<DeviceName>,
    /// Only the station of this device: a level gauge or a tank with its pumps, or a cabinet with its lamps
    #[arg(long, value_name = "DEVICE", value_parser = crate::device_name::parse)]
    station: Option<DeviceName>,
    #[command(flatten)]
    query: Query,
    /// Confirm that the old connector has stopped and stays stopped, instead of waiting for it
    #[arg(long)]
    old_is_stopped: bool,
    /// Change nothing; show what would happen to each device
    #[arg(long)]
    dry_run: bool,
}

/// An empty address would mean that the present one stays.
pub(super) fn parse_address(text: &str) -> Result<String, &'static str> {
    if text.trim().is_empty() { Err("write the id in the device's messages, or its tag") } else { Ok(text.to_owned()) }
}

fn parse_level(text: &str) -> Result<(String, String), &'static str> {
    let level = text.split_once('=').filter(|(name, value)| !name.is_empty() && !value.is_empty());
    level.map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or("write a level and its value, e.g. site=mill")
}

/// Reads `lumen` or `client:lumen`. An empty client could remove the bindings.
fn parse_client(text: &str) -> Result<String, &'static str> {
    match text.strip_prefix("client:").unwrap_or(text) {
        "" => Err("write the name of a client, e.g. client:lumen"),
        name => Ok(format!("client:{name}")),
    }
}

impl Bind {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        ensure!(self.address.is_none() || self.devices.len() == 1, "--address needs exactly one device");
        let connector = NamedConnector::find(self.connector.as_ref(), client).await?;
        let (names, left) = Box::pin(self.names(connector.as_ref(), client)).await?;
        let address = self.address.unwrap_or_default();
        let with_address = |device| DeviceAddress {
            device,
            address: address.clone(),
            address_parts: self.levels.iter().cloned().collect(),
            ..DeviceAddress::default()
        };
        let request = BindDevicesRequest {
            devices: names.into_iter().map(with_address).collect(),
            connector: self.connector.map(String::from).unwrap_or_default(),
            client: self.client.unwrap_or_default(),
            confirmed: self.old_is_stopped,
            dry_run: self.dry_run,
        };
        if self.station.is_some() && !self.dry_run {
            Box::pin(check_none_is_refused(&request, client)).await?;
        }
        let mut outcomes = Outcomes::new(&request, client.bind_devices(request.clone()).await?.outcomes);
        outcomes.warnings.extend(connector.as_ref().and_then(NamedConnector::warning));
        if left > 0 {
            outcomes.warnings.push(format!(
                "left alone: {} of another connector or client; to take them, add --from CONNECTOR, or name them",
                counted(left, "device")
            ));
        }
        if !self.dry_run {
            Box::pin(await_stop(&request, &mut outcomes, client)).await?;
            Box::pin(ask_whether_stopped(&request, &mut outcomes, client)).await?;
        }
        output.print(&outcomes.json(), &outcomes)?;
        succeed_if(outcomes.is_success())
    }

    /// Returns the devices to bind, and the number of selected ones that stay with their owners.
    async fn names(&self, new: Option<&NamedConnector>, client: &Client) -> anyhow::Result<(BTreeSet<String>, usize)> {
        if !self.devices.is_empty() {
            return Ok((self.devices.iter().map(ToString::to_string).collect(), 0));
        }
        let mut selection = TwinSelection { class: KindClass::Device, ..self.query.selection(client).await? };
        let old = NamedConnector::find(self.from.as_ref(), client).await?;
        if let Some(old) = &old {
            selection.filter.connector = old.name.to_string();
        }
        let mut members = None;
        if let Some(station) = &self.station {
            members = Some(station_members(station, client).await?);
            selection.district = selection.district.or(Some(DistrictName::new(station.district())?));
        }
        let mut names = BTreeSet::new();
        let mut left = 0;
        let mut pages = client.twins(selection.clone());
        while let Some(mut twins) = or_empty(pages.next().await)? {
            twins.retain(|twin| old.as_ref().is_none_or(|old| old.has(twin)) && self.may_take(twin, new));
            left += twins.extract_if(.., |twin| self.leaves(twin, new)).count();
            names.extend(twins.into_iter().filter_map(|twin| Some(twin.device?.name)));
        }
        if let Some(members) = members {
            names.retain(|name| members.contains(name));
        }
        if names.is_empty() && left == 0 {
            explain_empty(&selection, old.as_ref(), client).await?;
        }
        Ok((names, left))
    }

    /// A selection takes a device from its owner only with `--from`, `--station` or `--none`.
    fn leaves(&self, twin: &Twin, new: Option<&NamedConnector>) -> bool {
        let Some(binding) = twin.binding.as_deref() else { return false };
        let is_own = if binding.connector.is_empty() {
            self.client.as_ref() == Some(&binding.client)
        } else {
            new.is_some_and(|new| new.has(twin))
        };
        !(is_own || self.none || self.from.is_some() || self.station.is_some())
    }

    /// A connector's own twins stay with it, so a selection has them only if that connector gets another client.
    fn may_take(&self, twin: &Twin, new: Option<&NamedConnector>) -> bool {
        !connector::is_connector(twin) || (self.client.is_some() && new.is_some_and(|new| new.has(twin)))
    }
}

/// Keeps a station from ending up with two connectors because one of its devices is refused.
async fn check_none_is_refused(request: &BindDevicesRequest, client: &Client) -> anyhow::Result<()> {
    let preview = client.bind_devices(BindDevicesRequest { dry_run: true, ..request.clone() }).await?;
    match preview.outcomes.iter().find(|outcome| outcome.state() == BindingState::Refused) {
        Some(refused) => anyhow::bail!("nothing was changed, because {}", refused.error),
        None => Ok(()),
    }
}

/// An empty selection is no failure, since a repeated `--from` finds no device either. An unknown connector is one.
async fn explain_empty(selection: &TwinSelection, old: Option<&NamedConnector>, client: &Client) -> anyhow::Result<()> {
    if let Some(warning) = old.and_then(NamedConnector::warning) {
        anyhow::bail!("--from: {warning}");
    }
    let reason = matches::none_text(selection, client).await;
    Ok(writeln!(io::stderr(), "note: {reason}")?)
}

/// Returns the devices of the station of `device`, including those that are under repair.
async fn station_members(device: &DeviceName, client: &Client) -> anyhow::Result<BTreeSet<String>> {
    let mut members = repaired_with(device, client).await?;
    let filter = TwinFilter { out_of_service: true, ..TwinFilter::default() };
    let district = Some(DistrictName::new(device.district())?);
    let under_repair = client.twins(TwinSelection { district, filter, ..TwinSelection::default() }).collect().await?;
    for name in under_repair.iter().filter_map(|twin| twin.names().last()) {
        if !members.contains(name.as_str()) && !repaired_with(&name, client).await?.is_disjoint(&members) {
            members.insert(name.into());
        }
    }
    Ok(members)
}

/// The cluster decides what a station is, and the preview of a repair lists its devices. It leaves out those that are
/// under repair by themselves, except for `device`.
async fn repaired_with(device: &DeviceName, client: &Client) -> Result<BTreeSet<String>, ApiError> {
    let preview =
        TakeOutOfServiceRequest { name: device.to_string(), station: true, dry_run: true, ..Default::default() };
    let affected = client.take_out_of_service(preview).await?.devices;
    Ok(affected.into_iter().filter_map(|affected| Some(affected.device?.name)).collect())
}

/// Waits for the old connectors that have yet to stop, for at most [`STOP_WAIT_MAX`].
async fn await_stop(request: &BindDevicesRequest, outcomes: &mut Outcomes, client: &Client) -> anyhow::Result<()> {
    let deadline = Instant::now() + STOP_WAIT_MAX;
    let mut waiting = outcomes.request_for(request, &[BindingState::Waiting]);
    if !waiting.devices.is_empty() {
        writeln!(
            io::stderr(),
            "waiting for the old connector of {} to stop",
            counted(waiting.devices.len(), "device")
        )?;
    }
    while !waiting.devices.is_empty() && Instant::now() < deadline {
        sleep(POLL_PAUSE).await;
        // A dry run does not ask again for a change that a colleague has withdrawn meanwhile.
        outcomes.update(client.bind_devices(BindDevicesRequest { dry_run: true, ..waiting }).await?.outcomes);
        waiting = outcomes.request_for(request, &[BindingState::Waiting]);
    }
    Ok(())
}

/// At a terminal, lets the person confirm what the old connectors have not confirmed.
async fn ask_whether_stopped(
    request: &BindDevicesRequest,
    outcomes: &mut Outcomes,
    client: &Client,
) -> anyhow::Result<()> {
    let open = outcomes.request_for(request, &[BindingState::Waiting, BindingState::Unconfirmed]);
    if open.devices.is_empty() || !io::stdin().is_terminal() {
        return Ok(());
    }
    let question = format!(
        "The old connector of {} has not confirmed that it has stopped. If it still runs, two connectors can steer one \
         plant.\nHave you made sure that it is stopped?",
        outcomes::listed(open.devices.iter().map(|device| device.device.as_str()))
    );
    if output::is_confirmed(question, "add --old-is-stopped")? {
        outcomes.update(client.bind_devices(BindDevicesRequest { confirmed: true, ..open }).await?.outcomes);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        bind: Bind,
    }

    fn parse(line: &str) -> Option<Bind> {
        Line::try_parse_from(["bind"].into_iter().chain(line.split(' '))).ok().map(|line| line.bind)
    }

    #[test]
    fn bindings_are_removed_only_with_the_option_that_says_so() {
        assert!(parse("quay/pump --none").is_some());
        for line in ["quay/pump", "quay/pump --address p1", "quay/pump --client client:", "quay/pump --none --client a"]
        {
            assert!(parse(line).is_none(), "{line}");
        }
    }

    #[test]
    fn devices_are_either_named_or_selected() {
        assert!(parse("--from quay/old --kind pump --connector quay/new").is_some());
        for line in ["--connector quay/new", "quay/pump --from quay/old --connector quay/new"] {
            assert!(parse(line).is_none(), "{line}");
        }
    }

    #[test]
    fn a_selection_takes_the_devices_of_another_connector_only_if_asked_to() {
        let connector = DeviceName::in_full("quay/old");
        let binding = kvarter_api::v1::ConnectorBinding { connector, ..Default::default() };
        let bound = Twin { binding: Some(Box::new(binding)), ..Twin::default() };
        let leaves = |line: &str, twin: &Twin| parse(line).unwrap().leaves(twin, None);
        assert!(leaves("--kind pump --client lumen", &bound));
        assert!(!leaves("--kind pump --client lumen", &Twin::default()));
        assert!(!leaves("--from quay/old --client lumen", &bound));
        assert!(!leaves("--kind pump --none", &bound));
    }

    #[test]
    fn a_client_may_be_written_without_its_prefix() {
        assert_eq!(parse("quay/lamp --client lumen").unwrap().client.as_deref(), Some("client:lumen"));
    }
}
