//! Rotas with their shifts, as text and as JSON.

use jiff::tz::TimeZone;
use kvarter_api::Client;
use kvarter_api::v1::{AlarmReceiver, Rota, RotaShift, RotaSwap};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::Value;

use crate::json::{self, fields};
use crate::table::Table;

const GAP: &str = "nobody, so all are notified";

pub(super) async fn rotas(client: &Client, days: u32, output: Output) -> anyhow::Result<()> {
    let listed = client.rotas(days).await?;
    let zone = time::shown_zone(client, output).await;
    let mut outsiders: Vec<&String> = listed.receivers.iter().map(|it| &it.name).collect();
    for stored in &listed.rotas {
        let Some(rota) = &stored.rota else { continue };
        outsiders.retain(|name| !rota.receivers.contains(name));
        let warnings: Vec<String> = rota.receivers.iter().filter_map(|name| warning(name, &listed.receivers)).collect();
        let Rota { name, first_day, handover, .. } = rota;
        let mut lines = vec![format!("{name}: {}, a week each from {first_day} {handover}", rota.receivers.join(", "))];
        lines.extend(rota.swaps.iter().map(swap_line));
        lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
        lines.push(format!("{}\n", table(&stored.shifts, &zone)));
        output.print(&to_json(rota, &stored.shifts, &warnings), lines.join("\n"))?;
    }
    if output.is_json() {
        return Ok(());
    }
    if listed.rotas.is_empty() {
        output.line("no rotas; `kvarter rota put --help` has examples")?;
    }
    Ok(outsiders.iter().try_for_each(|name| output.line(format!("{name} is in no rota, and is always notified")))?)
}

fn warning(name: &str, receivers: &[AlarmReceiver]) -> Option<String> {
    match receivers.iter().find(|it| it.name == name) {
        None => Some(format!("{name} is skipped, since edge.toml no longer has this receiver")),
        Some(it) if !it.error.is_empty() => Some(format!("{name} is skipped while delivery fails: {}", it.error)),
        Some(_) => None,
    }
}

fn swap_line(RotaSwap { receiver, days, hours }: &RotaSwap) -> String {
    let when = format!("{days} {hours}");
    format!("swap {}: {}", when.trim_end(), if receiver.is_empty() { GAP } else { receiver })
}

fn table(shifts: &[RotaShift], zone: &TimeZone) -> Table {
    let mut table = Table::new(&["FROM", "ON DUTY", "THEN"]);
    for (index, shift) in shifts.iter().enumerate() {
        let begin = time::from_message(shift.begin_time.unwrap_or_default()).to_zoned(zone.clone());
        let begin = if index == 0 { "now".to_owned() } else { begin.strftime("%a %Y-%m-%d %H:%M%:z").to_string() };
        match shift.call_order.split_first() {
            Some((on_duty, others)) => table.row([&begin, on_duty, &others.join(", ")]),
            None => table.row([&begin, &GAP, &""]),
        }
    }
    table
}

fn to_json(rota: &Rota, shifts: &[RotaShift], warnings: &[String]) -> Value {
    let swap = |it: &RotaSwap| fields!(it: receiver, days, hours);
    let shift = |it: &RotaShift| {
        fields!(it: call_order, swapped;
            "begin_time": json::time(it.begin_time.as_ref()),
            "end_time": json::time(it.end_time.as_ref()),
        )
    };
    fields!(rota: name, receivers, first_day, handover;
        "swaps": Value::from_iter(rota.swaps.iter().map(swap)),
        "shifts": Value::from_iter(shifts.iter().map(shift)),
        "warnings": warnings,
    )
}
