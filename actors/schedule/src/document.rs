//! The document of a schedule, as its record stores it, and the name of that record.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;

use kvarter_control::{Identity, resolve};
use kvarter_conventions::{DeviceName, InDistrict as _, Point, SCHEDULE_PREFIX};
use kvarter_model::{CITY, check_labels};
use serde::{Deserialize, Serialize};

use crate::condition::ConditionText;
use crate::days::{Days, Weekdays};
use crate::error::{Mistake, ScheduleError, check_count};
use crate::hours::Hours;

/// As in the kind.
pub const DOCUMENT_BYTES_MAX: usize = 13_000;
/// Devices that a schedule names. Labels and kinds select any number.
pub const DEVICES_MAX: usize = 100;
/// After `schedule-`, it is the longest name of a twin.
pub const NAME_BYTES_MAX: usize = 54;

/// `Schedule` in the API's `schedule.proto` describes the fields.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Document {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub title: String,
    pub kind: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub days: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub weekdays: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub country: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hours: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<Place>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub when: Vec<String>,
    pub set: BTreeMap<String, serde_json::Value>,
    #[serde(rename = "else", skip_serializing_if = "BTreeMap::is_empty")]
    pub otherwise: BTreeMap<String, serde_json::Value>,
}

/// Degrees, WGS 84.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Place {
    pub latitude: f64,
    pub longitude: f64,
}

impl Place {
    /// `None`: it is not on Earth.
    pub fn point(self) -> Option<Point> {
        Point::from_degrees(self.latitude, self.longitude).filter(|point| point.is_on_earth())
    }
}

/// The record of the schedule `{district}/{name}`.
pub fn record_name(district: &str, name: &str) -> String {
    format!("{district}/{SCHEDULE_PREFIX}{name}")
}

/// The same for a name that a caller has sent.
pub fn record_of(name: &str) -> Result<DeviceName, ScheduleError> {
    let name = name.trim().to_lowercase();
    let record = name.split_once('/').map(|(district, own)| DeviceName::from_short(&record_name(district, own)));
    match (DeviceName::from_short(&name), record) {
        (Ok(_), Some(Ok(record))) => Ok(record),
        _ => {
            let message = format!(
                "`{name}` is not DISTRICT/NAME, such as park/summer, with a name of up to {NAME_BYTES_MAX} of a-z, 0-9 \
                 and hyphens"
            );
            Err(Mistake::Malformed.of("name", &name, message))
        }
    }
}

/// The schedule `{district}/{name}` of a record. `None`: no schedule has such a record.
pub fn schedule_name(record: &str) -> Option<String> {
    let (district, device) = record.split_once('/')?;
    Some(format!("{district}/{}", device.strip_prefix(SCHEDULE_PREFIX)?))
}

impl Document {
    /// Checks only the JSON and its keys.
    pub fn parse(text: &str) -> Result<Self, String> {
        serde_json::from_str(text).map_err(|error| format!("it is not the JSON of a schedule: {error}"))
    }

    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("its keys are texts")
    }

    /// Whether a schedule of `district` steers the device. One of the city selects in drill districts only by name.
    pub fn selects(&self, district: &str, device: &Identity<'_>) -> bool {
        let own = device.name.split_once('/').filter(|(its, _)| *its == district).map(|(_, name)| name);
        let is_named = |name: &String| name == device.name || Some(name.as_str()) == own;
        let is_open_to_city = !self.devices.is_empty() || device.name.counts_for_town();
        device.kind == self.kind
            && (own.is_some() || district == CITY && is_open_to_city)
            && (self.devices.is_empty() || self.devices.iter().any(is_named))
            && self.labels.iter().all(|(key, value)| device.labels.get(key) == Some(value))
    }

    /// `devices` as `{district}/{device}`, for a schedule of `district`.
    pub fn device_names(&self, district: &str) -> Vec<String> {
        self.devices.iter().map(|device| resolve(device, district)).collect()
    }

    /// Checks the form of `devices` and `labels`, for a schedule of `district`.
    pub fn check_selection(&self, district: &str) -> Result<(), ScheduleError> {
        check_count("devices", self.devices.len(), DEVICES_MAX)?;
        for (index, name) in self.device_names(district).iter().enumerate() {
            let field = format!("devices[{index}]");
            let device =
                DeviceName::from_short(name).map_err(|error| Mistake::Malformed.of(&field, name, error.to_string()))?;
            if district != CITY && device.district() != district {
                let message =
                    format!("`{name}` is not in `{district}`: a schedule for several districts is named {CITY}/NAME");
                return Err(Mistake::DeviceExcluded.of(field, name, message));
            }
        }
        check_labels(&self.labels).map_err(|message| Mistake::Malformed.of("labels", "", message))
    }

    pub fn uses_sun(&self) -> bool {
        self.hours.iter().any(|text| text.parse::<Hours>().is_ok_and(Hours::uses_sun))
    }

    pub fn uses_holidays(&self) -> bool {
        let mut days = self.days.iter().chain(&self.weekdays).chain(&self.except);
        days.any(|text| text.parse::<Days>() == Ok(Days::Holidays))
    }

    /// Rewrites what people may type in several ways, so that equal schedules have equal documents. Entries keep their
    /// indexes, and those that cannot be read stay as they are.
    pub fn normalize(&mut self, district: &str) {
        self.title = self.title.trim().to_owned();
        self.kind = self.kind.trim().to_lowercase();
        self.country = self.country.trim().to_uppercase();
        for device in &mut self.devices {
            let name = device.trim().to_lowercase();
            *device = name.strip_prefix(&format!("{district}/")).unwrap_or(&name).to_owned();
        }
        rewrite::<Days>(&mut self.days);
        rewrite::<Weekdays>(&mut self.weekdays);
        rewrite::<Days>(&mut self.except);
        rewrite::<Hours>(&mut self.hours);
        for condition in &mut self.when {
            if let Ok(text) = ConditionText::parse(condition) {
                *condition = text.to_string();
            }
        }
    }
}

fn rewrite<T: FromStr + Display>(entries: &mut [String]) {
    for entry in entries {
        if let Ok(parsed) = entry.parse::<T>() {
            *entry = parsed.to_string();
        }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_control::Time;

    use super::*;

    #[test]
    fn a_document_is_stored_as_json_without_empty_keys() {
        let text =
            r#"{"kind":"pump","devices":["p-1"],"hours":["08:00..22:00"],"set":{"speed":50.5},"else":{"speed":0}}"#;
        assert_eq!(Document::parse(text).unwrap().encode(), text);
        assert!(Document::parse(r#"{"kind":"pump","hour":[]}"#).unwrap_err().contains("`hour`"));
    }

    #[test]
    fn schedule_names_and_record_names_convert_in_both_directions() {
        let record = record_of(" Park/Summer").unwrap().short();
        assert_eq!((record.as_str(), schedule_name(&record).as_deref()), ("park/schedule-summer", Some("park/summer")));
        assert!(record_of(&format!("park/{}", "a".repeat(NAME_BYTES_MAX))).is_ok());
        for name in ["summer", "park/", "park/-a", "a/b/c", &format!("park/{}", "a".repeat(NAME_BYTES_MAX + 1))] {
            assert_eq!(record_of(name).unwrap_err().field, "name", "{name}");
        }
    }

    #[test]
    fn typed_input_is_normalized() {
        let typed = r#"{"kind":" Pump","devices":["Quay/P-1","park/p-2"],"days":["5-1 .. 9-30","x"],
            "weekdays":["Monday-Friday"],"hours":["8:00-22.30"],"when":["g.level>1"]}"#;
        let mut document = Document::parse(typed).unwrap();
        document.normalize("quay");
        let stored = r#"{"kind":"pump","devices":["p-1","park/p-2"],"days":["05-01..09-30","x"],
            "weekdays":["mon..fri"],"hours":["08:00..22:30"],"when":["g.level > 1"]}"#;
        assert_eq!(document, Document::parse(stored).unwrap());
    }

    #[test]
    fn district_kind_names_and_labels_narrow_each_other() {
        let labels = BTreeMap::from([("use".to_owned(), "drain".to_owned())]);
        let pump = Identity {
            name: "quay/p-1",
            kind: "pump",
            location: None,
            labels: &labels,
            registered: Time(0),
            version: 1,
        };
        for (district, document, is_selected) in [
            ("quay", r#"{"kind":"pump"}"#, true),
            ("city", r#"{"kind":"pump"}"#, true),
            ("park", r#"{"kind":"pump"}"#, false),
            ("quay", r#"{"kind":"basin"}"#, false),
            ("quay", r#"{"kind":"pump","devices":["p-1"],"labels":{"use":"drain"}}"#, true),
            ("quay", r#"{"kind":"pump","devices":["p-1"],"labels":{"use":"jet"}}"#, false),
            ("quay", r#"{"kind":"pump","devices":["p-2"]}"#, false),
            ("park", r#"{"kind":"pump","devices":["quay/p-1"]}"#, false),
            ("city", r#"{"kind":"pump","devices":["quay/p-1"]}"#, true),
            ("city", r#"{"kind":"pump","devices":["p-1"]}"#, false),
        ] {
            assert_eq!(
                Document::parse(document).unwrap().selects(district, &pump),
                is_selected,
                "{district} {document}"
            );
        }
    }

    #[test]
    fn a_schedule_of_the_city_selects_in_a_drill_district_only_by_name() {
        let labels = BTreeMap::new();
        let pump = Identity {
            name: "drill-0/p-1",
            kind: "pump",
            location: None,
            labels: &labels,
            registered: Time(0),
            version: 1,
        };
        let selects = |district, document| Document::parse(document).unwrap().selects(district, &pump);
        assert!(!selects("city", r#"{"kind":"pump"}"#));
        assert!(selects("city", r#"{"kind":"pump","devices":["drill-0/p-1"]}"#));
        assert!(selects("drill-0", r#"{"kind":"pump"}"#));
    }
}
