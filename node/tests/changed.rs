//! `.ci/run --changed`: which checks it chooses for a changed path.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

fn script(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../.ci").join(name)
}

/// The lines that `.ci/affected` prints for one changed path.
fn affected_by(path: &str) -> BTreeSet<String> {
    let mut child = Command::new(script("affected")).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    writeln!(child.stdin.take().unwrap(), "{path}").unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{path}: {output:?}");
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn a_changed_path_selects_the_checks_that_it_can_affect() {
    let cases = [
        ("actors/services/src/lighting.rs", "crate kvarter-server", "crate kvarter-cluster"),
        ("actors/services/src/deleted/file.rs", "edited kvarter-services", "edited kvarter-actors"),
        ("cluster/src/lib.rs", "further binary(seeds)", "crate kvarter-services"),
        ("simulator/deleted_crate/src/lib.rs", "step format", "edited "),
        ("chaos/seeds.txt", "further binary(seeds)", "step format"),
        ("node/docs/compatibility.md", "crate kvarter-model", "step format"),
        ("actors/kinds/luminaire.yaml", "crate kvarter-simulator", "step chart"),
        ("node/locales/da/kinds.po", "crate kvarter-records", "step format"),
        ("node/server/page/web/city.js", "further binary(page)", "crate kvarter-actors"),
        ("node/api/proto/kvarter/v1/twin.proto", "step python", "step chart"),
        ("node/server/page/src/openapi.rs", "step python", "step chart"),
        ("deploy/chart/values.yaml", "step chart", "crate kvarter-server"),
        ("node/docs/guide/moves.md", "further binary(manual)", "crate kvarter-server"),
    ];
    for (path, selected, left_out) in cases {
        let affected = affected_by(path);
        assert!(affected.contains(selected) && !affected.contains(left_out), "{path}: {affected:#?}");
    }
}

#[test]
fn each_step_of_the_gate_is_run_or_listed_as_left_out() {
    let gate = std::fs::read_to_string(script("run")).unwrap();
    let changed = std::fs::read_to_string(script("changed")).unwrap();
    let steps = gate.lines().filter_map(|line| match line.trim().split(' ').collect::<Vec<_>>()[..] {
        ["step" | "start", name, ..] | ["start_after", _, name, ..] => Some(name),
        _ => None,
    });
    // These only prepare other steps, or are parts of what `.ci/changed` calls `further-tests`.
    let others = ["tools", "build-and-lints", "other-targets-built", "cluster-tests", "browser-tests"];
    let checks: Vec<_> = steps.filter(|name| !others.contains(name)).collect();
    assert!(checks.len() > 10, "only these steps were found: {checks:?}");
    for name in checks {
        let is_known = ["check", "check_if_affected"].iter().any(|call| changed.contains(&format!("\n{call} {name} ")));
        assert!(is_known, ".ci/changed lacks the step `{name}`");
    }
}
