//! Logs, traces and metrics of a node, through OpenTelemetry.
//!
//! Metrics are always on the Prometheus page. `kvarter-telemetry` also sends them, and traces, to a collector. `log`
//! writes to standard error, `rpc` measures and traces the calls of the API. Metrics of the cluster and the city are in
//! [`crate::metrics`].

mod log;
mod page;
mod rpc;

use std::sync::Arc;

use kvarter_cluster::Who;
use kvarter_telemetry::{ExportDefaults, ExportLog, LogLevel, OtelVariables, Providers};
use opentelemetry::metrics::Meter;
use opentelemetry_sdk::metrics::SdkMeterProvider;
use prometheus::Registry;

pub(crate) use log::recent as recent_log;
pub(crate) use page::MetricsPage;
pub(crate) use rpc::CallMeter;

use crate::config;

#[derive(Debug, thiserror::Error)]
pub enum TelemetryError {
    #[error("the metrics page cannot be built: {reason}")]
    Page { reason: opentelemetry_sdk::error::OTelSdkError },
}

/// The telemetry providers of a node.
pub(crate) struct Telemetry {
    registry: Registry,
    providers: Providers,
}

impl Telemetry {
    /// Starts metrics and tracing, and sets up the process's log. An unreachable collector does not delay the node.
    pub(crate) fn start(config: &config::Telemetry, node: &Who) -> Result<Self, TelemetryError> {
        log::install(config);
        let registry = Registry::new();
        let page = opentelemetry_prometheus::exporter()
            .with_registry(registry.clone())
            // All metrics have the same instrumentation scope, so a label for it would be useless.
            .scope_info_enabled(false)
            .build()
            .map_err(|reason| TelemetryError::Page { reason })?;
        let defaults = ExportDefaults {
            service_name: "kvarter",
            instance_id: node.to_string(),
            endpoint: config.otlp_endpoint.clone(),
            trace_ratio: config.trace_ratio,
        };
        // Unit tests share a process, and a global tracer provider would change their allocation counts.
        let variables = if cfg!(test) { OtelVariables::default() } else { OtelVariables::of_process() };
        let log: ExportLog = Arc::new(|level, line| match level {
            LogLevel::Info => tracing::info!("{line}"),
            LogLevel::Warning => tracing::warn!("{line}"),
        });
        let meters = SdkMeterProvider::builder().with_reader(page);
        Ok(Self { registry, providers: Providers::start(&defaults, &variables, meters, &log) })
    }

    pub(crate) fn meter(&self) -> Meter {
        self.providers.meter()
    }

    pub(crate) fn calls(&self) -> CallMeter {
        CallMeter::new(&self.meter())
    }

    /// Returns a handle that renders the current metrics, and that may outlive this value.
    pub(crate) fn page(&self) -> MetricsPage {
        MetricsPage(self.registry.clone())
    }

    /// Flushes the remaining traces and metrics, waiting for a second at most.
    pub(crate) async fn shutdown(self) {
        if let Err(error) = tokio::task::spawn_blocking(move || drop(self.providers)).await {
            tracing::warn!(%error, "the last traces and metrics were not sent");
        }
    }
}

#[cfg(test)]
pub(crate) mod tests;
