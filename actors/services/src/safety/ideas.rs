//! An open round whose budget, costs and ideas somebody changes in each step.

use std::time::Duration;

use kvarter_control::kinds::{Idea, IdeaRound, idea, idea_round};
use kvarter_control::test_harness::Harness;

use super::{Plant, SafetyRule};

const ROUND: &str = "city/round-a";

pub(super) const RULE: SafetyRule = SafetyRule {
    text: "The ballot and its budget stay as they were when the round opened.",
    plant: Staff::build,
    steps_before_fault: 2,
    steps_with_fault: 2,
    undetectable: &[],
};

struct Staff {
    steps: i64,
}

impl Staff {
    fn build(harness: &mut Harness) -> Box<dyn Plant> {
        harness.register::<IdeaRound>(ROUND, None);
        harness.set(ROUND, idea_round::STATUS, idea_round::Status::Open);
        harness.register::<Idea>("city/idea-0", None);
        harness.set("city/idea-0", idea::STATUS, idea::Status::Done);
        Box::new(Self { steps: 0 })
    }
}

impl Plant for Staff {
    fn step(&mut self, harness: &mut Harness) {
        self.steps += 1;
        harness.advance(Duration::from_hours(1));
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
