//! How long measurements run: progress on standard error, an end by Ctrl-C, and files for results.
use std::io::Write;
use std::path::Path;

use anyhow::Context;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::stop_token;

/// Waits for `measurement`, whose progress goes to standard error with the seconds since the beginning. Fails if some
/// progress could not be written. SIGINT and SIGTERM drop it, which also ends the processes that it started.
pub(super) async fn uninterrupted<T>(
    measurement: impl AsyncFnOnce(&mut dyn FnMut(&str)) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let begun = Instant::now();
    let mut written = Ok(());
    let mut log = |line: &str| {
        if written.is_ok() {
            written = writeln!(std::io::stderr(), "{:>5.0} s  {line}", begun.elapsed().as_secs_f64());
        }
    };
    let mut tasks = JoinSet::new();
    let stop = stop_token(None, &mut tasks)?;
    let Some(measured) = stop.run_until_cancelled(Box::pin(measurement(&mut log))).await else {
        anyhow::bail!("interrupted: there are no results");
    };
    let measured = measured?;
    written?;
    Ok(measured)
}

/// Writes `text` to `file`, if given.
pub(super) fn write_file(file: Option<&Path>, text: impl FnOnce() -> anyhow::Result<String>) -> anyhow::Result<()> {
    let Some(file) = file else { return Ok(()) };
    std::fs::write(file, text()?).with_context(|| format!("cannot write {}", file.display()))
}
