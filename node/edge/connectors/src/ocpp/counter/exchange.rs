//! Recognises the first reading of a new meter after a person has entered an exchange. Start at
//! [`Counter::follow_swap`].

use jiff::Timestamp;

use super::{
    COARSE_ROUNDING_WH, Counter, Occasion, Origin, ROUNDING_WH, RegisterStep, SWAP_DELAY_MAX, Series, Swap,
    first_step_wh, whole_transaction_wh,
};

impl Counter {
    /// Notes when a person last entered an exchange of the meter. A time before that of the recognised exchange is no
    /// further exchange: the cluster's time was turned back.
    pub(in crate::ocpp) fn note_exchange(&mut self, exchanged: Option<Timestamp>) {
        self.exchanged = exchanged;
        if let Some((swap, exchanged)) = self.swap.as_mut().zip(exchanged) {
            swap.exchanged = swap.exchanged.min(exchanged);
        }
    }

    /// Finds out which meter has sent an idle reading, or the first reading of a transaction.
    pub(super) fn follow_swap(&mut self, step: RegisterStep, occasion: Occasion) {
        let lacks_start = self.is_running && occasion != Occasion::Begin;
        let most_wh = match self.started {
            Some(started) if occasion == Occasion::End => whole_transaction_wh(started, step.time),
            Some(started) if lacks_start => first_step_wh(started, step.time),
            _ => COARSE_ROUNDING_WH,
        };
        let continues = |series: Series| (-ROUNDING_WH..=most_wh).contains(&step.rise_wh(series.offset_wh));
        let may_count_from_zero = self.series.is_empty() || self.unused_zero().is_some_and(continues);
        if self.series.iter().copied().any(continues) || (lacks_start && may_count_from_zero) {
            return;
        }
        let is_queued = self.is_running && self.newest.is_some_and(|newest| step.time < newest.time);
        let old_register = self.swap.map(|swap| Series { origin: Origin::Register, offset_wh: swap.old_offset_wh });
        if is_queued && old_register.is_some_and(continues) {
            // An idle reading has overtaken this transaction of the old meter, and was mistaken for the new meter's.
            self.swap = None;
            self.series = Vec::from_iter(old_register);
        } else if self.awaits_new_meter(step) {
            self.begin_new_meter(step);
        }
    }

    /// Whether an exchange was entered before this reading, and its new meter has not been recognised yet.
    fn awaits_new_meter(&self, step: RegisterStep) -> bool {
        let Some(exchanged) = self.exchanged else { return false };
        let is_swapped = self.swap.is_some_and(|swap| swap.exchanged == exchanged);
        let is_overdue = step.from.time.duration_since(exchanged) > SWAP_DELAY_MAX;
        let is_late = step.time < step.from.time && !self.rises(step);
        !is_swapped && !is_overdue && !is_late && exchanged <= step.time
    }

    /// Continues the counter from the first reading of a new meter, which is no use even if it is near the old count.
    fn begin_new_meter(&mut self, step: RegisterStep) {
        // A zero does not prove the swap, because stations send false zeros, and some begin each transaction with one.
        // Neither does the step after such a transaction, in which the register's offset was only estimated.
        let knows_register = self.series.iter().all(|it| it.origin == Origin::Register);
        let register = step.nearest(self.series.iter().map(|series| (*series, f64::INFINITY)), f64::INFINITY);
        if step.stated_wh > 0.0
            && knows_register
            && let Some(register) = register
        {
            self.swap = self.exchanged.map(|exchanged| Swap { exchanged, old_offset_wh: register.offset_wh });
        }
        if step.stated_wh > 0.0 || self.is_running {
            self.series.clear();
            self.ends_offset_wh = None;
        }
        if step.stated_wh > 0.0 || !self.is_running {
            self.take(Series { origin: Origin::Register, offset_wh: step.from.wh - step.stated_wh });
        }
    }
}
