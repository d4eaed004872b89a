//! Compares what a drill has measured with the limits of its script, and explains each miss.
use std::str::FromStr;

use kvarter_simulator::{Latencies, LatencySummary};

use crate::report::{ExpectationResult, FaultResult, Outage, Report, Second, clock, span};
use crate::script::{Script, unknown};
use Flow::{Commands, Readings};
use Percentile::{Max, P50, P90, P99, P999};

/// The highest latency of a histogram, which stands for an answer that never came.
pub(crate) const NEVER: std::time::Duration = std::time::Duration::from_mins(10);
/// Of a shard, in a sentence.
const DISTRICTS_NAMED_MAX: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Metric {
    Outage,
    Recovery,
    Latency(Flow, Percentile),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Flow {
    Readings,
    Commands,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Percentile {
    P50,
    P90,
    P99,
    P999,
    Max,
}

/// Each with its key in a script, and its title.
const METRICS: [(Metric, &str, &str); 12] = [
    (Metric::Outage, "outage", "longest outage"),
    (Metric::Recovery, "recovery", "longest recovery"),
    (Metric::Latency(Readings, P50), "readings_p50", "p50 of readings"),
    (Metric::Latency(Readings, P90), "readings_p90", "p90 of readings"),
    (Metric::Latency(Readings, P99), "readings_p99", "p99 of readings"),
    (Metric::Latency(Readings, P999), "readings_p999", "p99.9 of readings"),
    (Metric::Latency(Readings, Max), "readings_max", "highest latency of readings"),
    (Metric::Latency(Commands, P50), "commands_p50", "p50 of commands"),
    (Metric::Latency(Commands, P90), "commands_p90", "p90 of commands"),
    (Metric::Latency(Commands, P99), "commands_p99", "p99 of commands"),
    (Metric::Latency(Commands, P999), "commands_p999", "p99.9 of commands"),
    (Metric::Latency(Commands, Max), "commands_max", "highest latency of commands"),
];

impl FromStr for Metric {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<Self> {
        let found = METRICS.into_iter().find(|(_, key, _)| *key == text);
        found.map(|(metric, ..)| metric).ok_or_else(|| unknown("expectation", text, METRICS.map(|(_, key, _)| key)))
    }
}

/// Such as `outage 3 s`.
pub(crate) fn limits(script: &Script) -> Vec<String> {
    let limit = |(metric, key, _)| Some(format!("{key} {}", span(script.limit(metric)?.as_secs_f64() * 1e3)));
    METRICS.into_iter().filter_map(limit).collect()
}

pub(crate) struct Measurements<'a> {
    /// With its faults, shards and seconds.
    pub(crate) report: &'a Report,
    /// With its shard.
    pub(crate) longest_outage: Option<(u32, Outage)>,
    pub(crate) readings: Latencies,
    pub(crate) commands: Latencies,
}

impl Measurements<'_> {
    /// The metrics that have a limit, and the usual ones without.
    pub(crate) fn compare(&self, script: &Script) -> Vec<ExpectationResult> {
        let mut results = Vec::new();
        for (metric, key, title) in METRICS {
            let limit_ms = script.limit(metric).map(|limit| limit.as_secs_f64() * 1e3);
            let is_shown = match metric {
                Metric::Recovery => !self.report.faults.is_empty(),
                Metric::Outage | Metric::Latency(_, P50 | P99) => true,
                Metric::Latency(..) => limit_ms.is_some(),
            };
            if !is_shown {
                continue;
            }
            let measured_ms = self.value_ms(metric);
            let missed_ms = limit_ms.filter(|limit_ms| measured_ms.is_none_or(|measured_ms| measured_ms > *limit_ms));
            let miss = missed_ms.map(|limit_ms| {
                let cause = self.explain(metric, title).unwrap_or_else(|| format!("The {title} was not measured."));
                format!("{cause} The script allows {}.", span(limit_ms))
            });
            results.push(ExpectationResult { key, title, limit_ms, measured_ms, miss });
        }
        results
    }

    fn value_ms(&self, metric: Metric) -> Option<f64> {
        match metric {
            Metric::Outage => self.longest_outage.map(|(_, outage)| outage.ms()),
            Metric::Recovery => self.slowest_recovery()?.recovery_ms,
            Metric::Latency(flow, percentile) => {
                let latencies = if flow == Readings { &self.readings } else { &self.commands };
                let value_ms = percentile.of(&latencies.summary());
                (latencies.count() > 0 && value_ms < NEVER.as_secs_f64() * 1e3).then_some(value_ms)
            }
        }
    }

    fn slowest_recovery(&self) -> Option<&FaultResult> {
        let recovery_ms = |fault: &FaultResult| fault.recovery_ms.unwrap_or(f64::INFINITY);
        self.report.faults.iter().max_by(|a, b| recovery_ms(a).total_cmp(&recovery_ms(b)))
    }

    fn explain(&self, metric: Metric, title: &str) -> Option<String> {
        let value = self.value_ms(metric).map(span);
        Some(match metric {
            Metric::Outage => {
                let (shard, Outage { begin_s, end_s }) = self.longest_outage?;
                format!("{} accepted no writes for {} {}.", self.shard_title(shard), value?, self.when(begin_s, end_s))
            }
            Metric::Recovery => {
                let FaultResult { title, end_s, .. } = self.slowest_recovery()?;
                let took = value.map_or("did not recover".to_owned(), |value| format!("took {value} to recover"));
                format!("The cluster {took} from “{title}”, which ended at {}.", clock(*end_s))
            }
            Metric::Latency(flow, _) => {
                let was =
                    value.map_or("is infinite, since too many never arrived".to_owned(), |it| format!("was {it}"));
                format!("The {title} {was}. {}", self.describe_peak(flow)?)
            }
        })
    }

    fn describe_peak(&self, flow: Flow) -> Option<String> {
        let p99_ms = |second: &Second| if flow == Readings { second.readings_p99_ms } else { second.commands_p99_ms };
        let seconds = (0_u32..).zip(&self.report.seconds);
        let mut ranked: Vec<_> =
            seconds.filter_map(|(at_s, second)| Some((p99_ms(second)?, f64::from(at_s)))).collect();
        ranked.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (peak_ms, at_s) = *ranked.last()?;
        let (typical_ms, _) = ranked[ranked.len() / 2];
        let when = self.when(at_s, at_s + 1.0);
        Some(format!("A typical second had a p99 of {}; the worst had {} {when}.", span(typical_ms), span(peak_ms)))
    }

    /// The time, and the faults from which the cluster had not recovered by then.
    fn when(&self, begin_s: f64, end_s: f64) -> String {
        let is_active = |fault: &&FaultResult| {
            let recovered_s = fault.end_s + fault.recovery_ms.unwrap_or(f64::INFINITY) / 1e3;
            fault.begin_s < end_s && begin_s < recovered_s
        };
        let titles: Vec<_> = self.report.faults.iter().filter(is_active).map(|it| format!("“{}”", it.title)).collect();
        let cause = if titles.is_empty() { "no active fault".to_owned() } else { titles.join(" and ") };
        format!("at {}, with {cause}", clock(begin_s.round()))
    }

    fn shard_title(&self, shard: u32) -> String {
        let found = self.report.shards.iter().find(|known| known.shard == shard);
        match found.map_or(&[][..], |found| &found.districts) {
            [] => format!("Shard {shard}"),
            few if few.len() <= DISTRICTS_NAMED_MAX => format!("Shard {shard} ({})", few.join(", ")),
            [first, others @ ..] => format!("Shard {shard} ({first} and {} more districts)", others.len()),
        }
    }
}

impl Percentile {
    fn of(self, summary: &LatencySummary) -> f64 {
        match self {
            P50 => summary.p50_ms,
            P90 => summary.p90_ms,
            P99 => summary.p99_ms,
            P999 => summary.p999_ms,
            Max => summary.max_ms,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// Readings took 1 to 1,000 ms, and commands twice as long, except for `lost` more that never arrived.
    fn miss(key: &str, limit_ms: u32, lost: u64) -> Option<String> {
        let text = format!("[[fault]]\ndo = 'reconnect'\n[expect]\n{key} = '{limit_ms}ms'");
        let script = Script::parse("a.toml".as_ref(), &text).unwrap();
        let title = "kill kv2".to_owned();
        let fault = FaultResult { title, begin_s: 30.0, end_s: 40.0, recovery_ms: Some(3e3), ..FaultResult::default() };
        let report = Report { faults: vec![fault], ..Report::default() };
        let [mut readings, mut commands] = <[Latencies; 2]>::default();
        for ms in 1..=1_000 {
            readings.record(Duration::from_millis(ms));
            commands.record(Duration::from_millis(2 * ms));
        }
        (0..lost).for_each(|_| commands.record(NEVER));
        let longest_outage = Some((2, Outage { begin_s: 30.0, end_s: 31.5 }));
        let results = Measurements { report: &report, longest_outage, readings, commands }.compare(&script);
        results.into_iter().find_map(|result| result.miss)
    }

    #[test]
    fn each_limit_is_compared_with_its_own_metric() {
        let values_ms = [1_500, 3_000, 500, 900, 990, 999, 1_000, 1_000, 1_800, 1_980, 1_998, 2_000];
        for ((_, key, _), value_ms) in METRICS.into_iter().zip(values_ms) {
            assert_eq!(miss(key, value_ms + 2, 0), None, "{key}");
            assert!(miss(key, value_ms - 1, 0).is_some(), "{key}");
        }
    }

    #[test]
    fn a_miss_names_the_shard_the_time_and_the_fault() {
        let expected = "Shard 2 accepted no writes for 1.5 s at 0:30, with “kill kv2”. The script allows 1 s.";
        assert_eq!(miss("outage", 1_000, 0).unwrap(), expected);
    }

    #[test]
    fn commands_that_never_arrive_exceed_any_limit() {
        assert!(miss("commands_p99", 3_600_000, 20).is_some());
        assert_eq!(miss("commands_p90", 2_000, 20), None);
    }
}
