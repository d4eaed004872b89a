//! Alarm conditions for plants that more than one gateway may steer.

use kvarter_control::kinds::alarm::text;

use crate::kind::Kind;
use crate::message::Condition;
use crate::twins::state::{Stream, TwinRef};

pub(super) const RULE: &str = "connector_conflict";

/// Delay before the alarm, since a connector and its successor may run side by side for a moment.
const LASTING_S: u32 = 30;

/// Returns the alarm condition for a device whose orders go to the same place as those of another connector's device,
/// or that cannot be bound because several gateways serve it.
pub(super) fn conflict(kind: &Kind, twin: TwinRef<'_>) -> Option<Condition> {
    let text = match twin.binding() {
        Some(binding) => {
            let rival = binding.rival.as_ref()?;
            text::same_point(&binding.connector, &rival.connector, &rival.device)
        }
        None if may_conflict(twin) && kind.is_steerable() => {
            let streams = || twin.open_sessions().map(|(_, stream)| stream);
            let connector = streams().find(|stream| stream.is_connector)?;
            let other = streams().find(|it| it.gateway != connector.gateway || it.client != connector.client)?;
            text::several_gateways(name_of(connector), name_of(other))
        }
        None => return None,
    };
    Some(Condition { lasting_s: LASTING_S, ..Condition::of_twin(RULE, "high", twin, &text) })
}

/// Whether [`conflict`] can find something without a change of the twin.
pub(super) fn may_conflict(twin: TwinRef<'_>) -> bool {
    twin.binding().map_or(twin.twin.sessions().len() > 1, |binding| binding.rival.is_some())
}

fn name_of(stream: &Stream) -> &str {
    if stream.is_connector { &stream.gateway } else { &stream.client }
}
