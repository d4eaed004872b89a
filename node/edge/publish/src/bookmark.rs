//! What a publisher's target has acknowledged, and how the part's twin stores it.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Device, ErrorReason, PatchDesiredRequest, Position, Twin};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_edge::plan::host_server;
use kvarter_kit::part::WorkStatus;
use kvarter_kit::{printable, through_outages, time};
use kvarter_records::kinds::part::Status;
use kvarter_records::kinds::{self, part};
use kvarter_records::parts::{self, Condition};
use kvarter_records::{Change, Record, new_record, patch, set, set_time};

use crate::part::TABLE;

/// The capacity of the twin's attribute `lastFailure`.
const FAILURE_BYTES_MAX: usize = 600;

/// A publisher's progress. Times are seconds since 1970.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Bookmark {
    /// The feed position that the target has acknowledged, by shard.
    pub(crate) positions: BTreeMap<u32, Position>,
    /// The digest of the selection and target for which all current values were sent. Empty until they are sent.
    pub(crate) current_values_digest: String,
    pub(crate) readings: i64,
    pub(crate) published_s: i64,
    pub(crate) gaps: i64,
    pub(crate) gap_s: i64,
}

/// The twin of a publisher in one cluster.
pub(crate) struct BookmarkStore<'a> {
    pub(crate) client: &'a Client,
    pub(crate) name: &'a DeviceName,
    /// The id of the cluster to which the positions belong.
    pub(crate) cluster: String,
    /// The status that a publisher without a supervisor writes to the twin itself.
    pub(crate) own_status: Option<&'a WorkStatus>,
}

impl Bookmark {
    fn of(record: &Record<'_, kinds::Part>) -> anyhow::Result<Self> {
        let positions = record.text(part::POSITIONS).split_whitespace().map(parse_position);
        let positions = positions.map(|position| position.map(|it| (it.shard, it))).collect::<Option<_>>();
        Ok(Self {
            positions: positions.context("its twin has malformed `positions`: retire the twin to begin anew")?,
            current_values_digest: record.text(part::CURRENT_VALUES_DIGEST).to_owned(),
            readings: record.whole(part::PUBLISHED_READINGS).unwrap_or(0),
            published_s: record.whole(part::PUBLISHED_AT).unwrap_or(0),
            gaps: record.whole(part::GAPS).unwrap_or(0),
            gap_s: record.whole(part::GAP_AT).unwrap_or(0),
        })
    }

    fn changes(&self) -> Vec<Change> {
        let text = |position: &Position| format!("{}:{}:{}", position.shard, position.index, position.ordinal);
        let positions: Vec<String> = self.positions.values().map(text).collect();
        vec![
            set(part::POSITIONS, &positions.join(" ")),
            set(part::CURRENT_VALUES_DIGEST, &self.current_values_digest),
            set(part::PUBLISHED_READINGS, self.readings),
            set(part::PUBLISHED_AT, self.published_s),
            set(part::GAPS, self.gaps),
            set(part::GAP_AT, self.gap_s),
        ]
    }
}

fn parse_position(text: &str) -> Option<Position> {
    let (shard, rest) = text.split_once(':')?;
    let (index, ordinal) = rest.split_once(':')?;
    Some(Position { shard: shard.parse().ok()?, index: index.parse().ok()?, ordinal: ordinal.parse().ok()? })
}

impl BookmarkStore<'_> {
    /// A publisher without a supervisor first registers the twin of `part_name`, if that is missing.
    pub(crate) async fn load(&self, part_name: &str) -> anyhow::Result<Bookmark> {
        let twin = match through_outages(|| self.twin()).await {
            Err(error) if error.is_not_found() && self.own_status.is_some() => {
                self.register(part_name).await?;
                return Ok(Bookmark::default());
            }
            twin => twin?,
        };
        let record = Record::<kinds::Part>::of(&twin);
        self.check(&record)?;
        Bookmark::of(&record)
    }

    /// Returns whether the twin has `bookmark` now. An outage, or a renewal of the lease in between, is no error.
    pub(crate) async fn store(&self, bookmark: &Bookmark) -> anyhow::Result<bool> {
        let twin = match self.twin().await {
            Ok(twin) => twin,
            Err(error) => return not_stored(error),
        };
        check_cluster(self.client, &self.cluster)?;
        let record = Record::<kinds::Part>::of(&twin);
        self.check(&record)?;
        let mut changes = bookmark.changes();
        // The cluster recognises a part's own writes by their version and the lease holder, which stays as it is.
        changes.push(set(part::LEASE_HOLDER, record.text(part::LEASE_HOLDER)));
        changes.extend(self.own_status.into_iter().flat_map(|work| self.status(work)));
        let request = PatchDesiredRequest { if_version: twin.version, ..patch(self.name.as_str(), changes) };
        self.client.patch_desired(request).await.map_or_else(not_stored, |_written| Ok(true))
    }

    async fn twin(&self) -> Result<Twin, ApiError> {
        Ok(self.client.twin(self.name, Duration::ZERO).await?.twin.unwrap_or_default())
    }

    /// Keeps a standalone publisher from writing to the twin of a part under `kvarter edge`, or of a non-publisher.
    fn check(&self, record: &Record<'_, kinds::Part>) -> anyhow::Result<()> {
        if self.own_status.is_none() {
            return Ok(());
        }
        let name = self.name.short();
        ensure!(record.text(part::SORT) == TABLE, "{name} belongs to no publisher: choose another --name");
        let is_running = record.condition(time::of(self.client.clock())) != Condition::Nowhere;
        let is_leased = !record.text(part::LEASE_HOLDER).is_empty();
        ensure!(!(is_running && is_leased), "{name} runs under `kvarter edge`: choose another --name");
        Ok(())
    }

    async fn register(&self, part_name: &str) -> anyhow::Result<()> {
        let now = time::of(self.client.clock());
        let content = [set(part::STATUS, Status::Waiting), set(part::SORT, TABLE), set_time(part::RENEWED_AT, now)];
        let labels = [(parts::LABEL.to_owned(), part_name.to_owned())].into();
        let title = Some(part_name.to_owned());
        let twin = Device { labels, title, ..new_record::<kinds::Part>(self.name.as_str(), content) };
        for registration in self.client.register(vec![twin]).await? {
            ensure!(registration.error.is_empty(), "cannot create {}: {}", self.name.short(), registration.error);
        }
        Ok(())
    }

    fn status(&self, work: &WorkStatus) -> Vec<Change> {
        let now = time::of(self.client.clock());
        let mut changes = vec![set_time(part::RENEWED_AT, now), set(part::SERVER, &host_server())];
        match work.failure() {
            Some(cause) => changes.extend([
                set(part::STATUS, Status::Failing),
                set(part::LAST_FAILURE, &printable(&cause, FAILURE_BYTES_MAX)),
                set_time(part::FAILED_AT, now),
            ]),
            None => changes.push(set(part::STATUS, Status::Running)),
        }
        changes
    }
}

/// Fails if `client` now talks to another cluster than the one with the id `cluster`.
pub(crate) fn check_cluster(client: &Client, cluster: &str) -> anyhow::Result<()> {
    ensure!(client.cluster_id() == cluster, "the town was restored from a backup: start it again");
    Ok(())
}

fn not_stored(error: ApiError) -> anyhow::Result<bool> {
    let is_conflict = error.reason() == Some(ErrorReason::VersionConflict);
    if matches!(error, ApiError::Rejected { .. }) && !is_conflict {
        return Err(anyhow::Error::from(error).context("cannot store its position"));
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bookmark_reads_back_unchanged() {
        let positions = [1, 2].map(|shard| (shard, Position { shard, index: 70, ordinal: u32::MAX })).into();
        let current_values_digest = "1f".to_owned();
        let bookmark = Bookmark { positions, current_values_digest, readings: 3, published_s: 4, gaps: 5, gap_s: 6 };
        let twin = Twin { desired: patch("", bookmark.changes()).set, ..Twin::default() };
        assert_eq!(Bookmark::of(&Record::of(&twin)).unwrap(), bookmark);
    }
}
