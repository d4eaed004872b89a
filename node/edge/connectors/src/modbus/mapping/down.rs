//! The registers that a mapping writes: the targets of desired values, the remote-control switch, and the watchdog or
//! revert timer. Pure.

use kvarter_api::v1::{Attribute, ValueType};
use kvarter_conventions::unit_symbol;
use serde_json::Value as Json;

use super::direction::{DirectionCodes, SignedPart, check_has_sign};
use super::file::{ControlKeys, OfferKeys, RuleKeys, SlotKeys, TargetKeys, TimerKeys};
use super::register_map::Content;
use super::rule::{Values, values};
use super::slot::{Defaults, Slot};
use crate::modbus::register::Table;
use crate::plant::mapping::COUNTER_MAX;
use crate::plant::model::{Closeness, Timer};
use crate::plant::scale::{Scale, fit_value, needs_values};
use crate::plant::switches::SwitchWrite;
use crate::values::{boolean, shown};

const REVERT_DEFAULT_S: u32 = 120;

pub(super) const REPEAT_ADVICE: &str = "to repeat a setpoint, write `revert: {timeout_s: …}` without a register";

/// Where a desired value is written.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) slot: Slot,
    scale: Scale,
    pub(super) values: Values,
    pub(super) direction: Option<DirectionCodes>,
    pub(super) part: Option<SignedPart>,
    /// The raw register value to write for any desired value that the lookup table `values` does not list.
    pub(super) take: Option<u64>,
    pub(super) release: Option<u64>,
    pub(super) is_read_back: bool,
}

impl Target {
    pub(super) fn new(keys: &TargetKeys, rule: &RuleKeys, defaults: Defaults) -> Result<Self, String> {
        let own_scale = Scale::new(keys.factor, keys.offset, keys.unit.clone())?;
        let has_table = keys.take.is_some() || !keys.values.is_empty();
        own_scale.check_beside_table(has_table)?;
        if keys.direction.is_some() && (has_table || own_scale.is_stated() || keys.part.is_some()) {
            return Err("a target with `direction` gets only a sign: write the number to another target".to_owned());
        }
        if keys.part.is_some() && has_table {
            return Err("it has both `values` or `take`, and `part`".to_owned());
        }
        let has_contents = has_table || keys.direction.is_some();
        let unrelated = RuleKeys::default();
        let rule = if !has_contents && is_alike(keys.slot(), rule.slot()) { rule } else { &unrelated };
        let own = keys.slot();
        let slot_keys = SlotKeys {
            r#type: own.r#type.or(rule.slot().r#type),
            word_order: own.word_order.or(rule.slot().word_order),
            swap_bytes: own.swap_bytes.or(rule.slot().swap_bytes),
            ..own
        };
        let slot = written_slot(slot_keys, keys.read_back, defaults)?;
        if keys.part.is_some() && slot.is_bit() {
            return Err("a coil or a bit cannot hold a `part`: use `direction`".to_owned());
        }
        let table =
            if has_contents || keys.part.is_some() || own_scale.is_stated() { &keys.values } else { &rule.values };
        Ok(Self {
            slot,
            scale: own_scale.inherit(rule.factor, rule.offset, rule.unit.as_deref())?,
            values: values(table, slot)?,
            direction: keys.direction.as_ref().map(|keys| DirectionCodes::new(keys, slot)).transpose()?,
            part: keys.part,
            take: keys.take.as_deref().map(|take| literal("take", take, slot)).transpose()?,
            release: keys.release.as_deref().map(|release| literal("release", release, slot)).transpose()?,
            is_read_back: keys.read_back.unwrap_or(true),
        })
    }

    /// Adapts the encoding of this register to the attribute's type and unit. Fails if the attribute cannot be written
    /// to this register.
    pub(super) fn fit(&mut self, attribute: &Attribute) -> Result<(), String> {
        self.scale.fit(attribute)?;
        if self.splits_sign() {
            return check_has_sign(attribute);
        }
        let is_plain = self.values.is_empty() && self.take.is_none();
        let is_switch = match attribute.r#type() {
            ValueType::Number | ValueType::Integer => self.slot.is_bit(),
            ValueType::Boolean => true,
            _ if is_plain => return Err(needs_values(attribute)),
            _ => false,
        };
        if is_switch && is_plain {
            self.values.insert(0, 0.into());
            self.take = self.slot.encode(1.0);
        }
        self.values.values_mut().try_for_each(|value| fit_value(value, attribute))?;
        // A coil that switches a motor on must be on for every speed except 0, including speeds that are not listed in
        // its `values`.
        if is_switch && self.slot.is_bit() && self.take.is_none() {
            let off = self.values.iter().find(|(_, value)| boolean(value) == Some(false));
            self.take = off.map(|(content, _)| content ^ 1);
        }
        // A plant may be smaller than its kind allows, but every plant reaches 100 %.
        if unit_symbol(&attribute.unit) == "%" && self.values.is_empty() {
            self.content(&100.into())?;
        }
        Ok(())
    }

    pub(super) fn splits_sign(&self) -> bool {
        self.direction.is_some() || self.part.is_some()
    }

    /// Returns whether the register contents `shown` and `wanted` stand for approximately the same number. Always false
    /// for a register that contains codes instead of a number.
    pub(super) fn is_about(&self, shown: u64, wanted: u64, is_close: Closeness) -> bool {
        let takes_number = self.values.is_empty() && self.take.is_none() && self.direction.is_none();
        takes_number && is_close(self.number(shown), self.number(wanted))
    }

    /// Decodes a raw register value to a number in the device's unit, with the offset removed.
    pub(super) fn number(&self, content: u64) -> f64 {
        self.slot.decode(content) - self.scale.down(0.0)
    }

    /// Encodes a desired value as the register's content. Fails if the value does not fit.
    pub(super) fn content(&self, desired: &Json) -> Result<u64, String> {
        if let Some((direction, value)) = self.direction.zip(desired.as_f64()) {
            return Ok(direction.content(value));
        }
        let listed = self.values.iter().find(|(_, value)| *value == desired).map(|(content, _)| *content);
        if let Some(content) = listed.or(self.take) {
            return Ok(content);
        }
        let number = match desired.as_f64() {
            Some(value) if self.values.is_empty() => self.scale.down(self.part.map_or(value, |part| part.of(value))),
            _ => return Err(format!("the mapping's `values` lack {}", shown(desired))),
        };
        let does_not_fit = || format!("{} would be {}, and {}", shown(desired), number.round(), self.slot.capacity());
        self.slot.encode(number).ok_or_else(does_not_fit)
    }
}

/// Returns whether the register for writing an attribute (`target`) inherits the encoding of the register for reading
/// it (`rule`). Nothing is inherited between different bits or coils, because the encoding of a status bit implies
/// nothing about a command bit.
fn is_alike(target: SlotKeys<'_>, rule: SlotKeys<'_>) -> bool {
    let is_same = target.addresses == rule.addresses && target.bit.or(target.bits) == rule.bit.or(rule.bits);
    is_same || (target.is_whole() && rule.is_whole())
}

/// A switch between local and remote control.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Control {
    pub(super) slot: Slot,
    pub(super) take: u64,
    pub(super) release: u64,
    pub(super) is_read_back: bool,
    /// Whether the switch is written before the values, because the plant accepts values only under remote control.
    pub(super) is_first: bool,
}

impl Control {
    pub(super) fn new(keys: &ControlKeys, defaults: Defaults) -> Result<Self, String> {
        let slot = written_slot(keys.slot(), keys.read_back, defaults)?;
        let take = literal("take", keys.take.as_deref().unwrap_or("1"), slot)?;
        let release = literal("release", keys.release.as_deref().unwrap_or("0"), slot)?;
        if take == release {
            return Err("`take` and `release` must differ; by default, they are 1 and 0".to_owned());
        }
        Ok(Self { slot, take, release, is_read_back: keys.read_back.unwrap_or(true), is_first: keys.first })
    }

    pub(super) fn write(&self, content: u64) -> SwitchWrite<Content> {
        SwitchWrite { write: (self.slot, content), is_first: self.is_first }
    }
}

/// A timer in the device that returns it to local control unless the connector feeds it: a watchdog or a revert time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Feed {
    /// The timer's register and what to write there, or `None` if the revert time is configured in the device itself.
    pub(super) register: Option<(Slot, Signal)>,
    pub(super) timer: Timer,
    /// Whether this is a revert time: writing the values restarts the timer, and the register only sets its duration.
    pub(super) is_revert: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Signal {
    Counter,
    Toggle,
    Fixed(u64),
}

impl Feed {
    pub(super) fn watchdog(keys: &TimerKeys, defaults: Defaults) -> Result<Self, String> {
        if !keys.slot().has_address() {
            return Err(format!("it needs `holding` or `coil`; {REPEAT_ADVICE}"));
        }
        let slot = written_slot(keys.slot(), None, defaults)?;
        let signal = match keys.value.as_deref().unwrap_or("counter").to_ascii_lowercase().as_str() {
            "counter" if !slot.is_bit() => Signal::Counter,
            "counter" | "toggle" => Signal::Toggle,
            fixed => Signal::Fixed(literal("value", fixed, slot).map_err(|it| it + "; or write counter or toggle")?),
        };
        let timer = Timer::of_watchdog(keys.every_s, keys.timeout_s)?;
        Ok(Self { register: Some((slot, signal)), timer, is_revert: false })
    }

    pub(super) fn revert(keys: &TimerKeys, defaults: Defaults) -> Result<Self, String> {
        if !keys.slot().has_address() && keys.value.is_none() {
            let timeout_s = keys.timeout_s.ok_or("without a register, it needs the device's own `timeout_s`")?;
            return Ok(Self { register: None, timer: Timer::new(keys.every_s, timeout_s.into())?, is_revert: true });
        }
        let slot = written_slot(keys.slot(), None, defaults)?;
        let timeout_s = keys.timeout_s.unwrap_or(REVERT_DEFAULT_S);
        let content = match (&keys.value, keys.timeout_s) {
            (Some(_), None) => return Err("`value` needs `timeout_s`, the seconds that it stands for".to_owned()),
            (Some(value), _) => literal("value", value, slot)?,
            (None, _) => literal("timeout_s", &timeout_s.to_string(), slot)?,
        };
        let timer = Timer::new(keys.every_s, timeout_s.into())?;
        Ok(Self { register: Some((slot, Signal::Fixed(content))), timer, is_revert: true })
    }

    pub(super) fn key(&self) -> &'static str {
        if self.is_revert { "revert" } else { "watchdog" }
    }

    pub(super) fn slot(self) -> Option<Slot> {
        self.register.map(|(slot, _)| slot)
    }

    /// Returns what to write for feed number `beat`. A counter skips 0, which some plants interpret as no signal.
    pub(super) fn content(&self, beat: u16) -> Option<Content> {
        let (slot, signal) = self.register?;
        let count_max = u16::try_from(slot.content_max()).unwrap_or(COUNTER_MAX).min(COUNTER_MAX);
        let number = match signal {
            Signal::Counter => beat % count_max + 1,
            Signal::Toggle => 1 - beat % 2,
            Signal::Fixed(content) => return Some((slot, content)),
        };
        Some((slot, slot.encode(number.into()).expect("it counts within its slot")))
    }
}

/// Returns the slot that the connector only reads, with the content that it has while the plant offers remote control.
pub(super) fn offer(keys: &OfferKeys, defaults: Defaults) -> Result<Content, String> {
    let slot = Slot::new(keys.slot(), defaults)?;
    Ok((slot, literal("value", keys.value.as_deref().unwrap_or("1"), slot)?))
}

fn written_slot(keys: SlotKeys<'_>, read_back: Option<bool>, defaults: Defaults) -> Result<Slot, String> {
    let slot = Slot::new(keys, defaults)?;
    if !matches!(slot.first.table, Table::Holding | Table::Coil) {
        return Err("only `holding` and `coil` can be written".to_owned());
    }
    if slot.bits.is_some() && read_back == Some(false) {
        return Err("bits need `read_back`, since the other bits of their register must be kept".to_owned());
    }
    Ok(slot)
}

fn literal(key: &str, written: &str, slot: Slot) -> Result<u64, String> {
    slot.literal(written).map_err(|cause| format!("in `{key}`, {cause}"))
}
