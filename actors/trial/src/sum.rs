//! Adds up the meters for the blocks of one pair. Both blocks get the same meters, so a faulty one cannot look like a gain.

use crate::Mark;
use crate::account::{Account, Metered};
use crate::meter::Meter;

/// The share of the use for which the other meters may stand in.
const MISSING_SHARE_MAX: f64 = 1.0 / 3.0;

/// Sets the sums of `blocks`: a pair, or its first block while the second is open. The meters have their days.
pub(crate) fn add_up(blocks: &mut [Account], meters: &mut [&mut Meter]) {
    let is_measured: Vec<bool> = blocks.iter().flat_map(|block| &block.days).map(|day| !day.is_settling).collect();
    update_shares(meters, is_measured.len());
    meters.sort_by(|one, other| one.share.total_cmp(&other.share));
    // A day that most meters lack is lost anyway, and is no reason to leave one out.
    let is_needed = |day: &usize| is_measured[*day] && faulty_share(meters, *day) <= MISSING_SHARE_MAX;
    let needed: Vec<usize> = (0..is_measured.len()).filter(is_needed).collect();
    let mut missing_share = 0.0;
    let mut kept = Vec::new();
    for meter in meters.iter() {
        let is_faulty = needed.iter().any(|day| meter.day(*day).is_faulty());
        if is_faulty && missing_share + meter.share <= MISSING_SHARE_MAX {
            missing_share += meter.share;
        } else {
            kept.push(meter);
        }
    }
    for (index, day) in blocks.iter_mut().flat_map(|block| &mut block.days).enumerate() {
        let sum = kept.iter().map(|meter| meter.day(index)).fold(Metered::default(), Metered::plus);
        day.close(sum, 1.0 / (1.0 - missing_share));
    }
    for block in blocks {
        // Counters that all stand still for a whole block are stuck, or their devices are switched off.
        let has_data = block.counted().is_some();
        block.set_mark(Mark::NoData, !has_data);
        block.set_mark(Mark::FewerMeters, has_data && kept.len() < meters.len());
    }
}

fn faulty_share(meters: &[&mut Meter], day: usize) -> f64 {
    meters.iter().filter(|meter| meter.day(day).is_faulty()).map(|meter| meter.share).sum()
}

/// A meter without a good day keeps its last share. The others divide the rest by their use.
fn update_shares(meters: &mut [&mut Meter], days: usize) {
    let uses: Vec<Option<f64>> = meters.iter().map(|meter| meter.daily_kwh(days)).collect();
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
