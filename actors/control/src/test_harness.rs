//! Runs one service on twins in memory, with the real guards and without a cluster.
//!
//! Names without a district are in the district `a`. Mistakes of the test or of the service, such as a value out of
//! range, panic.
#![expect(clippy::panic, reason = "a test fails by panicking")]

mod faults;
mod world;

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_conventions::{Calendar, Point};

use crate::twin::resolve;
use crate::{
    Attribute, AttributeKey, Change, Class, Context, Controller, Decisions, Definition, DeviceKey, Forecast,
    GAIN_METRICS, Gain, Input, Kind, Mode, Numeric, POSSIBLE_GAIN_METRICS, Quality, REASON, Reach, Reading, Reported,
    Role, Service, StoredReason, Time, TwinId, Twins, Type, UNOBSERVED_MAX, Value, ValueRef, kinds,
};
use faults::Injection;
pub use faults::SensorFault;
use world::World;

/// Monday, 2026-01-05, at midnight in Copenhagen.
pub const START: Time = Time(1_767_567_600_000_000);

/// A location this many metres north of a fixed point.
pub fn at(metres: f64) -> Point {
    #[expect(clippy::cast_possible_truncation, reason = "a test's few metres")]
    let north = (metres / 111_195.0 * 1e7) as i32;
    Point { latitude_e7: 561_000_000 + north, longitude_e7: 102_000_000 }
}

/// The key of the device that was registered with this name.
pub fn key(name: &str) -> DeviceKey {
    DeviceKey(name.to_owned())
}

pub struct Harness {
    /// Both the clock and the time of new readings.
    pub now: Time,
    /// `None`: the clock is confirmed.
    pub confirmed: Option<Time>,
    pub time_zone: TimeZone,
    /// The town's holidays. There are none at first.
    pub calendar: Calendar,
    pub forecast: Forecast,
    /// As if a trial had given the time from now on to the previous control.
    pub runs_baseline: bool,
    /// Those of the last run.
    pub decisions: Decisions,
    pub definition: Definition,
    name: String,
    controller: Box<dyn Controller>,
    world: World,
    metrics: BTreeMap<&'static str, Value>,
    decided: Option<Time>,
    injection: Option<Injection>,
}

/// Setting the scene.
impl Harness {
    /// A service in automatic mode, without devices.
    pub fn new<S: Service>() -> Self {
        Self::of(Definition::of::<S>())
    }

    pub fn of(definition: Definition) -> Self {
        let name = definition.twin_name(if definition.reach == Reach::City { "city" } else { "a" });
        let mut world = World::default();
        world.register(&name, definition.kind, None, START);
        let mut harness = Self {
            now: START,
            confirmed: None,
            time_zone: TimeZone::get("Europe/Copenhagen").expect("a zone"),
            calendar: Calendar::default(),
            forecast: Forecast::NONE,
            runs_baseline: false,
            decisions: Decisions::default(),
            controller: definition.create(),
            definition,
            name: name.clone(),
            world,
            metrics: BTreeMap::new(),
            decided: None,
            injection: None,
        };
        harness.set_mode(&name, Mode::Automatic);
        harness
    }

    /// What a run of the service could read now.
    pub fn context(&self) -> Context<'_> {
        Context {
            service: &self.name,
            twins: &self.world,
            now: self.now,
            elapsed: Duration::ZERO,
            clock: self.now,
            confirmed: self.confirmed.unwrap_or(self.now),
            time_zone: &self.time_zone,
            calendar: &self.calendar,
            forecast: &self.forecast,
            runs_baseline: self.runs_baseline,
        }
    }

    /// The full name of the service's own twin.
    pub fn name(&self) -> String {
        self.name.clone()
    }

    pub fn register<K: Kind>(&mut self, name: &str, location: Option<Point>) {
        self.world.register(&resolve(name, "a/"), K::NAME, location, self.now);
    }

    pub fn retire(&mut self, name: &str) {
        let id = self.id(name);
        self.world.retire(id);
        self.controller.forget(id);
    }

    /// Gives a device another name. References keep the old one, and the methods of the harness accept both.
    pub fn rename(&mut self, name: &str, to: &str) {
        self.world.rename(self.id(name), &resolve(to, "a/"));
    }

    /// The full names of all registered devices.
    pub fn devices(&self) -> Vec<String> {
        let kinds = kinds::DOCUMENTS.iter().filter(|(_, class, _)| *class == Class::Device);
        kinds.flat_map(|(kind, ..)| self.world.names(kind)).collect()
    }

    /// The full name with which a twin was registered.
    pub fn stable_name<'a>(&'a self, name: &'a str) -> &'a str {
        self.world.find(&resolve(name, "a/")).map_or(name, |id| self.world.stable_name(id))
    }

    /// Use [`Self::set`] for a hold that it keeps.
    pub fn take_out_of_service(&mut self, name: &str) {
        self.world.take_out_of_service(self.id(name));
    }

    pub fn label(&mut self, name: &str, key: &str, value: &str) {
        self.world.label(self.id(name), key, value);
    }

    /// A person sets a property, a setting, the content of a record, or a desired value that overrides services.
    pub fn set<K: Kind, T: Type>(&mut self, name: &str, attribute: Attribute<K, T>, value: T::Value<'_>) {
        let id = self.id(name);
        if let Some(value) = self.with_fault(id, attribute.key, T::write(value)) {
            self.world.state(id, attribute.key.name, value);
        }
    }

    /// Changes a setting of the service itself.
    pub fn configure<K: Kind, T: Type>(&mut self, attribute: Attribute<K, T>, value: T::Value<'_>) {
        self.set(&self.name(), attribute, value);
    }

    pub fn set_mode(&mut self, service: &str, mode: Mode) {
        self.world.state(self.id(service), Mode::ATTRIBUTE, mode.name().into());
    }

    /// From now on, the first twin of the kind has this fault.
    pub fn inject(&mut self, kind: &str, attribute: &str, fault: SensorFault) {
        self.injection = Some(Injection::new(kind, attribute, fault, self.now));
    }

    /// The faults that an input can have. A property has no sensor, so it can only be missing.
    pub fn faults_of(input: &Input) -> &'static [SensorFault] {
        match World::default().role(&input.kind, &input.attribute) {
            Some(Role::Property | Role::Reference) => &[SensorFault::Missing],
            _ => &SensorFault::ALL,
        }
    }

    /// Whether this is the fault that was injected.
    pub fn has_fault(&self, key: AttributeKey, fault: SensorFault) -> bool {
        self.injection.as_ref().is_some_and(|injection| injection.is(key, fault))
    }

    /// Time since [`Self::inject`].
    pub fn fault_age(&self) -> Option<Duration> {
        self.injection.as_ref().map(|injection| self.now.since(injection.since))
    }

    /// The short name of the twin that the injected fault has struck, once it has tried to report the attribute.
    pub fn faulty_twin(&self) -> Option<&str> {
        let id = self.injection.as_ref()?.twin?;
        Some(kvarter_conventions::last_part(self.world.identity(id).name))
    }

    fn with_fault(&mut self, id: TwinId, key: AttributeKey, value: ValueRef<'_>) -> Option<Value> {
        match &mut self.injection {
            Some(injection) => injection.distort(&self.world, id, key, value),
            None => Some(value.to_value()),
        }
    }

    fn id(&self, name: &str) -> TwinId {
        self.world.find(&resolve(name, "a/")).unwrap_or_else(|| panic!("there is no twin {name}"))
    }
}

/// Running.
impl Harness {
    pub fn advance(&mut self, time: Duration) {
        self.now = self.now.plus_seconds(time.as_secs_f64());
    }

    /// All clocks jump ahead, and nobody confirms that.
    pub fn jump(&mut self, time: Duration) {
        self.confirmed = Some(self.now);
        self.advance(time);
    }

    /// Corrects clocks that were ahead, as a shard does: it moves the times of twins, and restarts the service.
    pub fn turn_back(&mut self, time: Duration) {
        self.now = self.now.plus_seconds(-time.as_secs_f64());
        self.confirmed = None;
        self.decided = None;
        self.world.turn_back(time, self.now);
        self.restart();
        self.controller.correct_times(self.now);
    }

    /// A twin reports a value now.
    pub fn report<K: Kind, T: Type>(&mut self, name: &str, attribute: Attribute<K, T>, value: T::Value<'_>) {
        let (id, key) = (self.id(name), attribute.key);
        let Some(value) = self.with_fault(id, key, T::write(value)) else { return };
        let quality = self.world.report(id, key.name, value.clone(), self.now);
        let is_read = self.definition.reads.contains(&key) && self.definition.reads_device(&self.world, id);
        if quality == Quality::Good && is_read {
            let device = self.definition.reach.shorten(self.world.stable_name(id), &self.name);
            let reading = Reading::new(device, key, value.as_ref(), self.now);
            let id = (self.definition.reach == Reach::District).then_some(id);
            self.controller.on_reading(id, &reading.with_calendar(&self.calendar), &self.time_zone);
        }
    }

    /// A twin reports a value that it has observed earlier, as in a nightly file.
    pub fn report_late<K: Kind>(&mut self, name: &str, attribute: Attribute<K, f64>, observed: Time, value: f64) {
        let now = std::mem::replace(&mut self.now, observed);
        self.report(name, attribute, value);
        self.now = now;
    }

    /// Imports old readings of one attribute, and lets the service draw its conclusions.
    pub fn import<K: Kind>(
        &mut self,
        name: &str,
        attribute: Attribute<K, impl Numeric>,
        readings: impl IntoIterator<Item = (Time, f64)>,
    ) {
        let id = self.id(name);
        if !self.definition.reads_device(&self.world, id) {
            return;
        }
        let mut latest = self.decided.unwrap_or_default();
        for (observed, value) in readings {
            let device = self.definition.reach.shorten(self.world.stable_name(id), &self.name);
            let reading = Reading::new(device, attribute.key, ValueRef::Number(value), observed);
            self.controller.on_import(id, &reading.with_calendar(&self.calendar), &self.time_zone);
            latest = latest.max(observed);
        }
        let decisions = self.call(latest, Duration::ZERO, |controller, ctx| controller.finish_import(ctx));
        self.apply(&decisions);
        self.update_status();
    }

    /// Lets the service decide. That of a district only does so once in a period.
    pub fn run(&mut self) {
        let is_of_city = self.definition.reach == Reach::City;
        let now = if is_of_city { self.now } else { self.now.floor(self.definition.period) };
        self.world.end_holds(self.now);
        if is_of_city || self.decided.is_none_or(|decided| now > decided) {
            let elapsed = self.decided.map(|decided| now.since(decided)).filter(|elapsed| *elapsed <= UNOBSERVED_MAX);
            self.decided = Some(now);
            self.world.list_only(&*self.controller, &self.definition);
            let decisions = self.call(now, elapsed.unwrap_or_default(), |controller, ctx| controller.decide(ctx));
            self.apply(&decisions);
            self.decisions = decisions;
        }
        self.update_status();
    }

    /// Advances the time and runs the service.
    pub fn run_after(&mut self, time: Duration) {
        self.advance(time);
        self.run();
    }

    /// Finishes a long computation.
    pub fn compute(&mut self) {
        while self.controller.compute() {}
    }

    fn update_status(&mut self) {
        let status = self.call(self.now, Duration::ZERO, |controller, ctx| controller.report_status(ctx));
        self.apply(&status);
    }

    fn call(
        &mut self,
        now: Time,
        elapsed: Duration,
        method: fn(&mut dyn Controller, &Context<'_>) -> Decisions,
    ) -> Decisions {
        let Self { name, world, time_zone, calendar, forecast, controller, .. } = self;
        let runs_baseline = self.runs_baseline;
        let ctx = Context {
            service: name,
            twins: world,
            now,
            elapsed,
            clock: self.now,
            confirmed: self.confirmed.unwrap_or(self.now),
            time_zone,
            calendar,
            forecast,
            runs_baseline,
        };
        method(&mut **controller, &ctx)
    }

    fn apply(&mut self, decisions: &Decisions) {
        let own = self.id(&self.name);
        self.world.check_metrics(own, &decisions.metrics);
        self.metrics.extend(decisions.metrics.clone());
        self.world.derive(&self.name, decisions, self.now);
        if Mode::named(self.world.desired(own, Mode::ATTRIBUTE).in_force) == Mode::Automatic {
            self.world.steer(decisions, self.now);
        }
    }

    /// The stored state, and then the items by the order of their twins' registration.
    pub fn stored(&self) -> Vec<Vec<u8>> {
        let items = self.world.ids().map(|id| self.controller.encode_item(id));
        std::iter::once(self.controller.encode()).chain(items).collect()
    }

    /// Continues from what [`Self::stored`] has returned.
    pub fn restore(&mut self, stored: &[Vec<u8>]) {
        self.controller = self.definition.create();
        self.controller.restore(&stored[0]).expect("a state that decodes");
        for (id, item) in (0..).map(TwinId).zip(&stored[1..]).filter(|(_, item)| !item.is_empty()) {
            self.controller.restore_item(id, item).expect("an item that decodes");
        }
    }

    /// Continues from the stored state, as after a crash.
    pub fn restart(&mut self) {
        self.restore(&self.stored());
    }
}

/// Results.
impl Harness {
    /// The desired value that the service has set.
    pub fn ordered<K: Kind, T: Type>(&self, name: &str, attribute: Attribute<K, T>) -> Option<T::Value<'_>> {
        T::read(self.world.desired(self.id(name), attribute.key.name).own?)
    }

    /// The desired value that a device would get, or the content of a record. `None`: the device is in local control.
    pub fn in_force<K: Kind, T: Type>(&self, name: &str, attribute: Attribute<K, T>) -> Option<T::Value<'_>> {
        T::read(self.world.desired(self.world.find(&resolve(name, "a/"))?, attribute.key.name).in_force?)
    }

    /// All values in force that the service has set in a record.
    pub fn content(&self, name: &str) -> Vec<(&str, ValueRef<'_>)> {
        let id = self.id(name);
        let attributes = self.world.steered_attributes(id).into_iter();
        attributes.filter_map(|attribute| Some((attribute, self.world.desired(id, attribute).in_force?))).collect()
    }

    /// A reported or derived value, of any quality.
    pub fn reported<K: Kind, T: Type>(&self, name: &str, attribute: Attribute<K, T>) -> Option<T::Value<'_>> {
        T::read(self.world.reported(self.id(name), attribute.key.name)?.value)
    }

    /// Whether a reported or derived value has the quality *uncertain*.
    pub fn is_uncertain<K: Kind, T: Type>(&self, name: &str, attribute: Attribute<K, T>) -> bool {
        self.world.reported(self.id(name), attribute.key.name).is_some_and(|it| it.quality == Quality::Uncertain)
    }

    /// Whether the last run has reported a metric as uncertain.
    pub fn doubts_metric<K: Kind, T: Type>(&self, metric: Attribute<K, T>) -> bool {
        self.decisions.doubted.get(&self.name).into_iter().flatten().any(|(name, _)| *name == metric.key.name)
    }

    /// When the last value that has arrived was observed.
    pub fn observed<K: Kind, T: Type>(&self, name: &str, attribute: Attribute<K, T>) -> Option<Time> {
        Some(self.world.reported(self.id(name), attribute.key.name)?.observed)
    }

    /// What the service reports about itself.
    pub fn metric<K: Kind, T: Type>(&self, attribute: Attribute<K, T>) -> Option<T::Value<'_>> {
        T::read(self.metrics.get(attribute.key.name)?.as_ref())
    }

    /// The English sentence of a twin's reason, or its code if its kind has no template; empty if it has none.
    pub fn reason(&self, name: &str) -> String {
        let Some(Reported { value: ValueRef::Text(text), observed, .. }) = self.world.reported(self.id(name), REASON)
        else {
            return String::new();
        };
        let reason = StoredReason::parse(text).expect("a reason");
        let Some(template) = world::template(&reason) else { return reason.code.to_owned() };
        let today = self.time_zone.to_datetime(Timestamp::from_microsecond(observed.0).expect("a time")).date();
        let write_time = |time| {
            let local = self.time_zone.to_datetime(time);
            local.strftime(if local.date() == today { "%H:%M" } else { "%H:%M on %-d %B" }).to_string()
        };
        let sentence = reason.fill(template, ".", &crate::Currency::default(), &write_time);
        if reason.is_advice { format!("Advice only: {sentence}") } else { sentence }
    }

    /// The devices for which the last run has set a value without giving a reason.
    pub fn unexplained(&self) -> Vec<&str> {
        let is_device = |name: &str| {
            let kind = self.world.identity(self.id(name)).kind;
            kinds::DOCUMENTS.iter().any(|(known, class, _)| *known == kind && *class == Class::Device)
        };
        let set = self.decisions.desired.iter().filter(|one| matches!(one.change, Change::Set { .. }));
        let known = set.map(|one| one.twin.as_str()).filter(|name| self.world.find(name).is_some());
        known.filter(|name| is_device(name) && self.reason(name).is_empty()).collect()
    }

    /// The total while the service was automatic.
    pub fn gain(&self) -> Gain {
        self.total(GAIN_METRICS)
    }

    /// The total while it advised.
    pub fn possible_gain(&self) -> Gain {
        self.total(POSSIBLE_GAIN_METRICS)
    }

    fn total(&self, metrics: [&str; 3]) -> Gain {
        let [amount, eur, co2_kg] = metrics.map(|metric| self.metrics.get(metric)?.as_ref().number());
        Gain { amount: amount.unwrap_or_default(), eur, co2_kg }
    }

    pub fn fallback(&self) -> &str {
        self.metrics.get("fallback").and_then(Value::text).unwrap_or_default()
    }

    pub fn learning(&self) -> &str {
        self.metrics.get("learning").and_then(Value::text).unwrap_or_default()
    }

    /// The problems and losses of the last run.
    pub fn problem(&self) -> String {
        let problems = self.decisions.problems.iter().map(String::as_str);
        self.decisions.losses.iter().copied().chain(problems).collect::<Vec<_>>().join("; ")
    }

    /// The full names of the twins of a kind, closed records too.
    pub fn names<K: Kind>(&self) -> Vec<String> {
        self.world.names(K::NAME)
    }

    pub fn service<S: Service>(&mut self) -> &mut S {
        self.controller.service().downcast_mut().expect("the service of this harness")
    }
}
