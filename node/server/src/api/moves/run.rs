//! Moves devices to new names, as many as fit into one API call. No progress is stored: each call plans again from the
//! current state.
//!
//! A renamed device can still be referred to by its old name. So a request that only renames devices updates schedules
//! and references last, and they lead to the device at every moment. After a failure, repeating it updates the rest.
//!
//! Any other request writes the new names before the devices move. So after a failure, a person only has to repeat the
//! move for the devices that still have their old names. If a shard refuses to move a device, those writes are reverted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;
use kvarter_actors::Priority;
use kvarter_actors::message::{self, DeviceMove, Failure, FailureReason, MoveOutcome};
use kvarter_api::v1::{Effect, EffectType, MoveDevicesResponse};
use kvarter_conventions::{DeviceName, district_of_short};
use tokio::time::Instant;
use tonic::Status;

use super::plan::{Label, Mover, Plan};
use super::schedules::Entry;
use super::survey::Survey;
use crate::api::audit::Items;
use crate::api::caller::Caller;
use crate::api::schedules::record::{self, ScheduleRecord};
use crate::api::status;
use crate::api::twins::batch;
use crate::audit::Outcome;

const BATCH_DEVICES: usize = 250;
const BATCH_PATCHES: usize = 64;
/// After this time, a call stops moving devices and returns its progress. It gets more time if planning the move was
/// slow.
const CALL_TIME: Duration = Duration::from_secs(2);
/// A call may move devices for this many times as long as its planning took. Each call plans again, so short calls
/// would make a large move take quadratic time.
const CALL_TIME_PER_PLANNING: u32 = 5;

pub(super) struct Run {
    begun: Instant,
    plan: Plan,
    moves: Vec<DeviceMove>,
    remaining: Vec<DeviceMove>,
}

struct MoveProgress {
    /// The devices that still have their old names.
    unmoved: BTreeSet<String>,
    first_refusal: Option<Status>,
}

impl Run {
    /// Plans the moves with a dry run in the shards. This changes nothing.
    pub(super) async fn prepare(caller: &Caller, moves: Vec<DeviceMove>) -> Result<Self, Status> {
        let begun = Instant::now();
        let outcomes = caller.move_devices(moves.clone(), true).await?;
        check_failures(&outcomes)?;
        let (names, new_names): (Vec<_>, Vec<_>) = moves.iter().map(|it| (it.from.clone(), it.to.clone())).unzip();
        let survey = Box::pin(Survey::read(caller, &names, &new_names)).await?;

        let mut movers = Vec::new();
        for (DeviceMove { from, to, .. }, outcome) in moves.iter().zip(&outcomes) {
            match survey.twins.get(if outcome.is_repeated { to } else { from }) {
                Some(twin) => movers.push(Mover { twin, from, to: Some(to) }),
                // The twin was not found, which is expected in two cases. Either it is in transit between two shards,
                // and the real move (after this dry run) will wait for it, or it has already moved to some other name.
                None if outcome.is_repeated || outcome.failure.is_some() => {}
                None => return Err(status::unknown(format!("`{from}` has changed meanwhile: repeat the move"))),
            }
        }
        let mut plan = Plan::of(&survey, &movers, caller.rights());
        if plan.is_in_place {
            plan.awaited.clear();
        }
        let mut remaining = Vec::new();
        for (one, outcome) in moves.iter().cloned().zip(outcomes) {
            if !outcome.is_repeated || !survey.twins.contains_key(&one.to) {
                note_outcome(&one, &outcome, &survey, &mut plan);
                let properties = if plan.is_in_place { None } else { plan.properties.remove(&one.from) };
                let properties = properties.unwrap_or_default();
                remaining.push(DeviceMove { confirmed_holds: outcome.holds, properties, ..one });
            }
        }
        remaining.sort_by_cached_key(|one| !plan.awaited.contains(&one.from));
        Ok(Self { begun, plan, moves, remaining })
    }

    pub(super) fn preview(self) -> MoveDevicesResponse {
        response(self.plan.effects.into_sorted(), self.remaining.len())
    }

    /// Moves at least one of the remaining devices, or fails.
    pub(super) async fn advance(
        mut self,
        caller: &Caller,
        confirmed_hold_ids: &[String],
    ) -> Result<MoveDevicesResponse, Status> {
        check_effects(&std::mem::take(&mut self.plan.effects).into_sorted(), confirmed_hold_ids)?;
        let call_time = (self.begun.elapsed() * CALL_TIME_PER_PLANNING).max(CALL_TIME).min(caller.deadline() / 2);
        caller.await_summary_policy().await?;
        let audited = caller.audit().items();
        if self.plan.is_in_place && !self.remaining.is_empty() {
            return Box::pin(self.rename(caller, call_time, &audited)).await;
        }
        self.write_new_names(caller, &audited).await?;
        let progress = self.move_batches(caller, call_time, &audited).await?;
        self.finish(caller, progress, &audited).await
    }

    /// Renames devices in place. Once all have their new names, plans again and writes those names.
    async fn rename(
        self,
        caller: &Caller,
        call_time: Duration,
        audited: &Items,
    ) -> Result<MoveDevicesResponse, Status> {
        let MoveProgress { unmoved, first_refusal } = self.move_batches(caller, call_time, audited).await?;
        if let Some(refusal) = first_refusal.filter(|_| unmoved.len() == self.remaining.len()) {
            return Err(refusal);
        }
        if unmoved.is_empty() && self.plan.has_writes() {
            let mut rest = Box::pin(Self::prepare(caller, self.moves)).await?;
            check_effects(&std::mem::take(&mut rest.plan.effects).into_sorted(), &[])?;
            rest.write_new_names(caller, audited).await?;
        }
        Ok(response(Vec::new(), unmoved.len()))
    }

    /// Writes the new names of the devices into the twins that refer to them, and into schedules.
    async fn write_new_names(&self, caller: &Caller, audited: &Items) -> Result<(), Status> {
        for patches in self.plan.patches.chunks(BATCH_PATCHES) {
            let written = join_all(patches.iter().map(|patch| write_reference(caller, patch, audited))).await;
            written.into_iter().collect::<Result<(), _>>()?;
        }
        write_labels(caller, self.plan.labels.iter().collect(), audited).await?;
        write_schedules(caller, &self.plan.schedules_before, audited).await
    }

    /// Moves the devices in batches. Stops early once `call_time` has passed and at least one device has moved. Also
    /// stops if a shard refuses a device whose new name is already written into other twins.
    async fn move_batches(
        &self,
        caller: &Caller,
        call_time: Duration,
        audited: &Items,
    ) -> Result<MoveProgress, Status> {
        let Self { begun, plan, remaining, .. } = self;
        let mut unmoved: BTreeSet<_> = remaining.iter().map(|one| one.from.clone()).collect();
        let mut first_refusal = None;
        let (awaited, others) = remaining.split_at(remaining.partition_point(|one| plan.awaited.contains(&one.from)));
        for batch in awaited.chunks(BATCH_DEVICES).chain(others.chunks(BATCH_DEVICES)) {
            let refusal = move_batch(caller, batch, &mut unmoved, audited).await?;
            first_refusal = first_refusal.or(refusal);
            let is_stuck = first_refusal.is_some() && plan.awaited.contains(&batch[0].from);
            if is_stuck || unmoved.len() < remaining.len() && begun.elapsed() > call_time {
                break;
            }
        }
        Ok(MoveProgress { unmoved, first_refusal })
    }

    /// Cleans up at the end of a call. If a device's move was refused, removes its new name again from schedules and
    /// from twins that refer to it. If all devices have moved, removes their old names from schedules.
    async fn finish(
        &self,
        caller: &Caller,
        progress: MoveProgress,
        audited: &Items,
    ) -> Result<MoveDevicesResponse, Status> {
        let MoveProgress { unmoved, first_refusal } = progress;
        if let Some(refusal) = first_refusal {
            Box::pin(undo(caller, &self.plan, &unmoved, audited)).await?;
            if unmoved.len() == self.remaining.len() {
                return Err(refusal);
            }
        } else if unmoved.is_empty() {
            write_schedules(caller, &self.plan.schedules_after, audited).await?;
        }
        Ok(response(Vec::new(), unmoved.len()))
    }
}

/// Reverts the changes to schedules and to other twins' references that were made only for `unmoved` devices, which
/// still have their old names.
async fn undo(caller: &Caller, plan: &Plan, unmoved: &BTreeSet<String>, audited: &Items) -> Result<(), Status> {
    for (causes, patch) in &plan.patches_undone {
        if causes.iter().all(|name| unmoved.contains(name)) {
            write_reference(caller, patch, audited).await?;
        }
    }
    let labels = plan.labels_undone.iter().filter(|(causes, _)| causes.iter().all(|name| unmoved.contains(name)));
    write_labels(caller, labels.map(|(_, label)| label).collect(), audited).await?;
    for (causes, entry) in &plan.schedules_undone {
        if causes.iter().all(|name| unmoved.contains(name)) {
            write_schedules(caller, std::slice::from_ref(entry), audited).await?;
        }
    }
    Ok(())
}

fn response(effects: Vec<Effect>, remaining_count: usize) -> MoveDevicesResponse {
    MoveDevicesResponse { effects, remaining_count: u32::try_from(remaining_count).expect("a request has few moves") }
}

/// Fails if a move was refused for a reason that the user cannot fix. Reasons that the user can fix, such as a name
/// that is taken, are listed in the response instead.
fn check_failures(outcomes: &[MoveOutcome]) -> Result<(), Status> {
    use FailureReason::{Conflict, Held, InUse, Invalid, Limit, NotFound};
    let is_obstacle = |failure: &Failure| match failure.reason() {
        Conflict | Held | InUse | Invalid | Limit => !failure.is_denial,
        NotFound => failure.moved.is_some(),
        _ => false,
    };
    let fatal = outcomes.iter().filter_map(|outcome| outcome.failure.as_ref()).find(|failure| !is_obstacle(failure));
    fatal.map_or(Ok(()), |failure| Err(status::of_failure(failure)))
}

fn note_outcome(one: &DeviceMove, outcome: &MoveOutcome, survey: &Survey, plan: &mut Plan) {
    let effects = &mut plan.effects;
    if let Some(failure) = &outcome.failure {
        // If the old shard has already agreed to let the device go, a conflict can only mean that the new name is
        // taken.
        let is_conflict = failure.reason() == FailureReason::Conflict;
        if survey.twins.contains_key(&one.to) || is_conflict && outcome.departure.is_some() {
            effects.add(EffectType::NameTaken, &one.to, "", &one.from);
        } else if is_conflict && survey.twins.get(&one.from).is_some_and(|twin| !twin.open_commands.is_empty()) {
            effects.add(EffectType::OpenCommand, &one.from, "", &one.from).blocking = plan.awaited.contains(&one.from);
        } else {
            effects.add(EffectType::Refused, &one.from, &failure.message, &one.from);
        }
    }
    if let Some(kind) = survey.twins.get(&one.from).and_then(|twin| survey.kind_of(twin)) {
        outcome.holds.iter().for_each(|hold| effects.add_hold(&one.from, kind, hold));
    }
    for service in outcome.handed_back.iter().map(|desired| &desired.holder).collect::<BTreeSet<_>>() {
        effects.add(EffectType::HandedBack, service, "", &one.from);
    }
}

fn check_effects(effects: &[Effect], confirmed_hold_ids: &[String]) -> Result<(), Status> {
    if let Some(effect) = effects.iter().find(|effect| effect.blocking) {
        let cause = format!("{} {}", effect.r#type().as_str_name(), effect.detail);
        let text = format!("`{}` blocks the move ({}): a dry run names all obstacles", effect.subject, cause.trim());
        return Err(if effect.r#type() == EffectType::Forbidden {
            status::forbidden(text)
        } else {
            status::limit(text)
        });
    }
    let confirmed: BTreeSet<_> = confirmed_hold_ids.iter().collect();
    let unconfirmed = effects.iter().find(|effect| effect.hold.is_some() && !confirmed.contains(&effect.hold_id));
    let Some(Effect { subject, detail, .. }) = unconfirmed else { return Ok(()) };
    let text = format!("`{detail}` of `{subject}` has an unconfirmed hold: preview the move again, or release it");
    Err(status::of_failure(&Failure::new(FailureReason::Conflict, text)))
}

async fn write_reference(caller: &Caller, patch: &message::PatchDesired, audited: &Items) -> Result<(), Status> {
    let mut patch = patch.clone();
    if patch.priority != Priority::Default.to_message() {
        patch.holder.clone_from(&caller.identity().subject);
    }
    let twin = DeviceName::in_full(&patch.name);
    let shard = caller.shard_of(district_of_short(&patch.name)).await?;
    audited.note(&twin, Outcome::Unknown);
    let written = caller.ask(shard, patch).await.map(drop);
    audited.note(twin, outcome_of(&written));
    written
}

/// Sets labels. A registration replaces all labels of a twin, so each twin is read again just before it is written.
async fn write_labels(caller: &Caller, labels: Vec<&Label>, audited: &Items) -> Result<(), Status> {
    let mut by_district = BTreeMap::<&str, Vec<&Label>>::new();
    for label in labels {
        by_district.entry(district_of_short(&label.twin)).or_default().push(label);
    }
    for (district, labels) in by_district {
        let shard = caller.shard_of(district).await?;
        for labels in labels.chunks(BATCH_DEVICES) {
            let names: Vec<_> = labels.iter().filter_map(|label| DeviceName::from_short(&label.twin).ok()).collect();
            let (mut twins, _) = batch::read(caller, &names, None).await?;
            for label in labels {
                let Some(twin) = twins.get_mut(&label.twin) else { continue };
                twin.labels.insert(label.key.clone(), label.text.clone());
            }
            let names: Vec<_> = twins.keys().map(|name| DeviceName::in_full(name)).collect();
            names.iter().for_each(|name| audited.note(name, Outcome::Unknown));
            let devices = twins.into_values().map(registration).collect();
            let registered = caller.ask(shard, message::RegisterDevices { devices, ..Default::default() }).await?;
            let mut result = Ok(());
            for (name, outcome) in names.iter().zip(registered.outcomes) {
                let written = check_registered(outcome);
                audited.note(name, outcome_of(&written));
                result = result.and(written);
            }
            result?;
        }
    }
    Ok(())
}

/// Returns the registration that gives a twin the labels of `twin`, and changes nothing else.
fn registration(twin: message::Twin) -> message::DeviceRegistration {
    let message::Twin { name, kind, location, labels, .. } = twin;
    message::DeviceRegistration { name, kind, location, labels, ..Default::default() }
}

fn check_registered(outcome: message::RegistrationOutcome) -> Result<(), Status> {
    if outcome.error.is_empty() {
        return Ok(());
    }
    Err(if outcome.is_denial { status::forbidden(outcome.error) } else { status::limit(outcome.error) })
}

async fn write_schedules(caller: &Caller, schedules: &[Entry], audited: &Items) -> Result<(), Status> {
    for entry in schedules {
        if let Some(expected) = &entry.replaces {
            let stored = ScheduleRecord::required(caller, &entry.name).await?;
            if (record::status_of(stored.is_paused), stored.document) != *expected {
                return Err(status::unknown(format!(
                    "the schedule `{}` has changed meanwhile: repeat the move",
                    entry.name
                )));
            }
        }
        let twin = DeviceName::in_full(&entry.record());
        audited.note(&twin, Outcome::Unknown);
        let written = record::write(caller, &entry.name, entry.status, Some(&entry.document), entry.replaces.is_none())
            .await
            .map(drop);
        audited.note(twin, outcome_of(&written));
        written?;
    }
    Ok(())
}

/// Moves one batch of devices, and returns the first refusal. After an error, it is unknown which devices have moved.
async fn move_batch(
    caller: &Caller,
    batch: &[DeviceMove],
    unmoved: &mut BTreeSet<String>,
    audited: &Items,
) -> Result<Option<Status>, Status> {
    let note = |one: &DeviceMove, outcome| {
        audited.note(DeviceName::in_full(&one.from), outcome);
        audited.note(DeviceName::in_full(&one.to), outcome);
    };
    batch.iter().for_each(|one| note(one, Outcome::Unknown));
    let outcomes = caller.move_devices(batch.to_vec(), false).await?;
    let mut refusal = None;
    for (one, outcome) in batch.iter().zip(outcomes) {
        let moved = outcome.failure.map_or(Ok(()), |failure| Err(status::of_failure(&failure)));
        note(one, outcome_of(&moved));
        if moved.is_ok() {
            unmoved.remove(&one.from);
        }
        refusal = refusal.or(moved.err());
    }
    Ok(refusal)
}

fn outcome_of(result: &Result<(), Status>) -> Outcome {
    result.as_ref().map_or_else(Outcome::of, |()| Outcome::Done)
}
