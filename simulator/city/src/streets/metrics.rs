//! Metrics by which towns can be compared.
use std::collections::BTreeSet;

use super::class::RoadClass;
use super::network::Network;

/// An area counts as town if a street leads through its square of this size, metres.
const SQUARE_M: f64 = 250.0;
const STEP_M: f64 = 20.0;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct StreetMetrics {
    /// Area of the squares of 250 m with a street.
    pub km2: f64,
    /// Length of the streets by class.
    pub km: [f64; RoadClass::ALL.len()],
    /// Where at least three streets meet.
    pub crossings: u32,
    pub dead_ends: u32,
}

impl StreetMetrics {
    pub(super) fn of(network: &Network) -> Self {
        let (mut squares, mut km) = (BTreeSet::new(), [0.0; RoadClass::ALL.len()]);
        for segment in &network.segments {
            km[segment.class as usize] += segment.length_m / 1_000.0;
            let mut along_m = 0.0;
            while along_m < segment.length_m {
                let spot = network.at(segment, along_m).0;
                #[expect(clippy::cast_possible_truncation, reason = "a town has fewer squares")]
                let square = [spot.east, spot.north].map(|metres| (metres / SQUARE_M).floor() as i64);
                squares.insert(square);
                along_m += STEP_M;
            }
        }
        let arms: Vec<usize> = network.meetings().iter().map(Vec::len).collect();
        let count = |is_meant: fn(usize) -> bool| {
            u32::try_from(arms.iter().filter(|arms| is_meant(**arms)).count()).unwrap_or(u32::MAX)
        };
        Self {
            km2: squares.len() as f64 * SQUARE_M * SQUARE_M / 1e6,
            km,
            crossings: count(|arms| arms > 2),
            dead_ends: count(|arms| arms == 1),
        }
    }

    pub fn total_km(&self) -> f64 {
        self.km.iter().sum()
    }
}
