//! Citizens' reports: promises a date, orders the work, and writes the updates that citizens get.
//!
//! `case` leads one report from its arrival to its end, `work` finds its device and its work order, and `history` has
//! the rule for promises. The service never reads what a citizen has written, and the portal sends the mails.

mod case;
mod category;
mod channel;
mod history;
mod updates;
mod work;

use std::time::Duration;

use kvarter_control::kinds::reports::text;
use kvarter_control::kinds::{
    self, Alarm, PastReports, Report, ReportCategory, ReportComment, WorkOrder, citizen_reports, past_reports,
    report_comment, reports,
};
use kvarter_control::{AttributeKey, Kind as _, Lookups, Mode, Reach, Reading, Scope, Service, Time, Twin, Unstored};
use prost::Message;

use self::case::{Case, is_closed, is_new, reported_s};
use self::channel::Channels;
use self::history::{Entry, History, Origin};
use self::work::{Survey, Work};
use crate::clock::LocalClock;
use crate::names::first_few;

/// Each run lists all reports, so the period grows by this much for each one.
const PERIOD_PER_REPORT: Duration = Duration::from_millis(2);
/// The next run comes this many times sooner while a report waits for it, and while past reports arrive.
const SPEED_UP_FOR_REPORT: u32 = 10;
const SPEED_UP_FOR_IMPORT: u32 = 200;
/// An import sends its next part within this time.
const IMPORT_PAUSE: Duration = Duration::from_secs(2);
/// With fewer reports, most promises are still the first guess.
const LEARNT_FROM: usize = 30;

#[derive(Message)]
pub(crate) struct Reports {
    #[prost(message, required, tag = "1")]
    history: History,
    #[prost(message, required, tag = "2")]
    channels: Channels,
    #[prost(int64, tag = "3")]
    kept_promises: i64,
    #[prost(int64, tag = "4")]
    broken_promises: i64,
    #[prost(message, required, tag = "5")]
    next_run: Unstored<NextRun>,
}

#[derive(Default)]
struct NextRun {
    survey: Survey,
    period: Option<Duration>,
    last_import: Time,
}

impl Service for Reports {
    type Kind = kinds::Reports;
    type Item = ();

    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_secs(5);
    const RUNS_WITH: &[&str] = &[Report::NAME, ReportCategory::NAME, PastReports::NAME];
    const ALSO_SEES: &[&str] = &[Alarm::NAME, WorkOrder::NAME, ReportComment::NAME];
    const KEEPS: &[&str] = Self::RUNS_WITH;
    const READS: &[AttributeKey] = &[citizen_reports::SERVICE_CODE.key, citizen_reports::LOCATION.key];

    fn on_reading(&mut self, reading: &Reading<'_>, (): &mut ()) {
        self.channels.on_reading(reading);
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        self.learn_past(scope);
        self.channels.register_reports(scope);
        let mut all = scope.twins::<Report>();
        all.sort_by_cached_key(|report| (!is_new(*report), reported_s(*report)));
        let mut work = Work::new(std::mem::take(&mut self.next_run.0.survey), scope);
        let mut is_awaited = false;
        for report in &all {
            let has_changed = Case { report: *report, service: self, work: &mut work, scope }.advance();
            is_awaited |= has_changed || is_new(*report);
        }
        self.next_run.0.survey = work.finish(scope);
        if self.history.trim(LocalClock::of(scope).day(scope.confirmed_time().seconds())) {
            scope.report_loss(text::TOO_MANY_CATEGORIES);
        }
        category::keep_all(scope, &self.history);
        expire_comments(scope);
        self.report_metrics(scope, &all);
        self.next_run.0.period = Some(self.next_period(scope, all.len(), is_awaited));
    }

    fn needs(&self, kind: &str) -> bool {
        match kind {
            Alarm::NAME | WorkOrder::NAME => self.next_run.0.survey.has_reports(),
            _ => true,
        }
    }

    fn lookups(&self) -> Lookups {
        self.next_run.0.survey.lookups.clone()
    }

    fn period(&self) -> Duration {
        self.next_run.0.period.unwrap_or(Self::PERIOD)
    }
}

impl Reports {
    /// Learns from imported reports, and answers what it would have promised each of them.
    fn learn_past(&mut self, scope: &mut Scope<'_, Self>) {
        for part in scope.twins::<PastReports>() {
            if part.status() != Some(past_reports::Status::Waiting) {
                continue;
            }
            self.next_run.0.last_import = scope.now;
            scope.set(part, past_reports::STATUS, past_reports::Status::Learnt);
            let Some((rows, known_until)) = past_rows(part).zip(part.known_until()) else {
                scope.report_loss(text::UNREADABLE);
                continue;
            };
            for (code, entry) in &rows {
                self.history.learn(code, *entry, Origin::Imported { known_until });
            }
            let promises = rows.iter().map(|(code, entry)| self.history.promise(code, entry.day()).unwrap_or(0));
            scope.set(part, past_reports::PROMISES, &serde_json::Value::from_iter(promises).to_string());
        }
    }

    fn next_period(&self, scope: &Scope<'_, Self>, reports: usize, is_awaited: bool) -> Duration {
        let period = Self::PERIOD + PERIOD_PER_REPORT.mul_f64(reports as f64);
        if scope.mode() != Mode::Automatic {
            period
        } else if scope.now.since(self.next_run.0.last_import) < IMPORT_PAUSE {
            period / SPEED_UP_FOR_IMPORT
        } else if is_awaited {
            period / SPEED_UP_FOR_REPORT
        } else {
            period
        }
    }

    fn report_metrics(&self, scope: &mut Scope<'_, Self>, all: &[Twin<'_, Report>]) {
        let open = || all.iter().filter(|report| !report.status().is_some_and(is_closed));
        scope.report_count(reports::OPEN_REPORTS, open().count());
        scope.report_count(reports::OVERDUE_REPORTS, open().filter(|it| it.promise_kept() == Some(false)).count());
        scope.report(reports::KEPT_PROMISES, self.kept_promises);
        scope.report(reports::BROKEN_PROMISES, self.broken_promises);
        let decided = self.kept_promises + self.broken_promises;
        if decided > 0 {
            scope.report(reports::KEPT_SHARE, 100.0 * self.kept_promises as f64 / decided as f64);
        }
        let learnt = self.history.len();
        scope.report_learning(&if learnt < LEARNT_FROM { text::learnt(learnt) } else { String::new() });
        if scope.mode() != Mode::Automatic && open().next().is_some() {
            scope.report_problem_in_any_mode(text::NOT_AUTOMATIC.to_owned());
        }
        let held = open().filter(|report| report.ordered(kinds::report::STATUS).is_some_and(is_closed));
        let held: Vec<&str> = held.map(|report| report.name()).collect();
        if !held.is_empty() {
            scope.report_problem(text::held_open(first_few(&held)));
        }
    }
}

/// Each report with the code of its category. `None`: the list is malformed.
fn past_rows(part: Twin<'_, PastReports>) -> Option<Vec<(String, Entry)>> {
    let read = |row: &[serde_json::Value]| {
        let [key, code, minute, days] = row else { return None };
        let days = Some(days.as_i64()?).filter(|days| *days >= 0);
        Some((category::code(code.as_str()?), Entry::new(minute.as_i64()?, key.as_u64()?, days)))
    };
    part.cells(past_reports::REPORTS).chunks(4).map(read).collect()
}

/// A comment that follows a rejection may be an objection, so it stays for the staff.
fn expire_comments(scope: &mut Scope<'_, Reports>) {
    for comment in scope.twins::<ReportComment>() {
        let is_rejected_with_it = |report: Twin<'_, Report>| {
            report.status() == Some(kinds::report::Status::Rejected)
                && report.closed_at() >= Some(comment.registered().seconds().floor())
        };
        if scope.linked::<_, Report>(comment, report_comment::REPORT).is_none_or(is_rejected_with_it) {
            scope.set(comment, report_comment::STATUS, report_comment::Status::Expired);
        } else {
            scope.unset(comment, report_comment::STATUS);
        }
    }
}

#[cfg(test)]
mod tests;
