//! The cluster's check of one instance of a service, as JSON, and the commands that supply what it lacks.

use std::time::Duration;

use kvarter_api::v1::{self, InputCheck, InputFault, InputLack, InputState, Kind, KindClass, ValueType};
use kvarter_control::{Input, Role};
use kvarter_conventions::{district_of_short, unit_symbol};
use kvarter_records::catalog::{Kinds, role};
use kvarter_records::input_check::Service;
use serde_json::{Value as Json, json};

use super::instance::{FALLBACK, Instance, LEARNING, PROBLEM, REFUSED};

/// For a service that runs nowhere.
pub(super) fn absent_json(service: &Service) -> Json {
    let inputs: Vec<Json> = service.inputs.iter().map(input_json).collect();
    json!({ "service": null, "kind": service.kind, "ready": false, "runs_with": service.runs_with, "inputs": inputs })
}

pub(super) struct Evaluation<'a> {
    pub(super) service: &'a Service,
    /// `{district}/{service}`
    pub(super) name: &'a str,
    /// `None`: it has no twin yet.
    pub(super) instance: Option<Instance<'a>>,
    /// It has a state for each input of `service`.
    pub(super) check: InputCheck,
}

impl Evaluation<'_> {
    /// It has a twin, has not failed, makes no refused requests, and lacks nothing that is required.
    pub(super) fn is_ready(&self) -> bool {
        self.instance.is_some_and(|instance| !instance.has_failed() && instance.text(REFUSED).is_none())
            && self.check.inputs.iter().all(|state| !state.needed || state.lacks.is_empty())
    }

    pub(super) fn json(&self, kinds: &Kinds) -> Json {
        let input = |(input, state): (&Input, &InputState)| {
            let lack = |lack: &InputLack| {
                json!({
                    "device": (lack.fault() != InputFault::NoTwin).then_some(&lack.twin),
                    "fault": lack.fault().as_str_name().trim_start_matches("INPUT_FAULT_").to_lowercase(),
                    "age_s": age(lack).map(|age| age.as_secs()),
                    "remedy": remedy(self.service, input, lack, kinds),
                })
            };
            let mut shown = input_json(input);
            shown["twins"] = state.twins.into();
            shown["trusted"] = state.trusted.into();
            shown["lacks"] = state.lacks.iter().map(lack).collect();
            shown
        };
        let mut shown = json!({
            "service": self.name,
            "kind": self.service.kind,
            "ready": self.is_ready(),
            "runs_with": self.service.runs_with,
            "mode": self.instance.map(Instance::mode),
            "running": self.instance.is_some_and(|instance| !instance.has_stopped()),
            "failed": self.instance.is_some_and(Instance::has_failed),
            "inputs": self.service.inputs.iter().zip(&self.check.inputs).map(input).collect::<Vec<_>>(),
            "released": self.check.released,
            "without_hand_back": self.check.without_hand_back,
            "replay_time": self.check.replay_time.map(|time| prost_types::Timestamp { nanos: 0, ..time }.to_string()),
        });
        for attribute in [PROBLEM, REFUSED, FALLBACK, LEARNING] {
            shown[attribute] = self.instance.and_then(|instance| instance.text(attribute)).into();
        }
        shown
    }
}

/// Whether twins of a kind only inform the service, so that any place may gain by one. Others are equipment that a place
/// has or has not: what can be steered, what such devices refer to, and other services.
pub(super) fn is_source(service: &Service, kind: &str, kinds: &Kinds) -> bool {
    let is_control = |attribute: &v1::Attribute| attribute.writable && !attribute.property;
    let is_steered = kinds.named(kind).is_some_and(|kind| kind.attributes.iter().any(is_control));
    let references = service.inputs.iter().filter_map(|input| kinds.attribute(&input.kind, &input.attribute));
    let is_target = references.flat_map(|attribute| &attribute.refers_to).any(|target| target == kind);
    !is_steered && !is_target
}

/// The command that supplies an input, or shows why it has failed, with a comment.
pub(super) fn remedy(service: &Service, input: &Input, lack: &InputLack, kinds: &Kinds) -> String {
    let Input { kind, attribute: name, .. } = input;
    let twin = &lack.twin;
    let of_kind = kinds.named(kind).map(Kind::class);
    let Some(attribute) = kinds.attribute(kind, name).filter(|_| lack.fault() != InputFault::NoTwin) else {
        return registration(service, Some(twin), kind);
    };
    let unit = match unit_symbol(&attribute.unit) {
        _ if attribute.time => "  # a time, such as 2027-01-05T07:30".to_owned(),
        "" if attribute.r#type() == ValueType::Boolean => "  # true or false".to_owned(),
        "" if attribute.values.is_empty() => String::new(),
        "" => format!("  # one of {}", attribute.values.join(", ")),
        symbol => format!("  # in {symbol}"),
    };
    match (role(attribute), lack.fault()) {
        _ if input.setting => format!("kvarter service set {twin} {name}=…{unit}"),
        _ if of_kind == Some(KindClass::Service) => format!("kvarter service check {twin}  # it reports this value"),
        (Role::Reference, _) => {
            format!("kvarter twin set {twin} {name}=…  # the name of a registered {}", attribute.refers_to.join(" or "))
        }
        (Role::Property, _) => format!("kvarter twin set {twin} {name}=…{unit}"),
        (Role::Derived, _) => format!("kvarter twin get {twin}  # another service derives it from the readings"),
        (Role::Measured, InputFault::Missing) => format!("echo {name}=… | kvarter device {twin}{unit}"),
        (Role::Measured, InputFault::Stale) => format!("kvarter twin get {twin}  # is its gateway connected?"),
        (Role::Measured, _) => format!("kvarter twin history {twin} {name}  # then check the sensor"),
    }
}

/// The command that registers a device for the instance `name`, or for one in any district.
pub(super) fn registration(service: &Service, name: Option<&str>, kind: &str) -> String {
    let district = name.filter(|_| !service.is_city_wide).map_or("DISTRICT", district_of_short);
    format!("kvarter twin register {district}/NAME --kind {kind}")
}

pub(super) fn age(lack: &InputLack) -> Option<Duration> {
    lack.age?.try_into().ok()
}

fn input_json(input: &Input) -> Json {
    crate::json::fields!(input: kind, attribute, required, age_max_s, alternative, without)
}
