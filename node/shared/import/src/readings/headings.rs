//! Which headings name the device, the time and the other fields of a row. Pure.

use std::collections::BTreeMap;

use anyhow::ensure;
use kvarter_kit::time;

use super::{quality, vocabulary, zones};
use crate::devices::{Heading, plain};
use crate::sheet::Sheet;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Field {
    Device,
    District,
    Time,
    /// With a column for the time of day, or alone.
    Date,
    /// The end of an interval that begins at the time.
    Until,
    /// A time zone, or the hours by which the time is ahead of UTC.
    Zone,
    Microsecond,
    /// These three: with a row for each value.
    Attribute,
    Value,
    Unit,
}

/// The known headings of each field as [`plain`] gives them, the preferred ones first. `enhed` is Danish for both
/// device and unit.
const HEADINGS: [(Field, &[&str]); 10] = [
    (
        Field::Device,
        &[
            "device",
            "deviceid",
            "deveui",
            "sensorid",
            "sensor",
            "enhedsid",
            "maalepunkt",
            "maalepunktid",
            "maalepunktsid",
            "id",
            "enhed",
            "deviceidentification",
            "mpan",
            "mprn",
            "cups",
            "prm",
            "identifiantprm",
        ],
    ),
    (Field::District, &["district", "distrikt"]),
    (
        Field::Time,
        &[
            "time",
            "timestamp",
            "datetime",
            "observedat",
            "dateobserved",
            "tidspunkt",
            "tidsstempel",
            "datotid",
            "tid",
            "klokkeslaet",
            "klokken",
            "kl",
            "from",
            "fra",
            "fradato",
            "fratid",
            "fratidspunkt",
            "start",
            "starttime",
            "starttid",
            "starttidspunkt",
            "intervalstart",
        ],
    ),
    (Field::Date, &["date", "dato"]),
    (
        Field::Until,
        &[
            "until",
            "to",
            "til",
            "tildato",
            "tiltid",
            "tiltidspunkt",
            "end",
            "endtime",
            "slut",
            "sluttid",
            "sluttidspunkt",
            "intervalend",
        ],
    ),
    (Field::Zone, &["utcoffset", "gmtoffset", "timezone", "tidszone", "tz"]),
    (Field::Microsecond, &["microsecond", "mikrosekund"]),
    (Field::Attribute, &["attribute", "attribut", "parameter", "variable"]),
    (Field::Value, &["value", "vaerdi", "readvalue", "valeur", "valor"]),
    (Field::Unit, &["unit", "enhed"]),
];

/// Headings that count only in a file without another time, since they often stand beside one.
const OTHER_TIMES: [(Field, &[&str]); 3] = [
    (Field::Time, &["created", "horodate", "periodstart", "startdate"]),
    (Field::Date, &["fecha", "readdate", "readingdate", "settlementdate"]),
    (Field::Until, &["readdateandendtime", "periodend", "enddate"]),
];
/// Headings of meters' numbers. They count only in a file without other ids, since a number changes with its meter.
const METER_NUMBERS: [&str; 5] = ["maalernr", "maalernummer", "maalerid", "meterid", "meternumber"];
/// Headings of the time of day, which count only beside a date without one.
pub(super) const HOURS: [&str; 5] = ["hour", "hora", "heure", "stunde", "settlementperiod"];

impl Field {
    /// The field that `--map` means by `name`.
    pub(super) fn named(name: &str) -> Option<Self> {
        let name = plain(name);
        HEADINGS.iter().find(|(_, headings)| headings.contains(&name.as_str())).map(|(field, _)| *field)
    }
}

/// How much a row looks like the header.
pub(super) fn score(cells: &[&str], map: &[(String, String)]) -> usize {
    // Such as the titles `Date;2026-12-01` and `All times in UTC`.
    let filled = cells.iter().filter(|cell| !cell.is_empty()).count();
    // A workbook gives the heading `00:30` a date around 1900.
    let is_date = |cell: &&str| time::parse_local(cell).is_some_and(|time| time.year() > 1900);
    if filled < 2 || cells.iter().any(is_date) {
        return 0;
    }
    let headings: Vec<Heading> = cells.iter().map(|text| Heading::new(text)).collect();
    let fields = find_fields(&headings, map, &[]);
    let mapped = map.iter().filter(|(_, column)| headings.iter().any(|heading| heading.is_named(column)));
    let has_time = fields.contains_key(&Field::Time) || fields.contains_key(&Field::Date);
    // A workbook may begin with a sheet of its devices.
    if !has_time && !fields.contains_key(&Field::Until) {
        return 0;
    }
    fields.len() + mapped.count() + 2 * usize::from(has_time)
}

/// Fails if `--map` names a column that none of the `parts` of `sheet` has.
pub(super) fn check_map(sheet: &Sheet, parts: &[Sheet], map: &[(String, String)]) -> anyhow::Result<()> {
    let headers = || parts.iter().map(|part| Vec::from_iter(part.header().iter().map(|text| Heading::new(text))));
    for (name, column) in map {
        let may_be_in_rows = |headings: &[Heading]| {
            let has_attributes = find_fields(headings, map, &[]).contains_key(&Field::Attribute);
            !is_field(name) && (has_attributes || headings.iter().any(is_for_descriptions))
        };
        let is_there = headers().any(|all| all.iter().any(|heading| heading.is_named(column)) || may_be_in_rows(&all));
        ensure!(is_there, "{sheet} has no column `{column}`, only {}", sheet.quoted_header());
    }
    Ok(())
}

/// Whether `--map` means something else than an attribute by `name`.
pub(super) fn is_field(name: &str) -> bool {
    Field::named(name).is_some() || quality::is_field(name)
}

/// Whether the heading is that of a column with texts such as `Active Import Interval (kW)`.
pub(super) fn is_for_descriptions(heading: &Heading) -> bool {
    heading.is_named("readtype") || heading.is_named(vocabulary::DIRECTION_LABEL)
}

pub(super) fn is_until(heading: &Heading) -> bool {
    Field::named(&heading.name) == Some(Field::Until)
}

/// `reserved` columns are no fields.
pub(super) fn find_fields(
    headings: &[Heading],
    map: &[(String, String)],
    reserved: &[usize],
) -> BTreeMap<Field, usize> {
    let mut fields = BTreeMap::new();
    let mut taken = reserved.to_vec();
    for (name, column) in map {
        let column = headings.iter().position(|heading| heading.is_named(column));
        taken.extend(column);
        fields.extend(Field::named(name).zip(column));
    }
    // Each heading with and without its unit.
    let forms = |heading: &Heading| {
        [&heading.text, if heading.has_role() { &heading.text } else { &heading.name }].map(|it| plain(it))
    };
    let forms: Vec<[String; 2]> = headings.iter().map(forms).collect();
    let is_named = |column: usize, name: &str| forms[column].iter().any(|form| form == name);
    let is_hour_mapped = fields.get(&Field::Time).is_some_and(|column| HOURS.iter().any(|it| is_named(*column, it)));
    let mut take = |field: Field, fits: &dyn Fn(usize) -> bool| {
        if !fields.contains_key(&field)
            && let Some(column) = (0..headings.len()).find(|column| !taken.contains(column) && fits(*column))
        {
            fields.insert(field, column);
            taken.push(column);
        }
        fields.contains_key(&field)
    };
    for (field, names) in HEADINGS {
        for name in names {
            take(field, &|column| is_named(column, name));
        }
    }
    // A heading may go on with its zone, as `Date Time GMT+01:00` and `HourUTC` do.
    let is_zoned = |column: usize, words: &[&str]| {
        words.iter().any(|word| forms[column][0].contains(word)) && zones::of_heading(&headings[column].text).is_some()
    };
    let has_time = take(Field::Time, &|column| is_zoned(column, &["time", "hour", "tid"]));
    let has_date = take(Field::Date, &|column| is_zoned(column, &["date", "dato"]));
    let has_end = take(Field::Until, &|_| false);
    // An hour needs its date.
    let is_open = |field: Field| match field {
        Field::Date => !has_date && (!has_time || is_hour_mapped),
        _ => !has_time && !has_date && !has_end,
    };
    for (field, names) in OTHER_TIMES.into_iter().filter(|(field, _)| is_open(*field)) {
        take(field, &|column| names.iter().any(|name| is_named(column, name)));
    }
    // As in lists, a first column such as `Beholdernr.` has the ids.
    let is_id = |heading: &Heading| ["id", "nr", "nummer"].iter().any(|ending| plain(&heading.text).ends_with(ending));
    take(Field::Device, &|column| column == 0 && is_id(&headings[0]));
    take(Field::Device, &|column| METER_NUMBERS.iter().any(|name| is_named(column, name)));
    fields
}
