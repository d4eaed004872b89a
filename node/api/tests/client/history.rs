//! Exports of history over connections that are lost.

use kvarter_api::ApiError;
use kvarter_api::v1::history_service_server::{HistoryService, HistoryServiceServer};
use kvarter_api::v1::{HistoryOutline, ReadHistoryRequest, ReadHistoryResponse, SummaryPolicy};
use kvarter_testing::{StubNodes, not_served};
use tonic::service::Routes;
use tonic::{Request, Response, Status};

use crate::node::{config, connect};

const MESSAGES: u8 = 20;

/// A node that loses each stream after the outline and some messages. The `read_count` of a message is its number.
struct Node {
    messages_per_stream: usize,
}

#[tonic::async_trait]
impl HistoryService for Node {
    type ReadHistoryStream = tokio_stream::Iter<std::vec::IntoIter<Result<ReadHistoryResponse, Status>>>;

    async fn read_history(
        &self,
        request: Request<ReadHistoryRequest>,
    ) -> Result<Response<Self::ReadHistoryStream>, Status> {
        let message = |number: u8| ReadHistoryResponse {
            read_count: number.into(),
            complete: number == MESSAGES,
            resume_token: vec![number].into(),
            ..ReadHistoryResponse::default()
        };
        let sent = request.get_ref().resume_token.first().copied().unwrap_or(0);
        let mut messages = vec![Ok(ReadHistoryResponse { outline: Some(HistoryOutline::default()), ..message(sent) })];
        messages.extend((sent + 1..=MESSAGES).take(self.messages_per_stream).map(message).map(Ok));
        messages.push(Err(Status::unknown("the connection broke")));
        Ok(Response::new(tokio_stream::iter(messages)))
    }

    not_served! {
        get_summary_policy(GetSummaryPolicyRequest) -> SummaryPolicy;
        update_summary_policy(UpdateSummaryPolicyRequest) -> SummaryPolicy;
    }
}

/// Returns the numbers of the messages, and the error if there is one.
async fn export(messages_per_stream: usize) -> (Vec<u32>, Option<ApiError>) {
    let mut nodes = StubNodes::default();
    for _ in 0..2 {
        nodes.start(Routes::new(HistoryServiceServer::new(Node { messages_per_stream })));
    }
    let client = connect(&nodes, config(&nodes)).await;
    let (_outline, mut stream) = client.read_history(ReadHistoryRequest::default()).await.expect("a node is up");
    let mut numbers = Vec::new();
    loop {
        match stream.next().await {
            Ok(Some(message)) => numbers.push(message.read_count),
            end => return (numbers, end.err()),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_export_has_no_gap_and_no_repeat_although_streams_break() {
    let all = Vec::from_iter(1..=u32::from(MESSAGES));
    assert_eq!(export(3).await, (all, None));
}

#[tokio::test(start_paused = true)]
async fn an_export_that_makes_no_progress_fails_as_a_read() {
    let (numbers, error) = export(0).await;
    assert!(numbers.is_empty(), "{numbers:?}");
    assert!(matches!(error, Some(ApiError::NotApplied { .. })), "{error:?}");
}
