//! Each device has one connector, which keeps it in any district until a person gives it to another one.
//!
//! The scenarios mostly wait, so they run side by side on one node, each in districts of its own. Every connector has
//! the role `gateway` only for its own district, unless its scenario says otherwise.
mod addresses;
mod handovers;

use std::path::PathBuf;

use kvarter_api::v1::Twin;
use kvarter_local::start_logged;
use kvarter_simulator::ModbusPump;
use serde_json::json;
use tempfile::TempDir;
use tokio::process::Child;
use tokio::sync::Mutex;

use super::hand_back::run;
use super::mosquitto::Mosquitto;
use super::peer::{CONNECTOR_LOG, Peer as _, lamp, read_log};
use super::plants::Plants as _;
use super::poster::Poster;
use crate::access::run_failing;
use crate::test_harness::{ProcessCluster, kvarter, terminate};

struct Town {
    cluster: ProcessCluster,
    dir: TempDir,
    /// Locked while the access policy is changed, because such changes conflict with each other.
    policy: Mutex<()>,
}

/// A process of `kvarter connect`, with a client of its own.
struct Connector<'a> {
    /// `{district}/{name}`
    name: &'static str,
    arguments: Vec<String>,
    dir: PathBuf,
    process: Option<Child>,
    town: &'a Town,
}

#[tokio::test(flavor = "multi_thread")]
async fn each_device_is_served_by_the_connector_to_which_it_is_bound() {
    let cluster = ProcessCluster::single().await;
    let town = Town { cluster, dir: tempfile::tempdir().unwrap(), policy: Mutex::default() };
    tokio::join!(
        Box::pin(two_connectors_that_write_to_one_plant_raise_an_alarm(&town)),
        Box::pin(a_held_station_changes_its_connector_without_a_release(&town)),
        Box::pin(a_pump_that_leaves_the_role_of_its_connector_is_still_released(&town)),
        Box::pin(a_connector_needs_no_role_in_the_district_of_a_merge(&town)),
        Box::pin(a_listed_sensor_gets_no_second_twin(&town)),
        Box::pin(the_things_stack_finds_listed_devices_by_their_dev_euis(&town)),
        Box::pin(a_restarted_connector_is_connected_for_its_silent_devices(&town)),
        Box::pin(handovers::run_all(&town)),
    );
}

async fn two_connectors_that_write_to_one_plant_raise_an_alarm(town: &Town) {
    let plant = ModbusPump::start(None).await.unwrap();
    town.register_pump("east/plant", &plant).await;
    town.register_pump("west/plant", &plant).await;
    let east = town.connect("east/pumps", town.modbus("east", 1.0)).await;
    let _west = town.connect("west/pumps", town.modbus("west", 1.0)).await;
    let names_both =
        |alarm: &str| ["connector_conflict", "east/pumps", "west/pumps"].iter().all(|it| alarm.contains(it));
    east.eventually("an alarm names both", async || town.run("alarm list --json").await.lines().any(names_both)).await;
}

/// The new connector writes ten times the speed, so each order shows who has written it.
async fn a_held_station_changes_its_connector_without_a_release(town: &Town) {
    const PUMPS: &str = "lift/pump-1 lift/pump-2";
    let plants = [ModbusPump::start(None).await.unwrap(), ModbusPump::start(None).await.unwrap()];
    for (name, plant) in PUMPS.split(' ').zip(&plants) {
        town.register_pump(name, plant).await;
    }
    let set = async |speed: u16| {
        for name in PUMPS.split(' ') {
            town.run(&format!("twin set {name} speed={speed}")).await;
        }
    };
    let speeds = |plant: &ModbusPump| Vec::from_iter(plant.orders().iter().map(|order| order.speed));
    let obey = |setpoint: u16| plants.iter().all(|plant| speeds(plant).last() == Some(&Some(setpoint)));
    let mut old = town.connect("lift/old", town.modbus("old", 1.0)).await;
    old.serves(PUMPS).await;
    let mut new = town.connect("lift/new", town.modbus("new", 0.1)).await;
    new.logs("is bound to another connector").await;
    set(80).await;
    old.eventually("the pumps obey it", async || obey(80)).await;
    let refusal = run_failing(&town.cluster, "device lift/pump-1").await;
    assert!(refusal.contains("is bound to the connector `lift/old`"), "{refusal}");

    town.run(&format!("twin bind {PUMPS} --connector lift/new")).await;
    new.eventually("it continues the holds", async || obey(800)).await;
    set(40).await;
    new.eventually("the pumps obey it", async || obey(400)).await;
    // A connector that stops releases the plants that it still steers.
    old.restart().await;
    for plant in &plants {
        assert_eq!(speeds(plant), [80, 800, 400].map(Some), "{}", old.log());
    }

    // Without this record, the next connector could not tell the tenfold speed from a change on site.
    for name in PUMPS.split(' ') {
        let notes = async || Some(town.twin(name).await?.binding?.plant?.notes);
        let is_recorded = async || notes().await.is_some_and(|notes| notes.contains(r#""speed":40"#));
        new.eventually("it records what it has written", is_recorded).await;
    }
    new.process.take().unwrap().kill().await.unwrap();
    new.eventually("it is disconnected", async || town.twin("lift/pump-1").await.is_some_and(|it| !is_connected(&it)))
        .await;
    let give_back = format!("twin bind {PUMPS} --connector lift/old");
    let refusal = run_failing(&town.cluster, &give_back).await;
    assert!(refusal.contains("--old-is-stopped"), "{refusal}");
    assert!(new.has(&town.twin("lift/pump-1").await.unwrap()));
    town.run(&format!("{give_back} --old-is-stopped")).await;
    old.eventually("it continues the holds", async || obey(40)).await;
    for plant in &plants {
        assert_eq!(speeds(plant), [80, 800, 400, 40].map(Some), "{}", old.log());
    }
}

async fn a_pump_that_leaves_the_role_of_its_connector_is_still_released(town: &Town) {
    let broker = Mosquitto::plain_pumps(&town.dir_of("north/pumps")).await;
    let mut connector = town.connect("north/pumps", broker.arguments()).await;
    connector.eventually("it is ready", async || broker.is_ready()).await;
    broker.add("moved").await;
    town.run("twin set north/moved speed=80").await;
    connector.eventually("the pump is held", async || broker.order("moved").await == Some(80.0)).await;

    town.run("twin move north/moved --to quay --with-holds --yes").await;
    town.run("twin set quay/moved speed=80 --for 2s").await;
    connector.eventually("the pump is released", async || broker.order("moved").await.is_none()).await;
    connector.restart().await;
    town.run("twin set quay/moved speed=50").await;
    connector.eventually("the silent pump is found", async || broker.order("moved").await == Some(50.0)).await;
}

/// The role in the new district is revoked as `kvarter edge enrol --prune` does it.
async fn a_connector_needs_no_role_in_the_district_of_a_merge(town: &Town) {
    let dir = town.dir_of("village/lamps");
    let poster = Poster::json(&dir);
    let mut connector = town.connect("village/lamps", poster.arguments()).await;
    let moved = format!("borough/{}", lamp(&dir, 0));
    // Each of these numbers is the power of the first lamp.
    let reports = async |connector: &Connector<'_>, number: u32| {
        connector.eventually("a message is acknowledged", async || poster.send(number).await).await;
        connector.eventually("it is stored", async || town.power(&moved).await == Some(f64::from(number))).await;
    };
    connector.eventually("a message is acknowledged", async || poster.send(0).await).await;
    let role = "gateway client:village-lamps --district borough";
    town.change_policy(&format!("role grant {role}")).await;
    town.run("twin move --district village --to borough --yes").await;
    reports(&connector, 20).await;
    town.change_policy(&format!("role revoke {role}")).await;
    reports(&connector, 40).await;
    connector.restart().await;
    reports(&connector, 60).await;
}

async fn a_listed_sensor_gets_no_second_twin(town: &Town) {
    let listed =
        [("centre/lamp", "24e124713d320001"), ("park/lamp", "24e124713d320002"), ("suburb/lamp", "24e124713d320003")];
    for (name, eui) in listed {
        town.run(&format!("twin register {name} --kind luminaire --label dev_eui={}", eui.to_uppercase())).await;
    }
    let broker = Mosquitto::chirpstack_with_tls(&town.dir_of("centre/lorawan")).await;
    let mut connector = town.enrol("centre/lorawan", broker.arguments()).await;
    town.change_policy("role grant gateway client:centre-lorawan --district park").await;
    connector.start().await;
    connector.eventually("it is ready", async || broker.is_ready()).await;
    let send = async |eui: &str| {
        let message = json!({ "deviceInfo": { "devEui": eui }, "object": { "activePower": 9 } });
        assert!(broker.publish(&format!("application/town/device/{eui}/event/up"), &message.to_string()).await);
    };
    let reports = async |name: &str| connector.eventually(name, async || town.power(name).await == Some(9.0)).await;
    for (_, eui) in listed {
        send(eui).await;
    }
    let [(own, _), (granted, _), (foreign, foreign_eui)] = listed;
    reports(own).await;
    reports(granted).await;
    connector.logs("bind that device to `centre/lorawan`").await;
    assert_eq!(town.power(foreign).await, None);

    town.run(&format!("twin bind {foreign} --connector centre/lorawan")).await;
    connector.serves(foreign).await;
    send(foreign_eui).await;
    reports(foreign).await;
    assert_eq!(town.run("twin list centre --kind luminaire --json").await.lines().count(), 1);
}

async fn the_things_stack_finds_listed_devices_by_their_dev_euis(town: &Town) {
    // The devices are in the connector's district, in another one within its role, and bound beforehand.
    let listed = [("mill", "24E124713D330001"), ("meadow", "24E124713D330002"), ("moor", "24E124713D330003")];
    for (district, eui) in listed {
        town.run(&format!("twin register {district}/lamp --kind luminaire --label dev_eui={eui}")).await;
    }
    let broker = Mosquitto::things_stack(&town.dir_of("mill/stack")).await;
    let mut connector = town.enrol("mill/stack", broker.arguments()).await;
    town.change_policy("role grant gateway client:mill-stack --district meadow").await;
    connector.start().await;
    connector.eventually("it is ready", async || broker.is_ready()).await;
    town.run("twin bind moor/lamp --connector mill/stack").await;
    connector.serves("moor/lamp").await;
    // The second round is read only after the addresses of the first are stored.
    for power in [8.0, 9.0] {
        for (district, eui) in listed {
            let message = json!({
                "end_device_ids": { "dev_eui": eui },
                "uplink_message": { "decoded_payload": { "activePower": power } },
            });
            assert!(broker.publish(&format!("v3/town@ttn/devices/{district}-1/up"), &message.to_string()).await);
            let name = format!("{district}/lamp");
            connector.eventually(&name, async || town.power(&name).await == Some(power)).await;
        }
    }
    assert_eq!(town.run("twin list mill --kind luminaire --json").await.lines().count(), 1);

    connector.restart().await;
    for (district, _) in listed {
        town.run(&format!("twin set {district}/lamp dimmingLevel=30")).await;
        let id = format!("{district}-1");
        connector.eventually(&id, async || broker.levels_sent_to(&id).is_some_and(|levels| !levels.is_empty())).await;
    }
}

async fn a_restarted_connector_is_connected_for_its_silent_devices(town: &Town) {
    let dir = town.dir_of("heat/files");
    let poster = Poster::json(&dir);
    let listed = [0, 1].map(|index| format!("heat/{}", lamp(&dir, index)));
    for name in &listed {
        town.run(&format!("twin register {name} --kind luminaire")).await;
    }
    let mut connector = town.connect("heat/files", poster.arguments()).await;
    for number in [0, 1] {
        connector.eventually("a message is acknowledged", async || poster.send(number).await).await;
    }
    connector.stop().await;
    let is_disconnected = async || town.twin(&listed[0]).await.is_some_and(|twin| !is_connected(&twin));
    connector.eventually("it is disconnected", is_disconnected).await;
    connector.start().await;
    connector.serves(&listed.join(" ")).await;
}

impl Town {
    async fn run(&self, command: &str) -> String {
        run(&self.cluster, command).await
    }

    async fn change_policy(&self, command: &str) {
        let _policy = self.policy.lock().await;
        self.run(command).await;
    }

    async fn twin(&self, name: &str) -> Option<Twin> {
        self.cluster.read(name).await
    }

    async fn power(&self, name: &str) -> Option<f64> {
        self.twin(name).await?.value("activePower")?.number()
    }

    async fn register_pump(&self, name: &str, plant: &ModbusPump) {
        self.run(&format!("twin register {name} --kind pump modbusAddress={}", plant.address())).await;
    }

    /// Returns the arguments of a Modbus connector for which a register holds the speed divided by `factor`.
    fn modbus(&self, mapping_name: &str, factor: f64) -> Vec<String> {
        let mapping = ModbusPump::mapping(None).replace("speed: {", &format!("speed: {{factor: {factor}, "));
        let file = self.cluster.file(&format!("{mapping_name}.yaml"), &mapping);
        ["modbus", "--network", "127.0.0.1", "--mapping", file.as_str()].map(str::to_owned).into()
    }

    /// The directory of a connector and of its peer.
    fn dir_of(&self, connector: &str) -> PathBuf {
        self.dir.path().join(connector.replace('/', "-"))
    }

    /// Adds the client `{district}-{name}` for the connector `name`.
    async fn enrol(&self, name: &'static str, mut arguments: Vec<String>) -> Connector<'_> {
        let (district, own_name) = name.split_once('/').unwrap();
        let client = name.replace('/', "-");
        let dir = self.dir_of(name);
        std::fs::create_dir_all(&dir).unwrap();
        let profile = dir.join("client.toml").display().to_string();
        self.change_policy(&format!("client add {client} --out {profile}")).await;
        self.change_policy(&format!("role grant gateway client:{client} --district {district}")).await;
        arguments
            .extend(["--district", district, "--name", own_name, "--profile", profile.as_str()].map(str::to_owned));
        Connector { name, arguments, dir, process: None, town: self }
    }

    async fn connect(&self, name: &'static str, arguments: Vec<String>) -> Connector<'_> {
        let mut connector = self.enrol(name, arguments).await;
        connector.start().await;
        connector
    }
}

impl Connector<'_> {
    /// Starts the process with an empty log, and returns when it has attached the devices that it knows.
    async fn start(&mut self) {
        let log = self.dir.join(CONNECTOR_LOG);
        std::fs::write(&log, "").unwrap();
        self.process = Some(start_logged(kvarter().arg("connect").args(&self.arguments), &log).unwrap());
        self.logs("; see `kvarter twin get").await;
    }

    async fn stop(&mut self) {
        assert!(terminate(self.process.take().unwrap()).await.success(), "{}", self.log());
    }

    async fn restart(&mut self) {
        self.stop().await;
        self.start().await;
    }

    fn has(&self, twin: &Twin) -> bool {
        twin.binding.as_ref().is_some_and(|binding| kvarter_conventions::short(&binding.connector) == self.name)
    }

    /// Waits until the devices are bound to this connector, and are connected. Spaces separate their `names`.
    async fn serves(&self, names: &str) {
        for name in names.split(' ') {
            let is_served = async || self.town.twin(name).await.is_some_and(|it| self.has(&it) && is_connected(&it));
            self.eventually(&format!("it serves {name}"), is_served).await;
        }
    }

    async fn logs(&self, text: &str) {
        self.eventually(text, async || self.log().contains(text)).await;
    }

    fn log(&self) -> String {
        read_log(&self.dir.join(CONNECTOR_LOG))
    }

    async fn eventually(&self, what: &str, holds: impl AsyncFn() -> bool) {
        let what = std::fmt::from_fn(|f| write!(f, "{}: {what}\n{}", self.name, self.log()));
        kvarter_testing::eventually(what, async || holds().await).await;
    }
}

fn is_connected(twin: &Twin) -> bool {
    twin.connectivity.is_some_and(|connectivity| connectivity.connected)
}
