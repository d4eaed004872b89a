//! Reads and shows values by what their attribute says: type, unit, range, time, titles and columns.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::Row;
use kvarter_api::v1::{Attribute, Value, ValueType, value};
use kvarter_conventions::unit_symbol;
use kvarter_kit::time;
use kvarter_model::TEXT_BYTES_MAX;

use super::{display, parse_number, parse_point};
use crate::remark::{self, Remark};

const HOURS: &str = "HUR";

/// Reads a value of `attribute`. The error says what is expected, and does not name the attribute.
///
/// A list is JSON, or rows with `;` between them and `,` between their cells.
pub fn read(attribute: &Attribute, text: &str, zone: &TimeZone) -> Result<Value, Remark> {
    let word = text.trim();
    let value = match attribute.r#type() {
        ValueType::Number | ValueType::Integer => return read_number(attribute, word, zone),
        ValueType::Boolean => read_boolean(word)?.into(),
        ValueType::Enum => read_enum(attribute, word)?.into(),
        ValueType::Point => {
            let point = parse_point(&word.replace(' ', ""));
            let point = point
                .ok_or_else(|| remark::no_place(format!("`{word}` is not a location: write latitude,longitude")))?;
            Value { kind: Some(value::Kind::Point(point)) }
        }
        ValueType::List if !word.starts_with('[') && !attribute.columns.is_empty() => read_rows(attribute, word, zone)?,
        ValueType::Text | ValueType::List | ValueType::Geometry | ValueType::Unspecified => text.into(),
    };
    check_length(attribute, &value)?;
    Ok(value)
}

pub fn check_length(attribute: &Attribute, value: &Value) -> Result<(), Remark> {
    let bytes_max = if attribute.bytes_max == 0 { TEXT_BYTES_MAX } else { attribute.bytes_max as usize };
    match value.text() {
        Some(text) if text.len() > bytes_max => Err(remark::too_long(bytes_max, text.len())),
        _ => Ok(()),
    }
}

fn read_number(attribute: &Attribute, text: &str, zone: &TimeZone) -> Result<Value, Remark> {
    let unit = unit_symbol(&attribute.unit);
    let digits = text.strip_suffix(unit).unwrap_or(text).trim_end();
    let number = match parse_number(&digits.replacen(',', ".", 1)) {
        Some(number) => number,
        None if attribute.time => {
            let time = time::parse(text, zone).map_err(|error| remark::not_time(text, error))?;
            time.as_duration().as_secs_f64().floor()
        }
        None => {
            let hours = parse_hours(text).filter(|_| attribute.unit == HOURS);
            let is_plain = unit.is_empty() || unit == "C62";
            hours
                .ok_or_else(|| if is_plain { remark::not_plain_number(text) } else { remark::not_number(text, unit) })?
        }
    };
    if let Some(minimum) = attribute.minimum.filter(|minimum| number < *minimum) {
        return Err(remark::below_minimum(text, minimum));
    }
    if let Some(maximum) = attribute.maximum.filter(|maximum| number > *maximum) {
        return Err(remark::above_maximum(text, maximum));
    }
    if attribute.r#type() == ValueType::Number {
        return Ok(number.into());
    }
    let integer = digits.parse::<i64>().or_else(|_not_digits| number.to_string().parse());
    integer.map(Value::from).map_err(|_fraction| remark::not_whole(text))
}

/// `7:30` is 7.5.
fn parse_hours(text: &str) -> Option<f64> {
    let (hours, minutes) = text.split_once(':')?;
    let minutes = minutes.parse::<u8>().ok().filter(|minutes| *minutes < 60)?;
    Some(f64::from(hours.parse::<u16>().ok()?) + f64::from(minutes) / 60.0)
}

fn read_boolean(text: &str) -> Result<bool, Remark> {
    match text.to_lowercase().as_str() {
        "true" | "yes" | "1" | "sand" | "ja" => Ok(true),
        "false" | "no" | "0" | "falsk" | "nej" => Ok(false),
        _ => Err(remark::not_boolean(text)),
    }
}

fn read_enum<'a>(attribute: &'a Attribute, text: &str) -> Result<&'a str, Remark> {
    let lower = text.to_lowercase();
    let is_same = |other: &String| other.to_lowercase() == lower;
    let is_title =
        |value: &&String| attribute.value_titles.get(*value).is_some_and(|it| it.title.values().any(is_same));
    let values = || attribute.values.iter();
    let found = values().find(|value| *value == text).or_else(|| values().find(|value| is_same(value)));
    let found = found.or_else(|| values().find(is_title));
    found.map(String::as_str).ok_or_else(|| remark::not_choice(text, attribute.values.join(", ")))
}

fn read_rows(attribute: &Attribute, text: &str, zone: &TimeZone) -> Result<Value, String> {
    let mut rows = Vec::new();
    for (number, line) in (1..).zip(text.split([';', '\n']).filter(|line| !line.trim().is_empty())) {
        let mut reader =
            csv::ReaderBuilder::new().has_headers(false).trim(csv::Trim::All).from_reader(line.trim().as_bytes());
        let cells = reader.records().next().transpose().map_err(|error| error.to_string())?.unwrap_or_default();
        let row = read_row(attribute, &cells.iter().collect::<Vec<_>>(), rows.last(), zone);
        rows.push(row.map_err(|error| format!("row {number}: {error}"))?);
    }
    attribute.list(&rows).map_err(|error| error.to_string())
}

/// Reads the cells of a row, in the order of the list's columns. A time in an hour that occurs twice is in the second one
/// if the `previous` row is not before it.
pub fn read_row(list: &Attribute, cells: &[&str], previous: Option<&Row>, zone: &TimeZone) -> Result<Row, String> {
    if cells.len() != list.columns.len() {
        let names: Vec<_> = list.columns.iter().map(|column| column.name.as_str()).collect();
        return Err(format!("it has {} cells; write {}", cells.len(), names.join(",")));
    }
    let cell = |(column, text): (&Attribute, &&str)| {
        let mut value = read(column, text, zone).map_err(|error| format!("`{}`: {error}", column.name))?;
        let is_repeated = column.time && previous.is_some_and(|row| row[&column.name].number() >= value.number());
        if is_repeated && let Some(later) = time::second_occurrence(text, zone) {
            value = later.as_second().into();
        }
        Ok((column.name.clone(), value))
    };
    list.columns.iter().zip(cells).map(cell).collect()
}

/// A value as [`read`] reads it, without its unit. The time 0, which kinds use for none, is shown as 0.
pub fn show(attribute: &Attribute, value: &Value, zone: &TimeZone) -> String {
    if attribute.time
        && let Some(time) = value.time().and_then(|time| Timestamp::try_from(time).ok())
    {
        return time::show(time, zone);
    }
    let Some(rows) = attribute.rows(value) else { return display(Some(value)) };
    let cells = |row: &Row| attribute.columns.iter().map(|column| show(column, &row[&column.name], zone)).collect();
    let rows: Vec<Vec<String>> = rows.iter().map(cells).collect();
    let is_plain =
        |cell: &String| !cell.is_empty() && cell.trim() == cell && !cell.contains([',', ';', '"', '[', '\n']);
    if rows.is_empty() || !rows.iter().flatten().all(is_plain) {
        return display(Some(value));
    }
    rows.iter().map(|cells| cells.join(",")).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is shown of a text that was read.
    fn again(kind: &str, attribute: &str, text: &str) -> Result<String, String> {
        let kind = kvarter_records::translation::test_harness::kind(kind);
        let attribute = kind.attributes.iter().find(|known| known.name == attribute).unwrap();
        let zone = TimeZone::get("Europe/Copenhagen").unwrap();
        let value = read(attribute, text, &zone)?;
        let shown = show(attribute, &value, &zone);
        assert_eq!(read(attribute, &shown, &zone), Ok(value));
        Ok(shown)
    }

    #[test]
    fn values_are_read_as_people_write_them_and_shown_so_that_they_read_back() {
        for (kind, attribute, text, shown) in [
            ("water_tank", "capacity", " 500,5 m³", "500.5"),
            ("garage", "totalSpotNumber", "120.0", "120"),
            ("waste_container", "storedWasteKind", "GLASS", "glass"),
            ("water_pump", "running", "Ja", "true"),
            ("job", "dueAt", "2026-12-28 14:00", "2026-12-28 14:00:00+01:00"),
            ("job", "dueAt", "1800000000", "2027-01-15 09:00:00+01:00"),
            (
                "forecast",
                "prices",
                "2026-10-25 2:00,1; 2026-10-25 2:00,2",
                "2026-10-25 02:00:00+02:00,1; 2026-10-25 02:00:00+01:00,2",
            ),
            ("building", "openingHours", "Monday, 7:30, 16; friday,8,14;", "monday,7.5,16; friday,8,14"),
            ("bus_stop", "arrivals", r#"1A,"Torvet, nord",t1,60"#, r#"["1A","Torvet, nord","t1",60]"#),
        ] {
            assert_eq!(again(kind, attribute, text).as_deref(), Ok(shown));
        }
    }

    #[test]
    fn an_error_states_what_is_expected() {
        for (kind, attribute, text, error) in [
            ("water_tank", "capacity", "500 l", "`500 l` is not a number of m³"),
            ("water_tank", "capacity", "1.100,5", "`1.100,5` is not a number of m³"),
            ("water_tank", "levelMin", "5", "5 is out of range: the minimum is 20"),
            ("garage", "totalSpotNumber", "1.5", "`1.5` is not a whole number"),
            ("building", "openingHours", "monday,8", "row 1: it has 2 cells; write day,opens,closes"),
            ("building", "openingHours", "monday,8,25", "row 1: `closes`: 25 is out of range: the maximum is 24"),
        ] {
            assert_eq!(again(kind, attribute, text), Err(error.to_owned()));
        }
    }
}
