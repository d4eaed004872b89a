//! A batch of work that is decided together. Work that panics while it is decided leaves no changes in the batch. Pure.

use kvarter_cluster::LogIndex;

use super::{Action, Answer, DecisionContext, Loss, Work};
use crate::message::{self, FailureReason, shard_reply::Reply, shard_request::Request};
use crate::runtime::shard::defect::Defect;
use crate::runtime::shard::pace::{Pause, Urgency};
use crate::twins::decide::{PanicIsolation, defective_devices, guarded};
use crate::{Criticality, Decider, Decision, DeviceNumber, Effect, Epoch};

/// The result of deciding one unit of work.
#[expect(clippy::large_enum_variant, reason = "nearly all are of requests")]
pub(super) enum Verdict {
    Request(Option<Decision>),
    Delivered,
}

/// A unit of work with the result of deciding it, and how finely panics had to be isolated (for example per reading) to
/// get that result.
pub(super) struct Decided {
    work: Work,
    isolation: PanicIsolation,
    verdict: Verdict,
}

/// Work that is decided together and becomes one log entry.
pub(super) struct Batch<T> {
    pub(super) decided: Vec<(T, Decided)>,
    sweeps: bool,
    /// Whether this batch's cleanup of expired data also searches for desired values whose service is gone, and for
    /// personal data without an expiry time.
    pub(super) searches: bool,
    /// Whether the search for abandoned desired values and for personal data without an expiry time reached its limit
    /// of changes, so that more may be left to do.
    pub(super) is_search_unfinished: bool,
    swept: Vec<Effect>,
    pub(super) begins: Option<Epoch>,
    /// Whether the batch has readings that were sent on a tick (when all busy streams send), and no urgent work.
    pub(super) is_on_tick: bool,
}

impl Work {
    /// Whether this work is a batch of readings. Each reading needs its own outcome, so after a panic the readings are
    /// decided again with more isolation instead of being refused together.
    fn is_readings(&self) -> bool {
        matches!(self, Self::Request(request) if matches!(request.request, Some(Request::SubmitReadings(_))))
    }

    /// Returns how long this work may wait for a larger batch. Readings of at most normal criticality may be delayed,
    /// and so may requests that only store a service's state. `expects_tick` means that busy gateway streams are about
    /// to send readings. Writes of built-in services and delivery outcomes then wait, to share a log entry with them.
    pub(super) fn urgency(&self, expects_tick: bool) -> Urgency {
        let Self::Request(request) = self else {
            return if expects_tick { Urgency::Background } else { Urgency::Urgent };
        };
        match &request.request {
            Some(Request::SubmitReadings(_)) if Criticality::of(request) > Criticality::Normal => Urgency::Urgent,
            Some(Request::SubmitReadings(submit)) if submit.on_tick => Urgency::OnTick,
            Some(Request::SubmitReadings(_)) => Urgency::Calm,
            Some(Request::StepService(_)) if expects_tick && request.caller.is_empty() => Urgency::Background,
            Some(Request::StepService(step))
                if step.only_stores && step.wishes.is_empty() && step.releases.is_empty() =>
            {
                Urgency::Calm
            }
            _ => Urgency::Urgent,
        }
    }

    fn decide(&self, decider: &mut Decider<'_>, isolation: PanicIsolation) -> Verdict {
        match self {
            Self::Request(request) => Verdict::Request(decider.decide_with(isolation, request)),
            Self::Delivered(commands) => {
                decider.mark_delivered(commands.iter().map(|(device, id)| (*device, id.as_str())));
                Verdict::Delivered
            }
        }
    }

    /// Returns the answer to work that panicked. Such work changed nothing, whichever node is the leader, so the answer
    /// need not wait for the batch to commit.
    fn failed(&self, defect: &Defect) -> Answer {
        match self {
            Self::Request(_) => Answer::Reply(Reply::Failure(message::Failure::new(
                FailureReason::Defect,
                format!("{defect}: the code that decides it panicked, and nothing was changed"),
            ))),
            // Losing the note that a command was delivered is harmless, since the command's state is updated anyway
            // when the device acknowledges it.
            Self::Delivered(_) => Answer::Noted,
        }
    }
}

/// The devices whose readings were rejected because the check panicked.
fn defective(work: &Work, verdict: &Verdict) -> impl Iterator<Item = DeviceNumber> {
    let asked = match work {
        Work::Request(request) => request.request.as_ref(),
        Work::Delivered(_) => None,
    };
    let parts = match (asked, verdict) {
        (Some(Request::SubmitReadings(submit)), Verdict::Request(Some(decision))) => match decision.reply() {
            Reply::ReadingsSubmitted(submitted) => Some((submit, submitted)),
            _ => None,
        },
        _ => None,
    };
    parts.into_iter().flat_map(|(submit, submitted)| defective_devices(submit, submitted))
}

impl<T> Default for Batch<T> {
    fn default() -> Self {
        Self {
            decided: Vec::new(),
            sweeps: false,
            searches: false,
            is_search_unfinished: false,
            swept: Vec::new(),
            begins: None,
            is_on_tick: false,
        }
    }
}

impl<T> Batch<T> {
    /// Adds a sweep, which ends whatever has expired, to the batch. Returns `false` if the sweep panicked and was left
    /// out. `is_reported` means that the previous sweep panicked too, so the panic hooks have already reported it.
    pub(super) fn sweep<'c>(
        &mut self,
        decider: &mut Decider<'c>,
        ctx: &DecisionContext<'c>,
        is_reported: bool,
        actions: &mut Vec<Action<T>>,
    ) -> bool {
        self.sweeps = true;
        match guarded(is_reported, || ctx.sweep(decider, self.searches)) {
            Ok(swept) => self.swept = swept,
            Err(panic) => {
                self.sweeps = false;
                *decider = self.decide_again(ctx);
                actions.push(Action::Report(Defect::of_sweep(panic)));
            }
        }
        self.sweeps
    }

    /// Decides `work` as the next item of the batch, and returns whether that panicked. A panic is reported only once.
    ///
    /// After a panic, readings are tried again: first with each reading isolated, and then by rejecting them all
    /// unchecked. If that panics too, or for any other work, the answer is an immediate failure, and the batch
    /// continues as if the work had never arrived.
    pub(super) fn decide<'c>(
        &mut self,
        decider: &mut Decider<'c>,
        ctx: &DecisionContext<'c>,
        (reply_to, work): (T, Work),
        actions: &mut Vec<Action<T>>,
    ) -> bool {
        let (mut isolation, mut defect) = (PanicIsolation::Fast, None);
        loop {
            match isolation.guarded(|| work.decide(decider, isolation)) {
                Ok(verdict) => {
                    let is_defect = defect.is_some();
                    if let Some(defect) = defect {
                        let devices = defective(&work, &verdict);
                        actions.push(Action::Report(Defect::with_devices(defect, devices)));
                    }
                    self.decided.push((reply_to, Decided { work, isolation, verdict }));
                    return is_defect;
                }
                Err(panic) => {
                    *decider = self.decide_again(ctx);
                    let first_defect = defect.take().unwrap_or_else(|| Defect::of_work(&work, panic));
                    if let Some(next) = isolation.next().filter(|_| work.is_readings()) {
                        (isolation, defect) = (next, Some(first_defect));
                    } else {
                        actions.push(Action::Answer(reply_to, work.failed(&first_defect)));
                        actions.push(Action::Report(first_defect));
                        return true;
                    }
                }
            }
        }
    }

    /// Decides the batch again on a new decider, since a panic has left incomplete changes in the old one. Deciding is
    /// pure, so work that did not panic gets the same result as before.
    fn decide_again<'c>(&mut self, ctx: &DecisionContext<'c>) -> Decider<'c> {
        let mut decider = ctx.decider();
        decider.guard_declarations();
        if self.sweeps {
            self.swept = ctx.sweep(&mut decider, self.searches);
        }
        for (_, decided) in &mut self.decided {
            decided.verdict = decided.work.decide(&mut decider, decided.isolation);
        }
        decider
    }

    /// Returns the pause that follows this batch's commit. `waiting` is the highest urgency of the work that has
    /// arrived meanwhile.
    pub(super) fn pause(&self, waiting: Option<Urgency>) -> Pause {
        if self.is_calm() && waiting != Some(Urgency::Urgent) {
            Pause::Rest
        } else if self.decided.len() > 1 || waiting.is_some() {
            Pause::Linger
        } else {
            Pause::None
        }
    }

    /// Whether the batch has work, and none of it is urgent.
    fn is_calm(&self) -> bool {
        let can_wait = |(_, decided): &(T, Decided)| decided.work.urgency(self.is_on_tick) < Urgency::Urgent;
        !self.decided.is_empty() && self.decided.iter().all(can_wait)
    }

    pub(super) fn release(self, index: LogIndex, actions: &mut Vec<Action<T>>) {
        actions.extend(self.swept.into_iter().map(Action::Effect));
        let mut effects = Vec::new();
        for (reply_to, decided) in self.decided {
            let answer = match decided.verdict {
                Verdict::Request(Some(mut decision)) => {
                    effects.append(&mut decision.effects);
                    Answer::Reply(decision.reply_at(index))
                }
                Verdict::Request(None) => {
                    Answer::Reply(Reply::Failure(message::Failure::invalid("request", "the request asks for nothing")))
                }
                Verdict::Delivered => Answer::Noted,
            };
            actions.push(Action::Answer(reply_to, answer));
        }
        actions.extend(effects.into_iter().map(Action::Effect));
    }

    pub(super) fn refuse(self, loss: Loss, actions: &mut Vec<Action<T>>) {
        for (reply_to, decided) in self.decided {
            let answer = match loss {
                Loss::Unknown => Answer::Unknown,
                Loss::NotLeader => Answer::NotLed(decided.work),
            };
            actions.push(Action::Answer(reply_to, answer));
        }
    }
}
