//! Joins the reports that wait into batches, and resolves the commit of each report.

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use kvarter_trace::Span;
use tokio::sync::{mpsc, oneshot};

use super::{Shared, State};
use crate::v1::{Reading, ReadingOutcome, ReadingRejectionReason, reading};
use crate::{AcknowledgedReading, ApiError, BatchSequence, SendError};

/// The longest text of a batch times its readings stays below this; see `Attribute.bytes_max`.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// Resolves when the cluster has committed or rejected all readings of a report, and has them in its order. After an
/// error they are perhaps stored.
#[derive(Debug)]
pub struct Commit {
    readings: oneshot::Receiver<Vec<CommittedReading>>,
    state: Arc<State>,
}

/// The outcome of one value of a report.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CommittedReading {
    pub attribute: String,
    /// `None`: it is stored. Also if its outcome was lost with a connection; only the totals then count a rejection.
    /// [`ReadingRejectionReason::explain`] has words for the others.
    pub rejection: Option<ReadingRejectionReason>,
}

impl Future for Commit {
    type Output = Result<Vec<CommittedReading>, ApiError>;

    fn poll(mut self: Pin<&mut Self>, ctx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.readings).poll(ctx).map_err(|_dropped| self.state.ended(&SendError::Ended))
    }
}

/// The readings of one device at one time.
#[derive(Debug)]
pub(super) struct Report {
    readings: Vec<Reading>,
    alias: u32,
    /// The alias that the node knew when it was sent.
    alias_at_node: u32,
    /// A reading was rejected for its device, or its outcome was lost. If the device has moved, it is sent again.
    is_doubted: bool,
    /// It identifies the caller's span, if that is sampled.
    traceparent: String,
    outcomes: Vec<CommittedReading>,
    unacknowledged: usize,
    /// `None` once it is resolved.
    commit: Option<oneshot::Sender<Vec<CommittedReading>>>,
}

impl Report {
    pub(super) fn new(named: Vec<(String, Reading)>, state: Arc<State>) -> (Self, Commit) {
        let with_outcome = |(attribute, reading)| (CommittedReading { attribute, rejection: None }, reading);
        let (outcomes, readings): (Vec<_>, Vec<Reading>) = named.into_iter().map(with_outcome).unzip();
        let alias = readings.first().map_or(0, |reading| reading.alias);
        let (commit_tx, commit_rx) = oneshot::channel();
        let traceparent = Span::current().traceparent();
        let mut report = Self {
            unacknowledged: readings.len(),
            readings,
            alias,
            alias_at_node: alias,
            is_doubted: false,
            traceparent,
            outcomes,
            commit: Some(commit_tx),
        };
        report.resolve_if_acknowledged();
        (report, Commit { readings: commit_rx, state })
    }

    pub(super) fn is_resolved(&self) -> bool {
        self.commit.is_none()
    }

    fn resolve_if_acknowledged(&mut self) {
        if let Some(commit) = self.commit.take_if(|_| self.unacknowledged == 0) {
            // The caller need not wait for the commit.
            drop(commit.send(std::mem::take(&mut self.outcomes)));
        }
    }

    fn longest_text(&self) -> usize {
        let bytes = |reading: &Reading| match &reading.value {
            Some(reading::Value::Text(text)) => text.len(),
            Some(reading::Value::Uncertain(value) | reading::Value::Revised(value)) => value.text().map_or(0, str::len),
            _ => 0,
        };
        self.readings.iter().map(bytes).max().unwrap_or(0)
    }
}

/// The reports of one batch, each with the index of its first reading. `None`: it is acknowledged.
type Batch = Vec<(usize, Option<Report>)>;

/// The batches that wait for acknowledgements.
#[derive(Debug, Default)]
pub(super) struct Batches {
    open: BTreeMap<BatchSequence, Batch>,
    /// Acknowledged reports that the sender resolves or repeats.
    doubted: VecDeque<Report>,
    is_closing: bool,
    has_ended: bool,
}

impl Batches {
    /// Returns the alias of the reading's device.
    pub(super) fn acknowledge(&mut self, sequence: BatchSequence, reading: &AcknowledgedReading) -> Option<u32> {
        let batch = self.open.get_mut(&sequence)?;
        let index = reading.index as usize;
        let reports_begun = batch.partition_point(|(first, _)| *first <= index);
        let (first, slot) = batch.get_mut(reports_begun.checked_sub(1)?)?;
        let report = slot.as_mut()?;
        if reading.outcome == ReadingOutcome::Rejected {
            report.outcomes.get_mut(index - *first)?.rejection = Some(reading.rejection);
        }
        report.unacknowledged -= 1;
        report.is_doubted |= reading.rejection == ReadingRejectionReason::UnknownDevice
            || reading.outcome == ReadingOutcome::AcceptedEarlier;
        let alias = report.alias;
        match slot.take_if(|report| report.unacknowledged == 0) {
            Some(report) if report.is_doubted && !self.is_closing => self.doubted.push_back(report),
            Some(mut report) => report.resolve_if_acknowledged(),
            None => {}
        }
        Some(alias)
    }

    pub(super) fn has_doubted(&self) -> bool {
        !self.doubted.is_empty()
    }

    /// Nothing is sent again from now on.
    fn close(&mut self) {
        self.is_closing = true;
        self.doubted.drain(..).for_each(|mut report| report.resolve_if_acknowledged());
    }

    pub(super) fn complete(&mut self, sequence: BatchSequence) {
        self.open.remove(&sequence);
    }

    /// Fails all open commits, and all later ones.
    pub(super) fn end(&mut self) {
        self.close();
        self.open.clear();
        self.has_ended = true;
    }
}

/// Sends the reports until there are no more, or the stream has ended.
pub(super) async fn send(mut reports: mpsc::Receiver<Report>, shared: Arc<Shared>) {
    let readings_max = shared.stream.batch_readings_max() as usize;
    let mut left_over = None;
    // Nothing else sends on the stream, so the number of a batch is known before its acknowledgement can arrive.
    for sequence in (1..).map(BatchSequence) {
        let mut next = match left_over.take() {
            None => next_report(&mut reports, &shared).await,
            report => report,
        };
        let mut batch = Batch::new();
        let mut readings = Vec::new();
        let mut longest_text = 0;
        while let Some(mut report) = next {
            let count = readings.len() + report.readings.len();
            longest_text = report.longest_text().max(longest_text);
            if !batch.is_empty() && (count > readings_max || count * longest_text > BATCH_BYTES_MAX) {
                left_over = Some(report);
                break;
            }
            let first = readings.len();
            readings.extend_from_slice(&report.readings);
            report.alias_at_node = shared.stream.alias_at_node(report.alias);
            batch.push((first, Some(report)));
            next = next_of_moved(&shared).or_else(|| reports.try_recv().ok());
        }
        // A batch for each trace would let the sampling rate decide the throughput.
        let traced = batch.iter().flat_map(|(_, report)| report).find(|report| !report.traceparent.is_empty());
        let span = traced.map(|report| Span::remote(&report.traceparent)).unwrap_or_default();
        if batch.is_empty() || !open(&shared.state, sequence, batch) {
            return;
        }
        // The commits of the waiting reports fail when this task ends, and need the reason by then.
        if shared.state.explain(span.around(shared.stream.send(readings)).await).await.is_err() {
            return;
        }
    }
}

/// `None`: the gateway is closed.
async fn next_report(reports: &mut mpsc::Receiver<Report>, shared: &Shared) -> Option<Report> {
    loop {
        if let Some(report) = next_of_moved(shared) {
            return Some(report);
        }
        tokio::select! {
            biased;
            () = shared.state.has_doubted.notified() => {}
            report = reports.recv() => {
                if report.is_none() {
                    shared.state.lock().batches.close();
                }
                return report;
            }
        }
    }
}

/// The next report whose device has moved since it was sent. Resolves the other doubted ones.
///
/// A restored cluster may reject the readings of a new name before it accepts the old name. Such a report stays in the
/// queue, which is checked again after each event and tick.
fn next_of_moved(shared: &Shared) -> Option<Report> {
    let may_return = |report: &Report| {
        report.outcomes.iter().any(|outcome| outcome.rejection.is_some()) && shared.stream.is_alias_stale(report.alias)
    };
    loop {
        let mut report = shared.state.lock().batches.doubted.pop_front_if(|report| !may_return(report))?;
        if shared.stream.alias_at_node(report.alias) != report.alias_at_node {
            report.is_doubted = false;
            report.unacknowledged = report.readings.len();
            report.outcomes.iter_mut().for_each(|outcome| outcome.rejection = None);
            return Some(report);
        }
        report.resolve_if_acknowledged();
    }
}

/// `false` if the stream has ended.
fn open(state: &State, sequence: BatchSequence, batch: Batch) -> bool {
    let batches = &mut state.lock().batches;
    if !batches.has_ended {
        batches.open.insert(sequence, batch);
    }
    !batches.has_ended
}
