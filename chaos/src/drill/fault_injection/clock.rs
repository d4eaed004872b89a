//! Wrong wall clocks. A node's clock is read from its status.

use std::time::Duration;

use anyhow::{Context, ensure};
use async_trait::async_trait;
use kvarter_api::Client;
use kvarter_conventions::time::SECOND_US;
use kvarter_kit::calendar::Calendar;
use kvarter_local::NodeProcess;
use kvarter_simulator::wall_clock;
use tokio::time::{Instant, sleep_until};

use super::{Fault, FaultInjection, FaultOutcome};
use crate::drill::health::until;
use crate::journal::Undo;
use crate::stage::{ClockShift, Clocks};

/// Maximum deviation from the requested time, because the call itself takes time.
const TOLERANCE: Duration = Duration::from_secs(15);
/// A node's clock has the requested time within this: its library polls once a second, and the node has to answer.
const CLOCK_EFFECT_MAX: Duration = Duration::from_secs(10);
/// Time between two jumps of a clock; nodes check theirs once a second.
const JUMP_INTERVAL: Duration = Duration::from_millis(1_500);

/// The node's wall clock is wrong for some time: see [`ClockFault::of_round`].
#[derive(Debug)]
pub(crate) struct WrongClock;

#[async_trait(?Send)]
impl Fault for WrongClock {
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        injection.note_each(|node| Undo::SetClock { node })?;
        // The effect begins later than the call, and measurements start with the effect.
        set_clocks(injection, ClockFault::of_round(injection.step.round).first()).await
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        injection.saw(format!("its clock was {}", ClockFault::of_round(injection.step.round).first()));
        match ClockFault::of_round(injection.step.round) {
            ClockFault::Off(shift) => {
                let outcome = injection.taken_over().await;
                prove_clocks(injection, shift).await?;
                Ok(outcome)
            }
            ClockFault::Jumping => {
                jump_until(injection, Instant::now() + injection.step.duration).await?;
                Ok(FaultOutcome::default())
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClockFault {
    Off(ClockShift),
    /// It jumps back and forth between ahead and behind.
    Jumping,
}

impl ClockFault {
    const SHIFT_S: i64 = 600;

    /// Ten minutes ahead, ten minutes behind, or jumping, depending on the round.
    fn of_round(round: u32) -> Self {
        match round % 3 {
            1 => Self::Off(ClockShift { ahead_s: Self::SHIFT_S }),
            2 => Self::Off(ClockShift { ahead_s: -Self::SHIFT_S }),
            _ => Self::Jumping,
        }
    }

    fn first(self) -> ClockShift {
        match self {
            Self::Off(shift) => shift,
            Self::Jumping => ClockShift { ahead_s: Self::SHIFT_S },
        }
    }
}

/// Sets the clocks of the affected nodes, and returns once each reports the new time.
async fn set_clocks(injection: &FaultInjection<'_>, shift: ClockShift) -> anyhow::Result<()> {
    let clocks = Clocks::of(injection.ctx.cluster().data_dir());
    injection.struck.iter().try_for_each(|node| clocks.set(node.id, shift))?;
    prove_clocks(injection, shift).await
}

async fn prove_clocks(injection: &FaultInjection<'_>, shift: ClockShift) -> anyhow::Result<()> {
    for NodeProcess { id, api_address, .. } in &injection.struck {
        let check = async || {
            let ahead_us = ahead_us(&injection.ctx.client.only(api_address)?).await?;
            ensure!(shows(shift, ahead_us), "it tells a time {ahead_us} µs ahead");
            Ok(())
        };
        until(CLOCK_EFFECT_MAX, check).await.with_context(|| format!("the clock of node {id} was set {shift}"))?;
    }
    Ok(())
}

async fn jump_until(injection: &FaultInjection<'_>, end: Instant) -> anyhow::Result<()> {
    let mut shift = ClockFault::of_round(injection.step.round).first();
    let mut next = Instant::now() + JUMP_INTERVAL;
    while next < end {
        sleep_until(next).await;
        next += JUMP_INTERVAL;
        shift = ClockShift { ahead_s: -shift.ahead_s };
        set_clocks(injection, shift).await?;
    }
    sleep_until(end).await;
    Ok(())
}

/// How far the clock of the node that answers is ahead of this machine's, in microseconds, to within a second and the
/// duration of the call.
async fn ahead_us(client: &Client) -> anyhow::Result<i64> {
    let status = client.cluster_status().await?;
    let node = status.nodes.iter().find(|node| node.id == status.answered_by);
    let offset = node.and_then(|node| node.clock_offset).context("it does not report its clock")?;
    Ok(Calendar::of(&status).now.as_microsecond() + offset.seconds * SECOND_US - wall_clock().as_microsecond())
}

/// Whether a clock that is `ahead_us` ahead has the requested shift.
fn shows(shift: ClockShift, ahead_us: i64) -> bool {
    let wanted_us = shift.ahead_s * SECOND_US;
    Duration::from_micros(ahead_us.abs_diff(wanted_us)) <= TOLERANCE
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_clock_fault_occurs_within_three_rounds() {
        let faults = [1, 2, 3].map(ClockFault::of_round);
        let off = |ahead_s| ClockFault::Off(ClockShift { ahead_s });
        assert_eq!(faults, [off(600), off(-600), ClockFault::Jumping]);
        assert_eq!(faults.map(|fault| fault.first().ahead_s), [600, -600, 600]);
    }

    #[test]
    fn a_clock_shift_is_confirmed_only_by_a_matching_offset() {
        let shift = |ahead_s| ClockShift { ahead_s };
        assert!(shows(shift(600), 600_400_000) && shows(shift(-600), -599_000_000) && shows(shift(0), 0));
        assert!(!shows(shift(600), 0) && !shows(shift(600), -600_000_000) && !shows(shift(-600), 3_000));
    }
}
