//! Warns of what would keep a valid schedule from doing what its author expects.

use std::collections::BTreeSet;

use kvarter_actors::{Attribute, CITY, Kind, Mode, Priority, message};
use kvarter_api::v1::{HandBack, ScheduleFinding, ScheduleFindingCode as Code, TwinFilter};
use kvarter_control::Value;
use kvarter_conventions::{district_of_short, last_part};
use kvarter_schedule::Schedule;
use tonic::Status;

use super::check::Check;
use super::finding::{count, finding, first_of};
use super::record::{self, ScheduleRecord};
use super::{devices, rivals};
use crate::api::caller::Caller;
use crate::api::conversion::value;

/// Maximum number of other schedules that are read to find conflicts.
const OTHERS_MAX: usize = 250;

/// Returns the warnings for a checked schedule. There are none if the schedule has errors.
pub(super) async fn of(caller: &Caller, check: &Check) -> Result<Vec<ScheduleFinding>, Status> {
    let catalog = caller.catalog();
    let (Some(schedule), Some(kind), []) = (&check.schedule, catalog.kind(&check.document.kind), &check.errors[..])
    else {
        return Ok(Vec::new());
    };
    let mut warnings = Vec::new();
    if check.devices.is_empty() {
        let message = "it selects no device yet; those that are registered or labelled later will follow it";
        let field = if check.document.labels.is_empty() { "kind" } else { "labels" };
        warnings.push(finding(Code::NoDeviceYet, field, "", message));
    }
    warnings.extend(all_of_kind(schedule, check));
    let attributes: Vec<_> = schedule.set.keys().filter_map(|name| kind.attribute_named(name)).collect();
    for attribute in attributes {
        let mut found = services(caller, schedule, attribute, &check.devices).await?;
        found.extend(held(attribute, &check.devices));
        found.extend(released(schedule, kind, attribute, &check.devices));
        warnings.extend(found.into_iter().map(|it| ScheduleFinding { attribute: attribute.name.clone(), ..it }));
    }
    let (others, is_complete) = others(caller, schedule, &check.devices).await?;
    warnings.extend(rivals::warnings(schedule, others, &check.devices, super::now(caller), caller.time_zone()));
    warnings.extend_from_slice(&check.conditions.warnings);
    if check.has_more_devices {
        let checked = count(check.devices.len());
        let message =
            format!("it steers more than {checked} devices: only so many are counted, and checked for warnings");
        warnings.push(ScheduleFinding { device_count: checked, ..finding(Code::ManyDevices, "devices", "", &message) });
    }
    if !is_complete {
        let message = "there are too many schedules to compare it with all: `kvarter service explain` tells which one \
            steers a device";
        warnings.push(finding(Code::ManySchedules, "devices", "", message));
    }
    Ok(warnings)
}

/// Warns if a schedule selects devices by kind alone, since that may include devices its author has not thought of.
fn all_of_kind(schedule: &Schedule, check: &Check) -> Option<ScheduleFinding> {
    let document = &schedule.document;
    if !document.devices.is_empty() || !document.labels.is_empty() || check.devices.is_empty() {
        return None;
    }
    let area = if schedule.district() == CITY { "the town" } else { schedule.district() };
    let over = if check.has_more_devices { "over " } else { "" };
    let device_count = count(check.devices.len());
    let values: Vec<_> = schedule.otherwise.iter().map(|(name, value)| format!("{name}={}", words(value))).collect();
    let off = match &values[..] {
        _ if !is_ever_off(schedule) => "it is never off".to_owned(),
        [] => "while it is off they are released".to_owned(),
        values => format!("while it is off they all get {}", values.join(" ")),
    };
    let message = format!(
        "it steers every {} of {area}, now {over}{device_count}, and {off}: name devices or a label if you mean fewer",
        document.kind
    );
    Some(ScheduleFinding { device_count, ..finding(Code::AllOfKind, "kind", &document.kind, &message) })
}

fn is_ever_off(schedule: &Schedule) -> bool {
    !schedule.times.is_always_on() || !schedule.document.when.is_empty()
}

/// Returns the schedules that could conflict with `schedule`, and whether that list is complete. If there are too many,
/// the list is limited to the oldest schedules and those that currently set values on `devices`.
async fn others(
    caller: &Caller,
    schedule: &Schedule,
    devices: &[message::Twin],
) -> Result<(Vec<Schedule>, bool), Status> {
    if devices.is_empty() {
        return Ok((Vec::new(), true));
    }
    let kind = &schedule.document.kind;
    let mut records = within_reach(caller, schedule, &record::kind(caller)?, &record::in_use(), OTHERS_MAX + 1).await?;
    let is_complete = records.len() <= OTHERS_MAX;
    if !is_complete {
        let desired_values = devices.iter().flat_map(|device| &device.desired);
        let scheduled = desired_values.filter(|desired| desired.priority == Priority::Schedule.to_message());
        let holders: BTreeSet<_> = scheduled.map(|desired| &desired.holder).collect();
        let holders: Vec<_> = holders.into_iter().take(OTHERS_MAX).cloned().collect();
        records.retain(|record| !holders.contains(&record.name));
        records.extend(devices::read(caller, &holders).await?.into_values());
    }
    let others = records.iter().filter_map(ScheduleRecord::of).filter(|other| {
        let shares_attribute = other.document.set.keys().any(|attribute| schedule.set.contains_key(attribute));
        other.name != schedule.name && !other.is_paused && other.document.kind == *kind && shares_attribute
    });
    let catalog = caller.catalog();
    Ok((others.filter_map(|other| Schedule::new(other.name, other.document, &catalog).ok()).collect(), is_complete))
}

/// Returns up to `count` twins of `kind` (services or other schedules) that could control the same devices as
/// `schedule`. Searches the schedule's district and the city-wide district, or all districts if the schedule is
/// city-wide.
async fn within_reach(
    caller: &Caller,
    schedule: &Schedule,
    kind: &str,
    filter: &TwinFilter,
    count: usize,
) -> Result<Vec<message::Twin>, Status> {
    let districts = if schedule.district() == CITY { vec!["-"] } else { vec![schedule.district(), CITY] };
    let mut twins = Vec::new();
    for district in districts {
        if twins.len() >= count {
            break;
        }
        match devices::first(caller, district, kind, filter, count - twins.len()).await {
            // A district does not exist until it has its first twin, so a missing one is simply empty.
            Err(status) if status.code() == tonic::Code::NotFound => {}
            found => twins.extend(found?),
        }
    }
    Ok(twins)
}

/// Warns about services whose values take precedence over the schedule. If services currently set `attribute` on these
/// devices, a single warning names one of them. Otherwise, each kind of service that is designed to set `attribute`
/// gets a warning.
async fn services(
    caller: &Caller,
    schedule: &Schedule,
    attribute: &Attribute,
    devices: &[message::Twin],
) -> Result<Vec<ScheduleFinding>, Status> {
    let name = &attribute.name;
    let field = format!("set[{name}]");
    let outranks = |service: &str| {
        let message = format!(
            "the service `{service}` is automatic, and outranks this schedule whenever it sets `{name}`: {}",
            remedy(service)
        );
        finding(Code::ServiceOutranks, &field, service, &message)
    };
    if let Some(desired) = devices.iter().find_map(|device| hold(device, attribute, &[Priority::Service])) {
        return Ok(vec![outranks(&desired.holder)]);
    }
    let districts: BTreeSet<_> = devices.iter().map(|device| district_of_short(&device.name)).chain([CITY]).collect();
    let catalog = caller.catalog();
    let kinds: Vec<_> =
        catalog.kinds().filter(|service| service.sets_attribute(&schedule.document.kind, name)).collect();
    let all = TwinFilter::default();
    let mut warnings = Vec::new();
    for kind in kinds {
        if !devices.is_empty() && devices.iter().all(|device| is_exempt(device, kind)) {
            continue;
        }
        let mode = kind.attribute_named(Mode::ATTRIBUTE).map_or(0, |mode| mode.number.to_message());
        let mut instances = within_reach(caller, schedule, &kind.name, &all, usize::MAX).await?;
        instances.retain(|instance| districts.contains(district_of_short(&instance.name)));
        let automatic = instances.iter().find(|instance| Mode::named(record::value(instance, mode)) == Mode::Automatic);
        warnings.push(automatic.map_or_else(
            || {
                let message = format!(
                    "the service `{}` will outrank this schedule once it is automatic: {}",
                    kind.name,
                    remedy(&kind.name)
                );
                let subject = instances.first().map_or(&kind.name, |instance| &instance.name);
                finding(Code::ServiceWouldOutrank, &field, subject, &message)
            },
            |instance| outranks(&instance.name),
        ));
    }
    Ok(warnings)
}

fn remedy(service: &str) -> String {
    format!("prevent that with `kvarter twin exempt DEVICE --from {}`", last_part(service))
}

fn is_exempt(device: &message::Twin, service: &Kind) -> bool {
    device.availability.as_ref().is_some_and(|it| it.is_exempt_from(&service.name))
}

/// Returns the device's desired value for `attribute` with one of these priorities. Upper and lower bounds are ignored.
fn hold<'a>(
    device: &'a message::Twin,
    attribute: &Attribute,
    priorities: &[Priority],
) -> Option<&'a message::DesiredAttribute> {
    let mut desired_values = device.desired.iter().filter(|desired| desired.attribute == attribute.number.to_message());
    desired_values.find(|desired| {
        desired.bound == 0 && priorities.iter().any(|priority| priority.to_message() == desired.priority)
    })
}

fn held(attribute: &Attribute, devices: &[message::Twin]) -> Option<ScheduleFinding> {
    let is_held =
        |device: &&message::Twin| hold(device, attribute, &[Priority::Emergency, Priority::Operator]).is_some();
    let held: Vec<_> = devices.iter().filter(is_held).collect();
    let first = &held.first()?.name;
    let message = format!(
        "an operator holds `{}` of {}, which outranks this schedule until the hold ends: see `kvarter twin holds`",
        attribute.name,
        first_of(first, held.len())
    );
    let warning = finding(Code::OperatorHolds, "devices", first, &message);
    Some(ScheduleFinding { device_count: count(held.len()), ..warning })
}

/// Warns if something surprising happens when the schedule stops setting `attribute`: instead of returning to local
/// control, the device enters its safe state or keeps its last value.
fn released(
    schedule: &Schedule,
    kind: &Kind,
    attribute: &Attribute,
    devices: &[message::Twin],
) -> Option<ScheduleFinding> {
    let name = &attribute.name;
    if kind.safe_after_s > 0
        && let Some(safe) = kind.safe_state.get(name)
    {
        if !is_ever_off(schedule) || schedule.otherwise.contains_key(name) {
            return None;
        }
        let message = format!(
            "while it is off, `{name}` becomes {}, the safe state of a {}: give a value for that time, if you mean another",
            words(safe),
            kind.name
        );
        let warning = finding(Code::SafeState, "otherwise", &kind.name, &message);
        return Some(ScheduleFinding { value: Some(value::to_public(safe.to_message())), ..warning });
    }
    let stuck: Vec<_> = devices.iter().filter(|device| device.hand_back == i32::from(HandBack::Impossible)).collect();
    let first = &stuck.first()?.name;
    let message = format!(
        "the gateway of {} cannot hand back, so `{name}` keeps its last value whenever this schedule releases it",
        first_of(first, stuck.len())
    );
    let warning = finding(Code::CannotHandBack, "devices", first, &message);
    Some(ScheduleFinding { device_count: count(stuck.len()), ..warning })
}

fn words(value: &Value) -> String {
    match value {
        Value::Number(number) => number.to_string(),
        Value::Integer(integer) => integer.to_string(),
        Value::Boolean(boolean) => boolean.to_string(),
        Value::Text(text) => format!("{text:?}"),
        Value::Point(point) => format!("{},{}", point.latitude(), point.longitude()),
    }
}
