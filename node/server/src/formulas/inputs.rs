//! Reads the history of a formula's inputs, and computes results from it in slices of time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range, RangeInclusive};

use futures::TryStreamExt as _;
use kvarter_actors::formula::is_kept_series;
use kvarter_actors::message::DeviceLife;
use kvarter_api::v1::TwinHistory;
use kvarter_conventions::counter::Mark;
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::{DAY_US, HOUR_US, SECOND_US, to_micros};
use kvarter_formulas::{
    DeviceIndex, Evaluation, Hours, Inputs, KeptHours, Need, ResultQuality, RevisedUse, Sample, Series, TimeSpan,
};
use tonic::Status;

use super::FormulaSource;
use crate::api::call_context::own_context;
use crate::api::{microseconds, route, status};
use crate::history::{HistoryQuery, PackedPeriod, PackedReading, Past, SeriesHistory};

/// A slice is sized to read about this many samples. They take 24 MB, and block their thread for some milliseconds.
const SLICE_SAMPLES: usize = 1_000_000;
/// A slice that turns out to have more samples is given up for a shorter one.
const SLICE_SAMPLES_MAX: usize = 2 * SLICE_SAMPLES;
/// The limit for a slice that cannot be shorter. Its samples take 720 MB.
const HELD_SAMPLES_MAX: usize = 30_000_000;
/// The length of the first slice for a page, which shows how often the inputs have readings.
const PROBE_HOURS: usize = 3;
/// A query has at most 10,000 periods, and windows reach back by up to 744 more hours.
pub(super) const SLICE_HOURS_MAX: usize = 9_000;

/// Computes the results of some devices for a span, one slice after the other.
pub(crate) struct Slices<'a> {
    source: &'a FormulaSource,
    evaluation: &'a Evaluation,
    subjects: &'a [DeviceIndex],
    rest: Range<i64>,
    /// The length of the next slice. `None`: nothing is known about the inputs yet.
    hours: Option<usize>,
    /// How many results of each subject are wanted at most.
    results_max: usize,
    is_linearizable: bool,
    /// What the histories of the inputs say beside their points.
    pub(crate) remarks: TwinHistory,
    revised: RevisedUse,
}

impl FormulaSource {
    pub(crate) fn slices<'a>(
        &'a self,
        evaluation: &'a Evaluation,
        subjects: &'a [DeviceIndex],
        span: Range<i64>,
        is_linearizable: bool,
    ) -> Slices<'a> {
        Slices {
            source: self,
            evaluation,
            subjects,
            rest: span,
            hours: None,
            results_max: SLICE_SAMPLES,
            is_linearizable,
            remarks: TwinHistory::default(),
            revised: RevisedUse::new(),
        }
    }

    /// The begin of the town's hour that includes `time_us`.
    pub(super) fn hour_begin_us(&self, time_us: i64) -> i64 {
        time_us - (time_us - self.hour_offset_us()).rem_euclid(HOUR_US)
    }

    /// How long after those of UTC the town's hours begin.
    fn hour_offset_us(&self) -> i64 {
        let now = jiff::Timestamp::from_microsecond(self.now_us()).unwrap_or_default();
        -i64::from(self.city.time_zone().to_offset(now).seconds()) * SECOND_US
    }

    /// The results of each of `subjects` for a short `span`, without the sample from before it, and the use that
    /// their readings have revised.
    pub(crate) async fn results(
        &self,
        evaluation: &Evaluation,
        subjects: &[DeviceIndex],
        span: Range<i64>,
    ) -> Result<(Vec<Series>, RevisedUse), Status> {
        let mut all = vec![Series::new(); subjects.len()];
        let mut slices = self.slices(evaluation, subjects, span, true);
        while let Some((slice, results)) = slices.next().await? {
            for (all, results) in all.iter_mut().zip(results) {
                all.extend(results.into_iter().filter(|sample| slice.contains(&sample.time_us)));
            }
        }
        Ok((all, slices.revised))
    }

    /// Passes each page of the answers to `query` to `take`, with the index of its device and attribute in `wanted`.
    pub(super) async fn read_inputs(
        &self,
        evaluation: &Evaluation,
        wanted: &[(DeviceIndex, &str)],
        query: HistoryQuery,
        mut take: impl FnMut(usize, SeriesHistory) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, Status> {
        if wanted.is_empty() {
            return Ok(ControlFlow::Continue(()));
        }
        let Self { city, history } = self;
        let life = |device: DeviceIndex| -> &DeviceLife { &evaluation.directory().device(device).life };
        let names = wanted.iter().flat_map(|(device, _)| &life(*device).names).map(|period| period.name.clone());
        let bearers = city.bearers_of_changed_names(names.collect::<BTreeSet<_>>(), None, own_context()).await;
        let bearers = bearers.map_err(|failure| status::of_failure(&failure))?;
        let mut by_shard = BTreeMap::<_, Vec<_>>::new();
        for (index, (device, attribute)) in wanted.iter().enumerate() {
            let past = if is_kept_series(attribute) {
                Past::of(
                    &DeviceLife { id: KeptHours::row_id(life(*device).id), ..life(*device).clone() },
                    &BTreeMap::new(),
                )
            } else {
                Past::of(life(*device), &bearers)
            };
            let past = past.of_attribute(attribute);
            let district = district_of_short(&past.last().device);
            let shard = match city.shard_of(district) {
                Some(shard) => shard,
                None => route::shard_of(city, district).await?,
            };
            by_shard.entry(shard).or_default().push((past, index));
        }
        for (shard, mut pasts) in by_shard {
            pasts.sort_by(|(one, _), (other, _)| one.last().cmp(other.last()));
            let mut pages =
                history.read_series(city, shard, query.clone(), pasts.iter().map(|(past, _)| past.clone()).collect());
            for (past, index) in pasts {
                let mut next = pages.try_next().await?;
                while let Some(page) = next.take() {
                    let next_time = page.history.next_time;
                    if take(index, page).is_break() {
                        return Ok(ControlFlow::Break(()));
                    }
                    if let Some(from_us) = next_time.map(microseconds) {
                        let query = HistoryQuery { from_us, with_previous: false, ..query.clone() };
                        next = history.read_series(city, shard, query, vec![past.clone()]).try_next().await?;
                    }
                }
            }
        }
        Ok(ControlFlow::Continue(()))
    }
}

impl Slices<'_> {
    /// Makes the slices just long enough for a page with this many results of each subject.
    pub(super) fn for_page(self, results: usize) -> Self {
        // With a margin, the page is seldom a few results short of full, which would cost a further slice.
        Self { hours: Some(PROBE_HOURS), results_max: results + results / 4, ..self }
    }

    /// The next slice, and the results of each subject for it.
    pub(crate) async fn next(&mut self) -> Result<Option<(Range<i64>, Vec<Series>)>, Status> {
        Ok(self.next_inputs().await?.map(|(slice, inputs)| (slice, self.evaluation.past(self.subjects, &inputs))))
    }

    /// The next slice with its inputs. Slices last whole hours, except for the last.
    pub(super) async fn next_inputs(&mut self) -> Result<Option<(Range<i64>, Inputs)>, Status> {
        if self.rest.is_empty() {
            return Ok(None);
        }
        let mut hours = self.hours.unwrap_or_else(|| {
            hours_max(&self.inputs_for(self.rest.start..self.rest.end.min(self.rest.start + HOUR_US)))
        });
        // Each slice reads the windows before it again, so a much shorter slice would save little memory and cost much time.
        let reach_us = to_micros(self.evaluation.formula().program.reach());
        let hours_min = usize::try_from(reach_us / HOUR_US / 4).unwrap_or(0).max(1);
        loop {
            let slice = self.rest.start..self.rest.end.min(self.rest.start + hours.max(hours_min) as i64 * HOUR_US);
            hours = usize::try_from((slice.end - slice.start + HOUR_US - 1) / HOUR_US).unwrap_or(hours);
            let mut inputs = self.inputs_for(slice.clone());
            let samples_max = if hours > hours_min { SLICE_SAMPLES_MAX } else { HELD_SAMPLES_MAX };
            let filled = self.fill(&mut inputs, samples_max).await?;
            let count: usize = inputs.series.values().map(Vec::len).sum();
            if filled.is_break() && hours <= hours_min {
                return Err(status::limit(format!(
                    "`{}` needs more than {HELD_SAMPLES_MAX} readings at once: shorten its windows, or select fewer devices",
                    self.evaluation.formula().name()
                )));
            }
            if filled.is_break() {
                // The series that have not been read are probably like the others.
                let read = inputs.series.values().filter(|series| !series.is_empty()).count();
                hours = hours * SLICE_SAMPLES / (count / read * inputs.series.len()).max(count);
                continue;
            }
            self.fill_kept(&mut inputs).await?;
            let samples = SLICE_SAMPLES.min(self.results_max * inputs.series.len());
            let fitting_hours = (hours * samples).checked_div(count).unwrap_or(usize::MAX);
            self.hours = Some(fitting_hours.min(hours_max(&inputs)));
            // History has nothing before its first time, so a query since the beginning need not go through the years.
            let first_us = self.remarks.first_time.map_or(slice.end, |first| microseconds(first) - DAY_US);
            self.rest.start = if count == 0 { slice.end.max(self.source.hour_begin_us(first_us)) } else { slice.end };
            tokio::task::yield_now().await;
            return Ok(Some((slice, inputs)));
        }
    }

    fn inputs_for(&self, slice: Range<i64>) -> Inputs {
        self.evaluation.inputs_for(self.subjects, slice, self.source.hour_offset_us(), self.source.now_us())
    }

    /// Breaks off once the inputs have more than `samples_max` samples.
    async fn fill(&mut self, inputs: &mut Inputs, samples_max: usize) -> Result<ControlFlow<()>, Status> {
        let Inputs { series, erased, expired_until_us, hours, span, .. } = inputs;
        let trusts_standstill = self.evaluation.formula().is_alarm();
        let points_max = u32::try_from(SLICE_SAMPLES / series.len().max(1)).unwrap_or(u32::MAX);
        let mut count = 0;
        for (is_use, query) in [(false, HistoryQuery { points_max, ..raw_query(span) }), (true, hourly_query(*hours))] {
            let is_wanted = |need: &Need| need.is_use == is_use && (!is_use || hours.count > 0);
            let (needs, mut series): (Vec<_>, Vec<_>) = series.iter_mut().filter(|(need, _)| is_wanted(need)).unzip();
            let wanted: Vec<_> = needs.iter().map(|need| (need.device, need.attribute.as_str())).collect();
            let mut remarks = std::mem::take(&mut self.remarks);
            let take = |index: usize, SeriesHistory { history: page, packed }| {
                let known = series[index].len();
                if is_use {
                    if let Some((first_us, last_us)) = packed.bearing().revised_us.map(RangeInclusive::into_inner) {
                        let span = TimeSpan { first_us, last_us };
                        self.revised.entry(needs[index].device).and_modify(|it| *it = it.joined(span)).or_insert(span);
                    }
                    let has_existed = page.initial.is_some();
                    series[index]
                        .extend(has_existed.then(|| Sample::without_value(hours.begin_us, ResultQuality::Missing)));
                    series[index].extend(packed.periods().filter_map(|hour| hourly_use(&hour, trusts_standstill)));
                } else {
                    series[index].extend(packed.readings().map(reading));
                }
                let spans = page
                    .erased_spans
                    .iter()
                    .filter_map(|it| Some(microseconds(it.begin_time?)..microseconds(it.end_time?)));
                if !page.erased_spans.is_empty() {
                    erased.insert(needs[index].device, spans.collect());
                }
                *expired_until_us = lost_until_us(&page).max(*expired_until_us);
                add_remarks(&mut remarks, page, is_use);
                count += series[index].len() - known;
                if count > samples_max { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            };
            let query = HistoryQuery { is_packed: true, is_linearizable: self.is_linearizable, ..query };
            let read = self.source.read_inputs(self.evaluation, &wanted, query, take).await?;
            self.remarks = remarks;
            if read.is_break() {
                return Ok(read);
            }
        }
        inputs.only_days_until_us = self.remarks.sums_until_time.map(microseconds);
        Ok(ControlFlow::Continue(()))
    }

    async fn fill_kept(&mut self, inputs: &mut Inputs) -> Result<(), Status> {
        let Inputs { kept, expired_until_us, span, .. } = inputs;
        let query = HistoryQuery {
            with_previous: false,
            is_linearizable: self.is_linearizable,
            ..raw_query(&KeptHours::rows_for(span))
        };
        let (wanted, mut kept): (Vec<_>, Vec<_>) =
            kept.iter_mut().map(|((device, series), kept)| ((*device, series.as_str()), kept)).unzip();
        let mut remarks = std::mem::take(&mut self.remarks);
        let take = |index: usize, SeriesHistory { history: mut page, .. }| {
            let rows = page.points.iter().filter_map(|it| Some((microseconds(it.time?), it.value.as_ref()?.text()?)));
            let added = kept[index].add_rows(rows);
            *expired_until_us = lost_until_us(&page).max(*expired_until_us);
            page.warnings
                .extend(added.err().map(|error| format!("a summary of a released total cannot be read: {error}")));
            // The summaries of a total are by the hour, although history keeps them like daily sums.
            add_remarks(
                &mut remarks,
                TwinHistory { sums_until_time: None, hours_until_time: page.expired_until_time, ..page },
                true,
            );
            ControlFlow::Continue(())
        };
        _ = self.source.read_inputs(self.evaluation, &wanted, query, take).await?;
        self.remarks = remarks;
        Ok(())
    }
}

/// The length of a slice in which each of the needs of `inputs` has one sample for each hour, as use has.
fn hours_max(inputs: &Inputs) -> usize {
    (SLICE_SAMPLES / inputs.series.len().max(1)).min(SLICE_HOURS_MAX)
}

/// The time up to which the history behind `page` may have lost readings other than by an erasure.
fn lost_until_us(page: &TwinHistory) -> Option<i64> {
    if page.warnings.is_empty() { page.expired_until_time.map(microseconds) } else { Some(i64::MAX) }
}

fn raw_query(span: &Range<i64>) -> HistoryQuery {
    HistoryQuery {
        from_us: span.start,
        until_us: span.end,
        is_raw: true,
        with_previous: true,
        ..HistoryQuery::default()
    }
}

fn hourly_query(hours: Hours) -> HistoryQuery {
    let borders_us: Vec<i64> = hours.borders_us().collect();
    HistoryQuery { from_us: hours.begin_us, until_us: borders_us[hours.count], borders_us, ..HistoryQuery::default() }
}

fn reading(PackedReading { time_us, value, is_trusted }: PackedReading) -> Sample {
    Sample::reading(time_us, value, if is_trusted { ResultQuality::Good } else { ResultQuality::Uncertain })
}

/// `None` unless the whole use of `hour` is known. A counter that has stopped abruptly is stuck or unused. That is zero use
/// for an alarm, which `trusts_standstill`, and uncertain for other formulas.
fn hourly_use(hour: &PackedPeriod, trusts_standstill: bool) -> Option<Sample> {
    let quality_of = |mark: Mark| match mark {
        Mark::Estimated => ResultQuality::Estimated,
        Mark::Still if trusts_standstill => ResultQuality::Good,
        Mark::Still | Mark::Reset => ResultQuality::Uncertain,
        _ if mark.is_complete() => ResultQuality::Good,
        _ => ResultQuality::Missing,
    };
    let quality = Mark::ALL.into_iter().filter(|mark| hour.has(*mark)).map(quality_of).max().unwrap_or_default();
    let amount = hour.increase.or(hour.has(Mark::Still).then_some(0.0))?;
    let is_known = quality != ResultQuality::Missing && hour.end_us - hour.begin_us == HOUR_US;
    is_known.then_some(Sample::reading(hour.end_us, amount, quality))
}

/// Notes in `remarks` which times may lack inputs.
fn add_remarks(remarks: &mut TwinHistory, page: TwinHistory, is_use: bool) {
    let latest = |known: &mut Option<prost_types::Timestamp>, time| {
        *known = known.iter().copied().chain(time).max_by_key(|time| microseconds(*time));
    };
    latest(&mut remarks.expired_until_time, page.expired_until_time);
    latest(&mut remarks.cut_until_time, page.cut_until_time);
    latest(&mut remarks.hours_until_time, page.hours_until_time);
    latest(&mut remarks.sums_until_time, page.sums_until_time);
    remarks.first_time = remarks.first_time.into_iter().chain(page.first_time).min_by_key(|time| microseconds(*time));
    remarks.retention_days = remarks.retention_days.max(page.retention_days);
    let is_inexact = !is_use && !page.summarised_spans.is_empty();
    let inexact = is_inexact.then(|| "results are not exact where only summaries of their inputs remain".to_owned());
    for warning in page.warnings.into_iter().chain(inexact) {
        if !remarks.warnings.contains(&warning) {
            remarks.warnings.push(warning);
        }
    }
}
