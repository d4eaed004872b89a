//! The smallest gain that a trial is likely to show, from pairs of blocks in the meters' history.

use std::collections::BTreeSet;

use jiff::tz::TimeZone;
use kvarter_control::{Time, mean};
use serde::{Deserialize, Serialize};

use crate::account::{Account, Day};
use crate::analysis::{pairs, thousandths};
use crate::regression::{Pair, adjust};
use crate::student::student;
use crate::{Ledger, MeterHistory, PAIRS_MIN, Quantity, TrialPlan, calendar};

/// Older readings say little about the coming weeks.
const HISTORY_DAYS_MAX: u32 = 84;

/// The history must have the usable days of this many pairs.
const HISTORY_PAIRS_MIN: u32 = 2;

/// The chance of showing the announced gain, if the use varies as it did. The promise is 80 %, since seasons, steps in the
/// use and gaps often make it vary more.
const POWER: f64 = 0.95;

/// A history of n pairs may have been calm by chance, so the gain grows by this ÷ n. It approximates the noncentral t.
const SHORT_HISTORY: f64 = 1.4;

/// The use may change once during a trial, as when lamps are replaced. One pair then differs by this share of the use.
const STEP: f64 = 0.3;

/// The mean fourth power of a normal distribution, in squared variances.
const NORMAL_KURTOSIS: f64 = 3.0;

/// At most this share of the pairs is expected to count.
const PAIRS_KEPT: f64 = 0.9;

/// A gain of this size is shown in at least four of five trials.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Announcement {
    /// The plan's main quantity, or energy if the history has too few prices.
    pub quantity: Quantity,
    pub per_day: f64,
    /// The gain as a share of the use in the history. `None`: that was not above zero.
    pub percent: Option<f64>,
    /// The days of history on which it rests.
    pub history_days: u32,
}

/// Why the meters' history does not say how small a gain a trial could show.
#[derive(Clone, Copy, Debug, PartialEq, thiserror::Error)]
pub enum AnnounceError {
    #[error(
        "the meters' history has {days} of the {days_min} usable days that are needed. A day is usable if it has hourly \
         readings, and is in two consecutive blocks without long gaps: wait for more, or use `kvarter import readings`"
    )]
    ShortHistory { days: u32, days_min: u32 },
    #[error(
        "gaps spoil {lost_percent:.0} % of the pairs of blocks in the meters' history. At that rate the trial may end \
         without a result, which needs {PAIRS_MIN} pairs: repair the meters, or choose at least {weeks_min} weeks"
    )]
    Gaps { lost_percent: f64, weeks_min: u32 },
}

impl TrialPlan {
    /// The days of history that [`announce`] uses at most.
    pub fn history_days_max(&self) -> u32 {
        HISTORY_DAYS_MAX.max(2 * self.history_days_min())
    }

    fn history_days_min(&self) -> u32 {
        2 * self.block_days() * HISTORY_PAIRS_MIN
    }
}

/// The history ends with the latest reading, whenever that was.
pub fn announce(plan: &TrialPlan, history: &MeterHistory, zone: &TimeZone) -> Result<Announcement, AnnounceError> {
    let latest = history.counters.iter().filter_map(|counter| counter.readings.last()).map(|last| last.time).max();
    let latest = latest.ok_or(AnnounceError::ShortHistory { days: 0, days_min: plan.history_days_min() })?;
    let end = calendar::next_noon(latest, zone);
    let placebo_pairs = plan.history_days_max() / (2 * plan.block_days());
    let placebo = TrialPlan { pairs: u16::try_from(placebo_pairs).expect("they are few"), ..plan.clone() };
    // A pair may begin on any day, so the blocks are laid out once for each day of a block.
    let ledger = |shift: u32| {
        let begin = calendar::noon(end, -i64::from(placebo.days() + 1 + shift), zone);
        history.replay(&placebo, begin, zone)
    };
    let ledgers: Vec<_> = (0..plan.block_days()).map(ledger).collect();
    smallest_gain(plan, plan.main, &ledgers).or_else(|_| smallest_gain(plan, Quantity::Energy, &ledgers))
}

fn smallest_gain(plan: &TrialPlan, quantity: Quantity, ledgers: &[Ledger]) -> Result<Announcement, AnnounceError> {
    // Each block can be the first or the second of a pair.
    let layouts = ledgers.iter().flat_map(|ledger| [ledger.closed(), &ledger.closed()[1..]]);
    let layouts: Vec<_> = layouts.map(|blocks| pairs(plan, blocks, quantity)).collect();
    let history_days = usable_days(&layouts, quantity);
    let too_short = AnnounceError::ShortHistory { days: history_days, days_min: plan.history_days_min() };
    if history_days < plan.history_days_min() {
        return Err(too_short);
    }
    let history_pairs = layouts.iter().flatten().count().div_ceil(layouts.len());
    let kept = expected_pairs(plan, usable_share(ledgers, quantity).ok_or(too_short)?)?;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a small positive count")]
    let kept_pairs = kept.ceil() as usize;
    let squares: Vec<f64> = layouts.iter().flat_map(|pairs| placebo_squares(pairs, kept_pairs)).collect();
    let placebo_variance = mean(squares.iter().copied()).ok_or(too_short)?;
    let use_per_day = mean(layouts.iter().flatten().map(|pair| pair.mean)).ok_or(too_short)?;
    // A variance that rests on a few outliers is less certain: this is the standard error that they add to it.
    let fourth_power = mean(squares.iter().map(|square| square.powi(2))).ok_or(too_short)?;
    let excess = fourth_power - NORMAL_KURTOSIS * placebo_variance.powi(2);
    let outliers = (excess.max(0.0) / history_pairs as f64).sqrt();
    let variance = placebo_variance + outliers + (STEP * use_per_day).powi(2) / kept;
    let error = (variance / kept).sqrt();
    let degrees = kept_pairs - 1;
    let caution = 1.0 + SHORT_HISTORY / history_pairs as f64;
    let per_day = caution * error * (student(0.975, degrees) + student(POWER, degrees));
    let percent = (use_per_day > 0.0).then(|| thousandths(100.0 * per_day / use_per_day, f64::ceil));
    let announcement = Announcement { quantity, per_day: thousandths(per_day, f64::ceil), percent, history_days };
    per_day.is_finite().then_some(announcement).ok_or(too_short)
}

/// The days with data in any of the pairs.
fn usable_days(layouts: &[Vec<Pair<'_>>], quantity: Quantity) -> u32 {
    let days = layouts.iter().flatten().flat_map(|pair| pair.baseline.days.iter().chain(&pair.service.days));
    let ends: BTreeSet<Time> = days.filter(|day| day.used(quantity).is_some()).map(Day::end).collect();
    u32::try_from(ends.len()).expect("they are few")
}

/// The squares of the adjusted differences in trials of `count` of these pairs. All pairs at once would
/// adjust better than the trial can.
fn placebo_squares(pairs: &[Pair<'_>], count: usize) -> Vec<f64> {
    if let [only] = pairs {
        // Only other pairs can adjust it.
        return vec![only.difference.powi(2)];
    }
    let count = count.min(pairs.len()).max(2);
    let trials = pairs.windows(count).rev().step_by(count / 2);
    trials.flat_map(|pairs| adjust(pairs).0).map(|difference| difference.powi(2)).collect()
}

/// The share of the history's pairs that count, from the first one that does. It is above 0.
fn usable_share(ledgers: &[Ledger], quantity: Quantity) -> Option<f64> {
    let neighbours: Vec<&[Account]> = ledgers.iter().flat_map(|ledger| ledger.closed().windows(2)).collect();
    let is_usable = |blocks: &[Account]| blocks.iter().all(|block| block.usable(quantity).is_some());
    let first = neighbours.iter().filter(|blocks| is_usable(blocks)).map(|blocks| blocks[0].end()).min()?;
    let since_first = neighbours.iter().filter(|blocks| blocks[0].end() >= first);
    mean(since_first.map(|blocks| f64::from(is_usable(blocks))))
}

/// How many pairs of the trial will count, if each does with the chance `share`.
fn expected_pairs(plan: &TrialPlan, share: f64) -> Result<f64, AnnounceError> {
    let pairs_min = (PAIRS_MIN..u16::MAX).find(|pairs| chance_of_too_few(*pairs, share) <= 1.0 - POWER);
    let pairs_min = pairs_min.unwrap_or(u16::MAX);
    if plan.pairs < pairs_min {
        let weeks_min = (2 * u32::from(pairs_min) * plan.block_days()).div_ceil(7);
        return Err(AnnounceError::Gaps { lost_percent: 100.0 * (1.0 - share), weeks_min });
    }
    let expected = f64::from(plan.pairs) * share.min(PAIRS_KEPT);
    Ok(expected.max(PAIRS_MIN.into()))
}

/// The chance that fewer than [`PAIRS_MIN`] of these pairs count, if each does with the chance `share`.
fn chance_of_too_few(pairs: u16, share: f64) -> f64 {
    let mut chance = 0.0;
    let mut combinations = 1.0;
    for count in 0..PAIRS_MIN {
        let lost = pairs - count;
        chance += combinations * share.powi(count.into()) * (1.0 - share).powi(lost.into());
        combinations *= f64::from(lost) / f64::from(count + 1);
    }
    chance
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::as_f64::HOUR_S;

    use super::*;
    use crate::test_harness::plan;
    use crate::{Carrier, CounterHistory, Sample};

    /// 2026-01-01 UTC.
    const START: Time = Time(1_767_225_600_000_000);

    /// From a week of hourly readings, which has six days from noon to noon. The meter is silent for twelve hours
    /// around some noons, which spoils the days before and after each.
    fn announced(weeks: u16, silent_noons: &[u32]) -> Result<Announcement, AnnounceError> {
        let mut readings = Vec::new();
        let mut count_kwh = 0.0;
        for hour in 0..7 * 24_u32 {
            count_kwh += 1.0 + 0.05 * f64::from(hour / 24 % 3);
            if !silent_noons.iter().any(|day| hour.abs_diff(24 * day + 12) < 6) {
                readings.push(Sample { time: START.plus_seconds(f64::from(hour) * HOUR_S), value: count_kwh });
            }
        }
        let counters = vec![CounterHistory { carrier: Carrier::Electricity, readings }];
        announce(&plan(0, 1, 7 * weeks / 2), &MeterHistory { counters, ..MeterHistory::default() }, &TimeZone::UTC)
    }

    #[test]
    fn a_week_with_gaps_announces_a_larger_gain_from_fewer_days() {
        let whole = announced(8, &[]).unwrap();
        let with_gaps = announced(8, &[3]).unwrap();
        assert_eq!([whole.history_days, with_gaps.history_days], [6, 4]);
        assert!(with_gaps.per_day > whole.per_day, "{with_gaps:?} {whole:?}");
    }

    #[test]
    fn a_history_with_too_few_usable_days_reports_how_many_it_has() {
        assert_eq!(announced(8, &[2]), Err(AnnounceError::ShortHistory { days: 3, days_min: 4 }));
    }

    #[test]
    fn a_trial_that_is_too_short_for_the_gaps_names_the_weeks_that_are_enough() {
        let refusal = announced(5, &[3]).unwrap_err().to_string();
        assert!(refusal.starts_with("gaps spoil 60 %") && refusal.ends_with("at least 6 weeks"), "{refusal}");
        assert_eq!(announced(6, &[3]).unwrap().history_days, 4);
    }
}
