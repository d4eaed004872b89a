//! A round as a page and as GPX. The page has every task and every text, so its script needs no network.

use kvarter_conventions::Point;
use maud::{Html, html};

use super::round::{NextTour, Round, State, Task};
use super::route;
use crate::{Answer, Page, Visit, dotted, icon, rich_text, text, xml_text};

/// A bin from this level on is drawn as full.
const FULL_PERCENT: f64 = 85.0;

pub(super) async fn page(visit: &Visit, round: &Round, notices: &Html) -> Answer {
    let map = route::map(visit, round).await?;
    let previous_places = std::iter::once(None).chain(round.tasks.iter().map(|task| task.place));
    let page = Page::new(visit, &round.title).subtitle(visit.day(visit.now)).asset("drivers.css").asset("drivers.js");
    Ok(page.render(html! {
        p.notice.no-print id="offline" role="status" hidden {
            (icon("unplug"))
            span { (rich_text!(visit, "portal-drivers-offline", time = html! { time data-zone=[visit.zone.iana_name()] {} })) }
        }
        noscript { p.notice { (text!(visit, "portal-drivers-needs-scripts")) } }
        div id="warnings" aria-live="polite" { (notices) }
        div id="route" { (map) }
        section.no-print id="next" aria-live="polite" tabindex="-1" hidden {
            p.quiet id="lead" {}
            h2 {}
            div { p.quiet.grow id="detail" {} a.button { (icon("send")) (text!(visit, "portal-drivers-navigate")) } }
        }
        div id="round" data-version=(round.version(notices)) data-day=(visit.day(visit.now))
            data-next=(text!(visit, "portal-drivers-next")) {
            section id="finished" hidden[!round.tasks.is_empty()] { (finished(visit, round)) }
            @if let Some(next) = &round.next { (next_tour(visit, round, next)) }
            ol.rows id="ahead" {
                @for ((number, task), previous) in (round.earlier + 1..).zip(&round.tasks).zip(previous_places) {
                    (row(visit, round, number, task, previous))
                }
            }
            ol.rows id="behind" aria-label=(text!(visit, "portal-drivers-marked")) {}
        }
        section.tools.no-print {
            button id="print" type="button" { (icon("file-text")) (text!(visit, "portal-drivers-print")) }
            a.button href={ (visit.uri.path()) "/route.gpx" } download translate="no" { (icon("download")) "GPX" }
        }
        (actions(visit))
    }))
}

fn finished(visit: &Visit, round: &Round) -> Html {
    let heading = if !round.tasks.is_empty() || round.earlier > 0 {
        text!(visit, "portal-drivers-finished")
    } else if round.next.is_some() {
        text!(visit, "portal-drivers-not-begun")
    } else if round.is_tour {
        text!(visit, "portal-drivers-no-tour")
    } else {
        text!(visit, "portal-drivers-no-work")
    };
    html! {
        h2.big { (heading) }
        @if round.next.is_none() {
            p.quiet { (text!(visit, "portal-drivers-waiting")) }
        }
    }
}

/// It is folded while today's tour has open stops.
fn next_tour(visit: &Visit, round: &Round, tour: &NextTour) -> Html {
    let begin = text!(visit, "portal-drivers-next-tour", day = visit.day(tour.begin), time = visit.clock(tour.begin));
    let size =
        text!(visit, "portal-drivers-tour-size", bins = tour.bins, length = visit.language.number(tour.length_km, 1));
    let is_unfolded = round.tasks.iter().all(|task| task.state != State::Open);
    let status = if tour.tasks.is_empty() {
        text!(visit, "portal-drivers-tour-replaced")
    } else if tour.is_binding {
        text!(visit, "portal-drivers-tour-binding")
    } else {
        text!(visit, "portal-drivers-tour-forecast")
    };
    html! {
        details.no-print id="next-tour" open[is_unfolded] {
            summary { strong { (begin) } }
            p { (size) }
            p.quiet { (status) }
            ol.rows {
                @for task in &tour.tasks {
                    li {
                        span.grow { (task.title) span.quiet { (task.detail) } }
                        @if let Some(time) = task.time { span.quiet { (visit.clock(time)) } }
                    }
                }
            }
        }
    }
}

/// The subtitle while the task with this number is the next one.
fn progress(visit: &Visit, round: &Round, number: usize) -> String {
    let all = round.earlier + round.tasks.len();
    let count = if round.is_tour {
        text!(visit, "portal-drivers-stop-number", number = number, all = all)
    } else {
        text!(visit, "portal-drivers-job-number", number = number, all = all)
    };
    let end = round.end.map(|end| text!(visit, "portal-drivers-end", time = visit.clock(end)));
    dotted(&[&count, &end.unwrap_or_default()])
}

fn row(visit: &Visit, round: &Round, number: usize, task: &Task, previous: Option<Point>) -> Html {
    let level = task.level_percent.map(|level| text!(visit, "portal-drivers-level", level = level)).unwrap_or_default();
    let place = task.place.map(|at| format!("{:.5},{:.5}", at.latitude(), at.longitude()));
    let lead = previous.zip(task.place).map(|(from, to)| match from.distance_m(to) {
        metres @ ..995.0 => text!(visit, "portal-drivers-next-in-m", distance = (metres / 10.0).round() * 10.0),
        metres => text!(visit, "portal-drivers-next-in-km", distance = visit.language.number(metres / 1e3, 1)),
    });
    html! {
        li data-id=(task.id.0) data-number=(number) data-stored=(task.state.name()) data-verb=(task.verb) data-lead=[lead]
            data-place=[&place] data-detail=(dotted(&[&task.detail, &level])) data-progress=(progress(visit, round, number)) {
            button type="button" {
                span.number { (number) }
                span.grow {
                    span.title { (task.title) }
                    span.quiet.outcome {}
                    span.quiet.on-paper { (dotted(&[&task.detail, place.as_deref().unwrap_or_default()])) }
                }
                @if let Some(level) = task.level_percent {
                    meter.full[level >= FULL_PERCENT] max="100" value=(level) aria-hidden="true" {}
                    span.level { (text!(visit, "portal-drivers-percent", level = level)) }
                }
                @if let Some(time) = task.time { span.quiet { (visit.clock(time)) } }
            }
        }
    }
}

fn actions(visit: &Visit) -> Html {
    html! {
        div.actions id="actions" hidden data-unsent=(text!(visit, "portal-drivers-unsent")) {
            div id="refused" role="alert" hidden { p.alarm.grow {} button type="button" { (text!(visit, "portal-drivers-dismiss")) } }
            div id="last" hidden {
                p.quiet.grow role="status" {}
                button id="undo" type="button" { (icon("undo-2")) (text!(visit, "portal-drivers-undo")) }
            }
            button.primary id="done" type="button" { (icon("check")) span {} }
            button id="inaccessible" type="button" { (text!(visit, "portal-drivers-inaccessible")) }
        }
    }
}

/// GPX 1.1 with the open tasks, as waypoints and as a route.
pub(super) fn gpx(round: &Round) -> String {
    let points = |element: &str| -> String {
        let open = (round.earlier + 1..).zip(&round.tasks).filter(|(_, task)| task.state == State::Open);
        let point = |(number, task): (usize, &Task)| {
            let place = format!(r#"lat="{:.6}" lon="{:.6}""#, task.place?.latitude(), task.place?.longitude());
            let [name, detail] = [&task.title, &task.detail].map(|text| xml_text(text));
            Some(format!("<{element} {place}><name>{number} {name}</name><desc>{detail}</desc></{element}>\n"))
        };
        open.filter_map(point).collect()
    };
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <gpx version=\"1.1\" creator=\"Kvarter\" xmlns=\"http://www.topografix.com/GPX/1/1\">\n\
         {}<rte><name>{}</name>\n{}</rte>\n</gpx>\n",
        points("wpt"),
        xml_text(&round.title),
        points("rtept")
    )
}
