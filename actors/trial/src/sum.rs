//! Adds up the meters for the blocks of one pair. Both blocks get the same meters, so a faulty one cannot look like a gain.

use kvarter_control::Time;

use crate::Mark;
use crate::account::{Account, Metered};
use crate::meter::Meter;

/// The share of the use for which the other meters may stand in.
const MISSING_SHARE_MAX: f64 = 1.0 / 3.0;

/// Nothing can stand in for meters whose use was never measured. The sum may lack this share of all meters.
const UNMEASURED_SHARE_MAX: f64 = 0.05;

/// The blocks of a pair may differ by this share of unlit lamps, the accuracy of a meter of class 1.
const UNLIT_DIFFERENCE_MAX: f64 = 0.01;

/// Sets the sums of `blocks`: a pair, or its first block while the second is open. The meters have their days. Those
/// that are silent since `dead_before` were never part of the trial.
pub(crate) fn add_up(blocks: &mut [Account], meters: &mut [&mut Meter], dead_before: Time) {
    let is_measured: Vec<bool> = blocks.iter().flat_map(|block| &block.days).map(|day| !day.is_settling).collect();
    update_shares(meters, is_measured.len(), blocks.last().map(Account::end).unwrap_or_default());
    meters.sort_by(|one, other| one.share.total_cmp(&other.share));
    // A day that most meters lack is lost anyway, and is no reason to leave one out.
    let is_needed = |day: &usize| is_measured[*day] && faulty_share(meters, *day) <= MISSING_SHARE_MAX;
    let needed: Vec<usize> = (0..is_measured.len()).filter(is_needed).collect();
    let is_faulty = |meter: &Meter| needed.iter().any(|day| meter.day(*day).is_faulty());
    let is_unmeasured = |meter: &Meter| is_faulty(meter) && meter.share == 0.0 && meter.read_until() >= dead_before;
    let count = meters.len();
    let unmeasured_share = meters.iter().filter(|meter| is_unmeasured(meter)).count() as f64 / count as f64;
    let mut missing_share = 0.0;
    let mut kept = Vec::new();
    for meter in meters.iter_mut() {
        let must_stay = is_unmeasured(meter) && unmeasured_share > UNMEASURED_SHARE_MAX;
        if is_faulty(meter) && !must_stay && missing_share + meter.share <= MISSING_SHARE_MAX {
            missing_share += meter.share;
            meter.has_failed = true;
        } else {
            kept.push(meter);
        }
    }
    for (index, day) in blocks.iter_mut().flat_map(|block| &mut block.days).enumerate() {
        let sum = kept.iter().map(|meter| meter.day(index)).fold(Metered::default(), Metered::plus);
        day.close(sum, 1.0 / (1.0 - missing_share));
        if is_measured[index] && sum.is_unusable() {
            kept.iter_mut().for_each(|meter| meter.has_failed |= meter.day(index).is_unusable());
        }
    }
    // A lamp that is dark in both blocks adds nothing to their difference.
    let unlit_min = blocks.iter().filter_map(|block| block.unlit.mean()).fold(1.0, f64::min);
    for block in blocks {
        block.set_mark(Mark::Unlit, block.unlit.mean() > Some(unlit_min + UNLIT_DIFFERENCE_MAX));
        // Counters that all stand still for a whole block are stuck, or their devices are switched off.
        let has_data = block.counted().is_some();
        block.set_mark(Mark::NoData, !has_data);
        block.set_mark(Mark::FewerMeters, has_data && kept.len() < count);
    }
}

fn faulty_share(meters: &[&mut Meter], day: usize) -> f64 {
    meters.iter().filter(|meter| meter.day(day).is_faulty()).map(|meter| meter.share).sum()
}

/// A meter keeps its last share if it has lost a day, or may have been stuck before the `end`. The others divide the rest by
/// their use on the same days, so that no share depends on the control.
fn update_shares(meters: &mut [&mut Meter], days: usize, end: Time) {
    let may_be_stuck = |meter: &Meter| meter.share > 0.0 && meter.settled_until() < end;
    let used = |meter: &Meter| if may_be_stuck(meter) { None } else { meter.total_kwh(days) };
    let uses: Vec<Option<f64>> = meters.iter().map(|meter| used(meter)).collect();
    let total_kwh: f64 = uses.iter().flatten().sum();
    let silent = meters.iter().zip(&uses).filter(|(_, used)| used.is_none());
    let rest = 1.0 - silent.map(|(meter, _)| meter.share).sum::<f64>();
    for (meter, used) in meters.iter_mut().zip(uses) {
        if let Some(used_kwh) = used
            && total_kwh > 0.0
        {
            meter.share = rest * used_kwh / total_kwh;
        }
    }
}
