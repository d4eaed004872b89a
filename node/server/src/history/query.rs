//! Answers a query from this node's history, or from another replica's if this one is missing, incomplete or busy.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::message::{Failure, FailureReason};
use kvarter_actors::{Attribute, City, Class, Kind};
use kvarter_api::v1::TwinHistory;
use kvarter_cluster::ShardId;
use kvarter_control::kinds::connector;
use kvarter_conventions::counter::Source;
use kvarter_conventions::district_of_short;
use kvarter_history::{Found, Gap, Query, SUMS_DAYS, Search, SearchError, Series, is_dated};
use kvarter_languages::Languages;
use kvarter_records::translation::translated;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::replica::{Progress, Replica};
use super::{History, answer, peers, sums};
use crate::api::timestamp;
use crate::wording::Wording;

/// Searches that run on a node at the same time.
pub(super) const SEARCHES_MAX: usize = 4;
/// A query that gets no turn in this time is refused.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a query waits for the recorder to reach the entries that the node has applied.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// A checked request. Nodes send it to each other.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct HistoryQuery {
    /// `{district}/{device}`
    #[prost(string, tag = "1")]
    pub(crate) device: String,
    #[prost(string, tag = "2")]
    pub(crate) attribute: String,
    #[prost(int64, tag = "3")]
    pub(crate) from_us: i64,
    #[prost(int64, tag = "4")]
    pub(crate) until_us: i64,
    #[prost(uint32, tag = "5")]
    pub(crate) points_max: u32,
    #[prost(bool, tag = "6")]
    pub(crate) is_raw: bool,
    /// None, or rising from `from_us` to `until_us`.
    #[prost(int64, repeated, tag = "7")]
    pub(crate) borders_us: Vec<i64>,
    /// The caller may read the twin that has this name now, but perhaps not an earlier one. Since cluster version 9.
    #[prost(bool, tag = "8")]
    pub(crate) is_only_for_current: bool,
}

type Answer = Result<TwinHistory, Failure>;

impl History {
    /// The first complete answer of any replica, otherwise one with warnings, otherwise a failure. `None`: no replica
    /// answers.
    pub(crate) async fn query(&self, city: &City, shard: ShardId, query: HistoryQuery) -> Option<Answer> {
        let mut best = self.query_here(shard, &query).await;
        for node in peers::others(city, shard) {
            if best.as_ref().is_some_and(is_final) {
                break;
            }
            let other = peers::query(city, node, shard, query.clone()).await;
            if other.as_ref().map(quality) > best.as_ref().map(quality) {
                best = other;
            }
        }
        best
    }

    /// `None`: this node has no history of the shard.
    pub(super) async fn query_here(&self, shard: ShardId, query: &HistoryQuery) -> Option<Answer> {
        let replica = self.replica(shard)?;
        let is_current = catch_up(&replica).await?;
        let cancelled = CancellationToken::new();
        let _cancel_when_dropped = cancelled.clone().drop_guard();
        loop {
            let Ok(permit) = timeout(QUEUE_TIMEOUT, Arc::clone(&self.0.searches).acquire_owned()).await else {
                let text = format!(
                    "a node runs {SEARCHES_MAX} history queries at a time, and too many are waiting: try again"
                );
                return Some(Err(Failure::new(FailureReason::Overloaded, text)));
            };
            let undone_imports = replica.city.view(shard)?.state.undone_imports(district_of_short(&query.device));
            let languages = self.0.languages;
            let searched = spawn_blocking({
                let (replica, query, cancelled) = (Arc::clone(&replica), query.clone(), cancelled.clone());
                move || {
                    let _permit = permit;
                    search(&replica, &query, undone_imports, languages, &|| cancelled.is_cancelled())
                }
            });
            let node = replica.city.cluster().node();
            match searched.await.ok()? {
                Ok(None) => {
                    let text =
                        "a retired twin had this name in that span, and you may not read its history: begin later";
                    return Some(Err(Failure::new(FailureReason::Forbidden, text)));
                }
                Ok(Some((history, gaps))) => {
                    let retention_days = history.retention_days.max(self.0.settings.days);
                    let history = TwinHistory { retention_days, ..history };
                    return Some(answer::with_warnings(history, &gaps, is_current, node));
                }
                Err(SearchError::File(error)) => {
                    replica.verified(&error.name()).await;
                    // A file that is damaged or was deleted has left the shelf now, and the next search reports its gap.
                    if replica.shelf().path(&error.name()).is_some() {
                        let text = format!("{node} cannot read its history: {error}");
                        return Some(Err(Failure::new(FailureReason::Gone, text)));
                    }
                }
                Err(limit) => return Some(Err(Failure::new(FailureReason::Limit, limit.to_string()))),
            }
        }
    }
}

/// Whether no other replica would answer better.
fn is_final(answer: &Answer) -> bool {
    match answer {
        Ok(history) => history.warnings.is_empty(),
        Err(failure) => matches!(failure.reason(), FailureReason::Limit | FailureReason::Forbidden),
    }
}

fn quality(answer: &Answer) -> (bool, bool) {
    (is_final(answer), answer.is_ok())
}

/// Waits until history has what this node has applied, so that a client finds what it has just reported. Returns whether
/// it has; `None` if the replica is gone or still empty.
pub(super) async fn catch_up(replica: &Replica) -> Option<bool> {
    let view = replica.city.view(replica.shard).filter(|view| view.applied.0 > 0)?;
    // The last entries may have no facts; the recorder never sees those.
    let is_current = |progress: &Progress| progress.index >= view.applied.0 || progress.time_us == view.state.time().0;
    let mut progress = replica.progress.subscribe();
    replica.query_waits.notify_one();
    Some(timeout(CATCH_UP_TIMEOUT, progress.wait_for(is_current)).await.is_ok())
}

/// Blocks. Also returns the gaps that may have rows of the span. `None`: the span reaches a twin that the caller may
/// not read.
fn search(
    replica: &Replica,
    query: &HistoryQuery,
    undone_imports: BTreeSet<String>,
    languages: Languages,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Option<(TwinHistory, Vec<Gap>)>, SearchError> {
    let series = Series { device: &query.device, attribute: &query.attribute };
    let (shelf, recent, mut gaps) = {
        let contents = replica.contents.lock();
        (contents.shelf.clone(), contents.recent(series), contents.gaps())
    };
    gaps.retain(|gap| gap.until_us.is_none_or(|until_us| query.from_us <= until_us));
    let catalog = replica.city.catalog().borrow().clone();
    let is_lasting = sums::lasting(&catalog, series).is_some();
    if !is_lasting && let Some(expired_us) = shelf.expired_us() {
        gaps.retain(|gap| gap.until_us.is_none_or(|until_us| expired_us < until_us));
    }
    let recent_us = recent.iter().map(|row| row.time_us).filter(|time_us| is_dated(*time_us));
    let begins_us = recent_us.chain(shelf.begins_us()).min();
    let search =
        Search::new(&shelf, recent, series, is_cancelled).without_imports(undone_imports).of_changes(is_lasting);
    if query.is_only_for_current && !search.retired_kinds(query.from_us)?.is_empty() {
        return Ok(None);
    }
    let attribute = attribute(replica, query, &search, languages)?;
    // Files from before the attribute was personal may have values.
    if attribute.as_ref().is_some_and(Attribute::is_personal) {
        return Ok(Some((answer::history(&Found::default(), attribute.as_ref(), begins_us), Vec::new())));
    }
    let unit = attribute.as_ref().map_or("", |attribute| attribute.unit.as_str());
    let source = if is_lasting || is_program(replica, &query.device) { Source::Program } else { Source::meter(unit) };
    let search = search.counted_by(source);
    let summary = Query {
        from_us: query.from_us,
        until_us: query.until_us,
        now_us: replica.city.cluster().ports().clock.now().0,
        points_max: query.points_max.max(1) as usize,
        aggregation: answer::aggregation(attribute.as_ref()),
        minimum: attribute.as_ref().and_then(|attribute| attribute.minimum),
        maximum: attribute.as_ref().and_then(|attribute| attribute.maximum),
    };
    let found = if query.is_raw {
        search.page(query.from_us..query.until_us)?
    } else if query.borders_us.is_empty() {
        search.summarize(summary)?
    } else {
        search.summarize_periods(summary, &query.borders_us)?
    };
    let mut history = answer::history(&found, attribute.as_ref(), begins_us);
    if is_lasting && let Some(sums_us) = shelf.sums_times_us() {
        // Imported readings may be older than the sums, but say nothing about what is left of a service's values.
        let found_us = found.initial.iter().chain(&found.points).map(|point| point.time_us);
        let dated_us = found_us.filter(|time_us| is_dated(*time_us));
        history.first_time = Some(timestamp(dated_us.fold(*sums_us.start(), i64::min)));
        history.retention_days = SUMS_DAYS;
        history.sums_until_time = (query.from_us <= *sums_us.end()).then(|| timestamp(*sums_us.end()));
    }
    if attribute.as_ref().is_some_and(|attribute| attribute.is_reason() || attribute.is_baseline()) {
        let wording = Wording { explainer: replica.city.explainer(), languages };
        answer::add_sentences(&mut history, &found, &catalog, &wording);
    }
    Ok(Some((history, gaps)))
}

/// Whether the twin is that of a service or a connector.
fn is_program(replica: &Replica, device: &str) -> bool {
    let catalog = replica.city.catalog().borrow().clone();
    let view = replica.city.view(replica.shard);
    let registered = view.as_ref().and_then(|view| view.state.identity(view.state.find(device)?));
    let kind = registered.and_then(|(_, kind)| catalog.kind(kind));
    kind.is_some_and(|kind| kind.class == Class::Service || kind.name == connector::STATUS.key.kind)
}

/// The attribute in the kind of the registered device, or else of a retired one with its name. One that is personal
/// comes first, since the rows of all these devices are found together.
fn attribute(
    replica: &Replica,
    query: &HistoryQuery,
    search: &Search<'_>,
    languages: Languages,
) -> Result<Option<Attribute>, SearchError> {
    let catalog = replica.city.catalog().borrow().clone();
    let of_kind = |kind: &Arc<Kind>| translated(kind, languages).attribute_named(&query.attribute).cloned();
    let view = replica.city.view(replica.shard);
    let registered = view.as_ref().and_then(|view| view.state.identity(view.state.find(&query.device)?));
    let registered = registered.and_then(|(_, kind)| of_kind(catalog.kind(kind)?));
    let marks_it = |kind: &Arc<Kind>| kind.attribute_named(&query.attribute).is_some_and(Attribute::is_personal);
    // Finding the retired kinds reads files.
    if registered.is_some() && !catalog.kinds().any(marks_it) {
        return Ok(registered);
    }
    let retired = search.retired_kinds(query.from_us)?;
    let retired = retired.iter().filter_map(|kind| of_kind(catalog.kind(kind)?));
    Ok(registered.into_iter().chain(retired).min_by_key(|attribute| !attribute.is_personal()))
}
