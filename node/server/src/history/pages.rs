//! Reads any number of series of one shard, as a sequence of queries of bounded size. Each query may be answered by any
//! replica.

use std::ops::Range;

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, FuturesOrdered};
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use kvarter_actors::City;
use kvarter_cluster::ShardId;
use tokio::task::JoinSet;
use tonic::Status;

use super::{History, HistoryQuery, SeriesHistory, WantedSeries};
use crate::api::status;

/// Maximum number of points in the answer to one query. They take about 7 MB of memory.
const POINTS_MAX: usize = 24_000;
/// Maximum number of packed points in the answer to one query. They take less than the 4 MiB after which an answer ends.
const PACKED_POINTS_MAX: usize = 150_000;
/// Maximum number of series in one query. It is large because each query has to open all files of the time span.
const SERIES_MAX: usize = 2_048;
/// Maximum number of series in one query for raw readings. It is smaller because the size of such an answer is not
/// known in advance, and series that do not fit must be requested again.
const RAW_SERIES_MAX: usize = 256;
/// Up to this many series are read with one query, rather than split among concurrent queries.
const SERIES_MIN: usize = 256;
pub(super) const QUERIES_AT_ONCE: usize = 2;

/// The indexes of the series that one query asked for, and the histories of as many of them as fit into its answer.
type Page = Result<(Range<usize>, Vec<SeriesHistory>), Status>;

struct Pages {
    history: History,
    city: City,
    shard: ShardId,
    /// The template for each query, without any series.
    query: HistoryQuery,
    series: Vec<WantedSeries>,
    /// The index in `series` of the first series that has not been requested yet.
    asked: usize,
    running: FuturesOrdered<BoxFuture<'static, Page>>,
}

impl History {
    /// Streams one history for each of the `series`, which must be sorted by name. Dropping the stream ends the
    /// searches.
    pub(super) fn read_pages(
        &self,
        city: &City,
        shard: ShardId,
        query: HistoryQuery,
        series: Vec<WantedSeries>,
    ) -> BoxStream<'static, Result<SeriesHistory, Status>> {
        let running = FuturesOrdered::new();
        let pages = Pages { history: self.clone(), city: city.clone(), shard, query, series, asked: 0, running };
        let pages = stream::try_unfold(pages, async |mut pages| {
            Ok::<_, Status>(pages.next().await?.map(|histories| (stream::iter(histories).map(Ok), pages)))
        });
        pages.try_flatten().boxed()
    }
}

impl Pages {
    async fn next(&mut self) -> Result<Option<Vec<SeriesHistory>>, Status> {
        while self.running.len() < QUERIES_AT_ONCE && self.asked < self.series.len() {
            let indexes = self.asked..self.series.len().min(self.asked + self.size());
            self.asked = indexes.end;
            self.running.push_back(self.start(indexes));
        }
        let Some((indexes, histories)) = self.running.next().await.transpose()? else { return Ok(None) };
        let rest = indexes.start + histories.len()..indexes.end;
        if !rest.is_empty() {
            self.running.push_front(self.start(rest));
        }
        Ok(Some(histories))
    }

    fn size(&self) -> usize {
        let HistoryQuery { is_raw, is_packed, points_max, ref borders_us, .. } = self.query;
        let points = borders_us.len().max(points_max as usize).max(1);
        let size_max = if is_raw && !is_packed || self.query.excerpt_from_us.is_some() {
            RAW_SERIES_MAX
        } else {
            (if is_packed { PACKED_POINTS_MAX } else { POINTS_MAX } / points).clamp(1, SERIES_MAX)
        };
        size_max.min(self.series.len().div_ceil(QUERIES_AT_ONCE).max(SERIES_MIN))
    }

    fn start(&self, indexes: Range<usize>) -> BoxFuture<'static, Page> {
        let (history, city, shard) = (self.history.clone(), self.city.clone(), self.shard);
        let query = HistoryQuery { many: self.series[indexes.clone()].to_vec(), ..self.query.clone() };
        let page = async move {
            let histories = history.query(&city, shard, &query).await.ok_or_else(|| status::no_replica(shard))?;
            Ok((indexes, histories.map_err(|failure| status::of_failure(&failure))?))
        };
        // Run the query as a task. Otherwise it would not be polled while the caller is not reading, and would never
        // release its permit.
        let mut task = JoinSet::new();
        task.spawn(page);
        async move { task.join_all().await.remove(0) }.boxed()
    }
}
