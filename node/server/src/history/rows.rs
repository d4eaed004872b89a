//! Converts facts into history rows. Personal attributes are left out, and so are the lease renewals of edge parts (the
//! components that `kvarter edge` runs, such as connectors) and the results of formulas. Pure.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::message::{self, LogPosition, fact::Fact as Logged};
use kvarter_actors::{AttributeNumber, Catalog, DeviceNumber, Reading, ReadingMark, ShardState, ValueRef, ordinals};
use kvarter_cluster::LogIndex;
use kvarter_conventions::DeviceId;
use kvarter_history::{Draft, Event, Series, Stated, Value};
use kvarter_records::parts::RENEWED;

/// Adds the history rows for the facts of the log entry `index` to `draft`. `state` may be that of a later entry.
pub(crate) fn add(draft: &mut Draft, index: LogIndex, facts: &message::Facts, state: &ShardState, catalog: &Catalog) {
    let position = LogPosition { index: index.0, ordinal: 0 };
    let mut entry =
        EntryRows { draft, state, catalog, position, time_us: facts.time_us, repeated_renames: BTreeSet::new() };
    // The readings that directly follow belong to this import.
    let mut next_import = None;
    // The device whose twin is about to be retired because it moves to another district.
    let mut departing = None;
    for logged in &facts.facts {
        let caller = &logged.caller;
        let import = next_import.take();
        match &logged.fact {
            Some(Logged::ImportExtended(extended)) => next_import = Some(extended),
            Some(Logged::ReadingsReported(reported)) => entry.add_readings(reported, import),
            Some(Logged::EarlierReadingsImported(imported)) => entry.add_earlier_readings(imported),
            Some(Logged::DesiredChanged(changed)) => entry.add_desired(changed, caller),
            Some(Logged::CommandIssued(issued)) => entry.add_command(issued, caller),
            Some(Logged::DeviceDeparted(departure)) => departing = Some(departure.device),
            Some(Logged::DeviceRetired(retired)) => {
                // Releases without ids know no event for a move, and expect a retirement.
                let has_id = state.id_of(DeviceNumber(retired.device)).is_some();
                let event = if has_id && departing == Some(retired.device) { Event::Moved } else { Event::Retired };
                entry.add_end_of_name(retired.device, event, caller);
            }
            Some(Logged::DeviceRenamed(message::DeviceRenamed { forwarding: Some(forwarding), .. })) => {
                entry.add_end_of_name(forwarding.device, Event::Moved, caller);
                entry.draft.forget_numbers();
            }
            Some(Logged::IdsAssigned(_)) => entry.draft.forget_numbers(),
            _ => {}
        }
        entry.position.ordinal += ordinals(logged);
    }
}

/// Adds the rows of one log entry to a draft.
struct EntryRows<'a> {
    draft: &'a mut Draft,
    state: &'a ShardState,
    catalog: &'a Catalog,
    /// The position of the fact that is being added. Its rows get the names that devices had there.
    position: LogPosition,
    time_us: i64,
    /// The log positions of the renames whose rows this entry has repeated.
    repeated_renames: BTreeSet<(u64, u32)>,
}

impl EntryRows<'_> {
    fn add_readings(&mut self, reported: &message::ReadingsReported, import: Option<&message::ImportExtended>) {
        for (index, reading) in reported.readings.iter().flat_map(message::Readings::iter).enumerate() {
            let mark = ReadingMark(reported.mark.get(index).copied().unwrap_or_default());
            if mark.is_restored() {
                continue;
            }
            let Some(mut series) = self.series(reading.device.0, reading.attribute) else { continue };
            let stated = import.and_then(|import| stated_use(import, index, reading.observed_us));
            // A delivered reading may be from before a rename even if it is the device's newest.
            if mark.is_late() || import.is_some() {
                series = self.series_of_late(series, &reading);
            }
            let value = reading.value.map_or(Value::None, value_of);
            self.draft.push_reading(series, reading.observed_us, &value, mark.is_late());
            if let Some(import) = import {
                self.draft.assign_last_reading(&import.id);
            }
            if let Some(stated) = stated {
                self.draft.state_use_of_last_reading(stated);
            } else if mark.is_summed() {
                self.draft.mark_last_reading_as_summed();
            }
            if mark.is_correction() {
                self.draft.mark_last_reading_as_correction();
            }
            if mark.is_after_gap() {
                self.draft.put_gap_before_last_reading();
            }
            if mark.is_estimated() {
                self.draft.mark_last_reading_as_estimated();
            } else if mark.is_uncertain() {
                self.draft.doubt_last_reading();
            }
        }
    }

    fn add_earlier_readings(&mut self, imported: &message::EarlierReadingsImported) {
        let mut known_series = BTreeMap::new();
        for reading in &imported.readings {
            let names = Series { device: &reading.name, attribute: &reading.attribute };
            let new_series = || self.draft.device_series(names, DeviceId::from_message(reading.id));
            let series =
                *known_series.entry((reading.id, &reading.name, &reading.attribute)).or_insert_with(new_series);
            let value = reading.value.as_ref().and_then(ValueRef::from_message).map_or(Value::None, value_of);
            self.draft.push_reading(series, reading.observed_us, &value, true);
            if !imported.import.is_empty() {
                self.draft.assign_last_reading(&imported.import);
            }
            if let Some(message::StatedUse { start_us, amount }) = reading.stated_use {
                self.draft.state_use_of_last_reading(Stated { start_us, amount, revision: imported.revision });
            } else if reading.summed {
                self.draft.mark_last_reading_as_summed();
            }
            if reading.after_gap {
                self.draft.put_gap_before_last_reading();
            }
            if reading.estimated {
                self.draft.mark_last_reading_as_estimated();
            } else if reading.uncertain {
                self.draft.doubt_last_reading();
            }
        }
    }

    /// Chooses the series for a late reading, whose device now stores its readings in `series`. A reading from before a
    /// rename is stored under the name of that time, so that it is summarised together with its neighbours.
    fn series_of_late(&mut self, series: u32, reading: &Reading<'_>) -> u32 {
        let Some(rename) = self.state.rename_after(reading.device, reading.observed_us, self.position) else {
            return series;
        };
        if self.repeated_renames.insert((rename.index, rename.ordinal)) {
            self.repeat_rename(reading.device, rename);
        }
        self.draft.series_under_other_name(series, &rename.from)
    }

    /// Adds the `moved` row of an earlier rename again. When the rows under the old name expire, this row in the same
    /// file gives the device's kind, which the shard no longer knows if the device has moved on.
    fn repeat_rename(&mut self, device: DeviceNumber, rename: &message::Rename) {
        let Some((_, kind)) = self.state.identity(device) else { return };
        let series = self.draft.device_series(Series { device: &rename.from, attribute: "" }, self.state.id_of(device));
        self.draft.push(series, Event::Moved, rename.time_us, &Value::Text(kind.into()), "");
    }

    fn add_desired(&mut self, changed: &message::DesiredChanged, caller: &String) {
        // Check for personal attributes here too, since the rows in memory may already have a series for an attribute
        // that has only since become personal.
        let kind = self.state.identity(DeviceNumber(changed.device)).and_then(|(_, kind)| self.catalog.kind(kind));
        let set = changed.set.iter().filter(|desired| !kind.is_some_and(|kind| kind.is_personal(desired.attribute)));
        let set = set.map(|desired| (Event::Desired, desired));
        for (event, desired) in set.chain(changed.ended.iter().map(|desired| (Event::Released, desired))) {
            let value = desired.value.as_ref().and_then(ValueRef::from_message).map_or(Value::None, value_of);
            let who = [&desired.caller, &desired.holder, caller].into_iter().find(|who| !who.is_empty());
            if let Some(series) = self.series(changed.device, desired.attribute) {
                self.draft.push(series, event, self.time_us, &value, who.map_or("", String::as_str));
            }
        }
        for attribute in &changed.clear {
            if let Some(series) = self.series(changed.device, *attribute) {
                self.draft.push(series, Event::Released, self.time_us, &Value::None, caller);
            }
        }
    }

    fn add_command(&mut self, issued: &message::CommandIssued, caller: &str) {
        let Some(series) = self.named_series(issued.device, &issued.action) else { return };
        let arguments = issued.arguments.iter().map(|argument| {
            let value = argument.value.as_ref().and_then(ValueRef::from_message).map_or(Value::None, value_of);
            format!(" {}={}", argument.name, text(&value))
        });
        let invocation = format!("{}{}", issued.action, arguments.collect::<String>());
        let who = if issued.service.is_empty() { caller } else { &issued.service };
        self.draft.push(series, Event::Command, self.time_us, &Value::Text(invocation.into()), who);
    }

    fn add_end_of_name(&mut self, device: u32, event: Event, caller: &str) {
        let Some((_, kind)) = self.state.identity(DeviceNumber(device)) else { return };
        let Some(series) = self.named_series(device, "") else { return };
        self.draft.push(series, event, self.time_us, &Value::Text(kind.into()), caller);
    }

    fn named_series(&mut self, device: u32, attribute: &str) -> Option<u32> {
        let number = DeviceNumber(device);
        let device = self.state.name_at(number, self.position)?;
        Some(self.draft.device_series(Series { device, attribute }, self.state.id_of(number)))
    }

    fn series(&mut self, device: u32, attribute: u32) -> Option<u32> {
        self.draft.series(device, attribute, || {
            let number = DeviceNumber(device);
            let (_, kind) = self.state.identity(number)?;
            let attribute = self.catalog.kind(kind)?.attribute(AttributeNumber::from_message(attribute)?)?;
            let is_renewed = RENEWED.iter().any(|key| key.kind == kind && key.name == attribute.name);
            let names = Series { device: self.state.name_at(number, self.position)?, attribute: &attribute.name };
            let is_kept = !attribute.is_personal() && !attribute.is_computed() && !is_renewed;
            is_kept.then_some((names, self.state.id_of(number)))
        })
    }
}

/// The use that the reading with this `index` in `import` states, for the interval up to `end_us`.
fn stated_use(import: &message::ImportExtended, index: usize, end_us: i64) -> Option<Stated> {
    let length_us = *import.use_length_us.get(index).filter(|length_us| **length_us > 0)?;
    let amount = *import.use_amount.get(index)?;
    Some(Stated { start_us: end_us.saturating_sub_unsigned(length_us), amount, revision: import.revision })
}

fn value_of(value: ValueRef<'_>) -> Value<Cow<'_, str>> {
    match value {
        ValueRef::Text(text) => Value::Text(text.into()),
        ValueRef::Boolean(boolean) => Value::Text(if boolean { "true" } else { "false" }.into()),
        ValueRef::Point(point) => Value::Text(format!("{:.6},{:.6}", point.latitude(), point.longitude()).into()),
        number => number.number().map_or(Value::None, Value::Number),
    }
}

fn text(value: &Value<Cow<'_, str>>) -> String {
    match value {
        Value::Number(number) => number.to_string(),
        Value::Text(text) => text.to_string(),
        Value::None => String::new(),
    }
}
