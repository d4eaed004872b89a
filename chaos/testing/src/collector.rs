//! An OTLP receiver over gRPC that keeps the spans and metrics that it gets.

use opentelemetry_proto::tonic::collector::metrics::v1::metrics_service_server::{
    MetricsService, MetricsServiceServer,
};
use opentelemetry_proto::tonic::collector::metrics::v1::{ExportMetricsServiceRequest, ExportMetricsServiceResponse};
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use opentelemetry_proto::tonic::metrics::v1::ResourceMetrics;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::metadata::MetadataMap;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{self, Certificate, Server, ServerTlsConfig};
use tonic::{Request, Response, Status};

use crate::{Identity, ReceivedSpan};

/// It listens on a free loopback port until it is dropped.
pub struct Collector {
    endpoint: String,
    exports: watch::Receiver<Exports>,
    _server: JoinSet<Result<(), transport::Error>>,
}

#[derive(Default)]
struct Exports {
    spans: Vec<ReceivedSpan>,
    metrics: Vec<ResourceMetrics>,
    headers: MetadataMap,
}

impl Collector {
    pub async fn start() -> Self {
        Self::serve("http", Server::builder()).await
    }

    /// Clients need a certificate of the same authority.
    pub async fn start_with_tls(identity: &Identity) -> Self {
        let tls = ServerTlsConfig::new()
            .identity(transport::Identity::from_pem(&identity.certificate_pem, &identity.key_pem))
            .client_ca_root(Certificate::from_pem(&identity.ca_pem));
        Self::serve("https", Server::builder().tls_config(tls).expect("a valid identity")).await
    }

    async fn serve(scheme: &str, server: Server) -> Self {
        Self::on(TcpListener::bind("127.0.0.1:0").await.expect("a free port"), scheme, server)
    }

    /// Not `async`, so that the server is compiled here and not in each test.
    fn on(listener: TcpListener, scheme: &str, mut server: Server) -> Self {
        let endpoint = format!("{scheme}://{}", listener.local_addr().expect("an address"));
        let (exports_tx, exports) = watch::channel(Exports::default());
        let router = server
            .add_service(TraceServiceServer::new(OtlpService(exports_tx.clone())).accept_compressed(Gzip))
            .add_service(MetricsServiceServer::new(OtlpService(exports_tx)).accept_compressed(Gzip));
        let mut tasks = JoinSet::new();
        tasks.spawn(router.serve_with_incoming(TcpIncoming::from(listener)));
        Self { endpoint, exports, _server: tasks }
    }

    /// For `OTEL_EXPORTER_OTLP_ENDPOINT`.
    pub fn endpoint(&self) -> String {
        self.endpoint.clone()
    }

    pub fn spans(&self) -> Vec<ReceivedSpan> {
        self.exports.borrow().spans.clone()
    }

    pub fn metrics(&self) -> Vec<ResourceMetrics> {
        self.exports.borrow().metrics.clone()
    }

    /// A header of the last export of spans.
    pub fn header(&self, name: &str) -> Option<String> {
        Some(self.exports.borrow().headers.get(name)?.to_str().ok()?.to_owned())
    }
}

struct OtlpService(watch::Sender<Exports>);

#[tonic::async_trait]
impl TraceService for OtlpService {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        let (headers, _extensions, export) = request.into_parts();
        let scopes = export.resource_spans.into_iter().flat_map(|resource| resource.scope_spans);
        self.0.send_modify(|exports| {
            exports.spans.extend(scopes.flat_map(|scope| scope.spans));
            exports.headers = headers;
        });
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

#[tonic::async_trait]
impl MetricsService for OtlpService {
    async fn export(
        &self,
        request: Request<ExportMetricsServiceRequest>,
    ) -> Result<Response<ExportMetricsServiceResponse>, Status> {
        self.0.send_modify(|exports| exports.metrics.extend(request.into_inner().resource_metrics));
        Ok(Response::new(ExportMetricsServiceResponse::default()))
    }
}
