//! A block of a trial as people see it: its times, its control, what the meters counted, and what disturbed it.

use kvarter_control::Time;
use serde::{Deserialize, Serialize};

/// Which control runs in a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arm {
    Service,
    /// The town's previous control.
    Baseline,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Quantity {
    /// kWh
    Energy,
    /// EUR
    Money,
    /// kg
    Co2,
}

/// What the meters counted. Exported energy is negative.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Consumption {
    pub energy_kwh: f64,
    /// `None`: a price is unknown for some of the energy.
    pub eur: Option<f64>,
    pub co2_kg: Option<f64>,
}

impl Consumption {
    pub(crate) const ZERO: Self = Self { energy_kwh: 0.0, eur: Some(0.0), co2_kg: Some(0.0) };

    pub fn of(self, quantity: Quantity) -> Option<f64> {
        match quantity {
            Quantity::Energy => Some(self.energy_kwh),
            Quantity::Money => self.eur,
            Quantity::Co2 => self.co2_kg,
        }
    }

    pub(crate) fn plus(self, other: Self) -> Self {
        Self {
            energy_kwh: self.energy_kwh + other.energy_kwh,
            eur: self.eur.zip(other.eur).map(|(own, other)| own + other),
            co2_kg: self.co2_kg.zip(other.co2_kg).map(|(own, other)| own + other),
        }
    }

    pub(crate) fn times(self, factor: f64) -> Self {
        Self {
            energy_kwh: factor * self.energy_kwh,
            eur: self.eur.map(|eur| factor * eur),
            co2_kg: self.co2_kg.map(|co2_kg| factor * co2_kg),
        }
    }
}

/// What has happened in a block. The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// An operator's setting was in force on one of the service's devices.
    Operator = 1,
    /// An incident's or an emergency's was.
    Incident = 2,
    /// The service had released a device.
    Released = 4,
    NotAutomatic = 8,
    /// The settings of the previous control differed from the plan's.
    OtherBaseline = 16,
    /// The service did not run for hours, as before a restore.
    Interrupted = 32,
    /// Meters with over a third of the use were faulty on each measured day.
    NoData = 64,
    /// Some meters were faulty, so both blocks of the pair are measured by the others.
    FewerMeters = 128,
    /// More lamps failed to light than in the other block of its pair, which would look like a saving.
    Unlit = 256,
    /// A device was taken out of service, put back, exempted or included, so the blocks of the pair differ.
    OtherDevices = 512,
}

impl Mark {
    pub const ALL: [Self; 10] = [
        Self::Operator,
        Self::Incident,
        Self::Released,
        Self::NotAutomatic,
        Self::OtherBaseline,
        Self::Interrupted,
        Self::NoData,
        Self::FewerMeters,
        Self::Unlit,
        Self::OtherDevices,
    ];

    /// Whether the block's pair is left out of the result. Settings, incidents and releases may be effects of the
    /// control itself, so leaving them out would bias the result.
    pub fn excludes(self) -> bool {
        !matches!(self, Self::Operator | Self::Incident | Self::Released | Self::FewerMeters)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Marks(pub(crate) u32);

impl Marks {
    pub fn add(&mut self, mark: Mark) {
        self.0 |= mark as u32;
    }

    pub fn has(self, mark: Mark) -> bool {
        self.0 & mark as u32 != 0
    }

    pub fn iter(self) -> impl Iterator<Item = Mark> {
        Mark::ALL.into_iter().filter(move |mark| self.has(*mark))
    }

    /// As in [`Mark::excludes`].
    pub fn excludes(self) -> bool {
        self.iter().any(Mark::excludes)
    }

    /// What a block with these marks gives the analysis. `None`: its pair is left out.
    pub(crate) fn usable(self, consumption: Option<Consumption>, quantity: Quantity) -> Option<f64> {
        if self.excludes() { None } else { consumption?.of(quantity) }
    }
}

/// Blocks `2n` and `2n + 1` are a pair.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Block {
    pub arm: Arm,
    pub begin: Time,
    /// The time before it is for settling.
    pub measured_from: Time,
    pub end: Time,
    /// It is over, and its readings have arrived or are given up. Before that it has no consumption and no marks.
    pub is_closed: bool,
    /// In all its measured days; one without data counts as the mean of the others. `None`: it has no data.
    pub consumption: Option<Consumption>,
    pub marks: Marks,
    /// Its pair does not count for the plan's main quantity, as far as its blocks are closed.
    pub is_left_out: bool,
}
