//! Ideas from their arrival to their end.

use kvarter_control::kinds::idea_round;
use kvarter_control::test_harness::Harness;

use super::*;

const BENCH: &str = "city/idea-1";
const POND: &str = "city/idea-2";
const ROUND: &str = "city/round-a";

fn publish(town: &mut Harness, name: &str, title: &str) {
    town.register::<Idea>(name, None);
    town.set(name, idea::TITLE, title);
}

fn town() -> Harness {
    let mut town = Harness::new::<Ideas>();
    publish(&mut town, BENCH, "Bench");
    publish(&mut town, POND, "Pond");
    town
}

fn put_on_ballot(town: &mut Harness, name: &str, cost: i64) {
    town.set(name, idea::COST, cost);
    town.set(name, idea::ROUND, ROUND);
}

fn town_with_round() -> Harness {
    let mut town = town();
    town.register::<IdeaRound>(ROUND, None);
    town.set(ROUND, idea_round::BUDGET, 100);
    town.set(ROUND, idea_round::KEY_STATE, idea_round::KeyState::Escrowed);
    town.set(ROUND, idea_round::STATUS, idea_round::Status::Open);
    put_on_ballot(&mut town, BENCH, 40);
    put_on_ballot(&mut town, POND, 90);
    town
}

/// Also after a crash.
fn stages_after(town: &mut Harness, days: u64) -> [Status; 2] {
    town.restart();
    town.run_after(Duration::from_hours(24 * days));
    town.run_after(Ideas::PERIOD);
    [BENCH, POND].map(|name| town.in_force(name, idea::STATUS).unwrap())
}

#[test]
fn a_wrong_clock_neither_expires_an_idea_nor_extends_its_deadline() {
    let year = Duration::from_hours(365 * 24);
    let mut town = town();
    town.run();
    town.jump(year);
    publish(&mut town, "city/idea-3", "Tree");
    assert_eq!(stages_after(&mut town, 0), [Status::Support; 2]);
    town.turn_back(year);
    town.run();
    assert_eq!(town.in_force("city/idea-3", idea::SUPPORT_UNTIL), town.in_force(BENCH, idea::SUPPORT_UNTIL));
    assert_eq!(stages_after(&mut town, 365), [Status::Expired; 2]);
    town.confirmed = Some(kvarter_control::Time(0));
    assert_eq!(stages_after(&mut town, 0), [Status::Expired; 2], "after the start of a node");
}

#[test]
fn changed_settings_do_not_affect_the_support_and_answer_terms_of_existing_ideas() {
    let mut town = town();
    assert_eq!(stages_after(&mut town, 0), [Status::Support; 2]);
    town.configure(ideas::SUPPORT_NEEDED, 500);
    town.configure(ideas::SUPPORT_DAYS, 1);
    town.set(BENCH, idea::SUPPORTERS, 50);
    town.set(POND, idea::SUPPORTERS, 49);
    assert_eq!(stages_after(&mut town, 89), [Status::Review, Status::Support]);
    assert_eq!(stages_after(&mut town, 29), [Status::Review, Status::Expired]);
    assert_eq!(town.metric(ideas::OVERDUE_ANSWERS), Some(0));
    stages_after(&mut town, 3);
    assert_eq!(town.metric(ideas::OVERDUE_ANSWERS), Some(1));
    town.set(BENCH, idea::COST, 40);
    assert_eq!(stages_after(&mut town, 0), [Status::Ready, Status::Expired]);
    assert_eq!(town.metric(ideas::OVERDUE_ANSWERS), Some(0));
}

#[test]
fn a_round_without_its_key_is_counted_until_the_round_ends() {
    let mut town = town_with_round();
    town.set(ROUND, idea_round::KEY_STATE, idea_round::KeyState::Missing);
    for (status, rounds) in [(idea_round::Status::Closed, 1), (idea_round::Status::Cancelled, 0)] {
        town.set(ROUND, idea_round::STATUS, status);
        stages_after(&mut town, 0);
        assert_eq!(town.metric(ideas::ROUNDS_WITHOUT_KEY), Some(rounds));
    }
}

#[test]
fn a_round_opens_only_once_the_portal_has_an_escrow_or_declines_one() {
    for accepted in [idea_round::KeyState::Escrowed, idea_round::KeyState::Waived] {
        let mut town = town_with_round();
        town.set(ROUND, idea_round::KEY_STATE, idea_round::KeyState::Unescrowed);
        assert_eq!(stages_after(&mut town, 0), [Status::Ready; 2]);
        assert_eq!(town.metric(ideas::ROUNDS_WITHOUT_ESCROW), Some(1));
        assert_eq!(town.problem(), "", "the portal may not have seen the round yet");
        town.run_after(Duration::from_mins(1));
        assert!(town.problem().contains("kvarter vote escrow"), "{}", town.problem());
        town.set(ROUND, idea_round::KEY_STATE, accepted);
        assert_eq!(stages_after(&mut town, 0), [Status::Voting; 2]);
        assert_eq!(town.metric(ideas::ROUNDS_WITHOUT_ESCROW), Some(0));
    }
}

#[test]
fn the_result_funds_ideas_and_each_counts_once() {
    let mut town = town_with_round();
    assert_eq!(stages_after(&mut town, 0), [Status::Voting; 2]);
    town.set(ROUND, idea_round::STATUS, idea_round::Status::Counted);
    town.set(ROUND, idea_round::WINNERS, "1");
    town.set(ROUND, idea_round::VOTERS, 4);
    town.set(ROUND, idea_round::SATISFIED_VOTERS, 3);
    assert_eq!(stages_after(&mut town, 0), [Status::Funded, Status::Unfunded]);
    town.set(POND, idea::ROUND, "city/round-b");
    for status in [Status::Done, Status::Funded, Status::Done] {
        town.set(BENCH, idea::STATUS, status);
        assert_eq!(stages_after(&mut town, 0), [status, Status::Ready]);
    }
    let counters = [ideas::RECEIVED_IDEAS, ideas::FUNDED_IDEAS, ideas::COMPLETED_IDEAS];
    assert_eq!(counters.map(|counter| town.metric(counter).unwrap()), [2, 1, 1]);
    assert_eq!(town.metric(ideas::SATISFIED_SHARE), Some(75.0));
}

#[test]
fn a_cancelled_round_frees_its_ideas() {
    let mut town = town_with_round();
    stages_after(&mut town, 0);
    town.set(ROUND, idea_round::STATUS, idea_round::Status::Cancelled);
    assert_eq!(stages_after(&mut town, 0), [Status::Ready; 2]);
}

#[test]
fn a_round_that_cannot_open_explains_why() {
    let mut town = town_with_round();
    town.set(POND, idea::COST, 101);
    assert_eq!(stages_after(&mut town, 0), [Status::Ready; 2]);
    assert!(town.problem().contains("idea-2 costs more than the budget"), "{}", town.problem());
    town.set(POND, idea::COST, 100);
    for name in (3..300).map(|number| format!("city/idea-{number}")) {
        publish(&mut town, &name, &"x".repeat(40));
        put_on_ballot(&mut town, &name, 1);
    }
    assert_eq!(stages_after(&mut town, 0), [Status::Ready; 2]);
    assert!(town.problem().contains("fewer ideas"), "{}", town.problem());
}

#[test]
fn the_service_and_the_page_agree_on_whether_an_idea_fits_a_round() {
    let examples = include_str!("../../../../node/tests/shared-rules.json");
    for example in serde_json::from_str::<serde_json::Value>(examples).unwrap()["ideas"].as_array().unwrap() {
        let mut town = town_with_round();
        town.set(ROUND, idea_round::BUDGET, example["budget"].as_i64().unwrap());
        town.set(ROUND, idea_round::CURRENCY, example["round_currency"].as_str().unwrap());
        town.set(POND, idea::COST, example["cost"].as_i64().unwrap());
        town.set(POND, idea::CURRENCY, example["currency"].as_str().unwrap());
        assert_eq!(example["fits"], stages_after(&mut town, 0) == [Status::Voting; 2], "{example}");
    }
}
