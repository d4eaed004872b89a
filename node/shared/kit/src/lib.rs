//! What the clients of a cluster share: the connectors, the portal, the notifier, the importers and the command line.
//!
//! Start at [`ConnectionArguments`]. Deliberately not here: kinds, the rules of records, and
//! anything from inside a node.

pub mod arguments;
pub mod calendar;
mod connection;
pub mod data_model;
mod device_properties;
mod duration;
pub mod failure;
pub mod file;
pub mod gtfs_realtime;
pub mod guard;
pub mod history_pages;
pub mod http_server;
mod log;
pub mod mail;
pub mod ngsi_ld;
pub mod oauth;
pub mod output;
pub mod part;
pub mod progress;
pub mod quality;
mod retry;
mod rights;
mod signal;
pub mod similar;
pub mod text_file;
pub mod time;
pub mod tls;
pub mod town;
pub mod unit;
mod value_json;
pub mod watchdog;

pub use connection::ConnectionArguments;
pub use device_properties::{device_properties, referenced_device};
pub use duration::{parse_duration, parse_relative_time};
pub use log::{counted, label_log, listed, log, printable};
pub use retry::{OUTAGE_MAX, or_empty, random, through_outages};
pub use rights::{has_scope, holds_everywhere, warn_of_admin};
pub use signal::stop_signal;
pub use value_json::{json_number, value_to_json, whole};

/// The number that the API gives the meta group among the shards.
pub const META_SHARD: u32 = 0;
