//! One load, or several with different rates, as a file for programs and a page for people.
use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::{CallReport, CommandReport, LoadReport, LoadSecond};
use crate::page::{Axis, Page, Plot};
use crate::resources::UsagePoint;

/// Distributions in one plot, so that they can be distinguished.
const LINES_MAX: usize = 7;

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct LoadStudy {
    pub devices: u32,
    pub districts: u32,
    pub streams: u32,
    pub linger_ms: f64,
    pub shards: usize,
    /// Time to register and attach the devices, before the first phase.
    pub prepare_s: f64,
    /// The goal of a search.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub search: Option<SearchResult>,
    pub phases: Vec<LoadPhase>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct SearchResult {
    pub p99_ms_bound: f64,
    /// The highest rate that met the bound during the whole last phase; `None` if there was none.
    pub rate_per_s: Option<f64>,
}

/// One rate for some time.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct LoadPhase {
    pub name: String,
    pub warm_up_s: f64,
    pub duration_s: f64,
    /// Results for the readings.
    pub report: LoadReport,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reads: Option<CallReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commands: Option<CommandReport>,
    pub seconds: Vec<LoadSecond>,
    /// Pairs of N and milliseconds: one reading in N was slower.
    pub one_in_slower_ms: Vec<(f64, f64)>,
    /// By node; empty if the nodes' processes are not on this machine.
    pub nodes: BTreeMap<u64, Vec<UsagePoint>>,
    pub failures: Vec<String>,
}

impl LoadPhase {
    /// The results in sentences.
    pub(crate) fn sentences(&self) -> Vec<String> {
        let mut sentences = vec![format!("Readings: {}.", self.report)];
        sentences.extend(self.reads.map(|reads| format!("Linearizable reads of twins: {reads}.")));
        sentences.extend(self.commands.map(|CommandReport { accepted, delivered, delivery }| {
            format!("Commands: {accepted}; {delivered} delivered, {delivery}.")
        }));
        sentences.extend(
            self.cpu_us_per_reading().map(|cost| format!("Processor time of all nodes: {cost:.1} µs per reading.")),
        );
        sentences.extend(self.failures.iter().map(|failure| format!("A stream ended: {failure}.")));
        sentences
    }

    /// Processor time of all nodes per reading, over the whole phase; `None` if the nodes could not be observed.
    pub(crate) fn cpu_us_per_reading(&self) -> Option<f64> {
        let mut busy_s = 0.0;
        for points in self.nodes.values() {
            let begins = std::iter::once(0.0).chain(points.iter().map(|point| point.at_s));
            busy_s +=
                points.iter().zip(begins).map(|(point, begin)| point.processors * (point.at_s - begin)).sum::<f64>();
        }
        let acknowledged = (self.report.sent - self.report.unanswered) as f64;
        (busy_s > 0.0 && acknowledged > 0.0).then(|| busy_s * 1e6 / acknowledged)
    }
}

impl fmt::Display for SearchResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bound = self.p99_ms_bound;
        match self.rate_per_s {
            Some(rate) => write!(f, "Highest rate found with a p99 of at most {bound} ms: {rate:.0} readings/s."),
            None => write!(f, "No rate had a p99 of at most {bound} ms."),
        }
    }
}

impl LoadStudy {
    /// One self-contained page with all plots.
    pub(crate) fn page(&self) -> String {
        let mut page = Page::new("Kvarter under load");
        let Self { devices, districts, streams, linger_ms, shards, prepare_s, .. } = self;
        page.paragraph(&format!(
            "Open loop: readings are sent on a fixed schedule, without waiting for responses. Latency is the time from when \
             a reading was due to its durable acknowledgement. {devices} devices in {districts} districts and {shards} shards, \
             {streams} gateway streams, readings that are due within {linger_ms} ms in one batch; registered and attached \
             in {prepare_s:.1} s."
        ));
        if let Some(search) = &self.search {
            page.paragraph(&search.to_string());
        }
        page.table(&self.table());
        page.plot(&self.distribution());
        for phase in &self.phases {
            phase.write(&mut page);
        }
        page.finish()
    }

    fn table(&self) -> Vec<Vec<String>> {
        let head = [
            "phase",
            "asked /s",
            "reached /s",
            "",
            "p50 ms",
            "p99 ms",
            "p99.9 ms",
            "max ms",
            "errors",
            "CPU µs/reading",
        ];
        let mut rows = vec![head.map(str::to_owned).to_vec()];
        for phase in &self.phases {
            let LoadReport { asked_per_s, rate_per_s, is_rate_reached, latency, .. } = &phase.report;
            let errors = phase.report.errors + phase.report.rejected + phase.report.unanswered;
            rows.push(vec![
                phase.name.clone(),
                format!("{asked_per_s:.0}"),
                format!("{rate_per_s:.0}"),
                if *is_rate_reached { String::new() } else { "not reached".to_owned() },
                format!("{:.1}", latency.p50_ms),
                format!("{:.1}", latency.p99_ms),
                format!("{:.1}", latency.p999_ms),
                format!("{:.1}", latency.max_ms),
                errors.to_string(),
                phase.cpu_us_per_reading().map_or_else(|| "-".to_owned(), |cost| format!("{cost:.1}")),
            ]);
        }
        rows
    }

    fn distribution(&self) -> Plot {
        let mut plot = Plot::over("Latency distribution: one reading in N is slower", "N", "ms");
        (plot.x.1, plot.y.1) = (Axis::Logarithmic, Axis::Logarithmic);
        // The last phases first: for a search, these are the result and the closest trials.
        self.phases.iter().rev().take(LINES_MAX).fold(plot, |plot, phase| {
            let name = format!("{:.0}/s, {} s", phase.report.asked_per_s, phase.duration_s);
            plot.line(&name, phase.one_in_slower_ms.iter().copied())
        })
    }
}

impl LoadPhase {
    fn write(&self, page: &mut Page) {
        page.heading(&self.name);
        let Self { duration_s, warm_up_s, .. } = self;
        page.paragraph(&format!("{duration_s} s, of which the first {warm_up_s} s are not in the latencies."));
        self.sentences().iter().for_each(|sentence| page.paragraph(sentence));
        let line = |metric: fn(&LoadSecond) -> u64| {
            self.seconds.iter().map(move |second| (f64::from(second.until_s), metric(second) as f64))
        };
        let latency = |metric: fn(&LoadSecond) -> f64| {
            let answered = self.seconds.iter().filter(|second| second.acknowledged > 0);
            answered.map(move |second| (f64::from(second.until_s), metric(second)))
        };
        let end = self.duration_s.ceil();
        let asked = self.report.asked_per_s;
        let mut plots = vec![
            Plot::over("Throughput", "s", "readings/s")
                .line("acknowledged", line(|second| second.acknowledged))
                .line("asked for", [(0.0, asked), (end, asked)]),
        ];
        let mut percentiles = Plot::over("Latency of what was acknowledged in a second", "s", "ms")
            .line("max", latency(|second| second.latency.max_ms))
            .line("p99", latency(|second| second.latency.p99_ms))
            .line("p90", latency(|second| second.latency.p90_ms))
            .line("p50", latency(|second| second.latency.p50_ms));
        percentiles.y.1 = Axis::Logarithmic;
        plots.push(percentiles);
        plots.push(
            Plot::over("Errors", "s", "in a second")
                .line("rejected", line(|second| second.rejected))
                .line("lost connections", line(|second| second.disconnects)),
        );
        let of_nodes = |title: &str, unit: &str, metric: fn(&UsagePoint) -> f64| {
            self.nodes.iter().fold(Plot::over(title, "s", unit), |plot, (node, points)| {
                plot.line(&format!("node {node}"), points.iter().map(|point| (point.at_s, metric(point))))
            })
        };
        if !self.nodes.is_empty() {
            let resident = |point: &UsagePoint| point.resident_bytes as f64 / 1e6;
            plots.push(of_nodes("Processors busy", "processors", |point| point.processors));
            plots.push(of_nodes("Resident memory", "MB", resident));
            plots.push(of_nodes("Written to the disk", "MB/s", |point| point.written_bytes_per_s / 1e6));
        }
        for mut plot in plots {
            if self.warm_up_s > 0.0 {
                plot.marks.push((self.warm_up_s, "measured from here".to_owned()));
            }
            page.plot(&plot);
        }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_simulator::LatencySummary;

    use super::*;

    fn phase() -> LoadPhase {
        let latency = LatencySummary { p50_ms: 2.0, p99_ms: 9.0, ..LatencySummary::default() };
        let report =
            LoadReport { sent: 1_000_000, asked_per_s: 500.0, rate_per_s: 400.0, latency, ..LoadReport::default() };
        let point = |at_s| UsagePoint { at_s, processors: 0.5, ..UsagePoint::default() };
        LoadPhase {
            name: "500 /s".to_owned(),
            warm_up_s: 1.0,
            duration_s: 4.0,
            report,
            seconds: (1..=4)
                .map(|until_s| LoadSecond { until_s, acknowledged: 400, ..LoadSecond::default() })
                .collect(),
            one_in_slower_ms: vec![(1.0, 0.5), (100.0, 9.0)],
            nodes: BTreeMap::from([(1, vec![point(2.0), point(4.0)]), (2, vec![point(4.0)])]),
            ..LoadPhase::default()
        }
    }

    #[test]
    fn a_page_has_every_plot_and_reports_what_was_not_reached() {
        let search = Some(SearchResult { p99_ms_bound: 100.0, rate_per_s: None });
        let study = LoadStudy { search, phases: vec![phase()], ..LoadStudy::default() };
        let page = study.page();
        assert_eq!(page.matches("<svg").count(), 7, "{page}");
        assert!(page.contains("not reached") && page.contains("No rate had a p99 of at most 100 ms"), "{page}");
    }

    #[test]
    fn the_cost_of_a_reading_is_that_of_all_nodes() {
        // Two nodes, each using half a processor for four seconds: 4 s for a million readings.
        let cost = phase().cpu_us_per_reading().unwrap();
        assert!((cost - 4.0).abs() < 1e-9, "{cost}");
        assert_eq!(LoadPhase { nodes: BTreeMap::new(), ..phase() }.cpu_us_per_reading(), None);
    }
}
