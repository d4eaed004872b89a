//! One controller, and the exchange of a request and its answer. `reading.rs`, `writing.rs` and `identity.rs`
//! build on that.
//!
//! Small controllers serve one request at a time, so requests take turns, and a write goes before all reads that have not
//! been sent. Each future here can be dropped at any point. The invoke id of an unanswered request is not reused for a
//! while, so its late answer cannot match a later request.

mod identity;
mod reading;
mod suspects;
#[cfg(test)]
mod tests;
mod writing;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::{Mutex, MutexGuard, watch};
use tokio::time::Instant;

pub use self::identity::Identity;
use self::reading::BatchSize;
pub use self::reading::Reading;
use self::suspects::Suspects;
pub use self::writing::WriteError;
use crate::address::Address;
use crate::client::{Expected, Socket};
use crate::object::ObjectId;
use crate::refusal::Refusal;
use crate::request::{InvokeId, Request};
use crate::tag::DecodeError;
use crate::value::Value;

/// No router or controller delays an answer for longer than this.
const LATENESS_MAX: Duration = Duration::from_secs(120);

/// The values of one property, or why the controller does not give them. Only arrays and lists have several values.
pub type Content = Result<Vec<Value>, Refusal>;

/// A handle for requests to one controller, made by [`Client::controller`](crate::Client::controller).
#[derive(Clone)]
pub struct Controller {
    pub(crate) socket: Rc<Socket>,
    pub(crate) session: Rc<Session>,
    pub(crate) address: Address,
    pub(crate) timeout: Duration,
    /// The subscription to [`Session::writes`], if this handle carries out a write.
    pub(crate) write: Option<watch::Receiver<()>>,
}

/// What all handles of one controller share.
#[derive(Default)]
pub(crate) struct Session {
    /// This lock is held for the duration of one request, so that requests take turns.
    turn: Mutex<InvokeIds>,
    /// Each write is a subscriber until it ends, and reads wait until there is none.
    writes: watch::Sender<()>,
    batch_size: Cell<BatchSize>,
    suspects: RefCell<Suspects>,
    /// Whether a read has failed, and the controller has answered no read since.
    is_failing: Cell<bool>,
    /// The device object that the controller has named last.
    device: Cell<Option<ObjectId>>,
    /// The last identity, and when it expires. A request that goes unanswered discards it.
    identity: RefCell<Option<(Identity, Instant)>>,
}

#[derive(Default)]
struct InvokeIds {
    last: InvokeId,
    /// When each request was sent whose answer may still come.
    open: BTreeMap<InvokeId, Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    #[error("the request could not be sent: {0}")]
    NotSent(io::ErrorKind),
    #[error("the controller does not answer")]
    NoAnswer,
    #[error("the controller's answer is damaged: {0}")]
    Malformed(DecodeError),
    #[error("the controller answers with other properties than the requested ones")]
    OtherAnswer,
    #[error(
        "the answer comes from port {0}, so it cannot be told from those of the other controllers at this IP address: make \
         the controller answer from the port that it listens on, or serve it with a connector of its own"
    )]
    OtherPort(u16),
    #[error(transparent)]
    Refused(#[from] Refusal),
}

impl InvokeIds {
    /// The next id that is not open. If all are open, it is the one that has been open for longest.
    fn open(&mut self, now: Instant) -> InvokeId {
        self.open.retain(|_, sent| now.duration_since(*sent) < LATENESS_MAX);
        let mut following = (0..=u8::MAX).map(|step| InvokeId(self.last.0.wrapping_add(1).wrapping_add(step)));
        let oldest = || self.open.iter().min_by_key(|(_, sent)| **sent).map(|(id, _)| *id);
        self.last = following.find(|id| !self.open.contains_key(id)).or_else(oldest).expect("an id is free or open");
        self.open.insert(self.last, now);
        self.last
    }
}

impl Controller {
    pub fn address(&self) -> &Address {
        &self.address
    }

    async fn turn(&self) -> MutexGuard<'_, InvokeIds> {
        loop {
            let turn = self.session.turn.lock().await;
            if self.write.is_some() || self.session.writes.is_closed() {
                return turn;
            }
            drop(turn);
            self.session.writes.closed().await;
        }
    }

    /// Returns one content for each reference of the request.
    ///
    /// UDP loses datagrams, so a read is sent again after half of the timeout. A write is sent once, since a second copy
    /// could arrive after the release that follows it.
    async fn exchange(&self, request: Request) -> Result<Vec<Content>, RequestError> {
        let mut ids = self.turn().await;
        let identity = self.session.identity.take();
        let id = ids.open(Instant::now());
        let apdu = request.encode(id);
        let attempts = if matches!(request, Request::Write { .. }) { 1 } else { 2 };
        let mut wait = self.socket.expect(&self.address, Expected::Reply(id, request));
        for attempt in 0..attempts {
            self.socket.send(&self.address, true, &apdu).await?;
            if let Some(outcome) = wait.within(self.timeout / attempts).await {
                let is_from_router = matches!(outcome, Err(RequestError::Refused(Refusal::Router { .. })));
                if attempt == 0 && !is_from_router {
                    ids.open.remove(&id);
                    self.session.identity.replace(identity);
                }
                return outcome;
            }
        }
        Err(wait.silence())
    }
}
