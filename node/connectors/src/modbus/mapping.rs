//! A mapping file describes how to call one model of device, and what its registers mean. Start at [`Mapping::read`].
//!
//! `file.rs` defines the keys. `address.rs` and `slot.rs` locate a number in the registers, `rule.rs` reads it, and
//! `down.rs` writes it. `register_map.rs` combines these into a model, `sharing.rs` checks whether two models can share
//! a unit, and `survey.rs` displays a model for commissioning. `direction.rs` handles devices that store a sign
//! separately from its number.

mod address;
mod direction;
mod down;
mod file;
mod register_map;
mod rule;
mod sharing;
mod slot;
mod survey;
#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use kvarter_kit::text_file;

use self::file::{DownKeys, File, at};
pub(super) use self::register_map::RegisterMap;
pub(super) use self::sharing::Collision;
pub(super) use self::survey::{Replies, Survey};
use super::line::{LineSettings, WriteFunction};
use super::sunspec;
use crate::connector::{Kinds, kind_named};
use crate::key_error::{ConfigKeyError, at_key};
use crate::mapping::Origin;
use crate::observation::quoted;
use crate::promises::Promises;

const POLL_DEFAULT: Duration = Duration::from_secs(10);
const POLLS_S: RangeInclusive<f64> = 0.1..=3_600.0;
const TIMEOUTS_S: RangeInclusive<f64> = 0.1..=60.0;
const REVERT_TIMES_S: RangeInclusive<f64> = 1.0..=3_600.0;
const PAUSES_MS: RangeInclusive<u32> = 0..=10_000;
const WRITES_PER_DAY_DEFAULT: u32 = 1_000;

#[derive(Debug)]
pub(super) struct Mapping {
    /// The model name, by which a device selects one of several mappings for its kind.
    pub(super) model: String,
    /// The unit id for devices that do not specify their own.
    pub(super) unit_id: u8,
    pub(super) poll: Duration,
    pub(super) line: LineSettings,
    pub(super) writes_per_day: u32,
    /// How long the cluster may be unreachable before the connector ends a person's desired value that has no expiry.
    pub(super) outage_max: Option<Duration>,
    pub(super) layout: Layout,
    origin: Origin,
}

#[derive(Clone, Debug)]
pub(super) enum Layout {
    Registers(Arc<RegisterMap>),
    SunSpec(sunspec::Settings),
}

impl Mapping {
    /// Reads a mapping file. Errors name the file, the line and the key.
    pub(super) fn read(file: &Path) -> anyhow::Result<Self> {
        Self::parse(file, &text_file::read(file)?)
    }

    /// Parses `text`, which is the content of `file`.
    pub(super) fn parse(file: &Path, text: &str) -> anyhow::Result<Self> {
        let origin = Origin::of_file(file, text.to_owned());
        let stem = file.file_stem().unwrap_or_default().to_string_lossy();
        let keys = serde_saphyr::from_str::<File>(text).map_err(anyhow::Error::from);
        let mapping = keys.and_then(|keys| Self::new(&keys, &stem)).map_err(|error| located(&origin, &error));
        let mapping = mapping.map_err(|error| decimal_comma(&error.to_string(), text).unwrap_or(error))?;
        Ok(Self { origin, ..mapping })
    }

    /// Returns the read-only mapping for `--format sunspec`.
    pub(super) fn sunspec() -> Self {
        let keys = File { format: Some("sunspec".to_owned()), ..File::default() };
        Self::new(&keys, "sunspec").expect("the defaults are valid")
    }

    fn new(file: &File, default_model: &str) -> anyhow::Result<Self> {
        let layout = match file.format.as_deref().unwrap_or("modbus").to_ascii_lowercase().as_str() {
            "modbus" => Layout::Registers(Arc::new(RegisterMap::new(file)?)),
            "sunspec" => Layout::SunSpec(sunspec_settings(file)?),
            other => return Err(at("format")(format!("write modbus or sunspec, not {}", quoted(other)))),
        };
        let down = file.down.as_ref();
        let above_zero = |key: &str, number: Option<u32>| match number {
            Some(0) => Err(at(key)("it must be above 0".to_owned())),
            _ => Ok(number),
        };
        let writes_per_day = above_zero("down.writes_per_day", down.and_then(|down| down.writes_per_day))?;
        let is_sunspec = matches!(layout, Layout::SunSpec(_));
        let default_writes = if is_sunspec { sunspec::WRITES_PER_DAY } else { WRITES_PER_DAY_DEFAULT };
        let outage_max_s = above_zero("down.outage_max_s", down.and_then(|down| down.outage_max_s))?;
        Ok(Self {
            model: file.model.as_deref().unwrap_or(default_model).trim().to_owned(),
            unit_id: file.unit_id.unwrap_or(1),
            poll: seconds(file.poll_s, &POLLS_S).map_err(at("poll_s"))?.unwrap_or(POLL_DEFAULT),
            line: line_settings(file)?,
            writes_per_day: writes_per_day.unwrap_or(default_writes),
            outage_max: outage_max_s.map(|seconds| Duration::from_secs(seconds.into())),
            layout,
            origin: Origin::default(),
        })
    }

    /// Returns the device kinds that this mapping can serve.
    pub(super) fn kinds(&self) -> Vec<String> {
        match &self.layout {
            Layout::Registers(map) => vec![map.kind.clone()],
            Layout::SunSpec(_) => sunspec::KINDS.map(str::to_owned).into(),
        }
    }

    /// Returns the register map, or `None` for a SunSpec mapping.
    pub(super) fn registers(&self) -> Option<&Arc<RegisterMap>> {
        match &self.layout {
            Layout::Registers(map) => Some(map),
            Layout::SunSpec(_) => None,
        }
    }

    /// Returns what each poll of a device of `kind` should deliver.
    pub(super) fn promises(&self, kind: &str) -> Promises {
        match &self.layout {
            Layout::Registers(map) => Arc::clone(&map.promises),
            Layout::SunSpec(_) => sunspec::promises(kind),
        }
    }

    pub(super) fn writes(&self) -> bool {
        match &self.layout {
            Layout::Registers(map) => map.writes(),
            Layout::SunSpec(settings) => settings.steers,
        }
    }

    /// Validates the mapping against its kind, and adopts the kind's types and units. Values are converted correctly
    /// only after this call.
    pub(super) fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        let Layout::Registers(map) = &mut self.layout else { return Ok(()) };
        let kind = kind_named(kinds, &map.kind).map_err(at("kind"));
        kind.and_then(|kind| Arc::make_mut(map).fit(kind)).map_err(|error| located(&self.origin, &error))
    }
}

/// Adds the mapping file's name and line to an error. They are added even if the connector was started from the command
/// line, because it may have several mapping files.
fn located(origin: &Origin, error: &anyhow::Error) -> anyhow::Error {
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

fn seconds(stated: Option<f64>, allowed: &RangeInclusive<f64>) -> Result<Option<Duration>, String> {
    if stated.is_some_and(|seconds| !allowed.contains(&seconds)) {
        return Err(format!("it must be from {} to {}", allowed.start(), allowed.end()));
    }
    Ok(stated.map(Duration::from_secs_f64))
}

fn line_settings(file: &File) -> anyhow::Result<LineSettings> {
    let write_function = match file.write_function {
        None => None,
        Some(6) => Some(WriteFunction::Single),
        Some(16) => Some(WriteFunction::Multiple),
        Some(_) => return Err(at("write_function")("write 6 or 16; coils have `coil_function`".to_owned())),
    };
    let coil_function = match file.coil_function {
        None => None,
        Some(5) => Some(WriteFunction::Single),
        Some(15) => Some(WriteFunction::Multiple),
        Some(_) => return Err(at("coil_function")("write 5 or 15".to_owned())),
    };
    if !PAUSES_MS.contains(&file.pause_ms) {
        return Err(at("pause_ms")(format!("it must be from 0 to {}", PAUSES_MS.end())));
    }
    let timeout = seconds(file.timeout_s, &TIMEOUTS_S).map_err(at("timeout_s"))?;
    Ok(LineSettings {
        framing: file.framing,
        timeout: timeout.unwrap_or(LineSettings::default().timeout),
        pause: Duration::from_millis(file.pause_ms.into()),
        write_function,
        coil_function,
    })
}

fn sunspec_settings(file: &File) -> anyhow::Result<sunspec::Settings> {
    let no_down = DownKeys::default();
    let down = file.down.as_ref().unwrap_or(&no_down);
    let revert = down.revert.as_ref();
    let idle_keys = [
        ("kind", file.kind.is_some()),
        ("address_base", file.address_base.is_some()),
        ("word_order", file.word_order.is_some()),
        ("swap_bytes", file.swap_bytes),
        ("missing", !file.missing.is_empty()),
        ("registers_max", file.registers_max.is_some()),
        ("coil_function", file.coil_function.is_some()),
        ("attributes", !file.attributes.is_empty()),
        ("down.control", !down.control.0.is_empty()),
        ("down.watchdog", down.watchdog.is_some()),
        ("down.revert.holding", revert.is_some_and(|keys| keys.slot().has_address())),
        ("down.revert.value", revert.is_some_and(|keys| keys.value.is_some())),
        ("down.revert.every_s", revert.is_some_and(|keys| keys.every_s.is_some())),
    ];
    if let Some((key, _)) = idle_keys.into_iter().find(|(_, is_stated)| *is_stated) {
        return Err(at(key)("a SunSpec device describes itself, so remove this key".to_owned()));
    }
    let timeout_s = revert.and_then(|keys| keys.timeout_s).map(f64::from);
    let revert = seconds(timeout_s, &REVERT_TIMES_S).map_err(at("down.revert.timeout_s"))?;
    Ok(sunspec::Settings { steers: file.down.is_some(), revert: revert.unwrap_or(sunspec::Settings::default().revert) })
}
