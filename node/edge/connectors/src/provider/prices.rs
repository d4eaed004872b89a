//! `kvarter connect prices`: reports day-ahead prices, tariffs and CO2 intensity to a twin of the kind
//! `electricity_price`.

use std::fmt;
use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use jiff::ToSpan as _;
use kvarter_conventions::time::{DAY_S, HOUR_S, MINUTE_S};
use kvarter_kit::text_file::read_secret;
use kvarter_outbound::is_loopback;
use kvarter_records::kinds::electricity_price::{CO2_INTENSITY, COMING_PRICES, PRICE, QUARTER_PRICES};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use url::Url;

use super::fetch::Request;
use super::series::{QUARTER_S, Series, field_at, floor, market_zone, mean, rounded, steps, timestamp};
use super::tariff::{Tariff, TariffPeriod};
use super::{Polling, PollingArguments, Provider, energinet, entsoe, tariff};
use crate::key_error::suspect;
use crate::observation::{Field, Refusal};

/// The hour of the market's day from which the next day's prices are published.
const PUBLICATION_HOUR: i8 = 13;
/// The hour of the market's day from which missing prices for the next day count as a failure.
const LATE_HOUR: i8 = 16;
/// Pause between calls while prices or CO2 values are missing.
const MISSING_PAUSE_S: i64 = 10 * MINUTE_S;
/// Maximum number of hourly prices in `comingPrices`. The market publishes at most 35 hours ahead.
const COMING_HOURS: i64 = 48;
/// The period that `quarterPrices` covers: the current hour and one more day.
const QUARTERS_S: i64 = HOUR_S + DAY_S;
/// How much old data is kept before the first time of a new response.
const PAST_S: i64 = DAY_S;

const EXAMPLES: &str = "\
Examples:
  kvarter connect prices --area DK1 --district harbour
  kvarter connect prices --area DK2 --district harbour --also-in centre,works \\
    --tariff 5790000705689:DT_C_01 --tariff 5790000432752:40000,41000
  kvarter connect prices --provider entsoe --token-file token --area DK1 --district harbour
  kvarter connect prices --area DK1 --district harbour --try answer.json

The twin DISTRICT/prices gets `price` and `co2Intensity` each quarter hour, and `comingPrices` and `quarterPrices` each \
hour. A price is the day-ahead price plus the named tariffs, in EUR/MWh without VAT. The town's tariffs are not \
added to a price that has some. If this is the district's only price, its services use it without a setting. Otherwise \
choose one with `kvarter twin set DISTRICT/district electricityPrice=prices`.";

/// Read electricity prices, grid tariffs and CO2 from Energi Data Service, or prices from ENTSO-E
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct PricesArguments {
    /// Where the prices come from
    #[arg(long, value_enum, ignore_case = true, default_value_t = Publisher::Energinet)]
    provider: Publisher,
    /// Price area: DK1 (west of the Great Belt) or DK2 (east); for ENTSO-E also the EIC code of any bidding zone
    #[arg(long)]
    area: String,
    /// Add tariffs to the price: their owner's GLN and their codes in DatahubPricelist; repeat it for more owners
    #[arg(long = "tariff", value_name = "GLN:CODE,…", value_parser = tariff::parse)]
    tariffs: Vec<std::vec::Vec<Tariff>>,
    /// File with the security token of ENTSO-E
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    #[command(flatten)]
    polling: PollingArguments,
}

#[derive(Clone, Copy, Debug, PartialEq, clap::ValueEnum)]
pub(super) enum Publisher {
    /// Energi Data Service: Denmark, with CO2 and tariffs
    Energinet,
    /// The ENTSO-E Transparency Platform: Europe; needs a token
    Entsoe,
}

pub(crate) struct Prices {
    pub(super) publisher: Publisher,
    pub(super) base: Url,
    /// The price area, as the publisher writes it.
    pub(super) area: String,
    pub(super) tariffs: Vec<Tariff>,
    /// The security token for ENTSO-E. Empty for other publishers.
    pub(super) token: String,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Dataset {
    DayAhead,
    Co2,
    Tariffs,
    Entsoe,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct KnownPrices {
    /// The day-ahead price in EUR/MWh for each quarter hour.
    day_ahead: Series,
    /// The CO2 intensity in g/kWh for each quarter hour.
    co2: Series,
    tariffs: Vec<TariffPeriod>,
}

impl PricesArguments {
    pub(crate) fn connector(self, is_dry_run: bool) -> anyhow::Result<Polling<Prices>> {
        let mut tariffs = self.tariffs.concat();
        tariffs.sort();
        tariffs.dedup();
        let area = self.area.to_uppercase();
        let prices = match self.provider {
            Publisher::Energinet => {
                ensure!(
                    energinet::AREAS.contains(&area.as_str()),
                    suspect(&["area"], "--area must be DK1 or DK2; for other areas use --provider entsoe")
                );
                ensure!(
                    self.token_file.is_none(),
                    suspect(&["token_file"], "--token-file is for --provider entsoe; Energinet needs no token")
                );
                let base = self.polling.base(energinet::ADDRESS)?;
                Prices { publisher: self.provider, base, area, tariffs, token: String::new() }
            }
            Publisher::Entsoe => {
                ensure!(
                    tariffs.is_empty(),
                    suspect(&["tariff"], "ENTSO-E has no tariffs: --tariff needs --provider energinet")
                );
                let area = entsoe::zone(&area).context(suspect(
                    &["area"],
                    "--area must be DK1, DK2 or the EIC code of a bidding zone, such as 10Y1001A1001A47J",
                ))?;
                let base = self.polling.base(entsoe::ADDRESS)?;
                ensure!(
                    base.scheme() == "https" || is_loopback(&base),
                    suspect(&["url"], "--url needs https:// to protect the token")
                );
                let token = match &self.token_file {
                    Some(file) => read_secret(file)?.trim().to_owned(),
                    None if is_dry_run => String::new(),
                    None => bail!("ENTSO-E needs a security token: put it into a file, and set --token-file FILE"),
                };
                // Allow only characters that need no URL encoding. An encoded token could not be found and removed from
                // error messages.
                let is_plain = token.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter));
                ensure!(
                    is_plain && (is_dry_run || !token.is_empty()),
                    suspect(&["token_file"], "--token-file must have only the token")
                );
                Prices { publisher: self.provider, base, area, tariffs, token }
            }
        };
        let base = prices.base.clone();
        self.polling.connector(prices, &base)
    }
}

impl Prices {
    /// Returns the price including tariffs, in EUR/MWh, for the quarter hour that begins at `time_s`. Returns `None` if
    /// the day-ahead price or a tariff is unknown.
    fn price(&self, known: &KnownPrices, time_s: i64) -> Option<f64> {
        let tariffs = self.tariffs.iter().map(|tariff| tariff.price(&known.tariffs, time_s));
        Some(known.day_ahead.get(&time_s)? + tariffs.sum::<Option<f64>>()?)
    }

    /// Returns the mean price of each hour after the one that begins at `hour_s`, up to the first hour with a missing
    /// price.
    fn coming_prices(&self, known: &KnownPrices, hour_s: i64) -> Vec<f64> {
        let hourly = |hour_s: i64| {
            let quarters = steps(hour_s, hour_s + HOUR_S, QUARTER_S).map(|time_s| self.price(known, time_s));
            Some(rounded(mean(&quarters.collect::<Option<Vec<_>>>()?), 2))
        };
        (1..=COMING_HOURS).map_while(|hours| hourly(hour_s + hours * HOUR_S)).collect()
    }

    /// The rows of `quarterPrices` from `hour_s` on, for the quarter hours that have a price.
    fn quarter_prices(&self, known: &KnownPrices, hour_s: i64) -> Vec<Json> {
        let row = |time_s: i64| {
            let price = self.price(known, time_s)?;
            let tariff = price - known.day_ahead.get(&time_s)?;
            Some([Json::from(time_s), Json::from(rounded(price, 2)), Json::from(rounded(tariff, 2))])
        };
        steps(hour_s, hour_s + QUARTERS_S, QUARTER_S).filter_map(row).flatten().collect()
    }

    /// Describes the first tariff that is missing within the period for which day-ahead prices are known.
    fn missing_tariff(&self, known: &KnownPrices, now_s: i64) -> Option<String> {
        let first_s = floor(now_s, QUARTER_S);
        steps(first_s, known.end_s(now_s).max(first_s + QUARTER_S), QUARTER_S).find_map(|time_s| {
            let missing = self.tariffs.iter().find(|tariff| tariff.price(&known.tariffs, time_s).is_none())?;
            Some(format!("the tariff {missing} is not known for {}, so there is no price then", timestamp(time_s)))
        })
    }
}

impl KnownPrices {
    /// The first quarter hour from `now_s` on that has no day-ahead price.
    fn end_s(&self, now_s: i64) -> i64 {
        let mut quarters = steps(floor(now_s, QUARTER_S), i64::MAX, QUARTER_S);
        quarters.find(|time_s| !self.day_ahead.contains_key(time_s)).expect("the series is finite")
    }
}

impl Provider for Prices {
    type Dataset = Dataset;
    type Known = KnownPrices;

    const KIND: &'static str = "electricity_price";
    const DEVICE: &'static str = "prices";

    fn source(&self) -> String {
        let Self { area, base, .. } = self;
        let tariffs: String = self.tariffs.iter().map(|tariff| format!(" + tariff {tariff}")).collect();
        let credit = if self.publisher == Publisher::Energinet { energinet::CREDIT } else { entsoe::CREDIT };
        format!("{credit}: day-ahead prices of {area}{tariffs} at {base}")
    }

    fn datasets(&self) -> Vec<Dataset> {
        match self.publisher {
            Publisher::Energinet if self.tariffs.is_empty() => vec![Dataset::DayAhead, Dataset::Co2],
            Publisher::Energinet => vec![Dataset::DayAhead, Dataset::Tariffs, Dataset::Co2],
            Publisher::Entsoe => vec![Dataset::Entsoe],
        }
    }

    fn request(&self, dataset: Dataset, now_s: i64) -> Request {
        let days_s = market_time_s(now_s, 0, 0)..market_time_s(now_s, 2, 0);
        match dataset {
            Dataset::DayAhead => energinet::prices_request(&self.base, &self.area, days_s),
            Dataset::Co2 => energinet::co2_request(&self.base, &self.area, days_s),
            Dataset::Tariffs => tariff::request(&self.base, &self.tariffs),
            Dataset::Entsoe => entsoe::request(&self.base, &self.area, &self.token, days_s),
        }
    }

    fn read(&self, dataset: Dataset, body: &str, known: &mut KnownPrices) -> Result<(), Refusal> {
        match dataset {
            Dataset::DayAhead => merge(&mut known.day_ahead, energinet::prices(body, &self.area)?),
            Dataset::Co2 => merge(&mut known.co2, energinet::co2(body, &self.area)?),
            Dataset::Tariffs => known.tariffs = tariff::periods(body, &self.tariffs)?,
            Dataset::Entsoe => merge(&mut known.day_ahead, entsoe::prices(body, &self.area)?),
        }
        Ok(())
    }

    fn next_call_s(&self, dataset: Dataset, known: &KnownPrices, now_s: i64) -> i64 {
        match dataset {
            Dataset::Co2 if known.co2.contains_key(&floor(now_s + HOUR_S, QUARTER_S)) => now_s + HOUR_S,
            Dataset::Co2 => now_s + MISSING_PAUSE_S,
            Dataset::Tariffs => {
                // Tomorrow's prices may arrive before the next call, and need their tariffs then.
                let mut quarters = steps(floor(now_s, QUARTER_S), market_time_s(now_s, 2, 0), QUARTER_S);
                let is_known =
                    |time_s| self.tariffs.iter().all(|tariff| tariff.price(&known.tariffs, time_s).is_some());
                now_s + if quarters.all(is_known) { DAY_S / 2 } else { HOUR_S }
            }
            Dataset::DayAhead | Dataset::Entsoe => {
                // The first missing price is published on the day before it applies, at the publication hour.
                let published_s = market_time_s(known.end_s(now_s), -1, PUBLICATION_HOUR);
                if published_s > now_s { published_s.min(now_s + DAY_S) } else { now_s + MISSING_PAUSE_S }
            }
        }
    }

    fn fields(&self, known: &KnownPrices, now_s: i64) -> Vec<Field> {
        let quarter_s = floor(now_s, QUARTER_S);
        let hour_s = floor(now_s, HOUR_S);
        let mut fields = Vec::new();
        fields.extend(self.price(known, quarter_s).map(|price| field_at(PRICE.key.name, rounded(price, 2), quarter_s)));
        let coming = self.coming_prices(known, hour_s);
        if !fields.is_empty() || !coming.is_empty() {
            fields.push(field_at(COMING_PRICES.key.name, coming, hour_s));
            fields.push(field_at(QUARTER_PRICES.key.name, self.quarter_prices(known, hour_s), hour_s));
        }
        fields.extend(known.co2.get(&quarter_s).map(|grams| field_at(CO2_INTENSITY.key.name, *grams, quarter_s)));
        fields
    }

    fn lacks(&self, known: &KnownPrices, now_s: i64) -> Vec<String> {
        let mut lacks = Vec::new();
        let end_s = known.end_s(now_s);
        if end_s <= now_s {
            lacks.push("there is no price for this quarter hour".to_owned());
        } else if now_s >= market_time_s(end_s, -1, LATE_HOUR) {
            lacks.push(format!("the prices from {} on are overdue", timestamp(end_s)));
        }
        lacks.extend(self.missing_tariff(known, now_s));
        if self.publisher == Publisher::Energinet && !known.co2.contains_key(&floor(now_s, QUARTER_S)) {
            lacks.push("there is no CO2 intensity for this quarter hour".to_owned());
        }
        lacks
    }

    fn summary(&self, known: &KnownPrices, now_s: i64) -> Option<String> {
        let end_s = known.end_s(now_s);
        (end_s > now_s).then(|| format!("day-ahead prices are known until {}", timestamp(end_s)))
    }

    fn recorded(&self, recording: &str) -> Result<(KnownPrices, i64), Refusal> {
        let mut known = KnownPrices::default();
        if recording.trim_start().starts_with('<') != (self.publisher == Publisher::Entsoe) {
            return Err("Energinet answers in JSON and ENTSO-E in XML: check --provider".to_owned());
        }
        match self.publisher {
            Publisher::Entsoe => self.read(Dataset::Entsoe, recording, &mut known)?,
            Publisher::Energinet => {
                for (dataset, body) in energinet::saved_answers(recording)? {
                    self.read(dataset, &body, &mut known)?;
                }
            }
        }
        let first = known.day_ahead.keys().next().or(known.co2.keys().next());
        let first_s = *first.ok_or("it has no prices: put an answer of DayAheadPrices into the same file")?;
        if !known.day_ahead.is_empty() && self.price(&known, first_s).is_none() {
            let missing = self.missing_tariff(&known, first_s).unwrap_or_default();
            return Err(format!("{missing}: put an answer of DatahubPricelist into the same file"));
        }
        Ok((known, first_s))
    }
}

impl fmt::Display for Dataset {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::DayAhead => energinet::PRICES,
            Self::Co2 => energinet::CO2,
            Self::Tariffs => energinet::TARIFFS,
            Self::Entsoe => "ENTSO-E",
        })
    }
}

/// Returns `hour` o'clock in the market's time zone, `days` days after the day of `time_s`. A day can have 23, 24 or 25
/// hours.
fn market_time_s(time_s: i64, days: i32, hour: i8) -> i64 {
    let date = timestamp(time_s).to_zoned_datetime(market_zone()).date().saturating_add(days.days());
    date.at(hour, 0, 0, 0).to_zoned_datetime(market_zone()).map_or(time_s, |time| time.timestamp().as_second())
}

/// Adds a response to the `known` series and drops old values. A partial response removes no current ones.
fn merge(known: &mut Series, answer: Series) {
    let first_s = answer.keys().next().copied().unwrap_or(0);
    known.retain(|time_s, _| *time_s >= first_s - PAST_S);
    known.extend(answer);
}

#[cfg(test)]
pub(super) mod tests;
