//! The process of a town's own service in a replay. `ReplayTurn` in `service.proto` describes its protocol.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::{BufReader, Read as _, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context as _, bail, ensure};
use kvarter_actors::message::{self, Failure, fact};
use kvarter_actors::replay::{Program, Turn};
use kvarter_actors::{AttributeNumber, Class, DeviceNumber, Kind, ReadingMark};
use kvarter_api::DeviceName;
use kvarter_api::v1::{self, Position, ReplayTurn, StepServiceRequest};
use kvarter_cluster::ShardId;
use kvarter_conventions::district_of_short;
use kvarter_records::conversion::{kind_to_public, timestamp, value};
use prost::Message as _;

/// As in the API. Text that a program prints by mistake reads as a longer one.
const STEP_BYTES_MAX: usize = 4 << 20;

pub(super) struct ServiceProcess {
    pub(super) kind: String,
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    /// The twins that have had a turn.
    begun: BTreeSet<String>,
}

impl ServiceProcess {
    /// `None` without a `command`. One of the `kinds` must be its service.
    pub(super) fn start(command: &[OsString], kinds: &[Kind]) -> anyhow::Result<Option<Self>> {
        let services: Vec<&Kind> = kinds.iter().filter(|kind| kind.class == Class::Service).collect();
        let (service, program, arguments) = match (&services[..], command) {
            ([], []) => return Ok(None),
            ([service], [program, arguments @ ..]) => (service, program, arguments),
            ([service], []) => bail!("`{}` is a service: add its program after `--`", service.name),
            _ => bail!("exactly one --kind-file must have `class: service`, and {} do", services.len()),
        };
        let started = Command::new(program).args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = started.with_context(|| format!("cannot start {}", program.display()))?;
        let input = child.stdin.take().expect("it is piped");
        let output = BufReader::new(child.stdout.take().expect("it is piped"));
        Ok(Some(Self { kind: service.name.clone(), child, input, output, begun: BTreeSet::new() }))
    }

    fn exchange(&mut self, turn: &ReplayTurn) -> anyhow::Result<StepServiceRequest> {
        const ENDED: &str = "its program has ended";
        let length = u32::try_from(turn.encoded_len())?;
        self.input.write_all(&[&length.to_be_bytes()[..], &turn.encode_to_vec()].concat()).ok().context(ENDED)?;
        let mut length = [0; 4];
        self.output.read_exact(&mut length).ok().context(ENDED)?;
        let length = u32::from_be_bytes(length) as usize;
        ensure!(length <= STEP_BYTES_MAX, "its program has written no step: it may print only to standard error");
        let mut step = vec![0; length];
        self.output.read_exact(&mut step).ok().context(ENDED)?;
        StepServiceRequest::decode(&*step).context("its program has written no `StepServiceRequest`")
    }

    fn ask(&mut self, turn: Turn<'_>) -> anyhow::Result<message::StepService> {
        let Turn { name, kind, now, catalog, .. } = turn;
        let service = DeviceName::from_short(name)?;
        let is_first = self.begun.insert(name.to_owned());
        let public = ReplayTurn {
            name: service.to_string(),
            kind: kind.to_owned(),
            time: Some(timestamp(now.0)),
            facts: readings(&turn),
            devices: if is_first { devices(&turn) } else { Vec::new() },
            kinds: if is_first { catalog.kinds().map(|kind| kind_to_public(kind)).collect() } else { Vec::new() },
            inputs: Some(kvarter_server::inputs_to_public(turn.inputs)),
        };
        let answer = self.exchange(&public)?;
        ensure!(answer.failure.is_empty(), "{}", answer.failure);
        let start = Some(Position::default());
        let request = StepServiceRequest {
            kind: public.kind,
            expected: start,
            cursor: start,
            observe_time: public.time,
            replay_time: None,
            holder: String::new(),
            ..answer
        };
        let step = kvarter_server::step_from_public(request, &service, ShardId(0), catalog);
        step.map_err(|status| anyhow::anyhow!("{}", status.message()))
    }
}

impl Program for ServiceProcess {
    fn step(&mut self, turn: Turn<'_>) -> Result<message::StepService, Failure> {
        self.ask(turn).map_err(|error| Failure::invalid("", format!("{error:#}")))
    }
}

impl Drop for ServiceProcess {
    fn drop(&mut self) {
        // It may have ended already.
        drop(self.child.kill().and_then(|()| self.child.wait()));
    }
}

fn is_neighbour(turn: &Turn<'_>, twin: &str) -> bool {
    twin != turn.name && district_of_short(twin) == district_of_short(turn.name)
}

fn devices(turn: &Turn<'_>) -> Vec<v1::Device> {
    let twins = turn.state.devices(DeviceNumber(0)).filter(|twin| is_neighbour(turn, twin.name()));
    twins
        .map(|twin| v1::Device {
            name: DeviceName::in_full(twin.name()),
            kind: twin.kind().to_owned(),
            ..Default::default()
        })
        .collect()
}

fn readings(turn: &Turn<'_>) -> Vec<v1::Fact> {
    let mut facts = Vec::new();
    for entry in turn.entries {
        for logged in &entry.facts.facts {
            let Some(fact::Fact::ReadingsReported(reported)) = &logged.fact else { continue };
            for (reading, mark) in reported.readings.iter().flat_map(message::Readings::iter).zip(&reported.mark) {
                facts.extend(reading_fact(turn, &reading, ReadingMark(*mark), entry.facts.time_us));
            }
        }
    }
    facts
}

/// `None` for a reading of another district.
fn reading_fact(
    turn: &Turn<'_>,
    reading: &kvarter_actors::Reading<'_>,
    mark: ReadingMark,
    time_us: i64,
) -> Option<v1::Fact> {
    let (device, kind) = turn.state.identity(reading.device).filter(|(device, _)| is_neighbour(turn, device))?;
    let attribute = turn.catalog.kind(kind)?.attribute(AttributeNumber::from_message(reading.attribute)?)?;
    let reported = v1::AttributeReported {
        attribute: attribute.name.clone(),
        value: reading.value.map(|read| value::to_public(read.to_message())),
        observe_time: Some(timestamp(reading.observed_us)),
        quality: mark.quality().into(),
        late: mark.is_late(),
    };
    let fact = Some(v1::fact::Fact::AttributeReported(reported));
    Some(v1::Fact { device: DeviceName::in_full(device), time: Some(timestamp(time_us)), fact, ..Default::default() })
}
