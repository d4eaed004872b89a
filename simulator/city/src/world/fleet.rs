//! The vehicles, bins and jobs of a world, for measurements that dispatch them by other rules than a service's.
use jiff::Timestamp;
use kvarter_conventions::Point;
use kvarter_routing::{Stop, Streets};

use super::World;
use crate::city::fleet::{FleetMetrics, FleetVehicle, Job};
use crate::measure::{Site, waste};
use crate::replay::bins::RecordedBins;
use crate::signal::SimulatedKind;

#[derive(Clone, Debug)]
pub struct SimulatedBin {
    /// `{district}/{device}`
    pub name: String,
    pub place: Point,
    /// Litres.
    pub capacity: f64,
    /// Share of it that people fill on a mean day.
    pub rate: f64,
}

impl World {
    /// The same world without vans, jobs and fixed rounds. Its bins fill as the recorded ones did, if there are some.
    #[must_use]
    pub fn of_waste(mut self, recorded: Option<RecordedBins>) -> Self {
        self.city.fleet.vehicles.retain(|vehicle| vehicle.is_truck);
        self.city.recorded_bins = recorded;
        self.without_fixed_rounds()
    }

    /// The same world, in which only simulated trucks empty bins from the start on.
    #[must_use]
    pub fn without_fixed_rounds(mut self) -> Self {
        self.city.fleet.rounds_paused = Some((self.start, Timestamp::MAX));
        self
    }

    pub fn vehicles(&self) -> &[FleetVehicle] {
        &self.city.fleet.vehicles
    }

    /// As one of [`World::vehicles`] may use them.
    pub fn streets(&self, vehicle: &FleetVehicle) -> &Streets {
        self.city.fleet.streets(&self.city.plan, vehicle)
    }

    /// Those that are not delivered yet.
    pub fn jobs(&self) -> &[Job] {
        &self.city.fleet.jobs.open
    }

    pub fn bins(&mut self) -> Vec<SimulatedBin> {
        let (sky, kind) = (self.city.sky(self.start), SimulatedKind::WasteContainer);
        let plan = &self.city.plan;
        let bin = |bin| SimulatedBin {
            name: plan.name_of(kind, bin),
            place: plan.place_of(kind, bin).point(),
            capacity: waste::capacity(bin),
            rate: waste::rate(&Site::new(&self.city, plan.device(kind, bin), self.start, &sky)),
        };
        (0..plan.count(kind)).map(bin).collect()
    }

    /// Gives stops to the vehicle with this index.
    pub fn send(&mut self, vehicle: u32, stops: &[Stop], at: Timestamp) {
        self.city.fleet.send(vehicle, &Stop::encode(stops), at);
    }

    /// Advances vehicles, buildings and networks without any report, which is much faster than [`World::step`].
    pub fn drive(&mut self, until: Timestamp) {
        self.city.registers.extend(until, &self.city.course);
        self.city.drive_fleet(until);
        self.city.run_utilities(until);
    }

    pub fn fleet_metrics(&self) -> FleetMetrics {
        self.city.fleet.metrics
    }
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;
    use kvarter_routing::{Action, StopId};

    use super::*;
    use crate::{CityOptions, FaultProfile, Signal, WatchedPart};

    fn at(hours: i64) -> Timestamp {
        "2025-03-03T06:00:00Z".parse::<Timestamp>().unwrap() + SignedDuration::from_hours(hours)
    }

    fn town() -> World {
        let kinds = &[SimulatedKind::WasteContainer, SimulatedKind::FleetVehicle];
        let part = WatchedPart { name: "a".to_owned(), kinds, districts: 9, watched_from: at(0), watched_to: at(0) };
        World::part(&CityOptions { fault_profile: FaultProfile::default(), ..CityOptions::default() }, &part, at(0))
    }

    #[test]
    fn a_truck_needs_time_and_empties_each_bin_of_its_list_once() {
        let mut town = town();
        let stops = (0..).zip(town.bins()).map(|(id, bin)| Stop::new(StopId(id), Action::Empty, &bin.name, bin.place));
        let (stops, mut readings) = (stops.collect::<Vec<_>>(), Vec::new());
        for hour in 0..3 {
            town.send(0, &stops, at(hour));
            readings.clear();
            town.step(at(hour + 1), &mut readings);
        }
        let metrics = town.fleet_metrics();
        assert!(metrics.emptyings == 40 && metrics.driven_km > 3.0 && metrics.worked_h > 0.8, "{metrics:?}");
        readings.retain(|reading| reading.signal == Signal::WasteContainerFillingLevel);
        assert!(readings.len() == 40 && readings.iter().all(|it| it.value.number() < Some(0.25)), "{readings:?}");
        town.drive(at(6 * 24));
        assert!(town.fleet_metrics().overflow_h > 1_000, "no fixed round has come");
    }

    #[test]
    fn fixed_rounds_return_a_week_after_the_last_tour_unless_the_world_has_none() {
        let overflows_h = [town(), town().without_fixed_rounds()].map(|mut town| {
            let bin = town.bins().remove(0);
            town.send(0, &[Stop::new(StopId(1), Action::Empty, &bin.name, bin.place)], at(0));
            let [before, after] = [20 * 24, 20 * 24 + 1].map(|hours| {
                town.drive(at(hours));
                town.fleet_metrics().overflow_h
            });
            after - before
        });
        assert!(overflows_h[0] < 10 && overflows_h[1] == 40, "{overflows_h:?}");
    }

    #[test]
    fn only_the_van_that_has_the_goods_delivers_them() {
        for (van, delivered) in [(2, 1), (3, 0)] {
            let mut town = town();
            town.drive(at(2));
            let job = town.jobs().iter().max_by_key(|job| job.due_s).unwrap().clone();
            let later = at(2) + SignedDuration::from_mins(10);
            town.send(2, &[Stop::new(StopId(1), Action::PickUp, &job.name, job.from.point())], at(2));
            town.drive(later);
            town.send(van, &[Stop::new(StopId(2), Action::Deliver, &job.name, job.to.point())], later);
            town.drive(at(3));
            assert_eq!(town.fleet_metrics().delivered_in_time, delivered);
        }
    }
}
