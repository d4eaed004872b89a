//! Ten thousand concurrent gateway streams, each with a device and a reading. All stay open until the last one has its
//! acknowledgement.
use std::time::Duration;

use futures::{StreamExt as _, stream};
use kvarter_api::v1::{ConnectResponse, ReadingOutcome, connect_response};
use kvarter_bench::LoadPlan;
use kvarter_simulator::register;
use prost::Message;
use tokio::time::{Instant, timeout};
use tonic::Status;
use tonic::transport::Channel;

use super::{batch, channels, open_stream};
use crate::drill::device;
use crate::drill::fault_injection::{Context, FaultOutcome};

const STREAMS: u32 = 10_000;
/// A node allows 1,024 calls on one connection.
const STREAMS_PER_CONNECTION: usize = 900;
/// Streams that are opened concurrently.
const OPENING_MAX: usize = 200;
const JOIN_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) async fn gather(ctx: Context<'_>, api: &[Channel]) -> anyhow::Result<FaultOutcome> {
    let name = |number: u32| ctx.device_name(number, "crowd");
    let devices = (0..STREAMS).map(|number| device(&name(number), LoadPlan::KIND));
    register(ctx.client, devices.collect()).await?;
    let mut connections = Vec::new();
    while connections.len() * STREAMS_PER_CONNECTION < STREAMS as usize + api.len() * STREAMS_PER_CONNECTION {
        connections.extend(channels(ctx).await?);
    }
    let begin = Instant::now();
    let joining = (0..STREAMS).map(|number| {
        let connection = &connections[number as usize % connections.len()];
        async move {
            let joined = timeout(JOIN_TIMEOUT, join(connection, name(number))).await;
            joined.unwrap_or_else(|_elapsed| Err(Status::deadline_exceeded("no acknowledgement")))
        }
    });
    let joined: Vec<_> = stream::iter(joining).buffer_unordered(OPENING_MAX).collect().await;
    let served = joined.iter().filter(|joined| joined.is_ok()).count();
    let mut outcome = FaultOutcome { acts: u64::from(STREAMS), ..FaultOutcome::default() };
    outcome.metrics.insert("streams at once", served as f64);
    outcome.metrics.insert("s until all were served", begin.elapsed().as_secs_f64());
    if let Some(first) = joined.iter().find_map(|joined| joined.as_ref().err()) {
        outcome.violations.broken(format!("{served} of {STREAMS} streams were served; {first}"));
    }
    Ok(outcome)
}

/// Opens a stream, attaches `device`, sends a reading, and returns when it is acknowledged as stored, now or by an
/// earlier attempt of the node with an unknown outcome. The stream stays open until the returned value is dropped.
async fn join(connection: &Channel, device: String) -> Result<impl Sized, Status> {
    let (requests, mut responses) = open_stream(connection, device).await?;
    requests.send(batch(1, 1)).await.map_err(|error| Status::internal(error.to_string()))?;
    loop {
        let response = responses.message().await?.ok_or_else(|| Status::unknown("the stream ended"))?;
        let response = ConnectResponse::decode(response).map_err(|error| Status::internal(error.to_string()))?;
        if let Some(connect_response::Message::Acknowledged(acknowledged)) = response.message {
            return match acknowledged.outcomes.first().copied().map(ReadingOutcome::try_from) {
                Some(Ok(ReadingOutcome::Stored | ReadingOutcome::AcceptedEarlier)) => Ok((requests, responses)),
                outcome => Err(Status::unknown(format!("the reading was {outcome:?}"))),
            };
        }
    }
}
