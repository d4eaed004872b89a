//! The pages that record imports, one import per page.
//!
//! Imported readings are stored only in the history, which hides those of undone imports. For an imported device list,
//! the page holds the changes that an undo has to revert.

mod device_set;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kvarter_cluster::{DamagedBytes, PageContent};
use prost::Message;

use self::device_set::DeviceSet;
use crate::twins::state::page;
use crate::{ShardState, message};

#[derive(Clone, Default)]
pub(crate) struct ImportPage {
    pub(crate) import: message::Import,
    /// The devices that the import has readings or changes for. Permissions on these devices decide who may see and
    /// undo it.
    pub(crate) devices: DeviceSet,
    /// The changes that are not undone yet, each an encoded [`message::ListChange`]. Encoded, they take a fraction of
    /// the memory.
    pub(crate) changes: Vec<Bytes>,
    pub(crate) kept: Vec<message::KeptTwin>,
}

impl message::Import {
    pub fn is_undone(&self) -> bool {
        self.undone_us != 0
    }

    pub fn is_list(&self) -> bool {
        self.list.is_some()
    }

    /// Whether a connector has delivered its readings in a file.
    pub fn is_delivery(&self) -> bool {
        !self.connector.is_empty()
    }
}

impl ImportPage {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::ImportPage| page.format)?;
        let import = decoded.import.ok_or_else(|| page::damaged("a page without its import"))?;
        if decoded.changes.iter().any(|change| message::ListChange::decode(&change[..]).is_err()) {
            return Err(page::damaged("a change of a list cannot be read"));
        }
        Ok(Self {
            import,
            devices: decoded.devices.into_iter().collect(),
            changes: decoded.changes,
            kept: decoded.kept,
        })
    }

    pub(crate) fn newest_changes(&self) -> impl Iterator<Item = message::ListChange> {
        self.oldest_changes().rev()
    }

    pub(crate) fn oldest_changes(&self) -> impl DoubleEndedIterator<Item = message::ListChange> {
        self.changes.iter().map(|change| decode_change(&change[..]))
    }

    pub(crate) fn replace_field(&mut self, index: usize, new: &message::FieldChange) {
        let Some(encoded) = self.changes.get_mut(index) else { return };
        let mut change = decode_change(&encoded[..]);
        if let Some(old) = change.fields.iter_mut().find(|old| old.field == new.field) {
            old.clone_from(new);
        }
        *encoded = change.encode_to_vec().into();
    }

    /// The approximate size of the encoded page.
    pub(crate) fn bytes(&self) -> usize {
        let changes: usize = self.changes.iter().map(Bytes::len).sum();
        let kept: usize = self.kept.iter().map(Message::encoded_len).sum();
        changes + kept + self.devices.len() * size_of::<u32>()
    }
}

fn decode_change(bytes: &[u8]) -> message::ListChange {
    message::ListChange::decode(bytes).expect("it was checked with its page")
}

impl PageContent for ImportPage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let import = Some(self.import.clone());
        let devices = self.devices.iter().collect();
        let changes = self.changes.clone();
        let kept = self.kept.clone();
        page::append(&message::ImportPage { format: page::FORMAT, import, devices, changes, kept }, buffer);
    }
}

impl ShardState {
    /// The imports with the numbers of their pages. An empty `district` or `id` selects all.
    pub(crate) fn imports_of(&self, district: &str, id: &str) -> Vec<(u32, &ImportPage)> {
        let fits = |wanted: &str, own: &str| wanted.is_empty() || wanted == own;
        let pages = self.imports.iter();
        pages.filter(|(_, page)| fits(district, &page.import.district) && fits(id, &page.import.id)).collect()
    }

    /// The ids of the undone imports of readings, by district.
    pub fn undone_imports(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut ids = BTreeMap::<_, BTreeSet<_>>::new();
        for (_, page) in self.imports.iter().filter(|(_, page)| page.import.is_undone() && !page.import.is_list()) {
            ids.entry(page.import.district.clone()).or_default().insert(page.import.id.clone());
        }
        ids
    }
}
