//! How to reach a cluster, and with which certificate or token: a small TOML file. `kvarter dev`, `kvarter certs` and
//! `kvarter client add` write them.
use std::error::Error;
use std::path::{Path, PathBuf};
use std::{fs, io};

use kvarter_conventions::plain_pem;
use kvarter_conventions::text::decode_file;
use serde::{Deserialize, Serialize};

use crate::{Client, ClientConfig, ConnectError, TlsIdentity};

/// The keys of the file. Relative paths start at the file's directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// `host:port` of some nodes' public API.
    pub endpoints: Vec<String>,
    /// Certificate of the authority that signed the nodes' certificates, PEM.
    pub ca: PathBuf,
    /// The client's own certificate, PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<PathBuf>,
    /// Private key of the certificate, PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
    /// A file with the client's token, instead of certificate and key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<PathBuf>,
    /// The name in the nodes' certificates, if these lack the hosts of `endpoints`.
    #[serde(default, alias = "domain", skip_serializing_if = "Option::is_none")]
    pub server_name: Option<String>,
}

/// Why a profile cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProfileError {
    #[error(
        "there is no client profile {}: start `kvarter dev` in this directory, or choose a profile with --profile or \
         KVARTER_PROFILE",
        file.display()
    )]
    Missing { file: PathBuf },
    #[error("{} cannot be read", file.display())]
    Unreadable { file: PathBuf, source: io::Error },
    #[error("{} is not a client profile", file.display())]
    Malformed { file: PathBuf, source: toml::de::Error },
    #[error("{endpoints}: untrusted certificate: {}", remedy_for_distrust(source))]
    Untrusted { endpoints: String, source: ConnectError },
    #[error("cannot use {certificate} or its key: it must be X.509 v3", certificate = certificate.display())]
    Identity { certificate: PathBuf, source: ConnectError },
    #[error("a client profile needs either `token`, or `certificate` and `key`")]
    Ambiguous,
    #[error("{} holds no token: make a new one with `kvarter client rotate`", file.display())]
    Token { file: PathBuf },
    #[error("you are logged out, since there is no {}: log in again with `kvarter login`", file.display())]
    LoggedOut { file: PathBuf },
    #[error("no node answers at {endpoints}: is the cluster running?")]
    Unanswered { endpoints: String, source: ConnectError },
}

impl ProfileError {
    /// Whether a certificate was refused because it has expired or is not valid yet.
    pub fn is_about_dates(&self) -> bool {
        !crate::error::clock_advice(self).is_empty()
    }
}

impl Profile {
    /// The profile of the development cluster, relative to the directory in which it was started.
    pub const DEFAULT_FILE: &str = ".kvarter/dev/client.toml";
    /// The extension of the token's file that `kvarter login` writes.
    pub const SESSION_EXTENSION: &str = "session";

    /// Reads the file, but not yet those that it names.
    pub fn load(file: &Path) -> Result<Self, ProfileError> {
        let text = fs::read(file).and_then(decode_file).map_err(|source| match source.kind() {
            io::ErrorKind::NotFound => ProfileError::Missing { file: file.to_owned() },
            _ => ProfileError::Unreadable { file: file.to_owned(), source },
        })?;
        let profile: Self =
            toml::from_str(&text).map_err(|source| ProfileError::Malformed { file: file.to_owned(), source })?;
        let dir = file.parent().unwrap_or(Path::new(""));
        Ok(Self {
            ca: dir.join(profile.ca),
            certificate: profile.certificate.map(|file| dir.join(file)),
            key: profile.key.map(|file| dir.join(file)),
            token: profile.token.map(|file| dir.join(file)),
            ..profile
        })
    }

    /// The same profile with other nodes, if `endpoints` has any.
    pub fn at(self, endpoints: &[String]) -> Self {
        if endpoints.is_empty() { self } else { Self { endpoints: endpoints.to_vec(), ..self } }
    }

    /// Reads the certificates; everything else has the client's defaults.
    pub fn client_config(&self) -> Result<ClientConfig, ProfileError> {
        let (certificate_pem, key_pem) = match (&self.certificate, &self.key, &self.token) {
            (Some(certificate), Some(key), None) => (read(certificate)?, read(key)?),
            (None, None, Some(token)) if is_logged_out(token) => {
                return Err(ProfileError::LoggedOut { file: token.clone() });
            }
            (None, None, Some(token)) => (Vec::new(), read(token)?.trim_ascii().to_vec()),
            _ => return Err(ProfileError::Ambiguous),
        };
        let domain = self.server_name.clone().unwrap_or_default();
        let tls = TlsIdentity { ca_pem: read(&self.ca)?, certificate_pem, key_pem, domain };
        Ok(ClientConfig::new(self.endpoints.clone(), tls))
    }

    /// Connects to the cluster, which must be running.
    pub async fn connect(&self) -> Result<Client, ProfileError> {
        let connected = Client::connect(self.client_config()?).await;
        connected.map_err(|source| {
            let endpoints = self.endpoints.join(", ");
            match source {
                ConnectError::InvalidTls { .. } => match &self.token {
                    Some(file) => ProfileError::Token { file: file.clone() },
                    None => {
                        ProfileError::Identity { certificate: self.certificate.clone().unwrap_or_default(), source }
                    }
                },
                _ if is_distrust(&source) => ProfileError::Untrusted { endpoints, source },
                _ => ProfileError::Unanswered { endpoints, source },
            }
        })
    }
}

fn is_logged_out(token: &Path) -> bool {
    token.extension().is_some_and(|it| it == Profile::SESSION_EXTENSION) && matches!(token.try_exists(), Ok(false))
}

/// Whether this side refused the other's certificate.
fn is_distrust(error: &ConnectError) -> bool {
    mentions(error, "invalid peer certificate")
}

fn mentions(error: &dyn Error, phrase: &str) -> bool {
    error.to_string().contains(phrase) || error.source().is_some_and(|cause| mentions(cause, phrase))
}

fn remedy_for_distrust(error: &ConnectError) -> &'static str {
    if mentions(error, "certificate expired") {
        "it has expired, or this machine's clock is ahead"
    } else if mentions(error, "certificate not valid yet") {
        "it is not valid yet, or this machine's clock is behind"
    } else if mentions(error, "UnknownIssuer") || mentions(error, "BadSignature") {
        "the profile's `ca` is out of date, or of another cluster: ask an admin for the present ca.pem"
    } else {
        "use a host name that it contains (in Kubernetes, one of `service.hosts`), or set `server_name` in the profile"
    }
}

/// Reads a certificate, a key or a token, however an editor has saved it.
fn read(file: &Path) -> Result<Vec<u8>, ProfileError> {
    let bytes = fs::read(file).map_err(|source| ProfileError::Unreadable { file: file.to_owned(), source })?;
    Ok(plain_pem(&bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "endpoints = ['localhost:1']\nca = 'ca.pem'\ncertificate = 'dev.pem'\nkey = '/etc/dev.key'\n";

    fn load(text: &str) -> (tempfile::TempDir, Result<Profile, ProfileError>) {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("client.toml");
        fs::write(&file, text).unwrap();
        (dir, Profile::load(&file))
    }

    #[test]
    fn relative_paths_start_at_the_profile() {
        let (dir, profile) = load(TEXT);
        let profile = profile.unwrap();
        assert_eq!([profile.ca, profile.certificate.unwrap()], ["ca.pem", "dev.pem"].map(|file| dir.path().join(file)));
        assert_eq!(profile.key.unwrap(), Path::new("/etc/dev.key"));
    }

    #[test]
    fn a_profile_gives_the_endpoints_and_the_identity() {
        let (dir, profile) = load(&TEXT.replace("/etc/", ""));
        let profile = profile.unwrap();
        assert!(matches!(profile.client_config(), Err(ProfileError::Unreadable { .. })));
        for file in ["ca.pem", "dev.pem", "dev.key"] {
            fs::write(dir.path().join(file), format!("\u{feff}{file}")).unwrap();
        }
        let config = profile.client_config().unwrap();
        assert_eq!(config.endpoints, ["localhost:1"]);
        assert_eq!((config.tls.key_pem.as_slice(), config.tls.domain.as_str()), (b"dev.key".as_slice(), ""));
        let elsewhere = Profile { server_name: Some("kvarter.aarhus.dk".to_owned()), ..profile };
        assert_eq!(elsewhere.client_config().unwrap().tls.domain, "kvarter.aarhus.dk");
    }

    #[test]
    fn a_profile_has_a_token_or_a_certificate() {
        let (dir, profile) = load("endpoints = ['localhost:1']\nca = 'ca.pem'\ntoken = 'lamps.token'\n");
        fs::write(dir.path().join("ca.pem"), "").unwrap();
        fs::write(dir.path().join("lamps.token"), "\u{feff}kvt_secret\r\n").unwrap();
        assert_eq!(profile.unwrap().client_config().unwrap().tls.key_pem, b"kvt_secret");
        let both = load(&format!("token = 'lamps.token'\n{TEXT}")).1.unwrap();
        assert!(matches!(both.client_config(), Err(ProfileError::Ambiguous)));
    }

    #[test]
    fn only_a_missing_session_asks_for_a_login() {
        for (token, asks) in [("city.session", true), ("lamps.token", false)] {
            let (_dir, profile) = load(&format!("endpoints = []\nca = 'ca.pem'\ntoken = '{token}'\n"));
            let refused = profile.unwrap().client_config().err().unwrap().to_string();
            assert_eq!(refused.contains("log in again with `kvarter login`"), asks, "{refused}");
        }
    }

    #[test]
    fn domain_is_accepted_as_the_old_key_for_the_server_name() {
        let profile = load(&format!("domain = 'kvarter'\n{TEXT}")).1.unwrap();
        assert_eq!(profile.server_name.as_deref(), Some("kvarter"));
    }

    #[test]
    fn named_endpoints_win_over_the_profile() {
        let profile = load(TEXT).1.unwrap();
        let named = ["localhost:2", "localhost:3"].map(str::to_owned);
        assert_eq!(profile.clone().at(&named).endpoints, named);
        assert_eq!(profile.at(&[]).endpoints, ["localhost:1"]);
    }

    #[test]
    fn an_unknown_key_is_refused() {
        let (_dir, refused) = load(&format!("endpoint = 'x'\n{TEXT}"));
        assert!(matches!(refused, Err(ProfileError::Malformed { .. })));
    }

    #[test]
    fn a_missing_profile_is_reported_with_what_to_do() {
        let refused = Profile::load(Path::new("/nowhere/client.toml")).unwrap_err().to_string();
        assert!(refused.contains("kvarter dev") && refused.contains("--profile"), "{refused}");
    }
}
