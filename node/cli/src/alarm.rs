//! `kvarter alarm`: what is wrong in the city, and who is notified.

mod notify;
mod who;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::{Client, DeviceName};
use kvarter_edge::record::{Alarm, Severity, State, alarms, word};
use kvarter_kit::calendar::Calendar;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_languages::Source;
use kvarter_model::CITY;
use kvarter_records::kinds::alarm;
use kvarter_records::{Change, patch, set};
use prost_types::Timestamp;
use serde_json::json;

use super::call::{self, Call, ClientCommand};
use super::table::Table;
use super::{duration, subjects};
use notify::NotifyArguments;
use who::WhoArguments;

/// Alarms in a list for people; more would not help them.
const SHOWN_MAX: usize = 50;
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Subcommand)]
pub(super) enum AlarmCommand {
    #[command(flatten)]
    Call(AlarmCall),
    /// Send alarms to people and programs by webhook and e-mail, until interrupted
    Notify(NotifyArguments),
}

/// The commands that need a cluster which answers.
#[derive(Debug, clap::Subcommand)]
pub(super) enum AlarmCall {
    /// List alarms, the most urgent first
    #[command(after_help = "\
Examples:
  kvarter alarm list
  kvarter alarm list --severity high --json | jq -r .source
  kvarter alarm list --all                         also shelved and cleared alarms

Each cause raises one alarm: if a gateway is disconnected, its devices raise no alarms of their own. `kvarter kind \
get KIND` shows the rules of a kind, and `kvarter kind put` changes them.")]
    List {
        #[command(flatten)]
        selection: Selection,
    },
    /// Acknowledge an alarm, to show others that you are handling it
    #[command(
        visible_alias = "ack",
        after_help = "\
Examples:
  kvarter alarm acknowledge silent-harbour-cabinet-3 --note on-my-way

An alarm that nobody acknowledges escalates, after 15 minutes unless `kvarter service set city/alarms \
escalateAfter=SECONDS` says otherwise."
    )]
    Acknowledge {
        /// Name of the alarm, as `kvarter alarm list` shows it
        name: String,
        /// A note for others
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Suppress the notifications of an alarm for a time, such as during a repair
    #[command(after_help = "\
Examples:
  kvarter alarm shelve silent-harbour-cabinet-3 --for 8h --note cable-works
  kvarter alarm shelve silent-harbour-cabinet-3 --for 0s        end the shelving")]
    Shelve {
        /// Name of the alarm, as `kvarter alarm list` shows it
        name: String,
        /// How long to shelve it, e.g. 8h; 0s ends the shelving
        #[arg(long = "for", value_name = "TIME", value_parser = duration::parse)]
        time: Duration,
        /// A note for others
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Show who would be told about an alarm or a work order, and when
    #[command(after_help = "\
Examples:
  kvarter alarm who blocked-harbour-pump-1                 an existing alarm
  kvarter alarm who harbour/pump-1 --severity critical     an alarm that this device would raise now
  kvarter alarm who harbour/lamp-7 --work-order            a new work order for this device

It sends nothing. The answer follows from the selections of receivers and rotas, by the notifier's own rules.")]
    Who(WhoArguments),
    /// Print alarms when they change, until interrupted
    Watch {
        #[command(flatten)]
        selection: Selection,
    },
}

#[derive(Debug, clap::Args)]
pub(super) struct Selection {
    /// Only alarms of this severity or higher
    #[arg(long, value_enum, default_value_t = Severity::Informational)]
    severity: Severity,
    /// Also alarms that are shelved or cleared
    #[arg(long)]
    all: bool,
}

impl Selection {
    fn has(&self, alarm: &Alarm) -> bool {
        alarm.severity >= self.severity && (self.all || alarm.state < State::Shelved)
    }
}

pub(super) fn run(command: ClientCommand<AlarmCommand>, languages: &Source) -> anyhow::Result<ExitCode> {
    match command.call {
        AlarmCommand::Call(call) => call::exit_code(call::run(&command.connection, command.json, call)),
        AlarmCommand::Notify(arguments) => arguments.run(&command.connection, Output::new(command.json), languages),
    }
}

impl Call for AlarmCall {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::List { selection } => {
                let mut alarms = alarms(client).await?;
                alarms.retain(|alarm| selection.has(alarm));
                list(&alarms, client, output).await
            }
            Self::Acknowledge { name, note } => {
                let now_s = Calendar::read(client).await?.now.as_second();
                change(client, output, &name, set(alarm::ACKNOWLEDGED_AT, now_s as f64), &note).await
            }
            Self::Shelve { name, time, note } => {
                let until_s = Calendar::read(client).await?.now.as_second() + i64::try_from(time.as_secs())?;
                change(client, output, &name, set(alarm::SHELVED_UNTIL, until_s as f64), &note).await
            }
            Self::Who(arguments) => arguments.run(client, output).await,
            Self::Watch { selection } => watch(client, output, &selection).await,
        }
    }
}

async fn list(alarms: &[Alarm], client: &Client, output: Output) -> anyhow::Result<()> {
    if output.is_json() {
        return Ok(alarms.iter().try_for_each(|alarm| output.json(&json!(alarm)))?);
    }
    if alarms.is_empty() {
        let has_scope = subjects::has_scope(client).await?;
        return Ok(output.line(if has_scope { "no alarms that you may read" } else { "no alarms" })?);
    }
    let zone = time::shown_zone(client, output).await;
    let mut table = Table::new(&["SEVERITY", "STATE", "SINCE", "WHAT", "ALARM"]);
    for alarm in alarms.iter().take(SHOWN_MAX) {
        table.row([&word(&alarm.severity), &word(&alarm.state), &raised(alarm, &zone), &alarm.summary(), &alarm.name]);
    }
    output.line(table)?;
    if alarms.len() > SHOWN_MAX {
        output.line(format!("and {} more: --severity shows fewer, --json all", alarms.len() - SHOWN_MAX))?;
    }
    Ok(())
}

/// Sets a time of an alarm, and a note.
async fn change(client: &Client, output: Output, name: &str, new_time: Change, note: &str) -> anyhow::Result<()> {
    let name = name.strip_prefix("city/").unwrap_or(name);
    let missing = || anyhow::anyhow!("there is no alarm `{name}`: see `kvarter alarm list --all`");
    let full = DeviceName::from_typed(&format!("{CITY}/{name}")).map_err(|_malformed| missing())?;
    let read = async || match client.twin(&full, Duration::ZERO).await {
        Err(error) if error.is_not_found() => Err(missing()),
        answer => {
            Alarm::of(&answer?.twin.unwrap_or_default(), time::of(client.clock()).as_second()).ok_or_else(missing)
        }
    };
    read().await?;
    let mut settings = vec![new_time];
    settings.extend((!note.is_empty()).then(|| set(alarm::NOTE, note)));
    client.patch_desired(patch(full.as_str(), settings)).await?;
    let alarm = read().await?;
    Ok(output.print(&json!(alarm), format!("{name}: {}", word(&alarm.state)))?)
}

async fn watch(client: &Client, output: Output, selection: &Selection) -> anyhow::Result<()> {
    let zone = time::shown_zone(client, output).await;
    let mut known = BTreeMap::new();
    loop {
        for alarm in alarms(client).await? {
            let stands = (alarm.state, alarm.raised_s);
            let before = known.insert(alarm.name.clone(), stands);
            // Who watches wants to know that an alarm is over, but not those that were over before.
            let has_changed =
                before.is_some_and(|before| before != stands) || before.is_none() && selection.has(&alarm);
            if has_changed && alarm.severity >= selection.severity {
                let since = raised(&alarm, &zone);
                let severity = word(&alarm.severity);
                let state = word(&alarm.state);
                let text = format!("{since} {severity} {state}: {} ({})", alarm.summary(), alarm.name);
                output.print(&json!(alarm), text)?;
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn raised(alarm: &Alarm, zone: &TimeZone) -> String {
    time::show_message(Timestamp { seconds: alarm.raised_s, nanos: 0 }, zone)
}
