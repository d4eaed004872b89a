//! The authors of links for drivers and crews. The portal serves a link with its own role, so the link's author must hold
//! all that it shows and changes, for as long as it works.

use crate::Permission::{self, EditRecords, Read, ReadPersonal};
use crate::{Identity, Policy, Proof, Refusal};

/// Permissions, each for all twins of some kinds.
type Needs = &'static [(Permission, &'static [&'static str])];

/// What a link shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkSort {
    /// The tours of a vehicle, whose stops may be in any district.
    Vehicle,
    /// The work orders of a crew, in all districts.
    Crew,
}

/// Why somebody cannot be the author of a link.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuthorError {
    #[error("the credential of the link's author {0}")]
    NotAdmitted(#[from] Refusal),
    #[error(
        "a link reaches no further than its author's role, and this one needs the permission `{}` for the kind `{kind}` in all \
         districts: ask an operator of the whole city",
        permission.name()
    )]
    Lacks { permission: Permission, kind: &'static str },
}

impl LinkSort {
    fn needs(self) -> Needs {
        match self {
            Self::Vehicle => &[
                (Read, &["fleet_vehicle", "job", "tour", "waste_container"]),
                (EditRecords, &["link", "logbook", "work_order"]),
            ],
            Self::Crew => &[(ReadPersonal, &["work_order"]), (EditRecords, &["link", "work_order"])],
        }
    }
}

impl Policy {
    /// What a link keeps of `caller`. A person's link outlasts the session in which it was made, with the groups of that
    /// session. It ends when all sessions of the person are revoked.
    pub fn author(&self, caller: &Identity, now_us: i64) -> Identity {
        let mut author = caller.clone();
        author.groups.retain(|group| self.bindings_for(&format!("group:{group}")).next().is_some());
        if author.proof() == Proof::Session {
            author.credential.clear();
            author.login_us = now_us;
        }
        author
    }

    /// Fails unless `author`, which is from [`Self::author`], could do all that the link does.
    pub fn check_author(&self, author: &Identity, sort: LinkSort, now_us: i64) -> Result<(), AuthorError> {
        self.admit(author, now_us)?;
        if author.until_us.is_some_and(|until_us| until_us <= now_us) {
            return Err(Refusal::Expired.into());
        }
        let rights = self.rights(author, now_us);
        for (permission, kinds) in sort.needs() {
            if let Some(kind) = kinds.iter().find(|kind| !rights.allows_for_kind(*permission, kind)) {
                return Err(AuthorError::Lacks { permission: *permission, kind });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::LinkSort::{Crew, Vehicle};
    use super::*;
    use crate::{Binding, Credential, DIGEST_BYTES, Scope};

    fn operator(subject: &str) -> Binding {
        Binding { subject: subject.to_owned(), role: "operator".to_owned(), ..Binding::default() }
    }

    /// A policy with `binding`, and the author of a link whose credential ends at 100.
    fn town(binding: Binding, subject: &str, proof: Proof) -> (Policy, Identity) {
        let mut policy = Policy { bindings: vec![binding], ..Policy::default() };
        let credential = Credential {
            subject: subject.to_owned(),
            proof: proof.into(),
            digest: vec![1; DIGEST_BYTES],
            groups: vec!["office".to_owned(), "choir".to_owned()],
            until_us: Some(100),
            ..Credential::default()
        };
        let id = policy.add_credential(credential.clone(), 0).unwrap();
        let author = policy.author(&credential.identity(&id), 10);
        (policy, author)
    }

    #[test]
    fn a_link_ends_with_the_binding_or_the_token_of_its_author() {
        let (policy, author) = town(Binding { until_us: Some(50), ..operator("client:a") }, "client:a", Proof::Token);
        assert_eq!(policy.check_author(&author, Crew, 49), Ok(()));
        assert!(matches!(policy.check_author(&author, Crew, 50), Err(AuthorError::Lacks { .. })));

        let (mut policy, author) = town(operator("client:a"), "client:a", Proof::Token);
        assert_eq!(policy.check_author(&author, Vehicle, 100), Err(Refusal::Expired.into()));
        let with_certificate = Identity { until_us: Some(20), ..author.clone() };
        assert_eq!(policy.check_author(&with_certificate, Vehicle, 20), Err(Refusal::Expired.into()));
        policy.revoke_one(&author, 30);
        assert_eq!(policy.check_author(&author, Vehicle, 30), Err(Refusal::Revoked.into()));
    }

    #[test]
    fn a_persons_link_outlasts_the_session_but_not_a_revocation() {
        let (mut policy, author) = town(operator("group:office"), "person:1", Proof::Session);
        assert_eq!(author.groups, ["office"]);
        assert_eq!(policy.check_author(&author, Crew, 200), Ok(()));
        policy.revoke_all("person:1", None, 200, 200);
        assert_eq!(policy.check_author(&author, Crew, 200), Err(Refusal::Revoked.into()));
        assert_eq!(policy.check_author(&policy.author(&author, 300), Crew, 300), Ok(()), "after the next login");
    }

    #[test]
    fn a_role_limited_to_some_districts_or_kinds_cannot_author_a_link() {
        let district = Scope { districts: vec!["city".to_owned()], ..Scope::default() };
        let kind = Scope { kinds: vec!["link".to_owned()], ..Scope::default() };
        for scope in [district, kind] {
            let (policy, author) =
                town(Binding { scope: Some(scope), ..operator("client:a") }, "client:a", Proof::Token);
            for sort in [Vehicle, Crew] {
                assert!(matches!(policy.check_author(&author, sort, 10), Err(AuthorError::Lacks { .. })));
            }
        }
    }
}
