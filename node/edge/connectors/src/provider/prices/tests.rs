//! Tests of prices from answers as Energi Data Service documents them.

use kvarter_conventions::time::HOUR_S;
use serde_json::{Value as Json, json};

use super::*;
use crate::provider::series::parse_time;

pub(in crate::provider) fn at(time: &str) -> i64 {
    parse_time(time).unwrap()
}

pub(in crate::provider) fn energinet(tariffs: &[&str]) -> Prices {
    Prices {
        publisher: Publisher::Energinet,
        base: "http://localhost".parse().unwrap(),
        area: "DK1".to_owned(),
        tariffs: tariffs.iter().flat_map(|text| tariff::parse(text).unwrap()).collect(),
        token: String::new(),
    }
}

fn written(time_s: i64) -> String {
    timestamp(time_s).strftime("%Y-%m-%dT%H:%M:%S").to_string()
}

/// Builds a response in which `price` gives DK1's price for each quarter hour from its index. DK2 always costs 999.
pub(in crate::provider) fn day_ahead(first: &str, end: &str, price: impl Fn(u32) -> Option<f64>) -> String {
    let records = steps(at(first), at(end), QUARTER_S).zip(0..).flat_map(|(time_s, number)| {
        let record = |area, price| json!({ "TimeUTC": written(time_s), "PriceArea": area, "DayAheadPriceEUR": price });
        [record("DK1", price(number)), record("DK2", Some(999.0))]
    });
    json!({ "dataset": "DayAheadPrices", "records": records.collect::<Vec<_>>() }).to_string()
}

/// Builds a CO2 response that starts at 100 g/kWh and rises by 1 every five minutes.
pub(in crate::provider) fn co2(first: &str, end: &str) -> String {
    let record = |(time_s, grams)| json!({ "Minutes5UTC": written(time_s), "PriceArea": "DK1", "CO2Emission": grams });
    json!({ "records": steps(at(first), at(end), 300).zip(100..).map(record).collect::<Vec<_>>() }).to_string()
}

fn tariff_record(gln: &str, code: &str, from: &str, to: Option<&str>, euros: &[(u32, f64)]) -> Json {
    let mut record = json!({
        "GLN_Number": gln, "ChargeType": "D03", "ChargeTypeCode": code, "ValidFrom": from, "ValidTo": to, "Price2": null
    });
    for (number, euros) in euros {
        record[format!("Price{number}")] = json!(euros * 0.007_460_38);
    }
    record
}

/// The values at `now` as a JSON object.
pub(in crate::provider) fn values<P: Provider>(provider: &P, known: &P::Known, now: &str) -> Json {
    provider.fields(known, at(now)).into_iter().map(|field| (field.name, field.value.unwrap())).collect()
}

#[test]
fn the_price_is_that_of_the_quarter_and_coming_prices_are_the_means_of_later_hours() {
    let prices = energinet(&[]);
    let answers = day_ahead("2026-06-01T10:00", "2026-06-01T13:00", |number| Some(f64::from(number) - 2.0))
        + &co2("2026-06-01T10:00", "2026-06-01T11:00");
    let (known, first_s) = prices.recorded(&answers).unwrap();
    assert_eq!(first_s, at("2026-06-01T10:00"));
    let row = |number: i32| [json!(first_s + 900 * i64::from(number)), json!(f64::from(number) - 2.0), json!(0.0)];
    let quarters: Vec<Json> = (0..12).flat_map(row).collect();
    let expected = [
        field_at("price", -1.0, at("2026-06-01T10:15")),
        field_at("comingPrices", [3.5, 7.5], at("2026-06-01T10:00")),
        field_at("quarterPrices", quarters.clone(), at("2026-06-01T10:00")),
        field_at("co2Intensity", 104.0, at("2026-06-01T10:15")),
    ];
    assert_eq!(prices.fields(&known, at("2026-06-01T10:29:59")), expected);
    let last = json!({ "price": 9.0, "comingPrices": [], "quarterPrices": quarters[24..] });
    assert_eq!(values(&prices, &known, "2026-06-01T12:59"), last);
    assert_eq!(values(&prices, &known, "2026-06-01T13:00"), json!({}), "an old price is not repeated");
}

#[test]
fn a_gap_ends_the_coming_prices_until_a_later_answer_fills_it() {
    let prices = energinet(&[]);
    let gapped = day_ahead("2026-06-01T10:00", "2026-06-01T14:00", |number| (number != 9).then_some(5.0));
    let (mut known, now_s) = prices.recorded(&gapped).unwrap();
    assert_eq!(prices.coming_prices(&known, now_s), [5.0]);
    assert_eq!(prices.lacks(&known, now_s)[0], "the prices from 2026-06-01T12:15:00Z on are overdue");
    assert_eq!(prices.next_call_s(Dataset::DayAhead, &known, now_s), now_s + 600);
    let empty = prices.read(Dataset::DayAhead, r#"{"total":0,"records":[]}"#, &mut known);
    assert_eq!(empty.unwrap_err(), "the answer has no values for DK1");
    let rest = day_ahead("2026-06-01T12:15", "2026-06-01T12:30", |_| Some(9.0));
    prices.read(Dataset::DayAhead, &rest, &mut known).unwrap();
    assert_eq!(prices.coming_prices(&known, now_s), [5.0, 6.0, 5.0]);
}

#[test]
fn days_of_23_and_25_hours_are_complete_with_that_many_prices() {
    let prices = energinet(&[]);
    for (now, end, hours, next_call, dates) in [
        ("2026-03-28T12:00", "2026-03-29T22:00", 10 + 23, "2026-03-29T11:00", "start=2026-03-28&end=2026-03-30"),
        ("2026-10-24T11:00", "2026-10-25T23:00", 10 + 25, "2026-10-25T12:00", "start=2026-10-24&end=2026-10-26"),
    ] {
        let (known, now_s) = prices.recorded(&day_ahead(now, end, |_| Some(-1_234.567))).unwrap();
        let coming = prices.coming_prices(&known, now_s);
        assert_eq!(coming.len(), hours);
        assert!(json!(coming).to_string().len() <= 600);
        assert!(json!(prices.quarter_prices(&known, now_s)).to_string().len() <= 3_200);
        assert_eq!(prices.next_call_s(Dataset::DayAhead, &known, now_s + HOUR_S), at(next_call));
        assert!(prices.request(Dataset::DayAhead, now_s).url.as_str().contains(dates));
    }
}

#[test]
fn tariffs_add_up_by_the_danish_clock_and_one_that_has_ended_leaves_no_price() {
    let (grid, national) = ("5790000705689", "5790000432752");
    let prices = energinet(&["5790000705689:C", "5790000432752:40000"]);
    let tariffs = json!({ "records": [
        tariff_record(grid, "C", "2026-10-01T00:00:00", Some("2026-10-25T05:00:00"), &[(1, 10.0), (3, 30.0)]),
        tariff_record(grid, "C", "2026-04-01T00:00:00", Some("2026-10-01T00:00:00"), &[(1, 500.0)]),
        tariff_record(grid, "40000", "2026-02-01T00:00:00", None, &[(1, 700.0)]),
        tariff_record(national, "40000", "2026-01-01T00:00:00", Some("9999-12-31T23:59:59"), &[(1, 1.0)]),
    ]});
    let day_ahead = day_ahead("2026-10-24T22:00", "2026-10-25T23:00", |_| Some(100.0));
    let (known, now_s) = prices.recorded(&format!("{day_ahead}\n{tariffs}")).unwrap();
    // Summer time ends on this day, so the hour from 2 to 3 o'clock and its higher tariff occur twice.
    let first = values(&prices, &known, "2026-10-24T22:00");
    assert_eq!(first["price"], 111.0);
    assert_eq!(first["comingPrices"], json!([111.0, 131.0, 131.0, 111.0, 111.0]));
    assert_eq!(first["quarterPrices"].as_array().unwrap()[..3], [json!(now_s), json!(111.0), json!(11.0)]);
    assert_eq!(values(&prices, &known, "2026-10-25T04:00"), json!({}));
    assert!(prices.lacks(&known, now_s)[0].contains("5790000705689:C is not known for 2026-10-25T04:00:00Z"));
    let mistyped = energinet(&["5790000705689:D"]).recorded(&tariffs.to_string());
    assert_eq!(mistyped.err().unwrap(), "the answer has no tariff 5790000705689:D: check --tariff");
}

#[test]
fn a_tariff_that_ends_before_the_end_of_tomorrow_is_asked_for_each_hour() {
    let prices = energinet(&["5790000705689:C"]);
    let record = tariff_record("5790000705689", "C", "2026-01-01T00:00:00", Some("2026-07-01T00:00:00"), &[(1, 10.0)]);
    let mut known = KnownPrices::default();
    prices.read(Dataset::Tariffs, &json!({ "records": [record] }).to_string(), &mut known).unwrap();
    let pause_s = |now| prices.next_call_s(Dataset::Tariffs, &known, at(now)) - at(now);
    assert_eq!(pause_s("2026-06-29T10:30"), 12 * HOUR_S);
    assert_eq!(pause_s("2026-06-30T10:30"), HOUR_S, "also before tomorrow's prices are known");
}
