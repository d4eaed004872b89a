//! `kvarter incident playbook`. The cluster checks each document; only the categories of reports are checked here.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use kvarter_api::Client;
use kvarter_control::playbook::Playbook;
use kvarter_conventions::last_part;
use kvarter_kit::output::Output;
use kvarter_kit::text_file;
use kvarter_languages::{DANISH, Language, Languages, Source};
use kvarter_records::kinds::playbook::{DOCUMENT, STATUS, Status};
use kvarter_records::{kinds, new_record, set};
use kvarter_services::EXAMPLE_PLAYBOOKS;

use super::record::{self, Record, register};
use super::{confirm, warning};
use crate::table::Table;

pub(super) const NONE: &str =
    "no playbooks, so no incidents are found: start with `kvarter incident playbook apply --examples`";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum PlaybookCommand {
    /// Check playbooks, and add or replace them; open incidents keep their steps
    #[command(
        visible_alias = "put",
        after_help = "\
Examples:
  kvarter incident playbook apply --examples
  kvarter incident playbook apply cloudburst.yaml

`kvarter incident playbook get cloudburst` prints a document to start from. You need the permission to steer all devices of the kinds that a playbook sets."
    )]
    Apply {
        /// YAML files, one playbook each; the first that is refused ends the command
        #[arg(required_unless_present = "examples")]
        files: Vec<PathBuf>,
        /// Add the built-in examples that are not in use; they set no value without a person
        #[arg(long)]
        examples: bool,
    },
    /// List the playbooks in use
    #[command(after_help = "Examples:\n  kvarter incident playbook list")]
    List,
    /// Print the document of a playbook, or else of the built-in example with that name
    #[command(after_help = "Examples:\n  kvarter incident playbook get cloudburst")]
    Get {
        /// Name of the playbook
        name: String,
    },
    /// Stop using a playbook
    #[command(after_help = "Examples:\n  kvarter incident playbook remove power-cut")]
    Remove {
        /// Name of the playbook
        name: String,
    },
}

impl PlaybookCommand {
    pub(super) async fn run(self, client: &Client, output: Output, languages: &Source) -> anyhow::Result<()> {
        match self {
            Self::Apply { files, examples } => {
                if examples {
                    let local = local_language(client, languages).await?;
                    for (name, document) in built_in() {
                        let document = with_local(document, local);
                        let is_changed = find(client, &name).await?.is_none() && apply(client, &document).await?.1;
                        confirm(output, &name, outcome(is_changed))?;
                    }
                }
                for file in files {
                    let applied = apply(client, &text_file::read(&file)?).await;
                    let (name, is_changed) = applied.with_context(|| file.display().to_string())?;
                    confirm(output, &name, outcome(is_changed))?;
                }
                remind_of_sender(client, output).await
            }
            Self::List => list(client, output).await,
            Self::Get { name } => {
                let document = match (find(client, &name).await?, built_in().find(|example| example.0 == name)) {
                    (Some(record), _) => record.text(DOCUMENT).to_owned(),
                    (None, Some((_, document))) => with_local(document, local_language(client, languages).await?),
                    (None, None) => bail!(missing(&name)),
                };
                let printable = document.replace(|sign: char| sign.is_control() && !"\n\t".contains(sign), "");
                Ok(output.print(&serde_json::json!({ "name": name, "document": document }), printable.trim_end())?)
            }
            Self::Remove { name } => {
                let record = record::read::<kinds::Playbook>(client, last_part(&Playbook::record(&name))).await?;
                record::write(client, &record.with_context(|| missing(&name))?, set(STATUS, Status::Removed)).await?;
                confirm(output, &name, "removed")
            }
        }
    }
}

/// Does nothing in a cluster that has playbooks, in use or removed.
pub async fn apply_example_playbooks(client: &Client, languages: Languages) -> anyhow::Result<()> {
    if record::list::<kinds::Playbook>(client, None).await?.is_empty() {
        for document in EXAMPLE_PLAYBOOKS {
            apply(client, &with_local(document, languages.local())).await?;
        }
    }
    Ok(())
}

async fn remind_of_sender(client: &Client, output: Output) -> anyhow::Result<()> {
    let warns = |record: &Record<kinds::Playbook>| {
        Playbook::parse(record.text(DOCUMENT)).is_ok_and(|playbook| playbook.warns())
    };
    if all_in_use(client).await?.iter().any(warns) && !warning::has_sender(client).await? {
        output.note(warning::NO_SENDER)?;
    }
    Ok(())
}

/// Names and documents.
fn built_in() -> impl Iterator<Item = (String, &'static str)> {
    EXAMPLE_PLAYBOOKS
        .into_iter()
        .map(|document| (Playbook::parse(document).expect("examples are valid").name, document))
}

/// The cluster's choice counts, since this computer may lack the town's files.
async fn local_language(client: &Client, languages: &Source) -> anyhow::Result<Language> {
    let tag = client.local_language().await?;
    languages.load().find(&tag).context("the examples need the town's local language")
}

/// An example with its texts in the local language too, since incidents and warnings store both languages.
fn with_local(example: &str, local: Language) -> String {
    let key = if local.code() == DANISH { DANISH } else { "local" };
    let translated = |line: &str| {
        let (field, english) = line.split_once(": ")?;
        let text = local.layers().filter_map(|layer| layer.kind_text("playbook", english)).last()?;
        Some(format!("{field}: {{en: {}, {key}: {}}}", serde_json::json!(english), serde_json::json!(text)))
    };
    example.lines().map(|line| translated(line).unwrap_or_else(|| line.to_owned()) + "\n").collect()
}

fn outcome(is_changed: bool) -> &'static str {
    if is_changed { "applied" } else { "unchanged" }
}

fn missing(name: &str) -> String {
    format!("there is no playbook `{name}`: see `kvarter incident playbook list`")
}

async fn find(client: &Client, name: &str) -> anyhow::Result<Option<Record<kinds::Playbook>>> {
    Ok(all_in_use(client).await?.into_iter().find(|record| record::short_name(record) == Playbook::record(name)))
}

pub(super) async fn in_use(client: &Client, name: &str) -> anyhow::Result<Record<kinds::Playbook>> {
    find(client, name).await?.with_context(|| missing(name))
}

pub(super) async fn all_in_use(client: &Client) -> anyhow::Result<Vec<Record<kinds::Playbook>>> {
    let mut records = record::list::<kinds::Playbook>(client, None).await?;
    records.retain(|record| !record.is(STATUS, Status::Removed));
    Ok(records)
}

/// Returns the playbook's name, and whether it has changed.
async fn apply(client: &Client, document: &str) -> anyhow::Result<(String, bool)> {
    let playbook = kvarter_model::parse_playbook(document).map_err(anyhow::Error::msg)?;
    check_categories(client, &playbook).await?;
    let content = [set(STATUS, Status::Active), set(DOCUMENT, document)];
    let name = record::full_name(last_part(&Playbook::record(&playbook.name)));
    let is_changed = register(client, new_record::<kinds::Playbook>(&name, content)).await?;
    Ok((playbook.name, is_changed))
}

async fn check_categories(client: &Client, playbook: &Playbook) -> anyhow::Result<()> {
    let mut known: BTreeSet<String> = client.kind("report_category").await?.texts.into_keys().collect();
    let records = record::list::<kinds::ReportCategory>(client, None).await?;
    known.extend(records.iter().map(|record| record.local_name().trim_start_matches("category-").to_owned()));
    for (sign, number) in playbook.signs.iter().zip(1..) {
        if let Some(category) = sign.report.as_ref().filter(|category| !known.contains(*category)) {
            bail!("sign {number}: `report`: `{category}` is not one of {}", Vec::from_iter(known).join(", "));
        }
    }
    Ok(())
}

async fn list(client: &Client, output: Output) -> anyhow::Result<()> {
    let records = all_in_use(client).await?;
    if output.is_json() {
        return Ok(records.iter().try_for_each(|record| output.json(&record::json(record)))?);
    }
    let mut table = Table::new(&["PLAYBOOK", "TITLE", "SIGNS", "STEPS", "AUTHOR"]);
    for record in &records {
        let author = record.holder(DOCUMENT);
        match Playbook::parse(record.text(DOCUMENT)) {
            Ok(it) => table.row([&it.name, &it.title.en, &it.signs.len(), &it.steps.len(), &author]),
            Err(_) => table.row([&record.local_name(), &"cannot be read", &"", &"", &author]),
        }
    }
    Ok(if table.is_empty() { output.line(NONE) } else { output.line(table) }?)
}

#[cfg(test)]
mod tests {
    use kvarter_languages::test_harness::language;
    use kvarter_records::translation::of_pair;

    use super::*;

    #[test]
    fn the_kind_has_exactly_the_texts_of_the_examples_and_gives_them_danish() {
        let kind = kvarter_records::translation::test_harness::kind("playbook");
        let mut used = BTreeSet::new();
        for (_, example) in built_in() {
            let playbook = Playbook::parse(&with_local(example, language(DANISH))).unwrap();
            let mut texts = vec![playbook.title];
            for step in playbook.steps {
                texts.extend([step.title].into_iter().chain(step.work));
                texts.extend(step.warn.into_iter().flat_map(|warning| [warning.headline, warning.instruction]));
                let danish = |english: &str| of_pair::<kinds::Playbook>(language(DANISH), english, "").to_owned();
                used.extend(step.notify.map(|message| [message.text.clone(), danish(&message.text)]));
            }
            used.extend(texts.into_iter().map(|words| [words.en, words.da]));
        }
        let declared = kind.texts.values().map(|text| ["en", DANISH].map(|tag| text.title[tag].clone()));
        assert_eq!(used, declared.collect(), "see `texts` in actors/kinds/records/playbook.yaml");
        let of_other_town = with_local("name: cut\ntitle: Power cut", language("en-XA"));
        assert_eq!(Playbook::parse(&of_other_town).unwrap().title.da, "Þóŵéŕ çúţ");
    }
}
