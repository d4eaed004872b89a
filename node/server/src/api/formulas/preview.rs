//! Computes the last week of a formula that is not stored.

use std::cmp::Reverse;
use std::sync::Arc;

use kvarter_actors::message::{DeviceLife, FormerName};
use kvarter_actors::{ValueType, may_read_inputs};
use kvarter_api::v1::{self, DevicePreview, FormulaPreview, Quality, ReportedAttribute};
use kvarter_conventions::time::{HOUR_US, WEEK_US};
use kvarter_conventions::{DeviceName, district_of_short};
use kvarter_formulas::{DeviceIndex, Evaluation, ResultQuality, Sample};
use tonic::Status;

use super::draft::{self, Draft, NEW_TWIN_ID};
use super::rights;
use crate::api::caller::Caller;
use crate::api::conversion::timestamp;
use crate::formulas::{HistoryBuilder, Subjects};
use crate::history::{HistoryQuery, with_summary};

const DEVICES_SHOWN: usize = 5;
/// A condition is tried on this many devices, which takes a few seconds if they report every minute.
const DEVICES_CHECKED: usize = 200;
const POINTS_MAX: u32 = 200;

/// What a device's results amount to.
struct DeviceWeek {
    subject: DeviceIndex,
    history: HistoryBuilder,
    newest: Option<Sample>,
    is_raised: bool,
    raised_count: u32,
}

pub(super) async fn preview(caller: &Caller, asked: &v1::Formula) -> Result<FormulaPreview, Status> {
    let Draft { formula, catalog } = match Draft::new(caller, asked, &caller.catalog()).await? {
        Ok(draft) => draft,
        Err(error) => {
            return Ok(FormulaPreview {
                mistake: Some(draft::mistake(&asked.text, &error)),
                ..FormulaPreview::default()
            });
        }
    };
    rights::check_reading(caller.rights(), &formula)?;
    let source = caller.formula_source();
    let mut directory = source.load(Arc::clone(&formula), catalog, Subjects::All).await?;
    let new_total = formula.document.device.as_ref().filter(|own| own.id == NEW_TWIN_ID).and_then(|own| {
        let names = vec![FormerName { name: own.name.clone(), ..FormerName::default() }];
        directory.add_life(DeviceLife { id: own.id, kind: own.kind.clone(), names, ..DeviceLife::default() })
    });
    let evaluation = Evaluation::new(directory);
    let directory = evaluation.directory();
    let may_read = |subject: &DeviceIndex| {
        let life = &directory.device(*subject).life;
        let mut districts = life.names.iter().map(|period| district_of_short(&period.name));
        !life.is_retired
            && life.is_readable_with(caller.rights())
            && districts.all(|it| may_read_inputs(caller.rights(), &formula, it).is_ok())
    };
    let mut subjects: Vec<_> = directory.subjects().filter(|it| may_read(it) || Some(*it) == new_total).collect();
    let device_count = subjects.len().try_into().unwrap_or(u32::MAX);
    let is_condition = formula.attribute.value_type == ValueType::Boolean;
    let newest_us = evaluation.newest_times_us(&subjects);
    let now_us = caller.ports().clock.now().0;
    let last_us = newest_us.values().copied().max().map_or(now_us, |newest_us| newest_us.min(now_us));
    let until_us = if formula.program.is_hourly { last_us - last_us.rem_euclid(HOUR_US) } else { last_us + 1 };
    let is_silent = |subject: &DeviceIndex| newest_us.get(subject).is_none_or(|it| *it < until_us - WEEK_US);
    subjects.sort_by_key(|subject| (is_silent(subject), directory.device(*subject).name()));
    subjects.truncate(if is_condition { DEVICES_CHECKED } else { DEVICES_SHOWN });

    let query =
        HistoryQuery { from_us: until_us - WEEK_US, until_us, points_max: POINTS_MAX, ..HistoryQuery::default() };
    let builder = || HistoryBuilder::new(&formula, &formula.attribute, &query);
    let begin = |subject: &DeviceIndex| DeviceWeek {
        subject: *subject,
        history: builder(),
        newest: None,
        is_raised: false,
        raised_count: 0,
    };
    let mut weeks: Vec<DeviceWeek> = subjects.iter().map(begin).collect();
    let mut slices = source.slices(&evaluation, &subjects, builder().needed_span(), false);
    while let Some((slice, results)) = slices.next().await? {
        for (week, results) in weeks.iter_mut().zip(results) {
            week.history.add(&slice, &results);
            results
                .iter()
                .filter(|it| it.is_result() && slice.contains(&it.time_us))
                .for_each(|it| week.add(it, is_condition));
        }
    }
    let raised_count = weeks.iter().map(|week| week.raised_count).sum();
    let checked_count = if is_condition { weeks.len().try_into().unwrap_or(u32::MAX) } else { 0 };
    weeks.sort_by_key(|week| Reverse(week.raised_count));
    let to_public = |week: DeviceWeek| DevicePreview {
        name: DeviceName::in_full(directory.device(week.subject).name()),
        result: week.newest.map(|newest| result(&formula.attribute.name, &newest, is_condition)),
        missing_count: week.newest.map_or(0, |newest| newest.missing),
        history: Some(week.history.finish(slices.remarks.clone(), "")),
        raised_count: week.raised_count,
    };
    Ok(FormulaPreview {
        mistake: None,
        empty_selections: super::selections::empty(caller, &formula).await?,
        attribute: Some(with_summary(&formula.attribute)),
        device_count,
        begin_time: Some(timestamp(query.from_us)),
        end_time: Some(timestamp(query.until_us)),
        devices: weeks.into_iter().take(DEVICES_SHOWN).map(to_public).collect(),
        raised_count,
        checked_count,
    })
}

impl DeviceWeek {
    /// As an alarm does, a condition keeps its state through results that are not good.
    fn add(&mut self, result: &Sample, is_condition: bool) {
        self.newest = Some(*result);
        if is_condition && result.quality == ResultQuality::Good {
            self.raised_count += u32::from(result.is_true() && !self.is_raised);
            self.is_raised = result.is_true();
        }
    }
}

fn result(attribute: &str, sample: &Sample, is_condition: bool) -> ReportedAttribute {
    ReportedAttribute {
        attribute: attribute.to_owned(),
        value: Some(if is_condition { (sample.value != 0.0).into() } else { sample.value.into() }),
        observe_time: Some(timestamp(sample.time_us)),
        quality: if sample.quality == ResultQuality::Good { Quality::Good } else { Quality::Uncertain }.into(),
        ..ReportedAttribute::default()
    }
}
