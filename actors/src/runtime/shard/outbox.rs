//! Queues deliveries for the nodes that have the devices' sessions. Only one message per node is in flight at a time,
//! and the next one is collected meanwhile. Pure.

use std::collections::{BTreeMap, VecDeque};

use kvarter_cluster::NodeId;

use crate::runtime::device::Subject;
use crate::{DeviceNumber, message};

/// Maximum number of deliveries in one message to a node.
const MESSAGE_DELIVERIES_MAX: usize = 512;

/// A message for a device's gateway. `subject` identifies what it carries, such as a particular command or the desired
/// values.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Parcel {
    pub(crate) device: DeviceNumber,
    pub(crate) subject: Subject,
    pub(crate) delivery: message::Delivery,
}

#[derive(Default)]
struct StreamQueue {
    /// The queued messages for gateways. A newer message for the same device and subject (such as one command) replaces
    /// the older one, so the queue cannot outgrow what the device actors have pending.
    waiting: BTreeMap<(DeviceNumber, Subject), Parcel>,
    order: VecDeque<(DeviceNumber, Subject)>,
    is_sending: bool,
}

impl StreamQueue {
    fn push(&mut self, parcel: Parcel) {
        let key = (parcel.device, parcel.subject.clone());
        if self.waiting.insert(key.clone(), parcel).is_none() {
            self.order.push_back(key);
        }
    }

    fn take(&mut self) -> Vec<Parcel> {
        let count = self.order.len().min(MESSAGE_DELIVERIES_MAX);
        self.order.drain(..count).filter_map(|key| self.waiting.remove(&key)).collect()
    }
}

#[derive(Default)]
pub(crate) struct Outbox {
    queues: BTreeMap<NodeId, StreamQueue>,
}

impl Outbox {
    pub(crate) fn push(&mut self, node: NodeId, parcel: Parcel) {
        self.queues.entry(node).or_default().push(parcel);
    }

    /// Takes the next message for each node that has none in flight. Call [`Outbox::sent`] for each of these nodes once
    /// the outcome is known.
    pub(crate) fn take(&mut self) -> Vec<(NodeId, Vec<Parcel>)> {
        let ready = self.queues.iter_mut().filter(|(_, queue)| !queue.is_sending && !queue.waiting.is_empty());
        ready
            .map(|(node, queue)| {
                queue.is_sending = true;
                (*node, queue.take())
            })
            .collect()
    }

    pub(crate) fn sent(&mut self, node: NodeId) {
        if let Some(queue) = self.queues.get_mut(&node) {
            queue.is_sending = false;
            if queue.waiting.is_empty() {
                self.queues.remove(&node);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parcel(device: u32) -> Parcel {
        Parcel { device: DeviceNumber(device), subject: Subject::Desired, delivery: message::Delivery::default() }
    }

    fn devices(parcels: &[Parcel]) -> Vec<u32> {
        parcels.iter().map(|parcel| parcel.device.0).collect()
    }

    #[test]
    fn one_message_at_a_time_goes_to_each_node_in_order() {
        let mut outbox = Outbox::default();
        outbox.push(NodeId(1), parcel(1));
        outbox.push(NodeId(2), parcel(2));
        let taken: Vec<_> = outbox.take().iter().map(|(node, parcels)| (node.0, devices(parcels))).collect();
        assert_eq!(taken, [(1, vec![1]), (2, vec![2])]);
        outbox.push(NodeId(1), parcel(3));
        outbox.push(NodeId(1), parcel(4));
        assert!(outbox.take().is_empty(), "both nodes have a message on its way");
        outbox.sent(NodeId(1));
        let taken: Vec<_> = outbox.take().iter().map(|(node, parcels)| (node.0, devices(parcels))).collect();
        assert_eq!(taken, [(1, vec![3, 4])]);
    }

    #[test]
    fn a_delivery_that_is_retried_while_queued_is_sent_once_in_its_latest_version() {
        let mut outbox = Outbox::default();
        outbox.push(NodeId(1), parcel(1));
        outbox.take();
        let newest = Parcel { delivery: message::Delivery { device: 7, ..message::Delivery::default() }, ..parcel(1) };
        outbox.push(NodeId(1), parcel(1));
        outbox.push(NodeId(1), parcel(2));
        outbox.push(NodeId(1), newest.clone());
        outbox.sent(NodeId(1));
        assert_eq!(outbox.take(), [(NodeId(1), vec![newest, parcel(2)])]);
    }

    #[test]
    fn a_long_queue_is_sent_in_several_messages() {
        let mut outbox = Outbox::default();
        (0..1_000).for_each(|device| outbox.push(NodeId(1), parcel(device)));
        let mut seen = Vec::new();
        while let Some((node, parcels)) = outbox.take().pop() {
            assert!(parcels.len() <= MESSAGE_DELIVERIES_MAX);
            seen.extend(devices(&parcels));
            outbox.sent(node);
        }
        assert_eq!(seen, (0..1_000).collect::<Vec<_>>());
    }
}
