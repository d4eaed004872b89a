//! The controller of a pump, as a Modbus TCP server on a free loopback port. For tests, drills and measurements.
//!
//! It knows nothing of holds: it follows its setpoint while its switch says remote. Only a watchdog, if it has one,
//! ends that by itself. It shares no code with the connector. [`ModbusPump::mapping`] has its registers.
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// Holding registers.
const REMOTE: usize = 0;
const SETPOINT: usize = 1;
const HEARTBEAT: usize = 2;

const READ_HOLDING: u8 = 3;
const READ_INPUT: u8 = 4;
const WRITE_HOLDING: u8 = 6;
const EXCEPTION: u8 = 0x80;
const ILLEGAL_ADDRESS: u8 = 2;

/// The content of an input register without a value.
const MISSING: u16 = 0xFFFF;
/// The content of all registers in a wrong reply.
const WRONG: u16 = 9_999;

/// Serves until it is dropped.
pub struct ModbusPump {
    address: SocketAddr,
    controller: Arc<Mutex<Controller>>,
    _serving: JoinSet<()>,
}

/// What it does with a request. Only with `Normal` does it carry the request out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ModbusReply {
    Normal,
    Silence,
    Disconnection,
    Exception,
    /// To a read, one register more than was asked for.
    TooLong,
    /// To a read, registers of the other table.
    OtherFunction,
    /// A frame of another protocol.
    Damaged,
}

/// A change of what the pump obeys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PumpOrder {
    pub time: Instant,
    /// Percent. `None`: local control.
    pub speed: Option<u16>,
}

struct Controller {
    reply: ModbusReply,
    inputs: [u16; ModbusPump::INPUTS],
    /// They were read since they last changed.
    are_inputs_read: bool,
    holdings: [u16; 3],
    watchdog: Option<Duration>,
    /// When the heartbeat last changed, or the switch went to remote.
    fed_at: Instant,
    orders: Vec<PumpOrder>,
    /// Of the switch and the setpoint.
    writes: usize,
    disconnections: usize,
}

impl ModbusPump {
    /// The number of input registers.
    pub const INPUTS: usize = 20;
    /// The input register of the speed. Under remote control, it shows the setpoint.
    pub const SPEED: usize = 0;
    pub const POWER: usize = 1;

    /// Its speed and its power have no value yet. With a `watchdog`, it returns to local control when its heartbeat has
    /// not changed for so long.
    pub async fn start(watchdog: Option<Duration>) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let controller = Arc::new(Mutex::new(Controller::new(watchdog)));
        let mut serving = JoinSet::new();
        serving.spawn(accept_all(listener, Arc::clone(&controller)));
        Ok(Self { address, controller, _serving: serving })
    }

    /// A file for `kvarter connect modbus`, which polls and feeds each second.
    pub fn mapping(watchdog: Option<Duration>) -> String {
        let fed = |timeout: Duration| {
            format!(", watchdog: {{holding: {HEARTBEAT}, every_s: 1, timeout_s: {}}}", timeout.as_secs())
        };
        let watchdog = watchdog.map_or_else(|| ", accept_no_heartbeat: true".to_owned(), fed);
        let (speed, power) = (Self::SPEED, Self::POWER);
        format!(
            "kind: pump\naddress_base: 0\npoll_s: 1\nmissing: {{u16: {MISSING}}}\nattributes:\n  \
            speed: {{input: {speed}, down: {{holding: {SETPOINT}}}}}\n  \
            activePower: {{input: {power}}}\n  \
            flow: {{input: 2}}\n\
            down: {{control: {{holding: {REMOTE}}}{watchdog}}}\n"
        )
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub fn reply_with(&self, reply: ModbusReply) {
        lock(&self.controller).reply = reply;
    }

    /// Sets an input register, and returns whether it has been read with this content.
    pub fn offer(&self, input: usize, content: u16) -> bool {
        let mut controller = lock(&self.controller);
        if controller.inputs[input] != content {
            controller.inputs[input] = content;
            controller.are_inputs_read = false;
        }
        controller.are_inputs_read
    }

    /// Turns its switch to local control, as a person on site does.
    pub fn switch_to_local(&self) {
        let mut controller = lock(&self.controller);
        controller.holdings[REMOTE] = 0;
        controller.note_order(Instant::now());
    }

    /// Oldest first.
    pub fn orders(&self) -> Vec<PumpOrder> {
        lock(&self.controller).orders.clone()
    }

    /// Requests that have written its switch or its setpoint.
    pub fn writes(&self) -> usize {
        lock(&self.controller).writes
    }

    /// Connections that it has ended.
    pub fn disconnections(&self) -> usize {
        lock(&self.controller).disconnections
    }
}

/// Also lets the watchdog act, which so needs no task.
fn lock(controller: &Mutex<Controller>) -> MutexGuard<'_, Controller> {
    let mut controller = controller.lock().unwrap_or_else(PoisonError::into_inner);
    controller.check_watchdog(Instant::now());
    controller
}

async fn accept_all(listener: TcpListener, controller: Arc<Mutex<Controller>>) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let Ok((stream, _)) = accepted else { continue };
                connections.spawn(serve(stream, Arc::clone(&controller)));
            }
            // A client may be killed at any time.
            Some(_ended) = connections.join_next() => {}
        }
    }
}

/// A frame has a transaction, a protocol and a length of two bytes each, and then the unit and the message.
async fn serve(mut stream: TcpStream, controller: Arc<Mutex<Controller>>) -> io::Result<()> {
    loop {
        let mut head = [0_u8; 7];
        stream.read_exact(&mut head).await?;
        let mut request = vec![0; usize::from(head[5].saturating_sub(1))];
        stream.read_exact(&mut request).await?;
        let reply = lock(&controller).reply;
        match reply {
            ModbusReply::Silence => continue,
            ModbusReply::Disconnection => {
                lock(&controller).disconnections += 1;
                return Ok(());
            }
            ModbusReply::Damaged => head[2] = 0xFF,
            _ => {}
        }
        let answer = lock(&controller).answer(&request, reply, Instant::now());
        let function = request.first().copied().unwrap_or_default();
        let answer = answer.unwrap_or_else(|| vec![function | EXCEPTION, ILLEGAL_ADDRESS]);
        head[5] = u8::try_from(answer.len() + 1).expect("it has few registers");
        stream.write_all(&[head.as_slice(), answer.as_slice()].concat()).await?;
    }
}

impl Controller {
    fn new(watchdog: Option<Duration>) -> Self {
        let mut inputs = [0; ModbusPump::INPUTS];
        inputs[ModbusPump::SPEED] = MISSING;
        inputs[ModbusPump::POWER] = MISSING;
        Self {
            reply: ModbusReply::Normal,
            inputs,
            are_inputs_read: false,
            holdings: [0; 3],
            watchdog,
            fed_at: Instant::now(),
            orders: Vec::new(),
            writes: 0,
            disconnections: 0,
        }
    }

    /// `None`: an exception.
    fn answer(&mut self, request: &[u8], reply: ModbusReply, now: Instant) -> Option<Vec<u8>> {
        let [function, first_high, first_low, high, low] = <[u8; 5]>::try_from(request).ok()?;
        let first = usize::from(u16::from_be_bytes([first_high, first_low]));
        // A read has a count where a write has its content.
        let content = u16::from_be_bytes([high, low]);
        let count = usize::from(content);
        let wrong = |count: usize| vec![WRONG; count.min(ModbusPump::INPUTS + 1)];
        match (reply, function) {
            (ModbusReply::Normal, READ_HOLDING) => read_reply(function, self.holdings.get(first..first + count)?),
            (ModbusReply::Normal, READ_INPUT) => read_reply(function, self.read_inputs().get(first..first + count)?),
            (ModbusReply::Normal, WRITE_HOLDING) => {
                self.write(first, content, now)?;
                Some(request.to_vec())
            }
            (ModbusReply::TooLong, READ_HOLDING | READ_INPUT) => read_reply(function, &wrong(count + 1)),
            (ModbusReply::OtherFunction, READ_HOLDING) => read_reply(READ_INPUT, &wrong(count)),
            (ModbusReply::OtherFunction, READ_INPUT) => read_reply(READ_HOLDING, &wrong(count)),
            (ModbusReply::Damaged, READ_HOLDING | READ_INPUT) => read_reply(function, &wrong(count)),
            _ => None,
        }
    }

    fn read_inputs(&mut self) -> [u16; ModbusPump::INPUTS] {
        self.are_inputs_read = true;
        let mut inputs = self.inputs;
        if let Some(speed) = self.obeyed() {
            inputs[ModbusPump::SPEED] = speed;
        }
        inputs
    }

    /// `None` if the register does not exist.
    fn write(&mut self, register: usize, content: u16, now: Instant) -> Option<()> {
        let before = std::mem::replace(self.holdings.get_mut(register)?, content);
        if register != HEARTBEAT {
            self.writes += 1;
        }
        if register != SETPOINT && content != before {
            self.fed_at = now;
        }
        self.note_order(now);
        Some(())
    }

    fn check_watchdog(&mut self, now: Instant) {
        let Some(timeout) = self.watchdog else { return };
        let due = self.fed_at + timeout;
        if due <= now {
            self.holdings[REMOTE] = 0;
            self.note_order(due);
        }
    }

    fn obeyed(&self) -> Option<u16> {
        (self.holdings[REMOTE] != 0).then_some(self.holdings[SETPOINT])
    }

    fn note_order(&mut self, time: Instant) {
        let speed = self.obeyed();
        if self.orders.last().and_then(|last| last.speed) != speed {
            self.orders.push(PumpOrder { time, speed });
        }
    }
}

fn read_reply(function: u8, contents: &[u16]) -> Option<Vec<u8>> {
    let mut reply = vec![function, u8::try_from(2 * contents.len()).ok()?];
    reply.extend(contents.iter().copied().flat_map(u16::to_be_bytes));
    Some(reply)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_heartbeat_that_changes_keeps_the_pump_under_remote_control() {
        let mut controller = Controller::new(Some(Duration::from_secs(5)));
        let begin = Instant::now();
        let at = |seconds: u64| begin + Duration::from_secs(seconds);
        controller.write(SETPOINT, 70, at(0)).unwrap();
        controller.write(REMOTE, 1, at(0)).unwrap();
        for seconds in [4, 8] {
            controller.check_watchdog(at(seconds));
            controller.write(HEARTBEAT, 1, at(seconds)).unwrap();
        }
        controller.check_watchdog(at(60));
        let expected = [PumpOrder { time: at(0), speed: Some(70) }, PumpOrder { time: at(9), speed: None }];
        assert_eq!(controller.orders, expected);
    }
}
