//! What one instance of a service has and lacks, by the guards that the service itself uses. Nodes answer
//! `CheckInputs` with it.

mod leaks;
mod snapshot;

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{HandBack, InputCheck, InputFault, InputFaultCount, InputLack, InputState, Kind, Twin};
use kvarter_control::kinds::{ElectricityPrice, Grid, Leaks, Transformer, WaterPump, water_pump};
use kvarter_control::{
    Definition, DistrictPrice, Fault, Finding, Input, Inspection, Kind as _, Reach, Role, Time, TwinId, Twins as _,
    ValueRef, resolve,
};

pub use self::snapshot::Snapshot;
use crate::catalog::{role, safe_state, steered};
use crate::conversion::kind::input_from_public;
use crate::conversion::timestamp;

/// The declarations of a built-in or external service.
pub struct Service {
    pub kind: String,
    pub inputs: Vec<Input>,
    /// Empty for an external service.
    pub runs_with: &'static [&'static str],
    pub is_city_wide: bool,
    /// The kinds whose twins a check needs.
    pub sees: Vec<String>,
}

impl Service {
    pub fn of(kind: &Kind, built_in: &[Definition]) -> Self {
        let inputs: Vec<Input> = kind.inputs.iter().map(input_from_public).collect();
        let mut sees: BTreeSet<&str> = inputs.iter().map(|input| input.kind.as_str()).collect();
        let released = inputs.iter().flat_map(|input| &input.releases);
        sees.extend(released.map(|released| released.split_once('.').map_or(released.as_str(), |(kind, _)| kind)));
        let sees = sees.into_iter().map(str::to_owned).collect();
        let definition = built_in.iter().find(|definition| definition.kind == kind.name);
        Self {
            kind: kind.name.clone(),
            inputs,
            runs_with: definition.map_or(&[], |definition| definition.runs_with),
            is_city_wide: definition.is_some_and(|definition| definition.reach == Reach::City),
            sees,
        }
    }

    /// The kinds whose twins a snapshot must have: those that the service sees, and those that decide on its price.
    pub fn kinds_to_read(&self) -> Vec<&str> {
        let mut kinds: Vec<&str> = self.sees.iter().map(String::as_str).collect();
        if self.uses_only_district_price() {
            kinds.extend(DistrictPrice::KINDS);
        }
        kinds
    }

    /// External services may read any price, and a pump can have a tariff of its own.
    fn uses_only_district_price(&self) -> bool {
        let is_tariff = |input: &Input| input.kind == WaterPump::NAME && input.attribute == water_pump::TARIFF.key.name;
        let reads_prices = self.inputs.iter().any(|input| input.kind == ElectricityPrice::NAME);
        reads_prices && !self.runs_with.is_empty() && !self.is_city_wide && !self.inputs.iter().any(is_tariff)
    }

    /// The twins from which the instance `name` takes `input`.
    fn sources(&self, name: &str, input: &Input, snapshot: &Snapshot<'_>) -> BTreeSet<TwinId> {
        if input.kind == ElectricityPrice::NAME && self.uses_only_district_price() {
            return DistrictPrice::of(snapshot, name).twin().into_iter().collect();
        }
        snapshot.of_kind(&input.kind).into_iter().collect()
    }

    /// Whether `finding` is about a missing value that its twin does not need.
    fn can_do_without(&self, finding: &Finding<'_>, snapshot: &Snapshot<'_>, now: Time) -> bool {
        let Some(id) = finding.twin else { return false };
        let has = |attribute: &str| {
            let is_named = |input: &&Input| input.kind == finding.input.kind && input.attribute == attribute;
            self.inputs.iter().find(is_named).is_some_and(|input| input.trusted_value(snapshot, id, now).is_some())
        };
        let is_missing = matches!(finding.fault, Fault::Missing);
        self.kind == Leaks::NAME && is_missing && leaks::can_do_without(&finding.input.attribute, has)
    }

    /// Checks the instance `{district}/{service}`. Each list of the result names at most `names_max` twins.
    pub fn check(&self, name: &str, snapshot: &Snapshot<'_>, clock: Time, names_max: usize) -> InputCheck {
        let replay_time = if self.is_city_wide {
            kvarter_control::replay_time(snapshot, &self.inputs)
        } else {
            snapshot.replay_time(&self.sees)
        };
        let now = replay_time.unwrap_or(clock);
        let inspection = Inspection::new(snapshot, &self.inputs, name, now);
        let lack = |finding: &Finding<'_>| {
            let twin = finding.twin.map_or(name, |id| snapshot.identity(id).name).to_owned();
            let reported = finding.twin.and_then(|id| snapshot.reported(id, &finding.input.attribute));
            let age = reported.and_then(|reported| now.since(reported.observed).try_into().ok());
            InputLack { twin, fault: fault_to_public(finding.fault).into(), age }
        };
        let state = |input: &Input| {
            if input.setting && input.dependents(snapshot, &self.inputs, now).is_empty() {
                let (kind, attribute) = (input.kind.clone(), input.attribute.clone());
                return InputState { kind, attribute, needless: true, ..InputState::default() };
            }
            let findings = inspection.findings.iter().filter(|finding| std::ptr::eq(finding.input, input));
            let sources = self.sources(name, input, snapshot);
            let unused: Vec<TwinId> =
                snapshot.of_kind(&input.kind).into_iter().filter(|id| !sources.contains(id)).collect();
            let findings = findings.filter(|finding| finding.twin.is_none_or(|id| !unused.contains(&id)));
            let (spared, findings): (Vec<_>, Vec<_>) =
                findings.partition(|finding| self.can_do_without(finding, snapshot, now));
            let is_spared = findings.is_empty() && !spared.is_empty();
            let findings = if is_spared { spared } else { findings };
            let mut lacks: Vec<InputLack> = findings.into_iter().map(lack).collect();
            if sources.is_empty() && !unused.is_empty() {
                lacks.push(InputLack { twin: name.to_owned(), fault: InputFault::NoTwin.into(), age: None });
            }
            let wrong = without_target(snapshot, input, now);
            let needless = wrong.is_empty() && !is_needed(input) && (is_spared || has_no_choice(self, snapshot, input));
            lacks.extend(wrong);
            let twins = u32::try_from(sources.len()).expect("ids are as large");
            let faults = count_and_shorten(&mut lacks, names_max);
            InputState {
                kind: input.kind.clone(),
                attribute: input.attribute.clone(),
                needed: is_needed(input),
                needless,
                twins,
                trusted: twins.saturating_sub(faults.iter().map(|fault| fault.count).sum()),
                lacks,
                faults,
            }
        };
        let released: BTreeSet<&str> = inspection.released.iter().map(|id| snapshot.identity(*id).name).collect();
        InputCheck {
            inputs: self.inputs.iter().map(state).collect(),
            released: released.into_iter().take(names_max).map(str::to_owned).collect(),
            without_hand_back: without_hand_back(name, &self.inputs, snapshot).into_iter().take(names_max).collect(),
            replay_time: replay_time.map(|time| timestamp(time.0)),
            partial: false,
        }
    }
}

/// Keeps the first `names_max` lacks of each fault.
fn count_and_shorten(lacks: &mut Vec<InputLack>, names_max: usize) -> Vec<InputFaultCount> {
    let mut counts = BTreeMap::<i32, u32>::new();
    lacks.retain(|lack| {
        let count = counts.entry(lack.fault).or_default();
        *count += 1;
        *count as usize <= names_max
    });
    counts.into_iter().map(|(fault, count)| InputFaultCount { fault, count }).collect()
}

fn fault_to_public(fault: Fault) -> InputFault {
    match fault {
        Fault::NoTwin => InputFault::NoTwin,
        Fault::Missing => InputFault::Missing,
        Fault::Stale => InputFault::Stale,
        Fault::Uncertain => InputFault::Uncertain,
        Fault::OutOfRange => InputFault::OutOfRange,
        // Only a running service finds this one.
        Fault::NotFollowing => InputFault::Unspecified,
    }
}

/// Whether a service is not ready without the input, or else its alternative.
pub fn is_needed(input: &Input) -> bool {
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

/// The twins whose reference names no twin that the service sees, as after a typing error. Of a reference to any
/// kind, a service uses only the name.
fn without_target(snapshot: &Snapshot<'_>, input: &Input, now: Time) -> Vec<InputLack> {
    let attribute = snapshot.kinds.attribute(&input.kind, &input.attribute);
    if attribute.is_none_or(|attribute| role(attribute) != Role::Reference || attribute.refers_to == ["any"]) {
        return Vec::new();
    }
    let lack = |id| {
        let ValueRef::Text(target) = input.trusted_value(snapshot, id, now)? else { return None };
        let twin = snapshot.identity(id).name;
        let is_found = snapshot.find(&resolve(target, twin)).is_some();
        (!is_found).then(|| InputLack { twin: twin.to_owned(), fault: InputFault::Missing.into(), age: None })
    };
    snapshot.of_kind(&input.kind).into_iter().filter_map(lack).collect()
}

/// The devices of the instance `service` that have no safe state, and whose gateway cannot notify them of a release.
fn without_hand_back(service: &str, inputs: &[Input], snapshot: &Snapshot<'_>) -> Vec<String> {
    let kinds: BTreeSet<&str> = inputs.iter().map(|input| input.kind.as_str()).collect();
    let mut names = Vec::new();
    for kind in kinds.into_iter().filter_map(|kind| snapshot.kinds.named(kind)) {
        let is_steered = |twin: &Twin, attribute: &str| {
            let is_followed =
                |input: &Input| input.kind == kind.name && input.attribute == attribute && input.follows_within_s > 0;
            let mut held = twin.desired.iter().chain(&twin.outranked);
            inputs.iter().any(is_followed) || held.any(|held| held.attribute == attribute && held.holder == service)
        };
        for id in snapshot.of_kind(&kind.name) {
            let twin = snapshot.twin(id);
            let mut local = steered(kind).filter(|it| safe_state(kind, &it.name).is_none());
            let is_impossible = twin.connectivity.is_some_and(|it| it.hand_back() == HandBack::Impossible);
            if is_impossible && local.any(|attribute| is_steered(twin, &attribute.name)) {
                names.push(snapshot.identity(id).name.to_owned());
            }
        }
    }
    names
}
