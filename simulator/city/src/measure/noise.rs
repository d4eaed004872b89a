//! The noise of sensors whose true value can rest for hours. Without it, a healthy sensor would look frozen.
//!
//! Other sensors have their noise where their value is computed. All sizes are assumed.
use super::Site;
use crate::signal::{Signal, Value};

/// Standard deviations: of a level in percentage points, of a temperature in kelvin, of CO2 in ppm.
const LEVEL_POINTS: f64 = 0.05;
const TEMPERATURE_K: f64 = 0.1;
const CO2_PPM: f64 = 3.0;
/// Of a flow or a power, as a share of it. So what stands still reads exactly zero, as meters suppress low values.
const METER_SHARE: f64 = 0.003;

pub(super) fn with_noise(site: &Site<'_>, signal: Signal, value: Value) -> Value {
    let Some(number) = value.number() else { return value };
    let deviation = match signal {
        Signal::WaterTankLevel => LEVEL_POINTS,
        Signal::HeatPlantSupplyTemperature | Signal::HeatPlantReturnTemperature | Signal::BatteryTemperature => {
            TEMPERATURE_K
        }
        Signal::BuildingCo2 => CO2_PPM,
        Signal::WaterPumpFlow
        | Signal::WaterPumpActivePower
        | Signal::PumpFlow
        | Signal::PumpActivePower
        | Signal::BasinVolume
        | Signal::BasinOutflow
        | Signal::HeatPlantFlow
        | Signal::HeatPlantPower
        | Signal::HeatSourcePower
        | Signal::BuildingHeatPumpPower
        | Signal::TransformerActivePower
        | Signal::EvChargerPowerActiveImport
        | Signal::BatteryActivePower
        | Signal::SolarActivePower
        | Signal::WindTurbineActivePower => METER_SHARE * number.abs(),
        _ => return value,
    };
    value.changed(signal, |number| number + deviation * site.noise(signal).bell())
}
