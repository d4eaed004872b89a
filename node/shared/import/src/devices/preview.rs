//! `kvarter read-list`: the dry run of an import, in the process that a node starts for `PreviewList`.
//!
//! It has no connection to the cluster. The node sends the file through a pipe, and looks up twins as its caller.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _, stdin, stdout};
use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use futures::executor::block_on;
use jiff::tz::TimeZone;
use kvarter_api::v1::list_row::Outcome;
use kvarter_api::v1::{
    BatchGetTwinsResponse, Kind, ListColumn, ListRow, PreviewListRequest, PreviewListResponse, Twin,
};
use kvarter_api::{DeviceName, DistrictName};
use kvarter_records::list_preview::{ListJob, ListProgress};
use prost::Message;
use rustix::process::{Resource, Rlimit, getrlimit, nice, setrlimit};

use super::columns::Mapping;
use super::list::List;
use super::pass::{Batches, EvaluatedRow, Filled, ids_of_new_names, outcomes};
use super::summary::Summary;
use super::survey::Survey;
use super::{ListOptions, dev_eui, geojson};
use crate::plan::{self, Change};
use crate::remark::{self, Remark};
use crate::sheet::{Content, DecimalMark, Sheet};

const ROWS_MAX: usize = 10_000;
/// Bytes of memory, bytes of a temporary file, seconds of processor time, and no core dump.
const LIMITS: [(Resource, u64); 4] =
    [(Resource::Data, 256 << 20), (Resource::Fsize, 64 << 20), (Resource::Cpu, 60), (Resource::Core, 0)];

pub fn run() -> anyhow::Result<ExitCode> {
    for (resource, most) in LIMITS {
        let limit = Some(getrlimit(resource).current.map_or(most, |current| current.min(most)));
        setrlimit(resource, Rlimit { current: limit, maximum: limit })?;
    }
    nice(10)?;
    let ListJob { request, kinds, time_zone } = receive()?;
    let request = request.context("the job has no request")?;
    let encoding = given(&request.encoding).map(str::parse).transpose()?.unwrap_or_default();
    let content = Content::of_bytes(request.file_name.as_ref(), &request.content, encoding)?;
    let mut preview = PreviewListResponse::default();
    if let Err(error) = read(&request, &content, kinds, &time_zone, &mut preview) {
        let problem = Remark::of_error(&error);
        preview.problem = problem.to_string();
        preview.problem_remark = Some(problem.coded);
        preview.rows.clear();
    }
    if preview.columns.is_empty() {
        // The caller needs them to name the columns that were not recognised.
        let headings = headings(&request, &content).unwrap_or_default().into_iter();
        preview.columns = headings.map(|heading| ListColumn { heading, ..ListColumn::default() }).collect();
    }
    preview.columns.retain(|column| !column.heading.is_empty());
    send(&ListProgress { preview: Some(preview), ..ListProgress::default() })?;
    Ok(ExitCode::SUCCESS)
}

/// Fails if the list is wrong as a whole.
fn read(
    request: &PreviewListRequest,
    content: &Content,
    kinds: Vec<Kind>,
    time_zone: &str,
    preview: &mut PreviewListResponse,
) -> anyhow::Result<()> {
    let checking_kinds = plan::checking_kinds(&kinds)?;
    let mut list = List::read(content, &options(request)?, kinds, TimeZone::get(time_zone)?)?;
    block_on(dev_eui::keep_registered_names(&mut list, async |names: Vec<String>| twins(names)))?;
    let mut survey = Survey::new(&list);
    let mut batches = Batches::new(&list)?;
    while let Some(batch) = batches.next()? {
        ensure!(preview.rows.len() + batch.len() <= ROWS_MAX, remark::many_rows(ROWS_MAX));
        preview.columns = columns(&list, &batches.filled);
        let entries = batch.iter().filter_map(|(_, entry)| entry.as_ref().ok());
        let found = look_up(entries.map(|entry| entry.device.name.clone()).collect())?;
        let mut known = plan::by_name(found.twins);
        known.extend(found.moved);
        let edited = twins_with_ids(ids_of_new_names(&batch, &known))?;
        known.extend(plan::by_name(edited));
        for outcome in outcomes(batch, &known, &checking_kinds) {
            preview.rows.push(to_public(&outcome));
            survey.add(outcome)?;
        }
    }
    survey.check(&batches.filled)?;
    let mut warnings = Summary::new(&survey, &batches.filled).warnings;
    if let Some(references) = &survey.references {
        warnings.extend(block_on(references.warnings(async |names: Vec<String>| twins(names), list.row_word))?);
    }
    preview.warnings = warnings.iter().map(Remark::to_string).collect();
    preview.warning_remarks = warnings.into_iter().map(|warning| warning.coded).collect();
    Ok(())
}

fn options(request: &PreviewListRequest) -> anyhow::Result<ListOptions> {
    let map: Result<Vec<Mapping>, String> = request.mappings.iter().map(|mapping| mapping.parse()).collect();
    Ok(ListOptions {
        file: request.file_name.clone().into(),
        kind: given(&request.kind).map(str::to_owned),
        district: given(&request.district).map(str::parse::<DistrictName>).transpose()?,
        crs: given(&request.crs).map(str::parse::<kvarter_geo::Crs>).transpose()?,
        sheet: given(&request.sheet).map(str::to_owned),
        map: map.map_err(anyhow::Error::msg)?,
        labels: request.labels.clone(),
        skip: request.skipped.clone(),
        decimal: request.decimal_comma.map(|is_comma| if is_comma { DecimalMark::Comma } else { DecimalMark::Point }),
        ..ListOptions::default()
    })
}

fn given(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

fn headings(request: &PreviewListRequest, content: &Content) -> anyhow::Result<Vec<String>> {
    let sheet = if geojson::is_json(&content.text_start()?) {
        geojson::read(content)?.0
    } else {
        Sheet::read(content, given(&request.sheet), |_| 0)?
    };
    Ok(sheet.header().to_vec())
}

/// What each column means for the kinds that are `filled`.
fn columns(list: &List, filled: &Filled) -> Vec<ListColumn> {
    let layouts = || filled.keys().map(|kind| &list.layouts[kind]);
    let column = |index: usize| {
        let property = layouts().flat_map(|layout| &layout.properties).find(|property| property.column == index);
        let label = layouts().flat_map(|layout| &layout.labels).find(|(column, _)| *column == index);
        let if_empty = layouts().any(|layout| layout.if_empty == Some(index)).then_some("if_empty");
        ListColumn {
            heading: list.columns.headings[index].text.clone(),
            field: list.columns.field_in(index).map(|field| field.name()).or(if_empty).unwrap_or_default().to_owned(),
            property: property.map(|property| property.attribute.name.clone()).unwrap_or_default(),
            label: label.map(|(_, key)| key.clone()).unwrap_or_default(),
        }
    };
    (0..list.columns.headings.len()).map(column).collect()
}

fn to_public(EvaluatedRow { row, result }: &EvaluatedRow) -> ListRow {
    let outcome = match result {
        Ok((_, Change::New)) => Outcome::New,
        Ok((_, Change::Changed)) => Outcome::Changed,
        Ok((_, Change::Unchanged)) => Outcome::Unchanged,
        Err(_) => Outcome::Refused,
    };
    ListRow {
        number: *row,
        outcome: outcome.into(),
        device: result.as_ref().ok().map(|(entry, _)| entry.device.clone()),
        refusal: result.as_ref().err().map(|refusal| refusal.reason.to_string()).unwrap_or_default(),
        refusal_remark: result.as_ref().err().map(|refusal| refusal.reason.coded.clone()),
    }
}

/// The registered ones among the twins with these full names, as far as the node's caller may read them.
fn twins(names: Vec<String>) -> anyhow::Result<BTreeMap<String, Twin>> {
    Ok(plan::by_name(look_up(names)?.twins))
}

fn twins_with_ids(device_ids: Vec<String>) -> anyhow::Result<Vec<Twin>> {
    send(&ListProgress { device_ids, ..ListProgress::default() })?;
    Ok(receive::<BatchGetTwinsResponse>()?.twins)
}

fn look_up(mut names: Vec<String>) -> anyhow::Result<BatchGetTwinsResponse> {
    names.retain(|name| name.parse::<DeviceName>().is_ok());
    send(&ListProgress { names, ..ListProgress::default() })?;
    receive()
}

fn send(progress: &ListProgress) -> anyhow::Result<()> {
    let mut output = stdout().lock();
    output.write_all(&u32::try_from(progress.encoded_len())?.to_be_bytes())?;
    output.write_all(&progress.encode_to_vec())?;
    Ok(output.flush()?)
}

fn receive<M: Message + Default>() -> anyhow::Result<M> {
    let mut length = [0; 4];
    stdin().read_exact(&mut length)?;
    let mut bytes = vec![0; u32::from_be_bytes(length) as usize];
    stdin().read_exact(&mut bytes)?;
    Ok(M::decode(bytes.as_slice())?)
}
