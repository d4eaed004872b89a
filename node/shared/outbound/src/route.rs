//! Opens a connection to one host, directly or through a proxy's tunnel (HTTP CONNECT). Start at [`Route::connect`].

use std::convert::identity;
use std::error::Error;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use http::{StatusCode, Uri};
use hyper_util::rt::TokioIo;
use kvarter_resolver::address;
use rustls::ClientConfig;
use rustls_pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tower_service::Service;

use crate::error::tls_error;
use crate::proxies::Proxy;
use crate::{ConnectionError, Trust};

/// The head of a proxy's answer has a few lines. Anything longer than this comes from another kind of server.
const PROXY_HEAD_BYTES_MAX: usize = 16 << 10;

/// A proxy has answered with this status, instead of passing a request on or opening a tunnel.
#[derive(Debug, thiserror::Error)]
#[error("the proxy answered {0}")]
struct ProxyRefusal(StatusCode);

/// A connection with or without TLS.
pub trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

/// A host and port, and the way to them.
#[derive(Clone, Debug)]
pub struct Route {
    host: String,
    port: u16,
    way: Way,
}

#[derive(Clone, Debug)]
pub(crate) enum Way {
    /// No proxy could reach the host.
    Local,
    /// `remedy` says how to make the connection use a proxy.
    Direct {
        remedy: String,
    },
    Through(Proxy),
}

impl Route {
    pub(crate) fn new(host: &str, port: u16, way: Way) -> Self {
        Self { host: host.to_owned(), port, way }
    }

    pub fn is_direct(&self) -> bool {
        self.proxy().is_none()
    }

    pub(crate) fn proxy(&self) -> Option<&Proxy> {
        match &self.way {
            Way::Through(proxy) => Some(proxy),
            Way::Local | Way::Direct { .. } => None,
        }
    }

    /// Which settings to check if the host cannot be reached. `None` if none of them matters.
    pub fn advice(&self) -> Option<String> {
        match &self.way {
            Way::Local => None,
            Way::Direct { remedy } => Some(format!(
                "check the spelling of {}; if it can be reached only through a proxy, {remedy}",
                self.host
            )),
            Way::Through(proxy) => Some(proxy.advice(&self.target())),
        }
    }

    /// Describes a failure to connect. A failure of TLS shows that the route works, and has its own advice.
    pub(crate) fn explain(&self, error: &(dyn Error + 'static)) -> ConnectionError {
        let cause = ConnectionError::of(error);
        match self.advice() {
            Some(advice) if tls_error(error).is_none() => cause.advising(&advice),
            _ => cause,
        }
    }

    /// The host and port that the route leads to.
    pub(crate) fn target(&self) -> String {
        address(&self.host, self.port)
    }

    /// The host and port of the proxy, or those of the target if the route is direct.
    pub(crate) fn first_hop(&self) -> String {
        self.proxy().map_or_else(|| self.target(), |proxy| address(proxy.host(), proxy.port()))
    }

    /// Asks the proxy for a tunnel, and sends nothing through it. Returns the status if it refuses within `limit`.
    pub(crate) async fn status_of_refusal(&self, limit: Duration) -> Option<StatusCode> {
        let error = timeout(limit, Box::pin(self.open(limit, identity))).await.ok()?.err()?;
        error.get_ref()?.downcast_ref::<ProxyRefusal>().map(|refusal| refusal.0)
    }

    /// Fails if the proxy has answered a plain HTTP request itself, to ask for a password.
    pub(crate) fn check_status(&self, status: StatusCode) -> Result<(), ConnectionError> {
        if status == StatusCode::PROXY_AUTHENTICATION_REQUIRED && !self.is_direct() {
            return Err(self.explain(&ProxyRefusal(status)));
        }
        Ok(())
    }

    /// Connects within `limit`, which includes the lookup of the name and the proxy's answer.
    pub async fn connect(&self, limit: Duration) -> Result<Box<dyn Socket>, ConnectionError> {
        self.connect_with(limit, identity).await
    }

    /// Like [`Route::connect`], but the TCP stream is passed through `wrap` before anything is sent on it.
    pub async fn connect_with<S: Socket + 'static>(
        &self,
        limit: Duration,
        wrap: fn(TcpStream) -> S,
    ) -> Result<Box<dyn Socket>, ConnectionError> {
        match timeout(limit, Box::pin(self.open(limit, wrap))).await {
            Ok(Ok(socket)) => Ok(socket),
            Ok(Err(error)) => Err(self.explain(&error)),
            Err(_elapsed) => Err(self.explain(&io::Error::other(format!("no answer within {limit:?}")))),
        }
    }

    async fn open<S: Socket + 'static>(
        &self,
        limit: Duration,
        wrap: fn(TcpStream) -> S,
    ) -> io::Result<Box<dyn Socket>> {
        let uri: Uri = format!("http://{}", self.first_hop()).parse().map_err(io::Error::other)?;
        let connecting = kvarter_resolver::tcp::to_external(limit).call(uri);
        let tcp = connecting.await.map_err(io::Error::other)?.into_inner();
        let mut socket: Box<dyn Socket> = Box::new(wrap(tcp));
        if let Some(proxy) = self.proxy() {
            if proxy.url.scheme() == "https" {
                let tls = Arc::new(Trust::system("SSL_CERT_FILE").tls());
                socket = secure(tls, proxy.host(), socket).await?;
            }
            self.request_tunnel(proxy, &mut socket).await?;
        }
        Ok(socket)
    }

    async fn request_tunnel(&self, proxy: &Proxy, socket: &mut Box<dyn Socket>) -> io::Result<()> {
        let target = self.target();
        let authorization = proxy.authorization().map(|value| format!("Proxy-Authorization: {value}\r\n"));
        let request =
            format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n{}\r\n", authorization.unwrap_or_default());
        socket.write_all(request.as_bytes()).await?;
        socket.flush().await?;
        let status = read_final_status(socket).await?;
        if status.is_success() { Ok(()) } else { Err(io::Error::other(ProxyRefusal(status))) }
    }

    /// A connector for a gRPC channel, which takes this route whatever the channel's address is.
    pub fn into_connector(self, limit: Duration) -> RouteConnector {
        RouteConnector { route: self, limit }
    }
}

/// The result of [`Route::into_connector`].
pub struct RouteConnector {
    route: Route,
    limit: Duration,
}

impl Service<Uri> for RouteConnector {
    type Response = TokioIo<Box<dyn Socket>>;
    type Error = ConnectionError;
    type Future = Pin<Box<dyn Future<Output = Result<TokioIo<Box<dyn Socket>>, ConnectionError>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ConnectionError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _address: Uri) -> Self::Future {
        let route = self.route.clone();
        let limit = self.limit;
        Box::pin(async move { route.connect(limit).await.map(TokioIo::new) })
    }
}

/// Begins TLS with `host` on `socket`. The caller sets the deadline.
pub async fn handshake(
    tls: Arc<ClientConfig>,
    host: &str,
    socket: Box<dyn Socket>,
) -> Result<Box<dyn Socket>, ConnectionError> {
    Box::pin(secure(tls, host, socket)).await.map_err(|error| ConnectionError::of(&error))
}

async fn secure(tls: Arc<ClientConfig>, host: &str, socket: Box<dyn Socket>) -> io::Result<Box<dyn Socket>> {
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(io::Error::other)?;
    let secured = TlsConnector::from(tls).connect(name, socket).await?;
    Ok(Box::new(secured))
}

/// Reads a proxy's answer up to the end of its head, and skips interim answers such as 100 (RFC 9110, section 15.2).
async fn read_final_status(answer: &mut (impl AsyncRead + Unpin)) -> io::Result<StatusCode> {
    let not_http = || io::Error::other("the proxy does not answer in HTTP");
    loop {
        // The head is read byte by byte, since a mail server's greeting may follow it in the same packet.
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            if head.len() == PROXY_HEAD_BYTES_MAX {
                return Err(not_http());
            }
            head.push(answer.read_u8().await?);
        }
        let head = String::from_utf8_lossy(&head);
        let code = head.strip_prefix("HTTP/").and_then(|rest| rest.split_whitespace().nth(1));
        let status: StatusCode = code.and_then(|code| code.parse().ok()).ok_or_else(not_http)?;
        if !status.is_informational() {
            return Ok(status);
        }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_testing::WAIT_MAX;

    use super::*;
    use crate::test_harness::{GREETING, MockProxy, proxies};

    #[tokio::test]
    async fn a_tunnel_sends_the_password_and_keeps_the_servers_first_bytes() {
        let proxy = MockProxy::start(None).await;
        let route = proxies(&format!("HTTPS_PROXY={}", proxy.url_with_password())).route("mail.invalid", 587).unwrap();
        let mut greeting = String::new();
        route.connect(WAIT_MAX).await.unwrap().read_to_string(&mut greeting).await.unwrap();
        assert_eq!(greeting, GREETING);
        assert_eq!(proxy.requests(), ["CONNECT mail.invalid:587 HTTP/1.1"]);
    }

    #[tokio::test]
    async fn only_a_whole_and_final_answer_in_http_counts() {
        let too_long = format!("HTTP/1.1 200 {}\r\n\r\n", "x".repeat(PROXY_HEAD_BYTES_MAX));
        for (answer, expected) in [
            ("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.0 200\r\n\r\n", Some(StatusCode::OK)),
            ("RTSP/1.0 200 OK\r\n\r\n", None),
            (too_long.as_str(), None),
        ] {
            assert_eq!(read_final_status(&mut answer.as_bytes()).await.ok(), expected);
        }
    }

    #[tokio::test]
    async fn a_refused_tunnel_names_the_variable_and_not_the_password() {
        let proxy = MockProxy::start(None).await;
        let proxies = proxies(&format!("https_proxy=http://me:s3cret@{}", proxy.address));
        let route = proxies.route("mail.invalid", 587).unwrap();
        let error = route.connect(WAIT_MAX).await.map(drop).unwrap_err().to_string();
        assert!(error.starts_with("the proxy answered 407") && error.contains("of https_proxy"), "{error}");
        assert!(error.contains("its user and password") && !error.contains("s3cret"), "{error}");
    }
}
