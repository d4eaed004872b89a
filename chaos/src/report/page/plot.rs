//! The plots of latency and of readings per second. In their SVG, x is seconds and y is a percentage from the top.
use maud::{Markup, html};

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

pub(super) fn latency(report: &Report, end_s: f64) -> Markup {
    let values = |line: &LatencyLine| report.seconds.iter().filter_map(line.value);
    let lines: Vec<_> = LINES.iter().filter(|line| values(line).next().is_some()).collect();
    if lines.is_empty() {
        return html! { div.legend { b { "Latency" } "no answer arrived" } };
    }
    let latencies = report.expectations.iter().filter(|expectation| !matches!(expectation.key, "outage" | "recovery"));
    let limits: Vec<_> = latencies.filter_map(|expectation| Some((expectation, expectation.limit_ms?))).collect();
    let exponent = |ms: f64| ms.max(LATENCY_FLOOR_MS).log10();
    let exponents = LINES.iter().flat_map(values).chain(limits.iter().map(|&(_, ms)| ms)).map(exponent);
    let bottom = exponents.clone().fold(f64::MAX, f64::min).floor();
    let top = exponents.fold(bottom + 1.0, f64::max).ceil();
    let y = |ms: f64| 100.0 * (top - exponent(ms)) / (top - bottom);
    let decades = (-1..9).map(f64::from).filter(|decade| (bottom..=top).contains(decade));
    html! {
        div.legend {
            b { "Latency" }
            @for line in &lines { span { i.line.(line.key) {} (line.title) } }
            @for (limit, ms) in &limits { span { i.line.limit.(limit.key) {} "limit for " (limit.title) ": " (span(*ms)) } }
        }
        div.plot.latency {
            @for ms in decades.map(|decade| 10_f64.powf(decade)) { (grid_line(y(ms), &span(ms))) }
            svg viewBox={ "0 0 " (end_s) " 100" } preserveAspectRatio="none" role="img" aria-label="Latency" {
                @for (limit, ms) in &limits { path.limit.(limit.key) d=(format!("M0 {:.1}H{end_s}", y(*ms))) {} }
                @for line in &lines { path.(line.key) d=(path(&report.seconds, |second| (line.value)(second).map(y))) {} }
            }
        }
    }
}

pub(super) fn readings(report: &Report, end_s: f64) -> Markup {
    let half = report.seconds.iter().map(|second| second.readings).fold(1, u64::max).div_ceil(2);
    let step = half.next_multiple_of(10_u64.pow(half.ilog10()));
    let y = |readings: u64| 100.0 - 50.0 * readings as f64 / step as f64;
    html! {
        div.legend { b { "Readings per second" } }
        div.plot {
            @for readings in [0, step, 2 * step] { (grid_line(y(readings), &grouped(readings))) }
            svg viewBox={ "0 0 " (end_s) " 100" } preserveAspectRatio="none" role="img" aria-label="Readings per second" {
                path.good d=(path(&report.seconds, |second| Some(y(second.readings)))) {}
            }
        }
    }
}

fn grid_line(y: f64, label: &str) -> Markup {
    html! { div.grid style=(format!("top:{y:.1}%")) { span.label { (label) } } }
}

/// An interval without a value is a gap. A value between two gaps is a dash.
fn path(seconds: &[Second], y: impl Fn(&Second) -> Option<f64>) -> String {
    let length = seconds.len().div_ceil(INTERVALS).max(1);
    let mut path = String::new();
    let mut is_drawing = false;
    for (index, interval) in seconds.chunks(length).enumerate() {
        let points = (index * length..).zip(interval).filter_map(|(x, second)| Some((x, y(second)?)));
        let highest = points.clone().min_by(|(_, a), (_, b)| a.total_cmp(b));
        let lowest = points.max_by(|(_, a), (_, b)| a.total_cmp(b));
        let mut extremes: Vec<_> = highest.into_iter().chain(lowest).collect();
        extremes.sort_by_key(|&(x, _)| x);
        extremes.dedup();
        is_drawing &= !extremes.is_empty();
        for (x, y) in extremes {
            path += &if is_drawing { format!("L{x}.5 {y:.1}") } else { format!("M{x} {y:.1}h.5") };
            is_drawing = true;
        }
    }
    path
}
