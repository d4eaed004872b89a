//! The documents that a town prints or files: the monthly [`report`], the result of a [`trial`], and the [`report`] of
//! an incident.
//!
//! Each is read through the public API, and returned as HTML or CSV. Their commands are in `node/cli`.

pub mod district_titles;
pub mod incident_report;
pub mod report;
pub mod trial;
