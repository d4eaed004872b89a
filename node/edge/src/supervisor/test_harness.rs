//! Parts for tests. They run everywhere, so they need no cluster.

use std::sync::Arc;

use futures::future::LocalBoxFuture;
use kvarter_api::Client;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::part::{Context, Fault, Needs, Part, Placement, Settings, Sort};
use tempfile::TempDir;

use crate::plan::PlannedPart;

type Running = LocalBoxFuture<'static, anyhow::Result<()>>;

struct TestPart(Arc<dyn Fn(Context) -> Running + Send + Sync>);

impl Part for TestPart {
    fn needs(&self) -> Needs {
        Needs { placement: Placement::Everywhere, ..Needs::default() }
    }

    fn probe(self: Box<Self>, _: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>> {
        Box::pin(async { Vec::new() })
    }

    fn run(self: Box<Self>, context: Context) -> Running {
        (self.0)(context)
    }
}

/// Each call fails at once and without a connection, since the profile is missing.
pub(crate) fn unreachable_cluster(dir: &TempDir) -> ConnectionArguments {
    ConnectionArguments::of_profile(dir.path().join("client.toml"))
}

pub(crate) fn planned(
    name: &str,
    connection: &ConnectionArguments,
    run: impl Fn(Context) -> Running + Send + Sync + 'static,
) -> PlannedPart {
    let part = TestPart(Arc::new(run));
    let needs = part.needs();
    let run = part.0;
    let read = move |_: Settings| -> Result<Box<dyn Part>, Vec<Fault>> { Ok(Box::new(TestPart(Arc::clone(&run)))) };
    PlannedPart {
        sort: Arc::new(Sort { table: "test", is_named: true, inherited: &[], read: Box::new(read) }),
        settings: Settings { name: name.to_owned(), table: toml::Table::new(), state_dir: name.into(), server: None },
        needs,
        connection: connection.clone(),
        servers: Vec::new(),
        fingerprint: 0,
        settings_digest: String::new(),
        certificate_end_s: None,
    }
}
