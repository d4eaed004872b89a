//! `kvarter command send-all`: sends one command to every device that a query matches.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::Client;
use kvarter_api::v1::issue_commands_progress::State;
use kvarter_api::v1::{IssueCommandsProgress, IssueCommandsRequest, IssuedCommand, Priority};
use kvarter_conventions::short;
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::json;

use super::{HELD_FOREVER, held, hold_message, priority, read_arguments};
use crate::call::succeed_if;
use crate::duration::{self, HoldTime};
use crate::json::{self, fields};
use crate::query::{Query, matches};

#[derive(Debug, clap::Args)]
pub(crate) struct SendAll {
    /// Name of the command in the devices' kind
    action: String,
    /// Arguments of the command; `kvarter kind get KIND` shows their types
    #[arg(value_name = "NAME=VALUE", value_parser = value::parse_assignment)]
    arguments: Vec<(String, String)>,
    #[command(flatten)]
    query: Query,
    /// Time for a device to execute its command, counted from the start of its wave (1s to 24h)
    #[arg(long, value_name = "TIME", value_parser = duration::parse, default_value = "30s")]
    timeout: Duration,
    /// How long to hold the values that the command sets, e.g. 2h; `forever`: until they are released. Default: the
    /// time that the kind gives, or 4h. With the priority `emergency`, it is `forever`
    #[arg(long = "for", value_name = "TIME", value_parser = duration::parse_hold)]
    hold_time: Option<HoldTime>,
    /// Priority of the command: the highest wins
    #[arg(long, value_parser = priority(), default_value = "operator")]
    priority: Priority,
    /// Devices in a wave; the next wave begins when all commands of this one have ended
    #[arg(long, value_name = "COUNT", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=200))]
    wave: u32,
    /// Stop when more commands than this have failed, expired or been refused
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    failures_max: u32,
    /// Id of this call: repeat it with the same id to continue after an interruption
    #[arg(long)]
    id: Option<String>,
    /// Send nothing; show the devices of each wave
    #[arg(long)]
    dry_run: bool,
}

impl SendAll {
    pub(crate) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let kind = match &self.query.kind {
            Some(kind) => client.kind(kind).await?,
            None => anyhow::bail!("name the kind of the devices, e.g. --kind luminaire"),
        };
        let selection = self.query.selection(client).await?;
        let request = IssueCommandsRequest {
            filter: Some(selection.filter.clone()),
            parent: self.query.district.map_or_else(|| "districts/-".to_owned(), String::from),
            kind: self.query.kind.unwrap_or_default(),
            arguments: read_arguments(self.arguments, &kind, &self.action, client).await?,
            action: self.action,
            timeout: Some(prost_types::Duration::try_from(self.timeout)?),
            priority: self.priority.into(),
            request_id: self.id.unwrap_or_default(),
            wave_size: self.wave,
            failures_max: self.failures_max,
            dry_run: self.dry_run,
            hold_time: hold_message(self.hold_time)?,
        };
        let mut waves = client.issue_commands(request);
        if !output.is_json() {
            output.line(format_args!("order {}", waves.request_id()))?;
            if self.hold_time == Some(HoldTime::Forever) {
                output.line(HELD_FOREVER)?;
            }
        }
        let mut last = IssueCommandsProgress::default();
        // The first wave does not wait for the zone.
        let (mut next, zone) = tokio::join!(waves.next(), time::shown_zone(client, output));
        while let Some(wave) = next? {
            if output.is_json() || !is_empty(&wave) {
                print(&wave, waves.request_id(), &zone, output)?;
            }
            last = wave;
            next = waves.next().await;
        }
        anyhow::ensure!(!is_empty(&last), matches::none_text(&selection, client).await);
        let totals = last.totals.unwrap_or_default();
        let is_clean = totals.failed + totals.expired + totals.refused == 0;
        succeed_if(last.state() == State::Completed && is_clean)
    }
}

/// Whether the order has ended without finding a device.
fn is_empty(wave: &IssueCommandsProgress) -> bool {
    wave.state() == State::Completed && wave.totals.unwrap_or_default().devices == 0
}

fn print(wave: &IssueCommandsProgress, id: &str, zone: &TimeZone, output: Output) -> std::io::Result<()> {
    let totals = wave.totals.unwrap_or_default();
    let state = wave.state().as_str_name().to_lowercase();
    if output.is_json() {
        let commands = wave.commands.iter().map(|issued| {
            let command = issued.command.as_ref().map(json::command);
            json!({ "device": issued.device, "command": command, "error": issued.error, "skipped": issued.skipped })
        });
        return output.json(&json!({
            "id": id,
            "wave": wave.wave,
            "state": wave.state().as_str_name(),
            "commands": commands.collect::<Vec<_>>(),
            "totals": fields!(totals: devices, succeeded, failed, expired, cancelled, refused),
        }));
    }
    for issued in &wave.commands {
        output.line(format_args!("  {}  {}", short(&issued.device), outcome(issued, zone)))?;
    }
    output.line(format_args!(
        "wave {}, {state}: {} devices, {} succeeded, {} failed, {} expired, {} cancelled, {} refused",
        wave.wave, totals.devices, totals.succeeded, totals.failed, totals.expired, totals.cancelled, totals.refused
    ))
}

fn outcome(issued: &IssuedCommand, zone: &TimeZone) -> String {
    match &issued.command {
        Some(command) if command.detail.is_empty() => {
            format!("{}{}", json::command_state(command.state()).to_lowercase(), held(command, zone))
        }
        Some(command) => format!("{}: {}", json::command_state(command.state()).to_lowercase(), command.detail),
        None if issued.skipped => format!("skipped: {}", issued.error),
        None if issued.error.is_empty() => "would get the command".to_owned(),
        None => format!("refused: {}", issued.error),
    }
}
