//! `kvarter import list` and `kvarter import undo`, for imports of readings.

use jiff::tz::TimeZone;
use kvarter_api::v1::{Import, ListImportsRequest, UndoImportRequest};
use kvarter_api::{Client, DistrictName};
use kvarter_conventions::last_part;
use kvarter_import::readings::ALL_DISTRICTS;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::Value as Json;

use crate::json::{self, fields};
use crate::table::Table;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "An import has a row for each of its districts. You see those of which you may read all devices."
)]
pub(crate) struct ListArguments {
    /// Only those of this district
    #[arg(long, value_parser = DistrictName::from_typed)]
    district: Option<DistrictName>,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import undo 3f9a01c2

Queries, exports and open data no longer have its values. Live readings and other imports stay. Services keep what they \
have learnt from it. It is safe to repeat an undo. To get the values back, import the file again. Later imports with \
--per-interval have continued its counters: undo them too, and import the files again in the order of time.")]
pub(crate) struct UndoArguments {
    /// As `kvarter import list` shows it
    id: String,
    /// Only its part in this district
    #[arg(long, value_parser = DistrictName::from_typed)]
    district: Option<DistrictName>,
}

impl ListArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let listed = client.imports(ListImportsRequest { parent: parent(self.district), id: String::new() }).await?;
        if output.is_json() {
            listed.imports.iter().try_for_each(|import| output.json(&to_json(import)))?;
        } else if listed.imports.is_empty() {
            output.line("no imports of readings")?;
        } else {
            let zone = time::shown_zone(client, output).await;
            output.line(table(&listed.imports, &zone))?;
        }
        if listed.omitted_count > 0 {
            output.note(format_args!("{} older ones are not shown: choose a --district", listed.omitted_count))?;
        }
        Ok(())
    }
}

impl UndoArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let undone = client.undo_import(UndoImportRequest { parent: parent(self.district), id: self.id }).await?;
        for import in &undone {
            let Import { id, title, value_count, .. } = import;
            let district = last_part(&import.parent);
            let title = title.escape_debug();
            let values = if *value_count == 1 { "its value".to_owned() } else { format!("its {value_count} values") };
            let text = format!("import {id} of `{title}` is undone in {district}: history leaves out {values}");
            output.say(&to_json(import), text)?;
        }
        Ok(())
    }
}

fn parent(district: Option<DistrictName>) -> String {
    district.map_or_else(|| ALL_DISTRICTS.to_owned(), |district| district.to_string())
}

fn table(imports: &[Import], zone: &TimeZone) -> Table {
    let shown = |time: Option<prost_types::Timestamp>, format: &str| {
        let zoned = time.map(|time| time::from_message(time).to_zoned(zone.clone()));
        zoned.map(|zoned| zoned.strftime(format).to_string()).unwrap_or_default()
    };
    let mut table = Table::new(&["ID", "IMPORTED", "BY", "DISTRICT", "FILE", "DEVICES", "VALUES", "SPAN", "STATE"]);
    for import in imports {
        let state = match import.undo_time {
            Some(_) => format!("undone {} by {}", shown(import.undo_time, "%F %R"), import.undo_caller),
            None => "imported".to_owned(),
        };
        let Import { id, caller, title, device_count, value_count, .. } = import;
        let imported = shown(import.create_time, "%F %R");
        let district = last_part(&import.parent);
        let span = format!("{} to {}", shown(import.first_time, "%F"), shown(import.last_time, "%F"));
        table.row([id, &imported, caller, &district, title, device_count, value_count, &span, &state]);
    }
    table
}

fn to_json(import: &Import) -> Json {
    fields!(import: id, parent, title, caller, device_count, attributes, value_count, undo_caller;
        "create_time": json::time(import.create_time.as_ref()),
        "first_time": json::time(import.first_time.as_ref()),
        "last_time": json::time(import.last_time.as_ref()),
        "undo_time": json::time(import.undo_time.as_ref()),
    )
}
