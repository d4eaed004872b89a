//! Runs each plant with all clocks a year ahead, and corrects them.

use std::time::Duration;

use kvarter_control::Definition;
use kvarter_control::test_harness::{Harness, START};
use kvarter_conventions::time::as_f64::DAY_S;
use prost::encoding::decode_varint;

use super::Plant;

/// Whole weeks, so that the plants keep their weekdays.
const AHEAD: Duration = Duration::from_hours(52 * 7 * 24);

/// No plant runs longer.
const RUN_MAX_S: f64 = 120.0 * DAY_S;

pub(super) fn check_correction<P: Plant>(service: &Definition) {
    let mut harness = Harness::of(service.clone());
    harness.advance(AHEAD);
    let mut plant = P::build(&mut harness);
    for step in 0..P::STEPS_BEFORE_FAULT + P::STEPS_WITH_FAULT {
        if step == P::STEPS_BEFORE_FAULT {
            harness.turn_back(AHEAD);
            plant.turn_back(AHEAD);
            // A restarted service decides before the next reading.
            harness.run();
        }
        plant.step(&mut harness);
        harness.run();
        harness.compute();
        assert_eq!(plant.check(&harness), Ok(()), "step {step}: {}", P::RULE);
        assert_eq!(harness.problem(), "", "step {step}");
        // `city_figures` keeps a time of registration, which only distinguishes new services from known ones.
        if step == P::STEPS_BEFORE_FAULT && service.kind != "city_figures" {
            assert!(!harness.stored().iter().any(|part| has_wrong_time(part)), "a field is missing in `stored_times!`");
        }
    }
    assert!(plant.gets_result(&mut harness), "the service does nothing");
}

/// Searches the bytes, so that it also finds a field that nobody has declared.
fn has_wrong_time(stored: &[u8]) -> bool {
    let first_s = START.seconds() + AHEAD.as_secs_f64();
    (0..stored.len()).any(|offset| {
        let mut rest = &stored[offset..];
        let double = rest.first_chunk().copied().map_or(0.0, f64::from_le_bytes);
        let integer = decode_varint(&mut rest).unwrap_or_default() as f64;
        let zigzag = integer / 2.0;
        [double, integer, integer / 1e6, zigzag / 1e6].iter().any(|at_s| (first_s..first_s + RUN_MAX_S).contains(at_s))
    })
}
