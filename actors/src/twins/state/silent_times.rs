//! Finds the times at which a device may send nothing: the silent hours that a person has set, or else the night for a
//! solar plant.

use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::{InDistrict as _, Point};
use kvarter_schedule::{SilentHours, SilentTimes};

use crate::twins::state::{ShardState, TwinRef};
use crate::{Catalog, Class, DeviceNumber};

/// A shard's typical place is taken from this many devices, so that a few wrong places do not matter.
const PLACE_SAMPLES: usize = 15;
/// The search for devices with a place ends after this many twins.
const PLACE_SEARCHED_TWINS: usize = 1_000;

impl TwinRef<'_> {
    /// Whether the device has the silent hours of a solar inverter, because nobody has set others.
    pub(crate) fn sleeps_at_night(self) -> bool {
        self.kind() == kinds::Solar::NAME && self.twin.identity.silent_hours().is_none()
    }

    /// The times at which the device may send nothing, or `None` if it is expected at all hours.
    pub(crate) fn silent_times(self, catalog: &Catalog) -> Option<SilentTimes> {
        // A replay has no stored place, and a cluster has none until its shards have been surveyed.
        let place = || self.location().or(catalog.town().place).or_else(|| self.state.typical_place());
        if self.sleeps_at_night() {
            let place = place();
            return Some(SilentHours::of_inverter(place.is_some()).at(catalog.time_zone(), place));
        }
        // Only valid hours are stored.
        let hours: SilentHours = self.twin.identity.silent_hours()?.parse().ok()?;
        if hours.is_never() {
            return None;
        }
        let place = if hours.uses_sun() { place() } else { None };
        Some(hours.at(catalog.time_zone(), place))
    }
}

impl ShardState {
    /// A place in the town, which is exact enough for sunrise and sunset: the median of the shard's first devices.
    pub(crate) fn typical_place(&self) -> Option<Point> {
        let twins = self.devices(DeviceNumber(0)).take(PLACE_SEARCHED_TWINS);
        let devices = twins.filter(|twin| twin.twin.identity.class == Class::Device && twin.counts_for_town());
        median_place(devices.filter_map(TwinRef::location).take(PLACE_SAMPLES).collect())
    }
}

/// The place with the median latitude, or `None` if there are no places.
pub(crate) fn median_place(mut places: Vec<Point>) -> Option<Point> {
    places.sort_by_key(|place| place.latitude_e7);
    places.get(places.len() / 2).copied()
}
