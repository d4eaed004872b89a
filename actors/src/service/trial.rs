//! Runs the trial of one service instance, which measures its saving against the previous control. Finds the trial's
//! record, lets [`RunningTrial`] count each period, and reports the results to the record. Pure.
//!
//! The trial's ledger is part of the instance's stored state, so each period and each reading counts exactly once.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_control::kinds::trial::BEGIN;
use kvarter_control::{Context, Decisions, Definition, Mode, Time, Value, playbook};
use kvarter_conventions::last_part;
use kvarter_trial::{KIND, Ledger, Mark, Marks, RunningTrial, Sample, TrialPlan};

use crate::records::trials;
use crate::service::ServiceContext;
use crate::service::district_twins::{DistrictTwins, Members};
use crate::{Class, DeviceNumber, Priority, ShardState, TwinRef, TwinValue};

/// A service instance's active trial (an experiment that measures its saving against the previous control), if it has
/// one.
pub(super) struct InstanceTrial(Option<RunningTrial>);

/// One of a service's regular decision intervals, with what the service decided in it. The service may also have been
/// off.
#[derive(Clone, Copy)]
pub(super) struct DecidedPeriod<'a> {
    /// The name of the service's twin: `{district}/{service}`.
    pub(super) service: &'a str,
    pub(super) definition: &'a Definition,
    /// The twins that the service sees.
    pub(super) members: &'a Members,
    pub(super) begin: Time,
    pub(super) mode: Mode,
    pub(super) decisions: &'a Decisions,
    /// Whether the shard refused the service's last step, so that its decisions do not reach the devices.
    pub(super) has_failed: bool,
}

/// The attribute values that a service has computed, by the name of the twin to which they are written.
type Derived = BTreeMap<String, Vec<(&'static str, Value)>>;

impl InstanceTrial {
    pub(super) fn restore(ledger: Option<Ledger>, state: &ShardState, clock: Time) -> Self {
        let resume = |ledger: Ledger| RunningTrial::resume(trials::plan(state.device_named(&ledger.record)?)?, ledger);
        let mut trial = ledger.and_then(resume);
        if let Some(trial) = &mut trial {
            trial.ledger.correct_times(clock);
        }
        Self(trial)
    }

    pub(super) fn ledger(&self) -> Option<Ledger> {
        self.0.as_ref().map(|trial| trial.ledger.clone())
    }

    pub(super) fn is_running(&self) -> bool {
        self.0.is_some()
    }

    /// Whether the devices run under their previous control at `now`, as the baseline against which the trial measures
    /// the service's saving. Always `false` once the trial is stopped.
    pub(super) fn runs_baseline(&self, now: Time, state: &ShardState) -> bool {
        let Some(trial) = &self.0 else { return false };
        trial.runs_baseline(now) && state.device_named(&trial.ledger.record).is_some_and(trials::is_active)
    }

    pub(super) fn on_reading(&mut self, meter: DeviceNumber, attribute: &str, sample: Sample, ctx: ServiceContext<'_>) {
        let Some(trial) = &mut self.0 else { return };
        let Some((name, _)) = ctx.state.identity(meter) else { return };
        if !trial.ledger.doubts(sample.time, ctx.confirmed) {
            let twins = ctx.state.device_named(&trial.ledger.record).zip(ctx.state.device(meter));
            trial.on_reading(
                twins.map_or(name, |(record, meter)| trials::meter_name(record, meter)),
                attribute,
                sample,
            );
        }
    }

    /// Returns the problems of the running trial, if any. See [`RunningTrial::problems`].
    pub(super) fn problems(&self, decisions: &Decisions) -> Vec<String> {
        self.0.as_ref().map(|trial| trial.problems(decisions)).unwrap_or_default()
    }

    /// Adds a decision period to the trial's results, starting or dropping the trial as needed. Returns the derived
    /// values that have to be written to the trial's record.
    pub(super) fn count(&mut self, period: DecidedPeriod<'_>, ctx: ServiceContext<'_>) -> Derived {
        let known = self.0.take();
        self.0 = continued(known, period, ctx);
        let Some(trial) = &self.0 else { return Derived::new() };
        let mut values = trial.report();
        values.retain(|(name, value)| stored(&trial.ledger.record, name, ctx) != Some(value.into()));
        if values.is_empty() { Derived::new() } else { Derived::from([(trial.ledger.record.clone(), values)]) }
    }
}

/// Adds `period` to the results of the service's active trial, and returns that trial. Returns `None` if there is none.
fn continued(known: Option<RunningTrial>, period: DecidedPeriod<'_>, ctx: ServiceContext<'_>) -> Option<RunningTrial> {
    let ServiceContext { state, catalog, time_zone, forecast, confirmed } = ctx;
    let DecidedPeriod { service, definition, .. } = period;
    if definition.trial.is_none() || catalog.kind(KIND).is_none_or(|kind| !kind.is_trial()) {
        return None;
    }
    let record = trials::active_of(state, service)?;
    let known = known.filter(|trial| trial.ledger.record == record.name());
    if known.is_none() && !period.begin.is_confirmed_by(confirmed) {
        return None;
    }
    let twins = DistrictTwins { state, catalog, service, members: period.members };
    let context = Context {
        service,
        twins: &twins,
        now: period.begin,
        elapsed: Duration::ZERO,
        clock: Time(state.time().0),
        confirmed,
        time_zone,
        calendar: catalog.calendar(),
        forecast,
        runs_baseline: false,
    };
    let mut trial = known.or_else(|| {
        // If the trial's twin already has a start time, the trial began earlier and the service has lost its state.
        // Keep that start time.
        let begin_s = stored(record.name(), BEGIN.key.name, ctx).and_then(|begin| begin.as_ref().number());
        let begin = begin_s.map(|seconds| Time::default().plus_seconds(seconds));
        Some(RunningTrial::start(record.name(), trials::plan(record)?, begin, &context, definition.runs_with))
    })?;
    let members = members(&trial.plan, state);
    trial.renamed = renamed_meters(record, &members, state);
    let twins = DistrictTwins { members: &members, ..twins };
    let marks = marks(period, trial.ledger.last_observed(), ctx);
    trial.on_decision(&Context { twins: &twins, ..context }, period.decisions, marks);
    Some(trial)
}

/// Lists the meters and the sources of weather and prices that a trial needs to measure a service's saving. They must
/// be looked up here, since the service is only given the twins of the kinds that it reads itself.
fn members(plan: &TrialPlan, state: &ShardState) -> Members {
    let mut members = Members::new();
    for kind in RunningTrial::kinds(plan) {
        members.insert(kind.to_owned(), state.of_kind_beside(kind, &plan.service).map(TwinRef::number).collect());
    }
    members
}

/// See [`RunningTrial::renamed`].
fn renamed_meters(record: TwinRef<'_>, members: &Members, state: &ShardState) -> BTreeMap<String, String> {
    let meters = members.values().flatten().filter_map(|number| state.device(*number));
    let names = meters.map(|meter| (last_part(meter.name()), last_part(trials::meter_name(record, meter))));
    names.filter(|(present, known)| present != known).map(|(present, known)| (present.into(), known.into())).collect()
}

fn marks(period: DecidedPeriod<'_>, previous_begin: Time, ctx: ServiceContext<'_>) -> Marks {
    let mut marks = Marks::default();
    if period.mode != Mode::Automatic {
        marks.add(Mark::NotAutomatic);
    }
    if period.has_failed {
        marks.add(Mark::Released);
    }
    // After a restore, devices get no desired values until an operator confirms the restore.
    if ctx.catalog.holds_orders {
        marks.add(Mark::Interrupted);
    }
    for kind in period.definition.sees.iter().filter_map(|kind| ctx.catalog.kind(kind)) {
        let Some(numbers) = period.members.get(&kind.name) else { continue };
        let twins = numbers.iter().filter_map(|number| ctx.state.device(*number));
        let mut changes = twins.clone().filter_map(|twin| Some(Time(twin.availability()?.changed_us)));
        if changes.any(|changed| (previous_begin..period.begin).contains(&changed)) {
            marks.add(Mark::OtherDevices);
        }
        let devices = twins.filter(|twin| twin.twin.identity.class == Class::Device);
        for desired in devices.filter(|twin| twin.exclusion(period.service).is_none()).flat_map(TwinRef::desired) {
            if desired.priority == Priority::Emergency || desired.holder.is_named(playbook::SERVICE) {
                marks.add(Mark::Incident);
            } else if desired.priority == Priority::Operator && !desired.is_setting(kind) {
                marks.add(Mark::Operator);
            }
        }
    }
    marks
}

fn stored<'a>(record: &str, attribute: &str, ctx: ServiceContext<'a>) -> Option<TwinValue<'a>> {
    ctx.state.device_named(record)?.value(ctx.catalog.kind(KIND)?.attribute_named(attribute)?)
}

#[cfg(test)]
mod tests;
