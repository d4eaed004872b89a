//! Sends commands and desired values (deliveries) to the node that has the stream of the device's gateway: into local
//! mailboxes, or over the network.

use std::time::Duration;

use kvarter_cluster::NodeId;
use kvarter_trace::{Span, SpanKind};
use prost::Message;

use crate::runtime::city::{OLD_EPOCH, PAST_DEADLINE, WRITTEN};
use crate::runtime::device::{Delivered, Subject};
use crate::runtime::shard::ShardContext;
use crate::runtime::shard::outbox::Parcel;
use crate::{DeviceNumber, Epoch, message};

/// Deadline for sending deliveries to another node. If the node does not answer in time, the device's actor retries.
const CALL_DEADLINE: Duration = Duration::from_secs(2);

/// The result of one delivery.
pub(crate) struct DeliveryOutcome {
    pub(crate) device: DeviceNumber,
    pub(crate) subject: Subject,
    pub(crate) delivered: Delivered,
}

impl ShardContext {
    /// Sends commands and desired values (`parcels`) to `node`, and returns one outcome for each. `epoch` is this
    /// leader's fencing token.
    pub(crate) async fn carry(&self, node: NodeId, epoch: Epoch, parcels: Vec<Parcel>) -> Vec<DeliveryOutcome> {
        let mut deliveries = message::Deliveries { shard: self.handle.id().0, epoch: epoch.0, deliveries: Vec::new() };
        let mut addressees = Vec::with_capacity(parcels.len());
        for Parcel { device, subject, mut delivery } in parcels {
            let span = start_span(&mut delivery);
            span.set("kvarter.peer", node);
            span.set_number("kvarter.epoch", epoch.0);
            deliveries.deliveries.push(delivery);
            addressees.push((device, subject, span));
        }
        let is_held = self.city.catalog.borrow().holds_orders;
        let outcomes = if is_held {
            // After a restore, nothing is sent to devices until an operator confirms the restore. The device actors
            // keep retrying, so they deliver soon after that.
            Vec::new()
        } else {
            self.send_deliveries(node, deliveries).await
        };
        // Deliveries without an outcome in the answer count as not written.
        let outcomes = outcomes.into_iter().map(outcome_from).chain(std::iter::repeat(Delivered::NotWritten));
        addressees
            .into_iter()
            .zip(outcomes)
            .map(|((device, subject, span), delivered)| {
                match delivered {
                    Delivered::Written => {}
                    Delivered::NotWritten => span.fail("not_written"),
                    Delivered::Refused => span.fail("refused"),
                }
                DeliveryOutcome { device, subject, delivered }
            })
            .collect()
    }

    /// Sends deliveries to `node`. Returns the outcome codes defined in `DeliveriesReply`, or an empty list if the node
    /// did not answer.
    pub(crate) async fn send_deliveries(&self, node: NodeId, deliveries: message::Deliveries) -> Vec<u32> {
        if node == self.city.cluster.node() {
            return self.city.mailboxes.deliver(deliveries, self.city.cluster.ports().clock.now());
        }
        let request = message::PeerRequest { request: Some(message::peer_request::Request::Deliveries(deliveries)) };
        let answer = self.city.cluster.call(node, request.encode_to_vec().into(), CALL_DEADLINE).await;
        let reply = answer.ok().and_then(|bytes| message::PeerReply::decode(bytes).ok()).and_then(|reply| reply.reply);
        match reply {
            Some(message::peer_reply::Reply::Deliveries(reply)) => reply.outcomes,
            _ => {
                tracing::debug!(shard = %self.handle.id(), %node, "deliveries were not answered");
                Vec::new()
            }
        }
    }
}

/// Starts the span of one delivery attempt, and makes it the parent of the gateway's spans.
fn start_span(delivery: &mut message::Delivery) -> Span {
    let traceparent = match &mut delivery.delivery {
        Some(message::delivery::Delivery::Command(command)) => &mut command.traceparent,
        Some(message::delivery::Delivery::Desired(desired)) => &mut desired.traceparent,
        Some(message::delivery::Delivery::MovedTo(_)) | None => return Span::default(),
    };
    let span = Span::child_of("deliver", SpanKind::Producer, traceparent);
    span.set("kvarter.device", &delivery.name);
    span.pass_on(traceparent);
    span
}

/// Decodes an outcome code from `DeliveriesReply.outcomes`.
fn outcome_from(outcome: u32) -> Delivered {
    match outcome {
        WRITTEN => Delivered::Written,
        OLD_EPOCH | PAST_DEADLINE => Delivered::Refused,
        _ => Delivered::NotWritten,
    }
}
