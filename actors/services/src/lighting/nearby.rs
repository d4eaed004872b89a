//! Finds the sensors near a lamp without looking at all of them, since each lamp of a district may have its own.

use kvarter_conventions::Point;

/// Metres in a degree of latitude.
const DEGREE_M: f64 = 111_195.0;

/// From south to north.
pub(super) struct Nearby<T>(Vec<(Point, T)>);

impl<T> FromIterator<(Point, T)> for Nearby<T> {
    fn from_iter<I: IntoIterator<Item = (Point, T)>>(sensors: I) -> Self {
        let mut sensors: Vec<_> = sensors.into_iter().collect();
        sensors.sort_by_key(|(place, _)| place.latitude_e7);
        Self(sensors)
    }
}

impl<T: Copy> Nearby<T> {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Each with its distance in metres. Over some hundred metres, the earth counts as flat.
    pub(super) fn within(&self, lamp: Point, range_m: f64) -> impl Iterator<Item = (f64, T)> {
        let north_m = move |place: Point| (place.latitude() - lamp.latitude()) * DEGREE_M;
        let first = self.0.partition_point(|(place, _)| north_m(*place) < -range_m);
        let band = self.0[first..].iter().take_while(move |(place, _)| north_m(*place) <= range_m);
        let longitude_degree_m = DEGREE_M * lamp.latitude().to_radians().cos();
        band.filter_map(move |(place, sensor)| {
            let east_m = (place.longitude() - lamp.longitude()) * longitude_degree_m;
            let distance_m = (east_m.powi(2) + north_m(*place).powi(2)).sqrt();
            (distance_m <= range_m).then_some((distance_m, *sensor))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_search_finds_the_same_sensors_as_the_spherical_distance() {
        let place = |north: i32, east: i32| Point {
            latitude_e7: 561_000_000 + 3_100 * north,
            longitude_e7: 102_000_000 + 4_700 * east,
        };
        let grid: Vec<Point> = (-10..=10).flat_map(|east| (-10..=10).map(move |north| place(north, east))).collect();
        let sensors: Nearby<Point> = grid.iter().map(|place| (*place, *place)).collect();
        let lamp = place(1, -2);
        let found: Vec<_> = sensors.within(lamp, 200.0).collect();
        assert_eq!(found.len(), grid.iter().filter(|place| lamp.distance_m(**place) <= 200.0).count());
        assert!(found.iter().all(|(distance_m, place)| (distance_m - lamp.distance_m(*place)).abs() < 0.1));
    }
}
