//! Requests and answers of the ENTSO-E Transparency Platform: day-ahead prices, document type A44. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use kvarter_conventions::time::{DAY_S, HOUR_S};
use kvarter_kit::printable;
use serde::Deserialize;
use url::Url;

use super::fetch::Request;
use super::series::{QUARTER_S, Series, parse_time, steps, timestamp};
use crate::observation::{Refusal, quoted};

pub(super) const ADDRESS: &str = "https://web-api.tp.entsoe.eu";
pub(super) const CREDIT: &str = "Source: ENTSO-E Transparency Platform (transparency.entsoe.eu)";

const EIC_LETTERS: usize = 16;
/// The contract type of day-ahead prices. It is needed because intraday auctions have the same document type.
const DAY_AHEAD: &str = "A01";
/// The curve type in which a position that is left out repeats the price before it.
const REPEATING_CURVE: &str = "A03";
/// Maximum length of a period, which is normally one day. The limit bounds how much data a small response can expand
/// to.
const PERIOD_LONGEST_S: i64 = 7 * DAY_S;
const REASON_BYTES: usize = 200;

/// A response: either published prices, or an acknowledgement with the reason why there are none.
#[derive(Deserialize)]
struct Document {
    #[serde(rename = "TimeSeries", default)]
    series: Vec<TimeSeries>,
    #[serde(rename = "Reason", default)]
    reasons: Vec<Reason>,
}

#[derive(Deserialize)]
struct Reason {
    text: Option<String>,
}

#[derive(Deserialize)]
struct TimeSeries {
    #[serde(rename = "in_Domain.mRID")]
    zone: Option<String>,
    #[serde(rename = "contract_MarketAgreement.type")]
    contract: Option<String>,
    /// Where a zone has several auctions, 1 is the coupled European one.
    #[serde(rename = "classificationSequence_AttributeInstanceComponent.position")]
    sequence: Option<u32>,
    #[serde(rename = "currency_Unit.name")]
    currency: String,
    #[serde(rename = "price_Measure_Unit.name")]
    unit: String,
    #[serde(rename = "curveType")]
    curve: Option<String>,
    #[serde(rename = "Period", default)]
    periods: Vec<Period>,
}

#[derive(Deserialize)]
struct Period {
    #[serde(rename = "timeInterval")]
    interval: Interval,
    resolution: String,
    #[serde(rename = "Point", default)]
    points: Vec<PricePoint>,
}

#[derive(Deserialize)]
struct Interval {
    start: String,
    end: String,
}

#[derive(Deserialize)]
struct PricePoint {
    /// The number of the interval within its period, starting at 1.
    position: i64,
    #[serde(rename = "price.amount")]
    price: f64,
}

/// The EIC code of a bidding zone.
pub(super) fn zone(area: &str) -> Option<String> {
    let is_code = area.len() == EIC_LETTERS && area.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    match area {
        "DK1" => Some("10YDK-1--------W".to_owned()),
        "DK2" => Some("10YDK-2--------M".to_owned()),
        _ => is_code.then(|| area.to_owned()),
    }
}

pub(super) fn request(base: &Url, zone: &str, token: &str, days_s: Range<i64>) -> Request {
    let written = |time_s| timestamp(time_s).strftime("%Y%m%d%H%M").to_string();
    let start = written(days_s.start);
    let end = written(days_s.end);
    let query = [
        ("documentType", "A44"),
        ("contract_MarketAgreement.type", DAY_AHEAD),
        ("in_Domain", zone),
        ("out_Domain", zone),
        ("periodStart", &start),
        ("periodEnd", &end),
        ("securityToken", token),
    ];
    Request { token: Some(token.to_owned()), ..Request::new(base, "api", &query) }
}

/// Parses the prices in EUR/MWh for each quarter hour. Where resolutions overlap, the finest wins. Fails if there are
/// no prices.
pub(super) fn prices(body: &str, zone: &str) -> Result<Series, Refusal> {
    let document: Document =
        quick_xml::de::from_str(body).map_err(|error| format!("the answer is not one of ENTSO-E: {error}"))?;
    let mut periods = Vec::new();
    for series in document.series.iter().filter(|series| series.is_day_ahead_in(zone)) {
        if series.currency != "EUR" || series.unit != "MWH" {
            let unit = quoted(&format!("{}/{}", series.currency, series.unit));
            return Err(format!("the prices are in {unit}, and only EUR/MWh is supported"));
        }
        for period in &series.periods {
            periods.push((period.step_s()?, period, series.curve.as_deref() == Some(REPEATING_CURVE)));
        }
    }
    periods.sort_by_key(|(step_s, ..)| Reverse(*step_s));
    let mut prices = Series::new();
    for (step_s, period, repeats) in periods {
        prices.extend(period.quarters(step_s, repeats)?);
    }
    if prices.is_empty() {
        let reason = document.reasons.iter().find_map(|reason| reason.text.as_deref());
        let reason = reason.map(|text| format!(" ({})", printable(text, REASON_BYTES))).unwrap_or_default();
        return Err(format!("the answer has no prices for {zone}{reason}"));
    }
    Ok(prices)
}

impl TimeSeries {
    fn is_day_ahead_in(&self, zone: &str) -> bool {
        self.zone.as_ref().is_none_or(|named| named == zone)
            && self.contract.as_ref().is_none_or(|contract| contract == DAY_AHEAD)
            && self.sequence.is_none_or(|sequence| sequence == 1)
    }
}

impl Period {
    fn step_s(&self) -> Result<i64, Refusal> {
        match self.resolution.as_str() {
            "PT15M" => Ok(QUARTER_S),
            "PT30M" => Ok(2 * QUARTER_S),
            "PT60M" | "PT1H" => Ok(HOUR_S),
            other => Err(format!("the resolution {} is not supported", quoted(other))),
        }
    }

    fn quarters(&self, step_s: i64, repeats: bool) -> Result<Series, Refusal> {
        let start_s = parse_time(&self.interval.start)?;
        let end_s = parse_time(&self.interval.end)?;
        if start_s % QUARTER_S != 0 || end_s - start_s > PERIOD_LONGEST_S {
            return Err(format!("the period from {} to {} is not a market day", timestamp(start_s), timestamp(end_s)));
        }
        let points = self.points.iter().filter(|point| point.price.is_finite());
        let by_position: BTreeMap<_, _> = points.map(|point| (point.position, point.price)).collect();
        let priced = |time_s: i64| {
            let position = (time_s - start_s) / step_s + 1;
            let earliest = if repeats { 1 } else { position };
            let (_, price) = by_position.range(earliest..=position).next_back()?;
            Some((time_s, *price))
        };
        Ok(steps(start_s, end_s, QUARTER_S).filter_map(priced).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ZONE: &str = "10YDK-1--------W";
    const START: &str = "2026-10-24T22:00Z";

    fn series(extra: &str, end: &str, resolution: &str, points: &[(u32, f64)]) -> String {
        let point = |(position, price): &(u32, f64)| {
            format!("<Point>\n <position>{position}</position>\n <price.amount>{price}</price.amount>\n</Point>")
        };
        format!(
            "<TimeSeries><mRID>1</mRID><in_Domain.mRID codingScheme=\"A01\">{ZONE}</in_Domain.mRID>\
             <currency_Unit.name>EUR</currency_Unit.name><price_Measure_Unit.name>MWH</price_Measure_Unit.name>{extra}\
             <Period><timeInterval><start>{START}</start><end>{end}</end></timeInterval>\
             <resolution>{resolution}</resolution>{}</Period></TimeSeries>",
            points.iter().map(point).collect::<String>()
        )
    }

    fn read(series: &str) -> Result<Vec<(i64, f64)>, Refusal> {
        let body = format!(
            "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<Publication_MarketDocument \
             xmlns=\"urn:iec62325.351:tc57wg16:451-3:publicationdocument:7:3\"><type>A44</type>{series}\
             </Publication_MarketDocument>"
        );
        let start_s = parse_time(START).unwrap();
        Ok(prices(&body, ZONE)?.into_iter().map(|(time_s, price)| ((time_s - start_s) / QUARTER_S, price)).collect())
    }

    #[test]
    fn an_omitted_position_repeats_the_previous_price_only_in_the_repeating_curve_type() {
        let day = |curve| series(curve, "2026-10-25T23:00Z", "PT15M", &[(1, 10.0), (3, -2.5)]);
        let repeated = read(&day("<curveType>A03</curveType>")).unwrap();
        assert_eq!(repeated[..3], [(0, 10.0), (1, 10.0), (2, -2.5)]);
        assert_eq!(repeated.last(), Some(&(99, -2.5)), "the day has 25 hours");
        assert_eq!(read(&day("<curveType>A01</curveType>")).unwrap(), [(0, 10.0), (2, -2.5)]);
    }

    #[test]
    fn the_finest_resolution_of_the_coupled_day_ahead_auction_is_used() {
        let hour = |extra, resolution, price| series(extra, "2026-10-24T23:00Z", resolution, &[(1, price)]);
        let name = "classificationSequence_AttributeInstanceComponent.position";
        let second = format!("<{name}>2</{name}>");
        let intraday = "<contract_MarketAgreement.type>A07</contract_MarketAgreement.type>";
        let all =
            [hour("", "PT15M", 1.0), hour("", "PT60M", 2.0), hour(&second, "PT15M", 3.0), hour(intraday, "PT15M", 4.0)];
        assert_eq!(read(&all.concat()).unwrap(), [(0, 1.0), (1, 2.0), (2, 2.0), (3, 2.0)]);
    }

    #[test]
    fn an_answer_without_usable_prices_is_refused_with_a_reason() {
        let hour = series("", "2026-10-24T23:00Z", "PT60M", &[(1, 5.0)]);
        for (series, expected) in [
            ("<Reason><code>999</code><text>No matching data found</text></Reason>".to_owned(), "(No matching data"),
            (hour.replace("EUR", "PLN"), "`PLN/MWH`"),
            (hour.replace(ZONE, "10YDK-2--------M"), "no prices for 10YDK-1"),
            (hour.replace("2026-10-24T23", "2126-10-24T23"), "is not a market day"),
            (hour.replace("</Period></TimeSeries>", ""), "is not one of ENTSO-E"),
        ] {
            let refusal = read(&series).unwrap_err();
            assert!(refusal.contains(expected), "{refusal}");
        }
    }

    #[test]
    fn the_request_has_its_times_in_utc() {
        let start_s = parse_time(START).unwrap();
        let request = request(&"http://localhost".parse().unwrap(), ZONE, "t", start_s..start_s + DAY_S);
        assert!(request.url.as_str().ends_with("&periodStart=202610242200&periodEnd=202610252200&securityToken=t"));
    }
}
