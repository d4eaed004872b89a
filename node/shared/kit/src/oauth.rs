//! Gets access tokens for mail servers and web APIs, using OAuth's client credentials (RFC 6749, section 4.4).
//!
//! Start at [`OauthClient::token`]. Errors quote no secret and no token.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail};
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderValue, StatusCode};
use kvarter_outbound::{Proxies, read_body};
use rustls::ClientConfig;
use serde_json::Value as Json;
use tokio::sync::Mutex;
use tokio::time::Instant;
use url::{Url, form_urlencoded};

use crate::printable;
use crate::text_file::read_secret;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// A token has a few kilobytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;
/// How much of a provider's reason for a refusal is quoted.
const EXCERPT_BYTES: usize = 300;
/// A token is renewed this long before it expires, so that it does not expire during its use.
const RENEWAL_MARGIN: Duration = Duration::from_secs(300);
/// A provider need not state a token's lifetime. Such a token is kept briefly, so that the pages of one poll share it.
const LIFETIME_DEFAULT: Duration = Duration::from_secs(60);
const LIFETIME_MAX: Duration = Duration::from_hours(24);

pub struct OauthCredentials {
    /// The caller checks that secrets may be sent there.
    pub token_url: Url,
    pub client_id: String,
    pub secret_file: PathBuf,
    /// If it is empty, the request names no scope.
    pub scope: String,
    /// The API that the token is for. RFC 6749 lacks this parameter, but providers such as Auth0 require it.
    pub audience: Option<String>,
    /// Whether the id and the secret are sent by HTTP Basic authentication, instead of in the form.
    pub uses_basic: bool,
}

pub struct OauthClient {
    credentials: OauthCredentials,
    proxies: Proxies,
    client: reqwest::Client,
    /// The last token. Its lock is held during a request, so that concurrent callers share one token.
    kept: Mutex<Option<KeptToken>>,
}

struct KeptToken {
    secret: String,
    renewal_time: Instant,
}

impl OauthClient {
    /// Checks the secret's file, and calls nothing yet.
    pub fn new(credentials: OauthCredentials, tls: ClientConfig) -> anyhow::Result<Self> {
        read_secret(&credentials.secret_file)?;
        let proxies = Proxies::of_process();
        // A redirect could take the secret elsewhere.
        let client = proxies.client_builder(tls).redirect(reqwest::redirect::Policy::none());
        let client = client.timeout(REQUEST_TIMEOUT).build()?;
        Ok(Self { credentials, proxies, client, kept: Mutex::new(None) })
    }

    pub fn secret_file(&self) -> PathBuf {
        self.credentials.secret_file.clone()
    }

    /// Returns the last token, or gets a new one if that is about to expire.
    pub async fn token(&self) -> anyhow::Result<String> {
        let mut kept = self.kept.lock().await;
        if let Some(token) = kept.as_ref().filter(|token| Instant::now() < token.renewal_time) {
            return Ok(token.secret.clone());
        }
        let origin = self.credentials.token_url.origin().ascii_serialization();
        let token = Box::pin(self.request_token()).await.with_context(|| format!("no OAuth token from {origin}"))?;
        Ok(kept.insert(token).secret.clone())
    }

    /// The token as the value of the header `Authorization`.
    pub async fn bearer(&self) -> anyhow::Result<HeaderValue> {
        let token = Box::pin(self.token()).await?;
        let mut value = HeaderValue::from_str(&format!("Bearer {token}")).context("the OAuth token is malformed")?;
        value.set_sensitive(true);
        Ok(value)
    }

    /// Makes the next call get a new token.
    pub async fn forget_token(&self) {
        *self.kept.lock().await = None;
    }

    /// Reads the secret each time, so that it can be replaced without a restart.
    async fn request_token(&self) -> anyhow::Result<KeptToken> {
        let secret = read_secret(&self.credentials.secret_file)?;
        let asked_time = Instant::now();
        let (status, answer) = self.post(&secret).await?;
        match answer["access_token"].as_str() {
            Some(token) if status.is_success() => {
                Ok(KeptToken { secret: token.to_owned(), renewal_time: asked_time + time_of_use(&answer) })
            }
            _ => {
                let details = ["error", "error_description"].into_iter().filter_map(|field| answer[field].as_str());
                let details: Vec<&str> = details.collect();
                let reason = if details.is_empty() { "no token".to_owned() } else { details.join(": ") };
                let reason = printable(&reason.replace(&secret, "SECRET"), EXCERPT_BYTES);
                bail!("it answered {status} ({reason}); check the keys of `oauth`, and whether the secret has expired")
            }
        }
    }

    fn form(&self, secret: &str) -> String {
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.append_pair("grant_type", "client_credentials");
        if !self.credentials.uses_basic {
            form.append_pair("client_id", &self.credentials.client_id);
            form.append_pair("client_secret", secret);
        }
        let scope = &self.credentials.scope;
        if !scope.is_empty() {
            form.append_pair("scope", scope);
        }
        form.extend_pairs(self.credentials.audience.iter().map(|audience| ("audience", audience)));
        form.finish()
    }

    /// An answer that is no JSON, such as a page of a proxy, counts as `null`.
    async fn post(&self, secret: &str) -> anyhow::Result<(StatusCode, Json)> {
        let request = self.client.post(self.credentials.token_url.clone()).header(ACCEPT, "application/json");
        let mut request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(self.form(secret));
        if self.credentials.uses_basic {
            request = request.basic_auth(encoded(&self.credentials.client_id), Some(encoded(secret)));
        }
        let response = self.proxies.send(request).await?;
        let status = response.status();
        let body = read_body(response, ANSWER_BYTES_MAX).await?;
        Ok((status, serde_json::from_slice(&body).unwrap_or(Json::Null)))
    }
}

/// RFC 6749, section 2.3.1, has the id and the secret encoded as in a form before they go into the header.
fn encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

/// Returns how long the token in `answer` is used.
fn time_of_use(answer: &Json) -> Duration {
    // Some providers write the number as a text.
    let stated_s = answer["expires_in"].to_string().trim_matches('"').parse::<f64>().ok();
    let stated = stated_s.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    let lifetime = stated.unwrap_or(LIFETIME_DEFAULT).min(LIFETIME_MAX);
    lifetime - RENEWAL_MARGIN.min(lifetime / 2)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_token_is_used_until_shortly_before_it_expires_however_its_lifetime_is_written() {
        let lifetimes = [json!(3600), json!("3600"), json!(3600.0), json!(60), Json::Null, json!(1e18)];
        let used_s = lifetimes.map(|lifetime| time_of_use(&json!({ "expires_in": lifetime })).as_secs());
        assert_eq!(used_s, [3300, 3300, 3300, 30, 30, 86_100]);
    }
}
