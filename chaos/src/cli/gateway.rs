//! `kvarter-chaos gateway`: checks a vendor's gateway on a throw-away cluster, and writes the reports.
use std::collections::BTreeSet;
use std::path::Path;
use std::process::ExitCode;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};

use super::reports::{ReportArgs, Reports, add_error};
use crate::drill::{RULES, check_gateway};
use crate::report::Report;
use crate::target::Target;
use crate::tool::quoted;
use crate::user_command::UserCommand;

/// The gateway's three endpoints lead to this node. Epochs must be told apart by shard, so there are two.
const CLUSTER: &str = "nodes = 1\nshards = 2";

#[derive(Debug, Args)]
#[command(
    after_help = "The program connects districts/north/devices/pump-1 and districts/south/devices/pump-2, with the
client profile that KVARTER_PROFILE names. Its lines are:
  report DEVICE VALUE    on its input: send VALUE as a reading of `flow`, attribute 2
  execute DEVICE ID      on its output: the device executes the command ID
  set DEVICE VALUE       on its output: the device takes VALUE as its `speed`, attribute 1
  release DEVICE         on its output: the device returns to its local control

Examples:
  kvarter-chaos gateway -- python two_pumps.py
  kvarter-chaos gateway --rule resume,restart --junit gateway.xml -- node gateway.js

Exit codes: 0 passed, 1 failed, 2 not run, 3 incomplete (interrupted, or a rule's situation did not occur)."
)]
pub(super) struct GatewayArgs {
    /// Check only these rules, separated by commas [default: all]
    #[arg(long = "rule", value_name = "RULES", value_delimiter = ',', value_parser = names())]
    rules: Vec<String>,
    #[command(flatten)]
    reports: ReportArgs,
    /// The gateway and its arguments; it is started once for each rule
    #[arg(last = true, required = true, value_name = "PROGRAM")]
    command: Vec<String>,
}

fn names() -> PossibleValuesParser {
    PossibleValuesParser::new(RULES.iter().map(|rule| PossibleValue::new(rule.name).help(rule.title)))
}

impl GatewayArgs {
    #[tokio::main]
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let mut report = Report::begin(format!("The gateway {}", quoted(&self.command)));
        let reports = self.reports.named(Path::new("gateway"));
        if let Err(error) = Box::pin(self.check(&reports, &mut report)).await {
            add_error(&mut report, &error);
        }
        reports.finish(report)
    }

    async fn check(&self, reports: &Reports<'_>, report: &mut Report) -> anyhow::Result<()> {
        // Only to find a missing program before the cluster starts.
        UserCommand::new(&self.command, Path::new("."), &[])?;
        reports.require_writable()?;
        let is_chosen = |name: &str| self.rules.is_empty() || self.rules.iter().any(|chosen| chosen == name);
        let rules = Vec::from_iter(RULES.iter().filter(|rule| is_chosen(rule.name)));
        let cluster = toml::from_str(CLUSTER)?;
        reports
            .on_throw_away(report, async |site, _directory, interrupt, report| {
                let target = Target::throw_away(site, &cluster, &BTreeSet::new()).await?;
                check_gateway(&self.command, &rules, site, &target, interrupt, report).await
            })
            .await
    }
}
