//! Converts facts into history rows. Personal attributes are left out, and so are the lease renewals of edge parts (the
//! components that `kvarter edge` runs, such as connectors). Pure.

use std::borrow::Cow;

use kvarter_actors::message::{self, fact::Fact as Logged};
use kvarter_actors::{AttributeNumber, Catalog, DeviceNumber, ReadingMark, ShardState, ValueRef};
use kvarter_history::{Draft, Event, Value};
use kvarter_records::parts::RENEWED;

/// Adds the history rows for the facts of one log entry to `draft`.
pub(crate) fn add(draft: &mut Draft, facts: &message::Facts, state: &ShardState, catalog: &Catalog) {
    // The id of the import to which the next fact's readings belong, if any.
    let mut next_import = None;
    for message::Fact { fact, caller } in &facts.facts {
        match fact {
            Some(Logged::ImportExtended(extended)) => next_import = Some(extended.id.as_str()),
            Some(Logged::ReadingsReported(reported)) => {
                let import = next_import.take();
                for (index, reading) in reported.readings.iter().flat_map(message::Readings::iter).enumerate() {
                    let Some(series) = series(draft, reading.device.0, reading.attribute, state, catalog) else {
                        continue;
                    };
                    let value = reading.value.map_or(Value::None, value_of);
                    let mark = reported.mark.get(index).copied().map(ReadingMark);
                    draft.push_reading(series, reading.observed_us, &value, mark.is_some_and(ReadingMark::is_late));
                    if mark.is_some_and(ReadingMark::is_uncertain) {
                        draft.doubt_last_reading();
                    }
                    if let Some(import) = import {
                        draft.assign_last_reading(import);
                    }
                    if mark.is_some_and(ReadingMark::is_after_gap) {
                        draft.put_gap_before_last_reading();
                    }
                }
            }
            Some(Logged::DesiredChanged(changed)) => {
                // Check for personal attributes here too, since the rows in memory may already have a series for an
                // attribute that has only since become personal.
                let kind = state.identity(DeviceNumber(changed.device)).and_then(|(_, kind)| catalog.kind(kind));
                let set =
                    changed.set.iter().filter(|desired| !kind.is_some_and(|kind| kind.is_personal(desired.attribute)));
                let set = set.map(|desired| (Event::Desired, desired));
                for (event, desired) in set.chain(changed.ended.iter().map(|desired| (Event::Released, desired))) {
                    let value = desired.value.as_ref().and_then(ValueRef::from_message).map_or(Value::None, value_of);
                    let who = [&desired.caller, &desired.holder, caller].into_iter().find(|who| !who.is_empty());
                    if let Some(series) = series(draft, changed.device, desired.attribute, state, catalog) {
                        draft.push(series, event, facts.time_us, &value, who.map_or("", String::as_str));
                    }
                }
                for attribute in &changed.clear {
                    if let Some(series) = series(draft, changed.device, *attribute, state, catalog) {
                        draft.push(series, Event::Released, facts.time_us, &Value::None, caller);
                    }
                }
            }
            Some(Logged::CommandIssued(issued)) => {
                let Some((name, _)) = state.identity(DeviceNumber(issued.device)) else { continue };
                let arguments = issued.arguments.iter().map(|argument| {
                    let value = argument.value.as_ref().and_then(ValueRef::from_message).map_or(Value::None, value_of);
                    format!(" {}={}", argument.name, text(&value))
                });
                let invocation = format!("{}{}", issued.action, arguments.collect::<String>());
                let who = if issued.service.is_empty() { caller } else { &issued.service };
                let series = draft.named_series(name, &issued.action);
                draft.push(series, Event::Command, facts.time_us, &Value::Text(invocation.into()), who);
            }
            Some(Logged::DeviceRetired(retired)) => {
                let Some((name, kind)) = state.identity(DeviceNumber(retired.device)) else { continue };
                let series = draft.named_series(name, "");
                draft.push(series, Event::Retired, facts.time_us, &Value::Text(kind.into()), caller);
            }
            _ => {}
        }
    }
}

fn series(draft: &mut Draft, device: u32, attribute: u32, state: &ShardState, catalog: &Catalog) -> Option<u32> {
    draft.series(device, attribute, || {
        let (name, kind) = state.identity(DeviceNumber(device))?;
        let attribute = catalog.kind(kind)?.attribute(AttributeNumber::from_message(attribute)?)?;
        let is_renewed = RENEWED.iter().any(|key| key.kind == kind && key.name == attribute.name);
        (!attribute.is_personal() && !is_renewed).then_some((name, attribute.name.as_str()))
    })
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
