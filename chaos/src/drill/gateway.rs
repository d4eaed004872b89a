//! The check for gateways: runs a vendor's program through the situations that a gateway must survive.
//!
//! Start at [`check_gateway`]. `rules` lists what is checked, and `situations` causes and judges each. A `round` is one rule
//! with a new `program` and new twins. The program reaches the cluster only through a `relay`, whose `tap` records and
//! changes the stream. Nodes hide most late and stale deliveries, so killing them would rarely cause these situations.
mod program;
mod relay;
mod round;
mod rules;
mod situations;
mod tap;

use std::time::Duration;

use anyhow::Context as _;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::round::Round;
pub(crate) use self::rules::{RULES, Rule};
use super::{Site, say};
use crate::report::{Outcome, Report, clock};
use crate::target::Target;

/// The profile of the program's client, in the site.
const PROFILE: &str = "gateway/client.toml";
/// Once a rule is broken, no round begins after this time, so that the result comes within three minutes.
const LAST_BEGIN: Duration = Duration::from_secs(140);

/// Fills in `report`. `target` is the cluster in `site`, with one node and two shards.
pub(crate) async fn check_gateway(
    command: &[String],
    rules: &[&Rule],
    site: &Site,
    target: &Target,
    interrupt: &CancellationToken,
    report: &mut Report,
) -> anyhow::Result<()> {
    let begin = Instant::now();
    report.cluster.clone_from(&target.title);
    site.run(&["client", "add", "gateway", "--out", PROFILE]).await?;
    site.run(&["role", "grant", "gateway", "client:gateway", "--kind", round::KIND]).await?;
    report.rules = rules.iter().map(|rule| rule.unchecked()).collect();
    for (index, rule) in rules.iter().enumerate() {
        if report.outcome == Outcome::Failed && begin.elapsed() > LAST_BEGIN {
            report.notes.push("The time was up. Check the remaining rules with --rule.".to_owned());
            break;
        }
        say(format_args!("{:>6}  {}", clock(begin.elapsed().as_secs_f64()), rule.name));
        let running = async { anyhow::Ok(Round::prepare(rule, command, site, &target.client).await?.run().await) };
        let result = interrupt.run_until_cancelled(Box::pin(running)).await.context("interrupted")??;
        let is_blocking = rule.is_basic && result.outcome != Outcome::Passed;
        report.rules[index] = result;
        report.outcome = outcome(report);
        report.duration_s = begin.elapsed().as_secs_f64();
        if is_blocking && index + 1 < rules.len() {
            report.notes.push(format!("The remaining rules depend on `{}`, and were not checked.", rule.name));
            break;
        }
    }
    Ok(())
}

fn outcome(report: &Report) -> Outcome {
    if report.rules.iter().any(|rule| rule.outcome == Outcome::Failed) {
        Outcome::Failed
    } else if report.rules.iter().all(|rule| rule.outcome == Outcome::Passed) {
        Outcome::Passed
    } else {
        Outcome::Incomplete
    }
}
