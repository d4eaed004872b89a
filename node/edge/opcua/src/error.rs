//! Why a call has failed. The messages say "the server", since the caller knows which one it is.
use std::time::Duration;

use opcua::types::StatusCode;

use crate::value::status_name;
use crate::{FileError, UaSecurity};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UaError {
    #[error("no connection to the server: {0}")]
    NoConnection(String),
    #[error("the server has not answered within {} s", .0.as_secs_f64())]
    Timeout(Duration),
    #[error("the connection to the server has ended: {0}")]
    Disconnected(String),
    #[error("the server's answer is refused: {0}")]
    Malformed(String),
    #[error("the server refuses the request: {0}")]
    Refused(String),
    #[error(transparent)]
    File(#[from] FileError),
    #[error("the server does not offer the security `{wanted}` with a policy that is allowed; it offers {offered}")]
    NoEndpoint { wanted: UaSecurity, offered: String },
    #[error(
        "the server's certificate is not trusted: {reason}. Its SHA-1 fingerprint is {fingerprint}. If the server \
        itself shows the same, save the certificate with `kvarter connect opcua trust`"
    )]
    Untrusted { reason: String, fingerprint: String },
    #[error(
        "the server has {}, but its certificate has {}: give the server a certificate with its own URI, and trust that \
        one, or accept the server's URI with --server-application-uri",
        application_uri(.stated.as_deref()),
        application_uri(.certified.as_deref())
    )]
    OtherApplication { stated: Option<String>, certified: Option<String> },
    #[error(
        "a signed session needs a certificate and a key for the connector: create them with `kvarter connect opcua \
        certificate`"
    )]
    NoIdentity,
    #[error(
        "the server refuses a secure session ({status}). It may not trust the connector's certificate yet: trust the \
        one with the SHA-1 fingerprint {fingerprint} there, and check the server's clock"
    )]
    IdentityRefused { status: String, fingerprint: String },
    #[error("the server refuses the login: {0}")]
    LoginRefused(String),
    #[error(
        "the password is not sent, because others on the network could read it: use the security `sign-and-encrypt`, \
        or allow a plain password"
    )]
    PlainPassword,
    #[error("the server is in the state {0} instead of Running, so its values are not used")]
    NotRunning(String),
    #[error("another server has answered: its application URI is {found:?} instead of {expected:?}")]
    OtherServer { expected: String, found: String },
    #[error("the server has no namespace {0}")]
    UnknownNamespace(String),
    #[error("{value} does not fit the node's type {data_type}")]
    DoesNotFit { value: String, data_type: String },
    #[error("the client is closed")]
    Closed,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UaWriteError {
    /// The write was not sent, or the server has refused it.
    #[error(transparent)]
    NotApplied(UaError),
    /// The server may have applied the write, or may still apply it.
    #[error(transparent)]
    PerhapsApplied(UaError),
}

/// The failure of one request. It keeps the server's status, on which some requests are split or classified.
#[derive(Debug)]
pub(crate) enum RequestError {
    Status(StatusCode),
    Failed(UaError),
}

impl From<UaError> for RequestError {
    fn from(error: UaError) -> Self {
        Self::Failed(error)
    }
}

impl From<RequestError> for UaError {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Status(status) => Self::Refused(status_name(status)),
            RequestError::Failed(error) => error,
        }
    }
}

impl UaError {
    pub(crate) fn malformed(reason: &str) -> Self {
        Self::Malformed(reason.to_owned())
    }
}

fn application_uri(uri: Option<&str>) -> String {
    uri.map_or_else(|| "no application URI".to_owned(), |uri| format!("the application URI {uri:?}"))
}
