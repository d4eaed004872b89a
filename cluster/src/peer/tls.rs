//! TLS for a listening port: client authentication, and a certificate that can be renewed while the port listens.
//!
//! The HTTP/2 server accepts its TLS settings only once, so the handshake is done here, before it gets the connection.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use parking_lot::RwLock;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{VerifierBuilderError, WebPkiClientVerifier};
use rustls::{AlertDescription, RootCertStore, ServerConfig};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::Instant;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use super::TlsIdentity;
use super::handshakes::keep_newest;
use super::validity::CalendarVerifier;
use crate::{Calendar, Ports};

/// A client that has not authenticated within this time is disconnected.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of concurrent handshakes. One more causes the oldest to be dropped.
const HANDSHAKES_MAX: usize = 256;
/// Minimum time between two warnings about refused callers, which may retry many times per second.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// Why TLS material cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsRefused {
    #[error("no PEM {expected}: {reason}")]
    Pem { expected: &'static str, reason: rustls::pki_types::pem::Error },
    #[error("the authority's certificates do not verify clients: {0}")]
    Authority(#[from] VerifierBuilderError),
    /// The certificate and key were rejected, for example because the key does not belong to the certificate.
    #[error("certificate and key cannot be used: {0}")]
    Certificate(#[from] rustls::Error),
    #[error("connections to peers cannot be made: {0}")]
    Client(#[from] tonic::transport::Error),
}

/// The certificate of a port, and the authorities that it trusts.
pub struct PortTls {
    config: RwLock<Arc<ServerConfig>>,
    callers: Callers,
}

enum Callers {
    Nodes(Arc<Calendar>),
    Clients(Arc<Calendar>),
    Browsers,
}

impl PortTls {
    /// Creates TLS settings that require a client certificate, for a port of a process that is not a cluster node.
    pub fn new(identity: &TlsIdentity) -> Result<Self, TlsRefused> {
        Self::for_nodes(identity, &Arc::new(Calendar::new(Ports::system().clock, None)))
    }

    pub(crate) fn for_nodes(identity: &TlsIdentity, calendar: &Arc<Calendar>) -> Result<Self, TlsRefused> {
        Self::of(identity, Callers::Nodes(Arc::clone(calendar)))
    }

    /// Creates TLS settings that verify a client certificate if there is one. The server must authenticate callers that
    /// have none.
    pub fn for_clients(identity: &TlsIdentity, calendar: &Arc<Calendar>) -> Result<Self, TlsRefused> {
        Self::of(identity, Callers::Clients(Arc::clone(calendar)))
    }

    /// Creates TLS settings that ask for no client certificate, and also allow HTTP/1.1.
    pub fn for_browsers(identity: &TlsIdentity) -> Result<Self, TlsRefused> {
        Self::of(identity, Callers::Browsers)
    }

    fn of(identity: &TlsIdentity, callers: Callers) -> Result<Self, TlsRefused> {
        Ok(Self { config: RwLock::new(server_config(identity, &callers)?), callers })
    }

    /// Uses `identity` for new connections, while existing ones stay open. On an error, the old identity stays in use.
    pub fn renew(&self, identity: &TlsIdentity) -> Result<(), TlsRefused> {
        *self.config.write() = server_config(identity, &self.callers)?;
        Ok(())
    }

    pub(crate) fn take_over(&self, fresh: Self) {
        *self.config.write() = fresh.config.into_inner();
    }

    /// The connections of `incoming` whose handshake succeeds.
    pub fn accept_all<IO>(
        self: Arc<Self>,
        incoming: impl Stream<Item = IO> + Send,
    ) -> impl Stream<Item = io::Result<TlsStream<IO>>> + Send
    where
        IO: AsyncRead + AsyncWrite + Send + Unpin,
    {
        let handshakes = incoming.map(move |connection| {
            let acceptor = TlsAcceptor::from(Arc::clone(&*self.config.read()));
            async move { tokio::time::timeout(HANDSHAKE_TIMEOUT, acceptor.accept(connection)).await }
        });
        let mut warned_at: Option<Instant> = None;
        keep_newest(handshakes, HANDSHAKES_MAX).filter_map(move |outcome| {
            let connection = match outcome {
                Ok(Ok(connection)) => Some(Ok(connection)),
                Ok(Err(error)) if is_about_dates(&error) && warned_at.is_none_or(|at| at.elapsed() > WARNING_PAUSE) => {
                    warned_at = Some(Instant::now());
                    tracing::warn!(%error, "a caller cannot connect: a certificate has expired, or a clock is wrong");
                    None
                }
                Ok(Err(error)) => {
                    tracing::debug!(%error, "a handshake failed");
                    None
                }
                Err(_elapsed) => {
                    tracing::debug!("a handshake took too long");
                    None
                }
            };
            std::future::ready(connection)
        })
    }
}

/// Whether either side has refused a certificate that has expired or is not valid yet. TLS has one alert for both.
fn is_about_dates(error: &io::Error) -> bool {
    let alert = match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(refusal)) => refusal.clone().into(),
        Some(rustls::Error::AlertReceived(alert)) => *alert,
        _ => return false,
    };
    matches!(alert, AlertDescription::CertificateExpired)
}

#[expect(deprecated, reason = "ring lacks post-quantum key exchange, but the program needs it anyway")]
fn provider() -> Arc<CryptoProvider> {
    let provider = CryptoProvider::get_default().cloned();
    provider.unwrap_or_else(|| Arc::new(rustls::crypto::ring::default_provider()))
}

fn roots(identity: &TlsIdentity) -> Result<Arc<RootCertStore>, TlsRefused> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(&identity.ca_pem)? {
        roots.add(certificate)?;
    }
    Ok(Arc::new(roots))
}

/// Verifies the peers that this node calls.
pub(super) fn server_verifier(
    identity: &TlsIdentity,
    calendar: &Arc<Calendar>,
) -> Result<Arc<dyn ServerCertVerifier>, TlsRefused> {
    let standard = WebPkiServerVerifier::builder_with_provider(roots(identity)?, provider()).build()?;
    Ok(Arc::new(CalendarVerifier { standard, calendar: Arc::clone(calendar) }))
}

fn server_config(identity: &TlsIdentity, callers: &Callers) -> Result<Arc<ServerConfig>, TlsRefused> {
    let chain = certificates(&identity.certificate_pem)?;
    let key = PrivateKeyDer::from_pem_slice(&identity.key_pem)
        .map_err(|reason| TlsRefused::Pem { expected: "private key", reason })?;
    let config = ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
    let (Callers::Nodes(calendar) | Callers::Clients(calendar)) = callers else {
        let mut config = config.with_no_client_auth().with_single_cert(chain, key)?;
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        return Ok(Arc::new(config));
    };
    let mut standard = WebPkiClientVerifier::builder_with_provider(roots(identity)?, provider());
    if matches!(callers, Callers::Clients(_)) {
        standard = standard.allow_unauthenticated();
    }
    let verifier = Arc::new(CalendarVerifier { standard: standard.build()?, calendar: Arc::clone(calendar) });
    let mut config = config.with_client_cert_verifier(verifier).with_single_cert(chain, key)?;
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(Arc::new(config))
}

fn certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, TlsRefused> {
    let certificates = CertificateDer::pem_slice_iter(pem).collect::<Result<_, _>>();
    certificates.map_err(|reason| TlsRefused::Pem { expected: "certificate", reason })
}

#[cfg(test)]
mod tests {
    use futures::stream;
    use rcgen::{CertificateParams, DnType, KeyPair};
    use rustls::pki_types::ServerName;
    use rustls::{ClientConfig, RootCertStore};
    use tokio_rustls::TlsConnector;

    use super::*;

    /// A self-signed certificate of `name`, its own authority.
    fn identity(name: &str) -> TlsIdentity {
        let mut params = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        let key = KeyPair::generate().unwrap();
        let pem = params.self_signed(&key).unwrap().pem().into_bytes();
        TlsIdentity { ca_pem: pem.clone(), certificate_pem: pem, key_pem: key.serialize_pem().into_bytes() }
    }

    /// The common name that `port` presents to a client with `identity` and its authorities.
    async fn seen(port: &Arc<PortTls>, identity: &TlsIdentity) -> Option<String> {
        let mut roots = RootCertStore::empty();
        certificates(&identity.ca_pem).unwrap().into_iter().for_each(|certificate| roots.add(certificate).unwrap());
        kvarter_testing::use_ring();
        let provider = CryptoProvider::get_default().unwrap().clone();
        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
        let key = PrivateKeyDer::from_pem_slice(&identity.key_pem).unwrap();
        let chain = certificates(&identity.certificate_pem).unwrap();
        let config = config.with_root_certificates(roots).with_client_auth_cert(chain, key).unwrap();
        let (client, server) = tokio::io::duplex(64 << 10);
        let mut accepted = Box::pin(Arc::clone(port).accept_all(stream::iter([server])));
        let name = ServerName::try_from("localhost").unwrap();
        let connector = TlsConnector::from(Arc::new(config));
        let (connected, accepted) = tokio::join!(connector.connect(name, client), accepted.next());
        accepted?.ok()?;
        let connected = connected.ok()?;
        super::super::caller::common_name(connected.get_ref().1.peer_certificates()?.first()?)
    }

    #[tokio::test(start_paused = true)]
    async fn a_port_shows_its_new_certificate_and_trusts_its_new_authority_at_once() {
        let (old, new) = (identity("node:1"), identity("node:1 renewed"));
        let port = Arc::new(PortTls::new(&old).unwrap());
        assert_eq!(seen(&port, &old).await.as_deref(), Some("node:1"));
        assert_eq!(seen(&port, &new).await, None, "nobody trusts the new authority yet");
        port.renew(&new).unwrap();
        assert_eq!(seen(&port, &new).await.as_deref(), Some("node:1 renewed"));
        assert_eq!(seen(&port, &old).await, None);
    }

    #[test]
    fn a_certificate_that_has_expired_only_by_the_local_clock_is_accepted() {
        /// A time after the test certificates have expired, in seconds since 1970.
        const FUTURE_S: i64 = 100_000_000_000;
        let own = identity("node:1");
        let is_accepted = |peer: &TlsIdentity, last_run_s: i64| {
            let calendar = Calendar::new(Ports::system().clock, Some(crate::Timestamp(last_run_s * 1_000_000)));
            let verifier = server_verifier(&own, &Arc::new(calendar)).unwrap();
            let certificate = certificates(&peer.certificate_pem).unwrap().remove(0);
            let now = rustls::pki_types::UnixTime::since_unix_epoch(Duration::from_secs(FUTURE_S.unsigned_abs()));
            verifier.verify_server_cert(&certificate, &[], &"localhost".try_into().unwrap(), &[], now).is_ok()
        };
        assert!(is_accepted(&own, 1_800_000_000));
        assert!(!is_accepted(&own, FUTURE_S));
        assert!(!is_accepted(&identity("node:2"), 1_800_000_000), "it has another authority");
    }

    #[tokio::test(start_paused = true)]
    async fn renewing_with_invalid_tls_material_keeps_the_old_certificate() {
        let (old, new) = (identity("node:1"), identity("node:1 renewed"));
        let port = Arc::new(PortTls::new(&old).unwrap());
        let half_written = TlsIdentity { key_pem: old.key_pem.clone(), ..new.clone() };
        assert!(matches!(port.renew(&half_written), Err(TlsRefused::Certificate(_))));
        let no_authority = TlsIdentity { ca_pem: Vec::new(), ..new.clone() };
        assert!(matches!(port.renew(&no_authority), Err(TlsRefused::Authority(_))));
        let cut_off = TlsIdentity { key_pem: new.key_pem[..40].to_vec(), ..new };
        assert!(matches!(port.renew(&cut_off), Err(TlsRefused::Pem { expected: "private key", .. })));
        assert_eq!(seen(&port, &old).await.as_deref(), Some("node:1"));
    }
}
