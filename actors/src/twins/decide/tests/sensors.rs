//! A twin and its counters continue when its sensor is exchanged.

use kvarter_conventions::time::{HOUR_US, SECOND_US};

use super::*;
use crate::message::{ExchangeSensor, FailureCause, ReadingRejection};
use crate::twins::reading::{ReadingMark, UNCERTAIN_OFFSET};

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
    let name = METER.into();
    Request::ExchangeSensor(ExchangeSensor { name, sensor_id, old_counts, new_counts, ..Default::default() })
}

fn changed(request: Request, change: impl FnOnce(&mut ExchangeSensor)) -> Request {
    let Request::ExchangeSensor(mut exchange) = request else { panic!("no exchange") };
    change(&mut exchange);
    Request::ExchangeSensor(exchange)
}

fn confirmed(request: Request) -> Request {
    changed(request, |exchange| exchange.confirmed = true)
}

fn correction(old: Option<f64>, new: Option<f64>) -> Request {
    changed(exchange("", old, new), |exchange| exchange.correct = true)
}

/// The readings that the last request has stored, with their marks.
fn stored(shard: &Shard) -> Vec<(f64, ReadingMark)> {
    let mut stored = Vec::new();
    for fact in &shard.facts.facts {
        if let Some(fact::Fact::ReadingsReported(reported)) = &fact.fact {
            let readings = reported.runs().flat_map(|(_, readings)| readings);
            stored.extend(readings.map(|(reading, mark)| (reading.value.unwrap().number().unwrap_or(0.0), mark)));
        }
    }
    stored
}

/// Repeats `total` as an uncertain reading, as the Modbus connector does when a meter stops answering.
fn withdraw(shard: &mut Shard, total: f64) {
    let last = shard.state.stream(StreamId(1)).unwrap().totals.sequence;
    let mut request = submit(1, last, last + 1, &[(0, 1, shard.now.0 - NOW_US, ValueRef::Number(total))]);
    let Request::SubmitReadings(submitted) = &mut request else { panic!("no readings") };
    submitted.readings.as_mut().unwrap().attribute[0] += UNCERTAIN_OFFSET;
    shard.ask(request);
    shard.now.0 += HOUR_US;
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
fn a_revision_from_before_an_exchange_is_the_old_meters_unless_it_is_above_its_final_count() {
    use crate::message::ReadingOutcome::{Rejected, Stored};

    let mut shard = meter();
    shard.ask(exchange("new", Some(102.0), Some(700.0)));
    assert_eq!(super::revisions::revise(&mut shard, &[(SECOND_US, 701.0), (SECOND_US, 101.0)]), [Rejected, Stored]);
    assert_eq!(total_after(&mut shard, 703.0), 105.0);
}

#[test]
fn an_exchange_that_is_entered_late_counts_from_its_stated_time_unless_the_old_meter_has_reported_since() {
    let mut shard = meter();
    let last_us = shard.state.device_named(METER).unwrap().reported().next().unwrap().observed_us;
    let at = |exchanged_us| {
        let Request::ExchangeSensor(request) = exchange("new", Some(102.0), Some(0.0)) else { unreachable!() };
        Request::ExchangeSensor(ExchangeSensor { exchanged_us, ..request })
    };
    assert!(shard.refusal(at(last_us - SECOND_US)).message.contains("has a reading from after that time"));
    shard.ask(at(last_us));
    let late = shard.submit(&[(0, 1, last_us - NOW_US + SECOND_US, ValueRef::Number(1.0))]);
    assert_eq!((late.rejections.len(), total_after(&mut shard, 2.0)), (0, 104.0));
}

#[test]
fn an_exchange_can_be_corrected_until_the_sensor_reports() {
    let mut shard = meter();
    shard.ask(exchange("typo", Some(112.0), None));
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

#[test]
fn a_count_that_is_far_from_the_last_reading_needs_a_confirmation() {
    for far in [99.0, 1_002.0] {
        let mut shard = meter();
        let refusal = shard.refusal(exchange("", Some(far), Some(0.0)));
        assert_eq!(refusal.cause(), FailureCause::UnconfirmedCount);
        assert!(refusal.message.contains(&format!("is 100, but its final count is {far}")), "{}", refusal.message);
        shard.ask(confirmed(exchange("", Some(far), Some(0.0))));
        assert_eq!(total_after(&mut shard, 1.0), far + 1.0);
    }
    let mut shard = meter();
    shard.now.0 += 60 * 24 * HOUR_US;
    shard.ask(exchange("", Some(1_002.0), None));
}

#[test]
fn a_repeat_with_other_digits_is_no_second_exchange() {
    let mut shard = meter();
    shard.ask(exchange("", Some(102.0), Some(0.25)));
    total_after(&mut shard, 0.5);
    for repeat in [exchange("", Some(102.5), Some(0.25)), confirmed(exchange("", Some(102.5), None))] {
        assert!(shard.refusal(repeat).message.contains("--correct"));
    }
    assert_eq!(shard.refusal(exchange("", None, Some(0.3))).cause(), FailureCause::UnconfirmedCount);
    total_after(&mut shard, 102.25);
    assert_eq!(shard.refusal(exchange("", Some(102.5), Some(0.25))).cause(), FailureCause::UnconfirmedCount);
    shard.ask(confirmed(exchange("", Some(102.5), Some(0.25))));
    assert_eq!(total_after(&mut shard, 1.0), 205.0);
}

#[test]
fn a_correction_changes_the_total_once_and_is_no_use() {
    for (old, new, total) in [(Some(103.0), None, 105.0), (None, Some(6.0), 103.0), (Some(101.0), Some(1.0), 107.0)] {
        let mut shard = meter();
        assert_eq!(shard.refusal(correction(old, new)).field, "correct");
        shard.ask(exchange("", Some(102.0), Some(5.0)));
        let late_us = shard.now.0 - NOW_US;
        shard.now.0 += HOUR_US;
        assert_eq!(total_after(&mut shard, 7.0), 104.0);

        shard.ask(correction(old, new));
        assert_eq!(stored(&shard), [(total, ReadingMark::new(true, false).after_gap())]);
        shard.ask(correction(old, new));
        assert!(shard.facts.facts.is_empty(), "a repeat changes nothing");
        shard.restart();
        shard.submit(&[(0, 1, late_us, ValueRef::Number(6.0))]);
        assert_eq!(stored(&shard)[0].0, 103.0, "a late reading fits the totals around it");
        assert_eq!(total_after(&mut shard, 8.0), total + 1.0);
        assert_eq!(shard.refusal(correction(Some(1_030.0), None)).cause(), FailureCause::UnconfirmedCount);
        assert_eq!(shard.refusal(correction(None, Some(50.0))).cause(), FailureCause::UnconfirmedCount);
    }
}

#[test]
fn a_starting_count_that_made_the_total_negative_can_be_corrected() {
    for counts in [&[51.0][..], &[50.5, 51.0]] {
        let mut shard = meter();
        shard.ask(exchange("", None, Some(5_000.0)));
        counts.iter().for_each(|count| _ = total_after(&mut shard, *count));
        shard.ask(correction(None, Some(50.0)));
        assert_eq!(stored(&shard)[0].0, 101.0);
        let sensor = shard.state.device_named(METER).unwrap().sensor().unwrap();
        assert_eq!(sensor.counters["waterConsumption"].earlier_offsets.len(), 1, "imports find no false reset");
    }
}

#[test]
fn a_withdrawn_total_gets_no_second_offset_and_is_no_reading_of_the_new_meter() {
    let mut shard = meter();
    shard.ask(exchange("", Some(110.0), Some(0.0)));
    withdraw(&mut shard, 100.0);
    assert_eq!(stored(&shard)[0].0, 100.0);
    shard.ask(correction(Some(101.0), None));
    assert_eq!(stored(&shard), []);
    assert_eq!(total_after(&mut shard, 1.0), 102.0);

    withdraw(&mut shard, 102.0);
    assert_eq!(stored(&shard)[0].0, 102.0);
    shard.ask(correction(Some(102.0), None));
    let totals: Vec<_> = stored(&shard).into_iter().map(|(total, mark)| (total, mark.is_uncertain())).collect();
    assert_eq!(totals, [(103.0, false), (103.0, true)]);
    withdraw(&mut shard, 2.0);
    assert_eq!(stored(&shard)[0].0, 104.0, "an uncertain count of the meter gets the offset");
}

#[test]
fn a_counter_that_the_ocpp_connector_continues_gets_no_offset() {
    let counts = |count| [("energyActiveImportRegister".to_owned(), count)].into();
    let exchange =
        changed(exchange("", None, None), |it| (it.old_counts, it.new_counts) = (counts(501.0), counts(0.0)));
    let offsets = (0, 127, 0, ValueRef::Text(r#"["register",501]"#));
    for has_offsets_before in [true, false] {
        let mut shard = Shard::with("ev_charger", &[METER]);
        shard.ask(open(1, "gateway", 1));
        shard.submit(&[(0, 4, 0, ValueRef::Number(501.0))]);
        if has_offsets_before {
            shard.submit(&[offsets]);
        }
        shard.now.0 += HOUR_US;
        for total in [502.0, 503.0] {
            shard.ask(exchange.clone());
            let now_us = shard.now.0 - NOW_US;
            shard.submit(&[(0, 4, now_us, ValueRef::Number(total)), (0, 127, now_us, offsets.3)]);
            assert_eq!(stored(&shard)[0].0, total);
            shard.now.0 += HOUR_US;
        }
    }
}

#[test]
fn the_old_meter_may_report_between_an_exchange_and_the_swap() {
    for start in [0.0, 90.0, 110.0, 5_000.0] {
        for (old, new) in [(None, None), (None, Some(start)), (Some(100.0), Some(start))] {
            let mut shard = meter();
            shard.ask(exchange("", old, new));
            assert_eq!(total_after(&mut shard, 100.0), 100.0);
            assert_eq!(total_after(&mut shard, 100.5), 100.5);
            shard.ask(exchange("", old, new));
            shard.restart();
            withdraw(&mut shard, 100.5);
            assert_eq!(total_after(&mut shard, start), 100.5, "{start} {old:?} {new:?}");
            assert_eq!(total_after(&mut shard, start + 1.0), 101.5);
        }
    }
}

#[test]
fn a_batch_with_readings_of_both_meters_gives_the_right_total() {
    let mut shard = meter();
    shard.ask(exchange("", None, None));
    let begin_us = shard.now.0 - NOW_US;
    shard.now.0 += HOUR_US;
    let counts = [100.75, 101.5, 3.0, 4.0].into_iter().zip(1..);
    let readings: Vec<_> = counts.map(|(count, index)| (0, 1, begin_us + index, ValueRef::Number(count))).collect();
    shard.submit(&readings);
    assert_eq!(stored(&shard).iter().map(|(total, _)| *total).collect::<Vec<_>>(), [100.75, 101.5, 101.5, 102.5]);
}

#[test]
fn a_correction_leaves_the_readings_before_the_swap_as_they_are() {
    let mut shard = meter();
    shard.ask(exchange("", None, Some(3.0)));
    let old_us = shard.now.0;
    total_after(&mut shard, 101.0);
    shard.ask(correction(None, Some(2.0)));
    assert_eq!(stored(&shard), []);
    assert_eq!(total_after(&mut shard, 4.0), 103.0);
    shard.ask(correction(None, Some(1.0)));
    assert_eq!(stored(&shard)[0].0, 104.0);
    assert_eq!(shard.state.device_named(METER).unwrap().sensor().unwrap().corrections[0].since_us, old_us + 1);
}

#[test]
fn a_new_meter_that_reported_before_its_exchange_is_not_taken_for_the_old_one() {
    for (new, total) in [(None, 100.0), (Some(0.0), 100.5)] {
        let mut shard = meter();
        total_after(&mut shard, 0.25);
        shard.ask(confirmed(exchange("", Some(100.0), new)));
        assert_eq!(total_after(&mut shard, 0.5), total);
    }
}

#[test]
fn a_meter_that_was_preset_to_the_old_count_is_recognised_after_a_week() {
    let mut shard = meter();
    shard.ask(exchange("", None, None));
    shard.now.0 += 8 * 24 * HOUR_US;
    assert_eq!([101.0, 101.0, 106.0].map(|count| total_after(&mut shard, count)), [101.0, 101.0, 106.0]);
}

#[test]
fn a_risen_count_that_fits_both_meters_is_the_new_meters() {
    let mut shard = meter();
    shard.ask(exchange("", Some(100.0), Some(99.5)));
    assert_eq!(total_after(&mut shard, 100.031_25), 100.531_25);
}

#[test]
fn a_false_zero_of_the_old_meter_does_not_end_the_wait_for_the_swap() {
    for start in [0.0, 0.25, 5_000.0] {
        for new in [None, Some(start)] {
            let mut shard = meter();
            shard.ask(exchange("", None, new));
            for count in [100.0, 100.5] {
                total_after(&mut shard, 0.0);
                total_after(&mut shard, 0.0);
                shard.restart();
                assert_eq!(total_after(&mut shard, count), count, "{start} {new:?}");
            }
            let first_total = if new.is_some() { 101.5 } else { 100.5 };
            assert_eq!(total_after(&mut shard, start + 1.0), first_total, "{start} {new:?}");
        }
    }
}

#[test]
fn a_new_meter_that_starts_at_zero_continues_the_total_also_past_the_old_count() {
    for new in [None, Some(0.0)] {
        let mut shard = meter();
        shard.ask(exchange("", None, new));
        let totals = [0.0, 0.0, 2.0, 0.0, 100.0].map(|count| total_after(&mut shard, count));
        assert_eq!(totals, [100.0, 100.0, 102.0, 100.0, 200.0]);
    }
}

#[test]
fn a_retired_meter_keeps_its_offsets() {
    let mut shard = meter();
    shard.commit(|decider| decider.assign_ids());
    shard.ask(exchange("new", Some(102.0), Some(2.0)));
    shard.ask(Request::RetireDevice(message::RetireDevice { name: METER.to_owned(), with_holds: false }));
    shard.restart();
    let sensor = shard.state.retired_lives().next().unwrap().sensor.as_ref().unwrap();
    assert_eq!(sensor.counters["waterConsumption"].offset(), Some(100.0));
}

#[test]
fn silent_hours_outlast_an_exchange() {
    let mut shard = meter();
    let silent_hours = Some("17..8".to_owned());
    shard.register([message::DeviceRegistration { silent_hours, ..labelled(METER, "water_meter", "dev_eui", "old") }]);
    shard.ask(exchange("new", None, None));
    let description = shard.state.device_named(METER).unwrap().description();
    assert!(description.sensor.is_some());
    assert_eq!(description.settings.silent_hours.as_deref(), Some("17:00..08:00"));
}

#[test]
fn a_revised_count_gets_the_offset_of_its_meter_and_shows_no_swap() {
    let mut shard = meter();
    shard.ask(exchange("", None, None));
    assert_eq!(total_after(&mut shard, 100.1), 100.1);
    let last_us = shard.now.0 - HOUR_US - NOW_US;
    super::revisions::revise(&mut shard, &[(last_us, 50.0), (last_us, 100.05)]);
    assert!(shard.state.device_named(METER).unwrap().sensor().unwrap().awaits_meter);

    let mut shard = meter();
    shard.ask(exchange("new", Some(102.0), Some(0.0)));
    assert_eq!(total_after(&mut shard, 5.0), 107.0);
    let last_us = shard.now.0 - HOUR_US - NOW_US;
    super::revisions::revise(&mut shard, &[(last_us, 3.0)]);
    assert!(matches!(stored(&shard)[..], [(105.0, mark)] if mark.is_correction()));
}
