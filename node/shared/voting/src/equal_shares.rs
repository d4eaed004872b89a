//! The Method of Equal Shares (Peters, Pierczyński and Skowron 2021) with cost utilities and the completion "add 1".
//!
//! Each voter has a purse, and supporters buy projects together. The count is repeated with purses that are one unit
//! larger, and the last outcome before the first that overspends stands. The rest is not filled up by votes.
//!
//! Larger purses can buy less, so a binary search would be wrong. Instead, each count follows how its amounts grow
//! with the purse, and the counts that must have the same winners are skipped.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Ballot, Election};

/// Prices with a smaller relative difference are equal, so that rounding decides no tie.
const TOLERANCE: f64 = 1e-10;
/// The same for a sum of decimal costs.
const SUM_TOLERANCE: f64 = 1e-14;
/// The part of a horizon that is skipped; the rest allows for rounding.
const SKIPPED_SHARE: f64 = 0.99;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// Indexes of projects, in the order of purchase.
    pub winners: Vec<usize>,
    pub spent: f64,
    /// What each voter had in the count that stands.
    pub purse: f64,
    pub voters: usize,
    /// Voters who approve a winner.
    pub satisfied_voters: usize,
    /// For each project.
    pub tallies: Vec<Tally>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Tally {
    pub votes: usize,
    pub verdict: Verdict,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Verdict {
    /// Its supporters had `funds` at its turn. Each paid `price`, or all that they had.
    Won { funds: f64, price: f64 },
    /// Its supporters had `funds` at the end. They had paid most for the project `spent_on`.
    Lost { funds: f64, spent_on: Option<usize> },
}

impl Election {
    /// Ties go to more votes, then to the lower cost, then to the id that is first as a text.
    pub fn count(&self) -> Outcome {
        let electorate = Electorate::new(self);
        let share = self.budget / self.ballots.len().max(1) as f64;
        let mut added = 0.0;
        let mut count = electorate.count(share);
        while count.purchases.len() < electorate.candidates.len() {
            added += (count.horizon.min(self.budget) * SKIPPED_SHARE).floor().max(1.0);
            let next = electorate.count(share + added);
            if next.spent > self.budget * (1.0 + SUM_TOLERANCE) {
                break;
            }
            count = next;
            // Nobody's purse limits a purchase that fits the budget any more.
            if count.purse > self.budget {
                break;
            }
        }
        electorate.explain(&count)
    }
}

/// Money, and by how much it grows with each unit that is added to all purses.
#[derive(Clone, Copy, Default)]
struct Amount {
    value: f64,
    slope: f64,
}

impl Amount {
    fn fixed(value: f64) -> Self {
        Self { value, slope: 0.0 }
    }

    fn plus(self, factor: f64, other: Self) -> Self {
        Self { value: self.value + factor * other.value, slope: self.slope + factor * other.slope }
    }

    fn times(self, factor: f64) -> Self {
        Self::default().plus(factor, self)
    }

    fn is_below(self, other: Self) -> bool {
        self.value < other.value * (1.0 - TOLERANCE)
    }

    fn at_most(self, limit: Self) -> Self {
        if self.is_below(limit) { self } else { limit }
    }

    /// The units that can be added to all purses before this amount overtakes `higher`.
    fn horizon(self, higher: Self) -> f64 {
        let gain = self.slope - higher.slope;
        if gain > TOLERANCE { (higher.value - self.value) / gain } else { f64::INFINITY }
    }
}

/// Voters with the same ballot are one group.
struct Electorate<'a> {
    election: &'a Election,
    votes: Vec<usize>,
    group_count: usize,
    /// For each project, the indexes and sizes of the groups that approve it.
    supporters: Vec<Vec<(usize, f64)>>,
    /// The projects with a vote, in the order that breaks ties.
    candidates: Vec<usize>,
}

/// A project, and the most that one supporter pays for it.
#[derive(Clone, Copy)]
struct Offer {
    project: usize,
    price: Amount,
}

struct Count {
    purse: f64,
    purchases: Vec<Offer>,
    spent: f64,
    /// Purses that are larger by less than this buy the same.
    horizon: f64,
}

impl<'a> Electorate<'a> {
    fn new(election: &'a Election) -> Self {
        let projects = &election.projects;
        let mut groups = BTreeMap::<&Ballot, f64>::new();
        for ballot in &election.ballots {
            *groups.entry(ballot).or_default() += 1.0;
        }
        let mut supporters = vec![Vec::new(); projects.len()];
        for (group, (ballot, size)) in groups.iter().enumerate() {
            for project in *ballot {
                supporters[*project].push((group, *size));
            }
        }
        let votes = election.votes();
        let mut candidates: Vec<_> = (0..projects.len()).filter(|project| votes[*project] > 0).collect();
        candidates.sort_by(|&one, &other| {
            let by_cost = projects[one].cost.total_cmp(&projects[other].cost);
            votes[other].cmp(&votes[one]).then(by_cost).then(projects[one].id.cmp(&projects[other].id))
        });
        Self { election, votes, group_count: groups.len(), supporters, candidates }
    }

    fn cost(&self, project: usize) -> f64 {
        self.election.projects[project].cost
    }

    /// The part of the cost that one supporter pays at most. The lowest wins.
    fn burden(&self, offer: Offer) -> Amount {
        let cost = self.cost(offer.project);
        if cost > 0.0 { offer.price.times(1.0 / cost) } else { Amount::default() }
    }

    fn count(&self, purse: f64) -> Count {
        let mut count = Count { purse, purchases: Vec::new(), spent: 0.0, horizon: f64::INFINITY };
        let mut purses = vec![Amount { value: purse, slope: 1.0 }; self.group_count];
        let even_price = |project| Amount::fixed(self.cost(project) / self.votes[project] as f64);
        let mut offers: Vec<_> =
            self.candidates.iter().map(|&project| Offer { project, price: even_price(project) }).collect();
        while let Some(best) = self.take_best(&mut offers, &purses) {
            if count.horizon > 1.0 {
                count.horizon = count.horizon.min(self.horizon_of_price(best, &purses));
            }
            if count.horizon > 1.0 && self.cost(best.project) > 0.0 {
                count.horizon = count.horizon.min(self.horizon_of_rivals(&offers, self.burden(best), &purses));
            }
            self.pay(best, &mut purses);
            count.spent += self.cost(best.project);
            count.purchases.push(best);
        }
        count.horizon = count.horizon.min(self.horizon_of_rivals(&offers, Amount::fixed(1.0), &purses));
        count
    }

    /// Prices only rise, so an offer whose old price cannot win needs no new one.
    fn take_best(&self, offers: &mut Vec<Offer>, purses: &[Amount]) -> Option<Offer> {
        let mut best = None;
        let mut lowest = Amount::fixed(f64::INFINITY);
        for (index, offer) in offers.iter_mut().enumerate() {
            if self.burden(*offer).is_below(lowest) {
                offer.price = self.price(*offer, purses);
            }
            if self.burden(*offer).is_below(lowest) {
                lowest = self.burden(*offer);
                best = Some(index);
            }
        }
        best.map(|index| offers.remove(index))
    }

    /// Raises an old price until it covers the cost; to infinity if the supporters have too little.
    fn price(&self, Offer { project, mut price }: Offer, purses: &[Amount]) -> Amount {
        loop {
            let mut unpaid = Amount::fixed(self.cost(project));
            let mut full_payers = 0.0;
            for &(group, size) in &self.supporters[project] {
                if purses[group].is_below(price) {
                    unpaid = unpaid.plus(-size, purses[group]);
                } else {
                    full_payers += size;
                }
            }
            if full_payers == 0.0 {
                return Amount::fixed(f64::INFINITY);
            }
            let raised = unpaid.times(1.0 / full_payers);
            if raised.value <= price.value {
                return raised;
            }
            price = raised;
        }
    }

    fn pay(&self, offer: Offer, purses: &mut [Amount]) {
        for &(group, _) in &self.supporters[offer.project] {
            purses[group] = purses[group].plus(-1.0, purses[group].at_most(offer.price));
        }
    }

    /// What the supporters of `project` have, if each gives at most `limit`.
    fn funds(&self, project: usize, limit: Amount, purses: &[Amount]) -> Amount {
        self.supporters[project]
            .iter()
            .fold(Amount::default(), |sum, &(group, size)| sum.plus(size, purses[group].at_most(limit)))
    }

    /// Up to here the same supporters pay the full price, so all amounts stay linear.
    fn horizon_of_price(&self, Offer { project, price }: Offer, purses: &[Amount]) -> f64 {
        let purses = self.supporters[project].iter().map(|(group, _)| purses[*group]);
        let horizons =
            purses.map(|purse| if purse.is_below(price) { purse.horizon(price) } else { price.horizon(purse) });
        horizons.fold(f64::INFINITY, f64::min)
    }

    /// Up to here no rival can be bought with `burden`. Funds are concave in the purse, so their slope bounds them.
    fn horizon_of_rivals(&self, rivals: &[Offer], burden: Amount, purses: &[Amount]) -> f64 {
        let horizons = rivals.iter().map(|rival| {
            let cost = self.cost(rival.project);
            self.funds(rival.project, burden.times(cost), purses).horizon(Amount::fixed(cost))
        });
        horizons.fold(f64::INFINITY, f64::min)
    }

    /// Repeats the purchases of `count`, and follows the funds of each project.
    fn explain(&self, count: &Count) -> Outcome {
        let mut purses = vec![Amount::fixed(count.purse); self.group_count];
        let unspent =
            |&votes| Tally { votes, verdict: Verdict::Lost { funds: votes as f64 * count.purse, spent_on: None } };
        let mut tallies: Vec<_> = self.votes.iter().map(unspent).collect();
        let mut largest_payments = vec![count.purse * TOLERANCE.sqrt(); tallies.len()];
        for purchase in &count.purchases {
            self.pay(*purchase, &mut purses);
            for (project, tally) in tallies.iter_mut().enumerate() {
                let Verdict::Lost { funds, spent_on } = &mut tally.verdict else { continue };
                if project == purchase.project {
                    tally.verdict = Verdict::Won { funds: *funds, price: purchase.price.value };
                    continue;
                }
                let left = self.funds(project, Amount::fixed(f64::INFINITY), &purses).value.max(0.0);
                if *funds - left > largest_payments[project] {
                    largest_payments[project] = *funds - left;
                    *spent_on = Some(purchase.project);
                }
                *funds = left;
            }
        }
        let has_won = |project: &usize| matches!(tallies[*project].verdict, Verdict::Won { .. });
        Outcome {
            winners: count.purchases.iter().map(|purchase| purchase.project).collect(),
            spent: count.spent,
            purse: count.purse,
            voters: self.election.ballots.len(),
            satisfied_voters: self.election.ballots.iter().filter(|ballot| ballot.iter().any(has_won)).count(),
            tallies,
        }
    }
}

#[cfg(test)]
mod tests;
