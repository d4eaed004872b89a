//! Checks that incremental scans, which skip unchanged twins, give the same results as full scans: the same alarm
//! conditions, the same map data, and the same desired values left behind by services that have stopped.

use std::collections::BTreeMap;

use kvarter_conventions::time::SECOND_US;
use proptest::prelude::*;

use super::*;
use crate::alarms::conditions::{Notes, Scan};
use crate::message::{MapMemo, MapRead, ReadMap};
use crate::twins::state::DesiredValue;

/// Device `n` has the kind `n % 6`.
const KINDS: [&str; 6] = ["luminaire", "cabinet", "luminaire", "flood_level", "fleet_vehicle", "receiver"];
const DEVICES: u32 = 12;
/// The distance between the devices' initial numbers, which spreads them over several pages.
const GAP: u32 = 24;
/// The device number at which the map's second page begins. It lies in the middle of a page of twins.
const SECOND_PAGE: u32 = 100;
/// The `value` of a `ShardEvent::Report` that stands for a reading which its gateway marks as uncertain.
const UNCERTAIN: u8 = 4;
const SERVICE: &str = "a/lighting";

#[derive(Clone, Debug)]
enum ShardEvent {
    Wait { seconds: i64 },
    Report { stream: u128, device: u32, attribute: u16, value: u8, age_s: i64 },
    Desire { device: u32, value: u8, minutes: u64 },
    Refer { device: u32, target: u32 },
    Register { device: u32, kind: usize, is_hidden: bool },
    Retire { device: u32 },
    Open { stream: u128 },
    Close { stream: u128 },
    Attach { stream: u128, device: u32 },
    Detach { stream: u128, device: u32 },
    Steer { device: Option<u32> },
    Lag { stream: u128, seconds: i64 },
    ChangeKind { silent_s: u32 },
    Snapshot,
    Election,
}

fn step() -> impl Strategy<Value = ShardEvent> {
    let stream = || 1..4u128;
    let device = || 0..DEVICES;
    let seconds = prop::sample::select(vec![1, 1, 20, 31, 125, 301, 700, 2_701, 8_000]);
    let age_s = prop::sample::select(vec![0, 0, 0, 0, 200, 3_000, -200]);
    let attribute = prop::sample::select(vec![1, 1, 1, 4, 5]);
    let report = (stream(), device(), attribute, 0..5u8, age_s);
    prop_oneof![
        8 => seconds.prop_map(|seconds| ShardEvent::Wait { seconds }),
        20 => report.prop_map(|(stream, device, attribute, value, age_s)| ShardEvent::Report { stream, device, attribute, value, age_s }),
        4 => (device(), 0..4u8, 0..3u64).prop_map(|(device, value, minutes)| ShardEvent::Desire { device, value, minutes }),
        2 => (device(), device()).prop_map(|(device, target)| ShardEvent::Refer { device, target }),
        2 => (device(), 0..KINDS.len(), any::<bool>()).prop_map(|(device, kind, is_hidden)| ShardEvent::Register { device, kind, is_hidden }),
        2 => device().prop_map(|device| ShardEvent::Retire { device }),
        4 => stream().prop_map(|stream| ShardEvent::Open { stream }),
        2 => stream().prop_map(|stream| ShardEvent::Close { stream }),
        4 => (stream(), device()).prop_map(|(stream, device)| ShardEvent::Attach { stream, device }),
        2 => (stream(), device()).prop_map(|(stream, device)| ShardEvent::Detach { stream, device }),
        2 => prop::option::of(device()).prop_map(|device| ShardEvent::Steer { device }),
        2 => (stream(), 0..3i64).prop_map(|(stream, hours)| ShardEvent::Lag { stream, seconds: hours * 3_600 }),
        1 => (20..400u32).prop_map(|silent_s| ShardEvent::ChangeKind { silent_s }),
        1 => Just(ShardEvent::Snapshot),
        1 => Just(ShardEvent::Election),
    ]
}

fn name(device: u32) -> String {
    format!("a/twin-{device}")
}

fn kind(device: u32) -> &'static str {
    KINDS[device as usize % KINDS.len()]
}

/// A shard, together with the state that its incremental scans and the client of its map keep between calls.
#[derive(Default)]
struct Watched {
    shard: Shard,
    notes: Notes,
    active: Vec<message::ActiveAlarm>,
    holders: Holders,
    lags_us: BTreeMap<u128, i64>,
    /// The client's copy of each map page, by its first device number: the token (memo) for the next incremental read,
    /// and a row for each device.
    map: BTreeMap<u32, (bytes::Bytes, Rows)>,
}

type Rows = BTreeMap<u32, (i32, u32, u32, bool)>;

impl Watched {
    fn new() -> Self {
        let mut shard = Shard::new();
        shard.catalog = KINDS.iter().map(|kind| Kind::clone(shard.catalog.kind(kind).unwrap())).collect();
        shard.limits.stream_age_max = Duration::from_hours(2);
        shard.limits.facts_age_max = Duration::from_mins(10);
        let mut watched = Self { shard, ..Self::default() };
        for device in 0..DEVICES {
            let class = watched.shard.catalog.kind(kind(device)).unwrap().class.to_message();
            let twin = message::DeviceRegistered {
                device: device * GAP,
                name: name(device),
                kind: kind(device).into(),
                class,
                ..Default::default()
            };
            watched.push(fact::Fact::DeviceRegistered(twin));
        }
        (1..4).for_each(|stream| watched.take(&ShardEvent::Open { stream }));
        for device in 0..DEVICES - 2 {
            let stream = u128::from(device % 2 + 1);
            watched.take(&ShardEvent::Attach { stream, device });
            watched.take(&ShardEvent::Report { stream, device, attribute: 1, value: 1, age_s: 0 });
        }
        watched.take(&ShardEvent::Refer { device: 0, target: 7 });
        watched
    }

    fn push(&mut self, fact: fact::Fact) {
        self.shard.commit(|decider| decider.push(fact));
    }

    fn ask(&mut self, request: Request) {
        // The reply is ignored: many random steps are refused, and a refusal changes nothing.
        self.shard.ask(request);
    }

    fn number(&self, device: u32) -> u32 {
        self.shard.state.find(&name(device)).map_or(device * GAP, |number| number.0)
    }

    fn take(&mut self, step: &ShardEvent) {
        self.shard.now.0 += 1_000;
        match *step {
            ShardEvent::Wait { seconds } => self.shard.sweep_after(Duration::from_secs(seconds.unsigned_abs())),
            ShardEvent::Report { stream, device, attribute, value, age_s } => {
                let offset = if value == UNCERTAIN { crate::UNCERTAIN_OFFSET } else { 0 };
                let value = match (kind(device), attribute) {
                    ("luminaire", 4) => ValueRef::Text(if value == 0 { "defectiveLamp" } else { "ok" }),
                    _ => ValueRef::Number([0.0, 1.0, 2.0, -999.0, 1.0][usize::from(value)]),
                };
                let row = (self.number(device), attribute, self.shard.now.0 - NOW_US - age_s * SECOND_US, value);
                let last = self.shard.state.stream(StreamId(stream)).map_or(0, |stream| stream.totals.sequence);
                let Request::SubmitReadings(mut request) = submit(stream, last, last + 1, &[row]) else { panic!() };
                request.readings.as_mut().unwrap().attribute[0] += offset;
                self.ask(Request::SubmitReadings(request));
            }
            ShardEvent::Desire { device, value, minutes } => {
                let (attribute, value) = match kind(device) {
                    "flood_level" => ("alertLevel", ValueRef::Number(f64::from(value))),
                    "fleet_vehicle" => ("hasGateway", ValueRef::Boolean(value > 1)),
                    "receiver" => ("renewedAt", ValueRef::Integer(self.shard.now.0 / SECOND_US)),
                    _ => ("dimmingLevel", ValueRef::Number(f64::from(value) * 20.0)),
                };
                let patch = desiring(&name(device), attribute, value, Priority::Default);
                self.ask(Request::PatchDesired(message::PatchDesired { for_ms: minutes * 60_000, ..patch }));
            }
            ShardEvent::Refer { device, target } => {
                self.ask(register([labelled(&name(device), kind(device), "upstream", &name(target))]))
            }
            ShardEvent::Register { device, kind, is_hidden } => {
                let kind = self.shard.state.device_named(&name(device)).map_or(KINDS[kind], |twin| twin.kind());
                self.ask(register([labelled(&name(device), kind, "seen", if is_hidden { "no" } else { "yes" })]));
            }
            ShardEvent::Retire { device } => self.ask(retire(&name(device))),
            ShardEvent::Open { stream } => {
                let issued_us = self.shard.state.stream(StreamId(stream)).map_or(self.shard.now.0, |it| it.issued_us);
                self.ask(Request::OpenStream(message::OpenStream { issued_us, ..opening(stream) }));
            }
            ShardEvent::Close { stream } => self.ask(close_by(stream, 1, 0)),
            ShardEvent::Attach { stream, device } => self.ask(attach(stream, &[&name(device)])),
            ShardEvent::Detach { stream, device } => {
                let stream = StreamId(stream).to_message();
                self.push(fact::Fact::SessionsClosed(message::SessionsClosed {
                    stream,
                    device: vec![self.number(device)],
                }));
            }
            ShardEvent::Steer { device } => self.steer(device),
            ShardEvent::Lag { stream, seconds } => drop(self.lags_us.insert(stream, seconds * SECOND_US)),
            ShardEvent::ChangeKind { silent_s } => self.change_lamps(silent_s),
            ShardEvent::Snapshot => self.shard.restart(),
            ShardEvent::Election => {
                self.notes = Notes::default();
                self.holders = Holders::default();
                self.shard.commit(|decider| decider.begin_leadership(kvarter_cluster::NodeId(2)));
            }
        }
    }

    fn steer(&mut self, device: Option<u32>) {
        let stepped = message::ServiceStepped { service: SERVICE.into(), steers: true, ..Default::default() };
        self.push(fact::Fact::ServiceStepped(stepped));
        let Some(device) = device else { return };
        let desired = DesiredValue {
            holder: SERVICE.into(),
            ..DesiredValue::new(AttributeNumber(1), Priority::Service, Value::Number(1.0))
        };
        let changed = message::DesiredChanged {
            device: self.number(device),
            set: vec![desired.to_message()],
            ..Default::default()
        };
        self.push(fact::Fact::DesiredChanged(changed));
    }

    fn change_lamps(&mut self, silent_s: u32) {
        let mut lamp = Kind::clone(self.shard.catalog.kind("luminaire").unwrap());
        lamp.alarms.retain(|rule| !rule.starts_with("late"));
        lamp.alarms.push(format!("late high: silent for {silent_s}s"));
        lamp.safe_after_s = silent_s;
        let catalog: Catalog = self.shard.catalog.kinds().map(|kind| Kind::clone(kind)).chain([lamp]).collect();
        self.shard.catalog = catalog.at(u32::MAX, self.shard.catalog.documents_version() + 1);
    }

    fn compare(&mut self, rights: &Rights) {
        self.compare_conditions();
        self.compare_abandoned();
        self.compare_map(rights);
    }

    fn compare_conditions(&mut self) {
        let Shard { state, catalog, now, .. } = &self.shard;
        let expected = Scan::new(state, catalog, *now).finish(&self.active);
        assert_eq!(Scan::with_notes(state, catalog, *now, &mut self.notes).finish(&self.active), expected);
        for found in expected.conditions {
            let alarm = conditions::alarm(&found.rule, &found.cause, found.members.first().map_or("", String::as_str));
            if !self.active.contains(&alarm) {
                self.active.push(alarm);
            }
        }
    }

    fn compare_abandoned(&mut self) {
        let Shard { state, catalog, limits, now, .. } = &self.shard;
        let mut decider = Decider::new(state, catalog, limits, *now);
        decider.end_abandoned(0, 1);
        assert_eq!(self.holders.has_abandoned(state, catalog, now.0, 0), !decider.is_empty());
    }

    fn compare_map(&mut self, rights: &Rights) {
        let clock = |(stream, lag_us): (&u128, &i64)| message::GatewayClock {
            stream: StreamId(*stream).to_message(),
            behind_us: Some(*lag_us),
            devices: 0,
        };
        let recorded = self.lags_us.iter().map(clock).collect();
        let request = ReadMap { recorded, behind_us: self.lags_us.get(&3).copied().unwrap_or(0), ..ReadMap::default() };
        let reader = Reader { rights, ..self.shard.reader() };
        for (from, next) in [(0, Some(SECOND_PAGE)), (SECOND_PAGE, None)] {
            // A map read passes a token (memo) from the previous read, to get only the changes. This made-up token
            // matches no state, so it forces a full read, while its `next` still sets where the page ends.
            let outdated =
                bytes::Bytes::from(MapMemo { applied: u64::MAX, next, ..MapMemo::default() }.encode_to_vec());
            let expected = read_map(&reader, ReadMap { from, memo: outdated.clone(), ..request.clone() });
            let (memo, rows) = self.map.entry(from).or_default();
            let known = if memo.is_empty() { outdated } else { memo.clone() };
            let read = read_map(&reader, ReadMap { from, memo: known, ..request.clone() });
            if !read.is_partial {
                rows.clear();
            }
            rows.extend(rows_of(&read));
            assert_eq!((&*rows, &read.gateways), (&rows_of(&expected), &expected.gateways));
            if read.next == next {
                *memo = read.memo;
            } else {
                self.map.remove(&from);
            }
        }
    }
}

fn read_map(reader: &Reader<'_>, request: ReadMap) -> MapRead {
    let Some(Reply::MapRead(read)) = reader.read(&Request::ReadMap(request)) else { panic!("a map") };
    read
}

fn rows_of(read: &MapRead) -> Rows {
    let row = |index: usize| (read.latitudes[index], read.states[index], read.levels[index], read.recorded[index]);
    read.devices.iter().enumerate().map(|(index, device)| (*device, row(index))).collect()
}

/// Rights to read only the twins with the label `seen=yes`.
fn narrow_rights() -> Rights {
    let scope = kvarter_access::Scope { labels: [("seen".to_owned(), "yes".to_owned())].into(), ..Default::default() };
    Rights::of(&[kvarter_access::Binding { role: "operator".to_owned(), scope: Some(scope), ..Default::default() }])
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn scans_that_skip_twins_find_what_full_scans_find(
        steps in prop::collection::vec((step(), prop::bool::weighted(0.6)), 20..80),
        is_narrow in prop::bool::weighted(0.2),
    ) {
        let narrow = narrow_rights();
        let mut watched = Watched::new();
        for (step, is_scanned) in steps {
            watched.take(&step);
            if is_scanned {
                watched.compare(if is_narrow { &narrow } else { Rights::unrestricted() });
            }
        }
    }
}

/// Applies the events `first` and then `second` to a new shard. After each list, checks that incremental and full scans
/// agree.
fn compare_after(first: &[ShardEvent], second: &[ShardEvent]) {
    let mut watched = Watched::new();
    for steps in [first, second] {
        steps.iter().for_each(|step| watched.take(step));
        watched.compare(Rights::unrestricted());
    }
}

#[test]
fn scans_find_changes_that_arrived_in_a_snapshot() {
    let defect = ShardEvent::Report { stream: 1, device: 0, attribute: 4, value: 0, age_s: 0 };
    compare_after(&[], &[defect, ShardEvent::Snapshot, ShardEvent::Steer { device: None }]);
}

#[test]
fn scans_find_an_ignored_value_when_its_gateway_returns() {
    let desire = ShardEvent::Desire { device: 0, value: 2, minutes: 0 };
    compare_after(&[desire, ShardEvent::Close { stream: 1 }], &[ShardEvent::Open { stream: 1 }]);
}

#[test]
fn scans_find_that_silence_ends_when_a_clock_goes_back() {
    let lag = |seconds| ShardEvent::Lag { stream: 1, seconds };
    compare_after(&[lag(1), ShardEvent::Wait { seconds: 3_000 }], &[lag(3_600)]);
}

#[test]
fn after_one_reading_a_scan_reads_one_twin_and_the_map_one_page_of_them() {
    let mut shard = Shard::with_lamps(200);
    let names: Vec<String> = (0..200).map(|number| format!("a/lamp-{number}")).collect();
    shard.ask(attach(1, &names.iter().map(String::as_str).collect::<Vec<_>>()));
    let mut notes = Notes::default();
    Scan::with_notes(&shard.state, &shard.catalog, shard.now, &mut notes);
    let first = read_map(&shard.reader(), ReadMap::default());
    shard.now.0 += 5 * SECOND_US;
    shard.submit(&[(70, 1, 0, ValueRef::Number(40.0))]);
    assert_eq!(Scan::with_notes(&shard.state, &shard.catalog, shard.now, &mut notes).twins_read, 1);
    let second = read_map(&shard.reader(), ReadMap { memo: first.memo, ..ReadMap::default() });
    assert_eq!((second.devices, second.gateways[0].devices), (Vec::from_iter(64..80), 200));
}
