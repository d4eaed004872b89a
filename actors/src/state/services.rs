//! The stored records of services: their cursor, and a state that is opaque here. One service per page.

use std::sync::Arc;

use bytes::Bytes;
use kvarter_cluster::{DamagedBytes, PageContent};
use kvarter_conventions::time::SECOND_US;

use crate::message;
use crate::state::page;

/// Longest state of an external service, bytes.
pub const SERVICE_STATE_BYTES_MAX: usize = 64 * 1024;

/// A program that takes no step for this long has failed. One that steps once a minute may be late by half of that.
const PROGRAM_SILENCE_MAX_US: i64 = 90 * SECOND_US;

/// The mode of active services before services had twins.
pub(crate) const OLD_MODE_ACTIVE: u32 = 1;

/// The stored record of a service.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServiceRecord {
    /// `{district}/{service}`
    pub name: Arc<str>,
    /// The mode before services had twins; no longer changed.
    pub(crate) old_mode: u32,
    /// The last fact that the service has processed.
    pub cursor: message::LogPosition,
    /// Opaque here.
    pub state: Bytes,
    /// Time of the last step in automatic mode, microseconds since 1970; 0: never.
    pub steered_us: i64,
    /// Time of the last step, microseconds since 1970; 0: unknown.
    pub(crate) stepped_us: i64,
    /// A built-in service uses only its `failures`.
    pub(crate) program: message::ServiceProgram,
}

impl ServiceRecord {
    /// The cursor of a fence. It reads nothing, so no entry is kept for it.
    pub(crate) const FENCE_INDEX: u64 = u64::MAX;
    /// Follows the service's name in that of its fence. No twin's name has a space.
    pub(crate) const FENCE_SUFFIX: &str = " deliveries";

    /// The copy of its program that alone may take a step now.
    pub(crate) fn holder(&self, now_us: i64) -> Option<&str> {
        let message::ServiceProgram { holder, lease_ms, .. } = &self.program;
        let is_held = now_us.saturating_sub(self.stepped_us) < i64::from(*lease_ms) * 1_000;
        (is_held && !holder.is_empty()).then_some(holder)
    }

    /// For an external service: whether its program has taken steps, but none for too long.
    pub(crate) fn is_silent(&self, now_us: i64) -> bool {
        self.stepped_us > 0 && now_us.saturating_sub(self.stepped_us) >= PROGRAM_SILENCE_MAX_US
    }

    /// Whether it is no service, but keeps the position of the last delivery of a city's service.
    pub(crate) fn is_fence(&self) -> bool {
        self.cursor.index == Self::FENCE_INDEX && self.name.ends_with(Self::FENCE_SUFFIX)
    }
}

#[derive(Clone, Default)]
pub(crate) struct ServicePage {
    /// `None` before the first fact, and after the service was removed.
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
            // Older programs must encode the same bytes.
            program: (service.program != message::ServiceProgram::default()).then(|| service.program.clone()),
        });
        let nobody = || message::ServicePage { format: page::FORMAT, ..Default::default() };
        page::append(&page.unwrap_or_else(nobody), buffer);
    }
}
