//! Decodes the attribute `advice` of a service, such as `battery-0 powerSetpoint=8.1, quay/pump-1 start and 3 more`.
//!
//! Released programs read that text, so it stays the stored form. Nodes add the result to the twin for all others.

use kvarter_api::v1::{AdvisedChange, ServiceAdvice, Twin};
use kvarter_control::kinds::alarm::text;

const SEPARATOR: &str = ", ";

/// `None`: the twin is no service, or advises nothing.
pub fn advice_of(twin: &Twin) -> Option<ServiceAdvice> {
    twin.activity?;
    let stored = twin.value("advice")?.text()?;
    (!stored.is_empty()).then(|| decode(stored))
}

fn decode(stored: &str) -> ServiceAdvice {
    let (list, omitted_count) = split_count(stored).unwrap_or((stored, 0));
    let mut changes: Vec<AdvisedChange> = Vec::new();
    for part in list.split(SEPARATOR) {
        if let Some(change) = change(part) {
            changes.push(change);
        } else if let Some(value) = changes.last_mut().and_then(|last| last.value.as_mut()) {
            value.extend([SEPARATOR, part]);
        }
    }
    ServiceAdvice { changes, omitted_count }
}

fn split_count(stored: &str) -> Option<(&str, u32)> {
    let count: u32 = stored.rsplit(' ').find_map(|word| word.parse().ok())?;
    let list = stored.strip_suffix(&text::and_more("", count))?;
    Some((list.trim_end_matches(','), count))
}

fn change(part: &str) -> Option<AdvisedChange> {
    let (device, rest) = part.split_once(' ')?;
    let (name, value) = rest.split_once('=').map_or((rest, None), |(name, value)| (name, Some(value.to_owned())));
    let is_device = device.chars().all(|sign| matches!(sign, 'a'..='z' | '0'..='9' | '-' | '/'));
    let is_name = name.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_');
    // A command has its district, unlike two words of a text.
    let is_change = value.is_some() || device.contains('/');
    (is_device && is_name && is_change).then(|| AdvisedChange {
        device: device.to_owned(),
        name: name.to_owned(),
        value,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_has_values_with_commas_commands_and_a_count_of_the_rest() {
        let parts = ["battery-0 power=8.1", "2 text=Full, turn left", "quay/pump-1 start"];
        for omitted in [0, 12] {
            let advice = decode(&kvarter_control::listed(parts.into_iter().map(str::to_owned), parts.len() + omitted));
            let found: Vec<_> = advice.changes.iter().map(|it| (&*it.device, &*it.name, it.value.as_deref())).collect();
            let text = ("2", "text", Some("Full, turn left"));
            assert_eq!(found, [("battery-0", "power", Some("8.1")), text, ("quay/pump-1", "start", None)]);
            assert_eq!(advice.omitted_count as usize, omitted);
        }
    }
}
