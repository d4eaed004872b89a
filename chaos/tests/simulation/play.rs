//! The kept seeds, and how a test plays one: in a process of its own.

use std::process::Command;

/// One per line, with the defect that it once found, or its purpose.
const KEPT: &str = include_str!("../../seeds.txt");

pub(crate) fn kept_seeds() -> Vec<&'static str> {
    let lines = KEPT.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| line.split_whitespace().next().unwrap()).collect()
}

/// Simulates `seed`, which must pass, and returns its trace with the hash.
pub(crate) fn play(seed: &str) -> String {
    let program = env!("CARGO_BIN_EXE_kvarter-chaos");
    let output = Command::new(program).args(["simulate", "--trace", "--seed", seed]).output().unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    let verdict = stdout.lines().rev().take(60).collect::<Vec<_>>();
    assert!(output.status.success(), "{verdict:#?} {}", String::from_utf8_lossy(&output.stderr));
    stdout
}
