//! What a map shows of a shard's twins: where they are, and how they are. Pure.

use std::collections::BTreeMap;

use fnv::FnvHashMap;
use kvarter_conventions::Point;
use kvarter_model::modbus;

use super::{LOOKED_AT_MAX, Reader};
use crate::conditions::KindRules;
use crate::kind::{Kind, ValueType};
use crate::message::{self, DeviceIdentity, GatewayClock, MapRead};
use crate::state::TwinRef;
use crate::{AttributeNumber, Class, DeviceNumber, StreamId, ValueRef};

/// A device without a known place. It is outside of the Earth.
const NOWHERE: Point = Point { latitude_e7: i32::MAX, longitude_e7: i32::MAX };

const NO_LEVEL: u32 = 255;

/// As `MapState` in the public API.
#[derive(Clone, Copy)]
enum State {
    Normal = 1,
    Warning = 2,
    Alarm = 3,
    NoContact = 4,
    NeverReported = 5,
    Gone = 6,
}

/// What the map needs of a kind.
struct Shown<'a> {
    kind: &'a Kind,
    rules: KindRules<'a>,
    /// Where vehicles are now.
    place: Option<AttributeNumber>,
    /// The first attribute with a level.
    level: Option<(AttributeNumber, Level<'a>)>,
}

enum Level<'a> {
    Between(f64, f64),
    OneOf(&'a [String]),
}

impl<'a> Shown<'a> {
    fn new(kind: &'a Kind) -> Self {
        let level = kind.attributes.iter().filter(|it| !modbus::is_attribute(&it.name)).find_map(|attribute| {
            let level = match (attribute.minimum, attribute.maximum) {
                (Some(minimum), Some(maximum)) if maximum > minimum => Level::Between(minimum, maximum),
                _ if attribute.value_type == ValueType::Enum => Level::OneOf(&attribute.values),
                _ => return None,
            };
            Some((attribute.number, level))
        });
        let place = kind.attributes.iter().find(|attribute| attribute.value_type == ValueType::Point);
        Self { kind, rules: KindRules::new(kind), place: place.map(|it| it.number), level }
    }
}

impl Level<'_> {
    /// 0 to 100. `None`: it is out of range.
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

/// A page of the map, from `request.from` on.
pub(super) fn read(reader: &Reader<'_>, request: &message::ReadMap) -> MapRead {
    let lag = |clock: &GatewayClock| Some((StreamId::from_message(&clock.stream)?, clock.behind_us?));
    let recorded: BTreeMap<StreamId, i64> = request.recorded.iter().filter_map(lag).collect();
    let mut gateways: BTreeMap<StreamId, GatewayClock> = BTreeMap::new();
    let mut kinds: FnvHashMap<&str, Option<Shown<'_>>> = FnvHashMap::default();
    let mut read = MapRead::default();
    for (looked_at, twin) in reader.state.devices(DeviceNumber(request.from)).enumerate() {
        if looked_at == LOOKED_AT_MAX {
            read.next = Some(twin.number().0);
            break;
        }
        if !reader.may_read(twin) {
            continue;
        }
        let shown = kinds.entry(twin.kind()).or_insert_with(|| Some(Shown::new(reader.catalog.kind(twin.kind())?)));
        let Some(shown) = shown else { continue };
        let kind = shown.kind;
        let newest_us = twin.last_sign_of_life_us(kind);
        let mut behind_us = request.behind_us;
        if let Some(id) = twin.session() {
            behind_us = recorded.get(&id).copied().unwrap_or(0);
            let unknown = || GatewayClock { stream: id.to_message(), ..GatewayClock::default() };
            let gateway = gateways.entry(id).or_insert_with(unknown);
            gateway.devices += 1;
            gateway.behind_us = gateway.behind_us.into_iter().chain(delay_us(twin, newest_us)).min();
        }
        let value = |number: AttributeNumber| Some(twin.value(kind.attribute(number)?)?.as_ref());
        let here =
            shown.place.and_then(value).and_then(|value| if let ValueRef::Point(at) = value { Some(at) } else { None });
        let at = here.or(twin.location()).unwrap_or(NOWHERE);
        let level = shown.level.as_ref().and_then(|(number, level)| level.of(value(*number)?));
        let state = if shown.kind.class == Class::Record {
            of_record(twin, shown.kind)
        } else {
            of_device(twin, shown, newest_us, reader.now.0.saturating_sub(behind_us))
        };
        read.devices.push(twin.number().0);
        read.latitudes.push(at.latitude_e7);
        read.longitudes.push(at.longitude_e7);
        read.states.push(state as u32);
        read.recorded.push(behind_us > 0);
        read.levels.push(level.unwrap_or(NO_LEVEL));
        if twin.number().0 >= request.described_from {
            read.described.push(DeviceIdentity { name: twin.name().to_owned(), kind: twin.kind().to_owned() });
        }
    }
    read.gateways = gateways.into_values().collect();
    read
}

/// How old the newest observation of a connected device was when its gateway last sent readings.
fn delay_us(twin: TwinRef<'_>, newest_us: Option<i64>) -> Option<i64> {
    let (_, stream) = twin.open_sessions().next()?;
    // A gateway that has only connected again says nothing about its clock.
    let has_sent = stream.used_us > stream.state_us;
    has_sent.then_some(stream.used_us.saturating_sub(newest_us?).max(0))
}

fn of_device(twin: TwinRef<'_>, shown: &Shown<'_>, newest_us: Option<i64>, clock_us: i64) -> State {
    if shown.rules.lacks_gateway(twin) {
        return State::Normal;
    }
    let (is_connected, _) = twin.connectivity();
    if twin.session().is_some() && !is_connected && !twin.has_reported_only_properties(shown.kind) {
        return State::NoContact;
    }
    match (shown.rules.silent_after_us(), newest_us) {
        (Some(_), None) => State::NeverReported,
        (Some(after_us), Some(newest_us)) if clock_us.saturating_sub(newest_us) > after_us => State::NoContact,
        _ => State::Normal,
    }
}

/// Records of alarms and incidents have a severity.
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
