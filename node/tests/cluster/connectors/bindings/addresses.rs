//! Addresses that change hands or fit several devices: each reading and each order must find the right device.
//!
//! The person has the roles `engineer` and `operator`, and each connector has its documented roles for one district.

use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

use jiff::{SignedDuration, Timestamp};
use kvarter_cluster::Ports;
use serde_json::json;
use tokio::sync::Mutex;

use super::{Connector, Town, is_connected};
use crate::access::run_as;
use crate::connectors::mosquitto::Mosquitto;
use crate::connectors::plants::Plants as _;
use crate::test_harness::ProcessCluster;

#[tokio::test(flavor = "multi_thread")]
async fn each_reading_and_each_order_finds_the_device_of_its_address() {
    let cluster = ProcessCluster::single().await;
    let town = Town { cluster, dir: tempfile::tempdir().unwrap(), policy: Mutex::default() };
    town.change_policy(&format!("client add staff --out {}", town.staff_profile().display())).await;
    town.change_policy("role grant engineer client:staff --about-people").await;
    town.change_policy("role grant operator client:staff").await;
    tokio::join!(
        Box::pin(a_refitted_meter_counts_for_the_building_of_its_time_also_after_a_merge(&town)),
        Box::pin(a_number_that_several_devices_have_affects_no_other_row(&town)),
        Box::pin(a_late_reading_follows_the_address_of_its_time_and_an_order_the_present_one(&town)),
        Box::pin(an_exchanged_sensor_replaces_the_old_one_with_and_without_a_binding(&town)),
        Box::pin(two_ids_that_differ_only_in_case_share_no_twin(&town)),
    );
}

/// The meter 1001 goes from the school to the library. The school gets the new meter 3003.
async fn a_refitted_meter_counts_for_the_building_of_its_time_also_after_a_merge(town: &Town) {
    let connector = town.connect_files("schools/heat").await;
    town.staff("twin register schools/school --kind heat_meter --label id=1001").await;
    town.staff("twin register schools/library --kind heat_meter --label id=2002").await;
    let hours_ago = |hours| now() - SignedDuration::from_hours(hours);
    connector.deliver("first.csv", hours_ago(3), &[("1001", 100), ("2002", 500)]).await;
    town.staff("twin exchange schools/school --sensor 3003 --old energy=120 --new energy=0 --yes").await;
    town.staff("twin exchange schools/library --sensor 1001 --old energy=520 --new energy=120 --yes").await;
    connector.deliver("after.csv", now(), &[("1001", 121), ("3003", 2)]).await;
    connector.deliver("before.csv", hours_ago(2), &[("1001", 110), ("2002", 510)]).await;
    connector.has_counts("schools/school", &[100.0, 110.0, 122.0]).await;
    connector.has_counts("schools/library", &[500.0, 510.0, 521.0]).await;

    town.staff("twin move --district schools --to campus --yes").await;
    town.staff("twin register campus/gym --kind heat_meter --label id=4004 --connector campus/heat").await;
    connector.deliver("merged.csv", now(), &[("1001", 123), ("3003", 4), ("4004", 40)]).await;
    connector.has_counts("campus/school", &[100.0, 110.0, 122.0, 124.0]).await;
    connector.has_counts("campus/library", &[500.0, 510.0, 521.0, 523.0]).await;
    connector.has_counts("campus/gym", &[40.0]).await;
}

/// A lamp has the number of the pool's meter, and the meters of two wings have one number.
async fn a_number_that_several_devices_have_affects_no_other_row(town: &Town) {
    let connector = town.connect_files("baths/heat").await;
    town.staff("twin register baths/5005 --kind luminaire").await;
    for (meter, id) in [("pool", 5005), ("east", 6006), ("west", 6006), ("sauna", 7007)] {
        town.staff(&format!("twin register baths/{meter} --kind heat_meter --label id={id}")).await;
    }
    let earlier = now() - SignedDuration::from_hours(1);
    let rows = [("5005", 50), ("6006", 60), ("7007", 70)];
    let tried = connector.try_out(&file_of(earlier, &rows), true).await;
    connector.deliver("first.csv", earlier, &rows).await;
    connector.has_counts("baths/pool", &[50.0]).await;
    connector.has_counts("baths/sauna", &[70.0]).await;
    assert!(tried.contains("readings of 2 devices"), "{tried}");
    for report in [tried, town.staff("import deliveries --connector baths/heat --json").await] {
        assert!(report.contains("`6006` may be baths/east or baths/west"), "{report}");
    }

    town.staff("twin bind baths/west --connector baths/heat --address 6006").await;
    connector.deliver("second.csv", now(), &[("5005", 51), ("6006", 61)]).await;
    connector.has_counts("baths/pool", &[50.0, 51.0]).await;
    connector.has_counts("baths/west", &[61.0]).await;
    for name in ["baths/5005", "baths/east"] {
        let twin = town.twin(name).await.unwrap();
        assert!(twin.binding.is_none() && twin.reported.is_empty(), "{twin:?}");
    }
}

/// The address `serial-7` goes from the first pump to the second.
async fn a_late_reading_follows_the_address_of_its_time_and_an_order_the_present_one(town: &Town) {
    let (broker, mut connector) = town.connect_mqtt("dock/pumps").await;
    for (pump, address) in [("first", "serial-7"), ("second", "serial-9")] {
        town.staff(&format!("twin register dock/{pump} --kind pump --connector dock/pumps --address {address}")).await;
    }
    connector.steers(&broker, "dock/first", "serial-7", 5).await;
    connector.steers(&broker, "dock/second", "serial-9", 6).await;
    let early_times = [now(), now() + SignedDuration::from_millis(1)];
    town.staff("twin bind dock/first --connector dock/pumps --address serial-8").await;
    town.staff("twin bind dock/second --connector dock/pumps --address serial-7").await;
    for (address, order) in [("serial-8", Some(5.0)), ("serial-7", Some(6.0)), ("serial-9", None)] {
        connector
            .eventually(&format!("{address} obeys {order:?}"), async || broker.order(address).await == order)
            .await;
    }

    for (early, number) in early_times.into_iter().zip([10, 20]) {
        connector.steers(&broker, "dock/second", "serial-7", number).await;
        for (time, pump, power) in [(early, "dock/first", number + 1), (now(), "dock/second", number + 2)] {
            let message = json!({ "time": time.to_string(), "activePower": power }).to_string();
            let tried = connector.try_out(&format!("devices/serial-7 {message}"), true).await;
            assert!(tried.contains(&format!("{pump}, a registered pump")), "{tried}");
            assert!(broker.publish("devices/serial-7", &message).await);
            connector.has_power(pump, power).await;
        }
        connector.steers(&broker, "dock/first", "serial-8", number + 3).await;
        assert_eq!([broker.order("serial-7").await, broker.order("serial-9").await], [Some(number.into()), None]);
        assert_eq!(town.power("dock/first").await, Some((number + 1).into()));
        connector.restart().await;
    }
    assert_eq!(town.staff("twin list dock --kind pump --json").await.lines().count(), 2);
}

/// Another gateway serves `well/shared` too, so the connector cannot bind it.
async fn an_exchanged_sensor_replaces_the_old_one_with_and_without_a_binding(town: &Town) {
    let (broker, connector) = town.connect_mqtt("well/pumps").await;
    town.staff("twin register well/shared --kind pump").await;
    let _other_gateway = town.cluster.device("well/shared");
    let is_served = async || town.twin("well/shared").await.is_some_and(|twin| is_connected(&twin));
    connector.eventually("the other gateway serves its pump", is_served).await;
    town.staff("twin register well/deep --kind pump --connector well/pumps --address serial-9").await;

    for (name, old, new) in [
        ("well/bound", "bound", "24e124713d350001"),
        ("well/shared", "shared", "24e124713d350002"),
        ("well/deep", "serial-9", "24e124713d350003"),
    ] {
        broker.measure(old, 1).await;
        connector.has_power(name, 1).await;
        town.staff(&format!("twin exchange {name} --sensor {}", new.to_uppercase())).await;
        broker.measure(new, 2).await;
        connector.has_power(name, 2).await;
        broker.measure(old, 3).await;
        let refusal = format!("`{old}` is a former sensor of {name}");
        connector.logs(&refusal).await;
        let tried = connector.try_out(&format!(r#"devices/{old} {{"activePower": 3}}"#), false).await;
        assert!(tried.contains(&refusal), "{tried}");

        connector.steers(&broker, name, new, 80).await;
        assert_eq!((town.power(name).await, broker.messages(old).await), (Some(2.0), 0));
        assert_eq!(town.twin(name).await.unwrap().binding.is_some(), old != "shared");
    }
    assert_eq!(town.staff("twin list well --kind pump --json").await.lines().count(), 3);
}

async fn two_ids_that_differ_only_in_case_share_no_twin(town: &Town) {
    let (broker, connector) = town.connect_mqtt("case/pumps").await;
    broker.measure("Ab1", 1).await;
    connector.has_power("case/ab1", 1).await;
    broker.measure("aB1", 2).await;
    connector.logs("`aB1` would be named case/ab1, like `Ab1`").await;
    connector.steers(&broker, "case/ab1", "Ab1", 80).await;
    assert_eq!((town.power("case/ab1").await, broker.messages("aB1").await), (Some(1.0), 0));
}

fn now() -> Timestamp {
    Timestamp::from_microsecond(Ports::system().clock.now().0).unwrap()
}

/// Each row is the number of a meter and its count.
fn file_of(time: Timestamp, rows: &[(&str, u32)]) -> String {
    let mut content = "device,time,energy (kWh)\n".to_owned();
    rows.iter().for_each(|(meter, count)| writeln!(content, "{meter},{time},{count}").unwrap());
    content
}

impl Town {
    fn staff_profile(&self) -> PathBuf {
        self.dir.path().join("staff.toml")
    }

    /// Runs a command once, as a person who is no admin.
    async fn staff(&self, command: &str) -> String {
        run_as(&self.staff_profile(), command, true).await
    }

    async fn connect_files(&self, name: &'static str) -> Connector<'_> {
        let folder = self.dir_of(name).join("in");
        fs::create_dir_all(&folder).unwrap();
        let arguments = ["files", "--folder", folder.to_str().unwrap(), "--settle", "100ms"];
        let mut connector = self.enrol(name, arguments.map(str::to_owned).into()).await;
        let scope = format!("client:{} --district {}", name.replace('/', "-"), name.split_once('/').unwrap().0);
        self.change_policy(&format!("role grant gateway {scope} --about-people")).await;
        self.change_policy(&format!("role grant files {scope}")).await;
        connector.start().await;
        connector
    }
}

impl Connector<'_> {
    /// Uploads a file, and waits until the connector has put it away.
    async fn deliver(&self, name: &str, time: Timestamp, rows: &[(&str, u32)]) {
        let file = self.dir.join("in").join(name);
        fs::write(self.dir.join("upload"), file_of(time, rows)).unwrap();
        fs::rename(self.dir.join("upload"), &file).unwrap();
        self.eventually(&format!("{name} is put away"), async || !file.exists()).await;
    }

    /// Returns what `--try` prints with the connector's options and client.
    async fn try_out(&self, recording: &str, must_succeed: bool) -> String {
        let file = self.dir.join("tried.csv");
        fs::write(&file, recording).unwrap();
        let command = format!("connect {} --try {}", self.arguments.join(" "), file.display());
        run_as(&self.dir.join("client.toml"), &command, must_succeed).await
    }

    /// Waits until the history of a meter has as many counts as `expected`, and compares them.
    async fn has_counts(&self, meter: &str, expected: &[f64]) {
        let command = format!("twin history {meter} energy --csv");
        let counts = async || {
            let export = self.town.run(&command).await;
            let mut rows = export.lines().map(|line| Vec::from_iter(line.split(',')));
            let column = rows.next().unwrap().iter().position(|heading| heading.starts_with("energy")).unwrap();
            Vec::from_iter(rows.map(|row| row[column].parse::<f64>().expect(&export)))
        };
        self.eventually(&format!("{meter} has {expected:?}"), async || counts().await.len() >= expected.len()).await;
        assert_eq!(counts().await, expected, "{meter}");
    }

    async fn has_power(&self, name: &str, power: u8) {
        let has_power = async || self.town.power(name).await == Some(power.into());
        self.eventually(&format!("{name} reports {power}"), has_power).await;
    }

    /// Holds a pump at `speed`, and waits until that has reached `address`.
    async fn steers(&self, broker: &Mosquitto, name: &str, address: &str, speed: u8) {
        self.town.staff(&format!("twin set {name} speed={speed}")).await;
        let obeys = async || broker.order(address).await == Some(speed.into());
        self.eventually(&format!("{address} gets the speed {speed} of {name}"), obeys).await;
    }
}
