//! Incidents in the terminal.

use jiff::tz::TimeZone;
use kvarter_api::v1::{Twin, Value};
use kvarter_api::{Client, Warning};
use kvarter_documents::incident_report::{IncidentReport, People};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_records::kinds::{self, incident};
use kvarter_records::rows::operations::Stages;
use prost_types::Timestamp;

use super::playbook;
use super::record;
use crate::service::instance::PROBLEM;
use crate::subjects;
use crate::table::Table;

pub(super) async fn list(client: &Client, output: Output, with_closed: bool) -> anyhow::Result<()> {
    let mut incidents = record::list::<kinds::Incident>(client, None).await?;
    incidents.retain(|incident| with_closed || !incident.is_closed());
    incidents.reverse();
    if output.is_json() {
        return Ok(incidents.iter().try_for_each(|incident| output.json(&record::json(incident)))?);
    }
    let people = People::read(client, incidents.iter().map(|incident| &**incident).collect(), &[]).await?;
    let kinds = client.kinds().await?;
    let zone = time::shown_zone(client, output).await;
    let mut table = Table::new(&["INCIDENT", "CAUSE", "STAGE", "STATUS", "DISTRICTS", "LEAD", "SINCE"]);
    for incident in &incidents {
        let lead = people.name(incident.holder(incident::TAKEN_AT));
        table.row([
            &incident.local_name(),
            &incident.text(incident::PLAYBOOK),
            &incident.whole(incident::STAGE).map(|stage| stage.to_string()).unwrap_or_default(),
            &incident.variant(incident::STATUS),
            &incident.districts(&kinds).join(", "),
            &if lead.is_empty() { "nobody" } else { lead },
            &time::show_message(Timestamp { seconds: incident.registered_s(), nanos: 0 }, &zone),
        ]);
    }
    if !table.is_empty() {
        output.line(table)?;
    } else if subjects::has_scope(client).await? {
        output.line("no incidents that you may read")?;
    } else {
        output.line(if playbook::all_in_use(client).await?.is_empty() { playbook::NONE } else { "no incidents" })?;
    }
    list_warnings(client, output, &zone).await?;

    let Some(service) = record::read::<kinds::Operations>(client, "operations").await? else { return Ok(()) };
    let mut stages = Table::new(&["DISTRICT", "STAGE"]);
    for row in service.rows::<Stages>(&kinds) {
        stages.row([&row.district, &row.stage]);
    }
    output.line(if stages.is_empty() { "all districts are at stage 1".to_owned() } else { format!("\n{stages}") })?;
    // All services have these, so no kind declares them.
    let text = |name| Twin::value(&service, name).and_then(Value::text).unwrap_or_default();
    if text("mode") != "automatic" {
        output.note("no incident is opened or advanced until: kvarter service set city/operations automatic")?;
    }
    if !text(PROBLEM).is_empty() {
        output.note(text(PROBLEM))?;
    }
    Ok(())
}

/// Also those of closed incidents.
async fn list_warnings(client: &Client, output: Output, zone: &TimeZone) -> anyhow::Result<()> {
    let records = record::list::<kinds::Warning>(client, None).await?;
    let warnings: Vec<_> = records.iter().filter_map(|record| Warning::of(record)).collect();
    let mut table = Table::new(&["WARNING IN FORCE", "UNTIL", "HEADLINE"]);
    for warning in Warning::in_force(&warnings, time::now().as_second()) {
        let until = time::show_message(Timestamp { seconds: warning.expires_s, nanos: 0 }, zone);
        let exercise = if warning.is_exercise { "Exercise: " } else { "" };
        table.row([&warning.name, &until, &format!("{exercise}{}", warning.english.headline)]);
    }
    if !table.is_empty() {
        output.line(format!("\n{table}"))?;
    }
    Ok(())
}

pub(super) fn one(report: &IncidentReport, output: Output) -> anyhow::Result<()> {
    if output.is_json() {
        let mut json = record::json(&report.incident);
        json["lead"] = report.incident.holder(incident::TAKEN_AT).into();
        json["steps"] = report.steps.iter().map(|(record, _)| record::json(record)).collect();
        json["warnings"] = report.warnings.iter().map(record::json).collect();
        json["log"] = report.log.iter().map(record::json).collect();
        return Ok(output.json(&json)?);
    }
    let mut facts = Table::new(&[report.incident.local_name(), &report.cause().replace(char::is_control, " ")]);
    report.facts().iter().for_each(|(label, value)| facts.row([label, value]));
    output.line(facts)?;
    for section in report.sections() {
        let heading: Vec<String> = section.heading.iter().map(|title| title.to_uppercase()).collect();
        let mut table = Table::new(&Vec::from_iter(heading.iter().map(String::as_str)));
        section.rows.iter().for_each(|row| table.row_of(row));
        output.line(format!("\n{table}"))?;
    }
    Ok(())
}
