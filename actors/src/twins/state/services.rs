//! What a shard stores for each service: its position in the log (the cursor), and its own state, which is opaque here.
//! Each service has its own page of the shard's state.

use std::sync::Arc;

use bytes::Bytes;
use kvarter_cluster::{DamagedBytes, PageContent};
use kvarter_conventions::time::SECOND_US;

use crate::message;
use crate::twins::state::page;

/// Longest state of an external service, bytes.
pub const SERVICE_STATE_BYTES_MAX: usize = 64 * 1024;

/// An external service (one that runs outside the cluster) counts as failed if it submits no step, the result of one
/// run, for this long. A service that runs once a minute may thus be 30 seconds late.
const PROGRAM_SILENCE_MAX_US: i64 = 90 * SECOND_US;

/// The value of `old_mode` that meant "active" in releases in which services had no twins yet.
pub(crate) const OLD_MODE_ACTIVE: u32 = 1;

/// The stored record of a service.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServiceRecord {
    /// `{district}/{service}`
    pub name: Arc<str>,
    /// The service's mode, as stored by releases in which services had no twins yet. It is no longer changed.
    pub(crate) old_mode: u32,
    /// The last fact that the service has processed.
    pub cursor: message::LogPosition,
    /// The service's own state, which is opaque to the shard.
    pub state: Bytes,
    /// When the service last ran in automatic mode, in microseconds since 1970, or 0 if it never did.
    pub steered_us: i64,
    /// Time of the last step, microseconds since 1970; 0: unknown.
    pub(crate) stepped_us: i64,
    /// Data about the process that runs an external service, such as its lease. A built-in service uses only the field
    /// `failures`.
    pub(crate) program: message::ServiceProgram,
}

impl ServiceRecord {
    /// The cursor index of a record that only tracks a city-wide service's deliveries (see `is_fence`). Such a record
    /// does not read the log, so it has the highest index, which does not block the deletion of old entries.
    pub(crate) const FENCE_INDEX: u64 = u64::MAX;
    /// A record that tracks a city-wide service's deliveries (a fence) is named after the service, plus this suffix. It
    /// cannot collide with a twin's name, which has no spaces.
    pub(crate) const FENCE_SUFFIX: &str = " deliveries";

    /// Returns which process of an external service holds the lease, and so is the only one that may submit results
    /// now.
    pub(crate) fn holder(&self, now_us: i64) -> Option<&str> {
        let message::ServiceProgram { holder, lease_ms, .. } = &self.program;
        let is_held = now_us.saturating_sub(self.stepped_us) < i64::from(*lease_ms) * 1_000;
        (is_held && !holder.is_empty()).then_some(holder)
    }

    /// Whether an external service has submitted a step (the result of one run) before, but none for too long.
    pub(crate) fn is_silent(&self, now_us: i64) -> bool {
        self.stepped_us > 0 && now_us.saturating_sub(self.stepped_us) >= PROGRAM_SILENCE_MAX_US
    }

    /// Whether this is an external service that has computed the attribute of a kind.
    pub(crate) fn derives(&self, kind: &str, attribute: &str) -> bool {
        self.program.derives(kind, attribute)
    }

    /// Whether this record is a fence: it is not a service, but stores the position of the last delivery that a
    /// city-wide service made to this shard.
    pub(crate) fn is_fence(&self) -> bool {
        self.cursor.index == Self::FENCE_INDEX && self.name.ends_with(Self::FENCE_SUFFIX)
    }
}

impl message::ServiceProgram {
    /// Whether the attribute of a kind is among its `results`.
    pub(crate) fn derives(&self, kind: &str, attribute: &str) -> bool {
        self.results.iter().any(|result| result.split_once('.') == Some((kind, attribute)))
    }
}

#[derive(Clone, Default)]
pub(crate) struct ServicePage {
    /// The service's record. `None` before its first fact, and after the service was removed.
    pub(crate) service: Option<ServiceRecord>,
}

impl ServicePage {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::ServicePage| page.format)?;
        let service = (!decoded.name.is_empty()).then(|| ServiceRecord {
            name: decoded.name.into(),
            old_mode: decoded.mode,
            cursor: message::LogPosition { index: decoded.cursor_index, ordinal: decoded.cursor_ordinal },
            state: decoded.state,
            steered_us: decoded.steered_us,
            stepped_us: decoded.stepped_us,
            program: decoded.program.unwrap_or_default(),
        });
        Ok(Self { service })
    }
}

impl PageContent for ServicePage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let service = self.service.as_ref();
        let page = service.map(|service| message::ServicePage {
            format: page::FORMAT,
            name: service.name.to_string(),
            mode: service.old_mode,
            cursor_index: service.cursor.index,
            cursor_ordinal: service.cursor.ordinal,
            state: service.state.clone(),
            steered_us: service.steered_us,
            stepped_us: service.stepped_us,
            // Omit an empty `program`, so that the page has the same bytes as on nodes of older releases.
            program: (service.program != message::ServiceProgram::default()).then(|| service.program.clone()),
        });
        let nobody = || message::ServicePage { format: page::FORMAT, ..Default::default() };
        page::append(&page.unwrap_or_else(nobody), buffer);
    }
}
