//! The values of device settings, as people write them in lists and on the command line.

use kvarter_model::interval::SET_MAX_S;
use kvarter_model::message::{Value, value::Kind as Content};
use kvarter_model::{DeviceSetting, SettingFormat};
use kvarter_records::SilentHours;

/// Stands for the empty value, which removes a setting.
pub(super) const AUTO: &str = "auto";

/// Reads a value of `setting`, and returns it as it is stored.
pub fn parse_setting(setting: &DeviceSetting, text: &str) -> Result<Value, String> {
    let typed = text.trim().to_lowercase();
    if typed == AUTO {
        return Ok(Value::default());
    }
    let (integer, range, expected) = match setting.format {
        SettingFormat::Hours => {
            let hours = SilentHours::normalise(text)?;
            return Ok(Value { kind: (!hours.is_empty()).then_some(Content::Text(hours)) });
        }
        SettingFormat::Seconds { examples } => {
            let whole = kvarter_kit::parse_duration(&typed).ok().filter(|time| time.subsec_nanos() == 0);
            let seconds = whole.and_then(|time| u32::try_from(time.as_secs()).ok());
            (seconds, 1..=SET_MAX_S, format!("a time from 1s to 31d, such as {examples}"))
        }
        SettingFormat::Integer { min, max } => (typed.parse().ok(), min..=max, setting.format.expected()),
    };
    let noun = setting.name.rsplit('_').next().unwrap_or_default();
    let integer = integer.filter(|integer| range.contains(integer));
    let integer = integer.ok_or_else(|| format!("`{text}` is no {noun}: write {expected}, or `{AUTO}`"))?;
    Ok(Value { kind: Some(Content::Integer(integer.into())) })
}

/// The reverse of [`parse_setting`].
pub fn show_setting(setting: &DeviceSetting, value: &Value) -> String {
    match (setting.format, &value.kind) {
        (SettingFormat::Seconds { .. }, Some(Content::Integer(seconds))) => {
            super::interval(u32::try_from(*seconds).unwrap_or(u32::MAX))
        }
        (_, Some(Content::Integer(integer))) => integer.to_string(),
        (_, Some(Content::Text(text))) => text.clone(),
        _ => AUTO.to_owned(),
    }
}
