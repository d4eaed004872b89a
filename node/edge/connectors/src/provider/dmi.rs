//! The request and the answer of DMI's forecast model HARMONIE DINI, through its EDR interface. Pure.

use kvarter_api::v1::Point;
use kvarter_conventions::time::HOUR_S;
use kvarter_records::kinds::weather;
use serde_json::Value as Json;
use url::Url;

use super::fetch::Request;
use super::series::{Series, parse_time, rounded};
use super::weather::Forecast;
use crate::observation::Refusal;

pub(super) const ADDRESS: &str = "https://opendataapi.dmi.dk";
pub(super) const CREDIT: &str = "Based on data from DMI (www.dmi.dk), CC BY 4.0";

/// For each instantaneous value: DMI's name for it, the attribute, and the factor and offset that convert it to the
/// attribute's unit.
const INSTANTS: [(&str, &str, f64, f64); 6] = [
    ("temperature-2m", weather::TEMPERATURE.key.name, 1.0, -273.15),
    ("relative-humidity-2m", weather::RELATIVE_HUMIDITY.key.name, 0.01, 0.0),
    ("pressure-sealevel", weather::ATMOSPHERIC_PRESSURE.key.name, 0.01, 0.0),
    ("wind-speed-10m", weather::WIND_SPEED.key.name, 1.0, 0.0),
    ("wind-dir-10m", weather::WIND_DIRECTION.key.name, 1.0, 0.0),
    ("gust-wind-speed-10m", weather::GUST_SPEED.key.name, 1.0, 0.0),
];
/// The parameter for precipitation, accumulated in millimetres since the start of the model run.
const PRECIPITATION: &str = "total-precipitation";
/// The parameter for solar radiation, accumulated in J/m² since the start of the model run.
const RADIATION: &str = "global-radiation-flux";
/// Maximum distance between the location and the cell that DMI returns. Cells are 2 km wide, but for a location outside
/// the model's area, DMI returns the closest one.
const CELL_DISTANCE_KM: f64 = 10.0;
/// Length of one degree of latitude.
const DEGREE_KM: f64 = 111.2;

/// Builds the request for the whole of DMI's latest forecast, so that the first time in the response shows how old the
/// forecast is.
pub(super) fn request(base: &Url, place: Point) -> Request {
    let point = format!("POINT({} {})", place.longitude, place.latitude);
    let names: Vec<_> = INSTANTS.iter().map(|(name, ..)| *name).chain([PRECIPITATION, RADIATION]).collect();
    let names = names.join(",");
    let query = [("coords", point.as_str()), ("crs", "crs84"), ("f", "GeoJSON"), ("parameter-name", &names)];
    Request::new(base, "v1/forecastedr/collections/harmonie_dini_sf/position", &query)
}

/// Parses a response. Fails if it is for a cell that is far from `place`.
pub(super) fn forecast(body: &str, place: Option<Point>) -> Result<Forecast, Refusal> {
    let unreadable = |cause: String| format!("the answer is not one of DMI: {cause}");
    let answer: Json = serde_json::from_str(body).map_err(|error| unreadable(error.to_string()))?;
    let mut forecast = Forecast::default();
    let mut precipitation_sums = Series::new();
    let mut radiation_sums = Series::new();
    for feature in answer["features"].as_array().ok_or_else(|| unreadable("it has no `features`".to_owned()))? {
        if let Some(place) = place {
            check_cell(&feature["geometry"]["coordinates"], place)?;
        }
        let step = &feature["properties"];
        let time_s = parse_time(step["step"].as_str().unwrap_or(""))?;
        for (name, attribute, factor, offset) in INSTANTS {
            if let Some(value) = step[name].as_f64() {
                forecast.insert(attribute, time_s, value * factor + offset);
            }
        }
        precipitation_sums.extend(step[PRECIPITATION].as_f64().map(|sum| (time_s, sum)));
        radiation_sums.extend(step[RADIATION].as_f64().map(|sum| (time_s, sum)));
    }
    forecast.precipitation = hourly(&precipitation_sums, 1.0);
    forecast.radiation = hourly(&radiation_sums, 1.0 / HOUR_S as f64);
    Ok(forecast)
}

fn check_cell(coordinates: &Json, place: Point) -> Result<(), Refusal> {
    let (Some(longitude), Some(latitude)) = (coordinates[0].as_f64(), coordinates[1].as_f64()) else { return Ok(()) };
    let north_km = (latitude - place.latitude) * DEGREE_KM;
    let east_km = (longitude - place.longitude) * DEGREE_KM * place.latitude.to_radians().cos();
    if north_km.hypot(east_km) <= CELL_DISTANCE_KM {
        return Ok(());
    }
    Err(format!(
        "DMI's closest forecast is for {latitude:.2},{longitude:.2}, more than {CELL_DISTANCE_KM} km away: \
         check that --at is LAT,LON, or use --provider met"
    ))
}

/// Converts a cumulative total to hourly amounts, multiplied by `factor`. Amounts are clamped at 0, because rounding in
/// the weather model can make the total fall slightly.
fn hourly(sums: &Series, factor: f64) -> Series {
    let added = |(time_s, sum): (&i64, &f64)| {
        let amount = sums.get(&(time_s + HOUR_S))? - sum;
        Some((*time_s, rounded(amount.max(0.0) * factor, 4)))
    };
    sums.iter().filter_map(added).collect()
}
