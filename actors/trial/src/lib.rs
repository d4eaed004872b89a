//! Trials: a service and the town's previous control take turns in blocks of random order, and meters show the gain.
//! Pure.
//!
//! ```text
//! TrialPlan::new ─► announce ─► the record's `plan`          the API starts a trial
//! RunningTrial ─► Ledger ─► analysis ─► `blocks`, `result`   the service's instance runs it
//! Trial::read                                                the API shows it
//! ```
//!
//! Deliberately not here: twins, rights and the clock. [`test_harness`] measures the statistics on recorded series.

mod account;
mod analysis;
mod announcement;
mod block;
mod calendar;
mod history;
mod ledger;
mod meter;
mod open_blocks;
mod plan;
mod prices;
mod record;
mod regression;
mod running;
mod stored_counter;
mod student;
mod sum;
pub mod test_harness;

pub use analysis::{Covariate, MeasuredGain, SideEffect, TrialResult, Verdict};
pub use announcement::{AnnounceError, Announcement, announce};
pub use block::{Arm, Block, Consumption, Mark, Marks, Quantity};
pub use history::{CounterHistory, MeterHistory};
pub use ledger::Ledger;
pub use meter::{Carrier, Sample};
pub use plan::{ANALYSIS, Counter, METERS_MAX, Measure, PAIRS_MIN, TrialPlan, TrialPlanError, WEEKS_MAX};
pub use record::{KIND, Trial, TrialState, record_name, service_of};
pub use running::RunningTrial;
