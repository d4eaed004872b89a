//! `kvarter history`: reads the files of `kvarter feed archive` without a cluster.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kvarter_api::v1::{Position, history_record::Record};
use kvarter_edge::history::{HistoryError, HistoryFile, files, read};
use kvarter_kit::output::Output;
use serde_json::{Value as Json, json};

use crate::call::succeed_if;
use crate::json::fields;
use crate::table::Table;
use crate::{feed, json};

#[derive(Debug, clap::Args)]
pub(crate) struct HistoryArguments {
    /// Print JSON
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: HistoryCommand,
}

#[derive(Debug, clap::Subcommand)]
enum HistoryCommand {
    /// Check that nothing is missing or changed
    #[command(after_help = "\
Checks all files: checksums, order, counts, and that each file continues where the previous one ended. Gaps are not \
damage: the cluster no longer had these facts. The exit code is 1 if anything is damaged or missing.")]
    Verify {
        /// Directory of the files
        dir: PathBuf,
    },
    /// Print the facts, shard by shard, as `feed watch` does
    Cat {
        /// Directory of the files
        dir: PathBuf,
        /// Only these shards
        #[arg(long = "shard", value_name = "NUMBER")]
        shards: Vec<u32>,
    },
}

impl HistoryArguments {
    pub(crate) fn run(self) -> anyhow::Result<()> {
        let output = Output::new(self.json);
        match self.command {
            HistoryCommand::Verify { dir } => verify(&dir, output),
            HistoryCommand::Cat { dir, shards } => cat(&dir, &shards, output),
        }
    }
}

/// The intact content of one shard's files.
#[derive(Default)]
struct ShardSummary {
    files: u64,
    facts: u64,
    gaps: u64,
    first: Option<Position>,
    next: Option<Position>,
    torn_bytes: u64,
    damage: Option<HistoryError>,
}

impl ShardSummary {
    fn add(&mut self, file: &HistoryFile) {
        self.files += 1;
        match read::<HistoryError>(file, self.next, |_| Ok(())) {
            Ok(Some(reading)) => {
                self.facts += reading.account.facts;
                self.gaps += reading.account.gaps;
                self.torn_bytes += reading.torn_bytes;
                self.first.get_or_insert(reading.account.first());
                self.next = Some(reading.account.next);
            }
            // An open file without a complete header has no content yet.
            Ok(None) => {}
            Err(error) => self.damage = Some(error),
        }
    }

    fn json(&self, shard: u32) -> Json {
        fields!(self: files, facts, gaps, torn_bytes;
            "shard": shard,
            "first": json::position(self.first.as_ref()),
            "next": json::position(self.next.as_ref()),
            "damage": self.damage.as_ref().map(ToString::to_string),
        )
    }

    fn show(&self, shard: u32, table: &mut Table) {
        let place = |position: Option<&Position>| position.map(feed::cursor).unwrap_or_default();
        let (first, next) = (place(self.first.as_ref()), place(self.next.as_ref()));
        let damage = self.damage.as_ref().map_or_else(|| "complete".to_owned(), ToString::to_string);
        table.row([&shard, &self.files, &self.facts, &self.gaps, &first, &next, &damage]);
    }
}

fn verify(dir: &Path, output: Output) -> anyhow::Result<()> {
    let mut summaries: BTreeMap<u32, ShardSummary> = BTreeMap::new();
    for file in files(dir)? {
        let summary = summaries.entry(file.shard).or_default();
        // After the first damage, the other files cannot be checked.
        if summary.damage.is_none() {
            summary.add(&file);
        }
    }
    let shards: Vec<_> = summaries.iter().map(|(shard, summary)| summary.json(*shard)).collect();
    let mut table = Table::new(&["SHARD", "FILES", "FACTS", "GAPS", "AFTER", "UP TO", "STATE"]);
    summaries.iter().for_each(|(shard, summary)| summary.show(*shard, &mut table));
    output.print(&json!({ "shards": shards }), table)?;
    let is_whole = !summaries.is_empty() && summaries.values().all(|summary| summary.damage.is_none());
    succeed_if(is_whole)
}

fn cat(dir: &Path, shards: &[u32], output: Output) -> anyhow::Result<()> {
    let mut nexts: BTreeMap<u32, Position> = BTreeMap::new();
    let is_asked = |file: &HistoryFile| shards.is_empty() || shards.contains(&file.shard);
    for file in files(dir)?.into_iter().filter(is_asked) {
        let reading = read::<anyhow::Error>(&file, nexts.get(&file.shard).copied(), |record| {
            match record {
                Record::Facts(facts) => {
                    for fact in &facts.facts {
                        // An archive does not have the city's time zone.
                        feed::print_fact(fact, &jiff::tz::TimeZone::UTC, output)?;
                    }
                }
                Record::Gap(gap) => feed::print_gap(gap, output)?,
                Record::Header(_) | Record::Footer(_) => {}
            }
            Ok(())
        })?;
        if let Some(reading) = reading {
            nexts.insert(file.shard, reading.account.next);
        }
    }
    Ok(())
}
