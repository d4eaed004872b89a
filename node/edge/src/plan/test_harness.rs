//! A directory with an `edge.toml`, and small sorts for it.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::LocalBoxFuture;
use kvarter_api::Client;
use kvarter_api::v1::AccessScope;
use kvarter_kit::part::{Context, Fault, Grant, Needs, Part, Settings, Sort, parse_options};

use super::{Faults, Plan, PlanSource, Right, Selection};
use crate::credential::create_key;

/// Three lines, so the first line after it is line 4.
const CLUSTER: &str = "[cluster]\nendpoints = ['kv1.example:7400']\nca = 'ca.pem'\n";

#[derive(clap::Args)]
struct Example {
    #[arg(long)]
    key_file: Option<PathBuf>,
    #[arg(long)]
    listen: Option<SocketAddr>,
    #[arg(long)]
    dir: Option<PathBuf>,
}

impl Part for Example {
    fn needs(&self) -> Needs {
        Needs {
            grants: vec![Grant { role: "gateway", scope: AccessScope::default() }],
            files: self.key_file.iter().cloned().collect(),
            listens: self.listen.iter().map(|address| ("listen", *address)).collect(),
            directories: self.dir.iter().map(|_| "dir").collect(),
            ..Needs::default()
        }
    }

    fn probe(self: Box<Self>, _client: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>> {
        std::future::pending().boxed_local()
    }

    fn run(self: Box<Self>, _context: Context) -> LocalBoxFuture<'static, anyhow::Result<()>> {
        std::future::pending().boxed_local()
    }
}

fn read_example(mut settings: Settings) -> Result<Box<dyn Part>, Vec<Fault>> {
    if settings.table.remove("mail_server").is_some_and(|mail| mail.get("bad_key").is_some()) {
        return Err(vec![Fault::new("mail_server.bad_key", "it is bad")]);
    }
    let example: Example = parse_options(&settings.table)?;
    if let Some(file) = example.key_file.as_ref().filter(|file| !file.exists()) {
        return Err(vec![Fault::new("key_file", format!("--key-file: there is no {}", file.display()))]);
    }
    Ok(Box::new(example))
}

pub(crate) struct Town {
    pub(crate) dir: tempfile::TempDir,
    pub(crate) source: PlanSource,
}

impl Town {
    /// With an authority, and keys for the sorts `connect` and `portal`.
    pub(crate) fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("ca.pem"), "-----BEGIN CERTIFICATE-----").unwrap();
        let sorts = [
            Sort { table: "connect", is_named: true, inherited: &[], read: Box::new(read_example) },
            Sort {
                table: "portal",
                is_named: false,
                inherited: &[("mail_server", "mail_server")],
                read: Box::new(read_example),
            },
        ];
        for sort in &sorts {
            create_key(&dir.path().join("secrets"), sort.table).unwrap();
        }
        let source = PlanSource {
            file: dir.path().join("edge.toml"),
            sorts: sorts.map(Arc::new).into(),
            selection: Selection::default(),
            state_dir: dir.path().join("state"),
            nodes: None,
        };
        Self { dir, source }
    }

    pub(crate) fn write(&self, parts: &str) {
        std::fs::write(&self.source.file, format!("{CLUSTER}{parts}")).unwrap();
    }

    /// Without changing the working directory, which all tests share.
    pub(crate) fn read(&self) -> Result<Plan, Faults> {
        Plan::of(&self.source)
    }

    pub(crate) fn plan(&self, parts: &str) -> Plan {
        self.write(parts);
        self.read().unwrap()
    }

    /// The lines of the faults, without the directory.
    pub(crate) fn lines(&self, faults: &Faults) -> Vec<String> {
        let text = faults.to_string().replace(&format!("{}/", self.dir.path().display()), "");
        text.lines().map(str::to_owned).collect()
    }

    pub(crate) fn faults(&self, parts: &str) -> Vec<String> {
        self.write(parts);
        self.lines(&self.read().err().expect(parts))
    }
}

/// The role within these districts, or in the whole city.
pub(crate) fn right(role: &str, districts: &[&str]) -> Right {
    let districts = districts.iter().map(|district| format!("districts/{district}")).collect();
    Right::new(role, AccessScope { districts, ..AccessScope::default() })
}
