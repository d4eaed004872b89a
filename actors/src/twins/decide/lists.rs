//! Records what an imported device list changes, in the same entry that registers its devices. `lists/undo.rs` reverts
//! those changes.
//!
//! The content of records is never copied: it may be personal, and an erasure would not reach the copy.

mod fields;
mod moved;
mod undo;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use kvarter_conventions::district_of_short;
use prost::Message;

use self::fields::Fields;
pub(super) use self::fields::is_text_field;
use crate::message::{self, Failure, FailureReason, fact};
use crate::twins::decide::Decider;
use crate::twins::decide::imports::{IMPORTS_MAX, check_id, check_title};
use crate::{Class, ShardState};

/// Maximum number of imported device lists that a shard remembers, counting a list once per district. A further list
/// replaces an old one.
const LISTS_MAX: u32 = 1_000;
/// Maximum size of the recorded changes of all imported device lists of a shard. Beyond it, old lists are dropped.
const LISTS_BYTES_MAX: usize = 16 << 20;
/// Maximum size of the recorded changes of one list in one district. Further changes are only counted.
const LIST_BYTES_MAX: usize = 4 << 20;
/// The pages of the imports table that record imported device lists. They have their own range, so that a list never
/// replaces the record of an import of readings.
pub(super) const PAGES: Range<u32> = IMPORTS_MAX..IMPORTS_MAX + LISTS_MAX;

impl Decider<'_> {
    /// Validates the id and title of an imported device list. Only the caller that began the import may add to it,
    /// because a device added by somebody else could keep that caller from undoing the import.
    pub(super) fn check_list(&self, list: &message::ListName) -> Result<(), Failure> {
        check_id(&list.id, "import_id")?;
        check_title(&list.title, "import_title")?;
        let is_open = |it: &message::Import| it.is_list() && !it.is_undone() && it.caller == self.caller;
        if self.scratch.imports_of("", &list.id).iter().all(|(_, page)| is_open(&page.import)) {
            return Ok(());
        }
        let text = format!("the import `{}` is undone, or is not your list: begin a new import", list.id);
        Err(Failure::new(FailureReason::Conflict, text))
    }

    /// Records how importing the device `list` has changed the twins with these `names` since the state `before`, so
    /// that the import can be undone.
    pub(super) fn record_list(&mut self, list: &message::ListName, names: &[&str], before: &ShardState) {
        let mut by_district: BTreeMap<&str, Vec<message::ListChange>> = BTreeMap::new();
        for name in names {
            by_district.entry(district_of_short(name)).or_default().extend(self.list_change(name, before));
        }
        for (district, changes) in by_district {
            self.record_district(list, district, changes);
        }
    }

    fn list_change(&self, name: &str, before: &ShardState) -> Option<message::ListChange> {
        let (twin, kind) = self.device_with_kind(self.scratch.find(name)?)?;
        let mut change = message::ListChange { device: twin.number().0, name: name.to_owned(), ..Default::default() };
        if kind.class == Class::Device {
            let fields = Fields::of(twin, kind);
            match before.device(twin.number()) {
                Some(earlier) => change.fields = fields.changes_since(&Fields::of(earlier, kind)),
                None => change.added_digest = fields.digest(),
            }
        }
        Some(change)
    }

    fn record_district(&mut self, list: &message::ListName, district: &str, mut changes: Vec<message::ListChange>) {
        let known = self.scratch.imports_of(district, &list.id).pop();
        let district_bytes = known.map_or(0, |(_, page)| page.bytes());
        let list_bytes: usize = self.scratch.imports_of("", &list.id).iter().map(|(_, page)| page.bytes()).sum();
        let free_bytes = LIST_BYTES_MAX.saturating_sub(district_bytes).min(LISTS_BYTES_MAX.saturating_sub(list_bytes));
        let mut bytes: usize = changes.iter().map(Message::encoded_len).sum();
        let mut unrecorded = 0;
        while bytes > free_bytes
            && let Some(change) = changes.pop()
        {
            bytes -= change.encoded_len();
            unrecorded += 1;
        }
        let unused = || PAGES.into_iter().find(|number| self.scratch.imports.page(*number).is_none());
        let page = known.map(|(number, _)| number).or_else(unused);
        let forgotten_pages = self.lists_to_forget(&list.id, bytes, page.is_none());
        // If this imported device list already fills every page of the table, these changes are not recorded. The
        // client notices that, because the recorded list has fewer devices than the client has registered.
        let Some(page) = page.or(forgotten_pages.first().copied()) else { return };
        self.push(fact::Fact::ListRecorded(message::ListRecorded {
            page,
            district: district.to_owned(),
            id: list.id.clone(),
            title: list.title.clone(),
            changes,
            unrecorded,
            forgotten_pages,
        }));
    }

    /// The pages of other lists that must be dropped to free space for `added_bytes` of the list `id`. The oldest lists
    /// of the caller with the most pages go first, so that a frequent job does not push out the lists that people
    /// imported.
    fn lists_to_forget(&self, id: &str, added_bytes: usize, needs_page: bool) -> Vec<u32> {
        let mut lists: Vec<_> = self.scratch.imports.iter().filter(|(number, _)| PAGES.contains(number)).collect();
        let mut bytes = added_bytes + lists.iter().map(|(_, page)| page.bytes()).sum::<usize>();
        lists.retain(|(_, page)| page.import.id != id);
        let mut page_counts: BTreeMap<String, usize> = BTreeMap::new();
        for (_, page) in &lists {
            *page_counts.entry(page.import.caller.clone()).or_default() += 1;
        }
        lists.sort_by_key(|(_, page)| (Reverse(page_counts[&page.import.caller]), page.import.began_us));
        let mut forgotten_ids = BTreeSet::new();
        let mut forgotten = Vec::new();
        for (number, page) in lists {
            if bytes > LISTS_BYTES_MAX
                || (needs_page && forgotten.is_empty())
                || forgotten_ids.contains(&page.import.id)
            {
                forgotten_ids.insert(&page.import.id);
                bytes -= page.bytes();
                forgotten.push(number);
            }
        }
        forgotten
    }
}
