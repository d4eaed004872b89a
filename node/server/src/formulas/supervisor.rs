//! Runs a task for each formula while this node leads the shard of the district `city`. A task that fails or panics is
//! started again after a delay, and affects no other.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use kvarter_actors::formula::{Formula, Formulas};
use kvarter_actors::{CITY, Catalog, FormulaDocument};
use kvarter_conventions::Backoff;
use prost::Message as _;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::FormulaSource;
use super::progress::{Progress, TaskProgress};
use crate::api::route;

/// How soon a change of the leader is noticed.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How often the progress is stored. Each time, all nodes read the meta group's documents again.
const SAVE_INTERVAL: Duration = Duration::from_mins(1);
const RESTART_BACKOFF: Backoff = Backoff { first: Duration::from_millis(200), max: Duration::from_mins(1) };

struct Running {
    /// `None` while the results of a removed formula are cleared.
    formula: Option<Arc<Formula>>,
    progress: watch::Sender<TaskProgress>,
    /// Dropping it ends the task.
    task: JoinSet<()>,
}

/// When the progress was last stored, and the revision and the problem that each formula had in it.
struct Saved {
    time: Instant,
    states: Vec<(u64, String)>,
}

impl FormulaSource {
    /// Returns when the city has stopped. The future may be dropped at any moment.
    pub(crate) async fn supervise(self) {
        tokio::join!(self.run_tasks(), self.renew_users());
    }

    /// Whether this node runs the formulas. A town that has had no alarm or record yet lacks the district `city`, so this
    /// creates it.
    pub(super) async fn is_in_charge(&self) -> bool {
        if let Err(failure) = self.city.assign_district(CITY).await {
            tracing::info!(error = failure.message, "formulas wait for the district `{CITY}`");
        }
        route::led_shard(&self.city, CITY).is_some()
    }

    async fn run_tasks(&self) {
        let mut catalogs = self.city.catalog();
        let mut running = BTreeMap::<String, Running>::new();
        let mut saved = Saved { time: Instant::now(), states: Vec::new() };
        loop {
            let catalog = catalogs.borrow_and_update().clone();
            if catalog.formulas().is_empty() {
                running.clear();
                if catalogs.changed().await.is_err() {
                    return;
                }
                continue;
            }
            if self.is_in_charge().await {
                running = self.adjust(running, &catalog).await;
            } else {
                running.clear();
            }
            self.save(&running, &mut saved).await;
            if let Ok(Err(_stopped)) = timeout(POLL_INTERVAL, catalogs.changed()).await {
                return;
            }
        }
    }

    /// Starts and ends tasks so that there is one for each formula of `catalog`.
    async fn adjust(&self, mut before: BTreeMap<String, Running>, catalog: &Arc<Catalog>) -> BTreeMap<String, Running> {
        let valid = catalog.formulas().valid().map(|formula| (&formula.document, Some(formula)));
        let wanted: Vec<_> =
            valid.chain(catalog.formulas().removed().iter().map(|document| (document, None))).collect();
        let mut running = BTreeMap::new();
        for (document, formula) in wanted {
            let key = Formulas::document_key(document);
            let progress = match before.remove(&key) {
                Some(known) if known.formula.as_ref() == formula => {
                    running.insert(key, known);
                    continue;
                }
                Some(mut known) => {
                    known.task.shutdown().await;
                    known.progress.send_modify(TaskProgress::on_success);
                    known.progress
                }
                None => {
                    watch::Sender::new(TaskProgress::new(self.progress().formulas.remove(&key).unwrap_or_default()))
                }
            };
            let mut task = JoinSet::new();
            task.spawn(self.clone().keep(document.clone(), formula.cloned(), progress.clone()));
            running.insert(key, Running { formula: formula.cloned(), progress, task });
        }
        running
    }

    async fn keep(
        self,
        document: FormulaDocument,
        formula: Option<Arc<Formula>>,
        progress: watch::Sender<TaskProgress>,
    ) {
        let mut failures = 0;
        loop {
            let catalog = self.city.catalog().borrow().clone();
            let began = Instant::now();
            let work = match &formula {
                Some(formula) => self.follow(Arc::clone(formula), catalog, &progress).boxed(),
                None => self.forget(&document, catalog.documents_version()).boxed(),
            };
            match AssertUnwindSafe(work).catch_unwind().await {
                Ok(Ok(())) if formula.is_none() => return,
                Ok(Ok(())) => {}
                Ok(Err(error)) => {
                    tracing::info!(formula = document.name, error = error.message(), "a formula starts again");
                    progress.send_modify(|progress| progress.on_failure(error.message()));
                }
                Err(_panic) => {
                    tracing::error!(formula = document.name, "the code for a formula has panicked");
                    progress.send_modify(|progress| progress.on_failure("its code has panicked: see the node's log"));
                }
            }
            failures = if began.elapsed() > RESTART_BACKOFF.max { 1 } else { failures + 1 };
            sleep(RESTART_BACKOFF.delay(failures, self.city.cluster().ports().random.next_u64())).await;
        }
    }

    /// Stores the progress at intervals, and at once for a new revision or problem, for which a release waits.
    async fn save(&self, running: &BTreeMap<String, Running>, saved: &mut Saved) {
        let state = |running: &Running| {
            let stored = &running.progress.borrow().stored;
            (stored.revision, stored.problem.clone())
        };
        let states: Vec<_> = running.values().map(state).collect();
        if running.is_empty() || saved.time.elapsed() < SAVE_INTERVAL && saved.states == states {
            return;
        }
        let of_formula = |(key, running): (&String, &Running)| (key.clone(), running.progress.borrow().stored.clone());
        let progress = Progress { formulas: running.iter().map(of_formula).collect() };
        let document = (Progress::DOCUMENT.to_owned(), Some(progress.encode_to_vec().into()));
        if progress != self.progress()
            && let Err(error) = self.city.cluster().put_documents(vec![document], None).await
        {
            return tracing::info!(%error, "the progress of formulas is stored later");
        }
        *saved = Saved { time: Instant::now(), states };
    }
}
