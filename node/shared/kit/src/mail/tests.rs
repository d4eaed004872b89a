//! Mail against a local SMTP server that can stall, refuse addresses and logins, and offer STARTTLS.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kvarter_testing::FrozenTime;
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use rustls_pki_types::PrivatePkcs8KeyDer;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::*;

#[derive(Default)]
struct SmtpServer {
    /// The beginning of the line that it never answers. The greeting answers `CONNECT`.
    stalls_at: Option<&'static str>,
    /// Its reply to a whole mail, if not the usual one.
    acceptance: Option<String>,
    tls: Option<TlsAcceptor>,
    refuses_logins: bool,
    /// All that it has received.
    lines: Vec<String>,
    /// Until it stalls.
    frozen: Option<FrozenTime>,
}

impl SmtpServer {
    /// Sends one mail to this server, with further `settings` after its address.
    async fn receive(&mut self, settings: &str, to: &str) -> Result<(), String> {
        let to = to.parse().unwrap();
        let mail = Mail {
            id: "7".to_owned(),
            subject: "A pump is blocked".to_owned(),
            text: "See to it.".to_owned(),
            unsubscribe_url: Some("https://town.example/stop".to_owned()),
        };
        Box::pin(self.serve(settings, async move |client| client.send(&to, mail).await)).await
    }

    async fn serve(
        &mut self,
        settings: &str,
        call: impl AsyncFnOnce(&MailServer) -> anyhow::Result<()>,
    ) -> Result<(), String> {
        kvarter_testing::use_ring();
        self.frozen = Some(FrozenTime::begin());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let settings =
            format!("from = 'city@example.org'\nserver = 'smtp://{}{settings}", listener.local_addr().unwrap());
        let client = MailServer::new(toml::from_str(&settings).unwrap()).unwrap();
        let serve = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            self.answer(&mut stream, "CONNECT", "220 test").await;
            if self.converse(&mut stream).await
                && let Ok(stream) = self.tls.take().unwrap().accept(stream).await
            {
                self.converse(stream).await;
            }
            std::future::pending().await
        };
        tokio::select! {
            sent = call(&client) => sent.map_err(|error| format!("{error:#}")),
            never = serve => never,
        }
    }

    /// Returns whether the client asks for TLS.
    async fn converse(&mut self, stream: impl AsyncRead + AsyncWrite + Unpin) -> bool {
        let mut lines = BufReader::new(stream).lines();
        let mut is_in_mail = false;
        let acceptance = self.acceptance.clone();
        while let Ok(Some(line)) = lines.next_line().await {
            self.lines.push(line.clone());
            let answer = match line.split(' ').next().unwrap() {
                "." => acceptance.as_deref().unwrap_or("250 accepted"),
                _ if is_in_mail => continue,
                "EHLO" if self.tls.is_some() => "250-test\r\n250-STARTTLS\r\n250 AUTH PLAIN",
                "EHLO" => "250-test\r\n250 AUTH PLAIN XOAUTH2",
                "STARTTLS" => "220 ready",
                "AUTH" if self.refuses_logins => "535 5.7.3 Authentication unsuccessful",
                "AUTH" => "235 welcome",
                "RCPT" if line.contains("unknown@") => "550 no such user",
                "DATA" => "354 continue",
                _ => "250 ok",
            };
            is_in_mail = line == "DATA";
            self.answer(lines.get_mut(), &line, answer).await;
            if line == "STARTTLS" {
                return true;
            }
        }
        false
    }

    async fn answer(&mut self, stream: &mut (impl AsyncWrite + Unpin), line: &str, answer: &str) {
        if self.stalls_at.is_some_and(|stall| line.starts_with(stall)) {
            // Time jumps to the client's deadline.
            self.frozen = None;
            std::future::pending::<()>().await;
        }
        stream.write_all(format!("{answer}\r\n").as_bytes()).await.unwrap();
        stream.flush().await.unwrap();
    }

    fn position(&self, beginning: &str) -> Option<usize> {
        self.lines.iter().position(|line| line.starts_with(beginning))
    }
}

#[tokio::test(start_paused = true)]
async fn a_mail_arrives_with_its_headers_and_text() {
    let mut server = SmtpServer::default();
    server.receive("'\nhello_name = 'kv1.example.org'", "duty@example.org").await.unwrap();
    assert_eq!(server.lines[0], "EHLO kv1.example.org");
    // Long lines are broken after an equals sign.
    let mail = server.lines.join("\n").replace("=\n", "");
    let id = "Message-ID: <7@example.org>";
    for part in [
        "To: duty@example.org",
        id,
        "MIME-Version: 1.0",
        "Subject: A pump is blocked",
        "List-Unsubscribe: <https://town.example/stop>",
        "See to it.",
    ] {
        assert!(mail.contains(part), "{part}: {mail}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_bare_or_very_long_acceptance_counts_as_delivery() {
    for acceptance in ["250".to_owned(), format!("250 2.0.0 {}", "x".repeat(1_100))] {
        let mut server = SmtpServer { acceptance: Some(acceptance), ..SmtpServer::default() };
        assert_eq!(server.receive("'", "duty@example.org").await, Ok(()), "{:?}", server.acceptance);
    }
}

#[tokio::test(start_paused = true)]
async fn a_probe_sends_no_mail() {
    let mut server = SmtpServer::default();
    Box::pin(server.serve("'", async |client| client.probe().await)).await.unwrap();
    assert_eq!([server.position("EHLO"), server.position("MAIL")], [Some(0), None]);
}

#[tokio::test(start_paused = true)]
async fn an_unknown_address_fails_with_the_servers_reason() {
    let mut server = SmtpServer::default();
    let error = server.receive("'", "unknown@example.org").await.unwrap_err();
    assert!(error.ends_with("sending: permanent error (550): no such user"), "{error}");
    assert!(server.lines[0].contains('.') && !server.lines[0].contains('['), "the default of {}", server.lines[0]);
}

#[tokio::test(start_paused = true)]
async fn no_step_waits_without_end() {
    for stall in ["CONNECT", "EHLO", "MAIL", "RCPT", "DATA", ".", "QUIT"] {
        let result = SmtpServer { stalls_at: Some(stall), ..SmtpServer::default() }.receive("'", "a@example.org").await;
        match result {
            Ok(()) => assert_eq!(stall, "QUIT"),
            Err(error) => assert!(stall != "QUIT" && error.ends_with("no answer within 30s"), "{stall}: {error}"),
        }
    }
}

/// Makes a certificate that is marked as an authority, like those of `openssl req -x509`. Writes it to the file `ca` in
/// `dir`, beside a file `secret`.
fn self_signed(dir: &Path) -> TlsAcceptor {
    let mut parameters = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().unwrap();
    let certificate = parameters.self_signed(&key).unwrap();
    std::fs::write(dir.join("ca"), certificate.pem()).unwrap();
    std::fs::write(dir.join("secret"), "\u{feff}s3cret\r\n").unwrap();
    let key = PrivatePkcs8KeyDer::from(key.serialize_der());
    let tls = rustls::ServerConfig::builder_with_provider(crate::tls::provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    TlsAcceptor::from(Arc::new(tls.with_single_cert(vec![certificate.der().clone()], key.into()).unwrap()))
}

fn password_settings(dir: &Path) -> String {
    format!("?tls=opportunistic'\nuser = 'me'\npassword_file = '{0}/secret'\nca_file = '{0}/ca'", dir.display())
}

/// Starts a token endpoint, which checks each request and issues `token-1`, `token-2` and so on, each for an hour.
/// Returns the settings of a mail server that uses it.
async fn oauth_settings(dir: &Path, tasks: &mut JoinSet<()>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tasks.spawn(async move {
        for number in 1..10 {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut head = String::new();
            while stream.read_line(&mut head).await.unwrap() > "\r\n".len() {}
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
            let mut form = vec![0; length.parse().unwrap()];
            stream.read_exact(&mut form).await.unwrap();
            let expected = "grant_type=client_credentials&client_id=kvarter&client_secret=s3cret&\
                scope=https%3A%2F%2Foutlook.office365.com%2F.default";
            let (status, body) = if form == expected.as_bytes() {
                ("200 OK", format!(r#"{{"access_token": "token-{number}", "expires_in": 3600}}"#))
            } else {
                ("401 Unauthorized", r#"{"error": "invalid_client", "error_description": "not 0utdated"}"#.to_owned())
            };
            let head = format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close\r\n\r\n", body.len());
            stream.write_all(format!("{head}{body}").as_bytes()).await.unwrap();
        }
    });
    format!(
        "?tls=required'\nca_file = '{0}/ca'\n\
         [oauth]\ntoken_url = 'http://{address}/token'\nclient_id = 'kvarter'\nclient_secret_file = '{0}/secret'",
        dir.display()
    )
}

#[tokio::test(start_paused = true)]
async fn a_password_is_sent_only_after_starttls() {
    let dir = tempfile::tempdir().unwrap();
    let settings = password_settings(dir.path());
    let mut server = SmtpServer { tls: Some(self_signed(dir.path())), ..SmtpServer::default() };
    server.receive(&settings, "a@example.org").await.unwrap();
    assert_eq!([server.position("STARTTLS"), server.position("AUTH PLAIN AG1lAHMzY3JldA==")], [Some(1), Some(3)]);

    let mut server = SmtpServer::default();
    let error = server.receive(&settings, "a@example.org").await.unwrap_err();
    assert!(error.contains("STARTTLS is not supported") && server.position("AUTH").is_none(), "{error}");
}

#[tokio::test(start_paused = true)]
async fn an_offered_starttls_is_used_on_any_port_and_its_certificate_is_checked() {
    let dir = tempfile::tempdir().unwrap();
    let tls = self_signed(dir.path());
    let mut server = SmtpServer { tls: Some(tls.clone()), ..SmtpServer::default() };
    server.receive(&format!("'\nca_file = '{}/ca'", dir.path().display()), "a@example.org").await.unwrap();
    assert_eq!([server.position("STARTTLS"), server.position("MAIL")], [Some(1), Some(3)]);

    let mut server = SmtpServer { tls: Some(tls), ..SmtpServer::default() };
    let error = server.receive("'", "a@example.org").await.unwrap_err();
    assert!(error.contains("`ca_file`") && error.contains("?tls=none") && server.position("MAIL").is_none(), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_refused_password_names_the_way_out() {
    let dir = tempfile::tempdir().unwrap();
    let mut server = SmtpServer { tls: Some(self_signed(dir.path())), refuses_logins: true, ..SmtpServer::default() };
    let error = server.receive(&password_settings(dir.path()), "a@example.org").await.unwrap_err();
    assert!(error.contains("5.7.3") && error.contains("[mail_server.oauth]") && !error.contains("s3cret"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_mail_is_sent_with_a_token_for_the_senders_mailbox() {
    let dir = tempfile::tempdir().unwrap();
    let mut tasks = JoinSet::new();
    let settings = oauth_settings(dir.path(), &mut tasks).await;
    let mut server = SmtpServer { tls: Some(self_signed(dir.path())), ..SmtpServer::default() };
    server.receive(&settings, "a@example.org").await.unwrap();
    let login = STANDARD.encode("user=city@example.org\x01auth=Bearer token-1\x01\x01");
    assert_eq!([server.position("STARTTLS"), server.position(&format!("AUTH XOAUTH2 {login}"))], [Some(1), Some(3)]);
}

#[tokio::test(start_paused = true)]
async fn a_token_is_kept_until_it_is_refused_or_about_to_expire() {
    let dir = tempfile::tempdir().unwrap();
    let mut tasks = JoinSet::new();
    let settings = oauth_settings(dir.path(), &mut tasks).await;
    let mut server = SmtpServer { tls: Some(self_signed(dir.path())), refuses_logins: true, ..SmtpServer::default() };
    let secret_file = dir.path().join("secret");
    let steps = async move |client: &MailServer| -> anyhow::Result<()> {
        let error = format!("{:#}", client.probe().await.unwrap_err());
        assert!(error.contains("`oauth.scope`") && !error.contains("token-1"), "{error}");
        let oauth = client.oauth.as_ref().unwrap();
        assert_eq!(oauth.token().await?, "token-2");
        tokio::time::advance(Duration::from_secs(3_000)).await;
        assert_eq!(oauth.token().await?, "token-2");
        tokio::time::advance(Duration::from_secs(400)).await;
        assert_eq!(oauth.token().await?, "token-3");

        std::fs::write(&secret_file, "0utdated")?;
        oauth.forget_token().await;
        let error = format!("{:#}", oauth.token().await.unwrap_err());
        assert!(error.contains("invalid_client") && !error.contains("0utdated"), "{error}");
        Ok(())
    };
    Box::pin(server.serve(&settings, steps)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn mail_goes_through_the_tunnel_of_a_proxy() {
    let _frozen = FrozenTime::begin();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = listener.local_addr().unwrap().to_string();
    let settings = "from = 'city@example.org'\nserver = 'smtp://mail.invalid'\nuse_proxy = true";
    let mut client = MailServer::new(toml::from_str(settings).unwrap()).unwrap();
    client.proxies = Proxies::of_variables(|name| (name == "HTTPS_PROXY").then(|| proxy.clone()));
    let mut server = SmtpServer::default();
    let serve = async {
        let mut stream = BufReader::new(listener.accept().await.unwrap().0);
        let mut head = String::new();
        while stream.read_line(&mut head).await.unwrap() > "\r\n".len() {}
        server.answer(&mut stream, "CONNECT", "HTTP/1.1 200 OK\r\n\r\n220 test").await;
        server.converse(stream).await;
        head
    };
    let (probed, head) = tokio::join!(client.probe(), serve);
    probed.unwrap();
    assert!(head.starts_with("CONNECT mail.invalid:25 "), "{head}");
    assert_eq!(server.position("EHLO"), Some(0));
}

#[test]
fn port_587_means_starttls() {
    let cases = [
        ("smtp://mail.example:587", Encryption::StartTls, 587),
        ("smtp://mail.example:587?tls=none", Encryption::None, 587),
        ("smtp://mail.example?tls=required", Encryption::StartTls, 587),
        ("smtp://mail.example:25?tls=opportunistic", Encryption::Opportunistic, 25),
        ("smtp://mail.example", Encryption::Opportunistic, 25),
        ("smtps://mail.example", Encryption::Implicit, 465),
    ];
    for (url, encryption, port) in cases {
        assert_eq!(encryption_and_port(&url.parse().unwrap(), false).unwrap(), (encryption, port), "{url}");
    }
}
