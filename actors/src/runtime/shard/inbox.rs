//! The inbox of a shard. Its size is limited by permits, since an actor's mailbox is unbounded.
//!
//! A request needs a permit (`shard/admission.rs`) before it enters the mailbox, and returns it with its answer.
//! Without a permit it is refused at once; there is no queue for permits.

use std::sync::Arc;
use std::time::Duration;

use kvarter_trace::{Span, SpanKind};
use prost::Message;
use ractor::{ActorRef, MessagingErr};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::Criticality;
use crate::message::{self, shard_reply::Reply, shard_request::Request};
use crate::runtime::shard::actor::ShardMessage;
use crate::runtime::shard::admission::{Admission, Permit, RequestOrigin};
use crate::runtime::shard::state::{Answer, Submission, Work};

/// Where to send the answer to a request. It also holds the request's permit, which is released with the answer.
#[derive(Debug, Default)]
pub(crate) struct ReplyTo {
    /// The channel to the caller, or `None` if no caller is waiting.
    sender: Option<oneshot::Sender<Answer>>,
    _permit: Option<Permit>,
    /// The trace span that covers the time from entering the mailbox until the answer.
    span: Span,
}

impl ReplyTo {
    pub(crate) fn send(self, answer: Answer) {
        match &answer {
            Answer::Reply(Reply::Failure(failure)) => self.span.fail(failure.code()),
            Answer::NotLed(_) => self.span.fail("NOT_LEADER"),
            Answer::Unknown => self.span.fail("UNKNOWN"),
            Answer::Reply(_) | Answer::Noted => {}
        }
        if let Some(sender) = self.sender {
            // A send error is ignored, since the caller may have stopped waiting.
            drop(sender.send(answer));
        }
    }
}

/// Why a request was not accepted.
#[derive(Debug)]
pub(crate) enum Refusal {
    /// The inbox is too full to accept a request of this criticality.
    Overloaded(Criticality),
    /// The shard's actor has ended. The request is handed back.
    NotLed(Box<message::ShardRequest>),
}

#[derive(Clone)]
pub(crate) struct Inbox {
    actor: ActorRef<ShardMessage>,
    admission: Arc<Admission>,
}

impl Inbox {
    /// Creates a handle to a shard's inbox. All handles of one shard must share the same `admission`.
    pub(super) fn new(actor: ActorRef<ShardMessage>, admission: Arc<Admission>) -> Self {
        Self { actor, admission }
    }

    /// Returns the number of admitted requests that have not been answered yet.
    pub(crate) fn requests_waiting(&self) -> usize {
        self.admission.waiting(Instant::now()).requests()
    }

    /// Returns how long the oldest of these requests has waited.
    pub(crate) fn longest_wait(&self) -> Duration {
        self.admission.waiting(Instant::now()).longest
    }

    /// Sends the request to the shard. The answer arrives when the request's batch is committed; a dropped sender means
    /// that the actor failed, and that the request was perhaps applied.
    pub(crate) fn submit(&self, mut request: Box<message::ShardRequest>) -> Result<oneshot::Receiver<Answer>, Refusal> {
        let (bytes, criticality) = (weight(&request), Criticality::of(&request));
        let origin = RequestOrigin::of(&request);
        let permit = self.admission.admit_from(origin, criticality, bytes, Instant::now());
        let permit = permit.ok_or(Refusal::Overloaded(criticality))?;
        let (sender, receiver) = oneshot::channel();
        let span = Span::child_of("shard actor", SpanKind::Internal, &request.traceparent);
        span.set_number("kvarter.shard", request.shard);
        span.pass_on(&mut request.traceparent);
        let reply_to = ReplyTo { sender: Some(sender), _permit: Some(permit), span };
        let submission = Submission { work: Work::Request(request), bytes, reply_to };
        match self.actor.send_message(ShardMessage::Submit(submission)) {
            Ok(()) => Ok(receiver),
            Err(MessagingErr::SendErr(ShardMessage::Submit(Submission { work: Work::Request(request), .. }))) => {
                Err(Refusal::NotLed(request))
            }
            Err(error) => unreachable!("a message to a typed actor reference comes back or arrives: {error}"),
        }
    }
}

/// Approximate size of the request in memory and in the log, bytes.
fn weight(request: &message::ShardRequest) -> usize {
    match &request.request {
        Some(Request::SubmitReadings(message::SubmitReadings { readings: Some(readings), .. })) => {
            64 + readings.payload_bytes()
        }
        _ => 64 + request.encoded_len(),
    }
}
