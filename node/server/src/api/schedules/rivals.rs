//! Finds a schedule's rivals: other schedules that set a different value on the same device at the same time. This
//! module does no I/O.
//!
//! Each schedule looks up its devices in an index, which avoids comparing every schedule with every device.

use std::collections::BTreeMap;
use std::ops::Range;

use kvarter_actors::{CITY, TimeZone, message};
use kvarter_api::v1::{ScheduleFinding, ScheduleFindingCode as Code};
use kvarter_control::{Identity, Time, Value};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_schedule::Schedule;

use super::finding::{count, finding, first_of};

/// Maximum number of other schedules that are checked for conflicts. Among those that share devices with this one, the
/// highest-ranking are checked first.
const RIVALS_MAX: usize = 20;
/// How many days ahead the times of two schedules are compared.
const COMPARED_DAYS: f64 = 366.0;

/// An index key: a property by which a schedule can select a device.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    Name(&'a str),
    /// A district, optionally narrowed to one label (key and value).
    District(&'a str, Option<(&'a str, &'a str)>),
}

/// Returns a warning for each of `others` that conflicts with `schedule`. `others` must be for the same kind of device,
/// and `devices` are those that `schedule` selects.
pub(super) fn warnings(
    schedule: &Schedule,
    mut others: Vec<Schedule>,
    devices: &[message::Twin],
    now: Time,
    zone: &TimeZone,
) -> Vec<ScheduleFinding> {
    if others.is_empty() {
        return Vec::new();
    }
    others.sort_by(|one, other| one.rank(true).cmp(&other.rank(true)));
    let index = index(devices);
    let year = now..now.plus_seconds(COMPARED_DAYS * DAY_S);
    let mut own_windows = None;
    let mut warnings = Vec::new();
    let rivals = others.iter().map(|other| (other, selected(other, &index))).filter(|(_, common)| !common.is_empty());
    for (rival, common) in rivals.take(RIVALS_MAX) {
        let own_windows = own_windows.get_or_insert_with(|| schedule.times.windows(year.clone(), zone));
        let are_on_together = overlap(own_windows, &rival.times.windows(year.clone(), zone));
        let while_on = if are_on_together { difference(&schedule.set, &rival.set) } else { None };
        let Some(attribute) = while_on.or_else(|| difference(&schedule.otherwise, &rival.otherwise)) else { continue };
        let is_outranked = rival.rank(true) < schedule.rank(true);
        let code = if is_outranked { Code::ScheduleOutranks } else { Code::OutranksSchedule };
        let message = format!(
            "the schedule `{}` has another `{attribute}` for {} while both are {}, and {}",
            rival.name,
            first_of(common[0], common.len()),
            if while_on.is_some() { "on" } else { "off" },
            if is_outranked { "outranks this one" } else { "this one outranks it" },
        );
        let warning = finding(code, "devices", &rival.name, &message);
        warnings.push(ScheduleFinding {
            attribute: attribute.to_owned(),
            device_count: count(common.len()),
            ..warning
        });
    }
    warnings
}

/// Indexes `devices` by name, district and label. Each is also listed under the district `city`, whose schedules cover
/// all districts.
fn index(devices: &[message::Twin]) -> BTreeMap<Key<'_>, Vec<&message::Twin>> {
    let mut index = BTreeMap::<_, Vec<_>>::new();
    for device in devices {
        index.entry(Key::Name(&device.name)).or_default().push(device);
        let own = Some(district_of_short(&device.name)).filter(|district| *district != CITY);
        for district in own.into_iter().chain([CITY]) {
            let labels = device.labels.iter().map(|(key, value)| Some((key.as_str(), value.as_str())));
            for label in labels.chain([None]) {
                index.entry(Key::District(district, label)).or_default().push(device);
            }
        }
    }
    index
}

/// The names of the indexed devices that `schedule` selects.
fn selected<'a>(schedule: &Schedule, index: &BTreeMap<Key<'_>, Vec<&'a message::Twin>>) -> Vec<&'a str> {
    let district = schedule.district();
    let names = schedule.document.device_names(district);
    let lookup = |key: Key<'_>| index.get(&key).cloned().unwrap_or_default();
    let candidates = if names.is_empty() {
        let labels = schedule.document.labels.iter().map(|(key, value)| Some((key.as_str(), value.as_str())));
        let keys = labels.chain([None]).map(|label| Key::District(district, label));
        keys.min_by_key(|key| index.get(key).map_or(0, Vec::len)).map(lookup).unwrap_or_default()
    } else {
        names.iter().flat_map(|name| lookup(Key::Name(name))).collect()
    };
    let is_selected = |device: &&message::Twin| {
        let identity = Identity {
            name: &device.name,
            kind: &device.kind,
            location: None,
            labels: &device.labels,
            registered: Time(device.registered_us),
            version: device.version,
        };
        schedule.document.selects(district, &identity)
    };
    candidates.into_iter().filter(is_selected).map(|device| device.name.as_str()).collect()
}

/// Whether any time window of `one` overlaps one of `other`. Both lists must be sorted by time.
fn overlap(one: &[Range<Time>], other: &[Range<Time>]) -> bool {
    one.iter().any(|window| {
        let next = other.partition_point(|earlier| earlier.end <= window.start);
        other.get(next).is_some_and(|next| next.start < window.end)
    })
}

/// Returns the first attribute that both maps contain with different values.
fn difference<'a>(one: &'a BTreeMap<String, Value>, other: &BTreeMap<String, Value>) -> Option<&'a str> {
    let differing = one.iter().find(|(name, value)| other.get(*name).is_some_and(|other| other != *value));
    differing.map(|(name, _)| name.as_str())
}

#[cfg(test)]
mod tests {
    use kvarter_actors::Catalog;
    use serde_json::json;

    use super::*;

    fn schedule(name: &str, speed: u8, mut document: serde_json::Value) -> Schedule {
        document["kind"] = json!("pump");
        document["set"] = json!({ "speed": speed });
        Schedule::new(name.to_owned(), serde_json::from_value(document).unwrap(), &Catalog::built_in()).unwrap()
    }

    #[test]
    fn only_a_schedule_with_another_value_for_the_same_device_and_time_is_a_rival() {
        let pump = |name: &str| message::Twin {
            name: name.to_owned(),
            kind: "pump".to_owned(),
            labels: [("use".to_owned(), "drain".to_owned())].into(),
            ..message::Twin::default()
        };
        let own = schedule("quay/own", 100, json!({ "labels": { "use": "drain" }, "hours": ["08:00..12:00"] }));
        let others = vec![
            schedule("city/all", 50, json!({})),
            schedule("quay/named", 50, json!({ "devices": ["p-2", "p-9"] })),
            schedule("quay/same-value", 100, json!({})),
            schedule("quay/afterwards", 50, json!({ "hours": ["12:00..14:00"] })),
            schedule("quay/other-label", 50, json!({ "labels": { "use": "jet" } })),
            schedule("park/other-district", 50, json!({})),
        ];
        let found = warnings(&own, others, &["quay/p-1", "quay/p-2"].map(pump), Time(0), &TimeZone::UTC);
        let found: Vec<_> = found.iter().map(|it| (it.subject.as_str(), it.code(), it.device_count)).collect();
        assert_eq!(found, [("quay/named", Code::ScheduleOutranks, 1), ("city/all", Code::OutranksSchedule, 2)]);
    }
}
