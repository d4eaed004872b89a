//! Decides device by device whether summaries are made, kept and shown, also if several devices have had one name.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_conventions::{DeviceId, bearer_at};

use crate::row::{Event, Row};
use crate::segment_store::{HistoryError, SegmentStore};

/// The device to which some rows of a name belong.
#[derive(Clone, Copy, Debug)]
pub struct Owner<'a> {
    /// The name under which the rows are stored, as `{district}/{device}`.
    pub name: &'a str,
    /// `None` for rows that were stored before devices had ids.
    pub id: Option<DeviceId>,
    /// A time at which the device had the name. It tells devices without an id apart.
    pub time_us: i64,
}

/// What becomes of a device's summaries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retention {
    /// The device's readings are summarised when they expire.
    Kept,
    /// The device gets no new summaries. The existing ones stay in the files, but searches leave them out.
    Hidden,
    /// The device gets no new summaries, and the existing ones are dropped when their files are rewritten.
    Deleted,
}

/// A device that has or had a name.
#[derive(Clone, Debug)]
pub struct Bearer {
    pub id: Option<DeviceId>,
    pub kind: String,
    /// When it left the name, or `i64::MAX` if it still has it.
    pub until_us: i64,
}

impl Bearer {
    /// Returns the device whose retirement or move `row` records.
    pub fn ended_by(row: &Row) -> Option<Self> {
        let kind = row.value.text().filter(|_| row.event.ends_a_name())?.to_string();
        Some(Self { id: row.device_id, kind, until_us: row.time_us })
    }
}

/// The devices whose summaries a search leaves out. For each name with such a device, this lists all bearers of
/// that name, and whether their summaries are hidden.
#[derive(Debug, Default)]
pub(crate) struct HiddenSummaries(BTreeMap<Vec<u8>, Vec<(Bearer, bool)>>);

impl HiddenSummaries {
    /// Whether a search leaves out a row that a file of summaries has under `name`.
    pub(crate) fn hides(&self, name: &[u8], event: Event, id: Option<DeviceId>, time_us: i64) -> bool {
        let Some(bearers) = self.0.get(name).filter(|_| event == Event::Reported) else { return false };
        let by_id = bearers.iter().find(|(bearer, _)| id.is_some() && bearer.id == id);
        let by_time = || bearer_at(bearers.iter().map(|entry| (entry.0.until_us, entry)), time_us);
        by_id.or_else(by_time).is_some_and(|(_, is_hidden)| *is_hidden)
    }
}

impl SegmentStore {
    /// Makes searches of this clone leave out the summaries of those devices for which `is_hidden` is true, given their
    /// kind. `names` has the names to be searched, each with its bearers whose retirement or move is in no file yet.
    pub fn hide_summaries(
        &mut self,
        names: BTreeMap<&str, Vec<Bearer>>,
        is_hidden: impl Fn(&str, Owner<'_>) -> bool,
    ) -> Result<(), HistoryError> {
        let has_summaries = self.segments.iter().any(|segment| segment.footer.has_summaries());
        let mut hidden = HiddenSummaries::default();
        for (name, mut bearers) in names {
            if has_summaries {
                bearers.extend(self.retirements(name, i64::MIN)?.iter().filter_map(Bearer::ended_by));
            }
            let with_verdict = |bearer: Bearer| {
                let is_hidden = is_hidden(&bearer.kind, Owner { name, id: bearer.id, time_us: bearer.until_us });
                (bearer, is_hidden)
            };
            let bearers: Vec<_> = bearers.into_iter().map(with_verdict).collect();
            if bearers.iter().any(|(_, is_hidden)| *is_hidden) {
                hidden.0.insert(name.into(), bearers);
            }
        }
        self.hidden = Arc::new(hidden);
        Ok(())
    }

    /// Whether [`Self::hide_summaries`] has hidden the summaries of every device that has had `name`.
    pub fn hides_all_summaries(&self, name: &str) -> bool {
        self.hidden.0.get(name.as_bytes()).is_some_and(|bearers| bearers.iter().all(|(_, is_hidden)| *is_hidden))
    }
}

#[cfg(test)]
mod tests;
