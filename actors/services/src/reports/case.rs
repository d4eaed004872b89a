//! One report in one run: its status, its date, and what the citizen is told.
//!
//! The service's own values in the record are what the citizen knows. Each difference from them becomes an update.

use kvarter_control::kinds::report::{self, Status};
use kvarter_control::kinds::{Report, WorkOrder, work_order};
use kvarter_control::{Attribute, Mode, Scope, Twin, resolve};
use kvarter_conventions::time::DAY_MINUTES;
use kvarter_conventions::time::as_f64::DAY_S;
use xxhash_rust::xxh3::xxh3_64;

use super::Reports;
use super::category::Category;
use super::history::{Entry, Origin, PROMISE_DAYS_MAX};
use super::updates::{Event, Updates};
use super::work::{self, Work};
use crate::clock::LocalClock;

/// A crew can undo its tap for this long before the citizen is notified.
const UNDO_S: u64 = 60;
/// For this long, a closed report opens again with its work order.
const FOLLOWED_S: f64 = DAY_S;
/// A longer chain of duplicates counts as a circle.
const DUPLICATE_DEPTH: usize = 8;

pub(super) fn is_closed(status: Status) -> bool {
    !matches!(status, Status::Open | Status::Ordered | Status::Started)
}

/// The town does no work for such a report, so it counts neither for the promises nor against them.
fn is_declined(status: Status) -> bool {
    matches!(status, Status::Forwarded | Status::Rejected)
}

pub(super) fn is_new(report: Twin<'_, Report>) -> bool {
    report.ordered(report::STATUS).is_none()
}

pub(super) fn reported_s(report: Twin<'_, Report>) -> i64 {
    let registered_s = report.registered().seconds();
    whole(report.reported_at().filter(|at_s| (1.0..registered_s).contains(at_s)).unwrap_or(registered_s))
}

#[expect(clippy::cast_possible_truncation, reason = "saturates")]
fn whole(number: f64) -> i64 {
    number as i64
}

pub(super) struct Case<'run, 'a> {
    pub(super) report: Twin<'a, Report>,
    pub(super) service: &'run mut Reports,
    pub(super) work: &'run mut Work<'a>,
    pub(super) scope: &'run mut Scope<'a, Reports>,
}

impl<'a> Case<'_, 'a> {
    /// Returns whether the citizen has got an update.
    pub(super) fn advance(&mut self) -> bool {
        let report = self.report;
        let is_settled =
            self.was_closed() && report.closed_at().is_some_and(|at_s| at_s + FOLLOWED_S < self.scope.now.seconds());
        if let Some(order) = report.target(report::WORK_ORDER)
            && !is_settled
            && !self.work.follow(&order)
        {
            self.work.keep(&order);
            return false;
        }
        if !is_settled && !self.follow_device() {
            return false;
        }
        let original = self.original();
        let Some(status) = self.next_status(original, is_settled) else { return false };

        let mut updates = Updates::of(report);
        let mut promised_s = report.promised_by().map(whole);
        let mut announced_s = report.ordered(report::EXPECTED_BY).map(whole);
        if is_new(report) {
            promised_s = promised_s.or_else(|| self.promise(reported_s(report), 0));
            announced_s = promised_s;
            self.set_time(report::REPORTED_AT, Some(reported_s(report)));
            self.set_time(report::PROMISED_BY, promised_s);
            updates.add(reported_s(report), Event::Received, promised_s, "");
        }
        let misdated_s = report.ordered(report::REPORTED_AT).filter(|at_s| self.scope.is_ahead(*at_s));
        if let Some(misdated_s) = misdated_s {
            promised_s = self.redate(whole(misdated_s));
        }
        let valid_s = if misdated_s.is_some() { promised_s } else { announced_s };
        let expected_s = if is_closed(status) { announced_s } else { self.expected_s(original, valid_s) };
        let known_closed_s = report.closed_at().filter(|at_s| !self.scope.is_ahead(*at_s));
        let closed_s = is_closed(status).then(|| known_closed_s.map_or(self.now_s(), whole));
        let answer = updates.new_answer(report.answer().or_else(|| original?.answer()).unwrap_or_default());
        let is_new_duplicate = original.is_some() && !updates.has(Event::Duplicate);
        let event =
            self.status_event(status, is_new_duplicate).or_else(|| other_event(announced_s, expected_s, &answer));
        if let Some(event) = event {
            let time_s = if is_new(report) { closed_s.unwrap_or(self.now_s()) } else { self.now_s() };
            updates.add(time_s, event, if is_closed(status) { None } else { expected_s }, &answer);
        }

        let has_update = is_new(report) || event.is_some();
        if has_update {
            self.scope.set(report, report::UPDATES, &updates.list());
        }
        if has_update || misdated_s.is_some() || known_closed_s != report.closed_at() {
            self.learn(status, closed_s);
        }
        self.scope.set(report, report::STATUS, status);
        self.set_time(report::EXPECTED_BY, expected_s);
        self.set_time(report::CLOSED_AT, closed_s);
        self.set_time(report::REOPENED_AT, report.reopened_at().map(whole));
        self.evaluate_promise(status, promised_s, closed_s);
        has_update
    }

    /// Repairs a report that has arrived while the clocks were ahead. Returns its new promise.
    fn redate(&mut self, misdated_s: i64) -> Option<i64> {
        let entry = self.entry(misdated_s, None);
        self.service.history.forget(entry);
        let promised_s = self.promise(reported_s(self.report), 0);
        self.set_time(report::REPORTED_AT, Some(reported_s(self.report)));
        self.set_time(report::PROMISED_BY, promised_s);
        promised_s
    }

    /// The report that this one is a duplicate of. One that was reopened after that was closed stands alone.
    fn original(&self) -> Option<Twin<'a, Report>> {
        let next = |report: &Twin<'a, Report>| {
            let original: Twin<'a, Report> = self.scope.linked(*report, report::DUPLICATE_OF)?;
            let stands_alone = original.closed_at().is_some() && report.reopened_at() >= original.closed_at();
            (!stands_alone).then_some(original)
        };
        let chain: Vec<_> = std::iter::successors(next(&self.report), next).take(DUPLICATE_DEPTH).collect();
        if chain.len() < DUPLICATE_DEPTH { chain.last().copied() } else { None }
    }

    /// Also orders work that is missing. `None`: the report waits for a later run.
    fn next_status(&mut self, original: Option<Twin<'a, Report>>, is_settled: bool) -> Option<Status> {
        let report = self.report;
        let by_staff = if is_new(report) { report.status() } else { report.overridden(report::STATUS) };
        if by_staff.is_some_and(is_closed) {
            return by_staff;
        }
        if let Some(original) = original {
            self.scope.unset(report, report::WORK_ORDER);
            if let Some(receiver) = original.forwarded_to() {
                self.scope.set(report, report::FORWARDED_TO, receiver);
            }
            return original.ordered(report::STATUS);
        }
        if self.was_closed() {
            if report.reopened_at().map(whole) != report.ordered(report::REOPENED_AT).map(whole) {
                self.scope.unset(report, report::WORK_ORDER);
                return Some(Status::Open);
            }
            if is_settled || !self.order().is_some_and(work::is_open) {
                return report.ordered(report::STATUS);
            }
        }
        if let Some(order) = self.order() {
            return Some(self.follow_order(order));
        }
        let category = Category::of(report, self.scope);
        let is_surveyed = self.work.survey(report, &category);
        if is_surveyed && self.work.order(self.scope, report, &category) {
            return Some(Status::Ordered);
        }
        (is_surveyed || !is_new(report)).then_some(Status::Open)
    }

    /// If its device has another name than the service has noted, staff have named another device, or the device was
    /// renamed. Returns whether this run can tell which. Otherwise it asks for the device's twin.
    fn follow_device(&mut self) -> bool {
        let Some(device) = self.report.target(report::DEVICE) else { return true };
        let Some(noted) = self.report.ordered(report::DEVICE) else { return true };
        if self.scope.present_name(noted) == device {
            // Later runs may not see the twin, and then compare the names as they are written.
            let written = resolve(self.report.device().unwrap_or(noted), self.report.full_name());
            self.scope.set(self.report, report::DEVICE, &written);
            return true;
        }
        let is_known = self.work.follow(&device) & self.work.follow(noted);
        if !is_known && let Some(order) = self.report.target(report::WORK_ORDER) {
            self.work.keep(&order);
        }
        is_known
    }

    /// Its work order, unless that is withdrawn, or staff have since named another device.
    fn order(&self) -> Option<Twin<'a, WorkOrder>> {
        let order: Twin<'a, WorkOrder> = self.scope.linked(self.report, report::WORK_ORDER)?;
        let noted = self.report.ordered(report::DEVICE).map(|name| self.scope.present_name(name));
        let has_same_device = self.report.target(report::DEVICE).as_deref() == noted;
        (has_same_device && order.status() != Some(work_order::Status::Withdrawn)).then_some(order)
    }

    fn follow_order(&mut self, order: Twin<'a, WorkOrder>) -> Status {
        let is_oldest_report = self.work.keep(order.full_name());
        if let Some(promised_s) = self.report.promised_by()
            && is_oldest_report
            && work::is_own(order)
        {
            self.scope.set(order, work_order::EXPECTED_BY, promised_s);
        }
        let may_be_undone = order.visited_at().is_some_and(|at_s| self.now_s().abs_diff(at_s) < UNDO_S);
        match order.status() {
            _ if may_be_undone && !work::is_open(order) => {
                self.report.ordered(report::STATUS).unwrap_or(Status::Ordered)
            }
            Some(work_order::Status::Done) => Status::Done,
            Some(work_order::Status::Dismissed) => Status::Dismissed,
            Some(work_order::Status::Acknowledged) => Status::Started,
            _ if order.assigned_to().is_some_and(|crew| !crew.is_empty()) => Status::Started,
            // The crew's name may only be hidden.
            _ if !self.scope.is_time_confirmed() && self.report.status() == Some(Status::Started) => Status::Started,
            _ => Status::Ordered,
        }
    }

    /// The date of an open report, of which the citizen was last told `announced_s`.
    fn expected_s(&self, original: Option<Twin<'a, Report>>, announced_s: Option<i64>) -> Option<i64> {
        if let Some(original) = original {
            return original.ordered(report::EXPECTED_BY).map(whole);
        }
        let now_s = self.now_s();
        let by_staff =
            self.report.overridden(report::EXPECTED_BY).or_else(|| self.order()?.overridden(work_order::EXPECTED_BY));
        match by_staff.map(whole) {
            Some(date_s) if date_s >= now_s => Some(date_s),
            _ if self.was_closed() => self.promise(now_s, 0),
            // What has taken long will take long, and the citizen gets few new dates.
            _ if announced_s? < now_s && self.scope.is_time_confirmed() => {
                self.promise(now_s, self.day(now_s) - self.day(reported_s(self.report)))
            }
            _ => announced_s,
        }
    }

    /// The last second of the day to promise at `at_s`.
    fn promise(&self, at_s: i64, days_min: i64) -> Option<i64> {
        if days_min > PROMISE_DAYS_MAX {
            return None;
        }
        let today = self.day(at_s);
        let days = Category::of(self.report, self.scope).promise(&self.service.history, today)?.max(days_min);
        Some(whole(self.local_clock().time_s(today + days + 1, 0.0)) - 1)
    }

    fn status_event(&self, status: Status, is_new_duplicate: bool) -> Option<Event> {
        let has_changed = self.report.ordered(report::STATUS) != Some(status);
        if is_closed(status) {
            has_changed.then_some(Event::Became(status))
        } else if self.was_closed() {
            Some(Event::Reopened)
        } else if is_new_duplicate {
            Some(Event::Duplicate)
        } else {
            (has_changed && status == Status::Started).then_some(Event::Became(status))
        }
    }

    fn entry(&self, opened_s: i64, closed_s: Option<i64>) -> Entry {
        let minute = self.day(opened_s) * DAY_MINUTES + whole(self.local_clock().hour(opened_s as f64) * 60.0);
        let days = closed_s.map(|closed_s| self.day(closed_s) - self.day(opened_s));
        Entry::new(minute, xxh3_64(self.report.name().as_bytes()), days)
    }

    fn learn(&mut self, status: Status, closed_s: Option<i64>) {
        let entry = self.entry(reported_s(self.report), closed_s);
        // Staff may have changed the category.
        self.service.history.forget(entry);
        if !is_declined(status) {
            self.service.history.learn(&Category::of(self.report, self.scope).code, entry, Origin::Own);
        }
    }

    /// Counts the first promise once, when its outcome is known.
    fn evaluate_promise(&mut self, status: Status, promised_s: Option<i64>, closed_s: Option<i64>) {
        let Some(promised_s) = promised_s else { return };
        if !self.scope.is_time_confirmed() {
            return;
        }
        let is_in_time = closed_s.unwrap_or(self.now_s()) <= promised_s;
        if is_declined(status) || (is_in_time && closed_s.is_none()) || self.scope.mode() != Mode::Automatic {
            return;
        }
        self.scope.set(self.report, report::PROMISE_KEPT, is_in_time);
        if self.report.promise_kept().is_none() {
            self.service.kept_promises += i64::from(is_in_time);
            self.service.broken_promises += i64::from(!is_in_time);
        }
    }

    fn set_time(&mut self, attribute: Attribute<Report, f64>, time_s: Option<i64>) {
        match time_s {
            Some(time_s) => self.scope.set(self.report, attribute, time_s as f64),
            None => self.scope.unset(self.report, attribute),
        }
    }

    fn was_closed(&self) -> bool {
        self.report.ordered(report::STATUS).is_some_and(is_closed)
    }

    fn now_s(&self) -> i64 {
        whole(self.scope.now.seconds())
    }

    fn day(&self, at_s: i64) -> i64 {
        self.local_clock().day(at_s as f64)
    }

    fn local_clock(&self) -> LocalClock<'a> {
        LocalClock::of(self.scope)
    }
}

/// The event for a new date or a new answer.
fn other_event(announced_s: Option<i64>, expected_s: Option<i64>, answer: &str) -> Option<Event> {
    if expected_s.unwrap_or(i64::MAX) > announced_s.unwrap_or(i64::MAX) {
        Some(Event::Delayed)
    } else {
        (expected_s != announced_s || !answer.is_empty()).then_some(Event::Answered)
    }
}
