//! A mock that plays a proxy with a password and the server behind it, so that no test resolves a name.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair};
use rustls::ServerConfig;
use rustls_pki_types::PrivatePkcs8KeyDer;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::{Proxies, Socket, provider};

/// What the server behind a tunnel sends if it has no TLS.
pub(crate) const GREETING: &str = "220 mail\r\n";
/// The user `me` with the password `p@ss`.
const AUTHORIZATION: &str = "Basic bWU6cEBzcw==";
const NO_CONTENT: &str = "HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n";
const WANTS_PASSWORD: &str = "HTTP/1.1 407 Who are you\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
const FORBIDDEN: &str = "HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
const TUNNEL_OPEN: &str = "HTTP/1.1 200 Connection established\r\n\r\n";

/// Parses assignments such as `A=1 B=2`.
pub(crate) fn variables(assignments: &str) -> Vec<(String, String)> {
    let pairs = assignments.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

pub(crate) fn proxies(assignments: &str) -> Proxies {
    let variables = variables(assignments);
    Proxies::of_variables(|name| variables.iter().find(|(set, _)| set == name).map(|(_, value)| value.clone()))
}

/// A certificate like that of `openssl req -x509`, which is marked as an authority.
pub(crate) struct SelfSigned {
    pub(crate) pem: Vec<u8>,
    acceptor: TlsAcceptor,
}

impl SelfSigned {
    pub(crate) const COMMON_NAME: &str = "common.invalid";

    pub(crate) fn new(names: &[&str]) -> Self {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let mut parameters = CertificateParams::new(names).unwrap();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        parameters.distinguished_name.push(DnType::CommonName, Self::COMMON_NAME);
        let key = KeyPair::generate().unwrap();
        let certificate = parameters.self_signed(&key).unwrap();
        let key = PrivatePkcs8KeyDer::from(key.serialize_der());
        let tls = ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions().unwrap();
        let tls = tls.with_no_client_auth().with_single_cert(vec![certificate.der().clone()], key.into()).unwrap();
        Self { pem: certificate.pem().into_bytes(), acceptor: TlsAcceptor::from(Arc::new(tls)) }
    }
}

/// A mock proxy that also answers as a plain server, for which it needs no password. Without TLS, it refuses
/// a path that ends with `/forbidden`, and redirects one that ends with `/moved` to its own address. It opens
/// no tunnel to `forbidden.invalid`.
pub(crate) struct MockProxy {
    pub(crate) address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
    _task: JoinSet<()>,
}

impl MockProxy {
    /// A tunnel leads to an HTTPS server with the certificate of `server`, or else to one that sends [`GREETING`].
    pub(crate) async fn start(server: Option<&SelfSigned>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let tls = server.map(|server| server.acceptor.clone());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let received = Arc::clone(&requests);
        let mut task = JoinSet::new();
        task.spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                serve(stream, tls.as_ref(), &received).await;
            }
        });
        Self { address, requests, _task: task }
    }

    pub(crate) fn url_with_password(&self) -> String {
        format!("http://me:p%40ss@{}", self.address)
    }

    /// The first line of each request, including those within tunnels.
    pub(crate) fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap().clone()
    }
}

async fn serve(mut stream: TcpStream, tls: Option<&TlsAcceptor>, requests: &Mutex<Vec<String>>) {
    let head = read_head(&mut stream, requests).await;
    let is_for_proxy = !head.split(' ').nth(1).unwrap_or_default().starts_with('/');
    if is_for_proxy && !head.contains(AUTHORIZATION) {
        write(&mut stream, WANTS_PASSWORD).await;
    } else if head.contains("/forbidden HTTP") || head.starts_with("CONNECT forbidden.invalid") {
        write(&mut stream, FORBIDDEN).await;
    } else if head.contains("/moved HTTP") {
        let location = format!("location: http://{}/", stream.local_addr().unwrap());
        let answer = format!("HTTP/1.1 307 Moved\r\n{location}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
        write(&mut stream, &answer).await;
    } else if !head.starts_with("CONNECT") {
        write(&mut stream, NO_CONTENT).await;
    } else if let Some(tls) = tls {
        write(&mut stream, TUNNEL_OPEN).await;
        // The client may refuse the certificate.
        let Ok(mut stream) = tls.accept(stream).await else { return };
        read_head(&mut stream, requests).await;
        write(&mut stream, NO_CONTENT).await;
    } else {
        write(&mut stream, &format!("{TUNNEL_OPEN}{GREETING}")).await;
    }
}

async fn read_head(stream: &mut impl Socket, requests: &Mutex<Vec<String>>) -> String {
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while reader.read_line(&mut head).await.unwrap() > "\r\n".len() {}
    requests.lock().unwrap().extend(head.lines().next().map(str::to_owned));
    head
}

async fn write(stream: &mut impl Socket, text: &str) {
    stream.write_all(text.as_bytes()).await.unwrap();
    stream.flush().await.unwrap();
}
