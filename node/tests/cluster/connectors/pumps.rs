//! The peer of the Modbus connector: pumps without a watchdog, each on a port of its own.
//!
//! A message is the power of the first pump. It counts as acknowledged once it has been read.
use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kvarter_api::v1::Device;
use kvarter_api::{Client, DeviceName};
use kvarter_simulator::{ModbusPump, ModbusReply};
use kvarter_testing::eventually;

use super::case::DISTRICT;
use super::peer::{Dimming, Flaw, Peer, lamp};
use super::plants::{Plants, Steering};
use crate::test_harness::ProcessCluster;

pub(super) const NAME: &str = "modbus";
pub(super) const STEERING: Steering = Steering {
    kind: "pump",
    attribute: "speed",
    command: "set_speed",
    argument: "speed",
    values: [80.0, 0.0],
    property: ("flowMax", 100.0),
    measured: "activePower",
    service: "flood",
};

pub(super) struct Pumps {
    dir: PathBuf,
    /// Of the admin, since the connector registers no devices.
    client: OnceCell<Client>,
    /// By their ids.
    pumps: RefCell<BTreeMap<String, ModbusPump>>,
}

impl Pumps {
    pub(super) fn new(dir: &Path) -> Self {
        std::fs::create_dir_all(dir).unwrap();
        // The connector waits for this time after each wrong reply.
        std::fs::write(dir.join("pump.yaml"), format!("timeout_s: 1\n{}", ModbusPump::mapping(None))).unwrap();
        Self { dir: dir.to_owned(), client: OnceCell::new(), pumps: RefCell::default() }
    }

    fn first(&self) -> String {
        lamp(&self.dir, 0)
    }

    fn reply_with(&self, reply: ModbusReply) {
        self.pumps.borrow().values().for_each(|pump| pump.reply_with(reply));
    }

    /// A twin that a person has registered keeps its labels.
    async fn register(&self, id: &str, address: &str) -> Option<()> {
        let client = self.client.get().expect("it is set up");
        let name = DeviceName::new(DISTRICT, id).unwrap();
        let known = client.twins_named(std::slice::from_ref(&name), Duration::ZERO).await.ok()?;
        let labels = match known.into_iter().find_map(|twin| twin.device) {
            Some(device) => device.labels,
            None => [("connector".to_owned(), NAME.to_owned())].into(),
        };
        let properties = [("modbusAddress".to_owned(), address.into())].into();
        let pump = Device { name: name.to_string(), kind: "pump".to_owned(), labels, properties, ..Device::default() };
        client.register_all(vec![pump]).await.ok()?.unwrap();
        Some(())
    }
}

#[tonic::async_trait(?Send)]
impl Peer for Pumps {
    fn arguments(&self) -> Vec<String> {
        let mapping = self.dir.join("pump.yaml").display().to_string();
        ["modbus", "--network", "127.0.0.1", "--mapping", mapping.as_str()].map(str::to_owned).into()
    }

    async fn set_up(&self, cluster: &ProcessCluster) {
        self.client.get_or_init(|| cluster.client().clone());
        for index in 0..2 {
            self.add(&lamp(&self.dir, index)).await;
        }
    }

    async fn send(&self, number: u32) -> bool {
        self.pumps.borrow()[&self.first()].offer(ModbusPump::POWER, number.try_into().unwrap())
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let (reply, reason) = match flaw {
            Flaw::NotJson => (ModbusReply::Damaged, "it is damaged"),
            Flaw::Oversized => (ModbusReply::TooLong, "more or fewer registers"),
            Flaw::WrongType => (ModbusReply::OtherFunction, "another function"),
            Flaw::UnknownFields => (ModbusReply::Exception, "exception 2"),
        };
        self.pumps.borrow()[&self.first()].reply_with(reply);
        reason
    }

    fn error_attribute(&self) -> Option<(String, &'static str)> {
        Some((self.first(), "modbusError"))
    }

    /// Returns when a poll has suffered from it.
    async fn stop(&self) {
        let disconnections = || self.pumps.borrow()[&self.first()].disconnections();
        let before = disconnections();
        self.reply_with(ModbusReply::Disconnection);
        eventually("the first pump is called", async || disconnections() > before).await;
    }

    async fn start(&self) {
        self.reply_with(ModbusReply::Normal);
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
        let orders = self.pumps.borrow()[lamp].orders();
        Some(orders.iter().filter_map(|order| order.speed).map(f64::from).collect())
    }

    fn plants(&self) -> Option<&dyn Plants> {
        Some(self)
    }
}

#[tonic::async_trait(?Send)]
impl Plants for Pumps {
    fn steering(&self) -> Steering {
        STEERING
    }

    async fn add(&self, id: &str) {
        let pump = ModbusPump::start(None).await.unwrap();
        let address = pump.address().to_string();
        self.pumps.borrow_mut().insert(id.to_owned(), pump);
        eventually("a pump is registered", async || self.register(id, &address).await.is_some()).await;
    }

    async fn report(&self, id: &str, value: f64) {
        self.pumps.borrow()[id].offer(ModbusPump::SPEED, value.to_string().parse().unwrap());
    }

    async fn measure(&self, id: &str, value: u8) {
        self.pumps.borrow()[id].offer(ModbusPump::POWER, value.into());
    }

    async fn order(&self, id: &str) -> Option<f64> {
        let orders = self.pumps.borrow()[id].orders();
        orders.last()?.speed.map(f64::from)
    }

    async fn messages(&self, id: &str) -> usize {
        self.pumps.borrow()[id].writes()
    }
}
