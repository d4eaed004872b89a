//! A service's view of one twin. It returns only values that the service may trust.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use kvarter_conventions::{Point, district_of_short, last_part};

use crate::guard::{relative_name, trusted_value};
use crate::{
    Attribute, AttributeKey, Class, Exclusion, Input, Kind, Numeric, Reach, Role, Text, Time, TwinId, Twins, Type,
    ValueRef,
};

/// What all twins of one step share.
pub(crate) struct View<'a> {
    pub(crate) twins: &'a dyn Twins,
    pub(crate) inputs: &'a [Input],
    pub(crate) now: Time,
    pub(crate) reach: Reach,
}

/// A device, service or record of the kind `K`. Each attribute has a method that does the same as [`Twin::get`].
#[derive(Clone, Copy)]
pub struct Twin<'a, K> {
    pub(crate) view: &'a View<'a>,
    pub(crate) id: TwinId,
    kind: PhantomData<K>,
}

impl<'a, K: Kind> Twin<'a, K> {
    pub(crate) fn new(view: &'a View<'a>, id: TwinId) -> Self {
        Self { view, id, kind: PhantomData }
    }

    /// `{district}/{device}`
    pub fn full_name(self) -> &'a str {
        self.view.twins.identity(self.id).name
    }

    /// Without the district.
    pub fn name(self) -> &'a str {
        last_part(self.full_name())
    }

    /// The location with which it is registered. Vehicles report another one.
    pub fn place(self) -> Option<Point> {
        self.view.twins.identity(self.id).location
    }

    pub fn label(self, key: &str) -> Option<&'a str> {
        self.labels().get(key).map(String::as_str)
    }

    pub fn labels(self) -> &'a BTreeMap<String, String> {
        self.view.twins.identity(self.id).labels
    }

    pub fn registered(self) -> Time {
        self.view.twins.identity(self.id).registered
    }

    /// Whether it is out of service, or exempt from this service.
    pub fn is_excluded(self) -> bool {
        self.view.twins.exclusion(self.id).is_some()
    }

    /// Whether it is under repair. It then has no measurements, which does not show that a fault is over.
    pub fn is_out_of_service(self) -> bool {
        self.view.twins.exclusion(self.id) == Some(Exclusion::OutOfService)
    }

    /// Whether a reference names a device that is out of service.
    pub fn is_target_out_of_service(self, reference: Attribute<K, Text>) -> bool {
        let twins = self.view.twins;
        let target = self.target(reference).and_then(|name| twins.find(&name));
        target.is_some_and(|id| twins.exclusion(id) == Some(Exclusion::OutOfService))
    }

    /// Rises with each change of the twin.
    pub fn version(self) -> u64 {
        self.view.twins.identity(self.id).version
    }

    /// The attribute's value, unless it is missing, too old, uncertain or out of range. A device's measurement must be
    /// an input of the service. For a property or a record, the kind's default counts.
    pub fn get<T: Type>(self, attribute: Attribute<K, T>) -> Option<T::Value<'a>> {
        T::read(self.trusted(attribute.key)?)
    }

    /// Whether the twin has a value of its own for a property, and does not merely get its kind's default.
    pub fn has_own<T: Type>(self, attribute: Attribute<K, T>) -> bool {
        let twins = self.view.twins;
        let name = attribute.key.name;
        twins.desired(self.id, name).in_force.is_some() || twins.reported(self.id, name).is_some()
    }

    /// The same as [`Self::get`], for numbers and integers alike.
    pub fn number<T: Numeric>(self, attribute: Attribute<K, T>) -> Option<f64> {
        self.trusted(attribute.key)?.number()
    }

    /// The last valid value at any age, such as the place at which a silent vehicle was last seen.
    pub fn last_known<T: Type>(self, attribute: Attribute<K, T>) -> Option<T::Value<'a>> {
        let AttributeKey { name, role, .. } = attribute.key;
        T::read(trusted_value(self.view.twins, self.id, name, role, 0, self.view.now).ok()?)
    }

    /// A value that a service has computed, even if that service doubts it now. This is for a service's memory of its
    /// own findings, and for fallbacks that continue from the last result.
    pub fn last_result<T: Type>(self, attribute: Attribute<K, T>) -> Option<T::Value<'a>> {
        let reported = self.view.twins.reported(self.id, attribute.key.name)?;
        if reported.quality == crate::Quality::OutOfRange { None } else { T::read(reported.value) }
    }

    /// The cells of a list, row after row; empty if it has no value.
    pub fn cells(self, attribute: Attribute<K, Text>) -> Vec<serde_json::Value> {
        self.get(attribute).and_then(|list| serde_json::from_str(list).ok()).unwrap_or_default()
    }

    /// When the last reported value was observed, whether it is trusted or not.
    pub fn observed<T: Type>(self, attribute: Attribute<K, T>) -> Option<Time> {
        Some(self.view.twins.reported(self.id, attribute.key.name)?.observed)
    }

    /// The desired value in force, or else the kind's safe state. For a service, that is its setting.
    pub fn setting<T: Type>(self, attribute: Attribute<K, T>) -> Option<T::Value<'a>> {
        T::read(self.desired_or_default(attribute.key.name)?)
    }

    /// The desired value that this service has set, in force or not.
    pub fn ordered<T: Type>(self, attribute: Attribute<K, T>) -> Option<T::Value<'a>> {
        T::read(self.view.twins.desired(self.id, attribute.key.name).own?)
    }

    /// The desired value of an operator or an emergency, which overrides services.
    pub fn overridden<T: Type>(self, attribute: Attribute<K, T>) -> Option<T::Value<'a>> {
        let desired = self.view.twins.desired(self.id, attribute.key.name);
        if desired.is_overridden { T::read(desired.in_force?) } else { None }
    }

    /// Who has set the desired value in force.
    pub fn holder<T: Type>(self, attribute: Attribute<K, T>) -> &'a str {
        self.view.twins.desired(self.id, attribute.key.name).holder
    }

    /// The present name of the twin that a reference names, as `{district}/{device}`.
    pub fn target(self, reference: Attribute<K, Text>) -> Option<String> {
        let twins = self.view.twins;
        let written = resolve(self.get(reference)?, self.full_name());
        match twins.find(&written).map(|id| twins.identity(id).name) {
            Some(present) if present != written => Some(present.to_owned()),
            _ => Some(written),
        }
    }

    pub fn refers_to<O: Kind>(self, reference: Attribute<K, Text>, other: Twin<'_, O>) -> bool {
        self.target(reference).is_some_and(|target| target == other.full_name())
    }

    /// For a service: the mode that is set.
    pub fn mode(self) -> crate::Mode {
        crate::Mode::named(self.desired_or_default(crate::Mode::ATTRIBUTE))
    }

    /// For a service: a metric that several kinds have, such as one of [`crate::GAIN_METRICS`].
    pub fn metric(self, name: &str) -> Option<f64> {
        trusted_value(self.view.twins, self.id, name, Role::Measured, 0, self.view.now).ok()?.number()
    }

    /// For a record: a text, for a parser that names its attributes itself.
    pub fn record_text(self, name: &str) -> Option<&'a str> {
        Text::read(self.desired_or_default(name)?)
    }

    fn desired_or_default(self, attribute: &str) -> Option<ValueRef<'a>> {
        let twins = self.view.twins;
        twins.desired(self.id, attribute).in_force.or_else(|| twins.default_value(K::NAME, attribute))
    }

    fn trusted(self, key: AttributeKey) -> Option<ValueRef<'a>> {
        if K::CLASS == Class::Record {
            return self.desired_or_default(key.name);
        }
        let View { twins, inputs, now, .. } = *self.view;
        let input = inputs.iter().find(|input| input.attribute == key.name && input.kind == key.kind);
        let needs_declaration = K::CLASS == Class::Device && key.role == Role::Measured;
        debug_assert!(input.is_some() || !needs_declaration, "{}.{} is not a declared input", key.kind, key.name);
        let age_max_s = input.map_or(0, |input| input.age_max_s);
        trusted_value(twins, self.id, key.name, key.role, age_max_s, now).ok()
    }
}

/// The full name for a reference of the twin `from`, which may leave out their common district.
pub fn resolve(reference: &str, from: &str) -> String {
    if reference.contains('/') { reference.to_owned() } else { format!("{}/{reference}", district_of_short(from)) }
}

/// Returns a reference of the twin `from` with the present name of its target, in the same form.
pub(crate) fn follow_rename<'a>(twins: &'a dyn Twins, reference: &'a str, from: &str) -> &'a str {
    let Some(id) = twins.find(&resolve(reference, from)) else { return reference };
    let present = twins.identity(id).name;
    if reference.contains('/') { present } else { relative_name(present, from) }
}
