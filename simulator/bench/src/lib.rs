//! Measures a cluster and the simulated city: load, resources, a comparison with another system, and the benefit of
//! services.
//!
//! Start at [`Load`] for load on a cluster, at [`merit`] for the benefit of a service, at [`cli`] for all measurements.
//! [`Copies`] add the load of a town's own devices.
//! The played city comes from `kvarter-simulator`. Nothing here knows the inside of a node.
pub mod cli;
mod compare;
mod copies;
mod drill_districts;
mod fidelity;
mod load;
mod memory;
pub mod merit;
mod modbus;
mod mqtt_town;
mod page;
mod resources;
mod rounds;
mod scale;
mod schedules;
mod towns;

pub use copies::{Copies, ModelSource, TalliedAttributes, Tally, TownModel};
pub use drill_districts::{count_real_devices, drill_device, drill_districts, remove_drill_devices, require_no_drill};
pub use kvarter_import::devices::{InventoryFile, OptionNotation};
pub use load::{
    Bits, CommandDeliveries, Ledger, Load, LoadError, LoadOutcome, LoadPlan, LoadProgress, LoadReport, LoadSecond,
    PlanError, Serial, Turns,
};
pub use resources::Usage;
pub use rounds::{AnsweredRound, Rounds, RoundsError};
