//! What the kinds of earlier releases had, so that a cluster's stored kinds can be renewed.

mod released_kinds;
mod safe_defaults;

pub(crate) use released_kinds::is_of_first_release;
pub use safe_defaults::former_defaults;
