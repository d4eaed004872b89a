//! The file in which a connector keeps a provider's data and its schedules over a restart. It may be deleted.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use kvarter_kit::file::replace_file;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::schedule::Schedule;

pub(super) struct Cache {
    pub(super) file: PathBuf,
    source: String,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Memory<K> {
    /// Tells the files of other areas, places, tariffs and addresses apart.
    source: String,
    pub(super) known: K,
    /// By dataset.
    pub(super) schedules: BTreeMap<String, Schedule>,
}

impl Cache {
    pub(super) fn new(directory: &Path, twin: &str, source: String) -> Self {
        Self { file: directory.join(format!("{}.json", twin.replace('/', "."))), source }
    }

    /// Empty if the file is missing, damaged, or from another source.
    pub(super) fn load<K: Default + DeserializeOwned>(&self) -> Memory<K> {
        let saved = std::fs::read(&self.file).ok().and_then(|bytes| serde_json::from_slice::<Memory<K>>(&bytes).ok());
        let own = saved.filter(|memory| memory.source == self.source);
        own.unwrap_or_else(|| Memory { source: self.source.clone(), ..Memory::default() })
    }

    pub(super) fn save<K: Serialize>(&self, memory: &Memory<K>) -> io::Result<()> {
        std::fs::create_dir_all(self.file.parent().expect("it was joined to a directory"))?;
        replace_file(&self.file, &serde_json::to_vec(memory)?)
    }
}
