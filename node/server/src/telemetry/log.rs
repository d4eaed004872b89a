//! The log on standard error, whose end is also kept for diagnostics, and the export of spans to the tracer.

use std::collections::VecDeque;
use std::io::{self, IsTerminal};

use opentelemetry_sdk::trace::SdkTracer;
use parking_lot::Mutex;
use tracing::Subscriber;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::writer::MakeWriterExt;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry};

use crate::config::{LogFormat, Telemetry};

/// The last lines of the process's log.
static RECENT: Mutex<VecDeque<u8>> = Mutex::new(VecDeque::new());
const RECENT_BYTES_MAX: usize = 1 << 20;

struct Recent;

impl io::Write for Recent {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut recent = RECENT.lock();
        recent.extend(line);
        let excess = recent.len().saturating_sub(RECENT_BYTES_MAX);
        recent.drain(..excess);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(crate) fn recent() -> String {
    let recent: Vec<u8> = RECENT.lock().iter().copied().collect();
    String::from_utf8_lossy(&recent).into_owned()
}

/// Sets up the log of the process. A second node in one process, as in tests, writes to the first one's.
pub(super) fn install(config: &Telemetry, tracer: Option<SdkTracer>) {
    if subscriber(config, tracer).try_init().is_err() {
        tracing::debug!("logging is already initialised");
    }
}

pub(super) fn subscriber(config: &Telemetry, tracer: Option<SdkTracer>) -> impl Subscriber + Send + Sync + use<> {
    let filter = EnvFilter::new(&config.log_filter);
    let lines = tracing_subscriber::fmt::layer().with_writer(io::stderr.and(|| Recent));
    let lines = lines.with_ansi(io::stderr().is_terminal());
    let lines = match config.log_format {
        LogFormat::Human => lines.with_filter(filter).boxed(),
        LogFormat::Json => lines.json().flatten_event(true).with_filter(filter).boxed(),
    };
    // Only our own spans: exporting those of the exporter's connection would create new ones without end.
    let ours = Targets::new().with_target("kvarter", LevelFilter::INFO);
    // An `Option` as a layer has no filter, so the registry would keep the libraries' spans that `filter` excludes.
    // With `and_then`, the level of `ours` would also apply to the lines.
    let mut layers = vec![lines];
    if let Some(tracer) = tracer {
        layers.push(tracing_opentelemetry::layer().with_tracer(tracer).with_filter(ours).boxed());
    }
    Registry::default().with(layers)
}
