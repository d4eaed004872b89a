//! The UDP socket that all controllers share, and the matching of replies to requests.
//!
//! The client has no task of its own. One of the requests that wait for a reply reads the socket for all of them, and the
//! next takes over when it ends or is dropped. A reply counts only if its IP address, network, MAC address, invoke id,
//! service and properties are those of a waiting request.
//!
//! Some controllers answer from another port than the one that they listen on. The port matters only if the client has
//! called several controllers whose addresses differ in nothing else.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{SocketAddr, SocketAddrV4};
use std::rc::Rc;
use std::time::Duration;

use kvarter_kit::part::Fence;
use tokio::net::UdpSocket;
use tokio::sync::{Mutex, oneshot};

use crate::address::Address;
use crate::controller::{Content, Controller, RequestError, Session};
use crate::frame::{self, Frame};
use crate::refusal::Refusal;
use crate::reply::Message;
use crate::request::{InvokeId, Request};
use crate::value::Value;

/// Holds any datagram, so that one that is too long is recognised as such.
const DATAGRAM_BYTES_MAX: usize = 1 << 16;
/// The most datagrams that are read before a request is sent, so that a flood cannot hold the request back.
const BACKLOG_MAX: usize = 1024;

/// A BACnet/IP client. Its clones share one socket.
#[derive(Clone)]
pub struct Client {
    socket: Rc<Socket>,
    sessions: Rc<RefCell<BTreeMap<Address, Rc<Session>>>>,
}

pub(crate) struct Socket {
    udp: UdpSocket,
    buffer: RefCell<Vec<u8>>,
    /// Held by the request that waits for datagrams, so that a datagram wakes only one.
    listening: Mutex<()>,
    waiting: RefCell<BTreeMap<Address, Waiter>>,
    /// Each address that has got a request, and can therefore send a reply.
    called: RefCell<BTreeSet<Address>>,
}

pub(crate) enum Expected {
    Reply(InvokeId, Request),
    /// An I-Am message, which is delivered like the answer to a read of the device's identifier.
    IAm,
}

type Outcome = Result<Vec<Content>, RequestError>;

struct Waiter {
    expected: Expected,
    outcome: oneshot::Sender<Outcome>,
    /// The error to report if no answer comes. It names what has come instead.
    silence: RequestError,
}

/// The wait for one answer, which ends when this is dropped.
pub(crate) struct Wait<'a> {
    socket: &'a Socket,
    address: &'a Address,
    outcome: oneshot::Receiver<Outcome>,
}

impl Client {
    /// Opens the socket. Port 0 is any free port, which suffices for devices that answer to the port of the request.
    pub async fn bind(local: SocketAddrV4) -> io::Result<Self> {
        let socket = Socket {
            udp: UdpSocket::bind(local).await?,
            buffer: RefCell::new(vec![0; DATAGRAM_BYTES_MAX]),
            listening: Mutex::default(),
            waiting: RefCell::default(),
            called: RefCell::default(),
        };
        Ok(Self { socket: Rc::new(socket), sessions: Rc::default() })
    }

    /// A handle whose requests each wait at most `timeout`. All handles of one address take turns.
    pub fn controller(&self, address: &Address, timeout: Duration) -> Controller {
        let session = Rc::clone(self.sessions.borrow_mut().entry(address.clone()).or_default());
        Controller { socket: Rc::clone(&self.socket), session, address: address.clone(), timeout, write: None }
    }
}

impl Socket {
    /// Starts waiting for an answer. The caller must hold the lock that serialises the requests to `address`.
    pub(crate) fn expect<'a>(&'a self, address: &'a Address, expected: Expected) -> Wait<'a> {
        // Datagrams that have piled up answer nothing that is sent from now on, and could fill the kernel's buffer.
        for _ in 0..BACKLOG_MAX {
            if !self.receive() {
                break;
            }
        }
        self.called.borrow_mut().insert(address.clone());
        let (outcome, outcome_rx) = oneshot::channel();
        self.waiting
            .borrow_mut()
            .insert(address.clone(), Waiter { expected, outcome, silence: RequestError::NoAnswer });
        Wait { socket: self, address, outcome: outcome_rx }
    }

    pub(crate) async fn send(&self, address: &Address, expects_reply: bool, apdu: &[u8]) -> Result<(), RequestError> {
        if Fence::is_closed_here() {
            return Err(RequestError::NotSent(io::ErrorKind::BrokenPipe));
        }
        let datagram = frame::encode(address.remote.as_ref(), expects_reply, apdu);
        self.udp.send_to(&datagram, address.socket).await.map_err(|error| RequestError::NotSent(error.kind()))?;
        Ok(())
    }

    /// Returns only if the runtime shuts down.
    async fn listen(&self) {
        let _listening = self.listening.lock().await;
        while self.udp.readable().await.is_ok() {
            self.receive();
            // Without this, a flood of datagrams would keep the timers from running.
            tokio::task::consume_budget().await;
        }
    }

    /// Hands one datagram to the request that waits for it. Returns `false` if none has arrived.
    fn receive(&self) -> bool {
        let mut buffer = self.buffer.borrow_mut();
        match self.udp.try_recv_from(&mut buffer) {
            Ok((length, SocketAddr::V4(sender))) => self.dispatch(sender, &buffer[..length]),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return false,
            // Some systems report here that an earlier datagram met a closed port. Its request times out.
            Ok((_, SocketAddr::V6(_))) | Err(_) => {}
        }
        true
    }

    fn dispatch(&self, sender: SocketAddrV4, datagram: &[u8]) {
        match frame::decode(datagram) {
            Ok(Frame::Application { source, apdu }) => {
                let address = Address { socket: sender, remote: source };
                if self.called.borrow().contains(&address) {
                    self.deliver(&address, apdu);
                } else {
                    self.deliver_from_other_port(&address, apdu);
                }
            }
            Ok(Frame::Rejection { reason, network }) => {
                self.reject(sender, network, Refusal::Router { reason, network })
            }
            Ok(Frame::Other) => {}
            Err(error) => {
                if let Some(waiter) = self.waiting.borrow_mut().get_mut(&Address { socket: sender, remote: None }) {
                    waiter.silence = RequestError::Malformed(error);
                }
            }
        }
    }

    fn deliver(&self, address: &Address, apdu: &[u8]) {
        let outcome = self.waiting.borrow_mut().get_mut(address).and_then(|waiter| waiter.consider(apdu));
        if let Some(outcome) = outcome {
            self.finish(address, outcome);
        }
    }

    /// Only a reply is considered, since an I-Am names no request and may be that of another device on the same host.
    fn deliver_from_other_port(&self, sender: &Address, apdu: &[u8]) {
        let Ok(Message::Reply(id, _)) = Message::decode(apdu) else { return };
        let is_alike = |it: &Address| it.socket.ip() == sender.socket.ip() && it.remote == sender.remote;
        if let [only] = Vec::from_iter(self.called.borrow().iter().filter(|it| is_alike(it)))[..] {
            return self.deliver(only, apdu);
        }
        for (address, waiter) in self.waiting.borrow_mut().iter_mut() {
            if is_alike(address) && matches!(waiter.expected, Expected::Reply(own, _) if own == id) {
                waiter.silence = RequestError::OtherPort(sender.socket.port());
            }
        }
    }

    /// A router does not say which request it rejects. Reads of that network fail at once, since they can be repeated. A
    /// write may have passed, so it keeps waiting.
    fn reject(&self, router: SocketAddrV4, network: u16, refusal: Refusal) {
        let is_behind =
            |it: &Address| it.socket == router && it.remote.as_ref().is_some_and(|it| it.network == network);
        let is_write = |waiter: &Waiter| matches!(waiter.expected, Expected::Reply(_, Request::Write { .. }));
        let mut waiting = self.waiting.borrow_mut();
        for (_, waiter) in waiting.extract_if(.., |address, waiter| is_behind(address) && !is_write(waiter)) {
            waiter.finish(Err(RequestError::Refused(refusal)));
        }
    }

    fn finish(&self, address: &Address, outcome: Outcome) {
        if let Some(waiter) = self.waiting.borrow_mut().remove(address) {
            waiter.finish(outcome);
        }
    }
}

impl Waiter {
    /// `None` if the message is not the expected one.
    fn consider(&mut self, apdu: &[u8]) -> Option<Outcome> {
        match (Message::decode(apdu), &self.expected) {
            (Ok(Message::IAm(device)), Expected::IAm) => return Some(Ok(vec![Ok(vec![Value::Object(device)])])),
            (Ok(Message::Reply(id, reply)), Expected::Reply(own, request)) if id == *own => {
                match reply.map(|it| it.completed(request)) {
                    Ok(reply) if reply.answers(request) => {
                        let properties = reply.outcome.map_err(RequestError::Refused);
                        return Some(properties.map(|it| it.into_iter().map(|(_, content)| content).collect()));
                    }
                    Ok(_) => self.silence = RequestError::OtherAnswer,
                    Err(error) => return Some(Err(RequestError::Malformed(error))),
                }
            }
            (Ok(_), _) => {}
            (Err(error), _) => self.silence = RequestError::Malformed(error),
        }
        None
    }

    fn finish(self, outcome: Outcome) {
        self.outcome.send(outcome).expect("a waiter is removed before its receiver is dropped");
    }
}

impl Wait<'_> {
    /// `None` if nothing has answered within `time`. It can then be called again.
    pub(crate) async fn within(&mut self, time: Duration) -> Option<Outcome> {
        tokio::select! {
            biased;
            outcome = &mut self.outcome => outcome.ok(),
            () = self.socket.listen() => None,
            // The answer may have been delivered in this very poll, if the process was suspended.
            () = tokio::time::sleep(time) => self.outcome.try_recv().ok(),
        }
    }

    pub(crate) fn silence(&self) -> RequestError {
        self.socket.waiting.borrow().get(self.address).map_or(RequestError::NoAnswer, |waiter| waiter.silence)
    }
}

impl Drop for Wait<'_> {
    fn drop(&mut self) {
        self.socket.waiting.borrow_mut().remove(self.address);
    }
}
