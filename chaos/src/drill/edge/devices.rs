//! The devices of the drill `edge`. They speak only MQTT, with QoS 1, and their own connections to the broker never fail.
use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::{Client, DeviceName};
use kvarter_bench::{Ledger, LoadPlan, Serial, Turns};
use kvarter_connectors::{MqttClient, MqttMessage};
use kvarter_simulator::wall_clock;
use serde_json::{Value as Json, json};
use tokio::sync::mpsc;
use tokio::time::{Instant, interval};
use tokio_util::sync::CancellationToken;

use crate::check::PlantOrder;
use crate::drill::RECOVERY_MAX;
use crate::drill::evidence::observe;
use crate::drill::health::until;

pub(super) const TOPIC: &str = "town/{district}/{kind}/{device}";
pub(super) const PUMP: &str = "districts/harbour/devices/pump-1";
pub(super) const SPEED: &str = "speed";
/// The pump's orders have `set` or `release` as a further level.
const PUMP_TOPIC: &str = "town/harbour/pump/pump-1";
const PUMP_INTERVAL: Duration = Duration::from_secs(1);
/// What the pump reports under its local control.
const LOCAL_SPEED: f64 = 0.0;

const SENSORS: usize = 300;
/// Enough for each shard to have some.
const DISTRICTS: usize = 12;
/// Between two messages of all sensors. Each then sends more during a long fault than the eight readings among which a
/// node recognises a repeat, so a repeat by a former holder shows in the feed.
const SENSOR_PAUSE: Duration = Duration::from_millis(10);
/// Messages that may still pass a server while a fault takes effect.
const PASSING_MAX: u64 = 10;
/// Messages that wait for a device's connection, in each direction.
const WAITING_MAX: usize = 1_024;

/// They take turns, and each message has a time of its own.
pub(super) struct Sensors(RefCell<Ledger>);

impl Sensors {
    pub(super) fn new() -> Self {
        let name = |number: usize| format!("districts/drill-{}/devices/sensor-{number}", number % DISTRICTS);
        let first_observed_us = wall_clock().as_millisecond() * 1_000;
        Self(RefCell::new(Ledger::new((0..SENSORS).map(name).collect(), first_observed_us)))
    }

    pub(super) fn turns(&self) -> Arc<Turns> {
        Arc::clone(self.0.borrow().turns())
    }

    /// Publishes until `stop`, and returns when the broker has acknowledged all messages.
    pub(super) async fn run(&self, broker: &str, stop: &CancellationToken) -> anyhow::Result<()> {
        let connection = MqttClient::connect(broker).await?;
        let (messages, messages_rx) = mpsc::channel(WAITING_MAX);
        let (received, _none) = mpsc::channel(1);
        let publishing = async move {
            let mut ticks = interval(SENSOR_PAUSE);
            while stop.run_until_cancelled(ticks.tick()).await.is_some() {
                messages.send(self.next_message()?).await?;
            }
            anyhow::Ok(())
        };
        tokio::try_join!(connection.run("unused", messages_rx, received), publishing)?;
        let mut ledger = self.0.borrow_mut();
        (0..ledger.sent()).for_each(|number| ledger.accept(Serial(number)));
        Ok(())
    }

    fn next_message(&self) -> anyhow::Result<MqttMessage> {
        let serial = self.0.borrow_mut().send();
        let (name, observed_us) = self.reading(serial)?;
        let topic = format!("town/{}", name.short().replace('/', &format!("/{}/", LoadPlan::KIND)));
        let payload = json!({ "time": observed_us, (LoadPlan::ATTRIBUTE): Turns::value(serial) });
        Ok(MqttMessage { topic, payload: payload.to_string().into_bytes() })
    }

    /// The device of a message, and its time.
    fn reading(&self, serial: Serial) -> anyhow::Result<(DeviceName, i64)> {
        let turns = self.turns();
        Ok((turns.devices()[turns.turn(serial)].parse()?, turns.observed_us(serial)))
    }

    /// Returns when a twin has a reading that is not published yet.
    pub(super) async fn wait_for_new_reading(&self, client: &Client) -> anyhow::Result<()> {
        let serial = Serial(self.0.borrow().sent() + PASSING_MAX);
        let (name, observed_us) = self.reading(serial)?;
        let is_stored = async || {
            let twin = client.twin(&name, Duration::ZERO).await?.twin.context("the answer has no twin")?;
            ensure!(observe(twin).observed_us >= Some(observed_us), "no new reading is stored");
            Ok(())
        };
        until(RECOVERY_MAX, is_stored).await
    }

    pub(super) fn into_ledger(self) -> Ledger {
        self.0.into_inner()
    }
}

/// It keeps its last order. It does not end a hold itself, and cannot tell an old order from a new one.
pub(super) struct Pump {
    /// The times of its orders count from here.
    pub(super) begin: Instant,
    orders: RefCell<Vec<PlantOrder>>,
}

impl Pump {
    pub(super) fn new() -> Self {
        Self { begin: Instant::now(), orders: RefCell::default() }
    }

    pub(super) async fn run(&self, broker: &str) -> anyhow::Result<!> {
        let connection = MqttClient::connect(broker).await?;
        let (reports, reports_rx) = mpsc::channel(WAITING_MAX);
        let (orders, orders_rx) = mpsc::channel(WAITING_MAX);
        let filter = format!("{PUMP_TOPIC}/+");
        tokio::select! {
            biased;
            Err(error) = connection.run(&filter, reports_rx, orders) => Err(error),
            failed = self.obey_and_report(orders_rx, reports) => failed,
        }
    }

    async fn obey_and_report(
        &self,
        mut orders: mpsc::Receiver<MqttMessage>,
        reports: mpsc::Sender<MqttMessage>,
    ) -> anyhow::Result<!> {
        let mut ticks = interval(PUMP_INTERVAL);
        loop {
            tokio::select! {
                Some(order) = orders.recv() => self.obey(&order)?,
                _ = ticks.tick() => {
                    let speed = self.held_speed().unwrap_or(LOCAL_SPEED);
                    let payload = json!({ "time": wall_clock().as_millisecond(), (SPEED): speed }).to_string();
                    reports.send(MqttMessage { topic: PUMP_TOPIC.to_owned(), payload: payload.into_bytes() }).await?;
                }
            }
        }
    }

    fn obey(&self, order: &MqttMessage) -> anyhow::Result<()> {
        let values: Json = serde_json::from_slice(&order.payload)?;
        let value = values[SPEED].as_f64();
        ensure!(value.is_some() || order.topic.ends_with("/release"), "{} has no speed: {values}", order.topic);
        self.orders.borrow_mut().push(PlantOrder { time: self.begin.elapsed(), value });
        Ok(())
    }

    /// `None`: it is under its local control.
    fn held_speed(&self) -> Option<f64> {
        self.orders.borrow().last()?.value
    }

    pub(super) async fn wait_until_registered(&self, client: &Client) -> anyhow::Result<()> {
        let name: DeviceName = PUMP.parse()?;
        let registered = until(RECOVERY_MAX, async || Ok(client.twin(&name, Duration::ZERO).await?)).await;
        registered.map(drop).context("no edge process has registered the pump")
    }

    /// Waits until it obeys `speed`, or is released if that is `None`.
    pub(super) async fn wait_for(&self, speed: Option<f64>, timeout: Duration) -> anyhow::Result<()> {
        let obeys = async || {
            let held = self.held_speed();
            ensure!(held == speed, "the pump should obey the speed {speed:?}, and obeys {held:?}");
            Ok(())
        };
        until(timeout, obeys).await
    }

    pub(super) fn orders(&self) -> Vec<PlantOrder> {
        self.orders.borrow().clone()
    }

    pub(super) fn releases(&self) -> usize {
        self.orders.borrow().iter().filter(|order| order.value.is_none()).count()
    }
}
