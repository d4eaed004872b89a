//! What is shown about a trial in each state.

use kvarter_api::v1::TrialAnnouncement;
use kvarter_documents::trial::test_harness::finished;

use super::*;

fn trial(state: TrialState, result: Option<TrialResult>) -> Trial {
    let plan =
        TrialPlan { pairs: 28, measured_days: 1, main_measure: TrialMeasure::Energy.into(), ..TrialPlan::default() };
    let block = TrialBlock { marks: vec![TrialMark::NoData.into()], left_out: true, ..TrialBlock::default() };
    Trial { plan: Some(plan), state: state.into(), blocks: vec![block], result, ..Trial::default() }
}

#[test]
fn an_unfinished_trial_is_shown_as_having_no_result() {
    for state in [TrialState::Waiting, TrialState::Running, TrialState::Stopped] {
        let shown = with_state(&trial(state, None), &Kind::default(), true);
        assert!(shown.lines().next().unwrap().contains(": no result"), "{shown}");
        assert!(
            shown.contains("1 block with long gaps, or missing or faulty readings\n")
                && shown.contains("that leaves out 1 pair")
                && !shown.contains("GAIN"),
            "{shown}"
        );
    }
}

#[test]
fn a_result_without_a_difference_has_its_interval_and_no_amount() {
    let gain = TrialGain {
        measure: TrialMeasure::Energy.into(),
        per_day: 2.0,
        low_per_day: -0.5,
        high_per_day: 4.5,
        baseline_per_day: 80.0,
    };
    let verdict = TrialVerdict::NoDifference.into();
    let result = TrialResult { verdict, gains: vec![gain], ..TrialResult::default() };
    let ended = trial(TrialState::Finished, Some(result));
    assert_eq!(outcome(&ended), "no difference was shown (-0.500 to 4.50 kWh a day)");
    let shown = with_state(&ended, &Kind::default(), false);
    assert!(shown.contains("money, since too few pairs had prices"), "{shown}");
    assert!(shown.ends_with("energy         no difference shown  -0.500 to 4.50 kWh  -                -"), "{shown}");
}

#[test]
fn a_start_lists_the_meters_with_the_largest_use_first() {
    let used = |meter: &str, kwh: f64| TrialMeterUse { meter: meter.to_owned(), kwh_per_day: Some(kwh) };
    let rows = uses(&[used("a/small", 19.0), used("a/large", 19_000.0)]);
    let rows: Vec<&str> = rows.iter().map(|line| line.trim()).collect();
    assert_eq!(rows, ["use now   19019 kWh a day", "a/large: 19000 kWh a day", "a/small: 19 kWh a day"]);
}

#[test]
fn money_without_a_difference_beside_a_gain_of_energy_is_explained() {
    let mut ended = finished();
    assert!(!with_state(&ended, &Kind::default(), false).contains("no difference"));
    ended.result.as_mut().unwrap().gains[1].low_per_day = -1.0;
    let shown = with_state(&ended, &Kind::default(), false);
    assert!(shown.contains("For cost of energy, no difference was shown"), "{shown}");
    assert!(shown.contains("25 kWh") && !shown.contains("5 EUR") && !shown.contains("40 EUR"), "{shown}");
}

#[test]
fn a_gain_has_three_digits_and_money_has_cents() {
    let mut ended = finished();
    let gains = &mut ended.result.as_mut().unwrap().gains;
    gains[0].per_day = 26.64;
    gains[1].per_day = 0.493;
    let shown = with_state(&ended, &Kind::default(), false);
    assert!(shown.contains("26.6 kWh") && shown.contains("0.49 EUR"), "{shown}");
}

#[test]
fn an_announcement_explains_why_it_is_cautious() {
    let mut waiting = trial(TrialState::Waiting, None);
    let announcement = TrialAnnouncement { history_days: 7, ..TrialAnnouncement::default() };
    waiting.plan.as_mut().unwrap().announcement = Some(announcement);
    let shown = plan(&waiting).join("\n");
    assert!(shown.contains("cautious: it rests on 7 days of history"), "{shown}");
}

#[test]
fn too_few_pairs_come_with_their_number_and_advice() {
    let mut ended = finished();
    let verdict = TrialVerdict::TooFewPairs.into();
    ended.result = Some(TrialResult { verdict, pairs_used: 3, ..TrialResult::default() });
    let shown = with_state(&ended, &Kind::default(), false);
    assert!(shown.contains("3 of 4 pairs could be measured, and a result needs 5."), "{shown}");
    assert!(shown.contains("meters (quay/cabinet), and start a trial with more weeks"), "{shown}");
}

#[test]
fn a_running_trial_reports_when_it_has_lost_too_many_pairs() {
    for (pairs, is_lost) in [(5, true), (6, false)] {
        let mut running = trial(TrialState::Running, None);
        running.plan.as_mut().unwrap().pairs = pairs;
        let shown = with_state(&running, &Kind::default(), false);
        assert_eq!(shown.contains("At most"), is_lost, "{shown}");
    }
}

#[test]
fn a_start_reports_when_few_pairs_are_to_spare() {
    let mut waiting = trial(TrialState::Waiting, None);
    assert_eq!(tightness(&waiting), None);
    waiting.plan.as_mut().unwrap().pairs = 7;
    assert!(tightness(&waiting).unwrap().contains("to spare  2 of 7 pairs"));
}
