//! What a connector has to provide, and the parts of the kit that run beside it. `part.rs` starts and stops it.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use kvarter_api::v1::Kind;
use kvarter_api::{ApiError, Client, Confirmation, Deliveries, Delivery, DeviceName, HandBackOptions};
use kvarter_kit::part::{Context, Grant, Placement};
use kvarter_trace::Span;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::directory::Directory;
use crate::health::Health;
use crate::intake::{self, Intake};
use crate::lease::Lease;
use crate::naming::Naming;
use crate::observation::{Address, Message, similar};
use crate::trace::OrderTrace;

/// Time for committing and acknowledging what has arrived, and again for the last report of the connector's twin.
pub(crate) const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Commands that wait for the transport; further ones fail. Desired values are never dropped.
pub(crate) const ORDERS_MAX: usize = 65_536;
/// The district of the twin of a connector that has none.
pub(crate) const CITY: &str = "city";

/// The kinds of devices, by name.
pub(crate) type Kinds = BTreeMap<String, Arc<Kind>>;

/// A source of messages.
pub(crate) trait Connector {
    fn describe(&self) -> Description;

    /// The roles that it needs beside `gateway`, if its twin is in `district`.
    fn grants(&self, _district: &str) -> Vec<Grant> {
        Vec::new()
    }

    /// Whether it can tell its devices that a hold has ended. With `Confirmation::Explicit`, it calls
    /// `Gateway::confirm_release` for each release that a device has been told.
    fn hand_back(&self) -> HandBackOptions {
        HandBackOptions { confirmation: Confirmation::Impossible, outage_max: None }
    }

    /// Checks the connector's settings against the cluster's kinds, before anything is changed.
    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()>;

    /// Calls its source once, if it has one to call. It stores nothing, and does not disturb a connector that runs.
    async fn probe(&self) -> anyhow::Result<()> {
        Ok(())
    }

    /// Reads what else it needs of the cluster, also for `--try`.
    async fn load(&mut self, _client: &Client, _naming: &Naming) -> anyhow::Result<()> {
        Ok(())
    }

    /// The messages in the file of `--try`.
    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>>;

    /// Submits messages until `kit.stop` is cancelled, then settles those in flight. A source that fails is reported
    /// to `kit.health` and tried again; an error ends the connector.
    async fn run(self, kit: Kit<'_>) -> anyhow::Result<()>;
}

#[derive(Default)]
pub(crate) struct Description {
    /// The default of `--name`.
    pub(crate) name: String,
    /// For people; without secrets.
    pub(crate) source: String,
    /// Whether messages name their district, so that `--district` is not needed.
    pub(crate) has_districts: bool,
    /// Further districts that the settings name.
    pub(crate) also_in: Vec<String>,
    /// The name of its device, if the settings say it.
    pub(crate) device: Option<String>,
    /// That of all devices that it registers.
    pub(crate) kind: Option<String>,
    /// It can serve no device of another kind.
    pub(crate) has_fixed_kind: bool,
    /// If there are any, it serves the registered devices of these kinds, and registers none.
    pub(crate) served_kinds: Vec<String>,
    /// Messages name their sensor, which people can exchange.
    pub(crate) has_sensor_ids: bool,
    /// Messages may say that a device is offline.
    pub(crate) has_availability: bool,
    /// Its stop hands devices back, which needs neither the lease nor the cluster.
    pub(crate) releases_at_stop: bool,
    pub(crate) placement: Placement,
    pub(crate) listen: Option<SocketAddr>,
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
    /// A connector that finds a successor cancels it itself, so that its end is no failure.
    pub(crate) stop: CancellationToken,
    /// While it is not held, all writes to the cluster wait.
    pub(crate) lease: &'a Lease,
}

/// A command, or desired values and releases, for the device at `address`.
pub(crate) struct Order {
    pub(crate) address: Address,
    pub(crate) delivery: Delivery,
    pub(crate) trace: OrderTrace,
}

/// The kind that a user has typed.
pub(crate) fn kind_named<'k>(kinds: &'k Kinds, typed: &str) -> Result<&'k Arc<Kind>, String> {
    kinds.get(typed).or_else(|| kinds.get(&plain_kind(typed))).ok_or_else(|| {
        let hint = similar(typed, kinds.keys().map(String::as_str));
        format!("there is no kind of device `{typed}`{hint}; see `kvarter kind list`")
    })
}

/// A typed name as kinds have it.
pub(crate) fn plain_kind(typed: &str) -> String {
    typed.to_lowercase().replace(['-', ' '], "_")
}

/// Runs the connector beside the parts of the kit, until it has stopped or one of them fails.
pub(crate) async fn serve(
    connector: impl Connector,
    twin: &DeviceName,
    directory: &Directory<'_>,
    naming: Naming,
    deliveries: Deliveries,
    context: &Context,
) -> anyhow::Result<()> {
    let Directory { client, gateway, health, .. } = *directory;
    let (intake, submissions) = Intake::new(client.clock().clone());
    let (orders_tx, orders) = mpsc::channel(ORDERS_MAX);
    let lease = Lease(context.lease.clone());
    let releases_at_stop = connector.describe().releases_at_stop;
    let stopping = async {
        context.stop.cancelled().await;
        if releases_at_stop {
            return sleep(STOP_TIMEOUT).await;
        }
        // Without the lease, nothing that has arrived can be committed.
        drop(timeout(STOP_TIMEOUT, lease.lost()).await);
    };
    let stop = context.stop.clone();
    // The clone keeps the intake open while the connector ends.
    let kit = Kit { twin, directory, intake: intake.clone(), health: health.clone(), orders, stop, lease: &lease };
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
    let mut early: Vec<(DeviceName, Delivery, OrderTrace)> = Vec::new();
    loop {
        tokio::select! {
            // First, so that no later delivery overtakes them.
            biased;
            () = directory.attached(), if !early.is_empty() => {
                for (device, delivery, trace) in early.drain(..) {
                    pass_order(&device, delivery, trace, directory, &orders).await?;
                }
            }
            delivery = deliveries.next() => {
                let delivery = delivery?;
                let (device, span) = match &delivery {
                    Delivery::Command(command) => (command.device.clone(), Span::remote(&command.traceparent)),
                    Delivery::Desired { device, .. } => (device.clone(), deliveries.take_span()),
                    _ => continue,
                };
                let trace = OrderTrace::new(span);
                let is_early = directory.contact(&device).is_none() || early.iter().any(|(other, ..)| *other == device);
                if is_early {
                    early.push((device, delivery, trace));
                } else {
                    pass_order(&device, delivery, trace, directory, &orders).await?;
                }
            }
        }
    }
}

async fn pass_order(
    device: &DeviceName,
    delivery: Delivery,
    mut trace: OrderTrace,
    directory: &Directory<'_>,
    orders: &mpsc::Sender<Order>,
) -> Result<(), ApiError> {
    if let Some(contact) = directory.contact(device)
        && let Ok(permit) = orders.reserve().await
    {
        permit.send(Order { address: contact.address, delivery, trace });
        return Ok(());
    }
    let reason = format!("this connector cannot send to {}", device.short());
    trace.refuse("not_served", || directory.health.count_unsent("a message to a device", &reason));
    if let Delivery::Command(command) = delivery {
        directory.gateway.complete(&command, Err("its connector cannot send to it".to_owned())).await?;
    }
    Ok(())
}
