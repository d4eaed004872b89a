//! Sends a program's traces and metrics to a collector, as the `OTEL_*` variables say. Start at [`Providers`].
//!
//! OpenTelemetry's SDK samples, batches, encodes and retries. This crate adds what the SDK lacks: it reports wrong
//! variables and lost data, reads certificates, and has no default endpoint. No fault here stops the program.
//! Spans are created with `kvarter-trace`.

mod destination;
mod exporter;
mod outage;
mod queue;
mod transport;
mod variables;

use std::sync::Arc;
use std::time::Duration;

use opentelemetry::metrics::{Meter, MeterProvider as _};
use opentelemetry::{KeyValue, global};
use opentelemetry_otlp::{MetricExporter, SpanExporter};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::metrics::{MeterProviderBuilder, PeriodicReader, SdkMeterProvider};
use opentelemetry_sdk::resource::TelemetryResourceDetector;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::destination::{OtlpDestination, OtlpSignal};
use crate::exporter::Exporter;
use crate::queue::SpanQueue;
use crate::transport::OtlpClient;
pub use crate::variables::OtelVariables;

/// Data that is not sent within this time at the end is lost.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
const METRIC_INTERVAL_DEFAULT: Duration = Duration::from_secs(60);

/// A program's own settings. The variables override them.
pub struct ExportDefaults {
    pub service_name: &'static str,
    pub instance_id: String,
    /// Empty: none.
    pub endpoint: String,
    /// The fraction of new traces that is sampled.
    pub trace_ratio: f64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogLevel {
    Info,
    Warning,
}

/// Writes a line to the program's log. Lines contain no secrets.
pub type ExportLog = Arc<dyn Fn(LogLevel, &str) + Send + Sync>;

/// The tracer provider and the meter provider of a program.
///
/// Dropping it sends the remaining data, which blocks for a second at most.
pub struct Providers {
    tracers: Option<SdkTracerProvider>,
    meters: SdkMeterProvider,
    flush_deadline: watch::Sender<Option<Instant>>,
}

impl Providers {
    /// Also sets the global tracer provider, if traces have an endpoint. It does not wait for a collector.
    ///
    /// `meters` may have readers of its own, which no variable disables.
    pub fn start(
        defaults: &ExportDefaults,
        variables: &OtelVariables,
        meters: MeterProviderBuilder,
        log: &ExportLog,
    ) -> Self {
        let providers = Self::new(defaults, variables, meters, log);
        if let Some(tracers) = &providers.tracers {
            global::set_tracer_provider(tracers.clone());
        }
        providers
    }

    /// Like [`Self::start`], for a program whose metrics use the global meter provider.
    pub fn start_global(defaults: &ExportDefaults, log: &ExportLog) -> Self {
        let providers = Self::start(defaults, &OtelVariables::of_process(), SdkMeterProvider::builder(), log);
        global::set_meter_provider(providers.meters.clone());
        providers
    }

    fn new(
        defaults: &ExportDefaults,
        variables: &OtelVariables,
        mut meters: MeterProviderBuilder,
        log: &ExportLog,
    ) -> Self {
        for warning in variables.warnings() {
            log(LogLevel::Warning, warning);
        }
        let resource = resource(defaults, variables);
        let flush_deadline = watch::Sender::new(None);
        let setup = ExporterSetup { defaults, variables, resource: &resource, flush_deadline: &flush_deadline, log };
        let tracers = setup.exporter::<SpanExporter>(OtlpSignal::Traces).map(|exporter| {
            SdkTracerProvider::builder()
                .with_resource(resource.clone())
                .with_sampler(variables.sampler(defaults.trace_ratio))
                .with_span_processor(SpanQueue::new(exporter, variables, log.clone()))
                .build()
        });
        if let Some(exporter) = setup.exporter::<MetricExporter>(OtlpSignal::Metrics) {
            let interval = variables.duration("OTEL_METRIC_EXPORT_INTERVAL").unwrap_or(METRIC_INTERVAL_DEFAULT);
            meters = meters.with_reader(PeriodicReader::builder(exporter).with_interval(interval).build());
        }
        Self { tracers, meters: meters.with_resource(resource).build(), flush_deadline }
    }

    pub fn meter(&self) -> Meter {
        self.meters.meter("kvarter")
    }
}

impl Drop for Providers {
    fn drop(&mut self) {
        self.flush_deadline.send_replace(Some(Instant::now() + FLUSH_TIMEOUT));
        // The exporters log their own failures.
        if let Some(tracers) = &self.tracers {
            drop(tracers.shutdown());
        }
        drop(self.meters.shutdown());
    }
}

/// What the exporters of both signals are built from.
struct ExporterSetup<'a> {
    defaults: &'a ExportDefaults,
    variables: &'a OtelVariables,
    resource: &'a Resource,
    flush_deadline: &'a watch::Sender<Option<Instant>>,
    log: &'a ExportLog,
}

impl ExporterSetup<'_> {
    fn exporter<C: OtlpClient>(&self, signal: OtlpSignal) -> Option<Exporter<C>> {
        let destination = OtlpDestination::read(signal, self.variables, &self.defaults.endpoint).transpose()?;
        let exporter = destination.and_then(|destination| {
            Exporter::start(destination, self.resource.clone(), self.flush_deadline.subscribe(), self.log.clone())
        });
        exporter
            .inspect_err(|error| (self.log)(LogLevel::Warning, &format!("{signal} are not exported: {error:#}")))
            .ok()
    }
}

/// Later attributes replace earlier ones.
fn resource(defaults: &ExportDefaults, variables: &OtelVariables) -> Resource {
    Resource::builder_empty()
        .with_detector(Box::new(TelemetryResourceDetector))
        .with_service_name(defaults.service_name)
        .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
        .with_attribute(KeyValue::new("service.instance.id", defaults.instance_id.clone()))
        .with_attributes(variables.resource_attributes())
        .with_attributes(variables.text("OTEL_SERVICE_NAME").map(|name| KeyValue::new("service.name", name.to_owned())))
        .build()
}

#[cfg(test)]
mod tests;
