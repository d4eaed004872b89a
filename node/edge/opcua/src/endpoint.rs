//! Asks a server how it can be reached, and chooses among its offers. Nothing in that answer is authenticated, so the
//! settings decide what is good enough, and the server's own ranking does not count.
use std::time::Duration;

use opcua::core::ResponseMessage;
use opcua::crypto::SecurityPolicy;
use opcua::types::{EndpointDescription, GetEndpointsRequest, MessageSecurityMode, NodeId, StatusCode, UserTokenType};
use tracing::instrument::WithSubscriber as _;
use tracing::subscriber::NoSubscriber;

use crate::channel::{Channel, other_answer};
use crate::error::RequestError;
use crate::value::status_name;
use crate::{ServerUrl, UaCertificate, UaError, UaSecurity, UaSettings};

/// The supported security policies, the best first.
const POLICIES: [SecurityPolicy; 5] = [
    SecurityPolicy::Aes256Sha256RsaPss,
    SecurityPolicy::Basic256Sha256,
    SecurityPolicy::Aes128Sha256RsaOaep,
    SecurityPolicy::Basic256,
    SecurityPolicy::Basic128Rsa15,
];

/// With these status codes, a server refuses a channel without security at the address of its sessions.
const SECURITY_DEMANDED: [StatusCode; 2] = [StatusCode::BadSecurityChecksFailed, StatusCode::BadSecurityPolicyRejected];

/// What a server says about itself to anybody.
#[derive(Clone, Debug)]
pub struct ServerOffer {
    pub certificate: Option<UaCertificate>,
    /// The application URI that the server states.
    pub application_uri: String,
    /// The offered security settings, such as `sign-and-encrypt with Basic256Sha256`.
    pub securities: Vec<String>,
    pub accepts_anonymous: bool,
}

/// Asks a server what it offers, for commissioning. Opens no session and checks no certificate.
pub async fn discover(url: &ServerUrl, timeout: Duration) -> Result<ServerOffer, UaError> {
    let mut endpoints = contained(endpoints(url, timeout)).await?;
    // A server may have a second certificate for its deprecated policies.
    endpoints.sort_by_key(|endpoint| rank(policy_of(endpoint)).unwrap_or(POLICIES.len()));
    Ok(ServerOffer {
        certificate: endpoints
            .iter()
            .find_map(|endpoint| UaCertificate::from_der(endpoint.server_certificate.as_ref())),
        application_uri: endpoints.first().map(application_uri).unwrap_or_default(),
        securities: securities(&endpoints),
        accepts_anonymous: endpoints.iter().any(|endpoint| endpoint.find_policy(UserTokenType::Anonymous).is_some()),
    })
}

/// Runs work that calls the library. The library logs each failure that it also returns, and some frames make it panic.
pub(crate) async fn contained<T>(work: impl Future<Output = Result<T, UaError>>) -> Result<T, UaError> {
    let quiet = Box::pin(work).with_subscriber(NoSubscriber::default());
    let caught = futures::FutureExt::catch_unwind(std::panic::AssertUnwindSafe(quiet)).await;
    caught.unwrap_or_else(|_panic| Err(UaError::malformed("it cannot be decoded")))
}

pub(crate) async fn endpoints(url: &ServerUrl, timeout: Duration) -> Result<Vec<EndpointDescription>, UaError> {
    let mut opened = Channel::open(url, url.as_str().into(), None, timeout).await;
    if matches!(&opened, Err(RequestError::Status(status)) if SECURITY_DEMANDED.contains(status)) {
        opened = Channel::open(&url.for_discovery(), url.as_str().into(), None, timeout).await;
    }
    let (channel, mut wire) = opened.map_err(|error| match error {
        RequestError::Status(status) => UaError::Disconnected(status_name(status)),
        RequestError::Failed(error) => error,
    })?;
    let request = GetEndpointsRequest {
        request_header: channel.header(&NodeId::null()),
        endpoint_url: url.as_str().into(),
        ..GetEndpointsRequest::default()
    };
    let response = wire.during(async { Ok(channel.send(request.into()).await?) }).await?;
    channel.close(&mut wire).await;
    let ResponseMessage::GetEndpoints(response) = response else { return Err(other_answer()) };
    let mut endpoints = response.endpoints.unwrap_or_default();
    endpoints.retain(is_tcp);
    Ok(endpoints)
}

pub(crate) fn application_uri(endpoint: &EndpointDescription) -> String {
    endpoint.server.application_uri.as_ref().to_owned()
}

pub(crate) fn is_tcp(endpoint: &EndpointDescription) -> bool {
    endpoint.endpoint_url.as_ref().starts_with("opc.tcp:")
}

pub(crate) fn choose(offers: &[EndpointDescription], settings: &UaSettings) -> Result<EndpointDescription, UaError> {
    let is_allowed = |endpoint: &&EndpointDescription| {
        let policy = policy_of(endpoint);
        let is_policy_allowed = match settings.security {
            UaSecurity::None => policy == SecurityPolicy::None,
            UaSecurity::Sign | UaSecurity::SignAndEncrypt => is_protective(policy, settings),
        };
        is_policy_allowed && security_of(endpoint) == Some(settings.security)
    };
    let best = offers.iter().filter(is_allowed).min_by_key(|endpoint| rank(policy_of(endpoint)));
    let offered = || if offers.is_empty() { "nothing".to_owned() } else { securities(offers).join(", ") };
    best.cloned().ok_or_else(|| UaError::NoEndpoint { wanted: settings.security, offered: offered() })
}

/// Whether the policy encrypts, and the settings allow it.
pub(crate) fn is_protective(policy: SecurityPolicy, settings: &UaSettings) -> bool {
    rank(policy).is_some() && (settings.allows_deprecated || !policy.is_deprecated())
}

pub(crate) fn policy_of(endpoint: &EndpointDescription) -> SecurityPolicy {
    SecurityPolicy::from_uri(endpoint.security_policy_uri.as_ref())
}

fn rank(policy: SecurityPolicy) -> Option<usize> {
    POLICIES.iter().position(|known| *known == policy)
}

fn security_of(endpoint: &EndpointDescription) -> Option<UaSecurity> {
    match endpoint.security_mode {
        MessageSecurityMode::SignAndEncrypt => Some(UaSecurity::SignAndEncrypt),
        MessageSecurityMode::Sign => Some(UaSecurity::Sign),
        MessageSecurityMode::None => Some(UaSecurity::None),
        MessageSecurityMode::Invalid => None,
    }
}

pub(crate) fn describe(endpoint: &EndpointDescription) -> Option<String> {
    let security = security_of(endpoint)?;
    let policy = policy_of(endpoint);
    let name = endpoint.security_policy_uri.as_ref().rsplit('#').next()?.escape_debug();
    Some(match policy {
        SecurityPolicy::None => security.to_string(),
        SecurityPolicy::Unknown => format!("{security} with {name} (not supported)"),
        _ if policy.is_deprecated() => format!("{security} with {name} (deprecated)"),
        _ => format!("{security} with {name}"),
    })
}

fn securities(endpoints: &[EndpointDescription]) -> Vec<String> {
    /// The most endpoints to list. The standard has fewer combinations of mode and policy.
    const LISTED_MAX: usize = 24;
    let mut described: Vec<_> = endpoints.iter().filter_map(describe).collect();
    described.sort();
    described.dedup();
    described.truncate(LISTED_MAX);
    described
}
