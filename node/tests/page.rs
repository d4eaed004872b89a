//! The page in a browser: runs the tests of `node/server/page/check/tests` with this build of the program.
//!
//! They start their own clusters. `.ci/tools` and `.ci/page` install what they need.
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};

#[test]
fn the_page_offers_the_trials_and_the_meters_that_services_declare() {
    let source = include_str!("../server/page/web/views/system/trials.js");
    for service in kvarter_services::all() {
        let row = source.lines().find(|line| line.starts_with(&format!("  {}: [", service.kind)));
        let offered: Option<BTreeSet<&str>> = row.map(|row| row.split('"').skip(1).step_by(2).collect());
        let declared: Option<BTreeSet<&str>> = service.trial.map(|it| it.meters.iter().map(|key| key.kind).collect());
        assert_eq!(offered, declared, "METER_KINDS of {}", service.kind);
    }
}

#[test]
fn the_page_works_in_a_browser() {
    let check = Path::new(env!("CARGO_MANIFEST_DIR")).join("server/page/check");
    assert!(check.join("node_modules").exists(), "run `.ci/tools` and `.ci/page` first");
    let mut tests = Command::new("node");
    // Each file has its own cluster and browser. `.ci/nextest.toml` reserves as many threads.
    tests.args(["--test", "--test-concurrency=2", "--test-reporter=spec"]);
    tests.current_dir(check.join("tests")).stdin(Stdio::null());
    // Browsers get the files that the program includes.
    tests.env("KVARTER", env!("CARGO_BIN_EXE_kvarter")).env_remove("KVARTER_NODE__PAGE__FILES");
    let output = tests.output().expect("node runs");
    // The causes of failures come last in the report, where a log that is cut would lose them.
    let report = String::from_utf8_lossy(&output.stdout);
    let (progress, failures) = report.split_once("failing tests:").unwrap_or((&report, ""));
    assert!(output.status.success(), "{failures}\n{progress}");
}
