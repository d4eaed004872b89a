//! Places on Earth, and distances between them.

const E7: f64 = 1e7;
const LATITUDE_E7_MAX: i32 = 90 * 10_000_000;
const LONGITUDE_E7_MAX: i32 = 180 * 10_000_000;
const EARTH_RADIUS_M: f64 = 6_371_008.8;

/// Degrees times 1e7, WGS 84.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Point {
    pub latitude_e7: i32,
    pub longitude_e7: i32,
}

impl Point {
    /// From degrees, rounded; `None` if one is not finite. Does not check that the point is on Earth.
    pub fn from_degrees(latitude: f64, longitude: f64) -> Option<Self> {
        #[expect(clippy::cast_possible_truncation, reason = "saturates, far from any place on Earth")]
        let e7 = |degrees: f64| degrees.is_finite().then(|| (degrees * E7).round() as i32);
        Some(Self { latitude_e7: e7(latitude)?, longitude_e7: e7(longitude)? })
    }

    /// Degrees.
    pub fn latitude(self) -> f64 {
        f64::from(self.latitude_e7) / E7
    }

    /// Degrees.
    pub fn longitude(self) -> f64 {
        f64::from(self.longitude_e7) / E7
    }

    /// Whether latitude and longitude are in their valid ranges.
    pub fn is_on_earth(self) -> bool {
        (-LATITUDE_E7_MAX..=LATITUDE_E7_MAX).contains(&self.latitude_e7)
            && (-LONGITUDE_E7_MAX..=LONGITUDE_E7_MAX).contains(&self.longitude_e7)
    }

    /// Great-circle distance on a sphere (haversine), metres; within 0.6 % of the distance on the ellipsoid.
    pub fn distance_m(self, other: Self) -> f64 {
        let (here, there) = (self.latitude().to_radians(), other.latitude().to_radians());
        let half = |one: f64, other: f64| ((one - other) / 2.0).sin().powi(2);
        let east = half(self.longitude().to_radians(), other.longitude().to_radians());
        let chord = half(here, there) + here.cos() * there.cos() * east;
        2.0 * EARTH_RADIUS_M * chord.sqrt().min(1.0).asin()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aarhus_and_copenhagen_are_157_km_apart() {
        let place = |latitude, longitude| Point::from_degrees(latitude, longitude).unwrap();
        let distance_m = place(56.1567, 10.2108).distance_m(place(55.6761, 12.5683));
        assert!((156_000.0..158_000.0).contains(&distance_m), "{distance_m}");
    }

    #[test]
    fn coordinates_out_of_range_are_refused() {
        assert!(Point::from_degrees(-90.0, 180.0).unwrap().is_on_earth());
        assert!(!Point::from_degrees(90.1, 0.0).unwrap().is_on_earth());
        assert!(!Point::from_degrees(0.0, 1e300).unwrap().is_on_earth());
        assert_eq!(Point::from_degrees(f64::NAN, 0.0), None);
    }
}
