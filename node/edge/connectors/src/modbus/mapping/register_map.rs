//! The registers of a mapping file, as a [`Model`]. Pure.

use std::collections::BTreeMap;

use kvarter_api::v1::{Kind, Value};
use kvarter_kit::value_to_json as to_json;
use serde_json::Value as Json;

use super::address::{AddressBase, BASE_ADVICE, merged};
use super::direction::{check_parts, sort_signed_writes};
use super::down::{Control, Feed, REPEAT_ADVICE, Target, offer};
use super::file::{DownKeys, File, RuleKeys};
use super::rule::{Reading, Rule};
use super::slot::{Defaults, Slot};
use crate::connector::plain_kind;
use crate::modbus::register::{Block, Registers, Write};
use crate::observation::{Field, Refusal};
use crate::plant::mapping::{at, mapped_attribute};
use crate::plant::model::{Closeness, Held, Model, Readings, Timer};
use crate::plant::remote_sign::RemoteSign;
use crate::plant::switches;
use crate::promises::{Promise, Promises, Supply};
use crate::values::rounded;

/// Maximum number of registers that Modbus can read with one request.
const REGISTERS_MAX: u16 = 125;

#[derive(Clone, Debug)]
pub(crate) struct RegisterMap {
    pub(super) kind: String,
    pub(super) base: AddressBase,
    pub(super) attributes: BTreeMap<String, Binding>,
    pub(super) controls: Vec<Control>,
    pub(super) feed: Option<Feed>,
    /// See [`offer`].
    offer: Option<Content>,
    /// The remote-control switches that must stay on when this twin returns to local control, because another twin
    /// needs them.
    pub(super) kept: Vec<Control>,
    /// The raw register values that other twins on the same Modbus unit have written for their desired values.
    pub(super) kept_contents: Vec<Content>,
    pub(super) promises: Promises,
    blocks: Vec<Block>,
    /// The registers of which only some bits are written.
    basis: Vec<Block>,
}

/// The registers of one attribute.
#[derive(Clone, Debug, Default)]
pub(super) struct Binding {
    pub(super) rules: Vec<Rule>,
    pub(super) targets: Vec<Target>,
}

/// A slot (the registers or bits that hold one number), and the raw value to write to it.
pub(super) type Content = (Slot, u64);

impl RegisterMap {
    pub(super) fn new(file: &File) -> anyhow::Result<Self> {
        let lacks = |key: &str, advice: &str| at(key)(format!("it is missing; {advice}"));
        let kind = file.kind.as_deref().ok_or_else(|| lacks("kind", "see `kvarter kind list`"))?;
        let base = file.address_base.ok_or_else(|| lacks("address_base", BASE_ADVICE))?;
        let defaults = Defaults { base, word_order: file.word_order, swap_bytes: file.swap_bytes };
        let mut attributes = BTreeMap::new();
        let mut promises: Vec<Promise> = Vec::new();
        for (name, rules) in &file.attributes {
            let binding = Binding::new(&rules.0, file, defaults).map_err(at(&format!("attributes.{name}")))?;
            if !binding.rules.is_empty() {
                promises.extend(Promise::of_rule(name, Supply::Polls, rules.0.iter().find_map(|keys| keys.optional)));
            }
            attributes.insert(name.clone(), binding);
        }
        if attributes.values().all(|binding| binding.rules.is_empty()) {
            return Err(at("attributes")("it needs one that is read, such as `flow: {input: 30001}`".to_owned()));
        }
        let no_down = DownKeys::default();
        let down = file.down.as_ref().unwrap_or(&no_down);
        let controls: Result<Vec<_>, String> = down.control.0.iter().map(|keys| Control::new(keys, defaults)).collect();
        let controls = controls.map_err(at("down.control"))?;
        let feed = match (&down.watchdog, &down.revert) {
            (Some(_), Some(_)) => return Err(at("down.revert")("choose `watchdog` or `revert`".to_owned())),
            (Some(keys), None) => Some(Feed::watchdog(keys, defaults).map_err(at("down.watchdog"))?),
            (None, Some(keys)) => Some(Feed::revert(keys, defaults).map_err(at("down.revert"))?),
            (None, None) => None,
        };
        let mut map = Self {
            kind: plain_kind(kind),
            base,
            attributes,
            controls,
            feed,
            offer: down.offered.as_ref().map(|keys| offer(keys, defaults)).transpose().map_err(at("down.offered"))?,
            kept: Vec::new(),
            kept_contents: Vec::new(),
            promises: promises.into(),
            blocks: Vec::new(),
            basis: Vec::new(),
        };
        map.check_hand_back()?;
        map.check_overlaps()?;
        map.blocks = map.plan_blocks(file.registers_max.unwrap_or(REGISTERS_MAX)).map_err(at("registers_max"))?;
        let bits = map.written_slots().into_iter().filter(|(_, slot)| slot.bits.is_some());
        map.basis = bits.map(|(_, slot)| slot.block()).collect();
        map.basis.sort();
        map.basis.dedup();
        Ok(map)
    }

    pub(in crate::modbus) fn reads(&self, attribute: &str) -> bool {
        self.attributes.get(attribute).is_some_and(|binding| !binding.rules.is_empty())
    }

    pub(in crate::modbus) fn shares_switch(&self, other: &Self) -> bool {
        self.controls.iter().any(|own| other.controls.iter().any(|control| control.slot == own.slot))
    }

    fn check_hand_back(&self) -> anyhow::Result<()> {
        if !self.controls.is_empty() || self.feed.is_some() {
            let cause = "no attribute is written: give one `down: {holding: …}`, or remove this";
            return if self.writes() { Ok(()) } else { Err(at("down")(cause.to_owned())) };
        }
        let Some(name) = self.without_release() else { return Ok(()) };
        let cause = "it is written, but there is no way to hand it back: give its `down` a `release`, or give the file \
                     `down.control`, `down.watchdog` or `down.revert`";
        Err(at(&format!("attributes.{name}"))(cause.to_owned()))
    }

    /// Returns an attribute that is written but has no `release` value, which would return it to local control, if
    /// there is such an attribute.
    pub(super) fn without_release(&self) -> Option<&String> {
        let is_stuck = |binding: &Binding| !binding.targets.is_empty() && binding.releases().next().is_none();
        self.attributes.iter().find(|(_, binding)| is_stuck(binding)).map(|(name, _)| name)
    }

    fn check_overlaps(&self) -> anyhow::Result<()> {
        let written = self.written_slots();
        if self.offer.is_some_and(|(offer, _)| written.iter().any(|(_, slot)| offer.overlaps(*slot))) {
            return Err(at("down.offered")("it must be a register or a bit that the connector only reads".to_owned()));
        }
        for (index, (key, slot)) in written.iter().enumerate() {
            if let Some((other, _)) = written[..index].iter().find(|(_, other)| slot.overlaps(*other)) {
                let register = self.base.name(slot.first);
                let is_timer = self.feed.and_then(Feed::slot) == Some(*slot);
                let advice = if is_timer { REPEAT_ADVICE } else { "check the `type` of each" };
                return Err(at(key)(format!("{register} is also written by `{other}`; {advice}")));
            }
        }
        Ok(())
    }

    /// Returns all slots that the mapping writes, each with its key in the file.
    pub(super) fn written_slots(&self) -> Vec<(String, Slot)> {
        let mut written = Vec::new();
        for (name, binding) in &self.attributes {
            written.extend(binding.targets.iter().map(|target| (format!("attributes.{name}"), target.slot)));
        }
        written.extend(self.controls.iter().map(|control| ("down.control".to_owned(), control.slot)));
        written.extend(self.feed.and_then(|feed| Some((format!("down.{}", feed.key()), feed.slot()?))));
        written
    }

    /// Returns the registers and bits that a poll reads. The register of the device's watchdog or revert timer changes
    /// by itself, so it is read only if its other bits must be preserved when it is written.
    pub(super) fn polled_slots(&self) -> Vec<Slot> {
        let mut slots = Vec::new();
        for binding in self.attributes.values() {
            slots.extend(binding.rules.iter().map(|rule| rule.slot));
            slots.extend(binding.targets.iter().filter(|target| target.is_read_back).map(|target| target.slot));
        }
        slots.extend(self.controls.iter().filter(|control| control.is_read_back).map(|control| control.slot));
        slots.extend(self.offer.map(|(slot, _)| slot));
        slots.extend(self.feed.and_then(Feed::slot).filter(|slot| slot.bits.is_some()));
        slots
    }

    fn plan_blocks(&self, count_max: u16) -> Result<Vec<Block>, String> {
        let values: Vec<_> = self.polled_slots().into_iter().map(Slot::block).collect();
        let widest = values.iter().map(|value| value.count).max().unwrap_or(1);
        if !(widest..=REGISTERS_MAX).contains(&count_max) {
            return Err(format!("it must be from {widest}, the registers of the largest value, to {REGISTERS_MAX}"));
        }
        Ok(merged(values, count_max))
    }

    /// Adopts the types and units of the kind's attributes. Call this before reporting or writing any value.
    pub(super) fn fit(&mut self, kind: &Kind) -> anyhow::Result<()> {
        for (name, binding) in &mut self.attributes {
            binding.fit(name, kind).map_err(at(&format!("attributes.{name}")))?;
        }
        Ok(())
    }

    pub(super) fn writes(&self) -> bool {
        self.attributes.values().any(|binding| !binding.targets.is_empty())
    }

    fn attributes_with(&self, is_wanted: impl Fn(&Target) -> bool) -> Vec<String> {
        let wanted = self.attributes.iter().filter(|(_, binding)| binding.targets.iter().any(&is_wanted));
        wanted.map(|(name, _)| name.clone()).collect()
    }

    fn written(&self, attribute: &str) -> Option<&Binding> {
        self.attributes.get(attribute).filter(|binding| !binding.targets.is_empty())
    }

    /// Returns what to write for a desired value, in order. The revert time (the device's timeout for falling back to
    /// local control) comes first, so that no value is ever in force without it.
    pub(super) fn contents(&self, attribute: &str, value: &Value) -> Result<Vec<Content>, Refusal> {
        let binding = self.written(attribute).ok_or_else(|| format!("the mapping has no `down` for {attribute}"))?;
        let mut values = Vec::new();
        for target in &binding.targets {
            let content = target.content(&to_json(value)).map_err(|cause| format!("{attribute}: {cause}"))?;
            values.push((target.slot, content));
        }
        let revert = self.feed.filter(|feed| feed.is_revert).and_then(|revert| revert.content(0));
        let taken = self.controls.iter().map(|control| control.write(control.take));
        Ok(revert.into_iter().chain(switches::take(taken, values)).collect())
    }

    /// Converts raw values, each for some registers or bits, to Modbus writes. Values that share a register are merged
    /// into one write, which takes the position of the last of them.
    fn encode(&self, contents: &[Content], registers: &Registers) -> Result<Vec<Write>, Refusal> {
        let mut registers = registers.clone();
        let mut writes: Vec<Write> = Vec::new();
        for (slot, content) in contents {
            let unread = || format!("{} was not read, so its other bits are not known", self.base.name(slot.first));
            let write = slot.write(*content, &registers).ok_or_else(unread)?;
            registers.insert(write.first, &write.words);
            writes.retain(|earlier| earlier.first != write.first);
            writes.push(write);
        }
        Ok(writes)
    }
}

impl Model<Registers> for RegisterMap {
    fn blocks(&self) -> &[Block] {
        &self.blocks
    }

    fn basis(&self) -> &[Block] {
        &self.basis
    }

    fn block_name(&self, block: Block) -> String {
        self.base.block_name(block)
    }

    fn readings(&self, registers: &Registers) -> Readings {
        let field = |(name, binding): (&String, &Binding)| {
            Some(Field { value: binding.read(registers)?, ..Field::new(name, Json::Null) })
        };
        Readings { fields: self.attributes.iter().filter_map(field).collect(), ..Readings::default() }
    }

    fn remote_signs(&self, registers: &Registers) -> Vec<RemoteSign> {
        let shown = |slot: Slot| registers.words(slot.block()).map(|words| slot.content(&words));
        let is_unreleased = |target: &Target| {
            target.is_read_back
                && shown(target.slot).zip(target.release).is_some_and(|(shown, release)| shown != release)
        };
        let own = self.controls.iter().filter(|control| control.is_read_back && !self.kept.contains(control));
        let switches: Vec<bool> = own.filter_map(|control| Some(shown(control.slot)? == control.take)).collect();
        RemoteSign::of_mapping(&switches, self.attributes_with(|_| true), self.attributes_with(is_unreleased))
    }

    fn take(&self, attribute: &str, value: &Value, registers: &Registers) -> Result<Vec<Write>, Refusal> {
        let mut contents = self.contents(attribute, value)?;
        sort_signed_writes(&mut contents, &self.attributes[attribute].targets, registers);
        self.encode(&contents, registers)
    }

    fn take_without_switches(
        &self,
        attribute: &str,
        value: &Value,
        registers: &Registers,
    ) -> Result<Vec<Write>, Refusal> {
        let mut contents = self.contents(attribute, value)?;
        contents.retain(|(slot, _)| self.controls.iter().all(|control| control.slot != *slot));
        sort_signed_writes(&mut contents, &self.attributes[attribute].targets, registers);
        self.encode(&contents, registers)
    }

    fn has_offer(&self) -> bool {
        self.offer.is_some()
    }

    fn is_offered(&self, registers: &Registers) -> Option<bool> {
        let (slot, content) = self.offer?;
        Some(slot.content(&registers.words(slot.block())?) == content)
    }

    fn written_attributes(&self) -> Vec<String> {
        self.attributes_with(|_| true)
    }

    fn has_about(&self, attribute: &str, value: &Value, registers: &Registers, is_close: Closeness) -> bool {
        let (Some(binding), Ok(contents)) = (self.written(attribute), self.contents(attribute, value)) else {
            return false;
        };
        contents.into_iter().all(|(slot, wanted)| {
            let Some(words) = registers.words(slot.block()) else { return true };
            let shown = slot.content(&words);
            shown == wanted || binding.targets.iter().any(|it| it.slot == slot && it.is_about(shown, wanted, is_close))
        })
    }

    fn release(&self, attribute: &str, held: &Held, registers: &Registers) -> Result<Vec<Write>, Refusal> {
        let Some(binding) = self.written(attribute) else { return Ok(Vec::new()) };
        let unneeded = self.controls.iter().filter(|control| !self.kept.contains(control));
        let released = unneeded.map(|control| control.write(control.release));
        let still_held = held.keys().find(|other| *other != attribute && self.written(other).is_some());
        let contents = switches::release(attribute, released, binding.releases().collect(), still_held)?;
        self.encode(&contents, &self.with_kept_bits(registers))
    }

    fn timer(&self) -> Option<Timer> {
        self.feed.map(|feed| feed.timer)
    }

    fn feed(&self, held: &Held, beat: u16, registers: &Registers) -> Vec<Write> {
        let contents = match self.feed {
            None => Vec::new(),
            Some(feed) if feed.is_revert => {
                held.iter().filter_map(|(attribute, value)| self.contents(attribute, value).ok()).flatten().collect()
            }
            Some(feed) => Vec::from_iter(feed.content(beat)),
        };
        // Ignoring the error is safe: a timer that is not fed expires, which returns the device to local control.
        self.encode(&contents, registers).unwrap_or_default()
    }
}

impl Binding {
    fn new(rules: &[RuleKeys], file: &File, defaults: Defaults) -> Result<Self, String> {
        let mut binding = Self::default();
        for keys in rules {
            if keys.slot().has_address() || keys.down.0.is_empty() || keys.direction.is_some() {
                if binding.rules.last().is_some_and(|rule| !rule.may_pass()) {
                    return Err("each rule but the last needs `values`, and no `else`".to_owned());
                }
                binding.rules.push(Rule::new(keys, defaults, &file.missing)?);
            }
            for target in &keys.down.0 {
                binding.targets.push(Target::new(target, keys, defaults).map_err(|cause| format!("down: {cause}"))?);
            }
        }
        if binding.rules.last().is_some_and(|rule| rule.direction.is_some()) {
            return Err("a rule with `direction` must be followed by one that reads the number".to_owned());
        }
        let parts: Vec<_> = binding.targets.iter().filter_map(|target| target.part).collect();
        check_parts(&parts, binding.targets.iter().any(|target| target.direction.is_some()))?;
        Ok(binding)
    }

    fn fit(&mut self, name: &str, kind: &Kind) -> Result<(), String> {
        let attribute = mapped_attribute(kind, name, !self.targets.is_empty())?;
        self.rules.iter_mut().try_for_each(|rule| rule.fit(attribute))?;
        self.targets.iter_mut().try_for_each(|target| target.fit(attribute)).map_err(|cause| format!("down: {cause}"))
    }

    /// Reads the attribute's value. Returns `None` if a required register was not read or contains a "no value" marker.
    fn read(&self, registers: &Registers) -> Option<Result<Json, Refusal>> {
        let mut unlisted = None;
        let mut sign: Option<f64> = None;
        for rule in &self.rules {
            match rule.read(&registers.words(rule.slot.block())?) {
                Reading::Value(value) => {
                    let Some(sign) = sign else { return Some(Ok(value)) };
                    return rounded(sign * value.as_f64()?.abs()).map(Ok);
                }
                Reading::Sign(read) => sign = Some(read),
                Reading::Unlisted(number) if rule.direction.is_some() => {
                    return Some(Err(format!("the mapping's `direction` lacks {number}")));
                }
                Reading::Missing => return None,
                Reading::Unlisted(number) => unlisted = Some(number),
            }
        }
        unlisted.map(|number| Err(format!("the mapping's `values` lack {number}; add it, or `else`")))
    }

    /// Returns the raw values that hand this attribute back to the device's local control, in the order of its targets.
    pub(super) fn releases(&self) -> impl Iterator<Item = Content> {
        self.targets.iter().filter_map(|target| Some((target.slot, target.release?)))
    }
}
