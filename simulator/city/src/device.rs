//! A simulated device as it is registered: name, kind, place and labels. `signal` has what it measures.
use std::collections::BTreeMap;

use kvarter_api::v1;
use kvarter_conventions::Point;

use crate::signal::SimulatedKind;
use crate::streets::Spot;

pub(crate) const METRES_PER_DEGREE: f64 = 111_320.0;

/// Number of a device within one world, dense from 0. The cluster does not know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DeviceIndex(pub u32);

impl DeviceIndex {
    /// The index of this device in `World::devices`.
    pub fn as_usize(self) -> usize {
        self.0 as usize
    }
}

/// Degrees on WGS84.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Place {
    pub latitude: f64,
    pub longitude: f64,
}

impl From<Place> for v1::Point {
    fn from(Place { latitude, longitude }: Place) -> Self {
        Self { latitude, longitude }
    }
}

impl Place {
    pub fn point(self) -> Point {
        Point::from_degrees(self.latitude, self.longitude).expect("places of a town are finite")
    }

    /// The point at `share` (0 to 1) of the straight line to `end`; exact enough below 10 km.
    #[must_use]
    pub fn towards(self, end: Place, share: f64) -> Place {
        Place {
            latitude: self.latitude + (end.latitude - self.latitude) * share,
            longitude: self.longitude + (end.longitude - self.longitude) * share,
        }
    }

    /// The point this many metres away; exact enough below 100 km.
    pub(crate) fn moved(self, by: Spot) -> Place {
        Place {
            latitude: self.latitude + by.north / METRES_PER_DEGREE,
            longitude: self.longitude + by.east / METRES_PER_DEGREE / self.latitude.to_radians().cos(),
        }
    }

    /// The inverse of [`Place::moved`].
    pub(crate) fn to(self, place: Place) -> Spot {
        Spot {
            north: (place.latitude - self.latitude) * METRES_PER_DEGREE,
            east: (place.longitude - self.longitude) * METRES_PER_DEGREE * self.latitude.to_radians().cos(),
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct SimulatedDevice {
    /// `districts/{district}/devices/{device}`
    pub name: String,
    pub kind: SimulatedKind,
    /// Absent if the source has none.
    pub place: Option<Place>,
    /// At most 8; values at most 64 bytes.
    pub labels: BTreeMap<String, String>,
}

impl SimulatedDevice {
    pub fn new(district: &str, device: &str, kind: SimulatedKind, place: impl Into<Option<Place>>) -> Self {
        let name = format!("districts/{district}/devices/{device}");
        Self { name, kind, place: place.into(), labels: BTreeMap::new() }
    }

    pub(crate) fn move_to(&mut self, district: &str) {
        let own = self.name.rsplit('/').next().unwrap_or_default();
        self.name = format!("districts/{district}/devices/{own}");
    }

    /// Adds a label unless the value is empty, as many are in files. It is cut to 64 bytes, between two characters.
    #[must_use]
    pub fn labelled(mut self, key: &str, value: &str) -> Self {
        if !value.is_empty() {
            self.labels.insert(key.to_owned(), value[..value.floor_char_boundary(64)].to_owned());
        }
        self
    }

    /// The record for `TwinService.BatchRegisterDevices`.
    pub fn registration(&self) -> v1::Device {
        let mut device =
            v1::Device { name: self.name.clone(), kind: self.kind.name().to_owned(), ..Default::default() };
        device.location = self.place.map(Into::into);
        device.labels = self.labels.clone().into_iter().collect();
        device
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_cut_between_characters() {
        let place = Place { latitude: 56.0, longitude: 10.0 };
        let device = SimulatedDevice::new("d", "x", SimulatedKind::Garage, place).labelled("street", &"ø".repeat(40));
        assert_eq!(device.labels["street"], "ø".repeat(32));
        assert!(device.labelled("road", "").labels.len() == 1, "a blank label is left out");
    }

    #[test]
    fn an_offset_in_metres_survives_conversion_to_a_place_and_back() {
        let centre = Place { latitude: 56.0, longitude: 10.0 };
        let way = Spot { east: 1_500.0, north: -700.0 };
        assert!(centre.to(centre.moved(way)).distance(way) < 1e-6);
    }

    #[test]
    fn half_way_is_in_the_middle() {
        let from = Place { latitude: 56.0, longitude: 10.0 };
        let to = Place { latitude: 56.2, longitude: 10.4 };
        let middle = from.towards(to, 0.5);
        assert!((middle.latitude - 56.1).abs() < 1e-9 && (middle.longitude - 10.2).abs() < 1e-9);
    }
}
