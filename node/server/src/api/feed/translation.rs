//! Translates the facts in a shard's log into the facts that subscribers see. This module does no I/O.
//!
//! Every fact in a log entry has an ordinal, its position in the entry, and each reading counts as one fact.
//! Bookkeeping facts have ordinals too, but are not shown. A fact about a gateway stream or its sessions is shown as a
//! connectivity change of each of its devices, all under one ordinal. A device may therefore be reported as connected,
//! or disconnected, more than once.

use std::collections::BTreeMap;

use kvarter_actors::message::{self, fact::Fact as Logged};
use kvarter_actors::{Catalog, FeedEntry, ReadingMark};
use kvarter_api::v1::{self, FeedMessage, Quality, fact};
use kvarter_cluster::{LogIndex, ShardId};
use kvarter_conventions::DeviceName;
use prost_types::Timestamp;

use super::cursor::Cursor;
use super::filter::Filter;
use super::identities::{Identities, Identity};
use crate::api::conversion::{self, command, twin, value};
use crate::api::name;

/// A feed message is closed, and a new one begun, once it has this many facts. Facts that share one position in the log
/// always stay in one message.
const MESSAGE_FACTS_MAX: usize = 2_000;

/// The devices of the streams that opened or closed in some entries, by stream id.
pub(crate) type StreamDevices = BTreeMap<Vec<u8>, Vec<u32>>;

/// The data that a translation looks up.
pub(crate) struct Lookup<'a> {
    pub(crate) shard: ShardId,
    pub(crate) filter: &'a Filter,
    pub(crate) catalog: &'a Catalog,
    /// The devices that each gateway stream is currently known to carry.
    pub(crate) stream_devices: &'a StreamDevices,
}

pub(crate) struct Translation<'a> {
    lookup: Lookup<'a>,
    identities: &'a mut Identities,
    /// Facts up to and including this position are skipped, because the subscriber has seen them.
    cursor: Cursor,
    messages: Vec<FeedMessage>,
    facts: Vec<v1::Fact>,
    /// The new name of the device whose retirement follows, if that device is moving.
    moved_to: Option<String>,
}

/// The position and time of a fact.
struct Place {
    index: LogIndex,
    ordinal: u32,
    time: Timestamp,
    caller: String,
}

impl<'a> Translation<'a> {
    pub(crate) fn new(lookup: Lookup<'a>, identities: &'a mut Identities, cursor: Cursor) -> Self {
        Self { lookup, identities, cursor, messages: Vec::new(), facts: Vec::new(), moved_to: None }
    }

    /// Adds the facts of `entry`, which must come after those added before.
    pub(crate) fn add(&mut self, entry: &FeedEntry) {
        let time = conversion::timestamp(entry.facts.time_us);
        let mut place = Place { index: entry.index, ordinal: 0, time, caller: String::new() };
        // The lengths of the intervals whose use the next readings state.
        let mut next_lengths_us = &[][..];
        for logged in &entry.facts.facts {
            place.caller.clone_from(&logged.caller);
            let lengths_us = std::mem::take(&mut next_lengths_us);
            if let Some(Logged::ImportExtended(extended)) = &logged.fact {
                next_lengths_us = &extended.use_length_us;
            }
            match &logged.fact {
                Some(Logged::ReadingsReported(reported)) => self.readings(&mut place, reported, lengths_us),
                Some(other) => {
                    self.fact(&place, other);
                    self.step(&mut place);
                }
                // A fact from a newer release, which this node cannot decode, is skipped but still counts when the
                // entry's facts are numbered.
                None => self.step(&mut place),
            }
        }
        self.cursor = self.cursor.max(Cursor::behind(entry.index));
    }

    /// Returns the translated messages, and the cursor after the last added entry. The cursor advances even if no fact
    /// is shown.
    pub(crate) fn finish(mut self) -> (Vec<FeedMessage>, Cursor) {
        if !self.facts.is_empty() {
            self.close(self.cursor);
        }
        (self.messages, self.cursor)
    }

    fn step(&mut self, place: &mut Place) {
        if self.facts.len() >= MESSAGE_FACTS_MAX {
            self.close(Cursor { index: place.index, ordinal: place.ordinal });
        }
        place.ordinal += 1;
    }

    fn close(&mut self, next: Cursor) {
        let facts = std::mem::take(&mut self.facts);
        let shard = self.lookup.shard;
        let next = Some(next.to_public(shard));
        self.messages.push(FeedMessage { shard: shard.0, facts, next, ..FeedMessage::default() });
    }

    fn readings(&mut self, place: &mut Place, reported: &message::ReadingsReported, use_lengths_us: &[u64]) {
        let Some(readings) = &reported.readings else { return };
        let erased = &self.lookup.catalog.erasures().spans;
        for (index, (reading, mark)) in readings.iter().zip(&reported.mark).enumerate() {
            let mark = ReadingMark(*mark);
            let use_length_us = use_lengths_us.get(index).filter(|length_us| **length_us > 0);
            let use_start_us = use_length_us.map(|length_us| reading.observed_us.saturating_sub_unsigned(*length_us));
            if !self.cursor.has_seen(place.index, place.ordinal)
                && let Some(identity) = self.identities.get(&reading.device.0)
                && identity.passes()
                && identity.shows(reading.attribute)
                && reading.value.is_some()
                && !mark.is_count_of_correction()
                && !erased.has_reading(identity.id, &identity.name, reading.observed_us, use_start_us)
            {
                let reported = v1::AttributeReported {
                    attribute: twin::attribute_name(identity.kind.as_deref(), reading.attribute),
                    value: reading.value.map(|read| value::to_public(read.to_message())),
                    observe_time: Some(conversion::timestamp(reading.observed_us)),
                    quality: conversion::named::<Quality>(mark.quality().into()).into(),
                    late: mark.is_late(),
                };
                let imported = self.lookup.filter.has_details && mark.is_imported() && !mark.is_delivered();
                self.push(place, v1::Fact { imported, ..identity.fact(fact::Fact::AttributeReported(reported)) });
            }
            self.step(place);
        }
    }

    fn fact(&mut self, place: &Place, logged: &Logged) {
        let mut has_entered = false;
        if let Logged::DeviceRegistered(registered) = logged {
            // Remember the device even if the subscriber has seen this fact, because later facts refer to it.
            let (catalog, filter) = (self.lookup.catalog, self.lookup.filter);
            let known = self.identities.remove(&registered.device);
            let has_arrived = registered.id != 0;
            has_entered = has_arrived || known.as_ref().is_some_and(|known| !known.passes());
            self.identities.insert(registered.device, Identity::after(known, registered, catalog, filter));
        }
        let moved_to = self.moved_to.take();
        if let Logged::DeviceDeparted(departure) = logged {
            self.moved_to = Some(departure.to.clone());
        }
        if self.cursor.has_seen(place.index, place.ordinal) {
            return;
        }
        match logged {
            Logged::DeviceRegistered(registered) => self.registered(place, registered, has_entered),
            Logged::DeviceRetired(retired) => self.end_name(place, retired.device, moved_to.as_deref()),
            Logged::DeviceRenamed(renamed) => {
                if let Some(forwarding) = &renamed.forwarding {
                    self.end_name(place, forwarding.device, Some(&forwarding.to));
                }
            }
            Logged::DesiredChanged(changed) | Logged::DesiredRestated(changed) => {
                if let Some(identity) = self.identities.get(&changed.device).filter(|identity| identity.passes())
                    && let Some(fact) = desired(changed, identity)
                {
                    self.push(place, identity.fact(fact));
                }
            }
            Logged::CommandIssued(issued) => self.about(place, issued.device, |identity| {
                fact::Fact::CommandChanged(v1::CommandChanged {
                    command: name::command(&identity.name, &issued.id),
                    state: v1::CommandState::Accepted.into(),
                    action: issued.action.clone(),
                    arguments: command::arguments_to_public(issued.arguments.clone()),
                    detail: String::new(),
                })
            }),
            Logged::CommandChanged(changed) => self.about(place, changed.device, |identity| {
                fact::Fact::CommandChanged(v1::CommandChanged {
                    command: name::command(&identity.name, &changed.id),
                    state: conversion::named::<v1::CommandState>(changed.state).into(),
                    detail: changed.detail.clone(),
                    ..v1::CommandChanged::default()
                })
            }),
            Logged::HistoryChanged(changed) => self.history_changed(place, changed),
            Logged::SessionsOpened(opened) => self.connectivity(place, &opened.device, true),
            Logged::SessionsClosed(closed) => self.connectivity(place, &closed.device, false),
            Logged::StreamOpened(opened) => self.stream_connectivity(place, &opened.stream, true),
            Logged::StreamClosed(closed) => self.stream_connectivity(place, &closed.stream, false),
            // No further facts about this device will follow, so remove it from the cache.
            Logged::DeviceForgotten(forgotten) => drop(self.identities.remove(&forgotten.device)),
            Logged::LeadershipBegan(_)
            | Logged::ReadingsReported(_)
            | Logged::ReadingsAccepted(_)
            | Logged::StreamExpired(_)
            | Logged::CommandForgotten(_)
            | Logged::ServiceStepped(_)
            | Logged::ServiceModeSet(_)
            | Logged::RecordClosed(_)
            | Logged::ImportExtended(_)
            | Logged::EarlierReadingsImported(_)
            | Logged::ImportUndone(_)
            | Logged::DeviceDeparted(_)
            | Logged::DeviceArrived(_)
            | Logged::ArrivalDecided(_)
            | Logged::MoveSettled(_)
            | Logged::NameFreed(_)
            | Logged::LabelErased(_)
            | Logged::BindingChanged(_)
            | Logged::IdsAssigned(_)
            | Logged::DeclarationsGuarded(_)
            | Logged::ListRecorded(_)
            | Logged::ListReverted(_)
            | Logged::TimeTurnedBack(_)
            | Logged::PagesFreed(_) => {}
        }
    }

    fn registered(&mut self, place: &Place, registered: &message::DeviceRegistered, has_entered: bool) {
        let Some(identity) = self.identities.get(&registered.device).filter(|identity| identity.passes()) else {
            return;
        };
        let device = Some(twin::device_to_public(&identity.name, &registered.kind, registered.description()));
        let fact = identity.fact(fact::Fact::DeviceRegistered(v1::DeviceRegistered { device }));
        self.push(place, v1::Fact { entered: has_entered && self.lookup.filter.has_details, ..fact });
    }

    fn history_changed(&mut self, place: &Place, changed: &message::HistoryChanged) {
        let Lookup { catalog, filter, .. } = self.lookup;
        let absent: Vec<_> = changed.absent.iter().map(|twin| Identity::of_twin(None, twin, catalog, filter)).collect();
        let identities = changed.devices.iter().filter_map(|device| self.identities.get(device)).chain(&absent);
        let mut facts = Vec::new();
        for (identity, attribute) in identities.flat_map(|it| changed.attributes.iter().map(move |name| (it, name))) {
            let past = identity.withdrawn_from(changed);
            let known = identity.kind.as_ref().and_then(|kind| kind.attribute_named(attribute));
            // The kind no longer says who has got the results of a removed formula.
            let is_shown = known.is_some_and(|known| identity.shows(known.number.to_message()))
                || changed.cause() == message::HistoryChangeCause::Removed;
            if (identity.passes() || past.is_some()) && is_shown {
                let shown = v1::HistoryChanged {
                    attribute: attribute.clone(),
                    begin_time: Some(conversion::timestamp(changed.first_us)),
                    end_time: Some(conversion::timestamp(changed.last_us.saturating_add(1))),
                    cause: changed.cause,
                };
                let imported = self.lookup.filter.has_details && changed.is_imported;
                let mut fact = v1::Fact { imported, ..identity.fact(fact::Fact::HistoryChanged(shown)) };
                if let Some(past) = past {
                    fact.device = DeviceName::in_full(&past.name);
                    fact.leave_time = Some(conversion::timestamp(past.until_us));
                }
                facts.push(fact);
            }
        }
        facts.into_iter().for_each(|fact| self.push(place, fact));
    }

    fn stream_connectivity(&mut self, place: &Place, stream: &[u8], connected: bool) {
        let devices = self.lookup.stream_devices.get(stream).map(Vec::as_slice).unwrap_or_default();
        self.connectivity(place, devices, connected);
    }

    fn connectivity(&mut self, place: &Place, devices: &[u32], connected: bool) {
        for device in devices {
            self.about(place, *device, |_| fact::Fact::ConnectivityChanged(v1::ConnectivityChanged { connected }));
        }
    }

    /// Adds a fact about a device if it passes the subscriber's filter.
    fn about(&mut self, place: &Place, device: u32, fact: impl FnOnce(&Identity) -> fact::Fact) {
        let Some(identity) = self.identities.get(&device).filter(|identity| identity.passes()) else { return };
        self.push(place, identity.fact(fact(identity)));
    }

    /// Adds the fact that a device no longer has its name, because it was retired or has the name `moved_to` now.
    fn end_name(&mut self, place: &Place, device: u32, moved_to: Option<&str>) {
        let Some(identity) = self.identities.get(&device).filter(|identity| identity.passes()) else { return };
        let retired = identity.fact(fact::Fact::DeviceRetired(v1::DeviceRetired {}));
        self.push(place, v1::Fact { moved_to: moved_to.map(DeviceName::in_full).unwrap_or_default(), ..retired });
    }

    fn push(&mut self, place: &Place, fact: v1::Fact) {
        let position = Cursor { index: place.index, ordinal: place.ordinal }.to_public(self.lookup.shard);
        let (time, caller) = (Some(place.time), place.caller.clone());
        self.facts.push(v1::Fact { position: Some(position), time, caller, ..fact });
    }
}

/// Translates a change of desired values. Returns `None` if it affects only attributes that are hidden from the
/// subscriber.
fn desired(changed: &message::DesiredChanged, identity: &Identity) -> Option<fact::Fact> {
    let kind = identity.kind.as_deref();
    let values = |values: &[message::DesiredAttribute]| {
        let shown = values.iter().filter(|value| identity.shows(value.attribute));
        shown.map(|value| twin::desired_to_public(value.clone(), kind)).collect()
    };
    let clear = changed.clear.iter().filter(|number| identity.shows(**number));
    let clear = clear.map(|number| twin::attribute_name(kind, *number)).collect();
    let shown = v1::DesiredChanged { set: values(&changed.set), clear, ended: values(&changed.ended) };
    (shown != v1::DesiredChanged::default()).then_some(fact::Fact::DesiredChanged(shown))
}

/// The streams that opened or closed in `facts`.
pub(crate) fn streams_of(facts: &message::Facts) -> impl Iterator<Item = &[u8]> {
    facts.facts.iter().filter_map(|logged| match &logged.fact {
        Some(Logged::StreamOpened(opened)) => Some(opened.stream.as_ref()),
        Some(Logged::StreamClosed(closed)) => Some(closed.stream.as_ref()),
        _ => None,
    })
}

/// Whether `facts` give the shard's devices their ids.
pub(crate) fn assigns_ids(facts: &message::Facts) -> bool {
    facts.facts.iter().any(|logged| matches!(logged.fact, Some(Logged::IdsAssigned(_))))
}

/// Returns the numbers of the devices that `facts` refer to. A number may occur more than once.
pub(crate) fn devices_of(facts: &message::Facts) -> impl Iterator<Item = u32> {
    facts.facts.iter().filter_map(|logged| logged.fact.as_ref()).flat_map(|logged| {
        let (one, many): (Option<u32>, &[u32]) = match logged {
            Logged::ReadingsReported(reported) => {
                (None, reported.readings.as_ref().map_or(&[], |readings| readings.device.as_slice()))
            }
            Logged::HistoryChanged(changed) => (None, &changed.devices),
            Logged::SessionsOpened(opened) => (None, &opened.device),
            Logged::SessionsClosed(closed) => (None, &closed.device),
            Logged::DeviceRetired(retired) => (Some(retired.device), &[]),
            Logged::DeviceRenamed(renamed) => (renamed.forwarding.as_ref().map(|it| it.device), &[]),
            Logged::DesiredChanged(changed) | Logged::DesiredRestated(changed) => (Some(changed.device), &[]),
            Logged::CommandIssued(issued) => (Some(issued.device), &[]),
            Logged::CommandChanged(changed) => (Some(changed.device), &[]),
            Logged::DeviceRegistered(registered) => (Some(registered.device), &[]),
            Logged::LeadershipBegan(_)
            | Logged::ReadingsAccepted(_)
            | Logged::StreamOpened(_)
            | Logged::StreamClosed(_)
            | Logged::StreamExpired(_)
            | Logged::CommandForgotten(_)
            | Logged::ServiceStepped(_)
            | Logged::ServiceModeSet(_)
            | Logged::RecordClosed(_)
            | Logged::ImportExtended(_)
            | Logged::EarlierReadingsImported(_)
            | Logged::ImportUndone(_)
            | Logged::DeviceDeparted(_)
            | Logged::DeviceArrived(_)
            | Logged::ArrivalDecided(_)
            | Logged::MoveSettled(_)
            | Logged::NameFreed(_)
            | Logged::LabelErased(_)
            | Logged::BindingChanged(_)
            | Logged::IdsAssigned(_)
            | Logged::DeclarationsGuarded(_)
            | Logged::ListRecorded(_)
            | Logged::ListReverted(_)
            | Logged::TimeTurnedBack(_)
            | Logged::PagesFreed(_)
            | Logged::DeviceForgotten(_) => (None, &[]),
        };
        one.into_iter().chain(many.iter().copied())
    })
}
