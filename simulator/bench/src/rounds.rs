//! Devices that report in rounds over one gateway stream: each batch has one reading of each device.
use kvarter_api::{
    ApiError, BatchAcknowledgement, BatchSequence, Client, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream,
    SendError,
};
use kvarter_simulator::{open_attached, wall_clock};

use crate::load::{Ledger, LoadError, Serial, load_attribute};

/// A gateway stream and its devices' records. Rounds count from 0.
#[derive(Debug)]
pub struct Rounds {
    stream: GatewayStream,
    events: GatewayEvents,
    attribute: u32,
    ledger: Ledger,
    answered: u64,
}

/// Answers to readings of one round. Those of other shards may arrive separately.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnsweredRound {
    pub round: u64,
    pub readings: Vec<AnsweredReading>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AnsweredReading {
    /// Index of the device.
    pub turn: usize,
    pub is_accepted: bool,
}

#[derive(Debug, thiserror::Error)]
pub enum RoundsError {
    #[error(transparent)]
    Failed(ApiError),
    #[error(transparent)]
    NotSent(#[from] SendError),
}

impl Rounds {
    /// Attaches `devices`, which must be registered with a load's kind. Also returns the shard of each.
    pub async fn attach(client: &Client, devices: Vec<String>) -> Result<(Self, Vec<u32>), LoadError> {
        let attribute = load_attribute(client).await?;
        let (stream, events, shards) = open_attached(client, GatewayOptions::default(), &devices).await?;
        let ledger = Ledger::new(devices, wall_clock().as_microsecond());
        Ok((Self { stream, events, attribute, ledger, answered: 0 }, shards))
    }

    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    pub fn into_ledger(self) -> Ledger {
        self.ledger
    }

    /// Number of rounds sent.
    pub fn sent(&self) -> u64 {
        self.ledger.sent() / self.devices()
    }

    /// Number of readings without an answer.
    pub fn open(&self) -> u64 {
        self.ledger.sent() - self.answered
    }

    /// Sends the next round and returns its number. Waits for capacity in the stream's window.
    ///
    /// Dropping the future withdraws the round.
    pub async fn send(&mut self) -> Result<u64, RoundsError> {
        let (round, first) = (self.sent(), self.ledger.sent());
        let serials = (first..first + self.devices()).map(Serial);
        let readings = serials.map(|serial| self.ledger.turns().reading(serial, self.attribute)).collect();
        self.stream.send(readings).await?;
        for _ in 0..self.devices() {
            self.ledger.send();
        }
        Ok(round)
    }

    /// Returns the next answer after recording it in the ledger. Cancel safe.
    pub async fn next(&mut self) -> Result<AnsweredRound, RoundsError> {
        loop {
            match self.events.next().await {
                Some(GatewayEvent::Acknowledged(acknowledgement)) => return Ok(self.take(&acknowledgement)),
                Some(GatewayEvent::Failed(error)) => return Err(RoundsError::Failed(error)),
                None => return Err(SendError::Ended.into()),
                Some(_) => {}
            }
        }
    }

    fn take(&mut self, acknowledgement: &BatchAcknowledgement) -> AnsweredRound {
        // Batches count from 1.
        let BatchSequence(sequence) = acknowledgement.sequence;
        let round = sequence - 1;
        self.answered += acknowledgement.readings.len() as u64;
        let mut readings = Vec::with_capacity(acknowledgement.readings.len());
        for reading in &acknowledgement.readings {
            let serial = Serial(round * self.devices() + u64::from(reading.index));
            let is_accepted = self.ledger.answered(serial, reading.outcome);
            readings.push(AnsweredReading { turn: self.ledger.turns().turn(serial), is_accepted });
        }
        AnsweredRound { round, readings }
    }

    fn devices(&self) -> u64 {
        self.ledger.devices().len() as u64
    }
}
