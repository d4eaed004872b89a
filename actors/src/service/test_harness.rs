//! Test harness that runs one service against a shard's real code for deciding and applying changes, without Raft and
//! actors.

use jiff::tz::TimeZone;
use kvarter_cluster::{LogIndex, ShardId, StateMachine, Timestamp};
use kvarter_control::{Definition, Forecast, Service, Time, ValueRef};

use crate::kind::Kind;
use crate::message::{self, ShardRequest, shard_reply::Reply, shard_request::Request};
use crate::service::ServiceContext;
use crate::service::instance::Instance;
use crate::service::problems::{failure_cause, failure_report};
use crate::service::router::{InstanceId, Router};
use crate::twins::request::samples;
use crate::{Catalog, Decider, Limits, ShardState, TwinValue};

/// The name of the twin of the service under test, whose kind must be `lighting`.
pub(crate) const SERVICE: &str = "a/lighting";

pub(crate) struct TestShard {
    pub(crate) state: ShardState,
    pub(crate) log: Vec<message::Facts>,
    pub(crate) catalog: Catalog,
    pub(crate) now: Timestamp,
    pub(crate) confirmed: Time,
    pub(crate) router: Router,
    pub(crate) instance: Option<Instance>,
    /// Whether the shard may refuse steps, or parts of them, without failing the test.
    pub(crate) may_fail: bool,
    definition: Definition,
    sequence: u64,
}

impl TestShard {
    /// Creates a shard with the service `S` in advisory mode, for a district `a` that has no devices yet.
    pub(crate) fn new<S: Service>() -> Self {
        Self::of(Definition::of::<S>())
    }

    pub(crate) fn of(definition: Definition) -> Self {
        let state = ShardState::default();
        let mut shard = Self {
            router: Router::new(vec![definition.clone()], &state, LogIndex(0)),
            state,
            log: Vec::new(),
            catalog: Catalog::built_in(),
            now: Timestamp(samples::NOW_US),
            confirmed: Time(i64::MAX),
            instance: None,
            may_fail: false,
            definition,
            sequence: 0,
        };
        shard.ask(Request::OpenStream(samples::opening(1)));
        shard
    }

    /// Like `new`, but the service is in automatic mode.
    pub(crate) fn automatic<S: Service>() -> Self {
        let automatic = |kind: &std::sync::Arc<Kind>| {
            let mut kind = Kind::clone(kind);
            if kind.name == "lighting" {
                kind.safe_state.insert("mode".into(), "automatic".into());
            }
            kind
        };
        Self { catalog: Catalog::built_in().kinds().map(automatic).collect(), ..Self::new::<S>() }
    }

    pub(crate) fn ask(&mut self, request: Request) -> Reply {
        let limits = Limits::default();
        let mut decider = Decider::new(&self.state, &self.catalog, &limits, self.now);
        let decision = decider.decide(&ShardRequest::new(ShardId(1), request)).expect("a change");
        if !decider.is_empty() {
            let facts = decider.finish();
            self.append(facts);
        }
        decision.reply_at(self.applied())
    }

    pub(crate) fn assign_ids(&mut self) {
        let limits = Limits::default();
        let mut decider = Decider::new(&self.state, &self.catalog, &limits, self.now);
        decider.assign_ids();
        let facts = decider.finish();
        self.append(facts);
    }

    /// Renames a device, or moves it to another district of this shard, without running the service.
    pub(crate) fn move_device(&mut self, from: &str, to: &str) {
        self.ask(samples::moving(from, to));
        let departure = self.state.departure(from).expect("it has left its name").clone();
        if departure.is_pending() {
            let arrival = self.ask(Request::ArriveDevices(message::ArriveDevices { departures: vec![departure] }));
            let Reply::ArrivalsDecided(decided) = arrival else { panic!("{arrival:?}") };
            self.ask(Request::SettleMoves(message::SettleMoves { arrivals: decided.arrivals }));
        }
    }

    fn append(&mut self, facts: message::Facts) {
        self.log.push(facts);
        self.state.apply(self.applied(), &self.log[self.log.len() - 1]);
    }

    pub(crate) fn applied(&self) -> LogIndex {
        LogIndex(self.log.len() as u64)
    }

    pub(crate) fn register(&mut self, name: &str, kind: &str) {
        let reply = self.ask(samples::register([samples::device(&format!("a/{name}"), kind)]));
        let Reply::DevicesRegistered(registered) = reply else { panic!("not registered") };
        assert_eq!(registered.outcomes[0].error, "");
        self.run();
    }

    /// Reports a value of a device, runs the service, and applies its decisions.
    pub(crate) fn report(&mut self, name: &str, attribute: &str, value: f64, observed: Timestamp) {
        self.observe(name, attribute, value, observed);
        self.run();
    }

    /// Reports a value of a device without running the service.
    pub(crate) fn observe(&mut self, name: &str, attribute: &str, value: f64, observed: Timestamp) {
        let twin = self.state.device_named(&format!("a/{name}")).expect("a device");
        let attribute = self.catalog.kind(twin.kind()).and_then(|kind| kind.attribute_named(attribute));
        let attribute = attribute.expect("an attribute").number;
        let row = (twin.number().0, attribute.0, observed.0 - samples::NOW_US, ValueRef::Number(value));
        self.now = self.now.max(observed);
        self.sequence += 1;
        let reply = self.ask(samples::submit(1, self.sequence - 1, self.sequence, &[row]));
        let Reply::ReadingsSubmitted(submitted) = reply else { panic!("{reply:?}") };
        assert!(submitted.rejections.is_empty(), "{submitted:?}");
    }

    /// Passes all new log entries to the router, which sorts their changes into a batch for the service.
    pub(crate) fn read(&mut self) {
        while let Some(facts) = self.log.get(usize::try_from(self.router.position().0).expect("few")) {
            self.router.read(LogIndex(self.router.position().0 + 1), facts, &self.state, &self.catalog);
        }
    }

    /// Lets the service process all new facts, and commits due steps.
    pub(crate) fn run(&mut self) {
        loop {
            self.read();
            let Some(id) = self.instance_id() else { return };
            let mut instance = self.instance.take().unwrap_or_else(|| self.restored(id));
            let ctx = ServiceContext::new(&self.state, &self.catalog, &UTC, &NO_FORECAST, self.confirmed);
            instance.process(self.router.batch(id), ctx, self.now);
            let Some(request) = instance.due_request(self.now) else {
                self.instance = Some(instance);
                return;
            };
            match self.ask(request) {
                Reply::ServiceStepTaken(taken) => {
                    assert!(self.may_fail || taken.refused.is_empty(), "{taken:?}");
                    instance.on_committed(self.now);
                }
                Reply::Failure(failure) if self.may_fail => {
                    instance.on_failure();
                    self.ask(failure_report(SERVICE, "lighting", &failure_cause(&failure)));
                }
                Reply::Done(_) => return self.router.suspend(id),
                refused => panic!("{refused:?}"),
            }
            self.instance = Some(instance);
        }
    }

    /// Only the service of the district `a` runs.
    fn instance_id(&self) -> Option<InstanceId> {
        self.router.instances().into_iter().find(|id| self.router.name(*id) == self.definition.twin_name("a"))
    }

    /// Whether the service is due to run even though it has no new events.
    pub(crate) fn will_run(&mut self) -> bool {
        let batch = self.router.batch(self.router.instances()[0]);
        assert!(batch.events.is_empty(), "the instance would miss these events");
        let ctx = ServiceContext::new(&self.state, &self.catalog, &UTC, &NO_FORECAST, self.confirmed);
        self.instance.as_ref().expect("it runs").will_run(&batch, ctx, self.now)
    }

    /// Creates a running instance of the service from the state that the shard has stored for it.
    pub(crate) fn restored(&self, id: InstanceId) -> Instance {
        let ctx = ServiceContext::new(&self.state, &self.catalog, &UTC, &NO_FORECAST, self.confirmed);
        let members = self.router.members(id);
        Instance::new(self.definition.clone(), self.router.name(id), members, self.router.seen(id), ctx, self.now)
    }

    /// Advances the time by 30 seconds and runs the service, so that the shard stores all changes of the service's
    /// state.
    pub(crate) fn store(&mut self) {
        self.now.0 += 30 * 1_000_000;
        self.run();
    }

    /// Simulates a new leader: restarts the reading of the log, and restores the service from its stored state.
    pub(crate) fn restart(&mut self) {
        self.router = Router::new(vec![self.definition.clone()], &self.state, self.applied());
        self.instance = self.instance_id().map(|id| self.restored(id));
    }

    /// Ends desired values of services that have been inactive for too long.
    pub(crate) fn sweep_abandoned(&mut self) {
        let limits = Limits::default();
        let mut decider = Decider::new(&self.state, &self.catalog, &limits, self.now);
        decider.end_abandoned(0, 100);
        let facts = decider.finish();
        self.append(facts);
    }

    pub(crate) fn service<S: Service>(&mut self) -> &S {
        self.instance.as_mut().expect("it runs").controller.service().downcast_ref().expect("its type")
    }

    /// Returns the number that the service has set as the desired value of a device's attribute.
    pub(crate) fn ordered(&self, name: &str, attribute: &str) -> Option<f64> {
        let twin = self.state.device_named(&format!("a/{name}"))?;
        let number = self.catalog.kind(twin.kind())?.attribute_named(attribute)?.number;
        let desired = twin
            .desired_values()
            .iter()
            .find(|desired| desired.attribute == number && desired.holder.is_named(SERVICE))?;
        desired.value.as_ref().number()
    }

    /// Returns a device's first desired value in force, as a number, and the holder of that value.
    pub(crate) fn in_force(&self, name: &str) -> Option<(f64, &str)> {
        let desired = self.state.device_named(&format!("a/{name}"))?.desired().next()?;
        Some((desired.value.as_ref().number()?, desired.holder.as_str()))
    }

    /// Returns the reported value of the attribute `name` of the service's own twin.
    pub(crate) fn reported(&self, name: &str) -> Option<TwinValue<'_>> {
        let number = self.catalog.kind("lighting")?.attribute_named(name)?.number;
        Some(self.state.device_named(SERVICE)?.reported_attribute(number)?.value)
    }

    pub(crate) fn problem(&self) -> &str {
        self.reported("problem").and_then(TwinValue::text).unwrap_or_default()
    }
}

static NO_FORECAST: Forecast = Forecast::NONE;
static UTC: TimeZone = TimeZone::UTC;
