//! The work orders of a crew: those that are open, and those that it has done lately.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::DeviceName;
use kvarter_conventions::Point;
use kvarter_records::kinds::work_order::{self, INACCESSIBLE, STATUS, Status, VISITED_AT};
use kvarter_records::link::is_same_crew;
use kvarter_records::sentences::Sentences;
use kvarter_records::work_order::is_closed;
use kvarter_records::{Change, Record, clear, kinds, set, set_time};
use kvarter_routing::StopId;

use super::round::{Description, Refusal, Round, State, Tap, Task};
use crate::{Listed, Problem, Visit, dotted, in_words, text};

/// For about a shift, a mark is shown and can be undone. An inaccessible order is then to be tried again.
const SHOWN: SignedDuration = SignedDuration::from_hours(12);

/// About two lines on a phone.
const JOB_CHARS: usize = 80;

#[derive(Default)]
struct Order {
    /// Differs from that of an earlier order with the same name.
    id: StopId,
    name: String,
    crew: String,
    title: String,
    device: String,
    description: Description,
    place: Option<Point>,
    due: Option<Timestamp>,
    status: String,
    /// A service still asks for it, below the status that people have set.
    is_requested: bool,
    visited: Option<Timestamp>,
    is_inaccessible: bool,
}

impl Listed for Order {
    type Kind = kinds::WorkOrder;
    const REFRESH: Duration = Duration::from_secs(5);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let crew = record.text(work_order::ASSIGNED_TO);
        (!crew.is_empty()).then(|| Self {
            id: StopId::of(&format!("{} {}", record.name(), record.registered_at())),
            name: record.name(),
            crew: crew.to_owned(),
            title: record.title().to_owned(),
            device: in_words(record.text(work_order::DEVICE)),
            description: Description::of(record, work_order::DESCRIPTION),
            place: record.place(),
            due: record.time(work_order::EXPECTED_BY),
            status: record.variant(STATUS).to_owned(),
            is_requested: record
                .outranked
                .iter()
                .any(|it| it.attribute == STATUS.key.name && it.value == Some("open".into())),
            visited: record.time(VISITED_AT),
            is_inaccessible: record.is(INACCESSIBLE, true),
        })
    }
}

impl Order {
    /// The row's title, "job · street", and what that leaves out. Without a title, the description is the job.
    fn words(&self, description: &str, street: &str) -> (String, String) {
        let job = match description.char_indices().nth(JOB_CHARS) {
            _ if !self.title.is_empty() => self.title.clone(),
            Some((end, _)) => format!("{}…", &description[..end]),
            None => description.to_owned(),
        };
        let rest = if job == description { "" } else { description };
        if street.is_empty() {
            return (dotted(&[&job, &self.device]), rest.to_owned());
        }
        (dotted(&[&job, street]), dotted(&[&self.device, rest]))
    }

    /// `None` if it is not on the list of this crew.
    fn state(&self, crew: &str, now: Timestamp) -> Option<State> {
        let is_just_visited = self.visited.is_some_and(|time| now.duration_since(time) < SHOWN);
        match &*self.status {
            _ if !is_same_crew(crew, &self.crew) => None,
            "done" if is_just_visited && !self.is_inaccessible => Some(State::Done),
            status if is_closed(status) => None,
            _ if is_just_visited && self.is_inaccessible => Some(State::Inaccessible),
            _ => Some(State::Open),
        }
    }

    /// The values that a tap sets, or clears.
    fn changes(&self, crew: &str, tap: Tap, now: Timestamp) -> Result<Vec<Change>, Refusal> {
        let mark = if self.is_inaccessible { State::Inaccessible } else { State::Done };
        // The office may have reopened the order since the first attempt.
        if self.visited.map(Timestamp::as_second) == Some(tap.at.as_second()) && mark == tap.state {
            return Ok(Vec::new());
        }
        let state = self.state(crew, now).ok_or(Refusal::NotYours)?;
        if state == tap.state {
            return Ok(Vec::new());
        }
        let visited = if tap.state == State::Open { clear(VISITED_AT) } else { set_time(VISITED_AT, tap.at) };
        let mut changes = vec![visited, set(INACCESSIBLE, tap.state == State::Inaccessible)];
        if tap.state == State::Done {
            changes.push(set(STATUS, Status::Done));
        } else if state == State::Done {
            changes.push(if self.is_requested { clear(STATUS) } else { set(STATUS, Status::Open) });
        }
        Ok(changes)
    }
}

/// Those that are due first come first.
pub(super) async fn read(visit: &Visit, crew: &str) -> Result<Round, Problem> {
    let all = visit.city().all::<Order>().await?;
    let mut own: Vec<_> = all.iter().filter_map(|order| Some((order, order.state(crew, visit.now)?))).collect();
    own.sort_by_key(|(order, _)| order.due.unwrap_or(Timestamp::MAX));
    let streets = visit.streets().await;
    let kinds = visit.city().kinds().await?;
    let sentences = Sentences::without_twins(visit.language, &kinds, &visit.zone);
    let task = |(order, state): (&Order, State)| {
        let street = order.place.and_then(|place| streets.name_near(place)).unwrap_or_default();
        let (title, detail) = order.words(&order.description.shown(sentences), street);
        let due = order.due.map(|due| text!(visit, "portal-drivers-due", day = visit.day(due)));
        Task {
            id: order.id,
            title: if title.is_empty() { text!(visit, "portal-drivers-order") } else { title },
            detail: dotted(&[&detail, &due.unwrap_or_default()]),
            verb: text!(visit, "portal-drivers-order-done"),
            place: order.place,
            state,
            ..Task::default()
        }
    };
    let title = if crew.is_empty() { text!(visit, "portal-drivers-orders") } else { crew.to_owned() };
    Ok(Round { title, tasks: own.into_iter().map(task).collect(), ..Round::default() })
}

pub(super) async fn store(visit: &Visit, crew: &str, tap: Tap) -> Result<Result<(), Refusal>, Problem> {
    let all = visit.city().all::<Order>().await?;
    let name = all.iter().find(|order| order.id == tap.task).and_then(|order| DeviceName::from_short(&order.name).ok());
    let Some(name) = name else { return Ok(Err(Refusal::NotYours)) };
    let twin = visit.city().current_twin(&name).await?.unwrap_or_default();
    let order = Order::of(&twin).filter(|order| order.id == tap.task).ok_or(Refusal::NotYours);
    match order.and_then(|order| order.changes(crew, tap, visit.now)) {
        Ok(changes) if !changes.is_empty() => {
            if visit.city().patch_unchanged(&twin, changes).await? {
                Ok(Ok(()))
            } else {
                Err(Problem::Busy)
            }
        }
        unchanged => Ok(unchanged.map(drop)),
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::Value;

    use super::*;

    const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

    fn order(status: &str, visited: Option<Timestamp>) -> Order {
        Order { crew: "Hold Øst".to_owned(), status: status.to_owned(), visited, ..Order::default() }
    }

    fn new_status(order: &Order, crew: &str, state: State) -> Result<Option<Value>, Refusal> {
        let changes = order.changes(crew, Tap { task: order.id, state, at: NOW }, NOW)?;
        Ok(changes.into_iter().find(|(name, _)| *name == "status").map(|(_, value)| value))
    }

    #[test]
    fn a_row_names_the_job_and_then_the_street() {
        let order = Order { device: "Lamp 1".to_owned(), ..Order::default() };
        assert_eq!(order.words("Dark", "Kajen"), ("Dark · Kajen".to_owned(), "Lamp 1".to_owned()));
        let long = "ø".repeat(200);
        assert_eq!(order.words(&long, ""), ("ø".repeat(JOB_CHARS) + "… · Lamp 1", long));
    }

    #[test]
    fn a_crew_closes_only_its_own_orders() {
        assert_eq!(new_status(&order("open", None), "hold øst", State::Done), Ok(Some("done".into())));
        assert_eq!(new_status(&order("open", None), "hold øst", State::Inaccessible), Ok(None));
        for other in ["Hold Vest", ""] {
            assert_eq!(new_status(&order("open", None), other, State::Done), Err(Refusal::NotYours));
        }
    }

    #[test]
    fn a_crew_cannot_change_a_work_order_that_the_office_has_closed() {
        assert_eq!(new_status(&order("open", Some(NOW)), "Hold Øst", State::Done), Ok(None), "a repeat");
        assert_eq!(new_status(&order("done", None), "Hold Øst", State::Open), Err(Refusal::NotYours));
        assert_eq!(new_status(&order("dismissed", None), "Hold Øst", State::Done), Err(Refusal::NotYours));
    }

    #[test]
    fn an_undo_gives_an_order_back_to_its_service() {
        let done = order("done", Some(NOW));
        assert_eq!(new_status(&done, "Hold Øst", State::Open), Ok(Some("open".into())));
        assert_eq!(
            new_status(&Order { is_requested: true, ..done }, "Hold Øst", State::Open),
            Ok(Some(Value::default()))
        );
    }
}
