//! The loop that advances a world. It owns everything, and waits only for time and events.
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use jiff::Timestamp;
use kvarter_api::{Admission, BatchAcknowledgement, Client, DeviceName, GatewayEvent, GatewayStream, StreamTotals, v1};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep_until, timeout_at};
use tokio_util::sync::CancellationToken;

use super::gateway::{GatewayTasks, PlayerGateway};
use super::order::Desired;
use super::pace::Pace;
use super::publisher::RecordPublisher;
use super::report::{PlayReport, PlayStatus};
use super::townspeople::Townspeople;
use super::{GatewayAssignment, PlayEnded, PlayError, PlayOptions, order, register_world};
use crate::city::fault_profile::Obedience;
use crate::clock::wall_clock;
use crate::device::DeviceIndex;
use crate::latency::Latencies;
use crate::signal::{SignalCatalog, SimulatedKind, TimedReading};
use crate::world::World;

/// How often the world advances and outboxes are emptied.
const BEAT: Duration = Duration::from_millis(10);
const STATUS_INTERVAL: Duration = Duration::from_millis(250);
/// Buffered events from all listeners to the stage.
const EVENTS_MAX: usize = 1_024;
/// At the end, devices count as finished after this time without a command.
const QUIET: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Stage {
    pub(super) world: World,
    /// Only a live town has them, from its present on.
    pub(super) townspeople: Option<Townspeople>,
    catalog: SignalCatalog,
    assignment: GatewayAssignment,
    gateways: Vec<PlayerGateway>,
    events: mpsc::Receiver<(usize, GatewayEvent)>,
    tasks: GatewayTasks,
    publisher: RecordPublisher,
    pace: Pace,
    /// The time up to which the play may advance, instead of its pace.
    led_to: Option<Timestamp>,
    beats: Interval,
    started: Instant,
    drain_timeout: Duration,
    /// The beginning of the play that is left out of the latencies.
    pub(super) warm_up: Duration,
    /// The time up to which the world has been measured.
    position: Timestamp,
    /// When devices last received a command or desired value.
    pub(super) ordered_at: Instant,
    latencies: Latencies,
    status: PlayStatus,
    failures: Vec<String>,
    /// Answers that devices delay; the number of open commands bounds them.
    slow: Vec<SlowAnswer>,
}

#[derive(Debug)]
struct SlowAnswer {
    at: Instant,
    gateway: usize,
    delivery: v1::CommandDelivery,
}

impl Stage {
    /// Registers the devices of `world`, opens the streams and attaches each device to one.
    pub(super) async fn open(client: &Client, world: World, options: PlayOptions) -> Result<Self, PlayError> {
        let catalog = register_world(client, &world).await?;
        let assignment = GatewayAssignment { gateways: options.gateways.max(1) };
        let (events_tx, events) = mpsc::channel(EVENTS_MAX);
        let mut tasks = GatewayTasks::default();
        let mut gateways = Vec::new();
        for number in 0..assignment.gateways {
            let own = (number..world.device_count()).step_by(assignment.gateways as usize);
            let names: Vec<String> = own.map(|device| world.device(DeviceIndex(device)).name).collect();
            gateways.push(PlayerGateway::open(client, &names, number as usize, events_tx.clone(), &mut tasks).await?);
        }
        let (now, position) = (Instant::now(), world.start());
        let mut beats = interval(BEAT);
        beats.set_missed_tick_behavior(MissedTickBehavior::Skip);
        Ok(Self {
            pace: Pace::new(position, options.speed),
            led_to: None,
            townspeople: None,
            beats,
            started: now,
            drain_timeout: options.drain_timeout,
            warm_up: Duration::ZERO,
            ordered_at: now,
            latencies: Latencies::default(),
            status: PlayStatus { simulated: position, ..PlayStatus::default() },
            failures: Vec::new(),
            world,
            catalog,
            assignment,
            slow: Vec::new(),
            gateways,
            events,
            tasks,
            publisher: RecordPublisher::new(client.clone()),
            position,
        })
    }

    pub(super) async fn play(mut self, stop: &CancellationToken, status: &watch::Sender<PlayStatus>) -> PlayReport {
        let mut statuses = interval(STATUS_INTERVAL);
        statuses.set_missed_tick_behavior(MissedTickBehavior::Skip);
        // What came before counts neither for the pace nor for the latency.
        self.started = Instant::now();
        self.latencies = Latencies::default();
        let mut give_up = None;
        while !self.is_over(give_up) {
            let last_moment = give_up.unwrap_or(self.started);
            tokio::select! {
                () = self.turn(give_up.is_none()) => {
                    let is_ending = stop.is_cancelled() || self.world.next_due().is_none();
                    if give_up.is_none() && is_ending {
                        give_up = Some(Instant::now() + self.drain_timeout);
                    }
                }
                _ = statuses.tick() => {
                    self.refresh_status();
                    status.send_replace(self.status);
                }
                () = sleep_until(last_moment), if give_up.is_some() => break,
            }
        }
        let report = self.close(give_up.unwrap_or_else(Instant::now)).await;
        status.send_replace(report.0);
        report.1
    }

    /// Waits for the next tick or event, and handles it. The world advances unless the play is ending. Cancel safe.
    pub(super) async fn turn(&mut self, moves_on: bool) {
        tokio::select! {
            _ = self.beats.tick() => self.beat(moves_on),
            Some((gateway, event)) = self.events.recv() => self.on_event(gateway, event),
        }
    }

    /// Advances the world to `until` at once, regardless of its pace.
    pub(super) fn lead_to(&mut self, until: Timestamp) {
        self.led_to = Some(until);
        self.beat(true);
    }

    /// Sends readings that the world has produced for `at`, outside of its regular reports.
    pub(super) fn send(&mut self, at: Timestamp, mut readings: Vec<TimedReading>) {
        self.position = at;
        self.take(&mut readings);
        self.beat(false);
    }

    /// Whether everything up to `until` has been sent and has its outcome.
    pub(super) fn is_at(&self, until: Timestamp) -> bool {
        self.position >= until && self.publisher.is_idle() && self.gateways.iter().all(PlayerGateway::is_settled)
    }

    pub(super) fn orders(&self) -> u64 {
        let PlayStatus { commands_executed, commands_failed, commands_ignored, .. } = self.status;
        commands_executed + commands_failed + commands_ignored
    }

    /// Fails with the reason why the first failed stream ended.
    pub(super) fn check_streams(&self) -> Result<(), PlayEnded> {
        self.failures.first().map_or(Ok(()), |reason| Err(PlayEnded { reason: reason.clone() }))
    }

    /// Ends a play in which nothing is pending.
    pub(super) async fn end(self) -> PlayReport {
        let give_up = Instant::now() + self.drain_timeout;
        self.close(give_up).await.1
    }

    /// Whether the play is ending and nothing is pending, or a stream has failed.
    fn is_over(&self, give_up: Option<Instant>) -> bool {
        let is_answered = || self.slow.is_empty() && self.ordered_at.elapsed() >= QUIET;
        let is_done = || self.gateways.iter().all(PlayerGateway::is_settled) && is_answered();
        !self.failures.is_empty() || give_up.is_some() && is_done()
    }

    /// Advances the world, unless the play is ending, and empties outboxes.
    fn beat(&mut self, moves_on: bool) {
        if moves_on {
            self.measure();
            let mut readings = Vec::new();
            if let Some(people) = &mut self.townspeople {
                people.go_on(&mut self.world, self.position, &mut readings);
            }
            self.take(&mut readings);
        }
        self.publisher.go_on(&mut self.world);
        self.answer_slowly();
        self.gateways.iter_mut().for_each(PlayerGateway::flush);
    }

    /// Measures what is due, as long as no outbox is full.
    fn measure(&mut self) {
        let reached = match self.led_to {
            Some(until) => until.min(wall_clock()),
            None => self.pace.reached(self.started.elapsed(), wall_clock()),
        };
        let mut readings = Vec::new();
        loop {
            match self.world.next_due().filter(|due| *due <= reached) {
                Some(_) if self.gateways.iter().any(|gateway| gateway.outbox.is_full()) => {
                    self.gateways.iter_mut().for_each(PlayerGateway::flush);
                    if self.gateways.iter().any(|gateway| gateway.outbox.is_full()) {
                        return;
                    }
                }
                Some(due) => {
                    self.world.step(due, &mut readings);
                    self.position = self.position.max(due);
                    self.take(&mut readings);
                }
                None => break,
            }
        }
        // Between two measurements time advances, but not beyond the end of a replay.
        if self.world.next_due().is_some() {
            self.position = self.position.max(reached);
        }
    }

    /// Adds readings to the outboxes of their gateways.
    fn take(&mut self, readings: &mut Vec<TimedReading>) {
        for reading in readings.drain(..) {
            let (gateway, alias) = self.assignment.of(reading.device);
            if reading.signal.kind() == SimulatedKind::Luminaire {
                self.status.lamp_readings += 1;
            } else {
                self.status.sensor_readings += 1;
            }
            self.gateways[gateway].outbox.push(self.catalog.encode(reading, alias));
        }
    }

    fn on_event(&mut self, gateway: usize, event: GatewayEvent) {
        match event {
            GatewayEvent::Acknowledged(acknowledgement) => self.measure_latency(&acknowledgement),
            GatewayEvent::Command(delivery) => self.obey_command(gateway, delivery),
            GatewayEvent::Desired(desired) => self.obey_desired(gateway, &desired),
            GatewayEvent::Disconnected(error) => {
                tracing::info!(gateway, %error, "gateway stream lost, it will be resumed");
                self.status.disconnects += 1;
            }
            GatewayEvent::Resumed { endpoint } => tracing::info!(gateway, endpoint, "gateway stream resumed"),
            GatewayEvent::Moving => tracing::info!(gateway, "the gateway stream moves to another node"),
            GatewayEvent::Detached { alias, error } => {
                tracing::warn!(gateway, alias, error, "a device could not be attached again");
                self.status.errors += 1;
            }
            GatewayEvent::Failed(error) => {
                self.status.errors += 1;
                self.failures.push(error.to_string());
            }
        }
    }

    fn measure_latency(&mut self, acknowledgement: &BatchAcknowledgement) {
        if self.started.elapsed() >= self.warm_up {
            self.latencies.record_many(acknowledgement.elapsed, acknowledgement.readings.len() as u64);
        }
    }

    fn obey_command(&mut self, gateway: usize, delivery: v1::CommandDelivery) {
        let Some(device) = self.device_name(gateway, delivery.alias) else { return };
        self.ordered_at = Instant::now();
        let now = SystemTime::try_from(wall_clock()).expect("the system's clock shows a system time");
        match self.gateways[gateway].commands.admit(&device, &delivery, now) {
            Admission::Execute => self.carry_out(gateway, delivery),
            Admission::Answer(acknowledgement) => self.gateways[gateway].outbox.acknowledge(acknowledgement),
            Admission::Executing => {}
            Admission::Refuse(refusal) => {
                tracing::debug!(command = delivery.id, %refusal, "delivery refused");
                self.status.deliveries_refused += 1;
            }
        }
        self.gateways[gateway].flush();
    }

    /// Executes a command on the device and answers it: at once, late, or never.
    fn carry_out(&mut self, gateway: usize, delivery: v1::CommandDelivery) {
        let Some(device) = self.device(gateway, delivery.alias) else { return };
        let mut readings = Vec::new();
        let obeyed = self.world.execute(device, &order::from_command(&delivery), self.position, &mut readings);
        self.take(&mut readings);
        match obeyed {
            Ok(Obedience::Ignored) => self.status.commands_ignored += 1,
            Ok(Obedience::Prompt) => {
                self.status.commands_executed += 1;
                self.answer(gateway, delivery, v1::CommandOutcome::Succeeded, String::new());
            }
            Ok(Obedience::Slow(delay)) => {
                self.status.commands_executed += 1;
                let delay = Duration::try_from(delay).unwrap_or_default();
                self.slow.push(SlowAnswer { at: Instant::now() + delay, gateway, delivery });
            }
            Err(refused) => {
                self.status.commands_failed += 1;
                self.answer(gateway, delivery, v1::CommandOutcome::Failed, refused.to_string());
            }
        }
    }

    fn answer(&mut self, gateway: usize, delivery: v1::CommandDelivery, outcome: v1::CommandOutcome, detail: String) {
        let Some(device) = self.device_name(gateway, delivery.alias) else { return };
        let gateway = &mut self.gateways[gateway];
        let acknowledgement = gateway.commands.complete(&device, delivery.alias, delivery.id, outcome, detail);
        gateway.outbox.acknowledge(acknowledgement);
    }

    /// Sends the delayed answers that are due.
    fn answer_slowly(&mut self) {
        let now = Instant::now();
        let due: Vec<SlowAnswer> = self.slow.extract_if(.., |answer| answer.at <= now).collect();
        for SlowAnswer { gateway, delivery, .. } in due {
            self.answer(gateway, delivery, v1::CommandOutcome::Succeeded, String::new());
        }
    }

    fn obey_desired(&mut self, gateway: usize, desired: &v1::DesiredState) {
        let Some(device) = self.device(gateway, desired.alias) else { return };
        let values = order::from_desired(desired, self.world.kind(device), &self.catalog);
        if values.is_empty() {
            return;
        }
        self.ordered_at = Instant::now();
        if let Err(refusal) = self.gateways[gateway].commands.fence(desired.shard, desired.epoch) {
            tracing::debug!(%refusal, "desired state refused");
            self.status.deliveries_refused += 1;
            return;
        }
        let at = self.position;
        for Desired { signal, value } in values {
            let Some(value) = value else {
                self.world.release(device, signal, at);
                continue;
            };
            let mut readings = Vec::new();
            let followed = self.world.follow(device, signal, &value, at, &mut readings);
            self.take(&mut readings);
            match followed {
                Ok(Obedience::Ignored) => self.status.commands_ignored += 1,
                Ok(Obedience::Prompt | Obedience::Slow(_)) => self.status.commands_executed += 1,
                Err(refused) => {
                    tracing::info!(%refused, "desired state not followed");
                    self.status.commands_failed += 1;
                }
            }
        }
    }

    /// The device with `alias`; `None` if there is none.
    fn device(&self, gateway: usize, alias: u32) -> Option<DeviceIndex> {
        self.assignment.device(gateway, alias).filter(|device| device.0 < self.world.device_count())
    }

    fn device_name(&self, gateway: usize, alias: u32) -> Option<DeviceName> {
        self.world.device(self.device(gateway, alias)?).name.parse().ok()
    }

    pub(super) fn totals(&self) -> StreamTotals {
        self.gateways.iter().map(PlayerGateway::totals).sum()
    }

    fn refresh_status(&mut self) {
        self.status.totals = self.totals();
        self.status.simulated = self.position;
        self.status.latency = self.latencies.summary();
    }

    /// Closes the streams in order, and aborts those that do not finish by `give_up`.
    async fn close(mut self, give_up: Instant) -> (PlayStatus, PlayReport) {
        self.refresh_status();
        let Self { mut world, gateways, mut tasks, events, mut status, failures, .. } = self;
        drop(events);
        tasks.listeners.shutdown().await;
        // The speakers end when their channels close, and release their references to the streams.
        let streams: Vec<Arc<GatewayStream>> = gateways.into_iter().map(PlayerGateway::into_stream).collect();
        let ended = async { while tasks.speakers.join_next().await.is_some() {} };
        if timeout_at(give_up, ended).await.is_err() {
            tasks.speakers.shutdown().await;
        }
        let mut totals = StreamTotals::default();
        for stream in streams.into_iter().filter_map(Arc::into_inner) {
            let wait_max = give_up.saturating_duration_since(Instant::now());
            totals = [totals, stream.close(wait_max.max(QUIET)).await].into_iter().sum();
        }
        status.totals = totals;
        let metrics = world.metrics(status.simulated);
        let report = PlayReport::new(&status, failures, world.tallies().to_vec(), metrics);
        (status, report)
    }
}
