//! The servers of a town's directory: the present ones in `nodes`, and the former ones in `retired`.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use kvarter_kit::tls::read_pem_text;
use kvarter_server::config::address;

use super::document::Document;
use crate::certificates::{Holder, normal_host};
use crate::certs::DAYS_DEFAULT;

/// With fewer, the cluster stops when one is lost.
const SERVERS_MIN: usize = 3;
/// Each certificate has these hosts, so they identify no server.
const LOOPBACK: [&str; 2] = ["localhost", "127.0.0.1"];
pub(super) const PRESENT_DIR: &str = "nodes";
pub(super) const RETIRED_DIR: &str = "retired";
pub(super) const JOIN: &[&str] = &["cluster", "join"];
const PEER_ADDRESS: &[&str] = &["peer", "address"];
const API_ADDRESS: &[&str] = &["api", "address"];

/// A server as it is typed: its name, and at least one host.
pub(crate) type NamedHosts = (String, Vec<String>);

#[derive(Clone, Debug)]
pub(super) struct Server {
    pub(super) name: String,
    /// Never empty.
    pub(super) hosts: Vec<String>,
    pub(super) dir: PathBuf,
    pub(super) settings: Document,
}

impl Server {
    fn read(dir: PathBuf) -> anyhow::Result<Self> {
        // A name that was retired before has a number, as in `kv3.2`.
        let name = dir.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let certificate = read_pem_text(&dir.join("node.pem"))?;
        let hosts = own_hosts(&Holder::of(&certificate, DAYS_DEFAULT)?.hosts);
        ensure!(!hosts.is_empty(), "its certificate has no host");
        Ok(Self { name, hosts, settings: Document::read(&dir.join("node.toml"))?, dir })
    }

    /// Another server in the town's directory `town`, with the settings and ports of this one.
    pub(super) fn copy_as(&self, (name, hosts): &NamedHosts, town: &Path) -> anyhow::Result<Self> {
        let dir = town.join(PRESENT_DIR).join(name);
        let mut settings = self.settings.clone();
        if !self.is(name, hosts) {
            settings.set(&["name"], name.as_str())?;
            for (key, old) in [(PEER_ADDRESS, self.peer_address()), (API_ADDRESS, self.api_address())] {
                let port =
                    port_of(&old).with_context(|| format!("{}: `{old}` has no port", settings.file.display()))?;
                settings.set(key, address(&hosts[0], port))?;
            }
        }
        settings.file = dir.join("node.toml");
        Ok(Self { name: name.clone(), hosts: own_hosts(hosts), dir, settings })
    }

    pub(super) fn peer_address(&self) -> String {
        self.settings.text(PEER_ADDRESS).map_or_else(|| address(&self.hosts[0], 7401), str::to_owned)
    }

    pub(super) fn api_address(&self) -> String {
        self.settings.text(API_ADDRESS).map_or_else(|| address(&self.hosts[0], 7400), str::to_owned)
    }

    pub(super) fn is(&self, name: &str, hosts: &[String]) -> bool {
        self.name == name && self.hosts == own_hosts(hosts)
    }

    /// Whether `word` is its name or one of its hosts.
    pub(super) fn is_called(&self, word: &str) -> bool {
        let word = normal_host(word);
        self.hosts.iter().chain([&self.name]).any(|own| own.eq_ignore_ascii_case(&word))
    }

    /// Whether `endpoint` is its API, under any of its hosts.
    pub(super) fn is_at(&self, endpoint: &str) -> bool {
        let has_host = |port| self.hosts.iter().any(|host| address(host, port).eq_ignore_ascii_case(endpoint));
        endpoint == self.api_address() || port_of(&self.api_address()).is_some_and(has_host)
    }
}

pub(crate) struct Roster {
    pub(super) dir: PathBuf,
    /// In the order of `cluster.join`, so that a further server does not change which nodes form a restored cluster.
    pub(super) present: Vec<Server>,
    pub(super) retired: Vec<Server>,
}

impl Roster {
    pub(crate) fn read(dir: &Path) -> anyhow::Result<Self> {
        let mut present = servers_in(&dir.join(PRESENT_DIR))?;
        let order = present.iter().find_map(|server| server.settings.list(JOIN)).unwrap_or_default();
        present
            .sort_by_key(|server| order.iter().position(|peer| *peer == server.peer_address()).unwrap_or(usize::MAX));
        Ok(Self { dir: dir.to_owned(), present, retired: servers_in(&dir.join(RETIRED_DIR))? })
    }

    /// Also finds a retired server, so that a command can be repeated.
    pub(super) fn find(&self, word: &str) -> anyhow::Result<&Server> {
        let found = self.present.iter().chain(self.retired.iter().rev()).find(|server| server.is_called(word));
        found.with_context(|| format!("there is no server `{word}`; there are {}", self.listing(true).join(", ")))
    }

    pub(super) fn listing(&self, has_names: bool) -> Vec<String> {
        let line = |Server { name, hosts, .. }: &Server| {
            if has_names { format!("{name}={}", hosts[0]) } else { hosts[0].clone() }
        };
        self.present.iter().map(line).collect()
    }
}

/// Checks all servers of a town, given with their names and first hosts.
pub(crate) fn check_servers(servers: &[(String, String)]) -> anyhow::Result<()> {
    let mut names = BTreeSet::new();
    let mut hosts = BTreeSet::new();
    for (name, host) in servers {
        ensure!(name.contains(char::is_alphabetic), "the name `{name}` needs at least one letter");
        ensure!(hosts.insert(host.to_lowercase()), "{host} is there twice");
        ensure!(names.insert(name.to_lowercase()), "two servers are called {name}: name one, as in NAME={host}");
    }
    let count = servers.len();
    ensure!(
        count >= SERVERS_MIN,
        "the town needs at least {SERVERS_MIN} servers to survive a loss, and would have {count}"
    );
    Ok(())
}

/// Sorted. A missing directory has none.
pub(super) fn entries(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let entries = match std::fs::read_dir(dir) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.with_context(|| dir.display().to_string())?,
    };
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<anyhow::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

fn servers_in(dir: &Path) -> anyhow::Result<Vec<Server>> {
    let certified = entries(dir)?.into_iter().filter(|dir| dir.join("node.pem").exists());
    certified.map(|dir| Server::read(dir.clone()).with_context(|| dir.display().to_string())).collect()
}

fn own_hosts(hosts: &[String]) -> Vec<String> {
    let further = hosts.iter().skip(1).filter(|host| !LOOPBACK.contains(&host.as_str()));
    hosts.first().into_iter().chain(further).cloned().collect()
}

fn port_of(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}
