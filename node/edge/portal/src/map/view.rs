//! The part of the town that a map shows, and where places are in its picture. A town is small enough to be flat.

use kvarter_conventions::Point;

/// The size of the picture, in its own units: pixels on a usual phone.
pub(super) const WIDTH: f64 = 390.0;
pub(super) const HEIGHT: f64 = 260.0;
const DEGREE_M: f64 = 111_195.0;
/// Widths of a view.
const CLOSEST_M: f64 = 75.0;
const WIDEST_M: f64 = 200_000.0;
/// A view of given places is this much larger than they need, and shows their surroundings.
const MARGIN: f64 = 1.25;
const SURROUNDINGS_M: f64 = 300.0;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    pub(super) south_west: Point,
    pub(super) north_east: Point,
}

impl Bounds {
    pub(crate) fn of(points: impl IntoIterator<Item = Point>) -> Option<Self> {
        let corner = |one: Point, other: Point, pick: fn(i32, i32) -> i32| Point {
            latitude_e7: pick(one.latitude_e7, other.latitude_e7),
            longitude_e7: pick(one.longitude_e7, other.longitude_e7),
        };
        points.into_iter().map(|point| Self { south_west: point, north_east: point }).reduce(|all, next| Self {
            south_west: corner(all.south_west, next.south_west, i32::min),
            north_east: corner(all.north_east, next.north_east, i32::max),
        })
    }

    pub(crate) fn centre(self) -> Point {
        Point {
            latitude_e7: self.south_west.latitude_e7.midpoint(self.north_east.latitude_e7),
            longitude_e7: self.south_west.longitude_e7.midpoint(self.north_east.longitude_e7),
        }
    }

    pub(crate) fn diagonal_m(self) -> f64 {
        self.south_west.distance_m(self.north_east)
    }

    pub(super) fn overlaps(self, other: Self) -> bool {
        let is_ordered =
            |low: Point, high: Point| low.latitude_e7 <= high.latitude_e7 && low.longitude_e7 <= high.longitude_e7;
        is_ordered(self.south_west, other.north_east) && is_ordered(other.south_west, self.north_east)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct View {
    pub(crate) centre: Point,
    pub(crate) width_m: f64,
    /// Units of the picture for a degree of longitude, and of latitude.
    scale: [f64; 2],
}

impl View {
    pub(crate) fn new(centre: Point, width_m: f64) -> Self {
        let width_m = width_m.clamp(CLOSEST_M, WIDEST_M);
        let north = DEGREE_M * WIDTH / width_m;
        Self { centre, width_m, scale: [north * centre.latitude().to_radians().cos(), north] }
    }

    pub(crate) fn fitting(bounds: Bounds) -> Self {
        let closest = Self::new(bounds.centre(), SURROUNDINGS_M);
        let [x, y] = closest.project(bounds.north_east);
        let factor = 2.0 * MARGIN * (x / WIDTH).max(-y / HEIGHT);
        Self::new(closest.centre, SURROUNDINGS_M * factor.max(1.0))
    }

    /// To the right of the centre, and below it.
    pub(super) fn project(self, point: Point) -> [f64; 2] {
        [
            (point.longitude() - self.centre.longitude()) * self.scale[0],
            (self.centre.latitude() - point.latitude()) * self.scale[1],
        ]
    }

    pub(crate) fn place_at(self, [x, y]: [f64; 2]) -> Point {
        let latitude = (self.centre.latitude() - y / self.scale[1]).clamp(-90.0, 90.0);
        let longitude = (self.centre.longitude() + x / self.scale[0]).clamp(-180.0, 180.0);
        Point::from_degrees(latitude, longitude).unwrap_or(self.centre)
    }

    pub(super) fn bounds(self) -> Bounds {
        Bounds {
            south_west: self.place_at([-WIDTH / 2.0, HEIGHT / 2.0]),
            north_east: self.place_at([WIDTH / 2.0, -HEIGHT / 2.0]),
        }
    }

    /// From the centre to the nearest point of `line`.
    pub(super) fn distance_m(self, line: &[Point]) -> f64 {
        let distances = line.windows(2).map(|ends| {
            let [x, y] = self.project(ends[0]);
            let [end_x, end_y] = self.project(ends[1]);
            let across = end_x - x;
            let down = end_y - y;
            let share = (-(x * across + y * down) / (across * across + down * down)).clamp(0.0, 1.0);
            (x + share * across).hypot(y + share * down)
        });
        distances.fold(f64::INFINITY, f64::min) * self.width_m / WIDTH
    }
}
