//! Plays a world into a cluster: registers its devices, sends their readings, and lets them execute commands.
//!
//! Start at [`Player::prepare`]. Each gateway is a gateway stream for some of the devices. One loop (`stage`) owns the
//! world and never waits for the cluster, so it handles commands while readings wait to be sent:
//! ```text
//!   World ── readings ─► Stage ── batches ─► speaker ─► GatewayStream ──► node
//!     ▲                  │ ▲                               │
//!     └──── orders ──────┘ └───────── listener ◄── events ─┘
//! ```
mod gateway;
mod order;
mod outbox;
mod pace;
mod past;
mod publisher;
mod report;
mod stage;
mod steps;
mod townspeople;

use std::time::Duration;

use kvarter_api::{ApiError, Client};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::device::DeviceIndex;
use crate::enroll::{EnrollError, register_each, with_known_properties};
use crate::signal::{CatalogMismatch, SignalCatalog};
use crate::world::World;
pub use pace::{Pace, Speed};
pub use past::Past;
pub use publisher::RecordPublisher;
use publisher::publish;
pub use report::{PlayReport, PlayStatus};
use stage::Stage;
pub use steps::{PlayEnded, Steps};

/// A cluster with the data of an older program receives the current kinds within this time.
const CATALOG_WAIT: Duration = Duration::from_secs(30);
const CATALOG_PAUSE: Duration = Duration::from_millis(100);
/// Devices whose first values are sent together. It bounds the memory of the outboxes.
const FILL_DEVICES: u32 = 10_000;

#[derive(Clone, Copy, Debug)]
pub struct PlayOptions {
    pub speed: Speed,
    /// Number of concurrent gateway streams; 0 counts as 1.
    pub gateways: u32,
    /// Maximum wait for acknowledgements and commands at the end.
    pub drain_timeout: Duration,
}

#[derive(Debug, thiserror::Error)]
pub enum PlayError {
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error(transparent)]
    Catalog(#[from] CatalogMismatch),
    #[error(transparent)]
    Enroll(#[from] EnrollError),
    #[error(transparent)]
    Ended(#[from] PlayEnded),
}

/// A world whose devices are registered and attached.
#[derive(Debug)]
pub struct Player {
    client: Client,
    stage: Stage,
}

impl Player {
    /// Registers the devices of `world`, opens the streams and attaches each device to one.
    pub async fn prepare(client: &Client, world: World, options: PlayOptions) -> Result<Self, PlayError> {
        Ok(Self { client: client.clone(), stage: Stage::open(client, world, options).await? })
    }

    /// Lets every device report all its values, as a city has them after a day. Returns when they have their outcome.
    pub async fn fill(&mut self) -> Result<(), PlayEnded> {
        let start = self.stage.world.start();
        let devices = self.stage.world.device_count();
        for first in (0..devices).step_by(FILL_DEVICES as usize) {
            let readings = self.stage.world.first_values(first..devices.min(first + FILL_DEVICES));
            self.stage.send(start, readings);
            while !self.stage.is_at(start) {
                self.stage.turn(false).await;
                self.stage.check_streams()?;
            }
        }
        Ok(())
    }

    /// Leaves the beginning of the play out of the latencies.
    pub fn with_warm_up(mut self, warm_up: Duration) -> Self {
        self.stage.warm_up = warm_up;
        self
    }

    /// Plays until the world ends or `stop`. Then waits, within the time limit, until everything sent has its outcome
    /// and the devices have received no command for a second. Updates `status`.
    pub async fn run(self, stop: &CancellationToken, status: &watch::Sender<PlayStatus>) -> PlayReport {
        self.stage.play(stop, status).await
    }

    /// Readings that have their outcome.
    pub fn readings_acknowledged(&self) -> u64 {
        self.stage.totals().acknowledged
    }

    /// Plays only as far as requested; the speed does not matter then.
    pub fn in_steps(self) -> Steps {
        Steps { stage: self.stage }
    }
}

/// Registers the devices of `world` with their properties, and writes its first records.
async fn register_world(client: &Client, world: &World) -> Result<SignalCatalog, PlayError> {
    let give_up = Instant::now() + CATALOG_WAIT;
    let (kinds, catalog) = loop {
        let kinds = client.kinds().await?;
        match SignalCatalog::resolve(&kinds) {
            Err(_) if Instant::now() < give_up => sleep(CATALOG_PAUSE).await,
            resolved => break (kinds, resolved?),
        }
    };
    register_each(client, world.registrations().map(|device| with_known_properties(device, &kinds))).await?;
    publish(client, &world.records()).await?;
    Ok(catalog)
}

/// Assigns devices to gateways in turn.
#[derive(Clone, Copy, Debug)]
struct GatewayAssignment {
    /// At least 1.
    gateways: u32,
}

impl GatewayAssignment {
    /// Index of the gateway, and alias on its stream.
    fn of(self, device: DeviceIndex) -> (usize, u32) {
        ((device.0 % self.gateways) as usize, device.0 / self.gateways)
    }

    /// The device with this alias on a gateway; `None` if the numbers exceed any world.
    fn device(self, gateway: usize, alias: u32) -> Option<DeviceIndex> {
        let gateway = u32::try_from(gateway).ok()?;
        alias.checked_mul(self.gateways)?.checked_add(gateway).map(DeviceIndex)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_device_is_found_by_its_gateway_and_alias() {
        let assignment = GatewayAssignment { gateways: 3 };
        for device in (0..50).map(DeviceIndex) {
            let (gateway, alias) = assignment.of(device);
            assert!(gateway < 3);
            assert_eq!(assignment.device(gateway, alias), Some(device));
        }
        assert_eq!(assignment.device(1, u32::MAX), None);
    }
}
