//! The list of all drills, and the results of several drills as a table for people, as data for programs, and as one
//! HTML page.
use std::fmt;
use std::time::Duration;

use kvarter_bench::{Page, Plot};
use serde::Serialize;

use crate::drill::fault_injection::{
    DamagedDisk, Double, Fault, FullDisk, Garbage, HandBack, HungDisk, Kill, KillWriters, Overload, Panics, Partition,
    Pause, Poison, PowerCut, SlowDisk, Streams, WrongClock,
};
use crate::drill::{Drill, DrillReport, EdgeReport, RecoveryReport};
use crate::fault::Victims;
use crate::fault::Victims::{All, BusiestLeader, EachInTurn};
use crate::stage::CutOff;

/// Violations of one drill in the table; each drill's own report has more.
const SHOWN_MAX: usize = 5;

/// A drill with `rounds` rounds, whose fault lasts `time_s` seconds each time, or ends on its own if that is 0.
const fn drill(name: &'static str, fault: &'static dyn Fault, victims: Victims, rounds: u32, time_s: u64) -> Drill {
    Drill { name, how: "", fault, victims, rounds, time: Duration::from_secs(time_s) }
}

impl Drill {
    const fn how(self, how: &'static str) -> Self {
        Self { how, ..self }
    }
}

/// Every drill on a running cluster. All of them together take about twenty minutes.
pub(crate) const DRILLS: [Drill; 22] = [
    drill("kill", &Kill, EachInTurn, 2, 0).how("SIGKILL of each node in turn"),
    drill("kill-all", &Kill, All, 1, 0).how("SIGKILL of all nodes"),
    drill("history", &KillWriters, EachInTurn, 1, 0)
        .how("SIGKILL of each node in turn, and clients that end in the middle of their reports; then every node's history is \
              compared, too"),
    drill("pause", &Pause, BusiestLeader, 3, 8).how("SIGSTOP of the busiest leader, SIGCONT once others lead"),
    drill("power-cut", &PowerCut, EachInTurn, 1, 0)
        .how("shutdown of each node's file system without flushing its log, then SIGKILL: what was not synced is gone"),
    drill("power-cut-all", &PowerCut, All, 1, 0).how("the same as power-cut, for all nodes at once"),
    drill("hang", &HungDisk, BusiestLeader, 1, 8)
        .how("fsfreeze of the busiest leader's file system: its writes and syncs hang"),
    drill("slow-disk", &SlowDisk, BusiestLeader, 1, 10)
        .how("block IO limit of ten writes per second on the busiest leader"),
    drill("full-disk", &FullDisk, BusiestLeader, 2, 10)
        .how("a file takes all but 3 % of the busiest leader's disk; then all of it, before the killed node starts again"),
    drill("full-disk-all", &FullDisk, All, 1, 10)
        .how("a file takes all but 3 % of every node's disk: new data must be refused until there is space"),
    drill("damage", &DamagedDisk, BusiestLeader, 5, 0)
        .how("after SIGKILL: a flipped bit in the log, a log without its end, flipped bits in the checkpoints, an empty disk, \
              another cluster's disk"),
    drill("double", &Double, BusiestLeader, 2, 0)
        .how("a second process with the busiest leader's id, on an empty disk and on a copy of its disk"),
    drill("clock", &WrongClock, BusiestLeader, 3, 10)
        .how("libfaketime: ten minutes ahead, ten behind, jumping between both"),
    drill("partition-peers", &Partition(CutOff::Peers), BusiestLeader, 1, 10)
        .how("the busiest leader's link to the other nodes is down, clients still reach it"),
    drill("partition", &Partition(CutOff::Everybody), BusiestLeader, 1, 10)
        .how("all network links of the busiest leader are down"),
    drill("hand-back", &HandBack, BusiestLeader, 5, 12)
        .how("holds end in every way while the leader is killed, the gateway is cut off, the leader is cut off (paused \
              without a stage), the gateway and the Modbus connector are killed, and all nodes are killed"),
    drill("garbage", &Garbage, All, 1, 0)
        .how("hostile bytes, certificates, messages and values to every node"),
    drill("overload", &Overload, All, 2, 0)
        .how("two and ten times the readings that the cluster can take, and a flood of calls"),
    drill("poison", &Poison, All, 2, 0)
        .how("a reading that makes the code for its device panic, if nodes have `drill.poison_number`"),
    drill("panics", &Panics, All, 1, 0)
        .how("a setting that makes a service panic, and a reading that does so for a device, if nodes have `drill.poison_number`"),
    drill("streams", &Streams, All, 1, 0)
        .how("connections cut while a node dies, ten thousand streams, and streams and feeds that are never read"),
    drill("kill-leader", &Kill, BusiestLeader, 3, 0).how("SIGKILL of the busiest leader"),
];

/// The result of one drill.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct SuiteRow {
    pub(crate) name: &'static str,
    /// How its fault is caused, in words.
    pub(crate) how: &'static str,
    #[serde(flatten)]
    pub(crate) outcome: SuiteOutcome,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub(crate) enum SuiteOutcome {
    Ran(Box<DrillReport>),
    /// The same for a drill that restores a town.
    #[serde(rename = "ran")]
    Restored(RecoveryReport),
    /// The same for the drill of edge processes.
    #[serde(rename = "ran")]
    Moved(EdgeReport),
    /// Neither failed nor passed.
    Skipped {
        reason: String,
    },
    /// It could not begin.
    Broken {
        reason: String,
    },
}

/// The results of several drills.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Suite {
    pub(crate) is_passed: bool,
    pub(crate) elapsed_s: u64,
    pub(crate) rows: Vec<SuiteRow>,
}

impl SuiteRow {
    pub(crate) fn has_failed(&self) -> bool {
        match &self.outcome {
            SuiteOutcome::Ran(report) => !report.is_passed,
            SuiteOutcome::Restored(report) => !report.is_passed,
            SuiteOutcome::Moved(report) => !report.is_passed,
            SuiteOutcome::Broken { .. } => true,
            SuiteOutcome::Skipped { .. } => false,
        }
    }
}

impl fmt::Display for SuiteRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.outcome {
            SuiteOutcome::Ran(report) => write!(f, "{}: {}\n\n{report}", self.name, self.how),
            SuiteOutcome::Restored(report) => write!(f, "{}: {}\n\n{report}", self.name, self.how),
            SuiteOutcome::Moved(report) => write!(f, "{}: {}\n\n{report}", self.name, self.how),
            SuiteOutcome::Skipped { reason } => write!(f, "skipped: {reason}"),
            SuiteOutcome::Broken { reason } => write!(f, "FAILED: {reason}"),
        }
    }
}

impl Suite {
    /// Passes if at least one drill ran and none failed; skipped ones are ignored.
    pub(crate) fn new(rows: Vec<SuiteRow>, elapsed: Duration) -> Self {
        let has_run = rows.iter().any(|row| !matches!(row.outcome, SuiteOutcome::Skipped { .. }));
        Self { is_passed: has_run && !rows.iter().any(SuiteRow::has_failed), elapsed_s: elapsed.as_secs(), rows }
    }

    /// The table, beginning with its header.
    fn table(&self) -> Vec<Vec<String>> {
        let head = ["fault", "how it is made", "times", "checked", "outage ms median", "worst", "outcome"];
        let mut rows = vec![head.map(str::to_owned).to_vec()];
        rows.extend(self.rows.iter().map(|row| {
            let [times, checked, median, worst, outcome] = match &row.outcome {
                SuiteOutcome::Ran(report) => [
                    report.strikes.len().to_string(),
                    report.checked.operations().to_string(),
                    report.outage_median_ms.to_string(),
                    report.outage_worst_ms.to_string(),
                    if report.is_passed { "passed" } else { "FAILED" }.to_owned(),
                ],
                SuiteOutcome::Restored(report) => [
                    report.restores.to_string(),
                    report.compared.values().sum::<u64>().to_string(),
                    "-".to_owned(),
                    "-".to_owned(),
                    if report.is_passed { "passed" } else { "FAILED" }.to_owned(),
                ],
                SuiteOutcome::Moved(report) => [
                    report.moves.len().to_string(),
                    (report.readings + report.told).to_string(),
                    "-".to_owned(),
                    report.moves.iter().map(|it| it.reading_ms).max().unwrap_or_default().to_string(),
                    if report.is_passed { "passed" } else { "FAILED" }.to_owned(),
                ],
                _ => ["-", "-", "-", "-", &row.to_string()].map(str::to_owned),
            };
            vec![row.name.to_owned(), row.how.to_owned(), times, checked, median, worst, outcome]
        }));
        rows
    }

    /// The same with the outage of each fault, as a self-contained page.
    pub(crate) fn page(&self) -> String {
        let mut page = Page::new("Drills of a Kvarter cluster");
        let outcome = if self.is_passed { "No promise was broken." } else { "Some drills failed." };
        page.paragraph(&format!(
            "{outcome} All drills together took {} s. An outage is the time from a strike until every shard had acknowledged a \
             reading that was sent after it. What was checked: acknowledged readings, commands, deliveries to devices, writes and \
             reads of desired attributes.",
            self.elapsed_s
        ));
        page.table(&self.table());
        for SuiteRow { name, outcome, .. } in &self.rows {
            if let SuiteOutcome::Restored(report) = outcome {
                page.heading(name);
                report.to_string().lines().for_each(|line| page.paragraph(line));
            }
            if let SuiteOutcome::Moved(report) = outcome {
                page.heading(name);
                report.to_string().lines().for_each(|line| page.paragraph(line));
            }
            let SuiteOutcome::Ran(report) = outcome else { continue };
            page.heading(name);
            let outages = (1_u32..).zip(&report.strikes).map(|(number, strike)| {
                (f64::from(number), f64::from(u32::try_from(strike.outage_ms).unwrap_or(u32::MAX)))
            });
            let plot = Plot::over("Outage after each strike", "strike", "ms").line("every shard serves", outages);
            page.plot(&plot);
            report.to_string().lines().for_each(|line| page.paragraph(line));
        }
        page.finish()
    }
}

impl fmt::Display for Suite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for row in self.table() {
            let [name, _how, times, checked, median, worst, outcome] = row.as_slice() else { continue };
            writeln!(f, "{name:<20}{times:>6}{checked:>12}{median:>18}{worst:>8}  {outcome}")?;
        }
        for row in &self.rows {
            let found = match &row.outcome {
                SuiteOutcome::Ran(report) => report.verdict.values().collect(),
                SuiteOutcome::Restored(report) => vec![&report.violations],
                SuiteOutcome::Moved(report) => vec![&report.violations],
                SuiteOutcome::Skipped { .. } | SuiteOutcome::Broken { .. } => continue,
            };
            for violation in found.into_iter().flat_map(|found| &found.first).take(SHOWN_MAX) {
                writeln!(f, "{}: {violation}", row.name)?;
            }
        }
        write!(f, "\n{} in {} s", if self.is_passed { "PASSED" } else { "FAILED" }, self.elapsed_s)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn suite(outcomes: impl IntoIterator<Item = SuiteOutcome>) -> Suite {
        let row = |outcome| SuiteRow { name: "x", how: "by hand", outcome };
        Suite::new(outcomes.into_iter().map(row).collect(), Duration::from_secs(9))
    }

    fn ran(is_passed: bool) -> SuiteOutcome {
        SuiteOutcome::Ran(Box::new(DrillReport { is_passed, ..DrillReport::default() }))
    }

    fn skipped() -> SuiteOutcome {
        SuiteOutcome::Skipped { reason: "it needs root".to_owned() }
    }

    #[test]
    fn a_suite_passes_when_something_ran_and_nothing_failed() {
        assert!(suite([ran(true), skipped()]).is_passed);
        assert!(!suite([skipped()]).is_passed, "nothing ran");
        assert!(!suite([ran(true), ran(false)]).is_passed);
        assert!(!suite([ran(true), SuiteOutcome::Broken { reason: "no cluster".to_owned() }]).is_passed);
    }

    #[test]
    fn every_row_says_how_and_with_what_outcome() {
        let suite = suite([ran(true), skipped()]);
        let text = suite.to_string();
        assert!(text.contains("skipped: it needs root") && text.ends_with("PASSED in 9 s"), "{text}");
        let page = suite.page();
        assert!(
            page.contains("<td>by hand</td>") && page.contains("<td>passed</td>") && page.contains("<svg"),
            "{page}"
        );
        let json = serde_json::to_value(&suite).unwrap();
        assert_eq!((&json["rows"][0]["outcome"], &json["rows"][1]["outcome"]), (&"ran".into(), &"skipped".into()));
    }

    #[test]
    fn drills_have_names_of_their_own() {
        let names: BTreeSet<_> = DRILLS.iter().map(|drill| drill.name).collect();
        assert_eq!(names.len(), DRILLS.len());
    }
}
