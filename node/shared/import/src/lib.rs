//! Brings a town's files into the cluster: lists of devices, streets, water networks, timetables and old readings.
//!
//! Each format has a module that reads and checks the whole file. [`plan`] compares its twins with the cluster, and only
//! then changes anything. It knows the cluster by its public API alone.

pub mod assets;
pub mod devices;
pub mod epanet;
pub mod inp;
pub mod plan;
pub mod readings;
pub mod remark;
pub mod reports;
pub mod sheet;
pub mod streets;
pub mod swmm;
pub mod timetable;
pub mod value;
