//! Counts how much less energy a transformer has drawn above its mean load than under the baseline. Pure.
//!
//! The mean of a period is only known at its end. So the gain is summed for many thresholds, and the count is corrected to
//! the gain at the mean so far.

use prost::Message;

/// A new mean begins after this much counted time, so that it has all seasons and still follows a growing load, hours.
const PERIOD_H: f64 = 365.0 * 24.0;

/// Each threshold is about this many times the one below. A load of 400 kW needs 123 of them.
const THRESHOLD_RATIO: f64 = 1.05;

/// Sums of the current period.
#[derive(Clone, PartialEq, Message)]
pub(super) struct AvoidedPeak {
    #[prost(double, tag = "1")]
    observed_h: f64,
    /// What the transformer would have carried without batteries, in either direction.
    #[prost(double, tag = "2")]
    carried_kwh: f64,
    /// The gain above each of [`thresholds_kw`]. It is 0 above the later ones.
    #[prost(double, repeated, tag = "3")]
    gains_kwh: Vec<f64>,
}

/// The loads of a transformer in one span of time. Exports are negative.
#[derive(Clone, Copy)]
pub(super) struct Drawn {
    pub(super) without_batteries_kw: f64,
    pub(super) baseline_kw: f64,
    pub(super) steered_kw: f64,
}

impl AvoidedPeak {
    /// Returns by how much the span changes the gain, kWh. That includes the correction of earlier spans for the new mean.
    pub(super) fn add(&mut self, span_h: f64, drawn: Drawn) -> f64 {
        if self.observed_h >= PERIOD_H {
            *self = Self::default();
        }
        let before_kwh = self.gain_kwh();
        self.observed_h += span_h;
        self.carried_kwh += span_h * drawn.without_batteries_kw.abs();
        if drawn.baseline_kw != drawn.steered_kw {
            let highest_kw = drawn.baseline_kw.max(drawn.steered_kw);
            let exceeded = thresholds_kw().take_while(|threshold_kw| *threshold_kw < highest_kw).count();
            self.gains_kwh.resize(exceeded.max(self.gains_kwh.len()), 0.0);
            for (gain_kwh, threshold_kw) in self.gains_kwh.iter_mut().zip(thresholds_kw()) {
                *gain_kwh += span_h * (drawn.baseline_kw.max(threshold_kw) - drawn.steered_kw.max(threshold_kw));
            }
        }
        self.gain_kwh() - before_kwh
    }

    /// Interpolates between the thresholds on both sides of the mean load.
    fn gain_kwh(&self) -> f64 {
        let mean_kw = self.carried_kwh / self.observed_h;
        let intervals = thresholds_kw().zip(thresholds_kw().skip(1));
        for (index, (low_kw, high_kw)) in intervals.take(self.gains_kwh.len()).enumerate() {
            if mean_kw < high_kw {
                let low_kwh = self.gains_kwh[index];
                let high_kwh = self.gains_kwh.get(index + 1).copied().unwrap_or(0.0);
                return low_kwh + (high_kwh - low_kwh) * (mean_kw - low_kw) / (high_kw - low_kw);
            }
        }
        0.0
    }
}

/// Rises from 0 without end. Stored gains depend on these values.
fn thresholds_kw() -> impl Iterator<Item = f64> {
    std::iter::successors(Some(1.0), |power| Some(power * THRESHOLD_RATIO)).map(|power: f64| power - 1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The baseline's batteries rest, and the service's give `given_kw`.
    fn drawn(load_kw: f64, given_kw: f64) -> Drawn {
        Drawn { without_batteries_kw: load_kw, baseline_kw: load_kw, steered_kw: load_kw - given_kw }
    }

    #[test]
    fn the_gain_above_the_mean_load_does_not_depend_on_the_order_of_the_hours() {
        // The mean is 50 kW, and the export counts for it as a load.
        let mut hours = [drawn(10.0, -20.0), drawn(-30.0, -10.0), drawn(60.0, 30.0), drawn(100.0, 15.0)];
        for _ in 0..hours.len() {
            hours.rotate_left(1);
            let mut peak = AvoidedPeak::default();
            let gain_kwh: f64 = hours.iter().map(|hour| peak.add(1.0, *hour)).sum();
            assert!((gain_kwh - 25.0).abs() < 1e-9, "{gain_kwh}");
        }
    }

    #[test]
    fn a_higher_load_corrects_the_gain_of_its_own_year_only() {
        let corrections_kwh = [100.0, PERIOD_H].map(|period_h| {
            let mut peak = AvoidedPeak::default();
            peak.add(period_h - 1.0, drawn(10.0, 0.0));
            assert!((peak.add(1.0, drawn(50.0, 20.0)) - 20.0).abs() < 1e-9);
            peak.add(period_h, drawn(200.0, 0.0)).round()
        });
        assert_eq!(corrections_kwh, [-20.0, 0.0]);
    }
}
