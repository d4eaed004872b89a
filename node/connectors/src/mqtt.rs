//! The MQTT connector: a client of the town's broker, with a persistent session.
//!
//! `packet.rs` has the wire format of MQTT 3.1.1 and 5, `broker.rs` makes a connection, `session.rs` runs it, and
//! `orders.rs` decides what is sent to devices. `client.rs` is a plain client for simulated devices.

mod broker;
mod client;
mod orders;
mod packet;
mod session;

use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::{Instant, sleep};

use self::broker::{Broker, BrokerArguments};
pub use self::client::{MqttClient, MqttMessage};
use self::orders::SentValues;
use crate::connector::{Connector, Description, Kinds, Kit};
use crate::log::log;
use crate::mapping::{Mapping, MappingArguments};
use crate::observation::Message;
use crate::retry::random;

const BACKOFF: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(15) };

const EXAMPLES: &str = "\
Examples:
  kvarter connect mqtt --broker mqtt://localhost --format chirpstack --kind noise --district street
  kvarter connect mqtt --broker mqtts://broker.example.org --user kvarter --password-file password \\
    --format zigbee2mqtt --kind luminaire --district school
  mosquitto_sub -v -t '#' -C 10 > recorded.txt
  kvarter connect mqtt --mapping bins.yaml --district street --try recorded.txt

A device is registered when it sends a value of its kind, and the fields that are named like attributes of its kind become \
readings. A message with QoS 1 is acknowledged only after its commit, and the broker keeps messages while the connector \
is away. Desired values and commands are published to the devices.";

/// Read devices from an MQTT broker, and send them desired values and commands
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct MqttArguments {
    #[command(flatten)]
    mapping: MappingArguments,
    #[command(flatten)]
    broker: BrokerArguments,
}

pub(crate) struct Mqtt {
    mapping: Mapping,
    /// `None` only with `--try`.
    broker: Option<Broker>,
}

impl MqttArguments {
    pub(crate) fn connector(self, is_dry_run: bool) -> anyhow::Result<Mqtt> {
        let broker = self.broker.broker()?;
        anyhow::ensure!(broker.is_some() || is_dry_run, "say where the broker is: --broker mqtt://HOST:PORT");
        Ok(Mqtt { mapping: self.mapping.load()?, broker })
    }
}

impl Connector for Mqtt {
    fn describe(&self) -> Description {
        let broker = self.broker.as_ref().map(Broker::to_string).unwrap_or_default();
        Description {
            name: format!("mqtt-{}", self.mapping.name()),
            source: format!("{} at {broker}", self.mapping.filter()),
            has_districts: self.mapping.has_districts(),
        }
    }

    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        self.mapping.check(kinds)
    }

    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>> {
        let recording = &crate::text_file::decoded(recording);
        let mut messages = self.mapping.recorded(recording)?;
        for message in &mut messages {
            if message.origin.contains('/') && !self.mapping.matches(&message.origin) {
                let refusal = format!("the connector subscribes only to {}: see --topic", self.mapping.filter());
                *message = Message::refused(&message.origin, refusal);
            }
        }
        Ok(messages)
    }

    async fn run(self, mut kit: Kit<'_>) -> anyhow::Result<()> {
        let mut broker = self.broker.expect("only a dry run has no broker");
        let mut sent = SentValues::default();
        let mut failures = 0;
        let stop = kit.stop.clone();
        while let Some(connected) = stop.run_until_cancelled(broker.connect(kit.twin)).await {
            let began = Instant::now();
            let ended = match connected {
                Ok(link) => {
                    log(format_args!("connected to {broker} with MQTT {}", link.version));
                    session::run(link, &self.mapping, &mut sent, &mut kit).await
                }
                Err(error) => Err(error),
            };
            let Err(error) = ended else { break };
            kit.health.fail(format_args!("{broker}: {error:#}; trying again"));
            failures = if began.elapsed() > BACKOFF.max { 1 } else { failures + 1 };
            stop.run_until_cancelled(sleep(BACKOFF.delay(failures, random()))).await;
        }
        Ok(())
    }
}
