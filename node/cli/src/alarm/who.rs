//! `kvarter alarm who`: who would be told about an alarm or a work order, and when. The cluster computes the answer.

use jiff::tz::TimeZone;
use kvarter_api::v1::{AlarmReceiver, RouteAlarmRequest, RouteAlarmResponse, RoutedReceiver, RoutingReason};
use kvarter_api::{Client, DeviceName};
use kvarter_edge::record::{Severity, word};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_model::CITY;
use serde_json::{Value, json};

use crate::json;
use crate::table::Table;

#[derive(Debug, clap::Args)]
pub(crate) struct WhoArguments {
    /// An alarm as `kvarter alarm list` shows it, an incident such as incident-3, or DISTRICT/NAME of a work order, a device or a service
    name: String,
    /// For a device or a service: the severity of the alarm to assume. Default: high
    #[arg(long, value_enum)]
    severity: Option<Severity>,
    /// For a device: assume a new work order instead of an alarm
    #[arg(long, conflicts_with = "severity")]
    work_order: bool,
}

impl WhoArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let name = if self.name.contains('/') { self.name } else { format!("{CITY}/{}", self.name) };
        let request = RouteAlarmRequest {
            name: DeviceName::from_typed(&name)?.to_string(),
            severity: self.severity.map(|severity| word(&severity)).unwrap_or_default(),
            work_order: self.work_order,
        };
        let answer = client.route_alarm(request).await?;
        let zone = time::shown_zone(client, output).await;
        Ok(output.print(&to_json(&answer), text(&answer, &zone))?)
    }
}

fn text(answer: &RouteAlarmResponse, zone: &TimeZone) -> String {
    let mut lines = vec![heading(answer)];
    let now_s = answer.time.unwrap_or_default().seconds;
    let mut table = Table::new(&["RECEIVER", "WHEN", "WHY"]);
    let mut warnings = Vec::new();
    for routed in &answer.receivers {
        let Some(receiver) = &routed.receiver else { continue };
        let obstacle = obstacle(receiver);
        let when = match routed.time {
            None => "not told".to_owned(),
            Some(at) if at.seconds <= now_s => format!("now{obstacle}"),
            Some(at) => format!("{} ({}){obstacle}", delay(at.seconds - now_s), time::show_message(at, zone)),
        };
        table.row([&receiver.name, &when, &reason(routed, receiver)]);
        warnings.extend(warning(receiver).map(|warning| format!("warning: {}: {warning}", receiver.name)));
    }
    if !table.is_empty() {
        lines.push(table.to_string());
    }
    if answer.receivers.iter().all(|routed| routed.time.is_none()) {
        lines.push("nobody would be told".to_owned());
    }
    lines.append(&mut warnings);
    lines.join("\n")
}

/// What keeps a message from arriving at the time that it is due.
fn obstacle(receiver: &AlarmReceiver) -> &'static str {
    if !receiver.served {
        ", but no notifier runs"
    } else if receiver.error.is_empty() {
        ""
    } else {
        ", but delivery fails"
    }
}

fn heading(answer: &RouteAlarmResponse) -> String {
    let is_order = answer.severity.is_empty();
    let what = if is_order { "a work order".to_owned() } else { format!("an alarm of severity {}", answer.severity) };
    let systems = if answer.systems.is_empty() { String::new() } else { format!(" in {}", answer.systems.join(", ")) };
    let state = match answer.state.as_str() {
        "cleared" => "; it is over, so this is for its return",
        "shelved" => "; it is shelved, and sends nothing before that ends",
        "acknowledged" => "; it is acknowledged, so it does not escalate",
        _ if is_order => "",
        _ => ", if nobody acknowledges it",
    };
    if answer.incident.is_empty() {
        return format!("{what}{systems}{state}");
    }
    format!("it belongs to {}, which is sent instead as {what}{systems}{state}", answer.incident)
}

fn delay(seconds: i64) -> String {
    let rounded_minutes = seconds.saturating_add(30) / 60;
    match rounded_minutes {
        minutes @ ..120 => format!("in {minutes} min"),
        minutes @ 120..2_880 => format!("in {} h", minutes / 60),
        minutes => format!("in {} days", minutes / 1_440),
    }
}

fn reason(routed: &RoutedReceiver, receiver: &AlarmReceiver) -> String {
    let text = match routed.reason() {
        RoutingReason::Selected => "selected",
        RoutingReason::Everything => "gets everything",
        RoutingReason::Rest => "gets the rest",
        RoutingReason::Cluster => "alarms about the cluster ignore selections",
        RoutingReason::Fallback => "no working receiver admits it, so all get it",
        RoutingReason::NotSelected => "not selected",
        RoutingReason::Severity => return format!("gets only the severity {} and above", receiver.severity),
        RoutingReason::OffDuty => "off duty",
        RoutingReason::OtherCrew => "gets only what is assigned to its crew",
        RoutingReason::SameCause => "gets an earlier alarm with the same cause instead",
        RoutingReason::Unspecified => "",
    };
    if routed.rota.is_empty() { text.to_owned() } else { format!("{text}, in the rota {}", routed.rota) }
}

fn warning(receiver: &AlarmReceiver) -> Option<String> {
    if !receiver.served {
        Some("no notifier runs for it, so it gets nothing until one does".to_owned())
    } else if !receiver.error.is_empty() {
        Some(format!("delivery fails: {}", receiver.error))
    } else if receiver.severity.is_empty() {
        Some("its notifier cannot read all alarms, so this answer may be wrong".to_owned())
    } else if !receiver.selection_problem.is_empty() {
        Some(receiver.selection_problem.clone())
    } else {
        None
    }
}

fn to_json(answer: &RouteAlarmResponse) -> Value {
    let receiver = |routed: &RoutedReceiver| {
        json!({
            "name": routed.receiver.as_ref().map(|receiver| &receiver.name),
            "time": json::time(routed.time.as_ref()),
            "reason": routed.reason().as_str_name().trim_start_matches("ROUTING_REASON_").to_lowercase(),
            "rota": routed.rota,
            "warning": routed.receiver.as_ref().and_then(warning),
        })
    };
    json!({
        "time": json::time(answer.time.as_ref()),
        "severity": answer.severity,
        "systems": answer.systems,
        "state": answer.state,
        "incident": answer.incident,
        "receivers": Value::from_iter(answer.receivers.iter().map(receiver)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_row_of_a_failing_receiver_says_that_delivery_fails() {
        let error = "refused".to_owned();
        let receiver = AlarmReceiver { name: "anna".to_owned(), served: true, error, ..AlarmReceiver::default() };
        let mut routed = RoutedReceiver { receiver: Some(receiver), ..RoutedReceiver::default() };
        routed.time.get_or_insert_default().seconds = 0;
        let answer = RouteAlarmResponse { receivers: vec![routed], ..RouteAlarmResponse::default() };
        let text = text(&answer, &TimeZone::UTC);
        assert!(text.contains("now, but delivery fails"), "{text}");
    }
}
