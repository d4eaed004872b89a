//! Gives two equal devices the same readings. The *control* is left alone, and the *subject* goes through a random life.
//! After each step, both must have the same alarms, limits, history, summaries and exports.
//!
//! `steps` lists what can happen, and `checks` states what may differ. `pair` is what the test knows of the two devices,
//! and `kinds` has the kinds that take turns. `town` runs real nodes in simulated time, which `gateway` and the real
//! importer and exporter reach through the public API.
//!
//! `corrections` changes the past of meters at random instead, and `publishing` tests what a `target` receives.
//!
//! `KVARTER_SEEDS=A..B` runs the seeds from A up to, but not including, B.

mod checks;
mod corrections;
mod database;
mod formulas;
mod gateway;
mod kinds;
mod pair;
mod publishing;
mod scene;
mod steps;
mod target;
mod town;

use std::ops::Range;

use anyhow::Context as _;
use tokio::runtime::{Builder, Runtime};

use self::pair::Pair;
use self::steps::Step;

/// One seed for each kind.
const USUAL_SEEDS: Range<u64> = 0..kinds::ALL.len() as u64;

#[test]
fn a_device_with_an_eventful_life_agrees_with_one_that_was_left_alone() {
    let mut failed = Vec::new();
    for seed in seeds() {
        let (journal, outcome) = run(seed);
        match outcome {
            Ok(()) => println!("seed {seed} holds"),
            Err(error) => {
                println!("seed {seed} FAILS\n  {}\n  {error:#}", journal.join("\n  "));
                failed.push(seed);
            }
        }
    }
    assert!(failed.is_empty(), "these seeds fail: {failed:?}; run one with KVARTER_SEEDS={}", failed[0]);
}

#[test]
#[cfg(tokio_unstable)]
fn a_seed_always_gives_the_same_life() {
    let seed = seeds().start;
    assert_eq!(run(seed).0, run(seed).0);
}

fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("KVARTER_SEEDS") else { return USUAL_SEEDS };
    let number = |text: &str| text.parse::<u64>().expect("KVARTER_SEEDS is a seed, or a range such as 0..500");
    match text.split_once("..") {
        Some((first, end)) => number(first)..number(end),
        None => number(&text)..number(&text) + 1,
    }
}

fn runtime(seed: u64) -> Runtime {
    let mut builder = Builder::new_current_thread();
    // Seed the runtime, so that `select!` polls its branches in a reproducible order.
    #[cfg(tokio_unstable)]
    builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
    builder.enable_all().start_paused(true).build().expect("the system allows a runtime")
}

/// Returns the journal of what happened, and the first difference or error.
fn run(seed: u64) -> (Vec<String>, anyhow::Result<()>) {
    runtime(seed).block_on(async {
        let mut pair = match Box::pin(Pair::start(seed)).await {
            Ok(pair) => pair,
            Err(error) => return (Vec::new(), Err(error)),
        };
        let outcome = Box::pin(live(&mut pair)).await;
        Box::pin(pair.town.stop()).await;
        (pair.journal, outcome)
    })
}

async fn live(pair: &mut Pair) -> anyhow::Result<()> {
    for step in Step::draw_life(&mut pair.random) {
        pair.note(format_args!("{step:?}"));
        Box::pin(step.take(pair)).await.with_context(|| format!("in {step:?}"))?;
        Box::pin(checks::compare(pair, step)).await.with_context(|| format!("after {step:?}"))?;
    }
    Ok(())
}
