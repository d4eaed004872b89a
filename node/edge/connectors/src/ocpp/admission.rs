//! Upgrades a TCP connection to a WebSocket: identifies the station, authenticates it, and negotiates the OCPP version.

use std::collections::HashMap;
use std::future::ready;
use std::sync::OnceLock;

use anyhow::{Context as _, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use data_encoding::HEXLOWER;
use http::{HeaderMap, Request, Response, StatusCode, header};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use kvarter_kit::guard::{TOKEN_BYTES_MIN, hashed};
use kvarter_kit::http_server::HEAD_BYTES_MAX;
use kvarter_kit::tls::Socket;
use percent_encoding::percent_decode_str;
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use url::Url;

use super::frame::OcppVersion;
use crate::health::Health;

/// Maximum length of a station's id, as specified in OCPP 2.0.1.
const STATION_ID_BYTES_MAX: usize = 48;

pub(super) struct Gate {
    pub(super) tls: Option<TlsAcceptor>,
    pub(super) passwords: Passwords,
    /// Whether stations must authenticate. If not, every station is admitted.
    pub(super) authenticates: bool,
}

/// The hashes of the stations' passwords, by lower-case station id.
#[derive(Default)]
pub(super) struct Passwords(HashMap<String, Vec<u8>>);

pub(super) struct Handshake {
    pub(super) id: String,
    pub(super) version: OcppVersion,
}

#[derive(Debug, thiserror::Error)]
enum HandshakeError {
    #[error("stations connect to /ocpp/ID, with an id of at most {STATION_ID_BYTES_MAX} characters")]
    Path,
    #[error("it has neither the password nor the certificate of this station")]
    Credentials,
    #[error("a web page may connect only with a password")]
    WebPage,
    #[error("it is no WebSocket request; OCPP over SOAP is not supported")]
    NoWebSocket,
    #[error("it offers neither the subprotocol ocpp1.6 nor ocpp2.0.1")]
    Version,
}

impl Passwords {
    pub(super) fn parse(text: &str) -> anyhow::Result<Self> {
        let mut passwords = HashMap::new();
        let lines = (1..).zip(text.lines().map(str::trim));
        for (number, line) in lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
            let parts = line.split_once(char::is_whitespace);
            let (id, password) =
                parts.with_context(|| format!("line {number}: write an id, a space and a password"))?;
            ensure!(
                password.trim().len() >= TOKEN_BYTES_MIN,
                "line {number}: a password needs {TOKEN_BYTES_MIN} characters; `openssl rand -hex 16` makes one"
            );
            let before = passwords.insert(id.to_ascii_lowercase(), hashed(password.trim().as_bytes()));
            ensure!(before.is_none(), "line {number}: its station is there twice");
        }
        ensure!(!passwords.is_empty(), "it has no station");
        Ok(Self(passwords))
    }

    /// Checks a station's `Authorization` header. In OCPP 1.6, the key is configured as hexadecimal digits. Some
    /// stations send those digits and some send the bytes, so both are accepted.
    pub(super) fn admit(&self, id: &str, authorization: &str) -> bool {
        let encoded = authorization.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("basic"));
        let decoded = encoded.and_then(|(_, encoded)| BASE64_STANDARD.decode(encoded.trim()).ok()).unwrap_or_default();
        let Some(password) = decoded.strip_prefix(format!("{id}:").as_bytes()) else { return false };
        let digits = HEXLOWER.encode(password);
        let forms = [password, digits.as_bytes(), digits.to_uppercase().as_bytes()].map(hashed);
        self.0.get(&id.to_ascii_lowercase()).is_some_and(|known| forms.contains(known))
    }
}

impl Gate {
    /// Performs the TLS and WebSocket handshakes. Returns `None` if the connection ends without a WebSocket. The caller
    /// must apply a timeout.
    pub(super) async fn admit(&self, tcp: TcpStream, health: &Health) -> Option<(Handshake, Upgraded)> {
        let (socket, certified) = self.secure(tcp, health).await?;
        let admitted = OnceLock::new();
        let service = service_fn(|request: Request<Incoming>| {
            let response = match self.check(&request, certified.as_deref()) {
                Ok((handshake, response)) => {
                    admitted.get_or_init(|| (handshake, hyper::upgrade::on(request)));
                    response
                }
                Err(_) if request.uri().path() == "/health" => Response::new("ok\n".to_owned()),
                Err(error) => {
                    health.keep_refusal(request.uri().path(), &error.to_string());
                    error.response()
                }
            };
            ready(Ok::<_, !>(response))
        });
        let mut http = http1::Builder::new();
        // Send header names in title case, because some small HTTP clients compare them case-sensitively.
        http.max_buf_size(HEAD_BYTES_MAX).title_case_headers(true);
        http.serve_connection(TokioIo::new(socket), service).with_upgrades().await.ok()?;
        let (handshake, upgrade) = admitted.into_inner()?;
        Some((handshake, upgrade.await.ok()?))
    }

    /// Performs the TLS handshake, if TLS is configured. Also returns the common name of the station's certificate, if
    /// it presented one.
    async fn secure(&self, tcp: TcpStream, health: &Health) -> Option<(Box<dyn Socket>, Option<String>)> {
        let Some(tls) = &self.tls else { return Some((Box::new(tcp), None)) };
        let peer = tcp.peer_addr().ok()?.ip().to_canonical().to_string();
        let secured = tls.accept(tcp).await.inspect_err(|error| health.keep_refusal(&peer, &format!("TLS: {error}")));
        let secured = secured.ok()?;
        let name = secured.get_ref().1.peer_certificates().and_then(|chain| common_name(chain.first()?));
        Some((Box::new(secured), name))
    }

    fn check(
        &self,
        request: &Request<Incoming>,
        certified: Option<&str>,
    ) -> Result<(Handshake, Response<String>), HandshakeError> {
        let headers = request.headers();
        let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
        let id = station_id(request.uri().path()).ok_or(HandshakeError::Path)?;
        if self.authenticates {
            let has_password = text(header::AUTHORIZATION).is_some_and(|it| self.passwords.admit(&id, it));
            if !has_password && !certified.is_some_and(|name| name.eq_ignore_ascii_case(&id)) {
                return Err(HandshakeError::Credentials);
            }
        } else if text(header::ORIGIN).is_some_and(is_foreign) {
            return Err(HandshakeError::WebPage);
        }
        let key = text(header::SEC_WEBSOCKET_KEY).ok_or(HandshakeError::NoWebSocket)?;
        let mut response = Response::builder()
            .status(StatusCode::SWITCHING_PROTOCOLS)
            .header(header::CONNECTION, "Upgrade")
            .header(header::UPGRADE, "websocket")
            .header(header::SEC_WEBSOCKET_ACCEPT, derive_accept_key(key.as_bytes()));
        let mut version = OcppVersion::V16;
        if headers.contains_key(header::SEC_WEBSOCKET_PROTOCOL) {
            version = newest_offered(headers).ok_or(HandshakeError::Version)?;
            response = response.header(header::SEC_WEBSOCKET_PROTOCOL, version.subprotocol());
        }
        Ok((Handshake { id, version }, response.body(String::new()).expect("its headers are valid")))
    }
}

impl HandshakeError {
    fn response(&self) -> Response<String> {
        let response = Response::builder();
        let response = match self {
            Self::Path => response.status(StatusCode::NOT_FOUND),
            Self::Credentials => {
                response.status(StatusCode::UNAUTHORIZED).header(header::WWW_AUTHENTICATE, "Basic realm=\"OCPP\"")
            }
            Self::WebPage => response.status(StatusCode::FORBIDDEN),
            Self::NoWebSocket | Self::Version => response.status(StatusCode::BAD_REQUEST),
        };
        response.body(format!("{self}\n")).expect("its headers are valid")
    }
}

/// Extracts the station's id from the last part of the path. A station appends its id to the configured URL, which may
/// already end with the id or with a slash.
fn station_id(path: &str) -> Option<String> {
    let last = path.strip_prefix("/ocpp/")?.rsplit('/').find(|part| !part.is_empty())?;
    let id = percent_decode_str(last).decode_utf8().ok()?;
    let is_name = id.contains(char::is_alphanumeric) && !id.contains(char::is_control);
    (is_name && id.len() <= STATION_ID_BYTES_MAX).then(|| id.into_owned())
}

fn newest_offered(headers: &HeaderMap) -> Option<OcppVersion> {
    let lists = headers.get_all(header::SEC_WEBSOCKET_PROTOCOL).iter().filter_map(|list| list.to_str().ok());
    let offered: Vec<_> = lists.flat_map(|list| list.split(',')).map(str::trim).collect();
    OcppVersion::NEWEST_FIRST.into_iter().find(|version| offered.contains(&version.subprotocol()))
}

/// Returns whether an `Origin` header belongs to a non-local web page. Browsers let any site open a WebSocket to a
/// loopback address.
fn is_foreign(origin: &str) -> bool {
    !Url::parse(origin).is_ok_and(|url| matches!(url.host_str(), None | Some("localhost" | "127.0.0.1" | "[::1]")))
}

fn common_name(certificate: &[u8]) -> Option<String> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate).ok()?;
    Some(certificate.subject().iter_common_name().next()?.as_str().ok()?.to_owned())
}
