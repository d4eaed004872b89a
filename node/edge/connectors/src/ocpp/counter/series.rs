//! Decides which [`Series`] a meter reading continues, and so which offset converts it to the counter's value.

use super::{
    COARSE_ROUNDING_WH, Counter, Origin, PLAUSIBLE_POWER_W, ROUNDING_WH, RegisterStep, SERIES_KEPT, STEP_WH, Series,
    TRANSACTION_WH, energy_wh, first_step_wh,
};

impl Counter {
    pub(super) fn offset_of_start(&mut self, step: RegisterStep) -> Option<f64> {
        if step.stated_wh == 0.0 {
            return Some(step.from.wh);
        }
        // Also try to interpret the reading as a lifetime total without an offset. A new meter starts at 0, so in its
        // first transaction it was mistaken for a meter that restarts at 0 in every transaction.
        let new_meter = Series { origin: Origin::Register, offset_wh: 0.0 };
        let candidates = self.series.iter().copied().chain([new_meter]).map(|series| (series, step.possible_wh()));
        step.nearest(candidates, COARSE_ROUNDING_WH).map(|series| self.take(series))
    }

    /// Handles a second reading that is marked as the transaction's start. If it is really a mislabelled periodic
    /// reading, returns the offset that converts it to the counter's value. Otherwise returns `None`, and may record
    /// the offset that the periodic readings will have.
    pub(super) fn offset_of_repeated_start(&mut self, step: RegisterStep) -> Option<f64> {
        let offset_wh = self.start_wh? - step.stated_wh;
        let is_known = |series: &Series| (series.offset_wh - offset_wh).abs() <= COARSE_ROUNDING_WH;
        if step.stated_wh == 0.0 || !self.is_running || self.series.iter().any(is_known) {
            return None;
        }
        let continued = self.series.first().map(|series| series.offset_wh);
        if continued.is_some_and(|offset_wh| (0.0..=STEP_WH).contains(&step.rise_wh(offset_wh))) {
            return continued;
        }
        self.take(Series { origin: Origin::Register, offset_wh });
        None
    }

    /// Returns the offset that converts a transaction's final meter reading to the counter's value. Normally the start
    /// reading's offset is used, so that the energy is the difference between the two readings. The exception is when
    /// they clearly count from different starting points, such as a lifetime total and a count from zero.
    pub(super) fn offset_of_end(&mut self, step: RegisterStep) -> Option<f64> {
        let most_wh = TRANSACTION_WH + step.possible_wh();
        if let Some((start_wh, offset_wh)) = self.start_wh.zip(self.ends_offset_wh)
            && step.stated_wh + offset_wh >= start_wh - COARSE_ROUNDING_WH
        {
            let rest_wh = step.rise_wh(offset_wh);
            let continues = |series: &Series| match step.rise_wh(series.offset_wh) {
                rise_wh if rise_wh < -ROUNDING_WH => false,
                rise_wh if rest_wh < -COARSE_ROUNDING_WH => rise_wh <= STEP_WH,
                rise_wh if rest_wh > STEP_WH && rise_wh < rest_wh => series.origin == Origin::Register,
                _ => false,
            };
            if let Some(periodic) = self.series.first().filter(|series| continues(series)) {
                return Some(periodic.offset_wh);
            }
            if rest_wh <= most_wh {
                if offset_wh == start_wh {
                    self.take(Series { origin: Origin::Zero, offset_wh });
                }
                return Some(offset_wh);
            }
        }
        let candidates = self.series.iter().copied().chain(self.unused_zero()).map(|series| (series, most_wh));
        let series = step.nearest(candidates, ROUNDING_WH)?;
        self.ends_offset_wh = Some(series.offset_wh);
        Some(self.take(series))
    }

    /// Returns the series of readings (such as the lifetime total) that a periodic reading continues, if any fits.
    pub(super) fn fitting(&self, step: RegisterStep) -> Option<Series> {
        let known = self.series.iter().map(|series| match series.origin {
            Origin::Zero if self.is_running => (*series, STEP_WH),
            Origin::Zero => (*series, ROUNDING_WH),
            Origin::Register | Origin::Assumed => (*series, step.possible_wh()),
        });
        let zero = self.unused_zero().map(|series| (series, first_step_wh(step.from.time, step.time)));
        step.nearest(known.chain(zero), ROUNDING_WH)
    }

    pub(super) fn may_count_from_zero(&self, step: RegisterStep) -> bool {
        let plausible_wh = STEP_WH + energy_wh(PLAUSIBLE_POWER_W, step.from.time, step.time);
        self.is_running && self.start_wh.is_some_and(|start_wh| step.rise_wh(start_wh) <= plausible_wh)
    }

    pub(super) fn rises(&self, step: RegisterStep) -> bool {
        self.fitting(step).is_some_and(|series| step.rise_wh(series.offset_wh) > 0.0)
    }

    pub(super) fn unused_zero(&self) -> Option<Series> {
        let is_unused = self.is_running && self.series.iter().all(|series| series.origin != Origin::Zero);
        let offset_wh = self.start_wh?;
        is_unused.then_some(Series { origin: Origin::Zero, offset_wh })
    }

    /// Marks `series` as the most recently used, and returns its offset.
    pub(super) fn take(&mut self, series: Series) -> f64 {
        self.series.retain(|other| *other != series);
        self.series.insert(0, series);
        self.series.truncate(SERIES_KEPT);
        series.offset_wh
    }
}
