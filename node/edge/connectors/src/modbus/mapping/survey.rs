//! What `kvarter connect modbus read` shows of a mapping's registers, and what looks wrong in them. Pure.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Attribute, Kind, ValueType};
use kvarter_conventions::unit_symbol;
use serde_json::Value as Json;

use super::address::end;
use super::down::{Feed, Signal, Target};
use super::register_map::{Binding, RegisterMap};
use super::rule::{Reading, Rule};
use super::slot::Slot;
use crate::modbus::line::LineError;
use crate::modbus::register::{Block, Table};
use crate::plant::model::Model as _;
use crate::values::text;

/// The plausible magnitudes of a measured float other than 0. A float that is assembled from the wrong words often lies
/// outside this range.
const FLOAT_SIZES: std::ops::Range<f64> = 1e-6..1e12;

pub(in crate::modbus) type Replies = BTreeMap<Block, Result<Vec<u16>, LineError>>;

#[derive(Debug, Default)]
pub(in crate::modbus) struct Survey {
    /// One table row for each value that the mapping reads: attribute, register, raw content, decoded value, the value
    /// if the words were swapped, and the value if the register number were off by one.
    pub(in crate::modbus) readings: Vec<[String; 6]>,
    /// For each written register: its purpose, name and raw content, and what is written to it to take remote control
    /// and to return to local control.
    pub(in crate::modbus) writes: Vec<[String; 5]>,
    pub(in crate::modbus) warnings: Vec<String>,
}

struct Surveyor<'a> {
    map: &'a RegisterMap,
    replies: &'a Replies,
    survey: Survey,
}

/// The result of decoding one value from a Modbus reply, as the mapping describes it.
struct RuleOutcome {
    shown: String,
    /// Whether the result is evidence for this encoding: it has a value, and the registers are not all zero, which
    /// would suit any encoding.
    is_conclusive: bool,
    /// What looks wrong with the value, worded to follow the attribute's name in a warning.
    doubt: Option<String>,
}

impl RegisterMap {
    /// Returns the blocks of registers to read when diagnosing a mapping: those of a normal poll, each value on its
    /// own, and each value one register off, in case the vendor counts from 1 instead of 0 or the reverse.
    pub(in crate::modbus) fn survey_blocks(&self) -> Vec<Block> {
        let rules = self.attributes.values().flat_map(|binding| &binding.rules);
        let neighbours = rules.filter_map(|rule| self.neighbour(rule.slot));
        let slots = self.polled_slots().into_iter().chain(self.feed.and_then(Feed::slot)).chain(neighbours);
        let alone: BTreeSet<_> = slots.map(Slot::block).filter(|block| !self.blocks().contains(block)).collect();
        self.blocks().iter().copied().chain(alone).collect()
    }

    /// Builds the survey from the `replies`. Without a `kind`, values stay in the mapping's units, and their ranges are
    /// not checked.
    pub(in crate::modbus) fn survey(&self, kind: Option<&Kind>, replies: &Replies) -> Survey {
        let mut surveyor = Surveyor { map: self, replies, survey: Survey::default() };
        for (name, binding) in &self.attributes {
            let attribute = kind.and_then(|kind| kind.attributes.iter().find(|attribute| attribute.name == *name));
            surveyor.add_attribute(name, binding, attribute);
        }
        surveyor.add_hand_back();
        surveyor.check_blocks();
        surveyor.survey
    }

    fn neighbour(&self, slot: Slot) -> Option<Slot> {
        Some(Slot { first: self.base.neighbour(slot.first)?, ..slot })
            .filter(|neighbour| neighbour.fits_address_space())
    }
}

impl Surveyor<'_> {
    fn add_attribute(&mut self, name: &str, binding: &Binding, attribute: Option<&Attribute>) {
        for (index, rule) in binding.rules.iter().enumerate() {
            self.add_rule(name, rule, attribute, index + 1 == binding.rules.len());
        }
        for target in &binding.targets {
            let released = target.release.map(|content| target.slot.decode(content).to_string());
            self.add_write(name, target.slot, held(target, attribute), released.unwrap_or_default());
        }
        let is_number = attribute.is_some_and(|attribute| attribute.r#type() == ValueType::Number);
        let reads_only_bits = !binding.rules.is_empty() && binding.rules.iter().all(|rule| rule.slot.is_bit());
        if is_number && reads_only_bits && !binding.targets.is_empty() {
            self.survey.warnings.push(format!(
                "{name} is reported only as on or off, so a service that orders another value takes the device for \
                 one that ignores it. Leave out the register that is read, and keep `down`"
            ));
        }
    }

    fn add_rule(&mut self, name: &str, rule: &Rule, attribute: Option<&Attribute>, is_last: bool) {
        let outcome = |slot: Slot| self.outcome(&rule.with_slot(slot), attribute, is_last);
        let RuleOutcome { shown, doubt, .. } = outcome(rule.slot);
        let word_order = rule.slot.word_order.other();
        let reordered = (rule.slot.r#type.words() > 1).then(|| outcome(Slot { word_order, ..rule.slot }));
        let moved = self.map.neighbour(rule.slot).map(outcome);
        if let Some(doubt) = doubt {
            let remedy = |key: String, other: Option<&RuleOutcome>| {
                let plausible = other.filter(|other| other.is_conclusive && other.doubt.is_none());
                plausible.map(|other| format!(". With `{key}`, it is {}", other.shown)).unwrap_or_default()
            };
            let by_order = remedy(format!("word_order: {word_order}"), reordered.as_ref());
            let by_base = remedy(format!("address_base: {}", self.map.base.other()), moved.as_ref());
            self.survey.warnings.push(format!("{name} {doubt}{by_order}{by_base}"));
        }
        let [reordered, moved] = [reordered, moved].map(|other| other.map(|it| it.shown).unwrap_or_default());
        let row = [name.to_owned(), self.register(rule.slot), self.raw(rule.slot), shown, reordered, moved];
        self.survey.readings.push(row);
    }

    fn outcome(&self, rule: &Rule, attribute: Option<&Attribute>, is_last: bool) -> RuleOutcome {
        let without_value = |shown: &str, doubt| RuleOutcome { shown: shown.to_owned(), is_conclusive: false, doubt };
        let words = match &self.replies[&rule.slot.block()] {
            Ok(words) => words,
            Err(error) => return without_value(failure(error), Some(self.unread(rule.slot, error))),
        };
        let value = match rule.read(words) {
            Reading::Value(value) => value,
            Reading::Sign(sign) => return without_value(&format!("sign {sign}"), None),
            Reading::Unlisted(number) if rule.direction.is_some() => {
                return without_value(
                    "no direction",
                    Some(format!("has the direction {number}, which its rule lacks")),
                );
            }
            Reading::Missing => return without_value("missing", Some("has no value now".to_owned())),
            Reading::Unlisted(number) => {
                let doubt = is_last.then(|| format!("is {number}, which its `values` lack"));
                return without_value("not in values", doubt);
            }
        };
        let unit = attribute.map_or(rule.scale.unit.as_deref().unwrap_or_default(), |it| unit_symbol(&it.unit));
        let content = rule.slot.content(words);
        let number = rule.slot.decode(content);
        if rule.slot.r#type.is_float() && number != 0.0 && !FLOAT_SIZES.contains(&number.abs()) {
            let doubt = Some(format!("is the float {number:.1e}, which is no measurement"));
            return RuleOutcome { shown: format!("{number:.1e}"), is_conclusive: true, doubt };
        }
        let shown = with_unit(&value, unit);
        let has_empty_low_word = !rule.slot.r#type.is_float() && content != 0 && content.trailing_zeros() >= 16;
        let doubt = match attribute.and_then(|attribute| passed_bound(&value, attribute)) {
            Some(bound) => Some(format!("is {shown}, which is {bound}: check `type`, `factor`, `unit` and `missing`")),
            None => has_empty_low_word.then(|| format!("is {shown}, and its low word is 0, which is rare")),
        };
        RuleOutcome { shown, is_conclusive: content != 0, doubt }
    }

    fn unread(&self, slot: Slot, error: &LineError) -> String {
        if matches!(error, LineError::Timeout(_)) {
            return format!("timed out at {}: {error}", self.register(slot));
        }
        let advice = if self.map.base.ignores_table_digit(slot.first) {
            "such numbers usually need `address_base: 40001`"
        } else {
            "check its number and its table"
        };
        format!("cannot be read at {}: {error}; {advice}", self.register(slot))
    }

    fn add_hand_back(&mut self) {
        let map = self.map;
        for control in &map.controls {
            let [taken, released] = [control.take, control.release].map(|it| control.slot.decode(it).to_string());
            self.add_write("control", control.slot, taken, released);
        }
        match map.feed {
            Some(feed) => self.add_feed(feed),
            None if map.writes() => self.survey.warnings.push(
                "without `down.watchdog` or `down.revert`, the device keeps its last order if the connector is killed"
                    .to_owned(),
            ),
            None => {}
        }
    }

    fn add_feed(&mut self, feed: Feed) {
        let every = format!("every {} s", (feed.timer.interval.as_secs_f64() * 10.0).round() / 10.0);
        let Some((slot, signal)) = feed.register else {
            let row = [feed.key(), "those above", "", &format!("again {every}"), ""].map(str::to_owned);
            return self.survey.writes.push(row);
        };
        let content = match signal {
            Signal::Counter => "a counter".to_owned(),
            Signal::Toggle => "1 and 0 in turn".to_owned(),
            Signal::Fixed(content) => slot.decode(content).to_string(),
        };
        self.add_write(feed.key(), slot, format!("{content} {every}"), String::new());
    }

    fn add_write(&mut self, purpose: &str, slot: Slot, held: String, released: String) {
        if let Some(Err(error)) = self.replies.get(&slot.block())
            && self.map.polled_slots().contains(&slot)
        {
            let warning =
                format!("{purpose} {}. If it can only be written, set `read_back: false`", self.unread(slot, error));
            self.survey.warnings.push(warning);
        }
        let row = [purpose.to_owned(), self.register(slot), self.raw(slot), held, released];
        self.survey.writes.push(row);
    }

    /// Finds the blocks that fail although each of their values can be read.
    fn check_blocks(&mut self) {
        let map = self.map;
        let values: Vec<_> = map.polled_slots().into_iter().map(Slot::block).collect();
        for block in map.blocks() {
            let Err(error) = &self.replies[block] else { continue };
            let is_within = |value: &&Block| {
                value.first.table == block.first.table && value.first >= block.first && end(**value) <= end(*block)
            };
            if values.iter().filter(is_within).all(|value| self.replies[value].is_ok()) {
                let first = map.base.name(block.first);
                self.survey.warnings.push(format!(
                    "the {} registers from {first} cannot be read together: {error}. Set a lower `registers_max`",
                    block.count
                ));
            }
        }
    }

    fn register(&self, slot: Slot) -> String {
        let name = self.map.base.name(slot.first);
        match slot.bits {
            None => name,
            Some(bits) if bits.count == 1 => format!("{name} bit {}", bits.lowest),
            Some(bits) => format!("{name} bits {}..{}", bits.lowest, bits.lowest + bits.count - 1),
        }
    }

    fn raw(&self, slot: Slot) -> String {
        let is_register = matches!(slot.first.table, Table::Input | Table::Holding);
        let shown = |word: &u16| if is_register { format!("0x{word:04X}") } else { word.to_string() };
        match self.replies.get(&slot.block()) {
            Some(Ok(words)) => words.iter().map(shown).collect::<Vec<_>>().join(" "),
            Some(Err(error)) => failure(error).to_owned(),
            None => "not read".to_owned(),
        }
    }
}

fn failure(error: &LineError) -> &'static str {
    if matches!(error, LineError::Exception(_)) { "refused" } else { "no answer" }
}

fn with_unit(value: &Json, unit: &str) -> String {
    format!("{} {unit}", text(value).unwrap_or_default()).trim_end().to_owned()
}

fn passed_bound(value: &Json, attribute: &Attribute) -> Option<String> {
    let number = value.as_f64()?;
    let below = attribute.minimum.filter(|minimum| number < *minimum).map(|minimum| format!("below {minimum}"));
    below.or_else(|| attribute.maximum.filter(|maximum| number > *maximum).map(|maximum| format!("above {maximum}")))
}

/// Describes what is written to the register of a desired value: its lookup table, a fixed number, or an example of its
/// scaling.
fn held(target: &Target, attribute: Option<&Attribute>) -> String {
    let unit = attribute.map_or("", |attribute| unit_symbol(&attribute.unit));
    let row = |content: u64, value: &Json| format!("{} for {}", target.slot.decode(content), with_unit(value, unit));
    let mut rows: Vec<_> = target.values.iter().map(|(content, value)| row(*content, value)).collect();
    match target.take.map(|content| target.slot.decode(content)) {
        Some(number) if rows.is_empty() => rows.push(number.to_string()),
        Some(number) => rows.push(format!("else {number}")),
        None if rows.is_empty() => {
            let size = if unit == "%" { 100 } else { 1 };
            let examples = if target.splits_sign() { vec![size, 0, -size] } else { vec![size] };
            for example in examples.into_iter().map(Json::from) {
                rows.push(target.content(&example).map_or_else(|refusal| refusal, |content| row(content, &example)));
            }
        }
        None => {}
    }
    rows.join(", ")
}
