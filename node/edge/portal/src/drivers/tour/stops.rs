//! Reads the stops of a vehicle: from its binding sheet of today, or else from the record of its dispatched tour.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::{Timestamp, ZonedDateTime};
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Twin, Value, value};
use kvarter_conventions::short;
use kvarter_records::conversion::value::point_from_public;
use kvarter_records::kinds::{self, FleetVehicle, fleet_vehicle, job, tour, waste_container};
use kvarter_records::sentences::Sentences;
use kvarter_records::{Record, plan};
use kvarter_routing::{Action, Stop, StopId};

use super::{Plan, record_of, stable_name};
use crate::drivers::round::{Description, NextTour, Round, State, Task};
use crate::{Listed, Problem, Visit, dotted, in_words, text};

struct Bin {
    name: String,
    title: String,
    level_percent: Option<f64>,
    /// Only if it is on a planned tour.
    twin: Option<Box<Twin>>,
}

struct Job {
    name: String,
    title: String,
    description: Description,
}

impl Listed for Bin {
    type Kind = kinds::WasteContainer;
    const REFRESH: Duration = Duration::from_secs(30);

    fn read(bin: &Record<'_, Self::Kind>) -> Option<Self> {
        let level = bin.current(waste_container::FILLING_LEVEL).and_then(Value::number);
        Some(Self {
            name: bin.name(),
            title: title_of(bin.device.as_ref()?),
            level_percent: level.map(|level| (level * 100.0).round()),
            twin: (bin.text(waste_container::PLANNED_EMPTYINGS).len() > "[]".len()).then(|| Box::new(Twin::clone(bin))),
        })
    }
}

impl Listed for Job {
    type Kind = kinds::Job;
    const REFRESH: Duration = Duration::from_secs(5);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let description = Description::of(record, job::DESCRIPTION);
        Some(Self { name: record.name(), title: record.title().to_owned(), description })
    }
}

pub(super) async fn read(visit: &Visit, name: &DeviceName) -> Result<Plan, Problem> {
    let vehicle = visit.city().twin(name).await?;
    let vehicle = &Record::<FleetVehicle>::of(vehicle.as_ref().ok_or(Problem::NotFound)?);
    let position = match vehicle.current(fleet_vehicle::LOCATION).and_then(|value| value.kind.as_ref()) {
        Some(value::Kind::Point(at)) => point_from_public(at),
        _ => None,
    };
    let mut round = Round { title: vehicle.heading(), is_tour: true, position, ..Round::default() };
    let is_sheet = add_sheet(visit, vehicle, &mut round).await?;
    let stable_name = stable_name(vehicle);
    if !is_sheet && let Some(record) = visit.city().twin(&record_of("tour", &stable_name)?).await?.as_ref() {
        add_dispatched(visit, vehicle, record, &mut round).await?;
    }
    Ok(Plan { round, is_sheet, vehicle: stable_name })
}

/// The first tour with stops that has yet to begin, apart from today's sheet. Advice is no tour for a driver.
fn next_tour<'t>(tours: &'t mut [plan::Tour], now: &ZonedDateTime) -> Option<&'t mut plan::Tour> {
    let is_next = |tour: &plan::Tour| match tour.status.as_str() {
        "binding" => tour.begin.date() > now.date(),
        "forecast" => tour.begin > *now,
        _ => false,
    };
    tours.iter_mut().find(|tour| is_next(tour) && tour.bins > 0)
}

/// Adds its sheet of today and its next tour. Returns whether it has such a sheet.
async fn add_sheet(visit: &Visit, truck: &Twin, round: &mut Round) -> Result<bool, Problem> {
    let kinds = visit.city().kinds().await?;
    let attribute = |key| kinds.stored(key).ok_or(Problem::Unavailable);
    let mut tours =
        plan::read_tours(std::slice::from_ref(truck), attribute(fleet_vehicle::PLANNED_TOURS.key)?, &visit.zone);
    if let Some(tour) = next_tour(&mut tours, &visit.now.to_zoned_datetime(visit.zone.clone())) {
        let tasks = planned_tasks(visit, tour).await?.unwrap_or_default();
        let is_binding = tour.status == "binding";
        let begin = tour.begin.timestamp();
        round.next = Some(NextTour { begin, bins: tour.bins, length_km: tour.length_km, is_binding, tasks });
    }
    tours.retain(|tour| tour.status == "binding" && visit.is_today(tour.begin.timestamp()));
    let Some(sheet) = tours.first_mut() else { return Ok(false) };
    round.end = Some(sheet.end.timestamp());
    round.tasks = planned_tasks(visit, sheet).await?.ok_or(Problem::Unavailable)?;
    Ok(true)
}

/// `None` while the tour is being replaced.
async fn planned_tasks(visit: &Visit, tour: &mut plan::Tour) -> Result<Option<Vec<Task>>, Problem> {
    let kinds = visit.city().kinds().await?;
    let attribute = |key| kinds.stored(key).ok_or(Problem::Unavailable);
    let bins = visit.city().all::<Bin>().await?;
    let stable_names: BTreeMap<&str, String> =
        bins.iter().filter_map(|bin| Some((&*bin.name, stable_name(bin.twin.as_deref()?)))).collect();
    let bins = bins.iter().filter_map(|bin| bin.twin.as_deref());
    let emptyings = attribute(waste_container::PLANNED_EMPTYINGS.key)?;
    if plan::add_stops(std::slice::from_mut(tour), bins, emptyings, &visit.zone).is_err() {
        return Ok(None);
    }
    let waste_kinds = &attribute(waste_container::STORED_WASTE_KIND.key)?.value_titles;
    let mut tasks = Vec::new();
    for stop in &tour.stops {
        let name = short(&stop.device.name);
        let time = stop.time.timestamp();
        let mut task = Task {
            id: StopId::on_sheet(stable_names.get(&*name).unwrap_or(&name), time.as_second()),
            place: stop.device.location.as_ref().and_then(point_from_public),
            // As on the printed sheet.
            time: time.round(jiff::Unit::Minute).ok(),
            level_percent: stop.level_percent,
            ..task_for(visit, if stop.is_unloading { Action::Unload } else { Action::Empty })
        };
        if let Some(bin) = stop.bin() {
            let waste = waste_kinds.get(&stop.waste_kind).and_then(|it| visit.language.translated(&it.title));
            task.title = title_of(bin);
            task.detail = waste.map(str::to_owned).unwrap_or_default();
            task.subject = name;
        }
        tasks.push(task);
    }
    Ok(Some(tasks))
}

async fn add_dispatched(visit: &Visit, vehicle: &Twin, record: &Twin, round: &mut Round) -> Result<(), Problem> {
    let record = Record::of(record);
    round.end = record.time(tour::EXPECTED_BY).filter(|end| visit.is_today(*end));
    let is_current = match record.get(tour::STATUS) {
        Some(tour::Status::Underway) => true,
        Some(tour::Status::Done) => round.end.is_some(),
        _ => false,
    };
    let present = vehicle.device.iter().map(|device| &device.name);
    let mut names = present.chain(vehicle.former_names.iter().map(|former| &former.name));
    if !is_current || !names.any(|name| short(name) == record.text(tour::ASSIGNED_TO)) {
        return Ok(());
    }
    let served: BTreeSet<StopId> = serde_json::from_str(record.text(tour::SERVED_STOPS)).unwrap_or_default();
    let bins = visit.city().all::<Bin>().await?;
    let bins: BTreeMap<&str, &Bin> = bins.iter().map(|bin| (&*bin.name, bin)).collect();
    let jobs = visit.city().all::<Job>().await?;
    let streets = visit.streets().await;
    let kinds = visit.city().kinds().await?;
    let sentences = Sentences::without_twins(visit.language, &kinds, &visit.zone);
    for stop in Stop::decode(record.text(tour::STOPS)).unwrap_or_default() {
        let mut task = task_for(visit, stop.action);
        if let Some(bin) = bins.get(&*stop.subject) {
            task.title.clone_from(&bin.title);
            task.level_percent = bin.level_percent;
        } else if let Some(job) = jobs.iter().find(|job| job.name == stop.subject) {
            let count = stop.quantity;
            let pieces = if count > 1 { text!(visit, "portal-drivers-pieces", count = count) } else { String::new() };
            let goods = dotted(&[&job.title, &job.description.shown(sentences)]);
            // The driver has to tell the goods apart.
            let goods = if goods.is_empty() { in_words(&job.name) } else { goods };
            task.title = dotted(&[&task.title, streets.name_near(stop.place).unwrap_or(&job.title)]);
            task.detail = dotted(&[&goods, &pieces]);
        }
        if let Ok(earliest) = Timestamp::from_second(stop.not_before_s)
            && earliest > visit.now
        {
            let moment = visit.moment(earliest);
            task.detail = dotted(&[&task.detail, &text!(visit, "portal-drivers-not-before", moment = moment)]);
        }
        let state = if served.contains(&stop.id) { State::Done } else { State::Open };
        round.tasks.push(Task { id: stop.id, subject: stop.subject, place: Some(stop.place), state, ..task });
    }
    Ok(())
}

fn task_for(visit: &Visit, action: Action) -> Task {
    let [title, verb] = match action {
        Action::Empty => [text!(visit, "portal-drivers-empty"), text!(visit, "portal-drivers-empty-done")],
        Action::Unload => [text!(visit, "portal-drivers-unload"), text!(visit, "portal-drivers-unload-done")],
        Action::PickUp => [text!(visit, "portal-drivers-pick-up"), text!(visit, "portal-drivers-pick-up-done")],
        Action::Deliver => [text!(visit, "portal-drivers-deliver"), text!(visit, "portal-drivers-deliver-done")],
        Action::Wait => [text!(visit, "portal-drivers-wait"), text!(visit, "portal-drivers-wait-done")],
    };
    Task { title, verb, ..Task::default() }
}

/// Many bins share a street, so one without a title also has its name.
fn title_of(bin: &Device) -> String {
    if bin.title().is_empty() { dotted(&[plan::address(bin), &in_words(&bin.name)]) } else { bin.title().to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(day: u8, hour: u8) -> ZonedDateTime {
        format!("2027-01-{day:02}T{hour:02}:00[UTC]").parse().unwrap()
    }

    #[test]
    fn the_next_tour_is_the_first_later_one_with_stops_that_is_no_advice() {
        let tour = |day, bins, status: &str| plan::Tour {
            truck: Device::default(),
            begin: at(day, 6),
            end: at(day, 8),
            planned: at(4, 0),
            bins,
            length_km: 2.5,
            status: status.to_owned(),
            stops: Vec::new(),
        };
        let cases = [
            ([tour(5, 3, "binding"), tour(8, 2, "binding")], Some(8)),
            ([tour(5, 3, "forecast"), tour(6, 2, "forecast")], Some(5)),
            ([tour(5, 3, "binding"), tour(6, 0, "binding")], None),
            ([tour(5, 3, "advice"), tour(6, 2, "advice")], None),
        ];
        for (mut tours, day) in cases {
            let begin = next_tour(&mut tours, &at(5, 1)).map(|next| next.begin.timestamp());
            assert_eq!(begin, day.map(|day| at(day, 6).timestamp()));
        }
    }
}
