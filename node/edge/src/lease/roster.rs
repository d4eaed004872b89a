//! The rows `instances` of a part's twin, and how old each is on this process's own clock. Pure.

use std::time::Duration;

use kvarter_kit::printable;
use kvarter_records::kinds::part::Status;
use tokio::time::Instant;

use crate::twin::{FAILING, INSTANCES_MAX, Instance, RUNNING, SERVER_BYTES_MAX, STANDBY};

/// Between two writes of a process that has nothing else to write.
pub(super) const REFRESH_INTERVAL: Duration = Duration::from_secs(20);
/// An older row has missed a refresh. It is dropped, and no holder yields to its standby.
const ROW_AGE_MAX: Duration = Duration::from_secs(30);

pub(super) struct Roster {
    /// That of this process.
    server: String,
    /// Each with the time at which it was first seen as it is.
    rows: Vec<(Instance, Instant)>,
}

impl Roster {
    pub(super) fn new(server: &str) -> Self {
        Self { server: printable(server, SERVER_BYTES_MAX), rows: Vec::new() }
    }

    pub(super) fn observe(&mut self, rows: &[Instance], now: Instant) {
        let seen_at = |row: &Instance| self.rows.iter().find(|(known, _)| known == row).map_or(now, |(_, at)| *at);
        let observed = rows.iter().map(|row| (row.clone(), seen_at(row))).collect();
        self.rows = observed;
    }

    /// Whether this server has a row as a standby, or else one in which the part runs or restarts.
    pub(super) fn lists_own(&self, is_standby: bool) -> bool {
        self.rows.iter().any(|(row, _)| row.server == self.server && (row.status == STANDBY) == is_standby)
    }

    pub(super) fn is_full(&self) -> bool {
        self.rows.len() >= INSTANCES_MAX
    }

    pub(super) fn has_standby(&self, now: Instant) -> bool {
        self.rows.iter().any(|(row, seen_at)| row.status == STANDBY && now < *seen_at + ROW_AGE_MAX)
    }

    /// Whether another server has missed a refresh.
    pub(super) fn has_old_row(&self, now: Instant) -> bool {
        self.rows.iter().any(|(row, seen_at)| row.server != self.server && now >= *seen_at + ROW_AGE_MAX)
    }

    pub(super) fn own_row(&self, status: &str, wall_s: i64) -> Instance {
        Instance { server: self.server.clone(), status: status.to_owned(), seen_at: wall_s }
    }

    /// The rows to write: with `own`, and without old and replaced ones. If there are too many, standbys are left out.
    ///
    /// `is_replaced` receives whether a row has this server, and whether it is that of a standby.
    pub(super) fn next_rows(
        &self,
        own: Option<Instance>,
        now: Instant,
        is_replaced: impl Fn(bool, bool) -> bool,
    ) -> Vec<Instance> {
        let recent = self.rows.iter().filter(|(_, seen_at)| now < *seen_at + ROW_AGE_MAX).map(|(row, _)| row);
        let kept = recent.filter(|row| !is_replaced(row.server == self.server, row.status == STANDBY));
        let mut rows: Vec<Instance> = kept.cloned().chain(own).collect();
        rows.sort_by_key(|row| (row.status == STANDBY, row.server.clone()));
        rows.truncate(INSTANCES_MAX);
        rows
    }
}

/// The part's status by its rows; `None` if it runs in none of them.
pub(super) fn status_of(rows: &[Instance]) -> Option<Status> {
    let has = |status: &str| rows.iter().any(|row| row.status == status);
    if has(FAILING) { Some(Status::Failing) } else { has(RUNNING).then_some(Status::Running) }
}
