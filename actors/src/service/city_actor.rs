//! The ractor actor around a city-wide service: regularly reads twins of all shards, lets the service decide, commits its
//! step, and then delivers its desired values to the districts.
//!
//! The actor runs on the leader of the shard that the module `placement` chooses. After a failover or a change of
//! placement, two actors may briefly run at once. The step of one of them is then refused.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use kvarter_cluster::{LogIndex, ShardId, Timestamp};
use kvarter_control::kinds::alarm::text;
use kvarter_control::kinds::{Rota, WorkOrder};
use kvarter_control::{Context, Definition, Kind as _, Mode, Time, UNOBSERVED_MAX, Value, ValueRef};
use kvarter_trace::Span;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, sleep, sleep_until};

use crate::alarms::Alarms;
use crate::alarms::conditions::{begin_survey, survey};
use crate::message::{self, Failure, FailureReason, shard_reply::Reply, shard_request::Request};
use crate::runtime::blocking::blocking;
use crate::runtime::city::Inner;
use crate::runtime::shard::ShardContext;
use crate::service::city_calls::{Listing, bearers, call, deliver, list, read_stored, services_off, unexpected};
use crate::service::city_memory::CityMemory;
use crate::service::city_router::{Sources, sources};
use crate::service::city_twins::{CityTwins, ShardTwins};
use crate::service::computation::compute;
use crate::service::listed_twins::ListedTwin;
use crate::service::problems::{failure_cause, failure_report, is_lasting, panic_cause};
use crate::service::warnings::{Topic, Warnings};
use crate::service::{ListedTwins, SendBatch, settings_hash, step};
use crate::twins::state::desired_values::DesiredValue;
use crate::{CITY, Catalog};

/// Delay before the service runs for the first time. It is not a full period, so that a new cluster soon shows results.
const FIRST_INTERVAL: Duration = Duration::from_secs(5);

/// Calls to shards may fail for this long, for example during an election, before that is reported as a problem.
const FAILING_MAX: Duration = Duration::from_secs(30);

/// Time limit for reading the feed of one shard. Remaining entries are read the next time that the service runs.
const READ_MAX: Duration = Duration::from_secs(10);

/// Time limit for the computations that a service does between two of its decisions.
const COMPUTATION_TIME_MAX: Duration = Duration::from_secs(10);

/// While the service waits for its next run, the feeds of local replicas are read at this interval. It is short enough
/// that even a busy shard still has the entries in memory.
const LISTEN_INTERVAL: Duration = Duration::from_millis(200);

/// A service with a longer period than this checks for new settings at this interval, and runs at once if they have
/// changed.
const SETTINGS_INTERVAL: Duration = Duration::from_secs(15);

pub(crate) struct CityActor;

/// The message that the actor sends to itself to schedule the service's next run.
pub(crate) struct NextTurn;

/// The actor that reads the feeds for all city-wide services, or `None` while it is not running.
type Reader = watch::Receiver<Option<ActorRef<SendBatch>>>;

pub(crate) struct Running {
    ctx: Arc<ShardContext>,
    reader: Reader,
    service: Definition,
    /// The name of the service's twin: `city/{service}`.
    name: String,
    interval: Duration,
    warnings: Warnings,
    /// Since when every run of the service has failed, or `None` if the last one succeeded.
    failing_since: Option<Instant>,
    /// If the service's runs keep failing to set some desired values, when that began and the latest reason.
    undelivered: Option<(Instant, String)>,
    /// The service's state as stored at the position `stored`, plus the results of its computations since then.
    memory: CityMemory,
    stored: Option<message::LogPosition>,
    /// The time of the service's last decision.
    decided: Time,
    /// Whether the service skips the readings since its last stored step. This is set after repeated crashes
    /// (quarantine), since one of those readings may be the cause.
    skips_readings: bool,
    /// The twins whose readings the service processes, by shard, as found in the last run.
    sources: BTreeMap<ShardId, Arc<Sources>>,
    /// The hash of the service's settings when it last ran, used to detect changes.
    settings_hash: u64,
}

impl Actor for CityActor {
    type Msg = NextTurn;
    type State = Running;
    /// The shard's context, the service, the feed reader, and whether the service is quarantined.
    type Arguments = (Arc<ShardContext>, Definition, Reader, bool);

    async fn pre_start(
        &self,
        myself: ActorRef<NextTurn>,
        (ctx, service, reader, is_quarantined): Self::Arguments,
    ) -> Result<Running, ActorProcessingErr> {
        myself.send_message(NextTurn)?;
        Ok(Running {
            name: service.twin_name(CITY),
            memory: CityMemory::restore(&service, &[], ctx.now()),
            ctx,
            reader,
            service,
            interval: FIRST_INTERVAL,
            warnings: Warnings::default(),
            failing_since: None,
            undelivered: None,
            stored: None,
            decided: Time::default(),
            sources: BTreeMap::new(),
            skips_readings: is_quarantined,
            settings_hash: 0,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<NextTurn>,
        _: NextTurn,
        running: &mut Running,
    ) -> Result<(), ActorProcessingErr> {
        let cause = match AssertUnwindSafe(running.turn()).catch_unwind().await {
            Ok(Ok(())) => return Ok(myself.send_message(NextTurn)?),
            Ok(Err(error)) => format!("it cannot start a thread ({error})"),
            Err(panic) => panic_cause(panic),
        };
        running.report_failure(&cause, true).await;
        Err(cause.into())
    }
}

impl Running {
    /// Waits until the next run is due, and runs the service. Afterwards, the service gets a limited time for the
    /// computations that it does between decisions.
    async fn turn(&mut self) -> std::io::Result<()> {
        self.wait().await;
        let is_needed = self.stored.is_some() || self.failing_since.is_some();
        let span = if is_needed { step::start_span(&self.name) } else { Span::default() };
        match span.around(self.run(&Arc::clone(&self.ctx.city))).await {
            Ok(()) => {
                self.failing_since = None;
                self.warnings.note(&self.name, Topic::Failure, "");
            }
            Err(failure) => {
                span.fail(failure.code());
                // Discard the progress in memory, so that the next run starts from the stored state.
                self.stored = None;
                self.memory.delivery = None;
                let failing = self.failing_since.get_or_insert_with(Instant::now).elapsed();
                if is_lasting(&failure) || failing >= FAILING_MAX {
                    span.around(self.report_failure(&failure_cause(&failure), is_lasting(&failure))).await;
                }
            }
        }
        let controller = std::mem::replace(&mut self.memory.controller, self.service.create());
        let (controller, time) = compute(controller, COMPUTATION_TIME_MAX).await?;
        self.memory.controller = controller;
        self.ctx.city.counters.add_service_time(self.service.kind, time);
        Ok(())
    }

    /// Processes readings until the next run is due or the service's settings have changed.
    async fn wait(&mut self) {
        let due = Instant::now() + self.interval;
        self.interval = self.service.period;
        loop {
            let next = due.min(Instant::now() + SETTINGS_INTERVAL);
            while !self.sources.is_empty() && Instant::now() + LISTEN_INTERVAL < next {
                sleep(LISTEN_INTERVAL).await;
                self.listen().await;
            }
            sleep_until(next).await;
            if next == due || self.has_new_settings().await {
                break;
            }
        }
        self.sources.clear();
    }

    async fn has_new_settings(&mut self) -> bool {
        let (Some(home), Some(_)) = (self.home(), self.stored) else { return false };
        let mut own = Vec::new();
        // An error is ignored here, since the next run reports it.
        let is_listed = list(&self.ctx.city, home, self.service.kind, Listing::Own, &mut own).await.is_ok();
        is_listed && self.hash_settings(&own) != self.settings_hash
    }

    /// Returns the hash of the service's settings. `twins` must include the service's own twin, unless it has not been created yet.
    fn hash_settings(&self, twins: &[message::Twin]) -> u64 {
        let own = twins.iter().rfind(|twin| twin.name == self.name);
        let desired_values: Vec<DesiredValue> =
            own.iter().flat_map(|own| &own.desired).filter_map(DesiredValue::from_message).collect();
        settings_hash(desired_values.iter())
    }

    /// Logs why the service cannot run, and writes the cause to its twin. If the service has no twin yet, one is
    /// created only if the service itself is at fault (`is_own`), since the city may not need the service.
    async fn report_failure(&mut self, cause: &str, is_own: bool) {
        self.warnings.note(&self.name, Topic::Failure, cause);
        let Some(home) = self.home() else { return };
        let has_twin = self.has_twin().await.unwrap_or(false);
        if is_own || has_twin {
            // If this call fails too, the cause is still in the log, and the next run reports it again.
            drop(call(&self.ctx.city, home, failure_report(&self.name, self.service.kind, cause)).await);
        }
    }

    /// The shard of the district `city`.
    fn home(&self) -> Option<ShardId> {
        self.ctx.city.cluster.meta().districts.get(CITY).copied()
    }

    async fn has_twin(&mut self) -> Result<bool, Failure> {
        self.home_has(self.service.kind).await
    }

    async fn home_has(&mut self, kind: &str) -> Result<bool, Failure> {
        let Some(home) = self.home() else { return Ok(false) };
        let mut twins = Vec::new();
        list(&self.ctx.city, home, kind, Listing::Followed, &mut twins).await?;
        Ok(!twins.is_empty())
    }

    /// Runs the service once, if the city needs it, and applies its decisions.
    async fn run(&mut self, city: &Inner) -> Result<(), Failure> {
        let catalog = city.catalog.borrow().clone();
        let starters = self.service.runs_with.iter().filter(|kind| self.service.keeps.contains(kind));
        if starters.chain([&self.service.kind]).any(|kind| catalog.shadows_built_in(kind)) {
            return Ok(());
        }
        self.deliver_again(city, &catalog).await?;
        let mut twins = CityTwins::default();
        let mut shard_sources = BTreeMap::new();
        let mut is_needed = false;
        let seen = self.service.seen_by(&*self.memory.controller);
        // Do not list twins of a built-in kind that the service expects if an operator has defined a custom kind with
        // the same name. Kinds that the service's settings add are always listed, since they may be custom kinds on
        // purpose.
        let is_shadowed = |kind: &String| self.service.sees.contains(kind) && catalog.shadows_built_in(kind);
        let seen: Vec<&str> = seen.iter().filter(|kind| !is_shadowed(kind)).map(String::as_str).collect();
        for shard in city.cluster.meta().shards.keys() {
            let found = ShardTwins::followed(city, *shard, &seen).await?;
            let starts_service = |twin: &ListedTwin<'_>| self.service.runs_with.contains(&twin.kind());
            is_needed = is_needed || found.read(&catalog, |twins| twins.iter().any(starts_service));
            if !self.service.reads.is_empty() {
                shard_sources.insert(*shard, found.read(&catalog, |twins| sources(&self.service, twins, &catalog)));
            }
            twins.shards.push(found);
        }
        if let Some(home) = self.home() {
            let kept: Vec<&str> =
                self.service.keeps.iter().copied().filter(|kind| !catalog.shadows_built_in(kind)).collect();
            let found = ShardTwins::current(city, home, &kept).await?;
            // Work orders do not show that this service is needed, since another service may have created them.
            is_needed |= found.read(&catalog, |twins| twins.iter().any(|twin| twin.kind() != WorkOrder::NAME));
            twins.shards.push(found);
        }
        let mut findings = None;
        if self.memory.controller.service().is::<Alarms>() {
            let begun = twins.read(&catalog, &self.name, |alarms| begin_survey(&city.cluster, alarms));
            let off = services_off(city, &catalog).await?;
            let meta = city.cluster.meta();
            let shards: Vec<ShardId> = meta.shards.keys().copied().collect();
            let ask = |shard, request| call(city, shard, request);
            let owner = &self.ctx.city;
            let found =
                Box::pin(survey(&meta.districts, &shards, begun, &off, ask, |names| bearers(owner, names))).await;
            if let Some(place) = found.town_place() {
                city.store_town_place(place);
            }
            is_needed |= !found.conditions.is_empty();
            // An on-call rota also starts the alarm service, since the rota needs the service's setting `escalateAfter`
            // before the first alarm. If the check fails, the service's next run repeats it.
            is_needed = is_needed || self.home_has(Rota::NAME).await.unwrap_or(false);
            findings = Some(found);
        }
        // A service that already has a twin keeps running even if nothing needs it. If it stopped committing steps, it
        // would be considered dead.
        if !is_needed && !self.has_twin().await? {
            return Ok(());
        }

        let home =
            city.cluster.assign_district(CITY).await.map_err(|error| crate::runtime::city::failure_of(&error))?;
        let stored = read_stored(city, home, &self.name).await?;
        if stored.cursor.is_none() || stored.cursor != self.stored {
            self.memory = CityMemory::restore(&self.service, &stored.state, self.ctx.now());
        }
        if let Some((findings, alarms)) = findings.zip(self.memory.controller.service().downcast_mut::<Alarms>()) {
            alarms.findings.0 = findings;
        }
        twins.look_up(city, self.memory.controller.lookups()).await?;
        // Tracking feed positions changes the stored state in every step. Avoid that if the service's readings are
        // optional and no twin provides any.
        let are_optional = self.service.reads.iter().all(|key| !self.service.runs_with.contains(&key.kind));
        if are_optional && shard_sources.values().all(Sources::is_empty) {
            shard_sources.clear();
            self.memory.positions.clear();
        }
        for (shard, sources) in shard_sources {
            self.read_feed(city, shard, sources).await?;
        }
        let index = list(city, home, self.service.kind, Listing::Own, &mut twins.own).await?;
        let now = self.ctx.now();
        let mode = self.mode(&twins.own, &catalog);
        self.settings_hash = self.hash_settings(&twins.own);
        let name = self.name.clone();
        // The twins are dropped inside the blocking section, since freeing many copies is slow too.
        let decide =
            || std::mem::take(&mut twins).read(&catalog, &name, |twins| self.decide(twins, mode, &catalog, now));
        let (step, elsewhere) = blocking(decide).await;
        let cursor = Some(message::LogPosition { index, ordinal: 0 });
        let delivery = message::StepService { name, cursor, ..elsewhere };
        let is_empty = delivery.wishes.is_empty() && delivery.releases.is_empty();
        let is_stored = !is_empty && mode == Mode::Automatic;
        self.memory.delivery = is_stored.then(|| message::StepService {
            derived: Vec::new(),
            doubted: Vec::new(),
            observed_us: now.0,
            ..delivery.clone()
        });
        let state = self.memory.encode();
        let step = message::StepService {
            expected: stored.cursor,
            cursor,
            state: (*state != *stored.state).then(|| state.into()),
            ..step
        };
        self.commit(city, home, step, delivery).await
    }

    /// Sends the desired values of the last step again if they may not have arrived, as after a crash.
    async fn deliver_again(&mut self, city: &Inner, catalog: &Catalog) -> Result<(), Failure> {
        let Some(home) = self.home() else { return Ok(()) };
        if self.stored.is_none() && self.has_twin().await? {
            let stored = read_stored(city, home, &self.name).await?;
            self.memory = CityMemory::restore(&self.service, &stored.state, self.ctx.now());
        }
        let Some(delivery) = self.memory.take_delivery(self.ctx.now()) else { return Ok(()) };
        let mut own = Vec::new();
        list(city, home, self.service.kind, Listing::Own, &mut own).await?;
        if self.mode(&own, catalog) == Mode::Automatic {
            // If this delivery fails too, the next decision produces the same values and reports the failure.
            drop(deliver(city, &delivery).await);
        }
        Ok(())
    }

    /// Returns the service's mode. `twins` must include the service's own twin, unless it has not been created yet.
    fn mode(&self, twins: &[message::Twin], catalog: &Catalog) -> Mode {
        let Some(own) = twins.iter().rfind(|twin| twin.name == self.name) else {
            let inherited = catalog.town().inherited(self.service.kind, &self.name, Mode::ATTRIBUTE);
            return Mode::named(inherited.map(Value::as_ref));
        };
        let own = ListedTwins::new(std::slice::from_ref(own), catalog, &self.name);
        Mode::named(Some(ValueRef::Text(own.content(kvarter_control::TwinId(0), Mode::ATTRIBUTE))))
    }

    /// Lets the service decide. Returns two messages: the step to commit, and the values to send to other districts.
    fn decide(
        &mut self,
        twins: &ListedTwins<'_>,
        mode: Mode,
        catalog: &Catalog,
        now: Timestamp,
    ) -> (message::StepService, message::StepService) {
        let began = Instant::now();
        let forecast = self.ctx.city.forecast.borrow().clone();
        let elapsed = Time(now.0).since(self.decided);
        self.decided = Time(now.0);
        let ctx = Context {
            service: &self.name,
            twins,
            now: self.decided,
            elapsed: if elapsed > UNOBSERVED_MAX { Duration::ZERO } else { elapsed },
            clock: self.decided,
            confirmed: Time(self.ctx.city.cluster.confirmed_time().0),
            time_zone: &self.ctx.city.config.time_zone,
            calendar: catalog.calendar(),
            forecast: &forecast,
            runs_baseline: false,
        };
        let lasting = self.undelivered.as_ref().filter(|(since, _)| since.elapsed() >= FAILING_MAX);
        let problem = lasting.map(|(_, reason)| text::cannot_steer(reason));
        let steps = self.memory.decide(self.service.kind, &ctx, mode, catalog, problem);
        self.ctx.city.counters.add_service_time(self.service.kind, began.elapsed());
        steps
    }

    async fn commit(
        &mut self,
        city: &Inner,
        home: ShardId,
        step: message::StepService,
        mut delivery: message::StepService,
    ) -> Result<(), Failure> {
        let cursor = step.cursor;
        self.warnings.note(&self.name, Topic::Problem, step.problem());
        self.warnings.note_refusals(&self.name, &step.refused_elsewhere);
        let Reply::ServiceStepTaken(taken) = call(city, home, Request::StepService(Box::new(step))).await? else {
            return Err(unexpected(home));
        };
        self.stored = cursor;
        self.skips_readings = false;
        self.interval = self.memory.controller.period();
        if !taken.steered {
            delivery.wishes.clear();
            delivery.releases.clear();
        }
        let failure = deliver(city, &delivery).await;
        if failure.is_none() {
            self.memory.delivery = None;
        }
        let since = self.undelivered.as_ref().map_or_else(Instant::now, |(since, _)| *since);
        self.undelivered = failure.map(|reason| (since, reason));
        Ok(())
    }

    /// Passes to the service the readings that the twins in `sources` have reported to `shard` since the service last
    /// ran.
    async fn read_feed(&mut self, city: &Inner, shard: ShardId, sources: Sources) -> Result<(), Failure> {
        let end = Instant::now() + READ_MAX;
        let bounds = city.feed_bounds(shard, end).await?;
        // A new service starts at the current end of the feed. Entries that were already purged count as missed.
        let known = self.memory.positions.get(&shard.0).copied().unwrap_or(bounds.applied.0);
        let gone = if self.skips_readings { bounds.applied.0 } else { bounds.first.0.saturating_sub(1) };
        // Missing log entries are not reported as a problem before this actor's first commit, since the log may begin
        // with a snapshot or a backup.
        if known < gone && (self.stored.is_some() || self.skips_readings) {
            self.memory.problems.add_loss(text::MISSED_READINGS, self.ctx.now());
        }
        self.memory.positions.insert(shard.0, known.max(gone));
        let sources = Arc::new(sources);
        self.read_until(shard, &sources, bounds.applied, end).await?;
        self.sources.insert(shard, sources);
        Ok(())
    }

    /// Lets the service process the new entries of local replicas.
    async fn listen(&mut self) {
        for (shard, sources) in self.sources.clone() {
            let Some(applied) = self.ctx.city.cluster.shard(shard).map(|handle| handle.applied()) else { continue };
            // An error is ignored here. The next run reads the remaining entries, and reports any failure.
            drop(self.read_until(shard, &sources, applied, Instant::now() + LISTEN_INTERVAL).await);
        }
    }

    /// Processes the reader's batches up to the entry `last`, or until the `deadline`.
    async fn read_until(
        &mut self,
        shard: ShardId,
        sources: &Arc<Sources>,
        last: LogIndex,
        deadline: Instant,
    ) -> Result<(), Failure> {
        let has_ended = || Failure::new(FailureReason::Unknown, "the reader of the city's services is not running");
        while let Some(after) = self.memory.positions.get(&shard.0).copied().map(LogIndex)
            && after < last
            && Instant::now() < deadline
        {
            let (reply, batch) = oneshot::channel();
            let service = self.service.clone();
            let request = SendBatch { service, shard, sources: Arc::clone(sources), after, deadline, reply };
            let reader = self.reader.borrow().clone().ok_or_else(has_ended)?;
            // A send error is ignored: it drops the request, so the wait for the reply below fails.
            drop(reader.send_message(request));
            let Ok(batch) = batch.await else { return Err(has_ended()) };
            let catalog = self.ctx.city.catalog.borrow().clone();
            self.memory.process(shard, &batch?, catalog.calendar());
        }
        Ok(())
    }
}
