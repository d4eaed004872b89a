//! `kvarter erase`: removes a person's name from the cluster, and what a citizen has written.

use std::process::ExitCode;

use kvarter_api::Client;
use kvarter_api::v1::{ErasePersonalDataRequest, ErasedValue};
use kvarter_conventions::DeviceName;
use kvarter_kit::output::Output;
use kvarter_kit::{ConnectionArguments, time};
use serde_json::json;

use super::call::{self, Call};
use super::json;

const LEFT_ADVICE: &str = "read those with `kvarter twin get`; `--mentions` erases the ones that contain the text, and \
    `kvarter twin set` changes single ones";

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter erase 'Anna Holm' --dry-run       show what would be erased
  kvarter erase 'Anna Holm'                 the assignee of work orders
  kvarter erase anna@example.org            also her reports, ideas and photos, and her roles if she can log in
  kvarter erase 'Anna Holm' --mentions      also the reports, ideas and comments that contain the name

It erases values of personal attributes that are the whole text, in any case. An e-mail address also leads to the \
texts and photos of what its owner wrote, but not of reports that they only follow. Run it once for each spelling. \
It does not search values that a gateway reported before their attribute was marked: retire that record. An erasure \
cannot be undone, also not by a restore, and is safe to repeat.")]
pub(super) struct EraseArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    #[command(flatten)]
    erase: Erase,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

#[derive(Debug, clap::Args)]
struct Erase {
    /// A value of personal attributes, or the name with which a person logs in
    #[arg(value_name = "NAME-OR-TEXT")]
    text: String,
    /// Only show what would be erased
    #[arg(long)]
    dry_run: bool,
    /// Also erase the texts that contain it, each with the other texts and the photos of its record
    #[arg(long)]
    mentions: bool,
}

impl EraseArguments {
    pub(super) fn run(self) -> anyhow::Result<ExitCode> {
        call::run(&self.connection, self.json, self.erase)
    }
}

impl Call for Erase {
    async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let zone = time::city_zone(client).await?;
        let request = ErasePersonalDataRequest { text: self.text, dry_run: self.dry_run, with_mentions: self.mentions };
        let erasure = client.erase(request).await?;
        let verb = if self.dry_run { "would erase" } else { "erased" };
        let mut lines = Vec::new();
        for value in &erasure.values {
            lines.push(format!("{verb} {}", describe(value)?));
        }
        let unnamed = erasure.value_count.saturating_sub(erasure.values.len() as u64);
        if unnamed > 0 {
            lines.push(format!("{verb} {unnamed} more values"));
        }
        if !erasure.pseudonym.is_empty() {
            let (pseudonym, roles) = (&erasure.pseudonym, erasure.binding_count);
            lines.push(format!("{verb} the name, the sessions and the roles ({roles}) of {pseudonym}"));
        }
        if lines.is_empty() {
            lines.push("nothing to erase: no personal attribute has this value, and no person this name".to_owned());
        }
        for mention in &erasure.mentions {
            lines.push(format!("left: {}, which may be by or about this person", describe(mention)?));
        }
        let unnamed = erasure.mention_count.saturating_sub(erasure.mentions.len() as u64);
        if unnamed > 0 {
            lines.push(format!("left: {unnamed} more texts"));
        }
        if erasure.mention_count > 0 {
            lines.push(LEFT_ADVICE.to_owned());
        }
        lines.push("not searched: values that a gateway reported before their attribute was marked".to_owned());
        if let Some(clean) = erasure.files_clean_time.filter(|_| !self.dry_run) {
            let clean = time::show(time::from_message(clean), &zone);
            lines.push(format!("running nodes have removed it from their files by {clean}; backups keep it longer"));
        }
        let to_json = |value: &ErasedValue| json!({ "twin": value.twin, "attribute": value.attribute });
        let json = json!({
            "dry_run": self.dry_run,
            "value_count": erasure.value_count,
            "values": erasure.values.iter().map(to_json).collect::<Vec<_>>(),
            "mention_count": erasure.mention_count,
            "mentions": erasure.mentions.iter().map(to_json).collect::<Vec<_>>(),
            "pseudonym": erasure.pseudonym,
            "binding_count": erasure.binding_count,
            "files_clean_time": json::time(erasure.files_clean_time.as_ref()),
        });
        output.say(&json, lines.join("\n"))?;
        Ok(ExitCode::SUCCESS)
    }
}

fn describe(value: &ErasedValue) -> anyhow::Result<String> {
    Ok(format!("{} of {}", value.attribute, DeviceName::from_typed(&value.twin)?.short()))
}
