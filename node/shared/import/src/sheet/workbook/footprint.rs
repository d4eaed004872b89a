//! Estimates how much memory calamine will take for the texts and styles of an Excel workbook, before it is opened.

use std::io::{Read, Seek};

use quick_xml::events::Event;

use super::xml::Xml;
use crate::remark::Remark;

/// Two million different texts, such as times, fit.
pub(super) const BYTES_MAX: u64 = 160 << 20;
/// What a shared string takes beside its letters, and what a style, a name or a link takes.
const STRING_BYTES: usize = 56;
const ENTRY_BYTES: usize = 512;

/// The types of records in an `.xls` file.
const SHARED_STRINGS: u16 = 0xfc;
const CONTINUATION: u16 = 0x3c;
const SHARED_STRING_CELL: u16 = 0xfd;
/// The flags of a shared string.
const HAS_WIDE_LETTERS: u8 = 1;
const HAS_PHONETICS: u8 = 4;
const HAS_FORMATS: u8 = 8;

/// The estimate for one part of an `.xlsx` file. It stops above [`BYTES_MAX`].
pub(super) fn of_xlsx_part(part: impl Read) -> anyhow::Result<u64> {
    let mut xml = Xml::new(part);
    let mut bytes = 0;
    let mut is_in_string = false;
    // Each style gets a copy of its number format and of its font's name.
    let mut copied_bytes = 0;
    while bytes <= BYTES_MAX {
        let added = match xml.next() {
            Ok(Event::Start(tag)) => match tag.local_name().into_inner() {
                "si" => {
                    is_in_string = true;
                    STRING_BYTES
                }
                "numFmt" | "name" => {
                    copied_bytes = copied_bytes.max(tag.len());
                    STRING_BYTES + tag.len()
                }
                "xf" => ENTRY_BYTES + 2 * copied_bytes,
                "font" | "fill" | "border" | "sheet" | "definedName" | "Relationship" => ENTRY_BYTES + tag.len(),
                _ => 0,
            },
            Ok(Event::End(tag)) => {
                is_in_string &= tag.local_name().into_inner() != "si";
                0
            }
            Ok(event @ (Event::Text(_) | Event::CData(_) | Event::GeneralRef(_))) if is_in_string => event.len(),
            Err(error) if error.is::<Remark>() => return Err(error),
            // calamine reports a damaged part if it needs that part.
            Ok(Event::Eof) | Err(_) => break,
            Ok(_) => 0,
        };
        bytes += added as u64;
    }
    Ok(bytes)
}

/// The estimate for an `.xls` file, in which calamine gives each cell two copies of its shared string.
pub(super) fn of_xls(file: impl Read + Seek) -> anyhow::Result<u64> {
    let mut container = cfb::CompoundFile::open(file)?;
    let mut stream = Vec::new();
    container.open_stream("Workbook").or_else(|_| container.open_stream("Book"))?.read_to_end(&mut stream)?;
    let mut rest = stream.as_slice();
    let mut records = std::iter::from_fn(|| {
        let kind = u16::from_le_bytes(take(&mut rest)?);
        let length = u16::from_le_bytes(take(&mut rest)?);
        Some((kind, rest.split_off(..usize::from(length))?))
    });
    let Some((_, table)) = records.find(|(kind, _)| *kind == SHARED_STRINGS) else { return Ok(0) };
    let mut records = records.peekable();
    let mut next_record = || records.next_if(|(kind, _)| *kind == CONTINUATION).map(|(_, record)| record);
    // The table begins with two counts.
    let mut record = table.get(8..).unwrap_or_default();
    let lengths = Vec::from_iter(std::iter::from_fn(|| skip_string(&mut record, &mut next_record)));
    // A cell has its row, its column and its style before the index of its string.
    let index = |cell: &[u8]| take(&mut cell.get(6..)?).map(u32::from_le_bytes);
    let indexes = records.filter(|(kind, _)| *kind == SHARED_STRING_CELL).filter_map(|(_, cell)| index(cell));
    Ok(indexes.filter_map(|index| lengths.get(index as usize)).map(|length| 2 * *length as u64).sum())
}

/// Passes one shared string, which may continue in the next records, and returns the bytes of its letters.
fn skip_string<'s>(record: &mut &'s [u8], next_record: &mut impl FnMut() -> Option<&'s [u8]>) -> Option<usize> {
    while record.is_empty() {
        *record = next_record()?;
    }
    let mut letters = usize::from(u16::from_le_bytes(take(record)?));
    let [mut flags] = take(record)?;
    let formats = if flags & HAS_FORMATS == 0 { 0 } else { u16::from_le_bytes(take(record)?) };
    let phonetic_bytes = if flags & HAS_PHONETICS == 0 { 0 } else { u32::from_le_bytes(take(record)?) };
    let mut bytes = 0;
    loop {
        let width = 1 + usize::from(flags & HAS_WIDE_LETTERS);
        let count = letters.min(record.len() / width);
        bytes += record.split_off(..count * width)?.len();
        letters -= count;
        if letters == 0 {
            break;
        }
        *record = next_record()?;
        [flags] = take(record)?;
    }
    let mut trailing_bytes = 4 * usize::from(formats) + phonetic_bytes as usize;
    while record.split_off(..trailing_bytes).is_none() {
        trailing_bytes -= record.len();
        *record = next_record()?;
    }
    Some(bytes)
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}
