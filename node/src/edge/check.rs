//! `kvarter edge check`: its arguments, and its output.

use std::process::ExitCode;

use kvarter_edge::check::{CheckOutcome, check};
use kvarter_edge::plan::{FileFault, PlanSource};
use kvarter_kit::counted;
use kvarter_kit::output::Output;
use serde_json::json;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter edge check                                   on a server
  kvarter edge check --config edge.toml --offline      before you copy the file to the servers

It calls the cluster with each part's own credential, and tries brokers, mail servers and stores. It sends no message, \
and disturbs no part that runs. On a server that the file names, it leaves out the parts of other servers. The exit code \
is 1 if there is a fault.")]
pub(super) struct CheckEdgeArguments {
    /// Only read the file, its mappings and its secrets; use no network
    #[arg(long)]
    offline: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

impl CheckEdgeArguments {
    pub(super) async fn run(self, source: &PlanSource) -> anyhow::Result<ExitCode> {
        source.enter()?;
        let CheckOutcome { faults, valid_parts, notes } = Box::pin(check(source, self.offline)).await;
        let mut lines: Vec<String> =
            valid_parts.iter().map(|part| format!("{}: ok, runs {}", part.name, part.runs)).collect();
        lines.extend_from_slice(&notes);
        if faults.is_empty() {
            let untried = if self.offline { "; connections and roles were not tried" } else { "" };
            lines.push(format!("no faults in {}{untried}", counted(valid_parts.len(), "part")));
        } else {
            lines.push(faults.to_string());
        }
        let file = source.file.display().to_string();
        let of_fault =
            |fault: &FileFault| json!({ "file": file, "line": fault.line, "part": fault.part, "cause": fault.cause });
        let parts: Vec<_> = valid_parts.iter().map(|part| json!({ "name": part.name, "runs": part.runs })).collect();
        let listed: Vec<_> = faults.iter().map(of_fault).collect();
        Output::new(self.json).print(&json!({ "faults": listed, "parts": parts, "notes": notes }), lines.join("\n"))?;
        anyhow::ensure!(faults.is_empty(), "found {}", counted(listed.len(), "fault"));
        Ok(ExitCode::SUCCESS)
    }
}
