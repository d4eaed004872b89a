//! The manifest of one backup. Fields are only added, so the manifests of earlier releases read as backups of the state
//! alone.

use std::collections::BTreeMap;

use anyhow::{anyhow, ensure};
use kvarter_api::v1::ClusterStatus;
use serde::{Deserialize, Serialize};

use super::Vault;
use super::files::Part;
use crate::api::microseconds;

const FORMAT: u32 = 1;
const MANIFESTS: &str = "manifests";

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) format: u32,
    /// Id of the cluster, as in `ClusterStatus.cluster`.
    pub(super) cluster: String,
    /// When it began, microseconds since 1970.
    pub(super) began_us: i64,
    /// The state of each shard, followed by the entries applied after it.
    pub(super) shards: BTreeMap<u32, Vec<Piece>>,
    /// See [`Manifest::town`].
    pub(super) town: Option<String>,
    /// The times to which the restores went back that have led to the cluster.
    #[serde(default)]
    pub(super) restored_to_us: Vec<i64>,
    /// Nobody had confirmed the last of them.
    #[serde(default)]
    pub(super) is_unconfirmed: bool,
    /// The cluster waited for that confirmation, and did not run the town yet.
    #[serde(default)]
    pub(super) holds_orders: bool,
    pub(super) devices: Option<u64>,
    /// They stay revoked in a restore to any time.
    #[serde(default)]
    pub(super) revoked_links: Vec<String>,
    /// The names of the objects with the lists of files.
    #[serde(default)]
    pub(super) lists: BTreeMap<Part, String>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Piece {
    /// Name in the vault.
    pub(super) name: String,
    pub(super) bytes: u64,
    /// Index of the last entry that it contains.
    pub(super) last: u64,
    /// Start of the backup that took this piece, microseconds since 1970. A state shows no time after that, except what
    /// the backup itself took.
    pub(super) began_us: i64,
}

impl Manifest {
    /// One without pieces and lists.
    pub(super) fn new(status: &ClusterStatus, began_us: i64) -> Self {
        let unconfirmed = status.unconfirmed_restore();
        Self {
            format: FORMAT,
            cluster: status.cluster.clone(),
            began_us,
            town: Some(status.town_id().to_owned()),
            restored_to_us: status.restores.iter().filter_map(|it| it.state_time).map(microseconds).collect(),
            is_unconfirmed: unconfirmed.is_some(),
            holds_orders: unconfirmed.is_some_and(|restore| restore.holds_orders),
            ..Self::default()
        }
    }

    /// All manifests in the vault, oldest first.
    pub(super) async fn all(vault: &Vault) -> anyhow::Result<Vec<Self>> {
        let (manifests, mut damage) = Self::readable(vault).await?;
        damage.pop().map_or(Ok(manifests), Err)
    }

    /// Those that can be read, and the errors of the others.
    pub(super) async fn readable(vault: &Vault) -> anyhow::Result<(Vec<Self>, Vec<anyhow::Error>)> {
        let (mut manifests, mut damage) = (Vec::new(), Vec::new());
        for name in vault.list(MANIFESTS).await? {
            match Self::read(vault, &name).await {
                Ok(manifest) => manifests.push(manifest),
                Err(error) if Vault::is_out_of_order(&error) => return Err(error),
                Err(error) => damage.push(error),
            }
        }
        Ok((manifests, damage))
    }

    async fn read(vault: &Vault, name: &str) -> anyhow::Result<Self> {
        let manifest: Self = serde_json::from_slice(&vault.get(name).await?)
            .map_err(|_not_json| anyhow!("{name} cannot be read{}", vault.hint()))?;
        ensure!(manifest.format == FORMAT, "{name} has format {}, this program knows {FORMAT}", manifest.format);
        Ok(manifest)
    }

    pub(super) fn name(&self) -> String {
        format!("{MANIFESTS}/{:020}.json", self.began_us)
    }

    pub(super) fn town(&self) -> &str {
        self.town.as_deref().unwrap_or(&self.cluster)
    }

    pub(super) fn pieces(&self) -> impl Iterator<Item = &Piece> {
        self.shards.values().flatten()
    }
}

#[cfg(test)]
impl Manifest {
    /// A backup of the town `t`, with one shard whose state it has copied in full.
    pub(super) fn sample(cluster: &str, began_us: i64) -> Self {
        let shards = [(1, vec![Piece { began_us, ..Piece::default() }])].into();
        Self { cluster: cluster.to_owned(), town: Some("t".to_owned()), began_us, shards, ..Self::default() }
    }
}
