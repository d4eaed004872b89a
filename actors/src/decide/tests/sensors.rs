//! A twin and its counters continue when its sensor is exchanged.

use kvarter_conventions::time::{HOUR_US, SECOND_US};

use super::*;
use crate::message::{ExchangeSensor, ReadingRejection};

const METER: &str = "a/meter";

/// A shard with a water meter whose sensor `old` has reported 100 m³.
fn meter() -> Shard {
    let mut shard = Shard::new();
    shard.register([labelled(METER, "water_meter", "dev_eui", "old")]);
    shard.ask(open(1, "gateway", 1));
    total_after(&mut shard, 100.0);
    shard
}

fn exchange(id: &str, old: Option<f64>, new: Option<f64>) -> Request {
    let [old_counts, new_counts] =
        [old, new].map(|count| count.iter().map(|count| ("waterConsumption".to_owned(), *count)).collect());
    let sensor_id = id.to_owned();
    Request::ExchangeSensor(ExchangeSensor { name: METER.into(), sensor_id, old_counts, new_counts, dry_run: false })
}

fn total_after(shard: &mut Shard, count: f64) -> f64 {
    shard.submit(&[(0, 1, shard.now.0 - NOW_US, ValueRef::Number(count))]);
    shard.now.0 += HOUR_US;
    let reported = shard.state.device_named(METER).unwrap().reported_attribute(AttributeNumber(1));
    reported.unwrap().value.as_ref().number().unwrap()
}

#[test]
fn stated_counts_continue_the_total_whether_the_new_meter_starts_lower_or_higher() {
    for start in [0.0, 101.0, 5_000.0] {
        let mut shard = meter();
        shard.ask(exchange("new", Some(102.0), Some(start)));
        assert_eq!(total_after(&mut shard, start + 1.0), 103.0);
        shard.ask(exchange("NEW", Some(102.0), Some(start)));
        assert!(shard.facts.facts.is_empty(), "a repeat changes nothing");
        shard.ask(exchange("", Some(start + 3.0), Some(7.0)));
        shard.restart();
        assert_eq!(total_after(&mut shard, 8.0), 106.0);
    }
}

#[test]
fn without_counts_the_first_valid_reading_of_the_new_meter_continues_the_total() {
    let mut shard = meter();
    shard.ask(exchange("new", None, None));
    let late = shard.submit(&[(0, 1, SECOND_US, ValueRef::Number(101.0))]);
    assert_eq!(late.rejections, [ReadingRejection::BeforeExchange as i32]);
    total_after(&mut shard, -1.0);
    assert_eq!(total_after(&mut shard, 700.0), 100.0);
    shard.restart();
    assert_eq!(total_after(&mut shard, 702.0), 102.0);
}

#[test]
fn an_exchange_can_be_corrected_until_the_sensor_reports() {
    let mut shard = meter();
    shard.ask(exchange("typo", Some(1_020.0), None));
    shard.ask(exchange("new", None, Some(5.0)));
    shard.ask(exchange("new", Some(102.0), None));
    assert_eq!(total_after(&mut shard, 6.0), 103.0);
    assert_eq!(shard.state.device_named(METER).unwrap().sensor().unwrap().former_ids, ["old"]);
    assert!(shard.refusal(exchange("new", Some(104.0), None)).message.contains("reports already"));
    assert!(shard.refusal(exchange("", None, Some(5.0))).message.contains("state its final count"));
    shard.ask(exchange("new", None, Some(4.0)));
    assert_eq!(total_after(&mut shard, 7.0), 105.0, "the starting count can still be corrected");
}

#[test]
fn wrong_counts_and_an_outdated_list_change_nothing() {
    let mut shard = meter();
    for wrong in [exchange("new", Some(99.0), None), exchange("new", None, Some(f64::NAN)), exchange("§", None, None)]
    {
        assert_eq!(shard.refusal(wrong).reason(), FailureReason::Invalid);
    }
    let recent = message::TwinFilter { sensor_id_within_s: 60, ..Default::default() };
    total_after(&mut shard, 100.0);
    assert!(filtered(&shard.reader(), recent.clone()).is_empty());
    shard.ask(exchange("new", None, None));
    let listed = shard.register([labelled(METER, "water_meter", "dev_eui", "old")]);
    assert!(listed.outcomes[0].error.contains("exchanged for `new`"));
    assert_eq!(filtered(&shard.reader(), recent)[0].labels["dev_eui"], "new");
}

#[test]
fn a_meter_that_began_higher_loses_its_offset_after_a_reset_but_not_after_a_false_zero() {
    let mut shard = meter();
    shard.ask(exchange("new", None, Some(5_000.0)));
    let totals = [5_001.0, 0.0, 0.0, 5_002.0].map(|count| total_after(&mut shard, count));
    assert_eq!(totals, [101.0, 0.0, 0.0, 102.0]);
    for count in [1.0, 2.0, 4_950.0] {
        assert_eq!(total_after(&mut shard, count), count);
    }
    shard.ask(exchange("third", Some(4_951.0), Some(0.0)));
    assert_eq!(total_after(&mut shard, 1.0), 4_952.0);
}
