//! What the page, the portal and the command line share about logins: the client of an OpenID Connect provider, the
//! reader of cookies, and the messages with which a command line gets its session.
//!
//! Start at [`Provider`]. Deliberately not here: sessions and roles.

mod cookies;
mod oidc;

pub use cookies::{BROWSER_HEAD_BYTES_MAX, cookies};
#[cfg(fuzzing)]
pub use oidc::fuzz as fuzz_tokens;
pub use oidc::{Attempt, OidcConfig, Provider, ProviderError, SettingsCheck, test_harness};
use serde::{Deserialize, Serialize};

/// Why somebody is not let in. A browser shows a sentence for each case, and the English text as a technical detail.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("this link is used, has expired, or is incomplete")]
    UnusableLink,
    /// It has expired or was revoked.
    #[error("{0}")]
    SessionEnded(String),
    /// A login has failed. A new one may help.
    #[error("{0}")]
    Unauthenticated(String),
    /// The identity provider has not verified the person's e-mail address.
    #[error("{0}")]
    Unverified(String),
    /// Only an admin can help.
    #[error("{0}")]
    Forbidden(String),
    /// The cluster or the identity provider does not answer.
    #[error("{0}")]
    Unavailable(String),
    /// The settings for the identity provider are wrong, so another attempt does not help.
    #[error("{0}")]
    Misconfigured(String),
}

impl Refusal {
    /// Adds [`Account::claims_seen`] if only an admin can help, and logs them. A person often lacks a role only because
    /// the settings name the wrong claim for groups.
    pub fn with_claims(self, claims_seen: &str) -> Self {
        match self {
            Self::Forbidden(problem) if !claims_seen.is_empty() => {
                // The problem is not logged, since it names the person.
                tracing::warn!("the cluster has refused a login. {claims_seen}");
                Self::Forbidden(format!("{problem}. {claims_seen}"))
            }
            other => other,
        }
    }
}

/// A person for whom the identity provider vouches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The issuer, a space, and the person's id there.
    pub id: String,
    pub name: String,
    /// Groups and roles.
    pub groups: Vec<String>,
    /// A sentence with the names of the provider's claims, without their values.
    #[serde(default)]
    pub claims_seen: String,
}

/// The body of `POST /login/token`.
#[derive(Serialize, Deserialize)]
pub struct TokenRequest {
    /// What the command line will send to the API.
    pub token: String,
    #[serde(flatten)]
    pub proof: TokenProof,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenProof {
    Code(String),
    /// The secret of a personal link.
    Link(String),
}

/// The answer to a [`TokenRequest`].
#[derive(Serialize, Deserialize)]
pub struct TokenResponse {
    pub name: String,
    /// Seconds since 1970.
    pub until: i64,
    pub endpoints: Vec<String>,
    pub ca_pem: String,
}

/// The challenge with which a command line begins the login for `token`.
pub fn challenge_of(token: &str) -> String {
    oidc::hashed(token)
}
