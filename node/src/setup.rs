//! `kvarter setup`: all files that a new town needs on its servers, in one directory.
//!
//! `town` checks the options, and `texts` words the files. Certificates and `node.toml` are those of `kvarter certs`.
//! Deliberately not here: renewals. Files that exist change only where they name servers, which `crate::servers` does.

#[cfg(test)]
pub(crate) mod tests;
mod texts;
mod town;

use std::collections::BTreeMap;
use std::io::Write as _;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use kvarter_edge::credential::create_key;
use kvarter_kit::tls::read_pem_text;
use kvarter_languages::Source;
use kvarter_server::Config;

use self::town::Town;
use crate::certificates::{AUTHORITY, Holder, Renewal};
use crate::certs::{self, DAYS_DEFAULT, Directory, OPERATOR, TRUSTED_BY_EDGE, parse_node};
use crate::servers::{Change, NamedHosts, Roster};

pub(crate) const EDGE_FILE: &str = "edge/edge.toml";
/// The town's own texts, if it has any.
const LANGUAGES_DIR: &str = "languages";
/// One for each sort of part, and the one that encrypts backups.
const KEYS: [&str; 7] = ["connect", "publish", "notifier", "portal", "archive", "backup", "backup-encryption"];

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter setup city --server kv1.example kv2.example kv3.example --town Aarhus \\
    --time-zone Europe/Copenhagen --language da --currency DKK --backups /srv/backups/kvarter
  kvarter setup city --server kv1=10.0.0.11 kv2=10.0.0.12 kv3=10.0.0.13 --town Lund \\
    --time-zone Europe/Stockholm --language en --currency SEK --rate 11.2 --backups s3://lund/kvarter

It prints the commands that start the town. Repeating it adds what is missing. A new server takes the place of \
one that you leave out. Only `kvarter server` shrinks the town, or brings a retired server back. DIR has:
  README.txt         what each file is, and how to change the town
  nodes/NAME         for that server, as /etc/kvarter: certificate, key, node.toml, and a link to the next directory
  edge               for all servers: edge.toml with the notifier and an encrypted backup, and their keys
  clients/operator   the profile of the only admin
  authority          signs certificates

For a language other than en and da, first put its texts into DIR/languages: see `kvarter languages --help`.")]
pub(crate) struct SetupArguments {
    /// Directory for the files; created if missing
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// The servers, at least three, each with the host names and addresses by which others reach it. Without NAME, one
    /// is named after its first host
    #[arg(long = "server", value_name = "[NAME=]HOST[,HOST…]", required = true, num_args = 1.., value_parser = parse_node)]
    servers: Vec<NamedHosts>,
    /// Name of the town, for the page, the portal and reports
    #[arg(long, value_name = "NAME")]
    town: String,
    /// The town's time zone, e.g. Europe/Copenhagen
    #[arg(long, value_name = "ZONE")]
    time_zone: String,
    /// Language of mails and reports, and the portal's default, e.g. da
    #[arg(long)]
    language: String,
    /// Currency in which money is shown, e.g. DKK; any but EUR and DKK needs --rate
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Value of one euro in that currency
    #[arg(long)]
    rate: Option<f64>,
    /// Where backups go: a directory below /srv or /mnt that all servers mount, or an object store such as
    /// s3://BUCKET/PATH
    #[arg(long, value_name = "PLACE")]
    backups: String,
}

impl SetupArguments {
    pub(crate) fn run(&self, languages: &Source) -> anyhow::Result<ExitCode> {
        let summary = self.write(languages)?;
        writeln!(std::io::stdout(), "\n{summary}")?;
        Ok(ExitCode::SUCCESS)
    }

    /// Checks everything, and then writes what is missing. Returns what the operator must know.
    fn write(&self, built_in: &Source) -> anyhow::Result<String> {
        let own_texts = Some(self.dir.join(LANGUAGES_DIR)).filter(|texts| texts.is_dir());
        let has_own_texts = own_texts.is_some();
        let town = Town::new(self, Source { town: own_texts, ..*built_in }.load())?;
        let store = Directory::new(self.dir.clone());
        let mut holders = store.holders(DAYS_DEFAULT)?;
        let missing = self.missing_certificates(&holders)?;
        ensure!(
            missing.is_empty() || holders.is_empty() || store.has_certificate(AUTHORITY),
            "{} has certificates, but not the directory `{AUTHORITY}` that signs further ones: copy it back",
            self.dir.display()
        );

        let had_servers = holders.keys().any(|role| role.starts_with("nodes/"));
        let mut changes = Vec::new();
        if had_servers {
            store.add_settings(&holders, &town.node_settings())?;
            changes = Change::to(&Roster::read(&self.dir)?, &self.servers)?.write()?;
            holders = store.holders(DAYS_DEFAULT)?;
        }
        let missing = self.missing_certificates(&holders)?;
        if !missing.is_empty() {
            store.keep(missing.clone(), Renewal::default())?;
            holders.extend(missing);
        }
        store.add_settings(&holders, &town.node_settings())?;
        // A key beside an existing file may be in use, and only kept elsewhere. A new one would lock the town out.
        let is_new = !self.dir.join(EDGE_FILE).exists();
        let secrets = self.dir.join("edge/secrets");
        // Only its files are private: `scp` copies the mode of a directory, and the edge must still enter it.
        std::fs::create_dir_all(&secrets).with_context(|| secrets.display().to_string())?;
        if is_new {
            KEYS.iter().try_for_each(|name| create_key(&secrets, name).map(drop))?;
        } else if !had_servers {
            Change::new(&Roster::read(&self.dir)?).adopt_edge()?;
        }
        let trusted = self.dir.join("clients").join(OPERATOR).join("ca.pem");
        store.add(TRUSTED_BY_EDGE, || read_pem_text(&trusted))?;
        store.add(EDGE_FILE, || Ok(texts::edge_file(&town)))?;
        store.add("README.txt", || Ok(texts::readme(&town, has_own_texts)))?;
        let mut remarks = Vec::new();
        for (name, _hosts) in &self.servers {
            let of_server = self.dir.join("nodes").join(name);
            link_shared(&of_server, "edge")?;
            if has_own_texts {
                link_shared(&of_server, LANGUAGES_DIR)?;
            }
            remarks.extend(remark_on_kept(&of_server.join("node.toml"), &town));
        }
        for name in holders.keys().filter_map(|role| role.strip_prefix("nodes/")) {
            if !self.servers.iter().any(|(named, _hosts)| named == name) {
                remarks.push(format!("kept {name}, which you have left out: `kvarter server retire` retires it"));
            }
        }
        if !is_new {
            remarks.push(format!("kept the parts in {}, and their keys", self.dir.join(EDGE_FILE).display()));
        }
        if is_new || changes.is_empty() {
            remarks.push(texts::next_steps(&town, &std::path::absolute(&self.dir)?, has_own_texts));
        }
        remarks.extend(changes);
        Ok(remarks.join("\n"))
    }

    /// Those of the servers and of the operator that are not among `held`.
    fn missing_certificates(&self, held: &BTreeMap<String, Holder>) -> anyhow::Result<BTreeMap<String, Holder>> {
        let nodes = self.servers.iter().map(|(name, hosts)| certs::node(name, hosts, DAYS_DEFAULT));
        let mut missing = BTreeMap::new();
        for (role, holder) in nodes.chain([certs::client(OPERATOR, DAYS_DEFAULT)]) {
            if let Some(known) = held.get(&role) {
                ensure!(
                    known.hosts == holder.hosts,
                    "{} has a certificate for other hosts: name those, or change them with `kvarter server replace`",
                    self.dir.join(&role).display()
                );
            } else {
                missing.insert(role, holder);
            }
        }
        Ok(missing)
    }
}

/// Links a directory that all servers have from that of one server. The link stays right if the whole is moved.
fn link_shared(of_server: &Path, name: &str) -> anyhow::Result<()> {
    let link = of_server.join(name);
    if link.symlink_metadata().is_ok() {
        return Ok(());
    }
    symlink(Path::new("../..").join(name), &link).with_context(|| link.display().to_string())
}

/// A note if the settings of a node are from earlier, and are not those that the options ask for.
fn remark_on_kept(file: &Path, town: &Town) -> Option<String> {
    match Config::load(Some(file), std::iter::empty()) {
        Ok(config) if town.is_set_in(&config.city) => None,
        Ok(_) => Some(format!("kept {}, although its [city] differs from these options", file.display())),
        Err(error) => Some(format!("kept {}, which a node refuses: {error}", file.display())),
    }
}
