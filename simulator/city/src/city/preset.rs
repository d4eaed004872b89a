//! How many devices of each kind a city has.
use std::fmt;
use std::str::FromStr;

use crate::device::Place;
use crate::signal::SimulatedKind;

/// Metres of street for each lamp.
pub(crate) const LAMP_SPACING_M: f64 = 35.0;

/// Devices by kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Counts([u32; SimulatedKind::ALL.len()]);

impl Counts {
    /// Only the given kinds.
    pub(crate) fn only(counts: &[(SimulatedKind, u32)]) -> Self {
        let none = Self([0; SimulatedKind::ALL.len()]);
        counts.iter().fold(none, |all, (kind, count)| all.with(*kind, *count))
    }

    pub(crate) fn of(&self, kind: SimulatedKind) -> u32 {
        self.0[kind as usize]
    }

    /// The same devices, and `count` of one kind.
    #[must_use]
    pub(crate) fn with(mut self, kind: SimulatedKind, count: u32) -> Self {
        self.0[kind as usize] = count;
        self
    }

    pub(crate) fn total(&self) -> u32 {
        self.0.iter().sum()
    }

    /// Total number of devices of this mix in a town with `lamps` lamps.
    pub(crate) fn fitting(&self, lamps: u32) -> u32 {
        let preset_lamps = u64::from(self.of(SimulatedKind::Luminaire).max(1));
        u32::try_from(u64::from(self.total()) * u64::from(lamps) / preset_lamps).unwrap_or(u32::MAX)
    }

    /// The same mix with `devices` in total, and at least one of each kind present. The largest kind absorbs the
    /// rounding.
    #[must_use]
    pub(crate) fn scaled(&self, devices: u32) -> Self {
        let total = u64::from(self.total().max(1));
        let mut scaled = self.0.map(|count| {
            let exact = u64::from(count) * u64::from(devices) / total;
            u32::try_from(exact).unwrap_or(u32::MAX).max(count.min(1))
        });
        let sum: u32 = scaled.iter().sum();
        if let Some(largest) = scaled.iter_mut().max() {
            *largest = (*largest + devices).saturating_sub(sum).max(1);
        }
        Self(scaled)
    }
}

/// Devices of the village, Odense, Aarhus and Copenhagen, in the order of [`Preset`].
///
/// Counts from public sources have a comment with the source; all others are assumptions. Two cover a whole region, as
/// their sources do: Copenhagen's electricity meters and buses.
const COUNTS: [(SimulatedKind, [u32; 4]); 23] = [
    // Aarhus: 29,000 renewed by 2018 and 20,000 left (City of Aarhus). Copenhagen: half of them were replaced with
    // 20,000 (Citylab, 2015).
    (SimulatedKind::Luminaire, [480, 25_000, 49_000, 40_000]),
    (SimulatedKind::Cabinet, [10, 500, 980, 800]),
    // Aarhus: segments of the archive of 2014 (Open Data DK).
    (SimulatedKind::TrafficFlowSensor, [24, 230, 449, 600]),
    // Odense: under a central computer in 2005 (TV2 Fyn). Aarhus: 2020 (DK Nyt). Copenhagen: 2016 (Eltis).
    (SimulatedKind::TrafficSignal, [4, 30, 232, 380]),
    // Copenhagen: of Movia in all of eastern Denmark, 2024.
    (SimulatedKind::Bus, [4, 120, 300, 1_126]),
    // Aarhus: with a live feed, 2014 (Open Data DK).
    (SimulatedKind::Garage, [3, 8, 8, 20]),
    // Odense: spaces in the centre and at the harbour, 2020 (TV2 Fyn). Copenhagen: public spaces (Berlingske). That
    // each has a sensor is assumed.
    (SimulatedKind::ParkingBay, [40, 4_000, 400, 125_000]),
    // Aarhus: underground, planned in 2013 (DK Nyt). Copenhagen: litter bins, 2020 (Dit Vesterbro).
    (SimulatedKind::WasteContainer, [40, 500, 1_000, 5_400]),
    (SimulatedKind::Weather, [4, 4, 5, 8]),
    // Aarhus: on lamp posts (Open Data DK, CityProbe). Copenhagen: three reference stations (Copenhagen Solutions Lab);
    // movable sensors are assumed.
    (SimulatedKind::AirQuality, [8, 20, 25, 50]),
    (SimulatedKind::Noise, [6, 20, 25, 50]),
    (SimulatedKind::FloodLevel, [4, 15, 25, 60]),
    // Odense and Aarhus: 3 and 6 of 100 of Denmark's 3,400,000 consumers. Copenhagen: in Radius' whole grid area, 2017
    // (Kraftnytt).
    (SimulatedKind::ElectricityMeter, [120, 102_000, 204_000, 1_000_000]),
    // Odense and Aarhus: 3 and 6 of 100 of Denmark's 25,598 public charge points, 2024. Copenhagen: public spaces
    // (Berlingske).
    (SimulatedKind::EvCharger, [16, 770, 1_540, 1_240]),
    (SimulatedKind::Solar, [12, 1_500, 3_000, 5_000]),
    (SimulatedKind::Battery, [2, 30, 60, 100]),
    // Odense: Fjernvarme Fyn. Aarhus: 2017 (Kamstrup).
    (SimulatedKind::HeatMeter, [80, 71_000, 53_500, 35_000]),
    (SimulatedKind::WaterMeter, [80, 10_000, 20_000, 60_000]),
    (SimulatedKind::Building, [8, 250, 500, 1_000]),
    (SimulatedKind::Pump, [4, 15, 25, 60]),
    (SimulatedKind::CitizenReports, [4, 20, 30, 50]),
    (SimulatedKind::ParkingSign, [4, 16, 24, 60]),
    // One per district.
    (SimulatedKind::ElectricityPrice, [4, 44, 70, 260]),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preset {
    /// A few hundred devices, all assumed, for demonstrations.
    Village,
    Odense,
    Aarhus,
    Copenhagen,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{text}` is not a preset; choose from village, odense, aarhus and copenhagen")]
pub struct NotAPreset {
    text: String,
}

impl Preset {
    const ALL: [Self; 4] = [Self::Village, Self::Odense, Self::Aarhus, Self::Copenhagen];

    /// Name on the command line, and prefix of the districts' names.
    pub fn name(self) -> &'static str {
        match self {
            Self::Village => "village",
            Self::Odense => "odense",
            Self::Aarhus => "aarhus",
            Self::Copenhagen => "copenhagen",
        }
    }

    pub(crate) fn centre(self) -> Place {
        let (latitude, longitude) = match self {
            Self::Village => (56.15, 10.21),
            Self::Odense => (55.396, 10.388),
            Self::Aarhus => (56.157, 10.211),
            Self::Copenhagen => (55.676, 12.568),
        };
        Place { latitude, longitude }
    }

    pub(crate) fn counts(self) -> Counts {
        Counts::only(&COUNTS.map(|(kind, counts)| (kind, counts[self as usize])))
    }
}

impl FromStr for Preset {
    type Err = NotAPreset;

    fn from_str(text: &str) -> Result<Self, NotAPreset> {
        let found = Self::ALL.into_iter().find(|preset| preset.name() == text);
        found.ok_or_else(|| NotAPreset { text: text.to_owned() })
    }
}

impl fmt::Display for Preset {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_city_has_every_kind() {
        for preset in Preset::ALL {
            assert!(COUNTS.iter().all(|(kind, _)| preset.counts().of(*kind) > 0), "{preset}");
            assert_eq!(preset.name().parse(), Ok(preset));
        }
        assert!((500..2_000).contains(&Preset::Village.counts().total()));
        assert!("Aarhus".parse::<Preset>().is_err());
    }

    #[test]
    fn a_scaled_city_has_as_many_devices_as_asked_for_and_keeps_its_mix() {
        for devices in [100, 5_000, 1_000_000] {
            let counts = Preset::Aarhus.counts().scaled(devices);
            assert_eq!(counts.total(), devices);
            assert!(COUNTS.iter().all(|(kind, _)| counts.of(*kind) > 0));
        }
        let large = Preset::Aarhus.counts().scaled(1_000_000);
        let share = f64::from(large.of(SimulatedKind::Luminaire)) / 1e6;
        assert!((share - 49_000.0 / f64::from(Preset::Aarhus.counts().total())).abs() < 1e-3);
    }
}
