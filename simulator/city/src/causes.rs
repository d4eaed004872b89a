//! The influences on the city at a moment, from cause to effect: calendar, sun, weather, price, then traffic and
//! people.
//!
//! A `Sky` is the same everywhere; `Causes` adds what a scenario changes at one place.
pub(crate) mod calendar;
pub(crate) mod price;
pub(crate) mod street;
pub(crate) mod sun;
pub(crate) mod traffic;
mod weather;

use jiff::Timestamp;

use crate::city::preset::Preset;
use crate::city::scenario::Effect;
use crate::device::Place;
use calendar::LocalTime;
use price::price;
use sun::sun_height;
use traffic::{Hours, at_hour, flow_multiplier, speed_share};
use weather::{Weather, light};

/// Lamps are on while the sine of the sun's elevation is below this, and earlier under clouds. Sensors of street lights
/// switch at 35 to 70 lux, which civil twilight reaches at about 3.5 degrees below the horizon.
const DARK_BELOW: f64 = -0.06;
const DARK_EARLIER_UNDER_CLOUD: f64 = 0.03;

/// The photocell that defines darkness switches at this, and measures up to the second value, lux. Assumed.
const PHOTOCELL_DARK_LUX: f64 = 40.0;
const PHOTOCELL_MAX_LUX: f64 = 10_000.0;

/// People outdoors and in public places, by local hour; the mean over a week is about one. Assumed, without data.
const PEOPLE_ON_WORKDAYS: Hours = [
    0.15, 0.08, 0.06, 0.06, 0.1, 0.3, 0.8, 1.5, 1.7, 1.3, 1.3, 1.5, 1.8, 1.6, 1.6, 1.9, 2.1, 1.9, 1.5, 1.2, 0.9, 0.7,
    0.45, 0.25,
];
const PEOPLE_ON_FREE_DAYS: Hours = [
    0.5, 0.4, 0.3, 0.2, 0.12, 0.12, 0.2, 0.35, 0.6, 1.0, 1.5, 1.9, 2.1, 2.2, 2.1, 1.9, 1.7, 1.5, 1.3, 1.2, 1.1, 1.0,
    0.9, 0.7,
];

/// The influences that are the same over the whole city.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sky {
    pub(crate) local: LocalTime,
    /// Sine of the sun's elevation.
    pub(crate) sun: f64,
    pub(crate) weather: Weather,
    /// EUR/MWh.
    pub(crate) price: f64,
}

impl Sky {
    pub(crate) fn at(seed: u64, centre: Place, moment: Timestamp) -> Self {
        let local = LocalTime::of(moment);
        let sun = sun_height(moment, centre);
        let weather = Weather::at(seed, moment, &local, sun);
        Self { local, sun, weather, price: price(seed, moment, &local, &weather) }
    }

    /// Whether it would be dark if the sky were overcast.
    pub(crate) fn may_be_dark(&self) -> bool {
        self.sun < DARK_BELOW + DARK_EARLIER_UNDER_CLOUD
    }
}

/// Lamps are on while the sine of the sun's elevation is below this.
pub(crate) fn dark_below(weather: &Weather) -> f64 {
    DARK_BELOW + DARK_EARLIER_UNDER_CLOUD * weather.cloud
}

/// EUR/MWh at a moment in the city of `seed`, on the market of western Denmark.
pub fn electricity_price(seed: u64, moment: Timestamp) -> f64 {
    Sky::at(seed, Preset::Aarhus.centre(), moment).price
}

/// The influences at one place of the city.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Causes {
    pub(crate) local: LocalTime,
    pub(crate) sun: f64,
    pub(crate) weather: Weather,
    pub(crate) price: f64,
    /// Vehicles as a multiple of a road's mean.
    pub(crate) flow: f64,
    /// Mean speed as a share of the free flow.
    pub(crate) speed_share: f64,
    /// People as a multiple of the mean.
    pub(crate) people: f64,
    pub(crate) is_dark: bool,
    /// Whether the grid supplies the place.
    pub(crate) has_power: bool,
}

impl Causes {
    pub(crate) fn of(sky: &Sky, effect: &Effect) -> Self {
        let mut weather = sky.weather;
        weather.temperature += effect.temperature;
        weather.rain += effect.rain;
        weather.wind *= effect.wind;
        if effect.rain > 0.0 {
            weather.cloud = 1.0;
        }
        let flow = flow_multiplier(&sky.local) * effect.traffic;
        // Traffic above the hour's usual level slows down in proportion, at worst to walking pace. Heavy rain slows it
        // too.
        let wetness = 1.0 - 0.08 * (weather.rain / 4.0).min(1.0);
        let crowding = 1.0 / (1.0 + 0.6 * (effect.traffic - 1.0).max(0.0));
        let speed_share = (speed_share(&sky.local) * wetness * crowding).max(0.08);
        let free = sky.local.is_weekend();
        let people = at_hour(if free { &PEOPLE_ON_FREE_DAYS } else { &PEOPLE_ON_WORKDAYS }, sky.local.hour);
        // In rain a third fewer people are out; on a warm day a third more.
        let weathered =
            1.0 - 0.33 * (weather.rain / 2.0).min(1.0) + 0.33 * ((weather.temperature - 15.0) / 10.0).clamp(0.0, 1.0);
        Self {
            local: sky.local,
            sun: sky.sun,
            weather,
            price: sky.price,
            flow,
            speed_share,
            people: people * weathered * effect.crowd,
            is_dark: sky.sun < dark_below(&weather),
            has_power: effect.has_power,
        }
    }

    /// What the photocell measures that switches when it gets dark.
    pub(crate) fn photocell_lux(&self) -> f64 {
        let lux = PHOTOCELL_DARK_LUX * light(self.sun) / light(dark_below(&self.weather));
        lux.min(PHOTOCELL_MAX_LUX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str, effect: &Effect) -> Causes {
        let centre = Place { latitude: 56.15, longitude: 10.2 };
        Causes::of(&Sky::at(7, centre, text.parse().unwrap()), effect)
    }

    #[test]
    fn it_is_dark_at_night_and_people_are_out_by_day() {
        let (night, noon) = (at("2025-03-04T01:00:00Z", &Effect::NONE), at("2025-03-04T11:00:00Z", &Effect::NONE));
        assert!(night.is_dark && !noon.is_dark);
        assert!(noon.people > 8.0 * night.people && noon.flow > 20.0 * night.flow);
    }

    #[test]
    fn rain_and_crowds_slow_the_traffic() {
        let calm = at("2025-03-04T11:00:00Z", &Effect::NONE);
        let busy = at("2025-03-04T11:00:00Z", &Effect { traffic: 2.0, rain: 20.0, ..Effect::NONE });
        assert!(busy.speed_share < 0.7 * calm.speed_share && busy.flow > 1.9 * calm.flow && busy.people < calm.people);
    }
}
