//! Replays recorded readings through one shard with its services and alarms, using the recording's timestamps as the
//! clock. Pure.
//!
//! A replay runs the same code as a leader's actors, but sequentially. Deliberately not here: Raft, history, schedules,
//! and devices that react. `actors/docs/decisions/replay.md` has the reasons.

mod city_service;
mod journal;
mod program;
mod scores;
mod shard;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_cluster::{LogIndex, Timestamp};
use kvarter_control::{Definition, Reach, Time};

use self::city_service::CityService;
use self::program::ExternalService;
use self::scores::Scorer;
use self::shard::Shard;
use crate::alarms::Alarms;
use crate::alarms::conditions::first_gateway_timeout_us;
use crate::message::{self, Failure};
use crate::service::city_router::CityRouter;
use crate::service::instance::Instance;
use crate::service::router::{InstanceId, Router};
use crate::{AttributeNumber, Catalog, DeviceNumber, ShardState, UNCERTAIN_OFFSET, ValueRef};
pub use journal::{Episode, Journal};
pub use program::{Advice, Program, Turn};
pub use scores::{ForecastError, ForecastScore, ForecastSubject, ScoredForecast, ScoredPart};

/// During a gap in the readings, the time step grows to this fraction of the gap so far. A long gap, such as one caused
/// by a wrong date, is then replayed quickly.
const GAP_SHARE: f64 = 0.01;

/// During a gap in the readings, a district's service runs only this often, which is enough to notice that its inputs
/// are stale. Services that calculate how much they save, such as energy, keep running at their normal rate.
const IDLE_PERIOD: Duration = Duration::from_hours(1);

/// Maximum number of readings in one log entry. Even with the longest texts, this many stay below the size limit of an
/// entry.
const ENTRY_READINGS_MAX: usize = 10_000;

/// The town with which a replay starts.
pub struct ReplayTown {
    pub catalog: Catalog,
    /// The services to run, without the alarm service, which is always added.
    pub services: Vec<Definition>,
    pub time_zone: TimeZone,
    /// Also the records that services read, such as timetables.
    pub devices: Vec<message::DeviceRegistration>,
}

pub struct Replay {
    shard: Shard,
    router: Router,
    instances: BTreeMap<InstanceId, Instance>,
    city_router: CityRouter,
    /// The city-wide services. The alarm service comes last.
    city_services: Vec<CityService>,
    external: Option<ExternalService>,
    step: Duration,
    /// The readings of the current time step that are not yet submitted. Their `base_us` is the start of that time
    /// step.
    waiting: message::Readings,
    journal: Journal,
    scorer: Scorer,
}

impl Replay {
    /// Registers the devices at `begin`, and connects them through one gateway. Services and alarms run once in each
    /// `step`, which must not be zero.
    pub fn new(town: ReplayTown, begin: Time, step: Duration) -> Result<Self, Failure> {
        let scorer = Scorer::new(town.time_zone.clone());
        let mut shard = Shard::new(town.catalog, town.time_zone, begin);
        let (of_districts, mut of_city): (Vec<_>, Vec<_>) =
            town.services.into_iter().partition(|service| service.reach == Reach::District);
        let router = Router::new(of_districts, &shard.state, LogIndex(0));
        shard.connect(&town.devices)?;
        of_city.retain(|service| town.devices.iter().any(|device| service.runs_with.contains(&device.kind.as_str())));
        of_city.push(Definition::of::<Alarms>());
        let mut city_router = CityRouter::default();
        Ok(Self {
            city_services: of_city
                .into_iter()
                .map(|service| CityService::new(service, &mut city_router, begin))
                .collect(),
            shard,
            router,
            instances: BTreeMap::new(),
            city_router,
            external: None,
            step,
            waiting: message::Readings::default(),
            journal: Journal::default(),
            scorer,
        })
    }

    /// Adds the external service `kind`, which `program` implements. It runs in each district that has devices for it.
    /// Call this before the first reading.
    pub fn add_program(&mut self, kind: &str, program: Box<dyn Program>) -> Result<(), Failure> {
        self.external = Some(ExternalService::new(kind, program, &self.shard)?);
        Ok(())
    }

    /// Registers a further device, as a connector does when it first hears of one. `first` is the time of its first
    /// reading, which must be reported next.
    pub fn add_device(&mut self, device: &message::DeviceRegistration, first: Time) -> Result<(), Failure> {
        self.advance_to(first)?;
        self.shard.now = first;
        self.shard.add(std::slice::from_ref(device))
    }

    /// Returns the device number and the attribute number for an attribute of `device`, which is named as
    /// `{district}/{device}`.
    pub fn find(&self, device: &str, attribute: &str) -> Option<(DeviceNumber, AttributeNumber)> {
        let twin = self.shard.state.device_named(device)?;
        Some((twin.number(), self.shard.catalog.kind(twin.kind())?.attribute_named(attribute)?.number))
    }

    /// Adds a reading to the replay. Readings must be in chronological order. Fails if the shard refuses the readings
    /// or a service's step.
    pub fn report(
        &mut self,
        device: DeviceNumber,
        attribute: AttributeNumber,
        observed: Time,
        value: ValueRef<'_>,
    ) -> Result<(), Failure> {
        self.advance_to(observed)?;
        if self.waiting.is_empty() {
            self.waiting.base_us = observed.0;
        }
        self.waiting.push(device, attribute, observed.0, value);
        self.shard.now = observed;
        Ok(())
    }

    /// Marks the reading that was reported last as uncertain, as its gateway could.
    pub fn doubt_last_reading(&mut self) {
        *self.waiting.attribute.last_mut().expect("a reading was reported") += UNCERTAIN_OFFSET;
    }

    /// Ends the replay. Returns the journal of what happened, and the shard's state at the last reading.
    pub fn finish(mut self) -> Result<(Journal, ShardState), Failure> {
        self.submit()?;
        self.run()?;
        self.journal.count_open_losses(self.shard.now);
        self.journal.scores = self.scorer.finish();
        Ok((self.journal, self.shard.state))
    }

    /// Ends the current time step if a reading at `observed` belongs to a later one, or has no room in it.
    fn advance_to(&mut self, observed: Time) -> Result<(), Failure> {
        if !self.waiting.is_empty() && observed.since(Time(self.waiting.base_us)) >= self.step {
            self.submit()?;
            self.run()?;
            self.wait_until(observed)?;
        } else if self.waiting.len() == ENTRY_READINGS_MAX {
            self.submit()?;
            self.run()?;
        }
        Ok(())
    }

    fn submit(&mut self) -> Result<(), Failure> {
        self.journal.rejected += self.shard.submit(std::mem::take(&mut self.waiting))?;
        Ok(())
    }

    /// Runs the services and alarms through the gap before the `next` reading. They run one last time just before that
    /// reading, so that an alarm about the previous value gets the longest possible time for its delay to pass.
    fn wait_until(&mut self, next: Time) -> Result<(), Failure> {
        let gap_begin = self.shard.now;
        let end = Time(next.0 - 1);
        let mut silent_from = if next.since(gap_begin) > self.step { self.gateway_silent_from() } else { None };
        while next.since(self.shard.now) > self.step / 2 {
            let step = self.step.max(self.shard.now.since(gap_begin).mul_f64(GAP_SHARE));
            let step_end = self.shard.now.plus_seconds(step.as_secs_f64()).min(end);
            // A cluster checks its alarms all the time, so the alarm for the gap does not wait for the end of the step.
            if let Some(time) = silent_from.take_if(|time| *time < step_end) {
                self.shard.now = time;
                self.run_alarms()?;
            }
            self.shard.now = step_end;
            // The last run of the gap is just before the next reading. Skip the external service in that run, since it
            // would otherwise run twice at almost the same time.
            if self.shard.now == end { self.run_built_in()? } else { self.run()? }
        }
        Ok(())
    }

    /// The first moment at which the gateway counts as silent, if it sends nothing from now on.
    fn gateway_silent_from(&self) -> Option<Time> {
        let Shard { state, catalog, now, .. } = &self.shard;
        first_gateway_timeout_us(state, catalog, now.0).map(|timeout_us| Time(timeout_us.saturating_add(1)))
    }

    fn run_alarms(&mut self) -> Result<(), Failure> {
        let alarms = self.city_services.last_mut().expect("the alarm service always runs");
        alarms.run(&mut self.shard, &mut self.city_router)?;
        self.read_entries();
        Ok(())
    }

    fn run(&mut self) -> Result<(), Failure> {
        self.read_entries();
        if let Some(external) = &mut self.external {
            external.run(&mut self.shard, &mut self.journal.advice)?;
        }
        self.run_built_in()
    }

    fn run_built_in(&mut self) -> Result<(), Failure> {
        self.shard.sweep();
        self.read_entries();
        let with_readings = self.router.due_instances();
        for id in self.router.instances() {
            if with_readings.binary_search(&id).is_ok() || !self.may_rest(id) {
                self.run_in_district(id)?;
            }
        }
        let mut desired = Vec::new();
        for service in &mut self.city_services {
            desired.extend(service.run(&mut self.shard, &mut self.city_router)?);
        }
        self.read_entries();
        self.scorer.open_cases(&self.shard, &desired);
        Ok(())
    }

    fn may_rest(&self, id: InstanceId) -> bool {
        let Shard { state, catalog, now, .. } = &self.shard;
        let counts_gain = catalog.kind(self.router.definition(id).kind).is_some_and(|kind| !kind.baseline.is_empty());
        let stepped = state.service(&self.router.name(id)).map_or(0, |record| record.stepped_us);
        !counts_gain && now.since(Time(stepped)) < IDLE_PERIOD
    }

    fn read_entries(&mut self) {
        let entries = std::mem::take(&mut self.shard.unread);
        let Shard { state, catalog, applied, .. } = &self.shard;
        self.city_router.read(self.router.position(), &entries, *applied, catalog);
        for entry in &entries {
            self.router.read(entry.index, &entry.facts, state, catalog);
            self.journal.read(&entry.facts, state, catalog);
            self.scorer.read(&entry.facts, &self.shard);
        }
        if let Some(external) = &mut self.external {
            external.unread.extend(entries);
        }
    }

    fn run_in_district(&mut self, id: InstanceId) -> Result<(), Failure> {
        let Self { shard, router, instances, .. } = self;
        let now = Timestamp(shard.now.0);
        let instance = instances.entry(id).or_insert_with(|| {
            let definition = router.definition(id).clone();
            Instance::new(definition, router.name(id), router.members(id), router.seen(id), shard.context(), now)
        });
        instance.process(router.batch(id), shard.context(), now);
        while let Some(request) = instance.due_request(now) {
            shard.ask(request).map_err(|failure| of_service(&router.name(id), failure))?;
            instance.on_committed(now);
        }
        Ok(())
    }
}

fn of_service(service: &str, failure: Failure) -> Failure {
    Failure { message: format!("{service}: {}", crate::service::problems::failure_cause(&failure)), ..failure }
}
