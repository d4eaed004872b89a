//! Encodes records: length-delimited, each with a checksum over it and all records before it.

use std::io::{self, BufReader, Read};

use kvarter_api::v1::{HistoryRecord, history_record::Record};
use prost::Message;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Longer than any record: a message of the feed is at most 4 MiB.
const RECORD_BYTES_MAX: u64 = 16 << 20;
/// The field `sum`: its tag and eight bytes.
const SUM_TAG: u8 = (15 << 3) | 1;
const SUM_BYTES: usize = 9;
/// Of a varint for a length up to [`RECORD_BYTES_MAX`].
const LENGTH_BYTES_MAX: u32 = 4;

/// Appends `record` to `bytes` and returns its checksum; `sum` is that of the previous record.
pub(super) fn encode(record: Record, sum: u64, bytes: &mut Vec<u8>) -> u64 {
    let body = HistoryRecord { record: Some(record), sum: 0 }.encode_to_vec();
    let sum = xxh3_64_with_seed(&body, sum);
    prost::encoding::encode_varint((body.len() + SUM_BYTES) as u64, bytes);
    bytes.extend_from_slice(&body);
    bytes.push(SUM_TAG);
    bytes.extend_from_slice(&sum.to_le_bytes());
    sum
}

#[derive(Debug)]
pub(super) enum ReadError {
    Io(io::Error),
    /// The bytes at `offset` are no complete record.
    Damaged {
        offset: u64,
        reason: &'static str,
    },
}

/// Reads records up to the first incomplete one.
pub(super) struct RecordReader<R> {
    input: BufReader<R>,
    /// Where the last complete record ends, and its checksum.
    pub(super) offset: u64,
    pub(super) sum: u64,
}

impl<R: Read> RecordReader<R> {
    pub(super) fn new(input: R) -> Self {
        Self { input: BufReader::new(input), offset: 0, sum: 0 }
    }

    /// The next record; `None` at the end. Do not call it again after an error.
    pub(super) fn next(&mut self) -> Result<Option<Record>, ReadError> {
        let offset = self.offset;
        let damaged = |reason| ReadError::Damaged { offset, reason };
        let Some((length, length_bytes)) = self.read_length()? else { return Ok(None) };
        let whole = usize::try_from(length).ok().filter(|_| length < RECORD_BYTES_MAX);
        let Some(body_bytes) = whole.and_then(|whole| whole.checked_sub(SUM_BYTES)) else {
            return Err(damaged("a record has an impossible length"));
        };
        let mut frame = Vec::new();
        let taken = self.input.by_ref().take(length).read_to_end(&mut frame).map_err(ReadError::Io)?;
        if taken as u64 != length {
            return Err(damaged("the record is cut off"));
        }
        let (body, tail) = frame.split_at(body_bytes);
        let sum = xxh3_64_with_seed(body, self.sum);
        if tail[0] != SUM_TAG || tail[1..] != sum.to_le_bytes() {
            return Err(damaged("the record has a wrong checksum"));
        }
        let record = HistoryRecord::decode(body).ok().and_then(|record| record.record);
        let record = record.ok_or_else(|| damaged("this version does not know this kind of record"))?;
        self.offset += length + u64::from(length_bytes);
        self.sum = sum;
        Ok(Some(record))
    }

    /// The length of the next record, and the number of bytes that encode it; `None` at the end.
    fn read_length(&mut self) -> Result<Option<(u64, u32)>, ReadError> {
        let mut length = 0;
        for place in 0..LENGTH_BYTES_MAX {
            let mut byte = [0];
            if self.input.read(&mut byte).map_err(ReadError::Io)? == 0 {
                let cut_off = ReadError::Damaged { offset: self.offset, reason: "the record's length is cut off" };
                return if place == 0 { Ok(None) } else { Err(cut_off) };
            }
            length |= u64::from(byte[0] & 0x7f) << (7 * place);
            if byte[0] < 0x80 {
                return Ok(Some((length, place + 1)));
            }
        }
        Err(ReadError::Damaged { offset: self.offset, reason: "a record has an impossible length" })
    }
}
