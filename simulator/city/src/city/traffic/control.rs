//! What a junction's controller does: changes between phases, its own fixed plan, and the requested phase.
//!
//! The order of a change and its times follow the usual rules of Danish signals; the values are assumed.

use kvarter_conventions::time::as_f64::HOUR_S;

/// Amber and clearance between two phases, seconds.
pub(super) const CHANGE_S: i64 = 5;
/// Shortest green, seconds; longer where pedestrians cross.
pub(super) const GREEN_MIN_S: i64 = 6;
/// If one phase has stayed this long while cars stand before others, the service that requested it has stopped.
const STUCK_S: i64 = 150;
/// Seconds between two cars of a lane that start from a queue, and those lost after each change.
pub(super) const HEADWAY_S: i64 = 2;
const LOST_S: f64 = 2.0;
const CYCLE_S: (f64, f64) = (40.0, 120.0);
/// Of the traffic that a lane could take, the share for which a cycle is planned at most.
const LOAD_MAX: f64 = 0.9;

/// When each phase of a fixed plan begins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Timetable {
    pub(super) cycle_s: i64,
    /// When a cycle begins, seconds since 1970.
    pub(super) offset_s: i64,
    /// From the beginning of the cycle, by phase; each begins with its change.
    begins_s: Vec<i64>,
    greens_min_s: Vec<i64>,
}

/// The share of time that each phase needs: `cars_per_h` is the traffic of its busiest lane.
fn loads(cars_per_h: &[f64]) -> Vec<f64> {
    cars_per_h.iter().map(|cars| (cars * HEADWAY_S as f64 / HOUR_S).max(0.02)).collect()
}

/// Whether the phases of a cycle have enough green for this multiple of their traffic.
fn fits(loads: &[f64], greens_min_s: &[i64], share: f64, cycle_s: f64) -> bool {
    let green_s = |(load, least_s): (&f64, &i64)| (load * share / LOAD_MAX * cycle_s).max(*least_s as f64);
    let greens_s: f64 = loads.iter().zip(greens_min_s).map(green_s).sum();
    greens_s + (CHANGE_S as f64 + LOST_S) * loads.len() as f64 <= cycle_s
}

/// The cycle with the shortest wait, seconds, after Webster ("Traffic signal settings", 1958); longer if pedestrians would
/// leave too little green for the cars.
pub(super) fn best_cycle_s(cars_per_h: &[f64], greens_min_s: &[i64]) -> f64 {
    let (loads, lost_s) = (loads(cars_per_h), (CHANGE_S as f64 + LOST_S) * cars_per_h.len() as f64);
    let load = loads.iter().sum::<f64>().min(LOAD_MAX);
    let mut cycle_s = ((1.5 * lost_s + 5.0) / (1.0 - load)).clamp(CYCLE_S.0, CYCLE_S.1);
    while cycle_s < CYCLE_S.1 && !fits(&loads, greens_min_s, 1.0, cycle_s) {
        cycle_s += 1.0;
    }
    cycle_s.min(CYCLE_S.1)
}

/// How much more traffic this is than a junction can take with the longest cycle; up to 1, no plan jams.
pub(super) fn overload(cars_per_h: &[f64], greens_min_s: &[i64]) -> f64 {
    let (loads, mut low, mut high) = (loads(cars_per_h), 0.01, 100.0);
    for _ in 0..20 {
        let middle = f64::sqrt(low * high);
        *(if fits(&loads, greens_min_s, middle, CYCLE_S.1) { &mut low } else { &mut high }) = middle;
    }
    1.0 / low
}

impl Timetable {
    /// The plan for a cycle of about this length: green in proportion to the traffic, but never too short.
    pub(super) fn new(cars_per_h: &[f64], greens_min_s: &[i64], cycle_s: f64) -> Self {
        let (loads, change_s) = (loads(cars_per_h), CHANGE_S as f64);
        let (sum, phases) = (loads.iter().sum::<f64>(), loads.len() as f64);
        let least_s = || greens_min_s.iter().map(|least_s| *least_s as f64);
        let cycle_s = cycle_s.max(least_s().map(|least_s| change_s + least_s).sum()).round();
        let greens_s: Vec<f64> = loads.iter().map(|load| (cycle_s - change_s * phases) * load / sum).collect();
        let missing_s: f64 =
            greens_s.iter().zip(least_s()).map(|(green_s, least_s)| (least_s - green_s).max(0.0)).sum();
        let spare_s: f64 = greens_s.iter().zip(least_s()).map(|(green_s, least_s)| (green_s - least_s).max(0.0)).sum();
        let (mut begin_s, mut begins_s) = (0.0, Vec::new());
        for (green_s, least_s) in greens_s.into_iter().zip(least_s()) {
            #[expect(clippy::cast_possible_truncation, reason = "at most some minutes")]
            begins_s.push(f64::round(begin_s) as i64);
            let left = 1.0 - missing_s / spare_s.max(f64::MIN_POSITIVE);
            begin_s += change_s + least_s + (green_s - least_s).max(0.0) * left;
        }
        #[expect(clippy::cast_possible_truncation, reason = "at most some minutes")]
        let cycle_s = cycle_s as i64;
        Self { cycle_s, offset_s: 0, begins_s, greens_min_s: greens_min_s.to_vec() }
    }

    /// When a phase begins, from the beginning of the cycle.
    pub(super) fn begin_s(&self, phase: usize) -> i64 {
        self.begins_s.get(phase).copied().unwrap_or(0)
    }

    fn phase_at(&self, second: i64) -> usize {
        let place = (second - self.offset_s).rem_euclid(self.cycle_s.max(1));
        self.begins_s.partition_point(|begin| *begin <= place).saturating_sub(1)
    }
}

/// The lights of one junction.
#[derive(Clone, Debug, Default)]
pub(super) struct Control {
    phase: usize,
    /// Beginning of its green.
    since_s: i64,
    /// The end of a change, and the phase after it.
    change: Option<(i64, usize)>,
    /// The requested phase; `None` while the fixed plan runs.
    requested: Option<usize>,
}

impl Control {
    /// Requests a phase. The request stands until `follow_plan` is called.
    pub(super) fn request_phase(&mut self, phase: usize) {
        self.requested = Some(phase);
    }

    pub(super) fn follow_plan(&mut self) {
        self.requested = None;
    }

    /// Whether a service steers it, not the fixed plan.
    pub(super) fn is_steered(&self) -> bool {
        self.requested.is_some()
    }

    /// The phase with green; `None` during a change.
    pub(super) fn green(&self) -> Option<usize> {
        self.change.is_none().then_some(self.phase)
    }

    /// Advances to `second`. `others_wait` says whether cars stand before red.
    pub(super) fn step(&mut self, second: i64, plan: &Timetable, others_wait: impl FnOnce() -> bool) {
        if let Some((end_s, next)) = self.change {
            if second < end_s {
                return;
            }
            (self.phase, self.since_s, self.change) = (next, end_s, None);
        }
        let green_s = second - self.since_s;
        if self.requested == Some(self.phase) && green_s >= STUCK_S && others_wait() {
            self.follow_plan();
        }
        let target = self.requested.unwrap_or_else(|| plan.phase_at(second));
        let least_s = plan.greens_min_s.get(self.phase).copied().unwrap_or(GREEN_MIN_S);
        if target != self.phase && green_s >= least_s {
            self.change = Some((second + CHANGE_S, target));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn own_plan(cars_per_h: &[f64]) -> Timetable {
        Timetable::new(cars_per_h, &[GREEN_MIN_S, 9], best_cycle_s(cars_per_h, &[GREEN_MIN_S, 9]))
    }

    fn shown(control: &mut Control, seconds: std::ops::Range<i64>, plan: &Timetable) -> Vec<Option<usize>> {
        seconds
            .map(|second| {
                control.step(second, plan, || true);
                control.green()
            })
            .collect()
    }

    #[test]
    fn a_plan_gives_green_in_proportion_to_the_traffic() {
        let plan = own_plan(&[600.0, 200.0]);
        let shown = shown(&mut Control::default(), 0..plan.cycle_s * 10, &plan);
        let green = |phase| shown.iter().filter(|green| **green == Some(phase)).count() as f64 / 10.0;
        assert!((2.5..3.5).contains(&(green(0) / green(1))), "{} {}", green(0), green(1));
        let quiet = own_plan(&[60.0, 20.0]);
        assert!(quiet.cycle_s < plan.cycle_s, "short cycles when there is little traffic");
    }

    #[test]
    fn a_requested_phase_waits_for_the_least_green_and_the_change() {
        let (mut control, plan) = (Control::default(), own_plan(&[100.0, 100.0]));
        control.request_phase(1);
        let shown = shown(&mut control, 0..13, &plan);
        assert_eq!(shown[..6], [Some(0); 6]);
        assert_eq!(shown[6..11], [None; 5]);
        assert_eq!(shown[11..], [Some(1); 2]);
    }

    #[test]
    fn a_green_with_pedestrians_is_long_enough_for_them() {
        let (mut control, plan) = (Control::default(), own_plan(&[900.0, 20.0]));
        let shown = shown(&mut control, 0..plan.cycle_s * 3, &plan);
        let greens = shown.chunk_by(|one, next| one == next).filter(|greens| greens[0] == Some(1));
        assert!(greens.map(<[_]>::len).all(|green_s| green_s == 9), "{shown:?}");
        let mut control = Control { phase: 1, ..Control::default() };
        control.request_phase(0);
        assert_eq!(
            (0..20).position(|second| {
                control.step(second, &plan, || true);
                control.green().is_none()
            }),
            Some(9)
        );
    }

    #[test]
    fn a_phase_that_stays_while_others_wait_ends_the_request() {
        let (mut control, plan) = (Control::default(), own_plan(&[100.0, 100.0]));
        control.request_phase(0);
        assert!(shown(&mut control, 0..150, &plan).iter().all(|green| *green == Some(0)));
        assert!(control.is_steered());
        shown(&mut control, 150..151, &plan);
        assert!(!control.is_steered());
    }
}
