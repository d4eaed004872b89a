//! `kvarter twin get`: one twin, as its kind describes it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{
    Attribute, DesiredValue, GetTwinResponse, IntervalSource, Kind, KindClass, Reporting, Twin, Value, ValueType,
};
use kvarter_api::{ApiError, Client, DeviceName, Row};
use kvarter_conventions::{short, unit_symbol};
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_records::conversion::device_settings;
use serde_json::{Map, Value as Json};

use super::{authors, availability, hold_text, holder, labels, plant, references, release, running};
use crate::table::Table;
use crate::{formula, json, subjects};

/// The code of things that are counted.
const PIECES: &str = "C62";

/// What `kvarter twin get --json` prints for a twin of `kind`.
pub(crate) fn answer_json(answer: GetTwinResponse, kind: &Kind) -> Json {
    let twin = answer.twin.unwrap_or_default();
    let mut shown = json::twin(&twin);
    shown["rows"] = rows_json(&twin, kind);
    shown["age_ms"] = answer.age_ms.into();
    shown["position"] = json::position(answer.position.as_ref());
    shown
}

pub(crate) async fn get(name: &DeviceName, stale: Duration, client: &Client, output: Output) -> anyhow::Result<()> {
    let answer = client.twin(name, stale).await?;
    let mut twin = answer.twin.clone().unwrap_or_default();
    let device = twin.device.clone().unwrap_or_default();
    let kind = client.kind(&device.kind).await?;
    if output.is_json() {
        return Ok(output.json(&answer_json(answer, &kind))?);
    }
    let zone = time::shown_zone(client, output).await;
    let people = authors(twin.desired.iter_mut().chain(&mut twin.outranked));
    let people = people.chain(twin.out_of_service.as_mut().map(|out| &mut out.caller));
    let note = subjects::name_people(people, client).await;
    let titles = titles(&twin, &kind, stale, client).await?;
    output.line(Shown { twin: &twin, kind: &kind, zone: &zone, titles }.text(answer.age_ms))?;
    note.map_or(Ok(()), |note| output.line(note))?;
    // A stale read must work without a leader.
    if stale.is_zero() {
        if kind.attributes.iter().any(|attribute| !attribute.formula.is_empty()) {
            let formulas = client.formula_inputs(name).await?;
            formula::inputs::lines(&formulas, &device.name, &zone).iter().try_for_each(|line| output.line(line))?;
        }
        let labels: Vec<_> = device.labels.iter().map(|(name, text)| (name, Value::from(text.as_str()))).collect();
        let labels = labels.iter().filter(|(name, _)| twin.value(name).is_none()).map(|(name, it)| (name.as_str(), it));
        let values = kind.attributes.iter().filter_map(|it| Some((it.name.as_str(), twin.value(&it.name)?)));
        for warning in
            references::warnings(name, &kind, values.chain(labels), references::Spelling::Stored, client).await?
        {
            output.line(format!("warning: {}", warning.replace(char::is_control, " ")))?;
        }
    }
    Ok(())
}

/// The titles of the twins that its lists name, such as the addresses of a tour's bins, by `{district}/{device}`.
async fn titles(
    twin: &Twin,
    kind: &Kind,
    stale: Duration,
    client: &Client,
) -> Result<BTreeMap<String, String>, ApiError> {
    let mut names = BTreeSet::new();
    for list in &kind.attributes {
        let rows = twin.value(&list.name).and_then(|value| list.rows(value)).unwrap_or_default();
        for column in list.columns.iter().filter(|column| !column.refers_to.is_empty()) {
            names.extend(rows.iter().filter_map(|row| DeviceName::from_short(row[&column.name].text()?).ok()));
        }
    }
    let twins = client.twins_named(&Vec::from_iter(names), stale).await?;
    let devices = twins.into_iter().filter_map(|twin| twin.device);
    Ok(devices.filter_map(|device| Some((short(&device.name), device.title?))).collect())
}

/// The lists of a twin as objects by column, with times in RFC 3339.
pub(crate) fn rows_json(twin: &Twin, kind: &Kind) -> Json {
    let cell = |column: &Attribute, row: &Row| {
        let value = &row[&column.name];
        let time = value.time().and_then(|time| Timestamp::try_from(time).ok());
        let json = if column.time { time.map(|time| time.to_string()).into() } else { json::value(Some(value)) };
        (column.name.clone(), json)
    };
    let lists = kind.attributes.iter().filter_map(|list| {
        let rows = list.rows(twin.value(&list.name)?)?;
        let objects = rows.iter().map(|row| list.columns.iter().map(|column| cell(column, row)).collect::<Map<_, _>>());
        Some((list.name.clone(), objects.collect()))
    });
    Json::Object(lists.collect())
}

/// A value for a cell of a table: a list or a geometry by its size.
pub(super) fn brief(attribute: &Attribute, value: &Value, zone: &TimeZone) -> String {
    if let Some(rows) = attribute.rows(value) {
        return format!("({} {})", rows.len(), if rows.len() == 1 { "row" } else { "rows" });
    }
    if attribute.r#type() == ValueType::Geometry {
        let geometry: Json = value.text().and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
        return format!("({})", geometry["type"].as_str().unwrap_or("geometry"));
    }
    if attribute.time && value.number() == Some(0.0) {
        return "-".to_owned();
    }
    value::show(attribute, value, zone)
}

/// `capacity=1100 m³`, so that people see how a value was read.
pub(crate) fn assignment(kind: &Kind, name: &str, value: &Value, zone: &TimeZone) -> String {
    let attribute = kind.attributes.iter().find(|attribute| attribute.name == name);
    let value = attribute.map(|attribute| format!("{} {}", brief(attribute, value, zone), unit(attribute)));
    format!("{name}={}", value.unwrap_or_default().trim_end())
}

fn unit(attribute: &Attribute) -> &str {
    if attribute.time || attribute.unit == PIECES { "" } else { unit_symbol(&attribute.unit) }
}

/// The rows of a list, with their numbers. `titles` are those of the twins that they name.
pub(crate) fn rows_table(list: &Attribute, rows: &[Row], titles: &BTreeMap<String, String>, zone: &TimeZone) -> Table {
    let heading = |column: &Attribute| match unit(column) {
        // A unit without a code is part of the title.
        "" => column.title.get("en").filter(|title| title.ends_with(')')).unwrap_or(&column.name).clone(),
        unit => format!("{} ({unit})", column.name),
    };
    let headings: Vec<String> = list.columns.iter().map(heading).collect();
    let headings: Vec<&str> = ["#"].into_iter().chain(headings.iter().map(String::as_str)).collect();
    let mut table = Table::new(&headings);
    for (number, row) in (1_u32..).zip(rows) {
        let cells = list.columns.iter().map(|column| {
            let cell = brief(column, &row[&column.name], zone);
            titles.get(&cell).map(|title| format!("{cell} ({title})")).unwrap_or(cell)
        });
        table.row_of([number.to_string()].into_iter().chain(cells));
    }
    table
}

/// A line for each value that a service has computed and that is uncertain, with the reason.
fn doubts(twin: &Twin) -> Option<String> {
    let mut lines = Vec::new();
    for one in &twin.reported {
        lines.extend(value::sentence(&one.doubt_sentences).map(|why| format!("{} is uncertain. {why}", one.attribute)));
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

fn expectation(reporting: Reporting) -> String {
    let silent = format!("silent after {:#}", jiff::SignedDuration::from_secs(reporting.silent_after_s.into()));
    let source = match reporting.source() {
        _ if reporting.interval_s == 0 => return silent,
        IntervalSource::Learning => return format!("its interval is not learnt yet; {silent}"),
        IntervalSource::Set => "set",
        IntervalSource::Learnt => "learnt",
        IntervalSource::Steering => "from its kind, as an input of a steering service",
        IntervalSource::Kind | IntervalSource::Unspecified => "from its kind",
    };
    format!("expected every {} ({source}); {silent}", value::interval(reporting.interval_s))
}

fn expected_delay(set_s: Option<u32>, reporting: Reporting) -> Option<String> {
    let (delay_s, source) = match set_s {
        Some(set_s) => (set_s, "set"),
        None if reporting.delay_s > 0 => (reporting.delay_s, "from its connector"),
        None => return None,
    };
    Some(format!("readings may arrive {} late ({source})", value::interval(delay_s)))
}

fn silent_hours(set: Option<&str>, reporting: Reporting) -> Option<String> {
    let hours = match set {
        Some(hours) => hours,
        None if reporting.sleeps_at_night => "from 2h before sunset until 2h after sunrise",
        None => return None,
    };
    let now = if reporting.is_in_silent_hours { " (in effect now)" } else { "" };
    Some(format!("silent hours: {hours}{now}"))
}

struct Shown<'a> {
    twin: &'a Twin,
    kind: &'a Kind,
    zone: &'a TimeZone,
    /// Of the twins that its lists name.
    titles: BTreeMap<String, String>,
}

impl Shown<'_> {
    fn text(&self, age_ms: u32) -> String {
        let mut sections = vec![self.heading(age_ms)];
        sections.extend(self.reason());
        if self.kind.class() == KindClass::Record {
            sections.push(self.content());
        } else {
            sections.extend(self.properties());
            sections.extend(self.readings());
            sections.extend(doubts(self.twin));
        }
        sections.extend(self.kind.attributes.iter().filter_map(|attribute| self.list(attribute)));
        let notes = self.notes();
        if !notes.is_empty() {
            sections.push(notes.join("\n"));
        }
        sections.join("\n\n")
    }

    fn heading(&self, age_ms: u32) -> String {
        let device = self.twin.device.clone().unwrap_or_default();
        let state = match &self.twin.activity {
            Some(activity) => format!(", {}", running(activity, self.zone)),
            None if self.twin.is_connected() => ", connected".to_owned(),
            None if self.kind.class() == KindClass::Record || self.has_only_properties() => String::new(),
            None => ", not connected".to_owned(),
        };
        let age = if age_ms == 0 { String::new() } else { format!(", at most {age_ms} ms old") };
        let mut lines =
            vec![format!("{} ({}){state}, version {}{age}", short(&device.name), device.kind, self.twin.version)];
        lines.extend(availability::remarks(self.twin, self.zone));
        lines.extend(plant::remarks(self.twin));
        lines.extend(device.title.clone());
        for former in &self.twin.former_names {
            let until = time::show_message(former.end_time.unwrap_or_default(), self.zone);
            lines.push(format!("was {} until {until}", short(&former.name)));
        }
        lines.extend(self.twin.binding.as_deref().map(super::connector::remark));
        lines.extend(self.twin.sensor.as_ref().map(|sensor| super::sensor::remark(sensor, self.zone)));
        lines.extend(device.location.as_ref().map(|point| format!("at {}", value::place(point))));
        if !device.labels.is_empty() {
            lines.push(labels(&device));
        }
        lines.extend(self.twin.reporting.map(expectation));
        lines.extend(expected_delay(device.expected_delay_s, self.twin.reporting.unwrap_or_default()));
        lines.extend(silent_hours(device.silent_hours.as_deref(), self.twin.reporting.unwrap_or_default()));
        for (setting, value) in device_settings::from_public(&device).iter() {
            // The lines above have the settings with a field.
            if device.settings.contains_key(setting.name) {
                lines.push(format!("{}: {}", setting.words(), value::show_setting(setting, &value)));
            }
        }
        if !self.twin.device_id.is_empty() {
            lines.push(format!("id {}", self.twin.device_id));
        }
        lines.iter().map(|line| line.replace(char::is_control, " ")).collect::<Vec<_>>().join("\n")
    }

    fn reason(&self) -> Option<String> {
        self.twin.reported.iter().find_map(|one| {
            let sentence = value::sentence(&one.sentences)?;
            Some(format!("{}, since {}:\n{sentence}", one.attribute, self.observed(one.observe_time?)))
        })
    }

    fn has_only_properties(&self) -> bool {
        !self.kind.attributes.is_empty() && self.kind.attributes.iter().all(|attribute| attribute.property)
    }

    fn attribute(&self, name: &str) -> Option<&Attribute> {
        self.kind.attributes.iter().find(|attribute| attribute.name == name)
    }

    fn value(&self, name: &str, value: Option<&Value>) -> String {
        match self.attribute(name).zip(value) {
            Some((attribute, value)) => brief(attribute, value, self.zone),
            None => value::display(value),
        }
    }

    fn reported(&self, name: &str) -> Option<&Value> {
        self.twin.reported.iter().find(|reported| reported.attribute == name)?.value.as_ref()
    }

    fn desired(&self, name: &str) -> Option<&Value> {
        self.twin.desired.iter().find(|desired| desired.attribute == name)?.value.as_ref()
    }

    fn stated(&self, name: &str) -> Option<&Value> {
        self.twin.device.as_ref()?.properties.get(name)
    }

    fn properties(&self) -> Option<String> {
        let mut table = Table::new(&["PROPERTY", "VALUE", "UNIT", "SOURCE"]);
        for attribute in self.kind.attributes.iter().filter(|attribute| attribute.property) {
            let name = &attribute.name;
            let (value, source) = match (self.stated(name), self.reported(name)) {
                (Some(stated), Some(reported)) if stated != reported => {
                    (stated, format!("set; the device reports {}", self.value(name, Some(reported))))
                }
                (Some(stated), _) => (stated, "set".to_owned()),
                (None, Some(reported)) => (reported, "reported by the device".to_owned()),
                (None, None) => continue,
            };
            table.row([name, &self.value(name, Some(value)), &unit(attribute), &source]);
        }
        (!table.is_empty()).then(|| table.to_string())
    }

    fn readings(&self) -> Option<String> {
        let is_measured = |name: &str| self.attribute(name).is_none_or(|attribute| !attribute.property);
        let unit = |name: &str| self.attribute(name).map_or("", unit);
        let mut table = Table::new(&["ATTRIBUTE", "REPORTED", "UNIT", "QUALITY", "OBSERVED", "DESIRED"]);
        for one in self.twin.reported.iter().filter(|one| is_measured(&one.attribute) && one.sentences.is_empty()) {
            let name = &one.attribute;
            let quality = json::quality(one.quality()).to_lowercase();
            let observed = one.observe_time.map(|time| self.observed(time)).unwrap_or_default();
            let desired = self.value(name, self.desired(name));
            table.row([name, &self.value(name, one.value.as_ref()), &unit(name), &quality, &observed, &desired]);
        }
        let desired = self.twin.desired.iter().map(|one| &one.attribute);
        for name in desired.filter(|name| is_measured(name) && self.reported(name).is_none()) {
            table.row([name, &"", &unit(name), &"", &"", &self.value(name, self.desired(name))]);
        }
        (!table.is_empty()).then(|| table.to_string())
    }

    /// Before its first reading a service has no time, and its metrics get the earliest one that the cluster stores.
    fn observed(&self, time: prost_types::Timestamp) -> String {
        let is_unknown = self.kind.class() == KindClass::Service && time.seconds == time::READING_MIN.as_second();
        if is_unknown { "before its first reading".to_owned() } else { time::show_message(time, self.zone) }
    }

    fn content(&self) -> String {
        let mut table = Table::new(&["ATTRIBUTE", "VALUE", "UNIT", "SET BY"]);
        for one in &self.twin.desired {
            let unit = self.attribute(&one.attribute).map_or("", unit);
            table.row([&one.attribute, &self.value(&one.attribute, one.value.as_ref()), &unit, &holder(one)]);
        }
        table.to_string()
    }

    /// The rows of a list; the desired ones, if there are any.
    fn list(&self, list: &Attribute) -> Option<String> {
        let rows = list.rows(self.desired(&list.name).or_else(|| self.twin.value(&list.name))?)?;
        (!rows.is_empty()).then(|| format!("{}:\n{}", list.name, rows_table(list, &rows, &self.titles, self.zone)))
    }

    /// Who holds which value, the pending releases, and the open commands.
    fn notes(&self) -> Vec<String> {
        let hold_text = |desired: &DesiredValue| {
            hold_text(desired, &self.value(&desired.attribute, desired.value.as_ref()), self.zone)
        };
        let is_in_table = |desired: &DesiredValue| {
            desired.until_time.is_none()
                && (self.kind.class() == KindClass::Record || self.stated(&desired.attribute) == desired.value.as_ref())
        };
        let held = self.twin.desired.iter().filter(|desired| !is_in_table(desired));
        let held = held.map(|desired| match (self.attribute(&desired.attribute), desired.until_time) {
            (Some(attribute), Some(until)) if attribute.personal_days > 0 => {
                format!("{} is personal data, kept until {}", desired.attribute, time::show_message(until, self.zone))
            }
            _ => format!("{} is held {}", desired.attribute, hold_text(desired)),
        });
        let outranked =
            self.twin.outranked.iter().map(|desired| format!("  then {} {}", desired.attribute, hold_text(desired)));
        let commands = self.twin.open_commands.iter().map(|command| format!("open command: {}", short(command)));
        let releases = self
            .twin
            .releases
            .iter()
            .map(|it| format!("{} is released, but {}", it.attribute, release::warning(self.twin, it)));
        held.chain(outranked).chain(releases).chain(commands).map(|note| note.replace(char::is_control, " ")).collect()
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Device, Point, ServiceActivity};

    use super::*;

    fn kind(name: &str) -> Kind {
        kvarter_records::conversion::kind_to_public(kvarter_model::Catalog::built_in().kind(name).unwrap())
    }

    fn text(twin: &Twin, of_kind: &str) -> String {
        let titles = [("quay/job-1".to_owned(), "Kajen 2".to_owned())].into();
        Shown { twin, kind: &kind(of_kind), zone: &TimeZone::get("Europe/Copenhagen").unwrap(), titles }.text(0)
    }

    #[test]
    fn a_twin_shows_its_title_place_labels_and_properties() {
        let device = Device {
            location: Some(Point { latitude: 56.15, longitude: 10.21 }),
            labels: [("street".to_owned(), "Algade".to_owned())].into(),
            title: Some("Vandtårnet".to_owned()),
            properties: [("capacity".to_owned(), 500.0.into())].into(),
            ..Device::default()
        };
        let shown = text(&Twin { device: Some(device), ..Twin::default() }, "water_tank");
        assert!(shown.contains("\nVandtårnet\nat 56.150000,10.210000\nstreet=Algade\n\n"), "{shown}");
        assert!(shown.ends_with("\ncapacity  500    m³    set"), "{shown}");
    }

    #[test]
    fn the_end_of_a_personal_value_is_not_shown_as_a_hold() {
        let assigned = DesiredValue {
            attribute: "assignedTo".to_owned(),
            value: Some("Anna".into()),
            until_time: Some(prost_types::Timestamp { seconds: 1_800_000_000, nanos: 0 }),
            ..DesiredValue::default()
        };
        let shown = text(&Twin { desired: vec![assigned], ..Twin::default() }, "work_order");
        assert!(shown.contains("assignedTo is personal data, kept until 2027-01-15"), "{shown}");
        assert!(shown.contains("Anna") && !shown.contains("is held"), "{shown}");
    }

    #[test]
    fn the_end_of_a_hold_is_in_the_citys_zone() {
        let held = DesiredValue {
            attribute: "dimmingLevel".to_owned(),
            value: Some(30.0.into()),
            until_time: Some(prost_types::Timestamp { seconds: 1_800_000_000, nanos: 624_093_000 }),
            ..DesiredValue::default()
        };
        let shown = text(&Twin { desired: vec![held], ..Twin::default() }, "luminaire");
        assert!(shown.ends_with(" until 2027-01-15 09:00:00+01:00"), "{shown}");
    }

    #[test]
    fn a_tour_is_a_table_with_times() {
        let stops = r#"[17,"pickUp","quay/job-1",56.15,10.21,1800000000,2,18,"wait","",56.1,10.2,0,0]"#;
        let stops =
            DesiredValue { attribute: "stops".to_owned(), value: Some(stops.into()), ..DesiredValue::default() };
        let twin = Twin { desired: vec![stops], ..Twin::default() };
        let table = "\
stops:
#  id  action  subject               latitude (°)  longitude (°)  notBefore                  quantity
1  17  pickUp  quay/job-1 (Kajen 2)  56.15         10.21          2027-01-15 09:00:00+01:00  2
2  18  wait                          56.1          10.2           -                          0";
        for of_kind in ["tour", "fleet_vehicle"] {
            let shown = text(&twin, of_kind);
            assert!(shown.contains(table) && !shown.contains('['), "{shown}");
        }
        let rows = rows_json(&twin, &kind("tour"));
        assert_eq!(rows["stops"][0]["notBefore"], "2027-01-15T08:00:00Z");
        assert_eq!(rows["stops"][1]["notBefore"], Json::Null);
    }

    #[test]
    fn metrics_before_the_first_reading_have_no_time() {
        let metric = kvarter_api::v1::ReportedAttribute {
            attribute: "readingsHeard".to_owned(),
            observe_time: Some(time::to_message(time::READING_MIN)),
            ..Default::default()
        };
        let shown = text(&Twin { reported: vec![metric], ..Twin::default() }, "lighting");
        assert!(shown.contains("before its first reading") && !shown.contains("2000"), "{shown}");
    }

    #[test]
    fn an_uncertain_result_is_shown_with_its_reason() {
        let result = kvarter_api::v1::ReportedAttribute {
            attribute: "minutesLeft".to_owned(),
            doubt_sentences: [("en".to_owned(), "Its gauge has failed.".to_owned())].into(),
            ..Default::default()
        };
        let shown = text(&Twin { reported: vec![result], ..Twin::default() }, "lighting");
        assert!(shown.contains("minutesLeft is uncertain. Its gauge has failed."), "{shown}");
    }

    #[test]
    fn a_service_reports_that_it_runs_or_since_when_it_does_not() {
        let step_time = Some(prost_types::Timestamp { seconds: 60, nanos: 0 });
        let shown = |activity| text(&Twin { activity, ..Twin::default() }, "lighting");
        assert!(shown(Some(ServiceActivity { running: true, failed: false, step_time })).contains(", running, "));
        let stopped = shown(Some(ServiceActivity { running: false, failed: false, step_time }));
        assert!(stopped.contains(", not running since 1970-01-01 01:01:00+01:00, "), "{stopped}");
        assert!(shown(None).contains(", not connected, "));
    }
}
