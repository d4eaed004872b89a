//! Tests that metrics appear on the Prometheus page. Their export is tested in `kvarter-telemetry`.

use kvarter_cluster::NodeId;
use opentelemetry::KeyValue;

use super::*;

pub(crate) fn config(otlp_endpoint: String) -> config::Telemetry {
    let log_filter = "off".to_owned();
    config::Telemetry { otlp_endpoint, trace_ratio: 0.0, log_format: config::LogFormat::Human, log_filter }
}

#[test]
fn instruments_appear_on_the_page_with_the_node() {
    let telemetry = Telemetry::start(&config(String::new()), &Who::Id(NodeId(7))).expect("started");
    telemetry.meter().u64_counter("kvarter.test.things").build().add(3, &[KeyValue::new("outcome", "stored")]);
    let page = telemetry.page().render().expect("rendered");
    assert!(page.contains("kvarter_test_things_total{outcome=\"stored\""), "{page}");
    assert!(page.contains("service_instance_id=\"node-7\""), "{page}");
}
