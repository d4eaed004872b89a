//! Rotas with their shifts, as text and as JSON.

use anyhow::ensure;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{
    AlarmReceiver, AlarmSelection, KindClass, Rota, RotaPast, RotaShift, RotaSwap, RotaSwapState, StoredRota,
};
use kvarter_api::{Client, DistrictName, TwinSelection};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_model::CITY;
use kvarter_records::routing::{Roster, selection_from_public};
use serde_json::{Value, json};

use crate::json::{self, fields};
use crate::query::matches;
use crate::subjects;
use crate::table::Table;

const GAP: &str = "nobody, so the whole rota is notified";
const NONE_WORKS: &str =
    "none of its receivers works, so its alarms go to all receivers unless another working one admits them";

pub(super) async fn rotas(client: &Client, days: u32, past_days: u32, output: Output) -> anyhow::Result<()> {
    let listed = client.rotas_with_past(days, past_days).await?;
    let has_past = listed.rotas.iter().all(|stored| stored.past.is_some());
    ensure!(past_days == 0 || has_past, "this node cannot show the past of rotas: upgrade it, or leave out --past");
    let zone = time::shown_zone(client, output).await;
    let mut outsiders: Vec<&String> = listed.receivers.iter().map(|it| &it.name).collect();
    for stored in &listed.rotas {
        let Some(rota) = &stored.rota else { continue };
        outsiders.retain(|name| !rota.receivers.contains(name));
        let mut warnings: Vec<String> =
            rota.receivers.iter().filter_map(|name| warning(name, &listed.receivers)).collect();
        if warnings.len() == rota.receivers.len() {
            warnings.push(NONE_WORKS.to_owned());
        }
        warnings.extend(empty_districts(rota.selection.as_ref(), client).await?);
        let gaps = stored.past.iter().flat_map(|past| &past.warnings);
        warnings.extend(gaps.map(|gap| format!("its past may be wrong: {gap}")));
        let Rota { name, first_day, handover, .. } = rota;
        let mut lines = vec![format!("{name}: {}, a week each from {first_day} {handover}", rota.receivers.join(", "))];
        lines.extend(swaps(rota, stored).map(|(swap, state)| swap_line(swap, state)));
        lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
        if let Some(since) = stored.past.as_ref().and_then(|past| past.known_since_time) {
            lines.push(format!("its past is known from {}", moment(time::from_message(since), &zone)));
        }
        lines.push(format!("{}\n", table(stored, &zone)));
        output.print(&to_json(rota, stored, &warnings), lines.join("\n"))?;
    }
    if output.is_json() {
        return Ok(());
    }
    if listed.rotas.is_empty() {
        output.line("no rotas; `kvarter rota put --help` has examples")?;
    }
    for rota in listed.rotas.iter().filter_map(|stored| stored.rota.as_ref()).filter(|rota| rota.selection.is_some()) {
        output.line(format!("the rota {} selects {}", rota.name, selection_from_public(rota.selection.clone())))?;
    }
    for AlarmReceiver { name, selection, selection_problem, .. } in &listed.receivers {
        if selection.is_some() {
            output.line(format!("the receiver {name} selects {}", selection_from_public(selection.clone())))?;
        } else if outsiders.contains(&name) {
            output.line(format!("{name} is in no rota, and is always notified"))?;
        }
        if !selection_problem.is_empty() {
            output.line(format!("warning: {name}: {selection_problem}"))?;
            continue;
        }
        for warning in empty_districts(selection.as_ref(), client).await? {
            output.line(format!("warning: {name}: {warning}"))?;
        }
    }
    if let Some(warning) = Roster::new(&listed).rest_warning() {
        output.line(format!("warning: {warning}"))?;
    }
    Ok(())
}

/// Warns of each selected district that has no devices, as after a merge. A caller with a scope cannot tell.
async fn empty_districts(selection: Option<&AlarmSelection>, client: &Client) -> anyhow::Result<Vec<String>> {
    let mut warnings = Vec::new();
    // The district of the town itself has services and records, and needs no devices to have alarms.
    let districts: Vec<&String> = selection.iter().flat_map(|it| &it.districts).filter(|it| *it != CITY).collect();
    if districts.is_empty() || subjects::has_scope(client).await? {
        return Ok(warnings);
    }
    for name in districts {
        let Ok(district) = DistrictName::new(name) else { continue };
        let devices = TwinSelection { district: Some(district), class: KindClass::Device, ..TwinSelection::default() };
        if matches::first(devices, client).await?.is_empty() {
            warnings.push(format!("it selects the district {name}, which has no devices"));
        }
    }
    Ok(warnings)
}

fn warning(name: &str, receivers: &[AlarmReceiver]) -> Option<String> {
    match receivers.iter().find(|it| it.name == name) {
        None => Some(format!("{name} is skipped, since edge.toml no longer has this receiver")),
        Some(it) if !it.error.is_empty() => Some(format!("{name} is skipped while delivery fails: {}", it.error)),
        Some(_) => None,
    }
}

/// Each swap with its state.
fn swaps<'a>(rota: &'a Rota, stored: &'a StoredRota) -> impl Iterator<Item = (&'a RotaSwap, RotaSwapState)> {
    rota.swaps.iter().zip(stored.swap_states.iter().copied())
}

fn swap_line(RotaSwap { receiver, days, hours }: &RotaSwap, state: RotaSwapState) -> String {
    let when = format!("{days} {hours}");
    let mut line = format!("swap {}: {}", when.trim_end(), if receiver.is_empty() { GAP } else { receiver });
    for (applies, remark) in [
        (state.passed, " (has passed)"),
        (state.overridden, " (overridden by a later swap)"),
        (state.partly_overridden, " (partly overridden by a later swap)"),
    ] {
        if applies {
            line.push_str(remark);
        }
    }
    line
}

fn moment(time: Timestamp, zone: &TimeZone) -> String {
    time.to_zoned_datetime(zone.clone()).strftime("%a %Y-%m-%d %H:%M%:z").to_string()
}

fn table(stored: &StoredRota, zone: &TimeZone) -> Table {
    let past = stored.past.as_ref().map_or(&[][..], |past| &past.shifts[..]);
    let mut table = Table::new(&["FROM", "ON DUTY", "THEN"]);
    for (index, shift) in past.iter().chain(&stored.shifts).enumerate() {
        let begin = time::from_message(shift.begin_time.unwrap_or_default());
        let begin = if index == past.len() { "now".to_owned() } else { moment(begin, zone) };
        match shift.call_order.split_first() {
            Some((on_duty, others)) => table.row([&begin, on_duty, &others.join(", ")]),
            None => table.row([&begin, &GAP, &""]),
        }
    }
    table
}

fn to_json(rota: &Rota, stored: &StoredRota, warnings: &[String]) -> Value {
    let swap = |(it, state): (&RotaSwap, RotaSwapState)| {
        fields!(it: receiver, days, hours;
            "passed": state.passed,
            "partly_passed": state.partly_passed,
            "overridden": state.overridden,
            "partly_overridden": state.partly_overridden,
        )
    };
    fields!(rota: name, receivers, first_day, handover;
        "swaps": Value::from_iter(swaps(rota, stored).map(swap)),
        "shifts": shifts_to_json(&stored.shifts),
        "past": stored.past.as_ref().map(past_to_json),
        "warnings": warnings,
        "selection": selection_from_public(rota.selection.clone()),
    )
}

fn past_to_json(past: &RotaPast) -> Value {
    json!({ "shifts": shifts_to_json(&past.shifts), "known_since_time": json::time(past.known_since_time.as_ref()) })
}

fn shifts_to_json(shifts: &[RotaShift]) -> Value {
    let shift = |it: &RotaShift| {
        fields!(it: call_order, swapped;
            "begin_time": json::time(it.begin_time.as_ref()),
            "end_time": json::time(it.end_time.as_ref()),
        )
    };
    Value::from_iter(shifts.iter().map(shift))
}
