//! Reports a connector's health to its own twin and to the log: whether its source works, its counters, and its latest
//! refusals.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use jiff::Timestamp;
use kvarter_api::v1::{Device, ReadingRejectionReason, Value};
use kvarter_api::{AddError, Client, ClusterClock, DeviceName, Gateway};
use kvarter_conventions::{NAME_PART_BYTES_MAX, short};
use kvarter_kit::part::WorkStatus;
use kvarter_kit::{log, printable, through_outages};
use kvarter_records::kinds::connector::{self, Delivery, Status};
use kvarter_records::{Record, named_values, set, set_time};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::poll::restored_position;

/// The device kind of a connector's own twin.
pub(crate) const KIND: &str = "connector";

const STATUS: &str = connector::STATUS.key.name;
/// Interval at which changes are reported to the twin, in one batch.
const REPORT_PAUSE: Duration = Duration::from_secs(2);
/// Interval at which an unchanged status is reported again. It matches the reporting interval that the kind declares.
const HEARTBEAT: Duration = Duration::from_secs(30);
/// A report that takes this long to commit is logged as a cluster outage. A leader election takes less time.
const OUTAGE_MIN: Duration = Duration::from_secs(10);
const REFUSALS_KEPT: usize = 10;
const UNKNOWN_SENDERS_MAX: usize = 30;
/// Maximum lengths of reported texts. They fit the limits of the twin's attributes even if JSON escaping doubles them.
const ORIGIN_BYTES: usize = 160;
const REASON_BYTES: usize = 400;
const TEXT_BYTES: usize = 600;
const NEEDED_ROLE: &str = "It needs the role `gateway` for that twin and its devices";
/// Maximum number of log lines about single messages or devices in one [`REPORT_PAUSE`]. Further lines are only
/// counted.
const LINES_MAX: usize = 10;

#[derive(Clone)]
pub(crate) struct Health {
    name: DeviceName,
    state: Arc<Mutex<State>>,
    work: WorkStatus,
}

#[derive(Default)]
struct State {
    clock: ClusterClock,
    /// The registration of the connector's twin.
    twin: Device,
    source: String,
    /// The current error of the source, if it is failing.
    error: Option<String>,
    /// The error that the twin showed when the connector started; empty if there was none.
    earlier_error: String,
    devices: usize,
    accepted: i64,
    refused: i64,
    sent: i64,
    unsent: i64,
    /// Number of values in accepted messages that were dropped because the device's kind has no attribute for them.
    unused: usize,
    /// Whether the cluster's `connector` kind has the attribute for the count of unsent messages.
    counts_unsent: bool,
    /// Whether this connector accepted any messages before it was last restarted.
    has_run_before: bool,
    last_accepted: Option<Timestamp>,
    /// The latest refused message of each origin (such as a topic or a URL path), newest first.
    refusals: VecDeque<LastRefusal>,
    /// The id and the time of the last message of each sender that has no twin, newest first.
    unknown_senders: VecDeque<(String, Timestamp)>,
    /// Whether the cluster's `connector` kind has the attribute that lists unknown senders.
    lists_senders: bool,
    /// Whether the files of a folder come as expected, and what is wrong. `None` for other sources, and until it is known.
    delivery: Option<(Delivery, String)>,
    /// The time up to which a polled API's values are stored. `None` for other sources.
    polled_until: Option<Timestamp>,
    /// How often the cluster was restored from a backup while the connector ran.
    restores: u32,
    warned_of: BTreeSet<String>,
    /// Number of log lines since the last report, including the suppressed ones.
    lines: usize,
}

struct LastRefusal {
    time: Timestamp,
    origin: String,
    reason: String,
}

impl Health {
    /// Registers the connector's twin unless it exists, and adds it to the gateway.
    pub(crate) async fn register(
        client: &Client,
        gateway: &Gateway,
        name: &DeviceName,
        labels: BTreeMap<String, String>,
        source: &str,
        work: WorkStatus,
    ) -> anyhow::Result<Self> {
        let labels = labels.into_iter().collect();
        let twin = Device { name: name.to_string(), kind: KIND.to_owned(), labels, ..Device::default() };
        let state =
            State { clock: client.clock().clone(), twin, source: printable(source, TEXT_BYTES), ..State::default() };
        let health = Self { name: name.clone(), state: Arc::new(Mutex::new(state)), work };
        let attached = health.attach(client, gateway).await;
        attached.with_context(|| format!("the connector cannot use its twin {}", name.short()))?;
        Ok(health)
    }

    async fn attach(&self, client: &Client, gateway: &Gateway) -> anyhow::Result<()> {
        // Follow moves, because merging two districts also moves the connector's twin.
        let mut twins = through_outages(|| client.twins_following_all(std::slice::from_ref(&self.name))).await?;
        match twins.remove(&self.name) {
            Some(twin) => {
                self.state().has_run_before = Record::of(&twin).has(connector::LAST_ACCEPTED_AT);
                self.state().polled_until = Record::of(&twin).time(connector::POLLED_UNTIL);
                Record::of(&twin).text(connector::ERROR).clone_into(&mut self.state().earlier_error);
                if let Some(first) = twin.names().next().filter(|first| *first != self.name) {
                    bail!("the twin of {} has moved to that name: choose another one with --name", first.short());
                }
                let kind = twin.device.unwrap_or_default().kind;
                ensure!(kind == KIND, "a {kind} has that name: choose another one with --name");
            }
            None => {
                let twin = self.state().twin.clone();
                for outcome in through_outages(|| client.register(vec![twin.clone()])).await? {
                    ensure!(
                        outcome.moved_to.is_empty(),
                        "it has moved to {}. Grant the connector its role there or, if that twin is retired, run \
                         `kvarter twin retire {} --free-name`",
                        short(&outcome.moved_to),
                        self.name.short()
                    );
                    ensure!(outcome.error.is_empty(), "{}. {NEEDED_ROLE}", outcome.error);
                }
            }
        }
        match gateway.add_one(&self.name).await {
            Ok(added) => {
                let has = |name: &str| added.kind.attributes.iter().any(|attribute| attribute.name == name);
                self.state().counts_unsent = has(connector::MESSAGES_UNSENT.key.name);
                self.state().lists_senders = has(connector::UNKNOWN_SENDERS.key.name);
                Ok(())
            }
            Err(AddError::Call(error)) => Err(error.into()),
            Err(AddError::Refused(reason)) => bail!(reason),
            Err(refused) => bail!("{refused}. {NEEDED_ROLE}"),
        }
    }

    pub(crate) fn twin(&self) -> &DeviceName {
        &self.name
    }

    /// Records that the source works, and clears the error.
    pub(crate) fn succeed(&self) {
        self.state().error = None;
        self.work.succeed();
    }

    /// Records that the source fails, possibly only from this server. If the failure lasts, a standby server may take
    /// over the connector.
    pub(crate) fn fail(&self, error: impl Display) {
        self.work.fail(&error);
        self.show(error);
    }

    /// Records that the source is reachable but faulty. Another server would get the same fault, so this causes no
    /// failover.
    pub(crate) fn fail_at_source(&self, error: impl Display) {
        self.work.succeed();
        self.show(error);
    }

    /// Records that this server reaches the source, and keeps the error.
    pub(crate) fn reach_source(&self) {
        self.work.succeed();
    }

    /// Sets the error on the twin, and logs it if it has changed. An error that lasts for two minutes raises an alarm.
    fn show(&self, error: impl Display) {
        let error = printable(&error.to_string(), TEXT_BYTES);
        if self.state().error.replace(error.clone()).as_ref() != Some(&error) {
            log(error);
        }
    }

    pub(crate) fn set_devices(&self, devices: usize) {
        self.state().devices = devices;
    }

    /// Sets whether the files of a folder come as expected. Any state but `OnTime` raises an alarm that quotes `problem`.
    pub(crate) fn set_delivery(&self, delivery: Delivery, problem: String) {
        self.state().delivery = Some((delivery, problem));
    }

    /// The time up to which the values of a polled API are stored, by this run or by an earlier one on any server.
    /// Also returns the number of restores, each of which moves that time back.
    pub(crate) fn polled_until(&self) -> (Option<Timestamp>, u32) {
        let state = self.state();
        (state.polled_until, state.restores)
    }

    /// Does nothing if the poll has not yet noticed all `restores`, since its values may then be lost.
    pub(crate) fn set_polled_until(&self, time: Timestamp, restores: u32) {
        let mut state = self.state();
        if state.restores == restores {
            state.polled_until = Some(time);
        }
    }

    pub(crate) fn count_accepted(&self) {
        let mut state = self.state();
        state.accepted += 1;
        state.last_accepted = Some(kvarter_kit::time::of(&state.clock));
        if state.accepted == 1 {
            log("the first message is stored");
        }
    }

    pub(crate) fn has_counted_messages(&self) -> bool {
        let state = self.state();
        state.accepted + state.refused > 0
    }

    pub(crate) fn count_sent(&self) {
        self.state().sent += 1;
    }

    /// The error that the connector had before it was restarted; empty if it had none.
    pub(crate) fn earlier_error(&self) -> String {
        self.state().earlier_error.clone()
    }

    pub(crate) fn has_run_before(&self) -> bool {
        self.state().has_run_before
    }

    /// Counts a message that could not be sent to a device, and adds it to the list of refused messages on the
    /// connector's twin.
    pub(crate) fn count_unsent(&self, origin: &str, reason: &str) {
        self.state().unsent += 1;
        self.keep_refusal(origin, reason);
    }

    /// Adds to the number of values that matched no attribute, and returns the total since the connector started.
    pub(crate) fn count_unused(&self, values: usize) -> usize {
        let mut state = self.state();
        state.unused += values;
        state.unused
    }

    pub(crate) fn count_refused(&self, origin: &str, reason: &str) {
        self.state().refused += 1;
        self.keep_refusal(origin, reason);
    }

    /// Adds an entry to the list of refused messages on the connector's twin, without increasing their counter.
    /// `origin` is where the message came from, such as an MQTT topic. The entry is also logged, unless the previous
    /// entry for `origin` had the same reason.
    pub(crate) fn keep_refusal(&self, origin: &str, reason: &str) {
        let origin = printable(origin, ORIGIN_BYTES);
        let reason = printable(reason, REASON_BYTES);
        let mut state = self.state();
        if state.list(&origin, &reason) {
            state.note(format_args!("refused {origin}: {reason}"));
        }
    }

    /// Shows a notice in the list of refused messages on the connector's twin, replacing any earlier notice about
    /// `subject`. Only the first notice about each subject is logged. Subjects are remembered forever, so there must be
    /// few of them.
    pub(crate) fn keep_notice(&self, subject: &str, notice: &str) {
        self.warn_once(subject, format_args!("{subject}: {notice}"));
        self.list_notice(subject, notice);
    }

    /// Shows a notice in the list of refused messages on the connector's twin, replacing any earlier notice about
    /// `subject`. The notice is not logged.
    pub(crate) fn list_notice(&self, subject: &str, notice: &str) {
        self.state().list(subject, &printable(notice, REASON_BYTES));
    }

    /// Adds a sender that has no twin to the list of unknown senders, unless its id is not a valid sensor id.
    pub(crate) fn list_sender(&self, id: &str) {
        if id.len() > NAME_PART_BYTES_MAX || id.contains(char::is_control) || id.contains(['"', '\\']) {
            return;
        }
        self.retain_senders(|other| other != id);
        let mut state = self.state();
        let now = kvarter_kit::time::of(&state.clock);
        state.unknown_senders.push_front((id.to_owned(), now));
        state.unknown_senders.truncate(UNKNOWN_SENDERS_MAX);
    }

    pub(crate) fn retain_senders(&self, is_unknown: impl Fn(&str) -> bool) {
        self.state().unknown_senders.retain(|(id, _)| is_unknown(id));
    }

    /// Logs a line with a rate limit. Use it for lines that may occur once for each of many devices.
    pub(crate) fn note(&self, line: impl Display) {
        self.state().note(line);
    }

    /// Logs only the first warning about `subject`. Subjects are remembered forever, so there must be few of them.
    pub(crate) fn warn_once(&self, subject: &str, warning: impl Display) {
        if self.state().warned_of.insert(subject.to_owned()) {
            log(format_args!("warning: {warning}"));
        }
    }

    /// Reports changes to the connector's twin until the gateway session fails or the twin is retired.
    pub(crate) async fn report(&self, client: &Client, gateway: &Gateway) -> anyhow::Result<!> {
        loop {
            let cluster = client.cluster_id();
            let is_restored = || !cluster.is_empty() && client.cluster_id() != cluster;
            match self.report_until(is_restored, gateway).await {
                Err(error) if !is_restored() => return Err(error),
                // The cluster was restored from a backup that may predate the twin, so register and attach it again.
                Ok(()) | Err(_) => Box::pin(self.follow_restore(client, gateway)).await?,
            }
            log("the town was restored from a backup; the connector goes on");
        }
    }

    async fn follow_restore(&self, client: &Client, gateway: &Gateway) -> anyhow::Result<()> {
        let has_position = self.state().polled_until.is_some();
        // The gateway may not know yet that the restored cluster lacks the name under which it has attached the twin.
        gateway.remove(&self.name);
        self.attach(client, gateway).await?;
        let mut restored = None;
        if has_position {
            restored = through_outages(|| restored_position(client, &self.name)).await?;
        }
        let mut state = self.state();
        state.polled_until = state.polled_until.into_iter().chain(restored).min();
        state.restores += 1;
        Ok(())
    }

    async fn report_until(&self, is_over: impl Fn() -> bool, gateway: &Gateway) -> anyhow::Result<()> {
        let mut reported = Vec::new();
        let mut heartbeat_at = Instant::now();
        while !is_over() {
            let values = self.state().values();
            let is_heartbeat = heartbeat_at <= Instant::now();
            if is_heartbeat {
                heartbeat_at = Instant::now() + HEARTBEAT;
            }
            let is_due = |value: &&(String, Value)| !reported.contains(*value) || (is_heartbeat && value.0 == STATUS);
            let due = values.iter().filter(is_due).cloned().collect();
            logging_outage(self.commit(gateway, due)).await?;
            reported = values;
            sleep(REPORT_PAUSE).await;
            let lines = std::mem::take(&mut self.state().lines);
            if lines > LINES_MAX {
                log(format_args!("{} more lines were left out", lines - LINES_MAX));
            }
        }
        Ok(())
    }

    /// Reports the final counters and the status `stopped`, with the error that ended the connector, if any. Otherwise
    /// the error of a failing source stays, so that the next run knows of it.
    pub(crate) async fn report_stop(&self, gateway: &Gateway, error: Option<&anyhow::Error>) -> anyhow::Result<()> {
        if let Some(error) = error {
            self.state().error = Some(printable(&format!("{error:#}"), TEXT_BYTES));
        }
        let mut values = self.state().values();
        values.retain(|(attribute, _)| attribute != STATUS);
        values.push((STATUS.to_owned(), Status::Stopped.name().into()));
        self.commit(gateway, values).await
    }

    async fn commit(&self, gateway: &Gateway, values: Vec<(String, Value)>) -> anyhow::Result<()> {
        let now = self.state().clock.now();
        let readings = gateway.report(&self.name, now, values).await?.await?;
        match readings.iter().find_map(|reading| reading.rejection) {
            Some(ReadingRejectionReason::UnknownDevice) => {
                bail!(
                    "the connector's twin {} was retired, or another client runs this connector now",
                    self.name.short()
                )
            }
            Some(ReadingRejectionReason::Forbidden) => bail!("the connector's role no longer contains its twin"),
            Some(ReadingRejectionReason::AbsurdTime) => bail!("the clock of this machine is wrong"),
            _ => Ok(()),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn logging_outage(commit: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    let mut commit = std::pin::pin!(commit);
    if let Ok(committed) = tokio::time::timeout(OUTAGE_MIN, &mut commit).await {
        return committed;
    }
    log("the cluster does not answer; messages wait, and holds end at their time");
    commit.await.inspect(|()| log("the cluster answers again"))
}

impl State {
    /// Puts an entry at the top of the list of refused messages, replacing any earlier entry for `origin` (where the
    /// message came from, such as an MQTT topic). Returns `false` if the replaced entry had the same reason.
    fn list(&mut self, origin: &str, reason: &str) -> bool {
        let index = self.refusals.iter().position(|refusal| refusal.origin == origin);
        let before = index.and_then(|index| self.refusals.remove(index));
        let refusal = LastRefusal {
            time: kvarter_kit::time::of(&self.clock),
            origin: origin.to_owned(),
            reason: reason.to_owned(),
        };
        self.refusals.push_front(refusal);
        self.refusals.truncate(REFUSALS_KEPT);
        before.is_none_or(|before| before.reason != reason)
    }

    fn note(&mut self, line: impl Display) {
        self.lines += 1;
        if self.lines <= LINES_MAX {
            log(line);
        }
    }

    fn values(&self) -> Vec<(String, Value)> {
        let cells =
            |refusal: &LastRefusal| [json!(refusal.time.as_second()), json!(refusal.origin), json!(refusal.reason)];
        let refusals: Vec<_> = self.refusals.iter().flat_map(cells).collect();
        let mut values = vec![
            set(connector::STATUS, if self.error.is_some() { Status::Failing } else { Status::Ok }),
            set(connector::ERROR, self.error.as_deref().unwrap_or_default()),
            set(connector::SOURCE, self.source.as_str()),
            set(connector::DEVICES, i64::try_from(self.devices).unwrap_or(i64::MAX)),
            set(connector::MESSAGES_ACCEPTED, self.accepted),
            set(connector::MESSAGES_REFUSED, self.refused),
            set(connector::MESSAGES_SENT, self.sent),
            set(connector::REFUSALS, &json!(refusals).to_string()),
        ];
        // A cluster that is being upgraded may not have this attribute yet.
        values.extend(self.counts_unsent.then(|| set(connector::MESSAGES_UNSENT, self.unsent)));
        if self.lists_senders {
            let cells = self.unknown_senders.iter().flat_map(|(id, time)| [json!(time.as_second()), json!(id)]);
            values.push(set(connector::UNKNOWN_SENDERS, &cells.collect::<serde_json::Value>().to_string()));
        }
        if let Some((delivery, problem)) = &self.delivery {
            values.push(set(connector::DELIVERY, *delivery));
            values.push(set(connector::DELIVERY_PROBLEM, problem.as_str()));
            values.push(set(connector::DELIVERY_FAILED, *delivery != Delivery::OnTime));
        }
        values.extend(self.last_accepted.map(|time| set_time(connector::LAST_ACCEPTED_AT, time)));
        values.extend(self.polled_until.map(|time| set_time(connector::POLLED_UNTIL, time)));
        named_values(values)
    }
}
