//! Changes the desired values of devices.

use kvarter_conventions::{HolderKind, one_of_kind};

use crate::kind::{Attribute, Class, Kind, Mode, ValueType};
use crate::message::{self, Failure, FailureReason, fact, shard_reply::Reply};
use crate::records::charging_records::is_card_renewal;
use crate::records::rules::RecordWrite;
use crate::twins::decide::commands::priority_of;
use crate::twins::decide::town_settings::inherited_value;
use crate::twins::decide::{Decider, Effect, receivers};
use crate::twins::setting;
use crate::twins::state::desired_values::{Bound, DesiredValue, Place};
use crate::{DeviceNumber, Priority, TwinRef};
use kvarter_control::{Value, playbook};

/// Maximum length of the name that identifies who has set a desired value (its holder). It is limited because twins are
/// stored in pages of bounded size.
const HOLDER_BYTES_MAX: usize = 128;

impl Decider<'_> {
    pub(super) fn patch_desired(&mut self, request: &message::PatchDesired) -> Result<Reply, Failure> {
        let device = self.scratch.required(&request.name)?;
        let number = device.number();
        let kind = self.kind_of(device)?;
        self.records().check_caller(kind)?;
        let stored = receivers::with_address_apart(kind, request);
        let request: &message::PatchDesired = &stored;
        let version = self.version(number);
        if request.if_version != 0 && request.if_version != version {
            let text = format!("device `{}` has version {version}, not {}", request.name, request.if_version);
            return Err(Failure::new(FailureReason::Conflict, text));
        }
        let priority = priority_of(request.priority)?;
        if request.holder.len() > HOLDER_BYTES_MAX {
            return Err(Failure::invalid("holder", format!("is above {HOLDER_BYTES_MAX} bytes")));
        }
        let for_us = i64::try_from(request.for_ms.saturating_mul(1_000)).unwrap_or(i64::MAX);
        let until_us = (for_us > 0).then(|| self.now.0.saturating_add(for_us));
        let write = RecordWrite::of_patch(kind, request, device);
        self.records().check_content(&write).map_err(|text| Failure::invalid("set", text))?;
        let (mut set, mut outranked_by) = (Vec::new(), Vec::<DesiredValue>::new());
        for named in &request.set {
            if let Some(attribute) = self.plain_property(kind, &named.name, priority) {
                let property =
                    accept_property(attribute, named, request).map_err(|text| Failure::invalid("set", text))?;
                if device.twin.desired_values.at(&property.place()) != Some(&property) {
                    set.push(property);
                }
                continue;
            }
            let (attribute, value) =
                accept_desired(kind, named, &request.name).map_err(|text| Failure::invalid("set", text))?;
            device.check_available_to(&request.holder)?;
            let bound = Bound::from_message(named.bound);
            let desired = DesiredValue {
                bound: bound.ok_or_else(|| Failure::invalid("set", format!("bound {} is not known", named.bound)))?,
                holder: request.holder.as_str().into(),
                until_us,
                tolerance: attribute.tolerance,
                ..DesiredValue::new(attribute.number, priority, value)
            };
            let above =
                device.desired().find(|other| other.attribute == desired.attribute && other.priority < priority);
            outranked_by.extend(above.cloned());
            let replaced = device.twin.desired_values.at(&desired.place());
            if let Some(held) = replaced.filter(|held| stands_against(held, &desired, kind)) {
                outranked_by.push(held.clone());
                continue;
            }
            if until_us.is_some() && replaced.is_some_and(|replaced| replaced.is_property) {
                let text = format!("`{}` would lose its property: hold the value with a higher priority", named.name);
                return Err(Failure::invalid("set", text));
            }
            if replaced.is_none_or(|replaced| *replaced != desired && *self.without_lifetime(kind, replaced) != desired)
                || is_card_renewal(kind, request, device)
            {
                set.push(desired);
            }
        }
        let mut ended = self.cleared(device, kind, request, &mut set)?;
        if kind.class == Class::Record {
            ended.extend(self.records().check_change(&write.changing(&set, &ended, false))?);
        }
        for named in request.set.iter().filter(|named| named.bound == 0) {
            if let Some(attribute) = kind.attribute_named(&named.name) {
                self.overrule(number, kind, attribute.number, |other| other >= priority);
            }
        }
        let mut position = None;
        if !set.is_empty() || !ended.is_empty() {
            position = Some(self.change_desired(number, &set, &ended));
        }
        if request.corrects_past {
            position = self.correct_past(number).or(position);
        }
        if priority == Priority::Emergency {
            outranked_by.retain(|above| !self.limit_has_wanted_value(number, above));
        }
        // The reply lists the higher-priority values that override the caller's. Read them again, since the change may
        // have ended or renewed some, such as a value imposed by a rate limit.
        let outranked_by = self.current_values(number, &outranked_by);
        let names_kind = kind.class == Class::Record || !outranked_by.is_empty();
        let version = self.version(number);
        let erased = if ended.is_empty() { Vec::new() } else { super::erasure::erased_by(kind, &request.clear) };
        let kind = if names_kind { kind.name.clone() } else { String::new() };
        Ok(Reply::DesiredPatched(message::DesiredPatched { version, position, outranked_by, kind, erased }))
    }

    /// Returns the priority array slots of the desired values that `request.clear` ends. The values that succeed them
    /// are added to `set`.
    fn cleared(
        &self,
        device: TwinRef<'_>,
        kind: &Kind,
        request: &message::PatchDesired,
        set: &mut Vec<DesiredValue>,
    ) -> Result<Vec<Place>, Failure> {
        let priority = priority_of(request.priority)?;
        let mut ended = Vec::new();
        for name in &request.clear {
            if request.set.iter().any(|named| named.name == *name) {
                return Err(Failure::invalid("clear", format!("`{name}` is both set and cleared")));
            }
            if let Some(attribute) = self.plain_property(kind, name, priority) {
                let property = device.twin.desired_values.at(&Place::exact(attribute.number, Priority::Default));
                ended.extend(property.map(DesiredValue::place));
                continue;
            }
            let attribute = writable(kind, name).map_err(|text| Failure::invalid("clear", text))?;
            device.check_in_service()?;
            let is_own = |desired: &&DesiredValue| {
                desired.bound != Bound::Exact
                    && (desired.attribute, desired.priority) == (attribute.number, priority)
                    && desired.holder.is_named(&request.holder)
            };
            let bounds: Vec<Place> = device.desired_values().iter().filter(is_own).map(DesiredValue::place).collect();
            let exact = device.twin.desired_values.at(&Place::exact(attribute.number, priority));
            // If the caller has set a minimum or maximum for this attribute, clearing removes that bound, and keeps a
            // desired value that somebody else has set.
            let exact = exact.filter(|desired| bounds.is_empty() || desired.holder.is_named(&request.holder));
            let has_bounds = !bounds.is_empty();
            ended.extend(bounds);
            if let Some(desired) = exact {
                check_is_not_scheduled(&request.name, name, desired)?;
                // A district that gives up its own setting of a service returns to the town's value in the same step.
                if priority == Priority::Operator
                    && let Some(inherited) = inherited_value(device, attribute, self.catalog)
                {
                    set.extend((inherited != *desired).then_some(inherited));
                    continue;
                }
                ended.push(desired.place());
                // Clearing a value of the default priority normally leaves no desired value. The exception is a value
                // that a vendor set for a limited time. It may have replaced the kind's fallback value (the safe
                // state), which must then return.
                let has_successor = priority != Priority::Default
                    || desired.until_us.is_some() && desired.holder.kind() != HolderKind::Unknown;
                set.extend(has_successor.then(|| self.successor(device.number(), kind, desired)).flatten());
            } else if priority == Priority::Operator && !has_bounds {
                set.extend(inherited_value(device, attribute, self.catalog));
            }
        }
        Ok(ended)
    }

    /// Whether `earlier` was a limited value whose slot now has the requested value, and so only delays the next change.
    fn limit_has_wanted_value(&self, device: DeviceNumber, earlier: &DesiredValue) -> bool {
        let Some(twin) = self.scratch.device(device) else { return false };
        let Some(current) = twin.twin.desired_values.at(&earlier.place()) else { return false };
        current.is_rate_limit() && twin.wanted(current).is_some_and(|wanted| wanted.value == current.value)
    }

    /// The device's current values in the priority array slots that the `earlier` values occupied.
    fn current_values(&self, device: DeviceNumber, earlier: &[DesiredValue]) -> Vec<message::DesiredAttribute> {
        let remaining = self.scratch.device(device).map(TwinRef::desired_values).unwrap_or_default();
        let current = |earlier: &DesiredValue| {
            Some(remaining.iter().find(|desired| desired.place() == earlier.place())?.to_message())
        };
        earlier.iter().filter_map(current).collect()
    }

    /// Ends a desired value that has expired, and sets its successor if it has one.
    pub(super) fn end_desired(&mut self, device: DeviceNumber, desired: &DesiredValue) {
        let successor = self.device_with_kind(device).and_then(|(_, kind)| self.successor(device, kind, desired));
        self.change_desired(device, successor.as_slice(), &[desired.place()]);
    }

    /// If `ended` was its attribute's last desired value, returns the fallback that takes over: the kind's safe value,
    /// or first the same value for a grace period. Returns `None` if the kind has no safe value.
    pub(super) fn successor(&self, device: DeviceNumber, kind: &Kind, ended: &DesiredValue) -> Option<DesiredValue> {
        self.is_last(device, ended).then(|| ended.successor(kind, self.now.0)).flatten()
    }

    /// Whether `desired` is the only value left for its attribute. Minimums and maximums do not count as values, and
    /// neither do the values that the shard computes to enforce limits.
    pub(super) fn is_last(&self, device: DeviceNumber, desired: &DesiredValue) -> bool {
        let desired_values = self.scratch.device(device).map_or(&[][..], |twin| twin.desired_values());
        let mut exact =
            desired_values.iter().filter(|it| it.attribute == desired.attribute && it.bound == Bound::Exact);
        desired.bound == Bound::Exact && exact.all(|it| it.priority == Priority::Limit || it.place() == desired.place())
    }

    /// Ends the desired values in `ended`, and sets those in `set`. An attribute that is left without any value is
    /// handed back to the device's local control. A device that is out of service gets no new values from any source,
    /// except properties.
    pub(crate) fn change_desired(
        &mut self,
        device: DeviceNumber,
        set: &[DesiredValue],
        ended: &[Place],
    ) -> message::LogPosition {
        if self.scratch.device(device).is_some_and(TwinRef::is_out_of_service) {
            let properties: Vec<DesiredValue> = set.iter().filter(|desired| desired.is_property).cloned().collect();
            return self.write_desired(device, &properties, ended);
        }
        self.write_desired(device, set, ended)
    }

    /// Writes a change of desired values, together with its consequences: values are clamped to their limits, and
    /// attributes left without a value return to the device's local control. Unlike `change_desired`, this also sets
    /// values on a device that is out of service.
    pub(super) fn write_desired(
        &mut self,
        device: DeviceNumber,
        set: &[DesiredValue],
        ended: &[Place],
    ) -> message::LogPosition {
        self.write_desired_after_move(device, None, set, ended)
    }

    /// The same for a device whose references are still written relative to its `former_name`.
    pub(super) fn write_desired_after_move(
        &mut self,
        device: DeviceNumber,
        former_name: Option<&str>,
        set: &[DesiredValue],
        ended: &[Place],
    ) -> message::LogPosition {
        let was_automatic = self.is_automatic(device);
        let (limits, over) = self.limits_of(device, set, ended);
        let set: Vec<&DesiredValue> = set.iter().chain(&limits).collect();
        let ended: Vec<&Place> = ended.iter().chain(&over).collect();
        let released = self.releases_of(device, &set, &ended);
        let replaced_references = self.replaced_references(device, former_name, &set, &ended);
        let (clear, ended): (Vec<&Place>, Vec<&Place>) = ended.into_iter().partition(|place| place.is_default());
        let changed = message::DesiredChanged {
            device: device.0,
            set: set.into_iter().map(|desired| self.stored_value(device, desired)).collect(),
            clear: clear.iter().map(|place| place.attribute.to_message()).collect(),
            expired: self.expired_holds(device, &ended),
            ended: ended.into_iter().map(Place::to_message).collect(),
            released,
            confirmed: Vec::new(),
            traceparent: self.trace_delivery(device),
            replaced_references,
            corrects_past: false,
        };
        if changed.steers() {
            self.effects.push(Effect::Activate(device));
        }
        let position = self.push(fact::Fact::DesiredChanged(changed));
        self.keep_record(device);
        if was_automatic && !self.is_automatic(device) {
            self.stop_steering(device);
        }
        position
    }

    /// Whether the twin is that of a service in the mode `automatic`.
    pub(super) fn is_automatic(&self, number: DeviceNumber) -> bool {
        let twin = self.scratch.device(number).filter(|twin| twin.twin.identity.class == Class::Service);
        twin.and_then(|twin| self.catalog.kind(twin.kind()))
            .is_some_and(|kind| setting::mode(kind, twin) == Mode::Automatic)
    }

    /// Wakes the actors of devices that matched their desired values before these readings and no longer do, so that
    /// the values are sent again. `request` identifies the request within the batch, as in `Latest`.
    pub(super) fn activate_departed(&mut self, readings: &message::Readings, request: usize) {
        let has_departed = |device: DeviceNumber, attribute: u32| {
            let twin = self.scratch.device(device)?;
            let desired = twin.desired().find(|desired| desired.attribute.to_message() == attribute)?;
            let latest = self.touched.get(&device)?.latest(desired.attribute)?;
            Some(latest.has_left(desired, request))
        };
        let rows = readings.device.iter().copied().map(DeviceNumber).zip(&readings.attribute);
        let departed = rows.filter(|(device, attribute)| has_departed(*device, **attribute) == Some(true));
        let mut departed: Vec<_> = departed.map(|(device, _)| device).collect();
        departed.dedup();
        self.effects.extend(departed.into_iter().map(Effect::Activate));
    }

    /// Whether anything must be sent to the device when its gateway reconnects, such as a command or a desired value
    /// that it has not reached. Readings in the current batch count as already reported.
    pub(super) fn has_work(&self, number: DeviceNumber) -> bool {
        let Some(twin) = self.scratch.device(number) else { return false };
        // Some gateways end desired values themselves when the cluster is unreachable. Such a gateway must be sent a
        // service's value even if the device already reports it. Only a new connection needs this; a new leader does
        // not repeat it.
        if twin.sessions_keeping_holds().next().is_some()
            && twin.desired().any(|desired| desired.priority == Priority::Service)
        {
            return true;
        }
        let touched = self.touched.get(&number);
        twin.has_work_if(|desired| match touched.and_then(|touched| touched.latest(desired.attribute)) {
            Some(latest) => latest.meets(desired),
            None => twin.reports(desired),
        })
    }

    /// The twin's version, including this batch's readings.
    pub(super) fn version(&self, number: DeviceNumber) -> u64 {
        self.scratch.version(number) + self.touched.get(&number).map_or(0, |touched| touched.stored())
    }
}

impl message::DesiredChanged {
    /// Whether the change may have to be delivered to the device. Properties only describe the asset, and are never
    /// delivered.
    pub(crate) fn steers(&self) -> bool {
        self.set.iter().any(|desired| !desired.is_property) || !self.clear.is_empty() || !self.ended.is_empty()
    }
}

/// Fails with `HELD` if a schedule holds the value, because the scheduler would set it again at once.
fn check_is_not_scheduled(device: &str, attribute: &str, desired: &DesiredValue) -> Result<(), Failure> {
    if !desired.is_of_schedule() {
        return Ok(());
    }
    let held = Failure::held(device, attribute, desired);
    Err(Failure { message: format!("{}: pause or change that schedule", held.message), ..held })
}

/// Whether `held` is protected from being replaced by a new value of the same priority.
fn stands_against(held: &DesiredValue, desired: &DesiredValue, kind: &Kind) -> bool {
    // Protect the values that the playbook service has set, because other services would otherwise replace them with
    // their next decisions.
    let is_of_playbook = held.holder.is_named(playbook::SERVICE) && held.holder != desired.holder;
    held.is_of_schedule() || is_of_playbook && kind.class == Class::Device
}

/// Validates a desired value. Returns the attribute to set, and the value converted to the attribute's type.
pub(crate) fn accept_desired<'k>(
    kind: &'k Kind,
    named: &message::NamedValue,
    twin: &str,
) -> Result<(&'k Attribute, Value), String> {
    let attribute = writable(kind, &named.name)?;
    if named.bound > 0 && !matches!(attribute.value_type, ValueType::Number | ValueType::Integer) {
        return Err(format!("`{}` is not a number, so it cannot have bounds", named.name));
    }
    Ok((attribute, attribute.accept_for(named.value.as_ref(), twin)?))
}

fn accept_property(
    attribute: &Attribute,
    named: &message::NamedValue,
    request: &message::PatchDesired,
) -> Result<DesiredValue, String> {
    if named.bound > 0 || request.for_ms > 0 {
        return Err(format!("`{}` is a property: it has no bounds and no hold time", named.name));
    }
    Ok(DesiredValue::property(attribute, attribute.accept_for(named.value.as_ref(), &request.name)?))
}

fn writable<'k>(kind: &'k Kind, name: &str) -> Result<&'k Attribute, String> {
    let attribute =
        kind.attribute_named(name).ok_or_else(|| format!("{} has no attribute `{name}`", one_of_kind(&kind.name)))?;
    if attribute.writable {
        Ok(attribute)
    } else {
        Err(format!("`{name}` of {} cannot be written", one_of_kind(&kind.name)))
    }
}
