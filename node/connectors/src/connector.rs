//! What a connector has to provide, and its life: checks at the start, the parts of the kit that run beside it, and an
//! orderly stop.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Kind, Point};
use kvarter_api::{ApiError, Client, Confirmation, Deliveries, Delivery, DeviceName, Gateway, HandBackOptions};
use kvarter_conventions::name_part;
use kvarter_kit::{ConnectionArguments, OUTAGE_MAX, log, stop_signal, town, warn_of_admin};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::directory::Directory;
use crate::dry_run;
use crate::health::Health;
use crate::intake::{self, Intake};
use crate::naming::{CONNECTOR_LABEL, Naming, Template, is_for_sources};
use crate::observation::{Address, Message, similar};

/// Time for committing and acknowledging what has arrived, and again for the last report of the connector's twin.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Commands that wait for the transport; further ones fail. Desired values are never dropped.
pub(crate) const ORDERS_MAX: usize = 65_536;
/// The district of the twin of a connector that has none.
pub(crate) const CITY: &str = "city";

/// The kinds of devices, by name.
pub(crate) type Kinds = BTreeMap<String, Arc<Kind>>;

/// A source of messages.
pub(crate) trait Connector {
    fn describe(&self) -> Description;

    /// The name of its device, if the settings say it.
    fn device(&self) -> Option<&str> {
        None
    }

    /// Whether it can tell its devices that a hold has ended. With `Confirmation::Explicit`, it calls
    /// `Gateway::confirm_release` for each release that a device has been told.
    fn hand_back(&self) -> HandBackOptions {
        HandBackOptions { confirmation: Confirmation::Impossible, outage_max: None }
    }

    /// Checks the connector's settings against the cluster's kinds, before anything is changed.
    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()>;

    /// Reads what else it needs of the cluster, also for `--try`.
    async fn load(&mut self, _client: &Client, _naming: &Naming) -> anyhow::Result<()> {
        Ok(())
    }

    /// The messages in the file of `--try`.
    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>>;

    /// Submits messages until `kit.stop` is cancelled, then settles those in flight. A source that fails is reported
    /// to `kit.health` and tried again; an error ends the process.
    async fn run(self, kit: Kit<'_>) -> anyhow::Result<()>;
}

pub(crate) struct Description {
    /// The default of `--name`.
    pub(crate) name: String,
    /// For people; without secrets.
    pub(crate) source: String,
    /// Whether messages name their district, so that `--district` is not needed.
    pub(crate) has_districts: bool,
}

/// What a running connector can use.
pub(crate) struct Kit<'a> {
    /// The connector's own twin.
    pub(crate) twin: &'a DeviceName,
    pub(crate) directory: &'a Directory<'a>,
    pub(crate) intake: Intake,
    pub(crate) health: Health,
    /// A connector that cannot send to its devices drops this at once; their commands then fail with that reason.
    /// Others read it at all times, and keep the latest desired values of each device until the device has them.
    pub(crate) orders: mpsc::Receiver<Order>,
    pub(crate) stop: CancellationToken,
}

/// A command, or desired values and releases, for the device at `address`.
pub(crate) struct Order {
    pub(crate) address: Address,
    pub(crate) delivery: Delivery,
}

#[derive(Debug, clap::Args)]
pub(crate) struct CommonArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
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
    /// Find devices by the value of this label, such as `deveui`, instead of by their names. Implies --no-register
    #[arg(long, value_name = "LABEL", global = true)]
    id_label: Option<String>,
    /// Show what the recorded messages in FILE would become, and change nothing; `-` is standard input
    #[arg(long = "try", value_name = "FILE", global = true)]
    recorded: Option<PathBuf>,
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

/// The twin of the connector `name`. It leaves that name to a `device` that has it, too.
fn twin_name(district: Option<&str>, name: &str, device: Option<&str>) -> anyhow::Result<DeviceName> {
    let is_taken = device.is_some_and(|device| name_part(device) == name);
    let name = if is_taken { format!("{name}-connector") } else { name.to_owned() };
    DeviceName::new(district.unwrap_or(CITY), &name).context("--district or --name")
}

/// The kind that a user has typed.
pub(crate) fn kind_named<'k>(kinds: &'k Kinds, typed: &str) -> Result<&'k Arc<Kind>, String> {
    kinds.get(typed).or_else(|| kinds.get(&typed.to_lowercase().replace(['-', ' '], "_"))).ok_or_else(|| {
        let hint = similar(typed, kinds.keys().map(String::as_str));
        format!("there is no kind of device `{typed}`{hint}; see `kvarter kind list`")
    })
}

impl CommonArguments {
    pub(crate) fn is_dry_run(&self) -> bool {
        self.recorded.is_some()
    }

    pub(crate) fn run(&self, connector: impl Connector) -> anyhow::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(Box::pin(async {
            let client = self.connection.connect_for_outages(OUTAGE_MAX).await?;
            tokio::select! {
                ended = self.start(connector, &client) => ended,
                never = self.connection.follow_certificate(&client) => match never {},
                never = town::log_refusals(&client) => match never {},
            }
        }))
    }

    async fn start(&self, mut connector: impl Connector, client: &Client) -> anyhow::Result<()> {
        let kinds = client.kinds().await?.into_iter().filter(is_for_sources);
        let kinds: Kinds = kinds.map(|kind| (kind.name.clone(), Arc::new(kind))).collect();
        connector.check(&kinds)?;
        let description = connector.describe();
        let knows_districts = self.district.is_some() || description.has_districts || self.id_label.is_some();
        ensure!(knows_districts, "say where the devices are: --district NAME");
        let district = self.district.as_deref().map(name_part);
        let name = name_part(self.name.as_ref().unwrap_or(&description.name));
        let twin = twin_name(district.as_deref(), &name, connector.device())?;
        let mut labels: BTreeMap<_, _> = self.labels.iter().cloned().collect();
        labels.insert(CONNECTOR_LABEL.to_owned(), name);
        let registers = !self.no_register && self.id_label.is_none();
        let template = Template { labels: labels.clone(), location: self.at, registers };
        let naming = Naming::new(district, description.has_districts, self.id_label.clone(), kinds, template);
        connector.load(client, &naming).await?;
        if let Some(file) = &self.recorded {
            return dry_run::run(file, &connector, naming, client).await;
        }
        town::adopt(client).await?;
        warn_of_admin(client, "a connector", "gateway").await;
        let (gateway, deliveries) = Gateway::open_with(client, connector.hand_back()).await?;
        let health = Health::register(client, &gateway, &twin, labels, &description.source).await?;
        let directory = Directory::new(client, &gateway, &health);
        directory.attach_known(&naming).await?;
        for other in naming.stopped_connectors(client, &description.source).await? {
            log(format_args!(
                "warning: the connector `{other}` has served this source. If it had devices, start this one with \
                 `--name {other}`, or they get no releases before their next message. Otherwise retire its twin"
            ));
        }
        log(format_args!("{}: {}; see `kvarter twin get {}`", twin.short(), description.source, twin.short()));
        let ended = serve(connector, &twin, &directory, naming, deliveries).await;
        drop(timeout(STOP_TIMEOUT, health.report_stop(&gateway, ended.as_ref().err())).await);
        gateway.close(STOP_TIMEOUT).await;
        ended
    }
}

/// Runs the connector beside the parts of the kit, until it has stopped or one of them fails.
async fn serve(
    connector: impl Connector,
    twin: &DeviceName,
    directory: &Directory<'_>,
    naming: Naming,
    deliveries: Deliveries,
) -> anyhow::Result<()> {
    let Directory { client, gateway, health, .. } = *directory;
    let (intake, submissions) = Intake::new();
    let (orders_tx, orders) = mpsc::channel(ORDERS_MAX);
    let stop = CancellationToken::new();
    let signal = stop_signal().context("cannot install signal handlers")?;
    let stopping = async {
        signal.await;
        stop.cancel();
        tokio::time::sleep(STOP_TIMEOUT).await;
    };
    // The clone keeps the intake open while the connector ends.
    let kit = Kit { twin, directory, intake: intake.clone(), health: health.clone(), orders, stop: stop.clone() };
    let running = pin!(connector.run(kit));
    let failed = tokio::select! {
        ended = running => return ended,
        () = stopping => return Ok(()),
        Err(failed) = intake::run(submissions, directory, naming) => failed,
        Err(failed) = health.report(client, gateway) => failed,
        Err(failed) = pass_orders(deliveries, directory, orders_tx) => failed.into(),
    };
    Err(failed)
}

/// The deliveries of devices that are being attached wait. They delay no others, since that may last a whole outage.
async fn pass_orders(
    mut deliveries: Deliveries,
    directory: &Directory<'_>,
    orders: mpsc::Sender<Order>,
) -> Result<Infallible, ApiError> {
    let mut early: Vec<(DeviceName, Delivery)> = Vec::new();
    loop {
        tokio::select! {
            // First, so that no later delivery overtakes them.
            biased;
            () = directory.attached(), if !early.is_empty() => {
                for (device, delivery) in early.drain(..) {
                    pass_order(&device, delivery, directory, &orders).await?;
                }
            }
            delivery = deliveries.next() => {
                let delivery = delivery?;
                let device = match &delivery {
                    Delivery::Command(command) => command.device.clone(),
                    Delivery::Desired { device, .. } => device.clone(),
                    _ => continue,
                };
                let is_early = directory.contact(&device).is_none() || early.iter().any(|(other, _)| *other == device);
                if is_early {
                    early.push((device, delivery));
                } else {
                    pass_order(&device, delivery, directory, &orders).await?;
                }
            }
        }
    }
}

async fn pass_order(
    device: &DeviceName,
    delivery: Delivery,
    directory: &Directory<'_>,
    orders: &mpsc::Sender<Order>,
) -> Result<(), ApiError> {
    if let Some(contact) = directory.contact(device)
        && let Ok(room) = orders.reserve().await
    {
        room.send(Order { address: contact.address, delivery });
        return Ok(());
    }
    let reason = format!("this connector cannot send to {}", device.short());
    directory.health.count_unsent("a message to a device", &reason);
    if let Delivery::Command(command) = delivery {
        directory.gateway.complete(&command, Err("its connector cannot send to it".to_owned())).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connector_leaves_its_name_to_a_device_with_the_same_one() {
        let twin = |name, device| twin_name(Some("harbour"), name, device).unwrap().short().to_string();
        assert_eq!(twin("prices", Some("Prices")), "harbour/prices-connector");
        assert_eq!(twin("market", Some("prices")), "harbour/market");
        assert_eq!(twin("prices", None), "harbour/prices");
    }
}
