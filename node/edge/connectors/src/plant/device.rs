//! The state of one polled device: which request it sends next, and how it handles the reply. Pure.
//!
//! A device issues one request at a time, so that the units on a line can take turns. `steering.rs` decides what is
//! written.

mod discovery;
mod overdue;
mod status;

use std::sync::Arc;
use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;

use super::condition::{LineCondition, LineStatus};
use super::equipment::KnownEquipment;
use super::gaps::Gaps;
use super::image::{Image, Memory as _};
use super::line::{Failure, RequestError};
use super::mapping::{NO_WATCHDOG, PlantMapping as _, UNREADABLE_OFFER};
use super::model::{Model, Readings};
use super::partners::Partners;
use super::protocol::{Layout, Protocol};
use super::roster::{Assignment, ListedTwin};
use super::search::Search;
use super::steering::{Budget, Evidence, Standing, Steering, SwitchUse};
use super::turn::{Need, Rhythm, Urgency};
use crate::observation::Refusal;

/// Backoff after an unanswered request or a failed poll.
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(10) };
/// After this many unanswered requests in a row, a unit counts as dead and is only probed. A single one may just be a
/// lost frame.
const SILENCES_OF_DEAD: u32 = 2;
/// Maximum delay before a new device is first polled.
const FIRST_POLL: Duration = Duration::from_secs(5);
/// While the polls of a device that describes itself fail, its layout is discovered again after every this many polls.
const POLLS_PER_DISCOVERY: u32 = 30;

pub(crate) enum DeviceRequest<I: Image> {
    Read(I::Block),
    Write(I::Write),
}

type Block<P> = <<P as Protocol>::Image as Image>::Block;
type Reply<P> = <<P as Protocol>::Image as Image>::Reply;

pub(crate) struct PolledDevice<P: Protocol> {
    pub(crate) assignment: Assignment<P>,
    pub(crate) steering: Steering<P::Image>,
    pub(crate) gaps: Gaps,
    pub(crate) equipment: KnownEquipment,
    /// The time of the last call of [`PolledDevice::advance`].
    now: Instant,
    pub(crate) memory: <P::Image as Image>::Memory,
    /// The meaning of what is read. For a device that describes itself, it is `None` until the first discovery.
    model: Option<Arc<dyn Model<P::Image>>>,
    /// The state of model discovery. Only devices that describe themselves have it.
    search: Option<Box<dyn Search<P::Image>>>,
    /// The blocks that must still be read before an overdue write, which returns the device to local control or feeds
    /// its watchdog without waiting for a poll. The next block is last.
    overdue_reads: Vec<Block<P>>,
    /// Whether a normal read was sent since the last attempt at an overdue write (a write that could not wait for a
    /// poll).
    has_read: bool,
    poll: Option<OpenPoll<P::Image>>,
    rhythm: Rhythm,
    poll_at: Instant,
    /// The device sends no request before this time.
    resume_at: Instant,
    silences: u32,
    /// Number of consecutive polls in which a block failed.
    flawed_polls: u32,
    /// The result of polling, not including problems with writes. `None` before the first result.
    condition: Option<LineCondition>,
    faulty_since: Option<Instant>,
    has_lease: bool,
    partners: Partners<P>,
    /// The attributes that had a hold or an unconfirmed release when the connector last fetched the twin, or `None` if
    /// it has not done so yet. The cluster sends holds and releases separately, so `steering` may learn of them later.
    listed_orders: Option<Vec<String>>,
    /// Whether a hold of this twin or of another one keeps the plant's watchdog or revert timer from expiring.
    pub(crate) is_timer_fed: bool,
}

struct OpenPoll<I> {
    began_at: Instant,
    /// When the poll was scheduled, or `None` if it is an extra poll that was requested in order to write or verify a
    /// value.
    due_at: Option<Instant>,
    /// The index of the next block.
    next: usize,
    image: I,
    flaw: Option<Refusal>,
    is_answered: bool,
}

impl<P: Protocol> PolledDevice<P> {
    pub(crate) fn new(assignment: Assignment<P>, budget: Budget, rhythm: Rhythm, now: Instant) -> Self {
        let mut device = Self {
            steering: Steering::new(Arc::clone(&assignment.kind), budget, now),
            equipment: KnownEquipment::default(),
            now,
            gaps: Gaps::new(now),
            model: None,
            memory: Default::default(),
            search: None,
            overdue_reads: Vec::new(),
            has_read: true,
            poll: None,
            rhythm,
            poll_at: rhythm.next(assignment.mapping.settings().poll.min(FIRST_POLL), now),
            resume_at: now,
            silences: 0,
            flawed_polls: 0,
            condition: None,
            faulty_since: None,
            has_lease: true,
            partners: Partners::of([]),
            listed_orders: None,
            is_timer_fed: false,
            assignment,
        };
        match P::layout(&device.assignment) {
            Layout::Known(model) => device.use_model(model),
            Layout::Searched(search) => device.search = Some(search),
        }
        device
    }

    /// Continues the work of an earlier process, which last polled the plant at `seen_at`.
    pub(crate) fn resume(&mut self, standing: Standing, equipment: KnownEquipment, seen_at: Instant) {
        self.steering.resume(standing, seen_at);
        self.steering.is_foreign = equipment.mismatch().is_some();
        self.equipment = equipment;
    }

    /// Steers the plant again after an operator has checked it, and has accepted the equipment with this `identity`.
    pub(crate) fn confirm(&mut self, identity: &str, now: Instant) {
        self.equipment.accept(identity);
        self.steering.end_overrides(now);
        self.poll_at = self.poll_at.min(now);
    }

    pub(crate) fn advance(&mut self, now: Instant, day: i64, has_lease: bool) {
        self.now = now;
        if has_lease != self.has_lease {
            self.has_lease = has_lease;
            self.gaps = Gaps::new(now);
            self.poll_at = self.rhythm.next(self.assignment.mapping.settings().poll, now);
        }
        self.steering.advance(now, day, has_lease);
    }

    pub(crate) fn on_listing(&mut self, twin: &ListedTwin) {
        self.listed_orders = Some(twin.held.iter().chain(&twin.releasing).cloned().collect());
    }

    /// Returns whether the twin has a hold or an unconfirmed release, or was not fetched yet.
    pub(crate) fn may_have_orders(&self) -> bool {
        self.listed_orders.as_ref().is_none_or(|listed| !listed.is_empty()) || self.steering.steers_any()
    }

    /// Updates what the device knows about the twins that write parts of the same places. Call it before
    /// [`PolledDevice::advance`], and again before [`PolledDevice::need`].
    pub(crate) fn heed(&mut self, partners: Partners<P>) {
        self.memory.merge(&partners.memory);
        self.partners = partners;
    }

    /// Returns whether the device is busy, which lasts from the start of a poll until a poll shows the effect of
    /// the writes that follow that poll.
    pub(crate) fn is_busy(&self) -> bool {
        self.poll.is_some() || self.is_writing() || self.is_settling()
    }

    pub(crate) fn is_writing(&self) -> bool {
        self.steering.has_round() || !self.overdue_reads.is_empty()
    }

    pub(crate) fn is_settling(&self) -> bool {
        self.is_healthy() && self.steering.is_settling(self.now)
    }

    pub(crate) fn switch_use(&self) -> SwitchUse {
        self.steering.switch_use(None, self.now)
    }

    pub(crate) fn is_healthy(&self) -> bool {
        self.silences == 0 && self.flawed_polls == 0
    }

    /// Returns whether the connector polls this device and reports its readings. That stops when the connector loses
    /// its lease or stops serving the device. The line is then used only to wind down remote control.
    pub(crate) fn reports(&self) -> bool {
        self.has_lease && !self.steering.is_leaving()
    }

    pub(crate) fn is_dead(&self) -> bool {
        self.silences >= SILENCES_OF_DEAD
    }

    /// Returns when the device next needs its line, and by what deadline. Requests that control the
    /// plant are due at once, while a poll may wait until the next one is due. If a device's polls are too slow, other
    /// devices may use the connection between its requests.
    pub(crate) fn need(&self) -> Option<Need> {
        let waits = self.partners.is_busy && !self.is_busy();
        if (self.partners.is_writing && !self.is_writing()) || (waits && self.partners.is_settling) {
            return None;
        }
        let urgency =
            self.urgent().map(|it| Urgency { silences: self.silences.saturating_add(it.failures), at: it.at });
        if waits {
            return urgency.map(|Urgency { at, .. }| Need { at, deadline: at, probe: None, urgency });
        }
        let emergency_at = self.steering.emergency_at().filter(|_| self.is_healthy());
        let urgency = urgency.into_iter().chain(emergency_at.map(|at| Urgency { silences: 0, at })).min();
        let settings = self.assignment.mapping.settings();
        let steering_at = self.steering.due_at().map(|at| at.max(self.resume_at));
        let poll_at = self.poll.as_ref().map(|poll| poll.began_at).or(self.reports().then_some(self.poll_at));
        let at = poll_at.into_iter().chain(steering_at).min()?.max(self.resume_at);
        let is_slow = self.condition.as_ref().is_some_and(|condition| condition.status == LineStatus::Slow);
        let deadline = poll_at.filter(|_| !is_slow && !self.is_dead()).unwrap_or(at) + settings.poll;
        let deadline = steering_at.map_or(deadline, |steering_at| steering_at.min(deadline));
        let probe = (self.is_dead() && !self.is_writing()).then_some(settings.timeout);
        Some(Need { at, deadline, probe, urgency })
    }

    /// Returns the next request to send, or `None` if the writes that follow a poll have just ended.
    pub(crate) fn next_request(&mut self, now: Instant) -> Option<DeviceRequest<P::Image>> {
        let Some(model) = self.model.clone() else { return self.discovery_block().map(DeviceRequest::Read) };
        self.start_if_overdue(model.as_ref(), now);
        if let Some(block) = self.overdue_reads.last() {
            return Some(DeviceRequest::Read(*block));
        }
        if self.steering.has_round() {
            let model = P::beside(&self.assignment, &self.partners.held).unwrap_or(model);
            return self.steering.next_write(model.as_ref(), now).map(DeviceRequest::Write);
        }
        self.has_read = true;
        let is_idle = self.poll.is_none() && self.has_lease;
        if is_idle && let Some(search) = &mut self.search {
            search.start_if_due(now);
        }
        if let Some(block) = self.discovery_block() {
            return Some(DeviceRequest::Read(block));
        }
        let blocks = model.blocks();
        if self.is_dead() {
            // Check whether an unresponsive unit is back by reading each block in turn, because a unit may ignore one
            // particular block.
            return Some(DeviceRequest::Read(blocks[self.silences as usize % blocks.len()]));
        }
        let due_at = (self.reports() && self.poll_at <= now).then_some(self.poll_at.max(self.resume_at));
        let begun =
            || OpenPoll { began_at: now, due_at, next: 0, image: P::Image::default(), flaw: None, is_answered: true };
        Some(DeviceRequest::Read(blocks[self.poll.get_or_insert_with(begun).next]))
    }

    /// Handles the result of a read. Returns the readings if this read completed a poll.
    pub(crate) fn finish_read(
        &mut self,
        block: Block<P>,
        result: Result<Reply<P>, RequestError>,
        now: Instant,
    ) -> Readings {
        if self.overdue_reads.is_empty() && self.discovery_block().is_some() {
            self.resume_at = now;
            self.discover(result, now);
            return Readings::default();
        }
        let Some(model) = self.model.clone() else { return Readings::default() };
        if let Ok(reply) = &result {
            self.memory.note_reply(model.basis(), block, reply, now);
        }
        if !self.overdue_reads.is_empty() {
            self.finish_overdue_read(model.as_ref(), result.is_ok(), now);
            return Readings::default();
        }
        self.resume_at = now;
        match &result {
            Err(error) if !error.is_refusal() => self.note_silence(error, now),
            _ => self.silences = 0,
        }
        match self.poll.take() {
            Some(poll) => return self.continue_poll(model.as_ref(), poll, result, now),
            None if self.is_dead() => {}
            None => self.poll_at = now,
        }
        Readings::default()
    }

    /// Handles the result of a write. After an error, the write may or may not have been applied.
    pub(crate) fn finish_write(
        &mut self,
        write: &<P::Image as Image>::Write,
        result: Result<(), Refusal>,
        now: Instant,
    ) {
        if result.is_ok()
            && let Some(model) = &self.model
        {
            self.memory.note_write(model.basis(), write, now);
            // Discard the poll in progress if this write returns the plant to local control. The poll began before the
            // write, so it cannot show whether the write worked.
            if self.steering.is_releasing() {
                self.poll = None;
            }
        }
        self.steering.finish(result, now);
    }

    /// Returns why a write has failed, with the name of its place.
    pub(crate) fn explain(&self, write: &<P::Image as Image>::Write, error: &RequestError) -> Refusal {
        match &self.model {
            Some(model) => format!("{}: {error}", model.place_name(write)),
            None => error.to_string(),
        }
    }

    pub(crate) fn note_silence(&mut self, error: &RequestError, now: Instant) {
        self.silences = self.silences.saturating_add(1);
        self.resume_at = now + BACKOFF.longest(self.silences);
        // A short power cut may cost only one reply.
        if self.is_dead() || error.failure != Failure::Interrupted {
            self.steering.note_evidence(Evidence::Ambiguous);
        }
        if self.is_dead() {
            let is_fault = matches!(error.failure, Failure::NotAllowed | Failure::Misaddressed | Failure::WrongReply);
            let status = if is_fault { LineStatus::Failing } else { LineStatus::Unreachable };
            self.note_condition(status.because(&error.message), now);
            self.poll = None;
            self.flawed_polls = 0;
            self.steering.may_have_rebooted = true;
            self.restart_discovery();
        }
    }

    fn continue_poll(
        &mut self,
        model: &dyn Model<P::Image>,
        mut poll: OpenPoll<P::Image>,
        result: Result<Reply<P>, RequestError>,
        now: Instant,
    ) -> Readings {
        let block = model.blocks()[poll.next];
        match result {
            Ok(reply) => poll.image.add_reply(block, reply),
            Err(error) if error.is_refusal() && model.is_optional(block) => {}
            Err(error) => poll.flaw = poll.flaw.or(Some(format!("{}: {error}", model.block_name(block)))),
        }
        poll.is_answered &= self.silences == 0;
        poll.next += 1;
        if poll.next < model.blocks().len() {
            self.poll = Some(poll);
            return Readings::default();
        }
        if let Some(mismatch) = self.check_equipment(model, &poll.image) {
            self.condition = Some(LineStatus::Failing.because(&mismatch));
            self.poll_at = self.rhythm.next(self.assignment.mapping.settings().poll, now);
            return Readings::default();
        }
        let is_wanted = self.reports() && (poll.due_at.is_some() || self.steering.awaits_effect());
        let mut readings = if is_wanted { model.readings(&poll.image) } else { Readings::default() };
        let mut remarks = Vec::from_iter(self.search.as_ref().and_then(|search| search.remark()).map(str::to_owned));
        remarks.append(&mut readings.remarks);
        if is_wanted {
            self.gaps.on_poll(&readings, now);
        }
        self.finish_poll(model, poll, &remarks, now);
        readings
    }

    /// Notes which equipment has answered a poll. Returns why the poll must not be used, if that is another one.
    fn check_equipment(&mut self, model: &dyn Model<P::Image>, image: &P::Image) -> Option<Refusal> {
        let mut equipment = model.equipment(image);
        equipment.identity = equipment.identity.or_else(|| self.search.as_ref()?.identity());
        if self.equipment.observe(equipment) {
            self.steering.note_evidence(P::RESTART_EVIDENCE);
        }
        let mismatch = self.equipment.mismatch();
        self.steering.is_foreign = mismatch.is_some();
        mismatch
    }

    /// Evaluates a completed poll. The first poll with a failed block is retried. After that, the device is controlled
    /// with the blocks that could be read.
    fn finish_poll(
        &mut self,
        model: &dyn Model<P::Image>,
        poll: OpenPoll<P::Image>,
        remarks: &[Refusal],
        now: Instant,
    ) {
        let OpenPoll { began_at, due_at, mut image, flaw, is_answered, .. } = poll;
        let mismatch = model.check(&image).err();
        let has_moved = mismatch.is_some();
        let flaw = mismatch.or(flaw).or_else(|| model.flaw(&image));
        let override_on_site = model.override_on_site(&image);
        let unexplained = self.unexplained_sign(model, &image, now);
        let outage = model.outage(&image);
        if self.steering.is_cut_off && outage.is_none() {
            self.steering.retry_releases(now);
        }
        self.steering.is_cut_off = outage.is_some();
        if outage.is_some() {
            self.steering.note_evidence(Evidence::Ambiguous);
        }
        let lacks_offer = model.has_offer() && model.is_offered(&image).is_none();
        self.steering.unfit = model
            .unfitness(&image)
            .or_else(|| self.assignment.mapping.settings().lacks_watchdog.then(|| NO_WATCHDOG.to_owned()))
            .or_else(|| lacks_offer.then(|| UNREADABLE_OFFER.to_owned()));
        let interval = self.assignment.mapping.settings().poll;
        let has_read = image != P::Image::default();
        self.flawed_polls = if flaw.is_some() { self.flawed_polls.saturating_add(1) } else { 0 };
        if has_read {
            self.silences = 0;
        }
        if self.flawed_polls % POLLS_PER_DISCOVERY == 1 {
            self.resume_at = now + BACKOFF.first;
            self.restart_discovery();
            return;
        }
        // Discover the layout again if it has moved, or after the second failed poll in a row.
        // Only then may a discovery conclude that models have disappeared; the one after the first failed poll may not.
        if has_moved || self.flawed_polls == 2 {
            self.restart_discovery();
        }
        // Another twin that shares these blocks may have written them since this poll read them, so use their latest
        // known contents.
        for block in model.basis() {
            if image.has_read(*block) {
                self.memory.recall(*block, Duration::MAX, now, &mut image);
            }
        }
        if has_read && !has_moved && (is_answered || model.can_write(&image)) {
            self.steering.observe(model, image, began_at, now);
        } else {
            self.resume_at = now + BACKOFF.longest(self.flawed_polls);
        }
        let Some(due_at) = due_at else { return };
        self.poll_at = self.rhythm.next(interval, now);
        let timer_ends_lost_hold = self.steering.timer.is_some() && !self.is_timer_fed;
        let fault = flaw.map(|flaw| LineStatus::Failing.because(&flaw));
        let condition = match fault.or_else(|| outage.map(|outage| LineStatus::Unreachable.because(&outage))) {
            Some(fault) => fault,
            None if now > due_at + interval => LineStatus::Slow
                .because(&format!("its poll takes more than {interval:?}: raise `poll_s`, or read less")),
            None => match (override_on_site, unexplained) {
                (Some(on_site), _) => {
                    LineCondition { overridden: on_site.attributes, ..LineStatus::Overridden.because(&on_site.cause) }
                }
                (None, Some(sign)) if sign.is_proof() && !timer_ends_lost_hold => {
                    LineStatus::Failing.because(&sign.report())
                }
                (None, sign) => {
                    let report = sign.map(|sign| sign.report());
                    let notes: Vec<&str> = remarks.iter().chain(&report).map(String::as_str).collect();
                    LineStatus::Ok.because(&notes.join("; "))
                }
            },
        };
        self.note_condition(condition, now);
    }

    fn use_model(&mut self, model: Arc<dyn Model<P::Image>>) {
        self.steering.timer = model.timer();
        // A device changes its layout only by restarting.
        if self.model.is_some() {
            self.steering.note_evidence(Evidence::Certain);
        }
        self.model = Some(model);
    }
}

#[cfg(test)]
mod tests;
