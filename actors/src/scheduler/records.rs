//! Reads the twins that store schedules from a shard's state. They are needed by the scheduler of this shard, and by
//! those of other shards.

use kvarter_control::kinds::Schedule;
use kvarter_control::kinds::schedule::{CONDITIONS, DOCUMENT, STATUS};
use kvarter_control::{AttributeKey, Kind as _, Value};
use kvarter_schedule::Document;
use prost::Message as _;

use crate::{AttributeNumber, CITY, Catalog, DeviceNumber, Reader, ShardState, TwinRef, message};

pub(super) const KIND: &str = Schedule::NAME;

/// Approximate maximum size of the records in one answer, in bytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// Whether the catalog has the built-in schedule kind. It does not if the town
/// has its own kind of that name.
pub(super) fn has_schedules(catalog: &Catalog) -> bool {
    catalog.kind(KIND).is_some_and(|kind| kind.is_schedule())
}

/// Reads a schedule from the twin that stores it. Its status and definition (`document`) are written by people, and are
/// read only from desired values, which the shard has validated. The states of its sensor conditions are read only from
/// reported values.
pub(super) fn stored(record: TwinRef<'_>) -> message::ScheduleContent {
    let number = |key: AttributeKey| AttributeNumber::from_message(key.number).expect("a built-in attribute");
    let text = |value: Option<&Value>| value.and_then(Value::text).unwrap_or_default().to_owned();
    let conditions = record.reported_attribute(number(CONDITIONS.key)).and_then(|reported| reported.value.text());
    message::ScheduleContent {
        device: record.number().0,
        version: record.version(),
        name: record.name().to_owned(),
        status: text(record.in_force(number(STATUS.key))),
        document: text(record.in_force(number(DOCUMENT.key))),
        conditions: conditions.unwrap_or_default().to_owned(),
    }
}

/// The definitions of the schedules of `district`, whether they are paused or not.
pub(crate) fn documents_of(state: &ShardState, catalog: &Catalog, district: &str) -> Vec<Document> {
    if !has_schedules(catalog) {
        return Vec::new();
    }
    let records = state.of_kind_in(KIND, district, DeviceNumber(0));
    records.filter_map(|record| Document::parse(&stored(record).document).ok()).collect()
}

pub(crate) fn read(reader: &Reader<'_>, request: &message::ReadSchedules) -> message::SchedulesRead {
    let gone = request.known.keys().copied().filter(|number| reader.state.device(DeviceNumber(*number)).is_none());
    let mut answer = message::SchedulesRead {
        changed: Vec::new(),
        gone: gone.collect(),
        is_complete: true,
        applied: reader.applied.0,
    };
    let mut bytes = 0;
    for record in reader.state.of_kind_in(KIND, CITY, DeviceNumber(0)) {
        if request.known.get(&record.number().0) == Some(&record.version()) {
            continue;
        }
        if bytes > ANSWER_BYTES_MAX {
            answer.is_complete = false;
            break;
        }
        let changed = stored(record);
        bytes += changed.encoded_len();
        answer.changed.push(changed);
    }
    answer
}
