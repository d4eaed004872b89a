//! The page of a node's metrics, from the source code of their instruments.
//!
//! A running node would not do as the source: it serves a metric only once that has a value. A test in
//! `node/tests/cluster/metrics.rs` compares this page with what nodes serve.
use std::collections::BTreeSet;

use super::markdown::{code, codes, sentences, table};
use crate::repository;

const INTRODUCTION: &str = "\
Each node serves these metrics in Prometheus format at `/metrics` of [its admin address](settings.md#admin). With
[`telemetry.otlp_endpoint`](settings.md#telemetry), it also sends them to a collector, under their OpenTelemetry names. A metric appears
once it has a value. The page also has the metrics of the log store, whose names start with `raft_engine_`.

The counts of a shard's devices, readings and commands are replicated, so each replica reports the same values. Take the maximum over the
nodes, not the sum. Parts, receivers, services, alarms and the duration of commands are reported by each shard's leader, so take their sum.
[Monitoring](../guide/monitoring.md) has alerts and a dashboard.

What services achieve is not here: those metrics are attributes of [the services](../services/README.md).

";

/// The calls that create an instrument, each with its type and its unit, unless `with_unit` names that.
const CONSTRUCTORS: [(&str, &str, &str); 9] = [
    ("= Timing {\n    name:", "histogram", "s"),
    ("show.gauge(", "gauge", ""),
    ("show.bytes(", "gauge", "By"),
    ("show.seconds(", "gauge", "s"),
    ("show.counter(", "counter", ""),
    ("show.total_seconds(", "counter", "s"),
    ("_counter(", "counter", ""),
    ("_gauge(", "gauge", ""),
    ("_histogram(", "histogram", ""),
];

/// The functions that add a label, and that label.
const LABELLERS: [(&str, &str); 3] = [("shard(", "shard"), ("by_label(", "shard"), ("by_peer(", "peer")];

pub(super) fn page() -> String {
    let sources = repository::sources();
    let sources = sources.iter().filter(|source| source.path.starts_with("node/server/src/"));
    let mut rows: Vec<_> = sources.flat_map(|source| instruments(&source.text)).collect();
    rows.sort();
    assert!(rows.len() > 20, "only {} instruments were found", rows.len());
    INTRODUCTION.to_owned() + &table(["metric", "type", "labels", "meaning", "OpenTelemetry name"], rows)
}

fn instruments(source: &str) -> Vec<[String; 5]> {
    let mut calls = Vec::new();
    for (call, kind, unit) in CONSTRUCTORS {
        let starts = source.match_indices(call).map(|(index, _)| index);
        let named = starts.filter(|start| source[start + call.len()..].trim_start().starts_with('"'));
        calls.extend(named.map(|start| (start, kind, unit)));
    }
    calls.sort_unstable();
    let ends = calls.iter().skip(1).map(|(start, ..)| *start).chain([source.len()]);
    let row = |(&(start, kind, unit), end): (&(usize, &str, &str), usize)| {
        let mut usage = &source[start..end];
        // The labels of an observed instrument are in its callback. Others get theirs further down in the file.
        if usage.starts_with("show.") {
            usage = usage.split("\n}\n").next().unwrap();
        }
        let name = first_text(usage);
        let unit = text_after(usage, ".with_unit(").unwrap_or(unit);
        let description = description(&source[..start], usage);
        let labels = codes(labels(usage), ", ");
        [code(prometheus_name(name, kind, unit)), kind.to_owned(), labels, sentences([description]), code(name)]
    };
    calls.iter().zip(ends).map(row).collect()
}

/// It is an argument, or in the variable `description`.
fn description<'a>(before: &'a str, usage: &'a str) -> &'a str {
    let after_name = usage.splitn(3, '"').nth(2).unwrap();
    let argument = usage.split_once(".with_description(").map_or(after_name, |(_, rest)| rest);
    if argument.trim_start_matches([',', ' ', '\n']).trim_start_matches("description: ").starts_with('"') {
        first_text(argument)
    } else {
        first_text(before.rsplit_once("let description =").unwrap().1)
    }
}

fn labels(usage: &str) -> BTreeSet<String> {
    let named =
        ["KeyValue::new(", "by_label(city, ", " label: "].into_iter().flat_map(|call| usage.split(call).skip(1));
    let named = named.filter(|rest| rest.starts_with('"')).map(first_text);
    let implied = LABELLERS.into_iter().filter(|(call, _)| usage.contains(call)).map(|(_, label)| label);
    let lists = usage.split("by_name([").skip(1).map(|rest| rest.split_once(']').unwrap().0);
    let listed = lists.flat_map(|list| list.split(',').map(first_text));
    named.chain(listed).chain(implied).map(|label| label.replace('.', "_")).collect()
}

fn prometheus_name(name: &str, kind: &str, unit: &str) -> String {
    let unit = match unit {
        "" => "",
        "s" => "_seconds",
        "By" => "_bytes",
        other => panic!("{name}: the manual does not know the unit `{other}`"),
    };
    let total = if kind == "counter" { "_total" } else { "" };
    format!("{}{unit}{total}", name.replace('.', "_"))
}

/// The content of the first string literal.
fn first_text(code: &str) -> &str {
    code.split('"').nth(1).unwrap()
}

fn text_after<'a>(code: &'a str, call: &str) -> Option<&'a str> {
    Some(first_text(code.split_once(call)?.1))
}
