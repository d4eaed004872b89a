//! The commands that prepare a connection: `certificate`, `trust`, `browse` and `read`. None of them writes to the
//! server or needs a cluster.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::{Output, is_confirmed};
use kvarter_opcua::{BrowsedNode, IdentityFiles, ServerUrl, UaCertificate, UaClient, UaNodeId, UaStatus, discover};
use serde_json::{Value as Json, json};

use super::arguments::{BrowseArguments, CertificateArguments, OpcUaAction, ReadArguments, TrustArguments};
use super::points::{ServerPoints, json as value_json};
use crate::named_points::{PointMapping, PointProtocol as _, survey};
use crate::plant::mapping::PlantMapping as _;
use crate::plant::report::{joined, table};

/// For the commands that have no mapping.
const TIMEOUT: Duration = Duration::from_secs(10);
const COLUMNS: [&str; 5] = ["name", "node", "type", "access", "value"];

impl OpcUaAction {
    pub(crate) async fn run(self, connection: &ConnectionArguments) -> anyhow::Result<()> {
        match self {
            Self::Certificate(certificate) => certificate.run(),
            Self::Trust(trust) => Box::pin(trust.run()).await,
            Self::Browse(browse) => Box::pin(browse.run()).await,
            Self::Read(read) => Box::pin(read.run(connection)).await,
        }
    }
}

impl CertificateArguments {
    fn run(self) -> anyhow::Result<()> {
        let files = IdentityFiles { certificate: self.certificate, key: self.key };
        let created = files.create(&self.application_uri)?;
        let (certificate, key) = (files.certificate.display(), files.key.display());
        let next =
            format!("Wrote {certificate} and {key}. Let the OPC UA server trust {certificate}, and keep {key} secret.");
        Ok(Output::new(false).line(joined(&[facts(&created), vec![next]]))?)
    }
}

impl TrustArguments {
    async fn run(self) -> anyhow::Result<()> {
        let output = Output::new(false);
        let url: ServerUrl = self.url.parse()?;
        let offer = discover(&url, TIMEOUT).await.with_context(|| url.to_string())?;
        let certificate = offer.certificate.with_context(|| format!("{url} has no certificate"))?;
        let mut lines = facts(&certificate);
        lines.push(fact("security", &offer.securities.join(", ")));
        lines.push(fact("anonymous", if offer.accepts_anonymous { "accepted" } else { "not accepted" }));
        let warning = application_warning(&certificate, &offer.application_uri);
        output.line(joined(&[lines, Vec::from_iter(warning)]))?;
        match &self.fingerprint {
            Some(expected) => ensure!(
                certificate.has_fingerprint(expected),
                "nothing is saved, because the certificate has another fingerprint than {expected}"
            ),
            None => {
                let advice =
                    "nothing is saved yet: repeat the command with --fingerprint, as the server itself shows it";
                let is_same = is_confirmed("Does the server itself show this fingerprint?", advice)?;
                ensure!(is_same, "nothing is saved");
            }
        }
        let file = self.server_certificate.display();
        std::fs::write(&self.server_certificate, certificate.to_pem())
            .with_context(|| format!("cannot write {file}"))?;
        Ok(output.line(format_args!("\nSaved {file}."))?)
    }
}

impl BrowseArguments {
    async fn run(self) -> anyhow::Result<()> {
        let start = self.node.as_deref().map_or_else(|| Ok(UaNodeId::objects()), str::parse)?;
        let settings = self.server.settings(TIMEOUT)?;
        let url = settings.url.to_string();
        let client = UaClient::new(settings);
        let tree = client.browse(&start, self.depth).await;
        client.close().await;
        let tree = tree.context(url)?;
        let remark = match tree.nodes.len() {
            0 => Some(format!("{start} has no nodes below it.")),
            count if tree.is_cut_off => Some(format!("These are only the first {count} nodes: begin at a lower one.")),
            _ => None,
        };
        let rows: Vec<_> = tree.nodes.iter().map(row).collect();
        let json = json!({ "nodes": Vec::from_iter(tree.nodes.iter().map(object)), "cut_off": tree.is_cut_off });
        Ok(Output::new(self.json).print(&json, joined(&[table(COLUMNS, &rows), Vec::from_iter(remark)]))?)
    }
}

impl ReadArguments {
    async fn run(self, connection: &ConnectionArguments) -> anyhow::Result<()> {
        let mapping = PointMapping::read(&self.mapping, ServerPoints::DIALECT)?;
        let points = ServerPoints::new(self.server.settings(mapping.settings().timeout)?);
        let tag = self.tag.unwrap_or_default();
        let surveyed = survey::run(&points, &tag, mapping, connection, Output::new(self.json)).await;
        points.close().await;
        surveyed
    }
}

/// Warns if sessions will refuse the certificate, because the server states another application URI.
fn application_warning(certificate: &UaCertificate, stated: &str) -> Option<String> {
    let mismatch = certificate.check_application(stated).err()?;
    Some(format!("Warning: the connector will refuse a secure session, because {mismatch}."))
}

fn facts(certificate: &UaCertificate) -> Vec<String> {
    vec![
        fact("subject", &certificate.subject()),
        fact("application", &certificate.application_uri().unwrap_or_default()),
        fact("valid until", &certificate.expiry()),
        fact("SHA-1", &certificate.fingerprint()),
        fact("SHA-256", &certificate.fingerprint_sha256()),
    ]
}

fn fact(name: &str, value: &str) -> String {
    format!("{name:<13}{value}")
}

fn row(node: &BrowsedNode) -> [String; 5] {
    let name = "  ".repeat(node.depth.saturating_sub(1) as usize) + &node.name;
    let Some(variable) = &node.variable else {
        let remark = node.unlisted.as_ref().map(|cause| format!("(its nodes cannot be listed: {cause})"));
        return [name, node.id.to_string(), String::new(), String::new(), remark.unwrap_or_default()];
    };
    let access = if variable.is_writable { "read, write" } else { "read" };
    let value = match &variable.reading.status {
        UaStatus::Good => variable.reading.value.to_string(),
        UaStatus::Uncertain(cause) => format!("{} ({cause})", variable.reading.value),
        UaStatus::Bad(cause) | UaStatus::Missing(cause) => format!("({cause})"),
    };
    [name, node.id.to_string(), variable.data_type.clone(), access.to_owned(), value]
}

fn object(node: &BrowsedNode) -> Json {
    let mut object = json!({ "name": node.name, "node": node.id.to_string(), "depth": node.depth });
    if let Some(cause) = &node.unlisted {
        object["unlisted"] = cause.as_str().into();
    }
    if let Some(variable) = &node.variable {
        object["type"] = variable.data_type.as_str().into();
        object["writable"] = variable.is_writable.into();
        object["value"] = value_json(variable.reading.value.clone());
        object["status"] = match &variable.reading.status {
            UaStatus::Good => "Good".into(),
            UaStatus::Uncertain(cause) | UaStatus::Bad(cause) | UaStatus::Missing(cause) => cause.as_str().into(),
        };
    }
    object
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trust_warns_of_a_certificate_with_another_application_uri_and_names_the_option_that_accepts_it() {
        let dir = tempfile::tempdir().unwrap();
        let files = IdentityFiles { certificate: dir.path().join("scada.der"), key: dir.path().join("scada.key") };
        let certificate = files.create("urn:old-host").unwrap();
        assert_eq!(application_warning(&certificate, "urn:old-host"), None);
        let warning = application_warning(&certificate, "urn:new-host").unwrap();
        for part in ["urn:old-host", "urn:new-host", "--server-application-uri"] {
            assert!(warning.contains(part), "{warning}");
        }
    }
}
