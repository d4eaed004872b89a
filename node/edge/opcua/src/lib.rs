//! A client of one OPC UA server, which reads, writes and browses. Start at [`UaClient`].
//!
//! `async-opcua` encodes the messages and secures the channel. None of its types appears in this crate's interface, and
//! its sessions are not used: they keep trusted certificates in directories that they write to, give up reconnecting,
//! and ignore a server that has stopped answering.
//!
//! Values are polled with Read. Subscriptions are deliberately not here, because they can end unnoticed when a
//! connection is renewed, and a constant value looks like a lost one. Neither are twins and mappings.

mod certificate;
mod channel;
mod client;
mod data_type;
mod endpoint;
mod error;
mod frames;
mod identity;
mod node_id;
mod opening;
mod session;
mod settings;
mod transport;
mod value;

pub use certificate::{FileError, UaCertificate};
pub use client::UaClient;
pub use endpoint::{ServerOffer, discover};
pub use error::{UaError, UaWriteError};
pub use identity::{IdentityError, IdentityFiles};
pub use node_id::{InvalidNodeId, UaNodeId};
pub use session::{BrowsedNode, BrowsedTree, BrowsedVariable, UaDescription, UaServer, UaUnit, Unwritable};
pub use settings::{InvalidServerUrl, ServerTrust, ServerUrl, UaLogin, UaSecurity, UaSettings};
pub use value::{UaReading, UaStatus, UaValue};
