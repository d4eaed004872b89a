//! Checks whether the references among a twin's properties name twins of the right kinds, and which references a new
//! device inherits with its name.

use std::time::Duration;

use kvarter_api::v1::{Effect, EffectType, Kind, Value};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_conventions::one_of_kind;

/// A warning names this many inherited references and schedules, and counts the others.
const INHERITED_NAMED_MAX: usize = 10;

/// Where the references come from that are checked.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Spelling {
    /// The shard has yet to convert them to their stored form.
    Typed,
    /// Services follow them as they are, so a label `tank=Tower` does not lead to `tower`.
    Stored,
}

/// A sentence for each of `values` that is a reference to nothing, or to a twin of a wrong kind.
pub(super) async fn warnings<'a>(
    twin: &DeviceName,
    kind: &Kind,
    values: impl Iterator<Item = (&'a str, &'a Value)>,
    spelling: Spelling,
    client: &Client,
) -> Result<Vec<String>, ApiError> {
    let mut warnings = Vec::new();
    for (name, value) in values {
        let attribute = kind.attributes.iter().find(|attribute| attribute.name == name && attribute.property);
        let kinds = attribute.map(|attribute| &attribute.refers_to[..]).unwrap_or_default();
        let Some(text) = value.text().filter(|_| !kinds.is_empty()) else { continue };
        let is_followed = |target: &DeviceName| {
            spelling == Spelling::Typed || target.short() == kvarter_control::resolve(text, &twin.short())
        };
        let found = match DeviceName::from_reference(text, twin.district()).ok().filter(is_followed) {
            Some(target) => match client.twin(&target, Duration::ZERO).await {
                Err(error) if error.is_not_found() => None,
                answer => answer?.twin.and_then(|twin| twin.device),
            },
            None => None,
        };
        match found {
            Some(found) if kinds.iter().any(|kind| *kind == found.kind || kind == "any") => {}
            Some(found) => warnings.push(format!(
                "its {name} `{text}` is {}, not {}",
                one_of_kind(&found.kind),
                one_of_kind(&kinds.join(" or "))
            )),
            None => warnings.push(format!("its {name} `{text}` is not registered")),
        }
    }
    Ok(warnings)
}

/// Says what still names `device`, which was just registered under the name of an earlier device. The registration has
/// succeeded, so a failed lookup is only a warning too.
pub(super) async fn reuse_warning(device: &DeviceName, client: &Client) -> Option<String> {
    let consequence = match client.dependents(vec![device.to_string()]).await {
        Ok(dependents) => format!("these now refer to the new device: {}", list_inherited(&dependents)?),
        Err(error) => {
            format!("its references and schedules now apply to the new device, but cannot be listed: {error}")
        }
    };
    Some(format!("an earlier device had this name, and {consequence}"))
}

/// Lists those of a device's `dependents` that have its name, or returns `None` if there are none.
fn list_inherited(dependents: &[Effect]) -> Option<String> {
    let describe = |effect: &Effect| match effect.r#type() {
        EffectType::ReferenceLeft => Some(format!("the {} of {}", effect.detail, effect.subject)),
        EffectType::ScheduleKeepsName => Some(format!("schedule {}", effect.subject)),
        _ => None,
    };
    let mut inherited: Vec<_> = dependents.iter().filter_map(describe).collect();
    let unnamed = inherited.len().saturating_sub(INHERITED_NAMED_MAX);
    if unnamed > 0 {
        inherited.truncate(INHERITED_NAMED_MAX);
        inherited.push(format!("and {unnamed} more"));
    }
    (!inherited.is_empty()).then(|| inherited.join(", "))
}
