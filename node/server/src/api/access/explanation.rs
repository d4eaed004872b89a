//! Explains which role binding gives a subject a permission, or which role the subject lacks.

use kvarter_access::{Binding, Identity, Permission, Policy, Proof, Rights, Role, Scope, Subject, Target};
use kvarter_actors::message;
use kvarter_api::v1::{AccessExplanation, ExplainAccessRequest};
use kvarter_conventions::{district_of_short, duration_text};
use tonic::Status;

use super::conversion::{binding_to_public, subject_from_public};
use super::credentials::known;
use crate::api::caller::Caller;
use crate::api::{ask, name, status};

pub(super) async fn explain(caller: &Caller, request: ExplainAccessRequest) -> Result<AccessExplanation, Status> {
    let permission = Permission::named(&request.permission).ok_or_else(|| {
        let names = Permission::ALL.map(Permission::name).join(", ");
        status::invalid("permission", format!("there is no `{}`; the permissions are {names}", request.permission))
    })?;
    let twin = if request.twin.is_empty() { None } else { Some(read(caller, &request.twin).await?) };
    let target = twin.as_ref().map(|twin| Target { name: &twin.name, kind: &twin.kind, labels: &twin.labels });
    let target = target.filter(|_| !permission.is_for_cluster());
    let (policy, now_us) = (caller.access().policy(), caller.access().now_us());
    let sees_all = caller.rights().allows_everywhere(Permission::Audit);
    let is_own = request.subject.is_empty() || request.subject == caller.identity().subject;
    let (who, identity) = if is_own {
        (caller.identity().subject.clone(), caller.identity().clone())
    } else {
        let subject = subject_from_public(&request.subject)?;
        if !sees_all && !caller.rights().allows_somewhere(Permission::Grant) {
            return Err(status::forbidden("only admins and auditors may ask about other subjects"));
        }
        (subject.to_string(), identity_of(&subject, &policy, caller).await)
    };

    let mut bindings = policy.bindings_of(&identity, now_us);
    bindings.retain(|binding| policy.may_see(caller.identity(), binding, now_us));
    bindings.retain(|binding| Rights::of([*binding]).allows_somewhere(permission));
    let allows = |binding: &&Binding| {
        let rights = Rights::of([*binding]);
        target.map_or_else(|| rights.allows_everywhere(permission), |target| rights.allows(permission, target))
    };
    let allowed = bindings.iter().any(allows);
    let what = format!("`{}` for {}", permission.name(), target.map_or("the whole city", |target| target.name));
    let mut text = if allowed {
        bindings.retain(allows);
        let hold_max = target.and_then(|target| Rights::of(bindings.iter().copied()).hold_max(target));
        match hold_max.filter(|_| permission == Permission::Steer).map(duration_text) {
            Some(longest) => format!(
                "{who} has the permission {what} as a vendor: not with the priority `emergency`, and for at most {longest}."
            ),
            None => format!("{who} has the permission {what}."),
        }
    } else {
        let limit = if is_own || sees_all { "" } else { ", as far as you may see its bindings" };
        let catalog = caller.catalog();
        let is_personal = |it: Target<'_>| catalog.kind(it.kind).is_some_and(|kind| kind.is_personal_device(it.labels));
        let option = if target.is_some_and(is_personal) { " --about-people" } else { "" };
        format!("{who} lacks the permission {what}{limit}. {}{option}", remedy(&who, permission, target))
    };
    if allowed && let Err(refusal) = policy.admit(&identity, now_us) {
        text = format!("{text} But it cannot call the cluster: its latest credential {refusal}.");
    }
    let bindings = bindings.into_iter().map(|binding| binding_to_public(binding, &policy)).collect();
    Ok(AccessExplanation { allowed, bindings, text })
}

async fn read(caller: &Caller, twin: &str) -> Result<message::Twin, Status> {
    let device = name::parse_device(twin, "twin")?;
    let shard = caller.shard_of(device.district()).await?;
    let read = caller.ask(shard, message::ReadTwin { name: device.short(), consistency: None }).await?;
    read.twin.ok_or_else(|| ask::unexpected(shard))
}

/// Returns the identity of `subject` with the credential that it used last. Rights depend on the credential: it
/// determines the subject's groups, and whether a role granted to all certificate holders applies.
async fn identity_of(subject: &Subject, policy: &Policy, caller: &Caller) -> Identity {
    let stored = policy.resolve(subject).unwrap_or_default();
    let uses = caller.access().all_uses().await;
    let now_us = caller.access().now_us();
    let rank = |identity: &Identity| {
        (policy.admit(identity, now_us).is_ok(), uses.latest.get(&identity.credential).map(|used| used.last_us))
    };
    let latest = known(policy, &uses).into_iter().filter(|identity| identity.subject == stored).max_by_key(rank);
    let proof = if matches!(subject, Subject::Client(_)) { Proof::Certificate } else { Proof::Session };
    latest.unwrap_or(Identity { subject: stored, proof: proof.into(), ..Identity::default() })
}

fn remedy(who: &str, permission: Permission, target: Option<Target<'_>>) -> String {
    let scope = target.map_or_else(Scope::default, |target| Scope {
        districts: vec![district_of_short(target.name).to_owned()],
        kinds: vec![target.kind.to_owned()],
        ..Scope::default()
    });
    let gives = |role: &&Role, scope: &Scope| {
        let binding = Binding { role: role.name.to_owned(), scope: Some(scope.clone()), ..Binding::default() };
        let rights = Rights::of([&binding]);
        target.map_or_else(|| rights.allows_everywhere(permission), |target| rights.allows(permission, target))
    };
    // Suggest the smallest role in the twin's district, or else for the whole city. The fallback is needed for alarms,
    // whose scope is their device's district and not the district in which their record is stored.
    let narrowest = [scope, Scope::default()].into_iter().find_map(|scope| {
        let role = Role::ALL.iter().filter(|role| gives(role, &scope)).min_by_key(|role| role.permissions().count())?;
        Some(format!("kvarter role grant {} {who} {scope}", role.name))
    });
    format!(
        "It needs the role {}, for example: {}",
        target.map_or_else(|| Role::names_with(permission), |target| Role::names_for_kind(permission, target.kind)),
        narrowest.unwrap_or_default().trim_end()
    )
}
