//! Kvarter's public API: the protos of package `kvarter.v1` with the code generated from them, and a client.
//!
//! - [`v1`]: messages, clients and servers, documented by the comments in `proto/`. Start there for what can be called,
//!   and for the errors ([`v1::ErrorReason`]).
//! - [`Client`]: calls with deadlines. It calls the leading node where it is known, retries on other nodes, repeats
//!   only what is safe to repeat, and distinguishes *not applied*, *perhaps applied* and *rejected* in [`ApiError`].
//! - [`Profile`]: the file that says how to reach a cluster, and as whom.
//! - [`Gateway`]: connects devices by name. It adds devices while it runs, reports with a future that resolves at the
//!   commit, and delivers commands and desired values.
//! - [`GatewayStream`] and [`CommandLedger`]: the parts of a gateway, for programs that make their own batches.
//! - [`Span`]: continues the trace of a delivery. Calls and reports carry the current OpenTelemetry context.
//! - [`FILE_DESCRIPTOR_SET`]: the protos for gRPC reflection.
//!
//! Not here: the server.
//!
//! # Read a twin and connect a device
//! ```no_run
//! use std::path::Path;
//! use std::time::{Duration, SystemTime};
//!
//! use kvarter_api::{DeviceName, Gateway, Profile};
//!
//! # async fn example(now: SystemTime) -> Result<(), Box<dyn std::error::Error>> {
//! let client = Profile::load(Path::new("client.toml"))?.connect().await?;
//!
//! let lamp = DeviceName::new("aarhus-c", "lamp-17")?;
//! let answer = client.twin(&lamp, Duration::ZERO).await?;
//! println!("{:?}", answer.twin);
//!
//! let (gateway, _deliveries) = Gateway::open(&client).await?;
//! gateway.add_one(&lamp).await?;
//! let commit = gateway.report(&lamp, now, vec![("dimmingLevel".to_owned(), 80.0.into())]).await?;
//! assert!(commit.await?.iter().all(|reading| reading.rejection.is_none()));
//! # Ok(())
//! # }
//! ```

mod backoff;
mod client;
mod clock;
mod code;
mod command_ledger;
mod config;
mod device_gateway;
mod drills;
mod effect;
mod endpoints;
mod entropy;
mod error;
mod gateway;
mod profile;
mod reason;
mod routes;
mod values;
mod warning;

pub use client::{
    Client, CommandWatch, CommandWaves, HistoryStream, RefusedDevice, Subscription, TwinPages, TwinSelection, headline,
    headline_text, shown_decimals,
};
pub use clock::ClusterClock;
pub use code::code_name;
pub use command_ledger::{Admission, CommandLedger, Refusal};
pub use config::{ClientConfig, TlsIdentity};
pub use device_gateway::{
    AddError, AddedDevice, Commit, CommittedReading, Confirmation, Deliveries, Delivery, DesiredSetting, DeviceCommand,
    Gateway, HandBackOptions, ReportError,
};
pub use endpoints::{ConnectError, DialError};
pub use error::{ApiError, FieldViolation};
pub use gateway::{
    AcknowledgedReading, BatchAcknowledgement, BatchSequence, GatewayEvent, GatewayEvents, GatewayOptions,
    GatewayStream, SendError, StreamTotals,
};
pub use kvarter_conventions::{CommandName, DeviceName, DistrictName, MalformedName, without_drills};
pub use kvarter_trace::Span;
pub use profile::{Profile, ProfileError};
pub use reason::ERROR_DOMAIN;
pub use values::{Row, RowsError};
pub use warning::{Warning, WarningText};

/// Size of the largest request that nodes accept, bytes.
pub const REQUEST_BYTES_MAX: usize = 4 << 20;

/// Maximum number of addresses in one call of `FindDevices`.
pub const ADDRESSES_MAX: usize = 10_000;
/// Maximum length of each text in such an address.
pub const ADDRESS_BYTES_MAX: usize = 1_024;

/// Services in one request to check inputs or to list gains.
pub const SERVICES_MAX: usize = 1_000;

/// Names × attributes × border times in one request for published history.
pub const PUBLISHED_POINTS_MAX: usize = 100_000;

/// Twins times attributes, without properties, of a data set for which the portal serves files of history.
pub const PUBLISHED_SERIES_MAX: usize = 10_000;

/// Size of the largest response that nodes send and clients accept, bytes. When a gateway stream ends, one message of
/// the feed has a fact for each of its devices, possibly hundreds of thousands.
pub const ANSWER_BYTES_MAX: usize = 64 << 20;

/// Metadata of a response that another node gave: `host:port` of the public API of the shard's leader. Sending the next
/// call for the district there saves a hop. Absent when the called node answered itself.
pub const LEADER_KEY: &str = "kvarter-leader";

/// Metadata of responses from a draining node: send the next call to another node, since this one will stop soon.
pub const DRAINING_KEY: &str = "kvarter-draining";

/// Metadata of a request: the id of the only town that may answer it. See [`Client::keep_to_town`].
pub const TOWN_KEY: &str = "kvarter-town";

/// Metadata of responses: the id of the answering cluster, which a restore changes.
pub const CLUSTER_KEY: &str = "kvarter-cluster";

/// Metadata with microseconds since 1970: the caller's own clock in a request, and the cluster's time in a response.
pub const TIME_KEY: &str = "kvarter-time";

/// The messages, clients and servers of package `kvarter.v1`, generated from `proto/`.
pub mod v1 {
    #![allow(
        unreachable_pub,
        clippy::all,
        clippy::allow_attributes_without_reason,
        clippy::too_many_lines,
        reason = "generated code"
    )]
    tonic::include_proto!("kvarter.v1");
}

/// The encoded `FileDescriptorSet` of package `kvarter.v1` and its imports, for gRPC reflection.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/kvarter.v1.fds"));
