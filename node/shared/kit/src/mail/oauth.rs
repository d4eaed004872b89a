//! The settings with which mail gets a token to log in by XOAUTH2. The defaults are those of Microsoft 365.

use std::path::PathBuf;

use anyhow::{bail, ensure};
use kvarter_outbound::is_safe_address;
use rustls::ClientConfig;
use serde::Deserialize;
use url::Url;

use crate::oauth::{OauthClient, OauthCredentials};

const MICROSOFT_SCOPE: &str = "https://outlook.office365.com/.default";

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

impl OauthSettings {
    pub(super) fn client(self, tls: ClientConfig) -> anyhow::Result<OauthClient> {
        let credentials = OauthCredentials {
            token_url: self.token_url()?,
            client_id: self.client_id,
            secret_file: self.client_secret_file,
            scope: self.scope.unwrap_or_else(|| MICROSOFT_SCOPE.to_owned()),
            audience: None,
            uses_basic: false,
        };
        OauthClient::new(credentials, tls)
    }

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
