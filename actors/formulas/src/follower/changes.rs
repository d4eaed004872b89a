//! Reads the facts of a shard, and notes which devices have changed, and for which times.

use kvarter_actors::formula::{Input, value_code};
use kvarter_actors::message::{self, HistoryChangeCause, fact::Fact};
use kvarter_actors::{AttributeNumber, Reading, ReadingMark, Summary};
use kvarter_conventions::time::EARLIEST_US;

use super::Follower;
use crate::device::TwinAddress;
use crate::directory::DeviceIndex;
use crate::sample::{ResultQuality, Sample};
use crate::span::TimeSpan;

/// The causes of a change of the past, the one that a reader of the feed must least miss last.
const CAUSES: [HistoryChangeCause; 3] =
    [HistoryChangeCause::Revised, HistoryChangeCause::Undone, HistoryChangeCause::Erased];

/// How inputs have changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) times: TimeSpan,
    /// `None`: there were only new readings.
    pub(super) cause: Option<HistoryChangeCause>,
    /// Whether all of it comes from people's imports.
    pub(super) is_imported: bool,
    /// The times of the readings that came late, or were replaced or undone.
    pub(super) corrected: TimeSpan,
}

impl Change {
    pub(super) const NONE: Self =
        Self { times: TimeSpan::NONE, cause: None, is_imported: true, corrected: TimeSpan::NONE };
    pub(super) const WHOLE_PAST: Self = Self {
        times: TimeSpan { first_us: EARLIEST_US, last_us: i64::MAX },
        cause: Some(HistoryChangeCause::Revised),
        is_imported: false,
        corrected: TimeSpan::NONE,
    };

    /// A change of stored readings from `first_us` to `last_us`.
    fn of_readings(first_us: i64, last_us: i64, cause: Option<HistoryChangeCause>, is_imported: bool) -> Self {
        let times = TimeSpan { first_us, last_us };
        let is_correction = cause.is_some_and(|cause| cause != HistoryChangeCause::Erased);
        Self { times, cause, is_imported, corrected: if is_correction { times } else { TimeSpan::NONE } }
    }

    pub(super) fn add(&mut self, other: Self) {
        let rank = |cause: &HistoryChangeCause| CAUSES.iter().position(|known| known == cause);
        self.times = self.times.joined(other.times);
        self.cause = self.cause.into_iter().chain(other.cause).max_by_key(rank);
        self.is_imported &= other.is_imported;
        self.corrected = self.corrected.joined(other.corrected);
    }

    /// Includes the `hours` that have got their results.
    pub(super) fn with_hours(mut self, hours: TimeSpan) -> Self {
        let is_imported = self.is_imported && self != Self::NONE;
        self.add(Self { times: hours, is_imported, ..Self::NONE });
        self
    }

    pub(super) fn is_whole(self) -> bool {
        self.times.last_us == i64::MAX
    }

    /// Whether it concerns some of the past readings, and not all results or only new readings.
    pub(super) fn is_of_readings(self) -> bool {
        self.cause.is_some() && self.times != Self::WHOLE_PAST.times
    }

    /// Whether it may have altered the result at this time.
    pub(super) fn reaches(self, time_us: i64) -> bool {
        self.cause.is_some() && self.times.first_us <= time_us
    }
}

impl Follower {
    /// An entry may be older than the twins that were read. It then only causes needless work.
    pub fn on_entry(&mut self, shard: u32, facts: &message::Facts) {
        let address = |number| TwinAddress { shard, number };
        let mut departing = None;
        for fact in facts.facts.iter().filter_map(|logged| logged.fact.as_ref()) {
            match fact {
                Fact::ReadingsReported(message::ReadingsReported { readings: Some(readings), mark }) => {
                    for (row, attribute) in readings.attribute.iter().enumerate() {
                        if self.is_input.get(*attribute as usize) == Some(&true)
                            && let Some((reading, mark)) = readings.reading(row).zip(mark.get(row))
                        {
                            self.on_reading(address(reading.device.0), &reading, ReadingMark(*mark));
                        }
                    }
                }
                Fact::HistoryChanged(changed) => self.on_history_changed(shard, changed),
                Fact::DeviceRegistered(registered) if self.evaluation.directory.needs_kind(&registered.kind) => {
                    self.outdated.insert(address(registered.device), registered.name.clone());
                }
                Fact::DeviceRenamed(message::DeviceRenamed { forwarding: Some(forwarding), .. })
                    if self.evaluation.directory.needs_kind(&forwarding.kind) =>
                {
                    self.outdated.insert(address(forwarding.device), forwarding.to.clone());
                }
                Fact::DesiredChanged(changed) => self.on_desired_changed(address(changed.device), changed),
                Fact::BindingChanged(changed) => self.outdate(address(changed.device)),
                Fact::DeviceDeparted(departure) => departing = Some(departure.device),
                Fact::DeviceRetired(retired) => {
                    let retired_us = (departing != Some(retired.device)).then_some(facts.time_us);
                    self.on_twin_gone(address(retired.device), retired_us);
                }
                _ => {}
            }
        }
    }

    fn on_reading(&mut self, address: TwinAddress, reading: &Reading<'_>, mark: ReadingMark) {
        let directory = &mut self.evaluation.directory;
        let Some(attribute) = AttributeNumber::from_message(reading.attribute) else { return };
        let index = directory.at_address(address);
        let is_read = index.map_or_else(
            || self.outdated.contains_key(&address),
            |it| directory.reads(directory.device(it), attribute),
        );
        if !is_read {
            return;
        }
        let time_us = reading.observed_us;
        let is_of_past = mark.is_late() || mark.is_correction() || mark.is_restored();
        let cause = is_of_past.then_some(HistoryChangeCause::Revised);
        let mut change = Change::of_readings(time_us, time_us, cause, mark.is_imported() && !mark.is_delivered());
        if let Some(index) = index.filter(|_| !mark.is_late()) {
            let last = directory.device(index).value(attribute);
            let is_measured = || {
                let kind = directory.kind_of(directory.device(index));
                kind.and_then(|kind| kind.attribute(attribute)).is_some_and(|it| !it.property)
            };
            let is_newer = last.map_or_else(is_measured, |last| last.is_reading && last.time_us <= time_us);
            match reading.value.and_then(value_code).filter(|_| is_newer) {
                Some(value) => {
                    let quality = if mark.is_good() { ResultQuality::Good } else { ResultQuality::Uncertain };
                    directory.device_mut(index).set_value(attribute, Some(Sample::reading(time_us, value, quality)));
                }
                None => self.outdate(address),
            }
            if let Some(last) = last.filter(|_| is_newer && self.is_counter(index, attribute)) {
                // The use since the previous reading is known now.
                change.times.first_us = last.time_us;
            }
        }
        self.changes.entry(address).or_insert(Change::NONE).add(change);
    }

    fn is_counter(&self, device: DeviceIndex, attribute: AttributeNumber) -> bool {
        let directory = &self.evaluation.directory;
        let attribute = || directory.kind_of(directory.device(device))?.attribute(attribute);
        directory.formula.program.is_hourly && attribute().is_some_and(|it| it.summary() == Summary::Counter)
    }

    fn on_history_changed(&mut self, shard: u32, changed: &message::HistoryChanged) {
        let directory = &self.evaluation.directory;
        let cause = Some(changed.cause()).filter(|cause| CAUSES.contains(cause)).or(Some(HistoryChangeCause::Revised));
        let change = Change::of_readings(changed.first_us, changed.last_us, cause, changed.is_imported);
        let is_kept = |input: &Input| input.formula.as_ref().is_some_and(|it| it.document.is_released);
        let change_of = |index: DeviceIndex| {
            let device = directory.device(index);
            let attributes =
                changed.attributes.iter().filter_map(|name| directory.kind_of(device)?.attribute_named(name));
            let mut numbers = attributes.map(|it| it.number);
            if numbers.clone().any(|number| directory.reads(device, number)) {
                return Some(change);
            }
            // The summaries of a released total change a moment after its inputs, and it announces that.
            let is_kept_input = |number: AttributeNumber| {
                let is_it = |it: &Input| it.kind == device.life.kind && it.attribute.number == number && is_kept(it);
                directory.formula.program.has(|term| term.input().is_some_and(is_it))
            };
            numbers.any(is_kept_input).then_some(Change { corrected: TimeSpan::NONE, ..change })
        };
        for address in changed.devices.iter().map(|number| TwinAddress { shard, number: *number }) {
            let unread = || self.outdated.contains_key(&address).then_some(change);
            if let Some(change) = directory.at_address(address).map_or_else(unread, change_of) {
                self.changes.entry(address).or_insert(Change::NONE).add(change);
            }
        }
        for index in changed.absent.iter().filter_map(|twin| directory.with_id(twin.id)) {
            if let Some(change) = change_of(index) {
                self.replaced.entry(index).or_insert(Change::NONE).add(change);
            }
        }
    }

    fn on_desired_changed(&mut self, address: TwinAddress, changed: &message::DesiredChanged) {
        let directory = &self.evaluation.directory;
        let Some(device) = directory.at_address(address).map(|index| directory.device(index)) else { return };
        let numbers = changed.set.iter().map(|desired| desired.attribute).chain(changed.clear.iter().copied());
        let attributes =
            numbers.filter_map(|it| directory.kind_of(device)?.attribute(AttributeNumber::from_message(it)?));
        let mut properties = attributes.filter(|attribute| attribute.property);
        // The twin may have been read after this entry, so comparing it would show no change.
        let is_input = properties.clone().any(|it| directory.reads(device, it.number));
        if is_input || changed.corrects_past || properties.any(|it| it.is_reference()) {
            self.outdate(address);
        }
        if is_input {
            self.changes.entry(address).or_insert(Change::NONE).add(Change::WHOLE_PAST);
        }
    }

    pub(super) fn outdate(&mut self, address: TwinAddress) {
        let directory = &self.evaluation.directory;
        if let Some(index) = directory.at_address(address) {
            self.outdated.entry(address).or_insert_with(|| directory.device(index).name().to_owned());
        }
    }

    /// A device that is not retired moves to another shard, whose feed registers it again.
    fn on_twin_gone(&mut self, address: TwinAddress, retired_us: Option<i64>) {
        self.outdated.remove(&address);
        let change = self.changes.remove(&address).unwrap_or(Change::NONE);
        let directory = &mut self.evaluation.directory;
        let Some(index) = directory.at_address(address) else { return };
        directory.leave_address(index);
        self.replaced.entry(index).or_insert(Change::NONE).add(change);
        let device = directory.device_mut(index);
        if let Some((retired_us, last)) = retired_us.zip(device.life.names.last_mut()) {
            last.until_us = retired_us;
            device.life.is_retired = true;
            device.values.retain(|(_, sample)| !sample.is_reading);
        }
    }
}
