//! Checks a command's deadline just before it is written, so that a client that stops reading gets no late command when
//! it continues. Desired values get the time at which they are written.

use std::future::ready;
use std::sync::Arc;

use futures::StreamExt;
use kvarter_api::v1::{ConnectResponse, connect_response::Message};
use kvarter_cluster::Clock;
use tonic::Status;

use crate::api::conversion;
use crate::api::response_stream::ResponseStream;

/// Responses for the transport, without the commands whose deadline has passed by then. The shard ends those.
pub(crate) fn in_time(
    responses: ResponseStream<ConnectResponse>,
    clock: Arc<dyn Clock>,
) -> ResponseStream<ConnectResponse> {
    let at_last_moment = move |mut response: Result<ConnectResponse, Status>| {
        let now = || conversion::timestamp(clock.now().0);
        let is_late = match response.as_mut().map(|response| &mut response.message) {
            Ok(Some(Message::Command(command))) => {
                let now = now();
                command.deadline.is_some_and(|deadline| (deadline.seconds, deadline.nanos) <= (now.seconds, now.nanos))
            }
            Ok(Some(Message::Desired(desired))) => {
                desired.send_time = Some(now());
                false
            }
            _ => false,
        };
        ready((!is_late).then_some(response))
    };
    responses.filter_map(at_last_moment).boxed()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicI64, Ordering};

    use futures::stream;
    use kvarter_api::v1::{CommandDelivery, DesiredState};
    use kvarter_cluster::Timestamp;

    use super::*;

    #[derive(Default)]
    struct TestClock(AtomicI64);

    impl Clock for TestClock {
        fn now(&self) -> Timestamp {
            Timestamp(self.0.load(Ordering::Relaxed))
        }
    }

    fn command(id: &str, deadline_us: i64) -> Message {
        let deadline = Some(conversion::timestamp(deadline_us));
        Message::Command(CommandDelivery { id: id.to_owned(), deadline, ..CommandDelivery::default() })
    }

    #[tokio::test]
    async fn a_client_that_did_not_read_gets_no_command_past_its_deadline() {
        let clock = Arc::new(TestClock::default());
        let desired = |send_time| Message::Desired(DesiredState { send_time, ..DesiredState::default() });
        let sent = [command("a", 1_000), desired(None), command("b", 1_000_001), command("c", 1_000_002)];
        let sent = stream::iter(sent.map(|message| Ok(ConnectResponse { message: Some(message) }))).boxed();
        let responses = in_time(sent, Arc::clone(&clock) as Arc<dyn Clock>);
        clock.0.store(1_000_001, Ordering::Relaxed);
        let read: Vec<_> = responses.map(|response| response.expect("no end").message).collect().await;
        assert_eq!(read, [Some(desired(Some(conversion::timestamp(1_000_001)))), Some(command("c", 1_000_002))]);
    }
}
