//! Checks the server's answers that open and renew a secure channel.
//!
//! The library verifies such an answer with whichever certificate the answer itself carries, and also accepts one without
//! any security. So only answers with the agreed policy and the trusted certificate are passed on.
//!
//! The library also cannot read a certificate that is followed by its authorities, which the standard allows. Such an
//! answer is decrypted and verified here, and passed on without its security.
use opcua::core::comms::security_header::AsymmetricSecurityHeader;
use opcua::crypto::{KeySize as _, PrivateKey, PublicKey, SecurityPolicy, X509};
use opcua::types::{DecodingOptions, EndpointDescription, SimpleBinaryDecodable as _, SimpleBinaryEncodable as _};
use tokio_util::bytes::Bytes;

use crate::endpoint::policy_of;
use crate::frames::HEADER_BYTES;

/// The frame's header is followed by the id of the channel, and that by the security header.
const SECURITY_OFFSET: usize = HEADER_BYTES + 4;

pub(crate) struct OpeningKeys {
    policy: SecurityPolicy,
    own_key: PrivateKey,
    server_certificate: Vec<u8>,
    server_key: PublicKey,
}

impl OpeningKeys {
    /// `endpoint` has the trusted certificate alone. `None` if that has no RSA key.
    pub(crate) fn new(endpoint: &EndpointDescription, own_key: PrivateKey) -> Option<Self> {
        let server_key = X509::from_byte_string(&endpoint.server_certificate).ok()?.public_key().ok()?;
        let server_certificate = endpoint.server_certificate.as_ref().to_vec();
        Some(Self { policy: policy_of(endpoint), own_key, server_certificate, server_key })
    }

    /// The frame for the library, or `None` if it is not from the trusted server.
    pub(crate) fn admit(&self, frame: Bytes) -> Option<Bytes> {
        let mut encrypted = frame.get(SECURITY_OFFSET..)?;
        let header = AsymmetricSecurityHeader::decode(&mut encrypted, &DecodingOptions::default()).ok()?;
        let authorities = header.sender_certificate.as_ref().strip_prefix(self.server_certificate.as_slice())?;
        if header.security_policy_uri.as_ref() != self.policy.to_uri() {
            return None;
        }
        if authorities.is_empty() {
            return Some(frame);
        }
        let content = self.verified_content(&frame[..frame.len() - encrypted.len()], encrypted)?;
        let rest = [&frame[HEADER_BYTES..SECURITY_OFFSET], &AsymmetricSecurityHeader::none().encode_to_vec(), &content];
        let rest = rest.concat();
        let size = u32::try_from(HEADER_BYTES + rest.len()).ok()?;
        Some([&frame[..4], &size.to_le_bytes(), &rest].concat().into())
    }

    /// The signature covers the `headers` and the decrypted content. The content keeps its padding, which the decoder
    /// does not reach.
    fn verified_content(&self, headers: &[u8], encrypted: &[u8]) -> Option<Vec<u8>> {
        if !encrypted.len().is_multiple_of(self.own_key.size()) {
            return None;
        }
        let mut content = vec![0; encrypted.len()];
        let decrypted_bytes = self.policy.asymmetric_decrypt(&self.own_key, encrypted, &mut content).ok()?;
        content.truncate(decrypted_bytes);
        let signature = content.split_off(decrypted_bytes.checked_sub(self.server_key.size())?);
        self.policy.asymmetric_verify_signature(&self.server_key, &[headers, &content].concat(), &signature).ok()?;
        Some(content)
    }
}

#[cfg(test)]
mod tests {
    use opcua::crypto::X509Data;

    use super::*;

    const POLICY: SecurityPolicy = SecurityPolicy::Basic256Sha256;

    fn answer(policy: SecurityPolicy, chain: &[u8], signer: &PrivateKey, receiver: &PrivateKey) -> Bytes {
        let header = AsymmetricSecurityHeader {
            security_policy_uri: policy.to_uri().into(),
            sender_certificate: chain.into(),
            ..AsymmetricSecurityHeader::none()
        };
        let headers = [b"OPNF\0\0\0\0\x07\0\0\0".as_slice(), &header.encode_to_vec()].concat();
        let mut signature = vec![0; signer.size()];
        POLICY.asymmetric_sign(signer, &[headers.as_slice(), b"content"].concat(), &mut signature).unwrap();
        let mut encrypted = vec![0; 1024];
        let plain = [b"content".as_slice(), &signature].concat();
        let count = POLICY.asymmetric_encrypt(&receiver.to_public_key(), &plain, &mut encrypted).unwrap();
        [&headers, &encrypted[..count]].concat().into()
    }

    #[test]
    fn only_the_trusted_server_opens_a_channel() {
        let [(server, server_key), (other, own_key)] =
            [(); 2].map(|()| X509::cert_and_pkey(&X509Data::sample_cert()).unwrap());
        let endpoint = EndpointDescription {
            security_policy_uri: POLICY.to_uri().into(),
            server_certificate: server.as_byte_string(),
            ..EndpointDescription::default()
        };
        let keys = OpeningKeys::new(&endpoint, own_key.clone()).unwrap();
        let [server, other] = [server, other].map(|certificate| certificate.to_der().unwrap());
        let chain = [server.as_slice(), &other].concat();
        assert!(keys.admit(answer(POLICY, &chain, &server_key, &own_key)).unwrap().ends_with(b"content"));
        assert_eq!(keys.admit(answer(POLICY, &chain, &own_key, &own_key)), None);
        assert_eq!(keys.admit(answer(POLICY, &other, &own_key, &own_key)), None);
        assert_eq!(keys.admit(answer(SecurityPolicy::None, &server, &server_key, &own_key)), None);
    }
}
