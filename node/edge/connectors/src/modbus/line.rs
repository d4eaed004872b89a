//! One connection to a Modbus controller or gateway, shared by all units behind it. Start at [`Line::read`].
//!
//! `tokio-modbus` builds the frames, and checks the unit, the function and the transaction id or checksum of a reply.
//! This file adds the timeout, and checks the length of a read and the echo of a write. `unanswered.rs` prevents a late
//! reply from being matched to the wrong request.

mod socket;
mod unanswered;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};
use tokio_modbus::client::{Client as _, Context, rtu, tcp};
use tokio_modbus::slave::SlaveContext as _;
use tokio_modbus::{Error, ExceptionCode, ProtocolError, Request, Response, Slave};

use self::socket::Socket;
use self::unanswered::{Sent, Unanswered};
pub(super) use super::endpoint::{Endpoint, Networks};
use super::register::{Block, Register, Table, Write};
use crate::plant::line::{Failure, RequestError};
use crate::plant::mapping::TIMEOUT_DEFAULT;

/// Pause between connection attempts to a device that refuses new connections after a timeout.
const RECONNECT_PAUSE: Duration = Duration::from_millis(500);
/// How long the address of a host name is used without a new answer from a name server. Modbus does not authenticate
/// devices, so an outdated address could lead to another plant.
const ADDRESS_AGE_MAX: Duration = Duration::from_mins(15);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LineSettings {
    pub(super) framing: Framing,
    /// Timeout for connecting, and separately for each reply.
    pub(super) timeout: Duration,
    /// Minimum pause before each request.
    pub(super) pause: Duration,
    /// The function for writing registers. If `None`, a single register is written with function 6 unless the device
    /// rejects that, and everything else with function 16.
    pub(super) write_function: Option<WriteFunction>,
    /// The function for writing coils. If `None`, function 5 is used, or 15 if the device rejects 5.
    pub(super) coil_function: Option<WriteFunction>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Framing {
    #[default]
    #[serde(alias = "TCP")]
    Tcp,
    /// Serial (RTU) frames, sent through a gateway that forwards them unchanged.
    #[serde(alias = "RTU")]
    Rtu,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WriteFunction {
    /// One request per value: function 6 for a register, or 5 for a coil.
    Single,
    /// One request for all values: function 16 for registers, or 15 for coils.
    Multiple,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LineError {
    #[error("{0} is in no network that the connector may call: correct the address, or add it with --network")]
    NotAllowed(IpAddr),
    #[error("with RTU, unit 0 means all units: give the device its own unit")]
    Broadcast,
    #[error("no connection: {0}")]
    NoConnection(String),
    #[error("it closes the connection; it may allow only one, which another program has")]
    Closed,
    #[error("no reply within {0:?}: check the unit and `framing`, or raise `timeout_s`")]
    Timeout(Duration),
    /// Modbus exception 10 or 11, which comes from the gateway instead of the unit.
    #[error("its gateway cannot reach the unit (exception {})", u8::from(*.0))]
    NoUnit(ExceptionCode),
    /// The unit has refused the request.
    #[error("exception {} ({})", u8::from(*.0), .0.to_string().to_lowercase())]
    Exception(ExceptionCode),
    #[error("a wrong reply: {0}")]
    WrongReply(&'static str),
}

impl From<LineError> for RequestError {
    fn from(error: LineError) -> Self {
        let (failure, exception) = match error {
            LineError::NotAllowed(_) => (Failure::NotAllowed, None),
            LineError::Broadcast => (Failure::Misaddressed, None),
            LineError::NoConnection(_) => (Failure::NoConnection, None),
            LineError::Closed => (Failure::Disconnected, None),
            LineError::Timeout(_) => (Failure::Timeout, None),
            LineError::NoUnit(code) => (Failure::NoUnit, Some(code.into())),
            LineError::Exception(code) => (Failure::Refused, Some(code.into())),
            LineError::WrongReply(_) => (Failure::WrongReply, None),
        };
        Self { failure, message: error.to_string(), exception }
    }
}

/// A Modbus client that connects on demand. All calls are cancel safe: dropping one closes the connection.
pub(crate) struct Line {
    endpoint: Endpoint,
    /// The networks that may be called, or `None` for no restriction.
    allowed: Option<Networks>,
    connection: Option<Connection>,
    unanswered: Unanswered,
    /// Until this time, refused connections are retried. A device that allows only one connection keeps the old one
    /// until it has sent its late reply.
    busy_until: Option<Instant>,
    /// The pairs of unit and table for which the single-write function was refused and the multiple-write function
    /// worked.
    multiple_only: BTreeSet<(u8, Table)>,
}

struct Connection {
    context: Context,
    socket: Socket,
    framing: Framing,
    used_at: Instant,
}

impl Default for LineSettings {
    fn default() -> Self {
        Self {
            framing: Framing::Tcp,
            timeout: TIMEOUT_DEFAULT,
            pause: Duration::ZERO,
            write_function: None,
            coil_function: None,
        }
    }
}

impl Line {
    pub(super) fn new(endpoint: Endpoint, allowed: Option<Networks>) -> Self {
        Self {
            endpoint,
            allowed,
            connection: None,
            unanswered: Unanswered::default(),
            busy_until: None,
            multiple_only: BTreeSet::new(),
        }
    }

    /// Reads `block` and returns exactly one word per register. A coil or a discrete input is 0 or 1.
    pub(super) async fn read(
        &mut self,
        unit: u8,
        block: Block,
        settings: &LineSettings,
    ) -> Result<Vec<u16>, LineError> {
        while let Some(marker) = self.unanswered.marker(unit, block, Instant::now()) {
            match self.call(unit, read_request(marker), settings).await {
                Ok(_) | Err(LineError::Exception(_)) => {}
                Err(error) => return Err(error),
            }
        }
        let mut words = self.call(unit, read_request(block), settings).await?;
        words.truncate(block.count.into());
        Ok(words)
    }

    /// Writes registers or coils. After a timeout, a wrong reply or a closed connection, the write may or may not have
    /// been applied.
    pub(super) async fn write(&mut self, unit: u8, write: &Write, settings: &LineSettings) -> Result<(), LineError> {
        let table = write.first.table;
        let stated = if table == Table::Coil { settings.coil_function } else { settings.write_function };
        let learnt = self.multiple_only.contains(&(unit, table)).then_some(WriteFunction::Multiple);
        let function = stated.or(learnt);
        for request in write_requests(write, function) {
            let may_choose = function.is_none() && write.words.len() == 1;
            let mut result = self.call(unit, request, settings).await;
            let is_unknown = result == Err(LineError::Exception(ExceptionCode::IllegalFunction));
            if is_unknown && may_choose {
                result = self.call(unit, multiple_write(write), settings).await;
                if result.is_ok() {
                    self.multiple_only.insert((unit, table));
                }
            } else if is_unknown {
                // Forget which function the unit accepts, because the device may have been replaced.
                self.multiple_only.remove(&(unit, table));
            }
            result?;
        }
        Ok(())
    }

    pub(super) fn disconnect(&mut self) {
        self.connection = None;
    }

    async fn call(&mut self, unit: u8, request: Request<'_>, settings: &LineSettings) -> Result<Vec<u16>, LineError> {
        if unit == 0 && settings.framing == Framing::Rtu {
            return Err(LineError::Broadcast);
        }
        if let Some(open) = self.connection.take().filter(|open| open.framing == settings.framing) {
            open.pause(settings).await;
            if open.socket.is_quiet() {
                match self.exchange(open, unit, request.clone(), settings).await {
                    // Many devices close an idle connection, so retry on a new one.
                    Err(LineError::Closed) => {}
                    ended => return ended,
                }
            }
        }
        loop {
            let connected = timeout(settings.timeout, self.connect()).await;
            let result = match connected.unwrap_or_else(|_elapsed| Err(no_connection(&ErrorKind::TimedOut.into()))) {
                Ok(stream) => {
                    let connection = Connection::new(stream, settings.framing);
                    connection.pause(settings).await;
                    self.exchange(connection, unit, request.clone(), settings).await
                }
                Err(error) => Err(error),
            };
            let is_turned_away = matches!(result, Err(LineError::Closed | LineError::NoConnection(_)));
            if !is_turned_away || self.busy_until.is_none_or(|until| until <= Instant::now()) {
                return result;
            }
            sleep(RECONNECT_PAUSE).await;
        }
    }

    /// Resolves the host once, and connects only to those of its IP addresses that are in the `allowed` networks. The
    /// name therefore cannot resolve to another address between the check and the connection.
    async fn connect(&self) -> Result<TcpStream, LineError> {
        let addresses =
            kvarter_resolver::resolve_recent(&self.endpoint.host, self.endpoint.port, ADDRESS_AGE_MAX).await;
        let mut failure = None;
        for address in addresses.map_err(|error| no_connection(&error))? {
            if self.allowed.as_ref().is_some_and(|allowed| !allowed.contains(address.ip())) {
                failure.get_or_insert(LineError::NotAllowed(address.ip()));
                continue;
            }
            match TcpStream::connect(address).await {
                Ok(stream) => return Ok(stream),
                Err(error) => failure = Some(no_connection(&error)),
            }
        }
        Err(failure.unwrap_or_else(|| no_connection(&ErrorKind::NotFound.into())))
    }

    /// Sends one request and waits for its reply. The connection is kept only if the right reply arrived.
    async fn exchange(
        &mut self,
        mut connection: Connection,
        unit: u8,
        request: Request<'_>,
        settings: &LineSettings,
    ) -> Result<Vec<u16>, LineError> {
        let sent = sent_of(&request);
        self.unanswered.note_request(unit, sent, Instant::now());
        let deadline = Instant::now() + settings.timeout;
        // Set `busy_until` before the call, so that it remains set after a timeout or if the call is dropped.
        let busy_before = self.busy_until.replace(deadline + settings.timeout);
        connection.context.set_slave(Slave(unit));
        let result = match timeout_at(deadline, connection.context.call(request.clone())).await {
            Ok(Ok(Ok(response))) => words_of(&request, response),
            Ok(Ok(Err(code))) => Err(exception(code)),
            Ok(Err(error)) => Err(failure(&error)),
            Err(_elapsed) => Err(LineError::Timeout(settings.timeout)),
        };
        if !matches!(result, Err(LineError::Timeout(_))) {
            self.busy_until = busy_before;
        }
        match &result {
            Ok(_) | Err(LineError::Exception(_) | LineError::NoUnit(_)) => {
                self.unanswered.note_reply(unit, sent, result.is_err());
                self.connection = Some(Connection { used_at: Instant::now(), ..connection });
            }
            // Wait out the timeout: the right reply may still come, and a gateway would deliver it on the next
            // connection.
            Err(LineError::WrongReply(_)) => sleep_until(deadline).await,
            Err(_) => {}
        }
        result
    }
}

impl Connection {
    fn new(stream: TcpStream, framing: Framing) -> Self {
        let socket = Socket::new(stream);
        let context = match framing {
            Framing::Tcp => tcp::attach(socket.clone()),
            Framing::Rtu => rtu::attach(socket.clone()),
        };
        Self { context, socket, framing, used_at: Instant::now() }
    }

    async fn pause(&self, settings: &LineSettings) {
        if !settings.pause.is_zero() {
            sleep_until(self.used_at + settings.pause).await;
        }
    }
}

fn read_request(Block { first: Register { table, address }, count }: Block) -> Request<'static> {
    match table {
        Table::Coil => Request::ReadCoils(address, count),
        Table::Discrete => Request::ReadDiscreteInputs(address, count),
        Table::Input => Request::ReadInputRegisters(address, count),
        Table::Holding => Request::ReadHoldingRegisters(address, count),
    }
}

fn sent_of(request: &Request<'_>) -> Sent {
    let (table, address, count) = match *request {
        Request::ReadCoils(address, count) => (Table::Coil, address, count),
        Request::ReadDiscreteInputs(address, count) => (Table::Discrete, address, count),
        Request::ReadInputRegisters(address, count) => (Table::Input, address, count),
        Request::ReadHoldingRegisters(address, count) => (Table::Holding, address, count),
        Request::WriteSingleCoil(address, _)
        | Request::WriteSingleRegister(address, _)
        | Request::WriteMultipleCoils(address, _)
        | Request::WriteMultipleRegisters(address, _) => return Sent::Write(address),
        _ => unreachable!("the line makes no other requests"),
    };
    Sent::Read(Block { first: Register { table, address }, count })
}

fn write_requests(write: &Write, function: Option<WriteFunction>) -> Vec<Request<'_>> {
    let Write { first, words } = write;
    let each = (first.address..=u16::MAX).zip(words);
    let is_single = function.map_or(words.len() == 1, |function| function == WriteFunction::Single);
    if !is_single {
        vec![multiple_write(write)]
    } else if first.table == Table::Coil {
        each.map(|(address, word)| Request::WriteSingleCoil(address, *word != 0)).collect()
    } else {
        each.map(|(address, word)| Request::WriteSingleRegister(address, *word)).collect()
    }
}

fn multiple_write(write: &Write) -> Request<'_> {
    if write.first.table == Table::Coil {
        return Request::WriteMultipleCoils(write.first.address, write.words.iter().map(|word| *word != 0).collect());
    }
    Request::WriteMultipleRegisters(write.first.address, Cow::Borrowed(write.words.as_slice()))
}

/// Validates a response, and returns the words of a read (with bits padded to whole bytes), or nothing for a write. The
/// library has already checked the function code.
fn words_of(request: &Request<'_>, response: Response) -> Result<Vec<u16>, LineError> {
    let is_echo = match (request, &response) {
        (Request::WriteSingleCoil(sent, _), Response::WriteSingleCoil(address, _)) => sent == address,
        // Compare only the address, because a device may echo the value to which it clamped a setpoint. The next poll
        // detects that.
        (Request::WriteSingleRegister(sent, _), Response::WriteSingleRegister(address, _)) => sent == address,
        (Request::WriteMultipleRegisters(sent, words), Response::WriteMultipleRegisters(address, count)) => {
            sent == address && words.len() == usize::from(*count)
        }
        (Request::WriteMultipleCoils(sent, bits), Response::WriteMultipleCoils(address, count)) => {
            sent == address && bits.len() == usize::from(*count)
        }
        _ => false,
    };
    let words: Vec<u16> = match response {
        Response::ReadCoils(bits) | Response::ReadDiscreteInputs(bits) => bits.into_iter().map(u16::from).collect(),
        Response::ReadInputRegisters(words) | Response::ReadHoldingRegisters(words) => words,
        _ if is_echo => return Ok(Vec::new()),
        _ => return Err(LineError::WrongReply("it confirms another write")),
    };
    let is_complete = matches!(sent_of(request), Sent::Read(block) if words.len() == unanswered::reply_length(block));
    if is_complete { Ok(words) } else { Err(LineError::WrongReply("it has more or fewer registers than were read")) }
}

fn exception(code: ExceptionCode) -> LineError {
    match code {
        ExceptionCode::GatewayPathUnavailable | ExceptionCode::GatewayTargetDevice => LineError::NoUnit(code),
        _ => LineError::Exception(code),
    }
}

fn failure(error: &Error) -> LineError {
    match error {
        Error::Protocol(ProtocolError::HeaderMismatch { .. }) => {
            LineError::WrongReply("it is from another unit, or for an earlier request")
        }
        Error::Protocol(ProtocolError::FunctionCodeMismatch { .. }) => LineError::WrongReply("it has another function"),
        Error::Transport(error) => match error.kind() {
            ErrorKind::InvalidData | ErrorKind::InvalidInput | ErrorKind::UnexpectedEof => {
                LineError::WrongReply("it is damaged, or the device needs another `framing`")
            }
            _ => LineError::Closed,
        },
    }
}

fn no_connection(error: &io::Error) -> LineError {
    LineError::NoConnection(error.to_string())
}

#[cfg(test)]
mod tests;
