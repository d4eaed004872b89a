//! The tables of `edge.toml`: the cluster, and each part with the keys that all parts have.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use kvarter_api::DistrictName;
use kvarter_conventions::text::plain_pem;
use kvarter_kit::part::{Fault, Settings, Sort, did_you_mean};
use kvarter_kit::{ConnectionArguments, text_file};
use toml::{Table, Value};

use super::document::{self, take_flag, take_text, take_texts, use_underscores, value_at};
use super::faults::{Faults, joined};
use super::{OtherNodes, PlanSource};
use crate::credential;

pub(crate) const CLUSTER: &str = "cluster";
const CLUSTER_KEYS: [&str; 4] = ["endpoints", "ca", "server_name", "secrets"];

/// Each part has threads and connections of its own.
const PARTS_MAX: usize = 100;
/// With a prefix, it must be the name of a twin.
const PART_NAME_LENGTH_MAX: usize = 40;
/// A part's twin has a row for each.
const SERVERS_MAX: usize = 16;
/// The key of the only file whose content can decide a part's roles.
pub(crate) const MAPPING: &str = "mapping";
/// A part's keys, and those of its tables. Deeper tables have names that others have chosen, such as HTTP headers.
const KEY_LEVELS: usize = 2;

#[derive(Default)]
pub(crate) struct Outline {
    /// `None`: it has a fault.
    pub(crate) cluster: Option<ClusterTable>,
    /// All parts, in the order of the file.
    pub(crate) parts: Vec<PartTable>,
}

pub(crate) struct ClusterTable {
    pub(crate) endpoints: Vec<String>,
    pub(crate) ca: PathBuf,
    server_name: Option<String>,
    pub(crate) secrets: PathBuf,
}

pub(crate) struct PartTable {
    pub(crate) sort: Arc<Sort>,
    pub(crate) name: String,
    /// Such as `connect.bins`.
    pub(crate) path: String,
    /// With what it inherits, and without the keys below.
    pub(crate) keys: Table,
    /// Empty: all.
    pub(crate) servers: Vec<String>,
    pub(crate) is_shared: bool,
    pub(crate) profile: Option<PathBuf>,
}

impl Outline {
    /// The faults include names in the selection that the file lacks.
    pub(crate) fn read(source: &PlanSource) -> (Self, Faults) {
        let PlanSource { file, sorts, selection, nodes, .. } = source;
        let mut faults = Faults::new(file);
        let Some(mut root) = document::read(file, &mut faults) else { return (Self::default(), faults) };
        let dir = file.parent().unwrap_or(Path::new(""));
        spell_keys(&mut root, sorts);
        check_tables(&root, sorts, &mut faults);
        if let Some(nodes) = nodes {
            replace_nodes(&mut root, nodes);
        }
        let cluster = ClusterTable::of(&root, dir, &mut faults);
        let mut parts = Vec::new();
        for sort in sorts {
            for (name, keys) in tables_of(sort, &root, sorts, &mut faults) {
                let mut part = PartTable::of(sort, name, keys, dir, &mut faults);
                part.inherit(&root, &mut faults);
                parts.push(part);
            }
        }
        parts.sort_by_key(|part| faults.line_of(&part.path));
        if let Some(first_beyond) = parts.get(PARTS_MAX) {
            faults.add(&first_beyond.path, &Fault::new("", format!("a file can have at most {PARTS_MAX} parts")));
        }
        let names: Vec<&str> = parts.iter().map(|part| part.name.as_str()).collect();
        selection.faults(&names, sorts).iter().for_each(|fault| faults.add("", fault));
        (Self { cluster, parts }, faults)
    }

    /// The part whose value `part` has at `key`, as the backup has the portal's store.
    pub(super) fn owner_of(&self, part: &PartTable, key: &str) -> Option<&PartTable> {
        let (_, source) = part.sort.inherited.iter().find(|(own, _)| *own == key)?;
        let (path, source_key) = source.split_once('.')?;
        self.parts.iter().find(|owner| owner.path == path && owner.keys.get(source_key) == part.keys.get(key))
    }
}

/// Writes `_` for `-` in keys, but not in the names of parts.
fn spell_keys(root: &mut Table, sorts: &[Arc<Sort>]) {
    use_underscores(root, 1);
    for (name, value) in root.iter_mut() {
        let Some(table) = value.as_table_mut() else { continue };
        if sorts.iter().any(|sort| sort.is_named && sort.table == name.as_str()) {
            let parts = table.iter_mut().filter_map(|(_, part)| part.as_table_mut());
            parts.for_each(|part| use_underscores(part, KEY_LEVELS));
        } else {
            use_underscores(table, KEY_LEVELS);
        }
    }
}

fn replace_nodes(root: &mut Table, nodes: &OtherNodes) {
    if let Value::Table(cluster) = root.entry(CLUSTER).or_insert_with(|| Value::Table(Table::new())) {
        cluster.insert("endpoints".to_owned(), nodes.endpoints.clone().into());
        cluster.insert("ca".to_owned(), nodes.ca.display().to_string().into());
        cluster.remove("server_name");
    }
}

fn check_tables(root: &Table, sorts: &[Arc<Sort>], faults: &mut Faults) {
    let mut known = vec![CLUSTER];
    known.extend(sorts.iter().map(|sort| sort.table));
    let defaults = sorts.iter().flat_map(|sort| sort.inherited);
    known.extend(defaults.filter_map(|(_, source)| source.split('.').next()));
    known.sort_unstable();
    known.dedup();
    for (name, value) in root {
        let cause = if !known.contains(&name.as_str()) {
            let what = if value.is_table() { "table" } else { "key outside of a table called" };
            format!("there is no {what} `{name}`; {}", did_you_mean(name, known.iter().copied()))
        } else if value.is_table() {
            continue;
        } else {
            format!("`{name}` must be a table: write `[{name}]`, with single brackets")
        };
        faults.add("", &Fault::new(name, cause));
    }
}

/// The name and the keys of each part of `sort`.
fn tables_of(sort: &Sort, root: &Table, sorts: &[Arc<Sort>], faults: &mut Faults) -> Vec<(String, Table)> {
    let Some(table) = root.get(sort.table).and_then(Value::as_table) else { return Vec::new() };
    if !sort.is_named {
        return vec![(sort.table.to_owned(), table.clone())];
    }
    let mut parts = Vec::new();
    for (name, value) in table {
        match value.as_table() {
            Some(keys) => {
                faults.take(sort.table, check_name(name, sorts));
                parts.push((name.clone(), keys.clone()));
            }
            None => {
                let cause = format!("each part needs a name: write its keys below `[{}.NAME]`", sort.table);
                faults.add(sort.table, &Fault::new("", cause));
            }
        }
    }
    parts
}

fn check_name(name: &str, sorts: &[Arc<Sort>]) -> Result<(), Fault> {
    // A district's name has the form that the end of a twin's name needs.
    let cause = if DistrictName::new(name).is_err() || name.len() > PART_NAME_LENGTH_MAX {
        format!(
            "the name `{name}` must be 1 to {PART_NAME_LENGTH_MAX} lowercase letters, digits and hyphens, with a \
             letter or digit at both ends"
        )
    } else if sorts.iter().any(|sort| sort.table == name) {
        format!("the name `{name}` is that of the table `[{name}]`: choose another")
    } else {
        return Ok(());
    };
    Err(Fault::new(name, cause))
}

impl ClusterTable {
    fn of(root: &Table, dir: &Path, faults: &mut Faults) -> Option<Self> {
        let Some(mut keys) = root.get(CLUSTER).and_then(Value::as_table).cloned() else {
            faults.add("", &Fault::new("", "it needs a table `[cluster]`: see `kvarter edge --help`"));
            return None;
        };
        let endpoints = faults.take(CLUSTER, take_texts(&mut keys, "endpoints").and_then(checked_endpoints));
        let no_ca = || Fault::new("ca", "`ca` is missing: name the certificate of the cluster's authority");
        let ca = faults.take(CLUSTER, take_text(&mut keys, "ca").and_then(|ca| ca.ok_or_else(no_ca)));
        let server_name = faults.take(CLUSTER, take_text(&mut keys, "server_name"));
        let secrets = faults.take(CLUSTER, take_text(&mut keys, "secrets"));
        for key in keys.keys() {
            let cause = format!("there is no key `{key}`; {}", did_you_mean(key, CLUSTER_KEYS));
            faults.add(CLUSTER, &Fault::new(key, cause));
        }
        let secrets = dir.join(secrets?.as_deref().unwrap_or("secrets"));
        Some(Self { endpoints: endpoints?, ca: dir.join(ca?), server_name: server_name?, secrets })
    }

    pub(super) fn check_authority(&self) -> Result<(), Fault> {
        let pem = std::fs::read(&self.ca);
        let pem = pem.map_err(|error| Fault::new("ca", format!("{} cannot be read: {error}", self.ca.display())))?;
        if String::from_utf8_lossy(&plain_pem(&pem)).contains("-----BEGIN CERTIFICATE-----") {
            return Ok(());
        }
        Err(Fault::new("ca", format!("{} has no PEM certificate", self.ca.display())))
    }

    /// Whether the key of `part` certainly does not exist. One that cannot be read may.
    pub(crate) fn lacks_key(&self, part: &PartTable) -> bool {
        matches!(credential::key_file(&self.secrets, part.sort.table).try_exists(), Ok(false))
    }

    pub(crate) fn token(&self, part: &PartTable) -> Result<String, Fault> {
        if self.lacks_key(part) {
            let file = credential::key_file(&self.secrets, part.sort.table);
            let remedy = "`kvarter edge enrol` creates it. If the town has it already, copy it";
            return Err(Fault::new("secrets", format!("there is no {}: {remedy}", file.display())));
        }
        credential::token(&self.secrets, part.sort.table, &part.name).map_err(|error| Fault::new("secrets", error))
    }

    /// Empty without a derived token. Of its files only the mapping counts, since others may be on its server alone.
    pub(crate) fn settings_digest(&self, part: &PartTable) -> String {
        let token = if part.profile.is_some() { None } else { self.token(part).ok() };
        let mut keys = part.keys.clone();
        let mapping = keys.get(MAPPING).and_then(Value::as_str).and_then(|file| text_file::read(file.as_ref()).ok());
        if let Some(content) = mapping {
            keys.insert(MAPPING.to_owned(), content.trim_end().into());
        }
        token.map(|token| credential::settings_digest(&token, &keys)).unwrap_or_default()
    }

    pub(crate) fn connection(&self, token: String) -> ConnectionArguments {
        ConnectionArguments::of_token(self.endpoints.clone(), self.ca.clone(), self.server_name.clone(), token)
    }
}

fn checked_endpoints(endpoints: Vec<String>) -> Result<Vec<String>, Fault> {
    let is_address = |endpoint: &String| {
        let (host, port) = endpoint.rsplit_once(':').unwrap_or_default();
        !host.is_empty() && !host.contains(['/', '@', ',', ' ']) && port.parse::<u16>().is_ok()
    };
    if !endpoints.is_empty() && endpoints.iter().all(is_address) {
        return Ok(endpoints);
    }
    Err(Fault::new("endpoints", "`endpoints` must list nodes as HOST:PORT, such as [\"kv1.example:7400\"]"))
}

impl PartTable {
    fn of(sort: &Arc<Sort>, name: String, mut keys: Table, dir: &Path, faults: &mut Faults) -> Self {
        let path = if sort.is_named { joined(sort.table, &name) } else { name.clone() };
        let servers = faults.take(&path, take_texts(&mut keys, "servers")).unwrap_or_default();
        if servers.len() > SERVERS_MAX {
            faults.add(&path, &Fault::new("servers", format!("a part can have at most {SERVERS_MAX} servers")));
        }
        let is_shared = faults.take(&path, take_flag(&mut keys, "shared")).unwrap_or_default();
        let profile = faults.take(&path, take_text(&mut keys, "profile")).flatten().map(|file| dir.join(file));
        Self { sort: Arc::clone(sort), name, path, keys, servers, is_shared, profile }
    }

    fn inherit(&mut self, root: &Table, faults: &mut Faults) {
        for &(key, source) in self.sort.inherited {
            if !self.keys.contains_key(key)
                && let Some(value) = value_at(root, source)
            {
                self.keys.insert(key.to_owned(), value.clone());
                faults.inherit_lines(&joined(&self.path, key), source);
            }
        }
    }

    /// `state_dir` is that of the whole process.
    pub(crate) fn settings(&self, state_dir: &Path, server: Option<String>) -> Settings {
        Settings { name: self.name.clone(), table: self.keys.clone(), state_dir: state_dir.join(&self.name), server }
    }
}
