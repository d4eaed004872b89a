//! A station serves one line: it sends the requests of its devices in turn, and passes the results to
//! the cluster.
//!
//! Commands and desired values from the cluster update the devices immediately, even while a request is waiting for its
//! reply. A device that is no longer served keeps its index in the station, so that it can still report when it is back
//! under local control.

mod trace;

use std::cell::{Cell, RefCell};
use std::pin::pin;
use std::rc::Rc;
use std::time::SystemTime;

use futures::FutureExt as _;
use kvarter_api::v1::{Priority, Value};
use kvarter_api::{DesiredSetting, DeviceCommand};
use kvarter_trace::Span;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::condition::{LineCondition, LineStatus};
use super::device::{DeviceRequest, PolledDevice};
use super::image::Image;
use super::leftovers::Errand;
use super::line::{Failure, Line as _, RequestError};
use super::mapping::PlantMapping as _;
use super::model::{Held, Readings};
use super::partners::Partners;
use super::protocol::Protocol;
use super::roster::{Assignment, day_of};
use super::steering::{Answer, Budget, Command, Hold, Steering, SwitchUse};
use super::turn::{Rhythm, Turn, next_turn};
use super::uplink::Uplink;
use crate::trace::OrderTrace;

/// Checking whether an unresponsive unit is back blocks the connection. On a busy connection, the healthy units are
/// then served for this multiple of the check's duration before the next check.
const PROBE_PAUSES: u32 = 9;

pub(super) struct Station<P: Protocol> {
    units: RefCell<Vec<Served<P>>>,
    errands: RefCell<Vec<Errand<P>>>,
    rhythm: Rhythm,
    has_changed: Notify,
    is_stopping: Cell<bool>,
}

/// A device that is polled on this line, with its commands and other requests from the cluster that still
/// need an answer.
pub(super) struct Served<P: Protocol> {
    pub(super) device: PolledDevice<P>,
    /// The indices, in the station's `units`, of the devices that write parts of the same places.
    partners: Vec<usize>,
    /// The index of the first device that has the same watchdog. That may be this device itself.
    timer: usize,
    releases: Vec<DesiredSetting>,
    /// The releases that the plant has taken, and that are not confirmed to the cluster yet.
    released: Vec<DesiredSetting>,
    /// Whether the plant may still follow a leftover. No release is confirmed meanwhile, so that the cluster raises
    /// `not_handed_back` if that lasts, also for a retired device.
    pub(super) withholds_releases: bool,
    commands: Vec<(DeviceCommand, OrderTrace)>,
    /// The trace of the device's desired values.
    pub(super) trace: OrderTrace,
    /// The status and the count of writes that were last reported to the twin.
    shown: Option<(LineCondition, Option<u32>)>,
}

/// What a station does next.
enum NextAction<P: Protocol> {
    Send { index: usize, assignment: Assignment<P>, request: DeviceRequest<P::Image>, is_probe: bool },
    Wait { until: Option<Instant>, keeps_connection: bool },
}

impl<P: Protocol> Station<P> {
    pub(super) fn new(rhythm: Rhythm) -> Self {
        Self {
            units: RefCell::default(),
            errands: RefCell::default(),
            rhythm,
            has_changed: Notify::new(),
            is_stopping: Cell::new(false),
        }
    }

    /// Adds a device to the station, and returns its index.
    pub(super) fn add(&self, assignment: Assignment<P>, budget: Budget) -> usize {
        let device = PolledDevice::new(assignment, budget, self.rhythm, Instant::now());
        let mut units = self.units.borrow_mut();
        let index = units.len();
        let mut partners = Vec::new();
        for (other, served) in units.iter_mut().enumerate() {
            if P::are_partners(&device.assignment, &served.device.assignment) {
                served.partners.push(index);
                partners.push(other);
            }
        }
        let timer = &device.assignment.location.timer;
        let shares_timer = |other: &Served<P>| timer.is_some() && other.device.assignment.location.timer == *timer;
        let timer = units.iter().position(shares_timer).unwrap_or(index);
        units.push(Served {
            device,
            partners,
            timer,
            releases: Vec::new(),
            released: Vec::new(),
            withholds_releases: false,
            commands: Vec::new(),
            trace: OrderTrace::default(),
            shown: None,
        });
        self.wake();
        index
    }

    pub(super) fn add_errand(&self, errand: Errand<P>) {
        self.errands.borrow_mut().push(errand);
        self.wake();
    }

    pub(super) fn with_served<T>(&self, index: usize, visit: impl FnOnce(&mut Served<P>) -> T) -> T {
        visit(&mut self.units.borrow_mut()[index])
    }

    pub(super) fn wake(&self) {
        self.has_changed.notify_one();
    }

    pub(super) fn stop(&self) {
        self.is_stopping.set(true);
        self.units.borrow_mut().iter_mut().for_each(|served| served.device.steering.stop(Instant::now()));
        self.wake();
    }

    /// Serves the devices until the station is stopped and has returned them to local control.
    pub(super) async fn run(self: Rc<Self>, mut line: P::Line, uplink: &Uplink<'_>) {
        let mut probe_at = Instant::now();
        while !self.has_ended() {
            uplink.directory.freeze_guard.wait_until_checked().await;
            if let Some(errand) = self.next_errand() {
                // An interrupted errand is started again.
                drop(self.unless_interrupted(Box::pin(errand.run(&mut line)).map(Ok), |_| true).await);
            }
            match self.next_step(probe_at, uplink) {
                None => {}
                Some(NextAction::Send { index, assignment, request, is_probe }) => {
                    let began_at = Instant::now();
                    let spans = self.with_served(index, |served| served.trace_request(&request));
                    let current = spans.first().cloned().unwrap_or_default();
                    current.around(Box::pin(self.send(index, &assignment, request, &spans, &mut line, uplink))).await;
                    if is_probe {
                        probe_at = Instant::now() + began_at.elapsed() * PROBE_PAUSES;
                    }
                }
                Some(NextAction::Wait { until, keeps_connection }) => {
                    if !keeps_connection {
                        line.disconnect();
                    }
                    match until {
                        _ if self.has_ended() => {}
                        Some(until) => drop(timeout_at(until, self.has_changed.notified()).await),
                        None => self.has_changed.notified().await,
                    }
                }
            }
        }
    }

    fn next_errand(&self) -> Option<Errand<P>> {
        let mut errands = self.errands.borrow_mut();
        if errands.is_empty() || self.units.borrow().iter().any(|served| served.device.is_writing()) {
            return None;
        }
        errands.pop()
    }

    pub(super) fn is_vacant(&self) -> bool {
        self.units.borrow().iter().all(Served::is_gone)
    }

    fn has_ended(&self) -> bool {
        self.is_stopping.get() && self.units.borrow().iter().all(|served| served.device.steering.has_left())
    }

    /// Decides what to do next. Returns `None` if a device has just finished the writes that follow its poll, so the
    /// caller should ask again.
    fn next_step(&self, probe_at: Instant, uplink: &Uplink<'_>) -> Option<NextAction<P>> {
        let now = Instant::now();
        let day = day_of(uplink.intake.now());
        let has_lease = uplink.lease.is_held();
        let mut units = self.units.borrow_mut();
        share_state(&mut units);
        for served in units.iter_mut() {
            if uplink.directory.has_lost(&served.device.assignment.name) {
                served.abandon();
            }
            served.device.advance(now, day, has_lease);
            served.answer(uplink);
            served.end_traces(now, uplink);
        }
        share_state(&mut units);
        let needs: Vec<_> = units.iter().map(|served| served.device.need()).collect();
        match next_turn(&needs, probe_at, now) {
            Turn::Device(index) => {
                let device = &mut units[index].device;
                let request = device.next_request(now)?;
                Some(NextAction::Send {
                    index,
                    assignment: device.assignment.clone(),
                    request,
                    is_probe: device.is_dead(),
                })
            }
            Turn::Wait(until) => {
                units.iter_mut().for_each(|served| served.report_condition(uplink));
                let wakes = units.iter().filter_map(|served| served.device.steering.wake_at(now));
                let keeps_connection = units.iter().any(|served| served.device.reports());
                Some(NextAction::Wait { until: wakes.chain(until).min(), keeps_connection })
            }
        }
    }

    async fn send(
        &self,
        index: usize,
        assignment: &Assignment<P>,
        request: DeviceRequest<P::Image>,
        spans: &[Span],
        line: &mut P::Line,
        uplink: &Uplink<'_>,
    ) {
        let Assignment { name, kind, mapping, .. } = assignment;
        match request {
            DeviceRequest::Read(block) => {
                let result = self.unless_interrupted(line.read(assignment, block), |_| true).await;
                if let Err(error) = &result {
                    self.with_served(index, |served| served.trace_failure(spans, error));
                    if matches!(error.failure, Failure::NoConnection | Failure::NotAllowed) {
                        self.share_silence(index, error);
                    }
                }
                let Readings { fields, uncertain, .. } =
                    self.with_served(index, |served| served.device.finish_read(block, result, Instant::now()));
                if !fields.is_empty() {
                    uplink.report_poll(name, fields, mapping.promises(&kind.name));
                }
                uplink.report_uncertain(name, uncertain);
            }
            DeviceRequest::Write(write) => {
                let is_healthy = self.with_served(index, |served| served.device.is_healthy());
                let yields_to = |other| other != index && !is_healthy;
                let result = tokio::select! {
                    biased;
                    () = uplink.directory.loss_of(name) => Err(RequestError::interrupted()),
                    result = self.unless_interrupted(line.write(assignment, &write), yields_to) => result,
                };
                if let Err(error) = &result {
                    self.with_served(index, |served| served.trace_failure(spans, error));
                    if error.is_refusal() {
                        self.with_served(index, |served| served.steering().note_refusal());
                    }
                }
                let result =
                    result.map_err(|error| self.with_served(index, |served| served.device.explain(&write, &error)));
                match &result {
                    Ok(()) => uplink.directory.health.count_sent(),
                    Err(refusal) => uplink.refuse(name, refusal),
                }
                self.with_served(index, |served| served.device.finish_write(&write, result, Instant::now()));
            }
        }
        // Report the device's status here too. It is otherwise reported when the connection is idle, which a
        // busy one may never be.
        self.with_served(index, |served| served.report_condition(uplink));
    }

    /// Awaits `request`, but abandons it when a device urgently needs the connection to return to local control or to
    /// feed its watchdog. `yields_to` selects the indices of the devices that may interrupt.
    async fn unless_interrupted<T>(
        &self,
        request: impl Future<Output = Result<T, RequestError>>,
        yields_to: impl Fn(usize) -> bool,
    ) -> Result<T, RequestError> {
        let began_at = Instant::now();
        let deadline = || {
            let units = self.units.borrow();
            let waiting = units.iter().enumerate().filter(|(index, _)| yields_to(*index));
            waiting.filter_map(|(_, served)| served.device.interrupts_at(began_at)).min()
        };
        let mut request = pin!(request);
        loop {
            let deadline = deadline();
            tokio::select! {
                biased;
                result = &mut request => return result,
                () = sleep_until(deadline.unwrap_or(began_at)), if deadline.is_some() => return Err(RequestError::interrupted()),
                () = self.has_changed.notified() => {}
            }
        }
    }

    /// Passes the connection error of the device `index` on to the other devices that are waiting to use the same
    /// connection. Otherwise each would wait for its own timeout to get the same error.
    fn share_silence(&self, index: usize, error: &RequestError) {
        let now = Instant::now();
        for (other, Served { device, .. }) in self.units.borrow_mut().iter_mut().enumerate() {
            if other != index && !device.is_writing() && device.need().is_some_and(|need| need.at <= now) {
                device.note_silence(error, now);
            }
        }
    }
}

/// Tells each device what it must know of the others: the state of its partners, and that of its watchdog.
fn share_state<P: Protocol>(units: &mut [Served<P>]) {
    let mut watchdogs: Vec<_> = units.iter().map(|served| SharedWatchdog::of(&served.device.steering)).collect();
    for (index, served) in units.iter().enumerate() {
        watchdogs[served.timer] = watchdogs[served.timer].merge(watchdogs[index]);
    }
    for index in 0..units.len() {
        let partners = Partners::of(units[index].partners.iter().map(|other| &units[*other].device));
        let others = units[index].partners.iter().map(|other| &units[*other].device);
        let sharing = others
            .filter(|it| !it.steering.is_leaving() && P::share_switch(&units[index].device.assignment, &it.assignment));
        let switch_use = sharing.map(|it| it.switch_use()).fold(SwitchUse::default(), SwitchUse::merge);
        let Served { device, timer, .. } = &mut units[index];
        device.steering.partners_switch_use = switch_use;
        device.heed(partners);
        let watchdog = watchdogs[*timer];
        device.steering.touched_at = watchdog.touched_at;
        device.steering.continue_beats(watchdog.beat);
        device.is_timer_fed = watchdog.is_fed;
    }
}

/// What the devices that have the same watchdog know of it.
#[derive(Clone, Copy)]
struct SharedWatchdog {
    touched_at: Instant,
    beat: u16,
    /// Whether any of them has a hold that keeps it running.
    is_fed: bool,
}

impl SharedWatchdog {
    fn of<I: Image>(steering: &Steering<I>) -> Self {
        Self { touched_at: steering.touched_at, beat: steering.beat, is_fed: steering.needs_control() }
    }

    fn merge(self, other: Self) -> Self {
        Self {
            touched_at: self.touched_at.max(other.touched_at),
            beat: self.beat.max(other.beat),
            is_fed: self.is_fed || other.is_fed,
        }
    }
}

impl<P: Protocol> Served<P> {
    pub(super) fn steering(&mut self) -> &mut Steering<P::Image> {
        &mut self.device.steering
    }

    /// Leaves the plant to another connector, which also answers for its commands and releases.
    pub(super) fn abandon(&mut self) {
        self.steering().abandon();
        self.releases.clear();
        self.released.clear();
        self.commands.clear();
    }

    pub(super) fn accept_setting(&mut self, setting: &DesiredSetting) {
        let DesiredSetting { attribute, value, until, priority, .. } = setting;
        self.releases.retain(|release| release.attribute != *attribute);
        self.released.retain(|release| release.attribute != *attribute);
        if setting.is_released {
            self.releases.push(setting.clone());
            self.steering().release(attribute, value, Instant::now());
        } else {
            let is_persons = matches!(priority, Priority::Emergency | Priority::Operator);
            let hold = Hold {
                value: value.clone(),
                is_persons,
                is_emergency: *priority == Priority::Emergency,
                has_end: until.is_some(),
            };
            self.steering().hold(attribute, hold, Instant::now());
        }
    }

    /// Queues a command. `values` contains the attribute values that the command sets.
    pub(super) fn accept_command(&mut self, command: DeviceCommand, trace: OrderTrace, values: Held, now: SystemTime) {
        let Ok(left) = command.deadline.duration_since(now) else { return };
        self.commands.retain(|(open, _)| open.deadline > now);
        let steered = Command {
            id: command.id.clone(),
            values,
            deadline: Instant::now() + left,
            is_emergency: command.is_emergency,
        };
        self.steering().command(steered, Instant::now());
        self.commands.push((command, trace));
    }

    /// Returns whether the device is no longer served here, and has no return to local control left to write or to
    /// confirm to the cluster.
    pub(super) fn is_gone(&self) -> bool {
        self.device.steering.has_left() && self.releases.is_empty() && self.released.is_empty()
    }

    pub(super) fn shows_fault(&self) -> bool {
        self.shown.as_ref().is_some_and(|(shown, _)| shown.status != LineStatus::Ok)
    }

    /// Arranges to report the device's status again if the twin shows a different one, as it may after a restore
    /// from a backup.
    pub(super) fn compare_status(&mut self, status: &str) {
        let has_status = || {
            self.device.assignment.kind.attributes.iter().any(|attribute| attribute.name == P::TERMS.attributes.status)
        };
        self.shown.take_if(|(shown, _)| {
            shown.status.name_for(P::TERMS.attributes, &self.device.assignment.kind) != status && has_status()
        });
    }

    /// Reports the twin's `trusted` values (those that services still rely on) as uncertain if the device no longer
    /// delivers them.
    pub(super) fn report_gaps(&mut self, trusted: &[(String, Value)], uplink: &Uplink<'_>) {
        let device = &mut self.device;
        if !device.reports() || !uplink.lease.is_held() {
            return;
        }
        let fields = device.gaps.overdue(&device.assignment, trusted, Instant::now());
        if uplink.report_uncertain(&device.assignment.name, fields.clone()) {
            device.gaps.note_reported(fields);
        }
    }

    fn answer(&mut self, uplink: &Uplink<'_>) {
        for answer in std::mem::take(&mut self.device.steering.answers) {
            match answer {
                Answer::Released(attribute) => {
                    self.released.extend(self.releases.extract_if(.., |release| release.attribute == attribute));
                }
                Answer::Completed(id, result) => {
                    let completed = self.commands.extract_if(.., |(command, _)| command.id == id);
                    completed.for_each(|(command, _)| uplink.complete(command, result.clone()));
                }
            }
        }
        if !self.withholds_releases {
            self.released.drain(..).for_each(|release| uplink.directory.gateway.confirm_release(&release));
        }
    }

    /// Reports the device's status and count of writes, if they have changed.
    fn report_condition(&mut self, uplink: &Uplink<'_>) {
        let Some(condition) = self.device.condition().filter(|_| self.device.reports()) else { return };
        let budget = self.device.steering.budget;
        let writes = (budget.writes_max > 0).then_some(budget.writes);
        if self.shown.as_ref().is_some_and(|(shown, shown_writes)| *shown == condition && *shown_writes == writes) {
            return;
        }
        let Assignment { name, kind, .. } = &self.device.assignment;
        let mut fields = condition.fields(P::TERMS.attributes, writes, kind);
        let mut has_changed = !condition.error.is_empty();
        if let Some((shown, shown_writes)) = &self.shown {
            let shown_fields = shown.fields(P::TERMS.attributes, *shown_writes, kind);
            fields.retain(|field| !shown_fields.contains(field));
            has_changed = *shown != condition;
        }
        if uplink.report(name, fields) {
            if has_changed {
                uplink.note(name, &condition);
            }
            self.shown = Some((condition, writes));
        }
    }
}

#[cfg(test)]
mod tests;
