//! Tests how the desired values of a twin become the charging profiles of its station.

use jiff::SignedDuration;
use kvarter_api::v1::{DesiredValue, Device, Priority, Twin};
use kvarter_kit::time::system_time;
use serde_json::{Value as Json, json};

use super::meters::at;
use super::now;
use crate::ocpp::allowance::{Allowance, LIMIT, RENEWAL};
use crate::ocpp::frame::OcppVersion;
use crate::ocpp::profile::{ProfileForm, RateUnit, Recipient, Stack};

/// Builds an outlet's charging limits from desired values. Each is given as its priority, its watts and the minute at
/// which it ends. The first of `values` is in force, and overrides the others.
fn allowance(values: &[(Priority, f64, Option<i64>)]) -> Allowance {
    let mut values = values.iter().map(|(priority, limit_w, minute)| DesiredValue {
        attribute: LIMIT.to_owned(),
        value: Some((*limit_w).into()),
        priority: (*priority).into(),
        until_time: minute.map(|minute| system_time(at(minute)).into()),
        ..DesiredValue::default()
    });
    let twin = Twin { desired: values.next().into_iter().collect(), outranked: values.collect(), ..Twin::default() };
    Allowance::desired_by(&twin, Some(4_140.0)).unwrap()
}

fn recipient() -> Recipient {
    let transaction = Some("7".to_owned());
    Recipient { version: OcppVersion::V16, outlet: 1, transaction, now: now(), clock_lead: SignedDuration::ZERO }
}

fn limit_profile(recipient: &Recipient, allowance: &Allowance, stack: Stack, is_of_transaction: bool) -> Json {
    let form = ProfileForm { unit: RateUnit::Watts, stack, is_of_transaction };
    recipient.profiles(allowance, form).unwrap().limit.1["csChargingProfiles"].take()
}

/// Returns the start and the watts of each period of a profile, followed by its duration. Schedules start five minutes
/// in the past.
fn schedule(profile: &Json) -> Json {
    let schedule = &profile["chargingSchedule"];
    let periods = schedule["chargingSchedulePeriod"].as_array().unwrap().iter();
    periods
        .map(|period| json!([period["startPeriod"], period["limit"]]))
        .chain([schedule["duration"].clone()])
        .collect()
}

#[test]
fn only_the_limit_of_a_service_ends_without_the_cluster() {
    let stacked = |values: &[_]| schedule(&limit_profile(&recipient(), &allowance(values), Stack::OnRelative, false));
    assert_eq!(stacked(&[(Priority::Service, 9_000.0, None)]), json!([[0, 9_000], 1_200]));
    assert_eq!(stacked(&[(Priority::Service, 0.0, None)]), json!([[0, 0], 2_100]));
    assert_eq!(stacked(&[(Priority::Operator, 0.0, None)]), json!([[0, 0], null]));
    assert_eq!(stacked(&[(Priority::Operator, 0.0, Some(235))]), json!([[0, 0], 14_400]));
    let above =
        [(Priority::Emergency, 9_000.0, Some(5)), (Priority::Operator, 0.0, None), (Priority::Service, 1.0, None)];
    assert_eq!(stacked(&above), json!([[0, 9_000], [600, 0], null]));
}

#[test]
fn a_cached_allowance_falls_back_to_the_safe_state_when_its_limit_ends() {
    let values =
        [(Priority::Operator, 0.0, Some(5)), (Priority::Service, 9_000.0, None), (Priority::Default, 5e3, None)];
    let known = allowance(&values).leased_at(now());
    assert_eq!([4, 5].map(|minute| known.clone().at(at(minute)).limit_w()), [Some(0.0), Some(5e3)]);
}

#[test]
fn the_newest_high_limit_ends_before_the_oldest_low_one() {
    let end = |limit_w, confirmed| allowance(&[(Priority::Service, limit_w, None)]).leased_at(confirmed).next_end();
    assert!(end(11_000.0, now()) < end(0.0, now() - 2 * RENEWAL));
}

#[test]
fn a_relative_profile_has_no_duration_and_a_tx_profile_ends_with_the_safe_state() {
    let hold = allowance(&[(Priority::Operator, 0.0, Some(5))]);
    let relative = limit_profile(&recipient(), &hold, Stack::Relative, false);
    assert_eq!((schedule(&relative), &relative["validTo"]), (json!([[0, 0], null]), &json!("2026-03-01T12:05:00Z")));
    let of_transaction = limit_profile(&recipient(), &hold, Stack::Flat, true);
    assert_eq!(schedule(&of_transaction), json!([[0, 0], [600, 4_140], null]));
    assert_eq!(
        (&of_transaction["chargingProfilePurpose"], &of_transaction["transactionId"]),
        (&json!("TxProfile"), &json!(7))
    );
}

#[test]
fn a_hold_ends_by_the_clock_of_its_station() {
    let ahead = Recipient { clock_lead: SignedDuration::from_hours(1), ..recipient() };
    let profile = limit_profile(&ahead, &allowance(&[(Priority::Operator, 0.0, Some(5))]), Stack::OnRelative, false);
    assert_eq!(profile["validTo"], "2026-03-01T13:05:00Z");
}

#[test]
fn a_station_that_accepts_only_amperes_gets_a_current_and_the_number_of_phases() {
    let allowance = Allowance { phases: 1, ..allowance(&[(Priority::Service, 3_680.0, None)]) };
    for form in ProfileForm::candidates(Some("Current"), None) {
        let (_, call) = recipient().profiles(&allowance, form).unwrap().limit;
        let period = &call["csChargingProfiles"]["chargingSchedule"]["chargingSchedulePeriod"][0];
        assert_eq!((period["limit"].as_f64(), period["numberPhases"].as_u64()), (Some(16.0), Some(1)));
    }
}

#[test]
fn a_current_is_rounded_down_and_below_six_amperes_is_a_pause() {
    assert_eq!([11_000.0, 4_140.0, 4_139.0].map(|power_w| RateUnit::Amperes.rate(power_w, 3)), [15.9, 6.0, 0.0]);
    assert_eq!(RateUnit::Amperes.rate(3_680.0, 1), 16.0);
}

#[test]
fn a_small_charger_has_three_phases_unless_its_powers_rule_that_out() {
    let phases = |properties: &[(&str, f64)]| {
        let properties = properties.iter().map(|(name, watts)| ((*name).to_owned(), (*watts).into())).collect();
        let twin = Twin { device: Some(Device { properties, ..Device::default() }), ..Twin::default() };
        Allowance::safe(&twin, None).phases
    };
    assert_eq!([3_680.0, 4_140.0, 6_900.0, 7_400.0].map(|watts| phases(&[("powerRating", watts)])), [1, 3, 3, 3]);
    assert_eq!([7_400.0, 11_000.0].map(|watts| phases(&[("powerRating", watts), ("powerMin", 1_380.0)])), [1, 3]);
}
