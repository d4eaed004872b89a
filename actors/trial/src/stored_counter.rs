//! The state of the rule for counters as a field of the ledger, so that a reading need not decode it.

use kvarter_conventions::counter::{Counter, Source};
use prost::bytes::{Buf, BufMut};
use prost::encoding::{DecodeContext, WireType, bytes, skip_field};
use prost::{DecodeError, Message};

const TAG: u32 = 1;
const UNIT: &str = "KWH";

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct StoredCounter(pub(crate) Counter);

impl Default for StoredCounter {
    fn default() -> Self {
        Self(Counter::new(Source::meter(UNIT)))
    }
}

impl Message for StoredCounter {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        bytes::encode(TAG, &self.0.to_bytes(), buffer);
    }

    /// A form that this version does not know gives a new counter.
    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        ctx: DecodeContext,
    ) -> Result<(), DecodeError> {
        if tag != TAG {
            return skip_field(wire_type, tag, buffer, ctx);
        }
        let mut stored = Vec::new();
        bytes::merge(wire_type, &mut stored, buffer, ctx)?;
        *self = Counter::from_bytes(Source::meter(UNIT), &stored).map(Self).unwrap_or_default();
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        bytes::encoded_len(TAG, &self.0.to_bytes())
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}
