//! The main loop of a polling connector: makes the calls that are due, reports the current values, and reports
//! problems.

use std::time::Duration;

use kvarter_conventions::time::MINUTE_S;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::Provider;
use super::cache::{Cache, Memory};
use super::fetch::{Answer, Failure, Request};
use super::schedule::{Moment, Schedule};
use super::series::{floor, timestamp};
use crate::observation::{Field, Refusal};

/// The poller's interface to the outside: the clock, randomness, the provider's server, the cluster and the log.
pub(super) trait Outside {
    fn now_s(&self) -> i64;

    fn random(&self) -> u64;

    async fn call(&self, request: &Request, last_modified: Option<&str>) -> Result<Answer, Failure>;

    /// Reports `fields` to the cluster, waits for the commit, and returns the refusals.
    async fn report(&self, fields: Vec<Field>) -> anyhow::Result<Vec<Refusal>>;

    /// Sets the connector's current problems. An empty list means that the source works.
    fn set_problems(&self, problems: &[String]);

    fn log(&self, line: &str);

    fn warn_once(&self, subject: &str, warning: &str);
}

pub(super) struct Poller<'a, P: Provider, O> {
    provider: &'a P,
    outside: &'a O,
    cache: Cache,
    memory: Memory<P::Known>,
    test_pause_s: Option<i64>,
    /// The current values that the cluster has.
    reported: Vec<Field>,
    /// Why the cluster refused values of the last report.
    refusals: Vec<Refusal>,
    /// The log lines that still apply, so that they are not logged again.
    notes: Vec<String>,
}

impl<'a, P: Provider, O: Outside> Poller<'a, P, O> {
    pub(super) fn new(provider: &'a P, outside: &'a O, cache: Cache, test_pause_s: Option<i64>) -> Self {
        let memory = cache.load();
        let mut poller = Self {
            provider,
            outside,
            cache,
            memory,
            test_pause_s,
            reported: Vec::new(),
            refusals: Vec::new(),
            notes: Vec::new(),
        };
        let can_save = poller.save();
        for dataset in provider.datasets() {
            let moment = poller.moment();
            let schedule = poller.schedule(dataset);
            schedule.resume(moment);
            if !can_save {
                schedule.delay_first_call(moment);
            }
        }
        poller
    }

    /// Runs until `stop` is cancelled. A report that has begun is finished.
    pub(super) async fn run(mut self, stop: &CancellationToken) -> anyhow::Result<()> {
        while !stop.is_cancelled() {
            // Report before calling, so that a slow provider does not delay the values that are already known.
            self.report().await?;
            if stop.run_until_cancelled(self.call_due()).await.is_none() {
                break;
            }
            self.report().await?;
            self.show_state();
            stop.run_until_cancelled(sleep(self.pause())).await;
        }
        Ok(())
    }

    async fn report(&mut self) -> anyhow::Result<()> {
        let current = self.provider.fields(&self.memory.known, self.outside.now_s());
        let changed: Vec<_> = current.iter().filter(|field| !self.reported.contains(field)).cloned().collect();
        if changed.is_empty() {
            return Ok(());
        }
        self.refusals = self.outside.report(changed).await?;
        self.reported = current;
        Ok(())
    }

    async fn call_due(&mut self) {
        for dataset in self.provider.datasets() {
            let now_s = self.outside.now_s();
            if self.schedule(dataset).is_due(now_s) {
                self.call(dataset).await;
            }
        }
    }

    async fn call(&mut self, dataset: P::Dataset) {
        let began = self.moment();
        self.schedule(dataset).begin(began);
        self.save();
        let request = self.provider.request(dataset, began.now_s);
        let last_modified = self.schedule(dataset).last_modified.clone();
        let answer = self.outside.call(&request, last_modified.as_deref()).await;
        let ended = self.moment();
        match answer.and_then(|answer| self.read(dataset, answer)) {
            Ok(expires_s) => {
                let wanted_s = self.provider.next_call_s(dataset, &self.memory.known, ended.now_s);
                self.schedule(dataset).succeed(wanted_s, expires_s, ended);
            }
            Err(failure) => self.schedule(dataset).fail(failure.reason, failure.retry_at_s, ended),
        }
        self.save();
    }

    /// Adds a response to the known data, and returns when the response expires.
    fn read(&mut self, dataset: P::Dataset, answer: Answer) -> Result<Option<i64>, Failure> {
        if answer.is_deprecated {
            let warning = format!("{dataset} is deprecated and will be withdrawn (status 203): upgrade Kvarter");
            self.outside.warn_once("deprecated", &warning);
        }
        if let Some(body) = &answer.body {
            let read = self.provider.read(dataset, body, &mut self.memory.known);
            read.map_err(|reason| Failure { retry_at_s: answer.expires_s, is_answered: true, ..reason.into() })?;
            self.schedule(dataset).last_modified = answer.last_modified;
        }
        Ok(answer.expires_s)
    }

    fn show_state(&mut self) {
        let now_s = self.outside.now_s();
        let mut notes = Vec::from_iter(self.provider.summary(&self.memory.known, now_s));
        let mut problems = Vec::new();
        if self.memory.schedules.values().all(Schedule::has_called) {
            problems = self.provider.lacks(&self.memory.known, now_s);
        }
        let lacks_data = !problems.is_empty();
        for (dataset, schedule) in &self.memory.schedules {
            let Some(error) = &schedule.error else { continue };
            if lacks_data || schedule.has_failed_for_long(now_s) {
                problems.push(format!("{dataset}: {error}; next call at {}", timestamp(schedule.due_s)));
            } else {
                notes.push(format!("{dataset}: {error}; the known data is used until a call succeeds"));
            }
        }
        for note in notes.iter().filter(|note| !self.notes.contains(note)) {
            self.outside.log(note);
        }
        self.notes = notes;
        if !self.refusals.is_empty() {
            problems.push(format!("the last readings were refused: {}", self.refusals.join("; ")));
            // Forget what was reported, so that the values are sent again after the pause.
            self.reported.clear();
        }
        self.outside.set_problems(&problems);
    }

    /// Returns the time until the next call or the next full minute. Waking every minute ensures that no interval is
    /// missed, even if the machine's clock is changed.
    fn pause(&self) -> Duration {
        let now_s = self.outside.now_s();
        let calls_s = self.memory.schedules.values().map(|schedule| schedule.due_s);
        let wake_s = calls_s.fold(floor(now_s, MINUTE_S) + MINUTE_S, i64::min);
        Duration::from_secs(u64::try_from(wake_s - now_s).unwrap_or(0))
    }

    /// Writes the cache file, and returns whether that succeeded.
    fn save(&self) -> bool {
        let Err(error) = self.cache.save(&self.memory) else { return true };
        let warning = format!(
            "{} cannot be written: {error}. Each start waits a minute before its first call; set --cache to avoid that",
            self.cache.file.display()
        );
        self.outside.warn_once("cache", &warning);
        false
    }

    fn schedule(&mut self, dataset: P::Dataset) -> &mut Schedule {
        self.memory.schedules.entry(dataset.to_string()).or_default()
    }

    fn moment(&self) -> Moment {
        Moment { now_s: self.outside.now_s(), random: self.outside.random(), test_pause_s: self.test_pause_s }
    }
}

#[cfg(test)]
mod tests;
