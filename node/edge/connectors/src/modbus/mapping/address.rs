//! The numbers of registers as vendors write them, and the blocks in which registers are read. Pure.

use std::fmt;

use serde::Deserialize;

use crate::modbus::register::{Block, Register, Table};

/// Each table's key in a mapping, and its first digit in numbers such as 40001.
const TABLES: [(Table, &str, u32); 4] = [
    (Table::Coil, "coil", 0),
    (Table::Discrete, "discrete", 1),
    (Table::Input, "input", 3),
    (Table::Holding, "holding", 4),
];
/// The place value of the table digit in register numbers with five digits, and with six.
const FIVE_DIGITS: u32 = 10_000;
const SIX_DIGITS: u32 = 100_000;

pub(super) const BASE_ADVICE: &str = "write 0, 1, 40000 or 40001: the number of the first holding register";

/// How a vendor's documentation numbers the registers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "u32")]
pub(super) struct AddressBase {
    counts_from_one: bool,
    /// Whether the first digit of a register number identifies its table, as in 40001.
    has_table_digit: bool,
}

impl TryFrom<u32> for AddressBase {
    type Error = String;

    fn try_from(first: u32) -> Result<Self, String> {
        match first {
            0 | 1 => Ok(Self { counts_from_one: first == 1, has_table_digit: false }),
            40_000 | 40_001 | 400_000 | 400_001 => Ok(Self { counts_from_one: first % 2 == 1, has_table_digit: true }),
            _ => Err(format!("{first} is no `address_base`; {BASE_ADVICE}")),
        }
    }
}

impl fmt::Display for AddressBase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.number(Register { table: Table::Holding, address: 0 }))
    }
}

impl AddressBase {
    /// Parses a register number as the vendor writes it.
    pub(super) fn register(self, table: Table, written: &str) -> Result<Register, String> {
        let written = written.trim();
        let (key, _) = key_and_digit(table);
        let number = if self.has_table_digit { self.without_table_digit(table, written)? } else { integer(written) };
        let address = number.and_then(|number| u16::try_from(number - i128::from(self.counts_from_one)).ok());
        address.map(|address| Register { table, address }).ok_or_else(|| {
            let first = self.number(Register { table, address: 0 });
            let last = self.number(Register { table, address: u16::MAX });
            format!("there is no `{key}: {written}`: with `address_base: {self}`, they go from {first} to {last}")
        })
    }

    fn without_table_digit(self, table: Table, written: &str) -> Result<Option<i128>, String> {
        let Ok(number) = written.parse::<u32>() else {
            return Err(format!("`{written}` is no number like {self}; hexadecimal ones need `address_base` 0 or 1"));
        };
        let step = if written.len() < 6 { FIVE_DIGITS } else { SIX_DIGITS };
        match TABLES.iter().find(|(.., digit)| *digit == number / step) {
            Some((found, ..)) if *found == table => Ok(Some((number % step).into())),
            // Suggest another register table only for numbers with at least five digits. A shorter number looks like a
            // coil, but more likely just lacks its leading table digit, such as the 4 of 40001.
            Some((_, key, _)) if written.len() >= 5 => {
                Err(format!("with `address_base: {self}`, {written} is in another table: write `{key}: {written}`"))
            }
            _ => Ok(None),
        }
    }

    /// Formats a register as the vendor writes it, such as `holding 40001`.
    pub(super) fn name(self, register: Register) -> String {
        format!("{} {}", key_and_digit(register.table).0, self.number(register))
    }

    /// Formats a block as the vendor writes it, such as `holding 40001 to 40003`.
    pub(super) fn block_name(self, Block { first, count }: Block) -> String {
        let last = Register { address: first.address.saturating_add(count.saturating_sub(1)), ..first };
        if last == first { self.name(first) } else { format!("{} to {}", self.name(first), self.number(last)) }
    }

    fn number(self, register: Register) -> String {
        let number = u32::from(register.address) + u32::from(self.counts_from_one);
        let (_, digit) = key_and_digit(register.table);
        match (self.has_table_digit, number) {
            (false, _) => number.to_string(),
            (true, ..FIVE_DIGITS) => format!("{digit}{number:04}"),
            (true, _) => format!("{digit}{number:05}"),
        }
    }

    /// Returns the numbering that is most often confused with this one: counting registers from 1 instead of 0, or the
    /// reverse.
    pub(super) fn other(self) -> Self {
        Self { counts_from_one: !self.counts_from_one, ..self }
    }

    /// Returns the adjacent register that the vendor's number would mean if registers were counted from 0 instead of 1,
    /// or the reverse.
    pub(super) fn neighbour(self, register: Register) -> Option<Register> {
        let address = register.address.checked_add_signed(if self.counts_from_one { 1 } else { -1 })?;
        Some(Register { address, ..register })
    }

    /// Returns whether the address of `register` looks like a number with a leading table digit, such as holding
    /// register 40001, although this numbering has no such digit.
    pub(super) fn ignores_table_digit(self, register: Register) -> bool {
        let (_, digit) = key_and_digit(register.table);
        !self.has_table_digit && digit > 0 && u32::from(register.address) / FIVE_DIGITS == digit
    }
}

fn key_and_digit(table: Table) -> (&'static str, u32) {
    let (_, key, digit) = TABLES.into_iter().find(|(known, ..)| *known == table).expect("all tables are listed");
    (key, digit)
}

/// Parses an integer written as `31`, `0031`, `-1`, `0x1F` or `1Fh`.
pub(super) fn integer(written: &str) -> Option<i128> {
    let decimal = || written.trim().parse::<i64>().ok().map(i128::from);
    let large = || written.trim().parse::<u64>().ok().map(i128::from);
    hexadecimal(written).map(i128::from).or_else(decimal).or_else(large)
}

pub(super) fn hexadecimal(written: &str) -> Option<u64> {
    let written = written.trim().to_ascii_lowercase();
    let digits = written.strip_prefix("0x").or_else(|| written.strip_suffix('h'))?;
    u64::from_str_radix(digits, 16).ok()
}

/// Returns the first address after `block`.
pub(super) fn end(block: Block) -> u32 {
    u32::from(block.first.address) + u32::from(block.count)
}

/// Joins adjacent and overlapping `values` into blocks of at most `count_max` registers. Each value lies completely
/// within one block.
pub(super) fn merged(mut values: Vec<Block>, count_max: u16) -> Vec<Block> {
    values.sort_unstable();
    let mut blocks: Vec<Block> = Vec::new();
    for value in values {
        if let Some(last) = blocks.last_mut()
            && last.first.table == value.first.table
            && u32::from(value.first.address) <= end(*last)
            && let Ok(count) = u16::try_from(end(value).max(end(*last)) - u32::from(last.first.address))
            && count <= count_max
        {
            last.count = count;
        } else {
            blocks.push(value);
        }
    }
    blocks
}
