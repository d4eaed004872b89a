//! The twins of the test harness.

use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};
use std::time::Duration;

use kvarter_conventions::Point;
use serde::Deserialize;

use crate::{
    Change, Controller, Decisions, Definition, Desired, Exclusion, Identity, Plausibility, Previous, Quality, Reach,
    Reported, Role, SensorPace, StoredReason, TEXT_BYTES_MAX, Time, TwinId, Twins, Value, ValueRef, kinds,
};

#[derive(Default)]
pub(super) struct World {
    twins: Vec<TwinState>,
    ids: BTreeMap<String, TwinId>,
}

struct TwinState {
    name: String,
    stable_name: String,
    kind: &'static KindDocument,
    location: Option<Point>,
    labels: BTreeMap<String, String>,
    registered: Time,
    version: u64,
    is_retired: bool,
    is_out_of_service: bool,
    /// The service's next run does not get it.
    is_unlisted: bool,
    reported: BTreeMap<String, Observation>,
    desired: BTreeMap<String, Priorities>,
}

struct Observation {
    value: Value,
    observed: Time,
    unchanged_since: Time,
    pace: SensorPace,
    quality: Quality,
}

/// The highest first.
#[derive(Default)]
struct Priorities {
    stated: Option<Value>,
    own: Option<(Value, Option<Time>)>,
    safe_state: Option<Value>,
}

/// What the harness needs of a kind.
#[derive(Deserialize)]
struct KindDocument {
    name: String,
    attributes: Vec<AttributeDocument>,
    #[serde(default)]
    safe_state: BTreeMap<String, Value>,
    #[serde(default)]
    safe_after_s: u32,
    #[serde(default)]
    closed: Vec<String>,
    #[serde(default)]
    reasons: BTreeMap<String, BTreeMap<String, String>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct AttributeDocument {
    name: String,
    minimum: Option<f64>,
    maximum: Option<f64>,
    bytes_max: Option<usize>,
    tolerance: f64,
    property: bool,
    derived: bool,
    refers_to: Vec<String>,
    plausible: Plausibility,
}

/// The English template of a reason.
pub(super) fn template(reason: &StoredReason<'_>) -> Option<&'static String> {
    KindDocument::named(reason.service).reasons.get(reason.code)?.get("en")
}

impl KindDocument {
    fn named(name: &str) -> &'static Self {
        static PARSED: LazyLock<Vec<OnceLock<KindDocument>>> =
            LazyLock::new(|| kinds::DOCUMENTS.iter().map(|_| OnceLock::new()).collect());
        let index = kinds::DOCUMENTS.iter().position(|(known, ..)| *known == name).expect("a built-in kind");
        PARSED[index].get_or_init(|| serde_json::from_str(kinds::DOCUMENTS[index].2).expect("a valid kind"))
    }

    fn attribute(&self, name: &str) -> Option<&AttributeDocument> {
        self.attributes.iter().find(|attribute| attribute.name == name)
    }

    /// Common attributes such as `mode` are not in the document, and allow everything.
    fn allows(&self, name: &str, value: &Value) -> bool {
        let Some(attribute) = self.attribute(name) else { return true };
        if let Some(text) = value.text() {
            return text.len() <= attribute.bytes_max.unwrap_or(TEXT_BYTES_MAX);
        }
        let range = attribute.minimum.unwrap_or(f64::MIN)..=attribute.maximum.unwrap_or(f64::MAX);
        value.as_ref().number().is_none_or(|number| range.contains(&number))
    }
}

impl World {
    pub(super) fn register(&mut self, name: &str, kind: &str, location: Option<Point>, now: Time) {
        let id = TwinId(u32::try_from(self.twins.len()).expect("few twins"));
        assert!(self.ids.insert(name.to_owned(), id).is_none(), "{name} is registered twice");
        self.twins.push(TwinState {
            name: name.to_owned(),
            stable_name: name.to_owned(),
            kind: KindDocument::named(kind),
            location,
            labels: BTreeMap::new(),
            registered: now,
            version: 1,
            is_retired: false,
            is_out_of_service: false,
            is_unlisted: false,
            reported: BTreeMap::new(),
            desired: BTreeMap::new(),
        });
    }

    pub(super) fn retire(&mut self, id: TwinId) {
        self.change(id).is_retired = true;
        self.ids.retain(|_, other| *other != id);
    }

    pub(super) fn rename(&mut self, id: TwinId, name: &str) {
        assert!(self.ids.insert(name.to_owned(), id).is_none_or(|other| other == id), "{name} is taken");
        name.clone_into(&mut self.twins[id.0 as usize].name);
    }

    pub(super) fn take_out_of_service(&mut self, id: TwinId) {
        self.change(id).is_out_of_service = true;
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = TwinId> {
        (0..).map(TwinId).take(self.twins.len())
    }

    pub(super) fn names(&self, kind: &str) -> Vec<String> {
        let twins = self.twins.iter().filter(|twin| twin.kind.name == kind && !twin.is_retired);
        twins.map(|twin| twin.name.clone()).collect()
    }

    pub(super) fn label(&mut self, id: TwinId, key: &str, value: &str) {
        self.change(id).labels.insert(key.to_owned(), value.to_owned());
    }

    pub(super) fn state(&mut self, id: TwinId, attribute: &str, value: Value) {
        self.change(id).desired.entry(attribute.to_owned()).or_default().stated = Some(value);
    }

    pub(super) fn report(&mut self, id: TwinId, attribute: &str, value: Value, observed: Time) -> Quality {
        let twin = self.change(id);
        let last = twin.reported.get(attribute);
        let previous = last.and_then(|last| {
            let value = last.value.as_ref().number()?;
            let is_uncertain = last.quality == Quality::Uncertain;
            let Observation { observed, unchanged_since, pace, .. } = *last;
            Some(Previous { value, observed, unchanged_since, is_uncertain, pace })
        });
        let plausible = twin.kind.attribute(attribute).map(|attribute| &attribute.plausible);
        let number = value.as_ref().number();
        let quality = if !twin.kind.allows(attribute, &value) {
            Quality::OutOfRange
        } else if plausible.zip(number).is_some_and(|(rule, number)| rule.doubts(number, observed, previous)) {
            Quality::Uncertain
        } else {
            Quality::Good
        };
        let pace = match (plausible, number, previous) {
            (Some(rule), Some(number), Some(previous)) => rule.pace_after(number, observed, previous),
            _ => SensorPace::default(),
        };
        let unchanged_since = last.filter(|last| last.value == value).map_or(observed, |last| last.unchanged_since);
        twin.reported.insert(attribute.to_owned(), Observation { value, observed, unchanged_since, pace, quality });
        quality
    }

    /// Hides the twins that a cluster would not give to the service.
    pub(super) fn list_only(&mut self, controller: &dyn Controller, service: &Definition) {
        let seen = service.seen_by(controller);
        let lookups = controller.lookups();
        for id in self.ids().collect::<Vec<_>>() {
            let kind = self.twin(id).kind;
            let status = self.desired(id, "status").in_force.or_else(|| self.default_value(&kind.name, "status"));
            let is_closed = kind.closed.iter().any(|closed| status == Some(ValueRef::Text(closed)));
            let is_seen = seen.contains(&kind.name);
            let is_listed = match service.reach {
                Reach::District => is_seen,
                Reach::City => (is_seen && !is_closed) || service.keeps.contains(&kind.name.as_str()),
            };
            self.twins[id.0 as usize].is_unlisted = !is_listed && !lookups.contains(&self.identity(id));
        }
    }

    pub(super) fn check_metrics(&self, service: TwinId, metrics: &BTreeMap<&'static str, Value>) {
        for (name, value) in metrics {
            assert!(self.twin(service).kind.allows(name, value), "the metric `{name}` cannot be {value:?}");
        }
    }

    pub(super) fn derive(&mut self, service: &str, decisions: &Decisions, now: Time) {
        for (twin, values) in &decisions.derived {
            for (attribute, value) in values {
                self.store_result(twin, attribute, value, now, Quality::Good);
            }
        }
        // The harness keeps the metrics of the service apart from its twins.
        for (twin, values) in decisions.doubted.iter().filter(|(twin, _)| *twin != service) {
            for (attribute, value) in values {
                self.store_result(twin, attribute, value, now, Quality::Uncertain);
            }
        }
    }

    fn store_result(&mut self, name: &str, attribute: &str, value: &Value, observed: Time, quality: Quality) {
        let twin = self.change(self.ids[name]);
        assert!(twin.kind.allows(attribute, value), "`{attribute}` of {name} cannot be {value:?}");
        let pace = SensorPace::default();
        let result = Observation { value: value.clone(), observed, unchanged_since: observed, pace, quality };
        twin.reported.insert(attribute.to_owned(), result);
    }

    pub(super) fn steer(&mut self, decisions: &Decisions, now: Time) {
        for record in &decisions.records {
            if !self.ids.contains_key(&record.name) {
                self.register(&record.name, record.kind, record.location, now);
            }
        }
        for one in &decisions.desired {
            let twin = self.change(self.ids[&one.twin]);
            if let Change::Set { value, .. } | Change::SetSafeState(value) = &one.change {
                assert!(twin.kind.allows(&one.attribute, value), "{one:?} is out of range");
            }
            let priorities = twin.desired.entry(one.attribute.clone()).or_default();
            match &one.change {
                Change::Set { value, hold } => {
                    priorities.own = Some((value.clone(), hold.map(|hold| now.plus_seconds(hold.as_secs_f64()))));
                }
                Change::SetSafeState(value) => priorities.safe_state = Some(value.clone()),
                Change::Release => priorities.release(twin.kind, &one.attribute),
            }
        }
    }

    pub(super) fn turn_back(&mut self, by: Duration, now: Time) {
        for twin in &mut self.twins {
            let readings = twin.reported.values_mut().flat_map(|it| [&mut it.observed, &mut it.unchanged_since]);
            let holds = twin.desired.values_mut().filter_map(|it| it.own.as_mut()?.1.as_mut());
            for time in readings.chain(holds).chain([&mut twin.registered]).filter(|time| **time > now) {
                *time = time.plus_seconds(-by.as_secs_f64());
            }
        }
    }

    pub(super) fn end_holds(&mut self, now: Time) {
        for twin in &mut self.twins {
            for (attribute, priorities) in &mut twin.desired {
                if priorities.own.as_ref().is_some_and(|(_, end)| end.is_some_and(|end| end <= now)) {
                    priorities.release(twin.kind, attribute);
                }
            }
        }
    }

    fn twin(&self, id: TwinId) -> &TwinState {
        &self.twins[id.0 as usize]
    }

    fn change(&mut self, id: TwinId) -> &mut TwinState {
        let twin = &mut self.twins[id.0 as usize];
        twin.version += 1;
        twin
    }
}

impl Priorities {
    fn release(&mut self, kind: &KindDocument, attribute: &str) {
        self.own = None;
        if self.safe_state.is_none() && kind.safe_after_s > 0 {
            self.safe_state = kind.safe_state.get(attribute).cloned();
        }
    }
}

impl Twins for World {
    fn of_kind(&self, kind: &str) -> Vec<TwinId> {
        let is_wanted = |twin: &TwinState| twin.kind.name == kind && !twin.is_retired && !twin.is_unlisted;
        self.ids().filter(|id| is_wanted(self.twin(*id))).collect()
    }

    fn find(&self, name: &str) -> Option<TwinId> {
        self.ids.get(name).copied()
    }

    fn identity(&self, id: TwinId) -> Identity<'_> {
        let TwinState { name, kind, location, labels, registered, version, .. } = self.twin(id);
        Identity { name, kind: &kind.name, location: *location, labels, registered: *registered, version: *version }
    }

    fn stable_name(&self, id: TwinId) -> &str {
        &self.twin(id).stable_name
    }

    fn exclusion(&self, id: TwinId) -> Option<Exclusion> {
        self.twin(id).is_out_of_service.then_some(Exclusion::OutOfService)
    }

    fn reported(&self, id: TwinId, attribute: &str) -> Option<Reported<'_>> {
        let twin = self.twin(id);
        if twin.is_out_of_service && self.role(&twin.kind.name, attribute) == Some(Role::Measured) {
            return None;
        }
        let Observation { value, observed, quality, .. } = twin.reported.get(attribute)?;
        Some(Reported { value: value.as_ref(), observed: *observed, quality: *quality })
    }

    fn has_reported(&self, id: TwinId) -> bool {
        let twin = self.twin(id);
        twin.reported.keys().any(|attribute| self.role(&twin.kind.name, attribute) == Some(Role::Measured))
    }

    fn desired(&self, id: TwinId, attribute: &str) -> Desired<'_> {
        let twin = self.twin(id);
        let Some(Priorities { stated, own, safe_state }) = twin.desired.get(attribute) else {
            return Desired::default();
        };
        let own_value = own.as_ref().map(|(value, _)| value);
        let in_force = stated.as_ref().or(own_value).or(safe_state.as_ref()).map(Value::as_ref);
        let document = twin.kind.attribute(attribute);
        let meets = |(desired, reported): (ValueRef<'_>, &Observation)| match (desired, &reported.value) {
            (ValueRef::Number(one), Value::Number(other)) => {
                (one - other).abs() <= document.map_or(0.0, |it| it.tolerance)
            }
            (one, other) => one == other.as_ref(),
        };
        Desired {
            in_force,
            holder: if stated.is_some() { "user:operator" } else { "" },
            is_overridden: stated.is_some() && document.is_none_or(|document| !document.property),
            is_met: in_force.zip(twin.reported.get(attribute)).is_some_and(meets),
            own: own_value.map(Value::as_ref),
            own_until: own.as_ref().and_then(|(_, end)| *end),
            own_safe_state: safe_state.as_ref().map(Value::as_ref),
        }
    }

    fn steered_attributes(&self, id: TwinId) -> Vec<&str> {
        let steered = self.twin(id).desired.iter().filter(|(_, priorities)| priorities.own.is_some());
        steered.map(|(attribute, _)| attribute.as_str()).collect()
    }

    fn role(&self, kind: &str, attribute: &str) -> Option<Role> {
        let attribute = KindDocument::named(kind).attribute(attribute)?;
        Some(Role::of(attribute.property, !attribute.refers_to.is_empty(), attribute.derived))
    }

    fn default_value(&self, kind: &str, attribute: &str) -> Option<ValueRef<'_>> {
        KindDocument::named(kind).safe_state.get(attribute).map(Value::as_ref)
    }
}
