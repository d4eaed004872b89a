//! Converts the ids of other systems to parts of names, in the same way for lists and for connectors.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::name::last_part;

/// The label that keeps the original id of a device whose name differs from it.
pub const ID_LABEL: &str = "id";
/// The label that chooses the name under which connectors serve a moved device: a short name, or only its district.
pub const KNOWN_AS_LABEL: &str = "known_as";

/// The label with the DevEUI of a device that is named otherwise.
pub const DEV_EUI_LABEL: &str = "dev_eui";
/// The label that gives a device its address at an OPC UA or BACnet connector, unless a person has stated one.
pub const TAG_LABEL: &str = "tag";

/// A connector asks for exchanged sensors when its last answer is this old. An exchange waits that long before it answers,
/// and so does a change of a connected device's address.
pub const SENSOR_CHECK_PERIOD: Duration = Duration::from_secs(2);

/// Maximum length of a part of a name.
pub const NAME_PART_BYTES_MAX: usize = 63;

/// `urn:ngsi-ld:Streetlight:9` becomes `urn-ngsi-ld-streetlight-9`.
pub fn name_part(text: &str) -> String {
    let mut part = String::new();
    for character in text.chars() {
        match ascii_letters(character) {
            Some(letters) => part += &letters,
            None if !part.is_empty() && !part.ends_with('-') => part.push('-'),
            None => {}
        }
    }
    part.truncate(NAME_PART_BYTES_MAX);
    part.trim_end_matches('-').to_owned()
}

/// The 16 hexadecimal digits of an EUI, in lower case. Lists write it with colons, and The Things Stack after `eui-`.
pub fn eui(id: &str) -> Option<String> {
    let mut digits = id.strip_prefix("eui-").unwrap_or(id).to_ascii_lowercase();
    digits.retain(|character| !matches!(character, ':' | '-' | ' '));
    (digits.len() == 16 && digits.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(digits)
}

/// The form in which the ids of sensors are compared.
pub fn sensor_key(id: &str) -> String {
    eui(id).unwrap_or_else(|| name_part(id))
}

/// A hash that is the same for all spellings of an id. A shard computes it for each device, so it allocates nothing for
/// a usual id.
pub fn address_hash(id: &str) -> u64 {
    const FNV_OFFSET: u64 = 0xcbf2_9ce4_8422_2325;
    const FNV_PRIME: u64 = 0x0100_0000_01b3;
    let is_plain = id.is_ascii() && id.len() <= NAME_PART_BYTES_MAX;
    let plain = if is_plain { Cow::Borrowed(id) } else { Cow::Owned(name_part(id)) };
    let letters = plain.bytes().filter(u8::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase());
    let prefix_length = if letters.clone().take(3).eq(*b"eui") { 3 } else { 0 };
    letters.skip(prefix_length).fold(FNV_OFFSET, |hash, letter| (hash ^ u64::from(letter)).wrapping_mul(FNV_PRIME))
}

/// The id that a person has given a device's sensor: that of an `exchanged` sensor, or else the label with its DevEUI.
pub fn stated_sensor_id<'a>(exchanged: Option<&'a str>, labels: &'a BTreeMap<String, String>) -> Option<&'a str> {
    exchanged.filter(|id| !id.is_empty()).or_else(|| labels.get(DEV_EUI_LABEL).map(String::as_str))
}

/// The id under which a device's sensor reports: the [`stated_sensor_id`], or else the last part of the name that the
/// device had before any renaming.
pub fn sensor_id<'a>(exchanged: Option<&'a str>, labels: &'a BTreeMap<String, String>, first_name: &'a str) -> &'a str {
    stated_sensor_id(exchanged, labels).unwrap_or_else(|| last_part(first_name))
}

/// Lower-case letters and digits that replace `character`; `None` if it is no letter or digit.
pub fn ascii_letters(character: char) -> Option<String> {
    let small: String = character.to_lowercase().collect();
    let letters = match small.as_str() {
        "æ" | "ä" => "ae",
        "ø" | "ö" => "oe",
        "å" => "aa",
        "ü" => "ue",
        "ß" => "ss",
        "é" | "è" | "ê" => "e",
        "á" | "à" | "â" => "a",
        "ó" | "ò" | "ô" => "o",
        "ç" => "c",
        "ñ" => "n",
        _ => small.as_str(),
    };
    letters.bytes().all(|byte| byte.is_ascii_alphanumeric()).then(|| letters.to_owned())
}
