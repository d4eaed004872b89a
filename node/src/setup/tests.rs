//! What `kvarter setup` writes, what it refuses, and what it keeps.

use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;

use clap::Parser;
use kvarter_edge::plan::{Plan, Selection};

use super::*;

const OPTIONS: [(&str, &str); 6] = [
    ("--server", "kv1.example kv2.example kv3=10.0.0.3"),
    ("--town", "Aarhus"),
    ("--time-zone", "europe/copenhagen"),
    ("--language", "da-DK"),
    ("--currency", "dkk"),
    ("--backups", "/srv/backups/kvarter"),
];

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    arguments: SetupArguments,
}

/// With [`OPTIONS`], except for those in `changed`.
pub(crate) fn set_up(dir: &Path, changed: &[(&str, &str)]) -> anyhow::Result<String> {
    let options: BTreeMap<&str, &str> = OPTIONS.iter().chain(changed).copied().collect();
    let mut words = vec!["setup", dir.to_str().unwrap()];
    for (option, value) in options {
        words.push(option);
        if option == "--server" { words.extend(value.split(' ')) } else { words.push(value) }
    }
    Line::try_parse_from(words)?.arguments.write(&source())
}

fn source() -> Source {
    Source { built_in: crate::locales::LOCALES, town: None }
}

/// The content of all files below `dir`, without those behind links.
pub(crate) fn files(dir: &Path) -> BTreeMap<PathBuf, String> {
    let mut all = BTreeMap::new();
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            all.insert(path.clone(), std::fs::read_to_string(&path).unwrap());
        } else if !path.is_symlink() {
            all.extend(files(&path));
        }
    }
    all
}

pub(crate) fn settings(dir: &Path, server: &str) -> Config {
    Config::load(Some(dir.join("nodes").join(server).join("node.toml").as_path()), std::iter::empty()).unwrap()
}

#[test]
fn each_node_accepts_its_settings_and_only_the_operator_is_an_admin() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let title = r#"St. John's "Old" \ {town} # Å"#;
    set_up(dir, &[("--town", title), ("--currency", "SEK"), ("--rate", "11")]).unwrap();
    for server in ["kv1", "kv2", "kv3"] {
        let Config { city, access, tls, .. } = settings(dir, server);
        assert_eq!((city.title.as_str(), city.time_zone.as_str()), (title, "Europe/Copenhagen"));
        assert_eq!((city.language.as_str(), city.currency.as_str(), city.exchange_rate), ("da", "SEK", 11.0));
        assert_eq!(access.grants, ["admin=client:operator"]);
        let of_edge = dir.join("nodes").join(server).join(TRUSTED_BY_EDGE);
        assert_eq!(std::fs::read(of_edge).unwrap(), std::fs::read(tls.ca).unwrap());
    }
}

#[test]
fn the_edge_accepts_its_file_with_and_without_the_examples() {
    kvarter_testing::use_ring();
    let sorts: Vec<_> = crate::edge::sorts(&source()).into_iter().map(Arc::new).collect();
    let dir = tempfile::tempdir().unwrap();
    let parts = |edge: &Path, text: &str| -> Vec<String> {
        // Parts find their files from the working directory, which tests share.
        let text = text.replace("\"secrets/", &format!("\"{}/secrets/", edge.display()));
        std::fs::write(edge.join("tried.toml"), text).unwrap();
        let plan = Plan::read(&edge.join("tried.toml"), &sorts, &Selection::default(), edge);
        plan.unwrap_or_else(|faults| panic!("{faults}")).parts.into_iter().map(|part| part.settings.name).collect()
    };
    let written = |name: &str, place: &str| {
        set_up(&dir.path().join(name), &[("--backups", place)]).unwrap();
        (dir.path().join(name).join("edge"), std::fs::read_to_string(dir.path().join(name).join(EDGE_FILE)).unwrap())
    };
    let (edge, text) = written("in-store", "s3://city/kvarter");
    assert_eq!(parts(&edge, &text), ["backup", "notifier"]);
    let (edge, text) = written("in-directory", "/srv/backups/kvarter/");
    assert_eq!(parts(&edge, &text), ["backup", "notifier"]);

    std::fs::write(edge.join("secrets/mail-password"), "secret").unwrap();
    let with_examples =
        text.lines().map(|line| if line.starts_with("# ") { line } else { line.trim_start_matches('#') });
    assert_eq!(
        parts(&edge, &with_examples.collect::<Vec<_>>().join("\n")),
        ["backup", "notifier", "bins", "levels", "portal"]
    );
}

#[test]
fn keys_are_private_and_in_no_other_file() {
    let dir = tempfile::tempdir().unwrap();
    let output = set_up(dir.path(), &[]).unwrap();
    let is_key = |path: &Path| path.extension().is_some_and(|end| end == "key");
    let (keys, others): (Vec<_>, Vec<_>) = files(dir.path()).into_iter().partition(|(path, _)| is_key(path));
    assert_eq!(keys.len(), KEYS.len() + 5, "with those of three nodes, the operator and the authority");
    for (path, key) in &keys {
        assert_eq!(std::fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600, "{}", path.display());
        assert!(!output.contains(key.trim()) && others.iter().all(|(_, text)| !text.contains(key.trim())));
    }
    assert!(output.contains("backup-encryption.key") && output.contains("root@10.0.0.3:/etc/kvarter/"), "{output}");
}

#[test]
fn a_wrong_option_is_explained_before_anything_is_written() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path().join("city");
    for (option, value, hint) in [
        ("--server", "kv1.example kv2.example", "at least 3"),
        ("--server", "kv.a kv.b kv.c", "NAME=kv.b"),
        ("--server", "a=kv b=kv c=other", "kv is there twice"),
        ("--server", "1=a 2=b 3=c", "at least one letter"),
        ("--town", "Aarhus\n[tls]", "on one line"),
        ("--time-zone", "Copenhagen", "did you mean Europe/Copenhagen?"),
        ("--time-zone", "+01:00", "such as Europe/Copenhagen"),
        ("--language", "de", "kvarter languages export"),
        ("--currency", "DKR", "did you mean DKK?"),
        ("--currency", "€", "ISO 4217"),
        ("--currency", "SEK", "--rate"),
        ("--rate", "NaN", "above 0"),
        ("--backups", "backups", "below /srv or /mnt"),
        ("--backups", "s3://", "s3://BUCKET/PATH"),
        ("--backups", "s3://me:s3cret@city", "without a password"),
    ] {
        let error = format!("{:#}", set_up(&dir, &[(option, value)]).unwrap_err());
        assert!(error.contains(hint) && !error.contains("s3cret"), "{option} {value}: {error}");
        assert!(!dir.exists(), "{option} {value}");
    }
}

#[test]
fn repeating_it_adds_a_server_and_changes_nothing_else() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    set_up(dir, &[]).unwrap();
    std::fs::write(dir.join(EDGE_FILE), "# edited").unwrap();
    let kept_offline = dir.join("edge/secrets/backup-encryption.key");
    std::fs::remove_file(&kept_offline).unwrap();
    let before = files(dir);

    let servers = ("--server", "kv1.example kv2.example kv3=10.0.0.3 kv4.example");
    let output = set_up(dir, &[servers, ("--town", "Odense")]).unwrap();
    let mut after = files(dir);
    after.retain(|path, _| !path.starts_with(dir.join("nodes/kv4")));
    for text in after.values_mut() {
        *text = text.replace(", \"kv4.example:7400\"", "").replace(", \"kv4.example:7401\"", "");
    }
    assert_eq!(after, before);
    assert_eq!(settings(dir, "kv1").cluster.join.len(), 4);
    assert!(output.contains("kv1/node.toml, although"), "{output}");

    let moved = set_up(dir, &[("--server", "kv1.example kv2.example kv3=10.0.0.9")]).unwrap_err();
    assert!(moved.to_string().contains("other hosts"), "{moved}");
    std::fs::remove_dir_all(dir.join(AUTHORITY)).unwrap();
    let unsigned = set_up(dir, &[("--server", "kv1.example kv2.example kv5.example")]).unwrap_err();
    assert!(unsigned.to_string().contains("copy it back"), "{unsigned}");
}

#[test]
fn a_language_of_the_town_reaches_each_server_once_staff_write_it() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    std::fs::create_dir_all(dir.join("languages/de")).unwrap();
    std::fs::write(dir.join("languages/de/formats.ftl"), "language-is-local = false\n").unwrap();
    let error = format!("{:#}", set_up(dir, &[("--language", "de")]).unwrap_err());
    assert!(error.contains("language-is-local = true"), "{error}");

    std::fs::write(dir.join("languages/de/formats.ftl"), "language-is-local = true\n").unwrap();
    assert!(set_up(dir, &[("--language", "de")]).unwrap().contains("KVARTER_LANGUAGES="));
    assert!(dir.join("nodes/kv2/languages/de/formats.ftl").exists());
}

#[test]
fn the_edge_trusts_a_new_authority() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    set_up(dir, &[]).unwrap();
    for lost in [AUTHORITY, "nodes", "clients"] {
        std::fs::remove_dir_all(dir.join(lost)).unwrap();
    }
    set_up(dir, &[]).unwrap();
    assert_eq!(std::fs::read(dir.join(TRUSTED_BY_EDGE)).unwrap(), std::fs::read(settings(dir, "kv1").tls.ca).unwrap());
}
