//! The backups of a place: the manifests that can be read, and the other files among them.

use super::Vault;
use super::manifest::{self, MANIFESTS, Manifest};

#[derive(Default)]
pub(super) struct BackupInventory {
    /// In the order in which they were taken.
    pub(super) manifests: Vec<Manifest>,
    /// In the same order.
    pub(super) damaged: Vec<DamagedBackup>,
    /// Files whose names no manifest has.
    foreign: Vec<String>,
}

pub(super) struct DamagedBackup {
    /// See [`Manifest::number`].
    pub(super) number: i64,
    pub(super) error: anyhow::Error,
}

impl BackupInventory {
    /// An error: the vault does not work.
    pub(super) async fn read(vault: &Vault) -> anyhow::Result<Self> {
        let mut inventory = Self::default();
        inventory.refresh(vault).await?;
        Ok(inventory)
    }

    /// Reads only the manifests that it does not have yet.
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

    /// Of all backups, damaged or not.
    pub(super) fn numbers(&self) -> impl Iterator<Item = i64> {
        self.manifests.iter().map(Manifest::number).chain(self.damaged.iter().map(|damaged| damaged.number))
    }

    /// A sentence for each file that is no sound manifest.
    pub(super) fn notes(&self) -> Vec<String> {
        let damaged = self
            .damaged
            .iter()
            .map(|damaged| format!("warning: a damaged backup is left out, with its revocations: {:#}", damaged.error));
        damaged.chain(self.foreign.iter().map(|name| foreign_note(name))).collect()
    }
}

/// Whether the place has a backup, sound or not.
pub async fn has_backups(vault: &Vault) -> anyhow::Result<bool> {
    Ok(vault.list(MANIFESTS).await?.iter().any(|name| manifest::number_of(name).is_some()))
}

pub(super) fn foreign_note(name: &str) -> String {
    format!("note: {} belongs to no backup, and is ignored", name.escape_debug())
}
