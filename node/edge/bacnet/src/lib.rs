//! A BACnet/IP client with only the services that reading and controlling a building need.
//!
//! ```text
//!   client ─► controller ─► reading, writing, identity        one UDP socket, and one request at a time per controller
//!                 └─ frame, request, reply ─ value ─ tag      the codec, which is pure
//! ```
//!
//! Start with [`Client`] and [`Controller`]. The client sends ReadProperty, ReadPropertyMultiple, WriteProperty and Who-Is,
//! each to one device, which may be behind a router. It never broadcasts. Segmentation, subscriptions (COV) and BACnet/SC
//! are left out. The crate knows nothing of twins or mappings.

mod address;
mod client;
mod controller;
mod frame;
pub mod fuzzing;
mod object;
mod priority;
mod property;
mod refusal;
mod reply;
mod request;
mod tag;
mod units;
mod value;

pub use self::address::{Address, InvalidAddress, PORT};
pub use self::client::Client;
pub use self::controller::{Content, Controller, Identity, Reading, RequestError, WriteError};
pub use self::object::{InvalidObject, ObjectId, ObjectType};
pub use self::priority::{InvalidPriority, Priority, PriorityArray};
pub use self::property::{Property, Reference};
pub use self::refusal::Refusal;
pub use self::tag::DecodeError;
pub use self::units::unit_symbol;
pub use self::value::{StatusFlags, Unfit, Value};
