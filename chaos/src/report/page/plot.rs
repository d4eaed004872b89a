//! The plots of latency and of readings per second. In their SVG, x is seconds and y is a percentage from the top.
use kvarter_plots::{Axis, trace};
use maud::{Html, html};

use crate::report::summary::grouped;
use crate::report::{Report, Second, span};

/// A line has at most this many intervals, each with its lowest and its highest value.
const INTERVALS: usize = 600;
/// A logarithmic axis has no zero.
const LATENCY_FLOOR_MS: f64 = 0.1;

struct LatencyLine {
    /// Its class, and the key of the expectation that limits it.
    key: &'static str,
    title: &'static str,
    value: fn(&Second) -> Option<f64>,
}

const LINES: [LatencyLine; 3] = [
    LatencyLine { key: "readings_p50", title: "readings, p50", value: |second| second.readings_p50_ms },
    LatencyLine { key: "readings_p99", title: "readings, p99", value: |second| second.readings_p99_ms },
    LatencyLine { key: "commands_p99", title: "commands, p99", value: |second| second.commands_p99_ms },
];

pub(super) fn latency(report: &Report, end_s: f64) -> Html {
    let values = |line: &LatencyLine| report.seconds.iter().filter_map(line.value);
    let lines: Vec<_> = LINES.iter().filter(|line| values(line).next().is_some()).collect();
    if lines.is_empty() {
        return html! { div.legend { b { "Latency" } "no answer arrived" } };
    }
    let latencies = report.expectations.iter().filter(|expectation| !matches!(expectation.key, "outage" | "recovery"));
    let limits: Vec<_> = latencies.filter_map(|expectation| Some((expectation, expectation.limit_ms?))).collect();
    let all = LINES.iter().flat_map(values).chain(limits.iter().map(|&(_, ms)| ms));
    let y = Axis::logarithmic(all.map(|ms| ms.max(LATENCY_FLOOR_MS))).over(100.0, 0.0);
    html! {
        div.legend {
            b { "Latency" }
            @for line in &lines { span { i.line.(line.key) {} (line.title) } }
            @for (limit, ms) in &limits { span { i.line.limit.(limit.key) {} "limit for " (limit.title) ": " (span(*ms)) } }
        }
        div.plot.latency {
            @for ms in y.ticks() { (grid_line(y.at(ms), &span(ms))) }
            svg viewBox={ "0 0 " (end_s) " 100" } preserveAspectRatio="none" role="img" aria-label="Latency" {
                @for (limit, ms) in &limits { path.limit.(limit.key) d=(format!("M0 {:.1}H{end_s}", y.at(*ms))) {} }
                @for line in &lines { path.(line.key) d=(path(&report.seconds, y, line.value)) {} }
            }
        }
    }
}

pub(super) fn readings(report: &Report, end_s: f64) -> Html {
    let half = report.seconds.iter().map(|second| second.readings).fold(1, u64::max).div_ceil(2);
    let step = half.next_multiple_of(10_u64.pow(half.ilog10()));
    let y = Axis::between(0.0, 2.0 * step as f64).over(100.0, 0.0);
    html! {
        div.legend { b { "Readings per second" } }
        div.plot {
            @for readings in [0, step, 2 * step] { (grid_line(y.at(readings as f64), &grouped(readings))) }
            svg viewBox={ "0 0 " (end_s) " 100" } preserveAspectRatio="none" role="img" aria-label="Readings per second" {
                path.good d=(path(&report.seconds, y, |second| Some(second.readings as f64))) {}
            }
        }
    }
}

fn grid_line(y: f64, label: &str) -> Html {
    html! { div.grid style=(format!("top:{y:.1}%")) { span.label { (label) } } }
}

/// An interval without a value is a gap. A value between two gaps is a dot.
fn path(seconds: &[Second], y: Axis, value: impl Fn(&Second) -> Option<f64>) -> String {
    let length = seconds.len().div_ceil(INTERVALS).max(1) as f64;
    let points = (0..).zip(seconds).filter_map(|(index, second)| Some((f64::from(index), value(second)?)));
    trace(&Vec::from_iter(points), |x| (x / length).floor() * length + 0.5, |value| y.at(value), length + 1.0)
}
