//! Follows a shard's changes while recorded readings are replayed through it, and records when alarms, work orders and
//! runs of doubtful readings begin and end. This module does no I/O.

use std::collections::BTreeMap;

use kvarter_control::kinds::{Alarm, WorkOrder, alarm, work_order};
use kvarter_control::{AttributeKey, Kind as _, Time, Value, resolve};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::{Advice, ForecastScore, ScoredPart};
use crate::message::{self, fact};
use crate::twins::setting;
use crate::{AttributeNumber, Catalog, Class, DeviceNumber, Kind, ShardState, TwinRef};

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
    /// A work order's `waterLoss`, integrated over the time that the order was open. `None` if it never stated one.
    pub water_lost_m3: Option<f64>,
    /// The same for its `powerLoss`.
    pub energy_lost_kwh: Option<f64>,
}

/// The losses that an open work order has stated since its last change.
#[derive(Debug)]
struct LossRates {
    since: Time,
    water_m3_per_h: Option<f64>,
    power_kw: Option<f64>,
}

impl LossRates {
    fn add_to(&self, order: &mut Episode, until: Time) {
        let hours = until.since(self.since).as_secs_f64() / HOUR_S;
        if let Some(rate) = self.water_m3_per_h {
            *order.water_lost_m3.get_or_insert_default() += rate * hours;
        }
        if let Some(rate) = self.power_kw {
            *order.energy_lost_kwh.get_or_insert_default() += rate * hours;
        }
    }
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
    /// The errors of the forecasts that services have published.
    pub scores: BTreeMap<ScoredPart, ForecastScore>,
    /// By the index in `orders` of each open work order.
    open_losses: BTreeMap<usize, LossRates>,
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
                        WorkOrder::NAME => {
                            self.note_order(twin, kind, now);
                            self.note_losses(twin, kind, now);
                        }
                        _ => {}
                    }
                }
                _ => {}
            }
        }
    }

    /// Counts the losses of the work orders that are still open at the `end` of the recording.
    pub(super) fn count_open_losses(&mut self, end: Time) {
        for (index, rates) in std::mem::take(&mut self.open_losses) {
            rates.add_to(&mut self.orders[index], end);
        }
    }

    fn note_losses(&mut self, record: TwinRef<'_>, kind: &Kind, now: Time) {
        let Some(&index) = self.last_of_record.get(&record.number()) else { return };
        let order = &mut self.orders[index];
        if let Some(rates) = self.open_losses.remove(&index) {
            rates.add_to(order, now);
        }
        if order.end.is_none() {
            let rate = |key: AttributeKey| setting::value(kind, Some(record), key.name)?.as_ref().number();
            let water_m3_per_h = rate(work_order::WATER_LOSS.key);
            let power_kw = rate(work_order::POWER_LOSS.key);
            self.open_losses.insert(index, LossRates { since: now, water_m3_per_h, power_kw });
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
/// number, or if no sensor measured it: a service derived it, or reported it about itself.
fn new_doubt(reading: &crate::Reading<'_>, state: &ShardState, catalog: &Catalog) -> Option<Episode> {
    let (device, kind) = state.identity(reading.device)?;
    let kind = catalog.kind(kind)?;
    let attribute = kind.attribute(AttributeNumber::from_message(reading.attribute)?)?;
    let value = reading.value?.number()?;
    (kind.class == Class::Device && !attribute.derived).then(|| Episode {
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
