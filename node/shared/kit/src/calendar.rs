//! The cluster's time, and its answer to "may this be destroyed now?". A client's own clock may be wrong.

use jiff::Timestamp;
use kvarter_api::v1::ClusterStatus;
use kvarter_api::{ApiError, Client};

use crate::time;

/// The cluster's time at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Calendar {
    /// For what can be repeated or undone.
    pub now: Timestamp,
    /// What was due by this time may be deleted, erased or counted. It is never after `now`.
    pub confirmed: Timestamp,
}

impl Calendar {
    pub async fn read(client: &Client) -> Result<Self, ApiError> {
        Ok(Self::of(&client.cluster_status().await?))
    }

    pub fn of(status: &ClusterStatus) -> Self {
        let calendar = status.calendar.unwrap_or_default();
        Self {
            now: calendar.time.map_or_else(time::now, time::from_message),
            confirmed: calendar.confirmed_time.map_or(Timestamp::UNIX_EPOCH, time::from_message),
        }
    }
}
