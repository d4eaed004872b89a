//! The HTTP port for probes and monitoring: `/livez`, `/readyz` and `/metrics`. Plain text, no TLS, no secrets.
//!
//! The port answers for the whole life of the process, so a node that is replaying or draining is alive but not ready.
//! Liveness depends only on this node's own progress, because a node must not be killed for a fault that a restart does
//! not fix.

use std::fmt;
use std::time::Duration;

use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use http::header::CONTENT_TYPE;
use http::{Method, Request, StatusCode};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio_stream::wrappers::TcpListenerStream;

use crate::api::accepted;
use crate::liveness::Liveness;
use crate::telemetry::MetricsPage;

/// Maximum number of concurrent connections. Further ones wait in the listener's backlog.
const CONNECTIONS_MAX: usize = 64;
/// A client that sends no request for this long is disconnected.
const HEADER_WAIT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Readiness {
    /// The node is replaying its log and joining the cluster.
    Starting,
    Ready,
    /// The node is shutting down, and clients should use another node.
    Draining,
    /// The node is no longer a member of the cluster, and its process should be stopped.
    Removed,
}

impl fmt::Display for Readiness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Starting => "starting",
            Self::Ready => "ready",
            Self::Draining => "draining",
            Self::Removed => "removed",
        })
    }
}

/// Serves the probes and the metrics on `listener` until the future is dropped.
pub(crate) async fn serve(
    listener: TcpListener,
    readiness: watch::Receiver<Readiness>,
    liveness: Liveness,
    page: MetricsPage,
) {
    let connections = TcpListenerStream::new(listener).filter_map(accepted);
    let serve_one = |connection| serve_connection(connection, readiness.clone(), liveness.clone(), page.clone());
    connections.for_each_concurrent(CONNECTIONS_MAX, serve_one).await;
}

async fn serve_connection(
    stream: TcpStream,
    readiness: watch::Receiver<Readiness>,
    liveness: Liveness,
    page: MetricsPage,
) {
    let service = service_fn(|request: Request<hyper::body::Incoming>| {
        let response = answer(request.method(), request.uri().path(), *readiness.borrow(), liveness.is_alive(), &page);
        std::future::ready(Ok::<_, !>(response))
    });
    let served = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEADER_WAIT)
        .serve_connection(TokioIo::new(stream), service)
        .await;
    if let Err(error) = served {
        tracing::debug!(%error, "a connection to the admin port ended early");
    }
}

fn answer(method: &Method, path: &str, readiness: Readiness, is_alive: bool, page: &MetricsPage) -> Response {
    if !matches!(*method, Method::GET | Method::HEAD) {
        return (StatusCode::METHOD_NOT_ALLOWED, "only GET and HEAD are supported\n").into_response();
    }
    let (status, text) = match path {
        "/livez" | "/readyz" if !is_alive => (StatusCode::SERVICE_UNAVAILABLE, "stalled\n".to_owned()),
        "/livez" => (StatusCode::OK, "alive\n".to_owned()),
        "/readyz" if readiness == Readiness::Ready => (StatusCode::OK, format!("{readiness}\n")),
        "/readyz" => (StatusCode::SERVICE_UNAVAILABLE, format!("{readiness}\n")),
        "/metrics" => match page.render() {
            Ok(metrics) => return ([(CONTENT_TYPE, MetricsPage::CONTENT_TYPE)], metrics).into_response(),
            Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, format!("the metrics cannot be rendered: {error}\n")),
        },
        _ => (StatusCode::NOT_FOUND, "not found; the paths are /livez, /readyz and /metrics\n".to_owned()),
    };
    (status, text).into_response()
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use kvarter_cluster::{NodeId, Who};
    use kvarter_testing::FrozenTime;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::task::JoinSet;

    use super::*;
    use crate::telemetry::Telemetry;
    use crate::telemetry::tests::config;

    async fn get(address: SocketAddr, path: &str) -> String {
        let mut stream = TcpStream::connect(address).await.expect("connected");
        let request = format!("GET {path} HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.expect("sent");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.expect("text");
        answer
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_starts_or_drains_is_alive_but_not_ready() {
        let _frozen = FrozenTime::begin();
        let telemetry = Telemetry::start(&config(String::new()), &Who::Id(NodeId(1))).expect("started");
        let (state, readiness) = watch::channel(Readiness::Starting);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bound");
        let address = listener.local_addr().expect("an address");
        let mut tasks = JoinSet::new();
        tasks.spawn(serve(listener, readiness, Liveness::default(), telemetry.page()));
        for (now, code) in [(Readiness::Starting, "503"), (Readiness::Ready, "200"), (Readiness::Draining, "503")] {
            state.send_replace(now);
            let ready = get(address, "/readyz").await;
            assert!(ready.starts_with(&format!("HTTP/1.1 {code}")) && ready.ends_with(&format!("{now}\n")), "{ready}");
            assert!(get(address, "/livez").await.starts_with("HTTP/1.1 200"));
        }
        assert!(get(address, "/metrics").await.contains("target_info"));
        assert!(get(address, "/").await.starts_with("HTTP/1.1 404"));
        tasks.shutdown().await;
    }

    #[tokio::test]
    async fn a_node_that_stalls_is_neither_alive_nor_ready() {
        let telemetry = Telemetry::start(&config(String::new()), &Who::Id(NodeId(1))).expect("started");
        let status = |path| answer(&Method::GET, path, Readiness::Ready, false, &telemetry.page()).status().as_u16();
        assert_eq!(["/livez", "/readyz", "/metrics"].map(status), [503, 503, 200]);
    }
}
