//! Adds and revokes tokens, sessions and certificates. Only digests are stored, never a secret.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use kvarter_conventions::time::DAY_US;

use crate::{ChangeError, Credential, Identity, Policy, Proof, Refusal};

/// Credentials of a cluster, including revoked certificates. Every change writes the whole policy.
pub const CREDENTIALS_MAX: usize = 5_000;
/// SHA-256.
pub const DIGEST_BYTES: usize = 32;

/// Bytes of the digest in an id. Nobody can find a key with the same 80 bits as an admitted one.
const ID_BYTES: usize = 10;
/// A token or session that has ended is still listed for 30 days.
const ENDED_KEPT_US: i64 = 30 * DAY_US;

/// The id of the credential with this digest.
pub fn credential_id(digest: &[u8]) -> String {
    HEXLOWER.encode(&digest[..digest.len().min(ID_BYTES)])
}

impl Policy {
    /// The caller that has the token with this digest. It may not be admitted any more.
    pub fn holder_of(&self, digest: &[u8]) -> Result<Identity, Refusal> {
        let id = credential_id(digest);
        // A certificate's public key is no secret, so it must not work as a token.
        let is_token =
            |credential: &&Credential| credential.digest == digest && credential.proof() != Proof::Certificate;
        Ok(self.credentials.get(&id).filter(is_token).ok_or(Refusal::Unknown)?.identity(&id))
    }

    /// Fails unless `caller` holds all that `subject` holds. Whoever makes a credential can act as its subject.
    pub fn check_may_act_as(&self, caller: &Identity, subject: &str, now_us: i64) -> Result<(), ChangeError> {
        let mut bindings = self.bindings_for(subject).filter(|binding| !binding.has_ended(now_us));
        bindings.try_for_each(|binding| self.check_holds(caller, binding, now_us))
    }

    /// Forgets the bindings that had ended by `confirmed_us`, and the credentials that had ended long before.
    pub fn forget_ended(&mut self, confirmed_us: i64) {
        self.bindings.retain(|binding| !binding.has_ended(confirmed_us));
        // A certificate that is forgotten would work again.
        let is_kept = |known: &Credential| {
            known.proof() == Proof::Certificate || !known.has_ended(confirmed_us.saturating_sub(ENDED_KEPT_US))
        };
        self.credentials.retain(|_, known| is_kept(known));
        let ends = self.credentials.values().filter_map(|credential| credential.until_us);
        let used: BTreeSet<i64> = ends.chain(self.revoked_us.values().copied()).collect();
        self.immediate_us.retain(|time_us| used.contains(time_us));
    }

    /// Adds a credential, and returns its id. Adding it again changes nothing.
    pub fn add_credential(&mut self, credential: Credential, now_us: i64) -> Result<String, ChangeError> {
        let invalid = |field, problem: &str| Err(ChangeError::Invalid { field, problem: problem.to_owned() });
        if credential.digest.len() != DIGEST_BYTES {
            return invalid("token_sha256", "a SHA-256 digest has 32 bytes");
        }
        if credential.has_ended(now_us) {
            return invalid("expire_time", "is in the past");
        }
        let id = credential_id(&credential.digest);
        match self.credentials.get(&id) {
            Some(known) if known.is_revoked || known.has_ended(now_us) => {
                invalid("credential", "it was revoked or has expired: make a new one")
            }
            Some(known) if known.subject != credential.subject => {
                invalid("credential", "it belongs to another subject")
            }
            Some(_) => Ok(id),
            None if self.credentials.len() >= CREDENTIALS_MAX => {
                let problem =
                    format!("a cluster has at most {CREDENTIALS_MAX} credentials; ended ones count for 30 days");
                Err(ChangeError::Limit { problem })
            }
            None => {
                self.credentials.insert(id.clone(), Credential { created_us: now_us, ..credential });
                Ok(id)
            }
        }
    }

    /// From `end_us` on, refuses all credentials of `subject` but `kept`. That includes certificates that the cluster has
    /// never seen. Without a period of grace, it also ends the sessions of the personal links that were made with them.
    pub fn revoke_all(&mut self, subject: &str, kept: Option<&str>, end_us: i64, now_us: i64) {
        for (id, credential) in &mut self.credentials {
            if credential.subject == subject && Some(id.as_str()) != kept {
                credential.revoke(end_us);
            }
        }
        self.refuse_unknown(subject, end_us, now_us);
        if end_us <= now_us {
            self.revoke_links_of(|maker| maker.subject == subject && Some(maker.credential.as_str()) != kept, end_us);
        }
    }

    /// From `end_us` on, refuses the credentials of `subject` that this policy does not have.
    pub(crate) fn refuse_unknown(&mut self, subject: &str, end_us: i64, now_us: i64) {
        // A rotation with a period of grace must not admit again what is refused already.
        let earlier_us = self.revoked_us.get(subject).copied();
        let end_us =
            if end_us > now_us { earlier_us.map_or(end_us, |earlier_us| earlier_us.min(end_us)) } else { end_us };
        self.revoked_us.insert(subject.to_owned(), end_us);
        if end_us <= now_us {
            self.note_immediate(end_us);
        }
    }

    /// Refuses the credential of `identity` from now on. It may be a certificate that the policy does not have yet.
    pub fn revoke_one(&mut self, identity: &Identity, now_us: i64) {
        let unknown =
            || Credential { subject: identity.subject.clone(), proof: identity.proof, ..Credential::default() };
        self.credentials.entry(identity.credential.clone()).or_insert_with(unknown).revoke(now_us);
        self.note_immediate(now_us);
    }

    pub(crate) fn note_immediate(&mut self, time_us: i64) {
        if !self.immediate_us.contains(&time_us) {
            self.immediate_us.push(time_us);
        }
    }

    /// Whether a revocation with this time is in force.
    pub(crate) fn is_in_force(&self, revoked_us: i64, now_us: i64) -> bool {
        revoked_us <= now_us || self.immediate_us.contains(&revoked_us)
    }

    pub(crate) fn is_revoked(&self, credential: &Credential, now_us: i64) -> bool {
        credential.is_revoked && credential.until_us.is_some_and(|until_us| self.is_in_force(until_us, now_us))
    }
}

impl Credential {
    pub fn has_ended(&self, now_us: i64) -> bool {
        self.until_us.is_some_and(|until_us| until_us <= now_us)
    }

    /// The caller that uses this credential, which has the id `id`.
    pub fn identity(&self, id: &str) -> Identity {
        Identity {
            subject: self.subject.clone(),
            proof: self.proof,
            credential: id.to_owned(),
            groups: self.groups.clone(),
            ..Identity::default()
        }
    }

    pub(crate) fn revoke(&mut self, end_us: i64) {
        if !self.has_ended(end_us) {
            self.until_us = Some(end_us);
            self.is_revoked = true;
        }
    }
}
