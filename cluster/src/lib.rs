//! Replicated shards: Raft groups, placement, log and checkpoint stores, transport.
//!
//! Start at [`Cluster::start`]; an application also needs [`ShardHandle`] and the trait [`StateMachine`]. Deliberately
//! not here: cities, devices, actors and the public API.

mod backup;
mod calendar;
mod checkpoint;
mod clock;
mod cluster;
mod feed;
#[cfg(fuzzing)]
pub mod fuzzing;
mod health;
mod id;
mod log;
mod meta;
mod opaque;
mod page;
mod peer;
mod placement;
mod ports;
mod raft;
mod replica;
mod shard;
mod state;

/// Generated from `proto/kvarter/cluster/v1`.
#[allow(clippy::all, clippy::allow_attributes_without_reason, clippy::too_many_lines, reason = "generated code")]
#[allow(unreachable_pub, reason = "generated code")]
mod wire {
    tonic::include_proto!("kvarter.cluster.v1");
}

pub use backup::{Backup, LEFT_OUT, MetaBackup, backup_end, backup_file, backup_state, cut_backup};
pub use calendar::{Calendar, Jump};
pub use checkpoint::CheckpointError;
pub use cluster::{CallError, Cluster, ClusterConfig, DiskState, FOUNDERS, InitialNode, Pulse, StartError, Who};
pub use feed::{FeedEntry, FeedError, FeedReader};
pub use health::{BrokenLink, ClusterHealth, ShardHealth, SlowLink};
pub use id::{ClusterId, DiskId, LogIndex, NodeId, ShardId, Term};
pub use log::LogError;
pub use meta::{MetaError, MetaView, NodeRecord, Phase, ShardRecord, VERSION_MAX, VERSION_MIN};
pub use opaque::Opaque;
pub use page::{Page, PageContent, PageId, PageTable};
pub use peer::server::PeerHandler;
pub use peer::{PortTls, TlsIdentity, TlsRefused, is_certificate_of};
pub use placement::FailureDomain;
pub use ports::{
    Batch, ByteStream, Clock, Database, DatabaseError, Execution, Listing, MemoryNetwork, MemoryStorage, Ports, Random,
    SimulatedClock, SimulatedHost, Space, Storage, StorageOperation, StoredFile, Timestamp, Transport, Tree,
};
pub use shard::{Leadership, ProposeError, ReadError, ShardHandle};
pub use state::{DamagedBytes, StateMachine, View};

#[cfg(test)]
mod crash_tests;
#[cfg(test)]
mod store_tests;
