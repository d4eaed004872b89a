//! Tests that a service sees the same twins whether it reads them directly from a shard's state or gets copies from a
//! list request.

use kvarter_access::Rights;
use kvarter_control::{TwinId, Twins, ValueRef};
use proptest::prelude::*;

use super::*;
use crate::message::{shard_reply::Reply, shard_request::Request};
use crate::service::test_harness::TestShard;
use crate::twins::request::samples;
use crate::{Priority, Reader};

const SERVICE: &str = "city/waste";
const KINDS: [&str; 3] = ["luminaire", "waste", "work_order"];

#[derive(Clone, Debug)]
enum Change {
    Report { level: f64 },
    Desire { level: f64, priority: Priority, is_own: bool, is_bound: bool },
    SetStatus(&'static str),
    RetireLamp,
}

fn change() -> impl Strategy<Value = Change> {
    let level = |levels: &'static [f64]| prop::sample::select(levels);
    let priority = prop::sample::select(&[Priority::Operator, Priority::Service, Priority::Default][..]);
    prop_oneof![
        3 => level(&[20.0, 50.0, 500.0]).prop_map(|level| Change::Report { level }),
        4 => (level(&[20.0, 50.0]), priority, any::<bool>(), any::<bool>())
            .prop_map(|(level, priority, is_own, is_bound)| Change::Desire { level, priority, is_own, is_bound }),
        2 => prop::sample::select(&["open", "done"][..]).prop_map(Change::SetStatus),
        1 => Just(Change::RetireLamp),
    ]
}

fn apply(shard: &mut TestShard, change: &Change) {
    shard.now.0 += 1_000_000;
    match *change {
        Change::Report { level } if shard.state.find("a/lamp").is_some() => {
            shard.observe("lamp", "dimmingLevel", level, shard.now);
        }
        Change::Report { .. } => {}
        Change::Desire { level, priority, is_own, is_bound } => {
            let mut patch = samples::desiring("a/lamp", "dimmingLevel", ValueRef::Number(level), priority);
            patch.holder = if is_own { SERVICE } else { "a/other" }.to_owned();
            patch.for_ms = 600_000;
            patch.set[0].bound = is_bound.into();
            shard.ask(Request::PatchDesired(patch));
        }
        Change::SetStatus(status) => drop(shard.ask(samples::patch("a/order", "status", ValueRef::Text(status), 0))),
        Change::RetireLamp => drop(shard.ask(samples::retire("a/lamp"))),
    }
}

fn copies(shard: &TestShard, listing: Listing) -> Vec<message::Twin> {
    let reader = Reader {
        state: &shard.state,
        catalog: &shard.catalog,
        rights: Rights::unrestricted(),
        applied: shard.applied(),
        now: shard.now,
        age: Duration::ZERO,
    };
    let skips_closed = listing == Listing::Followed;
    let list = |kind: &str| {
        let request = message::ListTwins { kind: kind.to_owned(), skips_closed, ..Default::default() };
        let Some(Reply::TwinsListed(listed)) = reader.read(&Request::ListTwins(request)) else { panic!("no list") };
        listed.twins
    };
    KINDS.into_iter().flat_map(list).collect()
}

/// Returns everything that a service can learn about the twins, as lines of text.
fn described(found: &ShardTwins, shard: &TestShard) -> Vec<String> {
    let twins = ListedTwins::of(found.twins(Some(&shard.state), &shard.catalog), &shard.catalog, SERVICE);
    let ids: Vec<TwinId> = KINDS.into_iter().flat_map(|kind| twins.of_kind(kind)).collect();
    let mut lines = Vec::new();
    for id in ids {
        let it = twins.identity(id);
        assert_eq!(twins.find(it.name), Some(id));
        lines.push(format!("{:?}", (id, it.name, it.kind, it.location, it.labels, it.registered, it.version)));
        lines.push(format!("{:?}", (twins.has_reported(id), twins.steered_attributes(id))));
        for name in ["dimmingLevel", "status"] {
            lines.push(format!("{:?}", twins.reported(id, name).map(|it| (it.value, it.observed, it.quality))));
            let it = twins.desired(id, name);
            lines.push(format!("{:?}", (it.in_force, it.holder, it.is_overridden, it.is_met, it.own, it.own_until)));
        }
    }
    lines
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn twins_read_in_place_equal_their_copies_even_if_they_change_after_being_found(
        changes in prop::collection::vec(change(), 1..10),
    ) {
        let mut shard = TestShard::of(kvarter_services::all().remove(0));
        let twins = [("a/lamp", "luminaire"), ("b/lamp", "luminaire"), ("a/order", "work_order"), (SERVICE, "waste")];
        shard.ask(samples::register(twins.map(|(name, kind)| samples::device(name, kind))));
        let found = KINDS.into_iter().flat_map(|kind| shard.state.of_kind(kind, DeviceNumber(0)));
        let numbers: Vec<_> = found.map(TwinRef::number).collect();
        prop_assert!(numbers.len() >= 3);
        for change in &changes {
            apply(&mut shard, change);
            for listing in [Listing::Followed, Listing::Own] {
                let in_place = ShardTwins { listing, replica: None, numbers: numbers.clone(), copies: Vec::new() };
                let copied = ShardTwins { listing, replica: None, numbers: Vec::new(), copies: copies(&shard, listing) };
                prop_assert_eq!(described(&in_place, &shard), described(&copied, &shard));
            }
        }
    }
}

#[test]
fn a_twin_that_is_looked_up_by_name_replaces_the_one_of_its_shard() {
    let lamp = |name: &str, version| message::Twin { name: name.into(), version, ..Default::default() };
    let copies = vec![lamp("a/named", 1), lamp("a/retired", 1), lamp("a/near", 1)];
    let twins = CityTwins {
        shards: vec![ShardTwins { listing: Listing::Followed, replica: None, numbers: Vec::new(), copies }],
        lookups: Lookups { names: ["a/named".into(), "a/retired".into()].into(), ..Default::default() },
        looked_up: vec![lamp("a/named", 2), lamp("a/near", 2)],
        own: Vec::new(),
    };
    twins.read(&Catalog::default(), SERVICE, |twins| {
        let identities = twins.of_kind("").into_iter().map(|id| twins.identity(id));
        assert_eq!(identities.map(|it| (it.name, it.version)).collect::<Vec<_>>(), [("a/near", 1), ("a/named", 2)]);
    });
}

#[test]
fn twins_of_drill_districts_are_neither_listed_nor_looked_up() {
    let lamp = |name: &str| message::Twin { name: name.into(), ..Default::default() };
    let copies = vec![lamp("a/listed"), lamp("drill-0/listed")];
    let twins = CityTwins {
        shards: vec![ShardTwins { listing: Listing::Followed, replica: None, numbers: Vec::new(), copies }],
        lookups: Lookups { names: ["drill-0/named".into()].into(), ..Default::default() },
        looked_up: vec![lamp("drill-0/named")],
        own: Vec::new(),
    };
    twins.read(&Catalog::default(), SERVICE, |twins| {
        let names: Vec<_> = twins.of_kind("").into_iter().map(|id| twins.identity(id).name).collect();
        assert_eq!(names, ["a/listed"]);
    });
}
