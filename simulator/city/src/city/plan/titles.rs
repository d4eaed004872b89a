//! What the people of a Danish town call its devices and districts.
use std::collections::BTreeMap;

use super::{District, Ordinal, Plan, part_of};
use crate::device::{DeviceIndex, Place};
use crate::signal::SimulatedKind;
use crate::streets::{RoadClass, Segment, Spot};

impl Plan {
    /// The street at which a device stands; empty for vehicles, for what serves a whole district, and if it has no name.
    pub(crate) fn street_of(&self, device: DeviceIndex) -> &str {
        use SimulatedKind::{Bus, CitizenReports, ElectricityPrice, FleetVehicle};
        match self.role(device) {
            (Bus | CitizenReports | ElectricityPrice | FleetVehicle, _) => "",
            (kind, ordinal) => self.streets().name_of(self.segment(kind, ordinal)),
        }
    }

    /// By device. Those at a street without a name have none.
    pub(crate) fn device_titles(&self) -> Vec<Option<String>> {
        let districts = self.district_titles();
        let mut numbers: BTreeMap<(SimulatedKind, &str), u32> = BTreeMap::new();
        let title = |device| {
            let (kind, ordinal) = self.role(device);
            let street = self.street_of(device);
            let number = *numbers.entry((kind, street)).and_modify(|number| *number += 1).or_insert(1);
            Some(match kind {
                SimulatedKind::Bus => format!("Bus {number}"),
                SimulatedKind::FleetVehicle if ordinal < self.trucks() => format!("Skraldebil {number}"),
                SimulatedKind::FleetVehicle => format!("Varebil {}", number - self.trucks()),
                SimulatedKind::CitizenReports | SimulatedKind::ElectricityPrice => {
                    districts[self.district(kind, ordinal).0 as usize].clone()?
                }
                _ if street.is_empty() => return None,
                SimulatedKind::RoadSegment => street.to_owned(),
                SimulatedKind::BusStop if number == 1 => street.to_owned(),
                _ => match self.street_across(kind, ordinal) {
                    Some(across) => format!("{street} / {across}"),
                    None => format!("{street} {number}"),
                },
            })
        };
        (0..self.device_count()).map(DeviceIndex).map(title).collect()
    }

    /// For a device at a crossing.
    fn street_across(&self, kind: SimulatedKind, ordinal: Ordinal) -> Option<&str> {
        let crossing = match kind {
            SimulatedKind::TrafficSignal => self.crossing(ordinal),
            SimulatedKind::BusStop => self.town.bus_stops[ordinal as usize].0,
            _ => return None,
        };
        self.streets().name_across(self.segment(kind, ordinal), crossing)
    }

    /// By district: the centre, the harbour, and the others after their direction, or else after one of their streets.
    pub(crate) fn district_titles(&self) -> Vec<Option<String>> {
        let at_water = |district| self.segments_in(district).iter().filter(|it| self.streets().is_at_water(it)).count();
        let coastal = (1..self.districts()).map(District).filter(|district| at_water(*district) > 0);
        let harbour = coastal.max_by_key(|district| at_water(*district));
        let mut titles = vec![Some("Midtbyen".to_owned())];
        for district in (1..self.districts()).map(District) {
            let harbour = (harbour == Some(district)).then(|| "Havnekvarteret".to_owned());
            let local = self.segments_in(district).iter().filter(|segment| segment.class == RoadClass::Local);
            let streets = local.map(|segment| self.streets().name_of(segment)).filter(|name| !name.is_empty());
            let after_streets = streets.map(|street| format!("{street}-kvarteret"));
            let after_direction = side_of_town(self.middle(district)).to_owned();
            let mut candidates = harbour.into_iter().chain([after_direction]).chain(after_streets);
            let title = candidates.find(|title| !titles.iter().flatten().any(|taken| taken == title));
            titles.push(title);
        }
        titles
    }

    pub(crate) fn district_place(&self, district: District) -> Place {
        self.centre.moved(self.middle(district))
    }

    fn middle(&self, district: District) -> Spot {
        let segments = self.segments_in(district);
        let middles = segments.iter().map(|segment| self.streets().network.at(segment, segment.length_m / 2.0).0);
        middles.fold(Spot::CENTRE, |sum, middle| sum + middle) * (1.0 / segments.len().max(1) as f64)
    }

    fn segments_in(&self, district: District) -> &[Segment] {
        let own = part_of(&self.town.districts, district, |district| *district);
        &self.streets().network.segments[own.start as usize..own.end as usize]
    }
}

fn side_of_town(spot: Spot) -> &'static str {
    if spot.north.abs() > spot.east.abs() {
        if spot.north > 0.0 { "Nordbyen" } else { "Sydbyen" }
    } else if spot.east > 0.0 {
        "Østbyen"
    } else {
        "Vestbyen"
    }
}
