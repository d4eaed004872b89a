//! The inputs of the service `leaks` that a twin can do without, because a network can be described in several ways.
//!
//! The kind cannot declare them as an `alternative`, since a twin with neither would then keep the service from being
//! ready.

use kvarter_control::kinds::{water_gauge as gauge, water_pipe as pipe};

/// Whether a twin needs no value for the input `attribute`. `has` says whether the twin has another input.
pub(super) fn can_do_without(attribute: &str, has: impl Fn(&str) -> bool) -> bool {
    let substitutes = [
        (gauge::NODE_ID.key.name, gauge::NODE.key.name),
        (pipe::START_NODE_ID.key.name, pipe::START_NODE.key.name),
        (pipe::END_NODE_ID.key.name, pipe::END_NODE.key.name),
        (pipe::LENGTH.key.name, pipe::HEAD_LOSS.key.name),
        (pipe::DIAMETER.key.name, pipe::HEAD_LOSS.key.name),
        (pipe::ROUGHNESS.key.name, pipe::HEAD_LOSS.key.name),
    ];
    // If a twin has neither an input nor its substitute, the check asks only for the input.
    let is_substitute = substitutes.iter().any(|(_, substitute)| *substitute == attribute);
    let is_replaced = substitutes.iter().any(|(input, substitute)| *input == attribute && has(substitute));
    let is_for_special_pipes = [pipe::VALVE.key.name, pipe::CLOSED.key.name].contains(&attribute);
    is_substitute || is_replaced || is_for_special_pipes
}
