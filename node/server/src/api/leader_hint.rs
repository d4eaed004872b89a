//! Adds the response metadata `kvarter-leader` and `kvarter-draining`, which tell callers where to send their next
//! call.

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use http::{HeaderName, HeaderValue};
use kvarter_actors::{City, Forwarding};
use tokio_util::sync::CancellationToken;

use crate::api::route;

const LEADER: HeaderName = HeaderName::from_static(kvarter_api::LEADER_KEY);
const DRAINING: HeaderName = HeaderName::from_static(kvarter_api::DRAINING_KEY);

/// Middleware that adds routing hints to a response: the leader's public address if the call was forwarded to another
/// node, and, after `drain`, that this node is draining.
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
