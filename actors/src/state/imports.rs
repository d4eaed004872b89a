//! Imports of old readings, one per page. Their readings are only in history, which leaves out those of undone imports.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_cluster::{DamagedBytes, PageContent};

use crate::state::page;
use crate::{ShardState, message};

#[derive(Clone, Default)]
pub(crate) struct ImportPage {
    pub(crate) import: message::Import,
    /// The devices with readings in it. They decide who may see and undo it.
    pub(crate) devices: BTreeSet<u32>,
}

impl message::Import {
    pub fn is_undone(&self) -> bool {
        self.undone_us != 0
    }
}

impl ImportPage {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::ImportPage| page.format)?;
        let import = decoded.import.ok_or_else(|| page::damaged("a page without its import"))?;
        Ok(Self { import, devices: decoded.devices.into_iter().collect() })
    }
}

impl PageContent for ImportPage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let import = Some(self.import.clone());
        let devices = self.devices.iter().copied().collect();
        page::append(&message::ImportPage { format: page::FORMAT, import, devices }, buffer);
    }
}

impl ShardState {
    /// The imports with the numbers of their pages. An empty `district` or `id` selects all.
    pub(crate) fn imports_of(&self, district: &str, id: &str) -> Vec<(u32, &ImportPage)> {
        let fits = |wanted: &str, own: &str| wanted.is_empty() || wanted == own;
        let pages = self.imports.iter();
        pages.filter(|(_, page)| fits(district, &page.import.district) && fits(id, &page.import.id)).collect()
    }

    /// The ids of the undone imports, by district.
    pub fn undone_imports(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut ids = BTreeMap::<_, BTreeSet<_>>::new();
        for (_, page) in self.imports.iter().filter(|(_, page)| page.import.is_undone()) {
            ids.entry(page.import.district.clone()).or_default().insert(page.import.id.clone());
        }
        ids
    }
}
