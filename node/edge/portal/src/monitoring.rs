//! The portal's metrics, and the port of `--admin-listen`.

use std::future::{pending, ready};

use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use kvarter_kit::http_server;
use prometheus::{IntCounterVec, IntGauge, Opts, Registry, TextEncoder};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// Further connections wait.
const ADMIN_CONNECTIONS: usize = 16;
/// A portal is ready without its cluster, too: it then shows its copy, and the age of that.
pub(crate) const PROBES: [&str; 2] = ["/livez", "/readyz"];

#[derive(Clone)]
pub(crate) struct Metrics {
    registry: Registry,
    pub(crate) responses: IntCounterVec,
    pub(crate) refusals: IntCounterVec,
    pub(crate) calls: IntCounterVec,
    pub(crate) mails: IntCounterVec,
    pub(crate) orphaned_photos: IntGauge,
    pub(crate) undeleted_files: IntGauge,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        let registry = Registry::new();
        let counter = |name: &str, label, help: &str| {
            let options = Opts::new(format!("kvarter_portal_{name}_total"), help);
            let counter = IntCounterVec::new(options, &[label]).expect("its names are valid");
            registry.register(Box::new(counter.clone())).expect("it is registered once");
            counter
        };
        let gauge = |name: &str, help: &str| {
            let gauge = IntGauge::new(name, help).expect("its name is valid");
            registry.register(Box::new(gauge.clone())).expect("it is registered once");
            gauge
        };
        Self {
            orphaned_photos: gauge("kvarter_portal_orphaned_photos", "Stored photos that no report names."),
            undeleted_files: gauge("kvarter_portal_undeleted_files", "Photos and keys whose deletion keeps failing."),
            responses: counter("responses", "status", "Responses to the public."),
            refusals: counter("refusals", "limit", "What was refused because of a limit."),
            calls: counter("cluster_calls", "outcome", "Calls to the cluster."),
            mails: counter("mails", "outcome", "Attempts to send a mail."),
            registry,
        }
    }

    fn answer(&self, path: &str) -> Response {
        match path {
            "/metrics" => {
                let text = TextEncoder::new().encode_to_string(&self.registry.gather()).expect("counters have a text");
                crate::download(prometheus::TEXT_FORMAT, text)
            }
            _ if PROBES.contains(&path) => "ok\n".into_response(),
            _ => StatusCode::NOT_FOUND.into_response(),
        }
    }
}

pub(crate) fn count_outcome<T, E>(counter: &IntCounterVec, outcome: &Result<T, E>) {
    counter.with_label_values(&[if outcome.is_ok() { "ok" } else { "failed" }]).inc();
}

pub(crate) async fn serve(listener: Option<TcpListener>, metrics: &Metrics) -> ! {
    let Some(listener) = listener else { pending::<!>().await };
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Some(_ended) = connections.join_next() => {}
            (tcp, _) = http_server::accept(&listener), if connections.len() < ADMIN_CONNECTIONS => {
                let metrics = metrics.clone();
                let answer = move |request: http::Request<_>| ready(metrics.answer(request.uri().path()));
                connections.spawn(http_server::serve(tcp, None, http_server::HEAD_BYTES_MAX, pending::<()>(), answer));
            }
        }
    }
}
