//! Measures how long no write succeeds after the leader's node was killed.
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::CompareError;
use super::system::{Clients, System};
use crate::load::course::{Course, Pace, Phase};

/// Frequent enough to measure an interruption to within some milliseconds, and far below the capacity of either system.
const WRITES_PER_S: f64 = 2_000.0;
const BEFORE_KILL: Duration = Duration::from_secs(3);
const AFTER_KILL: Duration = Duration::from_secs(12);
/// A client calls another node when its own has not answered for this long.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Writes at a moderate rate, kills the node that leads most groups, and returns the longest interruption of a group
/// that it led.
pub(super) async fn measure<S: System>(system: &mut S, clients: &Clients) -> anyhow::Result<Duration> {
    let clients = Clients {
        request_timeout: REQUEST_TIMEOUT,
        leader_only: false,
        prefix: format!("{}-f", clients.prefix),
        ..clients.clone()
    };
    let writers = system.writers(&clients).await?;
    let duration = BEFORE_KILL + AFTER_KILL;
    let phase = Phase::new(Pace::Steady { records_per_s: WRITES_PER_S }, 1, duration, duration);
    let course = Course::begin(phase, &CancellationToken::new());
    let kill = async {
        sleep(BEFORE_KILL).await;
        let led = system.kill_leader().await?;
        course.recorder().forget_silences(course.elapsed());
        anyhow::Ok(led)
    };
    let ((), led) = tokio::join!(course.run(writers), kill);
    let longest = course.recorder().longest_silence(&led?, course.elapsed(), AFTER_KILL / 2);
    Ok(longest.ok_or(CompareError::NoWrites { system: S::NAME })?)
}
