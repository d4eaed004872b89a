//! What a truck can take, and when it works.

use std::hash::{Hash, Hasher};

use kvarter_control::kinds::FleetVehicle;
use kvarter_control::kinds::fleet_vehicle::{NEXT_SHIFT, WASTE_KINDS};
use kvarter_control::kinds::waste_container::StoredWasteKind;
use kvarter_control::{Twin, Type as _, ValueRef};
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_routing::{Area, Body, Vehicle, Visit};

use super::bin::bit;
use crate::clock::LocalClock;
use crate::dispatch::{Roster, SHIFT_S, Shift, is_connected};

pub(super) struct Truck<'a> {
    pub(super) twin: Twin<'a, FleetVehicle>,
    /// It gets its stops through a gateway. Otherwise its crew drives by a printed sheet.
    pub(super) is_connected: bool,
    pub(super) is_on_duty: bool,
    /// When it is empty.
    pub(super) body: Body,
    /// It is broken, or a person has set its tour.
    is_withdrawn: bool,
    /// When it has reported that its next shift begins, unless that is long past.
    next_shift_s: Option<f64>,
    barred: Vec<Area>,
    local_clock: LocalClock<'a>,
}

impl<'a> Truck<'a> {
    pub(super) fn read(twin: Twin<'a, FleetVehicle>, roster: &Roster<'a>) -> Self {
        let crew = roster.crew(twin.full_name());
        let cells = twin.cells(WASTE_KINDS);
        let kinds = cells.iter().filter_map(|cell| StoredWasteKind::read(ValueRef::Text(cell.as_str()?)));
        let accepted = kinds.map(bit).reduce(|one, other| one | other).unwrap_or(u32::MAX);
        let compartments = twin.compartments().and_then(|count| count.try_into().ok()).unwrap_or(1);
        Self {
            twin,
            is_connected: is_connected(twin),
            is_on_duty: crew.is_some_and(|crew| crew.is_on_duty),
            body: Body { accepted, aboard: 0, compartments },
            is_withdrawn: crew.is_some_and(|crew| crew.is_held || crew.is_broken()),
            next_shift_s: twin.number(NEXT_SHIFT).filter(|at_s| *at_s > roster.now_s - DAY_S),
            barred: roster.barred(twin),
            local_clock: roster.local_clock,
        }
    }

    /// A truck without a fixed shift is assumed to repeat its reported next shift each day.
    pub(super) fn shift(&self, day: i64) -> Option<Shift> {
        if self.is_withdrawn || self.twin.place().is_none() {
            return None;
        }
        if self.twin.shift_start().is_some() {
            return self.local_clock.fixed_shift(self.twin, day);
        }
        let next_s = self.next_shift_s.filter(|at_s| self.is_connected && self.local_clock.day(*at_s) <= day)?;
        let begin_s = self.local_clock.time_s(day, self.local_clock.hour(next_s)).round();
        Some(Shift { begin_s, end_s: begin_s + SHIFT_S })
    }

    /// Empty at its depot. `None` if it has no depot.
    pub(super) fn vehicle(&self, shift: Shift) -> Option<Vehicle> {
        let depot = self.twin.place()?;
        Some(Vehicle {
            place: depot,
            from_s: shift.begin_s,
            load: 0.0,
            until_s: shift.end_s,
            capacity: self.capacity(),
            depot: Some(depot),
            barred: self.barred.clone(),
            body: self.body,
        })
    }

    pub(super) fn could_serve(&self, visit: &Visit) -> bool {
        let is_barred = self.barred.iter().any(|zone| zone.contains(visit.place));
        self.body.accepts(visit.kinds) && visit.load <= self.capacity() && !is_barred
    }

    /// Adds everything on which its tour of `day` depends.
    pub(super) fn hash(&self, day: i64, hasher: &mut impl Hasher) {
        let Some(shift) = self.shift(day) else { return };
        self.twin.key().hash(hasher);
        self.twin.place().map(|depot| [depot.latitude_e7, depot.longitude_e7]).hash(hasher);
        [shift.begin_s, shift.end_s, self.capacity()].map(f64::to_bits).hash(hasher);
        (self.is_connected, self.body.accepted, self.body.compartments, self.barred.len()).hash(hasher);
    }

    fn capacity(&self) -> f64 {
        self.twin.cargo_volume_capacity().unwrap_or(f64::INFINITY)
    }
}
