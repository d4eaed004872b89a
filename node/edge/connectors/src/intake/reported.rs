//! Reports the values of one message to the cluster, and resolves its receipt when they are committed.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Kind, ReadingRejectionReason, Value};
use kvarter_api::{ApiError, Commit, DeviceName, ReportError};
use kvarter_kit::time::system_time;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot, watch};
use tokio::time::Instant;

use super::{IntakeOutcome, note_sender};
use crate::directory::Directory;
use crate::last_readings::Placement;
use crate::naming::Naming;
use crate::observation::{Dating, Fitted, FittedValue, OFFLINE, Observation, listed};
use crate::revisions::{Novelty, Revisions};
use crate::values::out_of_range;

/// A reading that is this much older than the twin's current value causes a notice that a clock may be wrong.
const SUSPECT_LATENESS: SignedDuration = SignedDuration::from_hours(1);

/// A message whose readings were sent to the cluster and are waiting to be committed.
pub(super) struct Reported {
    /// Sequence number of the message in order of arrival, starting at 1.
    pub(super) number: u64,
    pub(super) origin: String,
    /// Whether the message was meant for this connector, and therefore counts in its statistics.
    pub(super) counts: bool,
    pub(super) commits: Vec<(DeviceName, Arc<Kind>, Commit)>,
    pub(super) outcome: IntakeOutcome,
    pub(super) receipt: oneshot::Sender<IntakeOutcome>,
    pub(super) _permit: OwnedSemaphorePermit,
}

/// What holds for all messages of a round.
pub(super) struct Round<'a> {
    pub(super) directory: &'a Directory<'a>,
    pub(super) naming: &'a Naming,
    pub(super) revisions: Revisions,
}

impl Reported {
    pub(super) async fn report(
        &mut self,
        name: &DeviceName,
        observation: &Observation,
        arrived: Timestamp,
        round: &Round<'_>,
        settled: &mut watch::Receiver<u64>,
    ) -> Result<(), ApiError> {
        let Round { directory, naming, .. } = *round;
        let admitted = match directory.admit(name, observation, naming) {
            Ok(admitted) => admitted,
            // A source reports availability for all its devices, including those of other kinds, so do not count this
            // as a refusal.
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
        // By time, and by whether they are revisions.
        let mut by_time = BTreeMap::<(Timestamp, bool), Vec<_>>::new();
        let stated_offline = observation.is_offline();
        if let Some(is_offline) =
            stated_offline.or_else(|| has_returned(name, observation, arrived, directory).then_some(false))
            && note_offline(name, is_offline, &admitted.kind, arrived, directory)
        {
            by_time.entry((arrived, false)).or_default().push((OFFLINE.to_owned(), is_offline.into()));
        }
        if let Some(promises) = &observation.promises {
            directory.with_readings(name, |last| last.expected.count_message(promises, Instant::now()));
        }
        let mut fitted = Fitted::default();
        if stated_offline.is_none() {
            note_arrival(name, observation, &admitted.kind, arrived, directory);
            fitted = observation.fit(&admitted.kind);
        }
        self.outcome.refusals.extend(fitted.refusals);
        let mut is_shifted = false;
        for fitted in fitted.values {
            let novelty =
                if observation.is_revisable { round.revisions.novelty(name, &fitted, directory) } else { Novelty::New };
            let FittedValue { attribute, value, time } = fitted;
            let novelty = match (novelty, observation.dating) {
                (Novelty::New, Dating::EarlierSender) => time.map_or(novelty, Novelty::Revision),
                (Novelty::Revision(_), Dating::BeforeExchange) => Novelty::New,
                _ => novelty,
            };
            if let Some(warning) = out_of_range(&value, attribute) {
                directory.health.warn_once(&attribute.name, format_args!("{}: {warning}", name.short()));
            }
            match novelty {
                Novelty::New => {}
                Novelty::Repeat => {
                    self.outcome.device = Some(name.clone());
                    continue;
                }
                Novelty::Revision(time) => {
                    by_time.entry((time, true)).or_default().push((attribute.name.clone(), value));
                    continue;
                }
            }
            let mut time = time.unwrap_or(arrived);
            match directory.with_readings(name, |last| last.place(&attribute.name, &value, time, arrived)) {
                Some(Placement::Newest(placed)) => {
                    is_shifted |= placed > time;
                    time = placed;
                    directory.with_readings(name, |last| {
                        if observation.is_uncertain {
                            last.overrides.observe_uncertain(&attribute.name, &value, arrived);
                        } else {
                            last.overrides.observe(&attribute.name, &value, arrived);
                        }
                    });
                }
                // A poll fetches its backlog beside the present values.
                Some(Placement::Late(lateness)) if lateness > SUSPECT_LATENESS && !observation.is_revisable => {
                    let notice = format!(
                        "{} has newer values than those of {time:.0}, which are only in its history. Is a clock wrong?",
                        name.short()
                    );
                    directory.health.keep_notice("late readings", &notice);
                }
                _ => {}
            }
            by_time.entry((time, false)).or_default().push((attribute.name.clone(), value));
        }
        if let Some(earlier) = directory.with_readings(name, |last| last.follow(self.number, is_shifted)).flatten() {
            // The wait fails only if the connector is ending.
            drop(settled.wait_for(|settled| *settled >= earlier).await);
        }
        for ((time, is_revision), values) in by_time {
            match queue(name, time, values, is_revision, observation, directory).await {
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
    is_revision: bool,
    observation: &Observation,
    directory: &Directory<'_>,
) -> Result<Commit, ReportError> {
    if observation.is_uncertain {
        directory.gateway.report_uncertain(name, system_time(time), values).await
    } else if is_revision {
        directory.gateway.report_revised(name, system_time(time), values).await
    } else {
        directory.gateway.report(name, system_time(time), values).await
    }
}

/// Returns whether this message shows that a device which was offline is back. This has to be inferred, since not every
/// source reports that a device is back online.
fn has_returned(name: &DeviceName, observation: &Observation, arrived: Timestamp, directory: &Directory<'_>) -> bool {
    let time = if observation.is_in_service { arrived } else { observation.time.unwrap_or(arrived) };
    let was_offline = directory.with_readings(name, |last| last.was_offline_before(time)) == Some(true);
    let shows_online = !observation.is_uncertain && observation.fields.iter().all(|field| field.name != OFFLINE);
    (was_offline || directory.doubts_offline) && shows_online
}

/// Records whether the source reports a device as offline. Returns whether to report that to the twin, which requires
/// that the state has changed and that the kind has an attribute for it.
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

/// Records when a device's message arrived. For its first message, also warns about fields that are not stored, once
/// per kind.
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

pub(super) async fn settle_all(
    mut reported: mpsc::Receiver<Reported>,
    settled: watch::Sender<u64>,
    directory: &Directory<'_>,
) -> Result<(), ApiError> {
    while let Some(Reported { number, origin, counts, commits, mut outcome, receipt, _permit }) = reported.recv().await
    {
        for (name, kind, commit) in commits {
            for reading in commit.await? {
                let Some(reason) = reading.rejection else { continue };
                match reason {
                    ReadingRejectionReason::UnknownDevice => directory.retire(&name),
                    ReadingRejectionReason::Forbidden => directory.forget(&name),
                    _ => {}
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
        // The transport may have dropped the receipt because it lost its connection.
        drop(receipt.send(outcome));
        settled.send_replace(number);
    }
    Ok(())
}
