//! `kvarter trial`: starts, shows and stops trials, and writes the page for the council. The cluster checks the plan, runs
//! the trial and analyses it.

mod json;
mod report;
mod show;

use anyhow::Context as _;
use kvarter_api::v1::{StartTrialRequest, Trial, TrialState};
use kvarter_api::{Client, DeviceName, DistrictName};
use kvarter_kit::output::Output;

use self::report::ReportArguments;
use crate::call::{Call, WithLanguages};

#[derive(Debug, clap::Subcommand)]
pub(super) enum TrialCommand {
    /// Fix the plan of a trial and start it; it first says how small a gain it could show
    #[command(override_usage = "kvarter trial start [OPTIONS] <SERVICE> --measure <METER>... --weeks <WEEKS>")]
    #[command(after_help = "\
Examples:
  kvarter trial start harbour/lighting --measure cabinet --weeks 8 --dry-run
  kvarter trial start harbour/lighting --measure cabinet-1 cabinet-2 --weeks 8
  kvarter trial start works/water-supply --measure water_pump --weeks 26

The cluster switches between the service and the town's previous control, in blocks of random order, and compares what the \
meters count. Measure all that the service steers, and as little else as you can: other use makes the result less sure.

Before you start, tell the service what the town had before (`kvarter service get` shows its settings), and make it automatic. \
The plan cannot be changed later, and there is no result before the end. Operators, incidents and the protection from \
overload go first in all blocks. Trials are possible for lighting, buildings, water-supply, grid and charging.")]
    Start(StartArguments),
    /// List trials with their progress or result
    List {
        /// Only those of this district
        #[arg(long, value_parser = DistrictName::from_typed)]
        district: Option<DistrictName>,
    },
    /// Show the plan of a trial, its progress, and at its end the result
    #[command(after_help = "\
Examples:
  kvarter trial show harbour/lighting
  kvarter trial show harbour/trial-lighting-1 --blocks

A gain is shown if its whole 95 % interval is above 0. \"No difference was shown\" is a result too: the interval then says \
how large a gain or a loss may still be.")]
    Show {
        #[command(flatten)]
        named: Named,
        /// Also list each block with what the meters counted
        #[arg(long)]
        blocks: bool,
    },
    /// Stop a trial early; it then never has a result, and the service steers again
    Stop(Named),
    /// Write one page for the council: what was saved, and how sure that is
    Report(ReportArguments),
}

#[derive(Debug, clap::Args)]
pub(super) struct StartArguments {
    /// DISTRICT/SERVICE, e.g. harbour/lighting
    #[arg(value_parser = parse_name)]
    service: Option<String>,
    /// Meters of energy in that district, whose sum is measured: devices, or a kind for all of its devices
    #[arg(long = "measure", value_name = "METER", required = true, num_args = 1.., value_delimiter = ',')]
    meters: Vec<String>,
    /// How long it runs, up to 52. Four times as many weeks show a gain of about half the size
    #[arg(long)]
    weeks: u32,
    /// Days at the beginning of each block that are not measured, up to 7; heavy buildings need several [default: as many
    /// as the service needs]
    #[arg(long, value_name = "DAYS")]
    settling_days: Option<u32>,
    /// Check the plan and say how small a gain it could show, but start nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, clap::Args)]
pub(super) struct Named {
    /// A trial, e.g. harbour/trial-lighting-1, or a service for its latest one, e.g. harbour/lighting
    #[arg(value_name = "TRIAL", value_parser = parse_name)]
    name: String,
}

/// People also write a service as its kind is written: `water_supply`, or as its title: `Lighting`.
fn parse_name(text: &str) -> Result<String, &'static str> {
    let name = DeviceName::from_typed(&text.to_lowercase().replace('_', "-")).ok();
    name.map(|name| name.short()).ok_or("write it with its district, such as harbour/lighting")
}

impl Call for WithLanguages<'_, TrialCommand> {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let Self(command, languages) = self;
        match command {
            TrialCommand::Start(arguments) => arguments.run(client, output).await,
            TrialCommand::List { district } => list(client.trials(district.as_ref()).await?, output),
            TrialCommand::Show { named, blocks } => {
                let trial = client.trial(&named.name).await?;
                let kind = client.kind(trial.plan.as_ref().map_or("", |plan| &plan.kind)).await?;
                Ok(output.print(&json::trial(&trial), show::with_state(&trial, &kind, blocks))?)
            }
            TrialCommand::Stop(named) => {
                let trial = client.stop_trial(&named.name).await?;
                let claim = match trial.state() {
                    TrialState::Finished => "has already finished, and keeps its result",
                    _ => "is stopped, and has no result; its service steers again",
                };
                Ok(output.print(&json::trial(&trial), format!("{} {claim}", trial.name))?)
            }
            TrialCommand::Report(arguments) => arguments.run(languages, client, output).await,
        }
    }
}

impl StartArguments {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let Self { service, mut meters, weeks, settling_days, dry_run } = self;
        let service = service.or_else(|| take_service(&mut meters));
        let service = service.context("name the service with its district, such as harbour/lighting")?;
        let request = StartTrialRequest { service, meters, weeks, validate_only: dry_run, settling_days };
        let response = client.start_trial(request).await?;
        let trial = response.trial.unwrap_or_default();
        let claim = match (response.started, dry_run) {
            (true, _) => "is started, and begins at the next noon",
            (false, true) => "would have this plan; nothing was started",
            (false, false) => "was started before",
        };
        let mut lines = vec![format!("{} {claim}", trial.name)];
        lines.extend(show::plan(&trial));
        lines.extend(show::tightness(&trial));
        lines.extend(show::uses(&response.meter_uses));
        lines.extend(response.warnings.iter().map(|warning| format!("warning: {warning}")));
        let mut json = json::trial(&trial);
        json["started"] = response.started.into();
        json["meter_uses"] = response.meter_uses.iter().map(json::meter_use).collect();
        json["warnings"] = response.warnings.into();
        Ok(output.print(&json, lines.join("\n"))?)
    }
}

/// `--measure` takes all words after it, also a service that follows the meters.
fn take_service(meters: &mut Vec<String>) -> Option<String> {
    let [_, .., last] = meters.as_slice() else { return None };
    let service = parse_name(last).ok()?;
    meters.pop();
    Some(service)
}

fn list(mut trials: Vec<Trial>, output: Output) -> anyhow::Result<()> {
    // The trials of a service stay in the order of their starts.
    trials.sort_by_key(|trial| trial.plan.as_ref().map(|plan| plan.service.clone()));
    if output.is_json() {
        return Ok(trials.iter().try_for_each(|trial| output.json(&json::trial(trial)))?);
    }
    if trials.is_empty() {
        return Ok(output.line("no trials; `kvarter trial start --help` has examples")?);
    }
    Ok(output.line(show::table(&trials))?)
}
