//! Plays a town for services of its districts, in short steps between which it waits for their decisions.
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::{Client, DistrictName, TwinSelection, v1};
use kvarter_simulator::{
    CityOptions, PlayOptions, PlayReport, Player, SimulatedKind, Speed, Steps, WatchedPart, World, wall_clock,
};
use tokio::time::Instant;

use super::{MeritError, NEWS_INTERVAL, PATIENCE, end, mode, service_of, set};
use crate::compare::Tell;

/// A service takes no step while all its devices are silent.
const STEP_MAX: Duration = Duration::from_millis(300);
/// Devices get what a step has decided within this real time.
const QUIET: Duration = Duration::from_millis(25);

pub(super) struct LockStep<'a, T> {
    client: &'a Client,
    play: Steps,
    /// The service that the play waits for, and its districts.
    service: &'static str,
    districts: Vec<String>,
    at: Timestamp,
    tell: &'a mut T,
    told: Instant,
}

/// Devices of these kinds in four new districts. Chargers are judged within `watched`.
pub(super) fn town(
    options: &CityOptions,
    kinds: &'static [SimulatedKind],
    start: Timestamp,
    watched: [Timestamp; 2],
) -> World {
    let (name, [watched_from, watched_to]) = (format!("{}-{}", options.preset, wall_clock().as_millisecond()), watched);
    World::part(options, &WatchedPart { name, kinds, districts: 4, watched_from, watched_to }, start)
}

impl<'a, T: Tell> LockStep<'a, T> {
    /// Makes the services automatic, each in the districts that have devices of its kind. The first one has the
    /// shortest period.
    pub(super) async fn begin(
        client: &'a Client,
        world: World,
        services: &[(&'static str, SimulatedKind)],
        tell: &'a mut T,
    ) -> Result<Self, MeritError> {
        let (at, options) = (world.start(), PlayOptions { speed: Speed::Max, gateways: 1, patience: PATIENCE });
        let play = Box::pin(Player::prepare(client, world, options)).await?.in_steps();
        let mut districts = Vec::new();
        for (service, kind) in services.iter().rev() {
            districts = play.world().district_names();
            districts.retain(|district| {
                play.world().devices().any(|it| it.kind == *kind && it.name.split('/').nth(1) == Some(district))
            });
            set(client, service, &districts, &[mode("automatic")]).await?;
        }
        Ok(Self { client, play, service: services[0].0, districts, at, tell, told: Instant::now() })
    }

    /// Plays on in steps, after each of which devices get what the services have decided.
    pub(super) async fn play(&mut self, until: Timestamp, step: SignedDuration) -> Result<&mut World, MeritError> {
        while self.at < until {
            self.at = until.min(self.at + step);
            let before = self.step_times().await?;
            // What devices answer must not begin the next period.
            self.play.go_on(self.at - step / 20).await?;
            let give_up = Instant::now() + STEP_MAX;
            loop {
                self.play.quiet(QUIET / 2).await?;
                if self.step_times().await?.iter().zip(&before).all(|(now, before)| now != before)
                    || Instant::now() > give_up
                {
                    break;
                }
            }
            self.play.quiet(QUIET).await?;
            if self.told.elapsed() >= NEWS_INTERVAL {
                self.told = Instant::now();
                self.tell.tell(&format!("{}: {} commands", self.at, self.play.orders()));
            }
        }
        Ok(self.play.world_mut())
    }

    async fn step_times(&self) -> Result<Vec<Option<v1::ServiceActivity>>, MeritError> {
        let mut times = Vec::new();
        for district in &self.districts {
            times.push(service_of(self.client, district, self.service).await?.activity);
        }
        Ok(times)
    }

    /// All twins of a kind in the town.
    pub(super) async fn twins(&self, kind: &str) -> Result<Vec<v1::Twin>, MeritError> {
        let mut all = Vec::new();
        for district in self.play.world().district_names() {
            let district = Some(DistrictName::new(&district).expect("the cluster has accepted the name"));
            let mut pages =
                self.client.twins(TwinSelection { district, kind: Some(kind.to_owned()), ..TwinSelection::default() });
            while let Some(twins) = pages.next().await? {
                all.extend(twins);
            }
        }
        Ok(all)
    }

    pub(super) async fn end(self) -> Result<PlayReport, MeritError> {
        end(self.play).await
    }
}
