//! What pods need from their Kubernetes: Secrets, and the zone of the machine.
//!
//! These are few calls, so there is no client library: [`Kubernetes`] sends HTTP/1 to the API server as the pod's
//! service account.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::trust::Trust;
use anyhow::{Context, bail};
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use rustls::pki_types::pem::PemObject as _;
use rustls_pki_types::CertificateDer;
use serde_json::Value as Json;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;

/// The pod's service account is mounted here.
const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const CALL_MAX: Duration = Duration::from_secs(10);

/// The API server, called with the pod's service account.
pub(crate) struct Kubernetes {
    address: String,
    host: ServerName<'static>,
    tls: TlsConnector,
    token: String,
    pub(crate) namespace: String,
}

impl Kubernetes {
    /// Fails outside a pod, and in a pod without a service account's token.
    pub(crate) fn of_this_pod() -> anyhow::Result<Self> {
        let variable = |name| std::env::var(name).with_context(|| format!("{name} is not set: this runs in pods only"));
        let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
        let read = |name| {
            let file = Path::new(ACCOUNT).join(name);
            std::fs::read_to_string(&file).with_context(|| format!("{} cannot be read", file.display()))
        };
        let trusted = CertificateDer::pem_slice_iter(read("ca.crt")?.as_bytes()).collect::<Result<_, _>>()?;
        let trust = Arc::new(Trust::new(trusted)?);
        let config = ClientConfig::builder().dangerous().with_custom_certificate_verifier(trust).with_no_client_auth();
        let address = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        Ok(Self {
            address,
            host: ServerName::try_from(host)?,
            tls: TlsConnector::from(Arc::new(config)),
            token: read("token")?.trim().to_owned(),
            namespace: read("namespace")?.trim().to_owned(),
        })
    }

    /// `None` if there is no such object.
    pub(crate) async fn read(&self, path: &str) -> anyhow::Result<Option<Json>> {
        let (status, answer) = self.call(Method::GET, path, None).await?;
        match status {
            StatusCode::NOT_FOUND => Ok(None),
            _ => told(status, answer, path).map(Some),
        }
    }

    /// Creates an object below `path`, or replaces the one with the `resourceVersion` of `object`. Fails if another
    /// process changed it first.
    pub(crate) async fn write(&self, path: &str, object: &Json) -> anyhow::Result<()> {
        let metadata = &object["metadata"];
        let (method, path) = match (metadata["resourceVersion"].as_str(), metadata["name"].as_str()) {
            (Some(_), Some(name)) => (Method::PUT, format!("{path}/{name}")),
            _ => (Method::POST, path.to_owned()),
        };
        let (status, answer) = self.call(method, &path, Some(object)).await?;
        told(status, answer, &path).map(drop)
    }

    async fn call(&self, method: Method, path: &str, body: Option<&Json>) -> anyhow::Result<(StatusCode, Json)> {
        let answered = tokio::time::timeout(CALL_MAX, self.put(method, path, body)).await;
        answered.map_err(anyhow::Error::from).flatten().with_context(|| format!("{path} of {}", self.address))
    }

    async fn put(&self, method: Method, path: &str, body: Option<&Json>) -> anyhow::Result<(StatusCode, Json)> {
        let stream = TcpStream::connect(&self.address).await?;
        let stream = self.tls.connect(self.host.clone(), stream).await?;
        let (mut requests, connection) = http1::handshake(TokioIo::new(stream)).await?;
        // The connection ends with this call.
        let mut connections = JoinSet::new();
        connections.spawn(connection);
        let body = body.map(Json::to_string).unwrap_or_default();
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(HOST, &self.address)
            .header(AUTHORIZATION, format!("Bearer {}", self.token))
            .header(CONTENT_TYPE, "application/json")
            .body(Full::new(Bytes::from(body)))?;
        let answer = requests.send_request(request).await?;
        let status = answer.status();
        let answer = answer.into_body().collect().await?.to_bytes();
        Ok((status, serde_json::from_slice(&answer)?))
    }
}

fn told(status: StatusCode, answer: Json, path: &str) -> anyhow::Result<Json> {
    if !status.is_success() {
        bail!("{path}: {status}, {}", answer["message"].as_str().unwrap_or("without a reason"));
    }
    Ok(answer)
}
