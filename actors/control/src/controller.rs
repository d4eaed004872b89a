//! One instance of a service as the cluster runs it: its state, its items, and the guards around its decisions.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_conventions::Calendar;
use prost::{DecodeError, Message};
use serde::Deserialize;

use crate::completeness::{COMPLETENESS, completeness};
use crate::guard::{Deviation, InputClock};
use crate::twin::View;
use crate::weekly::WeeklyProfile;
use crate::{
    AttributeKey, Correction, Decisions, Forecast, Input, Inspection, Kind, Lookups, MOVING_ITEMS, Mode, Reach,
    Reading, Scope, Service, Switch, Time, TrialDesign, TwinId, Twins, Value, first_of, kinds,
};

/// The attribute in which a service reports which inputs it lacks.
const FALLBACK: &str = "fallback";

/// Devices that a service has left out and that its alarm names. It counts the others.
const LEFT_OUT_MAX: usize = 5;

/// A service without its type: the declarations of [`Service`], and a way to create instances.
#[derive(Clone, Debug)]
pub struct Definition {
    pub kind: &'static str,
    pub reach: Reach,
    pub period: Duration,
    pub runs_with: &'static [&'static str],
    /// All kinds whose twins it sees, except those in `keeps`.
    pub sees: Arc<[String]>,
    pub keeps: &'static [&'static str],
    pub reads: &'static [AttributeKey],
    switch: Option<Switch>,
    pub learns_from_imports: bool,
    pub trial: Option<TrialDesign>,
    pub inputs: Arc<[Input]>,
    create: fn(Arc<[Input]>) -> Box<dyn Controller>,
}

impl Definition {
    pub fn of<S: Service>() -> Self {
        #[derive(Deserialize)]
        struct Document {
            #[serde(default)]
            inputs: Vec<Input>,
        }
        let kind = S::Kind::NAME;
        let (.., json) = kinds::DOCUMENTS.iter().find(|(name, ..)| *name == kind).expect("it is generated from one");
        let Document { inputs } = serde_json::from_str(json).expect("a built-in kind is valid");
        let mut sees: BTreeSet<&str> = S::RUNS_WITH.iter().chain(S::ALSO_SEES).copied().collect();
        sees.extend(inputs.iter().filter(|input| !input.setting).map(|input| input.kind.as_str()));
        sees.extend(S::READS.iter().map(|key| key.kind));
        Self {
            kind,
            reach: S::REACH,
            period: S::PERIOD,
            runs_with: S::RUNS_WITH,
            sees: sees.into_iter().filter(|kind| !S::KEEPS.contains(kind)).map(str::to_owned).collect(),
            keeps: S::KEEPS,
            reads: S::READS,
            switch: S::SWITCH,
            learns_from_imports: S::LEARNS_FROM_IMPORTS,
            trial: S::TRIAL,
            inputs: inputs.into(),
            create: |inputs| Box::new(Guarded::<S> { inputs, ..Guarded::default() }),
        }
    }

    /// A new instance, without stored state.
    pub fn create(&self) -> Box<dyn Controller> {
        (self.create)(Arc::clone(&self.inputs))
    }

    /// `{district}/{service}`, the name of an instance's twin.
    pub fn twin_name(&self, district: &str) -> String {
        service_name(district, self.kind)
    }

    /// Whether it keeps what it has learnt about a device with an id that moves to another district.
    pub fn follows_moves(&self) -> bool {
        self.reach == Reach::City || MOVING_ITEMS.iter().any(|moving| moving.service == self.kind)
    }

    /// The kinds whose twins the next decision of an instance gets, except those in `keeps`.
    pub fn seen_by(&self, controller: &dyn Controller) -> BTreeSet<String> {
        let needed = self.sees.iter().filter(|kind| controller.needs(kind)).cloned();
        needed.chain(controller.further_kinds()).collect()
    }

    /// Whether the service gets the readings of a device; see [`Service::SWITCH`].
    pub fn reads_device(&self, twins: &dyn Twins, id: TwinId) -> bool {
        self.switch.is_none_or(|switch| switch.is_on(twins, id) == Some(true))
    }

    /// Whether [`Self::reads_device`] can be false.
    pub fn has_switch(&self) -> bool {
        self.switch.is_some()
    }

    /// The attribute, if the service processes its readings.
    pub fn read_attribute(&self, kind: &str, attribute: &str) -> Option<AttributeKey> {
        self.reads.iter().find(|key| key.name == attribute && key.kind == kind).copied()
    }
}

/// `{district}/{service}`, the name of the twin of a built-in service.
pub fn service_name(district: &str, kind: &str) -> String {
    format!("{district}/{}", kind.replace('_', "-"))
}

/// What one run of a service can read.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// `{district}/{service}`
    pub service: &'a str,
    pub twins: &'a dyn Twins,
    /// This and the next: as in [`Scope`].
    pub now: Time,
    pub elapsed: Duration,
    /// The cluster's clock, by which desired values end.
    pub clock: Time,
    /// What was due by this time may be closed, counted or deleted. It is 1970 just after a node has started.
    pub confirmed: Time,
    pub time_zone: &'a TimeZone,
    /// The town's holidays.
    pub calendar: &'a Calendar,
    pub forecast: &'a Forecast,
    /// As in [`Scope::runs_baseline`].
    pub runs_baseline: bool,
}

/// An instance of any service. The methods correspond to those of [`Service`].
pub trait Controller: Send {
    /// After an error the state is unchanged.
    fn restore(&mut self, state: &[u8]) -> Result<(), DecodeError>;
    fn restore_item(&mut self, id: TwinId, item: &[u8]) -> Result<(), DecodeError>;
    fn encode(&self) -> Vec<u8>;
    /// Empty if it has nothing about the device.
    fn encode_item(&self, id: TwinId) -> Vec<u8>;
    fn forget(&mut self, id: TwinId);
    /// Returns the items that have changed.
    fn correct_times(&mut self, clock: Time) -> Vec<TwinId>;
    /// An instance with the same stored state and items.
    fn duplicate(&self) -> Box<dyn Controller>;

    /// `id`: the device, whose item is changed; `None` for a service of the city.
    fn on_reading(&mut self, id: Option<TwinId>, reading: &Reading<'_>, time_zone: &TimeZone);
    fn on_import(&mut self, id: TwinId, reading: &Reading<'_>, time_zone: &TimeZone);

    /// Checks the inputs, lets the service decide, and releases the devices that it must not steer.
    fn decide(&mut self, ctx: &Context<'_>) -> Decisions;
    /// Between two decisions: releases the devices whose required inputs have failed since.
    fn release_faulty(&mut self, ctx: &Context<'_>) -> Decisions;
    fn finish_import(&mut self, ctx: &Context<'_>) -> Decisions;
    fn report_status(&mut self, ctx: &Context<'_>) -> Decisions;

    fn needs(&self, kind: &str) -> bool;
    fn further_kinds(&self) -> Vec<String>;
    fn lookups(&self) -> Lookups;
    fn period(&self) -> Duration;
    fn compute(&mut self) -> bool;

    /// The [`Service`] itself.
    fn service(&mut self) -> &mut dyn Any;
}

/// The stored data about a device.
#[derive(Clone, PartialEq, Message)]
#[prost(skip_debug)]
pub(crate) struct Memory<I: Message + Default> {
    #[prost(message, required, tag = "1")]
    pub(crate) item: I,
    /// One for each attribute whose kind declares a weekly profile.
    #[prost(message, repeated, tag = "2")]
    pub(crate) profiles: Vec<WeeklyProfile>,
    #[prost(message, repeated, tag = "3")]
    deviations: Vec<Deviation>,
}

#[derive(Default)]
struct Guarded<S: Service> {
    service: S,
    items: BTreeMap<TwinId, Memory<S::Item>>,
    inputs: Arc<[Input]>,
    /// Only for a service of the city. That of a district has the time of its readings already.
    input_clock: InputClock,
}

impl<S: Service> Guarded<S> {
    /// Gives a reading to a method of the service, and then to the attribute's weekly profile.
    fn observe(
        &mut self,
        id: TwinId,
        reading: &Reading<'_>,
        time_zone: &TimeZone,
        method: fn(&mut S, &Reading<'_>, &mut S::Item),
    ) {
        let Memory { item, profiles, .. } = self.items.entry(id).or_default();
        let profile = reading.key.has_weekly_profile.then(|| WeeklyProfile::of(profiles, reading.key.number));
        method(&mut self.service, &Reading { profile: profile.as_deref(), time_zone, ..*reading }, item);
        if let Some((profile, value)) = profile.zip(reading.value.number()) {
            profile.observe(value, reading.observed, time_zone, reading.days());
        }
    }

    /// Runs a method of the service on a scope without the `released` twins, and keeps the items that it stores.
    fn run(
        &mut self,
        ctx: &Context<'_>,
        released: BTreeSet<TwinId>,
        method: impl FnOnce(&mut S, &mut Scope<'_, S>),
    ) -> Decisions {
        let view = View { twins: ctx.twins, inputs: &self.inputs, now: self.input_clock.at(ctx.now), reach: S::REACH };
        let mut scope = Scope::new(ctx, &view, &self.items, released);
        method(&mut self.service, &mut scope);
        let Scope { mut decisions, stored, .. } = scope;
        for (id, item) in stored {
            self.items.entry(id).or_default().item = item;
            decisions.changed_items.push(id);
        }
        decisions
    }
}

impl<S: Service> Controller for Guarded<S> {
    fn restore(&mut self, state: &[u8]) -> Result<(), DecodeError> {
        self.service = S::decode(state)?;
        Ok(())
    }

    fn restore_item(&mut self, id: TwinId, item: &[u8]) -> Result<(), DecodeError> {
        self.items.insert(id, Memory::decode(item)?);
        Ok(())
    }

    fn encode(&self) -> Vec<u8> {
        self.service.encode_to_vec()
    }

    fn encode_item(&self, id: TwinId) -> Vec<u8> {
        self.items.get(&id).map(Message::encode_to_vec).unwrap_or_default()
    }

    fn forget(&mut self, id: TwinId) {
        self.items.remove(&id);
    }

    fn correct_times(&mut self, clock: Time) -> Vec<TwinId> {
        self.service.correct_times(&mut Correction::new(clock));
        let mut changed = Vec::new();
        for (id, memory) in &mut self.items {
            let mut correction = Correction::new(clock);
            S::correct_item_times(&mut memory.item, &mut correction);
            if correction.has_changed {
                changed.push(*id);
            }
        }
        changed
    }

    fn duplicate(&self) -> Box<dyn Controller> {
        fn copy<M: Message + Default>(message: &M) -> M {
            M::decode(&*message.encode_to_vec()).expect("it was just encoded")
        }
        Box::new(Self {
            service: copy(&self.service),
            items: self.items.iter().map(|(id, memory)| (*id, copy(memory))).collect(),
            inputs: Arc::clone(&self.inputs),
            input_clock: InputClock::default(),
        })
    }

    fn on_reading(&mut self, id: Option<TwinId>, reading: &Reading<'_>, time_zone: &TimeZone) {
        match id {
            Some(id) => self.observe(id, reading, time_zone, S::on_reading),
            None => self.service.on_reading(&Reading { time_zone, ..*reading }, &mut S::Item::default()),
        }
    }

    fn on_import(&mut self, id: TwinId, reading: &Reading<'_>, time_zone: &TimeZone) {
        self.observe(id, reading, time_zone, S::on_import);
    }

    fn decide(&mut self, ctx: &Context<'_>) -> Decisions {
        let inputs = Arc::clone(&self.inputs);
        if S::REACH == Reach::City {
            // The feeds of other shards may still have readings from before a correction of the clocks.
            self.correct_times(ctx.clock);
            self.input_clock.observe(ctx.twins, &inputs, ctx.now);
        }
        let mut inspection = Inspection::new(ctx.twins, &inputs, ctx.service, self.input_clock.at(ctx.now));
        let sees_sensors = !S::SENSORS.is_empty() && S::SENSORS.iter().all(|sensor| self.service.needs(sensor.kind));
        let mut changed_items = Vec::new();
        if S::REACH == Reach::District {
            let stored = |id| self.items.get(&id).map(|memory| memory.deviations.clone()).unwrap_or_default();
            for (id, deviations) in inspection.check_obedience(&inputs, ctx.now, stored) {
                self.items.entry(id).or_default().deviations = deviations;
                changed_items.push(id);
            }
        }
        let mut decisions = self.run(ctx, inspection.released.clone(), |service, scope| {
            scope.check_district_price();
            service.decide(scope);
            scope.release();
            scope.mark_doubts();
            report_fallback(ctx, &inspection, scope);
        });
        decisions.changed_items.extend(changed_items);
        if sees_sensors {
            let percent = completeness(ctx.twins, S::SENSORS, &inputs, self.input_clock.at(ctx.now));
            decisions.metrics.entry(COMPLETENESS).or_insert(Value::Number(percent).rounded());
        }
        decisions
    }

    fn release_faulty(&mut self, ctx: &Context<'_>) -> Decisions {
        let required: Vec<Input> = self.inputs.iter().filter(|input| input.required).cloned().collect();
        let inspection = Inspection::new(ctx.twins, &required, ctx.service, ctx.now);
        let mut decisions = self.run(ctx, inspection.released.clone(), |_, scope| scope.release());
        decisions.metrics.insert(FALLBACK, inspection.fallback(ctx.service, [], &[]).as_str().into());
        decisions.problems = inspection.problems(ctx.service, ctx.clock);
        decisions
    }

    fn finish_import(&mut self, ctx: &Context<'_>) -> Decisions {
        let decisions = self.run(ctx, BTreeSet::new(), |service, scope| {
            service.finish_import(scope);
            scope.mark_doubts();
        });
        Decisions { desired: Vec::new(), records: Vec::new(), ..decisions }
    }

    fn report_status(&mut self, ctx: &Context<'_>) -> Decisions {
        let Decisions { metrics, .. } = self.run(ctx, BTreeSet::new(), |service, scope| service.report_status(scope));
        Decisions { metrics, ..Decisions::default() }
    }

    fn needs(&self, kind: &str) -> bool {
        self.service.needs(kind)
    }

    fn further_kinds(&self) -> Vec<String> {
        self.service.further_kinds()
    }

    fn lookups(&self) -> Lookups {
        self.service.lookups()
    }

    fn period(&self) -> Duration {
        self.service.period()
    }

    fn compute(&mut self) -> bool {
        self.service.compute()
    }

    fn service(&mut self) -> &mut dyn Any {
        &mut self.service
    }
}

/// Lists in `fallback` what the service lacks. Released devices are also a problem, if it would have steered them.
fn report_fallback<S: Service>(ctx: &Context<'_>, inspection: &Inspection<'_>, scope: &mut Scope<'_, S>) {
    let own = scope.left_out.iter().cloned().chain(scope.fallbacks.drain(..));
    let fallback = inspection.fallback(ctx.service, own, &scope.gain_remarks);
    scope.decisions.metrics.insert(FALLBACK, fallback.as_str().into());
    if scope.mode() != Mode::Automatic {
        return;
    }
    scope.decisions.problems.extend(inspection.problems(ctx.service, ctx.clock));
    if !scope.left_out.is_empty() {
        scope.decisions.problems.push(first_of(&scope.left_out, LEFT_OUT_MAX));
    }
}
