//! What the page asks its node about people. The node has the policy; the page knows no roles.

use std::net::IpAddr;
use std::time::Duration;

use ring::digest::Digest;

use crate::{Account, Refusal, Session};

/// Why somebody gets a session.
#[derive(Clone, Debug)]
pub enum Evidence {
    Account(Account),
    /// The code of a command line, and when it was issued, seconds since 1970.
    Code(Account, i64),
    /// The session of a personal link, which the new one replaces.
    Link(Session),
}

/// A session that the cluster has stored.
pub struct Begun {
    pub session: Session,
    /// The person's.
    pub name: String,
    /// Seconds since 1970.
    pub until: i64,
}

/// How a command line reaches the API.
pub struct ApiAddress {
    pub endpoints: Vec<String>,
    pub ca_pem: String,
}

#[async_trait::async_trait]
pub trait Admission: Send + Sync {
    /// Whether a session with a valid signature still counts, and has a role.
    async fn check(&self, session: &Session) -> Result<(), Refusal>;

    /// Stores a session, which the token with `digest` can use too.
    async fn begin(&self, evidence: Evidence, digest: Digest, length: Duration, from: IpAddr)
    -> Result<Begun, Refusal>;

    async fn api_address(&self) -> Result<ApiAddress, Refusal>;
}
