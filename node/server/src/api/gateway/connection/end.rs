//! Why a connection ends, and what its client and its shards are told about that.

use std::time::Duration;

use futures::future::join_all;
use kvarter_actors::message::{CloseStream, shard_request::Request};
use kvarter_actors::{CallContext, City};
use kvarter_cluster::ShardId;
use tonic::Status;

use crate::api::gateway::stream::Ended;
use crate::api::gateway::ticket::StreamTicket;
use crate::api::{ask, status};

/// Deadline for notifying a shard that a stream has ended. If that fails, the shard's leader notices it later by
/// itself.
const CLOSE_DEADLINE: Duration = Duration::from_secs(2);

pub(super) enum End {
    /// The client has sent everything and has all answers.
    Finished,
    /// The client or the connection to it is gone.
    Lost,
    Superseded,
    Stopping,
    RightsEnded(Status),
    CutOff(ShardId),
    Ended(Ended),
}

impl End {
    pub(super) fn status(self) -> Option<Status> {
        match self {
            Self::Finished | Self::Lost => None,
            Self::Superseded => Some(status::superseded()),
            Self::Stopping => Some(status::stopping()),
            Self::RightsEnded(status) => Some(status),
            Self::CutOff(shard) => Some(status::cut_off(shard)),
            Self::Ended(Ended::Misuse { field, problem }) => Some(status::invalid(field, problem)),
            Self::Ended(Ended::Refused(failure)) => Some(status::of_failure(&failure)),
            Self::Ended(ended @ (Ended::OutcomesMismatch { .. } | Ended::UnexpectedReply { .. })) => {
                Some(status::broken_contract(ended.to_string()))
            }
        }
    }
}

/// Reports to the stream's shards that its connection is gone.
pub(super) async fn close(city: &City, ticket: StreamTicket, request: &CloseStream, shards: Vec<ShardId>) {
    let closes = shards.into_iter().map(|shard| async move {
        let context = CallContext { deadline: CLOSE_DEADLINE, ..CallContext::default() };
        if let Err(failure) = ask::put(city, shard, Request::CloseStream(request.clone()), context).await {
            let (stream, failure) = (ticket.id, failure.message);
            tracing::debug!(%shard, %stream, failure, "a shard could not be notified that a stream ended");
        }
    });
    join_all(closes).await;
}
