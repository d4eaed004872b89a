//! The file in which a connector keeps a provider's data and its schedules across restarts. It is safe to delete.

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
    /// The description of the source, so that a file for another area, location, tariff or address is not used.
    source: String,
    pub(super) known: K,
    /// The schedule of each dataset, by its name.
    pub(super) schedules: BTreeMap<String, Schedule>,
}

impl Cache {
    pub(super) fn new(directory: &Path, twin: &str, source: String) -> Self {
        Self { file: directory.join(format!("{}.json", twin.replace('/', "."))), source }
    }

    /// Loads the cache. The result is empty if the file is missing, damaged, or from another source.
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
