//! Drops expired commands and desired values just before they are written to a gateway. They can have expired if the
//! client has stopped reading, or if a new leader delivers a value before it has processed the value's expiry. Desired
//! values are also stamped with the time at which they are written.

use std::future::ready;
use std::sync::Arc;

use futures::StreamExt;
use kvarter_api::v1::{ConnectResponse, DesiredAttribute, connect_response::Message};
use kvarter_cluster::Clock;
use tonic::Status;

use crate::api::conversion;
use crate::api::response_stream::ResponseStream;

/// Filters `responses`, removing the commands and desired values that have expired by the time the transport takes
/// them. The shard need not be notified, because it detects their expiry itself.
pub(crate) fn in_time(
    responses: ResponseStream<ConnectResponse>,
    clock: Arc<dyn Clock>,
) -> ResponseStream<ConnectResponse> {
    let at_last_moment = move |mut response: Result<ConnectResponse, Status>| {
        let now = || conversion::timestamp(clock.now().0);
        let is_late = match response.as_mut().map(|response| &mut response.message) {
            Ok(Some(Message::Command(command))) => has_passed(command.deadline, now()),
            Ok(Some(Message::Desired(desired))) => {
                let now = now();
                desired.send_time = Some(now);
                remove_ended(&mut desired.attributes, now);
                desired.attributes.is_empty()
            }
            _ => false,
        };
        ready((!is_late).then_some(response))
    };
    responses.filter_map(at_last_moment).boxed()
}

fn has_passed(time: Option<prost_types::Timestamp>, now: prost_types::Timestamp) -> bool {
    time.is_some_and(|time| (time.seconds, time.nanos) <= (now.seconds, now.nanos))
}

/// Removes expired desired values. They would take control of a device that its gateway has already handed back to
/// local control.
///
/// They are not turned into hand-back notices (releases) here, since they may have been renewed. The shard itself
/// delivers the renewal, the next value or the release.
fn remove_ended(attributes: &mut Vec<DesiredAttribute>, now: prost_types::Timestamp) {
    attributes.retain(|attribute| attribute.released || !has_passed(attribute.until_time, now));
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicI64, Ordering};

    use futures::stream;
    use kvarter_api::v1::{CommandDelivery, DesiredState, Priority};
    use kvarter_cluster::Timestamp;

    use super::*;

    const NOW_US: i64 = 1_000_001;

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

    fn value(attribute: u32, priority: Priority, end_us: Option<i64>) -> DesiredAttribute {
        let until_time = end_us.map(conversion::timestamp);
        DesiredAttribute { attribute, priority: priority.into(), until_time, ..DesiredAttribute::default() }
    }

    fn release(attribute: u32, end_us: i64) -> DesiredAttribute {
        DesiredAttribute { released: true, ..value(attribute, Priority::Unspecified, Some(end_us)) }
    }

    fn desired(attributes: Vec<DesiredAttribute>, send_us: Option<i64>) -> Message {
        let send_time = send_us.map(conversion::timestamp);
        Message::Desired(DesiredState { attributes, send_time, ..DesiredState::default() })
    }

    /// Returns the messages that a client receives if it only starts reading at [`NOW_US`].
    async fn read(sent: Vec<Message>) -> Vec<Message> {
        let clock = Arc::new(TestClock::default());
        let sent: Vec<_> = sent.into_iter().map(|message| Ok(ConnectResponse { message: Some(message) })).collect();
        let responses = in_time(stream::iter(sent).boxed(), Arc::clone(&clock) as Arc<dyn Clock>);
        clock.0.store(NOW_US, Ordering::Relaxed);
        responses.map(|response| response.expect("no end").message.expect("a message")).collect().await
    }

    #[tokio::test]
    async fn a_client_that_did_not_read_gets_no_command_past_its_deadline() {
        let sent = vec![command("a", 1_000), command("b", NOW_US), command("c", NOW_US + 1)];
        assert_eq!(read(sent).await, [command("c", NOW_US + 1)]);
    }

    #[tokio::test]
    async fn a_gateway_gets_no_expired_value_but_gets_its_release() {
        let ended = value(1, Priority::Operator, Some(NOW_US));
        let lasting = value(2, Priority::Service, Some(NOW_US + 1));
        let endless = value(3, Priority::Default, None);
        let sent = vec![
            desired(vec![ended.clone()], None),
            desired(vec![ended, lasting.clone(), endless.clone()], None),
            desired(vec![release(1, NOW_US)], None),
        ];
        let expected = [desired(vec![lasting, endless], Some(NOW_US)), desired(vec![release(1, NOW_US)], Some(NOW_US))];
        assert_eq!(read(sent).await, expected);
    }
}
