//! The devices of a district's networks for heat, drinking water and storm water. `city::utilities` has their state.
use kvarter_conventions::time::as_f64::HOUR_S;

use super::{Site, rounded};
use crate::city::utilities::heat::{HeatNetwork, SOURCES};
use crate::city::utilities::water::{self, MAINS};
use crate::signal::{Signal, Value};

const BAR_M: f64 = 10.197;

pub(super) fn heat_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let network = site.city.utilities.heat.get(&site.district().0)?;
    let source = site.ordinal as usize % SOURCES.len();
    Some(rounded(match signal {
        Signal::HeatPlantSupplyTemperature => network.supply_c(),
        Signal::HeatPlantReturnTemperature => network.return_c,
        Signal::HeatPlantFlow => network.flow_m3_h,
        Signal::HeatPlantFlowMax => network.flow_max_m3_h(),
        Signal::HeatPlantPower => network.sources_kw.iter().sum(),
        Signal::HeatPlantSupplySetpoint => HeatNetwork::setpoint_c(site),
        Signal::HeatSourcePower => network.sources_kw[source],
        Signal::HeatSourceAvailablePower => SOURCES[source].available * network.mean_kw,
        Signal::HeatSourceTemperatureMax => SOURCES[source].temperature_max_c,
        Signal::HeatSourceCost => SOURCES[source].cost_eur_mwh,
        Signal::HeatSourcePowerSetpoint => site.wanted_number(signal).unwrap_or(network.sources_kw[source]),
        _ => return None,
    }))
}

pub(super) fn water_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let tank = *site.city.utilities.tanks.get(&site.district().0)?;
    // The first gauge measures the inflow, the others the pressure at the ends.
    let (main, node) = (site.ordinal % MAINS + 1, [1, 4, 5, 6, 7][site.ordinal as usize % 5]);
    Some(rounded(match signal {
        Signal::WaterTankLevel => tank.percent,
        Signal::WaterTankCapacity => water::TANK_M3,
        Signal::WaterTankLevelMin => site.wanted_number(signal).unwrap_or(water::LEVEL_MIN),
        Signal::WaterTankLevelMax => site.wanted_number(signal).unwrap_or(99.0),
        Signal::WaterPumpRunning => return Some(Value::Boolean(tank.is_pumping(site))),
        Signal::WaterPumpFlow => water::PUMP_M3_H * f64::from(tank.is_pumping(site)),
        Signal::WaterPumpActivePower => water::PUMP_KW * f64::from(tank.is_pumping(site)),
        Signal::WaterPumpEnergyConsumed => tank.energies_kwh[site.ordinal as usize % 2],
        Signal::WaterPipeStartNode => f64::from(main / 2),
        Signal::WaterPipeEndNode => f64::from(main),
        Signal::WaterPipeLength => water::MAIN_M,
        Signal::WaterPipeDiameter => water::MAIN_MM,
        Signal::WaterPipeRoughness => water::ROUGHNESS,
        Signal::WaterPipeUsualFlow => water::USE_M3_H * water::share(main),
        Signal::WaterPipeValve => return signal.choice("shutOff"),
        Signal::WaterGaugeNode => f64::from(node),
        Signal::WaterGaugeInflow if node == 1 => water::flow_m3_h(site, 1) * site.noise(signal).around_one(0.02),
        Signal::WaterGaugePressure if node > 1 => {
            (water::head_m(site, tank, node) + 0.05 * site.noise(signal).bell()) / BAR_M
        }
        _ => return None,
    }))
}

pub(super) fn basin_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let (basins, index) = (site.city.utilities.basins.get(&site.district().0)?, site.ordinal as usize % 2);
    Some(rounded(match signal {
        Signal::BasinVolume => basins.volumes_m3[index],
        Signal::BasinOutflow => basins.outflows_m3_s[index] * HOUR_S,
        Signal::BasinOpening => site.wanted_number(signal).unwrap_or(100.0),
        Signal::BasinCapacity => water::BASIN_M3,
        Signal::BasinOutflowMax => 250.0,
        Signal::BasinCatchmentArea => water::CATCHMENT_M2,
        // The upper one is a pond.
        Signal::BasinRetainedVolume => [0.3, 0.0][index] * water::BASIN_M3,
        _ => return None,
    }))
}
