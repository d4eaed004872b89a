//! The nodes to call, and the certificate to use: from options, the environment, a client profile, or `edge.toml`.

use std::convert::Infallible;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::{Client, ClientConfig, Profile, ProfileError, TlsIdentity};
use tokio::time::sleep;

/// Pause between two looks for a renewed certificate.
const RENEWAL_PAUSE: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, PartialEq, Eq, clap::Args)]
pub struct ConnectionArguments {
    /// API address of a node; repeat it for more nodes. Default: the addresses in the profile
    #[arg(long = "endpoint", value_name = "HOST:PORT", env = "KVARTER_ENDPOINT", value_delimiter = ',', global = true)]
    endpoints: Vec<String>,
    /// Client profile: TOML with `endpoints`, `ca`, and `token` or `certificate` and `key`
    #[arg(long, value_name = "FILE", env = "KVARTER_PROFILE", default_value = Profile::DEFAULT_FILE, global = true)]
    profile: PathBuf,
    // Takes the place of the profile.
    #[arg(skip)]
    token: Option<Box<TokenIdentity>>,
}

/// A token that is in no file, and the nodes that it is shown to.
#[derive(Clone, PartialEq, Eq)]
struct TokenIdentity {
    secret: String,
    ca: PathBuf,
    server_name: Option<String>,
}

impl fmt::Debug for TokenIdentity {
    /// Leaves the secret out.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TokenIdentity").field("ca", &self.ca).finish_non_exhaustive()
    }
}

impl ConnectionArguments {
    pub fn of_profile(file: PathBuf) -> Self {
        Self { endpoints: Vec::new(), profile: file, token: None }
    }

    /// `ca` and `server_name` are as in a profile.
    pub fn of_token(endpoints: Vec<String>, ca: PathBuf, server_name: Option<String>, token: String) -> Self {
        let token = Some(Box::new(TokenIdentity { secret: token, ca, server_name }));
        Self { endpoints, profile: PathBuf::new(), token }
    }

    /// The same, also after the working directory has changed.
    pub fn with_absolute_profile(self) -> std::io::Result<Self> {
        Ok(Self { profile: std::path::absolute(&self.profile)?, ..self })
    }

    /// Reads the files, and uses no network.
    pub fn config(&self) -> anyhow::Result<ClientConfig> {
        let Some(token) = &self.token else {
            return Ok(Profile::load(&self.profile)?.at(&self.endpoints).client_config()?);
        };
        let ca_pem = std::fs::read(&token.ca).with_context(|| format!("{} cannot be read", token.ca.display()))?;
        let domain = token.server_name.clone().unwrap_or_default();
        let tls = TlsIdentity { domain, ..TlsIdentity::with_token(ca_pem, &token.secret) };
        Ok(ClientConfig::new(self.endpoints.clone(), tls))
    }

    pub async fn connect(&self) -> anyhow::Result<Client> {
        if self.token.is_none() {
            let connected = Profile::load(&self.profile)?.at(&self.endpoints).connect().await;
            return connected.map_err(|error| self.with_advice(error));
        }
        let config = self.config()?;
        Client::connect(config).await.with_context(|| format!("no connection to {}", self.endpoints.join(", ")))
    }

    /// Suggests `kvarter dev` only to a caller of the development cluster.
    fn with_advice(&self, error: ProfileError) -> anyhow::Error {
        let is_default = self.endpoints.is_empty() && self.profile.ends_with(Profile::DEFAULT_FILE);
        let needs_dev = is_default && matches!(error, ProfileError::Unanswered { .. });
        let error = anyhow::Error::from(error);
        if needs_dev { error.context("start `kvarter dev` in this directory, or choose a --profile") } else { error }
    }

    /// Connects a client whose streams wait for up to `outage_max` while no node can be reached.
    pub async fn connect_for_outages(&self, outage_max: Duration) -> anyhow::Result<Client> {
        let config = self.connect().await?.config().clone();
        Ok(Client::connect(ClientConfig { resume_deadline: outage_max, ..config }).await?)
    }

    /// Lets `client` use certificates and tokens that are renewed while a command runs.
    pub async fn follow_certificate(&self, client: &Client) -> Infallible {
        let mut used = client.config().tls.clone();
        loop {
            sleep(RENEWAL_PAUSE).await;
            // Certificate and key may be of different age for a moment; that identity is refused, and looked at again.
            if let Some(renewed) = self.renewed(&used)
                && client.renew(renewed.clone()).is_ok()
            {
                used = renewed;
            }
        }
    }

    /// The identity in the files, if it is no longer the one that is `used`.
    fn renewed(&self, used: &TlsIdentity) -> Option<TlsIdentity> {
        let tls = self.config().ok()?.tls;
        let is_same =
            tls.certificate_pem == used.certificate_pem && tls.key_pem == used.key_pem && tls.ca_pem == used.ca_pem;
        (!is_same).then_some(tls)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renewed_certificate_is_noticed_once() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).unwrap();
        write("client.toml", "endpoints = ['a:1']\nca = 'ca'\ncertificate = 'certificate'\nkey = 'key'\n");
        ["ca", "certificate", "key"].iter().for_each(|name| write(name, "old"));
        let profile = dir.path().join("client.toml");
        let used = Profile::load(&profile).unwrap().client_config().unwrap().tls;
        let connection = ConnectionArguments::of_profile(profile);
        assert!(connection.renewed(&used).is_none());
        for name in ["certificate", "ca"] {
            write(name, "new");
            let renewed = connection.renewed(&used).expect(name);
            assert!(connection.renewed(&renewed).is_none());
            write(name, "old");
        }
        std::fs::remove_file(dir.path().join("key")).unwrap();
        write("ca", "new");
        assert!(connection.renewed(&used).is_none(), "it is not complete yet");
    }

    #[test]
    fn only_the_default_profile_suggests_a_development_cluster() {
        let suggests = |profile: &str, endpoints: Vec<String>| {
            let source = kvarter_api::ConnectError::NoEndpoints;
            let connection = ConnectionArguments { endpoints, profile: profile.into(), token: None };
            let error = connection.with_advice(ProfileError::Unanswered { endpoints: String::new(), source });
            assert!(error.is::<ProfileError>());
            format!("{error:#}").contains("kvarter dev")
        };
        assert!(suggests(Profile::DEFAULT_FILE, Vec::new()));
        assert!(!suggests(Profile::DEFAULT_FILE, vec!["kv1:7400".to_owned()]));
        assert!(!suggests("city/client.toml", Vec::new()));
    }

    #[test]
    fn a_token_needs_no_profile_and_is_never_shown() {
        let dir = tempfile::tempdir().unwrap();
        let ca = dir.path().join("ca.pem");
        std::fs::write(&ca, "authority").unwrap();
        let server_name = Some("kvarter".to_owned());
        let connection = ConnectionArguments::of_token(vec!["a:1".to_owned()], ca, server_name, "s3cret".to_owned());
        let ClientConfig { endpoints, tls, .. } = connection.config().unwrap();
        assert_eq!(endpoints, ["a:1"]);
        assert_eq!(tls.ca_pem, b"authority");
        assert_eq!(tls.key_pem, b"s3cret");
        assert_eq!(tls.domain, "kvarter");
        assert!(!format!("{connection:?}").contains("s3cret"));
    }
}
