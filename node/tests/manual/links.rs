//! Links, anchors and paths in all Markdown pages, and the way from the index to each page.
use std::collections::{BTreeMap, BTreeSet};

use crate::page::Page;
use crate::repository;

const INDEX: &str = "node/docs/README.md";
const CHANGELOG: &str = "node/docs/changelog.md";
const README_WORDS_MAX: usize = 700;

/// A name with one of these endings is a file of the repository. Users have files with other endings, too.
const SOURCE_ENDINGS: [&str; 4] = [".rs", ".proto", ".md", ".js"];

/// The path that a link leads to, and its anchor. `None` for a link to another site.
fn resolve(page: &str, link: &str) -> Option<(String, String)> {
    if link.contains("://") || link.starts_with("mailto:") {
        return None;
    }
    let (target, anchor) = link.split_once('#').unwrap_or((link, ""));
    let mut parts: Vec<_> = page.split('/').collect();
    if !target.is_empty() {
        parts.pop();
    }
    for part in target.split('/') {
        match part {
            "" | "." => {}
            ".." if !parts.is_empty() => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    Some((parts.join("/"), anchor.to_owned()))
}

/// Whether a text in backticks claims to be a path in the repository. Patterns such as `kinds/NAME.yaml` do not.
fn is_path(code: &str) -> bool {
    let is_plain = code.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-".contains(letter));
    let is_placeholder = |word: &str| word.len() > 1 && word != "README" && !word.contains(char::is_lowercase);
    let has_placeholder = code.split(|letter: char| !letter.is_ascii_alphabetic()).any(is_placeholder);
    let starts_at_root = code.split_once('/').is_some_and(|(first, _)| repository::paths().contains(first));
    let is_source = SOURCE_ENDINGS.iter().any(|ending| code.ends_with(ending) && code != *ending);
    is_plain && !has_placeholder && !code.starts_with('/') && (starts_at_root || is_source)
}

/// A page may leave out the first directories of a path.
fn exists(path: &str) -> bool {
    let path = path.trim_start_matches("./").trim_start_matches("../").trim_end_matches('/');
    let ending = format!("/{path}");
    repository::paths().iter().any(|known| known == path || known.ends_with(&ending))
}

#[test]
fn every_link_leads_to_a_file_and_its_anchor() {
    let pages = Page::all();
    let anchors: BTreeMap<_, _> = pages.iter().map(|page| (&page.path, page.anchors())).collect();
    let mut count = 0;
    let mut broken = Vec::new();
    for page in &pages {
        for line in &page.prose {
            for link in line.links() {
                let Some((path, anchor)) = resolve(&page.path, &link) else { continue };
                let has_anchor = anchor.is_empty() || anchors.get(&path).is_some_and(|all| all.contains(&anchor));
                if !repository::paths().contains(&path) || !has_anchor {
                    broken.push(format!("{}:{}: {link}", page.path, line.number));
                }
                count += 1;
            }
        }
    }
    assert!(count > 100, "only {count} links were found");
    assert!(broken.is_empty(), "these links lead nowhere:\n{}", broken.join("\n"));
}

#[test]
fn every_path_that_a_page_names_exists() {
    let mut count = 0;
    let mut missing = Vec::new();
    for page in Page::all() {
        for line in &page.prose {
            for path in line.code().filter(|code| is_path(code)) {
                if !exists(path) {
                    missing.push(format!("{}:{}: {path}", page.path, line.number));
                }
                count += 1;
            }
        }
    }
    assert!(count > 30, "only {count} paths were found");
    assert!(missing.is_empty(), "the repository does not have these paths:\n{}", missing.join("\n"));
}

#[test]
fn paths_are_distinguished_from_devices_and_patterns() {
    for path in ["peer/gone.rs", "node/gone", ".ci/gone", "gone/README.md"] {
        assert!(is_path(path) && !exists(path), "{path}");
    }
    for other in ["harbour/lamp-1", "actors/kinds/NAME.yaml", "lamps.csv", "/etc/kvarter/node.toml", "node/*.rs"] {
        assert!(!is_path(other), "{other}");
    }
}

#[test]
fn every_page_is_reachable_from_the_index() {
    let pages = Page::all();
    let mut unreached: BTreeMap<&str, &Page> = pages.iter().map(|page| (&*page.path, page)).collect();
    // Readers begin there.
    unreached.remove("README.md");
    let mut open = vec![unreached.remove(INDEX).expect("there is an index")];
    while let Some(page) = open.pop() {
        let links = page.prose.iter().flat_map(|line| line.links());
        let targets: BTreeSet<_> = links.filter_map(|link| Some(resolve(&page.path, &link)?.0)).collect();
        // A link to a directory shows the list of its pages.
        let is_linked =
            |path: &str| targets.contains(path) || path.rsplit_once('/').is_some_and(|(dir, _)| targets.contains(dir));
        open.extend(unreached.extract_if(.., |path, _| is_linked(path)).map(|(_, page)| page));
    }
    assert!(unreached.is_empty(), "no links lead from {INDEX} to {:#?}", unreached.keys());
}

#[test]
fn the_readme_is_short() {
    let words = repository::read("README.md").split_whitespace().count();
    assert!(words <= README_WORDS_MAX, "README.md has {words} words, at most {README_WORDS_MAX} are allowed");
}

/// Whether a text in backticks looks like the short or the full hash of a commit.
fn is_commit(code: &str) -> bool {
    let is_hex = code.chars().all(|letter| matches!(letter, '0'..='9' | 'a'..='f'));
    matches!(code.len(), 7..=12 | 40) && is_hex && code.contains(char::is_alphabetic) && code.contains(char::is_numeric)
}

#[test]
fn only_the_changelog_names_commits() {
    let changelog = repository::read(CHANGELOG);
    let released: Vec<_> = changelog.split('`').filter(|code| is_commit(code)).map(|commit| &commit[..7]).collect();
    assert_eq!(released.len(), 5, "only the releases before 0.2.0 are known by their commits");
    let mut found = Vec::new();
    for page in Page::all().iter().filter(|page| page.path != CHANGELOG) {
        for line in page.prose.iter().chain(page.blocks.iter().flat_map(|block| &block.lines)) {
            if line.code().any(is_commit) || released.iter().any(|commit| line.text.contains(commit)) {
                found.push(format!("{}:{}", page.path, line.number));
            }
        }
    }
    assert!(found.is_empty(), "name a release of {CHANGELOG} instead of a commit:\n{}", found.join("\n"));
}
