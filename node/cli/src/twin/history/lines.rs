//! A history as lines for people. Pure.

use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, HistoryEvent, HistoryPoint, HistoryState, TwinHistory, Value};
use kvarter_conventions::counter::Mark;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_conventions::unit_symbol;
use kvarter_export::history::cut_warning;
use kvarter_import::value;
use kvarter_kit::time;
use kvarter_model::Summary;
use prost_types::Timestamp;

/// Characters of the longest bar.
const BAR: f64 = 24.0;
/// Values are missing if there are none for so many of their intervals.
const INTERVALS: i64 = 3;

pub(super) fn lines(history: &TwinHistory, attribute: &Attribute, zone: &TimeZone) -> Vec<String> {
    let mut lines = Vec::new();
    if history.events_omitted > 0 {
        lines.push(format!("{} earlier events are left out: see them with --until", history.events_omitted));
    }
    if history.points.is_empty() {
        lines.extend(without_points(history, attribute, zone));
    }
    let points = &history.points;
    let gap_s = INTERVALS * typical_spacing_s(points).max(attribute.interval_s.into());
    let mut events = history.events.iter().peekable();
    let mut before = None;
    let has_several_devices = points.iter().any(|point| point.device_id != points[0].device_id);
    let mut device_id = None;
    for (point, bar) in points.iter().zip(bars(points, attribute)) {
        let time = if point.count > 1 { point.begin_time.or(point.time) } else { point.time };
        while let Some(event) = events.next_if(|event| event.time.map(sortable) <= time.map(sortable)) {
            lines.push(event_line(event, attribute, zone));
        }
        if has_several_devices && device_id != Some(&point.device_id) {
            let device = if point.device_id.is_empty() { "an earlier device without an id" } else { &point.device_id };
            lines.push(format!("{:25}  values of {device}", ""));
            device_id = Some(&point.device_id);
        }
        let missing_s = before.map_or(0, |before| seconds(point) - before);
        if attribute.interval_s > 0 && missing_s > gap_s {
            lines.push(format!("{:25}  no values for {} min", "", missing_s / 60));
        }
        before = Some(seconds(point));
        let mut described = describe(point, attribute, zone);
        if !point.marks.is_empty() {
            let marks: Vec<String> = point.marks.iter().map(|name| mark_text(name)).collect();
            described = format!("{described} [{}]", marks.join(", "));
        }
        let line = format!("{}  {described:32} {bar}", local(time, zone));
        lines.push(line.trim_end().to_owned());
    }
    lines.extend(events.map(|event| event_line(event, attribute, zone)));
    let is_shown = |mark: &Mark| points.iter().flat_map(|point| &point.marks).any(|name| name == mark.name());
    lines.extend(Mark::ALL.into_iter().filter(is_shown).map(|mark| format!("{}: {}", mark.name(), mark.meaning())));
    if history.out_of_range_count > 0 {
        lines.push(format!("values out of range, which count in no summary: {}", history.out_of_range_count));
    }
    if history.uncertain_count > 0 {
        lines.push(format!("uncertain values, which count in no summary: {}", history.uncertain_count));
    }
    if history.sums_until_time.is_some() {
        let until = local(history.sums_until_time, zone);
        lines.push(format!("up to {until}, only sums by day remain: see them with --by day --csv"));
    }
    if history.hours_until_time.is_some() {
        lines.push(format!("up to {}, only summaries by hour remain", local(history.hours_until_time, zone)));
    }
    let cut = history.cut_until_time.map(|until| cut_warning(&local(Some(until), zone)));
    lines.extend(cut.iter().chain(&history.warnings).map(|warning| format!("warning: {warning}")));
    lines
}

/// The lower median, so that one extra reading of a slow sensor does not turn its other pauses into gaps.
fn typical_spacing_s(points: &[HistoryPoint]) -> i64 {
    let mut spacings_s: Vec<i64> = points.windows(2).map(|pair| seconds(&pair[1]) - seconds(&pair[0])).collect();
    spacings_s.sort_unstable();
    spacings_s.get(spacings_s.len().saturating_sub(1) / 2).copied().unwrap_or(0)
}

fn without_points(history: &TwinHistory, attribute: &Attribute, zone: &TimeZone) -> Option<String> {
    if let Some(initial) = &history.initial {
        let last = last_value(initial, attribute, zone);
        return Some(format!("no values in this time; the last one was {last} at {}", local(initial.time, zone)));
    }
    let first = history.first_time.map(|first| format!("; history begins at {}", local(Some(first), zone)));
    let first = first.unwrap_or_default();
    history.events.is_empty().then(|| format!("there is no history for this time{first}"))
}

fn describe(point: &HistoryPoint, attribute: &Attribute, zone: &TimeZone) -> String {
    let remark = match point.stated_use.filter(|_| point.increase.is_none()) {
        Some(stated) => {
            let since = time::show(time::from_message(stated.begin_time.unwrap_or_default()), zone);
            format!(", {} used since {since}", with_unit(stated.amount, attribute))
        }
        None if point.after_gap && point.stated_use.is_none() => ", after_gap".to_owned(),
        None => String::new(),
    };
    let last = last_value(point, attribute, zone) + &remark;
    let mean = with_unit(point.mean, attribute);
    if point.out_of_range {
        format!("{last}, out of range")
    } else if point.uncertain {
        format!("{last}, uncertain")
    } else if point.estimated {
        format!("{last}, estimated")
    } else if attribute.time {
        last
    } else if let Some(increase) = point.increase.filter(|_| attribute.summary == Summary::Amount.name()) {
        with_unit(increase, attribute)
    } else if let Some(increase) = point.increase {
        let total = if attribute.summary == Summary::Balance.name() { "total" } else { "meter at" };
        format!("{}, {total} {last}", with_unit(increase, attribute))
    } else if !point.marks.is_empty() {
        format!("use unknown, meter at {last}")
    } else if point.states.len() > 1 {
        let state = |state: &HistoryState| {
            let value =
                state.value.as_ref().map_or("others".to_owned(), |value| quantity(Some(value), attribute, zone));
            format!("{value} for {}", duration(state.duration_s))
        };
        point.states.iter().map(state).collect::<Vec<_>>().join(", ")
    } else if point.minimum == point.maximum {
        last
    } else if attribute.summary == Summary::Direction.name() {
        mean
    } else {
        format!("{mean}, {} to {}", rounded(point.minimum), rounded(point.maximum))
    }
}

/// A bar for each point: its increase for a counter or a balance, none for a state or a direction, otherwise its mean.
fn bars(points: &[HistoryPoint], attribute: &Attribute) -> Vec<String> {
    let is = |summary: Summary| attribute.summary == summary.name();
    let is_total = is(Summary::Counter) || is(Summary::Balance) || is(Summary::Amount);
    let height = |point: &HistoryPoint| if is_total { point.increase() } else { point.mean };
    let (low, high) = if is_total {
        (0.0, points.iter().map(height).fold(0.0, f64::max))
    } else {
        let low = points.iter().map(|point| point.minimum).fold(f64::INFINITY, f64::min);
        (low, points.iter().map(|point| point.maximum).fold(f64::NEG_INFINITY, f64::max))
    };
    let has_bars = high > low && !is(Summary::State) && !is(Summary::Direction) && !attribute.time;
    let share = |point| if has_bars { (height(point) - low) / (high - low) } else { 0.0 };
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the width of a bar")]
    points.iter().map(|point| "▇".repeat((share(point) * BAR).round() as usize)).collect()
}

fn event_line(event: &HistoryEvent, attribute: &Attribute, zone: &TimeZone) -> String {
    let who = if event.who.is_empty() { "the cluster" } else { &event.who };
    let value = event.value.as_ref().map(|value| value::show(attribute, value, zone)).unwrap_or_default();
    let what = match &*event.event {
        "desired" => format!("wants {value}"),
        "released" => format!("releases {value}"),
        // Without ids, a move looks like a retirement.
        "retired" if event.device_id.is_empty() => format!("moved or retired this {value}"),
        "retired" => format!("retired this {value}"),
        _ => format!("sends {value}"),
    };
    format!("{}  - {who} {}", local(event.time, zone), what.trim_end())
}

fn last_value(point: &HistoryPoint, attribute: &Attribute, zone: &TimeZone) -> String {
    value::sentence(&point.sentences).unwrap_or_else(|| quantity(point.value.as_ref(), attribute, zone))
}

fn quantity(value: Option<&Value>, attribute: &Attribute, zone: &TimeZone) -> String {
    let Some(value) = value else { return String::new() };
    match value.number() {
        Some(number) if !attribute.time => with_unit(number, attribute),
        _ => value::show(attribute, value, zone),
    }
}

fn with_unit(number: f64, attribute: &Attribute) -> String {
    format!("{} {}", rounded(number), unit_symbol(&attribute.unit)).trim_end().to_owned()
}

/// With at most three decimals.
fn rounded(number: f64) -> f64 {
    (number * 1_000.0).round() / 1_000.0
}

fn duration(seconds: f64) -> String {
    match seconds {
        ..120.0 => format!("{seconds:.0} s"),
        ..7_200.0 => format!("{:.0} min", seconds / 60.0),
        _ => format!("{:.1} h", seconds / HOUR_S),
    }
}

fn local(time: Option<Timestamp>, zone: &TimeZone) -> String {
    time.map(|time| time::show_message(time, zone)).unwrap_or_default()
}

fn seconds(point: &HistoryPoint) -> i64 {
    point.time.map_or(0, |time| time.seconds)
}

fn sortable(time: Timestamp) -> (i64, i32) {
    (time.seconds, time.nanos)
}

/// The mark of false readings is on the valid count that follows them.
fn mark_text(name: &str) -> String {
    if name == Mark::FalseReading.name() { format!("after {name}") } else { name.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_is_shown_and_explained() {
        let point = HistoryPoint { value: Some(900.0.into()), marks: vec!["jump".to_owned()], ..Default::default() };
        let history = TwinHistory { points: vec![point], ..TwinHistory::default() };
        let lines = lines(&history, &Attribute::default(), &TimeZone::UTC);
        assert_eq!(lines[0].trim(), "use unknown, meter at 900 [jump]");
        assert!(lines[1].starts_with("jump: the count jumped"), "{lines:?}");
        assert_eq!(mark_text("false_reading"), "after false_reading");
    }

    #[test]
    fn a_count_after_a_gap_is_marked() {
        let point = HistoryPoint { value: Some(104.0.into()), after_gap: true, ..HistoryPoint::default() };
        assert_eq!(describe(&point, &Attribute::default(), &TimeZone::UTC), "104, after_gap");
    }

    #[test]
    fn a_time_attribute_is_formatted_as_a_time_also_in_a_summary() {
        let point = HistoryPoint {
            begin_time: Some(Timestamp { seconds: 1_800_000_000, nanos: 0 }),
            value: Some(1_800_086_400.0.into()),
            maximum: 1_800_086_400.0,
            count: 2,
            ..HistoryPoint::default()
        };
        let history = TwinHistory { points: vec![point], ..TwinHistory::default() };
        let attribute = Attribute { time: true, unit: "SEC".to_owned(), ..Attribute::default() };
        let zone = TimeZone::get("Europe/Copenhagen").unwrap();
        assert_eq!(lines(&history, &attribute, &zone), ["2027-01-15 09:00:00+01:00  2027-01-16 09:00:00+01:00"]);
    }
}
