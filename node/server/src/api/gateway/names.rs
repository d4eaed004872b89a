//! A two-way map between the aliases and the names of a shard session's devices.

use std::collections::{BTreeSet, HashMap};

use xxhash_rust::xxh3::xxh3_64;

#[derive(Default)]
pub(super) struct Names {
    /// The short name, `{district}/{device}`, of each alias.
    by_alias: HashMap<u32, Box<str>>,
    /// The reverse index: the hash of each name, with its alias. While a stream resumes, most deliveries are looked up
    /// by name, so scanning `by_alias` would take quadratic time.
    by_hash: BTreeSet<(u64, u32)>,
}

impl Names {
    pub(super) fn insert(&mut self, alias: u32, name: &str) {
        self.remove(alias);
        self.by_alias.insert(alias, name.into());
        self.by_hash.insert((xxh3_64(name.as_bytes()), alias));
    }

    pub(super) fn remove(&mut self, alias: u32) {
        if let Some(name) = self.by_alias.remove(&alias) {
            self.by_hash.remove(&(xxh3_64(name.as_bytes()), alias));
        }
    }

    pub(super) fn name(&self, alias: u32) -> Option<&str> {
        self.by_alias.get(&alias).map(Box::as_ref)
    }

    /// The aliases of `name`, lowest first.
    pub(super) fn aliases(&self, name: &str) -> impl Iterator<Item = u32> {
        let hash = xxh3_64(name.as_bytes());
        let candidates = self.by_hash.range((hash, 0)..=(hash, u32::MAX)).map(|(_, alias)| *alias);
        candidates.filter(move |alias| self.name(*alias) == Some(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_only_its_current_aliases() {
        let mut names = Names::default();
        for alias in [7, 3, 5, 1] {
            names.insert(alias, "quay/lamp");
        }
        names.insert(5, "quay/bin");
        names.remove(1);
        assert_eq!(Vec::from_iter(names.aliases("quay/lamp")), [3, 7]);
        assert_eq!(Vec::from_iter(names.aliases("quay/bin")), [5]);
        assert_eq!(names.aliases("").count(), 0);
        assert_eq!(names.by_hash.len(), 3);
    }
}
