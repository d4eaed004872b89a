//! Least squares for the mean of paired differences, and Student's distribution.

use std::f64::consts::FRAC_PI_2;

/// A covariate that leaves less than this share of the information about the mean is all but the draw itself.
const INFORMATION_MIN: f64 = 0.1;

/// A column of which less than this share of its squares is left follows from the earlier ones.
const INDEPENDENT_MIN: f64 = 1e-9;

/// Fits `values = mean + covariates × slopes`. Each covariate is removed from the values and from the constant in turn
/// (Frisch, Waugh and Lovell).
pub(crate) struct Regression {
    values: Vec<f64>,
    constant: Vec<f64>,
    /// Orthogonal to each other.
    covariates: Vec<Vec<f64>>,
}

impl Regression {
    /// Needs at least two more values than it gets covariates.
    pub(crate) fn new(values: Vec<f64>) -> Self {
        Self { constant: vec![1.0; values.len()], values, covariates: Vec::new() }
    }

    /// Returns false, and changes nothing, if the column tells nothing new.
    pub(crate) fn adjust_for(&mut self, column: Vec<f64>) -> bool {
        let squares = dot(&column, &column);
        let column = self.covariates.iter().fold(column, |column, earlier| without(&column, earlier));
        if dot(&column, &column) <= INDEPENDENT_MIN * squares {
            return false;
        }
        let constant = without(&self.constant, &column);
        if dot(&constant, &constant) < INFORMATION_MIN * self.values.len() as f64 {
            return false;
        }
        self.constant = constant;
        self.values = without(&self.values, &column);
        self.covariates.push(column);
        true
    }

    pub(crate) fn mean(&self) -> f64 {
        dot(&self.values, &self.constant) / dot(&self.constant, &self.constant)
    }

    /// The standard deviation of the residuals.
    pub(crate) fn deviation(&self) -> f64 {
        let residuals = without(&self.values, &self.constant);
        (dot(&residuals, &residuals) / self.degrees_of_freedom() as f64).sqrt()
    }

    /// By how much the kurtosis of the residuals exceeds the normal distribution's 3. Zero if it does not.
    pub(crate) fn excess_kurtosis(&self) -> f64 {
        let squares: Vec<f64> = without(&self.values, &self.constant).iter().map(|residual| residual.powi(2)).collect();
        let sum: f64 = squares.iter().sum();
        if sum > 0.0 { (squares.len() as f64 * dot(&squares, &squares) / sum.powi(2) - 3.0).max(0.0) } else { 0.0 }
    }

    /// Half the width of the mean's 95 % interval.
    pub(crate) fn margin(&self) -> f64 {
        student(0.975, self.degrees_of_freedom()) * self.deviation() / dot(&self.constant, &self.constant).sqrt()
    }

    fn degrees_of_freedom(&self) -> usize {
        self.values.len() - self.covariates.len() - 1
    }
}

fn dot(one: &[f64], other: &[f64]) -> f64 {
    one.iter().zip(other).map(|(one, other)| one * other).sum()
}

/// The part of `column` that is orthogonal to `other`.
fn without(column: &[f64], other: &[f64]) -> Vec<f64> {
    let slope = dot(column, other) / dot(other, other);
    column.iter().zip(other).map(|(value, other)| value - slope * other).collect()
}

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
    fn quantiles_are_those_of_the_tables() {
        for (degrees, quantile) in [(1, 12.706), (2, 4.303), (5, 2.571), (10, 2.228), (27, 2.052), (120, 1.980)] {
            assert!((student(0.975, degrees) - quantile).abs() < 1e-3, "{degrees}");
        }
    }

    #[test]
    fn a_covariate_is_removed_once_and_a_constant_one_never() {
        let covariate = vec![1.0, -2.0, 3.0, 0.0, 4.0, -1.0];
        let mut regression = Regression::new(covariate.iter().map(|value| 7.0 + 2.0 * value).collect());
        assert!(regression.margin() > 4.0);
        assert!(!regression.adjust_for(vec![0.0; 6]) && !regression.adjust_for(vec![3.0; 6]));
        assert!(regression.adjust_for(covariate.clone()) && !regression.adjust_for(covariate));
        assert!((regression.mean() - 7.0).abs() < 1e-9 && regression.margin() < 1e-9);
    }
}
