//! What the clients of a cluster share: the connectors, the portal, the notifier and the command line.
//!
//! Start at [`ConnectionArguments`]. Each module stands alone. Deliberately not here: kinds, the rules of records, and
//! anything from inside a node.

mod connection;
pub mod data_model;
pub mod gtfs_realtime;
pub mod guard;
pub mod http_server;
pub mod language;
mod log;
pub mod mail;
mod retry;
mod rights;
mod signal;
pub mod text_file;
pub mod tls;
pub mod town;
pub mod unit;
mod value_json;

pub use connection::ConnectionArguments;
pub use log::{log, printable};
pub use retry::{OUTAGE_MAX, random, through_outages};
pub use rights::warn_of_admin;
pub use signal::stop_signal;
pub use value_json::{json_number, value_to_json, whole};
