//! The policy of a restored cluster: that of the chosen time, without what was revoked since.
//!
//! A backup has the policy only as it was when the backup ran. So a restore starts from the next backup, and takes out what is newer.

use crate::{Binding, Credential, Policy, Proof, Role};

/// The policy in a backup from after the chosen time.
#[derive(Clone, Debug)]
pub struct LaterPolicy {
    pub policy: Policy,
    pub backup_us: i64,
    /// If its cluster was restored: the earliest time to which it went back.
    pub restored_to_us: Option<i64>,
}

impl LaterPolicy {
    /// Whether its cluster may never have had what was made at `time_us`.
    fn has_skipped(&self, time_us: i64) -> bool {
        self.restored_to_us.is_some_and(|restored_to_us| restored_to_us < time_us)
    }
}

impl Policy {
    /// Makes this policy, from the first backup after `until_us`, that of a cluster that is restored to that time. `earlier`
    /// is from the backup before, and `later` is ordered by time. Returns a sentence for each difference.
    pub fn go_back(&mut self, until_us: i64, earlier: Option<&Self>, later: &[LaterPolicy]) -> Vec<String> {
        let whole = self.clone();
        let mut erased = Vec::from_iter(earlier.into_iter().flat_map(|earlier| whole.erased_of(earlier)));
        for later in later {
            for pseudonym in later.policy.erased_of(self) {
                self.erase(&pseudonym, later.policy.revoked_us[&pseudonym]);
                erased.push(pseudonym);
            }
        }
        let mut sentences = self.drop_bindings_after(until_us, earlier);
        sentences.extend(self.drop_credentials_after(until_us));
        if let Some(earlier) = earlier {
            let gone = earlier.bindings.iter().filter(|it| whole.same_binding(it).is_none() && !it.has_ended(until_us));
            let gone = gone.filter(|binding| !erased.contains(&binding.subject));
            sentences.extend(gone.map(|binding| format!("{} stays revoked", self.describe_binding(binding))));
        }
        for later in later {
            sentences.extend(self.follow_bindings(later));
            sentences.extend(self.follow_credentials(later));
        }
        sentences.extend(self.revoked_after(until_us));
        sentences.extend(erased.iter().map(|pseudonym| format!("{pseudonym} stays erased")));
        let newcomers =
            whole.people.keys().filter(|it| earlier.is_none_or(|earlier| !earlier.people.contains_key(*it)));
        for pseudonym in newcomers.filter(|it| whole.mentions(it)) {
            if !self.mentions(pseudonym) {
                self.people.remove(pseudonym);
            }
        }
        sentences
    }

    /// Corrects the roles and credentials that a wrong clock has dated after a backup that already had them. That backup
    /// has the policy `saved`, and ran from `began_us` to `copied_us`.
    pub fn correct_dates(&mut self, saved: &Self, began_us: i64, copied_us: i64) {
        for binding in self.bindings.iter_mut().filter(|binding| binding.since_us() > copied_us) {
            if saved.same_binding(binding).is_some_and(|saved| saved.since_us() == binding.since_us()) {
                binding.first_granted_us = began_us;
            }
        }
        for (id, credential) in &mut self.credentials {
            if saved.credentials.get(id).is_some_and(|saved| saved.created_us > copied_us) {
                credential.created_us = began_us;
            }
        }
    }

    /// Whether an admin of the whole city may be left. `before` is this policy before it went back: a client that had no
    /// credential there is taken to have a certificate.
    pub fn may_have_admin(&self, before: &Self, now_us: i64) -> bool {
        let can_call = |subject: &str| {
            let has_valid = self.credentials.values().any(|it| it.subject == subject && !it.has_ended(now_us));
            let had_any = before.credentials.values().any(|it| it.subject == subject);
            match subject.split_once(':') {
                Some(("client", _)) => has_valid || !had_any && !self.revoked_us.contains_key(subject),
                Some(("person", _)) => has_valid || self.people.get(subject).is_some_and(|it| !it.account.is_empty()),
                _ => true,
            }
        };
        let mut admins = self.bindings.iter().filter(|it| it.role == Role::ADMIN && it.scope().is_whole_city());
        admins.any(|admin| !admin.has_ended(now_us) && can_call(&admin.subject))
    }

    /// The people of `other` that this policy has erased.
    fn erased_of(&self, other: &Self) -> Vec<String> {
        let is_erased =
            |subject: &&String| !self.people.contains_key(*subject) && self.revoked_us.contains_key(*subject);
        other.people.keys().filter(is_erased).cloned().collect()
    }

    fn drop_bindings_after(&mut self, until_us: i64, earlier: Option<&Self>) -> Vec<String> {
        // Earlier releases kept only the time of the last renewal.
        for binding in self.bindings.iter_mut().filter(|it| it.first_granted_us == 0 && it.granted_us > until_us) {
            if let Some(known) = earlier.and_then(|earlier| earlier.same_binding(binding)) {
                binding.first_granted_us = known.since_us();
            }
        }
        let dropped: Vec<_> = self.bindings.extract_if(.., |binding| binding.since_us() > until_us).collect();
        dropped.iter().map(|it| format!("{} is dropped: it was granted later", self.describe_binding(it))).collect()
    }

    fn drop_credentials_after(&mut self, until_us: i64) -> Vec<String> {
        let newer = self.credentials.iter().filter(|(_, credential)| credential.created_us > until_us);
        let newer: Vec<_> = newer.map(|(id, credential)| (id.clone(), credential.clone())).collect();
        let mut sentences = Vec::new();
        for (id, credential) in newer {
            // A certificate that is forgotten would work again.
            if credential.proof() == Proof::Certificate && credential.is_revoked {
                continue;
            }
            self.credentials.remove(&id);
            sentences.push(format!("{} is dropped: it was added later", self.describe_credential(&id, &credential)));
        }
        sentences
    }

    /// Takes over the revocations and renewals of roles.
    fn follow_bindings(&mut self, later: &LaterPolicy) -> Vec<String> {
        let mut sentences = Vec::new();
        for binding in std::mem::take(&mut self.bindings) {
            match later.policy.same_binding(&binding) {
                Some(renewed) if renewed.granted_us > binding.granted_us => {
                    self.bindings.push(Binding { first_granted_us: binding.since_us(), ..renewed.clone() });
                }
                None if binding.has_ended(later.backup_us) => {}
                None if !later.has_skipped(binding.since_us()) => {
                    sentences.push(format!("{} stays revoked", self.describe_binding(&binding)));
                }
                Some(_) | None => self.bindings.push(binding),
            }
        }
        sentences
    }

    /// Takes over the revocations of credentials. Returns sentences for those that are removed.
    fn follow_credentials(&mut self, later: &LaterPolicy) -> Vec<String> {
        let mut sentences = Vec::new();
        for (id, mut credential) in std::mem::take(&mut self.credentials) {
            let own_us = self.revoked_us.get(&credential.subject);
            let newly_revoked_us = later.policy.revoked_us.get(&credential.subject).filter(|it| Some(*it) > own_us);
            let end_us = match later.policy.credentials.get(&id) {
                Some(known) => known.until_us.filter(|_| known.is_revoked),
                None if later.has_skipped(credential.created_us) => newly_revoked_us.copied(),
                // Policies forget sessions and tokens that have ended.
                None if credential.proof() != Proof::Certificate && !credential.has_ended(later.backup_us) => {
                    sentences.push(format!("{} stays revoked", self.describe_credential(&id, &credential)));
                    continue;
                }
                None => None,
            };
            if let Some(end_us) = end_us {
                credential.revoke(end_us);
            }
            self.credentials.insert(id, credential);
        }
        for (id, known) in &later.policy.credentials {
            if known.proof() == Proof::Certificate && known.is_revoked {
                self.credentials.entry(id.clone()).or_insert_with(|| known.clone());
            }
        }
        for (subject, end_us) in &later.policy.revoked_us {
            self.refuse_unknown(subject, *end_us, later.backup_us);
        }
        sentences
    }

    fn revoked_after(&self, until_us: i64) -> Vec<String> {
        let revoked = self.credentials.iter().filter(|(_, it)| it.is_revoked && !it.has_ended(until_us));
        let mut sentences: Vec<_> =
            revoked.map(|(id, it)| format!("{} stays revoked", self.describe_credential(id, it))).collect();
        for (subject, revoked_us) in &self.revoked_us {
            let is_listed = self.credentials.values().any(|credential| credential.subject == *subject);
            if *revoked_us > until_us && subject.starts_with("client:") && !is_listed {
                sentences.push(format!("the certificates of {subject} stay revoked"));
            }
        }
        sentences
    }

    fn same_binding(&self, binding: &Binding) -> Option<&Binding> {
        self.bindings_for(&binding.subject).find(|known| known.is_same(binding))
    }

    fn mentions(&self, subject: &str) -> bool {
        self.bindings_for(subject).next().is_some() || self.credentials.values().any(|it| it.subject == subject)
    }

    fn describe_binding(&self, binding: &Binding) -> String {
        let scope = if binding.scope().is_whole_city() { String::new() } else { format!(" ({})", binding.scope()) };
        format!("the role `{}` of {}{scope}", binding.role, self.describe_subject(&binding.subject))
    }

    fn describe_credential(&self, id: &str, credential: &Credential) -> String {
        let proof = match credential.proof() {
            Proof::Certificate => "certificate",
            Proof::Token => "token",
            Proof::Session | Proof::Unspecified => "session",
        };
        format!("the {proof} {id} of {}", self.describe_subject(&credential.subject))
    }

    fn describe_subject(&self, subject: &str) -> String {
        self.name_of(subject).map_or_else(|| subject.to_owned(), |name| format!("person:{name}"))
    }
}

#[cfg(test)]
mod tests;
