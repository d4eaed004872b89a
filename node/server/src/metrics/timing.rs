//! Duration histograms whose series appear on the Prometheus page even before their first event.
//!
//! Prometheus' `rate()` misses the event with which a series first appears, and OpenTelemetry's SDK exports no empty
//! histograms. So the page adds empty ones itself. OTLP does not need them, since its points have a start time.

use std::time::Duration;

use opentelemetry::KeyValue;
use opentelemetry::metrics::Meter;
use prometheus::core::Collector;
use prometheus::proto::{Metric, MetricFamily};
use prometheus::{Histogram, HistogramOpts};

use super::{commands, proposals};

pub(super) struct Timing {
    pub(super) name: &'static str,
    pub(super) description: &'static str,
    pub(super) boundaries_s: &'static [f64],
    pub(super) label: &'static str,
    pub(super) values: &'static [&'static str],
}

impl Timing {
    /// Returns a function that records a duration under a value of the label.
    pub(super) fn recorder(&self, meter: &Meter) -> impl Fn(Duration, &'static str) + use<> {
        let histogram = meter.f64_histogram(self.name).with_unit("s").with_description(self.description);
        let histogram = histogram.with_boundaries(self.boundaries_s.to_vec()).build();
        let label = self.label;
        move |took, value| histogram.record(took.as_secs_f64(), &[KeyValue::new(label, value)])
    }

    fn add_if_missing(&self, value: &str, families: &mut Vec<MetricFamily>) {
        let name = format!("{}_seconds", self.name.replace('.', "_"));
        let options = HistogramOpts::new(&name, self.description).buckets(self.boundaries_s.to_vec());
        let empty = Histogram::with_opts(options.const_label(self.label, value)).expect("the constants are valid");
        let has_value = |series: &Metric| series.get_label().iter().any(|label| label.value() == value);
        match families.iter_mut().find(|family| family.name() == name) {
            Some(family) if family.get_metric().iter().any(has_value) => {}
            Some(family) => family.mut_metric().push(prometheus::core::Metric::metric(&empty)),
            None => families.extend(empty.collect()),
        }
    }
}

/// Adds an empty histogram for each series that has had no event yet.
pub(crate) fn with_empty_histograms(mut families: Vec<MetricFamily>) -> Vec<MetricFamily> {
    for timing in [commands::DURATION, proposals::DURATION] {
        timing.values.iter().for_each(|value| timing.add_if_missing(value, &mut families));
    }
    families
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use opentelemetry::metrics::MeterProvider;
    use opentelemetry_sdk::metrics::SdkMeterProvider;
    use prometheus::{Registry, TextEncoder};

    use super::*;

    #[test]
    fn histogram_series_exist_before_their_first_event() {
        let registry = Registry::new();
        let reader = opentelemetry_prometheus::exporter().with_registry(registry.clone()).scope_info_enabled(false);
        let provider = SdkMeterProvider::builder().with_reader(reader.build().unwrap()).build();
        let page = || TextEncoder::new().encode_to_string(&with_empty_histograms(registry.gather())).unwrap();
        let before = page();
        commands::DURATION.recorder(&provider.meter("test"))(Duration::from_secs(3), "failed");
        let after = page();
        let series = |page: &str| -> BTreeSet<String> {
            page.lines().map(|line| line.rsplit_once(' ').unwrap().0.to_owned()).collect()
        };
        assert_eq!(series(&before), series(&after));
        assert_eq!(before.lines().count(), after.lines().count());
        assert!(before.contains("kvarter_command_duration_seconds_count{state=\"failed\"} 0\n"), "{before}");
        assert!(after.contains("kvarter_command_duration_seconds_count{state=\"failed\"} 1\n"), "{after}");
    }
}
