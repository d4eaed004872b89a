//! Tests of the weather from answers as MET Norway and DMI document them.

use kvarter_conventions::time::HOUR_S;
use serde_json::json;

use super::*;
use crate::provider::prices::tests::{at, values};

pub(in crate::provider) fn weather(institute: Institute) -> Weather {
    let place = Point { latitude: 56.15, longitude: 10.2 };
    Weather { institute, base: "http://localhost".parse().unwrap(), place }
}

/// An answer in which each hour is 3 K warmer and has 1 mm more rain, and the wind turns through north.
pub(in crate::provider) fn met_answer(first: &str, hours: i32) -> String {
    let step = |hour: i32| {
        let details = json!({
            "air_temperature": 3 * hour, "relative_humidity": 80.0, "wind_from_direction": (350 + 40 * hour) % 360
        });
        let data = json!({
            "instant": { "details": details }, "next_1_hours": { "details": { "precipitation_amount": hour } }
        });
        json!({ "time": timestamp(at(first) + i64::from(hour) * HOUR_S).to_string(), "data": data })
    };
    json!({ "type": "Feature", "properties": { "timeseries": (0..hours).map(step).collect::<Vec<_>>() } }).to_string()
}

#[test]
fn values_between_two_hours_are_interpolated_and_rain_is_that_of_the_next_six() {
    let met = weather(Institute::Met);
    let (known, _) = met.recorded(&met_answer("2026-06-01T10:00", 8)).unwrap();
    let expected =
        json!({ "temperature": 1.5, "relativeHumidity": 0.8, "windDirection": 10.0, "precipitationForecast": 18.0 });
    assert_eq!(values(&met, &known, "2026-06-01T10:39"), expected);
    assert_eq!(met.lacks(&known, at("2026-06-01T12:00")), [""; 0]);
    let lacks = met.lacks(&known, at("2026-06-01T12:10"));
    assert_eq!(lacks, ["the forecast gives no precipitationForecast for this time"], "a part of the sum is no sum");
}

#[test]
fn a_forecast_is_used_for_twelve_hours() {
    let met = weather(Institute::Met);
    let (known, _) = met.recorded(&met_answer("2026-06-01T00:00", 48)).unwrap();
    assert_eq!(values(&met, &known, "2026-06-01T11:59")["temperature"], 35.5);
    assert_eq!(values(&met, &known, "2026-06-01T12:00"), json!({}));
    assert!(met.lacks(&known, at("2026-06-01T12:00"))[0].contains("more than 12 hours old"));
}

#[test]
fn an_empty_answer_or_one_that_begins_with_the_next_hour_leaves_no_gap() {
    let met = weather(Institute::Met);
    let (mut known, _) = met.recorded(&met_answer("2026-06-01T09:00", 12)).unwrap();
    let empty = met.read(Institute::Met, &met_answer("2026-06-01T11:00", 0), &mut known);
    assert_eq!(empty.unwrap_err(), "the answer has no forecast");
    met.read(Institute::Met, &met_answer("2026-06-01T11:00", 12), &mut known).unwrap();
    assert_eq!(values(&met, &known, "2026-06-01T10:50")["temperature"], 0.5);
}

#[test]
fn the_units_and_running_sums_of_dmi_are_converted() {
    let feature = |hour: i32| {
        json!({ "type": "Feature", "properties": {
            "step": format!("2026-06-01T{hour:02}:00:00.000Z"),
            "temperature-2m": 283.15,
            "pressure-sealevel": 101_320.0,
            "wind-speed-10m": null,
            "total-precipitation": 0.5 * f64::from(hour),
            "global-radiation-flux": 720_000 * hour,
        }})
    };
    let dmi = weather(Institute::Dmi);
    let answer = json!({ "features": (0..12).rev().map(feature).collect::<Vec<_>>() });
    let (known, first_s) = dmi.recorded(&answer.to_string()).unwrap();
    let expected = json!({
        "temperature": 10.0, "atmosphericPressure": 1_013.2, "solarRadiation": 200.0, "precipitationForecast": 3.0
    });
    assert_eq!(values(&dmi, &known, "2026-06-01T04:20"), expected);
    assert!(dmi.request(Institute::Dmi, first_s).url.as_str().contains("coords=POINT%2810.2%2056.15%29"));
}

#[test]
fn a_partial_answer_or_an_older_run_does_not_replace_a_forecast() {
    let met = weather(Institute::Met);
    let (mut known, _) = met.recorded(&met_answer("2026-06-01T09:00", 48)).unwrap();
    let before = values(&met, &known, "2026-06-01T11:30");
    let answers = [
        (met_answer("2026-06-01T11:00", 1), "less complete"),
        (met_answer("2026-06-01T11:00", 48).replace("precipitation_amount", "other"), "less complete"),
        (met_answer("2026-06-01T06:00", 48), "older"),
        (met_answer("2026-05-30T06:00", 48), "older"),
    ];
    for (answer, fault) in answers {
        assert!(met.read(Institute::Met, &answer, &mut known).unwrap_err().contains(fault));
        assert_eq!(values(&met, &known, "2026-06-01T11:30"), before);
    }
    met.read(Institute::Met, &met_answer("2026-06-01T21:00", 1), &mut known).unwrap();
    assert_eq!(values(&met, &known, "2026-06-01T21:00")["temperature"], 0.0, "a part is better than nothing");
}

#[test]
fn an_answer_of_dmi_for_a_distant_cell_is_refused() {
    let answer = |longitude: f64, latitude: f64| {
        let geometry = json!({ "type": "Point", "coordinates": [longitude, latitude] });
        let properties = json!({ "step": "2026-06-01T00:00:00Z", "temperature-2m": 283.15 });
        json!({ "features": [{ "geometry": geometry, "properties": properties }] }).to_string()
    };
    let dmi = weather(Institute::Dmi);
    let read = |answer: String| dmi.read(Institute::Dmi, &answer, &mut Forecast::default());
    assert_eq!(read(answer(10.35, 56.15)), Ok(()));
    assert!(read(answer(10.2, 56.25)).unwrap_err().contains("for 56.25,10.20, more than 10 km away"));
    let without_place = Weather { place: Point::default(), ..dmi };
    assert_eq!(without_place.recorded(&answer(10.2, 56.25)).unwrap().1, at("2026-06-01T00:00"));
}
