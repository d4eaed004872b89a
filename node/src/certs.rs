//! `kvarter certs`: certificates and initial settings for servers and clients, with a directory for each.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::{ErrorKind, Write as _};
use std::net::IpAddr;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use kvarter_api::Profile;
use kvarter_kit::file::{replace_file, replace_private_file};
use kvarter_kit::tls::read_pem_text;
use kvarter_server::config::{address, settings_of_server};

use crate::certificates::{self, AUTHORITY, Holder, Identity, Renewal, Store, normal_host};

/// Every node is also called from its own machine.
const LOOPBACK: [&str; 2] = ["localhost", "127.0.0.1"];
/// Of new certificates, unless `--days` is given.
pub(crate) const DAYS_DEFAULT: u32 = 365;
/// The nodes' setting with the first admin.
pub(crate) const GRANTS: &str = "access.grants";
/// The first admin, unless a client is named.
pub(crate) const OPERATOR: &str = "operator";
/// The authorities that the edge trusts, in a directory from `kvarter setup`.
pub(crate) const TRUSTED_BY_EDGE: &str = "edge/ca.pem";

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter certs city --node kv1.example --node kv2.example --node kv3.example --client operator
  kvarter certs city --node kv1=10.0.0.11 --node kv2=10.0.0.12 --node kv3=10.0.0.13
  kvarter certs city --client traffic                     one more client
  kvarter certs city                                      renew what is due

In a new DIR, the first --client is the cluster's admin; without one, that is a new client `operator`. Other clients \
have no rights until the admin runs `kvarter role grant`.

Existing certificates are renewed when two thirds of their time have passed, or when their hosts have changed. \
Unless --days is 42 or less, so are those that end within 14 days. The \
directory DIR has:
  nodes/NAME     for that server, as /etc/kvarter: certificate, key, and node.toml with all settings
  clients/NAME   for that client: certificate, key, and client.toml for --profile
  authority      signs certificates: keep it secret, and keep a copy

In its seventh year, the authority is extended with the same key. Earlier copies of ca.pem work for three more years.")]
pub(super) struct CertsArguments {
    /// Directory of the certificates; created if missing
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// A server, with the host names and addresses by which others reach it. Without NAME, it is named after the first
    /// host
    #[arg(long = "node", value_name = "[NAME=]HOST[,HOST…]", value_parser = parse_node)]
    nodes: Vec<(String, Vec<String>)>,
    /// A person or program that calls the cluster
    #[arg(long = "client", value_name = "NAME", value_parser = parse_client)]
    clients: Vec<String>,
    /// Days for which new certificates are valid
    #[arg(long, default_value_t = DAYS_DEFAULT, value_parser = clap::value_parser!(u32).range(1..=3650))]
    days: u32,
    #[command(flatten)]
    renewal: Renewal,
}

pub(crate) fn parse_node(text: &str) -> Result<(String, Vec<String>), String> {
    let (name, hosts) = text.split_once('=').unwrap_or(("", text));
    let hosts: Vec<_> = hosts.split(',').map(|host| normal_host(host.trim())).collect();
    if let Some(wrong) = hosts.iter().find(|host| !is_host(host)) {
        return Err(format!("`{wrong}` is not a host name or an IP address; write it without a port"));
    }
    let name = match name {
        "" if hosts[0].parse::<IpAddr>().is_ok() => return Err(format!("give it a name, too: kv1={text}")),
        "" => hosts[0].split('.').next().unwrap_or_default(),
        name => name,
    };
    if is_label(name) {
        Ok((name.to_owned(), hosts))
    } else {
        Err(format!("`{name}` is not a valid name: use letters, digits and -"))
    }
}

fn parse_client(name: &str) -> Result<String, String> {
    if is_label(name) { Ok(name.to_owned()) } else { Err("use letters, digits and -".to_owned()) }
}

fn is_host(text: &str) -> bool {
    text.parse::<IpAddr>().is_ok() || text.split('.').all(is_label)
}

fn is_label(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|one| one.is_ascii_alphanumeric() || one == '-')
}

impl CertsArguments {
    pub(super) fn run(self) -> anyhow::Result<ExitCode> {
        let Self { dir, nodes, clients, days, renewal } = self;
        let store = Directory::new(dir);
        let mut holders = store.holders(days)?;
        holders.extend(nodes.iter().map(|(name, hosts)| node(name, hosts, days)));
        holders.extend(clients.iter().map(|name| client(name, days)));
        anyhow::ensure!(
            !holders.is_empty(),
            "{} has no certificates to renew: add a --node or a --client",
            store.dir.display()
        );
        let is_new = !store.has_certificate(AUTHORITY);
        let has_nodes = holders.keys().any(|role| role.starts_with("nodes/"));
        anyhow::ensure!(!is_new || has_nodes, "{} has no servers yet: name them with --node", store.dir.display());
        let admin = clients.first().map_or(OPERATOR, String::as_str);
        let grants = if is_new {
            holders.extend([client(admin, days)]);
            Some(admin_grants(admin))
        } else {
            store.grants(&holders)?
        };
        store.keep(holders.clone(), renewal)?;
        store.add_settings(&holders, grants.map(|grants| (GRANTS, grants)).as_slice())?;
        if is_new {
            let others = "other clients need a role from `kvarter role grant`";
            writeln!(std::io::stdout(), "client:{admin} is the admin; {others}")?;
        }
        if store.written.get() == 0 {
            writeln!(std::io::stdout(), "{}: nothing is due", store.dir.display())?;
        }
        Ok(ExitCode::SUCCESS)
    }
}

/// The role of a server, and the holder of its certificate.
pub(crate) fn node(name: &str, hosts: &[String], days: u32) -> (String, Holder) {
    let hosts = hosts.iter().cloned().chain(LOOPBACK.map(str::to_owned)).collect();
    (format!("nodes/{name}"), Holder { subject: "node:*".to_owned(), hosts, days })
}

/// The same for a client.
pub(crate) fn client(name: &str, days: u32) -> (String, Holder) {
    (format!("clients/{name}"), Holder { subject: format!("client:{name}"), hosts: Vec::new(), days })
}

/// The value of the setting [`GRANTS`] that makes `client` an admin.
pub(crate) fn admin_grants(client: &str) -> toml::Value {
    vec![format!("admin=client:{client}")].into()
}

/// Certificates, with a directory for each role.
pub(crate) struct Directory {
    dir: PathBuf,
    /// Certificates that were written.
    written: Cell<u32>,
}

impl Directory {
    pub(crate) fn new(dir: PathBuf) -> Self {
        Self { dir, written: Cell::new(0) }
    }

    /// Issues the certificates of `holders` that are missing or due.
    pub(crate) fn keep(&self, holders: BTreeMap<String, Holder>, renewal: Renewal) -> anyhow::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        runtime.block_on(certificates::keep(self, holders, renewal, certificates::now()?))
    }

    /// Fails if [`Self::keep`] could not issue a first certificate for `holder` now. Writes nothing.
    pub(crate) fn check_can_issue(&self, holder: &Holder) -> anyhow::Result<()> {
        let dir = self.dir.display();
        let authority = self.identity(AUTHORITY)?.with_context(|| {
            format!("{dir} lacks the directory `{AUTHORITY}`, which signs the new certificate: copy it back")
        })?;
        let checked = certificates::check_can_issue(authority, holder, certificates::now()?);
        checked.with_context(|| format!("{dir}/{AUTHORITY} cannot sign the new certificate"))
    }

    pub(crate) fn has_certificate(&self, role: &str) -> bool {
        self.files(role)[1].exists()
    }

    /// The roles that have a certificate.
    pub(crate) fn holders(&self, days: u32) -> anyhow::Result<BTreeMap<String, Holder>> {
        let mut holders = BTreeMap::new();
        for group in ["nodes", "clients"] {
            let entries = match std::fs::read_dir(self.dir.join(group)) {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                entries => entries.with_context(|| self.dir.display().to_string())?,
            };
            for entry in entries {
                let role = format!("{group}/{}", entry?.file_name().to_string_lossy());
                if let Some(held) = self.identity(&role)? {
                    let holder = Holder::of(&held.certificate, days).with_context(|| role.clone())?;
                    holders.insert(role, holder);
                }
            }
        }
        Ok(holders)
    }

    /// The files of `role`: the authorities to trust, the certificate, and its key.
    fn files(&self, role: &str) -> [PathBuf; 3] {
        let stem = match role.split_once('/') {
            Some((group, _name)) => group.trim_end_matches('s'),
            None => role,
        };
        ["ca.pem".to_owned(), format!("{stem}.pem"), format!("{stem}.key")].map(|file| self.dir.join(role).join(file))
    }

    fn identity(&self, role: &str) -> anyhow::Result<Option<Identity>> {
        let files = self.files(role);
        if !files[1].exists() {
            return Ok(None);
        }
        let [trusted, certificate, key] = &files;
        Ok(Some(Identity {
            trusted: read_pem_text(trusted)?,
            certificate: read_pem_text(certificate)?,
            key: read_pem_text(key)?,
        }))
    }

    /// The setting [`GRANTS`] of the existing nodes. A further node needs the same, or it would refuse their admin.
    fn grants(&self, holders: &BTreeMap<String, Holder>) -> anyhow::Result<Option<toml::Value>> {
        let mut files = holders.keys().map(|role| self.dir.join(role).join("node.toml"));
        let Some(file) = files.find(|file| file.exists()) else { return Ok(None) };
        let read = || anyhow::Ok(kvarter_kit::text_file::read(&file)?.parse::<toml::Table>()?);
        let settings = read().with_context(|| file.display().to_string())?;
        Ok(settings.get("access").and_then(|access| access.get("grants")).cloned())
    }

    /// Writes missing `node.toml` and `client.toml` files. `further` are settings of nodes, by their dotted keys.
    pub(crate) fn add_settings(
        &self,
        holders: &BTreeMap<String, Holder>,
        further: &[(&str, toml::Value)],
    ) -> anyhow::Result<()> {
        let nodes = holders.iter().filter_map(|(role, holder)| Some((role.strip_prefix("nodes/")?, &*holder.hosts[0])));
        let nodes: Vec<_> = nodes.collect();
        let hosts: Vec<_> = nodes.iter().map(|(_name, host)| *host).collect();
        for (name, host) in &nodes {
            self.add(&format!("nodes/{name}/node.toml"), || Ok(settings_of_server(name, host, &hosts, further)))?;
        }
        for role in holders.keys().filter(|role| role.starts_with("clients/") && !hosts.is_empty()) {
            let [ca, certificate, key] = ["ca.pem", "client.pem", "client.key"].map(PathBuf::from);
            let profile = Profile {
                endpoints: hosts.iter().map(|host| address(host, 7400)).collect(),
                ca,
                certificate: Some(certificate),
                key: Some(key),
                token: None,
                server_name: None,
            };
            self.add(&format!("{role}/client.toml"), || Ok(toml::to_string(&profile)?))?;
        }
        Ok(())
    }

    /// Writes the file `name` unless it exists.
    pub(crate) fn add(&self, name: &str, text: impl FnOnce() -> anyhow::Result<String>) -> anyhow::Result<()> {
        let file = self.dir.join(name);
        if !file.exists() {
            replace_file(&file, text()?.as_bytes()).with_context(|| file.display().to_string())?;
        }
        Ok(())
    }
}

impl Store for Directory {
    type Version = ();

    async fn read(&self, role: &str) -> anyhow::Result<(Option<Identity>, ())> {
        Ok((self.identity(role)?, ()))
    }

    async fn write(&self, role: &str, identity: &Identity, (): ()) -> anyhow::Result<()> {
        let [trusted, certificate, key] = self.files(role);
        std::fs::create_dir_all(self.dir.join(role)).with_context(|| self.dir.display().to_string())?;
        let of_edge = self.dir.join(TRUSTED_BY_EDGE);
        if role == AUTHORITY && of_edge.exists() {
            replace_file(&of_edge, identity.trusted.as_bytes())?;
        }
        let what = match self.identity(role)? {
            Some(held) if held.certificate == identity.certificate => "new ca.pem",
            Some(held) if held.key == identity.key => "extended",
            _ if role == AUTHORITY => "new authority",
            _ => "new certificate",
        };
        // The certificate is last: without it, the role counts as missing.
        replace_private_file(&key, identity.key.as_bytes())?;
        replace_file(&trusted, identity.trusted.as_bytes())?;
        replace_file(&certificate, identity.certificate.as_bytes())?;
        self.written.update(|written| written + 1);
        writeln!(std::io::stdout(), "{}: {what}", self.dir.join(role).display())?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        arguments: CertsArguments,
    }

    fn call(dir: &Path, options: &[&str]) -> anyhow::Result<()> {
        let line = ["certs", dir.to_str().unwrap()].into_iter().chain(options.iter().copied());
        Line::try_parse_from(line)?.arguments.run().map(drop)
    }

    fn read(dir: &Path, file: &str) -> String {
        std::fs::read_to_string(dir.join(file)).expect(file)
    }

    #[test]
    fn every_server_and_client_gets_what_it_needs_and_keeps_it() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path();
        call(dir, &["--node", "kv1.example,10.0.0.1", "--node", "kv2=10.0.0.2", "--client", "operator"]).unwrap();
        let held = ["nodes/kv1/node.pem", "nodes/kv2/node.toml", "clients/operator/client.key"];
        let first = held.map(|file| read(dir, file));
        assert!(first[1].contains("join = [\"kv1.example:7401\", \"10.0.0.2:7401\"]"), "{}", first[1]);
        assert!(read(dir, "clients/operator/client.toml").contains("\"10.0.0.2:7400\""));
        let holder = Holder::of(&first[0], 365).unwrap();
        assert_eq!(holder.hosts, ["kv1.example", "10.0.0.1", "localhost", "127.0.0.1"]);

        call(dir, &["--node", "kv3.example"]).unwrap();
        assert_eq!(held.map(|file| read(dir, file)), first);
        assert!(read(dir, "nodes/kv3/node.toml").contains("\"kv1.example:7401\""));
        call(dir, &["--renew"]).unwrap();
        assert_ne!(read(dir, held[0]), first[0]);
        assert_eq!(Holder::of(&read(dir, held[0]), 365).unwrap(), holder);
    }

    #[test]
    fn only_the_first_client_of_a_new_directory_is_an_admin_also_on_later_nodes() {
        for (clients, admin) in [(&["--client", "zoe", "--client", "dashboard"][..], "zoe"), (&[], OPERATOR)] {
            let dir = tempfile::tempdir().unwrap();
            let dir = dir.path();
            call(dir, &[&["--node", "kv2.example"], clients].concat()).unwrap();
            call(dir, &["--node", "kv1.example", "--client", "anna"]).unwrap();
            for node in ["kv1", "kv2"] {
                let settings: toml::Table = read(dir, &format!("nodes/{node}/node.toml")).parse().unwrap();
                assert_eq!(settings["access"]["grants"], admin_grants(admin));
            }
            assert!(dir.join("clients").join(admin).join("client.toml").exists());
        }
    }

    #[test]
    fn an_ipv6_address_is_the_same_host_however_it_is_written() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path();
        call(dir, &["--node", "kv1=FD00:0::0001", "--client", "operator"]).unwrap();
        assert!(read(dir, "nodes/kv1/node.toml").contains("address = \"[fd00::1]:7401\""));
        assert!(read(dir, "clients/operator/client.toml").contains("\"[fd00::1]:7400\""));
        let first = read(dir, "nodes/kv1/node.pem");
        for node in ["kv1=FD00:0::0001", "kv1=[fd00::1]"] {
            call(dir, &["--node", node]).unwrap();
            assert_eq!(read(dir, "nodes/kv1/node.pem"), first, "{node}");
        }
    }

    #[test]
    fn an_invalid_host_or_name_is_refused_before_anything_is_written() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().join("city");
        for options in [["--node", "10.0.0.1"], ["--node", "kv1:7400"], ["--node", "kv_1=a"], ["--client", "../x"]] {
            assert!(call(&dir, &options).is_err(), "{options:?}");
        }
        for options in [&[][..], &["--client", "traffic"]] {
            assert!(call(&dir, options).unwrap_err().to_string().contains("--node"), "{options:?}");
        }
        assert!(!dir.exists());
    }

    #[test]
    fn files_that_an_editor_has_marked_are_read_back() {
        let dir = tempfile::tempdir().unwrap();
        let directory = Directory::new(dir.path().to_owned());
        std::fs::create_dir_all(dir.path().join("nodes/kv1")).unwrap();
        for file in directory.files("nodes/kv1") {
            std::fs::write(file, "\u{feff}PEM").unwrap();
        }
        let held = directory.identity("nodes/kv1").unwrap().unwrap();
        assert_eq!([held.trusted, held.certificate, held.key], ["PEM"; 3]);
    }
}
