//! How far each formula has announced the changes of its results. The meta group stores it, so that after a change of
//! leader no correction or erasure is left out. Some are then announced twice.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_actors::formula::Formulas;
use kvarter_cluster::MetaView;
use prost::Message;
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::FormulaSource;
use crate::api::status;

/// How long an erasure waits for the summaries of a total that was just released, and how often it looks.
const SUMMARIES_WAIT_MAX: Duration = Duration::from_secs(3);
const SUMMARIES_POLL: Duration = Duration::from_millis(100);

#[derive(Clone, PartialEq, Message)]
pub(super) struct Progress {
    /// By the keys of the formulas' documents.
    #[prost(btree_map = "string, message", tag = "1")]
    pub(super) formulas: BTreeMap<String, FormulaProgress>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct FormulaProgress {
    /// The revision of the formula whose results the readers of the feed know.
    #[prost(uint64, tag = "1")]
    pub(super) revision: u64,
    /// The last log entry that has been dealt with, by shard.
    #[prost(btree_map = "uint32, uint64", tag = "2")]
    pub(super) positions: BTreeMap<u32, u64>,
    /// For a released total: the time up to which its summaries are kept.
    #[prost(int64, tag = "3")]
    pub(super) kept_until_us: i64,
}

impl Progress {
    pub(super) const DOCUMENT: &str = "formula-progress";

    /// A damaged document counts as none, and the runners then begin at the present.
    pub(super) fn of(meta: &MetaView) -> Self {
        Self::decode(meta.documents.get(Self::DOCUMENT).cloned().unwrap_or_default()).unwrap_or_default()
    }
}

impl FormulaSource {
    /// Fails unless each released total has kept the summaries of its past, which an erasure would otherwise change.
    pub(crate) async fn wait_for_summaries(&self) -> Result<(), Status> {
        let deadline = Instant::now() + SUMMARIES_WAIT_MAX;
        loop {
            let catalog = self.city.catalog().borrow().clone();
            let progress = Progress::of(&self.city.cluster().meta());
            let mut released = catalog.formulas().valid().map(|formula| &formula.document).filter(|it| it.is_released);
            let kept_revision =
                |document| progress.formulas.get(&Formulas::document_key(document)).map(|it| it.revision);
            let Some(behind) = released.find(|it| kept_revision(it) != Some(it.revision)) else { return Ok(()) };
            if Instant::now() >= deadline {
                return Err(status::limit(format!(
                    "nothing was erased, since the released total `{}` is still storing the summaries of its past: try again in \
                     a minute, or end its release",
                    behind.name
                )));
            }
            sleep(SUMMARIES_POLL).await;
        }
    }
}
