//! Reads who was on duty from the history of a rota's record, which has every edit with its time.
//!
//! History ends after some time. The plan that was in force before its oldest edit is then unknown, so the past begins
//! with that edit. If history has no edit at all, the present plan has been in force for as long as history goes back.

use std::ops::Range;

use kvarter_api::v1::{GetTwinHistoryRequest, HistoryEvent, RotaPast, TwinHistory, Value};
use kvarter_control::Time;
use kvarter_control::kinds::rota::{DUTY_PLAN, STATUS};
use kvarter_conventions::Calendar;
use kvarter_conventions::time::SECOND_US;
use kvarter_schedule::rota::{DutyPlan, Revision, Rota, past_shifts};
use prost_types::Timestamp;
use tonic::Status;

use super::{RotaRecord, record_of, shift_to_public};
use crate::api::caller::Caller;
use crate::api::conversion;
use crate::api::twins::history;

/// The value of `status` of a rota that is in use.
const ACTIVE: &str = "active";

/// A value that was written to an attribute. It is empty if the value was removed.
struct Edit<'a> {
    /// In whole seconds, like the times of shifts.
    time: Time,
    text: &'a str,
}

pub(super) async fn read(caller: &Caller, record: &RotaRecord, span: Range<Time>) -> Result<RotaPast, Status> {
    let name = record_of(&record.name)?;
    // The plan that was in force at the beginning of the span may have been written at any earlier time.
    let request = |attribute: &str| GetTwinHistoryRequest {
        name: name.as_str().to_owned(),
        attribute: attribute.to_owned(),
        begin_time: Some(Timestamp::default()),
        points_max: 1,
        ..GetTwinHistoryRequest::default()
    };
    let plans = history::of_twin(caller, request(DUTY_PLAN.key.name)).await?;
    let statuses = history::of_twin(caller, request(STATUS.key.name)).await?;
    let revisions = revisions(&plans, &statuses, &record.plan.encode(), span.end, caller.catalog().calendar());
    let known_since = revisions.first().map_or(span.end, |first| first.since);
    let shifts = past_shifts(&revisions, &span, caller.time_zone());
    Ok(RotaPast {
        shifts: shifts.into_iter().map(shift_to_public).collect(),
        known_since_time: (known_since > span.start).then(|| conversion::timestamp(known_since.0)),
        warnings: plans.warnings,
    })
}

fn revisions(
    plans: &TwinHistory,
    statuses: &TwinHistory,
    present_plan: &str,
    now: Time,
    town: &Calendar,
) -> Vec<Revision> {
    let mut plan_edits: Vec<_> = plans.events.iter().map(Edit::of).collect();
    if plan_edits.is_empty() {
        // With a gap in history, the missing edit may be recent.
        let first_time = if plans.warnings.is_empty() { plans.first_time } else { None };
        plan_edits.push(Edit { time: first_time.map_or(now, whole_seconds), text: present_plan });
    }
    let status_edits: Vec<_> = statuses.events.iter().map(Edit::of).collect();
    // A rota that is first seen to become active was removed until then.
    let was_active_at_first = status_edits.first().is_none_or(|first| first.text != ACTIVE);
    let mut times: Vec<Time> = plan_edits.iter().chain(&status_edits).map(|edit| edit.time).collect();
    times.sort_unstable();
    times.dedup();
    let mut revisions = Vec::new();
    for since in times {
        let Some(plan) = in_force(&plan_edits, since) else { continue };
        let is_active = in_force(&status_edits, since).map_or(was_active_at_first, |status| status == ACTIVE);
        let rota = if is_active { DutyPlan::parse(plan).and_then(|plan| Rota::read(&plan, town)).ok() } else { None };
        revisions.push(Revision { since, rota });
    }
    revisions
}

fn in_force<'a>(edits: &[Edit<'a>], time: Time) -> Option<&'a str> {
    edits.iter().rfind(|edit| edit.time <= time).map(|edit| edit.text)
}

fn whole_seconds(time: Timestamp) -> Time {
    Time(time.seconds * SECOND_US)
}

impl<'a> Edit<'a> {
    fn of(event: &'a HistoryEvent) -> Self {
        let value = if event.event == "desired" { event.value.as_ref() } else { None };
        Self {
            time: whole_seconds(event.time.unwrap_or_default()),
            text: value.and_then(Value::text).unwrap_or_default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: &str = r#"{"receivers":["a"],"first_day":"2027-01-04","handover":"08:00"}"#;

    /// It begins at second 100.
    fn history(edits: &[(i64, &str)]) -> TwinHistory {
        let time = |seconds| Some(Timestamp { seconds, nanos: 0 });
        let event = |&(seconds, text): &(i64, &str)| HistoryEvent {
            time: time(seconds),
            event: "desired".to_owned(),
            value: Some(text.into()),
            ..HistoryEvent::default()
        };
        TwinHistory { events: edits.iter().map(event).collect(), first_time: time(100), ..TwinHistory::default() }
    }

    /// The second of each revision, and whether the rota was in use.
    fn found(plans: &[(i64, &str)], statuses: &[(i64, &str)]) -> Vec<(i64, bool)> {
        let revisions = revisions(&history(plans), &history(statuses), PLAN, Time(900 * SECOND_US), Calendar::NONE);
        revisions.iter().map(|revision| (revision.since.0 / SECOND_US, revision.rota.is_some())).collect()
    }

    #[test]
    fn the_past_of_a_rota_begins_with_its_oldest_known_plan() {
        assert_eq!(found(&[], &[]), [(100, true)]);
        assert_eq!(found(&[(300, PLAN)], &[]), [(300, true)]);
    }

    #[test]
    fn nobody_was_on_duty_while_a_rota_was_removed() {
        let statuses = [(200, "active"), (400, "removed"), (500, "active")];
        assert_eq!(found(&[(200, PLAN)], &statuses), [(200, true), (400, false), (500, true)]);
        assert_eq!(found(&[], &statuses[2..]), [(100, false), (500, true)]);
    }
}
