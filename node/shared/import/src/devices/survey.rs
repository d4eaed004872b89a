//! What the first pass over a list finds, and whether the list is wrong as a whole.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{bail, ensure};
use kvarter_api::v1::{KindClass, Point};
use kvarter_conventions::{district_of, last_part};
use kvarter_model::DEVICE_SETTINGS;
use kvarter_model::message::value::Kind as Content;
use kvarter_records::conversion::device_settings;

use super::columns::{Field, Target};
use super::layout::property_named;
use super::list::{Entry, List};
use super::pass::{EvaluatedRow, Filled};
use super::references::References;
use super::refusal::{Refusal, Scope};
use crate::plan::{Change, Counts};
use crate::remark::{self, Remark};
use crate::value::is_quantity;

/// What the id in a row of sums becomes.
const SUM_NAMES: [&str; 4] = ["total", "sum", "i-alt", "ialt"];

/// How often something occurs, and where first.
#[derive(Clone, Copy)]
pub(super) struct Tally<T> {
    pub(super) count: u64,
    pub(super) first_row: u64,
    pub(super) first: T,
}

impl<T> Tally<T> {
    fn new(first_row: u64, first: T) -> Self {
        Self { count: 0, first_row, first }
    }
}

/// The devices of one kind.
#[derive(Default)]
pub(super) struct Group {
    pub(super) count: u64,
    /// By attribute.
    pub(super) properties: BTreeMap<String, Values>,
    /// How many get a setting or lose it, by its index in [`DEVICE_SETTINGS`] and its value, if that is an integer.
    pub(super) settings: BTreeMap<(usize, Option<i64>), u64>,
}

#[derive(Default)]
pub(super) struct Values {
    pub(super) count: u64,
    /// The lowest and the highest number.
    pub(super) range: Option<(f64, f64)>,
}

pub(super) struct Survey<'l> {
    pub(super) list: &'l List,
    pub(super) counts: Counts,
    pub(super) refused: u64,
    /// By kind.
    pub(super) groups: BTreeMap<&'l str, Group>,
    /// By whole degrees of latitude and longitude.
    pub(super) places: BTreeMap<(i16, i16), Tally<Point>>,
    /// Devices at 0,0, which is no place.
    pub(super) nowhere: Option<Tally<()>>,
    /// The first row whose id is a word for a sum.
    pub(super) sum_row: Option<u64>,
    /// By key.
    pub(super) labels_left_out: BTreeMap<String, u64>,
    pub(super) titles_left_out: u64,
    /// Accepted rows whose DevEUI is wrong, with the first reason.
    pub(super) wrong_dev_euis: Option<Tally<Remark>>,
    /// By property, the devices that lose it.
    pub(super) removed: BTreeMap<String, u64>,
    /// By district and class.
    pub(super) new_twins: BTreeMap<(String, KindClass), usize>,
    /// `None` if no column is a reference.
    pub(super) references: Option<References<'l>>,
    /// By column, with the first reason.
    pub(super) refused_cells: BTreeMap<usize, Tally<Remark>>,
}

impl<'l> Survey<'l> {
    pub(super) fn new(list: &'l List) -> Self {
        let mut properties = list.layouts.values().flat_map(|layout| &layout.properties);
        let has_references = properties.any(|property| !property.attribute.refers_to.is_empty());
        Self {
            list,
            counts: Counts::default(),
            refused: 0,
            groups: BTreeMap::new(),
            places: BTreeMap::new(),
            nowhere: None,
            sum_row: None,
            labels_left_out: BTreeMap::new(),
            titles_left_out: 0,
            wrong_dev_euis: None,
            removed: BTreeMap::new(),
            new_twins: BTreeMap::new(),
            references: has_references.then(References::default),
            refused_cells: BTreeMap::new(),
        }
    }

    /// Fails if the row shows that a whole column is wrong.
    pub(super) fn add(&mut self, EvaluatedRow { row, result }: EvaluatedRow) -> anyhow::Result<()> {
        match result {
            Ok((entry, change)) => self.add_entry(row, entry, change),
            Err(Refusal { reason, scope: Scope::Column(column) }) => {
                let List { sheet, row_word, columns, .. } = self.list;
                let heading = &columns.headings[column].text;
                let english = format!("{sheet}, column `{heading}`, {row_word} {row}: {reason}");
                bail!(remark::refused_column(heading, row, english).caused_by(&reason));
            }
            Err(Refusal { reason, scope }) => {
                self.refused += 1;
                if let Scope::Cell(column) = scope {
                    self.refused_cells.entry(column).or_insert(Tally::new(row, reason)).count += 1;
                }
            }
        }
        Ok(())
    }

    fn add_entry(&mut self, row: u64, entry: Entry, change: Change) {
        let mut device = entry.device;
        for name in entry.removed {
            device.properties.remove(&name);
            *self.removed.entry(name).or_default() += 1;
        }
        let layout = &self.list.layouts[&device.kind];
        self.counts.add(change);
        if change == Change::New {
            let district = district_of(&device.name).unwrap_or_default().to_owned();
            let class = if layout.kind.class() == KindClass::Record { KindClass::Record } else { KindClass::Device };
            *self.new_twins.entry((district, class)).or_default() += 1;
        }
        if change == Change::New && SUM_NAMES.contains(&last_part(&device.name)) {
            self.sum_row.get_or_insert(row);
        }
        if let Some(references) = &mut self.references {
            references.add(row, &device, layout);
        }
        let group = self.groups.entry(&layout.kind.name).or_default();
        group.count += 1;
        let settings = device_settings::from_public(&device);
        for (index, setting) in DEVICE_SETTINGS.iter().enumerate() {
            let Some(value) = settings.value(setting) else { continue };
            let integer = if let Some(Content::Integer(integer)) = value.kind { Some(integer) } else { None };
            *group.settings.entry((index, integer)).or_default() += 1;
        }
        for (attribute, value) in device.properties {
            let values = group.properties.entry(attribute).or_default();
            values.count += 1;
            if let Some(number) = value.number() {
                let (lowest, highest) = values.range.unwrap_or((number, number));
                values.range = Some((lowest.min(number), highest.max(number)));
            }
        }
        for key in entry.labels_left_out {
            *self.labels_left_out.entry(key).or_default() += 1;
        }
        if let Some(warning) = entry.dev_eui_warning {
            self.wrong_dev_euis.get_or_insert(Tally::new(row, warning)).count += 1;
        }
        self.titles_left_out += u64::from(entry.is_title_left_out);
        match device.location {
            None => {}
            Some(Point { latitude: 0.0, longitude: 0.0 }) => self.nowhere.get_or_insert(Tally::new(row, ())).count += 1,
            Some(place) => {
                #[expect(clippy::cast_possible_truncation, reason = "degrees of the Earth")]
                let degrees = (place.latitude.floor() as i16, place.longitude.floor() as i16);
                self.places.entry(degrees).or_insert(Tally::new(row, place)).count += 1;
            }
        }
    }

    /// Fails if most cells of a column are refused. Its unit or coordinate system is wrong then, so the cells that pass
    /// are wrong too. Also fails if `--map` names a property that none of the list's kinds has.
    pub(super) fn check(&self, filled: &Filled) -> anyhow::Result<()> {
        let List { sheet, row_word, columns, layouts, wanted, .. } = self.list;
        for (column, Tally { count, first_row, first }) in &self.refused_cells {
            let cells: u64 = filled.values().map(|counts| counts[*column]).sum();
            if *count > 1 && *count > cells / 2 {
                let advice = self.advice(*column, filled).map(|advice| format!("\n  {advice}")).unwrap_or_default();
                let heading = &columns.headings[*column].text;
                let english = format!(
                    "{sheet}, column `{heading}`: {count} of {cells} values are refused, so nothing was changed\n  the \
                     first is in {row_word} {first_row}: {first}{advice}"
                );
                bail!(remark::refused_column(heading, first_row, english).caused_by(first));
            }
        }
        for mapping in &wanted.mappings {
            let Target::Property { name, .. } = &mapping.target else { continue };
            let Some(first_kind) = filled.keys().next() else { continue };
            ensure!(
                filled.keys().any(|kind| property_named(&layouts[kind].kind, name).is_some()),
                remark::needs_mapping(format!(
                    "--map: `{name}` is neither a field (id, kind, district, title, place, geometry, latitude, longitude, \
                     x, y, {}) nor a property of the list's kinds: see `kvarter kind get {first_kind}`",
                    Field::setting_names()
                ))
            );
        }
        Ok(())
    }

    /// What to do about refused values in `column`, if it has the DevEUIs or sets a property.
    pub(super) fn advice(&self, column: usize, filled: &Filled) -> Option<Remark> {
        if filled.keys().any(|kind| self.list.layouts[kind].dev_eui == Some(column)) {
            let heading = &self.list.columns.headings[column].text;
            let english = format!("correct the DevEUIs; if `{heading}` has something else, give it another heading");
            return Some(remark::wrong_column(heading, english));
        }
        let mut properties = filled.keys().flat_map(|kind| &self.list.layouts[kind].properties);
        let attribute = &properties.find(|property| property.column == column)?.attribute;
        let titles = attribute.value_titles.values().flat_map(|titles| titles.title.values());
        let titles: BTreeSet<_> = titles.map(String::as_str).collect();
        let has_titles = !titles.is_empty();
        let fix = if has_titles {
            format!("use its values or their titles ({})", Vec::from_iter(titles).join(", "))
        } else if is_quantity(attribute) && !attribute.unit.is_empty() {
            "correct the values or the unit in the heading".to_owned()
        } else {
            "correct the values".to_owned()
        };
        let name = &attribute.name;
        // A label has no lifetime, and every reader sees it.
        if attribute.personal_days > 0 {
            return Some(remark::wrong_values(name, format!("for `{name}`, {fix}")));
        }
        let heading = &self.list.columns.headings[column].text;
        let english =
            format!("for `{name}`, {fix}; or keep the column as a label with --label '{heading}', or --skip it");
        Some(if has_titles { remark::wrong_values(name, english) } else { remark::wrong_column(heading, english) })
    }
}
