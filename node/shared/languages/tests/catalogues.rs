//! The built-in catalogues against each other, and against the code that uses them.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use kvarter_languages::check::{mismatches, omissions, variables};
use kvarter_languages::test_harness::{language, languages};

/// The content of each Rust file below a directory.
fn sources(directory: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() && !path.ends_with("node_modules") && !path.ends_with("languages/tests") {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(fs::read_to_string(path).unwrap());
        }
    }
    found
}

fn code() -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let all = [sources(&root.join("node")), sources(&root.join("actors"))].concat();
    all.iter().flat_map(|source| source.lines()).filter(|line| !line.trim_start().starts_with("//")).collect()
}

/// The arguments of a call whose opening parenthesis precedes `rest`.
fn arguments(rest: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    let mut is_quoted = false;
    for (index, sign) in rest.char_indices() {
        match sign {
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' if depth > 0 => depth -= 1,
            ',' | ')' if depth == 0 => {
                found.push(rest[start..index].trim());
                start = index + 1;
                if sign == ')' {
                    break;
                }
            }
            _ => {}
        }
    }
    found
}

#[test]
fn built_in_languages_have_no_ids_beyond_english_and_danish_is_complete() {
    for language in languages().iter() {
        let faults = mismatches(language, languages());
        assert!(faults.is_empty(), "{faults:#?}");
        assert_eq!(omissions(language, languages()), [""; 0]);
    }
    let missing: Vec<_> = language("en").ids().difference(language("da").ids()).collect();
    assert!(missing.is_empty(), "node/locales/da lacks {missing:?}");
}

#[test]
fn each_text_that_rust_asks_for_exists_and_gets_its_variables() {
    let english = variables(language("en").files());
    let code = code();
    let mut calls = 0;
    for (index, call) in code.match_indices("text!(") {
        let arguments = arguments(&code[index + call.len()..]);
        let Some(id) = arguments.get(1).and_then(|id| id.strip_prefix('"')?.strip_suffix('"')) else { continue };
        let given: BTreeSet<_> =
            arguments.iter().filter_map(|one| Some(one.split_once('=')?.0.trim().to_owned())).collect();
        assert!(
            english.get(id).is_some_and(|needed| needed.is_subset(&given)),
            "{id}: {given:?}, {:?}",
            english.get(id)
        );
        calls += 1;
    }
    assert!(calls > 300, "only {calls} calls were found");
}

/// The page's texts are checked with its JavaScript.
#[test]
fn each_text_is_used() {
    let code = code();
    let literals: BTreeSet<&str> = code.split('"').collect();
    let catalogue: String = language("en").files().iter().map(|file| file.content.as_str()).collect();
    let is_used = |id: &&String| literals.contains(id.as_str()) || catalogue.contains(&format!("{{ {id} }}"));
    let of_rust = language("en").ids().iter().filter(|id| !id.starts_with("page-") && *id != "format-locale");
    let unused: Vec<_> = of_rust.filter(|id| !is_used(id)).collect();
    assert!(unused.is_empty(), "{unused:?}");
}
