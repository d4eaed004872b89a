//! Geographic data as towns keep it: coordinate reference systems ([`Crs`]), and networks of [`streets`].
//! Knows no cluster.

mod crs;
pub mod streets;

pub use crs::{Crs, CrsError};
