//! What a change of servers writes, keeps and refuses.

use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::Path;

use clap::Parser;
use tempfile::TempDir;

use super::ServerCommand;
use crate::setup::EDGE_FILE;
use crate::setup::tests::{files, set_up, settings};

const PROFILE: &str = "clients/operator/client.toml";

#[derive(Parser)]
struct Line {
    #[command(subcommand)]
    command: ServerCommand,
}

/// Begins with kv1.example, kv2.example and kv3=10.0.0.3.
struct Town(TempDir);

impl Town {
    fn new() -> Self {
        let town = Self(tempfile::tempdir().unwrap());
        set_up(town.dir(), &[]).unwrap();
        town
    }

    fn dir(&self) -> &Path {
        self.0.path()
    }

    /// `line` lacks the directory.
    fn call(&self, line: &str) -> anyhow::Result<String> {
        let mut words: Vec<&str> = ["server"].into_iter().chain(line.split(' ')).collect();
        words.insert(2, self.dir().to_str().unwrap());
        Ok(Line::try_parse_from(words)?.command.execute()?.join("\n"))
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.dir().join(file)).unwrap()
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.dir().join(file), text).unwrap();
    }
}

#[test]
fn after_three_replacements_all_files_name_only_the_present_servers() {
    let town = Town::new();
    for copy in ["edge/bins.toml", "vendor.toml"] {
        town.write(copy, &town.read(PROFILE));
    }
    for line in ["replace kv3 kv4.example", "replace kv1.example kv0.example", "replace kv2 kv2=fd00::2"] {
        town.call(line).unwrap();
        assert_eq!(town.call(line).unwrap(), "", "a repetition changes nothing");
    }
    town.call(&format!("update {}/vendor.toml", town.dir().display())).unwrap();
    assert_eq!(town.call("list --names").unwrap(), "kv4=kv4.example\nkv0=kv0.example\nkv2=fd00::2");
    for server in ["kv0", "kv2", "kv4"] {
        assert_eq!(
            settings(town.dir(), server).cluster.join,
            ["kv4.example:7401", "kv0.example:7401", "[fd00::2]:7401"]
        );
    }
    for file in ["nodes/kv4/edge/edge.toml", PROFILE, "edge/bins.toml", "vendor.toml"] {
        assert!(town.read(file).contains(r#"["kv4.example:7400", "kv0.example:7400", "[fd00::2]:7400"]"#), "{file}");
    }
}

#[test]
fn a_successor_gets_the_settings_files_and_parts_but_its_own_key() {
    let town = Town::new();
    let edited = format!("zone = 'hall' # ours\n{}", town.read("nodes/kv2/node.toml"));
    town.write("nodes/kv2/node.toml", &edited.replace("kv2.example:7401", "kv2.example:9401"));
    town.write("nodes/kv2/map.json", "{}");
    town.write(EDGE_FILE, "connect.pumps.servers = 'KV2.example' # cable\n[portal]\nservers = ['kv2', 'town']");
    let output = town.call("replace kv2 kv4.example").unwrap();
    assert!(output.contains(r#"zone = "hall""#) && output.contains("[connect.pumps] will run on kv4"), "{output}");
    assert!(town.read("nodes/kv4/node.toml").starts_with("zone = 'hall' # ours\n"));
    assert_eq!(settings(town.dir(), "kv1").cluster.join[2], "kv4.example:9401");
    assert_eq!(town.read("nodes/kv4/map.json"), "{}");
    assert_ne!(town.read("nodes/kv4/node.key"), town.read("retired/kv2/node.key"));
    assert_eq!(
        town.read(EDGE_FILE),
        "connect.pumps.servers = [\"kv4\"] # cable\n[portal]\nservers = [\"kv4\", \"town\"]"
    );
}

#[test]
fn comments_modes_and_other_addresses_stay() {
    let town = Town::new();
    let before =
        "\u{feff}# Å\r\nendpoints = [ # all\n 'kv1.example:7400', # hall, [1]\n '10.0.0.3:7400', # old\n 'lb:1'] # end";
    town.write(PROFILE, before);
    std::fs::set_permissions(town.dir().join(PROFILE), std::fs::Permissions::from_mode(0o640)).unwrap();
    town.write("clients/balanced.toml", "endpoints = ['lb:1']");
    assert!(town.call("replace kv3 kv4").unwrap().contains("balanced.toml keeps lb:1"));
    let list = r#"[ # all
    "kv1.example:7400", # hall, [1]
    "lb:1",
    "kv2.example:7400",
    "kv4:7400",
    # old
]"#;
    assert_eq!(town.read(PROFILE), format!("\u{feff}# Å\r\nendpoints = {list} # end"));
    assert_eq!(town.dir().join(PROFILE).metadata().unwrap().permissions().mode() & 0o777, 0o640);
    assert_eq!(town.read("clients/balanced.toml"), "endpoints = ['lb:1']");
}

#[test]
fn a_refused_change_writes_nothing() {
    let town = Town::new();
    let refuses = |line: &str, hint: &str| {
        let before = files(town.dir());
        let error = format!("{:#}", town.call(line).unwrap_err());
        assert!(error.contains(hint), "{line}: {error}");
        assert_eq!(files(town.dir()), before, "{line}");
    };
    refuses("retire kv3", "at least 3");
    refuses("replace kv3 kv1.example", "at least 3");
    refuses("replace kv33 kv4.example", "no server `kv33`");
    refuses("add kv3.example", "other hosts");
    refuses("add kv4=kv1.example", "twice");
    refuses("add 4=kv4.example", "letter");
    refuses(&format!("update {}/nodes/kv1/node.toml", town.dir().display()), "no client profile");
    town.call("add kv4.example").unwrap();
    town.write(EDGE_FILE, "[archive]\nservers = ['kv3']");
    refuses("retire kv3", "[archive] runs on kv3");
    town.write(PROFILE, "endpoints = [");
    refuses("retire kv4", "client.toml first");
    std::fs::remove_dir_all(town.dir().join("authority")).unwrap();
    refuses("replace kv1 kv5.example", "copy it back");
}

#[test]
fn an_old_setup_command_neither_revives_nor_retires_a_server() {
    let town = Town::new();
    town.call("add kv4.example").unwrap();
    let before = files(town.dir());
    assert!(set_up(town.dir(), &[]).unwrap().contains("kept kv4"));
    let error = set_up(town.dir(), &[("--server", "kv1.example kv2.example kv5.example")]).unwrap_err();
    assert!(error.to_string().contains("more servers than it adds"), "{error}");
    assert_eq!(files(town.dir()), before);

    let output = set_up(town.dir(), &[("--server", "kv1.example kv2.example kv4.example kv5.example")]).unwrap();
    assert!(output.contains("retired kv3:"), "{output}");
    let before = files(town.dir());
    let error = set_up(town.dir(), &[]).unwrap_err().to_string();
    assert!(error.contains("kv3 is retired") && error.contains("kvarter server"), "{error}");
    assert_eq!(files(town.dir()), before);
}

#[test]
fn a_revived_server_waits_for_a_new_authority_and_gets_a_new_certificate() {
    let town = Town::new();
    town.write("nodes/kv3/map.json", "{}");
    let old_key = town.read("nodes/kv3/node.key");
    town.call("replace kv3 kv4.example").unwrap();
    let other = Town::new();
    let trusted = other.read("authority/ca.pem");
    for file in ["authority/authority.pem", "authority/authority.key"] {
        town.write(file, &other.read(file));
    }
    town.write("authority/ca.pem", &format!("{trusted}{}", town.read("authority/ca.pem")));
    let before = files(town.dir());
    let error = format!("{:#}", town.call("add kv3=10.0.0.3").unwrap_err());
    assert!(error.contains("ten minutes"), "{error}");
    assert_eq!(files(town.dir()), before);

    town.write("authority/ca.pem", &trusted);
    town.call("add kv3=10.0.0.3").unwrap();
    assert_ne!(town.read("nodes/kv3/node.key"), old_key);
    assert_eq!(town.read("nodes/kv3/ca.pem"), trusted);
    assert_eq!(town.read("nodes/kv3/map.json"), "{}");
}

#[test]
fn a_file_keeps_its_owner() {
    let town = Town::new();
    let file = town.dir().join(PROFILE);
    let owner = || file.metadata().map(|it| (it.uid(), it.gid())).unwrap();
    if owner().0 == 0 {
        chown(&file, Some(1), Some(2)).unwrap();
    }
    let before = owner();
    town.call("add kv4.example").unwrap();
    assert_eq!(owner(), before);
}

#[test]
fn setup_refuses_to_drop_a_server_that_a_part_runs_on() {
    let town = Town::new();
    town.write(EDGE_FILE, "[portal]\nservers = ['kv2', 'kv3']");
    let before = files(town.dir());
    let error = set_up(town.dir(), &[("--server", "kv1.example kv2.example kv33.example")]).unwrap_err();
    assert!(error.to_string().contains("[portal] runs on kv3"), "{error}");
    assert_eq!(files(town.dir()), before);
}

#[test]
fn an_edge_file_from_a_backup_gets_the_new_servers() {
    let town = Town::new();
    for lost in ["authority", "nodes", "clients"] {
        std::fs::remove_dir_all(town.dir().join(lost)).unwrap();
    }
    set_up(town.dir(), &[("--server", "a b c")]).unwrap();
    assert!(town.read(EDGE_FILE).contains(r#"endpoints = ["a:7400", "b:7400", "c:7400"]"#));
}

#[test]
fn a_mistyped_host_is_corrected_by_the_command_in_the_refusal() {
    let town = Town::new();
    town.call("replace kv1 kv4.exmaple").unwrap();
    let refusal = town.call("replace kv1 kv4.example").unwrap_err().to_string();
    assert!(refusal.ends_with(" kv4 kv4=kv4.example`"), "{refusal}");
    let steps = town.call("replace kv4 kv4=kv4.example").unwrap();
    assert!(steps.contains("changed the hosts of kv4 to kv4.example"), "{steps}");
    assert!(!steps.contains("retired kv4") && !steps.contains("added kv4"), "{steps}");
    assert!(steps.contains("If kv4.exmaple has ever joined") && steps.contains("start nothing yet"), "{steps}");
}
