//! Points on the plane of a town, in metres, and what is computed with them.
//!
//! Only operations with the same result on every machine are used: no sines, logarithms or powers.
use std::ops::{Add, Mul, Sub};

/// Metres east and north of the town's centre.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Spot {
    pub(crate) east: f64,
    pub(crate) north: f64,
}

impl Spot {
    pub(crate) const CENTRE: Self = Self { east: 0.0, north: 0.0 };

    /// A vector of length 1. A whole turn is 1; equal steps of `turn` are nearly equal angles.
    pub(crate) fn heading(turn: f64) -> Self {
        let around = turn.rem_euclid(1.0) * 4.0;
        let (east, north) = match around {
            quarter if quarter < 1.0 => (1.0 - quarter, quarter),
            quarter if quarter < 2.0 => (1.0 - quarter, 2.0 - quarter),
            quarter if quarter < 3.0 => (quarter - 3.0, 2.0 - quarter),
            quarter => (quarter - 3.0, quarter - 4.0),
        };
        Self { east, north }.unit()
    }

    /// The inverse of [`Spot::heading`].
    pub(super) fn turn(self) -> f64 {
        let sum = self.east.abs() + self.north.abs();
        if sum <= 0.0 {
            return 0.0;
        }
        let (east, north) = (self.east / sum, self.north / sum);
        let around = match (east < 0.0, north < 0.0) {
            (false, false) => north,
            (true, false) => 1.0 - east,
            (true, true) => 2.0 - north,
            (false, true) => 3.0 + east,
        };
        around / 4.0
    }

    pub(crate) fn length(self) -> f64 {
        self.dot(self).sqrt()
    }

    pub(crate) fn distance(self, other: Self) -> f64 {
        (self - other).length()
    }

    pub(crate) fn dot(self, other: Self) -> f64 {
        self.east * other.east + self.north * other.north
    }

    /// Positive if `other` is to the left of this vector.
    pub(crate) fn cross(self, other: Self) -> f64 {
        self.east * other.north - self.north * other.east
    }

    pub(crate) fn unit(self) -> Self {
        let length = self.length();
        if length > 0.0 { self * (1.0 / length) } else { Self { east: 1.0, north: 0.0 } }
    }

    /// The vector turned left by a right angle.
    pub(crate) fn left(self) -> Self {
        Self { east: -self.north, north: self.east }
    }

    pub(crate) fn towards(self, end: Self, share: f64) -> Self {
        self + (end - self) * share
    }
}

impl Add for Spot {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { east: self.east + other.east, north: self.north + other.north }
    }
}

impl Sub for Spot {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self { east: self.east - other.east, north: self.north - other.north }
    }
}

impl Mul<f64> for Spot {
    type Output = Self;

    fn mul(self, factor: f64) -> Self {
        Self { east: self.east * factor, north: self.north * factor }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_turn_is_the_inverse_of_its_heading() {
        for step in 0..100 {
            let turn = f64::from(step) / 100.0;
            let heading = Spot::heading(turn);
            assert!((heading.length() - 1.0).abs() < 1e-12);
            assert!((heading.turn() - turn).abs() < 1e-12, "{turn}");
        }
    }
}
