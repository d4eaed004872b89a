//! Finds the holds that a revocation leaves without a holder who may steer (orphans), and ends them or takes them over.
//!
//! All requests to shards carry the caller's rights, so either choice needs the right to steer the device.

use std::collections::BTreeMap;

use futures::future::join_all;
use futures::{StreamExt as _, stream};
use kvarter_access::{Permission, Rights, Target};
use kvarter_actors::message;
use kvarter_api::v1::{
    Bound, DesiredValue, GetTwinRequest, HoldFilter, KindClass, PatchDesiredRequest, RevocationChoice, RevokedHold,
    RevokedHolds, Twin, TwinFilter, value,
};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceName;
use kvarter_records::catalog::Kinds;
use kvarter_records::conversion::kind_to_public;
use kvarter_records::holds::{STEPS_MAX, holds_of, next_end, next_take_over};
use tonic::{Code, Status};

use crate::api::caller::Caller;
use crate::api::conversion::{filter, twin};
use crate::api::{status, twins};

/// As the holder in a filter, it matches the values of all commands.
const ANY_COMMAND: &str = "command";
/// Holds that a refusal lists. Its message would be cut off after more.
const LISTED_MAX: usize = 5;
/// Holds that a response lists. Its count includes all.
const NAMED_MAX: usize = 1_000;
/// Devices that are changed at the same time, so that their changes share log entries.
const CONCURRENT_MAX: usize = 64;

/// A client or person whose access is revoked.
pub(super) struct Holder {
    pub(super) subject: String,
    /// It may still steer what any of these allows.
    pub(super) remaining: Vec<Rights>,
}

pub(super) struct Orphans {
    /// By the full name of the device, and the holder.
    twins: BTreeMap<(String, String), Twin>,
    kinds: Kinds,
    /// Why the holds in some shard are missing.
    pub(super) failure: Option<Status>,
}

impl Orphans {
    pub(super) async fn find(caller: &Caller, holders: &[Holder]) -> Self {
        let mut orphans = Self { twins: BTreeMap::new(), kinds: Kinds::default(), failure: None };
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
        if !caller.rights().allows(Permission::Steer, target) || caller.rights().hold_max(target).is_some() {
            return;
        }
        let public = twin::to_public(found.clone(), &caller.catalog(), &caller.wording(), caller.now_s());
        for Holder { subject, remaining } in holders {
            let may_steer = remaining.iter().any(|rights| rights.allows(Permission::Steer, target));
            if !may_steer && !holds_of(&public, subject, &self.kinds).is_empty() {
                self.twins.insert((DeviceName::in_full(&found.name), subject.clone()), public.clone());
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.twins.is_empty()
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
        let holds = self.holds();
        let line = |(device, subject, hold): &(&str, &str, &DesiredValue)| {
            let line = format!("  {}: {} ({subject})", kvarter_conventions::short(device), assignment(hold));
            line.replace(char::is_control, " ")
        };
        let mut lines: Vec<String> = holds.iter().take(LISTED_MAX).map(line).collect();
        if holds.len() > LISTED_MAX {
            lines.push(format!("  … +{}", holds.len() - LISTED_MAX));
        }
        lines.join("\n")
    }

    /// Changes as many holds as it can, and then fails if any may remain.
    pub(super) async fn settle(self, caller: &Caller, choice: RevocationChoice) -> Result<RevokedHolds, Status> {
        let changes: Vec<_> = self.twins.iter().map(|(key, twin)| self.settle_one(caller, choice, key, twin)).collect();
        let outcomes: Vec<_> = stream::iter(changes).buffer_unordered(CONCURRENT_MAX).collect().await;
        outcomes.into_iter().collect::<Result<(), Status>>()?;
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

/// The devices in `shard` that one of the `holders` or any command holds.
async fn held_in(caller: &Caller, shard: ShardId, holders: &[Holder]) -> Result<Vec<message::Twin>, Status> {
    let mut found = Vec::new();
    let mut names: Vec<String> = holders.iter().map(|holder| holder.subject.clone()).collect();
    names.push(ANY_COMMAND.to_owned());
    for holder in names {
        let held = TwinFilter { held: Some(HoldFilter { holder, ..HoldFilter::default() }), ..TwinFilter::default() };
        let list = message::ListTwins {
            class: KindClass::Device.into(),
            consistency: Some(twin::consistency_from_public(None)),
            filter: filter::from_public(Some(held), "", &caller.catalog(), "holds")?.map(Box::new),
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
