//! Keeps the limits with which a service was steering when its cluster was upgraded to a release that assumes none.
//!
//! The kinds lose these defaults at [`SAFE_DEFAULTS_VERSION`], and a service may decide before its shard has stored
//! anything. So it still sees them until its first step at that version, which stores them as its settings.

use kvarter_control::{Mode, UPGRADE_HOLDER, Value};
use kvarter_model::migration::former_defaults;

use crate::kind::Kind;
use crate::message::ServiceProgram;
use crate::twins::setting;
use crate::twins::state::desired_values::DesiredValue;
use crate::version::SAFE_DEFAULTS_VERSION;
use crate::{Catalog, Priority, ShardState, TwinRef};

/// The former defaults of `{district}/{service}`, if it is steering with them and they are not stored yet.
pub(crate) fn limits_in_use(state: &ShardState, kind: &Kind, service: &str) -> &'static [(&'static str, Value)] {
    let limits = former_defaults(&kind.name);
    if limits.is_empty() {
        return limits;
    }
    let Some(record) = state.service(service).filter(|record| !record.program.assumes_no_limits) else { return &[] };
    let Some(twin) = state.device_named(service).filter(|twin| twin.kind() == kind.name) else { return &[] };
    let is_steering = record.steered_us >= record.stepped_us && setting::mode(kind, Some(twin)) == Mode::Automatic;
    if record.steered_us > 0 && (is_steering || is_paused(kind, twin)) { limits } else { &[] }
}

/// Whether a mode that ends by itself overrides the mode `automatic`.
fn is_paused(kind: &Kind, service: TwinRef<'_>) -> bool {
    let Some(attribute) = kind.attribute_named(Mode::ATTRIBUTE) else { return false };
    let modes = || service.twin.desired_values.wanted(attribute.number);
    let lasting = modes().find(|mode| mode.until_us.is_none()).map(|mode| &mode.value);
    let lasting = lasting.or_else(|| setting::default(kind, service.name(), Mode::ATTRIBUTE));
    modes().next().is_some_and(|mode| mode.until_us.is_some())
        && Mode::named(lasting.map(Value::as_ref)) == Mode::Automatic
}

/// The settings and the record that the next step of a service must store first. `None`: there is nothing to convert.
pub(crate) fn conversion(
    state: &ShardState,
    catalog: &Catalog,
    kind: &Kind,
    service: &str,
) -> Option<(Vec<DesiredValue>, ServiceProgram)> {
    let program = state.service(service).map(|record| &record.program);
    let is_converted = program.is_some_and(|program| program.assumes_no_limits);
    if is_converted || former_defaults(&kind.name).is_empty() || !catalog.knows(SAFE_DEFAULTS_VERSION) {
        return None;
    }
    let twin = state.device_named(service)?;
    let mut settings = Vec::new();
    for (name, value) in limits_in_use(state, kind, service) {
        // The stored kind gets a new setting a moment after the version has risen.
        let attribute = kind.attribute_named(name)?.number;
        let has_own_default = kind.safe_state.get(*name).is_some_and(|default| default != value);
        if twin.in_force(attribute).is_none() && !has_own_default {
            // The lowest priority lets a later value of the town or the district replace it.
            let desired = DesiredValue::new(attribute, Priority::Default, value.clone());
            settings.push(DesiredValue { holder: UPGRADE_HOLDER.into(), ..desired });
        }
    }
    Some((settings, ServiceProgram { assumes_no_limits: true, ..program.cloned().unwrap_or_default() }))
}

#[cfg(test)]
mod tests {
    use kvarter_cluster::Timestamp;
    use kvarter_control::ValueRef;
    use kvarter_conventions::time::MINUTE_US;

    use super::*;
    use crate::message::shard_request::Request;
    use crate::service::test_harness::TestShard;
    use crate::twins::request::samples;

    fn catalog_at(version: u32) -> Catalog {
        let documents = Catalog::built_in().renewal(&std::collections::BTreeMap::new(), version).documents.into_iter();
        let kinds = documents.filter_map(|(key, document)| Kind::from_document(&key, &document?).ok());
        kinds.collect::<Catalog>().at(version, 0)
    }

    fn set(shard: &mut TestShard, name: &str, value: &str) {
        let patch = samples::desiring("a/flood", name, ValueRef::Text(value), Priority::Operator);
        shard.ask(Request::PatchDesired(patch));
    }

    /// Whether the gate is steered after another minute.
    fn steers(shard: &mut TestShard) -> bool {
        let observed = Timestamp(shard.now.0 + MINUTE_US);
        for (attribute, value) in [("capacity", 2_000.0), ("outflowMax", 500.0), ("outflow", 400.0), ("opening", 100.0)]
        {
            shard.observe("basin", attribute, value, observed);
        }
        shard.report("basin", "volume", 300.0, observed);
        shard.state.device_named("a/basin").unwrap().desired().any(|desired| desired.holder.is_named("a/flood"))
    }

    fn problem(shard: &TestShard) -> &str {
        let number = shard.catalog.kind("flood").unwrap().problem_attribute().unwrap().number;
        let reported = shard.state.device_named("a/flood").unwrap().reported_attribute(number);
        reported.and_then(|reported| reported.value.text()).unwrap_or_default()
    }

    fn before_the_upgrade(mode: &str) -> TestShard {
        let mut shard = TestShard::of(kvarter_services::all().into_iter().find(|it| it.kind == "flood").unwrap());
        shard.catalog = catalog_at(SAFE_DEFAULTS_VERSION - 1);
        shard.register("basin", "basin");
        steers(&mut shard);
        set(&mut shard, "mode", mode);
        assert_eq!((steers(&mut shard), problem(&shard)), (mode == "automatic", ""));
        shard
    }

    #[test]
    fn an_automatic_service_steers_through_the_upgrade_and_has_an_alarm_until_its_limit_is_set() {
        let mut shard = before_the_upgrade("automatic");
        shard.catalog = catalog_at(SAFE_DEFAULTS_VERSION);
        assert_eq!([steers(&mut shard), steers(&mut shard)], [true; 2]);
        assert!(
            problem(&shard).starts_with("the setting `whenFull` has the value that an earlier"),
            "{}",
            problem(&shard)
        );
        set(&mut shard, "whenFull", "release");
        assert_eq!((steers(&mut shard), problem(&shard)), (true, ""));
    }

    #[test]
    fn a_service_that_is_paused_during_the_upgrade_steers_again_afterwards() {
        let mut shard = before_the_upgrade("automatic");
        let pause = samples::desiring("a/flood", "mode", ValueRef::Text("off"), Priority::Emergency);
        shard.ask(Request::PatchDesired(crate::message::PatchDesired { for_ms: 3_600_000, ..pause }));
        steers(&mut shard);
        let kind = shard.catalog.kind("flood").unwrap();
        assert_eq!(limits_in_use(&shard.state, kind, "a/flood"), former_defaults("flood"));
    }

    #[test]
    fn a_service_that_only_advised_before_the_upgrade_gets_no_limit() {
        let mut shard = before_the_upgrade("advise");
        shard.catalog = catalog_at(SAFE_DEFAULTS_VERSION);
        set(&mut shard, "mode", "automatic");
        assert_eq!([steers(&mut shard), steers(&mut shard)], [false; 2]);
        assert!(problem(&shard).starts_with("the setting `whenFull` is missing"), "{}", problem(&shard));
    }
}
