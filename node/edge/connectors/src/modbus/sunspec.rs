//! SunSpec: inverters, batteries and meters that describe their own registers. Pure.
//!
//! [`Discovery`] finds a device's SunSpec models, and builds a [`Plant`] from them for each kind that the device can
//! be. A hybrid inverter is both a `solar` and a `battery`. `readings` and `control` define the data points, and
//! `point` their encoding. `members` separates several devices under one unit id, and `solaredge` reads batteries that
//! are not in any SunSpec model.

mod control;
mod members;
mod plant;
mod point;
mod readings;
mod search;
mod solaredge;

use std::time::Duration;

use kvarter_records::Kind as _;
use kvarter_records::fieldbus::modbus::INDEX;
use kvarter_records::kinds::{Battery, ElectricityMeter, Solar, battery, electricity_meter, solar};

pub(super) use self::plant::Plant;
use self::plant::Role;
use self::point::{Section, holding, text};
pub(super) use self::search::ModelSearch;
use self::solaredge::BatterySearch;
use super::register::Block;
use crate::observation::{Refusal, listed};
use crate::promises::{Promise, Promises, Supply};

/// The kinds that a SunSpec device can be.
pub(super) const KINDS: [&str; 3] = [Solar::NAME, Battery::NAME, ElectricityMeter::NAME];

/// All attributes that SunSpec can deliver, except properties. The full list is needed because an unresponsive device
/// cannot be asked which of them it has.
pub(super) const ATTRIBUTES: [&str; 13] = [
    solar::ACTIVE_POWER.key.name,
    solar::ENERGY_GENERATED.key.name,
    solar::TEMPERATURE.key.name,
    solar::POWER_LIMIT.key.name,
    battery::STATE_OF_CHARGE.key.name,
    battery::ACTIVE_POWER.key.name,
    battery::STATE_OF_HEALTH.key.name,
    battery::BATTERY_STATUS.key.name,
    battery::POWER_SETPOINT.key.name,
    electricity_meter::TOTAL_ACTIVE_ENERGY_IMPORT.key.name,
    electricity_meter::TOTAL_ACTIVE_ENERGY_EXPORT.key.name,
    electricity_meter::TOTAL_ACTIVE_POWER.key.name,
    electricity_meter::FREQUENCY.key.name,
];

/// The default daily limit on writes to a device. The `grid` service may change a setpoint every minute, and each
/// change takes two writes.
pub(super) const WRITES_PER_DAY: u32 = 4_000;

/// The addresses at which a device may have [`MARKER`], the likeliest first.
const BASES: [u16; 3] = [40_000, 0, 50_000];
/// The ASCII text `SunS`, which marks the start of the SunSpec registers.
const MARKER: [u16; 2] = [0x5375, 0x6E53];
/// The model id that ends the list of models. Some devices have 0 there instead, or no register at all.
const END: u16 = 0xFFFF;
/// The id of the common model, which identifies the device, and the number of its registers up to the end of the serial
/// number.
const COMMON: u16 = 1;
const IDENTITY_LENGTH: u16 = 64;

const HIDDEN_BATTERY: &str = "its battery registers cannot be read; if it has a battery, that counts as solar power";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Settings {
    pub(super) steers: bool,
    /// The device returns to its own control this long after the last write. Must be whole seconds, at most `u16::MAX -
    /// 1`.
    pub(super) revert: Duration,
}

/// Walks through the models of a device, one request at a time.
#[derive(Clone, Debug)]
pub(super) struct Discovery {
    step: DiscoveryStep,
    /// The base addresses that may still have the SunSpec marker. The first is tried next.
    bases: Vec<u16>,
    has_marker: bool,
    /// Whether the discovery has reached the [`END`] marker.
    has_end: bool,
    /// Whether a request went unanswered.
    has_silence: bool,
    /// Whether the device may have an undetected battery: the registers of SolarEdge's first battery cannot be read,
    /// and no battery is known. Some inverters refuse to read those registers although they have a battery
    /// (WillCodeForCats/solaredge-modbus-multi#22).
    may_hide_battery: bool,
    batteries: BatterySearch,
    identity: Option<Identity>,
    sections: Vec<Section>,
}

#[derive(Clone, Copy, Debug)]
enum DiscoveryStep {
    Marker,
    /// Reads the id and length of the model at this address.
    Header(u16),
    Identity(Section),
    /// Reads the SolarEdge battery with this index.
    Battery(usize),
    Done,
}

/// The makers whose devices deviate from SunSpec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Maker {
    Kostal,
    Sma,
    SolarEdge,
    Other,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Identity {
    pub(super) maker: String,
    pub(super) product: String,
    pub(super) serial_number: String,
}

/// A summary of what the discovery found, for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Description {
    pub(super) identity: Identity,
    pub(super) models: Vec<u16>,
    /// The [`KINDS`] for which the device has the required models.
    pub(super) kinds: Vec<&'static str>,
}

impl Default for Settings {
    fn default() -> Self {
        Self { steers: false, revert: Duration::from_mins(2) }
    }
}

impl Discovery {
    pub(super) fn new() -> Self {
        Self {
            step: DiscoveryStep::Marker,
            bases: BASES.to_vec(),
            has_marker: false,
            has_end: false,
            has_silence: false,
            may_hide_battery: false,
            batteries: BatterySearch::default(),
            identity: None,
            sections: Vec::new(),
        }
    }

    /// Returns a new scan of the device's SunSpec models. It first tries the base address that the current scan is
    /// using.
    fn again(&self) -> Self {
        let mut discovery = Self { batteries: self.batteries.clone(), ..Self::new() };
        discovery.bases.rotate_left(BASES.iter().position(|base| *base == self.bases[0]).unwrap_or(0));
        discovery
    }

    /// Returns the block to read next, or `None` if the discovery has ended.
    pub(super) fn next(&self) -> Option<Block> {
        match self.step {
            DiscoveryStep::Marker => self.bases.first().map(|base| holding(*base, 2)),
            DiscoveryStep::Header(address) => Some(holding(address, 2)),
            DiscoveryStep::Identity(common) => Some(holding(common.address, IDENTITY_LENGTH)),
            DiscoveryStep::Battery(index) => BatterySearch::block(index),
            DiscoveryStep::Done => None,
        }
    }

    /// Handles the reply to [`Self::next`]. Pass `None` if the device does not have those registers.
    pub(super) fn take(&mut self, reply: Option<&[u16]>) {
        self.step = match (self.step, reply) {
            (DiscoveryStep::Marker, Some(words)) if words == MARKER => {
                self.has_marker = true;
                DiscoveryStep::Header(self.bases[0] + 2)
            }
            (DiscoveryStep::Marker, _) if self.bases.len() > 1 => {
                self.bases.remove(0);
                DiscoveryStep::Marker
            }
            (DiscoveryStep::Header(_), Some(&[END, _])) => {
                self.has_end = true;
                self.after_models()
            }
            (DiscoveryStep::Header(address), Some(&[id, length])) if id != 0 => self.add(address, id, length),
            (DiscoveryStep::Identity(common), Some(words)) => {
                let string = |offset: usize| words.get(offset..offset + 16).map(text).unwrap_or_default();
                self.identity = Some(Identity { maker: string(0), product: string(16), serial_number: string(48) });
                DiscoveryStep::Header(common.address + common.length)
            }
            (DiscoveryStep::Header(_), _) => self.after_models(),
            (DiscoveryStep::Battery(index), _) => self.add_battery(index, reply),
            _ => DiscoveryStep::Done,
        };
    }

    /// Continues after [`Self::next`] got no reply. Some devices ignore a request for registers that they lack.
    pub(super) fn take_silence(&mut self) {
        self.has_silence = true;
        self.take(None);
    }

    pub(super) fn is_complete(&self) -> bool {
        self.has_end && !(self.has_silence && self.may_hide_battery)
    }

    /// Returns a warning about what the discovery may have missed.
    pub(super) fn doubt(&self) -> Option<&'static str> {
        if self.may_hide_battery {
            return Some(HIDDEN_BATTERY);
        }
        (!self.has_end).then_some("its list of SunSpec models has no end marker, so models may be missing")
    }

    pub(super) fn has_marker(&self) -> bool {
        self.has_marker
    }

    /// Moves the current base address to the end of the queue after it got no reply. Some devices ignore a request for
    /// registers that they lack.
    pub(super) fn postpone_base(&mut self) {
        self.bases.rotate_left(1);
    }

    fn add(&mut self, header: u16, id: u16, length: u16) -> DiscoveryStep {
        // Stop if the model and the header after it would not fit into the address space.
        if header.checked_add(length).and_then(|address| address.checked_add(3)).is_none() {
            return self.after_models();
        }
        let section = Section { id, address: header + 2, length };
        self.sections.push(section);
        if id == COMMON && length >= IDENTITY_LENGTH && self.identity.is_none() {
            DiscoveryStep::Identity(section)
        } else {
            DiscoveryStep::Header(section.address + length)
        }
    }

    fn after_models(&mut self) -> DiscoveryStep {
        match &self.identity {
            Some(identity) if self.maker() == Maker::SolarEdge => {
                self.batteries.begin(&identity.serial_number);
                DiscoveryStep::Battery(0)
            }
            _ => DiscoveryStep::Done,
        }
    }

    fn add_battery(&mut self, index: usize, reply: Option<&[u16]>) -> DiscoveryStep {
        if let Some(words) = reply {
            self.batteries.take(index, words);
            if BatterySearch::block(index + 1).is_some() {
                return DiscoveryStep::Battery(index + 1);
            }
        }
        self.may_hide_battery =
            index == 0 && self.batteries.sections().next().is_none() && Role::Solar.is_possible(&self.sections);
        self.sections.extend(self.batteries.sections());
        DiscoveryStep::Done
    }

    fn maker(&self) -> Maker {
        let name = self.identity.as_ref().map(|identity| identity.maker.to_lowercase()).unwrap_or_default();
        match name.split(|sign: char| !sign.is_alphabetic()).next() {
            Some("kostal") => Maker::Kostal,
            Some("sma") => Maker::Sma,
            Some("solaredge") => Maker::SolarEdge,
            _ => Maker::Other,
        }
    }

    /// Returns how many devices of `kind` the unit contains.
    pub(super) fn count(&self, kind: &str) -> usize {
        Role::of(kind).map_or(0, |role| role.members(&self.sections).len())
    }

    /// Builds the register layout for one of the devices of `kind` that share this Modbus unit id. `index` selects the
    /// device, counting from 1.
    pub(super) fn model(&self, kind: &str, index: usize, settings: &Settings) -> Result<Plant, Refusal> {
        let Description { models, kinds, .. } = self.describe()?;
        let role = Role::of(kind).filter(|role| role.is_possible(&self.sections)).ok_or_else(|| {
            let models: Vec<_> = models.iter().map(u16::to_string).collect();
            let others = if kinds.is_empty() { String::new() } else { format!("; it can be {}", kinds.join(" or ")) };
            format!("it has no SunSpec model of a {kind}, only {}{others}", listed(models.iter().map(String::as_str)))
        })?;
        let members = role.members(&self.sections);
        let Some(sections) = index.checked_sub(1).and_then(|index| members.get(index)) else {
            return Err(format!(
                "its `{INDEX}` is {index}, but its unit has only {} of the kind {kind}",
                members.len()
            ));
        };
        Ok(Plant::new(role, sections, self.maker(), *settings))
    }

    /// Summarises what was found. Fails if the unit is not a SunSpec device.
    pub(super) fn describe(&self) -> Result<Description, Refusal> {
        if !self.has_marker {
            return Err("it has no SunSpec marker at 40000, 0 or 50000: switch SunSpec on in the device, \
                        or check its unit id"
                .to_owned());
        }
        Ok(Description {
            identity: self.identity.clone().unwrap_or_default(),
            models: self.sections.iter().map(|section| section.id).filter(|id| *id != solaredge::BATTERY).collect(),
            kinds: KINDS.into_iter().filter(|kind| self.count(kind) > 0).collect(),
        })
    }
}

/// Returns what every SunSpec device of `kind` should deliver. Its other points are optional.
pub(super) fn promises(kind: &str) -> Promises {
    let attributes = [
        (Solar::NAME, solar::ACTIVE_POWER.key.name),
        (Battery::NAME, battery::STATE_OF_CHARGE.key.name),
        (Battery::NAME, battery::ACTIVE_POWER.key.name),
        (ElectricityMeter::NAME, electricity_meter::TOTAL_ACTIVE_POWER.key.name),
    ];
    let of_kind = attributes.into_iter().filter(|(owner, _)| *owner == kind);
    of_kind.filter_map(|(_, attribute)| Promise::of_rule(attribute, Supply::Polls, None)).collect()
}

#[cfg(test)]
mod tests;
