//! The public port: admits connections and requests, calls the modules, and gives each response its security headers.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, HttpBody as _};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use http::header::{CACHE_CONTROL, SET_COOKIE, STRICT_TRANSPORT_SECURITY};
use http::{HeaderValue, Request};
use hyper::body::Incoming;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use kvarter_kit::http_server;
use kvarter_login::BROWSER_HEAD_BYTES_MAX;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use crate::limits::{ClientAddress, Share, is_proxy};
use crate::monitoring::PROBES;
use crate::{Answer, MODULES, Portal, Problem, Visit};

/// A further connection closes the oldest, so that idle ones lock nobody out. It fits the common limit of 1,024 files.
const CONNECTIONS_MAX: usize = 900;
/// A connection takes no new request after this time.
const REUSE_TIME: Duration = Duration::from_secs(60);
/// Then it is closed, however slowly its client sends or reads.
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(180);
const STOP_TIMEOUT: Duration = Duration::from_secs(8);
/// Responses up to this size need no share of the quota.
const SMALL_BYTES: u64 = 64 << 10;

const HEADERS: [(&str, &str); 4] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self'; connect-src 'self'; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    // Paths have secrets in them.
    ("referrer-policy", "no-referrer"),
    ("cross-origin-opener-policy", "same-origin"),
];

struct Server {
    portal: Arc<Portal>,
    routes: TowerToHyperService<Router>,
    tls: Option<TlsAcceptor>,
    stopping: CancellationToken,
}

/// Serves until `stop`, and then finishes the requests that have begun.
pub(crate) async fn serve(portal: Arc<Portal>, listener: TcpListener, tls: Option<TlsAcceptor>, stop: impl Future) {
    let routes = MODULES.iter().fold(Router::new(), |all, module| all.merge((module.routes)()));
    let routes = TowerToHyperService::new(routes.fallback(async || Problem::NotFound).with_state(()));
    let server = Arc::new(Server { portal, routes, tls, stopping: CancellationToken::new() });
    let quota = &server.portal.limits.connections;
    let mut stop = pin!(stop);
    let mut connections = JoinSet::new();
    let mut by_age = VecDeque::<AbortHandle>::new();
    loop {
        let (tcp, peer) = tokio::select! {
            _ = &mut stop => break,
            Some(_ended) = connections.join_next() => continue,
            accepted = http_server::accept(&listener), if connections.len() <= CONNECTIONS_MAX => accepted,
        };
        let counts_as = usize::from(!is_proxy(&server.portal.settings.trusted_proxy, peer.ip()));
        let Ok(share) = quota.take(ClientAddress::new(peer.ip()), counts_as) else { continue };
        by_age.retain(|connection| !connection.is_finished());
        if by_age.len() >= CONNECTIONS_MAX
            && let Some(oldest) = by_age.pop_front()
        {
            oldest.abort();
            quota.refusals.count();
        }
        let connection = Arc::clone(&server).serve_connection(tcp, peer.ip(), share);
        by_age.push_back(connections.spawn(timeout(CONNECTION_TIME_MAX, connection)));
    }
    drop(listener);
    server.stopping.cancel();
    drop(timeout(STOP_TIMEOUT, async { while connections.join_next().await.is_some() {} }).await);
}

impl Server {
    async fn serve_connection(self: Arc<Self>, tcp: TcpStream, peer: IpAddr, _share: Share) {
        let stop = timeout(REUSE_TIME, self.stopping.cancelled());
        http_server::serve(tcp, self.tls.clone(), BROWSER_HEAD_BYTES_MAX, stop, |request| self.answer(request, peer))
            .await;
    }

    async fn answer(&self, request: Request<Incoming>, peer: IpAddr) -> Response {
        if PROBES.contains(&request.uri().path()) {
            return "ok\n".into_response();
        }
        let visit = Visit::new(&self.portal, request.uri(), request.headers(), peer);
        let mut response = self.route(request, &visit).await.unwrap_or_else(|problem| problem.render(&visit));
        self.portal.metrics.responses.with_label_values(&[response.status().as_str()]).inc();
        let headers = response.headers_mut();
        for (name, value) in HEADERS {
            headers.entry(name).or_insert(HeaderValue::from_static(value));
        }
        headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("private, no-cache"));
        if self.portal.is_https() {
            headers.insert(STRICT_TRANSPORT_SECURITY, HeaderValue::from_static("max-age=31536000"));
        }
        if let Some(cookie) = visit.language_cookie() {
            headers.append(SET_COOKIE, cookie);
        }
        response
    }

    async fn route(&self, mut request: Request<Incoming>, visit: &Visit) -> Answer {
        self.portal.limits.requests.admit(visit.client)?;
        visit.query.check_count(visit.language)?;
        request.extensions_mut().insert(visit.clone());
        let Ok(mut response) = self.routes.call(request).await;
        if let Some(problem) = response.extensions_mut().remove::<Problem>() {
            return Err(problem);
        }
        if response.body().size_hint().lower() <= SMALL_BYTES {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        let bytes = axum::body::to_bytes(body, usize::MAX).await.or(Err(Problem::Unavailable))?;
        let share = self.portal.limits.downloads.take(visit.client, bytes.len())?;
        Ok(Response::from_parts(head, Body::from(Bytes::from_owner(Download { bytes, _share: share }))))
    }
}

/// A body that keeps its share until the client has taken all of it.
struct Download {
    bytes: Bytes,
    _share: Share,
}

impl AsRef<[u8]> for Download {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
