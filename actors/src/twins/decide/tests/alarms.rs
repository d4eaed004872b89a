//! Tests what a survey finds about the active alarms of a device that is in the middle of a move, or has just moved.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;

use futures::FutureExt as _;
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceId;
use kvarter_conventions::time::{DAY_US, HOUR_US};

use super::conditions::{alarm, attached, is_over};
use super::moves::{arrive, depart, relocate, settle};
use super::*;
use crate::Bearers;
use crate::alarms::conditions::{Findings, Scan, survey};

const OLD: &str = "a/gauge";
const NEW: &str = "b/gauge";

fn with_ids(mut shard: Shard) -> Shard {
    shard.state.apply_ids_assigned(crate::twins::state::commands::Moment {
        index: shard.index,
        ordinal: 0,
        time_us: shard.now.0,
    });
    shard
}

/// Surveys the shards of the districts `a` and `b`. A shard that is `None` does not answer.
fn survey_both(shards: [Option<&Shard>; 2], active: &message::ActiveAlarm) -> Findings {
    let districts = [("a".to_owned(), ShardId(0)), ("b".to_owned(), ShardId(1))].into();
    let down = || Failure::new(FailureReason::NotLeader, "no leader");
    let call = |id: ShardId, request| {
        let Request::ReadConditions(read) = request else { panic!("{request:?}") };
        let scan = |shard: &Shard| Scan::new(&shard.state, &shard.catalog, shard.now).finish(&read.active);
        ready(shards[id.0 as usize].map(scan).map(Reply::ConditionsRead).ok_or_else(down))
    };
    let look_up = |names: BTreeSet<String>| {
        let request = message::ReadLives { names: vec![OLD.into(), NEW.into()], ..Default::default() };
        let [Some(source), Some(destination)] = shards else { return ready(Err(down())) };
        let lives = [source, destination].map(|shard| shard.state.read_lives(&request).unwrap().lives).concat();
        ready(Ok(names.iter().map(|name| (name.clone(), Bearers::new(name, &lives))).collect::<BTreeMap<_, _>>()))
    };
    let begun = (Findings::default(), vec![active.clone()]);
    survey(&districts, &[ShardId(0), ShardId(1)], begun, &[], call, look_up).now_or_never().unwrap()
}

#[test]
fn the_survey_finds_the_place_of_the_town_in_any_shard_if_all_answer() {
    let place = message::Point { latitude_e7: 561_500_000, longitude_e7: 102_000_000 };
    let unplaced = Shard::with("solar", &["a/inverter"]);
    let mut placed = Shard::new();
    placed.register([message::DeviceRegistration { location: Some(place), ..device("b/lamp", "luminaire") }]);
    let active = alarm("silent", "a/inverter", "");
    assert_eq!(survey_both([Some(&unplaced), Some(&placed)], &active).town_place(), Some(place.into()));
    assert_eq!(survey_both([None, Some(&placed)], &active).town_place(), None);
}

#[test]
fn an_alarm_is_not_checked_until_its_device_is_found_in_the_new_shard() {
    let mut source = with_ids(attached("flood_level", &[OLD]));
    let mut destination = with_ids(Shard::new());
    let device_id = DeviceId::to_message(source.state.device_named(OLD).unwrap().id());
    let active = message::ActiveAlarm { device_id, ..alarm("flood", OLD, "") };
    let departure = depart(&mut source, OLD, NEW);
    source.now.0 += HOUR_US;
    let pending = survey_both([Some(&source), Some(&destination)], &active);
    assert!(pending.is_unchecked("flood", OLD) && pending.moving.contains(&device_id));

    settle(&mut source, arrive(&mut destination, &departure));
    for shards in [[Some(&source), None], [None, Some(&destination)]] {
        assert!(survey_both(shards, &active).is_unchecked("flood", OLD));
    }
    let settled = survey_both([Some(&source), Some(&destination)], &active);
    assert_eq!(settled.names.cause("flood", OLD, device_id), NEW);
    assert!(!settled.is_unchecked("flood", NEW) && settled.moving.is_empty());
}

#[test]
fn an_alarm_about_a_derived_value_waits_for_the_service_of_the_new_district() {
    let mut destination = Shard::new();
    relocate(&mut attached("flood_level", &[OLD]), OLD, &mut destination, NEW);
    destination.now.0 += HOUR_US;
    assert!(!is_over(&destination, &alarm("rising", NEW, "")));
    destination.now.0 += DAY_US;
    assert!(is_over(&destination, &alarm("rising", NEW, "")));
}
