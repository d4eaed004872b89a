//! Ends a colleague's credentials, roles and links. Every step is safe to repeat.

use std::collections::BTreeSet;

use anyhow::{Context as _, ensure};
use jiff::tz::TimeZone;
use kvarter_access::Permission;
use kvarter_api::v1::{CredentialState, RevocationChoice, RevokeCredentialsRequest, RevokeRoleRequest};
use kvarter_api::{ApiError, Client};
use kvarter_kit::time;
use kvarter_records::kinds::link::Status;

use super::access::{linked_sessions, portal_links};
use super::colleague::Colleague;
use super::holdings::Holdings;
use super::inventory::{Inventory, ItemSort};
use crate::link::set_status;
use crate::role::holds::HoldsArgument;

/// Fails if the caller could not finish the job, or would be locked out by it.
pub(super) fn check_caller(colleague: &Colleague, holdings: &Holdings) -> anyhow::Result<()> {
    let caller = &holdings.caller;
    ensure!(
        holdings.may_everywhere(Permission::ManageClients),
        "--end needs the role admin for the whole city, so nothing was changed; `kvarter whoami` shows your roles"
    );
    ensure!(
        !colleague.subjects.contains(&caller.subject),
        "you cannot end your own access, so nothing was changed: let another admin run this command"
    );
    ensure!(
        linked_sessions(colleague, holdings).iter().all(|session| session.id != caller.credential),
        "your own session comes from a personal link of this person and would end too, so nothing was changed: log in \
         another way, or let another admin run this command"
    );
    Ok(())
}

/// Begins with the credentials. The cluster refuses that for the last admin and for somebody who has more rights than
/// the caller, so such a person keeps everything.
pub(super) async fn end_access(
    colleague: &Colleague,
    holdings: &Holdings,
    holds: HoldsArgument,
    zone: &TimeZone,
    client: &Client,
    inventory: &mut Inventory,
) -> anyhow::Result<()> {
    let choice = holds.choice();
    for subject in &colleague.subjects {
        let request = RevokeCredentialsRequest { subject: subject.clone(), id: String::new(), holds: choice.into() };
        let answer = match client.revoke_credentials_and_holds(request).await {
            // With a choice, the cluster revokes before it changes holds. The roles must end even if a shard is down.
            Err(error @ ApiError::Unknown { .. }) => {
                inventory.problems.push(format!("the access and the holds of {subject} may not have ended: {error}"));
                continue;
            }
            answer => {
                answer.with_context(|| format!("the sessions and credentials of {subject} could not be ended"))?
            }
        };
        match holds.lines(answer.holds.as_ref(), zone) {
            Ok(lines) => inventory.notes.extend(lines),
            Err(ignored) => inventory.problems.push(ignored.to_string()),
        }
    }
    if choice != RevocationChoice::Unspecified && inventory.problems.is_empty() {
        inventory.items.retain(|item| item.sort != ItemSort::Hold);
    }
    let own = holdings.bindings.iter().filter(|it| colleague.subjects.contains(&it.subject) && !it.configured);
    for granted in own {
        let (subject, role) = (&granted.subject, &granted.role);
        // Name the scope even if it is the whole city. Otherwise a binding in the nodes' settings would be meant too.
        let scope = Some(granted.scope.clone().unwrap_or_default());
        let request = RevokeRoleRequest { subject: subject.clone(), role: role.clone(), scope, holds: choice.into() };
        if let Err(error) = client.revoke_role(request).await {
            inventory.problems.push(format!("the role `{role}` of {subject} has not ended: {error}"));
        }
    }
    Box::pin(end_linked_sessions(colleague, holdings, client, inventory)).await?;
    for link in portal_links(colleague, holdings, time::of(client.clock())) {
        if let Err(error) = set_status(client, &link.name, Status::Revoked, None).await {
            inventory.problems.push(format!("the link {} has not ended: {error}", link.name.short()));
        }
    }
    inventory.has_ended = true;
    Ok(())
}

/// The cluster has ended most of these sessions with their maker. This ends the rest, whose maker only the audit log
/// knows.
async fn end_linked_sessions(
    colleague: &Colleague,
    holdings: &Holdings,
    client: &Client,
    inventory: &mut Inventory,
) -> anyhow::Result<()> {
    let listed = client.credentials("").await?.credentials;
    let valid = listed.iter().filter(|credential| credential.state() == CredentialState::Valid);
    let valid: BTreeSet<_> = valid.map(|credential| &credential.id).collect();
    for session in linked_sessions(colleague, holdings).into_iter().filter(|session| valid.contains(&session.id)) {
        if let Err(error) = client.revoke_credentials(&session.subject, &session.id).await {
            inventory.problems.push(format!("the session {} has not ended: {error}", session.id));
        }
    }
    Ok(())
}
