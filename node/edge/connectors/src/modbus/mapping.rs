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
mod undo;

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use kvarter_kit::text_file;

use self::file::{DownKeys, File};
pub(super) use self::register_map::RegisterMap;
pub(super) use self::sharing::Collision;
pub(super) use self::survey::{Replies, Survey};
pub(super) use self::undo::RegisterUndo;
use super::line::{LineSettings, WriteFunction};
use super::sunspec;
use crate::connector::{Kinds, kind_named};
use crate::mapping::Origin;
use crate::observation::quoted;
use crate::plant::mapping::{self, PlantMapping, SettingKeys, Settings, WRITES_PER_DAY_DEFAULT, at, located, seconds};
use crate::plant::model::Model as _;
use crate::promises::Promises;

const REVERT_TIMES_S: RangeInclusive<f64> = 1.0..=3_600.0;
const PAUSES_MS: RangeInclusive<u32> = 0..=10_000;

#[derive(Debug)]
pub(crate) struct Mapping {
    pub(super) settings: Settings,
    /// The unit id for devices that do not specify their own.
    pub(super) unit_id: u8,
    pub(super) line: LineSettings,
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
        let (mapping, origin) = mapping::parse(file, text, Self::new)?;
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
        let is_sunspec = matches!(layout, Layout::SunSpec(_));
        let is_untimed = matches!(&layout, Layout::Registers(map) if map.writes() && map.timer().is_none());
        let default_writes = if is_sunspec { sunspec::WRITES_PER_DAY } else { WRITES_PER_DAY_DEFAULT };
        let settings = Settings::new(SettingKeys {
            model: file.model.as_deref().unwrap_or(default_model),
            poll_s: file.poll_s,
            timeout_s: file.timeout_s,
            writes_per_day: down.and_then(|down| down.writes_per_day).unwrap_or(default_writes),
            outage_max_s: down.and_then(|down| down.outage_max_s),
            lacks_watchdog: is_untimed && !down.is_some_and(|down| down.accept_no_heartbeat),
        })?;
        let line = line_settings(file, settings.timeout)?;
        Ok(Self { settings, unit_id: file.unit_id.unwrap_or(1), line, layout, origin: Origin::default() })
    }

    /// Returns the register map, or `None` for a SunSpec mapping.
    pub(super) fn registers(&self) -> Option<&Arc<RegisterMap>> {
        match &self.layout {
            Layout::Registers(map) => Some(map),
            Layout::SunSpec(_) => None,
        }
    }
}

impl PlantMapping for Mapping {
    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn kinds(&self) -> Vec<String> {
        match &self.layout {
            Layout::Registers(map) => vec![map.kind.clone()],
            Layout::SunSpec(_) => sunspec::KINDS.map(str::to_owned).into(),
        }
    }

    fn reads(&self, attribute: &str) -> bool {
        match &self.layout {
            Layout::Registers(map) => map.reads(attribute),
            Layout::SunSpec(_) => sunspec::ATTRIBUTES.contains(&attribute),
        }
    }

    fn writes(&self) -> bool {
        match &self.layout {
            Layout::Registers(map) => map.writes(),
            Layout::SunSpec(settings) => settings.steers,
        }
    }

    fn digest(&self) -> u64 {
        self.origin.digest()
    }

    fn promises(&self, kind: &str) -> Promises {
        match &self.layout {
            Layout::Registers(map) => Arc::clone(&map.promises),
            Layout::SunSpec(_) => sunspec::promises(kind),
        }
    }

    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        let Layout::Registers(map) = &mut self.layout else { return Ok(()) };
        let kind = kind_named(kinds, &map.kind).map_err(at("kind"));
        kind.and_then(|kind| Arc::make_mut(map).fit(kind)).map_err(|error| located(&self.origin, &error))
    }
}

fn line_settings(file: &File, timeout: Duration) -> anyhow::Result<LineSettings> {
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
    Ok(LineSettings {
        framing: file.framing,
        timeout,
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
        ("down.offered", down.offered.is_some()),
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
