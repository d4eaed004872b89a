//! The manifest of one backup. Fields are only ever added, so a manifest of an earlier release can be read as a backup
//! that has only the shards' state.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::ClusterStatus;
use kvarter_conventions::time::{MINUTE_US, SECOND_US};
use serde::{Deserialize, Serialize};

use super::files::{Part, short_digest};
use super::{Retention, Vault};
use crate::api::microseconds;

const FORMAT: u32 = 1;
pub(super) const MANIFESTS: &str = "manifests";
/// Upper bound for the time that a backup needs to copy the state. It is assumed for backups of earlier releases, which
/// did not record that time.
const COPYING_MAX_US: i64 = 10 * MINUTE_US;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) format: u32,
    /// Id of the cluster, as in `ClusterStatus.cluster`.
    pub(super) cluster: String,
    /// The backup's number: see [`Manifest::number`]. Earlier releases wrote none. A manifest with a number also has a
    /// checksum.
    pub(super) number: Option<i64>,
    /// When the backup began by the cluster's clock, in microseconds since 1970. The clock may be wrong, so this does
    /// not order backups.
    pub(super) began_us: i64,
    /// The pieces of each shard: first its full state, then the log entries applied after that.
    pub(super) shards: BTreeMap<u32, Vec<Piece>>,
    /// The id of the installation (town), which stays the same across restores. Earlier releases wrote none: see
    /// [`Manifest::town`].
    pub(super) town: Option<String>,
    /// For each restore that led to this cluster, the time to which it went back.
    #[serde(default)]
    pub(super) restored_to_us: Vec<i64>,
    /// Whether the cluster had been restored, and no operator had confirmed that yet, when the backup was taken.
    #[serde(default)]
    pub(super) is_unconfirmed: bool,
    /// Whether the restored cluster was sending nothing to devices until an operator confirmed the restore, and so had
    /// not controlled them yet.
    #[serde(default)]
    pub(super) holds_orders: bool,
    pub(super) devices: Option<u64>,
    /// The revoked access links. They stay revoked in a restore to any time.
    #[serde(default)]
    pub(super) revoked_links: Vec<String>,
    /// The devices that were out of service, as `repairs::list` encodes them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) repairs: Vec<String>,
    /// The devices with emergency stops, as `repairs::list_stops` encodes them. Releases up to 0.3.0 wrote none, and
    /// could not repeat them if they were among the repairs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) stops: Vec<String>,
    /// The recorded uses of client certificates, so that a restored cluster can warn of certificates that are about to
    /// expire.
    #[serde(default)]
    pub(super) certificate_uses: String,
    /// For each part of the backup, such as the history or the audit log, the name of the object that lists its files.
    #[serde(default)]
    pub(super) lists: BTreeMap<Part, String>,
    /// The retention that this backup was explicitly given, unless that was to erase all earlier backups. Later backups
    /// that are given none respect it. Earlier releases wrote none, and ignore it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) retention: Option<Retention>,
    /// The cluster's version when the backup was taken. Releases up to 0.3.0 wrote none, nor the fields below.
    pub(super) cluster_version: Option<u32>,
    /// Whether the backup was taken on a schedule, rather than by hand.
    #[serde(default)]
    pub(super) is_regular: bool,
    /// Whether the operator has declined encryption, for this backup or for an earlier one in the same place.
    #[serde(default)]
    pub(super) declines_encryption: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Piece {
    /// The name of the object in the backup store that holds this piece of a shard's backup.
    pub(super) name: String,
    pub(super) bytes: u64,
    /// Index of the last log entry that this piece of a shard's backup contains.
    pub(super) last: u64,
    /// When the backup that stored this piece of a shard's data began, in microseconds since 1970. The piece may also
    /// contain changes made while that backup was running, but no later ones.
    pub(super) began_us: i64,
    /// When this piece of a shard's backup had been copied. Earlier releases did not record this, so
    /// [`Piece::copied_us`] estimates it.
    pub(super) copied_us: Option<i64>,
    /// Checksum of this piece of a shard's backup. Earlier releases wrote none.
    pub(super) checksum: Option<String>,
}

impl Piece {
    /// Returns a time by which this piece of a shard's backup had been copied, on the same clock as `began_us`.
    pub(super) fn copied_us(&self) -> i64 {
        self.copied_us.unwrap_or(self.began_us.saturating_add(COPYING_MAX_US))
    }

    pub(super) async fn read(&self, vault: &Vault) -> anyhow::Result<Vec<u8>> {
        let content = vault.get(&self.name).await?;
        let is_intact = match &self.checksum {
            Some(checksum) => *checksum == short_digest(&content),
            None => content.len() as u64 >= self.bytes,
        };
        ensure!(is_intact, "{} in {vault} is damaged", self.name);
        Ok(content)
    }
}

pub(super) fn name_of(number: i64) -> String {
    format!("{MANIFESTS}/{number:020}.json")
}

/// Returns the backup number in a manifest's file name, or `None` if `name` is not the name of a manifest.
pub(super) fn number_of(name: &str) -> Option<i64> {
    let number = name.strip_prefix(MANIFESTS)?.strip_prefix('/')?.strip_suffix(".json")?.parse().ok()?;
    (name_of(number) == name).then_some(number)
}

/// Returns the first line of a manifest, which opens the JSON object and holds the checksum of all other lines.
fn checksum_line(other_lines: &str) -> String {
    format!("{{ \"checksum\": \"{}\",", short_digest(other_lines))
}

impl Manifest {
    /// Creates the manifest of a new backup that has no data yet. Its number is higher than `last_number`, that of the
    /// previous backup.
    pub(super) fn new(status: &ClusterStatus, began_us: i64, last_number: Option<i64>) -> Self {
        let number = match last_number {
            // The clock is behind the last backup's number, so count on from that number. Adding the clock's
            // microseconds keeps two concurrent backups from getting the same one.
            Some(last) if last >= began_us => last.saturating_add(1 + began_us.rem_euclid(SECOND_US)),
            _ => began_us,
        };
        let unconfirmed = status.unconfirmed_restore();
        Self {
            format: FORMAT,
            cluster: status.cluster.clone(),
            number: Some(number),
            began_us,
            town: Some(status.town_id().to_owned()),
            restored_to_us: status.restores.iter().filter_map(|it| it.state_time).map(microseconds).collect(),
            is_unconfirmed: unconfirmed.is_some(),
            holds_orders: status.is_holding_back_orders(),
            cluster_version: Some(status.cluster_version),
            ..Self::default()
        }
    }

    /// Reads and checks a manifest. Returns `None` if it has been deleted in the meantime.
    pub(super) async fn read(vault: &Vault, name: &str) -> anyhow::Result<Option<Self>> {
        let Some(content) = vault.get_if_present(name).await? else { return Ok(None) };
        let manifest = Self::decode(&content).with_context(|| format!("{name} cannot be read{}", vault.hint()))?;
        ensure!(manifest.format == FORMAT, "{name} has format {}, this program knows {FORMAT}", manifest.format);
        ensure!(manifest.name() == name, "{name} has the content of {}", manifest.name());
        Ok(Some(manifest))
    }

    fn decode(content: &[u8]) -> Option<Self> {
        let text = str::from_utf8(content).ok()?;
        let manifest: Self = serde_json::from_str(text).ok()?;
        let (first_line, other_lines) = text.split_once('\n').unwrap_or((text, ""));
        let is_of_earlier_release = manifest.number.is_none() && !first_line.contains("checksum");
        (is_of_earlier_release || first_line == checksum_line(other_lines)).then_some(manifest)
    }

    pub(super) fn encode(&self) -> serde_json::Result<Vec<u8>> {
        let text = serde_json::to_string_pretty(self)?;
        let other_lines = text.strip_prefix("{\n").expect("an object begins with a line of its own");
        Ok(format!("{}\n{other_lines}", checksum_line(other_lines)).into_bytes())
    }

    /// Returns the number that orders the backups in a vault. It equals `began_us`, unless an earlier backup already
    /// had a higher number.
    pub(super) fn number(&self) -> i64 {
        self.number.unwrap_or(self.began_us)
    }

    pub(super) fn name(&self) -> String {
        name_of(self.number())
    }

    /// Returns a time by which this backup had copied the state of all shards.
    pub(super) fn copied_us(&self) -> i64 {
        self.pieces().map(Piece::copied_us).fold(self.began_us, i64::max)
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
    /// Returns a sample of a regular backup of the town `t`, with the full state of one shard.
    pub(super) fn sample(cluster: &str, began_us: i64) -> Self {
        let shards = [(1, vec![Piece { began_us, ..Piece::default() }])].into();
        Self {
            format: FORMAT,
            cluster: cluster.to_owned(),
            town: Some("t".to_owned()),
            began_us,
            shards,
            cluster_version: Some(1),
            is_regular: true,
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flipped_bit_is_found_in_every_byte_of_a_manifest() {
        let intact = Manifest { number: Some(7), ..Manifest::sample("a", 7) }.encode().unwrap();
        assert_eq!(Manifest::decode(&intact).unwrap().cluster, "a");
        for bit in 0..intact.len() * 8 {
            let mut damaged = intact.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(Manifest::decode(&damaged).is_none(), "{}", damaged.escape_ascii());
        }
    }

    #[tokio::test]
    async fn a_changed_piece_and_a_truncated_piece_of_an_earlier_release_are_reported_as_damaged() {
        let vault = Vault::open_plain("memory:///").unwrap();
        for (checksum, damaged) in [(Some(short_digest("2.345")), "4.690"), (None, "")] {
            let piece = Piece { name: "shard-1/a".to_owned(), bytes: 5, checksum, ..Piece::default() };
            vault.put(&piece.name, "2.345".into()).await.unwrap();
            assert_eq!(piece.read(&vault).await.unwrap(), b"2.345");
            vault.put(&piece.name, damaged.into()).await.unwrap();
            assert!(piece.read(&vault).await.unwrap_err().to_string().starts_with("shard-1/a"));
        }
    }

    #[test]
    fn a_new_backup_is_numbered_after_one_that_is_dated_in_the_future() {
        let number = |began_us, last| Manifest::new(&ClusterStatus::default(), began_us, Some(last)).number();
        assert_eq!(number(20, 10), 20);
        assert!(number(20, 999) > 999 && number(20, 999) != number(21, 999));
    }
}
