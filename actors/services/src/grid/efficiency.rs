//! Learns the efficiency of a battery from what it took, what it gave, and how its charge changed.

use prost::Message;

use super::battery::EFFICIENCY;

/// The assumed efficiency counts as much as this many full cycles.
const ASSUMED_CYCLES: f64 = 2.0;

/// What was observed so many full cycles ago counts a third.
const MEMORY_CYCLES: f64 = 50.0;

/// A lower efficiency comes from wrong readings or a wrong capacity.
const EFFICIENCY_MIN: f64 = 0.7;

/// Sums of energy, in shares of the battery's band.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Efficiency {
    #[prost(double, tag = "1")]
    taken: f64,
    #[prost(double, tag = "2")]
    given: f64,
    #[prost(double, tag = "3")]
    stored: f64,
}

impl Efficiency {
    /// The battery has given `discharged`, which is negative if it took energy, and its level has risen by `stored`.
    pub(super) fn observe(&mut self, discharged: f64, stored: f64) {
        let kept = (-discharged.abs() / (2.0 * MEMORY_CYCLES)).exp();
        self.taken = kept * self.taken + (-discharged).max(0.0);
        self.given = kept * self.given + discharged.max(0.0);
        self.stored = kept * self.stored + stored;
    }

    /// In each direction, 0 to 1. It solves `taken × efficiency − given / efficiency = stored`.
    pub(super) fn one_way(self) -> f64 {
        let taken = self.taken + ASSUMED_CYCLES / EFFICIENCY;
        let given = self.given + ASSUMED_CYCLES * EFFICIENCY;
        let root = (self.stored * self.stored + 4.0 * taken * given).sqrt();
        ((self.stored + root) / (2.0 * taken)).clamp(EFFICIENCY_MIN, 1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_assumed_efficiency_gives_way_to_the_observed_one() {
        let mut efficiency = Efficiency::default();
        assert!((efficiency.one_way() - EFFICIENCY).abs() < 1e-9);
        for _ in 0..60 {
            efficiency.observe(-1.0 / 0.85, 1.0);
            efficiency.observe(0.85, -1.0);
        }
        assert!((efficiency.one_way() - 0.85).abs() < 0.01, "{efficiency:?}");
    }
}
