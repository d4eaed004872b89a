//! The device actors of a shard: starts, notifies, stops and supervises them as [`Slots`] decides, and sends their
//! deliveries.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use kvarter_cluster::NodeId;
use kvarter_conventions::{InDistrict as _, district_of_short};
use ractor::{ActorId, ActorRef};

use crate::runtime::device::{
    Delivered, DeviceActor, DeviceContext, DeviceEvent, DeviceMessage, DeviceReport, PendingDeliveries, Subject,
};
use crate::runtime::shard::delivery::DeliveryOutcome;
use crate::runtime::shard::device_spans::DeviceSpans;
use crate::runtime::shard::outbox::{Outbox, Parcel};
use crate::runtime::shard::slots::{SlotAction, Slots};
use crate::runtime::shard::{ShardContext, ShardMessage};
use crate::runtime::supervision::{ActorStatus, spawn_supervised};
use crate::{CommandState, DeviceNumber, Epoch, ShardState, StreamId, TwinRef, ValueRef, message};

/// Maximum number of failed devices that a shard's status lists by name. The rest are only counted.
const FAILED_NAMED_MAX: usize = 100;

/// A command that has ended.
#[derive(Clone, Copy, Debug)]
pub struct CommandEnd {
    /// The command's final state: `succeeded`, `failed`, `expired` or `cancelled`.
    pub state: &'static str,
    /// Time from issuing the command until it ended.
    pub took: Duration,
}

pub(crate) type CommandObserver = Box<dyn Fn(CommandEnd) + Send + Sync>;

pub(crate) struct Devices {
    ctx: Arc<ShardContext>,
    shard: ActorRef<ShardMessage>,
    slots: Slots<ActorRef<DeviceMessage>>,
    by_actor: HashMap<ActorId, DeviceNumber>,
    outbox: Outbox,
    spans: DeviceSpans,
    /// The number of this leadership, which is the fencing token for deliveries to devices. It is not read from the
    /// shard's state, which may show a later leader's number before this node knows that it is deposed.
    epoch: Epoch,
    /// Failures of actors in this leadership, and the reason for the last one.
    failures: u64,
    last_failure: String,
}

impl Devices {
    pub(crate) fn new(ctx: Arc<ShardContext>, shard: ActorRef<ShardMessage>) -> Self {
        let slots = Slots::new(Arc::clone(&ctx.city.actor_permits));
        Self {
            ctx,
            shard,
            slots,
            by_actor: HashMap::new(),
            outbox: Outbox::default(),
            spans: DeviceSpans::default(),
            epoch: Epoch::default(),
            failures: 0,
            last_failure: String::new(),
        }
    }

    /// Starts the leadership: every device with work gets its actor.
    pub(crate) fn begin(&mut self, epoch: Epoch) {
        self.epoch = epoch;
        let view = self.ctx.handle.view::<ShardState>();
        let live: Vec<_> = view.state.live_devices().collect();
        live.into_iter().for_each(|device| self.touch(device));
        self.spans.take_over(&view.state, self.ctx.now());
    }

    /// Notifies the device's actor that it has work, and starts the actor if necessary.
    pub(crate) fn touch(&mut self, device: DeviceNumber) {
        if let Some(twin) = self.ctx.handle.view::<ShardState>().state.device(device) {
            self.spans.start(twin, self.ctx.now());
        }
        let actions = self.slots.touch(device);
        self.run(actions);
    }

    pub(crate) fn command_ended(&mut self, device: DeviceNumber, id: String) {
        let state = self.measure_command(device, &id);
        self.spans.end_command(device, id, state);
        self.touch_if_present(device);
    }

    /// Passes the final state and the duration of an ended command to the callback set with `City::observe_commands`.
    /// Returns that state, or `None` if the device or the command is no longer known.
    fn measure_command(&self, device: DeviceNumber, id: &str) -> Option<CommandState> {
        let view = self.ctx.handle.view::<ShardState>();
        let twin = view.state.device(device)?;
        let receipt = twin.command(id)?;
        let state = CommandState::from_message(receipt.state)?;
        if let Some(observer) = self.ctx.city.command_observer.get()
            && district_of_short(twin.name()).counts_for_town()
        {
            let took = Duration::from_micros(receipt.state_us.abs_diff(receipt.issued_us));
            observer(CommandEnd { state: state.name(), took });
        }
        Some(state)
    }

    pub(crate) fn on_commit(&mut self) {
        if self.spans.is_checked_at_commit() {
            self.end_desired_spans();
        }
    }

    fn end_desired_spans(&mut self) {
        self.spans.end_desired(&self.ctx.handle.view::<ShardState>().state, self.ctx.now());
    }

    /// Notifies the device's actor of a change, but does not start an actor for that.
    fn touch_if_present(&mut self, device: DeviceNumber) {
        let actions = self.slots.touch_if_present(device);
        self.run(actions);
    }

    pub(crate) fn retired(&mut self, device: DeviceNumber) {
        self.slots.release(device);
        let shard = self.ctx.handle.id();
        let quarantined = &self.ctx.city.counters.quarantined;
        quarantined.send_if_modified(|all| all.get_mut(&shard).is_some_and(|devices| devices.remove(&device)));
        self.touch_if_present(device);
    }

    pub(crate) fn tick(&mut self) {
        self.end_desired_spans();
        let actions = self.slots.tick(self.ctx.now());
        self.run(actions);
    }

    /// Handles an actor that has stopped. Returns `false` if it was not a device actor.
    pub(crate) fn stopped(&mut self, actor: ActorId) -> bool {
        let Some(device) = self.by_actor.remove(&actor) else { return false };
        let actions = self.slots.stopped(device);
        self.run(actions);
        true
    }

    /// Handles an actor that has failed. Returns `false` if it was not a device actor.
    pub(crate) fn failed(&mut self, actor: ActorId, reason: &str) -> bool {
        let Some(device) = self.by_actor.remove(&actor) else { return false };
        tracing::warn!(shard = %self.ctx.handle.id(), %device, reason, "a device's actor failed");
        reason.clone_into(&mut self.last_failure);
        self.fail(device);
        true
    }

    /// Counts the active actors, and names the devices whose actors have failed.
    pub(crate) fn status(&self) -> ActorStatus {
        let view = self.ctx.handle.view::<ShardState>();
        let mut children = vec![ActorStatus::running(format!("{} active", self.by_actor.len()))];
        let failed: Vec<_> = self.slots.failed_devices().collect();
        for (device, state, restarts) in failed.iter().copied().take(FAILED_NAMED_MAX) {
            let name = view.state.identity(device).map_or("", |(name, _)| name).to_owned();
            children.push(ActorStatus { name, state, restarts: restarts.into(), ..ActorStatus::default() });
        }
        if let Some((_, state, _)) = failed.get(FAILED_NAMED_MAX) {
            let name = format!("{} more that have failed", failed.len() - FAILED_NAMED_MAX);
            children.push(ActorStatus { name, state: *state, ..ActorStatus::default() });
        }
        let last_failure = self.last_failure.clone();
        ActorStatus { restarts: self.failures, last_failure, children, ..ActorStatus::running("devices") }
    }

    fn fail(&mut self, device: DeviceNumber) {
        self.failures += 1;
        self.ctx.city.counters.failed.fetch_add(1, Ordering::Relaxed);
        let DeviceContext { now, random } = self.device_ctx();
        let actions = self.slots.failed(device, now, random);
        self.run(actions);
    }

    pub(crate) fn reported(&mut self, report: DeviceReport) {
        let DeviceReport { device, intent } = report;
        let now = self.ctx.now();
        self.slots.reported(device, intent.wake_at, intent.is_idle, now);
        let Some(session) = intent.session.filter(|_| !intent.deliveries.is_empty()) else { return };
        let view = self.ctx.handle.view::<ShardState>();
        let name = view.state.identity(device).map_or("", |(name, _)| name);
        let parcel = |stream: StreamId, subject, delivery| {
            let (stream, name) = (stream.to_message(), name.to_owned());
            let delivery = message::Delivery { stream, device: device.0, delivery: Some(delivery), name };
            Parcel { device, subject, delivery }
        };
        for (subject, mut delivery) in intent.deliveries {
            if let message::delivery::Delivery::Desired(desired) = &mut delivery {
                self.spans.desired_traceparent(device).clone_into(&mut desired.traceparent);
            }
            // Also send the desired values to those of the device's other gateways that track their end times
            // themselves. Without these renewals, they would let the values expire.
            let twin = view.state.recipient(device).filter(|_| subject == Subject::Desired);
            let keeping = twin.into_iter().flat_map(TwinRef::sessions_keeping_holds);
            for (stream, record) in keeping.filter(|(stream, _)| *stream != session.stream) {
                self.outbox.push(record.node, parcel(stream, Subject::Copy(stream), delivery.clone()));
            }
            self.outbox.push(session.node, parcel(session.stream, subject, delivery));
        }
        self.flush();
    }

    /// Handles the outcomes of the deliveries sent to `node`. Returns the commands that reached their connection.
    pub(crate) fn sent(&mut self, node: NodeId, outcomes: Vec<DeliveryOutcome>) -> Vec<(DeviceNumber, String)> {
        self.outbox.sent(node);
        let mut written = Vec::new();
        for DeliveryOutcome { device, subject, delivered } in outcomes {
            if let (Subject::Command(id), Delivered::Written) = (&subject, delivered) {
                written.push((device, id.clone()));
            }
            self.notify(device, DeviceEvent::Delivered(subject, delivered));
        }
        self.flush();
        written
    }

    fn flush(&mut self) {
        let epoch = self.epoch;
        for (node, parcels) in self.outbox.take() {
            let (ctx, shard) = (Arc::clone(&self.ctx), self.shard.clone());
            self.ctx.tasks.spawn(async move {
                let carried = ctx.stop.run_until_cancelled(ctx.carry(node, epoch, parcels)).await;
                if let Some(outcomes) = carried {
                    // If the shard's actor is gone, the outcome is no longer needed.
                    drop(shard.send_message(ShardMessage::Sent { node, outcomes }));
                }
            });
        }
    }

    fn run(&mut self, actions: Vec<SlotAction<ActorRef<DeviceMessage>>>) {
        for action in actions {
            match action {
                SlotAction::Activate(device) => self.activate(device),
                SlotAction::Observe(device, _) => self.observe(device),
                // An error is ignored: if the actor has already ended, supervision reports that.
                SlotAction::Drain(actor) => drop(actor.drain()),
                SlotAction::Quarantine(device) => {
                    let shard = self.ctx.handle.id();
                    self.ctx.city.counters.quarantined.send_modify(|quarantined| {
                        quarantined.entry(shard).or_default().insert(device);
                    });
                    let view = self.ctx.handle.view::<ShardState>();
                    let name = view.state.identity(device).map_or("", |(name, _)| name);
                    tracing::error!(%shard, name, "the device is in quarantine: its actor keeps failing");
                }
            }
        }
    }

    fn activate(&mut self, device: DeviceNumber) {
        match spawn_supervised(DeviceActor, (device, self.shard.clone()), self.shard.get_cell()) {
            Ok(actor) => {
                self.by_actor.insert(actor.get_id(), device);
                self.slots.activated(device, actor);
                self.observe(device);
            }
            Err(error) => {
                tracing::warn!(%device, %error, "a device's actor did not start");
                self.fail(device);
            }
        }
    }

    fn observe(&mut self, device: DeviceNumber) {
        let view = self.ctx.handle.view::<ShardState>();
        let twin = view.state.recipient(device);
        if let (Some(poison), Some(twin)) = (self.ctx.city.config.poison, twin)
            && twin.reported().any(|reported| is_number(reported.value.as_ref(), poison))
        {
            self.notify(device, DeviceEvent::Poisoned);
            return;
        }
        let kind = twin.and_then(|twin| self.ctx.city.catalog.borrow().kind(twin.kind()).cloned());
        let pending = twin.map(|twin| PendingDeliveries::of(twin, kind.as_deref())).unwrap_or_default();
        self.notify(device, DeviceEvent::Observed(pending));
    }

    fn notify(&self, device: DeviceNumber, event: DeviceEvent) {
        if let Some(actor) = self.slots.actor(device) {
            // A send error is ignored: if the actor has ended, supervision reports that, and its replacement gets all
            // pending deliveries.
            drop(actor.send_message(DeviceMessage { event, ctx: self.device_ctx() }));
        }
    }

    fn device_ctx(&self) -> DeviceContext {
        DeviceContext { now: self.ctx.now(), random: self.ctx.random() }
    }
}

/// Lifts the quarantine of this shard's devices when the leadership ends.
impl Drop for Devices {
    fn drop(&mut self) {
        let shard = self.ctx.handle.id();
        self.ctx.city.counters.quarantined.send_if_modified(|quarantined| quarantined.remove(&shard).is_some());
    }
}

fn is_number(value: ValueRef<'_>, number: f64) -> bool {
    matches!(value, ValueRef::Number(value) if value.to_bits() == number.to_bits())
}
