//! Policies, through the crate's public interface.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::Permission::{BackUp, Configure, EditRecords, Read, Report, Steer};
use crate::*;

const NOW_US: i64 = 1_000;

fn labels(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

fn scope(districts: &[&str], kinds: &[&str], pairs: &[(&str, &str)]) -> Scope {
    let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
    Scope { districts: texts(districts), kinds: texts(kinds), labels: labels(pairs) }
}

fn binding(role: &str, subject: &str, scope: Scope) -> Binding {
    Binding { subject: subject.to_owned(), role: role.to_owned(), scope: Some(scope), ..Binding::default() }
}

fn certified(subject: &str, key: u8) -> Identity {
    let credential = credential_id(&[key; DIGEST_BYTES]);
    Identity { subject: subject.to_owned(), proof: Proof::Certificate.into(), credential, ..Identity::default() }
}

pub(crate) fn root() -> Identity {
    certified("client:root", 0)
}

/// With `client:root` as its only admin.
fn policy(bindings: impl IntoIterator<Item = Binding>) -> Policy {
    let mut policy = Policy::initial();
    for binding in bindings.into_iter().chain([binding("admin", "client:root", Scope::default())]) {
        policy.grant(&root(), binding, NOW_US).unwrap();
    }
    policy.revoke_role(&root(), CERTIFICATES, "admin", None, NOW_US).unwrap();
    policy
}

fn add(policy: &mut Policy, subject: &str, proof: Proof, secret: u8) -> String {
    let digest = vec![secret; DIGEST_BYTES];
    let credential = Credential { subject: subject.to_owned(), proof: proof.into(), digest, ..Credential::default() };
    policy.add_credential(credential, NOW_US).unwrap()
}

#[test]
fn the_initial_policy_allows_certificates_everything_and_tokens_nothing() {
    let mut policy = Policy::initial();
    add(&mut policy, "client:lamps", Proof::Token, 7);
    assert!(policy.rights(&certified("client:lamps", 1), NOW_US).is_unrestricted);
    assert_eq!(policy.rights(&policy.holder_of(&[7; DIGEST_BYTES]).unwrap(), NOW_US), Rights::default());
}

#[test]
fn a_configured_portal_is_no_admin_where_all_other_certificates_are() {
    let policy = Policy::initial().with_configured(&[Binding::configured("portal=client:public").unwrap()]);
    let portal = Identity { subject: "client:public".to_owned(), ..root() };
    assert!(policy.rights(&root(), NOW_US).is_unrestricted && !policy.rights(&portal, NOW_US).is_unrestricted);
}

#[test]
fn a_configured_admin_takes_no_role_from_others_and_is_not_stored() {
    let configured = [Binding::configured("admin=client:root").unwrap()];
    assert!(Policy::initial().with_configured(&configured).is_open_to_certificates());
    let mut policy = Policy::default().with_configured(&configured);
    assert!(!policy.is_open_to_certificates() && policy.rights(&root(), NOW_US).is_unrestricted);
    assert!(matches!(
        policy.revoke_role(&root(), "client:root", "admin", None, NOW_US),
        Err(ChangeError::Limit { .. })
    ));
    assert_eq!(policy.without_configured().bindings, []);
}

#[test]
fn a_binding_holds_within_its_scope_and_until_its_end() {
    let lamps = binding("Gateway", "client:lamps", scope(&["quay"], &["luminaire"], &[("vendor", "a")]));
    let policy = policy([Binding { until_us: Some(2_000), ..lamps }]);
    let vendor = certified("client:lamps", 1);
    let allows = |permission, name, kind, vendor_label, now_us| {
        let labels = labels(&[("vendor", vendor_label)]);
        policy.rights(&vendor, now_us).allows(permission, Target { name, kind, labels: &labels })
    };
    assert!(allows(Report, "quay/1", "luminaire", "a", NOW_US));
    assert!(!allows(Steer, "quay/1", "luminaire", "a", NOW_US));
    assert!(!allows(Report, "school/1", "luminaire", "a", NOW_US));
    assert!(!allows(Report, "quay/1", "battery", "a", NOW_US));
    assert!(!allows(Report, "quay/1", "luminaire", "b", NOW_US));
    assert!(!allows(Report, "quay/1", "luminaire", "a", 2_000));
    assert_eq!(policy.next_change_us(&vendor, NOW_US), Some(2_000));
}

#[test]
fn an_alarm_belongs_to_the_scope_of_its_devices() {
    let of_lamps = Target { name: "quay/1", kind: "luminaire", labels: &labels(&[("vendor", "a")]) }.alarm_labels();
    let alarm = Target { name: "city/silent", kind: "alarm", labels: &of_lamps };
    assert!(
        scope(&["quay"], &["luminaire"], &[("vendor", "a")]).contains(alarm)
            && scope(&[], &["alarm"], &[]).contains(alarm)
    );
    assert!(!scope(&["city"], &[], &[]).contains(alarm) && !scope(&[], &["battery"], &[]).contains(alarm));
    assert!(!scope(&["quay"], &[], &[]).contains(Target::without_labels("city/node-gone", "alarm")));
    assert!(!scope(&["quay"], &[], &[]).contains(Target { kind: "battery", ..alarm }), "only alarms have a source");
}

#[test]
fn a_crew_changes_work_orders_and_no_other_records() {
    let rights = Rights::of([&binding("crew", "group:crew", scope(&["quay"], &[], &[]))]);
    let edits = |kind| rights.allows(EditRecords, Target::without_labels("quay/1", kind));
    assert!(edits("work_order") && !edits("zone"));
    assert!(!Rights::of([&binding("crew", "group:crew", scope(&[], &["bus"], &[]))]).allows_somewhere(EditRecords));
}

#[test]
fn a_read_only_session_has_no_permission_but_read() {
    let mut policy = policy([]);
    let session = Identity { only_reads: true, ..root() };
    let rights = policy.rights(&session, NOW_US);
    assert!(rights.allows_everywhere(Read) && !rights.allows_somewhere(Steer) && !rights.allows_somewhere(BackUp));
    assert!(policy.grant(&session, binding("reader", "client:x", Scope::default()), NOW_US).is_err());
}

#[test]
fn an_admin_of_a_district_grants_only_within_it_and_not_for_longer() {
    let quay = || scope(&["quay"], &[], &[]);
    let mut policy = policy([Binding { until_us: Some(5_000), ..binding("admin", "client:quay", quay()) }]);
    let admin = certified("client:quay", 1);
    let mut grants = |scope, until_us| {
        policy.grant(&admin, Binding { until_us, ..binding("operator", "client:x", scope) }, NOW_US).is_ok()
    };
    assert!(grants(scope(&["quay"], &["pump"], &[]), Some(5_000)));
    assert!(!grants(quay(), None) && !grants(quay(), Some(5_001)));
    assert!(!grants(scope(&["quay", "school"], &[], &[]), Some(5_000)) && !grants(Scope::default(), Some(5_000)));
    assert!(!policy.rights(&admin, NOW_US).allows_somewhere(BackUp));
    assert_eq!(policy.revoke_role(&admin, "client:root", "admin", None, NOW_US), Ok(vec![]), "it does not see it");
    assert!(policy.check_may_act_as(&admin, "client:root", NOW_US).is_err());
}

#[test]
fn granting_twice_changes_nothing() {
    let mut policy = policy([binding("reader", "client:x", scope(&["a", "b"], &[], &[]))]);
    let again = binding("reader", "client:x", scope(&["b", "a", "b"], &[], &[]));
    assert_eq!(policy.grant(&root(), again, NOW_US + 1), Ok(false));
}

#[test]
fn an_admin_who_cannot_log_in_does_not_count_as_the_last_admin() {
    let mut policy = policy([binding("admin", "client:mistyped", Scope::default())]);
    assert_eq!(policy.check_has_admin(&[root()], NOW_US), Ok(()));
    policy.revoke_all("client:root", None, NOW_US + 60, NOW_US);
    assert_eq!(policy.check_has_admin(&[root()], NOW_US), Err(ChangeError::LastAdmin));
    add(&mut policy, "client:mistyped", Proof::Token, 9);
    assert_eq!(policy.check_has_admin(&[root()], NOW_US), Ok(()));
}

#[test]
fn a_revoked_name_refuses_every_certificate_but_an_admitted_one() {
    let mut policy = policy([]);
    let token = add(&mut policy, "client:lamps", Proof::Token, 7);
    policy.revoke_all("client:lamps", None, NOW_US, NOW_US);
    let successor = add(&mut policy, "client:lamps", Proof::Certificate, 2);
    policy.revoke_all("client:lamps", Some(&successor), NOW_US + 500, NOW_US);
    assert_eq!(policy.admit(&policy.credentials[&token].identity(&token), NOW_US), Err(Refusal::Revoked));
    assert_eq!(policy.admit(&certified("client:lamps", 1), NOW_US), Err(Refusal::Revoked));
    assert_eq!(policy.admit(&certified("client:lamps", 2), NOW_US + 500), Ok(()));
    assert_eq!(policy.holder_of(&[2; DIGEST_BYTES]), Err(Refusal::Unknown), "a public key is no token");
}

#[test]
fn a_revoked_key_is_refused_under_any_name() {
    let mut policy = policy([]);
    policy.revoke_one(&certified("client:lamps", 1), NOW_US);
    assert_eq!(policy.admit(&certified("client:other", 1), NOW_US), Err(Refusal::Revoked));
    assert_eq!(policy.admit(&certified("client:lamps", 2), NOW_US), Ok(()));
}

#[test]
fn a_label_change_that_would_widen_its_authors_rights_is_detected() {
    let rights = Rights::of([
        &binding("engineer", "client:x", scope(&[], &["battery"], &[])),
        &binding("operator", "client:x", scope(&[], &[], &[("owner", "x")])),
    ]);
    let (own, plain) = (labels(&[("owner", "x")]), Target::without_labels("school/1", "battery"));
    assert!(rights.allows(Configure, plain) && rights.gained(plain, Target { labels: &own, ..plain }).is_some());
    assert_eq!(rights.gained(Target { labels: &own, ..plain }, plain), None);
}

#[test]
fn a_person_is_known_by_name_and_by_pseudonym() {
    let mut policy = Policy::initial();
    let typed = Subject::parse(" Night.Shift@Example.org").unwrap();
    assert_eq!(policy.resolve(&typed), None);
    let pseudonym = policy.enrol(&typed, u64::MAX);
    assert_eq!(policy.enrol(&Subject::parse(&pseudonym).unwrap(), 0), pseudonym);
    assert_eq!(
        (policy.enrol(&typed, 0), policy.name_of(&pseudonym)),
        (pseudonym.clone(), Some("night.shift@example.org"))
    );
    for malformed in ["lamps", "client:", "user:x", "group:a\nb"] {
        assert!(Subject::parse(malformed).is_err(), "{malformed}");
    }
}

fn scopes() -> impl Strategy<Value = Scope> {
    let some_of = |values: &'static [&'static str]| proptest::sample::subsequence(values, 0..=values.len());
    let pairs = proptest::sample::subsequence(&[("owner", "x"), ("side", "north")][..], 0..=2);
    (some_of(&["a", "b"]), some_of(&["bus", "pump"]), pairs)
        .prop_map(|(districts, kinds, pairs)| scope(&districts, &kinds, &pairs))
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_grant_gives_anything_that_its_author_lacks(
        own in scopes(), given in scopes(), labelled in scopes(), own_role in 0..7usize, given_role in 0..Role::ALL.len()
    ) {
        let author = certified("client:author", 1);
        let own = binding(Role::ALL[own_role].name, &author.subject, own);
        let mut policy = Policy { bindings: vec![own], ..Policy::default() };
        let is_granted = policy.grant(&author, binding(Role::ALL[given_role].name, "client:x", given), NOW_US).is_ok();
        let (held, given) = (policy.rights(&author, NOW_US), policy.rights(&certified("client:x", 2), NOW_US));
        prop_assert!(is_granted || given == Rights::default());
        for (name, kind) in [("a/1", "bus"), ("a/1", "pump"), ("b/1", "bus"), ("c/1", "job")] {
            let target = Target { name, kind, labels: &labelled.labels };
            for permission in Permission::ALL {
                prop_assert!(held.allows(permission, target) || !given.allows(permission, target));
            }
        }
    }
}

#[test]
fn an_erased_person_has_no_name_no_role_and_no_session() {
    let mut policy = policy([]);
    let anna = policy.enrol(&Subject::parse("anna@example.org").unwrap(), 7 << 16);
    policy.grant(&root(), binding("operator", &anna, Scope::default()), NOW_US).unwrap();
    add(&mut policy, &anna, Proof::Session, 7);
    let stored = policy.holder_of(&[7; DIGEST_BYTES]).unwrap();
    let of_browser = Identity { credential: String::new(), login_us: NOW_US - 1, ..stored.clone() };
    assert_eq!(policy.erase(" Anna@Example.org", NOW_US), Some((anna, 1)));
    assert!(!format!("{policy:?}").contains("anna"));
    assert_eq!([&stored, &of_browser].map(|session| policy.admit(session, NOW_US)), [Err(Refusal::Revoked); 2]);
    assert_eq!(policy.rights(&stored, NOW_US), Rights::default());
    assert_eq!(policy.erase("anna@example.org", NOW_US), None);
}

#[test]
fn a_revocation_stays_in_force_when_the_clocks_are_set_back() {
    let certificate = |subject: &str| Identity {
        subject: subject.to_owned(),
        proof: Proof::Certificate.into(),
        credential: subject.to_owned(),
        ..Identity::default()
    };
    let mut policy = Policy::default();
    policy.revoke_one(&certificate("client:one"), NOW_US + 1);
    policy.revoke_all("client:all", None, NOW_US + 2, NOW_US + 2);
    policy.revoke_all("client:with-grace", None, NOW_US + 3, NOW_US);
    policy.forget_ended(NOW_US);
    let is_admitted = |subject| policy.admit(&certificate(subject), NOW_US).is_ok();
    assert_eq!(["client:one", "client:all", "client:with-grace"].map(is_admitted), [false, false, true]);
}
