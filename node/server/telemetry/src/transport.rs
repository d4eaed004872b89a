//! The SDK's OTLP clients over gRPC and HTTP, with TLS and headers. A client connects at its first export.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use http::{HeaderMap, Request, Response};
use kvarter_outbound::{Proxies, Trust, plain_pem};
use opentelemetry_http::{Bytes, HttpClient, HttpError};
use opentelemetry_otlp::{
    Compression, MetricExporter, Protocol, SpanExporter, WithExportConfig, WithHttpConfig, WithTonicConfig,
};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::SpanExporter as _;
use parking_lot::Mutex;
use reqwest::RequestBuilder;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use tonic::transport::{ClientTlsConfig, Endpoint, Identity};

use crate::destination::{OtlpDestination, OtlpProtocol, PemFile};
use crate::variables::OTLP;

const TLS_FAULT: &str = "the certificates or the key cannot be used";

pub(crate) trait OtlpClient: Sized {
    /// Reads the files for TLS. It needs a tokio runtime.
    fn new(transport: &OtlpTransport) -> anyhow::Result<Self>;
}

impl OtlpClient for SpanExporter {
    fn new(transport: &OtlpTransport) -> anyhow::Result<Self> {
        let mut client = match transport.destination.protocol {
            OtlpProtocol::Grpc => transport.grpc(Self::builder().with_tonic())?.build()?,
            OtlpProtocol::Http => transport.http(Self::builder().with_http())?.build()?,
        };
        client.set_resource(&transport.resource);
        Ok(client)
    }
}

impl OtlpClient for MetricExporter {
    fn new(transport: &OtlpTransport) -> anyhow::Result<Self> {
        Ok(match transport.destination.protocol {
            OtlpProtocol::Grpc => transport.grpc(Self::builder().with_tonic())?.build()?,
            OtlpProtocol::Http => transport.http(Self::builder().with_http())?.build()?,
        })
    }
}

pub(crate) struct OtlpTransport {
    pub(crate) destination: OtlpDestination,
    pub(crate) resource: Resource,
    /// Why the last HTTP request got no response. The SDK only says "network error".
    pub(crate) http_failure: Arc<Mutex<Option<anyhow::Error>>>,
}

impl OtlpTransport {
    fn grpc<B: WithTonicConfig + WithExportConfig>(&self, builder: B) -> anyhow::Result<B> {
        let headers = self.destination.headers.clone();
        let add_headers = move |mut request: tonic::Request<()>| {
            request.metadata_mut().as_mut().extend(headers.clone());
            Ok(request)
        };
        let url = &self.destination.url;
        let port = url.port_u16().unwrap_or(if self.destination.has_tls() { 443 } else { 80 });
        let route = self.proxies().route(url.host().unwrap_or_default(), port)?;
        // Connecting gets only a part of the export's time, so that its error is logged with the advice on proxies.
        let connector = route.into_connector(self.destination.timeout * 3 / 4);
        let channel = self.grpc_endpoint()?.connect_with_connector_lazy(connector);
        let builder =
            builder.with_channel(channel).with_interceptor(add_headers).with_timeout(self.destination.timeout);
        Ok(if self.destination.is_compressed { builder.with_compression(Compression::Gzip) } else { builder })
    }

    fn grpc_endpoint(&self) -> anyhow::Result<Endpoint> {
        let OtlpDestination { url, timeout, .. } = &self.destination;
        let endpoint = Endpoint::from(url.clone());
        if !self.destination.has_tls() {
            return Ok(endpoint);
        }
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let mut tls = ClientTlsConfig::new().domain_name(host).timeout(*timeout);
        if let Some([certificate, key]) = self.identity()? {
            tls = tls.identity(Identity::from_pem(certificate, key));
        }
        endpoint.tls_config_with_verifier(tls, Arc::new(self.trust()?)).context(TLS_FAULT)
    }

    fn http<B: WithHttpConfig + WithExportConfig>(&self, builder: B) -> anyhow::Result<B> {
        let OtlpDestination { url, headers, timeout, is_compressed, .. } = &self.destination;
        let proxies = self.proxies();
        let client = self.http_client(&proxies)?;
        let sender = HttpSender { client, proxies, headers: headers.clone(), failure: self.http_failure.clone() };
        let builder = builder
            .with_http_client(sender)
            .with_protocol(Protocol::HttpBinary)
            .with_endpoint(url.to_string())
            .with_timeout(*timeout);
        Ok(if *is_compressed { builder.with_compression(Compression::Gzip) } else { builder })
    }

    fn http_client(&self, proxies: &Proxies) -> anyhow::Result<reqwest::Client> {
        let builder = self.trust()?.tls_builder();
        let identity = if self.destination.has_tls() { self.identity()? } else { None };
        let tls = match identity {
            Some([certificate, key]) => {
                let chain = CertificateDer::pem_slice_iter(&certificate).collect::<Result<Vec<_>, _>>();
                let key = PrivateKeyDer::from_pem_slice(&key).context(TLS_FAULT)?;
                builder.with_client_auth_cert(chain.context(TLS_FAULT)?, key).context(TLS_FAULT)?
            }
            None => builder.with_no_client_auth(),
        };
        // A redirect would take the headers to another server.
        proxies.client_builder(tls).redirect(reqwest::redirect::Policy::none()).build().context(TLS_FAULT)
    }

    fn proxies(&self) -> Proxies {
        Proxies::of_process().only_if(self.destination.uses_proxy, "OTEL_KVARTER_USE_PROXY=true")
    }

    /// Certificates are ignored for an endpoint without TLS.
    fn trust(&self) -> anyhow::Result<Trust> {
        match &self.destination.authorities {
            Some(file) if self.destination.has_tls() => {
                Trust::system(&file.variable).without_system().adding(&read_certificates(file)?).context(TLS_FAULT)
            }
            _ => Ok(Trust::system(&format!("{OTLP}CERTIFICATE"))),
        }
    }

    /// The client's certificate and its key, PEM.
    fn identity(&self) -> anyhow::Result<Option<[Vec<u8>; 2]>> {
        let Some((certificate, key)) = &self.destination.identity else { return Ok(None) };
        Ok(Some([read_certificates(certificate)?, read_pem::<PrivateKeyDer<'_>>(key, "unencrypted key")?]))
    }
}

fn read_certificates(file: &PemFile) -> anyhow::Result<Vec<u8>> {
    read_pem::<CertificateDer<'_>>(file, "certificate")
}

/// Errors omit the path, since the variable may hold a key by mistake.
fn read_pem<T: PemObject>(file: &PemFile, content: &str) -> anyhow::Result<Vec<u8>> {
    let pem = std::fs::read(&file.path).with_context(|| format!("the file in {} cannot be read", file.variable))?;
    let pem = plain_pem(&pem);
    ensure!(T::from_pem_slice(&pem).is_ok(), "the file in {} has no {content} in PEM", file.variable);
    Ok(pem)
}

#[derive(Debug)]
struct HttpSender {
    client: reqwest::Client,
    proxies: Proxies,
    headers: HeaderMap,
    failure: Arc<Mutex<Option<anyhow::Error>>>,
}

#[async_trait::async_trait]
impl HttpClient for HttpSender {
    async fn send_bytes(&self, mut request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        request.headers_mut().extend(self.headers.clone());
        let request = RequestBuilder::from_parts(self.client.clone(), request.try_into()?);
        match self.proxies.send(request).await {
            Ok(response) => {
                *self.failure.lock() = None;
                // The status and the headers decide about a retry.
                Ok(Response::from(response).map(|_body| Bytes::new()))
            }
            Err(error) => {
                *self.failure.lock() = Some(error.into());
                Err("no response".into())
            }
        }
    }
}
