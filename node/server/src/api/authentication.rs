//! Identifies a caller by a session of the node's web page, by a token, or by a client certificate. Whether that
//! credential is still accepted is decided by the cluster's access policy, not here.

use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::Request;
use http::header::AUTHORIZATION;
use kvarter_access::{Identity, Policy, Proof, Refusal, credential_id};
use kvarter_conventions::time::SECOND_US;
use kvarter_page::{BrowserAddress, Session};
use prost::Message as _;
use ring::digest::{Digest, SHA256, digest};
use tonic::Status;
use tonic::transport::server::{TcpConnectInfo, TlsConnectInfo};
use x509_parser::prelude::{FromDer, X509Certificate};

use crate::api::status;

/// The fields of a client certificate that authentication uses.
pub(crate) struct Certificate {
    /// The certificate's common name, in the form `client:{name}`.
    pub(crate) subject: String,
    /// SHA-256 digest of the certificate's SubjectPublicKeyInfo.
    pub(crate) key_digest: Digest,
    pub(crate) until_us: i64,
}

impl Certificate {
    /// Parses a certificate. Returns `None` if it is malformed or does not belong to a client. A node's certificate is
    /// valid only on the peer port.
    pub(crate) fn read(der: &[u8]) -> Option<Self> {
        let (_, certificate) = X509Certificate::from_der(der).ok()?;
        let subject = certificate.subject().iter_common_name().next()?.as_str().ok()?;
        if subject.strip_prefix("client:").is_none_or(str::is_empty) {
            return None;
        }
        Some(Self {
            subject: subject.to_owned(),
            key_digest: digest(&SHA256, certificate.public_key().raw),
            until_us: certificate.validity().not_after.timestamp().saturating_mul(SECOND_US),
        })
    }
}

/// Returns the caller of `request`, and the expiry time of its certificate if it used one. A token takes precedence
/// over a certificate.
pub(super) fn authenticate<T>(
    request: &Request<T>,
    policy: &Policy,
    now_us: i64,
) -> Result<(Identity, Option<i64>), Status> {
    if let Some(session) = request.extensions().get::<Session>() {
        return Ok((of_session(session, policy, now_us)?, None));
    }
    if let Some(header) = request.headers().get(AUTHORIZATION) {
        return Ok((of_token(header.as_bytes(), policy)?, None));
    }
    let certificates = connection(request).and_then(TlsConnectInfo::peer_certs).unwrap_or_default();
    let leaf = certificates.first().ok_or_else(|| status::unauthenticated("no token and no client certificate"))?;
    let certificate = Certificate::read(leaf);
    let Certificate { subject, key_digest, until_us } =
        certificate.ok_or_else(|| status::unauthenticated("the certificate's subject is not CN=client:{name}"))?;
    let credential = credential_id(key_digest.as_ref());
    let until_us = Some(until_us);
    Ok((Identity { subject, proof: Proof::Certificate.into(), credential, until_us, ..Identity::default() }, until_us))
}

/// Returns the caller's IP address. For a call through the web page, that is the browser's address.
pub(super) fn address<T>(request: &Request<T>) -> Option<IpAddr> {
    if let Some(BrowserAddress(address)) = request.extensions().get() {
        return Some(*address);
    }
    Some(connection(request)?.get_ref().remote_addr()?.ip().to_canonical())
}

fn connection<T>(request: &Request<T>) -> Option<&TlsConnectInfo<TcpConnectInfo>> {
    request.extensions().get()
}

fn of_token(header: &[u8], policy: &Policy) -> Result<Identity, Status> {
    let token = header.split_at_checked(7).filter(|(scheme, _)| scheme.eq_ignore_ascii_case(b"Bearer "));
    let (_, token) = token.ok_or_else(|| status::unauthenticated("`authorization` is not `Bearer {token}`"))?;
    let holder = policy.holder_of(digest(&SHA256, token.trim_ascii()).as_ref());
    holder.map_err(|refusal| status::unauthenticated(format!("the token {refusal}")))
}

/// Returns the identity of a web page session. The page has already verified the session's signature.
pub(crate) fn of_session(session: &Session, policy: &Policy, now_us: i64) -> Result<Identity, Status> {
    let identity = if session.identity.is_empty() {
        // A session without an identity is from an earlier release, which issued login links only for certificates.
        Some(Identity { subject: session.client.clone(), proof: Proof::Certificate.into(), ..Identity::default() })
    } else {
        URL_SAFE_NO_PAD.decode(&session.identity).ok().and_then(|bytes| Identity::decode(&*bytes).ok())
    };
    let identity = identity.ok_or_else(|| status::session_ended("the session is damaged"))?;
    // A session expires with the certificate that opened it. For other calls, TLS checks the expiry on connecting.
    if identity.until_us.is_some_and(|until_us| until_us <= now_us) {
        return Err(refused(&identity, Refusal::Expired));
    }
    let groups = policy.credentials.get(&identity.credential).map(|it| it.groups.clone()).unwrap_or_default();
    Ok(Identity { only_reads: identity.only_reads || !session.control, groups, ..identity })
}

/// Creates a session of the web page that acts as `identity` and ends when its credential does.
pub(super) fn session_of(identity: &Identity, control: bool) -> Session {
    // Leave out the groups, which might not fit into a cookie. They are restored from the stored credential.
    let encoded = URL_SAFE_NO_PAD.encode(Identity { groups: Vec::new(), ..identity.clone() }.encode_to_vec());
    let control = control && !identity.only_reads;
    Session { client: identity.subject.clone(), control, identity: encoded, is_personal: false }
}

/// Creates the web page session of a person who has logged in with the credential of `identity`. The session is never
/// read-only, so the person's roles alone decide what it may do.
pub(crate) fn personal_session(identity: &Identity, login_us: i64) -> Session {
    Session { is_personal: true, ..session_of(&Identity { login_us, ..identity.clone() }, true) }
}

/// Returns the gRPC status for a caller whose certificate, token or session is refused, for example as expired.
pub(crate) fn refused(identity: &Identity, refusal: Refusal) -> Status {
    let message = |credential: &str| format!("the {credential} of {} {refusal}", identity.subject);
    match identity.proof() {
        Proof::Certificate => status::unauthenticated(message("certificate")),
        Proof::Token => status::unauthenticated(message("token")),
        Proof::Session | Proof::Unspecified => status::session_ended(message("session")),
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    fn certificate(name: &str) -> Option<Certificate> {
        let mut parameters = rcgen::CertificateParams::new(vec!["localhost".to_owned()]).expect("valid names");
        // rcgen adds a common name of its own unless it is replaced.
        parameters.distinguished_name.push(rcgen::DnType::CommonName, name);
        let key = rcgen::KeyPair::generate().expect("a key");
        Certificate::read(parameters.self_signed(&key).expect("a certificate").der())
    }

    #[test]
    fn only_the_common_name_of_a_client_is_an_identity() {
        assert_eq!(certificate("client:lamps").map(|it| it.subject).as_deref(), Some("client:lamps"));
        assert!(["node:1", "client:", "person:1", "certificates"].iter().all(|name| certificate(name).is_none()));
        assert!(Certificate::read(b"no certificate").is_none());
    }

    #[test]
    fn a_call_without_a_valid_proof_is_unauthenticated() {
        for header in [None, Some(""), Some("Basic YTpi"), Some("Bearer "), Some("Bearer kvt_unknown")] {
            let mut request = Request::new(());
            request.headers_mut().extend(header.map(|value| (AUTHORIZATION, value.parse().expect("ASCII"))));
            let refused = authenticate(&request, &Policy::initial(), 0).expect_err("no proof");
            assert_eq!(refused.code(), Code::Unauthenticated, "{header:?}");
        }
    }

    #[test]
    fn a_session_and_its_links_end_with_the_certificate_that_opened_it() {
        let author = Identity { proof: Proof::Certificate.into(), until_us: Some(10), ..Identity::default() };
        let opened = of_session(&session_of(&author, true), &Policy::initial(), 9).expect("a session");
        let ended = of_session(&session_of(&opened, true), &Policy::initial(), 10).expect_err("it has ended");
        assert!(ended.message().contains("has expired"), "{ended}");
    }

    #[test]
    fn a_link_has_no_more_rights_than_its_author() {
        let author = Identity { subject: "client:lamps".to_owned(), proof: Proof::Token.into(), ..Identity::default() };
        let reading = of_session(&session_of(&author, false), &Policy::initial(), 0).expect("a session");
        assert_eq!(reading, Identity { only_reads: true, ..author });
        assert_eq!(of_session(&session_of(&reading, true), &Policy::initial(), 0).expect("a session"), reading);
    }
}
