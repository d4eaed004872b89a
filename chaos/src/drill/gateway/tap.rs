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
};
use kvarter_simulator::wall_clock;
use tokio::time::Instant;
use tonic::Status;

use self::output::Output;
use self::readings::Readings;
use super::round::{NORTH, SOUTH};

/// The id of a stream that was issued in 1970, which every shard has forgotten.
const FORGOTTEN_STREAM: &str = "00000000000000000000000000000001-1";
const LOSS_MESSAGE: &str = "the check has ended this connection";
/// The speed and the length of a hold that the first shortened one replaces at once. Its speed differs from the held one,
/// so that a slow gateway may end it before it reads the next message.
const REPLACED_SPEED: f64 = 60.0;
const REPLACED_HOLD: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Faults {
    /// The next such message ends its connection instead of arriving, and this is cleared.
    pub(super) loss: Option<Loss>,
    /// Sent before each delivery.
    pub(super) inserted: Vec<Response>,
    /// A shard, and what is added to its epochs.
    pub(super) epoch_rise: Option<(u32, u64)>,
    /// The node has forgotten this stream when it is resumed.
    pub(super) expired: Option<String>,
    pub(super) limits: Option<Limits>,
    /// Acknowledgements of readings wait.
    pub(super) is_stalled: bool,
    /// Values with an end last this long from their delivery.
    pub(super) hold: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    Batch,
    /// Of readings.
    Acknowledgement,
    /// To a command.
    Answer,
}

/// For `StreamOpened`.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub(super) batch_readings_max: u32,
    pub(super) readings_in_flight_max: u32,
}

#[derive(Clone, Default)]
pub(super) struct Connection {
    pub(super) endpoint: usize,
    pub(super) open: OpenStream,
    /// From `StreamOpened`.
    pub(super) stream: String,
    /// The names by alias of the devices that the gateway has asked to attach.
    devices: BTreeMap<u32, String>,
    attached: Vec<String>,
    /// An attachment had `first`.
    pub(super) has_first: bool,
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
    pub(super) has_expired: bool,
    /// The check has broken or frozen a connection, so the program has reason to print errors.
    pub(super) is_disturbed: bool,
    pub(super) readings: Readings,
    pub(super) output: Output,
    /// The first delivery of each command, by id.
    pub(super) commands: BTreeMap<String, CommandDelivery>,
    answers: Vec<CommandAcknowledgement>,
    /// When the first shortened hold was delivered.
    pub(super) hold_start: Option<Duration>,
}

pub(super) fn timestamp(time: jiff::Timestamp) -> prost_types::Timestamp {
    std::time::SystemTime::from(time).into()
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
            has_expired: false,
            is_disturbed: false,
            readings: Readings::default(),
            output: Output::default(),
            commands: BTreeMap::new(),
            answers: Vec::new(),
            hold_start: None,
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
        self.output.on_line(line, self.begin.elapsed());
    }

    pub(super) fn on_error_output(&mut self, line: &str) {
        self.log("stderr", line);
        self.output.on_other_line(line);
    }

    /// Sets `connection` at its `open`. An error ends the connection.
    pub(super) fn on_request(
        &mut self,
        endpoint: usize,
        connection: &mut Option<usize>,
        request: &mut ConnectRequest,
    ) -> Result<(), Status> {
        let Some(message) = &mut request.message else { return Ok(()) };
        self.log("gateway", format_args!("{message:?}"));
        match (message, *connection) {
            (Request::Open(open), None) => {
                *connection = Some(self.connections.len());
                self.connections.push(Connection { endpoint, open: open.clone(), ..Connection::default() });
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
                if let Some(limits) = self.faults.limits {
                    opened.batch_readings_max = limits.batch_readings_max;
                    opened.readings_in_flight_max = limits.readings_in_flight_max;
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
            Response::Acknowledged(acknowledged) => {
                self.readings.on_acknowledged(index, acknowledged);
                self.lose(Loss::Acknowledgement, index)?;
            }
            Response::Command(command) => {
                command.epoch += self.epoch_rise(command.shard);
                self.commands.entry(command.id.clone()).or_insert_with(|| command.clone());
                responses.clone_from(&self.faults.inserted);
            }
            Response::Desired(desired) => {
                desired.epoch += self.epoch_rise(desired.shard);
                responses.clone_from(&self.faults.inserted);
                responses.extend(self.shorten_holds(desired).map(Response::Desired));
            }
            Response::Moving(_) | Response::LeaderElsewhere(_) => {}
        }
        responses.push(message);
        Ok(responses)
    }

    fn epoch_rise(&self, shard: u32) -> u64 {
        self.faults.epoch_rise.filter(|(risen, _)| *risen == shard).map_or(0, |(_, rise)| rise)
    }

    /// The cluster's own hold lasts, so it cannot end before the outage has begun, however slow the machine is.
    /// For the first hold, it returns a shorter one to deliver before it.
    fn shorten_holds(&mut self, desired: &mut DesiredState) -> Option<DesiredState> {
        let hold = self.faults.hold?;
        let start = self.elapsed();
        let now = wall_clock();
        desired.send_time = Some(timestamp(now));
        for value in desired.attributes.iter_mut().filter(|value| value.until_time.is_some()) {
            value.until_time = Some(timestamp(now + hold));
        }
        if self.hold_start.is_some() {
            return None;
        }
        let mut replaced = desired.clone();
        let value = replaced.attributes.iter_mut().find(|value| value.until_time.is_some())?;
        value.value = Some(REPLACED_SPEED.into());
        value.until_time = Some(timestamp(now + REPLACED_HOLD));
        self.hold_start = Some(start);
        Some(replaced)
    }

    fn lose(&mut self, message: Loss, connection: usize) -> Result<(), Status> {
        if self.faults.loss.take_if(|loss| *loss == message).is_none() {
            return Ok(());
        }
        self.lost_connection = connection;
        self.on_fault(format_args!("loses this {message:?}, and ends the connection"));
        Err(Status::unavailable(LOSS_MESSAGE))
    }

    pub(super) fn on_refusal(&mut self, connection: Option<usize>, status: &Status) {
        let reason = ApiError::from(status.clone()).reason();
        self.has_expired |= reason == Some(ErrorReason::StreamExpired);
        let refusal = format!("{}: {}", reason.map_or("no reason", |it| it.as_str_name()), status.message());
        self.log("node", &refusal);
        if connection.is_none_or(|index| index + 1 == self.connections.len()) {
            self.refusal = Some(refusal);
        }
    }

    /// The latest connection that has attached both pumps, with its index.
    pub(super) fn attached(&self) -> Option<(usize, &Connection)> {
        let has = |connection: &Connection, pump: &str| connection.attached.iter().any(|device| device == pump);
        self.connections.iter().enumerate().rfind(|(_, it)| has(it, NORTH) && has(it, SOUTH))
    }

    /// How often the gateway has answered that `command` succeeded.
    pub(super) fn answers(&self, command: &CommandDelivery) -> usize {
        let answers = self.answers.iter().filter(|answer| answer.alias == command.alias && answer.id == command.id);
        answers.filter(|answer| answer.outcome() == CommandOutcome::Succeeded).count()
    }
}
