//! What `kvarter setup` writes and prints, from the templates beside this file. Pure.

use std::path::Path;

use kvarter_server::config::address;
use toml::Value;

use super::town::Town;
use super::{EDGE_FILE, LANGUAGES_DIR, OPERATOR};

pub(super) fn edge_file(town: &Town) -> String {
    let endpoints = town.servers.iter().map(|(_name, host)| Value::String(address(host, 7400)));
    let sharing = if town.has_backups_in_directory() {
        "# All servers mount this directory, so any of them can take the backups.\nshared = true"
    } else {
        "# The store's variables, such as AWS_ACCESS_KEY_ID, are in secrets/edge.env."
    };
    format!(
        include_str!("edge.toml.txt"),
        endpoints = Value::Array(endpoints.collect()),
        language = town.language,
        place = town.backups,
        sharing = sharing,
    )
}

pub(super) fn readme(town: &Town, has_own_texts: bool) -> String {
    let variables = if town.has_backups_in_directory() { "" } else { "set -a; . /etc/kvarter/edge/secrets/edge.env; " };
    format!(
        include_str!("README.txt"),
        title = town.title,
        time_zone = town.time_zone,
        language = town.language,
        currency = town.currency,
        place = town.backups,
        export = export("\"$PWD\"", has_own_texts),
        variables = variables,
    )
}

/// `dir` is absolute.
pub(super) fn next_steps(town: &Town, dir: &Path, has_own_texts: bool) -> String {
    let dir = quoted(&dir.to_string_lossy());
    let preparation = if town.has_backups_in_directory() {
        format!("{} must be on a share that all servers mount.", town.backups)
    } else {
        format!("Write the variables of the object store, such as AWS_ACCESS_KEY_ID=…, to {dir}/edge/secrets/edge.env.")
    };
    let start_nodes = for_each_server(town, |name, host| {
        format!("scp -r {dir}/nodes/{name}/* {} && ssh root@{host} systemctl enable --now kvarter", destination(host))
    });
    let start_edges =
        for_each_server(town, |_name, host| format!("ssh root@{host} systemctl enable --now kvarter-edge"));
    format!(
        "Keep a copy of these offline, apart from the servers, the backups and this machine:
  {dir}/edge/secrets/backup-encryption.key    without it, no backup can be restored
  {dir}/authority                             it can issue an admin's certificate, so put it on no server

{preparation}
With the package installed on each server, start the town:
  {}
{start_nodes}
  kvarter edge enrol --yes
{start_edges}

After the first backup, confirm your copy of its key with `kvarter confirm-backup-key COPY`.
Then `kvarter doctor` says what is missing. {dir}/README.txt explains the files.",
        export(&dir, has_own_texts)
    )
}

/// Lets later commands find the town. `dir` is a word of the shell.
fn export(dir: &str, has_own_texts: bool) -> String {
    let texts = if has_own_texts { format!(" KVARTER_LANGUAGES={dir}/{LANGUAGES_DIR}") } else { String::new() };
    format!("export KVARTER_PROFILE={dir}/clients/{OPERATOR}/client.toml KVARTER_EDGE_CONFIG={dir}/{EDGE_FILE}{texts}")
}

/// An indented line for each, from its name and its host.
fn for_each_server(town: &Town, command: impl Fn(&str, &str) -> String) -> String {
    let lines: Vec<String> = town.servers.iter().map(|(name, host)| format!("  {}", command(name, host))).collect();
    lines.join("\n")
}

/// For `scp`, which needs brackets around an IPv6 address.
fn destination(host: &str) -> String {
    if host.contains(':') { format!("'root@[{host}]:/etc/kvarter/'") } else { format!("root@{host}:/etc/kvarter/") }
}

/// As one word of the shell.
fn quoted(text: &str) -> String {
    let is_plain = text.chars().all(|sign| sign.is_ascii_alphanumeric() || "/._-".contains(sign));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}
