//! What a service reports about itself during one run: metrics, gains, fallbacks and problems.

use super::Scope;
use crate::guard::relative_name;
use crate::kinds::alarm::text;
use crate::{
    Attribute, BASELINE, GAIN_METRICS, Gain, Gains, Kind, Mode, POSSIBLE_GAIN_METRICS, Reason, Service, Twin, Type,
    Value,
};

/// The attribute in which a service reports how far it has learnt.
const LEARNING: &str = "learning";

/// Reporting.
impl<S: Service> Scope<'_, S> {
    /// Reports an attribute of the service itself, for people and other services. Numbers are rounded to three decimals.
    pub fn report<T: Type>(&mut self, metric: Attribute<S::Kind, T>, value: T::Value<'_>) {
        self.decisions.metrics.insert(metric.key.name, T::write(value).to_value().rounded());
    }

    pub fn report_count(&mut self, metric: Attribute<S::Kind, i64>, count: usize) {
        self.decisions.metrics.insert(metric.key.name, Value::count(count));
    }

    /// Makes a metric uncertain in this run, for a lack of data that [`crate::Derivation`] cannot declare. If the run
    /// reports no value, the metric keeps its last one.
    pub fn doubt_metric<T: Type>(&mut self, metric: Attribute<S::Kind, T>) {
        self.results.doubted_metrics.push(metric.key.name);
    }

    /// Adds what it has gained since the last decision to its totals, and reports them. While it advises, `gain` is what
    /// it would have gained, which has totals of its own. While it runs the baseline, it gains nothing.
    pub fn count_gain(&mut self, totals: &mut Gains, gain: Gain) {
        if self.runs_baseline() {
            return;
        }
        let (total, metrics) = match self.mode() {
            Mode::Automatic => (totals.achieved.get_or_insert_default(), GAIN_METRICS),
            Mode::Advise | Mode::Off => (totals.possible.get_or_insert_default(), POSSIBLE_GAIN_METRICS),
        };
        let is_finite = gain.parts().into_iter().flatten().all(f64::is_finite);
        debug_assert!(is_finite, "{gain:?}");
        if is_finite {
            *total += gain;
        } else {
            self.report_loss(text::GAIN_LOST);
        }
        for (metric, value) in metrics.into_iter().zip(total.parts()) {
            self.decisions.metrics.extend(value.map(|value| (metric, Value::Number(value).rounded())));
        }
    }

    /// The share of the lamps that should give light now and do not, 0 to 1. A trial must not take that for a saving.
    pub fn report_unlit(&mut self, share: f64) {
        self.decisions.unlit_share = Some(share);
    }

    /// Names the baseline against which it counts now, with its settings. The template is a noun phrase.
    pub fn report_baseline(&mut self, baseline: Reason<S::Kind>) {
        self.decisions.metrics.insert(BASELINE, baseline.stored(false).as_str().into());
    }

    /// Reports how far it has learnt what it needs: "has learnt 4 of 21 days".
    pub fn report_learning(&mut self, progress: &str) {
        self.decisions.metrics.insert(LEARNING, progress.into());
    }

    /// Reports in `fallback` how a device is steered for lack of an optional input. `what` follows its name.
    /// Inputs that have failed are named there in any case.
    pub fn fall_back<K: Kind>(&mut self, twin: Twin<'_, K>, what: &str) {
        self.fallbacks.push(text::about(relative_name(twin.full_name(), self.ctx.service), what));
    }

    /// The same for what concerns no single device, such as missing prices.
    pub fn report_fallback(&mut self, what: &str) {
        self.fallbacks.push(what.to_owned());
    }

    /// Reports in `fallback` why a device counts less gain or none. That comes after all that affects the control.
    pub fn remark_on_gain<K: Kind>(&mut self, twin: Twin<'_, K>, what: &str) {
        self.gain_remarks.push(text::about(relative_name(twin.full_name(), self.ctx.service), what));
    }

    /// Reports what keeps the service from acting as it should, such as a limit on its work orders. In the mode
    /// `automatic`, that is an alarm until a run no longer reports it. In other modes the service does not act, so the
    /// text only appears in `fallback`.
    pub fn report_problem(&mut self, problem: String) {
        if self.mode() == Mode::Automatic {
            self.decisions.problems.push(problem);
        } else if !self.fallbacks.contains(&problem) {
            self.fallbacks.push(problem);
        }
    }

    /// Like [`Self::report_problem`], but also an alarm while the service advises. It is for faults of what the service
    /// observes or learns, and must not be about an action.
    pub fn report_problem_in_any_mode(&mut self, problem: String) {
        self.decisions.problems.push(problem);
    }

    /// Reports that this run has discarded something that was learnt. That is a problem for a day.
    pub fn report_loss(&mut self, loss: &'static str) {
        self.decisions.losses.push(loss);
    }
}
