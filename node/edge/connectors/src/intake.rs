//! Commits the messages that a connector receives, in order of arrival, and returns a receipt for each.

mod reported;

use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join;
use jiff::Timestamp;
use kvarter_api::{ApiError, ClusterClock, DeviceName};
use kvarter_conventions::Backoff;
use kvarter_trace::Span;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch};
use tokio::time::{Instant, timeout};

use self::reported::{Reported, Round, settle_all};
use crate::bindings::watch::BoundTwin;
use crate::directory::{Directory, ExchangeWatch};
use crate::naming::Naming;
use crate::observation::{Dating, Message, Observation, Refusal, listed};
use crate::revisions::Revisions;

/// Maximum total size of the messages that have arrived but are not committed yet. At the limit, the connector waits or
/// refuses further messages.
const IN_FLIGHT_BYTES_MAX: usize = 16 << 20;
/// Bytes that each message, or each element of a message, counts towards the in-flight limit in addition to its size.
const MESSAGE_OVERHEAD_BYTES: usize = 1_024;
const MESSAGES_MAX: usize = IN_FLIGHT_BYTES_MAX / MESSAGE_OVERHEAD_BYTES;
/// Maximum number of messages that are processed in one batch (a round). The new devices of a batch are registered
/// together.
const ROUND_MESSAGES: usize = 1_000;
/// If no message arrives for this long, an empty batch is processed anyway. That lets the connector notice when a
/// device's hardware has been replaced, and send commands to the new hardware's id.
const ROUND_PAUSE: Duration = Duration::from_millis(250);
/// Pauses between attempts to bind the devices that another gateway serves too.
const CLAIM_PAUSES: Backoff = Backoff { first: Duration::from_secs(5), max: Duration::from_secs(60) };
/// The first attempts can fail just because the other gateway is an earlier process of this connector.
const CLAIMS_BEFORE_NOTICE: u32 = 3;

/// Resolves when every value of a message is committed or permanently refused, so the transport may acknowledge the
/// message. Fails if the connector ends first.
pub(crate) type Receipt = oneshot::Receiver<IntakeOutcome>;

#[derive(Debug, Default)]
pub(crate) struct IntakeOutcome {
    /// Why values of the message were refused. All its other values were stored.
    pub(crate) refusals: Vec<Refusal>,
    pub(crate) has_new_device: bool,
    /// The last device for which the message reported a value.
    pub(crate) device: Option<DeviceName>,
}

#[derive(Clone)]
pub(crate) struct Intake {
    submissions: mpsc::Sender<Submission>,
    budget: Arc<Semaphore>,
    clock: ClusterClock,
}

pub(crate) struct Submission {
    message: Message,
    arrived: Timestamp,
    receipt: oneshot::Sender<IntakeOutcome>,
    permit: OwnedSemaphorePermit,
    /// Identifies the span in which the message was submitted. Empty unless that span is sampled.
    traceparent: String,
}

impl Intake {
    pub(crate) fn new(clock: ClusterClock) -> (Self, mpsc::Receiver<Submission>) {
        let (submissions, submissions_rx) = mpsc::channel(MESSAGES_MAX);
        (Self { submissions, budget: Arc::new(Semaphore::new(IN_FLIGHT_BYTES_MAX)), clock }, submissions_rx)
    }

    /// Returns the cluster's time. If the local clock were used and were wrong, the cluster would refuse or misdate
    /// readings.
    pub(crate) fn now(&self) -> Timestamp {
        kvarter_kit::time::of(&self.clock)
    }

    /// Queues a message, waiting while the in-flight limit is reached. Dropping the receipt does not withdraw the
    /// message.
    pub(crate) async fn submit(&self, message: Message) -> Receipt {
        let arrived = self.now();
        let permit = Arc::clone(&self.budget).acquire_many_owned(permits_for(&message)).await;
        let permit = permit.expect("the semaphore is never closed");
        let (receipt, receipt_rx) = oneshot::channel();
        let traceparent = Span::current().traceparent();
        // A failed send means that the connector is ending. The caller learns that from the failed receipt.
        drop(self.submissions.send(Submission { message, arrived, receipt, permit, traceparent }).await);
        receipt_rx
    }

    /// Queues a message only if that needs no waiting, and returns whether it did. This is for polled sources, which
    /// get newer values with the next poll anyway.
    pub(crate) fn offer(&self, message: Message) -> bool {
        let Ok(permit) = Arc::clone(&self.budget).try_acquire_many_owned(permits_for(&message)) else { return false };
        let (receipt, _unread) = oneshot::channel();
        let traceparent = Span::current().traceparent();
        self.submissions.try_send(Submission { message, arrived: self.now(), receipt, permit, traceparent }).is_ok()
    }

    /// Whether all messages are committed.
    pub(crate) fn is_idle(&self) -> bool {
        self.budget.available_permits() == IN_FLIGHT_BYTES_MAX
    }

    /// Returns whether a message of this size would be accepted without waiting.
    pub(crate) fn has_capacity(&self, bytes: usize) -> bool {
        self.budget.available_permits() >= bytes + MESSAGE_OVERHEAD_BYTES
    }
}

fn permits_for(message: &Message) -> u32 {
    let overhead = MESSAGE_OVERHEAD_BYTES * message.observations.len().max(1);
    let bytes = (message.bytes + message.origin.len() + overhead).min(IN_FLIGHT_BYTES_MAX);
    u32::try_from(bytes).expect("below the limit")
}

/// Reports the submitted messages to the cluster and resolves their receipts. Runs until the intake is dropped, or the
/// cluster rejects the connector itself.
pub(crate) async fn run(
    submissions: mpsc::Receiver<Submission>,
    listings: mpsc::Receiver<Vec<BoundTwin>>,
    directory: &Directory<'_>,
    naming: Naming,
) -> anyhow::Result<()> {
    let (reported_tx, reported_rx) = mpsc::channel(MESSAGES_MAX);
    // This channel holds the sequence number of the last message whose receipt was resolved.
    let (settled_tx, settled_rx) = watch::channel(0);
    let reporting = report_all(submissions, listings, reported_tx, settled_rx, directory, naming);
    try_join(reporting, settle_all(reported_rx, settled_tx, directory)).await?;
    Ok(())
}

async fn report_all(
    mut submissions: mpsc::Receiver<Submission>,
    listings: mpsc::Receiver<Vec<BoundTwin>>,
    reported: mpsc::Sender<Reported>,
    mut settled: watch::Receiver<u64>,
    directory: &Directory<'_>,
    mut naming: Naming,
) -> Result<(), ApiError> {
    let mut round = Vec::new();
    let mut number = 0;
    let mut upkeep = BindingUpkeep { listings, claimed_at: Instant::now(), attempts: 1 };
    let mut exchanges = ExchangeWatch::new();
    while timeout(ROUND_PAUSE, submissions.recv_many(&mut round, ROUND_MESSAGES)).await != Ok(0) {
        Box::pin(upkeep.run(directory, &mut naming)).await?;
        Box::pin(exchanges.check(directory, &mut naming)).await?;
        if round.is_empty() {
            continue;
        }
        Box::pin(look_up(&round, directory, &mut naming)).await?;
        let named: Vec<_> = round.iter_mut().map(|it| name_all(&mut it.message, &naming, directory)).collect();
        let seen = Vec::from_iter(named.iter().flatten().flatten().map(|(name, observation)| (name, observation)));
        Box::pin(directory.prepare(&seen, &mut naming)).await?;
        let revisions = Box::pin(Revisions::find(&seen, directory)).await;
        let context = Round { directory, naming: &naming, revisions };
        for (Submission { message, arrived, receipt, permit, traceparent }, observations) in round.drain(..).zip(named)
        {
            number += 1;
            let span = Span::remote(&traceparent);
            let mut message = Reported {
                number,
                origin: message.origin,
                counts: !observations.is_empty(),
                commits: Vec::new(),
                outcome: IntakeOutcome::default(),
                receipt,
                _permit: permit,
            };
            for observation in observations {
                match observation {
                    Ok((name, observation)) => {
                        span.around(message.report(&name, &observation, arrived, &context, &mut settled)).await?;
                    }
                    Err(refusal) => message.outcome.refusals.push(refusal),
                }
            }
            // The send cannot fail, because the receiver runs as long as this function does.
            drop(reported.send(message).await);
        }
        Box::pin(directory.store_addresses(&mut naming)).await;
    }
    Ok(())
}

/// Follows changes of bindings between two batches of messages.
struct BindingUpkeep {
    listings: mpsc::Receiver<Vec<BoundTwin>>,
    claimed_at: Instant,
    /// Number of consecutive attempts that have found unbound devices, plus one.
    attempts: u32,
}

impl BindingUpkeep {
    async fn run(&mut self, directory: &Directory<'_>, naming: &mut Naming) -> Result<(), ApiError> {
        if let Ok(twins) = self.listings.try_recv() {
            directory.follow_listing(twins, naming).await?;
            directory.health.retain_senders(|id| {
                !naming.bindings.is_given(&naming.sender(id, naming.district.as_deref().unwrap_or_default()))
            });
            self.attempts = 1;
        } else if self.claimed_at.elapsed() >= CLAIM_PAUSES.longest(self.attempts) {
            let contested = directory.bind_unbound(naming).await?;
            self.attempts = if contested.is_empty() { 1 } else { self.attempts.saturating_add(1) };
            if self.attempts > CLAIMS_BEFORE_NOTICE {
                let names: Vec<_> = contested.iter().map(DeviceName::short).collect();
                let names = listed(names.iter().map(String::as_str));
                let notice = format!(
                    "other gateways serve these too, or the connector has no role in its own district. Choose their \
                     connector with `kvarter twin bind`: {names}"
                );
                directory.health.keep_notice("unbound devices", &notice);
            }
            self.claimed_at = Instant::now();
        }
        Ok(())
    }
}

/// Asks the cluster about the round's senders that are not bound to attached devices.
async fn look_up(round: &[Submission], directory: &Directory<'_>, naming: &mut Naming) -> Result<(), ApiError> {
    directory.follow_restore(naming).await?;
    let observations = round.iter().flat_map(|it| &it.message.observations).flatten();
    let outdated = naming.look_up(directory.client, observations, &|names| directory.member_name(names)).await?;
    directory.reread(&outdated, naming).await.map(drop)
}

fn name_all(
    message: &mut Message,
    naming: &Naming,
    directory: &Directory<'_>,
) -> Vec<Result<(DeviceName, Observation), Refusal>> {
    let named = |mut observation: Observation| {
        let named = naming.name(&mut observation, &|names| directory.member_name(names));
        let name = named.inspect_err(|_| note_sender(&observation, naming, directory))?;
        // Orders go on to the present address.
        if observation.dating == Dating::EarlierSender
            && let Some(contact) = directory.contact(&name)
        {
            observation.address = contact.address;
        }
        Ok((name, observation))
    };
    message.observations.drain(..).map(|observation| observation.and_then(named)).collect()
}

/// Adds a sender without a twin to the list of unknown senders, so that an operator can assign it to a device.
fn note_sender(observation: &Observation, naming: &Naming, directory: &Directory<'_>) {
    if let Some(id) = naming.unassigned_id(observation) {
        directory.health.list_sender(id);
    }
}
