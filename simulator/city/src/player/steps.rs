//! A play in steps: it advances only as requested, and waits until everything sent has its outcome.
use std::time::Duration;

use jiff::Timestamp;
use tokio::time::Instant;

use super::report::PlayReport;
use super::stage::Stage;
use crate::world::World;

/// A play whose time the caller controls.
pub struct Steps {
    pub(super) stage: Stage,
}

/// A stream has failed, so no further steps are possible.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the simulation ended before its last step: {reason}")]
pub struct PlayEnded {
    pub(super) reason: String,
}

impl Steps {
    /// Advances to `until`, but at most to the current time. Returns once everything sent has its outcome.
    pub async fn go_on(&mut self, until: Timestamp) -> Result<(), PlayEnded> {
        self.stage.lead_to(until);
        while !self.stage.is_at(until) {
            self.turn().await?;
        }
        Ok(())
    }

    /// Commands and desired values that devices followed, could not follow, or ignored, since the play began.
    pub fn orders(&self) -> u64 {
        self.stage.orders()
    }

    /// Since the play began.
    pub fn readings_stored(&self) -> u64 {
        self.stage.totals().stored
    }

    /// Waits until no command has arrived for `quiet` of real time. Returns the number since the play began.
    pub async fn quiet(&mut self, quiet: Duration) -> Result<u64, PlayEnded> {
        let begun = Instant::now();
        while self.stage.ordered_at.max(begun).elapsed() < quiet {
            self.turn().await?;
        }
        Ok(self.orders())
    }

    /// The world as it is now.
    pub fn world(&self) -> &World {
        &self.stage.world
    }

    pub fn world_mut(&mut self) -> &mut World {
        &mut self.stage.world
    }

    /// Closes the streams in order.
    pub async fn end(self) -> PlayReport {
        self.stage.end().await
    }

    async fn turn(&mut self) -> Result<(), PlayEnded> {
        self.stage.turn(true).await;
        self.stage.check_streams()
    }
}
