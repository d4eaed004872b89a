//! `kvarter trial report`: writes the page of `node/cli/documents` for one trial to a file.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::ensure;
use kvarter_api::Client;
use kvarter_conventions::district_of_short;
use kvarter_documents::district_titles::DistrictTitles;
use kvarter_kit::output::Output;
use kvarter_languages::Source;
use serde_json::json;

use super::{Named, show};
use crate::report::{check_path, parse_currency, parse_positive, write};
use crate::town;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter trial report harbour/lighting
  kvarter trial report harbour/trial-lighting-1 --language da --currency DKK --out byraad.html

Print the page from a browser. For a trial that runs or was stopped, it says that there is no result.")]
pub(crate) struct ReportArguments {
    #[command(flatten)]
    named: Named,
    /// File of the page [default: DISTRICT-trial-SERVICE-NUMBER.html]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Language of the page, e.g. da [default: the town's, or en]
    #[arg(long)]
    language: Option<String>,
    /// Currency of all money, e.g. DKK; any but EUR and DKK needs a rate [default: that of a town with a language, or
    /// EUR]
    #[arg(long, value_name = "CODE", value_parser = parse_currency)]
    currency: Option<String>,
    /// Value of one euro in that currency [default for DKK: its central rate, 7.46038]
    #[arg(long, value_parser = parse_positive)]
    rate: Option<f64>,
    /// Name of the town, for the heading
    #[arg(long, value_name = "NAME")]
    town: Option<String>,
}

impl ReportArguments {
    pub(super) async fn run(self, languages: &Source, client: &Client, output: Output) -> anyhow::Result<()> {
        let town = town::Defaults::read(client).await?;
        let language = town.language(languages.load(), self.language.as_deref())?;
        let currency = town.currency(self.currency.as_deref(), self.rate)?;
        let title = self.town.as_deref().or(town.title.as_deref());
        let trial = client.trial(&self.named.name).await?;
        let kind = client.kind(trial.plan.as_ref().map_or("", |plan| &plan.kind)).await?;
        let path = self.out.unwrap_or_else(|| format!("{}.html", trial.name.replace('/', "-")).into());
        ensure!(
            path.extension().is_some_and(|end| end == "html"),
            "--out names a web page: write a name such as council.html. For a PDF, print that page from a browser"
        );
        check_path(&path)?;
        let kinds = client.kinds().await?;
        let districts = BTreeSet::from([district_of_short(&trial.name)]);
        let district_titles = DistrictTitles::read(client, &districts).await?;
        let page = kvarter_documents::trial::html(&trial, &kind, &kinds, &district_titles, language, &currency, title);
        write(&path, page.as_bytes())?;
        let json = json!({ "name": trial.name, "page": path.display().to_string() });
        Ok(output.print(&json, format!("{}\nwrote {}", show::headline(&trial), path.display()))?)
    }
}
