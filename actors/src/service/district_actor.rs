//! The ractor actor that runs one service in one district. It processes the batches that the shard's log reader sends,
//! and commits the service's decisions (steps) when they are due.
//!
//! If the shard refuses a step, that is reported in the service's twin. A panic, or a step with an unknown outcome,
//! ends the actor, and the reader starts a new one from the stored state. The actor ends normally when the district has
//! no more devices for the service.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::FutureExt as _;
use kvarter_cluster::LogIndex;
use kvarter_control::Definition;
use prost::Message as _;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout};

use crate::message::{FailureReason, ShardRequest, shard_reply::Reply, shard_request::Request};
use crate::runtime::blocking::blocking;
use crate::runtime::shard::{Answer, Inbox, Refusal, ShardContext};
use crate::service::instance::Instance;
use crate::service::problems::{failure_cause, failure_report, is_lasting, panic_cause};
use crate::service::router::Batch;
use crate::service::warnings::{Topic, Warnings};
use crate::service::{ServiceContext, step, with_context};

/// Pause before a step is submitted again to an overloaded shard.
const CROWDED_PAUSE: Duration = Duration::from_millis(500);

/// Maximum size of one step. A larger step could not be sent to other nodes.
const STEP_BYTES_MAX: usize = 15 << 20;

/// The services of a shard take turns to decide, but only those with at least this period wait for their turn. Faster
/// ones, such as traffic signals, run at once.
const WAITING_PERIOD_MIN: Duration = Duration::from_mins(1);

/// Maximum time that a service waits for its turn to decide, so that a hanging service delays the others by no more
/// than this.
const TURN_WAIT_MAX: Duration = Duration::from_secs(5);

pub(super) struct DistrictActor;

pub(super) struct Assignment {
    pub(super) ctx: Arc<ShardContext>,
    pub(super) inbox: Inbox,
    pub(super) definition: Definition,
    /// The name of the service's twin: `{district}/{service}`.
    pub(super) name: String,
    /// The log entry after which the service starts reading if it has no stored log position.
    pub(super) start: LogIndex,
    /// Whether the service is quarantined after repeated crashes. If so, it commits nothing until it has made a
    /// decision, so that a service whose decisions keep failing does not appear to be running.
    pub(super) is_quarantined: bool,
    /// Number of batches that were sent to the actor and are not yet processed.
    pub(super) mailbox: Arc<AtomicUsize>,
    /// A semaphore with one permit per shard, so that its services decide one at a time. New periods and settings
    /// affect all districts at once, and their decisions would otherwise occupy all threads.
    pub(super) turn: Arc<Semaphore>,
}

pub(super) struct Running {
    assignment: Assignment,
    /// The running service. It is restored when the first batch arrives, so that a panic while restoring is reported
    /// like any other.
    instance: Option<Instance>,
    warnings: Warnings,
}

impl Actor for DistrictActor {
    type Msg = Batch;
    type State = Running;
    type Arguments = Assignment;

    async fn pre_start(&self, _: ActorRef<Batch>, assignment: Assignment) -> Result<Running, ActorProcessingErr> {
        Ok(Running { assignment, instance: None, warnings: Warnings::default() })
    }

    async fn handle(
        &self,
        myself: ActorRef<Batch>,
        batch: Batch,
        running: &mut Running,
    ) -> Result<(), ActorProcessingErr> {
        match AssertUnwindSafe(running.process(batch)).catch_unwind().await {
            Ok(outcome) => outcome?,
            Err(panic) => {
                let cause = panic_cause(panic);
                running.report_failure(&cause).await?;
                return Err(cause.into());
            }
        }
        running.assignment.mailbox.fetch_sub(1, Ordering::Relaxed);
        if running.instance.is_none() {
            myself.stop(None);
        }
        Ok(())
    }
}

impl Running {
    /// Processes a batch and commits the steps that are due. If that retires the service's twin, `self.instance` is
    /// `None` afterwards.
    async fn process(&mut self, batch: Batch) -> Result<(), String> {
        let Assignment { ctx, definition, name, start, is_quarantined, turn, .. } = &self.assignment;
        let shard = Arc::clone(ctx);
        let will_run = |instance: &Instance| with_context(&shard, |ctx| instance.will_run(&batch, ctx, shard.now()));
        let will_run = self.instance.as_ref().is_none_or(will_run);
        // Start a span only if the service will run, since most batches only bring readings and cause no step.
        let mut span = will_run.then(|| step::start_span(name));
        let must_wait = will_run && definition.period >= WAITING_PERIOD_MIN;
        let permit = if must_wait { timeout(TURN_WAIT_MAX, turn.acquire()).await.ok() } else { None };
        let process = |ctx: ServiceContext<'_>| {
            let began = Instant::now();
            panic_if_poisoned(ctx, name, shard.city.config.poison);
            let mut instance = self.instance.take().unwrap_or_else(|| {
                let members = Arc::clone(&batch.members);
                let mut instance = Instance::new(definition.clone(), name.clone(), members, *start, ctx, shard.now());
                if *is_quarantined {
                    instance.on_failure();
                }
                instance
            });
            instance.process(batch, ctx, shard.now());
            shard.city.counters.add_service_time(definition.kind, began.elapsed());
            instance
        };
        let run = || with_context(&shard, process);
        let mut instance = if must_wait { blocking(run).await } else { run() };
        drop(permit);
        while let Some(request) = instance.due_request(shard.now()) {
            let span = span.get_or_insert_with(|| step::start_span(&self.assignment.name));
            let request =
                ShardRequest { traceparent: span.traceparent(), ..ShardRequest::new(shard.handle.id(), request) };
            match commit(&self.assignment.inbox, &request).await? {
                CommitOutcome::Committed { .. } if instance.is_over() => return Ok(()),
                CommitOutcome::Committed { mistakes } => {
                    instance.on_committed(shard.now());
                    let _current = span.enter();
                    self.log_step(&request, &mistakes);
                }
                CommitOutcome::Refused { cause } => {
                    instance.on_failure();
                    span.fail("refused");
                    span.around(self.report_failure(&cause)).await?;
                    break;
                }
            }
        }
        self.instance = Some(instance);
        Ok(())
    }

    fn log_step(&mut self, request: &ShardRequest, mistakes: &[String]) {
        let Some(Request::StepService(step)) = &request.request else { return };
        self.warnings.note(&step.name, Topic::Failure, "");
        self.warnings.note(&step.name, Topic::Problem, step.problem());
        if !step.only_stores {
            self.warnings.note_refusals(&step.name, mistakes);
        }
    }

    async fn report_failure(&mut self, cause: &str) -> Result<(), String> {
        let Assignment { ctx, inbox, definition, name, .. } = &self.assignment;
        self.warnings.note(name, Topic::Failure, cause);
        // If the shard refuses this failure report, that is ignored. It only happens if the service cannot have a
        // twin, and the failure is already logged above.
        commit(inbox, &ShardRequest::new(ctx.handle.id(), failure_report(name, definition.kind, cause))).await?;
        Ok(())
    }
}

/// Panics if a setting of the service has the special value with which a failure drill provokes a crash. See
/// [`crate::CityConfig::poison`].
fn panic_if_poisoned(ctx: ServiceContext<'_>, service: &str, poison: Option<f64>) {
    let Some(poison) = poison else { return };
    let Some(twin) = ctx.state.device_named(service) else { return };
    assert!(twin.desired().all(|setting| setting.value.as_ref().number() != Some(poison)), "a poisoned setting");
}

enum CommitOutcome {
    /// The step is committed. `mistakes` has the error messages for parts of it that the shard refused.
    Committed { mistakes: Vec<String> },
    /// The step was certainly not applied, and would be refused again.
    Refused { cause: String },
}

/// Commits `request`, retrying while the shard is overloaded. After an error, the service's stored state has to be read
/// again.
async fn commit(inbox: &Inbox, request: &ShardRequest) -> Result<CommitOutcome, String> {
    if request.encoded_len() > STEP_BYTES_MAX {
        let cause = format!("one step may store at most {STEP_BYTES_MAX} bytes; divide the district");
        return Ok(CommitOutcome::Refused { cause });
    }
    let answer = loop {
        match inbox.submit(Box::new(request.clone())) {
            Ok(answer) => break answer.await,
            Err(Refusal::Overloaded(_)) => sleep(CROWDED_PAUSE).await,
            Err(Refusal::NotLed(_)) => return Err("the shard's actor is gone".to_owned()),
        }
    };
    match answer {
        Ok(Answer::Reply(Reply::ServiceStepTaken(taken))) => {
            let mistakes = taken.refused.into_iter().filter(|refused| !refused.transient);
            let mistakes = mistakes.map(|refused| refused.failure.unwrap_or_default().message).collect();
            Ok(CommitOutcome::Committed { mistakes })
        }
        // The twin that was to be retired is already gone, which counts as success.
        Ok(Answer::Reply(Reply::Failure(failure))) if failure.reason() == FailureReason::NotFound => {
            Ok(CommitOutcome::Committed { mistakes: Vec::new() })
        }
        Ok(Answer::Reply(Reply::Failure(failure))) if is_lasting(&failure) => {
            Ok(CommitOutcome::Refused { cause: failure_cause(&failure) })
        }
        Ok(Answer::Reply(Reply::Failure(failure))) => Err(failure.message),
        Ok(Answer::Reply(_)) => Ok(CommitOutcome::Committed { mistakes: Vec::new() }),
        Ok(Answer::NotLed(_)) => Err("the step was not taken: this node does not lead the shard".to_owned()),
        Ok(Answer::Unknown | Answer::Noted) | Err(_) => Err("whether the step was taken is unknown".to_owned()),
    }
}
