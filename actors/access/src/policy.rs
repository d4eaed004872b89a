//! What a policy says about a caller: whether it is admitted, and with which bindings.

use crate::{Binding, CERTIFICATES, Identity, Permission, Policy, Proof, Rights, Role};

/// Why a caller that has proved who it is, is not admitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("is not known to this cluster")]
    Unknown,
    #[error("has expired")]
    Expired,
    #[error("was revoked")]
    Revoked,
}

/// Why a policy was not changed. The texts name the next step.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    #[error("{problem}")]
    Invalid { field: &'static str, problem: String },
    #[error("{problem}")]
    NotFound { problem: String },
    /// The caller would give or take more than it holds.
    #[error("{problem}")]
    Forbidden { problem: String },
    #[error("{problem}")]
    Limit { problem: String },
    #[error(
        "this would leave the cluster without an admin: first grant `admin` without a scope or an end to a client whose \
         token has no end, or to somebody who has called the cluster with a certificate or a login"
    )]
    LastAdmin,
}

impl Policy {
    /// Key of the policy's document in the meta group.
    pub const DOCUMENT: &str = "access/policy";

    /// The policy of a cluster from release 0.3.0 or earlier that has never stored one: certificates have all rights. A
    /// new cluster stores the empty [`Policy::default`] when it is formed.
    pub fn initial() -> Self {
        let binding = Binding { subject: CERTIFICATES.to_owned(), role: Role::ADMIN.to_owned(), ..Binding::default() };
        Self { bindings: vec![binding], ..Self::default() }
    }

    /// This policy with the bindings of a node's settings.
    pub fn with_configured(mut self, configured: &[Binding]) -> Self {
        self.bindings.extend(configured.iter().map(|binding| Binding { is_configured: true, ..binding.clone() }));
        self.sort_bindings();
        self
    }

    /// What is stored of this policy.
    pub fn without_configured(mut self) -> Self {
        self.bindings.retain(|binding| !binding.is_configured);
        self
    }

    pub(crate) fn sort_bindings(&mut self) {
        self.bindings.sort_by(|one, other| one.subject.cmp(&other.subject));
    }

    /// Whether every client with a certificate is an admin.
    pub fn is_open_to_certificates(&self) -> bool {
        self.bindings_for(CERTIFICATES).any(|binding| binding.role == Role::ADMIN)
    }

    pub fn admit(&self, identity: &Identity, now_us: i64) -> Result<(), Refusal> {
        let revoked_us =
            self.revoked_us.get(&identity.subject).filter(|revoked_us| self.is_in_force(**revoked_us, now_us));
        match self.credentials.get(&identity.credential) {
            // Whoever has a revoked key may have had it signed under another name, too.
            Some(credential) if self.is_revoked(credential, now_us) => Err(Refusal::Revoked),
            Some(credential) if credential.has_ended(now_us) => Err(Refusal::Expired),
            Some(credential) if credential.subject == identity.subject => Ok(()),
            _ if revoked_us.is_some_and(|revoked_us| identity.login_us <= *revoked_us) => Err(Refusal::Revoked),
            // A page that an earlier release opened does not say with which certificate.
            _ if identity.proof() == Proof::Certificate
                && identity.credential.is_empty()
                && self.has_revoked(&identity.subject, now_us) =>
            {
                Err(Refusal::Revoked)
            }
            _ if identity.proof() == Proof::Certificate || identity.credential.is_empty() => Ok(()),
            _ => Err(Refusal::Unknown),
        }
    }

    fn has_revoked(&self, subject: &str, now_us: i64) -> bool {
        self.credentials.values().any(|it| it.subject == subject && self.is_revoked(it, now_us))
    }

    /// The rights of an admitted caller.
    pub fn rights(&self, identity: &Identity, now_us: i64) -> Rights {
        let mut rights = Rights::of(self.bindings_of(identity, now_us));
        if !rights.is_unrestricted && rights.allows_somewhere(Permission::Report) {
            rights.gateway_client.clone_from(&identity.subject);
        }
        if identity.only_reads { rights.only_reading() } else { rights }
    }

    /// The bindings that hold for a caller now: its own, those of its groups, and those of all certificates.
    pub fn bindings_of(&self, identity: &Identity, now_us: i64) -> Vec<&Binding> {
        let mut bindings: Vec<_> = self.bindings_for(&identity.subject).collect();
        // The Helm chart gives its portal a certificate. That process faces the public, so it must never be an admin.
        let is_portal = bindings.iter().any(|binding| binding.is_configured && binding.role == Role::PORTAL);
        for group in &identity.groups {
            bindings.extend(self.bindings_for(&format!("group:{group}")));
        }
        if identity.proof() == Proof::Certificate && !is_portal {
            bindings.extend(self.bindings_for(CERTIFICATES));
        }
        bindings.retain(|binding| !binding.has_ended(now_us));
        bindings
    }

    pub(crate) fn bindings_for<'a>(&'a self, subject: &str) -> impl Iterator<Item = &'a Binding> + use<'a> {
        let first = self.bindings.partition_point(|binding| *binding.subject < *subject);
        let count = self.bindings[first..].iter().take_while(|binding| binding.subject == subject).count();
        self.bindings[first..first + count].iter()
    }

    /// The next time at which the caller's admission or rights change although the policy does not.
    pub fn next_change_us(&self, identity: &Identity, now_us: i64) -> Option<i64> {
        let of_bindings = self.bindings_of(identity, now_us).into_iter().filter_map(|binding| binding.until_us);
        let of_credential = self.credentials.get(&identity.credential).and_then(|credential| credential.until_us);
        let of_subject = self.revoked_us.get(&identity.subject).copied();
        of_bindings.chain(of_credential).chain(of_subject).filter(|time_us| *time_us > now_us).min()
    }

    /// Fails unless somebody can still act as an admin of the whole city, for good. `used` are identities that have called
    /// the cluster: only through them is it known that a certificate exists, or that a group has a member.
    pub fn check_has_admin(&self, used: &[Identity], now_us: i64) -> Result<(), ChangeError> {
        let is_lasting_admin = |binding: &Binding| {
            binding.role == Role::ADMIN && binding.scope().is_whole_city() && binding.until_us.is_none()
        };
        // An admitted certificate may have expired, or be of another authority.
        let stored = self.credentials.iter().filter(|(_, credential)| credential.proof() != Proof::Certificate);
        let mut identities = stored.map(|(id, credential)| credential.identity(id)).chain(used.iter().cloned());
        let is_admin = |identity: Identity| {
            let end = self.admit(&identity, i64::MAX);
            let lasts = if identity.proof() == Proof::Session {
                // A session ends. Only somebody with an account at the provider can get the next one without an admin.
                let has_account = self.people.get(&identity.subject).is_some_and(|person| !person.account.is_empty());
                has_account && end != Err(Refusal::Revoked)
            } else {
                end.is_ok() && !identity.credential.is_empty()
            };
            lasts
                && self.admit(&identity, now_us).is_ok()
                && self.bindings_of(&identity, now_us).into_iter().any(is_lasting_admin)
        };
        if identities.any(is_admin) { Ok(()) } else { Err(ChangeError::LastAdmin) }
    }
}

impl Binding {
    pub fn has_ended(&self, now_us: i64) -> bool {
        self.until_us.is_some_and(|until_us| until_us <= now_us)
    }
}
