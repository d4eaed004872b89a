//! The queues of a junction, played forward with a plan: how much its road users lose.

use std::iter;

use super::{CHANGE_S, Crossing, HEADWAY_S, HORIZON_S, Junction, Lane};
use crate::signals::STOP_S;

/// From the beginning of green until the first car has left, seconds.
const START_S: u32 = 1;
/// Cars that arrive later are not in a radar's sight yet, seconds: 150 m at 50 km/h.
const SIGHT_S: u32 = 11;
/// The same for bicycles, at 20 km/h.
const BICYCLES_SIGHT_S: u32 = 27;
/// From this queue on, cars that arrive have to stop.
const STANDS: f64 = 0.5;
/// Smaller shares of a lane do not count.
const SHARE_MIN: f64 = 0.02;
/// A pressed button counts as this many waiting cars. Assumed: others join the first pedestrian.
const CALL_WEIGHT: f64 = 2.0;

/// A change of a plan.
#[derive(Clone, Copy, Debug)]
pub(super) struct PhaseChange {
    /// The phase before stays this long, and not less than its shortest green.
    pub(super) after_s: u32,
    pub(super) phase: usize,
}

/// The queues of a junction in the time ahead.
pub(super) struct Model<'a> {
    junction: &'a Junction,
    streams: Vec<Stream>,
}

/// The vehicles of a lane, or the pedestrians who wait at a crossing.
struct Stream {
    /// Those that reach the stop line in each second.
    arrivals: [f64; HORIZON_S as usize],
    /// How well each phase serves it, 0 to 1.
    shares: Box<[f64]>,
    headway_s: f64,
    /// How much their waiting counts.
    weight: f64,
    /// The same for one that has to stop, in seconds of a car's waiting.
    stop_s: f64,
}

impl Stream {
    fn of_lane(junction: &Junction, lane: usize, seen: &Lane, current: usize) -> Self {
        let known = &junction.lanes[lane];
        let share = |phase: usize| {
            let share = junction.phases[phase].share(lane) * if phase == current { known.flow } else { 1.0 };
            if share > SHARE_MIN { share } else { 0.0 }
        };
        let shares = (0..junction.phases.len()).map(share).collect();
        let headway_s = known.headway_s();
        if known.detector.is_blind() {
            let mut arrivals = [junction.assumed_rate(lane); _];
            arrivals[0] += known.detector.queue;
            // A frozen detector may keep showing an emergency vehicle.
            return Self { arrivals, shares, headway_s, weight: known.detector.weight(), stop_s: STOP_S };
        }
        let mut arrivals = [0.0; _];
        let radar_sight_s = if known.is_cycle_track { BICYCLES_SIGHT_S } else { SIGHT_S };
        let sight_s = seen.loops.map_or(radar_sight_s, |loops| loops.travel_s + 1);
        arrivals[sight_s.min(HORIZON_S) as usize..].fill(known.rate.max(0.0));
        for arrival_s in seen.arrivals_s.iter().filter(|arrival_s| **arrival_s < HORIZON_S) {
            arrivals[*arrival_s as usize] += 1.0;
        }
        Self { arrivals, shares, headway_s, weight: seen.weight, stop_s: seen.stop_s }
    }

    fn of_call(junction: &Junction, crossing: &Crossing) -> Self {
        let mut arrivals = [0.0; _];
        arrivals[0] = 1.0;
        let shares = (0..junction.phases.len()).map(|phase| f64::from(u8::from(crossing.phases.contains(&phase))));
        Self { arrivals, shares: shares.collect(), headway_s: 1.0, weight: CALL_WEIGHT, stop_s: 0.0 }
    }
}

impl<'a> Model<'a> {
    pub(super) fn new(junction: &'a Junction, seen: &[Lane], crossings: &[Crossing], current: usize) -> Self {
        let lanes = seen.iter().enumerate().take(junction.lanes.len());
        let lanes = lanes.map(|(lane, seen)| Stream::of_lane(junction, lane, seen, current));
        let calls = crossings.iter().filter(|crossing| crossing.waited_s.is_some());
        Self { junction, streams: lanes.chain(calls.map(|crossing| Stream::of_call(junction, crossing))).collect() }
    }

    /// Seconds that all lose if `steps` follow `phase`, and then the phases with most cars.
    pub(super) fn cost(&self, mut phase: usize, steps: &[PhaseChange]) -> f64 {
        let streams = self.streams.as_slice();
        let queues = &mut *vec![0.0; streams.len()];
        let mut steps = steps.iter().peekable();
        let mut before = phase;
        let mut closed_until_s = 0;
        let mut total = 0.0;
        let mut change_at_s = steps.peek().map_or(0, |step| step.after_s);
        for second in 0..HORIZON_S {
            if second >= change_at_s
                && let Some(to) = steps.next().map(|step| step.phase).or_else(|| self.fullest(phase, queues))
                && to != phase
            {
                before = phase;
                phase = to;
                let green_s = steps.peek().map_or(0, |step| step.after_s).max(self.junction.phases[to].green_min_s);
                closed_until_s = second + CHANGE_S + START_S;
                change_at_s = second + CHANGE_S + green_s;
            }
            // This loop takes most of the service's time, and iterators make it several times slower in a debug build.
            let mut index = 0;
            while index < streams.len() {
                let stream = &streams[index];
                let coming = stream.arrivals[second as usize];
                // Lights that are green in both phases stay green during the change.
                let is_closed = second < closed_until_s && stream.shares[before] < stream.shares[phase];
                let share = stream.shares[if is_closed { before } else { phase }];
                let queue = queues[index] + coming - share / stream.headway_s;
                queues[index] = if queue > 0.0 { queue } else { 0.0 };
                total += queues[index] * stream.weight;
                if queue > STANDS {
                    total += coming * stream.stop_s;
                }
                index += 1;
            }
        }
        // What is left has to wait on.
        let rest =
            |(queue, stream): (&f64, &Stream)| stream.weight * queue * (queue * HEADWAY_S / 2.0 + f64::from(CHANGE_S));
        total + iter::zip(&*queues, streams).map(rest).sum::<f64>()
    }

    /// The phase that follows once all cars of `phase` have left.
    fn fullest(&self, phase: usize, queues: &[f64]) -> Option<usize> {
        let mut remaining = 0.0;
        let mut all = 0.0;
        for (stream, queue) in iter::zip(&self.streams, queues) {
            all += queue;
            if stream.shares[phase] > 0.0 {
                remaining += queue;
            }
        }
        if remaining >= 1.0 || all < 1.0 {
            return None;
        }
        let cars =
            |phase: usize| iter::zip(&self.streams, queues).map(|(stream, queue)| queue * stream.shares[phase]).sum();
        let phases = (0..self.junction.phases.len()).map(cars).enumerate();
        let fullest = phases.max_by(|one: &(usize, f64), other| one.1.total_cmp(&other.1));
        fullest.filter(|(_, cars)| *cars >= 1.0).map(|(phase, _)| phase)
    }
}
