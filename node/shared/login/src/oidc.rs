//! The client of an OpenID Connect provider: discovery, and the code flow with PKCE.
//!
//! Start at [`Provider::login_address`] and [`Provider::account`]. `keys` checks signatures, `sources` decides which
//! tokens and answers count, `claims` reads a person from them, and `person` takes these steps. The provider is called only
//! during a login, so sessions outlast its failures.

mod claims;
mod keys;
mod person;
mod settings_check;
mod sources;
pub mod test_harness;
#[cfg(test)]
mod tests;

use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::StatusCode;
use http::header::{ACCEPT, CONTENT_TYPE};
use kvarter_outbound::{BodyError, Proxies, Trust, decode_file, is_safe_address, read_body};
use reqwest::{RequestBuilder, redirect};
use ring::digest::{SHA256, digest};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use url::{Url, form_urlencoded};

#[cfg(fuzzing)]
pub use self::claims::fuzz;
use self::keys::Keys;
use self::settings_check::KnownFault;
pub use self::settings_check::SettingsCheck;
use self::sources::Tokens;
use crate::{Account, Refusal};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Key sets and tokens have some kilobytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;
/// A key that the provider has withdrawn counts for at most this long, unless the provider does not answer.
const KEYS_AGE_MAX_S: i64 = 3600;
/// Minimum time between two fetches of the keys for tokens with an unknown key.
const UNKNOWN_KEY_PAUSE_S: i64 = 60;
/// Anybody can begin a login. A provider that has failed is not asked again for this long.
const FAILURE_PAUSE_S: i64 = 15;

/// The section `[oidc]` of a node's settings, which explain each field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OidcConfig {
    /// Empty: there is no provider.
    pub issuer: String,
    pub client_id: String,
    /// Empty: a public client.
    pub client_secret_file: PathBuf,
    /// Empty: the system's authorities.
    pub ca: PathBuf,
    pub scopes: String,
    pub name_claim: String,
    pub account_claim: String,
    /// Empty: not read.
    pub groups_claim: String,
    /// Empty: not read.
    pub roles_claim: String,
    pub session_hours: u64,
}

/// Whether secrets may be sent to an `endpoint` that the provider publishes. A provider with HTTPS must use it everywhere.
fn is_safe_endpoint(issuer: &str, endpoint: &str) -> bool {
    is_safe_address(endpoint) && (!issuer.starts_with("https:") || endpoint.starts_with("https:"))
}

/// Why the provider cannot be used.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ProviderError {
    #[error("`oidc.{key}` cannot be used: {reason}")]
    Setting { key: &'static str, reason: String },
    #[error("the identity provider does not answer at {address}: {reason}")]
    Unanswered { address: String, reason: String },
    #[error("the identity provider's answer from {address} cannot be used: {reason}")]
    Answer { address: String, reason: String },
    /// `code` is the field `error` of the answer, or empty. `reason` has the status, the code and its description.
    #[error("the identity provider's answer from {address} cannot be used: {reason}")]
    Status { address: String, status: StatusCode, code: String, reason: String },
    #[error(
        "the identity provider does not accept this client ({reason}): check `oidc.client_id`, and the secret in \
         `oidc.client_secret_file`"
    )]
    Client { reason: String },
}

impl ProviderError {
    /// Describes an answer whose `status` is not a success.
    fn of_status(address: &str, status: StatusCode, body: &[u8]) -> Self {
        let answer: Value = serde_json::from_slice(body).unwrap_or_default();
        let code = answer["error"].as_str().unwrap_or_default().to_owned();
        let details = ["error", "error_description"].into_iter().filter_map(|field| answer[field].as_str());
        let details: String = details.flat_map(|detail| [": ", detail]).collect();
        Self::Status { address: address.to_owned(), status, code, reason: format!("HTTP {status}{details}") }
    }

    /// Recognises the answer with which the token endpoint refuses the client's id or secret (RFC 6749, section 5.2).
    fn at_token_endpoint(self) -> Self {
        let is_about_client = |status: StatusCode, code: &str| {
            status == StatusCode::UNAUTHORIZED || matches!(code, "invalid_client" | "unauthorized_client")
        };
        match self {
            Self::Status { status, code, reason, .. } if is_about_client(status, &code) => Self::Client { reason },
            other => other,
        }
    }
}

/// The values of one login. They follow from a secret, and none of them reveals another.
pub struct Attempt {
    pub state: String,
    nonce: String,
    verifier: String,
    redirect_uri: String,
}

impl Attempt {
    pub fn new(secret: &str, redirect_uri: String) -> Self {
        let derived = |purpose: &str| hashed(&format!("{purpose}:{secret}"));
        Self { state: derived("state"), nonce: derived("nonce"), verifier: derived("verifier"), redirect_uri }
    }
}

pub(crate) fn hashed(text: &str) -> String {
    URL_SAFE_NO_PAD.encode(digest(&SHA256, text.as_bytes()))
}

/// The discovery document.
#[derive(Deserialize)]
struct Metadata {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
    userinfo_endpoint: Option<String>,
    /// An extension of AD FS.
    access_token_issuer: Option<String>,
    #[serde(default)]
    token_endpoint_auth_methods_supported: Vec<String>,
}

struct Discovered {
    metadata: Metadata,
    keys: Keys,
    fetched_s: i64,
}

#[derive(Default)]
struct Cache {
    discovered: Option<Arc<Discovered>>,
    /// The last fetch, if it has failed, and its time.
    failure: Option<(ProviderError, i64)>,
    unknown_key_s: Option<i64>,
}

pub struct Provider {
    config: OidcConfig,
    client: reqwest::Client,
    /// Locked during a fetch, so that logins share it.
    cache: Mutex<Cache>,
    known_fault: KnownFault,
}

impl Provider {
    /// Reads `config.ca`, and calls nothing yet.
    pub fn new(config: OidcConfig) -> Result<Self, ProviderError> {
        let unusable = |error: &dyn Error| ProviderError::Setting { key: "ca", reason: causes(error) };
        let mut trust = Trust::system("`oidc.ca` of a node, or --oidc-ca of a portal");
        if !config.ca.as_os_str().is_empty() {
            let pem = std::fs::read(&config.ca).map_err(|error| unusable(&error))?;
            trust = trust.without_system().adding(&pem).map_err(|error| unusable(&error))?;
        }
        let client = Proxies::of_process().client_builder(trust.tls()).timeout(REQUEST_TIMEOUT);
        // A redirect could take the client's secret elsewhere.
        let client = client.redirect(redirect::Policy::none()).build().map_err(|error| unusable(&error))?;
        Ok(Self { config, client, cache: Mutex::default(), known_fault: KnownFault::default() })
    }

    pub fn session_length(&self) -> Duration {
        Duration::from_secs(self.config.session_hours * 3600)
    }

    /// Where the person logs in. With `asks_again`, the provider does not rely on a session of its own.
    pub async fn login_address(&self, attempt: &Attempt, asks_again: bool, now_s: i64) -> Result<Url, Refusal> {
        let discovered = self.discovered(None, now_s).await?;
        let mut address = Url::parse(&discovered.metadata.authorization_endpoint).expect("discovery has checked it");
        address.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &self.config.client_id),
            ("redirect_uri", &attempt.redirect_uri),
            ("scope", &self.config.scopes),
            ("state", &attempt.state),
            ("nonce", &attempt.nonce),
            ("code_challenge", &hashed(&attempt.verifier)),
            ("code_challenge_method", "S256"),
        ]);
        if asks_again {
            address.query_pairs_mut().append_pair("prompt", "login");
        }
        Ok(address)
    }

    /// The person for whom the provider has issued `code`.
    pub async fn account(&self, code: &str, attempt: &Attempt, now_s: i64) -> Result<Account, Refusal> {
        let discovered = self.discovered(None, now_s).await?;
        let tokens = self.redeem(code, attempt, &discovered.metadata).await;
        let tokens = tokens.inspect_err(|error| tracing::warn!(%error, "a login has failed"))?;
        let discovered = self.discovered(Some(&tokens.id_token), now_s).await?;
        let account = self.person(&tokens, &attempt.nonce, &discovered, now_s).await;
        account.inspect_err(|error| tracing::warn!(%error, "a login has failed"))
    }

    async fn redeem(&self, code: &str, attempt: &Attempt, metadata: &Metadata) -> Result<Tokens, ProviderError> {
        let client_id = self.config.client_id.as_str();
        let secret = read_client_secret(self.config.client_secret_file.clone()).await?;
        let mut request = self.client.post(&metadata.token_endpoint);
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &attempt.redirect_uri),
            ("code_verifier", &attempt.verifier),
        ];
        let methods = &metadata.token_endpoint_auth_methods_supported;
        // Providers disagree about how a secret is encoded in the header, so the form is preferred.
        let takes_form = methods.iter().any(|method| method == "client_secret_post");
        let encoded = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        match &secret {
            Some(secret) if !takes_form => request = request.basic_auth(encoded(client_id), Some(encoded(secret))),
            Some(secret) => form.extend([("client_id", client_id), ("client_secret", secret)]),
            None => form.push(("client_id", client_id)),
        }
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(body);
        fetch(request, &metadata.token_endpoint).await.map_err(ProviderError::at_token_endpoint)
    }

    /// What the provider publishes. It is fetched again when it is old, or lacks the key of `token`.
    async fn discovered(&self, token: Option<&str>, now_s: i64) -> Result<Arc<Discovered>, ProviderError> {
        let is_within = |time_s: i64, span_s: i64| (time_s - span_s..time_s + span_s).contains(&now_s);
        let mut cache = self.cache.lock().await;
        let known = cache.discovered.clone();
        if let Some(known) = known.clone().filter(|known| is_within(known.fetched_s, KEYS_AGE_MAX_S)) {
            let lacks_key = token.is_some_and(|token| known.keys.lack_key_of(token));
            if !lacks_key || cache.unknown_key_s.is_some_and(|time_s| is_within(time_s, UNKNOWN_KEY_PAUSE_S)) {
                return Ok(known);
            }
            cache.unknown_key_s = Some(now_s);
        }
        if let Some((error, _)) = cache.failure.as_ref().filter(|(_, time_s)| is_within(*time_s, FAILURE_PAUSE_S)) {
            return known.ok_or_else(|| error.clone());
        }
        match self.discover(now_s).await {
            Ok(discovered) => {
                cache.failure = None;
                *self.known_fault.lock() = None;
                Ok(Arc::clone(cache.discovered.insert(Arc::new(discovered))))
            }
            Err(error) => {
                tracing::warn!(%error, "the identity provider's addresses and keys cannot be fetched");
                cache.failure = Some((error.clone(), now_s));
                // With keys from an earlier discovery, people can still log in.
                if known.is_none() && matches!(error, ProviderError::Setting { .. }) {
                    *self.known_fault.lock() = Some(error.clone());
                }
                known.ok_or(error)
            }
        }
    }

    async fn discover(&self, now_s: i64) -> Result<Discovered, ProviderError> {
        let address = format!("{}/.well-known/openid-configuration", self.config.issuer.trim_end_matches('/'));
        let metadata: Metadata = fetch(self.client.get(&address), &address).await?;
        if metadata.issuer != self.config.issuer {
            let reason = format!("the provider calls itself `{}`", metadata.issuer);
            return Err(ProviderError::Setting { key: "issuer", reason });
        }
        let endpoints = [&metadata.authorization_endpoint, &metadata.token_endpoint, &metadata.jwks_uri];
        if let Some(endpoint) = endpoints.into_iter().find(|endpoint| !is_safe_endpoint(&self.config.issuer, endpoint))
        {
            return Err(ProviderError::Answer { address, reason: format!("`{endpoint}` is no HTTPS address") });
        }
        let keys = Keys::read(&fetch(self.client.get(&metadata.jwks_uri), &metadata.jwks_uri).await?);
        if keys.is_empty() {
            let reason = "it has no RSA or P-256 key for signatures".to_owned();
            return Err(ProviderError::Answer { address: metadata.jwks_uri, reason });
        }
        Ok(Discovered { metadata, keys, fetched_s: now_s })
    }
}

impl From<ProviderError> for Refusal {
    fn from(error: ProviderError) -> Self {
        match error {
            ProviderError::Setting { .. } | ProviderError::Client { .. } => Self::Misconfigured(error.to_string()),
            ProviderError::Unanswered { .. } | ProviderError::Answer { .. } | ProviderError::Status { .. } => {
                Self::Unavailable(error.to_string())
            }
        }
    }
}

/// The secret is read for each login, so that a new one needs no restart. A public client has an empty `file`.
async fn read_client_secret(file: PathBuf) -> Result<Option<String>, ProviderError> {
    if file.as_os_str().is_empty() {
        return Ok(None);
    }
    let secret = spawn_blocking(|| std::fs::read(file)).await.unwrap_or_else(|error| Err(error.into()));
    let unusable = |error| ProviderError::Setting { key: "client_secret_file", reason: causes(&error) };
    Ok(Some(secret.and_then(decode_file).map_err(unusable)?.trim().to_owned()))
}

async fn fetch<T: DeserializeOwned>(request: RequestBuilder, address: &str) -> Result<T, ProviderError> {
    let body = fetch_bytes(request, address).await?;
    let malformed =
        |error: serde_json::Error| ProviderError::Answer { address: address.to_owned(), reason: error.to_string() };
    serde_json::from_slice(&body).map_err(malformed)
}

async fn fetch_bytes(request: RequestBuilder, address: &str) -> Result<Vec<u8>, ProviderError> {
    let unusable = |reason: String| ProviderError::Answer { address: address.to_owned(), reason };
    let unanswered = |reason: String| ProviderError::Unanswered { address: address.to_owned(), reason };
    let sent = Proxies::of_process().send(request.header(ACCEPT, "application/json")).await;
    let response = sent.map_err(|error| unanswered(error.to_string()))?;
    let status = response.status();
    let body = read_body(response, ANSWER_BYTES_MAX).await.map_err(|error| match error {
        BodyError::TooLong { bytes_max } => unusable(format!("it has more than {bytes_max} bytes")),
        BodyError::Interrupted(cause) => unanswered(causes(&cause)),
    })?;
    if !status.is_success() {
        return Err(ProviderError::of_status(address, status, &body));
    }
    Ok(body)
}

fn causes(error: &dyn Error) -> String {
    error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {}", causes(source)))
}
