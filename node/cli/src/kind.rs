//! `kvarter kind`: the catalog of kinds.

pub(super) mod after_hold;
pub(super) mod summaries;
pub(super) mod yaml;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use kvarter_api::Client;
use kvarter_api::v1::{Attribute, Input, Kind, Plausibility};
use kvarter_conventions::text::decode_file;
use kvarter_conventions::unit_symbol;
use kvarter_import::value::{self, parse_kind_name};
use kvarter_kit::counted;
use kvarter_kit::output::Output;
use kvarter_records::conversion::kind_to_public as to_public;
use serde_json::json;

use super::call::Call;
use super::duration::HoldTime;
use super::json;
use super::table::Table;

#[derive(Debug, clap::Subcommand)]
pub(super) enum KindCommand {
    /// List the kinds of devices
    List,
    /// Show a kind's attributes and commands
    #[command(after_help = "\
Examples:
  kvarter kind get luminaire
  kvarter kind get luminaire --json | jq '.attributes[] | select(.writable)'
  kvarter kind get luminaire --yaml > luminaire.yaml      to edit it for `kind put`")]
    Get {
        /// Name of the kind
        #[arg(value_parser = parse_kind_name)]
        kind: String,
        /// Print YAML for `kvarter kind put`, without the translations that nodes add
        #[arg(long)]
        yaml: bool,
    },
    /// Add a kind from a file, or extend the existing one of that name
    #[command(after_help = "\
Examples:
  kvarter kind put fountain.yaml

The file lists what devices report, what you can set, and their commands:

  name: fountain
  description: A fountain on a square.
  source: our own
  attributes:
    - {number: 1, name: waterLevel, type: number, unit: m, minimum: 0, maximum: 2, interval_s: 600}
    - {number: 2, name: isRunning, type: boolean, writable: true}
    - {number: 3, name: waterUsed, type: number, unit: m³, summary: counter}
    - {number: 4, name: capacity, type: number, unit: m³, property: true, title: {en: Capacity, da: Kapacitet}}
    - {number: 5, name: meter, type: text, property: true, refers_to: [water_meter]}
    - {number: 6, name: cleanedAt, type: integer, time: true, property: true}
    - {number: 7, name: shows, type: list, property: true, columns: [{name: begin, type: integer, time: true}, \
{name: music, type: text}]}
  commands:
    - {name: rinse, description: Rinses the basin., arguments: []}

A property is a fact that people and imports set. Kinds, attributes and commands may have a `title`, enums \
`value_titles`, and kinds `alarm_titles`.

When its last desired value ends, a writable attribute returns to the device's local control. A device without one \
needs a safe state, which it gets so many seconds later: `safe_state: {isRunning: false}` and `safe_after_s: 1`.

Units are symbols such as °C, %, kWh and m³/h, or UN/CEFACT common codes.

`summary` says how history summarises an attribute: mean (over time), counter, balance (a total that may fall), direction, \
decibel or state. Without it, type and unit decide: kWh is a counter, ° a direction, dB decibel, \
another number a mean, and all else a state.

Once a kind has had a device, its attributes keep their names, types and units, so that reported values stay readable. \
You can still add attributes, and change ranges, intervals and rules. Built-in \
kinds can only be extended; use them as examples: `kvarter kind get luminaire --yaml`.")]
    Put {
        /// YAML file
        file: PathBuf,
        /// Read the file and show its warnings, but change nothing
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove a kind that has no devices
    #[command(after_help = "\
Examples:
  kvarter kind delete bench

Refused while the kind has devices; the error says how many. During the check, no device of this kind can be \
registered.")]
    Delete {
        /// Name of the kind
        #[arg(value_parser = parse_kind_name)]
        kind: String,
    },
}

impl Call for KindCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            KindCommand::List => list(&client.kinds().await?, output)?,
            KindCommand::Get { kind, yaml } => {
                let mut kind = client.kind(&kind).await?;
                if yaml {
                    let stored = client.stored_kinds().await?.into_iter().find(|stored| stored.name == kind.name);
                    kind = stored.context("the kind was removed meanwhile")?;
                }
                output.print(&json::kind(&kind), if yaml { yaml::text(&kind) } else { text(&kind) })?;
            }
            KindCommand::Put { file, dry_run } => {
                let text = std::fs::read(&file)
                    .and_then(decode_file)
                    .with_context(|| format!("{} cannot be read", file.display()))?;
                let kind = kvarter_model::Kind::from_yaml(&text).with_context(|| file.display().to_string())?;
                let attributes = attribute_count(&kind);
                let mut kind = to_public(&kind);
                summaries::warn(&client.kinds().await?, &kind, output)?;
                let text = if dry_run {
                    format!("kind {} has {attributes}; nothing was changed", kind.name)
                } else {
                    kind = client.put_kind(kind).await?;
                    format!("kind {} is in the catalog, with {attributes}", kind.name)
                };
                output.print(&json::kind(&kind), text)?;
                after_hold::warnings(&kind)
                    .iter()
                    .try_for_each(|warning| output.note(format!("warning: {warning}")))?;
            }
            KindCommand::Delete { kind } => {
                client.delete_kind(&kind).await?;
                output.print(&json!({ "kind": kind, "removed": true }), format!("kind {kind} is removed"))?;
            }
        }
        Ok(())
    }
}

/// Says how many attributes a kind has, without those that all services share.
fn attribute_count(kind: &kvarter_model::Kind) -> String {
    if kind.class != kvarter_model::Class::Service {
        return counted(kind.attributes.len(), "attribute");
    }
    let own = kind.attributes.iter().filter(|attribute| !attribute.is_common()).count();
    format!("{} of its own", counted(own, "attribute"))
}

fn list(kinds: &[Kind], output: Output) -> std::io::Result<()> {
    if output.is_json() {
        return kinds.iter().try_for_each(|kind| output.json(&json::kind(kind)));
    }
    let mut table = Table::new(&["KIND", "TITLE", "ATTRIBUTES", "COMMANDS", "DESCRIPTION"]);
    for kind in kinds {
        let commands = kind.commands.iter().map(|command| command.name.as_str()).collect::<Vec<_>>().join(",");
        table.row([&kind.name, &title(&kind.title), &kind.attributes.len(), &commands, &kind.description]);
    }
    output.line(table)
}

fn text(kind: &Kind) -> String {
    let mut attributes = Table::new(&[
        "NO",
        "ATTRIBUTE",
        "TITLE",
        "TYPE",
        "UNIT",
        "ALLOWED",
        "SET AS",
        "SAFE",
        "SUMMARY",
        "DESCRIPTION",
    ]);
    for one in &kind.attributes {
        let Attribute { number, name, summary, description, .. } = one;
        let unit = if one.time { "" } else { unit_symbol(&one.unit) };
        let safe = value::display(kind.safe_state.get(name));
        let set_as = match (one.property, one.writable) {
            (true, _) => "property",
            (false, true) => "desired",
            (false, false) => "",
        };
        let title = title(&one.title);
        let type_name = type_name(one);
        let allowed = allowed(one);
        attributes.row([number, name, &title, &type_name, &unit, &allowed, &set_as, &safe, summary, description]);
    }
    let mut text = format!("{}: {}\nnames from {}\n\n{attributes}", kind.name, kind.description, kind.source);
    for list in kind.attributes.iter().filter(|attribute| !attribute.columns.is_empty()) {
        text += &format!("\n\ncolumns of {}:", list.name);
        text.extend(list.columns.iter().map(part));
    }
    for one in kind.attributes.iter().filter(|attribute| attribute.personal_days > 0) {
        text += &format!("\n\n{} is personal data: a value ends after {} days", one.name, one.personal_days);
    }
    text.extend(after_hold::text(kind).map(|after| format!("\n\n{after}")));
    let rules = kind.attributes.iter().filter_map(|one| Some(doubts(&one.name, one.plausible.as_ref()?)));
    let rules: String = rules.collect();
    if !rules.is_empty() {
        text += &format!("\n\nreadings are uncertain:{rules}");
    }
    if !kind.inputs.is_empty() {
        text += &format!("\n\n{}", inputs(&kind.inputs));
    }
    if !kind.alarms.is_empty() {
        text += &format!("\n\nalarm rules:\n  {}", kind.alarms.join("\n  "));
    }
    for command in &kind.commands {
        text += &format!("\n\ncommand {}: {}", command.name, command.description);
        text.extend(command.arguments.iter().map(part));
        if command.hold_s > 0 {
            let (attributes, time) =
                (command.sets.values().cloned().collect::<Vec<_>>(), Duration::from_secs(command.hold_s.into()));
            text += &format!("\n  holds {} {} by default", attributes.join(" and "), HoldTime::For(time));
        }
    }
    text
}

/// A line that says when readings of an attribute are uncertain.
fn doubts(attribute: &str, rule: &Plausibility) -> String {
    let either = |values: &[f64]| values.iter().map(f64::to_string).collect::<Vec<_>>().join(" or ");
    let mut cases = Vec::new();
    if rule.unchanged_max_s > 0 {
        let mut case = format!("unchanged for {} s", rule.unchanged_max_s);
        if rule.slow_unchanged_max_s > 0 {
            case += &format!(" to {} s, depending on the sensor's pace", rule.slow_unchanged_max_s);
        }
        if !rule.may_rest_at.is_empty() {
            case += &format!(", except at {}", either(&rule.may_rest_at));
        }
        cases.push(case);
    }
    if rule.change_max > 0.0 {
        cases.push(format!("changed by more than {} in a minute", rule.change_max));
    }
    if rule.step_to_zero_max > 0.0 {
        cases.push(format!("at about 0 after a step of more than {}", rule.step_to_zero_max));
    }
    if !rule.never.is_empty() {
        cases.push(format!("at {}", either(&rule.never)));
    }
    format!("\n  {attribute}: {}", cases.join("; "))
}

fn inputs(inputs: &[Input]) -> Table {
    let mut table = Table::new(&["INPUT", "NEED", "MAX AGE", "WITHOUT IT"]);
    for input in inputs {
        let name = format!("{}.{}", input.kind, input.attribute);
        let need = if input.required { "required" } else { "optional" };
        let age = if input.age_max_s > 0 { format!("{} s", input.age_max_s) } else { String::new() };
        table.row([&name, &need, &age, &input.without]);
    }
    table
}

/// In all its languages, English first.
fn title(title: &BTreeMap<String, String>) -> String {
    let mut texts: Vec<_> = title.iter().collect();
    texts.sort_by_key(|(language, _)| *language != "en");
    let mut texts: Vec<_> = texts.into_iter().map(|(_, text)| text.as_str()).collect();
    texts.dedup();
    texts.join(" / ")
}

/// A line for a column or an argument.
fn part(part: &Attribute) -> String {
    let shape = format!("{} {}", type_name(part), allowed(part));
    format!("\n  {} ({}) {}", part.name, shape.trim_end(), part.description).trim_end().to_owned()
}

fn type_name(attribute: &Attribute) -> String {
    if attribute.time {
        "time".to_owned()
    } else if attribute.refers_to.is_empty() {
        json::value_type(attribute.r#type()).to_lowercase()
    } else {
        "reference".to_owned()
    }
}

/// The values, the kinds or the range of an attribute.
fn allowed(attribute: &Attribute) -> String {
    if attribute.time || !attribute.refers_to.is_empty() {
        return attribute.refers_to.join("|");
    }
    if !attribute.values.is_empty() {
        return attribute.values.join("|");
    }
    match (attribute.minimum, attribute.maximum) {
        (None, None) => String::new(),
        (minimum, maximum) => {
            let bound = |bound: Option<f64>| bound.map(|bound| bound.to_string()).unwrap_or_default();
            format!("{}..{}", bound(minimum), bound(maximum))
        }
    }
}
