//! The program `kvarter-chaos`. Its drills cause faults in a running cluster and check whether the promises held. It
//! also simulates whole clusters, including faults, from a seed.
//!
//! Start at `Drill::run` (`drill`), which runs a `script` on a `target` and makes a `report`, and at `simulate`
//! (`simulation`). `stage` has disks, networks and clocks that can fail, and `journal` undoes what an aborted drill has left.
//! The checkers (`check`) are pure, and serve both drills and simulations. A checker with too little evidence fails.
mod check;
mod children;
pub mod cli;
mod damage;
mod drill;
mod expectation;
mod journal;
mod remote;
mod report;
mod run_directory;
mod script;
mod service_copy;
mod simulation;
mod stage;
mod suite;
mod target;
mod tool;
mod user_command;
