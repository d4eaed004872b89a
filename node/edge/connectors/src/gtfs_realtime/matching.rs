//! Finds where on its trip a bus is. Pure. Start at [`locate`].
//!
//! A route is modelled as straight lines between its stops. On a loop, or on an out-and-back route, one position fits
//! several of these lines. So each bus keeps its best few [`Match`]es, and each new position extends the match that
//! explains it best (the Viterbi algorithm). A wrong first guess is corrected once the movement of the bus contradicts
//! it. All constants are assumptions, not measurements.

use kvarter_conventions::Point;

use super::trips::Run;

/// A bus within this distance of a stop counts as being at the stop.
const AT_STOP_M: f64 = 40.0;
/// Tolerance for the error of a GPS position and the width of a street.
const NOISE_M: f64 = 30.0;
/// How far a bus may be from the straight line between two stops: this distance plus half the length of the line.
const OFF_ROUTE_M: f64 = 300.0;
/// How early a bus may be: this time plus half the planned time since the start of the trip. A bus that is even earlier
/// is assumed to be driving to its first stop.
const EARLY_S: f64 = 120.0;

// Scales of the cost function: each of these amounts adds 1 to the cost of a match.
const COST_OFF_ROUTE_M: f64 = 100.0;
const COST_BACKWARDS_M: f64 = 50.0;
const COST_DELAY_CHANGE_S: f64 = 120.0;
const COST_LATE_S: f64 = 600.0;
const COST_EARLY_S: f64 = 200.0;

const OPPOSITE_BEARING_COST: f64 = 1.0;
/// Maximum cost of assuming that a bus is on its way to its first stop, wherever it is.
const APPROACH_COST: f64 = 3.0;
/// The cost that is added to a candidate position (a match) if it does not continue from the bus's earlier positions.
const RESTART_COST: f64 = 6.0;
const MATCHES_KEPT: usize = 8;
const METRES_PER_DEGREE: f64 = 111_195.0;

/// One report about a bus in a feed.
pub(super) struct Sighting<'a> {
    pub(super) at_s: i64,
    pub(super) place: Option<Point>,
    /// Degrees clockwise from north.
    pub(super) bearing: Option<f64>,
    pub(super) sequence: Option<u32>,
    pub(super) stop_id: Option<&'a str>,
    /// Whether the bus stands at the stop. Used only if the report also names a stop.
    pub(super) is_standing: Option<bool>,
}

/// A candidate for where a bus is along a run, which is one trip on a certain day.
#[derive(Clone, Copy)]
pub(super) struct Match {
    /// The departure time of the trip, in seconds since 1970.
    pub(super) start_s: i64,
    /// Index of the stop at which the bus stands, or to which it drives.
    pub(super) index: usize,
    pub(super) is_standing: bool,
    pub(super) delay_s: f64,
    /// Distance along the route from the first stop.
    along_m: f64,
    cost: f64,
}

/// The projection of a position onto the straight line between two stops.
struct Projection {
    /// The position along the line: 0 at the first stop, 1 at the second.
    fraction: f64,
    off_m: f64,
    /// Direction of the line, in degrees clockwise from north.
    bearing: f64,
}

/// Returns where the bus may be on `runs` (the dated departures of its trip), best match first. The result is empty if
/// the bus is off its route. `before` is the result for the previous position of the bus on this trip.
pub(super) fn locate(runs: &[Run<'_>], sighting: &Sighting<'_>, before: &[Match]) -> Vec<Match> {
    // While a bus waits at the first stop of a frequency-based trip, it may still take any departure, so switching
    // costs nothing.
    let is_waiting = before.first().is_some_and(|best| best.index == 0);
    let mut matches: Vec<_> = runs.iter().flat_map(|run| sighting.matches(run)).collect();
    for next in &mut matches {
        let restart = if is_waiting && next.index == 0 { 0.0 } else { RESTART_COST };
        let same_run = before.iter().filter(|last| last.start_s == next.start_s);
        let continued = same_run.map(|last| last.cost + next.cost_after(last));
        next.cost += continued.fold(restart + next.first_cost(sighting.at_s), f64::min);
    }
    matches.sort_by(|one, other| one.cost.total_cmp(&other.cost));
    matches.truncate(MATCHES_KEPT);
    let least = matches.first().map_or(0.0, |best| best.cost);
    matches.into_iter().map(|kept| Match { cost: kept.cost - least, ..kept }).collect()
}

impl Match {
    fn first_cost(&self, at_s: i64) -> f64 {
        let wait_s = (self.start_s - at_s).max(0) as f64;
        (self.delay_s / COST_LATE_S).max(-self.delay_s / COST_EARLY_S) + wait_s / COST_LATE_S
    }

    fn cost_after(&self, last: &Self) -> f64 {
        let backwards_m = (last.along_m - self.along_m - NOISE_M).max(0.0);
        backwards_m / COST_BACKWARDS_M + (self.delay_s - last.delay_s).abs() / COST_DELAY_CHANGE_S
    }
}

impl Sighting<'_> {
    /// Returns the indices of the stops that the bus's report may refer to, or nothing if it names no stop of this
    /// trip. If `stop_id` and the stop sequence disagree, the id wins.
    fn stated(&self, run: &Run<'_>) -> Vec<usize> {
        let stops = &run.route.stops;
        let by_id: Vec<_> = (0..stops.len()).filter(|index| self.stop_id == Some(&stops[*index].id)).collect();
        match self.sequence.and_then(|sequence| run.route.pattern.place(sequence)) {
            Some(index) if by_id.is_empty() || by_id.contains(&index) => vec![index],
            _ => by_id,
        }
    }

    /// Returns whether the report names a stop that is far from the bus, as happens when the feed is stuck at an
    /// earlier stop.
    pub(super) fn has_far_stop(&self, run: &Run<'_>) -> bool {
        let stated = self.stated(run);
        !stated.is_empty() && stated.into_iter().all(|index| self.is_far_from(run, index))
    }

    /// Returns whether the bus is far from the stop `index`. Unless the bus is reported as standing, it must also be
    /// far from the line that leads to that stop.
    fn is_far_from(&self, run: &Run<'_>, index: usize) -> bool {
        let Some((place, stop)) = self.place.zip(run.route.stops[index].place) else { return false };
        if place.distance_m(stop) <= OFF_ROUTE_M {
            return false;
        }
        if index == 0 || self.is_standing == Some(true) {
            return true;
        }
        self.project(run, index).is_some_and(|nearest| {
            let is_between = nearest.fraction > 0.0 && nearest.fraction < 1.0;
            nearest.off_m > OFF_ROUTE_M + if is_between { length_m(run, index) / 2.0 } else { 0.0 }
        })
    }

    /// Returns the places along `run` where the bus may be, at most one for each stop. Their costs reflect only this
    /// position of the bus, not earlier ones.
    fn matches(&self, run: &Run<'_>) -> Vec<Match> {
        let mut stated = self.stated(run);
        let may_approach = stated.contains(&0) && self.is_standing != Some(true);
        stated.retain(|index| !self.is_far_from(run, *index));
        let mut matches = Vec::new();
        let mut along_m = 0.0;
        for index in 0..run.route.stops.len() {
            along_m += length_m(run, index);
            if stated.is_empty() || stated.contains(&index) {
                matches.extend(self.towards(run, index, along_m, !stated.is_empty()));
            }
        }
        // A bus may drive to its start from anywhere, also when it is late.
        if matches.is_empty() && may_approach {
            matches.extend(self.towards(run, 0, 0.0, true));
        }
        matches
    }

    /// Returns the match that puts the bus at the stop `index` or on its way there, if that is plausible. `along_m` is
    /// the distance of that stop from the first stop.
    fn towards(&self, run: &Run<'_>, index: usize, along_m: f64, is_stated: bool) -> Option<Match> {
        let pattern = &run.route.pattern;
        let distance_m = |index: usize| Some(self.place?.distance_m(run.route.stops[index].place?));
        let is_near = |index| distance_m(index).is_some_and(|distance_m| distance_m <= AT_STOP_M);
        let is_standing = match self.is_standing {
            Some(stated) if is_stated => stated,
            _ => is_near(index),
        };
        let elapsed_s = (self.at_s - run.start_s) as f64;
        let mut found = Match { start_s: run.start_s, index, is_standing, delay_s: 0.0, along_m, cost: 0.0 };
        if index == 0 {
            found.delay_s = elapsed_s.max(0.0);
            found.cost = distance_m(0).map_or(0.0, off_route_cost).min(APPROACH_COST);
            return (is_stated || distance_m(0)? <= OFF_ROUTE_M || elapsed_s < 0.0).then_some(found);
        }
        let left_s = pattern.departures_s[index - 1] as f64;
        let arrives_s = pattern.arrivals_s[index] as f64;
        let mut is_on_route = is_standing;
        let planned_s = if is_standing {
            elapsed_s.max(arrives_s).min(pattern.departures_s[index] as f64)
        } else if let Some(nearest) = self.project(run, index) {
            let length_m = length_m(run, index);
            let is_opposite = self.bearing.is_some_and(|own| (own - nearest.bearing).to_radians().cos() < 0.0);
            is_on_route = !is_near(index - 1) && nearest.off_m <= OFF_ROUTE_M + length_m / 2.0;
            found.along_m -= (1.0 - nearest.fraction) * length_m;
            found.cost = off_route_cost(nearest.off_m) + if is_opposite { OPPOSITE_BEARING_COST } else { 0.0 };
            left_s + nearest.fraction * (arrives_s - left_s)
        } else {
            elapsed_s.max(left_s).min(arrives_s)
        };
        found.delay_s = elapsed_s - planned_s;
        let has_started = -found.delay_s <= EARLY_S + planned_s / 2.0;
        (is_stated || is_on_route && has_started).then_some(found)
    }

    /// Projects the position of the bus onto the line that leads to the stop `index`. Returns `None` if the bus or one
    /// of the two stops has no coordinates.
    fn project(&self, run: &Run<'_>, index: usize) -> Option<Projection> {
        let from = run.route.stops[index - 1].place?;
        let metres = |point: Point| {
            let east = (point.longitude() - from.longitude()) * from.latitude().to_radians().cos();
            (east * METRES_PER_DEGREE, (point.latitude() - from.latitude()) * METRES_PER_DEGREE)
        };
        let (east, north) = metres(run.route.stops[index].place?);
        let (bus_east, bus_north) = metres(self.place?);
        let fraction = ((bus_east * east + bus_north * north) / (east * east + north * north).max(1.0)).clamp(0.0, 1.0);
        let off_m = (bus_east - fraction * east).hypot(bus_north - fraction * north);
        Some(Projection { fraction, off_m, bearing: east.atan2(north).to_degrees() })
    }
}

/// Returns the straight-line distance from the previous stop to the stop `index`.
fn length_m(run: &Run<'_>, index: usize) -> f64 {
    let stops = &run.route.stops;
    stops[index.saturating_sub(1)].place.zip(stops[index].place).map_or(0.0, |(from, to)| from.distance_m(to))
}

fn off_route_cost(off_m: f64) -> f64 {
    (off_m - NOISE_M).max(0.0) / COST_OFF_ROUTE_M
}
