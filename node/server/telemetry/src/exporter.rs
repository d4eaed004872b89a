//! Runs the exports of one signal: each with a deadline, on a runtime of its own, and with its failure in the log.
//!
//! The SDK calls an exporter from a thread that does nothing else, so an export may block.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use opentelemetry_otlp::MetricExporter;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::metrics::Temporality;
use opentelemetry_sdk::metrics::data::ResourceMetrics;
use opentelemetry_sdk::metrics::exporter::PushMetricExporter;
use parking_lot::Mutex;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use crate::destination::OtlpDestination;
use crate::outage::ExportOutage;
use crate::transport::{OtlpClient, OtlpTransport};
use crate::{ExportLog, LogLevel};

pub(crate) struct Exporter<C> {
    transport: OtlpTransport,
    /// Never locked during an export: creating an instrument needs it.
    client: Mutex<Arc<C>>,
    outage: Mutex<ExportOutage>,
    flush_deadline: watch::Receiver<Option<Instant>>,
    log: ExportLog,
    runtime: ExportRuntime,
}

impl<C: OtlpClient> Exporter<C> {
    pub(crate) fn start(
        destination: OtlpDestination,
        resource: Resource,
        flush_deadline: watch::Receiver<Option<Instant>>,
        log: ExportLog,
    ) -> anyhow::Result<Self> {
        let runtime = ExportRuntime::start().context("a thread cannot be started")?;
        let transport = OtlpTransport { destination, resource, http_failure: Arc::default() };
        let client = {
            let _entered = runtime.inner().enter();
            Mutex::new(Arc::new(C::new(&transport)?))
        };
        let destination = &transport.destination;
        log(LogLevel::Info, &format!("exporting {} to {destination}", destination.signal));
        if !destination.has_tls() && (destination.authorities.is_some() || destination.identity.is_some()) {
            log(
                LogLevel::Warning,
                &format!("the certificates for {} are ignored: TLS needs an https:// endpoint", destination.signal),
            );
        }
        Ok(Self { transport, client, outage: Mutex::default(), flush_deadline, log, runtime })
    }

    /// Blocks until `export` has ended or was abandoned, and returns whether it succeeded.
    pub(crate) fn run(&self, export: impl AsyncFnOnce(&C) -> OTelSdkResult) -> bool {
        let destination = &self.transport.destination;
        let has_failed = self.outage.lock().is_ongoing();
        let outcome = self.runtime.inner().block_on(async {
            tokio::select! {
                biased;
                () = self.flush_expiry(has_failed) => Err(anyhow!("no response before the program ended")),
                outcome = self.attempt(has_failed, export) => outcome,
                () = sleep(destination.timeout) => Err(anyhow!("no response within {:?}", destination.timeout)),
            }
        });
        let signal = destination.signal;
        let mut outage = self.outage.lock();
        match &outcome {
            Ok(()) if outage.on_success() => {
                (self.log)(LogLevel::Info, &format!("exporting {signal} to {destination} works again"))
            }
            Err(cause) if outage.on_failure(Instant::now()) => {
                let line = format!("exporting {signal} to {destination} fails: {cause:#}; {}", destination.remedy());
                (self.log)(LogLevel::Warning, &line);
            }
            Ok(()) | Err(_) => {}
        }
        outcome.is_ok()
    }

    async fn attempt(&self, has_failed: bool, export: impl AsyncFnOnce(&C) -> OTelSdkResult) -> anyhow::Result<()> {
        if has_failed {
            // The connection may hang, or the certificates may have been renewed.
            let renewed = C::new(&self.transport)?;
            *self.client.lock() = Arc::new(renewed);
        }
        let client = self.client.lock().clone();
        export(&client).await.map_err(|error| match (self.transport.http_failure.lock().take(), error) {
            (Some(cause), _) => cause,
            (None, OTelSdkError::InternalFailure(cause)) => anyhow!(cause),
            (None, error) => error.into(),
        })
    }

    /// A program that ends does not wait for a collector whose last export has failed.
    async fn flush_expiry(&self, has_failed: bool) {
        let deadline = self.flush_deadline.clone().wait_for(Option::is_some).await.map(|deadline| *deadline);
        if !has_failed && let Ok(Some(deadline)) = deadline {
            sleep_until(deadline).await;
        }
    }
}

impl PushMetricExporter for Exporter<MetricExporter> {
    async fn export(&self, metrics: &ResourceMetrics) -> OTelSdkResult {
        self.run(async |client| client.export(metrics).await);
        Ok(())
    }

    fn force_flush(&self) -> OTelSdkResult {
        Ok(())
    }

    fn shutdown_with_timeout(&self, _timeout: Duration) -> OTelSdkResult {
        Ok(())
    }

    fn temporality(&self) -> Temporality {
        self.client.lock().temporality()
    }
}

/// A runtime that may be dropped within another one, and does not wait for a name server then.
struct ExportRuntime(Option<Runtime>);

impl ExportRuntime {
    fn start() -> std::io::Result<Self> {
        let runtime = Builder::new_multi_thread().worker_threads(1).thread_name("otlp").enable_all().build()?;
        Ok(Self(Some(runtime)))
    }

    fn inner(&self) -> &Runtime {
        self.0.as_ref().expect("only `drop` takes it")
    }
}

impl Drop for ExportRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
