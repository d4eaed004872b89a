//! Describes how a list is read, what is left out of it, and what looks wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use kvarter_api::v1::Point;
use kvarter_conventions::unit_symbol;
use kvarter_model::message::{Value, value::Kind as Content};
use kvarter_model::{DEVICE_SETTINGS, LABEL_VALUE_BYTES_MAX, LABELS_MAX, SettingFormat, TITLE_BYTES_MAX};
use serde_json::{Value as Json, json};

use super::heading::Role;
use super::layout::{Layout, UNNAMED};
use super::list::List;
use super::pass::Filled;
use super::survey::{Group, Survey, Tally};
use crate::plan::Counts;
use crate::remark::{self, Remark};
use crate::value::is_quantity;

/// Devices further than this from most others count as far away, in degrees. No city is so large.
const NEAR_DEGREES: i16 = 2;

pub struct Summary {
    pub file: String,
    /// `id from Nr, kind; labels: street`
    columns: String,
    /// A line for each kind, and one for each of its properties.
    kinds: Vec<String>,
    /// Reasons by heading.
    left_out: BTreeMap<String, &'static str>,
    pub(super) counts: Counts,
    pub refused: u64,
    places: String,
    pub warnings: Vec<Remark>,
}

impl Summary {
    pub(super) fn new(survey: &Survey<'_>, filled: &Filled) -> Self {
        let list = survey.list;
        let mut labels = BTreeSet::new();
        let mut left_out = BTreeMap::new();
        let mut warnings = Vec::from_iter(list.sheet.sheets_left_out());
        for (kind, counts) in filled {
            let layout = &list.layouts[kind];
            labels.extend(layout.labels.iter().filter(|(column, _)| counts[*column] > 0));
            for (column, reason) in layout.left_out.iter().filter(|(column, _)| counts[*column] > 0) {
                left_out.insert(list.columns.headings[*column].text.clone(), *reason);
            }
            let columns = (0..counts.len()).filter(|column| counts[*column] > 0);
            warnings.extend(columns.filter_map(|column| layout.doubt(&list.columns, column, &list.wanted)));
            warnings.extend(layout.unset_personal());
        }
        warnings.extend(unnamed_columns(list, &left_out));
        warnings.extend(survey.refused_cells.keys().filter_map(|column| survey.advice(*column, filled)));
        if let Some(row) = survey.sum_row {
            warnings.push(remark::sum(row, list.row_word));
        }
        for (key, count) in &survey.labels_left_out {
            let english = format!(
                "label {key}: left out of {}: longer than {LABEL_VALUE_BYTES_MAX} bytes, or more than {LABELS_MAX} labels",
                devices(*count)
            );
            warnings.push(remark::no_room(key, count, english));
        }
        for (name, count) in &survey.removed {
            let english = format!(
                "empty cells remove {name} from {}; to keep it, add --skip {}",
                devices(*count),
                Role::IfEmpty.prefix()
            );
            warnings.push(remark::removes(name, count, english));
        }
        if let Some(Tally { count, first_row, first }) = &survey.wrong_dev_euis {
            let english = format!(
                "label dev_eui: invalid or repeated for {}, the first in {} {first_row}: {first}",
                devices(*count),
                list.row_word
            );
            warnings.push(remark::wrong_dev_euis(count, first_row, english));
        }
        if survey.titles_left_out > 0 {
            let count = survey.titles_left_out;
            let english = format!("title: left out of {}: longer than {TITLE_BYTES_MAX} bytes", devices(count));
            warnings.push(remark::long_titles(count, english));
        }
        let labels: Vec<_> = labels.into_iter().map(|(column, key)| list.columns.source(key, *column)).collect();
        let labels = if labels.is_empty() { "none".to_owned() } else { labels.join(", ") };
        let kinds = survey
            .groups
            .iter()
            .flat_map(|(kind, group)| kind_lines(list, &list.layouts[*kind], group, &filled[*kind]));
        Self {
            file: list.sheet.to_string(),
            columns: format!("{}; labels: {labels}", list.columns.meaning()),
            kinds: kinds.collect(),
            left_out,
            counts: survey.counts,
            refused: survey.refused,
            places: places(survey, &mut warnings),
            warnings,
        }
    }

    fn devices(&self) -> u64 {
        (self.counts.new + self.counts.changed + self.counts.unchanged) as u64
    }

    pub fn json(&self) -> Json {
        let Counts { new, changed, unchanged } = self.counts;
        json!({
            "devices": self.devices(), "refused": self.refused, "new": new, "changed": changed, "unchanged": unchanged,
            "columns": self.columns, "kinds": self.kinds, "left_out": self.left_out, "warnings": self.warnings,
        })
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}: {}", self.file, self.columns)?;
        let mut by_reason: BTreeMap<_, Vec<_>> = BTreeMap::new();
        // The unnamed columns have a warning instead.
        for (heading, reason) in self.left_out.iter().filter(|(_, reason)| **reason != UNNAMED) {
            by_reason.entry(reason).or_default().push(format!("`{heading}`"));
        }
        for (reason, headings) in by_reason {
            let verb = if headings.len() == 1 { "is" } else { "are" };
            writeln!(f, "{} {verb} left out: {reason}", headings.join(", "))?;
        }
        self.kinds.iter().try_for_each(|line| writeln!(f, "{line}"))?;
        writeln!(f, "{} to register ({}), refused rows: {}", devices(self.devices()), self.counts, self.refused)?;
        write!(f, "places: {}", self.places)?;
        self.warnings.iter().try_for_each(|warning| write!(f, "\nwarning: {warning}"))
    }
}

/// Names the columns that are left out because nobody has asked for them, and the options that ask for them.
fn unnamed_columns(list: &List, left_out: &BTreeMap<String, &'static str>) -> Option<Remark> {
    let headings = list.columns.headings.iter().map(|heading| heading.text.as_str());
    let unnamed: Vec<_> = headings.filter(|heading| left_out.get(*heading) == Some(&UNNAMED)).collect();
    if unnamed.is_empty() {
        return None;
    }
    let mut english = format!(
        "left out, since every reader would see their text: `{}`; to store a column as a label, add --label COLUMN",
        unnamed.join("`, `")
    );
    if let Some(column) = list.columns.unnamed_titles {
        english += &format!("; for titles, add --map 'title={}'", list.columns.headings[column].text);
    }
    Some(remark::unnamed_columns(unnamed.join(", "), english))
}

fn devices(count: u64) -> String {
    kvarter_kit::counted(count, "device")
}

/// The ranges let the user see a wrong unit that no limit of the kind catches.
fn kind_lines(list: &List, layout: &Layout, group: &Group, filled: &[u64]) -> Vec<String> {
    let mut lines = vec![format!("{}: {}", layout.kind.name, devices(group.count))];
    for attribute in &layout.kind.attributes {
        let Some(values) = group.properties.get(&attribute.name) else { continue };
        let columns =
            layout.properties.iter().filter(|it| it.attribute.name == attribute.name && filled[it.column] > 0);
        let headings: Vec<_> = columns.map(|it| list.columns.headings[it.column].text.as_str()).collect();
        let source = match headings.join(" and ") {
            headings if headings == attribute.name => String::new(),
            headings if headings.is_empty() => " from the geometry".to_owned(),
            headings => format!(" from {headings}"),
        };
        let range = match values.range {
            Some((lowest, highest)) if is_quantity(attribute) => {
                let start = if lowest < highest { format!("{lowest} to ") } else { String::new() };
                format!(", {start}{highest} {}", unit_symbol(&attribute.unit))
            }
            _ => String::new(),
        };
        lines.push(format!("  {}{source}: {}{}", attribute.name, devices(values.count), range.trim_end()));
    }
    for (&(index, integer), count) in &group.settings {
        let setting = &DEVICE_SETTINGS[index];
        let mut subject = setting.words();
        if setting.format != SettingFormat::Hours {
            let value = Value { kind: integer.map(Content::Integer) };
            subject += &format!(" {}", crate::value::show_setting(setting, &value));
        }
        lines.push(format!("  {subject}: {}", devices(*count)));
    }
    lines
}

/// Where most devices are. Adds warnings about the others.
fn places(survey: &Survey<'_>, warnings: &mut Vec<Remark>) -> String {
    let row_word = survey.list.row_word;
    if let Some(nowhere) = survey.nowhere {
        let english = format!("{} at 0,0, the first in {row_word} {}", devices(nowhere.count), nowhere.first_row);
        warnings.push(remark::at_origin(nowhere.count, nowhere.first_row, english));
    }
    let Some((centre, most)) = survey.places.iter().max_by_key(|(_, tally)| tally.count) else {
        return "none; if the list has them, name the columns with --map place=COLUMN or --map x=COLUMN,y=COLUMN"
            .to_owned();
    };
    let is_near = |(latitude, longitude): &(i16, i16)| {
        (latitude - centre.0).abs() <= NEAR_DEGREES && (longitude - centre.1).abs() <= 2 * NEAR_DEGREES
    };
    let (near, far): (Vec<_>, Vec<_>) = survey.places.iter().partition(|(degrees, _)| is_near(degrees));
    let show = |place: Point| format!("{:.4},{:.4}", place.latitude, place.longitude);
    if let Some((_, first)) = far.iter().min_by_key(|(_, tally)| tally.first_row) {
        let count = far.iter().map(|(_, tally)| tally.count).sum();
        let english = format!(
            "{} far from there, the first in {row_word} {} at {}: are latitude and longitude swapped?",
            devices(count),
            first.first_row,
            show(first.first)
        );
        warnings.push(remark::far(count, first.first_row, english));
    }
    let crs = &survey.list.crs;
    let converted = if crs.is_projected() { format!(", converted from {crs}") } else { String::new() };
    let count = devices(near.iter().map(|(_, tally)| tally.count).sum());
    format!("{count} near latitude,longitude {}{converted}", show(most.first))
}
