//! `kvarter vote`: counts a published vote again, makes the codes for a round, and keeps its key in escrow.

mod codes;
mod escrow;

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use kvarter_kit::output::Output;
use kvarter_kit::{ConnectionArguments, printable, text_file};
use kvarter_voting::{Outcome, Project, Tally, Verdict, pabulib};
use serde_json::json;

use crate::call;
use crate::table::Table;

const NAME_BYTES_SHOWN: usize = 60;

#[derive(Debug, clap::Args)]
pub(super) struct VoteArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Print JSON: one object, or one per line for lists and streams
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: VoteCommand,
}

#[derive(Debug, clap::Subcommand)]
enum VoteCommand {
    /// Count a file of ballots by the Method of Equal Shares; needs no cluster
    #[command(after_help = "\
Each voter gets an equal share of the budget, and supporters pay for projects together. The shares are raised by one \
unit at a time until the next raise would overspend. Ties go to more votes, the lower cost, and the first id.")]
    Count {
        /// In Pabulib's format, as the portal publishes it at /vote/ROUND/ballots.pb
        #[arg(value_name = "FILE.pb")]
        file: PathBuf,
    },
    /// Make the codes with which people vote in a round, as CSV for letters
    Codes(codes::CodesArguments),
    /// Make the key pair with which portals seal the keys of votes for backups; needs no cluster
    Escrow(escrow::EscrowArguments),
    /// Write the keys of open votes back into a portal's restored store; needs no cluster
    Unseal(escrow::UnsealArguments),
}

impl VoteArguments {
    pub(super) fn run(self) -> anyhow::Result<()> {
        match self.command {
            VoteCommand::Count { file } => count(&file, Output::new(self.json)),
            VoteCommand::Codes(arguments) => call::run(&self.connection, self.json, arguments),
            VoteCommand::Escrow(arguments) => arguments.run(Output::new(self.json)),
            VoteCommand::Unseal(arguments) => arguments.run(Output::new(self.json)),
        }
    }
}

fn count(file: &Path, output: Output) -> anyhow::Result<()> {
    let read = pabulib::read(&text_file::read(file)?);
    let pabulib::File { election, warnings, selected } =
        read.with_context(|| format!("{} cannot be counted", file.display()))?;
    for warning in warnings {
        writeln!(io::stderr(), "warning: {warning}")?;
    }
    let Outcome { winners, spent, purse, voters, satisfied_voters, tallies } = election.count();
    let losers = (0..tallies.len()).filter(|index| !winners.contains(index));
    let mut table = Table::new(&["PROJECT", "VOTES", "COST", "ITS VOTERS HAD", "RESULT", "NAME"]);
    let mut projects = Vec::new();
    for index in winners.iter().copied().chain(losers) {
        let Project { id, name, cost } = &election.projects[index];
        let Tally { votes, verdict } = &tallies[index];
        let (result, funds) = match verdict {
            Verdict::Won { funds, .. } => ("won", funds),
            Verdict::Lost { funds, .. } => ("lost", funds),
        };
        table.row([id, votes, cost, &format!("{funds:.2}"), &result, &printable(name, NAME_BYTES_SHOWN)]);
        projects
            .push(json!({ "id": id, "name": name, "votes": votes, "cost": cost, "funds": funds, "result": result }));
    }
    let differing: Option<Vec<_>> = selected.map(|selected| {
        let counted = winners.iter().copied().collect();
        selected.symmetric_difference(&counted).map(|index| election.projects[*index].id.as_str()).collect()
    });
    let comparison = match differing.as_deref() {
        None => "the file has no column `selected` to compare with".to_owned(),
        Some([]) => "the winners agree with the file's `selected`".to_owned(),
        Some(ids) => format!("the winners differ from the file's `selected` in: {}", ids.join(", ")),
    };
    let budget = election.budget;
    let winners: Vec<_> = winners.iter().map(|index| &election.projects[*index].id).collect();
    let json = json!({
        "winners": winners, "budget": budget, "spent": spent, "share": purse,
        "voters": voters, "satisfied_voters": satisfied_voters, "projects": projects,
        "differs_from_selected": differing,
    });
    let text = format!(
        "{table}\n\nspent: {spent:.2} of {budget:.2}\nshare of each voter: {purse:.2}\nvoters with a winner: {satisfied_voters} of {voters}\n{comparison}"
    );
    Ok(output.print(&json, text)?)
}
