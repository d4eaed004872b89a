//! `kvarter inbox`: staff read citizens' reports and decide on them. The service `reports` then informs the citizen.

pub(crate) mod categories;
mod record;
mod rejection;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use anyhow::ensure;
use clap::builder::NonEmptyStringValueParser;
use kvarter_api::{Client, DeviceName};
use kvarter_edge::record::records;
use kvarter_kit::calendar::Calendar;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_model::CITY;
use kvarter_records::kinds::report::{self, Status};
use kvarter_records::report::{rejection, reopening_by_staff};
use kvarter_records::{patch, set};

use self::categories::Categories;
use self::record::{CitizenReport, KIND};
use crate::call::Call;

#[derive(Debug, clap::Subcommand)]
pub(super) enum InboxCommand {
    /// List the open reports: the overdue ones first, then the newest
    List {
        /// Also closed reports
        #[arg(long)]
        all: bool,
    },
    /// Show a report with its updates and comments
    #[command(visible_alias = "show")]
    Get(Named),
    /// Make the text and the photos of a report public
    Publish {
        #[command(flatten)]
        report: Named,
        /// Replace the citizen's text, for example to remove a name
        #[arg(long)]
        text: Option<String>,
    },
    /// Keep the text and the photos private; the work goes on
    Unpublish(Named),
    /// Write to those who follow a report
    Answer(Answered),
    /// Close a report that somebody else is responsible for
    #[command(after_help = "\
Examples:
  kvarter inbox forward report-17 --to 'the Road Directorate'

The citizen is told who has the report now. Kvarter sends nothing to that authority.")]
    Forward {
        #[command(flatten)]
        report: Named,
        /// The authority or company
        #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
        to: String,
        /// A public answer
        #[arg(long, value_name = "TEXT")]
        answer: Option<String>,
    },
    /// Close a report without work, say why, and keep it private
    Reject(Answered),
    /// Reject many reports or ideas that nobody has reviewed, such as those of a prank
    RejectAll(rejection::Rejection),
    /// Let a report share the work, the date and the outcome of another
    Duplicate {
        #[command(flatten)]
        report: Named,
        /// The original report
        #[arg(long, value_name = "REPORT")]
        of: String,
    },
    /// Open a closed report again, or separate a duplicate from its original
    Reopen(Named),
    /// List the categories, with what a report of today is promised
    Categories,
}

#[derive(Debug, clap::Args)]
pub(super) struct Named {
    /// Its name in `kvarter inbox list`, or the number that the citizen has got
    report: String,
}

#[derive(Debug, clap::Args)]
pub(super) struct Answered {
    #[command(flatten)]
    named: Named,
    /// The public answer
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    answer: String,
}

impl Call for InboxCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let mut changes = Vec::new();
        let is_reopened = matches!(self, Self::Reopen(_));
        let named = match self {
            Self::List { all } => return list(all, client, output).await,
            Self::Get(named) => return named.find(client).await?.print(client, output).await,
            Self::Categories => return Ok(Categories::read(client).await?.print(output)?),
            Self::RejectAll(rejection) => return rejection.run(client, output).await,
            Self::Publish { report, text } => {
                changes.push(set(report::PUBLISHED, true));
                changes.extend(text.map(|text| set(report::DESCRIPTION, &text)));
                report
            }
            Self::Unpublish(report) => {
                changes.push(set(report::PUBLISHED, false));
                report
            }
            Self::Answer(Answered { named, answer }) => {
                changes.push(set(report::ANSWER, &answer));
                named
            }
            Self::Forward { report, to, answer } => {
                changes.extend([set(report::STATUS, Status::Forwarded), set(report::FORWARDED_TO, &to)]);
                changes.extend(answer.map(|answer| set(report::ANSWER, &answer)));
                report
            }
            Self::Reject(Answered { named, answer }) => {
                changes.extend(rejection(&answer));
                named
            }
            Self::Duplicate { report, of } => {
                changes.push(set(report::DUPLICATE_OF, &original(&report.find(client).await?, &of, client).await?));
                report
            }
            Self::Reopen(report) => {
                changes.extend(reopening_by_staff(Calendar::read(client).await?.now));
                report
            }
        };
        let name = DeviceName::new(CITY, named.find(client).await?.record.local_name())?;
        client.patch_desired(patch(name.as_str(), changes)).await?;
        let report = named.find(client).await?;
        let state =
            if is_reopened && !report.is_open() { "opens again in a few seconds".into() } else { report.state() };
        Ok(output.print(&report.json(), format!("{}: {state}", report.record.local_name()))?)
    }
}

impl Named {
    async fn find(&self, client: &Client) -> anyhow::Result<CitizenReport> {
        CitizenReport::find(&self.report, client).await
    }
}

async fn list(all: bool, client: &Client, output: Output) -> anyhow::Result<()> {
    let twins = records(client, KIND).await?;
    let kinds = client.kinds().await?;
    let mut reports: Vec<_> = twins.into_iter().rev().filter_map(|twin| CitizenReport::of(twin, &kinds)).collect();
    reports.retain(|report| all || report.is_open());
    reports.sort_by_key(|report| Reverse((report.record.is_overdue(), report.record.reported_at().as_second())));
    if output.is_json() {
        reports.iter().try_for_each(|report| output.json(&report.json()))?;
    } else if reports.is_empty() {
        output.line(if all { "no reports" } else { "no open reports" })?;
    } else {
        output.line(CitizenReport::table(&reports, &time::shown_zone(client, output).await))?;
    }
    Ok(())
}

/// The full name of the report `typed`, or of its own original.
async fn original(duplicate: &CitizenReport, typed: &str, client: &Client) -> anyhow::Result<String> {
    let name = duplicate.record.local_name();
    ensure!(duplicate.is_open(), "`{name}` is closed: run `kvarter inbox reopen {name}` first");
    let mut seen = BTreeSet::from([name.to_owned()]);
    let mut next = typed.to_owned();
    loop {
        let record = CitizenReport::find(&next, client).await?.record;
        let name = record.local_name();
        ensure!(seen.insert(name.to_owned()), "`{name}` would be a duplicate of itself");
        next = record.text(report::DUPLICATE_OF).to_owned();
        if next.is_empty() {
            return Ok(format!("{CITY}/{name}"));
        }
    }
}
