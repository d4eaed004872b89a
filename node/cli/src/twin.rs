//! `kvarter twin`: reads twins, sets desired values, registers and retires devices.

mod availability;
mod bind;
mod change;
mod confirm;
mod connector;
mod declare;
mod effects;
mod erase_readings;
mod export;
mod history;
mod holds;
mod import;
mod moves;
pub(crate) mod plant;
mod references;
mod registry;
mod release;
mod retire;
mod sensor;
mod settings;
mod shared_euis;
pub(crate) mod show;
mod take_over;
mod unlabel;

use std::io::{self, Write as _};
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{Bound, DesiredValue, Device, Kind, KindClass, Priority, ServiceActivity, Twin};
use kvarter_api::{Client, DeviceName, DistrictName, TwinSelection};
use kvarter_conventions::short;
pub(super) use kvarter_export::history::read_time;
pub(super) use kvarter_export::query::kind_of;
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;

use super::call::Call;
use super::command::priority;
use super::query::{Query, matches};
use super::table::Table;
use super::{duration, json};
use availability::{Exemption, RepairedDevices, TakeOut};
use bind::Bind;
use change::Change;
pub(super) use change::read_value;
use confirm::PlantConfirmation;
use connector::NamedConnector;
use export::ExportArguments;
use history::HistoryArguments;
use holds::Holds;
use import::ImportArguments;
use moves::Move;
use registry::Registration;
use retire::Retirement;
pub(super) use show::get;
use take_over::TakeOver;

#[derive(Debug, clap::Subcommand)]
pub(super) enum TwinCommand {
    /// Show one twin: its properties, readings and desired values, with lists as tables
    #[command(after_help = "\
Examples:
  kvarter twin get harbour/lamp-1
  kvarter twin get depot/truck-1 --json | jq '.rows.stops[]'
  kvarter twin get harbour/lamp-1 --stale 2s --json | jq .reported.dimmingLevel.value")]
    Get {
        /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
        #[arg(value_parser = crate::device_name::parse)]
        device: DeviceName,
        /// Accept an answer that is at most this old, e.g. 2s, from any replica; without it, the read is linearizable
        #[arg(long, value_name = "AGE", value_parser = duration::parse)]
        stale: Option<Duration>,
    },
    /// Show the history of an attribute, with the actions of people and services, or export history as CSV or Parquet
    History(HistoryArguments),
    /// List twins
    #[command(after_help = "\
Examples:
  kvarter twin list
  kvarter twin list harbour --kind luminaire
  kvarter twin list --district harbour --kind luminaire --where 'dimmingLevel>50' --where powerState=on
  kvarter twin list --kind luminaire --near 56.1525,10.2034,250 --label street=Algade
  kvarter twin list --search Bøgevej
  kvarter twin list --refers-to works/tower-1
  kvarter twin list --connector quay/pumps
  kvarter twin list --box 56.14,10.18,56.16,10.22
  kvarter twin list --kind waste_container --csv --decimal-comma > bins.csv
  kvarter twin list harbour --geojson > harbour.geojson
  kvarter twin list --kind building --parquet > buildings.parquet
  kvarter twin list --json | jq -r .device.name")]
    List {
        /// Only devices of this district, like --district
        #[arg(value_name = "DISTRICT", value_parser = DistrictName::from_typed, conflicts_with = "district")]
        place: Option<DistrictName>,
        #[command(flatten)]
        query: Query,
        #[command(flatten)]
        export: ExportArguments,
        /// Only devices that are out of service
        #[arg(long)]
        out_of_service: bool,
        /// Only devices that are bound to this connector, as DISTRICT/NAME
        #[arg(long, value_name = "CONNECTOR", value_parser = crate::device_name::parse_connector)]
        connector: Option<DeviceName>,
        /// Print at most this many twins
        #[arg(long, value_name = "COUNT")]
        limit: Option<usize>,
        /// Accept answers that are at most this old, e.g. 2s, from any replica; without it, reads are linearizable
        #[arg(long, value_name = "AGE", value_parser = duration::parse)]
        stale: Option<Duration>,
    },
    /// Set properties, place and labels of a twin, or desired values that services cannot change until you release them
    Set(Change),
    /// Release attributes that you have set, so that services control them again; remove properties
    #[command(after_help = "\
Examples:
  kvarter twin release harbour/lamp-1 dimmingLevel
  kvarter twin release harbour/lamp-1 dimmingLevel --priority emergency

It names what still holds the attribute. If nothing does, the device returns to its local control, or gets the safe \
state of its kind. It warns if the device cannot be told. This also releases what a command has set. To release many devices, use `kvarter twin release-all`.")]
    Release {
        /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
        #[arg(value_parser = crate::device_name::parse)]
        device: DeviceName,
        /// Attributes to release
        #[arg(value_name = "ATTRIBUTE", required = true)]
        attributes: Vec<String>,
        /// Release values of this priority
        #[arg(long, value_parser = priority(), default_value = "operator")]
        priority: Priority,
    },
    /// List the values that are held, with their device, holder and end
    #[command(after_help = "\
Examples:
  kvarter twin holds
  kvarter twin holds --all
  kvarter twin holds harbour --kind luminaire --holder command
  kvarter twin holds --priority service --near 56.1525,10.2034,250

Without --all or --priority, it lists values of operators and emergencies, from `twin set` and from commands that have \
succeeded. Settings, such as the limit of an alarm, are not holds.")]
    Holds {
        #[command(flatten)]
        holds: Holds,
        /// Also list the values of services and schedules
        #[arg(long, conflicts_with = "priority")]
        all: bool,
    },
    /// Release the values that are held on all matching devices
    #[command(after_help = "\
Examples:
  kvarter twin release-all --kind luminaire --district harbour --dry-run
  kvarter twin release-all --kind luminaire --where 'dimmingLevel>90' --holder command
  kvarter twin release-all --priority emergency

Without --priority, it releases the values of operators. It is safe to repeat. The exit code is 1 if a device could \
not be released.")]
    ReleaseAll {
        #[command(flatten)]
        holds: Holds,
        /// Release nothing; show what would be released
        #[arg(long)]
        dry_run: bool,
    },
    /// Become the holder of the values that somebody else holds on a device, without changing them
    TakeOver(TakeOver),
    /// Give devices to a connector, which then is the only one that serves and steers them
    Bind(Bind),
    /// Give a device a new sensor or meter; its twin, history and counters continue
    #[command(after_help = "\
Examples:
  kvarter twin exchange quay/bin-7 --sensor 24E124136B324566
  kvarter twin exchange quay/meter-1 --old waterConsumption=1204.6 --new waterConsumption=0.2
  kvarter twin exchange schools/library --sensor 70412 --at '2026-12-01 09:30'
  kvarter twin exchange quay/meter-1 --correct --old waterConsumption=1204.7

`kvarter twin get` on a connector lists its unknown senders. A correction changes the total, and the use in history and exports.
If a new meter keeps the address, enter the exchange before the new meter reports.")]
    Exchange(sensor::Exchange),
    /// Take a device or a station out of service: it gets no new values or commands, and raises none of its usual alarms
    #[command(after_help = "\
Examples:
  kvarter twin take-out quay/pump-1 --station --dry-run
  kvarter twin take-out quay/pump-1 --station --note 'New impeller' --for 2d --keep all --hand-back pump-2

This is no safety lock-out. Repeat the command to change the note or the end, or to hand a kept hold back.")]
    TakeOut(TakeOut),
    /// Put a device or a station back in service, with its alarms; this can start a pump
    #[command(after_help = "\
Examples:
  kvarter twin put-back quay/pump-1 --station")]
    PutBack(RepairedDevices),
    /// Let Kvarter steer a plant again after an override on site, or accept its new equipment; this can start a pump
    Confirm(PlantConfirmation),
    /// Keep a service from steering devices, so that they follow their schedules or their own control
    #[command(after_help = "\
Examples:
  kvarter twin exempt square/star-1 square/star-2 --from lighting
  kvarter twin exempt square/star-1 --from lighting --undo")]
    Exempt(Exemption),
    /// Register a device, or update the place, title, labels and properties of a registered one
    #[command(after_help = "\
Examples:
  kvarter twin register harbour/lamp-9 --kind luminaire --at 56.15,10.21 --label street=Algade
  kvarter twin register works/tower-1 --kind water_tank --title Vandtårnet capacity=500
  kvarter twin register works/pump-1 --kind water_pump tank=tower-1
  kvarter twin register quay/bin-7 --kind waste_container --connector city/lorawan --address 24E124136B324566
  kvarter twin register harbour/order-7 --kind work_order --at 56.15,10.21 status=open

`kvarter kind get KIND` shows the properties of a kind; a record, such as this work order, takes all its attributes. \
Registering again replaces the place and the labels, and keeps the title and the properties that you leave out. \
`kvarter twin set` changes one of them and keeps the rest. To act as the lamp, run `kvarter device harbour/lamp-9`.")]
    Register(Registration),
    /// Declare that devices such as the meters of schools are not personal, or that they are after all
    Declare(declare::Declaration),
    /// Erase a device's readings for good, for a period or altogether
    EraseReadings(erase_readings::ReadingsErasure),
    /// Register the devices in a CSV file, a workbook or GeoJSON, with their properties
    Import(ImportArguments),
    /// Remove labels or titles from all matching devices
    Unlabel(unlabel::Unlabel),
    /// Rename a device, or move devices to another district, with their history, references and schedules
    #[command(after_help = "\
Examples:
  kvarter twin move harbour/lamp-9 --to harbour/lamp-10
  kvarter twin move harbour/well harbour/pump-1 --to quay --dry-run
  kvarter twin move --district north --to quay --prefix north- --with-holds --yes

It lists what is affected and asks for confirmation. Without a terminal, it needs --yes. Repeat it after a failure. \
The exit code is 1 if something blocks the move.")]
    Move(Move),
    /// Remove a device, or all matching devices, with their twins and open commands
    #[command(after_help = "\
Examples:
  kvarter twin retire harbour/lamp-9
  kvarter twin retire --district harbour --kind luminaire --label street=Algade
  kvarter twin retire --district harbour --yes

For a selection, it shows how many devices match and asks for confirmation. Without a terminal, it needs --yes. A \
selection matches services and records only if --kind names their kind. It is safe to repeat. The exit code is 1 if \
a device could not be retired.

A service whose last device is retired is retired too: it leaves `kvarter service list`, and reports keep its gains.")]
    Retire(Retirement),
}

impl Call for TwinCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            TwinCommand::Get { device, stale } => get(&device, stale.unwrap_or_default(), client, output).await,
            TwinCommand::History(arguments) => arguments.run(client, output).await,
            TwinCommand::List { place, query, export, out_of_service, connector, limit, stale } => {
                let mut selection = query.selection(client).await?;
                selection.filter.out_of_service = out_of_service;
                if let Some(connector) = Box::pin(NamedConnector::find(connector.as_ref(), client)).await? {
                    selection.filter.connector = connector.name.to_string();
                    if let Some(warning) = connector.warning() {
                        writeln!(io::stderr(), "warning: {warning}")?;
                    }
                }
                let district = place.or(selection.district);
                let staleness_max = stale.unwrap_or_default();
                let selection = TwinSelection { district, staleness_max, ..selection };
                let limit = limit.unwrap_or(usize::MAX);
                if export.is_wanted() {
                    export.run(selection, limit, client, output).await
                } else {
                    list(selection, limit, client, output).await
                }
            }
            TwinCommand::Set(change) => change.run(client, output).await,
            TwinCommand::Release { device, attributes, priority } => {
                release::run(&device, &attributes, priority, client, output).await
            }
            TwinCommand::Holds { holds, all } => holds.list(all, client, output).await,
            TwinCommand::ReleaseAll { holds, dry_run } => holds.release(dry_run, client, output).await,
            TwinCommand::TakeOver(holds) => Box::pin(holds.run(client, output)).await,
            TwinCommand::Bind(bind) => Box::pin(bind.run(client, output)).await,
            TwinCommand::Exchange(exchange) => exchange.run(client, output).await,
            TwinCommand::TakeOut(step) => step.run(client, output).await,
            TwinCommand::PutBack(devices) => devices.put_back(client, output).await,
            TwinCommand::Confirm(plants) => Box::pin(plants.run(client, output)).await,
            TwinCommand::Exempt(exemption) => exemption.run(client, output).await,
            TwinCommand::Register(registration) => Box::pin(registration.run(client, output)).await,
            TwinCommand::Declare(declaration) => Box::pin(declaration.run(client, output)).await,
            TwinCommand::EraseReadings(erasure) => Box::pin(erasure.run(client, output)).await,
            TwinCommand::Import(arguments) => Box::pin(arguments.run(client, output)).await,
            TwinCommand::Unlabel(labels) => Box::pin(labels.run(client, output)).await,
            TwinCommand::Move(devices) => devices.run(client, output).await,
            TwinCommand::Retire(retirement) => retirement.run(client, output).await,
        }
    }
}

/// `command 5f3a of client:anna`
pub(super) fn holder(desired: &DesiredValue) -> String {
    let holder = if desired.holder.is_empty() { "a former holder" } else { &desired.holder };
    if desired.caller.is_empty() { holder.to_owned() } else { format!("{holder} of {}", desired.caller) }
}

/// The fields of desired values that can name a person.
pub(super) fn authors<'a>(
    values: impl IntoIterator<Item = &'a mut DesiredValue>,
) -> impl Iterator<Item = &'a mut String> {
    values.into_iter().flat_map(|value| [&mut value.holder, &mut value.caller])
}

/// `at 93 by client:anna (operator) until 2026-12-17 20:00:00+01:00`, where `value` is the 93.
pub(crate) fn hold_text(desired: &DesiredValue, value: &str, zone: &TimeZone) -> String {
    let priority = json::priority(desired.priority()).to_lowercase();
    let value = match desired.bound() {
        Bound::Unspecified => format!("at {value}"),
        Bound::AtMost => format!("at most {value}"),
        Bound::AtLeast => format!("at least {value}"),
    };
    let holder = holder(desired);
    let until =
        desired.until_time.map(|until| format!(" until {}", time::show_message(until, zone))).unwrap_or_default();
    format!("{value} by {holder} ({priority}){until}")
}

fn labels(device: &Device) -> String {
    device.labels.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ")
}

/// Whether a service is running, or since when it is not.
pub(super) fn running(activity: &ServiceActivity, zone: &TimeZone) -> String {
    let since = activity.step_time.map(|time| format!(" since {}", time::show_message(time, zone))).unwrap_or_default();
    if activity.running { "running".to_owned() } else { format!("not running{since}") }
}

async fn list(selection: TwinSelection, limit: usize, client: &Client, output: Output) -> anyhow::Result<()> {
    let mut pages = client.twins(selection.clone());
    let mut left = limit;
    let mut table = Table::new(&["DEVICE", "KIND", "TITLE", "CONNECTED", "PLACE", "LABELS", "VALUES"]);
    let kinds = if output.is_json() { Vec::new() } else { client.kinds().await? };
    let zone = time::shown_zone(client, output).await;
    while left > 0 {
        let Some(mut twins) = pages.next().await? else { break };
        twins.retain(|twin| matches::has_connector(twin, &selection));
        for twin in twins.iter().take(left) {
            if output.is_json() {
                output.json(&json::twin(twin))?;
            } else {
                list_row(twin, &kinds, &zone, &mut table);
            }
        }
        left = left.saturating_sub(twins.len());
    }
    if !output.is_json() {
        output.line(&table)?;
        if table.is_empty()
            && let Some(hint) = matches::label_hint(&selection, client).await
        {
            writeln!(io::stderr(), "note: {hint}")?;
        }
    }
    Ok(())
}

fn list_row(twin: &Twin, kinds: &[Kind], zone: &TimeZone, table: &mut Table) {
    let device = twin.device.clone().unwrap_or_default();
    let connected = match &twin.activity {
        Some(activity) if activity.running => "running",
        None if twin.is_connected() => "yes",
        Some(_) | None => "no",
    };
    let name = short(&device.name);
    let place = device.location.as_ref().map(value::place).unwrap_or_default();
    let kind = kinds.iter().find(|kind| kind.name == device.kind);
    let is_device = kind.is_some_and(|kind| kind.class() == KindClass::Device);
    let is_only_desired = |attribute: &str| {
        is_device
            && !device.properties.contains_key(attribute)
            && twin.reported.iter().all(|it| it.attribute != attribute)
    };
    let attributes = kind.into_iter().flat_map(|kind| &kind.attributes);
    let values = attributes
        .filter(|attribute| attribute.name != kvarter_control::REASON || !attribute.derived)
        .filter_map(|attribute| {
            let value = show::brief(attribute, twin.value(&attribute.name)?, zone);
            let mark = if is_only_desired(&attribute.name) { " (desired)" } else { "" };
            Some(format!("{}={value}{mark}", attribute.name))
        });
    let remarks = availability::remarks(twin, zone).into_iter().map(|remark| format!("({remark})"));
    let values = remarks.chain(values).collect::<Vec<_>>().join(" ");
    table.row([&name, &device.kind, &device.title(), &connected, &place, &labels(&device), &values]);
}
