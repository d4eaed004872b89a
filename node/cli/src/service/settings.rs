//! `kvarter service set` and `reset`: change the settings of a service for one district, or for the whole town.

use std::collections::BTreeMap;

use anyhow::{bail, ensure};
use futures::future::join_all;
use kvarter_access::Permission;
use kvarter_api::Client;
use kvarter_api::v1::{
    DesiredValue, Kind, KindClass, PatchDesiredRequest, Priority, Twin, UpdateTownSettingsRequest, Value,
};
use kvarter_control::Mode;
use kvarter_conventions::{HolderKind, short};
use kvarter_import::value::{self, kind_name};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::json;

use super::find_started;
use super::instance::{Instance, service_name};
use crate::json;
use crate::permissions::Permissions;

/// A city has a service in hundreds of districts, and each change waits for a commit.
const CONCURRENT_PATCHES: usize = 8;

/// Settings with their values, as they were typed.
type Typed = [(String, String)];

pub(super) fn is_automatic((name, value): &(String, String)) -> bool {
    name == Mode::ATTRIBUTE && value == Mode::Automatic.name()
}

/// Sets values for `DISTRICT/SERVICE`, or for `SERVICE` in the town and in all its districts.
pub(super) async fn set(service: &str, settings: &Typed, client: &Client, output: Output) -> anyhow::Result<()> {
    if service.contains('/') {
        return set_in_districts(service, settings, client, output).await;
    }
    let Some(kind) = service_kind(service, client).await? else {
        // There is no such service. `set_in_districts` fails with an error that explains why.
        return set_in_districts(service, settings, client, output).await;
    };
    if Permissions::read(client).await?.allows_for_kind(Permission::Configure, &kind.name) {
        return set_everywhere(&kind, settings, client, output).await;
    }
    set_in_districts(service, settings, client, output).await?;
    Ok(output.note(
        "note: the town's values are unchanged, so new districts do not get these: that needs a role for all districts",
    )?)
}

/// Gives each service that `service` names values of its own.
async fn set_in_districts(service: &str, settings: &Typed, client: &Client, output: Output) -> anyhow::Result<()> {
    let (names, kind) = find_started(service, client).await?;
    let set = parse(&kind, settings, client).await?.into_iter().map(desired).collect();
    let patch = PatchDesiredRequest { set, priority: Priority::Operator.into(), ..Default::default() };
    patch_each(&names, &patch, &described(settings), client, output).await
}

/// Sets the town's values, and removes those that districts have for the same settings.
async fn set_everywhere(kind: &Kind, settings: &Typed, client: &Client, output: Output) -> anyhow::Result<()> {
    let values = parse(kind, settings, client).await?;
    let automates = settings.iter().any(is_automatic);
    // No district inherits `automatic`, so this waits for a service that is starting, and fails if there is none.
    let started = if automates { Some(find_started(&service_name(&kind.name), client).await?.0) } else { None };
    // Each district holds personal data and the mode `automatic` itself, because it cannot inherit them from the town.
    let is_personal = |name: &str| kind.attributes.iter().any(|it| it.name == name && it.personal_days > 0);
    let is_own = |name: &str| is_personal(name) || (automates && name == Mode::ATTRIBUTE);
    let patch = PatchDesiredRequest {
        set: values.clone().into_iter().filter(|(name, _)| is_own(name)).map(desired).collect(),
        clear: values.keys().filter(|name| !is_own(name)).cloned().collect(),
        priority: Priority::Operator.into(),
        ..Default::default()
    };
    let set: BTreeMap<_, _> = values.into_iter().filter(|(name, _)| !is_personal(name)).collect();
    let shared: Vec<_> = settings.iter().filter(|(name, _)| set.contains_key(name)).cloned().collect();
    if !set.is_empty() {
        let change = UpdateTownSettingsRequest { kind: kind.name.clone(), set, clear: Vec::new() };
        client.update_town_settings(change).await?;
        let later = if automates { "a new district gets all but `automatic`" } else { "also for new districts" };
        output.note(format!("the town: {}; {later}", described(&shared)))?;
    }
    let names = match started {
        Some(names) => names,
        None => instances(kind, client).await?.iter().map(full_name).collect(),
    };
    patch_each(&names, &patch, &described(settings), client, output).await
}

/// Sets the town's values, and leaves the districts' own values in force.
pub(super) async fn set_for_town(
    service: &str,
    settings: &Typed,
    client: &Client,
    output: Output,
) -> anyhow::Result<()> {
    let kind = town_kind(service, client).await?;
    ensure!(
        !settings.iter().any(is_automatic),
        "no district inherits `automatic`: leave out --town to set it in the districts that exist now"
    );
    let set = parse(&kind, settings, client).await?;
    let names: Vec<String> = set.keys().cloned().collect();
    client.update_town_settings(UpdateTownSettingsRequest { kind: kind.name.clone(), set, clear: Vec::new() }).await?;
    output.print(&json!({ "town": kind.name, "set": names }), format!("the town: {}", described(settings)))?;
    note_overrides(&kind, &names, client, output).await
}

/// Removes the town's values, so that the districts that have none of their own return to the defaults.
pub(super) async fn reset_town(service: &str, names: &[String], client: &Client, output: Output) -> anyhow::Result<()> {
    let kind = town_kind(service, client).await?;
    let change = UpdateTownSettingsRequest { kind: kind.name.clone(), set: BTreeMap::new(), clear: names.to_vec() };
    client.update_town_settings(change).await?;
    let text = format!("the town: back to the default for {}", names.join(", "));
    output.print(&json!({ "town": kind.name, "cleared": names }), text)?;
    note_overrides(&kind, names, client, output).await
}

/// Removes the values that one district, or each district, has for the settings `names`.
pub(super) async fn reset(service: &str, names: &[String], client: &Client, output: Output) -> anyhow::Result<()> {
    let (services, kind) = find_started(service, client).await?;
    let twins = instances(&kind, client).await?;
    // A program that names no priority stores its value below those of people. Such a value is cleared too, or else it
    // would come into force.
    let is_below = |it: &DesiredValue| it.priority() == Priority::Default && is_districts_own(it, names);
    let clear = |priority: Priority| PatchDesiredRequest {
        clear: names.to_vec(),
        priority: priority.into(),
        ..Default::default()
    };
    for twin in twins.iter().filter(|twin| services.contains(&full_name(twin))) {
        if twin.desired.iter().chain(&twin.outranked).any(is_below) {
            client.patch_desired(PatchDesiredRequest { name: full_name(twin), ..clear(Priority::Default) }).await?;
        }
    }
    let text = format!("back to the town's value or the default for {}", names.join(", "));
    patch_each(&services, &clear(Priority::Operator), &text, client, output).await?;
    if names.iter().any(|name| name == Mode::ATTRIBUTE) {
        output
            .note(format!("note: `automatic` is never inherited; `kvarter service set {service} automatic` sets it"))?;
    }
    Ok(())
}

/// Whether `desired` is for one of the settings `names`, and a person or a program has set it for the district.
pub(super) fn is_districts_own(desired: &DesiredValue, names: &[String]) -> bool {
    let is_of_caller = matches!(HolderKind::of(&desired.holder), HolderKind::Client | HolderKind::Unknown);
    is_of_caller && names.contains(&desired.attribute)
}

async fn note_overrides(kind: &Kind, names: &[String], client: &Client, output: Output) -> anyhow::Result<()> {
    for twin in instances(kind, client).await? {
        let own = twin.desired.iter().filter(|desired| is_districts_own(desired, names));
        let own: Vec<&str> = own.map(|desired| desired.attribute.as_str()).collect();
        if !own.is_empty() {
            let service = Instance(&twin).name();
            let own = own.join(" ");
            output
                .note(format!("note: {service} keeps its own value until `kvarter service reset {service} {own}`"))?;
        }
    }
    Ok(())
}

/// The kind of the service with this name. `None`: there is no such service.
async fn service_kind(service: &str, client: &Client) -> anyhow::Result<Option<Kind>> {
    match client.kind(&kind_name(service)).await {
        Err(error) if error.is_not_found() => Ok(None),
        kind => Ok(Some(kind?).filter(|kind| kind.class() == KindClass::Service)),
    }
}

/// The kind of a service that is named without a district.
pub(super) async fn town_kind(service: &str, client: &Client) -> anyhow::Result<Kind> {
    if let Some((_, name)) = service.rsplit_once('/') {
        bail!("the town's values belong to no district: write `{name}` instead of `{service}`");
    }
    let Some(kind) = service_kind(service, client).await? else {
        bail!("there is no service `{service}`: `kvarter service check` lists all");
    };
    Ok(kind)
}

/// The twins of a service in the town's districts, as far as the caller may read them.
pub(super) async fn instances(kind: &Kind, client: &Client) -> anyhow::Result<Vec<Twin>> {
    let mut twins = client.town_services().await?;
    twins.retain(|twin| Instance(twin).kind() == kind.name);
    Ok(twins)
}

fn full_name(twin: &Twin) -> String {
    twin.device.as_ref().map(|device| device.name.clone()).unwrap_or_default()
}

async fn parse(kind: &Kind, settings: &Typed, client: &Client) -> anyhow::Result<BTreeMap<String, Value>> {
    let zone = time::zone_for(&kind.attributes, client).await?;
    let mut values = BTreeMap::new();
    for (name, typed) in settings {
        let earlier = values.insert(name.clone(), value::parse_as(&kind.attributes, name, typed, &zone)?);
        ensure!(earlier.is_none(), "`{name}` is given twice: give each setting one value");
    }
    Ok(values)
}

fn desired((attribute, value): (String, Value)) -> DesiredValue {
    DesiredValue { attribute, value: Some(value), ..DesiredValue::default() }
}

fn described(settings: &Typed) -> String {
    settings.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(", ")
}

/// Applies `patch` to each of the services `names`, and prints `changes` for each.
async fn patch_each(
    names: &[String],
    patch: &PatchDesiredRequest,
    changes: &str,
    client: &Client,
    output: Output,
) -> anyhow::Result<()> {
    let apply = |name: &String| client.patch_desired(PatchDesiredRequest { name: name.clone(), ..patch.clone() });
    for names in names.chunks(CONCURRENT_PATCHES) {
        let answers = join_all(names.iter().map(apply)).await;
        for (name, answer) in names.iter().zip(&answers) {
            let Ok(answer) = answer else { continue };
            let json = json!({ "service": name, "position": json::position(answer.position.as_ref()) });
            output.print(&json, format!("{}: {changes}, from its next step within 30 s", short(name)))?;
        }
        if let Some(error) = answers.into_iter().find_map(Result::err) {
            return Err(error.into());
        }
    }
    Ok(())
}
