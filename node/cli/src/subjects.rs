//! The clients, people and groups that the caller may see: for the names behind pseudonyms, and for mistyped names.

use kvarter_access::Permission;
use kvarter_api::v1::{Caller, Credential, CredentialState, RoleBinding};
use kvarter_api::{ApiError, Client};
pub(crate) use kvarter_kit::has_scope;
use kvarter_kit::holds_everywhere;

use crate::role::binding::who;
use crate::similar;

const PERSON: &str = "person:";

#[derive(Default)]
pub(crate) struct Subjects {
    caller: Caller,
    bindings: Vec<RoleBinding>,
    /// Empty unless the caller may list them.
    credentials: Vec<Credential>,
}

impl Subjects {
    /// Makes no call that would be denied, since denials fill the audit log.
    pub(crate) async fn read(client: &Client) -> Result<Self, ApiError> {
        let (caller, bindings) = tokio::try_join!(client.caller(), client.bindings(""))?;
        let mut subjects = Self { caller, bindings, credentials: Vec::new() };
        if subjects.shows_credentials() {
            subjects.credentials = client.credentials("").await?.credentials;
            subjects.credentials.retain(|credential| !is_only_a_name(credential));
        }
        Ok(subjects)
    }

    pub(crate) fn shows_credentials(&self) -> bool {
        [Permission::ManageClients, Permission::Audit].into_iter().any(|one| holds_everywhere(&self.caller, one.name()))
    }

    pub(crate) fn credentials_of(&self, subject: &str) -> impl Iterator<Item = &Credential> {
        self.credentials.iter().filter(move |it| is_meant(subject, &it.subject, &it.subject_name))
    }

    pub(crate) fn bindings_of(&self, subject: &str) -> impl Iterator<Item = &RoleBinding> {
        self.bindings.iter().filter(move |it| is_meant(subject, &it.subject, &it.subject_name))
    }

    pub(crate) fn has_role(&self, subject: &str) -> bool {
        self.bindings_of(subject).next().is_some()
    }

    pub(crate) fn is_known(&self, subject: &str) -> bool {
        self.has_role(subject) || self.credentials_of(subject).next().is_some()
    }

    /// A subject with a role or a credential that `subject` may be a mistyping of.
    pub(crate) fn similar(&self, subject: &str) -> Option<String> {
        closest(subject, self.all())
    }

    /// Like [`Self::similar`], among those with a binding that passes `is_wanted`.
    pub(crate) fn similar_with_role(&self, subject: &str, is_wanted: impl Fn(&RoleBinding) -> bool) -> Option<String> {
        closest(subject, self.bindings.iter().filter(|it| is_wanted(it)).map(|it| (&*it.subject, &*it.subject_name)))
    }

    /// A client with a valid credential whose name differs from `subject` only in case.
    pub(crate) fn namesake(&self, subject: &str) -> Option<&str> {
        let valid = self.credentials.iter().filter(|credential| credential.state() == CredentialState::Valid);
        let mut others = valid.map(|credential| &*credential.subject).filter(|other| *other != subject);
        others.find(|other| other.to_lowercase() == subject.to_lowercase())
    }

    /// Each subject with the name of its person, which is empty for others.
    fn all(&self) -> impl Iterator<Item = (&str, &str)> {
        let with_role = self.bindings.iter().map(|it| (&*it.subject, &*it.subject_name));
        let with_credential = self.credentials.iter().map(|it| (&*it.subject, &*it.subject_name));
        with_credential.chain(with_role).chain([(&*self.caller.subject, &*self.caller.name)])
    }

    /// Puts names before the pseudonyms in `texts`, and returns a pseudonym that has none.
    fn name_people(&self, texts: Vec<&mut String>) -> Option<String> {
        let mut unnamed = None;
        for text in texts {
            let named = text.split(' ').map(|word| {
                let person = self.all().find(|(subject, name)| *subject == word && !name.is_empty());
                if person.is_none() && word.starts_with(PERSON) {
                    unnamed.get_or_insert_with(|| word.to_owned());
                }
                who(word, person.map_or("", |(_, name)| name))
            });
            *text = named.collect::<Vec<_>>().join(" ");
        }
        unnamed
    }
}

/// Puts the names that the caller may see before the pseudonyms in `texts`. Returns a note if a name is missing.
pub(crate) async fn name_people(texts: impl IntoIterator<Item = &mut String>, client: &Client) -> Option<String> {
    let texts: Vec<_> = texts.into_iter().filter(|text| text.contains(PERSON)).collect();
    if texts.is_empty() {
        return None;
    }
    // The result is right without names, too.
    let unnamed = Subjects::read(client).await.unwrap_or_default().name_people(texts)?;
    Some(format!("note: people appear by pseudonym; an auditor finds the name with `kvarter audit --who {unnamed}`"))
}

/// Whether the entry stands for the unseen certificates of a revoked name.
pub(crate) fn is_only_a_name(credential: &Credential) -> bool {
    credential.id.is_empty() && credential.last_use_time.is_none()
}

fn is_meant(typed: &str, subject: &str, name: &str) -> bool {
    typed == subject || typed.strip_prefix(PERSON) == Some(name)
}

/// The known subject of the same sort whose name is closest, as one would type it.
fn closest<'a>(subject: &str, known: impl Iterator<Item = (&'a str, &'a str)>) -> Option<String> {
    let (sort, typed) = subject.split_once(':')?;
    let names = known.filter_map(|(other, name)| {
        let own = other.strip_prefix(sort)?.strip_prefix(':')?;
        Some(if name.is_empty() { own } else { name })
    });
    let name = similar::closest(typed, names)?;
    let is_address = subject.starts_with(PERSON) && name.contains('@');
    Some(if is_address { name.to_owned() } else { format!("{sort}:{name}") })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subjects() -> Subjects {
        let binding = RoleBinding {
            subject: "person:00ff".to_owned(),
            subject_name: "night-shift@town.example".to_owned(),
            ..RoleBinding::default()
        };
        let token = |subject: &str, state: CredentialState| Credential {
            subject: subject.to_owned(),
            state: state.into(),
            ..Credential::default()
        };
        let credentials =
            vec![token("client:lumen", CredentialState::Valid), token("client:Lumen", CredentialState::Revoked)];
        Subjects { bindings: vec![binding], credentials, ..Subjects::default() }
    }

    #[test]
    fn a_mistyped_subject_is_matched_with_those_of_its_sort() {
        let subjects = subjects();
        let person = subjects.similar_with_role("person:night-shfit@town.example", |_| true);
        assert_eq!(person.as_deref(), Some("night-shift@town.example"));
        assert!(subjects.is_known("person:night-shift@town.example") && !subjects.is_known("client:LUMEN"));
        assert_eq!(subjects.similar("client:Lumen").as_deref(), Some("client:lumen"));
        assert_eq!(subjects.similar("group:lumne"), None);
    }

    #[test]
    fn a_subject_that_differs_only_in_case_is_suggested_if_it_has_a_valid_credential() {
        assert_eq!(subjects().namesake("client:Lumen"), Some("client:lumen"));
        assert_eq!(subjects().namesake("client:lumen"), None);
    }

    #[test]
    fn a_pseudonym_gets_its_name_if_the_caller_may_see_it() {
        let mut texts = ["command 7 of person:00ff", "person:1234", "client:lumen"].map(str::to_owned);
        assert_eq!(subjects().name_people(texts.iter_mut().collect()).as_deref(), Some("person:1234"));
        assert_eq!(texts, ["command 7 of night-shift@town.example (person:00ff)", "person:1234", "client:lumen"]);
    }
}
