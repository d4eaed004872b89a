//! Elections that were counted by hand, and the skipping of counts against making all of them.

use super::*;
use crate::Project;

fn election(budget: f64, costs: &[f64], ballots: &[&[usize]]) -> Election {
    let project = |(index, &cost): (usize, _)| Project { id: index.to_string(), name: String::new(), cost };
    let ballots = ballots.iter().map(|ballot| ballot.to_vec()).collect();
    Election { budget, projects: costs.iter().enumerate().map(project).collect(), ballots }
}

#[test]
fn a_minority_gets_its_share_and_a_lost_project_shows_where_its_funds_went() {
    let outcome = election(90.0, &[40.0, 50.0, 30.0], &[&[0, 1], &[0, 1], &[2]]).count();
    assert_eq!(outcome.winners, [0, 2]);
    assert_eq!((outcome.purse, outcome.spent, outcome.satisfied_voters), (44.0, 70.0, 3));
    assert_eq!(outcome.tallies[0].verdict, Verdict::Won { funds: 88.0, price: 20.0 });
    assert_eq!(outcome.tallies[1].verdict, Verdict::Lost { funds: 48.0, spent_on: Some(0) });
}

#[test]
fn ties_go_to_more_votes_then_to_the_lower_cost_then_to_the_first_id() {
    // The first purchase empties three purses, which leaves the last voter alone with both other projects.
    assert_eq!(election(40.0, &[30.0, 9.0, 10.0], &[&[0], &[0], &[0, 2], &[1, 2]]).count().winners, [0, 2]);
    for cost in 51..100 {
        let costs = [100.0, f64::from(cost), f64::from(cost)];
        assert_eq!(election(100.0, &costs, &[&[0, 1, 2][..]; 7]).count().winners, [1]);
    }
}

#[test]
fn a_project_needs_a_vote_and_may_cost_nothing_or_the_whole_budget() {
    assert!(election(10.0, &[0.0, 1.0], &[]).count().winners.is_empty());
    assert_eq!(election(0.3, &[0.1, 0.2, 0.0, 0.0, 1e12], &[&[0, 1, 2, 4], &[]]).count().winners, [2, 0, 1]);
}

#[test]
fn a_huge_budget_with_few_voters_needs_few_counts() {
    assert_eq!(election(9e11, &[4e11, 5e11, 3e11], &[&[0, 1], &[0, 1], &[2]]).count().winners, [0, 2]);
}

#[test]
fn skipping_counts_changes_no_outcome() {
    let mut state = 1_u32;
    let mut below = |limit: u32| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 16) % limit
    };
    for _ in 0..3_000 {
        let costs: Vec<_> = (0..8).map(|_| f64::from(100 * below(15))).collect();
        let mut election = election(f64::from(100 * (1 + below(50))), &costs, &[]);
        election.ballots = (0..=below(12)).map(|_| (0..8).filter(|_| below(3) == 0).collect()).collect();
        let electorate = Electorate::new(&election);
        let share = election.budget / election.ballots.len() as f64;
        let counts = (0..5_000).map(|added| electorate.count(share + f64::from(added)));
        let last = counts.take_while(|count| count.spent <= election.budget).last().unwrap();
        let mut expected = electorate.explain(&last).winners;
        let mut winners = election.count().winners;
        expected.sort_unstable();
        winners.sort_unstable();
        assert_eq!(winners, expected, "{election:?}");
    }
}
