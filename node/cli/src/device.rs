//! `kvarter device`: acts as a device in the terminal. It reports what is typed or piped in, and shows commands and
//! desired values.

use std::collections::VecDeque;
use std::io::BufRead as _;
use std::time::Duration;

use futures::stream::{FuturesOrdered, StreamExt as _};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Argument, Kind, Value, ValueType};
use kvarter_api::{
    ApiError, Client, Commit, CommittedReading, Confirmation, Deliveries, Delivery, DesiredSetting, DeviceCommand,
    DeviceName, Gateway, HandBackOptions,
};
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::{ConnectionArguments, time};
use kvarter_trace::{Span, SpanKind, is_sampled};
use serde_json::json;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::call::{succeed_if, with_client};
use super::{command, duration, json, twin};

/// Lines that wait to be reported.
const LINES_MAX: usize = 1_000;

/// Maximum wait for acknowledgements at the end.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

const EXAMPLES: &str = "\
Examples:
  kvarter device harbour/lamp-9                            type readings, answer commands
  echo dimmingLevel=40 | kvarter device harbour/lamp-9     report once, and exit when it is stored
  sensor | kvarter device harbour/air-1 --json             connect a program; commands are JSON
  kvarter device harbour/lamp-9 --delay 3s                 a slow device that obeys, until its input ends

A line has one or more readings: dimmingLevel=40 powerState=on. Answer the oldest command with `done` or `failed \
REASON`, and another one with `done ID` or `failed ID REASON`. With --obey, every command succeeds and every desired \
value is reported. Register the device first: `kvarter twin register`.

With --json, each line is one of these objects:
  {\"device\": NAME, \"kind\": KIND}                       first, when the device is connected
  {\"wanted\": {ATTRIBUTE: VALUE}, \"until\": TIME}        a desired value; `until` only if it has an end
  {\"released\": ATTRIBUTE}                              return the attribute to local control
  {\"command\": ID, \"action\": NAME, \"arguments\": {…}}   answer with `done ID` or `failed REASON`
  {\"refused\": COUNT, \"readings\": […]}                 each has `attribute` and `reason`
  {\"error\": TEXT}                                      a line was not understood
  {\"sent\": N, \"acknowledged\": N, \"stored\": N}         last, with the numbers of readings

A command, desired value or release that is traced also has `traceparent`.";

/// Act as one device: report readings from the keyboard or a pipe, and show commands and desired values
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct DeviceArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_parser = crate::device_name::parse)]
    name: DeviceName,
    /// Obey: every command succeeds, and every desired value is reported
    #[arg(long)]
    obey: bool,
    /// Obey only after this time, e.g. 3s, as a slow device does (up to 24h); implies --obey
    #[arg(long, value_name = "TIME", value_parser = parse_delay)]
    delay: Option<Duration>,
    /// Print JSON: one object per line
    #[arg(long)]
    json: bool,
}

/// The device, its kind, and its unanswered commands.
struct Device {
    gateway: Gateway,
    name: DeviceName,
    kind: Kind,
    zone: TimeZone,
    /// `None`: it does not obey.
    delay: Option<Duration>,
    /// In the order of their times.
    delayed: VecDeque<Delayed>,
    open: Vec<DeviceCommand>,
    /// The gateway's queue and window bound their number.
    commits: FuturesOrdered<Commit>,
    output: Output,
}

/// A delivery that the device is about to obey.
struct Delayed {
    due_at: Instant,
    delivery: Delivery,
    /// Lasts as long as the delay.
    wait: Span,
    span: Span,
}

fn parse_delay(text: &str) -> Result<Duration, String> {
    let delay = duration::parse(text)?;
    if delay > Duration::from_hours(24) { Err("write 24h or less".to_owned()) } else { Ok(delay) }
}

fn with_trace(mut shown: serde_json::Value, traceparent: &str) -> serde_json::Value {
    if is_sampled(traceparent) {
        shown["traceparent"] = traceparent.into();
    }
    shown
}

impl DeviceArguments {
    pub(super) fn run(self) -> anyhow::Result<()> {
        with_client(&self.connection, self.json, async |client, output| self.play(client, output).await)
    }

    async fn play(&self, client: &Client, output: Output) -> anyhow::Result<()> {
        let kind = twin::kind_of(&self.name, client).await?;
        let zone = kvarter_kit::time::zone_for(&kind.attributes, client).await?;
        let hand_back = HandBackOptions { confirmation: Confirmation::Explicit, ..HandBackOptions::default() };
        let (gateway, deliveries) = Gateway::open_with(client, hand_back).await?;
        gateway.add_one(&self.name).await?;
        let text = format!("you are {}, a {}: type readings, e.g. {}", self.name.short(), kind.name, example(&kind));
        output.print(&json!({ "device": self.name.to_string(), "kind": kind.name }), text)?;
        let commits = FuturesOrdered::new();
        let name = self.name.clone();
        let delay = self.delay.or(self.obey.then_some(Duration::ZERO));
        let mut device =
            Device { gateway, name, kind, zone, delay, delayed: VecDeque::new(), open: Vec::new(), commits, output };
        let ended = device.run(deliveries, lines()).await;
        let totals = device.gateway.close(CLOSE_TIMEOUT).await;
        let stored = totals.acknowledged.saturating_sub(totals.rejected);
        let text = format!("{stored} of {} readings are stored", totals.sent);
        let json = json!({ "sent": totals.sent, "acknowledged": totals.acknowledged, "stored": stored });
        output.print(&json, text)?;
        let is_well = ended.map_err(|error| of_outage(error, totals.sent.saturating_sub(totals.acknowledged)))?;
        succeed_if(is_well && totals.acknowledged == totals.sent)
    }
}

/// The failure of a stream's last call says nothing about the readings before it.
fn of_outage(error: anyhow::Error, unconfirmed: u64) -> anyhow::Error {
    match error.downcast_ref::<ApiError>() {
        Some(ApiError::NotApplied { message, .. } | ApiError::Unknown { message, .. }) => anyhow::anyhow!(
            "the connection is lost: {message}\n  readings that were sent but may not be stored: {unconfirmed}; later \
             input was not sent\n  `kvarter cluster status` shows what is wrong"
        ),
        _ => error,
    }
}

/// A valid reading of the kind's first attribute.
fn example(kind: &Kind) -> String {
    let Some(attribute) = kind.attributes.first() else { return "temperature=40".to_owned() };
    let number = 40_f64.max(attribute.minimum.unwrap_or(f64::MIN)).min(attribute.maximum.unwrap_or(f64::MAX));
    let value = match attribute.r#type() {
        ValueType::Boolean => "true".to_owned(),
        ValueType::Point => "56.15,10.21".to_owned(),
        _ => attribute.values.first().cloned().unwrap_or_else(|| number.to_string()),
    };
    format!("{}={value}", attribute.name)
}

/// The lines of standard input. The thread ends with the process, since a read of the terminal cannot be interrupted.
fn lines() -> mpsc::Receiver<String> {
    let (sender, lines) = mpsc::channel(LINES_MAX);
    std::thread::spawn(move || {
        let typed = std::io::stdin().lock().lines().map_while(Result::ok);
        typed.map_while(|line| sender.blocking_send(line).ok()).for_each(drop);
    });
    lines
}

/// Reads the text after `done` or `failed`. Returns the index of the answered command in `open_ids`, and its result.
fn read_answer(open_ids: &[&str], is_done: bool, text: &str) -> anyhow::Result<(usize, Result<(), String>)> {
    anyhow::ensure!(!open_ids.is_empty(), "no command waits for an answer");
    let (first_word, after_id) = text.split_once(' ').unwrap_or((text, ""));
    let named = open_ids.iter().position(|id| *id == first_word);
    if is_done {
        anyhow::ensure!(named.is_some() || text.is_empty(), "no command with the id `{text}` waits for an answer");
        return Ok((named.unwrap_or(0), Ok(())));
    }
    let reason = if named.is_some() { after_id } else { text };
    Ok((named.unwrap_or(0), Err(reason.to_owned())))
}

impl Device {
    /// Runs until the lines end and are committed. `false` if a line was not understood or a reading was refused.
    async fn run(&mut self, mut deliveries: Deliveries, mut lines: mpsc::Receiver<String>) -> anyhow::Result<bool> {
        let mut is_well = true;
        let mut has_lines = true;
        loop {
            while let Some(due) = self.delayed.pop_front_if(|first| first.due_at <= Instant::now()) {
                self.obey(due).await?;
            }
            let due_at = self.delayed.front().map(|first| first.due_at);
            tokio::select! {
                // Everything that has arrived is shown before the end.
                biased;
                Some(readings) = self.commits.next() => is_well &= self.show_refused(&readings?)?,
                () = sleep_until(due_at.unwrap_or_else(Instant::now)), if due_at.is_some() => {}
                delivery = deliveries.next() => self.on_delivery(delivery?, deliveries.take_span(), lines.is_closed())?,
                line = lines.recv(), if has_lines => match line {
                    Some(line) => if let Err(error) = self.on_line(line.trim()).await {
                        is_well = false;
                        self.output.print(&json!({ "error": error.to_string() }), format!("{error:#}"))?;
                    },
                    None => has_lines = false,
                },
                () = std::future::ready(()), if !has_lines && self.commits.is_empty() => return Ok(is_well),
            }
        }
    }

    async fn on_line(&mut self, line: &str) -> anyhow::Result<()> {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        if word == "done" || word == "failed" {
            let ids: Vec<&str> = self.open.iter().map(|command| command.id.as_str()).collect();
            let (index, result) = read_answer(&ids, word == "done", rest.trim())?;
            return Ok(self.gateway.complete(&self.open.remove(index), result).await?);
        }
        let values = line.split_whitespace().map(|word| {
            let (name, typed) = value::parse_assignment(word).map_err(anyhow::Error::msg)?;
            // The cluster refuses a wrong value, and stores the others of the line.
            let value = value::parse_as(&self.kind.attributes, &name, &typed, &self.zone);
            Ok((name, value.unwrap_or_else(|_wrong| value::parse(&typed))))
        });
        self.report(values.collect::<anyhow::Result<_>>()?).await
    }

    async fn report(&mut self, values: Vec<(String, Value)>) -> anyhow::Result<()> {
        self.commits.push_back(self.gateway.report(&self.name, time::system_time(time::now()), values).await?);
        Ok(())
    }

    fn on_delivery(&mut self, delivery: Delivery, mut span: Span, only_reports: bool) -> anyhow::Result<()> {
        match &delivery {
            Delivery::Command(command) => {
                span = Span::remote(&command.traceparent);
                self.show_command(command)?;
            }
            Delivery::Desired { settings, .. } => {
                self.show_desired(settings)?;
                // A pipe that only reports leaves a release to the device's real gateway.
                if !only_reports {
                    settings.iter().for_each(|setting| self.gateway.confirm_release(setting));
                }
            }
            _ => {}
        }
        if let Some(delay) = self.delay {
            let wait = span.child("wait for device", SpanKind::Internal);
            self.delayed.push_back(Delayed { due_at: Instant::now() + delay, delivery, wait, span });
        } else if let Delivery::Command(command) = delivery {
            self.open.push(command);
        }
        Ok(())
    }

    async fn obey(&mut self, Delayed { delivery, wait, span, .. }: Delayed) -> anyhow::Result<()> {
        drop(wait);
        match delivery {
            Delivery::Command(command) => self.gateway.complete(&command, Ok(())).await?,
            Delivery::Desired { settings, .. } => {
                let values = settings.into_iter().filter(|it| !it.is_released).map(|it| (it.attribute, it.value));
                span.around(self.report(values.collect())).await?;
            }
            _ => {}
        }
        Ok(())
    }

    fn show_command(&self, command: &DeviceCommand) -> anyhow::Result<()> {
        let DeviceCommand { id, action, kind, traceparent, .. } = command;
        let mut arguments: Vec<_> =
            command.arguments.clone().into_iter().map(|(name, value)| Argument { name, value: Some(value) }).collect();
        let declared = kind.commands.iter().filter(|it| it.name == *action).flat_map(|it| &it.arguments);
        arguments.sort_by_key(|argument| declared.clone().position(|it| it.name == argument.name));
        let text = format!("command {} ({id})", command::text(action, &arguments));
        let shown = json!({ "command": id, "action": action, "arguments": json::arguments(&arguments) });
        self.output.print(&with_trace(shown, traceparent), text)?;
        Ok(())
    }

    /// `false` if a reading was refused.
    fn show_refused(&self, readings: &[CommittedReading]) -> anyhow::Result<bool> {
        let attribute = |name: &str| self.kind.attributes.iter().find(|attribute| attribute.name == name);
        let refused: Vec<_> =
            readings.iter().filter_map(|it| Some((it.rejection?, attribute(&it.attribute)?))).collect();
        if !refused.is_empty() {
            let lines = refused
                .iter()
                .map(|(reason, attribute)| format!("{} is refused: {}", attribute.name, reason.explain(attribute)));
            let readings = refused.iter().map(|(reason, attribute)| {
                let reason = reason.as_str_name().trim_start_matches("READING_REJECTION_REASON_");
                json!({ "attribute": attribute.name, "reason": reason })
            });
            let shown = json!({ "refused": refused.len(), "readings": readings.collect::<Vec<_>>() });
            self.output.print(&shown, lines.collect::<Vec<_>>().join("\n"))?;
        }
        Ok(refused.is_empty())
    }

    fn show_desired(&self, settings: &[DesiredSetting]) -> anyhow::Result<()> {
        for DesiredSetting { attribute: name, value, until, is_released, traceparent, .. } in settings.iter().cloned() {
            let Some(attribute) = self.kind.attributes.iter().find(|it| it.name == name) else { continue };
            if is_released {
                let text = format!("released: {name} returns to the device's own control");
                self.output.print(&with_trace(json!({ "released": name }), &traceparent), text)?;
                continue;
            }
            let until = until.map(|until| Timestamp::try_from(until).unwrap_or(Timestamp::MAX));
            let mut text = format!("desired: {name}={}", value::show(attribute, &value, &self.zone));
            let mut shown = json!({ "wanted": { name.clone(): json::value(Some(&value)) } });
            if let Some(until) = until {
                text = format!("{text} until {}", time::show(until, &self.zone));
                shown["until"] = until.to_string().into();
            }
            self.output.print(&with_trace(shown, &traceparent), text)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_for_the_command_that_it_names_or_else_for_the_oldest() {
        let read = |is_done, text| read_answer(&["job-1", "job-2"], is_done, text);
        assert_eq!(read(true, "").unwrap(), (0, Ok(())));
        assert_eq!(read(true, "job-2").unwrap(), (1, Ok(())));
        assert_eq!(read(false, "no power").unwrap(), (0, Err("no power".to_owned())));
        assert_eq!(read(false, "job-2 no power").unwrap(), (1, Err("no power".to_owned())));
        assert_eq!(read(true, "job-3").unwrap_err().to_string(), "no command with the id `job-3` waits for an answer");
    }
}
