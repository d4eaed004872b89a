//! Finds the holds that a revocation leaves without a holder who may steer (orphans), and ends them or takes them over.
//!
//! An open command counts too, since it becomes a hold when its device confirms it. All requests to shards carry the caller's rights, so either choice needs the right to steer the device.

use std::collections::BTreeMap;

use futures::future::join_all;
use futures::{StreamExt as _, stream};
use kvarter_access::{Permission, Rights, Target};
use kvarter_actors::{CommandState, message};
use kvarter_api::v1::{
    Bound, DesiredValue, GetTwinRequest, KindClass, PatchDesiredRequest, RevocationChoice, RevokedHold, RevokedHolds,
    Twin, value,
};
use kvarter_cluster::ShardId;
use kvarter_control::truncate;
use kvarter_conventions::{DeviceName, district_of_short};
use kvarter_records::catalog::Kinds;
use kvarter_records::conversion::kind_to_public;
use kvarter_records::holds::{STEPS_MAX, holds_of, next_end, next_take_over};
use tonic::{Code, Status};

use crate::api::caller::Caller;
use crate::api::conversion::twin;
use crate::api::{status, twins};

/// As the holder in a filter, it matches the values of all commands.
const ANY_COMMAND: &str = "command";
/// Holds that a refusal lists. Its message would be cut off after more.
const LISTED_MAX: usize = 5;
/// Holds that a response lists. Its count includes all.
const NAMED_MAX: usize = 1_000;
/// Devices that are changed at the same time, so that their changes share log entries.
const CONCURRENT_MAX: usize = 64;
/// The shortest timeout of a command that shards accept.
const TIMEOUT_MIN_MS: u32 = 1_000;

/// A client or person whose access is revoked.
pub(super) struct Holder {
    pub(super) subject: String,
    /// It may still steer what any of these allows.
    pub(super) remaining: Vec<Rights>,
}

pub(super) struct Orphans {
    /// By the full name of the device, and the holder.
    twins: BTreeMap<(String, String), Twin>,
    /// The open commands, by the short name of the device and their id.
    commands: BTreeMap<(String, String), message::Command>,
    kinds: Kinds,
    /// Why the holds in some shard are missing.
    pub(super) failure: Option<Status>,
}

impl Orphans {
    pub(super) async fn find(caller: &Caller, holders: &[Holder]) -> Self {
        let mut orphans =
            Self { twins: BTreeMap::new(), commands: BTreeMap::new(), kinds: Kinds::default(), failure: None };
        if holders.is_empty() {
            return orphans;
        }
        let catalog = caller.catalog();
        orphans.kinds = Kinds::new(catalog.kinds().map(|kind| kind_to_public(kind)));
        // A shard that is down must leave time for the others.
        let hurried = caller.with_deadline(caller.deadline() / 3);
        for listed in join_all(caller.shards().into_iter().map(|shard| held_in(&hurried, shard, holders))).await {
            match listed {
                Ok(held) => held.iter().for_each(|found| orphans.add(caller, found, holders)),
                Err(failed) => orphans.failure = Some(failed),
            }
        }
        orphans
    }

    fn add(&mut self, caller: &Caller, found: &message::Twin, holders: &[Holder]) {
        let target = Target { name: &found.name, kind: &found.kind, labels: &found.labels };
        // An admin of a part of the city revokes nothing outside of it.
        if !caller.rights().may_control(target) {
            return;
        }
        let public = twin::to_public(found.clone(), &caller.catalog(), &caller.wording(), caller.now_s());
        for Holder { subject, remaining } in holders {
            if remaining.iter().any(|rights| rights.allows(Permission::Steer, target)) {
                continue;
            }
            if !holds_of(&public, subject, &self.kinds).is_empty() {
                self.twins.insert((DeviceName::in_full(&found.name), subject.clone()), public.clone());
            }
            for command in found.open_commands.iter().filter(|command| command.caller == *subject) {
                self.commands.insert((found.name.clone(), command.id.clone()), command.clone());
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.twins.is_empty() && self.commands.is_empty()
    }

    fn holds(&self) -> Vec<(&str, &str, &DesiredValue)> {
        let mut holds = Vec::new();
        for ((device, subject), twin) in &self.twins {
            holds.extend(holds_of(twin, subject, &self.kinds).into_iter().map(|hold| (&**device, &**subject, hold)));
        }
        holds
    }

    /// The first holds, one on each line, and the number of the others.
    pub(super) fn listed(&self) -> String {
        let hold_line = |(device, subject, hold): (&str, &str, &DesiredValue)| {
            format!("  {}: {} ({subject})", kvarter_conventions::short(device), assignment(hold))
        };
        let command_line = |((device, _), command): (&(String, String), &message::Command)| {
            format!("  {device}: {} ({})", command.action, command.caller)
        };
        let all = Vec::from_iter(self.holds().into_iter().map(hold_line).chain(self.commands.iter().map(command_line)));
        let mut lines = Vec::from_iter(all.iter().take(LISTED_MAX).map(|line| line.replace(char::is_control, " ")));
        if all.len() > LISTED_MAX {
            lines.push(format!("  … +{}", all.len() - LISTED_MAX));
        }
        lines.join("\n")
    }

    /// Changes as many holds as it can, and then fails if any may remain.
    pub(super) async fn settle(self, caller: &Caller, choice: RevocationChoice) -> Result<RevokedHolds, Status> {
        let changes: Vec<_> = self.twins.iter().map(|(key, twin)| self.settle_one(caller, choice, key, twin)).collect();
        let outcomes: Vec<_> = stream::iter(changes).buffer_unordered(CONCURRENT_MAX).collect().await;
        // A hold that is taken over cancels the waiting commands that it outranks, so commands come second.
        let commands =
            self.commands.iter().map(|((device, _), command)| settle_command(caller, choice, device, command));
        let of_commands: Vec<_> =
            stream::iter(Vec::from_iter(commands)).buffer_unordered(CONCURRENT_MAX).collect().await;
        outcomes.into_iter().chain(of_commands).collect::<Result<(), Status>>()?;
        let holds = self.holds();
        let named = holds.iter().take(NAMED_MAX);
        let first =
            named.map(|(device, _, hold)| RevokedHold { twin: (*device).to_owned(), value: Some((*hold).clone()) });
        let settled = RevokedHolds { count: holds.len() as u64, first: first.collect() };
        self.failure.map_or(Ok(settled), Err)
    }

    async fn settle_one(
        &self,
        caller: &Caller,
        choice: RevocationChoice,
        (device, subject): &(String, String),
        listed: &Twin,
    ) -> Result<(), Status> {
        let stays = |cause: &str| status::limit(format!("`{}`: {cause}", kvarter_conventions::short(device)));
        let own = &caller.identity().subject;
        let mut twin = listed.clone();
        for _ in 0..STEPS_MAX {
            let step = match choice {
                RevocationChoice::Unspecified => return Err(stays("a hold was set during the revocation")),
                RevocationChoice::End => next_end(&twin, subject, &self.kinds),
                RevocationChoice::TakeOver if own == subject => {
                    return Err(stays("another admin must take over your holds"));
                }
                RevocationChoice::TakeOver => {
                    next_take_over(&twin, subject, own, &self.kinds, caller.access().now_us())
                        .map_err(|refusal| stays(&refusal.to_string()))?
                }
            };
            let Some(step) = step else { return Ok(()) };
            let request = PatchDesiredRequest { name: device.clone(), if_version: twin.version, ..step };
            match twins::patch_for_anybody(caller, request).await {
                Err(failed) if failed.code() != Code::Aborted => return Err(stays(failed.message())),
                // The device has changed, through this patch or since it was read.
                Ok(_) | Err(_) => {}
            }
            let read = twins::get(caller, GetTwinRequest { name: device.clone(), consistency: None }).await?;
            twin = read.twin.unwrap_or_default();
        }
        Err(stays("it changes too often"))
    }
}

/// Cancels an open command. To take it over, the caller then issues the same command.
async fn settle_command(
    caller: &Caller,
    choice: RevocationChoice,
    device: &str,
    command: &message::Command,
) -> Result<(), Status> {
    let stays = |cause: &str| status::limit(format!("`{device}`: {cause}"));
    match choice {
        RevocationChoice::Unspecified => return Err(stays("a command was sent during the revocation")),
        RevocationChoice::TakeOver if caller.identity().subject == command.caller => {
            return Err(stays("another admin must take over your commands"));
        }
        RevocationChoice::TakeOver | RevocationChoice::End => {}
    }
    let shard = caller.shard_of(district_of_short(device)).await?;
    let cancel = message::CancelCommand { name: device.to_owned(), id: command.id.clone() };
    let state = caller.ask(shard, cancel).await?.command.and_then(|it| CommandState::from_message(it.state));
    if matches!(state, Some(CommandState::Delivered | CommandState::Succeeded)) {
        return Err(stays(&format!("its command `{}` has already been delivered", command.action)));
    }
    let left_ms = u32::try_from(command.deadline_us.saturating_sub(caller.access().now_us()) / 1_000).unwrap_or(0);
    if choice == RevocationChoice::TakeOver && state == Some(CommandState::Cancelled) && left_ms > 0 {
        let copy = message::IssueCommand {
            name: device.to_owned(),
            id: format!("taken-over-{}", truncate(&command.id, 48)),
            action: command.action.clone(),
            arguments: command.arguments.clone(),
            timeout_ms: left_ms.max(TIMEOUT_MIN_MS),
            priority: command.priority,
            hold_ms: (command.hold_ms > 0).then_some(command.hold_ms),
            is_undoable: false,
        };
        caller.ask(shard, copy).await?;
    }
    Ok(())
}

/// The devices in `shard` that one of the `holders` or any command holds, or for which a holder has an open command.
async fn held_in(caller: &Caller, shard: ShardId, holders: &[Holder]) -> Result<Vec<message::Twin>, Status> {
    let mut found = Vec::new();
    let mut names: Vec<String> = holders.iter().map(|holder| holder.subject.clone()).collect();
    names.push(ANY_COMMAND.to_owned());
    for holder in names {
        let held = Some(message::HoldFilter { holder, priorities: Vec::new(), or_open_command: true });
        let list = message::ListTwins {
            class: KindClass::Device.into(),
            consistency: Some(twin::consistency_from_public(None)),
            filter: Some(Box::new(message::TwinFilter { held, ..message::TwinFilter::default() })),
            ..message::ListTwins::default()
        };
        found.extend(caller.all_twins(shard, list).await?);
    }
    Ok(found)
}

/// A hold as `kvarter twin set` takes it, such as `speed=0` or `speed<=50`.
fn assignment(hold: &DesiredValue) -> String {
    let sign = match hold.bound() {
        Bound::Unspecified => "=",
        Bound::AtMost => "<=",
        Bound::AtLeast => ">=",
    };
    let value = match hold.value.as_ref().and_then(|value| value.kind.as_ref()) {
        Some(value::Kind::Number(number)) => number.to_string(),
        Some(value::Kind::Integer(integer)) => integer.to_string(),
        Some(value::Kind::Boolean(boolean)) => boolean.to_string(),
        Some(value::Kind::Text(text)) => text.clone(),
        Some(value::Kind::Point(_)) | None => "…".to_owned(),
    };
    format!("{}{sign}{value}", hold.attribute)
}
