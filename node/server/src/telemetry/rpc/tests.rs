//! Calls are recorded once, with their final status.

use opentelemetry::metrics::MeterProvider;
use opentelemetry_sdk::metrics::SdkMeterProvider;
use prometheus::{Registry, TextEncoder};
use tonic::codegen::Service;

use super::*;

/// The lines of the metrics page that count calls, after one call whose body is read to its end or dropped.
async fn counted(answer: fn() -> http::Response<Body>, is_read: bool) -> String {
    let registry = Registry::new();
    let reader = opentelemetry_prometheus::exporter().with_registry(registry.clone()).build().expect("built");
    let meters = SdkMeterProvider::builder().with_reader(reader).build();
    let answering = Router::new().fallback(move || async move { answer() });
    let mut service = CallMeter::new(&meters.meter("test")).around(answering);
    let request = Request::builder().uri("/kvarter.v1.TwinService/GetTwin").body(Body::empty()).expect("a request");
    let body = service.call(request).await.expect("infallible").into_body();
    if is_read {
        drop(body.collect().await);
    } else {
        drop(body);
    }
    let page = TextEncoder::new().encode_to_string(&registry.gather()).expect("text");
    page.lines().filter(|line| line.starts_with("rpc_server_call_duration_seconds_count")).collect()
}

fn with_trailers() -> http::Response<Body> {
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from_static("10"));
    let body = http_body_util::Full::new(bytes::Bytes::from_static(b"message"))
        .with_trailers(std::future::ready(Some(Ok(trailers))));
    Response::new(Body::new(body))
}

#[tokio::test]
async fn a_call_is_recorded_once_with_its_method_and_status() {
    let method = "kvarter.v1.TwinService/GetTwin";
    for (line, method, code) in [
        (counted(|| Status::not_found("no such twin").into_http(), true).await, method, "NOT_FOUND"),
        (counted(with_trailers, true).await, method, "ABORTED"),
        // The caller goes away.
        (counted(with_trailers, false).await, method, "CANCELLED"),
        // Methods that do not exist share one label.
        (counted(|| Status::unimplemented("").into_http(), true).await, "_OTHER", "UNIMPLEMENTED"),
    ] {
        assert!(line.contains(&format!("rpc_method=\"{method}\"")), "{line}");
        assert!(line.contains(&format!("rpc_response_status_code=\"{code}\"")) && line.ends_with(" 1"), "{line}");
    }
}
