//! The peer of the OPC UA connector: pumps without a watchdog on one server, whose sessions are signed and encrypted.
//!
//! A message is the power of the first pump. It counts as acknowledged once it has been read.
use std::cell::OnceCell;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kvarter_api::v1::{BindDevicesRequest, BindingState, Device, DeviceAddress};
use kvarter_api::{Client, DeviceName};
use kvarter_peers::{LinkFault, StationOptions, UaStation};
use kvarter_testing::eventually;

use super::case::DISTRICT;
use super::peer::{Dimming, Flaw, Peer, lamp};
use super::plants::{Plants, Steering};
use super::pumps::STEERING;
use crate::test_harness::{ProcessCluster, kvarter};

pub(super) const NAME: &str = "opcua";

pub(super) struct Scada {
    dir: PathBuf,
    station: UaStation,
    /// Of the admin, since the connector registers no devices.
    client: OnceCell<Client>,
}

impl Scada {
    pub(super) async fn start(dir: &Path) -> Self {
        std::fs::create_dir_all(dir).unwrap();
        // The server shares a busy machine with the cluster and all other peers.
        std::fs::write(dir.join("pump.yaml"), format!("timeout_s: 10\n{}", UaStation::pump_mapping(None))).unwrap();
        let mut create = kvarter();
        create.args("connect opcua certificate --certificate own.der --key own.key".split(' ')).current_dir(dir);
        assert!(create.output().await.unwrap().status.success());
        let station = UaStation::start(StationOptions::default()).await.unwrap();
        Self { dir: dir.to_owned(), station, client: OnceCell::new() }
    }

    fn first(&self) -> String {
        lamp(&self.dir, 0)
    }

    fn offer(&self, id: &str, point: &str, value: f64) -> bool {
        self.station.offer(&format!("{id}.{point}"), value, "Good").unwrap()
    }

    /// A twin that a person has registered keeps its labels.
    async fn register(&self, id: &str) -> Option<()> {
        let client = self.client.get().expect("it is set up");
        let name = DeviceName::new(DISTRICT, id).unwrap();
        if client.twins_named(std::slice::from_ref(&name), Duration::ZERO).await.ok()?.is_empty() {
            let labels = [("connector".to_owned(), NAME.to_owned())].into();
            let pump = Device { name: name.to_string(), kind: "pump".to_owned(), labels, ..Device::default() };
            client.register_all(vec![pump]).await.ok()?.unwrap();
        }
        let address = DeviceAddress { device: name.to_string(), address: id.to_owned(), ..DeviceAddress::default() };
        let connector = DeviceName::new(DISTRICT, NAME).unwrap().to_string();
        let request = BindDevicesRequest { devices: vec![address], connector, ..BindDevicesRequest::default() };
        let outcome = client.bind_devices(request).await.ok()?.outcomes.pop()?;
        (outcome.state() == BindingState::Done).then_some(())
    }
}

#[tonic::async_trait(?Send)]
impl Peer for Scada {
    fn arguments(&self) -> Vec<String> {
        let (url, dir, server) = (self.station.url(), self.dir.display(), self.station.certificate_file());
        let arguments = format!(
            "opcua --url {url} --server-certificate {} --certificate {dir}/own.der --key {dir}/own.key \
            --mapping {dir}/pump.yaml",
            server.display()
        );
        arguments.split(' ').map(str::to_owned).collect()
    }

    async fn set_up(&self, cluster: &ProcessCluster) {
        self.client.get_or_init(|| cluster.client().clone());
        for index in 0..2 {
            self.add(&lamp(&self.dir, index)).await;
        }
    }

    async fn send(&self, number: u32) -> bool {
        self.offer(&self.first(), "Power", number.into())
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let (fault, status, reason) = match flaw {
            Flaw::NotJson => (Some(LinkFault::Damaged), "Good", "it is not OPC UA"),
            Flaw::Oversized => (Some(LinkFault::Oversized), "Good", "it is larger than was agreed"),
            Flaw::WrongType => (None, "BadSensorFailure", "BadSensorFailure"),
            Flaw::UnknownFields => (None, "BadNodeIdUnknown", "BadNodeIdUnknown"),
        };
        self.station.disturb(fault);
        self.station.offer(&format!("{}.Flow", self.first()), 0, status).unwrap();
        reason
    }

    fn error_attribute(&self) -> Option<(String, &'static str)> {
        Some((self.first(), "plantError"))
    }

    /// Returns when the session has suffered from it.
    async fn stop(&self) {
        let before = self.station.disturbed_connections();
        self.station.disturb(Some(LinkFault::Disconnection));
        eventually("the server is called", async || self.station.disturbed_connections() > before).await;
    }

    async fn start(&self) {
        self.station.disturb(None);
        self.offer(&self.first(), "Flow", 0.0);
    }

    fn registers_devices(&self) -> bool {
        false
    }

    fn flow_length(&self) -> u32 {
        1
    }

    fn dimming(&self) -> Dimming {
        let Steering { attribute, command, argument, .. } = self.steering();
        Dimming { attribute, command, argument }
    }

    fn levels_sent_to(&self, lamp: &str) -> Option<Vec<f64>> {
        Some(self.station.pump(lamp).unwrap().orders.iter().filter_map(|(_, speed)| *speed).collect())
    }

    fn plants(&self) -> Option<&dyn Plants> {
        Some(self)
    }
}

#[tonic::async_trait(?Send)]
impl Plants for Scada {
    fn steering(&self) -> Steering {
        STEERING
    }

    async fn add(&self, id: &str) {
        self.station.add_pumps(&[id], None).unwrap();
        self.offer(id, "Flow", 0.0);
        eventually("a pump is registered and bound", async || self.register(id).await.is_some()).await;
    }

    async fn report(&self, id: &str, value: f64) {
        self.offer(id, "Speed", value);
    }

    async fn measure(&self, id: &str, value: u8) {
        self.offer(id, "Power", value.into());
    }

    async fn order(&self, id: &str) -> Option<f64> {
        self.station.pump(id).unwrap().orders.last()?.1
    }

    async fn messages(&self, id: &str) -> usize {
        self.station.pump(id).unwrap().writes
    }
}
