//! Medians and ranges over the rounds, and ratios, as one object for programs and a table for people.
use std::fmt;

use clap::ValueEnum;
use kvarter_api::v1::ReadingBatch;
use prost::Message;
use serde::Serialize;
use serde_json::{Value, json};

use super::entries::EntriesResult;
use super::plan::{BATCH_CLIENTS, ComparePlan, DEVICES, Measurement, NODES, RECORDS_PER_BATCH, Setting};
use super::system::Clients;
use super::turn::{PhaseResult, RateResults, RequestShapes, TurnResult};
use crate::load::Serial;

/// The same quantity of both systems.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Contrast<T> {
    pub kvarter: T,
    pub etcd: T,
}

/// A comparison with all its results. Those of parts that were not requested are absent.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Comparison {
    pub setting: Setting,
    pub shapes: Option<Contrast<RequestShapes>>,
    /// One turn of each system.
    pub rounds: Vec<Contrast<TurnResult>>,
    /// One for each round.
    pub entries: Vec<Contrast<EntriesResult>>,
}

/// The lowest and the highest value of all rounds. Each ratio is that of one round.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
struct Ranges {
    kvarter: [f64; 2],
    etcd: [f64; 2],
    ratio: [f64; 2],
}

impl Contrast<f64> {
    /// Kvarter's value divided by etcd's; `None` if the division is not possible.
    pub(crate) fn ratio(&self) -> Option<f64> {
        (self.etcd > 0.0 && self.kvarter.is_finite()).then(|| self.kvarter / self.etcd)
    }
}

impl Comparison {
    pub(super) fn new(plan: &ComparePlan) -> Self {
        let ledger = Clients::new(BATCH_CLIENTS, DEVICES, plan.payload).ledger(BATCH_CLIENTS / 2);
        let (turns, device) = (ledger.turns(), &ledger.devices()[ledger.devices().len() - 1]);
        let record = Serial(1_000);
        let batch =
            ReadingBatch { sequence: 0, readings: vec![plan.payload.reading(turns, record, 1)], ..Default::default() };
        let setting = Setting {
            parts: Measurement::value_variants().iter().copied().filter(|part| plan.measures(*part)).collect(),
            nodes: NODES,
            shards: plan.shards,
            processors: std::thread::available_parallelism().map_or(0, usize::from),
            payload: plan.payload,
            etcd_version: String::new(),
            etcd_tls: !plan.plain_etcd,
            kvarter_tls: true,
            rounds: plan.rounds,
            entries_rounds: plan.entries_rounds(),
            phase_s: plan.duration.as_secs_f64(),
            half_phase_s: plan.half_duration().as_secs_f64(),
            warm_up_s: plan.warm_up.as_secs_f64(),
            devices: DEVICES,
            batch_clients: BATCH_CLIENTS,
            records_per_batch: RECORDS_PER_BATCH,
            kvarter_record_bytes: batch.encoded_len(),
            etcd_key_bytes: plan.payload.etcd_key(device).len(),
            etcd_value_bytes: plan.payload.etcd_value(turns, record).len(),
        };
        Self { setting, shapes: None, rounds: Vec::new(), entries: Vec::new() }
    }

    fn failover_ms(&self) -> Option<Contrast<f64>> {
        medians(&self.rounds, |turn| turn.failover_ms)
    }

    fn median_rate(&self, metric: impl Fn(&RateResults) -> f64) -> Option<Contrast<f64>> {
        medians(&self.rounds, |turn| turn.rates.as_ref().map(&metric))
    }

    fn ranges_of_rate(&self, metric: impl Fn(&RateResults) -> f64) -> Option<Ranges> {
        let of_round = |round: &Contrast<TurnResult>| {
            Some(Contrast { kvarter: metric(round.kvarter.rates.as_ref()?), etcd: metric(round.etcd.rates.as_ref()?) })
        };
        let rounds: Vec<Contrast<f64>> = self.rounds.iter().filter_map(of_round).collect();
        Some(Ranges {
            kvarter: range(rounds.iter().map(|round| round.kvarter))?,
            etcd: range(rounds.iter().map(|round| round.etcd))?,
            ratio: range(rounds.iter().filter_map(Contrast::ratio))?,
        })
    }

    fn median_of_entries(&self, metric: impl Fn(&EntriesResult) -> f64) -> Option<Contrast<f64>> {
        medians(&self.entries, |entries| Some(metric(entries)))
    }

    /// The medians and ratios without the rounds, short enough for one line. Null if not measured.
    pub(crate) fn summary(&self) -> Value {
        let batched = self.median_rate(|rates| rates.batched.records_per_s);
        let single = self.median_rate(|rates| rates.single.records_per_s);
        let memory = self.median_of_entries(|of| of.resident_bytes_per_entry);
        let anonymous = self.median_of_entries(|of| of.anonymous_bytes_per_entry);
        let restart = self.median_of_entries(|of| of.restart_s);
        let p99 = |phase: PhaseOf| self.median_rate(|rates| phase(rates).latency.p99_ms);
        let (each, each_single) = (p99(|rates| &rates.batched_half), p99(|rates| &rates.single_half));
        let etcd = |contrast: Option<Contrast<f64>>| contrast.map(|contrast| contrast.etcd);
        let ranges = json!({
            "single_per_s": self.ranges_of_rate(|rates| rates.single.records_per_s),
            "batched_per_s": self.ranges_of_rate(|rates| rates.batched.records_per_s),
            "cpu_us_per_record_single": self.ranges_of_rate(|rates| rates.single.cpu_us_per_record),
            "cpu_us_per_record_batched": self.ranges_of_rate(|rates| rates.batched.cpu_us_per_record),
        });
        json!({
            "ratio_single": ratio(single),
            "ratio_batched": ratio(batched),
            "p99_ratio": ratio(each),
            "p99_ratio_single": ratio(each_single),
            "p99_ratio_same": ratio(p99(RateResults::same_batched)),
            "p99_ratio_same_single": ratio(p99(RateResults::same_single)),
            "failover_ratio": ratio(self.failover_ms()),
            "memory_ratio": ratio(memory),
            "anonymous_memory_ratio": ratio(anonymous),
            "restart_ratio": ratio(restart),
            "kvarter_readings_per_s": batched.map(|batched| batched.kvarter),
            "etcd_single_puts_per_s": etcd(single),
            "etcd_batched_puts_per_s": etcd(batched),
            "p99_ms": each,
            "p99_ms_single": each_single,
            "one_record_a_request_per_s": single,
            "cpu_us_per_record_batched": self.median_rate(|rates| rates.batched.cpu_us_per_record),
            "cpu_us_per_record_single": self.median_rate(|rates| rates.single.cpu_us_per_record),
            "ranges": ranges,
            "written_bytes_per_record_batched": self.median_rate(|rates| rates.batched.written_bytes_per_record),
            "failover_ms": self.failover_ms(),
            "entries": self.entries.first().map(|round| round.kvarter.entries),
            "memory_bytes_per_entry": memory,
            "anonymous_bytes_per_entry": anonymous,
            "resident_bytes_per_node": self.median_of_entries(|of| of.resident_bytes),
            "restart_s": restart,
            "prepare_s": self.median_of_entries(|of| of.prepare_s),
            "fill_s": self.median_of_entries(|of| of.fill_s),
            "errors": self.errors(),
            "setting": self.setting,
        })
    }

    fn errors(&self) -> u64 {
        let of_rates = |rates: &RateResults| -> u64 {
            let own = [&rates.single, &rates.single_half, &rates.batched, &rates.batched_half];
            let same = [&rates.single_same, &rates.batched_same];
            own.into_iter().chain(same.into_iter().flatten()).map(|phase| phase.errors).sum()
        };
        let turns = self.rounds.iter().flat_map(|round| [&round.etcd, &round.kvarter]);
        turns.filter_map(|turn| turn.rates.as_ref()).map(of_rates).sum()
    }
}

fn ratio(contrast: Option<Contrast<f64>>) -> Option<f64> {
    contrast?.ratio()
}

/// One phase of a turn.
type PhaseOf = fn(&RateResults) -> &PhaseResult;

impl RateResults {
    /// The phase in which both systems of a round had the same load.
    fn same_single(&self) -> &PhaseResult {
        self.single_same.as_ref().unwrap_or(&self.single_half)
    }

    fn same_batched(&self) -> &PhaseResult {
        self.batched_same.as_ref().unwrap_or(&self.batched_half)
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Setting { nodes, rounds, phase_s, batch_clients, records_per_batch, devices, shards, processors, .. } =
            &self.setting;
        writeln!(
            f,
            "{nodes} nodes each on {processors} processors, one after the other; medians of {rounds} rounds, {phase_s} s per measurement"
        )?;
        let Setting { etcd_version, half_phase_s, payload, .. } = &self.setting;
        writeln!(f, "{half_phase_s} s at half rates; payload {}; {etcd_version}", json!(payload))?;
        let tls = if self.setting.etcd_tls { "TLS for both" } else { "TLS for Kvarter, none for etcd" };
        writeln!(
            f,
            "{devices} devices, {shards} shards, {batch_clients} clients with {records_per_batch} records per request; {tls}"
        )?;
        writeln!(
            f,
            "a record is {} bytes for Kvarter, and a key of {} with a value of {} bytes for etcd",
            self.setting.kvarter_record_bytes, self.setting.etcd_key_bytes, self.setting.etcd_value_bytes
        )?;
        writeln!(f, "\n{:<46}{:>12}{:>12}{:>9}", "", "kvarter", "etcd", "ratio")?;
        let phases: [(&str, PhaseOf); 6] = [
            ("one record per request", |rates| &rates.single),
            ("one record per request, half", |rates| &rates.single_half),
            ("one record per request, etcd's half", RateResults::same_single),
            ("batched", |rates| &rates.batched),
            ("batched, half", |rates| &rates.batched_half),
            ("batched, etcd's half", RateResults::same_batched),
        ];
        for (name, phase) in phases {
            row(f, &format!("{name}: records/s"), self.median_rate(|rates| phase(rates).records_per_s), 0)?;
            ranges_row(f, self.ranges_of_rate(|rates| phase(rates).records_per_s), 0)?;
            row(f, "  p50 ms", self.median_rate(|rates| phase(rates).latency.p50_ms), 1)?;
            row(f, "  p99 ms", self.median_rate(|rates| phase(rates).latency.p99_ms), 1)?;
            row(f, "  CPU µs per record, all nodes", self.median_rate(|rates| phase(rates).cpu_us_per_record), 1)?;
            ranges_row(f, self.ranges_of_rate(|rates| phase(rates).cpu_us_per_record), 1)?;
            let written = self.median_rate(|rates| phase(rates).written_bytes_per_record);
            row(f, "  bytes written per record, all nodes", written, 0)?;
        }
        row(f, "time without writes after a kill, ms", self.failover_ms(), 0)?;
        if let Some(Contrast { kvarter, .. }) = self.entries.first() {
            let rounds = self.entries.len();
            writeln!(f, "with {} entries, medians of {rounds} rounds", kvarter.entries)?;
        }
        row(f, "  resident bytes per entry and node", self.median_of_entries(|of| of.resident_bytes_per_entry), 0)?;
        row(f, "  of these anonymous", self.median_of_entries(|of| of.anonymous_bytes_per_entry), 0)?;
        row(f, "  resident MB per node", self.median_of_entries(|of| of.resident_bytes / 1e6), 0)?;
        row(f, "  restart of all nodes until each writes, s", self.median_of_entries(|of| of.restart_s), 1)?;
        row(f, "  preparation, s", self.median_of_entries(|of| of.prepare_s), 1)?;
        row(f, "  filling, s", self.median_of_entries(|of| of.fill_s), 1)
    }
}

/// Writes nothing if there is no value.
fn row(f: &mut fmt::Formatter<'_>, name: &str, contrast: Option<Contrast<f64>>, digits: usize) -> fmt::Result {
    let Some(contrast) = contrast else { return Ok(()) };
    let ratio = contrast.ratio().map_or_else(|| "-".to_owned(), |ratio| format!("{ratio:.2}"));
    writeln!(f, "{name:<46}{:>12.digits$}{:>12.digits$}{ratio:>9}", contrast.kvarter, contrast.etcd)
}

/// The ranges of the row above. Writes nothing if there are none.
fn ranges_row(f: &mut fmt::Formatter<'_>, ranges: Option<Ranges>, digits: usize) -> fmt::Result {
    let Some(Ranges { kvarter, etcd, ratio }) = ranges else { return Ok(()) };
    for (end, name) in ["    lowest of the rounds", "    highest of the rounds"].into_iter().enumerate() {
        writeln!(f, "{name:<46}{:>12.digits$}{:>12.digits$}{:>9.2}", kvarter[end], etcd[end], ratio[end])?;
    }
    Ok(())
}

impl fmt::Display for EntriesResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { prepare_s, fill_s, resident_bytes, resident_bytes_per_entry, restart_s, .. } = self;
        let resident = resident_bytes / 1e6;
        write!(f, "prepared in {prepare_s:.1} s, filled in {fill_s:.1} s, {resident:.0} MB resident per node, ")?;
        write!(f, "{resident_bytes_per_entry:.0} bytes per entry, restart in {restart_s:.1} s")
    }
}

/// Medians of `metric` over all rounds; `None` if no round has it.
fn medians<T>(rounds: &[Contrast<T>], metric: impl Fn(&T) -> Option<f64>) -> Option<Contrast<f64>> {
    let kvarter = median(rounds.iter().filter_map(|round| metric(&round.kvarter)).collect())?;
    let etcd = median(rounds.iter().filter_map(|round| metric(&round.etcd)).collect())?;
    Some(Contrast { kvarter, etcd })
}

/// The lowest and the highest of `values`; `None` if there are none.
fn range(values: impl Iterator<Item = f64>) -> Option<[f64; 2]> {
    values.map(|value| [value; 2]).reduce(|[low, high], [value, _]| [low.min(value), high.max(value)])
}

/// `None` for an empty list.
fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    match values.len() {
        0 => None,
        even if even.is_multiple_of(2) => Some(f64::midpoint(values[middle - 1], values[middle])),
        _ => Some(values[middle]),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use kvarter_simulator::LatencySummary;

    use super::*;
    use crate::load::Payload;

    fn plan(only: &[Measurement]) -> ComparePlan {
        ComparePlan {
            etcd: "etcd".into(),
            kvarter: "kvarter".into(),
            data: "data".into(),
            only: only.to_vec(),
            duration: Duration::from_secs(8),
            half_for: Duration::from_secs(8),
            warm_up: Duration::from_secs(2),
            rounds: 3,
            plain_etcd: false,
            shards: 16,
            payload: Payload::Text,
            entries: 1_000_000,
        }
    }

    fn phase(records_per_s: f64, p99_ms: f64) -> PhaseResult {
        let latency = LatencySummary { p99_ms, ..LatencySummary::default() };
        PhaseResult { records_per_s, latency, errors: 1, ..PhaseResult::default() }
    }

    fn turn(single: f64, batched: f64, p99_ms: f64, failover_ms: f64) -> TurnResult {
        let rates = RateResults {
            single: phase(single, 90.0),
            single_half: phase(single / 2.0, p99_ms),
            single_same: None,
            batched: phase(batched, 90.0),
            batched_half: phase(batched / 2.0, 2.0 * p99_ms),
            batched_same: None,
        };
        TurnResult { rates: Some(rates), failover_ms: Some(failover_ms) }
    }

    fn entries(resident_bytes_per_entry: f64, restart_s: f64) -> EntriesResult {
        let entries = 1_000_000;
        EntriesResult { entries, resident_bytes_per_entry, restart_s, ..EntriesResult::default() }
    }

    #[test]
    fn the_summary_has_every_ratio_of_medians() {
        let mut comparison = Comparison::new(&plan(&[]));
        for luck in [0.5, 1.0, 4.0] {
            let etcd = turn(4_000.0 * luck, 40_000.0 * luck, 20.0 * luck, 1_500.0 * luck);
            let mut kvarter = turn(2_000.0 * luck, 200_000.0 * luck, 8.0 * luck, 3_000.0 * luck);
            let rates = kvarter.rates.as_mut().expect("a turn has rates");
            rates.single_same = Some(PhaseResult { errors: 0, ..phase(2_000.0, 11.0 * luck) });
            comparison.rounds.push(Contrast { etcd, kvarter });
        }
        for (kvarter, etcd) in [(500.0, 900.0), (700.0, 1_100.0)] {
            comparison.entries.push(Contrast { kvarter: entries(kvarter, 6.0), etcd: entries(etcd, 3.0) });
        }
        let summary = comparison.summary();
        let ratio = |name: &str| summary[name].as_f64().unwrap_or_else(|| panic!("{name} is missing"));
        assert!((ratio("ratio_single") - 0.5).abs() < 1e-9, "one record a request on both sides");
        assert!((ratio("ratio_batched") - 5.0).abs() < 1e-9);
        assert!((ratio("p99_ratio") - 16.0 / 40.0).abs() < 1e-9, "batched beside batched");
        assert!((ratio("p99_ratio_single") - 8.0 / 20.0).abs() < 1e-9);
        assert!((ratio("p99_ratio_same_single") - 11.0 / 20.0).abs() < 1e-9, "both at half of what etcd carries");
        assert!((ratio("failover_ratio") - 2.0).abs() < 1e-9);
        assert!((ratio("memory_ratio") - 0.6).abs() < 1e-9);
        assert!((ratio("restart_ratio") - 2.0).abs() < 1e-9);
        assert_eq!((summary["entries"].as_u64(), summary["errors"].as_u64()), (Some(1_000_000), Some(24)));
        assert!(comparison.to_string().contains("resident bytes per entry and node"));
    }

    #[test]
    fn the_range_of_a_ratio_is_that_of_its_rounds() {
        let mut comparison = Comparison::new(&plan(&[]));
        for (kvarter, etcd) in [(8.0, 4.0), (6.0, 1.0), (9.0, 3.0)] {
            comparison.rounds.push(Contrast { kvarter: turn(kvarter, 1.0, 1.0, 1.0), etcd: turn(etcd, 1.0, 1.0, 1.0) });
        }
        let expected = json!({ "kvarter": [6.0, 9.0], "etcd": [1.0, 4.0], "ratio": [2.0, 6.0] });
        assert_eq!(comparison.summary()["ranges"]["single_per_s"], expected);
        assert!(comparison.to_string().contains("highest of the rounds"));
    }

    #[test]
    fn a_part_that_was_not_measured_is_null_and_has_no_row() {
        let mut comparison = Comparison::new(&plan(&[Measurement::Failover]));
        let turn = |failover_ms| TurnResult { rates: None, failover_ms: Some(failover_ms) };
        comparison.rounds.push(Contrast { etcd: turn(1_000.0), kvarter: turn(1_500.0) });
        let summary = comparison.summary();
        assert_eq!(summary["failover_ratio"].as_f64(), Some(1.5));
        for absent in ["ratio_single", "ratio_batched", "p99_ratio", "memory_ratio", "restart_ratio"] {
            assert!(summary.as_object().is_some_and(|summary| summary.contains_key(absent)), "{absent}");
            assert!(summary[absent].is_null(), "{absent}");
        }
        assert!(!comparison.to_string().contains("batched, half"), "{comparison}");
    }

    #[test]
    fn the_median_is_the_middle_value() {
        assert_eq!(median(vec![9.0, 1.0, 5.0]), Some(5.0));
        assert_eq!(median(vec![4.0, 2.0]), Some(3.0));
        assert_eq!(median(Vec::new()), None);
    }

    #[test]
    fn a_ratio_with_a_zero_denominator_is_none() {
        assert_eq!(Contrast { kvarter: 3.0, etcd: 0.0 }.ratio(), None);
        assert_eq!(Contrast { kvarter: 3.0, etcd: 2.0 }.ratio(), Some(1.5));
    }
}
