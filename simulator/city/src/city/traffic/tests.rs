//! Cars queue and pass, and what a signal shows changes how long they wait.
use super::*;
use crate::city::preset::{Counts, Preset};
use crate::signal::SimulatedKind;

fn start() -> Timestamp {
    "2025-03-04T07:00:00Z".parse().unwrap()
}

fn town() -> Plan {
    let counts = Counts::only(&[(SimulatedKind::Luminaire, 4_000), (SimulatedKind::TrafficSignal, 12)]);
    Plan::new("town", 7, Preset::Aarhus.centre(), counts)
}

/// Seconds that the mean car stands in the hour after the start. `steer` is called every 2 s.
fn wait_s(plan: &Plan, flow: f64, mut steer: impl FnMut(&mut Traffic)) -> f64 {
    let mut traffic = Traffic::new(plan, start());
    let conditions = |_, _| Conditions { flow, has_power: true };
    traffic.advance(start(), conditions);
    let passed = |traffic: &Traffic| -> u32 {
        traffic.junctions.iter().flat_map(|junction| &junction.lanes).map(|lane| lane.passed).sum()
    };
    let (before, mut waited_s) = (passed(&traffic), 0);
    for second in 1..=3_600 {
        traffic.advance(start() + jiff::SignedDuration::from_secs(second), conditions);
        waited_s += traffic.standing();
        if second % 2 == 0 {
            steer(&mut traffic);
        }
    }
    waited_s as f64 / f64::from(passed(&traffic) - before)
}

/// Gives green to the phase with most standing cars.
fn longest_queue(traffic: &mut Traffic) {
    let second = traffic.next_s;
    for signal in 0..traffic.junctions.len() {
        let junction = &traffic.junctions[signal];
        let queue = |lanes: &u32| {
            let lanes = junction.lanes.iter().enumerate().filter(|(number, _)| lanes & 1 << number != 0);
            lanes.flat_map(|(_, lane)| &lane.cars).filter(|car| car.arrives_s <= second).count()
        };
        let queues: Vec<usize> = junction.layout.phases.iter().map(queue).collect();
        let best = (0..queues.len()).max_by_key(|phase| queues[*phase]).unwrap();
        if let Some(green) = junction.control.green()
            && queues[best] > 2 * queues[green]
        {
            traffic.junctions[signal].request_phase(best + 1);
        }
    }
}

#[test]
fn fixed_plans_take_the_traffic_of_every_hour() {
    let plan = town();
    let [night, day, rush] = [0.1, 1.9, 2.6].map(|flow| wait_s(&plan, flow, |_| {}));
    assert!(night < 25.0 && night < day && day < rush && rush < 60.0, "{night} {day} {rush}");
}

#[test]
fn a_signal_that_follows_the_queues_shortens_them_and_one_that_never_changes_jams() {
    let plan = town();
    let fixed = wait_s(&plan, 1.9, |_| {});
    let adaptive = wait_s(&plan, 1.9, longest_queue);
    assert!(adaptive < fixed, "{adaptive} {fixed}");
    let night_plan = |traffic: &mut Traffic| (0..12).for_each(|signal| traffic.junctions[signal].want_plan(3));
    assert!(wait_s(&plan, 2.6, night_plan) > 1.3 * wait_s(&plan, 2.6, |_| {}));
}

#[test]
fn traffic_does_not_depend_on_the_step_size() {
    let (plan, end) = (town(), start() + jiff::SignedDuration::from_secs(900));
    let conditions = |_, _| Conditions { flow: 1.5, has_power: true };
    let (mut often, mut once) = (Traffic::new(&plan, start()), Traffic::new(&plan, start()));
    for second in (0..=900).step_by(7) {
        often.advance(start() + jiff::SignedDuration::from_secs(second), conditions);
    }
    often.advance(end, conditions);
    once.advance(end, conditions);
    let state = |traffic: &Traffic| format!("{:?}", traffic.junctions);
    assert_eq!(state(&often), state(&once));
}

#[test]
fn on_a_coordinated_road_green_comes_with_the_cars() {
    let traffic = Traffic::new(&town(), start());
    let mut linked = 0;
    for junction in &traffic.junctions {
        for (exit, arm) in junction.layout.arms.iter().enumerate() {
            let Some((next, entry)) = arm.to else { continue };
            let (own, other) = (junction.timetable(), traffic.junctions[next].timetable());
            let layout = &traffic.junctions[next].layout;
            let left_s = own.offset_s + own.begin_s(junction.layout.main_phase(exit));
            let green_s = other.offset_s + other.begin_s(layout.main_phase(entry));
            let late_s = (left_s + layout.arms[entry].travel_s - green_s).rem_euclid(own.cycle_s);
            linked += usize::from(own.cycle_s == other.cycle_s && late_s == 0);
        }
    }
    assert!(linked >= 3, "{linked} streets");
}

#[test]
fn late_buses_and_bicycles_are_marked_in_the_lane_arrivals() {
    let mut traffic = Traffic::new(&town(), start());
    let mut seen = Vec::new();
    for minute in 0..60 {
        traffic.advance(start() + jiff::SignedDuration::from_mins(minute), |_, _| Conditions {
            flow: 2.0,
            has_power: true,
        });
        seen.extend((0..12).flat_map(|signal| traffic.lane_arrivals(signal)));
    }
    let (bicycles, cars): (Vec<&str>, Vec<&str>) =
        seen.iter().flat_map(|lane| lane.split_whitespace()).partition(|one| one.starts_with(['c', 'r']));
    let buses = cars.iter().filter(|car| car.starts_with('b')).count();
    assert!((1..cars.len() / 50).contains(&buses), "{buses} of {}", cars.len());
    assert!(cars.iter().all(|car| car.trim_start_matches('b').parse::<u32>().is_ok()));
    let lane = seen.iter().find(|lane| lane.starts_with('r')).unwrap();
    assert!(lane.split(' ').all(|one| one.starts_with('r')), "bicycles have lanes of their own: {lane}");
    assert!(bicycles.len() > cars.len() / 10, "{} {}", bicycles.len(), cars.len());
}
