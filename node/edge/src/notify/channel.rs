//! Keeps one receiver up to date: sends what its ledger lacks, and retries with backoff.

use std::time::Duration;

use kvarter_conventions::Backoff;
use kvarter_model::CITY;
use kvarter_records::link::is_same_crew;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::format::Format;
use super::glossary::Glossary;
use super::lease::Role;
use super::ledger::Ledger;
use super::log::Log;
use super::notice::{Change, Event, Notice};
use super::pace::Pace;
use super::receiver::{Receiver, Topic};
use super::store::Store;
use super::watcher::{Snapshot, View};
use super::webhook::Refused;
use crate::record::Alarm;

const PAUSES: Backoff = Backoff { first: Duration::from_secs(2), max: Duration::from_secs(60) };
const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);
/// A failure becomes an alarm when it delays a delivery by this much.
const DELAY_MAX: Duration = Duration::from_secs(10);
/// Alertmanager expects firing alerts to be repeated.
const REFRESH_INTERVAL: Duration = Duration::from_secs(30);
/// PagerDuty takes a request for each change and limits their rate, so progress is recorded after this many.
const PAGERDUTY_CHANGES_MAX: usize = 10;

/// What a channel has to report in its receiver's record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// Nothing yet, or another notifier delivers.
    Unknown,
    /// The receiver has all changes up to the snapshot with this digest.
    Delivered(String),
    Failed(String),
}

pub(super) struct Channel<'a> {
    receiver: &'a Receiver,
    store: &'a Store,
    glossary: &'a watch::Sender<Glossary>,
    ledger: Ledger,
    /// The ledger as it is on disk.
    saved: Ledger,
    is_saving_failing: bool,
    /// When the receiver last accepted a request.
    sent: Option<Instant>,
    pace: Pace,
    /// Changes in one notice. It falls when the receiver refuses a request as too large.
    changes_max: usize,
    outcome: watch::Sender<Outcome>,
    log: Log,
}

impl<'a> Channel<'a> {
    pub(super) fn new(
        receiver: &'a Receiver,
        store: &'a Store,
        glossary: &'a watch::Sender<Glossary>,
        mut ledger: Ledger,
        outcome: watch::Sender<Outcome>,
        log: Log,
    ) -> Self {
        ledger.receiver.clone_from(&receiver.name);
        ledger.groups.routes_by_severity = receiver.format().is_some_and(Format::tracks_alarms);
        let is_pagerduty = matches!(receiver.format(), Some(Format::PagerDuty { .. }));
        let changes_max = if is_pagerduty { PAGERDUTY_CHANGES_MAX } else { usize::MAX };
        Self {
            receiver,
            store,
            glossary,
            saved: ledger.clone(),
            is_saving_failing: false,
            ledger,
            sent: None,
            pace: Pace::default(),
            changes_max,
            outcome,
            log,
        }
    }

    /// Ends only if the output cannot be written.
    pub(super) async fn run(mut self, mut views: watch::Receiver<View>) -> anyhow::Result<!> {
        loop {
            views.changed().await?;
            let began = Instant::now();
            let mut failures = 0;
            while let Err(error) = self.catch_up(&views).await {
                failures += 1;
                let asked = error.downcast_ref().and_then(|refused: &Refused| refused.retry_after);
                let pause = PAUSES.longest(failures).max(asked.unwrap_or_default().min(RETRY_AFTER_MAX));
                let error = format!("{error:#}");
                let text = format!("{}: failed, next attempt in {pause:?}: {error}", self.receiver);
                self.log.write(&self.receiver.log_entry("error", &*error), text)?;
                if began.elapsed() + pause >= DELAY_MAX {
                    self.outcome.send_replace(Outcome::Failed(error));
                }
                sleep(pause + jitter()).await;
                // This server may have been cut off, and be back. The next poll shows whether the outage still lasts.
                if views.borrow_and_update().outage.is_some() {
                    views.changed().await?;
                }
            }
        }
    }

    /// Sends notices until the receiver has all changes of the latest view.
    async fn catch_up(&mut self, views: &watch::Receiver<View>) -> anyhow::Result<()> {
        if self.must_wait(&views.borrow()) {
            return Ok(());
        }
        loop {
            let view = views.borrow().clone();
            let role = view.role(&self.receiver.record);
            let notice = self.next_notice(&view, &role);
            self.save()?;
            let Some(notice) = notice else {
                let delivered = view.latest().filter(|_| role == Role::Holder);
                self.outcome
                    .send_replace(delivered.map_or(Outcome::Unknown, |it| Outcome::Delivered(it.digest.clone())));
                return Ok(());
            };
            let sent = tokio::select! {
                sent = self.send(&notice, view.now_s()) => sent,
                () = end_of_outage(views.clone()), if notice.raised_outage().is_some() => {
                    self.ledger.withdraw_outage(&notice);
                    continue;
                }
            };
            match sent {
                Err(error) if is_too_large(&error) && notice.changes.len() > 1 => {
                    self.changes_max = notice.changes.len() / 2;
                    self.ledger.pending = None;
                }
                sent => sent?,
            }
        }
    }

    /// Systems that track alarms do their own grouping.
    fn must_wait(&self, view: &View) -> bool {
        let is_paced =
            self.receiver.topic == Topic::Alarms && !self.receiver.format().is_some_and(Format::tracks_alarms);
        let alarms = view.latest().and_then(|it| self.relevant(it));
        is_paced
            && view.outage.is_none()
            && alarms.is_some_and(|alarms| self.pace.must_wait(&alarms, &self.ledger, view.now_s()))
    }

    fn next_notice(&mut self, view: &View, role: &Role) -> Option<Notice> {
        let format = self.receiver.format();
        let tracks_alarms = format.is_some_and(Format::tracks_alarms);
        let glossary = self.glossary.borrow();
        let wording = self.receiver.wording(&glossary);
        if view.outage.is_none()
            && let Some(pending) = self.ledger.pending.clone()
        {
            self.ledger.withdraw_outage(&pending);
        }
        if *role == Role::Holder && self.ledger.pending.is_some() {
            // Earlier releases stored it without its text.
            self.ledger.pending = self.ledger.pending.take().map(|notice| wording.complete(notice));
            return self.ledger.pending.clone();
        }
        let mut changes = self.changes(view, role);
        if !tracks_alarms {
            let unwanted = changes.extract_if(.., |change| change.event == Event::Acknowledged);
            unwanted.for_each(|change| self.ledger.confirm(&change));
        }
        changes.truncate(self.changes_max);
        if self.receiver.topic != Topic::Alarms {
            // A crew cannot look up the work orders that a text only counts.
            changes.truncate(wording.described(&changes));
        }
        let needs_refresh = matches!(format, Some(Format::Alertmanager))
            && *role == Role::Holder
            && self.ledger.open().next().is_some()
            && self.sent.is_none_or(|sent| sent.elapsed() >= REFRESH_INTERVAL);
        let notice = (!changes.is_empty() || needs_refresh).then(|| wording.complete(Notice::new(changes)));
        self.ledger.pending = if tracks_alarms { None } else { notice.clone() };
        notice
    }

    fn changes(&mut self, view: &View, role: &Role) -> Vec<Change> {
        let severity = self.receiver.severity;
        let mut changes = Vec::from_iter(self.ledger.outage_change(view.outage.as_ref(), view.now_s()));
        // During an outage every notifier repeats the alerts that it knows, so it has to resolve them, too.
        let has_repeated_alerts =
            matches!(self.receiver.format(), Some(Format::Alertmanager)) && self.ledger.known(Alarm::OUTAGE).is_some();
        let role = if has_repeated_alerts { &Role::Holder } else { role };
        let snapshot = match role {
            Role::Holder => view.latest(),
            Role::Standby { delivered } => view.snapshot(delivered),
        };
        let Some(snapshot) = snapshot else { return changes };
        let Some(alarms) = self.relevant(snapshot) else { return changes };
        self.ledger.follow_scope(&alarms, snapshot.is_partial);
        match role {
            Role::Holder => changes.extend(self.ledger.changes(&alarms, severity, view.now_s())),
            Role::Standby { .. } => self.ledger.adopt(&alarms, severity, view.now_s()),
        }
        changes
    }

    /// `None` while the work orders that it wants have not been read.
    fn relevant<'s>(&self, snapshot: &'s Snapshot) -> Option<Vec<&'s Alarm>> {
        let addressed = snapshot.alarms.iter().filter(|it| it.routing.addressee.as_ref() == Some(&self.receiver.name));
        if let Topic::WorkOrders { crew } = &self.receiver.topic {
            let is_wanted = |order: &&Alarm| {
                crew.as_ref().zip(order.work_order.as_ref()).is_none_or(|(crew, it)| is_same_crew(crew, &it.crew))
            };
            return Some(snapshot.work_orders.as_ref()?.iter().filter(is_wanted).chain(addressed).collect());
        }
        // An alarm about this receiver could reach it only when it is over.
        let own = format!("{CITY}/{}", self.receiver.record);
        Some(
            snapshot
                .alarms
                .iter()
                .filter(|alarm| alarm.source != own && alarm.routing.addressee.is_none())
                .chain(addressed)
                .collect(),
        )
    }

    async fn send(&mut self, notice: &Notice, now_s: i64) -> anyhow::Result<()> {
        self.receiver.send(notice, &self.ledger, self.glossary, now_s).await?;
        self.sent = Some(Instant::now());
        self.pace.note_message(now_s);
        self.ledger.pending = None;
        notice.changes.iter().for_each(|change| self.ledger.confirm(change));
        let count = notice.changes.len();
        if count > 0 {
            let text =
                format!("{}: delivered {count} {}", self.receiver, if count == 1 { "change" } else { "changes" });
            self.log.write(&self.receiver.log_entry("told", count), text)?;
        }
        Ok(())
    }

    /// Fails only if the output cannot be written. A full disk must not delay alarms, so a ledger that cannot be written
    /// stays in memory until the next call.
    fn save(&mut self) -> std::io::Result<()> {
        if self.ledger == self.saved {
            return Ok(());
        }
        let saved = self.store.save(self.receiver, &self.ledger);
        let was_failing = std::mem::replace(&mut self.is_saving_failing, saved.is_err());
        match saved {
            Ok(()) => self.saved = self.ledger.clone(),
            Err(_) if was_failing => {}
            Err(error) => self.log.error(&format!("messages may arrive twice after a restart: {error:#}"))?,
        }
        Ok(())
    }
}

async fn end_of_outage(mut views: watch::Receiver<View>) {
    // Without a watcher, the notifier ends anyway.
    drop(views.wait_for(|view| view.outage.is_none()).await);
}

fn is_too_large(error: &anyhow::Error) -> bool {
    error.downcast_ref().is_some_and(|refused: &Refused| refused.is_too_large)
}

/// Spreads the retries of channels that share a server.
fn jitter() -> Duration {
    Duration::from_millis(kvarter_kit::random() % 250)
}

#[cfg(test)]
mod tests;
