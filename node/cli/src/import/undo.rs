//! `kvarter import list` and `kvarter import undo`, for imports of readings and of lists.

use jiff::tz::TimeZone;
use kvarter_api::v1::kept_twin::Reason;
use kvarter_api::v1::{Import, KeptTwin, ListImportsRequest, UndoImportRequest};
use kvarter_api::{Client, DistrictName};
use kvarter_conventions::{last_part, short};
use kvarter_import::readings::ALL_DISTRICTS;
use kvarter_kit::output::Output;
use kvarter_kit::{counted, time};
use serde_json::{Value as Json, json};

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

A list: devices get their earlier properties, titles, places, labels, intervals and silent hours back, and those that it added are \
retired. Values that were changed since, added devices that are in use, and records stay, and are named.

Readings: queries, exports and open data no longer have its values. Live readings and other imports stay. Services keep what they \
have learnt from it. It is safe to repeat an undo. To get the values back, import the file again. Later imports with \
--per-interval have continued its counters: undo them too, and import the files again in the order of time.

A delivery of the connector `files`: the values that it has corrected come back, and twins show their earlier values. Other \
deliveries stay right, whatever the order of the undos.")]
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
            output.line("no imports")?;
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
        let request = UndoImportRequest { parent: parent(self.district), id: self.id };
        let undone = client.undo_import_with_report(request).await?;
        for import in &undone.imports {
            let district = last_part(&import.parent);
            let prefix = format!("{}/", import.parent);
            let kept: Vec<_> = undone.kept.iter().filter(|twin| twin.name.starts_with(&prefix)).collect();
            let title = import.title.escape_debug();
            let mut lines =
                vec![format!("import {} of `{title}` is undone in {district}: {}", import.id, effect(import))];
            lines.extend(kept.iter().map(|twin| format!("  {}: {}", short(&twin.name), why_kept(twin))));
            if import.list.is_some_and(|list| list.kept_count as usize > kept.len()) {
                lines.push(format!("  and more: repeat this with --district {district}"));
            }
            let mut described = to_json(import);
            described["kept"] = kept.into_iter().map(kept_to_json).collect();
            output.print(&described, lines.join("\n"))?;
        }
        Ok(())
    }
}

fn effect(import: &Import) -> String {
    if !import.connector.is_empty() {
        return "history and twins have the values that they would have without it".to_owned();
    }
    let Some(list) = import.list else {
        return match import.value_count {
            1 => "history leaves out its value".to_owned(),
            count => format!("history leaves out its {count} values"),
        };
    };
    let whole = import.device_count.saturating_sub(list.kept_count);
    let verb = if list.added_count == 0 { "restored" } else { "restored or retired" };
    let effect = format!("{whole} of {} {verb}", counted(import.device_count, "device"));
    match list.unrecorded_count {
        0 => effect,
        count => format!("{effect}; {count} more stay as imported, since the list was too large"),
    }
}

fn why_kept(twin: &KeptTwin) -> String {
    match twin.reason() {
        Reason::Changed => format!("keeps what was changed since: {}", twin.fields.join(", ")),
        Reason::Gone => "was retired or moved since".to_owned(),
        Reason::InUse => "is new, but was used or changed since, or it or another listed device was moved; \
                          `kvarter twin retire` removes it"
            .to_owned(),
        Reason::Record => "stays as imported, since the earlier content of records is not stored".to_owned(),
        Reason::Refused | Reason::Unspecified => format!("stays as imported: {}", twin.refusal),
    }
}

fn kept_to_json(twin: &KeptTwin) -> Json {
    let reason = twin.reason().as_str_name().to_lowercase();
    json!({ "name": twin.name, "reason": reason, "fields": twin.fields, "refusal": twin.refusal })
}

fn parent(district: Option<DistrictName>) -> String {
    district.map_or_else(|| ALL_DISTRICTS.to_owned(), |district| district.to_string())
}

fn table(imports: &[Import], zone: &TimeZone) -> Table {
    let shown = |time: Option<prost_types::Timestamp>, format: &str| {
        let zoned = time.map(|time| time::from_message(time).to_zoned_datetime(zone.clone()));
        zoned.map(|zoned| zoned.strftime(format).to_string()).unwrap_or_default()
    };
    let mut table = Table::new(&["ID", "IMPORTED", "BY", "DISTRICT", "FILE", "DEVICES", "VALUES", "SPAN", "STATE"]);
    for import in imports {
        let state = match import.undo_time {
            Some(_) => format!("undone {} by {}", shown(import.undo_time, "%F %R"), import.undo_caller),
            None if !import.connector.is_empty() => format!("delivered by {}", short(&import.connector)),
            None => "imported".to_owned(),
        };
        let Import { id, caller, title, device_count, value_count, .. } = import;
        let imported = shown(import.create_time, "%F %R");
        let district = last_part(&import.parent);
        let span = match import.list {
            Some(list) => format!("list, {} new", list.added_count),
            None => format!("{} to {}", shown(import.first_time, "%F"), shown(import.last_time, "%F")),
        };
        table.row([id, &imported, caller, &district, title, device_count, value_count, &span, &state]);
    }
    table
}

fn to_json(import: &Import) -> Json {
    let list = import.list.map(|list| json!({ "added_count": list.added_count, "unrecorded_count": list.unrecorded_count, "kept_count": list.kept_count }));
    fields!(import: id, parent, title, caller, device_count, attributes, value_count, undo_caller, connector;
        "list": list,
        "create_time": json::time(import.create_time.as_ref()),
        "first_time": json::time(import.first_time.as_ref()),
        "last_time": json::time(import.last_time.as_ref()),
        "undo_time": json::time(import.undo_time.as_ref()),
    )
}
