//! One process's share in a part's twin: which call it makes next, and whether the part may run there. Pure.
//!
//! Start at [`Lease::next_call`] and [`Lease::on_answer`]. Each write names the version that it replaces. A holder counts
//! its term from the moment at which it *sent* a renewal, and a standby waits longer from the moment at which it *saw*
//! that renewal. So their clocks need only run at about the same rate. Deliberately not here: calls, threads and
//! restarts, which are in `part_supervisor`.

mod certificate;
mod roster;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;

use std::time::Duration;

use kvarter_kit::printable;
use kvarter_records::kinds::part::Status;
use tokio::time::Instant;

use self::certificate::CertificateEnd;
use self::roster::{REFRESH_INTERVAL, Roster, status_of};
use crate::twin::{Content, FAILING, FAILURE_BYTES_MAX, RUNNING, STANDBY};

const READ_INTERVAL: Duration = Duration::from_secs(2);
/// After a call that failed. A holder can then try twice within its term.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
const RENEWAL_INTERVAL: Duration = Duration::from_secs(4);
/// A holder may write for this long after it has sent a renewal that is acknowledged.
pub(crate) const TERM: Duration = Duration::from_secs(12);
/// Time for a part to end after its term.
pub(crate) const LOSS_GRACE: Duration = Duration::from_secs(3);
/// A standby takes a lease that is unchanged for this long: the term, its grace, and a second for the clocks' rates.
const TAKEOVER_DELAY: Duration = Duration::from_secs(16);
/// A longer time without answers may have been an outage of the cluster, in which the holder could not renew either.
const SILENCE_MAX: Duration = Duration::from_secs(8);

/// What the supervisor wants of the lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Intent {
    /// The part could start now.
    Acquire,
    /// Renews a lease that it holds, and acquires none.
    Keep,
    /// Frees the lease of a part that keeps failing here, and stands by. The part must have ended or be fenced.
    Yield,
    /// Frees the lease, and removes this process from the twin. The part must have ended or be fenced.
    Leave,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Call {
    /// Linearizable.
    Read,
    Write(Content),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    Read(Content),
    Written {
        version: u64,
    },
    /// The twin no longer has the version of the write.
    Conflict,
    /// The part is not enrolled, for this cause.
    Refused(String),
    /// For any other cause. A write may have been applied, or may still be.
    Failed(String),
}

pub(crate) struct Lease {
    /// Random for each supervisor. A server's name would also be that of a predecessor, or of a second process.
    id: String,
    /// The part runs in each process, and has no holder.
    is_everywhere: bool,
    roster: Roster,
    /// Of the part in this process.
    settings_digest: String,
    certificate: CertificateEnd,

    /// The twin at the last answer, which came at `answered_at`.
    content: Content,
    answered_at: Instant,
    /// No call has failed since.
    is_current: bool,
    read_at: Instant,
    is_calling: bool,
    /// The write that has no answer yet.
    sent: Option<Sent>,
    /// The time and the status of the last write, if it was acknowledged.
    written: Option<(Instant, Option<&'static str>)>,
    unwritten: Failures,

    /// It has acquired the lease, and seen no other holder since. Its term may be over.
    is_holder: bool,
    term_end: Instant,
    /// When the lease in `content` may be taken from its holder.
    takeover_at: Instant,
    /// The twin was restored or created anew. So it may lack a holder whose term is not over.
    has_gone_back: bool,
}

struct Sent {
    at: Instant,
    content: Content,
    /// Of this process in `instances`.
    status: Option<&'static str>,
    failure_count: i64,
}

/// Failures of the part in this process, with the cause and the time of the last one.
#[derive(Default)]
struct Failures {
    count: i64,
    cause: String,
    at_s: i64,
}

impl Lease {
    pub(crate) fn new(id: String, server: &str, is_everywhere: bool, now: Instant) -> Self {
        Self {
            id,
            is_everywhere,
            roster: Roster::new(server),
            settings_digest: String::new(),
            certificate: CertificateEnd::default(),
            content: Content::default(),
            answered_at: now,
            is_current: false,
            read_at: now,
            is_calling: false,
            sent: None,
            written: None,
            unwritten: Failures::default(),
            is_holder: false,
            term_end: now,
            takeover_at: now,
            has_gone_back: false,
        }
    }

    /// Until when the part may write, which may be in the past. `None`: always.
    pub(crate) fn term_end(&self) -> Option<Instant> {
        (!self.is_everywhere).then_some(self.term_end)
    }

    pub(crate) fn may_write(&self, now: Instant) -> bool {
        self.term_end().is_none_or(|end| now < end)
    }

    /// Also after its term, until it sees that it no longer is.
    pub(crate) fn is_holder(&self) -> bool {
        self.is_holder
    }

    pub(crate) fn has_standby(&self, now: Instant) -> bool {
        self.is_holder && self.roster.has_standby(now)
    }

    /// Whether it knows that no process has a valid lease.
    pub(crate) fn is_vacant(&self, now: Instant) -> bool {
        self.is_current && self.is_available(now)
    }

    pub(crate) fn is_part_failing(&self) -> bool {
        self.content.status == Some(Status::Failing)
    }

    /// Whether the twin has nothing of this process any more.
    pub(crate) fn has_left(&self) -> bool {
        self.sent.is_none() && !self.is_named() && !self.roster.lists_own(!self.is_everywhere)
    }

    pub(crate) fn on_certificate(&mut self, end_s: Option<i64>) {
        self.certificate.set(end_s);
    }

    /// The twin gets it at once, if the part runs here.
    pub(crate) fn on_settings(&mut self, digest: &str) {
        digest.clone_into(&mut self.settings_digest);
        self.written = None;
    }

    /// The next write counts it. If the answer to that write is lost, it may be counted twice.
    pub(crate) fn on_failure(&mut self, cause: &str, wall_s: i64) {
        let count = self.unwritten.count + 1;
        self.unwritten = Failures { count, cause: printable(cause, FAILURE_BYTES_MAX), at_s: wall_s };
    }

    /// A failure that the part retries without a restart. The next write has it.
    pub(crate) fn on_failing_work(&mut self, cause: &str, wall_s: i64) {
        self.unwritten.cause = printable(cause, FAILURE_BYTES_MAX);
        self.unwritten.at_s = wall_s;
    }

    /// The call to make now. There is no further one before its answer. `wall_s` is only stored, and decides nothing.
    pub(crate) fn next_call(&mut self, intent: Intent, is_failing: bool, now: Instant, wall_s: i64) -> Option<Call> {
        if self.is_calling {
            return None;
        }
        if now >= self.read_at {
            self.is_calling = true;
            return Some(Call::Read);
        }
        let status = self.own_status(intent, is_failing, now);
        if !self.is_current || !self.is_write_due(status, now) {
            return None;
        }
        let content = self.next_content(status, intent, now, wall_s);
        if content.holder != self.id {
            // Already now, since the write may be applied without an answer.
            self.resign(now);
        }
        self.is_calling = true;
        self.sent = Some(Sent { at: now, content: content.clone(), status, failure_count: self.unwritten.count });
        Some(Call::Write(content))
    }

    /// Returns a line for the log if the part has moved.
    pub(crate) fn on_answer(&mut self, answer: Answer, now: Instant) -> Option<String> {
        self.is_calling = false;
        let sent = self.sent.take();
        let pause = match answer {
            Answer::Read(content) => return self.on_read(content, now),
            Answer::Written { version } => return self.on_written(sent.expect("a write was sent"), version, now),
            Answer::Conflict => Duration::ZERO,
            Answer::Refused(_) => READ_INTERVAL,
            Answer::Failed(_) => RETRY_PAUSE,
        };
        self.is_current = false;
        self.written = None;
        self.read_at = now + pause;
        None
    }

    fn on_read(&mut self, content: Content, now: Instant) -> Option<String> {
        let was_holder = self.is_holder;
        let has_moved = content.holder != self.content.holder;
        self.observe(content, now);
        if !has_moved || self.is_named() || self.is_everywhere {
            return None;
        }
        self.resign(now);
        let servers = self.content.servers();
        match (was_holder, self.content.holder.is_empty()) {
            (true, true) => Some("stops here; its twin no longer has this process as the holder".to_owned()),
            (true, false) => Some(format!("stops here; {servers} has taken its lease")),
            (false, false) => Some(format!("stands by; {servers} holds its lease")),
            (false, true) => None,
        }
    }

    fn on_written(&mut self, sent: Sent, version: u64, now: Instant) -> Option<String> {
        let cause = if self.content.holder.is_empty() || self.is_named() {
            "its lease was free".to_owned()
        } else {
            format!("{} has not renewed its lease for {} s", self.content.servers(), TAKEOVER_DELAY.as_secs())
        };
        self.written = Some((sent.at, sent.status));
        self.unwritten.count -= sent.failure_count;
        self.observe(Content { version, ..sent.content }, now);
        if !self.is_named() {
            return None;
        }
        let is_new = !self.is_holder;
        self.is_holder = true;
        self.term_end = sent.at + TERM;
        is_new.then(|| format!("runs here now; {cause}"))
    }

    fn observe(&mut self, content: Content, now: Instant) {
        let has_gone_back = content.version < self.content.version || content.renewals < self.content.renewals;
        if has_gone_back || content.holder != self.content.holder || content.renewals != self.content.renewals {
            self.has_gone_back = has_gone_back;
            self.takeover_at = now + TAKEOVER_DELAY;
        } else if now > self.answered_at + SILENCE_MAX {
            self.takeover_at = self.takeover_at.max(now + TERM);
        }
        self.roster.observe(&content.instances, now);
        self.certificate.observe(&self.content, &content);
        self.content = content;
        self.answered_at = now;
        self.is_current = true;
        self.read_at = now + READ_INTERVAL;
    }

    fn resign(&mut self, now: Instant) {
        self.is_holder = false;
        self.term_end = self.term_end.min(now);
    }

    /// Also true after an acquisition whose answer was lost.
    fn is_named(&self) -> bool {
        self.content.holder == self.id
    }

    fn is_available(&self, now: Instant) -> bool {
        let is_free = self.content.holder.is_empty() || self.is_named();
        now >= self.takeover_at || is_free && !self.has_gone_back
    }

    /// What this process should be in `instances`. `None`: absent.
    fn own_status(&self, intent: Intent, is_failing: bool, now: Instant) -> Option<&'static str> {
        let runs_here = match intent {
            Intent::Leave => return None,
            _ if self.is_everywhere => true,
            Intent::Acquire => self.is_holder || self.is_available(now),
            Intent::Keep => self.is_holder,
            Intent::Yield => false,
        };
        Some(match (runs_here, is_failing) {
            (true, false) => RUNNING,
            (true, true) => FAILING,
            (false, _) => STANDBY,
        })
    }

    fn is_write_due(&self, status: Option<&'static str>, now: Instant) -> bool {
        if status.is_none() {
            return !self.has_left();
        }
        // A part with a holder loses its old rows at the next renewal.
        if self.is_everywhere && (self.roster.has_old_row(now) || self.certificate.is_earlier_than(&self.content)) {
            return true;
        }
        let is_standby = status == Some(STANDBY);
        let wants_lease = !is_standby && !self.is_everywhere;
        let interval = if wants_lease { RENEWAL_INTERVAL } else { REFRESH_INTERVAL };
        let is_written = self.written.is_some_and(|(at, written)| written == status && now < at + interval);
        let is_lease_settled = wants_lease == self.is_named() && wants_lease == self.is_holder;
        let is_listed = self.roster.lists_own(is_standby) || self.roster.is_full();
        // A second registration of the twin sets its status back.
        let is_shown = is_standby || self.content.status != Some(Status::Waiting);
        !(is_written && is_lease_settled && is_listed && is_shown) || self.unwritten.count > 0
    }

    fn next_content(&self, status: Option<&'static str>, intent: Intent, now: Instant, wall_s: i64) -> Content {
        let runs_here = status.is_some_and(|status| status != STANDBY);
        let mut next = self.content.clone();
        if runs_here {
            next.renewed_s = wall_s;
            next.settings_digest.clone_from(&self.settings_digest);
            next.certificate_end_s = self.certificate.to_write(&self.content, self.is_everywhere);
        }
        if runs_here && !self.is_everywhere {
            next.holder.clone_from(&self.id);
            next.renewals += 1;
        } else if self.is_named() {
            next.holder.clear();
        }
        if self.unwritten.count > 0 || status == Some(FAILING) && !self.unwritten.cause.is_empty() {
            next.restarts += self.unwritten.count;
            next.last_failure.clone_from(&self.unwritten.cause);
            next.failed_s = self.unwritten.at_s;
        }
        let own = status.map(|status| self.roster.own_row(status, wall_s));
        next.instances = self.roster.next_rows(own, now, |is_own_server, is_standby| {
            if self.is_everywhere {
                is_own_server
            } else if is_standby {
                // Beside a holder, this row is that of a second process on its server.
                is_own_server && !self.is_holder
            } else {
                runs_here || self.is_named()
            }
        });
        if let Some(status) = status_of(&next.instances) {
            next.status = Some(status);
        } else if self.is_named() || self.is_everywhere {
            next.status = Some(if intent == Intent::Yield { Status::Failing } else { Status::Waiting });
        }
        next
    }
}
