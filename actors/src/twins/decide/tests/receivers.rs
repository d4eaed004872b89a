//! The addresses of people on call: where they are stored, who sees them, and their erasure.

use kvarter_conventions::time::DAY;

use super::personal::{contains, erasing, erasure_of, has, list, named, record, sweep_after};
use super::rounds::setting;
use super::*;

const RECEIVER: &str = "city/receiver-anna-1f";
const ADDRESS: &str = "anna@example.org";
/// What notifiers of all releases write.
const LEASE: &str =
    "status=served,receiver=anna (anna@example.org),host=kv1,delivered=1f,error=550 <anna@example.org> is unknown";

/// The kinds of a cluster that is still at the version of release 0.2.0.
fn released_catalog() -> Catalog {
    let mut kinds: Vec<Kind> = Catalog::built_in().kinds().map(|kind| Kind::clone(kind)).collect();
    let receiver = kinds.iter_mut().find(|kind| kind.name == "receiver").unwrap();
    receiver.attributes.retain(|attribute| attribute.name != "address");
    kinds.into_iter().collect()
}

/// A shard as release 0.2.0 leaves it, with the address in the receiver's name, in its error and in an alarm.
fn released_shard() -> Shard {
    let mut shard = Shard { catalog: released_catalog(), ..Shard::new() };
    let receiver = [("receiver", "anna (anna@example.org)"), ("error", "550 <Anna@example.org> is unknown")];
    let alarm = [("alertSource", RECEIVER), ("description", "alarms do not reach anna (anna@example.org): 550")];
    shard
        .ask(register([record("receiver-anna-1f", "receiver", "", &receiver), record("alarm-1", "alarm", "", &alarm)]));
    shard
}

fn text(shard: &Shard, twin: &str, attribute: &str) -> String {
    let twin = shard.state.device_named(twin).unwrap();
    let value = crate::twins::setting::value(shard.catalog.kind(twin.kind()).unwrap(), Some(twin), attribute);
    value.and_then(Value::text).unwrap_or_default().to_owned()
}

fn sees_address(shard: &Shard, role: &str) -> bool {
    format!("{:?}", list(shard, role, message::TwinFilter::default())).contains("example.org")
}

#[test]
fn the_address_that_a_notifier_writes_is_stored_only_as_personal_data() {
    let mut shard = Shard::with("receiver", &[RECEIVER]);
    shard.patch(setting(RECEIVER, LEASE));
    let texts = ["receiver", "address", "error"].map(|attribute| text(&shard, RECEIVER, attribute));
    assert_eq!(texts, ["anna", ADDRESS, "550 <…> is unknown"]);
    let roles = ["reader", "engineer", "crew", "notifier", "operator"];
    assert_eq!(roles.map(|role| sees_address(&shard, role)), [false, false, false, false, true]);

    shard.patch(setting(RECEIVER, LEASE));
    assert!(shard.facts.facts.is_empty(), "a renewal does not log the address again");
    sweep_after(&mut shard, 30 * DAY);
    assert!(!has(&shard, ADDRESS), "it ends when no notifier renews it");
}

#[test]
fn a_receiver_that_is_named_after_its_address_keeps_the_name_that_rotas_use() {
    let mut shard = Shard::with("receiver", &[RECEIVER]);
    shard.patch(setting(RECEIVER, "status=served,receiver=anna@example.org (anna@example.org),delivered=1f"));
    assert!(!has_unlimited_personal(&shard.state, &shard.catalog, shard.now.0));

    let erased = erasing(&mut shard, erasure_of(ADDRESS));
    assert_eq!(named(&erased.values), "receiver-anna-1f.address");
    assert_eq!(named(&erased.mentions), "receiver-anna-1f.receiver");
    assert_eq!(text(&shard, RECEIVER, "receiver"), ADDRESS);
}

#[test]
fn the_address_is_not_stored_until_the_kind_has_its_attribute() {
    let mut shard = Shard { catalog: released_catalog(), ..Shard::with("receiver", &[RECEIVER]) };
    shard.patch(setting(RECEIVER, LEASE));
    assert_eq!(text(&shard, RECEIVER, "receiver"), "anna");
    assert!(!contains(&shard.facts.encode_to_vec(), ADDRESS));
}

#[test]
fn the_upgrade_hides_the_addresses_that_a_released_version_has_stored() {
    let mut shard = released_shard();
    assert!(!has_unlimited_personal(&shard.state, &shard.catalog, shard.now.0));
    assert!(sees_address(&shard, "reader"));

    shard.catalog = Catalog::built_in();
    assert!(has_unlimited_personal(&shard.state, &shard.catalog, shard.now.0));
    sweep_after(&mut shard, Duration::ZERO);
    assert!(!has_unlimited_personal(&shard.state, &shard.catalog, shard.now.0));
    assert!(!sees_address(&shard, "reader"));
    assert_eq!(text(&shard, RECEIVER, "address"), ADDRESS);
    assert_eq!(text(&shard, "city/alarm-1", "description"), "alarms do not reach anna: 550");
}

#[test]
fn an_erasure_removes_the_address_from_the_texts_of_a_released_version() {
    let mut shard = released_shard();
    let erased = erasing(&mut shard, erasure_of(ADDRESS));
    assert_eq!(named(&erased.values), "alarm-1.description receiver-anna-1f.error receiver-anna-1f.receiver");
    assert!(erased.values.iter().all(|value| value.is_in_history));
    assert_eq!(erased.receivers[0].name, "anna");
    assert!(!has(&shard, "example.org"));
    assert_eq!(text(&shard, RECEIVER, "receiver"), "anna");
}

#[test]
fn an_erasure_says_whether_a_notifier_still_has_the_address_and_leaves_the_rota() {
    for (status, is_configured) in [("status=released", true), ("status=removed", false)] {
        let mut shard = Shard::with("receiver", &[RECEIVER]);
        shard.patch(setting(RECEIVER, LEASE));
        shard.patch(setting(RECEIVER, status));
        let plan = r#"{"receivers":["anna","bo"],"first_day":"2027-01-04","handover":"08:00"}"#;
        shard.ask(register([record("rota-water", "rota", "", &[("status", "active"), ("dutyPlan", plan)])]));

        let erased = erasing(&mut shard, message::EraseValues { with_mentions: true, ..erasure_of(ADDRESS) });
        assert_eq!(named(&erased.values), "receiver-anna-1f.address");
        assert_eq!(named(&erased.mentions), "receiver-anna-1f.receiver rota-water.dutyPlan");
        assert_eq!((erased.receivers[0].host.as_str(), erased.receivers[0].is_configured), ("kv1", is_configured));
        assert!(!has(&shard, ADDRESS) && has(&shard, plan));
    }
}

#[test]
fn the_erasure_of_an_address_is_repeated_when_a_backup_of_a_released_version_is_restored() {
    for is_separated_first in [false, true] {
        let mut restored = released_shard();
        let past = vec![message::PastErasure::of_text(ADDRESS, 7, restored.now.0)];
        restored.catalog = Catalog::built_in();
        if is_separated_first {
            sweep_after(&mut restored, DAY);
        }
        erasing(&mut restored, message::EraseValues { past, ..Default::default() });
        assert!(!has(&restored, "example.org"), "{is_separated_first}");
    }
}
