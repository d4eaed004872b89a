//! `/parking`: the free places of each car park, and of the bays in each street. A sensor that fails counts as unknown.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Router;
use axum::routing::get;
use jiff::Timestamp;
use kvarter_api::v1::Value;
use kvarter_conventions::{Point, district_of_short, name_part};
use kvarter_records::Record;
use kvarter_records::kinds::{self, garage, parking_bay};
use kvarter_records::plan::ADDRESS_LABELS;
use maud::{Html, html};

use crate::search::Search;
use crate::{Answer, Entry, Listed, Map, Mark, Module, Page, Tone, Visit, in_words, text};

pub(crate) const MODULE: Module = Module {
    routes: || Router::new().route("/parking", get(show)),
    entry: Some(Entry { path: "/parking", icon: "square-parking", title: "portal-parking-title" }),
    assets: &[],
};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Places {
    Free(f64),
    Closed,
    Unknown,
}

struct Garage {
    title: String,
    place: Option<Point>,
    places: Places,
    counted: Option<Timestamp>,
}

struct Bay {
    /// Its street, or else its district.
    area: String,
    place: Option<Point>,
    /// `None`: its sensor does not report it.
    is_free: Option<bool>,
}

/// A car park, or the bays of an area.
struct Site<'a> {
    title: &'a str,
    key: String,
    detail: String,
    place: Option<Point>,
    places: Places,
}

impl Listed for Garage {
    type Kind = kinds::Garage;
    const REFRESH: Duration = Duration::from_secs(10);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let count = |attribute| Some((record.observed_at(attribute)?, record.current(attribute)?.number()?));
        let total = record.value(garage::TOTAL_SPOT_NUMBER).and_then(Value::number);
        let by_cars = count(garage::OCCUPIED_SPOT_NUMBER).zip(total).map(|((at, cars), all)| (at, all - cars));
        let latest = by_cars.into_iter().chain(count(garage::AVAILABLE_SPOT_NUMBER)).max_by_key(|(at, _)| *at);
        let places = match record.current(garage::STATUS).and_then(Value::text) {
            Some("closed" | "closedAbnormal") => Places::Closed,
            Some("full" | "fullAtEntrance") => Places::Free(0.0),
            _ => latest.map_or(Places::Unknown, |(_, free)| Places::Free(free.max(0.0))),
        };
        Some(Self { title: record.heading(), place: record.place(), places, counted: latest.map(|(at, _)| at) })
    }
}

impl Listed for Bay {
    type Kind = kinds::ParkingBay;
    const REFRESH: Duration = Duration::from_secs(10);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let labels = &record.device.as_ref()?.labels;
        let street = ADDRESS_LABELS.iter().rev().find_map(|label| labels.get(*label)).cloned();
        let status = record.current(parking_bay::STATUS).and_then(Value::text).filter(|status| *status != "unknown");
        let area = street.unwrap_or_else(|| in_words(district_of_short(&record.name())));
        Some(Self { area, place: record.place(), is_free: status.map(|status| status == "free") })
    }
}

async fn show(visit: Visit) -> Answer {
    let (garages, bays) = futures::try_join!(visit.city().all::<Garage>(), visit.city().all::<Bay>())?;
    let mut areas = BTreeMap::<&str, Vec<&Bay>>::new();
    for bay in bays.iter() {
        areas.entry(&bay.area).or_default().push(bay);
    }
    let mut sites: Vec<Site<'_>> = garages.iter().map(|garage| Site::of_garage(&visit, garage)).collect();
    sites.extend(areas.iter().map(|(area, bays)| Site::of_bays(&visit, area, bays)));
    let search = Search::new(&visit, sites.iter(), |site| &site.key)?;
    let mut map = Map::fitting(&Vec::from_iter(search.found.iter().filter_map(|site| site.place)));
    for (number, place) in
        search.found.iter().enumerate().rev().filter_map(|(index, site)| Some((index + 1, site.place?)))
    {
        map = map.mark(place, Mark::Number(number), Tone::Accent);
    }
    let map = map.render(&visit, &text!(visit, "portal-parking-map")).await;
    let page = Page::new(&visit, text!(visit, "portal-parking-title")).read_at(garages.read_at).read_at(bays.read_at);
    Ok(page.live().asset("boards.css").render(html! {
        (map)
        (search.form(&text!(visit, "portal-parking-search")))
        ol.rows { @for (number, site) in (1..).zip(&search.found) { (site.row(&visit, number)) } }
        (search.remark())
    }))
}

impl<'a> Site<'a> {
    fn of_garage(visit: &Visit, garage: &'a Garage) -> Self {
        let detail = match garage.counted.map(|time| visit.clock(time)) {
            Some(clock) => text!(visit, "portal-parking-counted", time = clock),
            None => text!(visit, "portal-parking-not-counted"),
        };
        // The space sorts car parks before streets.
        let key = format!(" {}", name_part(&garage.title));
        Self { title: &garage.title, key, detail, place: garage.place, places: garage.places }
    }

    fn of_bays(visit: &Visit, title: &'a str, bays: &[&Bay]) -> Self {
        let [free, unknown] = [Some(true), None].map(|state| bays.iter().filter(|bay| bay.is_free == state).count());
        let all = bays.len();
        let detail = text!(visit, "portal-parking-street", all = all, unknown = unknown);
        let places = if unknown == all { Places::Unknown } else { Places::Free(free as f64) };
        Self { title, key: name_part(title), detail, place: bays.iter().find_map(|bay| bay.place), places }
    }

    fn row(&self, visit: &Visit, number: usize) -> Html {
        let unknown = text!(visit, "portal-parking-unknown");
        html! {
            li {
                span.badge { (number) }
                div.grow { strong { (self.title) } p.quiet { (self.detail) } }
                @match self.places {
                    Places::Free(count) => span.big.current.good[count > 0.0] {
                        (text!(visit, "portal-parking-free", count = count))
                    },
                    Places::Closed => span.current.warning { (text!(visit, "portal-parking-closed")) },
                    Places::Unknown => span.current { (unknown) },
                }
                span.lasting { (unknown) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Device, Quality, ReportedAttribute, Twin};

    use super::*;

    fn twin(attribute: &str, value: Value, quality: Quality) -> Twin {
        let device = Device { properties: [("totalSpotNumber".to_owned(), 100.into())].into(), ..Device::default() };
        let reported = ReportedAttribute {
            attribute: attribute.to_owned(),
            value: Some(value),
            quality: quality.into(),
            observe_time: Some(Default::default()),
            ..ReportedAttribute::default()
        };
        Twin { device: Some(device), reported: vec![reported], ..Twin::default() }
    }

    #[test]
    fn only_a_healthy_sensor_makes_a_place_free() {
        let garage = |cars: i64, quality| Garage::of(&twin("occupiedSpotNumber", cars.into(), quality)).unwrap().places;
        let bay = |quality| Bay::of(&twin("status", "free".into(), quality)).unwrap().is_free;
        assert_eq!((garage(60, Quality::Good), bay(Quality::Good)), (Places::Free(40.0), Some(true)));
        assert_eq!(garage(103, Quality::Good), Places::Free(0.0));
        for quality in [Quality::Stale, Quality::Uncertain, Quality::OutOfRange] {
            assert_eq!((garage(0, quality), bay(quality)), (Places::Unknown, None));
        }
    }
}
