//! Turns a shard's time back after clocks that were ahead have been corrected.
//!
//! Shard time is the time of the last log entry, and never decreases during a leadership. Deadlines, holds (desired
//! values that someone keeps in force for a limited time) and the age of readings are all measured against it. If the
//! clocks jump a year ahead and are then corrected, the shard would stay in the future, where its schedules are wrong
//! and every new reading looks old. Resetting its time alone is not enough either: all the times stored in the meantime
//! would then lie in the future, so holds and commands would not expire.
//!
//! A lead of up to 10 seconds needs no correction, because shard time runs at half speed until the cluster's time has
//! caught up (`shard/time.rs`). With a larger lead, the leader restarts the shard's actors, whose timers are all wrong,
//! and writes the fact `TimeTurnedBack` in the first entry of the new leadership (`decide/time.rs`). This module
//! applies that fact in one pass over the state:
//!
//! - The time of a past event that is now in the future moves back as far as the shard's time does.
//! - A person's hold that was set before the jump keeps its end time, which was correct. This is why holds record when
//!   they were set. Other desired values keep their remaining time.
//! - An open command that was issued during the wrong time expires, because its true age is unknown.
//! - Closed records and the names of retired twins are kept for at most their full retention from now.
//! - Imports keep their order, since undoing a list depends on the lists that came after it.
//!
//! The test in `decide/tests/stored_times.rs` fails for a time in a page that is neither corrected here nor exempt.
//!
//! The jump may have ended holds too early, and the leader could not always know that at the time. So each twin keeps
//! the times of the last expired hold of each attribute. The fact marks those that ended early, and
//! `conditions/holds.rs` reports them as an alarm.
//!
//! Invariants: a hold or a command that had expired stays expired, so the correction never brings back an old order.
//! The result depends only on the fact and the state, so it is the same on all replicas. No other fact follows this one
//! in its entry, because the decider does not apply it to its scratch state.
//!
//! One error remains. If the clocks were two hours ahead for more than two hours, holds from the start of that period
//! look as if they were set before the jump, and last two hours too long. See `actors/docs/decisions/turning-back.md`.

use std::sync::Arc;

use kvarter_cluster::{LogIndex, PageContent, PageTable};

use crate::message::{
    Availability, CommandRecord, ConnectorBinding, EarlierAddress, ExpiredHold, FormerName, NameRecord, Release,
    Sensor, TimeTurnedBack, TwinCopy,
};
use crate::twins::reading::Reading;
use crate::twins::state::commands::Moment;
use crate::twins::state::twins::{self, Twin};
use crate::twins::state::{page, recent};
use crate::{Class, DesiredValue, DeviceNumber, ShardState};

#[derive(Clone, Copy)]
struct Correction {
    /// The shard's time before the correction.
    wrong_us: i64,
    now_us: i64,
    /// Whether imports, cadences and the time of expired streams are corrected too. Programs before cluster version 12
    /// leave them as they are, and all replicas must reach the same state.
    is_complete: bool,
}

impl ShardState {
    pub(super) fn apply_time_turned_back(&mut self, moment: Moment, fact: &TimeTurnedBack) {
        let index = moment.index;
        let correction = Correction { wrong_us: moment.time_us, now_us: fact.time_us, is_complete: self.has_ids() };
        let before = self.clone();
        for (number, twin) in before.twins_changed_after(None) {
            let of_kind = || fact.records_until_us.get(before.kind_name(twin.identity.kind)).copied();
            let until_max_us = if twin.identity.is_retired { Some(fact.names_until_us) } else { of_kind() };
            let mut corrected = correction.of_twin(twin);
            corrected.until_us = twin.until_us.map(|until_us| until_us.min(until_max_us.unwrap_or(i64::MAX)));
            if corrected != *twin {
                let (page, slot) = page::place(number.0, twins::PER_PAGE);
                self.twins.page_mut(page, index).change_ends(slot, |twin| *twin = corrected);
                self.raise_version(number, index);
            }
        }
        for twin in before.devices(DeviceNumber(0)) {
            if twin.reported().any(|reported| correction.observed(reported.observed_us) != reported.observed_us) {
                let (page, slot) = page::place(twin.number().0, recent::PER_PAGE);
                self.recent.page_mut(page, index).change_times(slot, |time_us| correction.observed(time_us));
            }
        }
        change_pages(&mut self.commands, index, |page| page.change_all(|command| correction.correct_command(command)));
        change_pages(&mut self.streams, index, |page| {
            for stream in page.streams.values_mut() {
                stream.issued_us = correction.past(stream.issued_us);
                stream.state_us = correction.past(stream.state_us);
                stream.used_us = correction.past(stream.used_us);
            }
        });
        change_pages(&mut self.services, index, |page| {
            if let Some(service) = &mut page.service {
                service.steered_us = correction.past(service.steered_us);
                service.stepped_us = correction.past(service.stepped_us);
            }
        });
        for record in before.name_records(None) {
            self.change_name_record(&record.name, index, |record| correction.correct_moves(record));
        }
        if correction.is_complete {
            self.correct_imports(correction, index);
            self.correct_cadences(correction, index);
            self.header_mut(index).streams_expired_us = correction.past(before.streams_expired_us());
        }
        self.header_mut(index).time_us = fact.time_us;
    }

    fn correct_imports(&mut self, correction: Correction, index: LogIndex) {
        let mut imports: Vec<_> = self.imports.iter().map(|(number, page)| (page.import.began_us, number)).collect();
        imports.sort_unstable();
        let mut earliest_us = i64::MIN;
        for simultaneous in imports.chunk_by(|one, other| one.0 == other.0) {
            // Moving only the times of the future could put an import before one that began earlier.
            let began_us = correction.past(simultaneous[0].0).max(earliest_us).min(correction.now_us);
            earliest_us = began_us.saturating_add(1);
            for (_, number) in simultaneous {
                let import = &mut self.imports.page_mut(*number, index).import;
                import.began_us = began_us;
                import.undone_us = correction.past(import.undone_us);
            }
        }
    }

    fn correct_cadences(&mut self, correction: Correction, index: LogIndex) {
        let before = self.clone();
        for twin in before.devices(DeviceNumber(0)).filter(|twin| twin.last_arrival_us() > correction.now_us) {
            let (page, slot) = page::place(twin.number().0, recent::PER_PAGE);
            self.recent.page_mut(page, index).change_cadence_times(slot, |time_us| correction.past(time_us));
        }
    }
}

fn change_pages<P: PageContent>(table: &mut PageTable<P>, index: LogIndex, change: impl Fn(&mut P)) {
    let numbers: Vec<u32> = table.iter().map(|(number, _)| number).collect();
    numbers.into_iter().for_each(|number| change(table.page_mut(number, index)));
}

impl Correction {
    /// Corrects the time of a past event, so that it is not in the future.
    fn past(self, time_us: i64) -> i64 {
        if time_us > self.now_us { self.moved(time_us).min(self.now_us) } else { time_us }
    }

    /// Corrects the observation time of a reading. A time only slightly in the future is kept, since a device's clock
    /// may be a little ahead.
    fn observed(self, time_us: i64) -> i64 {
        if Reading::is_ahead(time_us, self.now_us) { self.past(time_us) } else { time_us }
    }

    /// Shifts `time_us` back by the clock error. The result is never zero, since zero means "none" in stored messages.
    fn moved(self, time_us: i64) -> i64 {
        time_us.saturating_sub(self.wrong_us.saturating_sub(self.now_us)).max(1)
    }

    fn of_twin(self, twin: &Twin) -> Twin {
        let mut corrected = twin.clone();
        corrected.identity.registered_us = self.past(twin.identity.registered_us);
        corrected.identity.change_rename_times(|time_us| self.past(time_us));
        corrected.session_us = self.past(twin.session_us);
        let mut description = twin.identity.description();
        if let Some(sensor) = &mut description.sensor {
            self.correct_sensor(sensor);
            corrected.identity.describe(description.clone());
        }
        if let Some(binding) = &mut description.binding {
            self.correct_binding(binding);
            corrected.identity.describe(description.clone());
        }
        if let Some(availability) = &mut description.availability {
            self.correct_availability(availability);
            corrected.identity.describe(description);
        }
        if twin.identity.class == Class::Record {
            // In a record (a twin without a device), correct only the desired values that were explicitly set for a
            // limited time. Other end times are the expiry of personal data, which the periodic cleanup caps at the
            // allowed lifetime anyway.
            let holds = twin.desired_values.all().iter().filter(|desired| desired.set_us != 0);
            holds.for_each(|desired| corrected.desired_values.put(self.of_desired(desired.clone())));
            return corrected;
        }
        let of_release = |release: &Release| Release { end_us: self.past(release.end_us), ..release.clone() };
        corrected.releases = twin.releases.all().iter().map(of_release).collect();
        for desired in
            twin.desired_values.all().iter().filter(|desired| desired.until_us.is_some() || desired.earlier.is_some())
        {
            if let Some(unswept) = desired.expired(self.wrong_us) {
                corrected.expired_holds.put(&unswept);
            }
            corrected.desired_values.put(self.of_desired(desired.clone()));
        }
        corrected.expired_holds =
            corrected.expired_holds.all().iter().filter_map(|hold| self.if_early(*hold)).collect();
        corrected
    }

    /// Corrects the times of a desired value. If it was set for a limited time before the clocks went wrong, and is
    /// still in force, it keeps its end time. Other values keep their remaining duration.
    fn of_desired(self, mut desired: DesiredValue) -> DesiredValue {
        if !(1..=self.now_us).contains(&desired.set_us) || desired.is_over(self.wrong_us) {
            desired.until_us = desired.until_us.map(|until_us| self.moved(until_us));
            desired.set_us = self.past(desired.set_us);
        }
        // Also correct the value that this one replaced. Otherwise, undoing the change could bring back a value that
        // has expired.
        let replaced = desired.earlier.as_mut().and_then(|earlier| Arc::make_mut(earlier).replaced.as_mut());
        if let Some(replaced) = replaced.filter(|replaced| replaced.until_us != 0) {
            replaced.until_us = self.moved(replaced.until_us);
            replaced.set_us = self.past(replaced.set_us);
        }
        desired
    }

    /// Returns the expired `hold` (a time-limited desired value) with corrected times, if it ended early. That is the
    /// case if it was set while the clocks were right, and their jump ahead made it expire before its real end.
    fn if_early(self, hold: ExpiredHold) -> Option<ExpiredHold> {
        let ended_us = self.past(hold.ended_us);
        let is_early = hold.set_us <= self.now_us && ended_us < hold.until_us;
        let found_early_us = if hold.found_early_us == 0 { self.now_us } else { self.past(hold.found_early_us) };
        is_early.then_some(ExpiredHold { ended_us, found_early_us, ..hold })
    }

    /// Corrects the times in `availability`. An expected end of a repair that was entered while the clocks were wrong
    /// keeps its remaining duration.
    fn correct_availability(self, availability: &mut Availability) {
        availability.changed_us = self.past(availability.changed_us);
        let Some(out) = &mut availability.out_of_service else { return };
        if out.noted_us > self.now_us {
            out.expected_end_us = self.moved(out.expected_end_us);
        }
        out.noted_us = self.past(out.noted_us);
        out.since_us = self.past(out.since_us);
    }

    fn correct_moves(self, record: &mut NameRecord) {
        self.correct_former_names(&mut record.former_names);
        for life in &mut record.retired {
            self.correct_former_names(&mut life.names);
            if let Some(sensor) = &mut life.sensor {
                self.correct_sensor(sensor);
            }
            life.binding.iter_mut().for_each(|binding| self.correct_binding(binding));
        }
        let pending = record.departure.as_mut().and_then(|departure| departure.copy.as_mut());
        for copy in pending.into_iter().chain(&mut record.settled_copy) {
            self.correct_copy(copy);
        }
        if let Some(departure) = &mut record.departure {
            departure.time_us = self.past(departure.time_us);
            departure.binding.iter_mut().for_each(|binding| self.correct_binding(binding));
        }
    }

    fn correct_binding(self, binding: &mut ConnectorBinding) {
        binding.address_us = self.past(binding.address_us);
        self.correct_addresses(&mut binding.earlier_addresses);
        let others = binding.next.as_deref_mut().into_iter().chain(&mut binding.previous);
        others.for_each(|other| self.correct_binding(other));
    }

    fn correct_addresses(self, addresses: &mut [EarlierAddress]) {
        for earlier in addresses {
            earlier.since_us = self.past(earlier.since_us);
            earlier.until_us = self.past(earlier.until_us);
        }
    }

    fn correct_sensor(self, sensor: &mut Sensor) {
        sensor.exchanged_us = self.past(sensor.exchanged_us);
        sensor.backdated_us = self.past(sensor.backdated_us);
        self.correct_addresses(&mut sensor.earlier_ids);
        for earlier in sensor.counters.values_mut().flat_map(|counter| &mut counter.earlier_offsets) {
            earlier.until_us = self.past(earlier.until_us);
        }
        for totals in &mut sensor.corrections {
            totals.since_us = self.past(totals.since_us);
            totals.until_us = self.past(totals.until_us);
        }
    }

    fn correct_former_names(self, names: &mut [FormerName]) {
        for former in names {
            former.since_us = self.past(former.since_us);
            former.until_us = self.past(former.until_us);
        }
    }

    fn correct_copy(self, copy: &mut TwinCopy) {
        self.correct_former_names(&mut copy.former_names);
        let mut page = twins::TwinsPage::default();
        if let Some(record) = &mut copy.record
            && page.restore(record.clone()).is_ok()
            && let Some(twin) = page.twin(0)
        {
            *record = twins::to_record(0, &self.of_twin(twin));
        }
        if let Ok(mut page) = recent::RecentPage::decode(&copy.recent) {
            page.change_times(0, |time_us| self.observed(time_us));
            if self.is_complete {
                page.change_cadence_times(0, |time_us| self.past(time_us));
            }
            copy.recent = page.export(0, &|_| true);
        }
    }

    /// Corrects the times of a command. An open command that was issued while the clocks were wrong expires, since its
    /// true age is unknown.
    fn correct_command(self, command: &mut CommandRecord) {
        if command.issued_us > self.now_us || command.deadline_us <= self.wrong_us {
            command.deadline_us = command.deadline_us.min(self.now_us);
        }
        command.issued_us = self.past(command.issued_us);
        command.state_us = self.past(command.state_us);
    }
}
