//! The stored formats of the log, the state's pages and the catalog: an entry with every fact, its pages, and a kind.
//!
//! A difference from the fixtures means that stored data would be read differently: increase the format version
//! instead. To write new fixtures, run with `KVARTER_WRITE_FIXTURES=1`.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Write;
use std::path::Path;

use bytes::Bytes;
use kvarter_actors::message::{self, fact::Fact};
use kvarter_actors::{
    AttributeNumber, DeviceNumber, Kind, Plausibility, ReadingMark, ShardState, StreamId, Value, ValueRef, ValueType,
};
use kvarter_cluster::{LogIndex, PageId, StateMachine};
use kvarter_conventions::Point;
use prost::Message;

const TIME_US: i64 = 1_767_225_600_000_000;

fn readings() -> message::ReadingsReported {
    let mut readings = message::Readings { base_us: TIME_US, ..Default::default() };
    let place = Point { latitude_e7: 561_500_000, longitude_e7: -102_000_000 };
    for (attribute, offset_us, value) in [
        (1, -3, ValueRef::Number(40.5)),
        (2, 4, ValueRef::Integer(-7)),
        (3, 5, ValueRef::Boolean(true)),
        (4, 6, ValueRef::Text("on")),
        (5, 7, ValueRef::Point(place)),
    ] {
        readings.push(DeviceNumber(0), AttributeNumber(attribute), TIME_US + offset_us, value);
    }
    let marks = [(true, false), (false, false), (true, true), (true, false), (true, false)];
    let mark = marks.map(|(is_in_range, is_late)| ReadingMark::new(is_in_range, is_late).0).to_vec();
    message::ReadingsReported { readings: Some(readings), mark }
}

fn registered(device: u32, name: &str) -> Fact {
    Fact::DeviceRegistered(message::DeviceRegistered {
        device,
        name: name.into(),
        kind: "luminaire".into(),
        location: Some(message::Point { latitude_e7: 561_500_000, longitude_e7: 102_000_000 }),
        labels: BTreeMap::from([("street".into(), "Algade".into())]),
        class: 0,
        title: None,
        route: None,
    })
}

fn stream_facts(stream: &Bytes, lost: &Bytes) -> Vec<Fact> {
    let opened = |stream: &Bytes| {
        let (stream, client) = (stream.clone(), "client:gateway".into());
        Fact::StreamOpened(message::StreamOpened {
            stream,
            client,
            node: 2,
            issued_us: TIME_US - 9,
            connection: 0,
            ..Default::default()
        })
    };
    vec![
        opened(stream),
        opened(lost),
        Fact::SessionsOpened(message::SessionsOpened {
            stream: stream.clone(),
            device: vec![0, 1],
            keeps_earlier: false,
        }),
        Fact::StreamClosed(message::StreamClosed { stream: stream.clone(), node: 2, connection: 0 }),
        Fact::StreamExpired(message::StreamExpired { stream: lost.clone() }),
    ]
}

fn command_facts() -> Vec<Fact> {
    let value = Some(Value::Number(20.0).to_message());
    let issued = |id: &str| {
        Fact::CommandIssued(message::CommandIssued {
            device: 0,
            id: id.into(),
            action: "set_level".into(),
            arguments: vec![message::Argument { name: "level".into(), value: value.clone() }],
            deadline_us: TIME_US + 30_000_000,
            priority: 3,
            service: "old-town/lighting".into(),
            traceparent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01".into(),
            hold_ms: 0,
            undoable: None,
            is_of_vendor: false,
        })
    };
    let changed = |id: &str, state: u32, detail: &str| {
        let (id, detail) = (id.into(), detail.into());
        Fact::CommandChanged(message::CommandChanged { device: 0, id, state, detail })
    };
    vec![
        issued("c-1"),
        issued("c-2"),
        changed("c-1", 2, ""),
        changed("c-2", 4, "lamp is broken"),
        issued("c-3"),
        changed("c-3", 3, ""),
        Fact::CommandForgotten(message::CommandForgotten { device: 0, id: "c-3".into() }),
    ]
}

fn facts() -> message::Facts {
    let (stream, lost) = (StreamId(7).to_message(), StreamId(1 << 100).to_message());
    let set = vec![message::DesiredAttribute {
        attribute: 1,
        value: Some(Value::Number(20.0).to_message()),
        ..Default::default()
    }];
    let service = || "old-town/lighting".to_owned();
    let mut facts = vec![
        Fact::LeadershipBegan(message::LeadershipBegan { node: 3 }),
        registered(0, "old-town/lamp-1"),
        registered(1, "old-town/lamp-2"),
    ];
    facts.extend(stream_facts(&stream, &lost));
    facts.extend([
        Fact::ReadingsReported(readings()),
        Fact::ReadingsAccepted(message::ReadingsAccepted {
            stream,
            sequence: 12,
            stored: 4,
            late: 1,
            duplicate: 2,
            rejected: 3,
        }),
        Fact::DesiredChanged(message::DesiredChanged { device: 0, set, clear: vec![6], ..Default::default() }),
    ]);
    facts.extend(command_facts());
    facts.extend([
        Fact::ServiceStepped(message::ServiceStepped {
            service: service(),
            cursor_index: 41,
            cursor_ordinal: 2,
            state: Some(Bytes::from_static(b"state")),
            ..Default::default()
        }),
        Fact::ServiceModeSet(message::ServiceModeSet { service: service(), mode: 2 }),
        Fact::DeviceRetired(message::DeviceRetired { device: 1, ..Default::default() }),
    ]);
    message::Facts {
        format: 1,
        time_us: TIME_US,
        facts: facts.into_iter().map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).collect(),
        traceparents: vec!["00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01".into()],
    }
}

/// Opened and closed streams since cluster version 3. Earlier facts have no connections, and stay valid.
fn facts_of_counted_connections() -> message::Facts {
    let opened = |stream: u128, connection| {
        let (stream, client) = (StreamId(stream).to_message(), "client:gateway".into());
        Fact::StreamOpened(message::StreamOpened {
            stream,
            client,
            node: 2,
            issued_us: TIME_US - 9,
            connection,
            ..Default::default()
        })
    };
    let closed = message::StreamClosed { stream: StreamId(8).to_message(), node: 3, connection: 300 };
    let facts = [opened(7, 2), opened(8, 1), Fact::StreamClosed(closed)];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() }
}

/// Priority arrays and services with twins, since cluster version 5.
fn facts_of_held_devices() -> message::Facts {
    let value = |number| Some(Value::Number(number).to_message());
    let service = || "old-town/lighting".to_owned();
    let wish = |attribute, priority, level| message::DesiredAttribute {
        attribute,
        value: value(level),
        priority,
        holder: "client:anna".into(),
        until_us: TIME_US + 60_000_000,
        tolerance: 1.5,
        ..Default::default()
    };
    let ended = message::DesiredAttribute { attribute: 6, priority: 3, ..Default::default() };
    let facts = [
        registered(0, "old-town/lamp-1"),
        Fact::DeviceRegistered(message::DeviceRegistered {
            device: 1,
            name: service(),
            kind: "lighting".into(),
            class: 1,
            ..Default::default()
        }),
        Fact::DesiredChanged(message::DesiredChanged {
            device: 0,
            set: vec![wish(1, 2, 93.0), wish(1, 3, 50.0), wish(6, 3, 20.0)],
            ..Default::default()
        }),
        Fact::DesiredChanged(message::DesiredChanged { device: 0, ended: vec![ended], ..Default::default() }),
        Fact::ServiceStepped(message::ServiceStepped {
            service: service(),
            cursor_index: 41,
            cursor_ordinal: 2,
            state: Some(Bytes::from_static(b"state")),
            items: vec![message::ServiceItem { device: 0, value: Bytes::from_static(b"item") }],
            steers: true,
            timed: false,
            is_removed: false,
        }),
    ];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() }
}

/// Records and deleted names, since cluster version 6.
fn facts_of_records() -> message::Facts {
    let record = |device, name: &str| {
        let (name, kind) = (name.to_owned(), "work_order".to_owned());
        Fact::DeviceRegistered(message::DeviceRegistered { device, name, kind, class: 2, ..Default::default() })
    };
    let until_us = TIME_US + 60_000_000;
    let facts = [
        record(0, "old-town/order-1"),
        record(1, "old-town/order-2"),
        record(2, "old-town/order-3"),
        Fact::RecordClosed(message::RecordClosed { device: 0, until_us }),
        Fact::DeviceRetired(message::DeviceRetired { device: 1, until_us, keeps_streams: false, keeps_labels: false }),
        Fact::DeviceRetired(message::DeviceRetired { device: 2, until_us, keeps_streams: false, keeps_labels: false }),
        Fact::DeviceForgotten(message::DeviceForgotten { device: 2 }),
    ];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() }
}

/// A device that is attached to two streams, which is possible since cluster version 8.
fn facts_of_several_sessions() -> message::Facts {
    let opened = |stream: u128| {
        let (stream, client) = (StreamId(stream).to_message(), "client:gateway".into());
        Fact::StreamOpened(message::StreamOpened {
            stream,
            client,
            node: 2,
            issued_us: TIME_US - 9,
            connection: 1,
            ..Default::default()
        })
    };
    let attached = |stream: u128| {
        let stream = StreamId(stream).to_message();
        Fact::SessionsOpened(message::SessionsOpened { stream, device: vec![0, 1], keeps_earlier: true })
    };
    let retired = message::DeviceRetired { device: 1, until_us: 0, keeps_streams: true, keeps_labels: false };
    let facts = [
        registered(0, "old-town/lamp-1"),
        registered(1, "old-town/lamp-2"),
        opened(7),
        opened(8),
        attached(7),
        attached(8),
        Fact::DeviceRetired(retired),
    ];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() }
}

/// A command with a hold time, since cluster version 8.
fn facts_of_hold_times() -> message::Facts {
    let (id, action, hold_ms) = ("c-1".to_owned(), "set_level".to_owned(), 7_200_000);
    let issued = message::CommandIssued { device: 0, id, action, priority: 2, hold_ms, ..Default::default() };
    let facts = [registered(0, "old-town/lamp-1"), Fact::CommandIssued(issued)];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() }
}

/// Steps of services with their time, since cluster version 8.
fn facts_of_timed_steps() -> message::Facts {
    let service = || "old-town/lighting".to_owned();
    let (name, kind) = (service(), "lighting".to_owned());
    let step = |timed, cursor_index| {
        Fact::ServiceStepped(message::ServiceStepped { service: service(), cursor_index, timed, ..Default::default() })
    };
    let facts = [
        Fact::DeviceRegistered(message::DeviceRegistered { device: 0, name, kind, class: 1, ..Default::default() }),
        step(false, 40),
        step(true, 41),
    ];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() }
}

/// Bounds and limits of desired values, and the client whose command set one, since cluster version 8.
fn facts_of_bounds() -> message::Facts {
    let value = |number| Some(Value::Number(number).to_message());
    let wish = |priority, level, holder: &str, bound| message::DesiredAttribute {
        attribute: 1,
        priority,
        value: value(level),
        holder: holder.to_owned(),
        bound,
        ..Default::default()
    };
    let of_command = message::DesiredAttribute { caller: "client:anna".into(), ..wish(2, 93.0, "command c-1", 0) };
    let set = vec![of_command, wish(3, 60.0, "old-town/grid", 1), wish(3, 20.0, "old-town/light", 2)];
    let limited = vec![wish(6, 60.0, "old-town/grid", 0)];
    let changed = |set, ended| Fact::DesiredChanged(message::DesiredChanged { set, ended, ..Default::default() });
    let facts = [
        registered(0, "old-town/lamp-1"),
        changed(set, Vec::new()),
        changed(limited, vec![wish(3, 0.0, "old-town/light", 2)]),
    ];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() }
}

/// A value that repeats and then jumps, since cluster version 9.
fn facts_of_uncertain_readings() -> message::Facts {
    let mut readings = message::Readings { base_us: TIME_US, ..Default::default() };
    for (attribute, second, number) in [(1, 0, 40.5), (1, 90, 40.5), (2, 0, 7.0), (2, 1, 900.0)] {
        readings.push(
            DeviceNumber(0),
            AttributeNumber(attribute),
            TIME_US + second * 1_000_000,
            ValueRef::Number(number),
        );
    }
    let reported = message::ReadingsReported { readings: Some(readings), mark: vec![1, 65, 1, 2] };
    let facts = [registered(0, "old-town/lamp-1"), Fact::ReadingsReported(reported)];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() }
}

fn kind() -> Kind {
    let text = "
name: lamp
description: A lamp.
source: nobody's
attributes:
  - {number: 1, name: state, type: enum, values: ['on', 'off'], description: What it does.}
  - {number: 2, name: power, type: number, unit: WTT, minimum: 0, maximum: 100.5, writable: true, interval_s: 60}
  - {number: 3, name: starts, type: integer}
  - {number: 4, name: broken, type: boolean}
  - {number: 5, name: label, type: text}
  - {number: 4095, name: place, type: point}
commands:
  - {name: dim, description: Dims it., arguments: [{name: level, type: integer, maximum: 100}]}
safe_state: {power: 5}
";
    Kind::from_yaml(text).expect("a kind")
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        write!(text, "{byte:02x}").expect("a string grows");
        text
    })
}

fn unhex(text: &str) -> Bytes {
    let digits: Vec<_> = text.trim().chars().map(|digit| digit.to_digit(16).expect("a hex digit")).collect();
    digits.chunks(2).map(|pair| u8::try_from(pair[0] * 16 + pair[1]).expect("two hex digits")).collect()
}

/// The fixture's text; written first on request.
fn fixture(name: &str, current: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures").join(name);
    if std::env::var_os("KVARTER_WRITE_FIXTURES").is_some() {
        std::fs::write(&path, current).expect("the fixture can be written");
    }
    std::fs::read_to_string(&path).expect("the fixture can be read")
}

fn encode(state: &ShardState) -> Vec<(PageId, Bytes)> {
    let pages = state.pages().into_iter().map(|page| {
        let mut bytes = Vec::new();
        page.encode(&mut bytes);
        (page.id, Bytes::from(bytes))
    });
    pages.collect()
}

#[test]
fn an_entry_of_every_fact_has_the_bytes_that_it_always_had() {
    let facts = facts();
    let types: HashSet<_> =
        facts.facts.iter().map(|fact| std::mem::discriminant(fact.fact.as_ref().unwrap())).collect();
    assert_eq!(types.len(), 15, "every type of fact before records is in the entry");
    let stored = fixture("facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    assert_eq!(ShardState::decode(&unhex(&stored)).unwrap(), facts);
}

#[test]
fn the_pages_after_it_have_the_bytes_that_they_always_had() {
    check_pages(&facts(), "pages.hex");
}

#[test]
fn counted_connections_and_the_pages_after_them_have_the_bytes_that_they_always_had() {
    let facts = facts_of_counted_connections();
    let stored = fixture("connections-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    assert_eq!(ShardState::decode(&unhex(&stored)).unwrap(), facts);
    let state = check_pages(&facts, "connections-pages.hex");
    let connection = |stream: u128| state.stream(StreamId(stream)).map(|stream| (stream.is_open, stream.connection.0));
    assert_eq!((connection(7), connection(8)), (Some((true, 2)), Some((false, 300))));
}

#[test]
fn held_devices_and_their_services_have_the_bytes_that_they_always_had() {
    let facts = facts_of_held_devices();
    let stored = fixture("holds-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    let state = check_pages(&facts, "holds-pages.hex");
    let lamp = state.device_named("old-town/lamp-1").unwrap();
    let levels: Vec<_> = lamp.wishes().iter().map(|wish| (wish.attribute.0, wish.value.as_ref().number())).collect();
    assert_eq!(levels, [(1, Some(93.0)), (1, Some(50.0))]);
}

#[test]
fn records_have_the_bytes_that_they_always_had() {
    let facts = facts_of_records();
    let stored = fixture("records-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    let state = check_pages(&facts, "records-pages.hex");
    let known = (0..3).map(|device| state.identity(DeviceNumber(device)).map(|(name, _)| name.to_owned()));
    assert_eq!(known.collect::<Vec<_>>(), [Some("old-town/order-1".into()), Some("old-town/order-2".into()), None]);
}

/// Since cluster version 9.
#[test]
fn freeing_pages_has_the_bytes_that_it_always_had_and_keeps_retired_twins() {
    let freed = message::Fact { fact: Some(Fact::PagesFreed(message::PagesFreed {})), ..Default::default() };
    assert_eq!(hex(&freed.encode_to_vec()), "a20100");
    let mut facts = facts_of_records();
    facts.facts.push(freed);
    check_pages(&facts, "records-pages.hex");
}

#[test]
fn several_sessions_have_the_bytes_that_they_always_had() {
    let facts = facts_of_several_sessions();
    let stored = fixture("sessions-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    let state = check_pages(&facts, "sessions-pages.hex");
    assert_eq!(state.device_named("old-town/lamp-1").unwrap().session(), Some(StreamId(8)));
    let attached = [7, 8].map(|stream| state.stream(StreamId(stream)).unwrap().devices.len());
    assert_eq!(attached, [1, 1]);
}

#[test]
fn commands_with_hold_times_have_the_bytes_that_they_always_had() {
    let facts = facts_of_hold_times();
    let stored = fixture("hold-times-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    let state = check_pages(&facts, "hold-times-pages.hex");
    let command = state.device_named("old-town/lamp-1").unwrap().command("c-1").unwrap();
    assert_eq!(command.hold_ms, 7_200_000);
}

#[test]
fn timed_steps_of_services_have_the_bytes_that_they_always_had() {
    let facts = facts_of_timed_steps();
    let stored = fixture("steps-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    check_pages(&facts, "steps-pages.hex");
}

#[test]
fn bounds_and_limits_have_the_bytes_that_they_always_had() {
    let facts = facts_of_bounds();
    let stored = fixture("bounds-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    let state = check_pages(&facts, "bounds-pages.hex");
    let wishes = state.device_named("old-town/lamp-1").unwrap().wishes().to_vec();
    let holders: Vec<_> = wishes.iter().map(|wish| (&*wish.holder, wish.caller.as_deref())).collect();
    assert_eq!(holders, [("old-town/grid", None), ("command c-1", Some("client:anna")), ("old-town/grid", None)]);
}

/// Since cluster version 9.
#[test]
fn what_an_order_has_replaced_has_the_bytes_that_it_always_had() {
    let value = |number| Value::Number(number).to_message();
    let held = |level, holder: &str| message::DesiredAttribute {
        attribute: 1,
        priority: 2,
        value: Some(value(level)),
        holder: holder.to_owned(),
        ..Default::default()
    };
    let earlier = message::Earlier { replaced: Some(held(93.0, "client:night").into()), reported: Some(value(92.0)) };
    let set = vec![message::DesiredAttribute { earlier: Some(earlier.into()), ..held(30.0, "command order-1") }];
    let undoable = Some(message::Undoable { reported: [(1, value(92.0))].into() });
    let facts = [
        registered(0, "old-town/lamp-1"),
        Fact::CommandIssued(message::CommandIssued { id: "order-1".into(), undoable, ..Default::default() }),
        Fact::DesiredChanged(message::DesiredChanged { set, ..Default::default() }),
    ];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    let facts = message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() };
    let stored = fixture("orders-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    check_pages(&facts, "orders-pages.hex");
}

/// Since cluster version 10.
#[test]
fn undone_imports_have_the_bytes_that_they_always_had() {
    let extended = message::ImportExtended {
        page: 3,
        district: "old-town".into(),
        id: "3f9a01c2".into(),
        title: "lamps.csv".into(),
        devices: vec![0, 2],
        attributes: vec!["dimmingLevel".into()],
        values: 5,
        first_us: TIME_US - 9,
        last_us: TIME_US - 1,
    };
    let facts = [Fact::ImportExtended(extended), Fact::ImportUndone(message::ImportUndone { page: 3 })];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), caller: "client:mette".into() }).into();
    let facts = message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() };
    let stored = fixture("imports-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    assert!(check_pages(&facts, "imports-pages.hex").undone_imports("old-town").contains("3f9a01c2"));
}

/// Since cluster version 10.
#[test]
fn pending_releases_have_the_bytes_that_they_always_had() {
    let release =
        |attribute| message::Release { attribute, value: Some(Value::Number(93.0).to_message()), end_us: TIME_US };
    let (stream, hand_back) = (StreamId(7).to_message(), message::HandBack::Confirmed.into());
    let facts = [
        registered(0, "old-town/lamp-1"),
        Fact::StreamOpened(message::StreamOpened { stream, hand_back, ..Default::default() }),
        Fact::DesiredChanged(message::DesiredChanged { released: vec![release(1), release(6)], ..Default::default() }),
        Fact::DesiredChanged(message::DesiredChanged { confirmed: vec![6], ..Default::default() }),
    ];
    let facts = facts.map(|fact| message::Fact { fact: Some(fact), ..Default::default() }).to_vec();
    let facts = message::Facts { format: 1, time_us: TIME_US, facts, traceparents: Vec::new() };
    let stored = fixture("releases-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    check_pages(&facts, "releases-pages.hex");
}

#[test]
fn uncertain_readings_have_the_bytes_that_they_always_had() {
    let facts = facts_of_uncertain_readings();
    let stored = fixture("uncertain-facts.hex", &(hex(&facts.encode_to_vec()) + "\n"));
    assert_eq!(hex(&facts.encode_to_vec()), stored.trim());
    let state = check_pages(&facts, "uncertain-pages.hex");
    let reported = state.device_named("old-town/lamp-1").unwrap().reported();
    assert_eq!(reported.map(|reported| reported.quality).collect::<Vec<_>>(), [1, 2]);
}

/// They exist since cluster version 9; older programs ignore them.
#[test]
fn rules_for_uncertain_readings_and_inputs_have_the_bytes_that_they_always_had() {
    let mut device = kind();
    device.attributes[1].plausible = Plausibility {
        unchanged_max_s: 600,
        may_rest_at: vec![0.0],
        change_max: 5.5,
        never: vec![99.0],
        ..Plausibility::default()
    };
    check_kind(&device, "plausible-kind.hex");
    let service = "{name: s, class: service, description: d, source: s, attributes: [], inputs: [{kind: lamp,
        attribute: power, required: true, age_max_s: 60, releases: [lamp], follows_within_s: 90, without: Off.}]}";
    check_kind(&Kind::from_yaml(service).expect("a kind"), "inputs-kind.hex");
}

/// Limits and headlines exist since cluster version 8; older programs ignore them.
#[test]
fn a_limited_kind_has_the_bytes_that_it_always_had() {
    let mut kind = kind();
    (kind.attributes[1].change_interval_s, kind.attributes[1].change_max) = (11, 40.5);
    kind.headline = "draws {power}".to_owned();
    check_kind(&kind, "limited-kind.hex");
}

#[test]
fn a_kind_with_an_interlock_has_the_bytes_that_it_always_had() {
    check_kind(&Kind { interlocks: vec!["power <= 0 while power >= 1".to_owned()], ..kind() }, "interlocked-kind.hex");
}

#[test]
fn a_kind_has_the_bytes_that_it_always_had() {
    check_kind(&kind(), "kind.hex");
}

#[test]
fn a_kind_whose_command_holds_has_the_bytes_that_it_always_had() {
    let mut kind = kind();
    kind.commands[0].arguments[0].value_type = ValueType::Number;
    kind.commands[0].sets = BTreeMap::from([("level".to_owned(), "power".to_owned())]);
    kind.commands[0].hold_s = 14_400;
    check_kind(&kind, "holding-kind.hex");
}

/// Kinds can be retired since cluster version 4.
#[test]
fn a_retired_kind_has_the_bytes_that_it_always_had() {
    check_kind(&Kind { is_retired: true, ..kind() }, "retired-kind.hex");
}

/// Compares the document of `kind` with the fixture `name`, and decodes it.
fn check_kind(kind: &Kind, name: &str) {
    let document = hex(&kind.to_document());
    let stored = fixture(name, &(document.clone() + "\n"));
    assert_eq!(document, stored.trim());
    assert_eq!(Kind::from_document("kinds/lamp", &unhex(&stored)).expect("a kind"), *kind);
}

/// Compares the pages after `facts` with the fixture `name`, and restores them.
fn check_pages(facts: &message::Facts, name: &str) -> ShardState {
    let mut state = ShardState::default();
    state.apply(LogIndex(42), facts);
    let pages = encode(&state);
    let lines: Vec<_> = pages.iter().map(|(id, bytes)| format!("{}/{} {}", id.table, id.number, hex(bytes))).collect();
    let stored = fixture(name, &(lines.join("\n") + "\n"));
    assert_eq!(lines, stored.lines().collect::<Vec<_>>());
    let mut stored = stored.lines().map(|line| {
        let (id, bytes) = line.split_once(' ').expect("a page's id and bytes");
        let (table, number) = id.split_once('/').expect("a page's table and number");
        let table = table.parse().expect("a table's number");
        (PageId { table, number: number.parse().expect("a page's number") }, unhex(bytes))
    });
    let restored = ShardState::restore(&mut stored).expect("pages that were written");
    assert_eq!(encode(&restored), pages);
    restored
}

#[test]
fn bytes_of_another_format_are_refused() {
    let newer = message::Facts { format: 2, ..facts() };
    let error = ShardState::decode(&newer.encode_to_vec().into()).unwrap_err();
    assert_eq!(error.to_string(), "damaged bytes: facts of format 2, this program knows 1");
    assert!(ShardState::decode(&Bytes::from_static(b"\xff\xff")).is_err());
    let page = (PageId { table: 1, number: 0 }, Bytes::new());
    assert!(ShardState::restore(&mut [page].into_iter()).is_err());
    let unknown = (PageId { table: 77, number: 0 }, Bytes::new());
    assert!(ShardState::restore(&mut [unknown].into_iter()).is_err());
}
