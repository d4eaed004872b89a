//! Shares what a transformer can carry: first the load that nobody controls, then heat pumps, cars, and batteries.
//!
//! The service `charging` applies its limit a minute later. So what is taken from cars goes to others only then.

use prost::Message;

use super::{Battery, HOLD, POWER, RECENT_S, SOLAR, Site, WIND};
use crate::service::{Device, District};
use crate::value::Value;

/// Share of the rating that is given out. The rest is for what changes within a minute.
const USED: f64 = 0.9;
/// Devices report at different seconds, so the highest of so many minutes counts.
const MINUTES: usize = 3;
/// The highest uncontrolled load is forgotten by this share a minute: half of it in a week.
const FORGOTTEN: f64 = 7e-5;
/// Power that stays free for one more car, and share of its rating by which a heat pump may rise in a minute.
const NEXT_CAR_KW: f64 = 11.0;
const HEAT_PUMP_RISE: f64 = 0.2;
const CARS_LIMIT: &str = "transformerLimit";

#[derive(Clone, PartialEq, Message)]
pub(super) struct Guard {
    /// The uncontrolled load of the last minutes.
    #[prost(double, repeated, tag = "1")]
    bases_kw: Vec<f64>,
    #[prost(double, tag = "2")]
    base_max_kw: f64,
}

struct HeatPump<'a> {
    building: Device<'a>,
    power_kw: f64,
    rating_kw: f64,
    wanted_kw: f64,
}

impl Guard {
    /// `load_kw` is that of the district without its batteries.
    pub(super) fn share(
        &mut self,
        district: &mut District<'_, Site>,
        transformer: Device<'_>,
        load_kw: Option<f64>,
        batteries: &mut [Battery<'_>],
    ) {
        let Some(limit_kw) = transformer.number("powerRating").map(|rating_kw| USED * rating_kw) else {
            return district.fall_back(transformer, "is not guarded, since its rating is unknown");
        };
        let (heat_pumps, charging) = (heat_pumps(district), district.twin("charging"));
        let heat_kw = |of: fn(&HeatPump<'_>) -> f64| heat_pumps.iter().map(of).sum::<f64>();
        let cars = district.devices("ev_charger").filter_map(|it| district.recent(it, "powerActiveImport", RECENT_S));
        let cars_kw = cars.sum::<f64>() / 1e3;
        if load_kw.is_none() {
            district.fall_back(transformer, "is silent, so the highest load of the last days is assumed");
        }
        let free_kw = limit_kw - self.base_kw(load_kw.map(|load_kw| load_kw - cars_kw - heat_kw(|pump| pump.power_kw)));

        let cars_wanted_kw = cars_kw + charging.map_or(0.0, |_| NEXT_CAR_KW);
        let lacking_kw = heat_kw(|pump| pump.wanted_kw) + cars_wanted_kw - free_kw;
        let room_kw =
            free_kw + move_batteries(batteries, lacking_kw..=load_kw.unwrap_or(0.0) + limit_kw, |_| f64::INFINITY);
        // Where there is plenty, heat pumps are not limited at all.
        let is_plenty = heat_kw(|pump| pump.rating_kw) + 2.0 * cars_wanted_kw <= room_kw;
        let heat_of: fn(&HeatPump<'_>) -> f64 = if is_plenty { |pump| pump.rating_kw } else { |pump| pump.wanted_kw };
        let mut promised_kw = cars_kw;
        if let Some(charging) = charging {
            promised_kw = district.wished(charging, CARS_LIMIT).map_or(cars_kw, |limit_kw| limit_kw.max(cars_kw));
            district.wish_for(
                charging,
                CARS_LIMIT,
                &Value::Number((room_kw - heat_kw(heat_of)).max(0.0).floor()),
                HOLD,
            );
        }
        let lacking_kw = heat_kw(heat_of) + promised_kw - free_kw;
        let given_kw = move_batteries(batteries, lacking_kw..=f64::INFINITY, |it| it.wanted_kw.max(it.power_kw));
        let mut left_kw = free_kw + given_kw - promised_kw;
        // Nothing that runs is stopped for power that cars are promised and do not take.
        left_kw = left_kw.max(heat_kw(|pump| pump.power_kw).min(free_kw + given_kw - cars_kw));
        for pump in &heat_pumps {
            let percent = (20.0 * heat_of(pump).min(left_kw).max(0.0) / pump.rating_kw).round() * 5.0;
            left_kw -= percent / 100.0 * pump.rating_kw;
            district.wish_for(pump.building, "heatPumpLimit", &Value::Number(percent), HOLD);
        }
        if let Some(load_kw) = load_kw {
            curtail(district, load_kw - given_kw + limit_kw);
        }
    }

    fn base_kw(&mut self, measured_kw: Option<f64>) -> f64 {
        let Some(measured_kw) = measured_kw else { return self.base_max_kw };
        self.bases_kw.drain(..self.bases_kw.len().saturating_sub(MINUTES - 1));
        self.bases_kw.push(measured_kw);
        let lasting_kw = self.bases_kw.iter().copied().fold(measured_kw, f64::min);
        self.base_max_kw = lasting_kw.max(self.base_max_kw * (1.0 - FORGOTTEN));
        self.bases_kw.iter().copied().fold(measured_kw, f64::max)
    }
}

/// Those that the service can limit, in the coldest building first.
fn heat_pumps<'a>(district: &District<'a, Site>) -> Vec<HeatPump<'a>> {
    let heat_pump = |building: Device<'a>| {
        let power_kw = district.recent(building, "heatPumpPower", RECENT_S)?;
        let rating_kw =
            building.number("heatPumpRating").filter(|kw| *kw > 0.0 && building.held("heatPumpLimit").is_none())?;
        Some(HeatPump {
            building,
            power_kw,
            rating_kw,
            wanted_kw: rating_kw.min(power_kw + HEAT_PUMP_RISE * rating_kw),
        })
    };
    let mut all: Vec<_> = district.devices("building").filter_map(heat_pump).collect();
    let lack_k =
        |pump: &HeatPump<'_>| Some(pump.building.number("temperatureSetpoint")? - pump.building.number("temperature")?);
    all.sort_by(|one, other| lack_k(other).unwrap_or(0.0).total_cmp(&lack_k(one).unwrap_or(0.0)));
    all
}

/// Moves the sum of what the batteries give into `range`, as far as each can up to `most_kw`. Returns the sum.
fn move_batteries(
    batteries: &mut [Battery<'_>],
    range: std::ops::RangeInclusive<f64>,
    most_kw: fn(&Battery<'_>) -> f64,
) -> f64 {
    let mut sum_kw: f64 = batteries.iter().map(|battery| battery.wanted_kw).sum();
    for battery in batteries {
        let others_kw = sum_kw - battery.wanted_kw;
        battery.want((sum_kw.min(*range.end()).max(*range.start()) - others_kw).min(most_kw(battery)));
        sum_kw = others_kw + battery.wanted_kw;
    }
    sum_kw
}

/// Limits sun and wind, so that they give at most `room_kw` more than now. Each gives way by its share of the power, and
/// may rise by its share of the ratings.
fn curtail(district: &mut District<'_, Site>, room_kw: f64) {
    let plants = district.devices(SOLAR).chain(district.devices(WIND)).filter_map(|plant| {
        Some((plant, plant.number(POWER)?.max(0.0), plant.number("nominalPeakPowerGeneration").filter(|kw| *kw > 0.0)?))
    });
    let plants: Vec<_> = plants.collect();
    let (all_kw, peaks_kw) = plants.iter().fold((0.0, 0.0), |sum, (_, kw, peak_kw)| (sum.0 + kw, sum.1 + peak_kw));
    for (plant, power_kw, peak_kw) in plants {
        let share = if room_kw < 0.0 && all_kw > 0.0 { power_kw / all_kw } else { peak_kw / peaks_kw };
        let percent = if room_kw >= all_kw { 100.0 } else { (100.0 * (power_kw + share * room_kw) / peak_kw).floor() };
        district.wish_for(plant, "powerLimit", &Value::Number(percent.clamp(0.0, 100.0)), HOLD);
    }
}
