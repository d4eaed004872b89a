//! Mail against a local SMTP server that can stall, refuse addresses and offer STARTTLS.

use std::sync::Arc;

use kvarter_testing::FrozenTime;
use rustls_pki_types::PrivatePkcs8KeyDer;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::*;

#[derive(Default)]
struct SmtpServer {
    /// The beginning of the line that it never answers. The greeting answers `CONNECT`.
    stalls_at: Option<&'static str>,
    /// Its reply to a whole mail, if not the usual one.
    acceptance: Option<String>,
    tls: Option<TlsAcceptor>,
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
            if self.converse(&mut stream).await {
                let stream = self.tls.take().unwrap().accept(stream).await.unwrap();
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
                "EHLO" => "250-test\r\n250 AUTH PLAIN",
                "STARTTLS" => "220 ready",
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

#[tokio::test(start_paused = true)]
async fn a_password_is_sent_only_after_starttls() {
    kvarter_testing::use_ring();
    let dir = tempfile::tempdir().unwrap();
    let identity = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    std::fs::write(dir.path().join("ca"), identity.cert.pem()).unwrap();
    std::fs::write(dir.path().join("password"), "s3cret\n").unwrap();
    let key = PrivatePkcs8KeyDer::from(identity.signing_key.serialize_der());
    let tls = rustls::ServerConfig::builder_with_provider(crate::tls::provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth();
    let tls = tls.with_single_cert(vec![identity.cert.der().clone()], key.into()).unwrap();
    let settings = format!(
        "?tls=opportunistic'\nuser = 'me'\npassword_file = '{0}/password'\nca_file = '{0}/ca'",
        dir.path().display()
    );

    let mut server = SmtpServer { tls: Some(Arc::new(tls).into()), ..SmtpServer::default() };
    server.receive(&settings, "a@example.org").await.unwrap();
    assert_eq!([server.position("STARTTLS"), server.position("AUTH PLAIN AG1lAHMzY3JldA==")], [Some(1), Some(3)]);

    let mut server = SmtpServer::default();
    let error = server.receive(&settings, "a@example.org").await.unwrap_err();
    assert!(error.contains("STARTTLS is not supported") && server.position("AUTH").is_none(), "{error}");
}

#[test]
fn port_587_means_starttls() {
    let cases = [
        ("smtp://mail.example:587", Encryption::StartTls, 587),
        ("smtp://mail.example:587?tls=none", Encryption::None, 587),
        ("smtp://mail.example?tls=required", Encryption::StartTls, 587),
        ("smtp://mail.example:25?tls=opportunistic", Encryption::Opportunistic, 25),
        ("smtp://mail.example", Encryption::None, 25),
        ("smtps://mail.example", Encryption::Implicit, 465),
    ];
    for (url, encryption, port) in cases {
        assert_eq!(encryption_and_port(&url.parse().unwrap(), false).unwrap(), (encryption, port), "{url}");
    }
}
