//! What nodes and clients both make of public messages: kinds and values of the model, the planned tours of trucks,
//! and drivers' links.
//!
//! Pure. The services that plan tours are in `actors/services`.

pub mod conversion;
pub mod link;
pub mod list_preview;
pub mod plan;
