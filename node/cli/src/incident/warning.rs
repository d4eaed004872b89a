//! `kvarter incident warning`. The messages of a step are the records `STEP-warning`, `STEP-warning-2` and so on.
//!
//! A record never changes. So of two people who send the same message of a step at once, the second is refused.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Twin, Value};
use kvarter_api::{Client, Warning};
use kvarter_control::first_of;
use kvarter_control::playbook::{DraftWarning, is_cap_token};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_records::kinds::{self, Incident, incident, operations};
use kvarter_records::new_record;
use serde_json::json;

use super::dossier::Titles;
use super::record::{self, Record, register};
use super::{ChosenStep, confirm};
use crate::duration;

/// Districts that the area names. So many of the longest titles fit.
const NAMED_DISTRICTS: usize = 15;

pub(super) const NO_SENDER: &str =
    "warnings need a sender without spaces or commas: kvarter service set city/operations sender=ADDRESS";

type Content = BTreeMap<&'static str, Value>;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum WarningCommand {
    /// Release the warning that a step has prepared
    #[command(
        after_help = "Examples:\n  kvarter incident warning release 1 5 --dry-run\n  kvarter incident warning release 1 5"
    )]
    Release(Message),
    /// Replace a warning: other words, a later end, and the incident's present area
    #[command(after_help = "Examples:\n  kvarter incident warning update 1 5 --for 12h")]
    Update(Message),
    /// Tell the public that a warning no longer applies
    #[command(after_help = "Examples:\n  kvarter incident warning cancel 1 5")]
    Cancel(Message),
    /// Print the latest message of a warning as CAP 1.2
    #[command(after_help = "Examples:\n  kvarter incident warning get 1 5")]
    Get(ChosenStep),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Message {
    #[command(flatten)]
    step: ChosenStep,
    /// Another English headline
    #[arg(long, value_name = "TEXT", requires = "headline_da")]
    headline: Option<String>,
    /// The same in Danish
    #[arg(long, value_name = "TEXT", requires = "headline")]
    headline_da: Option<String>,
    /// Another English instruction
    #[arg(long, value_name = "TEXT", requires = "instruction_da")]
    instruction: Option<String>,
    /// The same in Danish
    #[arg(long, value_name = "TEXT", requires = "instruction")]
    instruction_da: Option<String>,
    /// How long it is valid, e.g. 3h [default: the playbook's hours]
    #[arg(long = "for", value_name = "TIME", value_parser = duration::parse)]
    valid: Option<Duration>,
    /// Print the message as CAP, and send nothing
    #[arg(long)]
    dry_run: bool,
}

impl WarningCommand {
    pub(super) async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<()> {
        match self {
            Self::Release(message) => message.send(client, output, "Alert", "released").await,
            Self::Update(message) => message.send(client, output, "Update", "updated").await,
            Self::Cancel(message) => message.send(client, output, "Cancel", "cancelled").await,
            Self::Get(chosen) => {
                let incident = chosen.chosen.read(client).await?;
                let step = chosen.read(client, &incident).await?;
                let latest = messages(client, &incident, &format!("{}-", step.local_name())).await?.pop();
                print(
                    output,
                    &latest.context("this step has released no warning: `release --dry-run` shows a prepared one")?,
                )
            }
        }
    }
}

impl Message {
    async fn send(self, client: &Client, output: &mut Output, message_type: &str, outcome: &str) -> anyhow::Result<()> {
        let chosen = &self.step.chosen;
        let incident =
            if message_type == "Alert" { chosen.read_unclosed(client).await? } else { chosen.read(client).await? };
        let step = self.step.read(client, &incident).await?;
        let draft = record::action(&step)?.warn.with_context(|| format!("step {} is no warning", self.step.step))?;
        let first = format!("{}-warning", step.local_name());
        let earlier = messages(client, &incident, &first).await?;
        let now_s = time::now().as_second();
        let current = Warning::in_force(&earlier, now_s).pop();
        if message_type == "Alert" {
            ensure!(current.is_none(), "this warning is already released: update or cancel it");
        } else {
            ensure!(current.is_some(), "this warning is not in force, so it cannot be {outcome}");
        }

        let mut content = prepared(client, &incident, &draft).await?;
        let valid = self.valid.unwrap_or(Duration::from_hours(draft.hours.into()));
        let mut expires_s = now_s.saturating_add_unsigned(valid.as_secs());
        if let Some(current) = current {
            content.extend(continuation(current, message_type == "Cancel"));
            // Readers of the feed must find the cancellation for as long as the warning would have lasted.
            expires_s = if message_type == "Cancel" { expires_s.max(current.expires_s) } else { expires_s };
        }
        content.extend([
            ("messageType", message_type.into()),
            ("sentAt", now_s.into()),
            ("expiresAt", expires_s.into()),
        ]);
        let words = [
            ("headline", self.headline),
            ("headlineDa", self.headline_da),
            ("instruction", self.instruction),
            ("instructionDa", self.instruction_da),
        ];
        content.extend(words.into_iter().filter_map(|(attribute, text)| Some((attribute, text?.into()))));

        let name = if earlier.is_empty() { first } else { format!("{first}-{}", earlier.len() + 1) };
        let record = new_record::<kinds::Warning>(&record::full_name(&name), content);
        if self.dry_run {
            return print(
                output,
                &Warning::of(&Twin { device: Some(record), ..Twin::default() }).expect("it has its type and times"),
            );
        }
        register(client, record).await?;
        confirm(output, &name, outcome)
    }
}

async fn setting(client: &Client, name: &str) -> anyhow::Result<Option<Value>> {
    let service = record::read::<kinds::Operations>(client, "operations").await?;
    let default = client.kind("operations").await?.safe_state.remove(name);
    Ok(service.and_then(|it| Twin::value(&it, name).cloned()).or(default))
}

/// `None` if it is missing or invalid.
pub(super) async fn sender(client: &Client) -> anyhow::Result<Option<Value>> {
    Ok(setting(client, operations::SENDER.key.name).await?.filter(|sender| sender.text().is_some_and(is_cap_token)))
}

async fn prepared(client: &Client, incident: &Record<Incident>, draft: &DraftWarning) -> anyhow::Result<Content> {
    let sender = sender(client).await?.context(NO_SENDER)?;
    let mut districts = incident.districts(&client.kinds().await?);
    if districts.is_empty() {
        districts.push(kvarter_model::CITY.to_owned());
    }
    let titles = Titles::read(client, &districts, []).await?;
    let area: Vec<&str> = districts.iter().map(|district| titles.of_district(district)).collect();
    let texts = [
        ("incident", &*record::short_name(incident)),
        ("category", &draft.category),
        ("urgency", &draft.urgency),
        ("severity", &draft.severity),
        ("certainty", &draft.certainty),
        ("event", incident.text(incident::CAUSE)),
        ("eventDa", incident.text(incident::CAUSE_DA)),
        ("headline", &draft.headline.en),
        ("headlineDa", &draft.headline.da),
        ("instruction", &draft.instruction.en),
        ("instructionDa", &draft.instruction.da),
        ("area", &first_of(&area, NAMED_DISTRICTS)),
    ]
    .map(|(attribute, text)| (attribute, text.into()));
    let mut content = Content::from(texts);
    content.extend([
        ("sender", sender),
        ("exercise", setting(client, operations::EXERCISE.key.name).await?.unwrap_or(false.into())),
    ]);
    content.extend(
        ["districts", "centre", "radius"]
            .into_iter()
            .filter_map(|name| Some((name, Twin::value(incident, name)?.clone()))),
    );
    Ok(content)
}

/// What a message takes over from the one that it replaces.
fn continuation(current: &Warning, is_cancellation: bool) -> Content {
    // A reader may have missed the latest ones. The oldest are dropped, so that a cancellation always fits.
    const REFERENCES: usize = 10;
    let own = current.reference();
    let all: Vec<&str> = current.references.split_whitespace().chain([own.as_str()]).collect();
    let mut content = Content::from([
        ("references", all[all.len().saturating_sub(REFERENCES)..].join(" ").into()),
        ("sender", current.sender.as_str().into()),
        ("exercise", current.is_exercise.into()),
        ("headline", current.english.headline.as_str().into()),
        ("headlineDa", current.danish.headline.as_str().into()),
        ("instruction", current.english.instruction.as_str().into()),
        ("instructionDa", current.danish.instruction.as_str().into()),
    ]);
    if is_cancellation {
        content.extend([
            ("urgency", "Past".into()),
            ("instruction", "This warning no longer applies.".into()),
            ("instructionDa", "Varslet gælder ikke længere.".into()),
        ]);
    }
    content
}

/// Those of the incident whose names begin with `prefix`, the oldest first.
async fn messages(client: &Client, incident: &Record<Incident>, prefix: &str) -> anyhow::Result<Vec<Warning>> {
    let records = record::list::<kinds::Warning>(client, Some(incident)).await?;
    Ok(records
        .iter()
        .filter(|record| record.local_name().starts_with(prefix))
        .filter_map(|record| Warning::of(record))
        .collect())
}

fn print(output: &mut Output, warning: &Warning) -> anyhow::Result<()> {
    let cap = warning.to_cap();
    Ok(output.say(&json!({ "name": warning.name, "cap": cap }), cap.trim_end())?)
}

/// Closing an incident cancels no warning.
pub(super) async fn remind(client: &Client, output: &mut Output, incident: &Record<Incident>) -> anyhow::Result<()> {
    for warning in Warning::in_force(&messages(client, incident, "").await?, time::now().as_second()) {
        output.note(format!("{} is still in force: `kvarter incident warning cancel` ends it", warning.name))?;
    }
    Ok(())
}
