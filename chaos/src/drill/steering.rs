//! Commands and desired values during faults: operators issue them through the public API, and devices outside the
//! cluster follow the contract and record what they do.
//!
//! `operators` issue and watch commands, `devices` execute them, `registers` write and read desired values. Each keeps
//! its own record. Together these are the [`SteeringHistory`] for the checkers.
mod devices;
mod operators;
mod registers;

use std::time::Duration;

use kvarter_api::{Client, DeviceName};
use kvarter_simulator::{register, wall_clock};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::device;
use crate::check::{Deliveries, IssuedCommand, RegisterHistory, is_end};
use devices::{Devices, DevicesOutcome};
pub(super) use operators::Operator;
use registers::Register;

/// Kind of the controlled devices, with a command and a writable attribute that no city service controls.
const KIND: &str = "building";
/// The attribute that commands and desired values set, in degrees.
const ATTRIBUTE: &str = "temperatureSetpoint";
const SETPOINT_MIN: f64 = 5.0;
/// A shard notices a command's passed deadline within this time.
const EXPIRY_SLACK: Duration = Duration::from_secs(5);

/// How devices are controlled, and how they react.
#[derive(Clone, Copy, Debug)]
pub(super) struct Manner {
    /// Devices of each district that receive commands, and below, desired values.
    ordered: usize,
    patched: usize,
    /// Time-outs of the commands, used in turn.
    timeouts: &'static [Duration],
    /// Between the end of one command and the next.
    pause: Duration,
    /// Devices execute commands at once. Otherwise they delay answers, fail sometimes, and lose some answers.
    is_prompt: bool,
}

impl Manner {
    /// As varied as possible. The shortest time-out ends during most faults.
    pub(super) const VARIED: Self = Self {
        ordered: 2,
        patched: 1,
        timeouts: &[Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(20)],
        pause: Duration::from_millis(150),
        is_prompt: false,
    };
    /// For measuring waits.
    pub(super) const PROMPT: Self = Self {
        ordered: 4,
        patched: 0,
        timeouts: &[Duration::from_secs(20)],
        pause: Duration::from_millis(20),
        is_prompt: true,
    };
}

/// One drill. The prefix of the ids distinguishes its commands from others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Run {
    prefix: String,
}

pub(super) struct Steering {
    run: Run,
    stop_operators: CancellationToken,
    operators: JoinSet<Vec<IssuedCommand>>,
    registers: JoinSet<RegisterHistory>,
    stop_devices: CancellationToken,
    devices: JoinSet<DevicesOutcome>,
}

/// The records of all of them.
#[derive(Debug, Default)]
pub(super) struct SteeringHistory {
    /// Number of operators that issued commands.
    pub(super) operators: usize,
    pub(super) issued: Vec<IssuedCommand>,
    pub(super) deliveries: Deliveries,
    pub(super) registers: Vec<RegisterHistory>,
    /// Why the devices' stream failed.
    pub(super) failure: Option<String>,
}

impl Run {
    pub(super) fn new(begin_us: i64) -> Self {
        Self { prefix: format!("drill{begin_us:x}-") }
    }

    /// Prefix of the ids of its commands.
    pub(super) fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Whether the command with this full name belongs to this drill.
    pub(super) fn has_issued(&self, command: &str) -> bool {
        command.rsplit_once("/commands/").is_some_and(|(_, id)| id.starts_with(&self.prefix))
    }
}

impl Steering {
    /// Registers and attaches devices in each of `districts`, and begins to control them for `run`. `nodes` has a
    /// client for each node, which the readers use in turn. `held_up_max` is how long the drill's fault may delay
    /// messages.
    pub(super) async fn start(
        client: &Client,
        nodes: &[Client],
        districts: &[String],
        run: &Run,
        held_up_max: Duration,
        manner: Manner,
    ) -> anyhow::Result<Self> {
        let names = |role: &str, count: usize| -> anyhow::Result<Vec<DeviceName>> {
            let names = districts.iter().flat_map(|district| (0..count).map(move |number| (district, number)));
            names.map(|(district, number)| Ok(format!("{district}/devices/{role}-{number}").parse()?)).collect()
        };
        let (ordered, patched) = (names("ordered", manner.ordered)?, names("wished", manner.patched)?);
        let all: Vec<String> = ordered.iter().chain(&patched).map(DeviceName::to_string).collect();
        register(client, all.iter().map(|name| device(name, KIND)).collect()).await?;
        let (stop_operators, stop_devices) = (CancellationToken::new(), CancellationToken::new());
        let mut devices = JoinSet::new();
        devices.spawn(Devices::attach(client, all, held_up_max, manner.is_prompt).await?.serve(stop_devices.clone()));

        let mut operators = JoinSet::new();
        for (turn, device) in ordered.into_iter().enumerate() {
            let (client, ids) = (client.clone(), format!("{}{turn}", run.prefix()));
            let operator = Operator { client, device, ids, timeouts: manner.timeouts, pause: manner.pause };
            operators.spawn(operator.work(stop_operators.clone()));
        }
        let begin = Instant::now();
        let mut registers = JoinSet::new();
        for device in patched {
            let register = Register { client: client.clone(), nodes: nodes.to_vec(), device, begin };
            registers.spawn(register.exercise(stop_operators.clone()));
        }
        Ok(Self { run: run.clone(), stop_operators, operators, registers, stop_devices, devices })
    }

    /// Waits until operators and devices have finished, including commands with an unknown outcome, and returns their
    /// records.
    pub(super) async fn finish(self) -> SteeringHistory {
        let Self { run, stop_operators, operators, registers, stop_devices, devices } = self;
        stop_operators.cancel();
        let mut history = SteeringHistory { operators: operators.len(), ..SteeringHistory::default() };
        history.issued = operators.join_all().await.into_iter().flatten().collect();
        history.registers = registers.join_all().await;
        sleep(time_to_end(&history.issued, wall_clock().as_microsecond())).await;
        stop_devices.cancel();
        for DevicesOutcome { deliveries, failure } in devices.join_all().await {
            history.deliveries = deliveries;
            // The devices may still receive commands of an earlier, aborted drill.
            history.deliveries.commands.retain(|delivered| run.has_issued(&delivered.name));
            history.failure = failure.map(|error| error.to_string());
        }
        history
    }
}

/// How long commands without an observed end may remain open.
fn time_to_end(issued: &[IssuedCommand], now_us: i64) -> Duration {
    let is_open = |command: &&IssuedCommand| command.receipts.last().is_none_or(|last| !is_end(last.state));
    let last_us = issued.iter().filter(is_open).map(|command| command.answered_us + command.timeout_us).max();
    let left_us = last_us.map_or(0, |last_us| u64::try_from(last_us - now_us).unwrap_or(0));
    if left_us == 0 { Duration::ZERO } else { Duration::from_micros(left_us) + EXPIRY_SLACK }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::CommandState;

    use super::*;
    use crate::check::{FeedPosition, IssueOutcome, Receipt};

    fn command(state: CommandState) -> IssuedCommand {
        let position = FeedPosition { index: 1, ordinal: 0 };
        IssuedCommand {
            name: "districts/d/devices/x/commands/drill1-0-0".to_owned(),
            called_us: 900,
            answered_us: 1_000,
            timeout_us: 5_000_000,
            outcome: IssueOutcome::Accepted,
            receipts: vec![Receipt { state, position, seen_us: 1_000 }],
        }
    }

    #[test]
    fn only_unfinished_commands_are_waited_for() {
        assert_eq!(time_to_end(&[command(CommandState::Failed)], 0), Duration::ZERO);
        let open = [command(CommandState::Failed), command(CommandState::Delivered)];
        assert_eq!(time_to_end(&open, 1_001_000), Duration::from_secs(4) + EXPIRY_SLACK);
        assert_eq!(time_to_end(&open, 9_000_000), Duration::ZERO);
    }

    #[test]
    fn commands_of_other_drills_are_distinguished() {
        let run = Run::new(1);
        assert!(run.has_issued("districts/d/devices/x/commands/drill1-0-0"));
        assert!(!run.has_issued("districts/d/devices/x/commands/drill12-0-0") && !run.has_issued("drill1-0-0"));
    }
}
