//! Devices that report one number each, in rounds, on one gateway stream.
use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_api::v1::{Device, Reading, Value, reading};
use kvarter_api::{Client, DeviceName, GatewayOptions, GatewayStream, StreamTotals};
use kvarter_cluster::Ports;
use kvarter_simulator::open_attached;
use tokio::time::timeout;

use crate::test_harness::TIMEOUT;

const KIND: &str = "probe";
const ATTRIBUTE: &str = "value";
const DISTRICTS: usize = 12;
const DEVICES_PER_DISTRICT: usize = 5;
const ROUND_INTERVAL_US: i64 = 1_000_000;
/// The first round is this long ago, so that all rounds are in the past.
const AGE_US: i64 = 3_600_000_000;

/// It reports beside the sensors once a node has been gone for long enough to raise an alarm.
pub(crate) const ALARM_SERVICE: &str = "districts/city/devices/alarms";

/// A reading as in the feed: device and time of the observation.
pub(crate) type Observation = (String, i64);

pub(crate) struct Sensors {
    devices: Vec<DeviceName>,
    stream: GatewayStream,
    attribute: u32,
    first_observed_us: i64,
    rounds: u32,
}

impl Sensors {
    /// Registers the devices, and attaches them to a new stream.
    pub(crate) async fn connect(client: &Client) -> Self {
        let place = |number: usize| (format!("district-{}", number % DISTRICTS), format!("sensor-{number}"));
        let names = (0..DISTRICTS * DEVICES_PER_DISTRICT).map(place);
        let devices: Vec<_> = names.map(|(district, device)| DeviceName::new(&district, &device).unwrap()).collect();
        let device = |name: &DeviceName| Device { name: name.to_string(), kind: KIND.to_owned(), ..Device::default() };
        let registrations = client.register(devices.iter().map(device).collect()).await.expect("registered");
        assert!(registrations.iter().all(|registration| registration.error.is_empty()), "{registrations:?}");

        let kind = client.kind(KIND).await.expect("a built-in kind");
        let attribute = kind.attributes.iter().find(|attribute| attribute.name == ATTRIBUTE).unwrap().number;
        let names: Vec<_> = devices.iter().map(DeviceName::to_string).collect();
        // The events are not needed: the totals are sufficient here.
        let (stream, _, _) = open_attached(client, GatewayOptions::default(), &names).await.expect("attached");
        let first_observed_us = Ports::system().clock.now().0 - AGE_US;
        Self { devices, stream, attribute, first_observed_us, rounds: 0 }
    }

    /// Connects to a cluster that was restored with this one's readings, and continues with later times.
    pub(crate) async fn reconnect(self, client: &Client) -> Self {
        Self { first_observed_us: self.observed_us(self.rounds), ..Self::connect(client).await }
    }

    /// Sends one reading of each device without waiting for acknowledgements.
    pub(crate) async fn send_round(&mut self) {
        let reading = |alias| Reading {
            alias,
            attribute: self.attribute,
            observed_us: self.observed_us(self.rounds),
            value: Some(reading::Value::Number(f64::from(self.rounds))),
        };
        let count = u32::try_from(self.devices.len()).unwrap();
        timeout(TIMEOUT, self.stream.send((0..count).map(reading).collect())).await.expect("room").expect("a stream");
        self.rounds += 1;
    }

    /// Sends one reading of each device, and waits until it is acknowledged.
    pub(crate) async fn report(&mut self) {
        self.send_round().await;
        self.acknowledged().await;
    }

    /// Waits until everything sent is acknowledged. All readings are new and in order, so all must be stored.
    pub(crate) async fn acknowledged(&self) {
        let totals = timeout(TIMEOUT, self.stream.drained()).await;
        let totals =
            totals.unwrap_or_else(|_| panic!("not acknowledged: {:?}", self.stream.totals())).expect("a stream");
        let sent = u64::try_from(self.devices.len()).unwrap() * u64::from(self.rounds);
        let expected = StreamTotals { sent, acknowledged: sent, stored: sent, ..StreamTotals::default() };
        assert_eq!(totals, expected);
    }

    pub(crate) fn devices(&self) -> &[DeviceName] {
        &self.devices
    }

    /// Every reading that was sent.
    pub(crate) fn observations(&self) -> BTreeSet<Observation> {
        let of_device = |device: &DeviceName| {
            let name = device.to_string();
            (0..self.rounds).map(move |round| (name.clone(), self.observed_us(round)))
        };
        self.devices.iter().flat_map(of_device).collect()
    }

    /// Checks through `client` that every twin shows the last round, with linearizable reads.
    pub(crate) async fn check_twins(&self, client: &Client) {
        let last = Some(Value::from(f64::from(self.rounds - 1)));
        for device in &self.devices {
            let twin = client.twin(device, Duration::ZERO).await.expect("a twin").twin.expect("it is set");
            let reported = twin.reported.iter().find(|reported| reported.attribute == ATTRIBUTE);
            assert_eq!(reported.and_then(|reported| reported.value.clone()), last, "{device}");
        }
    }

    fn observed_us(&self, round: u32) -> i64 {
        self.first_observed_us + i64::from(round) * ROUND_INTERVAL_US
    }
}
