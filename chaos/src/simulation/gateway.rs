//! A district's gateway and its lamps: it sends readings, and receives commands and desired levels. It outlives every
//! node to which it connects.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::message::{self, FailureReason, delivery, shard_reply::Reply, shard_request::Request};
use kvarter_actors::{AttributeNumber, City, DeviceNumber, StreamDelivery, StreamId, StreamMailbox, ValueRef};
use kvarter_cluster::ShardId;
use rand::RngExt as _;
use rand::rngs::StdRng;

use super::call::call;
use super::context::{Context, Phase, device_names};
use super::history::{Arrival, ArrivedCommand, SentBatch, SentReading, command_name};

/// `temperature` of a luminaire.
const TEMPERATURE: u16 = 8;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

pub(super) struct Gateway {
    pub(super) district: &'static str,
    stream: u128,
    /// The node that it uses.
    pub(super) home: u64,
    pub(super) is_connected: bool,
    /// Number of connections so far.
    connections: u64,
    /// The last batch, while it is not acknowledged.
    outstanding: Option<message::Readings>,
    lamps: BTreeMap<u32, Lamp>,
}

#[derive(Default)]
struct Lamp {
    observed_us: i64,
    /// The highest epoch in a delivery; deliveries with a lower one are refused.
    epoch: u64,
    /// Changed attributes that it still has to report.
    news: BTreeMap<u32, f64>,
    /// Commands that it still has to acknowledge.
    done: Vec<String>,
}

impl Gateway {
    pub(super) fn new(district: &'static str, stream: u128, home: u64) -> Self {
        Self { district, stream, home, is_connected: false, connections: 0, outstanding: None, lamps: BTreeMap::new() }
    }

    /// Whether everything is sent and acknowledged.
    pub(super) fn is_done(&self) -> bool {
        self.outstanding.is_none() && self.lamps.values().all(|lamp| lamp.news.is_empty() && lamp.done.is_empty())
    }
}

/// Runs gateway `number` on `node` whenever the gateway uses that node.
pub(super) async fn run(ctx: Arc<Context>, city: City, node: u64, number: usize, mut random: StdRng) {
    loop {
        ctx.until(|ctx| ctx.gateways.lock()[number].home == node).await;
        let mailbox = {
            let gateway = &mut ctx.gateways.lock()[number];
            gateway.connections += 1;
            city.open_mailbox(gateway.stream)
        };
        let came = RefCell::default();
        let serving = async {
            let Some(shard) = connect(&ctx, &city, number).await else {
                return tokio::time::sleep(RETRY_PAUSE).await;
            };
            ctx.gateways.lock()[number].is_connected = true;
            let session = Session { ctx: &ctx, city: &city, number, shard, came: &came };
            while ctx.gateways.lock()[number].home == node && session.step(&mut random).await {
                tokio::time::sleep(Duration::from_millis(random.random_range(10..80))).await;
            }
        };
        // The time of arrival counts, even while the gateway waits for something else.
        tokio::select! {
            biased;
            () = note_arrivals(&ctx, &city, number, mailbox, &came) => {}
            () = serving => {}
        }
    }
}

/// Records deliveries to the gateway before any device handles them, because even those that a device would refuse must
/// not arrive.
async fn note_arrivals(
    ctx: &Context,
    city: &City,
    number: usize,
    mut mailbox: StreamMailbox,
    came: &RefCell<VecDeque<StreamDelivery>>,
) {
    while let Some(delivery) = mailbox.deliveries.recv().await {
        let command = match &delivery.delivery.delivery {
            Some(delivery::Delivery::Command(command)) => {
                Some(ArrivedCommand { id: command.id.clone(), deadline_us: command.deadline_us })
            }
            Some(delivery::Delivery::Desired(_)) | None => None,
        };
        let gateway = &ctx.gateways.lock()[number];
        ctx.history.lock().arrivals.push(Arrival {
            shard: delivery.shard.0,
            epoch: delivery.epoch,
            stream: gateway.stream,
            connection: gateway.connections,
            arrived_us: ctx.time.now_us(),
            node_us: city.cluster().ports().clock.now().0,
            command,
        });
        came.borrow_mut().push_back(delivery);
    }
}

/// Registers the lamps and opens the stream; `None` if this must be retried.
async fn connect(ctx: &Context, city: &City, number: usize) -> Option<ShardId> {
    let (district, stream, connection) = {
        let gateway = &ctx.gateways.lock()[number];
        (gateway.district, StreamId(gateway.stream), gateway.connections)
    };
    let shard = city.assign_district(district).await.ok()?;
    let devices = device_names(district).map(|name| message::DeviceRegistration {
        name,
        kind: "luminaire".to_owned(),
        location: Some(message::Point { latitude_e7: 561_567_000, longitude_e7: 102_108_000 }),
        ..Default::default()
    });
    let register = message::RegisterDevices { devices: devices.collect(), create_only: false };
    match call(city, shard, Request::RegisterDevices(register)).await {
        Ok(Reply::DevicesRegistered(registered)) if registered.outcomes.iter().all(|one| one.outcome < 3) => {}
        _ => return None,
    }
    let open = message::OpenStream {
        stream: stream.to_message(),
        client: format!("gateway:{district}"),
        node: city.cluster().node().0,
        issued_us: ctx.time.now_us(),
        connection,
        ..Default::default()
    };
    let Ok(Reply::StreamOpened(totals)) = call(city, shard, Request::OpenStream(open)).await else { return None };
    let (acknowledged, sent) = {
        let history = ctx.history.lock();
        let parts = history.parts.get(&stream.0).map_or(&[][..], Vec::as_slice);
        (parts.iter().filter(|part| part.is_acknowledged).count() as u64, parts.len() as u64)
    };
    if !(acknowledged..=sent).contains(&totals.sequence) {
        let sequence = totals.sequence;
        ctx.accuse(format!("{district}: {acknowledged} of {sent} parts were acknowledged, the shard has {sequence}"));
    }
    let attach = message::AttachDevices { stream: stream.to_message(), names: device_names(district).collect() };
    let Ok(Reply::DevicesAttached(attached)) = call(city, shard, Request::AttachDevices(attach)).await else {
        return None;
    };
    let gateway = &mut ctx.gateways.lock()[number];
    for device in &attached.devices {
        gateway.lamps.entry(device.device).or_default();
    }
    ctx.note(&format!("{district} is connected to {}", city.cluster().node()));
    Some(shard)
}

/// A gateway connected to the node of `city`.
struct Session<'a> {
    ctx: &'a Context,
    city: &'a City,
    number: usize,
    shard: ShardId,
    /// Deliveries that its devices have not handled yet.
    came: &'a RefCell<VecDeque<StreamDelivery>>,
}

impl Session<'_> {
    /// Handles deliveries, and sends pending messages. `false` if the gateway must reconnect.
    async fn step(&self, random: &mut StdRng) -> bool {
        let came = self.came.take();
        came.into_iter().for_each(|delivery| self.take(delivery));
        self.acknowledge().await;
        self.submit(random).await
    }

    fn take(&self, StreamDelivery { epoch, delivery, .. }: StreamDelivery) {
        let gateway = &mut self.ctx.gateways.lock()[self.number];
        let Some(lamp) = gateway.lamps.get_mut(&delivery.device) else {
            return self.ctx.accuse(format!("{}: a delivery for device {}", gateway.district, delivery.device));
        };
        if epoch < lamp.epoch {
            return;
        }
        lamp.epoch = epoch;
        match delivery.delivery {
            Some(delivery::Delivery::Command(command)) => {
                // A device's contract: never after the deadline by its own clock, and each id only once.
                let mut history = self.ctx.history.lock();
                let name = command_name(self.shard.0, &command.id);
                if self.ctx.time.now_us() < command.deadline_us || history.executed.contains(&name) {
                    if history.executed.insert(name) {
                        drop(history);
                        self.ctx.note(&format!("{} is executed", command.id));
                    }
                    lamp.done.push(command.id);
                }
            }
            Some(delivery::Delivery::Desired(desired)) => {
                for attribute in desired.attributes {
                    if let Some(message::value::Kind::Number(level)) = attribute.value.and_then(|value| value.kind) {
                        lamp.news.insert(attribute.attribute, level);
                    }
                }
            }
            None => {}
        }
    }

    async fn acknowledge(&self) {
        let acknowledgements: Vec<_> = {
            let gateway = &self.ctx.gateways.lock()[self.number];
            let done = gateway.lamps.iter().flat_map(|(device, lamp)| lamp.done.iter().map(|id| (*device, id.clone())));
            done.map(|(device, id)| message::Acknowledgement { device, id, outcome: 1, ..Default::default() }).collect()
        };
        if acknowledgements.is_empty() {
            return;
        }
        let acknowledge = message::AcknowledgeCommands { acknowledgements: acknowledgements.clone() };
        // Acknowledgements that are not accepted are sent again.
        if call(self.city, self.shard, Request::AcknowledgeCommands(acknowledge)).await.is_ok() {
            let gateway = &mut self.ctx.gateways.lock()[self.number];
            for said in acknowledgements {
                if let Some(lamp) = gateway.lamps.get_mut(&said.device) {
                    lamp.done.retain(|id| *id != said.id);
                }
            }
        }
    }

    /// Sends the outstanding batch, or else new readings of the lamps. `false` if the stream must be opened again.
    async fn submit(&self, random: &mut StdRng) -> bool {
        let Some((stream, sequence, readings)) = self.next_part(random) else { return true };
        let submit = message::SubmitReadings {
            stream: StreamId(stream).to_message(),
            previous: sequence - 1,
            sequence,
            readings: Some(readings),
            attaches_again: false,
        };
        match call(self.city, self.shard, Request::SubmitReadings(submit)).await {
            Ok(Reply::ReadingsSubmitted(submitted)) => {
                if submitted.outcomes.iter().any(|outcome| *outcome > 2) {
                    self.ctx.accuse(format!("part {sequence} of {stream:032x}: {:?}", submitted.outcomes));
                }
                self.acknowledged(stream, sequence);
                true
            }
            Ok(other) => {
                self.ctx.accuse(format!("readings were answered with {other:?}"));
                true
            }
            Err(failure) => match failure.reason() {
                FailureReason::AlreadyAccepted => {
                    self.acknowledged(stream, sequence);
                    true
                }
                FailureReason::NotLeader | FailureReason::Unknown | FailureReason::Overloaded => true,
                // If the shard has lost the stream, opening it again returns its totals.
                _ => {
                    self.ctx.note(&format!("part {sequence} of {stream:032x} is refused: {}", failure.message));
                    tokio::time::sleep(RETRY_PAUSE).await;
                    false
                }
            },
        }
    }

    fn acknowledged(&self, stream: u128, sequence: u64) {
        let mut history = self.ctx.history.lock();
        let place = usize::try_from(sequence - 1).expect("few parts are sent");
        let Some(part) = history.parts.get_mut(&stream).and_then(|parts| parts.get_mut(place)) else { return };
        if !std::mem::replace(&mut part.is_acknowledged, true) {
            drop(history);
            self.ctx.gateways.lock()[self.number].outstanding = None;
            self.ctx.note(&format!("part {sequence} of {stream:032x} is acknowledged"));
        }
    }

    fn next_part(&self, random: &mut StdRng) -> Option<(u128, u64, message::Readings)> {
        let gateway = &mut self.ctx.gateways.lock()[self.number];
        let mut history = self.ctx.history.lock();
        let parts = history.parts.entry(gateway.stream).or_default();
        if gateway.outstanding.is_none() {
            if self.ctx.phase() == Phase::Reading {
                return None;
            }
            let is_load = matches!(self.ctx.phase(), Phase::Load | Phase::Healed);
            let now_us = self.ctx.time.now_us();
            let mut readings = message::Readings { base_us: now_us, ..Default::default() };
            let mut sent = Vec::new();
            for (device, lamp) in &mut gateway.lamps {
                if is_load && random.random_bool(0.5) {
                    lamp.news.insert(TEMPERATURE.into(), f64::from(random.random_range(-20..40)));
                }
                for (attribute, value) in std::mem::take(&mut lamp.news) {
                    lamp.observed_us = now_us.max(lamp.observed_us + 1);
                    let number = AttributeNumber::from_message(attribute)?;
                    readings.push(DeviceNumber(*device), number, lamp.observed_us, ValueRef::Number(value));
                    sent.push(SentReading { device: *device, attribute, observed_us: lamp.observed_us });
                }
            }
            if sent.is_empty() {
                return None;
            }
            parts.push(SentBatch { shard: self.shard.0, readings: sent, is_acknowledged: false });
            gateway.outstanding = Some(readings);
        }
        Some((gateway.stream, parts.len() as u64, gateway.outstanding.clone()?))
    }
}
