//! Reads and converts what earlier releases have stored.

pub(crate) mod access_policy;
pub(crate) mod history_rows;
pub(crate) mod summary_policy;
