//! Plays a town for services of its districts, in short steps between which it waits for their decisions.
mod holds;

use std::time::Duration;

use anyhow::bail;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::{Client, DeviceName, DistrictName, TwinSelection, v1};
use kvarter_simulator::{
    CityOptions, PlayReport, Signal, SimulatedKind, Steps, WatchedPart, World, limits_of, wall_clock,
};
use tokio::time::{Instant, sleep};

use super::{DAY, MeritError, PROGRESS_INTERVAL, end, in_steps, mode, service_of, set};
use holds::Holds;

/// A service takes no step while all its devices are silent. Otherwise it decides within this real time, also on a busy
/// machine.
const DECISION_MAX: Duration = Duration::from_secs(3);
/// Devices get what a step has decided within this real time; on a busy machine, within the second.
const QUIET: Duration = Duration::from_millis(25);
const DELIVERY_MAX: Duration = Duration::from_secs(1);

pub(super) struct LockStep<'a> {
    client: &'a Client,
    play: Steps,
    holds: Holds,
    /// The services that the play waits for, each with its last step.
    services: Vec<(DeviceName, Option<v1::ServiceActivity>)>,
    /// The end of the last step, and how far devices have reported.
    at: Timestamp,
    position: Timestamp,
    /// Whether the last step had readings.
    has_reported: bool,
    /// How often a service has not decided in time.
    pub(super) undecided_steps: u32,
    /// A service that has decided at a much later time than the town's.
    pub(super) ahead: Option<DeviceName>,
    logged_at: Instant,
}

/// Devices of these kinds in four new districts. Chargers are evaluated within `watched`.
pub(super) fn town(
    options: &CityOptions,
    kinds: &'static [SimulatedKind],
    start: Timestamp,
    watched: [Timestamp; 2],
) -> World {
    let (name, [watched_from, watched_to]) = (format!("{}-{}", options.preset, wall_clock().as_millisecond()), watched);
    World::part(options, &WatchedPart { name, kinds, districts: 4, watched_from, watched_to }, start)
}

impl<'a> LockStep<'a> {
    /// Sets the mode and the limits of the services, each in the districts that have devices of its kind. The play waits for the first
    /// one, which has the shortest period.
    pub(super) async fn begin(
        client: &'a Client,
        world: World,
        services: &[(&'static str, SimulatedKind)],
        first_mode: &str,
    ) -> anyhow::Result<Self> {
        let at = world.start();
        let play = in_steps(client, world, 1).await?;
        let mut districts = Vec::new();
        for (service, kind) in services.iter().rev() {
            districts = play.world().district_names();
            districts.retain(|district| {
                play.world().devices().any(|it| it.kind == *kind && it.name.split('/').nth(1) == Some(district))
            });
            if districts.is_empty() {
                bail!(MeritError::NoDevice { kind: kind.name() });
            }
            let mut settings = limits_of(service);
            settings.push(mode(first_mode));
            set(client, service, &districts, &settings).await?;
        }
        let mut awaited = Vec::new();
        for district in &districts {
            let twin = service_of(client, district, services[0].0).await?;
            let name = twin.device.unwrap_or_default().name.parse().expect("the cluster has accepted the name");
            awaited.push((name, twin.activity));
        }
        Ok(Self {
            client,
            play,
            holds: Holds::default(),
            services: awaited,
            at,
            position: at,
            has_reported: false,
            undecided_steps: 0,
            ahead: None,
            logged_at: Instant::now(),
        })
    }

    /// From now on, these actuators return to their local control when a service releases them.
    pub(super) async fn watch_releases(&mut self, actuators: &[Signal]) -> anyhow::Result<()> {
        self.holds = Holds::new(self.client, self.play.world(), actuators).await?;
        Ok(())
    }

    pub(super) fn releases(&self) -> u32 {
        self.holds.releases
    }

    /// How far devices report in the step that ends at `end`. What they answer must not begin the next period.
    pub(super) fn position(end: Timestamp, step: SignedDuration) -> Timestamp {
        end - step / 20
    }

    /// Plays on in steps, after each of which devices get what the services have decided.
    pub(super) async fn play(
        &mut self,
        until: Timestamp,
        step: SignedDuration,
        log: &mut impl FnMut(&str),
    ) -> anyhow::Result<&mut World> {
        while self.at < until {
            self.step(until.min(self.at + step), step).await?;
            if self.logged_at.elapsed() >= PROGRESS_INTERVAL {
                self.logged_at = Instant::now();
                log(&format!("{}: {} commands", self.at, self.play.orders()));
            }
        }
        Ok(self.play.world_mut())
    }

    /// Plays the step that ends at `end`.
    pub(super) async fn step(&mut self, end: Timestamp, step: SignedDuration) -> anyhow::Result<()> {
        self.report(end, step).await?;
        self.await_decisions().await?;
        self.await_deliveries().await
    }

    /// Sends the readings of the step that ends at `end`.
    pub(super) async fn report(&mut self, end: Timestamp, step: SignedDuration) -> anyhow::Result<&mut World> {
        let stored = self.play.readings_stored();
        self.at = end;
        self.position = Self::position(end, step);
        self.play.go_on(self.position).await?;
        self.has_reported = self.play.readings_stored() > stored;
        Ok(self.play.world_mut())
    }

    /// Waits until the services have decided on the last readings, and returns their twins.
    pub(super) async fn await_decisions(&mut self) -> anyhow::Result<Vec<v1::Twin>> {
        let began = Instant::now();
        let mut twins = Vec::new();
        sleep(QUIET / 2).await;
        for (name, last_step) in &mut self.services {
            let twin = loop {
                let twin = self.client.twin(name, Duration::ZERO).await?.twin.unwrap_or_default();
                if twin.activity != *last_step || !self.has_reported {
                    break twin;
                }
                if began.elapsed() >= DECISION_MAX {
                    self.undecided_steps += 1;
                    break twin;
                }
                // Asking less and less often leaves a busy machine to the services.
                sleep((QUIET / 2).max(began.elapsed() / 2)).await;
            };
            if is_ahead(&twin, self.at) {
                self.ahead = Some(name.clone());
            }
            *last_step = twin.activity;
            twins.push(twin);
        }
        Ok(twins)
    }

    /// Lets devices follow their new desired values.
    pub(super) async fn await_deliveries(&mut self) -> anyhow::Result<()> {
        let expected = self.holds.follow(self.client, self.play.world_mut(), self.position).await?;
        let orders = self.play.orders() + expected;
        let give_up = Instant::now() + DELIVERY_MAX;
        while self.play.quiet(QUIET).await? < orders && Instant::now() < give_up {}
        Ok(())
    }

    pub(super) fn world_mut(&mut self) -> &mut World {
        self.play.world_mut()
    }

    /// All twins of a kind in the town.
    pub(super) async fn twins(&self, kind: &str) -> anyhow::Result<Vec<v1::Twin>> {
        twins_of(self.client, self.play.world(), kind).await
    }

    pub(super) async fn end(self) -> anyhow::Result<PlayReport> {
        end(self.play).await
    }
}

/// Whether a service has reported a number more than a day after `at`. Its texts may have the time of the cluster's clock.
fn is_ahead(service: &v1::Twin, at: Timestamp) -> bool {
    let numbers = service.reported.iter().filter(|it| it.value.as_ref().and_then(v1::Value::number).is_some());
    numbers.filter_map(|it| it.observe_time).any(|time| time.seconds > at.as_second() + DAY.as_secs())
}

async fn twins_of(client: &Client, world: &World, kind: &str) -> anyhow::Result<Vec<v1::Twin>> {
    let mut all = Vec::new();
    for district in world.district_names() {
        let district = Some(DistrictName::new(&district).expect("the cluster has accepted the name"));
        let selection = TwinSelection { district, kind: Some(kind.to_owned()), ..TwinSelection::default() };
        all.extend(client.twins(selection).collect().await?);
    }
    Ok(all)
}
