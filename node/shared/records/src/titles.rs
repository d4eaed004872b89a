//! What people call twins, districts, values and times. Pure.

use std::collections::BTreeMap;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Kind, KindClass, Twin};
use kvarter_control::Kind as _;
use kvarter_control::kinds::Alarm;
use kvarter_conventions::{last_part, unit_symbol};
use kvarter_languages::{Language, text};
use kvarter_model::CITY;

use crate::catalog::Kinds;

/// The number of a record has at most so many digits. Longer ones are generated.
const RECORD_DIGITS_MAX: usize = 6;

#[derive(Clone, Copy)]
pub struct Titles<'a> {
    pub language: Language,
    pub kinds: &'a Kinds,
    /// `None` while the town's is not known.
    pub zone: Option<&'a TimeZone>,
    /// Those that were looked up, with `None` for one that was not found. A client that looks up none has no map.
    pub twins: Option<&'a BTreeMap<DeviceName, Option<Twin>>>,
}

impl<'a> Titles<'a> {
    /// `name` is `{district}/{device}`.
    pub fn find_twin(self, name: &str) -> Option<&'a Twin> {
        self.twins?.get(&DeviceName::from_short(name).ok()?)?.as_ref()
    }

    /// As `twinTitle` in `node/server/page/web/words.js`, but a street follows its own title. `None`: it is not known.
    pub fn twin(self, name: &str) -> Option<String> {
        let device = self.find_twin(name)?.device.as_ref()?;
        let street = device.labels.get("street").filter(|street| !street.is_empty());
        let at = |title: &str, place: &str| text!(self.language, "title-twin", title = title, place = place);
        if let Some(title) = device.title.as_ref().filter(|title| !title.is_empty()) {
            let street = street.filter(|street| !title.contains(street.as_str()));
            return Some(street.map_or_else(|| title.clone(), |street| at(title, street)));
        }
        let (district, id) = name.split_once('/')?;
        let kind = self.kinds.named(&device.kind)?;
        let title = self.kind(kind);
        let place = street.cloned().unwrap_or_else(|| self.district(district));
        let number = match kind.class() {
            KindClass::Service => return Some(at(&title, &self.district(district))),
            // As on its driver's phone.
            _ if kind.name == "fleet_vehicle" => return Some(in_words(id)),
            KindClass::Record => number_of_record(id),
            _ => number_of_device(id),
        };
        if let Some(number) = number {
            let prefix = prefix_of_device(&id[..id.len() - number.len()], kind);
            let numbered = text!(self.language, "title-numbered", kind = title, number = number);
            let title = if prefix.is_empty() { numbered } else { at(&numbered, &prefix) };
            return Some(at(&title, &place));
        }
        if kind.class() == KindClass::Record || in_words(id) == in_words(&kind.name) {
            return Some(at(&title, &place));
        }
        // A name without a number, such as `north-gate`, was chosen by a person.
        let chosen = at(&title, &in_words(id));
        Some(street.map(|street| at(&chosen, street)).unwrap_or(chosen))
    }

    pub fn district(self, district: &str) -> String {
        if district == CITY {
            return text!(self.language, "title-all-districts");
        }
        let twin = self.find_twin(&format!("{district}/district"));
        twin.and_then(|twin| twin.device.as_ref()?.title.clone()).unwrap_or_else(|| in_words(district))
    }

    pub(crate) fn kind(self, kind: &Kind) -> String {
        self.language.translated(&kind.title).map_or_else(|| in_words(&kind.name), str::to_owned)
    }

    /// The title of an alarm's rule. `kind` is that of its source.
    pub fn alarm_rule(self, kind: Option<&Kind>, rule: &str) -> String {
        let mut kinds = kind.into_iter().chain(self.kinds.named(Alarm::NAME));
        let title = kinds.find_map(|kind| self.language.translated(&kind.alarm_titles.get(rule)?.title));
        title.map_or_else(|| in_words(rule), str::to_owned)
    }

    /// A number with its unit, or the title of an enum's value.
    pub fn value(self, kind: Option<&Kind>, attribute: &str, value: &str) -> String {
        let attribute = kind.and_then(|kind| kind.attributes.iter().find(|known| known.name == attribute));
        if let Some(title) = attribute.and_then(|it| self.language.translated(&it.value_titles.get(value)?.title)) {
            return title.to_owned();
        }
        if matches!(value, "true" | "false") {
            return text!(self.language, "title-boolean", value = value);
        }
        let Ok(number) = value.parse::<f64>() else { return value.to_owned() };
        let unit = attribute.map_or("", |attribute| unit_symbol(&attribute.unit));
        text!(self.language, "title-quantity", number = number, unit = unit).trim().to_owned()
    }

    /// In the town's time zone, or marked as UTC while that is not known.
    pub fn time(self, seconds: i64) -> String {
        let zone = self.zone.cloned().unwrap_or(TimeZone::UTC);
        let local = zone.to_datetime(Timestamp::from_second(seconds).unwrap_or_default());
        let date = self.language.date(local.date());
        let time = self.language.time(local.time());
        if zone == TimeZone::UTC {
            text!(self.language, "title-time-utc", date = date, time = time)
        } else {
            text!(self.language, "title-time", date = date, time = time)
        }
    }
}

/// `depot/truck-1` becomes `Truck 1`, and `ev_charger` becomes `Ev charger`.
pub fn in_words(name: &str) -> String {
    let mut words = last_part(name).replace(['-', '_'], " ");
    if let Some(first) = words.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    words
}

/// `12` of `lamp-12`, `L5` of `l5`, and `B-4-07` of `pole-b-4-07`.
fn number_of_device(id: &str) -> Option<String> {
    let is_word = |part: &&str| part.len() > 1 && part.bytes().all(|byte| byte.is_ascii_lowercase());
    let parts: Vec<&str> = id.split('-').collect();
    let number = parts.rsplit(is_word).next()?.join("-");
    number.contains(|sign: char| sign.is_ascii_digit()).then(|| number.to_uppercase())
}

/// `North` of `north-lamp-`, which tells merged devices apart. The last word and those of the kind say only what it is.
fn prefix_of_device(before_number: &str, kind: &Kind) -> String {
    if kind.class() == KindClass::Record {
        return String::new();
    }
    let mut words: Vec<&str> = before_number.split_terminator('-').collect();
    words.pop();
    words.retain(|word| !kind.name.split('_').any(|own| own == *word));
    in_words(&words.join("-"))
}

fn number_of_record(id: &str) -> Option<String> {
    let (_, number) = id.rsplit_once('-')?;
    let is_number = number.len() <= RECORD_DIGITS_MAX && number.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| number.to_owned())
}
