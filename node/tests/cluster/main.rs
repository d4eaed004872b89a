//! The whole cluster as real processes: three nodes with their own disks, certificates and ports, called through the
//! public API.
//!
//! Start at [`test_harness::ProcessCluster`], which starts and kills the processes. [`sensors::Sensors`] are the
//! devices, and [`feed`] reads back what they sent. The other modules are the scenarios. All waits are for conditions,
//! with one time limit for all.
#![expect(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]
mod access;
mod alarms;
mod backups;
mod buses;
mod calls;
mod causes;
mod client_clocks;
mod connectors;
mod cut_off;
mod dev;
mod device;
mod drain;
mod edge;
mod elsewhere;
mod examples;
mod feed;
mod formulas;
mod gap;
mod history;
mod identity;
mod imports;
mod incidents;
mod kinds;
mod lamps;
mod members;
mod metrics;
mod node_loss;
mod notifications;
mod old_readings;
mod personal_data;
mod properties;
mod queries;
mod released;
mod replay;
mod replay_inputs;
mod replay_page;
mod replicas;
mod restart;
mod routing;
mod schedules;
mod sensors;
mod services;
mod streets;
mod test_harness;
mod tours;
mod trace;
mod trials;
mod water;
