//! The smallest gain that a trial is likely to show, from pairs of blocks in the meters' history.

use jiff::tz::TimeZone;
use kvarter_control::mean;
use serde::{Deserialize, Serialize};

use crate::account::Account;
use crate::analysis::{pairs, thousandths};
use crate::regression::{Pair, adjust};
use crate::student::student;
use crate::{Ledger, MeterHistory, PAIRS_MIN, Quantity, TrialPlan, calendar};

/// Older readings say little about the coming weeks.
const HISTORY_DAYS_MAX: u32 = 84;

/// The history must be as long as this many pairs.
const HISTORY_PAIRS_MIN: usize = 3;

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

impl TrialPlan {
    /// The days of history that [`announce`] needs at least, and those that it uses at most.
    pub fn history_days(&self) -> std::ops::RangeInclusive<u32> {
        let days_min = 2 * self.block_days() * u32::try_from(HISTORY_PAIRS_MIN).expect("few") + 1;
        days_min..=HISTORY_DAYS_MAX.max(2 * days_min)
    }
}

/// `None`: the history is too short, or has so many gaps that too few pairs of the trial would count. It ends with the
/// latest reading, whenever that was.
pub fn announce(plan: &TrialPlan, history: &MeterHistory, zone: &TimeZone) -> Option<Announcement> {
    let latest = history.counters.iter().filter_map(|counter| counter.readings.last()).map(|last| last.time).max()?;
    let end = calendar::next_noon(latest, zone);
    let placebo_pairs = plan.history_days().end() / (2 * plan.block_days());
    let placebo = TrialPlan { pairs: u16::try_from(placebo_pairs).ok()?, ..plan.clone() };
    // A pair may begin on any day, so the blocks are laid out once for each day of a block.
    let ledger = |shift: u32| {
        let begin = calendar::noon(end, -i64::from(placebo.days() + 1 + shift), zone);
        history.replay(&placebo, begin, zone)
    };
    let ledgers: Vec<_> = (0..plan.block_days()).map(ledger).collect();
    smallest_gain(plan, plan.main, &ledgers).or_else(|| smallest_gain(plan, Quantity::Energy, &ledgers))
}

fn smallest_gain(plan: &TrialPlan, quantity: Quantity, ledgers: &[Ledger]) -> Option<Announcement> {
    // Each block can be the first or the second of a pair.
    let layouts = ledgers.iter().flat_map(|ledger| [ledger.closed(), &ledger.closed()[1..]]);
    let layouts: Vec<_> = layouts.map(|blocks| pairs(plan, blocks, quantity)).collect();
    // The first pair takes the days of two blocks, and each further one a day.
    let history_days = u32::try_from(layouts.iter().flatten().count()).ok()? + 2 * plan.block_days() - 1;
    let history_pairs = (history_days / (2 * plan.block_days())) as usize;
    if history_pairs < HISTORY_PAIRS_MIN {
        return None;
    }
    let neighbours: Vec<&[Account]> = ledgers.iter().flat_map(|ledger| ledger.closed().windows(2)).collect();
    let kept = expected_pairs(plan, quantity, &neighbours)?;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a small positive count")]
    let kept_pairs = kept.ceil() as usize;
    let squares: Vec<f64> = layouts.iter().flat_map(|pairs| placebo_squares(pairs, kept_pairs)).collect();
    let placebo_variance = mean(squares.iter().copied())?;
    let use_per_day = mean(layouts.iter().flatten().map(|pair| pair.mean))?;
    // A variance that rests on a few outliers is less certain: this is the standard error that they add to it.
    let excess = mean(squares.iter().map(|square| square.powi(2)))? - NORMAL_KURTOSIS * placebo_variance.powi(2);
    let outliers = (excess.max(0.0) / history_pairs as f64).sqrt();
    let variance = placebo_variance + outliers + (STEP * use_per_day).powi(2) / kept;
    let error = (variance / kept).sqrt();
    let degrees = kept_pairs - 1;
    let caution = 1.0 + SHORT_HISTORY / history_pairs as f64;
    let per_day = caution * error * (student(0.975, degrees) + student(POWER, degrees));
    let percent = (use_per_day > 0.0).then(|| thousandths(100.0 * per_day / use_per_day, f64::ceil));
    per_day.is_finite().then_some(Announcement {
        quantity,
        per_day: thousandths(per_day, f64::ceil),
        percent,
        history_days,
    })
}

/// The squares of the adjusted differences in trials of `count` of these pairs. All pairs at once would
/// adjust better than the trial can.
fn placebo_squares(pairs: &[Pair<'_>], count: usize) -> Vec<f64> {
    let count = count.min(pairs.len()).max(2);
    let trials = pairs.windows(count).rev().step_by(count / 2);
    trials.flat_map(|pairs| adjust(pairs).0).map(|difference| difference.powi(2)).collect()
}

/// How many pairs of the trial will count, if it has gaps like the history. `None`: too few, in too many cases.
fn expected_pairs(plan: &TrialPlan, quantity: Quantity, neighbours: &[&[Account]]) -> Option<f64> {
    let is_usable = |blocks: &[Account]| blocks.iter().all(|block| block.usable(quantity).is_some());
    let first = neighbours.iter().filter(|blocks| is_usable(blocks)).map(|blocks| blocks[0].end()).min()?;
    let since_first = neighbours.iter().filter(|blocks| blocks[0].end() >= first);
    let share = mean(since_first.map(|blocks| f64::from(is_usable(blocks))))?;
    let mut too_few = 0.0;
    let mut combinations = 1.0;
    for count in 0..PAIRS_MIN {
        let lost = plan.pairs - count;
        too_few += combinations * share.powi(count.into()) * (1.0 - share).powi(lost.into());
        combinations *= f64::from(lost) / f64::from(count + 1);
    }
    let expected = f64::from(plan.pairs) * share.min(PAIRS_KEPT);
    (too_few <= 1.0 - POWER).then_some(expected.max(PAIRS_MIN.into()))
}
