//! `kvarter edge`: its arguments, and the sorts of parts that it can run. The work is done in `node/edge`.

mod check;
mod enrol;

use std::path::{PathBuf, absolute};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Context as _;
use clap::builder::NonEmptyStringValueParser;
use kvarter_edge::plan::{OtherNodes, PlanSource, Selection, host_server};
use kvarter_kit::part::{Settings, Sort};
use kvarter_languages::Source;

pub(crate) const INSTALLED_FILE: &str = "/etc/kvarter/edge/edge.toml";

const EXAMPLE_FILE: &str = r#"  [cluster]
  endpoints = ["kv1.example:7400", "kv2.example:7400", "kv3.example:7400"]
  ca = "ca.pem"

  [connect.bins]                  # the options of `kvarter connect mqtt`, with _ for -
  source = "mqtt"                 # or http, ocpp, modbus, opcua, bacnet, prices, weather, gtfs-realtime, files, poll
  broker = "mqtt://broker.example"
  format = "chirpstack"
  kind = "waste_container"
  district = "street"
  label = ["vendor=lumen"]        # an option that can be repeated is a list, and a flag is true

  [publish.levels]                # the options of `kvarter publish`
  broker = "mqtt://broker.example"
  kind = ["waste_container"]

  [mail_server]                   # for the notifier and the portal
  server = "smtp://mail.example:587"
  from = "Kvarter <kvarter@example.org>"

  [[notifier.receiver]]           # as in the file of `kvarter alarm notify`
  name = "on-call"
  mail = ["duty@example.org"]

  [portal]                        # the options of `kvarter portal`
  listen = "[::]:8080"
  public_url = "https://town.example"
  photos = "/srv/portal"
  shared = true                   # all servers mount that directory

  [archive]                       # the options of `kvarter feed archive`
  dir = "/var/lib/kvarter-edge/archive"
  servers = ["kv1"]               # only this server runs it

  [backup]                        # the options of `kvarter backup`, and `every`
  place = "/srv/backups"
  shared = true
  key_file = "secrets/backup-encryption.key"
  every = "15m"
"#;

fn help() -> String {
    format!(
        "\
Examples:
  kvarter edge check --config edge.toml --offline      name each fault with its line
  kvarter edge enrol --config edge.toml                give each part its token and roles, as an admin
  kvarter edge --config edge.toml                      run the parts; do this on every server
  kvarter edge --config edge.toml --only portal        run the portal in a process of its own

The file; each table but [cluster] is optional, and relative paths start at its directory:
{EXAMPLE_FILE}
A part that fails is restarted. One that must run once is held by a lease, and moves when its server is lost. SIGHUP \
reloads the file, and restarts only the parts that have changed. A file with a fault changes nothing."
    )
}

#[derive(Debug, clap::Args)]
#[command(after_help = help())]
pub(super) struct EdgeArguments {
    /// The file that names the parts
    #[arg(long, value_name = "FILE", env = "KVARTER_EDGE_CONFIG", global = true)]
    #[arg(default_value = INSTALLED_FILE)]
    config: PathBuf,
    /// Only these parts or sorts, such as `bins,portal` or `connect`. The files and keys of others are not read
    #[arg(long, value_name = "NAMES", value_delimiter = ',', global = true)]
    only: Vec<String>,
    /// All parts but these
    #[arg(long, value_name = "NAMES", value_delimiter = ',', global = true)]
    except: Vec<String>,
    /// This server's name, for `servers` in the file. Default: the first label of the host name
    #[arg(long, value_name = "NAME", env = "KVARTER_SERVER", global = true)]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    server: Option<String>,
    /// Parts call this node instead of those in the file, which then needs no `[cluster]`; repeat it for more
    #[arg(long, value_name = "HOST:PORT", env = "KVARTER_EDGE_ENDPOINT", value_delimiter = ',', global = true)]
    cluster_endpoint: Vec<String>,
    /// The certificate of the authority of those nodes
    #[arg(long, value_name = "FILE", env = "KVARTER_EDGE_CA", global = true)]
    cluster_ca: Option<PathBuf>,
    /// Where parts keep what belongs to this server only, each in a directory with its name
    #[arg(long, value_name = "DIR", env = "STATE_DIRECTORY", default_value = ".kvarter/edge")]
    state_dir: PathBuf,
    /// Also reload when the file, or a file that it names, has changed
    #[arg(long)]
    watch: bool,
    #[command(subcommand)]
    command: Option<EdgeCommand>,
}

#[derive(Debug, clap::Subcommand)]
enum EdgeCommand {
    /// Read the file, try each connection and role, and name the line and the cause of each fault
    Check(check::CheckEdgeArguments),
    /// Give each part its token, its least roles and its twin
    Enrol(enrol::EnrolArguments),
}

/// All that `edge.toml` can run.
pub(crate) fn sorts(languages: &Source) -> Vec<Sort> {
    let languages = languages.load();
    // A process reads only the parts that it runs, so this tells its backups whether the portal can reach their key.
    let runs_portal = Arc::new(AtomicBool::new(false));
    let backup = crate::backup::sort(Arc::clone(&runs_portal));
    let portal = kvarter_portal::sort(languages);
    let read_portal = move |settings: Settings| {
        runs_portal.store(true, Ordering::Relaxed);
        (portal.read)(settings)
    };
    vec![
        kvarter_connectors::sort(),
        kvarter_publish::sort(),
        kvarter_edge::notify::sort(languages),
        Sort { read: Box::new(read_portal), ..portal },
        kvarter_edge::archive::sort(),
        backup,
    ]
}

impl EdgeArguments {
    pub(super) fn run(self, languages: &Source) -> anyhow::Result<ExitCode> {
        let nodes = match (self.cluster_endpoint, self.cluster_ca) {
            (endpoints, None) if endpoints.is_empty() => None,
            (endpoints, Some(ca)) if !endpoints.is_empty() => Some(OtherNodes { endpoints, ca: absolute(ca)? }),
            _ => anyhow::bail!("give both --cluster-endpoint and --cluster-ca, or neither"),
        };
        let mut source = PlanSource {
            file: absolute(&self.config)?,
            sorts: sorts(languages).into_iter().map(Arc::new).collect(),
            selection: Selection { only: self.only, except: self.except, server: self.server },
            state_dir: absolute(&self.state_dir)?,
            nodes,
        };
        // This thread reads files, and the other one renews leases meanwhile.
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.context("the runtime cannot be started")?;
        let ended = match self.command {
            Some(EdgeCommand::Check(arguments)) => runtime.block_on(Box::pin(arguments.run(&source))),
            Some(EdgeCommand::Enrol(arguments)) => runtime.block_on(Box::pin(arguments.run(&source))),
            None => {
                crate::privacy::protect_new_files();
                let server = source.selection.server.get_or_insert_with(host_server).clone();
                runtime.block_on(kvarter_edge::serve(&source, server, self.watch)).map(|()| ExitCode::SUCCESS)
            }
        };
        // A thread may still wait for a name server, or for a mount that hangs.
        runtime.shutdown_background();
        ended
    }
}

#[cfg(test)]
mod tests {
    use kvarter_edge::credential::create_key;
    use kvarter_edge::plan::Plan;

    use super::*;

    #[test]
    fn the_file_in_the_help_has_a_valid_part_of_each_sort() {
        kvarter_testing::use_ring();
        let dir = tempfile::tempdir().unwrap();
        let languages = Source { built_in: crate::locales::LOCALES, town: None };
        let sorts: Vec<_> = sorts(&languages).into_iter().map(Arc::new).collect();
        let secrets = dir.path().join("secrets");
        for name in sorts.iter().map(|sort| sort.table).chain(["backup-encryption"]) {
            create_key(&secrets, name).unwrap();
        }
        std::fs::write(dir.path().join("ca.pem"), "-----BEGIN CERTIFICATE-----").unwrap();
        // All tests share one working directory, so this one must not change it.
        let text = EXAMPLE_FILE.replace("secrets/", &format!("{}/", secrets.display()));
        let file = dir.path().join("edge.toml");
        std::fs::write(&file, text.replacen("shared = true", "servers = ['kv1']", 1)).unwrap();
        let faults = Plan::read(&file, &sorts, &Selection::default(), dir.path()).err().unwrap().to_string();
        assert!(faults.contains("backup: it reads the directory of portal, which only kv1 has"), "{faults}");

        std::fs::write(&file, text).unwrap();
        let plan = Plan::read(&file, &sorts, &Selection::default(), dir.path());
        let plan = plan.unwrap_or_else(|faults| panic!("{faults}"));
        let planned: Vec<_> = plan.parts.iter().map(|part| part.sort.table).collect();
        assert_eq!(planned, sorts.iter().map(|sort| sort.table).collect::<Vec<_>>());
    }
}
