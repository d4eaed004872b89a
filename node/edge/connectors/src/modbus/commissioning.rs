//! `kvarter connect modbus read`: reads a device once, and shows the values that its mapping produces.
//!
//! The command never writes to the device, and needs no cluster. `report.rs` formats the result.

mod report;

use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::Kind;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::Output;
use kvarter_records::fieldbus::modbus;

use self::report::Report;
use super::line::{Endpoint, Line, LineError, LineSettings};
use super::mapping::{Layout, Mapping, RegisterMap, Replies};
use super::register::{Block, Registers};
use super::sunspec::{Discovery, Settings};
use crate::connector::{Kinds, kind_named};
use crate::plant::commissioning_kinds;
use crate::plant::mapping::{NO_WATCHDOG, PlantMapping as _};
use crate::plant::model::Model;

/// Number of unanswered requests after which a device counts as dead. One is not enough, because some devices ignore
/// requests for registers that they lack.
const SILENT_REQUESTS: usize = 3;

const EXAMPLES: &str = "\
Examples:
  kvarter connect modbus read 10.20.0.11 --mapping pump.yaml
  kvarter connect modbus read 10.20.1.5:1502 --unit 126 --format sunspec";

/// Read a device once, and show each register beside its value. Writes nothing, and needs no cluster
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ReadArguments {
    /// HOST or HOST:PORT of the device or its gateway; the default port is 502
    address: Endpoint,
    /// Unit id of the device. Default: the `unit_id` of the mapping, or else 1
    #[arg(long, value_name = "N")]
    unit: Option<u8>,
    /// YAML that says what the registers mean
    #[arg(long, value_name = "FILE")]
    mapping: Option<PathBuf>,
    /// For a device that describes its own registers
    #[arg(long, value_parser = ["sunspec"], ignore_case = true)]
    format: Option<String>,
    /// Print JSON for programs
    #[arg(long)]
    json: bool,
}

/// The device that is read.
struct Unit {
    line: Line,
    endpoint: Endpoint,
    id: u8,
    settings: LineSettings,
    has_answered: bool,
}

impl ReadArguments {
    pub(crate) async fn run(self, connection: &ConnectionArguments) -> anyhow::Result<()> {
        let output = Output::new(self.json);
        let report = Box::pin(self.read(connection)).await?;
        output.print(&report.json(), &report)?;
        ensure!(!report.has_read_nothing, "the connector could read nothing with this mapping: see the warnings");
        ensure!(!report.lacks_watchdog, "the connector would refuse this mapping: see the warnings");
        Ok(())
    }

    async fn read(self, connection: &ConnectionArguments) -> anyhow::Result<Report> {
        let mut mapping = match (&self.mapping, &self.format) {
            (Some(file), None) => Mapping::read(file)?,
            (None, Some(_sunspec)) => Mapping::sunspec(),
            _ => bail!("give either --mapping FILE or --format sunspec"),
        };
        let mut report = Report::default();
        let kinds = commissioning_kinds::check(&mut mapping, connection, &mut report.warnings).await?;
        report.lacks_watchdog = mapping.settings().lacks_watchdog;
        report.warnings.extend(report.lacks_watchdog.then(|| NO_WATCHDOG.to_owned()));
        let mut unit = Unit {
            line: Line::new(self.address.clone(), None),
            endpoint: self.address,
            id: self.unit.unwrap_or(mapping.unit_id),
            settings: mapping.line,
            has_answered: false,
        };
        let name = format!("{}, unit {}", unit.endpoint, unit.id);
        let read = match &mapping.layout {
            Layout::Registers(map) => {
                let kind = mapping.kinds().first().and_then(|kind| kinds.get(kind)).cloned();
                Box::pin(unit.read_registers(map, kind.as_deref(), &mut report)).await
            }
            Layout::SunSpec(settings) => Box::pin(unit.read_sunspec(settings, &kinds, &mut report)).await,
        };
        read.context(name)?;
        Ok(report)
    }
}

impl Unit {
    /// Reads a block of registers. Retries if there is no response, because the device may just be slow.
    async fn read(&mut self, block: Block) -> Result<Vec<u16>, LineError> {
        let mut repeats = if self.has_answered { 2 } else { 1 };
        loop {
            let reply = self.line.read(self.id, block, &self.settings).await;
            self.has_answered |= is_answer(&reply);
            if is_answer(&reply) || repeats == 0 {
                return reply;
            }
            repeats -= 1;
        }
    }

    async fn read_registers(
        &mut self,
        map: &RegisterMap,
        kind: Option<&Kind>,
        report: &mut Report,
    ) -> anyhow::Result<()> {
        let blocks = map.survey_blocks();
        let mut replies = Replies::new();
        for (index, block) in blocks.iter().enumerate() {
            let reply = self.read(*block).await;
            let tries_again = index + 1 < SILENT_REQUESTS.min(blocks.len());
            match &reply {
                Err(LineError::Timeout(_)) if tries_again => {}
                Err(error) if !self.has_answered => bail!("{error}"),
                _ => {}
            }
            replies.insert(*block, reply);
        }
        let mut registers = Registers::default();
        for block in map.blocks() {
            registers.insert(block.first, replies[block].as_deref().unwrap_or_default());
        }
        report.has_read_nothing = registers == Registers::default();
        report.add_survey(map.survey(kind, &replies));
        if let Some(kind) = kind {
            report.add_values(kind, 1, map.readings(&registers).fields);
        }
        Ok(())
    }

    async fn discover(&mut self) -> anyhow::Result<Discovery> {
        let mut discovery = Discovery::new();
        let mut silences = 0;
        while let Some(block) = discovery.next() {
            match self.read(block).await {
                Ok(words) => discovery.take(Some(words.as_slice())),
                Err(LineError::Exception(_)) => discovery.take(None),
                Err(LineError::Timeout(_)) if !discovery.has_marker() && silences + 1 < SILENT_REQUESTS => {
                    silences += 1;
                    discovery.postpone_base();
                }
                Err(LineError::Timeout(_)) if discovery.has_marker() => discovery.take_silence(),
                Err(error) => bail!("{error}"),
            }
        }
        Ok(discovery)
    }

    async fn read_sunspec(&mut self, settings: &Settings, kinds: &Kinds, report: &mut Report) -> anyhow::Result<()> {
        let mut discovery = self.discover().await?;
        if discovery.has_marker() && !discovery.is_complete() {
            discovery = self.discover().await?;
        }
        report.warnings.extend(discovery.doubt().map(str::to_owned));
        let description = discovery.describe().map_err(anyhow::Error::msg)?;
        let twins = description.kinds.iter().flat_map(|name| (1..=discovery.count(name)).map(move |it| (name, it)));
        for (name, index) in twins {
            let kind = kind_named(kinds, name).map_err(anyhow::Error::msg)?;
            let plant = discovery.model(name, index, settings).map_err(anyhow::Error::msg)?;
            let registers = self.poll(&plant, report).await?;
            let fields = plant.fields(&registers);
            let refusals = fields.iter().filter_map(|field| field.value.as_ref().err());
            report.warnings.extend(refusals.map(|refusal| format!("{name}: {refusal}")));
            report.add_values(kind, index, fields);
            if settings.steers {
                report.add_controls(kind, &plant, &registers);
            }
            let mut properties = format!("{}={} {}={}", modbus::ADDRESS, self.endpoint, modbus::UNIT, self.id);
            if index > 1 {
                properties += &format!(" {}={index}", modbus::INDEX);
            }
            report.commands.push(format!("kvarter twin register DISTRICT/NAME --kind {name} {properties}"));
        }
        report.add_description(description);
        Ok(())
    }

    async fn poll(&mut self, model: &impl Model<Registers>, report: &mut Report) -> anyhow::Result<Registers> {
        let mut registers = Registers::default();
        for block in model.blocks() {
            match self.read(*block).await {
                Ok(words) => registers.insert(block.first, &words),
                Err(error @ LineError::Exception(_)) => {
                    report.warnings.push(format!("{block} cannot be read: {error}"))
                }
                Err(error) => bail!("{block} cannot be read: {error}"),
            }
        }
        report.warnings.extend(model.check(&registers).err());
        Ok(registers)
    }
}

fn is_answer(reply: &Result<Vec<u16>, LineError>) -> bool {
    matches!(reply, Ok(_) | Err(LineError::Exception(_)))
}
