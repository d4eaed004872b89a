//! `/stops`: finds a stop, and shows its next departures with the warnings for its place. `board` computes them.
//! `realtime` publishes the same for other systems.

mod board;
mod entities;
mod realtime;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use axum::Router;
use axum::extract::Path;
use axum::routing::get;
use jiff::Timestamp;
use kvarter_api::Warning;
use kvarter_api::v1::{Kind, Point, Priority, Twin};
use kvarter_control::Mode;
use kvarter_conventions::{district_of_short, name_part};
use kvarter_records::Record;
use kvarter_records::kinds::bus_stop::ARRIVALS;
use kvarter_records::kinds::{self, BusStop, public_transport};
use kvarter_routing::Omission;
use maud::{Html, html};

use self::board::{Bus, Departure, Line, Prediction, SILENT_MAX_S, Timetable};
pub(crate) use self::realtime::Editions;
use crate::search::Search;
use crate::warnings::notice;
use crate::{Answer, Entry, Listed, Module, Page, Problem, Visit, icon, text};

pub(crate) const MODULE: Module = Module {
    routes: || {
        Router::new()
            .route("/stops", get(find))
            .route("/stops/{district}/{stop}", get(show))
            .route("/gtfs-realtime/{district}/{file}", get(realtime::feed))
    },
    entry: Some(Entry { path: "/stops", icon: "bus", title: "portal-departures-title" }),
    assets: &[("boards.css", include_str!("../web/boards.css"))],
};

/// A bus that deviates by less is on time, as on the staff's page.
const LATE_S: i64 = 120;

struct Stop {
    name: String,
    /// Its GTFS `stop_id`.
    id: Option<String>,
    title: String,
    /// The title as searches compare it.
    key: String,
    place: Option<Point>,
    predictions: Vec<Prediction>,
}

/// The time of the latest report that the service `public_transport` has used.
struct Predicted(Timestamp);

impl Predicted {
    fn is_current(&self, now_s: i64) -> bool {
        now_s - self.0.as_second() <= SILENT_MAX_S
    }
}

impl Listed for Stop {
    type Kind = BusStop;
    const REFRESH: Duration = Duration::from_secs(5);

    fn read(stop: &Record<'_, Self::Kind>) -> Option<Self> {
        let title = stop.heading();
        Some(Self {
            name: stop.name(),
            id: entities::stop_id(stop),
            key: name_part(&title),
            title,
            place: stop.device.as_ref()?.location,
            predictions: Vec::new(),
        })
    }

    fn with_rows(self, twin: &Twin, kind: Option<&Kind>) -> Option<Self> {
        let name = ARRIVALS.key.name;
        let stored = kind.and_then(|kind| kind.attributes.iter().find(|it| it.name == name));
        // What a sign reports, and what stays after the service has released the stop, may be old.
        let arrivals = twin.desired.iter().find(|it| it.attribute == name && it.priority() != Priority::Default);
        let predictions = arrivals.and_then(|it| Some(Prediction::decode(it.value.as_ref()?, stored)));
        Some(Self { predictions: predictions.unwrap_or_default(), ..self })
    }
}

impl Listed for Predicted {
    type Kind = kinds::PublicTransport;
    const REFRESH: Duration = Duration::from_secs(10);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let is_automatic = Twin::value(record, Mode::ATTRIBUTE)?.text() == Some(Mode::Automatic.name());
        is_automatic.then_some(Self(record.time(public_transport::OBSERVED_AT)?))
    }
}

impl Listed for Warning {
    type Kind = kinds::Warning;
    const REFRESH: Duration = Duration::from_secs(5);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        Self::of(record)
    }
}

async fn find(visit: Visit) -> Answer {
    let stops = visit.city().all::<Stop>().await?;
    let timetables = visit.city().all::<Timetable>().await?;
    let search = Search::new(&visit, stops.iter(), |stop| &stop.key)?;
    // The two sides of a street have the same title.
    let mut directions: BTreeMap<&str, BTreeSet<String>> =
        search.found.iter().map(|it| (&*it.name, [].into())).collect();
    for Timetable { pattern, .. } in timetables.iter() {
        for (index, stop) in pattern.stops.iter().enumerate().filter(|(index, _)| board::departs(pattern, *index)) {
            if let Some(lines) = directions.get_mut(&**stop) {
                lines.insert(format!("{} {}", pattern.line, pattern.head_sign(index)));
            }
        }
    }
    Ok(Page::new(&visit, text!(visit, "portal-departures-title")).asset("boards.css").render(html! {
        (search.form(&text!(visit, "portal-departures-search")))
        ul.rows {
            @for stop in &search.found {
                li { a href={ "/stops/" (stop.name) } {
                    div.grow {
                        strong { (stop.title) }
                        p.quiet { (Vec::from_iter(directions[&*stop.name].iter().cloned()).join(" · ")) }
                    }
                    (icon("chevron-right"))
                } }
            }
        }
        (search.remark())
    }))
}

async fn show(visit: Visit, Path((district, stop)): Path<(String, String)>) -> Answer {
    let name = format!("{district}/{stop}");
    let city = visit.city();
    let (stops, timetables, lines, buses, service, warnings) = futures::try_join!(
        city.all::<Stop>(),
        city.all::<Timetable>(),
        Box::pin(city.all::<Line>()),
        city.all::<Bus>(),
        city.all::<Predicted>(),
        city.all::<Warning>()
    )?;
    let stop = stops.iter().find(|stop| stop.name == name).ok_or(Problem::NotFound)?;
    let now_s = visit.now.as_second();
    let is_predicting = service.iter().any(|it| it.is_current(now_s));
    let predictions = if is_predicting { &stop.predictions[..] } else { &[] };
    let cancellations = board::cancellations(&lines);
    let departures = board::departures(&name, &timetables, &cancellations, predictions, &buses, now_s);
    let mut warnings = Warning::in_force(&warnings, now_s);
    warnings.retain(|warning| warning.covers(district_of_short(&name), stop.place));
    let subtitle = text!(visit, "portal-departures-updated", time = visit.clock(stops.read_at));
    let page = Page::new(&visit, &stop.title).subtitle(subtitle).read_at(stops.read_at).read_at(buses.read_at);
    Ok(page.live().asset("boards.css").render(html! {
        section hidden[warnings.is_empty()] { @for warning in &warnings { (notice(&visit, warning)) } }
        ol.rows { @for departure in &departures { (row(&visit, departure)) } }
        section {
            @if departures.is_empty() { p { (text!(visit, "portal-departures-none")) } }
            a.button href="/stops" { (icon("search")) (text!(visit, "portal-departures-other-stop")) }
        }
    }))
}

fn row(visit: &Visit, departure: &Departure<'_>) -> Html {
    let planned = Timestamp::from_second(departure.planned_s).unwrap_or_default();
    let is_tomorrow = planned > visit.now && !visit.is_today(planned);
    if let Some(omission) = departure.omission {
        return cancelled_row(visit, departure, omission, planned, is_tomorrow);
    }
    let timetable = if is_tomorrow {
        text!(visit, "portal-departures-tomorrow")
    } else if departure.is_overdue(visit.now.as_second()) {
        text!(visit, "portal-departures-overdue")
    } else {
        text!(visit, "portal-departures-timetable")
    };
    let is_live = departure.expected_s.is_some();
    html! {
        li {
            span.badge { (departure.line) }
            div.grow {
                strong { (departure.destination) }
                @if let Some(at_s) = departure.expected_s { (punctuality(visit, at_s - departure.planned_s)) }
                p.quiet.lasting[is_live] { (timetable) }
            }
            @if let Some(at_s) = departure.expected_s {
                @let minutes = (at_s - visit.now.as_second()) / 60;
                span.big.current {
                    @if minutes > 0 { (text!(visit, "portal-departures-in-minutes", minutes = minutes)) }
                    @else { (text!(visit, "portal-departures-now")) }
                }
            }
            span.big.lasting[is_live] { (visit.clock(planned)) }
        }
    }
}

fn cancelled_row(
    visit: &Visit,
    departure: &Departure<'_>,
    omission: &Omission,
    planned: Timestamp,
    is_tomorrow: bool,
) -> Html {
    let cause = match omission {
        Omission::Stops(_) => text!(visit, "portal-departures-skips"),
        Omission::Cancelled | Omission::Deleted => text!(visit, "portal-departures-cancelled"),
    };
    html! {
        li {
            span.badge { (departure.line) }
            div.grow {
                strong { (departure.destination) }
                p.quiet.warning { (cause) }
                @if is_tomorrow { p.quiet { (text!(visit, "portal-departures-tomorrow")) } }
            }
            s.big { (visit.clock(planned)) }
        }
    }
}

fn punctuality(visit: &Visit, delay_s: i64) -> Html {
    let minutes = (delay_s.abs() + 30) / 60;
    let (tone, text) = match delay_s {
        _ if delay_s.abs() < LATE_S => ("good", text!(visit, "portal-departures-on-time")),
        ..0 => ("warning", text!(visit, "portal-departures-early", minutes = minutes)),
        _ => ("warning", text!(visit, "portal-departures-late", minutes = minutes)),
    };
    html! { p.quiet.current.(tone) { (text) } }
}
