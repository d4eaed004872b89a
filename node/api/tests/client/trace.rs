//! The spans of calls and deliveries. The tracer provider is global, so each test has a trace of its own.

use std::sync::{Mutex, Once};
use std::time::Duration;

use kvarter_api::v1::connect_response::Message;
use kvarter_api::{Delivery, Span};
use opentelemetry::trace::{FutureExt as _, TraceContextExt as _};
use opentelemetry::{Context, TraceId, global};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use tonic::Code;

use crate::calls::{cluster, lamp};
use crate::device_gateway::{Fixture, command, desired};
use crate::node::refusal;

const FAR_S: i64 = 100_000_000_000;

static ENDED: Mutex<Vec<SpanData>> = Mutex::new(Vec::new());

#[derive(Debug)]
struct Recorder;

impl SpanExporter for Recorder {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        ENDED.lock().expect("no test panicked").extend(batch);
        Ok(())
    }
}

fn sampled(trace: u128) -> String {
    static INSTALLED: Once = Once::new();
    INSTALLED
        .call_once(|| global::set_tracer_provider(SdkTracerProvider::builder().with_simple_exporter(Recorder).build()));
    format!("00-{trace:032x}-b7ad6b7169203331-01")
}

/// The name and outcome of each span that has ended, and its `traceparent`.
fn ended(trace: u128) -> (Vec<String>, Vec<String>) {
    let describe = |span: &SpanData| {
        let outcome =
            span.attributes.iter().find(|it| matches!(it.key.as_str(), "error.type" | "kvarter.delivery.skipped"));
        let outcome = outcome.map_or("ok".into(), |it| it.value.as_str());
        (format!("{}: {outcome}", span.name), format!("00-{trace:032x}-{}-01", span.span_context.span_id()))
    };
    let spans = ENDED.lock().expect("no test panicked");
    spans.iter().filter(|span| span.span_context.trace_id() == TraceId::from(trace)).map(describe).unzip()
}

fn traced(mut message: Message, trace: u128) -> Message {
    match &mut message {
        Message::Command(command) => command.traceparent = sampled(trace),
        Message::Desired(desired) => desired.traceparent = sampled(trace),
        _ => {}
    }
    message
}

#[tokio::test(start_paused = true)]
async fn each_attempt_has_a_span_that_its_node_continues() {
    let (script, _nodes, client) = cluster([refusal(Code::Unavailable, "DRAINING")]).await;
    Span::remote(&sampled(1)).around(client.twin(&lamp(), Duration::ZERO)).await.unwrap();
    let (spans, traceparents) = ended(1);
    assert_eq!(spans, ["kvarter.v1.TwinService/GetTwin: DRAINING", "kvarter.v1.TwinService/GetTwin: ok"]);
    assert_eq!(*script.traceparents.lock().unwrap(), traceparents);
}

#[tokio::test(start_paused = true)]
async fn a_client_begins_no_trace_and_passes_an_unsampled_one_on() {
    let (script, _nodes, client) = cluster([]).await;
    let unsampled = sampled(2).replace("-01", "-00");
    client.twin(&lamp(), Duration::ZERO).await.unwrap();
    let context = Context::new().with_remote_span_context(kvarter_trace::parse_traceparent(&unsampled).unwrap());
    client.twin(&lamp(), Duration::ZERO).with_context(context).await.unwrap();
    assert_eq!(*script.traceparents.lock().unwrap(), [unsampled]);
}

#[tokio::test(start_paused = true)]
async fn only_a_batch_with_a_sampled_report_has_a_trace() {
    let fixture = Fixture::start(Vec::new()).await;
    fixture.report_level("a").await.unwrap();
    Span::remote(&sampled(3)).around(fixture.report_level("a")).await.unwrap().await.unwrap();
    fixture.report_level("a").await.unwrap().await.unwrap();
    let sent: Vec<_> = fixture.cluster.batches.borrow().iter().map(|batch| batch.traceparent.clone()).collect();
    assert_eq!(sent, [sampled(3), String::new()]);
}

#[tokio::test(start_paused = true)]
async fn each_delivery_has_a_span_with_its_outcome() {
    let mut fixture = Fixture::start(Vec::new()).await;
    fixture.cluster.deliver(traced(command("once", 2, FAR_S), 4)).await;
    let Ok(Delivery::Command(first)) = fixture.deliveries.next().await else { panic!("it is valid") };
    for message in [
        command("old", 1, FAR_S),
        command("once", 2, FAR_S),
        command("late", 2, 1),
        desired(1.0, 2),
        command("open", 2, FAR_S),
    ] {
        fixture.cluster.deliver(traced(message, 4)).await;
    }
    let Ok(Delivery::Desired { settings, .. }) = fixture.deliveries.next().await else { panic!("they are valid") };
    fixture.gateway.complete(&first, Err("jammed".to_owned())).await.unwrap();
    fixture.deliveries.next().await.unwrap();
    fixture.gateway.close(Duration::from_secs(30)).await;

    let (spans, traceparents) = ended(4);
    let expected = [
        "execute command: deposed_leader",
        "execute command: repeated",
        "execute command: late",
        "execute command: failed",
        "apply desired values: ok",
        "execute command: unanswered",
    ];
    assert_eq!(spans, expected);
    assert_eq!(traceparents[3], first.traceparent);
    assert_eq!(traceparents[4], settings[0].traceparent);
}
