//! Finds the position from which a running poll continues after the cluster was restored from a backup.
//!
//! The connector's twin alone does not tell. A report that was under way when the old cluster ended is repeated to the
//! restored one, and replaces the position that the backup had. That position is still in the twin's history.

use jiff::Timestamp;
use kvarter_api::v1::ReadHistoryRequest;
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_kit::whole;
use kvarter_records::conversion::{microseconds, timestamp};
use kvarter_records::kinds::connector::POLLED_UNTIL;

/// Returns the position that `twin` had in the backup, or the time of the backup if it had none.
pub(crate) async fn restored_position(client: &Client, twin: &DeviceName) -> Result<Option<Timestamp>, ApiError> {
    let Some(state_time) = client.cluster_status().await?.restores.last().and_then(|restore| restore.state_time) else {
        return Ok(None);
    };
    let state_us = microseconds(state_time);
    let request = ReadHistoryRequest {
        name: twin.to_string(),
        attributes: vec![POLLED_UNTIL.key.name.to_owned()],
        begin_time: Some(timestamp(state_us - 1)),
        end_time: Some(state_time),
        with_neighbours: true,
        linearizable: true,
        ..ReadHistoryRequest::default()
    };
    let mut position_s = state_us / 1_000_000;
    let (_, mut messages) = client.read_history(request).await?;
    while let Some(message) = messages.next().await? {
        let points = message.devices.iter().flat_map(|device| &device.attributes).flat_map(|page| &page.points);
        position_s = points.filter_map(|point| whole(point.value.as_ref()?.number()?)).fold(position_s, i64::min);
    }
    Ok(Timestamp::from_second(position_s).ok())
}
