//! The notifier as a part: the table `[notifier]` of `edge.toml`, or the settings of its own command.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, ensure};
use futures::future::{LocalBoxFuture, join_all};
use kvarter_api::Client;
use kvarter_kit::file::directory_of;
use kvarter_kit::output::Output;
use kvarter_kit::part::{Context, Fault, Grant, Needs, Part, Placement, Settings, Sort};
use kvarter_kit::text_file::{self, secret_toml};
use kvarter_languages::Languages;
use toml::{Table, Value};

use super::log::Log;
use super::receiver::{Destination, Receiver};
use super::{Config, selections, serve};

const TABLE: &str = "notifier";
const MAIL_SERVER: &str = "mail_server";

struct Notifier {
    config: Config,
    /// Has the ledgers.
    dir: PathBuf,
    log: Log,
}

/// The table `[notifier]`.
pub fn sort(languages: Languages) -> Sort {
    let read = move |settings: Settings| -> Result<Box<dyn Part>, Vec<Fault>> {
        let config = Config::of_table(settings.table, languages)?;
        Ok(Box::new(Notifier { config, dir: settings.state_dir, log: Log::Part }))
    };
    Sort { table: TABLE, is_named: false, inherited: &[(MAIL_SERVER, MAIL_SERVER)], read: Box::new(read) }
}

/// The notifier of `kvarter alarm notify`.
pub fn alone(config: Config, dir: PathBuf, output: Output) -> Box<dyn Part> {
    Box::new(Notifier { config, dir, log: Log::Command(output) })
}

/// The receivers of an `edge.toml`, whose directory becomes the working directory. It needs no credential and no other
/// part. `None`: `file` is something else.
pub fn config_in_edge_file(file: &Path, languages: Languages) -> anyhow::Result<Option<Config>> {
    let whole = text_file::read(file).and_then(|text| secret_toml::<Table>(&text));
    let Some(table) = whole.ok().and_then(own_table) else { return Ok(None) };
    let name = file.display();
    std::env::set_current_dir(directory_of(file)).with_context(|| name.to_string())?;
    let config = Config::of_table(table, languages).map_err(|faults| anyhow!("{name}: {}", faults[0].cause))?;
    ensure!(!config.receivers.is_empty(), "{name} has no [[notifier.receiver]]");
    Ok(Some(config))
}

/// The table that [`sort`] would get. `None`: `whole` is no `edge.toml`.
fn own_table(mut whole: Table) -> Option<Table> {
    let mut table = match whole.remove(TABLE) {
        Some(Value::Table(table)) => table,
        _ if whole.contains_key("cluster") => Table::new(),
        _ => return None,
    };
    for key in ["servers", "shared", "profile"] {
        table.remove(key);
    }
    if let Some(mail_server) = whole.remove(MAIL_SERVER) {
        table.entry(MAIL_SERVER).or_insert(mail_server);
    }
    Some(table)
}

impl Part for Notifier {
    fn needs(&self) -> Needs {
        Needs {
            placement: Placement::Everywhere,
            grants: vec![Grant { role: "notifier", ..Grant::default() }],
            files: self.config.files.clone(),
            ..Needs::default()
        }
    }

    fn probe(self: Box<Self>, client: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>> {
        Box::pin(async move {
            let config = &self.config;
            let mut webhooks = Vec::new();
            for receiver in &config.receivers {
                if let Destination::Webhook { webhook, .. } = &receiver.destination {
                    webhooks.push((config.webhook_keys[&receiver.name].as_str(), webhook));
                }
            }
            webhooks.extend(config.heartbeat.as_ref().map(|monitor| ("heartbeat", monitor)));
            let probes = webhooks
                .into_iter()
                .map(|(key, webhook)| async move { webhook.probe().await.err().map(|error| Fault::new(key, error)) });
            let mut faults: Vec<Fault> = join_all(probes).await.into_iter().flatten().collect();
            if let Some(server) = &config.mail_server {
                faults.extend(server.probe().await.err().map(|error| Fault::new(MAIL_SERVER, error)));
            }
            if let Some(client) = &client {
                let receivers: Vec<&Receiver> = config.receivers.iter().collect();
                match Box::pin(selections::problems(client, &receivers)).await {
                    Ok(problems) => {
                        for (name, problem) in problems.iter().filter(|(_, problem)| !problem.is_empty()) {
                            faults.push(Fault::new("receiver", format!("receiver `{name}`: {problem}")));
                        }
                    }
                    Err(error) => faults.push(Fault::new("receiver", format!("cannot check the selections: {error}"))),
                }
            }
            faults
        })
    }

    fn run(self: Box<Self>, context: Context) -> LocalBoxFuture<'static, anyhow::Result<()>> {
        Box::pin(
            async move { Box::pin(serve(&self.config, &self.dir, &context.connection, &context.stop, self.log)).await },
        )
    }
}

#[cfg(test)]
mod tests {
    use kvarter_kit::ConnectionArguments;
    use kvarter_languages::test_harness::languages;
    use kvarter_testing::FrozenTime;
    use tokio::io::AsyncReadExt as _;
    use tokio::net::TcpListener;
    use tokio::sync::watch;
    use tokio_util::sync::CancellationToken;

    use super::super::store::Store;
    use super::*;

    fn notifier(table: &str, dir: &Path) -> Box<dyn Part> {
        kvarter_testing::use_ring();
        let settings =
            Settings { name: TABLE.to_owned(), table: table.parse().unwrap(), state_dir: dir.to_owned(), server: None };
        (sort(languages()).read)(settings).unwrap()
    }

    #[test]
    fn a_test_reads_the_notifier_of_an_edge_file_with_the_common_mail_server() {
        let own = |text: &str| own_table(text.parse().unwrap());
        let inherited = own("mail_server = 1\n[notifier]\nservers = ['kv1']\npage = 2");
        assert_eq!(inherited, Some("mail_server = 1\npage = 2".parse().unwrap()));
        assert_eq!(own("mail_server = 1\n[notifier]\nmail_server = 2"), Some("mail_server = 2".parse().unwrap()));
        assert_eq!(own("[[receiver]]\nname = 'a'"), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_probe_connects_to_a_webhook_and_sends_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let _frozen = FrozenTime::begin();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let table = format!("[[receiver]]\nname = 'a'\nwebhook = 'http://{}/s3cret'", listener.local_addr().unwrap());
        assert_eq!(notifier(&table, dir.path()).probe(None).await, Vec::new());
        let (mut connection, _) = listener.accept().await.unwrap();
        assert_eq!(connection.read_to_end(&mut Vec::new()).await.unwrap(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_notifier_that_waits_for_its_directory_can_be_stopped() {
        let dir = tempfile::tempdir().unwrap();
        let _predecessor = Store::open(dir.path()).await.unwrap();
        let stop = CancellationToken::new();
        let connection = ConnectionArguments::of_profile(dir.path().join("client.toml"));
        let context =
            Context { connection, stop: stop.clone(), lease: watch::channel(true).1, work: Default::default() };
        let mut running = notifier("", dir.path()).run(context);
        assert!(futures::poll!(&mut running).is_pending());
        stop.cancel();
        running.await.unwrap();
    }
}
