//! The nodes to call, and the certificate to use: from options, the environment, or a client profile.

use std::convert::Infallible;
use std::path::PathBuf;
use std::time::Duration;

use kvarter_api::{Client, ClientConfig, Profile, TlsIdentity};
use tokio::time::sleep;

/// Pause between two looks for a renewed certificate.
const RENEWAL_PAUSE: Duration = Duration::from_secs(60);

#[derive(Debug, clap::Args)]
pub struct ConnectionArguments {
    /// API address of a node; repeat it for more nodes. Default: the addresses in the profile
    #[arg(long = "endpoint", value_name = "HOST:PORT", env = "KVARTER_ENDPOINT", value_delimiter = ',', global = true)]
    endpoints: Vec<String>,
    /// Client profile: TOML with `endpoints`, `ca`, and `token` or `certificate` and `key`
    #[arg(long, value_name = "FILE", env = "KVARTER_PROFILE", default_value = Profile::DEFAULT_FILE, global = true)]
    profile: PathBuf,
}

impl ConnectionArguments {
    pub async fn connect(&self) -> anyhow::Result<Client> {
        Ok(Profile::load(&self.profile)?.at(&self.endpoints).connect().await?)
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

    /// The profile's identity, if it is no longer the one that is `used`.
    fn renewed(&self, used: &TlsIdentity) -> Option<TlsIdentity> {
        let tls = Profile::load(&self.profile).ok()?.client_config().ok()?.tls;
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
        let connection = ConnectionArguments { endpoints: Vec::new(), profile };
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
}
