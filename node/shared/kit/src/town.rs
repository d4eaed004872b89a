//! Keeps a program that runs for long to the town with which it has begun.
//!
//! Another town's nodes count as an outage. A program that ended instead would be restarted, and take that town for its own.

use std::time::Duration;

use kvarter_api::{ApiError, Client};
use tokio::time::sleep;

use crate::log;

/// Between two lines about the same refusal.
const LOG_PAUSE: Duration = Duration::from_secs(60);

/// Keeps `client` to the town that answers now, and returns its id.
pub async fn adopt(client: &Client) -> Result<String, ApiError> {
    let town = client.cluster_status().await?.town_id().to_owned();
    client.keep_to_town(&town);
    Ok(town)
}

/// Logs why `client` waits, as long as another town answers.
pub async fn log_refusals(client: &Client) -> ! {
    loop {
        log(format_args!("waiting: {}", client.refusal_by_other_town().await));
        sleep(LOG_PAUSE).await;
    }
}
