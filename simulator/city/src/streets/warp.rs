//! Bends the straight lines of a draft: ring roads become round, streets wind, and those of the old centre are crooked.
use super::frame::Extent;
use super::spot::Spot;
use crate::draw::{Draw, Subject};

/// Wavelength and amplitude of the bends, metres. The first ones shape the town, the last ones single streets.
const BENDS: [(f64, f64); 3] = [(2_400.0, 230.0), (700.0, 62.0), (240.0, 13.0)];
/// In the old centre only.
const CROOKED: (f64, f64) = (90.0, 12.0);

#[derive(Clone, Debug)]
pub(super) struct Warp {
    pub(super) seed: u64,
    pub(super) extent: Extent,
    pub(super) radials: Vec<Spot>,
}

impl Warp {
    /// Where a point of the draft lies in the town.
    pub(super) fn place(&self, drawn: Spot) -> Spot {
        let round = self.rounded(drawn);
        let size = (self.extent.radius_m / 2_000.0).min(1.0);
        let mut place = round;
        for (number, (wave_m, height_m)) in (0..).zip(BENDS) {
            place = place + self.bend(round, number, wave_m) * (height_m * if number == 0 { size } else { 1.0 });
        }
        let crooked = (1.5 - drawn.length() / self.extent.core_m).clamp(0.0, 1.0);
        place + self.bend(round, 3, CROOKED.0) * (CROOKED.1 * crooked)
    }

    /// Turns the polygons around the centre into circles.
    fn rounded(&self, drawn: Spot) -> Spot {
        let count = self.radials.len();
        for (number, one) in self.radials.iter().enumerate() {
            let other = self.radials[(number + 1) % count];
            let area = one.cross(other);
            let (first, second) = (drawn.cross(other) / area, one.cross(drawn) / area);
            if first >= 0.0 && second >= 0.0 && drawn.length() > 0.0 {
                return drawn * ((first + second) / drawn.length());
            }
        }
        drawn
    }

    /// A smooth random vector field with components between about -1 and 1.
    fn bend(&self, at: Spot, number: u32, wave_m: f64) -> Spot {
        let (east, north) = (at.east / wave_m, at.north / wave_m);
        let (column, row) = (east.floor(), north.floor());
        let smooth = |share: f64| share * share * (3.0 - 2.0 * share);
        let (right, up) = (smooth(east - column), smooth(north - row));
        let knot = |column: f64, row: f64| {
            #[expect(clippy::cast_possible_truncation, reason = "a town has fewer columns than 2^31")]
            let (column, row) = (column as i64, row as i64);
            let mut draw = Draw::new(self.seed, Subject::Street, number, column * 0x1_0000_0000 + row);
            Spot { east: draw.between(-1.0, 1.0), north: draw.between(-1.0, 1.0) }
        };
        let below = knot(column, row).towards(knot(column + 1.0, row), right);
        let above = knot(column, row + 1.0).towards(knot(column + 1.0, row + 1.0), right);
        below.towards(above, up)
    }
}
