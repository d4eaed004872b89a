//! Sample requests for the tests of this crate, including those in `tests/city`.

use kvarter_actors::message::{self, shard_request::Request};
use kvarter_actors::{AttributeNumber, DeviceNumber, Priority, StreamId, ValueRef};

/// The current time in tests: 2026-01-01 UTC, in microseconds since 1970.
pub(crate) const NOW_US: i64 = 1_767_225_600 * 1_000_000;

/// A reading: device, attribute, microseconds after [`NOW_US`], value.
pub(crate) type Row<'v> = (u32, u16, i64, ValueRef<'v>);

pub(crate) fn device(name: &str, kind: &str) -> message::DeviceRegistration {
    message::DeviceRegistration { name: name.into(), kind: kind.into(), ..Default::default() }
}

/// Renames a device, or begins its move to another district.
pub(crate) fn moving(from: &str, to: &str) -> Request {
    let asked = message::DeviceMove { from: from.into(), to: to.into(), ..Default::default() };
    Request::DepartDevices(message::DepartDevices { moves: vec![asked], dry_run: false })
}

pub(crate) fn register(devices: impl IntoIterator<Item = message::DeviceRegistration>) -> Request {
    Request::RegisterDevices(message::RegisterDevices {
        devices: devices.into_iter().collect(),
        create_only: false,
        list: None,
    })
}

pub(crate) fn retire(name: &str) -> Request {
    Request::RetireDevice(message::RetireDevice { name: name.into(), with_holds: true })
}

/// A request to open a stream, from a client that does not count its connections.
pub(crate) fn opening(stream: u128) -> message::OpenStream {
    message::OpenStream {
        stream: StreamId(stream).to_message(),
        client: "gateway".into(),
        node: 1,
        issued_us: NOW_US,
        connection: 0,
        ..Default::default()
    }
}

pub(crate) fn attach(stream: u128, names: &[&str]) -> Request {
    let names = names.iter().map(|name| (*name).to_owned()).collect();
    Request::AttachDevices(message::AttachDevices { stream: StreamId(stream).to_message(), names })
}

pub(crate) fn submit(stream: u128, previous: u64, sequence: u64, rows: &[Row<'_>]) -> Request {
    let mut readings = message::Readings { base_us: NOW_US, ..Default::default() };
    for (device, attribute, offset_us, value) in rows {
        readings.push(DeviceNumber(*device), AttributeNumber(*attribute), NOW_US + offset_us, *value);
    }
    let stream = StreamId(stream).to_message();
    let readings = Some(readings);
    Request::SubmitReadings(message::SubmitReadings { stream, previous, sequence, readings, ..Default::default() })
}

/// A request to import readings. Each is given as device, attribute, microseconds since 1970 and value.
pub(crate) fn import(readings: &[(&str, &str, i64, f64)]) -> Request {
    let readings = readings.iter().map(|&(device, attribute, observed_us, number)| message::ImportedReading {
        device: device.into(),
        attribute: attribute.into(),
        observed_us,
        value: Some(ValueRef::Number(number).to_message()),
        ..Default::default()
    });
    Request::ImportReadings(message::ImportReadings { readings: readings.collect() })
}

/// A command to dim a lamp, with the default priority.
pub(crate) fn dimming(name: &str, id: &str, level: f64, timeout_ms: u32) -> message::IssueCommand {
    message::IssueCommand {
        name: name.into(),
        id: id.into(),
        action: "set_level".into(),
        arguments: vec![argument("level", ValueRef::Number(level))],
        timeout_ms,
        ..Default::default()
    }
}

pub(crate) fn argument(name: &str, value: ValueRef<'_>) -> message::Argument {
    message::Argument { name: name.into(), value: Some(value.to_message()) }
}

pub(crate) fn acknowledge(device: u32, id: &str, outcome: u32) -> Request {
    let acknowledgement =
        message::Acknowledgement { device, id: id.into(), outcome, detail: "told".into(), release: None };
    Request::AcknowledgeCommands(message::AcknowledgeCommands { acknowledgements: vec![acknowledgement] })
}

pub(crate) fn patch(name: &str, attribute: &str, value: ValueRef<'_>, if_version: u64) -> Request {
    let set = vec![named_value(attribute, value)];
    Request::PatchDesired(message::PatchDesired { name: name.into(), set, if_version, ..Default::default() })
}

pub(crate) fn named_value(name: &str, value: ValueRef<'_>) -> message::NamedValue {
    message::NamedValue { name: name.into(), value: Some(value.to_message()), ..Default::default() }
}

/// A patch that sets one desired value, without an expiry and without naming who set it.
pub(crate) fn desiring(name: &str, attribute: &str, value: ValueRef<'_>, priority: Priority) -> message::PatchDesired {
    let set = vec![named_value(attribute, value)];
    message::PatchDesired { name: name.into(), set, priority: priority.to_message(), ..Default::default() }
}

pub(crate) fn clearing(name: &str, attribute: &str, priority: Priority) -> message::PatchDesired {
    let clear = vec![attribute.to_owned()];
    message::PatchDesired { name: name.into(), clear, priority: priority.to_message(), ..Default::default() }
}

pub(crate) fn read_twin(name: &str) -> Request {
    Request::ReadTwin(message::ReadTwin { name: name.into(), consistency: None })
}
