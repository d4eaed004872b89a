//! Plays a world through an MQTT broker, from which `kvarter connect mqtt` takes it to the cluster.
//!
//! `devices.rs` converts between the world and messages. Only registrations and records use the API.
mod devices;

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use kvarter_api::Client;
use kvarter_connectors::{MqttClient, MqttMessage};
use kvarter_simulator::{Pace, RecordPublisher, Speed, World, wall_clock};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};
use tokio_util::sync::CancellationToken;

use self::devices::{Devices, ORDER_FILTER};
pub(crate) use self::devices::{MqttCounts, TOPIC_PATTERN};

/// How often the world advances.
const TICK: Duration = Duration::from_millis(10);
/// Messages that wait in each direction. The world stops advancing while so many are not published.
const WAITING_MAX: usize = 256;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MqttStatus {
    pub(crate) simulated: Timestamp,
    pub(crate) counts: MqttCounts,
}

pub(crate) struct MqttTown {
    broker: MqttClient,
    devices: Devices,
    records: RecordPublisher,
}

impl MqttTown {
    /// Registers the devices of `world`, and connects to the broker at `address`.
    pub(crate) async fn prepare(client: &Client, world: World, address: &str) -> anyhow::Result<Self> {
        // The first connection shows a wrong address before anything is registered. It would time out meanwhile.
        drop(MqttClient::connect(address).await?);
        let records = RecordPublisher::after_registering(client, &world).await?;
        Ok(Self { broker: MqttClient::connect(address).await?, devices: Devices::new(world), records })
    }

    /// Plays until `stop`. `Ok` means that the broker has acknowledged every message, within `timeout` after that.
    pub(crate) async fn run(
        self,
        speed: Speed,
        timeout: Duration,
        stop: &CancellationToken,
        status: &watch::Sender<MqttStatus>,
    ) -> anyhow::Result<()> {
        let Self { broker, mut devices, mut records } = self;
        let (outgoing, outgoing_rx) = mpsc::channel(WAITING_MAX);
        let (received_tx, mut received) = mpsc::channel::<MqttMessage>(WAITING_MAX);
        let playing = async {
            let pace = Pace::new(devices.position, speed);
            let started = Instant::now();
            let mut ticks = interval(TICK);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
            let mut waiting = VecDeque::new();
            loop {
                status.send_replace(MqttStatus { simulated: devices.position, counts: devices.counts });
                if stop.is_cancelled() && waiting.is_empty() {
                    break;
                }
                tokio::select! {
                    Ok(permit) = outgoing.reserve(), if !waiting.is_empty() => {
                        permit.send(waiting.pop_front().expect("the branch is enabled"));
                    }
                    Some(message) = received.recv() => waiting.extend(devices.obey(&message)),
                    _ = ticks.tick(), if waiting.is_empty() => {
                        waiting.extend(devices.advance(pace.reached(started.elapsed(), wall_clock()), WAITING_MAX));
                        records.go_on(&mut devices.world);
                    }
                }
            }
            drop(outgoing);
            // The devices have stopped, but the client has to read on to get its acknowledgements.
            while received.recv().await.is_some() {}
            std::future::pending::<!>().await
        };
        let giving_up = async {
            stop.cancelled().await;
            sleep(timeout).await;
        };
        tokio::select! {
            ended = broker.run(ORDER_FILTER, outgoing_rx, received_tx) => ended.context("the broker failed"),
            () = giving_up => anyhow::bail!("the broker has not acknowledged all messages within --patience"),
            never = playing => match never {},
        }
    }
}
