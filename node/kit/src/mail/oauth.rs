//! Gets the access token with which mail logs in by XOAUTH2, using OAuth's client credentials (RFC 6749, section 4.4).
//!
//! Start at [`OauthClient::token`]. The defaults are those of Microsoft 365. Errors quote no secret and no token.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use http::StatusCode;
use http::header::{ACCEPT, CONTENT_TYPE};
use kvarter_outbound::{Proxies, is_safe_address, read_body};
use rustls::ClientConfig;
use serde::Deserialize;
use serde_json::Value as Json;
use tokio::sync::Mutex;
use tokio::time::Instant;
use url::{Url, form_urlencoded};

use crate::printable;
use crate::text_file::read_secret;

const MICROSOFT_SCOPE: &str = "https://outlook.office365.com/.default";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// A token has a few kilobytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;
/// How much of a provider's reason for a refusal is quoted.
const EXCERPT_BYTES: usize = 300;
/// A token is renewed this long before it expires, so that it does not expire during a login.
const RENEWAL_MARGIN: Duration = Duration::from_secs(300);

/// `[mail_server.oauth]` in the configuration.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OauthSettings {
    /// The id or the domain of a tenant of Microsoft Entra ID, from which the token endpoint follows.
    tenant: Option<String>,
    token_url: Option<String>,
    client_id: String,
    client_secret_file: PathBuf,
    /// If it is empty, the request names no scope.
    scope: Option<String>,
}

pub(super) struct OauthClient {
    settings: OauthSettings,
    url: Url,
    proxies: Proxies,
    client: reqwest::Client,
    /// The last token. Its lock is held during a request, so that concurrent mails share one token.
    kept: Mutex<Option<KeptToken>>,
}

struct KeptToken {
    secret: String,
    renewal_time: Instant,
}

impl OauthSettings {
    fn token_url(&self) -> anyhow::Result<Url> {
        let text = match (&self.tenant, &self.token_url) {
            (Some(tenant), None) => {
                let is_name = |sign: char| sign.is_ascii_alphanumeric() || matches!(sign, '-' | '.');
                let is_valid = !tenant.is_empty() && tenant.chars().all(is_name);
                ensure!(is_valid, "`oauth.tenant` must be the id or the domain of the tenant");
                format!("https://login.microsoftonline.com/{tenant}/oauth2/v2.0/token")
            }
            (None, Some(url)) => url.clone(),
            _ => bail!("`oauth` needs either `tenant` for Microsoft 365, or `token_url` for another provider"),
        };
        ensure!(is_safe_address(&text), "`oauth.token_url` must begin with https://");
        Ok(Url::parse(&text)?)
    }
}

impl OauthClient {
    /// Checks the settings and the secret's file, and calls nothing yet.
    pub(super) fn new(settings: OauthSettings, tls: ClientConfig) -> anyhow::Result<Self> {
        let url = settings.token_url()?;
        read_secret(&settings.client_secret_file)?;
        let proxies = Proxies::of_process();
        // A redirect could take the secret elsewhere.
        let client = proxies.client_builder(tls).redirect(reqwest::redirect::Policy::none());
        let client = client.timeout(REQUEST_TIMEOUT).build()?;
        Ok(Self { settings, url, proxies, client, kept: Mutex::new(None) })
    }

    pub(super) fn secret_file(&self) -> PathBuf {
        self.settings.client_secret_file.clone()
    }

    /// Returns the last token, or gets a new one if that is about to expire.
    pub(super) async fn token(&self) -> anyhow::Result<String> {
        let mut kept = self.kept.lock().await;
        if let Some(token) = kept.as_ref().filter(|token| Instant::now() < token.renewal_time) {
            return Ok(token.secret.clone());
        }
        let origin = self.url.origin().ascii_serialization();
        let token = Box::pin(self.request_token()).await.with_context(|| format!("no OAuth token from {origin}"))?;
        Ok(kept.insert(token).secret.clone())
    }

    /// Makes the next login get a new token.
    pub(super) async fn forget_token(&self) {
        *self.kept.lock().await = None;
    }

    /// Reads the secret each time, so that it can be replaced without a restart.
    async fn request_token(&self) -> anyhow::Result<KeptToken> {
        let secret = read_secret(&self.settings.client_secret_file)?;
        let asked_time = Instant::now();
        let (status, answer) = self.post(self.form(&secret)).await?;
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
        form.append_pair("client_id", &self.settings.client_id);
        form.append_pair("client_secret", secret);
        let scope = self.settings.scope.as_deref().unwrap_or(MICROSOFT_SCOPE);
        if !scope.is_empty() {
            form.append_pair("scope", scope);
        }
        form.finish()
    }

    /// An answer that is no JSON, such as a page of a proxy, counts as `null`.
    async fn post(&self, form: String) -> anyhow::Result<(StatusCode, Json)> {
        let request = self.client.post(self.url.clone()).header(ACCEPT, "application/json");
        let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(form);
        let response = self.proxies.send(request).await?;
        let status = response.status();
        let body = read_body(response, ANSWER_BYTES_MAX).await?;
        Ok((status, serde_json::from_slice(&body).unwrap_or(Json::Null)))
    }
}

/// How long the token in `answer` is used. One whose lifetime is not given is used only once.
fn time_of_use(answer: &Json) -> Duration {
    // Some providers write the number as a text.
    let lifetime_s = answer["expires_in"].to_string().trim_matches('"').parse::<u32>().unwrap_or(0);
    let lifetime = Duration::from_secs(u64::from(lifetime_s));
    lifetime - RENEWAL_MARGIN.min(lifetime / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_gives_the_token_endpoint_of_microsoft() {
        let url = |tenant: &str| {
            let settings = format!("tenant = '{tenant}'\nclient_id = 'c'\nclient_secret_file = 'f'");
            toml::from_str::<OauthSettings>(&settings).unwrap().token_url().ok().map(String::from)
        };
        assert_eq!(url("town.example").unwrap(), "https://login.microsoftonline.com/town.example/oauth2/v2.0/token");
        assert_eq!(url("https://town.example"), None);
    }
}
