//! Devices that follow the contract: they execute each id once, in time, and only for the latest leader. They record
//! every delivery.
use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{CommandAcknowledgement, CommandDelivery, CommandOutcome, DesiredState, Reading, reading, value};
use kvarter_api::{
    Admission, ApiError, Client, CommandLedger, DeviceName, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream,
    SendError,
};
use kvarter_simulator::{open_attached, wall_clock};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use crate::check::{CLOCK_BOUND_US, Deed, DeliveredCommand, DeliveredDesired, Deliveries};
use crate::drill::micros;

/// Delays of answers, so that some are pending when a fault begins.
const ANSWER_DELAY_STEP: Duration = Duration::from_millis(7);
const ANSWER_DELAY_STEPS: u64 = 30;
/// A device fails at every command with this interval.
const FAILS_EVERY: u64 = 7;
/// A device loses its answer to every command with this interval, so the next delivery requests it again.
const FORGETS_EVERY: u64 = 23;
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// All controlled devices, on one gateway stream.
pub(super) struct Devices {
    stream: GatewayStream,
    events: GatewayEvents,
    /// By alias.
    names: Vec<DeviceName>,
    ledger: CommandLedger,
    deliveries: Deliveries,
    /// Number of the stream's current connection.
    connection: u64,
    held_up_max: Duration,
    is_prompt: bool,
    executed: u64,
    /// Answers by the time at which they are due, and a number that makes the key unique.
    answers: BTreeMap<(Instant, u64), CommandAcknowledgement>,
}

pub(super) struct DevicesOutcome {
    pub(super) deliveries: Deliveries,
    pub(super) failure: Option<ApiError>,
}

impl Devices {
    /// `held_up_max` is how long the drill's fault may delay messages to a device.
    pub(super) async fn attach(
        client: &Client,
        names: Vec<String>,
        held_up_max: Duration,
        is_prompt: bool,
    ) -> anyhow::Result<Self> {
        let (stream, events, _shards) = open_attached(client, GatewayOptions::default(), &names).await?;
        let names = names.iter().map(|name| name.parse()).collect::<Result<_, _>>()?;
        let ledger = CommandLedger::new(Duration::from_micros(CLOCK_BOUND_US.unsigned_abs()));
        let (deliveries, answers) = (Deliveries::default(), BTreeMap::new());
        let (connection, executed) = (0, 0);
        Ok(Self { stream, events, names, ledger, deliveries, connection, held_up_max, is_prompt, executed, answers })
    }

    /// Executes commands until `stop`.
    pub(super) async fn serve(mut self, stop: CancellationToken) -> DevicesOutcome {
        let mut failure = None;
        while !stop.is_cancelled() {
            let due = self.answers.first_key_value().map(|((due, _), _)| *due);
            let served = tokio::select! {
                () = stop.cancelled() => break,
                event = self.events.next() => match event {
                    Some(GatewayEvent::Command(delivery)) => self.obey(&delivery).await,
                    Some(GatewayEvent::Desired(desired)) => self.comply(desired).await,
                    Some(GatewayEvent::Resumed { .. }) => {
                        self.connection += 1;
                        Ok(())
                    }
                    Some(GatewayEvent::Failed(error)) => {
                        failure = Some(error);
                        break;
                    }
                    None => break,
                    Some(_of_readings) => Ok(()),
                },
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => self.answer().await,
            };
            // When nothing can be sent any more, the last event contains the reason.
            drop(served);
        }
        self.stream.close(CLOSE_TIMEOUT).await;
        DevicesOutcome { deliveries: self.deliveries, failure }
    }

    async fn obey(&mut self, delivery: &CommandDelivery) -> Result<(), SendError> {
        let now = wall_clock();
        let CommandDelivery { alias, id, shard, epoch, deadline, .. } = delivery;
        let device = usize::try_from(*alias).ok().and_then(|alias| self.names.get(alias));
        let admission = device.map(|device| self.ledger.admit(device, delivery, kvarter_kit::time::system_time(now)));
        let deed = (admission == Some(Admission::Execute)).then(|| {
            self.executed += 1;
            if !self.is_prompt && self.executed.is_multiple_of(FAILS_EVERY) { Deed::Failed } else { Deed::Done }
        });
        self.deliveries.commands.push(DeliveredCommand {
            name: format!("{}/commands/{id}", self.name(*alias)),
            connection: self.connection,
            shard: *shard,
            epoch: *epoch,
            deadline_us: deadline.as_ref().map_or(0, micros),
            arrived_us: now.as_microsecond(),
            held_up_max_us: i64::try_from(self.held_up_max.as_micros()).unwrap_or(i64::MAX / 2),
            deed,
        });
        if let Some(Admission::Answer(acknowledgement)) = admission {
            return self.stream.acknowledge(acknowledgement).await;
        }
        if let Some((device, deed)) = device.zip(deed) {
            let (outcome, detail) = match deed {
                Deed::Done => (CommandOutcome::Succeeded, ""),
                Deed::Failed => (CommandOutcome::Failed, "the valve is stuck"),
            };
            let answer = self.ledger.complete(device, *alias, id.clone(), outcome, detail.to_owned());
            if self.is_prompt {
                return self.stream.acknowledge(answer).await;
            }
            if !self.executed.is_multiple_of(FORGETS_EVERY) {
                let steps = u32::try_from(self.executed % ANSWER_DELAY_STEPS).unwrap_or(0);
                self.answers.insert((Instant::now() + ANSWER_DELAY_STEP * steps, self.executed), answer);
            }
        }
        Ok(())
    }

    async fn answer(&mut self) -> Result<(), SendError> {
        match self.answers.pop_first() {
            Some((_, answer)) => self.stream.acknowledge(answer).await,
            None => Ok(()),
        }
    }

    fn name(&self, alias: u32) -> &str {
        usize::try_from(alias).ok().and_then(|alias| self.names.get(alias)).map_or("nobody", DeviceName::as_str)
    }

    /// Adopts the desired values, and reports them.
    async fn comply(&mut self, desired: DesiredState) -> Result<(), SendError> {
        let DesiredState { alias, attributes, shard, epoch, .. } = desired;
        let (device, behind) = (self.name(alias).to_owned(), self.deliveries.commands.len());
        let connection = self.connection;
        self.deliveries.desired.push(DeliveredDesired { device, connection, shard, epoch, behind });
        if self.ledger.fence(shard, epoch).is_err() {
            return Ok(());
        }
        let observed_us = wall_clock().as_microsecond();
        let report = |attribute: kvarter_api::v1::DesiredAttribute| match attribute.value?.kind? {
            value::Kind::Number(number) => {
                let value = Some(reading::Value::Number(number));
                Some(Reading { alias, attribute: attribute.attribute, observed_us, value })
            }
            _ => None,
        };
        let readings: Vec<Reading> =
            attributes.into_iter().filter(|attribute| !attribute.released).filter_map(report).collect();
        if readings.is_empty() { Ok(()) } else { self.stream.send(readings).await.map(drop) }
    }
}
