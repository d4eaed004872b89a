//! Takes the messages of a transport to the commit, in the order of their arrival, and gives each a receipt.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures::future::try_join;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Kind, ReadingRejectionReason, Value};
use kvarter_api::{ApiError, ClusterClock, Commit, DeviceName, ReportError};
use kvarter_trace::Span;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch};
use tokio::time::timeout;

use crate::directory::Directory;
use crate::last_readings::Placement;
use crate::naming::Naming;
use crate::observation::{Fitted, FittedValue, Message, OFFLINE, Observation, Refusal, listed};
use crate::values::out_of_range;

/// The size of all messages between their arrival and their commit. Beyond it, a transport waits or refuses.
const IN_FLIGHT_BYTES_MAX: usize = 16 << 20;
/// What a message, or each of its elements, counts for beside its size.
const MESSAGE_OVERHEAD_BYTES: usize = 1_024;
const MESSAGES_MAX: usize = IN_FLIGHT_BYTES_MAX / MESSAGE_OVERHEAD_BYTES;
/// Messages whose new devices are registered together.
const ROUND_MESSAGES: usize = 1_000;
/// Without messages, an empty round follows after this time, so that orders reach exchanged devices.
const ROUND_PAUSE: Duration = Duration::from_millis(250);
/// A reading that is this much older than the value of its twin may come from a wrong clock.
const SUSPECT_LATENESS: SignedDuration = SignedDuration::from_hours(1);

/// Resolves when each value of a message is committed or refused for good, so that it may be acknowledged. Fails if
/// the connector ends before.
pub(crate) type Receipt = oneshot::Receiver<IntakeOutcome>;

#[derive(Debug, Default)]
pub(crate) struct IntakeOutcome {
    /// Empty: all was stored. Otherwise the message's other values were.
    pub(crate) refusals: Vec<Refusal>,
    pub(crate) has_new_device: bool,
    /// The last device for which something was reported.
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

/// A message whose reports wait for their commits.
struct Reported {
    /// In the order of arrival, from 1.
    number: u64,
    origin: String,
    /// Whether it was meant for this connector.
    counts: bool,
    commits: Vec<(DeviceName, Arc<Kind>, Commit)>,
    outcome: IntakeOutcome,
    receipt: oneshot::Sender<IntakeOutcome>,
    _permit: OwnedSemaphorePermit,
}

impl Intake {
    pub(crate) fn new(clock: ClusterClock) -> (Self, mpsc::Receiver<Submission>) {
        let (submissions, submissions_rx) = mpsc::channel(MESSAGES_MAX);
        (Self { submissions, budget: Arc::new(Semaphore::new(IN_FLIGHT_BYTES_MAX)), clock }, submissions_rx)
    }

    /// The cluster's time. It would refuse or misplace readings with the time of a wrong clock.
    pub(crate) fn now(&self) -> Timestamp {
        kvarter_kit::time::of(&self.clock)
    }

    /// Waits while too much is in flight. Dropping the receipt does not withdraw the message.
    pub(crate) async fn submit(&self, message: Message) -> Receipt {
        let arrived = self.now();
        let permit = Arc::clone(&self.budget).acquire_many_owned(permits_for(&message)).await;
        let permit = permit.expect("the semaphore is never closed");
        let (receipt, receipt_rx) = oneshot::channel();
        let traceparent = Span::current().traceparent();
        // If the connector is ending, the receipt fails.
        drop(self.submissions.send(Submission { message, arrived, receipt, permit, traceparent }).await);
        receipt_rx
    }

    /// For a source that has newer values next time, and must not wait. Returns whether the message was taken.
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

    /// Whether a message of this size would be taken without waiting.
    pub(crate) fn has_capacity(&self, bytes: usize) -> bool {
        self.budget.available_permits() >= bytes + MESSAGE_OVERHEAD_BYTES
    }
}

fn permits_for(message: &Message) -> u32 {
    let overhead = MESSAGE_OVERHEAD_BYTES * message.observations.len().max(1);
    let bytes = (message.bytes + message.origin.len() + overhead).min(IN_FLIGHT_BYTES_MAX);
    u32::try_from(bytes).expect("below the limit")
}

/// Runs until the intake is dropped, or the cluster refuses the connector itself.
pub(crate) async fn run(
    submissions: mpsc::Receiver<Submission>,
    directory: &Directory<'_>,
    naming: Naming,
) -> anyhow::Result<()> {
    let (reported_tx, reported_rx) = mpsc::channel(MESSAGES_MAX);
    // The number of the last message that has its receipt.
    let (settled_tx, settled_rx) = watch::channel(0);
    let reporting = report_all(submissions, reported_tx, settled_rx, directory, naming);
    try_join(reporting, settle_all(reported_rx, settled_tx, directory)).await?;
    Ok(())
}

async fn report_all(
    mut submissions: mpsc::Receiver<Submission>,
    reported: mpsc::Sender<Reported>,
    mut settled: watch::Receiver<u64>,
    directory: &Directory<'_>,
    mut naming: Naming,
) -> Result<(), ApiError> {
    let mut round = Vec::new();
    let mut number = 0;
    while timeout(ROUND_PAUSE, submissions.recv_many(&mut round, ROUND_MESSAGES)).await != Ok(0) {
        let has_unknown = has_unknown_sender(&round, &naming, directory);
        if naming.refresh(directory.client, has_unknown).await? {
            directory.follow_exchanges(&naming.senders);
            directory.health.retain_senders(|id| !naming.has_device_with(id));
        }
        if round.is_empty() {
            continue;
        }
        let named: Vec<_> = round.iter_mut().map(|it| name_all(&mut it.message, &naming, directory)).collect();
        let seen = named.iter().flatten().flatten().map(|(name, observation)| (name, observation));
        directory.prepare(&seen.collect::<Vec<_>>(), &naming).await?;
        for (Submission { message, arrived, receipt, permit, traceparent }, observations) in round.drain(..).zip(named) {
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
                        span.around(message.report(&name, &observation, arrived, directory, &naming, &mut settled))
                            .await?;
                    }
                    Err(refusal) => message.outcome.refusals.push(refusal),
                }
            }
            // The receiver ends only with this function.
            drop(reported.send(message).await);
        }
        directory.store_routes(&naming).await;
    }
    Ok(())
}

fn has_unknown_sender(round: &[Submission], naming: &Naming, directory: &Directory<'_>) -> bool {
    let is_unknown = |observation: &Observation| {
        !naming.name(observation).is_ok_and(|name| directory.is_member(&name))
            && !naming.senders.is_settled(&observation.address.id)
    };
    naming.has_sensor_ids && round.iter().flat_map(|it| &it.message.observations).flatten().any(is_unknown)
}

fn name_all(
    message: &mut Message,
    naming: &Naming,
    directory: &Directory<'_>,
) -> Vec<Result<(DeviceName, Observation), Refusal>> {
    let named = |observation: Observation| {
        let name = naming.name(&observation).map(|found| keep_served_twin(found, &observation, naming, directory));
        if name.is_err() {
            note_sender(&observation, naming, directory);
        }
        name.map(|name| (name, observation))
    };
    message.observations.drain(..).map(|observation| observation.and_then(named)).collect()
}

/// A twin that the connector serves under its sender's name has the history and the holds, so no label replaces it.
fn keep_served_twin(
    found: DeviceName,
    observation: &Observation,
    naming: &Naming,
    directory: &Directory<'_>,
) -> DeviceName {
    let Some(own) = naming.own_name(observation, &found).filter(|own| directory.is_member(own)) else { return found };
    let notice = format!("{} gets the readings of {} until it is retired", own.short(), found.short());
    directory.health.keep_notice("duplicates", &notice);
    own
}

/// Lists a sender that had no twin, so that people can give it to a device.
fn note_sender(observation: &Observation, naming: &Naming, directory: &Directory<'_>) {
    if naming.has_sensor_ids && !naming.has_device_with(&observation.address.id) {
        directory.health.list_sender(&observation.address.id);
    }
}

impl Reported {
    async fn report(
        &mut self,
        name: &DeviceName,
        observation: &Observation,
        arrived: Timestamp,
        directory: &Directory<'_>,
        naming: &Naming,
        settled: &mut watch::Receiver<u64>,
    ) -> Result<(), ApiError> {
        let admitted = match directory.admit(name, observation, naming) {
            Ok(admitted) => admitted,
            // A source says that of all its devices, also of other kinds.
            Err(_) if observation.is_offline().is_some() => {
                self.counts = false;
                return Ok(());
            }
            Err(refusal) => {
                note_sender(observation, naming, directory);
                self.outcome.refusals.push(refusal);
                return Ok(());
            }
        };
        if admitted.is_new {
            note_sender(observation, naming, directory);
        }
        self.outcome.has_new_device |= admitted.is_new;
        let mut by_time = BTreeMap::<Timestamp, Vec<_>>::new();
        let stated_offline = observation.is_offline();
        if let Some(is_offline) =
            stated_offline.or_else(|| has_returned(name, observation, arrived, directory).then_some(false))
            && note_offline(name, is_offline, &admitted.kind, arrived, directory)
        {
            by_time.entry(arrived).or_default().push((OFFLINE.to_owned(), is_offline.into()));
        }
        let mut fitted = Fitted::default();
        if stated_offline.is_none() {
            note_arrival(name, observation, &admitted.kind, arrived, directory);
            fitted = observation.fit(&admitted.kind);
        }
        self.outcome.refusals.extend(fitted.refusals);
        let mut is_shifted = false;
        for FittedValue { attribute, value, time } in fitted.values {
            if let Some(warning) = out_of_range(&value, attribute) {
                directory.health.warn_once(&attribute.name, format_args!("{}: {warning}", name.short()));
            }
            let mut time = time.unwrap_or(arrived);
            match directory.with_readings(name, |last| last.place(&attribute.name, &value, time, arrived)) {
                Some(Placement::Newest(placed)) => {
                    is_shifted |= placed > time;
                    time = placed;
                }
                Some(Placement::Late(lateness)) if lateness > SUSPECT_LATENESS => {
                    let notice = format!(
                        "{} has newer values than those of {time:.0}, which are only in its history. Is a clock wrong?",
                        name.short()
                    );
                    directory.health.keep_notice("late readings", &notice);
                }
                _ => {}
            }
            by_time.entry(time).or_default().push((attribute.name.clone(), value));
        }
        if let Some(earlier) = directory.with_readings(name, |last| last.follow(self.number, is_shifted)).flatten() {
            // It fails only if the connector is ending.
            drop(settled.wait_for(|settled| *settled >= earlier).await);
        }
        for (time, values) in by_time {
            match queue(name, time, values, observation, directory).await {
                Ok(commit) => self.commits.push((name.clone(), Arc::clone(&admitted.kind), commit)),
                Err(ReportError::Ended(error)) => return Err(error),
                Err(refused) => {
                    directory.forget(name);
                    self.outcome.refusals.push(refused.to_string());
                }
            }
        }
        Ok(())
    }
}

async fn queue(
    name: &DeviceName,
    time: Timestamp,
    values: Vec<(String, Value)>,
    observation: &Observation,
    directory: &Directory<'_>,
) -> Result<Commit, ReportError> {
    if observation.is_uncertain {
        directory.gateway.report_uncertain(name, SystemTime::from(time), values).await
    } else {
        directory.gateway.report(name, SystemTime::from(time), values).await
    }
}

/// Whether this is a new message of a device that was offline. Not every source says that it is back.
fn has_returned(name: &DeviceName, observation: &Observation, arrived: Timestamp, directory: &Directory<'_>) -> bool {
    let time = observation.time.unwrap_or(arrived);
    let was_offline = directory.with_readings(name, |last| last.was_offline_before(time)) == Some(true);
    let shows_online = !observation.is_uncertain && observation.fields.iter().all(|field| field.name != OFFLINE);
    (was_offline || directory.doubts_offline) && shows_online
}

/// Notes what the source says of a device. Returns whether its twin is to be told: it is news, and the kind can show it.
fn note_offline(
    name: &DeviceName,
    is_offline: bool,
    kind: &Kind,
    arrived: Timestamp,
    directory: &Directory<'_>,
) -> bool {
    if !directory.doubts_offline && directory.has_reported(name, OFFLINE, &is_offline.into()) {
        return false;
    }
    directory.with_readings(name, |last| last.place(OFFLINE, &is_offline.into(), arrived, arrived));
    if kind.attributes.iter().any(|attribute| attribute.name == OFFLINE) {
        return true;
    }
    if is_offline {
        let reason =
            format!("it is offline, which a {} cannot show without a boolean attribute `{OFFLINE}`", kind.name);
        directory.health.keep_refusal(&name.short(), &reason);
    }
    false
}

/// Notes the arrival. Of a device's first message, names the fields that are not stored, once for each kind.
fn note_arrival(
    name: &DeviceName,
    observation: &Observation,
    kind: &Kind,
    arrived: Timestamp,
    directory: &Directory<'_>,
) {
    let is_first = directory.with_readings(name, |last| last.last_seen_at.replace(arrived).is_none()) == Some(true);
    if is_first && observation.unstored_fields(kind).next().is_some() {
        let fields = listed(observation.unstored_fields(kind));
        let warning =
            format!("{}: these fields are no attributes of its kind, and are not stored: {fields}", name.short());
        directory.health.warn_once(&format!("the fields of {}", kind.name), warning);
    }
}

async fn settle_all(
    mut reported: mpsc::Receiver<Reported>,
    settled: watch::Sender<u64>,
    directory: &Directory<'_>,
) -> Result<(), ApiError> {
    while let Some(Reported { number, origin, counts, commits, mut outcome, receipt, _permit }) = reported.recv().await {
        for (name, kind, commit) in commits {
            for reading in commit.await? {
                let Some(reason) = reading.rejection else { continue };
                if matches!(reason, ReadingRejectionReason::UnknownDevice | ReadingRejectionReason::Forbidden) {
                    directory.forget(&name);
                }
                let attribute = kind.attributes.iter().find(|attribute| attribute.name == reading.attribute);
                outcome.refusals.extend(attribute.map(|it| format!("{}: {}", it.name, reason.explain(it))));
            }
            outcome.device = Some(name);
        }
        outcome.refusals.dedup();
        if !outcome.refusals.is_empty() {
            directory.health.count_refused(&origin, &outcome.refusals.join("; "));
        } else if counts {
            directory.health.count_accepted();
        }
        // The transport may have lost its connection.
        drop(receipt.send(outcome));
        settled.send_replace(number);
    }
    Ok(())
}
