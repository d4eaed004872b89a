//! Schedules, their days and their findings, in words and as JSON.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::ZonedDateTime;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_api::v1::{
    Comparison, Schedule, ScheduleCondition, ScheduleDay, ScheduleFinding, ScheduleFindingCode, SchedulePreview,
    ScheduleState, ScheduleSwitching, StoredSchedule, Value,
};
use kvarter_conventions::duration_text;
use kvarter_import::value;
use kvarter_kit::time;
use kvarter_records::conversion::schedule::stop_limit;
use prost_types::Timestamp;
use serde_json::{Value as Json, json};

use super::portable;
use crate::json::{self, fields};
use crate::table::Table;

/// Devices that a description names.
const NAMED_DEVICES: usize = 3;

/// What the schedule does, line by line. `claim` follows its name.
pub(super) fn described(claim: &str, preview: &SchedulePreview, next: Option<&ScheduleSwitching>) -> String {
    let schedule = preview.schedule.clone().unwrap_or_default();
    let otherwise = if schedule.otherwise.is_empty() { "releases".to_owned() } else { values(&schedule.otherwise) };
    let mut rows = vec![
        ("title", schedule.title.replace(char::is_control, " ")),
        ("devices", devices(&schedule, preview)),
        ("days", chosen_days(&schedule)),
        ("hours", hours(&schedule, &preview.time_zone)),
    ];
    rows.extend(preview.conditions.iter().map(|one| ("when", condition(one))));
    if preview.conditions.is_empty() {
        rows.extend(schedule.when.iter().map(|text| ("when", text.clone())));
    }
    rows.extend([("on", values(&schedule.set)), ("off", otherwise)]);
    if schedule.paused() {
        rows.push(("next", format!("nothing until `kvarter schedule resume {}`", schedule.name)));
    } else {
        rows.extend(next.map(|next| ("next", switching(next, &zone(preview)))));
    }
    let mut lines = vec![format!("{} {claim}", schedule.name)];
    lines.extend(rows.iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| format!("  {name:<8} {text}")));
    lines.extend(preview.errors.iter().map(stored_error));
    lines.extend(preview.warnings.iter().map(|warning| format!("warning: {}", warning.message)));
    lines.join("\n")
}

/// A new schedule whose days are past is refused, but a stored one has simply ended.
fn stored_error(finding: &ScheduleFinding) -> String {
    match finding.code() {
        ScheduleFindingCode::NeverOn => "warning: it will not be on again: change its days, or remove it".to_owned(),
        _ => format!("error: {}", error(finding)),
    }
}

pub(super) fn with_state(stored: &StoredSchedule, preview: &SchedulePreview) -> String {
    let problems = problems(stored);
    let problem = if problems.is_empty() { problems } else { format!("; it {problems}") };
    described(&format!("is {}{problem}", state(stored)), preview, stored.next_switching.as_ref())
}

/// With the option that has caused it.
pub(super) fn error(error: &ScheduleFinding) -> String {
    let option = match error.field.split('[').next().unwrap_or_default() {
        "name" => return error.message.clone(),
        "devices" => "device",
        "labels" => "label",
        "otherwise" => "else",
        field => field,
    };
    format!("--{option}: {}", error.message)
}

/// A row for each day, with its switchings.
pub(super) fn days(preview: &SchedulePreview) -> String {
    let zone = zone(preview);
    let clock = |time: Option<Timestamp>| {
        time.map_or_else(|| "-".to_owned(), |time| local(time, &zone).strftime("%H:%M").to_string())
    };
    let has_conditions = preview.schedule.as_ref().is_some_and(|schedule| !schedule.when.is_empty());
    let mut table = Table::new(&["DAY", "SUNRISE", "SUNSET", "SWITCHINGS"]);
    for day in &preview.days {
        let is_of_day =
            |it: &&ScheduleSwitching| it.time.is_some_and(|time| local(time, &zone).date().to_string() == day.date);
        let switchings = preview.switchings.iter().filter(is_of_day);
        let mut words: Vec<_> = switchings.map(|it| format!("{} {}", clock(it.time), on_or_off(it.on))).collect();
        if words.is_empty() {
            words.push(format!("stays {}", on_or_off(!day.windows.is_empty())));
        }
        table.row([&heading(day), &clock(day.sunrise_time), &clock(day.sunset_time), &words.join(", ")]);
    }
    let mut lines = vec![table.to_string()];
    if preview.switchings.is_empty() {
        lines.extend(preview.later_switching.as_ref().map(|later| format!("then {}", switching(later, &zone))));
    }
    if has_conditions {
        lines.push("Within these times, it is on only while its conditions hold.".to_owned());
    }
    lines.join("\n")
}

pub(super) fn table(schedules: &[StoredSchedule], zone: &TimeZone) -> Table {
    let mut table = Table::new(&["SCHEDULE", "STATE", "DEVICES", "NEXT", "TITLE", "PROBLEM"]);
    for stored in schedules {
        let Some(schedule) = &stored.schedule else { continue };
        let next = stored.next_switching.as_ref().map(|next| switching(next, zone)).unwrap_or_default();
        table.row([&schedule.name, &state(stored), &stored.device_count, &next, &schedule.title, &problems(stored)]);
    }
    table
}

/// Follows "it".
fn problems(stored: &StoredSchedule) -> String {
    let holders = stored.outranked_by.join(", ");
    let outranked = match (stored.outranked_count, stored.outranked_incomplete) {
        (0, false) => String::new(),
        (0, true) => "may be outranked: not all devices were checked".to_owned(),
        (count, false) => format!("is outranked by {holders} on {count} of its devices"),
        (count, true) => format!("is outranked by {holders} on at least {count} of its devices"),
    };
    let mut parts = vec![stored.problem.clone(), outranked];
    parts.retain(|part| !part.is_empty());
    parts.join(", and ")
}

fn state(stored: &StoredSchedule) -> &'static str {
    match stored.state() {
        ScheduleState::Unspecified => "starting",
        ScheduleState::On => "on",
        ScheduleState::Off => "off",
        ScheduleState::HandedBack => "handed back",
        ScheduleState::Paused => "paused",
    }
}

fn devices(schedule: &Schedule, preview: &SchedulePreview) -> String {
    let named = &preview.devices[..preview.devices.len().min(NAMED_DEVICES)];
    let is_partial = preview.warnings.iter().any(|warning| warning.code() == ScheduleFindingCode::ManyDevices);
    let now = match (preview.device_count as usize).saturating_sub(named.len()) {
        _ if named.is_empty() => "none".to_owned(),
        0 => named.join(", "),
        more if is_partial => format!("{} and over {more} more", named.join(", ")),
        more => format!("{} and {more} more", named.join(", ")),
    };
    if !schedule.devices.is_empty() {
        return now;
    }
    let labels: Vec<_> = schedule.labels.iter().map(|(key, value)| format!(" with {key}={value}")).collect();
    format!("each {}{}, now {now}", schedule.kind, labels.join(" and"))
}

/// Names the months, so that 06-05 is not taken for 6 May.
fn chosen_days(schedule: &Schedule) -> String {
    let day = |text: &str| match (format!("2028-{text}").parse::<Date>(), text.parse::<Date>()) {
        (Ok(yearly), _) => yearly.strftime("%-d %B").to_string(),
        (_, Ok(date)) => date.strftime("%-d %B %Y").to_string(),
        _ if text == "holidays" && schedule.country.is_empty() => "the town's holidays".to_owned(),
        _ if text == "holidays" => format!("public holidays of {} and the town's own days", schedule.country),
        _ => text.to_owned(),
    };
    let entry = |text: &String| text.split("..").map(day).collect::<Vec<_>>().join(" to ");
    let lists = [("", &schedule.days), ("on ", &schedule.weekdays), ("except ", &schedule.except)];
    let lists = lists.into_iter().filter(|(_, entries)| !entries.is_empty());
    let words = lists
        .map(|(prefix, entries)| format!("{prefix}{}", entries.iter().map(entry).collect::<Vec<_>>().join(" and ")));
    words.collect::<Vec<_>>().join(", ")
}

fn hours(schedule: &Schedule, time_zone: &str) -> String {
    if schedule.hours.is_empty() {
        return String::new();
    }
    let sun = schedule.at.map(|at| format!(", with the sun at {},{}", at.latitude, at.longitude)).unwrap_or_default();
    format!("{} in {time_zone}{sun}", schedule.hours.join(" and ").replace("..", " to "))
}

fn condition(condition: &ScheduleCondition) -> String {
    if !condition.text.is_empty() {
        return condition.text.clone();
    }
    let amount = |number: f64| format!("{number} {}", condition.unit).trim_end().to_owned();
    let limit = condition.limit.as_ref();
    let start = limit.and_then(Value::number).map_or_else(|| condition.limit_attribute.clone(), amount);
    let stop = stop_limit(condition).map_or_else(|| format!("{start} by {}", amount(condition.hysteresis)), amount);
    let at = if condition.hysteresis > 0.0 { "" } else { "at or " };
    let (start, stop) = match condition.comparison() {
        Comparison::Greater => (format!("above {start}"), format!("{at}below {stop}")),
        Comparison::Less => (format!("below {start}"), format!("{at}above {stop}")),
        _ => (format!("at {}", value::display(limit)), "at any other value".to_owned()),
    };
    let delay = |delay: Option<prost_types::Duration>| {
        let delay = delay.and_then(|delay| Duration::try_from(delay).ok());
        delay.map(|delay| format!(" after {}", duration_text(delay))).unwrap_or_default()
    };
    let now = condition.reading.as_ref().map(|it| format!("; now {} {}", value::display(Some(it)), condition.unit));
    format!(
        "{} of {}: starts {start}{} and stops {stop}{}{}",
        condition.attribute,
        condition.sensor,
        delay(condition.start_delay),
        delay(condition.stop_delay),
        now.unwrap_or_default().trim_end()
    )
}

fn values(values: &BTreeMap<String, Value>) -> String {
    let assignments = values.iter().map(|(name, one)| format!("{name}={}", value::display(Some(one))));
    assignments.collect::<Vec<_>>().join(" ")
}

fn heading(day: &ScheduleDay) -> String {
    let date = day.date.parse::<Date>().map_or_else(|_| day.date.clone(), |date| date.strftime("%a %F").to_string());
    if day.holiday { format!("{date} (holiday)") } else { date }
}

fn switching(switching: &ScheduleSwitching, zone: &TimeZone) -> String {
    let time = local(switching.time.unwrap_or_default(), zone);
    format!("{} at {}", on_or_off(switching.on), time.strftime("%a %F %H:%M"))
}

fn on_or_off(is_on: bool) -> &'static str {
    if is_on { "on" } else { "off" }
}

fn zone(preview: &SchedulePreview) -> TimeZone {
    TimeZone::get(&preview.time_zone).unwrap_or(TimeZone::UTC)
}

fn local(time: Timestamp, zone: &TimeZone) -> ZonedDateTime {
    time::from_message(time).to_zoned_datetime(zone.clone())
}

pub(super) fn stored_json(stored: &StoredSchedule) -> Json {
    fields!(stored: device_count, problem, record, outranked_by, outranked_count, outranked_incomplete;
        "name": stored.schedule.as_ref().map(|schedule| &schedule.name),
        "schedule": stored.schedule.as_ref().map(portable::to_json),
        "state": stored.state().as_str_name().trim_start_matches("SCHEDULE_STATE_"),
        "next_switching": stored.next_switching.as_ref().map(switching_json),
    )
}

pub(super) fn preview_json(preview: &SchedulePreview) -> Json {
    let day = |day: &ScheduleDay| {
        fields!(day: date, holiday;
            "sunrise_time": json::time(day.sunrise_time.as_ref()),
            "sunset_time": json::time(day.sunset_time.as_ref()),
        )
    };
    fields!(preview: device_count, devices, time_zone;
        "name": preview.schedule.as_ref().map(|schedule| &schedule.name),
        "schedule": preview.schedule.as_ref().map(portable::to_json),
        "errors": findings_json(&preview.errors),
        "warnings": findings_json(&preview.warnings),
        "days": preview.days.iter().map(day).collect::<Vec<_>>(),
        "switchings": preview.switchings.iter().map(switching_json).collect::<Vec<_>>(),
        "later_switching": preview.later_switching.as_ref().map(switching_json),
    )
}

pub(super) fn findings_json(findings: &[ScheduleFinding]) -> Json {
    let finding = |finding: &ScheduleFinding| {
        let code = finding.code().as_str_name().trim_start_matches("SCHEDULE_FINDING_CODE_");
        fields!(finding: field, message, subject, attribute, device_count; "code": code)
    };
    findings.iter().map(finding).collect()
}

fn switching_json(switching: &ScheduleSwitching) -> Json {
    json!({ "time": json::time(switching.time.as_ref()), "on": switching.on })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expired_schedule_is_shown_without_an_error() {
        let finding = ScheduleFinding { code: ScheduleFindingCode::NeverOn.into(), ..ScheduleFinding::default() };
        let preview = SchedulePreview { errors: vec![finding], ..SchedulePreview::default() };
        let text = described("is off", &preview, None);
        assert!(text.contains("warning: it will not be on again") && !text.contains("error"), "{text}");
    }
}
