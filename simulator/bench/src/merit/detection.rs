//! Scores alarms against planted events, and tunes fixed thresholds by that score. Time is counted in steps.
use std::iter::Sum;
use std::ops::Range;

/// For each step, whether a device's alarm is active.
pub(super) type Alarm = Vec<bool>;

/// What has really happened at one device.
#[derive(Clone, Debug, Default)]
pub(super) struct Truth {
    /// An event is found if an alarm is raised in these steps. One that was active before tells nobody about it.
    pub(super) events: Vec<Range<usize>>,
    /// Further steps in which a new alarm is not false.
    pub(super) excused: Vec<Range<usize>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Score {
    pub(super) events: f64,
    pub(super) found: f64,
    /// Of all found events together, with the step of the alarm.
    delay_steps: f64,
    pub(super) alarms: f64,
    pub(super) false_alarms: f64,
}

impl Truth {
    /// Nothing before the step `first` counts.
    pub(super) fn score(&self, alarm: &[bool], first: usize) -> Score {
        let raised: Vec<usize> = (first.max(1)..alarm.len()).filter(|step| alarm[*step] && !alarm[step - 1]).collect();
        let is_false = |step: &&usize| !self.events.iter().chain(&self.excused).any(|steps| steps.contains(*step));
        let false_alarms = raised.iter().filter(is_false).count() as f64;
        let mut score = Score { alarms: raised.len() as f64, false_alarms, ..Score::default() };
        for event in self.events.iter().filter(|event| event.start >= first) {
            score.events += 1.0;
            if let Some(step) = raised.iter().find(|step| event.contains(*step)) {
                score.found += 1.0;
                score.delay_steps += (step - event.start + 1) as f64;
            }
        }
        score
    }
}

impl Score {
    /// What thresholds are tuned for: a false alarm costs as much as a missed event.
    pub(super) fn net(self) -> f64 {
        self.found - self.false_alarms
    }

    pub(super) fn mean_delay_steps(self) -> f64 {
        self.delay_steps / self.found.max(1.0)
    }
}

impl Sum for Score {
    fn sum<I: Iterator<Item = Self>>(scores: I) -> Self {
        scores.fold(Self::default(), |sum, score| Self {
            events: sum.events + score.events,
            found: sum.found + score.found,
            delay_steps: sum.delay_steps + score.delay_steps,
            alarms: sum.alarms + score.alarms,
            false_alarms: sum.false_alarms + score.false_alarms,
        })
    }
}

/// An alarm that is raised when a condition is met `in_a_row` times, and stays for `hold` steps from the last such one.
/// Steps without a reading are `None`, and do not interrupt a row.
pub(super) fn alarm(conditions: impl Iterator<Item = Option<bool>>, in_a_row: usize, hold: usize) -> Alarm {
    let mut row = 0;
    let mut active_until = 0;
    let is_active = |(step, condition): (usize, Option<bool>)| {
        if let Some(is_met) = condition {
            row = if is_met { row + 1 } else { 0 };
            if row >= in_a_row {
                active_until = step + hold;
            }
        }
        step < active_until
    };
    conditions.enumerate().map(is_active).collect()
}

/// The rule with the highest merit; of equal ones, the last.
pub(super) fn best<Rule: Copy>(rules: impl IntoIterator<Item = Rule>, merit: impl Fn(Rule) -> f64) -> Rule {
    let rated = rules.into_iter().map(|rule| (merit(rule), rule));
    rated.max_by(|(one, _), (other, _)| one.total_cmp(other)).expect("there are rules").1
}

/// The seed of the town on which thresholds are tuned.
pub(super) fn tuning_seed(seed: u64) -> u64 {
    seed.wrapping_add(1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_is_found_only_by_an_alarm_that_is_raised_during_it() {
        let conditions = "0110000111111100101-1".chars().map(|sign| (sign != '-').then_some(sign == '1'));
        let truth = Truth { events: vec![7..9, 11..13], excused: vec![15..17, 19..21] };
        let score = truth.score(&alarm(conditions, 2, 1), 0);
        assert_eq!(score, Score { events: 2.0, found: 1.0, delay_steps: 2.0, alarms: 3.0, false_alarms: 1.0 });
    }
}
