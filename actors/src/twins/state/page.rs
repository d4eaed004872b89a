//! The encoding that all pages (separately stored pieces) of a shard's state share: protobuf with a format number.

use kvarter_cluster::DamagedBytes;
use prost::Message;

/// Version of the format in which the pages of a shard's state are stored.
pub(crate) const FORMAT: u32 = 1;

/// Decodes a page and checks its format, which `format_of` returns.
pub(crate) fn decode<M: Message + Default>(bytes: &[u8], format_of: fn(&M) -> u32) -> Result<M, DamagedBytes> {
    let page = M::decode(bytes).map_err(|error| damaged(error.to_string()))?;
    match format_of(&page) {
        FORMAT => Ok(page),
        format => Err(damaged(format!("page format {format}, this program knows {FORMAT}"))),
    }
}

pub(crate) fn append(page: &impl Message, buffer: &mut Vec<u8>) {
    page.encode(buffer).expect("a vector grows as needed");
}

pub(crate) fn damaged(reason: impl Into<String>) -> DamagedBytes {
    DamagedBytes { reason: reason.into() }
}

/// Page and slot of a device in a table with `per_page` devices per page.
pub(crate) fn place(device: u32, per_page: u32) -> (u32, usize) {
    (device / per_page, (device % per_page) as usize)
}
