//! What the mapping files of all protocols have in common: their general settings, and how their mistakes are reported.

use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use kvarter_api::v1::{Attribute, Kind};
use serde::de::DeserializeOwned;

use super::model::Timer;
use crate::connector::Kinds;
use crate::key_error::{ConfigKeyError, at_key};
use crate::mapping::Origin;
use crate::observation::similar;
use crate::promises::Promises;

const POLL_DEFAULT: Duration = Duration::from_secs(10);
const POLLS_S: RangeInclusive<f64> = 0.1..=3_600.0;
pub(crate) const TIMEOUT_DEFAULT: Duration = Duration::from_secs(3);
const TIMEOUTS_S: RangeInclusive<f64> = 0.1..=60.0;
pub(crate) const WRITES_PER_DAY_DEFAULT: u32 = 1_000;

/// Seconds between two feeds of a watchdog, if the mapping specifies no times.
const FEED_EVERY_DEFAULT_S: f64 = 10.0;
/// Number of feeds within a timer's timeout, chosen so that one feed may be lost.
const FEEDS_PER_TIMEOUT: f64 = 3.0;
/// A watchdog without `timeout_s` is assumed to expire after this many missed feeds. If the number were too low, the
/// connector would tell the cluster that the device is back under local control before it is.
const MISSED_FEEDS_DEFAULT: f64 = 6.0;
/// The largest value of a watchdog counter. It is limited because some plants read the counter as a signed number.
pub(crate) const COUNTER_MAX: u16 = 0x7FFF;

pub(crate) const NO_WATCHDOG: &str = "the mapping has no watchdog, so a value would stay in force if the connector died: add \
                                      `down.watchdog`, or `down.accept_no_heartbeat: true`";

pub(crate) const UNREADABLE_OFFER: &str = "`down.offered` cannot be read, so no new value is written";

/// A mapping describes one model of device.
pub(crate) trait PlantMapping: 'static {
    fn settings(&self) -> &Settings;

    /// Returns the device kinds that this mapping can serve.
    fn kinds(&self) -> Vec<String>;

    fn reads(&self, attribute: &str) -> bool;

    fn writes(&self) -> bool;

    /// Returns a number that changes with the mapping's file.
    fn digest(&self) -> u64;

    /// Returns what each poll of a device of `kind` should deliver.
    fn promises(&self, kind: &str) -> Promises;

    /// Validates the mapping against its kind, and adopts the kind's types and units. Values are converted correctly
    /// only after this call.
    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()>;
}

#[derive(Clone, Debug)]
pub(crate) struct Settings {
    /// The model name, by which a device selects one of several mappings for its kind.
    pub(crate) model: String,
    pub(crate) poll: Duration,
    /// How long one request may take.
    pub(crate) timeout: Duration,
    pub(crate) writes_per_day: u32,
    /// How long the cluster may be unreachable before the connector ends a person's desired value that has no expiry.
    pub(crate) outage_max: Option<Duration>,
    /// Whether the mapping writes without a watchdog, and nobody has accepted that. See [`NO_WATCHDOG`].
    pub(crate) lacks_watchdog: bool,
}

/// The keys of a mapping file from which its [`Settings`] are made.
#[derive(Clone, Copy)]
pub(crate) struct SettingKeys<'k> {
    pub(crate) model: &'k str,
    pub(crate) poll_s: Option<f64>,
    pub(crate) timeout_s: Option<f64>,
    pub(crate) writes_per_day: u32,
    pub(crate) outage_max_s: Option<u32>,
    pub(crate) lacks_watchdog: bool,
}

impl Settings {
    pub(crate) fn new(keys: SettingKeys<'_>) -> anyhow::Result<Self> {
        let numbers = [("down.writes_per_day", Some(keys.writes_per_day)), ("down.outage_max_s", keys.outage_max_s)];
        if let Some((key, _)) = numbers.into_iter().find(|(_, number)| *number == Some(0)) {
            return Err(at(key)("it must be above 0".to_owned()));
        }
        Ok(Self {
            model: keys.model.trim().to_owned(),
            poll: seconds(keys.poll_s, &POLLS_S).map_err(at("poll_s"))?.unwrap_or(POLL_DEFAULT),
            timeout: seconds(keys.timeout_s, &TIMEOUTS_S).map_err(at("timeout_s"))?.unwrap_or(TIMEOUT_DEFAULT),
            writes_per_day: keys.writes_per_day,
            outage_max: keys.outage_max_s.map(|seconds| Duration::from_secs(seconds.into())),
            lacks_watchdog: keys.lacks_watchdog,
        })
    }
}

impl Timer {
    /// Returns the timer of a watchdog, for which a mapping may state both times, one or none.
    pub(crate) fn of_watchdog(every_s: Option<f64>, timeout_s: Option<u32>) -> Result<Self, String> {
        if let Some(timeout_s) = timeout_s {
            return Self::new(every_s, timeout_s.into());
        }
        let every_s = every_s.unwrap_or(FEED_EVERY_DEFAULT_S);
        Self::new(Some(every_s), every_s * MISSED_FEEDS_DEFAULT)
    }

    pub(crate) fn new(every_s: Option<f64>, timeout_s: f64) -> Result<Self, String> {
        let every_s = every_s.unwrap_or(timeout_s / FEEDS_PER_TIMEOUT);
        if !(0.1..=3_600.0).contains(&every_s) || every_s >= timeout_s {
            return Err("`every_s` must be from 0.1 to 3600, and less than `timeout_s`".to_owned());
        }
        Ok(Self { interval: Duration::from_secs_f64(every_s), timeout: Duration::from_secs_f64(timeout_s) })
    }
}

/// Parses `text`, which is the content of `file`, and passes its keys and the file's stem to `build`. Errors name the
/// file, the line and the key.
pub(crate) fn parse<K: DeserializeOwned, M>(
    file: &Path,
    text: &str,
    build: impl FnOnce(&K, &str) -> anyhow::Result<M>,
) -> anyhow::Result<(M, Origin)> {
    let origin = Origin::of_file(file, text.to_owned());
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let keys = serde_saphyr::from_str::<K>(text).map_err(anyhow::Error::from);
    let mapping = keys.and_then(|keys| build(&keys, &stem)).map_err(|error| located(&origin, &error));
    let mapping = mapping.map_err(|error| decimal_comma(&error.to_string(), text).unwrap_or(error))?;
    Ok((mapping, origin))
}

/// Returns the attribute that a mapping calls `name`, if a device can report it and, where it `is_written`, follow it.
pub(crate) fn mapped_attribute<'k>(kind: &'k Kind, name: &str, is_written: bool) -> Result<&'k Attribute, String> {
    let Some(attribute) = kind.attributes.iter().find(|attribute| attribute.name == name) else {
        let hint = similar(name, kind.attributes.iter().map(|attribute| attribute.name.as_str()));
        return Err(format!("the kind `{0}` has no such attribute{hint}; see `kvarter kind get {0}`", kind.name));
    };
    if attribute.derived {
        return Err("a service computes that attribute, so no device can report it".to_owned());
    }
    if is_written && (!attribute.writable || attribute.property) {
        return Err(format!("a `{}` is not steered by that attribute, so remove its `down`", kind.name));
    }
    Ok(attribute)
}

/// Adds the mapping file's name and line to an error. They are added even if the connector was started from the command
/// line, because it may have several mapping files.
pub(crate) fn located(origin: &Origin, error: &anyhow::Error) -> anyhow::Error {
    match origin.locate(error).downcast::<ConfigKeyError>() {
        Ok(ConfigKeyError { fault, .. }) => at_key(&fault.key)(&fault.cause),
        Err(error) => error,
    }
}

/// Explains an "unknown field" error that a decimal comma caused: between braces, YAML reads the `02` of `0,02` as the
/// next key.
fn decimal_comma(cause: &str, text: &str) -> Option<anyhow::Error> {
    let (place, rest) = cause.split_once("unknown field `")?;
    let (decimals, _) = rest.split_once('`')?;
    let (before, _) = text.split_once(&format!(",{decimals}"))?;
    let number = format!("{}.{decimals}", before.rsplit(' ').next()?);
    number.parse::<f64>().is_ok().then(|| at_key("mapping")(format!("{place}a number has a comma: write {number}")))
}

pub(crate) fn seconds(stated: Option<f64>, allowed: &RangeInclusive<f64>) -> Result<Option<Duration>, String> {
    if stated.is_some_and(|seconds| !allowed.contains(&seconds)) {
        return Err(format!("it must be from {} to {}", allowed.start(), allowed.end()));
    }
    Ok(stated.map(Duration::from_secs_f64))
}

/// Returns a function for `map_err` that prefixes an error with the dotted `key`, and records the key so that its line
/// can be found.
pub(crate) fn at(key: &str) -> impl FnOnce(String) -> anyhow::Error {
    move |cause| at_key(key)(format!("{key}: {cause}"))
}
