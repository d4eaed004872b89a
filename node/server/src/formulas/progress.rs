//! How far each formula has announced the changes of its results. The meta group stores it, so that after a change of
//! leader no correction or erasure is left out. Some are then announced twice.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_actors::FormulaDocument;
use kvarter_actors::formula::{Formulas, Term};
use prost::Message;
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::FormulaSource;
use crate::api::status;

/// How long an erasure waits for the summaries of a total that was just released, and how often it looks.
const SUMMARIES_WAIT_MAX: Duration = Duration::from_secs(3);
const SUMMARIES_POLL: Duration = Duration::from_millis(100);
/// A task that fails for this long has a problem. An election takes less time.
const FAILING_MAX: Duration = Duration::from_secs(15);

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Progress {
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
    /// Why the formula's task has been failing for a while. Empty if it works.
    #[prost(string, tag = "4")]
    pub(super) problem: String,
}

/// The progress of a formula's task, which outlasts the restarts of that task.
pub(super) struct TaskProgress {
    pub(super) stored: FormulaProgress,
    failing_since: Option<Instant>,
}

impl TaskProgress {
    pub(super) fn new(stored: FormulaProgress) -> Self {
        Self { stored: FormulaProgress { problem: String::new(), ..stored }, failing_since: None }
    }

    /// Keeps the first cause, since each change of the problem is stored at once.
    pub(super) fn on_failure(&mut self, cause: &str) {
        if self.failing_since.get_or_insert_with(Instant::now).elapsed() >= FAILING_MAX
            && self.stored.problem.is_empty()
        {
            cause.clone_into(&mut self.stored.problem);
        }
    }

    pub(super) fn on_success(&mut self) {
        self.failing_since = None;
        self.stored.problem.clear();
    }
}

impl Progress {
    pub(super) const DOCUMENT: &str = "formula-progress";

    /// Why the task of a formula keeps failing. Empty if it works.
    pub(crate) fn problem(&self, document: &FormulaDocument) -> &str {
        self.formulas.get(&Formulas::document_key(document)).map_or("", |progress| &progress.problem)
    }

    /// Whether the formula is a released total that has not stored the summaries of its past yet.
    pub(crate) fn is_storing_past(&self, document: &FormulaDocument) -> bool {
        let kept = self.formulas.get(&Formulas::document_key(document));
        document.is_released && kept.is_none_or(|kept| kept.revision != document.revision)
    }
}

impl FormulaSource {
    /// A damaged document counts as none, and the runners then begin at the present.
    pub(crate) fn progress(&self) -> Progress {
        let document = self.city.cluster().meta().documents.get(Progress::DOCUMENT).cloned();
        Progress::decode(document.unwrap_or_default()).unwrap_or_default()
    }

    /// Fails unless each released total over devices of `kind` has stored the summaries of its past, which an erasure would
    /// otherwise change.
    pub(crate) async fn wait_for_summaries(&self, kind: &str) -> Result<(), Status> {
        let deadline = Instant::now() + SUMMARIES_WAIT_MAX;
        let is_of_kind = |term: &Term| term.input().is_some_and(|input| input.kind == kind);
        loop {
            let catalog = self.city.catalog().borrow().clone();
            let progress = self.progress();
            let mut storing = catalog.formulas().valid().filter(|it| progress.is_storing_past(&it.document));
            let Some(behind) = storing.find(|it| it.program.has(is_of_kind)) else { return Ok(()) };
            if Instant::now() >= deadline {
                let name = behind.name();
                return Err(status::limit(format!(
                    "nothing was erased, since the released total `{name}` is still storing the summaries of its past: \
                     `kvarter formula release {name}` waits for that, and `--end` ends the release"
                )));
            }
            sleep(SUMMARIES_POLL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_task_has_a_problem_only_while_it_keeps_failing_for_longer_than_an_election() {
        let mut task = TaskProgress::new(FormulaProgress::default());
        task.on_failure("no leader");
        assert_eq!(task.stored.problem, "");
        sleep(FAILING_MAX).await;
        task.on_failure("too many readings");
        task.on_failure("no leader");
        assert_eq!(task.stored.problem, "too many readings");
        task.on_success();
        task.on_failure("no leader");
        assert_eq!(task.stored.problem, "");
    }
}
