//! A gateway for tests: a stream with devices, readings and acknowledgements.

use kvarter_actors::message::{self, FailureReason, shard_reply::Reply, shard_request::Request};
use kvarter_actors::{AttributeNumber, City, DeviceNumber, StreamDelivery, StreamId, StreamMailbox, ValueRef};
use kvarter_cluster::ShardId;

use super::samples;
use super::test_harness::call_until_known;

pub(crate) struct Gateway {
    pub(crate) city: City,
    pub(crate) shard: ShardId,
    pub(crate) stream: StreamId,
    pub(crate) devices: Vec<DeviceNumber>,
    mailbox: StreamMailbox,
    sequence: u64,
}

impl Gateway {
    /// Registers `devices`, (name, kind), and attaches them to a stream on the node of `city`.
    pub(crate) async fn open(city: &City, shard: ShardId, stream: u128, devices: &[(&str, &str)]) -> Self {
        let location = Some(message::Point { latitude_e7: 561_567_000, longitude_e7: 102_108_000 });
        let registration =
            |(name, kind): &(&str, &str)| message::DeviceRegistration { location, ..samples::device(name, kind) };
        let register = samples::register(devices.iter().map(registration));
        let Reply::DevicesRegistered(registered) = call_until_known(city, shard, register).await.unwrap() else {
            panic!("a registration is answered as one")
        };
        assert!(registered.outcomes.iter().all(|outcome| outcome.outcome < 3), "{registered:?}");
        let names: Vec<_> = devices.iter().map(|(name, _)| *name).collect();
        Self::connect(city, shard, stream, &names).await
    }

    /// Opens a stream for registered devices, also while the shard changes its leader, as it may after a node returns.
    pub(crate) async fn connect(city: &City, shard: ShardId, stream: u128, names: &[&str]) -> Self {
        let mailbox = city.open_mailbox(stream);
        let open = message::OpenStream {
            node: city.cluster().node().0,
            issued_us: city.cluster().ports().clock.now().0,
            ..samples::opening(stream)
        };
        let Reply::StreamOpened(totals) = call_until_known(city, shard, Request::OpenStream(open)).await.unwrap()
        else {
            panic!("an opening is answered as one")
        };
        let attach = samples::attach(stream, names);
        let Reply::DevicesAttached(attached) = call_until_known(city, shard, attach).await.unwrap() else {
            panic!("an attachment is answered as one")
        };
        assert!(attached.devices.iter().all(|device| device.error.is_empty()), "{attached:?}");
        let devices = attached.devices.iter().map(|device| DeviceNumber(device.device)).collect();
        Self { city: city.clone(), shard, stream: StreamId(stream), devices, mailbox, sequence: totals.sequence }
    }

    /// Submits readings as (device, attribute, observed, number); returns the outcomes.
    pub(crate) async fn submit(&mut self, readings: &[(DeviceNumber, u16, i64, f64)]) -> message::ReadingsSubmitted {
        let mut columns = message::Readings::default();
        for (device, attribute, observed_us, value) in readings {
            columns.push(*device, AttributeNumber(*attribute), *observed_us, ValueRef::Number(*value));
        }
        self.submit_columns(columns).await
    }

    /// Submits readings, again after an unknown outcome. If they had arrived, they have no outcomes.
    pub(crate) async fn submit_columns(&mut self, readings: message::Readings) -> message::ReadingsSubmitted {
        let submit = message::SubmitReadings {
            stream: self.stream.to_message(),
            previous: self.sequence,
            sequence: self.sequence + 1,
            readings: Some(readings),
            ..Default::default()
        };
        self.sequence += 1;
        match call_until_known(&self.city, self.shard, Request::SubmitReadings(submit)).await {
            Ok(Reply::ReadingsSubmitted(submitted)) => submitted,
            Err(failure) if failure.reason() == FailureReason::AlreadyAccepted => {
                message::ReadingsSubmitted { totals: failure.totals.as_deref().copied(), ..Default::default() }
            }
            other => panic!("{other:?}"),
        }
    }

    /// The next delivery to one of the devices.
    pub(crate) async fn delivery(&mut self) -> StreamDelivery {
        let delivery = tokio::time::timeout(std::time::Duration::from_secs(30), self.mailbox.deliveries.recv()).await;
        delivery.expect("a delivery comes").expect("the mailbox stays open")
    }

    /// The next desired number for an attribute of a device.
    pub(crate) async fn next_desired(&mut self) -> (DeviceNumber, f64) {
        loop {
            let delivery = self.delivery().await.delivery;
            if let Some(message::delivery::Delivery::Desired(desired)) = delivery.delivery
                && let Some(message::value::Kind::Number(number)) =
                    desired.attributes[0].value.as_ref().and_then(|value| value.kind.clone())
            {
                return (DeviceNumber(delivery.device), number);
            }
        }
    }

    /// The command `id`, with its device.
    pub(crate) async fn command_with_id(&mut self, id: &str) -> (DeviceNumber, message::CommandDelivery) {
        loop {
            let delivery = self.delivery().await.delivery;
            if let Some(message::delivery::Delivery::Command(command)) = delivery.delivery
                && command.id == id
            {
                return (DeviceNumber(delivery.device), command);
            }
        }
    }

    pub(crate) async fn acknowledge(&self, device: DeviceNumber, id: &str) {
        call_until_known(&self.city, self.shard, samples::acknowledge(device.0, id, 1)).await.unwrap();
    }
}

/// An operator's command to dim a lamp.
pub(crate) fn set_level(name: &str, id: &str, level: f64) -> Request {
    Request::IssueCommand(message::IssueCommand { priority: 2, ..samples::dimming(name, id, level, 60_000) })
}
