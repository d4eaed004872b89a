//! Runs the first pass of an import without a cluster.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use clap::Parser;
use futures::executor::block_on;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Device, Kind, Twin};

use super::ListOptions;
use super::dev_eui::keep_registered_names;
use super::list::List;
use super::pass::{Batches, compare, outcomes};
use super::summary::Summary;
use super::survey::Survey;
use crate::plan::{Change, checking_kinds};
use crate::remark::Remark;

static CHECKING_KINDS: LazyLock<BTreeMap<String, kvarter_model::Kind>> =
    LazyLock::new(|| checking_kinds(&KINDS).unwrap());

/// The kinds that the tests use.
pub(super) static KINDS: LazyLock<Vec<Kind>> = LazyLock::new(|| {
    let names = "battery building charging_token garage job lighting luminaire road_segment waste_container \
        water_meter water_pump water_tank work_order";
    names.split(' ').map(kvarter_records::translation::test_harness::kind).collect()
});

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    arguments: ListOptions,
}

#[derive(Debug)]
pub(super) struct Imported {
    pub(super) devices: Vec<Device>,
    /// Each as `row 2: REASON`.
    pub(super) refused: Vec<String>,
    pub(super) summary: String,
    /// Those of the refused rows, then the warnings.
    pub(super) remarks: Vec<Remark>,
}

/// Imports a file with these bytes.
pub(super) fn import(bytes: &[u8], options: &str) -> anyhow::Result<Imported> {
    import_with(KINDS.clone(), bytes, options)
}

pub(super) fn import_with(kinds: Vec<Kind>, bytes: &[u8], options: &str) -> anyhow::Result<Imported> {
    run(kinds, &BTreeMap::new(), bytes, options)
}

pub(super) fn import_after(registered: &[Device], bytes: &[u8], options: &str) -> anyhow::Result<Imported> {
    let twin = |device: &Device| (device.name.clone(), Twin { device: Some(device.clone()), ..Twin::default() });
    run(KINDS.clone(), &registered.iter().map(twin).collect(), bytes, options)
}

pub(super) fn import_over(twin: Twin, bytes: &[u8], options: &str) -> anyhow::Result<Imported> {
    let name = twin.device.as_ref().unwrap().name.clone();
    run(KINDS.clone(), &BTreeMap::from([(name, twin)]), bytes, options)
}

fn run(kinds: Vec<Kind>, known: &BTreeMap<String, Twin>, bytes: &[u8], options: &str) -> anyhow::Result<Imported> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, bytes)?;
    let line = ["import", file.path().to_str().unwrap()].into_iter().chain(options.split_whitespace());
    let mut list = List::open(&Line::try_parse_from(line)?.arguments, kinds, TimeZone::UTC)?;
    block_on(keep_registered_names(&mut list, async |_: Vec<String>| anyhow::Ok(known.clone())))?;
    let mut survey = Survey::new(&list);
    let mut batches = Batches::new(&list)?;
    let mut devices = Vec::new();
    let mut refused = Vec::new();
    let mut remarks = Vec::new();
    while let Some(batch) = batches.next()? {
        for outcome in outcomes(batch, known, &CHECKING_KINDS) {
            match &outcome.result {
                Ok((entry, _)) => devices.push(entry.device.clone()),
                Err(refusal) => {
                    refused.push(format!("row {}: {}", outcome.row, refusal.reason));
                    remarks.push(refusal.reason.clone());
                }
            }
            survey.add(outcome)?;
        }
    }
    survey.check(&batches.filled)?;
    let summary = Summary::new(&survey, &batches.filled);
    remarks.extend(summary.warnings.iter().cloned());
    Ok(Imported { devices, refused, summary: summary.to_string(), remarks })
}

/// Whether importing `device` leaves the registered `twin` as it is.
pub(super) fn is_unchanged(mut device: Device, twin: &Twin) -> bool {
    let kind = &CHECKING_KINDS[&device.kind];
    compare(&mut device, Some(twin), kind).unwrap() == Change::Unchanged
}
