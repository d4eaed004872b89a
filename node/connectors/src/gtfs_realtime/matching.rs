//! Finds where on its trip a bus is. Pure. Start at [`locate`].
//!
//! A route is the straight lines between its stops. On a loop, or on the way out and back, a place fits several of
//! them. So each bus keeps its best few [`Match`]es, and each position extends the one that explains it best (the
//! Viterbi algorithm). A wrong first guess is corrected when the bus moves against it. All constants are assumed.

use kvarter_conventions::Point;

use super::trips::Run;

/// A bus this near to a stop is at that stop.
const AT_STOP_M: f64 = 40.0;
/// The error of a position, and the width of a street.
const NOISE_M: f64 = 30.0;
/// A street may leave the line between two stops by this, and by half of the line's length.
const OFF_ROUTE_M: f64 = 300.0;
/// A bus may be early by this, and by half of the planned time since the start. An earlier one is driving to its start.
const EARLY_S: f64 = 120.0;

// Each of these costs 1.
const COST_OFF_ROUTE_M: f64 = 100.0;
const COST_BACKWARDS_M: f64 = 50.0;
const COST_DELAY_CHANGE_S: f64 = 120.0;
const COST_LATE_S: f64 = 600.0;
const COST_EARLY_S: f64 = 200.0;

const OPPOSITE_BEARING_COST: f64 = 1.0;
/// Of a bus that is anywhere on the way to its first stop.
const APPROACH_COST: f64 = 3.0;
/// Of disregarding the bus's earlier positions.
const RESTART_COST: f64 = 6.0;
const MATCHES_KEPT: usize = 8;
const METRES_PER_DEGREE: f64 = 111_195.0;

/// What a feed says about a bus.
pub(super) struct Sighting<'a> {
    pub(super) at_s: i64,
    pub(super) place: Option<Point>,
    /// Degrees clockwise from north.
    pub(super) bearing: Option<f64>,
    pub(super) sequence: Option<u32>,
    pub(super) stop_id: Option<&'a str>,
    /// Counts only together with a stop.
    pub(super) is_standing: Option<bool>,
}

/// A point of a run at which a bus may be.
#[derive(Clone, Copy)]
pub(super) struct Match {
    /// Of the run.
    pub(super) start_s: i64,
    /// Of the stop at which the bus stands, or to which it drives.
    pub(super) index: usize,
    pub(super) is_standing: bool,
    pub(super) delay_s: f64,
    /// From the first stop.
    along_m: f64,
    cost: f64,
}

/// The point nearest to a place on the line between two stops.
struct Projection {
    /// 0 at the first stop, 1 at the second.
    fraction: f64,
    off_m: f64,
    /// Of the line.
    bearing: f64,
}

/// The best first; none if the bus is off its route. `before` is the result for its last position on this trip.
pub(super) fn locate(runs: &[Run<'_>], sighting: &Sighting<'_>, before: &[Match]) -> Vec<Match> {
    // Which departure of a repeated trip a bus runs is open until it leaves.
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
    /// The indices of the stops that the feed may mean; none if it names no stop of the run. Where `stop_id` and the
    /// sequence disagree, the id counts.
    fn stated(&self, run: &Run<'_>) -> Vec<usize> {
        let stops = &run.route.stops;
        let by_id: Vec<_> = (0..stops.len()).filter(|index| self.stop_id == Some(&stops[*index].id)).collect();
        match self.sequence.and_then(|sequence| run.route.pattern.place(sequence)) {
            Some(index) if by_id.is_empty() || by_id.contains(&index) => vec![index],
            _ => by_id,
        }
    }

    /// Whether the feed names a stop that the bus is far from, as when it is stuck at an earlier one.
    pub(super) fn has_far_stop(&self, run: &Run<'_>) -> bool {
        let stated = self.stated(run);
        !stated.is_empty() && stated.into_iter().all(|index| self.is_far_from(run, index))
    }

    /// From the stop `index`, and from the way there unless the bus is said to stand.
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

    /// At most one for each stop, with the cost of this position alone.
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

    /// The bus at the stop `index`, which is `along_m` from the first one, or on its way there.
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

    /// Onto the line to the stop `index`. `None` if the bus or one of the stops has no place.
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

/// From the stop before.
fn length_m(run: &Run<'_>, index: usize) -> f64 {
    let stops = &run.route.stops;
    stops[index.saturating_sub(1)].place.zip(stops[index].place).map_or(0.0, |(from, to)| from.distance_m(to))
}

fn off_route_cost(off_m: f64) -> f64 {
    (off_m - NOISE_M).max(0.0) / COST_OFF_ROUTE_M
}
