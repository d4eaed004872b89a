//! Which server a client calls, and how it protects the session. The files are read again for each new session.
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use kvarter_conventions::text::decode_file;
use url::Url;

use crate::certificate::read_file;
use crate::{FileError, IdentityFiles, UaCertificate};

const PORT_DEFAULT: u16 = 4840;
/// Some servers, such as Ignition, list their endpoints only at this path below their address, and open no session there.
const DISCOVERY_PATH: &str = "/discovery";

#[derive(Clone, Debug)]
pub struct UaSettings {
    pub url: ServerUrl,
    pub security: UaSecurity,
    /// Also accepts the policies Basic256 and Basic128Rsa15, if the server has no better one.
    pub allows_deprecated: bool,
    /// The client's certificate and key, which are needed unless `security` is `None`.
    pub identity: Option<IdentityFiles>,
    /// Which server certificates the client accepts. With `None`, no server is trusted.
    pub trust: Option<ServerTrust>,
    /// The server may state this application URI although its certificate names another.
    pub accepted_application_uri: Option<String>,
    /// The user's credentials. With `None`, the session is anonymous.
    pub login: Option<UaLogin>,
    /// The timeout of each request, from when it is sent. A server that answers nothing else meanwhile gets 7 seconds
    /// more. Login steps and key renewals get at least 20 seconds.
    pub timeout: Duration,
}

/// The client uses exactly this mode, so that nobody on the network can talk it into a lower one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum UaSecurity {
    #[default]
    SignAndEncrypt,
    Sign,
    None,
}

/// How the client trusts a server. Each variant names a file with certificates, in PEM or DER.
#[derive(Clone, Debug)]
pub enum ServerTrust {
    /// The server has one of these certificates. Its dates and host names do not matter.
    Pinned(PathBuf),
    /// One of these authorities has signed the server's certificate, which is valid now and names the host of the URL.
    Authority(PathBuf),
}

#[derive(Clone, Debug)]
pub struct UaLogin {
    pub user: String,
    pub password_file: PathBuf,
    /// Sends the password even if others on the network can read it.
    pub allows_plain_password: bool,
}

/// `opc.tcp://HOST:PORT/PATH`. The client always connects here, whichever address the server advertises.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerUrl {
    text: String,
    pub host: String,
    pub port: u16,
}

/// This error does not repeat the URL, which may have a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the server's address must be like opc.tcp://scada.example:4840, without a user or a password")]
pub struct InvalidServerUrl;

impl UaSettings {
    /// Reads the files, as each new session does.
    pub fn check_files(&self) -> Result<(), FileError> {
        if let Some(identity) = &self.identity {
            identity.load()?;
        }
        if let Some(ServerTrust::Pinned(file) | ServerTrust::Authority(file)) = &self.trust {
            UaCertificate::load(file)?;
        }
        if let Some(login) = &self.login {
            login.read_password()?;
        }
        Ok(())
    }
}

impl UaLogin {
    /// A line break at the end of the file is not part of the password.
    pub(crate) fn read_password(&self) -> Result<Vec<u8>, FileError> {
        let text = decode_file(read_file(&self.password_file)?);
        let text = text.map_err(|cause| FileError::new(&self.password_file, &cause))?;
        Ok(text.trim_end_matches(['\r', '\n']).into())
    }
}

impl ServerUrl {
    pub fn as_str(&self) -> &str {
        &self.text
    }

    pub(crate) fn for_discovery(&self) -> Self {
        Self { text: format!("{}{DISCOVERY_PATH}", self.for_sessions().text.trim_end_matches('/')), ..self.clone() }
    }

    pub(crate) fn for_sessions(&self) -> Self {
        let base = self.text.trim_end_matches('/').strip_suffix(DISCOVERY_PATH);
        // In `opc.tcp://discovery`, the word is the host.
        let base = base.filter(|base| base.contains("://"));
        Self { text: base.unwrap_or(&self.text).to_owned(), ..self.clone() }
    }
}

impl FromStr for ServerUrl {
    type Err = InvalidServerUrl;

    fn from_str(text: &str) -> Result<Self, InvalidServerUrl> {
        let is_plain = |url: &Url| url.scheme() == "opc.tcp" && url.username().is_empty() && url.password().is_none();
        let url = Url::parse(text).ok().filter(is_plain).ok_or(InvalidServerUrl)?;
        let host = url.host_str().ok_or(InvalidServerUrl)?.trim_matches(['[', ']']).to_owned();
        Ok(Self { text: text.to_owned(), host, port: url.port().unwrap_or(PORT_DEFAULT) })
    }
}

impl fmt::Display for ServerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl fmt::Display for UaSecurity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::SignAndEncrypt => "sign-and-encrypt",
            Self::Sign => "sign",
            Self::None => "none",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_for_discovery_is_added_once_and_is_not_used_for_sessions() {
        for (text, sessions, discovery) in [
            ("opc.tcp://scada/milo/discovery/", "opc.tcp://scada/milo", "opc.tcp://scada/milo/discovery"),
            ("opc.tcp://scada/", "opc.tcp://scada/", "opc.tcp://scada/discovery"),
            ("opc.tcp://discovery", "opc.tcp://discovery", "opc.tcp://discovery/discovery"),
        ] {
            let url: ServerUrl = text.parse().unwrap();
            assert_eq!([url.for_sessions().as_str(), url.for_discovery().as_str()], [sessions, discovery]);
        }
    }

    #[test]
    fn an_address_has_the_standard_port_and_no_password() {
        let url: ServerUrl = "opc.tcp://[::1]/UA/Plant".parse().unwrap();
        assert_eq!((url.host.as_str(), url.port), ("::1", 4840));
        for text in ["scada:4840", "https://scada", "opc.tcp://", "opc.tcp://kvarter:s3cret@scada"] {
            assert_eq!(text.parse::<ServerUrl>(), Err(InvalidServerUrl), "{text}");
        }
    }
}
