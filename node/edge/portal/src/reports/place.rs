//! Step 2: where it is, and whether the town knows of it. Each move of the pin is a link, so no script is needed.
//!
//! The query has `at` (latitude,longitude), `width` of the map in metres, a search `q`, and from the script `move`: how
//! far to move the pin, in units of the picture.

use axum::extract::Path;
use kvarter_conventions::Point;
use maud::{Html, html};

use super::catalog::Catalog;
use super::known::{self, Fault, Known};
use super::record::Report;
use crate::home::District;
use crate::map::{Bounds, Streets, View};
use crate::{Answer, Map, Mark, Problem, Tone, Visit, icon, text};

const WIDTH_M: f64 = 400.0;
/// How far an arrow moves the pin, in units of the picture.
const ARROW_STEP: f64 = 20.0;
const STREETS_SHOWN: usize = 8;

pub(super) async fn page(visit: Visit, Path(category): Path<String>) -> Answer {
    let city = visit.city();
    let (catalog, reports, faults) =
        tokio::try_join!(Catalog::read(city, visit.language), city.all::<Report>(), city.all::<Fault>())?;
    catalog.check_offered(&category)?;
    let streets = visit.streets().await;
    let found = streets.search(visit.query.text("q"));
    let chosen = chosen_view(&visit, &found)?;
    let pin = chosen.map(|view| view.centre);
    let is_visible = |fault: &&Fault| {
        catalog.has_devices_of(&category, &fault.kind) && catalog.fault(&fault.kind, &fault.rule).is_some()
    };
    let known =
        pin.map(|pin| known::nearest(pin, &category, &reports, faults.iter().filter(is_visible))).unwrap_or_default();
    let map = picker(&visit, &streets, chosen, &known).await;
    let street = pin.and_then(|pin| streets.name_near(pin)).unwrap_or_default();
    let page = super::step(&visit, 2, &[catalog.title(&category), street]).read_at(reports.read_at);
    Ok(page.asset("report-place.js").render(html! {
        (map)
        @if !known.is_empty() {
            section {
                h2 { (text!(visit, "portal-place-known")) }
                @for (number, known) in (1..).zip(&known) { (known.card(&visit, &catalog, &category, number)) }
            }
        }
        (search(&visit, &found, pin.is_some(), streets.has_names()))
        div.actions {
            @if let Some(pin) = pin {
                a.button.primary[known.is_empty()] href=(details_path(&category, pin)) {
                    @if known.is_empty() { (text!(visit, "portal-place-confirm")) }
                    @else { (text!(visit, "portal-place-another")) }
                }
            } @else {
                a.button href={ "/report/" (category) "/details" } {
                    (text!(visit, "portal-place-in-words"))
                }
            }
        }
    }))
}

/// The map and the search alone, and the chosen place. The page needs `report.css` and `report-place.js`.
pub(crate) async fn chooser(visit: &Visit) -> Result<(Html, Option<Point>), Problem> {
    let streets = visit.streets().await;
    let found = streets.search(visit.query.text("q"));
    let chosen = chosen_view(visit, &found)?;
    let map = picker(visit, &streets, chosen, &[]).await;
    let search = search(visit, &found, chosen.is_some(), streets.has_names());
    Ok((html! { (map) (search) }, chosen.map(|view| view.centre)))
}

pub(super) fn details_path(category: &str, place: Point) -> String {
    format!("/report/{category}/details?at={}", coordinates(place))
}

pub(crate) fn coordinates(place: Point) -> String {
    format!("{:.6},{:.6}", place.latitude(), place.longitude())
}

fn query(view: View) -> String {
    format!("?at={}&width={:.0}", coordinates(view.centre), view.width_m)
}

/// Two numbers, with decimal points or decimal commas.
fn pair(text: &str) -> Option<[f64; 2]> {
    let (first, second) = text.split_once([' ', ';']).or_else(|| text.split_once(','))?;
    let number = |text: &str| text.trim_matches([' ', ',']).replace(',', ".").parse().ok();
    Some([number(first)?, number(second)?])
}

fn point(text: &str) -> Option<Point> {
    let [latitude, longitude] = pair(text)?;
    Point::from_degrees(latitude, longitude).filter(|point| point.is_on_earth())
}

/// The place in the query, if it has one.
pub(crate) fn given(visit: &Visit) -> Result<Option<Point>, Problem> {
    let invalid = || Problem::Invalid(text!(visit, "portal-place-invalid"));
    visit.query.get("at").map(|text| point(text).ok_or_else(invalid)).transpose()
}

/// The view with the pin in its centre.
fn chosen_view(visit: &Visit, found: &[(&str, Point)]) -> Result<Option<View>, Problem> {
    let searched = if let [(_, only)] = found { Some(*only) } else { point(visit.query.text("q")) };
    let Some(centre) = given(visit)?.or(searched) else { return Ok(None) };
    let view = View::new(centre, visit.query.text("width").parse::<u32>().map_or(WIDTH_M, f64::from));
    let Some(offset) = pair(visit.query.text("move")) else { return Ok(Some(view)) };
    // A finger is too coarse for a wide view, so each move also comes closer.
    Ok(Some(View::new(view.place_at(offset), (view.width_m / 3.0).max(WIDTH_M).min(view.width_m))))
}

/// The whole town, if anything says where it is.
async fn overview(visit: &Visit, streets: &Streets) -> Option<View> {
    if let Some(bounds) = streets.bounds() {
        return Some(View::fitting(bounds));
    }
    let districts = visit.city().all::<District>().await.ok()?;
    Bounds::of(districts.iter().filter_map(|district| district.place)).map(View::fitting)
}

async fn picker(visit: &Visit, streets: &Streets, chosen: Option<View>, known: &[Known<'_>]) -> Html {
    let pin = chosen.map(|view| view.centre);
    let view = if chosen.is_some() { chosen } else { overview(visit, streets).await };
    let Some(view) = view else { return html! {} };
    let mut map = Map::around(view.centre, view.width_m);
    for (index, known) in known.iter().enumerate().rev() {
        map = map.mark(known.place, Mark::Number(index + 1), Tone::Warning);
    }
    if let Some(pin) = pin {
        map = map.mark(pin, Mark::Icon("map-pin"), Tone::Accent);
    }
    let map = map.render(visit, &text!(visit, "portal-place-map")).await;
    let moved = |offset| View::new(view.place_at(offset), view.width_m);
    let zoomed = |factor: f64| View::new(view.centre, view.width_m * factor);
    let controls = [
        ("west", "arrow-right", moved([-ARROW_STEP, 0.0]), text!(visit, "portal-place-west")),
        ("north", "arrow-right", moved([0.0, -ARROW_STEP]), text!(visit, "portal-place-north")),
        ("south", "arrow-right", moved([0.0, ARROW_STEP]), text!(visit, "portal-place-south")),
        ("east", "arrow-right", moved([ARROW_STEP, 0.0]), text!(visit, "portal-place-east")),
        ("closer", "plus", zoomed(0.5), text!(visit, "portal-place-zoom-in")),
        ("wider", "minus", zoomed(2.0), text!(visit, "portal-place-zoom-out")),
    ];
    html! {
        div.picker data-query=(query(view)) {
            (map)
            div.controls {
                @for (id, name, view, label) in controls { a id=(id) href=(query(view)) aria-label=(label) { (icon(name)) } }
            }
        }
    }
}

fn search(visit: &Visit, found: &[(&str, Point)], has_pin: bool, has_streets: bool) -> Html {
    let typed = visit.query.text("q");
    let more = found.len().saturating_sub(STREETS_SHOWN);
    html! {
        section {
            @if has_pin { p.quiet { (text!(visit, "portal-place-hint")) } }
            @else { h2 { (text!(visit, "portal-place-question")) } }
            button.primary[!has_pin] id="locate" type="button" hidden {
                (icon("map-pin")) (text!(visit, "portal-place-locate"))
            }
            p.notice id="no-position" role="alert" hidden { (icon("triangle-alert")) (text!(visit, "portal-place-no-position")) }
            form.search {
                label {
                    @if has_streets { (text!(visit, "portal-place-street")) }
                    @else { (text!(visit, "portal-place-coordinates")) }
                    input type="search" name="q" value=(typed) required;
                }
                button { (text!(visit, "portal-find")) }
            }
            @if !typed.is_empty() && found.is_empty() && !has_pin {
                p role="alert" { (text!(visit, "portal-place-not-found")) }
            }
        }
        @if found.len() > 1 {
            ul.rows {
                @for (name, place) in found.iter().take(STREETS_SHOWN) {
                    li { a href=(query(View::new(*place, WIDTH_M))) { span.grow { (name) } (icon("chevron-right")) } }
                }
                @if more > 0 { li.quiet { (text!(visit, "portal-place-more", more = more)) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn coordinates_are_read_as_maps_and_people_write_them() {
        for typed in ["56.15,10.21", "56.15, 10.21", "56,15 10,21", "56,15; 10,21", "56,15, 10,21"] {
            assert_eq!(point(typed), Point::from_degrees(56.15, 10.21), "{typed}");
        }
        assert_eq!(["91,10", "NaN,1", "Algade 7", ""].map(point), [None; 4]);
    }
}
