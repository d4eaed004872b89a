//! A SunSpec device as a twin of one kind. Pure.

use kvarter_api::v1::Value;
use kvarter_records::Kind as _;
use kvarter_records::kinds::{Battery, ElectricityMeter, Solar, battery, solar};

use super::control::{self, Control};
use super::point::{Poll, Section, find};
use super::readings::{self, field, unknown};
use super::{Maker, Settings, members, solaredge};
use crate::modbus::register::{Block, Registers, Write};
use crate::observation::{Field, Refusal};
use crate::plant::model::{Closeness, Held, Model, Readings, SharedOrder, Timer};

/// The largest register content that is taken for a switch or a mode.
const MODE_MAX: f64 = 7.0;

pub(super) const INVERTER: &[u16] = &[101, 111, 701];
const RATINGS: &[u16] = &[120, 121, 702];
pub(super) const STORAGE: &[u16] = &[124, 713, 802];
/// The models of DC inputs, which distinguish the power of a battery from that of panels.
const DC_INPUTS: &[u16] = &[160, 714];
pub(super) const METER: &[u16] = &[201, 211];
/// The models that contain only controls. No reading depends on them.
const CONTROLS: &[u16] = &[123, 704];

/// How often the value is rewritten within one revert timeout, chosen so that one write may be lost without the device
/// dropping the value.
const FEEDS: u32 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Solar,
    Battery,
    Meter,
}

#[derive(Clone, Debug)]
pub(in crate::modbus) struct Plant {
    role: Role,
    maker: Maker,
    settings: Settings,
    sections: Vec<Section>,
    blocks: Vec<Block>,
}

impl Role {
    pub(super) fn of(kind: &str) -> Option<Self> {
        match kind {
            Solar::NAME => Some(Self::Solar),
            Battery::NAME => Some(Self::Battery),
            ElectricityMeter::NAME => Some(Self::Meter),
            _ => None,
        }
    }

    pub(super) fn is_possible(self, sections: &[Section]) -> bool {
        let needed = match self {
            Self::Solar => INVERTER,
            Self::Battery if find(sections, solaredge::BATTERY).is_some() => return true,
            Self::Battery => STORAGE,
            Self::Meter => METER,
        };
        needed.iter().any(|model| find(sections, *model).is_some())
    }

    /// Returns the SunSpec models of each device under one Modbus unit id that can act as `self`: a solar plant, a
    /// battery or a meter.
    pub(super) fn members(self, all: &[Section]) -> Vec<Vec<Section>> {
        let mut members = if self == Self::Meter { members::meters(all) } else { members::inverters(all) };
        members.retain(|sections| self.is_possible(sections));
        members
    }

    fn polled_models(self, sections: &[Section]) -> Vec<u16> {
        let dc_inputs = if Self::Battery.is_possible(sections) { DC_INPUTS } else { &[] };
        match self {
            Self::Solar => [INVERTER, dc_inputs, RATINGS, STORAGE, CONTROLS].concat(),
            Self::Battery => [INVERTER, dc_inputs, RATINGS, STORAGE, &[704]].concat(),
            Self::Meter => METER.to_vec(),
        }
    }

    /// Returns the attribute that can be controlled on this type of device. A meter has none.
    fn steered(self) -> Option<&'static str> {
        match self {
            Self::Solar => Some(solar::POWER_LIMIT.key.name),
            Self::Battery => Some(battery::POWER_SETPOINT.key.name),
            Self::Meter => None,
        }
    }
}

impl Plant {
    pub(super) fn new(role: Role, all: &[Section], maker: Maker, settings: Settings) -> Self {
        let polled = role.polled_models(all).into_iter().filter_map(|model| find(all, model));
        let batteries = all.iter().copied().filter(|section| section.id == solaredge::BATTERY);
        let sections: Vec<_> = polled.chain(batteries).filter(|section| section.length > 0).collect();
        let blocks = sections.iter().copied().flat_map(Section::blocks).collect();
        Self { role, maker, settings, sections, blocks }
    }

    /// Returns the readings, including those whose values are refused.
    pub(in crate::modbus) fn fields(&self, registers: &Registers) -> Vec<Field> {
        let needed = self.sections.iter().copied().filter(|section| !CONTROLS.contains(&section.id));
        if self.check(registers).is_err()
            || needed.flat_map(Section::blocks).any(|block| registers.words(block).is_none())
        {
            return Vec::new();
        }
        let poll = Poll { sections: &self.sections, registers, maker: self.maker };
        let mut fields = match self.role {
            Role::Solar => readings::of_solar(poll),
            Role::Battery => readings::of_battery(poll),
            Role::Meter => readings::of_meter(poll),
        };
        fields.extend(self.order(registers));
        fields
    }

    /// Returns a view of the polled registers, or `None` if any of them could not be read. All are needed, because the
    /// meaning of one SunSpec model depends on the others.
    fn poll<'a>(&'a self, registers: &'a Registers) -> Option<Poll<'a>> {
        self.check(registers).ok()?;
        let is_whole = self.blocks.iter().all(|block| registers.words(*block).is_some());
        is_whole.then_some(Poll { sections: &self.sections, registers, maker: self.maker })
    }

    /// Returns the controls that the device implements, the preferred one first.
    fn controls(&self, poll: Poll<'_>) -> Vec<Control> {
        let mut controls = match self.role {
            Role::Solar => control::limits(),
            Role::Battery => control::setpoints(poll),
            Role::Meter => Vec::new(),
        };
        controls.retain(|control| control.is_implemented(poll));
        controls
    }

    /// Returns the limit or setpoint in force as a reading. If there is none, a limit is reported as 100 % and a
    /// setpoint as 0.
    fn order(&self, registers: &Registers) -> Option<Field> {
        let name = self.role.steered()?;
        let Some(poll) = self.poll(registers) else {
            return Some(unknown(name, "the SunSpec model of its control cannot be read"));
        };
        let controls = self.controls(poll);
        if controls.is_empty() {
            return None;
        }
        if controls.iter().any(|control| control.shows_false_limit(poll)) {
            return Some(unknown(name, "the inverter shows a limit that may not be in force"));
        }
        let none = if self.role == Role::Solar { control::NO_LIMIT } else { 0.0 };
        let in_force = controls.iter().filter_map(|control| control.in_force(poll)).reduce(f64::min);
        field(name, Some(in_force.unwrap_or(none)))
    }

    fn control<'a>(&'a self, attribute: &str, registers: &'a Registers) -> Result<(Control, Poll<'a>), Refusal> {
        if !self.settings.steers {
            return Err("the connector only reads SunSpec; a mapping with `format: sunspec` and `down` steers".into());
        }
        if self.role.steered() != Some(attribute) {
            return Err(format!("SunSpec has no control for `{attribute}`"));
        }
        let poll = self.poll(registers).ok_or("its SunSpec models could not all be read")?;
        let controls = self.controls(poll);
        match controls.iter().find(|control| control.reverts(poll)) {
            Some(control) => Ok((*control, poll)),
            None if controls.is_empty() => Err(format!("the device has no SunSpec control for `{attribute}`")),
            None => Err(format!("the device has no revert timeout for `{attribute}`, so an order could stay for ever")),
        }
    }
}

impl Model<Registers> for Plant {
    fn blocks(&self) -> &[Block] {
        &self.blocks
    }

    fn is_optional(&self, block: Block) -> bool {
        let mut controls = self.sections.iter().filter(|section| CONTROLS.contains(&section.id));
        !self.settings.steers && controls.any(|section| section.blocks().contains(&block))
    }

    fn check(&self, registers: &Registers) -> Result<(), Refusal> {
        for section in self.sections.iter().filter(|section| section.id != solaredge::BATTERY) {
            if registers.words(section.header()).is_some_and(|header| header != [section.id, section.length]) {
                return Err(format!("its SunSpec model {} is no longer at {}", section.id, section.header()));
            }
        }
        Ok(())
    }

    fn basis(&self) -> &[Block] {
        if self.settings.steers { &self.blocks } else { &[] }
    }

    /// Returns the registers to read again just before a write: those of the SunSpec model that contains the power
    /// limit or setpoint.
    fn volatile_blocks(&self, known: &Registers) -> Vec<Block> {
        let control = self.role.steered().and_then(|attribute| self.control(attribute, known).ok());
        let section = control.and_then(|(control, _)| find(&self.sections, control.model()));
        section.map(Section::blocks).unwrap_or_default()
    }

    fn shared_order(&self, attribute: &str, registers: &Registers) -> Option<SharedOrder<Registers>> {
        let (control, poll) = self.control(attribute, registers).ok()?;
        control.order(poll)
    }

    fn readings(&self, registers: &Registers) -> Readings {
        let mut fields = self.fields(registers);
        let remarks =
            fields.extract_if(.., |field| field.value.is_err()).filter_map(|field| field.value.err()).collect();
        Readings { fields, remarks, ..Readings::default() }
    }

    /// Reads registers as signed integers, and requires an exact match for small ones, which are switches or modes.
    fn has_about(&self, attribute: &str, value: &Value, registers: &Registers, is_close: Closeness) -> bool {
        let number = |words: &[u16]| match *words {
            [word] => f64::from(word.cast_signed()),
            [high, low] => f64::from(high.cast_signed()) * 65_536.0 + f64::from(low),
            _ => 0.0,
        };
        let has_about = |write: &Write| {
            let Some(words) = registers.words(write.block()) else { return true };
            let wanted = number(&write.words);
            words == write.words || (wanted.abs() > MODE_MAX && is_close(number(&words), wanted))
        };
        self.take(attribute, value, registers).is_ok_and(|writes| writes.iter().all(has_about))
    }

    fn take(&self, attribute: &str, value: &Value, registers: &Registers) -> Result<Vec<Write>, Refusal> {
        let (control, poll) = self.control(attribute, registers)?;
        control.take(poll, value.number().ok_or("the value is not a number")?, self.settings.revert)
    }

    /// Always true, because Fronius inverters apply a new value only when the register that enables it is written
    /// afterwards.
    fn applies_with_last_write(&self) -> bool {
        true
    }

    fn release(&self, attribute: &str, _: &Held, registers: &Registers) -> Result<Vec<Write>, Refusal> {
        let (control, poll) = self.control(attribute, registers)?;
        Ok(control.release(poll))
    }

    fn timer(&self) -> Option<Timer> {
        let Settings { steers, revert } = self.settings;
        (steers && self.role != Role::Meter).then_some(Timer { interval: revert / FEEDS, timeout: revert })
    }

    /// A limit of 100 % disables the control, so no timer runs for it.
    fn is_timed(&self, value: &Value) -> bool {
        self.role != Role::Solar || value.number().is_none_or(|percent| percent < control::NO_LIMIT)
    }

    /// Restarts the revert timer by rewriting the value and all its settings, because devices differ in which register
    /// restarts the timer, and polling does not restart it.
    fn feed(&self, held: &Held, _: u16, registers: &Registers) -> Vec<Write> {
        held.iter().filter_map(|(attribute, value)| self.take(attribute, value, registers).ok()).flatten().collect()
    }
}
