//! Lists the backups in a vault: readable manifests, damaged ones, and unrelated files in the manifest folder.

use super::Vault;
use super::manifest::{self, MANIFESTS, Manifest};
use futures::future::LocalBoxFuture;

#[derive(Default)]
pub(super) struct BackupInventory {
    /// The readable manifests, in the order in which the backups were taken.
    pub(super) manifests: Vec<Manifest>,
    /// The backups whose manifests cannot be read, in the order in which they were taken.
    pub(super) damaged: Vec<DamagedBackup>,
    /// Files in the manifest folder whose names are not those of manifests.
    foreign: Vec<String>,
}

pub(super) struct DamagedBackup {
    /// The backup's number, which gives its order. See [`Manifest::number`].
    pub(super) number: i64,
    pub(super) error: anyhow::Error,
}

impl BackupInventory {
    /// Reads all manifests. Fails only if the vault itself is not working.
    pub(super) async fn read(vault: &Vault) -> anyhow::Result<Self> {
        let mut inventory = Self::default();
        inventory.refresh(vault).await?;
        Ok(inventory)
    }

    /// Updates the inventory, reading only the manifests that are not known yet.
    pub(super) async fn refresh(&mut self, vault: &Vault) -> anyhow::Result<()> {
        let known = std::mem::take(self).manifests;
        for name in vault.list(MANIFESTS).await? {
            let Some(number) = manifest::number_of(&name) else {
                self.foreign.push(name);
                continue;
            };
            if let Ok(index) = known.binary_search_by_key(&number, Manifest::number) {
                self.manifests.push(known[index].clone());
                continue;
            }
            match Manifest::read(vault, &name).await {
                Ok(manifest) => self.manifests.extend(manifest),
                Err(error) if Vault::is_out_of_order(&error) => return Err(error),
                Err(error) => self.damaged.push(DamagedBackup { number, error }),
            }
        }
        Ok(())
    }

    /// Returns the numbers of all backups, including damaged ones.
    pub(super) fn numbers(&self) -> impl Iterator<Item = i64> {
        self.manifests.iter().map(Manifest::number).chain(self.damaged.iter().map(|damaged| damaged.number))
    }

    /// Returns a message for each damaged manifest and each unrelated file.
    pub(super) fn notes(&self) -> Vec<String> {
        let damaged = self
            .damaged
            .iter()
            .map(|damaged| format!("warning: a damaged backup is left out, with its revocations: {:#}", damaged.error));
        damaged.chain(self.foreign.iter().map(|name| foreign_note(name))).collect()
    }
}

/// Whether the vault has any backup, even a damaged one.
pub fn has_backups(vault: &Vault) -> LocalBoxFuture<'_, anyhow::Result<bool>> {
    Box::pin(async move { Ok(vault.list(MANIFESTS).await?.iter().any(|name| manifest::number_of(name).is_some())) })
}

pub(super) fn foreign_note(name: &str) -> String {
    format!("note: {} belongs to no backup, and is ignored", name.escape_debug())
}
