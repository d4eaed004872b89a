//! The safety limits of a simulated town, which services need as settings before they steer.
use kvarter_api::v1::Value;

use crate::city::utilities::heat::PROMISED_C;
use crate::city::utilities::water::LEVEL_MIN;

/// The required settings of a kind of service, with their values in a simulated town.
pub fn limits_of(service: &str) -> Vec<(&'static str, Value)> {
    match service {
        "charging" => vec![("connectionLimit", 100.0.into())],
        "district_heating" => vec![("customerTemperature", PROMISED_C.into()), ("supplyTemperatureMax", 95.0.into())],
        "flood" => vec![("whenFull", "release".into()), ("unlimitedOutflow", true.into())],
        "water_supply" => vec![("levelMin", LEVEL_MIN.into()), ("pressureMin", 2.0.into()), ("pumpsMax", 2_i64.into())],
        _ => Vec::new(),
    }
}
