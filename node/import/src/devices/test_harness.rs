//! Runs the first pass of an import without a cluster, as if that were empty.

use std::sync::LazyLock;

use clap::Parser;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Device, Kind, Twin};
use kvarter_model::Catalog;
use kvarter_records::conversion::kind_to_public;

use super::ImportArguments;
use super::list::List;
use super::pass::{Batches, Outcome, compare};
use super::summary::Summary;
use super::survey::Survey;
use crate::plan::Change;

static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::built_in);

/// The kinds that the tests use.
pub(super) static KINDS: LazyLock<Vec<Kind>> = LazyLock::new(|| {
    let names = "battery building charging_token job lighting luminaire road_segment waste_container water_pump \
        water_tank work_order";
    names.split(' ').map(|name| kind_to_public(CATALOG.kind(name).unwrap())).collect()
});

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    arguments: ImportArguments,
}

#[derive(Debug)]
pub(super) struct Imported {
    pub(super) devices: Vec<Device>,
    /// Each as `row 2: REASON`.
    pub(super) refused: Vec<String>,
    pub(super) summary: String,
}

/// Imports a file with these bytes.
pub(super) fn import(bytes: &[u8], options: &str) -> anyhow::Result<Imported> {
    import_with(KINDS.clone(), bytes, options)
}

pub(super) fn import_with(kinds: Vec<Kind>, bytes: &[u8], options: &str) -> anyhow::Result<Imported> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, bytes)?;
    let line = ["import", file.path().to_str().unwrap()].into_iter().chain(options.split_whitespace());
    let list = List::open(&Line::try_parse_from(line)?.arguments, kinds, TimeZone::UTC)?;
    let mut survey = Survey::new(&list);
    let mut batches = Batches::new(&list)?;
    let mut devices = Vec::new();
    let mut refused = Vec::new();
    while let Some(batch) = batches.next()? {
        for (row, entry) in batch {
            let result = entry.and_then(|mut entry| {
                let kind = CATALOG.kind(&entry.device.kind).unwrap();
                compare(&mut entry.device, None, kind).map(|change| (entry, change))
            });
            match &result {
                Ok((entry, _)) => devices.push(entry.device.clone()),
                Err(refusal) => refused.push(format!("row {row}: {}", refusal.reason)),
            }
            survey.add(Outcome { row, result })?;
        }
    }
    survey.check(&batches.filled)?;
    Ok(Imported { devices, refused, summary: Summary::new(&survey, &batches.filled).to_string() })
}

/// Whether importing `device` leaves the registered `twin` as it is.
pub(super) fn is_unchanged(mut device: Device, twin: &Twin) -> bool {
    let kind = CATALOG.kind(&device.kind).unwrap();
    compare(&mut device, Some(twin), kind).unwrap() == Change::Unchanged
}
