//! TLS with a source: as the client of a broker, and as the server of HTTP clients.

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use rustls::crypto::CryptoProvider;
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use rustls_platform_verifier::BuilderVerifierExt as _;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use x509_parser::pem::Pem;
use x509_parser::time::ASN1Time;

use crate::text_file::UnusableFile;

/// The cryptography of all connections.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange, but the program needs it anyway")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// A connection with or without TLS.
pub trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

/// The files of a certificate and its private key, PEM.
#[derive(Clone, Copy)]
pub struct KeyPair<'a> {
    pub certificate: &'a Path,
    pub key: &'a Path,
}

/// Trusts the authorities in `ca`, or else those of the system.
pub fn connector(ca: Option<&Path>, identity: Option<KeyPair<'_>>) -> anyhow::Result<TlsConnector> {
    let builder = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
    let builder = match ca {
        Some(file) => builder.with_root_certificates(roots(file)?),
        None => builder.with_platform_verifier()?,
    };
    let config = match identity {
        Some(pair) => {
            builder.with_client_auth_cert(certificates(pair.certificate)?, key(pair.key)?).context(pair.mismatch())?
        }
        None => builder.with_no_client_auth(),
    };
    Ok(TlsConnector::from(Arc::new(config)))
}

pub fn acceptor(pair: KeyPair<'_>) -> anyhow::Result<TlsAcceptor> {
    acceptor_for_clients_of(None, pair)
}

/// Also asks clients for a certificate of an authority in `ca`. They may connect without one.
pub fn acceptor_for_clients_of(ca: Option<&Path>, pair: KeyPair<'_>) -> anyhow::Result<TlsAcceptor> {
    let verifier = match ca {
        Some(file) => WebPkiClientVerifier::builder_with_provider(roots(file)?.into(), provider())
            .allow_unauthenticated()
            .build()?,
        None => WebPkiClientVerifier::no_client_auth(),
    };
    let builder = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(verifier);
    let config = builder.with_single_cert(certificates(pair.certificate)?, key(pair.key)?).context(pair.mismatch())?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}

impl<'a> KeyPair<'a> {
    pub fn of(certificate: Option<&'a Path>, key: Option<&'a Path>) -> Option<Self> {
        Some(Self { certificate: certificate?, key: key? })
    }

    fn mismatch(self) -> UnusableFile {
        let problem = format!("must be an X.509 v3 certificate for the key in {}", self.key.display());
        UnusableFile::new(self.certificate, &problem)
    }
}

/// The certificates in `pem`, each in DER and with the time in which it is valid.
pub fn with_validity(pem: &[u8]) -> impl Iterator<Item = (Vec<u8>, RangeInclusive<Timestamp>)> {
    // Some authorities have the last second of the year 9999 for no end.
    let time = |time: ASN1Time| Timestamp::from_second(time.timestamp()).unwrap_or(Timestamp::MAX);
    Pem::iter_from_buffer(pem).map_while(Result::ok).filter_map(move |block| {
        let validity = block.parse_x509().ok()?.validity().clone();
        Some((block.contents, time(validity.not_before)..=time(validity.not_after)))
    })
}

fn roots(file: &Path) -> anyhow::Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(file)? {
        roots.add(certificate).with_context(|| UnusableFile::new(file, "has an invalid certificate"))?;
    }
    Ok(roots)
}

fn certificates(file: &Path) -> anyhow::Result<Vec<CertificateDer<'static>>> {
    let read = CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let certificates = read.with_context(|| UnusableFile::new(file, "cannot be read"))?;
    ensure!(!certificates.is_empty(), UnusableFile::new(file, "has no certificate in PEM"));
    Ok(certificates)
}

fn key(file: &Path) -> anyhow::Result<PrivateKeyDer<'static>> {
    PrivateKeyDer::from_pem_file(file).with_context(|| UnusableFile::new(file, "has no unencrypted key in PEM"))
}
