//! What is set once for the whole town: its calendar of holidays, and the values that the services of all districts
//! inherit.
//!
//! The meta group stores one document for the calendar and one for each kind of service, so every node has them in its
//! [`crate::Catalog`]. Deliberately not here: how a value reaches the twin of a service. The shards copy it there.

use std::collections::BTreeMap;

use bytes::Bytes;
use kvarter_control::{Class, Mode, Value};
use kvarter_conventions::{Calendar, CalendarDate, Country, InDistrict as _, OwnDays, Point};
use prost::Message as _;

use crate::kind::{DocumentError, Kind};
use crate::message;

/// The keys of all documents of the town's settings begin with this.
pub const DOCUMENT_PREFIX: &str = "town-settings/";
pub const CALENDAR_KEY: &str = "town-settings/calendar";
const SERVICE_PREFIX: &str = "town-settings/services/";

/// The key of the town's place. Nobody sets it, so it lies outside of the settings and has no list of changes.
pub const PLACE_KEY: &str = "town-place";
/// The stored place follows the devices only if they are further away than this, metres. That shifts the sun by a minute
/// or two.
const PLACE_TOLERANCE_M: f64 = 20_000.0;

/// Maximum number of the town's own days and periods in its calendar.
pub const OWN_DAYS_MAX: usize = 200;

/// The year that is stored for a day that returns in each year.
const EACH_YEAR: i16 = 0;

/// The town's values for one kind of service, by the name of the setting.
pub type ServiceValues = BTreeMap<String, Value>;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct TownSettings {
    pub calendar: Calendar,
    /// By the name of the service's kind. A service whose values were all removed keeps an empty entry.
    pub services: BTreeMap<String, ServiceValues>,
    /// Where the town lies, for the sunrise and sunset of devices without a place. It is found from the other devices.
    pub place: Option<Point>,
}

/// A change that a person makes to the town's settings.
#[derive(Clone, Debug)]
pub enum TownChange {
    Service {
        kind: String,
        set: BTreeMap<String, message::Value>,
        clear: Vec<String>,
    },
    Calendar {
        /// `None` keeps the country, and `Some(None)` removes it.
        country: Option<Option<&'static Country>>,
        add: Vec<OwnDays>,
        remove: Vec<OwnDays>,
    },
}

impl TownSettings {
    /// Reads the town's settings among the documents of a meta group, and ignores the other documents.
    pub fn read(documents: &BTreeMap<String, Bytes>) -> Result<Self, DocumentError> {
        let mut town = Self::default();
        for (key, document) in documents {
            let damaged = |reason: String| DocumentError::Damaged { key: key.clone(), reason };
            if key == CALENDAR_KEY {
                town.calendar = decode_calendar(document).map_err(damaged)?;
            } else if key == PLACE_KEY {
                // A damaged place is found and stored again.
                town.place = message::Point::decode(&document[..]).ok().map(Point::from);
            } else if let Some(kind) = key.strip_prefix(SERVICE_PREFIX) {
                town.services.insert(kind.to_owned(), decode_service(document).map_err(damaged)?);
            }
        }
        Ok(town)
    }

    /// Returns the document that stores `found` as the town's place, or `None` if the stored place is close enough.
    pub fn changed_place(&self, found: Point) -> Option<Bytes> {
        if self.place.is_some_and(|stored| stored.distance_m(found) <= PLACE_TOLERANCE_M) {
            return None;
        }
        // A tenth of a degree is exact enough, and does not reveal the address of a device.
        let rounded = |degrees: f64| (degrees * 10.0).round() / 10.0;
        let place = Point::from_degrees(rounded(found.latitude()), rounded(found.longitude()))?;
        Some(message::Point::from(place).encode_to_vec().into())
    }

    /// The town's value of a setting of the services of `kind`.
    pub fn value(&self, kind: &str, setting: &str) -> Option<&Value> {
        self.services.get(kind)?.get(setting)
    }

    /// The value that the service `{district}/{service}` gets from the town unless its district has its own.
    ///
    /// The mode `automatic` is never inherited, since a person must first check a district's devices. A drill district
    /// inherits no mode at all, so that a drill still exercises a service that the town has switched off.
    pub fn inherited(&self, kind: &str, service: &str, setting: &str) -> Option<&Value> {
        let value = self.value(kind, setting)?;
        let is_withheld = setting == Mode::ATTRIBUTE
            && (Mode::named(Some(value.as_ref())) == Mode::Automatic || !service.counts_for_town());
        (!is_withheld).then_some(value)
    }

    /// Returns the key and the new content of the one document that `change` affects. `kind_named` finds a kind in the
    /// catalog. The error says what is wrong with the change.
    pub fn changed<'k>(
        &self,
        change: &TownChange,
        kind_named: impl FnOnce(&str) -> Option<&'k Kind>,
    ) -> Result<(String, Bytes), String> {
        match change {
            TownChange::Service { kind: name, set, clear } => {
                let kind = kind_named(name).filter(|kind| kind.class == Class::Service);
                let kind = kind.ok_or_else(|| format!("there is no service `{name}`: see `kvarter service check`"))?;
                Ok((format!("{SERVICE_PREFIX}{name}"), encode_service(&self.changed_values(kind, set, clear)?)))
            }
            TownChange::Calendar { country, add, remove } => {
                let mut own_days = self.calendar.own_days.clone();
                own_days.retain(|days| !remove.contains(days));
                own_days.extend(add);
                own_days.sort_by_key(|days| ends(*days));
                own_days.dedup();
                if own_days.len() > OWN_DAYS_MAX {
                    return Err(format!("a calendar has at most {OWN_DAYS_MAX} days and periods: remove past ones"));
                }
                let is_decided = country.is_some() || !self.calendar.is_empty();
                let country = country.unwrap_or(self.calendar.country);
                let calendar = Calendar { country, declines_country: is_decided && country.is_none(), own_days };
                Ok((CALENDAR_KEY.to_owned(), encode_calendar(&calendar)))
            }
        }
    }

    fn changed_values(
        &self,
        kind: &Kind,
        set: &BTreeMap<String, message::Value>,
        clear: &[String],
    ) -> Result<ServiceValues, String> {
        let setting = |name: &str| {
            let attribute = kind.attribute_named(name).filter(|attribute| attribute.writable);
            attribute.ok_or_else(|| format!("`{}` has no setting `{name}`: see `kvarter kind get {0}`", kind.name))
        };
        let mut values = self.services.get(&kind.name).cloned().unwrap_or_default();
        for name in clear {
            if set.contains_key(name) {
                return Err(format!("`{name}` is both set and cleared"));
            }
            // A stored value can be removed even if the kind no longer has its setting.
            if values.remove(name).is_none() {
                setting(name)?;
            }
        }
        for (name, value) in set {
            let attribute = setting(name)?;
            // The town's settings never expire, and erasure does not search them.
            if attribute.personal_days > 0 {
                return Err(format!("`{name}` is personal data, so it can only be set for a district"));
            }
            let value = attribute.accept(Some(value))?;
            attribute.check_periods(&value)?;
            values.insert(name.clone(), value);
        }
        Ok(values)
    }
}

fn encode_service(values: &ServiceValues) -> Bytes {
    let values = values.iter().map(|(name, value)| (name.clone(), value.to_message())).collect();
    message::TownServiceDocument { values }.encode_to_vec().into()
}

fn decode_service(document: &[u8]) -> Result<ServiceValues, String> {
    let document = message::TownServiceDocument::decode(document).map_err(|error| error.to_string())?;
    let mut values = ServiceValues::new();
    for (name, value) in document.values {
        let value = Value::from_message(&value).ok_or_else(|| format!("`{name}` has no value"))?;
        values.insert(name, value);
    }
    Ok(values)
}

/// The first and the last day, as they are stored.
fn ends(days: OwnDays) -> [CalendarDate; 2] {
    match days {
        OwnDays::Yearly(first, last) => [first, last].map(|(month, day)| (EACH_YEAR, month, day)),
        OwnDays::Dates(first, last) => [first, last],
    }
}

fn encode_calendar(calendar: &Calendar) -> Bytes {
    let number = |(year, month, day): CalendarDate| i32::from(year) * 10_000 + i32::from(month) * 100 + i32::from(day);
    let period = |days: &OwnDays| {
        let [first, last] = ends(*days).map(number);
        message::OwnDaysDocument { first, last }
    };
    let country = calendar.country.map_or("", |country| country.code).to_owned();
    let own_days = calendar.own_days.iter().map(period).collect();
    message::CalendarDocument { country, own_days, declines_country: calendar.declines_country }.encode_to_vec().into()
}

fn decode_calendar(document: &[u8]) -> Result<Calendar, String> {
    let document = message::CalendarDocument::decode(document).map_err(|error| error.to_string())?;
    let mut calendar =
        Calendar { declines_country: document.declines_country, ..Calendar::of_country(&document.country) };
    for period in document.own_days {
        let (first, last) = decode_date(period.first).zip(decode_date(period.last)).ok_or("a date is out of range")?;
        calendar.own_days.push(match (first, last) {
            ((EACH_YEAR, first_month, first_day), (_, last_month, last_day)) => {
                OwnDays::Yearly((first_month, first_day), (last_month, last_day))
            }
            _ => OwnDays::Dates(first, last),
        });
    }
    Ok(calendar)
}

fn decode_date(number: i32) -> Option<CalendarDate> {
    let year = i16::try_from(number / 10_000).ok()?;
    let month = i8::try_from(number / 100 % 100).ok()?;
    let day = i8::try_from(number % 100).ok()?;
    Some((year, month, day))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Catalog;

    fn after(town: &TownSettings, change: &TownChange) -> Result<TownSettings, String> {
        let catalog = Catalog::built_in();
        let document = town.changed(change, |name| catalog.current(name).map(AsRef::as_ref))?;
        Ok(TownSettings::read(&BTreeMap::from([document])).unwrap())
    }

    fn setting(kind: &str, name: &str, value: &Value) -> TownChange {
        let set = BTreeMap::from([(name.to_owned(), value.to_message())]);
        TownChange::Service { kind: kind.to_owned(), set, clear: Vec::new() }
    }

    #[test]
    fn a_town_that_has_chosen_no_country_never_gets_that_of_its_time_zone() {
        let day = vec![OwnDays::Yearly((12, 24), (12, 24))];
        let mut town = TownSettings::default();
        for change in [
            TownChange::Calendar { country: Some(None), add: Vec::new(), remove: Vec::new() },
            TownChange::Calendar { country: None, add: day.clone(), remove: Vec::new() },
            TownChange::Calendar { country: None, add: Vec::new(), remove: day },
        ] {
            town = after(&town, &change).unwrap();
            assert_eq!(town.calendar.or_of_time_zone(Some("Europe/Copenhagen")).country, None);
        }
    }

    #[test]
    fn the_calendar_is_stored_in_order_and_without_repeats() {
        let christmas = OwnDays::Yearly((12, 24), (1, 2));
        let jubilee = OwnDays::Dates((2027, 6, 7), (2027, 6, 8));
        let sweden = Country::with_code("SE");
        let add = vec![jubilee, christmas, jubilee];
        let first = TownChange::Calendar { country: Some(sweden), add, remove: Vec::new() };
        let town = after(&TownSettings::default(), &first).unwrap();
        assert_eq!(town.calendar, Calendar { own_days: vec![christmas, jubilee], ..Calendar::of_country("SE") });

        let second = TownChange::Calendar { country: None, add: Vec::new(), remove: vec![christmas] };
        assert_eq!(
            after(&town, &second).unwrap().calendar,
            Calendar { own_days: vec![jubilee], ..Calendar::of_country("SE") }
        );
    }

    #[test]
    fn the_place_is_stored_roughly_and_only_when_it_has_moved() {
        let place = |latitude, longitude| Point::from_degrees(latitude, longitude).unwrap();
        let document = TownSettings::default().changed_place(place(56.162, 10.211)).unwrap();
        let town = TownSettings::read(&BTreeMap::from([(PLACE_KEY.to_owned(), document)])).unwrap();
        assert_eq!(town.place, Some(place(56.2, 10.2)));
        assert_eq!(town.changed_place(place(56.13, 10.15)), None);
        assert!(town.changed_place(place(55.68, 12.57)).is_some());
    }

    #[test]
    fn only_a_valid_setting_of_a_service_is_stored() {
        let town = TownSettings::default();
        let stored = after(&town, &setting("buildings", "co2Max", &Value::Number(900.0))).unwrap();
        assert_eq!(stored.inherited("buildings", "south/buildings", "co2Max"), Some(&Value::Number(900.0)));
        for (kind, name, cause) in [
            ("buildings", "co2Max", "out of range"),
            ("buildings", "gain", "has no setting"),
            ("luminaire", "dimmingLevel", "there is no service"),
        ] {
            let refusal = after(&town, &setting(kind, name, &Value::Number(5.0))).unwrap_err();
            assert!(refusal.contains(cause), "{refusal}");
        }
    }

    #[test]
    fn no_district_inherits_automatic_and_a_drill_inherits_no_mode() {
        let inherits = |mode: Mode, service: &str| {
            let change = setting("lighting", Mode::ATTRIBUTE, &Value::Text(mode.name().into()));
            after(&TownSettings::default(), &change).unwrap().inherited("lighting", service, Mode::ATTRIBUTE).is_some()
        };
        assert!(inherits(Mode::Off, "quay/lighting"));
        assert!(!inherits(Mode::Automatic, "quay/lighting"));
        assert!(!inherits(Mode::Off, "drill-1/lighting"));
    }
}
