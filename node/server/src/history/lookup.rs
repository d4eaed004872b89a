//! Runs a query on the files of one replica, using what the catalog and the shard know about each series. This does
//! blocking I/O.

use std::collections::BTreeSet;
use std::sync::Arc;

use kvarter_actors::formula::is_kept_series;
use kvarter_actors::{Attribute, Catalog, Class, Kind, ValueType};
use kvarter_api::v1::TwinHistory;
use kvarter_control::kinds::connector;
use kvarter_conventions::ErasedSpans;
use kvarter_conventions::counter::Source;
use kvarter_history::{
    Aggregation, Event, Found, Gap, ManySeries, Query, Reach, Row, SUMS_DAYS, Search, SearchError, SegmentStore,
    Series, WithdrawnReadings, is_dated,
};
use kvarter_languages::Languages;
use kvarter_records::translation::translated;
use prost::Message as _;

use super::packed::{self, PackedPoints};
use super::policy::SummaryPolicy;
use super::replica::Replica;
use super::{HistoryQuery, SeriesHistory, WantedSeries, answer, sums};
use crate::api::timestamp;
use crate::migration::history_rows::Claim;
use crate::wording::Wording;

/// Once an answer exceeds this size, no further series is added. One series has at most 12 MiB, so the answer fits into
/// the 16 MiB of a message between nodes.
const ANSWER_BYTES_ENOUGH: usize = 4 << 20;

pub(super) enum LookupOutcome {
    /// The histories of the requested series, in order, as many as fit into one answer. Each comes with the gaps in the
    /// stored history in which its rows may be missing.
    Found(Vec<(SeriesHistory, Vec<Gap>)>),
    /// The time span includes a retired twin with this name, whose history the caller may not read.
    Forbidden(String),
}

pub(super) struct Lookup<'a> {
    replica: &'a Replica,
    query: &'a HistoryQuery,
    languages: Languages,
    is_cancelled: &'a dyn Fn() -> bool,
    /// The series to search, sorted by name.
    series: Vec<Series<'a>>,
    /// For each series, the rows that are not written to a file yet.
    recent: Vec<Vec<Row>>,
    store: SegmentStore,
    gaps: Vec<Gap>,
    catalog: Arc<Catalog>,
    policy: SummaryPolicy,
    undone_imports: WithdrawnReadings,
}

/// One queried series (an attribute of a device), with its kind and its attribute's definition, if they are known.
pub(super) struct Subject<'a> {
    series: Series<'a>,
    /// The kind that has the attribute.
    kind: Option<&'a Kind>,
    attribute: Option<&'a Attribute>,
    is_registered: bool,
    /// Whether the series belongs to a service and is kept as one value per day after its readings expire.
    is_lasting: bool,
    /// The age at which a value of the series is stale. `None`: never, or the series is a total.
    pub(super) stale_after_us: Option<i64>,
    erased: &'a ErasedSpans,
}

impl<'a> Lookup<'a> {
    pub(super) fn new(
        replica: &'a Replica,
        query: &'a HistoryQuery,
        undone_imports: WithdrawnReadings,
        languages: Languages,
        is_cancelled: &'a dyn Fn() -> bool,
    ) -> Self {
        let mut series: Vec<_> =
            query.many.iter().map(|it| Series { device: &it.device, attribute: &it.attribute }).collect();
        let contents = replica.contents.lock();
        if series.is_empty() {
            series.push(Series { device: &query.device, attribute: &query.attribute });
        }
        let recent = if query.device.is_empty() {
            contents.recent_of_many(&series)
        } else {
            series.iter().map(|series| contents.recent(*series)).collect()
        };
        let store = contents.store.clone();
        let mut gaps = contents.gaps();
        drop(contents);
        gaps.retain(|gap| gap.until_us.is_none_or(|until_us| query.from_us <= until_us));
        let catalog = replica.city.catalog().borrow().clone();
        let policy = SummaryPolicy::of(&replica.city.cluster().meta());
        Self { replica, query, languages, is_cancelled, series, recent, store, gaps, catalog, policy, undone_imports }
    }

    pub(super) fn run(mut self) -> Result<LookupOutcome, SearchError> {
        // A released total tells of no single household, even if its building is about people.
        let of_devices = self.series.iter().filter(|series| !is_kept_series(series.attribute));
        self.policy.hide_summaries(&mut self.store, self.replica, of_devices.map(|series| series.device))?;
        let is_excerpt = self.query.excerpt_from_us.is_some();
        let attributes = self.catalog.kinds().flat_map(|kind| &kind.attributes);
        let personal: Vec<&str> = attributes.filter(|it| it.is_personal()).map(|it| it.name.as_str()).collect();
        let mut subjects = Vec::new();
        let mut claims = Vec::new();
        for (index, series) in self.series.iter().copied().enumerate() {
            if let Some(wanted) = self.query.many.get(index).filter(|wanted| is_excerpt || wanted.owner.is_some()) {
                let subject = Subject::of(wanted, &self.catalog);
                let claim = self.claim(index, wanted, subject.earliest_us(self.query))?;
                let kind = subject.kind;
                subjects.push(if is_excerpt { subject } else { self.subject(series, kind, &claim.predecessor_kinds) });
                claims.push(Some(claim));
                continue;
            }
            let registered = self.registered_kind(series.device);
            let retired = self.retired_kinds(index, registered, personal.contains(&series.attribute))?;
            if self.query.is_only_for_current && !retired.is_empty() {
                return Ok(LookupOutcome::Forbidden(series.device.to_owned()));
            }
            subjects.push(self.subject(series, registered, &retired));
            claims.push(None);
        }
        for (index, subject) in subjects.iter_mut().enumerate() {
            subject.stale_after_us = self.stale_after_us(index, subject);
        }
        let import_ids = BTreeSet::from_iter(self.query.import_ids.iter().cloned());
        let all = ManySeries {
            store: &self.store,
            series: &self.series,
            recent: &self.recent,
            undone_imports: &self.undone_imports,
            claim: &|index, row| {
                (import_ids.is_empty() || row.is_kept_by_imports(&import_ids))
                    && claims[index].as_ref().is_none_or(|claim| claim.take(row))
            },
            is_cancelled: self.is_cancelled,
        };
        let find = |index: usize, search: Search<'_>| self.find(&subjects[index], search);
        let found = if !self.query.device.is_empty() {
            vec![all.search_alone(0, &find)?]
        } else if is_excerpt || self.query.has_neighbours() && !self.query.is_packed {
            all.excerpts(&self.reach(&subjects), &find)?
        } else {
            all.search(&self.reach(&subjects), &find)?
        };
        Ok(self.answers(&subjects, found))
    }

    /// Decides which rows from `earliest_us` on belong to `wanted`, the series with this `index`.
    fn claim(&self, index: usize, wanted: &WantedSeries, earliest_us: i64) -> Result<Claim, SearchError> {
        let is_older = wanted.registered_us < earliest_us;
        let retirements = if is_older { Vec::new() } else { self.retirements(index, earliest_us)? };
        Ok(Claim::new(wanted, &retirements, &self.catalog))
    }

    fn answers(&self, subjects: &[Subject<'_>], found: Vec<(Found, PackedPoints)>) -> LookupOutcome {
        let extent = Extent::of(&self.store);
        let mut answers = Vec::new();
        let mut bytes = 0;
        for ((subject, recent), (found, packed)) in subjects.iter().zip(&self.recent).zip(found) {
            let (mut history, gaps) = self.answer(subject, &found, recent, &extent);
            let id = self.query.many.get(answers.len()).and_then(|wanted| wanted.owner?.device_id());
            history.erased_spans = subject.erased.of(id, "").iter().map(answer::erased_span).collect();
            bytes += history.encoded_len() + packed.encoded_len();
            answers.push((SeriesHistory { history, packed }, gaps));
            if bytes > ANSWER_BYTES_ENOUGH {
                break;
            }
        }
        LookupOutcome::Found(answers)
    }

    fn stale_after_us(&self, index: usize, subject: &Subject<'_>) -> Option<i64> {
        let is_total = matches!(answer::aggregation(subject.attribute), Aggregation::Counter | Aggregation::Balance);
        if is_total || subject.is_lasting {
            return None;
        }
        let id = self.query.many.get(index).and_then(|wanted| wanted.owner?.device_id());
        self.replica.stale_after_us(subject.series.device, id, subject.kind?, subject.attribute?, &self.catalog)
    }

    fn registered_kind(&self, device: &str) -> Option<&Kind> {
        self.catalog.kind(&self.replica.registration(device)?.0).map(AsRef::as_ref)
    }

    /// Returns the kinds of the twins that have left the name of a series during or after the queried span. This may
    /// read files, so it returns none if they can affect neither the answer nor the caller's access. `may_be_personal`
    /// says whether the attribute is personal in any kind.
    fn retired_kinds(
        &self,
        index: usize,
        registered: Option<&Kind>,
        may_be_personal: bool,
    ) -> Result<Vec<String>, SearchError> {
        let is_known = registered.is_some_and(|kind| kind.attribute_named(self.series[index].attribute).is_some());
        let is_older = self.query.many.get(index).is_some_and(|it| it.registered_us <= self.query.from_us);
        let may_matter = self.query.is_only_for_current || !is_known || may_be_personal;
        if is_older || !may_matter {
            return Ok(Vec::new());
        }
        let retirements = self.retirements(index, self.query.from_us)?;
        Ok(retirements.iter().filter_map(|row| Some(row.value.text()?.to_string())).collect())
    }

    /// Returns the rows from `from_us` on at which a twin has left the name of the series with this `index`.
    fn retirements(&self, index: usize, from_us: i64) -> Result<Vec<Row>, SearchError> {
        let mut rows = self.store.retirements(self.series[index].device, from_us)?;
        let recent = self.recent[index].iter().filter(|row| row.event == Event::Retired && row.time_us >= from_us);
        rows.extend(recent.cloned());
        Ok(rows)
    }

    /// Finds the attribute of a series in the kind of the registered device, or else in the kinds of retired devices
    /// with the same name. A personal attribute takes precedence, since a search returns the rows of all these devices
    /// together.
    fn subject<'b>(&'b self, series: Series<'b>, registered: Option<&'b Kind>, retired: &[String]) -> Subject<'b> {
        let kinds =
            registered.into_iter().chain(retired.iter().filter_map(|kind| self.catalog.kind(kind).map(AsRef::as_ref)));
        let with_attribute = kinds.filter_map(|kind| Some((kind, kind.attribute_named(series.attribute)?)));
        let (kind, attribute) = with_attribute.min_by_key(|(_, attribute)| !attribute.is_personal()).unzip();
        let is_lasting = sums::lasting(&self.catalog, series).is_some();
        let erased = &self.catalog.erasures().spans;
        Subject {
            series,
            kind,
            attribute,
            is_registered: registered.is_some(),
            is_lasting,
            stale_after_us: None,
            erased,
        }
    }

    fn reach(&self, subjects: &[Subject<'_>]) -> Reach {
        let span = self.query.from_us..self.query.until_us;
        if self.query.has_neighbours() {
            Reach::Neighbours(span)
        } else if self.query.is_raw {
            Reach::Span(span)
        } else if subjects.iter().any(|it| it.is_counter() && !it.is_of_program()) {
            Reach::Counters(span)
        } else {
            Reach::Neighbours(span)
        }
    }

    fn find(&self, subject: &Subject<'_>, search: Search<'_>) -> Result<(Found, PackedPoints), SearchError> {
        subject.find(self.query, self.replica.city.cluster().ports().clock.now().0, search)
    }

    fn answer(&self, subject: &Subject<'_>, found: &Found, recent: &[Row], extent: &Extent) -> (TwinHistory, Vec<Gap>) {
        let recent_us = recent.iter().map(|row| row.time_us).filter(|time_us| is_dated(*time_us));
        let begins_us = recent_us.chain(extent.begins_us).min();
        // When many registered twins are queried, the attribute's description is left out, since the caller already
        // knows their kinds.
        let is_described = !self.query.device.is_empty() || !subject.is_registered;
        let described = subject.kind.filter(|_| is_described).map(|kind| translated(kind, self.languages));
        let described = described.as_ref().and_then(|kind| kind.attribute_named(subject.series.attribute));
        let mut history = answer::history(found, described, begins_us);
        history.stale_after_s = subject.stale_after_us.map(answer::age_in_seconds);
        if subject.attribute.is_some_and(Attribute::is_personal) {
            return (history, Vec::new());
        }
        let is_summarised = subject.kind.is_some_and(|kind| sums::measured(kind, subject.series).is_some())
            && !self.store.hides_all_summaries(subject.series.device);
        let until = |times_us: &Times| {
            let end_us = times_us.as_ref().map(|times_us| *times_us.end());
            end_us.filter(|end_us| self.query.from_us <= *end_us).map(timestamp)
        };
        history.expired_until_time =
            extent.expired_us.filter(|until_us| self.query.from_us <= *until_us).map(timestamp);
        let mut gaps = self.gaps.clone();
        if subject.is_lasting {
            if let Some(sums_us) = &extent.sums_us {
                // A service's history begins with its oldest daily value, or with an even older point that was found.
                // The start of the shard's whole history would be wrong here, since imported readings of devices may be
                // much older.
                let found_us = found.initial.iter().chain(&found.points).map(|point| point.time_us);
                let dated_us = found_us.filter(|time_us| is_dated(*time_us));
                history.first_time = Some(timestamp(dated_us.fold(*sums_us.start(), i64::min)));
                history.retention_days = SUMS_DAYS;
                history.sums_until_time = until(&extent.sums_us);
            }
        } else if is_summarised && !self.policy.is_off {
            let starts_us = [&extent.hours_us, &extent.days_us].into_iter().flatten().map(|times_us| *times_us.start());
            history.first_time = starts_us.chain(begins_us).min().map(timestamp);
            history.hours_until_time = until(&extent.hours_us);
            // Report up to which time only daily values are left. Omit that if the result has every hour anyway, as
            // happens for old readings that were imported recently and are not yet reduced to daily values.
            if !found.has_all_hours {
                history.sums_until_time = until(&extent.days_us);
            }
        } else if let Some(expired_us) = extent.expired_us {
            gaps.retain(|gap| gap.until_us.is_none_or(|until_us| expired_us < until_us));
        }
        if subject.has_sentences() {
            let wording = Wording { explainer: self.replica.city.explainer(), languages: self.languages };
            answer::add_sentences(&mut history, found, &self.catalog, &wording);
        }
        (history, gaps)
    }
}

impl<'a> Subject<'a> {
    /// Looks up the kind and the attribute for a series of a known device, under its current or a former name.
    pub(super) fn of(wanted: &'a WantedSeries, catalog: &'a Catalog) -> Self {
        let series = Series { device: &wanted.device, attribute: &wanted.attribute };
        let kind: Option<&Kind> = catalog.kind(&wanted.kind).map(AsRef::as_ref);
        let attribute = kind.and_then(|kind| kind.attribute_named(series.attribute));
        let erased = &catalog.erasures().spans;
        let is_lasting = is_kept_series(series.attribute);
        Self { series, kind, attribute, is_registered: true, is_lasting, stale_after_us: None, erased }
    }

    /// The time of the earliest row that can change the answer.
    pub(super) fn earliest_us(&self, query: &HistoryQuery) -> i64 {
        let reach_us = if query.with_previous {
            Aggregation::Mean.reach_us()
        } else if query.is_raw {
            0
        } else {
            answer::aggregation(self.attribute).reach_us()
        };
        query.from_us.saturating_sub(reach_us)
    }

    pub(super) fn is_known(&self) -> bool {
        self.attribute.is_some()
    }

    pub(super) fn is_counter(&self) -> bool {
        answer::aggregation(self.attribute) == Aggregation::Counter
    }

    pub(super) fn has_sentences(&self) -> bool {
        self.attribute.is_some_and(|attribute| attribute.is_reason() || attribute.is_baseline())
    }

    pub(super) fn find(
        &self,
        query: &HistoryQuery,
        now_us: i64,
        search: Search<'_>,
    ) -> Result<(Found, PackedPoints), SearchError> {
        let Subject { attribute, is_lasting, stale_after_us, .. } = *self;
        // Return nothing for a personal attribute, since files written before it was marked as personal may still have
        // values.
        if attribute.is_some_and(Attribute::is_personal) {
            return Ok(Default::default());
        }
        let unit = attribute.map_or("", |attribute| attribute.unit.as_str());
        let source = if self.is_of_program() { Source::Program } else { Source::meter(unit) };
        let search = search.of_changes(is_lasting).counted_by(source).around_erased(self.erased);
        let HistoryQuery { from_us, until_us, points_max, is_raw, is_packed, ref borders_us, .. } = *query;
        let summary = Query {
            from_us,
            until_us,
            now_us,
            points_max: points_max.max(1) as usize,
            aggregation: answer::aggregation(attribute),
            minimum: attribute.and_then(|attribute| attribute.minimum),
            maximum: attribute.and_then(|attribute| attribute.maximum),
            stale_after_us,
        };
        let (mut packed, mut bearing) = (PackedPoints::default(), kvarter_history::Bearing::default());
        let found = if let Some(start_us) = query.excerpt_from_us {
            let span = if is_raw { query.raw_span(&search)? } else { search.needed_span(summary)? };
            search.excerpt(span.start.max(start_us)..span.end)
        } else if is_raw && is_packed {
            let is_boolean = attribute.is_some_and(|attribute| attribute.value_type == ValueType::Boolean);
            search.visit_page(query.raw_span(&search)?, summary, packed::READINGS_MAX, |time_us, value, is_trusted| {
                packed.add_reading(time_us, value, is_boolean, is_trusted);
            })
        } else if is_raw {
            search.page(query.raw_span(&search)?)
        } else if borders_us.is_empty() {
            search.summarize(summary)
        } else {
            search.periods_with_bearing(summary, borders_us).map(|(found, of_counter)| {
                bearing = of_counter;
                found
            })
        };
        let mut found = found?;
        found.mark_out_of_range(summary);
        if is_raw && self.is_counter() {
            found.mark_erased_gaps(from_us, self.erased);
        }
        if is_packed && !is_raw {
            packed = PackedPoints::of_periods(&std::mem::take(&mut found.points), bearing);
        }
        Ok((found, packed))
    }

    /// Whether the series is counted by a service or a connector, rather than by a meter.
    fn is_of_program(&self) -> bool {
        self.is_lasting
            || self.kind.is_some_and(|kind| kind.class == Class::Service || kind.name == connector::STATUS.key.kind)
    }
}

type Times = Option<std::ops::RangeInclusive<i64>>;

/// The time ranges that a replica's files cover. Computing each range scans all files, so a query does it only once.
struct Extent {
    begins_us: Option<i64>,
    expired_us: Option<i64>,
    sums_us: Times,
    hours_us: Times,
    days_us: Times,
}

impl Extent {
    fn of(store: &SegmentStore) -> Self {
        Self {
            begins_us: store.begins_us(),
            expired_us: store.expired_us(),
            sums_us: store.sums_times_us(),
            hours_us: store.hours_times_us(),
            days_us: store.days_times_us(),
        }
    }
}
