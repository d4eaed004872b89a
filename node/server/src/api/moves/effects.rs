//! Collects the consequences (effects) of a device move that are shown to the user, and counts the devices that share
//! each one.

use std::collections::BTreeMap;

use kvarter_actors::{Kind, message};
use kvarter_api::v1::{DesiredValue, Effect, EffectType};
use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64;

use crate::api::conversion::twin;

/// Maximum number of affected devices that are listed by name for one consequence (effect) of a device move.
const NAMED_MAX: usize = 20;

#[derive(Default)]
pub(super) struct Effects {
    /// The consequences (effects) of a move that can apply to several devices at once, keyed by their fields `type`,
    /// `subject` and `detail`.
    shared: BTreeMap<(EffectType, String, String), Effect>,
    holds: Vec<Effect>,
}

impl Effects {
    pub(super) fn add(&mut self, of_type: EffectType, subject: &str, detail: &str, device: &str) -> &mut Effect {
        let entry = self.shared.entry((of_type, subject.to_owned(), detail.to_owned()));
        let effect = entry.or_insert_with(|| new_effect(of_type, subject, detail));
        count(effect, device);
        effect
    }

    pub(super) fn add_hold(&mut self, device: &str, kind: &Kind, hold: &message::DesiredAttribute) {
        let hold = twin::desired_to_public(hold.clone(), Some(kind));
        let mut effect = new_effect(EffectType::Hold, device, &hold.attribute);
        count(&mut effect, device);
        self.holds.push(Effect {
            kind: kind.name.clone(),
            hold_id: hold_id(device, &hold),
            hold: Some(hold),
            ..effect
        });
    }

    /// Returns all effects, with those that block the move first, and otherwise sorted by type.
    pub(super) fn into_sorted(self) -> Vec<Effect> {
        let mut all: Vec<_> = self.shared.into_values().chain(self.holds).collect();
        all.sort_by_key(|effect| (!effect.blocking, effect.r#type));
        all
    }
}

/// Computes the id by which a caller confirms that it has seen a hold (a desired value that somebody keeps in force on
/// a moving device). The id ignores the end time, so that renewing the hold does not invalidate the confirmation.
fn hold_id(device: &str, hold: &DesiredValue) -> String {
    let mut bytes = DesiredValue { until_time: None, ..hold.clone() }.encode_length_delimited_to_vec();
    bytes.extend_from_slice(device.as_bytes());
    format!("{:016x}", xxh3_64(&bytes))
}

fn new_effect(of_type: EffectType, subject: &str, detail: &str) -> Effect {
    use EffectType::{Forbidden, NameTaken, ReferenceBreaks, Refused, ScheduleTooWide};
    Effect {
        r#type: of_type.into(),
        subject: subject.to_owned(),
        detail: detail.to_owned(),
        blocking: matches!(of_type, NameTaken | Refused | Forbidden | ReferenceBreaks | ScheduleTooWide),
        ..Effect::default()
    }
}

fn count(effect: &mut Effect, device: &str) {
    if effect.devices.iter().any(|named| named == device) {
        return;
    }
    effect.device_count += 1;
    if effect.devices.len() < NAMED_MAX {
        effect.devices.push(device.to_owned());
    }
}
