//! Converts what earlier releases have stored in a shard. Each conversion is needed for as long as logs, checkpoints and
//! backups of its release must open.
//!
//! Deliberately not here: old facts, which `twins::apply` applies, and old fields, which the decoders of pages read.

pub(crate) mod addresses;
pub(crate) mod first_release;
pub(crate) mod ids;
mod prices;
pub(crate) mod safe_defaults;
