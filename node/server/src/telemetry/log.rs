//! The log on standard error. Its most recent lines are also kept for diagnostics, and lines within a trace get the
//! trace and span ids.

use std::collections::VecDeque;
use std::io::{self, IsTerminal};

use parking_lot::Mutex;
use tracing_subscriber::fmt::MakeWriter;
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

/// Sets up the log of the process. A second node in the same process, as in tests, writes to the first node's log.
pub(super) fn install(config: &Telemetry) {
    if subscriber(config, io::stderr.and(|| Recent)).try_init().is_err() {
        tracing::debug!("logging is already initialised");
    }
}

fn subscriber<W>(config: &Telemetry, output: W) -> impl tracing::Subscriber + Send + Sync + use<W>
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let filter = EnvFilter::new(&config.log_filter);
    let lines = tracing_subscriber::fmt::layer().with_writer(WithTraceIds { output, format: config.log_format });
    let lines = lines.with_ansi(io::stderr().is_terminal());
    Registry::default().with(match config.log_format {
        LogFormat::Human => lines.with_filter(filter).boxed(),
        LogFormat::Json => lines.json().flatten_event(true).with_filter(filter).boxed(),
    })
}

/// Appends the ids of the current span to each line. The formatter writes a whole line at once, in the task that logs.
struct WithTraceIds<W> {
    output: W,
    format: LogFormat,
}

impl<'a, W: MakeWriter<'a>> MakeWriter<'a> for WithTraceIds<W> {
    type Writer = WithTraceIds<W::Writer>;

    fn make_writer(&'a self) -> Self::Writer {
        WithTraceIds { output: self.output.make_writer(), format: self.format }
    }
}

impl<W: io::Write> io::Write for WithTraceIds<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let Some(context) = kvarter_trace::current_context() else {
            return self.output.write_all(line).map(|()| line.len());
        };
        let trace = context.trace_id();
        let span = context.span_id();
        let (ids, end) = match self.format {
            LogFormat::Human => (format!(" trace_id={trace} span_id={span}"), "\n"),
            LogFormat::Json => (format!(r#","trace_id":"{trace}","span_id":"{span}""#), "}\n"),
        };
        let start = line.strip_suffix(end.as_bytes()).unwrap_or(line);
        self.output.write_all(&[start, ids.as_bytes(), end.as_bytes()].concat())?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

#[cfg(test)]
mod tests {
    use kvarter_trace::{Span, SpanKind};

    use super::*;
    use crate::telemetry::tests::config;

    const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
    const SPAN: &str = "b7ad6b7169203331";

    /// Logs one line outside of a trace and one within a trace, and returns both.
    fn lines(log_format: LogFormat) -> Vec<String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        let config = Telemetry { log_format, log_filter: format!("{}=info", module_path!()), ..config(String::new()) };
        tracing::subscriber::with_default(subscriber(&config, file.reopen().unwrap()), || {
            tracing::info!("outside");
            let _current = Span::entry("call", SpanKind::Server, &format!("00-{TRACE}-{SPAN}-01")).enter();
            tracing::info!("within");
        });
        std::fs::read_to_string(file).unwrap().lines().map(str::to_owned).collect()
    }

    #[test]
    fn a_line_within_a_trace_has_its_ids_in_both_formats() {
        let human = lines(LogFormat::Human);
        assert!(human[0].ends_with("outside"), "{human:?}");
        assert!(human[1].ends_with(&format!("within trace_id={TRACE} span_id={SPAN}")), "{human:?}");
        let json: serde_json::Value = serde_json::from_str(&lines(LogFormat::Json)[1]).unwrap();
        assert_eq!([&json["message"], &json["trace_id"], &json["span_id"]], ["within", TRACE, SPAN]);
    }
}
