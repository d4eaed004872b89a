//! The program `kvarter-chaos`. Its drills cause faults in a running cluster and check whether the promises held. It
//! also simulates whole clusters, including faults, from a seed.
//!
//! Start at `Drill::run` (`drill`) and `simulate` (`simulation`). `DRILLS` (`suite`) lists the drills on a running cluster,
//! `stage` prepares the environment that they need, and `Journal` (`journal`) undoes what an aborted drill has left.
//! The checkers (`check`) are pure, and judge both drills and simulations. A checker with too little evidence fails.
mod check;
pub mod cli;
mod drill;
mod fault;
mod journal;
mod simulation;
mod stage;
mod suite;
mod tool;
