//! Everything that a round observes, and the faults that it applies to the gateway's stream. It also writes the round's log.
mod output;
mod readings;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::time::Duration;

use kvarter_api::ApiError;
use kvarter_api::v1::connect_request::Message as Request;
use kvarter_api::v1::connect_response::Message as Response;
use kvarter_api::v1::{
    CommandAcknowledgement, CommandDelivery, CommandOutcome, ConnectRequest, DesiredState, ErrorReason, OpenStream,
    Value,
};
use kvarter_kit::time::system_time;
use kvarter_simulator::wall_clock;
use tokio::time::Instant;
use tonic::Status;

use self::output::Output;
use self::readings::Readings;
use super::{NORTH, SOUTH};

/// The id of a stream that was issued in 1970, which every shard has forgotten.
const FORGOTTEN_STREAM: &str = "00000000000000000000000000000001-1";
/// Errors name a stream by this many digits of its id.
const STREAM_DIGITS: usize = 32;
/// The highest valid alias. Its readings reach no shard, and the others of their batch keep their indexes.
const UNATTACHED_ALIAS: u32 = 1_048_575;
const LOSS_MESSAGE: &str = "the check has ended this connection";
/// The limits in `StreamOpened` with [`Faults::has_small_limits`].
pub(super) const SMALL_BATCH: u32 = 4;
pub(super) const SMALL_WINDOW: u32 = 16;

#[derive(Default)]
pub(super) struct Faults {
    /// The next such message ends its connection instead of arriving, and this is cleared.
    pub(super) loss: Option<Loss>,
    /// Connections that open now lose the second pump's part of each batch.
    pub(super) loses_south: bool,
    /// Sent before each command, with that one's epoch, so that an election cannot make it stale.
    pub(super) inserted: Option<CommandDelivery>,
    /// Sent unchanged before each command and desired value.
    pub(super) stale: Vec<Response>,
    /// The node has forgotten this stream when it is resumed.
    pub(super) expired: Option<String>,
    pub(super) has_small_limits: bool,
    /// Acknowledgements of readings wait.
    pub(super) is_stalled: bool,
    /// Values with an end last this long from their delivery.
    hold: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    Batch,
    /// Of readings.
    Acknowledgement,
    /// To a command.
    Answer,
}

/// The delivery of a shortened hold.
struct DeliveredHold {
    pump: String,
    speed: f64,
    time: Duration,
}

#[derive(Clone, Default)]
pub(super) struct Connection {
    pub(super) node: u64,
    pub(super) open: OpenStream,
    /// From `StreamOpened`.
    pub(super) stream: String,
    /// The names by alias of the devices that the gateway has asked to attach.
    devices: BTreeMap<u32, String>,
    attached: Vec<String>,
    /// An attachment had `first`.
    pub(super) has_first: bool,
    loses_south: bool,
}

pub(super) struct Tap {
    log: File,
    begin: Instant,
    pub(super) faults: Faults,
    pub(super) connections: Vec<Connection>,
    /// The index of the connection that the last [`Loss`] has ended.
    pub(super) lost_connection: usize,
    /// The last one on the latest connection.
    pub(super) refusal: Option<String>,
    /// The first refusal with INVALID.
    pub(super) invalid: Option<String>,
    pub(super) has_expired: bool,
    /// The check has broken or frozen a connection, so the program has reason to print errors.
    pub(super) is_disturbed: bool,
    pub(super) readings: Readings,
    pub(super) output: Output,
    /// Each command's delivery with the highest epoch, by id.
    pub(super) commands: BTreeMap<String, CommandDelivery>,
    answers: Vec<CommandAcknowledgement>,
    /// Since the last [`Self::shorten_holds`].
    holds: Vec<DeliveredHold>,
}

pub(super) fn timestamp(time: jiff::Timestamp) -> prost_types::Timestamp {
    system_time(time).into()
}

impl Tap {
    pub(super) fn new(log: &Path) -> std::io::Result<Self> {
        Ok(Self {
            log: File::create(log)?,
            begin: Instant::now(),
            faults: Faults::default(),
            connections: Vec::new(),
            lost_connection: 0,
            refusal: None,
            invalid: None,
            has_expired: false,
            is_disturbed: false,
            readings: Readings::default(),
            output: Output::default(),
            commands: BTreeMap::new(),
            answers: Vec::new(),
            holds: Vec::new(),
        })
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.begin.elapsed()
    }

    pub(super) fn log(&mut self, source: &str, text: impl Display) {
        let line = format!("{:7.3}  {source:<7}  {text}\n", self.elapsed().as_secs_f64());
        if let Err(error) = self.log.write_all(line.as_bytes()) {
            tracing::warn!(%error, "a line of the log is lost");
        }
    }

    pub(super) fn on_fault(&mut self, text: impl Display) {
        self.is_disturbed = true;
        self.log("check", text);
    }

    pub(super) fn on_output(&mut self, line: &str) {
        self.log("stdout", line);
        self.output.on_line(line, self.begin.elapsed(), &self.commands);
    }

    pub(super) fn on_error_output(&mut self, line: &str) {
        self.log("stderr", line);
        self.output.on_other_line(line);
    }

    /// Sets `connection` at its `open`. An error ends the connection.
    pub(super) fn on_request(
        &mut self,
        node: u64,
        connection: &mut Option<usize>,
        request: &mut ConnectRequest,
    ) -> Result<(), Status> {
        let Some(message) = &mut request.message else { return Ok(()) };
        self.log("gateway", format_args!("{message:?}"));
        match (message, *connection) {
            (Request::Open(open), None) => {
                *connection = Some(self.connections.len());
                let loses_south = self.faults.loses_south;
                self.connections.push(Connection { node, open: open.clone(), loses_south, ..Connection::default() });
                if self.faults.expired.as_ref() == Some(&open.stream) {
                    FORGOTTEN_STREAM.clone_into(&mut open.stream);
                }
            }
            (Request::Attach(attach), Some(index)) => {
                self.connections[index].devices.extend(attach.devices.iter().map(|it| (it.alias, it.device.clone())));
                self.connections[index].has_first |= attach.devices.iter().any(|it| it.first);
            }
            (Request::Readings(batch), Some(index)) => {
                self.readings.on_batch(index, batch);
                self.lose(Loss::Batch, index)?;
                let Connection { devices, loses_south, .. } = &self.connections[index];
                for reading in &mut batch.readings {
                    if *loses_south && devices.get(&reading.alias).is_some_and(|pump| pump == SOUTH) {
                        reading.alias = UNATTACHED_ALIAS;
                    }
                }
            }
            (Request::Acknowledgements(answers), Some(index)) if !answers.acknowledgements.is_empty() => {
                self.answers.extend(answers.acknowledgements.iter().cloned());
                self.lose(Loss::Answer, index)?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns what the gateway gets for the node's `message`. An error ends the connection.
    pub(super) fn on_response(&mut self, index: usize, mut message: Response) -> Result<Vec<Response>, Status> {
        let connection = &mut self.connections[index];
        let mut responses = Vec::new();
        match &mut message {
            Response::Opened(opened) => {
                if opened.stream == FORGOTTEN_STREAM {
                    opened.stream.clone_from(&connection.open.stream);
                }
                connection.stream.clone_from(&opened.stream);
                if self.faults.has_small_limits {
                    opened.batch_readings_max = SMALL_BATCH;
                    opened.readings_in_flight_max = SMALL_WINDOW;
                }
            }
            Response::Attached(attached) => {
                for device in &attached.devices {
                    if device.error.is_empty() {
                        connection.attached.extend(connection.devices.get(&device.alias).cloned());
                    } else {
                        self.refusal = Some(format!("alias {} is not attached: {}", device.alias, device.error));
                    }
                }
            }
            Response::Acknowledged(part) if connection.loses_south && part.shard.is_none() => {
                self.on_fault(format_args!("has lost the indexes {:?} of batch {}", part.indexes, part.sequence));
                return Ok(Vec::new());
            }
            Response::Acknowledged(acknowledged) => {
                self.readings.on_acknowledged(index, acknowledged);
                self.lose(Loss::Acknowledgement, index)?;
            }
            Response::Command(command) => {
                responses.clone_from(&self.faults.stale);
                if let Some(inserted) = self.faults.inserted.clone() {
                    responses.push(Response::Command(CommandDelivery { epoch: command.epoch, ..inserted }));
                }
            }
            Response::Desired(desired) => {
                responses.clone_from(&self.faults.stale);
                self.on_desired(index, desired);
            }
            // This hint has the node's own address, which leads around the relays.
            Response::LeaderElsewhere(_) => return Ok(Vec::new()),
            Response::Moving(_) | Response::Moved(_) => {}
        }
        responses.push(message);
        Ok(responses)
    }

    /// Records a message that the gateway gets now.
    pub(super) fn on_relayed(&mut self, message: &Response) {
        self.log("node", format_args!("{message:?}"));
        if let Response::Command(command) = message
            && self.commands.get(&command.id).is_none_or(|earlier| earlier.epoch < command.epoch)
        {
            self.commands.insert(command.id.clone(), command.clone());
        }
    }

    /// From now on, each hold ends `length` after its delivery. In the cluster it lasts, so that it cannot end there before
    /// an outage has begun, however slow the machine is.
    pub(super) fn shorten_holds(&mut self, length: Duration) {
        self.faults.hold = Some(length);
        self.holds.clear();
    }

    fn on_desired(&mut self, connection: usize, desired: &mut DesiredState) {
        let Some(length) = self.faults.hold else { return };
        let Some(pump) = self.connections[connection].devices.get(&desired.alias) else { return };
        let time = self.elapsed();
        let now = wall_clock();
        desired.send_time = Some(timestamp(now));
        for held in desired.attributes.iter_mut().filter(|value| value.until_time.is_some()) {
            held.until_time = Some(timestamp(now + length));
            if let Some(speed) = held.value.as_ref().and_then(Value::number) {
                self.holds.push(DeliveredHold { pump: pump.clone(), speed, time });
            }
        }
    }

    /// When this hold was first delivered with the present length.
    pub(super) fn hold_start(&self, pump: &str, speed: f64) -> Option<Duration> {
        self.holds.iter().find(|hold| hold.pump == pump && hold.speed == speed).map(|hold| hold.time)
    }

    fn lose(&mut self, message: Loss, connection: usize) -> Result<(), Status> {
        if self.faults.loss.take_if(|loss| *loss == message).is_none() {
            return Ok(());
        }
        self.lost_connection = connection;
        self.on_fault(format_args!("loses this {message:?}, and ends the connection"));
        Err(Status::unavailable(LOSS_MESSAGE))
    }

    /// Returns the status that the gateway gets.
    pub(super) fn on_refusal(&mut self, connection: Option<usize>, status: &Status) -> Status {
        let status = self.restore_stream_id(status).unwrap_or_else(|| status.clone());
        let reason = ApiError::from(status.clone()).reason();
        self.has_expired |= reason == Some(ErrorReason::StreamExpired);
        let refusal = format!("{}: {}", reason.map_or("no reason", |it| it.as_str_name()), status.message());
        self.log("node", &refusal);
        if reason == Some(ErrorReason::Invalid) {
            self.invalid.get_or_insert_with(|| refusal.clone());
        }
        if connection.is_none_or(|index| index + 1 == self.connections.len()) {
            self.refusal = Some(refusal);
        }
        status
    }

    /// Replaces [`FORGOTTEN_STREAM`] with the gateway's id. Their lengths are equal, so the encoded details stay valid.
    fn restore_stream_id(&self, status: &Status) -> Option<Status> {
        let own = self.faults.expired.as_ref()?.get(..STREAM_DIGITS)?;
        let forgotten = &FORGOTTEN_STREAM[..STREAM_DIGITS];
        let mut details = status.details().to_vec();
        let start = details.windows(STREAM_DIGITS).position(|bytes| bytes == forgotten.as_bytes())?;
        details[start..][..STREAM_DIGITS].copy_from_slice(own.as_bytes());
        Some(Status::with_details(status.code(), status.message().replace(forgotten, own), details.into()))
    }

    /// The latest connection that has attached both pumps, with its index.
    pub(super) fn attached(&self) -> Option<(usize, &Connection)> {
        let has = |connection: &Connection, pump: &str| connection.attached.iter().any(|device| device == pump);
        self.connections.iter().enumerate().rfind(|(_, it)| has(it, NORTH) && has(it, SOUTH))
    }

    pub(super) fn last_connection(&self) -> &Connection {
        self.connections.last().expect("each situation waits for a connection first")
    }

    /// How often the gateway has answered that `command` succeeded.
    pub(super) fn answers(&self, command: &CommandDelivery) -> usize {
        let answers = self.answers.iter().filter(|answer| answer.alias == command.alias && answer.id == command.id);
        answers.filter(|answer| answer.outcome() == CommandOutcome::Succeeded).count()
    }
}
