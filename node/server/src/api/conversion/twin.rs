//! Converts twins, devices and device registrations.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_actors::{Attribute, AttributeNumber, Catalog, Description, DesiredValue, Kind, Priority, message};
use kvarter_api::v1;
use kvarter_conventions::{DeviceId, DeviceName};
use kvarter_records::conversion::{Registration, device_settings};
use kvarter_records::translation::complete_category;
use tonic::Status;

use super::{named, timestamp, timestamp_if_any, value};
use crate::api::{name, status};
use crate::wording::{Worded, Wording};

/// Maximum number of attributes that one patch may set and clear in total.
pub(crate) const PATCH_ATTRIBUTES_MAX: usize = 256;

const HOLD_TIME_MIN: Duration = Duration::from_secs(1);
const HOLD_TIME_MAX: Duration = Duration::from_hours(366 * 24);

/// Converts a twin to its public form, replacing attribute numbers with the names from `catalog`.
pub(crate) fn to_public(twin: message::Twin, catalog: &Catalog, wording: &Wording, now_s: i64) -> v1::Twin {
    let kind = catalog.kind(&twin.kind).map(AsRef::as_ref);
    let properties = kind.map(|kind| properties(&twin, kind)).unwrap_or_default();
    let device = Some(v1::Device { properties, ..device_to_public(&twin.name, &twin.kind, twin.description()) });
    let open_commands = twin.open_commands.iter().map(|command| name::command(&twin.name, &command.id)).collect();
    let mut explained = wording.explain(&twin, catalog);
    let schedule_sentences = match kind {
        Some(kind) if explained.is_none() => wording.schedules(&twin, kind, catalog),
        _ => BTreeMap::new(),
    };
    let reported = |reported: message::ReportedAttribute| {
        let doubt = wording.doubt(&twin.kind, attribute(kind, reported.attribute), reported.doubt());
        let quality =
            if doubt == message::Doubt::Unspecified { named(reported.quality) } else { v1::Quality::Uncertain };
        let is_reason = attribute(kind, reported.attribute).is_some_and(Attribute::is_reason);
        let Worded { reason, sentences, replaced_sentences } = explained.take_if(|_| is_reason).unwrap_or_default();
        let value = reason.map(v1::Value::from).or(reported.value.map(value::to_public));
        let is_baseline = attribute(kind, reported.attribute).is_some_and(Attribute::is_baseline);
        let sentences = match kind.zip(value.as_ref().and_then(v1::Value::text)) {
            Some((kind, stored)) if is_baseline => wording.baseline(stored, kind, catalog),
            _ => sentences,
        };
        v1::ReportedAttribute {
            attribute: attribute_name(kind, reported.attribute),
            value,
            observe_time: Some(timestamp(reported.observed_us)),
            quality: quality.into(),
            doubt: doubt.into(),
            doubt_sentences: wording.doubt_sentences(doubt, &reported.doubted_input),
            doubted_input: reported.doubted_input,
            sentences,
            replaced_sentences,
        }
    };
    // An attribute can have several desired values. The first in the list is in force, and the others are outranked by
    // it.
    let mut last = None;
    let (desired, outranked): (Vec<_>, Vec<_>) = twin
        .desired
        .into_iter()
        .filter(|it| !it.is_property)
        .partition(|it| it.bound == 0 && last.replace(it.attribute) != Some(it.attribute));
    let to_public = |desired_values: Vec<_>| desired_values.into_iter().map(|it| desired_to_public(it, kind)).collect();
    let release = |release: message::Release| v1::PendingRelease {
        attribute: attribute_name(kind, release.attribute),
        value: release.value.map(value::to_public),
        end_time: Some(timestamp(release.end_us)),
    };
    let availability = twin.availability.map(|boxed| *boxed).unwrap_or_default();
    let mut public = v1::Twin {
        binding: twin.binding.map(|binding| Box::new(binding_to_public(*binding))),
        sensor: twin.sensor.map(|sensor| Box::new(sensor_to_public(*sensor))),
        out_of_service: availability.out_of_service.map(out_of_service_to_public).map(Box::new),
        exempt_from: availability.exempt_from,
        releases: twin.releases.into_iter().map(release).collect(),
        reported: twin.reported.into_iter().map(reported).collect(),
        desired: to_public(desired),
        outranked: to_public(outranked),
        connectivity: Some(v1::Connectivity {
            connected: twin.connected,
            change_time: timestamp_if_any(twin.connectivity_us),
            hand_back: twin.hand_back,
        }),
        version: twin.version,
        device_id: DeviceId::to_public(twin.id),
        retire_time: None,
        stable_name: kvarter_actors::stable_name(&twin.former_names).map(DeviceName::in_full).unwrap_or_default(),
        open_commands,
        register_time: timestamp_if_any(twin.registered_us),
        former_names: twin.former_names.iter().map(former_name).collect(),
        earlier_references: earlier_references(&twin.label_history),
        activity: (twin.stepped_us != 0).then(|| v1::ServiceActivity {
            running: twin.running,
            failed: twin.has_failed,
            step_time: timestamp_if_any(twin.stepped_us),
        }),
        device,
        reporting: twin.reporting.map(|reporting| v1::Reporting {
            interval_s: reporting.interval_s,
            source: named::<v1::IntervalSource>(reporting.source).into(),
            silent_after_s: reporting.silent_after_s,
            delay_s: reporting.delay_s,
            delay_allowance_s: reporting.delay_allowance_s,
            sleeps_at_night: reporting.sleeps_at_night,
            is_in_silent_hours: reporting.is_in_silent_hours,
        }),
        record_state: None,
        advice: None,
        schedule_sentences,
    };
    complete_category(&mut public, wording.languages);
    v1::Twin {
        record_state: kvarter_records::state_of(&public, now_s),
        advice: kvarter_records::advice_of(&public),
        ..public
    }
}

pub(crate) fn binding_to_public(binding: message::ConnectorBinding) -> v1::ConnectorBinding {
    v1::ConnectorBinding {
        connector: if binding.connector.is_empty() { String::new() } else { DeviceName::in_full(&binding.connector) },
        client: binding.client,
        address: binding.address,
        address_parts: binding.address_parts,
        address_district: binding.address_district,
        address_label: binding.address_label,
        next: binding.next.map(|next| Box::new(binding_to_public(*next))),
        previous: binding.previous.into_iter().map(binding_to_public).collect(),
        protocol: binding.protocol,
        missing_inputs: binding.missing_inputs,
        plant: binding.plant.map(|plant| plant_to_public(*plant)),
        address_time: timestamp_if_any(binding.address_us),
        earlier_addresses: binding.earlier_addresses.into_iter().map(earlier_address).collect(),
    }
}

fn earlier_address(earlier: message::EarlierAddress) -> v1::EarlierAddress {
    let message::EarlierAddress { address, since_us, until_us } = earlier;
    v1::EarlierAddress { address, start_time: timestamp_if_any(since_us), end_time: Some(timestamp(until_us)) }
}

fn plant_to_public(plant: message::PlantRecord) -> Box<v1::PlantRecord> {
    let message::PlantRecord { identity, other_identity, overridden, left_behind, notes, confirmations } = plant;
    Box::new(v1::PlantRecord { identity, other_identity, overridden, left_behind, notes, confirmations })
}

pub(crate) fn plant_from_public(plant: v1::PlantRecord) -> Box<message::PlantRecord> {
    let v1::PlantRecord { identity, other_identity, overridden, left_behind, notes, confirmations } = plant;
    Box::new(message::PlantRecord { identity, other_identity, overridden, left_behind, notes, confirmations })
}

pub(crate) fn earlier_references(history: &[message::EarlierLabels]) -> Vec<v1::EarlierReference> {
    let references = history.iter().flat_map(|earlier| earlier.references.iter().map(|it| (it, earlier.time_us)));
    let to_public = |((attribute, target), end_us): ((&String, &String), i64)| v1::EarlierReference {
        attribute: attribute.clone(),
        target: if target.is_empty() { String::new() } else { DeviceName::in_full(target) },
        end_time: Some(timestamp(end_us)),
    };
    references.map(to_public).collect()
}

pub(crate) fn former_name(former: &message::FormerName) -> v1::FormerName {
    v1::FormerName {
        name: DeviceName::in_full(&former.name),
        begin_time: timestamp_if_any(former.since_us),
        end_time: timestamp_if_any(former.until_us),
        merged: former.merged,
    }
}

pub(crate) fn sensor_to_public(sensor: message::Sensor) -> v1::Sensor {
    let mut earlier_offsets = Vec::new();
    for (name, counter) in &sensor.counters {
        // An offset that a correction has ended was wrong, so the next one applies to its time too.
        let mut offsets = counter.past_offsets(sensor.exchanged_us);
        offsets
            .retain(|past| !sensor.corrections.iter().any(|it| it.attribute == *name && it.until_us == past.until_us));
        earlier_offsets.extend(offsets.into_iter().map(|past| v1::EarlierOffset {
            attribute: name.clone(),
            end_time: Some(timestamp(past.until_us)),
            offset: past.offset,
            final_total: past.final_total,
        }));
    }
    v1::Sensor {
        earlier_offsets,
        id: sensor.id,
        former_ids: sensor.former_ids,
        earlier_ids: sensor.earlier_ids.into_iter().map(earlier_address).collect(),
        exchange_time: Some(timestamp(sensor.exchanged_us)),
        offsets: sensor.counters.into_iter().filter_map(|(name, counter)| Some((name, counter.offset()?))).collect(),
    }
}

fn out_of_service_to_public(out: message::OutOfService) -> v1::OutOfService {
    v1::OutOfService {
        note: out.note,
        caller: out.caller,
        start_time: Some(timestamp(out.since_us)),
        expected_end_time: Some(timestamp(out.expected_end_us)),
        station: out.station,
    }
}

/// Returns the property values that people have entered for a twin.
fn properties(twin: &message::Twin, kind: &Kind) -> BTreeMap<String, v1::Value> {
    let properties = kind.attributes.iter().filter(|attribute| attribute.property);
    let stated = properties.filter_map(|attribute| {
        let desired_values = twin.desired.iter().filter(|desired| desired.attribute == attribute.number.to_message());
        let desired = desired_values.filter_map(DesiredValue::from_message).find(DesiredValue::is_stated)?;
        Some((attribute.name.clone(), value::to_public(desired.value.to_message())))
    });
    stated.collect()
}

/// Builds the public description of a device. `name` is the short name, `{district}/{device}`.
pub(crate) fn device_to_public(name: &str, kind: &str, description: Description) -> v1::Device {
    let Description { location, labels, title, route, settings, .. } = description;
    let labels = std::sync::Arc::unwrap_or_clone(labels);
    let location = location.map(|location| value::point_to_public(location.into()));
    v1::Device {
        name: DeviceName::in_full(name),
        kind: kind.to_owned(),
        location,
        labels,
        title,
        route: route.map(|route| v1::Route { gateway: route.gateway, address: route.address }),
        ..device_settings::to_public(settings)
    }
}

pub(crate) fn desired_to_public(desired: message::DesiredAttribute, kind: Option<&Kind>) -> v1::DesiredValue {
    let attribute = attribute_name(kind, desired.attribute);
    v1::DesiredValue {
        attribute,
        value: desired.value.map(value::to_public),
        priority: priority_to_public(desired.priority).into(),
        holder: desired.holder,
        caller: desired.caller,
        property: desired.is_property,
        bound: named::<v1::Bound>(desired.bound).into(),
        until_time: timestamp_if_any(desired.until_us),
    }
}

/// Converts a stored priority to its public form. The default priority is not stored explicitly, so zero stands for it.
pub(crate) fn priority_to_public(priority: u32) -> v1::Priority {
    Priority::from_message(priority).map_or(v1::Priority::Unspecified, |priority| named(priority.to_message()))
}

/// Returns the attribute's name. Falls back to its number while this node has not yet learned of a kind, or an
/// extension of a kind, that the shard's leader already knows.
pub(crate) fn attribute_name(kind: Option<&Kind>, number: u32) -> String {
    attribute(kind, number).map_or_else(|| format!("#{number}"), |attribute| attribute.name.clone())
}

fn attribute(kind: Option<&Kind>, number: u32) -> Option<&Attribute> {
    kind?.attribute(AttributeNumber::from_message(number)?)
}

/// Converts a device to register, found in `field` of the request. Its kind, labels and properties are checked later,
/// by its shard.
pub fn registration_from_public(
    device: v1::Device,
    field: &str,
) -> Result<(DeviceName, message::DeviceRegistration), Status> {
    let Registration { name, kind, location, labels, title, properties, route, settings } =
        Registration::from_public(device, field).map_err(status::of_invalid)?;
    let route = route.map(|v1::Route { gateway, address }| Box::new(message::Route { gateway, address }));
    let registration = message::DeviceRegistration {
        name: name.short(),
        kind,
        location,
        labels,
        title,
        properties,
        route,
        ..Default::default()
    };
    Ok((name, registration.with_device_settings(settings)))
}

/// Converts the desired values to set, found in `field` of the request.
pub(crate) fn desired_from_public(
    values: Vec<v1::DesiredValue>,
    field: &str,
) -> Result<Vec<message::NamedValue>, Status> {
    let from_public = |(index, desired): (usize, v1::DesiredValue)| {
        let value =
            value::from_public(desired.value, &format!("{field}[{index}].value")).map_err(status::of_invalid)?;
        let bound = v1::Bound::try_from(desired.bound)
            .map_err(|_unknown| status::invalid(format!("{field}[{index}].bound"), "is not known"))?;
        Ok(message::NamedValue { name: desired.attribute, value: Some(value), bound: bound as u32 })
    };
    values.into_iter().enumerate().map(from_public).collect()
}

/// Converts the time for which a desired value stays in force (its hold time) to milliseconds. Returns 0 if none is
/// given, which means that the value never expires.
pub(crate) fn hold_time_from_public(time: Option<prost_types::Duration>, field: &str) -> Result<u64, Status> {
    let Some(time) = time else { return Ok(0) };
    let duration = Duration::try_from(time).ok().filter(|duration| (HOLD_TIME_MIN..=HOLD_TIME_MAX).contains(duration));
    let wrong = || status::invalid(field, format!("{time} is not between 1 s and 366 days"));
    duration.and_then(|duration| u64::try_from(duration.as_millis()).ok()).ok_or_else(wrong)
}

/// Converts the requested read consistency. If none is given, the read is linearizable.
pub(crate) fn consistency_from_public(consistency: Option<v1::ReadConsistency>) -> message::Consistency {
    let staleness_max_ms = consistency.map_or(0, |consistency| consistency.staleness_max_ms);
    message::Consistency { staleness_max_ms }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_twin_has_names_instead_of_numbers() {
        let catalog = Catalog::built_in();
        let kind = catalog.kind("luminaire").expect("a built-in kind");
        let attribute = kind.attributes.first().expect("an attribute");
        let number = attribute.number.to_message();
        let twin = message::Twin {
            name: "c/lamp-1".to_owned(),
            kind: "luminaire".to_owned(),
            reported: vec![message::ReportedAttribute { attribute: number, quality: 3, ..Default::default() }],
            desired: vec![message::DesiredAttribute { attribute: 4095, ..Default::default() }],
            open_commands: vec![message::Command { id: "a1".to_owned(), ..Default::default() }],
            ..Default::default()
        };
        let explainer = kvarter_actors::Explainer::new(kvarter_actors::TimeZone::UTC).into();
        let languages = kvarter_languages::test_harness::languages();
        let public = to_public(twin, &catalog, &Wording { explainer, languages }, 0);
        assert_eq!(public.device.expect("a device").name, "districts/c/devices/lamp-1");
        assert_eq!(public.reported[0].attribute, attribute.name);
        assert_eq!(public.reported[0].quality(), v1::Quality::OutOfRange);
        assert_eq!(public.desired[0].attribute, "#4095");
        assert_eq!(public.open_commands, ["districts/c/devices/lamp-1/commands/a1"]);
        assert_eq!(public.register_time, None);
    }
}
