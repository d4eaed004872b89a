//! `kvarter twin set`: properties, title, place, labels and desired values of one twin.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Bound, DesiredValue, Device, Kind, PatchDesiredRequest, Point, Priority, Value};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::text::Encoding;
use kvarter_conventions::{HolderKind, NOT_PERSONAL_LABEL, TAG_LABEL, unit_symbol};
use kvarter_import::sheet::Sheet;
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_model::{DEVICE_SETTINGS, DeviceSetting, DeviceSettings};
use kvarter_records::conversion::device_settings;
use serde_json::json;

use super::settings::SettingOptions;
use super::{authors, hold_text, kind_of, references, release, show};
use crate::command::priority;
use crate::duration::{self, HoldTime};
use crate::query::label;
use crate::{json, subjects, trace};

const TITLE: &str = "title";
const LIMIT_ADVICE: &str = "\nthe kind limits how fast this value may change; to stop a pump or the like at once, add \
                            --priority emergency";

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter twin set works/tower-1 capacity=500 title=Vandtårnet
  kvarter twin set works/pump-1 tank=tower-1
  kvarter twin set street/bin-1 --at 56.15,10.21 --label street=Algade
  kvarter twin set street/noise-1 --expected-interval 1h
  kvarter twin set centre/garage-1 --silent-hours 17:00..08:00
  kvarter twin set centre/school 'openingHours=monday,7:30,16; tuesday,7:30,16'
  kvarter twin set city/forecast prices=@prices.csv
  kvarter twin set harbour/order-7 'expectedBy=2026-12-28 14:00'
  kvarter twin set harbour/lamp-1 dimmingLevel=100 --for 2h
  kvarter twin set harbour/lamp-1 'dimmingLevel>=30'        services may set more, but not less
  kvarter twin set harbour/lamp-1 dimmingLevel=100 --priority emergency --if-version 17

`kvarter kind get KIND` shows which attributes are properties or writable, and the columns of lists. A property, such as \
a capacity, stays until you change it. If several values are desired for a writable attribute, the one with the highest \
priority applies; `kvarter twin get` shows who set it, and until when.

A value has the type of its attribute: true, 40, 2.5, 56.16,10.2 (a place), a time in the city's time zone, or text. A \
list has `;` between its rows and `,` between their cells, or is @FILE: a spreadsheet with the names of its columns.")]
pub(crate) struct Change {
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_parser = crate::device_name::parse)]
    device: DeviceName,
    /// Attributes to set
    #[arg(value_name = "ATTRIBUTE=VALUE", value_parser = value::parse_assignment, required_unless_present_any = other_changes())]
    set: Vec<(String, String)>,
    /// Encoding of a CSV file in @FILE, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    encoding: Encoding,
    /// Place of the twin, e.g. 56.15,10.21
    #[arg(long, value_name = "LAT,LON", value_parser = value::parse_place, allow_hyphen_values = true)]
    at: Option<Point>,
    /// Set a label and keep the others, e.g. street=Algade; `street=` removes it. Repeat it for more
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
    #[command(flatten)]
    settings: SettingOptions,
    /// How long to hold the values, e.g. 2h; `forever`: until you release them
    #[arg(long = "for", value_name = "TIME", value_parser = duration::parse_hold, default_value = "forever")]
    hold_time: HoldTime,
    /// Priority of the values: the highest wins
    #[arg(long, value_parser = priority(), default_value = "operator")]
    priority: Priority,
    /// The earlier references and labels were mistakes: totals and comparisons use the new ones for the whole past
    #[arg(long)]
    whole_past: bool,
    /// Set them only if the twin has this version
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u64).range(1..))]
    if_version: Option<u64>,
    /// Record a trace whatever the sampling rate, and print its id on standard error. Nodes must export traces
    #[arg(long)]
    trace: bool,
}

/// The ids of the options that change a twin without an assignment.
fn other_changes() -> impl Iterator<Item = &'static str> {
    ["at", "labels"].into_iter().chain(DEVICE_SETTINGS.iter().map(|setting| setting.name))
}

/// The changes to a twin's registration.
#[derive(Debug, Default, PartialEq)]
struct Description {
    title: Option<String>,
    place: Option<Point>,
    settings: DeviceSettings,
    /// An empty value removes its label.
    labels: BTreeMap<String, String>,
}

impl Change {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        trace::run("kvarter twin set", self.trace, Box::pin(self.apply(client, output))).await
    }

    async fn apply(mut self, client: &Client, output: Output) -> anyhow::Result<()> {
        let kind = kind_of(&self.device, client).await?;
        let zone = time::zone_for(&kind.attributes, client).await?;
        let title = self.set.extract_if(.., |(name, _)| is_title(&kind, name)).last().map(|(_, title)| title);
        if let Some(title) = &title {
            let bytes_max = kvarter_model::TITLE_BYTES_MAX;
            ensure!(title.len() <= bytes_max, "the title has {} bytes, and may have {bytes_max}", title.len());
        }
        for (name, typed) in &self.set {
            let is_attribute = kind.attributes.iter().any(|attribute| attribute.name == *name);
            let plain = name.replace(['_', '-'], "").to_ascii_lowercase();
            if let Some(setting) = DEVICE_SETTINGS.iter().find(|setting| setting.headings[0] == plain) {
                ensure!(is_attribute, "`{name}` is no attribute: write --{} {typed}", setting.option);
            }
        }
        let SettingOptions(settings) = self.settings;
        for (setting, _) in settings.iter() {
            let phrase = setting.phrase();
            let has = if setting.article.is_some() { "has" } else { "have" };
            ensure!(kind.class() == kvarter_api::v1::KindClass::Device, "only devices have {phrase}");
            ensure!(matches!(self.hold_time, HoldTime::Forever), "{phrase} {has} no end: leave out --for");
        }
        let description = Description { title, place: self.at, settings, labels: self.labels.into_iter().collect() };
        let set = self.set.iter().map(|(name, typed)| desired(&kind, name, typed, &zone, self.encoding));
        let set = set.collect::<anyhow::Result<Vec<_>>>()?;
        let is_property =
            |value: &DesiredValue| kind.attributes.iter().any(|it| it.name == value.attribute && it.property);
        let values = set.iter().filter_map(|it| Some((it.attribute.as_str(), it.value.as_ref()?)));
        let done = match self.hold_time {
            HoldTime::Forever if set.iter().all(is_property) => {
                let values = values.clone().map(|(name, value)| show::assignment(&kind, name, value, &zone));
                format!("set {}", values.chain(description.changes()).collect::<Vec<_>>().join(", "))
            }
            hold_time => format!("held {hold_time}"),
        };
        let mut warnings =
            references::warnings(&self.device, &kind, values, references::Spelling::Typed, client).await?;
        warnings.extend(release::warning_before(&self.device, &kind, &set, client).await);
        if kind.class() == kvarter_api::v1::KindClass::Device && !set.iter().all(is_property) {
            warnings.extend(warning_of_restore(client).await);
            warnings.extend(super::plant::read_warning(&self.device, &kind, self.priority, client).await);
        }
        let request = PatchDesiredRequest {
            name: self.device.to_string(),
            set,
            if_version: self.if_version.unwrap_or_default(),
            priority: self.priority.into(),
            hold_time: self.hold_time.to_message()?,
            ..PatchDesiredRequest::default()
        };
        // The description is sent only if the cluster takes the request.
        let mut answer = client.patch_desired(request).await?;
        if !description.is_empty() {
            answer.version = description.apply(&self.device, client).await?;
        }
        if self.whole_past {
            let name = self.device.to_string();
            let correction = PatchDesiredRequest { name, corrects_past: true, ..PatchDesiredRequest::default() };
            answer.version = client.patch_desired(correction).await?.version;
        }
        let mut text = format!("{done}; the twin has version {} now", answer.version);
        if !output.is_json() && !answer.outranked_by.is_empty() {
            let zone = time::shown_zone(client, output).await;
            subjects::name_people(authors(&mut answer.outranked_by), client).await;
            for held in &answer.outranked_by {
                let hold_text = hold_text(held, &value::display(held.value.as_ref()), &zone);
                text += &format!("\nit does not apply yet: {} is held {hold_text}", held.attribute);
            }
            let is_waiting =
                answer.outranked_by.iter().any(|held| HolderKind::of(&held.holder) == HolderKind::RateLimit);
            if is_waiting && self.priority != Priority::Emergency {
                text += LIMIT_ADVICE;
            }
        }
        text.extend(warnings.iter().map(|warning| format!("\nwarning: {warning}")));
        let json = json!({
            "version": answer.version,
            "position": json::position(answer.position.as_ref()),
            "outranked_by": answer.outranked_by.iter().map(json::desired_value).collect::<Vec<_>>(),
            "warnings": warnings,
        });
        Ok(output.print(&json, text)?)
    }
}

/// An operator's kind may have an attribute of that name.
fn is_title(kind: &Kind, name: &str) -> bool {
    name == TITLE && kind.attributes.iter().all(|attribute| attribute.name != TITLE)
}

fn desired(kind: &Kind, name: &str, typed: &str, zone: &TimeZone, encoding: Encoding) -> anyhow::Result<DesiredValue> {
    // `speed<=50` was split at the equals sign.
    let (attribute, bound) = match (name.strip_suffix('<'), name.strip_suffix('>')) {
        (Some(name), _) => (name, Bound::AtMost),
        (_, Some(name)) => (name, Bound::AtLeast),
        _ => (name, Bound::Unspecified),
    };
    let value = Some(read_value(kind, attribute, typed, zone, encoding)?);
    Ok(DesiredValue { attribute: attribute.to_owned(), value, bound: bound.into(), ..DesiredValue::default() })
}

/// As [`value::parse_as`]; for a list with columns, `@FILE` reads its rows from a file.
pub(crate) fn read_value(
    kind: &Kind,
    name: &str,
    typed: &str,
    zone: &TimeZone,
    encoding: Encoding,
) -> anyhow::Result<Value> {
    let list = kind.attributes.iter().find(|attribute| attribute.name == name && !attribute.columns.is_empty());
    match list.zip(typed.strip_prefix('@')) {
        Some((list, file)) => read_rows(list, Path::new(file), zone, encoding).with_context(|| format!("`{name}`")),
        None => value::parse_as(&kind.attributes, name, typed, zone),
    }
}

fn read_rows(list: &Attribute, file: &Path, zone: &TimeZone, encoding: Encoding) -> anyhow::Result<Value> {
    let is_named = |column: &Attribute, heading: &str| {
        let heading = heading.strip_suffix(&format!(" ({})", unit_symbol(&column.unit))).unwrap_or(heading);
        column.title.values().chain([&column.name]).any(|name| name.to_lowercase() == heading.to_lowercase())
    };
    let named = |cells: &[&str]| list.columns.iter().filter(|it| cells.iter().any(|cell| is_named(it, cell))).count();
    let names = list.columns.iter().map(|column| column.name.as_str()).collect::<Vec<_>>().join(", ");
    let sheet = Sheet::open(file, encoding, named).with_context(|| format!("its columns are {names}"))?;
    let index = |column: &Attribute| {
        let index = sheet.header().iter().position(|heading| is_named(column, heading));
        let headings: Vec<_> = [&column.name].into_iter().chain(column.title.values()).map(String::as_str).collect();
        index.with_context(|| format!("{} has no column `{}`", file.display(), headings.join("` or `")))
    };
    let indexes = list.columns.iter().map(index).collect::<anyhow::Result<Vec<_>>>()?;
    let numeric = list.columns.iter().zip(&indexes).filter(|(column, _)| value::is_quantity(column));
    let numeric = numeric.map(|(_, index)| *index).collect();
    let numbers = sheet.numbers(&numeric, None)?;
    let mut rows = Vec::new();
    let mut lines = sheet.rows()?;
    while let Some((line, record)) = lines.next()? {
        let mut cells = Vec::new();
        for index in &indexes {
            let cell = record.get(*index).unwrap_or_default();
            let number = if numeric.contains(index) { numbers.read(*index, cell) } else { Ok(None) };
            let number = number.ok().with_context(|| {
                format!("{}, line {line}: `{cell}` is ambiguous: write it without separating thousands", file.display())
            })?;
            cells.push(number.map_or_else(|| cell.to_owned(), |number| number.digits + number.rest));
        }
        let row = value::read_row(list, &cells.iter().map(String::as_str).collect::<Vec<_>>(), rows.last(), zone);
        rows.push(row.map_err(|error| anyhow::anyhow!("{}, line {line}: {error}", file.display()))?);
    }
    let value = list.list(&rows)?;
    value::check_length(list, &value).map_err(|error| anyhow::anyhow!("{} rows are too many: {error}", rows.len()))?;
    Ok(value)
}

/// The order matters more than this warning, so a failure gives none.
async fn warning_of_restore(client: &Client) -> Option<String> {
    let status = client.cluster_status().await.ok()?;
    let is_held = status.is_holding_back_orders();
    is_held.then(|| "the cluster was restored, and sends no orders before `kvarter restore confirm`".to_owned())
}

impl Description {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    fn changes(&self) -> impl Iterator<Item = String> {
        let title = self.title.iter().map(|title| format!("title={title}"));
        let place = self.place.iter().map(|place| format!("place {}", value::place(place)));
        let labels = self.labels.iter().map(|(name, value)| match value.as_str() {
            "" => format!("no label {name}"),
            value => format!("label {name}={value}"),
        });
        let settings = self.settings.iter();
        let settings = settings.map(|(it, value)| format!("{} {}", it.words(), value::show_setting(it, &value)));
        title.chain(place).chain(settings).chain(labels)
    }

    /// Registers the twin again with all that is not changed, and returns its version.
    async fn apply(self, name: &DeviceName, client: &Client) -> anyhow::Result<u64> {
        let subject = |setting: &DeviceSetting| match setting.article {
            Some(_) => format!("the {}", setting.words()),
            None => format!("the setting of {}", setting.words()),
        };
        let mut parts = Vec::new();
        parts.extend(self.title.is_some().then(|| "the title".to_owned()));
        parts.extend(self.place.is_some().then(|| "the place".to_owned()));
        parts.extend(self.settings.iter().map(|(setting, _)| subject(setting)));
        parts.extend((!self.labels.is_empty()).then(|| "a label".to_owned()));
        let twin = client.twin(name, Duration::ZERO).await?.twin.unwrap_or_default();
        let Device { name, kind, location, mut labels, .. } = twin.device.unwrap_or_default();
        labels.retain(|name, _| !self.labels.contains_key(name));
        // The cluster keeps `not_personal`, and the `tag` of a bound device, if the registration leaves them out.
        let is_sent = |name: &str, value: &str| {
            !value.is_empty() || name == NOT_PERSONAL_LABEL || (name == TAG_LABEL && twin.binding.is_some())
        };
        labels.extend(self.labels.into_iter().filter(|(name, value)| is_sent(name, value)));
        let location = self.place.or(location);
        let device =
            Device { name, kind, location, labels, title: self.title, ..device_settings::to_public(self.settings) };
        match client.register_all(vec![device]).await? {
            Ok(changed) => Ok(twin.version + changed as u64),
            Err(refused) => anyhow::bail!("{} was not set: {}", parts.join(" or "), refused.reason),
        }
    }
}
