//! Measures a cluster and the simulated city: load, resources, a comparison with another system, and the benefit of
//! services.
//!
//! Start at [`Load`] for load on a cluster, at [`merit`] for the benefit of a service, at [`cli`] for all measurements.
//! The played city comes from `kvarter-simulator`. Nothing here knows the inside of a node.
pub mod cli;
mod compare;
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

pub use load::{
    Bits, Ledger, Load, LoadError, LoadOutcome, LoadPlan, LoadProgress, LoadReport, PlanError, Serial, Turns,
};
pub use page::{Axis, Page, Plot};
pub use resources::Usage;
pub use rounds::{AnsweredRound, Rounds, RoundsError};
