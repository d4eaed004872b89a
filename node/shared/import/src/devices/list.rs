//! A file whose columns are understood, and the device in each of its rows. Calls no cluster.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, bail, ensure};
use csv::StringRecord;
use jiff::tz::TimeZone;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Kind, KindClass};
use kvarter_conventions::{ID_LABEL, eui};
use kvarter_geo::Crs;
use kvarter_model::labels::STREET_LABEL;
use kvarter_model::{DEVICE_SETTINGS, DeviceSettings, LABEL_VALUE_BYTES_MAX, LABELS_MAX, TITLE_BYTES_MAX};
use kvarter_records::conversion::device_settings;

use super::columns::{Columns, Field, Mapping, Target, Wanted};
use super::dev_eui::DEV_EUI_LABEL;
use super::heading::{DEVICE_ID, REMOVE, plain};
use super::layout::Layout;
use super::name::device_name;
use super::notation::OptionNotation;
use super::place::{PlaceReader, is_missing};
use super::property::PropertyReader;
use super::refusal::Refusal;
use super::{ListOptions, geojson};
use crate::remark::{self, Remark};
use crate::sheet::{Content, Numbers, Sheet};
use crate::value::{self, is_quantity};

pub(super) struct List {
    pub(super) sheet: Sheet,
    /// `row`, or in GeoJSON `feature`.
    pub(super) row_word: &'static str,
    pub(super) wanted: Wanted,
    pub(super) columns: Columns,
    /// By the name of the kind.
    pub(super) layouts: BTreeMap<String, Layout>,
    pub(super) crs: Crs,
    numbers: Numbers,
    zone: TimeZone,
    /// For rows that have none; may be empty.
    kind: String,
    district: String,
    notation: OptionNotation,
}

/// The device of a row.
pub(super) struct Entry {
    pub(super) device: Device,
    /// Keys of the labels that were too long or too many.
    pub(super) labels_left_out: Vec<String>,
    pub(super) is_title_left_out: bool,
    /// The properties that its empty cells remove.
    pub(super) removed: BTreeSet<String>,
    /// The id of the device from which the row was exported.
    pub(super) exported_id: Option<String>,
    /// What is wrong with the row's DevEUI, if that is no reason to refuse it.
    pub(super) dev_eui_warning: Option<Remark>,
}

impl List {
    pub(super) fn open(options: &ListOptions, kinds: Vec<Kind>, zone: TimeZone) -> anyhow::Result<Self> {
        Self::read(&Content::open(&options.file, options.encoding)?, options, kinds, zone)
    }

    pub(super) fn read(
        content: &Content,
        options: &ListOptions,
        kinds: Vec<Kind>,
        zone: TimeZone,
    ) -> anyhow::Result<Self> {
        let mut wanted = Wanted {
            mappings: options.map.clone(),
            labels: options.labels.clone(),
            skipped: options.skip.clone(),
            has_district: options.district.is_some(),
            is_projected: options.crs.as_ref().is_some_and(Crs::is_projected),
        };
        let is_geojson = geojson::is_json(&content.text_start()?);
        let (sheet, own_crs) = if is_geojson {
            ensure!(options.sheet.is_none(), "GeoJSON has no sheets: do not name one");
            let geometry = Mapping {
                target: Target::Field(Field::Geometry),
                column: geojson::GEOMETRY.to_owned(),
                time_unit: None,
            };
            wanted.mappings.insert(0, geometry);
            geojson::read(content)?
        } else {
            (read_table(content, options.sheet.as_deref(), &wanted)?, None)
        };
        let crs = match (&options.crs, own_crs) {
            (Some(crs), _) => crs.clone(),
            (None, Some(name)) => name
                .parse()
                .with_context(|| remark::needs_crs(format!("{sheet}: its `crs` needs to be replaced with --crs")))?,
            (None, None) => Crs::WGS84,
        };
        wanted.is_projected = crs.is_projected();
        let header = sheet.quoted_header();
        let columns =
            Columns::new(sheet.header(), &wanted).with_context(|| format!("{sheet} has the columns {header}"))?;
        ensure!(
            columns.has(Field::Id),
            remark::needs_mapping(format!(
                "{sheet}: no row names a column `device` or `id`; the first has {header}. Name it with {}",
                options.notation.mapping("id")
            ))
        );
        let is_possible = |kind: &Kind| columns.has(Field::Kind) || options.kind.as_ref() == Some(&kind.name);
        let is_about_people = kinds.iter().any(|kind| kind.is_about_people() && is_possible(kind));
        if let Some(heading) = columns.doubtful_ids(&wanted, is_about_people) {
            bail!(remark::needs_mapping(format!(
                "{sheet}: the column `{heading}` may identify people, and the names of devices cannot be erased: name \
                 the column of ids with {}",
                options.notation.mapping("id")
            )));
        }
        ensure!(
            options.kind.is_some() || columns.has(Field::Kind),
            remark::needs_kind(format!(
                "{sheet}: there is no column `kind`: set a kind with {}, or the column with {}",
                options.notation.option("kind"),
                options.notation.mapping("kind")
            ))
        );
        let layouts = kinds.into_iter().map(|kind| (kind.name.clone(), Layout::new(kind, &columns, &wanted)));
        let mut list = Self {
            row_word: if is_geojson { "feature" } else { "row" },
            layouts: layouts.collect(),
            numbers: Numbers::default(),
            notation: options.notation,
            kind: options.kind.clone().unwrap_or_default(),
            district: options.district.as_ref().map(|district| district.short()).unwrap_or_default(),
            sheet,
            wanted,
            columns,
            crs,
            zone,
        };
        ensure!(
            !list.layouts.values().any(|layout| layout.has_personal_ids(&list.columns)),
            remark::personal_ids(&list.sheet)
        );
        if let Some(kind) = &options.kind {
            list.layout_named(kind).with_context(|| remark::no_kind(kind))?;
        }
        list.numbers = list.sheet.numbers(&list.number_columns(), options.decimal)?;
        Ok(list)
    }

    pub(super) fn take_ids_from(&mut self, column: usize) {
        self.columns.take_ids_from(column);
        for layout in self.layouts.values_mut() {
            *layout = Layout::new(layout.kind.clone(), &self.columns, &self.wanted);
        }
    }

    /// The columns whose decimal mark matters or shows that of others. Without any, the file is read once less.
    fn number_columns(&self) -> BTreeSet<usize> {
        let only = self.layout_named(&self.kind).filter(|_| !self.columns.has(Field::Kind));
        let layouts: Vec<_> = only.map_or_else(|| self.layouts.values().collect(), |layout| vec![layout]);
        let properties = layouts.into_iter().flat_map(|layout| &layout.properties);
        let quantities = properties.filter(|property| is_quantity(&property.attribute));
        let mut columns: BTreeSet<_> = quantities.map(|property| property.column).collect();
        if !columns.is_empty() || self.crs.is_projected() {
            columns
                .extend([Field::Latitude, Field::Longitude].into_iter().filter_map(|field| self.columns.index(field)));
        }
        columns
    }

    /// By the kind's name, or by its title if no other kind has that title.
    fn layout_named(&self, typed: &str) -> Option<&Layout> {
        self.layouts.get(typed).or_else(|| self.layouts.get(&value::kind_name(typed))).or_else(|| {
            let typed = plain(typed);
            let mut titled = self.layouts.values().filter(|layout| {
                layout.kind.class() != KindClass::Service
                    && layout.kind.title.values().any(|title| plain(title) == typed)
            });
            titled.next().filter(|_| titled.next().is_none())
        })
    }

    pub(super) fn layout(&self, row: &StringRecord) -> Result<&Layout, Refusal> {
        let count = self.columns.headings.len();
        if row.iter().skip(count).any(|cell| !cell.is_empty()) {
            return Err(Refusal::row(remark::cells(row.len(), count)));
        }
        let typed = match self.columns.cell(row, Field::Kind) {
            "" if self.kind.is_empty() => {
                let option = self.notation.option("kind");
                return Err(Refusal::row(remark::needs_kind(format!("it has no kind: set one with {option}"))));
            }
            "" => &self.kind,
            typed => typed,
        };
        match self.layout_named(typed) {
            None => Err(Refusal::row(remark::no_kind(value::kind_name(typed)))),
            Some(layout) if layout.kind.class() == KindClass::Service => {
                Err(Refusal::row(remark::service(&layout.kind.name)))
            }
            Some(layout) => Ok(layout),
        }
    }

    /// Also returns the row's id if the name differs from it.
    pub(super) fn name<'r>(&self, row: &'r StringRecord) -> Result<(DeviceName, Option<&'r str>), Refusal> {
        self.name_by(self.columns.cell(row, Field::Id), row)
    }

    pub(super) fn name_by<'r>(
        &self,
        id: &'r str,
        row: &StringRecord,
    ) -> Result<(DeviceName, Option<&'r str>), Refusal> {
        let district = match self.columns.cell(row, Field::District) {
            "" => &self.district,
            district => district,
        };
        device_name(id, district, self.notation).map_err(Refusal::row)
    }

    pub(super) fn entry(&self, row: &StringRecord, layout: &Layout) -> Result<Entry, Refusal> {
        let (name, foreign_id) = self.name(row)?;
        let places = PlaceReader { columns: &self.columns, numbers: &self.numbers, crs: &self.crs };
        let located = places.read(row, layout.geometry().is_some())?;

        let mut values = BTreeMap::new();
        let properties = PropertyReader { places: &places, zone: &self.zone, district: name.district() };
        for property in &layout.properties {
            let Some(value) = properties.read(property, row.get(property.column).unwrap_or_default())? else {
                continue;
            };
            let attribute = &property.attribute.name;
            if values.insert(attribute.clone(), value.clone()).is_some_and(|other| other != value) {
                return Err(Refusal::cell(property.column, remark::two_values(attribute)));
            }
        }
        if let Some((column, geometry)) = located.shape
            && let Some(attribute) = layout.geometry()
        {
            let shape = properties.shape(attribute, &geometry);
            let shape = shape.map_err(|reason| Refusal::cell(column, reason.of_property(&attribute.name)))?;
            values.entry(attribute.name.clone()).or_insert(shape);
        }

        let title = self.columns.cell(row, Field::Title);
        let is_title_left_out = title.len() > TITLE_BYTES_MAX;
        let mut device = Device {
            name: name.to_string(),
            kind: layout.kind.name.clone(),
            location: located.place,
            title: (!title.is_empty() && !is_title_left_out).then(|| title.to_owned()),
            properties: values,
            ..device_settings::to_public(self.settings(row)?)
        };
        let labels_left_out = add_labels(&mut device.labels, row, layout, foreign_id);
        if layout.is_dev_eui_guessed && device.labels.get(DEV_EUI_LABEL).is_some_and(|id| eui(id).is_none()) {
            device.labels.remove(DEV_EUI_LABEL);
        }
        let mut removed = self.emptied(row, layout)?;
        removed.retain(|name| !device.properties.contains_key(name));
        let exported_id = self.exported_id(row);
        Ok(Entry { device, labels_left_out, is_title_left_out, removed, exported_id, dev_eui_warning: None })
    }

    fn exported_id(&self, row: &StringRecord) -> Option<String> {
        let headings = &self.columns.headings;
        let column =
            headings.iter().position(|heading| heading.text == DEVICE_ID && !self.wanted.is_skipped(heading))?;
        row.get(column).filter(|id| !id.is_empty()).map(str::to_owned)
    }

    /// The properties with an empty cell under their exact name, if the row asks to remove those.
    fn emptied(&self, row: &StringRecord, layout: &Layout) -> Result<BTreeSet<String>, Refusal> {
        let Some(column) = layout.if_empty else { return Ok(BTreeSet::new()) };
        match row.get(column).unwrap_or_default() {
            "" | "keep" => return Ok(BTreeSet::new()),
            REMOVE => {}
            other => return Err(Refusal::cell(column, format!("`{other}` is neither `keep` nor `{REMOVE}`").into())),
        }
        let empty = layout.properties.iter().filter(|it| row.get(it.column).is_none_or(str::is_empty));
        let named = empty.filter(|it| self.columns.headings[it.column].name == it.attribute.name);
        Ok(named.map(|it| it.attribute.name.clone()).collect())
    }

    /// Reads the settings. A time that is a plain number has the unit that `--map` gives, or else that of its heading.
    fn settings(&self, row: &StringRecord) -> Result<DeviceSettings, Refusal> {
        let mut settings = DeviceSettings::default();
        for (index, setting) in DEVICE_SETTINGS.iter().enumerate() {
            let field = Field::Setting(index);
            let cell = self.columns.cell(row, field);
            let Some(column) = self.columns.index(field).filter(|_| !is_missing(cell)) else { continue };
            let mapping = self.wanted.mappings.iter().find(|mapping| mapping.target == Target::Field(field));
            let mapped_unit = mapping.and_then(|mapping| mapping.time_unit.as_ref());
            let typed = match mapped_unit.or(self.columns.headings[column].unit.as_ref()) {
                Some(unit) if field.is_time() && cell.bytes().all(|byte| byte.is_ascii_digit()) => {
                    format!("{cell} {unit}")
                }
                _ => cell.to_owned(),
            };
            let value = value::parse_setting(setting, &typed).map_err(|reason| Refusal::cell(column, reason.into()))?;
            settings.set(setting, Some(value));
        }
        Ok(settings)
    }
}

fn read_table(content: &Content, name: Option<&str>, wanted: &Wanted) -> anyhow::Result<Sheet> {
    let mut sheet = Sheet::read(content, name, |cells| wanted.score(cells))?;
    let extended = sheet.rows()?.next()?.and_then(|(_, below)| wanted.extended_header(sheet.header(), below));
    if let Some(header) = extended {
        sheet.extend_header(header);
    }
    Ok(sheet)
}

/// Returns the keys of those that do not fit.
fn add_labels(
    labels: &mut BTreeMap<String, String>,
    row: &StringRecord,
    layout: &Layout,
    foreign_id: Option<&str>,
) -> Vec<String> {
    let mut left_out = Vec::new();
    for (column, key) in &layout.labels {
        match row.get(*column).unwrap_or_default() {
            "" => {}
            text if layout.dev_eui == Some(*column) && is_missing(text) => {}
            text if text.len() > LABEL_VALUE_BYTES_MAX || labels.len() == LABELS_MAX => left_out.push(key.clone()),
            text => drop(labels.insert(key.clone(), text.to_owned())),
        }
    }
    if let Some(id) = foreign_id.filter(|id| id.len() <= LABEL_VALUE_BYTES_MAX && !labels.contains_key(ID_LABEL)) {
        if labels.len() == LABELS_MAX {
            let is_spare = |key: &&String| ![STREET_LABEL, DEV_EUI_LABEL].contains(&key.as_str());
            let last = labels.keys().rfind(is_spare).expect("there are several labels").clone();
            labels.remove(&last);
            left_out.push(last);
        }
        labels.insert(ID_LABEL.to_owned(), id.to_owned());
    }
    left_out
}
