//! The peer of the BACnet connector: a school's controller without a heartbeat program, whose fans stand in for pumps.
//!
//! A message is the power of the first zone. It counts as acknowledged once it has been read.
use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kvarter_api::v1::{BindDevicesRequest, BindingState, Device, DeviceAddress};
use kvarter_api::{Client, DeviceName};
use kvarter_peers::bacnet::{self, Quirks, School};
use kvarter_testing::eventually;

use super::case::DISTRICT;
use super::peer::{Dimming, Flaw, Peer, lamp};
use super::plants::{Plants, Steering};
use super::pumps::STEERING;
use crate::test_harness::ProcessCluster;

pub(super) const NAME: &str = "bacnet";

pub(super) struct Fans {
    dir: PathBuf,
    school: School,
    /// Of the admin, since the connector neither registers nor binds devices.
    client: OnceCell<Client>,
    /// By the ids of their devices.
    zones: RefCell<BTreeMap<String, u32>>,
}

impl Fans {
    pub(super) fn new(dir: &Path) -> Self {
        std::fs::create_dir_all(dir).unwrap();
        std::fs::write(dir.join("fan.yaml"), format!("timeout_s: 2\n{}", School::pump_mapping(None))).unwrap();
        let school = School::start(0).unwrap();
        Self { dir: dir.to_owned(), school, client: OnceCell::new(), zones: RefCell::default() }
    }

    fn first(&self) -> String {
        lamp(&self.dir, 0)
    }

    /// Sets the analog input with this `number` in the zone of a device.
    fn offer(&self, id: &str, number: u32, value: f64) -> bool {
        self.school.offer(&format!("analog-input:{}", 100 * self.zones.borrow()[id] + number), value).unwrap()
    }

    fn orders(&self, id: &str) -> Vec<Option<f64>> {
        self.school.fan_writes(self.zones.borrow()[id]).unwrap().iter().map(|write| write.value).collect()
    }

    /// A twin that a person has registered keeps its labels.
    async fn register(&self, id: &str, zone: u32) -> Option<()> {
        let client = self.client.get().expect("it is set up");
        let name = DeviceName::new(DISTRICT, id).unwrap();
        if client.twins_named(std::slice::from_ref(&name), Duration::ZERO).await.ok()?.is_empty() {
            let labels = [("connector".to_owned(), NAME.to_owned())].into();
            let pump = Device { name: name.to_string(), kind: "pump".to_owned(), labels, ..Device::default() };
            client.register_all(vec![pump]).await.ok()?.unwrap();
        }
        let address =
            DeviceAddress { device: name.to_string(), address: format!("school/{zone}"), ..Default::default() };
        let connector = DeviceName::new(DISTRICT, NAME).unwrap().to_string();
        let request = BindDevicesRequest { devices: vec![address], connector, ..BindDevicesRequest::default() };
        let outcome = client.bind_devices(request).await.ok()?.outcomes.pop()?;
        (outcome.state() == BindingState::Done).then_some(())
    }
}

#[tonic::async_trait(?Send)]
impl Peer for Fans {
    fn arguments(&self) -> Vec<String> {
        let mapping = format!("--mapping={}", self.dir.join("fan.yaml").display());
        vec![NAME.to_owned(), mapping, format!("--controller=school={}", self.school.address())]
    }

    async fn set_up(&self, cluster: &ProcessCluster) {
        self.client.get_or_init(|| cluster.client().clone());
        for index in 0..2 {
            self.add(&lamp(&self.dir, index)).await;
        }
    }

    async fn send(&self, number: u32) -> bool {
        self.offer(&self.first(), 3, number.into())
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let damaging = |flaw| Quirks { flaw: Some(flaw), ..Quirks::default() };
        let (quirks, reason) = match flaw {
            Flaw::NotJson => (damaging(bacnet::Flaw::CutOff), "it ends too early"),
            Flaw::Oversized => (damaging(bacnet::Flaw::Oversized), "too long"),
            Flaw::WrongType => (damaging(bacnet::Flaw::OtherProtocol), "it is not BACnet/IP"),
            Flaw::UnknownFields => (Quirks { is_busy: true, ..Quirks::default() }, "device-busy"),
        };
        self.school.behave(quirks).unwrap();
        reason
    }

    fn error_attribute(&self) -> Option<(String, &'static str)> {
        Some((self.first(), "plantError"))
    }

    /// Returns when a poll has suffered from it: a read is sent twice before it fails.
    async fn stop(&self) {
        self.school.behave(Quirks { is_silent: true, ..Quirks::default() }).unwrap();
        let requests = || self.school.counts().unwrap().requests;
        let before = requests();
        eventually("the school is called in vain", async || requests() > before + 2).await;
    }

    async fn start(&self) {
        self.school.behave(Quirks::default()).unwrap();
    }

    fn registers_devices(&self) -> bool {
        false
    }

    fn flow_length(&self) -> u32 {
        1
    }

    fn dimming(&self) -> Dimming {
        let Steering { attribute, command, argument, .. } = STEERING;
        Dimming { attribute, command, argument }
    }

    fn levels_sent_to(&self, lamp: &str) -> Option<Vec<f64>> {
        Some(self.orders(lamp).into_iter().flatten().collect())
    }

    fn plants(&self) -> Option<&dyn Plants> {
        Some(self)
    }
}

#[tonic::async_trait(?Send)]
impl Plants for Fans {
    fn steering(&self) -> Steering {
        STEERING
    }

    async fn add(&self, id: &str) {
        let zone = self.school.add_zone().unwrap();
        self.zones.borrow_mut().insert(id.to_owned(), zone);
        self.offer(id, 3, 0.0);
        eventually("a fan is registered and bound", async || self.register(id, zone).await.is_some()).await;
    }

    async fn report(&self, id: &str, value: f64) {
        self.offer(id, 4, value);
    }

    async fn measure(&self, id: &str, value: u8) {
        self.offer(id, 3, value.into());
    }

    async fn order(&self, id: &str) -> Option<f64> {
        self.orders(id).pop()?
    }

    async fn messages(&self, id: &str) -> usize {
        self.orders(id).len()
    }
}
