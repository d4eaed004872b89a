//! Hands devices back to their local control, with a notice that is called a release. Twins store each release until
//! their gateway confirms it. A service's values end when it asks for that, leaves automatic mode, is retired, or stops
//! taking steps.

use std::collections::BTreeMap;

use kvarter_cluster::LogIndex;
use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::{Holder, HolderKind, district_of_short};

use crate::kind::{Class, Kind};
use crate::message::{self, Failure, FailureReason};
use crate::twins::decide::desired::accept_desired;
use crate::twins::decide::programs::failed_programs;
use crate::twins::decide::services::SERVICE_GONE_US;
use crate::twins::decide::{Decider, Effect};
use crate::twins::state::ServiceRecord;
use crate::twins::state::changes::devices_on;
use crate::twins::state::desired_values::{Bound, DesiredValue, Place};
use crate::{CITY, DeviceNumber, Priority, TwinRef};

/// Maximum number of desired values that can end at once when their service is retired or stops controlling devices.
/// This bounds the size of the log entry.
const RELEASED_MAX: usize = 100_000;

impl Decider<'_> {
    /// Returns a release (hand-back to local control) for each attribute whose last desired value is among `ended`. A
    /// device that never had a gateway needs none, because it never received a value.
    pub(super) fn releases_of(
        &self,
        device: DeviceNumber,
        set: &[&DesiredValue],
        ended: &[&Place],
    ) -> Vec<message::Release> {
        let is_reached = |twin: &TwinRef<'_>| twin.twin.identity.class == Class::Device && twin.twin.session_us != 0;
        let Some(twin) = self.scratch.device(device).filter(is_reached) else { return Vec::new() };
        if ended.is_empty() {
            return Vec::new();
        }
        let kept = twin.desired_values().iter().filter(|desired| !ended.contains(&&desired.place()));
        let after =
            kept.chain(set.iter().copied()).filter(|desired| desired.bound == Bound::Exact && !desired.is_property);
        let steered: Vec<_> = after.map(|desired| desired.attribute).collect();
        twin.desired().filter(|desired| !steered.contains(&desired.attribute)).map(|it| self.release_of(it)).collect()
    }

    pub(super) fn release_of(&self, desired: &DesiredValue) -> message::Release {
        message::Release {
            attribute: desired.attribute.to_message(),
            value: Some(desired.value.to_message()),
            end_us: self.now.0,
        }
    }

    /// Deletes a pending release (hand-back to local control) that the gateway has confirmed. A later release of the
    /// same attribute stays pending.
    pub(super) fn confirm_release(&mut self, device: DeviceNumber, release: &message::Release) {
        let twin = self.scratch.device(device).or_else(|| self.scratch.handed_back(device));
        let pending = twin.map_or(&[][..], TwinRef::releases);
        if pending.iter().any(|it| it.attribute == release.attribute && it.end_us == release.end_us) {
            let confirmed = vec![release.attribute];
            let changed = message::DesiredChanged { device: device.0, confirmed, ..Default::default() };
            self.push(message::fact::Fact::DesiredChanged(changed));
        }
    }

    /// Cancels the commands of a service that has left the mode `automatic`, and returns its devices to their local
    /// control. Devices with a safe state keep the service's values until the kind's timeout for an inactive service
    /// ends them.
    pub(super) fn stop_steering(&mut self, service: DeviceNumber) {
        let Some(service) = self.scratch.device(service).map(|twin| twin.name().to_owned()) else { return };
        self.cancel_orders_of(&service);
        let has_local_control = |(twin, desired): &(TwinRef<'_>, &DesiredValue)| {
            let kind = self.catalog.kind(twin.kind());
            kind.is_some_and(|kind| kind.class == Class::Device && desired.safe_value(kind).is_none())
        };
        let twins = within_reach(&self.scratch, self.catalog, &service);
        // More values would not fit into one log entry. The rest end later, when the timeout for an inactive service
        // has passed.
        let held = held_by(twins, &service).filter(has_local_control).take(RELEASED_MAX);
        let held: Vec<_> = held.map(|(twin, desired)| (twin.number(), desired.clone())).collect();
        for (device, desired) in held {
            self.release_now(device, &desired);
        }
    }

    /// Ends the desired values that `service` has set for the attributes in `patch.clear`.
    pub(super) fn release_values(&mut self, service: &str, patch: &message::PatchDesired) {
        let Some(twin) = self.scratch.device_named(&patch.name) else { return };
        let Some(kind) = self.catalog.kind(twin.kind()) else { return };
        let attributes = patch.clear.iter().filter_map(|name| kind.attribute_named(name));
        let desired_values =
            attributes.filter_map(|it| twin.twin.desired_values.at(&Place::exact(it.number, Priority::Service)));
        let own: Vec<DesiredValue> =
            desired_values.filter(|desired| desired.holder.is_named(service)).cloned().collect();
        let device = twin.number();
        for desired in own {
            self.release_now(device, &desired);
        }
    }

    /// Ends a desired value. Without another one, the safe state applies at once.
    pub(super) fn release_now(&mut self, device: DeviceNumber, desired: &DesiredValue) {
        let safe = self.device_with_kind(device).and_then(|(_, kind)| desired.safe_value(kind));
        let successor = safe.filter(|_| self.is_last(device, desired));
        self.change_desired(device, successor.as_slice(), &[desired.place()]);
    }

    /// Makes the values in `patch.set` the device's safe state, which applies when it has no other desired value. They
    /// are stored at the default priority, but do not replace a value that a person has set at that priority.
    pub(super) fn set_safe_states(&mut self, patch: &message::PatchDesired) {
        let Some(twin) = self.scratch.device_named(&patch.name) else { return };
        let Some(kind) = self.catalog.kind(twin.kind()) else { return };
        let mut desired_values = Vec::new();
        for (attribute, value) in patch.set.iter().filter_map(|named| accept_desired(kind, named, &patch.name).ok()) {
            let desired = DesiredValue {
                holder: Holder::safe_state(),
                tolerance: attribute.tolerance,
                ..DesiredValue::new(attribute.number, Priority::Default, value)
            };
            if twin.twin.desired_values.at(&desired.place()).is_none_or(|known| !known.is_stated() && *known != desired)
            {
                desired_values.push(desired);
            }
        }
        if !desired_values.is_empty() {
            self.change_desired(twin.number(), &desired_values, &[]);
        }
    }

    /// Resets a device's safe states to those of its kind, unless a service that may have set them still has the device.
    /// A service that has failed keeps its devices, since its safe states are meant for that case.
    pub(super) fn reset_safe_states(&mut self, device: DeviceNumber) {
        let Some((twin, kind)) = self.device_with_kind(device) else { return };
        let mut of_kind = self.safe_states_of_kind(device);
        of_kind.retain(|safe| !self.has_service_for(twin, kind, safe));
        self.restore_safe_states(device, &of_kind);
    }

    /// The kind's safe states for the attributes for which the device has another one.
    pub(super) fn safe_states_of_kind(&self, device: DeviceNumber) -> Vec<DesiredValue> {
        let Some((twin, kind)) = self.device_with_kind(device) else { return Vec::new() };
        let stored = twin.desired_values().iter().filter(|desired| desired.holder.kind() == HolderKind::SafeState);
        stored.filter_map(|desired| desired.safe_value(kind).filter(|safe| safe != desired)).collect()
    }

    /// Sets `safe_states`. A device that is out of service keeps its own until it is put back.
    pub(super) fn restore_safe_states(&mut self, device: DeviceNumber, safe_states: &[DesiredValue]) {
        if !safe_states.is_empty() && !self.scratch.device(device).is_some_and(TwinRef::is_out_of_service) {
            self.change_desired(device, safe_states, &[]);
        }
    }

    /// Whether a built-in service of the device's district sets the attribute of `safe`, and the device is not exempt
    /// from it. Other services cannot set safe states.
    fn has_service_for(&self, twin: TwinRef<'_>, kind: &Kind, safe: &DesiredValue) -> bool {
        let Some(attribute) = kind.attribute(safe.attribute) else { return false };
        let built_in = self.catalog.kinds().filter(|service| self.catalog.runs_inside(&service.name));
        let setting = built_in.filter(|service| service.sets_attribute(&kind.name, &attribute.name));
        let mut services = setting.flat_map(|service| self.scratch.of_kind_beside(&service.name, twin.name()));
        services.any(|service| twin.exclusion(service.name()).is_none())
    }

    /// Resets the safe states that the retired `service` has set.
    pub(super) fn reset_safe_states_of(&mut self, service: &str) {
        let district = district_of_short(service);
        let kinds = self.catalog.kinds().filter(|kind| kind.safe_after_s > 0);
        let twins = kinds.flat_map(|kind| self.scratch.of_kind_in(&kind.name, district, DeviceNumber(0)));
        let devices: Vec<_> = twins.map(TwinRef::number).collect();
        for device in devices {
            self.reset_safe_states(device);
        }
    }

    /// Ends all desired values and open commands of a service that is being retired, since nothing else would end them.
    /// Values that the service has written to data records, such as alarms, are kept.
    pub(super) fn release_service(&mut self, service: &str) -> Result<(), Failure> {
        let held = held_by(self.scratch.devices(DeviceNumber(0)), service);
        let held: Vec<_> = held.map(|(twin, desired)| (twin.number(), desired.clone())).collect();
        if held.len() > RELEASED_MAX {
            let text = format!(
                "service `{service}` holds {} desired values, and at most {RELEASED_MAX} can end at once: \
                 set it to `off` and release some first",
                held.len()
            );
            return Err(Failure::new(FailureReason::Limit, text));
        }
        self.cancel_orders_of(service);
        for (device, desired) in held {
            self.end_desired(device, &desired);
        }
        Ok(())
    }

    /// Ends the desired values of services that have been inactive for longer than the devices' kinds allow. Inactivity
    /// before `since_us`, when this node became the leader, does not count. A device that has no other desired value
    /// falls back to its safe state.
    ///
    /// Also returns the devices of failed external services to local control, and removes expired fences. A fence
    /// stores the position of the last output that a city-wide service delivered to this shard.
    pub(crate) fn end_abandoned(&mut self, since_us: i64, facts_max: usize) -> Vec<Effect> {
        let fences: Vec<_> = expired_fences(&self.scratch, self.now.0).map(|fence| fence.name.to_string()).collect();
        for service in fences {
            let removed = message::ServiceStepped { service, is_removed: true, ..Default::default() };
            self.push(message::fact::Fact::ServiceStepped(removed));
        }
        self.hand_back_failed(since_us, facts_max);
        let abandoned = abandoned(&self.scratch, self.catalog, self.now.0, since_us);
        let ended: Vec<_> = abandoned.take(facts_max).map(|(device, desired)| (device, desired.clone())).collect();
        for (device, desired) in ended {
            self.release_now(device, &desired);
        }
        std::mem::take(&mut self.effects)
    }
}

/// A cache of the services whose desired values would end if the service became inactive. As long as all of them are
/// active, the twins need not be searched.
#[derive(Default)]
pub(crate) struct Holders {
    seen: Option<LogIndex>,
    documents_version: u64,
    /// For each service, the shortest inactivity in seconds after which one of its desired values ends. A service may
    /// be listed although it no longer has such a value.
    allowed_s: BTreeMap<Holder, u32>,
}

impl Holders {
    /// Whether [`Decider::end_abandoned`] has anything to clean up, such as the desired values of an inactive service.
    pub(crate) fn has_abandoned(
        &mut self,
        state: &crate::ShardState,
        catalog: &crate::Catalog,
        now_us: i64,
        since_us: i64,
    ) -> bool {
        if expired_fences(state, now_us).chain(failed_programs(state, now_us, since_us)).next().is_some() {
            return true;
        }
        self.update(state, catalog);
        if !self.allowed_s.iter().any(|(holder, allowed_s)| is_inactive(state, holder, *allowed_s, now_us, since_us)) {
            return false;
        }
        // Reset the cache, so that the next call rebuilds it with only the services that still have values.
        *self = Self::default();
        abandoned(state, catalog, now_us, since_us).next().is_some()
    }

    fn update(&mut self, state: &crate::ShardState, catalog: &crate::Catalog) {
        if self.documents_version != catalog.documents_version() {
            *self = Self { documents_version: catalog.documents_version(), ..Self::default() };
        }
        let changes = state.changes_after(self.seen);
        let pages = state.twin_pages().filter(|page| changes.as_ref().is_none_or(|it| it.has_changed_twins(*page)));
        let twins = pages.flat_map(devices_on).filter_map(|device| state.device(device));
        for (desired, allowed_s) in twins.flat_map(|twin| abandonable(twin, catalog)) {
            let least_s = self.allowed_s.entry(desired.holder.clone()).or_insert(allowed_s);
            *least_s = allowed_s.min(*least_s);
        }
        self.seen = state.last_applied();
    }
}

/// The desired values of a service on those of the `twins` that are devices or other services.
pub(super) fn held_by<'a>(
    twins: impl Iterator<Item = TwinRef<'a>>,
    service: &'a str,
) -> impl Iterator<Item = (TwinRef<'a>, &'a DesiredValue)> {
    let twins = twins.filter(|twin| twin.twin.identity.class != Class::Record);
    let desired_values = twins.flat_map(|twin| twin.desired_values().iter().map(move |desired| (twin, desired)));
    desired_values.filter(move |(_, desired)| desired.holder.is_named(service))
}

/// The twins that a service may control. For a built-in district service, only its district is searched: people set its
/// mode in all districts at once, so scanning the whole shard for each would take quadratic time.
fn within_reach<'a>(
    state: &'a crate::ShardState,
    catalog: &'a crate::Catalog,
    service: &'a str,
) -> Box<dyn Iterator<Item = TwinRef<'a>> + 'a> {
    let district = district_of_short(service);
    let is_built_in = state.device_named(service).is_some_and(|twin| catalog.runs_inside(twin.kind()));
    if !is_built_in || district == CITY {
        return Box::new(state.devices(DeviceNumber(0)));
    }
    Box::new(catalog.kinds().flat_map(move |kind| state.of_kind_in(&kind.name, district, DeviceNumber(0))))
}

fn expired_fences(state: &crate::ShardState, now_us: i64) -> impl Iterator<Item = &ServiceRecord> {
    state.services().filter(move |it| it.is_fence() && now_us.saturating_sub(it.stepped_us) >= SERVICE_GONE_US)
}

/// Desired values of services that have been inactive for as long as the device's kind allows.
fn abandoned<'a>(
    state: &'a crate::ShardState,
    catalog: &'a crate::Catalog,
    now_us: i64,
    since_us: i64,
) -> impl Iterator<Item = (DeviceNumber, &'a DesiredValue)> {
    let silent_us = move |service: &ServiceRecord| now_us.saturating_sub(service.steered_us.max(since_us));
    let is_any_gone = state.services().any(|service| !service.is_fence() && silent_us(service) >= SERVICE_GONE_US);
    let devices = state.devices(DeviceNumber(0)).take_while(move |_| is_any_gone);
    devices.flat_map(move |twin: TwinRef<'a>| {
        let values = abandonable(twin, catalog);
        let left = values
            .filter(move |(desired, allowed_s)| is_inactive(state, &desired.holder, *allowed_s, now_us, since_us));
        left.map(move |(desired, _)| (twin.number(), desired))
    })
}

/// The desired values of a twin that end when their service is inactive, each with the allowed inactivity in seconds.
fn abandonable<'a>(twin: TwinRef<'a>, catalog: &'a crate::Catalog) -> impl Iterator<Item = (&'a DesiredValue, u32)> {
    let desired_values = twin
        .desired_values()
        .iter()
        .filter(|desired| desired.priority >= Priority::Service && desired.holder.kind() != HolderKind::Unknown);
    desired_values.filter_map(move |desired| Some((desired, desired.abandoned_after_s(catalog.kind(twin.kind())?)?)))
}

/// Whether `holder` is a service that has not run in automatic mode for `allowed_s` seconds. Time before `since_us`
/// does not count.
fn is_inactive(state: &crate::ShardState, holder: &Holder, allowed_s: u32, now_us: i64, since_us: i64) -> bool {
    let steered_us = state.service(holder.as_str()).map(|service| service.steered_us.max(since_us));
    steered_us.is_some_and(|steered_us| now_us.saturating_sub(steered_us) >= i64::from(allowed_s) * SECOND_US)
}
