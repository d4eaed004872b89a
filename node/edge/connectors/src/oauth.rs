//! The options with which polls and publishers get tokens for OAuth's client credentials.

use std::path::{Path, PathBuf};

use kvarter_kit::oauth::{OauthClient, OauthCredentials};
use kvarter_kit::tls;
use kvarter_outbound::is_safe_address;
use url::Url;

use crate::key_error::require;

#[derive(Debug, clap::Args)]
pub struct OauthArguments {
    /// Address at which OAuth's client credentials are exchanged for a token
    #[arg(long, value_name = "URL", requires_all = ["oauth_client_id", "oauth_secret_file"])]
    oauth_token_url: Option<String>,
    /// The client's id for OAuth
    #[arg(long, value_name = "ID", requires = "oauth_token_url")]
    oauth_client_id: Option<String>,
    /// File with the client's secret for OAuth
    #[arg(long, value_name = "FILE", requires = "oauth_token_url")]
    oauth_secret_file: Option<PathBuf>,
    /// The scope to ask for
    #[arg(long, value_name = "SCOPE", requires = "oauth_token_url")]
    oauth_scope: Option<String>,
    /// The audience to ask for, which providers such as Auth0 require
    #[arg(long, value_name = "AUDIENCE", requires = "oauth_token_url")]
    oauth_audience: Option<String>,
    /// Send the client's id and secret by HTTP Basic authentication, instead of in the form
    #[arg(long, requires = "oauth_token_url")]
    oauth_basic: bool,
}

impl OauthArguments {
    /// Checks the options, and calls nothing yet. `ca` is the file of the option `--ca`.
    pub fn client(&self, ca: Option<&Path>) -> anyhow::Result<Option<OauthClient>> {
        let settings = (&self.oauth_token_url, &self.oauth_client_id, &self.oauth_secret_file);
        let (Some(token_url), Some(client_id), Some(secret_file)) = settings else { return Ok(None) };
        require(is_safe_address(token_url), "oauth_token_url", "--oauth-token-url must begin with https://")?;
        let credentials = OauthCredentials {
            token_url: Url::parse(token_url)?,
            client_id: client_id.clone(),
            secret_file: secret_file.clone(),
            scope: self.oauth_scope.clone().unwrap_or_default(),
            audience: self.oauth_audience.clone(),
            uses_basic: self.oauth_basic,
        };
        OauthClient::new(credentials, tls::trust(ca, "--ca")?.tls()).map(Some)
    }

    pub fn secret_file(&self) -> Option<PathBuf> {
        self.oauth_secret_file.clone()
    }
}
