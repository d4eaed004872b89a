//! Runs the first kept seed of the simulation. `../seeds.rs` runs the others.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod play;

use play::{kept_seeds, play};

#[test]
fn the_first_kept_seed_passes() {
    let trace = play(kept_seeds()[0]);
    assert!(trace.contains("  holds  "), "{trace}");
}
