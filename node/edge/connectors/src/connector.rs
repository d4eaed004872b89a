//! The trait that each connector implements, and the shared tasks that run beside it: committing incoming messages,
//! reporting health, and delivering orders (commands and desired values) for devices. `part.rs` starts and stops a
//! connector.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use kvarter_api::v1::Kind;
use kvarter_api::{ApiError, Client, Confirmation, Deliveries, Delivery, DeviceName, HandBackOptions};
use kvarter_kit::part::{Context, Grant, Inspection, Placement};
use kvarter_trace::Span;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::bindings::watch::BindingWatch;
use crate::directory::Directory;
use crate::health::Health;
use crate::intake::{self, Intake};
use crate::lease::Lease;
use crate::naming::Naming;
use crate::observation::{Address, Message, similar};
use crate::promises;
use crate::trace::OrderTrace;

/// How long a stopping connector may take to commit and acknowledge the messages it has received. The final status
/// report to its twin gets the same time again.
pub(crate) const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of commands that wait to be sent to devices; further commands fail. Desired values are never dropped.
pub(crate) const ORDERS_MAX: usize = 65_536;
/// The district for a connector's twin if no `--district` is given.
pub(crate) const CITY: &str = "city";

/// The kinds of devices, by name.
pub(crate) type Kinds = BTreeMap<String, Arc<Kind>>;

/// A source of device messages, such as an MQTT broker or a Modbus line.
pub(crate) trait Connector {
    fn describe(&self) -> Description;

    /// Returns the roles that the connector needs in addition to `gateway`, given the `district` of its twin.
    fn grants(&self, _district: &str) -> Vec<Grant> {
        Vec::new()
    }

    /// Returns whether the connector can send a release: the notice that a desired value has ended and that the device
    /// is back under its local control. With `Confirmation::Explicit`, the connector calls `Gateway::confirm_release`
    /// for each release that it has sent to a device.
    fn hand_back(&self) -> HandBackOptions {
        HandBackOptions { confirmation: Confirmation::Impossible, outage_max: None }
    }

    /// Checks the connector's settings against the cluster's kinds, before anything is changed.
    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()>;

    /// Tests the connection by calling the source once, if the connector calls out at all. The call stores nothing and
    /// does not disturb a running connector.
    async fn probe(&self) -> anyhow::Result<()> {
        Ok(())
    }

    /// See [`kvarter_kit::part::Part::inspect`]. `cluster` has a client and the connector's name, if [`Connector::check`]
    /// has passed.
    async fn inspect(self, _cluster: Option<(Client, DeviceName)>) -> Inspection
    where
        Self: Sized,
    {
        Inspection::default()
    }

    /// Reads any further data that the connector needs from the cluster. Also called for a dry run (`--try`).
    async fn load(&mut self, _client: &Client, _naming: &Naming) -> anyhow::Result<()> {
        Ok(())
    }

    /// Parses the messages in the recording that was passed to `--try`.
    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>>;

    /// Submits messages until `kit.stop` is cancelled, then finishes the messages in flight. Failures of the source are
    /// reported to `kit.health` and retried. Returning an error ends the connector.
    async fn run(self, kit: Kit<'_>) -> anyhow::Result<()>;
}

#[derive(Default)]
pub(crate) struct Description {
    /// The default of `--name`.
    pub(crate) name: String,
    /// What the connector speaks with its devices, such as `modbus`. Empty if it only calls a provider of data.
    pub(crate) protocol: &'static str,
    /// A human-readable description of the source. It must not contain secrets.
    pub(crate) source: String,
    /// Whether messages name their district, so that `--district` is not needed.
    pub(crate) has_districts: bool,
    /// Additional districts that the connector's settings refer to.
    pub(crate) also_in: Vec<String>,
    /// The name of the connector's single device, if the settings specify one.
    pub(crate) device: Option<String>,
    /// The kind of all devices that the connector registers.
    pub(crate) kind: Option<String>,
    /// Whether the connector can only serve devices of `kind`.
    pub(crate) has_fixed_kind: bool,
    /// Another kind of which it registers twins, besides `kind`.
    pub(crate) further_kind: Option<&'static str>,
    /// If not empty, the connector serves the already registered devices of these kinds and registers no new ones.
    pub(crate) served_kinds: Vec<String>,
    /// Set if the connector polls its devices at tags, which are the addresses in their bindings. It names the label that
    /// gives a device its tag if a person has stated none. Such a connector never binds a device by itself.
    pub(crate) address_label: Option<&'static str>,
    /// The named levels of a device's topic, besides its id, that decide where its orders go.
    pub(crate) levels: Vec<String>,
    /// Whether the connector finds registered devices of any kind by itself, so that their bindings need no address.
    pub(crate) has_no_senders: bool,
    /// Whether messages identify the physical sensor, which can be replaced while the device stays the same.
    pub(crate) has_sensor_ids: bool,
    /// Whether messages can report that a device is offline.
    pub(crate) has_availability: bool,
    /// Whether the connector returns devices to their local control when it stops. It can do that even if it has lost
    /// its lease (the right to act as this connector) or cannot reach the cluster.
    pub(crate) releases_at_stop: bool,
    /// How old its devices' readings may be when they arrive, such as those in a nightly file.
    pub(crate) expected_delay: Option<Duration>,
    pub(crate) placement: Placement,
    pub(crate) listen: Option<SocketAddr>,
    /// The key of the directory that the connector works in, if it has one. Each server has its own, unless it is shared.
    pub(crate) directory_key: Option<&'static str>,
}

/// What a running connector can use.
pub(crate) struct Kit<'a> {
    /// The connector's own twin.
    pub(crate) twin: &'a DeviceName,
    pub(crate) directory: &'a Directory<'a>,
    pub(crate) intake: Intake,
    pub(crate) health: Health,
    /// Commands and desired values to send to devices. A connector that cannot send drops this receiver at once, so
    /// that commands fail with that reason. Other connectors must read it continuously, and keep each device's latest
    /// desired values until the device has received them.
    pub(crate) orders: mpsc::Receiver<Order>,
    /// Cancelled when the connector should stop. A connector that finds that another instance has taken over from it
    /// cancels the token itself, so that its exit does not count as a failure.
    pub(crate) stop: CancellationToken,
    /// The lease that allows this server to run the connector. All writes to the cluster wait while it is not held.
    pub(crate) lease: &'a Lease,
}

/// What the cluster wants sent to the device at `address`: a command, or desired values and releases (notices that a
/// desired value has ended).
pub(crate) struct Order {
    pub(crate) address: Address,
    pub(crate) delivery: Delivery,
    pub(crate) trace: OrderTrace,
}

/// Looks up a device kind by a name that a user typed. The error suggests similar names.
pub(crate) fn kind_named<'k>(kinds: &'k Kinds, typed: &str) -> Result<&'k Arc<Kind>, String> {
    kinds.get(typed).or_else(|| kinds.get(&plain_kind(typed))).ok_or_else(|| {
        let hint = similar(typed, kinds.keys().map(String::as_str));
        format!("there is no kind of device `{typed}`{hint}; see `kvarter kind list`")
    })
}

/// Normalises a kind name that a user typed: lower case, with underscores for hyphens and spaces.
pub(crate) fn plain_kind(typed: &str) -> String {
    typed.to_lowercase().replace(['-', ' '], "_")
}

/// Runs the connector until it stops or one of its accompanying tasks fails. These tasks commit its incoming
/// messages, watch its bindings, report its health and its missing inputs, and pass it commands and desired values.
pub(crate) async fn serve(
    connector: impl Connector,
    twin: &DeviceName,
    directory: &Directory<'_>,
    naming: Naming,
    watch: BindingWatch,
    deliveries: Deliveries,
    context: &Context,
) -> anyhow::Result<()> {
    let Directory { client, gateway, health, .. } = *directory;
    let (intake, submissions) = Intake::new(client.clock().clone());
    let (orders_tx, orders) = mpsc::channel(ORDERS_MAX);
    let (listings_tx, listings) = mpsc::channel(1);
    let lease = Lease(context.lease.clone());
    let releases_at_stop = connector.describe().releases_at_stop;
    let stopping = async {
        context.stop.cancelled().await;
        if releases_at_stop {
            return sleep(STOP_TIMEOUT).await;
        }
        // Stop waiting early if the lease is lost, because received messages can then no longer be committed.
        drop(timeout(STOP_TIMEOUT, lease.lost()).await);
    };
    let stop = context.stop.clone();
    // Pass a clone of `intake`, so that the queue of messages to commit stays open while the connector ends.
    let kit = Kit { twin, directory, intake: intake.clone(), health: health.clone(), orders, stop, lease: &lease };
    let running = pin!(connector.run(kit));
    let failed = tokio::select! {
        ended = running => return ended,
        () = stopping => return Ok(()),
        Err(failed) = intake::run(submissions, listings, directory, naming) => failed,
        never = watch.run(directory, listings_tx) => match never {},
        never = promises::declare(directory) => match never {},
        never = directory.freeze_guard.keep_ticking() => match never {},
        Err(failed) = health.report(client, gateway) => failed,
        Err(failed) = pass_orders(deliveries, directory, orders_tx) => failed.into(),
    };
    Err(failed)
}

/// Forwards commands and desired values from the cluster to the connector. Those for a device that is still being
/// attached to the gateway session are set aside. They must not delay other devices, because attaching can take as long
/// as a cluster outage.
async fn pass_orders(
    mut deliveries: Deliveries,
    directory: &Directory<'_>,
    orders: mpsc::Sender<Order>,
) -> Result<!, ApiError> {
    let mut early: Vec<(DeviceName, Delivery, OrderTrace)> = Vec::new();
    loop {
        tokio::select! {
            // The deliveries that were set aside come first, so that no later delivery overtakes them.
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
                let is_early = !directory.is_member(&device) || early.iter().any(|(other, ..)| *other == device);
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
