//! `kvarter twin import`: registers the devices of a list.

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::ListImportsRequest;
use kvarter_api::{Client, DeviceName};
use kvarter_import::devices::{ListImport, ListOptions, Purpose};
use kvarter_import::plan::Counts;
use kvarter_import::readings::ALL_DISTRICTS;
use kvarter_kit::output::Output;
use serde_json::{Value as Json, json};

use super::bind::added;
use super::connector::NamedConnector;
use super::shared_euis;
use crate::call::succeed_if;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter twin import devices.csv --dry-run
  kvarter twin import bins.xlsx --kind waste_container --district centre --crs EPSG:25832
  kvarter twin import bins.csv --kind waste_container --connector city/lorawan
  kvarter twin import poles.geojson --kind luminaire --district harbour --map id=Pole,powerRating=Watt --label Vendor

One row names the columns, in English or Danish: device (DISTRICT/DEVICE) or id; kind; title; and latitude and \
longitude, x and y, or one column with the place or with WKT. A column with the name or title of a property or \
reference sets it, and a unit in its heading is converted, as in `Volume (m3)`; `kvarter kind get KIND` lists them. \
The column expected_interval says how often a device reports, e.g. 1h, expected_delay how late its readings may arrive, \
e.g. 2d, and silent_hours when it may send nothing, e.g. 17:00..08:00. \
Columns that connectors and services read, such as tag and DevEUI, become labels, and so do those headed label:NAME. \
The others are left out, since every reader sees labels and titles: name them with --label COLUMN or \
--map title=COLUMN. An id that is not a valid name, such as urn:ngsi-ld:Streetlight:9, is converted to \
one, and kept as the label `id`. You can import a changed file again: what it leaves out or empty stays as it is. \
Only in rows with `remove` in the column property:if-empty, which exports have, an empty cell removes its property. \
`kvarter import undo` takes an import back.

With --connector, the devices of the list that have no connector yet are bound to that one. Each one's address is its \
DevEUI, if the list has that column, or else its id. For an OPC UA or BACnet connector, it is the column `tag`.

All rows are checked before the first is registered. Nothing changes if the file is wrong as a whole: it cannot be \
read to its end, a unit does not fit, most values of a column are refused, or a district has no room. Otherwise single \
bad rows are refused, the others are registered, and the exit code is 1. With --strict, one bad row refuses the file.")]
pub(crate) struct ImportArguments {
    #[command(flatten)]
    options: ListOptions,
    /// Bind the devices that have no connector to this one, as DISTRICT/NAME: see `kvarter twin bind --help`
    #[arg(long, value_name = "CONNECTOR", value_parser = crate::device_name::parse_connector)]
    connector: Option<DeviceName>,
    /// Register nothing if the check refuses any row or binding
    #[arg(long)]
    strict: bool,
    /// Show how the file is read, and register nothing
    #[arg(long)]
    dry_run: bool,
}

impl ImportArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let connector = NamedConnector::find_permitted(self.connector.as_ref(), client).await?;
        let import = ListImport::check(client, &self.options).await?;
        let summary = &import.summary;
        let print_refusal = |row: u64, reason: &str| {
            let text = format!("{} {row} is refused: {reason}", import.row_word());
            output.print(&json!({ "row": row, "refused": reason }), text)
        };
        if self.dry_run || self.strict {
            import.pass(Purpose::Check, print_refusal).await?;
            let refused = summary.refused;
            if self.dry_run {
                let report = Report { json: summary.json(), text: summary.to_string(), is_success: refused == 0 };
                return Box::pin(report.with_bindings(&import, connector, true, client)).await?.print(output);
            }
            ensure!(refused == 0, "{}: refused rows: {refused}; nothing was changed because of --strict", summary.file);
            if let Some(connector) = &connector {
                Box::pin(check_bindings(&import, connector, client, output)).await?;
            }
        }
        if !output.is_json() {
            output.line(summary)?;
        }
        let totals = import.pass(Purpose::Register, print_refusal).await;
        let incomplete = || format!("the import {} is incomplete; repeat it when the cause is gone", import.id());
        let (counts, refused) = totals.with_context(incomplete)?;
        let Counts { new, changed, unchanged } = counts;
        let registered = new + changed;
        let json = json!({
            "registered": registered, "unchanged": unchanged, "refused": refused, "new": new, "changed": changed,
            "warnings": summary.warnings, "import_id": (registered > 0).then(|| import.id()),
        });
        if registered > 0 {
            output.note(undo_advice(client, import.id(), registered).await)?;
        }
        let text = format!("{registered} devices registered, {unchanged} unchanged, {refused} refused");
        let report = Report { json, text, is_success: refused == 0 };
        Box::pin(report.with_bindings(&import, connector, false, client)).await?.print(output)
    }
}

/// Prints the outcomes and fails if a dry run refuses to bind one of the list's devices.
async fn check_bindings(
    import: &ListImport<'_>,
    connector: &NamedConnector,
    client: &Client,
    output: Output,
) -> anyhow::Result<()> {
    let bound = added::bind_list(&import.device_names().await?, connector, true, client).await?;
    if bound.is_success() {
        return Ok(());
    }
    output.print(&json!({ "bindings": bound.json() }), &bound)?;
    bail!("{}: not all devices can be bound; nothing was changed because of --strict", import.summary.file)
}

/// What the command prints at its end.
struct Report {
    json: Json,
    text: String,
    is_success: bool,
}

impl Report {
    /// Warns of shared EUIs, binds the devices of the list to the `connector`, if there is one, and adds the outcomes.
    async fn with_bindings(
        mut self,
        import: &ListImport<'_>,
        connector: Option<NamedConnector>,
        is_dry_run: bool,
        client: &Client,
    ) -> anyhow::Result<Self> {
        for warning in shared_euis::warnings(&import.devices_with_euis, client).await {
            self.text = format!("{}\nwarning: {warning}", self.text);
            if let Some(warnings) = self.json["warnings"].as_array_mut() {
                warnings.push(warning.into());
            }
        }
        let Some(connector) = connector else { return Ok(self) };
        let names = import.device_names().await?;
        let bound = added::bind_list(&names, &connector, is_dry_run, client).await?;
        self.json["bindings"] = bound.json();
        self.text = format!("{}\n{bound}", self.text);
        self.is_success &= bound.is_success();
        Ok(self)
    }

    fn print(self, output: Output) -> anyhow::Result<()> {
        output.print(&self.json, self.text)?;
        succeed_if(self.is_success)
    }
}

/// The devices are registered by now, so a failure here does not fail the import.
async fn undo_advice(client: &Client, id: &str, registered: usize) -> String {
    let request = ListImportsRequest { parent: ALL_DISTRICTS.to_owned(), id: id.to_owned() };
    let Ok(listed) = client.imports(request).await else {
        return "`kvarter import list` shows whether this import can be undone".to_owned();
    };
    match listed.imports.iter().map(|import| import.device_count as usize).sum::<usize>() {
        0 => "this import cannot be undone, since the cluster has recorded none of its devices".to_owned(),
        recorded if recorded < registered => {
            format!("`kvarter import undo {id}` can take back only {recorded} of these devices")
        }
        _ => format!("to take back its changes to devices: kvarter import undo {id}"),
    }
}
