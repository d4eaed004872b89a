//! Converts between the messages of the public API and the internal ones of shards: numbers to names, `e7` coordinates
//! to degrees, microseconds to timestamps. A conversion from the public form fails with an error that names the invalid
//! field; a conversion to the public form cannot fail.

pub(crate) mod command;
pub(crate) mod filter;
pub(crate) mod step;
pub(crate) mod twin;

use kvarter_actors::message;
use kvarter_api::v1::Position;
use kvarter_cluster::ShardId;
pub(crate) use kvarter_records::conversion::{kind, microseconds, timestamp, value};
use prost_types::Timestamp;

/// A feed position consists of a log index and an ordinal, the number of a fact within that entry. This ordinal means
/// "after all facts of the entry".
pub(crate) const ORDINAL_LAST: u32 = u32::MAX;

/// Converts microseconds since 1970 to a timestamp. Returns `None` for 0, which stands for an event that has not
/// happened.
pub(crate) fn timestamp_if_any(time_us: i64) -> Option<Timestamp> {
    (time_us != 0).then(|| timestamp(time_us))
}

/// Converts an internal enum number to the public enum, which uses the same numbers. Returns `UNSPECIFIED` for a number
/// that this release does not know.
#[inline]
pub(crate) fn named<E: TryFrom<i32> + Default>(number: u32) -> E {
    i32::try_from(number).ok().and_then(|number| E::try_from(number).ok()).unwrap_or_default()
}

pub(crate) fn position(shard: ShardId, position: message::LogPosition) -> Position {
    Position { shard: shard.0, index: position.index, ordinal: position.ordinal }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn timestamps_keep_microseconds(time_us in -1_i64 << 55..1 << 55) {
            let Timestamp { seconds, nanos } = timestamp(time_us);
            prop_assert!((0..1_000_000_000).contains(&nanos));
            prop_assert_eq!(seconds * 1_000_000 + i64::from(nanos) / 1_000, time_us);
            prop_assert_eq!(microseconds(timestamp(time_us)), time_us);
        }
    }
}
