//! The broker's address and credentials, and the handshake that opens a connection.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use kvarter_api::DeviceName;
use kvarter_conventions::time::as_u32::DAY_S;
use kvarter_kit::part::FencedStream;
use kvarter_kit::random;
use kvarter_kit::text_file::read_secret;
use kvarter_kit::tls::{self, KeyPair, Socket};
use kvarter_outbound::{Proxies, handshake};
use tokio::io::AsyncWriteExt as _;
use tokio::time::timeout;
use tokio_rustls::rustls::ClientConfig;
use url::Url;

use super::backlog::QueueDelivery;
use super::packet::{self, Connect, FAILURE, Incoming, Outgoing, UNSUPPORTED_VERSION, Version};
use crate::key_error::{Suspicion, at_key, suspect};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Shorter than [`CONNECT_TIMEOUT`], so that a firewall that drops packets gives an error with advice on proxies.
const ROUTE_TIMEOUT: Duration = Duration::from_secs(9);
const KEEP_ALIVE_S: u16 = 30;
/// How long the broker keeps the session of a disconnected connector: two weeks, which covers a holiday.
const SESSION_EXPIRY_S: u32 = 14 * DAY_S;

#[derive(Debug, Default, clap::Args)]
#[command(next_help_heading = "Broker")]
pub struct BrokerArguments {
    /// mqtt://HOST[:PORT], or mqtts://HOST[:PORT] for TLS
    #[arg(long, value_name = "URL")]
    broker: Option<String>,
    /// User name at the broker
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// File with the user's password, or the API key of The Things Stack
    #[arg(long, value_name = "FILE", requires = "user")]
    password_file: Option<PathBuf>,
    /// PEM file with the authority of the broker's certificate, or with that certificate if it is self-signed. Default:
    /// the system's authorities
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// Client certificate for the broker, PEM
    #[arg(long, value_name = "FILE", requires = "key")]
    certificate: Option<PathBuf>,
    /// Private key of that certificate, PEM
    #[arg(long, value_name = "FILE", requires = "certificate")]
    key: Option<PathBuf>,
    /// Connect through the proxy in the variable HTTPS_PROXY. Default: connect directly
    #[arg(long)]
    use_proxy: bool,
    /// Id under which the broker keeps the session. Default: kvarter-DISTRICT-NAME
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Version of MQTT. Default: 5, or 3.1.1 if the broker refuses that
    #[arg(long, value_name = "VERSION")]
    mqtt_version: Option<Version>,
    /// Begin by discarding the session at the broker, with its subscriptions and the messages that wait
    #[arg(long)]
    reset_session: bool,
}

pub(super) struct Broker {
    host: String,
    port: u16,
    has_tls: bool,
    arguments: BrokerArguments,
}

/// A connection that the broker has accepted.
pub(super) struct Link {
    pub(super) socket: Box<dyn Socket>,
    pub(super) version: Version,
    pub(super) keep_alive: Duration,
    pub(super) receive_maximum: u16,
    pub(super) packet_bytes_max: usize,
    /// Whether the broker has no earlier session of this client, although the connector did not discard one.
    pub(super) lacks_session: bool,
    /// Whether the operator has had the session discarded.
    pub(super) is_reset: bool,
    pub(super) delivery: QueueDelivery,
}

/// The broker refused the MQTT version. Some brokers do that by closing the connection without an answer.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct NotUnderstood(Suspicion);

impl BrokerArguments {
    /// The file that `--ca` names.
    pub fn ca(&self) -> Option<&Path> {
        self.ca.as_deref()
    }

    pub fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    pub fn password_file(&self) -> Option<&Path> {
        self.password_file.as_deref()
    }

    /// The client's own certificate.
    pub fn identity(&self) -> Option<KeyPair<'_>> {
        KeyPair::of(self.certificate.as_deref(), self.key.as_deref())
    }

    /// All files that the options name.
    pub fn files(&self) -> Vec<PathBuf> {
        [&self.password_file, &self.ca, &self.certificate, &self.key].into_iter().flatten().cloned().collect()
    }

    pub(super) fn broker(self) -> anyhow::Result<Option<Broker>> {
        let Some(address) = &self.broker else { return Ok(None) };
        let (host, port, has_tls) = parse_address(address).map_err(at_key("broker"))?;
        let has_tls_files = self.ca.is_some() || self.key.is_some();
        ensure!(has_tls || !has_tls_files, suspect(&["ca", "certificate"], "--ca and --certificate need mqtts://"));
        let broker = Broker { host, port, has_tls, arguments: self };
        // Read the certificate and password files now, so that a wrong file stops the connector at startup.
        broker.tls()?;
        broker.request(String::new())?;
        Ok(Some(broker))
    }
}

/// Parses a broker's address into its host, its port, and whether it uses TLS.
fn parse_address(address: &str) -> anyhow::Result<(String, u16, bool)> {
    let scheme = if address.contains("://") { "" } else { "mqtt://" };
    let advice = "the broker's address must be mqtt://HOST[:PORT], or mqtts://HOST[:PORT] for TLS";
    let url = Url::parse(&format!("{scheme}{address}")).context(advice)?;
    let (has_tls, port) = match url.scheme() {
        "mqtt" | "tcp" => (false, 1883),
        "mqtts" | "ssl" | "tls" => (true, 8883),
        _ => bail!("{advice}; WebSockets are not supported"),
    };
    let has_user = !url.username().is_empty() || url.password().is_some();
    ensure!(
        !has_user,
        "others can read a command line: use --user and --password-file instead of an address with them"
    );
    ensure!(url.path().len() <= 1, "{advice}; give topics with --topic");
    let host = url.host_str().context(advice)?.trim_matches(['[', ']']).to_owned();
    Ok((host, url.port().unwrap_or(port), has_tls))
}

impl fmt::Display for Broker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.has_tls { "mqtts" } else { "mqtt" };
        write!(f, "{scheme}://{}", kvarter_resolver::address(&self.host, self.port))
    }
}

impl Broker {
    /// The broker's address in a form that all connectors spell alike.
    pub(super) fn point(&self) -> String {
        format!("mqtt://{}:{}", crate::points::host(&self.host), self.port)
    }

    /// Connects without credentials, for a session that ends with the connection.
    pub(super) async fn connect_once(address: &str) -> anyhow::Result<Link> {
        let arguments = BrokerArguments { broker: Some(address.to_owned()), ..BrokerArguments::default() };
        let broker = arguments.broker()?.expect("it has an address");
        broker.connect_as_guest().await.with_context(|| broker.to_string())
    }

    /// Connects with a session that ends with the connection. The client id is random, unless the options name one.
    pub(super) async fn connect_without_session(&self) -> anyhow::Result<Link> {
        self.negotiate(&Connect { is_clean: true, session_expiry_s: 0, ..self.request(random_client_id())? }).await
    }

    /// Connects with a random client id and a session that ends with the connection, so that no other client is
    /// disturbed.
    async fn connect_as_guest(&self) -> anyhow::Result<Link> {
        let client_id = random_client_id();
        let request = Connect { client_id, is_clean: true, session_expiry_s: 0, ..self.request(String::new())? };
        self.negotiate(&request).await
    }

    /// Tests the login by connecting with a temporary client id and disconnecting again.
    pub(super) async fn try_login(&self) -> anyhow::Result<()> {
        let mut link = Box::pin(self.connect_as_guest()).await?;
        Ok(send(&mut link.socket, &Outgoing::Disconnect, link.version).await?)
    }

    /// Connects with the persistent session. The password and the certificates are read again each time, because they
    /// may have been renewed.
    pub(super) async fn connect(&mut self, twin: &DeviceName) -> anyhow::Result<Link> {
        let request = self.request(format!("kvarter-{}", twin.short().replace('/', "-")))?;
        if self.arguments.reset_session {
            // Discard the old session with a separate connection, because in MQTT 3.1.1 a clean session does not
            // persist.
            let mut link = self.negotiate(&Connect { is_clean: true, session_expiry_s: 0, ..request.clone() }).await?;
            send(&mut link.socket, &Outgoing::Disconnect, link.version).await?;
            let link = self.negotiate(&request).await?;
            self.arguments.reset_session = false;
            return Ok(Link { is_reset: true, ..link });
        }
        self.negotiate(&request).await
    }

    fn request(&self, default_id: String) -> anyhow::Result<Connect> {
        let BrokerArguments { client_id, user, password_file, .. } = &self.arguments;
        let password = password_file.as_deref().map(read_secret).transpose()?;
        let fits = [client_id, user, &password].into_iter().flatten().all(|text| u16::try_from(text.len()).is_ok());
        ensure!(fits, "MQTT limits the client id, the user and the password to 65,535 bytes each");
        Ok(Connect {
            client_id: client_id.clone().unwrap_or(default_id),
            user: user.clone(),
            password,
            keep_alive_s: KEEP_ALIVE_S,
            is_clean: false,
            session_expiry_s: SESSION_EXPIRY_S,
        })
    }

    fn tls(&self) -> anyhow::Result<Option<Arc<ClientConfig>>> {
        if !self.has_tls {
            return Ok(None);
        }
        let BrokerArguments { ca, certificate, key, .. } = &self.arguments;
        let trust = tls::trust(ca.as_deref(), "--ca")?;
        let trust = if ca.is_some() { trust.without_system() } else { trust };
        let identity = KeyPair::of(certificate.as_deref(), key.as_deref());
        Ok(Some(Arc::new(tls::client(trust, identity)?)))
    }

    async fn negotiate(&self, request: &Connect) -> anyhow::Result<Link> {
        let attempt = async |version| {
            let opened = timeout(CONNECT_TIMEOUT, self.open(request, version)).await;
            opened.unwrap_or_else(|_elapsed| Err(anyhow!("no answer within {CONNECT_TIMEOUT:?}")))
        };
        let opened = match attempt(self.arguments.mqtt_version.unwrap_or(Version::V5)).await {
            Err(error) if error.is::<NotUnderstood>() && self.arguments.mqtt_version.is_none() => {
                attempt(Version::V3).await
            }
            ended => ended,
        };
        opened.map_err(|error| error.downcast().map_or_else(|other| other, |NotUnderstood(cause)| cause.into()))
    }

    async fn open(&self, request: &Connect, version: Version) -> anyhow::Result<Link> {
        let proxies = Proxies::of_process().only_if(self.arguments.use_proxy, "--use-proxy");
        let route = proxies.route(&self.host, self.port).context("cannot connect")?;
        let mut socket = route.connect_with(ROUTE_TIMEOUT, FencedStream::new).await.context("cannot connect")?;
        if let Some(tls) = self.tls()? {
            let secured = handshake(tls, &self.host, socket).await;
            socket =
                secured.context(suspect(&["ca"], "no TLS connection; check the port, the host's name and --ca"))?;
        }
        send(&mut socket, &Outgoing::Connect(request.clone()), version).await?;
        let (has_session, limits) = match packet::read(&mut socket, version).await {
            Ok(Incoming::Connected { code, has_session, limits }) if code < FAILURE => (has_session, limits),
            Ok(Incoming::Connected { code: UNSUPPORTED_VERSION, .. }) => {
                bail!(NotUnderstood(suspect(&["mqtt_version"], packet::reason(UNSUPPORTED_VERSION))))
            }
            Ok(Incoming::Connected { code, .. }) => {
                bail!(suspect(
                    packet::suspected_keys(code),
                    format!("it refuses the connection: {}", packet::reason(code))
                ))
            }
            Ok(_) => bail!("it does not answer in MQTT {version}"),
            Err(error) => {
                let advice = if self.has_tls { "does it need --certificate?" } else { "does this port need mqtts://?" };
                bail!(NotUnderstood(suspect(&["certificate"], format!("{}; {advice}", described(&error)))));
            }
        };
        let keep_alive_s = limits.keep_alive_s.filter(|seconds| *seconds > 0).unwrap_or(KEEP_ALIVE_S);
        let keep_alive = Duration::from_secs(keep_alive_s.min(KEEP_ALIVE_S).into());
        let receive_maximum = limits.receive_maximum.unwrap_or(u16::MAX).max(1);
        let delivery = QueueDelivery::of(&self.host, limits);
        Ok(Link {
            socket,
            version,
            keep_alive,
            receive_maximum,
            packet_bytes_max: limits.packet_bytes_max.map_or(usize::MAX, |bytes| bytes as usize),
            lacks_session: !has_session,
            is_reset: false,
            delivery,
        })
    }
}

/// MQTT 3.1.1 guarantees only that ids of up to 23 letters and digits are accepted.
fn random_client_id() -> String {
    format!("kvarter{:016x}", random())
}

/// Describes a read error for the operator.
pub(super) fn described(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => "it has closed the connection".to_owned(),
        _ => error.to_string(),
    }
}

async fn send(socket: &mut Box<dyn Socket>, packet: &Outgoing, version: Version) -> io::Result<()> {
    let mut bytes = Vec::new();
    packet.encode(version, &mut bytes);
    socket.write_all(&bytes).await?;
    socket.flush().await
}
