//! Exchanges the sensor or the meter of a device.
//!
//! The shard adds an offset to a new meter's readings, so the log has one continuous counter and no reader needs to
//! know of the exchange. `counts` computes that offset, and `totals` applies it. Connectors find the twin by the
//! sensor's id. If that id stays, `swap` tells the new meter's readings from the old one's. `backdating` gives an
//! exchange an earlier time.

mod backdating;
mod counts;
mod swap;
mod totals;

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_access::Rights;
use kvarter_control::ValueRef;
use kvarter_conventions::{DEV_EUI_LABEL, NAME_PART_BYTES_MAX, one_of_kind, sensor_key};

use crate::message::{self, EarlierAddress, ExchangeSensor, Failure, FailureReason, Sensor, fact, shard_reply::Reply};
use crate::twins::decide::Decider;
use crate::twins::decide::history_changes::ChangedSpans;
use crate::twins::reading::Reading;
use crate::version::ADDRESS_TIMES_VERSION;
use crate::{Attribute, Class, Description, Kind, Summary, TwinRef};

/// Maximum number of ids of replaced sensors that a twin remembers; beyond that, the oldest is dropped. The limit
/// exists because twins are stored in pages of bounded size.
const FORMER_IDS_MAX: usize = 16;
/// Maximum number of corrections of a device's totals. History needs all of them, so none can be dropped.
const CORRECTIONS_MAX: usize = 64;
/// Upper limit for a meter's count. Below it, an `f64` represents whole numbers exactly.
const EXACT_COUNT: f64 = 1e15;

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

/// The result of a request.
struct Exchanged {
    sensor: Sensor,
    /// The totals that a correction has changed.
    totals: Vec<Reading<'static>>,
}

impl From<Sensor> for Exchanged {
    fn from(sensor: Sensor) -> Self {
        Self { sensor, totals: Vec::new() }
    }
}

impl Decider<'_> {
    pub(super) fn exchange_sensor(&mut self, request: &ExchangeSensor, rights: &Rights) -> Result<Reply, Failure> {
        let twin = self.scratch.required(&request.name)?;
        let kind = self.kind_of(twin)?;
        check_request(request, kind)?;
        super::bindings::check_new_sensor(twin, &request.sensor_id)?;
        let request = &self.without_unused_counts(twin, kind, request);
        let Exchanged { mut sensor, totals } =
            if request.correct { self.corrected(twin, kind, request)? } else { self.exchanged(twin, kind, request)? };
        let id_time_us = self.backdate(&mut sensor, twin, kind, request)?;
        let device = twin.number();
        let was_mistyped = twin.sensor().is_some_and(|old| !old.id.is_empty() && !sensor.former_ids.contains(&old.id));
        if !request.dry_run && sensor != twin.sensor().cloned().unwrap_or_default() {
            let known = twin.sensor().map_or(&[][..], |sensor| &sensor.corrections);
            let wrong: Vec<_> = sensor.corrections.iter().filter(|wrong| !known.contains(wrong)).cloned().collect();
            let described = with_sensor(twin, Self::storable(sensor));
            self.push(described);
            totals.iter().for_each(|total| self.store_corrected_total(total));
            let mut changed = ChangedSpans::default();
            wrong.iter().for_each(|wrong| changed.add(device.0, &wrong.attribute, wrong.since_us, wrong.until_us));
            self.announce_spans(changed, message::HistoryChangeCause::Revised, false);
        }
        if !request.dry_run && !request.sensor_id.is_empty() {
            self.follow_sensor(device, &request.sensor_id, was_mistyped);
            self.note_author(&request.name, rights);
        }
        if let Some(time_us) = id_time_us.filter(|_| !request.dry_run) {
            self.backdate_address(device, time_us);
        }
        Ok(Reply::Done(message::Done::default()))
    }

    fn exchanged(&self, twin: TwinRef<'_>, kind: &Kind, request: &ExchangeSensor) -> Result<Exchanged, Failure> {
        let mut sensor = twin.sensor().cloned().unwrap_or_default();
        let id = RequestedId::of(request, twin);
        // If the sensor that was installed last has not reported yet, this request replaces that exchange.
        let has_reported = !sensor.awaits_meter && kind.attributes.iter().any(|it| self.has_reported(twin, it));
        let replaces = twin.sensor().is_some() && !has_reported;
        match id {
            // The id is only the device's name so far. Stating it lets a connector find the device that ignores names.
            RequestedId::Present if twin.stated_sensor_id().is_none() && !has_reported && !states_counts(request) => {
                sensor.id.clone_from(&request.sensor_id);
            }
            RequestedId::Present if has_these_counts(&sensor, request) => return Ok(sensor.into()),
            // A wrong starting count only becomes visible with the first readings, so the same id corrects it.
            RequestedId::Present if !replaces && differs_only_in_start(&sensor, request) => {
                return self.corrected(twin, kind, request);
            }
            RequestedId::Present if !replaces => {
                let text = "this sensor reports already: correct its exchange (--correct), or leave the id out if it \
                            has a new meter";
                return Err(Failure::invalid("sensor_id", text));
            }
            RequestedId::Omitted if states_counts(request) && has_these_counts(&sensor, request) => {
                if replaces || !request.old_counts.is_empty() {
                    return Ok(sensor.into());
                }
                let text = "the present meter began with this count: state its final count if it was exchanged again";
                return Err(Failure::invalid("old_counts", text));
            }
            RequestedId::Omitted if !replaces => sensor.awaits_meter = true,
            RequestedId::Present | RequestedId::Omitted => {}
            RequestedId::New => {
                let was_mistyped = replaces && !sensor.awaits_meter;
                self.set_id(&mut sensor, twin, &request.sensor_id, was_mistyped);
                sensor.awaits_meter = false;
            }
        }
        for attribute in self.counters(twin, kind) {
            if let Some(counter) = self.next_counter(twin, attribute, request, id)? {
                sensor.counters.insert(attribute.name.clone(), counter);
            }
        }
        sensor.exchanged_us = self.now.0;
        sensor.provisional_swap = None;
        Ok(sensor.into())
    }

    /// Changes the id and the counts of the last exchange to those that `request` states. Its time stays.
    fn corrected(&self, twin: TwinRef<'_>, kind: &Kind, request: &ExchangeSensor) -> Result<Exchanged, Failure> {
        let Some(mut sensor) = twin.sensor().cloned() else {
            return Err(Failure::invalid("correct", format!("`{}` has had no exchange to correct", request.name)));
        };
        if RequestedId::of(request, twin) == RequestedId::New {
            self.set_id(&mut sensor, twin, &request.sensor_id, true);
        }
        let mut totals = Vec::new();
        for attribute in self.counters(twin, kind) {
            let Some(corrected) = self.corrected_counter(twin, attribute, request)? else { continue };
            sensor.counters.insert(attribute.name.clone(), corrected.counter);
            sensor.provisional_swap = None;
            if let Some((total, wrong)) = corrected.total {
                totals.push(Reading {
                    device: twin.number(),
                    attribute: attribute.number.to_message(),
                    observed_us: wrong.until_us,
                    value: Some(ValueRef::Number(total)),
                });
                sensor.corrections.push(wrong);
            }
        }
        if sensor.corrections.len() > CORRECTIONS_MAX {
            let text =
                format!("the counts of `{}` have been corrected {CORRECTIONS_MAX} times, its limit", request.name);
            return Err(Failure::new(FailureReason::Limit, text));
        }
        Ok(Exchanged { sensor, totals })
    }

    /// Gives the sensor a new id. The present id becomes a former one, unless `is_correction` says that it was mistyped.
    fn set_id(&self, sensor: &mut Sensor, twin: TwinRef<'_>, id: &str, is_correction: bool) {
        if !is_correction || sensor.id.is_empty() {
            let address = replaced_id(twin, id).to_owned();
            let undated_us = if sensor.former_ids.is_empty() { 0 } else { sensor.exchanged_us };
            let since_us = sensor.earlier_ids.last().map_or(undated_us, |last| last.until_us);
            let until_us = if is_correction { sensor.exchanged_us } else { self.now.0 };
            sensor.former_ids.push(address.clone());
            if self.catalog.knows(ADDRESS_TIMES_VERSION) {
                sensor.earlier_ids.push(EarlierAddress { address, since_us, until_us });
            }
        }
        let key = sensor_key(id);
        sensor.former_ids.retain(|former| sensor_key(former) != key);
        sensor.former_ids.drain(..sensor.former_ids.len().saturating_sub(FORMER_IDS_MAX));
        sensor.earlier_ids.drain(..sensor.earlier_ids.len().saturating_sub(FORMER_IDS_MAX));
        id.clone_into(&mut sensor.id);
    }

    fn without_unused_counts(&self, twin: TwinRef<'_>, kind: &Kind, request: &ExchangeSensor) -> ExchangeSensor {
        let mut request = request.clone();
        for counts in [&mut request.old_counts, &mut request.new_counts] {
            counts.retain(|name, _| !self.is_continued_by_connector(twin.number(), kind, name));
        }
        request
    }

    /// The counters that the shard continues across an exchange.
    fn counters<'k>(&self, twin: TwinRef<'_>, kind: &'k Kind) -> Vec<&'k Attribute> {
        let counters = kind.attributes.iter().filter(|attribute| is_counter(attribute));
        counters.filter(|counter| !self.is_continued_by_connector(twin.number(), kind, &counter.name)).collect()
    }

    /// Whether the present sensor has reported the attribute.
    fn has_reported(&self, twin: TwinRef<'_>, attribute: &Attribute) -> bool {
        let exchanged_us = twin.sensor().map_or(0, |sensor| sensor.exchanged_us);
        let latest = self.latest(twin.number(), attribute.number);
        !attribute.derived && latest.is_some_and(|(observed_us, _)| observed_us >= exchanged_us)
    }
}

/// The id of the sensor that `new_id` replaces. If nobody has stated one, a bound device reports under the address in
/// its binding, which need not be its name.
fn replaced_id<'a>(twin: TwinRef<'a>, new_id: &str) -> &'a str {
    let binding = twin.binding().filter(|binding| !binding.has_tag() && twin.stated_sensor_id().is_none());
    let is_other_id = |address: &&str| {
        (1..=NAME_PART_BYTES_MAX).contains(&address.len())
            && [twin.sensor_id(), new_id].iter().all(|id| sensor_key(id) != sensor_key(address))
    };
    binding.map(|binding| binding.address.as_str()).filter(is_other_id).unwrap_or(twin.sensor_id())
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
    differs_only_in_start(sensor, request)
        && request.new_counts.iter().all(|(name, count)| sensor.counters[name].new_count == Some(*count))
}

fn differs_only_in_start(sensor: &Sensor, request: &ExchangeSensor) -> bool {
    let counters = &sensor.counters;
    request.old_counts.iter().all(|(name, count)| counters.get(name).is_some_and(|it| it.old_count == *count))
        && request.new_counts.keys().all(|name| counters.contains_key(name))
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
            return Err(Failure::invalid(field, format!("{} has no counter `{name}`", one_of_kind(&kind.name))));
        };
        if !(0.0..EXACT_COUNT).contains(count) || attribute.check(ValueRef::Number(*count)).is_err() {
            return Err(Failure::invalid(field, format!("{count} is no count of `{name}`")));
        }
    }
    Ok(())
}
