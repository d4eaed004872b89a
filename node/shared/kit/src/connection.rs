//! The nodes to call, and the certificate to use: from options, the environment, a client profile, or `edge.toml`.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::{Client, ClientConfig, Profile, ProfileError, TlsIdentity};
use tokio::sync::watch;
use tokio::time::sleep;

/// Pause between two checks for a renewed certificate, and for new nodes.
const RENEWAL_PAUSE: Duration = Duration::from_secs(10);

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
    #[arg(skip)]
    members: LearnedMembers,
}

/// The nodes that a running client has found, shared by all clones. A part that starts much later than its edge needs
/// them if the configured nodes were replaced meanwhile.
#[derive(Clone, Debug, Default)]
struct LearnedMembers(watch::Sender<Vec<String>>);

impl LearnedMembers {
    fn added_to(&self, configured: &[String]) -> Vec<String> {
        let learned = self.0.borrow();
        configured.iter().chain(learned.iter().filter(|address| !configured.contains(address))).cloned().collect()
    }
}

impl PartialEq for LearnedMembers {
    /// They are no setting: a part whose settings differ is restarted.
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for LearnedMembers {}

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
        Self { endpoints: Vec::new(), profile: file, token: None, members: LearnedMembers::default() }
    }

    /// `ca` and `server_name` are as in a profile.
    pub fn of_token(endpoints: Vec<String>, ca: PathBuf, server_name: Option<String>, token: String) -> Self {
        let token = Some(Box::new(TokenIdentity { secret: token, ca, server_name }));
        Self { endpoints, profile: PathBuf::new(), token, members: LearnedMembers::default() }
    }

    /// The same, also after the working directory has changed.
    pub fn with_absolute_profile(self) -> std::io::Result<Self> {
        Ok(Self { profile: std::path::absolute(&self.profile)?, ..self })
    }

    /// Reads the files, and uses no network.
    pub fn config(&self) -> anyhow::Result<ClientConfig> {
        let Some(token) = &self.token else {
            return Ok(self.load_profile()?.client_config()?);
        };
        let ca_pem = crate::tls::read_pem(&token.ca)?;
        let domain = token.server_name.clone().unwrap_or_default();
        let tls = TlsIdentity { domain, ..TlsIdentity::with_token(ca_pem, &token.secret) };
        Ok(ClientConfig::new(self.members.added_to(&self.endpoints), tls))
    }

    fn load_profile(&self) -> Result<Profile, ProfileError> {
        let profile = Profile::load(&self.profile)?.at(&self.endpoints);
        Ok(Profile { endpoints: self.members.added_to(&profile.endpoints), ..profile })
    }

    /// `None` with a token that is in no file.
    pub fn profile_file(&self) -> Option<&Path> {
        self.token.is_none().then_some(&self.profile)
    }

    /// Warns that the profile's certificate has expired or is not valid yet. A node that refuses it may only close the
    /// connection.
    pub fn certificate_fault(&self) -> Option<String> {
        let file = Profile::load(self.profile_file()?).ok()?.certificate?;
        let now = crate::time::now();
        let pem = crate::tls::read_pem(&file).ok()?;
        let (_, valid) = crate::tls::with_validity(&pem).find(|(_, valid)| !valid.contains(&now))?;
        let (fault, option) = if now < *valid.start() {
            (format!("is not valid before {}", valid.start()), " --renew")
        } else {
            (format!("expired at {}", valid.end()), "")
        };
        Some(format!(
            "the certificate {} {fault}\n  if this machine's clock ({now:.0}) is right, run `kvarter certs DIR{option}`, \
             and copy the new files",
            file.display()
        ))
    }

    pub async fn connect(&self) -> anyhow::Result<Client> {
        if let Some(fault) = self.certificate_fault() {
            // An entry of the log is one line.
            format!("warning: {fault}").lines().for_each(crate::log);
        }
        if self.token.is_none() {
            let connected = self.load_profile()?.connect().await;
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

    /// Lets `client` use certificates and tokens that are renewed while a command runs, and later clients use the nodes
    /// that it finds.
    pub async fn follow_certificate(&self, client: &Client) -> ! {
        let mut used = client.config().tls.clone();
        loop {
            sleep(RENEWAL_PAUSE).await;
            let members = client.members();
            if !members.is_empty() {
                self.members.0.send_replace(members);
            }
            // Certificate and key may be of different age for a moment; that identity is refused, and read again.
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
    fn learned_nodes_reach_all_clones_and_change_no_setting() {
        let ca = tempfile::NamedTempFile::new().unwrap();
        let read = || ConnectionArguments::of_token(vec!["a:1".to_owned()], ca.path().into(), None, "t".to_owned());
        let of_supervisor = read();
        let of_part = of_supervisor.clone();
        of_supervisor.members.0.send_replace(vec!["b:1".to_owned(), "a:1".to_owned()]);
        assert_eq!(of_part.config().unwrap().endpoints, ["a:1", "b:1"]);
        assert_eq!(of_part, read());
    }

    #[test]
    fn only_the_default_profile_suggests_a_development_cluster() {
        let suggests = |profile: &str, endpoints: Vec<String>| {
            let source = kvarter_api::ConnectError::NoEndpoints;
            let connection = ConnectionArguments {
                endpoints,
                profile: profile.into(),
                token: None,
                members: LearnedMembers::default(),
            };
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
