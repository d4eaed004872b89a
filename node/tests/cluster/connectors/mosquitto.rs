//! The peer of the MQTT connector: Mosquitto, with its own clients in place of a LoRaWAN network server.
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use kvarter_cluster::Ports;
use kvarter_local::start_logged;
use kvarter_node::dev::{Reservation, free_address};
use serde_json::{Value as Json, json};
use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::peer::{Flaw, Peer, Traffic, Uplink, read_log};
use super::plants::{Plants, Steering};
use crate::test_harness::{TIMEOUT, terminate};

const BROKER: &str = "/usr/sbin/mosquitto";
const MISSING: &str = "Mosquitto is missing; `.ci/tools` installs it";
const PASSWORD: &str = "s3cret";

/// How a network server uses the broker.
struct Format {
    /// With `{}` for the device.
    up_topic: &'static str,
    /// Without its last level.
    down_topic: &'static str,
    uplink: fn(&Uplink) -> Json,
    /// Points to the values in a downlink.
    fields: &'static str,
}

const CHIRPSTACK: Format = Format {
    up_topic: "application/town/device/{}/event/up",
    down_topic: "application/town/device/{}/command",
    uplink: |uplink| json!({ "deviceInfo": { "devEui": uplink.lamp }, "time": uplink.time, "object": uplink.fields }),
    fields: "/object",
};

const THINGS_STACK: Format = Format {
    up_topic: "v3/town@ttn/devices/{}/up",
    down_topic: "v3/town@ttn/devices/{}/down",
    uplink: |uplink| json!({ "uplink_message": { "received_at": uplink.time, "decoded_payload": uplink.fields } }),
    fields: "/downlinks/0/decoded_payload",
};

const PLAIN: Format =
    Format { up_topic: "devices/{}", down_topic: "devices/{}", uplink: |uplink| uplink.fields.clone(), fields: "" };

/// The speed with which pumps at The Things Stack are released.
const AUTOMATIC: f64 = -1.0;

pub(crate) struct Mosquitto {
    /// For connectors.
    pub(crate) url: String,
    dir: PathBuf,
    format: Format,
    arguments: Vec<String>,
    broker: RefCell<Option<Child>>,
    /// Writes the downlinks to a file.
    subscriber: RefCell<Option<Child>>,
    _port: Reservation,
}

impl Mosquitto {
    /// MQTT 5 over TLS, with a password.
    pub(super) async fn chirpstack_with_tls(dir: &Path) -> Self {
        std::fs::create_dir(dir).unwrap();
        let certified = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        std::fs::write(dir.join("broker.pem"), certified.cert.pem()).unwrap();
        std::fs::write(dir.join("broker.key"), certified.signing_key.serialize_pem()).unwrap();
        std::fs::write(dir.join("password"), PASSWORD).unwrap();
        let mut hash = Command::new("mosquitto_passwd");
        assert!(
            hash.args(["-c", "-b", "users", "kvarter", PASSWORD])
                .current_dir(dir)
                .status()
                .await
                .expect(MISSING)
                .success()
        );
        let access = "certfile broker.pem\nkeyfile broker.key\npassword_file users";
        let path = dir.display();
        let options = format!(
            "--kind luminaire --format chirpstack --mqtt-version 5 --ca {path}/broker.pem --user kvarter \
            --password-file {path}/password"
        );
        Self::new(dir, CHIRPSTACK, "mqtts", access, &options).await
    }

    /// MQTT 3.1.1.
    pub(super) async fn things_stack(dir: &Path) -> Self {
        std::fs::create_dir(dir).unwrap();
        let options = "--kind luminaire --format things-stack --mqtt-version 3.1.1";
        Self::new(dir, THINGS_STACK, "mqtt", "allow_anonymous true", options).await
    }

    /// MQTT 5 and the plain format, which has a topic for releases.
    pub(crate) async fn plain_pumps(dir: &Path) -> Self {
        std::fs::create_dir(dir).unwrap();
        Self::new(dir, PLAIN, "mqtt", "allow_anonymous true", "--kind pump --mqtt-version 5").await
    }

    /// MQTT 3.1.1, and a mapping that releases with a value.
    pub(super) async fn things_stack_pumps(dir: &Path) -> Self {
        std::fs::create_dir(dir).unwrap();
        let mapping = format!("format: things-stack\ndown: {{release: {{values: {{speed: {AUTOMATIC}}}}}}}");
        std::fs::write(dir.join("pumps.yaml"), mapping).unwrap();
        let options = format!("--kind pump --mapping {}/pumps.yaml --mqtt-version 3.1.1", dir.display());
        Self::new(dir, THINGS_STACK, "mqtt", "allow_anonymous true", &options).await
    }

    /// The connector gets a listener with the settings `access`, and the other clients a Unix socket.
    async fn new(dir: &Path, format: Format, scheme: &str, access: &str, options: &str) -> Self {
        assert!(Path::new(BROKER).exists(), "{MISSING}");
        let mut reservation = Reservation::default();
        let port = free_address(&*Ports::system().random, &mut reservation).unwrap().port();
        // With settings for each listener, a restarted Mosquitto drops the messages for a client until that is back.
        let has_users = access.contains("password_file");
        // `user` only matters if the test runs as root: Mosquitto would change to a user who cannot read `dir`.
        let settings = format!(
            "user root\nper_listener_settings {has_users}\npersistence true\nlog_type all\n\
            listener 0 socket\nallow_anonymous true\nlistener {port} 127.0.0.1\n{access}\n"
        );
        std::fs::write(dir.join("mosquitto.conf"), settings).unwrap();
        let url = format!("{scheme}://127.0.0.1:{port}");
        let arguments = format!("mqtt --broker {url} --client-id connector {options}");
        let arguments = arguments.split(' ').map(str::to_owned).collect();
        let mosquitto = Self {
            url,
            dir: dir.to_owned(),
            format,
            arguments,
            broker: RefCell::default(),
            subscriber: RefCell::default(),
            _port: reservation,
        };
        mosquitto.start().await;
        mosquitto
    }

    fn client(&self, program: &str, topic: &str) -> Command {
        let mut command = Command::new(program);
        command.args(["--unix", "socket", "--qos", "1", "--quiet", "--topic", topic]);
        command.current_dir(&self.dir).kill_on_drop(true);
        command
    }

    /// Whether the broker has acknowledged the message.
    pub(crate) async fn publish(&self, topic: &str, payload: &str) -> bool {
        let mut publisher =
            self.client("mosquitto_pub", topic).arg("--stdin-file").stdin(Stdio::piped()).spawn().unwrap();
        publisher.stdin.take().unwrap().write_all(payload.as_bytes()).await.unwrap();
        timeout(TIMEOUT, publisher.wait()).await.expect("it ends").unwrap().success()
    }

    async fn publish_uplink(&self, uplink: &Uplink) -> bool {
        self.publish(&self.format.up_topic.replace("{}", &uplink.lamp), &uplink.encode(&(self.format.uplink)(uplink)))
            .await
    }

    /// What a device has got, oldest first: the last level of each topic, and the values.
    fn downlinks(&self, device: &str) -> Vec<(String, Json)> {
        let topic = self.format.down_topic.replace("{}", device) + "/";
        let downlink = |line: &str| {
            let (level, message) = line.strip_prefix(&topic)?.split_once(' ')?;
            let message: Json = serde_json::from_str(message).ok()?;
            Some((level.to_owned(), message.pointer(self.format.fields)?.clone()))
        };
        read_log(&self.dir.join("downlinks")).lines().filter_map(downlink).collect()
    }

    /// Appends the messages for `filter` to `file`. The broker keeps them for the client `recorder` while that is away.
    pub(crate) fn record(&self, filter: &str, file: &Path) -> Child {
        let mut subscriber = self.client("mosquitto_sub", filter);
        subscriber.args(["--id", "recorder", "--disable-clean-session"]);
        start_logged(&mut subscriber, file).unwrap()
    }

    /// Stops the broker for as long as `outage` takes.
    pub(crate) async fn stop_during(&self, outage: impl Future<Output = ()>) {
        self.stop().await;
        outage.await;
        self.start().await;
    }

    pub(crate) fn logged(&self, event: &str) -> usize {
        read_log(&self.dir.join("mosquitto.log")).matches(event).count()
    }
}

#[tonic::async_trait(?Send)]
impl Peer for Mosquitto {
    fn arguments(&self) -> Vec<String> {
        self.arguments.clone()
    }

    fn is_ready(&self) -> bool {
        self.logged("Sending SUBACK to connector") > 0 && self.logged("Sending SUBACK to devices") > 0
    }

    async fn send(&self, number: u32) -> bool {
        self.publish_uplink(&Uplink::numbered(&self.dir, number)).await
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let (uplink, reason) = Uplink::bad(&self.dir, flaw);
        assert!(self.publish_uplink(&uplink).await);
        reason
    }

    fn traffic(&self) -> Option<Traffic> {
        let confirmed = self.logged("Received PUBACK from connector");
        Some(Traffic { delivered: self.logged("Sending PUBLISH to connector"), confirmed })
    }

    /// With SIGTERM, on which Mosquitto saves its queues. After SIGKILL it would itself lose messages that it has
    /// acknowledged, whatever its settings. For the connector both are a broken connection.
    async fn stop(&self) {
        self.subscriber.take().expect("it runs").kill().await.unwrap();
        assert!(terminate(self.broker.take().expect("it runs")).await.success());
    }

    async fn start(&self) {
        let mut broker = Command::new(BROKER);
        broker.args(["--config-file", "mosquitto.conf"]).current_dir(&self.dir);
        self.broker.replace(Some(start_logged(&mut broker, &self.dir.join("mosquitto.log")).unwrap()));
        let listening = timeout(TIMEOUT, async { while !self.publish("probe", "{}").await {} }).await;
        listening.unwrap_or_else(|_| panic!("{}", read_log(&self.dir.join("mosquitto.log"))));
        let mut subscriber = self.client("mosquitto_sub", &(self.format.down_topic.replace("{}", "+") + "/+"));
        subscriber.args(["--id", "devices", "--disable-clean-session", "--verbose"]);
        self.subscriber.replace(Some(start_logged(&mut subscriber, &self.dir.join("downlinks")).unwrap()));
    }

    fn levels_sent_to(&self, lamp: &str) -> Option<Vec<f64>> {
        Some(self.downlinks(lamp).iter().filter_map(|(_, values)| values["dimmingLevel"].as_f64()).collect())
    }

    fn plants(&self) -> Option<&dyn Plants> {
        Some(self)
    }
}

#[tonic::async_trait(?Send)]
impl Plants for Mosquitto {
    fn steering(&self) -> Steering {
        Steering {
            kind: "pump",
            attribute: "speed",
            command: "set_speed",
            argument: "speed",
            values: [80.0, 0.0],
            property: ("flowMax", 100.0),
            measured: "activePower",
            service: "flood",
        }
    }

    async fn add(&self, id: &str) {
        assert!(self.publish_uplink(&Uplink::now(id, json!({ "flow": 0 }))).await);
    }

    async fn report_as(&self, id: &str) {
        self.add(id).await;
    }

    async fn report(&self, id: &str, value: f64) {
        assert!(self.publish_uplink(&Uplink::now(id, json!({ "speed": value }))).await);
    }

    async fn measure(&self, id: &str, value: u8) {
        assert!(self.publish_uplink(&Uplink::measured(id, value)).await);
    }

    async fn order(&self, id: &str) -> Option<f64> {
        let (level, values) = self.downlinks(id).pop()?;
        if level == "release" {
            assert_eq!(values, json!({ "attributes": ["speed"] }));
            return None;
        }
        Some(values["speed"].as_f64().expect("an order has a speed")).filter(|speed| *speed != AUTOMATIC)
    }

    async fn messages(&self, id: &str) -> usize {
        self.downlinks(id).len()
    }
}
