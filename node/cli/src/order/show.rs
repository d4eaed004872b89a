//! Orders as text and as JSON.

use std::io;
use std::time::Duration;

use kvarter_api::Client;
use kvarter_api::v1::{CommandState, HaltCause, Order, OrderFailure, OrderPlan, OrderPreview, OrderState};
use kvarter_conventions::{last_part, short};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::{Value as Json, json};

use crate::duration::HoldTime;
use crate::json::{self, fields};
use crate::subjects;
use crate::table::Table;

pub(super) fn id(order: &Order) -> &str {
    last_part(&order.name)
}

pub(super) fn failures(order: &Order) -> u64 {
    let totals = order.totals.unwrap_or_default();
    totals.failed + totals.expired + totals.refused
}

pub(super) fn preview(preview: &OrderPreview, output: Output) -> io::Result<()> {
    let plan = preview.plan.clone().unwrap_or_default();
    if output.is_json() {
        let devices: Vec<_> = preview.devices.iter().map(|device| &device.name).collect();
        return output.json(&fields!(preview: device_count, undoable, skipped_count, skipped;
            "plan": plan_json(&plan),
            "devices": devices,
        ));
    }
    let named: Vec<_> = preview.devices.iter().filter(|device| !preview.skipped.contains(&device.name)).collect();
    for device in &named {
        output.line(format_args!("  {}", short(&device.name)))?;
    }
    let count = preview.device_count.saturating_sub(preview.skipped_count);
    let unnamed = (count as usize).saturating_sub(named.len());
    if unnamed > 0 {
        output.line(format_args!("  and {unnamed} more"))?;
    }
    for device in &preview.skipped {
        output.line(format_args!("  {}  skipped: out of service", short(device)))?;
    }
    if preview.skipped_count > 0 {
        output.line(format_args!("would skip {} out of service", preview.skipped_count))?;
    }
    let held = held(&plan, preview.undoable);
    output.line(format_args!("would send {} to {count} of kind {}; {held}", command(&plan), plan.kind))
}

pub(super) async fn list(mut orders: Vec<Order>, client: &Client, output: Output) -> io::Result<()> {
    if output.is_json() {
        return orders.iter().try_for_each(|order| output.json(&to_json(order)));
    }
    if orders.is_empty() {
        return output.line("no orders: `kvarter order start --help` shows how to start one");
    }
    let zone = time::shown_zone(client, output).await;
    subjects::name_people(orders.iter_mut().map(|order| &mut order.author), client).await;
    let mut table = Table::new(&["ORDER", "STARTED", "STATE", "SUCCEEDED", "FAILED", "COMMAND", "BY", "TITLE"]);
    for order in &orders {
        let plan = order.plan.clone().unwrap_or_default();
        let started = time::show_message(order.create_time.unwrap_or_default(), &zone);
        let succeeded = format!("{} of {}", order.totals.unwrap_or_default().succeeded, order.device_count);
        let state = state(order).to_lowercase();
        let command = command(&plan);
        table.row([&id(order), &started, &state, &succeeded, &failures(order), &command, &order.author, &plan.title]);
    }
    output.line(table)
}

pub(super) async fn one(mut order: Order, client: &Client, output: Output) -> io::Result<()> {
    if output.is_json() {
        return output.json(&to_json(&order));
    }
    let zone = time::shown_zone(client, output).await;
    subjects::name_people([&mut order.author, &mut order.halt_detail, &mut order.undone_by], client).await;
    let plan = order.plan.clone().unwrap_or_default();
    let totals = order.totals.unwrap_or_default();
    let started = time::show_message(order.create_time.unwrap_or_default(), &zone);
    let held = held(&plan, order.undoable);
    let mut lines = vec![
        format!("{}  {}  {}", id(&order), state(&order).to_lowercase(), plan.title),
        format!("  {} to {} of kind {}; {held}", command(&plan), order.device_count, plan.kind),
        format!("  started {started} by {}", order.author),
        format!(
            "  {} succeeded, {} failed, {} expired, {} cancelled, {} refused",
            totals.succeeded, totals.failed, totals.expired, totals.cancelled, totals.refused
        ),
    ];
    lines.extend(halt(&order, &plan).map(|why| format!("  halted {why}")));
    if !order.undone_by.is_empty() {
        let Order { undone_by, restored, restores_failed, .. } = &order;
        lines.push(format!("  undo by {undone_by}: {restored} restored, {restores_failed} could not be restored"));
    }
    if order.state() == OrderState::Undone {
        let left = totals.succeeded.saturating_sub(u64::from(order.restored + order.restores_failed));
        lines.extend((left > 0).then(|| format!("  {left} left alone: changed after the order, or no longer held")));
    }
    lines.extend(order.failures.iter().map(|it| format!("  {}  {}: {}", short(&it.device), outcome(it), it.detail)));
    // Titles and details come from other people and from devices.
    lines.iter().try_for_each(|line| output.line(line.replace(char::is_control, " ").trim_end()))
}

fn command(plan: &OrderPlan) -> String {
    crate::command::text(&plan.action, &plan.arguments)
}

fn hold_time(plan: &OrderPlan) -> Option<Duration> {
    plan.hold_time.and_then(|time| time.try_into().ok())
}

fn held(plan: &OrderPlan, is_undoable: bool) -> String {
    if !is_undoable {
        return "it sets no value, so it cannot be undone".to_owned();
    }
    format!("the value is held {} where it is confirmed", hold_time(plan).map_or(HoldTime::Forever, HoldTime::For))
}

fn halt(order: &Order, plan: &OrderPlan) -> Option<String> {
    Some(match order.halt_cause() {
        HaltCause::Unspecified => return None,
        HaltCause::Requested => format!("by {}", order.halt_detail),
        HaltCause::Failures => format!("by its limit of failures (--failures-max {})", plan.failures_max),
        HaltCause::Refused => format!("because {}", order.halt_detail),
        HaltCause::Interrupted => "because the cluster was unavailable for too long".to_owned(),
    })
}

fn state(order: &Order) -> &'static str {
    order.state().as_str_name().trim_start_matches("ORDER_STATE_")
}

fn outcome(failure: &OrderFailure) -> String {
    match failure.state() {
        CommandState::Unspecified => "refused".to_owned(),
        CommandState::Cancelled => "skipped".to_owned(),
        state => json::command_state(state).to_lowercase(),
    }
}

fn plan_json(plan: &OrderPlan) -> Json {
    fields!(plan: title, kind, parent, action, wave_size, failures_max;
        "arguments": json::arguments(&plan.arguments),
        "priority": json::priority(plan.priority()),
        "hold_s": hold_time(plan).map(|time| time.as_secs()),
    )
}

fn to_json(order: &Order) -> Json {
    let totals = order.totals.unwrap_or_default();
    let failure = |one: &OrderFailure| fields!(one: device, detail; "state": outcome(one).to_uppercase());
    let halt_cause = match order.halt_cause() {
        HaltCause::Unspecified => Json::Null,
        cause => json!(cause.as_str_name().trim_start_matches("HALT_CAUSE_")),
    };
    fields!(order: name, author, device_count, halt_detail, undoable, undone_by, restored, restores_failed;
        "plan": order.plan.as_ref().map(plan_json),
        "state": state(order),
        "halt_cause": halt_cause,
        "create_time": json::time(order.create_time.as_ref()),
        "state_time": json::time(order.state_time.as_ref()),
        "totals": fields!(totals: devices, succeeded, failed, expired, cancelled, refused),
        "failures": order.failures.iter().map(failure).collect::<Vec<_>>(),
    )
}
