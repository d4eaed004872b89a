//! Explains why a twin has the values that are in force. The API turns the result into sentences in its languages.
//!
//! A stored reason explains what a service last decided, and can be outdated: the service notices only later that
//! another value has replaced its own, and it may be off or gone. So this module checks the reason whenever a twin is
//! read.

mod holding;

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use kvarter_control::{Currency, Exclusion, REASON, StoredReason, ValueRef};
use kvarter_conventions::{district_of_short, last_part};

pub use self::holding::{Holding, Origin};
use crate::kind::{Class, Kind, Mode};
use crate::twins::decide::SERVICE_GONE_US;
use crate::twins::setting;
use crate::twins::state::desired_values::{Bound, DesiredValue};
use crate::{Catalog, Priority, ShardState, TwinRef, message};

/// The installation-wide settings and service states that a node needs to explain twins. They may be a few seconds old.
#[derive(Clone, Debug)]
pub struct Explainer {
    pub time_zone: TimeZone,
    pub currency: Currency,
    /// For the kind of each city-wide service: whether the service is off or has stopped.
    pub is_inactive: BTreeMap<&'static str, bool>,
}

/// The reason that a service has stored on a twin for its decision, whether that reason still applies, and the desired
/// values that apply in addition or instead.
pub struct Explained<'a> {
    pub kind: &'a Kind,
    pub reason: StoredReason<'a>,
    pub observed_us: i64,
    pub standing: Standing,
    /// The desired values in force that the service's `reason` does not explain, such as those that a schedule has set.
    pub holdings: Vec<Holding<'a>>,
}

/// Whether the reason that a service has stored for its last decision still explains the device's desired values, and
/// if not, why.
#[derive(Clone, Copy, PartialEq)]
pub enum Standing {
    Current,
    /// A value other than the service's is in force.
    Replaced,
    /// The service is off or gone.
    Inactive,
    /// The device still follows the last value that it was sent, because its gateway cannot hand it back to local
    /// control.
    NotHandedBack,
    /// The device is out of service, or exempt from the service.
    Excluded(Exclusion),
}

impl Explainer {
    /// Creates an explainer with the default currency, the euro.
    pub fn new(time_zone: TimeZone) -> Self {
        Self { time_zone, currency: Currency::default(), is_inactive: BTreeMap::new() }
    }

    /// Explains why a twin has the desired values that are in force now. Returns `None` if no service has stored a
    /// reason for a decision on the twin.
    pub fn explain<'a>(&self, twin: &'a message::Twin, catalog: &'a Catalog) -> Option<Explained<'a>> {
        let kind = catalog.kind(&twin.kind)?;
        let number = kind.attribute_named(REASON).filter(|attribute| attribute.is_reason())?.number.to_message();
        let reported = twin.reported.iter().find(|reported| reported.attribute == number)?;
        let ValueRef::Text(stored) = ValueRef::from_message(reported.value.as_ref()?)? else { return None };
        let reason = StoredReason::parse(stored)?;

        let is_inactive = self.is_inactive.get(reason.service).copied().unwrap_or(twin.lacks_service);
        let mut holdings = holdings(twin, kind, reason.service, catalog);
        let is_steering = !is_inactive && !reason.is_advice;
        // The service's reason is about the lowest-numbered attribute for which it has set a value, so check who
        // controls that attribute now. If the service has set no value, its reason explains why not, and is outdated
        // once any value other than the device's fallback (safe state) is in force.
        let is_replaced = match holdings.iter().find(|holding| holding.is_wanted) {
            Some(first) => first.origin != Origin::Own,
            None => holdings.iter().any(|holding| holding.origin != Origin::SafeState),
        };
        if is_steering && holdings.iter().any(|holding| holding.is_wanted) {
            holdings.retain(|holding| holding.is_scheduled() || holding.is_wanted && holding.origin != Origin::Own);
        }
        let exclusion = crate::twins::availability::exclusion(
            twin.availability.as_deref(),
            twin.binding.as_deref(),
            reason.service,
        );
        let standing = if !twin.releases.is_empty() && twin.hand_back() == message::HandBack::Impossible {
            Standing::NotHandedBack
        } else if let Some(exclusion) = exclusion {
            Standing::Excluded(exclusion)
        } else if is_inactive {
            Standing::Inactive
        } else if is_steering && is_replaced && !reason.is_release() {
            Standing::Replaced
        } else {
            Standing::Current
        };
        Some(Explained { kind, reason, observed_us: reported.observed_us, standing, holdings })
    }

    /// Returns the desired values in force that schedules have set. They serve as the explanation for a twin on which
    /// no service has stored a reason for a decision.
    pub fn scheduled<'a>(twin: &message::Twin, kind: &'a Kind, catalog: &Catalog) -> Vec<Holding<'a>> {
        // Fast path: most twins in a list have no value from a schedule.
        if twin.desired.iter().all(|desired| desired.priority != Priority::Schedule.to_message()) {
            return Vec::new();
        }
        let mut holdings = holdings(twin, kind, "", catalog);
        holdings.retain(Holding::is_scheduled);
        holdings
    }
}

/// The desired values in force that steer a twin, in the order of their attributes.
fn holdings<'a>(twin: &message::Twin, kind: &'a Kind, service: &str, catalog: &Catalog) -> Vec<Holding<'a>> {
    let is_own = |desired: &DesiredValue| {
        let holder = last_part(desired.holder.as_str()).replace('-', "_");
        // An external service may run under any name. So if both `service` and the value's owner are external, assume
        // that they are the same.
        let may_be_renamed = !catalog.runs_inside(service) && !catalog.runs_inside(&holder);
        desired.priority == Priority::Service && (holder == service || may_be_renamed)
    };
    let desired_values =
        twin.desired.iter().filter_map(DesiredValue::from_message).filter(|desired| desired.bound == Bound::Exact);
    let desired_values: Vec<DesiredValue> = desired_values.collect();
    let mut holdings = Vec::new();
    for array in desired_values.chunk_by(|one, other| one.attribute == other.attribute) {
        let Some(attribute) = kind.attribute(array[0].attribute).filter(|it| !it.property) else { continue };
        let is_wanted = array.iter().any(is_own);
        // The settings of a service and the content of a record control no device, so they need no explanation.
        if kind.class != Class::Device && !is_wanted {
            continue;
        }
        let in_force = match array {
            [limit, wanted, ..] if limit.priority == Priority::Limit && limit.value == wanted.value => wanted,
            _ => &array[0],
        };
        let origin = if is_own(in_force) { Origin::Own } else { Origin::of(in_force) };
        holdings.push(Holding { attribute, value: in_force.value.clone(), origin, is_wanted });
    }
    holdings
}

/// Whether a service has stored a reason for a decision on `twin`, but no service of that kind is running and switched
/// on in the twin's district. This is also true for reasons from city-wide services, which have no twin in the
/// district.
pub(crate) fn lacks_service(twin: TwinRef<'_>, state: &ShardState, catalog: &Catalog, now_us: i64) -> bool {
    let attribute = catalog.kind(twin.kind()).and_then(|kind| kind.attribute_named(REASON));
    let stored = attribute.and_then(|attribute| twin.reported_attribute(attribute.number)?.value.text());
    let Some(kind) = stored.and_then(|stored| catalog.kind(stored.split_once('.')?.0)) else { return false };
    let is_active = |name: &str| {
        let Some((record, service)) = state.service(name).zip(state.device_named(name)) else { return false };
        let is_running = record.stepped_us.max(record.steered_us) > now_us.saturating_sub(SERVICE_GONE_US);
        is_running && service.kind() == kind.name && setting::mode(kind, Some(service)) != Mode::Off
    };
    if is_active(&format!("{}/{}", district_of_short(twin.name()), kind.name.replace('_', "-"))) {
        return false;
    }
    catalog.runs_inside(&kind.name) || !state.services().any(|service| is_active(&service.name))
}
