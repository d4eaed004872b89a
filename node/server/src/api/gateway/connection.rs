//! One connection of a gateway stream: runs the effects of [`Stream`].
//!
//! One task reads the client's requests, sends at most one request per shard session at a time, and writes answers. It
//! stops reading while too many answers are pending or the client does not take them. So a stream's memory is bounded,
//! whatever its client and shards do.

mod checks;
mod districts;
mod end;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt, pending};
use futures::stream::{FuturesUnordered, StreamExt};
use kvarter_actors::message::{Failure, shard_reply::Reply, shard_request::Request};
use kvarter_actors::{CallContext, City, StreamMailbox};
use kvarter_api::v1::{
    AttachDevices, ConnectRequest, ConnectResponse, StreamMoving, StreamOpened, connect_request, connect_response,
};
use kvarter_cluster::{MetaView, ShardId};
use kvarter_conventions::{DeviceName, jittered};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};
use tonic::{Status, Streaming};

use self::checks::refresh_at;
use self::end::{End, close};
use super::backlog::Backlog;
use super::batch_spans::BatchSpans;
use super::registry::StreamClaim;
use super::stream::{ATTACH_DEVICES_MAX, BATCH_READINGS_MAX, Ended, READINGS_IN_FLIGHT_MAX, Stream};
use super::stream_context::{CallId, Effect};
use super::tick::until_tick;
use super::ticket::StreamTicket;
use crate::api::audit::AuditedCall;
use crate::api::caller::Caller;
use crate::api::partition_check::GatewayPartitionCheck;
use crate::api::{Lifetime, ask, route};
use crate::audit::Outcome;
use crate::backup::town::Town;

/// Deadline of one attempt to send a request to a shard. Attempts are repeated until the stream ends.
const TRY_DEADLINE: Duration = Duration::from_secs(2);
/// After a client is asked to move to another node, its connection stays open at least this long, so that requests
/// already on their way are still handled.
const MOVE_MIN: Duration = Duration::from_millis(500);
/// After a client is asked to move, its connection stays open at most this long to finish unanswered requests.
const MOVE_MAX: Duration = Duration::from_secs(5);
/// Maximum pause between two rounds of periodic checks, such as whether this node is cut off from the others.
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(1);

/// A stream while it is connected to this node.
pub(crate) struct Connection {
    city: City,
    ticket: StreamTicket,
    /// The client's rights, and the criticality that it sets for readings.
    context: CallContext,
    audit: Arc<AuditedCall>,
    stream: Stream,
    spans: BatchSpans,
    requests: Streaming<ConnectRequest>,
    responses: mpsc::Sender<ConnectResponse>,
    /// Responses that do not fit in `responses` yet.
    backlog: Backlog,
    calls: FuturesUnordered<BoxFuture<'static, (CallId, Result<Reply, Failure>)>>,
    mailbox: Option<StreamMailbox>,
    meta: watch::Receiver<Arc<MetaView>>,
    /// An attach request that names districts this node does not know yet, and the time until which it waits for them.
    waiting: Option<(AttachDevices, Instant)>,
    /// When to check next whether another node leads the stream's shards.
    hint_at: Instant,
    /// When the shards should next be notified that the stream still exists.
    refresh_at: Instant,
    /// When to check next whether this node can still serve the stream.
    check_at: Instant,
    partition_check: GatewayPartitionCheck,
    /// The next tick, the common moment at which all nodes send readings to the shards. `None` if no readings are
    /// waiting for one.
    tick_at: Option<Instant>,
    /// When the client was asked to move to another node.
    moving_since: Option<Instant>,
}

impl Connection {
    pub(crate) fn new(
        city: City,
        ticket: StreamTicket,
        stream: Stream,
        context: CallContext,
        audit: Arc<AuditedCall>,
        requests: Streaming<ConnectRequest>,
        responses: mpsc::Sender<ConnectResponse>,
    ) -> Self {
        Self {
            mailbox: Some(city.open_mailbox(ticket.id.0)),
            meta: city.cluster().meta_changes(),
            refresh_at: refresh_at(&city),
            city,
            ticket,
            context,
            audit,
            stream,
            requests,
            responses,
            spans: BatchSpans::default(),
            backlog: Backlog::default(),
            // `FuturesUnordered` wakes its task again whenever it has polled all of its futures, as it would after each
            // new call. Keeping one future in it that is never woken avoids those needless wake-ups.
            calls: FuturesUnordered::from_iter([pending().boxed()]),
            waiting: None,
            hint_at: Instant::now(),
            check_at: Instant::now() + CHECK_INTERVAL_MAX,
            partition_check: GatewayPartitionCheck::new(),
            tick_at: None,
            moving_since: None,
        }
    }

    /// Runs the stream until it ends, and then notifies its shards, unless a newer connection took over. Returns the
    /// error status for the client, if any.
    pub(crate) async fn run(mut self, claim: &StreamClaim, lifetime: &Lifetime, caller: &Caller) -> Option<Status> {
        self.respond(connect_response::Message::Opened(StreamOpened {
            stream: self.ticket.to_string(),
            readings_in_flight_max: u32::try_from(READINGS_IN_FLIGHT_MAX).expect("a small constant"),
            batch_readings_max: u32::try_from(BATCH_READINGS_MAX).expect("a small constant"),
        }));
        let end = self.run_until_end(claim, lifetime, caller).await;
        let shards: Vec<_> = self.stream.shards().collect();
        let (city, ticket, request) = (self.city.clone(), self.ticket, self.stream.close());
        // Drop the pending requests and the mailbox for deliveries before the shards learn that the stream has ended.
        drop(self);
        // Close the stream in its shards, unless a newer connection has taken it over or the shards cannot be reached.
        if !matches!(end, End::Superseded | End::CutOff(_)) {
            tokio::select! {
                () = claim.superseded.cancelled() => {}
                () = close(&city, ticket, &request, shards) => {}
            }
        }
        end.status()
    }

    async fn run_until_end(&mut self, claim: &StreamClaim, lifetime: &Lifetime, caller: &Caller) -> End {
        let responses = self.responses.clone();
        // Futures that are rarely ready are created once, and polled only when woken, because this loop runs several
        // times for each batch.
        let mut ended = FuturesUnordered::new();
        ended.push(async {
            tokio::select! {
                () = claim.superseded.cancelled() => End::Superseded,
                () = lifetime.stop.cancelled() => End::Stopping,
                status = caller.rights_ended() => End::RightsEnded(status),
                () = responses.closed() => End::Lost,
            }
        });
        let mut drained = FuturesUnordered::from_iter([lifetime.drain.cancelled()]);
        let mut alarm = pin!(sleep_until(self.check_at));
        let mut is_open = true;
        // While the client is above its rate limit, nothing is read until this time, and flow control makes the client
        // wait.
        let mut reads_at = None;
        loop {
            let has_capacity = self.backlog.has_capacity();
            reads_at.take_if(|at| *at <= Instant::now());
            let may_read =
                is_open && has_capacity && reads_at.is_none() && self.waiting.is_none() && self.stream.may_read();
            let is_answered = self.backlog.is_empty() && self.waiting.is_none() && self.stream.is_idle();
            if is_answered && !is_open {
                return End::Finished;
            }
            let moves_at = self.moving_since.map(|since| since + if is_answered { MOVE_MIN } else { MOVE_MAX });
            if moves_at.is_some_and(|at| at <= Instant::now()) {
                return End::Stopping;
            }
            let waits_until = self.waiting.as_ref().map(|(_, until)| *until);
            let times = [moves_at, waits_until, reads_at, self.tick_at];
            let wakes_at = times.into_iter().flatten().fold(self.check_at, Instant::min);
            if alarm.deadline() != wakes_at {
                alarm.as_mut().reset(wakes_at);
            }
            let outcome = tokio::select! {
                Some(end) = ended.next() => return end,
                Some(()) = drained.next() => {
                    self.moving_since = Some(Instant::now());
                    self.respond(connect_response::Message::Moving(StreamMoving {}));
                    Ok(())
                }
                () = &mut alarm => match self.run_checks() {
                    Some(shard) => return End::CutOff(shard),
                    None => self.retry_attach(),
                },
                sent = send_first(&self.responses, &mut self.backlog), if !self.backlog.is_empty() => match sent {
                    Ok(()) => Ok(()),
                    Err(end) => return end,
                },
                request = self.requests.message(), if may_read => match request {
                    Ok(Some(request)) => {
                        reads_at = caller.spend_readings(cost(&request));
                        self.take(request)
                    }
                    Ok(None) => {
                        is_open = false;
                        Ok(())
                    }
                    Err(_) => return End::Lost,
                },
                Some((call, answer)) = self.calls.next() => self.stream.answered(call, answer),
                delivery = receive(self.mailbox.as_mut()), if has_capacity && self.mailbox.is_some() => {
                    match delivery {
                        Some(mut delivery) => {
                            delivery.epoch += Town::of(&self.meta.borrow().documents).first_epoch();
                            self.stream.deliver(delivery);
                        }
                        None => self.mailbox = None,
                    }
                    Ok(())
                }
                _ = self.meta.changed(), if waits_until.is_some() => self.retry_attach(),
            };
            if let Err(ended) = outcome {
                return End::Ended(ended);
            }
            self.follow_ticks();
            self.run_effects();
        }
    }

    /// Sends the waiting readings if their tick (the nodes' common sending time) has come. Schedules the next tick if
    /// readings are still waiting.
    fn follow_ticks(&mut self) {
        if self.tick_at.take_if(|at| *at <= Instant::now()).is_some() {
            self.stream.tick();
        }
        if self.tick_at.is_none() && self.stream.awaits_tick() {
            let wait = until_tick(self.city.cluster().ports().clock.now(), self.city.tick_period());
            self.tick_at = Some(Instant::now() + wait);
        }
    }

    /// Passes a request to the stream.
    fn take(&mut self, request: ConnectRequest) -> Result<(), Ended> {
        let (field, problem) = match request.message {
            Some(connect_request::Message::Readings(batch)) => {
                self.spans.start(&batch, &self.stream);
                return self.stream.readings(&batch);
            }
            Some(connect_request::Message::Acknowledgements(received)) => {
                self.stream.acknowledgements(received.acknowledgements)?;
                return self.stream.confirmations(&received.releases);
            }
            Some(connect_request::Message::Attach(attach)) => {
                self.waiting = Some((attach, Instant::now() + route::DISTRICT_WAIT));
                return self.retry_attach();
            }
            Some(connect_request::Message::Open(_)) => ("open", "the stream is open already"),
            None => ("message", "empty, or of a version that this node does not know"),
        };
        Err(Ended::Misuse { field, problem: problem.to_owned() })
    }

    fn run_effects(&mut self) {
        while let Some(effect) = self.stream.next_effect() {
            match effect {
                Effect::Send(message) => {
                    if let connect_response::Message::Acknowledged(acknowledged) = &message {
                        self.spans.on_acknowledged(acknowledged);
                    }
                    let attached = match &message {
                        connect_response::Message::Attached(attached) => attached.devices.len(),
                        _ => 0,
                    };
                    self.respond(message);
                    if attached > 0 {
                        // Do not suggest a better node after an attach request of the maximum size. The client then has
                        // more devices to attach, and which node leads their shards is not known yet.
                        if attached < ATTACH_DEVICES_MAX {
                            self.hint();
                        }
                        // The client may attach more devices, so check again soon which node leads most of its shards.
                        self.hint_at = self.hint_at.min(about(CHECK_INTERVAL_MAX, &self.city));
                    }
                }
                Effect::Call { call, shard, request, pause } => self.call(call, shard, request, pause),
            }
        }
    }

    fn call(&mut self, call: CallId, shard: ShardId, request: Request, pause: Duration) {
        let city = self.city.clone();
        // A stream lasts for days, so its requests to shards do not join the trace of the `Connect` call.
        let (criticality, traceparent) = match &request {
            Request::SubmitReadings(submit) => (self.context.criticality, self.spans.on_submit(shard, submit.sequence)),
            _ => (None, String::new()),
        };
        let context = CallContext { deadline: TRY_DEADLINE, criticality, traceparent, ..self.context.clone() };
        let attaching = match &request {
            Request::AttachDevices(attach) if context.rights.is_some() => {
                Some((attach.names.clone(), self.audit.items()))
            }
            _ => None,
        };
        self.calls.push(Box::pin(async move {
            if !pause.is_zero() {
                sleep_until(about(pause, &city)).await;
            }
            let reply = ask::put(&city, shard, request, context).await;
            if let (Some((names, denied)), Ok(Reply::DevicesAttached(attached))) = (attaching, &reply) {
                for (name, _) in names.iter().zip(&attached.devices).filter(|(_, device)| device.is_denial) {
                    denied.note(DeviceName::in_full(name), Outcome::Denied);
                }
            }
            (call, reply)
        }));
    }

    fn respond(&mut self, message: connect_response::Message) {
        let response = ConnectResponse { message: Some(message) };
        if self.backlog.is_empty() {
            // A closed channel is ignored here, because the main loop detects that the client is gone.
            if let Err(mpsc::error::TrySendError::Full(response)) = self.responses.try_send(response) {
                self.backlog.push(response);
            }
        } else {
            self.backlog.push(response);
        }
    }
}

/// Returns how many readings a request counts as for the caller's rate limit.
fn cost(request: &ConnectRequest) -> usize {
    let count = match &request.message {
        Some(connect_request::Message::Readings(batch)) => batch.readings.len(),
        Some(connect_request::Message::Attach(attach)) => attach.devices.len(),
        Some(connect_request::Message::Acknowledgements(received)) => {
            received.acknowledgements.len() + received.releases.len()
        }
        Some(connect_request::Message::Open(_)) | None => 0,
    };
    count.max(1)
}

/// Waits for capacity in `responses`, and then sends the oldest response of the backlog. Cancel safe.
async fn send_first(responses: &mpsc::Sender<ConnectResponse>, backlog: &mut Backlog) -> Result<(), End> {
    let permit = responses.reserve().await.map_err(|_closed| End::Lost)?;
    if let Some(response) = backlog.pop() {
        permit.send(response);
    }
    Ok(())
}

async fn receive(mailbox: Option<&mut StreamMailbox>) -> Option<kvarter_actors::StreamDelivery> {
    mailbox?.deliveries.recv().await
}

/// Returns a random time between half of `pause` and all of it from now, so that streams do not all retry at once.
fn about(pause: Duration, city: &City) -> Instant {
    Instant::now() + jittered(pause, city.cluster().ports().random.next_u64())
}
