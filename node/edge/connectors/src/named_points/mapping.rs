//! A mapping file says which points of one model of device hold its attributes. Start at [`PointMapping::read`].

use std::collections::BTreeMap;
use std::path::Path;

use kvarter_kit::text_file;
use serde_json::Value as Json;

use super::codec::{Codec, is_same, literal};
use super::file::{ControlKeys, File, OfferKeys, RuleKeys, TargetKeys, WatchdogKeys};
use super::points::Points;
use super::{Dialect, Part};
use crate::connector::{Kinds, kind_named, plain_kind};
use crate::mapping::Origin;
use crate::observation::{is_same_name, quoted};
use crate::plant::mapping::{
    self, COUNTER_MAX, PlantMapping, SettingKeys, Settings, WRITES_PER_DAY_DEFAULT, at, located, mapped_attribute,
};
use crate::plant::model::Timer;
use crate::promises::{Promise, Promises, Supply};

/// All `point` fields below are indices into `points`.
#[derive(Debug)]
pub(crate) struct PointMapping {
    pub(super) settings: Settings,
    pub(super) kind: String,
    pub(super) points: Points,
    pub(super) attributes: BTreeMap<String, Binding>,
    pub(super) controls: Vec<Control>,
    pub(super) watchdog: Option<Watchdog>,
    pub(super) offer: Option<Offer>,
    promises: Promises,
    origin: Origin,
}

/// The points of one attribute.
#[derive(Debug)]
pub(super) struct Binding {
    pub(super) rule: Option<Rule>,
    pub(super) targets: Vec<Target>,
}

/// Where an attribute is read.
#[derive(Debug)]
pub(super) struct Rule {
    pub(super) point: usize,
    pub(super) codec: Codec,
}

/// Where a desired value is written.
#[derive(Debug)]
pub(super) struct Target {
    pub(super) point: usize,
    pub(super) codec: Codec,
    /// What returns the point to local control. It is null for a priority slot.
    pub(super) release: Option<Json>,
}

/// A switch between local and remote control.
#[derive(Debug)]
pub(super) struct Control {
    pub(super) point: usize,
    pub(super) take: Json,
    pub(super) release: Json,
    /// Whether the switch is written before the values, because the plant accepts values only under remote control.
    pub(super) is_first: bool,
}

/// A point that the connector only reads, and that has `value` while the plant offers remote control.
#[derive(Debug)]
pub(super) struct Offer {
    pub(super) point: usize,
    pub(super) bit: Option<u32>,
    pub(super) value: Json,
}

#[derive(Debug)]
pub(super) struct Watchdog {
    pub(super) point: usize,
    pub(super) timer: Timer,
    signal: Signal,
}

#[derive(Debug)]
enum Signal {
    Counter,
    Toggle,
    Fixed(Json),
}

impl PointMapping {
    /// Reads a mapping file. Errors name the file, the line and the key.
    pub(crate) fn read(file: &Path, dialect: Dialect) -> anyhow::Result<Self> {
        Self::parse(file, &text_file::read(file)?, dialect)
    }

    /// Parses `text`, which is the content of `file`.
    pub(super) fn parse(file: &Path, text: &str, dialect: Dialect) -> anyhow::Result<Self> {
        let (mapping, origin) = mapping::parse(file, text, |keys: &File, stem| Self::new(keys, stem, dialect))?;
        Ok(Self { origin, ..mapping })
    }

    fn new(file: &File, default_model: &str, dialect: Dialect) -> anyhow::Result<Self> {
        let name = dialect.terms.name;
        if let Some(other) = file.format.as_deref().filter(|format| !is_same_name(format, name)) {
            return Err(at("format")(format!("write {name}, not {}", quoted(other))));
        }
        let kind =
            file.kind.as_deref().ok_or_else(|| at("kind")("it is missing; see `kvarter kind list`".to_owned()))?;
        let mut points = Points::new(dialect.check_point);
        let mut attributes = BTreeMap::new();
        for (name, keys) in &file.attributes {
            let binding = Binding::new(keys, dialect, &mut points).map_err(at(&format!("attributes.{name}")))?;
            attributes.insert(name.clone(), binding);
        }
        let read = Vec::from_iter(file.attributes.iter().filter(|(_, keys)| keys.point.is_some()));
        if read.is_empty() {
            return Err(at("attributes")("it needs one that is read, such as `flow: {point: …}`".to_owned()));
        }
        let promises = read.iter().filter_map(|(name, keys)| Promise::of_rule(name, Supply::Polls, keys.optional));
        let down = &file.down;
        let controls: Result<_, _> = down.control.0.iter().map(|keys| Control::new(keys, &mut points)).collect();
        let watchdog = down.watchdog.as_ref().map(|keys| Watchdog::new(keys, &mut points)).transpose();
        let offer = down.offered.as_ref().map(|keys| Offer::new(keys, &mut points)).transpose();
        let writes = attributes.values().any(|binding| !binding.targets.is_empty());
        let mapping = Self {
            settings: Settings::new(SettingKeys {
                model: file.model.as_deref().unwrap_or(default_model),
                poll_s: file.poll_s,
                timeout_s: file.timeout_s,
                writes_per_day: down.writes_per_day.unwrap_or(WRITES_PER_DAY_DEFAULT),
                outage_max_s: down.outage_max_s,
                lacks_watchdog: writes && down.watchdog.is_none() && !down.accept_no_heartbeat,
            })?,
            kind: plain_kind(kind),
            points,
            attributes,
            controls: controls.map_err(at("down.control"))?,
            watchdog: watchdog.map_err(at("down.watchdog"))?,
            offer: offer.map_err(at("down.offered"))?,
            promises: promises.collect(),
            origin: Origin::default(),
        };
        mapping.check_hand_back()?;
        Ok(mapping)
    }

    fn check_hand_back(&self) -> anyhow::Result<()> {
        let has_switch = !self.controls.is_empty() || self.watchdog.is_some();
        if (has_switch || self.offer.is_some()) && !self.writes() {
            return Err(at("down")("no attribute is written: give one `down: {point: …}`, or remove this".to_owned()));
        }
        match self.without_release() {
            Some(name) if !has_switch => {
                let cause = "it is written, but there is no way to hand it back: give its `down` a `release`, or give \
                             the file `down.control` or `down.watchdog`";
                Err(at(&format!("attributes.{name}"))(cause.to_owned()))
            }
            _ => Ok(()),
        }
    }

    /// Returns an attribute that is written but has no release of its own, if there is one.
    fn without_release(&self) -> Option<&String> {
        let is_stuck = |targets: &[Target]| !targets.is_empty() && targets.iter().all(|it| it.release.is_none());
        self.attributes.iter().find(|(_, binding)| is_stuck(&binding.targets)).map(|(name, _)| name)
    }

    /// Returns whether the device returns to local control only when its watchdog expires.
    pub(super) fn relies_on_watchdog(&self) -> bool {
        self.controls.is_empty() && self.without_release().is_some()
    }
}

impl PlantMapping for PointMapping {
    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn kinds(&self) -> Vec<String> {
        vec![self.kind.clone()]
    }

    fn reads(&self, attribute: &str) -> bool {
        self.attributes.get(attribute).is_some_and(|binding| binding.rule.is_some())
    }

    fn writes(&self) -> bool {
        self.attributes.values().any(|binding| !binding.targets.is_empty())
    }

    fn digest(&self) -> u64 {
        self.origin.digest()
    }

    fn promises(&self, _kind: &str) -> Promises {
        Promises::clone(&self.promises)
    }

    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        let kind = kind_named(kinds, &self.kind).map_err(|cause| located(&self.origin, &at("kind")(cause)))?;
        for (name, Binding { rule, targets }) in &mut self.attributes {
            let fitted = mapped_attribute(kind, name, !targets.is_empty()).and_then(|attribute| {
                rule.iter_mut().try_for_each(|rule| rule.codec.fit_for_reading(attribute))?;
                targets.iter_mut().try_for_each(|it| it.codec.fit(attribute)).map_err(|cause| format!("down: {cause}"))
            });
            fitted.map_err(|cause| located(&self.origin, &at(&format!("attributes.{name}"))(cause)))?;
        }
        Ok(())
    }
}

impl Binding {
    fn new(keys: &RuleKeys, dialect: Dialect, points: &mut Points) -> Result<Self, String> {
        let rule = match keys.point.as_deref() {
            Some(point) => {
                let point = points.add_read(point, keys.optional == Some(true))?;
                Some(Rule { point, codec: Codec::for_reading(keys)? })
            }
            None if keys.down.0.is_empty() => return Err("it needs a `point`".to_owned()),
            None => None,
        };
        let targets = keys.down.0.iter().map(|target| Target::new(target, keys, dialect, points));
        Ok(Self { rule, targets: targets.collect::<Result<_, _>>().map_err(|cause| format!("down: {cause}"))? })
    }
}

impl Target {
    fn new(keys: &TargetKeys, rule: &RuleKeys, dialect: Dialect, points: &mut Points) -> Result<Self, String> {
        let is_slot = dialect.has_slots && keys.release.is_none();
        if is_slot && keys.read_back == Some(false) {
            return Err("a priority slot is always read back, so remove `read_back`".to_owned());
        }
        if rule.bit.is_some() && keys.point.is_none() {
            return Err("a `bit` can only be read, so name a `point` to write".to_owned());
        }
        let part = if is_slot { Part::Slot } else { Part::Value };
        let point = keys.point.as_deref().or(rule.point.as_deref());
        Ok(Self {
            point: points.add_written(point, part, keys.read_back.unwrap_or(true))?,
            codec: Codec::for_writing(keys, rule)?,
            release: if is_slot { Some(Json::Null) } else { keys.release.clone() },
        })
    }
}

impl Control {
    fn new(keys: &ControlKeys, points: &mut Points) -> Result<Self, String> {
        let take = keys.take.clone().unwrap_or(1.into());
        let release = keys.release.clone().unwrap_or(0.into());
        if is_same(&take, &release) {
            return Err("`take` and `release` must differ; by default, they are 1 and 0".to_owned());
        }
        let point = points.add_written(keys.point.as_deref(), Part::Signal, keys.read_back.unwrap_or(true))?;
        Ok(Self { point, take, release, is_first: keys.first })
    }
}

impl Offer {
    fn new(keys: &OfferKeys, points: &mut Points) -> Result<Self, String> {
        let template = keys.point.as_deref().ok_or("it needs a `point`")?;
        if points.is_written(template.trim()) {
            return Err("it must be a point that the connector only reads".to_owned());
        }
        Ok(Self {
            point: points.add_read(template, false)?,
            bit: keys.bit,
            value: keys.value.clone().unwrap_or(1.into()),
        })
    }
}

impl Watchdog {
    fn new(keys: &WatchdogKeys, points: &mut Points) -> Result<Self, String> {
        let signal = match keys.value.as_deref().unwrap_or("counter") {
            word if word.eq_ignore_ascii_case("counter") => Signal::Counter,
            word if word.eq_ignore_ascii_case("toggle") => Signal::Toggle,
            fixed if literal(fixed).is_string() => return Err("`value` must be counter, toggle or a number".to_owned()),
            fixed => Signal::Fixed(literal(fixed)),
        };
        let point = points.add_written(keys.point.as_deref(), Part::Signal, false)?;
        Ok(Self { point, timer: Timer::of_watchdog(keys.every_s, keys.timeout_s)?, signal })
    }

    /// Returns what to write for feed number `beat`. A counter skips 0, which some plants interpret as no signal.
    pub(super) fn content(&self, beat: u16) -> Json {
        match &self.signal {
            Signal::Counter => (beat % COUNTER_MAX + 1).into(),
            Signal::Toggle => (1 - beat % 2).into(),
            Signal::Fixed(content) => content.clone(),
        }
    }
}
