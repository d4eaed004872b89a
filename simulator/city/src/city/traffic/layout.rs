//! The junctions with signals: their arms, lanes and phases, and the way from one junction to the next.
use super::control::{CHANGE_S, GREEN_MIN_S, overload};
use super::coordination::RUSH;
use crate::city::plan::Plan;
use crate::signal::SimulatedKind;
use crate::streets::{Network, RoadClass, Spot};

/// An approach begins at most this far away.
const APPROACH_MAX_M: f64 = 2_500.0;
/// Cars drive a little slower than allowed. Assumed.
const SPEED_SHARE: f64 = 0.9;
/// Metres of lane for each standing car.
const CAR_M: f64 = 7.0;
const BICYCLE_KMH: f64 = 20.0;
/// Pedestrians get this long, and a second for each metre, until cars cross their way (BEK 426/2023, § 238).
const PEDESTRIANS_S: f64 = 2.0;
/// Streets of a junction. Sets of lanes have a bit for each lane, of which a street has up to four.
const ARMS_MAX: usize = 8;
/// How much more cars go straight on than turn, for roads with the same traffic. Assumed.
const STRAIGHT_ON: f64 = 3.0;

/// Cosine of the largest bend that counts as straight on.
const STRAIGHT: f64 = 0.7;

/// A street at a junction.
#[derive(Clone, Debug)]
pub(super) struct Arm {
    /// Direction away from the junction.
    heading: Spot,
    class: RoadClass,
    /// Mean over a week of the cars that come to the junction, per hour.
    pub(super) cars_per_h: f64,
    /// From the previous junction, or from where the road begins.
    pub(super) length_m: f64,
    /// Time over this length without waiting.
    pub(super) travel_s: i64,
    /// The same by bicycle.
    pub(super) cycle_s: i64,
    /// Cars that fit on it.
    pub(super) capacity: usize,
    /// The segments of this length, from the junction outwards.
    pub(super) segments: Vec<u32>,
    /// Junction and arm at the other end.
    from: Option<(usize, usize)>,
    /// Where cars arrive that leave the junction here.
    pub(super) to: Option<(usize, usize)>,
    /// Cars that come from outside of the other junctions, per hour; and the share of the others that do not turn off.
    pub(super) fresh_per_h: f64,
    pub(super) kept: f64,
    /// The share of cars that leave by each arm.
    pub(super) exits: Vec<f64>,
}

/// An incoming lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LaneUse {
    pub(super) arm: usize,
    /// One bit for each arm by which its cars may leave.
    pub(super) exits: u32,
    pub(super) is_cycle_track: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Layout {
    pub(super) arms: Vec<Arm>,
    pub(super) lanes: Vec<LaneUse>,
    /// For each phase, one bit for each lane that has green.
    pub(super) phases: Vec<u32>,
    /// For each phase, its shortest green, seconds.
    pub(super) greens_min_s: Vec<i64>,
}

/// The junctions of all traffic signals of a plan, by ordinal.
pub(super) fn layouts(plan: &Plan) -> Vec<Layout> {
    let network = &plan.streets().network;
    let meetings = network.meetings();
    let mut junction_at = vec![None; network.crossings.len()];
    let crossings: Vec<u32> =
        (0..plan.count(SimulatedKind::TrafficSignal)).map(|signal| plan.crossing(signal)).collect();
    for (junction, crossing) in crossings.iter().enumerate() {
        // If several signals share a crossing, the first one controls it.
        junction_at[*crossing as usize].get_or_insert(junction);
    }
    let own_segments = |junction: usize| {
        let crossing = crossings[junction] as usize;
        let is_own = junction_at[crossing] == Some(junction);
        let segments = meetings[crossing].iter().copied().filter(move |_| is_own);
        // A loop would be two arms with one segment.
        let is_loop = |segment: &u32| {
            let [one, other] = network.segments[*segment as usize].ends;
            one == other
        };
        segments.filter(move |segment| !is_loop(segment)).take(ARMS_MAX)
    };
    let mut layouts: Vec<Layout> = (0..crossings.len())
        .map(|junction| {
            let arm = |segment| approach(plan, &meetings, &junction_at, crossings[junction], segment);
            Layout { arms: own_segments(junction).map(arm).collect(), ..Layout::default() }
        })
        .collect();
    for junction in 0..layouts.len() {
        for arm in 0..layouts[junction].arms.len() {
            if let Some((other, segment)) = layouts[junction].arms[arm].from {
                let exit = own_segments(other).position(|own| own as usize == segment);
                layouts[junction].arms[arm].from = exit.map(|exit| (other, exit));
                if let Some(exit) = exit {
                    layouts[other].arms[exit].to.get_or_insert((junction, arm));
                }
            }
        }
    }
    for layout in &mut layouts {
        layout.divide();
        // A junction is built for its traffic; where it could not take more, there is no more.
        let overload = overload(&layout.busiest(RUSH), &layout.greens_min_s).max(1.0);
        for arm in &mut layout.arms {
            arm.cars_per_h /= overload;
            arm.fresh_per_h = arm.cars_per_h;
        }
    }
    feed(&mut layouts);
    layouts
}

/// The way to a junction along `first`, upstream to the next junction with signals. Its `from` has a segment, not yet
/// an arm.
fn approach(plan: &Plan, meetings: &[Vec<u32>], junction_at: &[Option<usize>], crossing: u32, first: u32) -> Arm {
    let network = &plan.streets().network;
    let (mut segments, mut length_m, mut travel_s, mut from) = (Vec::new(), 0.0, 0.0, None);
    let (mut here, mut number) = (crossing, first);
    loop {
        let segment = &network.segments[number as usize];
        segments.push(number);
        length_m += segment.length_m;
        travel_s += segment.length_m / (segment.class.speed_kmh() / 3.6 * SPEED_SHARE);
        here = if segment.ends[0] == here { segment.ends[1] } else { segment.ends[0] };
        if let Some(junction) = junction_at[here as usize] {
            from = Some((junction, number as usize));
            break;
        }
        let beyond = meetings[here as usize].iter().filter(|next| !segments.contains(next));
        let driven = outwards(network, number, here) * -1.0;
        let is_ahead = |next: &u32| {
            let other = &network.segments[*next as usize];
            let is_straight = driven.dot(outwards(network, *next, here)) > STRAIGHT;
            // In a file, streets may have no name, so that each part of one is a street of its own.
            other.street == segment.street || other.class == segment.class && is_straight
        };
        let Some(next) = beyond.copied().find(is_ahead).filter(|_| length_m < APPROACH_MAX_M) else { break };
        number = next;
    }
    let segment = &network.segments[first as usize];
    let lanes = f64::from(segment.class.lanes());
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "some hundred at most")]
    let (capacity, travel_s, cycle_s) = (
        (length_m * lanes / CAR_M).max(2.0) as usize,
        travel_s.max(5.0) as i64,
        (length_m / (BICYCLE_KMH / 3.6)) as i64,
    );
    let cars_per_h = plan.cars_per_h(first);
    Arm {
        heading: outwards(network, first, crossing),
        class: segment.class,
        cars_per_h,
        length_m,
        travel_s,
        cycle_s,
        capacity,
        segments,
        from,
        to: None,
        fresh_per_h: cars_per_h,
        kept: 0.0,
        exits: Vec::new(),
    }
}

/// Direction of a segment away from one of its ends.
fn outwards(network: &Network, segment: u32, crossing: u32) -> Spot {
    let segment = &network.segments[segment as usize];
    let line = network.line(segment);
    let (here, next) =
        if segment.ends[0] == crossing { (line[0], line[1]) } else { (line[line.len() - 1], line[line.len() - 2]) };
    (next - here).unit()
}

impl LaneUse {
    /// Whether cars go from here to an arm.
    fn serves_cars(self, exit: usize) -> bool {
        !self.is_cycle_track && self.exits & 1 << exit != 0
    }
}

impl Layout {
    /// Decides the exits, lanes and phases from the arms.
    fn divide(&mut self) {
        let count = self.arms.len();
        for arm in 0..count {
            let weight = |exit: usize| {
                let straight = if self.turn(arm, exit) == Turn::Straight { STRAIGHT_ON } else { 1.0 };
                if exit == arm { 0.0 } else { self.arms[exit].cars_per_h * straight }
            };
            let weights: Vec<f64> = (0..count).map(weight).collect();
            let sum = weights.iter().sum::<f64>().max(f64::MIN_POSITIVE);
            self.arms[arm].exits = weights.into_iter().map(|weight| weight / sum).collect();
            self.add_lanes(arm);
        }
        let mut open: Vec<usize> = (0..count).collect();
        open.sort_by(|one, other| self.arms[*other].cars_per_h.total_cmp(&self.arms[*one].cars_per_h));
        while let Some(first) = open.first().copied() {
            let opposite = open.iter().copied().find(|arm| self.turn(first, *arm) == Turn::Straight && *arm != first);
            open.retain(|arm| *arm != first && Some(*arm) != opposite);
            self.add_phases(first, opposite);
        }
    }

    /// For each phase, the cars per hour of its busiest lane when the traffic is this multiple of the mean.
    pub(super) fn busiest(&self, flow: f64) -> Vec<f64> {
        let lane = |number: usize| {
            let (own, arm) = (self.lanes[number], &self.arms[self.lanes[number].arm]);
            // Cars are spread over the lanes from which they can leave.
            let exits = arm.exits.iter().enumerate().filter(|(exit, _)| own.exits & 1 << exit != 0);
            let of_exit = |(exit, share): (usize, &f64)| {
                let lanes = self.lanes.iter().filter(|lane| lane.arm == own.arm && lane.serves_cars(exit));
                share / lanes.count() as f64
            };
            arm.cars_per_h * flow * exits.map(of_exit).sum::<f64>()
        };
        let phase = |lanes: &u32| {
            let green = (0..self.lanes.len()).filter(|number| lanes & 1 << number != 0);
            green.filter(|number| !self.lanes[*number].is_cycle_track).map(lane).fold(0.0, f64::max)
        };
        self.phases.iter().map(phase).collect()
    }

    /// Whether a lane belongs to the busiest street, which has the first phase.
    pub(super) fn is_main_route(&self, lane: usize) -> bool {
        self.phases.first().is_some_and(|lanes| lanes & 1 << lane != 0)
    }

    /// The phase with which cars go straight on from an arm, or towards it from the opposite one.
    pub(super) fn main_phase(&self, arm: usize) -> usize {
        let serves =
            |lanes: &u32| (0..self.lanes.len()).any(|lane| lanes & 1 << lane != 0 && self.lanes[lane].arm == arm);
        self.phases.iter().position(serves).unwrap_or(0)
    }

    fn turn(&self, arm: usize, exit: usize) -> Turn {
        let (driven, heading) = (self.arms[arm].heading * -1.0, self.arms[exit].heading);
        match driven.cross(heading) {
            _ if driven.dot(heading) > STRAIGHT => Turn::Straight,
            side if side > 0.0 => Turn::Left,
            _ => Turn::Right,
        }
    }

    /// Larger roads have a lane of their own for cars that turn left.
    fn add_lanes(&mut self, arm: usize) {
        let exits = |is_meant: &dyn Fn(Turn) -> bool| {
            let meant = (0..self.arms.len()).filter(|exit| *exit != arm && is_meant(self.turn(arm, *exit)));
            meant.fold(0, |bits, exit| bits | 1 << exit)
        };
        let (left, ahead) = (exits(&|turn| turn == Turn::Left), exits(&|turn| turn != Turn::Left));
        let uses = match self.arms[arm].class {
            RoadClass::Motorway | RoadClass::Main if left != 0 && ahead != 0 => vec![ahead, ahead, left],
            RoadClass::Motorway | RoadClass::Main => vec![left | ahead; 2],
            RoadClass::Collector if left != 0 && ahead != 0 => vec![ahead, left],
            RoadClass::Collector | RoadClass::Local => vec![left | ahead],
        };
        self.lanes.extend(uses.into_iter().map(|exits| LaneUse { arm, exits, is_cycle_track: false }));
        if self.arms[arm].class.has_cycle_tracks() {
            // Bicycles cross a street before they turn left, so they never need a phase for it.
            self.lanes.push(LaneUse { arm, exits: left | ahead, is_cycle_track: true });
        }
    }

    /// Adds a phase for two opposite arms, and one for those of their lanes that only turn left.
    fn add_phases(&mut self, first: usize, opposite: Option<usize>) {
        let own = |number: &usize| {
            let arm = self.lanes[*number].arm;
            arm == first || Some(arm) == opposite
        };
        let lanes: Vec<usize> = (0..self.lanes.len()).filter(own).collect();
        let bits = |lanes: &[usize]| lanes.iter().fold(0, |bits, lane| bits | 1 << lane);
        // Without oncoming cars, all lanes go at once.
        let turns_left = |lane: &usize| {
            let LaneUse { arm, exits, is_cycle_track } = self.lanes[*lane];
            opposite.is_some()
                && !is_cycle_track
                && (0..self.arms.len()).all(|exit| exits & 1 << exit == 0 || self.turn(arm, exit) == Turn::Left)
        };
        let (left, ahead): (Vec<usize>, Vec<usize>) = lanes.into_iter().partition(turns_left);
        // Pedestrians cross the other streets while cars go ahead.
        let crossed = (0..self.arms.len()).filter(|arm| *arm != first && Some(*arm) != opposite);
        let width_m = crossed.map(|arm| self.arms[arm].class.width_m()).fold(0.0, f64::max);
        #[expect(clippy::cast_possible_truncation, reason = "some seconds")]
        let walk_s = (PEDESTRIANS_S + width_m).ceil() as i64 - CHANGE_S;
        for (lanes, least_s) in [(ahead, walk_s), (left, 0)].into_iter().filter(|(lanes, _)| !lanes.is_empty()) {
            self.phases.push(bits(&lanes));
            self.greens_min_s.push(least_s.max(GREEN_MIN_S));
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Turn {
    Left,
    Straight,
    Right,
}

/// Decides how many cars join between junctions, so that each approach has its own traffic.
fn feed(layouts: &mut [Layout]) {
    for junction in 0..layouts.len() {
        for arm in 0..layouts[junction].arms.len() {
            let own = &layouts[junction].arms[arm];
            let Some((other, exit)) = own.from.filter(|from| layouts[from.0].arms[from.1].to == Some((junction, arm)))
            else {
                continue;
            };
            let coming: f64 = layouts[other].arms.iter().map(|arm| arm.cars_per_h * arm.exits[exit]).sum();
            let kept = (0.9 * own.cars_per_h / coming.max(1.0)).min(0.85);
            let fresh_per_h = (own.cars_per_h - kept * coming).max(0.0);
            let own = &mut layouts[junction].arms[arm];
            (own.kept, own.fresh_per_h) = (kept, fresh_per_h);
        }
    }
}
