//! `kvarter incident`: what the control room does with incidents. The manual is `node/docs/guide/incidents.md`.
//!
//! Commands only write records; the service `operations` acts on them within some seconds.

mod playbook;
mod record;
mod show;
mod warning;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Device, Point};
use kvarter_api::{Client, DistrictName, TwinSelection};
use kvarter_documents::incident_report::{self, IncidentReport};
use kvarter_import::value;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_records::kinds::incident_step::{self, Decision};
use kvarter_records::kinds::{self, Incident, IncidentStep, incident, incident_entry};
use kvarter_records::{new_record, set, set_time};
use serde_json::json;

pub use self::playbook::apply_example_playbooks;
use self::record::{Record, register};
use crate::call::{Call, WithLanguages};

/// Together as long as a change of the leader and some runs of the service.
const END_POLLS: u32 = 60;
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, clap::Subcommand)]
pub(super) enum IncidentCommand {
    /// List the incidents that are not closed, the warnings in force, and the stages of districts
    #[command(after_help = "Examples:\n  kvarter incident list\n  kvarter incident list --all --json")]
    List {
        /// Also closed incidents
        #[arg(long)]
        all: bool,
    },
    /// Show an incident with its steps, warnings and log
    #[command(visible_alias = "show", after_help = "Examples:\n  kvarter incident get 1")]
    Get(Chosen),
    /// Open an incident that no sensor has found; only a person closes it
    #[command(after_help = "Examples:\n  kvarter incident open burst-main --district harbour --at 56.15,10.21")]
    Open {
        /// Name of a playbook
        playbook: String,
        /// The district in which it is
        #[arg(long)]
        district: String,
        /// Its place
        #[arg(long, value_name = "LAT,LON", value_parser = value::parse_place, allow_hyphen_values = true)]
        at: Option<Point>,
    },
    /// Take the lead, which ends the escalation
    #[command(after_help = "Examples:\n  kvarter incident take 1")]
    Take(Chosen),
    /// Let a step be carried out, or tick off a task
    #[command(after_help = "Examples:\n  kvarter incident approve 1 4")]
    Approve(ChosenStep),
    /// Decide against a step, or end the values that it has set
    #[command(after_help = "Examples:\n  kvarter incident skip 1 4")]
    Skip(ChosenStep),
    /// Set the stage of an incident and its districts
    #[command(after_help = "Examples:\n  kvarter incident stage 1 5")]
    Stage {
        #[command(flatten)]
        chosen: Chosen,
        /// 2 watch, 3 alert, 4 emergency, 5 crisis
        #[arg(value_parser = clap::value_parser!(i64).range(2..=5))]
        stage: i64,
    },
    /// Add a note to the log
    #[command(after_help = "Examples:\n  kvarter incident note 1 underpass is closed")]
    Note {
        #[command(flatten)]
        chosen: Chosen,
        /// The note
        #[arg(required = true)]
        text: Vec<String>,
    },
    /// Close an incident, which ends the values that its playbook has set
    #[command(after_help = "Examples:\n  kvarter incident close 1")]
    Close(Chosen),
    /// Write the report on an incident, as one page of HTML
    #[command(
        after_help = "Examples:\n  kvarter incident report 1\n  kvarter incident report 1 --language da --out skybrud.html"
    )]
    Report {
        #[command(flatten)]
        chosen: Chosen,
        /// The file to write [default: incident-NUMBER.html]
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// Language of the report, e.g. da [default: the town's, or en]
        #[arg(long)]
        language: Option<String>,
    },
    /// Release, update and cancel warnings to the public
    #[command(subcommand)]
    Warning(warning::WarningCommand),
    /// Tell the cluster which incidents to look for, and what to do then
    #[command(subcommand)]
    Playbook(playbook::PlaybookCommand),
}

#[derive(Debug, clap::Args)]
pub(super) struct Chosen {
    /// Number or name of the incident
    incident: String,
}

#[derive(Debug, clap::Args)]
pub(super) struct ChosenStep {
    #[command(flatten)]
    chosen: Chosen,
    /// Number of the step, as `kvarter incident get` shows it
    step: u32,
}

impl Chosen {
    async fn read(&self, client: &Client) -> anyhow::Result<Record<Incident>> {
        let typed = self.incident.to_lowercase();
        let number = typed.trim_start_matches("city/").trim_start_matches("incident-");
        if let Some(record) = record::read(client, &format!("incident-{number}")).await? {
            return Ok(record);
        }
        // Titles on the page and in messages have only the last number of a name such as `incident-261229-192202`.
        let all = record::list::<Incident>(client, None).await?;
        let newest = all.into_iter().rfind(|record| record.local_name().ends_with(&format!("-{number}")));
        newest.with_context(|| format!("there is no incident `{typed}`: see `kvarter incident list --all`"))
    }

    async fn read_unclosed(&self, client: &Client) -> anyhow::Result<Record<Incident>> {
        let incident = self.read(client).await?;
        ensure!(!incident.is_closed(), "{} is closed", incident.local_name());
        Ok(incident)
    }
}

impl ChosenStep {
    async fn read(&self, client: &Client, incident: &Record<Incident>) -> anyhow::Result<Record<IncidentStep>> {
        let name = incident.local_name();
        let step = record::read::<IncidentStep>(client, &format!("{name}-step-{}", self.step)).await?;
        step.with_context(|| format!("{name} has no step {}: see `kvarter incident get {name}`", self.step))
    }

    async fn decide(&self, client: &Client, output: Output, is_approved: bool) -> anyhow::Result<()> {
        let incident = self.chosen.read_unclosed(client).await?;
        let record = self.read(client, &incident).await?;
        let step = record::action(&record)?;
        if is_approved {
            ensure!(
                step.warn.is_none(),
                "this step is a warning: kvarter incident warning release {} {}",
                incident.local_name(),
                self.step
            );
        } else {
            let is_done = record.is(incident_step::STATUS, incident_step::Status::Done);
            ensure!(!is_done || step.set.is_some(), "step {} is already done", self.step);
        }
        let (decision, outcome) =
            if is_approved { (Decision::Approve, "approved") } else { (Decision::Skip, "skipped") };
        record::write(client, &record, set(incident_step::DECISION, decision)).await?;
        confirm(output, incident.local_name(), &format!("step {} {outcome}", self.step))
    }
}

impl Call for WithLanguages<'_, IncidentCommand> {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let Self(command, languages) = self;
        match command {
            IncidentCommand::List { all } => show::list(client, output, all).await,
            IncidentCommand::Get(chosen) => {
                let english = languages.load().english();
                show::one(&IncidentReport::read(client, chosen.read(client).await?, english).await?, output)
            }
            IncidentCommand::Open { playbook, district, at } => open(client, output, &playbook, &district, at).await,
            IncidentCommand::Take(chosen) => {
                let incident = chosen.read_unclosed(client).await?;
                record::write(client, &incident, set_time(incident::TAKEN_AT, time::of(client.clock()))).await?;
                confirm(output, incident.local_name(), "you have the lead")
            }
            IncidentCommand::Approve(step) => step.decide(client, output, true).await,
            IncidentCommand::Skip(step) => step.decide(client, output, false).await,
            IncidentCommand::Stage { chosen, stage } => {
                let incident = chosen.read_unclosed(client).await?;
                record::write(client, &incident, set(incident::STAGE, stage)).await?;
                confirm(output, incident.local_name(), &format!("stage {stage}"))
            }
            IncidentCommand::Note { chosen, text } => {
                note(client, output, &chosen.read(client).await?, text.join(" ").trim()).await
            }
            IncidentCommand::Close(chosen) => {
                let incident = chosen.read(client).await?;
                if !incident.is_closed() {
                    record::write(client, &incident, set(incident::STATUS, incident::Status::Closed)).await?;
                }
                wait_for_end(client, output, &chosen).await?;
                confirm(output, incident.local_name(), "closed")?;
                warning::remind(client, output, &incident).await
            }
            IncidentCommand::Report { chosen, out, language } => {
                let town = crate::town::Defaults::read(client).await?;
                let language = town.language(languages.load(), language.as_deref())?;
                let report = IncidentReport::read(client, chosen.read(client).await?, language).await?;
                let file = out.unwrap_or_else(|| format!("{}.html", report.incident.local_name()).into());
                std::fs::write(&file, incident_report::html(&report))
                    .with_context(|| format!("cannot write {}", file.display()))?;
                Ok(output.print(&json!({ "file": file.display().to_string() }), format!("wrote {}", file.display()))?)
            }
            IncidentCommand::Warning(command) => command.run(client, output).await,
            IncidentCommand::Playbook(command) => command.run(client, output, languages).await,
        }
    }
}

fn confirm(output: Output, name: &str, outcome: &str) -> anyhow::Result<()> {
    Ok(output.print(&json!({ "name": name, "outcome": outcome }), format!("{name}: {outcome}"))?)
}

/// So that a report which is written next is complete.
async fn wait_for_end(client: &Client, output: Output, chosen: &Chosen) -> anyhow::Result<()> {
    for _ in 0..END_POLLS {
        if chosen.read(client).await?.has(incident::CLOSED_AT) {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(output.note("the service has not ended its steps yet: see `kvarter service check city/operations`")?)
}

async fn open(
    client: &Client,
    output: Output,
    playbook: &str,
    district: &str,
    at: Option<Point>,
) -> anyhow::Result<()> {
    playbook::in_use(client, playbook).await?;
    let district = DistrictName::from_typed(district)?;
    let short = kvarter_conventions::last_part(district.as_str()).to_owned();
    // Fails for a district that does not exist.
    client.twins(TwinSelection { district: Some(district), ..TwinSelection::default() }).next().await?;
    // The service counts its own incidents, and could take the next number at the same moment.
    let name = format!("incident-{}", time::now().strftime("%y%m%d-%H%M%S"));
    ensure!(
        record::read::<Incident>(client, &name).await?.is_none(),
        "another incident was opened in this second: try again"
    );
    let record = new_record::<Incident>(&record::full_name(&name), [set(incident::PLAYBOOK, playbook)]);
    register(client, Device { location: at, labels: [("district".to_owned(), short)].into(), ..record }).await?;
    confirm(output, &name, "opened")
}

async fn note(client: &Client, output: Output, incident: &Record<Incident>, text: &str) -> anyhow::Result<()> {
    ensure!(!text.is_empty(), "the note is empty");
    let content = [
        set(incident_entry::STATUS, incident_entry::Status::Written),
        set(incident_entry::INCIDENT, &record::short_name(incident)),
        set(incident_entry::EVENT, incident_entry::Event::Note),
        set(incident_entry::DETAIL, text),
    ];
    let name = format!("{}-note-{}", incident.local_name(), time::now().as_microsecond());
    register(client, new_record::<kinds::IncidentEntry>(&record::full_name(&name), content)).await?;
    confirm(output, incident.local_name(), "noted")
}
