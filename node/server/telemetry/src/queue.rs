//! The SDK's batch span processor, with a warning when its queue overflows. The SDK itself drops such spans silently.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use opentelemetry::Context;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{BatchConfigBuilder, BatchSpanProcessor, Span, SpanData, SpanExporter, SpanProcessor};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::exporter::Exporter;
use crate::outage::ExportOutage;
use crate::{ExportLog, LogLevel, OtelVariables};

/// OpenTelemetry's defaults.
const QUEUE_SPANS_DEFAULT: usize = 2048;
const BATCH_SPANS_DEFAULT: usize = 512;
const DELAY_DEFAULT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct SpanQueue {
    batches: BatchSpanProcessor,
    capacity: usize,
    counts: Arc<SpanCounts>,
}

#[derive(Debug, Default)]
struct SpanCounts {
    queued: AtomicUsize,
    /// Since the last export.
    dropped: AtomicUsize,
}

impl SpanQueue {
    pub(crate) fn new(
        exporter: Exporter<opentelemetry_otlp::SpanExporter>,
        variables: &OtelVariables,
        log: ExportLog,
    ) -> Self {
        // The SDK would also accept values such as 0, with which it spins or sends nothing.
        let capacity = variables.number("OTEL_BSP_MAX_QUEUE_SIZE").unwrap_or(QUEUE_SPANS_DEFAULT);
        let config = BatchConfigBuilder::default()
            .with_max_queue_size(capacity)
            .with_max_export_batch_size(
                variables.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE").unwrap_or(BATCH_SPANS_DEFAULT),
            )
            .with_scheduled_delay(variables.duration("OTEL_BSP_SCHEDULE_DELAY").unwrap_or(DELAY_DEFAULT))
            .build();
        let counts = Arc::<SpanCounts>::default();
        let consumer = SpanConsumer { exporter, counts: counts.clone(), overflow: Mutex::default(), log };
        Self { batches: BatchSpanProcessor::new(consumer, config), capacity, counts }
    }
}

impl SpanProcessor for SpanQueue {
    fn on_start(&self, _span: &mut Span, _parent: &Context) {}

    fn on_end(&self, span: SpanData) {
        if self.counts.queued.fetch_add(1, Relaxed) < self.capacity {
            self.batches.on_end(span);
        } else {
            self.counts.queued.fetch_sub(1, Relaxed);
            self.counts.dropped.fetch_add(1, Relaxed);
        }
    }

    fn force_flush(&self) -> OTelSdkResult {
        self.batches.force_flush()
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.batches.shutdown_with_timeout(timeout)
    }
}

struct SpanConsumer {
    exporter: Exporter<opentelemetry_otlp::SpanExporter>,
    counts: Arc<SpanCounts>,
    overflow: Mutex<ExportOutage>,
    log: ExportLog,
}

impl SpanExporter for SpanConsumer {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        self.counts.queued.fetch_sub(batch.len(), Relaxed);
        let is_sent = self.exporter.run(async |client| client.export(batch).await);
        let dropped = self.counts.dropped.swap(0, Relaxed);
        if dropped == 0 {
            self.overflow.lock().on_success();
        } else if is_sent && self.overflow.lock().on_failure(Instant::now()) {
            let remedy = "lower OTEL_TRACES_SAMPLER_ARG, or raise OTEL_BSP_MAX_QUEUE_SIZE";
            (self.log)(LogLevel::Warning, &format!("the span queue was full and dropped {dropped}: {remedy}"));
        }
        Ok(())
    }
}

impl fmt::Debug for SpanConsumer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("SpanConsumer").finish_non_exhaustive()
    }
}
