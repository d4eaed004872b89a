//! Student's distribution.

use std::f64::consts::FRAC_PI_2;

/// The quantile of Student's distribution for a probability above one half.
pub(crate) fn student(probability: f64, degrees_of_freedom: usize) -> f64 {
    let mut low = 0.0;
    let mut high = FRAC_PI_2;
    for _ in 0..40 {
        let angle = f64::midpoint(low, high);
        if central_probability(angle, degrees_of_freedom) < 2.0 * probability - 1.0 {
            low = angle;
        } else {
            high = angle;
        }
    }
    (degrees_of_freedom as f64).sqrt() * low.tan()
}

/// The probability of `|t| < √degrees × tan(angle)`: Abramowitz and Stegun, 26.7.3 and 26.7.4.
fn central_probability(angle: f64, degrees: usize) -> f64 {
    let is_even = degrees.is_multiple_of(2);
    let (sine, cosine) = angle.sin_cos();
    let mut term = if is_even { 1.0 } else { cosine };
    let mut sum = 0.0;
    for power in (degrees % 2..degrees.saturating_sub(1)).step_by(2) {
        sum += term;
        term *= cosine * cosine * (power + 1) as f64 / (power + 2) as f64;
    }
    if is_even { sine * sum } else { (angle + sine * sum) / FRAC_PI_2 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_match_the_published_tables() {
        for (degrees, quantile) in [(1, 12.706), (2, 4.303), (5, 2.571), (10, 2.228), (27, 2.052), (120, 1.980)] {
            assert!((student(0.975, degrees) - quantile).abs() < 1e-3, "{degrees}");
        }
    }
}
