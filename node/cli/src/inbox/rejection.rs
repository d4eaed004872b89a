//! `kvarter inbox reject-all`: rejects many reports or ideas in one step. The page does the same in `reports/reject-all.js`.

use anyhow::Context as _;
use clap::builder::NonEmptyStringValueParser;
use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use kvarter_api::Client;
use kvarter_api::v1::Twin;
use kvarter_conventions::last_part;
use kvarter_edge::record::records;
use kvarter_kit::output::Output;
use kvarter_kit::{printable, time};
use kvarter_records::kinds::{Idea, Report, idea, report};
use kvarter_records::report::rejection;
use kvarter_records::{Record, patch};
use serde_json::json;

use crate::table::Table;

const CALLS_AT_ONCE: usize = 8;
const TEXT_BYTES_SHOWN: usize = 70;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter inbox reject-all 'This is no report.' --containing 'free pizza'
  kvarter inbox reject-all 'This is no idea.' --ideas --since '2026-12-28 22:00' --yes

Without --yes, it only lists them. It leaves out reports that are closed, published, kept private or marked as duplicates, \
and ideas that are published. Rejected ones make room for new ones at once.")]
pub(crate) struct Rejection {
    /// The answer that each of them gets
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    answer: String,
    /// Citizens' ideas instead of reports
    #[arg(long)]
    ideas: bool,
    /// Only those with this text, in any letter case
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    containing: Option<String>,
    /// Only those that arrived at this time or later
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only those that arrived before this time
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Reject them
    #[arg(long)]
    yes: bool,
}

impl Rejection {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let kind = if self.ideas { "idea" } else { super::KIND };
        let zone = time::city_zone(client).await?;
        let parse = |typed: Option<&str>| typed.map(|text| time::parse(text, &zone)).transpose();
        let since = parse(self.since.as_deref()).map_err(anyhow::Error::msg).context("--since")?;
        let until = parse(self.until.as_deref()).map_err(anyhow::Error::msg).context("--until")?;
        let period = since.unwrap_or(Timestamp::MIN)..until.unwrap_or(Timestamp::MAX);
        let mut twins = records(client, kind).await?;
        twins.retain(|twin| self.is_unreviewed(twin) && period.contains(&arrival(twin)) && self.has_text(twin));
        if self.yes {
            self.reject(&twins, client).await?;
            return Ok(output.print(&json!({ "rejected": twins.len() }), format!("{kind}s rejected: {}", twins.len()))?);
        }
        let mut table = Table::new(&["NAME", "ARRIVED", "TEXT"]);
        for twin in &twins {
            let name = twin.device.as_ref().map_or("", |record| last_part(&record.name));
            if output.is_json() {
                output.json(&json!({ "name": name, "arrived_s": arrival(twin).as_second(), "text": text(twin) }))?;
            } else {
                table.row([&name, &time::show(arrival(twin), &zone), &printable(&text(twin), TEXT_BYTES_SHOWN)]);
            }
        }
        if !output.is_json() && !twins.is_empty() {
            output.line(table)?;
        }
        output.note(format!("{kind}s that match: {}; nothing is rejected without --yes", twins.len()))?;
        Ok(())
    }

    fn is_unreviewed(&self, twin: &Twin) -> bool {
        if self.ideas { Record::<Idea>::of(twin).is_unreviewed() } else { Record::<Report>::of(twin).is_unreviewed() }
    }

    fn has_text(&self, twin: &Twin) -> bool {
        self.containing.as_ref().is_none_or(|wanted| text(twin).to_lowercase().contains(&wanted.to_lowercase()))
    }

    /// Stops at the first failure.
    async fn reject(&self, twins: &[Twin], client: &Client) -> anyhow::Result<()> {
        let changes = if self.ideas {
            kvarter_records::idea::rejection(&self.answer).to_vec()
        } else {
            rejection(&self.answer).into()
        };
        let records = twins.iter().filter_map(|twin| twin.device.as_ref());
        let calls = records.map(|record| client.patch_desired(patch(&record.name, changes.clone())));
        let mut answers = stream::iter(calls).buffered(CALLS_AT_ONCE).enumerate();
        while let Some((done, answer)) = answers.next().await {
            answer.with_context(|| format!("stopped after {done} of {}; a repeat rejects the rest", twins.len()))?;
        }
        Ok(())
    }
}

fn arrival(twin: &Twin) -> Timestamp {
    time::from_message(twin.register_time.unwrap_or_default())
}

/// What the citizen has written.
fn text(twin: &Twin) -> String {
    let idea = Record::<Idea>::of(twin);
    let report = Record::<Report>::of(twin);
    let texts = if idea.has_its_kind() {
        [idea::PROPOSED_TITLE, idea::PROPOSAL, idea::DESCRIPTION].map(|attribute| idea.text(attribute)).join(" ")
    } else {
        [report::DESCRIPTION, report::ADDRESS].map(|attribute| report.text(attribute)).join(" ")
    };
    texts.split_whitespace().collect::<Vec<_>>().join(" ")
}
