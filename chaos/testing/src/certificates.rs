//! A certificate authority that each test creates anew.

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, PKCS_ECDSA_P256_SHA256};

/// A self-signed authority with a random key.
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

/// A certificate with its key and its authority's certificate.
#[derive(Clone)]
pub struct Identity {
    pub ca_pem: Vec<u8>,
    pub certificate_pem: Vec<u8>,
    pub key_pem: Vec<u8>,
}

impl Authority {
    pub fn new() -> Self {
        let mut parameters = CertificateParams::default();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("a key");
        Self(CertifiedIssuer::self_signed(parameters, key).expect("valid parameters"))
    }

    /// Issues a certificate with a new key. `common_name` is like `node:1`, and `hosts` are DNS names or IP addresses.
    pub fn issue(&self, common_name: &str, hosts: &[&str]) -> Identity {
        let hosts: Vec<String> = hosts.iter().map(ToString::to_string).collect();
        let mut parameters = CertificateParams::new(hosts).expect("valid hosts");
        parameters.distinguished_name.push(DnType::CommonName, common_name);
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("a key");
        let certificate = parameters.signed_by(&key, &self.0).expect("valid parameters");
        Identity {
            ca_pem: self.0.pem().into_bytes(),
            certificate_pem: certificate.pem().into_bytes(),
            key_pem: key.serialize_pem().into_bytes(),
        }
    }
}

impl Default for Authority {
    fn default() -> Self {
        Self::new()
    }
}

/// Installs the provider of cryptography that the program uses, unless another test of this process has done so.
#[expect(deprecated, reason = "the program uses this provider")]
pub fn use_ring() {
    drop(rustls::crypto::ring::default_provider().install_default());
}
