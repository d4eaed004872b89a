//! `kvarter formula`: attributes and alarms that the cluster computes from other attributes.

pub(crate) mod examples;
pub(crate) mod inputs;
mod preview;

use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{EmptySelection, Formula};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::{DistrictName, short, unit_symbol};
use kvarter_kit::arguments::{label, labels, parse_kind_name};
use kvarter_kit::output::Output;
use kvarter_kit::progress::Progress;
use serde_json::{Value as Json, json};
use tokio::time::{Instant, sleep};

use crate::call::Call;
use crate::table::Table;
use crate::{device_name, json};

const STORING_POLL: Duration = Duration::from_millis(200);

#[derive(Debug, clap::Subcommand)]
pub(super) enum FormulaCommand {
    /// Add a formula, or replace the one with its name
    #[command(after_help = "\
Examples:
  kvarter formula put cooling --kind heat_meter 'forwardTemperature - returnTemperature'
  kvarter formula put heatUse --kind building 'sum(use(energy) of heat_meter where building = this)'
  kvarter formula put heatPerArea --kind building 'heatUse / floorArea'
  kvarter formula put loss --device north/zone \\
    'use(north/inlet.waterConsumption) - sum(use(waterConsumption) of water_meter where zone = north)'
  kvarter formula put noFlow --kind pump --alarm high 'speed > 0 and flow < 1 for 5m'
  kvarter formula put unused --kind heat_meter --label use=school --alarm low 'use(energy, 24h) = 0'

The language:
  + - * /   = != < <= > >=   and or not   if A then B else C   abs(A)   min(A, B)   max(A, B)
  flow   building.floorArea   north/inlet.flow       an attribute of the device, of a reference, or of a named device
  use(energy)   use(energy, 24h)                     the rise of a counter in each hour, or in a window
  change(level, 1h)   mean(level, 1h)   A for 5m     windows over the times of readings
  sum(A of KIND in DISTRICT where LABEL = VALUE and REFERENCE = this, at least 90%)
                                                     also mean, min, max and count; all after KIND is optional
  1000 [l/m3]                                        a number with a unit

The result is an attribute with the formula's name, and has a past at once: see `kvarter twin history`. It needs the role \
engineer for the devices that get results, and the right to read all inputs.")]
    Put(Box<PutArguments>),
    /// List the formulas
    #[command(after_help = "\
Examples:
  kvarter formula list
  kvarter twin get quay/school                       a device's results, with the values of their inputs")]
    List,
    /// Remove a formula, with its results and its alarms
    #[command(after_help = "\
Examples:
  kvarter formula remove cooling")]
    Remove {
        /// The formula
        name: String,
    },
    /// Let everybody who may read a device read its total, without the right to read the inputs
    #[command(after_help = "\
Examples:
  kvarter formula release loss
  kvarter formula release loss --end

It needs the role admin. A released result of fewer than five households has no value, and an edit ends the release. The \
command returns once the total has stored the summaries of its past, which erasures leave unchanged.")]
    Release {
        /// The formula
        name: String,
        /// End the release
        #[arg(long)]
        end: bool,
    },
}

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("devices").args(["kind", "device"]).required(true))]
pub(super) struct PutArguments {
    /// The name of the formula and of its attribute, such as cooling
    name: String,
    /// The formula, in quotation marks
    #[arg(allow_hyphen_values = true)]
    text: String,
    /// Give results to the devices of this kind
    #[arg(long, value_parser = parse_kind_name)]
    kind: Option<String>,
    /// Only to those in this district
    #[arg(long)]
    district: Option<String>,
    /// Only to those with this label
    #[arg(long = "label", value_name = "KEY=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
    /// Give results to this device alone; a new name gets a twin of the kind total
    #[arg(long, value_name = "DISTRICT/DEVICE", value_parser = device_name::parse, conflicts_with_all = ["kind", "district", "labels"])]
    device: Option<DeviceName>,
    /// Raise an alarm while the result is true: informational, low, medium, high or critical
    #[arg(long, value_name = "SEVERITY")]
    alarm: Option<String>,
    /// The title of the attribute and of its alarms
    #[arg(long)]
    title: Option<String>,
    /// The unit of a result that has none, such as % for a ratio times 100
    #[arg(long)]
    unit: Option<String>,
    /// Store nothing; show the results of a week, and how often an alarm would have been raised
    #[arg(long)]
    dry_run: bool,
}

impl Call for FormulaCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::Put(arguments) => arguments.run(client, output).await,
            Self::List => list(&client.formulas().await?, output),
            Self::Remove { name } => {
                client.remove_formula(&name).await?;
                Ok(output.print(&json!({ "removed": name }), format!("removed the formula {name}"))?)
            }
            Self::Release { name, end } => {
                let formula = with_stored_past(client, client.release_formula(&name, !end).await?).await?;
                let readers = if end {
                    "those who may read its inputs"
                } else {
                    "everybody who may read its devices; a result of fewer than five households has no value"
                };
                Ok(output.print(&to_json(&formula), format!("{name} can be read by {readers}"))?)
            }
        }
    }
}

impl PutArguments {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let district = self.district.map(|name| DistrictName::new(&name.to_ascii_lowercase())).transpose();
        let asked = Formula {
            name: self.name,
            text: self.text,
            kind: self.kind.unwrap_or_default(),
            parent: district.context("--district")?.map(|district| district.to_string()).unwrap_or_default(),
            labels: labels(&self.labels)?,
            device: self.device.map(|device| device.to_string()).unwrap_or_default(),
            title: self.title.unwrap_or_default(),
            unit: self.unit.unwrap_or_default(),
            severity: self.alarm.unwrap_or_default(),
            ..Formula::default()
        };
        if self.dry_run {
            return preview::show(asked, client, output).await;
        }
        let formula = client.put_formula(asked).await?;
        let mut lines = vec![format!("{}: {}, for {}", formula.name, result(&formula), devices(&formula))];
        lines.extend(formula.empty_selections.iter().map(emptiness));
        let text = lines.join("\n");
        Ok(output.print(&to_json(&formula), text)?)
    }
}

/// Waits until a released total has stored the summaries of its past, after which erasures leave it unchanged.
async fn with_stored_past(client: &Client, mut formula: Formula) -> anyhow::Result<Formula> {
    let began = Instant::now();
    let mut progress = Progress::new();
    while formula.storing_past {
        ensure!(
            formula.problem.is_empty(),
            "{} is released, but cannot store the summaries of its past yet: {}\nIts inputs cannot be erased until it has, or until \
             you end the release with --end",
            formula.name,
            formula.problem
        );
        progress.show(format_args!("storing the summaries of its past, {} s so far", began.elapsed().as_secs()));
        sleep(STORING_POLL).await;
        let present = client.formulas().await?.into_iter().find(|it| it.name == formula.name && it.released);
        formula = present.with_context(|| format!("somebody has ended the release of {}", formula.name))?;
    }
    Ok(formula)
}

fn list(formulas: &[Formula], output: Output) -> anyhow::Result<()> {
    let mut table = Table::new(&["NAME", "DEVICES", "RESULT", "FORMULA"]);
    for formula in formulas {
        table.row([&formula.name, &devices(formula), &result(formula), &one_line(&formula.text)]);
    }
    let text =
        if table.is_empty() { "no formulas; see `kvarter formula put --help`".to_owned() } else { table.to_string() };
    Ok(output.print(&formulas.iter().map(to_json).collect(), text)?)
}

fn devices(formula: &Formula) -> String {
    if !formula.device.is_empty() {
        return short(&formula.device);
    }
    let labels = formula.labels.iter().map(|(key, value)| format!(" with {key}={value}"));
    format!("each {}{}", kind_in(&formula.kind, &formula.parent), labels.collect::<String>())
}

/// Such as `pump in quay`, or only the kind if `parent` names no district.
fn kind_in(kind: &str, parent: &str) -> String {
    parent.strip_prefix("districts/").map_or_else(|| kind.to_owned(), |district| format!("{kind} in {district}"))
}

fn emptiness(EmptySelection { kind, parent, labels }: &EmptySelection) -> String {
    let labels = Vec::from_iter(labels.iter().map(|(key, value)| format!("{key}={value}"))).join(" and ");
    format!("warning: no {} has {labels} now; check the spelling and the letter case", kind_in(kind, parent))
}

fn result(formula: &Formula) -> String {
    let Some(attribute) = &formula.attribute else { return format!("none, since {}", formula.problem) };
    let unit = unit_symbol(&attribute.unit);
    let what = match attribute.summary.as_str() {
        _ if !formula.severity.is_empty() => format!("an alarm of severity {}", formula.severity),
        "state" => "true or false".to_owned(),
        "amount" if unit.is_empty() => "an amount by the hour".to_owned(),
        "amount" => format!("{unit} by the hour"),
        _ if unit.is_empty() => "a number".to_owned(),
        _ => format!("a number in {unit}"),
    };
    let what = if formula.released { format!("{what}, released") } else { what };
    if formula.problem.is_empty() { what } else { format!("{what}, not up to date, since {}", formula.problem) }
}

fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

fn to_json(formula: &Formula) -> Json {
    json::fields!(formula: name, text, kind, parent, labels, device, title, unit, severity, released, problem;
        "attribute": formula.attribute.as_ref().map(json::attribute),
        "warnings": Vec::from_iter(formula.empty_selections.iter().map(emptiness)))
}
