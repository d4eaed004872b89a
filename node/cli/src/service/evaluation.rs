//! What one instance of a service has and lacks, by the guards that the service itself uses.

use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_api::v1::{self, Kind, KindClass, ValueType};
use kvarter_control::kinds::{Grid, Transformer};
use kvarter_control::{Fault, Finding, Input, Inspection, Kind as _, Reach, Role, Time, Twins as _, ValueRef, resolve};
use kvarter_conventions::{district_of_short, unit_symbol};
use kvarter_model::{copy_fields, same_fields};
use serde_json::{Value as Json, json};

use super::hand_back;
use super::instance::{FALLBACK, Instance, LEARNING, PROBLEM, REFUSED};
use super::snapshot::{Kinds, Snapshot, role};

/// The declarations of a built-in or external service.
pub(super) struct Service {
    pub(super) kind: String,
    pub(super) inputs: Vec<Input>,
    /// Empty for an external service.
    pub(super) runs_with: &'static [&'static str],
    pub(super) is_city_wide: bool,
    /// The kinds whose twins a check needs.
    pub(super) sees: Vec<String>,
}

impl Service {
    pub(super) fn of(kind: &Kind) -> Self {
        let inputs: Vec<Input> = kind.inputs.iter().map(input_from_public).collect();
        let mut sees: BTreeSet<&str> = inputs.iter().map(|input| input.kind.as_str()).collect();
        let released = inputs.iter().flat_map(|input| &input.releases);
        sees.extend(released.map(|released| released.split_once('.').map_or(released.as_str(), |(kind, _)| kind)));
        let sees = sees.into_iter().map(str::to_owned).collect();
        let definition = kvarter_services::all().into_iter().find(|definition| definition.kind == kind.name);
        Self {
            kind: kind.name.clone(),
            inputs,
            runs_with: definition.as_ref().map_or(&[], |definition| definition.runs_with),
            is_city_wide: definition.is_some_and(|definition| definition.reach == Reach::City),
            sees,
        }
    }

    /// For a service that runs nowhere.
    pub(super) fn absent_json(&self) -> Json {
        let inputs: Vec<Json> = self.inputs.iter().map(input_json).collect();
        json!({ "service": null, "kind": self.kind, "ready": false, "runs_with": self.runs_with, "inputs": inputs })
    }
}

pub(super) struct Evaluation<'a> {
    service: &'a Service,
    /// `{district}/{service}`
    pub(super) name: &'a str,
    /// `None`: it has no twin yet.
    pub(super) instance: Option<Instance<'a>>,
    /// One for each input of the service.
    pub(super) inputs: Vec<InputState<'a>>,
    pub(super) released: Vec<String>,
    /// Devices that would keep their last order when the service releases them.
    pub(super) without_hand_back: Vec<String>,
    /// The time from which ages count, if that is not the clock's.
    pub(super) replay_time: Option<Time>,
}

pub(super) struct InputState<'a> {
    pub(super) input: &'a Input,
    /// Twins of the input's kind, and those of them with a value that the service may use.
    pub(super) twins: usize,
    pub(super) trusted: usize,
    pub(super) lacks: Vec<Lack>,
    /// It is an optional reference that nobody has set, and there is nothing to choose for it.
    pub(super) is_needless: bool,
}

pub(super) struct Lack {
    /// `{district}/{device}`. With [`Fault::NoTwin`] it is the service.
    pub(super) twin: String,
    pub(super) fault: Fault,
    /// Of the last reported value.
    pub(super) age: Option<Duration>,
}

impl<'a> Evaluation<'a> {
    pub(super) fn new(
        service: &'a Service,
        name: &'a str,
        instance: Option<Instance<'a>>,
        snapshot: &Snapshot<'_>,
        clock: Time,
    ) -> Self {
        let replay_time = if service.is_city_wide {
            kvarter_control::replay_time(snapshot, &service.inputs)
        } else {
            snapshot.replay_time(&service.sees)
        };
        let now = replay_time.unwrap_or(clock);
        let inspection = Inspection::new(snapshot, &service.inputs, now);
        let lack = |finding: &Finding<'_>| {
            let twin = finding.twin.map_or(name, |id| snapshot.identity(id).name).to_owned();
            let reported = finding.twin.and_then(|id| snapshot.reported(id, &finding.input.attribute));
            Lack { twin, fault: finding.fault, age: reported.map(|reported| now.since(reported.observed)) }
        };
        let state = |input: &'a Input| {
            let findings = inspection.findings.iter().filter(|finding| std::ptr::eq(finding.input, input));
            let mut lacks: Vec<Lack> = findings.map(lack).collect();
            let wrong = without_target(snapshot, input, now);
            let is_needless = wrong.is_empty() && !is_needed(input) && has_no_choice(service, snapshot, input);
            lacks.extend(wrong);
            let twins = snapshot.of_kind(&input.kind).len();
            InputState { input, twins, trusted: twins.saturating_sub(lacks.len()), lacks, is_needless }
        };
        let inputs = service.inputs.iter().map(state).collect();
        let mut released: Vec<_> =
            inspection.released.iter().map(|id| snapshot.identity(*id).name.to_owned()).collect();
        released.sort();
        let without_hand_back = hand_back::impossible(name, &service.inputs, snapshot);
        Self { service, name, instance, inputs, released, without_hand_back, replay_time }
    }

    /// It has a twin, and lacks nothing that is required.
    pub(super) fn is_ready(&self) -> bool {
        self.instance.is_some() && self.inputs.iter().all(|state| !is_needed(state.input) || state.lacks.is_empty())
    }

    pub(super) fn json(&self, kinds: &Kinds) -> Json {
        let input = |state: &InputState<'_>| {
            let lack = |lack: &Lack| {
                json!({
                    "device": (lack.fault != Fault::NoTwin).then_some(&lack.twin),
                    "fault": fault_code(lack.fault),
                    "age_s": lack.age.map(|age| age.as_secs()),
                    "remedy": remedy(self.service, state.input, lack, kinds),
                })
            };
            let mut shown = input_json(state.input);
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
            "inputs": self.inputs.iter().map(input).collect::<Vec<_>>(),
            "released": self.released,
            "without_hand_back": self.without_hand_back,
            "replay_time": self.replay_time.map(time_text),
        });
        for attribute in [PROBLEM, REFUSED, FALLBACK, LEARNING] {
            shown[attribute] = self.instance.and_then(|instance| instance.text(attribute)).into();
        }
        shown
    }
}

/// Whether a service is not ready without the input, or else its alternative.
pub(super) fn is_needed(input: &Input) -> bool {
    input.required || !input.alternative.is_empty()
}

/// Whether the input is a reference, and the service sees no twin that it would have to name.
fn has_no_choice(service: &Service, snapshot: &Snapshot<'_>, input: &Input) -> bool {
    let Some(attribute) = snapshot.kinds.attribute(&input.kind, &input.attribute) else { return false };
    let is_without_choice = |kind: &String| {
        // A twin does not name itself, and `grid` takes a district's only transformer for all devices.
        let is_one_implied = *kind == input.kind || (service.kind == Grid::NAME && kind == Transformer::NAME);
        service.sees.contains(kind) && snapshot.of_kind(kind).len() <= usize::from(is_one_implied)
    };
    role(attribute) == Role::Reference && attribute.refers_to.iter().all(is_without_choice)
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

/// The twins whose reference names no twin that the service sees, as after a typing error. Of a reference to any
/// kind, a service uses only the name.
fn without_target(snapshot: &Snapshot<'_>, input: &Input, now: Time) -> Vec<Lack> {
    let attribute = snapshot.kinds.attribute(&input.kind, &input.attribute);
    if attribute.is_none_or(|attribute| role(attribute) != Role::Reference || attribute.refers_to == ["any"]) {
        return Vec::new();
    }
    let lack = |id| {
        let ValueRef::Text(target) = input.trusted_value(snapshot, id, now)? else { return None };
        let twin = snapshot.identity(id).name;
        let is_found = snapshot.find(&resolve(target, twin)).is_some();
        (!is_found).then(|| Lack { twin: twin.to_owned(), fault: Fault::Missing, age: None })
    };
    snapshot.of_kind(&input.kind).into_iter().filter_map(lack).collect()
}

/// The command that supplies an input, or shows why it has failed, with a comment.
pub(super) fn remedy(service: &Service, input: &Input, lack: &Lack, kinds: &Kinds) -> String {
    let Input { kind, attribute: name, .. } = input;
    let Lack { twin, fault, .. } = lack;
    let of_kind = kinds.named(kind).map(Kind::class);
    let Some(attribute) = kinds.attribute(kind, name).filter(|_| *fault != Fault::NoTwin) else {
        return registration(service, Some(twin), kind);
    };
    let unit = match unit_symbol(&attribute.unit) {
        _ if attribute.time => "  # a time, such as 2027-01-05T07:30".to_owned(),
        "" if attribute.r#type() == ValueType::Boolean => "  # true or false".to_owned(),
        "" if attribute.values.is_empty() => String::new(),
        "" => format!("  # one of {}", attribute.values.join(", ")),
        symbol => format!("  # in {symbol}"),
    };
    match (role(attribute), fault) {
        _ if of_kind == Some(KindClass::Service) => format!("kvarter service check {twin}  # it reports this value"),
        (Role::Reference, _) => {
            format!("kvarter twin set {twin} {name}=…  # the name of a registered {}", attribute.refers_to.join(" or "))
        }
        (Role::Property, _) => format!("kvarter twin set {twin} {name}=…{unit}"),
        (Role::Derived, _) => format!("kvarter twin get {twin}  # another service derives it from the readings"),
        (Role::Measured, Fault::Missing) => format!("echo {name}=… | kvarter device {twin}{unit}"),
        (Role::Measured, Fault::Stale) => format!("kvarter twin get {twin}  # is its gateway connected?"),
        (Role::Measured, _) => format!("kvarter twin history {twin} {name}  # then check the sensor"),
    }
}

/// The command that registers a device for the instance `name`, or for one in any district.
pub(super) fn registration(service: &Service, name: Option<&str>, kind: &str) -> String {
    let district = name.filter(|_| !service.is_city_wide).map_or("DISTRICT", district_of_short);
    format!("kvarter twin register {district}/NAME --kind {kind}")
}

fn time_text(time: Time) -> String {
    kvarter_records::conversion::timestamp(time.0 / 1_000_000 * 1_000_000).to_string()
}

fn fault_code(fault: Fault) -> &'static str {
    match fault {
        Fault::NoTwin => "no_twin",
        Fault::Missing => "missing",
        Fault::Stale => "stale",
        Fault::Uncertain => "uncertain",
        Fault::OutOfRange => "out_of_range",
        Fault::NotFollowing => "not_following",
    }
}

fn input_json(input: &Input) -> Json {
    crate::json::fields!(input: kind, attribute, required, age_max_s, alternative, without)
}

fn input_from_public(input: &v1::Input) -> Input {
    same_fields!(Input: copy_fields!(input => Input {}))
}
