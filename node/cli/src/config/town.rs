//! The town's calendar and its values for services, in the file of `kvarter config`.

use std::collections::BTreeMap;

use anyhow::Context as _;
use jiff::tz::TimeZone;
use kvarter_api::Client;
use kvarter_api::v1::{Kind, TownCalendar, TownSettings, UpdateCalendarRequest, UpdateTownSettingsRequest, Value};
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_schedule::{own_days_text, parse_own_days};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::written;
use crate::calendar::NO_COUNTRY;

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct PortableTown {
    /// The code of the country whose public holidays apply, or `none`. Empty if the town has not chosen.
    country: String,
    days: Vec<String>,
    /// The value of each setting, by the kind of the service.
    services: BTreeMap<String, BTreeMap<String, Json>>,
}

impl PortableTown {
    pub(super) fn of(town: TownSettings) -> Self {
        let calendar = town.calendar.unwrap_or_default();
        let services = town.services.into_iter().map(|service| (service.kind, values_json(&service.values))).collect();
        Self { country: chosen_country(&calendar), days: calendar.days, services }
    }

    /// The section `town` of the file. It is empty if the town has no settings.
    pub(super) fn text(&self) -> String {
        if *self == Self::default() {
            return String::new();
        }
        // JSON is YAML, so texts need no other quoting.
        let lines = self.services.iter().map(|(kind, values)| format!("\n    {kind}: {}", json!(values)));
        let services = if self.services.is_empty() { " {}".to_owned() } else { lines.collect() };
        format!("\ntown:\n  country: {}\n  days: {}\n  services:{services}", json!(self.country), json!(self.days))
    }

    /// Adds what the cluster lacks, and returns the number of changes. `as_written` is this section with all scalars as
    /// texts, and `own_kinds` are the kinds of the file.
    pub(super) async fn apply(
        &self,
        as_written: &Json,
        own_kinds: &[Kind],
        dry_run: bool,
        client: &Client,
        output: Output,
    ) -> anyhow::Result<usize> {
        if *self == Self::default() {
            return Ok(0);
        }
        let present = client.town_settings().await?;
        let kinds = [own_kinds, client.kinds().await?.as_slice()].concat();
        let calendar = self.calendar_change(&present)?;
        let services = self.service_changes(&present, as_written, &kinds)?;
        let count = usize::from(calendar.is_some()) + services.len();
        if let Some(change) = calendar {
            let shown = json!({ "country": change.country, "days": change.add_days });
            if !dry_run {
                client.update_calendar(change).await?;
            }
            output.print(&json!({ "calendar": shown }), format!("the town's calendar: {shown}"))?;
        }
        for change in services {
            let kind = change.kind.clone();
            let set = json!(values_json(&change.set));
            if !dry_run {
                client.update_town_settings(change).await?;
            }
            output.print(&json!({ "town": kind, "set": set }), format!("the town's {kind}: {set}"))?;
        }
        Ok(count)
    }

    fn calendar_change(&self, present: &TownSettings) -> anyhow::Result<Option<UpdateCalendarRequest>> {
        let present = present.calendar.clone().unwrap_or_default();
        let mut add_days = Vec::new();
        for typed in &self.days {
            let days = parse_own_days(typed).map_err(|form| anyhow::anyhow!("the town's day `{typed}`: {form}"))?;
            add_days.push(own_days_text(days));
        }
        add_days.retain(|days| !present.days.contains(days));
        let is_changed = !self.country.is_empty() && !self.country.eq_ignore_ascii_case(&chosen_country(&present));
        let country = match self.country.as_str() {
            "" => present.country,
            code if code.eq_ignore_ascii_case(NO_COUNTRY) => String::new(),
            code => code.to_uppercase(),
        };
        let is_changed = is_changed || !add_days.is_empty();
        Ok(is_changed.then_some(UpdateCalendarRequest { country: Some(country), add_days, remove_days: Vec::new() }))
    }

    fn service_changes(
        &self,
        present: &TownSettings,
        as_written: &Json,
        kinds: &[Kind],
    ) -> anyhow::Result<Vec<UpdateTownSettingsRequest>> {
        let mut changes = Vec::new();
        for (name, values) in &self.services {
            let kind = kinds.iter().find(|kind| kind.name == *name);
            let kind = kind.with_context(|| format!("the town has values for `{name}`, but there is no such kind"))?;
            let known = present.services.iter().find(|service| service.kind == *name);
            let mut set = BTreeMap::new();
            for (setting, guessed) in values {
                let is_text = written::takes_text(&kind.attributes, setting);
                let given = if is_text { &as_written["services"][name][setting] } else { guessed };
                let typed = given.as_str().map_or_else(|| given.to_string(), str::to_owned);
                // Exports have times as numbers.
                let wanted = value::parse_as(&kind.attributes, setting, &typed, &TimeZone::UTC)?;
                if known.and_then(|service| service.values.get(setting)) != Some(&wanted) {
                    set.insert(setting.clone(), wanted);
                }
            }
            if !set.is_empty() {
                changes.push(UpdateTownSettingsRequest { kind: name.clone(), set, clear: Vec::new() });
            }
        }
        Ok(changes)
    }
}

fn chosen_country(calendar: &TownCalendar) -> String {
    if calendar.entered && calendar.country.is_empty() { NO_COUNTRY.to_owned() } else { calendar.country.clone() }
}

fn values_json(values: &BTreeMap<String, Value>) -> BTreeMap<String, Json> {
    values.iter().map(|(name, it)| (name.clone(), value::to_json(Some(it)))).collect()
}
