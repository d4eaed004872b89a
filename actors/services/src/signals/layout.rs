//! What an engineer has entered about a junction: its lanes with their loops, and its pedestrian crossings.
//!
//! Errors follow the signal's name. The cluster has already checked the types and ranges of the cells.

use kvarter_control::kinds::signals::text;

use serde_json::Value;

/// Of the list `laneLayout`.
const COLUMNS: usize = 7;
/// The highest `cyclePhase`.
const LAST_PHASE: usize = 64;
/// Vehicles approach at this share of the speed limit, and not faster than at a limit of so many km/h. Assumed.
const SPEED_SHARE: f64 = 0.85;
const TOWN_SPEED_KMH: f64 = 50.0;
/// Lowest speed limit of the kind.
const WALKING_SPEED_KMH: f64 = 5.0;

/// A row of `laneLayout`. Phases and loops are indexes, from 0.
#[derive(Clone, Debug)]
pub(super) struct LaneLayout {
    /// Vehicles may change between lanes with the same approach.
    pub(super) approach: usize,
    phases: Vec<usize>,
    partial_phases: Vec<usize>,
    pub(super) stop_loop: Option<usize>,
    pub(super) advance_loop: Option<usize>,
    /// From the advance loop to the stop line.
    pub(super) distance_m: f64,
    pub(super) travel_s: f64,
}

impl LaneLayout {
    fn of(row: &[Value; COLUMNS]) -> Option<Self> {
        let [approach, phases, partial_phases, stop_loop, advance_loop, distance, speed_limit] = row;
        let advance_loop = whole(advance_loop)?.checked_sub(1);
        let distance_m = if advance_loop.is_some() { distance.as_f64()? } else { 0.0 };
        let speed_kmh = SPEED_SHARE * speed_limit.as_f64()?.clamp(WALKING_SPEED_KMH, TOWN_SPEED_KMH);
        let lane = Self {
            approach: whole(approach)?,
            phases: phase_indexes(phases)?,
            partial_phases: phase_indexes(partial_phases)?,
            stop_loop: whole(stop_loop)?.checked_sub(1),
            advance_loop,
            distance_m,
            travel_s: distance_m / (speed_kmh / 3.6),
        };
        let has_green = lane.all_phases().next().is_some();
        has_green.then_some(lane)
    }

    pub(super) fn loops(&self) -> impl Iterator<Item = usize> {
        self.stop_loop.into_iter().chain(self.advance_loop)
    }

    /// Whether no other phase serves more of its movements.
    pub(super) fn has_green_in(&self, phase: usize) -> bool {
        let best = if self.phases.is_empty() { &self.partial_phases } else { &self.phases };
        best.contains(&phase)
    }

    fn all_phases(&self) -> impl Iterator<Item = usize> {
        self.phases.iter().chain(&self.partial_phases).copied()
    }
}

/// The rows of `laneLayout`.
pub(super) fn lanes(cells: &[Value]) -> Result<Vec<LaneLayout>, String> {
    let lane = |(number, row): (usize, &[Value; COLUMNS])| {
        LaneLayout::of(row).ok_or_else(|| text::lane_without_phases(number))
    };
    (1..).zip(cells.as_chunks().0).map(lane).collect()
}

/// The indexes of the phases of each crossing in `crossingPhases`.
pub(super) fn crossings(cells: &[Value]) -> Result<Vec<Vec<usize>>, String> {
    let crossing = |(number, cell): (usize, &Value)| {
        let phases = phase_indexes(cell).filter(|phases| !phases.is_empty());
        phases.ok_or_else(|| text::crossing_without_phases(number))
    };
    (1..).zip(cells).map(crossing).collect()
}

/// The texts that a signal with radar would report in `phaseLanes`. A phase may be for pedestrians alone.
pub(super) fn phase_lanes(lanes: &[LaneLayout], crossings: &[Vec<usize>]) -> Vec<String> {
    let named = lanes.iter().flat_map(LaneLayout::all_phases).chain(crossings.iter().flatten().copied());
    let count = named.max().map_or(0, |last| last + 1);
    let digit = |lane: &LaneLayout, phase: usize| match (lane.phases.contains(&phase), &lane.partial_phases) {
        (true, _) => '2',
        (false, partial) if partial.contains(&phase) => '1',
        (false, _) => '0',
    };
    (0..count).map(|phase| lanes.iter().map(|lane| digit(lane, phase)).collect()).collect()
}

/// Of a text such as `1 3`.
fn phase_indexes(cell: &Value) -> Option<Vec<usize>> {
    let index = |number: &str| number.parse::<usize>().ok()?.checked_sub(1).filter(|index| *index < LAST_PHASE);
    cell.as_str()?.split([' ', ',']).filter(|number| !number.is_empty()).map(index).collect()
}

/// Also of a cell such as `2.0`.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
fn whole(cell: &Value) -> Option<usize> {
    Some(cell.as_f64()? as usize)
}
