//! How sub-meters count in sums, for formulas and for `kvarter compare`.
//!
//! The use of a sub-meter is part of that of the nearest meter upstream of it. So it is left out if both count in the same
//! sum. Otherwise it is added to its own sum, and subtracted from that of the other meter.

use std::collections::BTreeSet;

/// The reference from a meter to its building. A label with this name stands in for it.
pub const BUILDING: &str = "building";
/// The reference from a meter to its supply. A label with this name stands in for it.
pub const UPSTREAM: &str = "upstream";

/// The devices through which `meter` is supplied, the nearest first. A circle of references ends the list.
pub fn supply_chain<D: Copy + Ord>(meter: D, mut upstream_of: impl FnMut(D) -> Option<D>) -> Vec<D> {
    let mut chain = Vec::new();
    let mut seen = BTreeSet::new();
    while let Some(next) = upstream_of(*chain.last().unwrap_or(&meter))
        && next != meter
        && seen.insert(next)
    {
        chain.push(next);
    }
    chain
}

/// The sums in which a meter of the sum `own` counts, each with its sign. `main` is the sum of the nearest meter in its
/// supply chain that has one.
pub fn shares<S: PartialEq>(own: S, main: Option<S>) -> Vec<(S, f64)> {
    match main {
        Some(main) if main == own => Vec::new(),
        Some(main) => vec![(own, 1.0), (main, -1.0)],
        None => vec![(own, 1.0)],
    }
}
