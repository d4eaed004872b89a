//! Revokes a role or credentials without leaving holds behind that their holder can no longer end.
//!
//! Leaving such a hold could keep a storm pump stopped, and ending it could start one, so the caller must choose. With a
//! choice, the policy changes before any shard is asked, so a shard that is down never delays a lock-out. This module
//! decides whose holds are concerned, and `holds` finds and changes them.

use std::collections::BTreeSet;

use kvarter_access::{ChangeError, Identity, Permission, Policy, Proof, Rights, Subject};
use kvarter_api::v1::{RevocationChoice, RevokedHolds};
use tonic::Status;

use super::change_with_uses;
use super::credentials::known;
use super::holds::{Holder, Orphans};
use crate::access::SeenUses;
use crate::api::caller::Caller;
use crate::api::status;

const CHOOSE: &str = "add `--holds take-over` to keep them as your own, or `--holds end`, which can start a plant";

#[derive(Clone, Copy)]
pub(super) enum Revocation<'a> {
    Role(&'a Subject),
    Credentials { subject: &'a Subject, are_all: bool },
}

impl Revocation<'_> {
    /// Changes the policy with `apply`, and then treats the holds as `choice` says, which is a [`RevocationChoice`].
    pub(super) async fn carry_out<T>(
        self,
        caller: &Caller,
        choice: i32,
        apply: impl Fn(&mut Policy, &SeenUses, i64) -> Result<T, ChangeError>,
    ) -> Result<(T, RevokedHolds), Status> {
        let choice = RevocationChoice::try_from(choice).map_err(|error| status::invalid("holds", error.to_string()))?;
        let uses = caller.access().all_uses().await;
        let revoke = |policy: &mut Policy, uses: &SeenUses, now_us| {
            let before = policy.clone();
            let revoked = apply(policy, uses, now_us)?;
            Ok((revoked, self.holders(&before, policy, uses, choice, now_us)))
        };
        // If this dry run fails, the change itself reports why.
        if choice == RevocationChoice::Unspecified
            && let Ok((_, holders)) =
                revoke(&mut Policy::clone(&caller.access().policy()), &uses, caller.access().now_us())
        {
            let orphans = Orphans::find(caller, &holders).await;
            if !orphans.is_empty() {
                let listed = orphans.listed();
                let message = format!(
                    "nothing was revoked, since holds would stay in force (see `kvarter twin holds`): {CHOOSE}\n{listed}"
                );
                return Err(status::holds_undecided(message, &listed));
            }
            if let Some(failed) = orphans.failure {
                let cause = failed.message();
                // Clients retry after this status, so an election does not make the call fail.
                return Err(status::not_leader(format!(
                    "nothing was revoked, since holds cannot be listed ({cause}). To revoke at once, {CHOOSE}"
                )));
            }
        }
        let (revoked, holders) = change_with_uses(caller, &uses, revoke).await?;
        // Without a choice, this finds the holds that were set since the dry run.
        let settled = Orphans::find(caller, &holders).await.settle(caller, choice).await;
        let incomplete = |failed: Status| {
            let cause = failed.message();
            status::unknown(format!("access is revoked, but holds may remain, so repeat this with `--holds`: {cause}"))
        };
        Ok((revoked, settled.map_err(incomplete)?))
    }

    /// Those who may steer less `after` the revocation than `before`. With a choice, it also returns those who have lost
    /// nothing now, so that a repeated call finishes the work of the first.
    fn holders(
        self,
        before: &Policy,
        after: &Policy,
        uses: &SeenUses,
        choice: RevocationChoice,
        now_us: i64,
    ) -> Vec<Holder> {
        let known = known(after, uses);
        let (Self::Role(named) | Self::Credentials { subject: named, .. }) = self;
        let members = |is_member: &dyn Fn(&Identity) -> bool| -> BTreeSet<String> {
            known.iter().filter(|identity| is_member(identity)).map(|identity| identity.subject.clone()).collect()
        };
        let subjects = match named {
            Subject::Client(_) | Subject::Person(_) => after.resolve(named).into_iter().collect(),
            Subject::Group(group) => members(&|identity| identity.groups.contains(group)),
            Subject::Certificates => members(&|identity| identity.proof() == Proof::Certificate),
        };
        let holder = |subject: String| {
            let mut identities: Vec<&Identity> = known.iter().filter(|identity| identity.subject == subject).collect();
            let is_admitted = identities.iter().any(|identity| after.admit(identity, now_us).is_ok());
            // No node may remember a certificate's use, as after a restore.
            let unseen = Identity { subject: subject.clone(), proof: Proof::Certificate.into(), ..Identity::default() };
            if identities.is_empty() && matches!(named, Subject::Client(_)) {
                identities.push(&unseen);
            }
            let bare = Identity { subject: subject.clone(), ..Identity::default() };
            identities.push(&bare);
            let steering = |policy: &Policy| -> Vec<Rights> {
                let all = identities.iter().map(|identity| policy.rights(identity, now_us));
                all.filter(|rights| rights.allows_somewhere(Permission::Steer))
                    .map(|it| it.only(Permission::Steer))
                    .collect()
            };
            let remaining = match self {
                Self::Role(_) => steering(after),
                // A person who has lost one session can log in again.
                Self::Credentials { subject: Subject::Person(_), are_all: false } => return None,
                Self::Credentials { are_all: false, .. } if is_admitted => return None,
                Self::Credentials { .. } => Vec::new(),
            };
            let has_lost = remaining != steering(before);
            (has_lost || choice != RevocationChoice::Unspecified).then_some(Holder { subject, remaining })
        };
        subjects.into_iter().filter_map(holder).collect()
    }
}
