//! Certificates of applications: their files, their fingerprints, and whether the operator trusts one.
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use data_encoding::HEXUPPER;
use kvarter_kit::printable;
use opcua::crypto::X509;
use ring::digest::{Algorithm, SHA1_FOR_LEGACY_USE_ONLY, SHA256, digest};
use x509_parser::pem::Pem;
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

use crate::{ServerTrust, UaError};

const SHOWN_URI_BYTES_MAX: usize = 200;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UaCertificate {
    der: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {cause}", .file.display())]
pub struct FileError {
    pub file: PathBuf,
    pub cause: String,
}

impl FileError {
    pub(crate) fn new(file: &Path, cause: &(impl ToString + ?Sized)) -> Self {
        Self { file: file.to_owned(), cause: cause.to_string() }
    }
}

pub(crate) fn read_file(file: &Path) -> Result<Vec<u8>, FileError> {
    std::fs::read(file).map_err(|cause| FileError::new(file, &cause))
}

pub(crate) fn pem(label: &str, der: &[u8]) -> String {
    const LINE_BYTES: usize = 48;
    let lines: String = der.chunks(LINE_BYTES).map(|line| STANDARD.encode(line) + "\n").collect();
    format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
}

impl UaCertificate {
    /// The first certificate of `chain`.
    pub(crate) fn from_der(chain: &[u8]) -> Option<Self> {
        let (rest, _) = X509Certificate::from_der(chain).ok()?;
        Some(Self { der: chain[..chain.len() - rest.len()].to_vec() })
    }

    /// The certificates of a file in PEM or DER, of which there is at least one.
    pub fn load(file: &Path) -> Result<Vec<Self>, FileError> {
        let content = read_file(file)?;
        if let Some(certificate) = Self::from_der(&content) {
            return Ok(vec![certificate]);
        }
        let blocks = Pem::iter_from_buffer(&content).map_while(Result::ok);
        let certificates: Vec<_> = blocks.filter_map(|block| Self::from_der(&block.contents)).collect();
        if certificates.is_empty() {
            return Err(FileError::new(file, "it has no certificate in PEM or DER"));
        }
        Ok(certificates)
    }

    pub fn to_pem(&self) -> String {
        pem("CERTIFICATE", &self.der)
    }

    /// The SHA-1 fingerprint, which servers show as the thumbprint.
    pub fn fingerprint(&self) -> String {
        self.hash(&SHA1_FOR_LEGACY_USE_ONLY)
    }

    pub fn fingerprint_sha256(&self) -> String {
        self.hash(&SHA256)
    }

    /// Whether `text` is either fingerprint, in any case and with any colons or spaces.
    pub fn has_fingerprint(&self, text: &str) -> bool {
        let digits = text.replace([':', ' '], "").to_ascii_uppercase();
        digits == self.fingerprint() || digits == self.fingerprint_sha256()
    }

    pub fn subject(&self) -> String {
        self.parsed().subject().to_string()
    }

    /// The certificate's expiry, formatted for people to read.
    pub fn expiry(&self) -> String {
        self.parsed().validity().not_after.to_datetime().date().to_string()
    }

    pub fn application_uri(&self) -> Option<String> {
        let parsed = self.parsed();
        alternative_names(&parsed).iter().find_map(|name| match name {
            GeneralName::URI(uri) => Some((*uri).to_owned()),
            _ => None,
        })
    }

    pub(crate) fn der(&self) -> &[u8] {
        &self.der
    }

    pub(crate) fn has_key(&self, public_key: &[u8]) -> bool {
        *self.parsed().public_key().subject_public_key.data == *public_key
    }

    /// The certificate in the library's form, or `None` unless it has an RSA key.
    pub(crate) fn for_channel(&self) -> Option<X509> {
        X509::from_der(&self.der).ok().filter(|certificate| certificate.public_key().is_ok())
    }

    /// Fails unless the operator trusts this certificate for the server at `host`.
    pub(crate) fn check(&self, trust: Option<&ServerTrust>, host: &str) -> Result<(), UaError> {
        let objection = match trust {
            None => Some("no certificate or authority is given for the server".to_owned()),
            Some(ServerTrust::Pinned(file)) if Self::load(file)?.contains(self) => None,
            Some(ServerTrust::Pinned(file)) => Some(format!("it is not in {}", file.display())),
            Some(ServerTrust::Authority(file)) => self.objection_of_authorities(file, host)?,
        };
        objection.map_or(Ok(()), |reason| Err(UaError::Untrusted { reason, fingerprint: self.fingerprint() }))
    }

    /// Fails unless this certificate was issued for the application with the URI `stated`.
    pub fn check_application(&self, stated: &str) -> Result<(), UaError> {
        // A certificate should have no space in a URI, but the URI that a server states may have one.
        let is_stated = |uri: &str| uri.replace(' ', "%20") == stated.replace(' ', "%20");
        if alternative_names(&self.parsed()).iter().any(|name| matches!(name, GeneralName::URI(uri) if is_stated(uri)))
        {
            return Ok(());
        }
        Err(other_application(stated, self.application_uri().as_deref()))
    }

    fn objection_of_authorities(&self, file: &Path, host: &str) -> Result<Option<String>, FileError> {
        let own = self.parsed();
        let has_signed = |authority: &Self| {
            let authority = authority.parsed();
            let is_issuer = authority.is_ca() && authority.validity().is_valid() && authority.subject() == own.issuer();
            is_issuer && own.verify_signature(Some(authority.public_key())).is_ok()
        };
        Ok(if !Self::load(file)?.iter().any(has_signed) {
            Some(format!("no valid authority in {} has signed it", file.display()))
        } else if !own.validity().is_valid() {
            Some(format!("it is valid only from {} to {}", own.validity().not_before, own.validity().not_after))
        } else if !alternative_names(&own).iter().any(|name| is_host(name, host)) {
            Some(format!("it does not name the host {host}"))
        } else {
            None
        })
    }

    fn parsed(&self) -> X509Certificate<'_> {
        X509Certificate::from_der(&self.der).expect("it was parsed when it was created").1
    }

    fn hash(&self, algorithm: &'static Algorithm) -> String {
        HEXUPPER.encode(digest(algorithm, &self.der).as_ref())
    }
}

fn other_application(stated: &str, certified: Option<&str>) -> UaError {
    let shown = |uri: &str| (!uri.is_empty()).then(|| printable(uri, SHOWN_URI_BYTES_MAX));
    UaError::OtherApplication { stated: shown(stated), certified: certified.and_then(shown) }
}

fn alternative_names<'a>(certificate: &'a X509Certificate<'a>) -> &'a [GeneralName<'a>] {
    let extension = certificate.subject_alternative_name().ok().flatten();
    extension.map_or(&[], |extension| &extension.value.general_names)
}

fn is_host(name: &GeneralName<'_>, host: &str) -> bool {
    match (name, host.parse()) {
        (GeneralName::DNSName(name), _) => name.eq_ignore_ascii_case(host),
        (GeneralName::IPAddress(bytes), Ok(IpAddr::V4(address))) => **bytes == address.octets(),
        (GeneralName::IPAddress(bytes), Ok(IpAddr::V6(address))) => **bytes == address.octets(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_uri_is_marked_as_shortened_and_a_missing_one_is_called_missing() {
        let message = other_application(&"u".repeat(300), None).to_string();
        assert!(message.contains("u…\", but its certificate has no application URI:"), "{message}");
        let message = other_application("", Some("urn:a")).to_string();
        assert!(message.contains("has no application URI, but its certificate has the application URI \"urn:a\":"));
    }
}
