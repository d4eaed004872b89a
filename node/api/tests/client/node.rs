//! Clients of stub nodes, and refusals as nodes give them.

use std::collections::HashMap;

use kvarter_api::{Client, ClientConfig, ERROR_DOMAIN, TlsIdentity};
use kvarter_testing::{Identity, StubNodes};
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

/// The default configuration, with a new certificate.
pub(crate) fn config(nodes: &StubNodes) -> ClientConfig {
    let Identity { ca_pem, certificate_pem, key_pem } = nodes.issue_client_identity();
    let tls = TlsIdentity { ca_pem, certificate_pem, key_pem, domain: String::new() };
    ClientConfig { seed: Some(1), ..ClientConfig::new(nodes.addresses(), tls) }
}

pub(crate) async fn connect(nodes: &StubNodes, config: ClientConfig) -> Client {
    Client::connect_with(config, nodes.connector()).await.expect("a node is up")
}

pub(crate) fn refusal(code: Code, reason: &str) -> Status {
    let details = ErrorDetails::with_error_info(reason, ERROR_DOMAIN, HashMap::new());
    Status::with_error_details(code, format!("refused with {reason}"), details)
}
