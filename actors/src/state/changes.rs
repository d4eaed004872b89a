//! Which twins may have changed after an entry, for readers that come back every few seconds.
//!
//! Pages know their last change, so this takes no memory. A restored state does not know what changed before it.

use kvarter_cluster::LogIndex;

use crate::state::{ShardState, recent, twins};
use crate::{DeviceNumber, StreamId};

/// The first and the last entry that a state has applied since it was created or restored.
#[derive(Clone, Copy)]
pub(crate) struct AppliedSpan {
    first: LogIndex,
    last: LogIndex,
}

/// What entries after an index have changed, by the pages of `twins`.
pub(crate) struct Changes<'a> {
    state: &'a ShardState,
    after: LogIndex,
}

impl ShardState {
    pub(crate) fn note_applied(&mut self, index: LogIndex) {
        let first = self.applied.map_or(index, |span| span.first);
        self.applied = Some(AppliedSpan { first, last: index });
    }

    /// To be passed to [`Self::changes_after`] of a later state, on any replica.
    pub(crate) fn last_applied(&self) -> Option<LogIndex> {
        Some(self.applied?.last)
    }

    /// `None`: any twin may differ, since this state is older than `index`, or was restored after it.
    pub(crate) fn changes_after(&self, index: Option<LogIndex>) -> Option<Changes<'_>> {
        let span = self.applied?;
        let after = index?;
        (span.first..=span.last).contains(&after).then_some(Changes { state: self, after })
    }

    /// The numbers of the pages of `twins`, in ascending order.
    pub(crate) fn twin_pages(&self) -> impl Iterator<Item = u32> {
        self.twins.iter().map(|(number, _)| number)
    }

    /// Whether a stream is open, and since when. With these, the sessions of twins change although their pages do not.
    pub(crate) fn stream_state(&self, id: StreamId) -> (bool, i64) {
        self.stream(id).map_or((false, 0), |stream| (stream.is_open, stream.state_us))
    }
}

impl Changes<'_> {
    /// Whether identities, desired values or sessions on a page may have changed. Not each such change raises a version.
    pub(crate) fn has_changed_twins(&self, page: u32) -> bool {
        self.state.twins.changed(page).is_none_or(|changed| changed > self.after)
    }

    /// The devices of a page that may have new readings or versions.
    pub(crate) fn reporting_on(&self, page: u32) -> impl Iterator<Item = DeviceNumber> {
        const PARTS: u32 = twins::PER_PAGE / recent::PER_PAGE;
        let parts = page * PARTS..(page + 1) * PARTS;
        let changed = parts.filter(|part| self.state.recent.changed(*part) > Some(self.after));
        changed.flat_map(|part| numbers(part, recent::PER_PAGE))
    }
}

/// All numbers of a page of `twins`, whether they have a device or not.
pub(crate) fn devices_on(page: u32) -> impl Iterator<Item = DeviceNumber> {
    numbers(page, twins::PER_PAGE)
}

fn numbers(page: u32, per_page: u32) -> impl Iterator<Item = DeviceNumber> {
    (0..per_page).map(move |slot| DeviceNumber(page * per_page + slot))
}
