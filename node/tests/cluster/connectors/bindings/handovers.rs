//! Changes of bindings that go wrong easily: the old connector is frozen, the change is withdrawn, or the plant is held.

use std::time::Duration;

use kvarter_api::DeviceName;
use kvarter_api::v1::{BindDevicesRequest, BindingState, DeviceAddress};
use kvarter_local::{Signal, signal};
use kvarter_simulator::ModbusPump;
use tokio::time::{Instant, sleep, sleep_until};

use super::{Connector, Town};
use crate::access::run_failing;
use crate::connectors::mosquitto::Mosquitto;
use crate::connectors::peer::Peer as _;
use crate::connectors::plants::Plants as _;

/// A connector takes a pause of this length for a freeze.
const FREEZE: Duration = Duration::from_secs(4);

pub(super) async fn run_all(town: &Town) {
    tokio::join!(
        Box::pin(a_frozen_connector_ends_no_hold_of_a_pump_that_it_has_lost(town)),
        Box::pin(a_frozen_connector_leaves_a_plant_alone_that_has_changed_hands_twice(town)),
        Box::pin(the_old_address_of_a_held_pump_is_released(town)),
        Box::pin(a_pump_that_a_person_has_stopped_gets_only_an_emergency_stop_until_it_is_confirmed(town)),
        Box::pin(only_a_binding_moves_a_lamp_to_another_site_and_the_old_one_gets_full_light(town)),
    );
}

async fn a_frozen_connector_ends_no_hold_of_a_pump_that_it_has_lost(town: &Town) {
    let (old_broker, old) = town.connect_mqtt("ice/old").await;
    let (new_broker, new) = town.connect_mqtt("ice/new").await;
    old_broker.add("pump").await;
    old.serves("ice/pump").await;
    town.run("twin set ice/pump speed=80 --for 20s").await;
    let overdue_at = Instant::now() + Duration::from_secs(25);
    old.eventually("the pump is held", async || old_broker.order("pump").await == Some(80.0)).await;

    old.signal(Signal::STOP);
    town.run("twin bind ice/pump --connector ice/new --old-is-stopped").await;
    town.run("twin set ice/pump speed=0").await;
    new.eventually("the pump is stopped", async || new_broker.order("pump").await == Some(0.0)).await;
    sleep_until(overdue_at).await;
    old.signal(Signal::CONT);
    old.has_yielded("ice/pump").await;
    assert_eq!(old_broker.order("pump").await, Some(80.0), "{}", old.log());

    town.run("twin bind ice/pump --connector ice/old").await;
    old.eventually("it continues the hold", async || old_broker.order("pump").await == Some(0.0)).await;
    assert_eq!(new_broker.order("pump").await, Some(0.0), "{}", new.log());
}

/// The plant is outside of the connectors' roles. They write 1, 10 and 100 times the speed.
async fn a_frozen_connector_leaves_a_plant_alone_that_has_changed_hands_twice(town: &Town) {
    let plant = ModbusPump::start(None).await.unwrap();
    let speeds = || Vec::from_iter(plant.orders().iter().map(|order| order.speed));
    let obeys = |setpoint: u16| speeds().last() == Some(&Some(setpoint));
    town.register_pump("fell/plant", &plant).await;
    let first = town.connect("frost/first", town.modbus("first", 1.0)).await;
    let second = town.connect("frost/second", town.modbus("second", 0.1)).await;
    let third = town.connect("frost/third", town.modbus("third", 0.01)).await;
    town.run("twin bind fell/plant --connector frost/first").await;
    town.run("twin set fell/plant speed=80").await;
    first.eventually("the pump obeys it", async || obeys(80)).await;

    first.signal(Signal::STOP);
    assert_eq!(town.ask_for_handover("fell/plant", "frost/second").await, BindingState::Waiting);
    assert_eq!(town.ask_for_handover("fell/plant", "frost/first").await, BindingState::Done);
    first.signal(Signal::CONT);
    town.run("twin set fell/plant speed=40").await;
    first.eventually("it keeps the pump after a withdrawn handover", async || obeys(40)).await;

    first.signal(Signal::STOP);
    town.run("twin bind fell/plant --connector frost/second --old-is-stopped").await;
    second.eventually("it continues the hold", async || obeys(400)).await;
    town.run("twin bind fell/plant --connector frost/third").await;
    third.eventually("it continues the hold", async || obeys(4_000)).await;
    sleep(FREEZE).await;
    first.signal(Signal::CONT);
    first.has_yielded("fell/plant").await;
    assert_eq!(speeds(), [80, 40, 400, 4_000].map(Some), "{}", first.log());

    let _mqtt = town.connect_mqtt("frost/mqtt").await;
    let refusal = run_failing(&town.cluster, "twin bind fell/plant --connector frost/mqtt").await;
    assert!(refusal.contains("speaks mqtt instead of modbus"), "{refusal}");
}

async fn the_old_address_of_a_held_pump_is_released(town: &Town) {
    const EUI: &str = "24e124713d340001";
    let (broker, connector) = town.connect_mqtt("swap/pumps").await;
    for id in ["pump", "spare"] {
        broker.add(id).await;
    }
    connector.serves("swap/pump swap/spare").await;
    town.run("twin set swap/pump speed=80").await;
    connector.eventually("the pump is held", async || broker.order("pump").await == Some(80.0)).await;
    broker.report("pump", 80.0).await;

    town.run(&format!("twin bind swap/pump --connector swap/pumps --address {EUI}")).await;
    connector.eventually("the new address is held", async || broker.order(EUI).await == Some(80.0)).await;
    connector.eventually("the old address is released", async || broker.order("pump").await.is_none()).await;
    let second = format!("twin bind swap/spare --connector swap/pumps --address {}", EUI.to_uppercase());
    let refusal = run_failing(&town.cluster, &second).await;
    assert!(refusal.contains("is the address of `swap/pump`"), "{refusal}");
}

async fn a_pump_that_a_person_has_stopped_gets_only_an_emergency_stop_until_it_is_confirmed(town: &Town) {
    let (broker, mut connector) = town.connect_mqtt("visit/pumps").await;
    for id in ["pump", "spare"] {
        broker.add(id).await;
    }
    connector.serves("visit/pump visit/spare").await;
    town.run("twin set visit/pump speed=80").await;
    connector.eventually("the pump is held", async || broker.order("pump").await == Some(80.0)).await;
    broker.report("pump", 80.0).await;
    broker.report("pump", 20.0).await;
    let is_overridden = async || town.run("twin get visit/pump").await.contains("overridden on site: speed (");
    connector.eventually("the override is stored", is_overridden).await;

    connector.restart().await;
    assert!(town.run("twin set visit/pump speed=90").await.contains("this has no effect"));
    let refusal = run_failing(&town.cluster, "command send visit/pump set_speed speed=70 --watch").await;
    assert!(refusal.contains("overridden on site"), "{refusal}");
    town.run("twin set visit/spare speed=10").await;
    connector.eventually("a later hold has arrived", async || broker.order("spare").await == Some(10.0)).await;
    assert_eq!(broker.order("pump").await, Some(80.0));
    town.run("twin set visit/pump speed=0 --priority emergency").await;
    connector.eventually("the pump is stopped", async || broker.order("pump").await == Some(0.0)).await;
    town.run("twin release visit/pump speed --priority emergency").await;

    assert!(town.run("twin confirm visit/pump visit/spare").await.contains("visit/spare: nothing to confirm"));
    connector.eventually("the pump is held again", async || broker.order("pump").await == Some(90.0)).await;
    let has_ended = async || !town.run("twin get visit/pump").await.contains("overridden on site");
    connector.eventually("the override has ended", has_ended).await;
}

async fn only_a_binding_moves_a_lamp_to_another_site_and_the_old_one_gets_full_light(town: &Town) {
    const NAME: &str = "site/lamps";
    let broker = Mosquitto::plain_pumps(&town.dir_of(NAME)).await;
    let mapping = "topic: 'sites/{site}/{device}'\ndown: {topic: 'devices/{site}-{device}/set'}";
    let arguments =
        [broker.arguments(), vec!["--mapping".to_owned(), town.cluster.file("sites.yaml", mapping)]].concat();
    town.run("twin register site/lamp --kind luminaire --label site=mill").await;
    let mut connector = town.connect(NAME, arguments).await;
    connector.eventually("it is ready", async || broker.is_ready()).await;
    let report = async || assert!(broker.publish("sites/mill/lamp", r#"{"dimmingLevel": 50}"#).await);
    let has_level = |lamp, level| broker.levels_sent_to(lamp).unwrap().last() == Some(&level);
    report().await;
    connector.serves("site/lamp").await;

    town.run("twin set site/lamp --label site=elsewhere").await;
    connector.restart().await;
    town.run("twin set site/lamp dimmingLevel=0").await;
    connector.eventually("the hold goes to the bound site", async || has_level("mill-lamp", 0.0)).await;

    town.run(&format!("twin bind site/lamp --connector {NAME} --level site=works")).await;
    connector.eventually("the new site is held", async || has_level("works-lamp", 0.0)).await;
    connector.eventually("the old site has its safe state", async || has_level("mill-lamp", 100.0)).await;
    report().await;
    connector.logs("is bound to site=works").await;
    assert_eq!(broker.messages("elsewhere-lamp").await, 0);
}

impl Town {
    pub(super) async fn connect_mqtt(&self, name: &'static str) -> (Mosquitto, Connector<'_>) {
        let broker = Mosquitto::plain_pumps(&self.dir_of(name)).await;
        let connector = self.connect(name, broker.arguments()).await;
        connector.eventually("it is ready", async || broker.is_ready()).await;
        (broker, connector)
    }

    /// Unlike `twin bind`, this does not wait for the old connector.
    async fn ask_for_handover(&self, device: &str, connector: &str) -> BindingState {
        let devices = vec![DeviceAddress { device: DeviceName::in_full(device), ..DeviceAddress::default() }];
        let request = BindDevicesRequest { devices, connector: DeviceName::in_full(connector), ..Default::default() };
        self.cluster.client().bind_devices(request).await.unwrap().outcomes[0].state()
    }
}

impl Connector<'_> {
    fn signal(&self, sent: Signal) {
        signal(self.process.as_ref().unwrap().id().unwrap(), sent).unwrap();
    }

    async fn has_yielded(&self, name: &str) {
        let is_settled = async || self.town.twin(name).await.is_some_and(|it| it.binding.unwrap().previous.is_empty());
        self.eventually(&format!("it confirms the loss of {name}"), is_settled).await;
    }
}
