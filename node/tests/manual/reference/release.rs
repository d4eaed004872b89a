//! The release number and the licence are the same everywhere. Their sources are `Cargo.toml` and `LICENSE` in the root.
//!
//! The scripts that build packages and images read those files themselves.
use std::process::Command;

use super::check_file;
use crate::repository;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Files that need a copy of the number, each with the text before it.
const COPIES: [(&str, &str); 6] = [
    ("README.md", "registry.example/kvarter:"),
    ("deploy/Dockerfile", "image.version="),
    ("deploy/README.md", "registry.example/kvarter:"),
    ("deploy/chart/Chart.yaml", "\nversion: "),
    ("deploy/chart/Chart.yaml", "\nappVersion: "),
    ("node/api/python/pyproject.toml", "\nversion = \""),
];

pub(super) fn check_copies() {
    for (path, before) in COPIES {
        let text = repository::read(path);
        let (head, rest) = text.split_once(before).unwrap_or_else(|| panic!("{path} lacks `{before}`"));
        let mut current = head.to_owned();
        for part in rest.split(before) {
            let end = part.find([' ', '\n', '"', '`']).unwrap();
            current.extend([before, VERSION, &part[end..]]);
        }
        check_file(path, &current);
    }
    check_file("node/api/python/LICENSE", &repository::read("LICENSE"));
}

#[test]
fn the_program_the_rust_client_and_the_changelog_have_the_release_number() {
    let printed = |option: &str| {
        let output = Command::new(env!("CARGO_BIN_EXE_kvarter")).arg(option).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let highest = kvarter_cluster::VERSION_MAX;
    assert_eq!(printed("--version"), format!("kvarter {VERSION} (highest cluster version {highest})\n"));
    assert_eq!(printed("-V"), format!("kvarter {VERSION}\n"));
    for manifest in repository::paths().iter().filter(|path| path.ends_with("/Cargo.toml")) {
        assert!(repository::read(manifest).contains("\nversion.workspace = true\n"), "{manifest}");
    }
    let changelog = repository::read("node/docs/changelog.md");
    let mut sections = changelog.lines().filter_map(|line| line.strip_prefix("## "));
    assert_eq!(sections.find(|section| *section != "Unreleased"), Some(VERSION));
}
