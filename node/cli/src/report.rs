//! `kvarter report`: writes the report of a month or a year to files, and prints its summary.

mod summary;

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use jiff::civil::Date;
use kvarter_api::Client;
use kvarter_documents::report::{self, Period, Words};
use kvarter_import::sheet::Dialect;
use kvarter_kit::output::Output;
use kvarter_kit::{ConnectionArguments, time};
use kvarter_languages::Source;

use crate::call::with_client;
use crate::town;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kvarter report                                               last month
  kvarter report --year 2025                                   the sums of a year
  kvarter report --month 2026-12 --currency DKK --language da  December, in Danish and kroner
  kvarter report --currency DKK --price lighting=2.10          2.10 kroner for each kWh that had no price

It writes one HTML page and CSV files of the gains and the indicators, and replaces earlier ones. The totals are estimates against a computed \
baseline. What trials have measured, rough estimates, and what services would have gained while they only advised are \
shown apart, and are in no total. Nodes keep the sums of each day for ten years.")]
pub(super) struct ReportArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Print the figures as JSON; the page and the CSV files are still written
    #[arg(long)]
    json: bool,
    /// The month in the city's time zone, e.g. 2026-12 [default: the last complete one]
    #[arg(long, value_parser = parse_month)]
    month: Option<Date>,
    /// A whole year instead of a month, e.g. 2025
    #[arg(long, conflicts_with = "month", value_parser = parse_year)]
    year: Option<Date>,
    /// Language of the page and the CSV, e.g. da [default: the town's, or en]
    #[arg(long)]
    language: Option<String>,
    /// Currency of all money, e.g. DKK; any but EUR and DKK needs a rate [default: that of a town with a language, or
    /// EUR]
    #[arg(long, value_name = "CODE", value_parser = parse_currency)]
    currency: Option<String>,
    /// Value of one euro in that currency [default for DKK: its central rate, 7.46038]
    #[arg(long, value_parser = parse_positive)]
    rate: Option<f64>,
    /// Price of one unit of a service's gain in that currency, for days without counted money, e.g. lighting=2.10;
    /// repeat it for more services
    #[arg(long = "price", value_name = "SERVICE=PRICE", value_parser = price)]
    prices: Vec<(String, f64)>,
    /// Name of the town, for the heading
    #[arg(long, value_name = "NAME")]
    town: Option<String>,
    /// File of the page; the CSV gets the same name with .csv [default: report-MONTH.html or report-YEAR.html]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Write the CSV with semicolons and decimal commas, as a language with a decimal comma does
    #[arg(long)]
    decimal_comma: bool,
}

impl ReportArguments {
    pub(super) fn run(self, languages: &Source) -> anyhow::Result<()> {
        with_client(&self.connection, self.json, async |client, output| self.report(languages, client, output).await)
    }

    async fn report(&self, languages: &Source, client: &Client, output: Output) -> anyhow::Result<()> {
        let languages = languages.load();
        let town = town::Defaults::read(client).await?;
        let language = town.language(languages, self.language.as_deref())?;
        let currency = town.currency(self.currency.as_deref(), self.rate)?;
        let title = self.town.as_deref().or(town.title.as_deref());
        let now = time::city_now(client).await?;
        let period = match self.year {
            Some(first) => Period::year(first, now)?,
            None => Period::month(self.month, now)?,
        };
        let page_path = self.out.clone().unwrap_or_else(|| format!("report-{period}.html").into());
        check_path(&page_path)?;
        let report = report::read(client, period, currency, &self.prices).await?;
        let sheet_path = page_path.with_extension("csv");
        let dialect = Dialect { decimal_comma: self.decimal_comma || language.decimal_separator() == "," };
        write(&page_path, report::html(&report, language, title).as_bytes())?;
        write(&sheet_path, &report::csv(&report, language, dialect)?)?;
        let english = Words { report: &report, language: languages.english() };
        let mut json = summary::json(english, &page_path, &sheet_path);
        let mut text = summary::text(english, &page_path, &sheet_path);
        if !report.indicators.is_empty() {
            let path = page_path.with_extension("indicators.csv");
            write(&path, &report::indicators_csv(&report, language, dialect)?)?;
            json["indicators_csv"] = path.display().to_string().into();
            text += &format!("\nwrote {}", path.display());
        }
        output.print(&json, text)?;
        Ok(())
    }
}

/// Reading may take minutes, so a wrong path is refused before it.
pub fn check_path(page: &Path) -> anyhow::Result<()> {
    ensure!(
        page.extension().is_some_and(|end| end == "html"),
        "--out names the page: write a name such as december.html"
    );
    let directory = kvarter_kit::file::directory_of(page);
    ensure!(directory.is_dir(), "--out: there is no directory {}", directory.display());
    Ok(())
}

pub(super) fn write(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    std::fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))
}

/// Reads `lighting=2.10`.
fn price(text: &str) -> Result<(String, f64), String> {
    let (service, price) = text.split_once('=').ok_or("write SERVICE=PRICE, e.g. lighting=2.10")?;
    Ok((service.replace('-', "_"), parse_positive(price)?))
}

/// Reads `2026-12`, and returns the first day.
fn parse_month(text: &str) -> Result<Date, String> {
    if parse_year(text).is_ok() {
        return Err(format!("write the month too, e.g. {text}-12, or use --year {text}"));
    }
    let first = format!("{text}-01").parse().ok().filter(|_| text.len() == "2026-12".len());
    first.ok_or_else(|| "write the year and the month, e.g. 2026-12".to_owned())
}

/// Reads `2025`, and returns the first day.
fn parse_year(text: &str) -> Result<Date, &'static str> {
    let first = format!("{text}-01-01").parse().ok().filter(|_| text.len() == "2025".len());
    first.ok_or("write a year with four digits, e.g. 2025")
}

pub(super) fn parse_currency(text: &str) -> Result<String, &'static str> {
    let is_code = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_alphabetic());
    if is_code { Ok(text.to_ascii_uppercase()) } else { Err("write a code of three letters, e.g. DKK") }
}

/// Reads a rate or a price, with a decimal point or comma.
pub(super) fn parse_positive(text: &str) -> Result<f64, &'static str> {
    let number = text.replace(',', ".").parse().ok().filter(|number: &f64| number.is_finite() && *number > 0.0);
    number.ok_or("write a number above 0, e.g. 2.10 or 2,10")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn months_years_rates_and_prices_are_checked() {
        assert_eq!(parse_month("2026-10"), Ok(jiff::civil::date(2026, 10, 1)));
        for wrong in ["2026-13", "12-2026", "2026-12-01", "december", ""] {
            assert!(parse_month(wrong).is_err(), "{wrong}");
        }
        assert!(parse_month("2025").unwrap_err().contains("--year 2025"));
        assert_eq!(parse_year("2025"), Ok(jiff::civil::date(2025, 1, 1)));
        for wrong in ["25", "2025-01", "last", ""] {
            assert!(parse_year(wrong).is_err(), "{wrong}");
        }
        assert_eq!(parse_positive("2,10"), Ok(2.1));
        for wrong in ["0", "-1", "inf", "NaN", "1.002,10"] {
            assert!(parse_positive(wrong).is_err(), "{wrong}");
        }
    }
}
