//! Imports old readings for history, and for the services that learn from them.
//!
//! `table` reads and checks the whole file: `sections` divides it at its headers, and `reader` reads each part with the
//! help of `columns`, `devices`, `schedule`, `values`, `quality`, `statements` and `subject`. `intervals` sums use into
//! a counter. `exchanges` adds the offsets of exchanged meters. `corrections` compares use with what is `known` in history,
//! with the help of `few_rows` and `counters`. `upload` then sends the values that history lacks.
//!
//! A [`Recording`] keeps them for a replay instead: `files` opens its files, `listing` finds their
//! devices if there is no list, `overlap` joins them, and `positions` reads those of buses. A [`DeliveredFile`] is
//! stored by a connector, and its values may replace those in history. `plausibility` checks
//! its counts.

mod collection;
mod columns;
mod contents;
mod corrections;
mod counters;
mod dates;
mod delivery;
mod devices;
mod exchanges;
mod few_rows;
mod files;
mod formats;
mod headings;
mod interval_use;
mod intervals;
mod known;
mod listing;
mod overlap;
mod periods;
mod plausibility;
mod positions;
mod quality;
mod reader;
mod recording;
mod report;
mod schedule;
mod sections;
mod series;
mod statements;
mod subject;
mod survey;
mod table;
#[cfg(test)]
mod tests;
pub(crate) mod times;
mod titles;
mod units;
mod upload;
mod values;
mod vocabulary;
mod zones;

use std::path::Path;

use jiff::tz::TimeZone;
use kvarter_api::{Client, DistrictName};
use kvarter_conventions::text::Encoding;
use kvarter_kit::time;
use serde_json::Value as Json;

use crate::sheet::{Content, DecimalMark, Sheet};
use corrections::Sender;
pub use delivery::{DeliveredFile, DeliveryOrigin, FileDeliveryReport, SeriesSpans};
pub use devices::Devices;
pub use exchanges::is_stored_as;
pub use exchanges::outdated_imports;
pub use files::{FileArgument, RecordedFiles};
pub use positions::Positions;
pub use recording::Recording;
use report::Report;
pub use series::{Reading, Series};
use table::Table;

/// The parent of the imports of all districts.
pub const ALL_DISTRICTS: &str = "districts/-";

#[derive(Clone, Debug, Default, clap::Args)]
pub struct ReadingsOptions {
    /// District of the devices [default: any, if only one has a device of that name]
    #[arg(long, value_parser = DistrictName::from_typed)]
    pub district: Option<DistrictName>,
    /// The device of all rows, for the file of one logger
    #[arg(long, value_name = "DEVICE")]
    device: Option<String>,
    /// The attribute of all values, for a file with a column for each device or each period of a day, or with a single
    /// column of values
    #[arg(long, value_name = "ATTRIBUTE")]
    attribute: Option<String>,
    /// Columns of device, district, date, time, until, timezone, attribute, value, unit, qualities, or of an attribute. With a
    /// row for each value, also what the file calls an attribute
    #[arg(long, value_name = "NAME=COLUMN", value_parser = Pairs::parse)]
    map: Vec<Pairs>,
    /// Unit of an attribute's numbers, such as fillingLevel=% or inflow=l/s; 1 for a fraction
    #[arg(long = "unit", value_name = "ATTRIBUTE=UNIT", value_parser = Pairs::parse)]
    units: Vec<Pairs>,
    /// The values of counters are the use in each interval, and are summed. Each time is the start of its interval
    #[arg(long)]
    per_interval: bool,
    /// With --per-interval: each time is the end of its interval
    #[arg(long, requires = "per_interval")]
    times_are_ends: bool,
    /// With --per-interval: the length of each interval, such as 30m or 1d [default: what the file shows]
    #[arg(long, value_name = "DURATION", requires = "per_interval", value_parser = intervals::parse_length)]
    interval_length: Option<jiff::SignedDuration>,
    /// Meaning of a word in a column of qualities: measured, estimated, missing or uncertain, such as M=missing
    #[arg(long = "quality", value_name = "WORD=MEANING", value_parser = Pairs::parse)]
    qualities: Vec<Pairs>,
    /// With --per-interval: the counter's reading at the start of the file, in the attribute's unit [default: what fits
    /// history, or else 0]
    #[arg(long, value_name = "NUMBER", requires = "per_interval")]
    start_reading: Option<f64>,
    /// What the values of a counter are if its meter was exchanged [default: what fits history]
    #[arg(long, value_enum, value_name = "WHICH", conflicts_with = "per_interval")]
    counts: Option<exchanges::Counts>,
    /// Time zone of times without an offset, such as UTC, or +01:00 for a clock without summer time [default: the one
    /// that the file states, or else the city's]
    #[arg(long, value_name = "ZONE", value_parser = time::parse_zone, allow_hyphen_values = true)]
    pub time_zone: Option<TimeZone>,
    /// Form of the times, as for strptime, such as '%m/%d/%Y %I:%M %p'
    #[arg(long, value_name = "FORMAT")]
    time_format: Option<String>,
    /// Decimal mark, for numbers such as 1.100 in a file that does not show it
    #[arg(long, value_enum, value_name = "MARK")]
    pub decimal: Option<DecimalMark>,
    /// Encoding of a CSV file, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    pub encoding: Encoding,
    /// Sheet of a workbook [default: the first with readings]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Leave out the rows that cannot be read and the devices whose values contradict each other, instead of refusing the file
    #[arg(long)]
    skip_invalid: bool,
    /// In a replay without a list, the headings of the columns whose values have become properties of the devices.
    #[arg(skip)]
    listed_columns: Vec<String>,
    #[arg(skip)]
    is_delivery: bool,
}

/// `name=value`, several times with commas between them. A value may have commas too.
#[derive(Clone, Debug)]
struct Pairs(Vec<(String, String)>);

impl ReadingsOptions {
    /// Returns the report, for programs and for people. A dry run changes nothing.
    pub async fn import(&self, client: &Client, file: &Path, dry_run: bool) -> anyhow::Result<(Json, String)> {
        let sheet = self.open(file)?;
        let now = time::city_now(client).await?;
        let mut devices = Devices::new(client, self.district.as_ref(), None).await?;
        let mut table = devices.read_with(client, |devices| Table::read(&sheet, self, devices, &now)).await?;
        let continued = exchanges::continue_counts(client, &mut table, &devices, self.counts).await?;
        table.counters.extend(continued);
        let mut report = Report::new(&sheet, table, dry_run);
        let series = &mut report.table.series;
        let id = upload::choose_id(client, series, &devices).await?;
        let sender = Sender { id: &id, may_replace: false, start_count: self.start_reading, zone: &report.table.zone };
        report.comparison = upload::remove_known(client, series, &devices, &sender).await?;
        report.table.counters.splice(..0, report.comparison.counters.drain(..));
        if !dry_run && report.comparison.new > 0 {
            let title = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
            upload::send(client, series, &id, &title).await?;
            report.import_id = Some(id);
        }
        Ok((report.to_json(), report.to_string()))
    }

    fn open(&self, file: &Path) -> anyhow::Result<Sheet> {
        let map = self.mappings();
        Sheet::read(&Content::open(file, self.encoding)?, self.sheet.as_deref(), |cells| headings::score(cells, &map))
    }

    /// From `--map`: the name of a field or an attribute, and its column.
    fn mappings(&self) -> Vec<(String, String)> {
        Pairs::joined(&self.map)
    }

    fn interval_length_us(&self) -> Option<i64> {
        self.interval_length.and_then(|length| length.as_micros().try_into().ok())
    }

    /// From `--unit`: the name of an attribute, and its unit.
    fn given_units(&self) -> Vec<(String, String)> {
        Pairs::joined(&self.units)
    }
}

impl Pairs {
    fn parse(text: &str) -> Result<Self, String> {
        let mut pairs: Vec<(&str, String)> = Vec::new();
        for part in text.split(',') {
            if let Some((name, value)) = part.split_once('=') {
                pairs.push((name, value.to_owned()));
            } else {
                let (_, value) =
                    pairs.last_mut().ok_or("write NAME=VALUE, such as --unit currentLevel=cm or --map time=Dato")?;
                value.push(',');
                value.push_str(part);
            }
        }
        Ok(Self(pairs.iter().map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned())).collect()))
    }

    fn joined(all: &[Self]) -> Vec<(String, String)> {
        all.iter().flat_map(|pairs| pairs.0.clone()).collect()
    }
}
