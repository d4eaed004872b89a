//! The results of a scaling measurement as a page of plots.
use kvarter_simulator::LatencySummary;

use super::{ClusterResult, LittleResult, Scale};
use crate::page::{Axis, Page, Plot};

type Metric = fn(&ClusterResult) -> f64;
/// Title and unit of a plot, and its lines.
type Drawing = (&'static str, &'static str, &'static [(&'static str, Metric)]);

const THROUGHPUT: Drawing = ("Throughput", "readings/s", &[("most", |of| of.phase.records_per_s)]);
const COST: Drawing = ("Cost of a reading", "CPU s a million", &[("all nodes", |of| of.phase.cpu_us_per_record)]);
const WRITTEN: Drawing = ("Written for a reading", "bytes", &[("all nodes", |of| of.phase.written_bytes_per_record)]);
const MEMORY: Drawing = ("Resident memory of a node", "MB", &[("mean of all", |of| of.resident_bytes_per_node / 1e6)]);
const PREPARATION: Drawing = ("Time to register and attach", "s", &[("all", |of| of.prepare_s)]);
const LATENCY: Drawing = (
    "Latency from due to durable",
    "ms",
    &[("p99", |of| of.phase.latency.p99_ms), ("p50", |of| of.phase.latency.p50_ms)],
);

/// Clusters that differ in one number.
struct Series<'a> {
    clusters: &'a [ClusterResult],
    /// Name of the varying number.
    name: &'a str,
    number: Metric,
    axis: Axis,
}

impl Scale {
    /// One self-contained page with all plots.
    pub(crate) fn page(&self) -> String {
        let mut page = Page::new("How Kvarter scales on one machine");
        let Self { processors, clients, readings_per_batch, phase_s, warm_up_s, .. } = self;
        let Self { nodes_fixed, shards_fixed, devices_fixed, .. } = self;
        page.paragraph(&format!(
            "All nodes and {clients} clients share {processors} processors and one disk. Each client is a gateway stream with one \
             batch of {readings_per_batch} readings at a time. Every row is a fresh cluster, measured for {phase_s} s after \
             {warm_up_s} s of warm-up; processor time is that of all nodes together, in seconds for a million readings."
        ));
        if !self.little.is_empty() {
            page.heading(&format!("Small loads: {nodes_fixed} nodes, {shards_fixed} shards"));
            little(&mut page, &self.little);
        }
        // The numbers of devices and shards grow by factors.
        let devices = Series {
            clusters: &self.by_devices,
            name: "devices",
            number: |of| of.devices as f64,
            axis: Axis::Logarithmic,
        };
        if !devices.clusters.is_empty() {
            page.heading(&format!("Registered devices: {nodes_fixed} nodes, {shards_fixed} shards, at a fixed rate"));
            devices.write(&mut page, &[COST, MEMORY, LATENCY, PREPARATION]);
        }
        let nodes =
            Series { clusters: &self.by_nodes, name: "nodes", number: |of| of.nodes.into(), axis: Axis::Linear };
        if !nodes.clusters.is_empty() {
            page.heading(&format!("Nodes: {shards_fixed} shards, {devices_fixed} devices, at full speed"));
            page.paragraph(&format!(
                "A shard has three replicas, or one on a single node. The nodes share {processors} processors here: this shows \
                 the cost of replication and of more processes, but not the benefit of more machines."
            ));
            nodes.write(&mut page, &[THROUGHPUT, COST]);
        }
        let shards = Series {
            clusters: &self.by_shards,
            name: "shards",
            number: |of| of.shards.into(),
            axis: Axis::Logarithmic,
        };
        if !shards.clusters.is_empty() {
            page.heading(&format!("Shards: {nodes_fixed} nodes, {devices_fixed} devices, at full speed"));
            shards.write(&mut page, &[THROUGHPUT, COST, WRITTEN]);
        }
        page.finish()
    }
}

/// First loads with readings only, then those with commands.
fn little(page: &mut Page, loads: &[LittleResult]) {
    let head = ["readings/s", "commands/s", "processors", "reading p50 ms", "p99 ms", "command p50 ms", "p99 ms"];
    let latency = |summary: Option<LatencySummary>| {
        let ms = |of: fn(LatencySummary) -> f64| summary.map_or_else(|| "-".to_owned(), |it| format!("{:.1}", of(it)));
        [ms(|it| it.p50_ms), ms(|it| it.p99_ms)]
    };
    let rows = loads.iter().map(|load| {
        let LittleResult { readings_per_s, commands_per_s, cores, reading, command } = *load;
        let load = [format!("{readings_per_s:.0}"), format!("{commands_per_s:.0}"), format!("{cores:.2}")];
        load.into_iter().chain(latency(reading)).chain(latency(command)).collect()
    });
    page.table(&std::iter::once(head.map(str::to_owned).to_vec()).chain(rows).collect::<Vec<_>>());
    let readings = || loads.iter().filter(|load| load.commands_per_s == 0.0 && load.readings_per_s > 0.0);
    let points = |of: fn(&LittleResult) -> Option<f64>| {
        readings().filter_map(move |load| Some((load.readings_per_s, of(load)?)))
    };
    let mut cores =
        Plot::over("Cost of small loads", "readings/s", "processors").line("all nodes", points(|it| Some(it.cores)));
    let mut latency = Plot::over(LATENCY.0, "readings/s", LATENCY.1)
        .line("p99", points(|it| Some(it.reading?.p99_ms)))
        .line("p50", points(|it| Some(it.reading?.p50_ms)));
    for plot in [&mut cores, &mut latency] {
        plot.x.1 = Axis::Logarithmic;
        page.plot(plot);
    }
}

impl Series<'_> {
    fn write(&self, page: &mut Page, drawings: &[Drawing]) {
        let columns =
            ["readings/s", "asked /s", "CPU s/million", "bytes written/reading", "p50 ms", "p99 ms", "MB/node"];
        let head = std::iter::once(self.name).chain(columns).chain(["prepared in s"]).map(str::to_owned).collect();
        let rows = self.clusters.iter().map(|cluster| {
            let ClusterResult { phase, resident_bytes_per_node, prepare_s, .. } = cluster;
            vec![
                format!("{:.0}", (self.number)(cluster)),
                format!("{:.0}", phase.records_per_s),
                phase.asked_per_s.map_or_else(|| "-".to_owned(), |asked| format!("{asked:.0}")),
                format!("{:.1}", phase.cpu_us_per_record),
                format!("{:.0}", phase.written_bytes_per_record),
                format!("{:.1}", phase.latency.p50_ms),
                format!("{:.1}", phase.latency.p99_ms),
                format!("{:.0}", resident_bytes_per_node / 1e6),
                format!("{prepare_s:.1}"),
            ]
        });
        page.table(&std::iter::once(head).chain(rows).collect::<Vec<_>>());
        for (title, unit, lines) in drawings {
            let mut plot = Plot::over(title, self.name, unit);
            plot.x.1 = self.axis;
            for (name, metric) in *lines {
                plot = plot.line(name, self.clusters.iter().map(|cluster| ((self.number)(cluster), metric(cluster))));
            }
            page.plot(&plot);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compare::PhaseResult;

    #[test]
    fn the_page_shows_scaling_by_devices_nodes_and_shards() {
        let cluster = |devices, nodes, shards, records_per_s, cpu_us_per_record| {
            let phase = PhaseResult { records_per_s, cpu_us_per_record, ..PhaseResult::default() };
            ClusterResult { devices, nodes, shards, prepare_s: 1.0, resident_bytes_per_node: 2e8, phase }
        };
        let nodes = |nodes| cluster(10_000, nodes, 16, 77_777.0, 12.5);
        let scale = Scale {
            little: vec![LittleResult { readings_per_s: 1_000.0, cores: 0.37, ..LittleResult::default() }],
            by_devices: [10_000, 1_000_000].map(|devices| cluster(devices, 3, 16, 20_000.0, 31.5)).to_vec(),
            by_nodes: vec![nodes(1), nodes(3), nodes(5)],
            by_shards: vec![cluster(10_000, 3, 64, 66_666.0, 11.0)],
            ..Scale::default()
        };
        let html = scale.page();
        for cell in ["1000000", "5", "64", "31.5", "77777", "66666", "0.37"] {
            assert!(html.contains(&format!("<td>{cell}</td>")), "{cell} is missing");
        }
        assert_eq!(html.matches("<svg").count(), 2 + 4 + 2 + 3);
    }
}
