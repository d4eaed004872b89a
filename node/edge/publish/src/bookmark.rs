//! What a publisher's target has acknowledged, and how the part's twin stores it.

pub(crate) mod positions_as_text;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kvarter_api::v1::{Device, ErrorReason, PatchDesiredRequest, Position, Restore, Twin};
use kvarter_api::{ApiError, Client, DeviceName, DistrictName};
use kvarter_conventions::short;
use kvarter_edge::plan::host_server;
use kvarter_kit::part::WorkStatus;
use kvarter_kit::{printable, through_outages, time};
use kvarter_records::kinds::part::Status;
use kvarter_records::kinds::{self, part};
use kvarter_records::parts::{self, Condition};
use kvarter_records::{Change, Record, new_record, patch, set, set_time};
use serde::{Deserialize, Serialize};

use crate::part::TABLE;

/// The capacity of the twin's attribute `districts`.
const DISTRICTS_BYTES_MAX: usize = 1_900;
/// The capacity of the twin's attribute `lastFailure`.
const FAILURE_BYTES_MAX: usize = 600;

/// A publisher's progress. Times are seconds since 1970. A database stores its fields.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
pub(crate) struct Bookmark {
    /// The feed position that the target has acknowledged, by shard.
    #[serde(with = "positions_as_text")]
    pub(crate) positions: BTreeMap<u32, Position>,
    /// The digest of the selection and target for which all current values were sent. Empty until they are sent.
    pub(crate) current_values_digest: String,
    pub(crate) readings: i64,
    pub(crate) published_s: i64,
    pub(crate) gaps: i64,
    pub(crate) gap_s: i64,
    pub(crate) gap_begin_s: i64,
    /// The target has acknowledged all that was stored before this time.
    pub(crate) complete_s: i64,
    /// The town's restores up to `complete_s`. `None` if the twin does not say.
    pub(crate) restores: Option<i64>,
    /// Since when each district is selected, in microseconds, by its full name. `None` if the twin does not say.
    pub(crate) districts: Option<BTreeMap<String, i64>>,
    /// The digest of the selection and the target, and since when it is in use, in microseconds.
    pub(crate) digest: String,
    pub(crate) digest_us: i64,
}

/// The twin of a publisher in one cluster.
pub(crate) struct BookmarkStore<'a> {
    pub(crate) client: &'a Client,
    pub(crate) name: &'a DeviceName,
    /// The id of the cluster to which the positions belong.
    pub(crate) cluster: String,
    /// The status that a publisher without a supervisor writes to the twin itself.
    pub(crate) own_status: Option<&'a WorkStatus>,
    /// Whether the cluster has `STATED_USE_VERSION`. A leader before it refuses the attributes that came with it.
    pub(crate) is_upgraded: bool,
}

impl Bookmark {
    /// Whether the time since `complete_s` must be sent again.
    pub(crate) fn has_open_gap(&self) -> bool {
        self.gap_begin_s > 0 && self.complete_s <= self.gap_begin_s
    }

    pub(crate) fn open_gap(&mut self, now_s: i64) {
        self.current_values_digest.clear();
        self.gaps += 1;
        self.gap_s = now_s;
        self.gap_begin_s = self.complete_s;
    }

    /// Prepares a start at `now`, with the selected `districts`, the publisher's `digest` and the town's `restores`.
    /// Fails if the twin has no room for the districts.
    pub(crate) fn resume(
        &mut self,
        districts: &[String],
        digest: &str,
        restores: &[Restore],
        now: Timestamp,
    ) -> anyhow::Result<()> {
        if self.digest != digest {
            digest.clone_into(&mut self.digest);
            self.digest_us = now.as_microsecond();
        }
        let is_new = self.positions.is_empty();
        if self.complete_s == 0 {
            self.complete_s = if self.published_s > 0 { self.published_s } else { now.as_second() };
        }
        let handled = *self.restores.get_or_insert(count(restores));
        let unhandled = restores.iter().skip(usize::try_from(handled).unwrap_or(0));
        if let Some(state_s) = unhandled.filter_map(|restore| Some(restore.state_time?.seconds)).min() {
            if !self.has_open_gap() {
                self.open_gap(now.as_second());
            }
            self.complete_s = self.complete_s.min(state_s);
            self.gap_begin_s = self.complete_s;
        }
        let since_us = |district: &String| match &self.districts {
            // The publisher has run since before merges were recorded.
            None if !is_new => 0,
            known => known.as_ref().and_then(|known| known.get(district).copied()).unwrap_or(now.as_microsecond()),
        };
        self.districts = Some(districts.iter().map(|district| (district.clone(), since_us(district))).collect());
        let bytes = self.districts_text().len();
        ensure!(
            bytes <= DISTRICTS_BYTES_MAX,
            "its {} districts take {bytes} bytes, but its twin has room for {DISTRICTS_BYTES_MAX}: divide them among \
             several publishers, or select by --label",
            districts.len()
        );
        Ok(())
    }

    /// Since when each district is selected, as a filter of the feed states it.
    pub(crate) fn district_times(&self) -> anyhow::Result<BTreeMap<String, prost_types::Timestamp>> {
        let since = |(name, time_us): (&String, &i64)| {
            Ok((name.clone(), time::to_message(Timestamp::from_microsecond(*time_us)?)))
        };
        self.districts.iter().flatten().map(since).collect()
    }

    fn of(record: &Record<'_, kinds::Part>) -> anyhow::Result<Self> {
        let positions = positions_as_text::parse(record.text(part::POSITIONS));
        let (digest, districts) = record.get(part::DISTRICTS).and_then(|text| text.split_once(';')).unzip();
        let (digest_us, digest) = digest.and_then(|text| text.split_once('=')).unwrap_or(("0", ""));
        let districts = districts.map(parse_districts);
        let districts = districts.map(|it| it.context("its twin has malformed `districts`")).transpose()?;
        Ok(Self {
            positions: positions.context("its twin has malformed `positions`: retire the twin to begin anew")?,
            current_values_digest: record.text(part::CURRENT_VALUES_DIGEST).to_owned(),
            readings: record.whole(part::PUBLISHED_READINGS).unwrap_or(0),
            published_s: record.whole(part::PUBLISHED_AT).unwrap_or(0),
            gaps: record.whole(part::GAPS).unwrap_or(0),
            gap_s: record.whole(part::GAP_AT).unwrap_or(0),
            gap_begin_s: record.whole(part::GAP_BEGIN).unwrap_or(0),
            complete_s: record.whole(part::COMPLETE_UNTIL).unwrap_or(0),
            restores: record.whole(part::RESTORES),
            districts,
            digest: digest.to_owned(),
            digest_us: digest_us.parse().context("its twin has malformed `districts`")?,
        })
    }

    /// Returns the twin's attribute `districts`, such as `25=1f;17:north,quay 25:hill`. The digest and its time come
    /// first. Districts with the same time are listed together, since the attribute has little room.
    fn districts_text(&self) -> String {
        let mut by_time = BTreeMap::<i64, Vec<String>>::new();
        for (name, time_us) in self.districts.iter().flatten() {
            by_time.entry(*time_us).or_default().push(short(name));
        }
        let groups = Vec::from_iter(by_time.iter().map(|(time_us, names)| format!("{time_us}:{}", names.join(","))));
        format!("{}={};{}", self.digest_us, self.digest, groups.join(" "))
    }

    fn changes(&self, is_upgraded: bool) -> Vec<Change> {
        let mut changes = vec![
            set(part::POSITIONS, &positions_as_text::show(&self.positions)),
            set(part::CURRENT_VALUES_DIGEST, &self.current_values_digest),
            set(part::PUBLISHED_READINGS, self.readings),
            set(part::PUBLISHED_AT, self.published_s),
            set(part::GAPS, self.gaps),
            set(part::GAP_AT, self.gap_s),
        ];
        if is_upgraded {
            changes.extend([
                set(part::GAP_BEGIN, self.gap_begin_s),
                set(part::COMPLETE_UNTIL, self.complete_s),
                set(part::RESTORES, self.restores.unwrap_or(0)),
                set(part::DISTRICTS, &self.districts_text()),
            ]);
        }
        changes
    }
}

pub(crate) fn count(restores: &[Restore]) -> i64 {
    restores.len().try_into().unwrap_or(i64::MAX)
}

fn parse_districts(text: &str) -> Option<BTreeMap<String, i64>> {
    let mut districts = BTreeMap::new();
    for group in text.split_whitespace() {
        let (time_us, names) = group.split_once(':')?;
        let time_us: i64 = time_us.parse().ok()?;
        districts.extend(names.split(',').map(|name| (DistrictName::in_full(name), time_us)));
    }
    Some(districts)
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
        let mut changes = bookmark.changes(self.is_upgraded);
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
        let bookmark = Bookmark {
            positions,
            current_values_digest,
            readings: 3,
            published_s: 4,
            gaps: 5,
            gap_s: 6,
            gap_begin_s: 7,
            complete_s: 8,
            restores: Some(9),
            digest: "2e".to_owned(),
            digest_us: 11,
            districts: Some(
                [("north", 10), ("quay", 10), ("hill", 11)]
                    .map(|(name, time_us)| (DistrictName::in_full(name), time_us))
                    .into(),
            ),
        };
        let twin = Twin { desired: patch("", bookmark.changes(true)).set, ..Twin::default() };
        assert_eq!(Bookmark::of(&Record::of(&twin)).unwrap(), bookmark);
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn only_a_restore_since_the_first_start_is_a_gap_and_it_counts_once() {
        let restores =
            [10, 50].map(|second| Restore { state_time: Some(time::to_message(at(second))), ..Restore::default() });
        let mut bookmark = Bookmark::default();
        bookmark.resume(&[], "", &restores[..1], at(60)).unwrap();
        assert!(!bookmark.has_open_gap());
        for now in [100, 200] {
            bookmark.resume(&[], "", &restores, at(now)).unwrap();
            assert!(bookmark.has_open_gap());
            assert_eq!((bookmark.gaps, bookmark.gap_begin_s, bookmark.gap_s), (1, 50, 100));
        }
    }

    #[test]
    fn a_district_keeps_its_time_when_another_one_is_added() {
        let districts = ["districts/north", "districts/quay"].map(str::to_owned);
        let mut bookmark = Bookmark::default();
        bookmark.resume(&districts[..1], "one", &[], at(1)).unwrap();
        bookmark.resume(&districts, "two", &[], at(2)).unwrap();
        bookmark.resume(&districts, "two", &[], at(3)).unwrap();
        assert_eq!(bookmark.digest_us, 2_000_000);
        assert_eq!(Vec::from_iter(bookmark.districts.unwrap().into_values()), [1_000_000, 2_000_000]);
    }
}
