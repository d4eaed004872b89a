//! The address of a database, and connections to it.

use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use kvarter_connectors::BrokerArguments;
use kvarter_kit::part::Fault;
use kvarter_kit::text_file::read_secret;
use kvarter_kit::tls;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_postgres::Config;
use tokio_postgres::config::{Host, SslMode};
use tokio_postgres::error::SqlState;
use tokio_postgres_rustls::MakeRustlsConnect;

const FORM: &str = "write postgres://HOST[:PORT]/DATABASE";
const DEFAULT_PORT: u16 = 5432;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Both ends probe a quiet connection this often, so that the locks of a lost server do not hold up its successor.
const KEEPALIVE: Duration = Duration::from_secs(10);
const SETTINGS: &str = "SET search_path = kvarter_store; SET client_min_messages = warning;
    SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 10; SET tcp_keepalives_count = 3";

pub(crate) struct DatabaseTarget {
    config: Config,
    tls: MakeRustlsConnect,
    /// How long readings stay. `None`: for good.
    pub(super) keep_days: Option<u16>,
}

/// Dropping it closes the connection.
pub(super) struct DatabaseConnection {
    pub(super) client: tokio_postgres::Client,
    _task: JoinSet<()>,
}

impl DatabaseTarget {
    /// Reads the files that `login` names, and uses no network.
    pub(crate) fn new(address: &str, login: Option<&BrokerArguments>, keep_days: Option<u16>) -> Result<Self, Fault> {
        let mut config = parse(address).map_err(|error| Fault::new("postgres", error))?;
        if let Some(user) = login.and_then(BrokerArguments::user) {
            config.user(user);
        }
        if let Some(file) = login.and_then(BrokerArguments::password_file) {
            config.password(read_secret(file).map_err(|error| Fault::new("password_file", error))?);
        }
        let ca = login.and_then(BrokerArguments::ca);
        let trust = tls::trust(ca, "--ca").map_err(|error| Fault::new("ca", error))?;
        let trust = if ca.is_some() { trust.without_system() } else { trust };
        let identity = login.and_then(BrokerArguments::identity);
        // The library's default would fall back to clear text.
        if config.get_ssl_mode() == SslMode::Prefer {
            let needs_tls = ca.is_some() || identity.is_some() || !is_local(&config);
            config.ssl_mode(if needs_tls { SslMode::Require } else { SslMode::Disable });
        }
        let tls = tls::client(trust, identity).map_err(|error| Fault::new("certificate", error))?;
        config
            .application_name("kvarter")
            .keepalives_idle(KEEPALIVE)
            .keepalives_interval(KEEPALIVE)
            .keepalives_retries(3);
        Ok(Self { config, tls: MakeRustlsConnect::new(tls), keep_days })
    }

    /// Logs in, and changes nothing.
    pub(crate) async fn probe(&self) -> anyhow::Result<()> {
        let connection = self.connect().await.map_err(|error| anyhow!(explain(&error, self)))?;
        let query = "SELECT has_database_privilege(current_database(), 'CREATE')";
        let may_create: bool = connection.client.query_one(query, &[]).await?.get(0);
        ensure!(may_create, "the user may not create schemas in {self}: make it the owner of that database");
        Ok(())
    }

    pub(super) async fn connect(&self) -> anyhow::Result<DatabaseConnection> {
        let (client, connection) = timeout(CONNECT_TIMEOUT, Box::pin(self.config.connect(self.tls.clone()))).await??;
        let mut task = JoinSet::new();
        // If the connection fails, so does the next statement.
        task.spawn(async move { drop(connection.await) });
        timeout(CONNECT_TIMEOUT, client.batch_execute(SETTINGS)).await??;
        let encoding: String = client.query_one("SHOW server_encoding", &[]).await?.get(0);
        ensure!(
            encoding == "UTF8",
            "{self} has the encoding {encoding}, which lacks some characters: create it with UTF8"
        );
        Ok(DatabaseConnection { client, _task: task })
    }
}

/// Describes the target without revealing a secret.
impl fmt::Display for DatabaseTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the database {} at ", self.config.get_dbname().unwrap_or_default())?;
        match &self.config.get_hosts()[0] {
            Host::Tcp(host) => write!(f, "{host}:{}", self.config.get_ports().first().unwrap_or(&DEFAULT_PORT)),
            Host::Unix(folder) => write!(f, "{}", folder.display()),
        }
    }
}

fn parse(address: &str) -> anyhow::Result<Config> {
    ensure!(address.starts_with("postgres://") || address.starts_with("postgresql://"), FORM);
    // With TLS, the certificate and the host's name are always verified.
    let address = address.replace("sslmode=verify-full", "sslmode=require");
    let config: Config = address.parse().context(FORM)?;
    ensure!(!config.get_hosts().is_empty() && config.get_dbname().is_some(), FORM);
    ensure!(
        config.get_password().is_none(),
        "the address has a password: put that into a file, and set --password-file"
    );
    Ok(config)
}

fn is_local(config: &Config) -> bool {
    let is_local = |host: &Host| match host {
        Host::Tcp(name) => name == "localhost" || name.parse().is_ok_and(|address: IpAddr| address.is_loopback()),
        Host::Unix(_) => true,
    };
    config.get_hosts().iter().all(is_local) && config.get_hostaddrs().iter().all(IpAddr::is_loopback)
}

/// The cause of a failure. It leaves out the details of the database's message, which may quote readings.
pub(super) fn explain(error: &anyhow::Error, target: &DatabaseTarget) -> String {
    match error.downcast_ref::<tokio_postgres::Error>() {
        Some(of_database) => match of_database.as_db_error() {
            Some(refusal) => format!("{target} says: {}{}", refusal.message(), advice(refusal.code())),
            None if target.config.get_password().is_none() && format!("{error:#}").contains("password") => {
                format!("{target} asks for a password: set --user and --password-file")
            }
            None => format!("{target}: {error:#}"),
        },
        None if error.is::<tokio::time::error::Elapsed>() => format!("{target} or the cluster does not answer"),
        None => format!("{error:#}"),
    }
}

fn advice(code: &SqlState) -> &'static str {
    match *code {
        SqlState::INSUFFICIENT_PRIVILEGE => " (make the user the owner of the database)",
        SqlState::DUPLICATE_SCHEMA => " (rename that schema, or name another database)",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_this_machine_is_called_without_tls_unless_the_address_says_so() {
        kvarter_testing::use_ring();
        for (address, mode) in [
            ("postgres://db.invalid/town", SslMode::Require),
            ("postgres://db.invalid/town?sslmode=prefer", SslMode::Require),
            ("postgres://db.invalid/town?sslmode=disable", SslMode::Disable),
            ("postgres://localhost/town", SslMode::Disable),
            ("postgres://localhost/town?hostaddr=192.0.2.1", SslMode::Require),
            ("postgresql://[::1]/town?sslmode=verify-full", SslMode::Require),
        ] {
            assert_eq!(DatabaseTarget::new(address, None, None).unwrap().config.get_ssl_mode(), mode, "{address}");
        }
    }
}
