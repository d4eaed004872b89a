//! One authority with a node's certificate and two of a client, made anew for each test.

use kvarter_api::TlsIdentity;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair};
use tonic::transport::{Certificate, Identity, ServerTlsConfig};

const DOMAIN: &str = "localhost";

pub(crate) struct Certificates {
    node: TlsIdentity,
    pub(crate) client: TlsIdentity,
    /// The same client with its next certificate.
    pub(crate) renewed: TlsIdentity,
}

impl Certificates {
    pub(crate) fn new() -> Self {
        let mut authority = CertificateParams::new(Vec::new()).expect("valid names");
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().expect("a key")).expect("signed");
        let issue = |common_name: &str| {
            let mut parameters = CertificateParams::new(vec![DOMAIN.to_owned()]).expect("valid names");
            parameters.distinguished_name = DistinguishedName::new();
            parameters.distinguished_name.push(DnType::CommonName, common_name);
            let key = KeyPair::generate().expect("a key");
            let certificate = parameters.signed_by(&key, &authority).expect("signed");
            TlsIdentity {
                ca_pem: authority.pem().into_bytes(),
                certificate_pem: certificate.pem().into_bytes(),
                key_pem: key.serialize_pem().into_bytes(),
                domain: DOMAIN.to_owned(),
            }
        };
        Self { node: issue("node:1"), client: issue("client:test"), renewed: issue("client:test") }
    }

    pub(crate) fn node(&self) -> ServerTlsConfig {
        ServerTlsConfig::new()
            .identity(Identity::from_pem(&self.node.certificate_pem, &self.node.key_pem))
            .client_ca_root(Certificate::from_pem(&self.node.ca_pem))
    }
}
