//! Finds, reads and encodes the points of SunSpec models. Pure.
//!
//! Offsets count from the first register after a model's id and length. The offsets and types in the neighbouring
//! modules follow the SunSpec Alliance's model definitions, as shipped in pysunspec2 1.3.7.

use kvarter_kit::whole;

use super::{Maker, solaredge};
use crate::modbus::register::{Block, Register, Registers, Table, Write};
use crate::plant::image::Image as _;

/// Maximum number of registers that Modbus can read with one request.
const REGISTERS_MAX: u16 = 125;

/// For each polled model: its id, the number of leading registers that contain the points in use, and the length of its
/// repeating group, if any. A value is read in the same request as its scale factor, unless the model has many groups.
const SHAPES: [(u16, u16, Option<u16>); 15] = [
    (101, 37, None),
    (111, 47, None),
    (120, 25, None),
    (121, 21, None),
    (123, 8, None),
    (124, 24, None),
    (160, 8, Some(20)),
    (201, 53, None),
    (211, 68, None),
    (701, 121, None),
    (702, 44, None),
    (704, 54, None),
    (713, 7, None),
    (714, 18, Some(25)),
    (802, 62, None),
];

/// The scale factor `WMaxLimPct_SF`, which is read with a separate request. Some SMA inverters refuse a read that
/// includes the reactive power points before it (victronenergy/dbus-fronius, commit 45acd40).
const LIMIT_SCALE: Point = plain(123, 21, Type::I16);

/// The location of one SunSpec model in a device's registers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Section {
    pub(super) id: u16,
    /// Address of the model's first point. Adding `length` to it never overflows.
    pub(super) address: u16,
    pub(super) length: u16,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Type {
    /// An unsigned 16-bit number. Also used for enums and bit fields.
    U16,
    I16,
    U32,
    I32,
    U64,
    /// A counter, which is 0 if it is not implemented.
    Acc32,
    F32,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Point {
    /// The id of the point's model. If several models share a layout, this is the lowest of their ids.
    pub(super) model: u16,
    offset: u16,
    r#type: Type,
    /// The offset of the point's scale factor, if it has one.
    scale: Option<u16>,
}

/// What one poll has read of a device.
#[derive(Clone, Copy)]
pub(super) struct Poll<'a> {
    pub(super) sections: &'a [Section],
    pub(super) registers: &'a Registers,
    pub(super) maker: Maker,
}

pub(super) const fn plain(model: u16, offset: u16, r#type: Type) -> Point {
    Point { model, offset, r#type, scale: None }
}

pub(super) const fn scaled(model: u16, offset: u16, r#type: Type, scale: u16) -> Point {
    Point { model, offset, r#type, scale: Some(scale) }
}

pub(super) fn holding(address: u16, count: u16) -> Block {
    Block { first: Register { table: Table::Holding, address }, count }
}

/// The first section with the layout of `model`.
pub(super) fn find(sections: &[Section], model: u16) -> Option<Section> {
    sections.iter().copied().find(|section| section.model() == model)
}

/// Decodes a SunSpec string, which is padded with zeros or spaces.
pub(super) fn text(words: &[u16]) -> String {
    let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_be_bytes()).take_while(|byte| *byte != 0).collect();
    String::from_utf8_lossy(&bytes).replace(char::is_control, " ").trim().to_owned()
}

impl Section {
    /// Returns the id that stands for this section's layout. The models for one, two and three phases share a layout.
    pub(super) fn model(self) -> u16 {
        match self.id {
            102 | 103 => 101,
            112 | 113 => 111,
            202..=204 => 201,
            212..=214 => 211,
            id => id,
        }
    }

    fn shape(self) -> (u16, Option<u16>) {
        let known = SHAPES.into_iter().find(|(model, ..)| *model == self.model());
        known.map_or((0, None), |(_, head, group)| (head, group))
    }

    /// Returns the offsets of the model's repeating groups.
    fn groups(self) -> Vec<u16> {
        let (head, Some(group)) = self.shape() else { return Vec::new() };
        (0..self.length.saturating_sub(head) / group).map(|index| head + index * group).collect()
    }

    /// Returns the two registers that hold the model's id and length.
    pub(super) fn header(self) -> Block {
        holding(self.address - 2, 2)
    }

    /// Returns the blocks that poll this model, including its header. A repeating group is never split, because devices
    /// refuse to read part of a point.
    pub(super) fn blocks(self) -> Vec<Block> {
        if self.id == solaredge::BATTERY {
            return solaredge::blocks(self.address);
        }
        let (head, group) = self.shape();
        let group = group.unwrap_or(0);
        let header = self.header();
        let mut blocks = vec![Block { count: header.count + head.min(self.length), ..header }];
        for offset in self.groups() {
            match blocks.last_mut() {
                Some(last) if last.count + group <= REGISTERS_MAX => last.count += group,
                _ => blocks.push(holding(self.address + offset, group)),
            }
        }
        if self.id == LIMIT_SCALE.model && LIMIT_SCALE.offset < self.length {
            blocks.push(holding(self.address + LIMIT_SCALE.offset, 1));
        }
        blocks
    }
}

impl Type {
    fn count(self) -> u16 {
        match self {
            Self::U16 | Self::I16 => 1,
            Self::U32 | Self::I32 | Self::Acc32 | Self::F32 => 2,
            Self::U64 => 4,
        }
    }

    /// Decodes the registers of a point. Returns `None` if they contain the "not implemented" marker.
    fn decode(self, words: &[u16]) -> Option<f64> {
        let bits = words.iter().fold(0, |bits: u64, word| (bits << 16) | u64::from(*word));
        match (self, bits) {
            (Self::U16, 0xFFFF)
            | (Self::I16, 0x8000)
            | (Self::U32, 0xFFFF_FFFF)
            | (Self::I32, 0x8000_0000)
            | (Self::U64, u64::MAX)
            | (Self::Acc32, 0 | 0xFFFF_FFFF) => None,
            (Self::U16 | Self::U32 | Self::U64 | Self::Acc32, _) => Some(bits as f64),
            (Self::I16, _) => Some(u16::try_from(bits).ok()?.cast_signed().into()),
            (Self::I32, _) => Some(u32::try_from(bits).ok()?.cast_signed().into()),
            (Self::F32, _) => {
                let number = f32::from_bits(u32::try_from(bits).ok()?);
                number.is_finite().then_some(number.into())
            }
        }
    }

    /// Encodes `number` as registers. Returns `None` if it does not fit, or for a type that no control uses.
    fn encode(self, number: i64) -> Option<Vec<u16>> {
        let bytes = match self {
            Self::U16 => u16::try_from(number).ok()?.to_be_bytes().to_vec(),
            Self::I16 => i16::try_from(number).ok()?.to_be_bytes().to_vec(),
            Self::U32 => u32::try_from(number).ok()?.to_be_bytes().to_vec(),
            Self::I32 => i32::try_from(number).ok()?.to_be_bytes().to_vec(),
            Self::U64 | Self::Acc32 | Self::F32 => return None,
        };
        Some(bytes.as_chunks::<2>().0.iter().map(|pair| u16::from_be_bytes(*pair)).collect())
    }
}

impl Point {
    /// Returns this point within the repeating group at `offset`. The scale factor's offset stays the same, because
    /// scale factors are outside the groups.
    pub(super) fn in_group(self, offset: u16) -> Self {
        Self { offset: offset + self.offset, ..self }
    }
}

impl Poll<'_> {
    /// Returns a point's value with its scale factor applied. Returns `None` if the device does not implement the
    /// point, or it was not read.
    pub(super) fn number(self, point: Point) -> Option<f64> {
        let words = self.registers.words(self.block(point, point.r#type.count())?)?;
        Some(point.r#type.decode(&words)? * self.factor(point)?)
    }

    /// Returns the value of the first of these points that has one.
    pub(super) fn first(self, points: &[Point]) -> Option<f64> {
        points.iter().find_map(|point| self.number(*point))
    }

    /// Returns the values of these ratings, skipping zeros, because devices report 0 for a rating that they lack.
    pub(super) fn ratings(self, points: &[Point]) -> Vec<f64> {
        points.iter().filter_map(|point| self.number(*point)).filter(|rating| *rating > 0.0).collect()
    }

    /// The string of `count` registers that begins at `point`.
    pub(super) fn text(self, point: Point, count: u16) -> Option<String> {
        Some(text(&self.registers.words(self.block(point, count)?)?))
    }

    /// The offsets of the repeating groups of a model.
    pub(super) fn groups(self, model: u16) -> Vec<u16> {
        find(self.sections, model).map(Section::groups).unwrap_or_default()
    }

    /// Builds the write that sets `point` to `number`, rounded to the point's resolution. Returns `None` if the device
    /// lacks the point or its scale factor, or if the number does not fit.
    pub(super) fn write(self, point: Point, number: f64) -> Option<Write> {
        let words = point.r#type.encode(whole((number / self.factor(point)?).round())?)?;
        Some(Write { first: self.block(point, point.r#type.count())?.first, words })
    }

    /// Returns the current contents of `points` consecutive points of the same type, starting at `point`.
    pub(super) fn content(self, point: Point, points: u16) -> Option<Write> {
        let block = self.block(point, points * point.r#type.count())?;
        Some(Write { first: block.first, words: self.registers.words(block)? })
    }

    pub(super) fn contains(self, write: &Write) -> bool {
        self.registers.contains(write)
    }

    fn factor(self, point: Point) -> Option<f64> {
        let Some(offset) = point.scale else { return Some(1.0) };
        let exponent = self.number(plain(point.model, offset, Type::I16))?;
        (exponent.abs() <= 10.0).then(|| 10_f64.powf(exponent))
    }

    /// Returns the registers of a point, or `None` if the device lacks the model or has an older, shorter version of
    /// it.
    fn block(self, point: Point, count: u16) -> Option<Block> {
        let section = find(self.sections, point.model)?;
        (point.offset + count <= section.length).then(|| holding(section.address + point.offset, count))
    }
}
