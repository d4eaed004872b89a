//! Describes a failed connection by its first cause and the setting that would help.

use std::error::Error;
use std::io;

/// Why another system could not be called. It quotes no password, and no more of an address than its host and port.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub struct ConnectionError(String);

impl ConnectionError {
    pub(crate) fn new(cause: impl Into<String>) -> Self {
        Self(cause.into())
    }

    /// Keeps only the innermost cause of `error`, since the layers around it merely name the libraries that it passed.
    pub(crate) fn of(error: &(dyn Error + 'static)) -> Self {
        match (tls_error(error), error.source()) {
            (Some(rustls::Error::Other(refusal)), _) => Self(refusal.to_string()),
            (Some(of_tls), _) => Self(of_tls.to_string()),
            (None, Some(source)) => Self::of(source),
            (None, None) => Self(error.to_string()),
        }
    }

    pub(crate) fn advising(self, advice: &str) -> Self {
        Self(format!("{}; {advice}", self.0))
    }
}

/// The failure of TLS among the causes of `error`, if there is one.
pub(crate) fn tls_error<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a rustls::Error> {
    if let Some(of_tls) = error.downcast_ref::<rustls::Error>() {
        return Some(of_tls);
    }
    // The `source` of an I/O error skips the error that it wraps.
    match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        Some(wrapped) => tls_error(wrapped),
        None => tls_error(error.source()?),
    }
}
