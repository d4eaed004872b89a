//! Device actors, which deliver to devices. One exists only while its device has something to receive.
//!
//! Start at `state::DeviceState`, which decides which deliveries are due and when to check again. [`crate::runtime::shard`]
//! decides which devices have an actor. Deliberately not here: readings, which are decided in the shard and do not pass
//! through a device actor.

mod actor;
mod pending;
mod state;

pub(crate) use actor::{DeviceActor, DeviceMessage, DeviceReport};
pub(crate) use pending::PendingDeliveries;
pub(crate) use state::{Delivered, DeviceContext, DeviceEvent, Session, Subject};
