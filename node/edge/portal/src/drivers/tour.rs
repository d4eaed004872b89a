//! A vehicle's tour of today, with the marks of its logbook. `stops` reads the tour as the services have planned it.

mod stops;

use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Twin};
use kvarter_conventions::short;
use kvarter_conventions::time::HOUR_S;
use kvarter_records::conversion::value::point_to_public;
use kvarter_records::kinds::logbook::{INACCESSIBLE, LAST_STOP, SERVED, STATUS, Status};
use kvarter_records::kinds::{WorkOrder, work_order};
use kvarter_records::{Record, set};
use kvarter_routing::{Logbook, UNDO_S, vehicle_record};

use super::round::{Refusal, Round, State, Tap, Task};
use crate::reports::record::{in_city, with_given};
use crate::{Problem, Visit, text};

/// Marks from before midnight are kept for this long, so that the services get them.
const KEPT_S: i64 = HOUR_S;

/// The tour as the services have planned it.
struct Plan {
    round: Round,
    /// It was planned ahead and stays as it is, so its marks can be changed all day.
    is_sheet: bool,
    /// The vehicle's [`stable_name`].
    vehicle: String,
}

pub(super) async fn read(visit: &Visit, vehicle: &DeviceName) -> Result<Round, Problem> {
    let Plan { mut round, vehicle, .. } = stops::read(visit, vehicle).await?;
    let record = visit.city().twin(&record_of("logbook", &vehicle)?).await?;
    let logbook = record.as_ref().map(|record| read_logbook(visit, record)).unwrap_or_default();
    show_marks(&mut round, &logbook);
    Ok(round)
}

pub(super) async fn store(visit: &Visit, vehicle: &DeviceName, tap: Tap) -> Result<Result<(), Refusal>, Problem> {
    let plan = stops::read(visit, vehicle).await?;
    let record = open_logbook(visit, &plan.vehicle).await?;
    let mut logbook = read_logbook(visit, &record);
    let was_inaccessible = logbook.inaccessible_s(tap.task).is_some();
    let task = match mark(&mut logbook, &plan, tap, visit.now.as_second()) {
        Ok(Some(task)) => task,
        unchanged => return Ok(unchanged.map(drop)),
    };
    let Some([served, inaccessible]) = logbook.encode() else { return Ok(Err(Refusal::LogbookFull)) };
    // The logbook is written last, since a repeated tap stops when it finds its mark.
    if was_inaccessible || tap.state == State::Inaccessible {
        visit.city().register(work_order(visit, &plan.round, task, tap.state)?).await?;
    }
    let mut content = vec![set(STATUS, Status::Open), set(SERVED, &served), set(INACCESSIBLE, &inaccessible)];
    if let Some(place) = task.place
        && tap.state != State::Open
    {
        content.push(set(LAST_STOP, place));
    }
    if visit.city().patch_unchanged(&record, content).await? { Ok(Ok(())) } else { Err(Problem::Busy) }
}

/// Returns the task if its state has changed.
fn mark<'a>(logbook: &mut Logbook, plan: &'a Plan, tap: Tap, now_s: i64) -> Result<Option<&'a Task>, Refusal> {
    let task = plan.round.tasks.iter().find(|task| task.id == tap.task);
    let can_change = |marked_s: i64| plan.is_sheet || now_s.saturating_sub(marked_s) <= UNDO_S;
    let (state, is_changeable) = match (logbook.served_s(tap.task), logbook.inaccessible_s(tap.task)) {
        (Some(at_s), _) => (State::Done, can_change(at_s)),
        (_, Some(at_s)) => (State::Inaccessible, can_change(at_s)),
        // The vehicle itself has reported it.
        _ if task.is_some_and(|task| task.state == State::Done) => (State::Done, false),
        _ => (State::Open, true),
    };
    if state == tap.state {
        return Ok(None);
    }
    if !is_changeable {
        return Err(Refusal::Final);
    }
    let task = task.ok_or(Refusal::NotYours)?;
    logbook.retain(|id, _| id != task.id);
    match tap.state {
        State::Open => {}
        State::Done => logbook.served.push((task.id, now_s)),
        State::Inaccessible => logbook.inaccessible.push((task.id, now_s, task.subject.clone())),
    }
    Ok(Some(task))
}

fn show_marks(round: &mut Round, logbook: &Logbook) {
    let mut earlier = logbook.clone();
    earlier.retain(|id, _| round.tasks.iter().all(|task| task.id != id));
    round.earlier = earlier.served.len() + earlier.inaccessible.len();
    for task in &mut round.tasks {
        if logbook.served_s(task.id).is_some() {
            task.state = State::Done;
        } else if logbook.inaccessible_s(task.id).is_some() {
            task.state = State::Inaccessible;
        }
    }
    // Goods that could not be picked up cannot be delivered.
    let is_given_up = |subject: &str| !subject.is_empty() && logbook.inaccessible.iter().any(|(.., it)| it == subject);
    round.tasks.retain(|task| task.state != State::Open || !is_given_up(&task.subject));
}

/// Without the marks of other days.
fn read_logbook(visit: &Visit, record: &Twin) -> Logbook {
    let record = Record::of(record);
    let mut logbook = Logbook::decode(Some(record.text(SERVED)), Some(record.text(INACCESSIBLE)));
    let is_today = |at_s| Timestamp::from_second(at_s).is_ok_and(|time| visit.is_today(time));
    logbook.served.retain(|(_, at_s)| is_today(*at_s) || at_s.abs_diff(visit.now.as_second()) < KEPT_S.unsigned_abs());
    logbook.inaccessible.retain(|(_, at_s, _)| is_today(*at_s));
    logbook
}

async fn open_logbook(visit: &Visit, vehicle: &str) -> Result<Twin, Problem> {
    let name = record_of("logbook", vehicle)?;
    if let Some(record) = visit.city().current_twin(&name).await? {
        return Ok(record);
    }
    visit.city().register(Device { name: name.to_string(), kind: "logbook".to_owned(), ..Device::default() }).await?;
    visit.city().current_twin(&name).await?.ok_or(Problem::Unavailable)
}

/// Notifies the staff of a stop that could not be reached, or withdraws that.
fn work_order(visit: &Visit, round: &Round, task: &Task, state: State) -> Result<Device, Problem> {
    let description = text!(
        visit,
        "portal-drivers-missed-stop",
        vehicle = &round.title,
        stop = &task.title,
        day = visit.day(visit.now)
    );
    let status = if state == State::Inaccessible { work_order::Status::Open } else { work_order::Status::Withdrawn };
    let content = [
        set(work_order::STATUS, status),
        set(work_order::DESCRIPTION, &description),
        set(work_order::DEVICE, &task.subject),
    ];
    let name = in_city(&format!("inaccessible-{}-{}", visit.zone.to_datetime(visit.now).date(), task.id.0))?;
    Ok(Device {
        title: Some(text!(visit, "portal-drivers-missed-stop-title")),
        location: task.place.map(point_to_public),
        ..with_given::<WorkOrder>(&name, content)
    })
}

/// The `{district}/{device}` from which services make the names of records and the ids of stops. A rename keeps it.
fn stable_name(twin: &Twin) -> String {
    let present = twin.device.as_ref().map_or("", |device| &device.name);
    short(if twin.stable_name.is_empty() { present } else { &twin.stable_name })
}

fn record_of(kind: &str, vehicle: &str) -> Result<DeviceName, Problem> {
    in_city(&kvarter_control::record_name(&vehicle_record(kind, vehicle)))
}

#[cfg(test)]
mod tests {
    use kvarter_routing::StopId;

    use super::*;

    fn plan(ids: &[u64], is_sheet: bool) -> Plan {
        let tasks =
            ids.iter().map(|id| Task { id: StopId(*id), subject: "a/job".to_owned(), ..Task::default() }).collect();
        Plan { round: Round { tasks, ..Round::default() }, is_sheet, vehicle: "a/van".to_owned() }
    }

    fn tap(logbook: &mut Logbook, plan: &Plan, id: u64, state: State, now_s: i64) -> Result<bool, Refusal> {
        mark(logbook, plan, Tap { task: StopId(id), state, at: Timestamp::UNIX_EPOCH }, now_s)
            .map(|task| task.is_some())
    }

    #[test]
    fn a_tap_after_replanning_marks_its_own_stop_at_most_once() {
        let mut logbook = Logbook::default();
        let planned_anew = plan(&[3, 1], false);
        assert_eq!(tap(&mut logbook, &planned_anew, 2, State::Done, 10), Err(Refusal::NotYours));
        assert_eq!(tap(&mut logbook, &planned_anew, 1, State::Done, 10), Ok(true));
        assert_eq!(tap(&mut logbook, &plan(&[3], false), 1, State::Done, 900), Ok(false));
        assert_eq!(logbook.served, [(StopId(1), 10)]);
    }

    #[test]
    fn a_mark_can_be_undone_for_a_minute_and_on_a_sheet_all_day() {
        for (is_sheet, at_s, outcome) in
            [(false, 60, Ok(true)), (false, 61, Err(Refusal::Final)), (true, 9_000, Ok(true))]
        {
            let mut logbook = Logbook { served: vec![(StopId(1), 0)], ..Logbook::default() };
            assert_eq!(tap(&mut logbook, &plan(&[1], is_sheet), 1, State::Open, at_s), outcome);
            assert_eq!(logbook.served.is_empty(), outcome.is_ok());
        }
    }

    #[test]
    fn goods_that_were_not_picked_up_have_no_delivery() {
        let mut logbook = Logbook::default();
        let mut plan = plan(&[1, 2], false);
        tap(&mut logbook, &plan, 1, State::Inaccessible, 0).unwrap();
        show_marks(&mut plan.round, &logbook);
        assert_eq!(plan.round.tasks.iter().map(|task| task.state).collect::<Vec<_>>(), [State::Inaccessible]);
    }
}
