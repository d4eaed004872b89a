//! Where a number is in a device's registers, and how it is encoded there. Pure.
//!
//! A *slot* is the registers or bits that hold one number. Its *content* is the value of those bits, with the least
//! significant at bit 0, regardless of the word and byte order on the wire.

use std::fmt;
use std::ops::RangeInclusive;

use serde::Deserialize;
use serde_json::Value as Json;

use super::address::{AddressBase, hexadecimal, integer};
use super::file::SlotKeys;
use crate::modbus::register::{Block, Register, Registers, Table, Write};
use crate::observation::{is_same_name, quoted};
use crate::values::boolean;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub(super) enum Type {
    U16,
    I16,
    U32,
    I32,
    U64,
    I64,
    F32,
    F64,
}

impl TryFrom<String> for Type {
    type Error = String;

    /// Parses the name of a type. `int` and `long` are refused, because vendors disagree on their sizes.
    fn try_from(name: String) -> Result<Self, String> {
        match name.trim().to_ascii_lowercase().as_str() {
            "u16" | "uint16" | "word" => Ok(Self::U16),
            "i16" | "s16" | "int16" | "sint16" => Ok(Self::I16),
            "u32" | "uint32" | "dword" | "udint" => Ok(Self::U32),
            "i32" | "s32" | "int32" | "sint32" | "dint" => Ok(Self::I32),
            "u64" | "uint64" => Ok(Self::U64),
            "i64" | "s64" | "int64" | "sint64" => Ok(Self::I64),
            "f32" | "float32" | "float" | "real" => Ok(Self::F32),
            "f64" | "float64" | "double" | "lreal" => Ok(Self::F64),
            _ => Err(format!("{} is no `type`: write u16, i16, u32, i32, u64, i64, f32 or f64", quoted(&name))),
        }
    }
}

impl Type {
    pub(super) fn words(self) -> u16 {
        match self {
            Self::U16 | Self::I16 => 1,
            Self::U32 | Self::I32 | Self::F32 => 2,
            Self::U64 | Self::I64 | Self::F64 => 4,
        }
    }

    pub(super) fn is_float(self) -> bool {
        matches!(self, Self::F32 | Self::F64)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(super) enum WordOrder {
    HighFirst,
    LowFirst,
}

impl TryFrom<String> for WordOrder {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let order = [Self::HighFirst, Self::LowFirst].into_iter().find(|it| is_same_name(&it.to_string(), &name));
        order
            .ok_or_else(|| format!("{} is no `word_order`: write high_first (ABCD) or low_first (CDAB)", quoted(&name)))
    }
}

impl fmt::Display for WordOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::HighFirst { "high_first" } else { "low_first" })
    }
}

impl WordOrder {
    pub(super) fn other(self) -> Self {
        if self == Self::HighFirst { Self::LowFirst } else { Self::HighFirst }
    }
}

/// The settings of a mapping file that apply to all its registers.
#[derive(Clone, Copy)]
pub(super) struct Defaults {
    pub(super) base: AddressBase,
    pub(super) word_order: Option<WordOrder>,
    pub(super) swap_bytes: bool,
}

/// Adjacent bits of an integer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Bits {
    pub(super) lowest: u16,
    pub(super) count: u16,
}

impl Bits {
    /// Parses a single bit such as `3`, or a range such as `4..7`.
    fn parse(written: &str, of: Type) -> Result<Self, String> {
        let (from, to) = written.split_once("..").or_else(|| written.split_once('-')).unwrap_or((written, written));
        let width = 16 * of.words();
        let index = |text: &str| text.trim().parse::<u16>().ok().filter(|index| *index < width);
        let (Some(from), Some(to)) = (index(from), index(to)) else {
            return Err(format!("{} is no bit from 0 to {}, and no range such as 4..7", quoted(written), width - 1));
        };
        Ok(Self { lowest: from.min(to), count: from.abs_diff(to) + 1 })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Slot {
    pub(super) first: Register,
    pub(super) r#type: Type,
    pub(super) word_order: WordOrder,
    pub(super) swap_bytes: bool,
    /// The bits that the slot covers, or `None` for the whole registers.
    pub(super) bits: Option<Bits>,
}

impl Slot {
    pub(super) fn new(keys: SlotKeys<'_>, defaults: Defaults) -> Result<Self, String> {
        let mut addresses = keys.addresses.into_iter().filter_map(|(table, written)| Some((table, written?)));
        let (Some((table, written)), None) = (addresses.next(), addresses.next()) else {
            return Err("it needs exactly one of `holding`, `input`, `coil` and `discrete`".to_owned());
        };
        let first = defaults.base.register(table, written)?;
        let r#type = keys.r#type.unwrap_or(Type::U16);
        let bits = keys.bit.or(keys.bits).map(|written| Bits::parse(written, r#type)).transpose()?;
        let word_order = keys.word_order.or(defaults.word_order);
        let is_register = matches!(table, Table::Input | Table::Holding);
        let slot = Self {
            first,
            r#type,
            word_order: word_order.unwrap_or(WordOrder::HighFirst),
            swap_bytes: is_register && keys.swap_bytes.unwrap_or(defaults.swap_bytes),
            bits,
        };
        let fault = if !is_register && (r#type != Type::U16 || bits.is_some()) {
            "a coil or a discrete input has no `type` and no bits"
        } else if keys.bit.is_some() && keys.bits.is_some() {
            "it has both `bit` and `bits`"
        } else if bits.is_some() && r#type.is_float() {
            "only integers have bits"
        } else if r#type.words() > 1 && word_order.is_none() {
            "it has several registers, so set `word_order` to high_first or low_first; `kvarter connect modbus read` \
             shows what each gives"
        } else if !slot.fits_address_space() {
            "it ends after the last register"
        } else {
            return Ok(slot);
        };
        Err(fault.to_owned())
    }

    pub(super) fn block(self) -> Block {
        Block { first: self.first, count: self.r#type.words() }
    }

    pub(super) fn fits_address_space(self) -> bool {
        self.first.address.checked_add(self.r#type.words() - 1).is_some()
    }

    /// Returns the slot widened to all bits of its registers.
    pub(super) fn whole(self) -> Self {
        Self { bits: None, ..self }
    }

    pub(super) fn is_bit(self) -> bool {
        self.width() == 1
    }

    pub(super) fn overlaps(self, other: Self) -> bool {
        if self.whole() == other.whole() {
            self.mask() & other.mask() != 0
        } else {
            self.block().overlaps(other.block())
        }
    }

    /// Returns the width of the slot in bits.
    fn width(self) -> u16 {
        match (self.first.table, self.bits) {
            (Table::Coil | Table::Discrete, _) => 1,
            (_, Some(bits)) => bits.count,
            (_, None) => 16 * self.r#type.words(),
        }
    }

    pub(super) fn content_max(self) -> u64 {
        u64::MAX >> (64 - self.width())
    }

    fn shift(self) -> u16 {
        self.bits.map_or(0, |bits| bits.lowest)
    }

    fn mask(self) -> u64 {
        self.content_max() << self.shift()
    }

    /// Returns the range of numbers that an integer slot can hold.
    fn integers(self) -> RangeInclusive<i128> {
        let max = i128::from(self.content_max());
        let is_signed = self.bits.is_none() && matches!(self.r#type, Type::I16 | Type::I32 | Type::I64);
        if is_signed { -(max / 2) - 1..=max / 2 } else { 0..=max }
    }

    /// Converts words from the order on the wire to big-endian order, or back.
    fn reordered(self, mut words: Vec<u16>) -> Vec<u16> {
        if self.word_order == WordOrder::LowFirst {
            words.reverse();
        }
        if self.swap_bytes { words.into_iter().map(u16::swap_bytes).collect() } else { words }
    }

    /// Extracts the slot's content from the `words` of its registers.
    pub(super) fn content(self, words: &[u16]) -> u64 {
        let whole = self.reordered(words.to_vec()).into_iter().fold(0_u64, |high, word| (high << 16) | u64::from(word));
        (whole & self.mask()) >> self.shift()
    }

    /// Builds the write that sets the slot to `content`. Returns `None` if other bits of its registers must be
    /// preserved and are missing from `registers`.
    pub(super) fn write(self, content: u64, registers: &Registers) -> Option<Write> {
        let before = if self.bits.is_some() { self.whole().content(&registers.words(self.block())?) } else { 0 };
        let bytes = ((before & !self.mask()) | (content << self.shift())).to_be_bytes();
        let own_bytes = &bytes[bytes.len() - 2 * usize::from(self.r#type.words())..];
        let words = own_bytes.chunks(2).map(|pair| u16::from_be_bytes([pair[0], pair[1]])).collect();
        Some(Write { first: self.first, words: self.reordered(words) })
    }

    pub(super) fn decode(self, content: u64) -> f64 {
        match self.r#type {
            // Convert through the shortest decimal form, so that 0.1 does not become 0.100000001.
            Type::F32 => {
                let bits = u32::try_from(content).expect("a content fits its slot");
                f32::from_bits(bits).to_string().parse().expect("a float's own digits")
            }
            Type::F64 => f64::from_bits(content),
            _ if self.integers().contains(&i128::from(content)) => content as f64,
            _ => (i128::from(content) - i128::from(self.content_max()) - 1) as f64,
        }
    }

    /// Encodes `number` as raw register bits, rounded to the nearest value of this type. Returns `None` if it does not
    /// fit.
    #[expect(clippy::cast_possible_truncation, reason = "the casts saturate, and their results are checked")]
    pub(super) fn encode(self, number: f64) -> Option<u64> {
        match self.r#type {
            _ if !number.is_finite() => None,
            Type::F32 => (number as f32).is_finite().then(|| (number as f32).to_bits().into()),
            Type::F64 => Some(number.to_bits()),
            _ => self.encode_integer(number.round() as i128),
        }
    }

    fn encode_integer(self, integer: i128) -> Option<u64> {
        let content = u64::try_from(integer & i128::from(self.content_max())).ok()?;
        self.integers().contains(&integer).then_some(content)
    }

    /// Parses a raw register value from a mapping file, written as a number or as a bit pattern. An `i16` therefore
    /// accepts both -1 and 0xFFFF.
    pub(super) fn literal(self, written: &str) -> Result<u64, String> {
        let as_bits = |bits: i128| u64::try_from(bits).ok().filter(|bits| *bits <= self.content_max());
        let content = match hexadecimal(written) {
            Some(bits) => as_bits(bits.into()),
            None if self.r#type.is_float() => written.trim().parse::<f64>().ok().and_then(|number| {
                let nan = if self.r#type == Type::F32 { f32::NAN.to_bits().into() } else { f64::NAN.to_bits() };
                if number.is_nan() { Some(nan) } else { self.encode(number) }
            }),
            None => {
                let switch = || boolean(&Json::from(written)).map(i128::from);
                integer(written).or_else(switch).and_then(|it| self.encode_integer(it).or_else(|| as_bits(it)))
            }
        };
        content.ok_or_else(|| format!("{} does not fit: {}", quoted(written), self.capacity()))
    }

    /// Describes what the slot can hold, for error messages.
    pub(super) fn capacity(self) -> String {
        if self.r#type.is_float() {
            return format!("the register holds a float of {} bits", self.width());
        }
        format!("the register holds whole numbers from {} to {}", self.integers().start(), self.integers().end())
    }
}
