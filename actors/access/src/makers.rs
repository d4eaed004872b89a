//! The makers of credentials, and how the sessions of personal links end with their makers' rights.
//!
//! An admin who makes a personal link could open it and act as that person. So the link's session must end when the
//! admin is revoked or is no admin any more, and so must the links that were made in that session in turn. A program's
//! token only records its maker: the program must keep running, so an admin rotates the token instead.

use std::collections::BTreeSet;

use crate::{Binding, Credential, Identity, Policy, Proof, Role};

/// Returns the ids of `sessions`, of the sessions of the personal links that were made in them, and so on. `links` has
/// the id of each link's session, and then the id of the credential with which that link was made.
pub fn with_linked_sessions(mut sessions: BTreeSet<String>, links: &[(&str, &str)]) -> BTreeSet<String> {
    loop {
        let count = sessions.len();
        for &(session, made_with) in links {
            if sessions.contains(made_with) {
                sessions.insert(session.to_owned());
            }
        }
        if sessions.len() == count {
            return sessions;
        }
    }
}

impl Policy {
    /// What a new credential stores about the `caller` that makes it. Of the caller's groups, it keeps only those that
    /// have the role `admin`.
    pub fn maker(&self, caller: &Identity) -> Identity {
        let mut groups = caller.groups.clone();
        groups.retain(|group| self.bindings_for(&format!("group:{group}")).any(is_admin_of_city));
        Identity {
            subject: caller.subject.clone(),
            proof: caller.proof,
            credential: caller.credential.clone(),
            groups,
            ..Identity::default()
        }
    }

    /// Revokes the sessions of the personal links that were made with the credential `id`.
    pub fn revoke_links_made_with(&mut self, id: &str, now_us: i64) {
        self.revoke_links_of(|maker| maker.credential == id, now_us);
    }

    /// Lets no session of a personal link outlast its maker's role `admin`. Call it after roles have changed.
    pub fn limit_links_to_makers(&mut self, now_us: i64) {
        let running = self.credentials.iter().filter(|(_, session)| !session.has_ended(now_us));
        let linked = running.filter_map(|(id, session)| Some((id, session.maker_of_link()?)));
        let limits: Vec<_> = linked.map(|(id, maker)| (id.clone(), self.admin_until_us(maker, now_us))).collect();
        let mut without_admin = BTreeSet::new();
        for (id, admin_until_us) in limits {
            let Some(admin_until_us) = admin_until_us else {
                without_admin.insert(id);
                continue;
            };
            if let Some(session) = self.credentials.get_mut(&id) {
                session.until_us = session.until_us.map(|until_us| until_us.min(admin_until_us));
            }
        }
        self.revoke_with_their_links(without_admin, now_us);
    }

    /// When `identity` ceases to be an admin of the whole city: `i64::MAX` if never, and `None` if it is none now.
    pub(crate) fn admin_until_us(&self, identity: &Identity, now_us: i64) -> Option<i64> {
        let as_admin = self.bindings_of(identity, now_us).into_iter().filter(|binding| is_admin_of_city(binding));
        as_admin.map(|binding| binding.until_us.unwrap_or(i64::MAX)).max()
    }

    /// Revokes the sessions of the personal links whose makers pass `is_meant`.
    pub(crate) fn revoke_links_of(&mut self, is_meant: impl Fn(&Identity) -> bool, now_us: i64) {
        let meant = self.links().filter(|(_, maker)| is_meant(maker));
        let sessions: BTreeSet<String> = meant.map(|(id, _)| id.to_owned()).collect();
        self.revoke_with_their_links(sessions, now_us);
    }

    /// The id and the maker of each personal link's session, including those that have ended.
    fn links(&self) -> impl Iterator<Item = (&str, &Identity)> {
        self.credentials.iter().filter_map(|(id, session)| Some((id.as_str(), session.maker_of_link()?)))
    }

    /// Revokes `sessions`, the sessions of the links that were made in them, and so on.
    fn revoke_with_their_links(&mut self, sessions: BTreeSet<String>, now_us: i64) {
        if sessions.is_empty() {
            return;
        }
        let links: Vec<(&str, &str)> = self.links().map(|(id, maker)| (id, maker.credential.as_str())).collect();
        let sessions = with_linked_sessions(sessions, &links);
        for id in &sessions {
            if let Some(session) = self.credentials.get_mut(id) {
                session.revoke(now_us);
            }
        }
        self.note_immediate(now_us);
    }
}

impl Credential {
    /// `None` unless this is the session of a personal link whose maker is recorded.
    fn maker_of_link(&self) -> Option<&Identity> {
        if self.proof() == Proof::Session { self.maker.as_ref() } else { None }
    }
}

fn is_admin_of_city(binding: &Binding) -> bool {
    binding.role == Role::ADMIN && binding.scope().is_whole_city()
}

#[cfg(test)]
mod tests;
