//! Schedules as JSON, for `--json` and `kvarter config`: the stored document, and `paused`.

use std::collections::BTreeMap;

use kvarter_api::Client;
use kvarter_api::v1::{PreviewScheduleRequest, Schedule};
use kvarter_kit::output::Output;
use kvarter_records::conversion::schedule::{from_public, to_public};
use serde_json::{Value as Json, json};

const PAUSED: &str = "paused";

pub(super) fn to_json(schedule: &Schedule) -> Json {
    let mut json = json!(from_public(schedule.clone()));
    if schedule.paused() {
        json[PAUSED] = json!(true);
    }
    json
}

pub(crate) fn from_json(name: &str, json: &Json) -> anyhow::Result<Schedule> {
    let mut json = json.clone();
    let paused = json.as_object_mut().and_then(|keys| keys.remove(PAUSED));
    let is_paused = paused.map_or(Ok(false), serde_json::from_value::<bool>)?;
    Ok(to_public(name.to_owned(), is_paused, serde_json::from_value(json)?))
}

/// By name.
pub(crate) async fn export(client: &Client) -> anyhow::Result<BTreeMap<String, Json>> {
    let schedules = client.schedules(None).await?.into_iter().filter_map(|stored| stored.schedule);
    Ok(schedules.map(|schedule| (schedule.name.clone(), to_json(&schedule))).collect())
}

/// Returns how many schedules were changed, and how many the cluster refuses.
pub(crate) async fn apply(
    wanted: &BTreeMap<String, Json>,
    dry_run: bool,
    client: &Client,
    output: Output,
) -> anyhow::Result<(usize, usize)> {
    let known = if wanted.is_empty() { BTreeMap::new() } else { export(client).await? };
    let mut changed = 0;
    let mut refused = 0;
    for (name, json) in wanted.iter().filter(|(name, json)| known.get(*name) != Some(*json)) {
        let schedule = from_json(name, json)?;
        let request = PreviewScheduleRequest { schedule: Some(schedule.clone()), days: 1, ..Default::default() };
        let preview = client.preview_schedule(request).await?;
        // A file that was edited may say the same in other words.
        if preview.schedule.as_ref().map(to_json).as_ref() == known.get(name) {
            continue;
        }
        if let Some(error) = preview.errors.first() {
            let text = format!("schedule {name}: skipped: {}: {}", error.field, error.message);
            output.print(&json!({ "schedule": name, "error": error.message }), text)?;
            refused += 1;
            continue;
        }
        if !dry_run {
            client.put_schedule(schedule).await?;
        }
        let change = if preview.exists { "changed" } else { "new" };
        output.print(&json!({ "schedule": name, "change": change }), format!("schedule {name}: {change}"))?;
        changed += 1;
    }
    Ok((changed, refused))
}
