//! Scenarios: files that define what changes in a city, when and where.
//!
//! A file has a `name`, a `description` and any number of `[[change]]`; see `simulator/scenarios`. Times of day are
//! Danish, and days count from the first day of the world.
use std::path::{Path, PathBuf};
use std::{fs, io};

use jiff::civil::Time;
use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::HOUR_S;
use serde::Deserialize;

use super::fault_profile::{FaultProfile, milliseconds};
use crate::causes::calendar::LocalTime;
use crate::clock::parse_time;

/// A day in seconds. No setting needs a higher value.
const FAULT_SETTING_MAX: f64 = 86_400.0;

#[derive(Debug, thiserror::Error)]
pub enum ScenarioError {
    #[error("cannot read the scenario {}", file.display())]
    Unreadable { file: PathBuf, source: io::Error },
    /// `source` names the line and the key.
    #[error("{} is not a scenario", file.display())]
    Malformed { file: PathBuf, source: toml::de::Error },
    #[error("{}: change {number}: {reason}", file.display())]
    Refused { file: PathBuf, number: usize, reason: String },
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    pub name: String,
    pub description: String,
    #[serde(rename = "change", default)]
    changes: Vec<Change>,
}

/// One change, with its time span and place.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Change {
    /// Days after the first.
    #[serde(default)]
    day: u32,
    /// Time of the day, e.g. `17:30`.
    #[serde(deserialize_with = "parse_time")]
    at: Time,
    /// E.g. `45m`.
    #[serde(rename = "for", deserialize_with = "parse_time")]
    duration: SignedDuration,
    /// The change fades in and out over this time; without it, the change is immediate.
    #[serde(default, deserialize_with = "parse_time")]
    ramp: SignedDuration,
    /// Range of the affected districts, as shares counted outwards from the centre.
    #[serde(default = "everywhere")]
    part: [f64; 2],
    /// Factor for the usual traffic.
    #[serde(default = "one")]
    traffic: f64,
    /// Factor for the usual number of people.
    #[serde(default = "one")]
    crowd: f64,
    /// Factor for the wind.
    #[serde(default = "one")]
    wind: f64,
    /// Additional rain, millimetres an hour.
    #[serde(default)]
    rain_mm_h: f64,
    /// Added to the temperature, degrees Celsius.
    #[serde(default)]
    temperature: f64,
    /// Whether the grid supplies the place.
    #[serde(default = "yes")]
    power: bool,
    /// Changed fault settings, with the names of [`FaultProfile`].
    #[serde(default, rename = "dials")]
    fault_settings: toml::Table,
}

/// The effect of a scenario on one place at one moment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Effect {
    pub(crate) traffic: f64,
    pub(crate) crowd: f64,
    pub(crate) wind: f64,
    pub(crate) rain: f64,
    pub(crate) temperature: f64,
    pub(crate) has_power: bool,
}

/// A scenario with absolute times in a world.
#[derive(Clone, Debug, Default)]
pub(crate) struct Course {
    acts: Vec<Act>,
    /// The fault settings where no change applies.
    pub(crate) defaults: FaultProfile,
}

#[derive(Clone, Debug)]
struct Act {
    change: Change,
    from: Timestamp,
    to: Timestamp,
    /// All fault settings while the change applies; `None` if it changes none.
    fault_profile: Option<FaultProfile>,
}

/// The end of a blackout.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Restart {
    pub(crate) at: Timestamp,
    /// All devices of the place restart within this time.
    pub(crate) spread: SignedDuration,
    pub(crate) part: [f64; 2],
}

impl Scenario {
    /// Reads and checks a file; an unknown key is an error.
    pub fn load(file: &Path) -> Result<Self, ScenarioError> {
        let text =
            fs::read_to_string(file).map_err(|source| ScenarioError::Unreadable { file: file.to_owned(), source })?;
        let scenario: Self =
            toml::from_str(&text).map_err(|source| ScenarioError::Malformed { file: file.to_owned(), source })?;
        for (number, change) in (1..).zip(&scenario.changes) {
            change.check().map_err(|reason| ScenarioError::Refused { file: file.to_owned(), number, reason })?;
        }
        Ok(scenario)
    }
}

impl Change {
    fn check(&self) -> Result<(), String> {
        let Change { duration, ramp, part: [from, to], .. } = self;
        if !(0.0 <= *from && from < to && *to <= 1.0) {
            return Err(format!("part [{from}, {to}] is not within 0 to 1, in this order"));
        }
        if *duration <= SignedDuration::ZERO || ramp.is_negative() || *ramp + *ramp > *duration {
            return Err("its time must be above zero and have room for both ramps".to_owned());
        }
        let factors = [self.traffic, self.crowd, self.wind, self.rain_mm_h];
        if factors.iter().any(|factor| !factor.is_finite() || *factor < 0.0) || !self.temperature.is_finite() {
            return Err("factors and rain must not be below zero".to_owned());
        }
        let is_sane = |value: &toml::Value| {
            let number = value.as_float().or(value.as_integer().map(|whole| whole as f64));
            number.is_some_and(|number| (0.0..=FAULT_SETTING_MAX).contains(&number))
        };
        if let Some((name, _)) = self.fault_settings.iter().find(|(_, value)| !is_sane(value)) {
            return Err(format!("dials: `{name}` must be a number from 0 to {FAULT_SETTING_MAX}"));
        }
        self.fault_profile_over(&FaultProfile::measured()).map(|_| ())
    }

    /// `defaults` with the fault settings of this change.
    fn fault_profile_over(&self, defaults: &FaultProfile) -> Result<FaultProfile, String> {
        let mut table = toml::Table::try_from(defaults).map_err(|error| error.to_string())?;
        for (name, value) in &self.fault_settings {
            table.insert(name.clone(), value.clone());
        }
        table.try_into().map_err(|error| format!("dials: {}", error.message()))
    }
}

impl Effect {
    pub(crate) const NONE: Self =
        Self { traffic: 1.0, crowd: 1.0, wind: 1.0, rain: 0.0, temperature: 0.0, has_power: true };

    /// The combined effect of several changes.
    fn of<'a>(acts: impl Iterator<Item = &'a Act>, moment: Timestamp) -> Self {
        let mut effect = Self::NONE;
        for act in acts {
            let (change, strength) = (&act.change, act.strength(moment));
            effect.traffic *= 1.0 + (change.traffic - 1.0) * strength;
            effect.crowd *= 1.0 + (change.crowd - 1.0) * strength;
            effect.wind *= 1.0 + (change.wind - 1.0) * strength;
            effect.rain += change.rain_mm_h * strength;
            effect.temperature += change.temperature * strength;
            effect.has_power &= change.power;
        }
        effect
    }
}

impl Course {
    /// The scenario in a world that begins at `start`.
    pub(crate) fn new(scenario: Option<&Scenario>, start: Timestamp, defaults: FaultProfile) -> Self {
        let changes = scenario.map(|scenario| scenario.changes.as_slice()).unwrap_or_default();
        let midnight = start - milliseconds(LocalTime::of(start).hour * HOUR_S as f64);
        let act = |change: &Change| {
            let at = SignedDuration::from_hours(24 * i64::from(change.day))
                + SignedDuration::from_secs(i64::from(change.at.hour()) * HOUR_S + i64::from(change.at.minute()) * 60);
            let from = midnight + at;
            // They were checked when the file was read.
            let fault_profile = change.fault_profile_over(&defaults).ok().filter(|_| !change.fault_settings.is_empty());
            Act { change: change.clone(), from, to: from + change.duration, fault_profile }
        };
        Self { acts: changes.iter().map(act).collect(), defaults }
    }

    /// Adds rain over a `part` of the districts.
    pub(crate) fn add_rain(&mut self, from: Timestamp, duration: SignedDuration, rain_mm_h: f64, part: [f64; 2]) {
        let change = Change {
            day: 0,
            at: Time::MIN,
            duration,
            ramp: duration / 8,
            part,
            traffic: 1.0,
            crowd: 1.0,
            wind: 1.0,
            rain_mm_h,
            temperature: 0.0,
            power: true,
            fault_settings: toml::Table::new(),
        };
        self.acts.push(Act { change, from, to: from + duration, fault_profile: None });
    }

    /// The effect at `moment` in a district; `remoteness` is the share of all districts nearer to the centre.
    pub(crate) fn effect(&self, moment: Timestamp, remoteness: f64) -> Effect {
        Effect::of(self.in_force(moment, remoteness), moment)
    }

    /// The effect of changes to all districts.
    pub(crate) fn effect_everywhere(&self, moment: Timestamp) -> Effect {
        Effect::of(self.in_force(moment, 0.0).filter(|act| act.change.part == everywhere()), moment)
    }

    /// The fault settings at a place. Of several changes, the last one in the file applies.
    pub(crate) fn fault_profile(&self, moment: Timestamp, remoteness: f64) -> &FaultProfile {
        self.in_force(moment, remoteness).filter_map(|act| act.fault_profile.as_ref()).last().unwrap_or(&self.defaults)
    }

    /// The ends of all blackouts.
    pub(crate) fn restarts(&self) -> Vec<Restart> {
        let blackouts = self.acts.iter().filter(|act| !act.change.power);
        let restart = |act: &Act| {
            let fault_profile = act.fault_profile.as_ref().unwrap_or(&self.defaults);
            Restart { at: act.to, spread: milliseconds(fault_profile.reconnect_spread_s), part: act.change.part }
        };
        blackouts.map(restart).collect()
    }

    fn in_force(&self, moment: Timestamp, remoteness: f64) -> impl Iterator<Item = &Act> {
        self.acts.iter().filter(move |act| {
            let [from, to] = act.change.part;
            act.from <= moment && moment < act.to && from <= remoteness && remoteness < to
        })
    }
}

impl Act {
    /// How far the change has faded in at a moment, 0 to 1.
    fn strength(&self, moment: Timestamp) -> f64 {
        if self.change.ramp == SignedDuration::ZERO {
            return 1.0;
        }
        let share = |time: SignedDuration| (time.as_secs_f64() / self.change.ramp.as_secs_f64()).clamp(0.0, 1.0);
        share(moment.duration_since(self.from)).min(share(self.to.duration_since(moment)))
    }
}

fn everywhere() -> [f64; 2] {
    [0.0, 1.0]
}

fn one() -> f64 {
    1.0
}

fn yes() -> bool {
    true
}
