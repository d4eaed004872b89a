//! Records a city's street lighting minute by minute: the energy of the lamps, and whether each street has enough
//! light.
//!
//! It reads the lamps' true state, not their reports.
use std::collections::BTreeSet;

use jiff::Timestamp;
use kvarter_conventions::time::MINUTE;
use serde::Serialize;

use super::SimulatedCity;
use super::plan::{District, Ordinal, Plan};
use crate::device::DeviceIndex;
use crate::measure::{Site, lights, roads};
use crate::signal::SimulatedKind;

/// Results for the lighting of a district.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct LightMetrics {
    pub lamps: u32,
    pub streets: u32,
    /// At the lamps, including the consumption of drivers and radios, day and night.
    pub energy_kwh: f64,
    /// The part of it that lamps turn into light while it is not dark.
    pub daylight_kwh: f64,
    /// Sum over all streets of the minutes in which it was dark.
    pub dark_street_minutes: u64,
    /// Those in which a working lamp gave less than the lowest safe level of its road. Broken lamps are dark whatever
    /// is ordered, so they are ignored.
    pub unsafe_street_minutes: u64,
    pub drivers: LightMet,
    pub pedestrians: LightMet,
}

/// The light that road users meet in the dark. Each lamp counts alike, and each minute by the true number of users as a
/// multiple of its mean. Neither a sensor's count nor a lamp's minimum enters it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct LightMet {
    pub users: f64,
    /// The sum of the level that each of them meets, percent.
    pub levels: f64,
}

impl LightMet {
    /// 100 if nobody was out in the dark.
    pub fn mean_percent(self) -> f64 {
        if self.users > 0.0 { self.levels / self.users } else { 100.0 }
    }

    fn add(&mut self, users: f64, level: f64) {
        self.users += users;
        self.levels += users * level;
    }

    fn with(self, other: Self) -> Self {
        Self { users: self.users + other.users, levels: self.levels + other.levels }
    }
}

/// Observes all lamps of some districts at the beginning of each minute of a time span. Their state counts for the
/// whole minute.
#[derive(Clone, Debug)]
pub(crate) struct LightAccount {
    /// The next minute to observe.
    next: Timestamp,
    to: Timestamp,
    districts: Vec<LitDistrict>,
}

#[derive(Clone, Debug)]
struct LitDistrict {
    /// The lamps, street by street.
    streets: Vec<Vec<DeviceIndex>>,
    metrics: LightMetrics,
}

impl LightAccount {
    /// Records the light of `districts` between two moments.
    pub(super) fn new(plan: &Plan, districts: &BTreeSet<District>, (from, to): (Timestamp, Timestamp)) -> Self {
        let kind = SimulatedKind::Luminaire;
        let count = |number: usize| u32::try_from(number).expect("a city has fewer lamps than 2^32");
        let account = |district: &District| {
            // Lamps are numbered street by street.
            let lamps: Vec<_> = (0..plan.count(kind)).filter(|lamp| plan.district(kind, *lamp) == *district).collect();
            let streets = lamps.chunk_by(|one, next| plan.segment_of(kind, *one) == plan.segment_of(kind, *next));
            let devices = |street: &[Ordinal]| street.iter().map(|lamp| plan.device(kind, *lamp)).collect();
            let streets: Vec<Vec<DeviceIndex>> = streets.map(devices).collect();
            let (lamps, of) = (count(lamps.len()), count(streets.len()));
            LitDistrict { streets, metrics: LightMetrics { lamps, streets: of, ..Default::default() } }
        };
        Self { next: from, to, districts: districts.iter().map(account).collect() }
    }

    /// Observes the lamps of `city` in every minute before `until`, in their current state.
    pub(super) fn advance(&mut self, until: Timestamp, city: &mut SimulatedCity) {
        while self.next < until.min(self.to) {
            let sky = city.sky(self.next);
            let city = &*city;
            for account in &mut self.districts {
                for street in &account.streets {
                    account.metrics.add(street.iter().map(|lamp| Site::new(city, *lamp, self.next, &sky)));
                }
            }
            self.next += MINUTE;
        }
    }

    pub(super) fn metrics(&self) -> Vec<LightMetrics> {
        self.districts.iter().map(|account| account.metrics).collect()
    }
}

impl LightMetrics {
    /// Adds a minute of one street.
    fn add<'a>(&mut self, lamps: impl Iterator<Item = Site<'a>>) {
        let (mut is_dark, mut is_unsafe) = (false, false);
        let mut flow = None;
        for lamp in lamps {
            let glow = lights::glow(&lamp);
            if glow.is_dark {
                self.drivers.add(*flow.get_or_insert_with(|| roads::street_flow(&lamp)), glow.level);
                self.pedestrians.add(lamp.causes.people, glow.level);
            }
            self.energy_kwh += glow.power_w / 60.0 / 1_000.0;
            if !glow.is_dark {
                self.daylight_kwh += glow.light_w() / 60.0 / 1_000.0;
            }
            is_dark |= glow.is_dark;
            is_unsafe |= glow.is_dark && !glow.is_defective && glow.level < glow.minimum;
        }
        self.dark_street_minutes += u64::from(is_dark);
        self.unsafe_street_minutes += u64::from(is_unsafe);
    }

    /// The sum of both districts.
    #[must_use]
    pub fn with(self, other: &Self) -> Self {
        Self {
            lamps: self.lamps + other.lamps,
            streets: self.streets + other.streets,
            energy_kwh: self.energy_kwh + other.energy_kwh,
            daylight_kwh: self.daylight_kwh + other.daylight_kwh,
            dark_street_minutes: self.dark_street_minutes + other.dark_street_minutes,
            unsafe_street_minutes: self.unsafe_street_minutes + other.unsafe_street_minutes,
            drivers: self.drivers.with(other.drivers),
            pedestrians: self.pedestrians.with(other.pedestrians),
        }
    }
}
