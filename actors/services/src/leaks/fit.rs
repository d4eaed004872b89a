//! Which leak explains the gauges best, and whether a faulty gauge explains them better: generalised least squares.
//!
//! A score is the number of standard deviations that speak for an explanation.

use super::cholesky::{Cholesky, dot};
use super::network::Network;

/// A crew searches this far around a place, metres.
const SEARCHED_M: f64 = 300.0;

/// A node at the edge of that area counts this much less, so that the middle wins among equals.
const EDGE_DISCOUNT: f64 = 0.1;

/// Nodes that are less likely than this, relative to the best one, are not searched around.
const LIKELIHOOD_MIN: f64 = 1e-3;

/// Factor on all variances: the weekly baseline is a mean of few weeks, and so uncertain itself.
const BASELINE_UNCERTAINTY: f64 = 1.2;

/// Share by which the map is wrong about what a leak does to a gauge. Assumed.
pub(super) const MAP_ERROR: f64 = 0.08;

/// A gauge that deviates alone with this score is ignored.
pub(super) const FAULTY_SCORE: f64 = 5.0;

/// How far a gauge's last day is from its baseline.
pub(super) struct Deviation {
    pub(super) gauge: usize,
    pub(super) mean: f64,
    /// From the gauge's own noise, and from silent pumps and tanks.
    pub(super) variance: f64,
    /// The standard deviation from the noise that all pressure gauges share.
    pub(super) shared: f64,
}

#[derive(Clone, Copy)]
pub(super) struct Leak {
    /// The node around which it most probably is.
    pub(super) node: usize,
    pub(super) flow_m3_h: f64,
    pub(super) score: f64,
}

pub(super) struct Fit {
    pub(super) leak: Option<Leak>,
    pub(super) faulty_gauges: Vec<usize>,
}

/// Finds a leak with a score above `score_min`. Each of the `irregular_uses` is a standard deviation by gauge.
pub(super) fn fit(
    network: &Network,
    mut deviations: Vec<Deviation>,
    irregular_uses: &[Vec<f64>],
    score_min: f64,
) -> Fit {
    let mut faulty_gauges = Vec::new();
    loop {
        let evidence = Evidence::new(network, &deviations, irregular_uses);
        let leaks: Vec<Explanation> = (0..network.nodes()).map(|node| evidence.leak_at(node)).collect();
        let best_score = leaks.iter().map(|leak| leak.score).fold(0.0, f64::max);
        if best_score <= score_min {
            return Fit { leak: None, faulty_gauges };
        }
        match evidence.faulty_gauge(best_score.max(FAULTY_SCORE)) {
            Some(index) => faulty_gauges.push(deviations.remove(index).gauge),
            None => return Fit { leak: best_place(network, &leaks, best_score), faulty_gauges },
        }
    }
}

struct Evidence<'a> {
    network: &'a Network,
    deviations: &'a [Deviation],
    noise: Cholesky,
    /// The deviations, whitened.
    measured: Vec<f64>,
}

struct Explanation {
    score: f64,
    /// The multiple of its pattern that fits best.
    size: f64,
}

impl<'a> Evidence<'a> {
    fn new(network: &'a Network, deviations: &'a [Deviation], irregular_uses: &[Vec<f64>]) -> Self {
        let common = common_change(deviations);
        let noise = Cholesky::new(deviations.len(), |row, column| {
            let Deviation { gauge, mean, variance, shared } = deviations[row];
            let own = if row == column { variance + (MAP_ERROR * (mean - common * shared)).powi(2) } else { 0.0 };
            let other = &deviations[column];
            let together = shared * other.shared * (1.0 + (MAP_ERROR * common).powi(2));
            let irregular: f64 = irregular_uses.iter().map(|effects| effects[gauge] * effects[other.gauge]).sum();
            BASELINE_UNCERTAINTY * (irregular + network.covariance[gauge][other.gauge] + together + own)
        });
        let measured = noise.whiten(deviations.iter().map(|deviation| deviation.mean).collect());
        Self { network, deviations, noise, measured }
    }

    /// Its size is m³/h.
    fn leak_at(&self, node: usize) -> Explanation {
        self.explain(self.deviations.iter().map(|deviation| self.network.signatures[deviation.gauge][node]).collect())
    }

    /// The index of the pressure gauge whose fault is the best explanation with a score above `score_min`.
    fn faulty_gauge(&self, score_min: f64) -> Option<usize> {
        let indexes = 0..self.deviations.len();
        let score = |index| self.explain(indexes.clone().map(|other| f64::from(index == other)).collect()).score.abs();
        let pressures = indexes.clone().filter(|index| !self.network.is_inflow(self.deviations[*index].gauge));
        let scores = pressures.map(|index| (index, score(index)));
        let (index, best_score) = scores.max_by(|one, other| one.1.total_cmp(&other.1))?;
        (best_score > score_min).then_some(index)
    }

    /// `pattern` is what a cause of size 1 does to each gauge.
    fn explain(&self, pattern: Vec<f64>) -> Explanation {
        let pattern = self.noise.whiten(pattern);
        let common = dot(&pattern, &self.measured);
        let square = dot(&pattern, &pattern).max(f64::MIN_POSITIVE);
        Explanation { score: common / square.sqrt(), size: common / square }
    }
}

/// By how many of their shared standard deviations all pressures have changed together. An error of the map in this
/// change is the same for all, so it hides no difference between them.
fn common_change(deviations: &[Deviation]) -> f64 {
    let products: f64 = deviations.iter().map(|deviation| deviation.shared * deviation.mean).sum();
    let squares: f64 = deviations.iter().map(|deviation| deviation.shared.powi(2)).sum();
    products / squares.max(f64::MIN_POSITIVE)
}

/// The node around which a crew most probably finds the leak. `leaks` are by node.
fn best_place(network: &Network, leaks: &[Explanation], best_score: f64) -> Option<Leak> {
    let mut chances = vec![0.0; leaks.len()];
    for (node, leak) in leaks.iter().enumerate() {
        let likelihood = ((leak.score.max(0.0).powi(2) - best_score.powi(2)) / 2.0).exp();
        if likelihood > LIKELIHOOD_MIN {
            for (near, distance_m) in network.within(node, SEARCHED_M) {
                chances[near] += likelihood * (1.0 - EDGE_DISCOUNT * distance_m / SEARCHED_M);
            }
        }
    }
    let node = (0..chances.len()).max_by(|one, other| chances[*one].total_cmp(&chances[*other]))?;
    Some(Leak { node, flow_m3_h: leaks[node].size, score: best_score })
}
