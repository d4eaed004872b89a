//! Lists, adds and revokes credentials: both those stored in the cluster's access policy, and the client certificates
//! that nodes have seen in use.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_access::{ChangeError, Credential, Identity, Policy, Proof, Refusal, Subject};
use kvarter_api::v1::add_credential_request::Credential as Given;
use kvarter_api::v1::{
    self, AddCredentialRequest, CredentialState, ListCredentialsRequest, ListCredentialsResponse,
    RevokeCredentialsRequest, RevokeCredentialsResponse,
};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use tonic::Status;

use super::change;
use super::conversion::{subject_filter, subject_from_public};
use super::revocation::Revocation;
use crate::access::SeenUses;
use crate::api::authentication::Certificate;
use crate::api::caller::Caller;
use crate::api::conversion::{microseconds, timestamp, timestamp_if_any};
use crate::api::status;

/// How long the old credentials of a client may stay valid after a rotation.
pub(crate) const GRACE_MAX: Duration = Duration::from_hours(90 * 24);

pub(super) async fn list(caller: &Caller, request: &ListCredentialsRequest) -> Result<ListCredentialsResponse, Status> {
    let uses = caller.access().all_uses().await;
    let (policy, now_us) = (caller.access().policy(), caller.access().now_us());
    let is_wanted = subject_filter(&request.subject, &policy)?;
    let mut listed = known(&policy, &uses);
    listed.extend(unseen_certificates(&policy, &listed));
    let wanted = listed.into_iter().filter(|identity| is_wanted(&identity.subject));
    let mut credentials: Vec<_> = wanted.map(|identity| to_public(&identity, &policy, &uses, now_us)).collect();
    for credential in &mut credentials {
        credential.needs_login = uses.silent_nodes.is_empty() && has_lost_its_key(credential, &policy, caller);
    }
    credentials.sort_by(|one, other| one.subject.cmp(&other.subject));
    let newest_authority = caller.access().uses().expiry.newest_authority().into();
    Ok(ListCredentialsResponse {
        credentials,
        newest_authority,
        silent_nodes: uses.silent_nodes.iter().map(|node| node.0).collect(),
    })
}

/// Whether a web page session that is otherwise valid can no longer be used, because no node has the key that signed
/// it. Only sessions that were never used are checked. A node may sign a session again whenever it is used, so the
/// stored key of a used session may be out of date.
fn has_lost_its_key(credential: &v1::Credential, policy: &Policy, caller: &Caller) -> bool {
    let key = policy.credentials.get(&credential.id).map_or("", |stored| &stored.page_key);
    let is_unused = credential.state() == CredentialState::Valid && credential.last_use_time.is_none();
    is_unused && !key.is_empty() && !caller.access().has_page_key(key)
}

pub(super) async fn add(caller: &Caller, request: AddCredentialRequest) -> Result<v1::Credential, Status> {
    let AddCredentialRequest { subject, credential, expire_time, replaces_after } = request;
    let client @ Subject::Client(_) = subject_from_public(&subject)? else {
        return Err(status::invalid("subject", "only client:NAME can have tokens and certificates"));
    };
    let subject = client.to_string();
    let (proof, digest) = match credential.ok_or_else(|| status::invalid("token_sha256", "is required"))? {
        Given::TokenSha256(digest) => (Proof::Token, digest.to_vec()),
        Given::CertificatePem(pem) => (Proof::Certificate, key_digest(&pem, &subject)?),
    };
    let grace_us = replaces_after.map(grace_us).transpose()?;
    let until_us = expire_time.map(microseconds);
    let credential =
        Credential { subject: subject.clone(), proof: proof.into(), digest, until_us, ..Credential::default() };
    let added = change(caller, |policy, uses, now_us| {
        policy.check_may_act_as(caller.identity(), &subject, now_us)?;
        if grace_us.is_some() {
            check_is_known(&subject, policy, uses)?;
        }
        // Refuse a client name that differs only in case from another client's. Check this only for tokens, since a
        // certificate has already been issued with its name.
        if proof == Proof::Token {
            check_is_distinct(&subject, policy, uses, now_us)?;
        }
        let maker = Some(policy.maker(caller.identity()));
        let id = policy.add_credential(Credential { maker, ..credential.clone() }, now_us)?;
        if let Some(grace_us) = grace_us {
            policy.revoke_all(&subject, Some(&id), now_us + grace_us, now_us);
        }
        Ok(to_public(&credential.identity(&id), policy, uses, now_us))
    });
    added.await
}

pub(super) async fn revoke(
    caller: &Caller,
    request: &RevokeCredentialsRequest,
) -> Result<RevokeCredentialsResponse, Status> {
    let typed = subject_from_public(&request.subject)?;
    if !matches!(typed, Subject::Client(_) | Subject::Person(_)) {
        return Err(status::invalid("subject", "only clients and people have credentials: revoke the role instead"));
    }
    let revocation = Revocation::Credentials { subject: &typed, are_all: request.id.is_empty() };
    let revoking = revocation.carry_out(caller, request.holds, |policy, uses, now_us| {
        let subject = policy.resolve(&typed).ok_or_else(|| unknown(&typed.to_string()))?;
        policy.check_may_act_as(caller.identity(), &subject, now_us)?;
        let mut meant = known(policy, uses);
        meant.retain(|it| it.subject == subject && (request.id.is_empty() || it.credential == request.id));
        let valid: Vec<_> = meant.iter().filter(|identity| policy.admit(identity, now_us).is_ok()).cloned().collect();
        // Revoke expired credentials too. If one expired only because the clocks jumped ahead, it would become valid
        // again when they are corrected.
        let confirmed_us = caller.access().confirmed_us();
        for identity in &meant {
            if policy.admit(identity, now_us) == Err(Refusal::Expired) {
                policy.revoke_one(identity, confirmed_us);
            }
        }
        if request.id.is_empty() {
            policy.revoke_all(&subject, None, now_us, now_us);
        } else {
            let problem = format!("{typed} has no credential `{}`: see `kvarter client list`", request.id);
            policy.revoke_one(meant.first().ok_or(ChangeError::NotFound { problem })?, now_us);
            policy.revoke_links_made_with(&request.id, now_us);
        }
        Ok(valid.iter().map(|identity| to_public(identity, policy, uses, now_us)).collect())
    });
    let (revoked, holds) = Box::pin(revoking).await?;
    Ok(RevokeCredentialsResponse { revoked, holds: Some(holds) })
}

/// Returns one identity for each credential stored in the access `policy`, and one for each other certificate or login
/// that a node has seen in use.
pub(super) fn known(policy: &Policy, uses: &SeenUses) -> Vec<Identity> {
    let is_stored = |identity: &Identity| identity.proof() != Proof::Certificate && !identity.credential.is_empty();
    let seen = uses.latest.iter().map(|(key, seen)| (key, seen.identity.clone())).filter(|(_, it)| !is_stored(it));
    let stored = policy.credentials.iter().map(|(id, credential)| (id, credential.identity(id)));
    seen.chain(stored).collect::<BTreeMap<_, _>>().into_values().collect()
}

/// Returns a placeholder identity, without a credential id, for each client whose certificates were revoked but that is
/// not among the `known` identities.
fn unseen_certificates(policy: &Policy, known: &[Identity]) -> Vec<Identity> {
    let known: BTreeSet<_> = known.iter().map(|identity| &identity.subject).collect();
    let unseen = policy.revoked_us.keys().filter(|subject| subject.starts_with("client:") && !known.contains(subject));
    let proof = Proof::Certificate.into();
    unseen.map(|subject| Identity { subject: subject.clone(), proof, ..Identity::default() }).collect()
}

/// Refuses a new client whose name differs only in case from an active one, since people would confuse them. Names are
/// not simply lowercased, because existing certificates contain capitals.
fn check_is_distinct(subject: &str, policy: &Policy, uses: &SeenUses, now_us: i64) -> Result<(), ChangeError> {
    let mut alike = known(policy, uses);
    alike.retain(|identity| identity.subject.to_lowercase() == subject.to_lowercase());
    let is_new = alike.iter().all(|identity| identity.subject != subject);
    match alike.iter().find(|identity| policy.admit(identity, now_us).is_ok()) {
        Some(Identity { subject: other, .. }) if is_new => {
            let problem = format!("{subject} differs only in case from {other}, which exists: choose another name");
            Err(ChangeError::Invalid { field: "subject", problem })
        }
        _ => Ok(()),
    }
}

/// Fails if `subject` has neither a credential nor a role. A mistyped name must not look like a successful rotation.
fn check_is_known(subject: &str, policy: &Policy, uses: &SeenUses) -> Result<(), ChangeError> {
    let has_credential = known(policy, uses).iter().any(|identity| identity.subject == subject);
    let has_binding = policy.bindings.iter().any(|binding| binding.subject == subject);
    if has_credential || has_binding { Ok(()) } else { Err(unknown(subject)) }
}

fn unknown(subject: &str) -> ChangeError {
    ChangeError::NotFound { problem: format!("{subject} is not known to this cluster: see `kvarter client list`") }
}

fn key_digest(pem: &str, subject: &str) -> Result<Vec<u8>, Status> {
    let certificate = CertificateDer::from_pem_slice(pem.as_bytes()).ok().and_then(|der| Certificate::read(&der));
    match certificate {
        Some(certificate) if certificate.subject == subject => Ok(certificate.key_digest.as_ref().to_vec()),
        Some(other) => Err(status::invalid("certificate_pem", format!("is for {}, not for {subject}", other.subject))),
        None => Err(status::invalid("certificate_pem", "is no PEM certificate with the subject CN=client:{name}")),
    }
}

fn grace_us(grace: prost_types::Duration) -> Result<i64, Status> {
    let grace = Duration::try_from(grace).ok().filter(|grace| *grace <= GRACE_MAX);
    let grace_us = grace.and_then(|grace| i64::try_from(grace.as_micros()).ok());
    grace_us.ok_or_else(|| status::invalid("replaces_after", "must be between 0 s and 90 days"))
}

fn to_public(identity: &Identity, policy: &Policy, uses: &SeenUses, now_us: i64) -> v1::Credential {
    let stored = policy.credentials.get(&identity.credential);
    let used = uses
        .latest
        .get(&identity.credential)
        .or_else(|| uses.latest.get(&identity.subject).filter(|_| identity.credential.is_empty()));
    let certificate_end_us = used.and_then(|used| used.until_us);
    let revoked_us = match stored {
        Some(stored) => stored.until_us,
        None => policy.revoked_us.get(&identity.subject).copied().filter(|revoked_us| identity.login_us <= *revoked_us),
    };
    let state = match policy.admit(identity, now_us) {
        Err(Refusal::Revoked) => CredentialState::Revoked,
        Ok(()) if certificate_end_us.is_none_or(|end_us| end_us > now_us) => CredentialState::Valid,
        Ok(()) | Err(Refusal::Expired | Refusal::Unknown) => CredentialState::Expired,
    };
    let maker = stored.and_then(|stored| stored.maker.as_ref());
    v1::Credential {
        id: identity.credential.clone(),
        subject: identity.subject.clone(),
        subject_name: policy.name_of(&identity.subject).unwrap_or_default().to_owned(),
        // The stored `Proof` and the public credential type use the same enum numbers.
        r#type: identity.proof,
        state: state.into(),
        create_time: timestamp_if_any(stored.map_or(identity.login_us, |stored| stored.created_us)),
        end_time: revoked_us.into_iter().chain(certificate_end_us).min().map(timestamp),
        last_use_time: used.map(|used| timestamp(used.last_us)),
        last_address: used.map(|used| used.address.clone()).unwrap_or_default(),
        needs_login: false,
        made_by: maker.map(|maker| maker.subject.clone()).unwrap_or_default(),
        made_with: maker.map(|maker| maker.credential.clone()).unwrap_or_default(),
        groups: identity.groups.clone(),
    }
}
