//! A system's turn: the same phases for both, each on an otherwise idle system. The second system of a round also gets
//! the load of the first one.
use std::time::Duration;

use kvarter_simulator::LatencySummary;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::plan::{BATCH_CLIENTS, ComparePlan, DEVICES, Measurement, RECORDS_PER_BATCH, SINGLE_CLIENTS};
use super::system::{Clients, System};
use super::{CompareError, failover};
use crate::load::course::{Course, Pace, Phase};

/// Duration of the short phases that search for a system's best request shape.
const SEARCH: Duration = Duration::from_secs(3);

/// Number and connections of clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct RequestShape {
    pub clients: usize,
    pub records_per_request: u32,
    /// Clients connect only to the leader; otherwise to all nodes.
    pub leader_only: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct PhaseResult {
    #[serde(flatten)]
    pub shape: RequestShape,
    /// The requested rate; `None` in a saturating phase.
    pub asked_per_s: Option<f64>,
    pub records_per_s: f64,
    #[serde(flatten)]
    pub latency: LatencySummary,
    /// Processor time of all three nodes together.
    pub cpu_us_per_record: f64,
    /// Bytes that all three nodes together wrote to the disk.
    pub written_bytes_per_record: f64,
    pub errors: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_error: Option<String>,
}

/// Results of one turn, with the requested parts.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct TurnResult {
    #[serde(flatten)]
    pub rates: Option<RateResults>,
    /// Time without successful writes after the leader's node was killed.
    pub failover_ms: Option<f64>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct RateResults {
    /// One record per request, at the maximum rate.
    pub single: PhaseResult,
    /// At half the rate of `single`.
    pub single_half: PhaseResult,
    /// At half the rate of the first system in the round; `None` for that system.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub single_same: Option<PhaseResult>,
    /// 128 records per request, at the maximum rate.
    pub batched: PhaseResult,
    /// At half the rate of `batched`.
    pub batched_half: PhaseResult,
    /// Like [`Self::single_same`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub batched_same: Option<PhaseResult>,
}

/// The request shapes with which a system is fastest.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct RequestShapes {
    pub single: RequestShape,
    pub batched: RequestShape,
    /// All shapes that were tried, each for a short time.
    pub tried: Vec<PhaseResult>,
}

/// Searches for the best request shapes of `system`. With `leader_only` it also tries clients of the leader alone.
pub(super) async fn search<S: System>(
    system: &mut S,
    plan: &ComparePlan,
    has_one_leader: bool,
    log: &mut impl FnMut(&str),
) -> anyhow::Result<RequestShapes> {
    let mut tried = Vec::new();
    let targets: &[bool] = if has_one_leader { &[false, true] } else { &[false] };
    let single = SINGLE_CLIENTS.map(|clients| (clients, 1));
    for (clients, records_per_request) in single.into_iter().chain([(BATCH_CLIENTS, RECORDS_PER_BATCH)]) {
        for &leader_only in targets {
            let shape = RequestShape { clients, records_per_request, leader_only };
            let result = drive(system, plan, shape, Pace::Saturating, SEARCH).await?;
            log(&format!("{}: {result}", S::NAME));
            tried.push(result);
        }
    }
    let best = |records_per_request| {
        let of_size = tried.iter().filter(|result| result.shape.records_per_request == records_per_request);
        let best = of_size.max_by(|left, right| left.records_per_s.total_cmp(&right.records_per_s));
        best.expect("every size was tried").shape
    };
    let (single, batched) = (best(1), best(RECORDS_PER_BATCH));
    Ok(RequestShapes { single, batched, tried })
}

/// Runs all phases with `shapes`. The failover is last, because the system is incomplete after it. `first` has the
/// results of the other system, if its turn came before.
pub(super) async fn take<S: System>(
    system: &mut S,
    plan: &ComparePlan,
    shapes: Option<&RequestShapes>,
    first: Option<&RateResults>,
    log: &mut impl FnMut(&str),
) -> anyhow::Result<TurnResult> {
    let rates = match shapes {
        Some(shapes) => Some(rates(system, plan, shapes, first, log).await?),
        None => None,
    };
    let failover_ms = if plan.measures(Measurement::Failover) {
        let clients = Clients::new(BATCH_CLIENTS, DEVICES, plan.payload);
        let failover_ms = failover::measure(system, &clients).await?.as_secs_f64() * 1e3;
        log(&format!("{}: {failover_ms:.0} ms without writes after the leader's node was killed", S::NAME));
        Some(failover_ms)
    } else {
        None
    };
    Ok(TurnResult { rates, failover_ms })
}

async fn rates<S: System>(
    system: &mut S,
    plan: &ComparePlan,
    shapes: &RequestShapes,
    first: Option<&RateResults>,
    log: &mut impl FnMut(&str),
) -> anyhow::Result<RateResults> {
    let mut phase = async |shape, pace: Pace| {
        let duration = if pace.records_per_s().is_some() { plan.half_duration() } else { plan.duration };
        let result = drive(system, plan, shape, pace, duration).await?;
        log(&format!("{}: {result}", S::NAME));
        anyhow::Ok(result)
    };
    let half = |most: &PhaseResult| Pace::Steady { records_per_s: most.records_per_s / 2.0 };
    let single = phase(shapes.single, Pace::Saturating).await?;
    let single_half = phase(shapes.single, half(&single)).await?;
    let batched = phase(shapes.batched, Pace::Saturating).await?;
    let batched_half = phase(shapes.batched, half(&batched)).await?;
    let (mut single_same, mut batched_same) = (None, None);
    if let Some(first) = first {
        single_same = Some(phase(shapes.single, half(&first.single)).await?);
        batched_same = Some(phase(shapes.batched, half(&first.batched)).await?);
    }
    Ok(RateResults { single, single_half, single_same, batched, batched_half, batched_same })
}

async fn drive<S: System>(
    system: &mut S,
    plan: &ComparePlan,
    shape: RequestShape,
    pace: Pace,
    duration: Duration,
) -> anyhow::Result<PhaseResult> {
    let RequestShape { clients, leader_only, .. } = shape;
    let clients = Clients { leader_only, ..Clients::new(clients, DEVICES, plan.payload) };
    let writers = system.writers(&clients).await?;
    measure(system, writers, shape, pace, plan.warm_up, duration).await
}

/// Runs one phase with `writers`, whose number and connections must match `shape`.
pub(crate) async fn measure<S: System>(
    system: &S,
    writers: Vec<S::Writer>,
    shape: RequestShape,
    pace: Pace,
    warm_up: Duration,
    duration: Duration,
) -> anyhow::Result<PhaseResult> {
    let before = system.usage()?;
    let phase = Phase { warm_up, ..Phase::new(pace, shape.records_per_request, warm_up + duration, duration) };
    let course = Course::begin(phase, &CancellationToken::new());
    course.run(writers).await;
    let after = system.usage()?;
    let recorder = course.recorder();
    if recorder.measured == 0 {
        let error = recorder.last_error.clone();
        return Err(error.map_or(CompareError::NoWrites { system: S::NAME }, CompareError::Write).into());
    }
    // The nodes' resources cover the whole phase including its warm-up, and so do these records.
    let accepted = recorder.accepted.max(1) as f64;
    Ok(PhaseResult {
        shape,
        asked_per_s: pace.records_per_s(),
        records_per_s: recorder.measured as f64 / duration.as_secs_f64().max(1e-9),
        latency: recorder.latencies.summary(),
        cpu_us_per_record: after.cpu.saturating_sub(before.cpu).as_secs_f64() * 1e6 / accepted,
        written_bytes_per_record: after.written_bytes.saturating_sub(before.written_bytes) as f64 / accepted,
        errors: recorder.errors,
        last_error: recorder.last_error.clone(),
    })
}

impl std::fmt::Display for PhaseResult {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { shape: RequestShape { clients, records_per_request, leader_only }, latency, .. } = self;
        write!(f, "{clients} clients")?;
        if *leader_only {
            write!(f, " at the leader")?;
        }
        write!(f, ", {records_per_request} records per request: {:.0} records/s", self.records_per_s)?;
        if let Some(asked_per_s) = self.asked_per_s {
            write!(f, " of {asked_per_s:.0} asked")?;
        }
        let Self { cpu_us_per_record, written_bytes_per_record, .. } = self;
        write!(
            f,
            ", {latency}, {cpu_us_per_record:.1} µs of CPU and {written_bytes_per_record:.0} bytes written per record"
        )?;
        if let Some(error) = &self.last_error {
            write!(f, ", {} errors, e.g. {error}", self.errors)?;
        }
        Ok(())
    }
}
