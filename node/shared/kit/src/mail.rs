//! Delivers a mail to one address by SMTP.
//!
//! This module uses lettre's connection instead of its transport, which has a time limit only for connecting. The
//! socket and its TLS are ours, so that mail follows the same rule for proxies and certificates as other connections.

mod oauth;
mod socket;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use kvarter_outbound::{Proxies, Socket, handshake};
use lettre::Message;
use lettre::message::Mailbox;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS, Mechanism};
use lettre::transport::smtp::client::AsyncSmtpConnection;
use lettre::transport::smtp::commands::Starttls;
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::{self, SMTP_PORT, SUBMISSION_PORT, SUBMISSIONS_PORT};
use percent_encoding::percent_decode_str;
use reqwest::Url;
use rustls::ClientConfig;
use serde::Deserialize;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use self::oauth::OauthSettings;
use self::socket::SmtpSocket;
use crate::oauth::OauthClient;

const STEP_TIMEOUT: Duration = Duration::from_secs(30);
const QUIT_TIMEOUT: Duration = Duration::from_secs(2);
/// Mail servers limit the concurrent connections of one sender.
const CONNECTIONS_MAX: usize = 3;
/// The reply with which a server demands STARTTLS or a login.
const LOGIN_REQUIRED: u16 = 530;
const PASSWORD_ADVICE: &str = "check `user` and `password_file`; if the server takes no passwords, as Microsoft 365 by \
    default, log in with [mail_server.oauth] or send through a relay";
const UNENCRYPTED_ADVICE: &str = "to send without encryption instead, add ?tls=none to `server`";
const TOKEN_ADVICE: &str =
    "check `oauth.scope`, that the server offers XOAUTH2, and that the application may send as the mailbox in `user`";

/// A message in plain text.
pub struct Mail {
    /// The same in each attempt, so that mailboxes can drop a repeat.
    pub id: String,
    pub subject: String,
    pub text: String,
    /// A POST to it ends such mails (RFC 8058).
    pub unsubscribe_url: Option<String>,
}

/// `[mail_server]` in the configuration.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MailSettings {
    server: String,
    from: Mailbox,
    #[serde(default)]
    user: String,
    password_file: Option<PathBuf>,
    oauth: Option<OauthSettings>,
    hello_name: Option<String>,
    ca_file: Option<PathBuf>,
    #[serde(default)]
    use_proxy: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encryption {
    None,
    /// STARTTLS if the server offers it.
    Opportunistic,
    StartTls,
    /// TLS from the first byte.
    Implicit,
}

pub struct MailServer {
    settings: MailSettings,
    url: Url,
    host: String,
    port: u16,
    encryption: Encryption,
    tls: Arc<ClientConfig>,
    proxies: Proxies,
    oauth: Option<Box<OauthClient>>,
    connections: Semaphore,
}

impl MailServer {
    /// Refuses settings with which a password or a token would travel unencrypted.
    pub fn new(mut settings: MailSettings) -> anyhow::Result<Self> {
        let url =
            Url::parse(&settings.server).ok().filter(|url| matches!(url.scheme(), "smtp" | "smtps") && url.has_host());
        let url = url.context("`server` must begin with smtp:// or smtps://, followed by a host")?;
        let host = url.host_str().expect("it has a host").trim_matches(['[', ']']).to_owned();
        let has_password = settings.password_file.is_some() || url.password().is_some();
        let oauth = settings.oauth.take();
        ensure!(!has_password || oauth.is_none(), "it has both a password and `oauth`: leave one out");
        let (encryption, port) = encryption_and_port(&url, has_password || oauth.is_some())?;
        let tls = crate::tls::trust(settings.ca_file.as_deref(), "`ca_file` of [mail_server]")?.tls();
        let oauth = oauth.map(|oauth| oauth.client(tls.clone()).map(Box::new)).transpose()?;
        let proxies = Proxies::of_process().only_if(settings.use_proxy, "`use_proxy = true` in [mail_server]");
        let connections = Semaphore::new(CONNECTIONS_MAX);
        let server = Self { settings, url, host, port, encryption, tls: Arc::new(tls), proxies, oauth, connections };
        server.password()?;
        Ok(server)
    }

    /// Returns when the server has accepted the mail.
    pub async fn send(&self, to: &Mailbox, mail: Mail) -> anyhow::Result<()> {
        let from = &self.settings.from;
        let mut message = Message::builder()
            .from(from.clone())
            .to(to.clone())
            .message_id(Some(format!("<{}@{}>", mail.id, from.email.domain())))
            .subject(mail.subject)
            .header(ContentType::TEXT_PLAIN)
            .body(mail.text)?;
        if let Some(url) = mail.unsubscribe_url {
            let headers = [
                ("List-Unsubscribe", &*format!("<{url}>")),
                ("List-Unsubscribe-Post", "List-Unsubscribe=One-Click"),
                ("Auto-Submitted", "auto-generated"),
            ];
            for (name, value) in headers {
                message
                    .headers_mut()
                    .insert_raw(HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned()));
            }
        }
        let _permit = self.connections.acquire().await?;
        self.submit(&message).await.with_context(|| kvarter_resolver::address(&self.host, self.port))
    }

    /// Connects and logs in, and sends nothing.
    pub async fn probe(&self) -> anyhow::Result<()> {
        let mut connection =
            Box::pin(self.open()).await.with_context(|| kvarter_resolver::address(&self.host, self.port))?;
        drop(timeout(QUIT_TIMEOUT, connection.abort()).await);
        Ok(())
    }

    /// The files that its settings name.
    pub fn files(&self) -> Vec<PathBuf> {
        let secret_file = self.oauth.as_deref().map(OauthClient::secret_file);
        self.settings.password_file.iter().chain(&self.settings.ca_file).cloned().chain(secret_file).collect()
    }

    async fn submit(&self, message: &Message) -> anyhow::Result<()> {
        let mut connection = Box::pin(self.open()).await?;
        step("sending", connection.send(message.envelope(), &message.formatted())).await?;
        // The mail is accepted, whatever the server answers to QUIT.
        drop(timeout(QUIT_TIMEOUT, connection.abort()).await);
        Ok(())
    }

    async fn open(&self) -> anyhow::Result<AsyncSmtpConnection> {
        let mut connection = Box::pin(self.connect()).await?;
        if let Some(oauth) = &self.oauth {
            let credentials = Credentials::new(self.mailbox(), Box::pin(oauth.token()).await?);
            if let Err(error) = log_in(&mut connection, &[Mechanism::Xoauth2], &credentials, TOKEN_ADVICE).await {
                // The token may have been revoked, or issued before the application got its permission.
                oauth.forget_token().await;
                return Err(error);
            }
        } else if let Some(credentials) = self.password()? {
            log_in(&mut connection, DEFAULT_MECHANISMS, &credentials, PASSWORD_ADVICE).await?;
        }
        Ok(connection)
    }

    /// Returns a connection that is as encrypted as the settings demand, and whose server has answered EHLO.
    async fn connect(&self) -> anyhow::Result<AsyncSmtpConnection> {
        let hello = ClientId::Domain(self.hello_name());
        let route = self.proxies.route(&self.host, self.port).context("connecting")?;
        let mut socket = route.connect(STEP_TIMEOUT).await.context("connecting")?;
        if self.encryption == Encryption::Implicit {
            socket = self.secure("connecting", socket).await?;
        }
        let socket = SmtpSocket::new(socket);
        let greeting = AsyncSmtpConnection::connect_with_transport(Box::new(socket.clone()), &hello);
        let mut connection = step("connecting", greeting).await?;
        let is_offered = connection.can_starttls();
        match self.encryption {
            Encryption::StartTls => ensure!(is_offered, "STARTTLS is not supported on this server"),
            Encryption::Opportunistic if is_offered => {}
            Encryption::Opportunistic | Encryption::None | Encryption::Implicit => return Ok(connection),
        }
        let securing = async move {
            step("STARTTLS", connection.command(Starttls)).await?;
            // This also discards whatever else has arrived before the encryption.
            drop(connection);
            self.secure("STARTTLS", Box::new(socket)).await
        };
        let secured = match securing.await {
            Ok(secured) => SmtpSocket::after_starttls(secured),
            Err(error) if self.encryption == Encryption::Opportunistic => bail!("{error:#}; {UNENCRYPTED_ADVICE}"),
            Err(error) => return Err(error),
        };
        step("STARTTLS", AsyncSmtpConnection::connect_with_transport(Box::new(secured), &hello)).await
    }

    async fn secure(&self, step_name: &'static str, socket: Box<dyn Socket>) -> anyhow::Result<Box<dyn Socket>> {
        in_time(step_name, handshake(Arc::clone(&self.tls), &self.host, socket)).await?.context(step_name)
    }

    /// The mailbox for which a token is shown: `user`, or else the sender.
    fn mailbox(&self) -> String {
        let MailSettings { user, from, .. } = &self.settings;
        if user.is_empty() { from.email.to_string() } else { user.clone() }
    }

    /// Reads the password each time, so that it can be replaced without a restart.
    fn password(&self) -> anyhow::Result<Option<Credentials>> {
        if let Some(path) = &self.settings.password_file {
            let password = crate::text_file::read(path)?;
            return Ok(Some(Credentials::new(self.settings.user.clone(), password.trim_end().to_owned())));
        }
        let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
        Ok(self.url.password().map(|password| Credentials::new(decode(self.url.username()), decode(password))))
    }

    /// The name in EHLO. Relays refuse address literals and names without a domain.
    fn hello_name(&self) -> String {
        let in_url = self.url.path().trim_matches('/');
        let host = host_name();
        match &self.settings.hello_name {
            Some(name) => name.clone(),
            None if !in_url.is_empty() => in_url.to_owned(),
            None if host.contains('.') => host,
            None => self.settings.from.email.domain().to_owned(),
        }
    }
}

pub fn host_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname");
    name.map_or_else(|_not_linux| "localhost".to_owned(), |name| name.trim().to_owned())
}

/// `has_password` is also true for a login by OAuth, whose token is as secret.
fn encryption_and_port(url: &Url, has_password: bool) -> anyhow::Result<(Encryption, u16)> {
    let tls = url.query_pairs().find(|(key, _)| key == "tls").map(|(_, value)| value);
    let offered = if has_password { Encryption::StartTls } else { Encryption::Opportunistic };
    let (encryption, default_port) = match tls.as_deref() {
        _ if url.scheme() == "smtps" => (Encryption::Implicit, SUBMISSIONS_PORT),
        Some("required") => (Encryption::StartTls, SUBMISSION_PORT),
        Some("opportunistic") => (offered, SUBMISSION_PORT),
        None if url.port() == Some(SUBMISSION_PORT) => (Encryption::StartTls, SUBMISSION_PORT),
        None => (offered, SMTP_PORT),
        Some("none") => (Encryption::None, SMTP_PORT),
        Some(_) => bail!("`tls` must be required, opportunistic or none"),
    };
    ensure!(
        encryption != Encryption::None || !has_password,
        "the password would travel unencrypted: remove ?tls=none from `server`"
    );
    Ok((encryption, url.port().unwrap_or(default_port)))
}

/// `advice` is added if the server refuses the login, or offers none of the `mechanisms`.
async fn log_in(
    connection: &mut AsyncSmtpConnection,
    mechanisms: &[Mechanism],
    credentials: &Credentials,
    advice: &str,
) -> anyhow::Result<()> {
    match in_time("logging in", connection.auth(mechanisms, credentials)).await? {
        Ok(_welcome) => Ok(()),
        Err(error) if error.is_permanent() || error.is_client() => Err(anyhow!("logging in: {error}; {advice}")),
        Err(error) => Err(anyhow!("logging in: {error}")),
    }
}

async fn step<T>(name: &str, step: impl Future<Output = Result<T, smtp::Error>>) -> anyhow::Result<T> {
    // The library's message already includes its cause.
    in_time(name, step).await?.map_err(|error| match error.status().map(u16::from) {
        Some(LOGIN_REQUIRED) => {
            anyhow!("{name}: {error}; log in with `password_file` or `oauth`")
        }
        _ => anyhow!("{name}: {error}"),
    })
}

async fn in_time<T>(name: &str, step: impl Future<Output = T>) -> anyhow::Result<T> {
    timeout(STEP_TIMEOUT, step).await.map_err(|_elapsed| anyhow!("{name}: no answer within {STEP_TIMEOUT:?}"))
}

#[cfg(test)]
mod tests;
