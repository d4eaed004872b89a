//! `kvarter connect`: programs outside of the nodes that speak foreign protocols, and the kit that they share.
//!
//! A connector is a pure converter and a transport, behind the trait in `connector.rs`; start there. The kit does the
//! rest once:
//!
//! ```text
//!   transport ─ Message ─► intake ─► directory ─► Gateway ─► cluster
//!       ▲  ◄─── Receipt ─────┘       names, first sight │
//!       └────── Order ◄──────────────────────────────────┘      health: the connector's own twin
//! ```
//!
//! It depends on the public API alone. The notifier and the portal use its public modules, too.

mod clock;
mod connection;
mod connector;
pub mod data_model;
mod directory;
mod dry_run;
pub mod gtfs_realtime;
pub mod guard;
mod health;
mod http;
pub mod http_server;
mod intake;
pub mod language;
mod last_readings;
mod log;
pub mod mail;
mod mapping;
mod mqtt;
mod naming;
mod observation;
mod ocpp;
mod provider;
mod retry;
mod rights;
mod signal;
#[cfg(test)]
mod test_harness;
pub mod text_file;
pub mod tls;
pub mod town;
pub mod unit;
mod values;

use std::io::Write as _;
use std::process::ExitCode;

pub use connection::ConnectionArguments;
pub use log::{log, printable};
pub use mqtt::{MqttClient, MqttMessage};
pub use retry::through_outages;
pub use rights::warn_of_admin;
pub use signal::stop_signal;
pub use values::to_json as value_to_json;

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
    pub fn run(self) -> anyhow::Result<ExitCode> {
        match self.source {
            Source::Mqtt(arguments) => self.common.run(arguments.connector(self.common.is_dry_run())?),
            Source::Http(arguments) => self.common.run(arguments.connector()?),
            Source::Ocpp(arguments) => self.common.run(arguments.connector()?),
            Source::Prices(arguments) => self.common.run(arguments.connector(self.common.is_dry_run())?),
            Source::Weather(arguments) => {
                self.common.run(arguments.connector(self.common.at, self.common.is_dry_run())?)
            }
            Source::GtfsRealtime(arguments) => self.common.run(arguments.connector(self.common.is_dry_run())?),
            Source::Format { format } => {
                Ok(std::io::stdout().write_all(format.file().as_bytes()).map(|()| ExitCode::SUCCESS)?)
            }
        }
    }
}
