//! Follows a shard's changes while recorded readings are replayed through it, and records when alarms, work orders and
//! runs of doubtful readings begin and end. This module does no I/O.

use std::collections::BTreeMap;

use kvarter_control::kinds::{Alarm, WorkOrder, alarm, work_order};
use kvarter_control::{AttributeKey, Kind as _, Time, Value, resolve};

use super::Advice;
use crate::message::{self, fact};
use crate::{AttributeNumber, Catalog, DeviceNumber, Kind, ShardState, TwinRef, setting};

/// An alarm, a work order, or an unbroken series of readings whose quality is doubted.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Episode {
    pub begin: Time,
    /// When the episode ended, or `None` if it lasted beyond the end of the recording.
    pub end: Option<Time>,
    /// The affected device, as `{district}/{device}`. An alarm may name a service, the gateway or a group instead.
    pub device: String,
    /// What the episode is about: the rule of an alarm, the kind of the service that created a work order, or the
    /// attribute whose readings are doubted.
    pub cause: String,
    /// The first description of an alarm or a work order, in English; or the first doubted value.
    pub text: String,
    /// The last description of a work order.
    pub last_text: String,
    /// The severity of an alarm. Empty for other episodes.
    pub severity: String,
    /// For a run of readings of doubtful quality, the number of those readings.
    pub readings: usize,
}

/// What happened during a replay. Each list is in the order in which its episodes began.
#[derive(Debug, Default)]
pub struct Journal {
    pub alarms: Vec<Episode>,
    pub orders: Vec<Episode>,
    pub doubts: Vec<Episode>,
    /// The values that an external service would have set, with one element per change.
    pub advice: Vec<Advice>,
    /// Number of readings that the shard rejected, such as those dated before the year 2000.
    pub rejected: usize,
    /// For each record of an alarm or a work order, the index of its last episode in `alarms` or `orders`.
    last_of_record: BTreeMap<DeviceNumber, usize>,
    /// The index in `doubts` of each episode that has not ended, by device and attribute.
    open_doubts: BTreeMap<(DeviceNumber, u32), usize>,
}

impl Journal {
    pub(super) fn read(&mut self, facts: &message::Facts, state: &ShardState, catalog: &Catalog) {
        let now = Time(facts.time_us);
        for fact in facts.facts.iter().filter_map(|fact| fact.fact.as_ref()) {
            match fact {
                fact::Fact::ReadingsReported(reported) => self.note_readings(reported, state, catalog),
                fact::Fact::DesiredChanged(changed) => {
                    let Some(twin) = state.device(DeviceNumber(changed.device)) else { continue };
                    let Some(kind) = catalog.kind(twin.kind()) else { continue };
                    match twin.kind() {
                        Alarm::NAME => self.note_alarm(twin, kind, now),
                        WorkOrder::NAME => self.note_order(twin, kind, now),
                        _ => {}
                    }
                }
                _ => {}
            }
        }
    }

    fn note_readings(&mut self, reported: &message::ReadingsReported, state: &ShardState, catalog: &Catalog) {
        for (reading, mark) in reported.runs().flat_map(|(_, readings)| readings) {
            let key = (reading.device, reading.attribute);
            let observed = Time(reading.observed_us);
            if mark.is_good() {
                if let Some(index) = self.open_doubts.remove(&key) {
                    self.doubts[index].end = Some(observed);
                }
            } else if let Some(index) = self.open_doubts.get(&key) {
                self.doubts[*index].readings += 1;
            } else if let Some(doubt) = new_doubt(&reading, state, catalog) {
                self.open_doubts.insert(key, self.doubts.len());
                self.doubts.push(doubt);
            }
        }
    }

    /// Records a change of an alarm. A new episode begins whenever the alarm is raised anew and so needs a new
    /// acknowledgement.
    fn note_alarm(&mut self, record: TwinRef<'_>, kind: &Kind, now: Time) {
        let raised_s =
            setting::value(kind, Some(record), alarm::RAISED_AT.key.name).and_then(|it| it.as_ref().number());
        let Some(begin) = raised_s.map(Time::from_seconds) else { return };
        let end = setting::is_closed(kind, record).then_some(now);
        if let Some(last) = self.last_of_record.get(&record.number()).map(|index| &mut self.alarms[*index]) {
            if last.begin == begin {
                last.end = end;
                return;
            }
            last.end.get_or_insert(now);
        }
        self.last_of_record.insert(record.number(), self.alarms.len());
        self.alarms.push(Episode {
            begin,
            end,
            device: text(record, kind, alarm::ALERT_SOURCE.key),
            cause: text(record, kind, alarm::RULE.key),
            text: text(record, kind, alarm::DESCRIPTION.key),
            severity: text(record, kind, alarm::SEVERITY.key),
            ..Episode::default()
        });
    }

    fn note_order(&mut self, record: TwinRef<'_>, kind: &Kind, now: Time) {
        let end = setting::is_closed(kind, record).then_some(now);
        let description = text(record, kind, work_order::DESCRIPTION.key);
        let last = self.last_of_record.get(&record.number()).map(|index| &mut self.orders[*index]);
        if let Some(open) = last.filter(|last| last.end.is_none()) {
            open.end = end;
            open.last_text = description;
        } else if end.is_none() {
            let service = record.desired().find_map(|desired| record.state.device_named(desired.holder.as_str()));
            self.last_of_record.insert(record.number(), self.orders.len());
            self.orders.push(Episode {
                begin: now,
                device: resolve(&text(record, kind, work_order::DEVICE.key), record.name()),
                cause: service.map_or("", TwinRef::kind).to_owned(),
                text: description.clone(),
                last_text: description,
                ..Episode::default()
            });
        }
    }
}

/// Starts the record of a run of doubtful readings, with `reading` as its first. Returns `None` if the value is not a
/// number or was derived by a service.
fn new_doubt(reading: &crate::Reading<'_>, state: &ShardState, catalog: &Catalog) -> Option<Episode> {
    let (device, kind) = state.identity(reading.device)?;
    let attribute = catalog.kind(kind)?.attribute(AttributeNumber::from_message(reading.attribute)?)?;
    let value = reading.value?.number()?;
    (!attribute.derived).then(|| Episode {
        begin: Time(reading.observed_us),
        device: device.to_owned(),
        cause: attribute.name.clone(),
        text: value.to_string(),
        readings: 1,
        ..Episode::default()
    })
}

fn text(record: TwinRef<'_>, kind: &Kind, attribute: AttributeKey) -> String {
    setting::value(kind, Some(record), attribute.name).and_then(Value::text).unwrap_or_default().to_owned()
}
