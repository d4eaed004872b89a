//! `kvarter report`: what the services gained in a month, as a page for a town council and as CSV.
//!
//! `counters` reads history, `gains` sums it up, and `page`, `sheet` and `summary` write the result. Nothing here knows
//! a particular service: titles, units and baselines come from the kinds. `indicators` adds the city's indicators.

mod counters;
mod currency;
mod gains;
mod indicators;
mod month;
mod page;
mod plot;
mod sheet;
mod summary;
#[cfg(test)]
mod tests;
mod words;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use futures::{StreamExt as _, stream};
use jiff::civil::Date;
use kvarter_api::Client;
use kvarter_api::v1::{KindClass, Twin};
use kvarter_import::sheet::Dialect;
use kvarter_kit::history_pages::HISTORY_SEARCHES_MAX;
use kvarter_kit::output::Output;
use kvarter_kit::progress::Progress;
use kvarter_kit::{ConnectionArguments, time};

use crate::call::{self, Call};
use crate::language::Language;
use counters::Counters;
use currency::Currency;
use gains::{Report, Service};
use month::Month;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kvarter report                                               last month, in English and euros
  kvarter report --month 2026-12 --currency DKK --language da  December, in Danish and kroner
  kvarter report --currency DKK --price lighting=2.10          2.10 kroner for each kWh that had no price

It writes one HTML page and CSV files of the gains and the indicators, and replaces earlier ones. All gains are estimates against a computed \
baseline. What services would have gained while they only advised is shown apart, and is in no total. The month must \
still be in history, which nodes keep for 90 days by default.")]
pub(super) struct ReportArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Print the figures as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    options: Options,
}

#[derive(Debug, clap::Args)]
struct Options {
    /// The month in the city's time zone, e.g. 2026-12 [default: the last complete one]
    #[arg(long, value_parser = month::parse)]
    month: Option<Date>,
    /// Language of the page and the CSV
    #[arg(long, value_enum, default_value = "en")]
    language: Language,
    /// Currency of all money, e.g. DKK; any but EUR and DKK needs --rate
    #[arg(long, value_name = "CODE", default_value = "EUR", value_parser = currency::parse_code)]
    currency: String,
    /// Value of one euro in that currency [default for DKK: its central rate, 7.46038]
    #[arg(long, value_parser = currency::parse_positive)]
    rate: Option<f64>,
    /// Price of one unit of a service's gain in that currency, for days without counted money, e.g. lighting=2.10;
    /// repeat it for more services
    #[arg(long = "price", value_name = "SERVICE=PRICE", value_parser = price)]
    prices: Vec<(String, f64)>,
    /// Name of the town, for the heading
    #[arg(long, value_name = "NAME")]
    town: Option<String>,
    /// File of the page; the CSV gets the same name with .csv [default: report-MONTH.html]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Write the CSV with semicolons and decimal commas, as `--language da` does
    #[arg(long)]
    decimal_comma: bool,
}

impl ReportArguments {
    pub(super) fn run(self) -> anyhow::Result<ExitCode> {
        call::run(&self.connection, self.json, self.options)
    }
}

impl Call for Options {
    async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let currency = Currency::new(&self.currency, self.rate)?;
        let month = Month::new(self.month, time::now().to_zoned(time::city_zone(client).await?))?;
        let page_path = self.out.unwrap_or_else(|| format!("report-{month}.html").into());
        check_path(&page_path)?;
        let kinds = client.kinds().await?.into_iter().filter(|kind| kind.class() == KindClass::Service);
        let mut report = Report::new(month, currency, kinds.map(Service::new).collect());
        for (service, price) in &self.prices {
            report.set_price(service, *price)?;
        }
        read(client, &mut report).await?;
        if report.days_with_data() == 0 && report.indicators.iter().all(|indicator| indicator.value.is_none()) {
            bail!(summary::without_data(&report));
        }
        let sheet_path = page_path.with_extension("csv");
        let dialect = Dialect { decimal_comma: self.decimal_comma || self.language == Language::Da };
        write(&page_path, page::html(&report, self.language, self.town.as_deref()).as_bytes())?;
        write(&sheet_path, &sheet::csv(&report, self.language, dialect)?)?;
        let mut json = summary::json(&report, &page_path, &sheet_path);
        let mut text = summary::text(&report, &page_path, &sheet_path);
        if !report.indicators.is_empty() {
            let path = page_path.with_extension("indicators.csv");
            write(&path, &sheet::indicators_csv(&report, self.language, dialect)?)?;
            json["indicators_csv"] = path.display().to_string().into();
            text += &format!("\nwrote {}", path.display());
        }
        output.say(&json, text)?;
        Ok(ExitCode::SUCCESS)
    }
}

/// Adds each service's twins that the caller may read.
async fn read(client: &Client, report: &mut Report) -> anyhow::Result<()> {
    let mut twins: Vec<(usize, Twin)> = Vec::new();
    for twin in client.services(None, Duration::ZERO).await? {
        let kind = twin.device.as_ref().map(|device| &device.kind);
        let Some(index) = report.services.iter().position(|service| Some(&service.kind.name) == kind) else { continue };
        report.services[index].is_running = true;
        let indicators = indicators::read(client, &report.services[index].kind, &twin, report.month.borders()).await?;
        report.indicators.extend(indicators);
        if report.services[index].counter().is_some() {
            twins.push((index, twin));
        }
    }
    let borders = report.month.borders().to_vec();
    let reads = twins.iter().map(|(_, twin)| Counters::read(client, twin, &borders));
    let mut reads = stream::iter(reads).buffered(HISTORY_SEARCHES_MAX).enumerate();
    let mut progress = Progress::new();
    while let Some((done, counters)) = reads.next().await {
        progress.show(format_args!("{done} of {} services are read", twins.len()));
        let (index, _) = twins[done];
        report.add(index, counters?);
    }
    Ok(())
}

/// Reading may take minutes, so a wrong path is refused before it.
fn check_path(page: &Path) -> anyhow::Result<()> {
    ensure!(
        page.extension().is_some_and(|end| end == "html"),
        "--out names the page: write a name such as december.html"
    );
    let directory = page.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    ensure!(directory.is_dir(), "--out: there is no directory {}", directory.display());
    Ok(())
}

fn write(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    std::fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))
}

/// Reads `lighting=2.10`.
fn price(text: &str) -> Result<(String, f64), String> {
    let (service, price) = text.split_once('=').ok_or("write SERVICE=PRICE, e.g. lighting=2.10")?;
    Ok((service.replace('-', "_"), currency::parse_positive(price)?))
}
