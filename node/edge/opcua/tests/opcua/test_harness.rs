//! A station with the pump `P1`, and the settings of a client that trusts it.
use std::time::Duration;

use kvarter_opcua::{IdentityFiles, ServerTrust, UaClient, UaError, UaNodeId, UaSecurity, UaSettings, UaValue};
use kvarter_peers::{StationOptions, UaStation};
use kvarter_testing::eventually;
use tempfile::TempDir;

pub(crate) const POWER_KW: f64 = 7.5;
/// How much longer than its timeout the client waits for a server that answers nothing.
pub(crate) const BUSY_MAX: Duration = Duration::from_secs(7);

pub(crate) struct Site {
    pub(crate) station: UaStation,
    pub(crate) settings: UaSettings,
    pub(crate) dir: TempDir,
}

impl Site {
    pub(crate) async fn start(options: StationOptions) -> Self {
        let station = UaStation::start(options).await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let identity = IdentityFiles { certificate: dir.path().join("own.der"), key: dir.path().join("own.key") };
        identity.create("urn:town:kvarter").unwrap();
        let settings = UaSettings {
            url: station.url().parse().unwrap(),
            security: UaSecurity::default(),
            allows_deprecated: false,
            identity: Some(identity),
            trust: Some(ServerTrust::Pinned(station.certificate_file())),
            accepted_application_uri: None,
            login: None,
            timeout: Duration::from_secs(30),
        };
        let site = Self { station, settings, dir };
        site.add_pump();
        site
    }

    pub(crate) fn add_pump(&self) {
        self.station.add_pumps(&["P1"], None).unwrap();
        self.station.offer("P1.Power", POWER_KW, "Good").unwrap();
    }

    pub(crate) fn client(&self) -> UaClient {
        UaClient::new(self.settings.clone())
    }

    /// Reads the pump in a session of its own, with changed settings. Returns the security of that session.
    pub(crate) async fn try_with(&self, change: impl FnOnce(&mut UaSettings)) -> Result<String, UaError> {
        let mut settings = self.settings.clone();
        change(&mut settings);
        let client = UaClient::new(settings);
        let security = client.connect().await?;
        assert_eq!(power(&client).await?, UaValue::Number(POWER_KW));
        client.close().await;
        Ok(security)
    }
}

pub(crate) fn node(name: &str) -> UaNodeId {
    format!("nsu={};s={name}", UaStation::NAMESPACE).parse().unwrap()
}

pub(crate) async fn power(client: &UaClient) -> Result<UaValue, UaError> {
    Ok(client.read(&[node("P1.Power")]).await?.remove(0).value)
}

pub(crate) async fn reads_again(client: &UaClient) {
    eventually("the client reads the pump", async || power(client).await == Ok(UaValue::Number(POWER_KW))).await;
}
