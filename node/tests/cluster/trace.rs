//! The trees of spans that a collector gets from three nodes and a device.
use std::collections::BTreeSet;
use std::process::Stdio;

use kvarter_api::ClientConfig;
use kvarter_api::v1::command_service_client::CommandServiceClient;
use kvarter_testing::{Collector, ReceivedSpan};
use tonic::Request;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};

use crate::lamps::set_level;
use crate::test_harness::{ProcessCluster, TIMEOUT, set};

const LAMP: &str = "harbour/lamp-1";
/// The ids of the callers' traces, and of their own spans.
const COMMAND: u128 = 1;
const DESIRED: u128 = 2;
const REFUSED: u128 = 3;
const UNSAMPLED: u128 = 4;
const CALLER: u64 = 7;

/// A channel of an integrator that does not use our client.
pub(crate) async fn channel(config: ClientConfig) -> Channel {
    let name = config.tls.name_at(&config.endpoints[0]).to_owned();
    let tls = ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(config.tls.ca_pem))
        .identity(Identity::from_pem(config.tls.certificate_pem, config.tls.key_pem))
        .domain_name(name);
    let endpoint = Endpoint::from_shared(format!("https://{}", config.endpoints[0])).unwrap();
    endpoint.tls_config(tls).unwrap().connect().await.unwrap()
}

fn traceparent(trace: u128) -> String {
    format!("00-{trace:032x}-{CALLER:016x}-{:02x}", u8::from(trace != UNSAMPLED))
}

/// The names from the root down to `span`. A failed span has `!`.
fn path(span: &ReceivedSpan, spans: &[ReceivedSpan]) -> String {
    let name = span.name.rsplit('/').next().unwrap();
    let has_failed = span.status.as_ref().is_some_and(|status| status.code == 2);
    let mark = if has_failed { "!" } else { "" };
    let parent = match spans.iter().find(|parent| parent.span_id == span.parent_span_id) {
        Some(parent) => path(parent, spans),
        None if span.parent_span_id == CALLER.to_be_bytes() => "caller".to_owned(),
        None if span.parent_span_id.is_empty() => return format!("{name}{mark}"),
        None => "missing".to_owned(),
    };
    format!("{parent} > {name}{mark}")
}

/// The paths of the spans and events of one trace, or of all.
fn tree(collector: &Collector, trace: Option<u128>) -> BTreeSet<String> {
    let mut spans = collector.spans();
    spans.retain(|span| trace.is_none_or(|trace| span.trace_id == trace.to_be_bytes()));
    let mut paths = BTreeSet::new();
    for span in &spans {
        let path = path(span, &spans);
        paths.extend(span.events.iter().map(|event| format!("{path}: {}", event.name)));
        paths.insert(path);
    }
    paths
}

/// Waits for a path from `root` to each of `leaves`. The hops between them depend on which node leads.
async fn expect(cluster: &ProcessCluster, collector: &Collector, trace: Option<u128>, root: &str, leaves: &[&str]) {
    for leaf in leaves {
        let find =
            async || tree(collector, trace).into_iter().find(|path| path.starts_with(root) && path.ends_with(leaf));
        cluster.eventually(&format!("{root} … {leaf} joins {:#?}", tree(collector, trace)), find).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn traces_lead_from_the_caller_to_the_device_across_a_change_of_leader() {
    let collector = Collector::start().await;
    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "telemetry", "otlp_endpoint", collector.endpoint());
        set(settings, "telemetry", "trace_ratio", 1.0);
    })
    .await;
    let lamp = cluster.register(LAMP, "luminaire").await;
    let other = cluster.register("harbour/lamp-2", "luminaire").await;
    let leader = cluster.leader_of("harbour").await;
    let follower = ClientConfig { endpoints: vec![cluster.address(leader % 3 + 1)], ..cluster.config() };
    let mut commands = CommandServiceClient::new(channel(follower).await);
    for (trace, level) in [(COMMAND, 43.25), (REFUSED, 443.25), (UNSAMPLED, 43.25)] {
        let mut request = Request::new(set_level(other.as_str(), level));
        request.get_mut().request_id = format!("private-{trace}");
        request.get_mut().timeout = Some(TIMEOUT.try_into().unwrap());
        request.metadata_mut().insert("traceparent", traceparent(trace).parse().unwrap());
        assert_eq!(commands.issue_command(request).await.is_ok(), trace != REFUSED);
    }
    let mut dim = cluster.program(&["twin", "set", LAMP, "dimmingLevel=43.25"]);
    assert!(dim.env("TRACEPARENT", traceparent(DESIRED)).output().await.unwrap().status.success());

    cluster.command(&["cluster", "drain", &leader.to_string()]).await;
    cluster
        .eventually("another node leads", async || (cluster.leader_of("harbour").await != leader).then_some(()))
        .await;
    let _devices = [lamp, other].map(|name| {
        let mut device = cluster.program(&["device", name.as_str(), "--obey"]);
        device.env("OTEL_EXPORTER_OTLP_ENDPOINT", collector.endpoint());
        device.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap()
    });

    for (trace, execution) in [(COMMAND, "execute command"), (DESIRED, "apply desired values")] {
        let leaves = [
            "shard actor > raft commit",
            "shard actor > device actor!: no gateway is connected",
            "shard actor > device actor: leader changed",
            &format!("shard actor > deliver > {execution} > wait for device"),
        ];
        expect(&cluster, &collector, Some(trace), "caller", &leaves).await;
    }
    expect(&cluster, &collector, Some(COMMAND), "caller > IssueCommand > route", &["forward > shard actor"]).await;
    expect(&cluster, &collector, Some(REFUSED), "caller > IssueCommand > route!", &["shard actor!"]).await;
    expect(&cluster, &collector, Some(DESIRED), "caller", &["store readings > route"]).await;
    expect(&cluster, &collector, None, "service step", &["shard actor > raft commit"]).await;
    assert_eq!(tree(&collector, Some(UNSAMPLED)), BTreeSet::new());
    let everything = format!("{:?}", collector.spans());
    for secret in ["43.25", "private-", "client:"] {
        assert!(!everything.contains(secret), "a span holds {secret}");
    }
}
