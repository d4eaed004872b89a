//! Tours as a list, as drivers' sheets, as JSON and as CSV.

use std::io::{self, Write};

use jiff::{SignedDuration, Zoned};
use kvarter_api::v1::{Attribute, Device};
use kvarter_conventions::short;
use serde_json::{Value as Json, json};

use super::plan::{Stop, Tour};
use crate::sheet::{Dialect, Writer};
use crate::table::Table;
use crate::timetable::counted;

/// Labels that say where a bin without a title is, the best first.
const ADDRESS_LABELS: [&str; 4] = ["address", "adresse", "street", "vej"];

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
pub(super) fn sheet(tour: &Tour, waste_kinds: &Attribute) -> String {
    let title = tour.truck.title.as_ref().filter(|title| !title.is_empty());
    let title = title.map(|title| format!(" ({})", title.replace(char::is_control, " "))).unwrap_or_default();
    let heading = format!("Tour of {}{title} on {}", short(&tour.truck.name), tour.begin.strftime("%A, %-d %B %Y"));
    let remark = match tour.status.as_str() {
        "advice" => " Advice only: the service does not count on this tour being driven.",
        "forecast" => " A forecast: the truck gets its stops through its gateway when its shift begins.",
        _ => "",
    };
    let planned = format!("Planned on {}.{remark}", tour.planned.strftime("%-d %B at %H:%M"));
    if tour.stops.is_empty() {
        return format!("{heading}\nNo bins to empty.\n{planned}");
    }
    let mut table = Table::new(&["STOP", "TIME", "BIN", "PLACE", "WASTE", "LEVEL", "LOCATION", "DONE"]);
    for (number, stop) in (1..).zip(&tour.stops) {
        let time = clock(&stop.time);
        let location = stop.device.location.map(|at| format!("{:.5},{:.5}", at.latitude, at.longitude));
        let location = location.unwrap_or_default();
        if let Some(percent) = stop.level_percent {
            let titles = waste_kinds.value_titles.get(&stop.waste_kind);
            let waste = titles.and_then(|titles| titles.title.get("en")).unwrap_or(&stop.waste_kind);
            let level = format!("{percent} %");
            let bin = short(&stop.device.name);
            table.row([&number, &time, &bin, &address(&stop.device), waste, &level, &location, &"[ ]"]);
        } else {
            table.row([&number, &time, &"unload", &"at the depot", &"", &"", &location, &"[ ]"]);
        }
    }
    let [begin, end] = [&tour.begin, &tour.end].map(clock);
    let summary = format!("{}, {:.1} km, from {begin} to {end}.", counted(tour.bins, "bin"), tour.length_km);
    format!("{heading}\n{summary}\n{planned}\n\n{table}")
}

pub(super) fn summary_json(tour: &Tour) -> Json {
    json!({
        "truck": short(&tour.truck.name),
        "day": tour.begin.date().to_string(),
        "begin": tour.begin.timestamp().to_string(),
        "end": tour.end.timestamp().to_string(),
        "bins": tour.bins,
        "length_km": tour.length_km,
        "status": tour.status,
        "planned": tour.planned.timestamp().to_string(),
    })
}

pub(super) fn json(tour: &Tour) -> Json {
    let stop = |stop: &Stop| {
        let bin = stop.level_percent.map(|_| &stop.device);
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
            let bin = stop.level_percent.map(|_| &stop.device);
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
    if stop.level_percent.is_some() { "empty" } else { "unload" }
}

fn address(bin: &Device) -> &str {
    let label = |key: &&str| bin.labels.iter().find(|(known, _)| known.eq_ignore_ascii_case(key)).map(|(_, text)| text);
    let title = bin.title.as_ref().filter(|title| !title.is_empty());
    title.or_else(|| ADDRESS_LABELS.iter().find_map(label)).map_or("", String::as_str)
}

fn clock(time: &Zoned) -> String {
    nearest_minute(time).strftime("%H:%M").to_string()
}

/// For formats without seconds. Reasons round their times, too.
fn nearest_minute(time: &Zoned) -> Zoned {
    time.saturating_add(SignedDuration::from_secs(30))
}
