//! The periodic checks of a connection: whether its shards need a refresh, and whether another node would serve it
//! better.

use std::time::Duration;

use kvarter_actors::City;
use kvarter_api::v1::{LeaderElsewhere, connect_response};
use kvarter_cluster::ShardId;
use tokio::time::Instant;

use super::{CHECK_INTERVAL_MAX, Connection, about};
use crate::api::route;

/// Maximum pause, before jitter, between two hints to the client that another node leads its shards. The pause is long
/// because leaders keep changing for a while after a node joins or leaves.
const HINT_PAUSE_MAX: Duration = Duration::from_secs(30);
/// Maximum pause, before jitter, between two refreshes of a stream in its shards. Refreshing keeps a shard from
/// forgetting a connected stream that sends it nothing.
const REFRESH_PAUSE_MAX: Duration = Duration::from_hours(1);
/// A stream is refreshed in its shards at least this many times within the period after which they would forget it.
const REFRESH_PART: u32 = 8;

impl Connection {
    /// Does the periodic checks. Returns a shard that this node cannot serve, if the client should use another node.
    /// The connection then ends.
    pub(super) fn run_checks(&mut self) -> Option<ShardId> {
        let now = Instant::now();
        if self.check_at > now {
            return None;
        }
        self.check_at = about(CHECK_INTERVAL_MAX, &self.city);
        if self.refresh_at <= now {
            self.stream.refresh();
            self.refresh_at = refresh_at(&self.city);
        }
        self.hint();
        self.partition_check.unserved_shard(&self.city, &Vec::from_iter(self.stream.shards()))
    }

    /// Advises the client to connect to another node if that node leads its shards, and if a hint is due.
    pub(super) fn hint(&mut self) {
        let may_hint = self.backlog.has_capacity() && self.moving_since.is_none() && self.stream.has_attached();
        if self.hint_at > Instant::now() || !may_hint {
            return;
        }
        let leader = route::leader_elsewhere(&self.city, self.stream.shards());
        // A leader with a broken link may be unable to serve the stream's other shards, and would send the client back.
        if leader.is_some_and(|leader| self.city.cluster().has_broken_link(leader)) {
            return;
        }
        self.hint_at = about(HINT_PAUSE_MAX, &self.city);
        if let Some(endpoint) = leader.and_then(|leader| route::api_address(&self.city, leader)) {
            self.respond(connect_response::Message::LeaderElsewhere(LeaderElsewhere { endpoint }));
        }
    }
}

/// Returns when the shards should next be notified that the stream still exists.
pub(super) fn refresh_at(city: &City) -> Instant {
    about(REFRESH_PAUSE_MAX.min(city.stream_age_max() / REFRESH_PART), city)
}
