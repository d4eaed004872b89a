//! Plans when to fill and to empty a store, such as a battery or a tank: dynamic programming over time and level.

/// [`plan`] knows the cost of the future at so many levels.
const PLAN_LEVELS: usize = 41;

/// What can be done in one step. Levels are 0 at the lowest that is allowed, and 1 at the highest.
#[derive(Clone, Copy)]
pub(crate) struct Choice {
    pub(crate) change: f64,
    pub(crate) cost: f64,
}

/// The least cost from some time on, at evenly spaced levels. It is interpolated between them.
#[derive(Clone, Copy)]
pub(crate) struct Future<const LEVELS: usize> {
    costs: [f64; LEVELS],
    /// Of leaving the band by its whole width.
    excess_cost: f64,
}

impl<const LEVELS: usize> Future<LEVELS> {
    /// At the end of a plan, where a full store has this `worth`.
    pub(crate) fn ending(worth: f64, excess_cost: f64) -> Self {
        Self { costs: std::array::from_fn(|index| -worth * Self::level(index)), excess_cost }
    }

    /// The future a step earlier. The `cases` are equally likely, and the choice is made once the case is known.
    pub(crate) fn before(&self, cases: &[Vec<Choice>]) -> Self {
        let total = |level: f64| cases.iter().map(|choices| self.best(level, choices).1).sum::<f64>();
        Self { costs: std::array::from_fn(|index| total(Self::level(index)) / cases.len() as f64), ..*self }
    }

    /// The index of the best choice in the step before this future, and its cost with the future's. Of equal choices, the
    /// first.
    pub(crate) fn best(&self, level: f64, choices: &[Choice]) -> (usize, f64) {
        let mut best = (0, f64::INFINITY);
        for (index, choice) in choices.iter().enumerate() {
            let reached = (level + choice.change).clamp(0.0, 1.0);
            let place = reached * (LEVELS - 1) as f64;
            #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "below the number of levels")]
            let below = (place as usize).min(LEVELS - 2);
            let later = self.costs[below] + (place - below as f64) * (self.costs[below + 1] - self.costs[below]);
            let cost = choice.cost + self.excess_cost * (level + choice.change - reached).abs() + later;
            if cost < best.1 {
                best = (index, cost);
            }
        }
        best
    }

    fn level(index: usize) -> f64 {
        index as f64 / (LEVELS - 1) as f64
    }
}

/// The index of the best choice in each step, from `level` on. `worth` is that of a full store at the end. Where no choice
/// keeps the level within its band, the plan stays as near to it as it can. Each step has at least one choice.
pub(crate) fn plan(mut level: f64, steps: &[Vec<Choice>], worth: f64) -> Vec<usize> {
    let excess_cost =
        1e3 * steps.iter().flatten().fold(worth.abs().max(1e-9), |most, choice| most.max(choice.cost.abs()));
    let mut futures = vec![Future::<PLAN_LEVELS>::ending(worth, excess_cost)];
    for choices in steps.iter().skip(1).rev() {
        futures.push(futures[futures.len() - 1].before(std::slice::from_ref(choices)));
    }
    let choose = |(choices, future): (&Vec<Choice>, &Future<PLAN_LEVELS>)| {
        let (index, _) = future.best(level, choices);
        level = (level + choices[index].change).clamp(0.0, 1.0);
        index
    };
    steps.iter().zip(futures.iter().rev()).map(choose).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_is_filled_in_the_cheapest_steps_that_keep_it_within_its_band() {
        let step = |cost| vec![Choice { change: -0.5, cost: 0.0 }, Choice { change: 0.5, cost }];
        assert_eq!(plan(0.0, &[5.0, 2.0, 1.0, 9.0, 8.0, 7.0].map(step), 0.0), [1, 0, 1, 0, 1, 0]);
        assert_eq!([0.0, 3.0].map(|worth| plan(0.5, &[step(2.0)], worth)), [[0], [1]]);
        assert_eq!(plan(-3.0, &[step(99.0)], 0.0), [1]);
    }
}
