//! Tours as a list, as drivers' sheets, as JSON and as CSV.

use std::io::{self, Write};

use jiff::{SignedDuration, ZonedDateTime};
use kvarter_api::v1::Attribute;
use kvarter_conventions::short;
use kvarter_import::sheet::{Dialect, Writer};
use kvarter_languages::{Language, text};
use kvarter_records::plan::{Stop, Tour, address};
use serde_json::{Value as Json, json};

use crate::table::Table;

pub(super) fn list(tours: &[Tour]) -> Table {
    let mut table = Table::new(&["TRUCK", "DAY", "FROM", "TO", "BINS", "KM", "STATUS"]);
    for tour in tours {
        let [begin, end] = [&tour.begin, &tour.end].map(clock);
        let km = format!("{:.1}", tour.length_km);
        table.row([&short(&tour.truck.name), &tour.begin.date(), &begin, &end, &tour.bins, &km, &tour.status]);
    }
    table
}

/// `waste_kinds` has the titles of the kinds of waste.
pub(super) fn sheet(tour: &Tour, waste_kinds: &Attribute, language: Language) -> String {
    let title = tour.truck.title.as_ref().filter(|title| !title.is_empty());
    let title = title.map(|title| format!(" ({})", title.replace(char::is_control, " "))).unwrap_or_default();
    let truck = short(&tour.truck.name) + &title;
    let weekday = language.weekday(tour.begin.date());
    let date = language.date(tour.begin.date());
    let heading = text!(language, "sheet-heading", truck = truck, weekday = weekday, date = date);
    let date = language.date(tour.planned.date());
    let time = local_clock(&tour.planned, language);
    let planned = text!(language, "sheet-planned", status = &tour.status, date = date, time = time);
    if tour.stops.is_empty() {
        return format!("{heading}\n{}\n{planned}", text!(language, "sheet-no-bins"));
    }
    let km = language.number(tour.length_km, 1);
    let [begin, end] = [&tour.begin, &tour.end].map(|time| local_clock(&nearest_minute(time), language));
    let summary = text!(language, "sheet-summary", bins = tour.bins, km = km, begin = begin, end = end);
    format!("{heading}\n{summary}\n{planned}\n\n{}", stops(tour, waste_kinds, language))
}

fn local_clock(time: &ZonedDateTime, language: Language) -> String {
    text!(language, "sheet-clock", hour = time.strftime("%H").to_string(), minute = time.strftime("%M").to_string())
}

fn stops(tour: &Tour, waste_kinds: &Attribute, language: Language) -> Table {
    let ids = [
        "sheet-stop",
        "sheet-time",
        "sheet-bin",
        "sheet-place",
        "sheet-waste",
        "sheet-level",
        "sheet-location",
        "sheet-done",
    ];
    let headings = ids.map(|id| text!(language, id));
    let mut table = Table::new(&headings.each_ref().map(String::as_str));
    for (number, stop) in (1..).zip(&tour.stops) {
        let time = local_clock(&nearest_minute(&stop.time), language);
        let location = stop.device.location.map(|at| format!("{:.5},{:.5}", at.latitude, at.longitude));
        let location = location.unwrap_or_default();
        if let Some(bin) = stop.bin() {
            let titles = waste_kinds.value_titles.get(&stop.waste_kind);
            let waste = titles.and_then(|titles| language.translated(&titles.title));
            let waste = waste.unwrap_or(&stop.waste_kind);
            let level = stop.level_percent.map_or_else(|| "?".to_owned(), |percent| format!("{percent} %"));
            table.row([&number, &time, &short(&bin.name), &address(bin), &waste, &level, &location, &"[ ]"]);
        } else {
            let [unload, depot] = [text!(language, "sheet-unload"), text!(language, "sheet-depot")];
            table.row([&number, &time, &unload, &depot, &"", &"", &location, &"[ ]"]);
        }
    }
    table
}

pub(super) fn summary_json(tour: &Tour) -> Json {
    crate::json::fields!(tour: bins, length_km, status;
        "truck": short(&tour.truck.name),
        "day": tour.begin.date().to_string(),
        "begin": tour.begin.timestamp().to_string(),
        "end": tour.end.timestamp().to_string(),
        "planned": tour.planned.timestamp().to_string(),
    )
}

pub(super) fn json(tour: &Tour) -> Json {
    let stop = |stop: &Stop| {
        let bin = stop.bin();
        json!({
            "time": stop.time.timestamp().to_string(),
            "action": action(stop),
            "bin": bin.map(|bin| short(&bin.name)),
            "place": bin.map(address),
            "waste": (!stop.waste_kind.is_empty()).then_some(&stop.waste_kind),
            "level_percent": stop.level_percent,
            "latitude": stop.device.location.map(|at| at.latitude),
            "longitude": stop.device.location.map(|at| at.longitude),
        })
    };
    let mut json = summary_json(tour);
    json["stops"] = tour.stops.iter().map(stop).collect();
    json
}

pub(super) fn write_csv(tours: &[Tour], output: impl Write, dialect: Dialect) -> io::Result<()> {
    let mut csv = Writer::new(output, dialect)?;
    let headings =
        ["truck", "status", "stop", "time", "action", "bin", "place", "waste", "level (%)", "latitude", "longitude"];
    headings.iter().try_for_each(|heading| csv.text(heading))?;
    csv.end_row()?;
    for tour in tours {
        for (number, stop) in (1..).zip(&tour.stops) {
            let bin = stop.bin();
            let location = stop.device.location;
            csv.text(&short(&tour.truck.name))?;
            csv.text(&tour.status)?;
            csv.number(number)?;
            csv.time(nearest_minute(&stop.time).strftime("%Y-%m-%d %H:%M"))?;
            csv.text(action(stop))?;
            csv.text(&bin.map(|bin| short(&bin.name)).unwrap_or_default())?;
            csv.text(bin.map_or("", address))?;
            csv.text(&stop.waste_kind)?;
            for number in [stop.level_percent, location.map(|at| at.latitude), location.map(|at| at.longitude)] {
                csv.number(number.map(|number| number.to_string()).unwrap_or_default())?;
            }
            csv.end_row()?;
        }
    }
    csv.finish()
}

/// As in a vehicle's `stops`.
fn action(stop: &Stop) -> &'static str {
    if stop.is_unloading { "unload" } else { "empty" }
}

fn clock(time: &ZonedDateTime) -> String {
    nearest_minute(time).strftime("%H:%M").to_string()
}

/// For formats without seconds. Reasons round their times, too.
fn nearest_minute(time: &ZonedDateTime) -> ZonedDateTime {
    time.saturating_add(SignedDuration::from_secs(30))
}
