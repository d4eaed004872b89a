//! Runs a script's named step, for `run` and for `drill`.
use anyhow::Context;
use kvarter_kit::counted;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::drill::{EdgeDrill, EdgeRound, Recovery, promise};
use crate::report::{Outcome, Report};
use crate::script::NamedStep;
use crate::suite::SuiteOutcome;

/// What this machine lacks for `step`; `None` if nothing.
pub(super) fn unable(step: NamedStep) -> Option<String> {
    if step == NamedStep::Edge { EdgeDrill::unable() } else { None }
}

/// Fills in `report`. An interrupt ends the step's cluster, and is an error.
pub(super) async fn run(
    step: NamedStep,
    edge_rounds: &[EdgeRound],
    interrupt: &CancellationToken,
    report: &mut Report,
) -> anyhow::Result<SuiteOutcome> {
    let begin = Instant::now();
    let running = async {
        match step {
            NamedStep::TotalLoss => restore(Recovery::TotalLoss, report).await,
            NamedStep::InterruptedRecovery => restore(Recovery::Interrupted, report).await,
            NamedStep::Edge => move_part(edge_rounds, report).await,
        }
    };
    let outcome = interrupt.run_until_cancelled(running).await.context("interrupted")??;
    report.cluster = "a throw-away cluster".to_owned();
    report.duration_s = begin.elapsed().as_secs_f64();
    report.outcome =
        if report.promises.iter().all(|it| it.violations == 0) { Outcome::Passed } else { Outcome::Failed };
    Ok(outcome)
}

async fn restore(drill: Recovery, report: &mut Report) -> anyhow::Result<SuiteOutcome> {
    let result = Box::pin(drill.run()).await?;
    let checked = counted(result.compared.values().sum::<u64>(), "item");
    report.promises.push(promise("recovery", "A restore brings back the whole town", checked, &result.violations));
    Ok(SuiteOutcome::Restored(result))
}

async fn move_part(rounds: &[EdgeRound], report: &mut Report) -> anyhow::Result<SuiteOutcome> {
    let result = Box::pin(EdgeDrill::run(rounds)).await?;
    let checked = counted(result.readings, "message");
    report.promises.push(promise("edge", "A connector moves without losing a message", checked, &result.violations));
    let moves = result.moves.iter();
    report
        .notes
        .extend(moves.map(|it| format!("In the round {}, readings resumed after {} ms.", it.round, it.reading_ms)));
    Ok(SuiteOutcome::Moved(result))
}
