//! Learns the efficiency of a battery from what it took, what it gave, and how its charge changed.
//!
//! It also notices a power that does not fit the charge, as with a wrong unit, sign or capacity.

use prost::Message;

use super::battery::EFFICIENCY;

/// The assumed efficiency counts as much as this many full cycles.
const ASSUMED_CYCLES: f64 = 2.0;

/// What was observed so many full cycles ago counts a third.
const MEMORY_CYCLES: f64 = 50.0;

/// A lower efficiency comes from wrong readings or a wrong capacity.
const EFFICIENCY_MIN: f64 = 0.7;

/// Losses explain less than this difference between a battery's energy and the change of its charge, share of the band.
const UNEXPLAINED_MAX: f64 = 0.5;

/// That difference counts a third after one band of energy, or after this time, hours.
const UNEXPLAINED_MEMORY_H: f64 = 24.0;

/// Sums of energy, in shares of the battery's band.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Efficiency {
    #[prost(double, tag = "1")]
    taken: f64,
    #[prost(double, tag = "2")]
    given: f64,
    #[prost(double, tag = "3")]
    stored: f64,
    /// How much more it has lately given and taken than its charge has changed, −1 to 1.
    #[prost(double, tag = "4")]
    unexplained: f64,
}

impl Efficiency {
    /// The battery has given `discharged`, which is negative if it took energy, and its level has risen by `stored`.
    pub(super) fn observe(&mut self, span_h: f64, discharged: f64, stored: f64) {
        self.unexplained *= (-discharged.abs() - span_h / UNEXPLAINED_MEMORY_H).exp();
        if discharged != 0.0 {
            self.unexplained = (self.unexplained + discharged.signum() * (discharged + stored)).clamp(-1.0, 1.0);
        }
        if !self.is_plausible() {
            return;
        }
        let kept = (-discharged.abs() / (2.0 * MEMORY_CYCLES)).exp();
        self.taken = kept * self.taken + (-discharged).max(0.0);
        self.given = kept * self.given + discharged.max(0.0);
        self.stored = kept * self.stored + stored;
    }

    /// Whether the battery's power fits the changes of its charge.
    pub(super) fn is_plausible(self) -> bool {
        self.unexplained.abs() < UNEXPLAINED_MAX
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
            efficiency.observe(1.0, -1.0 / 0.85, 1.0);
            efficiency.observe(1.0, 0.85, -1.0);
        }
        assert!((efficiency.one_way() - 0.85).abs() < 0.01, "{efficiency:?}");
    }

    #[test]
    fn a_power_with_a_wrong_unit_or_sign_is_implausible_until_it_is_corrected() {
        let cycle = |efficiency: &mut Efficiency, factor: f64| {
            for stored in [[0.01; 100], [-0.01; 100]].concat() {
                efficiency.observe(0.02, -factor * stored, stored);
            }
            efficiency.is_plausible()
        };
        for factor in [1_000.0, 10.0, 0.001, -1.0] {
            let mut efficiency = Efficiency::default();
            assert_eq!(
                [1.0, factor, 1.0].map(|factor| cycle(&mut efficiency, factor)),
                [true, false, true],
                "{factor}"
            );
        }
    }
}
