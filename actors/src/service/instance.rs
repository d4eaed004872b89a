//! An instance of a service in one district, which processes events and makes decisions. Pure. The module `stored` has
//! its stored state, and `steps` builds the steps that it commits.

mod steps;
mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_control::{
    Context, Controller, Decisions, Definition, DesiredChange, Mode, NewRecord, Reading, Time, TwinId, Value,
};

pub(crate) use self::stored::has_new_settings;
use crate::DeviceNumber;
use crate::message::LogPosition;
use crate::service::district_twins::{DistrictTwins, Members};
use crate::service::event_time::EventTime;
use crate::service::problems::Problems;
use crate::service::router::{Batch, Event, runs_with};
use crate::service::trial::{DecidedPeriod, InstanceTrial};
use crate::service::{ServiceContext, settings_hash, step};
use crate::twins::setting;

/// Between two decisions of a service, the readings that it needs to control its devices are checked for faults at this
/// interval. They are not checked while the service replays old readings.
const GUARD_INTERVAL: Duration = Duration::from_secs(10);

/// A service whose period is at most this long applies new settings in its next period, instead of deciding again at
/// once.
const SETTINGS_WAIT_MAX: Duration = Duration::from_secs(10);

/// The results of a service that wait to be committed to the shard in its next step.
#[derive(Default)]
struct Pending {
    desired: Vec<DesiredChange>,
    records: Vec<NewRecord>,
    derived: BTreeMap<String, Vec<(&'static str, Value)>>,
    /// The derived values and metrics that are to be stored as uncertain.
    doubted: BTreeMap<String, Vec<(&'static str, Value)>>,
    metrics: BTreeMap<&'static str, Value>,
    items: BTreeSet<TwinId>,
    is_state_changed: bool,
    /// Whether a period has begun since the last step. This is also set in the mode `off`, in which the service makes
    /// no decision.
    has_period: bool,
    is_due: bool,
}

impl Pending {
    /// Adds values that the service has computed for twins. A new value replaces a pending value of the same attribute.
    fn add_derived(&mut self, derived: BTreeMap<String, Vec<(&'static str, Value)>>) {
        for (twin, values) in derived {
            self.remove_values(&twin, |name| values.iter().any(|(newer, _)| *newer == name));
            self.derived.entry(twin).or_default().extend(values);
        }
    }

    /// Adds the derived values and metrics of a run of the service `{district}/{service}`, both good and doubted.
    fn add_results(&mut self, service: &str, decisions: &mut Decisions) {
        self.add_derived(std::mem::take(&mut decisions.derived));
        self.remove_values(service, |name| decisions.metrics.contains_key(name));
        self.metrics.append(&mut decisions.metrics);
        for (twin, values) in std::mem::take(&mut decisions.doubted) {
            self.remove_values(&twin, |name| values.iter().any(|(newer, _)| *newer == name));
            self.doubted.entry(twin).or_default().extend(values);
        }
    }

    fn remove_values(&mut self, twin: &str, is_replaced: impl Fn(&str) -> bool) {
        for pending in [&mut self.derived, &mut self.doubted] {
            let Some(values) = pending.get_mut(twin) else { continue };
            values.retain(|(name, _)| !is_replaced(name));
            if values.is_empty() {
                pending.remove(twin);
            }
        }
    }
}

pub(crate) struct Instance {
    /// The name of the service's twin: `{district}/{service}`.
    name: String,
    definition: Definition,
    pub(crate) controller: Box<dyn Controller>,
    members: Arc<Members>,
    time: EventTime,
    /// Time of the newest reading imported since this instance was created. The values that the service computes are
    /// never dated earlier than this.
    imported: Option<Time>,
    /// Whether imported readings were processed since the last call of [`Self::finish_import`].
    is_importing: bool,
    /// Number of readings that the service has processed.
    readings: u64,
    /// The log position that the service's last committed step recorded. The shard accepts the next step only if it
    /// still has this position, so an outdated actor cannot commit.
    stored: Option<LogPosition>,
    stored_at: Time,
    /// When the service's required inputs were last checked.
    guarded_at: Time,
    /// The log position of the last fact that the service has processed.
    seen: LogPosition,
    pending: Pending,
    problems: Problems,
    /// Whether the service's last attempt to commit a step failed, for example because the shard refused it.
    has_failed: bool,
    /// Whether the service has reported its status since its devices last changed.
    has_current_status: bool,
    /// Hash of the settings with which the service last decided.
    settings_hash: Option<u64>,
    /// Whether the last decision was in a trial's baseline block: a stretch of time in which the devices run under
    /// their previous control, for comparison.
    has_run_baseline: bool,
    trial: InstanceTrial,
}

impl Instance {
    /// Whether this batch makes the service decide or check its inputs. Its instances in all districts do so at about
    /// the same time.
    pub(super) fn will_run(&self, batch: &Batch, ctx: ServiceContext<'_>, now: Timestamp) -> bool {
        let has_new_settings = || self.settings_hash.is_some_and(|known| known != self.hash_settings(ctx));
        self.begins_period(batch) || self.is_guard_due(ctx, Time(now.0)) || has_new_settings()
    }

    /// Whether the batch has an observation of a period in which the service has not decided.
    fn begins_period(&self, batch: &Batch) -> bool {
        let is_new = |observed: Time| self.time.decided < Some(observed.floor(self.definition.period));
        batch.events.iter().any(|(_, event)| matches!(event, Event::Observed { observed, .. } if is_new(*observed)))
    }

    /// Passes a batch of events, such as readings, to the service. Then lets the service decide for the current control
    /// period, without waiting for that period to end.
    pub(crate) fn process(&mut self, batch: Batch, ctx: ServiceContext<'_>, now: Timestamp) {
        let known = std::mem::replace(&mut self.members, batch.members);
        self.adopt_items(&known, ctx, now);
        for (index, event) in batch.events {
            if index.0 > self.seen.index {
                self.on_event(event, ctx, now);
            }
        }
        if batch.position.index > self.seen.index {
            self.seen = batch.position;
        }
        self.finish_import(ctx);
        self.time.pass_silence(Time(now.0), ctx.confirmed);
        self.decide(ctx);
        self.apply_settings(ctx);
        self.guard(ctx, Time(now.0));
        self.report_status(ctx);
    }

    fn is_guard_due(&self, ctx: ServiceContext<'_>, clock: Time) -> bool {
        self.definition.period > Duration::from_mins(1)
            && clock.since(self.guarded_at) >= GUARD_INTERVAL
            && self.time.live().is_some()
            && !self.pending.is_due
            && !self.has_failed
            && self.mode(ctx) == Mode::Automatic
    }

    /// Stops controlling the devices whose required inputs have failed, without waiting for the next decision. This
    /// only applies to services with a period of more than a minute.
    fn guard(&mut self, ctx: ServiceContext<'_>, clock: Time) {
        let Some(now) = self.time.live() else { return };
        if !self.is_guard_due(ctx, clock) {
            return;
        }
        self.guarded_at = clock;
        let decisions = self.run(ctx, now, Duration::ZERO, |controller, ctx| controller.release_faulty(ctx));
        // Commit the first problem with an input at once, even if no desired value changes because the service controls
        // no device yet.
        let has_first_problem = !decisions.problems.is_empty() && !self.problems.has_standing();
        if has_first_problem || !decisions.desired.is_empty() {
            self.problems.add_standing(&decisions.problems);
            self.pending.desired = decisions.desired;
            self.pending.add_derived(decisions.derived);
            self.pending.metrics.extend(decisions.metrics);
            self.pending.is_state_changed = true;
            self.pending.is_due = true;
        }
    }

    fn on_event(&mut self, event: Event, ctx: ServiceContext<'_>, now: Timestamp) {
        let clock = Time(now.max(ctx.state.time()).0);
        match event {
            // Ignore readings from the future. The log may still contain some from before the clocks were corrected.
            Event::Observed { observed, .. } | Event::Reading { observed, .. } if observed.is_ahead_of(clock) => {}
            Event::Metered { sample, .. } if sample.time.is_ahead_of(clock) => {}
            Event::Observed { observed, accepted } => {
                if self.time.completes_period(observed) {
                    self.decide(ctx);
                }
                self.time.observe(observed, accepted, Time(now.0));
            }
            // Ignore the readings of a device under repair, since test runs do not reflect normal operation.
            Event::Reading { device, is_imported: false, .. }
                if ctx.state.device(device).is_some_and(crate::TwinRef::is_out_of_service) => {}
            Event::Reading { device, .. } if !self.reads_device(device, ctx) => {}
            Event::Reading { device, key, value, observed, is_imported } => {
                let Some((name, _)) = ctx.state.identity(device) else { return };
                let stable_name = ctx.state.device(device).map_or(name, crate::TwinRef::stable_name);
                let name = kvarter_control::Reach::District.shorten(stable_name, name);
                let reading = Reading::new(name, key, value.as_ref(), observed).with_calendar(ctx.catalog.calendar());
                self.on_reading(device, &reading, is_imported, ctx);
            }
            Event::Metered { device, attribute, sample } => {
                self.trial.on_reading(device, attribute, sample, ctx);
                self.pending.is_state_changed = true;
            }
            Event::Changed => self.has_current_status = false,
            Event::Retired(device) => {
                self.controller.forget(TwinId(device.0));
                self.pending.items.remove(&TwinId(device.0));
                self.has_current_status = false;
            }
            Event::Missed => {
                self.problems.add_loss(text::MISSED_READINGS, now);
                self.pending.is_state_changed = true;
            }
        }
    }

    /// Whether the service is switched on for a device, if it has such a switch.
    fn reads_device(&self, device: DeviceNumber, ctx: ServiceContext<'_>) -> bool {
        if !self.definition.has_switch() {
            return true;
        }
        let ServiceContext { state, catalog, .. } = ctx;
        let twins = DistrictTwins { state, catalog, service: &self.name, members: &self.members };
        state.device(device).is_some() && self.definition.reads_device(&twins, TwinId(device.0))
    }

    fn on_reading(&mut self, device: DeviceNumber, reading: &Reading<'_>, is_imported: bool, ctx: ServiceContext<'_>) {
        let id = TwinId(device.0);
        if !is_imported {
            self.controller.on_reading(Some(id), reading, ctx.time_zone);
        } else if self.definition.learns_from_imports {
            self.controller.on_import(id, reading, ctx.time_zone);
            self.imported = self.imported.max(Some(reading.observed));
            self.is_importing = true;
        } else if reading.key().has_weekly_profile {
            self.controller.on_import(id, reading, ctx.time_zone);
        } else {
            return;
        }
        self.readings += 1;
        self.pending.items.insert(id);
        self.pending.is_state_changed = true;
    }

    /// Lets the service derive results from newly imported readings. Any desired values that it sets here are ignored.
    fn finish_import(&mut self, ctx: ServiceContext<'_>) {
        if !std::mem::take(&mut self.is_importing) {
            return;
        }
        let now = self.latest_time().unwrap_or_default();
        let mut decisions = self.run(ctx, now, Duration::ZERO, |controller, ctx| controller.finish_import(ctx));
        self.has_current_status = false;
        if self.mode(ctx) != Mode::Off {
            self.pending.add_results(&self.name, &mut decisions);
        }
    }

    /// Runs the service if a new period has begun since its last decision.
    fn decide(&mut self, ctx: ServiceContext<'_>) {
        if ctx.catalog.kind(self.definition.kind).is_none() {
            return;
        }
        let Some(period) = self.time.begin_period() else { return };
        self.pending.has_period = true;
        let hash = self.hash_settings(ctx);
        self.pending.is_state_changed |= self.settings_hash.replace(hash).is_some_and(|known| known != hash);
        self.has_run_baseline = self.trial.runs_baseline(period.begin, ctx.state);
        if self.mode(ctx) == Mode::Off {
            self.problems.set_standing(&[]);
            return self.count_in_trial(ctx, period.begin, &Decisions::default());
        }
        let decisions = self.run(ctx, period.begin, period.elapsed, |controller, ctx| controller.decide(ctx));
        decisions.losses.iter().for_each(|loss| self.problems.add_loss(loss, ctx.state.time()));
        self.count_in_trial(ctx, period.begin, &decisions);
        self.add_decisions(decisions);
    }

    fn count_in_trial(&mut self, ctx: ServiceContext<'_>, begin: Time, decisions: &Decisions) {
        let period = DecidedPeriod {
            service: &self.name,
            definition: &self.definition,
            members: &self.members,
            begin,
            mode: self.mode(ctx),
            decisions,
            has_failed: self.has_failed,
        };
        let report = self.trial.count(period, ctx);
        self.pending.is_due |= !report.is_empty();
        self.pending.is_state_changed |= self.trial.is_running();
        self.pending.add_derived(report);
    }

    /// Decides again in the current period if people have changed the service's settings or stopped its trial. The
    /// decision is made on a copy of the service, since services learn from each decision and a period must not count
    /// twice.
    fn apply_settings(&mut self, ctx: ServiceContext<'_>) {
        let Some(now) = self.time.decided else { return };
        if self.definition.period <= SETTINGS_WAIT_MAX || self.has_failed {
            return;
        }
        let hash = self.hash_settings(ctx);
        let has_new_settings = self.settings_hash.replace(hash).is_some_and(|known| known != hash);
        let runs_baseline = self.trial.runs_baseline(now, ctx.state);
        if !has_new_settings && runs_baseline == self.has_run_baseline {
            return;
        }
        self.has_run_baseline = runs_baseline;
        self.pending.has_period = true;
        if self.mode(ctx) == Mode::Off {
            return self.add_decisions(Decisions::default());
        }
        let decisions = self.run(ctx, now, Duration::ZERO, |controller, ctx| controller.duplicate().decide(ctx));
        self.add_decisions(decisions);
    }

    fn hash_settings(&self, ctx: ServiceContext<'_>) -> u64 {
        settings_hash(ctx.state.device_named(&self.name).into_iter().flat_map(|twin| twin.desired_values()))
    }

    fn add_decisions(&mut self, mut decisions: Decisions) {
        self.problems.set_standing(&decisions.problems);
        self.problems.add_standing(&self.trial.problems(&decisions));
        self.pending.add_results(&self.name, &mut decisions);
        // Desired values and records from earlier decisions that have not been committed yet are outdated, so replace
        // them.
        self.pending.desired = decisions.desired;
        self.pending.records = decisions.records;
        self.pending.is_state_changed = true;
        self.pending.is_due = true;
        self.has_current_status = false;
    }

    /// Adds the service's status to the next step, if it may have changed.
    fn report_status(&mut self, ctx: ServiceContext<'_>) {
        if self.has_current_status || ctx.catalog.kind(self.definition.kind).is_none() {
            return;
        }
        self.has_current_status = true;
        let now = self.time.decided.unwrap_or(Time(ctx.state.time().0));
        let status = self.run(ctx, now, Duration::ZERO, |controller, ctx| controller.report_status(ctx));
        self.pending.is_state_changed |= !status.metrics.is_empty();
        self.pending.metrics.extend(status.metrics);
    }

    fn run(
        &mut self,
        ctx: ServiceContext<'_>,
        now: Time,
        elapsed: Duration,
        method: fn(&mut dyn Controller, &Context<'_>) -> Decisions,
    ) -> Decisions {
        let ServiceContext { state, catalog, time_zone, forecast, confirmed } = ctx;
        let Some(kind) = catalog.kind(self.definition.kind) else { return Decisions::default() };
        let twins = DistrictTwins { state, catalog, service: &self.name, members: &self.members };
        let clock = Time(state.time().0);
        let context = Context {
            service: &self.name,
            twins: &twins,
            now,
            elapsed,
            clock,
            confirmed,
            time_zone,
            calendar: catalog.calendar(),
            forecast,
            runs_baseline: self.trial.runs_baseline(now, state) && self.mode(ctx) == Mode::Automatic,
        };
        let mut decisions = method(&mut *self.controller, &context);
        step::fit_to_catalog(&mut decisions, &self.name, kind, catalog);
        self.pending.items.extend(&decisions.changed_items);
        decisions
    }

    fn mode(&self, ctx: ServiceContext<'_>) -> Mode {
        let twin = ctx.state.device_named(&self.name);
        let Some(kind) = ctx.catalog.kind(self.definition.kind) else { return Mode::Off };
        // Before its first step, the service has no twin that could inherit the town's mode.
        match ctx.catalog.town().inherited(&kind.name, &self.name, Mode::ATTRIBUTE) {
            Some(inherited) if twin.is_none() => Mode::named(Some(inherited.as_ref())),
            _ => setting::mode(kind, twin),
        }
    }

    fn latest_time(&self) -> Option<Time> {
        self.time.decided.max(self.imported)
    }

    /// Whether the district has no more devices for the service.
    pub(super) fn is_over(&self) -> bool {
        !runs_with(&self.definition, &self.members)
    }
}
