//! Exchanges the sensor or the meter of a device.
//!
//! The shard adds an offset to a new meter's readings, so the log has one continuous counter and no reader needs to know
//! of the exchange. Connectors find the twin by the sensor's id.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_access::Rights;
use kvarter_control::ValueRef;
use kvarter_conventions::{DEV_EUI_LABEL, NAME_PART_BYTES_MAX, sensor_key};

use crate::decide::Decider;
use crate::decide::readings::is_valid_and_in_range;
use crate::message::{self, ContinuedCounter, ExchangeSensor, Failure, Sensor, fact, shard_reply::Reply};
use crate::reading::{Reading, UNCERTAIN_OFFSET};
use crate::{Attribute, AttributeNumber, Class, Description, DeviceNumber, Kind, Summary, TwinRef, ValueType};

/// Maximum number of ids of replaced sensors that a twin remembers; beyond that, the oldest is dropped. The limit
/// exists because twins are stored in pages of bounded size.
const FORMER_IDS_MAX: usize = 16;
/// Upper limit for a meter's count. Below it, an `f64` represents whole numbers exactly.
const EXACT_COUNT: f64 = 1e15;
/// Relative tolerance for comparing meter counts. It covers the floating-point error of adding an offset to a count and
/// subtracting it again.
const ROUNDING_SHARE: f64 = 1e-12;

/// How the id in a request relates to that of the twin's sensor.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RequestedId {
    Present,
    Omitted,
    New,
}

impl RequestedId {
    fn of(request: &ExchangeSensor, twin: TwinRef<'_>) -> Self {
        let key = sensor_key(&request.sensor_id);
        if key == sensor_key(twin.sensor_id()) {
            Self::Present
        } else if key.is_empty() {
            Self::Omitted
        } else {
            Self::New
        }
    }
}

impl ContinuedCounter {
    /// The offset that is added to the new meter's readings, or `None` while its starting count is unknown.
    pub fn offset(&self) -> Option<f64> {
        Some(self.old_offset + self.old_count - self.new_count?)
    }

    /// Whether a replacement meter's `count` plus its offset gives a negative total. The offset is negative if the new
    /// meter started at a higher count than the old one ended, so this happens when such a meter is reset or overflows.
    fn is_below_offset(&self, count: f64) -> bool {
        self.offset().is_some_and(|offset| (0.0..-offset).contains(&count))
    }
}

impl Decider<'_> {
    pub(super) fn exchange_sensor(&mut self, request: &ExchangeSensor) -> Result<Reply, Failure> {
        let twin = self.scratch.required(&request.name)?;
        let kind = self.kind_of(twin)?;
        check_request(request, kind)?;
        let sensor = self.next_sensor(twin, kind, request)?;
        if !request.dry_run && sensor != twin.sensor().cloned().unwrap_or_default() {
            let described = with_sensor(twin, sensor);
            self.push(described);
        }
        Ok(Reply::Done(message::Done { position: None }))
    }

    fn next_sensor(&self, twin: TwinRef<'_>, kind: &Kind, request: &ExchangeSensor) -> Result<Sensor, Failure> {
        let mut sensor = twin.sensor().cloned().unwrap_or_default();
        let id = RequestedId::of(request, twin);
        // If the sensor that was installed last has not reported yet, treat this request as a correction of that
        // exchange, and not as another exchange.
        let is_correction = twin.sensor().is_some() && !kind.attributes.iter().any(|it| self.has_reported(twin, it));
        match id {
            RequestedId::Present if has_these_counts(&sensor, request) => return Ok(sensor),
            RequestedId::Present if !is_correction => return with_corrected_start(sensor, request),
            RequestedId::Omitted if states_counts(request) && has_these_counts(&sensor, request) => {
                if is_correction || !request.old_counts.is_empty() {
                    return Ok(sensor);
                }
                let text = "the present meter began with this count: state its final count if it was exchanged again";
                return Err(Failure::invalid("old_counts", text));
            }
            RequestedId::Present | RequestedId::Omitted => {}
            RequestedId::New => {
                if !is_correction || sensor.id.is_empty() {
                    sensor.former_ids.push(twin.sensor_id().to_owned());
                }
                set_id(&mut sensor, &request.sensor_id);
            }
        }
        for attribute in kind.attributes.iter().filter(|attribute| is_counter(attribute)) {
            if let Some(counter) = self.next_counter(twin, attribute, request, id)? {
                sensor.counters.insert(attribute.name.clone(), counter);
            }
        }
        sensor.exchanged_us = self.now.0;
        Ok(sensor)
    }

    /// Whether the present sensor has reported the attribute.
    fn has_reported(&self, twin: TwinRef<'_>, attribute: &Attribute) -> bool {
        let exchanged_us = twin.sensor().map_or(0, |sensor| sensor.exchanged_us);
        let latest = self.latest(twin.number(), attribute.number);
        !attribute.derived && latest.is_some_and(|(observed_us, _)| observed_us >= exchanged_us)
    }

    /// Returns the counts with which a replacement meter continues the old meter's total for `attribute`, or `None` if
    /// there is no old count to continue.
    fn next_counter(
        &self,
        twin: TwinRef<'_>,
        attribute: &Attribute,
        request: &ExchangeSensor,
        id: RequestedId,
    ) -> Result<Option<ContinuedCounter>, Failure> {
        let name = &attribute.name;
        let present = twin.sensor().and_then(|sensor| sensor.counters.get(name));
        let corrected = present.filter(|counter| counter.new_count.is_none() || !self.has_reported(twin, attribute));
        let old_offset = match corrected {
            Some(counter) => counter.old_offset,
            None => present.and_then(ContinuedCounter::offset).unwrap_or(0.0),
        };
        let last =
            self.last_total(twin.number(), attribute).filter(|total| *total >= 0.0).map(|total| total - old_offset);
        let stated = request.old_counts.get(name).copied();
        if let Some((stated, last)) = stated.zip(last)
            && last - stated > ROUNDING_SHARE * (last.abs() + old_offset.abs())
        {
            let text =
                format!("the old meter has reported {last:.3} for `{name}`, so it cannot have ended at {stated}");
            return Err(Failure::invalid("old_counts", text));
        }
        let kept_start = if id == RequestedId::New { None } else { corrected.and_then(|counter| counter.new_count) };
        let new_count = request.new_counts.get(name).copied().or(kept_start);
        let old_count = stated.or(corrected.map(|counter| counter.old_count)).or(last);
        if old_count.is_none() && (new_count.is_some() || self.has_reported(twin, attribute)) {
            return Err(Failure::invalid(
                "old_counts",
                format!("`{name}` has no sound reading: state the old meter's count"),
            ));
        }
        Ok(old_count.map(|old_count| ContinuedCounter { old_offset, old_count, new_count }))
    }

    fn last_total(&self, device: DeviceNumber, attribute: &Attribute) -> Option<f64> {
        if attribute.value_type == ValueType::Integer {
            return self.latest(device, attribute.number).map(|(_, fingerprint)| fingerprint.cast_signed() as f64);
        }
        self.trusted_number(device, attribute.number)
    }

    /// Stores the starting counts of new and restarted meters. Returns whether any device in `readings` ever had its
    /// sensor exchanged.
    pub(super) fn begin_counters(&mut self, readings: &message::Readings, rights: &Rights) -> bool {
        if readings.device.chunk_by(u32::eq).all(|run| self.sensor(DeviceNumber(run[0])).is_none()) {
            return false;
        }
        for reading in readings.iter() {
            if let Some(described) = self.starting_count(&reading)
                && self.may_report(rights, reading.device)
            {
                self.push(described);
            }
        }
        true
    }

    fn starting_count(&self, reading: &Reading<'_>) -> Option<fact::Fact> {
        let (attribute, counter) = self.counter_of(reading)?;
        let (twin, kind) = self.device_with_kind(reading.device)?;
        let count = reading.value?.number()?;
        let start = if counter.new_count.is_none() {
            count
        } else if counter.is_below_offset(count) && self.is_rising(reading, attribute, count) {
            // The replacement meter has been reset. Choose the starting count that makes its offset 0, so that its
            // counts are stored unchanged from now on.
            counter.old_offset + counter.old_count
        } else {
            return None;
        };
        if self.is_before_exchange(reading) || !is_valid_and_in_range(kind, reading, self.now.0) {
            return None;
        }
        let mut sensor = twin.sensor()?.clone();
        sensor.counters.get_mut(&attribute.name)?.new_count = Some(start);
        Some(with_sensor(twin, sensor))
    }

    /// Whether a meter's `count` is newer and higher than the value in its twin. That distinguishes a meter that is
    /// counting up after a reset from one that reported a spurious zero.
    fn is_rising(&self, reading: &Reading<'_>, attribute: &Attribute, count: f64) -> bool {
        self.latest(reading.device, attribute.number).is_some_and(|(last_us, _)| last_us < reading.observed_us)
            && self.last_total(reading.device, attribute).is_some_and(|last| last < count)
    }

    /// Converts the count of an exchanged meter to the continuous total. Returns `None` if the counter was never
    /// exchanged, if the count is out of range, or if the total would be negative.
    pub(super) fn continued_count(&self, reading: &Reading<'_>) -> Option<ValueRef<'static>> {
        let (attribute, counter) = self.counter_of(reading)?;
        let checked = attribute.check(reading.value?).ok().filter(|checked| checked.is_in_range)?;
        let count = checked.value.number().filter(|count| !counter.is_below_offset(*count))?;
        let used = count - counter.new_count.unwrap_or(count);
        Some(ValueRef::Number(counter.old_offset + counter.old_count + used))
    }

    pub(super) fn is_before_exchange(&self, reading: &Reading<'_>) -> bool {
        self.sensor(reading.device).is_some_and(|sensor| reading.observed_us < sensor.exchanged_us)
    }

    fn counter_of(&self, reading: &Reading<'_>) -> Option<(&Attribute, &ContinuedCounter)> {
        let sensor = self.sensor(reading.device)?;
        let (_, kind) = self.device_with_kind(reading.device)?;
        let attribute = kind.attribute(AttributeNumber::from_message(reading.attribute % UNCERTAIN_OFFSET)?)?;
        Some((attribute, sensor.counters.get(&attribute.name)?))
    }

    fn sensor(&self, device: DeviceNumber) -> Option<&Sensor> {
        self.scratch.device(device)?.sensor()
    }
}

/// For a device whose sensor was replaced, refuses a DevEUI label that differs from the new sensor's id. Otherwise,
/// importing an outdated device list would appear to bring the old sensor back.
pub(super) fn check_label(description: &Description) -> Result<(), String> {
    match (&description.sensor, description.labels.get(DEV_EUI_LABEL)) {
        (Some(sensor), Some(label)) if !sensor.id.is_empty() && sensor_key(label) != sensor_key(&sensor.id) => Err(
            format!("its sensor was exchanged for `{}`: correct the DevEUI `{label}`, or exchange it again", sensor.id),
        ),
        _ => Ok(()),
    }
}

fn set_id(sensor: &mut Sensor, id: &str) {
    let key = sensor_key(id);
    sensor.former_ids.retain(|former| sensor_key(former) != key);
    if sensor.former_ids.len() > FORMER_IDS_MAX {
        sensor.former_ids.remove(0);
    }
    id.clone_into(&mut sensor.id);
}

/// Corrects the starting counts of a meter that already reports. This is allowed because a wrong starting count only
/// becomes visible with the first readings.
fn with_corrected_start(mut sensor: Sensor, request: &ExchangeSensor) -> Result<Sensor, Failure> {
    for (name, counter) in &mut sensor.counters {
        counter.new_count = request.new_counts.get(name).copied().or(counter.new_count);
    }
    if !has_these_counts(&sensor, request) {
        let text = "this sensor reports already: leave the id out if it has a new meter";
        return Err(Failure::invalid("sensor_id", text));
    }
    Ok(sensor)
}

fn with_sensor(twin: TwinRef<'_>, sensor: Sensor) -> fact::Fact {
    let mut description = twin.description();
    if !sensor.id.is_empty()
        && let Some(label) = Arc::make_mut(&mut description.labels).get_mut(DEV_EUI_LABEL)
    {
        label.clone_from(&sensor.id);
    }
    description.sensor = Some(Box::new(sensor));
    fact::Fact::DeviceRegistered(message::DeviceRegistered {
        device: twin.number().0,
        name: twin.name().to_owned(),
        kind: twin.kind().to_owned(),
        class: Class::Device.to_message(),
        ..description.into()
    })
}

fn is_counter(attribute: &Attribute) -> bool {
    attribute.summary() == Summary::Counter && !attribute.derived && !attribute.property
}

fn states_counts(request: &ExchangeSensor) -> bool {
    !request.old_counts.is_empty() || !request.new_counts.is_empty()
}

fn has_these_counts(sensor: &Sensor, request: &ExchangeSensor) -> bool {
    let counters = &sensor.counters;
    request.old_counts.iter().all(|(name, count)| counters.get(name).is_some_and(|it| it.old_count == *count))
        && request
            .new_counts
            .iter()
            .all(|(name, count)| counters.get(name).is_some_and(|it| it.new_count == Some(*count)))
}

fn check_request(request: &ExchangeSensor, kind: &Kind) -> Result<(), Failure> {
    let id = &request.sensor_id;
    if kind.class != Class::Device {
        return Err(Failure::invalid("name", format!("`{}` is a service or a record, not a device", request.name)));
    }
    check_counts(&request.old_counts, "old_counts", kind)?;
    check_counts(&request.new_counts, "new_counts", kind)?;
    let keeps_id = id.is_empty() && kind.attributes.iter().any(is_counter);
    let is_valid = id.len() <= NAME_PART_BYTES_MAX && !sensor_key(id).is_empty() && !id.contains(char::is_control);
    if !keeps_id && !is_valid {
        let text = format!("the new sensor needs an id with letters or digits, of at most {NAME_PART_BYTES_MAX} bytes");
        return Err(Failure::invalid("sensor_id", text));
    }
    Ok(())
}

fn check_counts(counts: &BTreeMap<String, f64>, field: &str, kind: &Kind) -> Result<(), Failure> {
    for (name, count) in counts {
        let Some(attribute) = kind.attribute_named(name).filter(|attribute| is_counter(attribute)) else {
            return Err(Failure::invalid(field, format!("a {} has no counter `{name}`", kind.name)));
        };
        if !(0.0..EXACT_COUNT).contains(count) || attribute.check(ValueRef::Number(*count)).is_err() {
            return Err(Failure::invalid(field, format!("{count} is no count of `{name}`")));
        }
    }
    Ok(())
}
