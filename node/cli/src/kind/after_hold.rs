//! What the devices of a kind get when a hold ends: a safe state, or their local control.

use std::time::Duration;

use kvarter_api::v1::{Attribute, Kind, KindClass};
use kvarter_import::value;
pub(crate) use kvarter_records::catalog::{safe_state, steered};

use crate::duration::HoldTime;

/// `None`: the kind cannot be steered.
pub(super) fn text(kind: &Kind) -> Option<String> {
    let after = HoldTime::For(Duration::from_secs(kind.safe_after_s.into()));
    let line = |attribute: &Attribute| match safe_state(kind, &attribute.name) {
        Some(safe) => {
            format!("\n  {} keeps its value {after}, then gets {}", attribute.name, value::display(Some(safe)))
        }
        None => format!("\n  {} returns to the device's local control", attribute.name),
    };
    let lines: String = steered(kind).map(line).collect();
    (!lines.is_empty()).then(|| format!("when the last hold ends:{lines}"))
}

/// One for each safe state that would never be sent. That of a property is its default.
pub(super) fn warnings(kind: &Kind) -> Vec<String> {
    let attributes = kind.attributes.iter().filter(|it| kind.safe_state.contains_key(&it.name) && !it.property);
    let warning = |attribute: &Attribute| {
        let remedy = match (attribute.writable, kind.safe_after_s) {
            (false, _) => "the attribute is not `writable`",
            (true, 0) => "set `safe_after_s` to 1 or more, or else the device returns to its local control",
            (true, _) => return None,
        };
        Some(format!("the safe state of `{}` is never sent: {remedy}", attribute.name))
    };
    attributes.filter(|_| kind.class() == KindClass::Device).filter_map(warning).collect()
}

#[cfg(test)]
mod tests {
    use kvarter_records::conversion::kind_to_public;

    use super::*;

    fn fountain(rest: &str) -> Kind {
        let attributes =
            "[{number: 1, name: jet, type: number, writable: true}, {number: 2, name: level, type: number}]";
        let text = format!("{{name: fountain, description: d, source: s, attributes: {attributes}, {rest}}}");
        kind_to_public(&kvarter_model::Kind::from_yaml(&text).unwrap())
    }

    #[test]
    fn a_safe_state_that_would_never_be_sent_is_warned_of() {
        let without_time = fountain("safe_state: {jet: 0}");
        assert!(warnings(&without_time)[0].starts_with("the safe state of `jet` is never sent: set `safe_after_s`"));
        assert!(text(&without_time).unwrap().ends_with("jet returns to the device's local control"));
        let measured = fountain("safe_state: {jet: 0, level: 1}, safe_after_s: 1");
        assert_eq!(warnings(&measured), ["the safe state of `level` is never sent: the attribute is not `writable`"]);
    }

    #[test]
    fn no_built_in_kind_has_a_safe_state_that_is_never_sent() {
        for kind in kvarter_model::Catalog::built_in().kinds() {
            assert_eq!(warnings(&kind_to_public(kind)), [""; 0], "{}", kind.name);
        }
    }
}
