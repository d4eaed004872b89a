//! `kvarter publish`: sends the readings of selected devices to an MQTT broker, a webhook or an NGSI-LD broker, or keeps a
//! PostgreSQL database in step.
//!
//! ```text
//!   feed ─► order ─► source ─ bounded queue ─► delivery ─► destination
//!    twins, history ──┘                            └─ after the acknowledgement ─► bookmark ─► the part's twin
//! ```
//!
//! Start at `part.rs`. `selection.rs` decides what may leave the town, and `revision.rs` how changes of the past are
//! sent. A database takes another path, which `database.rs` describes. Deliberately not here: the lease and the alarm, which are those of every part.
//! The reasons are in `node/docs/decisions/publishing.md`.

mod bookmark;
mod database;
mod delivery;
mod destination;
mod device_histories;
mod dry_run;
mod feed;
mod headers;
mod history;
mod latest_kinds;
mod message;
mod missed;
mod options;
mod order;
mod part;
mod reading;
mod revision;
mod selection;
mod simulation;
mod source;
#[cfg(test)]
mod test_harness;
mod twins;

use anyhow::anyhow;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::part::{Part as _, run_alone};

use self::options::PublishOptions;
use self::part::PublisherPart;
pub use self::part::sort;
pub use self::simulation::{mirror_within, publish_within};

const EXAMPLES: &str = "\
Examples:
  kvarter publish --name levels --kind waste_container --broker mqtt://broker.example --dry-run
  kvarter publish --name levels --kind waste_container --broker mqtt://broker.example
  kvarter publish --name air --kind air_quality --webhook https://data.example/in --header-file Authorization=token
  kvarter publish --name platform --ngsi-ld https://broker.example --header NGSILD-Tenant=town
  kvarter publish --name sql --postgres postgres://db.example/town --user kvarter --password-file password

It sends the current values, and then each reading, at least once and in order for each device. Stated use, \
corrections and withdrawals follow as revisions. It keeps its position in the twin city/part-NAME, and continues \
there after a restart. A database instead gets the devices and their whole history, and keeps the position itself. For failover, run it as [publish.NAME] in edge.toml.";

/// Send readings to an MQTT broker, a webhook, an NGSI-LD broker or a PostgreSQL database
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct PublishArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// The publisher's name, under which the cluster keeps its position
    #[arg(long, value_name = "NAME")]
    name: String,
    /// Show the first messages and count the current values; send and store nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    options: PublishOptions,
}

impl PublishArguments {
    /// Publishes until a signal stops it. The process must have installed its TLS cryptography provider.
    pub fn run(self) -> anyhow::Result<()> {
        let part = PublisherPart::new(self.name, self.options).map_err(|fault| anyhow!(fault.cause))?;
        if self.dry_run {
            return part.needs().runtime()?.block_on(Box::pin(dry_run::run(&part, &self.connection)));
        }
        run_alone(Box::new(PublisherPart { is_alone: true, ..part }), self.connection)
    }
}
