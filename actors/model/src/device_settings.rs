//! The settings that a device of any kind may have. Start at [`DEVICE_SETTINGS`].
//!
//! Registrations, lists and their undoing, exports, the command line and the page's forms iterate over that table, so
//! a new setting is one row and its texts. What a setting does is deliberately not here: see [`crate::interval`].

mod values;

pub use self::values::DeviceSettings;
use crate::interval::SET_MAX_S;
use crate::message::{Value, value::Kind as Content};
use crate::{Class, Kind};

/// A row of [`DEVICE_SETTINGS`].
#[derive(Debug)]
pub struct DeviceSetting {
    /// The key of the setting in maps and in records of imported lists, and its heading in exports. It never changes.
    pub name: &'static str,
    /// What precedes the words of its name in a sentence, or `None` if they are a plural.
    pub article: Option<&'static str>,
    pub format: SettingFormat,
    pub storage: SettingStorage,
    /// The headings of its column in a list by preference, with only small letters and digits. The first is its name.
    pub headings: &'static [&'static str],
    /// The option of the setting on the command line, without the dashes.
    pub option: &'static str,
    pub help: &'static str,
    /// The id of the text on the page's button that opens its form. Its title is `page-import-field-{name}`.
    pub button_text: &'static str,
    /// The id of the text beside the form's input.
    pub input_text: &'static str,
}

/// The values that a setting takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingFormat {
    /// An integer from 1 to [`SET_MAX_S`], which people type with a unit, as in the `examples`.
    Seconds {
        examples: &'static str,
    },
    Integer {
        min: u32,
        max: u32,
    },
    /// A text that `kvarter_schedule::SilentHours` checks and normalises.
    Hours,
}

/// Where messages have a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingStorage {
    /// In the field of this name. Only the settings of release 0.3.0 have one.
    Field(&'static str),
    /// In the map `settings`, from this cluster version on. Older nodes would drop it.
    Map { since: u32 },
}

const EXPECTED_INTERVAL: &str = "expected_interval";
const EXPECTED_DELAY: &str = "expected_delay";
const SILENT_HOURS: &str = "silent_hours";

/// All settings, in the order in which they are checked and shown.
pub const DEVICE_SETTINGS: &[DeviceSetting] = &[
    DeviceSetting {
        name: EXPECTED_INTERVAL,
        article: Some("an"),
        format: SettingFormat::Seconds { examples: "15m or 1h" },
        storage: SettingStorage::Field("expected_interval_s"),
        // A column `interval` may as well be about emptying or maintenance.
        headings: &["expectedinterval", "reportinginterval", "forventetinterval", "sendeinterval"],
        option: "expected-interval",
        help: "How often the device reports, e.g. 1h; `auto`: as learnt from its readings",
        button_text: "page-device-interval-adjust",
        input_text: "page-device-interval-time",
    },
    DeviceSetting {
        name: EXPECTED_DELAY,
        article: Some("an"),
        format: SettingFormat::Seconds { examples: "6h or 2d" },
        storage: SettingStorage::Field("expected_delay_s"),
        headings: &["expecteddelay", "forventetforsinkelse"],
        option: "expected-delay",
        help: "How old the device's readings may be when they arrive, e.g. 2d; `auto`: as its connector states",
        button_text: "page-device-delay-adjust",
        input_text: "page-device-delay-time",
    },
    DeviceSetting {
        name: SILENT_HOURS,
        article: None,
        format: SettingFormat::Hours,
        storage: SettingStorage::Field("silent_hours"),
        headings: &["silenthours", "tavsetimer"],
        option: "silent-hours",
        help: "Hours in which the device may send nothing, e.g. 17:00..08:00 or 'sunset..sunrise, sat..sun'; `auto`: \
               only the night of a solar plant; `never`: not even that",
        button_text: "page-device-silent-hours-adjust",
        input_text: "page-device-silent-hours-input",
    },
];

impl DeviceSetting {
    pub fn named(name: &str) -> Option<&'static Self> {
        DEVICE_SETTINGS.iter().find(|setting| setting.name == name)
    }

    /// Such as `expected interval`.
    pub fn words(&self) -> String {
        self.name.replace('_', " ")
    }

    /// Such as `an expected interval`.
    pub fn phrase(&self) -> String {
        self.article.map_or_else(|| self.words(), |article| format!("{article} {}", self.words()))
    }

    /// Checks a value that a caller sets for a twin of `kind`, apart from the grammar of hours. An empty value, which
    /// removes the setting, always passes.
    pub fn check(&self, value: &Value, kind: &Kind) -> Result<(), String> {
        let Some(content) = &value.kind else { return Ok(()) };
        let words = self.words();
        match (self.format, content) {
            (SettingFormat::Seconds { .. }, Content::Integer(seconds)) if *seconds > SET_MAX_S.into() => {
                return Err(format!("the {words} of {seconds} s is above 31 days"));
            }
            (SettingFormat::Seconds { .. }, Content::Integer(1..)) | (SettingFormat::Hours, Content::Text(_)) => {}
            (SettingFormat::Integer { min, max }, Content::Integer(integer))
                if (min.into()..=max.into()).contains(integer) => {}
            (format, _) => return Err(format!("the {words} must be {}", format.expected())),
        }
        if kind.class != Class::Device {
            return Err(format!("only devices have {}, and a `{}` is none", self.phrase(), kind.name));
        }
        Ok(())
    }
}

impl SettingFormat {
    /// Describes the valid values of a message.
    pub fn expected(self) -> String {
        match self {
            Self::Seconds { .. } => "a whole number of seconds from 1".to_owned(),
            Self::Integer { min, max } => format!("a whole number from {min} to {max}"),
            Self::Hours => "a text".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Catalog;

    const FLOOR: DeviceSetting = DeviceSetting {
        name: "floor",
        article: Some("a"),
        format: SettingFormat::Integer { min: 0, max: 9 },
        storage: SettingStorage::Map { since: 99 },
        ..DEVICE_SETTINGS[0]
    };

    fn integer(integer: i64) -> Value {
        Value { kind: Some(Content::Integer(integer)) }
    }

    #[test]
    fn each_setting_keeps_its_own_value_and_its_removal() {
        for setting in DEVICE_SETTINGS.iter().chain([&FLOOR]) {
            assert!(setting.name == FLOOR.name || setting.headings[0] == setting.name.replace('_', ""));
            let hours = Value { kind: Some(Content::Text("sun".to_owned())) };
            let value = if setting.format == SettingFormat::Hours { hours } else { integer(7) };
            let mut settings = DeviceSettings::default();
            for value in [value, Value::default()] {
                settings.set(setting, Some(value.clone()));
                assert_eq!(settings.value(setting), Some(value));
                assert!(settings.iter().all(|(other, _)| other.name == setting.name));
                assert_eq!(settings.others.is_empty(), matches!(setting.storage, SettingStorage::Field(_)));
            }
            settings.set(setting, None);
            assert_eq!(settings, DeviceSettings::default());
        }
    }

    #[test]
    fn a_value_must_fit_the_format_and_belong_to_a_device() {
        let catalog = Catalog::built_in();
        let check = |value, kind| FLOOR.check(&value, catalog.kind(kind).unwrap());
        assert_eq!(check(integer(0), "noise"), Ok(()));
        assert_eq!(check(Value::default(), "work_order"), Ok(()));
        for wrong in [integer(-1), integer(10), Value { kind: Some(Content::Boolean(true)) }] {
            assert_eq!(check(wrong, "noise").unwrap_err(), "the floor must be a whole number from 0 to 9");
        }
        let of_record = check(integer(1), "work_order").unwrap_err();
        assert_eq!(of_record, "only devices have a floor, and a `work_order` is none");
    }
}
