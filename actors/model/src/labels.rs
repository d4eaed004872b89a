//! Tells the labels that Kvarter's own programs read from those whose text may be about a person.
//!
//! Every reader of a twin sees its labels. So a list sets the others only from columns that somebody has named, the
//! audit log leaves out their values, and an erasure may remove them.

use kvarter_conventions::{DEV_EUI_LABEL, DRILL_LABEL, ID_LABEL, KNOWN_AS_LABEL, NOT_PERSONAL_LABEL, TAG_LABEL};

/// The label by which the page finds and orders the devices of a street.
pub const STREET_LABEL: &str = "street";

const OF_CONNECTORS: [&str; 8] =
    [ID_LABEL, DEV_EUI_LABEL, TAG_LABEL, KNOWN_AS_LABEL, "serial", "connector", "topic_device", "vehicle"];
const OF_SERVICES: [&str; 7] = [DRILL_LABEL, "upstream", "model", "road_type", "crossing", "timetable", "relearn"];

/// Parts of English and Danish headings whose columns identify a person.
const PERSON_WORDS: [&str; 15] = [
    "cpr",
    "person",
    "kunde",
    "customer",
    "forbruger",
    "beboer",
    "resident",
    "lejer",
    "borger",
    "citizen",
    "telefon",
    "tlf",
    "phone",
    "mobilnr",
    "mail",
];

/// Whether connectors, services or roles read the label `key`, whose value describes equipment.
pub fn is_technical(key: &str) -> bool {
    OF_CONNECTORS.contains(&key) || OF_SERVICES.contains(&key) || key == NOT_PERSONAL_LABEL
}

/// Whether the label `key` is known to say nothing about a person. The street of a household's meter does.
pub fn is_impersonal(key: &str, is_about_people: bool) -> bool {
    is_technical(key) || (key == STREET_LABEL && !is_about_people)
}

/// Whether a label's key, or a heading in lower case, suggests that its values identify a person.
pub fn suggests_person(name: &str) -> bool {
    PERSON_WORDS.iter().any(|word| name.contains(word))
}
