//! Finds a steady extra flow in a zone's inflow of the last hours: a generalised likelihood ratio test over its start.
//!
//! A leak adds the same flow to each hour, while higher use adds a share of each hour's baseline flow. So the quiet
//! hours tell them apart. Each hour is weighted by its own noise. All variances are learnt from the zone's leak-free
//! days.

use kvarter_control::mean;
use kvarter_conventions::time::DAY_H;
use prost::Message;

use super::night::{DEVIATION_MIN_M3_H, END_HOUR, Excess};
use super::series::{Day, Hour};

/// The local hours up to this one are evaluated as they end. By day, a holiday could look like a leak.
pub(super) const LAST_HOUR: i64 = END_HOUR + 2;

/// A leak has lasted at least so many hours.
const HOURS_MIN: usize = 3;

/// Variances are known after so many days, and are the means of about so many.
const DAYS_MIN: f64 = 10.0;
const DAYS_MAX: f64 = 56.0;

/// The noise of hours is good enough to distinguish it from the noise of whole days after so many days.
const DAYS_FOR_HOURS: f64 = 5.0;

/// A variance from few days is uncertain. It counts 1 + this / days times, as in Student's distribution.
const UNCERTAIN_DAYS: f64 = 4.0;

/// Share of the variance of a day's use that also lies between its night and its other hours. Assumed.
const NIGHT_SHARE: f64 = 0.25;

/// Hours that fit a steady flow have squared scores that sum to less than this for each hour. More lowers the score, so
/// that a brief use is no leak.
const MISFIT_MAX: f64 = 2.5;

/// An hour with this score is ignored as a wrong reading, if that is also twice the score of each other hour.
const OUTLIER_SCORE: f64 = 5.0;

/// This score is a leak.
const LEAK_SCORE: f64 = 3.0;

/// So is this sum of what the scores of successive days exceed the slack by. One day counts with at most [`LEAK_SCORE`].
const SUM_MAX: f64 = 3.0;
const SLACK: f64 = 0.75;

/// A day is not learnt from this score on, nor from this sum on.
const LEARNT_SCORE_MAX: f64 = 2.5;
const LEARNT_SUM_MAX: f64 = 2.0;

#[derive(Clone, PartialEq, Message)]
pub(super) struct SteadyFlow {
    /// Learnt days, up to [`DAYS_MAX`].
    #[prost(double, tag = "1")]
    days: f64,
    /// By local hour, without the change of the whole day's use.
    #[prost(double, repeated, tag = "2")]
    hour_variances: Vec<f64>,
    /// The variance of the share by which a day's use differs from the baseline.
    #[prost(double, tag = "3")]
    use_variance: f64,
    /// The variance of a day's steady flow, beyond what the noise of its hours explains.
    #[prost(double, tag = "4")]
    day_variance: f64,
    #[prost(double, tag = "5")]
    sum: f64,
}

struct Sample {
    /// Index of its local hour.
    slot: usize,
    baseline_m3_h: f64,
    extra_m3_h: f64,
}

/// Weighted least squares of the extra flows on a steady flow and on a share of the baseline flows.
struct Estimate {
    flow_m3_h: f64,
    /// From the noise of the hours.
    variance: f64,
    score: f64,
}

impl SteadyFlow {
    /// Takes the day that ends with `hour`, and returns the leak that it shows.
    pub(super) fn evaluate(&mut self, day: &Day, hour: Hour) -> Option<Excess> {
        let local_hour = hour.number.rem_euclid(DAY_H);
        if local_hour > LAST_HOUR {
            return None;
        }
        let is_known = self.days >= DAYS_MIN;
        let mut samples = samples(day, hour);
        if is_known {
            self.remove_outlier(&mut samples);
        }
        let begins_now = day.hours.last().is_some_and(Option::is_some);
        if samples.len() < HOURS_MIN || !begins_now {
            return None;
        }
        self.hour_variances.resize(day.hours.len(), 0.0);
        let whole = self.estimate(&samples, day.unobserved_variance);
        let estimates =
            (HOURS_MIN..=samples.len()).map(|hours| self.estimate(&samples[..hours], day.unobserved_variance));
        let best = estimates.max_by(|one, other| one.score.total_cmp(&other.score))?;
        if local_hour == LAST_HOUR && samples.len() == day.hours.len() {
            let score = if is_known { whole.score } else { 0.0 };
            self.sum = (self.sum + score.min(LEAK_SCORE) - SLACK).max(0.0);
            if hour.learns && score < LEARNT_SCORE_MAX && self.sum < LEARNT_SUM_MAX {
                self.learn(&samples, &whole);
            }
        }
        let found =
            if is_known && best.score > LEAK_SCORE { Some(best) } else { (self.sum >= SUM_MAX).then_some(whole) }?;
        self.sum = 0.0;
        Some(Excess { flow_m3_h: found.flow_m3_h, score: found.score })
    }

    /// The day is then incomplete, and is not learnt.
    fn remove_outlier(&self, samples: &mut Vec<Sample>) {
        let score = |sample: &Sample| sample.extra_m3_h.abs() / self.hour_variance(sample.slot).sqrt();
        let mut scores: Vec<(usize, f64)> = samples.iter().map(score).enumerate().collect();
        scores.sort_by(|one, other| one.1.total_cmp(&other.1));
        if let [.., (_, second), (index, highest)] = scores[..]
            && highest > OUTLIER_SCORE.max(2.0 * second)
        {
            samples.remove(index);
        }
    }

    /// `unobserved_variance` is that of silent pumps and tanks.
    fn estimate(&self, samples: &[Sample], unobserved_variance: f64) -> Estimate {
        let sum = |term: fn(&Sample) -> f64| -> f64 {
            samples.iter().map(|sample| term(sample) / self.hour_variance(sample.slot)).sum()
        };
        let weight = sum(|_| 1.0);
        let baseline = sum(|sample| sample.baseline_m3_h);
        let use_weight = sum(|sample| sample.baseline_m3_h.powi(2)) + 1.0 / self.use_variance.max(f64::EPSILON);
        let use_evidence = sum(|sample| sample.baseline_m3_h * sample.extra_m3_h);
        let variance = 1.0 / (weight - baseline.powi(2) / use_weight).max(f64::MIN_POSITIVE);
        let flow_m3_h = variance * (sum(|sample| sample.extra_m3_h) - baseline * use_evidence / use_weight);

        let explained = use_evidence.powi(2) / use_weight + flow_m3_h.powi(2) / variance;
        let misfit = sum(|sample| sample.extra_m3_h.powi(2)) - explained - MISFIT_MAX * samples.len() as f64;
        let of_hours = variance * (1.0 + misfit.max(0.0) / 2.0);
        let of_use = NIGHT_SHARE * self.use_variance * (baseline / weight).powi(2);
        let of_day = self.day_variance.max(0.0) + unobserved_variance;
        let doubt = (of_hours + of_use + of_day) * (1.0 + UNCERTAIN_DAYS / self.days.max(1.0));
        Estimate { flow_m3_h, variance, score: flow_m3_h / doubt.sqrt() }
    }

    /// Smoothed with the hours before and after it.
    fn hour_variance(&self, slot: usize) -> f64 {
        let slots = self.hour_variances.len();
        let near = [slot + slots - 1, slot, slot, slot + 1].map(|slot| self.hour_variances[slot % slots]);
        mean(near.into_iter()).unwrap_or_default() + DEVIATION_MIN_M3_H.powi(2)
    }

    fn learn(&mut self, samples: &[Sample], whole: &Estimate) {
        self.days = (self.days + 1.0).min(DAYS_MAX);
        let products: f64 = samples.iter().map(|sample| sample.baseline_m3_h * sample.extra_m3_h).sum();
        let squares: f64 = samples.iter().map(|sample| sample.baseline_m3_h.powi(2)).sum();
        let use_share = products / squares.max(f64::MIN_POSITIVE);
        self.use_variance += (use_share.powi(2) - self.use_variance) / self.days;
        for sample in samples {
            let noise_m3_h = sample.extra_m3_h - use_share * sample.baseline_m3_h;
            let variance = &mut self.hour_variances[sample.slot];
            *variance += (noise_m3_h.powi(2) - *variance) / self.days;
        }
        if self.days > DAYS_FOR_HOURS {
            let beyond_hours = whole.flow_m3_h.powi(2) - whole.variance;
            self.day_variance += (beyond_hours - self.day_variance) / (self.days - DAYS_FOR_HOURS);
        }
    }
}

/// The known hours of a day that ends with `hour`, the latest first.
fn samples(day: &Day, hour: Hour) -> Vec<Sample> {
    let sample = |(ago, (extra, reading)): (i64, (&Option<f64>, &Option<f64>))| {
        let extra_m3_h = (*extra)?;
        let slot = usize::try_from((hour.number - ago).rem_euclid(DAY_H)).ok()?;
        Some(Sample { slot, baseline_m3_h: (*reading)? - extra_m3_h, extra_m3_h })
    };
    (0..).zip(day.hours.iter().zip(&day.readings).rev()).filter_map(sample).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a day is a leak, after 30 days whose use differs by up to 2 %, and whose hours by up to 3 % more. The
    /// zone draws 20 m³/h at night and 100 by day. `extra_m3_h` gets the hour, with the last night from 18 on, and its
    /// baseline flow.
    fn is_leak(extra_m3_h: impl Fn(i32, f64) -> f64) -> bool {
        let mut steady = SteadyFlow::default();
        let mut evaluate = |today: i32, extra_m3_h: &dyn Fn(i32, f64) -> f64| {
            let mut day = Day::default();
            for hour in 0..24 {
                let baseline_m3_h = if hour < 18 { 100.0 } else { 20.0 };
                let share = 0.02 * f64::from(today).sin() + 0.03 * f64::from(24 * today + hour).powi(2).sin();
                let extra_m3_h = share * baseline_m3_h + extra_m3_h(hour, baseline_m3_h);
                day.hours.push(Some(extra_m3_h));
                day.readings.push(Some(baseline_m3_h + extra_m3_h));
            }
            let number = i64::from(today) * DAY_H + LAST_HOUR;
            steady.evaluate(&day, Hour { number, previous: number - 1, learns: true }).is_some()
        };
        assert!((1..=30).all(|today| !evaluate(today, &|_, _| 0.0)));
        evaluate(31, &extra_m3_h)
    }

    #[test]
    fn a_steady_flow_is_a_leak_but_higher_use_and_a_brief_draw_are_not() {
        assert!(is_leak(|_, _| 2.0));
        assert!(is_leak(|hour, _| 3.0 * f64::from(hour > 20)));
        assert!(!is_leak(|_, baseline_m3_h| 0.04 * baseline_m3_h));
        assert!(!is_leak(|hour, _| 50.0 * f64::from(hour == 22)));
    }
}
