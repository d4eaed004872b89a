//! Connects a vault to a mock S3 store on this machine.

use bytes::Bytes;
use http::header::{ETAG, LAST_MODIFIED};
use http::response::Builder;
use http::{Request, Response};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::Vault;

/// Opens the vault `s3://city/backups` in a store whose requests go to `answer`. The store runs until the returned tasks
/// are dropped.
pub(super) async fn mock_vault<A, F>(answer: A) -> (Vault, JoinSet<()>)
where
    A: Fn(Request<Incoming>) -> F + Clone + Send + 'static,
    F: Future<Output = anyhow::Result<Response<Full<Bytes>>>> + Send + 'static,
{
    kvarter_testing::use_ring();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let variables = [
        ("AWS_ENDPOINT", endpoint.as_str()),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_REGION", "here"),
        ("AWS_ACCESS_KEY_ID", "name"),
        ("AWS_SECRET_ACCESS_KEY", "secret"),
    ];
    let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let vault = Vault::connect("s3://city/backups", variables.into_iter()).unwrap();
    let mut serving = JoinSet::new();
    serving.spawn(async move {
        let mut connections = JoinSet::new();
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            let service = service_fn(answer.clone());
            connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
        }
    });
    (vault, serving)
}

/// Begins a response with the headers that the client expects of an object.
pub(super) fn object_response() -> Builder {
    Response::builder().header(ETAG, "\"1\"").header(LAST_MODIFIED, "Tue, 22 Dec 2026 17:00:00 GMT")
}
