//! Connects the copies of one gateway: sends their reports when they are due, obeys deliveries, and reconnects.
//!
//! The client's [`Gateway`] keeps the rules for commands and desired values. In an outage its queue fills and the
//! schedule falls behind, so overdue reports take no memory.
use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use anyhow::Context as _;
use futures::stream::{FuturesUnordered, StreamExt as _};
use jiff::Timestamp;
use kvarter_api::{Client, Commit, Deliveries, Delivery, DeviceName, Gateway, StreamTotals};
use kvarter_simulator::{Draw, wall_clock};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::Tally;
use super::devices::{CopiedDevices, CopyReport};
use crate::load::backlog::BacklogEntry;
use crate::load::course::Course;

/// Mean time between the first reconnects of all gateways together.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(60);
const RECONNECT_RETRY: Duration = Duration::from_secs(60);
/// Time to close a stream in order once nothing is pending.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Devices whose twins are in memory while they are attached.
const ATTACH_DEVICES_MAX: usize = 1_000;
/// Reports on their way from the sender to the recorder.
const QUEUE_REPORTS_MAX: usize = 256;

#[derive(Debug)]
pub(crate) struct CopyGateway {
    client: Client,
    devices: CopiedDevices,
    connection: CopyConnection,
    reconnect_pause: Duration,
}

#[derive(Debug)]
pub(crate) struct CopyOutcome {
    /// By the full name of the copy; none is empty.
    pub(crate) tallies: BTreeMap<String, Tally>,
    pub(crate) totals: StreamTotals,
    /// How long readings could become due.
    pub(crate) duration: Duration,
    /// The rate that the schedule has asked for in this run.
    pub(crate) asked_per_s: f64,
    pub(crate) failure: Option<String>,
}

#[derive(Debug)]
struct CopyConnection {
    gateway: Gateway,
    deliveries: Deliveries,
}

struct SentReport {
    copy: usize,
    due: Duration,
    observed: Timestamp,
    commit: Commit,
    _unanswered: TaskTrackerToken,
    _entry: BacklogEntry,
}

/// The sending half of a running gateway.
struct ReportSender<'r> {
    copies: CopyGateway,
    names: &'r [DeviceName],
    course: &'r Course,
    /// The cluster's time at the start of the course.
    start: Timestamp,
    /// Reports that are due later are not sent.
    end: Duration,
    /// The next scheduled report, until it is sent.
    unsent: BacklogEntry,
    sent: mpsc::Sender<SentReport>,
    unanswered: TaskTracker,
    /// Streams that were replaced.
    closing: JoinSet<StreamTotals>,
}

/// When one of so many gateways first reconnects.
pub(super) fn first_reconnect(gateways: u32, mut draw: Draw) -> Duration {
    (RECONNECT_INTERVAL * gateways).mul_f64(draw.between(0.1, 1.1))
}

impl CopyConnection {
    async fn open(client: &Client, names: &[DeviceName]) -> anyhow::Result<Self> {
        let (gateway, deliveries) = Gateway::open(client).await?;
        for names in names.chunks(ATTACH_DEVICES_MAX) {
            for added in gateway.add(names).await? {
                added?;
            }
        }
        Ok(Self { gateway, deliveries })
    }

    /// Tries after `pause`, and then for as long as the caller waits.
    async fn open_later(client: &Client, names: &[DeviceName], pause: Duration) -> Self {
        sleep(pause).await;
        loop {
            match Self::open(client, names).await {
                Ok(connection) => return connection,
                Err(error) => tracing::debug!(%error, "a gateway of copies keeps its stream for now"),
            }
            sleep(RECONNECT_RETRY).await;
        }
    }
}

impl CopyGateway {
    pub(super) async fn open(
        client: &Client,
        devices: CopiedDevices,
        reconnect_pause: Duration,
    ) -> anyhow::Result<Self> {
        let connection = CopyConnection::open(client, &devices.names()).await.context("copies cannot be attached")?;
        Ok(Self { client: client.clone(), devices, connection, reconnect_pause })
    }

    /// Sends until `course` is over or stopped, then waits for missing answers within its time limit.
    pub(crate) async fn run(self, course: Course) -> CopyOutcome {
        let names = self.devices.names();
        let now = Timestamp::try_from(self.client.clock().now()).unwrap_or_else(|_out_of_range| wall_clock());
        let (sent, sent_rx) = mpsc::channel(QUEUE_REPORTS_MAX);
        let sender = ReportSender {
            copies: self,
            names: &names,
            course: &course,
            start: now - course.elapsed(),
            end: course.phase.duration,
            unsent: course.backlog.enter(Duration::ZERO),
            sent,
            unanswered: TaskTracker::new(),
            closing: JoinSet::new(),
        };
        let (outcome, tallies) = tokio::join!(Box::pin(sender.run()), record(sent_rx, names.len(), &course));
        let tallies = names.into_iter().map(String::from).zip(tallies).filter(|(_, tally)| tally.count > 0);
        CopyOutcome { tallies: tallies.collect(), ..outcome }
    }
}

impl ReportSender<'_> {
    async fn run(mut self) -> CopyOutcome {
        // A tracker can only be waited for once it is closed. It still gives out tokens.
        self.unanswered.close();
        let course = self.course;
        let time_limit = async {
            course.ended().await;
            sleep(course.phase.drain_timeout).await;
        };
        let failure = tokio::select! {
            sent = self.send_all() => sent.err().map(|error| format!("a gateway of copies failed: {error:#}")),
            () = time_limit => None,
        };
        let duration = self.end.min(course.elapsed());
        self.closing.spawn(self.copies.connection.gateway.close(CLOSE_TIMEOUT));
        let totals: StreamTotals = self.closing.join_all().await.into_iter().sum();
        let asked_per_s = if duration.is_zero() { 0.0 } else { totals.sent as f64 / duration.as_secs_f64() };
        CopyOutcome { tallies: BTreeMap::new(), totals, duration, asked_per_s, failure }
    }

    async fn send_all(&mut self) -> anyhow::Result<()> {
        loop {
            let next = self.serve().await?;
            self.unanswered.wait().await;
            let Some(next) = next else { return Ok(()) };
            let replaced = std::mem::replace(&mut self.copies.connection, next);
            self.closing.spawn(replaced.gateway.close(CLOSE_TIMEOUT));
            // A shard remembers a limited number of streams, so a long run must not open them at a constant rate.
            self.copies.reconnect_pause *= 2;
        }
    }

    /// Uses the present stream until the next one is attached, or until all reports are sent.
    async fn serve(&mut self) -> anyhow::Result<Option<CopyConnection>> {
        let client = self.copies.client.clone();
        let mut reconnecting = Box::pin(CopyConnection::open_later(&client, self.names, self.copies.reconnect_pause));
        let mut ended = pin!(self.course.ended());
        let mut has_ended = false;
        loop {
            let due = self.copies.devices.next_due();
            self.unsent.move_to(due);
            if has_ended && due >= self.end {
                return Ok(None);
            }
            let report = tokio::select! {
                biased;
                () = &mut ended, if !has_ended => {
                    has_ended = true;
                    self.end = self.end.min(self.course.elapsed());
                    None
                }
                delivery = self.copies.connection.deliveries.next() => self.obey(delivery?).await?,
                next = &mut reconnecting => return Ok(Some(next)),
                () = self.course.reached(due), if due < self.end => self.copies.devices.report_next(self.start),
            };
            if let Some(report) = report {
                self.send(report).await?;
            }
        }
    }

    async fn obey(&mut self, delivery: Delivery) -> anyhow::Result<Option<CopyReport>> {
        let mut changes = Vec::new();
        let device = match delivery {
            Delivery::Command(command) => {
                if let Some(declared) = command.kind.commands.iter().find(|it| it.name == command.action) {
                    for (argument, attribute) in &declared.sets {
                        changes.push((attribute.clone(), command.arguments.get(argument).cloned()));
                    }
                }
                self.copies.connection.gateway.complete(&command, Ok(())).await?;
                command.device
            }
            Delivery::Desired { device, settings, .. } => {
                changes.extend(settings.into_iter().map(|it| (it.attribute, (!it.is_released).then_some(it.value))));
                device
            }
            _ => return Ok(None),
        };
        Ok(self.copies.devices.set(&device, changes, self.start, self.course.elapsed()))
    }

    /// Cancel safe: the recorder gets every report that the gateway has taken.
    async fn send(&self, CopyReport { copy, due, observed, values }: CopyReport) -> anyhow::Result<()> {
        let readings = values.len() as u64;
        let place = self.sent.reserve().await?;
        let commit = self
            .copies
            .connection
            .gateway
            .report(&self.names[copy], kvarter_kit::time::system_time(observed), values)
            .await?;
        self.course.recorder().sent += readings;
        let entry = self.course.backlog.enter(due);
        place.send(SentReport { copy, due, observed, commit, _unanswered: self.unanswered.token(), _entry: entry });
        Ok(())
    }
}

/// Records the answers until the sender and its streams have ended. Returns the tally of each copy.
async fn record(mut sent: mpsc::Receiver<SentReport>, copies: usize, course: &Course) -> Vec<Tally> {
    let mut tallies = vec![Tally::default(); copies];
    // Bounded by the gateway's queue and the stream's window.
    let mut waiting = FuturesUnordered::new();
    loop {
        tokio::select! {
            Some(mut report) = sent.recv() => waiting.push(async move { ((&mut report.commit).await, report) }),
            Some((committed, report)) = waiting.next() => {
                // The stream's totals count the others as unanswered.
                let Ok(readings) = committed else { continue };
                course.answered_since(report.due, readings.iter().map(|reading| reading.rejection.is_none()));
                for reading in readings.iter().filter(|reading| reading.rejection.is_none()) {
                    tallies[report.copy].add(&reading.attribute, report.observed.as_microsecond());
                }
            }
            else => return tallies,
        }
    }
}
