//! The twins of a shard, as pure code: `decide` turns requests into facts, `apply` turns facts into the `state`, and
//! `read` answers from it. Nothing here reads a clock or does I/O.
pub(crate) mod apply;
pub(crate) mod authorization;
pub(crate) mod availability;
pub(crate) mod criticality;
pub(crate) mod decide;
pub(crate) mod description;
pub(crate) mod doubts;
pub(crate) mod drills;
pub(crate) mod explainer;
pub(crate) mod external_inputs;
pub(crate) mod failure;
pub(crate) mod id;
pub(crate) mod identity;
pub(crate) mod priority;
pub(crate) mod read;
pub(crate) mod reading;
pub(crate) mod request;
pub(crate) mod setting;
pub(crate) mod state;
pub(crate) mod station;
