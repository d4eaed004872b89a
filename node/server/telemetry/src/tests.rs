//! What the variables select, and what a collector and the log receive. No test sets a global provider.

use std::collections::BTreeMap;

use kvarter_testing::{Authority, Collector, WAIT_MAX, eventually, use_ring};
use opentelemetry::trace::{Tracer as _, TracerProvider as _};
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

use super::*;

/// Assignments separated by spaces; later ones win. Names lack `OTEL_`, and `*` stands for `EXPORTER_OTLP_`.
fn variables(assignments: &str) -> OtelVariables {
    let pairs: BTreeMap<_, _> = assignments.split_whitespace().map(|pair| pair.split_once('=').unwrap()).collect();
    OtelVariables::new(
        pairs
            .into_iter()
            .map(|(name, value)| (format!("OTEL_{}", name.replace('*', "EXPORTER_OTLP_")), value.to_owned())),
    )
}

struct TestProgram {
    providers: Providers,
    log: Arc<Mutex<String>>,
}

impl TestProgram {
    fn start(assignments: &str) -> Self {
        use_ring();
        let defaults = ExportDefaults {
            service_name: "kvarter",
            instance_id: "node-7".to_owned(),
            endpoint: String::new(),
            trace_ratio: 1.0,
        };
        let timing = format!("BSP_SCHEDULE_DELAY=10 METRIC_EXPORT_INTERVAL=50 *TIMEOUT={}", WAIT_MAX.as_millis());
        let variables = variables(&format!("{timing} {assignments}"));
        let log = Arc::<Mutex<String>>::default();
        let lines = log.clone();
        let write: ExportLog = Arc::new(move |_level, line| lines.lock().extend([line, "\n"]));
        Self { providers: Providers::new(&defaults, &variables, SdkMeterProvider::builder(), &write), log }
    }

    fn end_span(&self) {
        drop(self.providers.tracers.as_ref().unwrap().tracer("test").start("work"));
    }

    async fn wait_for_line(&self, text: &str) {
        let what = std::fmt::from_fn(|formatter| write!(formatter, "`{text}` in {}", self.log.lock()));
        eventually(what, async || self.log.lock().contains(text)).await;
    }
}

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    (listener, endpoint)
}

#[test]
fn the_most_specific_endpoint_is_used_and_there_is_no_default() {
    for (assignments, setting, expected) in [
        ("", "", None),
        ("*METRICS_ENDPOINT=http://m:1 *PROTOCOL=grpc", "", None),
        ("*ENDPOINT=", "http://s:1", Some("http://s:1/")),
        ("*ENDPOINT=http://g:1", "http://s:1", Some("http://g:1/")),
        ("*ENDPOINT=http://g:1 *TRACES_ENDPOINT=http://t:1", "", Some("http://t:1/")),
        ("*ENDPOINT=g:1", "", Some("https://g:1/")),
        ("*ENDPOINT=g:1 *INSECURE=TRUE", "", Some("http://g:1/")),
        ("*ENDPOINT=https://g:1 *INSECURE=true", "", Some("https://g:1/")),
        ("*PROTOCOL=http/protobuf", "http://s:1", Some("http://s:1/v1/traces")),
        ("*PROTOCOL=http/protobuf *ENDPOINT=http://g/otlp/?a=b", "", Some("http://g/otlp/v1/traces?a=b")),
        ("*PROTOCOL=http/protobuf *TRACES_ENDPOINT=http://t/in", "", Some("http://t/in")),
        ("TRACES_EXPORTER=none", "http://s:1", None),
        ("SDK_DISABLED=true *ENDPOINT=http://g:1", "http://s:1", None),
    ] {
        let destination = OtlpDestination::read(OtlpSignal::Traces, &variables(assignments), setting).unwrap();
        assert_eq!(destination.map(|to| to.url.to_string()).as_deref(), expected, "{assignments}");
    }
}

#[test]
fn exports_use_a_proxy_only_by_a_variable_of_their_own() {
    for (assignments, expected) in [("", false), ("KVARTER_USE_PROXY=true", true)] {
        let destination = OtlpDestination::read(OtlpSignal::Traces, &variables(assignments), "http://s:1").unwrap();
        assert_eq!(destination.unwrap().uses_proxy, expected);
    }
}

#[tokio::test]
async fn a_wrong_destination_disables_the_export_and_is_named_without_its_value() {
    let (_listener, endpoint) = listen().await;
    let endpoint = endpoint.replace("http", "https");
    for (assignment, expected) in [
        ("*TRACES_ENDPOINT=http://c.invalid:secret", "TRACES_ENDPOINT: it must be a URL"),
        ("*ENDPOINT=grpc://secret.invalid:1", "OTLP_ENDPOINT: it must be a URL"),
        ("*ENDPOINT=http://me:secret@c.invalid", "put its credentials into"),
        ("*ENDPOINT=http://c.invalid/secret", "a URL with a path needs"),
        ("*ENDPOINT= TRACES_EXPORTER=otlp", "set OTEL_EXPORTER_OTLP_ENDPOINT"),
        ("*PROTOCOL=http/json", "PROTOCOL must be grpc or http/protobuf"),
        ("*HEADERS=a=b,authorization:secret==", "HEADERS: entry 2 must be name=value"),
        ("*CLIENT_KEY=secret", "set both"),
        ("*CERTIFICATE=secret", "CERTIFICATE cannot be read"),
        ("*CERTIFICATE=/dev/null", "has no certificate"),
        ("TRACES_EXPORTER=zipkin", "OTEL_TRACES_EXPORTER must be"),
    ] {
        let program = TestProgram::start(&format!("METRICS_EXPORTER=none *ENDPOINT={endpoint} {assignment}"));
        let log = program.log.lock();
        assert!(program.providers.tracers.is_none() && log.contains(expected) && !log.contains("secret"), "{log}");
    }
}

#[test]
fn other_wrong_variables_are_named_and_ignored() {
    for assignment in [
        "*HEADER=a=b",
        "*TIMEOUT=5s",
        "*COMPRESSION=zstd",
        "BSP_SCHEDULE_DELAY=0",
        "BSP_MAX_QUEUE_SIZE=999999999",
        "TRACES_SAMPLER_ARG=NaN",
        "RESOURCE_ATTRIBUTES=a",
        "PROPAGATORS=tracecontext,b3",
        "PROPAGATORS=baggage",
    ] {
        let variables = variables(assignment);
        let [warning] = variables.warnings() else { panic!("{assignment}") };
        assert_eq!(variables.text(warning.split_once(" is ignored").unwrap().0), None);
    }
    assert!(variables("COLLECTOR_SERVICE_HOST=c COLLECTOR_PORT_4317_TCP_PORT=4317").warnings().is_empty());
}

#[test]
fn the_standards_default_propagators_cause_no_warning() {
    for list in ["tracecontext", "tracecontext,baggage", "baggage,TraceContext"] {
        assert!(variables(&format!("PROPAGATORS={list}")).warnings().is_empty(), "{list}");
    }
}

#[test]
fn the_sampler_variables_override_the_ratio_of_the_settings() {
    for (assignments, expected) in [
        ("", "ParentBased(TraceIdRatioBased(0.05))"),
        ("TRACES_SAMPLER_ARG=0.5", "ParentBased(TraceIdRatioBased(0.5))"),
        ("TRACES_SAMPLER=traceidratio", "TraceIdRatioBased(1.0)"),
        ("TRACES_SAMPLER=traceidratio TRACES_SAMPLER_ARG=1%", "ParentBased(TraceIdRatioBased(0.05))"),
        ("TRACES_SAMPLER=ParentBased_Always_Off", "ParentBased(AlwaysOff)"),
        ("TRACES_SAMPLER=always_on", "AlwaysOn"),
    ] {
        assert_eq!(format!("{:?}", variables(assignments).sampler(0.05)), expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_are_sent_to_the_collector_with_their_node_units_and_buckets() {
    let collector = Collector::start().await;
    let resource = "SERVICE_NAME=town RESOURCE_ATTRIBUTES=service.name=overridden,site=a%2Cb";
    let program = TestProgram::start(&format!("*ENDPOINT={} {resource}", collector.endpoint()));
    let meter = program.providers.meter();
    meter.f64_histogram("time").with_unit("s").with_boundaries(vec![1.0, 2.0]).build().record(1.5, &[]);

    let export = eventually("metrics", async || collector.metrics().pop()).await;
    let resource = format!("{:?}", export.resource);
    assert!(["node-7", "town", "a,b"].iter().all(|value| resource.contains(value)), "{resource}");
    let time = &export.scope_metrics[0].metrics[0];
    let Some(Data::Histogram(histogram)) = &time.data else { panic!("{time:?}") };
    assert_eq!((time.unit.as_str(), &histogram.data_points[0].bucket_counts), ("s", &vec![0, 1, 0]));
}

#[tokio::test(flavor = "multi_thread")]
async fn spans_arrive_over_mutual_tls_once_the_right_authority_is_in_its_file() {
    use_ring();
    let authority = Authority::new();
    let collector = Collector::start_with_tls(&authority.issue("collector", &["127.0.0.1"])).await;
    let client = authority.issue("node", &[]);
    let dir = tempfile::tempdir().unwrap();
    let write = |option: &str, pem: &[u8]| {
        std::fs::write(dir.path().join(option), pem).unwrap();
        format!("*{option}={}", dir.path().join(option).display())
    };
    let assignments = [
        write("CERTIFICATE", &Authority::new().issue("other", &[]).ca_pem),
        write("CLIENT_CERTIFICATE", &client.certificate_pem),
        write("CLIENT_KEY", &client.key_pem),
        format!("*ENDPOINT={} *HEADERS=Authorization=Bearer%20secret *COMPRESSION=gzip", collector.endpoint()),
    ];
    let program = TestProgram::start(&assignments.join(" "));
    program.end_span();
    program.wait_for_line("invalid peer certificate").await;

    write("CERTIFICATE", &client.ca_pem);
    program.end_span();
    program.wait_for_line("works again").await;
    assert_eq!(collector.spans().len(), 1);
    assert_eq!(collector.header("authorization").unwrap(), "Bearer secret");
    assert_eq!(collector.header("grpc-encoding").unwrap(), "gzip");
    assert!(!program.log.lock().contains("secret"));
}

#[tokio::test]
async fn a_slow_http_collector_gets_the_headers_and_the_overflow_is_logged() {
    let (listener, endpoint) = listen().await;
    let options = "*PROTOCOL=http/protobuf *HEADERS=key=secret *COMPRESSION=gzip BSP_MAX_QUEUE_SIZE=2";
    let program = TestProgram::start(&format!("*ENDPOINT={endpoint} {options}"));
    program.end_span();
    let mut stream = BufReader::new(listener.accept().await.unwrap().0);
    let mut head = String::new();
    while stream.read_line(&mut head).await.unwrap() > "\r\n".len() {}
    for expected in ["POST /v1/traces ", "key: secret", "application/x-protobuf", "content-encoding: gzip"] {
        assert!(head.contains(expected), "{head}");
    }
    (0..5).for_each(|_| program.end_span());
    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await.unwrap();
    program.wait_for_line("full and dropped 3").await;
}

#[tokio::test]
async fn an_export_that_hangs_is_abandoned_at_its_timeout_or_at_the_end() {
    let (_listener, endpoint) = listen().await;
    let program = TestProgram::start(&format!("*ENDPOINT={endpoint} *METRICS_TIMEOUT=20"));
    program.end_span();
    program.providers.meter().u64_counter("things").build().add(1, &[]);
    program.wait_for_line("OTEL_METRICS_EXPORTER=none").await;
    let TestProgram { providers, log } = program;
    drop(providers);
    eventually("the end of the export", async || log.lock().contains("before the program ended")).await;
    assert_eq!(log.lock().matches("fails").count(), 2);
}
