//! The structure of the workspace: which crate may depend on which, and what every source file needs.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A row for each crate: its directory, its name, the libraries that it must not depend on, and the only crates that
/// it may depend on (see node/docs/architecture.md). Names lack `kvarter-`, and `RAFT` is Raft with its stores.
const CRATES: &str = "\
.cargo/features       | features    | ractor openraft tonic      | resolver
cluster               | cluster     | ractor                     | features resolver
cluster/resolver      | resolver    | prost tonic                |
actors                | actors      | RAFT tonic hyper           | access cluster control conventions model routing schedule services trace trial
node/api              | api         | ractor RAFT                | conventions features resolver trace
actors/control        | control     | ractor tokio tonic         | conventions
actors/model          | model       | ractor tokio tonic         | control conventions
actors/formulas       | formulas    | ractor tokio tonic         | actors control conventions
actors/schedule       | schedule    | ractor tokio tonic         | control conventions model
actors/services       | services    | ractor tokio prost tonic   | control conventions routing
actors/trace          | trace       | tokio prost tonic          |
actors/trial          | trial       | ractor tokio tonic         | control conventions
actors/access         | access      | tokio tonic                | conventions
actors/conventions    | conventions | tokio prost tonic          |
actors/routing        | routing     | tokio prost tonic          | conventions
node/shared/voting    | voting      | tokio prost tonic          |
node/shared/plots     | plots       | tokio prost tonic          |
node/shared/geo       | geo         | tokio prost tonic          | conventions
node/server/history   | history     | tokio prost tonic openraft | conventions
node/shared/languages | languages   | tokio prost tonic          | conventions
node/shared/outbound  | outbound    | prost tonic                | conventions resolver
node/shared/login     | login       | prost tonic                | outbound
node/server/page      | page        | ractor RAFT                | api conventions features languages login
node/shared/records   | records     | ractor RAFT                | api control conventions features languages model schedule
node/shared/local     | local       | ractor RAFT tonic          | api features kit
node/server/telemetry | telemetry   | ractor RAFT                | features outbound
node/shared/kit       | kit         | ractor RAFT                | api conventions features outbound resolver trace
node/edge/bacnet      | bacnet      | ractor RAFT tonic          | kit peers
node/edge/opcua       | opcua       | ractor RAFT tonic          | conventions kit peers
node/edge/connectors  | connectors  | ractor RAFT                | api bacnet conventions features import kit opcua outbound records resolver routing trace
node/shared/import    | import      | ractor RAFT                | api conventions geo kit model records
node/cli/documents    | documents   | ractor RAFT                | api control conventions import kit languages model plots records
node/cli/export       | export      | ractor RAFT                | api conventions import kit model records
node/edge             | edge        | RAFT                       | api control conventions kit languages model outbound records resolver services
node/edge/portal      | portal      | ractor RAFT                | api control conventions features kit languages login model outbound records resolver routing voting
node/edge/publish     | publish     | RAFT                       | api connectors conventions edge kit model outbound records
simulator/city        | simulator   | ractor RAFT                | api conventions features geo routing
simulator/bench       | bench       | ractor RAFT                | api connectors conventions import kit local model plots records routing simulator
node/server           | server      | RAFT                       | access actors api cluster control conventions formulas history languages outbound page records resolver schedule services telemetry trace trial
node/cli              | cli         | ractor RAFT maud           | access api connectors control conventions documents edge export geo import kit languages login model outbound records schedule services trace voting
node                  | node        | RAFT                       | access actors api cli cluster connectors control conventions documents edge export history import kit languages local outbound peers plots portal publish records server services simulator telemetry
chaos                 | chaos       |                            | actors api bench cluster connectors conventions history kit languages local peers plots server simulator
chaos/fuzz            | fuzz        | RAFT                       | access actors bacnet cluster login server
chaos/peers           | peers       | ractor RAFT                |
chaos/testing         | testing     | ractor RAFT                | features
";

/// Any crate may have it as a dev-dependency.
const TESTING: &str = "kvarter-testing";

struct Crate {
    dir: &'static str,
    name: String,
    never: Vec<String>,
    knows: Vec<String>,
}

fn crates() -> Vec<Crate> {
    let full_name = |name: &str| format!("kvarter-{name}");
    let of_row = |row: &'static str| {
        let [dir, name, never, knows]: [&str; 4] =
            row.split('|').map(str::trim).collect::<Vec<_>>().try_into().unwrap();
        let never = never.replace("RAFT", "openraft raft-engine sled").split_whitespace().map(str::to_owned).collect();
        Crate { dir, name: full_name(name), never, knows: knows.split_whitespace().map(full_name).collect() }
    };
    CRATES.lines().map(of_row).collect()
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
    let mut open: Vec<PathBuf> = crates().iter().map(|one| root().join(one.dir)).collect();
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
fn every_workspace_member_is_in_the_list_of_crates() {
    let workspace = manifest(".");
    let members = workspace["workspace"]["members"].as_array().unwrap();
    let members: BTreeSet<&str> = members.iter().map(|member| member.as_str().unwrap()).collect();
    assert_eq!(members, crates().iter().map(|one| one.dir).collect());
    for one in crates() {
        assert_eq!(manifest(one.dir)["package"]["name"].as_str(), Some(one.name.as_str()));
    }
}

#[test]
fn dependencies_point_one_way() {
    let names: BTreeSet<String> = crates().into_iter().map(|one| one.name).collect();
    let mut found = BTreeMap::new();
    for one in crates() {
        let manifest = manifest(one.dir);
        assert!(manifest["dependencies"].get(TESTING).is_none(), "{} may use {TESTING} only in tests", one.name);
        let mut dependencies = dependencies(&manifest);
        dependencies.remove(TESTING);
        let strange: Vec<_> = dependencies
            .iter()
            .filter(|name| names.contains(name.as_str()) && !one.knows.contains(name))
            .chain(dependencies.iter().filter(|name| one.never.contains(name)))
            .collect();
        assert!(strange.is_empty(), "{} must not know {strange:?}", one.name);
        found.insert(one.name, dependencies.len());
    }
    assert!(found.values().all(|count| *count > 0), "dependencies were not found: {found:?}");
}

/// The folders of `node` say which part of the program a crate belongs to, and those parts import each other one way.
#[test]
fn the_server_the_edge_and_the_command_line_stay_apart() {
    let may_import = |part: &str| match part {
        "api" | "shared" => ["api", "shared"].as_slice(),
        "server" => &["api", "shared", "server", "actors", "cluster"],
        "edge" => &["api", "shared", "edge"],
        "cli" => &["api", "shared", "edge", "cli"],
        other => unreachable!("put the crates of node/{other} below server, edge, cli or shared"),
    };
    let part_of = |one: &Crate| match one.dir {
        "actors" | "cluster" => Some(one.dir),
        dir => dir.strip_prefix("node/")?.split('/').next(),
    };
    let all = crates();
    for one in all.iter().filter(|one| one.dir.starts_with("node/")) {
        let allowed = may_import(part_of(one).unwrap());
        for known in all.iter().filter(|other| one.knows.contains(&other.name)) {
            let is_allowed = part_of(known).is_none_or(|part| allowed.contains(&part));
            assert!(is_allowed, "{} must not import {}", one.dir, known.dir);
        }
    }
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
        let pure = ["control", "conventions", "languages", "login", "model", "outbound", "resolver", "routing"]
            .map(|name| format!("kvarter-{name}"));
        // Nobody builds this one alone.
        let others = crates().into_iter().filter(|one| one.name != "kvarter-testing");
        // The macros of the OPC UA library use `libc`, which gets its other features only through build scripts.
        let others = others.filter(|one| one.name != "kvarter-opcua" || edges.contains("build"));
        for one in others.filter(|one| one.knows.iter().any(|name| !pure.contains(name))) {
            let chosen = libraries(&root(), edges, &["--locked", "--package", &one.name]);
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
fn an_external_program_compiles_only_what_the_client_needs() {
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
fn drill_districts_are_left_out_through_one_helper() {
    // These files deal with drills themselves, instead of leaving them out.
    let exceptions = ["actors/conventions/", "node/edge/connectors/src/listing.rs", "node/server/src/audit/drills.rs"];
    for file in sources() {
        let name = file.strip_prefix(root()).unwrap().to_str().unwrap();
        let is_product = (name.starts_with("actors/") || name.starts_with("node/")) && !name.contains("test");
        if !is_product || exceptions.iter().any(|path| name.starts_with(path)) {
            continue;
        }
        let text = std::fs::read_to_string(&file).unwrap().replace("pub fn is_in_drill_district(", "");
        let has_own_check = text.contains("is_drill_district(") || text.contains("is_in_drill_district(");
        assert!(!has_own_check, "{name}: use `without_drills` or `counts_for_town`");
    }
}

#[test]
fn connections_to_other_systems_follow_one_rule() {
    // The first directory has the rule, and the others call only their own machine or their own Kubernetes.
    let exceptions = ["node/shared/outbound/", "node/src/dev/", "node/src/kubernetes/"];
    let bypasses = ["reqwest::Client::builder(", "reqwest::Client::new(", "reqwest::get(", "object_store::parse_url"];
    for file in sources() {
        let name = file.strip_prefix(root()).unwrap().to_str().unwrap();
        if !name.starts_with("node/") || name.contains("test") || exceptions.iter().any(|dir| name.starts_with(dir)) {
            continue;
        }
        let source = std::fs::read_to_string(&file).unwrap();
        let code = source.split("mod tests {").next().unwrap();
        assert!(!bypasses.iter().any(|call| code.contains(call)), "{name}: connect with `kvarter_outbound`");
    }
}

#[test]
fn only_decoders_apply_and_one_module_of_each_crate_know_old_formats() {
    // These define the lowest version and export it.
    let definitions = ["cluster/src/meta.rs", "cluster/src/lib.rs"];
    let mut crates_with_migration = BTreeSet::new();
    for file in sources() {
        let name = file.strip_prefix(root()).unwrap().to_str().unwrap();
        let Some((of_crate, module)) = name.split_once("/src/") else { continue };
        let source = std::fs::read_to_string(&file).unwrap();
        if file.ends_with("migration.rs") {
            assert!(crates_with_migration.insert(of_crate.to_owned()), "{name}: the crate has another `migration`");
        }
        let is_exempt = ["migration", "twins/apply", "test", "whole_path"].iter().any(|part| module.contains(part));
        if is_exempt || definitions.contains(&name) {
            continue;
        }
        let code = source.split("mod tests {").next().unwrap().lines();
        let found = code.filter(|line| !line.trim_start().starts_with("//")).find(|line| knows_old_format(line));
        assert_eq!(found, None, "{name}: move this into the crate's module `migration`");
    }
    assert!(crates_with_migration.contains("actors"), "{crates_with_migration:?}");
}

/// Whether a line of code names or checks a cluster version up to `VERSION_MIN`, or reads a field that only old data
/// has. A decoder may declare such a field, whose name begins with `legacy_`.
fn knows_old_format(line: &str) -> bool {
    let after = |start: &'static str| line.split(start).skip(1);
    let is_old_number = |rest: &str| {
        let digits = rest.trim_start_matches([' ', '<', '>', '=']).split(|it: char| !it.is_ascii_digit()).next();
        digits.unwrap().parse().is_ok_and(|version: u32| (1..=kvarter_cluster::VERSION_MIN).contains(&version))
    };
    let versions =
        ["_VERSION = ", "_VERSION: u32", ".version()", "cluster_version", ".knows(", ".since(", "mod version_"];
    let is_field = |rest: &str| !rest.trim_start_matches(|it: char| it.is_alphanumeric() || it == '_').starts_with('(');
    versions.into_iter().flat_map(after).any(is_old_number)
        || after(".legacy_").any(is_field)
        || line.split(|it: char| !it.is_alphanumeric() && it != '_').any(|word| word == "VERSION_MIN")
}

#[test]
fn the_program_includes_every_file_of_the_locales() {
    let directory = root().join("node/locales");
    let mut open = vec![directory.clone()];
    let mut files = Vec::new();
    while let Some(path) = open.pop() {
        if path.is_dir() {
            open.extend(std::fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|ending| ending == "ftl" || ending == "po") {
            files.push(path.strip_prefix(&directory).unwrap().to_str().unwrap().to_owned());
        }
    }
    files.sort();
    let source = std::fs::read_to_string(root().join("node/src/locales.rs")).unwrap();
    let (_, list) = source.split_once("= files!").unwrap();
    let listed: Vec<_> = list.split('"').skip(1).step_by(2).collect();
    assert_eq!(listed, files, "node/src/locales.rs must list these files");
}

#[test]
fn the_portal_includes_no_file_of_the_page() {
    for file in sources().iter().filter(|file| file.starts_with(root().join("node/edge/portal"))) {
        assert!(!std::fs::read_to_string(file).unwrap().contains("server/page/"), "{}", file.display());
    }
}

#[test]
fn every_file_has_a_module_comment() {
    for file in sources() {
        let text = std::fs::read_to_string(&file).unwrap();
        let opening = text.lines().next().and_then(|line| line.strip_prefix("//!"));
        assert!(opening.is_some_and(|words| words.trim().len() > 10), "{}", file.display());
    }
}

#[test]
fn every_debug_assertion_is_checked_in_tests() {
    let workspace = manifest(".");
    let profiles = workspace["profile"]["dev"]["package"].as_table().unwrap();
    let is_checked = |one: &Crate| profiles.get(&one.name).is_some_and(|it| it.get("debug-assertions").is_some());
    let checked: Vec<_> = crates().into_iter().filter(is_checked).map(|one| root().join(one.dir).join("src")).collect();
    for file in sources().iter().filter(|file| !checked.iter().any(|dir| file.starts_with(dir))) {
        let text = std::fs::read_to_string(file).unwrap();
        let has_one = text.lines().any(|line| line.trim_start().starts_with("debug_assert"));
        assert!(!has_one, "{}: use `assert!`, or set `debug-assertions` for its crate in Cargo.toml", file.display());
    }
}

#[test]
fn services_and_conditions_take_their_sentences_from_kinds() {
    let is_word = |word: &&str| word.starts_with(|first: char| first.is_alphabetic() || first == '`');
    let mut sentences = Vec::new();
    for file in sources() {
        let name = file.strip_prefix(root()).unwrap().to_str().unwrap();
        let is_checked = name.starts_with("actors/services/src") || name.starts_with("actors/src/alarms/conditions");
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
    assert!(sentences.is_empty(), "declare these in the `texts` of a kind: {sentences:#?}");
}

/// Whether a constant with this name and type is a unit of time, such as `DAY`, `HOUR_US` or `SECONDS_PER_DAY`.
fn is_unit_of_time(name: &str, type_name: &str) -> bool {
    let units = ["SECOND", "MINUTE", "HOUR", "DAY", "WEEK"];
    let counts = "NS US MS S H NANOS MICROS MILLIS SECS MICROSECONDS MILLISECONDS SECONDS MINUTES HOURS DAYS";
    let is_count = |word: &str| counts.split(' ').any(|count| count == word);
    let words: Vec<&str> = name.trim_start_matches("ONE_").split('_').collect();
    let is_named_so = match words[..] {
        [unit] => units.contains(&unit),
        [unit, count] => units.contains(&unit) && is_count(count),
        [count, "PER" | "A" | "AN" | "IN", unit] => is_count(count) && (units.contains(&unit) || is_count(unit)),
        _ => false,
    };
    let numbers = ["i32", "u32", "i64", "u64", "usize", "f64"];
    is_named_so && (type_name.ends_with("Duration") || numbers.contains(&type_name))
}

#[test]
fn units_of_time_are_defined_once() {
    // The cluster cannot depend on the conventions, and the conventions cannot depend on jiff for `SignedDuration`.
    let homes = ["actors/conventions/src/time.rs", "cluster/src/clock.rs", "simulator/bench/src/merit.rs"];
    let mut files_with_units = BTreeSet::new();
    for file in sources() {
        let name = file.strip_prefix(root()).unwrap().to_str().unwrap();
        let source = std::fs::read_to_string(&file).unwrap();
        let mut constants = source.split("const ").skip(1).filter_map(|rest| rest.split_once(" =")?.0.split_once(": "));
        if constants.any(|(constant, type_name)| is_unit_of_time(constant, type_name)) {
            files_with_units.insert(name.to_owned());
        }
    }
    assert_eq!(Vec::from_iter(files_with_units), homes, "import units of time from `kvarter_conventions::time`");
}

#[test]
fn a_module_stands_beside_its_directory() {
    for file in sources() {
        assert_ne!(file.file_name(), Some(OsStr::new("mod.rs")), "{}", file.display());
    }
}

#[test]
fn every_test_that_a_promise_cites_exists() {
    let sources: String = sources().iter().map(|file| std::fs::read_to_string(file).unwrap()).collect();
    let functions: BTreeSet<&str> =
        sources.split("fn ").skip(1).filter_map(|rest| rest.split(['(', '<']).next()).collect();
    let promises = std::fs::read_to_string(root().join("node/docs/reference/guarantees.md")).unwrap();
    let tests = promises.lines().filter_map(|line| line.strip_prefix("  - `")?.split('`').next());
    let (there, gone): (Vec<_>, Vec<_>) = tests.partition(|test| functions.contains(test));
    assert!(gone.is_empty() && there.len() > 100, "{} tests are there, and these are not: {gone:?}", there.len());
}

#[test]
fn a_change_of_a_service_recompiles_no_shard_code() {
    let dependencies = &manifest("actors")["dependencies"];
    assert!(dependencies.get("kvarter-control").is_some() && dependencies.get("kvarter-services").is_none());
}

/// Finds calls such as `twin.text("status")` outside of tests: a reading function with the name of a built-in
/// attribute. Fields of forms and queries, cells of a sheet, and members of an NGSI-LD entity do not count.
#[test]
fn clients_read_no_built_in_attribute_by_string() {
    let clients = ["cli", "edge", "shared/import", "shared/kit", "shared/records"];
    let readers = ["cells", "current", "flag", "holder", "number", "observed_at", "text", "time", "value"];
    let kinds: String = kvarter_control::kinds::SOURCES.iter().map(|(_, _, document)| *document).collect();
    let mut reads = Vec::new();
    for file in sources() {
        let name = file.strip_prefix(root()).unwrap().to_str().unwrap();
        if name.contains("test") || !clients.iter().any(|client| name.starts_with(&format!("node/{client}/"))) {
            continue;
        }
        let source = std::fs::read_to_string(&file).unwrap();
        let code = source.split("mod tests {").next().unwrap();
        for (index, opening) in code.match_indices("(\"") {
            let attribute = code[index + opening.len()..].split('"').next().unwrap();
            let mut words = code[..index].rsplit(|sign: char| !sign.is_alphanumeric() && sign != '_');
            let is_read = readers.contains(&words.next().unwrap());
            let is_field = words
                .next()
                .is_some_and(|owner| ["fields", "form", "query", "typed", "writer", "entity"].contains(&owner));
            if is_read && !is_field && kinds.contains(&format!("\n    name: {attribute}\n")) {
                reads.push(format!("{name}: {attribute}"));
            }
        }
    }
    assert!(reads.is_empty(), "read these with `kvarter_records::Record`: {reads:#?}");
}

/// `cargo test` leaves out a target with `test = false` or with required features.
#[test]
fn every_test_is_run_by_cargo_test_or_by_the_gate() {
    let listing = ["metadata", "--offline", "--no-deps", "--format-version", "1"];
    let metadata = Command::new(env!("CARGO")).args(listing).output().unwrap();
    let metadata: serde_json::Value = serde_json::from_slice(&metadata.stdout).unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    let mut left_out = BTreeSet::new();
    for target in packages.iter().flat_map(|package| package["targets"].as_array().unwrap()) {
        let is_run = target["test"] == true && target["required-features"].is_null();
        let source = std::fs::read_to_string(target["src_path"].as_str().unwrap()).unwrap();
        let is_library_with_modules = target["kind"][0] == "lib" && source.contains("mod ");
        let has_tests = target["kind"][0] == "test" || is_library_with_modules || source.contains("#[cfg(test)]");
        if has_tests && !is_run {
            left_out.insert(target["name"].as_str().unwrap());
        }
    }
    let gate = std::fs::read_to_string(root().join(".ci/tests")).unwrap();
    let named = gate.lines().find_map(|line| line.strip_prefix("targets=(")?.strip_suffix(')')).unwrap();
    assert_eq!(left_out, named.split(' ').collect(), "`targets` in .ci/tests must name what `cargo test` leaves out");

    for file in sources() {
        let source = std::fs::read_to_string(&file).unwrap();
        assert!(!source.lines().any(|line| line.trim_start().starts_with("#[ignore")), "{}", file.display());
    }
}
