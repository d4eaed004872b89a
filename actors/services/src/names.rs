//! The names of twins in a service's sentences.

use std::borrow::Borrow;

use kvarter_control::first_of;

/// Twins that a problem or a fallback names. It counts the others.
const NAMED_MAX: usize = 3;

pub(crate) fn first_few(names: &[impl Borrow<str>]) -> String {
    first_of(names, NAMED_MAX)
}
