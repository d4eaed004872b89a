//! Turns the options into the client's settings, which are the source of the connector.

use std::rc::Rc;
use std::time::Duration;

use anyhow::Context as _;
use kvarter_kit::text_file::UnusableFile;
use kvarter_opcua::{IdentityFiles, ServerTrust, UaClient, UaError, UaLogin, UaSecurity, UaSettings};

use super::arguments::{OpcUaArguments, SecurityMode, ServerArguments};
use super::points::ServerPoints;
use crate::arguments::CommonArguments;
use crate::key_error::{at_key, require, suspect};
use crate::named_points::{self, NamedPoints, PointProtocol as _};
use crate::plant::mapping::PlantMapping as _;
use crate::plant::{PlantSource, Plants};

impl OpcUaArguments {
    pub(crate) fn connector(self, common: &CommonArguments) -> anyhow::Result<Plants<UaSettings>> {
        let mappings = named_points::mappings(ServerPoints::DIALECT, &self.mappings, common)?;
        // One request may serve the devices of several mappings.
        let timeout = mappings.iter().map(|mapping| mapping.settings().timeout).fold(Duration::ZERO, Duration::max);
        Plants::new(self.server.settings(timeout)?, mappings, common)
    }
}

impl ServerArguments {
    /// Fails if a file is unusable, or if no server could accept these options.
    pub(super) fn settings(self, timeout: Duration) -> anyhow::Result<UaSettings> {
        let url = self.url.ok_or("say which server to call, e.g. --url opc.tcp://scada.example:4840");
        let url = url.map_err(at_key("url"))?.parse().map_err(at_key("url"))?;
        let security = match self.security {
            SecurityMode::SignAndEncrypt => UaSecurity::SignAndEncrypt,
            SecurityMode::Sign => UaSecurity::Sign,
            SecurityMode::None => UaSecurity::None,
        };
        let trust = self.server_certificate.map(ServerTrust::Pinned).or(self.ca.map(ServerTrust::Authority));
        let identity = self.certificate.zip(self.key).map(|(certificate, key)| IdentityFiles { certificate, key });
        if security != UaSecurity::None {
            let untrusted = "say which server to trust with --server-certificate or --ca; `kvarter connect opcua trust` \
                fetches the server's certificate";
            require(trust.is_some(), "server_certificate", untrusted)?;
            let unknown =
                "a signed session needs --certificate and --key; `kvarter connect opcua certificate` creates them";
            require(identity.is_some(), "certificate", unknown)?;
        }
        let allows_plain_password = self.allow_plain_password;
        let login = self.user.zip(self.password_file);
        let login = login.map(|(user, password_file)| UaLogin { user, password_file, allows_plain_password });
        let settings = UaSettings {
            url,
            security,
            allows_deprecated: self.allow_deprecated,
            identity,
            trust,
            accepted_application_uri: self.server_application_uri,
            login,
            timeout,
        };
        settings
            .check_files()
            .map_err(|error| UnusableFile::new(&error.file, &format!("is unusable: {}", error.cause)))?;
        Ok(settings)
    }
}

impl PlantSource for UaSettings {
    type Protocol = NamedPoints<ServerPoints>;

    fn place(&self) -> String {
        format!("at {}", self.url)
    }

    async fn probe(&self) -> anyhow::Result<()> {
        let client = UaClient::new(self.clone());
        let connected = client.connect().await;
        client.close().await;
        let connected = connected.map_err(|error| suspect(suspected_keys(&error), error.to_string()));
        connected.map(drop).with_context(|| self.url.to_string())
    }

    async fn open(self) -> anyhow::Result<Self::Protocol> {
        Ok(NamedPoints(Rc::new(ServerPoints::new(self))))
    }
}

fn suspected_keys(error: &UaError) -> &'static [&'static str] {
    match error {
        UaError::Untrusted { .. } => &["server_certificate", "ca"],
        UaError::OtherApplication { .. } => &["server_application_uri"],
        UaError::IdentityRefused { .. } => &["certificate"],
        UaError::LoginRefused(_) => &["user"],
        UaError::NoEndpoint { .. } | UaError::PlainPassword => &["security"],
        _ => &[],
    }
}
