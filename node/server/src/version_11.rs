//! Reads and converts what earlier releases have stored. No other module knows their formats.

pub(crate) mod history_rows;
pub(crate) mod summary_policy;
