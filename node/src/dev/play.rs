//! The world that is played: the built-in town, or real readings from files.
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use kvarter_api::Client;
use kvarter_simulator::{
    CityOptions, FaultProfile, LoadedStreets, Past, PlayOptions, PlayReport, PlayStatus, Player, ReplaySpan, Speed,
    World, WorldClock, town_start, wall_clock,
};
use tokio::sync::watch;
use tokio::time::interval;
use tokio_util::sync::CancellationToken;

/// Gateway streams: one per node by default.
const LANES: u32 = 3;
/// Maximum wait for the last readings to be acknowledged at the end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);
/// How often the town's clock is saved. After a crash, at most this much is played again, and counted as duplicate.
const CLOCK_INTERVAL: Duration = Duration::from_secs(5);

/// How a town's time relates to real time.
#[derive(Clone, Copy, Debug)]
pub(super) enum Timing {
    /// They are the same. The services of a new town have been steering for the time `past`.
    Live { past: Duration },
    /// They are the same, and this happens at the start.
    Scenario(Scenario),
    /// The town continues where it stopped; a new one begins a month ago.
    Paced(Speed),
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Scenario {
    /// Heavy rain floods the inner districts, and goes on for 40 minutes
    Cloudburst,
}

/// What happens before a world's regular reports.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Opening {
    None,
    /// All devices report at once.
    Present,
    /// The same after this past.
    Past(Past),
}

pub(super) struct Play {
    world: World,
    opening: Opening,
    options: PlayOptions,
    scene: String,
    /// File of the town's clock; a replay has none.
    clock: Option<PathBuf>,
}

impl Play {
    /// The town of `seed`, on real streets if there is a map. It is new unless its time is saved in `clock`.
    pub(super) fn town(
        seed: u64,
        streets: Option<&LoadedStreets>,
        timing: Timing,
        clock: PathBuf,
    ) -> anyhow::Result<Self> {
        let along = streets.map(|streets| format!(" along {}", streets.file.display())).unwrap_or_default();
        let scene = format!("town {seed}{along}");
        let stored = WorldClock::load(&clock)
            .with_context(|| format!("{} is not the clock of a town; start with --clean", clock.display()))?;
        let city = CityOptions { seed, streets: streets.map(|streets| streets.map.clone()), ..CityOptions::default() };
        // With the measured outages, dozens of silent devices would hide everything else.
        let reliable = CityOptions { fault_profile: FaultProfile::default(), ..city.clone() };
        let live = PlayOptions { gateways: 1, ..options(Speed::Max) };
        let now = wall_clock();
        let (world, opening, options) = match timing {
            Timing::Paced(speed) => {
                let stopped = stored.filter(|stored| stored.world == scene).map(|stored| stored.simulated);
                let start = stopped.unwrap_or_else(|| town_start(now));
                (World::city(&city, start).with_titles(), Opening::None, options(speed))
            }
            Timing::Live { past } if stored.is_none() && !past.is_zero() => {
                let past = Past::before(now, past);
                let world = World::live(&reliable, past.start()).with_cloudburst_at(now).with_leak_at(now);
                (world, Opening::Past(past), live)
            }
            Timing::Scenario(Scenario::Cloudburst) => {
                (World::live(&reliable, now).with_flood_at(now), Opening::Present, live)
            }
            Timing::Live { .. } => (World::live(&reliable, now), Opening::Present, live),
        };
        Ok(Self { world, opening, options, scene, clock: Some(clock) })
    }

    /// The readings of `span` in the files in `dir`; without `span`, all. A map adds its streets, with their lamps.
    pub(super) fn replay(
        dir: &Path,
        span: Option<ReplaySpan>,
        streets: Option<&LoadedStreets>,
        speed: Speed,
    ) -> anyhow::Result<Self> {
        let world = match streets {
            Some(streets) => World::replay_along(&streets.map, dir, span)?,
            None => World::replay(dir, span)?,
        };
        let scene = "replay of Aarhus".to_owned();
        Ok(Self { world, opening: Opening::None, options: options(speed), scene, clock: None })
    }

    pub(super) fn scene(&self) -> &str {
        &self.scene
    }

    pub(super) fn device_count(&self) -> usize {
        self.world.devices().len()
    }

    /// Registers the devices and connects them.
    pub(super) async fn prepare(self, client: &Client) -> anyhow::Result<PreparedPlay> {
        let start = self.world.start();
        let player = Player::prepare(client, self.world, self.options).await?;
        if let (Opening::Past(_), Some(file)) = (self.opening, &self.clock) {
            // An interrupted past is not played again: twins already have newer values than its beginning.
            let clock = WorldClock { world: self.scene.clone(), simulated: start };
            clock.save(file).with_context(|| format!("cannot write {}", file.display()))?;
        }
        Ok(PreparedPlay { player, opening: self.opening, scene: self.scene, clock: self.clock })
    }
}

/// A play whose devices are in the cluster.
pub(super) struct PreparedPlay {
    player: Player,
    opening: Opening,
    scene: String,
    clock: Option<PathBuf>,
}

impl PreparedPlay {
    pub(super) fn is_live(&self) -> bool {
        self.opening != Opening::None
    }

    pub(super) fn readings_acknowledged(&self) -> u64 {
        self.player.readings_acknowledged()
    }

    pub(super) fn has_past(&self) -> bool {
        matches!(self.opening, Opening::Past(_))
    }

    /// Plays the part of the past from which services learn, if there is one.
    pub(super) async fn play_weeks(&mut self) -> anyhow::Result<()> {
        let Opening::Past(past) = self.opening else { return Ok(()) };
        self.player.play_weeks(past).await.context("the town's past cannot be imported")
    }

    /// Plays the rest of a live town's past, in which services steer, and lets all devices report.
    pub(super) async fn reach_present(&mut self) -> anyhow::Result<()> {
        if let Opening::Past(past) = self.opening {
            self.player.play_days(past).await.context("the town's past cannot be played")?;
        }
        self.player.begin_present().await.context("the devices cannot report")
    }

    /// Plays until the world ends or `stop`.
    pub(super) async fn run(
        self,
        stop: &CancellationToken,
        status: &watch::Sender<PlayStatus>,
    ) -> anyhow::Result<PlayReport> {
        let mut playing = Box::pin(self.player.run(stop, status));
        let mut clock_ticks = interval(CLOCK_INTERVAL);
        let report = loop {
            tokio::select! {
                report = &mut playing => break report,
                _ = clock_ticks.tick() => save_clock(self.clock.as_deref(), &self.scene, status)?,
            }
        };
        save_clock(self.clock.as_deref(), &self.scene, status)?;
        Ok(report)
    }
}

/// The map of the town of `seed`, as GeoJSON.
pub(super) fn generated_map(seed: u64) -> String {
    CityOptions { seed, ..CityOptions::default() }.street_map().to_geojson()
}

fn options(speed: Speed) -> PlayOptions {
    PlayOptions { speed, gateways: LANES, drain_timeout: DRAIN_TIMEOUT }
}

/// Saves the town's current time, unless it has not begun.
fn save_clock(file: Option<&Path>, scene: &str, status: &watch::Sender<PlayStatus>) -> anyhow::Result<()> {
    let simulated = status.borrow().simulated;
    let Some(file) = file.filter(|_| simulated != PlayStatus::default().simulated) else { return Ok(()) };
    let clock = WorldClock { world: scene.to_owned(), simulated };
    clock.save(file).with_context(|| format!("cannot write {}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_town_goes_on_where_it_stopped() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("clock.json");
        let first = Play::town(7, None, Timing::Paced(Speed::Max), file.clone()).unwrap();
        let simulated = "2025-03-03T05:00:00Z".parse().unwrap();
        let status = watch::Sender::new(PlayStatus { simulated, ..PlayStatus::default() });
        save_clock(first.clock.as_deref(), first.scene(), &status).unwrap();
        assert_eq!(Play::town(7, None, Timing::Paced(Speed::Max), file.clone()).unwrap().world.start(), simulated);
        assert_eq!(Play::town(8, None, Timing::Paced(Speed::Max), file).unwrap().world.start(), first.world.start());
    }

    #[test]
    fn only_a_new_town_has_a_past() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("clock.json");
        let town = |hours| Play::town(7, None, Timing::Live { past: Duration::from_hours(hours) }, file.clone());
        let before = wall_clock();
        assert!(matches!(town(24).unwrap().opening, Opening::Past(_)));
        assert_eq!(town(0).unwrap().opening, Opening::Present);
        WorldClock { world: "town 7".to_owned(), simulated: town_start(before) }.save(&file).unwrap();
        let again = town(24).unwrap();
        assert!(again.opening == Opening::Present && again.world.start() >= before);
    }
}
