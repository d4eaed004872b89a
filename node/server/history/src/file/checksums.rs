//! CRC-32 checksums over every byte of a file. The Parquet library writes none.
//!
//! The checksums are a key-value entry in the footer, so other programs ignore them. The value is `crc32=`, then eight
//! hexadecimal digits for the footer (without these digits), then eight for each row group. A search verifies only the
//! footer and the groups that it reads.

use std::ops::Range;

use bytes::Bytes;
use parquet::errors::ParquetError;
use parquet::file::metadata::{KeyValue, ParquetMetaData};

use super::reader::Content;

const KEY: &str = "kvarter.checksums";
/// The prefix by which the checksums are found before the footer is decoded. It cannot occur in a device name, which
/// never contains `=`.
const MARKER: &str = "crc32=";
const DIGITS: usize = 8;
/// A file ends with the length of its metadata, and `PAR1`.
const TAIL_BYTES: u64 = 8;

/// Returns a footer entry that reserves space for the checksums of a file with this number of row groups.
pub(super) fn blank(groups: usize) -> KeyValue {
    KeyValue::new(KEY.to_owned(), format!("{MARKER}{}", "0".repeat(DIGITS * (1 + groups.max(1)))))
}

/// Writes the checksums into the space that [`blank`] has reserved.
pub(super) fn fill(content: &mut [u8], metadata: &ParquetMetaData) -> Result<(), ParquetError> {
    let footer_start = footer_start(&content[content.len() - usize::try_from(TAIL_BYTES)?..], content.len() as u64)?;
    let (body, footer) = content.split_at_mut(usize::try_from(footer_start)?);
    let digits = digits_start(footer).ok_or_else(|| damage("the footer has no place for checksums"))?;
    let mut groups = String::new();
    for block in blocks(metadata, footer_start) {
        groups += &hex(&[&body[usize::try_from(block.start)?..usize::try_from(block.end)?]]);
    }
    footer[digits + DIGITS..][..groups.len()].copy_from_slice(groups.as_bytes());
    let own = hex(&[&footer[..digits], &footer[digits + DIGITS..]]);
    footer[digits..][..DIGITS].copy_from_slice(own.as_bytes());
    Ok(())
}

/// Reads and verifies the footer of a file. Returns the offset of the metadata, the metadata, and the checksums of the
/// row groups. Files of early releases have no checksums.
pub(super) fn read_footer(file: &Content) -> Result<(u64, Bytes, Option<Checksums>), ParquetError> {
    let file_bytes = file.len()?;
    let tail_start = file_bytes.checked_sub(TAIL_BYTES).ok_or_else(|| damage("the file is too short"))?;
    let footer_start = footer_start(&file.read(tail_start..file_bytes)?, file_bytes)?;
    let footer = file.read(footer_start..file_bytes)?;
    let metadata = footer.slice(..usize::try_from(tail_start - footer_start)?);
    let Some(digits) = digits_start(&footer) else { return Ok((footer_start, metadata, None)) };
    let groups = footer.slice(digits + DIGITS..);
    if hex(&[&footer[..digits], &groups]).as_bytes() != &footer[digits..][..DIGITS] {
        return Err(damage("the checksum of the footer is wrong"));
    }
    Ok((footer_start, metadata, Some(Checksums(groups))))
}

/// The footer's bytes from the checksum of the first row group on.
pub(super) struct Checksums(Bytes);

impl Checksums {
    /// Whether the footer has an entry for checksums.
    pub(super) fn are_declared(metadata: &ParquetMetaData) -> bool {
        metadata.file_metadata().key_value_metadata().into_iter().flatten().any(|entry| entry.key == KEY)
    }

    /// Verifies `block`, which is the element of [`blocks`] with this number.
    pub(super) fn verify(&self, number: usize, block: &[u8]) -> Result<(), ParquetError> {
        if self.0.chunks(DIGITS).nth(number) == Some(hex(&[block]).as_bytes()) {
            return Ok(());
        }
        Err(damage(&format!("the checksum of row group {number} is wrong")))
    }
}

/// Divides the bytes before the footer into a block for each row group, and at least one.
pub(super) fn blocks(metadata: &ParquetMetaData, footer_start: u64) -> impl Iterator<Item = Range<u64>> {
    let borders = metadata.row_groups().iter().skip(1).map(|group| group.column(0).byte_range().0);
    let starts = [0].into_iter().chain(borders.clone());
    starts.zip(borders.chain([footer_start])).map(|(start, end)| start..end)
}

fn footer_start(tail: &[u8], file_bytes: u64) -> Result<u64, ParquetError> {
    let length = tail.strip_suffix(b"PAR1").and_then(<[u8]>::first_chunk);
    let length = length.map(|length| u64::from(u32::from_le_bytes(*length)));
    let start = length.and_then(|length| file_bytes.checked_sub(length + TAIL_BYTES));
    start.ok_or_else(|| damage("the file does not end with a footer"))
}

fn digits_start(footer: &[u8]) -> Option<usize> {
    let marker = footer.windows(MARKER.len() + DIGITS).rposition(|window| window.starts_with(MARKER.as_bytes()))?;
    Some(marker + MARKER.len())
}

fn hex(parts: &[&[u8]]) -> String {
    let mut hasher = crc32fast::Hasher::new();
    parts.iter().for_each(|part| hasher.update(part));
    format!("{:08x}", hasher.finalize())
}

pub(super) fn damage(reason: &str) -> ParquetError {
    ParquetError::General(reason.to_owned())
}
