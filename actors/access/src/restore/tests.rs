//! Policies that go back to [`CHOSEN_US`].

use crate::tests::root;
use crate::*;

const CHOSEN_US: i64 = 100;

fn grant(policy: &mut Policy, role: &str, subject: &str, until_us: Option<i64>, now_us: i64) {
    let binding = Binding { subject: subject.to_owned(), role: role.to_owned(), until_us, ..Binding::default() };
    policy.grant(&root(), binding, now_us).unwrap();
}

fn add(policy: &mut Policy, subject: &str, proof: Proof, secret: u8, now_us: i64) -> Identity {
    let digest = vec![secret; DIGEST_BYTES];
    let credential = Credential { subject: subject.to_owned(), proof: proof.into(), digest, ..Credential::default() };
    credential.identity(&policy.add_credential(credential.clone(), now_us).unwrap())
}

fn subjects(policy: &Policy) -> Vec<&str> {
    policy.bindings.iter().map(|binding| &*binding.subject).filter(|subject| *subject != CERTIFICATES).collect()
}

fn later(policy: &Policy, restored_to_us: Option<i64>) -> [LaterPolicy; 1] {
    [LaterPolicy { policy: policy.clone(), backup_us: 500, restored_to_us }]
}

#[test]
fn later_grants_and_credentials_are_dropped_and_renewed_ones_are_kept() {
    let mut policy = Policy::initial();
    grant(&mut policy, "reader", "client:renewed", Some(1_000), 90);
    let old = add(&mut policy, "client:renewed", Proof::Token, 1, 90);
    grant(&mut policy, "reader", "client:renewed", Some(2_000), 110);
    grant(&mut policy, "admin", "client:new", None, 110);
    let new = add(&mut policy, "client:new", Proof::Token, 2, 110);
    let ida = policy.enrol(&Subject::Person("ida@example.org".to_owned()), 1);
    grant(&mut policy, "crew", &ida, None, 110);
    let sentences = policy.go_back(CHOSEN_US, None, &[]);
    assert_eq!(subjects(&policy), ["client:renewed"]);
    assert_eq!([policy.admit(&old, 600), policy.admit(&new, 600)], [Ok(()), Err(Refusal::Unknown)]);
    assert!(policy.people.is_empty());
    let expected = [
        "the role `admin` of client:new is dropped: it was granted later",
        "the role `crew` of person:ida@example.org is dropped: it was granted later",
        "the token 02020202020202020202 of client:new is dropped: it was added later",
    ];
    assert_eq!(sentences, expected);
}

#[test]
fn a_role_that_an_earlier_release_renewed_is_kept_if_the_previous_backup_has_it() {
    let released = |granted_us| Policy {
        bindings: vec![Binding { subject: "client:a".into(), role: "reader".into(), granted_us, ..Binding::default() }],
        ..Policy::default()
    };
    let mut policy = released(110);
    assert_eq!(policy.go_back(CHOSEN_US, Some(&released(50)), &[]), [""; 0]);
    assert_eq!(subjects(&policy), ["client:a"]);
}

#[test]
fn later_revocations_and_erasures_hold() {
    let mut policy = Policy::initial();
    grant(&mut policy, "reader", "client:revoked", None, 10);
    grant(&mut policy, "reader", "client:shortened", None, 10);
    let ida = policy.enrol(&Subject::Person("ida@example.org".to_owned()), 1);
    grant(&mut policy, "crew", &ida, None, 10);
    let token = add(&mut policy, "client:token", Proof::Token, 1, 10);
    let forgotten = add(&mut policy, "client:forgotten", Proof::Token, 2, 10);
    let stolen = Identity { subject: "client:stolen".to_owned(), credential: "03".to_owned(), ..root() };
    let unseen = Identity { subject: "client:unseen".to_owned(), credential: "04".to_owned(), ..root() };
    let mut last = policy.clone();
    last.revoke_role(&root(), "client:revoked", "reader", None, 200).unwrap();
    grant(&mut last, "reader", "client:shortened", Some(550), 200);
    last.erase("ida@example.org", 200).unwrap();
    last.revoke_one(&token, 200);
    last.revoke_one(&stolen, 200);
    last.revoke_all("client:unseen", None, 200, 200);
    last.credentials.remove(&forgotten.credential);
    let sentences = policy.go_back(CHOSEN_US, None, &later(&last, None));
    assert_eq!(subjects(&policy), ["client:shortened"]);
    assert_eq!(policy.bindings[1].until_us, Some(550));
    assert!([token, forgotten, stolen, unseen].iter().all(|identity| policy.admit(identity, 600).is_err()));
    assert!(policy.people.is_empty() && !sentences.concat().contains("ida"), "{sentences:?}");
    assert_eq!(sentences.len(), 6, "{sentences:?}");
}

#[test]
fn a_grant_that_an_earlier_restore_skipped_does_not_count_as_revoked() {
    let mut policy = Policy::initial();
    grant(&mut policy, "reader", "client:old", None, 10);
    let mut wrong = policy.clone();
    grant(&mut policy, "reader", "client:skipped", None, 60);
    let kept = add(&mut policy, "client:skipped", Proof::Token, 1, 60);
    let stolen = add(&mut policy, "client:stolen", Proof::Token, 2, 60);
    wrong.revoke_role(&root(), "client:old", "reader", None, 400).unwrap();
    wrong.revoke_all("client:stolen", None, 400, 400);
    policy.go_back(CHOSEN_US, None, &later(&wrong, Some(50)));
    assert_eq!(subjects(&policy), ["client:skipped"]);
    assert_eq!([policy.admit(&kept, 600), policy.admit(&stolen, 600)], [Ok(()), Err(Refusal::Revoked)]);
}

#[test]
fn an_admin_whose_only_token_is_dropped_does_not_count() {
    let mut before = Policy::initial();
    grant(&mut before, "admin", "client:root", None, 10);
    before.revoke_role(&root(), CERTIFICATES, "admin", None, 10).unwrap();
    assert!(before.may_have_admin(&before, 600), "it has a certificate");
    add(&mut before, "client:root", Proof::Token, 1, 110);
    let mut policy = before.clone();
    policy.go_back(CHOSEN_US, None, &[]);
    assert!(before.may_have_admin(&before, 600) && !policy.may_have_admin(&before, 600));
}
