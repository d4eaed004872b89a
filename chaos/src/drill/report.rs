//! The results of `kvarter-chaos drill` and `witness`, for programs (JSON) and people (a table).
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use kvarter_bench::LoadReport;
use serde::Serialize;

use crate::check::{CommandCounts, RegisterCounts, Violations};

/// Violations of each checker in the table; the JSON has more.
const SHOWN_MAX: usize = 10;

/// One injected fault and its effect.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct StrikeRecord {
    pub(crate) round: u32,
    pub(crate) nodes: Vec<u64>,
    /// Shards that these nodes led.
    pub(crate) shards_led: usize,
    /// The longest time without writes in a shard, from the fault to the recovery, in milliseconds. If all nodes are
    /// killed, this includes the pause before their supervisor restarts them.
    pub(crate) outage_ms: u64,
    /// The last shard to recover.
    pub(crate) slowest_shard: u32,
    /// From the start of a pause until other nodes led all shards, in milliseconds. The outage also includes the time
    /// until a client notices that its node has stopped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) taken_over_ms: Option<u64>,
    /// Number of actions of a fault with many; each was checked.
    pub(crate) acts: u64,
    /// Measured values, by name and unit.
    #[serde(rename = "figures", skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) metrics: BTreeMap<&'static str, f64>,
    /// The last message of a process that was refused.
    #[serde(rename = "said", skip_serializing_if = "Option::is_none")]
    pub(crate) message: Option<String>,
}

impl fmt::Display for StrikeRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { round, shards_led, outage_ms, slowest_shard, .. } = self;
        let nodes = self.nodes.iter().map(u64::to_string).collect::<Vec<_>>().join(" ");
        write!(f, "{round:>5}  {nodes:<10}{shards_led:>10}{outage_ms:>12}{slowest_shard:>15}")?;
        if let Some(taken_over_ms) = self.taken_over_ms {
            write!(f, "  taken over by others after {taken_over_ms} ms")?;
        }
        if self.acts > 0 {
            write!(f, "  {} acts", self.acts)?;
        }
        self.metrics.iter().try_for_each(|(name, value)| write!(f, ", {name} {value:.1}"))?;
        self.message.iter().try_for_each(|message| write!(f, "  refused: {message}"))
    }
}

pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// The amount of data that the checkers had.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Checked {
    /// Acknowledged readings that were compared with the feed.
    pub(crate) readings: u64,
    pub(crate) facts: u64,
    /// Devices that were compared with their twins.
    pub(crate) twins: u64,
    /// Shards whose replicas were compared.
    pub(crate) shards: u64,
    /// Commands that were followed from issue to end.
    pub(crate) commands: CommandCounts,
    /// Desired attributes that were written and read.
    pub(crate) registers: RegisterCounts,
    /// Readings that services should have processed, each once.
    #[serde(rename = "heard")]
    pub(crate) service_readings: u64,
    /// Values in the histories of all replicas, if the drill compared them.
    #[serde(rename = "told")]
    pub(crate) history_values: u64,
}

impl Checked {
    /// Number of operations that a checker compared.
    pub(crate) fn operations(&self) -> u64 {
        let Self { readings, commands, registers, service_readings, history_values, .. } = self;
        readings
            + service_readings
            + history_values
            + commands.issued
            + commands.deliveries
            + registers.writes
            + registers.reads
    }
}

/// The result of each checker by name. `availability` and `strikes` come from the drill itself. `feed` is about the
/// feed as read continuously, `log` about the feed as read again from the same start at the end.
pub(crate) type Verdict = BTreeMap<&'static str, Violations>;

/// The verdict without any evidence, with which every checker fails.
pub(super) fn unchecked() -> Verdict {
    let unseen = |checker| {
        let mut found = Violations::default();
        found.require(checker, "operations", 0, 1);
        (checker, found)
    };
    ["feed", "log", "twins", "replicas", "commands", "registers"].map(unseen).into()
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct DrillReport {
    /// No promise was broken, and there was enough evidence.
    pub(crate) is_passed: bool,
    /// Over all faults; zero without any.
    pub(crate) outage_median_ms: u64,
    pub(crate) outage_worst_ms: u64,
    pub(crate) strikes: Vec<StrikeRecord>,
    pub(crate) load: LoadReport,
    pub(crate) checked: Checked,
    pub(crate) verdict: Verdict,
}

impl DrillReport {
    /// A drill with fewer faults than `expected` does not pass.
    pub(super) fn new(
        expected: usize,
        strikes: Vec<StrikeRecord>,
        load: LoadReport,
        checked: Checked,
        mut verdict: Verdict,
    ) -> Self {
        let availability = verdict.entry("availability").or_default();
        availability.require("availability", "strikes", strikes.len() as u64, expected as u64);
        let is_passed = verdict.values().all(|violations| violations.count == 0);
        let mut outages: Vec<u64> = strikes.iter().map(|strike| strike.outage_ms).collect();
        outages.sort_unstable();
        let outage_median_ms = outages.get(outages.len() / 2).copied().unwrap_or_default();
        let outage_worst_ms = outages.last().copied().unwrap_or_default();
        Self { is_passed, outage_median_ms, outage_worst_ms, strikes, load, checked, verdict }
    }
}

impl fmt::Display for DrillReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:>5}  {:<10}{:>10}{:>12}{:>15}", "round", "nodes", "shards led", "outage ms", "slowest shard")?;
        self.strikes.iter().try_for_each(|strike| writeln!(f, "{strike}"))?;
        let Self { outage_median_ms, outage_worst_ms, strikes, .. } = self;
        writeln!(
            f,
            "\n{} strikes; outage until every shard took writes again: median {outage_median_ms} ms, worst {outage_worst_ms} ms",
            strikes.len()
        )?;
        let LoadReport { sent, stored, late, duplicate, rejected, unanswered, .. } = &self.load;
        writeln!(
            f,
            "load: {sent} readings sent, {stored} stored, {late} late, {duplicate} duplicate, {rejected} rejected, \
             {unanswered} unanswered"
        )?;
        let Checked { readings, facts, twins, shards, commands, registers, service_readings, history_values } =
            self.checked;
        let CommandCounts { issued, accepted, unknown, executed, deliveries, succeeded, expired } = commands;
        writeln!(
            f,
            "checked: {readings} acknowledged readings, {facts} facts, {twins} twins, replicas of {shards} shards,\n  \
             {issued} commands ({accepted} accepted, {unknown} with an initially unknown outcome, {deliveries} \
             deliveries, {executed} effects, {succeeded} succeeded, {expired} expired),\n  registers with {} writes, \
             {} of unknown outcome, and {} reads; {service_readings} readings that services received; {history_values} values in \
             histories\n",
            registers.writes, registers.unknown, registers.reads
        )?;
        for (checker, violations) in &self.verdict {
            let word = if violations.count == 0 { "held" } else { "BROKEN" };
            writeln!(f, "{checker:<13}{word:<8}{} violations", violations.count)?;
            violations.first.iter().take(SHOWN_MAX).try_for_each(|violation| writeln!(f, "  {violation}"))?;
        }
        write!(f, "\n{}", if self.is_passed { "PASSED" } else { "FAILED" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::Violation;

    /// The report of a drill that should inject three faults, with these outages.
    fn report(outages_ms: &[u64], load: LoadReport, verdict: Verdict) -> DrillReport {
        let strike =
            |outage_ms: &u64| StrikeRecord { nodes: vec![1], outage_ms: *outage_ms, ..StrikeRecord::default() };
        let checked = Checked { readings: 7, facts: 9, twins: 5, shards: 2, ..Checked::default() };
        DrillReport::new(3, outages_ms.iter().map(strike).collect(), load, checked, verdict)
    }

    #[test]
    fn the_report_has_the_median_and_the_worst_outage() {
        let report = report(&[700, 20, 90], LoadReport::default(), Verdict::default());
        assert!(report.is_passed);
        assert_eq!((report.outage_median_ms, report.outage_worst_ms), (90, 700));
        assert!(report.to_string().ends_with("PASSED"));
    }

    #[test]
    fn a_report_shows_the_number_of_strikes_and_of_checked_items() {
        let report = report(&[1, 2, 3], LoadReport::default(), Verdict::default());
        let text = report.to_string();
        assert!(text.contains("3 strikes"), "{text}");
        assert!(text.contains("7 acknowledged readings, 9 facts, 5 twins, replicas of 2 shards"), "{text}");
        let json = serde_json::to_value(&report).unwrap();
        assert_eq!((&json["checked"]["readings"], &json["strikes"][0]["nodes"][0]), (&7.into(), &1.into()));
    }

    #[test]
    fn checkers_that_saw_nothing_do_not_pass() {
        let report = report(&[1, 2, 3], LoadReport::default(), unchecked());
        let broken = report.verdict.values().filter(|violations| violations.count == 1).count();
        assert_eq!((report.is_passed, broken, report.verdict.len()), (false, 6, 7));
    }

    #[test]
    fn missing_strikes_and_violations_fail_the_drill() {
        let too_few = report(&[1, 2], LoadReport::default(), Verdict::default());
        let mut found = Violations::default();
        found.add(Violation::ReadingLost { device: "d".to_owned(), observed_us: 5 });
        let lost = report(&[1, 2, 3], LoadReport::default(), Verdict::from([("feed", found)]));
        for report in [too_few, lost] {
            assert!(!report.is_passed && report.to_string().ends_with("FAILED"), "{report}");
        }
    }
}
