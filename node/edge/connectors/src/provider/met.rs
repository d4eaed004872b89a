//! The request and the answer of MET Norway's Locationforecast 2.0. Pure.

use kvarter_api::v1::Point;
use kvarter_records::kinds::weather;
use serde_json::Value as Json;
use url::Url;

use super::fetch::Request;
use super::series::parse_time;
use super::weather::Forecast;
use crate::observation::Refusal;

pub(super) const ADDRESS: &str = "https://api.met.no";
pub(super) const CREDIT: &str = "Based on data from MET Norway (api.met.no), CC BY 4.0";

/// For each instantaneous value: MET Norway's name for it, the attribute, and the factor that converts it to the
/// attribute's unit.
const INSTANTS: [(&str, &str, f64); 6] = [
    ("air_temperature", weather::TEMPERATURE.key.name, 1.0),
    ("relative_humidity", weather::RELATIVE_HUMIDITY.key.name, 0.01),
    ("air_pressure_at_sea_level", weather::ATMOSPHERIC_PRESSURE.key.name, 1.0),
    ("wind_speed", weather::WIND_SPEED.key.name, 1.0),
    ("wind_from_direction", weather::WIND_DIRECTION.key.name, 1.0),
    ("wind_speed_of_gust", weather::GUST_SPEED.key.name, 1.0),
];

pub(super) fn request(base: &Url, place: Point) -> Request {
    let latitude = place.latitude.to_string();
    let longitude = place.longitude.to_string();
    // Use the `complete` product, because `compact` has no wind gusts.
    let path = "weatherapi/locationforecast/2.0/complete";
    Request { is_conditional: true, ..Request::new(base, path, &[("lat", &latitude), ("lon", &longitude)]) }
}

pub(super) fn forecast(body: &str) -> Result<Forecast, Refusal> {
    let unreadable = |cause: String| format!("the answer is not one of MET Norway: {cause}");
    let answer: Json = serde_json::from_str(body).map_err(|error| unreadable(error.to_string()))?;
    let steps = answer["properties"]["timeseries"].as_array();
    let mut forecast = Forecast::default();
    for step in steps.ok_or_else(|| unreadable("it has no `properties.timeseries`".to_owned()))? {
        let time_s = parse_time(step["time"].as_str().unwrap_or(""))?;
        for (name, attribute, factor) in INSTANTS {
            if let Some(value) = step["data"]["instant"]["details"][name].as_f64() {
                forecast.insert(attribute, time_s, value * factor);
            }
        }
        if let Some(millimetres) = step["data"]["next_1_hours"]["details"]["precipitation_amount"].as_f64() {
            forecast.precipitation.insert(time_s, millimetres);
        }
    }
    Ok(forecast)
}
