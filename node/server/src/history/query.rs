//! Answers a query from this node's history, or from another replica's if this one is missing, incomplete or busy.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::City;
use kvarter_actors::message::{Failure, FailureReason};
use kvarter_api::v1::TwinHistory;
use kvarter_cluster::ShardId;
use kvarter_history::{Search, SearchError};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::lookup::{Lookup, LookupOutcome};
use super::replica::{Progress, Replica};
use super::{History, SeriesHistory, answer, in_background, peers, run_blocking};
use crate::api::{status, timestamp};
use crate::migration::history_rows::Owner;

/// Maximum number of searches that run on a node at the same time.
pub(super) const SEARCHES_MAX: usize = 4;
/// A query is refused if too many other searches are running on the node for longer than this.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a query waits for the history to include all log entries that the node has applied.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// A validated history query. Nodes also forward it to each other.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct HistoryQuery {
    /// The name of the device: `{district}/{device}`.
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
    /// The borders of the periods to summarise, ascending from `from_us` to `until_us`. Empty if no periods were
    /// requested.
    #[prost(int64, repeated, tag = "7")]
    pub(crate) borders_us: Vec<i64>,
    /// Whether the caller's rights are only known to cover the twin that has this name now, and not retired twins that
    /// had it before. It is ignored for a series with an owner.
    #[prost(bool, tag = "8")]
    pub(crate) is_only_for_current: bool,
    /// The series to read instead of `device` and `attribute`, sorted by name. Their answers have no events unless
    /// `device` is set too.
    #[prost(message, repeated, tag = "9")]
    pub(crate) many: Vec<WantedSeries>,
    /// If set, the query returns the raw rows of the series in `many` from this time on, in the form of events. The
    /// caller uses them to join the history of a moved device across its names. If `device` is set too, that device's
    /// other events are included.
    #[prost(int64, optional, tag = "20")]
    pub(crate) excerpt_from_us: Option<i64>,
    /// Whether a raw answer begins with the last reading before the span.
    #[prost(bool, tag = "21")]
    pub(crate) with_previous: bool,
    /// Whether a raw answer ends with the first reading after the span.
    #[prost(bool, tag = "22")]
    pub(crate) with_next: bool,
    /// If any are given, only the readings of these imports count.
    #[prost(string, repeated, tag = "23")]
    pub(crate) import_ids: Vec<String>,
    /// Whether the answer must include all that was committed before the query. Only the shard's leader gives one.
    #[prost(bool, tag = "40")]
    pub(crate) is_linearizable: bool,
    /// Whether the readings or periods are wanted in [`SeriesHistory::packed`]. For readings, `points_max` then says how
    /// many a series is expected to have.
    #[prost(bool, tag = "41")]
    pub(crate) is_packed: bool,
}

impl HistoryQuery {
    pub(super) fn has_neighbours(&self) -> bool {
        self.with_previous || self.with_next
    }

    /// The span of a raw answer, which includes the neighbouring readings that were asked for.
    pub(super) fn raw_span(&self, search: &Search<'_>) -> Result<Range<i64>, SearchError> {
        let mut span = self.from_us..self.until_us;
        let whole = if self.has_neighbours() { search.with_whole_intervals(&span)? } else { span.clone() };
        if self.with_previous {
            span.start = search.previous_reading_us(whole.start)?.unwrap_or(whole.start);
        }
        if self.with_next {
            span.end = search.next_reading_us(whole.end)?.map_or(whole.end, |next_us| next_us + 1);
        }
        Ok(span)
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, prost::Message)]
pub(crate) struct WantedSeries {
    /// The name of the device: `{district}/{device}`.
    #[prost(string, tag = "1")]
    pub(crate) device: String,
    #[prost(string, tag = "2")]
    pub(crate) attribute: String,
    /// Separates this twin's history from that of earlier, retired twins with the same name: none of them was retired
    /// after this time. `i64::MAX` if unknown. For a moved twin, this is when it first got the name.
    #[prost(int64, tag = "3")]
    pub(crate) registered_us: i64,
    #[prost(string, tag = "20")]
    pub(crate) kind: String,
    /// Whether to also return the rows of earlier, retired twins that had this name and no id. It applies to excerpts
    /// and to series with an owner. Tag 21 is taken by earlier releases.
    #[prost(bool, tag = "22")]
    pub(crate) has_predecessors: bool,
    /// The device whose rows are wanted. `None` for a twin without an id.
    #[prost(message, optional, tag = "23")]
    pub(crate) owner: Option<Owner>,
}

/// The histories of the requested series, in request order. If not all fit into one response, the last ones are left
/// out, but at least one is returned.
pub(super) type Answer = Result<Vec<SeriesHistory>, Failure>;

impl History {
    /// Answers a query for one series.
    pub(crate) async fn read_one(
        &self,
        city: &City,
        shard: ShardId,
        query: &HistoryQuery,
    ) -> Result<TwinHistory, Status> {
        let answer = self.query(city, shard, query).await.ok_or_else(|| status::no_replica(shard))?;
        Ok(answer.map_err(|failure| status::of_failure(&failure))?.swap_remove(0).history)
    }

    /// Asks the replicas in turn, and returns the first complete answer. If there is none, an answer with warnings is
    /// preferred to a failure. Returns `None` if no replica answers.
    pub(super) async fn query(&self, city: &City, shard: ShardId, query: &HistoryQuery) -> Option<Answer> {
        let mut best = self.query_here(shard, query).await;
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

    /// Answers a query from this node's files. Returns `None` if this node has no history of the shard.
    pub(super) async fn query_here(&self, shard: ShardId, query: &HistoryQuery) -> Option<Answer> {
        let replica = self.replica(shard)?;
        if query.is_linearizable {
            replica.city.cluster().shard(shard)?.read_index().await.ok()?;
        }
        let is_current = catch_up(&replica).await? && !replica.city.cluster().is_left_behind(shard);
        if query.is_linearizable && !is_current {
            return None;
        }
        let node = replica.city.cluster().node();
        loop {
            let outcome = match self.search(&replica, query).await? {
                Ok(outcome) => outcome,
                Err(failure) => return Some(Err(failure)),
            };
            match outcome {
                Ok(LookupOutcome::Found(found)) => {
                    let cut_until_time = self.cut_us(&replica).filter(|cut_us| query.from_us <= *cut_us).map(timestamp);
                    let complete = |(SeriesHistory { history, packed }, gaps): (_, Vec<_>)| {
                        let retention_days = history.retention_days.max(self.0.settings.days);
                        let history = TwinHistory { retention_days, cut_until_time, ..history };
                        Ok(SeriesHistory { history: answer::with_warnings(history, &gaps, is_current, node)?, packed })
                    };
                    return Some(found.into_iter().map(complete).collect());
                }
                Ok(LookupOutcome::Forbidden(device)) => {
                    let text = format!(
                        "a retired twin had the name {device} in that span, and you may not read its history: begin later"
                    );
                    return Some(Err(Failure::new(FailureReason::Forbidden, text)));
                }
                Err(SearchError::File(error)) => {
                    replica.verified(&error.name()).await;
                    // If the file was damaged, merged or deleted, it is no longer listed and the search is repeated. If
                    // it is still listed, the error is permanent.
                    if replica.store().path(&error.name()).is_some() {
                        let text = format!("{node} cannot read its history: {error}");
                        return Some(Err(Failure::new(FailureReason::Gone, text)));
                    }
                }
                Err(limit) => return Some(Err(Failure::new(FailureReason::Limit, limit.to_string()))),
            }
        }
    }

    /// Runs a search once it gets a permit, and fails if none becomes free in time. Dropping the future ends the
    /// search.
    async fn search(
        &self,
        replica: &Arc<Replica>,
        query: &HistoryQuery,
    ) -> Option<Result<Result<LookupOutcome, SearchError>, Failure>> {
        let is_long = query.many.len() > 1;
        let _turn = if is_long { self.0.long_searches.acquire().await.ok() } else { None };
        let Ok(permit) = timeout(QUEUE_TIMEOUT, Arc::clone(&self.0.searches).acquire_owned()).await else {
            let text =
                format!("a node runs {SEARCHES_MAX} history queries at a time, and too many are waiting: try again");
            return Some(Err(Failure::new(FailureReason::Overloaded, text)));
        };
        let cancelled = CancellationToken::new();
        let _cancel_when_dropped = cancelled.clone().drop_guard();
        let undone_imports = replica.undone_imports()?;
        let languages = self.0.languages;
        let (searched, query) = (Arc::clone(replica), query.clone());
        let work = move || {
            let _permit = permit;
            Lookup::new(&searched, &query, undone_imports, languages, &|| cancelled.is_cancelled()).run()
        };
        let city = &replica.city;
        if is_long { in_background(city, work).await } else { run_blocking(city, work).await }.map(Ok)
    }
}

/// Whether no other replica would answer better.
fn is_final(answer: &Answer) -> bool {
    match answer {
        Ok(histories) => histories.iter().all(|series| series.history.warnings.is_empty()),
        Err(failure) => matches!(failure.reason(), FailureReason::Limit | FailureReason::Forbidden),
    }
}

fn quality(answer: &Answer) -> (bool, bool) {
    (is_final(answer), answer.is_ok())
}

/// Waits until history has recorded everything that this node has applied, so that a client finds the readings that it
/// has just reported. Returns `false` after a timeout, and `None` if the replica is gone or still empty.
pub(super) async fn catch_up(replica: &Replica) -> Option<bool> {
    let view = replica.city.view(replica.shard).filter(|view| view.applied.0 > 0)?;
    // History never sees log entries that change nothing, so its index may stay behind the applied index. It therefore
    // also counts as current once it has reached the time of the shard's state.
    let is_current = |progress: &Progress| progress.index >= view.applied.0 || progress.time_us == view.state.time().0;
    let mut progress = replica.progress.subscribe();
    replica.query_waits.notify_one();
    Some(timeout(CATCH_UP_TIMEOUT, progress.wait_for(is_current)).await.is_ok())
}
