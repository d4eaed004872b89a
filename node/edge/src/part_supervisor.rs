//! The actor of one part: keeps its lease, starts and stops its thread, and restarts it. Start at
//! [`PartSupervisor::step`].
//!
//! It never waits. Calls run in tasks that send it their answers, and it polls the part's thread. So neither a silent
//! cluster nor a blocked part delays it.

mod directories;
mod failover;
mod metrics;
mod probe;
mod pulse;
mod restarts;
mod thread;
mod twin_client;

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use kvarter_kit::part::Placement;
use kvarter_kit::{log, random};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use self::directories::DirectoryProbe;
use self::failover::{Failover, HeldBy, PartCourse, PartState};
use self::metrics::PartMetrics;
use self::probe::StandbyProbe;
use self::restarts::Restarts;
use self::thread::PartThread;
pub(crate) use self::thread::Slot;
use self::twin_client::TwinClient;
use crate::lease::{Answer, Intent, LOSS_GRACE, Lease, TERM};
use crate::plan::PlannedPart;

/// Between two steps without another cause. The end of a term has its own timer, in the part's thread.
const TICK: Duration = Duration::from_millis(250);
/// Time for a part to end in a planned stop.
const STOP_GRACE: Duration = Duration::from_secs(10);
/// A call that a part began before it was enrolled fails within this time.
const ENROLMENT_GRACE: Duration = Duration::from_secs(10);

pub(crate) enum PartMessage {
    Tick,
    Answered(Answer),
    /// Restarts the part with other settings, and keeps its lease. It must run everywhere if, and only if, it did so far.
    Replace(Box<PlannedPart>),
    /// Stops the part, frees its lease, and ends the actor.
    Leave,
}

pub(crate) struct PartSupervisorActor {
    /// It cancels this when only a new process can run its part.
    pub(crate) restart: CancellationToken,
}

pub(crate) struct PartSupervisor {
    myself: ActorRef<PartMessage>,
    part: PlannedPart,
    slot: Slot,
    thread: Option<PartThread>,
    /// The last thread got that far.
    has_read_settings: bool,
    restarts: Restarts,
    failover: Failover,
    course: PartCourse,
    probe: StandbyProbe,
    directories: DirectoryProbe,
    lease: Lease,
    /// It holds the lease, but its term was over at the last step.
    has_lapsed: bool,
    client: Arc<TwinClient>,
    access: Access,
    /// Earlier failures are not stored in the twin. `None` before the cluster has accepted a write.
    counted_from: Option<Instant>,
    is_leaving: bool,
    metrics: PartMetrics,
    /// The next tick, and the call that has no answer yet.
    tasks: JoinSet<()>,
}

/// What the cluster does with the part's credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    Unknown,
    Granted,
    Refused,
    Unreachable,
}

pub(crate) fn is_everywhere(part: &PlannedPart) -> bool {
    part.needs.placement == Placement::Everywhere
}

impl Actor for PartSupervisorActor {
    type Msg = PartMessage;
    type State = PartSupervisor;
    /// With the name of this server.
    type Arguments = (PlannedPart, Slot, String);

    async fn pre_start(
        &self,
        myself: ActorRef<PartMessage>,
        (part, slot, server): Self::Arguments,
    ) -> Result<PartSupervisor, ActorProcessingErr> {
        myself.send_message(PartMessage::Tick)?;
        let mut lease = Lease::new(format!("{:016x}", random()), &server, is_everywhere(&part), Instant::now());
        lease.on_settings(&part.settings_digest);
        lease.on_certificate(part.certificate_end_s);
        Ok(PartSupervisor {
            lease,
            client: Arc::new(TwinClient::new(&part)),
            metrics: PartMetrics::new(&part.settings.name),
            myself,
            part,
            slot,
            thread: None,
            has_read_settings: false,
            restarts: Restarts::default(),
            failover: Failover::default(),
            course: PartCourse::Run,
            probe: StandbyProbe::default(),
            directories: DirectoryProbe::default(),
            has_lapsed: false,
            access: Access::Unknown,
            counted_from: None,
            is_leaving: false,
            tasks: JoinSet::new(),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<PartMessage>,
        message: PartMessage,
        supervisor: &mut PartSupervisor,
    ) -> Result<(), ActorProcessingErr> {
        while let Some(ended) = supervisor.tasks.try_join_next() {
            ended?;
        }
        let now = Instant::now();
        match message {
            PartMessage::Tick => {
                supervisor.check_pulse(now);
                supervisor.send_later(async {
                    sleep(TICK).await;
                    PartMessage::Tick
                });
            }
            PartMessage::Answered(answer) => supervisor.on_answer(answer, now),
            PartMessage::Replace(part) => {
                supervisor.stop_thread(STOP_GRACE, now);
                supervisor.client = Arc::new(TwinClient::new(&part));
                supervisor.restarts = Restarts::default();
                supervisor.failover = Failover::default();
                supervisor.lease.on_settings(&part.settings_digest);
                supervisor.lease.on_certificate(part.certificate_end_s);
                supervisor.part = *part;
            }
            PartMessage::Leave => {
                supervisor.stop_thread(STOP_GRACE, now);
                supervisor.is_leaving = true;
            }
        }
        supervisor.step(now);
        if supervisor.needs_new_process(now) && !self.restart.is_cancelled() {
            supervisor.log("still hangs, and no standby has taken it, so the process ends");
            self.restart.cancel();
        }
        if supervisor.has_left() {
            myself.stop(None);
        }
        Ok(())
    }
}

impl PartSupervisor {
    fn step(&mut self, now: Instant) {
        self.log_lapse(now);
        // Before a stop, so that a deposed part can tell it from a planned one.
        if let Some(thread) = &self.thread {
            thread.set_term_end(self.lease.term_end());
        }
        if !self.may_go_on(now) {
            self.stop_thread(LOSS_GRACE, now);
        }
        self.poll_thread(now);
        self.set_course(now);
        if self.intent(now) == Intent::Acquire && self.may_start(now) {
            self.start_thread(now);
        }
        self.metrics.set_running(self.thread.is_some());
        let is_down = self.thread.is_none() && (self.restarts.has_failed(now) || self.slot.is_taken());
        let is_failing = is_down || self.failover.keeps_failing(now);
        if let Some(call) = self.lease.next_call(self.intent(now), is_failing, now, self.client.now_s()) {
            let client = Arc::clone(&self.client);
            self.send_later(async move { PartMessage::Answered(client.call(call).await) });
        }
    }

    fn intent(&self, now: Instant) -> Intent {
        match self.course {
            _ if self.thread.is_some() => Intent::Keep,
            _ if self.is_leaving => Intent::Leave,
            PartCourse::Yield => Intent::Yield,
            PartCourse::Withdraw => Intent::Leave,
            PartCourse::Run if !self.slot.is_taken() => self.restarts.intent(now),
            PartCourse::Run | PartCourse::Wait | PartCourse::RestartProcess => Intent::Keep,
        }
    }

    /// Abandons a thread that hangs. That fences it, so its lease may go to a standby at once.
    fn check_pulse(&mut self, now: Instant) {
        let timeout = self.failover.hang_timeout(self.has_directory(), now);
        let Some(thread) = &mut self.thread else { return };
        self.has_read_settings = thread.has_read_settings();
        let Some(silence) = thread.check_pulse(timeout) else { return };
        self.thread = None;
        self.failover.on_hang(now);
        self.on_failure(&format!("it hangs, and has made no progress for {} s", silence.as_secs()), now);
    }

    fn set_course(&mut self, now: Instant) {
        let holder = self.holder(now);
        let state = self.poll_state(holder, now);
        let works = state == PartState::Healthy && holder != HeldBy::Nobody && !self.lease.is_part_failing();
        self.failover.set_working(works, now);
        let was_failing = self.failover.keeps_failing(now);
        let course = self.failover.decide(state, holder, now);
        if !was_failing && let Some(cause) = self.work_failure(now) {
            self.lease.on_failing_work(&cause, self.client.now_s());
        }
        if course == PartCourse::Yield && self.course != PartCourse::Yield {
            self.log("keeps failing here, so a standby may try it");
            self.stop_thread(STOP_GRACE, now);
        }
        self.course = course;
    }

    fn holder(&self, now: Instant) -> HeldBy {
        if self.lease.has_standby(now) {
            HeldBy::ThisWithStandby
        } else if self.lease.is_holder() || is_everywhere(&self.part) {
            HeldBy::ThisAlone
        } else if self.lease.is_vacant(now) {
            HeldBy::Nobody
        } else {
            HeldBy::Other
        }
    }

    fn poll_state(&mut self, holder: HeldBy, now: Instant) -> PartState {
        let fails_elsewhere = matches!(holder, HeldBy::Other | HeldBy::Nobody) && self.lease.is_part_failing();
        match &self.thread {
            Some(_) if self.work_failure(now).is_some() => PartState::Failing,
            None if self.slot.is_taken() => PartState::Blocked,
            None if fails_elsewhere && self.probe.poll(&self.part, now) => PartState::Unfit,
            None if self.restarts.is_crashing(now) => PartState::Crashing,
            Some(_) | None => PartState::Healthy,
        }
    }

    /// Only of a part that could move, and not during an outage of the cluster.
    fn work_failure(&self, now: Instant) -> Option<String> {
        if is_everywhere(&self.part) || !self.lease.may_write(now) {
            return None;
        }
        self.thread.as_ref()?.work_failure()
    }

    fn has_directory(&self) -> bool {
        !self.part.needs.directories.is_empty()
    }

    /// Not for what may be a dead mount: each new process would hang on it too, and interrupt all other parts.
    fn needs_new_process(&mut self, now: Instant) -> bool {
        self.course == PartCourse::RestartProcess
            && self.has_read_settings
            && (!self.has_directory() || self.directories.poll(&self.part, now))
    }

    fn may_start(&self, now: Instant) -> bool {
        self.lease.may_write(now) && matches!(self.access, Access::Granted | Access::Unreachable)
    }

    fn may_go_on(&self, now: Instant) -> bool {
        match self.part.needs.placement {
            Placement::Once => self.lease.may_write(now),
            Placement::OnceWithHandBack => self.lease.is_holder(),
            // It may have started while the cluster was out of reach, and now turns out not to be enrolled.
            Placement::Everywhere => self.access != Access::Refused || self.counted_from.is_some(),
        }
    }

    /// A lease that cannot be freed expires.
    fn has_left(&self) -> bool {
        let cannot_free = matches!(self.access, Access::Refused | Access::Unreachable);
        self.is_leaving && self.thread.is_none() && (cannot_free || self.lease.has_left())
    }

    fn start_thread(&mut self, now: Instant) {
        self.restarts.on_start(now);
        match PartThread::start(&self.part, &self.slot, self.lease.term_end()) {
            Ok(thread) => {
                self.thread = Some(thread);
                self.metrics.on_start();
                self.log("started");
            }
            Err(error) => self.on_failure(&format!("{error:#}"), now),
        }
    }

    fn stop_thread(&self, grace: Duration, now: Instant) {
        if let Some(thread) = &self.thread {
            thread.stop(now + grace);
        }
    }

    fn poll_thread(&mut self, now: Instant) {
        let Some(ended) = self.thread.as_mut().and_then(|thread| thread.poll_end(now)) else { return };
        self.thread = None;
        match ended {
            Ok(()) => self.log("stopped"),
            Err(cause) => self.on_failure(&cause, now),
        }
    }

    fn on_failure(&mut self, cause: &str, now: Instant) {
        self.restarts.on_failure(now, random());
        if !self.lease.may_write(now) {
            // That is a move, and no failure: a connector may learn of its successor from its broker.
            self.log(format_args!("ended without its lease: {cause}"));
            return;
        }
        if self.access != Access::Refused && self.counted_from.is_some_and(|from| now >= from) {
            self.lease.on_failure(cause, self.client.now_s());
        }
        self.metrics.on_failure();
        self.log(format_args!("failed: {cause}"));
    }

    fn on_answer(&mut self, answer: Answer, now: Instant) {
        match &answer {
            Answer::Written { .. } => self.on_granted(now),
            Answer::Refused(cause) if self.access != Access::Refused => {
                self.access = Access::Refused;
                self.log(format_args!("is not enrolled ({cause}): run `kvarter edge enrol`"));
            }
            Answer::Failed(cause) if self.access != Access::Unreachable => {
                self.access = Access::Unreachable;
                self.log(format_args!("waits for the cluster ({cause}); if that lasts, run `kvarter edge check`"));
            }
            Answer::Read(_) | Answer::Conflict | Answer::Refused(_) | Answer::Failed(_) => {}
        }
        if let Some(line) = self.lease.on_answer(answer, now) {
            self.log(line);
        }
    }

    fn on_granted(&mut self, now: Instant) {
        match self.access {
            Access::Granted => return,
            Access::Unknown => {}
            Access::Refused => self.log("is enrolled now"),
            Access::Unreachable => self.log("the cluster answers now"),
        }
        if self.access == Access::Refused || self.counted_from.is_none() {
            self.restarts = Restarts::default();
            self.counted_from = Some(if self.thread.is_some() { now + ENROLMENT_GRACE } else { now });
        }
        self.access = Access::Granted;
    }

    fn log_lapse(&mut self, now: Instant) {
        let has_lapsed = self.lease.is_holder() && !self.lease.may_write(now);
        if has_lapsed && !self.has_lapsed {
            self.log(format_args!("writes nothing more; it could not renew its lease for {} s", TERM.as_secs()));
        } else if self.has_lapsed && self.lease.may_write(now) {
            self.log("has renewed its lease again");
        }
        self.has_lapsed = has_lapsed;
    }

    fn send_later(&mut self, message: impl Future<Output = PartMessage> + Send + 'static) {
        let myself = self.myself.clone();
        let message = Box::pin(message);
        // The actor may have ended by then.
        self.tasks.spawn(async move { drop(myself.send_message(message.await)) });
    }

    fn log(&self, line: impl Display) {
        log(format_args!("{}: {line}", self.part.settings.name));
    }
}
