//! The structure of the workspace: which crate may depend on which, and what every source file needs.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The other crates that each crate may depend on (see node/docs/architecture.md), and the crates that it must not.
const CRATES: [Crate; 28] = [
    Crate { dir: ".cargo/features", name: "kvarter-features", knows: &[], never: &["ractor", "openraft", "tonic"] },
    Crate { dir: "cluster", name: "kvarter-cluster", knows: &["kvarter-features"], never: &["ractor"] },
    Crate {
        dir: "actors",
        name: "kvarter-actors",
        knows: &[
            "kvarter-access",
            "kvarter-cluster",
            "kvarter-control",
            "kvarter-conventions",
            "kvarter-model",
            "kvarter-services",
        ],
        never: &["openraft", "raft-engine", "sled", "tonic", "hyper"],
    },
    Crate {
        dir: "node/api",
        name: "kvarter-api",
        knows: &["kvarter-conventions", "kvarter-features"],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "actors/control",
        name: "kvarter-control",
        knows: &["kvarter-conventions"],
        never: &["ractor", "tokio", "tonic"],
    },
    Crate {
        dir: "actors/model",
        name: "kvarter-model",
        knows: &["kvarter-control", "kvarter-conventions"],
        never: &["ractor", "tokio", "tonic"],
    },
    Crate {
        dir: "actors/services",
        name: "kvarter-services",
        knows: &["kvarter-control", "kvarter-conventions", "kvarter-routing"],
        never: &["ractor", "tokio", "tonic"],
    },
    Crate { dir: "actors/access", name: "kvarter-access", knows: &["kvarter-conventions"], never: &["tokio", "tonic"] },
    Crate { dir: "actors/conventions", name: "kvarter-conventions", knows: &[], never: &["tokio", "prost", "tonic"] },
    Crate {
        dir: "actors/routing",
        name: "kvarter-routing",
        knows: &["kvarter-conventions"],
        never: &["tokio", "prost", "tonic"],
    },
    Crate { dir: "node/voting", name: "kvarter-voting", knows: &[], never: &["tokio", "prost", "tonic"] },
    Crate { dir: "node/geo", name: "kvarter-geo", knows: &[], never: &["tokio", "prost", "tonic"] },
    Crate { dir: "node/history", name: "kvarter-history", knows: &[], never: &["tokio", "prost", "tonic", "openraft"] },
    Crate { dir: "node/page", name: "kvarter-page", knows: &[], never: &["ractor", "openraft", "raft-engine", "sled"] },
    Crate {
        dir: "node/records",
        name: "kvarter-records",
        knows: &["kvarter-api", "kvarter-control", "kvarter-conventions", "kvarter-features", "kvarter-model"],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "node/local",
        name: "kvarter-local",
        knows: &["kvarter-api", "kvarter-features"],
        never: &["ractor", "openraft", "raft-engine", "sled", "tonic"],
    },
    Crate {
        dir: "node/kit",
        name: "kvarter-kit",
        knows: &["kvarter-api", "kvarter-conventions", "kvarter-features"],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "node/connectors",
        name: "kvarter-connectors",
        knows: &["kvarter-api", "kvarter-conventions", "kvarter-features", "kvarter-kit", "kvarter-routing"],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "node/import",
        name: "kvarter-import",
        knows: &[
            "kvarter-api",
            "kvarter-conventions",
            "kvarter-geo",
            "kvarter-kit",
            "kvarter-model",
            "kvarter-records",
        ],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "node/edge",
        name: "kvarter-edge",
        knows: &[
            "kvarter-api",
            "kvarter-control",
            "kvarter-conventions",
            "kvarter-kit",
            "kvarter-local",
            "kvarter-model",
            "kvarter-records",
            "kvarter-services",
        ],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "node/portal",
        name: "kvarter-portal",
        knows: &[
            "kvarter-api",
            "kvarter-control",
            "kvarter-conventions",
            "kvarter-features",
            "kvarter-kit",
            "kvarter-model",
            "kvarter-page",
            "kvarter-records",
            "kvarter-routing",
            "kvarter-voting",
        ],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "simulator/city",
        name: "kvarter-simulator",
        knows: &["kvarter-api", "kvarter-conventions", "kvarter-features", "kvarter-geo", "kvarter-routing"],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "simulator/bench",
        name: "kvarter-bench",
        knows: &[
            "kvarter-api",
            "kvarter-connectors",
            "kvarter-kit",
            "kvarter-local",
            "kvarter-routing",
            "kvarter-simulator",
        ],
        never: &["ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "node/server",
        name: "kvarter-server",
        knows: &[
            "kvarter-access",
            "kvarter-actors",
            "kvarter-api",
            "kvarter-cluster",
            "kvarter-conventions",
            "kvarter-history",
            "kvarter-page",
            "kvarter-records",
            "kvarter-services",
        ],
        never: &["openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "node/cli",
        name: "kvarter-cli",
        knows: &[
            "kvarter-access",
            "kvarter-api",
            "kvarter-connectors",
            "kvarter-control",
            "kvarter-conventions",
            "kvarter-edge",
            "kvarter-geo",
            "kvarter-import",
            "kvarter-kit",
            "kvarter-local",
            "kvarter-model",
            "kvarter-page",
            "kvarter-records",
            "kvarter-services",
            "kvarter-voting",
        ],
        never: &["kvarter-actors", "kvarter-cluster", "kvarter-server", "ractor", "openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "node",
        name: "kvarter-node",
        knows: &[
            "kvarter-access",
            "kvarter-actors",
            "kvarter-api",
            "kvarter-cli",
            "kvarter-cluster",
            "kvarter-control",
            "kvarter-conventions",
            "kvarter-import",
            "kvarter-kit",
            "kvarter-local",
            "kvarter-portal",
            "kvarter-records",
            "kvarter-server",
            "kvarter-services",
            "kvarter-simulator",
        ],
        never: &["openraft", "raft-engine", "sled"],
    },
    Crate {
        dir: "chaos",
        name: "kvarter-chaos",
        knows: &[
            "kvarter-actors",
            "kvarter-api",
            "kvarter-bench",
            "kvarter-cluster",
            "kvarter-local",
            "kvarter-services",
            "kvarter-simulator",
        ],
        never: &[],
    },
    Crate {
        dir: "chaos/fuzz",
        name: "kvarter-fuzz",
        knows: &["kvarter-access", "kvarter-actors", "kvarter-cluster", "kvarter-page", "kvarter-server"],
        never: &["openraft", "raft-engine", "sled"],
    },
];

struct Crate {
    dir: &'static str,
    name: &'static str,
    knows: &'static [&'static str],
    never: &'static [&'static str],
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

fn manifest(dir: &str) -> toml::Table {
    let file = root().join(dir).join("Cargo.toml");
    std::fs::read_to_string(&file).unwrap().parse().unwrap()
}

/// The dependencies of the crate and its tests, without those for building.
fn dependencies(manifest: &toml::Table) -> BTreeSet<String> {
    let of_target = manifest.get("target").and_then(toml::Value::as_table).into_iter();
    let targets = of_target.flat_map(toml::Table::values).filter_map(toml::Value::as_table);
    let tables = std::iter::once(manifest).chain(targets);
    let sections = tables.flat_map(|table| ["dependencies", "dev-dependencies"].map(|section| table.get(section)));
    sections.flatten().filter_map(toml::Value::as_table).flat_map(toml::Table::keys).cloned().collect()
}

/// Source files of the workspace, without generated ones.
fn sources() -> Vec<PathBuf> {
    let mut open: Vec<PathBuf> = CRATES.iter().map(|one| root().join(one.dir)).collect();
    let mut files = BTreeSet::new();
    while let Some(dir) = open.pop() {
        for entry in std::fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                // Other people's code is in these.
                let is_own = !["target", "node_modules"].iter().any(|name| path.ends_with(name));
                open.extend(is_own.then_some(path));
            } else if path.extension() == Some(OsStr::new("rs")) {
                files.insert(path);
            }
        }
    }
    assert!(files.len() > 100, "the search found only {} files", files.len());
    files.into_iter().collect()
}

#[test]
fn every_member_of_the_workspace_has_its_place() {
    let workspace = manifest(".");
    let members = workspace["workspace"]["members"].as_array().unwrap();
    let members: BTreeSet<&str> = members.iter().map(|member| member.as_str().unwrap()).collect();
    assert_eq!(members, CRATES.iter().map(|one| one.dir).collect());
    for one in &CRATES {
        assert_eq!(manifest(one.dir)["package"]["name"].as_str(), Some(one.name));
    }
}

#[test]
fn dependencies_point_one_way() {
    let names: BTreeSet<&str> = CRATES.iter().map(|one| one.name).collect();
    let mut found = BTreeMap::new();
    for one in &CRATES {
        let dependencies = dependencies(&manifest(one.dir));
        let strange: Vec<_> = dependencies
            .iter()
            .filter(|name| names.contains(name.as_str()) && !one.knows.contains(&name.as_str()))
            .chain(dependencies.iter().filter(|name| one.never.contains(&name.as_str())))
            .collect();
        assert!(strange.is_empty(), "{} must not know {strange:?}", one.name);
        found.insert(one.name, dependencies.len());
    }
    assert!(found.values().all(|count| *count > 1), "dependencies were not found: {found:?}");
}

/// The libraries by others that cargo builds for this choice of crates, each with its features.
fn libraries(workspace: &Path, edges: &str, choice: &[&str]) -> BTreeSet<String> {
    let listing = ["tree", "--offline", "--edges", edges, "--prefix", "none", "--format", "{p} {f}"];
    let tree = Command::new(env!("CARGO")).current_dir(workspace).args(listing).args(choice).output().unwrap();
    assert!(tree.status.success(), "{}", String::from_utf8_lossy(&tree.stderr));
    let lines = String::from_utf8(tree.stdout).unwrap();
    let lines = lines.lines().map(|line| line.trim_end_matches(" (*)").to_owned());
    lines.filter(|line| !line.is_empty() && !line.starts_with("kvarter-")).collect()
}

#[test]
fn a_library_is_built_once_whichever_crate_is_chosen() {
    // A library may have other features in build scripts, so both cases are checked.
    for edges in ["normal,dev", "normal,build,dev"] {
        let all = libraries(&root(), edges, &["--locked", "--workspace"]);
        // Crates that depend only on these are pure, and have so few libraries that a second build of them is quick.
        let pure = ["kvarter-control", "kvarter-conventions", "kvarter-routing"];
        for one in CRATES.iter().filter(|one| one.knows.iter().any(|name| !pure.contains(name))) {
            let chosen = libraries(&root(), edges, &["--locked", "--package", one.name]);
            let strange: Vec<_> = chosen.difference(&all).collect();
            assert!(
                strange.is_empty(),
                "{}: other features than in the whole workspace, see .cargo/features: {strange:?}",
                one.name
            );
        }
    }
}

#[test]
fn a_program_elsewhere_compiles_only_what_the_client_needs() {
    let program = tempfile::tempdir().unwrap();
    let client = root().join("node/api");
    let manifest = format!(
        "[package]\nname = 'program'\nedition = '2024'\n[dependencies]\nkvarter-api = {{ path = '{}' }}\n",
        client.display()
    );
    std::fs::write(program.path().join("Cargo.toml"), manifest).unwrap();
    std::fs::copy(root().join("Cargo.lock"), program.path().join("Cargo.lock")).unwrap();
    std::fs::create_dir(program.path().join("src")).unwrap();
    std::fs::write(program.path().join("src/lib.rs"), "").unwrap();
    let libraries = libraries(program.path(), "normal,build", &[]);
    let is_there = |name: &str| libraries.iter().any(|library| library.split(' ').next() == Some(name));
    assert!(is_there("tonic") && !is_there("reqwest"), "{libraries:?}");
    assert!(libraries.len() < 150, "{} libraries, see .cargo/features: {libraries:?}", libraries.len());
}

#[test]
fn only_the_development_cluster_knows_the_simulator() {
    let source = root().join("node/src");
    let dev = source.join("dev");
    for file in sources().iter().filter(|file| file.starts_with(&source)) {
        let is_dev = file.starts_with(&dev) || *file == dev.with_extension("rs");
        let text = std::fs::read_to_string(file).unwrap();
        assert!(is_dev || !text.contains("kvarter_simulator"), "{}", file.display());
    }
}

#[test]
fn every_file_says_what_it_is() {
    for file in sources() {
        let text = std::fs::read_to_string(&file).unwrap();
        let opening = text.lines().next().and_then(|line| line.strip_prefix("//!"));
        assert!(opening.is_some_and(|words| words.trim().len() > 10), "{}", file.display());
    }
}

#[test]
fn services_and_conditions_take_their_sentences_from_kinds() {
    let is_word = |word: &&str| word.starts_with(|first: char| first.is_alphabetic() || first == '`');
    let mut sentences = Vec::new();
    for file in sources() {
        let name = file.strip_prefix(root()).unwrap().to_str().unwrap();
        let is_checked = name.starts_with("actors/services/src") || name.starts_with("actors/src/conditions");
        if !is_checked || name.contains("test") || name.contains("safety") {
            continue;
        }
        let source = std::fs::read_to_string(&file).unwrap();
        let code = source.split("\nmod tests {").next().unwrap();
        let is_for_developers =
            |line: &str| ["//", "expect(", "reason = \"", "assert", "text_pattern:"].iter().any(|it| line.contains(it));
        let literals =
            code.lines().filter(|line| !is_for_developers(line)).flat_map(|line| line.split('"').skip(1).step_by(2));
        let found = literals.filter(|literal| literal.split(' ').filter(is_word).count() > 2);
        sentences.extend(found.map(|sentence| format!("{name}: {sentence}")));
    }
    assert!(sentences.is_empty(), "declare these in the `texts` of a kind, with their Danish: {sentences:#?}");
}

#[test]
fn a_module_stands_beside_its_directory() {
    for file in sources() {
        assert_ne!(file.file_name(), Some(OsStr::new("mod.rs")), "{}", file.display());
    }
}

#[test]
fn every_promise_names_tests_that_there_are() {
    let sources: String = sources().iter().map(|file| std::fs::read_to_string(file).unwrap()).collect();
    let functions: BTreeSet<&str> =
        sources.split("fn ").skip(1).filter_map(|rest| rest.split(['(', '<']).next()).collect();
    let promises = std::fs::read_to_string(root().join("chaos/docs/promises.md")).unwrap();
    let tests = promises.lines().filter_map(|line| line.strip_prefix("  - `")?.split('`').next());
    let (there, gone): (Vec<_>, Vec<_>) = tests.partition(|test| functions.contains(test));
    assert!(gone.is_empty() && there.len() > 100, "{} tests are there, and these are not: {gone:?}", there.len());
}

#[test]
fn a_change_of_a_service_recompiles_no_shard_code() {
    let dependencies = &manifest("actors")["dependencies"];
    assert!(dependencies.get("kvarter-control").is_some() && dependencies.get("kvarter-services").is_none());
}

/// Counts calls such as `twin.text("status")` outside of tests: a reading function with the name of a built-in
/// attribute. Fields of forms and queries do not count.
#[test]
fn reads_of_attributes_by_string_only_become_fewer() {
    const READS: usize = 66;
    let clients = ["cli", "connectors", "edge", "import", "kit", "portal", "records"];
    let readers = ["cells", "current", "flag", "holder", "number", "observed_at", "text", "time", "value"];
    let kinds: String = kvarter_control::kinds::SOURCES.iter().map(|(_, _, document)| *document).collect();
    let mut reads = Vec::new();
    for file in sources() {
        let name = file.strip_prefix(root()).unwrap().to_str().unwrap();
        if name.contains("test") || !clients.iter().any(|client| name.starts_with(&format!("node/{client}/src"))) {
            continue;
        }
        let source = std::fs::read_to_string(&file).unwrap();
        let code = source.split("mod tests {").next().unwrap();
        for (index, opening) in code.match_indices("(\"") {
            let attribute = code[index + opening.len()..].split('"').next().unwrap();
            let mut words = code[..index].rsplit(|sign: char| !sign.is_alphanumeric() && sign != '_');
            let is_read = readers.contains(&words.next().unwrap());
            let is_field = words.next().is_some_and(|owner| ["fields", "form", "query", "typed"].contains(&owner));
            if is_read && !is_field && kinds.contains(&format!("\n    name: {attribute}\n")) {
                reads.push(format!("{name}: {attribute}"));
            }
        }
    }
    assert_eq!(reads.len(), READS, "read with `kvarter_records::Record`, and only lower READS: {reads:#?}");
}
