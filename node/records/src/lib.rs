//! What the command line and the portal both read from twins: the planned tours of trucks, and drivers' links.
//!
//! Pure. The services that plan tours are in `actors/services`.

pub mod link;
pub mod plan;
