//! Finds the attributes that a mapping promises for a device, and that have never arrived. [`declare`] notes them in
//! the device's binding, and the cluster raises the alarm `missing_input`.
//!
//! One mapping may cover several models, so a missing attribute is not always a fault. [`Promise::timeout`] decides
//! whether it is, and how long the device gets to deliver it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kvarter_api::v1::{Attribute, DeviceInputs, Kind, Twin, ValueType};
use kvarter_api::{ApiError, DeviceName};
use kvarter_records::Kind as _;
use kvarter_records::kinds::Solar;
use tokio::time::{Instant, sleep};

use crate::directory::Directory;
use crate::last_readings::LastReadings;
use crate::observation::is_auxiliary;

const CHECK_PAUSE: Duration = Duration::from_secs(10);
/// Missing inputs are declared again after this time, since a restore of the cluster may have lost them.
const DECLARATION_AGE_MAX: Duration = Duration::from_hours(1);

/// No input is missing before the device has sent this many messages or answered this many polls.
const MESSAGES_MIN: u32 = 3;
/// A device that has sent this many messages has had enough chances to send a measurement, whatever its interval.
const MESSAGES_ENOUGH: u32 = 10;
/// An input is missing after this many of its intervals, like a device that falls silent.
const INTERVALS: u32 = 3;
/// Every device gets at least this long after its first message to deliver an attribute.
const TIMEOUT_MIN: Duration = Duration::from_secs(60);
/// Many sensors send their battery level only once a day, and an inverter has no values at night.
const TIMEOUT_FOR_DAILY: Duration = Duration::from_hours(48);

/// How a mapping gets its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Supply {
    /// Each poll reads all attributes, and the mapping is for one model.
    Polls,
    /// The device decides what each message contains, and the mapping may cover several models.
    Messages,
}

/// An attribute that a mapping has a rule for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Promise {
    attribute: String,
    supply: Supply,
    /// Whether the mapping says `optional: false`, so that every device must deliver the attribute.
    is_required: bool,
}

pub(crate) type Promises = Arc<[Promise]>;

/// Which attributes a device is expected to deliver, and how many chances it has had.
#[derive(Debug, Default)]
pub(crate) struct Expected {
    /// The promises of the device's mapping, and when its first message since the connector's start arrived.
    promised: Option<(Promises, Instant)>,
    messages: u32,
    /// The inputs that the device's binding lists as missing.
    pub(crate) declared: Vec<String>,
}

impl Expected {
    pub(crate) fn of(twin: &Twin) -> Self {
        let declared = twin.binding.as_ref().map(|binding| binding.missing_inputs.clone()).unwrap_or_default();
        Self { declared, ..Self::default() }
    }

    /// Counts a message or a poll, which should have had the attributes in `promises`.
    pub(crate) fn count_message(&mut self, promises: &Promises, now: Instant) {
        let first_at = self.promised.as_ref().map_or(now, |(_, first_at)| *first_at);
        self.promised = Some((Arc::clone(promises), first_at));
        self.messages = self.messages.saturating_add(1);
    }
}

/// What is known about an attribute that one device has never delivered.
struct Lack<'a> {
    kind: &'a Kind,
    attribute: &'a Attribute,
    /// Whether another device of this kind and connector has delivered the attribute.
    has_peer: bool,
    /// Whether the device has delivered any other measurement.
    measures: bool,
    messages: u32,
}

impl Promise {
    /// Returns the promise of a rule with this value of the key `optional`. An optional rule promises nothing.
    pub(crate) fn of_rule(attribute: &str, supply: Supply, optional: Option<bool>) -> Option<Self> {
        let is_required = optional == Some(false);
        (optional != Some(true)).then(|| Self { attribute: attribute.to_owned(), supply, is_required })
    }

    /// How long the device gets to deliver the attribute, or `None` if it may be a model that does not have it.
    fn timeout(&self, lack: &Lack<'_>) -> Option<Duration> {
        let Lack { kind, attribute, .. } = *lack;
        let is_auxiliary = is_auxiliary(kind, attribute);
        if self.supply == Supply::Polls {
            let timeout = if kind.name == Solar::NAME { TIMEOUT_FOR_DAILY } else { TIMEOUT_MIN };
            return (self.is_required || !is_auxiliary || !lack.has_peer).then_some(timeout);
        }
        let intervals = (Duration::from_secs(attribute.interval_s.into()) * INTERVALS).max(TIMEOUT_MIN);
        if is_measurement(kind, attribute) && !lack.measures {
            return Some(if lack.messages >= MESSAGES_ENOUGH { TIMEOUT_MIN } else { intervals });
        }
        // An attribute without an interval, such as an error code, may rightly never be sent.
        let is_expected = self.is_required || (attribute.interval_s > 0 && !lack.has_peer);
        let timeout = if is_auxiliary { intervals.max(TIMEOUT_FOR_DAILY) } else { intervals };
        is_expected.then_some(timeout)
    }
}

/// Whether `attribute` is one of the numbers that devices of `kind` are there to measure.
fn is_measurement(kind: &Kind, attribute: &Attribute) -> bool {
    let is_number = matches!(attribute.r#type(), ValueType::Number | ValueType::Integer);
    let is_main = kind.attributes.first().is_some_and(|first| first.name == attribute.name);
    is_input(attribute) && (is_main || (is_number && attribute.interval_s > 0 && !is_auxiliary(kind, attribute)))
}

fn is_input(attribute: &Attribute) -> bool {
    !attribute.property && !attribute.derived
}

/// A device of the connector, with what it has delivered.
pub(crate) type Delivering<'a> = (&'a DeviceName, &'a Kind, &'a LastReadings);

/// Returns the missing inputs of each device for which they differ from the declared ones. With `repeats`, it also
/// returns those that are declared already.
fn changes(devices: &[Delivering<'_>], repeats: bool, now: Instant) -> BTreeMap<DeviceName, Vec<String>> {
    let mut changes = BTreeMap::new();
    let mut delivered_by_kind = BTreeMap::<&str, BTreeSet<&str>>::new();
    for &(name, kind, readings) in devices {
        let Expected { promised: Some((promises, first_at)), messages, declared } = &readings.expected else {
            continue;
        };
        let mut missing = Vec::new();
        for promise in promises.iter().filter(|promise| !readings.has_any(&promise.attribute)) {
            let Some(attribute) = kind.attributes.iter().find(|it| it.name == promise.attribute && is_input(it)) else {
                continue;
            };
            let delivered = delivered_by_kind.entry(&kind.name).or_insert_with(|| delivered(kind, devices));
            let has_peer = delivered.contains(attribute.name.as_str());
            let measures = kind.attributes.iter().any(|it| is_measurement(kind, it) && readings.has_any(&it.name));
            let lack = Lack { kind, attribute, has_peer, measures, messages: *messages };
            let Some(timeout) = promise.timeout(&lack) else { continue };
            let is_overdue = *messages >= MESSAGES_MIN && now >= *first_at + timeout;
            // An input that was missing before a restart of the connector stays so.
            if is_overdue || declared.contains(&attribute.name) {
                missing.push(attribute.name.clone());
            }
        }
        if missing != *declared || (repeats && !missing.is_empty()) {
            changes.insert(name.clone(), missing);
        }
    }
    changes
}

/// The attributes that any device of `kind` has delivered.
fn delivered<'k>(kind: &'k Kind, devices: &[Delivering<'_>]) -> BTreeSet<&'k str> {
    let peers = || devices.iter().filter(|(_, other, _)| other.name == kind.name);
    let names = kind.attributes.iter().filter(|it| is_input(it)).map(|attribute| attribute.name.as_str());
    names.filter(|name| peers().any(|(_, _, readings)| readings.has_any(name))).collect()
}

/// Keeps the missing inputs in the bindings of the connector's devices up to date.
pub(crate) async fn declare(directory: &Directory<'_>) -> ! {
    let mut repeated_at = Instant::now();
    loop {
        sleep(CHECK_PAUSE).await;
        let repeats = repeated_at.elapsed() > DECLARATION_AGE_MAX;
        let due = directory.with_all_readings(|devices| changes(devices, repeats, Instant::now()));
        // Other tasks report outages, and the next check tries again.
        if Box::pin(declare_once(directory, due)).await.is_ok() && repeats {
            repeated_at = Instant::now();
        }
    }
}

async fn declare_once(directory: &Directory<'_>, due: BTreeMap<DeviceName, Vec<String>>) -> Result<(), ApiError> {
    if due.is_empty() {
        return Ok(());
    }
    let mut devices = Vec::new();
    for (name, twin) in directory.client.twins_following_all(&Vec::from_iter(due.keys().cloned())).await? {
        if twin.binding.is_some()
            && let Some((device, missing)) = twin.device.zip(due.get(&name))
        {
            devices.push(DeviceInputs { device: device.name, attributes: missing.clone() });
        }
    }
    directory.client.declare_missing_inputs(&directory.owner.connector, &devices).await?;
    for (name, missing) in due {
        if !missing.is_empty() {
            directory.health.note(format_args!("{} has never delivered {}", name.short(), missing.join(", ")));
        }
        directory.with_readings(&name, |readings| readings.expected.declared = missing);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
