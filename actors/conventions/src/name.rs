//! Names: their valid forms and their parts.
//!
//! In the full form, used by the API, each part follows its collection: `districts/{district}/devices/{device}`. The
//! short form, used on the command line and in shards, has only the parts: `{district}/{device}`.

use std::fmt;
use std::str::FromStr;

const PART_BYTES_MAX: usize = 63;

/// Names that a device can have had before its present one. A query of history reads each of them.
pub const FORMER_NAMES_MAX: usize = 32;
/// Moves that are followed without reaching a twin. A device has fewer names, so only a circle exceeds it.
pub const HOPS_MAX: usize = 2 * FORMER_NAMES_MAX;

/// Why a text is not a name of the expected form.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MalformedName {
    #[error("`{name}` is not of the form `{form}`")]
    WrongForm { name: String, form: &'static str },
    #[error(
        "`{part}` in `{name}` must be 1 to 63 lowercase letters, digits and hyphens (write `-` instead of `_`), with \
         a letter or digit at both ends"
    )]
    WrongPart { name: String, part: String },
}

macro_rules! names {
    ($($type:ident is $form:literal of $collections:expr;)+) => {$(
        #[doc = concat!("`", $form, "`")]
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $type(String);

        impl $type {
            /// Parses the short form.
            pub fn from_short(short: &str) -> Result<Self, MalformedName> {
                Self::in_full(short).parse()
            }

            /// Parses a name that a user typed: short or full.
            pub fn from_typed(text: &str) -> Result<Self, MalformedName> {
                let is_short = text.split('/').count() == $collections.len();
                if is_short { Self::from_short(text) } else { text.parse() }
            }

            /// The full form of a short name, which is not checked.
            pub fn in_full(short: &str) -> String {
                in_full(short, &$collections)
            }

            /// The full name, as the API uses it.
            pub fn as_str(&self) -> &str {
                &self.0
            }

            /// The short form.
            pub fn short(&self) -> String {
                short(&self.0)
            }

            /// The district, which is the first part.
            pub fn district(&self) -> &str {
                district_of(&self.0).expect("a checked name has a district")
            }
        }

        impl FromStr for $type {
            type Err = MalformedName;

            fn from_str(name: &str) -> Result<Self, MalformedName> {
                check(name, $form, &$collections)?;
                Ok(Self(name.to_owned()))
            }
        }

        impl fmt::Display for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl From<$type> for String {
            fn from(name: $type) -> String {
                name.0
            }
        }
    )+};
}

names! {
    DistrictName is "districts/{district}" of ["districts"];
    DeviceName is "districts/{district}/devices/{device}" of ["districts", "devices"];
    CommandName is "districts/{district}/devices/{device}/commands/{id}" of ["districts", "devices", "commands"];
}

impl DistrictName {
    /// The district `district`, which matches `[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?`.
    pub fn new(district: &str) -> Result<Self, MalformedName> {
        Self::from_short(district)
    }
}

impl DeviceName {
    /// The device `device` in `district`. Both have the form of a district's name.
    pub fn new(district: &str, device: &str) -> Result<Self, MalformedName> {
        format!("districts/{district}/devices/{device}").parse()
    }
}

impl CommandName {
    /// The device of the command, and the command's id.
    pub fn parts(&self) -> (DeviceName, CommandId) {
        let (device, id) = self.0.rsplit_once("/commands/").expect("a checked name has a command");
        (DeviceName(device.to_owned()), CommandId(id.into()))
    }
}

/// A command's id and idempotency key: `[A-Za-z0-9-]{1,64}`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CommandId(Box<str>);

impl CommandId {
    pub const LENGTH_MAX: usize = 64;

    pub fn parse(text: &str) -> Option<Self> {
        let is_valid = (1..=Self::LENGTH_MAX).contains(&text.len())
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        is_valid.then(|| Self(text.into()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for CommandId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The district of a full name of any type; `None`: it has none, or means all districts.
pub fn district_of(name: &str) -> Option<&str> {
    name.strip_prefix("districts/")?.split('/').next().filter(|district| is_part(district))
}

/// The last part of a name, such as that of the device in `{district}/{device}`.
pub fn last_part(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or_default()
}

/// The district of a short name.
pub fn district_of_short(short: &str) -> &str {
    short.split_once('/').map_or(short, |(district, _)| district)
}

/// The short form of a full name of any type.
pub fn short(name: &str) -> String {
    name.split('/').skip(1).step_by(2).collect::<Vec<_>>().join("/")
}

/// The parts of `short`, each after its collection.
fn in_full(short: &str, collections: &[&str]) -> String {
    let mut name = String::with_capacity(short.len() + 32);
    for (&collection, part) in collections.iter().zip(short.splitn(collections.len(), '/')) {
        name.extend([if name.is_empty() { "" } else { "/" }, collection, "/", part]);
    }
    name
}

fn check(name: &str, form: &'static str, collections: &[&str]) -> Result<(), MalformedName> {
    let wrong_form = || MalformedName::WrongForm { name: name.to_owned(), form };
    let mut parts = name.split('/');
    for collection in collections {
        let part =
            parts.next().filter(|named| named == collection).and_then(|_| parts.next()).ok_or_else(wrong_form)?;
        match *collection {
            "commands" => _ = CommandId::parse(part).ok_or_else(wrong_form)?,
            _ if is_part(part) => {}
            _ => return Err(MalformedName::WrongPart { name: name.to_owned(), part: part.to_owned() }),
        }
    }
    if parts.next().is_none() { Ok(()) } else { Err(wrong_form()) }
}

fn is_part(part: &str) -> bool {
    let is_edge = |byte: &u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    let bytes = part.as_bytes();
    bytes.len() <= PART_BYTES_MAX
        && bytes.first().is_some_and(is_edge)
        && bytes.last().is_some_and(is_edge)
        && bytes.iter().all(|byte| is_edge(byte) || *byte == b'-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_keeps_its_parts_in_both_forms() {
        let name = DeviceName::new("aarhus-c", "lamp-17").unwrap();
        assert_eq!(name.as_str(), "districts/aarhus-c/devices/lamp-17");
        assert_eq!((name.district(), name.short().as_str()), ("aarhus-c", "aarhus-c/lamp-17"));
        assert_eq!(DeviceName::from_short("aarhus-c/lamp-17").unwrap(), name);
        let command: CommandName = format!("{name}/commands/Ab-1").parse().unwrap();
        assert_eq!((command.district(), command.short().as_str()), ("aarhus-c", "aarhus-c/lamp-17/Ab-1"));
        assert_eq!(command.parts(), (name, CommandId::parse("Ab-1").unwrap()));
    }

    #[test]
    fn a_name_is_typed_short_or_in_full() {
        let full = "districts/harbour/devices/lamp-1";
        assert_eq!(DeviceName::from_typed("harbour/lamp-1").unwrap().as_str(), full);
        assert_eq!(DeviceName::from_typed(full).unwrap().as_str(), full);
        assert_eq!(DistrictName::from_typed("harbour").unwrap().as_str(), "districts/harbour");
        assert_eq!(CommandName::from_typed("harbour/lamp-1/A-7").unwrap().as_str(), format!("{full}/commands/A-7"));
        for text in ["", "lamp-1", "harbour/Lamp", "a/b/c/d"] {
            assert!(DeviceName::from_typed(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_district_of_a_name_is_found() {
        for name in ["districts/c", "districts/c/devices/l", "districts/c/devices/l/commands/1"] {
            assert_eq!(district_of(name), Some("c"), "{name}");
            assert_eq!(district_of_short(&short(name)), "c", "{name}");
        }
        for name in ["", "c", "districts/", "districts/-", "devices/c"] {
            assert_eq!(district_of(name), None, "{name}");
        }
    }

    #[test]
    fn malformed_names_are_refused() {
        let long = "x".repeat(64);
        for part in ["", "A", "-a", "a-", "a/b", "-", "ø", "a_b", &long] {
            assert!(DistrictName::new(part).is_err(), "{part} was accepted");
            assert!(DeviceName::new("a", part).is_err(), "{part} was accepted");
            assert!(DeviceName::from_short(&format!("a/{part}")).is_err(), "{part} was accepted");
        }
        assert!("districts/a/devices/b/commands/".parse::<CommandName>().is_err());
        assert!("districts/a/devices/b/commands/a/b".parse::<CommandName>().is_err());
        assert!("districts/a/lamps/b".parse::<DeviceName>().is_err());
        assert!(DeviceName::from_short("a").is_err());
    }

    #[test]
    fn a_wrong_name_explains_what_is_wrong() {
        let error = "districts/a/devices/Lamp".parse::<DeviceName>().unwrap_err();
        assert_eq!(
            error.to_string(),
            "`Lamp` in `districts/a/devices/Lamp` must be 1 to 63 lowercase letters, digits and hyphens (write `-` \
             instead of `_`), with a letter or digit at both ends"
        );
        let error = "lamp".parse::<DeviceName>().unwrap_err();
        assert_eq!(error.to_string(), "`lamp` is not of the form `districts/{district}/devices/{device}`");
    }
}
