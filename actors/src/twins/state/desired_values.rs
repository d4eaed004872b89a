//! The desired values of a twin, kept as one priority array per attribute.
//!
//! Several parties want to control the same attribute: a service dims a lamp to 50 percent, and an operator asks for 93
//! percent. If the last write won, the lamp would alternate between the two, and nobody could tell who controls it. So
//! each attribute has a priority array, as in BACnet, with one slot for each `Priority`. A desired value records its
//! holder and, optionally, its end time. Only the value with the highest priority is *in force*. The lower ones stay
//! stored, so the next one takes over when it ends. They are delivered along with it, so that a gateway can continue
//! without the cluster. After the last one, the device goes to its kind's safe state or back to its local control
//! (`safe_state.rs`).
//!
//! Priorities alone cannot express "at most 60 percent" or "do not switch every few seconds". For that, a desired value
//! can be a *bound*, which clamps the values of its own and lower priorities, and a kind can declare interlocks and
//! rate limits. When one of these applies, `decide/limits.rs` stores the resulting value in the top slot,
//! `Priority::Limit`. The requested value stays below it, and returns when the limit ends. So the first exact value of
//! an attribute is the one in force, with the limits already applied. Its end time must be read from the requested
//! value (`TwinRef::wanted`), because the end time of a limited value only marks when the next change is allowed.
//!
//! Properties, which describe the asset, use the same storage. A property is a marked value of the default priority,
//! and is never sent to the device.
//!
//! Invariants:
//!
//! - A slot holds at most one value. An exact value's slot is its attribute and priority, so two holders with the same
//!   priority overwrite each other, unless `decide/desired.rs` protects the first (a schedule's or a playbook's value).
//!   A bound's slot also includes its direction and its holder, so the bounds of different holders coexist.
//! - The values of a twin are sorted by slot: by attribute, then exact values before bounds, then highest priority
//!   first. Lookups and finding the value in force rely on this order.
//! - Values are added and removed only by applying facts. An expired value stays in force until the leader's sweep
//!   commits its end, so replicas agree without reading a clock.
//!
//! The decisions are recorded in `actors/docs/decisions/desired-values.md` and `bounds.md`.

use std::sync::Arc;

use kvarter_conventions::{Holder, HolderKind};
use prost::Message as _;

use crate::{AttributeNumber, Kind, Priority, message};
use kvarter_control::{Value, ValueRef};

/// Whether a desired value is an exact value, or an upper or lower bound for other values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bound {
    #[default]
    Exact = 0,
    AtMost = 1,
    AtLeast = 2,
}

impl Bound {
    pub(crate) fn from_message(bound: u32) -> Option<Self> {
        [Self::Exact, Self::AtMost, Self::AtLeast].into_iter().find(|known| *known as u32 == bound)
    }
}

/// A desired value of an attribute.
#[derive(Clone, Debug, PartialEq)]
pub struct DesiredValue {
    pub bound: Bound,
    pub attribute: AttributeNumber,
    pub priority: Priority,
    pub value: Value,
    /// Who set the value: `{district}/{service}`, `client:{name}` or `command {id}`. Empty if that is unknown.
    pub holder: Holder,
    /// If a command holds the value, the caller `client:{name}` that issued the command.
    pub caller: Option<Arc<str>>,
    /// When the value expires, in microseconds since 1970. `None` means that it lasts until it is released.
    pub until_us: Option<i64>,
    /// When a person set this value for a limited time, which is needed to correct its end after a clock error. Zero
    /// for all other values, and if the time is unknown.
    pub(crate) set_us: i64,
    /// How far a reported number may differ from this value and still count as meeting it.
    pub(crate) tolerance: f64,
    /// Whether this is a property, which describes the asset and is not sent to the device.
    pub(crate) is_property: bool,
    /// What to restore if the command that set this value is undone.
    pub(crate) earlier: Option<Arc<message::Earlier>>,
}

impl DesiredValue {
    /// Creates a desired value that is an exact target rather than a minimum or maximum. It has no end time, and does
    /// not name who set it.
    pub(crate) fn new(attribute: AttributeNumber, priority: Priority, value: Value) -> Self {
        Self {
            bound: Bound::Exact,
            attribute,
            priority,
            value,
            holder: Holder::default(),
            caller: None,
            until_us: None,
            set_us: 0,
            tolerance: 0.0,
            is_property: false,
            earlier: None,
        }
    }

    /// Decodes a desired value. Returns `None` if the message has no value, or an invalid attribute, priority or bound.
    pub fn from_message(desired: &message::DesiredAttribute) -> Option<Self> {
        Some(Self {
            bound: Bound::from_message(desired.bound)?,
            attribute: AttributeNumber::from_message(desired.attribute)?,
            priority: Priority::from_message(desired.priority)?,
            value: Value::from_message(desired.value.as_ref()?)?,
            holder: desired.holder.as_str().into(),
            caller: Some(desired.caller.as_str()).filter(|caller| !caller.is_empty()).map(Into::into),
            until_us: (desired.until_us != 0).then_some(desired.until_us),
            set_us: desired.set_us,
            tolerance: desired.tolerance,
            is_property: desired.is_property,
            earlier: desired.earlier.clone().map(Arc::from),
        })
    }

    pub(crate) fn to_message(&self) -> message::DesiredAttribute {
        message::DesiredAttribute {
            value: Some(self.value.to_message()),
            holder: self.holder.to_string(),
            caller: self.caller.as_deref().unwrap_or_default().to_owned(),
            until_us: self.until_us.unwrap_or_default(),
            set_us: self.set_us,
            tolerance: self.tolerance,
            is_property: self.is_property,
            earlier: self.earlier.as_deref().cloned().map(Box::new),
            ..self.place().to_message()
        }
    }

    /// Whether the gateway must be sent this value even if the device already reports it. That is the case if the value
    /// has an end time that the gateway must know, or has operator or emergency priority, which the device's local
    /// control must not override.
    pub(crate) fn must_be_known(&self) -> bool {
        self.until_us.is_some() || self.is_order()
    }

    /// Whether the value has one of the priorities that people use: emergency or operator.
    pub fn is_order(&self) -> bool {
        matches!(self.priority, Priority::Emergency | Priority::Operator)
    }

    pub(crate) fn is_over(&self, now_us: i64) -> bool {
        self.until_us.is_some_and(|until_us| until_us <= now_us)
    }

    /// If a person set this value and it has expired, returns a record of that expiry. The twin keeps the record in
    /// case the clock turns out to have been ahead.
    pub(crate) fn expired(&self, now_us: i64) -> Option<message::ExpiredHold> {
        (self.is_order() && self.is_over(now_us)).then_some(message::ExpiredHold {
            attribute: self.attribute.to_message(),
            set_us: self.set_us,
            until_us: self.until_us?,
            ended_us: now_us,
            found_early_us: 0,
        })
    }

    /// Whether the scheduler has set this value. A client may use the same priority, but cannot name a schedule's
    /// record as the holder.
    pub(crate) fn is_of_schedule(&self) -> bool {
        let is_held = self.priority == Priority::Schedule && self.bound == Bound::Exact && self.until_us.is_some();
        is_held && self.holder.kind() == HolderKind::Schedule
    }

    /// Whether a service holds this value. Only services and schedules have a twin's name as their holder name.
    pub(crate) fn is_of_service(&self) -> bool {
        self.holder.is_twin() && !self.is_order() && self.priority != Priority::Limit && !self.is_of_schedule()
    }

    /// Finds the schedule values among `all` of a twin's values that are overridden. Each is paired with the value that
    /// overrides it.
    pub fn outranked_schedules(all: &[Self]) -> impl Iterator<Item = (&Self, &Self)> {
        all.iter().filter(|desired| desired.is_of_schedule()).filter_map(move |scheduled| {
            let mut exact = all.iter().filter(|it| it.attribute == scheduled.attribute && it.bound == Bound::Exact);
            Some((scheduled, exact.find(|it| it.is_order() || it.priority == Priority::Service)?))
        })
    }

    /// Whether the value describes the device, as the limit of an alarm does, instead of steering it. Such a value is
    /// not a hold. `kind` is that of the device.
    pub fn is_setting(&self, kind: &Kind) -> bool {
        let is_property = kind.attribute(self.attribute).is_some_and(|attribute| attribute.property);
        self.holder.kind().is_setting(is_property)
    }

    /// Whether the value stays until a person changes it. Values of services and the safe state do not.
    pub fn is_stated(&self) -> bool {
        let is_of_person = matches!(self.priority, Priority::Operator | Priority::Default)
            && self.holder.kind() != HolderKind::SafeState;
        is_of_person && self.bound == Bound::Exact && self.until_us.is_none()
    }

    /// The key under which the device stores this value. A new value with the same key replaces it.
    pub(crate) fn place(&self) -> Place {
        let (attribute, bound, priority) = (self.attribute, self.bound, self.priority);
        Place { attribute, bound, priority, holder: (bound != Bound::Exact).then(|| self.holder.clone()) }
    }

    /// Whether a device that reports a value with this [`ValueRef::fingerprint`] has the desired value.
    pub(crate) fn is_met_by(&self, fingerprint: u64) -> bool {
        match self.value.as_ref() {
            ValueRef::Number(number) => (number - f64::from_bits(fingerprint)).abs() <= self.tolerance,
            value => value.fingerprint() == fingerprint,
        }
    }
}

/// The key under which a device stores a desired value, and by which its values are sorted. For each attribute, exact
/// targets sort before minimums and maximums, and the target in force sorts first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub(crate) attribute: AttributeNumber,
    bound: Bound,
    pub(crate) priority: Priority,
    /// Who set the value, if it is a minimum or maximum, so that several callers can each have their own. `None` for an
    /// exact target, of which there is only one per attribute and priority.
    holder: Option<Holder>,
}

impl Place {
    pub(crate) fn exact(attribute: AttributeNumber, priority: Priority) -> Self {
        Self { attribute, bound: Bound::Exact, priority, holder: None }
    }

    pub(crate) fn from_message(place: &message::DesiredAttribute) -> Option<Self> {
        let bound = Bound::from_message(place.bound)?;
        Some(Self {
            attribute: AttributeNumber::from_message(place.attribute)?,
            bound,
            priority: Priority::from_message(place.priority)?,
            holder: (bound != Bound::Exact).then(|| place.holder.as_str().into()),
        })
    }

    /// Encodes this key as a message without a value. The default priority is written as 0, as it was before there were
    /// other priorities.
    pub(crate) fn to_message(&self) -> message::DesiredAttribute {
        message::DesiredAttribute {
            attribute: self.attribute.to_message(),
            bound: self.bound as u32,
            priority: if self.priority == Priority::Default { 0 } else { self.priority.to_message() },
            holder: self.holder.as_ref().map(Holder::to_string).unwrap_or_default(),
            ..Default::default()
        }
    }

    /// Whether this is the key of an exact target (not a minimum or maximum) at the default priority. The log records
    /// the end of such a value in an older format.
    pub(crate) fn is_default(&self) -> bool {
        self.bound == Bound::Exact && self.priority == Priority::Default
    }
}

/// A device's desired values, sorted by `Place`. The list is cheap to clone, and takes one pointer in each twin.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct DesiredValues(Option<Arc<Vec<DesiredValue>>>);

impl DesiredValues {
    pub(crate) fn all(&self) -> &[DesiredValue] {
        self.0.as_ref().map_or(&[], |desired_values| desired_values)
    }

    pub(crate) fn at(&self, place: &Place) -> Option<&DesiredValue> {
        self.find(place).ok().map(|found| &self.all()[found])
    }

    /// The values and bounds of one attribute.
    pub(crate) fn of(&self, attribute: AttributeNumber) -> &[DesiredValue] {
        let all = self.all();
        &all[all.partition_point(|it| it.attribute < attribute)..all.partition_point(|it| it.attribute <= attribute)]
    }

    /// The exact value with the highest priority for each attribute.
    pub(crate) fn in_force(&self) -> impl Iterator<Item = &DesiredValue> {
        let mut last = None;
        let exact = self.all().iter().filter(|desired| desired.bound == Bound::Exact);
        exact.filter(move |desired| last.replace(desired.attribute) != Some(desired.attribute))
    }

    /// The target values that were requested for an attribute, highest priority first. This leaves out minimums and
    /// maximums, the values that the shard computes to enforce limits, and properties (which only describe the asset).
    pub(crate) fn wanted(&self, attribute: AttributeNumber) -> impl Iterator<Item = &DesiredValue> {
        let exact =
            self.all().iter().filter(move |desired| desired.attribute == attribute && desired.bound == Bound::Exact);
        exact.filter(|desired| desired.priority != Priority::Limit && !desired.is_property)
    }

    /// Whether the list is not empty and has only properties: values that describe the asset and are not sent to the
    /// device.
    pub(super) fn has_only_properties(&self) -> bool {
        self.0.is_some() && self.all().iter().all(|desired| desired.is_property)
    }

    /// Whether both lists have the same encoding. Equality is not enough, because 0 equals −0.
    pub(super) fn is_identical(&self, other: &Self) -> bool {
        let bytes = |desired: &DesiredValue| desired.to_message().encode_to_vec();
        self == other && self.all().iter().map(bytes).eq(other.all().iter().map(bytes))
    }

    /// The earliest end time of any of the values, in microseconds since 1970.
    pub(crate) fn due_us(&self) -> Option<i64> {
        self.all().iter().filter_map(|desired| desired.until_us).min()
    }

    /// Adds a desired value, replacing any value with the same key (`Place`).
    pub(crate) fn put(&mut self, desired: DesiredValue) {
        let found = self.find(&desired.place());
        let desired_values = Arc::make_mut(self.0.get_or_insert_default());
        match found {
            Ok(index) => desired_values[index] = desired,
            Err(index) => {
                desired_values.reserve_exact(1);
                desired_values.insert(index, desired);
            }
        }
    }

    pub(crate) fn end(&mut self, place: &Place) {
        let Ok(index) = self.find(place) else { return };
        let rest = [&self.all()[..index], &self.all()[index + 1..]].concat();
        self.0 = (!rest.is_empty()).then(|| rest.into());
    }

    fn find(&self, place: &Place) -> Result<usize, usize> {
        self.all().binary_search_by(|desired| desired.place().cmp(place))
    }
}
