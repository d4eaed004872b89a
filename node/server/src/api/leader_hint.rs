//! Tells callers where to send the next call: the metadata `kvarter-leader` and `kvarter-draining` of answers.

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use http::{HeaderName, HeaderValue};
use kvarter_actors::{City, Forwarding};
use tokio_util::sync::CancellationToken;

use crate::api::route;

const LEADER: HeaderName = HeaderName::from_static(kvarter_api::LEADER_KEY);
const DRAINING: HeaderName = HeaderName::from_static(kvarter_api::DRAINING_KEY);

/// Adds the public address of the answering node if it is another one and, after `drain`, that this node is draining.
pub(crate) async fn add_hints(city: City, drain: CancellationToken, mut request: Request, next: Next) -> Response {
    let forwarding = Forwarding::default();
    request.extensions_mut().insert(forwarding.clone());
    let mut response = next.run(request).await;
    let address = forwarding.leader().and_then(|leader| route::api_address(&city, leader));
    if let Some(Ok(address)) = address.map(HeaderValue::try_from) {
        response.headers_mut().insert(LEADER, address);
    }
    if drain.is_cancelled() {
        response.headers_mut().insert(DRAINING, HeaderValue::from_static("true"));
    }
    response
}
