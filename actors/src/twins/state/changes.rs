//! Finds the twins that may have changed after a given log entry, for readers that poll the state every few seconds.
//!
//! Each page already records the index of its last change, so this needs no extra memory. A restored state does not
//! know what changed before the restore.

use kvarter_cluster::LogIndex;

use crate::twins::state::{ShardState, recent, twins};
use crate::{DeviceNumber, StreamId};

/// The first and the last entry that a state has applied since it was created or restored.
#[derive(Clone, Copy)]
pub(crate) struct AppliedSpan {
    first: LogIndex,
    last: LogIndex,
}

/// The changes that entries after a given index have made, at the granularity of the pages of `twins`.
pub(crate) struct Changes<'a> {
    state: &'a ShardState,
    after: LogIndex,
}

impl ShardState {
    pub(crate) fn note_applied(&mut self, index: LogIndex) {
        let first = self.applied.map_or(index, |span| span.first);
        self.applied = Some(AppliedSpan { first, last: index });
    }

    /// The index of the last applied entry. It can be passed to [`Self::changes_after`] of a later state, on any
    /// replica.
    pub(crate) fn last_applied(&self) -> Option<LogIndex> {
        Some(self.applied?.last)
    }

    /// Returns the changes after `index`, or `None` if any twin may have changed because this state is older than
    /// `index` or was restored after it.
    pub(crate) fn changes_after(&self, index: Option<LogIndex>) -> Option<Changes<'_>> {
        let span = self.applied?;
        let after = index?;
        (span.first..=span.last).contains(&after).then_some(Changes { state: self, after })
    }

    /// The numbers of the pages of `twins`, in ascending order.
    pub(crate) fn twin_pages(&self) -> impl Iterator<Item = u32> {
        self.twins.iter().map(|(number, _)| number)
    }

    /// Returns whether a gateway stream is open, and when that last changed. This determines whether its devices count
    /// as connected, but a change of it does not mark their twins as changed.
    pub(crate) fn stream_state(&self, id: StreamId) -> (bool, i64) {
        self.stream(id).map_or((false, 0), |stream| (stream.is_open, stream.state_us))
    }
}

impl Changes<'_> {
    /// Whether a twin on this storage page may have changed its registration, its desired values or its gateway
    /// session. A twin's version would not show all of these changes.
    pub(crate) fn has_changed_twins(&self, page: u32) -> bool {
        self.state.twins.changed(page).is_none_or(|changed| changed > self.after)
    }

    /// Returns the devices on one storage page of twins that may have a new reading or a new twin version since the log
    /// entry `after`.
    pub(crate) fn reporting_on(&self, page: u32) -> impl Iterator<Item = DeviceNumber> {
        const PARTS: u32 = twins::PER_PAGE / recent::PER_PAGE;
        let parts = page * PARTS..(page + 1) * PARTS;
        let changed = parts.filter(|part| self.state.recent.changed(*part) > Some(self.after));
        changed.flat_map(|part| numbers(part, recent::PER_PAGE))
    }
}

/// All device numbers on a page of `twins`, whether they are in use or not.
pub(crate) fn devices_on(page: u32) -> impl Iterator<Item = DeviceNumber> {
    numbers(page, twins::PER_PAGE)
}

fn numbers(page: u32, per_page: u32) -> impl Iterator<Item = DeviceNumber> {
    (0..per_page).map(move |slot| DeviceNumber(page * per_page + slot))
}
