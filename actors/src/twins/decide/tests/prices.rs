//! Tests of the choice of a district's price of electricity: at an upgrade, and when price twins come, move and go.

use kvarter_control::{DistrictPrice, Twins as _};

use super::conditions::attached;
use super::moves::relocate;
use super::*;
use crate::alarms::conditions::{Notes, Scan};
use crate::service::{DistrictTwins, price_members};

const KIND: &str = "electricity_price";

/// The price of the district `a`, and whether it is free of an alarm that asks for a choice.
fn price(shard: &Shard) -> (Option<String>, bool) {
    let members = price_members(&shard.state, "a/grid");
    let twins = DistrictTwins { state: &shard.state, catalog: &shard.catalog, service: "a/grid", members: &members };
    let price = DistrictPrice::of(&twins, "a/grid");
    let scan = Scan::with_notes(&shard.state, &shard.catalog, shard.now, &mut Notes::default());
    let alarms = scan.finish(&[]).conditions.iter().filter(|it| it.rule == "price_not_chosen").count();
    assert!(alarms <= 1, "a district has one alarm about its price");
    (price.twin().map(|id| twins.identity(id).name.to_owned()), alarms == 0)
}

#[test]
fn an_upgrade_keeps_the_price_in_use_through_a_rename() {
    let mut shard = attached(KIND, &["a/silent", "a/tariff", "a/spot", "b/only"]);
    shard.submit(&[(1, 1, 0, ValueRef::Number(50.0)), (2, 1, 0, ValueRef::Number(90.0))]);
    shard.register([labelled("a/pump", "water_pump", "tariff", "tariff")]);
    let mut shard = shard.with_ids();
    assert_eq!(price(&shard), (Some("a/tariff".into()), true));
    assert!(shard.state.device_named("b/district").is_none(), "an only price needs no setting");
    let record = shard.state.device_named("a/district").unwrap();
    let [choice] = record.desired_values() else { panic!("the record has one value") };
    assert!(choice.is_order() && !choice.is_property && choice.holder.is_named("upgrade"));
    shard.rename("a/tariff", "a/fixed");
    assert_eq!(price(&shard), (Some("a/fixed".into()), true));
    shard.register([with_properties("a/district", "district", &[("electricityPrice", ValueRef::Text("spot"))])]);
    assert_eq!(price(&shard), (Some("a/spot".into()), true));
    shard.ask(retire("a/spot"));
    assert_eq!(price(&shard), (None, false));
}

#[test]
fn a_second_price_needs_a_choice_even_if_the_first_was_in_use() {
    for moves_in in [false, true] {
        let mut shard = attached(KIND, &["a/spot"]).with_ids();
        shard.submit(&[(0, 1, 0, ValueRef::Number(90.0))]);
        assert_eq!(price(&shard), (Some("a/spot".into()), true));
        if moves_in {
            relocate(&mut Shard::with(KIND, &["b/other"]).with_ids(), "b/other", &mut shard, "a/other");
        } else {
            shard.register([device("a/other", KIND)]);
        }
        assert_eq!(price(&shard), (None, false));
        shard.register([labelled("a/pump", "water_pump", "tariff", "other")]);
        assert_eq!(price(&shard), (Some("a/spot".into()), true));
    }
}

#[test]
fn the_order_of_registration_chooses_no_price() {
    for names in [["a/spot", "a/tariff"], ["a/tariff", "a/spot"]] {
        let mut shard = Shard::new().with_ids();
        shard.register(names.map(|name| device(name, KIND)));
        assert_eq!(price(&shard), (None, false));
        assert!(shard.state.device_named("a/district").is_some(), "the choice needs the record");
        shard.register([labelled("a/pump", "water_pump", "tariff", "tariff")]);
        assert_eq!(price(&shard), (Some("a/spot".into()), true));
    }
}
