//! Words what a Modbus, OPC UA or BACnet connector says about its connection to a device, and what a plant's record says.

use std::time::Duration;

use kvarter_api::v1::{Kind, PlantRecord, Priority, Twin};
use kvarter_api::{Client, DeviceName};
use kvarter_records::fieldbus::SETS;

const OVERRIDDEN: &str = "overridden";

/// The status of a device's connection, and its cause, which may be empty.
struct Connection<'a> {
    status: &'a str,
    error: &'a str,
}

impl<'a> Connection<'a> {
    /// A device that has changed its protocol still has the status of the old one, so the newest status counts.
    fn of(twin: &'a Twin) -> Option<Self> {
        let reported = |name: &str| twin.reported.iter().find(|it| it.attribute == name);
        let statuses = SETS.into_iter().filter_map(|set| Some((set, reported(set.status)?)));
        let (set, status) = statuses.max_by_key(|(_, status)| status.observe_time.map(|time| time.seconds))?;
        let error = reported(set.error).and_then(|error| error.value.as_ref()?.text());
        Some(Self { status: status.value.as_ref()?.text()?, error: error.unwrap_or_default() })
    }

    fn fault(&self) -> Option<String> {
        let cause = match (self.status, self.error) {
            ("ok" | "slow", _) => return None,
            (OVERRIDDEN, "") => "overridden on site".to_owned(),
            (OVERRIDDEN, error) => format!("overridden on site: {error}"),
            (status, "") => status.to_owned(),
            (_, error) => error.to_owned(),
        };
        Some(cause.replace(char::is_control, " "))
    }
}

/// Returns why the plant may not get what is held, if its connector knows a cause.
pub(super) fn fault(twin: &Twin) -> Option<String> {
    override_remark(twin).or_else(|| Connection::of(twin)?.fault())
}

pub(crate) fn warning(twin: &Twin) -> Option<String> {
    fault(twin).map(|cause| format!("the plant may not follow what is held: {cause}"))
}

/// Reads the twin, and returns the warning for an order with this `priority`, unless the kind cannot have one.
pub(crate) async fn read_warning(
    device: &DeviceName,
    kind: &Kind,
    priority: Priority,
    client: &Client,
) -> Option<String> {
    if !kind.attributes.iter().any(|attribute| attribute.writable && !attribute.property) {
        return None;
    }
    order_warning(&client.twin(device, Duration::ZERO).await.ok()?.twin?, priority)
}

fn order_warning(twin: &Twin, priority: Priority) -> Option<String> {
    let Some(remark) = override_remark(twin) else { return warning(twin) };
    Some(if priority == Priority::Emergency {
        format!("this may have no effect, and only a stop is sent: call somebody at the plant. The device is {remark}")
    } else {
        format!("this has no effect while the device is {remark}")
    })
}

pub(crate) fn record(twin: &Twin) -> Option<&PlantRecord> {
    twin.binding.as_ref()?.plant.as_deref()
}

/// Returns what in a record waits for an operator's confirmation.
pub(super) fn findings(record: &PlantRecord) -> Vec<String> {
    overridden_attributes(record).into_iter().chain(equipment_findings(record)).collect()
}

fn overridden_attributes(record: &PlantRecord) -> Option<String> {
    let attributes = record.overridden.join(", ").replace(char::is_control, " ");
    (!attributes.is_empty()).then(|| format!("overridden on site: {attributes}"))
}

fn equipment_findings(record: &PlantRecord) -> Vec<String> {
    let findings = [("other equipment at its address", &record.other_identity), ("left behind", &record.left_behind)];
    let present = findings.into_iter().filter(|(_, text)| !text.is_empty());
    present.map(|(subject, text)| format!("{subject}: {}", text.replace(char::is_control, " "))).collect()
}

/// Returns the lines for the heading of a plant's twin.
pub(super) fn remarks(twin: &Twin) -> Vec<String> {
    let mut lines = Vec::from_iter(override_remark(twin));
    let Some(record) = record(twin) else { return lines };
    if !record.identity.is_empty() {
        lines.push(format!("equipment: {}", record.identity.replace(char::is_control, " ")));
    }
    lines.extend(equipment_findings(record).iter().map(|it| format!("{it}; see `kvarter twin confirm --help`")));
    lines
}

/// The record has the attributes, and the status has the cause. Either may arrive first.
pub(super) fn override_remark(twin: &Twin) -> Option<String> {
    let connection = Connection::of(twin).filter(|connection| connection.status == OVERRIDDEN);
    let Some(attributes) = record(twin).and_then(overridden_attributes) else { return connection?.fault() };
    Some(match connection.filter(|connection| !connection.error.is_empty()) {
        Some(connection) => format!("{attributes} ({})", connection.error.replace(char::is_control, " ")),
        None => attributes,
    })
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{ConnectorBinding, ReportedAttribute};

    use super::*;

    /// Returns a twin that has reported these texts one after the other.
    fn twin(texts: &[(&str, &str)]) -> Twin {
        let reported = texts.iter().zip(0..).map(|(&(attribute, text), seconds)| ReportedAttribute {
            attribute: attribute.to_owned(),
            value: Some(text.into()),
            observe_time: Some(prost_types::Timestamp { seconds, nanos: 0 }),
            ..ReportedAttribute::default()
        });
        Twin { reported: reported.collect(), ..Twin::default() }
    }

    #[test]
    fn the_status_of_each_protocol_can_be_a_fault() {
        for set in SETS {
            let fault = |status, error| fault(&twin(&[(set.status, status), (set.error, error)]));
            assert_eq!(fault("slow", "one value is missing"), None);
            assert_eq!(fault("failing", "access\ndenied").as_deref(), Some("access denied"));
            assert_eq!(fault("unreachable", "").as_deref(), Some("unreachable"));
        }
    }

    #[test]
    fn an_override_is_named_before_its_cause() {
        let overridden = twin(&[("plantStatus", "overridden"), ("plantError", "priority 8 has 23")]);
        assert_eq!(override_remark(&overridden).as_deref(), Some("overridden on site: priority 8 has 23"));
        assert_eq!(override_remark(&twin(&[("plantStatus", "failing")])), None);
    }

    fn with_record(twin: Twin, record: PlantRecord) -> Twin {
        Twin {
            binding: Some(Box::new(ConnectorBinding { plant: Some(Box::new(record)), ..ConnectorBinding::default() })),
            ..twin
        }
    }

    #[test]
    fn the_heading_shows_the_record_without_its_notes() {
        let record = PlantRecord {
            identity: "device 1001".to_owned(),
            other_identity: "device 7".to_owned(),
            overridden: vec!["speed".to_owned(), "mode".to_owned()],
            left_behind: "no\nanswer".to_owned(),
            notes: "private".to_owned(),
            confirmations: 1,
        };
        let twin = with_record(twin(&[("modbusStatus", "overridden"), ("modbusError", "holding 0 has 0")]), record);
        let expected = [
            "overridden on site: speed, mode (holding 0 has 0)",
            "equipment: device 1001",
            "other equipment at its address: device 7; see `kvarter twin confirm --help`",
            "left behind: no answer; see `kvarter twin confirm --help`",
        ];
        assert_eq!(remarks(&twin), expected);
        let json = crate::json::twin(&twin).to_string();
        assert!(json.contains("device 7") && !json.contains("private"), "{json}");
    }

    #[test]
    fn an_order_for_an_overridden_device_gets_a_warning_whatever_its_status() {
        let record = PlantRecord { overridden: vec!["speed".to_owned()], ..PlantRecord::default() };
        let overridden = with_record(twin(&[("plantStatus", "ok")]), record);
        assert!(order_warning(&overridden, Priority::Emergency).unwrap().contains("call somebody at the plant"));
        let warning = order_warning(&overridden, Priority::Operator).unwrap();
        assert_eq!(warning, "this has no effect while the device is overridden on site: speed");
        assert_eq!(order_warning(&twin(&[("plantStatus", "ok")]), Priority::Emergency), None);
    }

    #[test]
    fn the_status_of_a_former_protocol_does_not_count() {
        assert_eq!(fault(&twin(&[("modbusStatus", "unreachable"), ("plantStatus", "ok")])), None);
        assert_eq!(fault(&twin(&[("plantStatus", "unreachable"), ("modbusStatus", "ok")])), None);
    }
}
