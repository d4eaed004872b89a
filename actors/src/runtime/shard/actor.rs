//! The ractor actor of a shard that this node leads. It carries out the actions that [`WritePath`] returns, and
//! supervises the actors of devices and services.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use kvarter_cluster::{LogIndex, NodeId, ProposeError, Pulse};
use kvarter_conventions::time::SECOND_US;
use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};
use tokio::sync::oneshot;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use crate::runtime::device::DeviceReport;
use crate::runtime::shard::context::ShardContext;
use crate::runtime::shard::defect::{Defect, Recurrences};
use crate::runtime::shard::delivery::DeliveryOutcome;
use crate::runtime::shard::devices::Devices;
use crate::runtime::shard::inbox::ReplyTo;
use crate::runtime::shard::pace::tick_period;
use crate::runtime::shard::services::Services;
use crate::runtime::shard::state::{Action, BatchBounds, DecisionContext, Event, Loss, Submission, Work, WritePath};
use crate::runtime::shard::time::{ShardTime, is_far_ahead};
use crate::runtime::supervision::ActorStatus;
use crate::{Effect, ShardState};

/// Interval at which the shard checks deadlines, expiry, wake-ups and restarts.
const SWEEP_INTERVAL: Duration = Duration::from_millis(200);
/// Maximum size of one log entry of a shard, in bytes.
const PAYLOAD_BYTES_MAX: usize = 1024 * 1024;

pub(crate) enum ShardMessage {
    Submit(Submission<ReplyTo>),
    GatherOver,
    LingerOver,
    Committed(Result<LogIndex, Loss>),
    Confirmed(Result<(), Loss>),
    Sweep,
    /// The leadership was lost, or the node stops: answer the pending requests and end.
    Depose,
    /// Asks for the supervision tree.
    Inspect(oneshot::Sender<ActorStatus>),
    Device(DeviceReport),
    Sent {
        node: NodeId,
        outcomes: Vec<DeliveryOutcome>,
    },
}

/// The actor of a shard that this node leads. It signals a heartbeat (pulse) on every message, including its regular
/// timer messages, so that a hang can be detected.
pub(crate) struct ShardActor(pub(crate) Pulse);

pub(crate) struct Leading {
    ctx: Arc<ShardContext>,
    myself: ActorRef<ShardMessage>,
    write_path: WritePath<ReplyTo>,
    /// The timer that closes the open batch.
    linger: Option<AbortHandle>,
    time: ShardTime,
    /// Counts the panics during sweeps, the regular checks for what has expired, so that they are not all reported.
    recurrences: Recurrences,
    devices: Devices,
    services: Services,
    /// Whether the first entry of this leadership has been applied, and the actor is not shutting down.
    is_acting: bool,
    /// When the first entry of this leadership was applied, in microseconds since 1970.
    since_us: i64,
}

impl Actor for ShardActor {
    type Msg = ShardMessage;
    type State = Leading;
    type Arguments = Arc<ShardContext>;

    async fn pre_start(
        &self,
        myself: ActorRef<ShardMessage>,
        ctx: Arc<ShardContext>,
    ) -> Result<Leading, ActorProcessingErr> {
        let bounds = BatchBounds { linger_max: ctx.city.config.linger_max, payload_bytes_max: PAYLOAD_BYTES_MAX };
        Ok(Leading {
            write_path: WritePath::new(ctx.city.cluster.node(), bounds),
            linger: None,
            time: ShardTime::default(),
            recurrences: Recurrences::default(),
            devices: Devices::new(Arc::clone(&ctx), myself.clone()),
            services: Services::new(Arc::clone(&ctx), myself.clone()),
            is_acting: false,
            since_us: i64::MAX,
            ctx,
            myself,
        })
    }

    async fn post_start(&self, _: ActorRef<ShardMessage>, leading: &mut Leading) -> Result<(), ActorProcessingErr> {
        leading.sweep_later();
        leading.write(Event::Begin);
        Ok(())
    }

    async fn handle(
        &self,
        _: ActorRef<ShardMessage>,
        message: ShardMessage,
        leading: &mut Leading,
    ) -> Result<(), ActorProcessingErr> {
        self.0.beat();
        match message {
            ShardMessage::Submit(submission) => leading.write(Event::Submitted(submission)),
            ShardMessage::GatherOver => leading.write(Event::GatherOver),
            ShardMessage::LingerOver => leading.write(Event::LingerOver),
            ShardMessage::Committed(outcome) => {
                leading.write(Event::Committed(outcome));
                leading.devices.on_commit();
            }
            ShardMessage::Confirmed(outcome) => leading.write(Event::Confirmed(outcome)),
            ShardMessage::Sweep => leading.sweep(),
            ShardMessage::Depose => leading.write(Event::Deposed),
            ShardMessage::Device(report) if leading.is_acting => leading.devices.reported(report),
            ShardMessage::Sent { node, outcomes } => leading.sent(node, outcomes),
            ShardMessage::Inspect(reply) => {
                let status = ActorStatus { children: vec![leading.devices.status()], ..ActorStatus::default() };
                leading.services.inspect(status, reply);
            }
            ShardMessage::Device(_) => {}
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<ShardMessage>,
        event: SupervisionEvent,
        leading: &mut Leading,
    ) -> Result<(), ActorProcessingErr> {
        match event {
            SupervisionEvent::ActorTerminated(actor, _, reason) => {
                if !leading.devices.stopped(actor.get_id()) {
                    leading.services.ended(actor.get_id(), reason.as_deref().unwrap_or("stopped"));
                }
            }
            SupervisionEvent::ActorFailed(actor, error) => {
                let reason = error.to_string();
                if !leading.devices.failed(actor.get_id(), &reason) {
                    leading.services.ended(actor.get_id(), &reason);
                }
            }
            SupervisionEvent::ActorStarted(_) | SupervisionEvent::ProcessGroupChanged(_) => {}
        }
        Ok(())
    }
}

impl Leading {
    fn write(&mut self, event: Event<ReplyTo>) {
        let actions = {
            let (view, catalog) = (self.ctx.handle.view::<ShardState>(), self.ctx.city.catalog.borrow().clone());
            let at = Instant::now();
            if !self.is_acting {
                // The shard's clock normally never runs backwards, but a new leader's first log entry may turn it back.
                // So forget earlier clock readings until that entry is applied.
                self.time = ShardTime::default();
            }
            let calendar = self.ctx.city.cluster.calendar();
            let (cluster_time, confirmed) = calendar.now_and_confirmed();
            let now = self.time.now(cluster_time, view.state.time(), at);
            let mut turns_back_to = None;
            if matches!(event, Event::Begin | Event::Sweep) {
                turns_back_to = calendar.settled().filter(|time| is_far_ahead(now, *time));
            }
            if let (Event::Begin, Some(to)) = (&event, turns_back_to) {
                let by_s = (now.0 - to.0) / SECOND_US;
                tracing::warn!(shard = %self.ctx.handle.id(), by_s, "the shard's time was ahead, and is turned back");
            }
            let ctx = DecisionContext {
                state: &view.state,
                catalog: &catalog,
                limits: &self.ctx.city.limits,
                now,
                confirmed,
                turns_back_to,
                since_us: self.since_us,
                at,
            };
            self.write_path.step(event, &ctx)
        };
        for action in actions {
            self.run(action);
        }
    }

    fn run(&mut self, action: Action<ReplyTo>) {
        match action {
            Action::Gather => self.send_to_self(ShardMessage::GatherOver),
            Action::Linger(time) => {
                let timer = self.send_to_self_after(time, ShardMessage::LingerOver);
                if let Some(earlier) = self.linger.replace(timer) {
                    earlier.abort();
                }
            }
            Action::Propose { payload, is_on_tick, traceparents } => {
                let ctx = Arc::clone(&self.ctx);
                let period = if is_on_tick { tick_period(ctx.city.config.linger_max) } else { Duration::ZERO };
                let pending = ctx.city.proposals.begin(ctx.handle.id(), &traceparents);
                self.later(async move {
                    let outcome = ctx.handle.propose_on_tick(ctx.term, payload, period).await;
                    let outcome = outcome.map_err(|error| match error {
                        ProposeError::NotLeader { .. } => Loss::NotLeader,
                        ProposeError::Unknown { .. } => Loss::Unknown,
                    });
                    pending.end(&outcome);
                    ShardMessage::Committed(outcome)
                });
            }
            Action::Confirm => {
                let handle = self.ctx.handle.clone();
                self.later(async move {
                    ShardMessage::Confirmed(handle.read_index().await.map(|_| ()).map_err(|_lost| Loss::NotLeader))
                });
            }
            Action::Answer(reply_to, answer) => reply_to.send(answer),
            Action::Report(defect) => self.report(&defect),
            Action::Effect(effect) if self.is_acting => match effect {
                Effect::Activate(device) => self.devices.touch(device),
                Effect::CommandEnded { device, id } => self.devices.command_ended(device, id),
                Effect::Retired(device) => self.devices.retired(device),
            },
            Action::Effect(_) => {}
            Action::Begun(epoch) => {
                self.is_acting = true;
                self.since_us = self.ctx.now().0;
                self.devices.begin(epoch);
                self.services.tick();
            }
            Action::End => {
                self.is_acting = false;
                self.services.kill();
                // Messages in the mailbox are still answered; later ones return to their senders.
                drop(self.myself.drain());
            }
        }
    }

    fn report(&mut self, defect: &Defect) {
        self.ctx.city.counters.defects.fetch_add(1, Ordering::Relaxed);
        let times = if defect.recurs { self.recurrences.count(Instant::now()) } else { Some(1) };
        let Some(times) = times else { return };
        let (shard, panic) = (self.ctx.handle.id(), &*defect.panic);
        let view = self.ctx.handle.view::<ShardState>();
        let names = defect.devices.iter().filter_map(|device| view.state.identity(*device).map(|(name, _)| name));
        let devices: Vec<_> = names.collect();
        let text = "deciding panicked: a defect; the shard continues without this work";
        tracing::error!(%shard, %defect, ?devices, times, panic, "{text}");
    }

    fn sweep(&mut self) {
        if self.is_acting {
            self.devices.tick();
            self.services.tick();
            self.write(Event::Sweep);
        }
        self.sweep_later();
    }

    fn sent(&mut self, node: NodeId, outcomes: Vec<DeliveryOutcome>) {
        let written = self.devices.sent(node, outcomes);
        if !written.is_empty() {
            let bytes = written.len() * 64;
            let submission = Submission { work: Work::Delivered(written), bytes, reply_to: ReplyTo::default() };
            self.write(Event::Submitted(submission));
        }
    }

    fn sweep_later(&self) {
        self.send_to_self_after(SWEEP_INTERVAL, ShardMessage::Sweep);
    }

    fn send_to_self(&self, message: ShardMessage) {
        // A send error is ignored: it means that the actor is shutting down and no longer needs the message.
        drop(self.myself.send_message(message));
    }

    fn send_to_self_after(&self, time: Duration, message: ShardMessage) -> AbortHandle {
        self.later(async move {
            tokio::time::sleep(time).await;
            message
        })
    }

    /// Runs `work` as a task of this shard, and sends the resulting message to this actor, unless the leadership ends
    /// first.
    fn later(&self, work: impl Future<Output = ShardMessage> + Send + 'static) -> AbortHandle {
        let (myself, stop) = (self.myself.clone(), self.ctx.stop.clone());
        let task = self.ctx.tasks.spawn(async move {
            if let Some(message) = stop.run_until_cancelled(work).await {
                drop(myself.send_message(message));
            }
        });
        task.abort_handle()
    }
}
