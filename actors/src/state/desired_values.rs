//! Desired values of attributes, and their holders.
//!
//! The exact desired values of one attribute are its priority array: at most one for each priority, and the highest is
//! in force. Beside them stand bounds, one of each kind for each holder; [`crate::decide`] applies them.
//! A property is stored as the value of the default priority, and marked.

use std::sync::Arc;

use kvarter_conventions::{Holder, HolderKind};
use prost::Message as _;

use crate::{AttributeNumber, Priority, message};
use kvarter_control::{Value, ValueRef};

/// Whether a desired value is the wanted one, or a bound for it.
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
    pub holder: Holder,
    /// `client:{name}` that issued the command, if a command holds the value.
    pub caller: Option<Arc<str>>,
    /// When it ends, microseconds since 1970. `None`: when it is released.
    pub until_us: Option<i64>,
    /// When a person's hold with an end was set; 0: unknown, or another value.
    pub(crate) set_us: i64,
    /// Allowed difference of a reported number.
    pub(crate) tolerance: f64,
    /// It describes the asset, and is not sent to the device.
    pub(crate) is_property: bool,
    /// What an undo of its command restores.
    pub(crate) earlier: Option<Arc<message::Earlier>>,
}

impl DesiredValue {
    /// An exact value without holder or end.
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

    /// `None`: it has no value, or its attribute or priority is invalid.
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

    /// Whether a gateway must know it although its device reports the value: the hold has an end to wait for, or it is a
    /// person's order, which the device's local control must not undo.
    pub(crate) fn must_be_known(&self) -> bool {
        self.until_us.is_some() || self.is_order()
    }

    /// Whether it has one of the priorities of people's orders.
    pub fn is_order(&self) -> bool {
        matches!(self.priority, Priority::Emergency | Priority::Operator)
    }

    pub(crate) fn is_over(&self, now_us: i64) -> bool {
        self.until_us.is_some_and(|until_us| until_us <= now_us)
    }

    /// What the twin keeps of it, if it is a person's hold and is over.
    pub(crate) fn expired(&self, now_us: i64) -> Option<message::ExpiredHold> {
        (self.is_order() && self.is_over(now_us)).then_some(message::ExpiredHold {
            attribute: self.attribute.to_message(),
            set_us: self.set_us,
            until_us: self.until_us?,
            ended_us: now_us,
            found_early_us: 0,
        })
    }

    /// Whether the scheduler has set it. A client may use the same priority, but not a schedule's record as the holder.
    pub(crate) fn is_of_schedule(&self) -> bool {
        let is_held = self.priority == Priority::Schedule && self.bound == Bound::Exact && self.until_us.is_some();
        is_held && self.holder.kind() == HolderKind::Schedule
    }

    /// Whether a service holds it. Only the holders of services and schedules are names of twins.
    pub(crate) fn is_of_service(&self) -> bool {
        self.holder.is_twin() && !self.is_order() && self.priority != Priority::Limit && !self.is_of_schedule()
    }

    /// Among all values of a twin: each of a schedule that is overridden, with the one that overrides it.
    pub fn outranked_schedules(all: &[Self]) -> impl Iterator<Item = (&Self, &Self)> {
        all.iter().filter(|desired| desired.is_of_schedule()).filter_map(move |scheduled| {
            let mut exact = all.iter().filter(|it| it.attribute == scheduled.attribute && it.bound == Bound::Exact);
            Some((scheduled, exact.find(|it| it.is_order() || it.priority == Priority::Service)?))
        })
    }

    /// Whether it stays until a person changes it, which a value of a service or the safe state does not.
    pub fn is_stated(&self) -> bool {
        let is_of_person =
            matches!(self.priority, Priority::Operator | Priority::Default) && self.holder.kind() != HolderKind::SafeState;
        is_of_person && self.bound == Bound::Exact && self.until_us.is_none()
    }

    /// Its place among the device's desired values.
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

/// Where a desired value stands among those of a device. The exact ones of an attribute come first, the one in force
/// before the others.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub(crate) attribute: AttributeNumber,
    bound: Bound,
    pub(crate) priority: Priority,
    /// Of a bound.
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

    /// A message without a value. The default priority is written as 0, as before there were others.
    pub(crate) fn to_message(&self) -> message::DesiredAttribute {
        message::DesiredAttribute {
            attribute: self.attribute.to_message(),
            bound: self.bound as u32,
            priority: if self.priority == Priority::Default { 0 } else { self.priority.to_message() },
            holder: self.holder.as_ref().map(Holder::to_string).unwrap_or_default(),
            ..Default::default()
        }
    }

    /// Whether it is the place of the lowest priority, which has an older form in the log.
    pub(crate) fn is_default(&self) -> bool {
        self.bound == Bound::Exact && self.priority == Priority::Default
    }
}

/// A device's desired values in the order of their places. Cheap to clone, and one pointer in each twin.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct DesiredValues(Option<Arc<Vec<DesiredValue>>>);

impl DesiredValues {
    pub(crate) fn all(&self) -> &[DesiredValue] {
        self.0.as_ref().map_or(&[], |desired_values| desired_values)
    }

    pub(crate) fn at(&self, place: &Place) -> Option<&DesiredValue> {
        self.find(place).ok().map(|found| &self.all()[found])
    }

    /// Those of one attribute.
    pub(crate) fn of(&self, attribute: AttributeNumber) -> &[DesiredValue] {
        let all = self.all();
        &all[all.partition_point(|it| it.attribute < attribute)..all.partition_point(|it| it.attribute <= attribute)]
    }

    /// The highest for each attribute.
    pub(crate) fn in_force(&self) -> impl Iterator<Item = &DesiredValue> {
        let mut last = None;
        let exact = self.all().iter().filter(|desired| desired.bound == Bound::Exact);
        exact.filter(move |desired| last.replace(desired.attribute) != Some(desired.attribute))
    }

    /// The exact values of an attribute, the highest first. Limits and properties are none.
    pub(crate) fn wanted(&self, attribute: AttributeNumber) -> impl Iterator<Item = &DesiredValue> {
        let exact = self.all().iter().filter(move |desired| desired.attribute == attribute && desired.bound == Bound::Exact);
        exact.filter(|desired| desired.priority != Priority::Limit && !desired.is_property)
    }

    /// Whether there are properties, and nothing else.
    pub(super) fn has_only_properties(&self) -> bool {
        self.0.is_some() && self.all().iter().all(|desired| desired.is_property)
    }

    /// Whether both are encoded alike. Equality is not enough, since 0 equals −0.
    pub(super) fn is_identical(&self, other: &Self) -> bool {
        let bytes = |desired: &DesiredValue| desired.to_message().encode_to_vec();
        self == other && self.all().iter().map(bytes).eq(other.all().iter().map(bytes))
    }

    /// Earliest end of any, microseconds since 1970.
    pub(crate) fn due_us(&self) -> Option<i64> {
        self.all().iter().filter_map(|desired| desired.until_us).min()
    }

    /// Adds a desired value, or replaces the one in its place.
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
