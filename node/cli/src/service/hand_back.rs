//! The devices that a service steers and cannot return to their local control.

use std::collections::BTreeSet;

use kvarter_api::v1::{HandBack, Twin};
use kvarter_control::{Input, Twins as _, first_of};

use super::snapshot::Snapshot;
use crate::kind::after_hold;

const NAMES_MAX: usize = 5;

/// The devices of the instance `service` that have no safe state, and whose gateway cannot tell them of a release.
pub(super) fn impossible(service: &str, inputs: &[Input], snapshot: &Snapshot<'_>) -> Vec<String> {
    let kinds: BTreeSet<&str> = inputs.iter().map(|input| input.kind.as_str()).collect();
    let mut names = Vec::new();
    for kind in kinds.into_iter().filter_map(|kind| snapshot.kinds.named(kind)) {
        let is_steered = |twin: &Twin, attribute: &str| {
            let is_followed =
                |input: &Input| input.kind == kind.name && input.attribute == attribute && input.follows_within_s > 0;
            let mut held = twin.desired.iter().chain(&twin.outranked);
            inputs.iter().any(is_followed) || held.any(|held| held.attribute == attribute && held.holder == service)
        };
        for id in snapshot.of_kind(&kind.name) {
            let twin = snapshot.twin(id);
            let mut local = after_hold::steered(kind).filter(|it| after_hold::safe_state(kind, &it.name).is_none());
            let is_impossible = twin.connectivity.is_some_and(|it| it.hand_back() == HandBack::Impossible);
            if is_impossible && local.any(|attribute| is_steered(twin, &attribute.name)) {
                names.push(snapshot.identity(id).name.to_owned());
            }
        }
    }
    names
}

/// `None`: there is no such device.
pub(super) fn warning<'a>(names: impl Iterator<Item = &'a String>) -> Option<String> {
    let names: Vec<&str> = names.map(String::as_str).collect();
    (!names.is_empty()).then(|| {
        format!(
            "cannot be handed back: {}. A device whose gateway has no release message keeps its last order when the \
             service lets go: give its mapping a `release`",
            first_of(&names, NAMES_MAX)
        )
    })
}
