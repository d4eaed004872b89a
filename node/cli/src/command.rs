//! `kvarter command`: sends commands to devices.

mod all;

use std::io::{self, Write as _};
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use jiff::tz::TimeZone;
use kvarter_api::v1::{Argument, Command, CommandState, IssueCommandRequest, Kind, Priority};
use kvarter_api::{Client, CommandName, DeviceName};
use kvarter_conventions::short;
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;

use self::all::SendAll;
use super::call::{Call, succeed_if};
use super::duration::HoldTime;
use super::{duration, json, subjects, trace, twin};

#[derive(Debug, clap::Subcommand)]
pub(super) enum CommandCommand {
    /// Send a command to a device
    #[command(after_help = "\
Examples:
  kvarter command send harbour/lamp-1 set_level level=40
  kvarter command send harbour/lamp-1 set_level level=100 --priority emergency --timeout 5s --watch
  kvarter command send harbour/lamp-1 set_level level=40 --for 2h
  kvarter command send harbour/lamp-1 set_level level=40 --id ticket-4711    safe to repeat

`kvarter kind get KIND` shows a kind's commands and the attributes that they set. After a command has succeeded, \
services cannot change these attributes until the hold time is over, or until `kvarter twin release`. With --watch, \
the exit code is 1 unless the command succeeded.")]
    Send {
        /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
        #[arg(value_parser = crate::device_name::parse)]
        device: DeviceName,
        /// Name of the command in the device's kind
        action: String,
        /// Arguments of the command; `kvarter kind get KIND` shows their types
        #[arg(value_name = "NAME=VALUE", value_parser = value::parse_assignment)]
        arguments: Vec<(String, String)>,
        /// Time for the device to execute the command; after that it expires and has no effect (1s to 24h)
        #[arg(long, value_name = "TIME", value_parser = duration::parse, default_value = "30s")]
        timeout: Duration,
        /// How long to hold the values that the command sets, e.g. 2h; `forever`: until they are released. Default: the
        /// time that the kind gives, or 4h. With the priority `emergency`, it is `forever`
        #[arg(long = "for", value_name = "TIME", value_parser = duration::parse_hold)]
        hold_time: Option<HoldTime>,
        /// Priority of the command: the highest wins
        #[arg(long, value_parser = priority(), default_value = "operator")]
        priority: Priority,
        /// Id of the command, unique for the device. Sending it again with the same id is safe: it is executed once,
        /// until an hour after its end
        #[arg(long)]
        id: Option<String>,
        /// Follow the command until it ends
        #[arg(long)]
        watch: bool,
        /// Record a trace whatever the sampling rate, and print its id on standard error. Nodes must export traces
        #[arg(long)]
        trace: bool,
    },
    /// Send a command to all matching devices, in waves
    #[command(after_help = "\
Examples:
  kvarter command send-all set_level level=40 --kind luminaire --district harbour --dry-run
  kvarter command send-all set_level level=100 --kind luminaire --district harbour --for 2h
  kvarter command send-all set_level level=40 --kind luminaire --where 'dimmingLevel>50' --wave 20 --failures-max 3
  kvarter command send-all set_level level=40 --kind luminaire --near 56.1525,10.2034,250 --id festival-2026

A wave begins when all commands of the previous one have ended. To continue after an interruption, repeat the call \
with the same --id: within an hour after the end of the first wave, nothing is sent twice. `kvarter twin holds` shows \
the values that the devices are held at, and `kvarter twin release-all` releases them. The exit code is 0 only if a \
device matches, all waves were sent, and every command succeeded. `kvarter order start` sends the same waves from \
the cluster, and can be undone.")]
    SendAll(Box<SendAll>),
    /// Cancel a command that the device's gateway has not received yet
    #[command(after_help = "\
Examples:
  kvarter command cancel harbour/lamp-1/ticket-4711

Prints the state of the command. The exit code is 1 unless it was cancelled: a command that was delivered cannot be \
cancelled.")]
    Cancel {
        /// DISTRICT/DEVICE/ID, or the name that `kvarter command send` prints
        #[arg(value_parser = CommandName::from_typed)]
        command: CommandName,
    },
    /// Follow a command until it ends
    #[command(after_help = "\
Examples:
  kvarter command watch harbour/lamp-1/ticket-4711
  kvarter command watch districts/harbour/devices/lamp-1/commands/ticket-4711 --json

The exit code is 1 unless the command succeeded.")]
    Watch {
        /// DISTRICT/DEVICE/ID, or the name that `kvarter command send` prints
        #[arg(value_parser = CommandName::from_typed)]
        command: CommandName,
    },
}

/// Reads a priority, from the highest to the lowest.
pub(super) fn priority() -> impl TypedValueParser<Value = Priority> {
    let names = ["emergency", "operator", "service", "schedule", "default"];
    PossibleValuesParser::new(names).map(|name| {
        let name = format!("PRIORITY_{}", name.to_uppercase());
        Priority::from_str_name(&name).expect("the API knows each of them")
    })
}

impl Call for CommandCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            CommandCommand::Send {
                device,
                action,
                arguments,
                timeout,
                hold_time,
                priority,
                id,
                watch: is_watched,
                trace,
            } => {
                let send = async {
                    let kind = twin::kind_of(&device, client).await?;
                    let request = IssueCommandRequest {
                        device: device.to_string(),
                        arguments: read_arguments(arguments, &kind, &action, client).await?,
                        action,
                        timeout: Some(prost_types::Duration::try_from(timeout)?),
                        priority: priority.into(),
                        request_id: id.unwrap_or_default(),
                        hold_time: hold_message(hold_time)?,
                    };
                    let issued = client.issue_command(request).await?;
                    if hold_time.is_some() && issued.hold_time.is_none() && !output.is_json() {
                        output.line(HELD_FOREVER)?;
                    }
                    if let Some(warning) = twin::plant::read_warning(&device, &kind, priority, client).await {
                        writeln!(io::stderr(), "warning: {warning}")?;
                    }
                    if is_watched {
                        return watch(&issued.name.parse()?, client, output).await;
                    }
                    print(issued, client, output).await?;
                    Ok(())
                };
                trace::run("kvarter command send", trace, Box::pin(send)).await
            }
            CommandCommand::SendAll(order) => order.run(client, output).await,
            CommandCommand::Cancel { command } => {
                let command = client.cancel_command(&command).await?;
                let is_cancelled = command.state() == CommandState::Cancelled;
                print(command, client, output).await?;
                succeed_if(is_cancelled)
            }
            CommandCommand::Watch { command } => watch(&command, client, output).await,
        }
    }
}

/// The typed arguments, with the types that `kind` declares.
pub(super) async fn read_arguments(
    typed: Vec<(String, String)>,
    kind: &Kind,
    action: &str,
    client: &Client,
) -> anyhow::Result<Vec<Argument>> {
    let command = kind.commands.iter().find(|command| command.name == action);
    let declared = command.map_or(&[][..], |command| &command.arguments);
    let zone = time::zone_for(declared, client).await?;
    let read = |(name, typed): (String, String)| {
        let value = Some(value::parse_as(declared, &name, &typed, &zone)?);
        Ok(Argument { name, value })
    };
    typed.into_iter().map(read).collect()
}

/// `set_level level=40`
pub(super) fn text(action: &str, arguments: &[Argument]) -> String {
    let arguments = arguments.iter().map(|one| format!(" {}={}", one.name, value::display(one.value.as_ref())));
    format!("{action}{}", arguments.collect::<String>())
}

/// For commands whose values are held without an end, or whose cluster does not support an end yet.
const HELD_FOREVER: &str = "the values that it sets are held until you release them: see kvarter twin release --help";

/// For the API, where 0 means that the kind decides.
pub(super) fn hold_message(time: Option<HoldTime>) -> anyhow::Result<Option<prost_types::Duration>> {
    Ok(time.map_or(Ok(Some(prost_types::Duration::default())), HoldTime::to_message)?)
}

async fn watch(name: &CommandName, client: &Client, output: Output) -> anyhow::Result<()> {
    let mut changes = client.watch_command(name);
    let mut last = CommandState::Unspecified;
    while let Some(command) = changes.next().await? {
        last = command.state();
        print(command, client, output).await?;
    }
    succeed_if(last == CommandState::Succeeded)
}

async fn print(mut command: Command, client: &Client, output: Output) -> io::Result<()> {
    if output.is_json() {
        return output.json(&json::command(&command));
    }
    let zone = time::shown_zone(client, output).await;
    subjects::name_people([&mut command.caller], client).await;
    let time = command.state_time.map(|time| time::show_precisely(time, &zone)).unwrap_or_default();
    let state = json::command_state(command.state()).to_lowercase();
    let detail = if command.detail.is_empty() { String::new() } else { format!(": {}", command.detail) };
    let action = text(&command.action, &command.arguments);
    let (name, held) = (short(&command.name), held(&command, &zone));
    let by = if command.caller.is_empty() { String::new() } else { format!(" (by {})", command.caller) };
    output.line(format!("{time}  {name}  {action}  {state}{detail}{held}{by}"))
}

/// How long a command holds the values that it sets, if there is an end.
fn held(command: &Command, zone: &TimeZone) -> String {
    let time = command.hold_time.and_then(|time| Duration::try_from(time).ok()).map(HoldTime::For);
    match (json::held_until(command), time) {
        (Some(until), _) => format!(", held until {}", time::show_message(until, zone)),
        (None, Some(time)) if matches!(command.state(), CommandState::Accepted | CommandState::Delivered) => {
            format!(", to be held {time}")
        }
        _ => String::new(),
    }
}
