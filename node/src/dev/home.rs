//! The data directory of a development cluster: certificates, addresses, settings, and a directory for each node.
//!
//! All of it is created on the first start and kept. Only the settings are rewritten each time, so that they match the
//! program's version.
mod addresses;
mod authority;
mod settings;

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use kvarter_cluster::{NodeId, Random, TlsIdentity};
use kvarter_kit::file::replace_file;
use kvarter_local::LocalCluster;

pub use addresses::{NodeAddresses, Reservation, free_address};
pub use authority::Authority;

pub(crate) const NODES_MAX: u64 = 9;

/// Further nodes with a certificate, which may join later, when the authority no longer exists.
const SPARES: usize = 2;

/// The identity of `kvarter dev` in the cluster: `client:dev`.
const CLIENT_NAME: &str = "dev";

/// An opened and locked data directory; no other program can open it meanwhile.
pub struct Home {
    cluster: LocalCluster,
    addresses: Vec<NodeAddresses>,
    portal_address: SocketAddr,
    map_file: Option<PathBuf>,
    _reservation: Reservation,
    _lock: File,
}

/// Options of a first start.
pub struct HomeOptions<'a> {
    /// Remove an earlier cluster first.
    pub clean: bool,
    /// Number of nodes of a new cluster, with ids from 1; an existing one keeps its own. One to nine.
    pub nodes: u64,
    /// Number of shards of a new cluster; an existing one keeps its own.
    pub shards: u32,
    pub random: &'a dyn Random,
    pub map: Option<Map<'a>>,
}

/// What the map of the nodes' pages shows.
#[derive(Clone, Copy)]
pub enum Map<'a> {
    /// A GeoJSON file.
    File(&'a Path),
    /// The content of one, which is written to the data directory.
    GeoJson(&'a str),
}

impl Map<'_> {
    fn file_in(self, dir: &Path) -> io::Result<PathBuf> {
        match self {
            Self::File(file) => file.canonicalize(),
            Self::GeoJson(content) => replace_file(&dir.join(MAP), content.as_bytes()).map(|()| dir.join(MAP)),
        }
    }
}

impl Home {
    /// Opens `dir`, and creates missing content.
    pub fn open(dir: &Path, options: &HomeOptions<'_>) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir).with_context(|| format!("cannot create the data directory {}", dir.display()))?;
        let dir = dir.canonicalize()?;
        let lock = lock(&dir)?;
        if options.clean {
            clean(&dir).with_context(|| format!("cannot clean {}", dir.display()))?;
        }
        let (addresses, mut reservation) = load_addresses(&dir, options).context("cannot choose the ports")?;
        let cluster = LocalCluster::at(&dir.join(LocalCluster::FILE));
        issue_certificates(&cluster, &addresses).context("cannot create the certificates")?;
        let portal_address =
            choose_portal_address(&dir, options.random, &mut reservation).context("cannot choose the portal's port")?;
        let map_file = options.map.map(|map| map.file_in(&dir)).transpose().context("cannot prepare the map")?;
        let home = Self { cluster, addresses, portal_address, map_file, _reservation: reservation, _lock: lock };
        settings::write(&home, options).context("cannot write the nodes' settings")?;
        Ok(home)
    }

    /// The directory, as an absolute path.
    pub fn dir(&self) -> &Path {
        self.cluster.data_dir()
    }

    /// The processes of the cluster while it runs, and the files for other programs.
    pub fn cluster(&self) -> &LocalCluster {
        &self.cluster
    }

    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.node_count()).map(NodeId)
    }

    pub fn node_count(&self) -> u64 {
        self.addresses.len() as u64
    }

    pub fn addresses(&self, node: NodeId) -> &NodeAddresses {
        let place = usize::try_from(node.0 - 1).expect("a node of this cluster");
        &self.addresses[place]
    }

    pub fn portal_address(&self) -> SocketAddr {
        self.portal_address
    }

    pub(super) fn map_file(&self) -> Option<&Path> {
        self.map_file.as_deref()
    }

    /// Fails if another program listens on a node's address.
    pub fn check_addresses(&self) -> anyhow::Result<()> {
        match addresses::occupied(&self.addresses) {
            Some(address) => bail!(
                "{address} is in use by another program, perhaps an earlier cluster: stop it, or choose \
                 new ports with --clean"
            ),
            None => Ok(()),
        }
    }

    /// The directory of the node's stores.
    pub fn node_data(&self, node: NodeId) -> PathBuf {
        self.dir().join(format!("node{}", node.0))
    }

    /// The --photos of the portal.
    pub fn portal_store(&self) -> PathBuf {
        self.dir().join(PORTAL).join("photos")
    }

    /// Prepares for the tokens of a backup, which do not include that of this directory's portal.
    pub(crate) fn prepare_restore(&self) -> io::Result<()> {
        remove(&self.dir().join(PORTAL).join("client.toml"))
    }

    /// The file with the simulated time of the built-in town.
    pub fn clock_file(&self) -> PathBuf {
        self.dir().join("clock.json")
    }
}

const LOCK: &str = "lock";
const ADDRESSES: &str = "addresses.json";
const MAP: &str = "generated-map.geojson";
/// The directory with the portal's profile, photos and log.
pub(super) const PORTAL: &str = "dev-portal";
const PORTAL_URL: &str = "portal.url";

fn lock(dir: &Path) -> anyhow::Result<File> {
    let file = dir.join(LOCK);
    let lock = OpenOptions::new().create(true).truncate(false).write(true).open(&file)?;
    match lock.try_lock() {
        Ok(()) => Ok(lock),
        Err(TryLockError::WouldBlock) => {
            bail!("another `kvarter dev` uses {}; stop it, or choose another directory with --data", dir.display())
        }
        Err(TryLockError::Error(error)) => Err(error).with_context(|| format!("cannot lock {}", file.display())),
    }
}

/// Removes what this program has created in `dir`, and nothing else: the user may have chosen the directory by mistake.
fn clean(dir: &Path) -> io::Result<()> {
    let of_nodes = (1..=NODES_MAX).flat_map(|id| ["", ".toml", ".log"].map(|end| format!("node{id}{end}")));
    let of_cluster =
        ["tls", ADDRESSES, MAP, PORTAL, PORTAL_URL, "client.toml", LocalCluster::FILE, "clock.json"].map(str::to_owned);
    of_nodes.chain(of_cluster).try_for_each(|name| remove(&dir.join(name)))
}

/// A file or a directory, if it exists.
fn remove(path: &Path) -> io::Result<()> {
    let removed = if path.is_dir() { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

fn load_addresses(dir: &Path, options: &HomeOptions<'_>) -> anyhow::Result<(Vec<NodeAddresses>, Reservation)> {
    let file = dir.join(ADDRESSES);
    let mut reservation = Reservation::default();
    if !file.exists() {
        let chosen = addresses::choose(usize::try_from(options.nodes)?, options.random, &mut reservation)?;
        replace_file(&file, &serde_json::to_vec_pretty(&chosen)?)?;
    }
    let addresses: Vec<NodeAddresses> = serde_json::from_slice(&std::fs::read(&file)?)
        .with_context(|| format!("{} is damaged; start with --clean", file.display()))?;
    let is_sane = (1..=NODES_MAX).contains(&(addresses.len() as u64));
    anyhow::ensure!(is_sane, "{} has no nodes, or too many; start with --clean", file.display());
    // Stored addresses are used even if they cannot be reserved, such as those in a launcher's namespace.
    for address in addresses.iter().flat_map(NodeAddresses::all) {
        reservation.add(address);
    }
    Ok((addresses, reservation))
}

/// Keeps the port of earlier starts while it is free, so that links stay valid.
fn choose_portal_address(dir: &Path, random: &dyn Random, reservation: &mut Reservation) -> io::Result<SocketAddr> {
    let file = dir.join(PORTAL_URL);
    let earlier = std::fs::read_to_string(&file).ok().and_then(|url| url.strip_prefix("http://")?.parse().ok());
    if let Some(address) = earlier
        && reservation.add(address)
        && TcpListener::bind(address).is_ok()
    {
        return Ok(address);
    }
    let address = free_address(random, reservation)?;
    replace_file(&file, format!("http://{address}").as_bytes())?;
    Ok(address)
}

/// Creates all certificates together, since the authority is not kept.
fn issue_certificates(cluster: &LocalCluster, addresses: &[NodeAddresses]) -> anyhow::Result<()> {
    let certificates = cluster.certificates();
    if certificates.exists() {
        return Ok(());
    }
    let fresh = certificates.with_extension("new");
    if fresh.exists() {
        std::fs::remove_dir_all(&fresh)?;
    }
    std::fs::create_dir(&fresh)?;
    let authority = Authority::new()?;
    // Spare identities for nodes that join later; they are only valid on loopback.
    let spares = std::iter::repeat_n(None, SPARES);
    for (id, addresses) in (1..).zip(addresses.iter().map(Some).chain(spares)) {
        let hosts = addresses.map(|addresses| addresses.all().map(|address| address.ip()));
        let identity = authority.node_at(NodeId(id), hosts.as_ref().map_or(&[], |hosts| &hosts[..]))?;
        write_identity(&fresh, &format!("node{id}"), &identity)?;
    }
    write_identity(&fresh, "client", &authority.client(CLIENT_NAME)?)?;
    // Drills that rebuild a node start the nodes with names.
    write_identity(&fresh, "named", &authority.named_node()?)?;
    // Expired: drills check that it is refused.
    write_identity(&fresh, "expired", &authority.expired_client(CLIENT_NAME)?)?;
    std::fs::rename(&fresh, &certificates)?;
    Ok(())
}

fn write_identity(dir: &Path, name: &str, identity: &TlsIdentity) -> io::Result<()> {
    std::fs::write(dir.join("ca.pem"), &identity.ca_pem)?;
    std::fs::write(dir.join(format!("{name}.pem")), &identity.certificate_pem)?;
    let mut owner_only = OpenOptions::new();
    owner_only.create_new(true).write(true).mode(0o600);
    owner_only.open(dir.join(format!("{name}.key")))?.write_all(&identity.key_pem)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use kvarter_cluster::Ports;

    use super::*;

    fn open(dir: &Path, clean: bool) -> anyhow::Result<Home> {
        Home::open(dir, &HomeOptions { clean, nodes: 3, shards: 4, random: &*Ports::system().random, map: None })
    }

    #[test]
    fn a_second_start_finds_the_same_cluster() {
        let dir = tempfile::tempdir().unwrap();
        let first = open(dir.path(), false).unwrap();
        let (addresses, key) = (first.addresses.clone(), first.cluster().certificates().join("client.key"));
        let key_bytes = std::fs::read(&key).unwrap();
        assert_eq!(std::fs::metadata(&key).unwrap().permissions().mode() & 0o777, 0o600);
        drop(first);
        let second = open(dir.path(), false).unwrap();
        assert_eq!(second.addresses, addresses);
        assert_eq!(std::fs::read(&key).unwrap(), key_bytes);
    }

    #[test]
    fn a_cluster_keeps_its_number_of_nodes_until_it_is_cleaned() {
        let dir = tempfile::tempdir().unwrap();
        let open = |clean, nodes| {
            let options = HomeOptions { clean, nodes, shards: 4, random: &*Ports::system().random, map: None };
            Home::open(dir.path(), &options).unwrap().node_count()
        };
        assert_eq!([open(false, 5), open(false, 3), open(true, 1)], [5, 5, 1]);
    }

    #[test]
    fn a_directory_in_use_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let _held = open(dir.path(), false).unwrap();
        let refused = open(dir.path(), true).err().unwrap().to_string();
        assert!(refused.contains("--data"), "{refused}");
    }

    #[test]
    fn cleaning_spares_the_files_of_others() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("thesis.txt"), "mine").unwrap();
        let home = open(dir.path(), false).unwrap();
        std::fs::create_dir(home.node_data(NodeId(1))).unwrap();
        let (data, key) = (home.node_data(NodeId(1)), home.cluster().certificates().join("client.key"));
        let key_bytes = std::fs::read(&key).unwrap();
        drop(home);
        let _home = open(dir.path(), true).unwrap();
        assert!(!data.exists());
        assert_ne!(std::fs::read(&key).unwrap(), key_bytes);
        assert_eq!(std::fs::read_to_string(dir.path().join("thesis.txt")).unwrap(), "mine");
    }
}
