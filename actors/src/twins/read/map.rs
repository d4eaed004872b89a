//! Reads the location and state of a shard's twins for the map. Pure.
//!
//! A caller that sends back the [`memo`] of its last answer gets only the twins that may have changed since.

mod memo;

use fnv::FnvHashMap;
use kvarter_cluster::LogIndex;
use kvarter_conventions::Point;
use kvarter_model::fieldbus;
use prost::Message as _;

use self::memo::{Gateways, hash_with};
use super::{Reader, SCANNED_MAX};
use crate::alarms::conditions::KindRules;
use crate::kind::{Kind, ValueType};
use crate::message::{DeviceIdentity, MapGateway, MapMemo, MapRead, ReadMap};
use crate::twins::state::changes::devices_on;
use crate::twins::state::{TwinRef, twins};
use crate::{AttributeNumber, Catalog, Class, DeviceNumber, ValueRef};

/// Placeholder location for a device without a known position. It is outside the range of valid coordinates.
const NOWHERE: Point = Point { latitude_e7: i32::MAX, longitude_e7: i32::MAX };

const NO_LEVEL: u32 = 255;

/// The state in which a twin is shown. The numbers match `MapState` in the public API.
#[derive(Clone, Copy)]
enum State {
    Normal = 1,
    Warning = 2,
    Alarm = 3,
    NoContact = 4,
    NeverReported = 5,
    Gone = 6,
    OutOfService = 7,
    SilentHours = 8,
}

/// The information about a kind that is needed to show its twins on the map.
struct Shown<'a> {
    kind: &'a Kind,
    rules: KindRules<'a>,
    /// The attribute that holds the current position of a moving device, such as a vehicle.
    place: Option<AttributeNumber>,
    /// The first attribute that can be shown as a level, because it has a range or is an enumeration.
    level: Option<(AttributeNumber, Level<'a>)>,
}

enum Level<'a> {
    Between(f64, f64),
    OneOf(&'a [String]),
}

impl<'a> Shown<'a> {
    fn new(kind: &'a Kind, catalog: &'a Catalog) -> Self {
        let level = kind.attributes.iter().filter(|it| !fieldbus::is_attribute(&it.name)).find_map(|attribute| {
            let level = match (attribute.minimum, attribute.maximum) {
                (Some(minimum), Some(maximum)) if maximum > minimum => Level::Between(minimum, maximum),
                _ if attribute.value_type == ValueType::Enum => Level::OneOf(&attribute.values),
                _ => return None,
            };
            Some((attribute.number, level))
        });
        let place = kind.attributes.iter().find(|attribute| attribute.value_type == ValueType::Point);
        Self { kind, rules: KindRules::new(kind, catalog), place: place.map(|it| it.number), level }
    }
}

impl Level<'_> {
    /// Returns `value` as a level from 0 to 100, or `None` if it is out of range.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a share of 100")]
    fn of(&self, value: ValueRef<'_>) -> Option<u32> {
        let share = match self {
            Self::Between(minimum, maximum) => (value.number()? - minimum) / (maximum - minimum),
            Self::OneOf(values) => {
                let ValueRef::Text(text) = value else { return None };
                values.iter().position(|value| value == text)? as f64 / (values.len() - 1).max(1) as f64
            }
        };
        (0.0..=1.0).contains(&share).then(|| (share * 100.0).round() as u32)
    }
}

/// Reads one page of the map, starting at the device number `request.from`.
pub(super) fn read(reader: &Reader<'_>, request: &ReadMap) -> MapRead {
    // The memo describes the caller's previous answer. Empty bytes decode as a memo too, so that case is filtered out.
    // Ignoring an invalid memo is safe: the caller just gets the full page.
    let memo = MapMemo::decode(request.memo.clone()).ok().filter(|memo| memo.applied > 0);
    // A page must end at the same device as in the previous answer. Otherwise the following pages would shift, and
    // could no longer be sent as changes.
    let end = memo.as_ref().and_then(|memo| memo.next);
    let changes = memo.and_then(|memo| Walk::new(reader, request).read_changes(memo));
    changes.unwrap_or_else(|| Walk::new(reader, request).read_all(end))
}

/// The state while the answer to one map request is built.
struct Walk<'a> {
    reader: &'a Reader<'a>,
    request: &'a ReadMap,
    kinds: FnvHashMap<&'a str, Option<Shown<'a>>>,
    gateways: Gateways<'a>,
    /// Whether the next request can be answered with only the changes. If not, the answer has no memo, which is the
    /// summary that the caller sends back for that purpose.
    is_predictable: bool,
    read: MapRead,
}

impl<'a> Walk<'a> {
    fn new(reader: &'a Reader<'a>, request: &'a ReadMap) -> Self {
        let gateways = Gateways::new(reader, request);
        Self { reader, request, kinds: FnvHashMap::default(), gateways, is_predictable: true, read: MapRead::default() }
    }

    /// Reads a full page: as many twins as fit, up to but excluding the device number `end`.
    fn read_all(mut self, end: Option<u32>) -> MapRead {
        let mut memo = MapMemo::default();
        for (scanned, twin) in self.reader.state.devices(DeviceNumber(self.request.from)).enumerate() {
            let number = twin.number().0;
            if scanned == SCANNED_MAX || end.is_some_and(|end| number >= end) {
                memo.next = Some(end.map_or(number, |end| end.min(number)));
                break;
            }
            let page = number / twins::PER_PAGE;
            if memo.pages.last() != Some(&page) {
                memo.pages.push(page);
                memo.hashes.push(0);
            }
            if self.show(twin) {
                self.gateways.count(twin);
                let hash = memo.hashes.last_mut().expect("the twin's page has one");
                *hash = hash_with(*hash, twin);
            }
        }
        self.finish(memo)
    }

    /// Reads only the twins in storage pages that have changed since the caller's previous answer, which `memo`
    /// describes. Returns `None` if a full read is needed: twins were added or removed, or unchanged twins may now be
    /// shown differently.
    fn read_changes(mut self, memo: MapMemo) -> Option<MapRead> {
        let state = self.reader.state;
        let changes = state.changes_after(Some(LogIndex(memo.applied)))?;
        let has_grown = memo.next.is_none() && memo.next_device != state.next_device();
        let has_new_kinds = memo.documents_version != self.reader.catalog.documents_version();
        let has_new_expectations = memo.expectations_hash != state.expectations_hash();
        if has_grown || has_new_kinds || has_new_expectations || !self.gateways.resume(&memo.gateways) {
            return None;
        }
        let numbers = self.request.from..memo.next.unwrap_or(u32::MAX);
        let twin_of = |device: DeviceNumber| if numbers.contains(&device.0) { state.device(device) } else { None };
        for (page, hash) in memo.pages.iter().zip(&memo.hashes) {
            if changes.has_changed_twins(*page) {
                let shown = devices_on(*page).filter_map(twin_of).filter(|twin| self.show(*twin));
                if shown.fold(0, hash_with) != *hash {
                    return None;
                }
            } else {
                for twin in changes.reporting_on(*page).filter_map(twin_of) {
                    self.show(twin);
                }
            }
        }
        self.read.is_partial = true;
        self.is_predictable.then(|| self.finish(memo))
    }

    fn finish(self, mut memo: MapMemo) -> MapRead {
        let Reader { state, catalog, .. } = self.reader;
        let mut read = MapRead { next: memo.next, gateways: self.gateways.clocks(), ..self.read };
        if self.is_predictable
            && let Some(applied) = state.last_applied()
        {
            memo.applied = applied.0;
            memo.documents_version = catalog.documents_version();
            memo.expectations_hash = state.expectations_hash();
            memo.next_device = state.next_device();
            memo.gateways = self.gateways.finish();
            read.memo = memo.encode_to_vec().into();
        }
        read
    }

    /// Adds a twin to the answer. Returns `false` if the caller may not read it or its kind is unknown.
    fn show(&mut self, twin: TwinRef<'a>) -> bool {
        let reader = self.reader;
        if !reader.may_read(twin) {
            return false;
        }
        let shown = self
            .kinds
            .entry(twin.kind())
            .or_insert_with(|| Some(Shown::new(reader.catalog.kind(twin.kind())?, reader.catalog)));
        let Some(shown) = shown else { return false };
        let kind = shown.kind;
        let number = twin.number().0;
        let newest_us = twin.last_sign_of_life_us(kind);
        let session = twin.session();
        let behind_us = self.gateways.lag_us(session);
        let gateway = self.gateways.of(session);
        if session.is_some() {
            self.is_predictable &= gateway.observe(number, newest_us);
        }
        if kind.class == Class::Service {
            // A service can go silent or come back without any change to its twin, so an answer with only the changed
            // twins would miss that.
            self.is_predictable &= session.is_none() && shown.rules.silent_after_us(twin).is_none();
        }
        let value = |number: AttributeNumber| Some(twin.value(kind.attribute(number)?)?.as_ref());
        let here =
            shown.place.and_then(value).and_then(|value| if let ValueRef::Point(at) = value { Some(at) } else { None });
        let at = here.or(twin.location()).unwrap_or(NOWHERE);
        let is_uncertain = |number| twin.reported_attribute(number).is_some_and(|it| it.is_uncertain());
        let trusted = shown.level.as_ref().filter(|(number, _)| !is_uncertain(*number));
        let level = trusted.and_then(|(number, level)| level.of(value(*number)?));
        let state = if kind.class == Class::Record {
            of_record(twin, kind)
        } else {
            of_device(twin, shown, gateway, newest_us, reader.now.0.saturating_sub(behind_us))
        };
        let read = &mut self.read;
        read.devices.push(number);
        read.latitudes.push(at.latitude_e7);
        read.longitudes.push(at.longitude_e7);
        read.states.push(state as u32);
        read.recorded.push(behind_us > 0);
        read.levels.push(level.unwrap_or(NO_LEVEL));
        let identity = || DeviceIdentity { name: twin.name().to_owned(), kind: twin.kind().to_owned() };
        if number >= self.request.described_from {
            read.described.push(identity());
        }
        if !twin.twin.identity.renames().is_empty() {
            read.renamed.insert(number, identity());
        }
        true
    }
}

fn of_device(
    twin: TwinRef<'_>,
    shown: &Shown<'_>,
    gateway: &mut MapGateway,
    newest_us: Option<i64>,
    clock_us: i64,
) -> State {
    if twin.is_out_of_service() {
        return State::OutOfService;
    }
    if shown.rules.lacks_gateway(twin) {
        return State::Normal;
    }
    let is_closed = !gateway.stream.is_empty() && !gateway.is_open && !twin.has_reported_only_properties(shown.kind);
    // The readings of a delivery stay current until the next one is due, even while their connector restarts.
    let is_closed = is_closed && !shown.rules.is_delivered(twin);
    if is_closed {
        let due_us = shown.rules.return_due_us(twin, gateway.state_us);
        if due_us.is_none_or(|due_us| gateway.has_passed(due_us, clock_us)) {
            return State::NoContact;
        }
    }
    match (shown.rules.silent_after_us(twin), newest_us) {
        (Some(_), None) => State::NeverReported,
        (Some(after_us), Some(newest_us)) if gateway.has_passed(newest_us.saturating_add(after_us), clock_us) => {
            let is_overdue = gateway.has_passed(shown.rules.overdue_at_us(twin, newest_us, after_us), clock_us);
            if is_overdue { State::NoContact } else { State::SilentHours }
        }
        _ if is_closed => State::SilentHours,
        _ => State::Normal,
    }
}

/// Derives the map state of a record from its status and, for alarms and incidents, its severity.
fn of_record(twin: TwinRef<'_>, kind: &Kind) -> State {
    let text = |name: &str| twin.value(kind.attribute_named(name)?)?.text();
    if text("status").is_none_or(|status| kind.closed.iter().any(|closed| closed == status)) {
        return State::Gone;
    }
    match text("severity") {
        Some("critical" | "high") => State::Alarm,
        Some("medium" | "low") => State::Warning,
        _ => State::Normal,
    }
}
