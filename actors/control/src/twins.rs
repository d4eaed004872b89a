//! The twin data that the cluster, or a test harness, gives the framework. Nothing here is guarded: services use
//! [`crate::Twin`].

use std::collections::BTreeMap;

use kvarter_conventions::Point;

use crate::{Role, Time, ValueRef};

/// Identifies a twin within one [`Twins`]. For a service of a district it is the same in every step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TwinId(pub u32);

/// The twins in the scope of one service. Methods may panic for an id that they have not given out.
pub trait Twins {
    /// In the order of their registration.
    fn of_kind(&self, kind: &str) -> Vec<TwinId>;

    /// The twin that has the name `{district}/{device}`, or had it before it was renamed.
    fn find(&self, name: &str) -> Option<TwinId>;

    fn identity(&self, id: TwinId) -> Identity<'_>;

    /// The full name under which the device got its id. Services get it as a [`crate::DeviceKey`].
    fn stable_name(&self, id: TwinId) -> &str {
        self.identity(id).name
    }

    /// Why people have taken the twin away from this service, if they have.
    fn exclusion(&self, _id: TwinId) -> Option<Exclusion> {
        None
    }

    /// The measurements of a device that is out of service are absent.
    fn reported(&self, id: TwinId, attribute: &str) -> Option<Reported<'_>>;

    /// Whether the device has ever reported a measurement.
    fn has_reported(&self, id: TwinId) -> bool;

    fn desired(&self, id: TwinId, attribute: &str) -> Desired<'_>;

    /// The attributes for which the service has set a desired value.
    fn steered_attributes(&self, id: TwinId) -> Vec<&str>;

    /// `None`: the kind has no such attribute.
    fn role(&self, kind: &str, attribute: &str) -> Option<Role>;

    /// The value in the kind's safe state, which for a service, a record or a property is its default.
    fn default_value(&self, kind: &str, attribute: &str) -> Option<ValueRef<'_>>;

    /// Whether the attribute is a text or an enum. Known only for city-wide services.
    fn takes_text(&self, _kind: &str, _attribute: &str) -> bool {
        false
    }
}

/// Each of these releases a device, and none is a problem of the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion {
    OutOfService,
    Exempt,
    /// A person on site or another controller has taken the device over.
    Overridden,
}

#[derive(Clone, Copy)]
pub struct Identity<'a> {
    /// `{district}/{device}`
    pub name: &'a str,
    pub kind: &'a str,
    pub location: Option<Point>,
    pub labels: &'a BTreeMap<String, String>,
    pub registered: Time,
    pub version: u64,
}

#[derive(Clone, Copy)]
pub struct Reported<'a> {
    pub value: ValueRef<'a>,
    pub observed: Time,
    pub quality: Quality,
}

/// The quality of a reported value, apart from its age.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quality {
    Good,
    Uncertain,
    OutOfRange,
}

/// The desired values of one attribute.
#[derive(Clone, Copy, Default)]
pub struct Desired<'a> {
    /// The value with the highest priority, or the property.
    pub in_force: Option<ValueRef<'a>>,
    /// Who has set that value.
    pub holder: &'a str,
    /// An operator or an emergency holds the attribute.
    pub is_overridden: bool,
    /// The device reports the value in force, within the attribute's tolerance.
    pub is_met: bool,
    /// The service's value, in force or not.
    pub own: Option<ValueRef<'a>>,
    /// When that ends, by the cluster's clock.
    pub own_until: Option<Time>,
    /// What the service has set with [`crate::Scope::set_safe_state`].
    pub own_safe_state: Option<ValueRef<'a>>,
}
