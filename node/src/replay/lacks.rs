//! What the services of a replay lack: a kind of device, a property, or readings. Pure.
//!
//! All of it follows from the kinds with which a service runs, and from the inputs that its own kind declares.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::{Definition, DeviceNumber};
use kvarter_api::DeviceName;
use kvarter_api::v1::{KindClass, Twin};
use kvarter_control::Input;
use kvarter_languages::{Language, text};
use kvarter_records::input_check::is_needed;
use serde_json::json;

use super::outcome::Outcome;
use super::settings;

pub(super) struct Lack {
    service: &'static str,
    missing: Missing,
}

enum Missing {
    /// The service would run with a device of one of these kinds.
    Device(Vec<&'static str>),
    /// The service runs, but without any record of this kind, such as a timetable.
    Record(&'static str),
    /// `devices`, of which there is at least one, lack the property.
    Property { input: Input, devices: Vec<DeviceName> },
    /// Likewise, for an attribute that devices report.
    Readings { input: Input, devices: Vec<DeviceName> },
}

/// What the list and the files have.
struct Stock<'a> {
    outcome: &'a Outcome,
    by_kind: BTreeMap<&'a str, Vec<(&'a DeviceName, &'a Twin)>>,
    /// Devices and attributes.
    recorded: BTreeSet<(&'a DeviceName, &'a str)>,
}

/// Returns what the running services lack. If none is at work, it also returns what those lack that use the listed kinds.
pub(super) fn find(outcome: &Outcome) -> Vec<Lack> {
    let stock = Stock::of(outcome);
    let running: BTreeSet<&str> = outcome.services().map(|twin| twin.kind()).collect();
    let services = settings::services();
    // A service that must be switched on for each device runs beside any meter, also if it has nothing to do.
    let is_idle = services.iter().all(|service| service.has_switch() || !running.contains(service.kind));
    let mut lacks = Vec::new();
    for service in services {
        let missing = if running.contains(service.kind) {
            stock.missing_to_work(&service)
        } else if is_idle {
            stock.missing_to_start(&service)
        } else {
            continue;
        };
        lacks.extend(missing.into_iter().map(|missing| Lack { service: service.kind, missing }));
    }
    lacks
}

impl<'a> Stock<'a> {
    fn of(outcome: &'a Outcome) -> Self {
        let mut by_kind: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for (name, twin) in &outcome.listed {
            if let Some(twin) = twin
                && let Some(device) = &twin.device
            {
                by_kind.entry(device.kind.as_str()).or_default().push((name, twin));
            }
        }
        let recorded = outcome.recording.series.iter().map(|series| (&series.device, series.attribute.as_str()));
        Self { outcome, by_kind, recorded: recorded.collect() }
    }

    fn missing_to_start(&self, service: &Definition) -> Vec<Missing> {
        let is_device = |kind: &&str| !matches!(self.class(kind), KindClass::Service | KindClass::Record);
        let starters: Vec<&'static str> = service.runs_with.iter().copied().filter(is_device).collect();
        if starters.is_empty() || !service.sees.iter().any(|kind| self.has_kind(kind)) {
            return Vec::new();
        }
        let needed = service.inputs.iter().filter(|input| is_needed(input));
        std::iter::once(Missing::Device(starters)).chain(needed.filter_map(|input| self.missing_input(input))).collect()
    }

    fn missing_to_work(&self, service: &Definition) -> Vec<Missing> {
        let mut missing = Vec::new();
        for kind in service.runs_with.iter().copied().filter(|kind| !service.keeps.contains(kind)) {
            if self.class(kind) == KindClass::Record
                && self.outcome.twins.of_kind(kind, DeviceNumber(0)).next().is_none()
            {
                missing.push(Missing::Record(kind));
            }
        }
        // Each reading may be optional, but a service that gets none has nothing to work on.
        let is_recorded =
            |input: &Input| self.devices(&input.kind).iter().any(|(name, _)| self.is_recorded(name, &input.attribute));
        let gets_no_reading = !service.inputs.iter().any(is_recorded);
        for input in service.inputs.iter() {
            let attribute = self.outcome.kinds.attribute(&input.kind, &input.attribute);
            let is_measured = attribute.is_some_and(|it| !it.property && !it.derived && !it.writable);
            if is_needed(input) || (gets_no_reading && is_measured) {
                missing.extend(self.missing_input(input));
            }
        }
        missing
    }

    /// `None` if each device of the input's kind has the input, or its alternative.
    fn missing_input(&self, input: &Input) -> Option<Missing> {
        // A replay gives each required setting a value.
        if input.setting {
            return None;
        }
        let mut devices = Vec::new();
        for (name, twin) in self.devices(&input.kind).iter().copied() {
            let has = |attribute: &String| twin.value(attribute).is_some() || self.is_recorded(name, attribute);
            let has_alternative = !input.alternative.is_empty() && input.alternative.iter().all(has);
            if !has(&input.attribute) && !has_alternative {
                devices.push(name.clone());
            }
        }
        (!devices.is_empty()).then(|| self.missing(input, devices))
    }

    fn missing(&self, input: &Input, devices: Vec<DeviceName>) -> Missing {
        let is_property = self.outcome.kinds.attribute(&input.kind, &input.attribute).is_some_and(|it| it.property);
        let input = input.clone();
        if is_property { Missing::Property { input, devices } } else { Missing::Readings { input, devices } }
    }

    fn devices(&self, kind: &str) -> &[(&'a DeviceName, &'a Twin)] {
        self.by_kind.get(kind).map_or(&[], Vec::as_slice)
    }

    fn has_kind(&self, kind: &str) -> bool {
        self.by_kind.contains_key(kind)
    }

    fn is_recorded(&self, device: &DeviceName, attribute: &str) -> bool {
        self.recorded.contains(&(device, attribute))
    }

    fn class(&self, kind: &str) -> KindClass {
        self.outcome.kinds.named(kind).map_or(KindClass::Unspecified, |kind| kind.class())
    }
}

impl Lack {
    /// Names services, kinds and attributes as lists and options do.
    pub(super) fn sentence(&self, language: Language) -> String {
        let service = self.service;
        let (id, input, devices) = match &self.missing {
            Missing::Device(kinds) => {
                return text!(language, "replay-lack-device", service = service, kinds = kinds.join(" / "));
            }
            Missing::Record(kind) => return text!(language, "replay-lack-record", service = service, kind = *kind),
            Missing::Property { input, devices } => ("replay-lack-property", input, devices),
            Missing::Readings { input, devices } => ("replay-lack-readings", input, devices),
        };
        let need =
            text!(language, id, service = service, kind = input.kind.as_str(), attribute = input.attribute.as_str());
        let lacking = text!(language, "replay-lack-devices", count = devices.len(), first = devices[0].short());
        format!("{need} {lacking}")
    }

    pub(super) fn to_json(&self) -> serde_json::Value {
        match &self.missing {
            Missing::Device(kinds) => json!({ "service": self.service, "kinds": kinds }),
            Missing::Record(kind) => json!({ "service": self.service, "kinds": [kind] }),
            Missing::Property { input, devices } | Missing::Readings { input, devices } => json!({
                "service": self.service,
                "kinds": [input.kind],
                "attribute": input.attribute,
                "devices": devices.iter().map(DeviceName::short).collect::<Vec<_>>(),
            }),
        }
    }
}
