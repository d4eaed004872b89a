//! Tests which messages a device is sent for a series of desired values from the cluster.

use kvarter_conventions::time::HOUR_S;

use super::*;

const LORAWAN: DownRules = DownRules { repeat_after: Duration::from_secs(3_600), states_end: false, replaces: false };

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

fn of_service(speed: f64, until_s: i64) -> Hold {
    let until = Some(at(until_s));
    Hold {
        attribute: "speed".to_owned(),
        value: speed.into(),
        until,
        is_released: false,
        is_persons: false,
        is_emergency_stop: false,
        is_reported: speed == 0.0,
    }
}

fn of_person(speed: f64) -> Hold {
    Hold { until: None, is_persons: true, ..of_service(speed, 0) }
}

fn release(end_s: i64) -> Hold {
    Hold { is_released: true, ..of_service(0.0, end_s) }
}

fn other(hold: Hold) -> Hold {
    Hold { attribute: "valve".to_owned(), ..hold }
}

/// Applies desired values from the cluster and returns the resulting messages, assuming that the broker accepts them
/// all and the device is asleep.
fn deliver(holds: &mut Holds, delivery: &[Hold], rules: DownRules, now_s: i64) -> Vec<Draft> {
    holds.update(delivery.to_vec(), rules, at(now_s));
    let mut publish = |subject| {
        let draft = holds.take(subject, None, rules, at(now_s))?;
        holds.settle(subject, true, at(now_s));
        Some(draft)
    };
    [Subject::Release, Subject::Values].into_iter().filter_map(&mut publish).collect()
}

#[test]
fn repeats_and_renewals_do_not_fill_the_queue_of_a_sleeping_device() {
    let mut holds = Holds::default();
    let renewals = (0..120).map(|minute| minute * 60);
    let drafts =
        renewals.flat_map(|now_s| deliver(&mut holds, &[of_service(80.0, now_s + 2 * HOUR_S)], LORAWAN, now_s));
    let deadlines: Vec<_> = drafts.map(|draft| draft.deadline).collect();
    assert_eq!(deadlines, [Some(at(HOUR_S)), Some(at(2 * HOUR_S))]);

    let repeats = (2..50).flat_map(|hour| deliver(&mut holds, &[release(2 * HOUR_S)], LORAWAN, hour * HOUR_S));
    let deadlines: Vec<_> = repeats.map(|draft| draft.deadline).collect();
    assert_eq!(deadlines, [None], "one release, which does not expire");
    assert!(holds.is_taken("speed"));
}

#[test]
fn a_value_is_repeated_after_the_time_has_jumped_back() {
    let mut holds = Holds::default();
    let sent = [24 * HOUR_S, 0, 60, HOUR_S].map(|now_s| deliver(&mut holds, &[of_person(80.0)], LORAWAN, now_s).len());
    assert_eq!(sent, [1, 1, 0, 1]);
}

#[test]
fn a_renewal_is_sent_if_messages_include_the_end_time() {
    let rules = DownRules { states_end: true, ..LORAWAN };
    let mut holds = Holds::default();
    let mut ends = |until_s| -> Vec<_> {
        deliver(&mut holds, &[of_service(80.0, until_s)], rules, 0).iter().map(|draft| draft.until).collect()
    };
    assert_eq!(ends(600), [Some(at(600))]);
    assert_eq!(ends(600), []);
    assert_eq!(ends(900), [Some(at(900))]);
}

#[test]
fn a_persons_value_is_sent_although_it_equals_an_earlier_message_and_waits_for_the_device() {
    let mut holds = Holds::default();
    deliver(&mut holds, &[of_service(0.0, 600)], LORAWAN, 0);
    let [first] = deliver(&mut holds, &[of_person(0.0)], LORAWAN, 1).try_into().unwrap();
    assert!(first.deadline > Some(at(1_000 * HOUR_S)));
    assert_eq!(deliver(&mut holds, &[of_person(0.0)], LORAWAN, 2), []);
    deliver(&mut holds, &[release(3)], LORAWAN, 3);
    assert_eq!(deliver(&mut holds, &[of_person(0.0)], LORAWAN, 4).len(), 1);
    let [repeat] = deliver(&mut holds, &[of_person(0.0)], LORAWAN, 2 * HOUR_S).try_into().unwrap();
    assert_eq!(repeat.deadline, Some(at(3 * HOUR_S)));
}

#[test]
fn a_persons_value_that_would_start_a_device_expires_since_the_cluster_repeats_it() {
    let [first] = deliver(&mut Holds::default(), &[of_person(80.0)], LORAWAN, 0).try_into().unwrap();
    assert_eq!(first.deadline, Some(at(HOUR_S)));
}

#[test]
fn an_order_that_waits_or_fails_does_not_follow_its_release() {
    let mut holds = Holds::default();
    holds.update(vec![of_person(80.0)], LORAWAN, at(0));
    holds.take(Subject::Values, None, LORAWAN, at(0)).unwrap();
    holds.update(vec![release(1)], LORAWAN, at(1));
    holds.settle(Subject::Values, false, at(2));
    let sent: Vec<_> = deliver(&mut holds, &[], LORAWAN, 3).into_iter().flat_map(|draft| draft.holds).collect();
    assert_eq!(sent, [release(1)]);
}

#[test]
fn the_answer_to_an_earlier_message_does_not_count_for_a_later_release() {
    let mut holds = Holds::default();
    holds.update(vec![release(1)], LORAWAN, at(1));
    holds.take(Subject::Release, None, LORAWAN, at(1)).unwrap();
    holds.update(vec![of_person(80.0)], LORAWAN, at(2));
    holds.update(vec![release(3)], LORAWAN, at(3));
    holds.settle(Subject::Release, true, at(4));
    assert!(!holds.is_taken("speed") && holds.is_due(Subject::Release));
}

#[test]
fn a_release_is_followed_by_the_values_that_stay_and_replaces_no_other_release() {
    let rules = DownRules { replaces: true, ..LORAWAN };
    let mut holds = Holds::default();
    let mut sent = |delivery: &[Hold]| -> Vec<_> {
        deliver(&mut holds, delivery, rules, 1).into_iter().map(|draft| draft.holds).collect()
    };
    let valve = other(of_person(1.0));
    sent(&[of_person(80.0), valve.clone()]);
    assert_eq!(sent(&[release(1), valve.clone()]), [[release(1)], [valve]]);
    assert_eq!(sent(&[other(release(1))]), [[release(1), other(release(1))]]);
    assert!(holds.may_wait(Subject::Release, Some(at(0))) && !holds.may_wait(Subject::Release, Some(at(2))));
}

#[test]
fn a_value_that_ends_before_it_is_sent_is_reported() {
    let mut holds = Holds::default();
    holds.update(vec![of_service(80.0, 10)], LORAWAN, at(0));
    assert_eq!(holds.remove_ended(at(10)), ["speed"]);
    assert!(!holds.is_due(Subject::Values));
}

#[test]
fn an_attribute_is_unreleased_until_the_broker_has_taken_its_release() {
    let mut holds = Holds::default();
    deliver(&mut holds, &[of_person(80.0), other(release(0))], LORAWAN, 0);
    holds.update(vec![release(1)], LORAWAN, at(1));
    assert_eq!(Vec::from_iter(holds.unreleased()), ["speed"]);
    deliver(&mut holds, &[], LORAWAN, 1);
    assert_eq!(holds.unreleased().count(), 0);
}

#[test]
fn an_emergency_stop_is_due_although_an_operator_has_sent_the_same_value() {
    let mut holds = Holds::default();
    holds.update(vec![of_person(0.0)], LORAWAN, at(0));
    assert!(!holds.has_due(Subject::Values, |hold| hold.is_emergency_stop));
    holds.take(Subject::Values, None, LORAWAN, at(0));
    holds.settle(Subject::Values, true, at(0));
    holds.update(vec![Hold { is_emergency_stop: true, ..of_person(0.0) }], LORAWAN, at(1));
    assert!(holds.has_due(Subject::Values, |hold| hold.is_emergency_stop));
}
