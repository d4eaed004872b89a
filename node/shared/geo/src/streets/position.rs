//! The points of streets, which are rounded so that equal points can be found.

/// Steps in a degree. One step is at most 11 cm.
const STEPS: f64 = 1e6;
const METRES_PER_STEP: f64 = 0.111_195;
const HALF_TURN: i64 = 180_000_000;
/// The largest prime with 15 digits. JSON numbers and spreadsheets keep that many digits exactly.
const CROSSING_NUMBERS: i64 = 999_999_999_999_989;

/// A place on Earth in millionths of a degree, WGS 84.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position {
    longitude_e6: i32,
    latitude_e6: i32,
}

impl Position {
    /// `None` if the place is not on Earth.
    pub fn from_degrees(longitude: f64, latitude: f64) -> Option<Self> {
        let is_on_earth = longitude.abs() <= 180.0 && latitude.abs() <= 90.0;
        is_on_earth.then(|| Self::from_steps([longitude * STEPS, latitude * STEPS]))
    }

    pub fn longitude(self) -> f64 {
        f64::from(self.longitude_e6) / STEPS
    }

    pub fn latitude(self) -> f64 {
        f64::from(self.latitude_e6) / STEPS
    }

    /// The number of a crossing at this position. Positions less than 300 km apart have different numbers.
    ///
    /// Clusters store these numbers, so the formula must never change.
    pub fn crossing_number(self) -> i64 {
        let row = i64::from(self.latitude_e6) + HALF_TURN / 2;
        let column = i64::from(self.longitude_e6).rem_euclid(2 * HALF_TURN);
        (row * 2 * HALF_TURN + column) % CROSSING_NUMBERS
    }

    /// Accurate for distances within a city.
    pub fn distance_m(self, other: Self) -> f64 {
        let [east, north] = self.offset_m(other);
        east.hypot(north)
    }

    /// Metres east and north from here to `other`.
    pub(super) fn offset_m(self, other: Self) -> [f64; 2] {
        let east = i64::from(other.longitude_e6) - i64::from(self.longitude_e6);
        let east = (east + HALF_TURN).rem_euclid(2 * HALF_TURN) - HALF_TURN;
        let north = f64::from(other.latitude_e6 - self.latitude_e6);
        [east as f64 * self.latitude().to_radians().cos() * METRES_PER_STEP, north * METRES_PER_STEP]
    }

    /// How many steps of longitude and of latitude have this length here.
    pub(super) fn steps_in(self, length_m: f64) -> [f64; 2] {
        let north = length_m / METRES_PER_STEP;
        // The bound keeps the result finite at the poles.
        [north / self.latitude().to_radians().cos().max(0.01), north]
    }

    pub(super) fn steps(self) -> [f64; 2] {
        [self.longitude_e6, self.latitude_e6].map(f64::from)
    }

    #[expect(clippy::cast_possible_truncation, reason = "the steps of a place on Earth fit")]
    pub(super) fn from_steps([x, y]: [f64; 2]) -> Self {
        Self { longitude_e6: x.round() as i32, latitude_e6: y.round() as i32 }
    }
}
