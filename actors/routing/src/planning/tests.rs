//! Tours keep their limits, and are the best ones where those are known.

use kvarter_conventions::Point;

use super::*;
use crate::{Area, Body, Street, Streets, Task, TourStep, Vehicle, Visit, at};

fn van() -> Vehicle {
    Vehicle {
        place: at(0.0, 0.0),
        from_s: 0.0,
        load: 0.0,
        until_s: 1e5,
        capacity: 1e3,
        depot: None,
        barred: Vec::new(),
        body: Body::ANY,
    }
}

fn truck() -> Vehicle {
    Vehicle { depot: Some(at(0.0, 0.0)), ..van() }
}

fn bin(place: Point, prize_m: f64) -> Task {
    Task { visits: vec![Visit::new(place, 30.0, 1.0)], prize_m, vehicle: None }
}

fn job(from: Point, to: Point, latest_s: f64) -> Task {
    let visits = vec![Visit::new(from, 30.0, 1.0), Visit { latest_s, ..Visit::new(to, 30.0, -1.0) }];
    Task { visits, prize_m: 1e6, vehicle: None }
}

/// A vehicle needs 100 s for a straight kilometre.
fn planning(vehicles: &[Vehicle], tasks: &[Task]) -> Planning {
    let (streets, vehicles, tasks) = (Streets::default(), vehicles.to_vec(), tasks.to_vec());
    Planning::new(Problem { streets, speed_m_s: 13.0, unload_s: 100.0, steps_max: 70, vehicles, tasks })
}

fn tours(vehicles: &[Vehicle], tasks: &[Task]) -> Vec<Tour> {
    planning(vehicles, tasks).finish()
}

fn tasks_of(tour: &Tour) -> Vec<usize> {
    tour.steps
        .iter()
        .filter_map(|step| if let TourStep::Visit { task, .. } = step { Some(*task) } else { None })
        .collect()
}

#[test]
fn the_tour_of_a_grid_has_no_diagonal() {
    let grid = (1..64).map(|cell| cell * 37 % 64).map(|cell| at(f64::from(cell / 8 * 100), f64::from(cell % 8 * 100)));
    let tour = tours(&[truck()], &grid.map(|place| bin(place, 1e6)).collect::<Vec<_>>()).remove(0);
    assert_eq!((tour.steps.len(), (tour.length_m / 1.3).round()), (64, 6_400.0));
}

#[test]
fn tours_follow_a_one_way_ring_in_its_direction() {
    let ring = [at(0.0, 0.0), at(1e3, 0.0), at(1e3, 1e3), at(0.0, 1e3), at(0.0, 0.0)];
    let places = [at(500.0, 0.0), at(1e3, 500.0), at(500.0, 1e3), at(0.0, 500.0)];
    let tour = |line: Vec<Point>, vehicle: Vehicle, tasks: Vec<Task>| {
        let streets = Streets::new([Street { crossings: [0, 0], line, is_one_way: true }]);
        let problem =
            Problem { streets, speed_m_s: 13.0, unload_s: 0.0, steps_max: 70, vehicles: vec![vehicle], tasks };
        let tour = Planning::new(problem).finish().remove(0);
        (tasks_of(&tour), (tour.length_m / 100.0).round())
    };
    let reverse = || ring.into_iter().rev().collect();
    let bins = || places.map(|place| bin(place, 1e6)).into();
    assert_eq!(tour(ring.into(), truck(), bins()), (vec![0, 1, 2, 3], 40.0));
    assert_eq!(tour(reverse(), truck(), bins()), (vec![3, 2, 1, 0], 40.0));
    let jobs = || vec![job(places[0], places[2], 1e5), job(places[1], places[3], 1e5)];
    assert_eq!(tour(ring.into(), van(), jobs()), (vec![0, 1, 0, 1], 35.0));
    assert_eq!(tour(reverse(), van(), jobs()), (vec![1, 0, 1, 0], 55.0));
}

#[test]
fn a_remote_group_of_bins_is_visited_only_if_their_prizes_outweigh_the_distance() {
    let group = |count| vec![bin(at(2_000.0, 0.0), 2_000.0); count];
    assert_eq!([2, 3].map(|count| tasks_of(&tours(&[truck()], &group(count))[0]).len()), [0, 3]);
}

#[test]
fn meeting_a_deadline_takes_priority_over_a_shorter_route() {
    let jobs = |latest_s| [job(at(-100.0, 0.0), at(-1e3, 0.0), 1e4), job(at(100.0, 0.0), at(3e3, 0.0), latest_s)];
    assert_eq!(tasks_of(&tours(&[van()], &jobs(1e4))[0]), [0, 0, 1, 1]);
    assert_eq!(tasks_of(&tours(&[van()], &jobs(340.0))[0]), [1, 1, 0, 0]);
    assert_eq!(tasks_of(&tours(&[van()], &jobs(1.0))[0]).len(), 4, "what is late is still delivered");
}

#[test]
fn a_backlog_of_late_jobs_does_not_prolong_a_search() {
    let place = |number: i32| at(f64::from(number * 37 % 900), f64::from(number * 91 % 700));
    let (tasks, vehicles) =
        ((0..300).map(|number| job(place(number), place(number + 300), 1.0)).collect(), vec![van(); 3]);
    let problem =
        Problem { streets: Streets::default(), speed_m_s: 13.0, unload_s: 0.0, steps_max: 200, vehicles, tasks };
    let mut planning = Planning::new(problem).brief();
    let tours = (0..20).find_map(|_| planning.advance()).expect("it has ended");
    assert!(tours.iter().all(|tour| tour.steps.len() > 20));
}

#[test]
fn a_task_in_a_barred_area_goes_to_another_vehicle() {
    let near = Vehicle { barred: vec![Area::between(at(400.0, -50.0), at(600.0, 50.0))], ..van() };
    let tours = tours(&[near, Vehicle { place: at(9e3, 0.0), ..van() }], &[job(at(0.0, 0.0), at(500.0, 0.0), 1e4)]);
    assert_eq!([tasks_of(&tours[0]), tasks_of(&tours[1])], [vec![], vec![0, 0]]);
}

#[test]
fn after_its_shift_a_vehicle_finishes_its_current_task_and_begins_no_other() {
    let carried = Task { visits: vec![Visit::new(at(5e3, 0.0), 30.0, -1.0)], prize_m: 1e6, vehicle: Some(0) };
    let tasks = [carried, job(at(1e3, 0.0), at(2e3, 0.0), 1e4)];
    assert_eq!(tasks_of(&tours(&[Vehicle { until_s: 10.0, load: 1.0, ..van() }], &tasks)[0]), [0]);
}

#[test]
fn a_tour_shows_when_each_step_begins_and_how_far_it_is() {
    let tour = tours(&[truck()], &[bin(at(1e3, 0.0), 1e6)]).remove(0);
    let arrivals: Vec<_> = tour.arrivals.iter().map(|it| [it.at_s.round(), it.leg_m.round()]).collect();
    assert_eq!(arrivals, [[100.0, 1_300.0], [230.0, 1_300.0]]);
}

#[test]
fn there_may_be_no_vehicles_or_no_tasks() {
    assert_eq!(tours(&[], &[bin(at(0.0, 0.0), 1.0)]), []);
    assert_eq!(tours(&[Vehicle { load: 1.0, ..truck() }], &[])[0].steps, [TourStep::Unload]);
}

#[test]
fn tours_keep_capacity_shift_and_order_and_serve_nothing_twice() {
    for seed in 0..10 {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut place = || at(random.random_range(-2e3..2e3), random.random_range(-2e3..2e3));
        let is_waste = seed % 2 == 0;
        let tasks: Vec<Task> =
            (0..25).map(|_| if is_waste { bin(place(), 1e5) } else { job(place(), place(), 2e3) }).collect();
        let vehicle = Vehicle { capacity: 3.0, until_s: 2_000.0, ..if is_waste { truck() } else { van() } };
        let vehicles = [vehicle.clone(), vehicle];
        let (found, mut served) = (tours(&vehicles, &tasks), vec![0; tasks.len()]);
        for tour in &found {
            let (mut here, mut at_s, mut load) = (at(0.0, 0.0), 0.0, 0.0);
            for step in &tour.steps {
                let visit = match *step {
                    TourStep::Unload => Visit::new(at(0.0, 0.0), 100.0, -load),
                    TourStep::Visit { task, visit } => {
                        assert_eq!(std::mem::replace(&mut served[task], visit + 1), visit, "seed {seed}");
                        tasks[task].visits[visit]
                    }
                };
                at_s += std::mem::replace(&mut here, visit.place).distance_m(visit.place) / 10.0 + visit.stand_s;
                load += visit.load;
                assert!((0.0..=3.0).contains(&load), "seed {seed}");
            }
            assert!(load == 0.0 && (1_200.0..2_000.1).contains(&at_s), "seed {seed}: {tour:?}");
            assert!((at_s - tour.end_s).abs() < 0.1, "seed {seed}");
        }
        assert_eq!(found, tours(&vehicles, &tasks));
    }
}
