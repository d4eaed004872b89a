//! Keeps the stops and trips of a GTFS feed in the cluster.
//!
//! `feed` reads and checks the whole feed, `twins` turns it into stops and records of the kind `timetable`, and `plan`
//! compares these with the district. Only then does `cluster` change anything.

mod calendar;
mod cluster;
mod feed;
mod files;
mod plan;
mod record;
mod remarks;
mod report;
mod stop_times;
#[cfg(test)]
mod tests;
mod twins;

use std::path::Path;

use anyhow::Context as _;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::{Client, DistrictName};
use kvarter_conventions::text::Encoding;
use kvarter_kit::calendar::Calendar;
use serde_json::Value as Json;

use feed::Feed;
pub use feed::Selection;
use plan::{District, TimetablePlan};
use report::Report;
use twins::Twins;

/// Returns the report, for programs and for people. A dry run changes nothing.
pub async fn import(
    client: &Client,
    file: &Path,
    selection: &Selection,
    name: &DistrictName,
    dry_run: bool,
) -> anyhow::Result<(Json, String)> {
    // Timetables that are over by this time are replaced.
    let present = Calendar::read(client).await?.confirmed;
    let (twins, district, plan) = prepare(client, file, selection, name, present).await?;
    if !dry_run {
        cluster::apply(client, &plan, &district).await?;
    }
    let report = Report { twins: &twins, district: &district, plan: &plan };
    Ok((report.json(), report.text(dry_run)))
}

/// Like [`import`], into an empty district, and as if the time were `present`. Returns what the feed has, for people.
pub async fn import_for_replay(
    client: &Client,
    file: &Path,
    selection: &Selection,
    name: &DistrictName,
    present: Timestamp,
) -> anyhow::Result<String> {
    let (twins, district, plan) = prepare(client, file, selection, name, present).await?;
    cluster::apply(client, &plan, &district).await?;
    Ok(Report { twins: &twins, district: &district, plan: &plan }.contents())
}

/// Whether `path` is an archive or a directory with the files of a GTFS feed.
pub(crate) fn is_feed(path: &Path) -> bool {
    // Opening a pipe again could block.
    (path.is_file() || path.is_dir()) && files::Files::open(path, Encoding::default()).is_ok()
}

/// Reads the time zone of a feed's agency.
pub fn time_zone(file: &Path, selection: &Selection) -> anyhow::Result<TimeZone> {
    Ok(Feed::read_time_zone(file, selection)?)
}

/// Reads the feed and the district, and plans the changes as if the time were `present`.
async fn prepare(
    client: &Client,
    file: &Path,
    selection: &Selection,
    name: &DistrictName,
    present: Timestamp,
) -> anyhow::Result<(Twins, District, TimetablePlan)> {
    let feed = Feed::read(file, selection, present)?;
    let mut twins = Twins::new(feed, name).with_context(|| file.display().to_string())?;
    cluster::fit_to_kinds(client, &mut twins).await?;
    let district = cluster::read_district(client, name).await?;
    let plan = TimetablePlan::new(&twins, &district).context("nothing was changed")?;
    Ok((twins, district, plan))
}
