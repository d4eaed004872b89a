//! The rules for records: twins that stand for incidents, trials, orders and the like, instead of for devices.
pub(crate) mod charging_records;
pub(crate) mod discarded;
pub(crate) mod rules;
pub(crate) mod trials;
