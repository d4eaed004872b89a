//! The Prometheus page: our metrics, and those of the log store.

use anyhow::anyhow;
use prometheus::{Registry, TextEncoder};

#[derive(Clone)]
pub(crate) struct MetricsPage(pub(super) Registry);

impl MetricsPage {
    pub(crate) const CONTENT_TYPE: &str = prometheus::TEXT_FORMAT;

    /// The current metrics in Prometheus' text format.
    pub(crate) fn render(&self) -> anyhow::Result<String> {
        let families = crate::metrics::with_empty_histograms(self.0.gather());
        let mut page = TextEncoder::new().encode_to_string(&families)?;
        // The log store uses the process-wide registry of an older Prometheus crate, which is not exported to
        // collectors. So we also measure the duration of syncs ourselves (`kvarter.log.sync.duration`).
        let of_log = prometheus_of_log::TextEncoder::new().encode_utf8(&prometheus_of_log::gather(), &mut page);
        of_log.map_err(|error| anyhow!("log store: {error}"))?;
        Ok(page)
    }
}
