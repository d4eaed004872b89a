//! The certificate and key by which a server knows the client.
//!
//! They are files, and never made on the fly: a server's operator trusts one certificate by hand, and it must be the
//! same after a restart and on whichever machine the client runs.
use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use opcua::crypto::{PrivateKey, X509, X509Data, random};

use crate::certificate::{pem, read_file};
use crate::{FileError, UaCertificate};

/// The only key size that all five policies accept.
const KEY_BITS: u32 = 2048;
/// A certificate is valid for ten years, since each renewal needs a visit to each server.
const VALIDITY_DAYS: u32 = 3653;
pub(crate) const APPLICATION_NAME: &str = "Kvarter";

#[derive(Clone, Debug)]
pub struct IdentityFiles {
    /// The client's certificate, in PEM or DER.
    pub certificate: PathBuf,
    /// An RSA key in PEM, without a passphrase.
    pub key: PathBuf,
}

#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("{} exists, and servers may trust it: remove it first if you mean to replace it", .0.display())]
    Exists(PathBuf),
    #[error("`{0}` is not an application URI: write one like urn:aarhus:kvarter")]
    InvalidUri(String),
    #[error("the certificate cannot be created: {0}")]
    NotCreated(String),
    #[error(transparent)]
    File(#[from] FileError),
}

pub(crate) struct OwnIdentity {
    pub(crate) certificate: UaCertificate,
    pub(crate) x509: X509,
    pub(crate) key: PrivateKey,
    pub(crate) application_uri: String,
}

impl IdentityFiles {
    /// Writes a new key and a self-signed certificate, which is in DER if its file ends in `.der`, and otherwise in PEM.
    pub fn create(&self, application_uri: &str) -> Result<UaCertificate, IdentityError> {
        if let Some(file) = [&self.certificate, &self.key].into_iter().find(|file| file.exists()) {
            return Err(IdentityError::Exists(file.clone()));
        }
        if !application_uri.is_ascii() || application_uri.contains(' ') || url::Url::parse(application_uri).is_err() {
            return Err(IdentityError::InvalidUri(application_uri.to_owned()));
        }
        let (x509, key) = X509::cert_and_pkey(&description(application_uri)).map_err(IdentityError::NotCreated)?;
        let key = key.to_der().map_err(|cause| IdentityError::NotCreated(cause.to_string()))?;
        let certificate = UaCertificate::from_der(x509.as_byte_string().as_ref()).expect("it was just encoded");
        let is_der = self.certificate.extension().is_some_and(|extension| extension == "der");
        let content = if is_der { certificate.der().to_vec() } else { certificate.to_pem().into_bytes() };
        write_new(&self.key, pem("PRIVATE KEY", key.as_bytes()).as_bytes(), 0o600)?;
        write_new(&self.certificate, &content, 0o644)?;
        Ok(certificate)
    }

    pub(crate) fn load(&self) -> Result<OwnIdentity, FileError> {
        let flawed = |flaw: &str| FileError::new(&self.certificate, flaw);
        let certificate = UaCertificate::load(&self.certificate)?.swap_remove(0);
        let x509 = certificate.for_channel().ok_or_else(|| flawed("OPC UA needs a certificate with an RSA key"))?;
        let application_uri =
            certificate.application_uri().ok_or_else(|| flawed("it has no URI among its alternative names"))?;
        let key = PrivateKey::from_pem(&read_file(&self.key)?).ok();
        let key = key.ok_or_else(|| FileError::new(&self.key, "it is not an RSA key in PEM without a passphrase"))?;
        let public = key.public_key_to_info().ok();
        if !public.is_some_and(|public| certificate.has_key(public.subject_public_key.raw_bytes())) {
            return Err(flawed(&format!("it does not belong to the key {}", self.key.display())));
        }
        Ok(OwnIdentity { certificate, x509, key, application_uri })
    }
}

fn description(application_uri: &str) -> X509Data {
    let mut unique = [0; 8];
    random::bytes(&mut unique);
    let mut description = X509Data {
        key_size: KEY_BITS,
        common_name: APPLICATION_NAME.to_owned(),
        organization: APPLICATION_NAME.to_owned(),
        // The library gives each certificate the same serial number. Trust stores tell certificates apart by issuer and
        // serial number, so the names must differ.
        organizational_unit: format!("{:016X}", u64::from_be_bytes(unique)),
        country: String::new(),
        state: String::new(),
        alt_host_names: Vec::new().into(),
        certificate_duration_days: VALIDITY_DAYS,
    };
    description.alt_host_names.add_uri(application_uri);
    // The standard demands a host name. The client has none of its own, since it moves between machines.
    description.alt_host_names.add_dns("kvarter");
    description
}

fn write_new(file: &Path, content: &[u8], mode: u32) -> Result<(), FileError> {
    let write = || {
        let mut opened = OpenOptions::new().write(true).create_new(true).mode(mode).open(file)?;
        opened.write_all(content)?;
        opened.sync_all()
    };
    write().map_err(|cause| FileError::new(file, &cause))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_created_identity_is_loaded_again_and_never_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        let files = |certificate: &str, key: &str| IdentityFiles {
            certificate: dir.path().join(certificate),
            key: dir.path().join(key),
        };
        let own = files("own.der", "own.key");
        let created = own.create("urn:town:kvarter").unwrap();
        assert!(matches!(own.create("urn:town:kvarter"), Err(IdentityError::Exists(_))));
        let loaded = own.load().unwrap();
        assert_eq!(loaded.certificate, created);
        assert_eq!(loaded.application_uri, "urn:town:kvarter");
        assert_eq!(own.key.metadata().unwrap().permissions().mode() & 0o077, 0);

        let other = files("other.pem", "other.key").create("urn:town:kvarter").unwrap();
        assert_ne!(other.subject(), created.subject());
        let mixed = files("other.pem", "own.key").load().err().unwrap().to_string();
        assert!(mixed.contains("does not belong to the key"), "{mixed}");
    }
}
