//! Finds the devices of a recording that has no list, and their kind.
//!
//! The result is a list like one that a person writes, so the import of lists checks its ids and converts its properties.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

use anyhow::{Context as _, bail};
use kvarter_api::v1::{Attribute, Kind, KindClass};
use kvarter_conventions::name_part;

use super::columns::{Columns, Field, split_heading};
use super::files::{RecordedFile, RecordedFiles};
use super::periods::DayColumns;
use super::values::{self, Values, find_attribute};
use super::{Devices, ReadingsOptions, units, vocabulary};
use crate::devices::Heading;
use crate::sheet::Writer;

/// The rows of a list by the names that their district and id become. Each row has the district, the id, and the
/// properties.
type Rows = BTreeMap<(String, String), Vec<String>>;

/// A column of a file of readings that has a property of each row's device, such as the capacity of a car park.
struct Property {
    column: usize,
    /// In the list.
    heading: String,
}

/// How well a kind fits the files. Earlier fields weigh more.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Fit {
    /// Whether any of its attributes in the files is not a property.
    has_readings: bool,
    /// How many of them `--map` names.
    mapped: usize,
    attributes: usize,
}

impl Fit {
    /// `found` has the attributes of `kind` that the files have.
    fn of(kind: &Kind, found: &BTreeSet<&str>, map: &[(String, String)]) -> Self {
        Self {
            has_readings: kind.attributes.iter().any(|it| !it.property && found.contains(it.name.as_str())),
            mapped: found.iter().filter(|name| map.iter().any(|(given, _)| given.eq_ignore_ascii_case(name))).count(),
            attributes: found.len(),
        }
    }
}

impl RecordedFiles {
    /// Returns the kind of device that fits the files' attributes better than any other.
    pub(crate) fn infer_kind<'k>(&self, kinds: &'k [Kind]) -> anyhow::Result<&'k Kind> {
        let kinds: Vec<&Kind> =
            kinds.iter().filter(|kind| !matches!(kind.class(), KindClass::Service | KindClass::Record)).collect();
        let mut found: Vec<BTreeSet<&str>> = vec![BTreeSet::new(); kinds.len()];
        let parts: Vec<_> = self.0.iter().map(RecordedFile::parts).collect::<anyhow::Result<_>>()?;
        for file in parts.iter().flatten() {
            let map = file.options.mappings();
            for text in file.attribute_headings(&kinds)? {
                let heading = Heading::new(&text);
                // A column that `--map` has given to one attribute is no evidence for another of its own name.
                let mapped = map.iter().find(|(_, column)| heading.is_named(column)).map(|(name, _)| name);
                let counts = |attribute: &&Attribute| {
                    !attribute.derived && mapped.is_none_or(|name| name.eq_ignore_ascii_case(&attribute.name))
                };
                for (kind, names) in kinds.iter().copied().zip(&mut found) {
                    let attribute = find_attribute(&heading, kind, &map).filter(counts);
                    names.extend(attribute.map(|attribute| attribute.name.as_str()));
                }
            }
        }
        let map = self.0.first().map(|file| file.options.mappings()).unwrap_or_default();
        let fits: Vec<Fit> = kinds.iter().zip(&found).map(|(kind, names)| Fit::of(kind, names, &map)).collect();
        let best_fit = fits.iter().copied().max().unwrap_or_default();
        let best = kinds.iter().copied().zip(fits).filter(|(_, fit)| *fit == best_fit);
        let best: Vec<&Kind> = best.map(|(kind, _)| kind).collect();
        match best[..] {
            _ if !best_fit.has_readings => bail!(
                "no heading of the files is an attribute that a device reports: name one with --map ATTRIBUTE=COLUMN. \
                 If each device has a column, set --attribute ATTRIBUTE"
            ),
            [only] => Ok(only),
            _ => {
                let names: Vec<&str> = best.iter().map(|kind| kind.name.as_str()).collect();
                bail!("the readings fit several kinds of devices: set --kind to one of {}", names.join(", "))
            }
        }
    }

    /// Returns the name of each file, and a list of its devices as CSV. Columns with properties move to the list, and
    /// are no longer read as readings.
    pub(crate) fn take_lists(&mut self, kind: &Kind, silent_hours: &str) -> anyhow::Result<Vec<(String, Vec<u8>)>> {
        let mut lists = Vec::new();
        for whole in &mut self.0 {
            for file in whole.parts()? {
                let (columns, only_device) = file.layout(&[kind])?;
                let properties = file.properties(&columns, kind);
                let rows = if columns.has_one_for_each_device {
                    file.devices_of_headings(&columns, kind)
                } else {
                    file.devices_of_rows(&columns, only_device.as_deref(), &properties)?
                };
                let mut list = Vec::new();
                let mut writer = Writer::new(&mut list, file.sheet.dialect())?;
                let headings = properties.iter().map(|property| property.heading.as_str());
                write_row(&mut writer, ["silent_hours", "title", "district", "id"].into_iter().chain(headings))?;
                for row in rows.values() {
                    // The id becomes a name such as `bull-ring`, and the title keeps its spelling.
                    let title = row[1].as_str();
                    write_row(&mut writer, [silent_hours, title].into_iter().chain(row.iter().map(String::as_str)))?;
                }
                writer.finish()?;
                let listed = properties.iter().map(|property| file.sheet.header()[property.column].clone());
                whole.options.listed_columns.extend(listed);
                lists.push((file.sheet.to_string(), list));
            }
        }
        Ok(lists)
    }
}

impl RecordedFile {
    /// Returns the file's columns, and the device of all its rows if it has only one.
    fn layout(&self, kinds: &[&Kind]) -> anyhow::Result<(Columns, Option<String>)> {
        let mut options = self.options.clone();
        if !self.has_device_for_rows()? && !self.are_headings_devices(kinds) {
            options.device = Some(self.stem.clone());
        }
        let columns = Columns::of(&self.sheet, &options, &Devices::default())?;
        Ok((columns, options.device))
    }

    /// With `--attribute`, headings are devices unless one of them names the values. Without it, they are attributes
    /// unless they have the form `DEVICE:ATTRIBUTE`.
    fn are_headings_devices(&self, kinds: &[&Kind]) -> bool {
        let map = self.options.mappings();
        let attributes = |text: &str| -> Vec<String> {
            let heading = Heading::new(text);
            let found = kinds.iter().filter_map(|kind| find_attribute(&heading, kind, &map));
            found.map(|attribute| attribute.name.clone()).collect()
        };
        let header = self.sheet.header();
        if DayColumns::find(header).is_ok_and(|day| day.is_some_and(|day| header[day.columns[0]].contains(':'))) {
            return false;
        }
        let Some(given) = &self.options.attribute else {
            // Headings such as `quality:inflow` have a role in place of the device.
            let has_device = |text: &&String| text.contains(':') && !Heading::new(text).has_role();
            return header.iter().filter(has_device).any(|text| !attributes(split_heading(text).1).is_empty());
        };
        let is_value = |name: &str| Field::named(name) == Some(Field::Value);
        let names_values = |text: &String| {
            is_value(&Heading::new(text).name) || attributes(text).iter().any(|name| name.eq_ignore_ascii_case(given))
        };
        !header.iter().any(names_values) && !map.iter().any(|(name, _)| is_value(name))
    }

    /// What the file calls its attributes.
    fn attribute_headings(&self, kinds: &[&Kind]) -> anyhow::Result<BTreeSet<String>> {
        if let Some(attribute) = &self.options.attribute {
            return Ok(BTreeSet::from([attribute.clone()]));
        }
        let (columns, _) = self.layout(kinds)?;
        let mut headings = BTreeSet::new();
        if columns.index(Field::Attribute).is_some() {
            let mut rows = self.sheet.rows()?;
            while let Some((_, row)) = rows.next()? {
                headings.insert(columns.cell(row, Field::Attribute).to_owned());
            }
            if columns.descriptions.is_some() {
                let directions: Vec<&str> = headings.iter().filter_map(|text| vocabulary::direction(text)).collect();
                headings.extend(directions.into_iter().map(str::to_owned));
                headings.insert(self.sheet.header()[columns.values[0]].clone());
            }
            return Ok(headings);
        }
        for column in &columns.values {
            let text = self.sheet.header()[*column].as_str();
            headings.insert(if columns.has_one_for_each_device { split_heading(text).1 } else { text }.to_owned());
        }
        Ok(headings)
    }

    fn properties(&self, columns: &Columns, kind: &Kind) -> Vec<Property> {
        if columns.has_one_for_each_device {
            return Vec::new();
        }
        let map = self.options.mappings();
        let given_units = self.options.given_units();
        let mut properties = Vec::new();
        for (column, text) in self.sheet.header().iter().enumerate() {
            let heading = Heading::new(text);
            let Some(attribute) = find_attribute(&heading, kind, &map).filter(|it| it.property) else { continue };
            let name = &attribute.name;
            let given = given_units.iter().find(|(other, _)| other.eq_ignore_ascii_case(name));
            let heading = match given.map(|(_, unit)| unit).or(heading.unit.as_ref()) {
                Some(unit) => format!("property:{name} ({unit})"),
                None => format!("property:{name}"),
            };
            properties.push(Property { column, heading });
        }
        properties
    }

    fn devices_of_headings(&self, columns: &Columns, kind: &Kind) -> Rows {
        let mut devices = Rows::new();
        for column in &columns.values {
            let text = &self.sheet.header()[*column];
            let id = match &self.options.attribute {
                Some(attribute) => without_unit(text, attribute, kind, &self.options),
                None if text.contains(':') => split_heading(text).0.to_owned(),
                None => continue,
            };
            if !id.is_empty() {
                devices.insert((String::new(), name_part(&id)), vec![String::new(), id]);
            }
        }
        devices
    }

    /// A device gets the first value that its rows have for each property.
    fn devices_of_rows(&self, columns: &Columns, only: Option<&str>, properties: &[Property]) -> anyhow::Result<Rows> {
        let mut devices = Rows::new();
        let mut rows = self.sheet.rows()?;
        while let Some((_, row)) = rows.next()? {
            let id = only.unwrap_or_else(|| columns.cell(row, Field::Device));
            // A row of units has no time.
            let has_digit = |field: Field| columns.cell(row, field).contains(|it: char| it.is_ascii_digit());
            if id.is_empty() || !(has_digit(Field::Time) || has_digit(Field::Date)) {
                continue;
            }
            let district = columns.cell(row, Field::District);
            let new_row = || [vec![district.to_owned(), id.to_owned()], vec![String::new(); properties.len()]].concat();
            let cells = devices.entry((name_part(district), name_part(id))).or_insert_with(new_row);
            for (cell, property) in cells.iter_mut().rev().zip(properties.iter().rev()) {
                let text = row.get(property.column).unwrap_or_default();
                if cell.is_empty() && !values::is_missing(text) {
                    text.clone_into(cell);
                }
            }
        }
        Ok(devices)
    }
}

/// The id in the heading of a device's column: `north` in `north (l/s)`, but all of `Bridge (North)` and of `Pump A`.
fn without_unit(text: &str, attribute: &str, kind: &Kind, options: &ReadingsOptions) -> String {
    let heading = Heading::new(text);
    let Some(unit) = &heading.unit else { return heading.text };
    let fits = Values::new(attribute, kind, options, &[]).is_ok_and(|values| values.conversion(unit).is_some());
    let is_unit = if text.ends_with([')', ']']) {
        fits || (units::is_unit(unit) && !units::is_letter(unit))
    } else {
        fits && text.contains(' ')
    };
    if is_unit { heading.name } else { heading.text }
}

fn write_row<'a>(writer: &mut Writer<impl Write>, cells: impl Iterator<Item = &'a str>) -> anyhow::Result<()> {
    for cell in cells {
        writer.text(cell)?;
    }
    writer.end_row().context("the list of devices cannot be written")
}
