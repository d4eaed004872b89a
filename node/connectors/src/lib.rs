//! `kvarter connect`: programs outside of the nodes that speak foreign protocols.
//!
//! A connector is a pure converter and a transport, behind the trait in `connector.rs`; start there. The other
//! modules do the rest once:
//!
//! ```text
//!   transport ─ Message ─► intake ─► directory ─► Gateway ─► cluster
//!       ▲  ◄─── Receipt ─────┘       names, first sight │
//!       └────── Order ◄──────────────────────────────────┘      health: the connector's own twin
//! ```
//!
//! It knows the cluster by its public API alone. What other clients need, too, is in `node/kit`.

mod clock;
mod connector;
mod directory;
mod dry_run;
mod gtfs_realtime;
mod health;
mod http;
mod intake;
mod last_readings;
mod mapping;
mod mqtt;
mod naming;
mod observation;
mod ocpp;
mod provider;
#[cfg(test)]
mod test_harness;
mod values;

use std::io::Write as _;

pub use mqtt::{MqttClient, MqttMessage};

const EXAMPLES: &str = "\
Examples:
  kvarter connect mqtt --broker mqtt://localhost:1883 --format chirpstack --kind noise --district street
  kvarter connect mqtt --mapping bins.yaml --district street --try recorded.txt
  kvarter connect http --listen 127.0.0.1:8080 --kind waste_container --district street
  kvarter connect ocpp --district garage
  kvarter connect prices --area DK1 --district street
  kvarter connect gtfs-realtime --url https://buses.example/positions.pb --district transit

A connector runs until it is stopped. Its twin shows its health, its counts and the last refused messages: see \
`kvarter twin list --kind connector`.";

/// Bring in devices, prices and weather from MQTT, HTTP, OCPP and data providers
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct ConnectArguments {
    #[command(flatten)]
    common: connector::CommonArguments,
    #[command(subcommand)]
    source: Source,
}

#[derive(Debug, clap::Subcommand)]
enum Source {
    Mqtt(mqtt::MqttArguments),
    Http(http::HttpArguments),
    Ocpp(ocpp::OcppArguments),
    Prices(provider::PricesArguments),
    Weather(provider::WeatherArguments),
    GtfsRealtime(gtfs_realtime::GtfsRealtimeArguments),
    /// Print a format as a mapping file, to see its keys or to begin your own
    Format {
        /// The format to print
        #[arg(value_enum, ignore_case = true)]
        format: mapping::Format,
    },
}

impl ConnectArguments {
    /// Runs the connector until a signal stops it. Needs the process's cryptography provider.
    pub fn run(self) -> anyhow::Result<()> {
        match self.source {
            Source::Mqtt(arguments) => self.common.run(arguments.connector(self.common.is_dry_run())?),
            Source::Http(arguments) => self.common.run(arguments.connector()?),
            Source::Ocpp(arguments) => self.common.run(arguments.connector()?),
            Source::Prices(arguments) => self.common.run(arguments.connector(self.common.is_dry_run())?),
            Source::Weather(arguments) => {
                self.common.run(arguments.connector(self.common.at, self.common.is_dry_run())?)
            }
            Source::GtfsRealtime(arguments) => self.common.run(arguments.connector(self.common.is_dry_run())?),
            Source::Format { format } => Ok(std::io::stdout().write_all(format.file().as_bytes())?),
        }
    }
}
