//! The shifts of three receivers in Copenhagen.

use jiff::Timestamp;

use super::*;

/// As cluster version 11 stores it.
const STORED: &str = r#"{"receivers":["a","b","c"],"first_day":"2027-01-04","handover":"08:00","swaps":[{"receiver":"c","days":"2027-01-09..2027-01-10","hours":""}],"country":"DK"}"#;

fn plan() -> DutyPlan {
    DutyPlan::parse(STORED).unwrap()
}

fn with_swap(receiver: &str, days: &str, hours: &str) -> DutyPlan {
    let mut plan = plan();
    plan.swaps.push(PlannedSwap { receiver: receiver.to_owned(), days: days.to_owned(), hours: hours.to_owned() });
    plan
}

fn zone() -> TimeZone {
    TimeZone::get("Europe/Copenhagen").unwrap()
}

fn time(date: &str) -> Time {
    Time(zone().to_timestamp(date.parse().unwrap()).unwrap().as_microsecond())
}

fn shifts(plan: &DutyPlan, from: &str, until: &str) -> Vec<String> {
    described(&Rota::read(plan, Calendar::NONE).unwrap().shifts(time(from)..time(until), &zone()))
}

/// The begin and the call order of each.
fn described(shifts: &[DutyShift]) -> Vec<String> {
    assert!(shifts.windows(2).all(|pair| pair[0].span.end == pair[1].span.start));
    let shown = |shift: &DutyShift| {
        let begin = zone().to_datetime(Timestamp::from_microsecond(shift.span.start.0).unwrap());
        format!("{} {}", begin.strftime("%m-%d %H:%M"), shift.call_order.concat())
    };
    shifts.iter().map(shown).collect()
}

#[test]
fn weeks_take_turns_after_a_gap_and_a_swap_calls_the_replaced_receiver_last() {
    assert_eq!(
        shifts(&plan(), "2027-01-01", "2027-01-27"),
        ["01-01 00:00 ", "01-04 08:00 abc", "01-09 08:00 cba", "01-11 08:00 bca", "01-18 08:00 cab", "01-25 08:00 abc"]
    );
}

#[test]
fn the_later_swap_counts_and_may_leave_a_gap() {
    let plan = with_swap("", "2027-01-09", "22:00..06:00");
    assert_eq!(shifts(&plan, "2027-01-10", "2027-01-11"), ["01-10 00:00 ", "01-10 06:00 cba"]);
}

#[test]
fn one_swap_lasts_from_friday_afternoon_to_monday_morning() {
    let plan = with_swap("a", "2027-01-15T15:00..2027-01-18T08:00", "");
    assert_eq!(shifts(&plan, "2027-01-15", "2027-01-19"), ["01-15 00:00 bca", "01-15 15:00 acb", "01-18 08:00 cab"]);
    assert_eq!(shifts(&plan, "2027-01-18", "2027-01-19"), ["01-18 00:00 acb", "01-18 08:00 cab"]);
    assert_eq!(Rota::read(&plan, Calendar::NONE).unwrap().to_plan(), plan);
}

#[test]
fn a_handover_happens_once_when_the_clocks_change() {
    let plan = DutyPlan { first_day: "2027-03-21".to_owned(), handover: "02:30".to_owned(), ..plan() };
    assert_eq!(shifts(&plan, "2027-03-27", "2027-04-05"), ["03-27 00:00 abc", "03-28 03:30 bca", "04-04 02:30 cab"]);
    assert_eq!(shifts(&plan, "2027-10-30", "2027-11-02"), ["10-30 00:00 bca", "10-31 02:30 cab"]);
}

#[test]
fn a_plan_is_stored_in_its_canonical_form() {
    let typed = DutyPlan { first_day: "2027-1-4".to_owned(), handover: "8".to_owned(), ..plan() };
    assert_eq!(Rota::read(&typed, Calendar::NONE).unwrap().to_plan().encode(), STORED);
}

#[test]
fn a_mistake_names_its_field() {
    for (plan, field) in [
        (DutyPlan { receivers: Vec::new(), ..plan() }, "receivers"),
        (DutyPlan { receivers: vec!["c".to_owned(); 2], ..plan() }, "receivers"),
        (DutyPlan { first_day: "01-04".to_owned(), ..plan() }, "first_day"),
        (DutyPlan { handover: "sunset".to_owned(), ..plan() }, "handover"),
        (with_swap("d", "2027-02-01", ""), "swaps[1]"),
        (with_swap("a", "2027-02-30", ""), "swaps[1]"),
        (with_swap("a", "2027-02-01", "15:00"), "swaps[1]"),
        (with_swap("a", "2027-02-01T15:00..2027-02-01T08:00", ""), "swaps[1]"),
        (with_swap("a", "01-02-27T15:00..03-02-27T08:00", ""), "swaps[1]"),
        (with_swap("a", "2027-02-01T15:00..2027-02-03T08:00", "8..16"), "swaps[1]"),
        (DutyPlan { country: String::new(), ..with_swap("a", "holidays", "") }, "swaps[1]"),
    ] {
        assert_eq!(Rota::read(&plan, Calendar::NONE).unwrap_err().field, field, "{plan:?}");
    }
}

#[test]
fn a_period_in_the_skipped_hour_keeps_its_length() {
    let plan = with_swap("", "2027-03-28T02:30..2027-03-28T03:00", "");
    let shifts = shifts(&plan, "2027-03-28", "2027-03-29");
    assert_eq!(shifts[1], "03-28 03:30 ");
    assert!(shifts[2].starts_with("03-28 04:00"), "{shifts:?}");
}

#[test]
fn a_swap_for_holidays_follows_the_towns_calendar() {
    let swap = PlannedSwap { receiver: "c".to_owned(), days: "holidays".to_owned(), hours: String::new() };
    let plan = DutyPlan { swaps: vec![swap], ..DutyPlan::parse(STORED).unwrap() };
    // Noon on Wednesday, 6 January 2027, which is a holiday in Sweden but not in Denmark.
    let noon = Time(1_799_236_800 * kvarter_conventions::time::SECOND_US);
    let on_duty = |town: &Calendar| {
        let shifts = Rota::read(&plan, town).unwrap().shifts(noon..noon.plus_seconds(1.0), &TimeZone::UTC);
        shifts[0].call_order[0].clone()
    };
    assert_eq!(on_duty(Calendar::NONE), "a");
    assert_eq!(on_duty(&Calendar::of_country("SE")), "c");
    assert_eq!(on_duty(&Calendar::default().with_day(2027, 1, 6)), "c");
}

#[test]
fn a_swap_passes_at_the_handover_after_its_last_day_unless_it_returns_every_year() {
    let passed = |days: &str, now: &str| {
        Rota::read(&with_swap("a", days, ""), Calendar::NONE).unwrap().swap_states(time(now), &zone())[1].passed
    };
    let days = "2027-02-01..2027-02-02";
    assert_eq!(passed(days, "2027-02-01T08:00"), Extent::Nothing);
    assert_eq!(passed(days, "2027-02-03T07:59"), Extent::Part);
    assert_eq!(passed(days, "2027-02-03T08:00"), Extent::All);
    assert_eq!(passed("2027-02-01T15:00..2027-02-01T16:00", "2027-02-01T15:30"), Extent::Part);
    assert_eq!(passed("02-01", "2027-03-01"), Extent::Nothing);
}

#[test]
fn a_swap_is_overridden_where_later_ones_name_another_receiver() {
    let overridden = |swaps: &[(&str, &str)]| {
        let swap = |&(receiver, days): &(&str, &str)| with_swap(receiver, days, "").swaps.remove(1);
        let plan = DutyPlan { swaps: swaps.iter().map(swap).collect(), ..plan() };
        Rota::read(&plan, Calendar::NONE).unwrap().swap_states(time("2027-01-05"), &zone())[0].overridden
    };
    let weekend = ("c", "2027-01-09..2027-01-10");
    assert_eq!(overridden(&[weekend, ("b", "2027-01-11")]), Extent::Nothing);
    assert_eq!(overridden(&[weekend, ("c", "2027-01-10")]), Extent::Nothing);
    assert_eq!(overridden(&[weekend, ("", "2027-01-10T12:00..2027-01-10T13:00")]), Extent::Part);
    assert_eq!(overridden(&[weekend, ("a", "2027-01-09"), ("b", "2027-01-10")]), Extent::All);
    assert_eq!(overridden(&[weekend, ("b", "jan..dec")]), Extent::All);
    assert_eq!(overridden(&[("c", "12-24"), ("b", "2027-12-24")]), Extent::Part);
}

#[test]
fn the_past_follows_the_plan_that_was_in_force_at_each_time() {
    let revision = |since: &str, plan: Option<DutyPlan>| Revision {
        since: time(since),
        rota: plan.map(|plan| Rota::read(&plan, Calendar::NONE).unwrap()),
    };
    let revisions = [
        revision("2027-01-05", Some(plan())),
        revision("2027-01-07", Some(with_swap("b", "2027-01-05..2027-01-07", ""))),
        revision("2027-01-12", None),
        revision("2027-01-13", Some(plan())),
        revision("2027-01-14", Some(with_swap("a", "2027-01-04", ""))),
    ];
    assert_eq!(
        described(&past_shifts(&revisions, &(time("2027-01-01")..time("2027-01-15")), &zone())),
        [
            "01-05 00:00 abc",
            "01-07 00:00 bca",
            "01-08 08:00 abc",
            "01-09 08:00 cba",
            "01-11 08:00 bca",
            "01-12 00:00 ",
            "01-13 00:00 bca"
        ]
    );
}

#[test]
fn a_selection_is_checked_and_is_stored_only_if_there_is_one() {
    assert!(!plan().encode().contains("selection"), "release 0.2.0 would refuse the plan");
    let mut selecting = plan();
    selecting.selection.systems.push("water".to_owned());
    let stored = Rota::read(&selecting, Calendar::NONE).unwrap().to_plan().encode();
    assert_eq!(DutyPlan::parse(&stored).unwrap().selection, selecting.selection);
    selecting.selection.systems.push("watter".to_owned());
    assert_eq!(Rota::read(&selecting, Calendar::NONE).unwrap_err().field, "selection.systems");
}
