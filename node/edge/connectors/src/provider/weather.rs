//! `kvarter connect weather`: reports an hourly forecast for one location to a twin of the kind `weather`.

use std::collections::BTreeMap;
use std::fmt;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::Point;
use kvarter_conventions::time::{HOUR_S, MINUTE_S};
use kvarter_records::kinds::weather;
use serde::{Deserialize, Serialize};
use url::Url;

use super::fetch::Request;
use super::series::{Series, field_at, floor, rounded, steps, timestamp};
use super::{Polling, PollingArguments, Provider, dmi, met};
use crate::key_error::suspect;
use crate::observation::{Field, Refusal};

/// Interval between readings, which matches the reporting interval of the kind's attributes.
const STEP_S: i64 = 10 * MINUTE_S;
/// The time that `precipitationForecast` covers.
const RAIN_AHEAD_S: i64 = 6 * HOUR_S;
/// A forecast is used for this long after the first time that it covers. DMI's forecast is up to six hours old when the
/// next one arrives.
const FORECAST_AGE_MAX_S: i64 = 12 * HOUR_S;
/// Maximum number of decimals in coordinates. MET Norway refuses more.
const COORDINATE_DECIMALS: i32 = 4;

const EXAMPLES: &str = "\
Examples:
  kvarter connect weather --at 56.15,10.21 --district harbour --contact it@example.org
  kvarter connect weather --provider dmi --at 56.15,10.21 --district harbour --also-in centre,works
  kvarter connect weather --district harbour --try answer.json

Every ten minutes, the twin DISTRICT/weather-forecast gets the values that the provider's model gives for that time \
and for the place of --at, and the precipitation of the next six hours. They are not measurements.";

/// Read the weather forecast for a place from MET Norway or DMI
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct WeatherArguments {
    /// Where the forecast comes from
    #[arg(long, value_enum, ignore_case = true, default_value_t = Institute::Met)]
    provider: Institute,
    #[command(flatten)]
    polling: PollingArguments,
}

#[derive(Clone, Copy, Debug, PartialEq, clap::ValueEnum)]
pub(crate) enum Institute {
    /// MET Norway: the whole world; needs --contact
    Met,
    /// The Danish Meteorological Institute: north-western Europe, with solar radiation
    Dmi,
}

pub(crate) struct Weather {
    pub(super) institute: Institute,
    pub(super) base: Url,
    pub(super) place: Point,
}

/// A weather forecast, in the units of the kind `weather`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Forecast {
    /// The first time that the latest response covers.
    pub(super) first_s: i64,
    /// Values at full hours, by attribute.
    pub(super) instants: BTreeMap<String, Series>,
    /// The precipitation in millimetres, for the hour that begins at each time.
    pub(super) precipitation: Series,
    /// The mean solar radiation in W/m², for the hour that begins at each time.
    pub(super) radiation: Series,
}

impl WeatherArguments {
    pub(crate) fn connector(self, at: Option<Point>, is_dry_run: bool) -> anyhow::Result<Polling<Weather>> {
        let at = at.or(is_dry_run.then(Point::default)).context("say where the weather is wanted: --at LAT,LON")?;
        let has_contact = self.polling.contact.as_ref().is_some_and(|contact| contact.contains('.'));
        ensure!(
            has_contact || is_dry_run || self.provider != Institute::Met,
            suspect(
                &["contact"],
                "MET Norway requires a mail or web address at which it can reach you: --contact ADDRESS"
            )
        );
        let base = self.polling.base(if self.provider == Institute::Met { met::ADDRESS } else { dmi::ADDRESS })?;
        let place = Point {
            latitude: rounded(at.latitude, COORDINATE_DECIMALS),
            longitude: rounded(at.longitude, COORDINATE_DECIMALS),
        };
        self.polling.connector(Weather { institute: self.provider, base: base.clone(), place }, &base)
    }
}

impl Forecast {
    pub(super) fn insert(&mut self, attribute: &str, time_s: i64, value: f64) {
        // Round the value, so that it is unchanged after being written to the cache and read back.
        self.instants.entry(attribute.to_owned()).or_default().insert(time_s, rounded(value, 4));
    }

    fn parse(institute: Institute, body: &str, place: Option<Point>) -> Result<Self, Refusal> {
        let mut forecast = match institute {
            Institute::Met => met::forecast(body)?,
            Institute::Dmi => dmi::forecast(body, place)?,
        };
        let first = forecast.instants.values().filter_map(|series| series.keys().next()).min();
        forecast.first_s = *first.ok_or("the answer has no forecast")?;
        Ok(forecast)
    }

    /// Replaces this forecast with `newer`, unless `newer` has fewer usable hours. The old values for the hour before
    /// `newer` begins are kept, since a new forecast may not cover the current hour.
    fn replace(&mut self, mut newer: Self) -> Result<(), Refusal> {
        let from_s = self.first_s.max(newer.first_s);
        if newer.usable_hours(from_s) < self.usable_hours(from_s) {
            let fault = if newer.first_s < self.first_s { "older" } else { "less complete" };
            let first = timestamp(self.first_s);
            return Err(format!("the answer is {fault} than the forecast of {first}, which is kept"));
        }
        let before_s = newer.first_s - HOUR_S;
        let keep = |old: &Series, new: &mut Series| new.extend(old.get_key_value(&before_s));
        if !self.is_too_old(before_s) {
            for (attribute, old) in &self.instants {
                keep(old, newer.instants.entry(attribute.clone()).or_default());
            }
            keep(&self.precipitation, &mut newer.precipitation);
            keep(&self.radiation, &mut newer.radiation);
        }
        *self = newer;
        Ok(())
    }

    /// How many hours from `from_s` on have the values that services need.
    fn usable_hours(&self, from_s: i64) -> usize {
        let Some(temperatures) = self.instants.get(weather::TEMPERATURE.key.name) else { return 0 };
        let hours = steps(from_s, self.first_s + FORECAST_AGE_MAX_S, HOUR_S);
        hours.filter(|hour_s| temperatures.contains_key(hour_s) && self.precipitation_ahead(*hour_s).is_some()).count()
    }

    fn is_too_old(&self, now_s: i64) -> bool {
        now_s >= self.first_s + FORECAST_AGE_MAX_S
    }

    /// Returns the precipitation in millimetres for the six hours from `time_s`, if all of them are known.
    fn precipitation_ahead(&self, time_s: i64) -> Option<f64> {
        let end_s = time_s + RAIN_AHEAD_S;
        let share = |hour_s: i64| (end_s.min(hour_s + HOUR_S) - time_s.max(hour_s)) as f64 / HOUR_S as f64;
        let hours = steps(floor(time_s, HOUR_S), end_s, HOUR_S);
        hours.map(|hour_s| Some(self.precipitation.get(&hour_s)? * share(hour_s))).sum()
    }
}

/// Interpolates the value at `time_s` between the two surrounding full hours.
fn interpolated(attribute: &str, series: &Series, time_s: i64) -> Option<f64> {
    let hour_s = floor(time_s, HOUR_S);
    let before = *series.get(&hour_s)?;
    let after = if time_s == hour_s { before } else { *series.get(&(hour_s + HOUR_S))? };
    let share = (time_s - hour_s) as f64 / HOUR_S as f64;
    if attribute == weather::WIND_DIRECTION.key.name {
        let turn = (after - before + 180.0).rem_euclid(360.0) - 180.0;
        return Some((before + turn * share).rem_euclid(360.0));
    }
    Some(before + (after - before) * share)
}

impl Provider for Weather {
    type Dataset = Institute;
    type Known = Forecast;

    const KIND: &'static str = "weather";
    const DEVICE: &'static str = "weather-forecast";

    fn source(&self) -> String {
        let credit = if self.institute == Institute::Met { met::CREDIT } else { dmi::CREDIT };
        format!("{credit}: forecast for {},{} at {}", self.place.latitude, self.place.longitude, self.base)
    }

    fn datasets(&self) -> Vec<Institute> {
        vec![self.institute]
    }

    fn request(&self, institute: Institute, _now_s: i64) -> Request {
        match institute {
            Institute::Met => met::request(&self.base, self.place),
            Institute::Dmi => dmi::request(&self.base, self.place),
        }
    }

    fn read(&self, institute: Institute, body: &str, known: &mut Forecast) -> Result<(), Refusal> {
        known.replace(Forecast::parse(institute, body, Some(self.place))?)
    }

    fn next_call_s(&self, institute: Institute, _known: &Forecast, now_s: i64) -> i64 {
        // MET Norway renews its forecast each hour, DMI every three.
        now_s + if institute == Institute::Met { HOUR_S / 2 } else { HOUR_S }
    }

    fn fields(&self, known: &Forecast, now_s: i64) -> Vec<Field> {
        if known.is_too_old(now_s) {
            return Vec::new();
        }
        let time_s = floor(now_s, STEP_S);
        let instants = known.instants.iter().map(|(name, series)| (name.as_str(), interpolated(name, series, time_s)));
        let values = instants.chain([
            (weather::SOLAR_RADIATION.key.name, known.radiation.get(&floor(time_s, HOUR_S)).copied()),
            (weather::PRECIPITATION_FORECAST.key.name, known.precipitation_ahead(time_s)),
        ]);
        values.filter_map(|(name, value)| Some(field_at(name, rounded(value?, 2), time_s))).collect()
    }

    fn lacks(&self, known: &Forecast, now_s: i64) -> Vec<String> {
        if known.instants.is_empty() {
            return vec!["there is no forecast yet".to_owned()];
        }
        if known.is_too_old(now_s) {
            let hours = FORECAST_AGE_MAX_S / HOUR_S;
            return vec![format!("the forecast of {} is more than {hours} hours old", timestamp(known.first_s))];
        }
        let fields = self.fields(known, now_s);
        let needed = [weather::TEMPERATURE.key.name, weather::PRECIPITATION_FORECAST.key.name].into_iter();
        let missing = needed.filter(|name| !fields.iter().any(|field| field.name == *name));
        missing.map(|name| format!("the forecast gives no {name} for this time")).collect()
    }

    fn summary(&self, known: &Forecast, now_s: i64) -> Option<String> {
        (!known.is_too_old(now_s)).then(|| format!("the forecast begins at {}", timestamp(known.first_s)))
    }

    fn recorded(&self, recording: &str) -> Result<(Forecast, i64), Refusal> {
        // A dry run (`--try`) needs no `--at`, so check the location only if one was given.
        let place = (self.place != Point::default()).then_some(self.place);
        let known = Forecast::parse(self.institute, recording, place);
        let known = known.map_err(|refusal| format!("{refusal}; check --provider"))?;
        let first_s = known.first_s;
        Ok((known, first_s))
    }
}

impl fmt::Display for Institute {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(if *self == Self::Met { "Locationforecast" } else { "HARMONIE forecast" })
    }
}

#[cfg(test)]
pub(super) mod tests;
