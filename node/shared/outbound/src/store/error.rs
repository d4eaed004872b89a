//! Describes the failure of a store once, with the setting that would help.
//!
//! Each layer of the library's errors quotes the next one and also names it as its source. Printed as a chain, such an
//! error has its cause four or five times.

use std::error::Error;
use std::{fmt, io, iter};

use crate::ConnectionError;

/// Pairs of words in the library's message and the advice for them. The library keeps a response's status private.
const ADVICE: [(&str, &str); 5] = [
    ("NoSuchBucket", "create the bucket, or correct its name"),
    ("AuthorizationHeaderMalformed", REGION_ADVICE),
    ("incorrectly configured region", REGION_ADVICE),
    ("status code: 401", CREDENTIALS_ADVICE),
    ("status code: 403", CREDENTIALS_ADVICE),
];
const REGION_ADVICE: &str = "set AWS_REGION to the bucket's region";
const CREDENTIALS_ADVICE: &str = "check the credentials in the variables AWS_…, AZURE_… or GOOGLE_…, and that they may \
    list, read, write and delete objects";

/// The error of an object store or a directory, for people to read. Its message is complete, so it has no source.
#[derive(Debug)]
pub struct StoreError(object_store::Error);

impl StoreError {
    pub fn is_not_found(&self) -> bool {
        matches!(self.0, object_store::Error::NotFound { .. })
    }

    /// The operating system's number for the error, if it has one.
    pub fn raw_os_error(&self) -> Option<i32> {
        let mut causes = iter::successors(self.0.source(), |&cause| cause.source());
        causes.find_map(|cause| cause.downcast_ref::<io::Error>()?.raw_os_error())
    }
}

impl From<object_store::Error> for StoreError {
    fn from(error: object_store::Error) -> Self {
        Self(error)
    }
}

impl Error for StoreError {}

impl fmt::Display for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let message = self.0.to_string();
        f.write_str(&message)?;
        // The errors of the HTTP client do not quote their causes.
        let first_cause = ConnectionError::of(&self.0).to_string();
        if !message.contains(&first_cause) {
            write!(f, ": {first_cause}")?;
        }
        match ADVICE.iter().find(|(words, _)| message.contains(words)) {
            Some((_, advice)) => write!(f, "; {advice}"),
            None => Ok(()),
        }
    }
}
