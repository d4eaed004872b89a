//! `kvarter config`: saves the operators' settings for a whole city in a file that another cluster can load.
//!
//! These are the kinds that are not built in, the town's calendar, the settings of services in the town and its
//! districts, schedules, rotas, and the bindings of roles.
//! Not here: devices (`kvarter twin import`), credentials, and settings of nodes.

mod town;
mod written;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use kvarter_access::{CERTIFICATES, Role};
use kvarter_api::v1::{self, DesiredValue, PatchDesiredRequest, Priority, RoleBinding, Twin};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::text::decode_file;
use kvarter_conventions::{HolderKind, short};
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_model::Catalog;
use kvarter_records::conversion::kind_to_public;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use self::town::PortableTown;
use crate::call::{Call, succeed_if};
use crate::role::binding::{self, Portable};
use crate::rota::portable::PortableRotas;
use crate::schedule::portable;
use crate::{json, kind, rota};

const OPENING: &str = "# To copy this to another cluster: kvarter config apply FILE\n";
/// Separates the services and each kind.
const BETWEEN: &str = "\n---\n";

#[derive(Debug, clap::Subcommand)]
pub(super) enum ConfigCommand {
    /// Print your own kinds, the calendar, the settings of services, and the schedules, rotas and roles that you may see, as YAML
    #[command(after_help = "\
Examples:
  kvarter config export > city.yaml")]
    Export,
    /// Apply the output of `kvarter config export` to a cluster
    #[command(after_help = "\
Examples:
  kvarter config apply city.yaml --dry-run                what would change
  kvarter config apply city.yaml

Kinds, settings, schedules, rotas and roles that are not in the file stay as they are. A service exists once its district has a \
device: before that, its settings are skipped, and the exit code is 1. So is a schedule or a rota that the cluster refuses.")]
    Apply {
        /// YAML file
        file: PathBuf,
        /// Show what would change, and change nothing
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug)]
struct File {
    settings: Settings,
    /// The same with all scalars as texts.
    written: Json,
    kinds: Vec<v1::Kind>,
}

/// The first document of the file.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Settings {
    /// The desired value of each setting, by service, DISTRICT/SERVICE.
    services: BTreeMap<String, BTreeMap<String, Json>>,
    #[serde(default)]
    town: PortableTown,
    /// By DISTRICT/NAME.
    #[serde(default)]
    schedules: BTreeMap<String, Json>,
    #[serde(default)]
    rotas: PortableRotas,
    #[serde(default)]
    roles: Vec<Portable>,
}

impl Call for ConfigCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::Export => {
                let services = of_services(&client.town_services().await?);
                let schedules = portable::export(client).await?;
                let rotas = rota::portable::export(client).await?;
                let town = PortableTown::of(client.town_settings().await?);
                let settings = Settings { services, town, schedules, rotas, roles: roles(client).await? };
                let own = own_kinds(client.stored_kinds().await?);
                let kinds: Vec<_> = own.iter().map(json::kind).collect();
                let json = json::fields!(settings: services, town, schedules, rotas, roles; "kinds": kinds);
                Ok(output.print(&json, text(&settings, &own))?)
            }
            Self::Apply { file, dry_run } => {
                let text = std::fs::read(&file).and_then(decode_file).with_context(|| file.display().to_string())?;
                let known = client.kinds().await?;
                let File { settings, written, kinds } =
                    parse(&text, &known).with_context(|| file.display().to_string())?;
                let new_kinds = put_kinds(&kinds, dry_run, client, output).await?;
                let town = Box::pin(settings.town.apply(&written["town"], &kinds, dry_run, client, output)).await?;
                let (services, missing) = set_services(&settings, &written, dry_run, client, output).await?;
                let (schedules, skipped) = portable::apply(&settings.schedules, dry_run, client, output).await?;
                let (rotas, refused) = rota::portable::apply(&settings.rotas, dry_run, client, output).await?;
                let roles = grant_roles(&settings.roles, dry_run, client, output).await?;
                let left_out = missing + skipped + refused;
                if new_kinds + town + services + schedules + rotas + roles + left_out == 0 && !output.is_json() {
                    output.line("nothing to change")?;
                }
                succeed_if(left_out == 0)
            }
        }
    }
}

/// Whether an operator has set it for the district, and without an end.
fn is_setting(desired: &&DesiredValue) -> bool {
    let is_inherited = HolderKind::of(&desired.holder) == HolderKind::Town;
    desired.priority() == Priority::Operator && desired.until_time.is_none() && !is_inherited
}

fn of_services(services: &[Twin]) -> BTreeMap<String, BTreeMap<String, Json>> {
    let services = services.iter().filter_map(|twin| {
        let set: Vec<_> = twin.desired.iter().filter(is_setting).cloned().collect();
        let settings = serde_json::from_value(json::desired(&set)).ok()?;
        (!set.is_empty()).then(|| (short(twin.device.as_ref().map_or("", |device| &device.name)), settings))
    });
    services.collect()
}

/// Without the bindings of the nodes' settings, and without the one that would open another cluster to all certificates.
async fn roles(client: &Client) -> anyhow::Result<Vec<Portable>> {
    let bindings = client.bindings("").await?;
    let is_initial = |binding: &RoleBinding| binding.subject == CERTIFICATES && binding.role == Role::ADMIN;
    Ok(bindings.iter().filter(|binding| !binding.configured && !is_initial(binding)).map(Portable::of).collect())
}

/// Returns how many bindings were granted. Those that have ended since the export are left out.
async fn grant_roles(wanted: &[Portable], dry_run: bool, client: &Client, output: Output) -> anyhow::Result<usize> {
    let known = roles(client).await?;
    let zone = time::shown_zone(client, output).await;
    let mut count = 0;
    for portable in wanted.iter().filter(|portable| !known.iter().any(|known| portable.is_given_by(known))) {
        let binding = portable.to_binding()?;
        let has_ended = binding.until_time.is_some_and(|until| time::from_message(until) <= time::now());
        let text = format!("{}: role {}", binding.subject, binding::text(&binding, &zone));
        if !has_ended && (dry_run || client.grant_role(binding).await?) {
            output.print(&json!({ "role": portable }), text)?;
            count += 1;
        }
    }
    Ok(count)
}

/// Without the built-in kinds, which every cluster has.
fn own_kinds(kinds: Vec<v1::Kind>) -> Vec<v1::Kind> {
    let built_in: Vec<_> = Catalog::built_in().kinds().map(|kind| kind_to_public(kind)).collect();
    kinds.into_iter().filter(|kind| !built_in.contains(kind)).collect()
}

fn text(Settings { services, town, schedules, rotas, roles }: &Settings, kinds: &[v1::Kind]) -> String {
    // JSON is YAML, so texts need no other quoting.
    let lines = services.iter().map(|(name, settings)| format!("\n  {name}: {}", json!(settings)));
    let lines = if services.is_empty() { " {}".to_owned() } else { lines.collect() };
    let schedules: String = schedules.iter().map(|(name, schedule)| format!("\n  {name}: {schedule}")).collect();
    let schedules = if schedules.is_empty() { schedules } else { format!("\nschedules:{schedules}") };
    let rotas: String = rotas.iter().map(|(name, rota)| format!("\n  {}: {}", json!(name), json!(rota))).collect();
    let rotas = if rotas.is_empty() { rotas } else { format!("\nrotas:{rotas}") };
    let roles: String = roles.iter().map(|binding| format!("\n  - {}", json!(binding))).collect();
    let roles = if roles.is_empty() { roles } else { format!("\nroles:{roles}") };
    let kinds: String = kinds.iter().map(|kind| BETWEEN.to_owned() + &kind::yaml::text(kind)).collect();
    let town = town.text();
    format!("{OPENING}services:{lines}{town}{schedules}{rotas}{roles}{kinds}")
}

/// `known` are the cluster's kinds.
fn parse(text: &str, known: &[v1::Kind]) -> anyhow::Result<File> {
    let text = text.replace("\r\n", "\n");
    let mut parts = text.split(BETWEEN);
    let first = parts.next().unwrap_or_default();
    let mut settings: Settings = serde_saphyr::from_str(first).map_err(|error| {
        anyhow::anyhow!(
            "it has to begin with `services:`, as `kvarter config export` prints it: {}",
            error.without_snippet()
        )
    })?;
    let kinds = parts.enumerate().map(|(place, text)| {
        let kind = kvarter_model::Kind::from_yaml(text).with_context(|| format!("kind {} of the file", place + 1))?;
        Ok(kind_to_public(&kind))
    });
    for (index, role) in settings.roles.iter().enumerate() {
        role.to_binding().with_context(|| format!("role {} of the file", index + 1))?;
    }
    let kinds: Vec<v1::Kind> = kinds.collect::<anyhow::Result<_>>()?;
    let all_kinds = [kinds.as_slice(), known].concat();
    let written = written::read(first)?;
    for (name, schedule) in &mut settings.schedules {
        written::restore_texts(schedule, &written["schedules"][name], &all_kinds);
        portable::from_json(name, schedule).with_context(|| format!("schedule {name} of the file"))?;
    }
    Ok(File { settings, written, kinds })
}

/// Returns how many kinds were changed.
async fn put_kinds(kinds: &[v1::Kind], dry_run: bool, client: &Client, output: Output) -> anyhow::Result<usize> {
    // The export of the last release has the Danish that nodes now add.
    let known = [client.stored_kinds().await?, client.kinds().await?].concat();
    let changed: Vec<_> = kinds.iter().filter(|kind| !known.contains(kind)).collect();
    for kind in &changed {
        let change = if known.iter().any(|one| one.name == kind.name) { "changed" } else { "new" };
        kind::summaries::warn(&known, kind, output)?;
        if !dry_run {
            client.put_kind(v1::Kind::clone(kind)).await?;
        }
        output.print(&json!({ "kind": kind.name, "change": change }), format!("kind {}: {change}", kind.name))?;
    }
    Ok(changed.len())
}

/// Returns how many services were changed, and how many do not exist.
async fn set_services(
    wanted: &Settings,
    written: &Json,
    dry_run: bool,
    client: &Client,
    output: Output,
) -> anyhow::Result<(usize, usize)> {
    let (there, kinds) = (client.services(None, Duration::ZERO).await?, client.kinds().await?);
    let (mut changed, mut missing) = (0, 0);
    for (name, settings) in &wanted.services {
        let service = DeviceName::from_typed(name)?.to_string();
        let is_meant = |twin: &&Twin| twin.device.as_ref().is_some_and(|device| device.name == service);
        let Some(twin) = there.iter().find(is_meant) else {
            output
                .print(&json!({ "service": name, "missing": true }), format!("{name}: there is no such service yet"))?;
            missing += 1;
            continue;
        };
        let kind = twin.device.as_ref().and_then(|device| kinds.iter().find(|kind| kind.name == device.kind));
        let attributes = kind.map_or(&[][..], |kind| &kind.attributes);
        let to_desired = |(attribute, value): (&String, &Json)| {
            let is_text = written::takes_text(attributes, attribute);
            let value = if is_text { &written["services"][name][attribute] } else { value };
            let typed = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            // Exports have times as numbers.
            let value = Some(value::parse_as(attributes, attribute, &typed, &jiff::tz::TimeZone::UTC)?);
            Ok(DesiredValue { attribute: attribute.clone(), value, ..DesiredValue::default() })
        };
        let known: Vec<_> = twin.desired.iter().filter(is_setting).map(|set| (&set.attribute, &set.value)).collect();
        let mut set = settings.iter().map(to_desired).collect::<anyhow::Result<Vec<_>>>()?;
        set.retain(|desired| !known.contains(&(&desired.attribute, &desired.value)));
        if set.is_empty() {
            continue;
        }
        changed += 1;
        let changes = json::desired(&set);
        if !dry_run {
            let priority = Priority::Operator.into();
            let request = PatchDesiredRequest { name: service, set, priority, ..PatchDesiredRequest::default() };
            client.patch_desired(request).await?;
        }
        output.print(&json!({ "service": name, "set": changes }), format!("{name}: {changes}"))?;
    }
    Ok((changed, missing))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exported_configuration_reads_back_unchanged() {
        let fountain = "name: fountain\ndescription: \"a\\n---\\nb\"\nsource: ours\nattributes: []";
        let kinds = [kind_to_public(&kvarter_model::Kind::from_yaml(fountain).unwrap())];
        let lighting =
            BTreeMap::from([("mode".to_owned(), json!("automatic")), ("minimumLevel".to_owned(), json!(40.0))]);
        for services in [BTreeMap::new(), BTreeMap::from([("harbour/lighting".to_owned(), lighting)])] {
            let role = json!({ "role": "crew", "subject": "group:a: b", "districts": ["quay"] });
            let fountain = json!({ "kind": "fountain", "except": ["06-05"], "set": { "mode": "on" }, "paused": true });
            let schedules = BTreeMap::from([("park/summer".to_owned(), fountain)]);
            let swaps = json!([{ "receiver": "", "days": "12-24" }]);
            let rota = json!({ "receivers": ["no"], "first_day": "2027-01-04", "handover": "08:00", "swaps": swaps });
            let rotas = BTreeMap::from([("112".to_owned(), serde_json::from_value(rota).unwrap())]);
            let town = json!({ "country": "NO", "days": ["12-24"], "services": { "lighting": { "mode": "off" } } });
            let town = serde_json::from_value(town).unwrap();
            let services =
                Settings { services, town, schedules, rotas, roles: vec![serde_json::from_value(role).unwrap()] };
            let text = text(&services, &kinds);
            let read = parse(&text.replace('\n', "\r\n"), &[]).expect(&text);
            assert_eq!((read.settings, read.kinds.as_slice()), (services, kinds.as_slice()), "{text}");
        }
    }

    #[test]
    fn a_scalar_without_quotes_gets_the_type_of_its_field() {
        let text = "services: {quay/lighting: {mode: off}}
schedules:
  quay/work:
    kind: sign
    devices: [101, 007]
    labels: {lit: yes, zone: 1.10}
    country: NO
    paused: yes
    set: {power: on, blinks: on}
    else: {power: off}
---
name: sign
description: A sign.
source: ours
attributes:
  - {number: 1, name: power, type: enum, values: [on, off], writable: true}
  - {number: 2, name: blinks, type: boolean, writable: yes}
safe_state: {power: off, blinks: off}
";
        let file = parse(text, &[]).unwrap();
        let expected = json!({
            "kind": "sign", "devices": ["101", "007"], "labels": { "lit": "yes", "zone": "1.10" }, "country": "NO",
            "paused": true, "set": { "power": "on", "blinks": true }, "else": { "power": "off" },
        });
        assert_eq!(file.settings.schedules["quay/work"], expected);
        assert_eq!(file.written["services"]["quay/lighting"]["mode"], "off");
    }

    #[test]
    fn only_kinds_that_are_not_built_in_are_exported() {
        let mut kinds: Vec<_> = Catalog::built_in().kinds().map(|kind| kind_to_public(kind)).collect();
        assert_eq!(own_kinds(kinds.clone()), []);
        kinds[3].description.push('!');
        assert_eq!(own_kinds(kinds.clone()), kinds[3..4]);
    }

    #[test]
    fn a_file_of_another_sort_is_refused_with_what_is_expected() {
        for text in ["", "name: fountain\n", "services: 5\n"] {
            assert!(format!("{:#}", parse(text, &[]).unwrap_err()).contains("kvarter config export"), "{text}");
        }
        assert!(
            format!("{:#}", parse("services: {}\n---\nname: 5\n", &[]).unwrap_err()).contains("kind 1 of the file")
        );
    }
}
