//! `kvarter service get`: the settings of a service in one district or in the town, and where each value comes from.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{Kind, KindClass, ServiceSetting, SettingOrigin, Value};
use kvarter_api::{Client, DeviceName};
use kvarter_control::kinds::buildings::PUBLIC_HOLIDAYS;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::{Map, Value as Json, json};

use super::instance::Instance;
use super::settings::{instances, is_districts_own, town_kind};
use crate::json;
use crate::table::Table;
use crate::twin::{self, show};

/// Shows `DISTRICT/SERVICE` with its reports, or the town's values for `SERVICE`.
pub(super) async fn get(service: &str, client: &Client, output: Output) -> anyhow::Result<()> {
    if !service.contains('/') {
        return of_town(&town_kind(service, client).await?, client, output).await;
    }
    let name = DeviceName::from_typed(service)?;
    let kind = twin::kind_of(&name, client).await?;
    let settings = if kind.class() == KindClass::Service { client.service_settings(&name).await? } else { Vec::new() };
    if output.is_json() {
        let answer = client.twin(&name, Duration::ZERO).await?;
        let mut shown = show::answer_json(answer, &kind);
        shown["settings"] = Json::Object(settings.iter().map(setting_json).collect());
        return Ok(output.json(&shown)?);
    }
    twin::get(&name, Duration::ZERO, client, output).await?;
    if !settings.is_empty() {
        let zone = time::zone_for(&kind.attributes, client).await?;
        output.line(format!("\n{}", district_table(&kind, &settings, &zone)))?;
    }
    Ok(())
}

fn origin_word(origin: SettingOrigin) -> &'static str {
    match origin {
        SettingOrigin::Default => "default",
        SettingOrigin::Town => "town",
        SettingOrigin::District => "district",
        SettingOrigin::Service => "service",
        SettingOrigin::Unspecified => "unknown",
    }
}

fn setting_json(setting: &ServiceSetting) -> (String, Json) {
    let described = json!({
        "value": json::value(setting.value.as_ref()),
        "origin": origin_word(setting.origin()),
        "holder": setting.holder,
        "town_value": json::value(setting.town_value.as_ref()),
    });
    (setting.attribute.clone(), described)
}

/// A value with its unit, for a cell of a table.
fn cell(kind: &Kind, name: &str, value: Option<&Value>, zone: &TimeZone) -> String {
    let Some(value) = value else { return "-".to_owned() };
    let assignment = show::assignment(kind, name, value, zone);
    assignment.split_once('=').map_or("", |(_, shown)| shown).replace(char::is_control, " ")
}

/// Adds a remark to the origin of `publicHolidays`, whose value `none` would otherwise seem to turn all holidays off.
fn with_remark(kind: &Kind, setting: &str, origin: &str) -> String {
    let key = PUBLIC_HOLIDAYS.key;
    if kind.name == key.kind && setting == key.name {
        return format!("{origin}; in addition to the town's calendar");
    }
    origin.to_owned()
}

fn district_table(kind: &Kind, settings: &[ServiceSetting], zone: &TimeZone) -> Table {
    let mut table = Table::new(&["SETTING", "VALUE", "FROM"]);
    for setting in settings {
        let shown = |value: Option<&Value>| cell(kind, &setting.attribute, value, zone);
        let origin = origin_word(setting.origin());
        let origin = match setting.town_value.as_ref() {
            Some(town) if setting.origin() != SettingOrigin::Town => {
                format!("{origin}; the town has {}", shown(Some(town)))
            }
            _ => origin.to_owned(),
        };
        table.row([
            &setting.attribute,
            &shown(setting.value.as_ref()),
            &with_remark(kind, &setting.attribute, &origin),
        ]);
    }
    table
}

/// Shows what the town has for each setting, and which districts have a value of their own.
async fn of_town(kind: &Kind, client: &Client, output: Output) -> anyhow::Result<()> {
    let town = client.town_settings().await?.services.into_iter().find(|service| service.kind == kind.name);
    let values = town.unwrap_or_default().values;
    let twins = instances(kind, client).await?;
    let zone = time::zone_for(&kind.attributes, client).await?;
    let mut table = Table::new(&["SETTING", "VALUE", "FROM", "OWN VALUES"]);
    let mut settings = Map::new();
    for name in kind.attributes.iter().filter(|attribute| attribute.writable).map(|attribute| &attribute.name) {
        let origin = origin_word(if values.contains_key(name) { SettingOrigin::Town } else { SettingOrigin::Default });
        let value = values.get(name).or_else(|| kind.safe_state.get(name));
        let mut overrides = Map::new();
        let mut cells = Vec::new();
        for twin in &twins {
            let own = twin.desired.iter().find(|desired| is_districts_own(desired, std::slice::from_ref(name)));
            let Some(own) = own else { continue };
            let service = Instance(twin).name();
            cells.push(format!("{service}: {}", cell(kind, name, own.value.as_ref(), &zone)));
            overrides.insert(service, json::value(own.value.as_ref()));
        }
        table.row([name, &cell(kind, name, value, &zone), &with_remark(kind, name, origin), &cells.join(", ")]);
        settings.insert(name.clone(), json!({ "value": json::value(value), "origin": origin, "overrides": overrides }));
    }
    Ok(output.print(&json!({ "town": kind.name, "settings": settings }), table)?)
}
