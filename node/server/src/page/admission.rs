//! Access decisions for the web page: whether a session is valid, and whether a person who logs in gets one.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use kvarter_access::{ChangeError, Identity, Login, NewSession, Policy, Subject};
use kvarter_cluster::Cluster;
use kvarter_conventions::time::{SECOND_US, to_micros};
use kvarter_page::{Account, Admission, ApiAddress, Begun, Evidence, Refusal, Session};
use ring::digest::Digest;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::access::{Access, AccessError};
use crate::api::authentication::{of_session, personal_session, refused};
use crate::audit::{Audit, Entry, LOG_IN, Outcome};

/// A session younger than this may have been stored through another node, and not be replicated here yet.
const YOUNG_US: u64 = 30_000_000;
/// How long a browser's request waits for a new session to be replicated to this node.
const ARRIVAL_WAIT: Duration = Duration::from_secs(2);
/// Maximum number of attempts to store a login session. The authorisation code from the OpenID Connect provider works
/// only once, so a login waits out a Raft election instead of failing.
const STORE_ATTEMPTS_MAX: u32 = 5;
/// Pause between two attempts to store a session. Jitter adds up to as much again.
const STORE_PAUSE_MS: u64 = 300;

pub(super) struct PolicyAdmission {
    pub(super) access: Access,
    pub(super) audit: Audit,
    pub(super) cluster: Arc<Cluster>,
    /// The PEM file with the certificate authority of the API.
    pub(super) ca: PathBuf,
}

impl PolicyAdmission {
    /// Applies `change` to the cluster's roles and credentials, retrying while the Raft group that stores them is
    /// unavailable. `change` must be safe to repeat, even after it was applied.
    async fn store<T>(&self, change: impl Fn(&mut Policy, i64) -> Result<T, ChangeError>) -> Result<T, AccessError> {
        for _ in 1..STORE_ATTEMPTS_MAX {
            match self.access.change(&change).await {
                Err(AccessError::Meta(error)) => tracing::debug!(%error, "a session is not stored yet"),
                stored => return stored,
            }
            let jitter_ms = self.cluster.ports().random.next_u64() % STORE_PAUSE_MS;
            sleep(Duration::from_millis(STORE_PAUSE_MS + jitter_ms)).await;
        }
        self.access.change(change).await
    }

    fn record(&self, identity: &Identity, from: Option<IpAddr>, summary: &str, outcome: Outcome) {
        self.audit.record(Entry {
            subject: identity.subject.clone(),
            credential: identity.credential.clone(),
            address: from.map(|from| from.to_string()).unwrap_or_default(),
            method: LOG_IN.to_owned(),
            summary: summary.to_owned(),
            outcome,
            ..Entry::default()
        });
    }

    fn identity(&self, session: &Session) -> Result<Identity, Refusal> {
        let identity = of_session(session, &self.access.policy(), self.access.certificate_time_us());
        identity.map_err(|status| Refusal::SessionEnded(status.message().to_owned()))
    }
}

#[tonic::async_trait]
impl Admission for PolicyAdmission {
    async fn check(&self, session: &Session) -> Result<(), Refusal> {
        let identity = self.identity(session)?;
        if identity.login_us.abs_diff(self.access.now_us()) < YOUNG_US {
            let has_arrived = |policy: &Policy, _| policy.credentials.contains_key(&identity.credential).then_some(());
            // If the session does not arrive in time, the check below refuses it.
            timeout(ARRIVAL_WAIT, self.access.watch(&identity, has_arrived)).await.unwrap_or_default();
        }
        let identity = self.identity(session)?;
        let (policy, now_us) = (self.access.policy(), self.access.now_us());
        let admitted = policy.admit(&identity, now_us);
        let has_role = policy.check_has_role(&identity, now_us);
        if admitted.is_err() || has_role.is_err() {
            let summary = if admitted.is_err() { "the session has ended" } else { "the session has no role" };
            self.record(&identity, None, summary, Outcome::Denied);
        }
        admitted.map_err(|refusal| Refusal::SessionEnded(refused(&identity, refusal).message().to_owned()))?;
        has_role.map_err(|error| Refusal::Forbidden(error.to_string()))
    }

    async fn begin(
        &self,
        evidence: Evidence,
        digest: Digest,
        length: Duration,
        from: IpAddr,
    ) -> Result<Begun, Refusal> {
        let now_us = self.access.now_us();
        let until_us = now_us.saturating_add(to_micros(length));
        let session = NewSession { digest: digest.as_ref(), until_us };
        let describe = |identity: Identity, policy: &Policy| {
            let name = policy.name_of(&identity.subject).unwrap_or_default().to_owned();
            let until_us = policy.credentials.get(&identity.credential).and_then(|it| it.until_us).unwrap_or(until_us);
            let begun = Begun { session: personal_session(&identity, now_us), name, until: until_us / SECOND_US };
            (identity, begun)
        };
        let (claimed, summary) = match &evidence {
            Evidence::Account(account) | Evidence::Code(account, _) => {
                let subject = self.access.policy().resolve(&Subject::Person(account.name.to_lowercase()));
                (Identity { subject: subject.unwrap_or_default(), ..Identity::default() }, "by the identity provider")
            }
            Evidence::Link(linked) => (self.identity(linked)?, "by a personal link"),
        };
        let issued_us = match &evidence {
            Evidence::Code(_, issued_s) => Some(issued_s.saturating_mul(SECOND_US)),
            Evidence::Account(_) | Evidence::Link(_) => None,
        };
        let begun = match evidence {
            Evidence::Account(account) | Evidence::Code(account, _) => {
                let Account { id, name, groups, .. } = account;
                let login = Login { name, account: id, groups, issued_us };
                let random = self.cluster.ports().random.next_u64();
                let log_in =
                    |policy: &mut Policy, now_us| Ok(describe(policy.log_in(&login, session, random, now_us)?, policy));
                self.store(log_in).await
            }
            Evidence::Link(linked) => {
                let linked = self.identity(&linked)?;
                let replace = |policy: &mut Policy, now_us| {
                    // A login link contains a credential, which logging in replaces with a new session. This closure
                    // may be retried, so check whether an earlier attempt has already done that.
                    let replaced = policy.holder_of(session.digest).ok().filter(|it| it.subject == linked.subject);
                    let identity = match replaced {
                        Some(identity) if !policy.credentials.contains_key(&linked.credential) => identity,
                        _ => policy.replace_session(&linked, session, now_us)?,
                    };
                    Ok(describe(identity, policy))
                };
                self.store(replace).await
            }
        };
        match &begun {
            Ok((identity, _)) => self.record(identity, Some(from), summary, Outcome::Done),
            Err(AccessError::Refused(_)) => self.record(&claimed, Some(from), summary, Outcome::Denied),
            Err(_) => self.record(&claimed, Some(from), summary, Outcome::Unknown),
        }
        let (identity, begun) = begun.map_err(refusal_of)?;
        self.access.uses().note(&identity, Some(from), None, now_us);
        Ok(begun)
    }

    async fn api_address(&self) -> Result<ApiAddress, Refusal> {
        let file = self.ca.clone();
        let ca_pem = spawn_blocking(|| std::fs::read(file)).await.unwrap_or_else(|error| Err(error.into()));
        let ca_pem = ca_pem.map_err(|error| Refusal::Unavailable(format!("`tls.ca` cannot be read: {error}")))?;
        let endpoints = self.cluster.meta().nodes.values().map(|node| node.api_address.clone()).collect();
        let ca_pem = kvarter_outbound::plain_pem(&ca_pem);
        Ok(ApiAddress { endpoints, ca_pem: only_certificates(&String::from_utf8_lossy(&ca_pem)) })
    }
}

/// Extracts only the certificates from `pem`, because an operator may keep a private key in the same file.
fn only_certificates(pem: &str) -> String {
    const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
    const END: &str = "-----END CERTIFICATE-----";
    let bodies = pem.split(BEGIN).skip(1).filter_map(|rest| rest.split_once(END));
    bodies.map(|(body, _)| [BEGIN, body, END, "\n"].concat()).collect()
}

fn refusal_of(error: AccessError) -> Refusal {
    match error {
        AccessError::Refused(ChangeError::Invalid { field, problem }) => {
            Refusal::Forbidden(format!("{field}: {problem}"))
        }
        AccessError::Refused(error) => Refusal::Forbidden(error.to_string()),
        AccessError::Meta(_) => Refusal::Unavailable(format!("the cluster cannot store a new session: {error}")),
    }
}
