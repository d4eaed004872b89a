//! Computes the results of a formula from the values of devices. Pure.
//!
//! ```text
//!  twins and retired devices ─► Directory ─► Evaluation ─┬─ present   from the twins' last values
//!  history ─► Inputs ────────────────────────────────────┴─ past      a Series for any span
//!  the shards' feeds ─► Follower ─► the results that have changed
//! ```
//!
//! Start at [`Evaluation`]. The past is computed when it is read, so it follows each correction of its inputs. History has
//! only the hourly summaries of released totals ([`KeptHours`]). Deliberately not here: the language ([`kvarter_actors::formula`]), and reading and writing.

mod device;
mod directory;
mod evaluation;
mod follower;
mod kept;
mod members;
mod sample;
mod series;
mod span;
#[cfg(test)]
mod tests;

pub use device::{Device, TwinAddress};
pub use directory::{DeviceIndex, Directory};
pub use evaluation::{Evaluation, Inputs, Need};
pub use follower::{ChangedCounters, CounterChange, Follower, Job, Outbox, Parcel, PastChange, RevisedUse};
pub use kept::KeptHours;
pub use sample::{ResultQuality, Sample};
pub use series::{Hours, Series};
pub use span::TimeSpan;
