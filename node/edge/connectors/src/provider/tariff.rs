//! Danish per-kWh tariffs, from the dataset `DatahubPricelist` of Energi Data Service. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use jiff::civil::DateTime;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use url::Url;

use super::energinet::{TARIFFS, records};
use super::fetch::Request;
use super::series::{market_zone, timestamp};
use crate::observation::{Refusal, quoted};
use kvarter_conventions::DKK_PER_EUR;

const KWH_PER_MWH: f64 = 1_000.0;
const GLN_DIGITS: usize = 13;
/// The charge type of tariffs. Subscriptions and fees are not charged per kWh, but may have the same codes.
const PER_KWH: &str = "D03";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Tariff {
    /// The Global Location Number of the company that charges the tariff.
    gln: String,
    code: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct TariffPeriod {
    tariff: Tariff,
    from_s: i64,
    /// The end of the period (exclusive), or `None` if it has no end.
    until_s: Option<i64>,
    /// The tariff in DKK/kWh for each hour of the day, in Danish time.
    hourly: [f64; 24],
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Record {
    #[serde(rename = "GLN_Number")]
    gln: String,
    charge_type: Option<String>,
    charge_type_code: String,
    /// The start of the period, in Danish time.
    valid_from: String,
    valid_to: Option<String>,
    /// The remaining columns, including the hourly `Price1` to `Price24`. A null price means the same as `Price1`.
    #[serde(flatten)]
    columns: BTreeMap<String, Json>,
}

/// Parses a `--tariff` option of the form `GLN:CODE,CODE`.
pub(super) fn parse(text: &str) -> Result<Vec<Tariff>, String> {
    let (gln, codes) = text.split_once(':').unwrap_or((text, ""));
    let tariffs: Vec<_> =
        codes.split(',').map(|code| Tariff { gln: gln.to_owned(), code: code.trim().to_owned() }).collect();
    let is_gln = gln.len() == GLN_DIGITS && gln.bytes().all(|digit| digit.is_ascii_digit());
    if !is_gln || tariffs.iter().any(|tariff| tariff.code.is_empty()) {
        return Err("write the owner's GLN of 13 digits and the tariffs' codes, e.g. 5790000705689:DT_C_01".to_owned());
    }
    Ok(tariffs)
}

/// Builds the request for all periods of these tariffs. A `start` filter would omit the current period, which began
/// earlier.
pub(super) fn request(base: &Url, tariffs: &[Tariff]) -> Request {
    let glns: BTreeSet<_> = tariffs.iter().map(|tariff| &tariff.gln).collect();
    let codes: BTreeSet<_> = tariffs.iter().map(|tariff| &tariff.code).collect();
    let filter = json!({ "GLN_Number": glns, "ChargeType": [PER_KWH], "ChargeTypeCode": codes }).to_string();
    Request::new(base, &format!("dataset/{TARIFFS}"), &[("filter", &filter), ("limit", "0")])
}

/// The periods of the `wanted` tariffs. Fails if one of them has none.
pub(super) fn periods(body: &str, wanted: &[Tariff]) -> Result<Vec<TariffPeriod>, Refusal> {
    let mut periods = Vec::new();
    for record in records::<Record>(body)? {
        let tariff = Tariff { gln: record.gln, code: record.charge_type_code };
        let price = |number: usize| record.columns.get(&format!("Price{number}"))?.as_f64();
        let is_wanted = wanted.contains(&tariff) && record.charge_type.is_none_or(|named| named == PER_KWH);
        if is_wanted && let Some(first) = price(1) {
            periods.push(TariffPeriod {
                tariff,
                from_s: danish_time_s(&record.valid_from)?,
                until_s: record.valid_to.as_deref().map(danish_time_s).transpose()?,
                hourly: std::array::from_fn(|hour| price(hour + 1).unwrap_or(first)),
            });
        }
    }
    match wanted.iter().find(|tariff| !periods.iter().any(|period| period.tariff == **tariff)) {
        Some(missing) => Err(format!("the answer has no tariff {missing}: check --tariff")),
        None => Ok(periods),
    }
}

fn danish_time_s(text: &str) -> Result<i64, Refusal> {
    let time = text.parse::<DateTime>().map_err(|error| format!("{} is not a time: {error}", quoted(text)))?;
    // An open end may be written as the year 9999, which no timestamp reaches.
    Ok(time.to_zoned_datetime(market_zone()).map_or(i64::MAX, |time| time.timestamp().as_second()))
}

impl Tariff {
    /// Returns the tariff at `time_s` in EUR/MWh. If periods overlap, the one that began last wins.
    pub(super) fn price(&self, periods: &[TariffPeriod], time_s: i64) -> Option<f64> {
        let holds = |period: &&TariffPeriod| {
            period.tariff == *self && (period.from_s..period.until_s.unwrap_or(i64::MAX)).contains(&time_s)
        };
        let period = periods.iter().filter(holds).max_by_key(|period| period.from_s)?;
        let hour = timestamp(time_s).to_zoned_datetime(market_zone()).hour().unsigned_abs();
        Some(period.hourly[usize::from(hour)] * KWH_PER_MWH / DKK_PER_EUR)
    }
}

impl fmt::Display for Tariff {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.gln, self.code)
    }
}
