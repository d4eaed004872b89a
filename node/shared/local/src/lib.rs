//! A cluster whose nodes are processes on this machine: starts, finds, calls and stops them.
//!
//! `kvarter dev`, drills, measurements and tests use it. Start at [`LocalCluster`], the processes and the paths of
//! their files. [`Nodes::formed`] waits until the processes have formed a cluster.
//! Not here: the nodes' settings and certificates, which `kvarter dev` creates, and anything for integrators.
mod cluster;
mod formation;
mod process;

pub use cluster::{LocalCluster, LocalClusterError, NodeProcess};
pub use formation::{Missing, Nodes, NotFormed, connected};
pub use process::{Signal, signal, start_logged};
