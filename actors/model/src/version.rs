//! The cluster versions on which the form of a kind depends. The others are in `request.rs` of `actors`.

/// The first cluster version with records, lists and geometries, and in which names of retired twins are deleted.
pub const RECORDS_VERSION: u32 = 6;
/// The first cluster version in which every program translates kinds itself, needs no stored Danish, and reads tags such as `pt-BR`.
pub(crate) const TRANSLATIONS_VERSION: u32 = 10;
/// The first cluster version in which alarm rules may have `clear_after`.
pub(crate) const CLEAR_DELAY_VERSION: u32 = 9;
/// Readings can be uncertain, alarm rules can name that, and the inputs of external services are guarded.
pub const GUARDS_VERSION: u32 = 9;
/// The first cluster version in which every program checks the content of schedules, and the rights of their authors.
pub const SCHEDULES_VERSION: u32 = 10;
/// The first cluster version in which every program runs trials, and protects their records.
pub const TRIALS_VERSION: u32 = 10;
