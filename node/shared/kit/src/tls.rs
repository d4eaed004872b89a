//! Reads the files of TLS: for a client of another system, and for a server of HTTP clients.

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
pub use kvarter_outbound::{Socket, provider};
use kvarter_outbound::{Trust, plain_pem};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::TlsAcceptor;
use x509_parser::pem::Pem;
use x509_parser::time::ASN1Time;

use crate::text_file::UnusableFile;

/// The files of a certificate and its private key, PEM.
#[derive(Clone, Copy)]
pub struct KeyPair<'a> {
    pub certificate: &'a Path,
    pub key: &'a Path,
}

/// Trusts the system's authorities, and the certificates in `file`. `setting` is the option or key that names the file.
pub fn trust(file: Option<&Path>, setting: &str) -> anyhow::Result<Trust> {
    let trust = Trust::system(setting);
    let Some(file) = file else { return Ok(trust) };
    let pem = read_pem(file)?;
    Ok(trust.adding(&pem).map_err(|problem| UnusableFile::new(file, &problem.to_string()))?)
}

/// The settings of a client that shows the certificate `identity`, if it has one.
pub fn client(trust: Trust, identity: Option<KeyPair<'_>>) -> anyhow::Result<ClientConfig> {
    let Some(pair) = identity else { return Ok(trust.tls()) };
    trust.tls_builder().with_client_auth_cert(certificates(pair.certificate)?, key(pair.key)?).context(pair.mismatch())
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

/// The content of a PEM file, however an editor has saved it.
pub fn read_pem(file: &Path) -> anyhow::Result<Vec<u8>> {
    let bytes = std::fs::read(file).with_context(|| UnusableFile::new(file, "cannot be read"))?;
    Ok(plain_pem(&bytes))
}

/// Like [`read_pem`], for callers that need a text.
pub fn read_pem_text(file: &Path) -> anyhow::Result<String> {
    Ok(String::from_utf8(read_pem(file)?)?)
}

fn roots(file: &Path) -> anyhow::Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(file)? {
        roots.add(certificate).with_context(|| UnusableFile::new(file, "has an invalid certificate"))?;
    }
    Ok(roots)
}

fn certificates(file: &Path) -> anyhow::Result<Vec<CertificateDer<'static>>> {
    let pem = read_pem(file)?;
    let read: Result<Vec<CertificateDer<'static>>, _> = CertificateDer::pem_slice_iter(&pem).collect();
    let certificates = read.with_context(|| UnusableFile::new(file, "cannot be read"))?;
    ensure!(!certificates.is_empty(), UnusableFile::new(file, "has no certificate in PEM"));
    Ok(certificates)
}

fn key(file: &Path) -> anyhow::Result<PrivateKeyDer<'static>> {
    let pem = read_pem(file)?;
    PrivateKeyDer::from_pem_slice(&pem).with_context(|| UnusableFile::new(file, "has no unencrypted key in PEM"))
}
