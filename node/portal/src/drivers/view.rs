//! A round as a page and as GPX. The page has every task and every text, so its script needs no network.

use kvarter_conventions::Point;
use maud::{Markup, html};

use super::round::{NextTour, Round, State, Task, dotted};
use super::route;
use crate::{Answer, Page, Visit, icon, say, xml_text};

/// A bin from this level on is drawn as full.
const FULL_PERCENT: f64 = 85.0;

pub(super) async fn page(visit: &Visit, round: &Round, notices: &Markup) -> Answer {
    let map = route::map(visit, round).await?;
    let end = round.end.map(|end| visit.clock(end)).map(|end| say!(visit, "done about {end}", "færdig ca. {end}"));
    let progress = if round.is_tour {
        visit.pick("Stop # of #", "Stop # af #")
    } else {
        visit.pick("Job # of #", "Opgave # af #")
    };
    let previous_places = std::iter::once(None).chain(round.tasks.iter().map(|task| task.place));
    let page = Page::new(visit, &round.title).subtitle(visit.day(visit.now)).asset("drivers.css").asset("drivers.js");
    Ok(page.render(html! {
        p.notice.no-print id="offline" role="status" hidden {
            (icon("unplug"))
            span {
                (visit.pick("No connection. Go on: your taps are sent later. Last updated ", "Ingen forbindelse. Fortsæt bare: dine tryk sendes senere. Senest opdateret "))
                time data-zone=[visit.zone.iana_name()] {}
            }
        }
        noscript { p.notice { (visit.pick("Switch JavaScript on to mark stops.", "Slå JavaScript til for at markere stop.")) } }
        div id="warnings" aria-live="polite" { (notices) }
        div id="route" { (map) }
        section.no-print id="next" aria-live="polite" tabindex="-1" hidden {
            p.quiet id="lead" {}
            h2 {}
            div { p.quiet.grow id="detail" {} a.button { (icon("send")) (visit.pick("Navigate", "Vis vej")) } }
        }
        div id="round" data-version=(round.version(notices)) data-progress=(dotted(&[progress, &end.unwrap_or_default()]))
            data-day=(visit.day(visit.now)) data-next=(visit.pick("Next", "Næste")) {
            section id="finished" hidden[!round.tasks.is_empty()] { (finished(visit, round)) }
            ol.rows id="ahead" {
                @for ((number, task), previous) in (round.earlier + 1..).zip(&round.tasks).zip(previous_places) {
                    (row(visit, number, task, previous))
                }
            }
            ol.rows id="behind" aria-label=(visit.pick("Marked", "Markeret")) {}
        }
        section.tools.no-print {
            button id="print" type="button" { (icon("file-text")) (visit.pick("Print", "Udskriv")) }
            a.button href={ (visit.uri.path()) "/route.gpx" } download { (icon("download")) "GPX" }
        }
        (actions(visit))
    }))
}

fn finished(visit: &Visit, round: &Round) -> Markup {
    let heading = if !round.tasks.is_empty() || round.earlier > 0 {
        visit.pick("Nothing is left", "Der er ikke mere")
    } else if round.next.is_some() {
        visit.pick("Your tour has not begun", "Din tur er ikke begyndt")
    } else if round.is_tour {
        visit.pick("No tour right now", "Ingen tur lige nu")
    } else {
        visit.pick("No work right now", "Ingen opgaver lige nu")
    };
    html! {
        h2.big { (heading) }
        @if let Some(next) = &round.next {
            (next_tour(visit, next))
        } @else {
            p.quiet { (visit.pick("New work appears here by itself.", "Nye opgaver vises her af sig selv.")) }
        }
    }
}

fn next_tour(visit: &Visit, tour: &NextTour) -> Markup {
    let day = visit.day(tour.begin);
    let clock = visit.clock(tour.begin);
    let begin = say!(visit, "Next tour: {day} at {clock}", "Næste tur: {day} kl. {clock}");
    let bins = match tour.bins {
        1 => visit.pick("1 bin", "1 beholder").to_owned(),
        count => say!(visit, "{count} bins", "{count} beholdere"),
    };
    let length = format!("{:.1} km", tour.length_km).replace('.', visit.pick(".", ","));
    let stops = if tour.is_binding {
        visit.pick("Its stops appear here on that day.", "Stoppene vises her på dagen.")
    } else {
        visit.pick(
            "This is a forecast. The stops come when the shift begins.",
            "Dette er en prognose. Stoppene kommer, når vagten begynder.",
        )
    };
    html! {
        p id="next-tour" { strong { (begin) } br; (dotted(&[&bins, &length])) }
        p.quiet { (stops) }
    }
}

fn row(visit: &Visit, number: usize, task: &Task, previous: Option<Point>) -> Markup {
    let level = task.level_percent.map(|level| say!(visit, "{level} % full", "{level} % fuld")).unwrap_or_default();
    let place = task.place.map(|at| format!("{:.5},{:.5}", at.latitude(), at.longitude()));
    let distance = previous.zip(task.place).map(|(from, to)| match from.distance_m(to) {
        metres @ ..995.0 => format!("{:.0} m", (metres / 10.0).round() * 10.0),
        metres => format!("{:.1} km", metres / 1e3).replace('.', visit.pick(".", ",")),
    });
    html! {
        li data-id=(task.id.0) data-number=(number) data-stored=(task.state.name()) data-verb=(task.verb) data-distance=[distance]
            data-place=[&place] data-detail=(dotted(&[&task.detail, &level])) {
            button type="button" {
                span.number { (number) }
                span.grow {
                    span.title { (task.title) }
                    span.quiet.outcome {}
                    span.quiet.on-paper { (dotted(&[&task.detail, place.as_deref().unwrap_or_default()])) }
                }
                @if let Some(level) = task.level_percent {
                    meter.full[level >= FULL_PERCENT] max="100" value=(level) aria-hidden="true" {}
                    span.level { (level) " %" }
                }
                @if let Some(time) = task.time { span.quiet { (visit.clock(time)) } }
            }
        }
    }
}

fn actions(visit: &Visit) -> Markup {
    html! {
        div.actions id="actions" hidden data-unsent=(visit.pick("not sent yet", "ikke sendt endnu")) {
            div id="refused" role="alert" hidden { p.alarm.grow {} button type="button" { "OK" } }
            div id="last" hidden {
                p.quiet.grow role="status" {}
                button id="undo" type="button" { (icon("undo-2")) (visit.pick("Undo", "Fortryd")) }
            }
            button.primary id="done" type="button" { (icon("check")) span {} }
            button id="inaccessible" type="button" { (visit.pick("Cannot get to it", "Kan ikke komme til")) }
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
