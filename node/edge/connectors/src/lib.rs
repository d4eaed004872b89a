//! `kvarter connect`: programs that run outside the nodes and translate third-party protocols.
//!
//! A connector consists of a pure converter and a transport, behind the trait in `connector.rs`; start there. The
//! remaining work is shared by all connectors:
//!
//! ```text
//!   transport ─ Message ─► intake ─► directory ─► Gateway ─► cluster
//!       ▲  ◄─── Receipt ─────┘       names, first sight │
//!       └────── Order ◄──────────────────────────────────┘      health: the connector's own twin
//! ```
//!
//! `part.rs` runs a connector, either from the command line or from a table of `edge.toml`, which `sort.rs` reads.
//!
//! This crate uses only the cluster's public API. Code that other clients also need is in `node/shared/kit`.

mod arguments;
mod bacnet;
mod bindings;
mod clock;
mod connector;
mod directory;
mod dry_run;
mod files;
mod gtfs_realtime;
mod header_file;
mod health;
mod http;
mod intake;
mod key_error;
mod last_readings;
mod lease;
mod listing;
mod mapping;
mod modbus;
mod mqtt;
mod named_points;
mod naming;
mod oauth;
mod observation;
mod ocpp;
mod opcua;
mod open_files;
mod overrides;
mod part;
mod plant;
mod points;
mod poll;
mod predecessors;
mod promises;
mod provider;
mod revisions;
mod routes;
mod sort;
#[cfg(test)]
mod test_harness;
mod trace;
mod values;

use std::io::Write as _;
use std::path::{Path, PathBuf};

use kvarter_kit::ConnectionArguments;
use kvarter_kit::part::{Needs, run_alone};

use self::arguments::CommonArguments;
use self::connector::Connector;
pub use self::gtfs_realtime::{BusReadings, RecordedBuses};
pub use self::header_file::HeaderFiles;
use self::key_error::TableKeys;
pub use self::mqtt::{BrokerArguments, MqttClient, MqttMessage, MqttSender, is_published};
pub use self::oauth::OauthArguments;
use self::part::ConnectorPart;
pub use self::sort::sort;

const EXAMPLES: &str = "\
Examples:
  kvarter connect mqtt --broker mqtt://localhost:1883 --format chirpstack --kind noise --district street
  kvarter connect mqtt --mapping bins.yaml --district street --try recorded.txt
  kvarter connect http --listen 127.0.0.1:8080 --kind waste_container --district street
  kvarter connect ocpp --district garage
  kvarter connect modbus --mapping pump.yaml --network 10.20.0.0/24 --district storm
  kvarter connect bacnet --mapping school.yaml --controller north-school=10.20.3.5 --district north
  kvarter connect prices --area DK1 --district street
  kvarter connect gtfs-realtime --url https://buses.example/positions.pb --district transit
  kvarter connect poll --url https://parking.example/garages --mapping garages.yaml --district centre
  kvarter connect files --folder /srv/sftp/heat/in --district schools

A connector runs until it is stopped. Its twin shows its health, its counts and the last refused messages: see \
`kvarter twin list --kind connector`.";

/// Bring in devices, prices and weather from MQTT, HTTP, OCPP, Modbus, OPC UA, BACnet, files, web APIs and data providers
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct ConnectArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    #[command(flatten)]
    common: CommonArguments,
    /// Show what the recorded messages in FILE would become, and change nothing; `-` is standard input
    #[arg(long = "try", value_name = "FILE", global = true)]
    recorded: Option<PathBuf>,
    #[command(subcommand)]
    source: Source,
}

#[derive(Debug, clap::Subcommand)]
enum Source {
    Mqtt(mqtt::MqttArguments),
    Http(http::HttpArguments),
    Ocpp(ocpp::OcppArguments),
    Modbus(modbus::ModbusCommand),
    Opcua(Box<opcua::OpcUaCommand>),
    Bacnet(bacnet::BacnetCommand),
    Prices(provider::PricesArguments),
    Weather(provider::WeatherArguments),
    GtfsRealtime(gtfs_realtime::GtfsRealtimeArguments),
    Files(Box<files::FilesArguments>),
    Poll(Box<poll::PollCommand>),
    /// Print a format as a mapping file, to see its keys or to begin your own
    Format {
        /// The format to print
        #[arg(value_enum, ignore_case = true)]
        format: mapping::Format,
    },
}

impl ConnectArguments {
    /// Runs the connector until a signal stops it. The process must have installed its TLS cryptography provider.
    pub fn run(self) -> anyhow::Result<()> {
        let Self { connection, common, recorded, source } = self;
        let recorded = recorded.as_deref();
        let is_dry_run = recorded.is_some();
        match source {
            Source::Mqtt(mqtt) => run(mqtt.connector(is_dry_run)?, common, connection, recorded),
            Source::Http(http) => run(http.connector()?, common, connection, recorded),
            Source::Ocpp(ocpp) => run(ocpp.connector()?, common, connection, recorded),
            Source::Opcua(opcua) => match opcua.action {
                Some(action) => commission(action.run(&connection)),
                None => run(opcua.arguments.connector(&common)?, common, connection, recorded),
            },
            Source::Modbus(modbus) => match modbus.action {
                Some(modbus::ModbusAction::Read(read)) => commission(read.run(&connection)),
                None => run(modbus.arguments.connector(&common)?, common, connection, recorded),
            },
            Source::Bacnet(bacnet) => match bacnet.action {
                Some(action) => commission(action.run(&connection)),
                None => run(bacnet.arguments.connector(&common)?, common, connection, recorded),
            },
            Source::Prices(prices) => run(prices.connector(is_dry_run)?, common, connection, recorded),
            Source::Weather(weather) => run(weather.connector(common.at, is_dry_run)?, common, connection, recorded),
            Source::GtfsRealtime(feed) => run(feed.connector(is_dry_run)?, common, connection, recorded),
            Source::Files(files) => match recorded {
                Some(file) => files.try_file(&common, &connection, file),
                None => run(files.connector(&common)?, common, connection, None),
            },
            Source::Poll(command) if command.try_live => {
                anyhow::ensure!(!is_dry_run, "use either --try or --try-live");
                let part = ConnectorPart::new(command.arguments.connector(false)?, common, None, TableKeys::default());
                let mut summary = None;
                let tried = part.dry_run(&connection, async |poll: &poll::Poll| {
                    let (messages, of_pages) = poll.live_messages().await?;
                    summary = Some(of_pages);
                    anyhow::Ok(messages)
                });
                if let Some(summary) = summary {
                    writeln!(std::io::stdout(), "{summary}")?;
                }
                tried
            }
            Source::Poll(command) => run(command.arguments.connector(is_dry_run)?, common, connection, recorded),
            Source::Format { format } => Ok(std::io::stdout().write_all(format.file().as_bytes())?),
        }
    }
}

/// Runs a command that helps to set up a connector, such as `browse` or `read`.
fn commission(command: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    let runtime = Needs::default().runtime()?;
    let outcome = runtime.block_on(command);
    // Do not wait for background tasks: a DNS lookup may still be blocked.
    runtime.shutdown_background();
    outcome
}

fn run<C: Connector + 'static>(
    connector: C,
    common: CommonArguments,
    connection: ConnectionArguments,
    recorded: Option<&Path>,
) -> anyhow::Result<()> {
    let part = ConnectorPart::new(connector, common, None, TableKeys::default());
    match recorded {
        Some(file) => part.dry_run(&connection, async |connector: &C| dry_run::recorded(file, connector)),
        None => run_alone(Box::new(part), connection),
    }
}
