//! An open round whose budget, costs and ideas somebody changes in each step.

use kvarter_control::kinds::{Idea, IdeaRound, idea, idea_round};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::HOUR;

use super::Plant;

const ROUND: &str = "city/round-a";

pub(super) struct Staff {
    steps: i64,
}

impl Plant for Staff {
    const RULE: &str = "The ballot and its budget stay as they were when the round opened.";
    const STEPS_BEFORE_FAULT: usize = 2;
    const STEPS_WITH_FAULT: usize = 2;

    fn build(harness: &mut Harness) -> Self {
        harness.register::<IdeaRound>(ROUND, None);
        harness.set(ROUND, idea_round::KEY_STATE, idea_round::KeyState::Escrowed);
        harness.set(ROUND, idea_round::STATUS, idea_round::Status::Open);
        harness.register::<Idea>("city/idea-0", None);
        harness.set("city/idea-0", idea::STATUS, idea::Status::Done);
        Self { steps: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        self.steps += 1;
        harness.advance(HOUR);
        harness.set(ROUND, idea_round::BUDGET, 100 * self.steps);
        harness.register::<Idea>(&format!("city/idea-{}", self.steps), None);
        for name in harness.names::<Idea>() {
            harness.set(&name, idea::TITLE, &format!("Bench {}", self.steps));
            harness.set(&name, idea::COST, 10 * self.steps);
            harness.set(&name, idea::ROUND, ROUND);
        }
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        match harness.reported(ROUND, idea_round::BALLOT).zip(harness.reported(ROUND, idea_round::BALLOT_BUDGET)) {
            Some((r#"["1","Bench 1",10]"#, 100)) => Ok(()),
            other => Err(format!("the ballot is {other:?}")),
        }
    }
}
