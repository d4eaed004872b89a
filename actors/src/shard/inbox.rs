//! The inbox of a shard. Permits limit it, since an actor's mailbox has no limit.
//!
//! A request needs a permit (`shard/admission.rs`) before it enters the mailbox, and returns it with its answer.
//! Without a permit it is refused at once; there is no queue for permits.

use std::sync::Arc;

use kvarter_trace::{Span, SpanKind};
use prost::Message;
use ractor::{ActorRef, MessagingErr};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::Criticality;
use crate::message::{self, shard_reply::Reply, shard_request::Request};
use crate::shard::actor::ShardMessage;
use crate::shard::admission::{Admission, Permit, RequestOrigin};
use crate::shard::state::{Answer, Submission, Work};

/// The receiver of an answer, and the permit that is released with it.
#[derive(Debug, Default)]
pub(crate) struct ReplyTo {
    /// `None`: no caller waits.
    sender: Option<oneshot::Sender<Answer>>,
    _permit: Option<Permit>,
    /// From the mailbox to the answer.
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
            // The caller may have given up.
            drop(sender.send(answer));
        }
    }
}

/// Why a request was not accepted.
#[derive(Debug)]
pub(crate) enum Refusal {
    /// Too many requests wait for one of this criticality.
    Overloaded(Criticality),
    /// The shard's actor is gone; returns the request.
    NotLed(Box<message::ShardRequest>),
}

#[derive(Clone)]
pub(crate) struct Inbox {
    actor: ActorRef<ShardMessage>,
    admission: Arc<Admission>,
}

impl Inbox {
    /// All inboxes of one shard must share one `admission`.
    pub(super) fn new(actor: ActorRef<ShardMessage>, admission: Arc<Admission>) -> Self {
        Self { actor, admission }
    }

    /// Requests without an answer so far.
    pub(crate) fn requests_waiting(&self) -> usize {
        self.admission.waiting(Instant::now()).requests()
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
