//! Requests and answers of Energi Data Service: day-ahead prices and CO2. Tariffs are in `tariff.rs`. Pure.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value as Json, json};
use url::Url;

use super::fetch::Request;
use super::prices::Dataset;
use super::series::{QUARTER_S, Series, floor, market_zone, mean, parse_time, rounded, timestamp};
use crate::observation::Refusal;

pub(super) const ADDRESS: &str = "https://api.energidataservice.dk";
pub(super) const CREDIT: &str = "Based on data from Energinet (www.energidataservice.dk), CC BY 4.0";
pub(super) const AREAS: [&str; 2] = ["DK1", "DK2"];

pub(super) const PRICES: &str = "DayAheadPrices";
pub(super) const CO2: &str = "CO2EmisProg";
pub(super) const TARIFFS: &str = "DatahubPricelist";

#[derive(Deserialize)]
struct Records<R> {
    records: Vec<R>,
}

/// One record of a response: a price in EUR/MWh for a quarter hour, or grams of CO2 per kWh for five minutes.
#[derive(Deserialize)]
struct Record {
    /// The time in UTC, without `Z`. The record's Danish time is not used, because it is ambiguous on the day with 25
    /// hours.
    #[serde(rename = "TimeUTC", alias = "Minutes5UTC")]
    time: String,
    #[serde(rename = "PriceArea")]
    area: Option<String>,
    #[serde(rename = "DayAheadPriceEUR", alias = "CO2Emission")]
    value: Option<f64>,
}

pub(super) fn prices_request(base: &Url, area: &str, days_s: Range<i64>) -> Request {
    request(base, PRICES, "TimeUTC asc", area, days_s)
}

pub(super) fn co2_request(base: &Url, area: &str, days_s: Range<i64>) -> Request {
    request(base, CO2, "Minutes5UTC asc", area, days_s)
}

fn request(base: &Url, dataset: &str, sort: &str, area: &str, days_s: Range<i64>) -> Request {
    let danish_date = |time_s| timestamp(time_s).to_zoned_datetime(market_zone()).date().to_string();
    let start = danish_date(days_s.start);
    let end = danish_date(days_s.end);
    let filter = json!({ "PriceArea": [area] }).to_string();
    // Limit 0 asks for all records.
    let query = [("start", start.as_str()), ("end", &end), ("filter", &filter), ("sort", sort), ("limit", "0")];
    Request::new(base, &format!("dataset/{dataset}"), &query)
}

/// Parses the prices in EUR/MWh for each quarter hour. Fails if there are none.
pub(super) fn prices(body: &str, area: &str) -> Result<Series, Refusal> {
    let prices = values(body, area)?;
    match prices.keys().find(|time_s| *time_s % QUARTER_S != 0) {
        Some(time_s) => Err(format!("the price of {} does not begin a quarter hour", timestamp(*time_s))),
        None => Ok(prices),
    }
}

/// Parses the CO2 intensity in g/kWh, averaged over each quarter hour. Fails if there are no values.
pub(super) fn co2(body: &str, area: &str) -> Result<Series, Refusal> {
    let mut quarters = BTreeMap::<i64, Vec<f64>>::new();
    for (time_s, grams) in values(body, area)? {
        quarters.entry(floor(time_s, QUARTER_S)).or_default().push(grams);
    }
    Ok(quarters.into_iter().map(|(time_s, grams)| (time_s, rounded(mean(&grams), 1))).collect())
}

fn values(body: &str, area: &str) -> Result<Series, Refusal> {
    let mut series = Series::new();
    for record in records::<Record>(body)? {
        if let Some(value) = record.value
            && record.area.is_none_or(|named| named == area)
        {
            series.insert(parse_time(&record.time)?, value);
        }
    }
    if series.is_empty() { Err(format!("the answer has no values for {area}")) } else { Ok(series) }
}

pub(super) fn records<R: DeserializeOwned>(body: &str) -> Result<Vec<R>, Refusal> {
    serde_json::from_str::<Records<R>>(body).map(|answer| answer.records).map_err(|error| unreadable(&error))
}

/// Splits a file of consecutive saved responses, and identifies the dataset of each.
pub(super) fn saved_answers(recording: &str) -> Result<Vec<(Dataset, String)>, Refusal> {
    let columns = [("TimeUTC", Dataset::DayAhead), ("Minutes5UTC", Dataset::Co2), ("ValidFrom", Dataset::Tariffs)];
    let recognise = |answer: serde_json::Result<Json>| {
        let answer = answer.map_err(|error| unreadable(&error))?;
        let found = columns.iter().find(|(column, _)| answer["records"][0].get(column).is_some());
        let (_, dataset) = found.ok_or_else(|| format!("it has no records of {PRICES}, {CO2} or {TARIFFS}"))?;
        Ok((*dataset, answer.to_string()))
    };
    serde_json::Deserializer::from_str(recording).into_iter().map(recognise).collect()
}

fn unreadable(error: &serde_json::Error) -> Refusal {
    format!("the answer is not one of Energi Data Service: {error}")
}
